"""The steps of maintenance, of which procedures consist, and which stories can take between their faults."""

from enum import StrEnum
from typing import NamedTuple

ATTEMPT_S = 1.0
"""etcd applies a change of its members within this time of the step, or not at all."""


class Action(StrEnum):
    """What a step does to a machine. The value is its verb in a user's file."""

    CREATE = "create"
    """The machine is new. It has the processes of another, but none runs, and its etcd is no member."""
    ADD_LEARNER = "add-learner"
    ADD_VOTER = "add-voter"
    PROMOTE = "promote"
    MOVE_LEADER = "move-leader"
    """If its member is the leader of etcd, it hands over to another voter."""
    REMOVE_MEMBER = "remove-member"
    """The removed member exits. The other processes of its machine keep running."""
    STOP = "stop"
    START = "start"
    """A member of etcd starts only if it has been added, and then without data."""
    SET_VERSION = "set-version"
    """It restarts nothing, so it belongs between a stop and a start."""
    ADD_BACKEND = "add-backend"
    REMOVE_BACKEND = "remove-backend"
    """Balancers give its API server no new connections, as if it had failed its checks."""

    @property
    def changes_members(self) -> bool:
        """Whether it is a reconfiguration, which etcd may refuse."""
        return self in (Action.ADD_LEARNER, Action.ADD_VOTER, Action.PROMOTE, Action.REMOVE_MEMBER)

    @property
    def adds_member(self) -> bool:
        """Whether it adds a learner or a voter."""
        return self in (Action.ADD_LEARNER, Action.ADD_VOTER)

    @property
    def changes_backends(self) -> bool:
        """Whether it is about the balancers."""
        return self in (Action.ADD_BACKEND, Action.REMOVE_BACKEND)


class Step(NamedTuple):
    """One action on one machine."""

    action: Action
    host: str
    component: str | None = None
    """The process that stops, starts or gets a version, unless all of the machine do."""
    value: str = ""
    """The version to set, or the machine that a new one is like."""
    needs_api: bool = False
    """Whether the controller that takes it has to write through the endpoint first."""
    ignores_refusal: bool = False
    """Whether its procedure resumes without it if etcd never accepts it."""
    is_restart: bool = False
    """Whether this start only undoes a stop, and so repairs nothing that was lost."""

    def starts(self, component: str) -> bool:
        """Whether it starts a component on its machine."""
        return self.action is Action.START and self.component in (None, component)

    def __str__(self) -> str:
        target = f"{self.component} on {self.host}" if self.component else self.host
        return _SENTENCES[self.action].format(target, self.value)


_SENTENCES = {
    Action.CREATE: "create {}",
    Action.ADD_LEARNER: "add {} as a learner",
    Action.ADD_VOTER: "add {} as a voter",
    Action.PROMOTE: "promote {}",
    Action.MOVE_LEADER: "move the leader of etcd off {}",
    Action.REMOVE_MEMBER: "remove the member {}",
    Action.STOP: "stop {}",
    Action.START: "start {}",
    Action.SET_VERSION: "change {} to {}",
    Action.ADD_BACKEND: "add {} to the balancer",
    Action.REMOVE_BACKEND: "remove {} from the balancer",
}
