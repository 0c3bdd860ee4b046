"""Kubernetes' storage layer as a model of client histories: whether answers to overlapping requests are right in some order.

Requests are those of recorded storage cases, as JSON text, which is hashable. A state is the writes that have led to it.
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
        right, has_written = _right(state, request, through)
        if answer is not UNKNOWN and answer not in right:
            return REJECTED
        return (*state, request) if has_written else state

    def is_read(self, request: Any, answer: Any) -> bool:  # noqa: ARG002
        return _read(request).op in READS

    def describe(self, request: Any, answer: Any) -> str:
        read = _read(request)
        return f"{read.op} {read.key} -> {answer}"


def request_of(fields: Mapping[str, Any]) -> str:
    """The request of a case as the model takes it."""
    return msgspec.json.encode(fields, order="sorted").decode()


@lru_cache(maxsize=10_000)
def _read(request: str) -> StepRequest:
    return msgspec.json.decode(request, type=StepRequest)


@lru_cache(maxsize=100_000)
def _right(state: tuple[str, ...], request: str, through: int) -> tuple[Sequence[Mapping[str, Any]], bool]:
    """The right answers to a request after these writes, and whether it writes. A search asks for the same ones many times."""
    checker = StorageChecker()
    for each in state:
        checker.right(_read(each), {})
    before = checker.revision
    right, _ = checker.right(_read(request), {"through": through})
    return right, checker.revision != before
