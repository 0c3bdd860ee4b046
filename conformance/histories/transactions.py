"""Transactions over several keys, as Jepsen's workloads rw-register and list-append have them."""

from __future__ import annotations

from typing import Any

from kubeproof.conformance.histories.history import UNKNOWN
from kubeproof.conformance.histories.model import REJECTED, Model, State, shown


class Transactions(Model):
    """The requests are `("txn", (f, key, value), ...)` with the functions `r`, `w` and `append`; an answer has the values read.

    A state is a set of keys with their values.
    """

    initial: State = frozenset()

    def step(self, state: State, request: Any, answer: Any) -> State:
        now = dict(state)
        for number, (function, key, value) in enumerate(request[1:]):
            if function == "w":
                now[key] = value
            elif function == "append":
                now[key] = (*now.get(key, ()), value)
            elif answer is not UNKNOWN:
                seen = answer[number][2]
                if seen != now.get(key) and (key in now or seen != ()):  # a list without items may be shown as empty
                    return REJECTED
        return frozenset(now.items())

    def is_read(self, request: Any, answer: Any) -> bool:  # noqa: ARG002
        return all(function == "r" for function, _, _ in request[1:])

    def takes(self, request: Any, answer: Any) -> bool:
        both = [request[1:]] if answer is UNKNOWN else [request[1:], answer]
        if request[0] != "txn" or not all(isinstance(each, tuple) and len(each) == len(request) - 1 for each in both):
            return False
        return all(isinstance(each, tuple) and len(each) == 3 and each[0] in ("r", "w", "append") for each in sum(both, ()))

    def describe(self, request: Any, answer: Any) -> str:
        return shown(request[1:] if answer is UNKNOWN else answer)
