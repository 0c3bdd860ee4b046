"""Sequential specifications for the linearizability checker: the base class `Model`, and the models of registers.

A model says how an object behaves if operations reach it one at a time. A custom model needs only `initial` and `step`, which
gets a request with its recorded response, and returns the next state or rejects the response:

    class Counter(Model):
        initial = 0

        def step(self, state, request, answer):
            if request == "add":
                return state + 1
            return state if answer in (state, UNKNOWN) else REJECTED
"""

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
        """Return the state after an operation, or REJECTED if its response is wrong. UNKNOWN stands for any response."""
        raise NotImplementedError

    def partition(self, request: Any) -> Hashable:  # noqa: ARG002
        """Return the key of the independent object that a request concerns. By default there is one object."""
        return None

    def is_read(self, request: Any, answer: Any) -> bool:  # noqa: ARG002
        """Return whether the operation with this response changes no state. The search is faster where this is known."""
        return False

    def look_ahead(self, history: History) -> Prune | None:  # noqa: ARG002
        """Return a function that replaces a state by REJECTED if later responses exclude it, or None.

        The function gets the state, the position in the history's events, and the indices of the pending reads that are not in
        the order yet. It may also replace states that no later response distinguishes by one of them.
        """
        return None

    def takes(self, request: Any, answer: Any) -> bool:  # noqa: ARG002
        """Return whether an operation from a file has the form that the model expects."""
        return True

    def describe(self, request: Any, answer: Any) -> str:
        """Describe an operation for people."""
        match request:
            case (str(name), *values):
                return f"{name}({', '.join(map(format_edn, values))}) -> {format_edn(answer)}"
        return f"{request} -> {answer}"


class Register(Model):
    """A register: `("read",)` returns the value, and `("write", value)` sets it."""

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
        text = f"{name}({', '.join(map(format_edn, values))})"
        return f"{text} -> {format_edn(answer)}" if name in ("read", "get", "cas") or answer is UNKNOWN else text


class CasRegister(Register):
    """A register with `("cas", old, new)`, which returns whether the value was `old` and is now `new`."""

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


def format_edn(value: Any) -> str:
    """Format a value in EDN, the notation of Jepsen's histories."""
    if type(value) is str:
        return json.dumps(value, ensure_ascii=False)
    if type(value) is tuple:
        return f"[{' '.join(map(format_edn, value))}]"
    if isinstance(value, str):  # a keyword or a symbol, whose own class knows how it is written
        return repr(value)
    if value is None:
        return "nil"
    return str(value).lower() if isinstance(value, bool) else str(value)
