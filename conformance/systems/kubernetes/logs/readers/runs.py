"""Reads Runs of control planes: their events have the lines of other logs as arguments (docs/checking-kubernetes.md)."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import msgspec
from msgspec import Raw, Struct

from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Fact
from kubeproof.conformance.systems.kubernetes.logs.facts.reading import Context
from kubeproof.conformance.systems.kubernetes.logs.readers.audit import AuditReader
from kubeproof.conformance.systems.kubernetes.logs.readers.clients import ClientReader
from kubeproof.conformance.systems.kubernetes.logs.readers.watches import WatchReader

SYSTEM = "kubernetes"
ACTIONS: dict[str, type[Any]] = {"audit": AuditReader, "watch": WatchReader, "request": ClientReader}


class _Header(Struct):
    kubeproof: str
    system: str


def is_header(line: bytes) -> bool:
    """Whether this is the header of a control plane's Run."""
    try:
        return b'"kubeproof"' in line and msgspec.json.decode(line, type=_Header).system == SYSTEM
    except (ValueError, RecursionError):
        return False


class RunLine(Struct):
    """An event, or the header."""

    action: str = ""
    actor: str = ""
    source: str = ""
    args: Raw = Raw(b"{}")


class RunReader:
    """Reads the events of each actor as its log."""

    type = RunLine
    decode = msgspec.json.Decoder(RunLine).decode

    def __init__(self, context: Context) -> None:
        self._context = context
        self._readers: dict[tuple[str, str], Any] = {}

    def facts(self, place: int, line: RunLine) -> Sequence[Fact]:
        """The facts in a line. Actions without a reader say what has happened to machines."""
        kind = ACTIONS.get(line.action)
        if kind is None:
            self._context.audited.is_simulated |= line.source.startswith("kubeproof simulate")
            return ()
        reader = self._readers.get((line.action, line.actor))
        if reader is None:
            reader = self._readers[line.action, line.actor] = kind(self._context)
        found: Sequence[Fact] = reader.facts(place, reader.decode(line.args))
        return found
