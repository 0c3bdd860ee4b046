"""The messages by which the history of logs is passed to the rules about controllers.

For long logs these rules run in a worker process. The history's linked structures cannot be sent there, so rules/controllers.py
describes each event as a self-contained, serializable "notice", such as "this object has a new version". writes.py turns the
notices into writes.
"""

from collections.abc import Sequence

from msgspec import Struct

from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Outcome, Request
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import Pod
from kubeproof.conformance.systems.kubernetes.logs.history.history import Version


class Changed(Struct, array_like=True, gc=False, tag=0):
    """The next version of an object, with the fields of its Version, its Life and its fullest Sighting.

    `request` has made it at the `time`. `outcomes` are the responses about this object whose versions may still come.
    """

    time: float
    request: Request | None
    outcomes: Sequence[Outcome]
    at: int
    place: int
    change: int
    rival: Request | None
    resource: str
    name: str
    uid: str
    content: bytes
    form: str
    is_watched: bool
    follows_whole: bool
    """Whether the logs have all fields of the object's version before this one."""
    node_and_phase: tuple[str, str] | None
    """A pod's nodeName and phase, even if this version is its removal."""


class Responded(Struct, array_like=True, gc=False, tag=1):
    """A write has a response without a version, and no watch has that version. It has taken effect at the `time`."""

    time: float
    outcome: Outcome


class Vanished(Struct, array_like=True, gc=False, tag=2):
    """An object may be absent, although no log has its deletion."""

    resource: str
    name: str
    uid: str


class Listed(Struct, array_like=True, gc=False, tag=3):
    """All objects of a resource are known."""

    resource: str


class Renewed(Struct, array_like=True, gc=False, tag=4):
    """The Lease of a component was written."""

    lease: str
    time: float


Notice = Changed | Responded | Vanished | Listed | Renewed


def announce_version(version: Version, request: Request | None, time: float, outcomes: Sequence[Outcome]) -> Changed:
    """Return the notice of a version."""
    life = version.life
    before = version.before
    fullest = version.fullest
    pod = version.object
    return Changed(
        time=time,
        request=request,
        outcomes=tuple(outcomes),
        at=version.at,
        place=fullest.place,
        change=version.change,
        rival=version.rival,
        resource=life.resource,
        name=life.name,
        uid=life.uid,
        content=fullest.content,
        form=fullest.form,
        is_watched=bool(version.streams),
        follows_whole=before is not None and before.life is life and before.is_whole,
        node_and_phase=(pod.spec.node_name, pod.status.phase) if type(pod) is Pod else None,
    )
