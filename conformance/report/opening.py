"""The sentences with which a result opens, in the terminal and on its page: what was checked, what was found, and what to do."""

from __future__ import annotations

from collections.abc import Iterator

from msgspec import UNSET, structs

from kubeproof.conformance.report.fields import get_violations
from kubeproof.conformance.run.details.campaign import CampaignDetails
from kubeproof.conformance.run.details.check import CheckDetails
from kubeproof.conformance.run.details.exploration import ExplorationDetails
from kubeproof.conformance.run.details.manifests import ManifestViolation
from kubeproof.conformance.run.details.proof import ProofDetails
from kubeproof.conformance.run.details.raft import ComparisonDetails
from kubeproof.conformance.run.details.replay import ReplayDetails
from kubeproof.conformance.run.details.simulation import SimulationDetails
from kubeproof.conformance.run.details.timing import TimingDetails
from kubeproof.conformance.run.gaps import GapKind
from kubeproof.conformance.run.properties import format_property_counts
from kubeproof.conformance.run.verdict import Result, Verdict, format_step_count

_NO_FIGURES = frozenset({"accepted", "event", "line", "nodes", "seed", "step", "cache_lag_s"})
"""Integers in the details of a result that are not amounts."""
_STATISTICS = frozenset(
    {"assumptions", "generated", "depth", "outside", "ends", "local_steps", "delivered", "revision", "held_calls", "runs"}
)
"""These describe the engine's work, and not the system."""
_LABELS = {
    "distinct": "states",
    "outside": "beyond the bounds",
    "ends": "terminal",
    "commit": "entries committed",
    "cache_lag_s": "seconds of cache lag",
    "masters": "control-plane nodes",
    "simulated_s": "simulated seconds",
    "walked": "random steps",
}
_SINGULAR = {"entries committed": "entry committed"} | {
    label: label[:-1] for label in ("states", "steps", "events", "tests", "elections", "attempts", "obligations", "directives")
}


def list_opening_sentences(result: Result) -> list[str]:
    """Return what was checked, which may be empty, and then the outcome and the advice if there are any."""
    return [describe_work(result), *filter(None, (state_outcome(result), advise(result)))]


def describe_work(result: Result, *, has_statistics: bool = False) -> str:
    """Return what was checked, in one line."""
    if result.verdict is Verdict.INVALID and not has_statistics:
        return ""
    if isinstance(result.details, ProofDetails) and result.details.steps is not UNSET:
        return f"refuted in {format_step_count(result.details.steps)}"
    properties = format_property_counts(result, has_zero=has_statistics)
    parts = *_name_conditions(result), *_list_amounts(result, has_statistics=has_statistics), properties, format_release(result)
    return ", ".join(filter(None, parts))


def _name_conditions(result: Result) -> Iterator[str]:
    details = result.details
    if isinstance(details, ExplorationDetails) and details.settings:
        settings = dict(setting.partition("=")[::2] for setting in details.settings.split())
        workloads = [*dict.fromkeys(search.workload for search in details.searches or ())]
        if len(workloads) > 2:
            yield f"{len(workloads)} workloads"
        elif workload := " and ".join(workloads) or settings.get("workload"):
            yield f"workload {workload}"
        if settings.get("faults", "1") == "1":
            yield f"fault {settings['fault']}"
        else:
            yield f"{settings['faults']} faults of {settings['fault']}"
    elif isinstance(details, SimulationDetails):
        if details.bugs:
            yield f"injected bug {' and '.join(details.bugs)}"
        if details.faults:
            yield f"faults {','.join(details.faults)}"
    elif isinstance(details, TimingDetails):
        yield "lease duration/renew deadline/retry period"


def _list_amounts(result: Result, *, has_statistics: bool) -> Iterator[str]:
    for field, count in structs.asdict(result.details).items():
        if type(count) is not int or field in _NO_FIGURES:
            continue
        if has_statistics or field not in _STATISTICS:
            label = get_field_label(field)
            yield f"{count:,} {_SINGULAR.get(label, label) if count == 1 else label}"
    if isinstance(result.details, CheckDetails) and result.details.writes:
        counts = result.details.writes.values()
        decided = sum(own.explained + own.unexplained for own in counts)
        if total := decided + sum(own.undecided for own in counts):
            yield f"{decided:,} of {total:,} writes decided"


def get_field_label(field: str) -> str:
    """Return what people call a field of a result's details. The field keeps its name in JSON."""
    return _LABELS.get(field, field.replace("_", " "))


def format_release(result: Result) -> str:
    """Return the release for which the reference has stood in, or nothing if the result has none."""
    label = getattr(result.details, "release", None)
    return f"Kubernetes {label.partition(':')[0]}" if label else ""


def state_outcome(result: Result) -> str:
    """Return the main finding, the reason why there is no verdict, or how far `holds` reaches."""
    if result.property or result.message:
        return ": ".join(filter(None, (result.property, result.message)))
    details = result.details
    if result.verdict is Verdict.HOLDS and isinstance(details, ReplayDetails):
        return _state_reproduction(details)
    if result.verdict is not Verdict.HOLDS or not isinstance(details, ExplorationDetails):
        return ""
    if not details.bounds:
        return "no reachable state violates a checked property"
    within = " ".join(f"{name}={bound.value}" for name, bound in details.bounds.items())
    hint = " (--set raises them)" if all(bound.is_size for bound in details.bounds.values()) else ""
    return f"no violation within the bounds {within}{hint}"


def _state_reproduction(details: ReplayDetails) -> str:
    """For a counterexample, `holds` alone could be read as "the bug is fixed"."""
    if violation := details.reproduced or next(iter(details.violations or ()), None):
        return f"every event is as recorded, and the violation occurs again: {violation.property}: {violation.message}"
    return "every event is as recorded"


def advise(result: Result) -> str:
    """Return what to do about the main finding or gap. It is empty where each has a fix of its own, as in manifests."""
    if result.verdict is Verdict.UNKNOWN:
        return _advise_on_gaps(result)
    if isinstance(result.details, ReplayDetails) and result.details.reproduced:
        return result.details.reproduced.advice or ""
    if result.verdict is not Verdict.VIOLATED:
        return ""
    details = result.details
    violations = get_violations(result)
    advice = violations[0].advice if violations else ""
    if advice and isinstance(details, CheckDetails) and details.format != "kubernetes":  # It names only a harmless cause.
        return f"next: {advice}; otherwise {_choose_next_step(result)}"
    if advice:
        return advice
    if isinstance(details, ExplorationDetails) and details.prevention:
        return f"prevented by: {details.prevention}"
    step = _choose_next_step(result)
    return f"next: {step}" if step else ""


def _advise_on_gaps(result: Result) -> str:
    details = result.details
    if isinstance(details, ExplorationDetails | ComparisonDetails) and details.walked:
        return "next: random steps can only find violations; for `holds`, search a small size exhaustively"
    if isinstance(details, CheckDetails) and all(gap.kind is GapKind.UNCHECKED for gap in result.gaps):
        return "next: for a verdict, check a recording that has what is missing"
    return ""


def _choose_next_step(result: Result) -> str:
    details = result.details
    explained = f"`kubeproof help {result.property}` explains the property"
    match details:
        case CheckDetails(spec=str(), format="specification"):
            return "correct the implementation, its log or the specification; `hidden` names the actions that are not logged"
        case CheckDetails(format="kubernetes"):  # Its built-in properties have advice.
            return "find out what has made the cited change"
        case CheckDetails(violations=[ManifestViolation(), *_]):
            return "`kubeproof manifests` suggests a change of the workload"
        case CheckDetails():
            return f"look for the bug in the system that was recorded, or in its recorder; {explained}"
        case ExplorationDetails(as_expected=True):
            return f"nothing to fix, as this scenario demonstrates the violation; {explained}"
        case ExplorationDetails():
            return "change the system or its settings so that these steps cannot happen, and explore it again"
        case SimulationDetails(spec=str()):
            return "strengthen a guard of the specification, or correct the property; `kubeproof prove` finds the shortest run"
        case SimulationDetails():
            return f"with --bug or an unsafe setting this is expected, otherwise report the seed to kubeproof; {explained}"
        case TimingDetails():
            return _advise_on_timing(details)
        case CampaignDetails():
            return "fix the program and run the replay; if an effect is intended, add its id to `accept` in the plan"
    return _NEXT_STEPS.get(result.kind, "")


def _advise_on_timing(details: TimingDetails) -> str:
    """Each further second of the lease delays the next leader by one. No lease helps against a pause."""
    overlaps = [times.together or 0 for own in details.components.values() for name, times in own.items() if name != "pause"]
    return f"raise --leader-elect-lease-duration by {int(max(overlaps)) + 1} s, which makes a failover that much slower"


_NEXT_STEPS = {
    "comparison": "for each difference, decide whether the implementation (theirs) or the reference (ours) is wrong",
    "conform": "report it to the makers of the server, and do not rely on it until it is fixed",
    "interaction": "correct the expected output in the file, or let --rewrite replace it by the reference's",
    "placement": "change the pod or the nodes so that one of these reasons no longer applies",
}
