"""Finds the routes that a gateway or a mesh of the input would not serve, although their Services exist.

The rules are those of the Gateway API's conditions Accepted and ResolvedRefs, and of Istio's subsets.
"""

from __future__ import annotations

from collections.abc import Iterator
from fnmatch import fnmatchcase

from kubeproof.conformance.systems.kubernetes.inputs.fields import walk
from kubeproof.conformance.systems.kubernetes.inputs.files import Manifest, get_mapping, list_mappings, list_texts
from kubeproof.conformance.systems.kubernetes.inputs.selectors import read_label_selector
from kubeproof.conformance.systems.kubernetes.inputs.versions import get_api_group
from kubeproof.conformance.systems.kubernetes.manifests.app_version import AppVersion
from kubeproof.conformance.systems.kubernetes.manifests.fields.routes import list_backends
from kubeproof.conformance.systems.kubernetes.manifests.risks import NAMES_RESOLVE, Risk, locate, make_fact
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref

GATEWAY_API = "gateway.networking.k8s.io"
PROTOCOLS = {
    "HTTPRoute": ("HTTP", "HTTPS"),
    "GRPCRoute": ("HTTP", "HTTPS"),
    "TLSRoute": ("TLS",),
    "TCPRoute": ("TCP", "TLS"),
    "UDPRoute": ("UDP",),
}
"""The listeners to which each kind of route can attach."""


def find_unserved_routes(version: AppVersion) -> Iterator[Risk]:
    """Yield a risk for each route that no listener accepts, each reference without its grant, and each subset without pods."""
    for ref, manifest in version.unread.items():
        if "uid" in manifest.metadata:
            continue
        if get_api_group(manifest) == GATEWAY_API:
            yield from _check_parents(version, ref, manifest)
            yield from _check_grants(version, ref, manifest)
        elif ref.kind == "VirtualService":
            yield from _check_subsets(version, ref, manifest)


def _check_parents(version: AppVersion, ref: Ref, route: Manifest) -> Iterator[Risk]:
    for index, parent in enumerate(list_mappings(route.value, "spec", "parentRefs")):
        target = _resolve(parent, "Gateway", ref)
        if ref.kind not in PROTOCOLS or target not in version.unread:
            continue
        problems = []
        for listener in list_mappings(version.unread[target].value, "spec", "listeners"):
            if parent.get("sectionName") in (None, listener.get("name")) and parent.get("port") in (None, listener.get("port")):
                problems.append(_explain_refusal(version, ref, route, target, listener))
        if all(problems):
            text = f"no listener of {target} {problems[0] if problems else 'has its sectionName and port'}"
            yield make_fact(NAMES_RESOLVE, ref, locate(route.origin, "spec", "parentRefs", index), text, "listener", target)


def _resolve(reference: Json, default_kind: str, user: Ref) -> Ref:
    namespace = reference.get("namespace") or user.namespace
    return Ref(str(reference.get("kind", default_kind)), str(namespace), str(reference.get("name")))


def _explain_refusal(version: AppVersion, ref: Ref, route: Manifest, gateway: Ref, listener: Json) -> str:
    """Return what a listener fails to do for a route, or ""."""
    kinds = [entry.get("kind") for entry in list_mappings(listener, "allowedRoutes", "kinds")]
    if listener.get("protocol") not in PROTOCOLS[ref.kind] or (kinds and ref.kind not in kinds):
        return f"accepts the kind {ref.kind}"
    if not _allows_namespace(version, get_mapping(listener, "allowedRoutes", "namespaces"), gateway, ref.namespace):
        return f"allows routes of the namespace {ref.namespace} (allowedRoutes)"
    served = str(listener.get("hostname") or "*")
    hosts = list_texts(route.value, "spec", "hostnames") or ["*"]
    if not any(fnmatchcase(host, served) or fnmatchcase(served, host) or "${" in host + served for host in hosts):
        return f"serves the hostname {hosts[0]}"
    return ""


def _allows_namespace(version: AppVersion, allowed: Json, gateway: Ref, namespace: str) -> bool:
    if allowed.get("from") != "Selector":
        return allowed.get("from") == "All" or namespace == gateway.namespace
    given = version.providers.get(Ref("Namespace", "", namespace))
    if not given:
        return True
    labels = get_mapping(given[-1].metadata, "labels") | {"kubernetes.io/metadata.name": namespace}
    return read_label_selector(allowed.get("selector")).matches(labels)


def _check_grants(version: AppVersion, ref: Ref, manifest: Manifest) -> Iterator[Risk]:
    """Check the references to other namespaces. A grant is expected to come with its target, so the input must have that."""
    for keys, value in walk(manifest.value):
        if len(keys) < 2 or keys[-2] not in ("backendRefs", "certificateRefs"):
            continue
        target = _resolve(get_mapping(value), "Service" if keys[-2] == "backendRefs" else "Secret", ref)
        if target.namespace != ref.namespace and target in version.providers and not _is_granted(version, ref, target):
            text = f"no ReferenceGrant lets it use {target} of the namespace {target.namespace}"
            yield make_fact(NAMES_RESOLVE, ref, locate(manifest.origin, *keys), text, "grant", target)


def _is_granted(version: AppVersion, user: Ref, target: Ref) -> bool:
    for ref, grant in version.unread.items():
        if (ref.kind, ref.namespace) != ("ReferenceGrant", target.namespace):
            continue
        users = [(entry.get("kind"), entry.get("namespace")) for entry in list_mappings(grant.value, "spec", "from")]
        targets = [(entry.get("kind"), entry.get("name") or target.name) for entry in list_mappings(grant.value, "spec", "to")]
        if (user.kind, user.namespace) in users and (target.kind, target.name) in targets:
            return True
    return False


def _check_subsets(version: AppVersion, ref: Ref, route: Manifest) -> Iterator[Risk]:
    values = dict(walk(route.value))
    for keys, service, _ in list_backends(ref, route):
        name = values.get((*keys, "subset"))
        pods = [version.pod_labels[found.ref] for found in version.selected.get(service, ())]
        if not name or not pods or values.get((*keys[:-1], "weight")) == 0:
            continue
        selectors = [get_mapping(subset, "labels") for subset in _list_subsets(version, service) if subset.get("name") == name]
        if not any(selector.items() <= labels.items() for selector in selectors for labels in pods):
            problem = "selects no pod" if selectors else "no DestinationRule defines"
            text = f"it sends requests to the subset {name} of {service}, which {problem}"
            yield make_fact(NAMES_RESOLVE, ref, locate(route.origin, *keys), text, ("subset", str(name)), service)


def _list_subsets(version: AppVersion, service: Ref) -> Iterator[Json]:
    for ref, rule in version.unread.items():
        host = str(get_mapping(rule.value, "spec").get("host"))
        if ref.kind == "DestinationRule" and host.partition(".")[0] in (service.name, "*"):
            yield from list_mappings(rule.value, "spec", "subsets")
