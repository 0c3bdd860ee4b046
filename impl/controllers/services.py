"""Which pods belong to a service, and at which addresses and ports they can be reached (k8s.io/endpointslice)."""

from collections.abc import Hashable, Iterable
from functools import lru_cache
from ipaddress import ip_address

from kubeproof.impl.client.controller import Change
from kubeproof.impl.client.requests import PODS, SERVICES, Object
from kubeproof.impl.client.view import Key, View, by_label, key_of
from kubeproof.impl.controllers.pods import has_ended, is_deleted, is_ready

HEADLESS = "service.kubernetes.io/headless"
LEADER = "control-plane.alpha.kubernetes.io/leader"
"""The annotation of Endpoints that serve as the lock of an election."""


def selects_pods(service: Object) -> bool:
    """Whether controllers find the endpoints of a service."""
    return bool(service["spec"].get("selector")) and service["spec"].get("type") != "ExternalName"


def is_headless(service: Object) -> bool:
    """Whether a service has no address of its own."""
    return service["spec"].get("clusterIP") in (None, "", "None")


def pods_of(view: View, service: Object, *, with_ended: bool = False) -> list[Object]:
    """The pods of a service that can have connections, in the order in which they have changed."""
    namespace, selector = service["metadata"]["namespace"], service["spec"]["selector"]
    candidates = min([view.select(PODS, by_label, (namespace, *each)) for each in selector.items()], key=len)
    pods = [each for each in candidates if selector.items() <= each["metadata"]["labels"].items()]
    reachable = [each for each in pods if each["status"].get("podIP") and (with_ended or not has_ended(each))]
    return sorted(reachable, key=lambda each: int(each["metadata"]["resourceVersion"]))


def services_of_pod(view: View, change: Change) -> Iterable[Key]:
    """The services that the change of a pod queues. If its endpoint seems the same, only those that it enters or leaves."""
    before, after = _list_services(view, change.old), _list_services(view, change.new)
    found = dict.fromkeys([*before, *after])
    if found and change.old and change.new and not _has_endpoint_changed(change.old, change.new):
        return [key for key in found if (key in before) != (key in after)]
    return found


def _list_services(view: View, pod: Object | None) -> list[Key]:
    if pod is None:
        return []
    namespace, labels = pod["metadata"]["namespace"], (pod["metadata"].get("labels") or {}).items()
    candidates = [service for label in labels for service in view.select(SERVICES, by_selector, (namespace, *label))]
    return [key_of(service) for service in candidates if service["spec"]["selector"].items() <= labels]


def by_selector(service: Object) -> Iterable[Hashable]:
    """Services by their namespace and one of the labels that they select."""
    selector = service["spec"].get("selector") or {}
    return [(service["metadata"]["namespace"], *label) for label in sorted(selector.items())[:1]]


def _has_endpoint_changed(old: Object, new: Object) -> bool:
    """Kubernetes ignores the phase and the node, and counts each change of a terminating pod (podEndpointsChanged)."""
    return is_deleted(new) or is_ready(old) != is_ready(new) or old["status"].get("podIPs") != new["status"].get("podIPs")


@lru_cache(maxsize=4096)
def _normalize(address: str) -> str:
    return str(ip_address(address))


def addresses(pod: Object, family: str) -> list[str]:
    """The addresses of a pod in a family: IPv4 or IPv6."""
    found = [_normalize(each["ip"]) for each in pod["status"].get("podIPs") or ()]
    return [each for each in found if (":" in each) == (family == "IPv6")]


def ports(service: Object, pod: Object, *, with_sidecars: bool) -> list[Object]:
    """The ports of a service as a pod has them. A name that the pod does not know is left out."""
    found = []
    for port in service["spec"].get("ports") or ():
        number = target_port(port, pod, with_sidecars=with_sidecars)
        if number:
            own = {"name": port.get("name", ""), "port": number, "protocol": port["protocol"]}
            found.append(own | ({"appProtocol": port["appProtocol"]} if "appProtocol" in port else {}))
    return found


def target_port(port: Object, pod: Object, *, with_sidecars: bool = True) -> int:
    """The number of the pod's port to which a port of a service leads, or 0 if the pod has none of that name."""
    target = port.get("targetPort") or port["port"]
    if isinstance(target, int):
        return target
    containers = [*pod["spec"]["containers"]]
    if with_sidecars:
        containers += [each for each in pod["spec"].get("initContainers") or () if each.get("restartPolicy") == "Always"]
    for container in containers:
        for each in container.get("ports") or ():
            if each.get("name") == target and each.get("protocol", "TCP") == port["protocol"]:
                return int(each["containerPort"])
    return 0


def hostname(service: Object, pod: Object) -> str:
    """The name of a pod within the domain of a service, or ""."""
    spec = pod["spec"]
    return str(spec.get("hostname") or "") if spec.get("subdomain") == service["metadata"]["name"] else ""


def reference(pod: Object) -> Object:
    """The reference to a pod, as endpoints have it."""
    return {"kind": "Pod", **{name: pod["metadata"][name] for name in ("namespace", "name", "uid")}}
