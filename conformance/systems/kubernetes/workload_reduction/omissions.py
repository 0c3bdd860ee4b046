"""Declares what a user's workload can have that its model lacks, and which properties each such omission could change.

No search shows that one of these properties holds for that workload. A guarantee is then not checked, and a forbidden hazard is
`unknown`.
"""

from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.failover_model.checks.properties import CONVERGES

PINNED_POD = "pinned_pod"
"""The hazard of findings/scheduler-pinned-pod.md. No search can reach it, since the model's scheduler knows no claims."""
OF_PLACEMENT = (CONVERGES, "stranded_pod")
"""A rule that keeps a pod from running only removes states, so it hides no other hazard."""
OF_CRON_JOBS = ("concurrent_jobs", "unexpected_job")


class Omission(NamedTuple):
    """A part of a workload, and the properties that it `hides`."""

    name: str
    hides: tuple[str, ...] = OF_PLACEMENT


VOLUMES = Omission("volumes", (*OF_PLACEMENT, PINNED_POD))
POD_AFFINITY = Omission("pod affinity")
OTHER_PODS = Omission("anti-affinity to other pods", (*OF_PLACEMENT, "broken_anti_affinity"))
AVOIDED = Omission("the anti-affinity of other pods to those", OTHER_PODS.hides)
DAEMONS_APART = Omission("anti-affinity", OTHER_PODS.hides)
SPREAD = Omission("topology spread")
QUOTA = Omission("the ResourceQuota")
WEBHOOKS = Omission("the admission webhooks for the pods")
CROWDING = Omission("the other workloads on the nearly full nodes", (*OF_PLACEMENT, "overcommitted_node"))
SHARED_PORT = Omission("the shared hostPort", CROWDING.hides)
TOLERATION = Omission("the toleration for a lost node's NoSchedule", ("stranded_pod",))
SHARED_BUDGET = Omission("a budget that it shares", ("exceeded_budget",))
SEVERAL_BUDGETS = Omission("several budgets", SHARED_BUDGET.hides)
DELETED_JOBS = Omission("the deletion of finished Jobs", ("repeated_work", *OF_CRON_JOBS))
OF_POD_SPEC = {
    "schedulingGates": Omission("scheduling gates"),
    "readinessGates": Omission("readiness gates"),
    "resourceClaims": Omission("resource claims"),
}
FINALIZERS = Omission("the finalizers on the pods")


def omit_job_setting(name: str) -> Omission:
    """Return the omission of a field of a Job. Each decides when the Job ends, or when it creates and deletes pods."""
    if name == "ttlSecondsAfterFinished":
        return Omission(name, DELETED_JOBS.hides)
    return Omission(name, ("more_pods", "miscounted_job", *DELETED_JOBS.hides))
