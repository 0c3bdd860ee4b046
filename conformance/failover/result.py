"""The entry point of `kubeproof failover`: one result for each failure.

A limit holds if its bound is within it. It is violated if the count says that an outage never ends, or if a simulation exceeds
it. Between the longest simulated time and the bound, it is unknown.
"""

from __future__ import annotations

import time
from collections.abc import Iterable, Iterator, Sequence
from itertools import chain
from math import ceil, inf
from statistics import median
from typing import NamedTuple

from kubeproof.conformance.failover.bounds import Bounds
from kubeproof.conformance.failover.caveats import doubt_times, list_assumptions, list_notes
from kubeproof.conformance.failover.failures import Failure
from kubeproof.conformance.failover.fixes import exceeds, find_fix
from kubeproof.conformance.failover.hazards import list_hazards
from kubeproof.conformance.failover.measures import (
    Measure,
    bound_failure,
    bound_story,
    choose_goal,
    find_loss,
    list_blinded,
    observe,
)
from kubeproof.conformance.failover.periods import Period, find_longest, format_seconds
from kubeproof.conformance.failover.plane import ELECTED, KUBELET, Plane
from kubeproof.conformance.failover.reading import API_WRITES, PODS_REPLACED, Question, read_question
from kubeproof.conformance.failover.simulation import Goal, Observation, compute_read_chance, simulate
from kubeproof.conformance.failover.stories import Manner, Story
from kubeproof.conformance.failover.workloads import Loss
from kubeproof.conformance.run.decision import Account, Decision, decide, report_gap
from kubeproof.conformance.run.details.failover import Excess, FailoverDetails, Outage, OutageTimes
from kubeproof.conformance.run.findings import Finding
from kubeproof.conformance.run.gaps import Gap, GapKind
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.progress import show_progress
from kubeproof.conformance.run.verdict import Result, Verdict, shortened
from kubeproof.conformance.systems.kubernetes.objects.sentences import format_count, join_with_and

KIND = "failover"
SEEDS = 3
WITNESS_SEEDS = 2
"""For each seed, so many further simulations look for an excess that a bound allows."""
SIMULATED_MAX_S = 3600.0
"""A longer story has only its bounds."""
NAMED_MAX = 3
AGREEMENT_S = 2.0
Outages = dict[str, list[Period]]
"""What one simulation has observed of each measure."""


class _Objection(NamedTuple):
    """Why a limit or an invariant may not hold. It is a finding unless it has a kind of `gap`."""

    property: str
    gap: GapKind | None
    measures: list[str]
    cause: str
    fix: str | None = None

    def make_account(self) -> Account:
        if self.gap:
            return Account(gaps=[Gap(self.gap, self.cause, (self.property,))])
        return Account(findings=[Finding(self.property, self.cause, objects=tuple(self.measures))])

    def describe(self) -> Excess:
        return Excess(self.property, decide(self.make_account()).verdict, self.measures, self.cause, self.fix)


def check_failover(
    paths: Sequence[str], limits: Limits, *, faults: int = 1, seeds: int = SEEDS, release: str | None = None
) -> list[Result]:
    """Return a result for each failure of the cluster in some files. Raises InvalidInput."""
    subject = " ".join(paths)
    results: list[Result] = []
    try:
        question = read_question(paths, limits, release)
        checker = Checker(question, seeds, limits)
        failures = question.list_failures(faults)
        for failure in failures:
            show_progress(f"failure {len(results) + 1} of {len(failures)}, {failure.name}")
            limits.check()
            results.append(checker.check(subject, failure))
    except LimitReached as limit:
        gap = Gap(GapKind.LIMIT, f"{limit} after {format_count(len(results), 'failure')}")
        return [*results, report_gap(subject, KIND, gap)]
    for kind in question.kinds:
        if kind.is_requested and not any(kind.name in failure.kinds for failure in failures):
            gap = Gap(GapKind.UNCHECKED, f"this cluster can have no failure `{kind.name}`")
            results.append(report_gap(subject, KIND, gap))
    return results


class Checker:
    """Checks the failures of one question. Equal simulations run once."""

    def __init__(self, question: Question, seeds: int, limits: Limits) -> None:
        self._question = question
        self._seeds = seeds
        self._limits = limits
        self._observations: dict[tuple[Story, Goal, int, bool], Observation] = {}

    def check(self, subject: str, failure: Failure) -> Result:
        """Return one row of the table. Raises LimitReached."""
        started = time.perf_counter()
        question = self._question
        measures = bound_failure(question, failure)
        # Pairs are many, and their typical time depends on the gap between them anyway.
        seeds = self._seeds if len(failure.parts) == 1 else min(1, self._seeds)
        runs: list[Outages] = []
        # Once more than half of the runs agree, the others cannot move the median away from them.
        while len(runs) < seeds and not (2 * len(runs) > seeds and _agree(runs)):
            runs.append(self.observe(failure, failure.story, len(runs)))
        objections = [*self._check_limits(failure, [*measures.values()], runs), *self._check_invariants(failure, measures)]
        objections.sort(key=lambda objection: objection.gap is not None)
        account = Account(checked=[*question.limits, *[invariant.name for invariant in question.invariants]])
        if question.unmodelled:
            account.gaps.append(Gap(GapKind.UNREAD, shortened(f"not modelled: {'; '.join(question.unmodelled)}")))
        for objection in objections:
            account.extend(objection.make_account())
        decision = decide(account)
        objects = question.workloads.problem.objects if question.workloads else ()
        read_chance = _find_read_chance(question.plane, failure.story, measures.values())
        details = FailoverDetails(
            failure=failure.name,
            release=question.plane.version.label,
            times={name: _summarize(question, measure, runs, read_chance) for name, measure in measures.items()},
            excesses=[objection.describe() for objection in objections],
            notes=[*list_notes(question, failure, measures)],
            hazards=[*list_hazards(question.plane, objects, failure.story)],
            assumptions_made=[*list_assumptions(question)],
            not_modelled=[*question.unmodelled, *question.omitted],
        )
        message = f"{failure.name}: {_describe_decision(decision)}"
        return decision.make_result(subject, KIND, details, message=message, seconds=time.perf_counter() - started)

    def observe(self, failure: Failure, story: Story, seed: int, *, is_unlucky: bool = False) -> Outages:
        """Return the outages of a simulation, for each measure that recovers."""
        # The rest of the cluster cannot tell a machine that stays isolated from a dead one.
        story = tuple(
            fault._replace(manner=Manner.SILENT) if fault.manner.drops_packets and fault.end == inf else fault for fault in story
        )
        measures = [*bound_story(self._question, failure, story).values()]
        goal = choose_goal(measures)._replace(
            is_unlucky=is_unlucky,
            blinded=list_blinded(self._question.plane, measures),
            is_renewal_read=seed % 2 == 1 and not is_unlucky,
        )
        outages: Outages = {measure.name: [] for measure in measures if not measure.periods}
        times = [time for fault in story for time in (fault.start, fault.end) if time < inf]
        times += [measure.worst.end for measure in measures if measure.name in goal.measures]
        times.append(self._question.plane.timers.controllers.node_monitor_grace_period if goal.faults else 0.0)
        if not (goal.measures or goal.faults) or max(times) > SIMULATED_MAX_S:
            return outages
        plane = self._question.plane
        for measure in measures:
            if 0 < measure.worst.length < inf:
                own = plane if measure.name == API_WRITES else plane.for_nodes
                key = story, goal, seed, own is plane
                if key not in self._observations:
                    self._observations[key] = simulate(own, story, goal, seed, self._limits)
                outages[measure.name] = observe(self._question, measure, self._observations[key], is_unlucky=is_unlucky)
        return outages

    def _check_limits(self, failure: Failure, measures: Sequence[Measure], runs: Sequence[Outages]) -> Iterator[_Objection]:
        question = self._question
        for name, limit in question.limits.items():
            own = [measure for measure in measures if measure.limit == name]
            causes: dict[tuple[bool, str], list[Measure]] = {}
            for measure in own:
                observed = max((find_longest(run.get(measure.name, ())).length for run in runs), default=0.0)
                if exceeds(measure.worst.length, limit):
                    causes.setdefault((measure.worst.end == inf, measure.worst.cause), []).append(measure)
                elif measure.doubt:
                    yield _Objection(name, GapKind.UNSETTLED, [measure.name], f"{measure.name} has no bound: {measure.doubt}")
                elif limit < inf and (doubt := doubt_times(question, measure)):
                    yield _Objection(name, GapKind.UNSETTLED, [measure.name], f"{measure.name} may take longer: {doubt}")
                elif observed > measure.worst.length:
                    cause = f"a simulation has exceeded the bound of {measure.name}; please report that"
                    yield _Objection(name, GapKind.UNSETTLED, [measure.name], cause)
            for group in causes.values():
                yield self._explain(failure, group, runs)
            if name == PODS_REPLACED and question.omitted:
                yield _Objection(name, GapKind.UNREAD, [], shortened(f"not timed: {'; '.join(question.omitted)}"))
            elif not own:
                yield _Objection(name, GapKind.UNREAD, [], "no workload has pods to replace: name some in `workloads`")

    def _explain(self, failure: Failure, group: Sequence[Measure], runs: Sequence[Outages]) -> _Objection:
        """Confirm and explain the excess of some bounds that have the same cause."""
        question = self._question
        longest = max(group, key=lambda measure: measure.worst.length)
        limit = question.limits[longest.limit]
        names = [measure.name for measure in group]
        if longest.worst.end == inf:
            # No flag brings a majority back.
            is_certain = not question.unmodelled or Bounds(question.plane, longest.story).loses_majority
            extent = "permanently"
        else:
            observed = self._find_witness(failure, longest.story, names, runs, limit)
            is_certain = observed > limit and not question.unmodelled
            extent = f"for up to {ceil(longest.worst.length)} s (limit: {format_seconds(limit)}"
            extent += f", unluckiest simulation: {format_seconds(observed)})" if observed else ")"
        cause = f"{_describe_lack(longest.limit, names)} {extent}: {longest.worst.cause}"
        fix = None if question.unmodelled and not is_certain else find_fix(question, failure, group, self._limits)
        return _Objection(longest.limit, None if is_certain else GapKind.UNSETTLED, names, cause, fix)

    def _find_witness(self, failure: Failure, story: Story, names: Sequence[str], runs: Sequence[Outages], limit: float) -> float:
        """Return the longest simulated outage. Until that exceeds the limit, try unlucky runs of the worst variant."""
        further = (
            self.observe(failure, story, seed, is_unlucky=True)
            for seed in range(len(runs), len(runs) + WITNESS_SEEDS * self._seeds)
        )
        longest = 0.0
        for run in chain(runs, further):
            longest = max([longest, *[period.length for name in names for period in run.get(name, ()) if period.end < inf]])
            if longest > limit:
                break
        return longest

    def _check_invariants(self, failure: Failure, measures: dict[str, Measure]) -> Iterator[_Objection]:
        """Search the states that follow the loss of nodes and of leaders. Without a loss, controllers have nothing to do."""
        question = self._question
        if not question.invariants or not question.workloads:
            return
        dead = [fault for fault in failure.story if fault.end == inf and fault.component in (None, KUBELET)]
        loss = find_loss(question, failure, dead)
        changes = [measure for measure in measures.values() if measure.profile and measure.periods]
        is_stopped = any(measures[name].worst.end == inf for name in (API_WRITES, *ELECTED))
        if loss.event and changes and any(measures[name].periods for name in ELECTED):
            loss = loss._replace(event=f"{loss.event}+failover")
        outcome = question.workloads.check_invariants(loss if loss.event else Loss("install"))
        # The search knows nodes that die for good and lose their pods, and nothing else.
        shortages = [shortage for measure in changes for shortage in measure.shortages]
        is_covered = not is_stopped and all(measure.shortages for measure in changes)
        is_covered &= all(shortage.fault in dead and shortage.evicted < inf for shortage in shortages if shortage.may_be_evicted)
        is_covered &= not (shortages and question.plane.fencing is not None) and not question.omitted
        returns = any(shortage.fault not in dead for shortage in shortages)
        for invariant in question.invariants:
            verdict = outcome.properties.get(invariant.name)
            if not is_covered or (returns and not invariant.is_eventual and invariant.may_read("status")):
                cause = f"the search for {invariant.name} does not cover nodes that return, fencing, or stopped evictions"
                yield _Objection(invariant.name, GapKind.UNREAD, [], cause)
            elif verdict is Verdict.VIOLATED:
                cause = f"{invariant.name} can be false; `kubeproof manifests --event {outcome.event}` prints the steps"
                yield _Objection(invariant.name, None, [], cause)
            elif verdict is not Verdict.HOLDS:
                cause = f"{invariant.name} is undecided: {'; '.join(outcome.reasons)}"
                yield _Objection(invariant.name, GapKind.LIMIT, [], cause)


def _describe_decision(decision: Decision) -> str:
    """Return the main reason. The others are below the table."""
    if decision.violations:
        return decision.violations[0].message
    if decision.gaps:
        return decision.gaps[0].reason
    return "all recovers within the limits"


def _agree(runs: Sequence[Outages]) -> bool:
    lengths = [[find_longest(run[name]).length for run in runs] for name in runs[0]]
    return all(max(own) - min(own) <= max(AGREEMENT_S, min(own) / 20) for own in lengths)


def _describe_lack(limit: str, names: Sequence[str]) -> str:
    if limit == API_WRITES:
        return "no API writes"
    if len(names) > NAMED_MAX:
        names = [*names[:NAMED_MAX], format_count(len(names) - NAMED_MAX, "other")]
    return f"{'missing pods' if limit == PODS_REPLACED else 'no leader'} of {join_with_and(names)}"


def _find_read_chance(plane: Plane, story: Story, measures: Iterable[Measure]) -> float | None:
    """Return the chance of the shorter takeover, if there are two."""
    blinded = list_blinded(plane, measures)
    if not blinded:
        return None
    hosts = plane.list_hosts(blinded[0])
    survivors = [host for host in hosts if not any(fault.hits(host, blinded[0]) for fault in story)]
    return compute_read_chance(min(len(survivors), len(hosts) - 1))


def _summarize(question: Question, measure: Measure, runs: Sequence[Outages], read_chance: float | None) -> OutageTimes:
    """Return the bound of a measure, its typical time, and the run that is nearest to that."""
    worst = measure.worst
    doubt = measure.doubt or doubt_times(question, measure) or ""
    times = OutageTimes(None, _round_up(worst.length), worst.cause, [*map(_convert, measure.periods)], doubt=doubt)
    own = [run[measure.name] for run in runs if measure.name in run]
    if worst.end < inf and own:
        lengths = [find_longest(periods).length for periods in own]
        typical = median(lengths)
        if read_chance is not None and len(lengths) > 1:
            # The runs alternate between two outcomes that are about equally likely, so their median would be either.
            typical = (1 - read_chance) * median(lengths[::2]) + read_chance * median(lengths[1::2])
        times.typical = _round_up(typical)
        nearest = min(own, key=lambda periods: abs(find_longest(periods).length - typical))
        times.simulated = [*map(_convert, nearest)]
    return times


def _convert(period: Period) -> Outage:
    return Outage(round(period.start, 1), _round_up(period.end))


def _round_up(seconds: float) -> float | None:
    return None if seconds == inf else ceil(round(10 * seconds, 6)) / 10
