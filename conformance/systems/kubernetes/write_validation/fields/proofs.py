"""The checks of fields for each kind of write. explainer.py runs them on a write that its search has not decided."""

from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from functools import partial
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.writes import SCHEDULER
from kubeproof.conformance.systems.kubernetes.write_validation.accounts import Difference
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call
from kubeproof.conformance.systems.kubernetes.write_validation.comparison import matters
from kubeproof.conformance.systems.kubernetes.write_validation.fields import counts, endpoints, metadata, targets, templates
from kubeproof.conformance.systems.kubernetes.write_validation.fields.evidence import Evidence, Undetermined
from kubeproof.conformance.systems.kubernetes.write_validation.store import Store
from kubeproof.impl.client.requests import DAEMON_SETS, DEPLOYMENTS, JOBS, REPLICA_SETS, REPLICATION_CONTROLLERS, STATEFUL_SETS
from kubeproof.impl.controllers import volume_protection
from kubeproof.impl.controllers.kinds import STORED
from kubeproof.impl.controllers.stateful_set import is_member

Check = Callable[[Evidence], Iterable[Difference]]
"""Yields the fields that are wrong by some evidence. It raises Undetermined when it cannot go on."""

_BUILT_IN = frozenset(kind.resource for kind in STORED)
_STATUS = (counts.check_subsets, counts.check_generation, counts.check_dependents)
_ENDPOINTS = (endpoints.check_endpoints, endpoints.check_omitted, endpoints.check_labels)
_SLICES = (*_ENDPOINTS, endpoints.check_zones)
_UNCAUSED = (endpoints.list_uncaused_ports, endpoints.list_disputed_addresses)
Table = dict[str, dict[str, Sequence[Check]]]
CHECKS: Table = {
    "replicaset-controller": {
        "POST pods": (templates.check_owned, partial(templates.check_replica, REPLICA_SETS)),
        "PATCH pods": (metadata.check_patched, partial(metadata.check_release, REPLICA_SETS)),
        "DELETE pods": (partial(targets.check_own, REPLICA_SETS),),
        "PUT replicasets/status": _STATUS,
    },
    "replication-controller": {
        "POST pods": (templates.check_owned, partial(templates.check_replica, REPLICATION_CONTROLLERS)),
        "PATCH pods": (metadata.check_patched,),
        "DELETE pods": (partial(targets.check_own, REPLICATION_CONTROLLERS),),
        "PUT replicationcontrollers/status": _STATUS,
    },
    "deployment-controller": {
        "POST replicasets": (templates.check_owned, templates.check_replica_set, templates.check_size),
        "PUT replicasets": (
            templates.check_kept,
            templates.check_size,
            counts.check_spare,
            partial(targets.check_own, DEPLOYMENTS),
        ),
        "PATCH replicasets": (metadata.check_patched, partial(metadata.check_release, DEPLOYMENTS)),
        "DELETE replicasets": (partial(targets.check_own, DEPLOYMENTS),),
        "PUT deployments/status": (*_STATUS, counts.check_availability, counts.check_updated),
    },
    "statefulset-controller": {
        "POST pods": (templates.check_owned, templates.check_member),
        "POST persistentvolumeclaims": (templates.check_claim,),
        "POST controllerrevisions": (templates.check_owned, partial(templates.check_revision, STATEFUL_SETS)),
        "PATCH pods": (metadata.check_patched, partial(metadata.check_release, STATEFUL_SETS, matches=is_member)),
        "DELETE pods": (partial(targets.check_own, STATEFUL_SETS),),
        "PUT statefulsets/status": _STATUS,
    },
    "daemon-set-controller": {
        "POST pods": (templates.check_owned, templates.check_daemon),
        "POST controllerrevisions": (templates.check_owned, partial(templates.check_revision, DAEMON_SETS)),
        "PATCH pods": (metadata.check_patched, partial(metadata.check_release, DAEMON_SETS)),
        "DELETE pods": (partial(targets.check_own, DAEMON_SETS),),
        "PUT daemonsets/status": _STATUS,
    },
    "job-controller": {
        "POST pods": (templates.check_owned, templates.check_worker),
        "PATCH pods": (metadata.check_patched, partial(metadata.check_release, JOBS)),
        "DELETE pods": (partial(targets.check_own, JOBS),),
        "PUT jobs/status": (counts.check_dependents,),
    },
    "cronjob-controller": {"POST jobs": (templates.check_owned, templates.check_job)},
    "disruption-controller": {"PUT poddisruptionbudgets/status": (counts.check_budget, counts.check_generation)},
    "endpoint-controller": {"POST endpoints": _ENDPOINTS, "PUT endpoints": _ENDPOINTS},
    "endpointslice-controller": {"POST endpointslices": _SLICES, "PUT endpointslices": _SLICES},
    "generic-garbage-collector": {"DELETE": (targets.check_garbage,), "PATCH": (metadata.check_orphaning,)},
    "pod-garbage-collector": {"PATCH pods/status": (targets.check_orphaned,)},
    "pvc-protection-controller": {"PUT persistentvolumeclaims": (partial(metadata.check_protection, volume_protection.CLAIM),)},
    "pv-protection-controller": {"PUT persistentvolumes": (partial(metadata.check_protection, volume_protection.VOLUME),)},
    "node-controller": {"DELETE pods": (targets.check_taint, targets.check_marked)},
    SCHEDULER: {"POST pods/binding": (targets.check_node,)},
}
"""By controller and request. A method alone stands for all resources."""
COLLECTORS = ("generic-garbage-collector", "pod-garbage-collector")
"""These act on the absence of an object, so an object that the logs lack explains their writes unless a snapshot has it."""
SUSPICIONS: Table = {
    "endpoint-controller": {"POST endpoints": _UNCAUSED, "PUT endpoints": _UNCAUSED},
    "endpointslice-controller": {"POST endpointslices": _UNCAUSED, "PUT endpointslices": _UNCAUSED},
    "replicaset-controller": {"PUT replicasets/status": (counts.list_vanished,)},
    "statefulset-controller": {"PUT statefulsets/status": (counts.list_vanished,)},
    "deployment-controller": {
        "PUT replicasets": (templates.list_oversized,),
        "PUT deployments/status": (counts.list_vanished, counts.check_updated),
    },
    "generic-garbage-collector": {"DELETE": (targets.check_garbage,), "PATCH": (metadata.check_orphaning,)},
    "node-controller": {"DELETE pods": (targets.check_marked,)},
}
"""These presume something anywhere in a log: that a neighbouring write is right, or that there was no rare race."""


class Outcome(NamedTuple):
    """The fields that some checks have found wrong, and those of the checks that may find more on presumed evidence."""

    wrong: tuple[Difference, ...]
    doubtful: Sequence[Check]


def collect_evidence(store: Store, call: Call, writes: Sequence[Call]) -> Evidence | None:
    """Return the evidence for a write, if its fields can be checked. `writes` are all for the key of its sync."""
    # A journal has no gaps, and its faults hold caches back for any time.
    if not _get_checks(CHECKS, call) or not call.is_accepted or call.release is None or store.settings.is_complete:
        return None
    return Evidence(store, call, writes)


def check_fields(evidence: Evidence) -> Outcome:
    """Find the fields of a write that are wrong in every cluster that agrees with the recording."""
    return _run_checks(_get_checks(CHECKS, evidence.call), evidence)


def find_suspect_fields(evidence: Evidence, outcome: Outcome) -> tuple[Difference, ...]:
    """Return the fields of a write that only an unusual event outside the recording could make right."""
    presumed = evidence.presume()
    repeated = _get_checks(CHECKS, evidence.call) if presumed.is_narrower(evidence) else outcome.doubtful
    return _run_checks(dict.fromkeys([*repeated, *_get_checks(SUSPICIONS, evidence.call)]), presumed).wrong


def _get_checks(table: Table, call: Call) -> Sequence[Check]:
    own = table.get(call.sender, {})
    request = f"{call.method} {call.resource.plural}/{call.subresource}".removesuffix("/")
    # Another API group may have a resource of the same name, with other fields.
    if request in own and call.resource in _BUILT_IN:
        return own[request]
    return own.get(call.method, ())


def _run_checks(checks: Iterable[Check], evidence: Evidence) -> Outcome:
    found: dict[tuple[str, ...], Difference] = {}
    doubtful = []
    for check in checks:
        doubts = evidence.doubts
        with suppress(Undetermined):
            for difference in filter(matters, check(evidence)):
                found.setdefault(difference.path, difference)
        if evidence.doubts > doubts:
            doubtful.append(check)
    return Outcome((*found.values(),), doubtful)
