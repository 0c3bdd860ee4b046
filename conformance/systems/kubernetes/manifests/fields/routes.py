"""Follows the objects that send requests to a Service: Ingresses, the routes of gateways and meshes, webhooks and monitors.

They have many schemas, but name their Service in few ways. It may come from elsewhere, so its absence is a fact only if the
deployed version shows that the name resolved.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterator
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.inputs.decoding import WEBHOOKS, Found
from kubeproof.conformance.systems.kubernetes.inputs.documents import Key
from kubeproof.conformance.systems.kubernetes.inputs.fields import walk
from kubeproof.conformance.systems.kubernetes.inputs.files import Manifest, get_mapping
from kubeproof.conformance.systems.kubernetes.manifests.app_version import AppVersion
from kubeproof.conformance.systems.kubernetes.manifests.risks import NAMES_RESOLVE, Effect, Risk, locate, make_fact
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


def find_dead_ends(
    old: AppVersion | None, new: AppVersion, pruned: Collection[Ref], is_external: Callable[[Ref, Ref], bool]
) -> Iterator[Risk]:
    """Yield a risk for each Service or port that an object names, and that the input lacks."""
    for ref, manifest in new.unread.items():
        if "uid" in manifest.metadata or not ROUTING.search(ref.kind):
            continue
        for keys, wanted, port in list_backends(ref, manifest):
            if service := _find_service(new, wanted):
                if not _has_port(service, port):
                    text = f"it sends requests to the port {port}, which {wanted} lacks"
                    yield make_fact(NAMES_RESOLVE, ref, locate(manifest.origin, *keys), text, ("port", str(port)), wanted)
            elif not is_external(wanted, ref):
                location = locate(manifest.origin, *keys)
                text = f"it sends requests to {wanted} in the namespace {wanted.namespace}"
                if old and (cause := _explain_break(old, new, pruned, ref, wanted)):
                    yield make_fact(NAMES_RESOLVE, ref, location, f"{text}, {cause}", "lost backend", wanted)
                else:
                    yield Risk(ref, location, f"{text}, which the input lacks", "backend", Effect.REMARK, target=wanted)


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


def _find_service(version: AppVersion, wanted: Ref) -> Found | None:
    # Objects without a namespace may be applied to any.
    return version.by_ref.get(wanted) or version.by_ref.get(wanted._replace(namespace="default"))


def _has_port(service: Found, wanted: object) -> bool:
    spec = service.value["spec"]
    known = [str(port.get(name)) for port in spec.get("ports", ()) for name in ("name", "port")]
    return wanted is None or spec["type"] == "ExternalName" or str(wanted) in known


def _explain_break(old: AppVersion, new: AppVersion, pruned: Collection[Ref], route: Ref, wanted: Ref) -> str:
    """Return how a change has taken the Service from a route, or "" if the route had none that the input shows."""
    if service := _find_service(old, wanted):
        return "which the change removes" if service.ref in pruned else ""
    if route not in old.unread:
        return ""
    before = {backend.service for backend in list_backends(route, old.unread[route])}
    after = {backend.service for backend in list_backends(route, new.unread[route])}
    # If the former Service is removed as well, the route moves to a successor from elsewhere.
    replaced = [ref for ref in sorted(before - after) if _find_service(new, ref)]
    if replaced and wanted not in before:
        return f"which neither version has, instead of {replaced[0]}"
    return ""


def find_lacking_metrics_ports(version: AppVersion) -> Iterator[Risk]:
    """Yield a fact for each port that a ServiceMonitor names, and that the Services which it selects lack."""
    for ref, manifest in version.unread.items():
        if ref.kind == "ServiceMonitor" and "uid" not in manifest.metadata:
            yield from _check_monitor(version, ref, manifest)


def _check_monitor(version: AppVersion, ref: Ref, manifest: Manifest) -> Iterator[Risk]:
    wanted = get_mapping(manifest.value, "spec", "selector", "matchLabels")
    services = version.list_kind("Service")
    selected = [found for found in services if wanted.items() <= found.value["metadata"].get("labels", {}).items()]
    if not (wanted and selected):
        return
    known = [port.get("name") for found in selected for port in found.value["spec"].get("ports", ())]
    for keys, port in walk(manifest.value):
        if keys[-1] == "port" and port not in (None, *known):
            text = f"it scrapes the port {port}, which {selected[0].ref} lacks"
            yield make_fact(NAMES_RESOLVE, ref, locate(manifest.origin, *keys), text, ("port", str(port)))
