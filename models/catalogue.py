"""The specifications that are part of kubeproof, by name."""

from importlib import import_module

from kubeproof.models.logic.links import Link
from kubeproof.models.logic.specification import Specification

NAMES = (
    *("raft", "membership", "reads", "lease_reads", "mvcc", "watch", "lease", "backup", "election", "coordinated_election"),
    *("api", "admission", "scheduling", "filters", "conditional_binding"),
    *("replica_set", "surge", "rolling_update", "availability", "stateful_set", "daemon_set", "job"),
    *("disruption", "volume_binding", "claim_protection", "ownership", "endpoints", "accounts"),
    *("nodes", "taint_eviction", "kubelets", "cloud", "load_balancers", "routes"),
    *("control_plane", "end_to_end"),
)
"""The names, in the recommended reading order."""
LINKS = (
    "reads_on_raft",
    "lease_reads_on_raft",
    "watch_on_mvcc",
    "end_to_end_on_membership",
    "end_to_end_on_raft",
    "end_to_end_on_reads",
    "end_to_end_on_mvcc",
    "api_on_end_to_end",
    "election_on_api",
    "admission_on_api",
    "scheduling_on_api",
    "filters_on_api",
    "replica_set_on_api",
    "surge_on_api",
    "rolling_update_on_api",
    "availability_on_api",
    "stateful_set_on_api",
    "daemon_set_on_api",
    "job_on_api",
    "disruption_on_api",
    "volume_binding_on_api",
    "claim_protection_on_api",
    "ownership_on_api",
    "endpoints_on_api",
    "accounts_on_api",
    "nodes_on_api",
    "taint_eviction_on_api",
    "kubelets_on_api",
    "cloud_on_api",
    "load_balancers_on_api",
)
"""The links between them, each named UPPER_on_LOWER. Of two that prove the same guards, the first assumes less."""
THEOREM = "end_to_end"
"""The specification whose sentence is the theorem about the whole control plane."""
THEOREM_REFINES = "api_on_end_to_end"
"""The link that ties its API servers to `api`, against which the code is checked. The theorem holds only with it."""


def load_link(name: str) -> Link:
    """Return the link with this name, which is one of LINKS."""
    link = import_module(f"kubeproof.models.links.{name}").link
    assert isinstance(link, Link)
    return link


def load(name: str) -> Specification:
    """The specification with this name, or the product of this link. Raises KeyError if there is none."""
    if name in LINKS:
        return load_link(name).product
    if name not in NAMES:
        raise KeyError(name)
    spec = getattr(import_module(f"kubeproof.models.{name}"), name)
    assert isinstance(spec, Specification)
    return spec
