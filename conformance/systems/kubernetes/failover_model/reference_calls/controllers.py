"""The table of the controllers that run in the failover model.

`OWNERS` maps each kind of workload to its controller in `impl/`, and to the collections in which a stale cache can change what
that controller does. Only these are explored as stale. `COLLECTORS` lists what the garbage collector handles. The keys of both
are the `kind` of a `syncs.Task`.
"""

from collections.abc import Callable, Mapping
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.failover_model.states.items import BUDGETS, CLAIMS, QUOTAS, SLICES
from kubeproof.impl.client.controller import Controller
from kubeproof.impl.client.requests import PERSISTENT_VOLUME_CLAIMS, PODS, REPLICA_SETS
from kubeproof.impl.controllers.bugs import Bugs
from kubeproof.impl.controllers.cron_job import cron_job
from kubeproof.impl.controllers.daemon_set import daemon_set
from kubeproof.impl.controllers.deployment import deployment_controller
from kubeproof.impl.controllers.disruption import DISRUPTION
from kubeproof.impl.controllers.endpoint_slice import endpoint_slices
from kubeproof.impl.controllers.fixes import Fixes
from kubeproof.impl.controllers.job import JOB
from kubeproof.impl.controllers.options import DEFAULT
from kubeproof.impl.controllers.replica_set import replica_set
from kubeproof.impl.controllers.resource_quota import resource_quota
from kubeproof.impl.controllers.stateful_set import stateful_set


class Owner(NamedTuple):
    """The controller of a kind, and the collections in which a stale cache can affect it.

    With `has_timeouts`, its timeouts are assumed to have expired whenever that changes an object.
    """

    controller: Callable[[Bugs, Fixes], Controller]
    collections: tuple[str, ...]
    has_timeouts: bool = True


OWNERS: Mapping[str, Owner] = {
    "replicasets": Owner(lambda bugs, fixes: fixes.apply(replica_set(bugs)), ("replicasets", "pods")),
    "deployments": Owner(lambda _, fixes: deployment_controller(fixes), ("deployments", "replicasets")),
    "statefulsets": Owner(stateful_set, ("statefulsets", "pods", "controllerrevisions", CLAIMS)),
    "daemonsets": Owner(lambda bugs, fixes: fixes.apply(daemon_set(bugs=bugs)), ("daemonsets", "pods", "controllerrevisions")),
    "jobs": Owner(lambda _, fixes: fixes.apply(JOB), ("jobs", "pods")),
    # A scheduled time is a step of its own.
    "cronjobs": Owner(lambda _, fixes: cron_job(DEFAULT.time_zones, fixes), ("cronjobs", "jobs"), has_timeouts=False),
    # A watch lags for less than the two minutes after which this controller forgets an eviction.
    BUDGETS: Owner(lambda *_: DISRUPTION, (BUDGETS, "pods"), has_timeouts=False),
    # A recount from a stale cache erases what the API server has charged for a new pod.
    QUOTAS: Owner(lambda *_: resource_quota(DEFAULT), ("pods",), has_timeouts=False),
    # Its only timer is the backoff after an error, and that retry is a step of its own.
    "services": Owner(lambda bugs, _: endpoint_slices(DEFAULT, bugs=bugs), ("pods", SLICES), has_timeouts=False),
}
CLAIM_PROTECTION = "claim protection"
POD_COLLECTOR = "pod garbage collection"
"""It runs without its timeout, which is for the pods of deleted nodes. No node is deleted in the model."""


def name_collector(collection: str) -> str:
    """Return the kind of the garbage collector's tasks about the objects of a collection."""
    return f"garbage collector of {collection}"


COLLECTORS = {name_collector(resource.plural): resource for resource in (PODS, REPLICA_SETS, PERSISTENT_VOLUME_CLAIMS)}
