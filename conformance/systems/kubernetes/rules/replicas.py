"""Rules about ReplicaSets, ReplicationControllers and Deployments (pkg/controller/replicaset and deployment).

A ReplicaSet must neither create nor delete too many pods, and a rollout must stay within maxSurge and maxUnavailable. Each
decorated function is one rule (see rule.py).

A controller may act on a stale informer cache. So a rule accepts a write if any state that the cache could hold justifies it.
The controller must still account for its own acknowledged creations and deletions, as upstream's "expectations" do.
"""

from functools import partial

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    controller,
    has,
    has_ended,
    is_active,
    is_available,
    is_deleted,
    is_healthy,
    labels,
    make_template_key,
    name,
    namespace,
    resolve_pod_limit,
    selects,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.quotas import may_reject_revision
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.objects.writes import CREATES, DELETES, UPDATES, WORKLOADS, Write
from kubeproof.conformance.systems.kubernetes.rules.rule import (
    REFERENCE,
    SCRIPT,
    Check,
    Mismatch,
    all_of,
    any_of,
    converged,
    each_of,
    expect,
    on,
)

REPLICA_CONTROLLERS = {actor: WORKLOADS[actor] for actor in ("replicaset-controller", "replication-controller")}
DEPLOYMENT_CONTROLLER = "deployment-controller"
OTHER_NAMESPACE = "other_namespace"
"""The code of an adoption across namespaces. No object changes its namespace, so no other write can justify one."""
SET_PAGE = "concepts/workloads/controllers/replicaset/"
PAGE = "concepts/workloads/controllers/deployment/"
on_replicas = partial(
    on, "pods", by=REPLICA_CONTROLLERS, reads=REPLICA_CONTROLLERS.values(), source=SET_PAGE + "#how-a-replicaset-works"
)
on_rollout = partial(on, "replicasets", by=DEPLOYMENT_CONTROLLER, when=(CREATES, UPDATES), reads="deployments")


def get_spec_replicas(workload: Object | None) -> int:
    """Return the replicas of a workload. One that is absent has none."""
    return at(workload, "spec", "replicas") or 0


def get_status_count(workload: Object | None, count: str = "availableReplicas") -> int:
    """Return a number in the status of a workload."""
    return at(workload, "status", count) or 0


def list_workloads(history: History, kind: str, dependents: str = "pods") -> list[tuple[Object, list[Object]]]:
    """Return the workloads of a kind that are not being deleted, each with the dependents that it controls."""
    workloads = [workload for workload in history.objects.all(kind) if not is_deleted(workload)]
    return [(workload, history.objects.list_controlled(dependents, uid(workload))) for workload in workloads]


def find_latest_recount(workload: Object, history: History) -> float:
    """Return a time since which a controller has counted the available pods. It may wait for minReadySeconds after a sync."""
    return float(history.now - history.skew_s - workload["spec"].get("minReadySeconds", 0))


def find_own_deletions(write: Write, history: History) -> dict[str, Object | None]:
    """Return, by UID, the objects of the same kind and owner whose recent deletion was acknowledged to the write's actor."""
    writes = [other for other in history.list_recent_writes(write.kind, controller(write.value)) if other is not write]
    return {uid(own.value): own.new for own in writes if own.actor == write.actor and own.deletes and own.is_acknowledged}


def find_remaining_pods(write: Write, history: History) -> list[Object]:
    """Return each version of the pods that a controller may take to be active after it has deleted one of them."""
    deleted = {uid(write.value), *find_own_deletions(write, history)}
    cached = history.list_controlled_versions("pods", controller(write.value))
    return [pod for pod in cached if is_active(pod) and uid(pod) not in deleted]


def knows_additions(write: Write, history: History) -> bool:
    """Whether a controller's expectations cover all recent pods of an owner.

    Expectations are only counters. A pod from another source, or a creation without a response, makes them wrong.
    """
    owner = controller(write.value)
    additions = [other for other in history.list_recent_writes("pods", owner) if controller(other.old) != owner]
    return all(other.creates and other.actor == write.actor and other.is_acknowledged for other in additions)


@on_replicas(when=CREATES, monotone="pods")
def replicas_not_exceeded(write: Write, history: History) -> Check:
    """A ReplicaSet creates a pod only if it has fewer than its replicas. Otherwise surplus pods take capacity and quota."""
    owner = controller(write.value)
    if not (versions := history.list_cached_versions(REPLICA_CONTROLLERS[write.actor], owner)):
        return None
    most = max(0 if is_deleted(version) else get_spec_replicas(version) for version in versions)
    active = history.count_pods(owner)
    if active > most and not knows_additions(write, history):
        return None
    return expect(active <= most, f"at most {most} active pods", active, versions[-1])


@on_replicas(when=DELETES)
def only_surplus_is_deleted(write: Write, history: History) -> Check:
    """A ReplicaSet deletes only pods that it controls, and no more than it has too many. Otherwise too few pods serve."""
    if not (owner := controller(write.value)):
        is_stale = any(controller(state.get_by_uid("pods", uid(write.value))) for state in history.iter_fresh_states("pods"))
        return None if is_stale else Mismatch("a pod that it controls", "an orphan")
    if not (versions := history.list_cached_versions(REPLICA_CONTROLLERS[write.actor], owner)):
        return None
    least = min(map(get_spec_replicas, versions))
    if history.count_pods(owner) >= least:
        return True
    staying = len({*map(uid, find_remaining_pods(write, history))})
    return expect(staying >= least, f"at least {least} active pods", staying, versions[-1])


@on_replicas(when=DELETES, needs=REFERENCE, source=SET_PAGE + "#isolating-pods-from-a-replicaset")
def released_pods_stay(write: Write, history: History) -> Check:
    """A ReplicaSet deletes no pod that a user has relabelled, although Kubernetes may (k/k#138818). Otherwise a pod that was
    isolated for debugging is lost."""
    selector = at(history.objects.get_by_uid("replicasets", controller(write.old)), "spec", "selector")
    if controller(write.old) and selector is None:
        return None
    return expect(selects(selector, labels(write.old)), "a pod that it controls and selects", f"the labels {labels(write.old)}")


def find_foreign_owner(write: Write, history: History) -> Mismatch | None:
    """Return a mismatch if a workload's controller leaves an object with a workload of another namespace as its controller."""
    kind = WORKLOADS[write.actor]
    key = history.store.keys.get((kind, controller(write.new)))
    if not controller(write.new) or key is None or key[0] == namespace(write.value):
        return None
    its_namespace, its_name = key
    owner = history.objects.get(kind, its_name, its_namespace)
    expected = f"an object of its own namespace {its_namespace}"
    return Mismatch(expected, f"one of {namespace(write.value)}", owner, code=OTHER_NAMESPACE)


@on(
    "pods",
    "replicasets",
    "controllerrevisions",
    by=WORKLOADS,
    when=UPDATES,
    reads=REPLICA_CONTROLLERS.values(),
    source=SET_PAGE + "#non-template-pod-acquisitions",
)
def only_orphans_are_adopted(write: Write, history: History) -> Check:
    """No workload adopts an object of another namespace. A ReplicaSet adopts a pod only if it is not being deleted, if the pod
    has no controller, and if its selector matches. Otherwise it takes the pods of other workloads, or they are deleted with
    it."""
    owner = controller(write.new)
    if owner in ("", controller(write.old)):
        return None
    if (foreign := find_foreign_owner(write, history)) is not None:
        return foreign
    if write.kind != "pods" or write.actor not in REPLICA_CONTROLLERS:
        return None
    if controller(write.old):
        return Mismatch("an orphan", f"a pod of {controller(write.old)}")
    kind = REPLICA_CONTROLLERS[write.actor]
    versions = history.list_cached_versions(kind, owner)
    if all(is_deleted(state.get_by_uid(kind, owner)) for state in history.iter_fresh_states(kind)):
        return Mismatch("an owner that is not deleted", f"the deleted {owner}")
    selectors = [version["spec"]["selector"] for version in versions]
    if kind != "replicasets":
        selectors = [{"matchLabels": selector} for selector in selectors]
    pods = history.list_cached_versions("pods", uid(write.value))
    matches = any(selects(selector, labels(pod)) for selector in selectors for pod in pods)
    return expect(matches, f"labels that match {selectors[-1]}", labels(write.value))


@on(*REPLICA_CONTROLLERS.values(), by=REPLICA_CONTROLLERS, when=UPDATES, reads="pods", source=PAGE + "#min-ready-seconds")
def available_pods_are_counted(write: Write, history: History) -> Check:
    """A ReplicaSet reports a pod as available only if that has been ready for minReadySeconds. Otherwise a rollout deletes
    old pods before the new ones serve."""
    count = get_status_count(write.new)
    owner = uid(write.value)
    if count <= get_status_count(write.old) or not (versions := history.list_cached_versions(write.kind, owner)):
        return None
    version = min(versions, key=lambda version: version["spec"].get("minReadySeconds", 0))
    if not version["spec"].get("minReadySeconds") and count <= history.count_pods(owner, only_ready=True):
        return True
    pods = history.list_controlled_versions("pods", owner)
    most = len({uid(pod) for pod in pods if is_available(pod, version, history.now + history.skew_s)})
    if count > most and _has_predecessor(write, history):
        # After a conflict, updateReplicaSetStatus writes the same status to whichever object has the name.
        return None
    return expect(count <= most, f"at most {most} availableReplicas", count)


def _has_predecessor(write: Write, history: History) -> bool:
    """Whether a cache may still have another object of the same name."""
    own_name, own_namespace, own_uid = name(write.value), namespace(write.value), uid(write.value)
    namesakes = (state.get(write.kind, own_name, own_namespace) for state in history.iter_recent_states(write.kind))
    return any(namesake and uid(namesake) != own_uid for namesake in namesakes)


@converged("pods", *REPLICA_CONTROLLERS.values(), source=SET_PAGE + "#how-a-replicaset-works")
def replicas_are_reached(history: History) -> Check:
    """A ReplicaSet has as many active pods as replicas, unless it reports a failure, and its status counts those that are
    ready. Otherwise a lost pod is never replaced."""

    def check(replica_set: Object) -> Check:
        pods = [*filter(is_active, history.objects.list_controlled("pods", uid(replica_set)))]
        if len(pods) != get_spec_replicas(replica_set) and not has(replica_set, "ReplicaFailure"):
            code = "missing" if len(pods) < get_spec_replicas(replica_set) else "surplus"
            if code == "missing" and history.is_in_terminating_namespace(replica_set):
                return None  # The controller reports no failure for that (manageReplicas).
            return Mismatch(f"{get_spec_replicas(replica_set)} active pods", len(pods), replica_set, code=code)
        ready = sum(map(is_healthy, pods))
        count = get_status_count(replica_set, "readyReplicas")
        return expect(count == ready, f"{ready} readyReplicas", count, replica_set, code="readyReplicas")

    return each_of(
        check(replica_set)
        for kind in REPLICA_CONTROLLERS.values()
        for replica_set in history.objects.all(kind)
        if not is_deleted(replica_set)
    )


# ---- Deployments


def compute_rollout_limits(deployment: Object) -> tuple[int, int]:
    """Return how many pods a Deployment must keep available, and how many it may have."""
    replicas = get_spec_replicas(deployment)
    rolling = at(deployment, "spec", "strategy", "rollingUpdate") or {}
    if _recreates(deployment):
        return 0, replicas
    surge = resolve_pod_limit(rolling.get("maxSurge", "25%"), replicas, rounds_up=True)
    unavailable = resolve_pod_limit(rolling.get("maxUnavailable", "25%"), replicas, rounds_up=False)
    if not unavailable and not surge:
        unavailable = 1  # Otherwise the rollout could never start.
    return replicas - unavailable, replicas + surge


def _recreates(deployment: Object) -> bool:
    return bool(at(deployment, "spec", "strategy", "type") == "Recreate")


def _read_annotation(replica_set: Object | None, what: str) -> int:
    """Return the number in a ReplicaSet's annotation `deployment.kubernetes.io/<what>`, or -1."""
    text = at(replica_set, "metadata", "annotations", f"deployment.kubernetes.io/{what}") or ""
    return int(text) if text.isdecimal() else -1


def find_new_replica_set(deployment: Object, replica_sets: list[Object]) -> Object | None:
    """Return the ReplicaSet of a Deployment's template. Of several it is the oldest."""
    matching = [replica_set for replica_set in replica_sets if make_template_key(replica_set) == make_template_key(deployment)]
    return min(
        matching,
        key=lambda replica_set: (at(replica_set, "metadata", "creationTimestamp") or "", name(replica_set)),
        default=None,
    )


def _list_unfinished_pods(objects: Objects, replica_sets: list[Object]) -> list[Object]:
    return [
        pod for replica_set in replica_sets for pod in objects.list_controlled("pods", uid(replica_set)) if not has_ended(pod)
    ]


def _find_deployment_versions(write: Write, history: History) -> list[Object]:
    """Return the versions of a Deployment for which a ReplicaSet may have been resized, the latest first."""
    versions = history.list_cached_versions("deployments", controller(write.value))[::-1]
    return [
        version for version in versions if get_spec_replicas(version) == _read_annotation(write.new, "desired-replicas")
    ] or versions


def _list_possible_caches(write: Write, history: History) -> list[list[Object]]:
    """Return each state of a Deployment's ReplicaSets on which the write of one of them may be based."""
    predecessor = _find_previous_revision(write, history)

    def is_observed(earlier: Write) -> bool:
        # An update has the resourceVersion of the last status.
        is_status = earlier.actor in REPLICA_CONTROLLERS and uid(earlier.value) == uid(write.value)
        return is_status or earlier is predecessor

    return [*history.iter_recent_controlled("replicasets", controller(write.value), is_observed)]


def _find_previous_revision(write: Write, history: History) -> Write | None:
    """Return the write that has introduced the revision before that of a ReplicaSet, if that write is recent.

    A revision is one more than the highest in the cache, so the cache has that write. It may lack a later one with the same
    revision, which the controller gives twice if it has not observed its own ReplicaSet.
    """
    owner, previous = controller(write.value), _read_annotation(write.new, "revision") - 1
    recent = [
        earlier
        for earlier in history.list_recent_writes("replicasets", owner)
        if _read_annotation(earlier.old, "revision") < _read_annotation(earlier.new, "revision") == previous
    ]
    siblings = history.before.list_controlled("replicasets", owner)
    holders = {uid(sibling) for sibling in siblings if _read_annotation(sibling, "revision") == previous}
    has_older_holder = bool(holders - {uid(earlier.value) for earlier in recent})
    return recent[0] if recent and not has_older_holder else None


@on_rollout(source=PAGE + "#max-surge", monotone="replicasets")
def surge_is_kept(write: Write, history: History) -> Check:
    """A Deployment enlarges its ReplicaSets to at most replicas + maxSurge together. Otherwise a rollout takes more capacity
    and quota than was planned."""
    total = get_spec_replicas(write.new)
    if total <= get_spec_replicas(write.old) or not (versions := _find_deployment_versions(write, history)):
        return None
    # Proportional scaling resizes one ReplicaSet after the other, and may enlarge one before it shrinks the next.
    if not get_spec_replicas(write.old) or all(
        _read_annotation(write.old, key) == _read_annotation(write.new, key) for key in ("desired-replicas", "max-replicas")
    ):
        total += min(
            sum(get_spec_replicas(other) for other in cache if uid(other) != uid(write.value))
            for cache in _list_possible_caches(write, history)
        )
    most = max(compute_rollout_limits(version)[1] for version in versions)
    return expect(total <= most, f"at most {most} replicas in all", total, versions[0])


@on_rollout(when=UPDATES, source=PAGE + "#max-unavailable")
def old_pods_go_when_spare(write: Write, history: History) -> Check:
    """Unless it is scaled, a Deployment shrinks only ReplicaSets of old templates, and takes available pods from them only if
    replicas - maxUnavailable others stay. Otherwise a rollout interrupts the service."""
    if get_spec_replicas(write.new) >= get_spec_replicas(write.old):
        return None
    sizes = {
        uid(replica_set): get_spec_replicas(replica_set)
        for replica_set in history.objects.list_controlled("replicasets", controller(write.value))
    }

    def check(deployment: Object, cache: list[Object]) -> Check:
        replicas = get_spec_replicas(deployment)
        latest = find_new_replica_set(deployment, cache)
        active = [*filter(get_spec_replicas, cache)]
        is_scaled = deployment["spec"].get("paused") or {
            _read_annotation(replica_set, "desired-replicas") for replica_set in active
        } - {
            replicas,
            -1,
        }
        if is_scaled and len(active) > 1:
            return True
        if is_scaled or (latest and uid(latest) == uid(write.value)):
            return expect(
                get_spec_replicas(write.new) >= replicas, f"{replicas} replicas", get_spec_replicas(write.new), deployment
            )
        old = [replica_set for replica_set in active if replica_set is not latest]
        staying = get_status_count(latest) + sum(
            min(get_status_count(replica_set), sizes.get(uid(replica_set), get_spec_replicas(replica_set))) for replica_set in old
        )
        if any(get_status_count(replica_set) < get_spec_replicas(replica_set) for replica_set in old):
            # Busy with unavailable pods, Kubernetes misses that others are about to be deleted (cleanupUnhealthyReplicas).
            staying += sum(max(0, get_status_count(replica_set) - get_spec_replicas(replica_set)) for replica_set in old)
        least = compute_rollout_limits(deployment)[0]
        is_spare = staying >= least or get_status_count(write.old) <= get_spec_replicas(write.new)
        return expect(is_spare, f"at least {least} available replicas to stay", staying, deployment)

    caches = _list_possible_caches(write, history)
    return any_of(check(version, cache) for version in _find_deployment_versions(write, history) for cache in caches)


@on_replicas(when=DELETES, needs=SCRIPT, source=PAGE + "#max-unavailable")
def enough_stay_available(write: Write, history: History) -> Check:
    """A rolling update deletes a ready pod only if replicas - maxUnavailable others are available, as long as no pod fails
    meanwhile. Otherwise a rollout interrupts the service."""
    owner = controller(history.objects.get_by_uid("replicasets", controller(write.value)))
    if not is_healthy(write.old) or not (versions := history.list_cached_versions("deployments", owner)):
        return None
    pods = _list_unfinished_pods(history.objects, history.objects.list_controlled("replicasets", owner))
    available = sum(is_available(pod, versions[0], history.now) for pod in pods)
    least = min(compute_rollout_limits(version)[0] for version in versions)
    return expect(available >= least, f"at least {least} available pods", available, versions[-1])


@on_rollout(reads=("deployments", "pods"), source=PAGE + "#recreate-deployment", monotone=("replicasets", "pods"))
def recreated_after_the_end(write: Write, history: History) -> Check:
    """With the strategy Recreate, a ReplicaSet gets replicas only when all pods of other templates have terminated. Otherwise
    two versions run concurrently."""
    if (
        get_spec_replicas(write.old)
        or not get_spec_replicas(write.new)
        or not (versions := _find_deployment_versions(write, history))
    ):
        return None
    # A paused Deployment is only scaled, which waits for no pod.
    if not all(_recreates(version) and not version["spec"].get("paused") for version in versions):
        return None
    others = [
        other for other in history.objects.list_controlled("replicasets", uid(versions[0])) if uid(other) != uid(write.value)
    ]
    known = {uid(pod) for pod in _list_unfinished_pods(history.oldest, others)}
    running = [name(pod) for pod in _list_unfinished_pods(history.objects, others) if is_deleted(pod) or uid(pod) in known]
    return expect(not running, "no pod of another template", ", ".join(running), versions[0]) if others else None


@on_rollout(when=DELETES, reads=("deployments", "pods"), source=PAGE + "#clean-up-policy")
def history_is_cleaned_up_safely(write: Write, history: History) -> Check:
    """A Deployment deletes only ReplicaSets without pods, and keeps as many old ones as revisionHistoryLimit says. Otherwise
    pods are lost, or a rollback is impossible."""
    if replicas := min(map(get_spec_replicas, history.list_cached_versions("replicasets", uid(write.value))), default=0):
        return Mismatch("a ReplicaSet without replicas", replicas)
    if not (versions := history.list_cached_versions("deployments", controller(write.value))):
        return None
    return all_of(lambda: _check_emptiness(write.value, history), lambda: _check_history_limit(write, versions, history))


def _check_emptiness(replica_set: Object, history: History) -> Check:
    known = {uid(pod) for pod in _list_unfinished_pods(history.oldest, [replica_set])}
    pods = sum(is_active(pod) and uid(pod) in known for pod in _list_unfinished_pods(history.objects, [replica_set]))
    return expect(not pods, "a ReplicaSet without replicas", pods)


def _check_history_limit(write: Write, versions: list[Object], history: History) -> Check:
    deleted = {uid(write.value), *find_own_deletions(write, history)}

    def check(deployment: Object, cache: list[Object]) -> Check:
        kept = [replica_set for replica_set in cache if uid(replica_set) not in deleted and not is_deleted(replica_set)]
        old = len(kept) - 1 if find_new_replica_set(deployment, kept) else len(kept)
        least = deployment["spec"].get("revisionHistoryLimit", 10)
        return expect(old >= least, f"{least} old ReplicaSets to stay", old, deployment)

    caches = [*history.iter_recent_controlled("replicasets", controller(write.value))]
    return any_of(check(version, cache) for version in reversed(versions) for cache in caches)


@on_rollout(when=CREATES, source=PAGE + "#paused")
def paused_rollouts_rest(write: Write, history: History) -> Check:
    """A Deployment creates no ReplicaSet for a template that it has had only while it was paused. Otherwise an unfinished
    change is rolled out."""
    versions = [
        version
        for version in _find_deployment_versions(write, history)
        if make_template_key(version) == make_template_key(write.value)
    ]
    return any_of(expect(not version["spec"].get("paused"), "no rollout while paused", "one", version) for version in versions)


@on_rollout(when=CREATES, needs=REFERENCE, source=PAGE + "#pod-template-hash-label")
def one_replica_set_per_template(write: Write, history: History) -> Check:
    """A Deployment creates no second ReplicaSet for a template, however often it retries, unless a name has collided.
    Otherwise both get pods, beyond maxSurge."""
    owner = controller(write.value)
    if any(each.creates and each.actor != write.actor for each in history.list_recent_writes("replicasets", owner)):
        return None  # Only the names that the controller has chosen follow from their templates.
    twins = [
        name(other)
        for other in history.before.list_controlled("replicasets", owner)
        if _are_twins(other, write.value) and not _may_have_collided(other, history)
    ]
    return expect(not twins, "no other ReplicaSet of its template", ", ".join(twins))


def _are_twins(one: Object, other: Object) -> bool:
    return controller(one) == controller(other) and make_template_key(one) == make_template_key(other)


def _may_have_collided(replica_set: Object, history: History) -> bool:
    """Whether a Deployment that has not observed its ReplicaSet may have a reason to give that template another name."""
    namesakes = history.list_namesakes("replicasets", (namespace(replica_set), name(replica_set)))
    if not all(_are_twins(namesake, replica_set) for namesake in namesakes):
        return True
    # While the ReplicaSet has the name of the present template, nothing else can collide with that.
    counts = {
        get_status_count(deployment, "collisionCount")
        for state in history.iter_recent_states("deployments", "replicasets")
        if (deployment := state.get_by_uid("deployments", controller(replica_set)))
        and (
            make_template_key(deployment) != make_template_key(replica_set)
            or not state.get_by_uid("replicasets", uid(replica_set))
        )
    }
    return len(counts) > 1


@on_rollout(source=PAGE + "#min-ready-seconds")
def new_pods_wait_as_specified(write: Write, history: History) -> Check:
    """The ReplicaSet of a Deployment's template gets its minReadySeconds, by which pods count as available. Otherwise a rollout
    proceeds before new pods have proved themselves."""
    if get_spec_replicas(write.new) <= get_spec_replicas(write.old) and not write.creates:
        return None
    versions = _find_deployment_versions(write, history)
    got = write.value["spec"].get("minReadySeconds", 0)
    if not write.creates:
        replica_sets = history.objects.list_controlled("replicasets", controller(write.value))
        if any(find_new_replica_set(version, replica_sets) is not write.new for version in versions):
            return None
    waits = [(version["spec"].get("minReadySeconds", 0), version) for version in versions]
    return any_of(expect(got == wait_s, f"minReadySeconds {wait_s}", got, version) for wait_s, version in waits)


def may_await_replica_set(deployment: Object, replica_sets: list[Object], history: History) -> bool:
    """Whether a quota or a terminating namespace may have rejected the ReplicaSet of a Deployment's template."""
    is_full = may_reject_revision(history.get_headroom(deployment), "replicasets")
    return (is_full or history.is_in_terminating_namespace(deployment)) and not find_new_replica_set(deployment, replica_sets)


@converged("deployments", "replicasets", "pods", source=PAGE + "#complete-deployment")
def rollouts_complete(history: History) -> Check:
    """A Deployment has as many pods as replicas, all with its template, and its status says so, unless it is paused or waits
    for a pod or a quota. Otherwise a rollout is stuck without a cause."""

    def check(deployment: Object) -> Check:
        replica_sets = history.objects.list_controlled("replicasets", uid(deployment))
        latest = find_new_replica_set(deployment, replica_sets)
        pods = _list_unfinished_pods(history.objects, replica_sets)
        new = [pod for pod in pods if latest and controller(pod) == uid(latest) and is_active(pod)]
        is_waiting = _recreates(deployment) and any(map(is_deleted, pods))
        is_waiting = is_waiting or not all(is_available(pod, deployment, history.now - history.skew_s) for pod in new)
        # A ReplicaSet that is being deleted creates and deletes no pods, and is not replaced until it has been removed.
        needed = {*map(controller, filter(is_active, pods)), latest and uid(latest)}
        if (
            is_waiting
            or any(is_deleted(replica_set) and uid(replica_set) in needed for replica_set in replica_sets)
            or deployment["spec"].get("paused")
            or history.is_in_terminating_namespace(deployment)
            or any(has(replica_set, "ReplicaFailure") for replica_set in replica_sets)
            or may_await_replica_set(deployment, replica_sets, history)
        ):
            return None
        active = sum(map(is_active, pods))
        if not len(new) == active == get_spec_replicas(deployment):
            return Mismatch(
                f"{get_spec_replicas(deployment)} pods, all of its template", f"{len(new)} of {active}", deployment, code="pods"
            )
        return check_status(deployment)

    return each_of(check(deployment) for deployment in history.objects.all("deployments") if not is_deleted(deployment))


def check_status(workload: Object) -> Check:
    """Expect that a workload reports all its replicas as available, for its latest specification."""
    expected = f"{get_spec_replicas(workload)} availableReplicas at generation {at(workload, 'metadata', 'generation') or 0}"
    got = f"{get_status_count(workload)} availableReplicas at generation {get_status_count(workload, 'observedGeneration')}"
    return expect(got == expected, expected, got, workload, code="status")
