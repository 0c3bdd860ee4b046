"""HorizontalPodAutoscaler: sets the replicas of a workload, so that its pods use what they should (pkg/controller/podautoscaler).

Each metric proposes a number (autoscaler_metrics.py). The highest wins, within limits (autoscaler_limits.py). While a metric has
no value, the workload may grow, but does not shrink.
"""

from collections.abc import Callable, Generator, Iterable, Sequence
from functools import partial
from typing import Any

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.selectors import InvalidSelector, labels_of, parse_labels
from kubeproof.impl.client.conditions import Condition, with_conditions
from kubeproof.impl.client.controller import Change, Controller, Next, Remember, Reporting, Watched, no_keys
from kubeproof.impl.client.reports import WARNING, Report
from kubeproof.impl.client.requests import AUTOSCALERS, DEFINITIONS, PODS, Object, Resource, get, replace
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.client.view import Key, View, by_namespace, key_of
from kubeproof.impl.controllers.autoscaler_limits import History, limited, noted
from kubeproof.impl.controllers.autoscaler_metrics import NoMetric, Proposal, Workload, proposal
from kubeproof.impl.controllers.kinds import kind_in_any_version
from kubeproof.impl.controllers.options import Options

NAME = "horizontal-pod-autoscaler"
ABLE, ACTIVE = "AbleToScale", "ScalingActive"
ATTEMPTS = 5
"""How often a scale is sent if it conflicts (client-go's retry.DefaultRetry)."""
Measure = Callable[[Workload, Object], Proposal]
"""Evaluates one metric. Raises NoMetric."""
FindRivals = Callable[[View, Object, Sequence[Object]], list[str]]
"""Returns the names of the other autoscalers that are known to select one of an autoscaler's pods."""
SELECTORS = Resource(NAME, "selectors")
"""The selector with which each autoscaler has last looked for pods (hpaSelectors). No informer fills this collection."""


class Round:
    """One step for an autoscaler. It gathers the new status in `autoscaler`, and what is to be remembered in `history`."""

    def __init__(
        self, view: View, autoscaler: Object, history: History, now: float, measure: Measure, find_rivals: FindRivals
    ) -> None:
        self._measure = measure
        self._find_rivals = find_rivals
        self.autoscaler, self.history = autoscaler, history
        self._view, self._spec, self._now = view, autoscaler["spec"], now

    def run(self) -> Generator[Request | Report | Remember, Any]:
        """Read the scale of the target, decide, and write it."""
        target, namespace = self._spec["scaleTargetRef"], self.autoscaler["metadata"]["namespace"]
        kind = kind_in_any_version(self._view, {"apiVersion": ""} | target)
        path = f"{kind.resource.path(namespace, target['name'])}/scale" if kind else ""
        found = (yield get(path)) if path else None
        if found is None or found.code >= 400:
            problem = found.body.get("message") if found else f'no matches for kind "{target["kind"]}"'
            yield self._fail(ABLE, "FailedGetScale", "the HPA controller was unable to get the target's current scale", problem)
            return
        self._set(Condition(ABLE, "True", "SucceededGetScale", "the HPA controller was able to get the target's current scale"))
        current = found.body["spec"].get("replicas", 0)
        self._show(currentReplicas=current, currentMetrics=None)
        if not self.history.proposals:
            self.history = self.history._replace(proposals=noted((), current, self._now))
        if decision := (yield from self._decide(found.body, current)):
            yield from self._rescale(path, found.body, *decision)

    def _decide(self, scale: Object, current: int) -> Generator[Report | Remember, Any, tuple[int, str] | None]:
        """The number of replicas and its reason, or None if the metrics do not tell."""
        if not current:
            self._set(
                Condition(ACTIVE, "False", "ScalingDisabled", "scaling is disabled since the replica count of the target is zero")
            )
            return 0, ""
        if current > self._spec["maxReplicas"]:
            return self._spec["maxReplicas"], "Current number of replicas above Spec.MaxReplicas"
        if current < self._spec["minReplicas"]:
            return self._spec["minReplicas"], "Current number of replicas below Spec.MinReplicas"
        pods = yield from self._pods(scale["status"].get("selector", ""))
        workload = Workload(self.autoscaler, pods or (), current, scale["status"].get("replicas", 0), self._now)
        best = None if pods is None else (yield from self._propose(workload))
        if best is None:
            return None
        proposed = max(0, best.replicas)  # A proposal that has overflowed is negative.
        wanted, conditions = limited(self._spec, self.history, current, proposed, self._now)
        self._set(*conditions)
        self.history = self.history._replace(proposals=noted(self.history.proposals, proposed, self._now))
        return wanted, f"{best.name} above target" if wanted > current else "All metrics below target"

    def _pods(self, text: str) -> Generator[Report | Remember, Any, list[Object] | None]:
        """The pods of the target, or None if they are unknown or also belong to another autoscaler."""
        namespace = self.autoscaler["metadata"]["namespace"]
        try:
            selector = parse_labels(text) if text else None
        except InvalidSelector:
            selector = None
        if selector is None:
            yield self._fail(ACTIVE, "InvalidSelector", "the HPA target's scale is missing a selector", f'got "{text}"')
            return None
        pods = [each for each in self._view.select(PODS, by_namespace, namespace) if selector.matches(labels_of(each))]
        yield Remember(SELECTORS, key_of(self.autoscaler), {"uid": self.autoscaler["metadata"]["uid"], "selector": text})
        if rivals := self._find_rivals(self._view, self.autoscaler, pods):
            names = ", ".join(sorted([self.autoscaler["metadata"]["name"], *rivals]))
            yield self._fail(ACTIVE, "AmbiguousSelector", f"pods by selector {text} are controlled by multiple HPAs", names)
            return None
        return pods

    def _propose(self, workload: Workload) -> Generator[Report, Any, Proposal | None]:
        """The highest proposal, or None if it cannot be trusted."""
        proposals, shown, failures = [], [], []
        for metric in self._spec["metrics"]:
            try:
                proposals.append(self._measure(workload, metric))
                shown.append(proposals[-1].status)
            except NoMetric as error:
                reason = f"FailedGet{metric['type']}Metric"
                failures.append(Condition(ACTIVE, "False", reason, f"the HPA was unable to compute the replica count: {error}"))
                shown.append({"type": ""})
                yield Report(self.autoscaler, reason, str(error), WARNING)
        self._show(currentMetrics=shown)
        best = max(proposals, key=lambda each: each.replicas, default=None)
        if best is None or (failures and best.replicas < workload.replicas):
            self._set(failures[0])
            return None
        message = f"the HPA was able to successfully calculate a replica count from {best.name}"
        self._set(Condition(ACTIVE, "True", "ValidMetricFound", message))
        return best

    def _rescale(self, path: str, scale: Object, wanted: int, reason: str) -> Generator[Request | Report, Any]:
        current = scale["spec"].get("replicas", 0)
        if wanted != current:
            response = yield from _update_scale(path, scale, wanted)
            if response.code >= 400:
                failure = "the HPA controller was unable to update the target scale"
                yield self._fail(ABLE, "FailedUpdateScale", failure, response.body.get("message"))
                return
            self._set(
                Condition(ABLE, "True", "SucceededRescale", f"the HPA controller was able to update the target scale to {wanted}")
            )
            self._show(lastScaleTime=timestamp(self._now))
            # A policy that is added later does not count the earlier changes (storeScaleEvent).
            if self._spec.get("behavior"):
                self.history = self.history._replace(changes=noted(self.history.changes, wanted - current, self._now))
            yield Report(self.autoscaler, "SuccessfulRescale", f"New size: {wanted}; reason: {reason}")
        self._show(desiredReplicas=wanted)

    def _fail(self, type_: str, reason: str, what: str, why: str) -> Report:
        self._set(Condition(type_, "False", reason, f"{what}: {why}"))
        return Report(self.autoscaler, reason, f"{what}: {why}", WARNING)

    def _set(self, *conditions: Condition) -> None:
        self.autoscaler = with_conditions(self.autoscaler, conditions, timestamp(self._now))

    def _show(self, **fields: object) -> None:
        self.autoscaler = self.autoscaler | {"status": self.autoscaler["status"] | fields}


def _update_scale(path: str, scale: Object, replicas: int) -> Generator[Request, Response, Response]:
    """Replace a scale, and after a conflict its latest version. Return the last response (reconcileAutoscaler)."""
    for _ in range(ATTEMPTS):
        response = yield replace(path, scale | {"spec": {"replicas": replicas}})
        if response.code != 409:
            break
        latest = yield get(path)
        if latest.code == 200:
            scale = latest.body
    return response


def _find_known_rivals(view: View, autoscaler: Object, pods: Sequence[Object]) -> list[str]:
    """An autoscaler is only known once it has looked for pods. So the first of two that start together acts once."""
    rivals = []
    for other in view.select(AUTOSCALERS, by_namespace, autoscaler["metadata"]["namespace"]):
        known = view.get(SELECTORS, key_of(other))
        if known and known["uid"] == other["metadata"]["uid"] and key_of(other) != key_of(autoscaler):
            selector = parse_labels(known["selector"])
            if any(selector.matches(labels_of(pod)) for pod in pods):
                rivals.append(other["metadata"]["name"])
    return rivals


def autoscaler(options: Options, measure: Measure = proposal, find_rivals: FindRivals = _find_known_rivals) -> Controller:
    """The controller for all autoscalers."""
    watches = (Watched(AUTOSCALERS, _changed), Watched(PODS, no_keys), Watched(DEFINITIONS, no_keys))
    reconcile = partial(_reconcile, options.horizontal_pod_autoscaler_sync_period, measure, find_rivals)
    return Controller(NAME, watches, reconcile)


def _changed(_view: View, change: Change) -> Iterable[Key]:
    """An autoscaler of which a user has changed something. All else, also a deletion, is looked at in the next period."""
    old, new = (each and (each["spec"], each["metadata"].get("annotations")) for each in (change.old, change.new))
    return (key_of(change.value),) if new and old != new else ()


def _reconcile(
    period: float, measure: Measure, find_rivals: FindRivals, view: View, memory: History | None, key: Key, now: float
) -> Reporting:
    seen = view.get(AUTOSCALERS, key)
    if seen is None:
        yield Remember(SELECTORS, key, None)
        return None
    is_stale = False
    # The history is kept by name, so an autoscaler that is replaced between two syncs inherits it (reconcileKey).
    round_ = Round(view, seen, memory or History(), now, measure, find_rivals)
    yield from round_.run()
    if round_.autoscaler["status"] != seen["status"]:
        is_stale = (yield replace(f"{AUTOSCALERS.path(*key)}/status", round_.autoscaler)).code == 409
    return Next(round_.history, period, has_failed=is_stale)
