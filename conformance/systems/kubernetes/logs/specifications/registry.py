"""The oracles of `kubeproof check LOG --spec NAME`. A specification may have several."""

from kubeproof.conformance.systems.kubernetes.logs.specifications.caches import adapt_oracle
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings import (
    accounts,
    admission,
    api,
    cloud,
    conditional_binding,
    coordinated_election,
    end_to_end,
    endpoints,
    kubelets,
    load_balancers,
    nodes,
    routes,
    scheduling,
    taint_eviction,
)
from kubeproof.conformance.systems.kubernetes.logs.specifications.oracle import VersionOracle, WriteOracle
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.deciding import ORACLES

_MAPPED: tuple[WriteOracle | VersionOracle, ...] = (
    *coordinated_election.ORACLES,
    *api.ORACLES,
    *admission.ORACLES,
    *scheduling.ORACLES,
    *conditional_binding.ORACLES,
    *endpoints.ORACLES,
    *accounts.ORACLES,
    *nodes.ORACLES,
    *taint_eviction.ORACLES,
    *kubelets.ORACLES,
    *cloud.ORACLES,
    *load_balancers.ORACLES,
    *routes.ORACLES,
    *end_to_end.ORACLES,
)
OF_WRITES = (*map(adapt_oracle, ORACLES), *(oracle for oracle in _MAPPED if isinstance(oracle, WriteOracle)))
OF_VERSIONS = tuple(oracle for oracle in _MAPPED if isinstance(oracle, VersionOracle))
NOT_SHOWN = {
    "control_plane": (
        "it has fencing tokens, which Kubernetes lacks; check its parts with --spec election, replica_set and scheduling"
    ),
}
"""The specifications of the control plane that no log can show, each with the reason."""
