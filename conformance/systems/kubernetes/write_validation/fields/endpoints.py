"""The fields of Endpoints and EndpointSlices. Each endpoint follows from the pod that it names, its node and its Service."""

from bisect import bisect_left
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from functools import lru_cache
from itertools import product, starmap
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.fields import at, items
from kubeproof.conformance.systems.kubernetes.objects.partial import CONDITIONS, DELETION, LABELS, NODE_NAME, PHASE, SPEC, Field
from kubeproof.conformance.systems.kubernetes.write_validation.accounts import Bound, Difference
from kubeproof.conformance.systems.kubernetes.write_validation.addresses import is_ipv6, read_address
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call
from kubeproof.conformance.systems.kubernetes.write_validation.comparison import compare_write, name_items
from kubeproof.conformance.systems.kubernetes.write_validation.fields.evidence import Evidence, Undetermined, index_by_uid
from kubeproof.conformance.systems.kubernetes.write_validation.fields.isolation import choose_nearest, create_alone
from kubeproof.conformance.systems.kubernetes.write_validation.store import Store
from kubeproof.conformance.systems.kubernetes.write_validation.unknown_objects import has_named_ports
from kubeproof.impl.client.requests import ENDPOINT_SLICES, ENDPOINTS, NODES, PODS, SERVICES, Object
from kubeproof.impl.client.view import Key, by_label
from kubeproof.impl.controllers import services
from kubeproof.impl.controllers.adoption import labels_of
from kubeproof.impl.controllers.endpoint_slice import endpoint_slices
from kubeproof.impl.controllers.endpoints import ENDPOINTS_OF_SERVICES, OVER_CAPACITY
from kubeproof.impl.controllers.options import DEFAULT
from kubeproof.impl.controllers.pods import has_ended, is_deleted, is_ready
from kubeproof.impl.controllers.slices import SERVICE_NAME
from kubeproof.impl.controllers.topology_hints import ZONE

ADDRESSES = (("status", "podIP"), ("status", "podIPs"))
CONTROLLERS = {ENDPOINTS: ENDPOINTS_OF_SERVICES, ENDPOINT_SLICES: endpoint_slices(DEFAULT)}


class _Endpoint(NamedTuple):
    """An endpoint or address in a write. `ports` are those of its slice or subset, by their part of a path."""

    path: Field
    value: Object
    ports: dict[str, Object]
    pod: Key
    uid: str

    def list_pods(self, evidence: Evidence, *fields: Field) -> list[Object]:
        return evidence.list_values(PODS, self.pod, *fields, uid=self.uid)

    def expect(self, field: Field, possible: Iterable[object]) -> list[Difference]:
        """Return a field if it has none of some values. These are only computed up to the first that it has."""
        logged = at(self.value, *field)
        others = []
        for value in possible:
            if (value or None) == (logged or None):
                return []
            others.append(value)
        return [Difference((*self.path, *field), logged, others[0])]


def check_endpoints(evidence: Evidence) -> Iterator[Difference]:
    """Check the fields of each listed endpoint that follow from its pod and its Service."""
    for endpoint, check in product(_list_endpoints(evidence.call), _CHECKS[evidence.call.resource]):
        try:
            yield from check(endpoint, evidence)
        except Undetermined:
            continue


def check_zones(evidence: Evidence) -> Iterator[Difference]:
    """Check the zone of each endpoint in a slice. It alone depends on a node, whose edits many policies omit."""
    for endpoint in _list_endpoints(evidence.call):
        with suppress(Undetermined):
            nodes = evidence.list_states(NODES, Key("", endpoint.value.get("nodeName", "")), LABELS)
            yield from endpoint.expect(("zone",), [at(node, *LABELS, ZONE) for node in nodes])


def check_labels(evidence: Evidence) -> list[Difference]:
    """Compare the labels with those that the reference derives from the Service."""
    call = evidence.call
    alternatives = []
    for service in _list_services(evidence, LABELS):
        labels = labels_of(create_alone(evidence, CONTROLLERS[call.resource], {SERVICES: service}))
        wanted = call.body | {"metadata": call.body["metadata"] | {"labels": labels}}
        alternatives.append(compare_write(call, wanted, evidence.store, frozenset()))
    return choose_nearest(alternatives)


def check_omitted(evidence: Evidence) -> Iterator[Difference]:
    """Check that each known pod is listed that has served all the time, unless another slice may have it."""
    call = evidence.call
    if at(call.body, "metadata", "annotations", OVER_CAPACITY):
        return
    if call.resource == ENDPOINT_SLICES and not _is_only_slice(evidence):
        return
    listed = {endpoint.pod.name for endpoint in _list_endpoints(call)}
    label = min(_list_services(evidence)[0]["spec"]["selector"].items())
    for key in evidence.select_keys(PODS, by_label, (call.key.namespace, *label)):
        with suppress(Undetermined):
            if key.name not in listed and _has_served(evidence, key):
                field = "subsets" if call.resource == ENDPOINTS else "endpoints"
                yield Difference((field, f"[{key.name}]"), None, Bound("an address of this pod"))


def list_uncaused_ports(evidence: Evidence) -> Iterator[Difference]:
    """Yield the ports that differ from those in the last write, although their Service was not written."""
    call = evidence.call
    if earlier := next(evidence.iter_earlier_witnesses(), None):
        if not all(each.seems_steady(SERVICES, _find_service(call), call.began) for each in (earlier, evidence)):
            return
        old = _index_ports(earlier.call)
        for pod, (endpoint, ports) in _index_ports(call).items():
            if pod not in old:
                continue
            _, former_ports = old[pod]
            if ports != former_ports:
                yield Difference((*endpoint.path[:-2], "ports"), sorted(ports), sorted(former_ports))


def list_disputed_addresses(evidence: Evidence) -> Iterator[Difference]:
    """Yield the addresses for whose pods other writes list another one, although no logged write has changed it.

    These may be of any Service, and of either controller. The rarer address is the suspect, and in a tie both are.
    """
    if evidence.store.has_kubelets:
        for endpoint in _list_endpoints(evidence.call):
            with suppress(Undetermined):
                yield from _compare_listings(endpoint, evidence)


def _compare_listings(endpoint: _Endpoint, evidence: Evidence) -> Iterator[Difference]:
    store = evidence.store
    target = endpoint.value["targetRef"]
    address = read_address(endpoint.value)
    listings = store.listed_addresses.get((target.get("uid"), is_ipv6(address)), {})
    if len(listings) < 2:
        return
    period = evidence.find_steady_period(PODS, endpoint.pod, *ADDRESSES)
    count, other = max((_count_witnesses(store, times, *period), other) for other, times in listings.items() if other != address)
    if count and count >= _count_witnesses(store, listings.get(address, ()), *period):
        field = "ip" if "ip" in endpoint.value else "addresses"
        wanted = Bound(f"{other}, which another write lists for this pod")
        yield Difference((*endpoint.path, field), endpoint.value.get(field), wanted)


def _count_witnesses(store: Store, times: Sequence[float], since: float, until: float) -> int:
    """Count the writes that have read their caches within a period. After a disturbance, a cache may be older than usual."""
    within = times[bisect_left(times, since) : bisect_left(times, until)]
    return sum(time - store.find_longest_lag(time) > since for time in within)


def _index_ports(call: Call) -> dict[tuple[str, str], tuple[_Endpoint, set[int]]]:
    """Return an endpoint for the name and the uid of each pod, with its ports in all subsets."""
    found: dict[tuple[str, str], tuple[_Endpoint, set[int]]] = {}
    for endpoint in _list_endpoints(call):
        _, ports = found.setdefault((endpoint.pod.name, endpoint.uid), (endpoint, set()))
        ports.update([port.get("port", 0) for port in endpoint.ports.values()])
    return found


def _is_only_slice(evidence: Evidence) -> bool:
    """Whether an updated slice has all endpoints of its Service. A sync creates slices before it updates any (finalize)."""
    call = evidence.call
    label = call.key.namespace, SERVICE_NAME, _find_service(call).name
    is_alone = evidence.select_keys(ENDPOINT_SLICES, by_label, label) == [call.key]
    for service in _list_services(evidence):
        is_alone &= not is_deleted(service) and service["spec"].get("ipFamilies") == [call.body["addressType"]]
    return call.method == "PUT" and is_alone and evidence.has_all(ENDPOINT_SLICES, by_label, label)


def _has_served(evidence: Evidence, key: Key) -> bool:
    pods = evidence.list_states(PODS, key, LABELS, DELETION, PHASE, *ADDRESSES)
    for service, pod in product(_list_services(evidence), pods):
        if pod is None or is_deleted(pod) or has_ended(pod) or not _selects(service, pod):
            return False
        families = service["spec"].get("ipFamilies") or ["IPv4"]
        if not services.ports(service, pod, with_sidecars=False) or not services.addresses(pod, families[0]):
            return False
        node = Key("", at(pod, *NODE_NAME) or "")
        if evidence.call.resource == ENDPOINT_SLICES and not all(evidence.list_states(NODES, node)):
            return False
    return True


@lru_cache(maxsize=8)
def _list_endpoints(call: Call) -> Sequence[_Endpoint]:
    """Return the endpoints that name a pod. Each check of a write asks for them, and so do those of the next one."""
    body = call.body
    groups: dict[Field, Object] = {(): body}
    groups |= {("subsets", name): subset for name, subset in name_items("subsets", items(body, "subsets")).items()}
    endpoints = []
    for path, group in groups.items():
        ports = name_items("ports", items(group, "ports"))
        for field in ("endpoints", "addresses", "notReadyAddresses"):
            for name, value in name_items(field, items(group, field)).items():
                if pod := at(value, "targetRef", "name"):
                    uid = value["targetRef"].get("uid", "")
                    endpoints.append(_Endpoint((*path, field, name), value, ports, Key(call.key.namespace, pod), uid))
    return endpoints


@lru_cache(maxsize=8)
def _find_service(call: Call) -> Key:
    if call.resource == ENDPOINTS:
        return call.key
    return Key(call.key.namespace, labels_of(call.body).get(SERVICE_NAME, ""))


def _list_services(evidence: Evidence, *fields: Field) -> list[Object]:
    states = evidence.list_values(SERVICES, _find_service(evidence.call), SPEC, *fields)
    if not all(map(services.selects_pods, states)):
        raise Undetermined
    return states


def _may_publish_unready(evidence: Evidence) -> set[bool]:
    try:
        return {bool(service["spec"].get("publishNotReadyAddresses")) for service in _list_services(evidence)}
    except Undetermined:
        return {False, True}


def _selects(service: Object, pod: Object) -> bool:
    return bool(service["spec"]["selector"].items() <= labels_of(pod).items())


def _check_identity(endpoint: _Endpoint, evidence: Evidence) -> Iterator[Difference]:
    if keys := evidence.select_keys(PODS, index_by_uid, at(endpoint.value, "targetRef", "uid")):
        yield from endpoint.expect(("targetRef", "name"), [key.name for key in keys])
    pods = endpoint.list_pods(evidence)
    if endpoint.value["targetRef"] not in map(services.reference, pods):
        for name in ("kind", "namespace", "uid"):
            yield from endpoint.expect(("targetRef", name), [services.reference(pod)[name] for pod in pods])
    yield from endpoint.expect(("nodeName",), (at(pod, *NODE_NAME) for pod in endpoint.list_pods(evidence, NODE_NAME)))


def _check_address(endpoint: _Endpoint, evidence: Evidence) -> list[Difference]:
    possible = starmap(services.addresses, product(endpoint.list_pods(evidence, *ADDRESSES), ("IPv4", "IPv6")))
    if "ip" in endpoint.value:
        return endpoint.expect(("ip",), (next(iter(addresses), None) for addresses in possible))
    return endpoint.expect(("addresses",), possible)


def _check_selected(endpoint: _Endpoint, evidence: Evidence) -> Iterator[Difference]:
    pairs = product(_list_services(evidence), endpoint.list_pods(evidence, LABELS))
    if not any(starmap(_selects, pairs)):
        yield Difference(endpoint.path, endpoint.value, None)


def _check_ports(endpoint: _Endpoint, evidence: Evidence) -> list[Difference]:
    possible = []
    wrong = endpoint.ports
    for service in _list_services(evidence):
        pods = endpoint.list_pods(evidence) if has_named_ports(service) else [{}]
        for pod, with_sidecars in product(pods, (True, False)):
            possible += services.ports(service, pod, with_sidecars=with_sidecars)
            wrong = {name: port for name, port in wrong.items() if {"name": ""} | port not in possible}
            if not wrong:
                return []
    return [Difference((*endpoint.path[:-2], "ports", name), port, None) for name, port in wrong.items() if possible]


def _check_serving(endpoint: _Endpoint, evidence: Evidence) -> list[Difference]:
    return endpoint.expect(("conditions", "serving"), map(is_ready, endpoint.list_pods(evidence, CONDITIONS)))


def _check_terminating(endpoint: _Endpoint, evidence: Evidence) -> list[Difference]:
    return endpoint.expect(("conditions", "terminating"), map(is_deleted, endpoint.list_pods(evidence, DELETION)))


def _check_ready(endpoint: _Endpoint, evidence: Evidence) -> list[Difference]:
    serves = bool(at(endpoint.value, "conditions", "serving")) and not at(endpoint.value, "conditions", "terminating")
    possible = [publishes or serves for publishes in _may_publish_unready(evidence)]
    return endpoint.expect(("conditions", "ready"), possible)


def _check_list(endpoint: _Endpoint, evidence: Evidence) -> Iterator[Difference]:
    """Check whether an address is among the ready ones."""
    pairs = product(_may_publish_unready(evidence), endpoint.list_pods(evidence, CONDITIONS))
    if (endpoint.path[-2] == "addresses") not in (publishes or is_ready(pod) for publishes, pod in pairs):
        yield Difference(endpoint.path, endpoint.value, None)


_Check = Callable[[_Endpoint, Evidence], Iterable[Difference]]
_COMMON: tuple[_Check, ...] = (_check_identity, _check_address, _check_selected, _check_ports)
_CHECKS = {
    ENDPOINTS: (*_COMMON, _check_list),
    ENDPOINT_SLICES: (*_COMMON, _check_serving, _check_terminating, _check_ready),
}
