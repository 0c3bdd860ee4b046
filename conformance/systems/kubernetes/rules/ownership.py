"""Rules about cascading deletion: the garbage collector, the namespace controller, finalizers and service account tokens.

These controllers delete an object because another one is deleted, so their mistakes either destroy data or leak it. The rules
about writes check that each deletion was justified, and the `@converged` rules check that no garbage is left (see rule.py). A
few rules cover other derived objects: the defaults of a namespace, aggregated ClusterRoles and ephemeral claims.

An object is "being deleted" while it has a deletion timestamp, and "removed" once it has left the store.
"""

from collections.abc import Iterator
from functools import partial
from math import inf

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    condition,
    controller,
    finalizers,
    has,
    is_deleted,
    items,
    labels,
    list_claim_names,
    name,
    namespace,
    owners,
    selects,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import IN, OF, Objects
from kubeproof.conformance.systems.kubernetes.objects.writes import CREATES, DELETES, REMOVES, UPDATES, WORKLOADS, Write
from kubeproof.conformance.systems.kubernetes.rules.rule import (
    REFERENCE,
    SCRIPT,
    WRITE,
    Check,
    Mismatch,
    converged,
    each_of,
    expect,
    for_all,
    for_each,
    on,
)

COLLECTOR = "generic-garbage-collector"
NAMESPACES = "namespace-controller"
FINALIZER_CONTROLLERS = (
    COLLECTOR,
    NAMESPACES,
    "job-controller",
    "service-controller",
    "pv-protection-controller",
    "pvc-protection-controller",
)
FOREGROUND = "foregroundDeletion"
ORPHAN = "orphan"
COLLECTION = "concepts/architecture/garbage-collection/"
EMPTYING = "tasks/administer-cluster/namespaces/#deleting-a-namespace"
FINALIZERS = "concepts/overview/working-with-objects/finalizers/"
ACCOUNTS = "reference/access-authn-authz/service-accounts-admin/"
ACCOUNT_UID = "kubernetes.io/service-account.uid"
SUCCESSOR_LOSES_TOKEN = "account_removal_hits_successor"
"""The deletion of a token was due to an earlier account of the same name (tokens_controller.go, syncServiceAccount)."""
TOKEN_BACKLOG_S = 300
"""How long the removal of an account may be queued. At the default rate limit, that is 6,000 requests."""
on_collection = partial(on, WRITE, by=COLLECTOR, source=COLLECTION)


def _name_all(values: list[Object]) -> str:
    """Return the kinds and names of the first few objects or owner references."""
    return ", ".join(f"{value.get('kind', 'object')} {value.get('metadata', value)['name']}" for value in values[:3])


def _is_waiting(owner: Object | None, finalizer: str = FOREGROUND) -> bool:
    """Whether an owner is being deleted, and is held by a finalizer of the garbage collector."""
    return is_deleted(owner) and finalizer in finalizers(owner)


def _has_waited(history: History, dependent: Object, reference: Object) -> bool:
    """Whether the garbage collector may have read an owner while it was in foreground deletion."""
    owner = history.before.find_owner(dependent, reference)
    return is_deleted(owner) and any(
        _is_waiting(state.find_owner(dependent, reference)) for state in history.iter_recent_states()
    )


def _blocks(dependent: Object | None, owner: str) -> bool:
    return any(reference["uid"] == owner and reference.get("blockOwnerDeletion") for reference in owners(dependent))


def _find_known_dependents(history: History, owner: str, *kinds: str, must_block: bool = False) -> list[Object]:
    """Return the dependents that all caches have. The garbage collector overlooks one that it has not observed yet."""
    observed, present = (
        {uid(value): value for value in state.list_dependents(owner, *kinds) if not must_block or _blocks(value, owner)}
        for state in (history.oldest, history.objects)
    )
    return [value for dependent_uid, value in present.items() if dependent_uid in observed]


@on_collection(when=DELETES)
def owned_objects_stay(write: Write, history: History) -> Check:
    """The garbage collector deletes an object only if it has owners, all of which are removed, or in foreground deletion.
    Otherwise objects that are in use are lost."""
    value = write.old or {}
    expected = "only removed or waiting owners"

    def check(reference: Object) -> Check:
        is_live = history.before.find_owner(value, reference) and not _has_waited(history, value, reference)
        return expect(not is_live, expected, _name_all([reference]))

    return for_all(owners(value), check) if owners(value) else Mismatch(expected, "no owner")


@on_collection(when=UPDATES)
def references_stay(write: Write, history: History) -> Check:
    """The garbage collector removes a reference only if its owner is removed or is being deleted. Otherwise the dependent
    outlives its owner."""
    kept = [reference["uid"] for reference in owners(write.new)]
    lost = [reference for reference in owners(write.old) if reference["uid"] not in kept]

    def check(reference: Object) -> Check:
        owner = history.before.find_owner(write.value, reference)
        return expect(is_deleted(owner), "to lose only deleted owners", _name_all([reference]))

    return for_all(lost, check)


@on_collection(when=(UPDATES, REMOVES), monotone=("pods", *WORKLOADS.values()))
def owners_wait_for_dependents(write: Write, history: History) -> Check:
    """An owner that orphans its dependents stays until none names it. In the foreground it stays until none blocks it.
    Otherwise orphans are collected, or a deletion seems complete while pods still run."""
    removed = {*finalizers(write.old)} - {*finalizers(write.new)}
    if not removed & {ORPHAN, FOREGROUND} or write.request.method == "DELETE":
        return None

    def check(kind: str) -> Check:
        left = _find_known_dependents(history, uid(write.value), kind, must_block=ORPHAN not in removed)
        return expect(not left, "no dependent to wait for", _name_all(left))

    kinds = history.objects.list_kinds(OF, uid(write.value))
    return for_all(kinds, check) if kinds else True


@on_collection(when=(DELETES, UPDATES))
def deletions_propagate(write: Write, history: History) -> Check:
    """The garbage collector keeps the finalizers of what it deletes. If an owner waits for an object, that in turn waits for its
    dependents, and only one that is part of a circle stops blocking its owners. Otherwise owners go before their dependents."""
    value = write.old or {}
    old = finalizers(write.old)
    new = finalizers(write.new)
    if not write.deletes:
        if all(_blocks(write.new, owner["uid"]) or not _blocks(value, owner["uid"]) for owner in owners(write.new)):
            return None
        has_cycle = any(
            _is_waiting(dependent) for state in history.iter_recent_states() for dependent in state.list_dependents(uid(value))
        )
        return expect(has_cycle, "a dependent in foreground deletion before it unblocks its owners", "none")
    if any(_is_waiting(history.before.find_owner(value, owner)) for owner in owners(value)) and _find_known_dependents(
        history, uid(value)
    ):
        return expect(FOREGROUND in new, f"the finalizer {FOREGROUND}", new)
    if not old:
        return None
    # A deletion in the foreground replaces the finalizer that orphans.
    is_kept = {*old} <= {*new} or any(_has_waited(history, value, owner) for owner in owners(value))
    return expect(is_kept, f"the finalizers {old}", new)


def _is_served(objects: Objects, reference: Object) -> bool:
    """Whether the kind of an owner is built in or defined. If not, the garbage collector cannot tell that it is removed."""
    group = reference["apiVersion"].rpartition("/")[0]
    specs = (definition["spec"] for definition in objects.all("customresourcedefinitions"))
    return "." not in group or any((spec["group"], spec["names"]["kind"]) == (group, reference["kind"]) for spec in specs)


@converged(source=COLLECTION)
def garbage_is_collected(history: History) -> Iterator[Check]:
    """No object is in a removed namespace, names a removed owner, or waits for the garbage collector although no dependent
    blocks it. Otherwise it is leaked."""
    objects = history.objects

    def check(value: Object) -> Iterator[Check]:
        is_blocked = _is_waiting(value) and any(
            _blocks(dependent, uid(value)) for dependent in objects.list_dependents(uid(value))
        )
        if _is_waiting(value, ORPHAN) or (_is_waiting(value) and not is_blocked):
            yield Mismatch("no finalizer of the garbage collector", finalizers(value), value, code="finalizer")
        if not namespace(value):
            return  # The garbage collector ignores a cluster-scoped object that names a namespaced owner.
        if not objects.get("namespaces", namespace(value), ""):
            yield Mismatch("a namespace that exists", f"the removed {namespace(value)}", value, code="namespace")
        lost = [reference for reference in owners(value) if not objects.find_owner(value, reference)]
        if lost and not is_deleted(value) and all(_is_served(objects, reference) for reference in lost):
            yield Mismatch("owners that exist", f"the removed {_name_all(lost)}", value, code="owner")

    yield for_each(objects.list_everything(), lambda value: each_of(check(value)))
    yield True


@on(WRITE, by=NAMESPACES, when=DELETES, reads="namespaces", source=EMPTYING)
def only_deleted_namespaces_are_emptied(write: Write, history: History) -> Check:
    """The namespace controller deletes objects only in a namespace that is being deleted. Otherwise a team loses everything."""
    namespace_object = history.objects.get("namespaces", namespace(write.value), "")
    return expect(is_deleted(namespace_object), "a deletion timestamp", "none", namespace_object)


@on(WRITE, by=NAMESPACES, when=DELETES, reads="pods", needs=SCRIPT, source=EMPTYING)
def pods_leave_namespaces_first(write: Write, history: History) -> Check:
    """The namespace controller deletes other objects only when the pods are removed, as Kubernetes does only since 1.33.
    Otherwise pods run without their NetworkPolicies."""
    if write.kind == "pods":
        return None
    pods = history.objects.all("pods", namespace(write.value))
    return expect(not pods, "no pods in the namespace", _name_all(pods))


@on("namespaces", by=NAMESPACES, when=(UPDATES, REMOVES), source=EMPTYING, monotone=("pods", *WORKLOADS.values()))
def namespaces_end_empty(write: Write, history: History) -> Check:
    """The namespace controller removes its finalizer only from an empty namespace. Otherwise the next namespace of that name
    inherits the objects."""
    if write.new and items(write.old, "spec", "finalizers") == items(write.new, "spec", "finalizers"):
        return None

    def check(kind: str) -> Check:
        # Events expire without a request.
        left = [value for value in history.objects.all(kind, name(write.value)) if value.get("kind") != "Event"]
        return expect(not left, "no objects in it", _name_all(left))

    kinds = history.objects.list_kinds(IN, name(write.value))
    return for_all(kinds, check) if kinds else True


@on("namespaces", by=NAMESPACES, when=UPDATES, reads="pods", needs=REFERENCE, source=EMPTYING)
def remaining_objects_shown(write: Write, history: History) -> Check:
    """A namespace is reported as empty only if it has no pods, although Kubernetes may do so (k/k#138208). Otherwise its
    conditions hide what it waits for."""
    if condition(write.new, "NamespaceContentRemaining").get("status") != "False":
        return None
    pods = [*filter(is_deleted, history.objects.all("pods", name(write.value)))]
    return expect(not pods, "no pods in a namespace that is reported as empty", _name_all(pods))


@on(WRITE, by=FINALIZER_CONTROLLERS, when=(UPDATES, REMOVES), source=FINALIZERS)
def foreign_finalizers_stay(write: Write, _history: History) -> Check:
    """A controller removes no finalizer whose domain is not of Kubernetes. Otherwise what that finalizer guards is leaked."""
    old = finalizers(write.old)
    new = finalizers(write.new)
    if write.kind == "namespaces":
        old = old + items(write.old, "spec", "finalizers")
        new = new + items(write.new, "spec", "finalizers")
    foreign = [finalizer for finalizer in old if "/" in finalizer and "kubernetes.io/" not in finalizer]
    return expect({*foreign} <= {*new}, f"the finalizers {foreign}", new) if foreign else None


@on(
    "pods",
    "replicasets",
    "jobs",
    by=WORKLOADS,
    when=CREATES,
    reads=WORKLOADS.values(),
    source=COLLECTION + "#foreground-deletion",
)
def deleted_owners_create_nothing(write: Write, history: History) -> Check:
    """A workload that is being deleted creates no pod, ReplicaSet or Job. Otherwise its deletion may never end."""
    owner = controller(write.value)
    versions = history.list_cached_versions(WORKLOADS[write.actor], owner)
    if not all(map(is_deleted, versions)):
        return True
    # The client's rate limit can stretch the 500 creations of one pass far beyond the lag of a cache.
    is_same_pass = sum(other.creates for other in history.list_recent_writes(write.kind, owner)) > 1
    return expect(is_same_pass, "an owner that is not deleted", _name_all(owners(write.value)) or "no owner")


@on("secrets", by="tokens-controller", when=DELETES, reads="serviceaccounts", source=ACCOUNTS + "#token-controller")
def tokens_stay(write: Write, history: History) -> Check:
    """The token of a service account is deleted only if the account is removed. Otherwise its clients are locked out."""
    token = write.value
    annotations = at(token, "metadata", "annotations") or {}
    account_name = annotations.get("kubernetes.io/service-account.name", "")
    # That the account did not exist before its token did is no reason.
    for state in history.iter_fresh_states("serviceaccounts", "secrets"):
        if state.get_by_uid("secrets", uid(token)):
            account = state.get("serviceaccounts", account_name, namespace(token))
            if account is None or annotations.get(ACCOUNT_UID) not in (None, "", uid(account)):
                return True
    mismatch = Mismatch(f"that the ServiceAccount {account_name} is removed", "that it exists")
    removed_at = history.account_removed_at.get((namespace(token), account_name), -inf)
    cached = history.list_cached_versions("secrets", uid(token))
    lacks_uid = not all(at(version, "metadata", "annotations", ACCOUNT_UID) for version in cached)
    if lacks_uid and write.time - removed_at <= TOKEN_BACKLOG_S:
        return mismatch._replace(code=SUCCESSOR_LOSES_TOKEN)
    return mismatch


def _is_deletion_waiting(namespace_object: Object, objects: Objects) -> bool:
    """Whether a finalizer holds a namespace or an object in it, or an aggregated API is down, which may have such objects."""
    if finalizers(namespace_object) or {*items(namespace_object, "spec", "finalizers")} - {"kubernetes"}:
        return True
    if any(map(is_deleted, objects.list_in_namespace(name(namespace_object)))):
        return True
    # deleteAllContent reports that. Without its report no APIServices are read, since a trace may lack them.
    return has(namespace_object, "NamespaceDeletionDiscoveryFailure") and any(
        at(api, "spec", "service") and not has(api, "Available") for api in objects.all("apiservices")
    )


@converged("namespaces", "serviceaccounts", "configmaps", source=ACCOUNTS + "#serviceaccount-controller")
def namespaces_are_furnished(history: History) -> Iterator[Check]:
    """Each namespace has a default service account and the root certificates. A deleted one remains only while it waits for
    others. Otherwise pods cannot start in it, or its name cannot be used again."""
    objects = history.objects

    def check(namespace_object: Object) -> Iterator[Check]:
        if is_deleted(namespace_object):
            if not _is_deletion_waiting(namespace_object, objects):
                yield Mismatch("its removal", "a deletion that waits for nothing", namespace_object, code="removal")
            return
        for kind, object_name in ("serviceaccounts", "default"), ("configmaps", "kube-root-ca.crt"):
            if not objects.get(kind, object_name, name(namespace_object)):
                yield Mismatch(f"{kind}/{object_name} in it", "none", namespace_object, code=kind)

    yield for_each(objects.all("namespaces"), lambda namespace_object: each_of(check(namespace_object)))
    yield True


@converged("clusterroles", source="reference/access-authn-authz/rbac/#aggregated-clusterroles")
def roles_aggregate_what_they_select(history: History) -> Iterator[Check]:
    """An aggregated ClusterRole has the rules of the roles that it selects, and no others. Otherwise permissions are wrong."""
    roles = history.objects.all("clusterroles")
    aggregated = [role for role in roles if role.get("aggregationRule")]
    for role in aggregated:
        selectors = items(role, "aggregationRule", "clusterRoleSelectors")
        rules = items(role, "rules")
        parts = [part for part in roles if part is not role and any(selects(selector, labels(part)) for selector in selectors)]
        wanted = [rule for part in parts for rule in items(part, "rules")]
        if any(rule not in rules or rule not in wanted for rule in rules + wanted):
            yield Mismatch(f"the rules {wanted}", rules, role)
    yield True if aggregated else None


@on("persistentvolumeclaims", by="ephemeral-volume-controller", reads="pods", source="concepts/storage/ephemeral-volumes/")
def ephemeral_claims_go_with_their_pod(write: Write, history: History) -> Check:
    """The claim of an ephemeral volume is controlled by the pod that has the volume, and is made only while that is not
    deleted. Otherwise the volume outlives its pod."""
    pods = history.list_cached_versions("pods", controller(write.value))
    is_used = any(not is_deleted(pod) and name(write.value) in list_claim_names(pod) for pod in pods)
    return expect(is_used, "a controlling pod with this volume", _name_all(owners(write.value)) or "no owner")
