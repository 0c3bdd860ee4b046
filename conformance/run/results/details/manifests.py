"""The fields of a result of `kubeproof manifests`: each violation with its steps, its place in the files, and its fixes."""

from collections.abc import Iterable
from typing import Literal

from msgspec import UNSET, Struct, UnsetType, field

from kubeproof.conformance.run.results.details.base import Details
from kubeproof.conformance.run.results.details.evidence import Edit, EvidenceDetails, PropertyViolation
from kubeproof.conformance.run.results.details.evidence import Place as Place

Enforcement = Literal["namespace", "proxy", "url"]
"""A network namespace; only a proxy, which a program could ignore; or only a check of the URL, as for SSH."""
Fate = Literal["checked", "same", "removed", "excluded", "not_checked"]


class NodeState(Struct):
    """A node after a step of a counterexample."""

    zone: str
    """Its zone."""
    phase: str
    """Its condition, such as `ready`."""


class PodState(Struct):
    """A pod after a step of a counterexample."""

    workload: str
    """The workload that owns it."""
    node: str
    """Its node; empty while it is pending."""
    phase: str
    """Its stage of life, such as `ready`."""
    revision: int
    """0 for the template that was installed, and higher for later ones."""
    message: str
    """Why it cannot be scheduled, start or become ready; otherwise empty."""


class ClusterStep(Struct):
    """A step of a counterexample, with what it changes."""

    sentence: str
    """What happens."""
    nodes: dict[str, NodeState]
    """The new or changed nodes."""
    pods: dict[str, PodState | None]
    """The new or changed pods; null for a deleted one."""


class Suggestion(Struct):
    """A change of the manifests that fixes a violation."""

    what: str
    """The change, in words."""
    keeps_guarantee: bool = False
    """Whether it was explored and has no drawback."""
    drawback: str | None = None
    """What it gives up."""
    patch: str = ""
    """YAML with a document for each changed or new object; empty if there is none."""
    values: str | None = None
    """The same change as values of the chart in YAML, if these can express it."""
    explored_with: list[str] = field(default_factory=list)
    """The events that were explored again with the change."""
    place: Place | UnsetType = UNSET
    """The first written field that it changes."""
    targets: list[Place] = field(default_factory=list)
    """The lines of the repository in which to make it: those that decide the values, or after which to add them."""
    is_tested: bool = False
    """Whether it was checked as a change of the user's own files, and not only of the objects that these render."""
    causes_overlap: bool = False
    """Whether it undoes `Recreate`, or runs a second pod on one volume. No test shows whether the program survives that."""

    def state(self) -> str:
        """Return the change with its drawback."""
        return f"{self.what}, but {self.drawback}" if self.drawback else self.what


class Failure(Struct, frozen=True, order=True):
    """A reason why a pull request is blocked, in any event."""

    subject: str
    """The subject of its result."""
    property: str = ""
    """The violated property; empty if the result is `invalid` or `unknown`."""
    object: str = ""
    """The object whose guarantee is violated, if there is one."""


class Repair(Struct):
    """Edits with which the repository was rendered and checked again."""

    what: str
    """The change, in words."""
    edits: tuple[Edit, ...]
    """The edits."""
    fixed: list[Failure]
    """What is gone with these edits and those of the earlier repairs."""


class Repairs(Struct):
    """What `verify --diff` writes."""

    parts: list[Repair]
    """The repairs, which were also checked together."""
    is_enough: bool
    """Whether all results of manifests hold with them."""
    stop: str | UnsetType = UNSET
    """The limit of time or memory, or the lost worker, that has ended the search for them early."""


class Suspect(Struct):
    """A field that bears on a violation."""

    object: str
    """Its object."""
    keys: list[str | int]
    """Its path; empty for the whole object."""


class Brief(Struct):
    """What a reader needs first of a violation."""

    sentence: str
    """What is wrong, in a few words."""
    why: list[str]
    """The cause."""
    steps: list[str]
    """The steps that matter."""
    place: Place | None
    """The field that causes it, with its object as `what`; null if none is known, as for an omission."""
    traits: list[str]
    """Texts that are equal for the same mistake in another workload. They may change in any release."""
    suspects: list[Suspect] = field(default_factory=list)
    """The fields and objects that bear on it, the most likely first."""


class ManifestWarning(Place, frozen=True):
    """Something that looks like a mistake, but fails no check. `what` is the text."""

    advice: str | UnsetType = UNSET
    """What to do."""
    related: Place | UnsetType = UNSET
    """The line of another object that does not fit this one."""


class ManifestViolation(PropertyViolation, kw_only=True):
    """The violation of one property for one object, with its counterexample."""

    object: str | None
    """The object whose guarantee is violated; null for an invariant that names no offender."""
    file: str | None
    """The file of `change`, or else of the first place."""
    line: int | None
    """Its line."""
    places: list[Place]
    """Where the workloads and the violated guarantee are written."""
    start: ClusterStep
    """The nodes and pods when the event starts."""
    steps: list[ClusterStep]
    """The steps to the violation."""
    ending: list[str]
    """What goes on after the last step: a loop, rejected requests, and pods that wait."""
    counterexample: str | UnsetType | None = UNSET
    """The path of its Run; null if none was written."""
    suggestions: list[Suggestion] | UnsetType = UNSET
    """The fixes. Those that keep the guarantee come first."""
    suggestions_complete: bool | UnsetType | None = UNSET
    """Whether the search for fixes has ended before a limit; null if there was no search."""
    why_no_suggestion: str | UnsetType | None = UNSET
    """Why no fix was found."""
    change: Place | UnsetType = UNSET
    """With `--base` or `--from`, the changed line that has most likely caused it."""
    accept: str | UnsetType = UNSET
    """With `--base` or `--only-new`, the entry of `accept` in kubeproof.toml that covers it."""
    invariant: Place | UnsetType = UNSET
    """The one of `places` that has the violated invariant."""
    brief: Brief | UnsetType = UNSET
    """Its short form, which the text prints."""
    slow_components: list[str] | UnsetType = UNSET
    """The components that its steps overtake, if no ordinary order has this violation."""

    def identify(self, subject: str) -> Failure:
        """Return what it has in common with the same violation in another event or check."""
        return Failure(subject, self.property, self.object or "")


class AcceptedViolation(Struct):
    """A violation that does not count, because the user accepts it or the deployed version has it, too."""

    property: str
    """The id of the property."""
    object: str | None
    """The object whose guarantee is violated."""
    message: str
    """What is wrong."""
    reason: str
    """Why it is accepted."""


class RenderedChart(Struct):
    """The Helm chart from which manifests were rendered."""

    folder: str
    """Its folder."""
    values: list[str]
    """The files of values."""


class Exemption(Struct, frozen=True):
    """An object for which a property can fail in a way that is not required by default."""

    property: str
    """The property."""
    object: str
    """The Service, budget or workload."""
    reason: str
    """What can happen to it, as the words that follow its name."""


class ManifestsDetails(EvidenceDetails):
    """The result of `kubeproof manifests` for one event."""

    event: str = ""
    """The event, such as `drain`."""
    distinct: int = 0
    """The number of distinct states."""
    complete: bool = False
    """Whether the search has finished."""
    reasons: list[str] = field(default_factory=list)
    """Each reason why something is undecided, also in an event that is violated."""
    counterexample: str | None = None
    """The path of the first violation's Run."""
    violations: list[ManifestViolation] = field(default_factory=list)
    """A violation for each property and object."""
    suggestions: list[Suggestion] = field(default_factory=list)
    """The fixes of all violations."""
    accepted_violations: list[AcceptedViolation] = field(default_factory=list)
    """The violations that do not count."""
    chart: RenderedChart | None = None
    """The chart, if one was rendered."""
    notes: list[str] = field(default_factory=list)
    """Findings that are no violations."""
    notes_of_search: list[str] = field(default_factory=list)
    """Those of `notes` that the search has made, and not the reading of the input."""
    hosts_enforced_by: list[Enforcement] | UnsetType = UNSET
    """In the last result of a run that has contacted hosts, what has kept its downloads to `download_from`."""
    hazards: dict[str, list[str]] | UnsetType = UNSET
    """For a failover, each hazard that a search with more kinds of fault reaches, with the workloads that have it."""
    hazards_incomplete: str | UnsetType = UNSET
    """The limit that has stopped that search, if one has. Then `hazards` may lack some, or be absent."""
    hazards_states_max: int | UnsetType = UNSET
    """The fewest states that this search was allowed for a workload and a fault. It can miss a hazard beyond them."""
    warnings: list[ManifestWarning] = field(default_factory=list)
    """The notes that CI shows at their lines, such as what a change takes away. `what` is the text."""
    assumptions_made: list[str] = field(default_factory=list)
    """What was assumed where the manifests do not decide."""
    assumptions_of_search: list[str] = field(default_factory=list)
    """Those of `assumptions_made` that are about the search in general, and not about this input."""
    not_modelled: list[str] = field(default_factory=list)
    """What the input has, but the search does not consider."""
    release: str | UnsetType = UNSET
    """The release of Kubernetes that the reference has stood in for."""
    kept: str | UnsetType = UNSET
    """The time of the search in UTC, if the result comes from the cache."""
    accepted_properties: list[str] = field(default_factory=list)
    """The properties that have no verdict only because their violations are accepted."""
    workloads: list[str] = field(default_factory=list)
    """The workloads that were explored."""
    main_assumptions: list[str] = field(default_factory=list)
    """The assumptions about this input, with those that most inputs share in one phrase."""
    exemptions: list[Exemption] | UnsetType = UNSET
    """The objects because of which properties are in `not_judged`, although those were checked for all others."""
    main_notes: list[str] = field(default_factory=list)
    """Those of `notes` that neither a warning nor an unchecked property repeats."""
    autoscaled: list[str] | UnsetType = UNSET
    """For each workload with an autoscaler, its range and the sizes that were checked."""


class BaseDetails(Details):
    """The result `--base`, which says how much of a pull request was checked."""

    applications_changed: int = 0
    """The number of applications that differ from the base."""
    applications_checked: int = 0
    """How many of them were checked."""
    not_modelled: list[str] = field(default_factory=list)
    """The changed applications, objects and files that were not checked, each with the reason."""
    warnings: list[ManifestWarning] = field(default_factory=list)
    """The removed applications. `what` is the text."""
    changed_files: dict[str, Fate] = field(default_factory=dict)
    """What has become of each changed file that could be deployed. With `same`, all that reads it renders the same objects."""
    repairs: Repairs | UnsetType = UNSET
    """With `--diff`, the tested edits for a change that is blocked."""
    hosts_enforced_by: list[Enforcement] | UnsetType = UNSET
    """In the last result of a run that has contacted hosts, what has kept its downloads to `download_from`."""


def collect_suggestions(violations: Iterable[ManifestViolation]) -> list[Suggestion]:
    """Return the suggestions of all violations. One that fixes several is listed once."""
    by_text = {suggestion.what: suggestion for violation in violations for suggestion in violation.suggestions or ()}
    return [*by_text.values()]
