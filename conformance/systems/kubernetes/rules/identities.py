"""Rules about StatefulSets and DaemonSets, whose pods have an ordinal or a node of their own."""

from __future__ import annotations

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    claims,
    controller,
    has_ended,
    image,
    is_active,
    is_available,
    is_deleted,
    is_healthy,
    items,
    labels,
    name,
    owners,
    pods_of,
    selects,
    taints,
    tolerations,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.rules.rule import Finding, converged, on

STATEFUL, DAEMONS = "statefulset-controller", "daemon-set-controller"
CLAIMS, REVISION = "persistentvolumeclaims", "controller-revision-hash"
POLICY = "persistentVolumeClaimRetentionPolicy"


def _ordinal(value: Object) -> int:
    return int(name(value).rpartition("-")[2])


def _by_ordinal(objects: Objects, owner: str) -> dict[int, Object]:
    return {_ordinal(pod): pod for pod in objects.controlled("pods", owner)}


def _wanted(stateful_set: Object) -> range:
    start = at(stateful_set, "spec", "ordinals", "start") or 0
    return range(start, start + stateful_set["spec"]["replicas"])


def _updated(stateful_set: Object) -> range:
    """Return the ordinals that are not below the partition."""
    return _wanted(stateful_set)[_rolling(stateful_set).get("partition", 0) :]


def _is_ordered(stateful_set: Object) -> bool:
    return bool(stateful_set["spec"]["podManagementPolicy"] == "OrderedReady")


def _rolling(stateful_set: Object) -> Object:
    return at(stateful_set, "spec", "updateStrategy", "rollingUpdate") or {}


def _lasts(claim: Object | None, stateful_sets: list[Object]) -> bool:
    """Whether a claim exists, and is not about to go with a former pod. As in Kubernetes, the policy Retain is believed."""
    is_retained = any(found["spec"][POLICY]["whenScaled"] == "Retain" for found in stateful_sets)
    return not is_deleted(claim) and (is_retained or all(owner["kind"] != "Pod" for owner in owners(claim)))


@on("pods")
def ordinals_start_in_order(write: Write, history: History) -> Finding:
    """A StatefulSet creates a pod below its replicas, with claims that last, and unless it is Parallel, after available
    predecessors."""
    if write.actor != STATEFUL or not write.creates:
        return None
    owner, ordinal = controller(write.value), _ordinal(write.value)
    versions = history.versions("statefulsets", owner)

    def was_available(lower: int) -> bool:
        states = history.fresh() if lower == ordinal - 1 else history.recent()
        return any(is_available(_by_ordinal(state, owner).get(lower), versions[0], history.now) for state in states)

    has_claims = all(
        any(_lasts(state.get(CLAIMS, claim), versions) for state in history.recent()) for claim in claims(write.value)
    )
    starts = [_wanted(found).start for found in versions if ordinal in _wanted(found)]
    return has_claims and any(not _is_ordered(versions[0]) or all(map(was_available, range(start, ordinal))) for start in starts)


@on("pods")
def ordinals_end_in_order(write: Write, history: History) -> Finding:
    """A StatefulSet deletes a running pod only to scale down or to update it: from the highest ordinal down to the partition,
    and no more at a time than it may have unavailable."""
    if write.actor != STATEFUL or not write.deletes or has_ended(write.value):
        return None
    owner = controller(write.value)
    deleted = {uid(other.value) for other in history.recent_writes("pods")[:-1] if other.actor == STATEFUL and other.deletes}
    views = [_by_ordinal(state, owner) for state in [*history.recent()][1:]]
    # A state from before the controller's own deletions justifies nothing.
    views = [pods for pods in views if not any(uid(pod) in deleted and not is_deleted(pod) for pod in pods.values())]
    versions = history.versions("statefulsets", owner)
    return any(_may_delete(found, pods, write.value, history.now) for found in versions for pods in views)


def _may_delete(stateful_set: Object, pods: dict[int, Object], pod: Object, now: float) -> bool:
    spec, ordinal, rolling, wanted = stateful_set["spec"], _ordinal(pod), _rolling(stateful_set), _wanted(stateful_set)
    unavailable = {other for other in (*wanted, *pods) if not is_available(pods.get(other), stateful_set, now)}
    surplus, is_ordered = pods.keys() - wanted, _is_ordered(stateful_set)
    if ordinal not in wanted:
        is_next = ordinal == max(surplus, default=0) and not unavailable - surplus
        return not is_ordered or (is_next and (ordinal not in unavailable or unavailable == {ordinal}))
    outdated = {other for other, found in pods.items() if is_active(found) and image(found) != image(spec["template"])}
    higher = {*range(ordinal + 1, wanted.stop)}
    if "maxUnavailable" in rolling:
        has_spare = len(unavailable - surplus) < max(1, pods_of(rolling["maxUnavailable"], spec["replicas"], rounds_up=False))
    else:
        has_spare = not unavailable & ({*wanted} if is_ordered else higher)
    is_next = ordinal in outdated and ordinal in _updated(stateful_set) and not outdated & higher
    return spec["updateStrategy"]["type"] == "RollingUpdate" and is_next and has_spare and not (is_ordered and surplus)


@on("pods")
def ordinals_keep_their_identity(write: Write, history: History) -> Finding:
    """The pod of an ordinal has a host name and claims of its own. It has the present template, or below the partition that of
    the current revision."""
    if write.actor != STATEFUL or not write.creates:
        return None
    pod, versions = write.value, history.versions("statefulsets", controller(write.value))
    own = [f"{name(claim)}-{name(pod)}" for claim in items(versions[0], "spec", "volumeClaimTemplates")]
    has_template = any(
        image(pod) == image(found["spec"]["template"])
        if _ordinal(pod) in _updated(found)
        else labels(pod)[REVISION] == found["status"]["currentRevision"]
        for found in versions
        if _ordinal(pod) in _wanted(found)
    )
    return has_template and (pod["spec"]["hostname"], claims(pod)) == (name(pod), own)


@on("statefulsets")
def revisions_become_current_at_the_end(write: Write, history: History) -> Finding:
    """A revision becomes the current one of a StatefulSet only when as many pods as replicas have it, and are ready."""
    old, new = (at(value, "status", "currentRevision") for value in (write.old, write.new))
    if not old or old == new:
        return None
    done = [(new, True)] * write.value["spec"]["replicas"]
    found = (state.controlled("pods", uid(write.value)) for state in history.recent())
    return any([(labels(pod)[REVISION], is_healthy(pod)) for pod in pods] == done for pods in found)


@on("pods")
def partitions_keep_their_template(write: Write, history: History) -> Finding:
    """A pod below the partition of a StatefulSet comes back with the template that it had."""
    if write.actor != STATEFUL or not write.creates:
        return None
    partitions = [_rolling(found).get("partition", 0) for found in history.versions("statefulsets", controller(write.value))]
    former = [other.value for other in history.writes[:-1] if other.kind == "pods" and name(other.value) == name(write.value)]
    return image(former[-1]) == image(write.value) if former and _ordinal(write.value) < min(partitions) else None


@on(CLAIMS)
def claims_are_retained(write: Write, history: History) -> Finding:
    """A StatefulSet gives a claim an owner, with which it is deleted, only as its retention policy says. Other owners stay."""
    if write.actor != STATEFUL:
        return None
    sets = [found for state in history.recent() for found in state.all("statefulsets")]
    policies = [(found["spec"][POLICY], _ordinal(write.value) not in _wanted(found)) for found in sets]
    allowed = {
        "Pod": any(policy["whenScaled"] == "Delete" and is_surplus for policy, is_surplus in policies),
        "StatefulSet": any(policy["whenDeleted"] == "Delete" for policy, _ in policies),
    }
    keeps_others = all(owner in owners(write.new) for owner in owners(write.old) if owner["kind"] not in allowed)
    return keeps_others and all(allowed[owner["kind"]] for owner in owners(write.new) if owner not in owners(write.old))


@converged()
def claims_follow_the_policy(history: History) -> bool:
    """When all pods of a StatefulSet are available, their claims go with no pod, and with the StatefulSet only by policy."""
    for found in history.objects.all("statefulsets"):
        pods = [_by_ordinal(history.objects, uid(found)).get(ordinal) for ordinal in _wanted(found)]
        if all(is_available(pod, found, history.now) for pod in pods):
            wanted = [uid(found)] * (found["spec"][POLICY]["whenDeleted"] == "Delete")
            owned = [owners(history.objects.get(CLAIMS, claim)) for pod in pods if pod for claim in claims(pod)]
            # A claim of a former pod is left to the garbage collector.
            lasting = [
                its for its in owned if all(history.objects.with_uid(f"{one['kind'].lower()}s", one["uid"]) for one in its)
            ]
            if any([owner["uid"] for owner in its] != wanted for its in lasting):
                return False
    return True


@on("controllerrevisions")
def used_revisions_stay(write: Write, history: History) -> Finding:
    """A StatefulSet or a DaemonSet deletes no revision that one of its pods has, or that its status names."""
    if not write.deletes:
        return None
    names = name(write.value), labels(write.value).get(REVISION)
    statuses = [found["status"] for found in history.versions("statefulsets", controller(write.value))] or [{}]
    is_named = all(name(write.value) in status.values() for status in statuses)
    return not is_named and any(
        all(labels(pod)[REVISION] not in names for pod in state.controlled("pods", controller(write.value)))
        for state in history.recent()
    )


# ---- DaemonSets


def target(pod: Object) -> str:
    """Return the node that the pod of a DaemonSet requires."""
    required = at(pod, "spec", "affinity", "nodeAffinity", "requiredDuringSchedulingIgnoredDuringExecution")
    return str(required["nodeSelectorTerms"][0]["matchFields"][0]["values"][0])


def _suits(node: Object | None, pod: Object, *effects: str) -> bool:
    """Whether a node has the labels that a pod selects, and no taint with these effects that it does not tolerate."""
    is_selected = node is not None and selects({"matchLabels": at(pod, "spec", "nodeSelector")}, labels(node))
    return is_selected and all(tolerations(pod, taint) for taint in taints(node, *effects))


def _suited(objects: Objects, pod: Object) -> set[str]:
    return {name(node) for node in objects.all("nodes") if _suits(node, pod, "NoSchedule", "NoExecute")}


def _limit(daemon_set: Object, limit: str, nodes: set[str]) -> int:
    return pods_of(_rolling(daemon_set).get(limit, 0), len(nodes), rounds_up=True)


@on("pods")
def one_daemon_per_node(write: Write, history: History) -> Finding:
    """A DaemonSet creates a pod for a node that suits it and has none, not even one that terminates. With maxSurge, so many
    nodes may have a new pod beside an available old one."""
    if write.actor != DAEMONS or not write.creates:
        return None
    pod, daemon_set = write.value, history.versions("daemonsets", controller(write.value))[-1]
    pods = history.objects.controlled("pods", uid(daemon_set))
    beside = [other for other in pods if target(other) == target(pod) and other is not pod and not has_ended(other)]
    new = [target(other) for other in pods if is_active(other) and image(other) == image(pod)]
    old = {target(other) for other in pods if is_available(other, daemon_set, history.now) and image(other) != image(pod)}

    def is_allowed(nodes: set[str]) -> bool:
        surge = _limit(daemon_set, "maxSurge", nodes)
        is_within = new.count(target(pod)) == 1 and (target(pod) not in old or len(old & {*new}) <= surge)
        return target(pod) in nodes and (is_within if surge else not beside)

    return any(is_allowed(_suited(state, pod)) for state in history.recent())


@on("pods")
def daemons_stay_available(write: Write, history: History) -> Finding:
    """A DaemonSet deletes an available pod only if its node no longer suits it, or to update it within maxUnavailable."""
    pod, versions = write.value, history.versions("daemonsets", controller(write.value))
    if write.actor != DAEMONS or not write.deletes or not is_available(write.old, versions[0], history.now):
        return None
    if not all(_suits(state.get("nodes", target(pod)), pod, "NoExecute") for state in history.recent()):
        return True
    pods, node = [*filter(is_active, history.objects.controlled("pods", controller(pod)))], target(pod)
    served = {target(other) for other in pods if is_available(other, versions[0], history.now)}

    def may_go(daemon_set: Object, nodes: set[str]) -> bool:
        wanted = image(daemon_set["spec"]["template"])
        # As in Kubernetes, the older of two outdated pods stays.
        is_spare = node in served or any(target(other) == node and image(other) != wanted for other in pods)
        is_within = len(nodes) - len(served & nodes if node in nodes else served) <= _limit(daemon_set, "maxUnavailable", nodes)
        return (
            daemon_set["spec"]["updateStrategy"]["type"] == "RollingUpdate" and image(pod) != wanted and (is_spare or is_within)
        )

    return any(may_go(found, _suited(state, pod)) for found in versions for state in history.recent())


@on("pods")
def new_daemons_stay(write: Write, history: History) -> Finding:
    """A DaemonSet deletes a pod of its present template, ready or not, only if that has ended or its node no longer suits it."""
    if write.actor != DAEMONS or not write.deletes:
        return None
    pod, versions = write.value, history.versions("daemonsets", controller(write.value))
    is_outdated = any(image(found["spec"]["template"]) != image(pod) for found in versions)
    return (
        is_outdated
        or has_ended(pod)
        or not all(_suits(state.get("nodes", target(pod)), pod, "NoExecute") for state in history.recent())
    )


@converged()
def suited_nodes_have_daemons(history: History) -> bool:
    """Each node that suits a DaemonSet has one of its pods."""
    objects = history.objects
    return all(
        _suited(objects, found["spec"]["template"]) <= {*map(target, objects.controlled("pods", uid(found)))}
        for found in objects.all("daemonsets")
    )


@converged()
def daemons_are_where_they_belong(history: History) -> bool:
    """No node has two pods of a DaemonSet, or one that does not select it or does not tolerate its NoExecute taints."""
    pods = [*filter(is_active, history.objects.all("pods"))]
    are_suited = all(_suits(history.objects.get("nodes", target(pod)), pod, "NoExecute") for pod in pods)
    return are_suited and len({*map(target, pods)}) == len(pods)
