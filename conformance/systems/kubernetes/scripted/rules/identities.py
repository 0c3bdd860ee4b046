"""Rules about StatefulSets and DaemonSets, whose pods have an ordinal or a node of their own."""

from __future__ import annotations

from kubeproof.conformance.systems.kubernetes.scripted.fields import (
    Object,
    at,
    claims,
    controller,
    has_ended,
    image,
    is_active,
    is_available,
    is_deleted,
    labels,
    name,
    owners,
    pods_of,
    selects,
    taints,
    tolerations,
    uid,
)
from kubeproof.conformance.systems.kubernetes.scripted.history import History, Objects, Write, converged, on

STATEFUL, DAEMONS = "statefulset-controller", "daemon-set-controller"
CLAIMS, REVISION = "persistentvolumeclaims", "controller-revision-hash"


def _ordinal(value: Object) -> int:
    return int(name(value).rpartition("-")[2])


def _by_ordinal(objects: Objects, owner: str) -> dict[int, Object]:
    return {_ordinal(pod): pod for pod in objects.controlled("pods", owner)}


def _is_ordered(stateful_set: Object) -> bool:
    return bool(stateful_set["spec"]["podManagementPolicy"] == "OrderedReady")


def _rolling(stateful_set: Object) -> Object:
    return at(stateful_set, "spec", "updateStrategy", "rollingUpdate") or {}


def _lasts(claim: Object | None) -> bool:
    """Whether a claim exists, and is not about to go with a former pod."""
    return not is_deleted(claim) and all(owner["kind"] != "Pod" for owner in owners(claim))


@on("pods")
def ordinals_start_in_order(write: Write, history: History) -> bool | None:
    """A StatefulSet creates a pod below its replicas, with claims that last, and unless it is Parallel, after an available
    predecessor."""
    if write.actor != STATEFUL or not write.creates:
        return None
    owner, ordinal = controller(write.value), _ordinal(write.value)
    versions = history.versions("statefulsets", owner)
    follows = any(is_available(_by_ordinal(state, owner).get(ordinal - 1), versions[0], history.now) for state in history.fresh)
    has_claims = all(any(_lasts(state.get(CLAIMS, claim)) for state in history.recent) for claim in claims(write.value))
    is_wanted = any(ordinal < found["spec"]["replicas"] for found in versions)
    return is_wanted and has_claims and (follows or not ordinal or not _is_ordered(versions[0]))


@on("pods")
def ordinals_end_in_order(write: Write, history: History) -> bool | None:
    """A StatefulSet deletes a running pod only to scale down or to update it: from the highest ordinal down to the partition,
    and no more at a time than it may have unavailable."""
    if write.actor != STATEFUL or not write.deletes or has_ended(write.value):
        return None
    owner = controller(write.value)
    deleted = {uid(other.value) for other in history.recent_writes[:-1] if other.actor == STATEFUL and other.deletes}
    views = [_by_ordinal(state, owner) for state in history.recent[:-1]]
    # A state from before the controller's own deletions justifies nothing.
    views = [pods for pods in views if not any(uid(pod) in deleted and not is_deleted(pod) for pod in pods.values())]
    versions = history.versions("statefulsets", owner)
    return any(_may_delete(found, pods, write.value, history.now) for found in versions for pods in views)


def _may_delete(stateful_set: Object, pods: dict[int, Object], pod: Object, now: float) -> bool:
    spec, ordinal, rolling = stateful_set["spec"], _ordinal(pod), _rolling(stateful_set)
    unavailable = [other for other in range(spec["replicas"]) if not is_available(pods.get(other), stateful_set, now)]
    if ordinal >= spec["replicas"]:
        return not _is_ordered(stateful_set) or (ordinal == max(pods, default=0) and not unavailable)
    is_outdated = image(pod) != image(spec["template"]) and ordinal >= rolling.get("partition", 0)
    higher = range(ordinal + 1, spec["replicas"])
    if "maxUnavailable" in rolling:
        is_its_turn = len(unavailable) < max(1, pods_of(rolling["maxUnavailable"], spec["replicas"], rounds_up=False))
    else:
        is_its_turn = all(other not in unavailable and image(pods[other]) != image(pod) for other in higher)
    return spec["updateStrategy"]["type"] == "RollingUpdate" and is_outdated and is_its_turn


@on("pods")
def partitions_keep_their_template(write: Write, history: History) -> bool | None:
    """A pod below the partition of a StatefulSet comes back with the template that it had."""
    if write.actor != STATEFUL or not write.creates:
        return None
    partitions = [_rolling(found).get("partition", 0) for found in history.versions("statefulsets", controller(write.value))]
    former = [other.value for other, _ in history.writes[:-1] if other.kind == "pods" and name(other.value) == name(write.value)]
    return image(former[-1]) == image(write.value) if former and _ordinal(write.value) < min(partitions) else None


@on(CLAIMS)
def claims_are_retained(write: Write, history: History) -> bool | None:
    """A StatefulSet gives a claim an owner, with which it is deleted, only as its retention policy says. Other owners stay."""
    if write.actor != STATEFUL:
        return None
    specs = [found["spec"] for state in history.recent for found in state.all("statefulsets")]
    policies = [(spec["persistentVolumeClaimRetentionPolicy"], _ordinal(write.value) >= spec["replicas"]) for spec in specs]
    allowed = {
        "Pod": any(policy["whenScaled"] == "Delete" and is_surplus for policy, is_surplus in policies),
        "StatefulSet": any(policy["whenDeleted"] == "Delete" for policy, _ in policies),
    }
    keeps_others = all(owner in owners(write.new) for owner in owners(write.old) if owner["kind"] not in allowed)
    return keeps_others and all(allowed[owner["kind"]] for owner in owners(write.new) if owner not in owners(write.old))


@on("controllerrevisions")
def used_revisions_stay(write: Write, history: History) -> bool | None:
    """A StatefulSet or a DaemonSet deletes no revision that one of its pods has."""
    if not write.deletes:
        return None
    names = name(write.value), labels(write.value).get(REVISION)
    return any(all(labels(pod)[REVISION] not in names for pod in state.all("pods")) for state in history.recent)


# ---- DaemonSets


def _target(pod: Object) -> str:
    required = at(pod, "spec", "affinity", "nodeAffinity", "requiredDuringSchedulingIgnoredDuringExecution")
    return str(required["nodeSelectorTerms"][0]["matchFields"][0]["values"][0])


def _suits(node: Object | None, pod: Object, *effects: str) -> bool:
    """Whether a node has the labels that a pod selects, and no taint with these effects that it does not tolerate."""
    is_selected = node is not None and selects({"matchLabels": at(pod, "spec", "nodeSelector")}, labels(node))
    return is_selected and all(tolerations(pod, taint) for taint in taints(node, *effects))


@on("pods")
def one_daemon_per_node(write: Write, history: History) -> bool | None:
    """A DaemonSet creates a pod for a node that suits it and has none. With maxSurge, so many nodes may have an old one."""
    if write.actor != DAEMONS or not write.creates:
        return None
    pod, owner = write.value, controller(write.value)
    pods = [*filter(is_active, history.objects.controlled("pods", owner))]
    surge = _rolling(history.versions("daemonsets", owner)[-1])["maxSurge"]
    has_twin = sum((_target(other), image(other)) == (_target(pod), image(pod)) for other in pods) > 1
    is_suited = any(_suits(state.get("nodes", _target(pod)), pod, "NoSchedule", "NoExecute") for state in history.recent)
    return is_suited and not has_twin and len(pods) - len({*map(_target, pods)}) <= surge


@on("pods")
def daemons_stay_available(write: Write, history: History) -> bool | None:
    """A DaemonSet deletes an available pod only if its node no longer suits it, or to update it within maxUnavailable."""
    pod, versions = write.value, history.versions("daemonsets", controller(write.value))
    if write.actor != DAEMONS or not write.deletes or not is_available(write.old, versions[0], history.now):
        return None
    if not all(_suits(state.get("nodes", _target(pod)), pod, "NoExecute") for state in history.recent):
        return True
    pods = history.objects.controlled("pods", controller(pod))
    served = {_target(other) for other in pods if is_available(other, versions[0], history.now)}
    nodes = {name(node) for node in history.recent[0].all("nodes") if _suits(node, pod, "NoSchedule", "NoExecute")}
    is_outdated = any(image(found["spec"]["template"]) != image(pod) for found in versions)
    return is_outdated and len(nodes - served) <= _rolling(versions[-1])["maxUnavailable"]


@converged
def daemons_are_where_they_belong(history: History) -> bool:
    """No node has two pods of a DaemonSet, or one that does not select it or does not tolerate its NoExecute taints."""
    pods = [*filter(is_active, history.objects.all("pods"))]
    are_suited = all(_suits(history.objects.get("nodes", _target(pod)), pod, "NoExecute") for pod in pods)
    return are_suited and len({*map(_target, pods)}) == len(pods)
