"""Follows the objects that send requests to a Service: Ingresses, the routes of gateways and meshes, webhooks and monitors.

They have many schemas, but name their Service in few ways. It may come from elsewhere, so a name that leads nowhere is a risk.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.inputs.decoding import WEBHOOKS
from kubeproof.conformance.systems.kubernetes.inputs.documents import Key
from kubeproof.conformance.systems.kubernetes.inputs.fields import walk
from kubeproof.conformance.systems.kubernetes.inputs.files import Manifest, get_mapping
from kubeproof.conformance.systems.kubernetes.inputs.ownership import has_pods
from kubeproof.conformance.systems.kubernetes.manifests.app_version import AppVersion
from kubeproof.conformance.systems.kubernetes.manifests.resolving import are_similar
from kubeproof.conformance.systems.kubernetes.manifests.risks import Risk, locate, make_risk
from kubeproof.conformance.systems.kubernetes.objects.references import Ref

ROUTING = re.compile(
    r"(?:Ingress|Route(?:TCP|UDP)?|VirtualService|HTTPProxy|WebhookConfiguration|APIService|ResourceDefinition)$"
)
BACKENDS = ("service", "services", "backendRefs", "destination", "to")


class Backend(NamedTuple):
    """A Service that an object names at a path, with the name or number of its port."""

    keys: tuple[Key, ...]
    service: Ref
    port: object


def find_dead_ends(version: AppVersion, is_external: Callable[[Ref, Ref], bool]) -> Iterator[Risk]:
    """Yield a risk for each Service or port that an object names, and that the input should have but lacks."""
    for ref, manifest in version.unread.items():
        if "uid" in manifest.metadata:
            continue
        if ROUTING.search(ref.kind):
            for backend in list_backends(ref, manifest):
                if backend.service not in version.by_ref and is_external(backend.service, ref):
                    continue
                if problem := _explain_backend(version, backend):
                    yield make_risk(ref, locate(manifest.origin, *backend.keys), problem)
        elif ref.kind == "ServiceMonitor" and (problem := _explain_monitor(version, ref, manifest)):
            yield make_risk(ref, locate(manifest.origin, "spec"), problem)


def list_backends(ref: Ref, manifest: Manifest) -> Iterator[Backend]:
    """Yield the Services to which a route sends requests."""
    default_port = 443 if ref.kind in (*WEBHOOKS, "APIService", "CustomResourceDefinition") else None
    for keys, value in walk(manifest.value):
        field = keys[-2] if isinstance(keys[-1], int) else keys[-1]
        if field not in BACKENDS or not isinstance(value, dict) or value.get("kind", "Service") != "Service":
            continue
        address = re.fullmatch(r"([a-z0-9-]+)(?:\.([a-z0-9-]+)\.svc\b.*)?", str(value.get("name") or value.get("host")))
        port = value.get("port", default_port)
        if isinstance(port, dict):
            port = port.get("number") or port.get("name")
        if address and port != "use-annotation":  # With that, AWS's controller reads no Service.
            yield Backend(keys, Ref("Service", str(address[2] or value.get("namespace") or ref.namespace), address[1]), port)


def _explain_backend(version: AppVersion, backend: Backend) -> str:
    wanted = backend.service
    # Objects without a namespace may be applied to any.
    if service := version.by_ref.get(wanted) or version.by_ref.get(wanted._replace(namespace="default")):
        spec = service.value["spec"]
        known = [str(port.get(name)) for port in spec.get("ports", ()) for name in ("name", "port")]
        if backend.port is None or spec["type"] == "ExternalName" or str(backend.port) in known:
            return ""
        return f"it sends requests to the port {backend.port}, which {wanted} lacks"
    owners = [ref for ref, manifest in version.unread.items() if ref.kind not in ("Job", "Pod") and has_pods(manifest.value)]
    if any(owner.namespace == wanted.namespace for owner in owners):  # Their controllers create Services.
        return ""
    is_near = any(workload.namespace == wanted.namespace for workload in version.pod_labels)
    if is_near or any(are_similar(other.ref.name, wanted.name) for other in version.list_kind("Service")):
        return f"it sends requests to {wanted} in the namespace {wanted.namespace}, which the input lacks"
    return ""


def _explain_monitor(version: AppVersion, ref: Ref, manifest: Manifest) -> str:
    wanted = get_mapping(manifest.value, "spec", "selector", "matchLabels")
    services = version.list_kind("Service")
    selected = [found for found in services if wanted.items() <= found.value["metadata"].get("labels", {}).items()]
    if not selected:
        meant = [found.ref for found in services if are_similar(found.ref.name, ref.name)]
        return f"it does not select {meant[0]}, nor any other" if meant else ""
    known = [port.get("name") for found in selected for port in found.value["spec"].get("ports", ())]
    lacking = [value for keys, value in walk(manifest.value.get("spec")) if keys[-1] == "port" and value not in (None, *known)]
    return f"it scrapes the port {lacking[0]}, which {selected[0].ref} lacks" if lacking and wanted else ""
