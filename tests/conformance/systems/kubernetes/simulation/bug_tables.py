"""The table of documented bugs in docs/cluster.md.

`python -m tests.conformance.systems.kubernetes.simulation.bug_tables` writes it. With the arguments LAST, BUG, FAULTS, and
possibly WORKLOAD and MASTERS, it looks for the first seed up to LAST that shows a bug, and prints the row for
conformance/systems/kubernetes/simulation/bugs.py.
"""

from __future__ import annotations

import sys
from pathlib import Path

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.simulation import Outcome
from kubeproof.conformance.run.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.simulation.bugs import FOUND, NODES, Found
from kubeproof.conformance.systems.kubernetes.simulation.plan import plan_of
from kubeproof.conformance.systems.kubernetes.simulation.simulate import run_into

ROOT = Path(__file__).parents[5]
PAGE = ROOT / "docs" / "cluster.md"
BEGIN, END = "<!-- table: bugs -->\n", "<!-- end -->"
HEAD = "`--bug`", "`--masters`", "`--workload`", "`--faults`", "`--seed`", "violates"


def run(row: Found, *, has_bug: bool = True) -> Outcome:
    """Simulate a cluster of the tables, with its bug or without."""
    faults, workload = ([name for name in names.split(",") if name] for names in (row.faults, row.workload))
    bugs = [row.bug] if has_bug else []
    return run_into(plan_of(row.masters, NODES, row.seed, faults, bugs=bugs, workload=workload), Limits(), None)


def search(last: int, bug: str, faults: str, workload: str = "", masters: int = 3) -> Found | None:
    """The first seed that shows a bug, and holds without it."""
    for seed in range(1, last + 1):
        row = Found(bug, faults, seed, "", masters, workload)
        outcome = run(row)
        if outcome.property and run(row, has_bug=False).verdict is Verdict.HOLDS:
            return row._replace(property=outcome.property)
    return None


def table() -> str:
    """The table of the page, with the marks around it."""
    shown = [
        (f"`{each.bug}`", str(each.masters), _code(each.workload), _code(each.faults), str(each.seed), f"`{each.property}`")
        for each in FOUND
    ]
    rows = [HEAD, ("---",) * len(HEAD), *shown]
    return BEGIN + "".join(f"| {' | '.join(row)} |\n" for row in rows) + END


def _code(names: str) -> str:
    return f"`{names}`" if names else ""


def main() -> None:
    """Write the table, or look for a seed."""
    if sys.argv[1:]:
        last, bug, faults, *rest = sys.argv[1:]
        print(search(int(last), bug, faults, *rest[:1], *map(int, rest[1:])))
        return
    before, begin, rest = PAGE.read_text().partition(BEGIN)
    assert begin, "the page has no table"
    PAGE.write_text(before + table() + rest.partition(END)[2])


if __name__ == "__main__":
    main()
