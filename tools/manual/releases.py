"""Writes the tables of docs/releases.md from impl/release.py."""

from __future__ import annotations

from kubeproof.impl.release import KNOWN, MIXED, SUPPORTED, Behaviour, Release
from tools.manual.markdown import code, table


def tabulate_behaviours() -> str:
    """Return the table of the releases that users can select."""
    return _tabulate_differences(*SUPPORTED, MIXED)


def tabulate_earlier_behaviours() -> str:
    """Return the table of the releases that only logs can have, up to the first supported one."""
    return _tabulate_differences(*KNOWN[: KNOWN.index(SUPPORTED[0]) + 1])


def _tabulate_differences(*releases: Release) -> str:
    """Return a row for each behaviour that only some of the releases have."""
    rows = []
    for behaviour in Behaviour:
        row = behaviour.value
        marks = ["yes" if release.has(behaviour) else "-" for release in releases]
        source = f"{row.source}: {code(*row.gates)}" if row.gates else row.source
        if len(set(marks)) > 1:
            rows.append((row.sentence, *marks, source))
    return table(("behaviour", *releases, "source and feature gates"), rows)
