"""Runs one branch of a sweep: the cluster settles, follows its schedule, suffers a fault, comes to rest, and is checked.

Most of the cost is idle time. So a single fault has no fixed duration: it ends as soon as the others have taken over and are
idle. The steps of a user's story have their own times.
"""

import re
from bisect import bisect_left
from collections.abc import Callable, Collection, Iterator, Sequence
from functools import partial
from typing import NamedTuple

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.findings import AnyFinding, Finding
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.sweep.building import ELECTED, build_cluster
from kubeproof.conformance.sweep.faults import LASTS_MS, STORY, Fault, delay_collection, inject, list_victims
from kubeproof.conformance.sweep.given import ETCD
from kubeproof.conformance.sweep.hazards import STUCK_CLIENTS, Hazards, make_hazard
from kubeproof.conformance.sweep.invariants import Invariants
from kubeproof.conformance.sweep.moments import Survey
from kubeproof.conformance.sweep.outcomes import Outcome, Witness
from kubeproof.conformance.sweep.plan import Plan
from kubeproof.conformance.sweep.playing import POLL_MS, Player
from kubeproof.conformance.sweep.work import Work
from kubeproof.conformance.systems.kubernetes.in_process.driver import QUIESCENT
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, has, name
from kubeproof.conformance.systems.kubernetes.objects.writes import WORKLOADS as CONTROLLED
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.simulation import blame
from kubeproof.conformance.systems.kubernetes.simulation.checks import MEMBERS_RUN
from kubeproof.conformance.systems.kubernetes.simulation.convergence import CONVERGENCE
from kubeproof.conformance.systems.kubernetes.simulation.rivals import WORKLOADS, Rivals
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client.process import Unrest
from kubeproof.impl.control_plane.machine import Process
from kubeproof.impl.raft.errors import RaftPanic

REST_MS = 200
"""A cluster that has written nothing for so long waits for a timer, or for nothing."""
SPREAD_MS = 50
"""The time in which a write of a workload reaches all who watch it. The schedule ends so long after the last one."""
FAULT_MAX_MS = 25_000
"""A fault ends then even if nobody has taken over, as with a single master."""
QUIET_WITHIN_MS = 180_000
OUTAGE_MS = 60_000
"""If etcd commits nothing for so long under a permanent fault, it never will: clients leave a dead server after 45 s."""
WORK_MS = 600_000
"""A user's workload may need so long besides while it makes progress, for its probes and its `minReadySeconds`."""
EVENTS_MAX = 200_000
"""A cluster that is not quiet after so many events is in a loop. An ordinary branch has a few thousand."""
OWN_EVENTS_MAX = 2_000_000
"""The same for a user's cluster, whose stories may last for many minutes."""
OF_WORK = ("pods", *CONTROLLED.values())


class Ending(NamedTuple):
    """How a branch has ended."""

    account: Account
    outcome: Outcome
    length: tuple[int, int]
    """The number of its writes other than renewals, and its milliseconds. The shortest branch tells the story."""
    rejected: tuple[str, ...] = ()
    """The hazards whose write has had no effect. A branch in which it has one tells a better story."""
    workload: str = ""
    work_ms: int = 0
    """From the first moment to the last write of a pod or a workload."""
    wait_ms: int = 0
    """The longest time that a client has needed for a write during a story."""
    summary: object = None
    """What it has in common with the schedule if its fault has changed nothing."""
    leaders: tuple[tuple[str, str], ...] = ()
    """The machine of each component's leader."""


class Branch:
    """A cluster that has settled. `start`, `advance` and `finish` take it further."""

    def __init__(self, plan: Plan) -> None:
        self.plan = plan
        self.checked = build_cluster(plan)
        self.world = self.checked.world
        self.cluster = self.checked.cluster
        self.moment = 0
        self.before_event: Callable[[], object] | None = None
        self.after_healing: Callable[[], object] = lambda: None
        self.after_delay: Callable[[Process], object] = lambda _: None
        self.player = Player(self.cluster, plan.given.plane) if plan.given else None
        self._hazards = Hazards(self.checked)
        self._invariants = Invariants(self.checked, plan.invariants)
        self.observers: list[Callable[[Write], object]] = [self._hazards.take_write]
        """Called with each committed write."""
        self.checked.safety.committed = partial(self._take_write, self.checked.safety.committed)
        self._backed_off_ms = 0
        self._events_max = OWN_EVENTS_MAX if plan.given else EVENTS_MAX
        self._is_ready = self._run_until(self._is_up)
        self._work: Work | Rivals = Work(self.checked, plan.given) if plan.given else WORKLOADS[plan.workload](self.cluster)
        self._is_ready = self._is_ready and self._run_until(self._is_prepared)
        self.checked.mark()
        self.moment = 0
        self._start_ms = self.world.now_ms
        self._first_write = len(self.checked.writes)
        self._witness = Witness(self.checked, self.player)

    def start(self) -> None:
        """Start the workload, which is the first moment."""
        self._invariants.check_state(is_converged=False)
        self.observers.append(self._invariants.take_write)
        self._work.start()

    def advance(self, moment: int) -> None:
        """Follow the schedule up to a moment."""
        while self.moment < moment:
            self.world.step()
            self.moment += 1

    def survey(self, limits: Limits) -> tuple[Ending, list[Fault]]:
        """Start and finish without a fault. Also return the planned faults of its work, and of a renewal of each Lease."""
        given = self.plan.given
        if given and (problem := self._explain_unprepared()):
            return self._give_up(problem), []
        survey = Survey(self.cluster, self.checked.writes, self.plan.moments, given.stories if given else {})
        faults: list[tuple[int, Fault]] = []
        self.start()
        self.before_event = lambda: faults.extend((self.world.now_ms, fault) for fault in survey.list_faults(self.moment))
        ending = self.finish(None, limits)
        own = [invariant.name for invariant in self._invariants.all]
        problems = [each.message for each in ending.account.findings if not each.excuse and each.property not in own]
        if given and (problem := self._explain_unprepared() or next(iter(problems), "")):
            return self._give_up(problem), []
        changes_ms = [self.get_time_ms(write) for write in self.list_writes() if not is_renewal(write)]
        self._run_until(lambda: not survey.awaits_renewal, FAULT_MAX_MS)

        def is_planned(time_ms: int, fault: Fault) -> bool:
            # A user's workload can wait for minutes, in which all moments are alike.
            following = changes_ms[bisect_left(changes_ms, time_ms - SPREAD_MS) :]
            is_busy = bool(following) and (not given or not fault.moment or following[0] <= time_ms + SPREAD_MS)
            return fault.kind in self.plan.faults and survey.includes(time_ms, is_busy=is_busy)

        return ending, [fault for time_ms, fault in faults if is_planned(time_ms, fault)]

    def finish(self, fault: Fault | None, limits: Limits) -> Ending:
        """Inject a fault at the present moment, run until the cluster is quiet, and check all that has happened."""
        findings: list[AnyFinding] = []
        try:
            if fault and self.player:
                self.player.attend()
            if fault and fault.kind == STORY:
                self._play(fault.target)
            elif fault:
                if fault.late_collection:
                    delay_collection(self.cluster, fault, self.after_delay)
                self._suffer(fault.cause)
            findings += self._endure(self.player) if self.player and self.player.active else self._come_to_rest()
        except RaftPanic as panic:
            findings.append(Finding(MEMBERS_RUN, f"the Raft library of a member of etcd panics: {panic}"))
        except Unrest as unrest:
            findings.append(Finding(QUIESCENT, str(unrest)))
        account = self.checked.judge(limits)
        if not self.checked.is_violated:
            account.checked.append(CONVERGENCE)
            self._hazards.conclude()
            self._invariants.check_state(is_converged=True)
            account.checked += [invariant.name for invariant in self._invariants.all]
        if hazard := next((finding.property for finding in findings if finding.excuse), None):
            account.outside[CONVERGENCE] = f"the hazard {hazard} keeps the work from finishing"
            account.unfollowed.append(CONVERGENCE)
        own = self._invariants.findings.values()
        account.findings = [*own, *map(_omit_line, account.findings), *self._hazards.findings.values(), *findings]
        if fault and self.player and self.player.missed:
            reason = f'a step of "{fault.target}" has found no leader of {self.player.missed[0].component}; name a machine'
            account.gaps.append(Gap(GapKind.UNSETTLED, reason))
        return self._conclude(account, is_finished=not findings or self._is_work_finished())

    def list_writes(self) -> Sequence[Write]:
        """Return the writes that were committed since the first moment."""
        return self.checked.writes[self._first_write :]

    def get_time_ms(self, write: Write) -> int:
        """Return the simulated time at which a write was committed."""
        return round((write.time - self.cluster.options.begin_s) * 1000)

    def _take_write(self, then: Callable[[Write, Sequence[Request]], object], write: Write, requests: Sequence[Request]) -> None:
        then(write, requests)
        for observe in self.observers:
            observe(self.checked.writes[-1])

    # ---- endings

    def _give_up(self, problem: str) -> Ending:
        """Return the ending of a schedule that the reference cannot run. That says nothing about the user's real cluster."""
        gap = Gap(GapKind.UNREAD, f"{self.plan.name} is not swept, as it fails even without a fault: {problem}")
        return self._conclude(Account(gaps=[gap]), is_finished=False)

    def _conclude(self, account: Account, *, is_finished: bool) -> Ending:
        changes = [write for write in self.list_writes() if not is_renewal(write)]
        probes = self.player.probes if self.player else []
        if isinstance(self._work, Work):
            errors = [error for client in (self._work.client, *probes) for error in client.errors]
        else:
            errors = [f"a user's write gets {code}" for _, _, code in self._work.responses if code >= 500]
        work_ms = max((self.get_time_ms(write) for write in changes if write.kind in OF_WORK), default=self._start_ms)
        return Ending(
            account,
            self._witness.conclude(changes, errors, is_finished=is_finished),
            (len(changes), self.world.now_ms - self._start_ms),
            (*self._list_rejected(account.findings),),
            self.plan.name,
            work_ms - self._start_ms,
            max((probe.longest_wait_ms for probe in probes), default=0),
            self._witness.summarize(changes),
            (
                *[(ETCD, member.machine.name) for member in self.cluster.etcd if member.is_leader],
                *sorted((each.lease, each.machine.name) for each in self.cluster.components if each.leads),
            ),
        )

    def _list_rejected(self, findings: Sequence[AnyFinding]) -> Iterator[str]:
        """Yield the hazards whose write the API server has rejected."""
        for finding in findings:
            if finding.excuse and finding.evidence and (line := getattr(finding.evidence[0], "line", None)):
                event = blame.get_event(self.checked.recording.get_lines(), line)
                if (at(event.args, "responseStatus", "code") or 0) >= 400:
                    yield finding.excuse.id

    # ---- phases

    def _suffer(self, fault: Fault) -> None:
        victims = list_victims(self.cluster, fault)
        heals = inject(self.cluster, fault)
        if fault.kind in LASTS_MS:
            self._run_for(LASTS_MS[fault.kind])
        else:
            self._run_until(lambda: self._has_taken_over(victims) and self._is_at_rest(), FAULT_MAX_MS + self._find_slack_ms())
        self.after_healing()
        for heal in heals:
            heal()

    def _play(self, story: str) -> None:
        assert self.player
        assert self.plan.given
        self._run_for(self.player.play(self.plan.given.stories[story]))

    def _come_to_rest(self) -> Iterator[AnyFinding]:
        # After a violation a cluster may write for ever, as when a kubelet rejects each replacement of a pod.
        def is_over() -> bool:
            return self.checked.is_violated or not self._explain_activity()

        def is_stuck() -> bool:
            return self.world.now_ms - max(begun_ms, self._find_last_change_ms(OF_WORK)) > QUIET_WITHIN_MS + self._find_slack_ms()

        begun_ms = self.world.now_ms
        if self._is_ready and self._run_until(is_over):
            return
        if self.plan.given and self._run_until(lambda: is_stuck() or is_over(), WORK_MS) and not is_stuck():
            return
        reason = self._explain_activity() or "it was late even before the workload"
        work = self._work
        lacks_pods = isinstance(work, Work) and work.explain_unfinished() and not work.explain_unfinished(_waits_for_resync)
        if self._is_at_rest() and lacks_pods:
            yield make_hazard("missing_pod", reason)
        else:
            yield Finding(CONVERGENCE, f"the cluster does not come to rest: {reason}")

    def _endure(self, player: Player) -> Iterator[AnyFinding]:
        """Run under permanent faults until the work is finished. The cluster cannot become as it was."""
        assert isinstance(self._work, Work)
        work = self._work
        work.absent_nodes = self._invariants.absent_nodes = player.list_absent_nodes()
        begun_ms = self.world.now_ms

        def is_down() -> bool:
            return self.world.now_ms - max(begun_ms, self.get_time_ms(self.checked.writes[-1])) > OUTAGE_MS

        def explain() -> str:
            return self._explain_requests() or work.explain_unfinished() or self._explain_leaders(begun_ms + REST_MS)

        def is_over() -> bool:
            # The work may be finished long before the controller manager notices a lost node, and acts on that.
            nodes = self.checked.safety.history.objects.all("nodes")
            is_unnoticed = any(name(node) in work.absent_nodes and has(node, "Ready") for node in nodes)
            return self._is_at_rest() and not is_unnoticed and not explain()

        within_ms = QUIET_WITHIN_MS + self._find_slack_ms() + (self._find_eviction_ms() if work.absent_nodes else 0)
        self._run_until(lambda: self.checked.is_violated or is_down() or is_over(), within_ms)
        if self.checked.is_violated or not (reason := explain()):
            return
        when = f"{(self.world.now_ms - begun_ms) // 1000} s after the last step"
        if is_down() and player.hits_api():
            yield make_hazard("outage", f"etcd commits no write for {OUTAGE_MS // 1000} s, and the faults are permanent")
            return
        if stranded := work.explain_unfinished(lambda workload: not work.is_stranded(workload)):
            yield make_hazard("stranded_pod", f"{stranded}, {when}")
            reason = (
                self._explain_requests() or work.explain_unfinished(work.is_stranded) or self._explain_leaders(begun_ms + REST_MS)
            )
        if reason and player.has_useless_server():
            yield make_hazard(STUCK_CLIENTS, f"{reason}, {when}")
        elif reason:
            yield Finding(CONVERGENCE, f"the cluster does not recover: {reason}, {when}")

    def _run_until(self, condition: Callable[[], object], within_ms: int = QUIET_WITHIN_MS) -> bool:
        end_ms = self.world.now_ms + within_ms
        while self.world.now_ms < end_ms and self.moment < self._events_max:
            self._run_for(REST_MS)
            if condition():
                return True
        return False

    def _run_for(self, duration_ms: int) -> None:
        world = self.world
        end_ms = world.now_ms + duration_ms
        while (next_ms := world.next_ms) is not None and next_ms <= end_ms and self.moment < self._events_max:
            if self.before_event:
                self.before_event()
            world.step()
            self.moment += 1
        world.now_ms = end_ms

    def _find_slack_ms(self) -> int:
        """Return how much longer the user's timers can make a recovery than those of a built-in workload."""
        if not self.plan.given:
            return 0
        plane = self.plan.given.plane
        takeover_s = max(duration + 5 * retry for duration, _, retry in plane.elections.values())
        checks_s = plane.endpoint.check_every_s * (plane.endpoint.check_failures + plane.endpoint.check_successes)
        durations = plane.durations
        starts_s = durations.restart + durations.server_exit + durations.server_start
        return round(1000 * (takeover_s + checks_s + starts_s))

    def _find_eviction_ms(self) -> int:
        """Return the time in which the pods of a lost node are deleted, unless they tolerate that for ever."""
        pods = self.checked.safety.history.objects.all("pods")
        tolerated = [each.get("tolerationSeconds", 0) for pod in pods for each in pod["spec"].get("tolerations", ())]
        return round(1000 * (self.cluster.options.times.silence_s + max(tolerated, default=0)))

    # ---- conditions

    def _is_up(self) -> bool:
        return self._is_at_rest() and not self.checked.find_problem()

    def _is_prepared(self) -> bool:
        if isinstance(self._work, Work) and self._work.rejection:
            return True
        return self._is_work_finished() and self._is_up()

    def _is_work_finished(self) -> bool:
        return self._work.is_done and not (isinstance(self._work, Work) and self._work.explain_unfinished())

    def _explain_unprepared(self) -> str:
        assert isinstance(self._work, Work)
        return self._work.rejection or ("" if self._is_ready else self._explain_activity() or "it does not come to rest")

    def _explain_activity(self) -> str:
        """Return why the cluster is not quiet, or nothing if it is. The cheap reasons come first."""
        for client in (*self.cluster.components, *self.cluster.kubelets):
            if client.connection and (client.connection.is_backing_off or client.connection.is_holding):
                self._backed_off_ms = self.world.now_ms
        # A component may act on what its new watch shows, so it gets the time for that.
        if self.world.now_ms - self._backed_off_ms <= REST_MS:
            return "a component keeps reopening a watch"
        if reason := self._explain_requests():
            return reason
        if not self._is_at_rest():
            return "its components keep writing"
        if isinstance(self._work, Work) and (reason := self._work.explain_unfinished() or self._explain_servers()):
            return reason
        # The rules accept that condition in place of pods, but this cluster rejects no pod for good.
        for replica_set in self.checked.safety.history.objects.all("replicasets"):
            if has(replica_set, "ReplicaFailure"):
                return f"the ReplicaSet {name(replica_set)} still reports a failure"
        problem = self.checked.find_problem()
        return problem.message if problem else ""

    def _explain_requests(self) -> str:
        if not self._work.is_done:
            return "a user still has no response"
        is_waiting = self.player and any(probe.waiting for probe in self.player.probes)
        return "the requests of a client still fail" if is_waiting else ""

    def _explain_servers(self) -> str:
        """Return which server has yet to start or to list again, or nothing."""
        if self.player and self.player.cancelled:
            self._backed_off_ms = self.world.now_ms + POLL_MS  # Its clients then need time to notice.
            return f"{min(self.player.cancelled)} has no watch of etcd"
        return next(
            (f"{each.name} does not run" for each in (*self.cluster.etcd, *self.cluster.servers) if not each.is_running), ""
        )

    def _explain_leaders(self, since_ms: int) -> str:
        """Return which component has not written its Lease since some time, or nothing."""
        waiting = {*ELECTED}
        for write in reversed(self.checked.writes):
            if self.get_time_ms(write) < since_ms:
                break
            if write.kind == "leases" and at(write.new, "spec", "holderIdentity"):
                waiting.discard(name(write.value))
        return f"{min(waiting)} has no leader" if waiting else ""

    def _is_at_rest(self) -> bool:
        return self.world.now_ms - self._find_last_change_ms() >= REST_MS

    def _find_last_change_ms(self, kinds: Collection[str] = ()) -> int:
        changes = (write for write in reversed(self.checked.writes) if (write.kind in kinds if kinds else not is_renewal(write)))
        return next(map(self.get_time_ms, changes), 0)

    def _has_taken_over(self, victims: Collection[Process]) -> bool:
        """Whether etcd and each component have a leader that needs no victim, not even as its API server or its member."""
        cluster = self.cluster
        working = {process.name for process in cluster.connections.processes.values() if process not in victims}
        serving = {server.name for server in cluster.servers if {server.name, server.store} <= working}
        leaders = [each for each in cluster.components if each.leads and each.name in working]
        led = {leader.lease for leader in leaders if leader.connection and leader.connection.server in serving}
        return led >= {*ELECTED} and any(member.is_leader and member.name in working for member in cluster.etcd)


def _waits_for_resync(stateful_set: Object) -> bool:
    """Whether a StatefulSet lacks a pod object, and deletes the claims of the pods that it removes."""
    deletes_claims = at(stateful_set, "spec", "persistentVolumeClaimRetentionPolicy", "whenScaled") == "Delete"
    return bool(deletes_claims and (at(stateful_set, "status", "replicas") or 0) < at(stateful_set, "spec", "replicas"))


def _omit_line(finding: AnyFinding) -> AnyFinding:
    """Return a finding without the line of the audit trace that it cites, since a sweep saves the story instead."""
    return finding._replace(message=re.sub(r"^line \d+: ", "", finding.message))


def is_renewal(write: Write) -> bool:
    """Return whether a write only says that its sender is alive. Such writes never end."""
    return write.kind == "leases" and at(write.old, "spec", "holderIdentity") == at(write.new, "spec", "holderIdentity")
