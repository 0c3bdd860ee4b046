"""Client histories: logs of Jepsen as porcupine's tests have them, and histories in EDN."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial
from typing import TYPE_CHECKING, Any

from kubeproof.conformance.run.format import Judged, WholeFormat
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import InvalidInput

if TYPE_CHECKING:
    from kubeproof.conformance.histories import Model
    from kubeproof.conformance.systems.jepsen.entries import Entry


def _judge(
    read: Callable[[str, str], Iterator[Entry]], model: Model | None, path: str, blocks: Iterator[bytes], limits: Limits
) -> Judged:
    from kubeproof.conformance.histories.judged import judged
    from kubeproof.conformance.histories.known import MODELS
    from kubeproof.conformance.systems.jepsen.entries import model_of, operations_of, text_of

    is_custom = model is not None and model not in MODELS.values()
    history = operations_of(path, read(path, text_of(path, blocks)), is_custom=is_custom)
    if not history:
        raise InvalidInput(path, None, "expected an operation of a client that did not fail (:fail), found none")
    return judged(path, model or model_of(path, history), history, limits)


def _format(name: str, recognises: Callable[[bytes], bool], read: Any, begins: str) -> WholeFormat:
    def with_model(model: Any) -> WholeFormat:
        return WholeFormat(name, recognises, partial(_judge, read, model), begins, with_model)

    return with_model(None)


def _log(path: str, text: str) -> Iterator[Entry]:
    from kubeproof.conformance.systems.jepsen.entries import logged_entries

    return logged_entries(path, text)


def _edn(path: str, text: str) -> Iterator[Entry]:
    from kubeproof.conformance.systems.jepsen.entries import edn_entries

    return edn_entries(path, text)


def _is_logged(line: bytes) -> bool:
    return b"jepsen.util" in line and b":invoke" in line


def _is_edn(line: bytes) -> bool:
    return b"{" in line and b":process" in line and b":type" in line


FORMATS = (
    _format("porcupine-etcd", _is_logged, _log, "jepsen.util and :invoke (the log of a Jepsen test)"),
    _format("porcupine-kv", lambda line: _is_edn(line) and b":key" in line, _edn, "{:process (a history in EDN)"),
    _format("jepsen-edn", _is_edn, _edn, "{:process (a history in EDN)"),
)
