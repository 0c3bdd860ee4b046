"""Defines what the test has learned about a cluster before it checks any component (learning.py)."""

from collections.abc import Mapping
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.rules.placement import DEFAULT_SCHEDULER


class Environment(NamedTuple):
    """How a cluster treats new pods and nodes. The defaults describe a bare cluster."""

    scheduler: str = DEFAULT_SCHEDULER
    """The schedulerName of the scheduler that is tested."""
    security: str | None = None
    """The level of Pod Security that the namespaces of the test ask for."""
    node_labels: Mapping[str, str] = {}
    """What admission adds to the nodeSelector of each pod."""
    taints: tuple[str, ...] = ()
    """The keys of the taints that admission or a controller gives to new nodes."""
    added_fields: tuple[str, ...] = ()
    """The fields that admission adds to the spec of a pod, beyond those that it adds in every cluster."""
    changed_fields: tuple[str, ...] = ()
    """The fields of a new pod whose values admission replaces."""
    has_dry_run: bool = False

    @property
    def admitted_fields(self) -> list[str]:
        """The fields in which a pod differs from the same pod in a bare cluster."""
        return sorted({*self.added_fields, *self.changed_fields})
