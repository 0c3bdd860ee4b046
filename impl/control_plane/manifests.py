"""The objects with pods that people create."""

from collections.abc import Mapping

from kubeproof.impl.client.requests import Object

CPU = "1300m"
"""Three pods fit on a node: its room matters."""
STAYS_S = 12
"""Pods stay so long on a node that has fallen silent."""
SILENT = "node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable"
"""The taints of such a node."""


def replicated(name: str, replicas: int, pod: Object, labels: Mapping[str, str] | None = None) -> Object:
    """A Deployment, or a StatefulSet. Its pods have the label `app` with its name, unless others are given."""
    labels = {**(labels or {"app": name})}
    template = {"metadata": {"labels": labels}, "spec": pod}
    return {"metadata": {"name": name}, "spec": {"replicas": replicas, "selector": {"matchLabels": labels}, "template": template}}


def pod_spec(cpu: str = CPU, image: str = "app:1") -> Object:
    """The specification of a pod."""
    container = {"name": "main", "image": image, "resources": {"requests": {"cpu": cpu, "memory": "64Mi"}}}
    tolerations = [{"key": key, "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": STAYS_S} for key in SILENT]
    return {"containers": [container], "tolerations": tolerations}


def alone(application: str) -> Object:
    """The affinity of pods that run on different nodes."""
    term = {"labelSelector": {"matchLabels": {"app": application}}, "topologyKey": "kubernetes.io/hostname"}
    return {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}
