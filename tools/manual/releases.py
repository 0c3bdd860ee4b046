"""Writes the table of docs/releases.md from impl/release.py."""

from __future__ import annotations

from kubeproof.impl.release import Behaviour, Release
from tools.manual.markdown import code, table


def tabulate_behaviours() -> str:
    """Return a row for each behaviour, with the releases that have it."""
    rows = []
    for behaviour in Behaviour:
        row = behaviour.value
        marks = ["yes" if release.has(behaviour) else "-" for release in Release]
        source = f"{row.source}: {code(*row.gates)}" if row.gates else row.source
        rows.append((row.sentence, *marks, source))
    return table(("behaviour", *Release, "source and feature gates"), rows)
