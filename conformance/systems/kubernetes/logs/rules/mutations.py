"""Decides whether a MutatingAdmissionPolicy may have changed a write, for effects.py and patches.py.

Unlike a webhook, a policy leaves no annotation, and a rotated log lacks its creation. So it is unknown, unless a snapshot lists
the policies. One that no input shows is taken to rewrite values, in each equal request alike. It does not explain that a write
has left a field as a client had set it before, which is what a server does that loses writes.
"""

from collections.abc import Container, Iterable, Iterator
from itertools import chain, islice, pairwise

from kubeproof.conformance.systems.kubernetes.logs.facts.content import Difference
from kubeproof.conformance.systems.kubernetes.logs.facts.effects import find_changes
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Exchange, Request
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import decode_document
from kubeproof.conformance.systems.kubernetes.logs.history.history import Version
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Rule

POLICIES = "mutatingadmissionpolicies"
LOOKED_BACK = 20
"""So many versions of an object are searched for the origin of a value."""


def has_policies(rule: Rule) -> bool:
    """Whether the logs or a snapshot show a policy."""
    audited = rule.audited
    is_logged = POLICIES in audited.without_bodies | audited.with_bodies or bool(rule.history.latest.get(POLICIES))
    return is_logged or bool(audited.has_listed_policies)


def may_hide_policy(rule: Rule, resource: str, request: Request) -> bool:
    """Whether a policy that no input shows may apply to a write. Leases and statuses are reports, and are taken to have none."""
    audited = rule.audited
    if audited.is_test or audited.is_simulated or audited.has_listed_policies is not None:
        return False
    if audited.unserved >= {(POLICIES, "v1"), (POLICIES, "v1beta1")}:  # The command for a snapshot asks for both.
        return False
    return resource != "leases" and request.subresource != "status"


def keeps_chosen_value(version: Version, field: str, altered: Container[int]) -> bool:
    """Whether a field has the value that a client has sent. `altered` are the places of the writes whose values were changed."""
    for later in _iter_back(version):
        write = later.write
        if write is None or write.verb != "create":
            earlier = next(islice(_iter_back(later), 1, None), None)
            if earlier is None:
                return False
            if not any(_overlap(change.field, field) for change in list_changes(earlier, later)):
                continue
        return write is not None and write.place not in altered
    return False


def restores_earlier_value(old: Version, change: Difference) -> bool:
    """Whether a change of a version gives a field a value that it has had before."""
    earlier = chain.from_iterable(list_changes(before, after) for after, before in pairwise(_iter_back(old)))
    return any(other.path == change.path and other.first == change.second for other in earlier)


def find_unequal_creations(exchanges: Iterable[Exchange], altered: Container[int]) -> set[int]:
    """Return the places of the altered creations that their sender has also sent with the same body, and got stored unchanged."""
    kept = set()
    changed = {}
    for exchange in exchanges:
        request = exchange.request
        if request.verb != "create" or exchange.code >= 300 or not exchange.content or request.admission:
            continue
        sent = request.actor, exchange.plural, exchange.namespace, hash(exchange.sent)
        if request.place in altered:
            changed[request.place] = sent
        else:
            kept.add(sent)
    return {place for place, sent in changed.items() if sent in kept}


def list_changes(old: Version, new: Version) -> list[Difference]:
    """Return the fields in which two whole versions differ, apart from their status."""
    return list(find_changes(decode_document(old.fullest.content), decode_document(new.fullest.content)))


def _iter_back(latest: Version) -> Iterator[Version]:
    version: Version | None = latest
    for _ in range(LOOKED_BACK):
        if version is None or version.life is not latest.life or not version.is_whole:
            return
        yield version
        version = version.before


def _overlap(one: str, other: str) -> bool:
    """Whether a field may be a part of another one. Items of a list may have moved."""
    return all(a == b for a, b in zip(one.partition("[")[0].split("."), other.partition("[")[0].split("."), strict=False))
