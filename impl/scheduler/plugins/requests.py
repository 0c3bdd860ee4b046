"""What pods request and nodes offer (component-helpers, resource/helpers.go; kube-scheduler, framework/types.go).

Amounts are whole numbers: thousandths of a CPU, and units of everything else.
"""

from collections.abc import Iterable, Mapping

from kubeproof.impl.apiserver.quantities import parse
from kubeproof.impl.scheduler.framework import NodeInfo, ObjectInfo, PodInfo, remembered
from kubeproof.impl.scheduler.framework.infos import Object

Amounts = dict[str, int]
DEFAULTS = {"cpu": 100 * 10**6, "memory": 200 * 2**20 * 10**9}
"""What scores assume for containers without a request, in billionths."""


@remembered
def requests(pod: PodInfo) -> Amounts:
    """The amounts that a pod needs."""
    return _rounded(_with_pod_level(pod, _of_containers(pod, {})))


@remembered
def specified_requests(pod: PodInfo) -> Amounts:
    """The amounts that a pod needs to get a node: its status does not count yet (computePodResourceRequest)."""
    may_be_resized = any(field in pod.status for field in ("containerStatuses", "initContainerStatuses", "resources"))
    return requests(PodInfo({**pod.object, "status": {}}) if may_be_resized else pod)


@remembered
def scored_requests(pod: PodInfo) -> Amounts:
    """The same for scores. If a pod has requests as a whole, defaults apply only to what it does not request anywhere."""
    known = _with_pod_level(pod, _of_containers(pod, {})) if _pod_level(pod) else {}
    defaults = {name: amount for name, amount in DEFAULTS.items() if name not in known}
    return _rounded(_with_pod_level(pod, _of_containers(pod, defaults)))


@remembered
def scored_container_requests(pod: PodInfo) -> Amounts:
    """The same for scores, without what the pod requests as a whole."""
    return _rounded(_plus(_of_containers(pod, DEFAULTS), _parsed(pod.spec.get("overhead"))))


@remembered
def allocatable(node: ObjectInfo) -> Amounts:
    """The amounts that a node offers to pods, and the number of `pods`."""
    return _rounded(_parsed(node.status.get("allocatable")))


@remembered
def used(node: NodeInfo) -> Amounts:
    """The sum of what the pods on a node request."""
    return _sum(map(requests, node.pods))


@remembered
def scored_used(node: NodeInfo) -> Amounts:
    """The same for scores."""
    return _sum(map(scored_requests, node.pods))


def is_extended(name: str) -> bool:
    """Whether a resource is one that Kubernetes does not know, such as example.com/gpu."""
    return "/" in name and "kubernetes.io/" not in name


def is_scalar(name: str) -> bool:
    """Whether a resource is counted only where pods request it."""
    return "/" in name or name.startswith(("hugepages-", "attachable-volumes-"))


def _of_containers(pod: PodInfo, defaults: Amounts) -> Amounts:
    """The most that containers need at the same time. Init containers run one after the other, before all but sidecars."""
    statuses = {
        each["name"]: each
        for kind in ("containerStatuses", "initContainerStatuses")
        for each in pod.status.get(kind) or ()
        if each.get("resources")
    }
    running: Amounts = {}
    for container in pod.spec.get("containers") or ():
        running = _plus(running, defaults | _effective(pod, container, statuses.get(container.get("name"))))
    sidecars: Amounts = {}
    starting: Amounts = {}
    for container in pod.spec.get("initContainers") or ():
        if container.get("restartPolicy") == "Always":
            own = defaults | _effective(pod, container, statuses.get(container.get("name")))
            running, sidecars = _plus(running, own), _plus(sidecars, own)
            starting = _largest(starting, sidecars)
        else:
            starting = _largest(starting, _plus(defaults | _effective(pod, container, None), sidecars))
    return _largest(running, starting)


def _effective(pod: PodInfo, wanted: Object, status: Object | None) -> Amounts:
    """The requests of a container. While it is resized, the largest of what it wants, was granted, and uses."""
    amounts = _parsed((wanted.get("resources") or {}).get("requests"))
    return _while_resized(pod, amounts, status) if status else amounts


def _while_resized(pod: PodInfo, wanted: Amounts, status: Object) -> Amounts:
    pending = [each for each in pod.status.get("conditions") or () if each["type"] == "PodResizePending"]
    used = _largest(_parsed(status["resources"].get("requests")), _parsed(status.get("allocatedResources")))
    return used if pending and pending[0].get("reason") == "Infeasible" else _largest(wanted, used)


def _pod_level(pod: PodInfo) -> Amounts:
    """The requests of the pod as a whole."""
    amounts = _parsed((pod.spec.get("resources") or {}).get("requests"))
    amounts = {name: each for name, each in amounts.items() if name in DEFAULTS or name.startswith("hugepages-")}
    if amounts and pod.status.get("resources"):
        resized = _while_resized(pod, amounts, pod.status)
        amounts = {name: resized.get(name, 0) for name in amounts}
    return amounts


def _with_pod_level(pod: PodInfo, of_containers: Amounts) -> Amounts:
    return _plus(of_containers | _pod_level(pod), _parsed(pod.spec.get("overhead")))


def _parsed(quantities: Mapping[str, str] | None) -> Amounts:
    return {name: parse(value).nanos for name, value in (quantities or {}).items()}


def _rounded(amounts: Amounts) -> Amounts:
    """Whole numbers of what the scheduler counts."""
    return {
        name: -(-amount // (10**6 if name == "cpu" else 10**9))
        for name, amount in amounts.items()
        if name in ("cpu", "memory", "ephemeral-storage", "pods") or is_scalar(name)
    }


def _plus(first: Amounts, second: Amounts) -> Amounts:
    return first | {name: first.get(name, 0) + amount for name, amount in second.items()} if second else first


def _largest(first: Amounts, second: Amounts) -> Amounts:
    return first | {name: amount for name, amount in second.items() if amount > first.get(name, -1)} if second else first


def _sum(all_amounts: Iterable[Amounts]) -> Amounts:
    total: Amounts = {}
    for amounts in all_amounts:
        for name, amount in amounts.items():
            total[name] = total.get(name, 0) + amount
    return total
