"""The sequential model of a key-value store whose strings can be appended to, for linearizability checks.

The requests are `("append", key, text)`, `("put", key, text)`, and `("get", key)`, which returns the whole text.

Every order of concurrent appends gives another state, so a plain search explodes. But where the texts are unique, a get reveals
the order of all appends before it. `look_ahead` uses that to prune the states that are not a prefix of a later response.
"""

from collections.abc import Hashable, Iterable, Mapping
from heapq import heappop, heappush
from typing import Any, ClassVar

from kubeproof.conformance.histories.history import NEVER, UNKNOWN, Event, History, list_events
from kubeproof.conformance.histories.model import REJECTED, Prune, Register, State

UNOBSERVED = "\0"
"""Stands for all texts that no later get returns, which need not be distinguished."""


class AppendLog(Register):
    """The model. The text of a key is empty at first."""

    initial = ""
    arguments: ClassVar[Mapping[str, int]] = {"get": 1, "put": 2, "append": 2}

    def step(self, state: State, request: Any, answer: Any) -> State:
        if request[0] == "get":
            return state if answer is UNKNOWN or answer == state else REJECTED
        return request[2] if request[0] == "put" else state + request[2]

    def partition(self, request: Any) -> Hashable:
        key: Hashable = request[1]
        return key

    def is_read(self, request: Any, answer: Any) -> bool:  # noqa: ARG002
        return bool(request[0] == "get")

    def takes(self, request: Any, answer: Any) -> bool:
        texts = (answer,) if request[0] == "get" and answer is not UNKNOWN else request[2:]
        return super().takes(request, answer) and all(isinstance(text, str) for text in texts)

    def look_ahead(self, history: History) -> Prune | None:
        """Prune by later gets: from the put with which a get's response starts, the text must be a prefix of that response."""
        events = list_events(history)
        position = {event: at for at, event in enumerate(events)}
        puts = {operation.request[2]: index for index, operation in enumerate(history) if operation.request[0] == "put"}
        lengths = sorted({*map(len, puts)})
        if "" in puts or len(puts) < sum(operation.request[0] == "put" for operation in history):
            return None  # texts are not unique
        gets: dict[int, tuple[float, int, float, str, str]] = {}
        """For each get: its end, the positions of the call and the return of that put, the put's text, and the response."""
        following: list[tuple[float, str, str] | None] = [None] * len(events)
        later: list[tuple[float, int, float, str, str]] = []
        """Gets that are called later, the first to return first."""
        for at in range(len(events) - 1, -1, -1):
            index, is_return = events[at]
            while later and later[0][1] > at:
                heappop(later)
            following[at] = later[0][2:] if later else None
            get = history[index]
            if get.request[0] == "get" and get.end != NEVER and not is_return:
                bases = [text for length in lengths if length <= len(get.answer) and (text := get.answer[:length]) in puts]
                if len(bases) > 1:
                    return None
                put_call = position[Event(puts[bases[0]], is_return=False)] if bases else 0
                put_return = position.get(Event(puts[bases[0]], is_return=True), NEVER) if bases else -1
                gets[index] = get.end, put_call, put_return, "".join(bases), get.answer
                heappush(later, gets[index])

        def prune(text: State, position: int, waiting: Iterable[int]) -> State:
            observers = [gets[index][2:] for index in waiting if gets[index][1] <= position]
            if (next_get := following[position]) is not None:
                observers.append(next_get)
            for put_return, base, response in observers:
                if (position > put_return or text.startswith(base)) and not response.startswith(text):
                    return REJECTED
            return text if observers else UNOBSERVED

        return prune
