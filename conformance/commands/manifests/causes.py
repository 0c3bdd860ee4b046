"""Groups the violations of `kubeproof manifests` by their cause.

One budget that allows no eviction violates two properties in two events, in each environment that has it. Two violations of a
workload have one cause if they have the same steps, line or fix, unless one event needs another fix than the other. Two workloads
have one cause if their violations have the same traits. Likewise, a reason for `unknown` or `invalid` stands once for all its
events and applications.
"""

from collections import Counter
from collections.abc import Hashable, Iterable, Iterator, Sequence
from typing import NamedTuple

from kubeproof.conformance.manifests.model.causes import Reason, decode_cause
from kubeproof.conformance.run.results.decision import report_gap
from kubeproof.conformance.run.results.details.manifests import (
    BaseDetails,
    Brief,
    ClusterStep,
    Failure,
    ManifestsDetails,
    ManifestViolation,
    ManifestWarning,
    Repair,
)
from kubeproof.conformance.run.results.gaps import Doubt
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict


class Symptom(NamedTuple):
    """A violation, and the result of the event that shows it."""

    result: Result
    violation: ManifestViolation

    @property
    def event(self) -> str:
        """The event."""
        return self.result.get_details(ManifestsDetails).event

    @property
    def brief(self) -> Brief:
        """The short form of the violation."""
        violation = self.violation
        return violation.brief or Brief(violation.message, violation.ending, [], None, [])

    @property
    def is_consequence(self) -> bool:
        """Whether it is an outage without a line or a fix of its own, among pods that were stuck before the event."""
        violation = self.violation
        if violation.property not in ("available", "budget_kept") or violation.suggestions or self.brief.place:
            return False
        return any(_list_stuck([violation.start]))

    @property
    def is_blocked_by_budget(self) -> bool:
        """Whether it is a drain that waits for a budget which allows no eviction even if all its pods are ready."""
        return any(cause.reason is Reason.STRICT_BUDGET for cause in map(decode_cause, self.brief.traits) if cause)


class Cause(NamedTuple):
    """The symptoms of one cause, in a list for each workload that has it."""

    workloads: list[list[Symptom]]

    @property
    def first(self) -> Symptom:
        """The symptom that stands for all."""
        return self.workloads[0][0]

    @property
    def events(self) -> list[str]:
        """The events that show it."""
        return [*dict.fromkeys(symptom.event for symptoms in self.workloads for symptom in symptoms)]

    @property
    def failures(self) -> set[Failure]:
        """What it violates, of all its workloads."""
        return {violation.identify(result.subject) for symptoms in self.workloads for result, violation in symptoms}

    @property
    def violations(self) -> list[ManifestViolation]:
        """A violation for each property and object, of the first workload."""
        found: dict[Hashable, ManifestViolation] = {}
        for _, violation in self.workloads[0]:
            found.setdefault((violation.property, violation.object), violation)
        return [*found.values()]


class Obstacle(NamedTuple):
    """A reason why some results are `unknown` or `invalid`, or why a violated one is incomplete."""

    summary: Result
    """The first result, as it would be with this reason alone."""
    results: list[Result]
    doubt: Doubt | None = None
    """The reason in parts, if it has them."""

    @property
    def events(self) -> list[str]:
        """The events that it concerns; none if nothing was explored."""
        return [*dict.fromkeys(result.details.event for result in self.results if isinstance(result.details, ManifestsDetails))]


def find_obstacles(results: Iterable[Result]) -> list[Obstacle]:
    """Return each reason why something in some results is undecided. Those of invalid input come first."""
    obstacles: dict[Hashable, Obstacle] = {}
    for result in results:
        if result.verdict is Verdict.INVALID:
            obstacles.setdefault(result.input_error or result.subject, Obstacle(result, [])).results.append(result)
        for gap in dict.fromkeys(gap._replace(properties=None) for gap in result.gaps):
            summary = report_gap(result.subject, result.kind, gap, result.details, seconds=result.seconds)
            for doubt in gap.doubts or [None]:
                obstacles.setdefault(doubt or gap, Obstacle(summary, [], doubt)).results.append(result)
    return sorted(obstacles.values(), key=lambda obstacle: obstacle.summary.verdict is Verdict.UNKNOWN)


def find_warnings(results: Iterable[Result]) -> list[ManifestWarning]:
    """Return each warning of some results once."""
    details = [result.details for result in results if isinstance(result.details, ManifestsDetails | BaseDetails)]
    return [*dict.fromkeys(warning for each in details for warning in each.warnings)]


def list_repairs(results: Iterable[Result]) -> list[Repair]:
    """Return the tested edits of `verify --diff`."""
    comparisons = [result.details for result in results if isinstance(result.details, BaseDetails)]
    return [repair for each in comparisons if each.repairs for repair in each.repairs.parts]


def find_causes(results: Iterable[Result]) -> list[Cause]:
    """Return the causes of all violations in some results, in the order of their first symptoms."""
    by_workload: dict[Hashable, list[Symptom]] = {}
    for result in results:
        if isinstance(result.details, ManifestsDetails):
            for violation in result.details.violations:
                by_workload.setdefault((result.subject, *violation.places[:1]), []).append(Symptom(result, violation))
    causes: dict[Hashable, Cause] = {}
    for symptoms in by_workload.values():
        seen: Counter[Hashable] = Counter()
        for related in _connect(symptoms):
            key = frozenset((each.violation.property, *each.brief.traits) for each in related)
            seen[key] += 1  # Two causes of one workload stay apart, even if they look alike.
            causes.setdefault((key, seen[key]), Cause([])).workloads.append(related)
    return [*causes.values()]


def _connect(symptoms: Sequence[Symptom]) -> Iterator[list[Symptom]]:
    """Yield the groups of one workload's symptoms that are linked by common traits."""
    traits = [{*_list_traits(symptom)} for symptom in symptoms]
    remaining = [*range(len(symptoms))]
    while remaining:
        group = remaining[:1]
        for member in group:
            linked = [other for other in remaining if other not in group and traits[other] & traits[member]]
            group += [other for other in linked if not _needs_other_fix(symptoms[other], symptoms[group[0]])]
        remaining = [number for number in remaining if number not in group]
        related = [symptoms[number] for number in sorted(group)]
        # The installation shows a cause without the effects of a fault. And an outage ends, while a blocked drain does not.
        yield sorted(related, key=lambda each: (each.is_consequence, each.event != "install", not each.is_blocked_by_budget))


def _needs_other_fix(symptom: Symptom, first: Symptom) -> bool:
    """Return whether the fix of `first` is none for another event. A second replica survives one drain, but not two."""
    own = symptom.violation.suggestions
    offered = first.violation.suggestions
    if symptom.event == first.event or not offered:
        return False
    if not own:  # Without a fix, only a line of its own shows that it has another cause.
        return symptom.brief.place not in (None, first.brief.place)
    return all(suggestion.what != offered[0].what for suggestion in own)


def _list_traits(symptom: Symptom) -> Iterator[Hashable]:
    violation = symptom.violation
    if violation.steps:
        yield symptom.event, *[step.sentence for step in violation.steps]
    if violation.suggestions:
        yield violation.suggestions[0].what
    else:
        yield violation.property, violation.object, None if violation.steps else violation.message
    if violation.change:
        yield violation.change
    if symptom.brief.place and symptom.brief.place.quote:
        yield symptom.brief.place
    if symptom.is_consequence:
        yield from _list_stuck([violation.start])
    elif violation.property in ("pods_placed", "pods_ready"):
        yield from _list_stuck([violation.start, *violation.steps])


def _list_stuck(steps: Iterable[ClusterStep]) -> Iterator[tuple[str, str]]:
    """Yield the workload and the message of each pod that cannot go on after some steps."""
    pods = {name: pod for step in steps for name, pod in step.pods.items()}
    return ((pod.workload, pod.message) for pod in pods.values() if pod and pod.message)
