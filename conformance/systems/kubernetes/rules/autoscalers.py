"""Rules about HorizontalPodAutoscalers: they stay within their range, follow the load, and obey their scaling policies.

The rules recompute the allowed number of replicas from "Algorithm details" and "Configurable scaling behavior" in Kubernetes'
documentation, and compare it with what the controller writes. All but the first two need the metrics. So they run only in
scripts (scripted/scripts/autoscalers.py), which put the metrics into the annotation `kubeproof.io/usage`.
"""

from fractions import Fraction
from functools import partial
from math import ceil, floor, inf

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    has,
    is_active,
    labels,
    name,
    namespace,
    parse_amount,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.objects.writes import UPDATES, Write
from kubeproof.conformance.systems.kubernetes.rules.readiness import SCALABLE
from kubeproof.conformance.systems.kubernetes.rules.replicas import get_spec_replicas
from kubeproof.conformance.systems.kubernetes.rules.rule import (
    CONFORM,
    SCRIPT,
    WRITE,
    Check,
    Mismatch,
    converged,
    each_of,
    expect,
    on,
)

AUTOSCALER = "horizontal-pod-autoscaler"
AUTOSCALERS = "horizontalpodautoscalers"
WEB = {"app": "web"}
USAGE = "kubeproof.io/usage"
# The defaults of --horizontal-pod-autoscaler-sync-period and --horizontal-pod-autoscaler-tolerance.
PERIOD_S = 15
TOLERANCE = Fraction(1, 10)
DOWN_WINDOW_S = 300
PAGE = "concepts/workloads/autoscaling/horizontal-pod-autoscale/"
on_scaling = partial(on, "replicasets", by=AUTOSCALER, reads=AUTOSCALERS, needs=SCRIPT)
"""Only a script has its metrics in annotations, and only there does the controller never lose the memory of its windows."""


@on(WRITE, by=AUTOSCALER, when=UPDATES, reads=AUTOSCALERS, source=PAGE + "#implicit-maintenance-mode-deactivation")
def autoscalers_keep_their_range(write: Write, history: History) -> Check:
    """An autoscaler scales its target to between minReplicas and maxReplicas, and leaves one without replicas alone.
    Otherwise costs or availability are unbounded."""
    target = write.value
    replicas = get_spec_replicas(write.new)
    if replicas == get_spec_replicas(write.old):
        return None
    autoscalers = [
        autoscaler
        for state in history.iter_recent_states(AUTOSCALERS)
        for autoscaler in state.list_naming(AUTOSCALERS, target)
        if autoscaler["spec"]["scaleTargetRef"]["name"] == name(target)
    ]
    ranges = [(autoscaler["spec"].get("minReplicas", 1), autoscaler["spec"]["maxReplicas"]) for autoscaler in autoscalers]
    if not ranges:
        return Mismatch("an autoscaler with this target", "none")
    # Unless minReplicas is 0, a target that was scaled to zero is in maintenance mode.
    is_stopped = min(ranges)[0] and not any(map(get_spec_replicas, history.list_cached_versions(write.kind, uid(target))[:-1]))
    # But an autoscaler that has scaled it to zero itself follows a raised minReplicas (shouldComputeMetricsForZeroReplicas).
    if is_stopped and not any(has(autoscaler, "ScaledToZero") for autoscaler in autoscalers):
        return Mismatch("to stay at 0 replicas", replicas)
    return expect(any(least <= replicas <= most for least, most in ranges), "{} to {} replicas".format(*ranges[0]), replicas)


@converged(AUTOSCALERS, *SCALABLE, needs=CONFORM, source=PAGE + "#how-does-a-horizontalpodautoscaler-work")
def autoscalers_reach_their_range(history: History) -> Check:
    """A workload with one autoscaler has between its minReplicas and maxReplicas, or none, whatever the metrics are.
    Otherwise a change of the range has no effect."""

    def check(target: Object) -> Check:
        specs = [autoscaler["spec"] for autoscaler in history.objects.all(AUTOSCALERS, namespace(target))]
        reference = {"apiVersion": target["apiVersion"], "kind": target["kind"], "name": name(target)}
        ranges = [(spec.get("minReplicas", 1), spec["maxReplicas"]) for spec in specs if spec["scaleTargetRef"] == reference]
        replicas = get_spec_replicas(target)
        if len(ranges) != 1 or not replicas:
            return None
        [(least, most)] = ranges
        return expect(least <= replicas <= most, f"{least} to {most} replicas", replicas, target)

    return each_of(check(target) for kind in SCALABLE for target in history.objects.all(kind))


def _get_spec_if_in_range(write: Write, history: History) -> Object | None:
    """Return the autoscaler's spec, or None if the target was out of range, in which case metrics did not decide the write."""
    spec: Object = history.objects.all(AUTOSCALERS)[0]["spec"]
    return spec if spec["minReplicas"] <= get_spec_replicas(write.old) <= spec["maxReplicas"] else None


def _read_usage(value: Object, metric: str) -> Fraction | None:
    """Return a metric from an object's usage annotation, a list of `metric=quantity`, or None if it is missing."""
    terms = dict(term.split("=") for term in (at(value, "metadata", "annotations", USAGE) or "").split(",") if term)
    return parse_amount(terms[metric]) if metric in terms else None


def _sum_requests(pod: Object, metric: str, container: str | None) -> Fraction:
    """Return the resource request of the named container.

    Without a name, return the pod-level request, or else the sum over all containers.
    """
    parts = [part for part in pod["spec"]["containers"] if container in (None, part["name"])]
    if container is None and at(pod, "spec", "resources", "requests", metric):
        parts = [pod["spec"]]
    return Fraction(sum(parse_amount(at(part, "resources", "requests", metric)) for part in parts))


def _compute_pod_share(pod: Object, metric: str, source: Object, *, is_down: bool) -> Fraction:
    """Return a pod's usage divided by its target, which is the number of replicas that this usage needs.

    A pod that is still starting does not count. A missing metric counts as fully used when scaling down, and as 0 otherwise.
    """
    usage = _read_usage(pod, metric)
    target = source["target"]
    if pod["status"]["phase"] == "Pending" or (metric == "cpu" and usage is not None and not has(pod, "Ready")):
        return Fraction(0)
    if "averageValue" in target:
        if usage is None:
            return Fraction(1 if is_down else 0)
        return usage / parse_amount(target["averageValue"])
    request = _sum_requests(pod, metric, source.get("container"))
    if usage is None:
        usage = request if is_down else Fraction(0)
    return usage / (request * Fraction(target["averageUtilization"], 100))


def _compute_needed_replicas(objects: Objects, *, is_down: bool) -> Fraction | float:
    """Return the number of replicas that meets all targets. A missing metric gets a value that argues against scaling."""
    needs: list[Fraction | float] = []
    for autoscaler in objects.all(AUTOSCALERS):
        for metric in autoscaler["spec"]["metrics"]:
            source = metric[metric["type"][0].lower() + metric["type"][1:]]
            metric_name = source.get("name") or source["metric"]["name"]
            target = source["target"]
            if metric["type"] == "External":
                usage = _read_usage(autoscaler, metric_name)
                if usage is None:
                    needs.append(inf if is_down else 0)
                else:
                    needs.append(usage / parse_amount(target["averageValue"]))
            else:
                pods = [pod for pod in objects.all("pods") if is_active(pod) and labels(pod) == WEB]
                needs.append(sum(_compute_pod_share(pod, metric_name, source, is_down=is_down) for pod in pods))
    return max(needs, default=0)


@on_scaling(source=PAGE + "#algorithm-details")
def autoscalers_follow_the_load(write: Write, history: History) -> Check:
    """An autoscaler scales only beyond its tolerance, and no further than the load has required during its whole window.
    Otherwise the replicas flap."""
    if (spec := _get_spec_if_in_range(write, history)) is None:
        return None
    old = get_spec_replicas(write.old)
    new = get_spec_replicas(write.new)
    is_down = new < old
    window_s = at(spec, "behavior", "scaleDown" if is_down else "scaleUp", "stabilizationWindowSeconds")
    if window_s is None:
        window_s = DOWN_WINDOW_S
    # A load that has ended within the first period of the window may not have been measured there.
    since = history.now - window_s + PERIOD_S
    states_in_window = [history.get_state(number) for number, other in enumerate(history.writes) if other.time > since]
    needs = [
        _compute_needed_replicas(state, is_down=is_down)
        for state in (*states_in_window, history.before)
        if state.all(AUTOSCALERS)
    ]
    if is_down:
        is_justified = all(new >= need for need in needs if need < inf) and needs[-1] < old * (1 - TOLERANCE)
        return expect(is_justified, f"replicas for a load of {float(max(needs)):.1f}", f"{new} after {old}")
    # Without a behavior, Kubernetes also scales up to the highest need of the window (stabilizeRecommendation).
    if "behavior" in spec:
        least = min(needs)
        latest = needs[-1]
    else:
        least = latest = max(needs)
    is_justified = new < least + 1 and latest > old * (1 + TOLERANCE)
    return expect(is_justified, f"replicas for a load of {float(least):.1f}", f"{new} after {old}")


@on_scaling(source=PAGE + "#scaling-policies")
def autoscalers_keep_their_pace(write: Write, history: History) -> Check:
    """Within the period of a policy, an autoscaler adds or removes no more pods than it allows. By default it at most doubles.
    Otherwise a spike overwhelms the cluster."""
    if (spec := _get_spec_if_in_range(write, history)) is None:
        return None
    old = get_spec_replicas(write.old)
    new = get_spec_replicas(write.new)
    if "behavior" not in spec:
        return expect(new <= max(2 * old, 4), f"at most {max(2 * old, 4)} replicas", new)
    rules = spec["behavior"]["scaleDown" if new < old else "scaleUp"]
    allowed = []
    for policy in rules["policies"]:
        since = history.now - policy["periodSeconds"]
        period_start_size = next(
            get_spec_replicas(other.old)
            for other in history.writes
            if other.actor == AUTOSCALER and other.kind == write.kind and other.time > since
        )
        step = policy["value"] if policy["type"] == "Pods" else Fraction(period_start_size * policy["value"], 100)
        allowed.append(floor(period_start_size - step) <= new <= ceil(period_start_size + step))
    is_allowed = {"Max": any(allowed), "Min": all(allowed), "Disabled": False}[rules["selectPolicy"]]
    return expect(is_allowed, f"a step within {rules}", f"{new} replicas after {old}")


@converged(AUTOSCALERS, "pods", needs=SCRIPT, source=PAGE + "#algorithm-details")
def autoscalers_respond(history: History) -> Check:
    """Without windows and policies, a workload follows a load that needs clearly more or fewer pods than it has.
    Otherwise it is overloaded, or idle."""
    objects = history.objects
    pods = sum(is_active(pod) and labels(pod) == WEB for pod in objects.all("pods"))
    least, most = (_compute_needed_replicas(objects, is_down=is_down) for is_down in (False, True))
    replicas = get_spec_replicas(objects.all("replicasets")[0])
    if least > pods + 1:
        wanted = ceil(least)
    elif most < pods - 1.5:
        wanted = ceil(most)
    else:
        wanted = replicas
    return expect(replicas == wanted, f"{wanted} replicas", replicas, objects.all("replicasets")[0])
