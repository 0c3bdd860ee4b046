"""The entry point of `kubeproof failover`: one result for each failure.

A limit holds if its bound is within it. It is violated if the count says that an outage never ends, or if a simulation exceeds
it. Between the longest simulated time and the bound, it is unknown. advice/severity.py says when an excess is only a hazard.
"""

import time
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from itertools import chain
from math import ceil, inf
from statistics import median

from msgspec import structs

from kubeproof.conformance.outages.advice.accepted import extend_accepted
from kubeproof.conformance.outages.advice.caveats import (
    doubt_times,
    list_assumptions,
    list_notes,
    name_some,
    state_main_assumption,
)
from kubeproof.conformance.outages.advice.changes import Change
from kubeproof.conformance.outages.advice.concerns import (
    describe_disruption,
    list_defects,
    list_slips,
    list_unread,
)
from kubeproof.conformance.outages.advice.effects import list_effects
from kubeproof.conformance.outages.advice.election_hazards import list_election_hazards
from kubeproof.conformance.outages.advice.fixes import Advice, advise, find_fix, find_latency_fix
from kubeproof.conformance.outages.advice.locating import locate_failure
from kubeproof.conformance.outages.advice.overlaps import list_unsafe_timers
from kubeproof.conformance.outages.advice.serving import find_stop
from kubeproof.conformance.outages.advice.severity import name_hazard, needs_bad_luck
from kubeproof.conformance.outages.advice.walkthrough import find_blockade, list_outliving, unblock, walk_through
from kubeproof.conformance.outages.advice.worsening import exceeds
from kubeproof.conformance.outages.bounds.bounds import Bounds
from kubeproof.conformance.outages.bounds.outages import OutageBound, bound_failure, bound_schedule, find_loss, list_bimodal
from kubeproof.conformance.outages.bounds.outcomes import list_outcomes, may_fail
from kubeproof.conformance.outages.bounds.slowness import find_slowness
from kubeproof.conformance.outages.demands import PAIRS, list_applicable_invariants, list_demands, list_tested
from kubeproof.conformance.outages.describing import summarize_plane
from kubeproof.conformance.outages.drafts.drafting import is_invented
from kubeproof.conformance.outages.drafts.result import offer_draft, report_draft
from kubeproof.conformance.outages.inputs.failures import Failure
from kubeproof.conformance.outages.inputs.faults import Schedule
from kubeproof.conformance.outages.inputs.manners import Manner
from kubeproof.conformance.outages.inputs.periods import Period, find_longest, format_excess, format_seconds, format_share
from kubeproof.conformance.outages.inputs.plane import API_WRITES, SERVICE_WRITES, Plane
from kubeproof.conformance.outages.inputs.reading import read_spec
from kubeproof.conformance.outages.inputs.records import ELECTED, KUBELET
from kubeproof.conformance.outages.inputs.spec import LEADER, PODS_REPLACED, ClusterSpec, find_hazard_entry
from kubeproof.conformance.outages.inputs.workloads import Loss
from kubeproof.conformance.outages.leadership import check_overlaps, check_rollouts, list_blocked_rollouts, list_rollouts
from kubeproof.conformance.outages.objections import Objection, list_uncovered, object_to_untimed_address
from kubeproof.conformance.outages.observing import choose_goal, is_simulated, observe
from kubeproof.conformance.outages.simulation.plane import Goal
from kubeproof.conformance.outages.simulation.simulation import SIMULATED_MAX_S, Observation, compute_read_chance, simulate
from kubeproof.conformance.outages.skew import (
    UNSUPPORTED,
    VERSION_SKEW,
    account_for_skew,
    check_upgrade,
    list_minors,
    list_skew_concerns,
)
from kubeproof.conformance.outages.unneeded import warn_of_unneeded
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.process.collector import throttle_collector
from kubeproof.conformance.run.results.decision import Account, Decision, decide, report_gap
from kubeproof.conformance.run.results.details.failover import (
    ROLLOUT_COMPLETES,
    STEPS_ACCEPTED,
    FailoverDetails,
    MissingPods,
    Outage,
    OutageTimes,
)
from kubeproof.conformance.run.results.findings import Finding, accept
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.failures import OUTAGES, name_failure
from kubeproof.conformance.run.settings.unmet import report_unmet
from kubeproof.conformance.run.text.english import format_count, shortened
from kubeproof.conformance.run.text.progress import show_progress
from kubeproof.conformance.systems.kubernetes.invariants.presence import demand_invariant

KIND = "failover"
SEEDS = 3
WITNESS_SEEDS = 2
"""For each seed, so many further simulations look for an excess that a bound allows."""
SLOW_MOVE_S = 60
"""The slowest usual virtual address is that of Talos (talos#11786)."""
AGREEMENT_S = 2.0
Outages = dict[str, list[Period]]
"""What one simulation has observed of each outage."""


@throttle_collector()
def check_failover(
    paths: Sequence[str],
    limits: Limits,
    *,
    faults: int = 1,
    seeds: int = SEEDS,
    release: str | None = None,
    forbid: Iterable[str] = (),
    preview: Callable[[list[FailoverDetails]], None] | None = None,
) -> list[Result]:
    """Return a result for each failure of the cluster in some files. Raises InvalidInput.

    If the files do not tell its machines, there is only one result, with a description to complete. `preview` gets the bounds of
    all failures before the first simulation.
    """
    subject = " ".join(paths)
    results: list[Result] = []
    try:
        spec = replace(read_spec(paths, limits, release), forbidden=frozenset(forbid))
        if is_invented(spec):
            return [report_draft(subject, KIND, spec, paths, limits)]
        checker = Checker(spec, seeds, limits, paths)
        failures = spec.list_failures(faults)
        if preview and failures:
            preview([*map(checker.summarize_bounds, failures)])
        for failure in failures:
            show_progress(f"failure {len(results) + 1} of {len(failures)}, {failure.name}")
            limits.check()
            results.append(checker.check(subject, failure, with_layout=not results))
    except LimitReached as limit:
        progress = f"after checking {format_count(len(results), 'failure')}" if results else "before any failure was checked"
        gap = limit.make_gap(progress=progress)
        if results and spec.workloads:
            results = [_amend(result, hazards_incomplete=str(limit)) for result in results]
        return [*results, report_gap(subject, KIND, gap)]
    warn_of_unneeded(results, spec)
    if spec.workloads:
        results = _add_hazards(results, spec, failures, paths, limits)
        results = _search_longer(results, spec, failures, paths, seeds, limits)
    demands = [*list_demands(spec), *([PAIRS] if faults > 1 else [])]
    return [*results, *[replace(result, subject=subject) for result in report_unmet(demands, results)]]


def _add_hazards(
    results: Sequence[Result], spec: ClusterSpec, failures: Sequence[Failure], paths: Sequence[str], limits: Limits
) -> list[Result]:
    """Add the hazards to each row. They change no verdict, so they get only the time that is left."""
    # The model of failover takes a while to import.
    from kubeproof.conformance.outages.advice.hazards import select_hazards, survey_workloads

    show_progress("hazards of the workloads")
    survey = survey_workloads(spec, failures, limits)
    extended = []
    for result, failure in zip(results, failures, strict=True):
        hazards = [*result.get_details(FailoverDetails).hazards, *select_hazards(survey, spec.plane, failure, paths)]
        extended.append(_amend(result, hazards=hazards, hazards_incomplete=survey.stop, hazards_states_max=survey.states_max))
    return extended


def _search_longer(
    results: Sequence[Result], spec: ClusterSpec, failures: Sequence[Failure], paths: Sequence[str], seeds: int, limits: Limits
) -> list[Result]:
    """Use the rest of a time limit for the rows that are `unknown`. One that this does not decide stays as it is."""
    assert spec.workloads is not None
    rows = [*results]
    try:
        while any(row.verdict is Verdict.UNKNOWN for row in rows) and spec.workloads.extend():
            checker = Checker(spec, seeds, limits, paths)
            for number, (row, failure) in enumerate(zip(rows, failures, strict=True)):
                if row.verdict is not Verdict.UNKNOWN:
                    continue
                later = checker.check(row.subject, failure, with_layout=not number)
                if later.verdict is not Verdict.UNKNOWN or len(later.gaps) < len(row.gaps):
                    survey = {
                        name: getattr(row.details, name) for name in ("hazards", "hazards_incomplete", "hazards_states_max")
                    }
                    rows[number] = _amend(later, **survey)
    except LimitReached as limit:
        rows.append(report_gap(rows[0].subject, KIND, limit.make_gap(progress="during a longer search of the workloads")))
    return rows


def _amend(result: Result, **fields: object) -> Result:
    return replace(result, details=structs.replace(result.get_details(FailoverDetails), **fields))


class Checker:
    """Checks the failures of one spec. Equal simulations run once. `paths` are the files as the user has named them."""

    def __init__(self, spec: ClusterSpec, seeds: int, limits: Limits, paths: Sequence[str] = ()) -> None:
        spec = replace(spec, plane=replace(spec.plane, work_limits=limits))
        self._spec = spec = replace(spec, accepted=extend_accepted(spec))
        self._slowest = _slow_down_addresses(spec)
        self._seeds = seeds
        self._limits = limits
        self._observations: dict[tuple[Schedule, Goal, int], Observation] = {}
        self._bounds: dict[tuple[str, Schedule], dict[str, OutageBound]] = {}
        self._advised: dict[str, list[Change]] = {name: [] for name in (API_WRITES, *spec.limits)}
        self._watched: dict[str | None, set[str]] = {}
        """For each component, the limits that need a watchdog for it."""
        self._applicable = list_applicable_invariants(spec)
        self._worsenings: dict[Hashable, str] = {}
        self._defects = [*list_defects(spec)]
        self._unsafe_timers = [*list_unsafe_timers(spec)]
        unread = [offer_draft(concern, spec, paths, limits) for concern in list_unread(spec)]
        self._concerns = [*self._defects, *list_skew_concerns(spec), *unread, *self._unsafe_timers, *list_slips(spec)]
        self._concerns += list_blocked_rollouts(spec)

    def summarize_bounds(self, failure: Failure) -> FailoverDetails:
        """Return one row of the table with only its bounds, which `check` will reuse. Raises LimitReached."""
        self._limits.check()
        spec = self._spec
        outages = self._bounds[failure.name, failure.schedule] = bound_failure(spec, failure)
        times = {name: _summarize(spec, outage, (), None) for name, outage in outages.items()}
        return FailoverDetails(
            failure=failure.name,
            release=spec.plane.version.label,
            cluster_release=spec.plane.version.choice.cluster_release,
            times=times,
            excesses=[],
            notes=[],
            hazards=[],
            assumptions_made=[],
            not_modelled=[],
            services=spec.plane.operator_services,
            clients=[*spec.plane.clients],
            operators=spec.plane.operators,
        )

    def check(self, subject: str, failure: Failure, *, with_layout: bool = False) -> Result:
        """Return one row of the table. Raises LimitReached."""
        started = time.perf_counter()
        spec = self._spec
        outages = self._bounds.pop((failure.name, failure.schedule), None) or bound_failure(spec, failure)
        # Pairs are many, and their typical time depends on the gap between them anyway.
        seeds = self._seeds if len(failure.parts) == 1 else min(1, self._seeds)
        if failure.beside and any(map(may_fail, failure.schedule)):
            seeds = 0  # No step is the typical one.
        if failure.is_implied:
            seeds = 0  # These outages last for minutes, so their typical times would cost more than all other rows.
        runs: list[Outages] = []
        schedule = failure.schedule
        if any(fault.is_ordered for fault in schedule):  # A simulated step never waits.
            schedule = next(list_outcomes(spec.plane, schedule)).schedule
        # Once more than half of the runs agree, the others cannot move the median away from them.
        while len(runs) < seeds and not (2 * len(runs) > seeds and _agree(runs)):
            runs.append(self.observe(failure, schedule, len(runs)))
        objections = [*self._check_limits(failure, [*outages.values()], runs)]
        limited = [name for name in spec.limits if name != PODS_REPLACED or spec.profiles or spec.omitted]
        account = Account(checked=limited, used={*list_tested(spec, failure, outages.values())})
        if failure.is_implied:
            account.outside = {invariant.name: "it is checked for the loss of the whole machine" for invariant in spec.invariants}
        else:
            objections += self._check_invariants(failure, outages)
            account.checked += [demand.name for demand in self._applicable]
            account.used.update(self._applicable)
        if failure.is_implied:
            seeds = self._seeds  # Two leaders need a witness, if they can exceed a limit.
        two_leaders, overlapping = check_overlaps(spec, failure, schedule, outages, seeds, self._limits)
        objections += [*overlapping, *check_rollouts(spec, failure, outages)]
        if list_rollouts(failure):
            account.checked.append(ROLLOUT_COMPLETES)
        versions = account_for_skew(spec.plane, () if failure.beside else failure.schedule)
        account.extend(versions)
        notes = [*list_notes(spec, failure, outages)]
        if failure.procedure and not failure.beside:
            objections += self._check_upgrade(failure)
            notes += list_outliving(spec.plane, failure)
            if failure.procedure.is_requested and not failure.is_story and any(map(may_fail, failure.schedule)):
                account.checked.append(STEPS_ACCEPTED)
                objections = [*self._check_progress(failure), *objections]
        if unread := [*spec.unmodelled, *spec.unresolved, *spec.aggravations]:
            account.gaps.append(Gap(GapKind.UNREAD, shortened(f"not modelled: {'; '.join(unread)}")))
        if spec.unread_zones and failure.hits_zone:
            account.gaps.append(Gap(GapKind.UNREAD, shortened(f"not known: {'; '.join(spec.unread_zones)}")))
        account.findings += [Finding(defect.property, defect.reasons[0]) for defect in self._defects if defect.property]
        effects = [*list_effects(spec, failure, outages[API_WRITES])]
        account.findings += [Finding(concern.property, concern.sentence) for concern in effects if concern.property]
        for concern in effects:
            if entry := find_hazard_entry(spec, concern.hazard, failure.name):
                account.findings.append(accept(Finding(concern.hazard, concern.sentence), failure.name, spec.accepted[entry]))
        objections = [objection.classify(spec, failure, outages) for objection in objections]
        objections.sort(key=lambda objection: (bool(objection.hazard), objection.gap is not None))
        reasons = [finding.excuse.effect for finding in account.findings if finding.excuse]
        for objection in objections:
            finding = Finding[str, object](objection.property, objection.state_cause())
            if entry := objection.find_entry(spec, failure):
                reasons.append(spec.accepted[entry])
                account.findings.append(accept(finding, failure.name, reasons[-1]))
            elif objection.hazard:
                account.findings.append(accept(finding, objection.hazard))
            else:
                account.extend(objection.make_account())
        decision = decide(account)
        read_chance = _find_read_chance(spec.plane, schedule, outages.values())
        slowness = find_slowness(spec.plane, outages[API_WRITES].schedule)
        details = FailoverDetails(
            failure=failure.name,
            release=spec.plane.version.label,
            cluster_release=spec.plane.version.choice.cluster_release,
            times={name: _summarize(spec, outage, runs, read_chance) for name, outage in outages.items()},
            excesses=[objection.describe(spec, failure) for objection in objections],
            notes=notes,
            hazards=[*list_election_hazards(name for name in spec.plane.coordinated if outages[name].periods)],
            assumptions_made=[*list_assumptions(spec)],
            not_modelled=[*unread, *spec.omitted, *spec.unread_pods, *spec.unread_zones, *versions.outside.values()],
            ignorable=[*spec.ignorable],
            limits={name: limit for name, limit in spec.limits.items() if limit < inf},
            layout=summarize_plane(spec) if with_layout else None,
            operators=spec.plane.operators,
            clients=[*spec.plane.clients],
            services=spec.plane.operator_services,
            two_leaders=two_leaders,
            versions=[f"1.{minor}" for minor in list_minors(spec.plane)],
            procedure=walk_through(spec.plane, failure, self._limits),
            latency=slowness.summarize() if slowness else None,
            forces_election=any(Bounds(spec.plane, outages[API_WRITES].schedule).list_disruptions()),
            degraded=[text for defect in self._defects for text in defect.reasons] + [each.message for each in versions.findings],
            unsafe_timers=["; ".join([each.sentence, *each.reasons, each.fix]) for each in self._unsafe_timers],
            concerns=[*self._concerns, *effects, *list_uncovered(spec, failure, objections, effects)],
            clause=failure.clause,
            is_implied=failure.is_implied,
            within=[*failure.within],
            untried=[name_failure(OUTAGES, kind) for kind in spec.list_untried()],
            main_assumption=state_main_assumption(spec, failure),
            input_scope=[*spec.scope],
            accepted=next(iter(reasons), None),
        )
        if details.forces_election:
            details.concerns.append(describe_disruption(spec))
        if details.procedure:
            details.procedure.place = locate_failure(spec, failure)
        message = _describe_decision(decision, details)
        return decision.make_result(subject, KIND, details, message=message, seconds=time.perf_counter() - started)

    def observe(self, failure: Failure, schedule: Schedule, seed: int, *, is_unlucky: bool = False) -> Outages:
        """Return the outages of a simulation, for each outage that recovers."""
        # The rest of the cluster cannot tell a machine that stays isolated from a dead one.
        schedule = tuple(
            fault._replace(manner=Manner.SILENT) if fault.manner.drops_packets and fault.end == inf else fault
            for fault in schedule
        )
        outages = [own for own in bound_schedule(self._spec, failure, schedule).values() if is_simulated(self._spec.plane, own)]
        goal = choose_goal(outages)._replace(
            is_unlucky=is_unlucky,
            bimodal=list_bimodal(self._spec.plane, outages),
            is_renewal_read=seed % 2 == 1 and not is_unlucky,
        )
        run: Outages = {outage.name: [] for outage in outages if not outage.periods}
        # The steps after the last outage only cost time.
        last = max((period.end for outage in outages if outage.worst.end < inf for period in outage.periods), default=0.0)
        schedule = tuple(fault for fault in schedule if fault.step is None or fault.start <= last or fault.creates)
        times = [time for fault in schedule for time in (fault.start, fault.end) if time < inf]
        times += [outage.worst.end for outage in outages if outage.name in goal.names]
        if goal.faults:
            times += [timers.controllers.node_monitor_grace_period for timers in self._spec.plane.eviction_timers]
        if not (goal.names or goal.faults) or max(times) > SIMULATED_MAX_S:
            return run
        key = schedule, goal, seed
        if key not in self._observations:
            self._observations[key] = simulate(self._spec.add_machines(schedule).plane, schedule, goal, seed, self._limits)
        if any(entry.is_ordered for entry in self._observations[key].refused):
            return run  # The procedure would have waited.
        for outage in outages:
            if 0 < outage.worst.length < inf:
                run[outage.name] = observe(self._spec, outage, self._observations[key], is_unlucky=is_unlucky)
        return run

    def _check_upgrade(self, failure: Failure) -> Iterator[Objection]:
        for skew in check_upgrade(self._spec.plane, failure.schedule):
            advice = advise(skew.fix, locate_failure(self._spec, failure), is_tested=False)
            yield Objection(VERSION_SKEW, None, [], UNSUPPORTED, skew.cause, advice)

    def _check_progress(self, failure: Failure) -> Iterator[Objection]:
        spec = self._spec
        if refusal := find_blockade(spec.plane, failure):
            effect = f"the procedure {'is' if refusal.is_certain else 'can be'} stuck at `{refusal.step}`"
            is_understood = not spec.unmodelled and (refusal.is_certain or not spec.unresolved)
            advice = advise(unblock(spec.plane, failure), locate_failure(spec, failure))
            yield Objection(STEPS_ACCEPTED, None if is_understood else GapKind.UNSETTLED, [], effect, refusal.reason, advice)

    def _check_limits(self, failure: Failure, outages: Sequence[OutageBound], runs: Sequence[Outages]) -> Iterator[Objection]:
        spec = self._spec
        slowest = bound_failure(self._slowest, failure) if self._slowest else {}
        for name, limit in spec.limits.items():
            own = [outage for outage in outages if outage.limit == name]
            causes: dict[tuple[bool, str], list[OutageBound]] = {}
            for outage in own:
                observed = max((find_longest(run.get(outage.name, ())).length for run in runs), default=0.0)
                if outage.may_recur and outage.worst.end < inf:
                    yield self._explain_recurrence(failure, outage, observed)
                elif exceeds(outage.worst.length, limit):
                    causes.setdefault((outage.worst.end == inf, outage.worst.cause), []).append(outage)
                elif doubt := outage.doubt or doubt_times(spec, outage):
                    yield self._explain_doubt(failure, outage, doubt)
                elif slowest and slowest[outage.name].worst.length > limit:
                    yield object_to_untimed_address(spec, outage)
                elif observed > outage.worst.length and not outage.delay:
                    effect = f"a simulation has exceeded the bound of {outage.name}"
                    yield Objection(name, GapKind.UNSETTLED, [outage.name], effect, "please tell kubeproof's maintainers")
            for group in causes.values():
                yield self._explain(failure, group, runs)
            if name == PODS_REPLACED and spec.unread_pods and _may_move_pods(spec, failure, own):
                reason = shortened(f"not modelled: {'; '.join(spec.unread_pods)}")
                yield Objection(name, GapKind.UNREAD, [], "the time to replace pods is not known", reason)
            if name == PODS_REPLACED and spec.omitted:
                yield Objection(name, GapKind.UNREAD, [], "some workloads are not timed", shortened(name_some(spec.omitted)))

    def _explain(self, failure: Failure, group: Sequence[OutageBound], runs: Sequence[Outages]) -> Objection:
        """Confirm and explain the excess of some bounds that have the same cause."""
        spec = self._spec
        longest = max(group, key=lambda outage: outage.worst.length)
        limit = spec.limits[longest.limit]
        names = [outage.name for outage in group]
        is_understood = not spec.unmodelled and (longest.limit == LEADER or not spec.unresolved)
        is_understood &= not (longest.limit == PODS_REPLACED and spec.unread_pods)
        doubt = ""
        if longest.worst.end == inf:
            # No flag brings a majority back.
            is_certain = is_understood or (spec.are_members_known and Bounds(spec.plane, longest.schedule).loses_majority)
            extent = brief = "permanently"
            if needs_bad_luck(spec, failure, group):
                doubt = "this happens only if every replica is connected to that API server, even the leader after its restart"
        else:
            is_hazard = bool(name_hazard(spec, failure, longest.limit, group))
            observed = 0.0 if is_hazard else self._find_witness(failure, longest.schedule, names, runs, limit)
            is_certain = observed > limit and is_understood
            witness = (
                "" if (is_hazard or failure.name in spec.accepted) and not observed else self._describe_witness(observed, limit)
            )
            length = f"for up to {ceil(longest.worst.length)} s"
            extent = f"{length} (your limit is {format_seconds(limit)}{witness})"
            brief = f"{length} (limit: {format_seconds(limit)})"
            if observed <= limit and not is_hazard:
                doubt = f"the timers allow more than the limit{witness}"
        causes = [longest.worst.cause]
        if failure.procedure and longest.worst.end < inf:
            causes = [period.cause for period in longest.periods if period.length > limit]
        lack = _describe_lack(spec.plane, longest.limit, names)
        reason = "; later ".join(dict.fromkeys(causes))
        fix = None
        if failure.name not in spec.accepted and (is_certain or is_understood):
            fix = find_latency_fix(spec, failure, longest.limit, self._limits) or self._find_fix(failure, group)
        gap = None if is_certain else GapKind.UNSETTLED
        headline = f"{_state_lack(spec.plane, longest.limit, names, is_certain=is_certain and not doubt)} {brief}"
        if longest.share < 1:
            lack = f"{format_share(longest.share)} of {_name_writes(longest.limit)} {'fail' if is_certain else 'may fail'}"
            headline = f"{lack} {brief}"
        return Objection(longest.limit, gap, names, f"{lack} {extent}", reason, fix, headline, doubt)

    def _explain_doubt(self, failure: Failure, outage: OutageBound, doubt: str) -> Objection:
        """Explain an outage that may outlast its bound. If its clients need luck to reach the API, a change may end that."""
        spec = self._spec
        fix = None
        if outage.delay and not outage.doubt and failure.name not in spec.accepted and not (spec.unmodelled or spec.unresolved):
            fix = self._find_fix(failure, [outage])
        effect = f"the outage of {outage.name} has no known maximum"
        return Objection(outage.limit, GapKind.UNSETTLED, [outage.name], effect, doubt, fix)

    def _find_fix(self, failure: Failure, group: Sequence[OutageBound]) -> Advice | None:
        """Prefer the changes that this limit or API writes need anyway, so that one cause has one fix."""
        limit = group[0].limit
        stop = partial(find_stop, self._spec, failure, limit, self._limits)
        watched = self._watched.setdefault(failure.schedule[0].component, set()) if failure.is_implied else set()
        if watched & {API_WRITES, limit} and (fix := stop()):
            return fix
        own = self._advised[limit]
        advised = [*dict.fromkeys([*self._advised[API_WRITES], *own])]
        fix = find_fix(self._spec, failure, group, self._limits, advised, self._worsenings)
        if (fix is None or fix.shortest) and (watchdog := stop()):
            watched.add(limit)
            return watchdog
        if fix:
            own.extend(fix.applied)
        return fix

    def _describe_witness(self, observed: float, limit: float) -> str:
        """Return whether a simulation has confirmed what the timers allow."""
        if observed > limit:
            return f", and a simulation took {format_excess(observed, limit)}"
        if observed:
            return f", but the longest simulation took only {format_seconds(observed)}"
        if self._seeds:
            return ", but no simulation has confirmed that it is exceeded"
        return "; to simulate whether it is really exceeded, omit --seeds 0"

    def _explain_recurrence(self, failure: Failure, outage: OutageBound, observed: float) -> Objection:
        """Explain an outage without a bound, which only a simulation can show to exceed its limit."""
        spec = self._spec
        names = [outage.name]
        limit = spec.limits[outage.limit]
        if failure.is_implied:
            fix = self._find_fix(failure, [outage])
        else:
            fix = find_latency_fix(spec, failure, outage.limit, self._limits)
            fix = fix or find_stop(spec, failure, outage.limit, self._limits)
        if limit < observed < inf and not (spec.unmodelled or spec.unresolved):
            extent = f"for {format_excess(observed, limit)} in a simulation (your limit is {format_seconds(limit)})"
            effect = f"{_describe_lack(spec.plane, outage.limit, names)} {extent}"
            headline = f"{_state_lack(spec.plane, outage.limit, names, is_certain=True)} {extent}"
            return Objection(outage.limit, None, names, effect, outage.doubt, fix, headline)
        when = "while the latency lasts" if any(fault.manner.is_slow for fault in failure.schedule) else "at times"
        effect = f"there may be {_describe_lack(spec.plane, outage.limit, names)} {when}"
        return Objection(outage.limit, GapKind.UNSETTLED, names, effect, outage.doubt, fix)

    def _find_witness(
        self, failure: Failure, schedule: Schedule, names: Sequence[str], runs: Sequence[Outages], limit: float
    ) -> float:
        """Return the longest simulated outage. Until that exceeds the limit, try unlucky runs of the worst variant."""
        further = (
            self.observe(failure, schedule, seed, is_unlucky=True)
            for seed in range(len(runs), len(runs) + WITNESS_SEEDS * self._seeds)
        )
        longest = 0.0
        for run in chain(runs, further):
            longest = max([longest, *[period.length for name in names for period in run.get(name, ()) if period.end < inf]])
            if longest > limit:
                break
        return longest

    def _check_invariants(self, failure: Failure, outages: dict[str, OutageBound]) -> Iterator[Objection]:
        """Search the states that follow the loss of nodes and of leaders. Without a loss, controllers have nothing to do."""
        spec = self._spec
        if not spec.invariants or not spec.workloads:
            return
        dead = [
            fault
            for fault in failure.schedule
            if fault.end == inf and fault.component in (None, KUBELET) and not fault.is_drained
        ]
        loss = find_loss(spec, failure, dead)
        changes = [outage for outage in outages.values() if outage.limit == PODS_REPLACED and outage.periods]
        is_stopped = any(outages[name].worst.end == inf for name in (API_WRITES, *ELECTED))
        if loss.event and changes and any(outages[name].periods for name in ELECTED):
            loss = loss._replace(event=f"{loss.event}+failover")
        outcome = spec.workloads.check_invariants(loss if loss.event else Loss("install"))
        # The search knows nodes that die for good and lose their pods, and nothing else.
        shortages = [shortage for outage in changes for shortage in outage.shortages]
        is_covered = not is_stopped and all(outage.shortages for outage in changes)
        is_covered &= all(shortage.fault in dead and shortage.evicted < inf for shortage in shortages if shortage.may_be_evicted)
        is_covered &= not (shortages and spec.plane.fencing is not None) and not (spec.omitted or spec.unread_pods)
        returns = any(shortage.fault not in dead for shortage in shortages)
        for invariant in [each for each in spec.invariants if demand_invariant(each) in self._applicable]:
            verdict = outcome.properties.get(invariant.name)
            if not is_covered or (returns and not invariant.is_eventual and invariant.may_read("status")):
                reason = "its search does not cover nodes that return, fencing, or stopped evictions"
                yield Objection(invariant.name, GapKind.UNREAD, [], f"{invariant.name} is undecided", reason)
            elif verdict is Verdict.VIOLATED:
                reason = f"`kubeproof manifests --event {outcome.event}` prints the steps"
                yield Objection(invariant.name, None, [], f"{invariant.name} can be false", reason)
            elif verdict is not Verdict.HOLDS:
                yield Objection(invariant.name, GapKind.LIMIT, [], f"{invariant.name} is undecided", "; ".join(outcome.reasons))


def _describe_decision(decision: Decision, details: FailoverDetails) -> str:
    """Return the main reason, after what is wrong already. The others are below the table."""
    reason = "all recovers within the limits" if details.limits else "all recovers"
    if decision.violations:
        reason = decision.violations[0].message
    elif decision.gaps:
        reason = decision.gaps[0].reason
    elif details.excesses:
        reason = f"{'hazard' if details.excesses[0].hazard else 'accepted'}: {details.excesses[0].cause}"
    elif effects := [concern.sentence for concern in details.concerns if concern.is_effect]:
        reason = f"the control plane recovers, but {effects[0]}"
    if details.procedure and details.procedure.risk:
        reason += f"; {details.procedure.risk}"
    defects = f"already degraded: {details.degraded[0]}; " if details.degraded else ""
    return f"{defects}{details.failure}: {reason}"


def _may_move_pods(spec: ClusterSpec, failure: Failure, outages: Sequence[OutageBound]) -> bool:
    """Whether a failure could affect pods if they ran on any node."""
    hosts = [host for fault in failure.schedule if fault.component in (None, KUBELET) for host in fault.hosts]
    return any(outage.periods for outage in outages) or any(spec.plane.get(host, KUBELET) for host in hosts)


def _slow_down_addresses(spec: ClusterSpec) -> ClusterSpec | None:
    """Return the cluster in which each virtual address without timers is as slow as any in common use, if it has one."""
    plane = spec.plane
    for endpoint in (plane.endpoint, plane.node_endpoint):
        if not endpoint.is_timed:
            balancing = endpoint.balancing._replace(check_every_s=1.0, check_failures=SLOW_MOVE_S)
            plane = plane.swap_endpoint(endpoint, replace(endpoint, balancing=balancing))
    return None if plane is spec.plane else replace(spec, plane=plane)


def _agree(runs: Sequence[Outages]) -> bool:
    lengths = [[find_longest(run[name]).length for run in runs if name in run] for name in runs[0]]
    return all(max(own) - min(own) <= max(AGREEMENT_S, min(own) / 20) for own in lengths)


def _name_writes(limit: str) -> str:
    return {API_WRITES: "API writes", SERVICE_WRITES: "API writes from pods"}.get(limit, f"API writes of {limit}")


def _describe_lack(plane: Plane, limit: str, names: Sequence[str]) -> str:
    if limit == API_WRITES:
        return "no API writes"
    if limit == SERVICE_WRITES:
        return "no API writes through the Service `kubernetes`"
    if limit in plane.clients:
        return f"no API writes of {limit}"
    if limit in plane.operator_services:
        return f"no endpoint of the Service of {plane.operator_services[limit]}"
    return f"{'too few pods' if limit == PODS_REPLACED else 'no leader'} of {name_some(names)}"


def _state_lack(plane: Plane, limit: str, names: Sequence[str], *, is_certain: bool) -> str:
    """Return the start of a sentence, which a duration completes."""
    may = "" if is_certain else "may "
    if limit in plane.writers:
        return f"{_name_writes(limit)} {may}stop"
    if limit in plane.announcers:
        return f"the addresses that {limit} announces {may}lack a leader"
    if limit in plane.operator_services:
        return f"the Service of {plane.operator_services[limit]} {'has' if is_certain else 'may have'} no endpoint"
    subject = "controllers and scheduler" if names == [*ELECTED] else name_some(names)
    verb = "lacks" if is_certain and len(names) == 1 else f"{may}lack"
    return f"{subject} {verb} {'pods' if limit == PODS_REPLACED else 'a leader'}"


def _find_read_chance(plane: Plane, schedule: Schedule, outages: Iterable[OutageBound]) -> float | None:
    """Return the chance of the shorter takeover, if there are two."""
    bimodal = list_bimodal(plane, outages)
    if not bimodal:
        return None
    hosts = [process.host for process in plane.list_running(bimodal[0])]
    survivors = [host for host in hosts if not any(fault.hits(host, bimodal[0]) for fault in schedule)]
    return compute_read_chance(min(len(survivors), len(hosts) - 1))


def _summarize(spec: ClusterSpec, outage: OutageBound, runs: Sequence[Outages], read_chance: float | None) -> OutageTimes:
    """Return the bound of an outage, its typical time, and the run that is nearest to that."""
    worst = outage.worst
    doubt = outage.doubt or doubt_times(spec, outage) or ""
    times = OutageTimes(None, _round_up(worst.length), worst.cause, [*map(_convert, outage.periods)], doubt=doubt)
    if outage.share < 1:
        times.share = round(outage.share, 3)
    if outage.limit == PODS_REPLACED and outage.profile:
        times.pods = MissingPods(outage.missing, outage.profile.replicas, outage.is_missing_certain)
    own = [run[outage.name] for run in runs if outage.name in run]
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
