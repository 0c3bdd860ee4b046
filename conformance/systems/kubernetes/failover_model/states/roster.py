"""The machines of etcd during maintenance by hand, and what each step makes of them. Searches have only a count of lost ones.

The checks of a reconfiguration are those of the reference (impl/etcd/configure.py). There is no time, so etcd has noticed each
failure, and a learner that has started has caught up.
"""

from collections.abc import Iterator
from enum import StrEnum
from typing import Literal, NamedTuple, cast

from kubeproof.conformance.systems.kubernetes.node_losses import has_majority

NEW_MACHINES_MAX = 3


class Action(StrEnum):
    """The name of a move. conformance/outages has the same steps with times, but is a layer above, and their oracle."""

    BEGIN = "begin maintenance"
    CREATE = "create a machine"
    ADD_LEARNER = "add a learner"
    ADD_VOTER = "add a voter"
    PROMOTE = "promote a learner"
    MOVE_LEADER = "move the leader"
    REMOVE_MEMBER = "remove a member"
    STOP = "stop a machine"
    START = "start a machine"
    ADD_BACKEND = "add a backend"
    REMOVE_BACKEND = "remove a backend"
    LOSE = "lose a machine"


class Change(NamedTuple):
    """An action on the machine at some position, with etcd's error if it refuses."""

    action: Action
    position: int = 0
    refusal: str = ""


class Machine(NamedTuple):
    """A machine with its member of etcd, if it has one."""

    status: Literal["running", "stopped", "lost"] = "running"
    role: Literal["voter", "learner"] | None = "voter"
    has_joined: bool = True
    """Whether its member has started since it was added."""
    is_backend: bool = True

    @property
    def runs_member(self) -> bool:
        """Whether its etcd is up."""
        return self.status == "running" and self.has_joined

    @property
    def votes(self) -> bool:
        """Whether it counts for a quorum, and serves an API server."""
        return self.runs_member and self.role == "voter"


class Roster(NamedTuple):
    """The machines by their positions. If etcd `is_stacked`, each also has an API server, which uses only its own member."""

    machines: tuple[Machine, ...]
    is_stacked: bool
    leader: int | None = 0
    """None without a quorum."""

    @property
    def voters(self) -> list[Machine]:
        """The machines of all voters, also of those that are down."""
        return [machine for machine in self.machines if machine.role == "voter"]

    @property
    def accepts_writes(self) -> bool:
        """Whether etcd has a quorum, and the balancer an API server that reaches it."""
        return self.leader is not None and any(machine.votes and machine.is_backend for machine in self.machines)

    def list_changes(self, founders: int) -> Iterator[Change]:
        """Yield all that an administrator can try, and the loss of each machine."""
        if len(self.machines) < founders + NEW_MACHINES_MAX:
            yield Change(Action.CREATE, len(self.machines))
        for position, machine in enumerate(self.machines):
            for action in _list_reconfigurations(machine):
                yield Change(action, position, self._find_refusal(action, position))
            if position == self.leader != self.elect().leader:
                yield Change(Action.MOVE_LEADER, position)
            if machine.status == "stopped" or (machine.status == "running" and machine.role and not machine.has_joined):
                yield Change(Action.START, position)
            if machine.status == "running":
                yield Change(Action.STOP, position)
            if machine.status != "lost":
                if self.is_stacked:
                    yield Change(Action.REMOVE_BACKEND if machine.is_backend else Action.ADD_BACKEND, position)
                yield Change(Action.LOSE, position)

    def apply(self, change: Change) -> Roster:
        """Return the roster after a change, and after the election that this needs."""
        if change.refusal:
            return self
        if change.action is Action.MOVE_LEADER:
            return self.elect()
        machines = [*self.machines]
        if change.action is Action.CREATE:
            machines.append(Machine("stopped", None, has_joined=False))
        else:
            machines[change.position] = _change_machine(machines[change.position], change.action)
        return self._replace(machines=tuple(machines))._elect_from(self.leader or 0)

    def elect(self) -> Roster:
        """Return the roster in which the next voter is the leader."""
        return self._elect_from((self.leader or 0) + 1)

    def _elect_from(self, first: int) -> Roster:
        voting = [position for position, machine in enumerate(self.machines) if machine.votes]
        if not has_majority(len(voting), len(self.voters)):
            return self._replace(leader=None)
        return self._replace(leader=min(voting, key=lambda position: position < first))

    def _find_refusal(self, action: Action, position: int) -> str:
        """Return the error with which the reference's leader responds, if any. The ids of members are their positions plus 1."""
        # No search needs etcd, which takes a while to import.
        from kubeproof.impl.etcd import configure, encoding, errors, requests
        from kubeproof.impl.etcd.consensus import Consensus
        from kubeproof.impl.etcd.membership import RaftCluster
        from kubeproof.impl.store import Backend, Options, StoreError

        if self.leader is None:
            return str(errors.ErrTimeout())
        cluster = RaftCluster(Backend(Options().batch_limit))
        for id_, machine in enumerate(self.machines, 1):
            if machine.role:
                member = requests.Member(id_, str(id_) if machine.has_joined else "", is_learner=machine.role == "learner")
                cluster.apply(configure.added(member), requests.ConfChangeContext(member))
        request: requests.MembershipRequest = requests.MemberAddRequest(("https://new:2380",), action is Action.ADD_LEARNER)
        if action is Action.PROMOTE:
            request = requests.MemberPromoteRequest(position + 1)
        elif action is Action.REMOVE_MEMBER:
            request = requests.MemberRemoveRequest(position + 1)
        try:
            change = configure.conf_change(request, 1, self.leader + 1, cluster, cast(Consensus, _Peers(self)), 0, strict=True)
            cluster.validate(change, encoding.decode(change.context))
        except StoreError as error:
            return str(error)
        return ""


class _Peers:
    """The part of `Consensus` that the checks read."""

    def __init__(self, roster: Roster) -> None:
        self._machines = dict(enumerate(roster.machines, 1))

    def is_connected(self, member: int) -> bool:
        return self._machines[member].runs_member

    is_active = is_connected

    def match(self) -> dict[int, int]:
        # The leader keeps the progress of a learner that has died, and so still promotes it.
        return {id_: int(machine.has_joined) for id_, machine in self._machines.items()}


def _list_reconfigurations(machine: Machine) -> Iterator[Action]:
    if machine.role == "learner":
        yield Action.PROMOTE
    if machine.role:
        yield Action.REMOVE_MEMBER
    elif machine.status != "lost":
        yield from (Action.ADD_LEARNER, Action.ADD_VOTER)


def _change_machine(machine: Machine, action: Action) -> Machine:
    return {
        Action.ADD_LEARNER: machine._replace(role="learner"),
        Action.ADD_VOTER: machine._replace(role="voter"),
        Action.PROMOTE: machine._replace(role="voter"),
        Action.REMOVE_MEMBER: machine._replace(role=None, has_joined=False),
        Action.STOP: machine._replace(status="stopped"),
        Action.START: machine._replace(status="running", has_joined=machine.role is not None),
        Action.ADD_BACKEND: machine._replace(is_backend=True),
        Action.REMOVE_BACKEND: machine._replace(is_backend=False),
        Action.LOSE: machine._replace(status="lost"),
    }[action]
