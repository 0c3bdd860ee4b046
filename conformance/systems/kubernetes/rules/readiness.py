"""Rules about the two things that follow the readiness of pods: PodDisruptionBudgets and the endpoints of Services.

An eviction must leave enough healthy pods for the budget. Once the cluster has converged, the status of each budget, the
Endpoints and the EndpointSlices must agree with the pods. The rules (see rule.py) recompute these from the stored pods, instead
of trusting what the controllers report.
"""

from collections import Counter
from collections.abc import Iterable, Iterator
from math import inf

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    controller,
    has,
    has_ended,
    is_deleted,
    is_healthy,
    items,
    labels,
    name,
    namespace,
    node_of,
    owners,
    resolve_pod_limit,
    selects,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.objects.writes import CREATES, DELETES, UPDATES, Write
from kubeproof.conformance.systems.kubernetes.rules.rule import (
    CONFORM,
    Check,
    Mismatch,
    any_of,
    converged,
    expect,
    on,
)

BUDGETS = "poddisruptionbudgets"
BUDGETING = "tasks/run-application/configure-pdb/"
SLICES_PAGE = "concepts/services-networking/endpoint-slices/"
SCALABLE = "replicasets", "deployments", "statefulsets", "replicationcontrollers"
LEADER = "control-plane.alpha.kubernetes.io/leader"
SLICE_MANAGERS = "endpointslice-controller.k8s.io", "endpointslicemirroring-controller.k8s.io"
PUBLISHERS = {"endpoints": "endpoint-controller", "endpointslices": "endpointslice-controller"}
ADDRESSES_MAX = 1000
"""Endpoints are truncated to this many addresses."""


def covers(budget: Object, pod: Object) -> bool:
    """Whether a disruption budget selects a pod."""
    return namespace(pod) == namespace(budget) and selects(at(budget, "spec", "selector"), labels(pod))


def find_covered_pods(objects: Objects, budget: Object) -> list[Object]:
    """Return the pods that a disruption budget selects."""
    pods = objects.list_labelled_pods(namespace(budget), at(budget, "spec", "selector"))
    return [pod for pod in pods if covers(budget, pod)]


def _find_workload(objects: Objects, value: Object) -> Object | None:
    """Return the controller of a pod, or the Deployment of its ReplicaSet if there is one."""
    (reference,) = [owner for owner in owners(value) if owner.get("controller")]
    workload = objects.find_owner(value, reference)
    has_deployment = any(owner.get("controller") and owner["kind"] == "Deployment" for owner in owners(workload))
    if workload and has_deployment and reference["kind"] == "ReplicaSet":
        # Without its Deployment, a ReplicaSet counts by itself (disruption.go, getScaleController).
        return _find_workload(objects, workload) or workload
    return workload


def _count_needed(objects: Objects, budget: Object) -> float | None:
    """Return how many pods a disruption budget keeps healthy: all, if a workload is removed or no pod is expected.

    That is not known if a custom workload has its replicas in another field.
    """
    min_available = at(budget, "spec", "minAvailable")
    max_unavailable = at(budget, "spec", "maxUnavailable")
    if isinstance(min_available, int):
        return min_available
    workloads = [_find_workload(objects, pod) for pod in find_covered_pods(objects, budget) if controller(pod)]
    sizes = {uid(workload): at(workload, "spec", "replicas") for workload in workloads if workload}
    if not all(isinstance(size, int) for size in sizes.values()):
        return None
    expected = sum(sizes.values())
    if None in workloads or not expected or (min_available is None and max_unavailable is None):
        return inf
    if max_unavailable is None:
        return resolve_pod_limit(min_available, expected, rounds_up=True)
    return max(0, int(expected) - resolve_pod_limit(max_unavailable, expected, rounds_up=True))


def _is_eviction(write: Write) -> bool:
    """Whether a write is the eviction of a healthy pod. Other pods take nothing from a budget."""
    return write.request.path.endswith("/eviction") and write.deletes and is_healthy(write.old)


def _check_budget(budget: Object, history: History) -> Check:
    """Check that enough pods are left, of those that the disruption controller may regard as healthy."""
    writes = history.list_known_writes("pods")
    pods = find_covered_pods(history.objects, budget) + [write.old for write in writes if write.old and covers(budget, write.old)]
    left = len({uid(pod) for pod in pods if is_healthy(pod)} - {uid(write.value) for write in writes if _is_eviction(write)})
    for state in history.iter_recent_states("pods", *SCALABLE):
        needed = _count_needed(state, budget)
        if needed is None:
            return None
        if left >= needed:
            return True
    needed = _count_needed(history.before, budget)
    return Mismatch("no eviction" if needed == inf else f"at least {needed} healthy pods", f"{left} healthy pods", budget)


@on("pods", when=DELETES, reads=BUDGETS, source=BUDGETING)
def budgets_are_kept(write: Write, history: History) -> Check:
    """An eviction leaves as many healthy pods as the disruption budget needs, but for those that have just failed. Otherwise
    draining a node takes a service down."""
    if not _is_eviction(write):
        return None
    violation = None
    for state in history.iter_fresh_states(BUDGETS):
        budgets = [budget for budget in state.list_budgets(write.value) if covers(budget, write.value)]
        result = _check_budget(budgets[0], history) if budgets else None
        if not isinstance(result, Mismatch):
            return result
        if violation is None:
            violation = result
    return violation


@converged(BUDGETS, "pods", source=BUDGETING + "#check-the-status-of-the-pdb")
def budgets_show_the_allowance(history: History) -> Iterator[Check]:
    """A disruption budget allows as many disruptions as it has healthy pods beyond those that it needs. Otherwise a drain
    hangs, or evicts too many."""
    objects = history.objects
    for budget in objects.all(BUDGETS):
        needed = _count_needed(objects, budget)
        allowed = at(budget, "status", "disruptionsAllowed") or 0
        if needed is not None and allowed != (spare := max(0, sum(map(is_healthy, find_covered_pods(objects, budget))) - needed)):
            yield Mismatch(f"{spare} allowed disruptions", allowed, budget)
    yield True if objects.all(BUDGETS) else None


def _list_ready_pods(objects: Objects, service: Object, family: str) -> list[str]:
    """Return the addresses of the pods that a Service selects and regards as ready."""
    spec = service["spec"]
    pods = [pod for pod in objects.all("pods", namespace(service)) if spec["selector"].items() <= labels(pod).items()]
    ready = [pod for pod in pods if not has_ended(pod) and (is_healthy(pod) or spec.get("publishNotReadyAddresses"))]
    addresses = [address["ip"] for pod in ready for address in items(pod, "status", "podIPs")]
    return sorted(address for address in addresses if (":" in address) == (family == "IPv6"))


def _omit_stranded(objects: Objects, service: Object, addresses: list[str]) -> list[str]:
    """Return the addresses without those of pods whose Node is deleted, as a sync of slices does (reconcileByAddressType)."""
    if service["spec"].get("publishNotReadyAddresses"):
        return addresses
    pods = [pod for pod in objects.all("pods", namespace(service)) if node_of(pod) and not objects.get("nodes", node_of(pod), "")]
    stranded = {address["ip"] for pod in pods for address in items(pod, "status", "podIPs")}
    return [address for address in addresses if address not in stranded]


def _digest_endpoint(pod: Object | None) -> tuple[bool, list[Object]]:
    return has(pod, "Ready"), items(pod, "status", "podIPs")


def get_service_key(write: Write) -> tuple[str, str]:
    """Return the name and the namespace of the Service to which a written Service, Endpoints or EndpointSlice belongs."""
    if write.kind == "endpointslices":
        return labels(write.value).get("kubernetes.io/service-name", ""), namespace(write.value)
    return name(write.value), namespace(write.value)


def find_unnoticed_ends(history: History, service: Object, kind: str) -> list[Object]:
    """Return the ended pods of a Service that may have been running at the last sync of a kind, and have not woken it since.

    The phase of a pod wakes no Service (k8s.io/endpointslice, util/controller_utils.go, podEndpointsChanged). This only serves
    scripts. `kubeproof conform` reports such a pod as a known bug.
    """
    selector = service["spec"].get("selector")
    if not (selector and history.observed_at_write):
        return []
    writes = history.writes

    def shows_sync(write: Write) -> bool:
        """Each write of the Service starts a sync, and each write of the controller comes from one."""
        is_published = write.kind == kind and write.actor == PUBLISHERS[kind]
        return (write.kind == "services" or is_published) and get_service_key(write) == (name(service), namespace(service))

    # A sync omits the pods whose end the cache has by then.
    latest = max(index for index, write in enumerate(writes) if shows_sync(write))

    def is_unnoticed(pod: Object) -> bool:
        own = {index: write for index, write in enumerate(writes) if uid(write.value) == uid(pod)}
        end = min(index for index, write in own.items() if has_ended(write.value))
        # After a broken watch, one event has all changes since the version that was cached.
        cached = [write.old for index, write in own.items() if history.observed_at_write[end] <= index <= end and write.old]
        return end >= history.observed_at_write[latest] and _digest_endpoint(pod) in map(_digest_endpoint, cached)

    pods = [pod for pod in history.objects.all("pods", namespace(service)) if selector.items() <= labels(pod).items()]
    return [pod for pod in pods if has_ended(pod) and not is_deleted(pod) and is_unnoticed(pod)]


def _omit_lingering(history: History, service: Object, kind: str, addresses: Iterable[str], wanted: list[str]) -> list[str]:
    """Return the published addresses without the surplus ones of ended pods. A new pod may have the same address."""
    ended = find_unnoticed_ends(history, service, kind) if service["spec"].get("publishNotReadyAddresses") else []
    lingering = Counter(address["ip"] for pod in ended for address in items(pod, "status", "podIPs"))
    published = Counter(addresses)
    return sorted((published - ((published - Counter(wanted)) & lingering)).elements())


def _has_address_for(pod: Object, service: Object) -> bool:
    addresses = [at(pod, "status", "podIP"), *(address["ip"] for address in items(pod, "status", "podIPs"))]
    families = {"IPv6" if ":" in address else "IPv4" for address in addresses if address}
    return not families.isdisjoint(service["spec"].get("ipFamilies") or ["IPv4"])


def _is_managed(endpoint_slice: Object) -> bool:
    return labels(endpoint_slice).get("endpointslice.kubernetes.io/managed-by") in SLICE_MANAGERS


def _list_ready_endpoints(objects: Objects, service: Object, family: str) -> list[str]:
    """Return the ready addresses in the EndpointSlices that the control plane manages for a Service."""
    addresses = []
    for endpoint_slice in objects.all("endpointslices", namespace(service)):
        if (
            _is_managed(endpoint_slice)
            and labels(endpoint_slice).get("kubernetes.io/service-name") == name(service)
            and endpoint_slice["addressType"] == family
        ):
            ready = [
                endpoint for endpoint in items(endpoint_slice, "endpoints") if at(endpoint, "conditions", "ready") is not False
            ]
            addresses += [endpoint["addresses"][0] for endpoint in ready]
    return sorted(addresses)


def _has_orphaned_slice(objects: Objects, service: Object) -> bool:
    """Whether a user has kept a slice of an earlier Service of this name. Only a Service with a selector replaces it."""
    slices = objects.all("endpointslices", namespace(service))
    return any(labels(value).get("kubernetes.io/service-name") == name(service) and not owners(value) for value in slices)


def _allow_for_closed_namespace(checks: Iterator[Check], service: Object, history: History) -> Iterator[Check]:
    """A terminating namespace rejects new slices, and the controller then omits its updates. So a mismatch proves nothing."""
    for check in checks:
        if isinstance(check, Mismatch) and history.is_in_terminating_namespace(service):
            history.unsettled = f"the endpoints of the Service {name(service)} lag, and its namespace is being deleted"
            return
        yield check


@converged("services", "pods", "nodes", "endpoints", "endpointslices", source=SLICES_PAGE)
def endpoints_are_ready_pods(history: History) -> Iterator[Check]:
    """The Endpoints and EndpointSlices of a Service have the addresses of its ready pods, each once, and no others as ready.
    Without a selector, the slices mirror the Endpoints. Otherwise traffic goes to the wrong pods. As released, a Service that
    publishes unready pods may keep one that has ended while it was unready."""
    objects = history.objects

    def check(service: Object) -> Iterator[Check]:
        spec = service["spec"]
        endpoints = objects.get("endpoints", name(service), namespace(service))
        if spec.get("type") == "ExternalName" or labels(endpoints).get("endpointslice.kubernetes.io/skip-mirror") == "true":
            return
        if not spec.get("selector") and LEADER in (at(endpoints, "metadata", "annotations") or ()):
            return  # The lock of an election is not mirrored.
        if is_deleted(service):
            return  # It gets no new slices.
        if not spec.get("selector") and _has_orphaned_slice(objects, service):
            return
        family = (spec.get("ipFamilies") or ["IPv4"])[0]
        listed = {address["ip"] for subset in items(endpoints, "subsets") for address in items(subset, "addresses")}
        wanted = _list_ready_pods(objects, service, family) if spec.get("selector") else sorted(listed)
        families = [family] if spec.get("selector") else ["IPv4", "IPv6"]  # Mirroring ignores those of the Service.
        ready = [address for type_ in families for address in _list_ready_endpoints(objects, service, type_)]
        ready = _omit_lingering(history, service, "endpointslices", ready, wanted)
        listed = {*_omit_lingering(history, service, "endpoints", listed, wanted)}
        if ready != wanted and not (spec.get("selector") and ready == _omit_stranded(objects, service, wanted)):
            yield Mismatch(f"EndpointSlices with the ready addresses {wanted}", ready, service, code="endpointslices")
        # Endpoints also omit a pod that has no port of the name that the Service targets.
        may_omit = len(wanted) > ADDRESSES_MAX or any(isinstance(port.get("targetPort"), str) for port in items(spec, "ports"))
        if listed - {*wanted} or ({*wanted} - listed and not may_omit):
            yield Mismatch(f"Endpoints with the ready addresses {wanted}", sorted(listed), service, code="endpoints")
        yield True

    for service in objects.all("services"):
        yield from _allow_for_closed_namespace(check(service), service, history)


@converged("services", "pods", "nodes", "endpointslices", needs=CONFORM, source=SLICES_PAGE + "#conditions")
def slices_describe_their_pods(history: History) -> Iterator[Check]:
    """The EndpointSlices of a Service have each selected pod that has an address and has not ended, with its node and its host
    name, and whether it serves or terminates. Otherwise connections are not drained, or a name does not resolve."""
    objects = history.objects

    def check(service: Object) -> Iterator[Check]:
        slices = filter(_is_managed, objects.list_controlled("endpointslices", uid(service)))
        listed = {at(endpoint, "targetRef", "uid"): endpoint for value in slices for endpoint in items(value, "endpoints")}
        for pod in objects.all("pods", namespace(service)):
            is_selected = service["spec"]["selector"].items() <= labels(pod).items()
            if not is_selected or has_ended(pod) or not _has_address_for(pod, service):
                continue
            endpoint = listed.pop(uid(pod), {})
            expected = {
                "nodeName": node_of(pod),
                "hostname": pod["spec"].get("hostname") if pod["spec"].get("subdomain") == name(service) else None,
                "serving": has(pod, "Ready"),
                "terminating": is_deleted(pod),
            }
            got = {field: (endpoint | endpoint.get("conditions", {})).get(field) for field in expected}
            if got != expected and objects.get("nodes", node_of(pod), ""):
                yield Mismatch(
                    f"an endpoint of {name(pod)} with {expected}",
                    got if endpoint else "none",
                    service,
                    code="endpoint",
                    related=[pod],
                )
        surplus = [endpoint["addresses"] for endpoint in listed.values()]
        yield expect(not surplus, "only endpoints of its pods", surplus, service, code="surplus")

    for service in objects.all("services"):
        if _selects_pods(service) and not is_deleted(service):
            yield from _allow_for_closed_namespace(check(service), service, history)


def _selects_pods(service: Object) -> bool:
    return bool(service["spec"].get("selector")) and service["spec"].get("type") != "ExternalName"


@on(
    "endpoints",
    "endpointslices",
    by=("endpoint-controller", "endpointslice-controller"),
    when=(CREATES, UPDATES),
    reads="services",
    needs=CONFORM,
    source="concepts/services-networking/service/#externalname",
)
def only_selectors_get_endpoints(write: Write, history: History) -> Check:
    """Pods become endpoints only of a Service that has a selector, and is no ExternalName. Otherwise they get traffic that is
    meant for another place."""
    service_name = name(write.value) if write.kind == "endpoints" else labels(write.value).get("kubernetes.io/service-name", "")
    cached = (state.get("services", service_name, namespace(write.value)) for state in history.iter_recent_states("services"))
    return any_of(
        expect(_selects_pods(service), "a Service that selects pods", f"one of the type {service['spec'].get('type')}", service)
        for service in cached
        if service
    )
