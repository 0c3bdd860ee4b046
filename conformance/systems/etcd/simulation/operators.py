"""The administrator of a simulated etcd cluster, who does maintenance while clients and faults are active.

At random it defragments a member, transfers the leadership, or adds, updates and removes a learner. It also polls for the alarm
NOSPACE, and then compacts, defragments and disarms it. Some documented bugs of etcd occur only during such operations.
"""

from collections.abc import Callable, Sequence
from functools import partial

from kubeproof.conformance.systems.etcd.simulation.members import Members, ResponseCallback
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

TASK_INTERVAL_MS = 200, 1500
"""The time between two tasks."""
ALARM_MS = 3000
"""The interval at which alarms are polled."""
DEFRAGMENT_MS = 500
DISARM_MS = 2000
"""The times after a compaction at which the space is released, and alarms are disarmed."""
WRONG_URLS = ("https://etcd-new:2379",)
URLS = ("https://etcd-new:2380",)
"""The peer URLs of a new learner, before and after the administrator has noticed the mistake."""


class Administrator:
    """Runs one random task after the other, and handles alarms, until the simulation sets `is_calm`."""

    def __init__(self, members: Members) -> None:
        self.is_calm = False
        self._members = members
        self._stream = members.world.stream("operator")
        self._disarming = self._disarmed = 0
        """The numbers of requests to disarm an alarm, and of those that have succeeded. The others may still take effect."""
        self._tasks: list[Callable[[], None]] = [self._defragment] * 5 + [self._move_leader] * 5 + [self._change_learner] * 2
        self._wait()
        self._poll_alarms()

    def _wait(self) -> None:
        self._members.world.after(self._stream.between(*TASK_INTERVAL_MS), self._work)

    def _work(self) -> None:
        if not self.is_calm:
            self._stream.choose(self._tasks)()
            self._wait()

    def _send(self, request: Request, then: ResponseCallback) -> None:
        """Send a request to any running member."""
        members = self._members
        index = members.find_running(self._stream.below(len(members.ports)))
        if index is not None:
            members.send(index, request, then)

    def _defragment(self) -> None:
        self._send(DefragmentRequest(), _ignore)

    def _move_leader(self) -> None:
        """Request a transfer of the leadership. It succeeds only if the request happens to reach the leader."""
        self._send(MoveLeaderRequest(self._stream.choose(self._members.processes).id), _ignore)

    def _compact(self) -> None:
        """Compact everything before the current revision."""
        self._send(StatusRequest(), self._compact_at)

    def _compact_at(self, status: Response | StoreError) -> None:
        if isinstance(status, StatusResponse) and status.header:
            self._send(CompactionRequest(status.header.revision, physical=self._stream.chance(0.5)), _ignore)

    # ---- space

    def _poll_alarms(self) -> None:
        if not self.is_calm:
            request = AlarmRequest(AlarmAction.GET, alarm=AlarmType.NOSPACE)
            self._send(request, partial(self._free_space, self._disarming))
            self._members.world.after(ALARM_MS, self._poll_alarms)

    def _free_space(self, before: int, response: Response | StoreError) -> None:
        """If there are alarms, compact, defragment all members, and disarm them. `before` is `_disarming` at the request."""
        members = self._members
        if isinstance(response, AlarmResponse) and response.alarms and not members.is_full:
            # The alarm is certain to be still raised only if no request to disarm it was sent meanwhile, or is in flight.
            members.is_full = before == self._disarming == self._disarmed
            self._compact()
            for index in range(len(members.ports)):
                members.world.after(DEFRAGMENT_MS, members.send, index, DefragmentRequest(), _ignore)
            members.world.after(DISARM_MS, self._disarm, response.alarms)

    def _disarm(self, alarms: Sequence[AlarmMember]) -> None:
        self._members.is_full = False
        self._disarming += len(alarms)
        for alarm in alarms:
            self._send(AlarmRequest(AlarmAction.DEACTIVATE, *alarm), self._count_disarmed)

    def _count_disarmed(self, response: Response | StoreError) -> None:
        if not isinstance(response, StoreError):
            self._disarmed += 1

    # ---- membership

    def _change_learner(self) -> None:
        """Add a learner with a wrong URL, correct it, or remove the learner, which has never started."""
        self._send(MemberListRequest(linearizable=True), self._send_next_change)

    def _send_next_change(self, response: Response | StoreError) -> None:
        if not isinstance(response, MembersResponse):
            return
        learner = next((member for member in response.members if not member.is_started), None)
        if learner is None:
            self._send(MemberAddRequest(WRONG_URLS, is_learner=True), _ignore)
        elif learner.peer_urls == WRONG_URLS:
            self._send(MemberUpdateRequest(learner.id, URLS), _ignore)
        else:
            self._send(MemberRemoveRequest(learner.id), _ignore)


def _ignore(_response: Response | StoreError) -> None:
    """Ignore the outcome of a task, which will be tried again anyway."""
