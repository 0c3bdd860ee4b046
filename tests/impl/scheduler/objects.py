"""Nodes and pods for tests, with room for two pods on a node."""

from kubeproof.impl.scheduler.framework import PodInfo, Snapshot, schedule
from kubeproof.impl.scheduler.plugins import DEFAULT_PROFILE

HOSTNAME, ZONE = "kubernetes.io/hostname", "topology.kubernetes.io/zone"
REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"


def node(name, zone="", cpu="2", labels=None, status=None, **spec):
    labels = {HOSTNAME: name} | ({ZONE: zone} if zone else {}) | (labels or {})
    return {
        "metadata": {"name": name, "labels": labels},
        "spec": spec,
        "status": {"allocatable": {"cpu": cpu, "memory": "8Gi", "pods": "10"}} | (status or {}),
    }


def pod(name, on="", cpu="1", app="", status=None, is_ending=False, namespace="default", **spec):
    metadata = {"name": name, "namespace": namespace, "uid": name, "labels": {"app": app} if app else {}}
    if is_ending:
        metadata["deletionTimestamp"] = "2026-01-01T00:00:00Z"
    containers = [{"name": "main", "resources": {"requests": {"cpu": cpu}}}]
    return {
        "metadata": metadata,
        "spec": {"containers": containers} | ({"nodeName": on} if on else {}) | spec,
        "status": status or {},
    }


def selecting(app):
    return {"matchLabels": {"app": app}}


def decide(new, lists, profile=DEFAULT_PROFILE, **options):
    """Schedule a pod in a cluster that is given as lists of objects by resource."""
    return schedule(profile, PodInfo(new), Snapshot.of_lists(lists), **options)
