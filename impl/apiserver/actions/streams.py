"""Subresources of pods that the API server passes on to the kubelet (kubernetes, pkg/registry/core/pod/strategy.go).

The reference runs no containers: their logs are empty, and nothing can be executed in them. `kubeproof serve` replaces these
two responses with those of a stand-in.
"""

from typing import Any

from kubeproof.impl.apiserver.actions.subresources import admitted
from kubeproof.impl.apiserver.context import Admission, Context
from kubeproof.impl.apiserver.errors import ApiError, bad_request, method_not_allowed
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.paths import Target
from kubeproof.impl.apiserver.storage import Operation
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.apiserver.writes import read

CONTAINERS = ("initContainers", "containers", "ephemeralContainers")
OPTIONS = {"attach": "PodAttachOptions", "exec": "PodExecOptions", "portforward": "PodPortForwardOptions"}
FLAGS = ("stdin", "stdout", "stderr", "tty")


def log(_admission: Admission, target: Target, request: Request, _context: Context) -> Operation[tuple[int, Any]]:
    """Answer a request to /log with a text. A pod without a node has none."""
    if request.method != "GET":
        raise method_not_allowed()
    pod = yield from read(target)
    _require_container(pod, request.query.get("container", ""))
    return (200, "") if pod["spec"].get("nodeName") else (204, None)


def stream(admission: Admission, target: Target, request: Request, context: Context) -> Operation[tuple[int, Any]]:
    """Reject a request to /attach, /exec or /portforward."""
    if request.method not in ("GET", "POST"):
        raise method_not_allowed()
    options = {"container": request.query.get("container"), "command": request.command} | {
        name: request.is_set(name) for name in FLAGS
    }
    given = {name: value for name, value in options.items() if value}
    yield from admitted(admission, target, {"kind": OPTIONS[target.subresource], "apiVersion": "v1", **given}, context)
    pod = yield from read(target)
    if target.subresource != "portforward":
        _require_container(pod, request.query.get("container", ""))
    if not pod["spec"].get("nodeName"):
        raise bad_request(f"pod {target.name} does not have a host assigned")
    raise ApiError(501, "NotImplemented", "the containers of this cluster do not run")


def _require_container(pod: Object, name: str) -> None:
    """Raise ApiError if the pod has no such container. It may be left out if there is only one."""
    names = [each["name"] for field in CONTAINERS for each in pod["spec"].get(field) or ()]
    if name and name not in names:
        raise bad_request(f"container {name} is not valid for pod {pod['metadata']['name']}")
    if not name and len(pod["spec"]["containers"]) > 1:
        message = f"a container name must be specified for pod {pod['metadata']['name']}, choose one of: [{' '.join(names)}]"
        raise bad_request(message)
