"""Follows a write of a controller to the write that called for it, as from a pod to its ReplicaSet and its Deployment.

No audit event names its cause. But a built-in controller has few reasons for a write, and each leaves evidence: an
ownerReference, a number of replicas, a taint. A write is a *cause* if the log has that evidence, and no other write has it too.
A write that only a name or the time connects is a *lead*, and so is all that lies behind a lead.
"""

from collections.abc import Callable, Iterable, Sequence
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.logs.story.lives import Life, LifeStep, Lives
from kubeproof.conformance.systems.kubernetes.logs.story.requests import (
    CLOCK_SKEW_S,
    ObjectName,
    read_condition,
    read_maps,
    read_number,
    read_text,
    read_time,
)
from kubeproof.conformance.systems.kubernetes.logs.story.workloads import REACTION_S, find_pending_changes
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, find_tolerations

LEAD_S = 900
"""How far back a lead may lie. By default, a pod tolerates an unreachable node for 300 s."""
MAX_LEADS = 3
NOMINATION_S = 5
"""The scheduler nominates a node while it deletes the victims, in either order."""
WORKLOADS = {
    "replicaset-controller": "replicasets",
    "replication-controller": "replicationcontrollers",
    "deployment-controller": "deployments",
    "statefulset-controller": "statefulsets",
    "daemon-set-controller": "daemonsets",
}
_USUAL_OWNERS = {
    "pods": ("replicasets", "statefulsets", "daemonsets", "jobs", "replicationcontrollers"),
    "replicasets": ("deployments",),
    "jobs": ("cronjobs",),
}


class Link(NamedTuple):
    """The cause of a step, or else its leads, the latest first."""

    cause: LifeStep | None = None
    leads: Sequence[LifeStep] = ()


class Chain(NamedTuple):
    """The causes of a step, each that of the one before it, and the leads for the last one."""

    causes: list[LifeStep]
    leads: list[LifeStep]


def trace_causes(step: LifeStep, lives: Lives) -> Chain:
    """Follow a step back as far as the log allows."""
    chain = Chain([], [])
    visited = {step}
    while True:
        link = _RULES.get(step.write.actor, _explain_client)(step, lives)
        found = [link.cause] if link.cause else link.leads
        found = [earlier for earlier in found if earlier not in visited]
        if not found:
            return chain
        if link.cause and not chain.leads:
            chain.causes.extend(found)
        else:
            chain.leads.extend(found)
        visited.update(found)
        step = found[0]


def _offer_leads(step: LifeStep, candidates: Iterable[LifeStep]) -> Link:
    """Return the last of the recent candidates of each sender."""
    latest: dict[str, LifeStep] = {}
    for other in sorted(candidates, key=lambda other: -other.write.began):
        if other.write.precedes(step.write) and step.write.began - other.write.ended < LEAD_S:
            latest.setdefault(other.write.actor, other)
    return Link(leads=[*latest.values()][:MAX_LEADS])


def _link_deletion(step: LifeStep, deleted: Life | None, *, is_shown: bool) -> Link:
    """Link a step to the deletion of another object. If it `is_shown`, the step is known to follow from that."""
    if deleted is None:
        return Link()
    deletion = deleted.find_deletion()
    if is_shown and deletion and deletion.write.precedes(step.write):
        return Link(deletion)
    return _offer_leads(step, deleted.list_deletions())


def _find_owners(step: LifeStep, lives: Lives) -> tuple[list[Life], bool]:
    """Return the owners that the log has, and whether it shows that these are all. Without bodies, only names suggest them."""
    if state := step.life.find_state(step.write):
        owners = [lives.find_owner(reference, step) for reference in read_maps(state, "metadata", "ownerReferences")]
        return [*filter(None, owners)], all(owners)
    resource, namespace, name = step.life.name
    prefix = name.rpartition("-")[0]
    names = [ObjectName(usual, namespace, prefix) for usual in _USUAL_OWNERS.get(resource, ()) if prefix]
    return [life for owner in names if (life := lives.find_at(owner, step.write)) and life.has_existed], False


def _find_node(step: LifeStep, lives: Lives) -> Life | None:
    node = step.life.node if step.life.name.resource == "pods" else ""
    return lives.find_at(ObjectName("nodes", "", node), step.write) if node else None


def _list_changes(life: Life | None, *paths: tuple[str, ...]) -> list[LifeStep]:
    """Return the writes that may have changed one of some fields."""
    found = []
    for change in life.list_done("change", "scale") if life else ():
        compared = change.compare()
        if compared is None or any(at(compared[0], *path) != at(compared[1], *path) for path in paths):
            found.append(change)
    return found


def _read_disruption(step: LifeStep) -> str:
    return read_text(read_condition(step.life.find_state(step.write), "DisruptionTarget"), "reason")


def _explain_workload(step: LifeStep, lives: Lives) -> Link:
    owners, is_shown = _find_owners(step, lives)
    resource = WORKLOADS[step.write.actor]
    name = step.life.name
    if resource == "statefulsets" and step.action == "create":
        namesakes = lives.list_named(name)
        replaced = namesakes[: namesakes.index(step.life)][-1:]
    else:
        replaced = []
    owner = next((owner for owner in owners if owner.name.resource == resource), None)
    has_ended = read_text(step.life.find_state(step.write), "status", "phase") in ("Failed", "Succeeded")
    if owner is None or has_ended:  # A pod that has ended is replaced whatever its owner wants.
        return Link()
    siblings = _list_pods(owner, lives) if name.resource == "pods" else []
    changes = find_pending_changes(owner, step, siblings)
    rivals: list[LifeStep] = []
    if resource == "daemonsets" and step.action == "delete":
        rivals = _list_changes(_find_node(step, lives), ("metadata", "labels"), ("spec", "taints"))
        rivals = [rival for rival in rivals if 0 < step.write.began - rival.write.began < REACTION_S]
    senders = {change.write.actor for change in changes}
    # Scalings by one sender add up, as those of an autoscaler do. Of a rollout and a scaling, either may be the cause.
    is_sole = len(changes) == 1 or (len(senders) == 1 and all(change.action == "scale" for change in changes))
    if is_shown and is_sole and all(changes.values()) and not rivals:
        return Link(next(iter(changes)))
    if step.action == "create":
        rivals = [deletion for life in replaced or siblings for deletion in life.list_deletions()]
    return _offer_leads(step, [*changes, *rivals])


def _list_pods(owner: Life, lives: Lives) -> list[Life]:
    """Return the pods that are named after a workload."""
    pods = lives.list_in_namespace("pods", owner.name.namespace, f"{owner.name.name}-")
    return [pod for pod in pods if pod.name.name.rpartition("-")[0] == owner.name.name]


def _explain_collection(step: LifeStep, lives: Lives) -> Link:
    """The garbage collector deletes an object once the last of its owners is deleted."""
    owners, is_shown = _find_owners(step, lives)
    links = [_link_deletion(step, owner, is_shown=is_shown) for owner in owners]
    causes = [link.cause for link in links if link.cause]
    if causes and len(causes) == len(owners):
        return Link(max(causes, key=lambda cause: cause.write.began))
    return _offer_leads(step, [deletion for owner in owners for deletion in owner.list_deletions()])


def _explain_namespace(step: LifeStep, lives: Lives) -> Link:
    namespace = lives.find_at(ObjectName("namespaces", "", step.life.name.namespace), step.write)
    return _link_deletion(step, namespace, is_shown=True)


def _explain_stranded_pod(step: LifeStep, lives: Lives) -> Link:
    """The pod garbage collector also deletes pods that have ended, but sets this reason only if the node is missing."""
    return _link_deletion(step, _find_node(step, lives), is_shown=_read_disruption(step) == "DeletionByPodGC")


def _explain_taint_eviction(step: LifeStep, lives: Lives) -> Link:
    node = _find_node(step, lives)
    if node is None:
        return Link()
    changes = [change for change in _list_changes(node, ("spec", "taints")) if change.write.precedes(step.write)]
    pod = step.life.find_state(step.write)
    taints = _list_evicting_taints(pod, node.find_state(step.write)) if pod else []
    if len(taints) == 1:
        for change in reversed(changes):
            if taints[0] not in read_maps(change.after, "spec", "taints"):
                break
            if _adds_taint(change, taints[0]):
                return Link(change)
    return _offer_leads(step, changes)


def _list_evicting_taints(pod: Object, node: Object) -> list[Object]:
    """Return the taints that a pod does not tolerate, or else those that it tolerates only for a while."""
    tolerant = {"spec": {"tolerations": read_maps(pod, "spec", "tolerations")}}
    immediate = []
    delayed = []
    for taint in read_maps(node, "spec", "taints"):
        if taint.get("effect") != "NoExecute" or "key" not in taint:
            continue
        tolerations = find_tolerations(tolerant, taint)
        if not tolerations:
            immediate.append(taint)
        elif any("tolerationSeconds" in toleration for toleration in tolerations):
            delayed.append(taint)
    return immediate or delayed


def _adds_taint(change: LifeStep, taint: Object) -> bool:
    """A patch repeats all taints of a node, so it takes the former state or the taint's own time to tell."""
    if change.before:
        return taint not in read_maps(change.before, "spec", "taints")
    added = read_time(taint, "timeAdded")
    return added is not None and abs(change.write.ended - added) < CLOCK_SKEW_S


def _explain_preemption(step: LifeStep, lives: Lives) -> Link:
    """The victim does not name the pod that takes its place. That pod gets the victim's node as its nominatedNodeName."""
    if step.action == "report":
        return Link(step.life.creation)
    node = step.life.node
    nominations = {
        life: report
        for name in sorted(lives.index.nominated)
        for life in lives.list_named(name)
        for report in reversed(life.list_done("report"))
        if report.write.actor == step.write.actor
        and at(report.write.sent, "status", "nominatedNodeName") == node
        and abs(report.write.ended - step.write.ended) < NOMINATION_S
    }
    found = [report for life, report in nominations.items() if life is not step.life]
    if len(found) == 1 and _read_disruption(step) == "PreemptionByScheduler":
        own = read_number(step.life.find_state(step.write), "spec", "priority") or 0
        other = read_number(found[0].after, "spec", "priority")
        if other is not None and other > own:
            return Link(found[0])
    return Link(leads=found[:MAX_LEADS])


def _explain_autoscaling(step: LifeStep, lives: Lives) -> Link:
    """No log has the metrics. So the author of an HPA is the cause only if the replicas were outside of its new range."""
    target = step.life.name
    replicas = read_number(step.before, "spec", "replicas")
    leads = []
    for autoscaler in lives.list_in_namespace("horizontalpodautoscalers", target.namespace):
        spec = at(autoscaler.find_state(step.write), "spec")
        edits = autoscaler.list_done("create") + _list_changes(autoscaler, ("spec", "minReplicas"), ("spec", "maxReplicas"))
        edits = [edit for edit in edits if edit.write.precedes(step.write)]
        resource = f"{read_text(spec, 'scaleTargetRef', 'kind').lower()}s"
        if spec is None and autoscaler.name.name == target.name:
            leads += edits
        elif edits and (resource, at(spec, "scaleTargetRef", "name")) == (target.resource, target.name):
            edit = edits[-1]
            had_replicas = read_number(step.life.find_state(edit.write), "spec", "replicas") == replicas
            is_new = step.write.began - edit.write.ended < REACTION_S and (edit.action == "create" or edit.compare())
            allowed = range(read_number(spec, "minReplicas") or 1, (read_number(spec, "maxReplicas") or 0) + 1)
            if replicas and had_replicas and is_new and replicas not in allowed:
                return Link(edit)
            leads += edits
    return _offer_leads(step, leads)


def _explain_client(step: LifeStep, lives: Lives) -> Link:
    """Nothing is known of the reasons of other clients. But a drain starts at the node, and an operator follows an owner."""
    write = step.write
    leads = []
    if write.is_deletion:
        changes = _list_changes(_find_node(step, lives), ("spec", "unschedulable"), ("spec", "taints"))
        leads += [change for change in changes if change.write.actor == write.actor]
    if write.user.startswith("system:") and step.action != "evict":
        for owner in _find_owners(step, lives)[0]:
            if owner.name.resource not in WORKLOADS.values():
                leads += owner.list_done("create", "delete") + _list_changes(owner, ("spec",))
    return _offer_leads(step, leads)


_RULES: dict[str, Callable[[LifeStep, Lives], Link]] = {
    **dict.fromkeys(WORKLOADS, _explain_workload),
    "generic-garbage-collector": _explain_collection,
    "namespace-controller": _explain_namespace,
    "pod-garbage-collector": _explain_stranded_pod,
    "node-controller": _explain_taint_eviction,  # The taint eviction controller still uses this account.
    "taint-eviction-controller": _explain_taint_eviction,
    "kube-scheduler": _explain_preemption,
    "horizontal-pod-autoscaler": _explain_autoscaling,
}
