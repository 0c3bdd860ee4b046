"""Copies Endpoints that users write, for services without a selector, into EndpointSlices, which clients read.

See kubernetes, pkg/controller/endpointslicemirroring.
"""

from collections.abc import Callable, Iterable
from ipaddress import ip_address

from kubeproof.impl.apiserver.addresses import normalize
from kubeproof.impl.client.controller import Change, Controller, Next, Step, Watched
from kubeproof.impl.client.owners import owner_reference
from kubeproof.impl.client.requests import ENDPOINT_SLICES, ENDPOINTS, SERVICES, Object
from kubeproof.impl.client.view import Key, View, by_label, key_of
from kubeproof.impl.client.work_queue import Retries
from kubeproof.impl.controllers.adoption import labels_of
from kubeproof.impl.controllers.pods import is_deleted
from kubeproof.impl.controllers.services import LEADER
from kubeproof.impl.controllers.slice_tracker import Tracker, find_services, ignores, track
from kubeproof.impl.controllers.slices import (
    MANAGED_BY,
    SERVICE_NAME,
    Group,
    Plan,
    PortsKey,
    identify_endpoint,
    ports_key,
    written,
)
from kubeproof.impl.controllers.subsets import repack_subsets
from kubeproof.impl.controllers.ties import Pick, first
from kubeproof.impl.release import Behaviour, Release

NAME = "endpointslicemirroring-controller.k8s.io"
SKIP = "endpointslice.kubernetes.io/skip-mirror"
LEFT_OUT = ("endpoints.kubernetes.io/last-change-trigger-time", "kubectl.kubernetes.io/last-applied-configuration")
COPIED = ("labels", "annotations", "ownerReferences")
MOST = 1000
"""Endpoints of one subset that are copied by default (--mirroring-max-endpoints-per-subset)."""

Misname = Callable[[Object], str]
"""Returns the name of the old slice under which a new one is created by mistake, or "". The order of a map decides that."""


def _mirrored(_view: View, change: Change) -> Iterable[Key]:
    """The service of a slice that is or was written by this controller."""
    return find_services(NAME, (change.old, change.new))


def _unless_skipped(_view: View, change: Change) -> Iterable[Key]:
    """Endpoints that are or were to be mirrored."""
    is_mirrored = any(value and not _is_skipped(value) for value in (change.old, change.new))
    return (key_of(change.value),) if is_mirrored else ()


def _without_selector(_view: View, change: Change) -> Iterable[Key]:
    """A Service that starts or stops being one without a selector."""
    before, after = (value is not None and not value["spec"].get("selector") for value in (change.old, change.new))
    return (key_of(change.value),) if before != after else ()


def reconcile(
    view: View,
    tracker: Tracker | None,
    key: Key,
    _now: float,
    pick: Pick = first,
    misname: Misname = lambda _new: "",
    limit: int = MOST,
) -> Step:
    """Bring the copies of Endpoints up to date, or delete them if there is nothing to copy any more."""
    endpoints, service = view.get(ENDPOINTS, key), view.get(SERVICES, key)
    slices = view.select(ENDPOINT_SLICES, by_label, (key.namespace, SERVICE_NAME, key.name))
    own = [each for each in slices if each["metadata"]["labels"].get(MANAGED_BY) == NAME]
    if endpoints is None or service is None or service["spec"].get("selector") or _is_skipped(endpoints):
        yield from written(Plan([], [], own), key.namespace)
        return None
    tracker = (tracker or Tracker()).observe(view, NAME, key)
    if tracker.is_stale(own):
        return Next(tracker)
    known = {*map(key_of, own)}  # Unlike the other controller, this one also knows the slices that it leaves as they are.
    plan = _recycle_wrongly(_plan(view.release, endpoints, own, pick, limit), misname)
    has_succeeded = yield from track(known, written(plan, key.namespace, pick, may_create=not is_deleted(endpoints)))
    return Next(Tracker(frozenset(known)), has_failed=not has_succeeded)


def _plan(release: Release, endpoints: Object, old: list[Object], pick: Pick, limit: int) -> Plan:
    """Give each group one slice. A changed one is built anew, and overwrites any stored version (reconcileByPortMapping)."""
    plan = Plan([], [], [*old])
    stored: dict[tuple[str, PortsKey], Object] = {}
    for value in pick(old, len(old)):
        if value.get("ports") or release.has(Behaviour.PORTLESS_SLICES_KEPT):
            stored.setdefault((value["addressType"], ports_key(value.get("ports"))), value)
    for (family, ports), group in _group(release, endpoints, limit).items():
        distinct = {identify_endpoint(endpoint): endpoint for endpoint in group.endpoints}
        new: Object = _empty(endpoints, family) | {"ports": group.ports, "endpoints": [*distinct.values()][:limit]}
        present = stored.get((family, ports))
        if present is None:
            plan.new.append(new)
            continue
        plan.surplus.remove(present)
        # Kubernetes compares the slice without its own labels, so an original that has one of them never seems equal.
        has_own_label = not labels_of(endpoints).keys().isdisjoint((SERVICE_NAME, MANAGED_BY))
        if has_own_label or _summarize(present) != _summarize(new):
            metadata = {name: new["metadata"][name] for name in COPIED}
            plan.changed.append(new | {"metadata": metadata | key_of(present)._asdict()})
    return plan


def _recycle_wrongly(plan: Plan, misname: Misname) -> Plan:
    """Return a plan that fails at the creation of a slice with an old name, if `misname` chooses one.

    A new slice that replaces an old one should leave the list of creations. Kubernetes removes it by its name, which is still
    empty, so one of the other family may leave instead (recycleSlices). The retry has another order.
    """
    if len({new["addressType"] for new in plan.new}) == 1:
        return plan
    reusable = {(old["addressType"], old["metadata"]["name"]) for old in plan.surplus}
    for new in plan.new:
        name = misname(new)
        if (new["addressType"], name) in reusable:
            others = [other for other in plan.new if other is not new]
            return Plan([new | {"metadata": new["metadata"] | {"name": name}}, *others], [], [])
    return plan


def _summarize(value: Object) -> object:
    endpoints = {identify_endpoint(endpoint): endpoint for endpoint in value.get("endpoints") or ()}
    return endpoints, [value["metadata"].get(name) or None for name in COPIED]


def _is_skipped(endpoints: Object) -> bool:
    metadata = endpoints["metadata"]
    return (metadata.get("labels") or {}).get(SKIP) == "true" or LEADER in (metadata.get("annotations") or {})


def _group(release: Release, endpoints: Object, limit: int) -> dict[tuple[str, PortsKey], Group]:
    """Return the addresses as endpoints, by their family and their ports."""
    groups: dict[tuple[str, PortsKey], Group] = {}
    for subset in repack_subsets(endpoints.get("subsets") or ()):
        ports = [{"name": "", **port} for port in subset.ports]
        for address, is_ready in subset.addresses[:limit]:
            ip = ip_address(normalize(address["ip"]))
            text = str(ip) if release.has(Behaviour.MIRRORED_ADDRESSES_NORMALIZED) else address["ip"]
            more: Object = {field: address[field] for field in ("nodeName", "hostname", "targetRef") if field in address}
            group = groups.setdefault((f"IPv{ip.version}", ports_key(ports)), Group(ports, []))
            group.endpoints.append({"addresses": [text], "conditions": {"ready": is_ready}, **more})
    return groups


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
    (Watched(ENDPOINTS, _unless_skipped), Watched(SERVICES, _without_selector), Watched(ENDPOINT_SLICES, _mirrored)),
    reconcile,
    retries=Retries(first_s=1, longest_s=100, attempts=15),
    ignores=ignores,
)
