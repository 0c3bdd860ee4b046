"""Bugs of the cloud controllers as switches, all off by default. k/k#N are issues or pull requests of kubernetes/kubernetes."""

from dataclasses import dataclass

from kubeproof.impl.bugs import bug, bugs_of, switch_on_released


@dataclass(frozen=True, slots=True)
class Bugs:
    """One switch for each bug of a cloud controller."""

    balancers_without_finalizer: bool = bug(
        "k/k#78124, k/k#21960",
        "safety",
        "A service gets no finalizer: if it is deleted while no controller runs, its load balancer stays.",
    )
    new_instances_missing: bool = bug(
        "k/k#58334, k/k#81636",
        "safety",
        "A new node is deleted because the cloud does not report its instance yet.",
    )
    stopped_instances_missing: bool = bug(
        "k/k#46442, k/k#45118",
        "safety",
        "A node is deleted when its instance is shut down, as if it were deleted.",
    )
    nodes_deleted_by_name: bool = bug(
        "k8s.io/cloud-provider, node_lifecycle_controller.go",
        "safety",
        "A node is deleted by its name: a new one with the same name may be deleted instead of the cached one.",
    )
    unseen_nodes_without_routes: bool = bug(
        "k/k#60646, k/k#52398",
        "safety",
        "The route of a node that the controller has not observed yet is deleted.",
    )


NO_BUGS = Bugs()
AS_RELEASED = switch_on_released(Bugs)
"""The bugs that Kubernetes has (impl/release.py)."""

KNOWN_BUGS = bugs_of(Bugs)
"""Every switch of Bugs by name, with its Bug."""
