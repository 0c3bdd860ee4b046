"""Explains the writes of kube-scheduler: bindings, reserved volumes, the conditions of waiting pods, and preemptions.

The key of a sync is the pod that a write is about. The logged write says which decision was made, and the reference's plugins
must reach that decision on one of the snapshots of snapshots.py. The requests are then those that the reference sends for it.

Any node that passes all filters explains a binding. Scores are not compared: they depend on the scheduler's configuration and on
its sample of nodes, which no log shows, and no guarantee depends on them.

A real scheduler may have further plugins or extenders, which can reject any node. So the only violations are a wrong binding,
and a write to fields that belong to the kubelet. A differing write is undecided if the pod uses another profile or claims
devices, or if the scheduler binds more than 25 pods a second.
"""

from collections.abc import Hashable, Iterable, Iterator
from functools import cache
from itertools import takewhile, zip_longest

from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.conformance.systems.kubernetes.objects.partial import STATUS, Field
from kubeproof.conformance.systems.kubernetes.objects.writes import SCHEDULER
from kubeproof.conformance.systems.kubernetes.write_validation.caches import Cache
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call
from kubeproof.conformance.systems.kubernetes.write_validation.store import Store
from kubeproof.conformance.systems.kubernetes.write_validation.subject import Attempt, Steps, Subject
from kubeproof.conformance.systems.kubernetes.write_validation.subjects.snapshots import (
    digest_node,
    digest_pod,
    find_reserved_claim,
    index_by_claim,
    index_decisions,
    list_orders,
    list_possible_nodes,
    list_snapshots,
)
from kubeproof.impl.client.controller import Controller, Watched
from kubeproof.impl.client.requests import NODES, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS, Object, Resource
from kubeproof.impl.client.times import seconds
from kubeproof.impl.client.view import Key, by_node
from kubeproof.impl.release import Behaviour, Release
from kubeproof.impl.scheduler.framework import (
    CycleState,
    Decision,
    ObjectInfo,
    PodInfo,
    Profile,
    Reserved,
    Snapshot,
    Status,
    schedule,
)
from kubeproof.impl.scheduler.framework.scheduling import NODES_MIN, filter_node, pre_filter
from kubeproof.impl.scheduler.plugins import DEFAULT_PROFILE
from kubeproof.impl.scheduler.plugins.claims import SELECTED_NODE, all_claim_names
from kubeproof.impl.scheduler.plugins.default_binder import DefaultBinder
from kubeproof.impl.scheduler.plugins.tolerations import strict_taints, untolerated
from kubeproof.impl.scheduler.plugins.volume_binding import VolumeBinding
from kubeproof.impl.scheduler.writes import Eviction, Report

NOMINATION = "nominatedNodeName"
CONDITION_ORDER = "$setElementOrder/conditions"
UNREACHABLE = {"key": "node.kubernetes.io/unreachable", "effect": "NoSchedule"}
DIGESTS = {PODS: digest_pod, NODES: digest_node}
BUSY_BINDINGS_PER_S = 25
"""Half of the scheduler's default rate limit. Near that, a request waits for any time after its decision."""
RETRY_AGES_S = range(0, 331, 30)
"""The queue may overlook a change that helps a pod, but retries it after five minutes, which it checks every 30 s."""


def _start(attempt: Attempt) -> Steps:
    value = attempt.view.get(PODS, attempt.key)
    if value is None:
        return
    pod = PodInfo(value)
    if not attempt.calls:
        yield from _send_overdue(attempt, pod)
        return
    call = attempt.calls[0]
    if call.method == "DELETE" or _find_condition(call.body, "DisruptionTarget"):
        yield from _evict(attempt, pod)
    elif _is_queued(pod):
        _note_limits(attempt, pod)
        if placement := _find_placement(attempt, pod):
            yield from _bind(attempt, pod, *placement)
        elif call.subresource == "binding":
            # Other nodes only show what the reference would do instead, so their gaps and versions cannot excuse this binding.
            view = attempt.view
            separate = Cache(view.store, view.release, view.namespace, view.since, view.until, {})
            yield from _reject(attempt._replace(view=separate), pod)
        else:
            yield from _reject(attempt, pod)
    elif pod.is_terminating and not pod.node_name and call.method == "PATCH":
        # A failure is reported on the latest version of the pod, which may have been deleted since the decision.
        yield from _reject(attempt, pod)


@cache
def _make_profile(release: Release) -> Profile:
    return DEFAULT_PROFILE._replace(release=release, pre_score=(), score=())


def _is_queued(pod: PodInfo) -> bool:
    return not (pod.node_name or pod.is_terminating or pod.has_ended or pod.spec.get("schedulingGates"))


def _note_limits(attempt: Attempt, pod: PodInfo) -> None:
    if pod.scheduler_name != DEFAULT_PROFILE.scheduler_name:
        attempt.view.note_lack(f"the plugins of the profile {pod.scheduler_name} are not known")
    lag_s = attempt.view.store.settings.lag_s
    if index_decisions(attempt.view.store).count_bindings(attempt.now - lag_s, attempt.now) > BUSY_BINDINGS_PER_S * lag_s:
        attempt.view.note_lack("the logs do not show how long the scheduler's rate limit has delayed the request")
    if pod.spec.get("resourceClaims"):
        attempt.view.note_lack("the reference does not allocate devices")


def _find_condition(value: object, type_: str) -> Object:
    """Return a condition of a pod or of a patch, or {}."""
    conditions = at(value, "status", "conditions") or ()
    return next((condition for condition in conditions if condition.get("type") == type_), {})


# ---- bindings


def _find_placement(attempt: Attempt, pod: PodInfo) -> tuple[str, Reserved] | None:
    """Return the node for which the logged write begins a binding, with its volumes, if the pod fits there."""
    call = attempt.calls[0]
    profile = _make_profile(attempt.view.release)
    if call.subresource == "binding" and _has_waited_for_volumes(attempt, pod):
        # The decision is explained with the reservation. The cluster may have changed since, and it is not made again.
        profile = profile._replace(pre_filter=(VolumeBinding(),), filter=(VolumeBinding(),))
    for node in _list_targets(attempt):
        for snapshot in list_snapshots(attempt, pod, node):
            reserved = _reserve(profile, pod, snapshot, node)
            if reserved is None:
                continue
            if call.method != "PUT" or any(info.key == call.key for _, info in reserved):
                return node, reserved
    return None


def _has_waited_for_volumes(attempt: Attempt, pod: PodInfo) -> bool:
    reservations = index_decisions(attempt.view.store).reservations
    calls = [call for name in all_claim_names(pod) for call in reservations.get((pod.namespace, name), ())]
    return any(seconds(pod.object["metadata"]["creationTimestamp"]) <= call.began < attempt.now for call in calls)


def _list_targets(attempt: Attempt) -> Iterator[str]:
    """Yield the nodes that the next logged writes may be meant for. The reservation of an existing volume names none."""
    for call in takewhile(lambda call: not _find_condition(call.body, "PodScheduled"), attempt.calls):
        paths = (("target", "name"), ("status", NOMINATION), ("metadata", "annotations", SELECTED_NODE))
        if node := next(filter(None, [at(call.body, *path) for path in paths]), None):
            yield node
            break
    if attempt.calls[0].resource == PERSISTENT_VOLUMES:
        yield from (value["metadata"]["name"] for value in attempt.view.all(NODES))


def _reserve(profile: Profile, pod: PodInfo, snapshot: Snapshot, name: str) -> Reserved | None:
    """Return the volumes and claims that a pod needs on a node, or None if it does not fit there."""
    state = CycleState(pod, snapshot, profile, lambda equal: equal[0])
    node = snapshot.nodes.get(name)
    if node is None or isinstance(pre_filter(state), Status) or filter_node(state, node):
        return None
    reserved = VolumeBinding().reserve(state, node)
    return None if isinstance(reserved, Status) else reserved


def _bind(attempt: Attempt, pod: PodInfo, node: str, reserved: Reserved) -> Steps:
    is_nominated = any(at(call.body, "status", NOMINATION) for call in attempt.calls[: len(reserved) + 1])
    if reserved and is_nominated and attempt.view.release.has(Behaviour.SLOW_BINDINGS_NOMINATED):
        yield from _send(Report(pod, nomination=node), attempt)
    failure = yield from VolumeBinding().pre_bind(pod, node, reserved)
    if not failure:
        yield from DefaultBinder().bind(pod, node)


def _send(work: Report | Eviction, attempt: Attempt) -> Steps:
    if isinstance(work, Report):
        work = work._replace(release=attempt.view.release)
    for request in work.requests(attempt.now):
        if (yield request).code >= 400:
            return


# ---- pods that wait


def _reject(attempt: Attempt, pod: PodInfo) -> Steps:
    """Report why a pod has no node. If it fits in every snapshot, bind it instead."""
    body = attempt.calls[0].body
    # A patch has only what has changed. The message is taken from it, since the reference would not repeat an equal one.
    condition = _find_condition(pod.object, "PodScheduled") | _find_condition(body, "PodScheduled")
    message = condition.get("message", "")
    nomination = (at(body, "status") or {}).get(NOMINATION, pod.nominated_node) or ""
    if condition.get("reason") == "SchedulerError":
        # Any binding can fail, and one that does not reach the API server is in no log.
        yield from _send(Report(pod, "SchedulerError", message, ""), attempt)
        return
    decision = None
    for snapshot in list_snapshots(attempt, pod):
        decision = schedule(_make_profile(attempt.view.release), pod, snapshot)
        if not decision.node and _may_nominate(decision, nomination):
            yield from _send(Report(pod, "Unschedulable", message, nomination), attempt)
            return
    assert decision
    if pod.nominated_node and _find_preemptor(attempt, pod):
        yield from _send(Report(pod, nomination=""), attempt)
    elif decision.node:
        yield from DefaultBinder().bind(pod, decision.node)
    else:
        yield from _send(Report(pod, "Unschedulable", message, _list_nominations(decision)[0]), attempt)


def _may_nominate(decision: Decision, node: str) -> bool:
    """Whether a rejected pod may be nominated for a node. The order of equal pods decides how many victims each node has."""
    if node in _list_nominations(decision):
        return True
    result = decision.post_filter
    if result is None or all(candidate.node != node for candidate in result.candidates):
        return False
    state = decision.state
    rivals = [candidate for candidate in result.candidates if candidate.node in (node, *result.best)]
    victims = [victim for rival in rivals for victim in rival.victims]
    orders = (ordered for victim in victims for ordered in list_orders(state.snapshot, victim))
    return any(node in _list_nominations(schedule(state.profile, state.pod, ordered)) for ordered in orders)


def _list_nominations(decision: Decision) -> list[str]:
    """Return the nodes for which a rejected pod may be nominated afterwards, with "" for none."""
    result = decision.post_filter
    if result is None or result.loses_nomination:
        return [""]
    if not result.chosen:
        return [decision.state.pod.nominated_node]
    if len(result.candidates) > NODES_MIN:  # The release compares only a random sample of them.
        return [candidate.node for candidate in result.candidates]
    return [*result.best]


# ---- preemption


def _evict(attempt: Attempt, victim: PodInfo) -> Steps:
    if preemptor := _find_earlier_preemptor(attempt, victim) or _find_preemptor(attempt, victim):
        cached = _find_assumed_version(attempt, victim)
        yield from _send(Eviction(preemptor, victim.node_name, (cached,), release=attempt.view.release), attempt)


def _find_assumed_version(attempt: Attempt, victim: PodInfo) -> PodInfo:
    """While a pod waits for its volumes, the scheduler ignores its updates. It then reports the generation of its decision."""
    logged = _find_condition(attempt.calls[0].body, "DisruptionTarget").get("observedGeneration")
    if victim.node_name or logged in (None, at(victim.object, "metadata", "generation")):
        return victim
    earlier = [
        version.value for version in attempt.view.store.list_versions(PODS, Key(*victim.key)) if version.began < attempt.now
    ]
    for pod in map(PodInfo, filter(None, earlier)):
        if pod.uid == victim.uid and _is_queued(pod) and at(pod.object, "metadata", "generation") == logged:
            return pod
    return victim


def _find_earlier_preemptor(attempt: Attempt, victim: PodInfo) -> PodInfo | None:
    """Try the cache from before the first recent victim of the node. The search would undo the other victims only one by one."""
    view = attempt.view
    start = index_decisions(view.store).find_first_eviction(victim.node_name, view.since)
    if start >= attempt.calls[0].began:
        return None
    earlier = Cache(view.store, view.release, view.namespace, view.since, start, DIGESTS)
    value = earlier.get(PODS, victim.key)
    return _find_preemptor(attempt._replace(view=earlier, now=start), PodInfo(value)) if value else None


def _find_preemptor(attempt: Attempt, pod: PodInfo) -> PodInfo | None:
    """Return a waiting pod whose preemption evicts a pod, or takes the node for which that is nominated."""
    view = attempt.view
    node = view.get(NODES, Key("", pod.node_name or pod.nominated_node))
    preemptors = []
    for waiting in map(index_decisions(view.store).parse_pod, view.select(PODS, by_node, "")):
        if waiting.priority > pod.priority and _is_queued(waiting):
            _note_limits(attempt, waiting)
            if node is None or list_possible_nodes(waiting, [ObjectInfo(node)]):
                preemptors.append(waiting)
    # Each gets its likeliest snapshot before any gets its second.
    for snapshots in zip_longest(*[list_snapshots(attempt, preemptor) for preemptor in preemptors]):
        for preemptor, snapshot in zip(preemptors, snapshots, strict=True):
            if snapshot and _may_displace(_make_profile(view.release), preemptor, snapshot, pod):
                return preemptor
    return None


def _may_displace(profile: Profile, preemptor: PodInfo, snapshot: Snapshot, pod: PodInfo) -> bool:
    for ordered in list_orders(snapshot, pod):
        decision = schedule(profile, preemptor, ordered)
        if _displaces(decision, pod):
            return True
        candidates = decision.post_filter.candidates if decision.post_filter else ()
        if all(candidate.node != pod.node_name for candidate in candidates):
            break  # The order decides who the victims are, but not whether any would help.
    return False


def _displaces(decision: Decision, pod: PodInfo) -> bool:
    if decision.post_filter is None:
        return False
    nodes = _list_nominations(decision)
    for candidate in decision.post_filter.candidates:
        is_victim = any(victim.key == pod.key for victim in candidate.victims)
        is_outranked = not pod.node_name and candidate.node == pod.nominated_node
        if candidate.node in nodes and (is_victim or is_outranked):
            return True
    return False


# ---- incomplete recordings


def _start_decided(attempt: Attempt) -> Steps:
    """Send the requests for the logged decision. Unseen pods may fill any node, and preempt or attract any pod."""
    value = attempt.view.get(PODS, attempt.key)
    call = attempt.calls[-1]
    if value is None or call.resource != PODS:
        return
    pod = PodInfo(value)
    _note_limits(attempt, pod)
    if call.subresource == "binding":
        node = at(call.body, "target", "name") or ""
        yield from DefaultBinder().bind(pod, node if _may_fit(attempt, pod, node) else "")
    elif _find_condition(call.body, "DisruptionTarget"):
        yield from _send(Eviction(pod, pod.node_name, (pod,), release=attempt.view.release), attempt)
    else:
        condition = _find_condition(value, "PodScheduled") | _find_condition(call.body, "PodScheduled")
        reason = "SchedulerError" if condition.get("reason") == "SchedulerError" else "Unschedulable"
        if not at(call.body, "status", "conditions"):
            reason = ""
        nomination = (at(call.body, "status") or {}).get(NOMINATION, pod.nominated_node) or ""
        if nomination not in ("", pod.nominated_node) and not _may_fit(attempt, pod, nomination):
            nomination = ""
        # The message counts the nodes by their reasons, so it may have changed. The reference would not repeat an equal one.
        yield from _send(Report(pod, reason, "unknown", nomination), attempt)


def _may_fit(attempt: Attempt, pod: PodInfo, name: str) -> bool:
    """Whether a pod would fit a node without other pods. A node without heartbeats is unreachable, if it exists."""
    store = attempt.view.store
    if store.is_silent(name) and not store.find_lack(attempt.now, pod.namespace):
        unreachable = ObjectInfo({"metadata": {"name": name}, "spec": {"taints": [UNREACHABLE]}})
        return not untolerated(pod, strict_taints(unreachable))
    if _has_waited_for_volumes(attempt, pod):
        return True
    node = attempt.view.get(NODES, Key("", name))
    return bool(node and list_possible_nodes(pod, [ObjectInfo(node)]))


# ---- writes that never came


def _send_overdue(attempt: Attempt, pod: PodInfo) -> Steps:
    """Send what a waiting pod is owed: the result of a first attempt, or a binding once it has fitted until a retry."""
    if not _is_queued(pod) or all_claim_names(pod):  # A pod may wait for its volumes for any time.
        return
    _note_limits(attempt, pod)
    is_new = _find_condition(pod.object, "PodScheduled").get("reason") in (None, "SchedulingGated")
    # A pod that has fitted ever since its rejection was rejected on a stale cache, and is retried when that catches up.
    versions = attempt.view.store.list_versions(PODS, attempt.key)
    reports = [version.ended for version in versions if version.call.sender == SCHEDULER and version.began < attempt.now]
    for age_s in (0,) if is_new else RETRY_AGES_S:
        node = _find_free_node(attempt, pod, max([attempt.now - age_s, *reports]))
        if not node:
            break
    if node:
        yield from DefaultBinder().bind(pod, node)
    elif is_new:
        yield from _send(Report(pod, "Unschedulable"), attempt)


def _find_free_node(attempt: Attempt, pod: PodInfo, time: float) -> str:
    """Return a node on which a pod has fitted at a time, or "". The view is a separate one, as other pods need not be at rest."""
    view = Cache(attempt.view.store, attempt.view.release, pod.namespace, time, time, DIGESTS)
    if at(view.get(PODS, pod.key), "metadata", "uid") != pod.uid:
        return ""
    node = ""
    for snapshot in list_snapshots(attempt._replace(view=view, now=time), pod):
        node = schedule(_make_profile(view.release), pod, snapshot).node
        if not node or view.lack or view.partial_lack:
            return ""
    return node


# ---- the subject


def _find_keys(call: Call, store: Store) -> Iterable[Hashable]:
    """Return the written pod, or the pods that use the claim which is reserved."""
    if call.resource == PODS:
        return [call.key]
    since = call.began - store.settings.longest_lag_s
    return store.select_keys(PODS, index_by_claim, find_reserved_claim(call), since, call.began)


def _list_irrelevant(call: Call, value: Object) -> list[Field]:
    """Return the status of the pod that a call binds. No filter reads it, so another one could only prevent the binding."""
    is_bound = call.subresource == "binding" and at(value, "metadata", "uid") == at(call.body, "metadata", "uid")
    return [STATUS] if is_bound and not PodInfo(value).has_ended else []


def _list_needed(call: Call, _store: Store) -> Iterator[tuple[Resource, Key]]:
    """Yield the node of a binding."""
    if call.subresource == "binding":
        yield NODES, Key("", str(at(call.body, "target", "name")))


def _state_doubt(call: Call) -> str:
    """Further plugins and extenders only reject more nodes. They excuse no binding, and no write to a kubelet's fields."""
    status = at(call.body, "status") or {}
    foreign = [name for name in status if name not in ("conditions", CONDITION_ORDER, NOMINATION)]
    if call.subresource == "binding" or (call.resource == PODS and foreign):
        return ""
    return "the scheduler may have further plugins or extenders"


def _do_nothing(*_arguments: object) -> Steps:
    yield from ()


OF_SCHEDULER = (
    Subject(
        SCHEDULER,
        _start,
        _find_keys,
        claims=lambda call: call.resource in (PODS, PERSISTENT_VOLUMES, PERSISTENT_VOLUME_CLAIMS),
        digests=DIGESTS,
        ignored=frozenset({CONDITION_ORDER}),
        list_irrelevant=_list_irrelevant,
        list_needed=_list_needed,
        doubt=_state_doubt,
        # The scheduler is no Controller. This says only that a pod's own change wakes it.
        watcher=Controller(SCHEDULER, (Watched(PODS),), _do_nothing),
        start_decided=_start_decided,
        cost=15,
        is_namespaced=False,
    ),
)
