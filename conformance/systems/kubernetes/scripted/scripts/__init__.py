"""The scripts that ship, by name."""

from collections.abc import Callable
from functools import partial

from kubeproof.conformance.systems.kubernetes.rules.resyncs import resync_changes_nothing
from kubeproof.conformance.systems.kubernetes.scripted.script import Script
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
    queueing,
    readiness,
    replica_sets,
    restrictions,
    scheduler,
    volumes,
    wakeups,
    workload_walks,
)

MODULES = (
    *(api, collisions, restrictions, guards, extensions),
    *(replica_sets, autoscalers, deployments, identities, jobs, workload_walks),
    *(readiness, ownership, nodes, kubelets, volumes, cloud, scheduler, churn),
    *(wakeups, queueing),
)


def _with_resyncs(make: Callable[[], Script]) -> Script:
    """Return a script with the rule that all processes must keep."""

    def add(script: Script) -> Script:
        return script._replace(rules=[*script.rules, resync_changes_nothing], fixed=script.fixed and add(script.fixed))

    script = make()
    return add(script) if script.controllers or script.cloud_controllers or script.scheduler or script.kubelets else script


SCRIPTS = {script.__name__.replace("_", "-"): partial(_with_resyncs, script) for module in MODULES for script in module.SCRIPTS}
