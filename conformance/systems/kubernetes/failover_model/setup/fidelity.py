"""Says which of its `simplifications` one search of the failover model goes without.

The built-in properties need little of the objects, and a user's invariant may need more. Each further detail multiplies the
states, so a search keeps only those that its invariants read.
"""

from collections.abc import Collection
from typing import NamedTuple

EXPECTED_PODS = "poddisruptionbudgets.status.expectedPods"
"""With a number as `minAvailable`, it counts all pods, also those that terminate."""


class Fidelity(NamedTuple):
    """What a search has beyond the needs of the built-in properties."""

    is_observed: bool = False
    """Whether invariants read its states. They must also see those between two writes of a sync."""
    fields: frozenset[str] = frozenset()
    """The further fields that states keep, such as `deployments.status.readyReplicas`."""
    keeps_ended_pods: bool = False
    """Whether pods stay while they terminate, and once a Job has counted them or a kubelet has rejected them."""
    has_phases: bool = False
    """Whether a pod can run before it is ready, and can end in either phase once it is deleted."""
    has_pod_details: bool = False
    """Whether a pod has all its conditions and the status of its container, and can wait for that to be created."""
    has_whole_syncs: bool = False
    """Whether a StatefulSet or DaemonSet finishes a sync that invariants see in parts, before it starts the next one."""
    collects_pods: bool = False
    """Whether the garbage collector of pods runs, which fails a pod that was deleted before it had a node."""
    has_short_statuses: bool = False
    """Whether the API server gets only those parts of the status of a ReplicaSet or a Deployment that a state keeps."""

    def keeps_any(self, names: Collection[str]) -> bool:
        """Whether it keeps a field with one of these names, in any object."""
        return any(field.rpartition(".")[2] in names for field in self.fields)

    def list_kept(self, parent: str) -> list[str]:
        """Return the names of the further fields in a parent such as `deployments.status`."""
        return sorted(field.rpartition(".")[2] for field in self.fields if field.rpartition(".")[0] == parent)
