"""Rules about StatefulSets and DaemonSets, whose pods have a stable identity: an ordinal, or a node.

For StatefulSets they cover ordered creation and deletion, rolling updates with a partition, and the retention of claims. For
DaemonSets they cover one pod per eligible node, maxSurge and maxUnavailable. Each decorated function is one rule (see rule.py).

A controller may act on a stale informer cache. So most rules define an inner `check` for one version of the workload, and
accept the write if it passes for any version that the cache could hold (`any_of`).
"""

from collections.abc import Iterator
from functools import partial

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    REQUIRED,
    Object,
    at,
    condition,
    controller,
    find_tolerations,
    has,
    has_ended,
    is_active,
    is_available,
    is_deleted,
    is_healthy,
    is_release_since,
    items,
    labels,
    list_claim_names,
    make_template_key,
    name,
    namespace,
    node_of,
    owners,
    resolve_pod_limit,
    selects_node,
    taints,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.quotas import may_reject_claims, may_reject_pod, may_reject_revision
from kubeproof.conformance.systems.kubernetes.objects.states import Objects, Unrecorded, make_object_key
from kubeproof.conformance.systems.kubernetes.objects.writes import CREATES, DELETES, UPDATES, WORKLOADS, Write
from kubeproof.conformance.systems.kubernetes.rules.replicas import (
    check_status,
    find_latest_recount,
    find_own_deletions,
    find_remaining_pods,
    get_spec_replicas,
    knows_additions,
    list_workloads,
)
from kubeproof.conformance.systems.kubernetes.rules.rule import (
    CONFORM,
    SCRIPT,
    Check,
    Mismatch,
    all_of,
    any_of,
    converged,
    each_of,
    expect,
    for_all,
    for_each,
    on,
)

STATEFUL_SET_CONTROLLER = "statefulset-controller"
DAEMON_SET_CONTROLLER = "daemon-set-controller"
CLAIMS = "persistentvolumeclaims"
QUOTAS = "resourcequotas"
REVISIONS = "controllerrevisions"
REVISION = "controller-revision-hash"
POLICY = "persistentVolumeClaimRetentionPolicy"
PAGE = "concepts/workloads/controllers/statefulset/"
DAEMON_PAGE = "concepts/workloads/controllers/daemonset/"
ORDER = PAGE + "#deployment-and-scaling-guarantees"
RETENTION = PAGE + "#persistentvolumeclaim-retention"
on_ordinal = partial(on, "pods", by=STATEFUL_SET_CONTROLLER, when=CREATES, reads=("statefulsets", REVISIONS), source=ORDER)
on_daemon = partial(
    on,
    "pods",
    by=DAEMON_SET_CONTROLLER,
    reads=("daemonsets", "nodes", REVISIONS),
    source="tasks/manage-daemon/update-daemon-set/",
)


def _get_rolling_update(workload: Object) -> Object:
    if not has_rolling_strategy(workload):
        return {}
    return at(workload, "spec", "updateStrategy", "rollingUpdate") or {}


def has_rolling_strategy(workload: Object) -> bool:
    return bool(at(workload, "spec", "updateStrategy", "type") != "OnDelete")


def get_revision(pod: Object) -> str:
    return labels(pod).get(REVISION, "")


def _list_matching_revisions(workload: Object, history: History) -> list[Object]:
    """Return the revisions that have the workload's current template."""
    revisions = history.list_controlled_versions(REVISIONS, uid(workload))
    matching = [revision for revision in revisions if make_template_key(revision["data"]) == make_template_key(workload)]
    if not matching:  # the controller finds a revision by its name even if it has lost it (history.CreateControllerRevision)
        others = (
            revision for state in history.iter_recent_states(REVISIONS) for revision in state.all(REVISIONS, namespace(workload))
        )
        matching = [revision for revision in others if make_template_key(revision.get("data", {})) == make_template_key(workload)]
    return matching


def may_await_revision(workload: Object, history: History) -> bool:
    """Whether a quota may have rejected the revision of a template. Each sync then ends before it acts or reports."""
    return may_reject_revision(history.get_headroom(workload), REVISIONS) and not _list_matching_revisions(workload, history)


def _find_latest_revisions(workload: Object, history: History) -> set[str]:
    """Return the revision labels that mark a pod as having the workload's current template.

    Pods are compared by this label, because admission may change anything else in them.
    """
    revisions = history.list_controlled_versions(REVISIONS, uid(workload))
    # A controller that is older than its API server omits new fields from a revision.
    latest = _list_matching_revisions(workload, history) or sorted(revisions, key=lambda revision: revision["revision"])[-1:]
    return {get_revision(revision) or name(revision) for revision in latest}


def _parse_ordinal(pod: Object) -> int:
    suffix = name(pod).rpartition("-")[2]
    return int(suffix) if suffix.isdecimal() and int(suffix) < 2**31 else -1


def list_stateful_sets(history: History) -> list[tuple[Object, list[Object]]]:
    """Return each StatefulSet with its pods that have an ordinal, unless two share one, as `web-1` and `web-01` do."""
    pairs = []
    for stateful_set, pods in list_workloads(history, "statefulsets"):
        numbered = [pod for pod in pods if _parse_ordinal(pod) >= 0]
        if len({*map(_parse_ordinal, numbered)}) == len(numbered):
            pairs.append((stateful_set, numbered))
        else:
            history.unsettled = f"two pods of the StatefulSet {name(stateful_set)} have the same ordinal"
    return pairs


def _get_desired_ordinals(stateful_set: Object) -> range:
    start = at(stateful_set, "spec", "ordinals", "start") or 0
    return range(start, start + get_spec_replicas(stateful_set))


def _get_updatable_ordinals(stateful_set: Object) -> range:
    """Return the ordinals that are not below the partition."""
    return _get_desired_ordinals(stateful_set)[_get_rolling_update(stateful_set).get("partition", 0) :]


def _is_ordered(stateful_set: Object) -> bool:
    return bool(stateful_set["spec"].get("podManagementPolicy") != "Parallel")


def _check_deleted_claim(claim: Object, history: History) -> Check:
    """Expect that the StatefulSet of a claim which its controller deletes does not retain its claims."""
    prefix, _, _ = name(claim).rpartition("-")
    return any_of(
        expect(
            deletes_claims(stateful_set, "whenScaled") or deletes_claims(stateful_set, "whenDeleted"),
            "the retention policy Delete",
            "Retain",
            stateful_set,
        )
        for state in history.iter_recent_states("statefulsets")
        for stateful_set in state.all("statefulsets", namespace(claim))
        if prefix in _list_claim_names(stateful_set, stateful_set)
    )


def deletes_claims(stateful_set: Object, when: str) -> bool:
    """Whether the retention policy of a StatefulSet is Delete for `whenDeleted` or `whenScaled`."""
    return bool(at(stateful_set, "spec", POLICY, when) == "Delete")


def _list_claim_names(stateful_set: Object, pod: Object) -> list[str]:
    return [f"{name(claim)}-{name(pod)}" for claim in items(stateful_set, "spec", "volumeClaimTemplates")]


@on_ordinal(reads="statefulsets")
def ordinals_start_in_order(write: Write, history: History) -> Check:
    """A StatefulSet creates only pods of its ordinals, and unless it is Parallel, after their predecessors are available.
    Otherwise a member starts before those that it must join."""
    owner = controller(write.value)
    ordinal = _parse_ordinal(write.value)
    now = history.now + history.skew_s

    def check(stateful_set: Object) -> Check:
        wanted = _get_desired_ordinals(stateful_set)
        if ordinal not in wanted:
            return Mismatch(f"one of {len(wanted)} ordinals from {wanted.start} on", ordinal, stateful_set)
        if ordinal == wanted.start or not _is_ordered(stateful_set):
            return True
        try:
            return check_predecessors(stateful_set, wanted)
        except Unrecorded:
            for other in range(wanted.start, ordinal):
                versions = history.list_namesakes("pods", (namespace(stateful_set), f"{name(stateful_set)}-{other}"))
                if versions and not any(is_available(pod, stateful_set, now) for pod in versions):
                    return Mismatch("available predecessors", f"the unavailable ordinals {[other]}", stateful_set)
            raise

    def check_predecessors(stateful_set: Object, wanted: range) -> Check:
        available = {
            _parse_ordinal(pod) for pod in history.list_controlled_versions("pods", owner) if is_available(pod, stateful_set, now)
        }
        # For the direct predecessor, a stale cache is no excuse.
        fresh = (pod for state in history.iter_fresh_states("pods") for pod in state.list_controlled("pods", owner))
        if not any(_parse_ordinal(pod) == ordinal - 1 and is_available(pod, stateful_set, now) for pod in fresh):
            available.discard(ordinal - 1)
        missing = sorted({*range(wanted.start, ordinal)} - available)
        return expect(not missing, "available predecessors", f"the unavailable ordinals {missing}", stateful_set)

    return any_of(map(check, reversed(history.list_cached_versions("statefulsets", owner))))


@on_ordinal(when=DELETES)
def ordinals_end_in_order(write: Write, history: History) -> Check:
    """A StatefulSet deletes a running pod only to scale down or to update it: from the highest ordinal down to the partition,
    and no more at a time than it may have unavailable. Otherwise its members lose their quorum."""
    pod = write.value
    owner = controller(pod)
    ordinal = _parse_ordinal(pod)
    namesakes = history.list_namesakes("pods", make_object_key(pod))
    if any(has_ended(other) and controller(other) in (owner, "") for other in namesakes):
        return None

    def iter_caches() -> Iterator[dict[int, Object]]:
        # A state from before the controller's own deletions justifies nothing.
        deleted = find_own_deletions(write, history)
        for cache in history.iter_recent_controlled("pods", owner):
            yield {_parse_ordinal(other): known for other in cache if (known := deleted.get(uid(other), other))}

    def check(stateful_set: Object) -> Check:
        if ordinal not in _get_desired_ordinals(stateful_set):
            if not _is_ordered(stateful_set):
                return True
            return any_of(_check_scale_down(stateful_set, pods, ordinal, history) for pods in iter_caches())
        if not has_rolling_strategy(stateful_set):
            return Mismatch("no update with the strategy OnDelete", "one", stateful_set)
        if ordinal not in (updatable := _get_updatable_ordinals(stateful_set)):
            return Mismatch(f"an update from the ordinal {updatable.start} on", ordinal, stateful_set)
        return all_of(
            lambda: expect(_is_old(pod, stateful_set, history), "a pod of an old revision", get_revision(pod), stateful_set),
            lambda: any_of(_check_update(stateful_set, pods, pod, history) for pods in iter_caches()),
        )

    return any_of(map(check, reversed(history.list_cached_versions("statefulsets", owner))))


def _is_old(pod: Object, workload: Object, history: History) -> bool:
    return get_revision(pod) not in _find_latest_revisions(workload, history)


def _find_unavailable(stateful_set: Object, pods: dict[int, Object], history: History) -> set[int]:
    now = history.now + history.skew_s
    return {ordinal for ordinal in _get_desired_ordinals(stateful_set) if not is_available(pods.get(ordinal), stateful_set, now)}


def _check_scale_down(stateful_set: Object, pods: dict[int, Object], ordinal: int, history: History) -> Check:
    """Expect that a surplus pod is the next one that an ordered StatefulSet deletes."""
    surplus = pods.keys() - _get_desired_ordinals(stateful_set)
    blocking = _find_unavailable(stateful_set, pods, history) | {other for other in surplus if other > ordinal}
    if not is_available(pods.get(ordinal), stateful_set, history.now + history.skew_s):
        blocking |= {other for other, pod in pods.items() if other != ordinal and not is_healthy(pod)}
    return expect(not blocking, "no higher surplus pod, and no unavailable one", f"the ordinals {sorted(blocking)}", stateful_set)


def _check_update(stateful_set: Object, pods: dict[int, Object], pod: Object, history: History) -> Check:
    """Expect that an old pod is the next one of a StatefulSet's rolling update."""
    ordinal = _parse_ordinal(pod)
    wanted = _get_desired_ordinals(stateful_set)
    unavailable = _find_unavailable(stateful_set, pods, history)
    limit = _get_rolling_update(stateful_set).get("maxUnavailable")
    higher = range(ordinal + 1, wanted.stop)
    # Without `rollingUpdate`, a server has no place for the default limit, which its controller may still apply.
    may_have_limit = limit or not _get_rolling_update(stateful_set)
    if may_have_limit and ordinal in unavailable and not _is_ordered(stateful_set):
        return True  # a broken pod does not wait for its turn (kubernetes#137666)
    revisions = {other: get_revision(pods[other]) for other in higher if other in pods and is_active(pods[other])}
    blocking = {other for other, revision in revisions.items() if revision and revision == get_revision(pod)}
    awaited: set[int] = set()
    # A controller without the feature gate MaxUnavailableStatefulSet ignores the limit.
    if not limit or len(unavailable) >= max(1, resolve_pod_limit(limit, len(wanted), rounds_up=False)):
        awaited = unavailable.intersection(wanted if _is_ordered(stateful_set) else higher)
    if _is_ordered(stateful_set):
        blocking |= awaited | (pods.keys() - wanted)
    blocking |= {other for other in awaited if not is_healthy(pods.get(other))}
    if not blocking:
        latest = _find_latest_revisions(stateful_set, history)
        blocking = {other for other, revision in revisions.items() if revision not in latest}
    # Before 1.34, a Parallel update does not wait for minReadySeconds (stateful_set_control.go, isHealthy).
    if not blocking and not (awaited and _are_nodes_since(history, (1, 34))):
        return True
    return Mismatch("no pod that the update must wait for", f"the ordinals {sorted(blocking | awaited)}", stateful_set)


def _are_nodes_since(history: History, release: tuple[int, int]) -> bool:
    return all(is_release_since(node, release) for node in history.objects.all("nodes"))


@on_ordinal(reads=("statefulsets", REVISIONS, CLAIMS), source=PAGE + "#pod-identity")
def ordinals_keep_their_identity(write: Write, history: History) -> Check:
    """The pod of an ordinal has a host name of its own, and claims of its own that last. It has the present template, or below
    the partition that of the current revision. Otherwise a member returns as another, or without its data."""
    pod = write.value

    def lasts(claim: Object | None, stateful_set: Object) -> bool:
        # As in Kubernetes, the policy Retain is believed.
        is_owned_by_pod = any((owner["kind"], owner["name"]) == ("Pod", name(pod)) for owner in owners(claim))
        return not is_deleted(claim) and not (is_owned_by_pod and deletes_claims(stateful_set, "whenScaled"))

    def check_claim(stateful_set: Object, claim: str) -> Check:
        cached = (state.get(CLAIMS, claim, namespace(pod)) for state in history.iter_recent_states(CLAIMS))
        is_kept = claim in list_claim_names(pod) and any(lasts(version, stateful_set) for version in cached)
        return expect(is_kept, f"the claim {claim} to exist, to last and to be used", f"a pod with {list_claim_names(pod)}")

    def check_revision(stateful_set: Object) -> Check:
        revisions = {*map(name, history.objects.list_controlled(REVISIONS, controller(pod)))}
        allowed = _find_latest_revisions(stateful_set, history)
        current = at(stateful_set, "status", "currentRevision")
        if current in revisions and _parse_ordinal(pod) not in _get_updatable_ordinals(stateful_set):
            allowed = {current}
        elif current in revisions and has_rolling_strategy(stateful_set) and not _get_rolling_update(stateful_set):
            allowed.add(current)  # without a partition, Kubernetes goes by status.currentReplicas
        return expect(
            get_revision(pod) in allowed, f"the revision {' or '.join(sorted(allowed))}", get_revision(pod), stateful_set
        )

    def check(stateful_set: Object) -> Check:
        return all_of(
            lambda: for_all(_list_claim_names(stateful_set, pod), partial(check_claim, stateful_set)),
            lambda: check_revision(stateful_set),
        )

    if pod["spec"].get("hostname") != name(pod):
        return Mismatch(f"the hostname {name(pod)}", pod["spec"].get("hostname"))
    versions = reversed(history.list_cached_versions("statefulsets", controller(pod)))
    return any_of(check(stateful_set) for stateful_set in versions if _parse_ordinal(pod) in _get_desired_ordinals(stateful_set))


@on_ordinal(needs=SCRIPT, source=PAGE + "#pod-identity")
def successors_keep_their_names(write: Write, history: History) -> Check:
    """A pod that replaces another of its StatefulSet has the same host name, and the same names of claims from the templates.
    Otherwise a member returns as another, or without its data."""
    pod = write.value
    values = [each.value for each in history.writes[:-1]]
    former = [value for value in values if (value["kind"], name(value), controller(value)) == ("Pod", name(pod), controller(pod))]
    if not former:
        return None
    templates = items(next(value for value in values if uid(value) == controller(pod)), "spec", "volumeClaimTemplates")

    def list_names(value: Object) -> list[str]:
        claims = {each["name"]: at(each, "persistentVolumeClaim", "claimName") for each in items(value, "spec", "volumes")}
        return [at(value, "spec", "hostname"), *(claims.get(name(template), "") for template in templates)]

    return expect(list_names(pod) == list_names(former[-1]), f"the names {list_names(former[-1])}", list_names(pod))


@on("statefulsets", by=STATEFUL_SET_CONTROLLER, when=UPDATES, reads=("pods", REVISIONS), source=PAGE + "#rolling-updates")
def revisions_become_current_at_the_end(write: Write, history: History) -> Check:
    """A revision becomes the current one of a StatefulSet only when as many pods as replicas have it, and are ready. Otherwise
    an update is reported as complete too early."""
    owner = uid(write.value)
    (old, new) = (at(value, "status", "currentRevision") for value in (write.old, write.new))
    if old == new or old not in map(name, history.objects.list_controlled(REVISIONS, owner)):
        return None
    versions = history.list_cached_versions("statefulsets", owner)[:-1]
    if not versions or any(at(stateful_set, "status", "currentRevision") == new for stateful_set in versions):
        return None  # a status that is based on a stale version is written nevertheless
    updated_and_ready = max(
        min(sum(get_revision(pod) == new for pod in pods), sum(has(pod, "Ready") for pod in pods))
        for pods in history.iter_recent_controlled("pods", owner)
    )
    least = min(map(get_spec_replicas, versions))
    return expect(updated_and_ready >= least, f"{least} ready pods of the revision {new}", updated_and_ready)


@on_ordinal(needs=SCRIPT, source=PAGE + "#partitions")
def partitions_keep_their_template(write: Write, history: History) -> Check:
    """A pod below the partition of a StatefulSet comes back with the images that it had, if that partition has never been
    lower. Otherwise a canary update reaches all members."""
    pod = write.value
    versions = history.list_cached_versions("statefulsets", controller(write.value))
    former = [other.value for other in history.writes[:-1] if other.kind == "pods" and name(other.value) == name(pod)]
    if not former or any(_parse_ordinal(pod) in _get_updatable_ordinals(stateful_set) for stateful_set in versions):
        return None
    expected, got = ([container["image"] for container in version["spec"]["containers"]] for version in (former[-1], pod))
    return expect(got == expected, f"the images {expected}", got)


@on(CLAIMS, by=STATEFUL_SET_CONTROLLER, when=(UPDATES, DELETES), reads=("statefulsets", "pods"), source=RETENTION)
def claims_are_retained(write: Write, history: History) -> Check:
    """A StatefulSet gives a claim an owner, with which it is deleted, only as its retention policy says. Other owners stay.
    Otherwise data is lost."""
    if write.deletes:
        return _check_deleted_claim(write.value, history)
    old, new = ({owner["uid"]: owner for owner in owners(value)} for value in (write.old, write.new))
    if lost := [
        old[owner_uid]["name"]
        for owner_uid in old
        if owner_uid not in new and old[owner_uid]["kind"] not in ("Pod", "StatefulSet")
    ]:
        return Mismatch("its other owners to stay", f"none named {lost[0]}")

    def check(owner: Object) -> Check:
        if owner["kind"] != "Pod":
            versions = history.list_cached_versions("statefulsets", owner["uid"])
            return any_of(
                expect(deletes_claims(version, "whenDeleted"), "whenDeleted: Delete", "Retain", version) for version in versions
            )
        pods = history.list_cached_versions("pods", owner["uid"])
        versions = [
            stateful_set
            for owner_uid in {*map(controller, pods)}
            for stateful_set in history.list_cached_versions("statefulsets", owner_uid)
        ]
        may_own = any(
            deletes_claims(stateful_set, "whenScaled") and _parse_ordinal(pods[0]) not in _get_desired_ordinals(stateful_set)
            for stateful_set in versions
        )
        expected = "a pod as owner only if it is surplus, with whenScaled: Delete"
        return expect(may_own, expected, owner["name"], versions[-1]) if versions else None

    return each_of(check(owner) for owner_uid, owner in new.items() if owner_uid not in old)


def _find_settled_sets(history: History) -> list[tuple[Object, list[Object]]]:
    """Return the StatefulSets whose pods are all available, each with its pods."""
    pairs = list_stateful_sets(history)
    now = history.now - history.skew_s
    return [(stateful_set, pods) for stateful_set, pods in pairs if all(is_available(pod, stateful_set, now) for pod in pods)]


@converged("statefulsets", "pods", REVISIONS, CLAIMS, QUOTAS, source=ORDER)
def ordinals_are_complete(history: History) -> Check:
    """A StatefulSet that waits for no pod, claim or quota has a pod for each ordinal and no other, has updated them down to the
    partition, and its status says so. Otherwise a lost member is never replaced, or an update is stuck without a cause."""

    def check(stateful_set: Object, pods: list[Object]) -> Check:
        if may_await_revision(stateful_set, history):
            return None
        ordinals = sorted(map(_parse_ordinal, pods))
        wanted = [*_get_desired_ordinals(stateful_set)]
        if ordinals != wanted:
            has_claims = at(stateful_set, "spec", "volumeClaimTemplates")
            cached = history.objects.all(CLAIMS, namespace(stateful_set)) if has_claims else []
            is_waiting = any(is_deleted(claim) or "Pod" in [owner["kind"] for owner in owners(claim)] for claim in cached)
            # A pod that it has released, or one of a former StatefulSet, may hold the name of a missing one.
            missing = [f"{name(stateful_set)}-{ordinal}" for ordinal in wanted if ordinal not in ordinals]
            is_waiting |= any(history.objects.get("pods", pod_name, namespace(stateful_set)) for pod_name in missing)
            is_waiting |= bool(missing) and may_reject_pod(history.get_headroom(stateful_set), stateful_set)
            return None if is_waiting else Mismatch(f"the ordinals {wanted}", ordinals, stateful_set, code="ordinals")
        latest = _find_latest_revisions(stateful_set, history)
        # The deletion of a revision starts no sync, so only the status may still name it.
        reported = at(stateful_set, "status", "updateRevision")
        if reported and reported not in map(name, history.objects.list_controlled(REVISIONS, uid(stateful_set))):
            latest.add(reported)
        old = [
            name(pod)
            for pod in pods
            if has_rolling_strategy(stateful_set)
            and _parse_ordinal(pod) in _get_updatable_ordinals(stateful_set)
            and get_revision(pod) not in latest
        ]
        return (
            Mismatch("no pod of an old revision", ", ".join(old), stateful_set, code="old-revision")
            if old
            else check_status(stateful_set)
        )

    return for_each(_find_settled_sets(history), lambda pair: check(*pair))


@converged("statefulsets", "pods", CLAIMS, QUOTAS, needs=CONFORM, source=PAGE + "#stable-storage")
def broken_ordinals_are_repaired(history: History) -> Check:
    """A StatefulSet replaces its first unavailable pod if that has ended, and creates the claim that the scheduler misses for
    it. Otherwise that member never returns."""

    def check(stateful_set: Object, pods: list[Object]) -> Check:
        if may_await_revision(stateful_set, history):
            return None
        by_ordinal = {_parse_ordinal(pod): pod for pod in pods}
        wanted = map(by_ordinal.get, _get_desired_ordinals(stateful_set))
        now = find_latest_recount(stateful_set, history)
        first = next((pod for pod in wanted if not is_available(pod, stateful_set, now)), None)
        if first is None or is_deleted(first):
            return True
        if has_ended(first):
            return Mismatch("no pod that has ended", name(first), stateful_set, code="ended-pod", related=[first])
        for claim in _list_claim_names(stateful_set, first):
            # The removal of a claim starts no sync, but this report of the scheduler does.
            is_reported = f'"{claim}" not found' in condition(first, "PodScheduled").get("message", "")
            is_rejected = may_reject_claims(history.get_headroom(first), stateful_set["spec"]["volumeClaimTemplates"])
            if is_reported and not (history.objects.get(CLAIMS, claim, namespace(first)) or is_rejected):
                return Mismatch(
                    f"the claim {claim} of its pending pod", "none", stateful_set, code="missing-claim", related=[first]
                )
        return True

    return each_of(check(*pair) for pair in list_stateful_sets(history))


@converged("statefulsets", "pods", CLAIMS, source=RETENTION)
def claims_follow_the_policy(history: History) -> Check:
    """When all pods of a StatefulSet are available, their claims go with no pod, and with the StatefulSet only by policy.
    Otherwise data is lost, or volumes leak."""

    def check(stateful_set: Object, pod: Object, claim: Object | None) -> Check:
        own = uid(stateful_set), uid(pod)
        # A claim that an earlier object of the same name owns is the garbage collector's business. One that has another
        # controller is that controller's.
        others = [owner for owner in owners(claim) if owner["uid"] not in own]
        if claim is None or any(owner.get("controller") or owner["name"] in (name(stateful_set), name(pod)) for owner in others):
            return None
        got = [owner["kind"] for owner in owners(claim) if owner["uid"] in own]
        expected = ["StatefulSet"] if deletes_claims(stateful_set, "whenDeleted") else []
        return expect(got == expected, f"the owners {expected}", got, claim)

    complete = [
        (stateful_set, pods)
        for stateful_set, pods in _find_settled_sets(history)
        if {*map(_parse_ordinal, pods)} == {*_get_desired_ordinals(stateful_set)}
    ]
    used = [
        (stateful_set, pod, claim)
        for stateful_set, pods in complete
        for pod in pods
        for claim in _list_claim_names(stateful_set, pod)
    ]
    return each_of(
        check(stateful_set, pod, history.objects.get(CLAIMS, claim, namespace(pod))) for stateful_set, pod, claim in used
    )


@on(
    REVISIONS,
    by=(STATEFUL_SET_CONTROLLER, DAEMON_SET_CONTROLLER),
    when=DELETES,
    reads=("pods", "statefulsets", "daemonsets"),
    monotone="pods",
    source=PAGE,
)
def used_revisions_stay(write: Write, history: History) -> Check:
    """A StatefulSet or a DaemonSet deletes no revision that one of its pods has or that is its current one, and keeps as many
    old ones as revisionHistoryLimit says. Otherwise a pod cannot come back with its template, or a rollback is impossible."""
    owner = controller(write.value)
    revision = get_revision(write.value) or name(write.value)

    def check_history() -> Check:
        versions = history.list_cached_versions(WORKLOADS[write.actor], owner)
        if {at(workload, "status", "currentRevision") for workload in versions} == {revision}:
            return Mismatch("an unused revision", "the current one")
        deleted = {uid(write.value), *find_own_deletions(write, history)}
        kept = {
            uid(other): other["data"] for other in history.list_controlled_versions(REVISIONS, owner) if uid(other) not in deleted
        }
        least = min((workload["spec"].get("revisionHistoryLimit", 10) for workload in versions), default=-1)
        if len(kept) <= least and write.value["data"] not in kept.values():
            return Mismatch(f"the latest and {least} old revisions to stay", len(kept), versions[-1])
        return True

    def check_pods() -> Check:
        caches = history.iter_recent_controlled("pods", owner)
        users = ([name(pod) for pod in pods if get_revision(pod) == revision and not has_ended(pod)] for pods in caches)
        return any_of(expect(not names, "an unused revision", f"that of {', '.join(names)}") for names in users)

    return all_of(check_history, check_pods)


# ---- DaemonSets

DAEMON_TOLERATIONS = {
    *[(f"node.kubernetes.io/{key}", "NoExecute") for key in ("not-ready", "unreachable")],
    *[
        (f"node.kubernetes.io/{key}", "NoSchedule")
        for key in ("disk-pressure", "memory-pressure", "pid-pressure", "unschedulable")
    ],
}
"""The taints that every pod of a DaemonSet tolerates."""
NO_NETWORK = "node.kubernetes.io/network-unavailable", "NoSchedule"
"""The additional taint that it tolerates with hostNetwork."""


def get_target_node(pod: Object) -> str:
    """Return the node that the pod of a DaemonSet is bound to or requires, or ""."""
    if node := node_of(pod):
        return node
    terms = items(pod, "spec", "affinity", "nodeAffinity", REQUIRED, "nodeSelectorTerms")
    return next((str(field["values"][0]) for term in terms for field in items(term, "matchFields")), "")


def is_eligible(node: Object | None, daemon_set: Object, effects: tuple[str, ...] = ("NoSchedule", "NoExecute")) -> bool:
    """Whether a DaemonSet selects a node, and tolerates its taints with these effects."""
    template = daemon_set["spec"]["template"]
    if node is None or node_of(template) not in ("", name(node)) or not selects_node(template, node):
        return False
    keys = DAEMON_TOLERATIONS | {NO_NETWORK} if template["spec"].get("hostNetwork") else DAEMON_TOLERATIONS
    return all((taint["key"], taint["effect"]) in keys or find_tolerations(template, taint) for taint in taints(node, *effects))


def _may_stay(pod: Object, daemon_set: Object, objects: Objects) -> bool:
    return is_eligible(objects.get("nodes", get_target_node(pod), ""), daemon_set, ("NoExecute",))


def _find_eligible_nodes(objects: Objects, daemon_set: Object) -> set[str]:
    return {name(node) for node in objects.all("nodes") if is_eligible(node, daemon_set)}


def has_surge(daemon_set: Object) -> bool:
    """Whether a DaemonSet may start the new pod of a node before it deletes the old one."""
    return resolve_pod_limit(_get_rolling_update(daemon_set).get("maxSurge", 0), 1, rounds_up=True) > 0


def _find_twins(pod: Object, pods: list[Object]) -> list[Object]:
    """Return a pod's twins: the other pods for the same node that have not terminated."""
    node = get_target_node(pod)
    return [other for other in pods if get_target_node(other) == node and uid(other) != uid(pod) and not has_ended(other)]


@on_daemon(when=CREATES, monotone="pods")
def one_daemon_per_node(write: Write, history: History) -> Check:
    """A DaemonSet creates a pod for a node that suits it and has none, not even one that terminates. With maxSurge, so many
    nodes may have a new pod with an available old one. Otherwise two agents contend for one node."""
    pod = write.value
    owner = controller(write.value)
    pods = history.objects.list_controlled("pods", owner)
    twins = _find_twins(pod, pods)
    if twins and not knows_additions(write, history):
        return None

    def check(daemon_set: Object, state: Objects) -> Check:
        return all_of(lambda: check_node(daemon_set, state), lambda: check_twins(daemon_set, state))

    def check_node(daemon_set: Object, state: Objects) -> Check:
        is_suited = is_eligible(state.get("nodes", get_target_node(pod), ""), daemon_set)
        return expect(is_suited, "a node that it selects and tolerates", get_target_node(pod), daemon_set)

    def check_twins(daemon_set: Object, state: Objects) -> Check:
        rivals = [
            other
            for other in twins
            if not has_surge(daemon_set) or (is_active(other) and get_revision(other) == get_revision(pod))
        ]
        if rivals or not twins:
            return expect(not rivals, f"no other pod on {get_target_node(pod)}", ", ".join(map(name, rivals)), daemon_set)
        cached = history.list_controlled_versions("pods", owner)
        now = history.now
        recently_unavailable = {uid(other) for other in cached if not is_available(other, daemon_set, now - history.skew_s)}
        new = [other for other in pods if is_active(other) and get_revision(other) == get_revision(pod)]
        # A node uses up the surge while its old pod is available and its new one is not yet.
        surging = {
            get_target_node(other)
            for other in pods
            if get_revision(other) != get_revision(pod) and uid(other) not in recently_unavailable
        }
        surging &= {get_target_node(other) for other in new if not is_available(other, daemon_set, now + history.skew_s)}
        most = _get_rolling_update(daemon_set)["maxSurge"]
        if not isinstance(most, int):
            most = resolve_pod_limit(most, len(_find_eligible_nodes(state, daemon_set)), rounds_up=True)
        return expect(
            get_target_node(pod) not in surging or len(surging) <= most,
            f"at most {most} nodes with two pods",
            len(surging),
            daemon_set,
        )

    versions = history.list_cached_versions("daemonsets", owner)[::-1]
    return any_of(check(daemon_set, state) for state in history.iter_recent_states("nodes") for daemon_set in versions)


@on_daemon(when=DELETES)
def daemons_stay_available(write: Write, history: History) -> Check:
    """A DaemonSet deletes an available pod only if its node no longer suits it or has another, or to update it within
    maxUnavailable. Otherwise too many nodes lack their agent."""
    pod = write.value
    owner = controller(write.value)
    others = find_remaining_pods(write, history)
    cached = [version for version in history.list_cached_versions("pods", uid(pod)) if version is not write.new]

    def check(daemon_set: Object, state: Objects) -> Check:
        was_always_available = all(is_available(version, daemon_set, history.now - history.skew_s) for version in cached)
        if has_ended(pod) or not was_always_available or not _may_stay(pod, daemon_set, state):
            return True
        served = {get_target_node(other) for other in others if is_available(other, daemon_set, history.now + history.skew_s)}
        # With a surge an old pod waits for the new one. Of other twins the older stays, whether it is available or not.
        if get_target_node(pod) in served or _is_duplicate(pod, _find_twins(pod, others), daemon_set, history):
            return True
        return all_of(lambda: check_update(daemon_set), lambda: check_limit(daemon_set, state, served))

    def check_update(daemon_set: Object) -> Check:
        is_update = has_rolling_strategy(daemon_set) and _is_old(pod, daemon_set, history)
        return expect(is_update, "a rolling update of an old pod", f"an available pod of {get_revision(pod)}", daemon_set)

    def check_limit(daemon_set: Object, state: Objects, served: set[str]) -> Check:
        nodes = _find_eligible_nodes(state, daemon_set)
        missing = len(nodes - served) if get_target_node(pod) in nodes else len(nodes) - len(served)
        most = resolve_pod_limit(_get_rolling_update(daemon_set).get("maxUnavailable", 1), len(nodes), rounds_up=True)
        return expect(missing <= most, f"at most {most} nodes without an available pod", missing, daemon_set)

    versions = history.list_cached_versions("daemonsets", owner)[::-1]
    return any_of(check(daemon_set, state) for state in history.iter_recent_states("nodes") for daemon_set in versions)


def _is_duplicate(pod: Object, twins: list[Object], daemon_set: Object, history: History) -> bool:
    """Whether a pod has a twin that no surge accounts for. In a surge, one is old and the other new."""
    if not has_surge(daemon_set):
        return bool(twins)
    return any(_is_old(pod, daemon_set, history) == _is_old(twin, daemon_set, history) for twin in twins)


@on_daemon(when=DELETES)
def new_daemons_stay(write: Write, history: History) -> Check:
    """A DaemonSet deletes a pod of its present template, ready or not, only if that has ended, is one too many, or its node no
    longer suits it. Otherwise an agent that is slow to start never does."""
    pod = write.value
    owner = controller(write.value)
    if has_ended(pod):
        return None
    twins = _find_twins(pod, find_remaining_pods(write, history))

    def check(daemon_set: Object) -> Check:
        if _is_duplicate(pod, twins, daemon_set, history) or _is_old(pod, daemon_set, history):
            return True
        is_misplaced = not all(_may_stay(pod, daemon_set, state) for state in history.iter_recent_states("nodes"))
        return expect(is_misplaced, f"its pod on {get_target_node(pod)} to stay", "a deletion", daemon_set)

    return any_of(map(check, reversed(history.list_cached_versions("daemonsets", owner))))


@converged("daemonsets", "nodes", "pods", QUOTAS, source=DAEMON_PAGE + "#how-daemon-pods-are-scheduled")
def suited_nodes_have_daemons(history: History) -> Check:
    """Each node that suits a DaemonSet has one of its pods, unless a quota has run out. Otherwise it lacks its network,
    storage or monitoring."""

    def check(daemon_set: Object) -> Check:
        missing = _find_eligible_nodes(history.objects, daemon_set) - {
            *map(get_target_node, history.objects.list_controlled("pods", uid(daemon_set)))
        }
        if missing and may_reject_pod(history.get_headroom(daemon_set), daemon_set):
            return None
        return expect(not missing, "a pod on each suited node", f"none on {', '.join(sorted(missing))}", daemon_set)

    return each_of(check(daemon_set) for daemon_set in history.objects.all("daemonsets") if not is_deleted(daemon_set))


@converged("daemonsets", "nodes", "pods", source=DAEMON_PAGE + "#updating-a-daemonset")
def daemons_are_where_they_belong(history: History) -> Check:
    """No node has a pod of a DaemonSet that does not select it or does not tolerate its NoExecute taints, nor two except in a
    surge. Otherwise an agent runs where it was withdrawn."""

    def check(daemon_set: Object) -> Check:
        if may_await_revision(daemon_set, history):
            return None
        pods = [*filter(is_active, history.objects.list_controlled("pods", uid(daemon_set)))]
        # The controller looks only at nodes that exist. Pods that are bound to others wait for the pod garbage collector.
        pods = [pod for pod in pods if not node_of(pod) or history.objects.get("nodes", node_of(pod), "")]
        pods = [*filter(get_target_node, pods)]  # It ignores an adopted pod that names no node (getNodesToDaemonPods).
        if misplaced := [pod for pod in pods if not _may_stay(pod, daemon_set, history.objects)]:
            names = ", ".join(map(name, misplaced))
            return Mismatch("pods only on nodes that suit it", names, daemon_set, code="misplaced", related=misplaced)
        # A node has one slot, or with maxSurge one for each revision.
        slots = {(get_target_node(pod), has_surge(daemon_set) and get_revision(pod)) for pod in pods}
        return expect(len(slots) == len(pods), f"{len(slots)} pods", len(pods), daemon_set, code="surplus")

    return each_of(check(daemon_set) for daemon_set in history.objects.all("daemonsets") if not is_deleted(daemon_set))


@converged("daemonsets", "nodes", "pods", REVISIONS, QUOTAS, needs=CONFORM, source=DAEMON_PAGE + "#updating-a-daemonset")
def daemons_are_replaced(history: History) -> Check:
    """A DaemonSet replaces a pod that has succeeded. Its rolling update goes on while each suited node has an available pod.
    Otherwise a node keeps an agent that is dead or old."""
    objects = history.objects

    def check(daemon_set: Object, pods: list[Object]) -> Check:
        if may_await_revision(daemon_set, history):
            return None
        nodes = _find_eligible_nodes(objects, daemon_set)
        for pod in pods:
            # A pod that has failed waits for a backoff, of up to 15 minutes.
            if at(pod, "status", "phase") == "Succeeded" and not is_deleted(pod) and node_of(pod) in nodes:
                return Mismatch("no pod that has succeeded", name(pod), daemon_set, code="ended-pod", related=[pod])
        is_waiting = not all(is_available(pod, daemon_set, find_latest_recount(daemon_set, history)) for pod in pods)
        is_waiting |= {*map(node_of, pods)} != nodes or may_reject_pod(history.get_headroom(daemon_set), daemon_set)
        if is_waiting or not has_rolling_strategy(daemon_set):
            return True
        latest = _find_latest_revisions(daemon_set, history)
        # A revision that has lost its label gets its name instead, which ends in the hash of its pods (constructHistory).
        latest |= {label.rpartition("-")[2] for label in latest}
        old = [pod for pod in pods if get_revision(pod) not in latest]
        return expect(
            not old, "no pod of an old revision", ", ".join(map(name, old)), daemon_set, code="old-revision", related=old
        )

    return each_of(check(*pair) for pair in list_workloads(history, "daemonsets"))
