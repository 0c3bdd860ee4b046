"""The second part of a run: no message is lost, and all timeouts follow a simulated clock.

The calm also does what Raft expects of an application and its administrator. It finishes writes, reports the fate of snapshots,
takes a snapshot for a new member, and shuts down removed members once the others no longer need their votes.
"""

from collections.abc import Callable
from itertools import count
from math import ceil
from random import Random

from kubeproof.conformance.nodes.long_runs.cluster import Cluster
from kubeproof.conformance.nodes.long_runs.features import MEMBERS_MAX
from kubeproof.conformance.nodes.long_runs.members import SNAPSHOT, TICK, View
from kubeproof.conformance.nodes.long_runs.properties import Failed
from kubeproof.conformance.nodes.long_runs.stalls import explain_stall, is_behind
from kubeproof.conformance.nodes.long_runs.steps import Packet
from kubeproof.conformance.nodes.long_runs.storm import WORK
from kubeproof.conformance.nodes.node import PROPOSE, Event
from kubeproof.conformance.systems.raft.model.member import COMPACT, REPORT_SNAPSHOT

FIRST_LABEL = 10_000
"""The steps of a storm have lower labels."""
RANDOM_TIMEOUTS = 6
TURN_TIMEOUTS = 10
"""Random timeouts elect a leader only by chance. So after the first few, each voter gets a turn with a faster clock."""
TIMEOUTS_MAX = RANDOM_TIMEOUTS + MEMBERS_MAX * TURN_TIMEOUTS
SWEEPS_PER_TIMEOUT_MIN = 10
SLOWDOWN = 4
RETRY_TICKS = 5
PACKETS_MAX = 2000
WORK_MAX = 5000
RECENT_STEPS = 100


class Calm:
    """A cluster under a clock. Its methods raise Failed."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.random = Random(f"calm {cluster.features.seed}")
        self.labels = count(FIRST_LABEL)
        self.running = frozenset(cluster.views)
        self.cut_off: frozenset[int] = frozenset()
        """The members that reach only each other."""
        self.leader = 0
        """The leader with which the cluster has last converged."""
        self.timeout = cluster.library.election_ticks
        self._sweeps = cluster.features.sweeps * ceil(SWEEPS_PER_TIMEOUT_MIN / self.timeout)
        self._idle: dict[int, View] = {}
        cluster.flight = []

    def take(self, number: int, event: Event) -> int:
        """Take an event, and return its label."""
        label = next(self.labels)
        self.cluster.take(number, event, label)
        return label

    def wait(self, ticks: int, is_done: Callable[[], bool] = lambda: False) -> bool:
        """Let time pass until a condition holds. Return whether it does."""
        for _ in range(ticks):
            if is_done():
                return True
            self.tick()
        return is_done()

    def converge(self) -> None:
        """Demand that a leader commits a new command, and that all its members that it reaches apply it."""
        cluster = self.cluster
        start = len(cluster.history)
        proposed: set[object] = set()
        next_proposal = 0
        recent = start
        for now in range(TIMEOUTS_MAX * self.timeout):
            reachable = self.running - self.cut_off
            if now == (TIMEOUTS_MAX - TURN_TIMEOUTS) * self.timeout:
                recent = len(cluster.history)
            leader = cluster.find_leader(reachable)
            if not leader:
                self.tick(self._choose_favourite(now))
                continue
            view = cluster.views[leader]
            commands = [entry.index for entry in view.state.log if entry.data in proposed and entry.term == view.state.term]
            if commands and self._has_converged(leader, commands[0]):
                self.leader = leader
                return
            # A member of tikv's raft that has requested a snapshot waits until the leader's log is as long as its own.
            is_short = now > RETRY_TICKS and any(cluster.views[peer.node].last[1] > view.last[1] for peer in view.state.progress)
            if (is_short or (not commands and now >= next_proposal)) and view.offers(PROPOSE):
                proposed.add(f"p{self.take(leader, Event(PROPOSE))}")
                next_proposal = now + RETRY_TICKS
            if now % RETRY_TICKS == RETRY_TICKS - 1:
                self._renew_snapshot(leader)
            self.tick()
        raise explain_stall(cluster, self.running - self.cut_off, cluster.history[start:], cluster.history[recent:], proposed)

    def _has_converged(self, leader: int, index: int) -> bool:
        view = self.cluster.views[leader]
        is_stuck_joint = view.membership.outgoing and not self.cluster.features.options.get("explicit")
        if view.state.commit_index < view.last[1] or is_stuck_joint or self.running - self.cut_off - view.membership.everyone:
            return False
        members = [self.cluster.views[number] for number in view.membership.everyone - self.cut_off]
        return not any(is_behind(member, view) or member.applied < index for member in members)

    def _choose_favourite(self, now: int) -> int:
        turn = (now // self.timeout - RANDOM_TIMEOUTS) // TURN_TIMEOUTS
        if turn < 0:
            return 0
        views = self.cluster.views
        voters = [number for number in sorted(self.running - self.cut_off) if views[number].membership.has_vote(number)]
        voters.sort(key=lambda number: views[number].last, reverse=True)
        return voters[turn % len(voters)] if voters else 0

    def _renew_snapshot(self, leader: int) -> None:
        """Replace a snapshot from before a member has joined, which that member rightly refuses."""
        views = self.cluster.views
        recipients = {step.member for step in self.cluster.history[-RECENT_STEPS:] if step.name == SNAPSHOT}
        if any(number not in views[number].membership.everyone for number in recipients) and views[leader].offers(COMPACT):
            self.take(leader, Event(COMPACT))

    # ---- the clock

    def tick(self, favourite: int = 0) -> None:
        """Advance the clock of each running member, and deliver messages. Only the `favourite` has a clock at full speed."""
        cluster = self.cluster
        leader = cluster.find_leader()
        order = sorted(self.running, key=lambda number: (number != leader, number))
        ticking = [number for number in order if favourite in (0, number) or self.random.random() < 1 / SLOWDOWN]
        for _ in range(self._sweeps):
            for number in order:
                self._visit(number, ticks=number in ticking)
            self._finish_work()
            cluster.flight = [packet for packet in cluster.flight if packet.message.to in self.running]
            if not cluster.flight:
                break
            ticking = []
        if len(cluster.flight) > PACKETS_MAX:
            message = f"{len(cluster.flight):,} messages are in flight, such as {cluster.flight[-1].message.type}"
            raise Failed("members_catch_up", "messages multiply", message)
        self._retire()

    def _visit(self, number: int, *, ticks: bool) -> None:
        """Give a member its tick, and then the messages that are in flight to it."""
        cluster = self.cluster
        causes: list[Event | Packet] = [Event(TICK, self.random.randrange(self.timeout, 2 * self.timeout))] if ticks else []
        if arrived := [packet for packet in cluster.flight if packet.message.to == number]:
            cluster.flight = [packet for packet in cluster.flight if packet.message.to != number]
            causes += [packet for packet in arrived if (number in self.cut_off) == (packet.sender in self.cut_off)]
        if causes:
            cluster.step(number, causes, self.labels)

    def _finish_work(self) -> None:
        for number in sorted(self.running):
            view = self.cluster.views[number]
            if self._idle.get(number) is view:
                continue
            last_step = len(self.cluster.history) + WORK_MAX
            while work := next((event for event in view.events if event.name in WORK), None):
                if len(self.cluster.history) >= last_step:
                    message = f"member {number} still has work after {WORK_MAX:,} events such as {work.name}"
                    raise Failed("members_catch_up", "a member's work never ends", message)
                self.take(number, work)
                view = self.cluster.views[number]
            if view.offers(REPORT_SNAPSHOT):
                self._report_snapshots(number)
            else:
                self._idle[number] = view

    def _report_snapshots(self, number: int) -> None:
        """Report a failure for each snapshot that is neither in flight nor acknowledged."""
        cluster = self.cluster
        pending = {packet.message.to for packet in cluster.flight if packet.message.purpose == SNAPSHOT}
        pending |= {packet.sender for packet in cluster.flight if packet.message.acknowledges}
        for peer in sorted(cluster.views.keys() - pending):
            report = Event(REPORT_SNAPSHOT, f"{peer} failed")
            if report in cluster.views[number].events:
                self.take(number, report)

    def _retire(self) -> None:
        """Start the members that the leader has added, and shut down the others once a quorum knows that they are removed."""
        views = self.cluster.views
        leader = self.cluster.find_leader(self.running - self.cut_off)
        if not leader:
            return
        state = views[leader].state
        membership = views[leader].membership
        self.running |= membership.everyone
        if self.running <= membership.everyone | {leader} or state.commit_index < state.log[-1].index:
            return
        informed = [number for number in membership.electorate if not is_behind(views[number], views[leader])]
        if membership.is_quorum(informed):
            self.running = membership.everyone | {leader} | self.cut_off
            self.cluster.flight = [packet for packet in self.cluster.flight if packet.sender in self.running]
