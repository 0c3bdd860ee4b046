"""The formats of Jepsen-style client histories that `kubeproof check` accepts, each with its recognizer and its reader.

These are Jepsen's text logs as porcupine's tests have them, histories in EDN and JSON, and the store folders of whole tests.
Each can be bound to a model that the user names (`with_model`). Readers and checker are imported on demand, so that recognizing
a file does not load them.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from kubeproof.conformance.run.format import FolderFormat, Judged, WholeFormat
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.jepsen.store import histories_in

if TYPE_CHECKING:
    from kubeproof.conformance.histories import Model
    from kubeproof.conformance.systems.jepsen.entries import Entry


def _judge(
    read: Callable[[str, str], Iterator[Entry]], model: Model | None, path: str, blocks: Iterator[bytes], limits: Limits
) -> Judged:
    from kubeproof.conformance.systems.jepsen.check import judge_entries
    from kubeproof.conformance.systems.jepsen.entries import text_of

    return judge_entries(path, read(path, text_of(path, blocks)), model, limits)


def _format(name: str, recognises: Callable[[bytes], bool], read: Any, begins: str, **more: Any) -> WholeFormat:
    def with_model(model: Any) -> WholeFormat:
        return WholeFormat(name, recognises, partial(_judge, read, model), begins, with_model, **more)

    return with_model(None)


def _store(model: Model | None) -> FolderFormat:
    def judge(folder: Path, limits: Limits) -> Judged:
        from kubeproof.conformance.systems.jepsen.check import judge_store

        return judge_store(folder, model, limits)

    contains = "history.edn (a store of Jepsen or Maelstrom)"
    return FolderFormat("jepsen-store", lambda folder, _: bool(histories_in(folder)), judge, contains, with_model=_store)


def _log(path: str, text: str) -> Iterator[Entry]:
    from kubeproof.conformance.systems.jepsen.entries import logged_entries

    return logged_entries(path, text)


def _edn(path: str, text: str) -> Iterator[Entry]:
    from kubeproof.conformance.systems.jepsen.entries import edn_entries

    return edn_entries(path, text)


def _json(path: str, text: str) -> Iterator[Entry]:
    from kubeproof.conformance.systems.jepsen.json_entries import json_entries

    return json_entries(path, text)


def _is_logged(line: bytes) -> bool:
    return b"jepsen.util" in line and b":invoke" in line


def _is_edn(line: bytes) -> bool:
    return b"{" in line and b":process" in line and b":type" in line


def _is_indented_edn(block: bytes) -> bool:
    return b":process" in block and b":invoke" in block and bool(re.match(rb"[\s\[(]*(#[\w.]+\s*)?\{\s*:", block))


def _is_json(start: bytes) -> bool:
    """Return whether a line, or the first block of a file, starts with an entry."""
    if b'"invoke"' not in start or b'"process"' not in start:
        return False
    try:
        first, _ = json.JSONDecoder().raw_decode(start.lstrip(b"[ \t\r\n").decode(errors="replace"))
    except (ValueError, RecursionError):
        return False
    return isinstance(first, dict) and "process" in first and first.get("type") in ("invoke", "ok", "fail", "info")


FORMATS = (
    _format("porcupine-etcd", _is_logged, _log, "jepsen.util and :invoke (the log of a Jepsen test)"),
    _format("porcupine-kv", lambda line: _is_edn(line) and b":key" in line, _edn, "{:process (a history in EDN)"),
    _format("jepsen-edn", _is_edn, _edn, "{:process (a history in EDN)", accepts=_is_indented_edn),
    _format("jepsen-json", _is_json, _json, '"process" (a history in JSON)', recognises_start=_is_json),
    _store(None),
)
