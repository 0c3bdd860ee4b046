"""The Lease of `election` is an object of api.py, whose resource versions decide between candidates."""

from collections.abc import Iterator

from kubeproof.models import api as lower
from kubeproof.models import election as upper
from kubeproof.models.api import Name, Uid
from kubeproof.models.election import Request, Version, version_0
from kubeproof.models.logic import Action, Formula, Hypothesis, Script, exists
from kubeproof.models.logic.links import Call, Joint, Link

ONLY_CANDIDATES = Hypothesis("only_candidates_write", "only the candidates write their Lease, and no client deletes it")
SIZES = {**upper.election.universes[1], "name": 2, "uid": 2, "server": 1, "client": 1}
COMPARE_AND_SWAP = ("resource_version", "newer_version")
WRITES = [action for action in lower.api.actions.values() if lower.written in action.updates]

link = Link(
    lower.api,
    upper.election,
    "A write of the Lease succeeds only over its current version.",
    sorts={lower.Version: Version},
    universes=(SIZES,),
    assumes=(ONLY_CANDIDATES,),
    # A client of api.py chooses a version for the contents that it wants.
    inputs={**dict.fromkeys(WRITES, ("v",)), lower.update: ("v", "read")},
)
api = link.below
lease = link.product.constant("lease", Name, "the name of the Lease")


@link.step
def create_lease(do: Joint, r: Request, v: Version) -> None:
    """A candidate that has found no Lease creates it."""
    do.below(lower.create)
    do.require((api.name(v) == lease) & (upper.over(r) == version_0) & (v != version_0), "creates_lease")
    do.above(upper.lease_update, w=v, proves=COMPARE_AND_SWAP)


def write_lease(do: Joint, r: Request, v: Version, read: Version, action: Action) -> None:
    do.below(lower.update)
    do.require((api.name(v) == lease) & (read == upper.over(r)), "updates_lease")
    do.above(action, w=v, proves=COMPARE_AND_SWAP)


@link.step
def update_lease(do: Joint, r: Request, v: Version, w: Version, read: Version) -> None:
    """A candidate acquires or renews the Lease."""
    write_lease(do, r, v, read, upper.lease_update)


@link.step
def release_lease(do: Joint, r: Request, v: Version, w: Version, read: Version) -> None:
    """A candidate releases the Lease."""
    write_lease(do, r, v, read, upper.lease_release)


def allow_on_other_objects(action: Action) -> None:
    def write_other(do: Joint, v: Version, w: Version, read: Version, u: Uid) -> None:
        """Any client writes another object."""
        do.below(action)
        do.require(api.name(v) != lease, ONLY_CANDIDATES.name)

    write_other.__name__ = f"api_{action.name}"
    link.step(write_other)


for write in WRITES:
    allow_on_other_objects(write)


@link.product.invariant
def same_version(v: Version) -> Formula:
    current = upper.lease_version()
    is_stored = api.written(current) & (api.name(current) == lease) & ~api.ended(api.uid(current))
    is_latest = (api.written(v) & (api.name(v) == lease)) >> ((version_0 < v) & (v <= current))
    return ((current == version_0) | is_stored) & is_latest


@link.product.invariant
def ended_was_written(u: Uid) -> Formula:
    return api.ended(u) >> exists(Version, lambda v: api.written(v) & (api.uid(v) == u))


link.close(below=("uid_has_one_name",))


def add_writes(calls: list[Call]) -> Iterator[Call]:
    """Yield the steps of a script of `election`, in which the first write creates the Lease."""
    steps = {"lease_update": "create_lease", "lease_release": "release_lease"}
    for name, fixed in calls:
        yield steps.get(name, name), fixed
        if name == "lease_update":
            steps[name] = "update_lease"


link.run_witnesses(add_writes, {"name": 1, "uid": 1, "server": 1, "client": 1})

link.product.never(
    "lease_is_created_twice",
    "The API server lets two candidates create the Lease, and both act as leader.",
    breaks="one_guarded_leader",
    without=["create_lease.api_name_is_free"],
    script=Script(
        (
            ("elector_try", {"n": 0}),
            ("elector_try", {"n": 1}),
            "create_lease",
            "create_lease",
            "elector_acquired",
            "elector_acquired",
        ),
        SIZES,
    ),
)
