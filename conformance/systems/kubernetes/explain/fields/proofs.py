"""The checks of fields for each kind of write. explainer.py runs them on a write that its search has not decided."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from functools import partial

from kubeproof.conformance.systems.kubernetes.explain.accounts import Difference
from kubeproof.conformance.systems.kubernetes.explain.calls import Call
from kubeproof.conformance.systems.kubernetes.explain.comparison import matters
from kubeproof.conformance.systems.kubernetes.explain.fields import counts, endpoints, targets, templates
from kubeproof.conformance.systems.kubernetes.explain.fields.evidence import Evidence, Undetermined
from kubeproof.conformance.systems.kubernetes.explain.store import Store
from kubeproof.conformance.systems.kubernetes.objects.writes import SCHEDULER
from kubeproof.impl.client.requests import DAEMON_SETS, DEPLOYMENTS, JOBS, REPLICA_SETS, REPLICATION_CONTROLLERS, STATEFUL_SETS

Check = Callable[[Evidence], Iterable[Difference]]
"""Yields the fields that are certainly wrong. It raises Undetermined when it cannot go on."""

_STATUS = (counts.check_subsets, counts.check_generation, counts.check_dependents)
_ENDPOINTS = (endpoints.check_endpoints, endpoints.check_omitted, endpoints.check_labels)
Table = dict[str, dict[str, Sequence[Check]]]
CHECKS: Table = {
    "replicaset-controller": {
        "POST pods": (templates.check_owned, partial(templates.check_replica, REPLICA_SETS)),
        "DELETE pods": (partial(targets.check_own, REPLICA_SETS),),
        "PUT replicasets/status": _STATUS,
    },
    "replication-controller": {
        "POST pods": (templates.check_owned, partial(templates.check_replica, REPLICATION_CONTROLLERS)),
        "DELETE pods": (partial(targets.check_own, REPLICATION_CONTROLLERS),),
    },
    "deployment-controller": {
        "POST replicasets": (templates.check_owned, templates.check_replica_set, templates.check_size),
        "PUT replicasets": (templates.check_kept, templates.check_size),
        "DELETE replicasets": (partial(targets.check_own, DEPLOYMENTS),),
        "PUT deployments/status": (*_STATUS, counts.check_availability),
    },
    "statefulset-controller": {
        "POST pods": (templates.check_owned, templates.check_member),
        "POST persistentvolumeclaims": (templates.check_claim,),
        "POST controllerrevisions": (templates.check_owned, partial(templates.check_revision, STATEFUL_SETS)),
        "DELETE pods": (partial(targets.check_own, STATEFUL_SETS),),
        "PUT statefulsets/status": _STATUS,
    },
    "daemon-set-controller": {
        "POST pods": (templates.check_owned, templates.check_daemon),
        "POST controllerrevisions": (templates.check_owned, partial(templates.check_revision, DAEMON_SETS)),
        "DELETE pods": (partial(targets.check_own, DAEMON_SETS),),
        "PUT daemonsets/status": _STATUS,
    },
    "job-controller": {
        "POST pods": (templates.check_owned, templates.check_worker),
        "DELETE pods": (partial(targets.check_own, JOBS),),
        "PUT jobs/status": (counts.check_dependents,),
    },
    "cronjob-controller": {"POST jobs": (templates.check_owned, templates.check_job)},
    "disruption-controller": {"PUT poddisruptionbudgets/status": (counts.check_budget, counts.check_generation)},
    "endpoint-controller": {"POST endpoints": _ENDPOINTS, "PUT endpoints": _ENDPOINTS},
    "endpointslice-controller": {"POST endpointslices": _ENDPOINTS, "PUT endpointslices": _ENDPOINTS},
    "generic-garbage-collector": {"DELETE": (targets.check_garbage,)},
    SCHEDULER: {"POST pods/binding": (targets.check_node,)},
}
"""By controller and request. A method alone stands for all resources."""
SUSPICIONS: Table = {
    "endpoint-controller": {"PUT endpoints": (endpoints.list_uncaused,)},
    "endpointslice-controller": {"PUT endpointslices": (endpoints.list_uncaused,)},
}
"""These find fields that have changed without a logged cause. That proves nothing: the earlier write may be the wrong one."""


def find_wrong_fields(store: Store, call: Call, writes: Sequence[Call], table: Table = CHECKS) -> tuple[Difference, ...]:
    """Return the fields of a write that the checks of a table find. `writes` are all for the key of its sync."""
    own = table.get(call.sender, {})
    checks = own.get(f"{call.method} {call.resource.plural}/{call.subresource}".removesuffix("/")) or own.get(call.method)
    # A journal has no gaps, and its faults hold caches back for any time.
    if not checks or not call.is_accepted or call.release is None or store.settings.is_complete:
        return ()
    evidence = Evidence(store, call, writes)
    found: dict[tuple[str, ...], Difference] = {}
    for check in checks:
        with suppress(Undetermined):
            for difference in filter(matters, check(evidence)):
                found.setdefault(difference.path, difference)
    return (*found.values(),)
