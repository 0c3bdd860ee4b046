"""The scripts that ship, by name."""

from kubeproof.conformance.systems.kubernetes.scripted.scripts import (
    api,
    cloud,
    deployments,
    identities,
    jobs,
    nodes,
    ownership,
    readiness,
    replica_sets,
    scheduler,
    volumes,
)

SCRIPTS = {
    script.__name__.replace("_", "-"): script
    for module in (api, replica_sets, deployments, identities, jobs, readiness, ownership, nodes, volumes, cloud, scheduler)
    for script in module.SCRIPTS
}
