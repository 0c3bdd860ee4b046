"""Rules about ReplicaSets and Deployments."""

from __future__ import annotations

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    controller,
    has_ended,
    image,
    is_active,
    is_available,
    is_deleted,
    is_healthy,
    labels,
    owners,
    pods_of,
    selects,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.rules.rule import Finding, converged, on

SETS = {"replicaset-controller": "replicasets", "replication-controller": "replicationcontrollers"}
"""The kind that each controller reconciles."""


def _wanted(write: Write, history: History) -> list[int]:
    return [found["spec"]["replicas"] for found in history.versions(SETS[write.actor], controller(write.value))]


@on("pods")
def replicas_not_exceeded(write: Write, history: History) -> Finding:
    """A ReplicaSet creates a pod only if it has fewer than its replicas."""
    if write.actor not in SETS or not write.creates:
        return None
    return sum(map(is_active, history.objects.controlled("pods", controller(write.value)))) <= max(_wanted(write, history))


@on("pods")
def only_surplus_is_deleted(write: Write, history: History) -> Finding:
    """A ReplicaSet deletes only pods that it controls, and no more than it has too many."""
    if write.actor not in SETS or not write.deletes:
        return None
    owner, wanted = controller(write.value), _wanted(write, history)
    observed = {uid(pod) for state in history.recent() for pod in state.controlled("pods", owner) if is_active(pod)}
    deleted = {uid(other.value) for other in history.recent_writes("pods") if other.actor == write.actor and other.deletes}
    return bool(wanted) and len(observed - deleted) >= min(wanted)


@converged()
def replicas_are_reached(history: History) -> bool:
    """Each ReplicaSet has as many active pods as replicas, and its status counts those that are ready."""
    for found in (value for kind in SETS.values() for value in history.objects.all(kind) if not is_deleted(value)):
        pods = [*filter(is_active, history.objects.controlled("pods", uid(found)))]
        if (len(pods), sum(map(is_healthy, pods))) != (found["spec"]["replicas"], found["status"].get("readyReplicas", 0)):
            return False
    return True


@on("pods")
def only_orphans_are_adopted(write: Write, history: History) -> Finding:
    """A ReplicaSet that is not being deleted adopts a pod that has no controller, and that its selector matches."""
    if write.actor not in SETS or write.old is None or controller(write.new) in ("", controller(write.old)):
        return None
    found = [state.with_uid(SETS[write.actor], controller(write.new)) for state in history.fresh()]
    selectors = [owner["spec"]["selector"] for owner in found if owner and not is_deleted(owner)]
    matches = any(selects(selector, labels(pod)) for selector in selectors for pod in history.versions("pods", uid(write.old)))
    return matches and not controller(write.old) and sum(bool(owner.get("controller")) for owner in owners(write.new)) == 1


# ---- Deployments


def limits(deployment: Object) -> tuple[int, int]:
    """Return how many pods a Deployment must keep available, and how many it may have."""
    replicas, rolling = deployment["spec"]["replicas"], at(deployment, "spec", "strategy", "rollingUpdate")
    if rolling is None:
        return 0, replicas
    surge = pods_of(rolling["maxSurge"], replicas, rounds_up=True)
    unavailable = pods_of(rolling["maxUnavailable"], replicas, rounds_up=False)
    return replicas - (unavailable if unavailable or surge else 1), replicas + surge


def size(replica_set: Object | None) -> int:
    """Return the replicas of a ReplicaSet. One that is absent has none."""
    return at(replica_set, "spec", "replicas") or 0


def _pods(objects: Objects, deployment: str) -> list[Object]:
    return [pod for found in objects.controlled("replicasets", deployment) for pod in objects.controlled("pods", uid(found))]


def _deployment(pod: Object, history: History) -> str:
    return controller(history.objects.with_uid("replicasets", controller(pod)))


@on("replicasets")
def surge_is_kept(write: Write, history: History) -> Finding:
    """A Deployment enlarges its ReplicaSets to at most replicas + maxSurge together."""
    if write.actor != "deployment-controller" or size(write.new) <= size(write.old):
        return None
    owner = controller(write.value)
    most = max(limits(deployment)[1] for deployment in history.versions("deployments", owner))
    return sum(map(size, history.objects.controlled("replicasets", owner))) <= most


@on("pods")
def enough_stay_available(write: Write, history: History) -> Finding:
    """A rolling update deletes a ready pod only if replicas - maxUnavailable others are available."""
    if write.actor not in SETS or not write.deletes or not is_healthy(write.old):
        return None
    owner = _deployment(write.value, history)
    versions = history.versions("deployments", owner)
    least = min(limits(deployment)[0] for deployment in versions)
    return sum(is_available(pod, versions[0], history.now) for pod in _pods(history.objects, owner)) >= least


@on("replicasets")
def old_pods_go_when_spare(write: Write, history: History) -> Finding:
    """Unless it is scaled, a Deployment shrinks only ReplicaSets of old templates, and takes available pods from them only if
    replicas - maxUnavailable others stay."""
    if write.actor != "deployment-controller" or size(write.new) >= size(write.old):
        return None
    deployment, objects = history.versions("deployments", controller(write.value))[-1], history.objects
    replica_sets = objects.controlled("replicasets", uid(deployment))
    annotations = [found["metadata"]["annotations"] for found in history.oldest.all("replicasets") if size(found)]
    if any(int(its["deployment.kubernetes.io/desired-replicas"]) != deployment["spec"]["replicas"] for its in annotations):
        return None

    def available(replica_set: Object) -> int:
        return sum(is_available(pod, replica_set, history.now) for pod in objects.controlled("pods", uid(replica_set)))

    staying = sum(min(size(found), available(found)) for found in replica_sets)
    is_old = image(write.value["spec"]["template"]) != image(deployment["spec"]["template"])
    is_spare = available(write.value) <= size(write.new) or staying >= limits(deployment)[0]
    return is_spare and (is_old or size(write.new) >= deployment["spec"]["replicas"])


@on("pods")
def recreated_after_the_end(write: Write, history: History) -> Finding:
    """With the strategy Recreate, a pod is created only when all pods of other templates have terminated."""
    others = [pod for pod in _pods(history.objects, _deployment(write.value, history)) if not has_ended(pod)]
    return all(image(pod) == image(write.value) for pod in others) if write.creates else None


@on("replicasets")
def history_is_cleaned_up_safely(write: Write, history: History) -> Finding:
    """A Deployment deletes only ReplicaSets without pods, and keeps as many old ones as revisionHistoryLimit says."""
    if write.actor != "deployment-controller" or not write.deletes:
        return None
    deployment = history.versions("deployments", controller(write.value))[-1]
    has_enough = len(history.objects.controlled("replicasets", uid(deployment))) > deployment["spec"]["revisionHistoryLimit"]
    return has_enough and not size(write.old) and not any(map(is_active, history.objects.controlled("pods", uid(write.value))))


@on("replicasets")
def paused_rollouts_rest(write: Write, history: History) -> Finding:
    """A Deployment creates no ReplicaSet for a template that it has had only while it was paused."""
    versions = history.versions("deployments", controller(write.value))
    specs = [found["spec"] for found in versions if image(found["spec"]["template"]) == image(write.value["spec"]["template"])]
    return not all(spec.get("paused") for spec in specs) if write.creates else None


@converged()
def rollouts_complete(history: History) -> bool:
    """A Deployment has as many pods as replicas, all with its template."""
    return all(
        [*map(image, _pods(history.objects, uid(found)))] == [image(found["spec"]["template"])] * found["spec"]["replicas"]
        for found in history.objects.all("deployments")
    )


@converged()
def new_pods_wait_as_specified(history: History) -> bool:
    """The ReplicaSet of a Deployment's template has its minReadySeconds, by which pods count as available."""
    return all(
        replica_set["spec"].get("minReadySeconds", 0) == found["spec"].get("minReadySeconds", 0)
        for found in history.objects.all("deployments")
        for replica_set in history.objects.controlled("replicasets", uid(found))
        if image(replica_set["spec"]["template"]) == image(found["spec"]["template"])
    )
