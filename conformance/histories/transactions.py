"""The sequential model of multi-key transactions, for Jepsen's workloads rw-register and list-append.

A whole transaction is one atomic operation on one object, the database. So linearizability against this model is strict
serializability.
"""

from typing import Any

from kubeproof.conformance.histories.history import UNKNOWN
from kubeproof.conformance.histories.model import REJECTED, Model, State, format_edn

STEPS = ("r", "w", "append")


class Transactions(Model):
    """A request is `("txn", (f, key, value), ...)` with the functions `r`, `w` and `append`. Its response has the values read.

    A state is a set of keys with their values.
    """

    initial: State = frozenset()
    unwritten: Any = None
    """The value of each key before its first write."""

    def step(self, state: State, request: Any, answer: Any) -> State:
        values = dict(state)
        for number, (function, key, value) in enumerate(request[1:]):
            if function == "w":
                values[key] = value
            elif function == "append":
                values[key] = (*values.get(key, self.unwritten or ()), value)
            elif answer is not UNKNOWN:
                if not isinstance(answer, (tuple, list)):
                    return REJECTED
                got = answer[number][2]
                expected = values.get(key, self.unwritten)
                is_absent = key not in values and expected is None  # Such a key may be read as an empty list.
                if got != expected and not (is_absent and got == ()):
                    return REJECTED
        return frozenset(values.items())

    def is_read(self, request: Any, answer: Any) -> bool:  # noqa: ARG002
        return all(function == "r" for function, _, _ in request[1:])

    def takes(self, request: Any, answer: Any) -> bool:
        both = [request[1:]] if answer is UNKNOWN else [request[1:], answer]
        if request[0] != "txn" or not all(isinstance(steps, tuple) and len(steps) == len(request) - 1 for steps in both):
            return False
        return all(isinstance(step, tuple) and len(step) == 3 and step[0] in STEPS for step in sum(both, ()))

    def describe(self, request: Any, answer: Any) -> str:
        return format_edn(request[1:] if answer is UNKNOWN else answer)
