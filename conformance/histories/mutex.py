"""The sequential model of a lock, for linearizability checks. It corresponds to Knossos' model `mutex`.

The state is whether the lock is held. So a history in which two acquisitions succeed without a release between them is illegal.
The holder is not tracked.
"""

from collections.abc import Hashable
from typing import Any

from kubeproof.conformance.histories.history import UNKNOWN
from kubeproof.conformance.histories.model import REJECTED, Model, State, format_edn

FUNCTIONS = ("acquire", "release")


class Mutex(Model):
    """`("acquire",)` needs a free lock, and `("release",)` a held one. A second item names one of several locks."""

    initial: State = False

    def step(self, state: State, request: Any, answer: Any) -> State:  # noqa: ARG002
        is_held = request[0] == "acquire"
        return REJECTED if state == is_held else is_held

    def partition(self, request: Any) -> Hashable:
        return tuple(request[1:])

    def takes(self, request: Any, answer: Any) -> bool:  # noqa: ARG002
        return request[0] in FUNCTIONS and len(request) <= 2

    def describe(self, request: Any, answer: Any) -> str:
        return f"{request[0]}({', '.join(map(format_edn, request[1:]))}){' -> ?' if answer is UNKNOWN else ''}"
