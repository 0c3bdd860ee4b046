"""Members of the simulated etcd that join and leave, and the administrator who requests that.

Nothing here counts a majority for a step: the reference's server accepts or refuses it (impl/etcd/configure.py).
"""

from collections import deque
from collections.abc import Callable, Collection, Mapping, Sequence
from functools import partial
from math import inf
from typing import Any

from kubeproof.conformance.outages.inputs.faults import Fault
from kubeproof.conformance.outages.inputs.steps import ATTEMPT_S, Action, Step
from kubeproof.conformance.outages.simulation.idling import QuiescentMember
from kubeproof.conformance.systems.kubernetes.node_losses import has_majority
from kubeproof.impl.control_plane.endpoint import is_serving
from kubeproof.impl.control_plane.machine import Connections, Machine, Process
from kubeproof.impl.control_plane.messages import StoreAnswer, StoreCall
from kubeproof.impl.etcd import requests
from kubeproof.impl.etcd.member import Member, MemberOptions
from kubeproof.impl.etcd.server import EtcdServer
from kubeproof.impl.etcd.state import Disk
from kubeproof.impl.raft.types import NO_ID, Message
from kubeproof.impl.store import StoreError

HEALTH_INTERVAL_S = 5.0
"""A peer counts as connected once it has been active for so long (etcdserver/server.go, HealthInterval)."""
READ_TIMEOUT_S = 5.0
"""A peer that has gone silent stays active for so long (rafthttp/peer.go, ConnReadTimeout)."""
RETRY_S = 0.1
EARLIER_ENTRIES = 100_000
"""The log of a real cluster is long. So a learner that has died keeps nine tenths of it, which suffice for a promotion."""


class ChangingMember(QuiescentMember):
    """Runs only while it belongs to the cluster, and knows since when each peer is active, as rafthttp does."""

    cluster: Sequence[ChangingMember] = ()

    def __init__(
        self, id_: int, machine: Machine, connections: Connections, options: MemberOptions, members: Sequence[requests.Member]
    ) -> None:
        super().__init__(id_, machine, connections, options, members)
        self.urls = (f"https://{self.name}:2380",)
        self.server: EtcdServer | None = None
        """That of its latest start."""
        self._has_joined = any(member.id == id_ for member in members)
        self._active_since = {member.id: -inf for member in members if self._has_joined}
        self._heard: dict[int, float] = {}

    @property
    def endpoints(self) -> tuple[str]:
        """Its links go by its name, since it gets another id whenever it joins."""
        return (self.name,)

    def find_id(self) -> int:
        """Return the id that has its URLs in the cluster's latest list of members."""
        latest = max((peer.server for peer in self.cluster if peer.server), key=lambda server: server.applied_index)
        return next((member.id for member in latest.cluster.members if member.peer_urls == self.urls), NO_ID)

    def join(self) -> None:
        """Drop all data if it has been added as a new member, as for --initial-cluster-state=existing."""
        if (id_ := self.find_id()) not in (NO_ID, self.id):
            self.crash()
            self.id = id_
            self.disk = Disk()
            self._members = ()
            self._has_joined = True

    def start(self) -> None:
        """Start it, unless it is no member."""
        if self._has_joined:
            super().start()

    def begin(self) -> None:
        """Also publish its name, without which it does not count as started."""
        super().begin()
        member, _ = self._running()
        member.is_active = self._active_since.__contains__
        member.match = partial(_lengthen_logs, member.match)  # type: ignore[method-assign]
        self.server = member.server
        if not self._members:
            self._publish()

    def end(self) -> None:
        """Reset the streams to the peers that it reaches."""
        super().end()
        self._active_since.clear()
        for peer in self.cluster:
            if self.connections.are_linked(self.name, peer.name):
                peer._active_since.pop(self.id, None)

    def _publish(self) -> None:
        member, now_ms = self._running()
        own = member.server.cluster.member(self.id)
        if not (own and own.is_started):
            if member.server.leadership.leader:
                member.server.publish(self.name, (), now_ms)
                self._work_soon()
            self.after(RETRY_S, self._publish)

    def _tick(self) -> None:
        now = self.machine.now
        for peer in self.cluster:
            if peer.is_running and self.connections.are_linked(self.name, peer.name):
                self._active_since.setdefault(peer.id, now)
                self._heard[peer.id] = now
            elif now >= self._heard.get(peer.id, inf) + READ_TIMEOUT_S:
                self._active_since.pop(peer.id, None)
        super()._tick()

    def _is_connected(self, id_: int) -> bool:
        return self._active_since.get(id_, inf) + HEALTH_INTERVAL_S <= self.machine.now

    def _send_to_peer(self, message: Any) -> bool:
        """Send a message. A peer that knows of its removal rejects it, and then it exits (EtcdServer.Process)."""
        peer = next((peer for peer in self.cluster if peer.id == message.to), None)
        if peer is None or not self.connections.are_linked(self.name, peer.name):
            return False
        if isinstance(message, Message) and peer.member and self.id in peer.member.server.cluster.removed:
            self.after(0, self._leave)
            return False
        return super()._send_to_peer(message)

    def _hand_over(self, member: Member) -> None:
        super()._hand_over(member)
        if member.server.stopped:
            self.after(0, self._leave)

    def _leave(self) -> None:
        self._has_joined = False
        self.crash()

    def _is_quorum(self, ids: Collection[int]) -> bool:
        """Whether some members agree on the voters, are a majority of them, and are not about to get another leader."""
        members = [peer.member for peer in self.cluster if peer.member and peer.id in ids]
        voters = self._running()[0].server.cluster.voters
        if any(member.server.cluster.voters != voters or member.node.raft.lead_transferee for member in members):
            return False
        return has_majority(sum(voter.id in ids for voter in voters), len(voters))


def _lengthen_logs(match: Callable[[], Mapping[int, int]]) -> dict[int, int]:
    return {id_: index and index + EARLIER_ENTRIES for id_, index in match().items()}


class Administrator(Process):
    """Takes steps one after the other. A request to etcd is repeated until it succeeds or the time of its step is up."""

    def __init__(
        self,
        machine: Machine,
        connections: Connections,
        members: Mapping[str, ChangingMember],
        complete: Callable[[Step, bool], None],
    ) -> None:
        """`complete` does the part of a step that is no request to etcd, and learns whether that was accepted."""
        super().__init__("administrator", machine, connections)
        self.refused: list[Fault] = []
        self.unanswered: set[Fault] = set()
        """The steps whose last request has no response."""
        self._members = members
        self._complete = complete
        self._queue: deque[tuple[Fault, Step, float]] = deque()
        self._number = 0
        """That of the current step. Responses and timers of earlier ones are ignored."""

    @property
    def is_busy(self) -> bool:
        """Whether a step has not ended yet."""
        return bool(self._queue)

    def take(self, planned: Fault) -> None:
        """Take a step as soon as those before it have ended."""
        assert planned.step
        self._queue.append((planned, planned.step, self.machine.now + ATTEMPT_S))
        if len(self._queue) == 1:
            self._begin_step()

    def receive(self, message: StoreAnswer) -> None:
        """Take the response of a member."""
        if message.number != self._number:
            return
        self.unanswered.discard(self._queue[0][0])
        if isinstance(message.answer, StoreError):
            self.after(RETRY_S, self._request, message.number)
        else:
            self._end_step()

    def _begin_step(self) -> None:
        _, step, deadline = self._queue[0]
        if step.host in self._members and (step.action.changes_members or step.action is Action.MOVE_LEADER):
            self.after(max(RETRY_S, deadline - self.machine.now), self._time_out, self._number)
            self._request(self._number)
        else:
            self._end_step()

    def _end_step(self, *, is_accepted: bool = True) -> None:
        self._number += 1
        self._complete(self._queue.popleft()[1], is_accepted)
        if self._queue:
            self._begin_step()

    def _time_out(self, number: int) -> None:
        if number == self._number:
            self.refused.append(self._queue[0][0])
            self._end_step(is_accepted=False)

    def _request(self, number: int) -> None:
        if number != self._number:
            return
        planned, step, _ = self._queue[0]
        target = self._members[step.host]
        serving = [member for member in self._members.values() if is_serving(member, self.name)]
        others = [member for member in serving if member is not target]
        if step.action is Action.MOVE_LEADER:
            if target.is_leader and target in serving and others:
                self.send(target.name, StoreCall(self.name, number, requests.MoveLeaderRequest(others[-1].id)))
            else:
                self._end_step()
        elif serving:
            # A member that removes itself may exit before it responds.
            member = max(others or serving, key=lambda member: member.is_leader)
            self.unanswered.add(planned)
            self.send(member.name, StoreCall(self.name, number, _make_request(step.action, target)))
        else:
            self.after(RETRY_S, self._request, number)


def _make_request(action: Action, target: ChangingMember) -> requests.Request:
    if action is Action.PROMOTE:
        return requests.MemberPromoteRequest(target.find_id())
    if action is Action.REMOVE_MEMBER:
        return requests.MemberRemoveRequest(target.find_id())
    return requests.MemberAddRequest(target.urls, is_learner=action is Action.ADD_LEARNER)
