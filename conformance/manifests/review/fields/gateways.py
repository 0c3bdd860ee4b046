"""Finds the routes that a gateway or a mesh of the input would not serve, although their Services exist.

The rules are those of the Gateway API's conditions Accepted and ResolvedRefs, and of Istio's subsets.
"""

from collections.abc import Iterator

from kubeproof.conformance.manifests.reading.app_version import AppVersion
from kubeproof.conformance.manifests.review.fields.routes import list_backends
from kubeproof.conformance.manifests.review.risks import NAMES_RESOLVE, Effect, Risk, locate, make_fact
from kubeproof.conformance.systems.kubernetes.inputs.applying.selectors import (
    Target,
    covers_host,
    may_select,
    read_host,
    read_label_selector,
    read_reference,
)
from kubeproof.conformance.systems.kubernetes.inputs.decoding.fields import walk
from kubeproof.conformance.systems.kubernetes.inputs.decoding.versions import get_api_group
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import Manifest, get_mapping, list_mappings, list_texts
from kubeproof.conformance.systems.kubernetes.invariants.invariant import ADDED_LABELS
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref

GATEWAY_API = "gateway.networking.k8s.io"
ISTIO = "networking.istio.io"
ISTIO_LABELS = (
    "topology.istio.io/",
    "topology.kubernetes.io/",
    "kubernetes.io/hostname",
    "security.istio.io/",
    "service.istio.io/",
)
"""The starts of the labels that Istio adds to an endpoint (`AugmentLabels`), or to a pod with its sidecar."""
PROTOCOLS = {
    "HTTPRoute": ("HTTP", "HTTPS"),
    "GRPCRoute": ("HTTP", "HTTPS"),
    "TLSRoute": ("TLS",),
    "TCPRoute": ("TCP", "TLS"),
    "UDPRoute": ("UDP",),
}
"""The listeners to which each kind of route can attach."""


def find_unserved_routes(version: AppVersion, old: AppVersion | None = None) -> Iterator[Risk]:
    """Yield a risk for each route that no listener accepts, each reference without its grant, and each subset without pods."""
    for ref, manifest in version.unread.items():
        if "uid" in manifest.metadata:
            continue
        if get_api_group(manifest) == GATEWAY_API:
            yield from _check_parents(version, ref, manifest)
            yield from _check_grants(version, ref, manifest)
        elif (get_api_group(manifest), ref.kind) == (ISTIO, "VirtualService"):
            yield from _check_subsets(version, old or version, ref, manifest)


def _check_parents(version: AppVersion, ref: Ref, route: Manifest) -> Iterator[Risk]:
    for index, parent in enumerate(list_mappings(route.value, "spec", "parentRefs")):
        group, target = read_reference(parent, Target(GATEWAY_API, Ref("Gateway", ref.namespace, "")))
        gateway = dict(_list_objects(version, group, target.kind)).get(target)
        if ref.kind not in PROTOCOLS or not gateway or not group.startswith("gateway.networking."):
            continue
        problems = []
        for listener in list_mappings(gateway.value, "spec", "listeners"):
            if parent.get("sectionName") in (None, listener.get("name")) and parent.get("port") in (None, listener.get("port")):
                problems.append(_explain_refusal(version, ref, route, target, listener))
        if all(problems):
            text = f"no listener of {target} {problems[0] if problems else 'has its sectionName and port'}"
            code = "listener", str(parent.get("sectionName")), str(parent.get("port"))
            fix = "name a listener that accepts this route, or change the listener"
            yield make_fact(NAMES_RESOLVE, ref, locate(route.origin, "spec", "parentRefs", index), text, code, target, fix=fix)


def _list_objects(version: AppVersion, group: str, kind: str) -> list[tuple[Ref, Manifest]]:
    return [(ref, manifest) for ref, manifest in version.given if ref.kind == kind and get_api_group(manifest) == group]


def _explain_refusal(version: AppVersion, ref: Ref, route: Manifest, gateway: Ref, listener: Json) -> str:
    """Return what a listener fails to do for a route, or ""."""
    own = Target(GATEWAY_API, ref)
    kinds = [read_reference(entry, own) for entry in list_mappings(listener, "allowedRoutes", "kinds")]
    if listener.get("protocol") not in PROTOCOLS[ref.kind] or (kinds and own not in kinds):
        return f"accepts the kind {ref.kind}"
    if not _allows_namespace(version, get_mapping(listener, "allowedRoutes", "namespaces"), gateway, ref.namespace):
        return f"allows routes of the namespace {ref.namespace} (allowedRoutes)"
    served = str(listener.get("hostname") or "*")
    hosts = list_texts(route.value, "spec", "hostnames") or ["*"]
    if not any(covers_host(host, served) or covers_host(served, host) or "${" in host + served for host in hosts):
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
        kind = "Service" if keys[-2] == "backendRefs" else "Secret"
        named = read_reference(get_mapping(value), Target("", Ref(kind, ref.namespace, "")))
        target = named.ref
        if (
            target.namespace != ref.namespace
            and target in version.providers
            and not _is_granted(version, Target(GATEWAY_API, ref), named)
        ):
            text = f"no ReferenceGrant lets it use {target} of the namespace {target.namespace}"
            fix = f"add a ReferenceGrant for it in the namespace {target.namespace}"
            yield make_fact(NAMES_RESOLVE, ref, locate(manifest.origin, *keys), text, "grant", target, fix=fix)


def _is_granted(version: AppVersion, user: Target, target: Target) -> bool:
    """Whether a grant names both sides with their groups. One without the name of a target covers all."""
    for ref, grant in _list_objects(version, GATEWAY_API, "ReferenceGrant"):
        users = [
            read_reference(entry, Target("", Ref("", "", user.ref.name))) for entry in list_mappings(grant.value, "spec", "from")
        ]
        default = Target("", Ref("", ref.namespace, target.ref.name))
        targets = [read_reference(entry, default) for entry in list_mappings(grant.value, "spec", "to")]
        if user in users and target in targets:
            return True
    return False


def _check_subsets(version: AppVersion, old: AppVersion, ref: Ref, route: Manifest) -> Iterator[Risk]:
    values = dict(walk(route.value))
    for keys, service, _ in list_backends(ref, route):
        name = values.get((*keys, "subset"))
        pods = [version.pod_labels[found.ref] for found in version.selected.get(service, ())]
        if not name or not pods or values.get((*keys[:-1], "weight")) == 0:
            continue
        subsets = [*_list_subsets(version, service)]
        selectors = [
            read_label_selector({"matchLabels": get_mapping(each, "labels")}) for each in subsets if each.get("name") == name
        ]
        if any(may_select(selector, labels, _is_added) for selector in selectors for labels in pods):
            continue
        location = locate(route.origin, *keys)
        text = f"it sends requests to the subset {name} of {service}, which"
        if selectors:
            fix = "give the subset the labels of some pods, or route to another subset"
            yield make_fact(NAMES_RESOLVE, ref, location, f"{text} selects no pod", ("empty subset", str(name)), service, fix=fix)
        elif subsets or any(_list_subsets(old, service)):
            fix = "define the subset in a DestinationRule, or route to another subset"
            yield make_fact(
                NAMES_RESOLVE, ref, location, f"{text} no DestinationRule defines", ("subset", str(name)), service, fix=fix
            )
        else:  # The rule may come from elsewhere.
            yield Risk(ref, location, f"{text} the input does not define", ("subset", str(name)), Effect.WARNING, target=service)


def _is_added(label: str) -> bool:
    return label.startswith(ISTIO_LABELS) or label.endswith(ADDED_LABELS)


def _list_subsets(version: AppVersion, service: Ref) -> Iterator[Json]:
    for ref, rule in _list_objects(version, ISTIO, "DestinationRule"):
        host = str(get_mapping(rule.value, "spec").get("host"))
        named = read_host(host, service.namespace if version.may_be_in(ref, service.namespace) else ref.namespace)
        is_named = named and named.name == service.name and version.may_be_in(service, named.namespace)
        if is_named or covers_host(host, f"{service.name}.{service.namespace}.svc.cluster.local"):
            yield from list_mappings(rule.value, "spec", "subsets")
