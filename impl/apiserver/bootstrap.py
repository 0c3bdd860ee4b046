"""The start of an API server: it creates the first objects, if they are missing, and frees what a crash has left reserved."""

import json

from kubeproof.impl.apiserver.admission.service_addresses import repair
from kubeproof.impl.apiserver.context import Context
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.paths import Target
from kubeproof.impl.apiserver.registry.priority_class import SYSTEM
from kubeproof.impl.apiserver.registry.role import ROLES
from kubeproof.impl.apiserver.server import ApiServer
from kubeproof.impl.apiserver.settings import Settings
from kubeproof.impl.apiserver.storage import Operation
from kubeproof.impl.apiserver.strategy import Object

NAMESPACES = ("default", "kube-system", "kube-public", "kube-node-lease")
PRIORITIES = {
    "system-node-critical": "must not be moved from their current node.",
    "system-cluster-critical": "must run in the cluster, but can be moved to another node if necessary.",
}
OBJECTS: tuple[tuple[str, Object], ...] = (
    *[("/api/v1/namespaces", {"metadata": {"name": name}}) for name in NAMESPACES],
    *[
        (
            "/apis/scheduling.k8s.io/v1/priorityclasses",
            {"metadata": {"name": name}, "value": SYSTEM[name], "description": f"Used for system critical pods that {purpose}"},
        )
        for name, purpose in PRIORITIES.items()
    ],
)
"""Their addresses, and what is sent there."""


def bootstrap(server: ApiServer, context: Context) -> Operation[None]:
    """Prepare the store."""
    for path, value in (*OBJECTS, ("/api/v1/namespaces/default/services", _make_service(server.settings))):
        yield from server.handle(Request("POST", path, body=json.dumps(value).encode()), context)
    if server.access.authorization == "RBAC":
        yield from _restore_roles(server, context)
    yield from repair(context)


def _make_service(settings: Settings) -> Object:
    """Return the Service of the API servers, which has the first address of the range."""
    return {
        "metadata": {"name": "kubernetes", "labels": {"component": "apiserver", "provider": "kubernetes"}},
        "spec": {"clusterIP": str(settings.service_network[1]), "ports": [{"name": "https", "port": 443, "targetPort": 6443}]},
    }


def _restore_roles(server: ApiServer, context: Context) -> Operation[None]:
    """Create the built-in roles and bindings, and add what they have lost (component-helpers, auth/rbac/reconciliation)."""
    from kubeproof.impl.apiserver.authorization import built_in

    kinds = {kind.name: kind for kind in ROLES}
    for value in built_in.objects(server.settings.release):
        kind, name, namespace = kinds[value["kind"]], value["metadata"]["name"], value["metadata"].get("namespace", "")
        path = f"/apis/{kind.api_version}{namespace and f'/namespaces/{namespace}'}/{kind.plural}"
        present = server.caches.get(Target(kind, namespace, name).key)
        if present is None:
            yield from server.handle(Request("POST", path, body=json.dumps(value).encode()), context)
        elif (restored := built_in.restored(present, value)) != present:
            yield from server.handle(Request("PUT", f"{path}/{name}", body=json.dumps(restored).encode()), context)
