"""Rules about disruption budgets, and about the endpoints of Services: both follow the readiness of pods."""

from __future__ import annotations

from math import inf

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    controller,
    is_healthy,
    items,
    labels,
    name,
    namespace,
    owners,
    pods_of,
    selects,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.rules.rule import Finding, converged, on


def covered(objects: Objects, budget: Object) -> list[Object]:
    """Return the pods that a disruption budget selects."""
    pods = [pod for pod in objects.all("pods") if namespace(pod) == namespace(budget)]
    return [pod for pod in pods if selects(budget["spec"].get("selector"), labels(pod))]


def _workload(objects: Objects, pod: Object) -> Object | None:
    """Return the workload of a pod: the Deployment of its ReplicaSet if there is one."""
    (kind,) = [owner["kind"] for owner in owners(pod) if owner.get("controller")]
    found = objects.with_uid(f"{kind.lower()}s", controller(pod))
    return objects.with_uid("deployments", controller(found)) if controller(found) else found


def needed(objects: Objects, budget: Object) -> float:
    """Return how many pods a disruption budget must keep healthy: all, if the workload of one is gone."""
    spec, workloads = budget["spec"], [_workload(objects, pod) for pod in covered(objects, budget) if controller(pod)]
    if None in workloads:
        return inf
    expected = sum({uid(found): found["spec"]["replicas"] for found in workloads if found}.values())
    if "minAvailable" in spec:
        return pods_of(spec["minAvailable"], expected, rounds_up=True)
    return int(expected - pods_of(spec["maxUnavailable"], expected, rounds_up=True))


@on("pods")
def budgets_are_kept(write: Write, history: History) -> Finding:
    """An eviction leaves as many healthy pods as the disruption budget needs, but for those that have just failed."""
    if not write.request.path.endswith("/eviction") or not write.deletes or not is_healthy(write.old):
        return None
    evicted = {
        uid(other.value) for other in history.recent_writes("pods") if other.request.path.endswith("/eviction") and other.deletes
    }
    for state in history.fresh():
        budgets = [
            budget for budget in state.all("poddisruptionbudgets") if selects(budget["spec"]["selector"], labels(write.old))
        ]
        healthy = [
            {uid(pod) for old in history.recent() for pod in covered(old, budget) if is_healthy(pod)} for budget in budgets
        ]
        if all(len(pods - evicted) >= needed(state, budget) for pods, budget in zip(healthy, budgets, strict=True)):
            return True
    return False


@converged()
def budgets_show_the_allowance(history: History) -> bool:
    """A disruption budget allows as many disruptions as it has healthy pods beyond those that it needs."""
    objects = history.objects
    return all(
        budget["status"]["disruptionsAllowed"] == max(0, sum(map(is_healthy, covered(objects, budget))) - needed(objects, budget))
        for budget in objects.all("poddisruptionbudgets")
    )


@converged()
def endpoints_are_ready_pods(history: History) -> bool:
    """The Endpoints and EndpointSlices of a Service have the addresses of its ready pods, each once, and no others as ready."""
    objects = history.objects
    for service in (found for found in objects.all("services") if name(found) != "kubernetes"):
        subsets = items(objects.get("endpoints", name(service)), "subsets")
        listed = sorted(address["ip"] for subset in subsets for address in items(subset, "addresses"))
        slices = [
            found for found in objects.all("endpointslices") if labels(found)["kubernetes.io/service-name"] == name(service)
        ]
        endpoints = [endpoint for found in slices for endpoint in items(found, "endpoints") if endpoint["conditions"]["ready"]]
        selector = service["spec"].get("selector")
        pods = [pod for pod in objects.all("pods") if namespace(pod) == namespace(service) and is_healthy(pod)]
        ready = sorted(pod["status"]["podIP"] for pod in pods if selects({"matchLabels": selector}, labels(pod)))
        if listed != sorted(endpoint["addresses"][0] for endpoint in endpoints) or (selector and listed != ready):
            return False
    return True
