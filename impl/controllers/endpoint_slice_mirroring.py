"""Copies Endpoints that users write, for services without a selector, into EndpointSlices, which clients read.

See kubernetes, pkg/controller/endpointslicemirroring.
"""

from __future__ import annotations

from collections.abc import Iterable
from ipaddress import ip_address

from kubeproof.impl.apiserver.addresses import normalize
from kubeproof.impl.client.controller import Change, Controller, Watched, Work
from kubeproof.impl.client.owners import owner_reference
from kubeproof.impl.client.requests import ENDPOINT_SLICES, ENDPOINTS, SERVICES, Object
from kubeproof.impl.client.view import Key, View, by_label, key_of
from kubeproof.impl.controllers.pods import is_deleted
from kubeproof.impl.controllers.slices import MANAGED_BY, SERVICE_NAME, Group, Plan, ports_key, written
from kubeproof.impl.controllers.ties import Pick, first

NAME = "endpointslicemirroring-controller.k8s.io"
SKIP = "endpointslice.kubernetes.io/skip-mirror"
LEADER = "control-plane.alpha.kubernetes.io/leader"
LEFT_OUT = ("endpoints.kubernetes.io/last-change-trigger-time", "kubectl.kubernetes.io/last-applied-configuration")
COPIED = ("labels", "annotations", "ownerReferences")
MOST = 1000
"""Endpoints of one subset that are copied."""


def _mirrored(_view: View, change: Change) -> Iterable[Key]:
    """The service of a slice that this controller has written."""
    labels = change.value["metadata"].get("labels") or {}
    return (Key(key_of(change.value).namespace, labels[SERVICE_NAME]),) if labels.get(MANAGED_BY) == NAME else ()


def reconcile(view: View, _memory: None, key: Key, _now: float, pick: Pick = first) -> Work:
    """Bring the copies of Endpoints up to date, or delete them if there is nothing to copy any more."""
    endpoints, service = view.get(ENDPOINTS, key), view.get(SERVICES, key)
    slices = view.select(ENDPOINT_SLICES, by_label, (key.namespace, SERVICE_NAME, key.name))
    own = [each for each in slices if each["metadata"]["labels"].get(MANAGED_BY) == NAME]
    if endpoints is None or service is None or service["spec"].get("selector") or _is_skipped(endpoints):
        yield from written(Plan([], [], own), key.namespace)
        return
    for family in ("IPv4", "IPv6"):
        groups: dict[object, Group] = {}
        for subset in endpoints.get("subsets") or ():
            ports = [{"name": "", **port} for port in subset.get("ports") or ()]
            if found := _endpoints(subset, family):
                listed = groups.setdefault(ports_key(ports), Group(ports, [])).endpoints
                listed.extend(endpoint for endpoint in found if endpoint not in listed)
        empty = _empty(endpoints, family)
        old = [each for each in own if each["addressType"] == family]
        plan = _plan(old, groups.values(), empty)
        yield from written(plan._replace(new=[]) if is_deleted(endpoints) else plan, key.namespace, pick)


def _plan(old: list[Object], groups: Iterable[Group], empty: Object) -> Plan:
    """Give each group one slice. A changed one is built anew, and overwrites any stored version (reconcileByPortMapping)."""
    plan = Plan([], [], [*old])
    for group in groups:
        new = empty | {"ports": group.ports, "endpoints": group.endpoints[:MOST]}
        present = next((value for value in old if ports_key(value.get("ports")) == ports_key(group.ports)), None)
        if present is None:
            plan.new.append(new)
            continue
        plan.surplus.remove(present)
        if _summarize(present) != _summarize(new):
            metadata = {name: new["metadata"][name] for name in COPIED}
            plan.changed.append(new | {"metadata": metadata | key_of(present)._asdict()})
    return plan


def _summarize(value: Object) -> object:
    endpoints = sorted(value.get("endpoints") or (), key=lambda endpoint: endpoint["addresses"])
    return endpoints, [value["metadata"].get(name) or None for name in COPIED]


def _is_skipped(endpoints: Object) -> bool:
    metadata = endpoints["metadata"]
    return (metadata.get("labels") or {}).get(SKIP) == "true" or LEADER in (metadata.get("annotations") or {})


def _endpoints(subset: Object, family: str) -> list[Object]:
    """The addresses of a family as endpoints."""
    found = []
    for name, is_ready in (("addresses", True), ("notReadyAddresses", False)):
        for address in subset.get(name) or ():
            ip = ip_address(normalize(address["ip"]))
            if f"IPv{ip.version}" == family:
                more = {field: address[field] for field in ("nodeName", "hostname", "targetRef") if field in address}
                found.append({"addresses": [str(ip)], "conditions": {"ready": is_ready}, **more})
    return found[:MOST]


def _empty(endpoints: Object, family: str) -> Object:
    """A new slice without endpoints, with the labels and annotations of the original."""
    metadata = endpoints["metadata"]
    own = {
        "generateName": f"{metadata['name']}-",
        "labels": {**(metadata.get("labels") or {}), SERVICE_NAME: metadata["name"], MANAGED_BY: NAME},
        "annotations": {name: text for name, text in (metadata.get("annotations") or {}).items() if name not in LEFT_OUT},
        "ownerReferences": [owner_reference("v1", "Endpoints", metadata["name"], metadata["uid"])],
    }
    return {"metadata": own, "addressType": family, "endpoints": [], "ports": []}


ENDPOINT_SLICE_MIRRORING = Controller(
    "endpointslicemirroring-controller",
    (Watched(ENDPOINTS), Watched(SERVICES), Watched(ENDPOINT_SLICES, _mirrored)),
    reconcile,
)
