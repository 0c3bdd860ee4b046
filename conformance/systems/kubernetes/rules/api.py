"""Rules about the API server: concurrent writes, deletions, and admission."""

from __future__ import annotations

import json
import re
from fractions import Fraction

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    amount,
    at,
    finalizers,
    has,
    has_ended,
    is_deleted,
    items,
    labels,
    name,
    namespace,
    node_of,
    selects,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.rules.extensions import WIDGETS
from kubeproof.conformance.systems.kubernetes.rules.rule import FORBIDDEN, RESPONSE, Finding, Outcome, converged, on

KINDS = "configmaps", "pods", "replicasets"


def _is_about(write: Write) -> bool:
    """Whether the request names the object that it has changed, and not only causes the change."""
    return f"/{write.kind}/{name(write.value)}/" in f"{write.request.path}/"


def _earlier(write: Write, history: History, kind: str) -> list[Write]:
    """Return the writes of a kind that the request of the latest write has made before."""
    return [other for other in history.writes[history.read : -1] if other.request is write.request and other.kind == kind]


@on(*KINDS)
def preconditions_are_kept(write: Write, history: History) -> Finding:
    """A request that names a UID or a resource version changes no object that has another."""
    body = write.body
    if write.old is None or not _is_about(write) or not isinstance(body, dict):
        return None
    named = body.get("preconditions") or at(body, "deleteOptions", "preconditions") or body.get("metadata") or {}
    is_own = any(other.new is write.old for other in _earlier(write, history, write.kind))  # a deletion may be several writes
    checked = ("uid",) if is_own else ("uid", "resourceVersion")
    wanted = {field: named[field] for field in checked if field in named}
    return wanted.items() <= write.old["metadata"].items() if wanted else None


@on(*KINDS)
def no_update_is_lost(write: Write, _history: History) -> Finding:
    """A request that does not replace an object keeps the labels that it does not name, and its UID."""
    replaces = write.request.method == "PUT" and write.request.path.endswith(name(write.value))
    if write.old is None or write.new is None or replaces:
        return None
    others = {key: value for key, value in labels(write.old).items() if f'"{key}"'.encode() not in write.request.body}
    return others.items() <= labels(write.new).items() and uid(write.old) == uid(write.new)


@on("pods", "replicasets")
def status_and_spec_are_apart(write: Write, _history: History) -> Finding:
    """A write of the status leaves the spec alone, and the generation rises with each change of the spec but a binding."""
    if write.old is None or write.new is None or write.request.path.endswith("/binding"):
        return None
    if write.old["spec"] == write.new["spec"]:
        return True
    has_risen = bool(write.new["metadata"]["generation"] > write.old["metadata"]["generation"])
    return has_risen and not write.request.path.endswith("/status")


@on("pods")
def bound_once(write: Write, _history: History) -> Finding:
    """A pod keeps its node, and gets none while it is being deleted or has a scheduling gate."""
    if write.old is None or node_of(write.old) == node_of(write.value):
        return None
    return not node_of(write.old) and not is_deleted(write.old) and not at(write.old, "spec", "schedulingGates")


@on(*KINDS)
def deletions_wait(write: Write, _history: History) -> Finding:
    """A deletion is never taken back, and an object stays while it has a finalizer or a grace period."""
    if write.old is None or not (is_deleted(write.old) or is_deleted(write.new)):
        return None
    if write.new is not None:
        if not is_deleted(write.old):
            return {*finalizers(write.old)} <= {*finalizers(write.new)}
        is_no_later = is_deleted(write.new) and _grace_s(write.new) <= _grace_s(write.old)
        return is_no_later and {*finalizers(write.new)} <= {*finalizers(write.old)}
    if write.request.method in ("PUT", "PATCH"):
        has_none = not write.body["metadata"].get("finalizers", finalizers(write.old))
        return has_none and is_deleted(write.old) and not _grace_s(write.old)
    is_running = bool(node_of(write.old)) and not has_ended(write.old)
    options = write.body.get("deleteOptions", write.body)
    return not finalizers(write.old) and (not is_running or options.get("gracePeriodSeconds") == 0)


def _grace_s(value: Object) -> int:
    return at(value, "metadata", "deletionGracePeriodSeconds") or 0


@on(RESPONSE)
def accepted_writes_take_effect(outcome: Outcome, history: History) -> Finding:
    """When a deletion, an eviction, a binding or a patch of labels succeeds, the object is as it was requested to be."""
    if outcome.code >= 400 or not (found := re.fullmatch(r"/api/v1/namespaces/default/(\w+)/([^/]+)(.*)", outcome.request.path)):
        return None
    value, body = history.objects.get(found[1], found[2]), json.loads(outcome.request.body)
    if outcome.request.method == "DELETE" or found[3] == "/eviction":
        return is_deleted(value)
    if found[3] == "/binding":
        return bool(node_of(value) == body["target"]["name"])
    return all(labels(value).get(key) == wanted for key, wanted in labels(body).items()) if labels(body) and value else None


@on(RESPONSE)
def reads_are_fresh(outcome: Outcome, history: History) -> Finding:
    """A read without a version has the latest state. With one, it has a state that is not older, or exactly that one if it
    asks for it. A list has the objects of the version that it names."""
    request, body = outcome.request, outcome.body
    if request.method != "GET" or outcome.code != 200:
        return None

    def number(revision: int) -> int:
        return sum(write.revision <= revision for write in history.writes)

    wanted, (kind, _, its_name) = request.query.get("resourceVersion"), request.path.split("/", 5)[5].partition("/")
    allowed = range(number(int(wanted)) if wanted else history.count, history.count + 1)
    if its_name:
        return any(
            at(state.get(kind, its_name), "metadata", "resourceVersion") == _version(body)
            for state in map(history.state, allowed)
        )
    state = history.state(number(int(_version(body))))
    is_allowed = state.number in allowed[: 1 if request.query.get("resourceVersionMatch") == "Exact" else None]
    return is_allowed and sorted(map(_version, body["items"])) == sorted(map(_version, state.all(kind)))


def _version(value: Object) -> str:
    return str(value["metadata"]["resourceVersion"])


@on("pods", "poddisruptionbudgets")
def evictions_are_counted(write: Write, history: History) -> Finding:
    """The eviction of a ready pod first takes a disruption that an up-to-date budget allows, and notes the pod there."""
    if not write.request.path.endswith("/eviction") or write.old is None:
        return None
    if write.kind == "pods":
        budgets = history.objects.all("poddisruptionbudgets")
        is_covered = has(write.old, "Ready") and any(selects(each["spec"]["selector"], labels(write.old)) for each in budgets)
        return bool(_earlier(write, history, "poddisruptionbudgets")) if is_covered and not is_deleted(write.old) else None
    old, new = write.old["status"], write.value["status"]
    is_noted = {*new["disruptedPods"]} == {*old.get("disruptedPods", ()), name(write.body)}
    is_current = old["observedGeneration"] == write.old["metadata"]["generation"]
    return bool(is_noted and is_current and 0 <= new["disruptionsAllowed"] == old["disruptionsAllowed"] - 1)


def usage(objects: Objects, resource: str) -> Fraction:
    """Return how much the objects use of a resource of a quota."""
    pods = [pod for pod in objects.all("pods") if not has_ended(pod)]
    if resource.startswith("requests."):
        containers = [container for pod in pods for container in pod["spec"]["containers"]]
        return Fraction(sum(amount(at(each, "resources", "requests", resource.removeprefix("requests."))) for each in containers))
    counted = pods if resource == "pods" else objects.all(resource)
    return Fraction(sum(namespace(value) == "default" for value in counted))


@on("pods", "configmaps")
def quotas_are_kept(write: Write, history: History) -> Finding:
    """No object is created beyond a ResourceQuota."""
    limits = [limit for quota in history.objects.all("resourcequotas") for limit in quota["spec"]["hard"].items()]
    return all(usage(history.objects, resource) <= amount(hard) for resource, hard in limits) if write.creates else None


@converged()
def quotas_show_the_usage(history: History) -> bool:
    """The status of a ResourceQuota has what the objects use."""
    quotas = history.objects.all("resourcequotas")
    used = [(resource, at(quota, "status", "used", resource)) for quota in quotas for resource in quota["spec"]["hard"]]
    return all(amount(shown) == usage(history.objects, resource) for resource, shown in used)


@on("services")
def addresses_are_unique(_write: Write, history: History) -> bool:
    """No two Services have the same cluster IP or the same node port."""
    specs = [service["spec"] for service in history.objects.all("services")]
    taken = [spec.get(field) for spec in specs for field in ("clusterIP", "healthCheckNodePort")]
    taken += [number for spec in specs for number in {port.get("nodePort") for port in spec["ports"]}]
    taken = [number for number in taken if number not in (None, "None")]
    return len(taken) == len({*taken})


@on("pods", "configmaps")
def namespaces_are_open(write: Write, history: History) -> Finding:
    """An object is created only in a namespace that existed, and was not being deleted, when the request arrived."""
    return (
        any(not is_deleted(state.get("namespaces", namespace(write.value))) for state in history.fresh())
        if write.creates
        else None
    )


@on("pods")
def pods_are_admissible(write: Write, history: History) -> Finding:
    """A new pod keeps to the LimitRanges and the security level of its namespace, and its account and priority class exist."""
    if not write.creates:
        return None
    objects, spec, within = history.objects, write.value["spec"], namespace(write.value)
    ranges = [limit for found in objects.all("limitranges") if namespace(found) == within for limit in found["spec"]["limits"]]
    sizes = [amount(at(container, "resources", "limits", "cpu")) for container in spec["containers"]]
    is_within = all(amount(limit["min"]["cpu"]) <= size <= amount(limit["max"]["cpu"]) for limit in ranges for size in sizes)
    containers = spec["containers"] + items(spec, "initContainers")
    is_privileged = spec.get("hostNetwork") or any(at(container, "securityContext", "privileged") for container in containers)
    is_guarded = "pod-security.kubernetes.io/enforce" in labels(objects.get("namespaces", within))
    priority = at(objects.get("priorityclasses", spec["priorityClassName"]), "value") if "priorityClassName" in spec else 0
    has_account = objects.get("serviceaccounts", spec["serviceAccountName"], within) is not None
    return is_within and not (is_privileged and is_guarded) and has_account and spec["priority"] == priority


@on(FORBIDDEN)
def forbidden_requests_fail(outcome: Outcome, _history: History) -> bool:
    """A request that a limit, a quota, a role, a policy or a budget forbids is rejected. A dry run changes nothing."""
    is_dry = "dryRun" in outcome.request.query or b"dryRun" in outcome.request.body
    return not outcome.has_written if is_dry else outcome.code >= 400


@on(
    *("customresourcedefinitions", WIDGETS, "nodes", "persistentvolumes", "persistentvolumeclaims"),
    *("resourcequotas", "poddisruptionbudgets", "deployments", "statefulsets", "daemonsets", "jobs", "pods"),
)
def subresources_keep_to_their_part(write: Write, _history: History) -> Finding:
    """A request to the subresource `status` leaves the spec alone. One to the object leaves the status alone."""
    if write.old is None or write.new is None or write.request.method != "PATCH":
        return None
    if write.request.path.endswith("/status"):
        return bool(write.old["spec"] == write.new["spec"])
    return all(at(write.old, "status", field) == at(write.new, "status", field) for field in write.body.get("status", ()))
