"""The processes of a component. Any number of them act at once, since a former leader may not know that it has lost its Lease.

Declare the state first, then the actions, and then call `close`. A pause needs no action: it is a time in which a process takes
no step.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

from kubeproof.models.environment.caches import Cache
from kubeproof.models.environment.events import Handler, declare_event
from kubeproof.models.environment.requests import Requests
from kubeproof.models.hypotheses import KNOWN_OUTCOMES, ONE_WRITER
from kubeproof.models.logic import (
    ANY,
    Action,
    Formula,
    Function,
    LanguageError,
    Liveness,
    Relation,
    Specification,
    exists,
    forall,
)
from kubeproof.models.logic.formulas import Sort, Symbol, Variable, conjunction, number
from kubeproof.models.logic.rewriting import closed, make_arguments, symbols_of
from kubeproof.models.logic.specification import Kind, Property

HAS_LED = "has_led"
"""Each specification on the environment has a relation of this name."""


class Environment:
    """Adds processes, caches and requests to the specification of a component.

    An element of `process` is one run: after a restart it counts as another one. `stored` are the symbols of the store and the
    cloud. `leads` is the name of the relation which says that a process acts.
    """

    def __init__(self, spec: Specification, process: Sort, stored: Sequence[Symbol], leads: str = "leads") -> None:
        self._spec = spec
        self._process = process
        self.stored = tuple(stored)
        self.leads = spec.relation(leads, process, says="the process acts as leader, whether or not it still holds the Lease")
        self.has_led = spec.relation(HAS_LED, process, ghost=True, says="the process has acted as leader at some time")
        self.caches: list[Cache] = []
        self._requests: list[Requests] = []
        self._memory: list[Relation | Function] = []
        self._starts: list[Action] = []
        self._stops: list[Action] = []
        self._timeouts: list[Action] = []
        self._decisions: list[Action] = []
        self._start_empty(self.leads)
        self._start_empty(self.has_led)
        spec.in_use(process, self.has_led)
        c = Variable("c", process)
        self._add_invariant(Property("leader_has_led", Kind.INVARIANT, "", (c,), self.leads(c) >> self.has_led(c)))

    # ---- state

    def relation(self, name: str, *sorts: Sort, says: str) -> Relation:
        """Declare a relation in the memory of each process, which is its first argument. A new process has it empty."""
        relation = self._spec.relation(name, self._process, *sorts, says=says)
        self._start_empty(relation)
        self._memory.append(relation)
        return relation

    def integer(self, name: str, *sorts: Sort, says: str) -> Function:
        """Declare a counter in the memory of each process, which is its first argument. A new process has it at zero."""
        counter = self._spec.integer(name, self._process, *sorts, says=says)
        place = make_arguments(counter)
        self._spec.init(name, closed(place, counter(*place) == 0))
        self._memory.append(counter)
        return counter

    def cache(
        self,
        name: str,
        fields: Mapping[Any, Callable[..., Any]],
        *,
        was_stored: Callable[..., Formula],
        is_not_older: Callable[..., Formula],
    ) -> Cache:
        """Declare a cache of each process. `Cache` explains the arguments."""
        cache = Cache(self._spec, self.leads, name, fields, was_stored, is_not_older)
        self._add_invariant(cache.state_invariant())
        self.caches.append(cache)
        return cache

    def requests(self, name: str, *sorts: Sort, says: str, applies_once: bool = False) -> Requests:
        """Declare a kind of request. It `applies_once` if a UID or a resourceVersion makes a second, equal one void."""
        requests = Requests(self._spec, self._spec.relation(name, *sorts, says=says), None)
        self._start_empty(requests.in_flight)
        if not applies_once:
            requests.repeated = self._spec.relation(f"{name}_twice", *sorts, ghost=True, says="several such are in flight")
            self._start_empty(requests.repeated)
        self._requests.append(requests)
        return requests

    def _start_empty(self, relation: Relation) -> None:
        place = make_arguments(relation)
        self._spec.init(relation.name, closed(place, ~relation(*place)))

    def _add_invariant(self, invariant: Property) -> None:
        self._spec.properties[invariant.name] = invariant

    # ---- actions, whose first parameter is the process

    def start(self, handler: Handler) -> Action:
        """Declare that a process becomes leader (decorator). It lists all objects, and remembers only what the handler sets."""
        action = declare_event(self._spec, handler)
        process = action.parameters[0]
        action.require(~self.has_led(process), "new_process")
        action.assume(ONE_WRITER, ~exists(self._process, self.leads), "no_other_leader")
        action.assume(ONE_WRITER, conjunction(*(requests.have_ended() for requests in self._requests)), "no_late_write")
        action.add(self.leads, process)
        action.add(self.has_led, process)
        for cache in self.caches:
            cache.list_all(action, process)
        for symbol in self._memory:
            if symbol not in action.updates:
                _forget(action, symbol, process)
        self._starts.append(action)
        return action

    def stop(self, handler: Handler) -> Action:
        """Declare that a process crashes, or exits because it has lost its Lease (decorator). Its requests stay in flight."""
        action = declare_event(self._spec, handler)
        action.remove(self.leads, action.parameters[0])
        self._stops.append(action)
        return action

    def decision(self, handler: Handler) -> Action:
        """Declare a step that a process takes by what it knows (decorator). It reaches the store only by requests."""
        action = self._spec.action(handler)
        action.require(self.leads(action.parameters[0]), self.leads.name)
        self._decisions.append(action)
        return action

    def timeout(self, handler: Handler) -> Action:
        """Declare that a process takes a request for failed, although that was or may yet be applied (decorator).

        A component without memory may omit it, or leave it empty.
        """
        action = self.decision(handler)
        action.violate(KNOWN_OUTCOMES)
        action.may_change_nothing = True
        self._timeouts.append(action)
        return action

    def close(self) -> None:
        """Raise LanguageError if the specification is safer than this environment."""
        for problem in (*self._list_missing_events(), *self._list_shortcuts()):
            raise LanguageError(f"{self._spec.name}: {problem}")

    def _list_missing_events(self) -> Iterator[str]:
        if not (self._starts and self._stops):
            yield "expected actions for a start and a stop"
        if not self._timeouts and self._has_memory():
            yield "expected an action for a timeout, since the processes have a memory"
        for cache in self.caches:
            if cache.any_delivery is None:
                yield f"expected an action for a delivery to {cache.name}"
        for requests in self._requests:
            if not (requests.arrivals and requests.rejections):
                yield f"expected actions for the arrival and the rejection of {requests.in_flight.name}"

    def _has_memory(self) -> bool:
        """Whether a decision leaves a trace in its process. If none does, each can be repeated, as after a lost response."""
        in_flight = {requests.in_flight for requests in self._requests}
        changed = [symbol for action in self._decisions for symbol in action.updates]
        return any(not symbol.ghost and symbol not in in_flight for symbol in changed)

    def _list_shortcuts(self) -> Iterator[str]:
        """Name each way in which a decision reaches the store directly. scope/reads.py accounts for the guards."""
        stored = frozenset(self.stored)
        for action in self._decisions:
            for symbol, update in action.updates.items():
                if symbol in stored:
                    yield f"{action.name} changes {symbol.name}; expected a request"
                if not symbol.ghost and not stored.isdisjoint(symbols_of(update.body)):
                    yield f"{action.name} computes {symbol.name} from the store; expected a cache"
        for action in self._timeouts:
            if any(requests.in_flight in action.updates for requests in self._requests):
                yield f"{action.name} changes the requests in flight, which outlive a timeout"

    # ---- for proofs

    def list_unstored(self) -> list[Symbol]:
        """Return the state of the processes and of the network."""
        cached = [symbol for cache in self.caches for symbol in cache.fields]
        return [*dict.fromkeys([self.leads, *self._memory, *cached, *(requests.in_flight for requests in self._requests)])]

    def end_failovers(self, live: Liveness, name: str = "leader") -> Any:
        """Assume that one process remains, and that no more responses are lost. Return a variable for that process.

        The requests that former leaders have left in flight may still be applied.
        """
        live.stop(*(action.name for action in (*self._starts, *self._stops, *self._timeouts)))
        at_most_one = forall(self._process, lambda c, d: (self.leads(c) & self.leads(d)) >> (c == d))
        because = "a candidate is elected, and each former leader exits when it fails to renew its Lease"
        live.assume("one_leader_remains", exists(self._process, self.leads) & at_most_one, because)
        return live.the(name, self._process, self.leads)


def is_on_environment(spec: Specification) -> bool:
    """Whether a specification has the processes of this environment."""
    return HAS_LED in spec.initially


def _forget(action: Action, symbol: Relation | Function, process: Variable) -> None:
    place = process, *[ANY] * (len(symbol.sorts) - 1)
    if isinstance(symbol, Relation):
        action.remove(symbol, *place)
    else:
        action.assign(symbol, place, number(0))
