"""PodDisruptionBudget: how many pods may be evicted now (pkg/controller/disruption).

The status says how many pods are healthy and how many must be. An eviction lowers `disruptionsAllowed` by itself, and lists its
pod in `disruptedPods`, until this controller has seen the deletion.
"""

from collections.abc import Generator, Iterable
from functools import partial
from typing import TypedDict

from kubeproof.impl.apiserver.label_selectors import selector_of
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.conditions import observe_generation
from kubeproof.impl.client.controller import Change, Controller, Failed, Next, Step, Watched, Work, no_keys, sent
from kubeproof.impl.client.requests import (
    DEPLOYMENTS,
    POD_DISRUPTION_BUDGETS,
    PODS,
    REPLICA_SETS,
    STATEFUL_SETS,
    Object,
    Resource,
    get,
    replace,
)
from kubeproof.impl.client.times import seconds, timestamp
from kubeproof.impl.client.view import Key, View, by_label, by_namespace, key_of
from kubeproof.impl.controllers.adoption import labels_of
from kubeproof.impl.controllers.bugs import NO_BUGS, Bugs
from kubeproof.impl.controllers.limits import pods_of_limit
from kubeproof.impl.controllers.pods import condition, has_ended, is_deleted, is_ready

DELETION_S = 120
"""An evicted pod that is not deleted after this time counts as healthy again."""
SCALABLE = {"Deployment": DEPLOYMENTS, "ReplicaSet": REPLICA_SETS, "StatefulSet": STATEFUL_SETS}
TARGET, ALLOWED = "DisruptionTarget", "DisruptionAllowed"
Reading = Generator[Request, Response, int]


class Census(TypedDict):
    """How many pods a budget selects and finds healthy, the names of those that are about to be deleted, and the controllers."""

    pods: int
    healthy: int
    disrupted: list[str]
    owners: list[Object]


class NotCountable(Exception):
    """It is unknown how many pods there should be."""


def _reconcile(bugs: Bugs, view: View, _memory: None, key: Key | tuple[str, Key], now: float) -> Step:
    if not isinstance(key, Key):
        return (yield from _forget_target(view, key[1], now))
    budget = view.get(POD_DISRUPTION_BUDGETS, key)
    if budget is None:
        return None
    ends = {name: seconds(time) + DELETION_S for name, time in (budget["status"].get("disruptedPods") or {}).items()}
    census = _ask_for_census(bugs, view, budget, [name for name, end in ends.items() if end > now])
    disrupted = {name: ends[name] for name in census["disrupted"]}
    healthy = census["healthy"]
    try:
        expected, desired = yield from _expected(view, budget, census)
    except NotCountable as problem:
        yield from _fail_safe(budget, str(problem), now)
        return None
    counts = {"currentHealthy": healthy, "desiredHealthy": desired, "expectedPods": expected}
    counts |= {"disruptionsAllowed": max(0, healthy - desired) if expected else 0}
    kept = {name: timestamp(end - DELETION_S) for name, end in disrupted.items()}
    status = {name: each for name, each in budget["status"].items() if name != "disruptedPods"} | counts
    status |= {"observedGeneration": budget["metadata"]["generation"]} | ({"disruptedPods": kept} if kept else {})
    reason = "SufficientPods" if counts["disruptionsAllowed"] else "InsufficientPods"
    # Of the condition, only the status and the reason are compared (ConditionsAreUpToDate).
    shown = condition(budget, ALLOWED) or {}
    if status != budget["status"] or (shown.get("status"), shown.get("reason")) != (_format_status(reason), reason):
        response = yield _replace_status(budget, _with_allowance(status, reason, "", now))
        if response.code == 409:
            raise Failed(response.body["message"])
        if response.code >= 400:
            yield from _fail_safe(budget, response.body.get("message", ""), now)
            return None
    return Next(after_s=min(disrupted.values()) - now if disrupted else None)


def _fail_safe(budget: Object, problem: str, now: float) -> Work:
    """Allow no eviction after an error other than a conflict. The change of the status triggers the next sync (failSafe)."""
    status = _with_allowance(budget["status"] | {"disruptionsAllowed": 0}, "SyncFailed", problem, now)
    if status != budget["status"]:
        yield from sent(_replace_status(budget, status))


def _replace_status(budget: Object, status: Object) -> Request:
    return replace(f"{POD_DISRUPTION_BUDGETS.path(*key_of(budget))}/status", budget | {"status": status})


def _ask_for_census(bugs: Bugs, view: View, budget: Object, evicted: list[str]) -> Census:
    """Return the census of the pods that a budget selects."""
    ((namespace, *label),) = by_selected_label(budget)
    index, value = (by_label, (namespace, *label)) if label else (by_namespace, namespace)
    return view.derive(PODS, index, value, _take_census, budget["spec"].get("selector"), evicted, bugs.evicted_pods_healthy)


def _take_census(candidates: list[Object], selector: Object | None, evicted: list[str], counts_evicted: bool) -> Census:
    matches = selector_of(selector).matches
    pods = [pod for pod in candidates if matches(labels_of(pod))]
    present = {pod["metadata"]["name"]: pod for pod in pods if not is_deleted(pod)}
    disrupted = [name for name in present if name in evicted]
    healthy = sum(is_ready(pod) for name, pod in present.items() if counts_evicted or name not in evicted)
    owners: list[Object] = []
    for owner in map(_controller, pods):
        if owner is not None and owner not in owners:
            owners.append(owner)
    return {"pods": len(pods), "healthy": healthy, "disrupted": disrupted, "owners": owners}


def by_selected_label(budget: Object) -> Iterable[tuple[str, ...]]:
    """Budgets by their namespace and one of the labels that they select, if they name any."""
    labels = (budget["spec"].get("selector") or {}).get("matchLabels") or {}
    return [(budget["metadata"]["namespace"], *min(labels.items(), default=()))]


def _expected(view: View, budget: Object, census: Census) -> Generator[Request, Response, tuple[int, int]]:
    """How many pods there should be, and how many of them must be healthy. Percentages are rounded up, both kinds of them."""
    spec, namespace = budget["spec"], budget["metadata"]["namespace"]
    if "maxUnavailable" in spec:
        total = yield from _total_scale(view, namespace, census["owners"])
        return total, max(0, total - pods_of_limit(spec["maxUnavailable"], total, rounds_up=True))
    minimum = spec.get("minAvailable")
    if minimum is None:
        return 0, 0  # Without a limit, no pods are expected, which allows no disruption (getExpectedPodCount).
    total = (yield from _total_scale(view, namespace, census["owners"])) if isinstance(minimum, str) else census["pods"]
    return total, pods_of_limit(minimum, total, rounds_up=True)


def _total_scale(view: View, namespace: str, owners: Iterable[Object]) -> Reading:
    """The sum of what the controllers of some pods want to have. Pods without a controller do not count."""
    scales: dict[str, int] = {}
    for reference in owners:
        owner = reference
        if owner["uid"] in scales:
            continue
        replica_set = view.get(REPLICA_SETS, (namespace, owner["name"])) if owner["kind"] == "ReplicaSet" else None
        above = _controller(replica_set) if replica_set and replica_set["metadata"]["uid"] == owner["uid"] else None
        # The ReplicaSet of a Deployment that is not cached counts by itself (getPodDeployment, getScaleController).
        if above and above["kind"] == "Deployment" and _find_cached(view, namespace, above):
            owner = above
        scales[owner["uid"]] = yield from _scale(view, namespace, owner)
    return sum(scales.values())


def _controller(value: Object) -> Object | None:
    return next((each for each in value["metadata"].get("ownerReferences") or () if each.get("controller")), None)


def _scale(view: View, namespace: str, owner: Object) -> Reading:
    """Return the replicas of an owner. If it is not cached, they are read from its subresource scale (getScaleController)."""
    found = _find_cached(view, namespace, owner)
    if found is None:
        resource = _watched_resource(owner) or (yield from _scalable(owner))
        response = yield get(f"{resource.path(namespace, owner['name'])}/scale")
        found = response.body if response.code == 200 else None
    if found is None or found["metadata"]["uid"] != owner["uid"]:
        raise NotCountable(f"found no controller {owner['kind']} {owner['name']}")
    return int(found["spec"].get("replicas", 0))


def _find_cached(view: View, namespace: str, owner: Object) -> Object | None:
    resource = _watched_resource(owner)
    found = view.get(resource, (namespace, owner["name"])) if resource else None
    return found if found and found["metadata"]["uid"] == owner["uid"] else None


def _watched_resource(owner: Object) -> Resource | None:
    """The version of a reference does not matter, and old objects still name the group `extensions` (verifyGroupKind)."""
    groups = ("apps/",) if owner["kind"] == "StatefulSet" else ("apps/", "extensions/")
    return SCALABLE.get(owner["kind"]) if owner["apiVersion"].startswith(groups) else None


def _scalable(owner: Object) -> Generator[Request, Response, Resource]:
    prefix = f"/apis/{owner['apiVersion']}" if "/" in owner["apiVersion"] else f"/api/{owner['apiVersion']}"
    response = yield get(prefix)
    if response.code != 200:  # For an unknown group, the body is plain text.
        raise NotCountable(f"no matches for kind {owner['kind']} in version {owner['apiVersion']}")
    resources = {each["name"]: each["kind"] for each in response.body["resources"]}
    for name, kind in resources.items():
        if kind == owner["kind"] and f"{name}/scale" in resources:
            return Resource(prefix, name)
    raise NotCountable(f"{owner['kind']} does not implement the scale subresource")


def _format_status(reason: str) -> str:
    return "True" if reason == "SufficientPods" else "False"


def _with_allowance(status: Object, reason: str, message: str, now: float) -> Object:
    """The status with the condition that says whether pods may be evicted."""
    value = _format_status(reason)
    old = condition({"status": status}, ALLOWED)
    since = old["lastTransitionTime"] if old and old["status"] == value else timestamp(now)
    new = {"type": ALLOWED, "status": value, "reason": reason, "message": message, "lastTransitionTime": since}
    new |= {"observedGeneration": status["observedGeneration"]} if status.get("observedGeneration") else {}
    return status | {"conditions": [*[each for each in status.get("conditions") or () if each["type"] != ALLOWED], new]}


def _forget_target(view: View, key: Key, now: float) -> Step:
    """Take back the condition of a pod that was to be disrupted, but is still there."""
    pod = view.get(PODS, key)
    if pod is None or not _is_target(pod):
        return None
    target = condition(pod, TARGET) or {}
    wait = seconds(target.get("lastTransitionTime") or timestamp(0)) + DELETION_S - now
    if wait > 0:
        return Next(after_s=wait)
    cleared: Object = {"type": TARGET, "status": "False", "lastTransitionTime": timestamp(now)}
    cleared |= observe_generation(view.release, pod)
    conditions = [cleared if each is target else each for each in pod["status"]["conditions"]]
    yield from sent(replace(f"{PODS.path(*key)}/status", pod | {"status": pod["status"] | {"conditions": conditions}}))
    return None


def _is_target(pod: Object) -> bool:
    found = condition(pod, TARGET)
    is_about_to_go = found is not None and found["status"] == "True" and found.get("reason") != "TerminationByKubelet"
    return is_about_to_go and not is_deleted(pod) and not has_ended(pod)


def _pod_keys(view: View, change: Change) -> Iterable[Key | tuple[str, Key]]:
    """The budget of a pod. Of several that match only one is woken, so the status of the others is outdated; 1.38 wakes all."""
    pod = change.value
    namespace, labels = pod["metadata"]["namespace"], labels_of(pod)
    places = [(namespace,), *[(namespace, *label) for label in labels.items()]]
    budgets = [each for place in places for each in view.select(POD_DISRUPTION_BUDGETS, by_selected_label, place)]
    yield from sorted(key_of(each) for each in budgets if selector_of(each["spec"].get("selector")).matches(labels))[:1]
    if change.new and _is_target(pod):
        yield "pod", key_of(pod)


def disruption_controller(bugs: Bugs = NO_BUGS) -> Controller:
    """Return the controller for all budgets."""
    watches = (Watched(POD_DISRUPTION_BUDGETS), Watched(PODS, _pod_keys), *[Watched(each, no_keys) for each in SCALABLE.values()])
    return Controller("disruption-controller", watches, partial(_reconcile, bugs))


DISRUPTION = disruption_controller()
