"""Explains the writes of the two controllers that drive workloads by the clock: those of CronJobs and of autoscalers.

Metrics are in no log, nor is what they asked for earlier. So an autoscaler's write is explained if some metrics lead to it. That
checks its target, its bounds, its rates and its conditions.
"""

from collections.abc import Hashable, Iterable, Iterator, Sequence
from functools import partial
from itertools import pairwise, product
from zoneinfo import ZoneInfo

from kubeproof.conformance.systems.kubernetes.objects.fields import at, condition
from kubeproof.conformance.systems.kubernetes.write_validation.caches import Cache
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call
from kubeproof.conformance.systems.kubernetes.write_validation.store import Store
from kubeproof.conformance.systems.kubernetes.write_validation.subject import Attempt, Steps, Subject
from kubeproof.conformance.systems.kubernetes.write_validation.subjects.owners import find_owner_keys
from kubeproof.conformance.systems.kubernetes.write_validation.subjects.steering import FORWARD, intercept
from kubeproof.conformance.systems.kubernetes.write_validation.syncs import parse_path
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.requests import AUTOSCALERS, CRON_JOBS, PODS, Object
from kubeproof.impl.client.view import Key, View, by_namespace, key_of
from kubeproof.impl.controllers import DEFAULT
from kubeproof.impl.controllers.autoscaler import ACTIVE, autoscaler
from kubeproof.impl.controllers.autoscaler_limits import History
from kubeproof.impl.controllers.autoscaler_metrics import NoMetric, Proposal, Workload
from kubeproof.impl.controllers.cron_job import SCHEDULED, cron_job
from kubeproof.impl.controllers.kinds import STORED, kind_in_any_version

CRON_JOB = cron_job(ZoneInfo)
AUTOSCALER = "horizontal-pod-autoscaler"
CLOCK_OFFSETS_S = (0, 2)
"""The controller acts 0.1 s after a scheduled time, by a clock that may be ahead of the API server's."""
DEMANDS = (None, 0, 2**31)
"""What metrics may ask for: the logged number of replicas, or one beyond either limit."""
STABILIZED_AND_LIMITED = ((2**31, 2**30), (0, 1))
"""A present demand and a milder earlier one, which is still beyond the limit."""


def _start_cron_job(attempt: Attempt) -> Steps:
    if not at(attempt.view.get(CRON_JOBS, attempt.key), "spec", "timeZone") and attempt.calls:
        scheduled = at(attempt.calls[0].body, "metadata", "annotations", SCHEDULED) or "Z"
        if not scheduled.endswith("Z"):
            attempt.view.note_lack("the time zone of the controller manager is not known")
    return CRON_JOB.reconcile(attempt.view, None, attempt.key, attempt.now + attempt.variant)


def _find_cron_jobs(call: Call, store: Store) -> Iterable[Hashable]:
    # A Job that has lost its owner may still be listed as active.
    return find_owner_keys("CronJob", call, store) or [call.key._replace(name=call.key.name.rpartition("-")[0])]


def _start_autoscaler(attempt: Attempt) -> Steps:
    value = attempt.view.get(AUTOSCALERS, attempt.key)
    if value is None:
        return
    body = attempt.calls[0].body
    logged = at(body, "spec", "replicas") or at(body, "status", "desiredReplicas") or 0
    present, earlier = (logged if demand is None else demand for demand in attempt.variant)
    report = next((call.body for call in attempt.calls if call.resource == AUTOSCALERS), None)
    if at(report, "status", "observedGeneration") or not value["spec"]["minReplicas"]:
        attempt.view.note_lack("the reference lacks the feature gates HPAGeneration and HPAScaleToZero")

    def propose(_workload: Workload, metric: Object) -> Proposal:
        if report is None:
            return Proposal(present, "", {})
        statuses = dict(enumerate(at(report, "status", "currentMetrics") or ()))
        status = statuses.get(value["spec"]["metrics"].index(metric), {})
        if not status.get("type"):
            raise NoMetric
        return Proposal(present, "", status)

    history = History(((attempt.now, earlier),), tuple(_list_rescalings(attempt, value)))
    read_scale = partial(_read_scale, attempt.view, report)
    yield from intercept(attempt.reconcile(autoscaler(DEFAULT, propose, partial(_find_rivals, report)), history), read_scale)


def _find_rivals(report: Object | None, view: View, value: Object, _pods: Sequence[Object]) -> list[str]:
    """No log has the selectors that the controller remembers. So any other autoscaler of the namespace may be a rival, or not."""
    if condition(report, ACTIVE).get("reason") != "AmbiguousSelector":
        return []
    neighbours = view.select(AUTOSCALERS, by_namespace, key_of(value).namespace)
    return [key_of(other).name for other in neighbours if key_of(other) != key_of(value)]


def _read_scale(view: Cache, report: Object | None, request: object) -> object:
    """Respond to a read of a scale. Its selector only chooses the pods to measure, so any valid one will do."""
    if not isinstance(request, Request) or request.method != "GET":
        return FORWARD
    resource, key = parse_path(request.path)
    selector = "any"
    if all(kind.resource != resource for kind in STORED):
        view.note_lack(f"the logs lack the scale of {resource.plural}")
        if condition(report, ACTIVE).get("reason") == "InvalidSelector":
            selector = ""
    target = view.reread(resource, key)
    if target is None:
        return Response(404, {})
    metadata = {name: target["metadata"][name] for name in ("name", "uid", "resourceVersion")}
    spec = {"replicas": at(target, "spec", "replicas") or 0}
    return Response(200, {"metadata": metadata, "spec": spec, "status": {"selector": selector}})


def _list_rescalings(attempt: Attempt, value: Object) -> Iterator[tuple[float, int]]:
    """Yield when this process has changed the replicas of an autoscaler's target, and by how many."""
    target = value["spec"]["scaleTargetRef"]
    kind = kind_in_any_version(attempt.view, {"apiVersion": ""} | target)
    if kind is None:
        attempt.view.note_lack(f"the logs lack the definition of {target['kind']}")
        return
    first = attempt.calls[0]
    for old, new in pairwise(attempt.view.store.list_versions(kind.resource, Key(attempt.key.namespace, target["name"]))):
        is_own = (new.call.sender, new.call.process) == (first.sender, first.process)
        if is_own and new.began < first.began:
            # A period often ends with a sync. The engine also tries earlier times for that, at which the change still counts.
            yield new.began - 1, (at(new.value, "spec", "replicas") or 0) - (at(old.value, "spec", "replicas") or 0)


def _find_autoscalers(call: Call, store: Store) -> Iterable[Hashable]:
    """Return the written autoscaler, or those of the scaled object. If the log has none, that of the same name is looked up."""
    if call.resource == AUTOSCALERS:
        return [call.key]
    keys = []
    for key in store.list_keys(AUTOSCALERS, call.key.namespace):
        targets = [at(version.value, "spec", "scaleTargetRef", "name") for version in store.list_versions(AUTOSCALERS, key)]
        if call.key.name in targets:
            keys.append(key)
    return keys or [call.key]


PERIODIC = (
    Subject(CRON_JOB.name, _start_cron_job, _find_cron_jobs, variants=CLOCK_OFFSETS_S, watcher=CRON_JOB),
    Subject(
        AUTOSCALER,
        _start_autoscaler,
        _find_autoscalers,
        variants=(*product(DEMANDS, repeat=2), *STABILIZED_AND_LIMITED),
        digests={PODS: lambda _pod: None},
        doubt=lambda _call: "the autoscaler's metrics and its memory of them are not logged",
    ),
)
