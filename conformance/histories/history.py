"""The input of the linearizability checker: a history of operations, each with its request, response, and start and end time.

Operations whose intervals overlap are concurrent. One that has timed out, or whose client has crashed, has the response UNKNOWN
and the end NEVER. What requests and responses mean is up to the model (model.py).
"""

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Sequence
from typing import Any, NamedTuple

NEVER = float("inf")
"""The end of an operation whose outcome the client never learnt. It may take effect at any time after its call, or never."""


class Unknown:
    """Stands for the response of an operation that has none."""

    def __repr__(self) -> str:
        return "?"


UNKNOWN = Unknown()


class Operation(NamedTuple):
    """An operation of a client."""

    process: Hashable
    request: Any
    answer: Any
    """The response. It is UNKNOWN exactly if `end` is NEVER."""
    call: float
    """A time, or a position in a file. Only the order of calls and ends matters."""
    end: float = NEVER
    line: int | None = None
    """The line of the call, for messages."""


History = Sequence[Operation]


class Event(NamedTuple):
    """The call or the return of an operation, which is named by its index in the history."""

    operation: int
    is_return: bool


def list_events(history: History) -> list[Event]:
    """Return all calls and returns in order."""
    events = [(operation.call, False, index) for index, operation in enumerate(history)]
    events += [(operation.end, True, index) for index, operation in enumerate(history) if operation.end != NEVER]
    # At equal times calls come first, so that such operations overlap. That allows more orders, and so raises no false alarm.
    return [Event(index, is_return) for _, is_return, index in sorted(events)]


def partition_history(history: History, key: Callable[[Any], Hashable]) -> list[list[Operation]]:
    """Return a part for each key of the requests. Linearizability is local (Herlihy and Wing), so each is checked alone."""
    parts: defaultdict[Hashable, list[Operation]] = defaultdict(list)
    for operation in history:
        parts[key(operation.request)].append(operation)
    return [*parts.values()]


def erase_responses(history: History, indices: Iterable[int]) -> list[Operation]:
    """Return the history in which these operations have no outcome: each may have happened or not."""
    weakened = set(indices)
    return [
        operation._replace(answer=UNKNOWN, end=NEVER) if index in weakened else operation
        for index, operation in enumerate(history)
    ]
