"""The node of a binding, and the object of a deletion. Unseen objects may rule out more choices, but allow none of these."""

from collections.abc import Iterator
from math import inf

from kubeproof.conformance.systems.kubernetes.objects.fields import at, items
from kubeproof.conformance.systems.kubernetes.objects.partial import CONDITIONS, DELETION, LABELS, NODE_NAME, OWNERS, SPEC
from kubeproof.conformance.systems.kubernetes.write_validation.accounts import Bound, Difference
from kubeproof.conformance.systems.kubernetes.write_validation.fields.evidence import Evidence, Undetermined
from kubeproof.conformance.systems.kubernetes.write_validation.subjects.snapshots import list_possible_nodes
from kubeproof.impl.client.requests import NODES, PODS, Object, Resource
from kubeproof.impl.client.times import seconds
from kubeproof.impl.client.view import Key
from kubeproof.impl.controllers.kinds import BY_NAME
from kubeproof.impl.controllers.node_taints import taints_of
from kubeproof.impl.controllers.pods import condition, is_deleted
from kubeproof.impl.scheduler.framework import ObjectInfo, PodInfo
from kubeproof.impl.scheduler.plugins import DEFAULT_PROFILE
from kubeproof.impl.scheduler.plugins.node_selectors import required_nodes

NO_REQUESTS: Object = {"containers": [], "initContainers": [], "overhead": {}, "resources": {}}
TARGET = ("target", "name")
DISRUPTION = "DisruptionTarget"
STORING_S = 35
"""An object is stored at most so long after its creationTimestamp, which is rounded down (requestTimeoutUpperBound)."""


def check_node(evidence: Evidence) -> Iterator[Difference]:
    """Check that a pod would fit its node if that were empty: by its name, by its labels, and by all else."""
    call = evidence.call
    name = at(call.body, *TARGET)
    pod = _find_bound_pod(evidence)
    required = required_nodes(pod)
    unselected = Difference(TARGET, name, Bound("a node that the pod selects"))
    if required and required.terms and not any(term.fields.matches({"metadata.name": name}) for term in required.terms):
        yield unselected
        return
    # Volumes and rate limits delay a binding for any time, so only the creation of the pod bounds that of the decision.
    evidence = evidence.backdate(seconds(pod.object["metadata"]["creationTimestamp"]))
    nodes = [*filter(None, evidence.list_states(NODES, Key("", name), LABELS))]
    if not nodes:
        yield Difference(TARGET, name, Bound("a node that exists"))
    elif required and not any(required.matches(ObjectInfo(node)) for node in nodes):
        yield unselected
    else:
        nodes = evidence.list_values(NODES, Key("", name), LABELS, SPEC, ("status", "allocatable"))
        pods = evidence.list_values(PODS, call.key, ("spec", "tolerations"), ("spec", "containers"), uid=pod.uid)
        if (NODES, "status") not in evidence.store.written:
            # The policy may omit the kubelet's reports of further capacity, so the pod's requests prove nothing.
            pods = [state | {"spec": state["spec"] | NO_REQUESTS} for state in pods]
        if not any(list_possible_nodes(PodInfo(state), [ObjectInfo(node)]) for state in pods for node in nodes):
            yield Difference(TARGET, name, Bound("a node that the pod fits"))


def _find_bound_pod(evidence: Evidence) -> PodInfo:
    """Return a state of the pod without scheduling gates, from which on its choice of nodes is immutable."""
    call = evidence.call
    for pod in map(PodInfo, evidence.list_shown(PODS, call.key)):
        is_default = pod.scheduler_name == DEFAULT_PROFILE.scheduler_name
        if is_default and pod.uid == at(call.body, "metadata", "uid") and not pod.spec.get("schedulingGates"):
            return pod
    raise Undetermined


def check_garbage(evidence: Evidence) -> Iterator[Difference]:
    """Check that a collected object has had owners, and that none of them was left."""
    call = evidence.call
    # The collector reads the object itself just before, and no cache (attemptToDeleteItem). A precondition rules out a race.
    is_as_read = (call.base or evidence.is_presumed) and at(call.response, *OWNERS)
    values = [call.response] if call.response and is_as_read else _list_deleted(evidence)
    references = [items(value, *OWNERS) for value in values]
    if all(not owners or any(has_stayed(evidence, owner) for owner in owners) for owners in references):
        yield Difference(OWNERS, _name_owners(values[0]), Bound("only owners that are deleted"))


def check_orphaned(evidence: Evidence) -> Iterator[Difference]:
    """Check that the node of a pod may have been absent when the pod garbage collector marked the pod for that reason.

    The collector lists the pods, and then reads each missing node itself, and no cache (gcOrphaned).
    """
    call = evidence.call
    pod = call.response
    name = at(pod, *NODE_NAME)
    is_marked = any(mark.get("reason") == "DeletionByPodGC" for mark in items(call.body, *CONDITIONS))
    # Without the uid, the patch may have been meant for a predecessor on another node.
    if not (pod and name and is_marked) or at(call.body, "metadata", "uid") != pod["metadata"]["uid"]:
        raise Undetermined
    decided = max(seconds(pod["metadata"]["creationTimestamp"]) - evidence.store.settings.lag_s, _bound_sweep(evidence))
    for node in evidence.list_later(NODES, Key("", name)):
        created = node["metadata"]["creationTimestamp"]
        if seconds(created) + STORING_S < decided:
            yield Difference(NODE_NAME, name, Bound(f"a deleted node, and not one that has existed since {created}"))


def _bound_sweep(evidence: Evidence) -> float:
    """Return a time before the decision on a sweep of pods, or -inf if the logs may lack the start of the sweep."""
    store = evidence.store
    call = evidence.call
    began = store.get_decision_time(call)
    start = store.start if began == call.began else max(store.start, store.calls[0].ended)  # A segment may cut it, too.
    if began < start + store.settings.lag_s or store.find_lack(began, call.key.namespace) or store.has_unbounded_lag(began):
        return -inf
    return _backdate_eviction(evidence).since


def check_taint(evidence: Evidence) -> Iterator[Difference]:
    """Check that the node of an evicted pod has had a taint that evicts. The node of a pod never changes."""
    pod = _get_evicted(evidence)
    if condition(pod, DISRUPTION) and not evidence.list_earlier():
        raise Undetermined  # The eviction may have started at any time before the logs.
    evidence = _backdate_eviction(evidence)
    if seconds(pod["metadata"]["creationTimestamp"]) + 1 >= evidence.since:
        raise Undetermined  # It goes by the name, which a pod on another node may have had.
    name = at(pod, *NODE_NAME)
    if not any(taints_of(node, "NoExecute") for node in evidence.list_values(NODES, Key("", name), SPEC)):
        yield Difference(NODE_NAME, name, Bound("a node with a taint NoExecute"))


def check_marked(evidence: Evidence) -> Iterator[Difference]:
    """Check that an evicted pod has got the condition that precedes its deletion (addConditionAndDeletePod).

    Another write of the status may have removed it in between, or a successor may have taken the name.
    """
    call = evidence.call
    pod = _get_evicted(evidence)
    if condition(pod, DISRUPTION) or evidence.list_earlier():
        return
    is_old = seconds(pod["metadata"]["creationTimestamp"]) < call.began - evidence.store.settings.longest_lag_s
    # A client that replaces all conditions also removes that of the binding.
    if evidence.is_presumed and is_old and condition(pod, "PodScheduled"):
        states = evidence.list_shown(PODS, call.key)
    else:
        states = _backdate_eviction(evidence).list_values(PODS, call.key, CONDITIONS)
    if not any(condition(state, DISRUPTION) for state in states):
        yield Difference((*CONDITIONS, f"[{DISRUPTION}]"), None, Bound("this condition first"))


def _backdate_eviction(evidence: Evidence) -> Evidence:
    """Return the evidence since the earliest start of an eviction. Each of its requests waits for a rate limit that all share."""
    store = evidence.store
    first = min(map(store.get_decision_time, [*evidence.list_earlier(), evidence.call]))
    return evidence.backdate(first - store.settings.longest_lag_s)


def _get_evicted(evidence: Evidence) -> Object:
    """Return the pod in the response to its deletion, which may be its first appearance in the logs."""
    pod = evidence.call.response
    if not pod or not at(pod, *NODE_NAME) or not at(pod, *CONDITIONS):
        raise Undetermined
    return pod


def check_own(resource: Resource, evidence: Evidence) -> Iterator[Difference]:
    """Check that a workload's controller updates or deletes an object of such a workload."""
    values = _list_deleted(evidence)
    owners = [owner for value in values for owner in items(value, *OWNERS)]
    if all(f"{owner['kind'].lower()}s" != resource.plural for owner in owners):
        yield Difference(OWNERS, _name_owners(values[0]), Bound(f"an owner among the {resource.plural}"))


def _list_deleted(evidence: Evidence) -> list[Object]:
    call = evidence.call
    if not evidence.store.has_owners:
        raise Undetermined
    return evidence.list_values(call.resource, call.key, OWNERS, uid=at(call.body, "preconditions", "uid") or "")


def _name_owners(value: Object) -> list[str] | None:
    return [f"{owner['kind']} {owner['name']}" for owner in items(value, *OWNERS)] or None


def has_stayed(evidence: Evidence, owner: Object, *, must_reappear: bool = False) -> bool:
    """Whether an owner was not deleted before the write. A deletion is final, so any later state proves that.

    For an owner that `must_reappear`, only such a state or a snapshot is proof, and not the lack of a logged deletion.
    """
    call = evidence.call
    kind = BY_NAME.get((owner["apiVersion"], owner["kind"]))
    if kind is None or evidence.store.settings.lack:
        return False
    key = Key(call.key.namespace if kind.is_namespaced else "", owner["name"])

    def is_intact(state: Object | None) -> bool:
        return state is not None and state["metadata"]["uid"] == owner["uid"] and not is_deleted(state)

    versions = evidence.store.list_versions(kind.resource, key)
    derived = [version.value for version in versions if version.began > call.ended and not version.lack]
    if any(map(is_intact, [*derived, *evidence.list_later(kind.resource, key)])):
        return True
    is_lost = must_reappear and not evidence.is_unchanged(kind.resource, key)
    if not evidence.is_presumed and (is_lost or evidence.store.settings.filter.find_hidden_deletion([owner["uid"]], call.began)):
        return False
    return all(map(is_intact, evidence.list_states(kind.resource, key, DELETION)))
