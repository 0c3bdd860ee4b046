"""EndpointSlices say at which addresses the pods of a service can be reached, and which are ready.

See kubernetes, pkg/controller/endpointslice, and k8s.io/endpointslice.
"""

from collections.abc import Callable, Hashable, Iterable, Iterator
from functools import partial

from kubeproof.impl.client.conditions import has_condition
from kubeproof.impl.client.controller import Change, Controller, Next, Step, Watched, Work
from kubeproof.impl.client.requests import ENDPOINT_SLICES, NODES, PODS, SERVICES, Object
from kubeproof.impl.client.view import Key, View, by_label, key_of
from kubeproof.impl.client.work_queue import Retries
from kubeproof.impl.controllers import services, topology_hints
from kubeproof.impl.controllers.adoption import labels_of
from kubeproof.impl.controllers.bugs import NO_BUGS, Bugs
from kubeproof.impl.controllers.options import Options
from kubeproof.impl.controllers.pods import is_deleted, is_ready, reference_to
from kubeproof.impl.controllers.slice_tracker import Tracker, ignores, track
from kubeproof.impl.controllers.slices import MANAGED_BY, SERVICE_NAME, Group, Plan, planned, ports_key, written
from kubeproof.impl.controllers.ties import Pick, first
from kubeproof.impl.controllers.topology_hints import ZONE, Prefer, is_topology_aware
from kubeproof.impl.release import Behaviour

NAME = "endpointslice-controller.k8s.io"
CLOSE = ("PreferClose", "PreferSameZone", "PreferSameNode")
RETRIES = Retries(first_s=1, attempts=15)


def endpoint_slices(
    options: Options,
    pick: Pick = first,
    prefer: Prefer = lambda _endpoint: "",
    pick_slices: Pick = first,
    pick_families: Pick = first,
    bugs: Bugs = NO_BUGS,
) -> Controller:
    """Return the controller for services that select pods.

    `pick` decides in which order new endpoints fill the slices, and `pick_slices` which slices are filled or reused.
    `pick_families` orders IPv4 and IPv6, and `prefer` breaks the ties of hints.
    """
    watches = (
        Watched(SERVICES),
        Watched(PODS, services.services_of_pod),
        Watched(ENDPOINT_SLICES, _service_of_slice),
        Watched(NODES, _overloaded_services),
    )
    reconcile = partial(_reconcile, options.max_endpoints_per_slice, pick, pick_slices, pick_families, prefer, bugs)
    return Controller("endpointslice-controller", watches, reconcile, retries=RETRIES, ignores=ignores)


def _service_of_slice(_view: View, change: Change) -> Iterable[Key]:
    """The service of a slice that is or was written by this controller."""
    for value in (change.old, change.new):
        labels = labels_of(value) if value else {}
        if labels.get(MANAGED_BY) == NAME and SERVICE_NAME in labels:
            yield Key(key_of(change.value).namespace, labels[SERVICE_NAME])


def _overloaded_services(view: View, change: Change) -> Iterator[Key]:
    """The services whose hints no longer suit the zones, after a node has come, gone, moved or changed its readiness."""
    old, new = change.old, change.new
    if old and new and (has_condition(old, "Ready"), _zone(old)) == (has_condition(new, "Ready"), _zone(new)):
        return
    if aware := view.select(SERVICES, _by_awareness, True):
        shares = topology_hints.compute_shares(view.all(NODES))
        for key in map(key_of, aware):
            own = _list_slices(view, key)
            families = [[each for each in own if each["addressType"] == family] for family in ("IPv4", "IPv6")]
            if any(topology_hints.is_overloaded(slices, shares) for slices in families):
                yield key


def _by_awareness(service: Object) -> Iterable[Hashable]:
    return (True,) if is_topology_aware(service) else ()


def _list_slices(view: View, service: Key) -> list[Object]:
    labelled = view.select(ENDPOINT_SLICES, by_label, (service.namespace, SERVICE_NAME, service.name))
    return [each for each in labelled if each["metadata"]["labels"].get(MANAGED_BY) == NAME and not is_deleted(each)]


def _reconcile(
    limit: int,
    pick: Pick,
    pick_slices: Pick,
    pick_families: Pick,
    prefer: Prefer,
    bugs: Bugs,
    view: View,
    tracker: Tracker | None,
    key: Key,
    _now: float,
) -> Step:
    """Only the slices that this process has written are known to its tracker."""
    service = view.get(SERVICES, key)
    if service is None:
        return None
    if not services.selects_pods(service):
        return Next(tracker)
    own = _list_slices(view, key)
    tracker = (tracker or Tracker()).observe(view, NAME, key)
    if tracker.is_stale(own):
        return Next(tracker)
    pods, is_complete = services.pods_of(view, service, with_ended=bugs.ended_pods_published), True
    if not service["spec"].get("publishNotReadyAddresses"):
        placed = [pod for pod in pods if _node(view, pod)]
        is_complete = len(placed) == len(pods)
        pods = placed
    pods = [*pick(pods, len(pods))]
    known = {*tracker.known}
    families = service["spec"].get("ipFamilies") or ["IPv4"]
    for family in pick_families(families, len(families)):
        old = [each for each in pick_slices(own, len(own)) if each["addressType"] == family]
        groups = _group(view, service, pods, family)
        is_complete &= yield from track(known, _write(view, service, groups, old, family, limit, pick_slices, prefer))
    other = [each for each in own if each["addressType"] not in families]
    is_complete &= yield from track(known, written(planned(other, (), {}, limit, {}), key.namespace))
    return Next(Tracker(frozenset(known)), has_failed=not is_complete)  # pods of unknown nodes are omitted, and tried again


def _group(view: View, service: Object, pods: list[Object], family: str) -> Iterable[Group]:
    """Return the endpoints of a family of addresses, by their ports."""
    groups: dict[object, Group] = {}
    for pod in pods:
        if addresses := services.addresses(pod, family):
            ports = services.ports(service, pod, with_sidecars=view.release.has(Behaviour.SIDECAR_PORTS_IN_SLICES))
            group = groups.setdefault(ports_key(ports), Group(ports, []))
            group.endpoints.append(_endpoint(view, service, pod, addresses))
    return groups.values()


def _write(
    view: View, service: Object, groups: Iterable[Group], old: list[Object], family: str, limit: int, pick: Pick, prefer: Prefer
) -> Work:
    """Bring the slices of a family of addresses up to date."""
    empty, uid = _empty(service, family), service["metadata"]["uid"]
    owned = [each for each in old if any(owner["uid"] == uid for owner in each["metadata"].get("ownerReferences") or ())]
    matched = owned
    if not view.release.has(Behaviour.PORTLESS_SLICES_KEPT):
        matched = [each for each in owned if each.get("ports")]
    distribute = partial(planned, groups=groups, labels=empty["metadata"]["labels"], limit=limit, empty=empty)
    plan = _plan_hints(view, matched, distribute, pick, prefer) if is_topology_aware(service) else distribute(matched)
    plan.surplus.extend([each for each in old if each not in matched])
    if len(plan.surplus) == len(old) and not plan.new:
        if len(old) == 1 and _is_empty(old[0], empty):
            return
        plan.new.append(empty)  # without endpoints, one slice without ports is left
    yield from written(plan, service["metadata"]["namespace"], pick, may_create=not is_deleted(service))


def _plan_hints(view: View, old: list[Object], distribute: Callable[[list[Object]], Plan], pick: Pick, prefer: Prefer) -> Plan:
    """Distribute the endpoints regardless of their hints, and then add these."""
    plan = distribute([*map(topology_hints.remove_hints, old)])
    touched = {*map(key_of, plan.changed), *map(key_of, plan.surplus)}
    unchanged = [each for each in old if key_of(each) not in touched]
    return topology_hints.add_hints(plan, unchanged, topology_hints.compute_shares(view.all(NODES)), pick, prefer)


def _is_empty(value: Object, empty: Object) -> bool:
    """Whether a slice can stay as the placeholder, whoever owns it. An empty label equals an absent one."""
    differing = labels_of(value).items() ^ labels_of(empty).items()
    return not value.get("endpoints") and not value.get("ports") and not any(text for _, text in differing)


def _empty(service: Object, family: str) -> Object:
    """A new slice without endpoints, with the labels of its service."""
    metadata = service["metadata"]
    labels = {name: text for name, text in (metadata.get("labels") or {}).items() if name != services.HEADLESS}
    labels |= {SERVICE_NAME: metadata["name"], MANAGED_BY: NAME}
    if services.is_headless(service):
        labels[services.HEADLESS] = ""
    own = {"generateName": f"{metadata['name']}-", "labels": labels, "ownerReferences": [reference_to(service)]}
    return {"metadata": own, "addressType": family, "endpoints": [], "ports": []}


def _endpoint(view: View, service: Object, pod: Object, addresses: list[str]) -> Object:
    """A pod as an endpoint. While it is being deleted it serves as long as it is ready, but counts as not ready."""
    serving, terminating, spec = is_ready(pod), is_deleted(pod), service["spec"]
    ready = bool(spec.get("publishNotReadyAddresses")) or (serving and not terminating)
    endpoint: Object = {
        "addresses": addresses,
        "conditions": {"ready": ready, "serving": serving, "terminating": terminating},
        "targetRef": services.reference(pod),
    }
    if hostname := services.hostname(service, pod):
        endpoint["hostname"] = hostname
    node, name = _node(view, pod), pod["spec"].get("nodeName")
    if name:
        endpoint["nodeName"] = name
    zone = _zone(node) if node else None
    if zone:
        endpoint["zone"] = zone
    distribution = spec.get("trafficDistribution")
    hints: Object = {}
    if ready and distribution in CLOSE and not is_topology_aware(service):
        if zone or not view.release.has(Behaviour.ZONELESS_HINTS_OMITTED):
            hints = {"forZones": [{"name": zone or ""}]}
        hints |= {"forNodes": [{"name": name}]} if name and distribution == "PreferSameNode" else {}
    if hints:
        endpoint["hints"] = hints
    return endpoint


def _zone(node: Object) -> str | None:
    return labels_of(node).get(ZONE)


def _node(view: View, pod: Object) -> Object | None:
    return view.get(NODES, ("", pod["spec"].get("nodeName", "")))
