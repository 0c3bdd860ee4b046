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

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.event_lines import extract_whole_events
from kubeproof.conformance.run.reading.format import CheckedTrace, FolderFormat, HistoryOptions, WholeFormat
from kubeproof.conformance.run.reading.log_lines import decode_object, list_unwrappings
from kubeproof.conformance.run.reading.signatures import Signature
from kubeproof.conformance.systems.jepsen.store import find_histories, list_by_products

if TYPE_CHECKING:
    from kubeproof.conformance.systems.jepsen.entries import Entry

_JSON_ENTRY = Signature(("process", "type"), ("type", "f", "value"))
_MARKS = (b":invoke", b'"invoke"')
_ARRAY_OR_INDENTED = re.compile(r"\s*(?:\[\s*[{\]]|\{[^\n]*(?<![}\s])\s*\n\s)")


def _check_file(
    read: Callable[[str, str], Iterator[Entry]], options: HistoryOptions, path: str, blocks: Iterator[bytes], limits: Limits
) -> CheckedTrace:
    from kubeproof.conformance.systems.jepsen.check import check_entries
    from kubeproof.conformance.systems.jepsen.entries import decode_text

    return check_entries(path, read(path, decode_text(path, blocks)), options, limits)


def _make_format(name: str, recognises: Callable[[bytes], bool], read: Any, begins: str, **more: Any) -> WholeFormat:
    def bind_model(options: HistoryOptions) -> WholeFormat:
        return WholeFormat(name, recognises, partial(_check_file, read, options), begins, bind_model, marks=_MARKS, **more)

    return bind_model(HistoryOptions())


def _make_store_format(options: HistoryOptions) -> FolderFormat:
    def check(folder: Path, limits: Limits) -> CheckedTrace:
        from kubeproof.conformance.systems.jepsen.check import check_store_folder

        return check_store_folder(folder, options, limits)

    contains = "history.edn (a store of Jepsen or Maelstrom)"
    return FolderFormat(
        "jepsen-store",
        lambda folder, _: bool(find_histories(folder)),
        check,
        contains,
        with_model=_make_store_format,
        list_by_products=list_by_products,
    )


def _read_log(path: str, text: str) -> Iterator[Entry]:
    from kubeproof.conformance.systems.jepsen.entries import read_log_entries

    return read_log_entries(path, text)


def _read_edn(path: str, text: str) -> Iterator[Entry]:
    from kubeproof.conformance.systems.jepsen.entries import read_edn_entries

    return read_edn_entries(path, text)


def _read_json(path: str, text: str) -> Iterator[Entry]:
    from kubeproof.conformance.systems.jepsen.json_entries import read_json_entries

    # In an array, or with entries on many lines, there is no room for other text.
    if not _ARRAY_OR_INDENTED.match(text):
        text = b"".join(extract_whole_events(path, [text.encode()], _JSON_ENTRY)).decode()
    return read_json_entries(path, text)


def _is_logged(line: bytes) -> bool:
    return b":invoke" in line and (b"jepsen.util" in line or bool(re.match(rb"\d+\s+:invoke\s+:", line)))


def _is_edn(line: bytes) -> bool:
    return b"{" in line and b":process" in line and b":type" in line


def _is_indented_edn(block: bytes) -> bool:
    return b":process" in block and b":invoke" in block and bool(re.match(rb"[\s\[(]*(#[\w.]+\s*)?\{\s*:", block))


def _has_json_entry(line: bytes) -> bool:
    """Return whether a line is one whole entry, apart from what a logger has added."""
    return b"process" in line and any(_is_json(text) and decode_object(text) for text, _ in list_unwrappings(line))


def _is_json(start: bytes) -> bool:
    """Return whether a line, or the first block of a file, starts with an entry."""
    if b'"invoke"' not in start or b'"process"' not in start:
        return False
    try:
        first, _ = json.JSONDecoder().raw_decode(start.lstrip(b"[ \t\r\n").decode(errors="replace"))
    except ValueError, RecursionError:
        return False
    return isinstance(first, dict) and "process" in first and first.get("type") in ("invoke", "ok", "fail", "info")


FORMATS = (
    _make_format("porcupine-etcd", _is_logged, _read_log, "jepsen.util and :invoke (the log of a Jepsen test)"),
    _make_format("porcupine-kv", lambda line: _is_edn(line) and b":key" in line, _read_edn, "{:process (a history in EDN)"),
    _make_format("jepsen-edn", _is_edn, _read_edn, "{:process (a history in EDN)", accepts=_is_indented_edn),
    _make_format(
        "jepsen-json",
        lambda line: _is_json(line) or _has_json_entry(line),
        _read_json,
        '"process" (a history in JSON)',
        recognises_start=_is_json,
    ),
    _make_store_format(HistoryOptions()),
)
