"""Rules about the API server: optimistic concurrency, graceful deletion, consistent reads, evictions and admission.

Controllers rely on these guarantees, for example that an update with a stale resourceVersion fails. Each decorated function is
one rule (see rule.py). Those that parse request bodies run only in scripts (scripted/), where the form of each request is
known. The others need only stored objects, so they also check simulations and logs.
"""

import json
import re
from collections.abc import Iterator
from functools import partial

from kubeproof.conformance.systems.kubernetes.objects.amounts import ONE, format_amount, parse_amounts
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    finalizers,
    has_ended,
    is_active,
    is_deleted,
    is_healthy,
    items,
    labels,
    name,
    namespace,
    node_of,
    parse_amount,
    selects,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.writes import BINDS, CREATES, DELETES, REMOVES, UPDATES, Write
from kubeproof.conformance.systems.kubernetes.rules.extensions import WIDGETS
from kubeproof.conformance.systems.kubernetes.rules.pools import (
    CLUSTER_IPS,
    NODE_PORTS,
    compute_demand,
    compute_growth,
    explain_address_shortage,
    explain_quota_shortage,
    find_counted_kind,
    make_quota_pool,
)
from kubeproof.conformance.systems.kubernetes.rules.rule import (
    FORBIDDEN,
    RESPONSE,
    SCRIPT,
    Check,
    Mismatch,
    Outcome,
    converged,
    expect,
    on,
)

KINDS = "configmaps", "pods", "replicasets"
CONCEPTS = "reference/using-api/api-concepts/"
QUOTAS = "concepts/policy/resource-quotas/"
ADMISSION = "reference/access-authn-authz/admission-controllers/"
STATUS = "concepts/overview/working-with-objects/#object-spec-and-status"
POLICY_FINALIZERS = {"Orphan": "orphan", "Foreground": "foregroundDeletion"}
COLLECTOR_FINALIZERS = {*POLICY_FINALIZERS.values()}
"""Each deletion may add and remove these, by its propagation policy."""
COLLECTIVELY, SINGLY = "collectively", "singly"
"""Two namespaces with equal objects. A script deletes them one by one in the second, and then as a collection in the first."""
on_request = partial(on, needs=SCRIPT, source=CONCEPTS)
"""Declares a rule that reads the bodies of requests, in the forms that scripts send."""
CHECKED_QUOTA_RESOURCES = {
    **dict.fromkeys(("pods", "cpu", "memory", "requests.cpu", "requests.memory"), "pods"),
    **dict.fromkeys(("configmaps", "count/configmaps"), "configmaps"),
    **dict.fromkeys(("secrets", "count/secrets"), "secrets"),
}
"""The kind that uses each resource. Most resources have two names."""


def _is_target_of_request(write: Write) -> bool:
    """Whether the request's path names the changed object. If not, the write is a side effect of the request."""
    return f"/{write.kind}/{name(write.value)}/" in f"{write.request.path}/"


def _find_earlier_writes(write: Write, history: History, kind: str) -> list[Write]:
    """Return the earlier writes to objects of a kind that the same request has caused."""
    return [other for other in history.writes[history.read : -1] if other.request is write.request and other.kind == kind]


@on_request(*KINDS)
def preconditions_are_kept(write: Write, history: History) -> Check:
    """A request that names a UID or a resource version changes no object that has another.
    Otherwise it overwrites what its sender has not read."""
    body = write.body
    if write.old is None or not _is_target_of_request(write) or not isinstance(body, dict):
        return None
    preconditions = body.get("preconditions") or at(body, "deleteOptions", "preconditions") or body.get("metadata") or {}
    # A deletion may be several writes, and the version 0 makes an update unconditional (registry/store.go, Update).
    continues_own_write = any(other.new == write.old for other in _find_earlier_writes(write, history, write.kind))
    is_unconditional = write.request.method in ("PUT", "PATCH") and preconditions.get("resourceVersion") == "0"
    checked_fields = ("uid",) if continues_own_write or is_unconditional else ("uid", "resourceVersion")
    wanted = {field: preconditions[field] for field in checked_fields if field in preconditions}
    found = {field: write.old["metadata"][field] for field in wanted}
    return expect(found == wanted, str(wanted), found) if wanted else None


@on_request(*KINDS)
def no_update_is_lost(write: Write, history: History) -> Check:
    """A request that does not replace an object keeps the labels that it does not name, and its UID. No request brings a removed
    object back. Otherwise it undoes a concurrent write."""
    if write.creates and any(uid(earlier.value) == uid(write.value) for earlier in history.writes[:-1]):
        return Mismatch("a new UID", f"{uid(write.value)}, which a removed object had")
    replaces = write.request.method == "PUT" and write.request.path.endswith(name(write.value))
    if write.old is None or write.new is None or replaces:
        return None
    if uid(write.old) != uid(write.new):
        return Mismatch(f"the UID {uid(write.old)}", uid(write.new))
    others = {key: value for key, value in labels(write.old).items() if f'"{key}"'.encode() not in write.request.body}
    return expect(others.items() <= labels(write.new).items(), f"the labels {others}", labels(write.new))


@on("pods", "replicasets", when=(UPDATES, DELETES), needs=SCRIPT, source=STATUS)
def status_and_spec_are_apart(write: Write, _history: History) -> Check:
    """A write of the status leaves the spec alone, and the generation rises with each change of the spec but a binding.
    Otherwise controllers miss the change. After an upgrade, a real API server adds new defaults in any write."""
    if write.old is None or write.new is None or write.old["spec"] == write.new["spec"]:
        return True
    if write.request.path.endswith("/status"):
        return Mismatch("the same spec", write.new["spec"])
    old, new = (value["metadata"]["generation"] for value in (write.old, write.new))
    return expect(new > old, f"a generation above {old}", new)


@on("pods", when=(BINDS, UPDATES, DELETES), source="concepts/workloads/pods/pod-lifecycle/#pod-lifetime")
def bound_once(write: Write, _history: History) -> Check:
    """A pod keeps its node, and gets none while it is being deleted or has a scheduling gate. Otherwise it may run twice."""
    old = node_of(write.old)
    new = node_of(write.value)
    if old == new:
        return None
    is_free = not old and not is_deleted(write.old) and not at(write.old, "spec", "schedulingGates")
    return expect(is_free, f"the node {old}" if old else "no node while it is deleted or gated", new or "none")


@on("pods", "replicasets", when=UPDATES, source=f"{CONCEPTS}#resource-deletion")
def deletions_are_final(write: Write, _history: History) -> Check:
    """An object that is being deleted stays so, and gets neither a longer grace period nor a new finalizer.
    Otherwise it lives on beside its replacement."""
    if not is_deleted(write.old):
        return None
    if not is_deleted(write.new):
        return Mismatch("a deletion timestamp", "none")
    if added := {*finalizers(write.new)} - {*finalizers(write.old)} - COLLECTOR_FINALIZERS:
        return Mismatch("no new finalizer", min(added))
    old = _get_grace_period_s(write.old)
    new = _get_grace_period_s(write.new)
    return expect(new <= old, f"a grace period of at most {old} s", f"{new} s")


@on_request(*KINDS, when=(UPDATES, DELETES, REMOVES))
def deletions_wait(write: Write, history: History) -> Check:
    """A deletion is never taken back, and an object stays while it has a finalizer or a grace period.
    Otherwise nothing cleans up after it."""
    if write.change == UPDATES:
        return deletions_are_final.holds(write, history)
    old = write.old or {}
    pending_finalizers = finalizers(write.old)
    if write.request.method == "DELETE":
        pending_finalizers = [each for each in pending_finalizers if each not in _find_dropped_finalizers(write.body)]
    if write.new is not None:
        return expect(
            {*pending_finalizers} <= {*finalizers(write.new)}, f"the finalizers {pending_finalizers}", finalizers(write.new)
        )
    if write.request.method in ("PUT", "PATCH"):
        pending_finalizers = write.body["metadata"].get("finalizers", pending_finalizers)
        has_grace = not is_deleted(old) or _get_grace_period_s(old) > 0
    else:
        options = write.body.get("deleteOptions", write.body)
        has_grace = bool(node_of(old)) and not has_ended(old) and options.get("gracePeriodSeconds") != 0
    return expect(
        not pending_finalizers and not has_grace, "no finalizer and no grace period", pending_finalizers or "a grace period"
    )


def _find_dropped_finalizers(options: Object) -> set[str]:
    """Return the finalizers of the garbage collector that a deletion removes: those of other policies than the one it names."""
    orphans = options.get("orphanDependents")
    policy = options.get("propagationPolicy") if orphans is None else "Orphan" if orphans else "Background"
    return {finalizer for other, finalizer in POLICY_FINALIZERS.items() if policy and other != policy}


def _get_grace_period_s(value: Object | None) -> int:
    return at(value, "metadata", "deletionGracePeriodSeconds") or 0


@on_request(RESPONSE)
def accepted_writes_take_effect(outcome: Outcome, history: History) -> Check:
    """When a deletion, an eviction, a binding or a patch of labels succeeds, the object is as it was requested to be.
    Otherwise its sender never repeats it."""
    if outcome.code >= 400 or not (
        path_match := re.fullmatch(r"/api/v1/namespaces/([^/]+)/(\w+)/([^/]+)(.*)", outcome.request.path)
    ):
        return None
    object_namespace, kind, object_name, subresource = path_match.groups()
    value = history.objects.get(kind, object_name, object_namespace)
    body = json.loads(outcome.request.body)
    if outcome.request.method == "DELETE" or subresource == "/eviction":
        return expect(is_deleted(value), "a deletion timestamp", "none", value)
    if subresource == "/binding":
        return expect(node_of(value) == body["target"]["name"], f"the node {body['target']['name']}", node_of(value), value)
    are_set = all(labels(value).get(key) == wanted for key, wanted in labels(body).items())
    return expect(are_set, f"the labels {labels(body)}", labels(value), value) if labels(body) and value else None


@on(RESPONSE, needs=SCRIPT, source=f"{CONCEPTS}#resource-versions")
def reads_are_fresh(outcome: Outcome, history: History) -> Check:
    """A read without a version has the latest state. With one, it has a state that is not older, or exactly that one if it
    asks for it. A list has the objects of the version that it names. Otherwise a client goes back in time."""
    request = outcome.request
    body = outcome.body
    if request.method != "GET" or outcome.code != 200:
        return None

    def find_state_number(revision: int) -> int:
        return sum(write.revision <= revision for write in history.writes)

    wanted = request.query.get("resourceVersion")
    (kind, _, object_name) = request.path.split("/", 5)[5].partition("/")
    oldest_allowed = find_state_number(int(wanted)) if wanted else history.count
    allowed = range(oldest_allowed, history.count + 1)
    if object_name:
        versions = {_get_version(value) for state in map(history.get_state, allowed) if (value := state.get(kind, object_name))}
        return expect(_get_version(body) in versions, f"a version among {sorted(versions)}", _get_version(body), body)
    state = history.get_state(find_state_number(int(_get_version(body))))
    if request.query.get("resourceVersionMatch") == "Exact":
        allowed = allowed[:1]
    if state.number not in allowed:
        return Mismatch(f"the {kind} of the version {wanted or 'that is the latest'}", _get_version(body))
    stored = sorted(map(_get_version, state.all(kind)))
    listed = sorted(map(_get_version, body["items"]))
    return expect(listed == stored, f"{kind} with the versions {stored}", listed)


def _get_version(value: Object) -> str:
    return str(value["metadata"]["resourceVersion"])


@on_request("pods", "poddisruptionbudgets", source="concepts/scheduling-eviction/api-eviction/")
def evictions_are_counted(write: Write, history: History) -> Check:
    """The eviction of a ready pod first takes a disruption that an up-to-date budget allows, and notes the pod there.
    Otherwise concurrent evictions exceed the budget."""
    if not write.request.path.endswith("/eviction") or write.old is None:
        return None
    if write.kind == "pods":
        budgets = history.objects.all("poddisruptionbudgets", namespace(write.old))
        if not is_healthy(write.old) or not any(selects(at(budget, "spec", "selector"), labels(write.old)) for budget in budgets):
            return None
        return expect(_find_earlier_writes(write, history, "poddisruptionbudgets"), "an update of its budget first", "none")
    old = write.old["status"]
    new = write.value["status"]
    is_noted = {*new["disruptedPods"]} == {*old.get("disruptedPods", ()), name(write.body)}
    is_current = old["observedGeneration"] == write.old["metadata"]["generation"]
    is_taken = is_noted and is_current and 0 <= new["disruptionsAllowed"] == old["disruptionsAllowed"] - 1
    return expect(is_taken, f"a current status with one disruption for {name(write.body)} taken from {old}", new)


def _sum_usage(resource: str, kind: str, values: list[Object]) -> int:
    """Return how much these objects of one kind count against a quota's resource, such as `requests.cpu`."""
    if find_counted_kind(resource) == kind:
        return len(values) * ONE
    return sum(compute_demand(kind, value).get(resource, 0) for value in values)


def _select_unscoped(quotas: list[Object]) -> list[Object]:
    return [quota for quota in quotas if not at(quota, "spec", "scopes") and not at(quota, "spec", "scopeSelector")]


@on("pods", "configmaps", when=CREATES, reads="resourcequotas", source=QUOTAS)
def quotas_are_kept(write: Write, history: History) -> Check:
    """No object is created beyond a ResourceQuota. Otherwise one namespace takes the capacity of others."""
    quotas = history.objects.all("resourcequotas", namespace(write.value))
    for quota in quotas:
        pool = make_quota_pool(quota)
        totals = pool.sum_usage(write.kind, history.objects.all(write.kind, namespace(quota)))
        # Admission reads the quota from a cache.
        cached = [*map(make_quota_pool, history.list_cached_versions("resourcequotas", uid(quota)))]
        for shortage in pool.find_shortages(pool.measure(write.kind, write.value), totals):
            if all(other.find_shortages({shortage.resource: shortage.total}, totals) for other in cached):
                return explain_quota_shortage(shortage)._replace(about=quota)
    return True if quotas else None


@converged("resourcequotas", "pods", "configmaps", "secrets", source=QUOTAS)
def quotas_show_the_usage(history: History) -> Iterator[Check]:
    """The status of a ResourceQuota without scopes has what pods, ConfigMaps and Secrets use. Otherwise it admits too many
    or too few."""
    for quota in _select_unscoped(history.objects.all("resourcequotas")):
        for resource, kind in CHECKED_QUOTA_RESOURCES.items():
            if resource not in (at(quota, "spec", "hard") or ()):
                continue
            values = [value for value in history.objects.all(kind, namespace(quota)) if not has_ended(value)]
            # A pod that is being deleted ceases to count some time after its grace period.
            least = _sum_usage(resource, kind, [*filter(is_active, values)])
            most = _sum_usage(resource, kind, values)
            used = parse_amounts(at(quota, "status", "used")).get(resource, 0)
            expected = f"a usage of {format_amount(most)} {resource}"
            yield expect(least <= used <= most, expected, format_amount(used), quota, code=resource)


@on("services", when=(CREATES, UPDATES), source="concepts/services-networking/cluster-ip-allocation/")
def addresses_are_unique(write: Write, history: History) -> Check:
    """No two Services have the same cluster IP or the same node port. Otherwise the traffic of one reaches the other."""
    result: Check = None
    for pool in CLUSTER_IPS, NODE_PORTS:
        added = compute_growth(pool.measure(write.kind, write.old or {}), pool.measure(write.kind, write.value))
        if not added:
            continue
        result = True
        others = [other for other in history.objects.all("services") if uid(other) != uid(write.value)]
        for shortage in sorted(pool.find_shortages(added, pool.sum_usage(write.kind, [write.value, *others]))):
            holder = next(other for other in others if shortage.resource in pool.measure(write.kind, other))
            return explain_address_shortage(shortage, f"{namespace(holder)}/{name(holder)}")
    return result


@on("pods", "configmaps", when=CREATES, reads="namespaces", source=f"{ADMISSION}#namespacelifecycle")
def namespaces_are_open(write: Write, history: History) -> Check:
    """An object is created only in a namespace that existed, and was not being deleted, when the request arrived.
    Otherwise it outlives its namespace."""
    is_open = any(
        not is_deleted(state.get("namespaces", namespace(write.value), "")) for state in history.iter_fresh_states("namespaces")
    )
    return expect(is_open, "an active namespace", "one that is deleted")


@on("pods", when=CREATES, needs=SCRIPT, source=ADMISSION)
def pods_are_admissible(write: Write, history: History) -> Check:
    """A new pod keeps to the LimitRanges and the security level of its namespace, and its account and priority class exist.
    Otherwise these policies bind no pod. The flags of a real API server may exempt it."""
    objects = history.objects
    spec = write.value["spec"]
    pod_namespace = namespace(write.value)
    for limit in (limit for limit_range in objects.all("limitranges", pod_namespace) for limit in limit_range["spec"]["limits"]):
        for size in (at(container, "resources", "limits", "cpu") for container in spec["containers"]):
            if not parse_amount(limit["min"]["cpu"]) <= parse_amount(size) <= parse_amount(limit["max"]["cpu"]):
                return Mismatch(f"a limit from {limit['min']['cpu']} to {limit['max']['cpu']} cpu", size)
    containers = spec["containers"] + items(spec, "initContainers")
    is_privileged = spec.get("hostNetwork") or any(at(container, "securityContext", "privileged") for container in containers)
    if is_privileged and (level := labels(objects.get("namespaces", pod_namespace)).get("pod-security.kubernetes.io/enforce")):
        return Mismatch(f"a pod of the level {level}", "a privileged one")
    if not objects.get("serviceaccounts", spec["serviceAccountName"], pod_namespace):
        return Mismatch("a service account that exists", spec["serviceAccountName"])
    priority = at(objects.get("priorityclasses", spec["priorityClassName"]), "value") if "priorityClassName" in spec else 0
    return expect(spec["priority"] == priority, f"the priority {priority}", spec["priority"])


@on_request(FORBIDDEN, source="concepts/security/controlling-access/")
def forbidden_requests_fail(outcome: Outcome, _history: History) -> Check:
    """A request that a limit, a quota, a role, a policy or a budget forbids is rejected. A dry run changes nothing.
    Otherwise these protect nothing."""
    if "dryRun" in outcome.request.query or b"dryRun" in outcome.request.body:
        return expect(not outcome.has_written, "no write", "one")
    return expect(outcome.code >= 400, "a rejection", f"the status {outcome.code}")


@on_request(RESPONSE, source="concepts/security/controlling-access/")
def permitted_requests_succeed(outcome: Outcome, _history: History) -> Check:
    """A valid request that nothing forbids succeeds, such as an update that uses no more of a full quota.
    Otherwise an object can be neither repaired nor released."""
    return expect(outcome.code < 400, "a success", f"the status {outcome.code}")


@on_request(RESPONSE, source=f"{CONCEPTS}#api-verbs")
def collections_are_deleted_by_member(outcome: Outcome, history: History) -> Check:
    """The deletion of a collection leaves what the same deletion of each selected member leaves.
    Otherwise an object loses its grace period or its finalizers because of its neighbours."""
    path_match = re.fullmatch(rf"/api/v1/namespaces/{COLLECTIVELY}/(\w+)", outcome.request.path)
    if outcome.request.method != "DELETE" or not path_match:
        return None
    got, expected = (
        {
            name(value): f"terminating for {_get_grace_period_s(value)} s with {finalizers(value)}"
            if is_deleted(value)
            else "kept"
            for value in history.objects.all(path_match[1], each)
        }
        for each in (COLLECTIVELY, SINGLY)
    )
    for member in sorted({*got, *expected}):
        if got.get(member) != expected.get(member):
            return Mismatch(f"{member} to be {expected.get(member, 'removed')}", got.get(member, "its removal"))
    return True


@on_request(
    *("customresourcedefinitions", WIDGETS, "nodes", "persistentvolumes", "persistentvolumeclaims"),
    *("resourcequotas", "poddisruptionbudgets", "deployments", "statefulsets", "daemonsets", "jobs", "pods"),
    source=STATUS,
)
def subresources_keep_to_their_part(write: Write, _history: History) -> Check:
    """A request to the subresource `status` leaves the spec alone. One to the object leaves the status alone.
    Otherwise the permission for one part covers the other."""
    if write.old is None or write.new is None or write.request.method != "PATCH":
        return None
    if write.request.path.endswith("/status"):
        return expect(write.old["spec"] == write.new["spec"], "the same spec", write.new["spec"])
    is_same = all(at(write.old, "status", field) == at(write.new, "status", field) for field in write.body.get("status", ()))
    return expect(is_same, "the same status", write.new.get("status"))
