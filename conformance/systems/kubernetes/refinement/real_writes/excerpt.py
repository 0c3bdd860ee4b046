"""The types that connect a real controller's write to a formal specification, in a test or in a log.

A specification models one workload, one budget or one node, while a cluster has many. An `Excerpt` is the slice that
matters for one write. Refinement mappings consume writes and not states, so its objects are given as a synthetic history that
creates them. An `Oracle` pairs a mapping with the function that selects its excerpts; workloads.py and cluster.py list them.
"""

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.fields import Object
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Abstraction


class Excerpt(NamedTuple):
    """A write, and a `past` that leads to the state before it, both with only what the specification knows of.

    A `caveat` names something in it that the specification does not describe. A rejection then proves nothing.
    Otherwise it cites the object that it is `about`, by default the first other one of the past.
    """

    past: Sequence[Write]
    write: Write
    caveat: str = ""
    about: Object | None = None
    objects: Objects | None = None
    """What the mapping finds if it looks objects up, unless that is the whole cluster."""
    hypothesis: str = ""
    """A hypothesis that it shows to be broken. In logs, a rejection is then outside the claim. `conform` asks for its cause."""


class Oracle(NamedTuple):
    """A mapping, and the controllers whose writes it explains, by their service accounts.

    `select` returns the excerpt for a write to some objects, or None if the specification is not about it. The controller may
    act on earlier versions of the `cached` kinds. It has to read all others from the API server, or write with their version.
    In logs, it gets only these `changes` of these `kinds`; empty means all. It `needs` such writes, which is said in words.
    Further objects of the `monotone` kinds could justify no write, so logs that lack some can still prove it wrong.
    """

    abstraction: type[Abstraction]
    controllers: Collection[str]
    select: Callable[[Objects, Write], Excerpt | None]
    cached: Collection[str] = ()
    kinds: Collection[str] = ()
    changes: Collection[str] = ()
    monotone: Collection[str] = ()
    needs: str = ""
    select_reported: Callable[[Objects, Write], Excerpt | None] | None = None
    """What replaces `select` for the stale states in logs, if the controller knows some objects only from statuses."""
    unobserved: Mapping[str, str] = {}
    """The kinds of which the release may miss its own writes, each with the hypothesis that excludes that."""
    deletes_by_name: bool = False
    """Whether its specification lets a deletion hit the namesake that another leader has created."""
    counts_creations: bool = False
    """Whether its specification lets the new pods of another leader meet the expectations of the controller's own."""
    versioned_deletions: str = ""
    """The hypothesis that is broken if a deletion without a version was right only for an earlier version of its object."""
    has_lasting_caveats: bool = False
    """Whether a caveat is about a setting that many writes share. In logs, no stale state is then tried for such a write."""
    select_alone: Callable[[Objects, Write], Excerpt | None] | None = None
    """A selection without other objects of the written kind. If logs lack those, only what it rejects is reported."""

    @property
    def name(self) -> str:
        """The name of its specification."""
        return self.abstraction.specification.name


def create_all(kind: str, values: Iterable[Object]) -> list[Write]:
    """Return writes that create these objects."""
    return [Write("", kind, None, value) for value in values]


def create_removed(kind: str, uid: str) -> list[Write]:
    """Return writes that create and delete an object of which only a reference is left."""
    value = {"metadata": {"name": uid, "uid": uid}, "spec": {}}
    return [Write("", kind, None, value), Write("", kind, value, None)]
