"""The sequential specification of Kubernetes' storage layer, for the linearizability checker (conformance/histories).

storage.py checks calls that were made one after the other. With this model, overlapping calls can be checked, too: the search
looks for an order in which storage.py accepts every response.

The search needs hashable values. So a request is its JSON text, and a state is the tuple of writes that led to it.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import lru_cache
from typing import Any

import msgspec

from kubeproof.conformance.histories import REJECTED, UNKNOWN, Model
from kubeproof.conformance.systems.kubernetes.answers.apiserver.storage import StepRequest, StorageChecker

READS = ("Get", "List", "Watch")


class StorageModel(Model):
    """The model: `judge(StorageModel(), history, limits)`."""

    initial = ()

    def step(self, state: Any, request: Any, answer: Any) -> Any:
        through = answer.get("through", 0) if answer is not UNKNOWN and _read(request).op == "Watch" else 0
        correct, has_written = _compute_correct_responses(state, request, through)
        if answer is not UNKNOWN and answer not in correct:
            return REJECTED
        return (*state, request) if has_written else state

    def is_read(self, request: Any, answer: Any) -> bool:  # noqa: ARG002
        return _read(request).op in READS

    def describe(self, request: Any, answer: Any) -> str:
        read = _read(request)
        return f"{read.op} {read.key} -> {answer}"


@lru_cache(maxsize=10_000)
def _read(request: str) -> StepRequest:
    return msgspec.json.decode(request, type=StepRequest)


@lru_cache(maxsize=100_000)
def _compute_correct_responses(state: tuple[str, ...], request: str, through: int) -> tuple[Sequence[Mapping[str, Any]], bool]:
    """Return the correct responses to a request after these writes, and whether it writes. A search repeats such calls."""
    checker = StorageChecker()
    for write in state:
        checker.compute_correct_responses(_read(write), {})
    before = checker.revision
    correct, _ = checker.compute_correct_responses(_read(request), {"through": through})
    return correct, checker.revision != before
