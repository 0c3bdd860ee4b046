"""The system `operator-lease`: one takeover of a Lease with a user's own timers, in every order that they allow.

The time counts from the last renewal that the standby has observed. Each step is a timer of client-go's tools/leaderelection,
and the standby makes its attempt as early as it can, or after any later step of the leader. The system `election` has all of
the elector, but takes too long to run with each search of a failover. The formulas of `failover_time` are its oracle.
"""

from collections.abc import Iterator, Sequence
from fractions import Fraction
from math import floor
from typing import Literal, NamedTuple, cast

from kubeproof.conformance.explore.system import (
    Action,
    Event,
    Local,
    Message,
    Model,
    Narrated,
    Property,
    Recoverable,
    Step,
    System,
)
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.durations import parse_duration
from kubeproof.conformance.systems.election.failover_time import Timing

SYSTEM = "operator-lease"
CRASH, PAUSE, PARTITION = FAULTS = "crash", "pause", "partition"
CANDIDATES_MIN = 2
"""A further standby takes over no earlier."""
TWO_LEADERS = "two_leaders"
TAKEN_OVER = "lease_taken_over"
SENTENCES = {
    "renew": "{old} renews its Lease again within a second, which {new} cannot observe",
    CRASH: "{old} crashes",
    PAUSE: "{old} is paused, and can resume as leader at any time",
    PARTITION: "{old} is cut off from the API servers",
    "attempt": "after {now:g} s, {old} starts to renew its Lease",
    "release": "after {now:g} s, {old} reaches its renew deadline, but stays active while it tries to release its Lease",
    "exit": "after {now:g} s, {old} exits",
    "take over": "after {now:g} s, the Lease has expired, and {new} becomes leader",
}


class State(NamedTuple):
    """What the old leader does until its next timer is `due`, and whether the standby has taken over."""

    phase: Literal["leading", "paused", "sleeping", "renewing", "releasing", "exited"] = "leading"
    now: Fraction = Fraction(0)
    due: Fraction | None = None
    is_taken: bool = False

    @property
    def has_two_leaders(self) -> bool:
        """Whether the old leader is still active after the takeover."""
        return self.is_taken and self.phase != "exited"


class Move(NamedTuple):
    """A step. None has a budget or a bound, since each run has one fault and then ends."""

    name: str
    after: State
    costs: None = None
    beyond: None = None


class Takeover:
    """A leader that has one of these faults, and a standby, as one component."""

    def __init__(self, name: str, timing: Timing, kinds: Sequence[str]) -> None:
        self._name = name
        self.timing = timing
        self._kinds = kinds

    def initial(self) -> tuple[State]:
        """Return the state just after a renewal."""
        return (State(),)

    def events(self, _component: int, state: State) -> list[Event]:
        """Return an event for each move."""
        return [Event(move.name) for move in self.list_moves(state)]

    def step(self, _component: int, state: State, event: Event) -> Step:
        """Take a move."""
        return next(Step(move.after) for move in self.list_moves(state) if move.name == event.name)

    def receive(self, _component: int, _state: State, _message: Message) -> None:
        """Accept no message, as there are none."""

    def list_moves(self, state: State) -> list[Move]:
        """Return all moves of a state."""
        return [*self._generate_moves(state)]

    def _generate_moves(self, state: State) -> Iterator[Move]:
        timing = self.timing
        if state.phase == "leading":
            yield from self._generate_faults(state.now)
            if state.now + timing.retry_period < 1:  # The times in a record have whole seconds.
                yield Move("renew", State(now=state.now + timing.retry_period))
            return
        attempt = max(state.now, Fraction(floor(timing.lease_duration)), timing.retry_period)
        if not state.is_taken and (state.due is None or attempt <= state.due):
            yield Move("take over", state._replace(now=attempt, is_taken=True))
        if state.due is None:
            return
        if state.phase == "sleeping":
            yield Move("attempt", State("renewing", state.due, state.due + timing.renew_deadline, state.is_taken))
        elif state.phase == "renewing" and timing.release_on_cancel:
            timeout = min(timing.request_timeout, timing.renew_deadline)
            yield Move("release", State("releasing", state.due, state.due + timeout, state.is_taken))
        else:
            yield Move("exit", State("exited", state.due, None, state.is_taken))

    def _generate_faults(self, now: Fraction) -> Iterator[Move]:
        if CRASH in self._kinds:
            yield Move(CRASH, State("exited", now))
        if PAUSE in self._kinds:
            yield Move(PAUSE, State("paused", now))
        if PARTITION in self._kinds:
            yield Move(PARTITION, State("sleeping", now, now + self.timing.retry_period))

    def narrate(self, path: Sequence[tuple[tuple[Local, ...], Action]]) -> list[Narrated]:
        """Describe each step of a path."""
        return [self._narrate_move(action.name, cast(State, action.taken[0].step.state)) for _, action in path]

    def _narrate_move(self, name: str, after: State) -> Narrated:
        old = f"{self._name}-0"
        new = f"{self._name}-1"
        sentence = SENTENCES[name].format(old=old, new=new, now=float(after.now))
        if name in FAULTS:
            return Narrated(old, sentence, gist=sentence, fault=name)
        if name != "take over":
            return Narrated(old, sentence)
        if after.has_two_leaders:
            sentence += f", while {old} is still active"
        return Narrated(new, sentence, gist=sentence)


def find_overlap(timing: Timing) -> Fraction | None:
    """Return the longest time with two leaders in any run with a partition, or None if no run has two."""
    takeover = Takeover("", timing, (PARTITION,))
    overlaps = []
    waiting = [(State(), Fraction(0))]
    while waiting:
        state, together = waiting.pop()
        for move in takeover.list_moves(state):
            longer = together
            if state.has_two_leaders:
                longer += move.after.now - state.now
                overlaps.append(longer)
            waiting.append((move.after, longer))
    return max(overlaps, default=None)


def model(
    candidates: int = CANDIDATES_MIN,
    component: str = "operator",
    fault: str = ",".join(FAULTS),
    lease_duration: str = "15s",
    renew_deadline: str = "10s",
    retry_period: str = "2s",
    release_on_cancel: bool = False,
) -> Model:
    """Build the model. Raises InvalidInput for timers that client-go rejects."""
    if candidates < CANDIDATES_MIN:
        raise InvalidInput("size.candidates", None, f"expected a leader and a standby, got {candidates}")
    try:
        lease, renew, retry = map(parse_duration, (lease_duration, renew_deadline, retry_period))
        timing = Timing(lease, renew, retry, release_on_cancel)
    except ValueError as error:
        raise InvalidInput("options", None, str(error)) from None
    if retry < Fraction(1, 10):
        raise InvalidInput("options.retry_period", None, f"expected at least 100ms, got {retry_period}")
    kinds = fault.split(",")
    takeover = Takeover(component, timing, kinds)
    prevention = f"nothing in Kubernetes: let the targets of the writes of {component} check a fencing token"
    if PARTITION in kinds and (overlap := find_overlap(timing)) is not None:
        prevention = f"a lease duration of {floor(lease) + floor(overlap) + 1} s for {component}, unless its leader is paused"
    hazard = Property(TWO_LEADERS, f"Two replicas of {component} both act as leader.", lambda state: not state.has_two_leaders)
    return Model(
        cast(System, takeover),
        ("lease",),
        messages_max=0,
        is_whole=True,
        observable=(hazard,),
        recoverable=(Recoverable(TAKEN_OVER, "A standby that reaches the API can take over.", lambda state: state.is_taken),),
        preventions={TWO_LEADERS: prevention},
        describe=lambda state: f"{component}-0: {state.phase}, {component}-1: {'leading' if state.is_taken else 'waiting'}",
        narrate=takeover.narrate,
        faults=FAULTS,
    )


vars(model)["choices"] = {"fault": FAULTS}
vars(model)["may_be_mixed"] = ("fault",)
