"""A user's workload as the failover model takes it: only the fields on which a controller, the scheduler or a kubelet acts.

conformance/failover_search/ makes a `Given` of the user's manifests, and `workloads` builds the objects from it. It is plain data
in the header of a Run, so a counterexample can be replayed without the files. It has no image, command or variable of the user's
containers, except in the `originals`, which are kept only for invariants.
"""

from typing import Annotated, Any, Literal

from msgspec import Meta, Struct

NAME = "web"
"""The name of the built-in workloads."""
PODS_PER_NODE_MAX = 10
"""No search is large enough to fill a node that has capacity for so many pods."""
DEADLINE = "activeDeadlineSeconds"
"""The field of a Job whose deadline can pass at any step, and has passed before the next scheduled time of its CronJob."""
Activity = Literal["rollout", "creation", "run", "deletion", "eviction", "scaling"]
"""What happens to a workload during the search. An idle controller writes nothing, so a fault alone would show nothing."""
ROLLOUT: Activity = "rollout"
CREATION: Activity = "creation"
RUN: Activity = "run"
DELETION: Activity = "deletion"
EVICTION: Activity = "eviction"
SCALING: Activity = "scaling"


class Budget(Struct, forbid_unknown_fields=True, frozen=True):
    """A PodDisruptionBudget that selects all pods of the workload."""

    name: str
    min_available: Annotated[int, Meta(ge=0)]
    unhealthy_policy: Literal["IfHealthyBudget", "AlwaysAllow"] | None = None


class Quota(Struct, forbid_unknown_fields=True, frozen=True):
    """A ResourceQuota, with the number of the workload's pods that it admits."""

    name: str
    pods: Annotated[int, Meta(ge=1)]


class Given(Struct, forbid_unknown_fields=True, omit_defaults=True, frozen=True):
    """One workload, and what happens to it. The defaults are those of the built-in workloads."""

    kind: Literal["", "Deployment", "StatefulSet", "DaemonSet", "ReplicaSet", "Job", "CronJob"] = ""
    name: str = NAME
    activity: Activity = ROLLOUT
    spec: dict[str, Any] = {}
    """Fields of its spec, such as the strategy."""
    job: dict[str, Any] = {}
    """Fields of the spec of a Job, or of the Jobs of a CronJob."""
    pod: dict[str, Any] = {}
    """Fields of the spec of its pods, such as the affinity."""
    pods_per_node: Annotated[int, Meta(ge=1, le=PODS_PER_NODE_MAX)] = 1
    node_labels: list[dict[str, str]] = []
    """The labels of each node, if any matter. Nodes also get their name as their hostname."""
    budget: Budget | None = None
    sizes: list[int] = []
    """The numbers of replicas to which it can be scaled."""
    unchecked: dict[str, str] = {}
    """The properties that depend on something that the model lacks, each with the reason."""
    originals: list[dict[str, Any]] = []
    """What invariants read: first the workload as the user wrote it, and then the objects that no step changes."""
    host_port: bool = False
    """Whether a host port limits a node to one of its pods, and not their size. Only an anti-affinity tells these apart."""
    quota: Quota | None = None
    is_revised: bool = False
    """Whether it gets the model of a full search, with the rules of `placing` and further reductions.

    A Run names its steps by their positions, so one that was stored without these needs the model without them.
    """
    is_reduced: bool = False
    """Whether it gets the reductions of `larger_sizes`. They rely on a search of its smallest size without them."""
