"""Records the replayed runs in traces/specifications/raft: `python -m tools.raft_runs [NAME...]`. It needs Go.

The reference takes some random walks, and the one with most kinds of actions is kept, whether the specification allows them or
not. Then go.etcd.io/raft takes the steps of all its members, and its outcomes are written.
"""

import sys
from collections.abc import Mapping, Sequence
from functools import partial
from random import Random
from typing import Any

from kubeproof.conformance.check.coverage.claims import FOLDER
from kubeproof.conformance.check.coverage.replayed import MAPPINGS, make_model
from kubeproof.conformance.systems.raft.model.member import Members
from kubeproof.conformance.systems.raft.model.setup import Setup
from tools.raft_steps import Walker, record, walk

WALKS, LENGTH = 12, 200

_USUAL = {"terms": 99, "crashes": 1}
RUNS: Mapping[str, Mapping[str, Any]] = {
    "membership-simple": {"members": 4, "spares": 1, "changes": 1, "add": True, "remove": True},
    "membership-joint": {"members": 4, "spares": 1, "changes": 1, "replace": True},
    # The slow member never campaigns: it would request votes before its write, which breaks the hypothesis durable_log.
    "membership-slow": {"learners": 1, "candidates": 2, "slow_writes": 1, "changes": 1, "promote": True},
    "reads-quorum": {"reads": 1, "heartbeats": 1},
    # Members have no clocks, so a lease is known to hold only if there is no newer term.
    "reads-lease": {"reads": 1, "terms": 1, "candidates": 1, "crashes": 0, "check_quorum": True, "lease_based_reads": True},
    "reads-alone": {"reads": 1, "members": 1},
    "reads-learner": {"reads": 1, "members": 2, "learners": 1, "crashes": 0},
}
"""The setup of each run. Its name starts with that of the specification."""


def count_kinds(specification: str, setup: Setup, walkers: Sequence[Walker]) -> int:
    """Return how many different actions the mapping expects in a walk."""
    reading = MAPPINGS[specification].read(make_model(setup), [step for walker in walkers for step in walker.taken])
    return len({call.action for step in reading.steps for call in reading.abstract(step).calls})


def main() -> None:
    """Write a file for each run that is named, or for all."""
    for name in sys.argv[1:] or RUNS:
        fields = {**_USUAL, **RUNS[name]}
        setup = Setup(**fields)
        random = Random(name)
        walks = [walk(Members(setup), random, LENGTH) for _ in range(WALKS)]
        walkers = max(walks, key=partial(count_kinds, name.partition("-")[0], setup))
        histories = [(walker.number, [cause for cause, _ in walker.history]) for walker in walkers]
        record(FOLDER / "raft" / f"{name}.ndjson.gz", fields, histories)


if __name__ == "__main__":
    main()
