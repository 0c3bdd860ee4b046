"""Writes the tables of docs/generated/releases.md from impl/release.py and impl/feature_gates.tsv."""

from kubeproof.impl.feature_gates import Decision, load_gates
from kubeproof.impl.release import KNOWN, SUPPORTED, Behaviour, Release
from tools.manual.markdown import code, table


def tabulate_behaviours() -> str:
    """Return the table of the releases that users can select."""
    return _tabulate_differences(*SUPPORTED)


def tabulate_earlier_behaviours() -> str:
    """Return the table of the releases that only logs can have, up to the first supported one."""
    return _tabulate_differences(*KNOWN[: KNOWN.index(SUPPORTED[0]) + 1])


def tabulate_differing_gates() -> str:
    """Return the table of the changed defaults that the reference does not follow. Gates with the same note share a row."""
    gates = [gate for gate in load_gates().values() if gate.decision is Decision.DIFFERS]
    rows = []
    for note in {gate.note for gate in gates}:
        alike = [gate for gate in gates if gate.note == note]
        releases = sorted({release for gate in alike for release in gate.list_changes()})
        rows.append((", ".join(releases), code(*(gate.name for gate in alike)), note))
    return table(("changed in", "feature gates", "in the reference"), sorted(rows))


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
