"""What the controller of a workload creates: pods from its template, and for a StatefulSet their claims."""

from __future__ import annotations

from kubeproof.conformance.schedule.objects import Found, Lists, kind_of
from kubeproof.impl.apiserver.strategy import Object

CREATORS = ("Deployment", "ReplicaSet", "StatefulSet", "ReplicationController", "Job", "CronJob")
"""Kinds whose objects have the template of a pod."""
CLAIMS = kind_of("persistentvolumeclaims")


def first_pod(workload: Found) -> Object:
    """The first pod of a workload, before admission."""
    kind, value = workload
    template = (value["spec"]["jobTemplate"] if kind.name == "CronJob" else value)["spec"]["template"]
    metadata = {**(template.get("metadata") or {}), "name": _pod_name(workload), "namespace": value["metadata"]["namespace"]}
    claimed = {
        each["metadata"].get("name"): {"persistentVolumeClaim": {"claimName": _claim_name(workload, each)}}
        for each in _claim_templates(workload)
    }
    volumes = [each for each in template["spec"].get("volumes") or () if each.get("name") not in claimed]
    volumes += [{"name": name, **source} for name, source in claimed.items()]
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": template["spec"] | {"volumes": volumes}}


def first_claims(workload: Found) -> list[Found]:
    """The claims that are created for the first pod."""
    namespace = workload.value["metadata"]["namespace"]
    return [
        Found(
            CLAIMS,
            {"metadata": {**each["metadata"], "name": _claim_name(workload, each), "namespace": namespace}, "spec": each["spec"]},
        )
        for each in _claim_templates(workload)
    ]


def missing_replicas(workload: Found, cluster: Lists) -> int:
    """How many more pods the workload wants than the cluster has. A Job gets its work done with one."""
    spec, namespace = workload.value["spec"], workload.value["metadata"]["namespace"]
    if "replicas" not in spec:
        return 1
    labels = (spec.get("selector") or {}).get("matchLabels") or spec["template"]["metadata"].get("labels") or {}
    placed = [
        each
        for each in cluster.get("pods", [])
        if each["metadata"]["namespace"] == namespace
        and labels.items() <= (each["metadata"].get("labels") or {}).items()
        and each["spec"].get("nodeName")
        and each.get("status", {}).get("phase") not in ("Succeeded", "Failed")
    ]
    return int(spec["replicas"]) - len(placed)


def _pod_name(workload: Found) -> str:
    value = workload.value
    name: str = value["metadata"].get("name") or value["metadata"]["generateName"].rstrip("-")
    return f"{name}-{(value['spec'].get('ordinals') or {}).get('start', 0)}" if _claim_templates(workload) else name


def _claim_templates(workload: Found) -> list[Object]:
    return workload.value["spec"].get("volumeClaimTemplates") or []


def _claim_name(workload: Found, template: Object) -> str:
    return f"{template['metadata'].get('name')}-{_pod_name(workload)}"
