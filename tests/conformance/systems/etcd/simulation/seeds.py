"""Finds seeds that reproduce documented bugs in simulated clusters of etcd.

`python -m tests.conformance.systems.etcd.simulation.seeds MEMBERS FAULTS LAST BUG...` prints, for each bug, the row for bugs.py
with the first seed up to LAST. A bug that needs another one is written with it: BUG+OTHER.
"""

import sys
from functools import cache

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.replay.simulation import Outcome
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.etcd.simulation.bugs import Found
from kubeproof.conformance.systems.etcd.simulation.plan import make_plan
from kubeproof.conformance.systems.etcd.simulation.simulate import run_into


@cache
def run(nodes: int, faults: str, seed: int, *bugs: str) -> Outcome:
    """Simulate a cluster."""
    return run_into(make_plan(nodes, seed, [name for name in faults.split(",") if name], bugs), Limits(), None)


def shown(row: Found) -> list[str]:
    """The properties that a bug violates, and that hold without it."""
    with_bug = run(row.nodes, row.faults, row.seed, row.bug, *row.others)
    if with_bug.verdict is not Verdict.VIOLATED:
        return []
    without = run(row.nodes, row.faults, row.seed, *row.others)
    if without.verdict is not Verdict.HOLDS and not row.others:
        return []
    return [name for name in violated(with_bug) if name not in violated(without)]


def violated(outcome: Outcome) -> list[str]:
    """All properties that a Run violates."""
    names = outcome.details.get("violated", [])
    assert isinstance(names, list)
    return names


def search(nodes: int, faults: str, last: int, names: list[str]) -> None:
    """Print the first row for each bug."""
    missing = [tuple(name.split("+")) for name in names]
    for seed in range(1, last + 1):
        for bug, *others in [*missing]:
            row = Found(bug, faults, seed, "", nodes, tuple(others))
            if properties := shown(row):
                missing.remove((bug, *others))
                print(row._replace(property=properties[0]), flush=True)
        run.cache_clear()


if __name__ == "__main__":
    members, injected, last_seed, *wanted = sys.argv[1:]
    search(int(members), injected, int(last_seed), wanted)
