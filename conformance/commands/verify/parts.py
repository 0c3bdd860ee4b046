"""The table of `kubeproof verify --shipped`: the evidence of this run for each part of the control plane.

A row counts only results that hold. Its states are those of explorations in which each step of the reference was checked against
one of the part's specifications. Its real traces were checked against one of these, or replayed on the reference.
"""

from __future__ import annotations

from collections.abc import Sequence
from fnmatch import fnmatch
from typing import NamedTuple

from kubeproof.conformance.commands.prove.text import list_unmet
from kubeproof.conformance.commands.verify.summary import format_kept
from kubeproof.conformance.report.tables import tabulate
from kubeproof.conformance.run.details.check import CheckDetails
from kubeproof.conformance.run.details.exploration import ExplorationDetails
from kubeproof.conformance.run.details.proof import ProofDetails
from kubeproof.conformance.run.properties import list_checked
from kubeproof.conformance.run.verdict import Result, Verdict


class Part(NamedTuple):
    """A part of the control plane, with the evidence that is about it."""

    name: str
    topics: str
    """What its specifications are about."""
    specifications: tuple[str, ...]
    recordings: tuple[str, ...]
    """Patterns of its files in traces/real. A file belongs to the last part that matches it."""
    scenario: str
    """A scenario with a failure of this part, which refines one of its specifications. `--quick` always explores it."""
    failure: str
    """What happens in that scenario."""


PARTS = (
    Part(
        "Raft and etcd",
        "logs, reads, watches, backups",
        ("raft", "membership", "reads", "lease_reads", "mvcc", "watch", "lease", "backup"),
        ("raft/*", "etcd/*"),
        "etcd-failover",
        "3 members change their leader",
    ),
    Part(
        "elections",
        "who holds a Lease, who acts",
        ("election", "coordinated_election", "control_plane"),
        (),
        "election-failover",
        "a standby takes the Lease",
    ),
    Part(
        "API server",
        "versions, deletions, admission",
        ("api", "admission", "end_to_end"),
        ("apiserver/*",),
        "cluster-stale-list",
        "it receives a change twice",
    ),
    Part(
        "scheduler",
        "bindings, capacity, filters",
        ("scheduling", "filters", "conditional_binding"),
        ("scheduler/*",),
        "failover-scaling",
        "its leader fails over",
    ),
    Part(
        "controllers",
        "replicas, rollouts, Jobs, owners",
        (
            *("replica_set", "surge", "rolling_update", "availability", "stateful_set", "job"),
            *("disruption", "volume_binding", "ownership", "endpoints", "accounts"),
        ),
        ("controllers/*",),
        "failover-scaling",
        "their leader fails over",
    ),
    Part(
        "cloud",
        "instances, balancers, routes",
        ("cloud", "load_balancers", "routes"),
        ("controllers/cloud*", "controllers/route-*", "controllers/service-*"),
        "scripted-converging-balancers",
        "its manager crashes",
    ),
    Part(
        "nodes",
        "heartbeats, evictions, kubelets",
        ("nodes", "taint_eviction", "kubelets"),
        ("controllers/node-*", "controllers/taint-*"),
        "scripted-lost-nodes",
        "nodes are lost, a leader crashes",
    ),
)
PAUSED_LEADERS = (
    "failover-binding",
    "failover-paused-replicas",
    "failover-paused-rollout",
    "failover-statefulset-paused",
    "failover-job-pause",
    "failover-orphaning",
    "failover-paused-eviction",
    "failover-paused-slices",
    "scripted-paused-balancers",
)
"""For each component of docs/during-a-failover.md, a scenario with a paused leader. `--quick` always explores these, too."""
HEADS = ("part", "proofs about", "proven", "conditional", "states", "real traces", "explored failure")
LEGEND = (
    "proven: properties that Z3 has proven for any size; conditional: those of them whose assumptions real clusters can break",
    "states: of the reference, with each step checked against these specifications",
    "real traces: of etcd and Kubernetes, checked against these specifications or the reference",
    "for what is proven without fencing, run `kubeproof help during-a-failover.md`",
)


def format_parts(results: Sequence[Result]) -> list[str]:
    """Return the lines of the table and of its legend."""
    rows = [_make_row(part, results) for part in PARTS]
    heads = [*HEADS]
    if any(len(row) > len(HEADS) for row in rows):
        heads.append("proofs")
    return ["", *tabulate([heads, *rows], heads=1, right=range(2, 6), narrowest=12), *LEGEND, ""]


def _make_row(part: Part, results: Sequence[Result]) -> list[str]:
    proofs = [result for result in results if _is_property_of(part, result)]
    conditional = [result for result in proofs if list_unmet(result)]
    passed = [*filter(None, results)]
    states = {result.subject: _count_states(part, result) for result in passed}
    traces = {file for result in passed for file in _list_traces(part, result)}
    row = [
        part.name,
        part.topics,
        f"{sum(map(bool, proofs))} of {len(proofs)}",
        f"{len(conditional)}",
        f"{sum(states.values()):,}",
        f"{len(traces)}",
        part.failure if states.get(part.scenario) else f"{part.scenario} has not passed",
    ]
    if kept := format_kept(proofs):
        row.append(kept)
    return row


def list_properties(results: Sequence[Result]) -> list[Result]:
    """Return the results that the table counts as properties, without those of links and controls."""
    return [result for result in results if any(_is_property_of(part, result) for part in PARTS)]


def _is_property_of(part: Part, result: Result) -> bool:
    """Whether a result is that of a published property. Controls have no source."""
    details = result.details
    return isinstance(details, ProofDetails) and details.spec in part.specifications and bool(details.source)


def _count_states(part: Part, result: Result) -> int:
    details = result.details
    if not isinstance(details, ExplorationDetails):
        return 0
    checked = list_checked(result)  # A search that has ended at an expected violation has decided no specification.
    for name, counts in (details.refines or {}).items():
        # If all steps change nothing that a specification mentions, the search says nothing about it.
        if name in part.specifications and checked.get(name) == Verdict.HOLDS and any(counts.actions.values()):
            return details.distinct or 0
    return 0


def _list_traces(part: Part, result: Result) -> list[str]:
    details = result.details
    if not isinstance(details, CheckDetails) or not details.recorded_files:
        return []
    if details.spec:
        return details.recorded_files if details.spec in part.specifications else []
    return [file for file in details.recorded_files if find_part_of_recording(file) is part]


def find_part_of_recording(file: str) -> Part | None:
    """Return the part that a file of traces/real is about."""
    for part in reversed(PARTS):
        if any(fnmatch(file, f"traces/real/{pattern}") for pattern in part.recordings):
            return part
    return None
