"""The feature gates of Kubernetes: their defaults in each release, and what the reference does about each changed default.

A changed default is the most common way in which a release changes its behaviour, so a test demands a decision for each.
`python -m tools.releases.table` writes the defaults into feature_gates.tsv, and a maintainer adds the decisions. The first
column of defaults is that of the release before the supported ones, so that the changes of the oldest one have decisions, too.
"""

from collections.abc import Mapping
from enum import StrEnum
from functools import cache
from itertools import pairwise
from pathlib import Path
from typing import NamedTuple

from kubeproof.impl.release import KNOWN, SUPPORTED, Behaviour, Release

FILE = Path(__file__).with_suffix(".tsv")
RELEASES = KNOWN[KNOWN.index(SUPPORTED[0]) - 1 :]
"""The releases that need a column."""
CELLS = {True: "on", False: "off", None: "-"}
"""How a default is written. None means that the release has no such gate."""


class Decision(StrEnum):
    """What the reference does about a changed default."""

    MODELLED = "modelled"
    """It follows each supported release. The note says where, unless a row of `Behaviour` names the gate."""
    IRRELEVANT = "irrelevant"
    """The gate changes nothing that the reference has. The note says why."""
    DIFFERS = "differs"
    """It does not follow each supported release, or only in part. The note tells users how, in the manual."""


class FeatureGate(NamedTuple):
    """A row of the table. `defaults` has the releases that have the gate."""

    name: str
    defaults: Mapping[Release, bool]
    decision: Decision | None = None
    note: str = ""

    def is_on(self, release: Release) -> bool:
        """Return whether a release has the feature. A gate counts as off until it is added, and keeps its value when removed."""
        values = [default for first, default in self.defaults.items() if release.is_at_least(first)]
        return bool(values) and values[-1]

    def list_changes(self) -> list[Release]:
        """Return the supported releases in which the default differs from the release before."""
        return [new for old, new in pairwise(RELEASES) if self.is_on(old) != self.is_on(new)]

    def list_behaviours(self) -> list[Behaviour]:
        """Return the behaviours that the gate turns on."""
        return [behaviour for behaviour in Behaviour if self.name in behaviour.value.gates]


@cache
def load_gates() -> Mapping[str, FeatureGate]:
    """Return the table by the names of the gates."""
    return parse_gates(FILE.read_text(encoding="utf-8"))


def parse_gates(text: str) -> dict[str, FeatureGate]:
    """Read the table. A row ends before its empty cells, since editors remove trailing tabs."""
    header, *rows = (line.split("\t") for line in text.splitlines())
    releases = {version: Release(version.removeprefix("v").rpartition(".")[0]) for version in header[1:-2]}
    gates = {}
    for row in rows:
        cells = dict(zip(header, row, strict=False))
        defaults = {release: cells[column] == CELLS[True] for column, release in releases.items() if cells[column] != CELLS[None]}
        decision = Decision(cells["decision"]) if cells.get("decision") else None
        gates[cells["gate"]] = FeatureGate(cells["gate"], defaults, decision, cells.get("note", ""))
    return gates
