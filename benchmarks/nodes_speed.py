"""How fast clusters of somebody's nodes are explored: global states a second, and how many steps their code took for it.

Without arguments: small scenarios with each implementation that is on this machine. `big`: a cluster of go.etcd.io/raft,
unmodified, of more than 10^8 states. `compare`: it beside the reference, in all states of a scenario.
"""

from __future__ import annotations

import sys

from kubeproof.conformance.nodes.catalogue import REFERENCE, explain_not_installed
from kubeproof.conformance.nodes.etcd_raft_go import PROGRAM
from kubeproof.conformance.run.details.exploration import ExplorationDetails
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import Result
from kubeproof.conformance.scenarios.compare import compare
from kubeproof.conformance.scenarios.explore import How, explore

SMALL = ("raft-elections", "raft-crash", "raft-snapshot")
BIG = ("raft-crash", ("messages=4", "lossy=true"))
COMPARED = ("raft-elections", "raft-replication", "raft-crash", "raft-check-quorum", "raft-snapshot", "raft-read-index")


def line(result: Result) -> str:
    """One line about an exploration."""
    details = result.get_details(ExplorationDetails)
    distinct = details.distinct or 0
    seconds = details.local_step_seconds or 0.0
    return (
        f"{result.subject}: {result.verdict}, {distinct:,} distinct, {details.generated:,} generated, "
        f"{details.local_steps:,} local steps in {seconds:.1f} s; {result.seconds:.1f} s in all; "
        f"without local steps {distinct / (result.seconds - seconds):,.0f} distinct a second"
    )


def speed() -> None:
    """A line for each scenario and node."""
    for node in (REFERENCE, PROGRAM):
        if missing := explain_not_installed(node):
            print(f"skipped: {missing}")
            continue
        for name in SMALL:
            print(f"{node}, {line(explore(name, [], Limits(), How(threads=2, node=node)))}", flush=True)


def big() -> None:
    """The big one."""
    name, settings = BIG
    print(line(explore(name, settings, Limits(), How(threads=2, node=PROGRAM))))


def comparisons() -> None:
    """How long it takes to ask both."""
    for name in COMPARED:
        result = compare(name, [], PROGRAM, Limits(), threads=2)
        print(f"{name}: {result.message}, {result.seconds:.1f} s", flush=True)


if __name__ == "__main__":
    {"big": big, "compare": comparisons}.get(sys.argv[1] if len(sys.argv) > 1 else "", speed)()
