"""Workloads: what people do in a cluster besides running applications. Each has a file."""

from collections.abc import Callable, Mapping
from types import MappingProxyType
from typing import Any, NamedTuple

from kubeproof.impl.cloud import USER_AGENT
from kubeproof.impl.control_plane.cluster import Cluster
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER, SCHEDULER
from kubeproof.impl.control_plane.people import People
from kubeproof.impl.control_plane.workloads import (
    agents,
    backlog,
    databases,
    inventory,
    losses,
    maintenance,
    ownership,
    pool,
    priorities,
    quotas,
    rivals,
    scripts,
)
from kubeproof.impl.sim.streams import Stream


class Workload(NamedTuple):
    """`people` work at the same time. They are started with the number of nodes."""

    sentence: str
    people: tuple[Callable[[Stream, int], People], ...] = ()
    late: tuple[str, ...] = ()
    """The collections that matter most to it: faults that concern one collection choose among these."""
    flags: Mapping[str, Any] = MappingProxyType({})
    """How components are started (cluster.py, Flags)."""
    spare_nodes: int = 0
    """So many nodes more than people know of."""
    happens: Callable[[Cluster, Stream], object] = lambda *_: None
    """What else happens. It is called at the beginning."""


WORKLOADS = {
    "agents": Workload(
        "each node has an agent, whose pods are deleted all the time; half of them have a scheduler profile of their own",
        (agents.Operators,),
        ("pods", "nodes"),
        {"scheduler": agents.SCHEDULER},
    ),
    "backlog": Workload("more pods are wanted than fit, and take whatever becomes free", (backlog.Planners,), ("pods",)),
    "databases": Workload(
        "StatefulSets are scaled up and down, and their pods are deleted", (databases.Administrators,), ("pods",)
    ),
    "inventory": Workload(
        "administrators taint and untaint nodes, and recreate their Nodes each time", (inventory.Operators,), ("nodes",)
    ),
    "joining": Workload("new nodes are ready only when the cloud knows their machines", flags={"waits_for_cloud": True}),
    "legacy": Workload(
        "components elect their leaders as old ones do, whose requests have no timeout", flags={"has_old_elections": True}
    ),
    "losses": Workload(
        "two nodes fail permanently, and one of three control-plane nodes; a DaemonSet runs on all nodes",
        (losses.Operators,),
        ("nodes",),
        flags={"node_eviction_rate": 1.0},
        spare_nodes=2,
        happens=losses.lose_machines,
    ),
    "maintenance": Workload(
        "nodes get a taint that evicts pods, and lose it again", (maintenance.Operators,), ("nodes", "leases")
    ),
    "ownership": Workload(
        "ServiceAccounts come and go with their tokens and settings, and pods are taken away from a Deployment",
        (ownership.Accountants, ownership.Examiners),
        ("serviceaccounts", "pods"),
    ),
    "pool": Workload(
        "machines of nodes start one after the other, and others take the names of those that fail",
        late=("nodes",),
        flags={"waits_for_cloud": True, "allocate_node_cidrs": True},
        happens=pool.Pool,
    ),
    "priorities": Workload(
        "urgent pods come and go, and preempt agents (with `agents`)",
        (priorities.Inspectors,),
        flags={"scheduler": priorities.SCHEDULER},
    ),
    "quotas": Workload("a team creates and deletes Secrets in a namespace with a ResourceQuota", (quotas.Team,)),
    "reservations": Workload(
        "administrators keep three nodes tainted for longer, and recreate their Nodes each time",
        (inventory.Patient, inventory.Patient, inventory.Patient),
    ),
    "rivals": Workload(
        "two schedulers bind one pod, two writers replace it, and readers ask each API server", happens=rivals.compete
    ),
    "scripts": Workload(
        "scripts replace objects without their version, bind pods again, and give several Services the same address",
        (scripts.Counter, scripts.Counter, scripts.Placer, scripts.Publisher, scripts.Publisher),
    ),
    "tuned": Workload(
        "components use all API servers, which remember few changes; those of the first node have long Leases",
        flags={"history": 5, "lease_durations_s": (60,), "balanced": (CONTROLLER_MANAGER, USER_AGENT, SCHEDULER)},
    ),
}
