"""What an object is: its first state, and what each operation does to it and answers.

A model of your own needs `initial` and `step`:

    class Counter(Model):
        initial = 0

        def step(self, state, request, answer):
            if request == "add":
                return state + 1
            return state if answer in (state, UNKNOWN) else REJECTED
"""

from __future__ import annotations

import json
from collections.abc import Callable, Hashable, Iterable, Mapping
from typing import Any, ClassVar

from kubeproof.conformance.histories.history import UNKNOWN, History


class Rejection:
    """The result of a step that no correct object takes."""

    def __repr__(self) -> str:
        return "REJECTED"


REJECTED = Rejection()

State = Any
Prune = Callable[[State, int, Iterable[int]], State]


class Model:
    """A sequential object. States and requests are hashable."""

    initial: State = None

    def step(self, state: State, request: Any, answer: Any) -> State:
        """The state after an operation with this answer; REJECTED if the answer is wrong. UNKNOWN stands for any answer."""
        raise NotImplementedError

    def partition(self, request: Any) -> Hashable:  # noqa: ARG002
        """The independent object that the operation is about. By default there is one object."""
        return None

    def is_read(self, request: Any, answer: Any) -> bool:  # noqa: ARG002
        """Whether the operation with this answer changes no state. The search is faster where this is known."""
        return False

    def look_ahead(self, history: History) -> Prune | None:  # noqa: ARG002
        """A function that replaces a state by REJECTED if later answers exclude it.

        It gets the state, the position in the history's events, and the indices of called reads that have no place yet. It may
        also replace states that no later answer distinguishes by one of them.
        """
        return None

    def takes(self, request: Any, answer: Any) -> bool:  # noqa: ARG002
        """Whether an operation has the form that the model expects, as far as it comes from a file."""
        return True

    def describe(self, request: Any, answer: Any) -> str:
        """The operation for people."""
        return f"{request} -> {answer}"


class Register(Model):
    """A register: `("read",)` answers the value, `("write", value)` sets it."""

    arguments: ClassVar[Mapping[str, int]] = {"read": 0, "write": 1}

    def step(self, state: State, request: Any, answer: Any) -> State:
        if request[0] == "write":
            return request[1]
        return state if answer is UNKNOWN or answer == state else REJECTED

    def is_read(self, request: Any, answer: Any) -> bool:  # noqa: ARG002
        return bool(request[0] == "read")

    def takes(self, request: Any, answer: Any) -> bool:  # noqa: ARG002
        return self.arguments.get(request[0]) == len(request) - 1

    def describe(self, request: Any, answer: Any) -> str:
        name, *values = request
        text = f"{name}({', '.join(map(shown, values))})"
        return f"{text} -> {shown(answer)}" if name in ("read", "get", "cas") or answer is UNKNOWN else text


class CasRegister(Register):
    """A register with `("cas", old, new)`, which answers whether the value was `old` and is now `new`."""

    arguments: ClassVar[Mapping[str, int]] = {"read": 0, "write": 1, "cas": 2}

    def step(self, state: State, request: Any, answer: Any) -> State:
        if request[0] == "cas":
            if answer is UNKNOWN or answer == (state == request[1]):
                return request[2] if state == request[1] else state
            return REJECTED
        return super().step(state, request, answer)

    def is_read(self, request: Any, answer: Any) -> bool:
        return request[0] == "read" or answer is False


class KeyValue(CasRegister):
    """Registers by key, the second item of a request. `("delete", key)` removes a value."""

    arguments: ClassVar[Mapping[str, int]] = {"read": 1, "write": 2, "cas": 3, "delete": 1}

    def step(self, state: State, request: Any, answer: Any) -> State:
        if request[0] == "delete":
            return None
        return super().step(state, (request[0], *request[2:]), answer)

    def partition(self, request: Any) -> Hashable:
        key: Hashable = request[1]
        return key


def shown(value: Any) -> str:
    """A value as the formats of histories write it."""
    if type(value) is str:
        return json.dumps(value, ensure_ascii=False)
    if type(value) is tuple:
        return f"[{' '.join(map(shown, value))}]"
    if isinstance(value, str):  # a keyword or a symbol, whose own class knows how it is written
        return repr(value)
    return "nil" if value is None else str(value).lower() if isinstance(value, bool) else str(value)
