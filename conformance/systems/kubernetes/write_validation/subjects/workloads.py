"""The controllers of workloads and of their disruption budgets, as subjects.

Their hidden choices are ties, hashes and expectations. A tie is broken in favor of the pods and nodes in the logged writes, and a
hash is read from the logged name. A sync that creates or deletes pods must have seen those of the syncs before it, which is what
exposes a pod that was created twice.
"""

from collections.abc import Callable, Hashable, Iterator, Sequence
from enum import Enum, auto
from functools import partial
from itertools import takewhile
from typing import Any

from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.conformance.systems.kubernetes.objects.partial import GENERATION, STATUS, Field
from kubeproof.conformance.systems.kubernetes.write_validation.caches import Cache
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call
from kubeproof.conformance.systems.kubernetes.write_validation.changes import REVISION
from kubeproof.conformance.systems.kubernetes.write_validation.store import Store
from kubeproof.conformance.systems.kubernetes.write_validation.subject import Attempt, Steps, Subject
from kubeproof.conformance.systems.kubernetes.write_validation.subjects.gates import get_release, read_terminating_gate, set_gate
from kubeproof.conformance.systems.kubernetes.write_validation.subjects.owners import find_owner_keys
from kubeproof.impl.client.controller import Controller
from kubeproof.impl.client.owners import controller_of
from kubeproof.impl.client.requests import (
    CONTROLLER_REVISIONS,
    DAEMON_SETS,
    DEPLOYMENTS,
    JOBS,
    NODES,
    PERSISTENT_VOLUME_CLAIMS,
    PODS,
    REPLICA_SETS,
    STATEFUL_SETS,
    Object,
    Resource,
)
from kubeproof.impl.client.view import Key, by_controller, key_of
from kubeproof.impl.controllers import adoption
from kubeproof.impl.controllers.bugs import AS_RELEASED
from kubeproof.impl.controllers.daemon_pods import target_of
from kubeproof.impl.controllers.daemon_set import DAEMON_SET, DELAY_MAX_S, Memory, Stage, daemon_set
from kubeproof.impl.controllers.daemon_set import Backoff as NodeBackoff
from kubeproof.impl.controllers.deployment import DEPLOYMENT, deployment_controller
from kubeproof.impl.controllers.disruption import DISRUPTION
from kubeproof.impl.controllers.job import JOB, Expectations, job_controller
from kubeproof.impl.controllers.job_pods import Backoff, is_tracked
from kubeproof.impl.controllers.pods import has_ended, is_deleted, is_ready, phase
from kubeproof.impl.controllers.replica_set import replica_set, replication_controller
from kubeproof.impl.controllers.rollout import template_of
from kubeproof.impl.controllers.stateful_set import stateful_set
from kubeproof.impl.controllers.template_hash import template_hash
from kubeproof.impl.release import Behaviour, Release

STATEFUL_SET = stateful_set(AS_RELEASED)
UNCOUNTED_MAX = 500
"""A sync of a Job counts so many pods at most (MaxUncountedPods)."""
MANY_FAILURES = 7
"""So many give a Job its longest backoff. No log shows how many the controller remembers."""


class State(Enum):
    """What a controller remembers of a key."""

    SATISFIED = auto()
    EXPECTING = auto()
    """It has not yet observed all pods that it has created or deleted."""
    BACKING_OFF = auto()
    """It delays new pods because earlier ones have failed."""


def _list_first_sync(attempt: Attempt) -> list[Call]:
    """Return the logged writes before the next one of the status, which ends a sync."""
    return [*takewhile(lambda call: call.subresource != "status", attempt.calls)]


def _pick_logged(attempt: Attempt, candidates: Sequence[Any], count: int) -> Sequence[Any]:
    """Of equally good objects or names of nodes, take those that the logged sync has deleted or has created pods for."""
    ranks: dict[str, int] = {}
    for call in _list_first_sync(attempt):
        if call.resource == PODS and not call.subresource:
            ranks.setdefault(target_of(call.body) if call.method == "POST" else call.key.name, len(ranks))
        elif call.resource == CONTROLLER_REVISIONS and call.method == "DELETE":
            ranks.setdefault(call.key.name, len(ranks))

    def rank(candidate: str | Object) -> int:
        return ranks.get(candidate if isinstance(candidate, str) else candidate["metadata"]["name"], len(ranks))

    return sorted(candidates, key=rank)[:count]


def _read_hash(attempt: Attempt, template: Object, collisions: int | None) -> str:
    """Return the hash in the name of a created ReplicaSet or revision. A template keeps its hash until that collides."""
    created = [call for call in attempt.earlier if call.method == "POST" and call.resource == REPLICA_SETS]
    same = [call for call in created if collisions is None and template_of(call.body) == template]
    for call in (*same, *attempt.calls, *reversed(attempt.earlier)):
        if call.method == "POST" and call.resource in (REPLICA_SETS, CONTROLLER_REVISIONS):
            return str(call.key.name or at(call.body, "metadata", "name")).rpartition("-")[2]
    return template_hash(template, collisions)


def _awaits_pods(variant: State | Stage, call: Call, _cache: Cache) -> bool:
    is_scaling = call.resource == PODS and call.method in ("POST", "DELETE") and call.is_accepted
    return is_scaling and variant not in (State.EXPECTING, Stage.CLEAN_UP, Stage.STATUS)


def _awaits_counted_pods(variant: State | Stage, call: Call, cache: Cache) -> bool:
    """DaemonSets and Jobs only count the deletions that they expect, and take any change of a terminating pod for one."""
    return _awaits_pods(variant, call, cache) and not (call.method == "DELETE" and _may_be_miscounted(call, cache))


def _awaits_job_pods(variant: State, call: Call, cache: Cache) -> bool:
    """A Job that has ended deletes pods that still have its finalizer, and expects nothing of that (deleteActivePods)."""
    if call.method == "DELETE" and call.response and is_tracked(call.response):
        return False
    return _awaits_counted_pods(variant, call, cache)


def _may_be_miscounted(deletion: Call, cache: Cache) -> bool:
    """Whether the watch may have delivered an unexpected change of a terminating sibling while a deletion was expected."""
    store = cache.store
    pod = store.find_value(PODS, deletion.key, deletion.began)
    if pod is None or deletion.ended < cache.since:
        return False
    since = deletion.began - store.settings.lag_s
    for key in store.select_keys(PODS, by_controller, controller_of(pod), since, deletion.ended):
        for version in store.list_recent(PODS, key, since, deletion.ended):
            is_unexpected = version.value is None or (is_deleted(version.value) and version.call.sender != deletion.sender)
            if is_unexpected and key != deletion.key and version.ended >= since:
                return True
    return False


def _list_reported(kind: str, call: Call, value: Object) -> list[Field]:
    """Return the fields of a workload that only its next status depends on, if the write in question is of a dependent."""
    # The count of collisions is part of each hash. It never falls, so it was absent before if it is absent later.
    if value.get("kind") != kind or call.resource.plural == f"{kind.lower()}s" or at(value, "status", "collisionCount"):
        return []
    is_clean_up = call.method == "DELETE" and call.resource in (REPLICA_SETS, CONTROLLER_REVISIONS)
    if is_clean_up or (kind == "StatefulSet" and call.method == "POST" and _may_use_current_revision(value)):
        return []
    return [STATUS, GENERATION, REVISION]


def _may_use_current_revision(stateful_set: Object) -> bool:
    """Whether the status decides from which revision a new pod is made (newVersionedStatefulSetPod)."""
    rolling = at(stateful_set, "spec", "updateStrategy", "rollingUpdate")
    return not rolling or bool(rolling.get("partition"))


def _describe_replicator(kind: str, make: Callable[..., Controller]) -> Subject:
    def start(attempt: Attempt) -> Steps:
        is_expecting = attempt.variant is State.EXPECTING
        read_terminating_gate(attempt.view)
        return attempt.reconcile(make(AS_RELEASED, partial(_pick_logged, attempt), is_expecting=is_expecting))

    usual = make(AS_RELEASED)
    variants = (State.SATISFIED, State.EXPECTING)
    return Subject(
        usual.name,
        start,
        partial(find_owner_keys, kind),
        variants=variants,
        awaits=_awaits_pods,
        list_irrelevant=partial(_list_reported, kind),
        watcher=usual,
    )


def _start_deployment(attempt: Attempt) -> Steps:
    read_terminating_gate(attempt.view)
    return attempt.reconcile(deployment_controller(hasher=partial(_read_hash, attempt)))


def _start_stateful_set(attempt: Attempt) -> Steps:
    if owner := attempt.view.get(STATEFUL_SETS, attempt.key):
        names = [pod["metadata"]["name"].rpartition("-") for pod in adoption.candidates(attempt.view, PODS, owner)]
        ordinals = [number.lstrip("0") for parent, _, number in names if parent == attempt.key.name]
        if len(ordinals) > len({*ordinals}):
            attempt.view.note_lack("the reference does not model a StatefulSet with two pods of the same ordinal")
    # Without its gate, the API server drops `maxUnavailable`. So wherever that is stored, it counts.
    set_gate(attempt.view, Behaviour.STATEFUL_SET_MAX_UNAVAILABLE, is_on=True)
    # The first patch releases of 1.34 still create a revision if the latest one differs only in its encoding.
    creates_revision = any(call.method == "POST" and call.resource == CONTROLLER_REVISIONS for call in _list_first_sync(attempt))
    if creates_revision and get_release(attempt.view) is Release.V1_34:
        return attempt.reconcile(stateful_set(AS_RELEASED, is_semantic=False))
    return attempt.reconcile(STATEFUL_SET)


def _start_daemon_set(attempt: Attempt) -> Steps:
    controller = daemon_set(partial(_pick_logged, attempt), hasher=partial(_read_hash, attempt), stage=attempt.variant)
    return attempt.reconcile(controller, _recall_backoffs(attempt))


def _recall_backoffs(attempt: Attempt) -> Memory | None:
    """Return a memory in which each node backs off whose failed pods the logged sync leaves alone."""
    owner = attempt.view.get(DAEMON_SETS, attempt.key)
    if owner is None or attempt.variant is not Stage.MANAGE:
        return None
    uid = owner["metadata"]["uid"]
    failed = [pod for pod in attempt.view.select(PODS, by_controller, uid) if phase(pod) == "Failed"]
    if not failed or not (attempt.calls or _has_replaced_failure(attempt, uid)):
        return None
    deleted = {call.key for call in _list_first_sync(attempt) if call.method == "DELETE"}
    nodes = {*map(target_of, failed)} - {target_of(pod) for pod in failed if key_of(pod) in deleted}
    backoffs = [NodeBackoff(node, attempt.now, DELAY_MAX_S) for node in sorted(nodes)]
    return Memory(uid, owner["status"].get("observedGeneration", 0), tuple(backoffs))


def _has_replaced_failure(attempt: Attempt, uid: str) -> bool:
    """Whether a DaemonSet has deleted a failed pod so recently that the deletion of the next one is not overdue."""
    store = attempt.view.store
    since = attempt.now - DELAY_MAX_S
    for key in store.select_keys(PODS, by_controller, uid, since, attempt.now):
        for version in store.list_recent(PODS, key, since, attempt.now):
            if version.call.sender == DAEMON_SET.name and at(version.value, "status", "phase") == "Failed":
                return True
    return False


def _start_job(attempt: Attempt) -> Steps:
    state = attempt.variant
    if isinstance(attempt.key, Key) and _has_several_batches(attempt):
        attempt.view.note_lack("the reference does not model a Job that counts its pods in batches")
    if not attempt.calls and (job := attempt.view.get(JOBS, attempt.key)) and job["status"].get("failed"):
        state = State.BACKING_OFF  # That takes up to ten minutes, so no pod is overdue.
    patched = {call.key for call in attempt.earlier if call.method == "PATCH" and call.is_accepted and _untracks(call)}
    untracked = frozenset(patched - {call.key for call in attempt.calls if call.method == "PATCH"})
    controller = job_controller(partial(_pick_logged, attempt), Expectations(state is State.EXPECTING, untracked))
    return attempt.reconcile(controller, Backoff(MANY_FAILURES, attempt.now) if state is State.BACKING_OFF else None)


def _has_several_batches(attempt: Attempt) -> bool:
    job = attempt.view.get(JOBS, attempt.key)
    pods = attempt.view.select(PODS, by_controller, job["metadata"]["uid"]) if job else []
    if len(pods) < UNCOUNTED_MAX:
        return False
    # The pods of a Job that fails count as failed while they are deleted.
    deletions = sum(call.method == "DELETE" for call in _list_first_sync(attempt))
    return deletions + sum(is_tracked(pod) and (has_ended(pod) or is_deleted(pod)) for pod in pods) >= UNCOUNTED_MAX


def _untracks(patch: Call) -> bool:
    return "$deleteFromPrimitiveList/finalizers" in (at(patch.body, "metadata") or ())


def _find_job_keys(call: Call, store: Store) -> Iterator[Hashable]:
    yield from find_owner_keys("Job", call, store)
    if call.resource == PODS and call.method == "PATCH":
        yield "pod", call.key


def _find_stateful_set_keys(call: Call, store: Store) -> Iterator[Key]:
    yield from find_owner_keys("StatefulSet", call, store)
    if call.resource == PODS and call.method == "PUT":
        # The update of a pod `web-01` goes to `web-1`, which need not exist.
        yield Key(call.key.namespace, call.key.name.rpartition("-")[0])
    if call.resource == PERSISTENT_VOLUME_CLAIMS:
        # A claim is called TEMPLATE-SET-ORDINAL, and both names may have hyphens.
        claim = call.key.name or at(call.body, "metadata", "name") or ""  # Only its body names one that was rejected.
        words = claim.split("-")[:-1]
        keys = [Key(call.key.namespace, "-".join(words[start:])) for start in range(1, len(words))]
        yield from [key for key in keys if store.list_versions(STATEFUL_SETS, key)]


def _get_poll_s(resource: Resource, cache: Cache, key: Hashable) -> float:
    """DaemonSets, and the StatefulSets of older releases, look for available pods only every `minReadySeconds`."""
    if resource == STATEFUL_SETS and cache.release.has(Behaviour.STATEFUL_AVAILABILITY_TIMED):
        return 0
    assert isinstance(key, Key)
    return float(at(cache.get(resource, key), "spec", "minReadySeconds") or 0)


def _digest_scale(owner: Object) -> object:
    return owner["metadata"]["uid"], owner["metadata"].get("ownerReferences"), owner["spec"].get("replicas")


def _digest_health(pod: Object) -> object:
    return pod["metadata"].get("labels"), pod["metadata"].get("ownerReferences"), is_deleted(pod), is_ready(pod)


OF_WORKLOADS = (
    _describe_replicator("ReplicaSet", replica_set),
    _describe_replicator("ReplicationController", replication_controller),
    Subject(
        DEPLOYMENT.name,
        _start_deployment,
        partial(find_owner_keys, "Deployment"),
        rereads=(REPLICA_SETS,),
        digests={PODS: lambda pod: (pod["metadata"].get("ownerReferences"), has_ended(pod))},
        list_irrelevant=partial(_list_reported, "Deployment"),
        watcher=DEPLOYMENT,
    ),
    Subject(
        STATEFUL_SET.name,
        _start_stateful_set,
        _find_stateful_set_keys,
        rereads=(STATEFUL_SETS, PERSISTENT_VOLUME_CLAIMS),
        digests={PERSISTENT_VOLUME_CLAIMS: lambda claim: (claim["metadata"].get("ownerReferences"), is_deleted(claim))},
        list_irrelevant=partial(_list_reported, "StatefulSet"),
        watcher=STATEFUL_SET,
        get_poll_s=partial(_get_poll_s, STATEFUL_SETS),
    ),
    Subject(
        DAEMON_SET.name,
        _start_daemon_set,
        partial(find_owner_keys, "DaemonSet"),
        variants=(Stage.MANAGE, Stage.CLEAN_UP, Stage.UPDATE, Stage.STATUS),
        awaits=_awaits_counted_pods,
        has_stages=True,
        digests={NODES: lambda node: (node["metadata"].get("labels"), node["spec"].get("taints"))},
        list_irrelevant=partial(_list_reported, "DaemonSet"),
        watcher=DAEMON_SET,
        get_poll_s=partial(_get_poll_s, DAEMON_SETS),
    ),
    Subject(JOB.name, _start_job, _find_job_keys, variants=tuple(State), awaits=_awaits_job_pods, watcher=JOB),
    Subject(
        DISRUPTION.name,
        lambda attempt: attempt.reconcile(DISRUPTION),
        lambda call, _store: [("pod", call.key)],
        claims=lambda call: call.resource == PODS,
    ),
    Subject(
        DISRUPTION.name,
        lambda attempt: attempt.reconcile(DISRUPTION),
        digests={PODS: _digest_health, DEPLOYMENTS: _digest_scale, REPLICA_SETS: _digest_scale, STATEFUL_SETS: _digest_scale},
        watcher=DISRUPTION,
    ),
)
