"""Executes one operator test: starts the operator, takes the plan's steps, injects the faults, and waits for convergence.

runner.py creates an `Execution` for each test, and takes its `Record` afterwards. timing/lock_step.py moves the individual
requests and events; this module decides what happens next. Faults that take a while have modules of their own: faults/overlap.py,
faults/partition.py, faults/shutdown.py and faults/other_party.py.

After a step, the cluster runs until it is at *rest*: the operator is silent, and the built-in components have no work. The
operator may still act on a timer. So a step has *converged* only when its state is the expected one, or when nothing has
changed for the test's *patience*.
"""

import asyncio
from collections.abc import Callable
from typing import NamedTuple

from kubeproof.conformance.operators.demands import collect_images
from kubeproof.conformance.operators.harness.control_plane.cluster import Cluster
from kubeproof.conformance.operators.harness.control_plane.endpoint import Call
from kubeproof.conformance.operators.harness.control_plane.replacement import CRON_JOBS, NODE_LIFECYCLE
from kubeproof.conformance.operators.harness.control_plane.scripts import generate_requests
from kubeproof.conformance.operators.harness.control_plane.server import Origin
from kubeproof.conformance.operators.harness.control_plane.steps import (
    NotPossible,
    describe_step,
    explain_rejection,
    is_taken,
    list_requests,
)
from kubeproof.conformance.operators.harness.faults.events import compose_object
from kubeproof.conformance.operators.harness.faults.faults import describe, find_stale_position, is_scheduled
from kubeproof.conformance.operators.harness.faults.other_party import OtherParty
from kubeproof.conformance.operators.harness.faults.overlap import Frozen, run_former_leader
from kubeproof.conformance.operators.harness.faults.partition import Partition
from kubeproof.conformance.operators.harness.faults.shutdown import EXIT_POLL_S, Shutdowns
from kubeproof.conformance.operators.harness.inputs import (
    CUTS,
    DETOURS,
    ERRORS_S,
    LASTING_ERRORS,
    NEEDING_REPAIR,
    OF_LEADERSHIP,
    PAUSES,
    Fault,
    FaultKind,
    OperatorTest,
    Step,
)
from kubeproof.conformance.operators.harness.record import (
    SKIPPED,
    USER,
    Assessment,
    Ending,
    FaultLimit,
    OnlineChecker,
    Record,
    State,
    Status,
)
from kubeproof.conformance.operators.harness.replicas.deployment import Deployment
from kubeproof.conformance.operators.harness.replicas.election import Election
from kubeproof.conformance.operators.harness.replicas.launcher import Launcher, Site
from kubeproof.conformance.operators.harness.replicas.replica import ALL, CAMPAIGNS, CONNECTED, LEADS, SERVES_WEBHOOKS, Replica
from kubeproof.conformance.operators.harness.replicas.service import NOT_APPLIED, TOO_OLD, UNAVAILABLE, Service
from kubeproof.conformance.operators.harness.replicas.supervisor import Supervisor
from kubeproof.conformance.operators.harness.sandbox.process import ProcessTree
from kubeproof.conformance.operators.harness.timeline.log import Ended, Log
from kubeproof.conformance.operators.harness.timing.event_loop import EventLoop
from kubeproof.conformance.operators.harness.timing.lags import LastingLag
from kubeproof.conformance.operators.harness.timing.lock_step import SLICE_S, SLICE_SHARE, LockStep
from kubeproof.conformance.operators.harness.timing.points import Points
from kubeproof.conformance.operators.harness.timing.requests import Requests
from kubeproof.conformance.operators.harness.timing.retries import awaits_retry
from kubeproof.impl.apiserver.errors import ApiError
from kubeproof.impl.apiserver.messages import Response

START_PATIENCE_S = 1.0
"""The patience before the first step, for an operator that watches something."""
RELIST_S = 5.0
"""client-go lists again up to 1.6 s after a 410, and up to 3.2 s after a second one."""
RESTLESS_S = 15
"""A step in which objects still change after this time and three times the patience does not converge."""
BATCHES_MAX = 30
"""A step also gets the time for so many of the operator's batching delays."""
HEARTBEAT_S = 0.5
SCHEDULE_S = 3
"""So long after a whole minute, a CronJob that is due every few seconds has been due in it."""
REFUSED_S = 10
"""While the operator's webhook is down, the clock stops after this time. Else backoffs would grow beyond the step's horizon."""
EXITS_MAX = 5
"""An operator that exits more often in one test is in a crash loop."""
LEADER_STATUS: dict[FaultKind, Status] = {
    **dict.fromkeys(("kill-before", "kill-after", "outage", "down", "stale-restart"), "ended"),
    **dict.fromkeys(PAUSES, "paused"),
}
"""What a fault makes of the leader, for the timeline."""
AT_DEADLINE = "is ended, as its renew deadline would end it"
"""What becomes of a leader after its pause. To wait for that deadline would cost each such test the duration of a Lease."""
ERRORS = {
    "unavailable": UNAVAILABLE,
    "forbidden": ApiError(403, "Forbidden", "forbidden: access is denied"),
    "reject": ApiError(500, "InternalError", "etcdserver: leader changed"),
    "fail-read": ApiError(500, "InternalError", "etcdserver: leader changed"),
    "lose-response": ApiError(504, "Timeout", "Timeout: request did not complete within the allotted timeout"),
}


ChooseStep = Callable[[Cluster], Step | None]
"""Returns a further step for the present state of the cluster, or None."""


class LateWrite(NamedTuple):
    """The request that a leader had sent when it was paused in a step."""

    step: int
    replica: Replica
    call: Call


class Execution:
    """One test, on a cluster in its initial state. `token` is that of the operator's service account."""

    def __init__(
        self, loop: EventLoop, site: Site, cluster: Cluster, token: str, test: OperatorTest, judge: OnlineChecker | None
    ) -> None:
        self._loop = loop
        self._steps = [*site.operator.steps]
        self._cluster = cluster
        self._started_at = cluster.wall.read()
        self._test = test
        self._judge = judge
        self._log = Log(cluster, test, judge, site.operator.title)
        self._points = Points(test.faults)
        self._election = Election(test, cluster, self._log)
        self._service = Service(
            cluster, self._points, self._election, token, lambda index: test.faults[index].kind not in NOT_APPLIED
        )
        self._requests = Requests(cluster, self._points, self._steps)
        self._lock_step = LockStep(loop, cluster, self._service, self._log, self._requests, self._inject, test.timer_s)
        self._lock_step.expects_stale_restart = test.has_fault("stale-restart")
        self._lock_step.serves_leader_last = test.has_fault(*OF_LEADERSHIP)
        self._launcher = Launcher(site, test, cluster, self._lock_step, self._log)
        self._deployment = Deployment(self._launcher, test, cluster, self._election, self._lock_step, self._log)
        self._supervisor = Supervisor(self._deployment, self._launcher, test, self._election, self._lock_step, self._log)
        self._shutdowns = Shutdowns(
            self._launcher,
            self._election,
            self._lock_step,
            self._log,
            self._sleep,
            test.patience_s,
            overrides_lease=site.operator.overrides_lease,
        )
        self._other_party = OtherParty(cluster, self._lock_step, self._log)
        self._states: list[State | None] = []
        self._converged: list[tuple[int, int]] = []
        self._converged_s: list[float] = []
        self._ending = Ending("completed", len(self._steps))
        self._listeners = set[tuple[str, int]]()
        self._late: list[LateWrite] = []
        self._frozen: list[Frozen] = []
        self._outage_until: float | None = None
        """During an outage, the real time before which no replica starts."""
        self._heartbeat: asyncio.TimerHandle | None = None
        self._period_s = 0.0
        """The longest period of a replaced controller for which the test has waited."""
        self._is_down = False
        """Whether the operator must not be started again yet."""
        self._lagging: list[tuple[Replica, Fault]] = []
        """The replicas whose watches resume once everything else is at rest, each with the fault that holds them."""
        self._lasting_lag: LastingLag | None = None
        self._lagged_s = 0.0
        """How long the lasting lag was, once it has ended."""
        self._without_effect: list[int] = []
        self._skipped: list[int] = []
        self._is_event_refused = False
        self._exits: list[Ending] = []
        self._restarted: State | None = None
        self._partition: Partition | None = None
        self._older: Replica | None = None
        """The older version of a program without an election, while it runs beside the new one."""
        self._is_return_due = False
        """Whether the second change of leader after a cut is still to come."""

    async def run(self, choose: ChooseStep | None = None) -> None:
        """Run the test, and end all its processes."""
        replicas = self._lock_step.replicas
        try:
            try:
                await self._run_steps()
                if choose:
                    await self._run_chosen_steps(choose)
            except Ended as end:
                self._ending = end.ending
            if not (self._test.faults or choose):
                self._listeners = replicas[0].find_shared_listeners()
        finally:
            if self._heartbeat:
                self._heartbeat.cancel()
            self._launcher.close()
            await self._loop.wait_until_blocked()
            for replica in replicas:
                self._loop.note_error(replica.endpoint.error)
                replica.endpoint.abandon()
            await self._loop.wait_until_blocked()

    def build_record(self) -> Record:
        """Return all that the test has observed."""
        writes = self._cluster.writes
        return Record(
            test=self._test,
            ending=self._ending,
            states=tuple(self._states),
            writes=tuple(writes[: self._log.judged] if self._ending.invariants else writes),
            timeline=self._log.timeline,
            reached=tuple(self._points.reached),
            kinds=self._points.kinds,
            denied=tuple(self._service.denied),
            startup=frozenset(self._supervisor.startup),
            observed=frozenset(self._log.observed),
            stale_lists=self._service.stale_lists,
            elects_leader=LEADS in self._supervisor.startup,
            listeners=tuple(sorted(self._listeners)),
            fixed_ports=self._lock_step.replicas[0].select_fixed_ports(self._listeners),
            webhook_calls=self._deployment.webhooks.calls,
            warnings=tuple(self._log.warnings),
            longest_silence_s=max(self._log.silences_s, default=0.0),
            total_silence_s=sum(self._log.silences_s),
            processor_s=self._launcher.processor_s,
            checked_rules=frozenset(self._cluster.rules.monitor.checked),
            unchecked_rules=self._cluster.rules.unchecked,
            rule_findings=tuple(self._cluster.rules.findings),
            title=self._log.title,
            rests=tuple(self._log.rests),
            requests=tuple(self._requests.recorded),
            exchanges=tuple(self._service.exchanges),
            converged=tuple(self._converged),
            converged_s=tuple(self._converged_s),
            reconcile_errors=tuple(self._log.reconciles.errors),
            handler_runs=tuple(self._log.handler_runs),
            gaps=self._log.gaps,
            unanswered_hosts=self._launcher.unanswered_hosts,
            dialled_stubs=self._launcher.dialled_stubs,
            images=collect_images(write.new for write in writes),
            steps_without_effect=tuple(self._without_effect),
            started_at=self._started_at,
            journal=self._cluster.journal,
            unserved=tuple(self._service.unserved),
            skipped_steps=tuple(self._skipped),
            failed_requests=tuple(self._log.failed.values()),
            errors=tuple(self._log.errors),
            watched_since=self._service.watched_since,
            restarted=self._restarted,
            is_event_refused=self._is_event_refused,
            exits=tuple(self._exits),
            served_webhooks=frozenset(self._deployment.webhooks.served),
            unserved_webhooks=self._deployment.webhooks.list_unserved(),
            locks=tuple(self._election.locks.values()),
            terms=tuple(self._election.terms),
            breaches=self._election.breaches,
            has_standby=self._deployment.has_standby,
            is_standby_examined=self._deployment.is_standby_examined,
            omitted_probes=self._deployment.omitted_probes,
            has_released_lock=self._shutdowns.has_released_lock,
            kept_lock=self._shutdowns.kept_lock,
            has_missed_renewal=self._supervisor.has_missed_renewal,
            cut=self._partition.cut if self._partition else None,
            limits=tuple(self._log.limits),
        )

    # ---- steps

    async def _run_steps(self) -> None:
        if NODE_LIFECYCLE in self._cluster.replacement.names:
            self._send_heartbeats()
        await self._start()
        while self._cluster.step < len(self._steps):
            if self._is_return_due or None in self._points.reached:
                await self._deployment.add_standbys()
            self._start_next_step()
            if (index := self._find_due_fault(*DETOURS)) is not None:
                await self._take_detour(index)
                return
            if (index := self._find_due_fault("foreground")) is not None:
                number = self._mark_reached(index).step
                step = self._steps[number - 1]
                self._steps[number - 1] = step._replace(value=step.value | {"propagationPolicy": "Foreground"})
            if (index := self._find_due_fault("freeze")) is not None:
                await self._freeze(index)
            if (index := self._find_due_fault("hold", "expire", "down")) is not None:
                await self._take_unobserved(index)
            elif (index := self._find_due_fault(*CUTS)) is not None:
                if not await self._cut_off(index):
                    return
            elif (index := self._find_due_fault("handover")) is not None and not self._test.faults[index].point:
                self._mark_reached(index)
                await self._shutdowns.vacate(self._lock_step.leader)
                await self._take_without_leader(self._test.patience_s)
            elif self._is_return_due:
                self._return_leadership()
                await self._take_without_leader()
            else:
                await self._take_or_end()
            await self._conclude()
        await self._finish_leadership()

    async def _run_chosen_steps(self, choose: ChooseStep) -> None:
        step = choose(self._cluster)
        while step:
            self._steps.append(step)
            self._start_next_step()
            await self._take_or_end()
            if step.rests:
                await self._conclude()
                step = choose(self._cluster)
            elif step := choose(self._cluster):
                self._states.append(None)
            else:
                await self._conclude()
        self._ending = Ending("completed", len(self._steps))

    async def _start(self) -> None:
        """Start the operator. It may exit if a read fails meanwhile, as many do: its pod would restart."""
        await self._deployment.appoint()
        try:
            if any(fault.is_at_restart for fault in self._test.faults):
                await self._converge()
                self._launcher.kill(self._lock_step.leader)
            await self._converge()
        except Ended:
            faults = zip(self._test.faults, self._points.reached, strict=True)
            has_read_failed = any(fault.kind == "fail-read" and position is not None for fault, position in faults)
            if not has_read_failed or self._lock_step.leader.process.exit_code is None:
                raise
            self._launcher.kill(self._lock_step.leader)
            await self._converge()
        self._deployment.webhooks.detect_port(self._lock_step.leader)
        self._supervisor.startup |= self._lock_step.leader.milestones - {CAMPAIGNS}
        if (index := self._find_due_fault("standby")) is not None:
            self._mark_reached(index)
        if index is not None or None in self._points.reached:
            await self._deployment.add_standbys()
        self._is_event_refused = index is not None and not self._deployment.has_standby
        if (index := self._find_due_fault("replicas")) is not None:
            self._mark_reached(index)
        self._deployment.wanted_peers = self._test.peers
        await self._conclude()

    def _send_heartbeats(self) -> None:
        """Keep the nodes alive in real time, which is the clock of a node controller under test."""
        self._cluster.renew_node_leases()
        self._lock_step.deliver_heartbeats()
        self._heartbeat = self._loop.call_later(HEARTBEAT_S, self._send_heartbeats)

    def _start_next_step(self) -> None:
        self._cluster.start_step(self._cluster.step + 1)
        self._lock_step.silence.in_step_s = 0

    async def _take_step(self) -> str:
        """Take the present step. Returns why it was rejected, or ""."""
        step = self._steps[self._cluster.step - 1]
        if step.target[2] == self._test.omitted:
            return ""
        self._log.note("step", describe_step(step))
        if step.verb == "wait":
            await self._wait(step.value["seconds"])
            return ""
        if script := self._cluster.replacement.script:
            # Scripts also send requests that are meant to be rejected.
            for request in generate_requests(script, self._cluster.step, self._cluster.rules.history):
                await self._lock_step.send_request(request, Origin(USER, request.method.lower()))
            return ""
        try:
            requests = list_requests(step, self._cluster)
        except NotPossible as problem:
            return str(problem)
        revision = self._cluster.revision
        failed_calls = self._deployment.webhooks.failed_calls
        self._lock_step.disturb()
        for request in requests:
            response = await self._lock_step.send_request(request, Origin(USER, step.verb))
            if response.code >= 300:
                self._log.note("error", f"{describe_step(step)}: {response.code} {explain_rejection(response)}")
                return "" if is_taken(step, response) else explain_rejection(response)
        if requests and self._cluster.revision == revision:
            self._without_effect.append(self._cluster.step)
        if self._cluster.step in self._test.denied_steps and self._deployment.webhooks.failed_calls > failed_calls:
            self._end_after_bypass()
        return ""

    def _end_after_bypass(self) -> None:
        """End a test whose step has passed a webhook that is down. No run without faults shows what should follow that step."""
        self._log.warn(
            f"while the webhook is down, `failurePolicy: Ignore` admits step {self._cluster.step}, which it otherwise denies; "
            "such tests end there"
        )
        self._is_event_refused = True
        raise Ended(self._ending)

    async def _wait(self, seconds: float) -> None:
        """Let time pass on the operator's clock, and at least as much on that of the built-in components."""
        until = self._cluster.wall.read() + seconds
        self._cluster.stay_awake(seconds)
        await self._run_until_rest()
        while (remaining_s := until - self._cluster.wall.read()) > 0:
            await self._lock_step.sleep(min(remaining_s, EXIT_POLL_S))
            self._lock_step.silence.in_step_s = 0
            await self._run_until_rest()

    async def _take_or_end(self) -> None:
        """Take the present step, and end the test if it is rejected and not optional.

        If a fault has hit the step, such as a crash of the webhook, the user repeats it once the operator has recovered.
        """
        reached = [*self._points.reached]
        problem = await self._take_step()
        if problem and reached != self._points.reached:
            await self._run_until_rest()
            problem = await self._take_step()
        step = self._cluster.step
        if problem and self._steps[step - 1].is_optional:
            self._skipped.append(step)
            self._log.note("error", f"{SKIPPED}{problem}")
        elif problem:
            raise self._log.make_ending(
                "step-rejected", f"step {step} ({describe_step(self._steps[step - 1])}) was rejected: {problem}"
            )

    async def _conclude(self) -> None:
        """Wait for the end of a step, with all that follows it, and record the state."""
        if not self._is_joined:
            await self._end_overlap()
            await self._converge()
        if self._is_joined:  # `next-step` may have led to such a step meanwhile.
            self._states.append(None)
            return
        step = self._cluster.step  # `next-step` has advanced it.
        if (index := self._find_due_fault("upgrade")) is not None and not self._test.faults[index].point:
            self._mark_reached(index)
            await self._roll_out()
            await self._converge()
        while self._frozen:
            await self._thaw(self._frozen[0])
            await self._converge()
        # A paused leader's write arrives one step later, or at the end of the last step.
        while late := next((write for write in self._late if write.step < step or step == len(self._steps)), None):
            await self._deliver_late_write(late)
            await self._converge()
        while (index := self._find_due_fault("stale-restart")) is not None:
            if not await self._restart_stale(index):
                break
            await self._converge()
        while step == len(self._steps) and self._late:
            await self._deliver_late_write(self._late[0])
            await self._converge()
        if self._launcher.runs_older:
            self._states.append(None)  # The older version may rightly reach another state.
            return
        if step:
            self._cluster.rules.check_converged(self._cluster.now)
        self._record_state()

    def _record_state(self) -> None:
        self._converged_s.append(self._cluster.wall.read())
        if isinstance(process := self._lock_step.leader.process, ProcessTree):
            process.read_output()  # On a busy machine, an error of this step could otherwise count for the next.
        self._states.append(self._cluster.collect_state())
        self._converged.append((self._cluster.step, len(self._cluster.writes)))

    # ---- rest

    @property
    def _is_joined(self) -> bool:
        """Whether the next step follows the present one without a rest."""
        step = self._cluster.step
        return 0 < step < len(self._steps) and not self._steps[step - 1].rests

    async def _run_until_rest(self) -> FaultLimit:
        """Run until the operator is silent and the components are done, whatever the state is. Return the limit that says so.

        Whenever both are idle, the first of these that applies happens: finish a shutdown, appoint a missing leader, start
        missing peers, wait for the leader's start, wait for enough silence, resume a frozen leader, jump to the next timer, end
        an outage, prolong a lasting lag, release lagging watches.
        """
        lock_step = self._lock_step
        silence = self._lock_step.silence
        turns = None
        while True:
            await lock_step.work(turns)
            turns = None
            missing_s = max(silence.missing_s, self._cluster.compute_rollout_wait_s())
            if lock_step.leader.is_stopping and lock_step.leader.is_running:
                await self._shutdowns.finish(lock_step.leader)
            elif self._deployment.needs_leader and not self._is_leaderless:
                lock_step.staleness = 0
                await self._deployment.appoint()
            elif len(self._deployment.peers) < self._deployment.wanted_peers and not self._is_leaderless:
                await self._deployment.add_peers()
            elif await self._is_starting() and not lock_step.is_too_stale:
                # Only sleep counts as waiting. On a busy machine, short slices would make a long wait many times as long.
                await lock_step.sleep(min(max(SLICE_S, SLICE_SHARE * silence.unchanged_s), EXIT_POLL_S))
                silence.in_step_s = 0
                if silence.missing_s <= 0 and self._lagging and self._lagging[-1][1].kind == "lag":
                    await self._end_lag()  # Its start may wait for the event of its own write.
            elif missing_s > 0 and not (lock_step.is_too_stale or self._is_leaderless):
                await self._sleep(missing_s)
            elif not lock_step.is_too_stale and (frozen := self._note_rest()):
                await self._thaw(frozen)
            elif not (lock_step.is_too_stale or self._awaits_webhook) and self._cluster.jump():
                turns = self._cluster.components.sync()
            elif self._outage_until is not None:
                await asyncio.sleep(self._outage_until - self._cluster.wall.read())
                self._log.note_limit(self._find_reached_limit(), "outage")
                self._outage_until = None
            elif self._lasting_lag and self._lasting_lag.remaining_s and not lock_step.is_too_stale:
                await self._prolong_lag(self._lasting_lag)
            elif self._lagging:
                await self._end_lag()
            else:
                limit = self._find_reached_limit()
                self._stop_lag_timer()
                lock_step.staleness = 0
                return limit

    def _find_reached_limit(self) -> FaultLimit:
        """Return why the test does not wait any longer at this rest."""
        if self._is_leaderless:
            return "refused_webhook" if self._awaits_webhook else "horizon"
        if self._lock_step.is_too_stale:
            return "stale_writes"
        if self._lasting_lag and not self._lasting_lag.remaining_s:
            return "patience"
        return "silence"

    async def _is_starting(self) -> bool:
        """Whether the leader is starting, possibly after an exit that the test survives. Raises Ended."""
        try:
            return await self._supervisor.is_starting()
        except Ended as end:
            has_fault = any(position is not None for position in self._points.reached)
            if not (end.ending.reason == "exit" and self._test.survives_exits and has_fault):
                raise
            if len(self._exits) == EXITS_MAX:
                raise self._log.make_ending("no-convergence", f"after {EXITS_MAX} restarts, {end.ending.message}") from None
            self._exits.append(end.ending)
            self._launcher.kill(self._lock_step.leader)
            await self._deployment.appoint()
            return True

    async def _prolong_lag(self, lag: LastingLag) -> None:
        lag.start()
        await self._sleep(min(lag.remaining_s, EXIT_POLL_S))

    def _stop_lag_timer(self) -> None:
        if self._lasting_lag:
            self._lagged_s = self._test.lag_s - self._lasting_lag.remaining_s
            self._lasting_lag = None
            # Otherwise the reaction to the delayed events would look like a slow timer of the operator.
            self._lock_step.silence.note_change()

    async def _end_lag(self) -> None:
        replica, fault = self._lagging.pop()
        self._log.note_limit(self._find_reached_limit(), fault.kind)
        self._stop_lag_timer()
        await self._lock_step.release(replica, is_batch=fault.is_batch)

    @property
    def _is_leaderless(self) -> bool:
        return self._is_down or self._outage_until is not None

    @property
    def _awaits_webhook(self) -> bool:
        return self._is_leaderless and self._cluster.now > self._deployment.webhooks.refused_since + REFUSED_S

    def _note_rest(self) -> Frozen | None:
        """Note that only a timer can cause more work. Return a frozen leader that is due to resume now, if any."""
        count = len(self._cluster.writes)
        self._log.rests[self._cluster.step, count] = None
        if self._is_leaderless:
            return None
        for frozen in self._frozen:
            frozen.rests.add(count)
        return next((frozen for frozen in self._frozen if len(frozen.rests) == frozen.fault.rest), None)

    async def _converge(self) -> None:
        """Wait for the expected state. Raises Ended if there is one, and it does not come."""
        if await self._await_state() is Assessment.UNEXPECTED and not self._launcher.runs_older:
            self._record_state()
            raise self._log.make_ending("unexpected-state", f"the state after step {self._cluster.step} is not the expected one")

    async def _await_state(self) -> Assessment:
        """Run until the state is the expected one, or has not changed for the test's patience. Return its assessment."""
        last_checked = None
        assessment = Assessment.UNDECIDED
        while True:
            await self._run_until_rest()
            if self._is_joined:
                return Assessment.UNDECIDED
            step = self._cluster.step
            if self._judge and last_checked != (step, len(self._cluster.writes)):
                last_checked = step, len(self._cluster.writes)
                assessment = self._judge.assess(step, self._cluster.collect_state())
            watches = self._lock_step.leader.milestones - {CONNECTED, CAMPAIGNS, LEADS, SERVES_WEBHOOKS}
            is_starting = step == 0 and assessment is Assessment.UNDECIDED and watches
            patience_s = START_PATIENCE_S if is_starting else self._test.patience_s
            if any(fault.kind in LASTING_ERRORS and fault.step == step for fault in self._test.faults):
                patience_s += 2 * ERRORS_S  # An exponential backoff has grown meanwhile.
            patience_s += self._lagged_s  # A backoff that has grown throughout a lag is about as long as that lag.
            if assessment is Assessment.UNEXPECTED and self._is_retry_due:
                patience_s = max(patience_s, self._test.retry_s)
            if self._cluster.has_unnoticed_loss():
                patience_s += self._cluster.replacement.node_grace_s
            elif assessment is Assessment.EXPECTED and (step == 0 or self._cluster.rules.is_converged(self._cluster.now)):
                return assessment
            period_s = self._cluster.rules.find_period_s(self._cluster.now)
            self._period_s = max(self._period_s, period_s)
            patience_s += period_s
            if self._lock_step.silence.unchanged_s >= patience_s:
                return assessment
            await self._sleep(min(EXIT_POLL_S, patience_s - self._lock_step.silence.unchanged_s))

    @property
    def _is_retry_due(self) -> bool:
        failures = self._log.failed.values()
        return any(awaits_retry(failed, self._cluster.writes, self._test.faults, self._points.reached) for failed in failures)

    async def _sleep(self, seconds: float) -> None:
        """Wait for the operator, but end the test if objects have kept changing for too long."""
        silence = self._lock_step.silence
        limit_s = RESTLESS_S + 3 * self._test.patience_s + self._test.retry_s + self._test.lag_s
        limit_s += BATCHES_MAX * self._test.timer_s + 3 * self._period_s
        if silence.in_step_s > limit_s and silence.unchanged_s < self._test.patience_s / 2 and self._cluster.writes:
            last = self._cluster.writes[-1]
            problem = f"objects still change after {limit_s:g} s, the last: {last.verb} {last.key} by {last.actor}"
            raise self._log.make_ending("no-convergence", problem, self._lock_step.leader)
        await self._lock_step.sleep(seconds)

    # ---- faults

    def _find_due_fault(self, *kinds: str) -> int | None:
        """Return the index of a fault of one of these kinds that is due in the present step, if any."""
        for index, fault in enumerate(self._test.faults):
            if fault.kind in kinds and fault.step == self._cluster.step and self._points.reached[index] is None:
                return index
        return None

    def _mark_reached(self, index: int, replica: Replica | None = None) -> Fault:
        replica = replica or self._lock_step.leader
        fault = self._test.faults[index]
        self._points.reached[index] = len(self._cluster.writes)
        if index == 0 and self._test.lag_s:
            self._lasting_lag = LastingLag(self._lock_step.silence, self._test.lag_s)
        text = describe(fault, self._points.kinds, self._log.name(replica))
        is_killed = fault.kind == "upgrade" and not (self._test.overlaps and fault.point is None)
        self._log.note("fault", text, replica, "ended" if is_killed else LEADER_STATUS.get(fault.kind))
        self._lock_step.disturb()
        return fault

    async def _inject(self, replica: Replica, call: Call, index: int) -> None:
        """Inject a fault at a request. If that is a write, it has already been applied or withheld, as the fault requires."""
        fault = self._mark_reached(index, replica)
        kind = fault.kind
        if kind in ("next-step", "touch"):
            if kind == "next-step":
                await self._take_early()
            elif value := self._requests.find_touched(call):
                await self._other_party.touch(value)
            self._lock_step.deliver()
            await self._lock_step.wait_for_idleness()
        elif kind == "lag":
            replica.held.add(ALL)
            self._lagging.append((replica, fault))
        elif kind == "pause":
            self._late.append(LateWrite(self._cluster.step, replica, call))
            self._pause(replica)
        elif kind == "upgrade":
            self._upgrade()
            self._launcher.kill(replica)
        elif kind == "handover":
            self._shutdowns.start_at_write(replica, call)
        elif kind == "outage":
            self._launcher.kill(replica)
            self._outage_until = 0
            if CRON_JOBS in self._cluster.replacement.names and fault.point and is_scheduled(fault.point):
                # The name of a CronJob's Job has the minute, so only from the next one on can there be another Job.
                self._outage_until = (self._cluster.wall.read() // 60 + 1) * 60 + SCHEDULE_S
        elif kind in LASTING_ERRORS:
            self._lock_step.start_errors(replica, call, Response(ERRORS[kind].code, ERRORS[kind].status()))
            self._log.note_limit("errors", kind)
        elif error := ERRORS.get(kind):
            # The response comes before the event: a client that has the event first would not need to guess.
            failure = Response(error.code, error.status())
            call.respond(failure)
            self._lock_step.note_response(call, failure)
            self._service.correct_journal(call, failure)
            self._lock_step.silence.note_injected_error()
            await self._lock_step.wait_for_idleness()
            if kind == "lose-response":
                self._cluster.rules.note_unacknowledged(only_last=True)
                # controller-runtime retries after 5 ms. Without this wait, the load would decide whether the event is earlier.
                await self._lock_step.sleep(SLICE_S)
                await self._lock_step.wait_for_idleness()
        else:
            self._launcher.kill(replica)

    def _upgrade(self) -> None:
        """Let further replicas run the new version. What the older one has done wrong is no fault of that."""
        self._launcher.runs_older = False
        self._supervisor.startup = set(self._test.startup)
        for rule in self._cluster.rules.take_violations():
            self._log.warn(f"the older version violates {rule}")

    async def _roll_out(self) -> None:
        """Replace the idle older version, as the strategy of its workload does."""
        older = self._lock_step.leader
        self._upgrade()
        if self._test.overlaps and self._election.contested:
            await self._deployment.add_standby()
            self._terminate_older(older)
        elif self._test.overlaps and LEADS not in self._test.startup:
            self._older = older
            await self._deployment.appoint()
        else:
            self._launcher.kill(older)

    async def _end_overlap(self) -> None:
        """End an older version without an election, once both versions have acted on the step after the upgrade."""
        if older := self._older:
            self._older = None
            await self._run_until_rest()
            self._terminate_older(older)
            await self._shutdowns.finish(older)

    def _terminate_older(self, older: Replica) -> None:
        self._log.note("process", f"{self._log.name(older)}, the older version, gets SIGTERM", older)
        self._launcher.terminate(older)

    async def _take_early(self) -> None:
        """Take the next step within the present one. If it needs the outcome of that, the user takes it again in its turn."""
        step = self._cluster.step
        if self._is_deleting(sum(write.step < step for write in self._cluster.writes)):
            return
        await asyncio.sleep(max(0, self._cluster.compute_rollout_wait_s()))
        self._start_next_step()
        if await self._take_step():
            self._cluster.start_step(step)
        else:
            self._states.append(None)

    def _pause(self, replica: Replica) -> None:
        replica.pause()
        if replica.select_fixed_ports(replica.find_shared_listeners()):
            self._log.note("process", "its successor needs its ports: only the write of the paused replica remains", replica)
            self._launcher.kill(replica)

    async def _freeze(self, index: int) -> None:
        """Pause the idle leader. Its successor takes over before the step, which may need its webhooks."""
        frozen = Frozen(self._lock_step.leader, self._mark_reached(index))
        self._pause(frozen.replica)
        await self._run_until_rest()
        self._frozen.append(frozen)

    async def _thaw(self, frozen: Frozen) -> None:
        """Let a frozen leader act on what it has missed, and end it."""
        self._frozen.remove(frozen)
        replica = frozen.replica
        lagging = frozen.fault.resource
        if replica.is_killed:
            return
        behind = f"; its watch of {lagging} lags" if lagging else ""
        self._log.note("process", f"replica {replica.number}, which is no longer leader, resumes{behind}", replica, "runs")
        await run_former_leader(self._lock_step, replica, lagging, self._test.timer_s)
        self._log.note_limit("missed_events", "freeze")
        self._launcher.end(replica, AT_DEADLINE)
        self._lock_step.disturb()

    async def _deliver_late_write(self, late: LateWrite) -> None:
        """Apply the delayed write of a former leader. It continues on its stale cache, as client-go does until a renewal
        fails.
        """
        self._late.remove(late)
        text = f"the write of replica {late.replica.number}, which is no longer leader, arrives"
        self._log.note("process", text, late.replica, None if late.replica.is_killed else "runs")
        late.replica.resume()
        self._lock_step.disturb()
        await self._lock_step.serve(late.replica, late.call)
        limit = await self._run_until_rest()
        self._log.note_limit(limit, "pause")
        self._launcher.end(late.replica, AT_DEADLINE)

    async def _take_unobserved(self, index: int) -> None:
        """Take steps of which the operator learns late, or only the outcome."""
        fault = self._mark_reached(index)
        replica = self._lock_step.leader
        if fault.kind == "down":
            self._is_down = True
            self._deployment.kill_all()
        replica.held.add(fault.resource or ALL)
        last = min(fault.step + fault.span - 1, len(self._steps))
        first_write = len(self._cluster.writes)
        while not (is_rejected := bool(await self._take_step())):
            limit = await self._run_until_rest()
            if self._cluster.step == last or self._is_deleting(first_write):
                self._log.note_limit(limit, fault.kind)
                break
            self._states.append(None)
            self._start_next_step()
        self._stop_lag_timer()
        self._is_down = False
        if fault.kind == "expire":
            await self._expire(replica)
        await self._lock_step.release(replica, is_batch=fault.is_batch)
        if is_rejected:
            await self._catch_up(is_first=self._cluster.step == fault.step)
            await self._take_or_end()

    async def _catch_up(self, *, is_first: bool) -> None:
        """Let the operator finish the previous step, since the present one was rejected without it."""
        if is_first:
            await self._run_until_rest()
            return
        self._states.pop()
        self._cluster.step -= 1
        await self._run_until_rest()
        await self._conclude()
        self._start_next_step()

    def _is_deleting(self, since: int) -> bool:
        """Whether a finalizer holds up the user's deletion. kubectl waits for it, so the next step does, too."""
        deleted = [write.key for write in self._cluster.writes[since:] if (write.actor, write.verb) == (USER, "delete")]
        return any("deletionTimestamp" in self._cluster.objects.get(key, {}).get("metadata", ()) for key in deleted)

    async def _expire(self, replica: Replica) -> None:
        """End all watches with 410. Clients list again after random delays, so all lists wait for the last one."""
        resources = {stream.resource for stream in replica.endpoint.streams}
        replica.compacted = self._cluster.revision
        for stream in replica.endpoint.streams:
            stream.send(TOO_OLD)
            stream.close()
        replica.held = set()
        self._lock_step.disturb()
        while self._lock_step.silence.unchanged_s < RELIST_S and replica.process.exit_code is None:
            await self._lock_step.wait_for_idleness()
            if resources <= {call.resource for call in replica.endpoint.calls}:
                return
            await self._lock_step.sleep(SLICE_S)

    async def _restart_stale(self, index: int) -> bool:
        """Restart the operator on an API server that is behind, and then catches up. Returns whether the operator allows it."""
        fault = self._test.faults[index]
        position = find_stale_position(self._cluster.writes, fault)
        if position is None:
            return False
        self._deployment.kill_all()
        self._mark_reached(index)
        replica = await self._deployment.appoint()
        replica.stale = {fault.resource: self._cluster.versions[position] - 1}
        self._service.has_listed_stale = False
        replica.observed = position
        self._cluster.rules.note_unacknowledged()
        self._lagging.append((replica, fault))
        await self._run_until_rest()
        replica.stale = {}
        self._lock_step.expects_stale_restart = index < len(self._test.faults) - 1
        # An informer may start only on demand. If the restart has not needed it, the operator has withstood the fault.
        is_allowed = self._service.has_listed_stale or fault.resource not in replica.milestones
        if not is_allowed:
            self._points.reached[index] = None
        return is_allowed

    # ---- faults of leadership

    async def _take_without_leader(self, vacancy_s: float = 0) -> None:
        """Take the present step before a successor takes over, unless it is rejected then. A standby has time to act on it."""
        if await self._take_step():
            await self._run_until_rest()
            await self._take_or_end()
        elif vacancy_s and (standbys := self._deployment.standbys):
            await self._shutdowns.await_exit(standbys[0], vacancy_s)
            self._log.note_limit("patience", "handover")

    async def _cut_off(self, index: int) -> bool:
        """Cut the leader off from its lock, and take the present step when that has expired. Return whether the test goes on."""
        kind = self._test.faults[index].kind
        if not self._election.contested:
            return False
        if kind == "lease-lost" and not self._deployment.standbys:
            self._mark_reached(index)
            self._is_event_refused = True
            return False
        leader = self._lock_step.leader
        await self._supervisor.note_liveness()
        partition = Partition(self._cluster, self._service, self._lock_step, self._log, kind)
        await partition.start()
        await self._supervisor.is_starting()  # An exit before the cut ends the test as usual.
        self._partition = partition
        self._mark_reached(index)
        self._deployment.depose(leader)
        if kind == "lease-lost":
            await self._run_until_rest()
        await partition.await_expiry()
        is_taken = not partition.has_exited and await self._take_during_cut(partition)
        if partition.cut.list_late_writes(self._cluster.writes):
            return False
        partition.end()
        if not partition.has_exited:
            self._log.note_limit("lease", kind)
        self._log.note("process", f"the fault of {self._log.name(leader)} ends", leader)
        self._is_return_due = self._test.replicas > 1 and self._deployment.has_standby
        self._deployment.demote(leader)
        if not is_taken:
            await self._take_without_leader()
        return True

    async def _take_during_cut(self, partition: Partition) -> bool:
        """Take the present step and those that are joined with it, and observe the former leader. Return whether all succeed."""
        problem = await self._take_step()
        while not problem and self._is_joined:
            self._states.append(None)
            self._start_next_step()
            problem = await self._take_step()
        if problem:  # The operator may have closed its webhook.
            self._is_event_refused = not partition.has_exited
        else:
            await partition.observe_work(self._test.patience_s)
        return not problem

    def _return_leadership(self) -> None:
        """Kill the first leader after a cut, so that another pod takes over. That is the one that was cut off, if it waits."""
        self._is_return_due = False
        leader = self._lock_step.leader
        self._launcher.kill(leader)
        self._log.note("fault", f"{self._log.name(leader)} is killed, so that the leader changes again", leader, "ended")
        self._lock_step.disturb()

    async def _finish_leadership(self) -> None:
        """Play what remains of a test about leadership after its last step."""
        if self._is_return_due:
            await self._deployment.add_standbys()
            self._return_leadership()
        elif Fault("standby", 0) in self._test.faults:
            for standby in self._deployment.standbys:
                self._log.note("process", f"{self._log.name(standby)} gets SIGTERM", standby)
                self._launcher.terminate(standby)
                await self._shutdowns.finish(standby)
        else:
            return
        self._states.pop()
        await self._conclude()

    # ---- events that leave the plan

    async def _take_detour(self, index: int) -> None:
        """Take the present step with such an event. No state is recorded if the API server does not allow that."""
        fault = self._test.faults[index]
        if fault.kind not in ("reuse-name", "delete-namespace"):
            await self._take_or_end()
            await self._converge()
        self._mark_reached(index)
        if not await self._cause_event(fault):
            self._is_event_refused = True
            return
        assessment = await self._await_state()
        self._cluster.rules.check_converged(self._cluster.now)
        self._record_state()
        if fault.kind in NEEDING_REPAIR and assessment is not Assessment.EXPECTED:
            self._launcher.kill(self._lock_step.leader)
            await self._await_state()
            self._restarted = self._cluster.collect_state()

    async def _cause_event(self, fault: Fault) -> bool:
        """Return whether the event has happened."""
        if fault.kind == "resync":
            await self._other_party.resync(self._run_until_rest)
            self._log.note_limit("resyncs", "resync")
            return True
        if fault.kind == "delete-namespace":
            _, name, _ = self._steps[fault.step - 1].target
            return await self._take_instead(Step("delete", {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}}))
        if fault.kind == "reuse-name":
            return await self._reuse_name()
        return await self._other_party.disturb_child(fault)

    async def _take_instead(self, step: Step) -> bool:
        self._steps[self._cluster.step - 1] = step
        return not await self._take_step()

    async def _reuse_name(self) -> bool:
        value = compose_object(self._steps[: self._cluster.step])
        position = len(self._cluster.writes)
        if not (value and await self._take_instead(Step("delete", value))):
            return False
        await self._run_until_rest()
        while self._is_deleting(position) and self._lock_step.silence.unchanged_s < self._test.patience_s:
            await self._sleep(EXIT_POLL_S)
            await self._run_until_rest()
        self._cluster.start_step(self._cluster.step)
        return await self._take_instead(Step("create", value))
