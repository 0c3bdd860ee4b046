"""Endpoints: the older form of EndpointSlices, one object for each service (kubernetes, pkg/controller/endpoint)."""

import json
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from functools import lru_cache
from math import ceil
from typing import NamedTuple

from kubeproof.impl.client.controller import Change, Controller, Watched, Work, sent_unless_gone
from kubeproof.impl.client.requests import ENDPOINTS, PODS, SERVICES, Object, delete_by_name, replace
from kubeproof.impl.client.view import Key, View, key_of
from kubeproof.impl.client.work_queue import Retries
from kubeproof.impl.controllers import services
from kubeproof.impl.controllers.adoption import labels_of
from kubeproof.impl.controllers.namespaces import created
from kubeproof.impl.controllers.pods import is_deleted, is_ready
from kubeproof.impl.release import Behaviour, Release

MANAGED_BY = {"endpoints.kubernetes.io/managed-by": "endpoint-controller"}
OVER_CAPACITY = "endpoints.kubernetes.io/over-capacity"
MOST = 1000
"""Further addresses are left out."""


class Address(NamedTuple):
    """The address of a pod, as JSON."""

    ip: str
    text: str
    is_ready: bool


def reconcile(view: View, _memory: None, key: Key, _now: float) -> Work:
    """Write the Endpoints of a service that selects pods. They go with it."""
    service, old = view.get(SERVICES, key), view.get(ENDPOINTS, key)
    if service is None:
        yield from sent_unless_gone(delete_by_name(ENDPOINTS.path(*key)))
        return
    if not services.selects_pods(service):
        return
    pods = services.pods_of(view, service)
    subsets, is_complete = _subsets(view.release, service, pods)
    labels = dict(labels_of(service))
    if view.release.has(Behaviour.ENDPOINTS_LABELLED):
        labels |= MANAGED_BY
    labels.pop(services.HEADLESS, None)
    if services.is_headless(service):
        labels[services.HEADLESS] = ""
    metadata: Object = old["metadata"] if old else {"name": key.name}
    annotations = {name: text for name, text in (metadata.get("annotations") or {}).items() if name != OVER_CAPACITY}
    if not is_complete:
        annotations[OVER_CAPACITY] = "truncated"
    new = {"metadata": metadata | {"labels": labels, "annotations": annotations}, "subsets": subsets}
    if old is None:
        yield from created(ENDPOINTS.path(key.namespace), new)
        return
    stored = old.get("subsets") or [], metadata.get("labels") or {}, metadata.get("annotations") or {}
    # Kubernetes compares without its own labels, so a Service that has one of them never seems equal (labelsCorrectForEndpoints).
    has_own_label = not labels_of(service).keys().isdisjoint((services.HEADLESS, *MANAGED_BY))
    if has_own_label or stored != (subsets, labels, annotations):
        yield from sent_unless_gone(replace(ENDPOINTS.path(*key), old | new))


def _subsets(release: Release, service: Object, pods: Iterable[Object]) -> tuple[list[Object], bool]:
    """The addresses of pods in groups of equal ports, and whether these are all. Ready ones have precedence."""
    publishes, families = bool(service["spec"].get("publishNotReadyAddresses")), service["spec"].get("ipFamilies") or ["IPv4"]
    by_port: defaultdict[str, set[Address]] = defaultdict(set)
    present = [pod for pod in pods if (publishes or not is_deleted(pod)) and services.addresses(pod, families[0])]
    with_sidecars = release.has(Behaviour.SIDECAR_PORTS_IN_ENDPOINTS)
    for pod in present:
        address = _address(service, pod, families[0], is_ready=publishes or is_ready(pod))
        texts = [_encode_port(*port.items()) for port in services.ports(service, pod, with_sidecars=with_sidecars)]
        for port in texts or ([""] if not service["spec"].get("ports") else []):
            by_port[port].add(address)
    by_addresses: defaultdict[tuple[Address, ...], list[str]] = defaultdict(list)
    for port, addresses in by_port.items():
        by_addresses[tuple(sorted(addresses))].append(port)
    groups = sorted(by_addresses)
    is_complete = sum(map(len, groups)) <= MOST
    kept = groups if is_complete else _truncate(groups)
    return [_subset(addresses, by_addresses[group]) for group, addresses in zip(groups, kept, strict=True)], is_complete


def _truncate(groups: list[tuple[Address, ...]]) -> Iterator[tuple[Address, ...]]:
    """Yield the first addresses of each group, in proportion to its size. Ready ones go only if they alone are too many."""
    counts = Counter(address.is_ready for group in groups for address in group)
    cuts_ready = counts[True] > MOST
    room = left = MOST if cuts_ready else MOST - counts[True]
    for group in groups:
        spared = [address for address in group if address.is_ready and not cuts_ready]
        cut = [address for address in group if address.is_ready == cuts_ready]
        share = min(left, ceil(len(cut) / counts[cuts_ready] * room))
        left -= share
        yield *spared, *cut[:share]


@lru_cache(maxsize=1024)
def _encode_port(*fields: tuple[str, object]) -> str:
    return json.dumps({name: value for name, value in fields if value}, sort_keys=True)


def _address(service: Object, pod: Object, family: str, *, is_ready: bool) -> Address:
    value: Object = {"ip": services.addresses(pod, family)[0], "targetRef": services.reference(pod)}
    value["nodeName"] = pod["spec"].get("nodeName", "")  # An unbound pod with an address makes the whole object invalid.
    if hostname := services.hostname(service, pod):
        value["hostname"] = hostname
    return Address(value["ip"], json.dumps(value), is_ready)


def _subset(addresses: Iterable[Address], ports: Iterable[str]) -> Object:
    fields = {
        "addresses": [json.loads(each.text) for each in addresses if each.is_ready],
        "notReadyAddresses": [json.loads(each.text) for each in addresses if not each.is_ready],
        "ports": [json.loads(each) for each in sorted(ports) if each],
    }
    return {name: each for name, each in fields.items() if each}


def _deleted_or_left_over(_view: View, change: Change) -> Iterable[Key]:
    """Endpoints that somebody has deleted come back. What else changes in them is noticed with the next change of a pod.

    A new process syncs all Endpoints except old locks, so it deletes those without a Service (checkLeftoverEndpoints).
    """
    may_be_left_over = change.is_initial and services.LEADER not in (change.value["metadata"].get("annotations") or {})
    return (key_of(change.value),) if change.new is None or may_be_left_over else ()


ENDPOINTS_OF_SERVICES = Controller(
    "endpoint-controller",
    (Watched(SERVICES), Watched(PODS, services.services_of_pod), Watched(ENDPOINTS, _deleted_or_left_over)),
    reconcile,
    retries=Retries(attempts=15),
)
