"""Checks for result.py what a failure does to electors beyond outages: two leaders at once, and a rollout that is stuck.

The table has a column for the overlap if `two-leaders` is limited, if the cause is a pause, or if the timers are worse than the
defaults. `-v` and `--json` always contain it.

With `ready: leader`, a rolling update deadlocks unless all replicas may be unavailable: a new pod becomes ready only as leader,
and the Deployment keeps the old leader until a new pod is ready. kubeproof warns about this, and a story with `roll-out`
violates `rollout-completes`.
"""

from collections.abc import Iterable, Iterator, Mapping
from math import ceil, inf
from statistics import median

from kubeproof.conformance.outages.advice.changes import make_standbys_ready
from kubeproof.conformance.outages.advice.fixes import advise, find_longer_lease
from kubeproof.conformance.outages.bounds.outages import OutageBound
from kubeproof.conformance.outages.bounds.overlap import compute_overlaps
from kubeproof.conformance.outages.inputs.failures import Failure
from kubeproof.conformance.outages.inputs.faults import Schedule
from kubeproof.conformance.outages.inputs.periods import find_longest, format_seconds
from kubeproof.conformance.outages.inputs.plane import Plane
from kubeproof.conformance.outages.inputs.rollouts import is_blocked
from kubeproof.conformance.outages.inputs.spec import ClusterSpec
from kubeproof.conformance.outages.objections import Objection
from kubeproof.conformance.outages.simulation.plane import Goal
from kubeproof.conformance.outages.simulation.simulation import SIMULATED_MAX_S, simulate
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.failover import ROLLOUT_COMPLETES, TWO_LEADERS, Concern, TwoLeaders
from kubeproof.conformance.run.results.gaps import GapKind
from kubeproof.conformance.systems.election.failover_time import Timing, compute_longest_work

DEADLOCK = "a new pod is ready only as leader, and the Deployment keeps the old leader until a new pod is ready"


def check_overlaps(
    spec: ClusterSpec, failure: Failure, schedule: Schedule, outages: Mapping[str, OutageBound], seeds: int, limits: Limits
) -> tuple[dict[str, TwoLeaders], list[Objection]]:
    """Return the components that can have two leaders, and the objections to that. Raises LimitReached."""
    plane = spec.add_machines(schedule).plane
    limit = spec.limits.get(TWO_LEADERS, inf)
    found = {}
    objections = []
    for name, outage in outages.items():
        if not (worst := outage.overlap.length):
            continue
        is_usual = _is_usual(plane, schedule, outage)
        seen = []
        if worst > limit or (failure.is_story and not is_usual):
            seen = [*simulate_overlaps(plane, schedule, name, range(seeds), limits)]
        found[name] = TwoLeaders(round(median(seen), 1) if seen else None, round(worst, 3), outage.overlap.cause, is_usual)
        if worst > limit:
            further = simulate_overlaps(plane, schedule, name, range(seeds, 3 * seeds), limits)
            is_seen = any(seconds > limit for runs in (seen, further) for seconds in runs)
            objections.append(_object_to_overlap(spec, failure, outage, limits, is_seen=is_seen))
    if limit < inf and plane.coordinated:
        reason = "a coordinated election can also depose a healthy leader"
        objections.append(Objection(TWO_LEADERS, GapKind.UNSETTLED, [], "the time with two leaders may be longer", reason))
    return found, objections


def _is_usual(plane: Plane, schedule: Schedule, outage: OutageBound) -> bool:
    resuming = [fault for fault in schedule if fault.manner.pauses_processes and fault.end < inf]
    if any(fault.component in (None, outage.name) for fault in resuming):
        return False
    for timing in {process.timers.election for process in plane.list_running(outage.name)}:
        own = compute_overlaps(timing)
        usual = compute_overlaps(Timing(release_on_cancel=timing.release_on_cancel))
        if own.cut_off > usual.cut_off or own.late > usual.late:
            return False
    return True


def simulate_overlaps(plane: Plane, schedule: Schedule, component: str, seeds: Iterable[int], limits: Limits) -> Iterator[float]:
    """Yield the longest time with two leaders in each simulation. Raises LimitReached."""
    last = max(fault.end if fault.manner.pauses_processes and fault.end < inf else fault.start for fault in schedule)
    horizon_s = last + float(max(compute_longest_work(process.timers.election) for process in plane.list_running(component)))
    if horizon_s > SIMULATED_MAX_S or len(plane.list_running(component)) == 1:  # No simulated pod is replaced.
        return
    for seed in seeds:
        seen = simulate(plane, schedule, Goal((component,), (), horizon_s, counts_leaders=True), seed, limits)
        yield find_longest(seen.overlaps[component]).length


def _object_to_overlap(spec: ClusterSpec, failure: Failure, outage: OutageBound, limits: Limits, *, is_seen: bool) -> Objection:
    is_certain = is_seen and not spec.unmodelled
    extent = f"for up to {ceil(outage.overlap.length)} s (limit: {format_seconds(spec.limits[TWO_LEADERS])})"
    return Objection(
        TWO_LEADERS,
        None if is_certain else GapKind.UNSETTLED,
        [],
        f"{outage.name} {'has' if is_certain else 'may have'} two leaders {extent}",
        outage.overlap.cause,
        find_longer_lease(spec, failure, outage.name, limits),
        doubt="" if is_seen else "the timers allow more than the limit, but no simulation has confirmed that",
    )


def list_rollouts(failure: Failure) -> list[str]:
    """Return the operators that a story updates."""
    return [*dict.fromkeys(name for step in failure.steps for name in step.roll_out)]


def check_rollouts(spec: ClusterSpec, failure: Failure, outages: Mapping[str, OutageBound]) -> Iterator[Objection]:
    """Yield an objection to each rollout that is stuck. Another fault may free it, by ending the old leader."""
    for name in list_rollouts(failure):
        if is_blocked(spec.plane, name):
            gap = GapKind.UNSETTLED if outages[name].periods else None
            changed = make_standbys_ready(name, spec)
            is_tested = changed is not None and not is_blocked(changed[1].plane, name)
            advice = advise(_propose_strategy(name), spec.lines.locate_key("operators", name, "ready"), is_tested=is_tested)
            effect = f"the rolling update of {name} {'can be' if gap else 'is'} stuck"
            yield Objection(ROLLOUT_COMPLETES, gap, [], effect, DEADLOCK, advice)


def list_blocked_rollouts(spec: ClusterSpec) -> Iterator[Concern]:
    """Yield a concern for each operator whose next rollout would be stuck, unless a story shows that."""
    shown = {name for story in spec.scripted for name in list_rollouts(story)}
    for name in spec.plane.operators:
        if name not in shown and is_blocked(spec.plane, name):
            place = spec.lines.locate_key("operators", name, "ready")
            yield Concern(f"a rolling update of {name} would be stuck", [DEADLOCK], [place], _propose_strategy(name))


def _propose_strategy(operator: str) -> str:
    return f"let the standbys of {operator} be ready too, or give it the strategy Recreate"
