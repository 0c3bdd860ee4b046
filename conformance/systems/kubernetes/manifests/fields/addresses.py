"""Finds the addresses of Services in the settings of pods, and the conditions under which they lead nowhere.

Whether a program uses an address is not known, and the cluster may have further Services, so none of these is a violation.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator

from kubeproof.conformance.systems.kubernetes.inputs.decoding import Found
from kubeproof.conformance.systems.kubernetes.manifests.app_version import AppVersion
from kubeproof.conformance.systems.kubernetes.manifests.fields.rows import Use, read_settings, unmodelled
from kubeproof.conformance.systems.kubernetes.manifests.resolving import are_similar
from kubeproof.conformance.systems.kubernetes.manifests.risks import Risk, locate, make_withdrawal
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref

ADVERTISED = re.compile(r'(?i)(?:advertised_host|announce)[\w-]{0,20}(?:", "value": "|[= ])\S*')
HOST = re.compile(
    r"""(?P<marker>://|@|-[hz] |(?:HOST|HOSTNAME|ADDR|SERVER)"(?:, "value")?: ")?"""
    r"(?<![\w.)}-])(?P<host>[a-z][a-z0-9.-]*+)(?::(?P<port>[0-9]{2,5}))?(?![\w.:@$-])"
)
"""A word in a pod's settings. It is an address if it has a marker, a port, or the label `svc`."""


def _find_addresses(version: AppVersion, own_namespace: str, pod: Json) -> Iterator[tuple[Ref, int | None]]:
    """Yield the Services that the settings of a pod seem to address, each with its port if that is written."""
    for found in HOST.finditer(read_settings(version, own_namespace, pod)):
        if found["host"] in ("tcp", "udp"):  # as in tcp:5432
            continue
        labels = found["host"].split(".")
        port = int(found["port"]) if found["port"] else None
        if "svc" in labels[2:]:
            name, namespace = labels[: labels.index("svc", 2)][-2:]
            yield Ref("Service", namespace, name), port
        elif (port or found["marker"]) and labels[1:] in ([], [own_namespace], ["default"]):
            yield Ref("Service", labels[1] if labels[1:] else own_namespace, labels[0]), port


def find_called(use: Use, pod: Json) -> Iterator[tuple[Found, int | None]]:
    """Yield the Services of the input that a pod seems to address, each with its port if that is written."""
    for ref, port in _find_addresses(use.version, use.ref.namespace, pod):
        if ref in use.version.by_ref:
            yield use.version.by_ref[ref], port


def is_misnamed(use: Use, ref: Ref, service: Ref) -> bool:
    """Whether a name that the input lacks may stand for a Service. One that only extends its name is another component's."""
    if ref in use.version.by_ref or ref.name.startswith(f"{service.name}-"):
        return False
    if ref.namespace != service.namespace:  # Objects without a namespace may be applied to any.
        return ref.name == service.name and service.namespace != "default"
    return are_similar(ref.name, service.name)


@unmodelled()
def addresses_similar_service(use: Use) -> object:
    """Its settings address a Service that the input has only under a similar name, or in another namespace."""
    for ref, _ in _find_addresses(use.version, use.ref.namespace, use.pod):
        if any(is_misnamed(use, ref, service.ref) for service in use.version.list_kind("Service")):
            return ref
    return None


@unmodelled()
def addresses_lacking_port(use: Use) -> object:
    """Its settings address a port that the Service lacks."""
    for service, number in find_called(use, use.pod):
        spec = service.value["spec"]
        is_proxied = spec.get("clusterIP") != "None" and spec["type"] != "ExternalName"
        if number and is_proxied and all(port["port"] != number for port in spec["ports"]):
            return service.ref
    return None


@unmodelled()
def needs_unready_name(use: Use) -> object:
    """The pods use their own names in DNS, which without publishNotReadyAddresses resolve only once they are ready."""
    service = use.version.by_ref.get(Ref("Service", use.ref.namespace, use.value))
    if not service or service.value["spec"].get("publishNotReadyAddresses"):
        return False
    is_probed = any("readinessProbe" in container for container in use.pod["containers"])
    # A name that a pod only tells its peers need not resolve yet.
    settings = ADVERTISED.sub("", read_settings(use.version, use.ref.namespace, use.pod))
    return is_probed and re.search(rf"[)}}]\.{re.escape(use.value)}(?![\w-])", settings)


@unmodelled()
def bypasses_cluster_dns(use: Use) -> object:
    """The pod uses the resolver of its node, which does not know the Service that its settings address."""
    if use.value == "Default" or (use.value == "ClusterFirst" and use.pod.get("hostNetwork")):
        addressed = [ref for ref, _ in _find_addresses(use.version, use.ref.namespace, use.pod)]
        return next((ref for ref in addressed if ref.name != "localhost"), None)
    return None


def find_withdrawn(old: AppVersion, new: AppVersion, ref: Ref, pruned: Collection[Ref]) -> Iterator[Risk]:
    """Yield a risk if a workload addresses a Service that the change removes, or an unknown one instead of a known one."""
    before, after = [
        {service for service, _ in _find_addresses(version, ref.namespace, version.get_pod(ref))} for version in (old, new)
    ]
    location = locate(new.by_ref[ref].origin)
    dropped = (before - after) & old.by_ref.keys()
    for service in sorted(after):
        if service in pruned:
            yield make_withdrawal(ref, location, f"removes {service}, which its settings address")
        elif dropped and service not in before and service not in new.by_ref and service not in old.by_ref:
            yield make_withdrawal(ref, location, f"replaces the address of {min(dropped)} by one that the input lacks")
