"""Binding: a scheduler gives a pod its node (kubernetes, pkg/registry/core/pod/storage/storage.go)."""

from kubeproof.impl.apiserver import storage
from kubeproof.impl.apiserver.actions.subresources import CREATED, admitted, body_of
from kubeproof.impl.apiserver.bugs import Bugs
from kubeproof.impl.apiserver.context import Admission, Context
from kubeproof.impl.apiserver.errors import ApiError, bad_request, method_not_allowed
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.paths import Directory, Target
from kubeproof.impl.apiserver.registry.pod import POD
from kubeproof.impl.apiserver.registry.pod_binding import BINDING
from kubeproof.impl.apiserver.registry.pod_conditions import set_condition
from kubeproof.impl.apiserver.storage import NotFound, Operation, PreconditionFailed
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.apiserver.writes import conflict, read
from kubeproof.impl.release import Behaviour

SCHEDULED = {"type": "PodScheduled", "status": "True"}


def bind(admission: Admission, target: Target, request: Request, context: Context) -> Operation[tuple[int, Object]]:
    """Answer a request to /binding. A pod gets a node once."""
    if request.method != "POST":
        raise method_not_allowed()
    binding = body_of(request, target, BINDING, context)
    if binding["metadata"].get("name") != target.name:
        raise bad_request("name in URL does not match name in Binding object")
    yield from admitted(admission, target, binding, context)
    node = binding.get("target") or {}
    if node.get("kind") not in (None, "", "Node"):
        raise ApiError(500, "", f'target.kind: Unsupported value: "{node["kind"]}": supported values: "Node", "<empty>"')
    if not node.get("name"):
        raise ApiError(500, "", "target.name: Required value")
    while True:
        pod = yield from read(target)
        _require_free(pod, binding, target, context.bugs)
        if context.dry_run:
            return 201, CREATED
        try:
            yield from storage.replace(target.key, _bound(pod, binding, context), pod)
        except PreconditionFailed, NotFound:
            continue
        return 201, CREATED


def _require_free(pod: Object, binding: Object, target: Target, bugs: Bugs) -> None:
    name, metadata = target.name, pod["metadata"]
    for field, shown in (("uid", "UID"), ("resourceVersion", "ResourceVersion")):
        wanted = binding["metadata"].get(field)
        if wanted and wanted != metadata[field]:
            raise conflict(
                target, f"Precondition failed: {shown} in precondition: {wanted}, {shown} in object meta: {metadata[field]}"
            )
    if metadata.get("deletionTimestamp"):
        problem = f"pod {name} is being deleted, cannot be assigned to a host"
    elif (node := pod["spec"].get("nodeName")) and not bugs.bound_pods_bound_again:
        problem = f'pod {name} is already assigned to node "{node}"'
    elif pod["spec"].get("schedulingGates"):
        problem = f"pod {name} has non-empty .spec.schedulingGates"
    else:
        return
    message = f'Operation cannot be fulfilled on pods/binding "{name}": {problem}'
    raise ApiError(409, "Conflict", message, kind="pods/binding", name=name)


def _bound(pod: Object, binding: Object, context: Context) -> Object:
    """The pod on its node, with the labels and annotations of the binding."""
    given, metadata = binding["metadata"], dict(pod["metadata"])
    metadata["annotations"] = (metadata.get("annotations") or {}) | (given.get("annotations") or {})
    if context.settings.release.has(Behaviour.POD_TOPOLOGY_LABELS):
        metadata["labels"] = (metadata.get("labels") or {}) | (given.get("labels") or {})
    status = pod["status"] | {"conditions": list(pod["status"].get("conditions") or ())}
    if context.settings.release.has(Behaviour.BINDING_CLEARS_NOMINATION):
        status.pop("nominatedNodeName", None)
    set_condition(status, SCHEDULED, context.now)
    kept = {name: each for name, each in metadata.items() if each != {}}
    return pod | {"metadata": kept, "spec": pod["spec"] | {"nodeName": binding["target"]["name"]}, "status": status}


def bind_named(admission: Admission, target: Target, request: Request, context: Context) -> Operation[tuple[int, Object]]:
    """Answer a request to the old address, where only the body names the pod."""
    if request.method != "POST" or not target.is_collection:
        raise method_not_allowed()
    name = body_of(request, target, BINDING, context)["metadata"].get("name")
    pod = Directory([POD]).target(f"/api/v1/namespaces/{target.namespace}/pods/{name}/binding")
    if pod is None:
        raise bad_request("name in Binding object must be that of a pod")
    return (yield from bind(admission, pod, request, context))
