"""The campaign of `kubeproof operator`: differential testing of runs with faults against runs without.

An operator comes with no specification. So this subclass of `Campaign` learns the expected state after each step from
fault-free runs (reference.py), and the oracles compare each test with it.

A few samples can miss harmless variation, such as a random value or a slow timer. So when a test reaches an unexpected state, a
fault-free *control run* goes up to the same step. If that differs, too, it becomes another sample, and the failures are checked
again. If objects have exchanged their values, another control run shows whether these are allocated (allocations.py).

The first fault-free run is checked by itself. If the operator does not work in it, no further test could give `holds`, so the
campaign ends with that doubt. But errors may be accidents of timing. If there is no other sign, they must recur in a second
run, and conflicts in all runs. Only `--replay` runs its test regardless.

If the operator pauses for longer than the patience before a write in a fault-free run, the patience rises to 1.5 times the
longest such pause.

When a test ends a step in a wrong state, kubeproof replays it, and waits four times as long at that step. If the operator
recovers in that time, the test passes with a note, unless it had an effect that waiting cannot undo, such as an extra deletion.

If a slow timer fires in a control run, the states before and after the timer are both accepted. A field that keeps its value
from the previous step is still a violation, unless the timer writes that object.
"""

import re
import shlex
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence

from kubeproof.conformance.operators.allocations import find_allocated, list_omissions
from kubeproof.conformance.operators.campaign import Campaign, is_starved
from kubeproof.conformance.operators.effects import Effect, identify, list_differences
from kubeproof.conformance.operators.evidence import find_failing_requests
from kubeproof.conformance.operators.harness.inputs import Order
from kubeproof.conformance.operators.harness.record import SKIPPED, Denied, Record
from kubeproof.conformance.operators.harness.timing.retries import CONFLICT
from kubeproof.conformance.operators.health import list_doubts
from kubeproof.conformance.operators.leadership import doubt_election
from kubeproof.conformance.operators.ledger import Case, Failure, Pass, Status
from kubeproof.conformance.operators.options import PATIENCE_S, Options
from kubeproof.conformance.operators.oracles import Oracles
from kubeproof.conformance.operators.plan import Plan
from kubeproof.conformance.operators.properties import (
    KEEPS_FAILING,
    LEASE_IS_RELEASED,
    NEVER_ACTS,
    NEVER_CONNECTS,
    NO_DENIED_REQUEST,
    OF_ELECTIONS,
    PROPERTIES,
    STANDBY_IS_AVAILABLE,
)
from kubeproof.conformance.operators.reference import Reference
from kubeproof.conformance.operators.tester import Outcome, Task, Tester
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.details.campaign import DesignCoverage
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import InvalidInput

SAMPLES_MAX = 24
ERRORS = frozenset({KEEPS_FAILING, NEVER_CONNECTS})


class OperatorCampaign(Campaign):
    """Runs the tests of an operator."""

    def __init__(self, plan: Plan, command: Sequence[str], options: Options, limits: Limits) -> None:
        plan = plan._replace(release=options.name_release(plan.release))
        operator = plan.make_operator(command, options.service_account)._replace(
            surroundings=options.surroundings, older=options.upgrade_from
        )
        tester = Tester(operator, plan.invariants, plan.accepted, has_pairs=options.has_pairs)
        if options.spec is not None:
            from kubeproof.conformance.operators.design import DesignOracle

            tester.design = DesignOracle(options.spec)
        super().__init__(plan, tester, options, limits)
        self._controlled: set[tuple[int | None, bool]] = set()
        self._omitted: set[str] = set()
        self._omission_runs: list[Record] = []

    def build_replay_command(self, case: Case) -> list[str]:
        """Return the words of the command that runs one test again."""
        options = self.options
        file = self.plan.file
        words = ["kubeproof", "operator", f"./{file}" if file.startswith("-") else file, "--replay", str(case)]
        if options.service_account:
            words += ["--service-account", options.service_account]
        if options.spec is not None:
            words += ["--spec", options.spec]
        if options.patience_s != PATIENCE_S:
            words += ["--patience", f"{options.patience_s:g}"]
        if self.operator.named_release:
            words += ["--release", self.operator.named_release]
        if any(fault.kind == "upgrade" for fault in case.faults):
            words += ["--upgrade-from", shlex.join(self.options.upgrade_from)]
        return [*words, *options.surroundings.as_arguments(), "--", *self.operator.command]

    def make_account(self) -> Account:
        """Return the properties that the tests have checked."""
        account = Account(outside=dict(self.unchecked_rules))
        if not self.operator.service_account:
            account.outside[NO_DENIED_REQUEST] = "without --service-account the operator may do everything"
        properties = [name for name in PROPERTIES if name not in OF_ELECTIONS]
        names = [*properties, *(invariant.name for invariant in self.plan.invariants), *sorted(self.checked_rules)]
        claimed = tuple(name for name in names if name not in account.outside)
        if self.ledger.list_with_status(Status.CONFIRMED):
            account.gaps.append(Gap(GapKind.STOPPED, "the search is incomplete: a test stops at its first violation", claimed))
        elif self.ledger.list_with_status(Status.PASSED):
            account.checked += claimed
        else:
            account.gaps.append(Gap(GapKind.STOPPED, "no test has passed", claimed))
        account.extend(self._account_for_cuts())
        if self._tester.design:
            account.extend(self._tester.design.make_account(has_tests=bool(self.samples)))
            for name in filter(self._list_cases_with_hazard, self._tester.design.hazards):
                account.outside[name] = "a fault has violated it, which the design declares as a hazard"
        return account

    def describe_design(self) -> DesignCoverage | None:
        """Return what the tests have compared with the user's design, if there is one."""
        if self._tester.design is None:
            return None
        return self._tester.design.describe_coverage("the tests of this run" if self.resumed else "the tests")

    def _run_tasks(self, tasks: Iterable[Task], jobs: int | None = None) -> Iterator[Outcome]:
        for outcome in super()._run_tasks(tasks, jobs):
            if omitted := outcome.record.omitted_probes:
                self.unchecked_rules[STANDBY_IS_AVAILABLE] = omitted
                self.handover_warnings[omitted] = None
            if lock := outcome.record.kept_lock:
                self.unchecked_rules[LEASE_IS_RELEASED] = f"the operator has not released {lock} at SIGTERM"
            elif outcome.record.has_released_lock:
                self.checked_rules.add(LEASE_IS_RELEASED)
            if self._tester.design and outcome.tally:
                self._tester.design.total.add(outcome.tally)
                self.checked_rules.update(outcome.tally.list_checked())
            yield outcome

    def list_doubts(self) -> list[Effect]:
        """Return the signs that the operator does not work without a fault, also those that the plan accepts."""
        doubts = list_doubts(self.plan, self.reference, self.samples)
        # The probe also decides which replicas run. A lock that is taken only in a step keeps none of them idle.
        unelected = doubt_election(self.operator.container, self.probe) if self.probe and self._has_written else None
        return [*doubts, unelected] if unelected else doubts

    def _run_samples(self, tasks: Sequence[Task]) -> Iterable[Outcome]:
        if self.options.replay:
            return super()._run_samples(tasks)
        outcomes: list[Outcome] = []
        for task in tasks[:2]:
            outcomes += self._run_fault_free([task])
            self.samples = [outcome.record for outcome in outcomes]
            self._relearn()
            doubts = [*self.list_doubts(), *self.list_unserved_webhooks()]
            self.first_doubts += doubts
            signs = self._select_early_signs(doubts)
            # The replay of a violation is compared with the samples, and needs the masks of all.
            if (self._has_written and not signs) or any(self._check_outcome(outcome)[0] for outcome in outcomes):
                break
            if len(outcomes) > 1 or not signs or signs - ERRORS:
                return outcomes
        return [*outcomes, *self._run_fault_free(tasks[len(outcomes) :])]

    def _select_early_signs(self, doubts: Iterable[Effect]) -> set[str]:
        """Return the properties of the doubts that may end the campaign before all fault-free runs have had them."""
        # A correct operator with a stale cache often gets several conflicts, after which it has nothing left to write.
        conflicts = [failed for failed in self.samples[0].failed_requests if failed.code == CONFLICT]
        ordinary = {*map(identify, find_failing_requests(self.samples[0]._replace(failed_requests=tuple(conflicts))))}
        # One run cannot tell which names are random, so a doubt that the plan accepts may have another id in it.
        accepted = {id_.rpartition("-")[0] for id_ in self.plan.accepted}
        return {doubt.property for doubt in doubts if identify(doubt) not in ordinary} - accepted

    def _make_task(self, case: Case, *, is_patient: bool = False, is_retry: bool = False) -> Task:
        task = super()._make_task(case, is_patient=is_patient, is_retry=is_retry)
        if not case.faults:
            return task
        skips = (entry for entry in self.samples[0].timeline if entry.text.startswith(SKIPPED))
        denied = frozenset(entry.step for entry in skips if "admission webhook" in entry.text)
        return task._replace(test=task.test._replace(denied_steps=denied))

    def _is_stopped_by_doubts(self) -> bool:
        if self.options.replay:
            return False
        return any(identify(doubt) not in self.plan.accepted for doubt in (*self.list_doubts(), *self.list_unserved_webhooks()))

    def _list_cases(self, by_order: Mapping[Order, Sequence[Record]]) -> list[Case]:
        """Omit the faults that join an ignored step with the previous one.

        The step may rightly have an effect if it comes earlier, as the suspension of a Job that has not yet finished.
        """
        ignored = {doubt.step for doubt in self.list_doubts() if doubt.property == NEVER_ACTS}
        return [
            case
            for case in super()._list_cases(by_order)
            if not any(fault.span > 1 and fault.step + 1 in ignored for fault in case.faults)
        ]

    def _require_usable(self, outcome: Outcome) -> Outcome:
        idle = outcome.record.steps_without_effect
        effective = {entry for step, entry in enumerate(self.plan.entries, 1) if step not in idle}
        for step in idle:
            if self.plan.entries[step - 1] in effective:
                continue
            problem = f"step {step} has no effect: the API server accepts it, but its object stays as it is"
            raise InvalidInput(self.plan.file, self.plan.lines[step - 1], problem)
        return super()._require_usable(outcome)

    def _check_outcome(self, outcome: Outcome) -> tuple[list[Effect], Pass]:
        findings: list[Effect] = []
        notes = outcome.notes
        if not outcome.is_clean and not is_starved(outcome.record):
            oracles = Oracles(self.plan.steps, self.reference, self.plan.accepted)
            findings, notes = oracles.check(outcome.record, outcome.broken)
            reported, _ = self._split_accepted(findings, outcome.record)
            findings += [
                other for finding in findings if finding not in reported for other in oracles.find_hidden_status(finding)
            ]
        hazards = [finding.excuse.id for finding in findings if finding.excuse]
        findings, accepted = self._split_accepted([finding for finding in findings if not finding.excuse], outcome.record)
        denied: Sequence[Denied] = outcome.record.denied
        passed = Pass(notes, accepted, denied, outcome.followers, hazards, is_event_refused=outcome.record.is_event_refused)
        return findings, passed

    def _spoils_tests(self, finding: Effect) -> bool:
        return finding.property != NO_DENIED_REQUEST

    def _relearn(self) -> None:
        """Learn from all samples, and check the failures again: a new mask may explain them."""
        reference = Reference.learn(self.reference.literal, self.samples, self.patience_s)
        allocated = (column for run in self._omission_runs for column in find_allocated(reference, self.plan.steps, run))
        self.reference = reference._replace(allocated=frozenset(allocated))
        for entry in self.ledger.list_with_status(Status.FAILED, Status.CONFIRMED):
            assert entry.failure
            record, broken, _ = entry.failure
            findings, passed = self._check_outcome(Outcome(record, broken))
            if findings:
                entry.failure = Failure(record, broken, findings)
            elif not entry.case.faults:
                self.ledger.mark_passed(entry, passed)
            else:
                self.ledger.mark_undecided(entry)
        steps = {finding.step for finding, _ in self._list_wrong_states()}
        self._controlled = {(step, is_patient) for step, is_patient in self._controlled if step in steps}

    def _handle_fault_free_run(self, outcome: Outcome) -> None:
        """Use a fault-free run. If it differs only in texts with digits, which may be random, it becomes another sample."""
        findings, _ = self._check_outcome(outcome)
        differences = [difference for finding in findings for difference in list_differences(finding)]
        texts = [value for difference in differences for value in (difference.expected, difference.got)]
        has_digits = texts and all(isinstance(text, str) and re.search(r"\d", text) for text in texts)
        if has_digits and not self._misses_step(findings) and len(self.samples) < SAMPLES_MAX:
            self.samples.append(outcome.record)
            self._relearn()
        super()._handle_fault_free_run(outcome)

    def _plan_control_run(self) -> Task | None:
        """Return a fault-free run, at the pace of a test, up to a step after which some test had a wrong state.

        It waits there as long as a replay. If a timer fires meanwhile, a second run captures the state before that timer. The
        samples may lack this state: they wait in every step, so the timer of an earlier step may have fired in all of them.
        """
        for finding, order in self._list_wrong_states():
            for name in list_omissions(self.reference, self.plan.steps, finding.step or 0, list_differences(finding)):
                if name not in self._omitted:
                    self._omitted.add(name)
                    # As in the first runs, no state is expected, so that each step is taken and waited for.
                    return Task(self._make_task(Case((), order)).test._replace(omitted=name), Reference(self.reference.literal))
            is_patient = finding.step not in self.reference.timed
            if (finding.step, is_patient) not in self._controlled:
                self._controlled.add((finding.step, is_patient))
                return self._make_task(Case((), order), is_patient=is_patient)._replace(last=finding.step)
        return None

    def _list_wrong_states(self) -> list[tuple[Effect, Order]]:
        firsts = [
            (first.failure.findings[0], first.case.order) for first, *_ in self.ledger.group_failures().values() if first.failure
        ]
        return [(finding, order) for finding, order in firsts if list_differences(finding)]

    def _handle_control_run(self, outcome: Outcome) -> None:
        record = outcome.record
        if record.test.omitted:
            self._omission_runs.append(record)
            self._relearn()
            return
        # A slow timer may have set a field back, but it does not explain an object that nobody has written.
        explained = self.reference.find_last_written(record) if record.longest_silence_s > self.patience_s else ()
        is_usable = record.ending.step in self.reference.timed or not self._misses_step(
            self._check_outcome(outcome)[0], explained
        )
        if record.ending.reason == "unexpected-state" and is_usable:
            self.samples.append(record)
            self._relearn()
        self._handle_fault_free_run(outcome)

    def _misses_step(self, findings: Sequence[Effect], explained: Container[str] = ()) -> bool:
        """Whether the operator has not followed a step. To learn from such a run would mask that fault in all tests."""
        differences = (
            (finding.step or 0, difference)
            for finding in findings
            for difference in list_differences(finding)
            if difference.object not in explained
        )
        return any(self.reference.is_outdated(step, difference) for step, difference in differences)
