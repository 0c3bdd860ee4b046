"""Those who maintain simulated members."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial

from kubeproof.conformance.systems.etcd.simulation.members import Members, Then
from kubeproof.impl.etcd.requests import (
    AlarmAction,
    AlarmMember,
    AlarmRequest,
    AlarmResponse,
    AlarmType,
    DefragmentRequest,
    MemberAddRequest,
    MemberListRequest,
    MemberRemoveRequest,
    MembersResponse,
    MemberUpdateRequest,
    MoveLeaderRequest,
    Request,
    Response,
    StatusRequest,
    StatusResponse,
)
from kubeproof.impl.store import StoreError
from kubeproof.impl.store.requests import CompactionRequest

OPERATOR_MS = 200, 1500
"""The time between two tasks."""
ALARM_MS = 3000
"""The time between two looks for alarms."""
DEFRAGMENT_MS, DISARM_MS = 500, 2000
"""The times after a compaction at which the space is released, and alarms are disarmed."""
WRONG_URLS, URLS = ("https://etcd-new:2379",), ("https://etcd-new:2380",)
"""The peer URLs of a learner that is added, before and after its operator has noticed the mistake."""


class Operator:
    """Maintains the members until it is calm: one random task after the other, and what alarms require."""

    def __init__(self, members: Members) -> None:
        self.is_calm = False
        self._members = members
        self._stream = members.world.stream("operator")
        self._disarming = self._disarmed = 0
        """The requests to disarm an alarm, and those that have an answer. The others may still be carried out."""
        self._tasks: list[Callable[[], None]] = [
            task
            for weight, task in ((5, self._defragment), (5, self._move_leader), (2, self._change_learner))
            for _ in range(weight)
        ]
        self._wait()
        self._look_for_alarms()

    def _wait(self) -> None:
        self._members.world.after(self._stream.between(*OPERATOR_MS), self._work)

    def _work(self) -> None:
        if not self.is_calm:
            self._stream.choose(self._tasks)()
            self._wait()

    def _ask(self, request: Request, then: Then) -> None:
        """Ask any member that runs."""
        members = self._members
        place = members.running(self._stream.below(len(members.ports)))
        if place is not None:
            members.ask(place, request, then)

    def _defragment(self) -> None:
        self._ask(DefragmentRequest(), _ignore)

    def _move_leader(self) -> None:
        """Only the leader can transfer its leadership."""
        self._ask(MoveLeaderRequest(self._stream.choose(self._members.processes).id), _ignore)

    def _compact(self) -> None:
        """Forget everything before the current revision."""
        self._ask(StatusRequest(), self._compact_at)

    def _compact_at(self, status: Response | StoreError) -> None:
        if isinstance(status, StatusResponse) and status.header:
            self._ask(CompactionRequest(status.header.revision, physical=self._stream.chance(0.5)), _ignore)

    # ---- space

    def _look_for_alarms(self) -> None:
        if not self.is_calm:
            request = AlarmRequest(AlarmAction.GET, alarm=AlarmType.NOSPACE)
            self._ask(request, partial(self._free_space, self._disarming))
            self._members.world.after(ALARM_MS, self._look_for_alarms)

    def _free_space(self, before: int, answer: Response | StoreError) -> None:
        """If there are alarms, compact, defragment all members, and disarm them. `before` is `_disarming` at the request."""
        members = self._members
        if isinstance(answer, AlarmResponse) and answer.alarms and not members.is_full:
            members.is_full = before == self._disarming == self._disarmed
            self._compact()
            for place in range(len(members.ports)):
                members.world.after(DEFRAGMENT_MS, members.ask, place, DefragmentRequest(), _ignore)
            members.world.after(DISARM_MS, self._disarm, answer.alarms)

    def _disarm(self, alarms: Sequence[AlarmMember]) -> None:
        self._members.is_full = False
        self._disarming += len(alarms)
        for alarm in alarms:
            self._ask(AlarmRequest(AlarmAction.DEACTIVATE, *alarm), self._count_disarmed)

    def _count_disarmed(self, answer: Response | StoreError) -> None:
        self._disarmed += not isinstance(answer, StoreError)

    # ---- membership

    def _change_learner(self) -> None:
        """Add a learner with a wrong URL, correct it, or remove the learner, which has never started."""
        self._ask(MemberListRequest(linearizable=True), self._next_change)

    def _next_change(self, answer: Response | StoreError) -> None:
        if not isinstance(answer, MembersResponse):
            return
        new = next((each for each in answer.members if not each.is_started), None)
        if new is None:
            self._ask(MemberAddRequest(WRONG_URLS, is_learner=True), _ignore)
        elif new.peer_urls == WRONG_URLS:
            self._ask(MemberUpdateRequest(new.id, URLS), _ignore)
        else:
            self._ask(MemberRemoveRequest(new.id), _ignore)


def _ignore(_answer: Response | StoreError) -> None:
    """The task comes again."""
