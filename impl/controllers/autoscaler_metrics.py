"""How many replicas a metric of an autoscaler asks for (pkg/controller/podautoscaler, replica_calculator.go).

No container runs, so users say what is used: `kubeproof.io/usage: cpu=900m,memory=1Gi,requests=40`. On a pod, this annotation
has what that pod uses. On the autoscaler it has the total, which the ready pods share equally, and the values of Object and
External metrics. Amounts are in thousandths here.
"""

from collections.abc import Callable, Mapping, Sequence
from math import ceil
from typing import NamedTuple

from kubeproof.impl.apiserver import label_selectors
from kubeproof.impl.apiserver.quantities import MILLI, InvalidQuantity, Quantity, parse
from kubeproof.impl.client.requests import Object
from kubeproof.impl.client.times import seconds
from kubeproof.impl.controllers.pods import condition, is_deleted, is_ready, phase

USAGE = "kubeproof.io/usage"
TOLERANCE = "0.1"
AMOUNT_MAX = 2**63 - 1
INT32_MIN = -(2**31)
CPU_INITIALIZATION_S, READINESS_DELAY_S = 300, 30
"""--horizontal-pod-autoscaler-cpu-initialization-period and --horizontal-pod-autoscaler-initial-readiness-delay."""


class NoMetric(Exception):
    """A metric has no value."""


class Workload(NamedTuple):
    """An autoscaler with the pods of its target, and the numbers of replicas in the spec and in the status of that."""

    autoscaler: Object
    pods: Sequence[Object]
    replicas: int
    present: int
    now: float

    @property
    def ready(self) -> list[Object]:
        """The pods that share the load."""
        return [each for each in self.pods if phase(each) == "Running" and is_ready(each) and not is_deleted(each)]

    def tolerates(self, ratio: float) -> bool:
        """Whether the ratio of usage and target is near enough to 1."""
        behavior = self.autoscaler["spec"].get("behavior") or {}
        down, up = (_milli(behavior.get(each, {}).get("tolerance", TOLERANCE)) / 1000 for each in ("scaleDown", "scaleUp"))
        return 1 - down <= ratio <= 1 + up


class Proposal(NamedTuple):
    """The replicas that a metric asks for, its name for people, and its entry in the status."""

    replicas: int
    name: str
    status: Object


def proposal(workload: Workload, metric: Object) -> Proposal:
    """Evaluate a metric. Raises NoMetric."""
    type_ = metric["type"]
    field = type_[0].lower() + type_[1:]
    source, target = metric[field], metric[field]["target"]
    name = source["name"] if "Resource" in type_ else source["metric"]["name"]
    if any(label_selectors.problems(source.get("metric", {}).get("selector"), "")):
        raise NoMetric(f"the selector of metric {name} is invalid")
    if type_ == "Object" and {"Value": "value", "AverageValue": "averageValue"}.get(target["type"]) not in target:
        raise NoMetric("invalid object metric source: neither a value target nor an average value target was set")
    if type_ in ("Object", "External"):
        replicas, current = _of_total(workload, name, target)
        shown = f"{source['describedObject']['kind'] if type_ == 'Object' else 'external'} metric {name}"
    elif type_ == "Pods" or "averageValue" in target:
        replicas, current = _of_average(workload, name, source.get("container"), _milli(target["averageValue"]))
        shown = f"pods metric {name}" if type_ == "Pods" else f"{name} resource"
    else:
        replicas, current = _of_utilization(workload, name, source.get("container"), target["averageUtilization"])
        shown = f"{name} {'container ' if 'container' in source else ''}resource utilization (percentage of request)"
    identity = {each: value for each, value in source.items() if each != "target"}
    return Proposal(replicas, shown, {"type": type_, field: identity | {"current": current}})


def _of_total(workload: Workload, name: str, target: Object) -> tuple[int, Object]:
    total = read_usage(workload.autoscaler, name)
    if total is None:
        raise NoMetric(f"unable to get metric {name}: annotate the autoscaler with {USAGE}: {name}=AMOUNT")
    if "value" in target and (target["type"] == "Value" or "averageValue" not in target):
        ratio = total / _milli(target["value"])
        if not workload.pods and not workload.tolerates(ratio):
            raise NoMetric("unable to calculate ready pods: no pods returned by selector while calculating replica count")
        return workload.replicas if workload.tolerates(ratio) else ceil(ratio * len(workload.ready)), {"value": _text(total)}
    needed, present = total / _milli(target["averageValue"]), max(1, workload.present)
    return present if workload.tolerates(needed / present) else ceil(needed), {"averageValue": _text(ceil(total / present))}


def _of_average(workload: Workload, name: str, container: str | None, target: int) -> tuple[int, Object]:
    usage = _usage(workload, name, container)
    replicas = _replicas(workload, usage, lambda some: _mean(some) / target, lambda _pod: target)
    return replicas, {"averageValue": _text(_mean(usage.known), name)}


def _of_utilization(workload: Workload, name: str, container: str | None, target: int) -> tuple[int, Object]:
    usage = _usage(workload, name, container)
    requests = {each["metadata"]["name"]: _request(each, name, container) for each in workload.pods}
    if not any(requests[each] for each in usage.known):
        raise NoMetric(f"the pods request no {name}")

    def percent(some: Mapping[str, int]) -> int:
        exact = sum(some.values()) * 100 // sum(requests[each] for each in some)
        return (exact - INT32_MIN) % 2**32 + INT32_MIN  # It is cut to 32 bits (GetResourceUtilizationRatio).

    replicas = _replicas(
        workload, usage, lambda some: percent(some) / target, lambda pod: requests[pod] * max(100, target) // 100
    )
    return replicas, {"averageUtilization": percent(usage.known), "averageValue": _text(_mean(usage.known), name)}


class Usage(NamedTuple):
    """What pods use by their names, the pods of which that is unknown, and those that do not work yet."""

    known: dict[str, int]
    missing: list[str]
    unready: list[str]


def _usage(workload: Workload, name: str, container: str | None) -> Usage:
    total, ready = read_usage(workload.autoscaler, name), workload.ready
    shares = {} if total is None else {each["metadata"]["name"]: total // len(ready) for each in ready}
    usage = Usage({}, [], [])
    for pod in workload.pods:
        if is_deleted(pod) or phase(pod) == "Failed":
            continue
        own, pod_name = read_usage(pod, name), pod["metadata"]["name"]
        amount = shares.get(pod_name) if own is None else own
        if not _select_containers(pod, container):  # The other pods are still measured (getContainerMetrics).
            amount = None
        if phase(pod) == "Pending" or (amount is not None and name == "cpu" and _is_starting(pod, workload.now)):
            usage.unready.append(pod_name)
        elif amount is None:
            usage.missing.append(pod_name)
        else:
            usage.known[pod_name] = amount
    if not usage.known:
        raise NoMetric(f"no ready pod has a usage of {name}: annotate the autoscaler or its pods with {USAGE}: {name}=AMOUNT")
    return usage


def _is_starting(pod: Object, now: float) -> bool:
    """Whether a pod's use of the CPU says nothing yet. An old pod counts if it has once been ready (groupPods)."""
    ready, start = condition(pod, "Ready"), pod["status"].get("startTime")
    if ready is None or not start:
        return True
    since = ready.get("lastTransitionTime")
    was_never_ready = not since or seconds(since) < seconds(start) + READINESS_DELAY_S
    return ready["status"] == "False" and (was_never_ready or now < seconds(start) + CPU_INITIALIZATION_S)


def _replicas(
    workload: Workload, usage: Usage, ratio_of: Callable[[Mapping[str, int]], float], busy: Callable[[str], int]
) -> int:
    """Pods without a value count as idle on the way up, and as `busy` on the way down. They may stop a change, not reverse it."""
    ratio = ratio_of(usage.known)
    assumed = dict.fromkeys([*usage.missing, *usage.unready], 0) if ratio > 1 else {each: busy(each) for each in usage.missing}
    if not assumed or ratio == 1:
        return workload.replicas if workload.tolerates(ratio) else _round_up(ratio * len(usage.known))
    careful = ratio_of(usage.known | assumed)
    replicas = _round_up(careful * (len(usage.known) + len(assumed)))
    is_reversed = (careful > 1) != (ratio > 1) or (replicas > workload.replicas) != (ratio > 1)
    return workload.replicas if is_reversed or workload.tolerates(careful) else replicas


def _round_up(replicas: float) -> int:
    """On amd64, Go converts a float that is too large for an int32 to the lowest one. So a huge usage shrinks the workload."""
    return ceil(replicas) if abs(ceil(replicas)) < -INT32_MIN else INT32_MIN


def _request(pod: Object, name: str, container: str | None) -> int:
    """What a pod requests, with its sidecars, or what one of its containers does. If it lacks that one, it requests 0."""
    spec, pod_name = pod["spec"], pod["metadata"]["name"]
    if not container and (amount := _requests(spec).get(name)):
        return _milli(amount)
    counted = _select_containers(pod, container)
    for each in counted:
        if name not in _requests(each):
            raise NoMetric(f"missing request for {name} in container {each['name']} of Pod {pod_name}")
    return sum(_milli(_requests(each)[name]) for each in counted)


def _select_containers(pod: Object, name: str | None) -> list[Object]:
    """The containers and sidecars of a pod, or those with a name."""
    sidecars = [each for each in pod["spec"].get("initContainers") or () if each.get("restartPolicy") == "Always"]
    return [each for each in [*pod["spec"]["containers"], *sidecars] if name in (None, each["name"])]


def _requests(part: Object) -> Mapping[str, str]:
    return (part.get("resources") or {}).get("requests") or {}


def read_usage(value: Object, name: str) -> int | None:
    """The amount that the annotation of an object has under a name, or None."""
    text = (value["metadata"].get("annotations") or {}).get(USAGE, "")
    try:
        amounts = {term.partition("=")[0].strip(): _milli(term.partition("=")[2]) for term in text.split(",") if term.strip()}
    except InvalidQuantity:
        amounts = None
    if amounts is None or min(amounts.values(), default=0) < 0:
        place = f"{value['kind']} {value['metadata']['name']}"
        raise NoMetric(f'{place}: annotation {USAGE}: expected amounts such as "cpu=900m,memory=1Gi", got "{text[:100]}"')
    return amounts.get(name)


def _mean(amounts: Mapping[str, int]) -> int:
    return sum(amounts.values()) // len(amounts)


def _milli(text: str) -> int:
    return min(parse(text).rounded_up(MILLI).nanos // MILLI, AMOUNT_MAX)


def _text(amount: int, name: str = "") -> str:
    return str(Quantity(amount * MILLI, "binary" if name == "memory" else "decimal"))
