"""Service: an address for a set of pods. `spec.type` decides which of the other fields make sense.

Cluster IPs and node ports come from the admission plugin ServiceAddresses.
"""

from collections.abc import Iterator, Mapping
from typing import Any

from kubeproof.impl.apiserver import addresses, checks
from kubeproof.impl.apiserver.errors import Cause, duplicate, forbidden_field, invalid_value, required
from kubeproof.impl.apiserver.names import LABEL, SUBDOMAIN, label_problems
from kubeproof.impl.apiserver.strategy import Kind, Object, Strategy

PROTOCOLS = ("SCTP", "TCP", "UDP")
TYPES = ("ClusterIP", "ExternalName", "LoadBalancer", "NodePort")
WITH_NODE_PORTS = ("LoadBalancer", "NodePort")
AFFINITIES = ("ClientIP", "None")
POLICIES = ("Cluster", "Local")
DISTRIBUTIONS = ("PreferClose", "PreferSameNode", "PreferSameZone")
FAMILIES = ("IPv4", "IPv6")
FAMILY_POLICIES = ("PreferDualStack", "RequireDualStack", "SingleStack")
ONLY_BALANCED = "may only be used when `type` is 'LoadBalancer'"
AFFINITY_SECONDS = 10800
AFFINITY_SECONDS_MAX = 86400
HEADLESS = "None"
TOPOLOGY_MODE, TOPOLOGY_HINTS = "service.kubernetes.io/topology-mode", "service.kubernetes.io/topology-aware-hints"
"""Annotations for the same, of which the second is older."""
SOURCE_RANGES = "service.beta.kubernetes.io/load-balancer-source-ranges"


def is_headless(spec: Mapping[str, Any]) -> bool:
    """Whether the service has no address of its own: its name stands for those of its pods."""
    return (spec.get("clusterIPs") or [spec.get("clusterIP")]) == [HEADLESS]


def is_external(spec: Mapping[str, Any]) -> bool:
    """Whether clients outside the cluster can reach the service."""
    return spec.get("type") in WITH_NODE_PORTS or (spec.get("type") == "ClusterIP" and bool(spec.get("externalIPs")))


def needs_health_check(spec: Mapping[str, Any]) -> bool:
    """Whether a load balancer must find out which nodes have pods of the service."""
    return spec.get("type") == "LoadBalancer" and spec.get("externalTrafficPolicy") == "Local"


class ServiceStrategy(Strategy):
    """A change of type drops the fields that only the old type has, unless the client sets them too."""

    name_format = LABEL
    creates_by_put = True
    subresources = ("status",)
    returns_deleted = True

    def default(self, value: Object) -> None:
        spec = value["spec"]
        spec["sessionAffinity"] = affinity = spec.get("sessionAffinity") or "None"
        if affinity == "None":
            spec.pop("sessionAffinityConfig", None)
        elif affinity == "ClientIP" and _affinity_seconds(spec) is None:
            spec["sessionAffinityConfig"] = {"clientIP": {"timeoutSeconds": AFFINITY_SECONDS}}
        spec["type"] = kind = spec.get("type") or "ClusterIP"
        for port in spec.get("ports") or ():
            port["protocol"] = port.get("protocol") or "TCP"
            port["targetPort"] = port.get("targetPort") or port.get("port", 0)
        if is_external(spec):
            spec["externalTrafficPolicy"] = spec.get("externalTrafficPolicy") or "Cluster"
        if kind in ("ClusterIP", *WITH_NODE_PORTS):
            spec.setdefault("internalTrafficPolicy", "Cluster")
        if kind == "LoadBalancer":
            spec.setdefault("allocateLoadBalancerNodePorts", True)
            for ingress in ((value.get("status") or {}).get("loadBalancer") or {}).get("ingress") or ():
                if ingress.get("ip"):
                    ingress.setdefault("ipMode", "VIP")

    def prepare_for_create(self, value: Object) -> None:
        value["status"] = {"loadBalancer": {}}

    def prepare_for_update(self, value: Object, old: Object, subresource: str) -> None:
        super().prepare_for_update(value, old, subresource)
        if subresource == "status":
            return
        _drop_fields_of_old_type(value["spec"], old["spec"])
        if value["spec"]["type"] != "LoadBalancer":
            value["status"] = value["status"] | {"loadBalancer": {}}

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:
        if subresource == "status":
            yield from _validated_status(value)
            return
        spec, annotations = value["spec"], value["metadata"].get("annotations") or {}
        if old is not None:
            yield from _validated_change(spec, old["spec"])
        mode = annotations.get(TOPOLOGY_MODE)
        if mode is not None and annotations.get(TOPOLOGY_HINTS, mode) != mode:
            message = f"must match annotations[{TOPOLOGY_HINTS}] when both are specified"
            yield invalid_value(f"metadata.annotations[{TOPOLOGY_MODE}]", mode, message)
        yield from _validated_type(spec)
        yield from _validated_ports(spec)
        yield from label_problems(spec.get("selector") or {}, "spec.selector")
        yield from _validated_affinity(spec)
        yield from validated_addresses(spec)
        for number, address in enumerate(spec.get("externalIPs") or ()):
            yield from addresses.endpoint(f"spec.externalIPs[{number}]", address)
        yield from _validated_load_balancer(spec)
        yield from _validated_source_ranges(spec, annotations)
        yield from _validated_policies(spec)

    def fields(self, value: Object) -> Mapping[str, str]:
        spec = value.get("spec", {})
        own = {"spec.clusterIP": spec.get("clusterIP", ""), "spec.type": spec.get("type", "")}
        return {**super().fields(value), **own}


def _affinity_seconds(spec: Mapping[str, Any]) -> int | None:
    seconds: int | None = ((spec.get("sessionAffinityConfig") or {}).get("clientIP") or {}).get("timeoutSeconds")
    return seconds


def _drop_fields_of_old_type(spec: Object, old: Object) -> None:
    def drop(*names: str) -> None:
        for name in names:
            if spec.get(name) == old.get(name):
                spec.pop(name, None)

    if spec["type"] == "ExternalName" != old["type"]:
        if [spec.get(name) for name in ("clusterIP", "clusterIPs")] == [old.get(name) for name in ("clusterIP", "clusterIPs")]:
            drop("clusterIP", "clusterIPs")
        drop("ipFamilies", "ipFamilyPolicy", "internalTrafficPolicy")
    if old["type"] in WITH_NODE_PORTS and spec["type"] not in WITH_NODE_PORTS and node_ports(spec) <= node_ports(old):
        for port in spec.get("ports") or ():
            port.pop("nodePort", None)
    if needs_health_check(old) and not needs_health_check(spec):
        drop("healthCheckNodePort")
    if old["type"] == "LoadBalancer" != spec["type"]:
        drop("allocateLoadBalancerNodePorts", "loadBalancerClass")
    if is_external(old) and not is_external(spec):
        drop("externalTrafficPolicy")


def node_ports(spec: Mapping[str, Any]) -> set[int]:
    """The node ports of a service's ports."""
    return {port["nodePort"] for port in spec.get("ports") or () if port.get("nodePort")}


# ---- validation


def _validated_type(spec: Object) -> Iterator[Cause]:
    kind = spec["type"]
    yield from checks.choice("spec.type", kind, TYPES)
    if not spec.get("ports") and not is_headless(spec) and kind != "ExternalName":
        yield required("spec.ports")
    if kind in WITH_NODE_PORTS and is_headless(spec):
        yield invalid_value("spec.clusterIPs[0]", HEADLESS, f"may not be set to 'None' for {kind} services")
    if kind != "ExternalName":
        return
    for name in ("clusterIPs", "ipFamilies", "ipFamilyPolicy"):
        if spec.get(name):
            yield forbidden_field(f"spec.{name}", "may not be set for ExternalName services")
    name = spec.get("externalName", "").removesuffix(".")
    if name:
        yield from checks.named("spec.externalName", name, SUBDOMAIN)
    else:
        yield required("spec.externalName")


def _validated_ports(spec: Object) -> Iterator[Cause]:
    ports = spec.get("ports") or ()
    names: set[str] = set()
    numbers: set[tuple[str, str, int]] = set()
    for number, port in enumerate(ports):
        path, name, protocol = f"spec.ports[{number}]", port.get("name", ""), port["protocol"]
        if name:
            yield from checks.named(f"{path}.name", name, LABEL)
            if name in names:
                yield duplicate(f"{path}.name", name)
            names.add(name)
        elif len(ports) > 1:
            yield required(f"{path}.name")
        yield from checks.between(f"{path}.port", port.get("port", 0), 1, 65535)
        yield from checks.choice(f"{path}.protocol", protocol, PROTOCOLS)
        yield from checks.port(f"{path}.targetPort", port["targetPort"])
        if port.get("appProtocol") is not None:
            yield from checks.qualified(f"{path}.appProtocol", port["appProtocol"])
        if port.get("nodePort") and spec["type"] == "ClusterIP":
            yield forbidden_field(f"{path}.nodePort", "may not be used when `type` is 'ClusterIP'")
        for field, inner in (("nodePort", f"{path}.nodePort"), ("port", path)):
            key = (field, protocol, port.get(field, 0))
            if key in numbers:
                yield duplicate(inner, port[field])
            if port.get(field) or field == "port":
                numbers.add(key)


def _validated_affinity(spec: Object) -> Iterator[Cause]:
    yield from checks.choice("spec.sessionAffinity", spec["sessionAffinity"], AFFINITIES)
    if spec["sessionAffinity"] == "ClientIP":
        seconds = _affinity_seconds(spec) or 0
        if not 0 < seconds <= AFFINITY_SECONDS_MAX:
            path = "spec.sessionAffinityConfig.clientIP.timeoutSeconds"
            yield invalid_value(path, seconds, f"must be greater than 0 and less than or equal to {AFFINITY_SECONDS_MAX}")


def validated_addresses(spec: Object) -> Iterator[Cause]:
    """Problems with cluster IPs and their families, whatever the cluster has."""
    if spec.get("type") == "ExternalName":
        return
    first, assigned, families = spec.get("clusterIP") or "", spec.get("clusterIPs") or [], spec.get("ipFamilies") or []
    if first and not assigned:
        yield required("spec.clusterIPs")
    elif assigned and (not first or assigned[0] != first):
        message = "first value must match `clusterIP`" if first else "must be empty when `clusterIP` is not specified"
        yield invalid_value("spec.clusterIPs", assigned, message)
    for number, family in enumerate(families):
        yield from checks.supports(f"spec.ipFamilies[{number}]", family, FAMILIES)
        if family in families[:number]:
            yield duplicate(f"spec.ipFamilies[{number}]", family)
    yield from checks.supports("spec.ipFamilyPolicy", spec.get("ipFamilyPolicy"), FAMILY_POLICIES)
    if len(assigned) > len(FAMILIES):
        yield invalid_value("spec.clusterIPs", assigned, "may only hold up to 2 values")
    if is_headless(spec):
        return
    causes = [cause for number, each in enumerate(assigned) for cause in _validated_address(assigned, number, each)]
    yield from causes
    if causes:
        return
    found = [addresses.family(each) for each in assigned]
    if len(found) > 1 and sorted(found) != [*FAMILIES]:
        yield invalid_value("spec.clusterIPs", assigned, "may specify no more than one IP for each IP family")
    for number, (family, wanted) in enumerate(zip(found, families, strict=False)):
        if family != wanted and wanted in FAMILIES:
            message = f"expected an {wanted} value as indicated by `ipFamilies[{number}]`"
            yield invalid_value(f"spec.clusterIPs[{number}]", assigned[number], message)


def _validated_address(assigned: list[str], number: int, address: str) -> Iterator[Cause]:
    if address == HEADLESS and not number:
        yield invalid_value("spec.clusterIPs", assigned, "'None' must be the first and only value")
    else:
        yield from checks.address(f"spec.clusterIPs[{number}]", address)


def _validated_load_balancer(spec: Object) -> Iterator[Cause]:
    is_balanced = spec["type"] == "LoadBalancer"
    for name in ("allocateLoadBalancerNodePorts", "loadBalancerClass"):
        if spec.get(name) is not None and not is_balanced:
            yield forbidden_field(f"spec.{name}", ONLY_BALANCED)
    if is_balanced and spec.get("loadBalancerClass") is not None:
        yield from checks.qualified("spec.loadBalancerClass", spec["loadBalancerClass"])


def _validated_source_ranges(spec: Object, annotations: Mapping[str, str]) -> Iterator[Cause]:
    """An annotation has them, too. It counts if the field is empty."""
    if ranges := spec.get("loadBalancerSourceRanges"):
        path = "spec.LoadBalancerSourceRanges"
        for number, each in enumerate(ranges):
            yield from addresses.cidr(f"{path}[{number}]", each.strip())
    elif (text := annotations.get(SOURCE_RANGES)) is not None:
        path = f"metadata.annotations[{SOURCE_RANGES}]"
        for each in text.split(",") if text.strip() else ():
            yield from addresses.cidr(path, each.strip())
    else:
        return
    if spec["type"] != "LoadBalancer":
        yield forbidden_field(path, ONLY_BALANCED)


def _validated_policies(spec: Object) -> Iterator[Cause]:
    external, check = spec.get("externalTrafficPolicy", ""), spec.get("healthCheckNodePort", 0)
    if is_external(spec):
        yield from checks.choice("spec.externalTrafficPolicy", external, POLICIES)
    elif external:
        yield invalid_value("spec.externalTrafficPolicy", external, "may only be set for externally-accessible services")
    if needs_health_check(spec) and not check:
        yield required("spec.healthCheckNodePort")
    elif needs_health_check(spec):
        yield from checks.between("spec.healthCheckNodePort", check, 1, 65535)
    elif check:
        message = "may only be set when `type` is 'LoadBalancer' and `externalTrafficPolicy` is 'Local'"
        yield invalid_value("spec.healthCheckNodePort", check, message)
    yield from checks.supports("spec.internalTrafficPolicy", spec.get("internalTrafficPolicy"), POLICIES)
    yield from checks.supports("spec.trafficDistribution", spec.get("trafficDistribution"), DISTRIBUTIONS)


def _validated_change(spec: Object, old: Object) -> Iterator[Cause]:
    headless = is_headless(spec) + is_headless(old)
    if "ExternalName" not in (spec["type"], old["type"]) and headless < 2:
        yield from _validated_values(spec, old, "clusterIPs")
        if not headless:
            yield from _validated_values(spec, old, "ipFamilies")
    if spec["type"] == old["type"] == "LoadBalancer" and spec.get("loadBalancerClass") != old.get("loadBalancerClass"):
        yield invalid_value("spec.loadBalancerClass", spec.get("loadBalancerClass"), "may not change once set")
    if needs_health_check(spec) and needs_health_check(old) and spec["healthCheckNodePort"] != old["healthCheckNodePort"]:
        yield forbidden_field("spec.healthCheckNodePort", "field is immutable")


def _validated_values(spec: Object, old: Object, name: str) -> Iterator[Cause]:
    """The first value of such a list stays. The second value may come and go."""
    new, before = spec.get(name) or [], old.get(name) or []
    for number, (value, present) in enumerate(zip(new, before, strict=False)):
        if value != present and (not number or len(new) == len(before)):
            yield invalid_value(f"spec.{name}[{number if name == 'clusterIPs' else 0}]", new, "may not change once set")
    if before and not new:
        yield invalid_value(f"spec.{name}[0]", new, "primary value can not be unset")
    if len(before) > len(new) == 1 and spec.get("ipFamilyPolicy") != "SingleStack":
        message = "must be set to 'SingleStack' when releasing the secondary value"
        yield invalid_value("spec.ipFamilyPolicy", spec.get("ipFamilyPolicy"), message)


def _validated_status(value: Object) -> Iterator[Cause]:
    ingress = ((value.get("status") or {}).get("loadBalancer") or {}).get("ingress") or ()
    path = "status.loadBalancer.ingress"
    if ingress and value["spec"]["type"] != "LoadBalancer":
        yield forbidden_field(path, "may only be used when `spec.type` is 'LoadBalancer'")
        return
    for number, point in enumerate(ingress):
        if point.get("ip"):
            yield from checks.address(f"{path}[{number}].ip", point["ip"])
            if point.get("ipMode") is None:
                yield required(f"{path}[{number}].ipMode", "must be specified when `ip` is set")
            yield from checks.supports(f"{path}[{number}].ipMode", point.get("ipMode"), ("Proxy", "VIP"))
        elif point.get("ipMode") is not None:
            yield forbidden_field(f"{path}[{number}].ipMode", "may not be specified when `ip` is not set")
        if point.get("hostname"):
            yield from checks.named(f"{path}[{number}].hostname", point["hostname"], SUBDOMAIN)
            if addresses.parsed(point["hostname"]):
                yield invalid_value(f"{path}[{number}].hostname", point["hostname"], "must be a DNS name, not an IP address")


SERVICE = Kind("", "v1", "Service", "services", ServiceStrategy(), short_names=("svc",), categories=("all",))
