"""How endpoints are distributed to EndpointSlices of limited size, with few changes (k8s.io/endpointslice, reconciler.go)."""

from collections import defaultdict
from collections.abc import Hashable, Iterable
from typing import NamedTuple

from kubeproof.impl.client.controller import Work, sent_unless_gone
from kubeproof.impl.client.requests import ENDPOINT_SLICES, Object, delete_by_name, replace
from kubeproof.impl.client.view import key_of
from kubeproof.impl.controllers.adoption import labels_of
from kubeproof.impl.controllers.namespaces import created
from kubeproof.impl.controllers.services import HEADLESS
from kubeproof.impl.controllers.ties import Pick, first

SERVICE_NAME, MANAGED_BY = "kubernetes.io/service-name", "endpointslice.kubernetes.io/managed-by"
PortsKey = tuple[Hashable, ...]


class Group(NamedTuple):
    """Endpoints that have the same ports."""

    ports: list[Object]
    endpoints: list[Object]


class Plan(NamedTuple):
    """The slices that have to be written."""

    new: list[Object]
    changed: list[Object]
    surplus: list[Object]


def ports_key(ports: Iterable[Object] | None) -> PortsKey:
    """Equal for equal sets of ports."""
    names = ("name", "port", "protocol", "appProtocol")
    return tuple(sorted([tuple([str(port.get(name) or "") for name in names]) for port in ports or ()]))


def planned(old: Iterable[Object], groups: Iterable[Group], labels: dict[str, str], limit: int, empty: Object) -> Plan:
    """What has to change so that the slices have the endpoints of all groups. `empty` is a new slice without endpoints."""
    by_ports: defaultdict[PortsKey, list[Object]] = defaultdict(list)
    for each in old:
        by_ports[ports_key(each.get("ports"))].append(each)
    plan = Plan([], [], [])
    for group in groups:
        own = by_ports.pop(ports_key(group.ports), [])
        for all_, some in zip(plan, _of_group(own, group, labels, limit, empty), strict=True):
            all_.extend(some)
    for left in by_ports.values():
        plan.surplus.extend(left)
    return plan


def _of_group(old: list[Object], group: Group, labels: dict[str, str], limit: int, empty: Object) -> Plan:
    wanted = {identify_endpoint(each): each for each in group.endpoints}
    changed, unchanged, surplus, new = [], [], [], []
    for each in old:
        before = each.get("endpoints") or []
        kept = [wanted.pop(identify_endpoint(endpoint)) for endpoint in before if identify_endpoint(endpoint) in wanted]
        if kept != before and not kept:
            surplus.append(each)
        elif kept != before or _omit_headless(labels_of(each)) != _omit_headless(labels):
            changed.append(each | {"endpoints": kept, "metadata": each["metadata"] | {"labels": labels}})
        else:
            unchanged.append(each)
    left = [*wanted.values()]
    for each in sorted(changed, key=_size, reverse=True):
        left = _fill(each, left, limit)
    while left:
        room = [each for each in unchanged if _size(each) + len(left) <= limit]
        if room and len(left) < limit:
            fullest = max(room, key=_size)
            changed.append(fullest | {"endpoints": [*(fullest.get("endpoints") or ()), *left]})
            break
        new.append(empty | {"ports": group.ports, "endpoints": []})
        left = _fill(new[-1], left, limit)
    return Plan(new, changed, surplus)


def _omit_headless(labels: dict[str, str]) -> dict[str, str]:
    """A slice is not updated for that label alone (setEndpointSliceLabels)."""
    return {name: text for name, text in labels.items() if name != HEADLESS}


def _fill(value: Object, endpoints: list[Object], limit: int) -> list[Object]:
    """Add endpoints to a slice as long as there is room. Returns the others."""
    room = max(0, limit - _size(value))
    value["endpoints"] = [*value["endpoints"], *endpoints[:room]]
    return endpoints[room:]


def _size(value: Object) -> int:
    return len(value.get("endpoints") or ())


def identify_endpoint(endpoint: Object) -> Hashable:
    """Return what no two endpoints of a slice share (util/endpointset.go, hashEndpoint)."""
    target = endpoint.get("targetRef") or {}
    addresses = endpoint.get("addresses") or ()
    return tuple(sorted(addresses)), endpoint.get("hostname"), target.get("namespace"), target.get("name")


def _may_become(old: Object, new: Object) -> bool:
    """Whether a slice that is to go can be reused. That of a Service's predecessor is left to be deleted."""
    (owner,) = new["metadata"]["ownerReferences"]
    uids = [each["uid"] for each in old["metadata"].get("ownerReferences") or ()]
    return old["addressType"] == new["addressType"] and (owner["kind"] != "Service" or owner["uid"] in uids)


def written(plan: Plan, namespace: str, pick: Pick = first, *, may_create: bool = True) -> Work:
    """Write the slices of a plan. One that is to go becomes a new one if that is possible, in the order of `pick`."""
    new = [*plan.new]
    changed = [*plan.changed]
    surplus = [*plan.surplus]
    for each in pick(plan.surplus, len(plan.surplus)):
        if candidates := [other for other in new if _may_become(each, other)]:
            (match,) = pick(candidates, 1)
            new.remove(match)
            surplus.remove(each)
            # The new slice takes the name, and overwrites whichever version is stored (reconciler.go, finalize).
            changed.append(match | {"metadata": match["metadata"] | {"namespace": namespace, "name": each["metadata"]["name"]}})
    if not may_create:
        new.clear()
    for each in pick(new, len(new)):
        yield from created(ENDPOINT_SLICES.path(namespace), each)
    for each in pick(changed, len(changed)):
        yield from sent_unless_gone(replace(ENDPOINT_SLICES.path(*key_of(each)), each))
    for each in surplus:
        yield from sent_unless_gone(delete_by_name(ENDPOINT_SLICES.path(*key_of(each))))
