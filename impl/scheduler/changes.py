"""Which changes of nodes and pods may make a rejected pod schedulable (kubernetes, pkg/scheduler/framework/events.go)."""

from functools import partial
from typing import Any

from kubeproof.impl.release import DEFAULT_RELEASE, Behaviour, Release
from kubeproof.impl.scheduler.framework import Change, ObjectInfo, Plugin, PodInfo
from kubeproof.impl.scheduler.plugins.inter_pod_affinity import InterPodAffinity

SPECIFIC_ABOUT_TAINTS = (
    "TaintToleration",
    "NodeUnschedulable",
    "PodTopologySpread",
    "NodeVolumeLimits",
    "SchedulingGates",
    "DefaultPreemption",
)
"""Plugins whose own hint decides also after a change of taints."""
ABOUT_NEIGHBOURS = ("InterPodAffinity", "PodTopologySpread")


def matters(change: Change) -> bool:
    """Whether plugins have to look at a change. Nodes and pods report their status all the time."""
    if change.old is None or change.new is None:
        return True
    read = {"nodes": _of_node, "pods": _of_pod}.get(change.resource)
    return read is None or read(change.old) != read(change.new)


def may_help(plugin: Plugin, pod: PodInfo, change: Change, release: Release = DEFAULT_RELEASE) -> bool:
    """Whether a plugin, which has rejected a pod, may accept it after a change.

    Changed taints help in any case, as a new node becomes ready by them (pkg/scheduler/scheduler.go, buildQueueingHintMap).
    """
    if plugin.name in ABOUT_NEIGHBOURS and _deletes_unbound_pod(change) and not release.has(Behaviour.DELETED_NOMINEES_REQUEUE):
        return False
    # Only this plugin's hints differ further between releases. Those of custom plugins take no such argument.
    hint = partial(plugin.queueing_hint, release=release) if type(plugin) is InterPodAffinity else plugin.queueing_hint
    return (plugin.name not in SPECIFIC_ABOUT_TAINTS and _has_new_taints(change)) or hint(pod, change)


def _deletes_unbound_pod(change: Change) -> bool:
    return change.new is None and isinstance(change.old, PodInfo) and not change.old.node_name


def _has_new_taints(change: Change) -> bool:
    """Also if the node is not cordoned any more."""
    if change.resource != "nodes" or change.old is None or change.new is None:
        return False
    before, after = change.old.spec, change.new.spec
    is_opened = bool(before.get("unschedulable")) and not after.get("unschedulable")
    return is_opened or (before.get("taints") or []) != (after.get("taints") or [])


def _of_node(node: ObjectInfo) -> Any:
    conditions = {each["type"]: each["status"] for each in node.status.get("conditions") or ()}
    return (
        node.labels,
        node.annotations,
        node.spec,
        node.status.get("allocatable"),
        node.status.get("declaredFeatures"),
        conditions,
    )


def _of_pod(pod: ObjectInfo) -> Any:
    containers = [
        (each.get("resources"), each.get("allocatedResources"))
        for field in ("initContainerStatuses", "containerStatuses")
        for each in pod.status.get(field) or ()
    ]
    return pod.labels, pod.annotations, pod.spec, pod.is_terminating, containers
