"""The search for a linearization of a client history.

It sweeps over the calls and returns in the order of time, and keeps the *frontier*: all *configurations* that the operations so
far may have led to. A configuration is a state of the model, with the pending operations that are already *placed* in the
order. When an operation returns, only configurations in which it can be placed survive. An empty frontier is a violation.

Three reductions keep the frontier small:

- A read is placed as soon as a state accepts it.
- An operation with an unknown outcome is used only when a return needs it, and equal ones in the order of their calls.
- Of two configurations with the same state, the one that has used fewer unknown operations and lacks fewer reads makes the
  other superfluous.
"""

from collections import defaultdict
from collections.abc import Callable
from typing import Any, NamedTuple

from kubeproof.conformance.histories.history import NEVER, History, list_events
from kubeproof.conformance.histories.model import REJECTED, Model, State
from kubeproof.conformance.run.limits import Limits

STEPS_BETWEEN_LIMITS = 1024

Path = tuple[Any, int] | None
"""The operations of an order, the last one first: each with the path before it."""
Front = dict[tuple[State, int], dict[int, Path]]
"""The configurations that are still possible. The key is the model's state, with the bits of the pending writes that are
placed. Its value maps a set of bits to a path. These bits stand for unknown operations that are used up, and for pending reads
that are not placed. Fewer bits leave more options, so no set under one key contains another.
"""


Take = Callable[[State, int, int, Path], None]
"""Receives a configuration: the state, the bits of placed writes, the bits that limit its options, and the path."""


class Found(NamedTuple):
    """The result of a complete search."""

    order: list[int]
    """A legal order of the history, as indices. If the search is stuck, it is an order of the part before that return."""
    stuck: int | None = None
    """The operation at whose return no configuration was left, or None if the history is linearizable."""


class OutOfSteps(Exception):
    """The search has taken as many steps as it may."""


def search(model: Model, history: History, limits: Limits, most_steps: int | None = None) -> Found:
    """Search for a legal order. Raises OutOfSteps and LimitReached."""
    return _Search(model, history, limits, most_steps).run()


class _Search:
    def __init__(self, model: Model, history: History, limits: Limits, most_steps: int | None) -> None:
        self._model = model
        self._history = history
        self._limits = limits
        self._most_steps = most_steps
        self._prune = model.look_ahead(history)
        self._position = 0
        self._steps = 0
        self._free: list[int] = []
        """The bits of operations that have returned. Reusing them keeps the masks as small as the concurrency."""
        self._bits = 0
        self._reads: dict[int, int] = {}
        """Pending reads, with their bits."""
        self._writes: dict[int, int] = {}
        """Pending writes that return, with their bits."""
        self._unknown: defaultdict[Any, list[tuple[int, int]]] = defaultdict(list)
        """Operations that never return, equal ones together: bit and index."""
        self._unknown_bits = 0
        self._accepted: dict[State, int] = {}
        """The bits of the pending reads that a state accepts. It is cleared whenever the pending reads change."""
        self._front: Front = {(model.initial, 0): {0: None}}

    def run(self) -> Found:
        for position, (index, is_return) in enumerate(list_events(self._history)):
            self._position = position
            if not is_return:
                self._call(index)
            else:
                before = self._front
                self._return(index)
                if not self._front:
                    return Found(_extract_order(before), index)
        return Found(_extract_order(self._front))

    def _call(self, index: int) -> None:
        operation = self._history[index]
        is_read = self._model.is_read(operation.request, operation.answer)
        if operation.end == NEVER:
            if not is_read:
                bit = self._allocate_bit()
                self._unknown_bits |= bit
                self._unknown[operation.request].append((bit, index))
            return
        bit = self._free.pop() if self._free else self._allocate_bit()
        if not is_read:
            self._writes[index] = bit
            return
        self._reads[index] = bit
        self._accepted.clear()
        self._front = {
            (state, placed): dict(self._place_reads(state, lacking | bit, path) for lacking, path in paths.items())
            for (state, placed), paths in self._front.items()
        }

    def _allocate_bit(self) -> int:
        self._bits += 1
        return 1 << (self._bits - 1)

    def _return(self, index: int) -> None:
        """Keep the configurations in which the operation is placed, after as many others as are needed."""
        is_read = index in self._reads
        bit = self._reads[index] if is_read else self._writes[index]
        done: Front = {}
        visited: Front = {}
        waiting: defaultdict[int, list[tuple[State, int, int, Path]]] = defaultdict(list)
        """Those to continue, by the number of unknown operations that they use."""

        def take(state: State, placed: int, lacking: int, path: Path) -> None:
            is_placed = not lacking & bit if is_read else placed & bit
            if is_placed:
                _keep(done, state, placed & ~bit, lacking, path)
            elif _keep(visited, state, placed, lacking, path):
                waiting[(lacking & self._unknown_bits).bit_count()].append((state, placed, lacking, path))

        for (state, placed), paths in self._front.items():
            for lacking, path in paths.items():
                take(state, placed, lacking, path)
        while waiting:
            # Configurations with few unknown operations come first, since they may make the others superfluous.
            used = min(waiting)
            while waiting[used]:
                state, placed, lacking, path = waiting[used].pop()
                if lacking in visited[state, placed]:  # no other one has made it superfluous
                    self._continue(state, placed, lacking, path, take)
            del waiting[used]
        self._front = done
        self._free.append(bit)
        if is_read:
            del self._reads[index]
            self._accepted.clear()
        else:
            del self._writes[index]

    def _continue(self, state: State, placed: int, lacking: int, path: Path, take: Take) -> None:
        """Take the configurations after one more write, and after all reads that its state accepts."""
        for index, bit in self._writes.items():
            if not placed & bit and (after := self._step(state, index)) is not REJECTED:
                self._take(after, placed | bit, *self._place_reads(after, lacking, (path, index)), take)
        for equal in self._unknown.values():
            for bit, index in equal:
                if not lacking & bit:
                    after = self._step(state, index)
                    if after is not REJECTED and after != state:
                        self._take(after, placed, *self._place_reads(after, lacking | bit, (path, index)), take)
                    break  # the others would do the same

    def _take(self, state: State, placed: int, lacking: int, path: Path, take: Take) -> None:
        """Take a configuration, unless later responses exclude its state."""
        if self._prune is not None:
            waiting = [index for index, bit in self._reads.items() if lacking & bit]
            state = self._prune(state, self._position, waiting)
            if state is REJECTED:
                return
        take(state, placed, lacking, path)

    def _step(self, state: State, index: int) -> State:
        self._steps += 1
        if self._steps % STEPS_BETWEEN_LIMITS == 0:
            self._limits.check()
            if self._most_steps is not None and self._steps > self._most_steps:
                raise OutOfSteps
        operation = self._history[index]
        return self._model.step(state, operation.request, operation.answer)

    def _place_reads(self, state: State, lacking: int, path: Path) -> tuple[int, Path]:
        """Place all pending reads that the state accepts."""
        accepted = self._accepted.get(state)
        if accepted is None:
            accepted = 0
            for index, bit in self._reads.items():
                operation = self._history[index]
                if self._model.step(state, operation.request, operation.answer) is not REJECTED:
                    accepted |= bit
            self._accepted[state] = accepted
        if accepted & lacking:
            for index, bit in self._reads.items():
                if accepted & lacking & bit:
                    path = (path, index)
        return lacking & ~accepted, path


def _keep(front: Front, state: State, placed: int, lacking: int, path: Path) -> bool:
    """Add a configuration, unless one makes it superfluous, and remove those that it makes superfluous."""
    others = front.get((state, placed))
    if others is None:
        front[state, placed] = {lacking: path}
        return True
    for other in others:
        if other & lacking == other:
            return False
    for other in [bits for bits in others if bits & lacking == lacking]:
        del others[other]
    others[lacking] = path
    return True


def _extract_order(front: Front) -> list[int]:
    """Return the order that led to one of the configurations."""
    path = next(iter(next(iter(front.values())).values()))
    order = []
    while path is not None:
        path, index = path
        order.append(index)
    return order[::-1]
