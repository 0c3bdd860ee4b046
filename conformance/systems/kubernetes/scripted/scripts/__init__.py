"""The scripts that ship, by name."""

from kubeproof.conformance.systems.kubernetes.scripted.scripts import (
    api,
    autoscalers,
    cloud,
    deployments,
    identities,
    jobs,
    kubelets,
    nodes,
    ownership,
    readiness,
    replica_sets,
    restrictions,
    scheduler,
    volumes,
    workload_walks,
)

MODULES = (
    *(api, restrictions, replica_sets, autoscalers, deployments, identities, jobs, workload_walks),
    *(readiness, ownership, nodes, kubelets, volumes, cloud, scheduler),
)
SCRIPTS = {script.__name__.replace("_", "-"): script for module in MODULES for script in module.SCRIPTS}
