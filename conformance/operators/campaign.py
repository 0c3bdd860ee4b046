"""Runs a fault-injection campaign: all tests of one plan, in parallel worker processes.

A campaign has these phases:

- A probe run, to learn how the operator starts.
- Several fault-free runs of the plan (the *samples*), in each order in which the built-in controllers may act. If they show
  that an operator does not work (health.py), the campaign ends here, usually after the first of them.
- One test for each fault that applies to the samples, such as a crash after each write; on request also for pairs of faults.
  Everyday events, such as the edit of a child, count as faults.
- Replays of failed tests with longer timeouts. Only a failure that recurs is reported (ledger.py).

`Campaign` only schedules. A subclass supplies the oracles that decide whether a test has failed: learning.py for `kubeproof
operator`, and conform/campaign.py for `kubeproof conform`. Passed tests are saved, so an interrupted campaign can resume.
"""

import json
import re
import shlex
from abc import ABC, abstractmethod
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import count
from zlib import crc32

from kubeproof.conformance.operators.dead_ends import explain_dead_end
from kubeproof.conformance.operators.demands import demand_stub
from kubeproof.conformance.operators.effects import Effect, find_onset, identify
from kubeproof.conformance.operators.harness.inputs import (
    CUTS,
    DETOURS,
    LASTING_ERRORS,
    ORDERS,
    REFERENCE,
    Fault,
    OperatorTest,
    Order,
)
from kubeproof.conformance.operators.harness.record import Record, Webhook
from kubeproof.conformance.operators.harness.timing.lags import LAGS, identify_lag
from kubeproof.conformance.operators.leadership import (
    HAZARDS,
    Cuts,
    account_for_cuts,
    choose_rollout,
    is_elected,
    list_checked,
    plan_cuts,
    plan_eviction,
    plan_handovers,
)
from kubeproof.conformance.operators.ledger import TRIES, Accepted, Case, Entry, Failure, Ledger, Pass, Status
from kubeproof.conformance.operators.masks import VOTERS
from kubeproof.conformance.operators.options import Options
from kubeproof.conformance.operators.oracles import list_triggered_faults
from kubeproof.conformance.operators.plan import Plan
from kubeproof.conformance.operators.properties import IRREVERSIBLE, NEVER_CALLED, NO_EXIT, find_acceptance, make_group_id
from kubeproof.conformance.operators.reference import Reference
from kubeproof.conformance.operators.tester import Outcome, Task, Tester
from kubeproof.conformance.run.disk.program_files import Stamps, find_change, mark_written, stamp_program
from kubeproof.conformance.run.disk.unfinished import Unfinished, hash_program
from kubeproof.conformance.run.limits import Limits, available_processors
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.demands import Demand
from kubeproof.conformance.run.results.details.campaign import DesignCoverage, KnownHazard
from kubeproof.conformance.run.results.findings import Excuse, Finding
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.names import suggest_similar
from kubeproof.conformance.run.text.english import format_count
from kubeproof.conformance.workers.processes import Processes

REPLAY_PATIENCE = 4
"""A replay waits this many times as long as a test, so that slow timers of the operator fire."""
RETRY_S = 65.0
"""A replay waits so long for the retry of a failed request. Fixed delays of up to a minute are common, and kopf's default."""
EXIT_ID = make_group_id(NO_EXIT, ["exit"])
"""A plan that accepts this effect does not accept what goes wrong after the restart."""
IN_DOUBT = "the run without faults must work first"
TESTS_PER_EVENT = 4
"""Events are repeated in other steps and at other requests until there is one for so many tests with other single faults."""
FAULT_FREE_RUNS = VOTERS
"""The number of samples for each order of the built-in controllers."""
TESTS_PER_PROCESSOR = 6
TESTS_PER_PROCESSOR_MAX = 12
"""A test mostly waits, to be sure that it has converged. If it also waits for the operator's timers, more run at a time."""


def is_starved(record: Record) -> bool:
    """Whether the leader has exited because it could not renew its Lease: the renewal was overdue, or client-go says so.

    Unless it is cut off, the machine was too busy for the harness to respond, and the run says nothing of the operator. Nor does
    a run that has missed the expiry of the Lease, and then found no write.
    """
    if record.cut and record.cut.is_overdue and record.ending.reason == "completed":
        return not (record.breaches or record.cut.list_late_writes(record.writes))
    if record.ending.reason not in ("exit", "no-start", "step-rejected"):  # A step may need its webhook.
        return False
    if record.has_missed_renewal:
        return True
    # A stack trace may follow the words. Earlier terms do not count: a leader that a fault hits loses its Lease by design.
    changes = [number for number, entry in enumerate(record.timeline) if entry.status in ("runs", "leads")]
    entries = record.timeline[max(changes, default=0) :]
    last = record.terms[-1].replica if record.terms else max((entry.replica for entry in entries), default=0)
    lines = [entry.text for entry in entries if entry.kind == "log" and entry.replica == last]
    return any(re.search("leader ?election lost", text) for text in (record.ending.message, *lines))


def estimate_tests_per_processor(samples: Sequence[Record]) -> int:
    """Estimate from the fault-free runs how many concurrent tests keep one processor busy.

    Idle time counts twice, since a restarted operator waits for its timers again. Neither figure grows with the machine's load.
    """
    silence_s = sum(sample.total_silence_s for sample in samples)
    processor_s = sum(sample.processor_s for sample in samples)
    return min(TESTS_PER_PROCESSOR + round(2 * silence_s / processor_s if processor_s else 0), TESTS_PER_PROCESSOR_MAX)


def choose_lasting_lags(cases: Iterable[Case]) -> set[Case]:
    """Return the first test of each lag. All these tests must have a single fault."""
    first: dict[Fault, Case] = {}
    for case in cases:
        [fault] = case.faults
        if fault.kind in LAGS:
            first.setdefault(identify_lag(fault), case)
    return set(first.values())


class Campaign(ABC):
    """Runs the tests of a plan. What it has found is in its attributes, also after a limit has ended it."""

    orders: tuple[Order, ...] = ORDERS
    timer_s = 0.0
    """The longest time for which the tested command delays its reaction to an event."""

    def __init__(self, plan: Plan, tester: Tester, options: Options, limits: Limits) -> None:
        self.plan = plan
        self.options = options
        self.operator = tester.operator
        self.ledger = Ledger()
        self.reference = Reference(json.dumps(plan.steps))
        self.samples: list[Record] = []
        """The runs without a fault. The first ones are the complete runs of each order."""
        self.older_samples: list[Record] = []
        """The runs in which an older version takes all steps."""
        self.patience_s = options.patience_s
        self.probe: Record | None = None
        self.stopped_by: str | None = None
        """Why no fault was tried."""
        self.first_doubts: list[Effect] = []
        """The signs in the first fault-free runs that the operator does not work. Later runs may lack them."""
        self.applicable: list[Case] = []
        """The tests with faults, also those that the user has not selected."""
        self.unsampled = 0
        """The number of further tests that apply, but would cost too much."""
        self.checked_rules: set[str] = set()
        """The rules of Kubernetes that a write of some test could have violated."""
        self.unchecked_rules: dict[str, str] = {}
        self.gaps: dict[tuple[GapKind, tuple[str, ...] | None], Gap] = {}
        """The first gap of the tests' records for each kind and set of properties."""
        self.with_standby: set[Case] = set()
        """The tests in which a standby has taken part."""
        self.handover_warnings: dict[str, None] = {}
        """What the tests with several replicas or a refused event have noted, and the runs without faults have not."""
        self.used_stubs: set[Demand] = set()
        self.images: set[str] = set()
        self.resumed = self.runs = 0
        self.changed_file: str | None = None
        """The file of the program whose change has voided the passes of an interrupted run."""
        self.processor_s = 0.0
        self._served_webhooks: set[Webhook] = set()
        self._unserved_webhooks: dict[Webhook, str] = {}
        self._lasting_lags: set[Case] = set()
        self._limits = limits
        self._tester = tester
        self._seeds = count(1)
        key = self._make_resume_key()
        self._kept: Unfinished[Pass] = Unfinished(key, Pass)
        self._kept_stamps: Unfinished[Stamps] = Unfinished((key, "stamps"), Stamps)
        if not options.resume:
            self._forget()

    @property
    def jobs(self) -> int:
        """How many tests run at a time on this machine."""
        if self.probe and self.probe.fixed_ports:
            return 1
        return self.options.jobs or estimate_tests_per_processor(self.samples) * available_processors()

    @property
    def _has_written(self) -> bool:
        """Whether the operator has written in a step of some fault-free run."""
        return any(write.point and write.step for record in self.samples for write in record.writes)

    def run(self) -> None:
        """Run all tests. Raises InvalidInput if the operator fails without a fault, LimitReached and WorkerLost."""
        stamps = self._stamp_program()
        by_order = self._learn()
        self._forget_other_version(mark_written(stamps, self._stamp_program()))
        self._run_until_decided()
        findings: list[Effect] = []
        for entry in self.ledger.list_with_status(Status.CONFIRMED):
            if entry.failure:
                findings += entry.failure.findings
        if any(map(self._spoils_tests, findings)):
            self.stopped_by = "the plan fails without a fault"
        elif not self._has_written:
            self.stopped_by = f"{self.operator.title} writes nothing in these steps: add one that it acts on"
        elif self._is_stopped_by_doubts():
            self.stopped_by = IN_DOUBT
        elif self.options.replay not in [str(Case((), order)) for order in self.orders]:
            cases = self._list_cases(by_order)
            # The user's selection has no part in this, so that `--replay` runs a test as its campaign did.
            self._lasting_lags = choose_lasting_lags(cases)
            self._test(cases)
            if self.options.has_pairs:
                self._test(self._list_pairs())
        self._forget()

    @abstractmethod
    def build_replay_command(self, case: Case) -> list[str]:
        """Return the words of the command that runs one test again."""

    @abstractmethod
    def make_account(self) -> Account:
        """Return the checked properties, the excused findings and the gaps of this kind of campaign. result.py adds the rest."""

    def list_hazards(self) -> Iterator[KnownHazard]:
        """Yield the known hazards that have occurred, each with its simplest test."""
        for hazard in self._list_known_hazards():
            if cases := self._list_cases_with_hazard(hazard.id):
                yield KnownHazard(
                    id=hazard.id,
                    effect=hazard.effect,
                    when=[case.kinds for case in cases],
                    see=hazard.see,
                    fault=self.describe_faults(cases[0]),
                    faults=[*map(str, cases)],
                    replay=shlex.join(self.build_replay_command(cases[0])),
                )

    def describe_design(self) -> DesignCoverage | None:
        """Return what the tests have compared with the user's design, if there is one."""
        return None

    def describe_faults(self, case: Case) -> str:
        """Return what happens in a test, as a clause."""
        from kubeproof.conformance.operators.harness.faults.faults import describe_all

        return describe_all(case.faults, self.samples[0].kinds if self.samples else {}, self.operator.title)

    def _list_known_hazards(self) -> list[Excuse[Record]]:
        """Return those of an election, which apply to any program, and those that its design declares."""
        return [*HAZARDS, *(self._tester.design.hazards.values() if self._tester.design else ())]

    def _list_cases_with_hazard(self, name: str) -> list[Case]:
        return [entry.case for entry in self.ledger.entries.values() if entry.passed and name in entry.passed.hazards]

    def list_unserved_webhooks(self) -> list[Effect]:
        """Return a doubt for each webhook that nothing serves. One that fails only while the operator is down is served."""
        unserved = {webhook: why for webhook, why in self._unserved_webhooks.items() if webhook not in self._served_webhooks}
        for sample in self.samples:
            unserved |= sample.unserved_webhooks
        return [
            Finding(NEVER_CALLED, f'nothing serves the webhook "{webhook.name}": {why}', code=webhook.name)
            for webhook, why in sorted(unserved.items())
        ]

    def list_doubts(self) -> list[Effect]:
        """Return the signs that the operator does not work without a fault, also those that the plan accepts."""
        return []

    # ---- oracles

    @abstractmethod
    def _check_outcome(self, outcome: Outcome) -> tuple[list[Effect], Pass]:
        """Apply the oracles. Return the findings that are not accepted, and the summary to keep if there are none."""

    @abstractmethod
    def _spoils_tests(self, finding: Effect) -> bool:
        """Whether this finding in a fault-free run makes the tests with faults meaningless."""

    def _is_stopped_by_doubts(self) -> bool:
        """Whether the samples have raised a doubt that the user must settle before any fault is tried."""
        return False

    def _split_accepted(self, findings: Sequence[Effect], record: Record) -> tuple[list[Effect], list[Accepted]]:
        """Return the findings that the plan does not accept in this test, and what is kept of the others."""
        if not self.plan.accepted:
            return [*findings], []
        reported = []
        accepted: dict[tuple[str, int | None], Accepted] = {}
        for finding in findings:
            faults = list_triggered_faults(record)
            onset = find_onset(finding, findings, record)
            if entry := find_acceptance(self.plan.accepted, identify(finding), faults, onset):
                accepted.setdefault((entry, onset), Accepted(entry, finding.message, onset))
            elif wide := find_acceptance(self.plan.accepted, identify(Finding(finding.property, "")), faults):
                advice = (
                    f"the plan's entry {wide} would accept every violation of {finding.property}: replace it by this one's id"
                )
                reported.append(finding._replace(advice=advice))
            else:
                reported.append(finding)
        return reported, [*accepted.values()]

    def _relearn(self) -> None:  # noqa: B027
        """Learn from the samples what the oracles compare each test with, if they need that."""

    def _plan_control_run(self) -> Task | None:
        """Return a further fault-free run that the oracles need now as a control, if any."""
        return None

    def _handle_control_run(self, outcome: Outcome) -> None:
        """Use the outcome of a control run."""
        self._handle_fault_free_run(outcome)

    def _handle_fault_free_run(self, outcome: Outcome) -> None:
        """Use a run in which no fault has happened."""
        findings, _ = self._check_outcome(outcome)
        if findings:
            entry = self.ledger.entries[Case((), outcome.record.test.order)]
            self.ledger.mark_failed(entry, Failure(outcome.record, outcome.broken, findings))

    # ---- without faults

    def _learn(self) -> dict[Order, list[Record]]:
        """Run the operator alone to learn how it starts, then the whole plan in each order."""
        self._show(f"starting {self.operator.title}")
        self._tester.prepare()
        [probed] = self._run_fault_free([Task(OperatorTest(patience_s=1), self.reference, last=0)], jobs=1)
        self.probe = probed.record
        self._show("running the plan without faults")
        tasks = [self._make_task(Case((), order)) for _ in range(FAULT_FREE_RUNS) for order in self.orders]
        outcomes = sorted(self._run_samples(tasks), key=lambda run: ORDERS.index(run.record.test.order))
        self.samples = [run.record for run in outcomes]
        # A timer that has barely fired in time here may be too late in a test.
        self.patience_s = max(self.patience_s, *(round(1.5 * sample.longest_silence_s) for sample in self.samples))
        self._relearn()
        orders = dict.fromkeys(sample.test.order for sample in self.samples)
        entries = {added.case.order: added for added in self.ledger.add(Case((), order) for order in orders)}
        for outcome in outcomes:
            entry = entries[outcome.record.test.order]
            if entry.status is not Status.FAILED and not entry.is_cut_short:
                self._decide(entry, outcome, is_replay=False)
        return {order: [sample for sample in self.samples if sample.test.order == order] for order in orders}

    def _run_samples(self, tasks: Sequence[Task]) -> Iterable[Outcome]:
        """Return the outcomes of the fault-free runs of the whole plan, or only the first ones if they end the campaign."""
        return self._run_fault_free(tasks)

    def _run_fault_free(self, tasks: Sequence[Task], jobs: int | None = None) -> Iterator[Outcome]:
        """Yield the outcomes of fault-free runs, repeating those that a busy machine has starved. Raises InvalidInput."""
        for tries in range(1, TRIES + 1):
            starved = set()
            for outcome in self._run_tasks(tasks, jobs):
                if is_starved(outcome.record) and tries < TRIES:
                    starved.add(outcome.record.test)
                else:
                    yield self._require_usable(outcome)
            if not (tasks := [task for task in tasks if task.test in starved]):
                return

    def _require_usable(self, outcome: Outcome) -> Outcome:
        """Return the outcome of a fault-free run, or raise InvalidInput if it could not get through the plan."""
        if outcome.record.ending.reason in ("completed", "unexpected-state"):
            return outcome
        raise explain_dead_end(self.plan, self.operator.service_account, outcome.record)

    # ---- with faults

    def _list_cases(self, by_order: Mapping[Order, Sequence[Record]]) -> list[Case]:
        """Return the tests with one fault, derived from the fault-free runs.

        Upgrades, races, events and the faults of leadership run in the first order. Unless the user selects tests, the races at
        most double their number.
        """
        from kubeproof.conformance.operators.harness.faults.events import list_events
        from kubeproof.conformance.operators.harness.faults.faults import list_single_faults
        from kubeproof.conformance.operators.harness.faults.races import list_races

        cases = [Case((fault,), order) for order in by_order for fault in list_single_faults(self.operator, by_order[order])]
        first = self.orders[0]
        races = list_races(self.operator, by_order[first], [case.faults[0] for case in cases if case.order == first])
        events, repetitions = list_events(self.operator, by_order[first])
        further = [*races, *events, *repetitions]
        if not (self.options.only or self.options.replay):
            spare = max(0, len(cases) // TESTS_PER_EVENT - len(events))
            sample = [*races[: len(cases)], *events, *repetitions[:spare]]
            self.unsampled = len(further) - len(sample)
            further = sample
        assert self.probe
        if is_elected(self.operator, self.probe):
            handovers = plan_handovers(self.operator.steps, by_order[first])
            further += [*handovers, *plan_eviction(self.operator, self.probe, handovers), *self._plan_cuts().faults]
        # What a standby does wrong by itself also happens in other tests, so this one comes first, and explains it.
        rollout = choose_rollout(self.operator, self.probe, self.plan.accepted)
        standby = [Fault("replicas" if rollout.peers else "standby", 0)] if rollout.peers or rollout.has_standby else []
        return [
            *(Case((fault,), first) for fault in (*standby, *self._list_upgrades())),
            *cases,
            *(Case((fault,), first) for fault in further),
        ]

    def _plan_cuts(self) -> Cuts:
        if not self.probe or self.operator.command[0] == REFERENCE:
            return Cuts()
        has_selection = bool(self.options.only or self.options.replay or self.operator.flags_for_cuts)
        has_standby = choose_rollout(self.operator, self.probe).has_standby
        return plan_cuts(self.operator.steps, self.samples, has_selection=has_selection, has_standby=has_standby)

    def _account_for_cuts(self) -> Account:
        return account_for_cuts(self._plan_cuts(), [entry for entry in self.ledger.entries.values() if entry.case.kinds in CUTS])

    def _list_upgrades(self) -> list[Fault]:
        """Let the older version take all steps, to learn its writes. Raises InvalidInput if it cannot."""
        from kubeproof.conformance.operators.harness.faults.faults import list_upgrades

        if not self.operator.older:
            return []
        self._show("running the plan with the older version")
        case = Case((Fault("upgrade", len(self.plan.steps)),), self.orders[0])
        self.older_samples = [run.record for run in self._run_tasks([self._make_task(case) for _ in range(FAULT_FREE_RUNS)])]
        for record in self.older_samples:
            if not list_triggered_faults(record):
                raise InvalidInput("--upgrade-from", None, f"before the upgrade, {record.conceal(record.ending.message)}")
        return list_upgrades(self.operator, self.older_samples)

    def _test(self, cases: Sequence[Case]) -> None:
        self.applicable += cases
        for entry in self.ledger.add(self._select_cases(cases)):
            if passed := self._kept.get(str(entry.case)):
                self.ledger.mark_passed(entry, passed)
                self.resumed += 1
        self._run_until_decided()

    def _select_cases(self, cases: Sequence[Case]) -> list[Case]:
        """Return the cases that `--only` or `--replay` selects, by default all. Raises InvalidInput."""
        only = self.options.only
        replay = self.options.replay
        if not cases or not (only or replay):
            return [*cases]
        is_single = len(cases[0].faults) == 1
        if only:
            found = [case for case in cases if only.search(str(case))]
            problem = f"no test matches {only.pattern!r}; their names are like {str(cases[0])!r}"
        else:
            name = replay or ""
            if is_single:  # A pair is derived from the test of its first fault, so "A + B (order)" selects "A (order)" here.
                name = re.sub(r" \+ .*?( \(\w+\))?$", r"\1", name, count=1, flags=re.DOTALL)
            found = [case for case in cases if str(case) == name]
            hint = suggest_similar(name, map(str, (*self.ledger.entries, *cases)))
            problem = f"no such fault applies to this operator and plan: {name!r}{hint}"
        if not found and (is_single or replay):
            raise InvalidInput("--only" if only else "--replay", None, problem)
        return found

    def _list_pairs(self) -> list[Case]:
        """Return the pairs whose first fault the operator withstands, those with the fewest writes in between first."""
        pairs = []
        for entry in self.ledger.list_with_status(Status.PASSED):
            if entry.passed:
                for distance, fault in entry.passed.followers:
                    pairs.append((distance, Case((*entry.case.faults, fault), entry.case.order)))
        return [case for _, case in sorted(pairs, key=lambda pair: pair[0])]

    def _run_until_decided(self) -> None:
        """Run tests until each is decided. A result can add tasks after the workers have drained the queue, hence the loop."""
        running: dict[int, tuple[Entry | None, bool]] = {}

        def generate_tasks() -> Iterator[Task]:
            while True:
                task = self._plan_control_run()
                entry = None if task else self.ledger.take()
                if entry:
                    # The last try is patient, since the write at the point may follow a slow timer of an earlier step.
                    is_patient = entry.status is Status.FAILED or entry.tries >= TRIES - 1
                    task = self._make_task(entry.case, is_patient=is_patient, is_retry=entry.tries > 0)
                if task is None:
                    return
                running[task.test.seed] = entry, bool(entry and entry.status is Status.FAILED)
                yield task

        has_run = True
        while has_run:
            has_run = False
            for outcome in self._run_tasks(generate_tasks()):
                has_run = True
                entry, is_replay = running.pop(outcome.record.test.seed)
                if entry:
                    entry.is_running = False
                    self._decide(entry, outcome, is_replay=is_replay)
                else:
                    self._handle_control_run(outcome)
                self._show(self._describe_progress())

    def _make_task(self, case: Case, *, is_patient: bool = False, is_retry: bool = False) -> Task:
        assert self.probe
        patience_s = self.patience_s * (REPLAY_PATIENCE if is_patient else 1)
        # After a lost response the state is the expected one although the retry, which may do harm, is still to come.
        waits = frozenset(fault.step for fault in case.faults if is_retry or fault.kind == "lose-response")
        if case.kinds == "replicas":  # Likewise, a slower replica may still repeat what the first has done.
            waits = frozenset(range(1, len(self.plan.steps) + 1))
        seed = crc32(str(case).encode()) << 32 | next(self._seeds)
        test = OperatorTest(case.faults, case.order, seed, patience_s, self.probe.startup, self.timer_s)
        # The second fault of a pair may be at a write that only the lasting lag causes.
        if Case(case.faults[:1], case.order) in self._lasting_lags:
            test = test._replace(lag_s=self.patience_s)
        if is_patient and case.faults:
            test = test._replace(retry_s=RETRY_S)
        if find_acceptance(self.plan.accepted, EXIT_ID, case.faults):
            test = test._replace(survives_exits=True)
        return Task(choose_rollout(self.operator, self.probe, self.plan.accepted).apply(test), self.reference, waits)

    # ---- outcomes

    def _decide(self, entry: Entry, outcome: Outcome, *, is_replay: bool) -> None:
        """Enter the outcome of a test in the ledger, as passed, failed, or to be tried again."""
        record = outcome.record
        entry.was_starved |= is_starved(record)
        is_reached = list_triggered_faults(record) == entry.case.faults and not is_starved(record)
        if record.has_standby:
            self.with_standby.add(entry.case)
        elif not (list_triggered_faults(record) or record.test.peers) and entry.case.faults:
            self._handle_fault_free_run(outcome)
        is_replay = is_replay and entry.status is Status.FAILED  # a new mask may have explained the failure meanwhile
        findings, passed = self._check_outcome(outcome) if is_reached else ([], Pass())
        reason = record.ending.reason
        # A known problem may end a test early, which gaps.py reports. An unexpected state is worth another try.
        is_excused = passed.has_excuse and reason != "unexpected-state"
        is_pass = is_reached and (reason == "completed" or is_excused)
        if reason != "completed":
            passed = passed._replace(ended_in_step=record.ending.step)
        if is_replay:
            self.ledger.mark_replayed(entry)
        if findings:
            self.ledger.mark_failed(entry, Failure(record, outcome.broken, findings), is_replay=is_replay)
        elif is_replay and is_pass and self._was_impatient(entry, record):
            note = f"some faults delay {self.operator.title}'s recovery by more than {self.patience_s:g} s, the --patience"
            if record.longest_silence_s > record.test.patience_s and not any(
                fault.kind in LASTING_ERRORS for fault in entry.case.faults
            ):
                passed = passed._replace(retry_s=record.longest_silence_s)
            self._pass(entry, record, passed._replace(notes=[*passed.notes, note]))
        elif not is_replay and is_pass:
            self._pass(entry, record, passed)
        elif not is_replay:
            self.ledger.mark_undecided(entry)
            self._blame_first_fault(outcome)

    def _pass(self, entry: Entry, record: Record, passed: Pass) -> None:
        passed = passed._replace(limits=record.limits)
        self.ledger.mark_passed(entry, passed)
        if passed.keys:
            return  # A resumed campaign may have another file of accepted differences.
        # A test with a gap of its own runs again in a resumed campaign, which would otherwise lose that gap.
        known = self._served_webhooks.union(*(sample.unserved_webhooks for sample in self.samples))
        # So does one that alone may have used a stub or a pattern of `images`, or have shown that a pattern is misspelt.
        has_further_stubs = record.dialled_stubs.difference(*(sample.dialled_stubs for sample in self.samples))
        has_further_images = self.plan.images and record.images.difference(*(sample.images for sample in self.samples))
        if not (record.gaps or has_further_stubs or has_further_images) and known.issuperset(record.unserved_webhooks):
            self._kept.add(str(entry.case), passed)

    def _was_impatient(self, entry: Entry, replay: Record) -> bool:
        """Whether a test has failed only because it did not wait for a timer, which has fired in its replay."""
        assert entry.failure
        if any(finding.property in IRREVERSIBLE for finding in entry.failure.findings):
            return False
        eventual = {invariant.name for invariant in self.plan.invariants if invariant.is_eventual}
        if self._tester.design:
            eventual.update(self._tester.design.checker.design.goals)
        has_only_waited = all(finding.property in eventual for finding in entry.failure.findings)
        is_detour = any(fault.kind in DETOURS for fault in entry.case.faults)
        has_timed_out = has_only_waited or is_detour or entry.failure.record.ending.reason == "unexpected-state"
        return has_timed_out and replay.longest_silence_s > self.patience_s

    def _blame_first_fault(self, outcome: Outcome) -> None:
        """Record the failure of a pair that has ended before its second fault: the first one fails only sometimes."""
        case = Case(list_triggered_faults(outcome.record), outcome.record.test.order)
        if not case.faults or case not in self.ledger.entries:
            return
        findings, _ = self._check_outcome(outcome)
        if findings:
            self.ledger.mark_failed(self.ledger.entries[case], Failure(outcome.record, outcome.broken, findings))

    # ---- workers

    def _run_tasks(self, tasks: Iterable[Task], jobs: int | None = None) -> Iterator[Outcome]:
        """Run tasks and yield their outcomes. Even a single one runs in another process, so that a limit can end it."""
        is_local = jobs or (self.probe and self.probe.fixed_ports)
        executor = (None if is_local else self.options.cluster) or Processes(jobs or self.jobs)
        for outcome in executor.map_unordered(self._tester, tasks, self._limits.check):
            self.runs += 1
            self.checked_rules.update(outcome.record.checked_rules, list_checked(outcome.record))
            self.unchecked_rules |= outcome.record.unchecked_rules
            if (outcome.record.test.has_rivals or outcome.record.is_event_refused) and self.samples:
                usual = self.samples[0].warnings
                self.handover_warnings |= {warning: None for warning in outcome.record.warnings if warning not in usual}
            for gap in outcome.record.gaps:
                self.gaps.setdefault((gap.kind, gap.properties), gap)
            self.used_stubs.update(map(demand_stub, outcome.record.dialled_stubs))
            self.images |= outcome.record.images
            self._served_webhooks |= outcome.record.served_webhooks
            self._unserved_webhooks |= outcome.record.unserved_webhooks
            self.processor_s += outcome.record.processor_s
            yield outcome

    def _make_resume_key(self) -> object:
        """Return the inputs of the campaign besides the program's files. Saved results are reused only if these are the same."""
        options = self.options.faults, self.options.patience_s, self.options.only, self.options.replay, self.options.spec
        return "operator", hash_program(), self.operator, self.plan.invariants, sorted(self.plan.accepted), options

    def _stamp_program(self) -> Stamps:
        operator = self.operator
        stubs = operator.surroundings.stubs if operator.surroundings else ()
        paths = [*operator.environment.values(), *(operator.container.files.values() if operator.container else ())]
        if self._tester.design:
            paths += map(str, self._tester.design.files)
        if operator.directory:
            paths.append(operator.directory)
        return stamp_program([operator.command, operator.older, *(stub.command for stub in stubs)], paths)

    def _forget_other_version(self, stamps: Stamps) -> None:
        """Drop the saved passes unless they are of the program with these stamps, and save the stamps for the next run."""
        earlier = self._kept_stamps.get("program")
        if earlier is not None:
            self.changed_file = find_change(earlier, stamps)
        if earlier is None or self.changed_file:
            self._forget()
            self._kept_stamps.add("program", stamps)

    def _forget(self) -> None:
        self._kept.forget()
        self._kept_stamps.forget()

    def _describe_progress(self) -> str:
        left = len(self.ledger.list_with_status(Status.WAITING))
        groups = len(self.ledger.group_failures())
        total = len(self.ledger.entries)
        phase = "" if left else ", replaying"
        return f"{total - left:,} of {format_count(total, 'test')}, {format_count(groups, 'group')} of failures{phase}"

    def _show(self, text: str) -> None:
        if self.options.progress:
            self.options.progress(text)
