"""DefaultBinder: sends the binding to the API server."""

from kubeproof.impl.client.requests import PODS, create
from kubeproof.impl.scheduler.framework import Code, Plugin, PodInfo, Status, Work


class DefaultBinder(Plugin):
    """The API server gives a pod its node once. It does not check whether the node exists and has room."""

    name = "DefaultBinder"

    def bind(self, pod: PodInfo, node: str) -> Work:
        binding = {"metadata": {"name": pod.name, "uid": pod.uid}, "target": {"kind": "Node", "name": node}}
        response = yield create(f"{PODS.path(*pod.key)}/binding", binding)
        return None if response.code < 300 else Status(Code.ERROR, (response.body["message"],))
