"""The parts of the control plane: the rows of the table of `kubeproof verify --shipped`, and the values of its `--part`."""

from collections.abc import Sequence
from fnmatch import fnmatch
from typing import NamedTuple

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.names import explain_unknown_value

WHOLE = "end_to_end"
"""The specification of the whole control plane. Its part also has the sweeps."""
API_SERVER = "kube-apiserver"
SCHEDULER = "kube-scheduler"
KUBELET = "kubelet"
CLOUD_MANAGER = "cloud-controller-manager"
OTHER_CONTROLLERS = "kube-controller-manager"
"""It stands for each controller that no part names."""
WORKLOADS = "workloads"
CONTROLLERS = "controllers"
GROUPS = (WORKLOADS, CONTROLLERS)
"""The values of `--part` that stand for several parts, which share a row."""
CLUSTERS = ("control-plane", "failover")
"""The systems that can run any component of Kubernetes."""


class Part(NamedTuple):
    """A part of the control plane, with the evidence that is about it."""

    id: str
    """The value of `--part`."""
    name: str
    """Its row in the table."""
    topics: str
    """What its specifications are about."""
    specifications: tuple[str, ...]
    recordings: tuple[str, ...]
    """Patterns of its files in traces/real. A file belongs to the part with the longest pattern that matches it."""
    scenario: str
    """A scenario with a failure of this part, which refines one of its specifications. `--quick` always explores it."""
    failure: str
    """What happens in that scenario."""
    simulations: tuple[str, ...] = ()
    """The subjects of its simulations."""
    systems: tuple[str, ...] = ()
    """The systems that run its code in scenarios, other than scripts and worlds."""
    components: tuple[str, ...] = ()
    """Its processes and controllers. A script belongs to the part of each one that it runs."""
    comes_with: str | None = None
    """A further value of `--part` that selects it: that of a group, or of a part whose mistakes its checks also find."""


PARTS = (
    Part(
        "raft",
        "Raft and etcd",
        "logs, reads, watches, backups",
        ("raft", "membership", "reads", "lease_reads", "mvcc", "watch", "lease", "backup"),
        ("raft/*", "etcd/*"),
        "etcd-failover",
        "3 members change their leader",
        ("raft", "etcd"),
        systems=(
            *("raft", "raft-clocks", "follower", "slow-follower", "etcd", "store", "watch", "lease", "backup"),
            *("monitored", "register", "two-phase-commit"),
        ),
    ),
    Part(
        "elections",
        "elections",
        "who holds a Lease, who acts",
        ("election", "coordinated_election", "control_plane"),
        (),
        "election-failover",
        "a standby takes the Lease",
        ("cluster",),
        systems=("election", "coordinated-election", "monitored", "failover"),
    ),
    Part(
        "apiserver",
        "API server",
        "versions, deletions, admission",
        ("api", "admission"),
        ("apiserver/*",),
        "cluster-stale-list",
        "it receives a change twice",
        systems=CLUSTERS,
        components=(API_SERVER,),
    ),
    Part(
        "scheduler",
        "scheduler",
        "bindings, capacity, filters",
        ("scheduling", "filters", "conditional_binding"),
        ("scheduler/*", "corpus/scheduler*"),
        "failover-scaling",
        "its leader fails over",
        systems=CLUSTERS,
        components=(SCHEDULER,),
    ),
    Part(
        "deployments",
        "workloads",
        "replicas, rollouts, autoscaling",
        ("replica_set", "surge", "rolling_update", "availability"),
        ("controllers/replica*", "controllers/deployment*", "corpus/replicaset.*", "corpus/deployment.*", "corpus/autoscalers.*"),
        "failover-scaling",
        "their leader fails over",
        systems=CLUSTERS,
        components=("replicaset-controller", "replication-controller", "deployment-controller", "horizontal-pod-autoscaler"),
        comes_with=WORKLOADS,
    ),
    Part(
        "statefulsets",
        "workloads",
        "ordinals, claims, partitions",
        ("stateful_set",),
        ("controllers/statefulset*", "corpus/statefulset.*"),
        "failover-statefulset-paused",
        "their leader pauses",
        systems=CLUSTERS,
        components=("statefulset-controller",),
        comes_with=WORKLOADS,
    ),
    Part(
        "daemonsets",
        "workloads",
        "pods on each node, surges",
        ("daemon_set",),
        ("controllers/daemonset*", "corpus/daemonset.*"),
        "scripted-paused-daemons",
        "their leader pauses",
        systems=CLUSTERS,
        components=("daemon-set-controller",),
        comes_with=WORKLOADS,
    ),
    Part(
        "jobs",
        "workloads",
        "completions, failures, CronJobs",
        ("job",),
        ("controllers/job*", "corpus/job.*", "corpus/cronjob.*"),
        "failover-job-pause",
        "their leader pauses",
        systems=CLUSTERS,
        components=("job-controller", "cronjob-controller", "ttl-after-finished-controller"),
        comes_with=WORKLOADS,
    ),
    Part(
        "volumes",
        "other controllers",
        "bindings and protection of PVCs",
        ("volume_binding", "claim_protection"),
        ("controllers/pv*", "corpus/volumes.*"),
        "scripted-paused-claims",
        "their leader pauses",
        systems=CLUSTERS,
        components=(
            "persistent-volume-binder",
            "pvc-protection-controller",
            "pv-protection-controller",
            "ephemeral-volume-controller",
        ),
        comes_with=CONTROLLERS,
    ),
    Part(
        "endpoints",
        "other controllers",
        "EndpointSlices, Endpoints",
        ("endpoints",),
        ("controllers/endpoints-*", "corpus/endpoints*"),
        "failover-paused-slices",
        "their leader pauses",
        systems=CLUSTERS,
        components=("endpointslice-controller", "endpoint-controller", "endpointslicemirroring-controller"),
        comes_with=CONTROLLERS,
    ),
    Part(
        "other-controllers",
        "other controllers",
        "budgets, owners, accounts",
        ("disruption", "ownership", "accounts"),
        ("controllers/*", "corpus/*"),
        "failover-orphaning",
        "their leader pauses",
        systems=CLUSTERS,
        components=(OTHER_CONTROLLERS,),
        comes_with=CONTROLLERS,
    ),
    Part(
        "cloud",
        "cloud",
        "instances, balancers, routes",
        ("cloud", "load_balancers", "routes"),
        ("controllers/cloud*", "controllers/route-*", "controllers/service-*", "corpus/attachments.*"),
        "scripted-converging-balancers",
        "its manager crashes",
        systems=CLUSTERS,
        components=(CLOUD_MANAGER, "node-ipam-controller", "attachdetach-controller"),
    ),
    Part(
        "nodes",
        "nodes",
        "heartbeats, evictions, kubelets",
        ("nodes", "taint_eviction", "kubelets"),
        ("controllers/node-*", "controllers/taint-*", "corpus/nodes.*", "corpus/taints.*"),
        "scripted-lost-nodes",
        "nodes are lost, a leader crashes",
        systems=CLUSTERS,
        components=(KUBELET, "node-controller", "taint-eviction-controller", "pod-garbage-collector"),
    ),
    Part(
        "whole",
        "whole control plane",
        "acknowledged writes, from a client to Raft",
        (WHOLE,),
        (),
        "sweep-binding",
        "each process that takes part in a binding crashes or pauses",
        systems=("sweep",),
        comes_with="apiserver",
    ),
)
PART_IDS = tuple(dict.fromkeys(id_ for part in PARTS for id_ in (part.comes_with, part.id) if id_))
"""All values of `--part`."""
PAUSED_LEADERS = {
    "failover-binding": "scheduler",
    "failover-paused-replicas": "deployments",
    "failover-paused-rollout": "deployments",
    "failover-statefulset-paused": "statefulsets",
    "scripted-paused-daemons": "daemonsets",
    "failover-job-pause": "jobs",
    "failover-orphaning": "other-controllers",
    "scripted-paused-claims": "volumes",
    "failover-paused-eviction": "nodes",
    "failover-paused-slices": "endpoints",
    "scripted-paused-balancers": "cloud",
}
"""For each component of docs/during-a-failover.md, a scenario with a paused leader, and its part. `--quick` explores these."""


def select_parts(id_: str | None) -> tuple[Part, ...]:
    """Return the parts that `--part` selects, or else all. Raises InvalidInput."""
    if selected := tuple(part for part in PARTS if id_ in (None, part.id, part.comes_with)):
        return selected
    raise InvalidInput("--part", None, explain_unknown_value(str(id_), PART_IDS))


def name_parts(parts: Sequence[Part]) -> list[str]:
    """Return the values of `--part` for some parts, with one for each group whose parts are all among them."""
    grouped = {part: group for group in GROUPS if {*select_parts(group)} <= {*parts} for part in select_parts(group)}
    return [*dict.fromkeys(grouped.get(part, part.id) for part in parts)]


def find_part_of_component(name: str) -> Part:
    """Return the part that has a process or a controller."""
    return next(part for wanted in (name, OTHER_CONTROLLERS) for part in PARTS if wanted in part.components)


def find_part_of_recording(file: str) -> Part | None:
    """Return the part that a file of traces/real is about."""
    matching = {pattern: part for part in PARTS for pattern in part.recordings if fnmatch(file, f"traces/real/{pattern}")}
    return matching[max(matching, key=len)] if matching else None
