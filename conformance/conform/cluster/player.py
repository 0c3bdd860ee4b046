"""Takes the steps of one plan, and waits after each until the cluster has converged.

A client cannot observe that a controller is idle. So a step ends when the sandbox has been quiet for a moment, and neither the
rules nor the reference expect a further write. If they do, it ends only after the sandbox has been quiet for the whole patience.
"""

import time
from collections.abc import Collection, Iterator, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import closing, suppress
from functools import partial
from statistics import mode
from typing import NamedTuple

from kubeproof.conformance.conform.cluster.api import describe_response
from kubeproof.conformance.conform.cluster.checker.checking import check_trace, list_unmet
from kubeproof.conformance.conform.cluster.comparison.failovers import BACKOFF_S, DURABLE
from kubeproof.conformance.conform.cluster.failovers import RECOVERY_PATIENCES, Canary, Failover
from kubeproof.conformance.conform.cluster.interference import Interference
from kubeproof.conformance.conform.cluster.keys import tie_to_plan
from kubeproof.conformance.conform.cluster.plans import Case
from kubeproof.conformance.conform.cluster.sandbox import Sandbox, Testbed, UntilStopped
from kubeproof.conformance.conform.cluster.steps import furnish, take_step
from kubeproof.conformance.conform.cluster.survey import Survey, load_probes
from kubeproof.conformance.operators.harness.control_plane.steps import describe_step
from kubeproof.conformance.operators.harness.inputs import Step
from kubeproof.conformance.operators.properties import CONVERGES, STEPS_ACCEPTED
from kubeproof.conformance.record.kubernetes.retries import UNAVAILABLE
from kubeproof.conformance.run.process.fault_commands import demand_effect
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.details.cluster import MeasuredOutage
from kubeproof.conformance.run.results.features import NOT_IMPLEMENTED
from kubeproof.conformance.run.results.findings import AnyFinding, Finding
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.settings.acceptance import is_accepting, make_key
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    condition,
    finalizers,
    has,
    is_active,
    is_deleted,
    is_healthy,
    name,
    node_of,
    owners,
    parse_epoch_seconds,
    uid,
)
from kubeproof.conformance.systems.kubernetes.rules.ownership import FOREGROUND
from kubeproof.impl.client.times import micro_timestamp
from kubeproof.impl.control_plane.names import ACCOUNTS, SCHEDULER

RECOVERS = "cluster_recovers"
INVARIANTS = "invariants_of_plans_hold"
CHANGES_MAX = 1000
"""No step needs so many changes. A controller in a hot loop would slow down all other plans."""
LOOP_MIN = 200
"""A cluster that misses the deadline of a step with fewer changes may only be slow."""
AFTERMATH_S = 1.2
"""Nothing waits for a write that should not happen, so the sandbox is watched a little longer."""
UNSEEN_S = 3.0
"""The patience with a write that is likely but not demanded. Not every scheduler reports that a pod fits nowhere."""
KNOWN_S = 3.0
"""The patience with a difference that has already outlasted the whole patience."""


class Pace(NamedTuple):
    """How long a sandbox must be quiet if nothing is missing, and the keys of the differences that get little patience."""

    quiet_s: float
    known: Collection[str] = ()
    is_fenced: bool = False
    """As in isolation.py."""


class Played(NamedTuple):
    """One run of a plan. The messages of its account have the names of the plan."""

    case: Case
    account: Account
    lines: Sequence[tuple[str, Object]]
    commands: Sequence[str]
    rests: Sequence[tuple[int, int]]
    """The numbers of the plan's steps and of the commands before each converged state."""
    lack: str
    """What the cluster does not implement, if that has ended the plan."""
    outage: MeasuredOutage | None
    skipped: Sequence[str] = ()
    """The optional and generated steps that could not be taken, each with the reason."""
    strays: Sequence[str] = ()
    """The pods that were bound to real nodes."""
    is_fenced: bool = False
    hurried: Collection[str] = ()
    """The keys of the missing writes for which it has not waited the whole patience, so that they may only have been slow."""
    has_lost_unready_node: bool = False
    """Whether it has ended early since a node that it had made unready was deleted. A cloud may do that, so it is no gap."""

    @property
    def is_complete(self) -> bool:
        """Whether it has come to the end of its plan."""
        return STEPS_ACCEPTED in self.account.checked

    @property
    def slowest_write_s(self) -> float:
        """The longest time that the test has waited for the response to one of its writes."""
        requests = [args for action, args in self.lines if action == "request" and "code" in args]
        return max((parse_epoch_seconds(args["t1"]) - parse_epoch_seconds(args["t0"]) for args in requests), default=0)

    @property
    def differences(self) -> dict[str, AnyFinding]:
        """The first finding of each key that has no excuse."""
        found: dict[str, AnyFinding] = {}
        for finding in self.account.findings:
            if not finding.excuse:
                found.setdefault(make_key(finding), finding)
        return found

    def count_before(self, finding: AnyFinding) -> tuple[int, int]:
        """Return the numbers of the steps and of the commands that have led to a finding."""
        if finding.step and finding.step <= len(self.rests):
            return self.rests[finding.step - 1]
        return len(self.case.plan.steps), len(self.commands)


class _Ended(Exception):
    """The further steps cannot be taken."""


def play(bed: Testbed, survey: Survey, case: Case, pace: Pace, failover: Failover | None = None) -> Played:
    """Run a plan in a new sandbox, and check its trace. Raises InvalidInput and Stopped."""
    assigns_nodes = not survey.confines_pods and SCHEDULER not in (*case.features, *case.needs)
    with closing(Sandbox(bed, case.plan.images, assigns_nodes=assigns_nodes, is_fenced=pace.is_fenced)) as sandbox:
        player = _Player(sandbox, survey, case, pace)
        player.run(failover)
    if sandbox.loss:  # The deletions of that client would be taken for those of the controllers.
        sandbox.rewind()
    account = check_trace(sandbox.trace, bed.release, limits=UntilStopped(bed.stopped))
    account.extend(player.account)
    restore = sandbox.restore_names
    account.findings = [
        finding._replace(
            # The test's own findings have no objects, and quote the plan.
            message=restore(finding.message) if finding.objects else sandbox.isolation.restore_names(finding.message),
            cause=restore(finding.cause),
            sentence=restore(finding.sentence),
            step=finding.step or player.reported_steps.get((finding.property, finding.code)),
        )
        for finding in account.findings
    ]
    if is_accepting():
        account.findings = [tie_to_plan(finding, case.name) for finding in account.findings]
    return Played(
        case,
        account,
        sandbox.lines,
        player.commands,
        player.rests,
        player.lack,
        player.outage,
        player.skipped,
        [*sandbox.strays.values()],
        pace.is_fenced,
        player.hurried,
        player.has_lost_unready_node,
    )


def _awaits_collector(objects: Collection[Object]) -> bool:
    """Whether an owner in foreground deletion has a dependent that is not being deleted yet.

    No rule demands that deletion, since Kubernetes may overlook a dependent that is created after its owner was deleted.
    """
    waiting = {uid(value) for value in objects if is_deleted(value) and FOREGROUND in finalizers(value)}
    if not waiting:
        return False
    return any(owner.get("uid") in waiting for value in objects if not is_deleted(value) for owner in owners(value))


def _has_started(pod: Object) -> bool:
    """Whether a pod is as ready as its kubelet alone can make it."""
    return has(pod, "ContainersReady") if pod["spec"].get("readinessGates") else is_healthy(pod)


class _Player:
    def __init__(self, sandbox: Sandbox, survey: Survey, case: Case, pace: Pace) -> None:
        self.account = Account()
        self.commands: list[str] = []
        self.skipped: list[str] = []
        self.rests: list[tuple[int, int]] = []
        self.reported_steps: dict[tuple[str, str], int] = {}
        self.hurried: set[str] = set()
        self.lack = ""
        self.has_lost_unready_node = False
        self.outage: MeasuredOutage | None = None
        self._sandbox = sandbox
        self._bed = sandbox.bed
        self._survey = survey
        self._case = case
        self._pace = pace
        self._limit_s = RECOVERY_PATIENCES * self._bed.patience_s
        self._outlasted: set[str] = set()
        self._number = 0
        self._interference = Interference(sandbox, case)

    def run(self, failover: Failover | None) -> None:
        """Take all steps that can be taken."""
        absent = load_probes().keys() - self._survey.present
        for actor in sorted({ACCOUNTS.get(component, component) for component in absent}):
            self._sandbox.record("absent", component=actor)
        if failover and failover.previous:  # Its former leader may still write.
            self._note_fault(failover.previous)
        furnish(self._sandbox, self._case.plan.nodes, creates_account="serviceaccount-controller" in absent)
        with suppress(_Ended):
            self._set_up()
            for index, step in enumerate(self._case.plan.steps):
                self._number = index + 1
                if failover and failover.step == index:
                    self._take_with_failover(step, failover)
                else:
                    self._take(step, self._bed.patience_s)
                if step.rests or self._number == len(self._case.plan.steps):
                    self._rest()
            self.account.checked += (STEPS_ACCEPTED, CONVERGES)
        self._sandbox.wait(AFTERMATH_S)
        self._interference.admission.learn()

    def _set_up(self) -> None:
        for step in self._case.setup:
            if not self.rests or step.value["kind"] not in ("Node", "PersistentVolume", "PriorityClass"):
                self._rest()
            self._take(step, self._bed.patience_s)
        self._rest()

    def _take(self, step: Step, retry_s: float) -> None:
        taken = take_step(self._sandbox, step, retry_s)
        rejection = taken and taken.rejection
        if taken and not rejection:
            self.commands.append(taken.command)
            self._sandbox.record("step", command=taken.command)
            return
        self._require_undisturbed()
        may_fail = bool(step.is_optional or self._case.generated)
        if rejection and (rejection.code in (401, *UNAVAILABLE) or self._interference.has_refused(rejection, may_fail=may_fail)):
            raise self._give_up(f"the cluster refuses the step `{describe_step(step)}` with {describe_response(rejection)}")
        # A generated step was drawn for one state. A tie may rightly have led to another, in which it is impossible.
        if may_fail or (self._sandbox.strays and not rejection):
            reason = f"status {rejection.code}" if rejection else "its object does not exist"
            self.skipped.append(f"{describe_step(step)}: {reason}")
            return
        if not (taken and rejection):
            self._report(STEPS_ACCEPTED, self._case.name, f"the object of the step `{describe_step(step)}` does not exist")
        elif rejection.code in (404, *NOT_IMPLEMENTED):
            self.lack = f"{step.verb} {step.value['kind']}"
        else:
            self.commands.append(taken.command)
            message = f"the step `{describe_step(step)}` is rejected with {describe_response(rejection)}"
            self._report(STEPS_ACCEPTED, f"{step.verb} {step.value['kind']} {rejection.code}", message)
        raise _Ended

    def _take_with_failover(self, step: Step, failover: Failover) -> None:
        sandbox = self._sandbox
        own = Sandbox(self._bed, assigns_nodes=not self._survey.confines_pods)
        with closing(own), ThreadPoolExecutor(1) as thread:
            canary = Canary(own, failover, self._survey.present)
            if failover.is_during:
                self._take(step, self._limit_s)
            self._note_fault(failover.name)
            started = time.monotonic()
            measuring: Future[MeasuredOutage] = thread.submit(canary.measure, self._case.name)
            if not failover.is_during:
                while not (canary.has_exited or measuring.done()):
                    sandbox.poll()
                try:
                    self._take(step, self._limit_s)
                except _Ended:
                    self._await_recovery(measuring)
                    raise
            self._await_recovery(measuring)
        if canary.has_noticed:
            self.account.used.add(demand_effect(failover.name))
        # The check allows for a fault from its start on, but a paused leader does its damage after the end.
        if time.monotonic() - started > BACKOFF_S / 2:
            sandbox.record("fault", command=failover.name)
        # A list would hide the single writes of the recovery, so it comes after them.
        self._converge()
        self._relist()

    def _note_fault(self, failover: str) -> None:
        self._sandbox.record("fault", command=failover)  # Only its name is saved, since the command may have a password.
        self.commands.append(f"# failover: {failover}")

    def _relist(self) -> None:
        for kind in self._bed.kinds:
            if not self._sandbox.wait(self._limit_s, partial(self._sandbox.relist, kind)):
                raise self._give_up(f"the kind {kind} cannot be listed")

    def _await_recovery(self, measuring: Future[MeasuredOutage]) -> None:
        while not measuring.done():
            self._sandbox.poll()
        self.outage = outage = measuring.result()
        self.account.checked.append(RECOVERS)
        if outage.lost_writes:
            message = f"the failover {outage.name} has lost {outage.lost_writes:,} of the acknowledged patches of workloads"
            self._report(DURABLE, "failover", message)
        if outage.stuck:
            message = f"{self._limit_s:g} s after the failover {outage.name}, there is no reaction of the {outage.stuck}"
            self._report(RECOVERS, outage.stuck, message)
            raise _Ended

    def _rest(self) -> None:
        now, unmet = self._converge()
        if any(finding.property == DURABLE for finding in unmet):  # The watch may only be late.
            self._relist()
            now, unmet = self._converge()
        self._interference.admission.learn()
        if refusal := self._interference.find_refused_controller(is_doubtful=bool(unmet)):
            raise self._give_up(refusal)
        for finding in unmet:
            if finding.property == INVARIANTS and (influence := self._interference.find_influence()):
                reason = f"{finding.message}, but it is written for a bare cluster, and {influence}"
                self.account.gaps.append(Gap(GapKind.UNSETTLED, reason, (INVARIANTS,)))
            elif finding.property == INVARIANTS:
                self._report(finding.property, finding.code, finding.message)
        self._sandbox.record("rest", t=micro_timestamp(now))
        self.rests.append((self._number, len(self.commands)))

    def _require_undisturbed(self) -> None:
        if self._interference.has_lost_only_unready_nodes():
            self.has_lost_unready_node = True
            raise _Ended
        if reason := self._interference.find_disturbance():
            raise self._give_up(reason)

    def _converge(self) -> tuple[float, list[AnyFinding]]:
        """Wait until the cluster has converged, or will not get further. Return when that was, and what is missing."""
        sandbox = self._sandbox
        deadline = time.monotonic() + self._limit_s
        earlier = len(sandbox.trace.changes)
        checked_at = 0.0
        unmet: set[str] = set()
        while True:
            sandbox.poll()
            self._require_undisturbed()
            quiet_s = time.monotonic() - sandbox.changed_at
            is_overdue = time.monotonic() > deadline
            if quiet_s > self._bed.patience_s and not sandbox.is_current:
                for kind in self._bed.kinds:
                    sandbox.relist(kind)
            if quiet_s < self._pace.quiet_s or not sandbox.is_current or sandbox.kubelets.is_busy or self._list_starting():
                changes = len(sandbox.trace.changes) - earlier
                if time.monotonic() > deadline + self._bed.patience_s or changes > CHANGES_MAX:
                    raise self._end_without_convergence(changes)
            elif checked_at < sandbox.changed_at or quiet_s >= self._choose_patience_s(unmet) or is_overdue:
                checked_at = time.monotonic()
                now = time.time()
                findings = list_unmet(sandbox.trace, now, self._bed.release, UntilStopped(self._bed.stopped))
                # An invariant would only repeat what a rule has found, and could not share its excuse. But a finding
                # that the user may accept must not hide it.
                if not findings or is_accepting():
                    findings += self._check_invariants()
                unmet = set(map(make_key, findings))
                if sandbox.is_current and (quiet_s >= self._choose_patience_s(unmet) or is_overdue):
                    if quiet_s < self._bed.patience_s:
                        self.hurried |= unmet - self._outlasted
                    self._outlasted |= unmet
                    return now, findings

    def _choose_patience_s(self, unmet: Collection[str]) -> float:
        if not unmet:
            is_busy = self._awaits_scheduler() or _awaits_collector(self._sandbox.objects.values())
            return min(UNSEEN_S, self._bed.patience_s) if is_busy else 0
        # Another plan's difference says nothing about a pod to which the scheduler has not reacted yet.
        known = () if self._awaits_scheduler() else self._pace.known
        if all(key in self._outlasted or key in known for key in unmet):
            return min(KNOWN_S, self._bed.patience_s)
        return self._bed.patience_s

    def _awaits_scheduler(self) -> bool:
        """Whether a pod is neither bound nor rejected. The next step might make a wrong binding right."""
        return SCHEDULER in self._survey.present and any(
            is_active(pod) and not node_of(pod) and not condition(pod, "PodScheduled")
            for pod in self._sandbox.list_own("Pod")
            if pod["spec"].get("schedulerName") in (None, self._bed.environment.scheduler)
        )

    def _list_starting(self) -> list[Object]:
        """Return the pods that the cluster's own kubelets still have to start or to stop."""
        # After the setup of a plan about kubelets, its assertions say what they have to do.
        if not self._bed.image or (self._case.is_about_kubelets and self._number):
            return []
        bound = [pod for pod in self._sandbox.list_own("Pod") if node_of(pod)]
        stopping = [pod for pod in bound if is_deleted(pod) and pod["metadata"].get("deletionGracePeriodSeconds")]
        return stopping + [pod for pod in bound if is_active(pod) and not _has_started(pod)]

    def _check_invariants(self) -> Iterator[AnyFinding]:
        """Yield the plan's expressions that are false. They count on its images, and on all that it `replaces`."""
        if self._sandbox.strays:  # The test has deleted pods on which they count.
            return
        if self._bed.image and not self._case.is_about_kubelets:
            return
        if not self._number or not self._survey.present.issuperset(self._case.features):
            return
        for invariant in self._case.plan.invariants:
            if invariant.step in (None, self._number) and all(kind.name in self._bed.kinds for kind in invariant.kinds):
                self.account.checked.append(INVARIANTS)
                if not self._sandbox.meets(invariant):
                    message = f"{invariant.name} of the plan {self._case.name} is not met: {invariant.expression}"
                    yield Finding(INVARIANTS, message, f"{self._case.name} {invariant.name}")

    def _end_without_convergence(self, changes: int) -> _Ended:
        # In a hot loop, a kubelet's report fails whenever its pod has just been deleted.
        if changes <= CHANGES_MAX and (failure := self._sandbox.kubelets.failure):
            return self._give_up(f"a simulated kubelet fails, so try --cluster-nodes: {failure}")
        if pods := self._list_starting():
            return self._give_up(f"the cluster's kubelet does not get the pod {name(pods[0])} ready or stopped: check its image")
        if time.monotonic() - self._sandbox.changed_at > self._bed.patience_s:
            return self._give_up("the API server does not deliver the test's own writes")
        if changes < LOOP_MIN:
            return self._give_up(f"a step has not converged within {self._limit_s:g} s")
        kind = mode(change.kind for change in self._sandbox.trace.changes[-changes:])
        self._report(CONVERGES, kind, f"the cluster does not stop writing {kind}")
        return _Ended()

    def _give_up(self, reason: str) -> _Ended:
        reason = self._sandbox.isolation.restore_names(reason)
        self.account.gaps.append(Gap(GapKind.FAILED_WORK, f"the plan {self._case.name} has ended early: {reason}"))
        return _Ended()

    def _report(self, property_: str, code: str, message: str) -> None:
        self.reported_steps.setdefault((property_, code), len(self.rests) + 1)
        self._sandbox.record("difference", property=property_, code=code, message=message)
