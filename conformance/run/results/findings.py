"""Defines the Finding, which every engine reports, and the Excuse, which keeps one from failing a result.

Released software has known flaws, and a checker that fails for each of them is useless. But a flaw that excused a whole property
would hide every new bug of that property. So an excuse must fit: it has the finding's property, the release has the flaw, and
its cause has occurred to the very objects that are wrong. Users' own code has no known flaws, and only they can `accept` one.
"""

from collections.abc import Callable, Collection, Hashable, Iterable, Sequence
from typing import Any, Generic, NamedTuple, TypeVar

from kubeproof.conformance.run.results.details.evidence import FailedGuard

ObjectT_co = TypeVar("ObjectT_co", bound=Hashable, covariant=True)
EvidenceT_co = TypeVar("EvidenceT_co", covariant=True)
RunT_contra = TypeVar("RunT_contra", contravariant=True)

Version = tuple[int, ...]
"""A release of Kubernetes or etcd, such as (1, 34) or (3, 5, 21)."""


class Releases(NamedTuple):
    """The releases that have a flaw: from `since`, and before `fixed_in`. None leaves that end open."""

    since: Version | None = None
    fixed_in: Version | None = None

    def include(self, version: Version | None) -> bool:
        """Return whether a release has the flaw. An unknown release has only the flaws that are not fixed."""
        if version is None:
            return self.fixed_in is None
        if self.since is not None and version < self.since:
            return False
        return self.fixed_in is None or version < self.fixed_in


ALL_RELEASES = Releases()


class Excuse(NamedTuple, Generic[RunT_contra]):
    """A hazard, a known bug of some releases, or a user's acceptance of a finding."""

    id: str
    effect: str
    """What goes wrong, or the user's reason, for output only."""
    properties: Collection[str]
    releases: Releases
    cause: Callable[[Finding[Any, Any], RunT_contra], bool] | None
    """Whether the flaw explains what is wrong with a finding's objects in a run. A user's acceptance has none."""
    see: str | None = None
    """The page or the upstream report about it."""


class Finding(NamedTuple, Generic[ObjectT_co, EvidenceT_co]):
    """A counterexample to a property, or a certain fact that violates it. Each engine has its types of objects and evidence."""

    property: str
    message: str
    """What is wrong, in one sentence, for output only."""
    code: str = ""
    """Tells the ways apart in which the property can be violated, such as a missing taint from a surplus one."""
    objects: tuple[ObjectT_co, ...] = ()
    """What is wrong, the most affected object first."""
    step: int | None = None
    """Where it occurs in the run, or None if it concerns all of it."""
    evidence: Sequence[EvidenceT_co] = ()
    guard: FailedGuard | None = None
    """The guard of a specification that forbids it."""
    advice: str = ""
    """What to do about it, for output only."""
    excuse: Excuse[Any] | None = None
    cause: str = ""
    """Why it has happened, for output only."""
    is_hazard: bool = False
    """Whether its evidence shows a cause that the system allows, such as a second leader. It fails the result even so."""
    sentence: str = ""
    """The news alone, if the message also has its place or its cause."""
    variant: str = ""
    """Tells it from others with its code by what is the same in each run, such as a field, so that users can accept it alone."""


AnyFinding = Finding[Hashable, object]


def apply_excuses(
    finding: Finding[ObjectT_co, EvidenceT_co], excuses: Iterable[Excuse[RunT_contra]], version: Version | None, run: RunT_contra
) -> Finding[ObjectT_co, EvidenceT_co]:
    """Return a finding with the first excuse that fits it, if any. No flaw can be tied to a finding without objects."""
    if not finding.objects:
        return finding
    for excuse in excuses:
        is_candidate = finding.property in excuse.properties and excuse.releases.include(version)
        if is_candidate and excuse.cause is not None and excuse.cause(finding, run):
            return finding._replace(excuse=excuse)
    return finding


def accept(finding: Finding[ObjectT_co, EvidenceT_co], id_: str, reason: str = "") -> Finding[ObjectT_co, EvidenceT_co]:
    """Return a finding that the user has accepted under this id."""
    return finding._replace(excuse=Excuse(id_, reason, (finding.property,), ALL_RELEASES, cause=None))
