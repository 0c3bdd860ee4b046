"""Reads the invariants and the accepted violations of a configuration, for `manifests`, `explore failover` and `verify`."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from kubeproof.conformance.commands.configuration import FILE, OWN_FILE, locate_error, read_project, read_source
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.configuration import reject_key

if TYPE_CHECKING:
    from kubeproof.conformance.manifests.reading.accepted import Acceptance
    from kubeproof.conformance.systems.kubernetes.invariants import Invariant


def read_expectations(folder: Path) -> tuple[tuple[Invariant, ...], list[Acceptance]]:
    """Return the invariants for manifests and the accepted violations from the configuration in a folder."""
    from kubeproof.conformance.manifests.reading.accepted import parse_configured
    from kubeproof.conformance.systems.kubernetes.invariants import read_invariants

    if (project := read_project(folder)) is None:
        return (), []
    path = folder / (OWN_FILE if (folder / OWN_FILE).is_file() else FILE)
    lines = _find_reasons(read_source(path), [entry.reason for entry in project.accept])

    def find_key(*keys: str | int) -> int | None:
        line: int | None = locate_error(folder, reject_key(("invariants", *keys), "")).args[1]
        return line

    accepted = [parse_configured(entry, str(path), line) for entry, line in zip(project.accept, lines, strict=True)]
    invariants = read_invariants(project.invariants, str(path), find_key, has_tables=True)
    return tuple(invariant.resolve() for invariant in invariants), accepted


def _find_reasons(text: str, reasons: Sequence[str]) -> Iterator[int | None]:
    """Yield the line of each reason, for which tomllib tells no position. Several entries may have the same one."""
    text = re.sub(r"(?m)^[ \t]*#.*", "", text)
    position = 0
    for reason in reasons:
        if found := re.compile(rf"""reason["']?\s*=\s*["']+\s*{re.escape(reason[:40])}""").search(text, position):
            position = found.end()
        yield text.count("\n", 0, found.start()) + 1 if found else None


def read_former_invariants(folder: Path, current: Sequence[Invariant]) -> Sequence[Invariant]:
    """Return the valid invariants of a base. Without a usable configuration, it gets the current ones."""
    from kubeproof.conformance.systems.kubernetes.invariants import read_invariants

    project = None
    with suppress(InvalidInput):
        project = read_project(folder)
    if project is None:
        return current
    valid = []
    for name, given in project.invariants.items():
        with suppress(InvalidInput):
            [invariant] = read_invariants({name: given}, "the base", has_tables=True)
            valid.append(invariant.resolve())
    return valid
