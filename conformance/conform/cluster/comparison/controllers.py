"""The controllers of the reference with which those of a whole cluster are compared, and how to start a sync of each.

A client cannot observe what a controller remembers, such as its expectations and timers. So a row lists each state that permits
other writes. Three controllers are missing:

- The namespace controller deletes everything in a terminating namespace, which trace/actors.py decides without a sync.
- The controller of quotas creates and deletes nothing. reference.py compares its amounts.
- The check of the nodes' health reads their Leases, which no trace has.
"""

from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from math import inf
from typing import NamedTuple
from zoneinfo import ZoneInfo

from kubeproof.conformance.conform.cluster.trace.actors import list_claiming_sets
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    is_deleted,
    labels,
    namespace,
    node_of,
    owners,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import Unrecorded
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.impl.client.controller import Controller
from kubeproof.impl.client.view import Key, key_of
from kubeproof.impl.controllers.bugs import AS_RELEASED
from kubeproof.impl.controllers.cron_job import cron_job
from kubeproof.impl.controllers.daemon_set import Stage, daemon_set
from kubeproof.impl.controllers.deployment import DEPLOYMENT
from kubeproof.impl.controllers.disruption import disruption_controller
from kubeproof.impl.controllers.endpoint_slice import endpoint_slices
from kubeproof.impl.controllers.endpoint_slice_mirroring import ENDPOINT_SLICE_MIRRORING
from kubeproof.impl.controllers.endpoints import ENDPOINTS_OF_SERVICES, MANAGED_BY
from kubeproof.impl.controllers.ephemeral_volume import EPHEMERAL_VOLUME
from kubeproof.impl.controllers.garbage_collector import Item, garbage_collector
from kubeproof.impl.controllers.job import Expectations, job_controller
from kubeproof.impl.controllers.kinds import STORED
from kubeproof.impl.controllers.node_conditions import NODE_CONDITIONS
from kubeproof.impl.controllers.options import DEFAULT
from kubeproof.impl.controllers.pod_garbage_collector import pod_garbage_collector
from kubeproof.impl.controllers.replica_set import replica_set, replication_controller
from kubeproof.impl.controllers.root_certificates import root_certificates
from kubeproof.impl.controllers.service_account import SERVICE_ACCOUNT
from kubeproof.impl.controllers.slices import SERVICE_NAME
from kubeproof.impl.controllers.stateful_set import stateful_set
from kubeproof.impl.controllers.taint_eviction import Timer, taint_eviction
from kubeproof.impl.controllers.ties import Pick, first
from kubeproof.impl.controllers.ttl_after_finished import TTL_AFTER_FINISHED
from kubeproof.impl.controllers.volume_binder import volume_binder
from kubeproof.impl.controllers.volume_protection import CLAIM_PROTECTION, VOLUME_PROTECTION

PUBLISHERS = {"endpointslices": endpoint_slices(DEFAULT), "endpoints": ENDPOINTS_OF_SERVICES}
RESOURCES = {kind.resource.plural: kind.resource for kind in STORED}
CLAIMS, VOLUMES = "persistentvolumeclaims", "persistentvolumes"


def _find_owners(write: Write, history: History) -> Iterator[Key]:
    for version in (write.value, *history.list_cached_versions(write.kind, uid(write.value))):
        yield from (Key(namespace(version), owner["name"]) for owner in owners(version) if owner.get("controller"))


def _find_stateful_sets(write: Write, history: History) -> Iterable[Key]:
    return map(key_of, list_claiming_sets(write.value, history)) if write.kind == CLAIMS else _find_owners(write, history)


def _find_services(write: Write, history: History) -> Iterator[Key]:
    for version in (write.value, *history.list_cached_versions(write.kind, uid(write.value))):
        yield Key(namespace(version), labels(version).get(SERVICE_NAME, ""))


def _find_namesake(write: Write, _history: History) -> Iterable[Key]:
    return [key_of(write.value)]


def _find_namespace(write: Write, _history: History) -> Iterable[Key]:
    return [Key("", namespace(write.value))]


def _make_item(kind: str, key: Key) -> Item:
    if kind not in RESOURCES:
        raise Unrecorded("customresourcedefinitions")
    return Item(RESOURCES[kind], key)


def is_kept(value: Object) -> bool:
    """Whether an object is not being deleted."""
    return not is_deleted(value)


class Subject(NamedTuple):
    """A controller, and the `kinds` of the objects that it syncs."""

    actor: str
    kinds: Sequence[str]
    make: Callable[[Pick], Sequence[Controller]]
    """Returns it in each of its states, first in the one that it has at rest."""
    find_owners: Callable[[Write, History], Iterable[Key]] = _find_owners
    """Returns the objects whose syncs may have written an object of another kind."""
    make_key: Callable[[str, Key], Hashable] = lambda _kind, key: key
    """Returns the key of its queue for an object."""
    recall: Callable[[Object], Hashable] = lambda _written: None
    """Returns a memory in which its timers for an object have expired. The rules check whether they have."""
    is_converging: Callable[[Object], bool] = is_kept
    """Returns whether its sync of an object must change nothing at rest."""
    ignored: frozenset[str] = frozenset()
    """The fields in which it may differ at rest."""


def _describe(controller: Controller, *kinds: str) -> Subject:
    """Return the row of a controller that has one state, and whose choices do not matter."""
    return Subject(controller.name, kinds, lambda _pick: [controller])


def _describe_choosing(make: Callable[[Pick], Sequence[Controller]], kind: str) -> Subject:
    return Subject(make(first)[0].name, [kind], make)


SUBJECTS = (
    _describe_choosing(lambda pick: [replica_set(AS_RELEASED, pick)], "replicasets"),
    _describe_choosing(lambda pick: [replication_controller(AS_RELEASED, pick)], "replicationcontrollers"),
    _describe(DEPLOYMENT, "deployments"),
    # The first patch releases of 1.34 still create a revision if the latest one differs only in its encoding.
    _describe_choosing(
        lambda _pick: [stateful_set(AS_RELEASED), stateful_set(AS_RELEASED, is_semantic=False)], "statefulsets"
    )._replace(find_owners=_find_stateful_sets),
    _describe_choosing(lambda pick: [daemon_set(pick), daemon_set(pick, stage=Stage.UPDATE)], "daemonsets"),
    _describe_choosing(lambda pick: [job_controller(pick), job_controller(pick, Expectations(has_pods=True))], "jobs"),
    _describe(cron_job(ZoneInfo), "cronjobs"),
    _describe(TTL_AFTER_FINISHED, "jobs"),
    # The label that names it as the manager is new in Kubernetes 1.33.
    _describe(ENDPOINTS_OF_SERVICES, "services")._replace(find_owners=_find_namesake, ignored=frozenset(MANAGED_BY)),
    _describe(PUBLISHERS["endpointslices"], "services")._replace(find_owners=_find_services),
    _describe(ENDPOINT_SLICE_MIRRORING, "endpoints")._replace(find_owners=_find_services),
    _describe(disruption_controller(AS_RELEASED), "poddisruptionbudgets"),
    _describe(disruption_controller(AS_RELEASED), "pods")._replace(
        make_key=lambda _kind, key: ("pod", key), is_converging=lambda _pod: False
    ),
    _describe(EPHEMERAL_VOLUME, "pods"),
    _describe(CLAIM_PROTECTION, CLAIMS)._replace(is_converging=lambda _claim: True),
    _describe(VOLUME_PROTECTION, VOLUMES)._replace(is_converging=lambda _volume: True),
    _describe(volume_binder(DEFAULT, AS_RELEASED), CLAIMS, VOLUMES)._replace(make_key=_make_item),
    _describe(SERVICE_ACCOUNT, "namespaces")._replace(find_owners=_find_namespace),
    # Each cluster has its own certificates.
    _describe(root_certificates(DEFAULT), "namespaces")._replace(find_owners=_find_namespace, ignored=frozenset({"data"})),
    # The labels that it copies are deprecated.
    _describe(NODE_CONDITIONS, "nodes")._replace(ignored=frozenset({"labels"})),
    _describe(taint_eviction(AS_RELEASED), "pods")._replace(recall=lambda _pod: Timer(-inf)),
    # Its period is longer than a rest.
    _describe(pod_garbage_collector(DEFAULT), "pods")._replace(
        recall=lambda pod: ((node_of(pod), -inf),), is_converging=lambda _pod: False
    ),
    _describe(garbage_collector(AS_RELEASED), *RESOURCES)._replace(
        find_owners=_find_namesake, make_key=_make_item, is_converging=lambda value: bool(owners(value)) and is_kept(value)
    ),
)


def may_be_refused(value: Object, history: History) -> bool:
    """Whether the recent objects of a trace may make admission refuse a new object in the namespace of this one."""
    states = history.iter_recent_states("resourcequotas")
    return history.is_in_terminating_namespace(value) or any(state.all("resourcequotas", namespace(value)) for state in states)
