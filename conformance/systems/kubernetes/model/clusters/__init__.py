"""The example clusters that `kubeproof explore` can check, by name.

Each is a minimal setup for one race or documented bug: a few objects, the components involved, the allowed faults and one
property. A scenario selects one with the option `cluster`. To add one, write a function from `Bugs` to `Cluster` in the module
for its topic, and list it in that module's `CLUSTERS`.
"""

from kubeproof.conformance.systems.kubernetes.model.cluster import Clusters
from kubeproof.conformance.systems.kubernetes.model.clusters import (
    api_servers,
    controllers,
    decisions,
    endings,
    kubelets,
    nodes,
    rollout,
    scheduler,
    upgrade,
)

CLUSTERS: Clusters = {
    **api_servers.CLUSTERS,
    **controllers.CLUSTERS,
    **rollout.CLUSTERS,
    **nodes.CLUSTERS,
    **kubelets.CLUSTERS,
    **scheduler.CLUSTERS,
    **decisions.CLUSTERS,
    **upgrade.CLUSTERS,
    **endings.CLUSTERS,
}
