"""The scripts that ship, by name."""

from kubeproof.conformance.systems.kubernetes.scripted.scripts import (
    api,
    autoscalers,
    churn,
    cloud,
    collisions,
    deployments,
    extensions,
    guards,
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
    *(api, collisions, restrictions, guards, extensions),
    *(replica_sets, autoscalers, deployments, identities, jobs, workload_walks),
    *(readiness, ownership, nodes, kubelets, volumes, cloud, scheduler, churn),
)
SCRIPTS = {script.__name__.replace("_", "-"): script for module in MODULES for script in module.SCRIPTS}
