"""What follows if a cluster gives one uid to several objects, as one does that counts the objects of each kind.

Owner references rest on uids. So the cause is reported once, and those that it may have misled are not blamed as well:

- The garbage collector keeps its graph by uid alone (graph.go, uidToNode), so any two objects can confuse it.
- A workload's controller also compares the kind of an owner (resolveControllerRef), so only two objects of one kind can.
- The scheduler and the kubelets follow no owner references.
"""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from kubeproof.conformance.run.text.english import format_count

UNIQUE = "uids_are_unique"
UNIQUE_SENTENCE = "No two objects have the same uid, whatever their kinds and names."
CAUSE = "owner references and preconditions name an object by its uid, so controllers may confuse these objects"
FIX = "make the API server give each new object a random uid"
MAY_CONFUSE = f"objects share a uid ({UNIQUE}), which may have confused their controller"
_OWNERS_OF_PODS = {"replicasets", "replicationcontrollers", "statefulsets", "daemonsets", "jobs"}


class Holder(NamedTuple):
    """An object with a uid that others have, too: the plural of its kind, and the object in words."""

    kind: str
    what: str


def describe_sharing(uid: str, holders: Sequence[Holder], count: int) -> str:
    """Return the message about the first of so many shared uids."""
    first, second = holders[:2]
    other = "a later object of that name" if first == second else second.what
    message = f"{first.what} and {other} both have the uid {uid}"
    return f"{message}; in all, {format_count(count, 'uid')} are shared" if count > 1 else message


def find_ambiguous_kinds(holders: Iterable[Holder]) -> set[str]:
    """Return the kinds of which several of a uid's holders are."""
    kinds = [holder.kind for holder in holders]
    return {kind for kind in set(kinds) if kinds.count(kind) > 1}


def find_mixed_owners(holders: Iterable[Holder]) -> set[str]:
    """Return the kinds of a uid's holders if several of them may control pods. Rules find the pods of each by that uid."""
    kinds = {holder.kind for holder in holders} & _OWNERS_OF_PODS
    return kinds if len(kinds) > 1 else set()
