"""Writes the defaults of impl/feature_gates.tsv from the sources of the patches that impl/release.py names.

    python -m tools.releases.table

It prints the gates that need a decision.
"""

import sys
from collections.abc import Iterable, Iterator, Mapping
from itertools import pairwise

from kubeproof.impl.feature_gates import CELLS, FILE, RELEASES, FeatureGate, load_gates
from kubeproof.impl.release import Release
from tools.api_types.generate import INVALID_INPUT
from tools.api_types.structs import SourceError
from tools.releases.sources import download_sources, read_earlier_gates, read_gates

Columns = Mapping[Release, Mapping[str, bool]]


def read_columns() -> Columns:
    """Return the default of each gate in each release of the table. Raises SourceError."""
    sources = [download_sources(release.git_version) for release in RELEASES]
    earlier = [read_earlier_gates(old, new) for old, new in pairwise(sources)]
    return dict(zip(RELEASES, [*earlier, read_gates(sources[-1])], strict=True))


def update_gates(known: Mapping[str, FeatureGate], columns: Columns) -> Iterator[FeatureGate]:
    """Yield the gates with new defaults. One whose default changes again loses its decision, and keeps its note as a hint."""
    for name in sorted({name for column in columns.values() for name in column}):
        old = known.get(name, FeatureGate(name, {}))
        new = old._replace(defaults={release: column[name] for release, column in columns.items() if name in column})
        yield new if new.list_changes() == old.list_changes() else new._replace(decision=None)


def list_undecided(gates: Iterable[FeatureGate]) -> list[str]:
    """Return the names of the gates that have changed, and have no decision."""
    return [gate.name for gate in gates if gate.list_changes() and not gate.decision]


def format_gates(gates: Iterable[FeatureGate]) -> str:
    """Return the text of the table."""
    rows = [("gate", *(release.git_version for release in RELEASES), "decision", "note")]
    for gate in gates:
        defaults = [CELLS[gate.defaults.get(release)] for release in RELEASES]
        rows.append((gate.name, *defaults, gate.decision or "", gate.note))
    return "".join("\t".join(row).rstrip() + "\n" for row in rows)


def main() -> int:
    """Write the table, and return the exit code."""
    try:
        gates = [*update_gates(load_gates(), read_columns())]
    except (SourceError, OSError) as error:
        print(error, file=sys.stderr)
        return INVALID_INPUT
    FILE.write_text(format_gates(gates), encoding="utf-8")
    for name in list_undecided(gates):
        print(f"{name} needs a decision in impl/{FILE.name}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
