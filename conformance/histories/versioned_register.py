"""The sequential model of registers that count their updates, as the keys of etcd do.

It serves the linearizability check of the workload `register` of jepsen-io/etcd, whose responses have the version of a key
along with its value. Versions make the check stricter, and also let the search prune impossible orders early.
"""

from collections.abc import Iterable
from itertools import accumulate
from typing import Any

from kubeproof.conformance.histories.history import NEVER, UNKNOWN, History, Operation, list_events
from kubeproof.conformance.histories.model import REJECTED, KeyValue, Prune, State, format_edn


class VersionedRegister(KeyValue):
    """The requests are `read`, `write` and a successful `cas`, each with a key. A state is a version and a value.

    A response has the version after the operation, and the value of a read. In it, None stands for unknown.
    """

    initial: State = (0, None)

    def step(self, state: State, request: Any, answer: Any) -> State:
        version, value = state
        got_version, got_value = answer if isinstance(answer, tuple) else (None, None)
        if request[0] == "read":
            is_right = got_value in (None, value)
        else:
            is_right = request[0] == "write" or request[2] == value
            version = version + 1
            value = request[-1]
        return (version, value) if is_right and got_version in (None, version) else REJECTED

    def look_ahead(self, history: History) -> Prune | None:
        """Prune states whose version is above one that a later operation observes. This bounds the updates without a response."""
        events = list_events(history)
        found = [NEVER if is_return else _infer_version_before(history[index]) for index, is_return in events]
        highest = [*accumulate(reversed(found), min)][::-1]
        for position, (index, is_return) in enumerate(events):
            if is_return:  # the search goes no further than to the operation that returns
                highest[position] = min(highest[position], _infer_version_before(history[index]) + 1)

        def prune(state: State, position: int, _reads: Iterable[int]) -> State:
            return REJECTED if state[0] > highest[position] else state

        return prune

    def takes(self, request: Any, answer: Any) -> bool:
        return request[0] != "delete" and super().takes(request, answer)

    def describe(self, request: Any, answer: Any) -> str:
        call = f"{request[0]}({', '.join(map(format_edn, request[1:]))})"
        if answer is UNKNOWN:
            return f"{call} -> ?"
        value = f"{format_edn(answer[1])} at " if request[0] == "read" else ""
        return f"{call} -> {value}version {format_edn(answer[0])}"


def _infer_version_before(operation: Operation) -> float:
    """Return the version before the operation, or infinity if it is unknown."""
    if operation.answer is UNKNOWN or operation.answer[0] is None:
        return NEVER
    version: int = operation.answer[0]
    return version if operation.request[0] == "read" else version - 1
