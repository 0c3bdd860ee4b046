"""A simulated cloud. It is slow, fails, or shows an old state when its Behaviour says so; nothing is random."""

from typing import Any, NamedTuple

from kubeproof.impl.cloud.calls import Change, EnsureLoadBalancer, GetLoadBalancer, Read
from kubeproof.impl.cloud.resources import Resources


class Behaviour(NamedTuple):
    """How the cloud answers. `refused` are names of calls, such as CreateRoute.

    A change takes effect after `slow_s`; until then, the same call is answered by a Refusal with the time that is left.
    A read shows the state of `stale_s` ago, but load balancers as they are: Kubernetes leaves behind those that it is not shown.
    """

    refused: frozenset[str] = frozenset()
    slow_s: float = 0
    stale_s: float = 0


class Refusal(NamedTuple):
    """The answer to a call that has failed, or is not done yet: then `after_s` says when to call again."""

    message: str
    after_s: float | None = None


class State(NamedTuple):
    """A cloud at one time."""

    resources: Resources = Resources()
    behaviour: Behaviour = Behaviour()
    past: tuple[tuple[float, Resources], ...] = ()
    """Former resources, each with the time of its end."""
    begun: tuple[tuple[float, Change], ...] = ()
    """Changes that are not done yet, each with the time when it will be. They are done in the order of their beginning."""


def answer(state: State, call: Read | Change, now: float) -> tuple[State, Any]:
    """The cloud after a call, and the answer: what a read finds, the result of a change, or a Refusal."""
    state = advanced(state, now)
    name = type(call).__name__
    if name in state.behaviour.refused:
        return state, Refusal(f"the cloud refuses {name}")
    if isinstance(call, Read):
        return state, call.read(_shown(state, call, now))
    planned, last = _planned(state), state.begun[-1][0] if state.begun else now
    due = next((time for time, each in state.begun if each == call), None)
    if due is None and call.change(planned) != planned:
        due = max(last, now + state.behaviour.slow_s)
        state = advanced(state._replace(begun=(*state.begun, (due, call))), now)
    if (due or last) > now:
        return state, Refusal(f"{name} is not done yet", (due or last) - now)
    return state, call.list_ingress(state.resources) if isinstance(call, EnsureLoadBalancer) else state.resources


def advanced(state: State, now: float) -> State:
    """The cloud after the changes that are done by now, whether anybody waits for them or not."""
    while state.begun and state.begun[0][0] <= now:
        (time, call), *begun = state.begun
        state = changed(state._replace(begun=tuple(begun)), call.change(state.resources), time)
    return state


def changed(state: State, resources: Resources, now: float) -> State:
    """The cloud with other resources. The former ones are kept as long as a read may show them."""
    if resources == state.resources:
        return state
    past = (*state.past, (now, state.resources)) if state.behaviour.stale_s else ()
    return state._replace(resources=resources, past=tuple(each for each in past if each[0] > now - state.behaviour.stale_s))


def _shown(state: State, call: Read, now: float) -> Resources:
    """The resources as a read shows them. A load balancer is there from the start of its creation to the end of its deletion."""
    if isinstance(call, GetLoadBalancer):
        planned = _planned(state)
        return planned if call.read(planned) else state.resources
    time = now - state.behaviour.stale_s
    return next((resources for end, resources in state.past if end > time), state.resources)


def _planned(state: State) -> Resources:
    """The resources when all that has begun is done."""
    resources = state.resources
    for _, call in state.begun:
        resources = call.change(resources)
    return resources


class Cloud:
    """A cloud that goes on. `changes` are all calls that would change something, refused ones included."""

    def __init__(self, resources: Resources = Resources(), behaviour: Behaviour = Behaviour()) -> None:  # noqa: B008
        self.state = State(resources, behaviour)
        self.changes: list[Change] = []

    def answer(self, call: Read | Change, now: float) -> Any:
        """Answer a call."""
        if not isinstance(call, Read):
            self.changes.append(call)
        self.state, result = answer(self.state, call, now)
        return result

    def set(self, now: float, behaviour: Behaviour | None = None, **resources: Any) -> None:
        """Change the behaviour, or some of the resources, as an operator of the cloud does."""
        self.state = advanced(self.state, now)
        if behaviour:
            self.state = self.state._replace(behaviour=behaviour)
        self.state = changed(self.state, self.state.resources._replace(**resources), now)
