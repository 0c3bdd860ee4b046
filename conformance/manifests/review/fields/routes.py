"""Follows the objects that send requests to a Service: Ingresses, the routes of gateways and meshes, webhooks and monitors.

They have many schemas, but name their Service in few ways. It may come from elsewhere, so its absence is a fact only if the
deployed version shows that the name resolved.
"""

import re
from collections.abc import Callable, Collection, Iterator
from typing import NamedTuple

from kubeproof.conformance.manifests.reading.app_version import AppVersion
from kubeproof.conformance.manifests.review.risks import NAMES_RESOLVE, Effect, Risk, locate, make_fact
from kubeproof.conformance.run.settings.names import join_names
from kubeproof.conformance.systems.kubernetes.inputs.applying.hooks import read_annotations
from kubeproof.conformance.systems.kubernetes.inputs.applying.selectors import (
    Target,
    read_host,
    read_label_selector,
    read_reference,
)
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import WEBHOOKS, Found
from kubeproof.conformance.systems.kubernetes.inputs.decoding.fields import walk
from kubeproof.conformance.systems.kubernetes.inputs.decoding.versions import get_api_group
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Key
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import Manifest, get_mapping, list_mappings, list_texts
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref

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
                if not _has_port(service, port, _list_port_fields(new, manifest)):
                    text = f"it sends requests to the port {port}, which {wanted} lacks{_name_ports(service)}"
                    fix = f"name a port of {wanted}, or add this one to it"
                    if meant := [each for each in _list_ports(service) if str(each.get("targetPort")) == str(port)]:
                        fix = f"write {meant[0]['port']}, the port of {wanted}, in place of its targetPort"
                    yield make_fact(
                        NAMES_RESOLVE, ref, locate(manifest.origin, *keys), text, ("port", str(port)), wanted, fix=fix
                    )
            elif not is_external(wanted, ref):
                location = locate(manifest.origin, *keys)
                text = f"it sends requests to {wanted} in the namespace {wanted.namespace}"
                if old and (cause := _explain_break(old, new, pruned, ref, wanted)):
                    fix = f"route to a Service that exists, or add {wanted}"
                    yield make_fact(NAMES_RESOLVE, ref, location, f"{text}, {cause}", "lost backend", wanted, fix=fix)
                else:
                    yield Risk(ref, location, f"{text}, which the input lacks", "backend", Effect.REMARK, target=wanted)


def list_backends(ref: Ref, manifest: Manifest) -> Iterator[Backend]:
    """Yield the Services to which a route sends requests."""
    default_port = 443 if ref.kind in (*WEBHOOKS, "APIService", "CustomResourceDefinition") else None
    for keys, value in walk(manifest.value):
        field = keys[-2] if isinstance(keys[-1], int) else keys[-1]
        if field not in BACKENDS or not isinstance(value, dict):
            continue
        group, named = read_reference(value, Target("", Ref("Service", ref.namespace, str(value.get("host")))))
        if group not in ("", "core") or named.kind != "Service":
            continue
        service = read_host(named.name, named.namespace)
        port = value.get("port", default_port)
        if isinstance(port, dict):
            port = port.get("number") or port.get("name")
        if service and port != "use-annotation":  # With that, AWS's controller reads no Service.
            yield Backend(keys, service, port)


def _find_service(version: AppVersion, wanted: Ref) -> Found | None:
    # Objects without a namespace may be applied to any.
    return version.by_ref.get(wanted) or version.by_ref.get(wanted._replace(namespace="default"))


def _list_port_fields(version: AppVersion, route: Manifest) -> tuple[str, ...]:
    """Return the fields by which a route can name a port. ingress-nginx also tries the target (`serviceEndpoints`)."""
    if route.value["kind"] == "Ingress" and "nginx" in _find_controller(version, route):
        return "name", "port", "targetPort"
    return "name", "port"


def _find_controller(version: AppVersion, ingress: Manifest) -> str:
    """Return the name of the controller of an Ingress, or that of its class if the input lacks the class."""
    name = get_mapping(ingress.value, "spec").get("ingressClassName")
    name = name or read_annotations(ingress.value).get("kubernetes.io/ingress.class")
    for ref, class_ in version.unread.items():
        if ref.kind == "IngressClass":
            is_default = read_annotations(class_.value).get("ingressclass.kubernetes.io/is-default-class") == "true"
            if ref.name == name or (is_default and not name):
                return str(get_mapping(class_.value, "spec").get("controller")).rpartition("/")[2]
    return str(name or "")


def _list_ports(service: Found) -> list[Json]:
    return [*service.value["spec"].get("ports", ())]


def _name_ports(service: Found) -> str:
    """Return the end of a sentence about a missing port, with the existing ones."""
    ports = [f"{port['port']} named {port['name']}" if port.get("name") else str(port["port"]) for port in _list_ports(service)]
    return f" (it has {join_names(ports) or 'none'})"


def _has_port(service: Found, wanted: object, fields: Collection[str]) -> bool:
    spec = service.value["spec"]
    known = [str(port.get(name)) for port in spec.get("ports", ()) for name in fields]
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
        if (get_api_group(manifest), ref.kind) == ("monitoring.coreos.com", "ServiceMonitor") and "uid" not in manifest.metadata:
            yield from _check_monitor(version, ref, manifest)


def _check_monitor(version: AppVersion, ref: Ref, manifest: Manifest) -> Iterator[Risk]:
    spec = get_mapping(manifest.value, "spec")
    selector = read_label_selector(spec.get("selector"))
    namespaces = list_texts(spec, "namespaceSelector", "matchNames") or [ref.namespace]
    selected = [found for found in version.list_kind("Service") if selector.matches(found.value["metadata"].get("labels", {}))]
    if not get_mapping(spec, "namespaceSelector").get("any"):
        selected = [found for found in selected if any(version.may_be_in(found.ref, name) for name in namespaces)]
    if not (selector.requirements and selected):  # A monitor of all Services is meant for those that have its port.
        return
    known = [port.get("name") for found in selected for port in found.value["spec"].get("ports", ())]
    for index, endpoint in enumerate(list_mappings(spec, "endpoints")):
        if (port := endpoint.get("port")) and port not in known:
            text = f"it scrapes the port {port}, which {selected[0].ref} lacks{_name_ports(selected[0])}"
            location = locate(manifest.origin, "spec", "endpoints", index, "port")
            fix = f"name a port of {selected[0].ref}, or give one of its ports this name"
            yield make_fact(NAMES_RESOLVE, ref, location, text, ("port", str(port)), fix=fix)
