"""The parts of the control plane: the rows of the table of `kubeproof verify --shipped`, and the values of its `--part`."""

from __future__ import annotations

from fnmatch import fnmatch
from typing import NamedTuple

from kubeproof.conformance.run.names import explain_unknown_value
from kubeproof.conformance.run.verdict import InvalidInput

WHOLE = "end_to_end"
"""The specification of the whole control plane. Its part also has the sweeps."""


class Part(NamedTuple):
    """A part of the control plane, with the evidence that is about it."""

    id: str
    """The value of `--part`."""
    name: str
    topics: str
    """What its specifications are about."""
    specifications: tuple[str, ...]
    recordings: tuple[str, ...]
    """Patterns of its files in traces/real. A file belongs to the part with the longest pattern that matches it."""
    replayed: tuple[str, ...]
    """Those of these files that `--quick` replays on the reference, without their suffixes."""
    scenario: str
    """A scenario with a failure of this part, which refines one of its specifications. `--quick` always explores it."""
    failure: str
    """What happens in that scenario."""
    simulations: tuple[str, ...] = ()
    """The subjects of its simulations."""
    comes_with: str | None = None
    """The id of a part whose mistakes its checks also find. `--part` with that id selects both."""


PARTS = (
    Part(
        "raft",
        "Raft and etcd",
        "logs, reads, watches, backups",
        ("raft", "membership", "reads", "lease_reads", "mvcc", "watch", "lease", "backup"),
        ("raft/*", "etcd/*"),
        ("raft/lease-reads", "etcd/a06-range", "etcd/a23-lease", "etcd/w06-notify", "etcd/w09-random"),
        "etcd-failover",
        "3 members change their leader",
        ("raft", "etcd"),
    ),
    Part(
        "elections",
        "elections",
        "who holds a Lease, who acts",
        ("election", "coordinated_election", "control_plane"),
        (),
        (),
        "election-failover",
        "a standby takes the Lease",
        ("cluster",),
    ),
    Part(
        "apiserver",
        "API server",
        "versions, deletions, admission",
        ("api", "admission"),
        ("apiserver/*",),
        (
            *("apiserver/binding-2", "apiserver/eviction-1", "apiserver/status-1", "apiserver/watch-2"),
            *("apiserver/quota-1", "apiserver/service-addresses-1", "apiserver/namespace-end-1"),
        ),
        "cluster-stale-list",
        "it receives a change twice",
    ),
    Part(
        "scheduler",
        "scheduler",
        "bindings, capacity, filters",
        ("scheduling", "filters", "conditional_binding"),
        ("scheduler/*",),
        ("scheduler/corners", "scheduler/mixed"),
        "failover-scaling",
        "its leader fails over",
    ),
    Part(
        "workloads",
        "workloads",
        "replicas, rollouts, StatefulSets, Jobs",
        ("replica_set", "surge", "rolling_update", "availability", "stateful_set", "job"),
        tuple([f"controllers/{kind}*" for kind in ("replica", "deployment", "statefulset", "daemonset", "job", "cronjob")]),
        ("controllers/deployment-math-3-default", "controllers/statefulset-adopt", "controllers/job-index-limit"),
        "failover-scaling",
        "their leader fails over",
    ),
    Part(
        "controllers",
        "other controllers",
        "budgets, volumes, owners, endpoints, accounts",
        ("disruption", "volume_binding", "ownership", "endpoints", "accounts"),
        ("controllers/*",),
        (
            *("controllers/pdb-min", "controllers/pv-claim-names-volume", "controllers/gc-circle"),
            *("controllers/endpoints-named-ports", "controllers/token-secret-referenced"),
        ),
        "failover-orphaning",
        "their leader pauses",
    ),
    Part(
        "cloud",
        "cloud",
        "instances, balancers, routes",
        ("cloud", "load_balancers", "routes"),
        ("controllers/cloud*", "controllers/route-*", "controllers/service-*"),
        ("controllers/cloudlifecycle-shutdown", "controllers/service-balancer"),
        "scripted-converging-balancers",
        "its manager crashes",
    ),
    Part(
        "nodes",
        "nodes",
        "heartbeats, evictions, kubelets",
        ("nodes", "taint_eviction", "kubelets"),
        ("controllers/node-*", "controllers/taint-*"),
        ("controllers/node-all-silent",),
        "scripted-lost-nodes",
        "nodes are lost, a leader crashes",
    ),
    Part(
        "whole",
        "whole control plane",
        "acknowledged writes, from a client to Raft",
        (WHOLE,),
        (),
        (),
        "sweep-binding",
        "each process that takes part in a binding crashes or pauses",
        comes_with="apiserver",
    ),
)
PAUSED_LEADERS = {
    "failover-binding": "scheduler",
    "failover-paused-replicas": "workloads",
    "failover-paused-rollout": "workloads",
    "failover-statefulset-paused": "workloads",
    "failover-job-pause": "workloads",
    "failover-orphaning": "controllers",
    "failover-paused-eviction": "nodes",
    "failover-paused-slices": "controllers",
    "scripted-paused-balancers": "cloud",
}
"""For each component of docs/during-a-failover.md, a scenario with a paused leader, and its part. `--quick` explores these."""


def select_parts(id_: str | None) -> tuple[Part, ...]:
    """Return the parts that `--part` selects, or else all. Raises InvalidInput."""
    if selected := tuple(part for part in PARTS if id_ in (None, part.id, part.comes_with)):
        return selected
    raise InvalidInput("--part", None, explain_unknown_value(str(id_), [part.id for part in PARTS]))


def find_part_of_recording(file: str) -> Part | None:
    """Return the part that a file of traces/real is about."""
    matching = {pattern: part for part in PARTS for pattern in part.recordings if fnmatch(file, f"traces/real/{pattern}")}
    return matching[max(matching, key=len)] if matching else None
