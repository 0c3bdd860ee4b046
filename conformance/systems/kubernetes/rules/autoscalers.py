"""Rules about HorizontalPodAutoscalers, after "Algorithm details" and "Configurable scaling behavior" in their documentation."""

from __future__ import annotations

from fractions import Fraction
from math import ceil, floor, inf

from kubeproof.conformance.systems.kubernetes.objects.fields import Object, amount, at, has, is_active, labels
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.rules.replicas import size
from kubeproof.conformance.systems.kubernetes.rules.rule import Finding, converged, on

AUTOSCALER, AUTOSCALERS = "horizontal-pod-autoscaler", "horizontalpodautoscalers"
WEB = {"app": "web"}
USAGE = "kubeproof.io/usage"
PERIOD_S, TOLERANCE = 15, Fraction(1, 10)
"""The defaults of --horizontal-pod-autoscaler-sync-period and --horizontal-pod-autoscaler-tolerance."""
DOWN_WINDOW_S = 300


@on("replicasets")
def autoscalers_keep_their_range(write: Write, history: History) -> Finding:
    """An autoscaler scales its target to between minReplicas and maxReplicas, and leaves one without replicas alone."""
    if write.actor != AUTOSCALER:
        return None
    specs = [found["spec"] for state in history.recent() for found in state.all(AUTOSCALERS)]
    return size(write.old) > 0 and any(spec["minReplicas"] <= size(write.new) <= spec["maxReplicas"] for spec in specs)


def _decided(write: Write, history: History) -> Object | None:
    """Return the specification of the autoscaler that has scaled by its metrics, and not to get within its range."""
    if write.actor != AUTOSCALER:
        return None
    spec: Object = history.objects.all(AUTOSCALERS)[0]["spec"]
    return spec if spec["minReplicas"] <= size(write.old) <= spec["maxReplicas"] else None


def _usage(value: Object, metric: str) -> Fraction | None:
    terms = dict(term.split("=") for term in (at(value, "metadata", "annotations", USAGE) or "").split(",") if term)
    return amount(terms[metric]) if metric in terms else None


def _request(pod: Object, metric: str, container: str | None) -> Fraction:
    """Return the request of a container. Without one, that of the pod as a whole, or else the sum of its containers."""
    parts = [part for part in pod["spec"]["containers"] if container in (None, part["name"])]
    if container is None and at(pod, "spec", "resources", "requests", metric):
        parts = [pod["spec"]]
    return Fraction(sum(amount(at(part, "resources", "requests", metric)) for part in parts))


def _share(pod: Object, metric: str, source: Object, *, is_down: bool) -> Fraction:
    """Return the replicas that the usage of a pod needs. That of a pod which is starting does not count."""
    usage, target = _usage(pod, metric), source["target"]
    if pod["status"]["phase"] == "Pending" or (metric == "cpu" and usage is not None and not has(pod, "Ready")):
        return Fraction(0)
    if "averageValue" in target:
        return Fraction(is_down) if usage is None else usage / amount(target["averageValue"])
    request = _request(pod, metric, source.get("container"))
    return (request * is_down if usage is None else usage) / (request * Fraction(target["averageUtilization"], 100))


def _needed(objects: Objects, *, is_down: bool) -> Fraction | float:
    """Return the replicas that meet all targets. A usage that is not known counts as whatever does not lead to scaling."""
    needs: list[Fraction | float] = []
    for autoscaler in objects.all(AUTOSCALERS):
        for metric in autoscaler["spec"]["metrics"]:
            source = metric[metric["type"][0].lower() + metric["type"][1:]]
            name, target = source.get("name") or source["metric"]["name"], source["target"]
            if metric["type"] == "External":
                usage = _usage(autoscaler, name)
                needs.append((inf if is_down else 0) if usage is None else usage / amount(target["averageValue"]))
            else:
                pods = [pod for pod in objects.all("pods") if is_active(pod) and labels(pod) == WEB]
                needs.append(sum(_share(pod, name, source, is_down=is_down) for pod in pods))
    return max(needs, default=0)


@on("replicasets")
def autoscalers_follow_the_load(write: Write, history: History) -> Finding:
    """An autoscaler scales only beyond its tolerance, and no further than the load has required during its whole window."""
    if (spec := _decided(write, history)) is None:
        return None
    old, new = size(write.old), size(write.new)
    is_down = new < old
    window_s = at(spec, "behavior", "scaleDown" if is_down else "scaleUp", "stabilizationWindowSeconds")
    if window_s is None:
        window_s = DOWN_WINDOW_S
    # A load that has ended within the first period of the window may not have been measured there.
    since = history.now - window_s + PERIOD_S
    ended = [state for state, time in ((history.state(n), w.time) for n, w in enumerate(history.writes)) if time > since]
    needs = [_needed(state, is_down=is_down) for state in (*ended, history.before) if state.all(AUTOSCALERS)]
    if is_down:
        return all(new >= need for need in needs if need < inf) and needs[-1] < old * (1 - TOLERANCE)
    # Without a behavior, Kubernetes also scales up to the highest need of the window (stabilizeRecommendation).
    least, latest = (min(needs), needs[-1]) if "behavior" in spec else (max(needs), max(needs))
    return new < least + 1 and latest > old * (1 + TOLERANCE)


@on("replicasets")
def autoscalers_keep_their_pace(write: Write, history: History) -> Finding:
    """Within the period of a policy, an autoscaler adds or removes no more pods than it allows. By default it at most doubles."""
    if (spec := _decided(write, history)) is None:
        return None
    old, new = size(write.old), size(write.new)
    if "behavior" not in spec:
        return new <= max(2 * old, 4)
    rules, allowed = spec["behavior"]["scaleDown" if new < old else "scaleUp"], []
    for policy in rules["policies"]:
        since = history.now - policy["periodSeconds"]
        first = next(
            size(other.old)
            for other in history.writes
            if other.actor == AUTOSCALER and other.kind == write.kind and other.time > since
        )
        step = policy["value"] if policy["type"] == "Pods" else Fraction(first * policy["value"], 100)
        allowed.append(floor(first - step) <= new <= ceil(first + step))
    return {"Max": any(allowed), "Min": all(allowed), "Disabled": False}[rules["selectPolicy"]]


@converged()
def autoscalers_respond(history: History) -> bool:
    """Without windows and policies, a workload follows a load that needs clearly more or fewer pods than it has."""
    objects = history.objects
    pods = sum(is_active(pod) and labels(pod) == WEB for pod in objects.all("pods"))
    least, most = (_needed(objects, is_down=is_down) for is_down in (False, True))
    replicas = size(objects.all("replicasets")[0])
    return (least <= pods + 1 or replicas == ceil(least)) and (most >= pods - 1.5 or replicas == ceil(most))
