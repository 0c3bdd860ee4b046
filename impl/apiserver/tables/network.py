"""Tables of services, endpoints, ingresses and network policies."""

from collections.abc import Iterable, Iterator

from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.apiserver.tables.columns import (
    AGE,
    NAME,
    NONE,
    UNSET,
    Column,
    Layout,
    at,
    class_name,
    labels,
    selector,
    shortened,
    text,
    wide,
)

DEFAULT_CLASS = "ingressclass.kubernetes.io/is-default-class"


def _balancers(value: Object) -> list[str]:
    """The addresses that load balancers have given to a service or an ingress."""
    ingress = at(value, "status.loadBalancer.ingress", ())
    return sorted({address for each in ingress if (address := each.get("ip") or each.get("hostname"))})


def _external_ip(service: Object, _now: str) -> str:
    sort = at(service, "spec.type")
    if sort == "ExternalName":
        name: str = at(service, "spec.externalName", "")
        return name
    balancers = _balancers(service) if sort == "LoadBalancer" else []
    return ",".join(balancers + at(service, "spec.externalIPs", [])) or ("<pending>" if sort == "LoadBalancer" else NONE)


def _service_ports(service: Object, _now: str) -> str:
    def shown(port: Object) -> str:
        node_port = port.get("nodePort")
        return f"{port['port']}{f':{node_port}' if node_port else ''}/{port.get('protocol', 'TCP')}"

    return ",".join(map(shown, at(service, "spec.ports", ()))) or NONE


def _endpoints(value: Object, _now: str) -> str:
    subsets = at(value, "subsets", ())
    return shortened(address for each in subsets for address in _addresses(each)) if subsets else NONE


def _addresses(subset: Object) -> Iterator[str]:
    """Each port with each address; addresses alone where there are no ports."""
    for port in subset.get("ports") or (None,):
        for each in subset.get("addresses") or ():
            ip = each["ip"]
            yield ip if port is None else f"{f'[{ip}]' if ':' in ip else ip}:{port['port']}"


def _slice_ports(value: Object, _now: str) -> str:
    ports: Iterable[Object] = at(value, "ports", ())
    return shortened(str(port.get("port") or port.get("name") or "*") for port in ports) or UNSET


def _slice_endpoints(value: Object, _now: str) -> str:
    return shortened(address for each in at(value, "endpoints", ()) for address in each.get("addresses") or ()) or UNSET


def _hosts(ingress: Object, _now: str) -> str:
    """The hosts of the rules. The count of those left out is that of the rules, also of those without a host."""
    rules = at(ingress, "spec.rules", ())
    hosts = [each["host"] for each in rules if each.get("host")]
    is_cut = len(hosts) > 3 or (len(hosts) == 3 and not rules[-1].get("host"))
    return ",".join(hosts[:3]) + (f" + {len(rules) - 3} more..." if is_cut else "") or "*"


def _parameters(value: Object, _now: str) -> str:
    given = at(value, "spec.parameters")
    if given is None:
        return NONE
    group = given.get("apiGroup")
    return f"{given.get('kind', '')}{f'.{group}' if group is not None else ''}/{given.get('name', '')}"


def _parent(value: Object, _now: str) -> str:
    parent = at(value, "spec.parentRef")
    if parent is None:
        return NONE
    group = parent.get("group")
    resource = f"{parent.get('resource', '')}{f'.{group}' if group else ''}".lower()
    return "/".join(filter(None, (resource, parent.get("namespace"), parent.get("name"))))


LAYOUTS: dict[tuple[str, str], Layout] = {
    ("", "Service"): (
        NAME,
        text("Type", "spec.type"),
        Column("Cluster-IP", lambda value, _: next(iter(at(value, "spec.clusterIPs", ())), NONE)),
        Column("External-IP", _external_ip),
        Column("Port(s)", _service_ports),
        AGE,
        wide(Column("Selector", lambda value, _: labels(at(value, "spec.selector", {})))),
    ),
    ("", "Endpoints"): (NAME, Column("Endpoints", _endpoints), AGE),
    ("discovery.k8s.io", "EndpointSlice"): (
        NAME,
        text("AddressType", "addressType"),
        Column("Ports", _slice_ports),
        Column("Endpoints", _slice_endpoints),
        AGE,
    ),
    ("networking.k8s.io", "NetworkPolicy"): (
        NAME,
        Column("Pod-Selector", lambda value, _: selector(at(value, "spec.podSelector", {})) or NONE),
        AGE,
    ),
    ("networking.k8s.io", "Ingress"): (
        NAME,
        text("Class", "spec.ingressClassName", NONE),
        Column("Hosts", _hosts),
        Column("Address", lambda value, _: ",".join(_balancers(value))),
        Column("Ports", lambda value, _: "80, 443" if at(value, "spec.tls") else "80"),
        AGE,
    ),
    ("networking.k8s.io", "IngressClass"): (
        class_name(DEFAULT_CLASS),
        text("Controller", "spec.controller"),
        Column("Parameters", _parameters),
        AGE,
    ),
    ("networking.k8s.io", "ServiceCIDR"): (NAME, Column("CIDRs", lambda value, _: ",".join(at(value, "spec.cidrs", ()))), AGE),
    ("networking.k8s.io", "IPAddress"): (NAME, Column("ParentRef", _parent)),
}
