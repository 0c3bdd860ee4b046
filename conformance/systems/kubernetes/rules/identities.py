"""Rules about StatefulSets and DaemonSets, whose pods have an ordinal or a node of their own."""

from __future__ import annotations

from functools import partial

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    REQUIRED,
    Object,
    at,
    claims,
    controller,
    has,
    has_ended,
    is_active,
    is_available,
    is_deleted,
    is_healthy,
    items,
    labels,
    name,
    namespace,
    node_of,
    owners,
    pods_of,
    selects_node,
    taints,
    template_of,
    tolerations,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.objects.writes import CREATES, DELETES, UPDATES, WORKLOADS, Write
from kubeproof.conformance.systems.kubernetes.rules.replicas import (
    check_status,
    knows_additions,
    own_deletions,
    size,
    staying_pods,
)
from kubeproof.conformance.systems.kubernetes.rules.rule import SCRIPT, Finding, Violation, any_of, converged, each_of, expect, on

STATEFUL = "statefulset-controller"
DAEMONS = "daemon-set-controller"
CLAIMS = "persistentvolumeclaims"
REVISIONS = "controllerrevisions"
REVISION = "controller-revision-hash"
POLICY = "persistentVolumeClaimRetentionPolicy"
PAGE = "concepts/workloads/controllers/statefulset/"
DAEMON_PAGE = "concepts/workloads/controllers/daemonset/"
ORDER = PAGE + "#deployment-and-scaling-guarantees"
RETENTION = PAGE + "#persistentvolumeclaim-retention"
on_ordinal = partial(on, "pods", by=STATEFUL, when=CREATES, reads=("statefulsets", REVISIONS), source=ORDER)
on_daemon = partial(
    on, "pods", by=DAEMONS, reads=("daemonsets", "nodes", REVISIONS), source="tasks/manage-daemon/update-daemon-set/"
)


def _rolling(workload: Object) -> Object:
    return at(workload, "spec", "updateStrategy", "rollingUpdate") or {} if _rolls(workload) else {}


def _rolls(workload: Object) -> bool:
    return bool(at(workload, "spec", "updateStrategy", "type") != "OnDelete")


def _revision(pod: Object) -> str:
    return labels(pod).get(REVISION, "")


def _latest_revisions(workload: Object, history: History) -> set[str]:
    """Return the revisions that pods of a workload's template are labeled with. Admission may change all else in a pod."""
    revisions = history.controlled_versions(REVISIONS, uid(workload))
    equal = [found for found in revisions if template_of(found["data"]) == template_of(workload)]
    if not equal:  # the controller finds a revision by its name even if it has lost it (history.CreateControllerRevision)
        others = (found for state in history.recent(REVISIONS) for found in state.all(REVISIONS, namespace(workload)))
        equal = [found for found in others if template_of(found.get("data", {})) == template_of(workload)]
    # A controller that is older than its API server omits new fields from a revision.
    latest = equal or sorted(revisions, key=lambda found: found["revision"])[-1:]
    return {_revision(found) or name(found) for found in latest}


def _ordinal(pod: Object) -> int:
    suffix = name(pod).rpartition("-")[2]
    return int(suffix) if suffix.isdecimal() else -1


def _wanted(stateful_set: Object) -> range:
    start = at(stateful_set, "spec", "ordinals", "start") or 0
    return range(start, start + size(stateful_set))


def _updated(stateful_set: Object) -> range:
    """Return the ordinals that are not below the partition."""
    return _wanted(stateful_set)[_rolling(stateful_set).get("partition", 0) :]


def _is_ordered(stateful_set: Object) -> bool:
    return bool(stateful_set["spec"].get("podManagementPolicy") != "Parallel")


def _deletes_claims(stateful_set: Object, when: str) -> bool:
    return bool(at(stateful_set, "spec", POLICY, when) == "Delete")


def _own_claims(stateful_set: Object, pod: Object) -> list[str]:
    return [f"{name(claim)}-{name(pod)}" for claim in items(stateful_set, "spec", "volumeClaimTemplates")]


@on_ordinal(reads="statefulsets")
def ordinals_start_in_order(write: Write, history: History) -> Finding:
    """A StatefulSet creates only pods of its ordinals, and unless it is Parallel, after their predecessors are available.
    Otherwise a member starts before those that it must join."""
    owner = controller(write.value)
    ordinal = _ordinal(write.value)
    now = history.now + history.skew_s

    def check(found: Object) -> Finding:
        wanted = _wanted(found)
        if ordinal not in wanted:
            return Violation(f"one of {len(wanted)} ordinals from {wanted.start} on", ordinal, found)
        if ordinal == wanted.start or not _is_ordered(found):
            return True
        available = {_ordinal(pod) for pod in history.controlled_versions("pods", owner) if is_available(pod, found, now)}
        fresh = (pod for state in history.fresh("pods") for pod in state.controlled("pods", owner))
        if not any(_ordinal(pod) == ordinal - 1 and is_available(pod, found, now) for pod in fresh):
            available.discard(ordinal - 1)
        missing = sorted({*range(wanted.start, ordinal)} - available)
        return expect(not missing, "available predecessors", f"the unavailable ordinals {missing}", found)

    return any_of(map(check, reversed(history.versions("statefulsets", owner))))


@on_ordinal(when=DELETES)
def ordinals_end_in_order(write: Write, history: History) -> Finding:
    """A StatefulSet deletes a running pod only to scale down or to update it: from the highest ordinal down to the partition,
    and no more at a time than it may have unavailable. Otherwise its members lose their quorum."""
    owner = controller(write.value)
    ordinal = _ordinal(write.value)
    if any(_ordinal(pod) == ordinal and has_ended(pod) for pod in history.controlled_versions("pods", owner)):
        return None
    deleted = own_deletions(write, history)

    def check(found: Object, cache: list[Object]) -> Finding:
        # A state from before the controller's own deletions justifies nothing.
        pods = {_ordinal(pod): known for pod in cache if (known := deleted.get(uid(pod), pod))}
        wanted = _wanted(found)
        now = history.now + history.skew_s
        unavailable = {other for other in wanted if not is_available(pods.get(other), found, now)}
        if ordinal in wanted:
            return _check_update(found, pods, unavailable, write.value, history)
        blocking = unavailable | {other for other in pods.keys() - wanted if other > ordinal}
        if not is_available(pods.get(ordinal), found, now):
            blocking |= {other for other, pod in pods.items() if other != ordinal and not is_healthy(pod)}
        expected = "no higher surplus pod, and no unavailable one"
        return expect(not blocking or not _is_ordered(found), expected, f"the ordinals {sorted(blocking)}", found)

    versions = reversed(history.versions("statefulsets", owner))
    return any_of(check(found, cache) for found in versions for cache in history.recent_controlled("pods", owner))


def _check_update(found: Object, pods: dict[int, Object], unavailable: set[int], pod: Object, history: History) -> Finding:
    """Expect that a pod is the next one of a StatefulSet's rolling update."""
    ordinal = _ordinal(pod)
    wanted = _wanted(found)
    latest = _latest_revisions(found, history)
    if not _rolls(found):
        return Violation("no update with the strategy OnDelete", "one", found)
    if ordinal not in _updated(found):
        return Violation(f"an update from the ordinal {_updated(found).start} on", ordinal, found)
    if _revision(pod) in latest:
        return Violation("a pod of an old revision", _revision(pod), found)
    limit = _rolling(found).get("maxUnavailable")
    higher = range(ordinal + 1, wanted.stop)
    if limit and ordinal in unavailable and not _is_ordered(found):
        return True  # a broken pod does not wait for its turn (kubernetes#137666)
    blocking = {other for other in higher if other in pods and is_active(pods[other]) and _revision(pods[other]) not in latest}
    if _is_ordered(found):
        blocking |= pods.keys() - wanted
    # A controller without the feature gate MaxUnavailableStatefulSet ignores the limit.
    if not limit or len(unavailable) >= max(1, pods_of(limit, len(wanted), rounds_up=False)):
        blocking |= unavailable.intersection(wanted if _is_ordered(found) else higher)
    return expect(not blocking, "no pod that the update must wait for", f"the ordinals {sorted(blocking)}", found)


@on_ordinal(reads=("statefulsets", REVISIONS, CLAIMS), source=PAGE + "#pod-identity")
def ordinals_keep_their_identity(write: Write, history: History) -> Finding:
    """The pod of an ordinal has a host name of its own, and claims of its own that last. It has the present template, or below
    the partition that of the current revision. Otherwise a member returns as another, or without its data."""
    pod = write.value
    revisions = {*map(name, history.objects.controlled(REVISIONS, controller(write.value)))}

    def lasts(claim: Object | None, found: Object) -> bool:
        # As in Kubernetes, the policy Retain is believed.
        goes_with_pod = any((owner["kind"], owner["name"]) == ("Pod", name(pod)) for owner in owners(claim))
        return not is_deleted(claim) and not (goes_with_pod and _deletes_claims(found, "whenScaled"))

    def check(found: Object) -> Finding:
        for claim in _own_claims(found, pod):
            cached = (state.get(CLAIMS, claim, namespace(pod)) for state in history.recent(CLAIMS))
            if claim not in claims(pod) or not any(lasts(version, found) for version in cached):
                return Violation(f"the claim {claim} to exist, to last and to be used", f"a pod with {claims(pod)}")
        allowed = _latest_revisions(found, history)
        current = at(found, "status", "currentRevision")
        if current in revisions and _ordinal(pod) not in _updated(found):
            allowed = {current}
        elif current in revisions and _rolls(found) and not _rolling(found):
            allowed.add(current)  # without a partition, Kubernetes goes by status.currentReplicas
        return expect(_revision(pod) in allowed, f"the revision {' or '.join(sorted(allowed))}", _revision(pod), found)

    if pod["spec"].get("hostname") != name(pod):
        return Violation(f"the hostname {name(pod)}", pod["spec"].get("hostname"))
    versions = reversed(history.versions("statefulsets", controller(pod)))
    return any_of(check(found) for found in versions if _ordinal(pod) in _wanted(found))


@on("statefulsets", by=STATEFUL, when=UPDATES, reads=("pods", REVISIONS), source=PAGE + "#rolling-updates")
def revisions_become_current_at_the_end(write: Write, history: History) -> Finding:
    """A revision becomes the current one of a StatefulSet only when as many pods as replicas have it, and are ready. Otherwise
    an update is reported as complete too early."""
    owner = uid(write.value)
    (old, new) = (at(value, "status", "currentRevision") for value in (write.old, write.new))
    if old == new or old not in map(name, history.objects.controlled(REVISIONS, owner)):
        return None
    versions = history.versions("statefulsets", owner)[:-1]
    if not versions or any(at(found, "status", "currentRevision") == new for found in versions):
        return None  # a status that is based on a stale version is written nevertheless
    done = max(
        min(sum(_revision(pod) == new for pod in pods), sum(has(pod, "Ready") for pod in pods))
        for pods in history.recent_controlled("pods", owner)
    )
    least = min(map(size, versions))
    return expect(done >= least, f"{least} ready pods of the revision {new}", done)


@on_ordinal(needs=SCRIPT, source=PAGE + "#partitions")
def partitions_keep_their_template(write: Write, history: History) -> Finding:
    """A pod below the partition of a StatefulSet comes back with the images that it had, if that partition has never been
    lower. Otherwise a canary update reaches all members."""
    pod = write.value
    versions = history.versions("statefulsets", controller(write.value))
    former = [other.value for other in history.writes[:-1] if other.kind == "pods" and name(other.value) == name(pod)]
    if not former or any(_ordinal(pod) in _updated(found) for found in versions):
        return None
    expected, got = ([container["image"] for container in it["spec"]["containers"]] for it in (former[-1], pod))
    return expect(got == expected, f"the images {expected}", got)


@on(CLAIMS, by=STATEFUL, when=UPDATES, reads=("statefulsets", "pods"), source=RETENTION)
def claims_are_retained(write: Write, history: History) -> Finding:
    """A StatefulSet gives a claim an owner, with which it is deleted, only as its retention policy says. Other owners stay.
    Otherwise data is lost."""
    old, new = ({owner["uid"]: owner for owner in owners(value)} for value in (write.old, write.new))
    if lost := [old[its]["name"] for its in old if its not in new and old[its]["kind"] not in ("Pod", "StatefulSet")]:
        return Violation("its other owners to stay", f"none named {lost[0]}")

    def check(owner: Object) -> Finding:
        if owner["kind"] != "Pod":
            versions = history.versions("statefulsets", owner["uid"])
            return any_of(expect(_deletes_claims(it, "whenDeleted"), "whenDeleted: Delete", "Retain", it) for it in versions)
        pods = history.versions("pods", owner["uid"])
        versions = [found for its in {*map(controller, pods)} for found in history.versions("statefulsets", its)]
        may_own = any(_deletes_claims(found, "whenScaled") and _ordinal(pods[0]) not in _wanted(found) for found in versions)
        expected = "a pod as owner only if it is surplus, with whenScaled: Delete"
        return expect(may_own, expected, owner["name"], versions[-1]) if versions else None

    return each_of(check(owner) for its, owner in new.items() if its not in old)


def _settled(history: History) -> list[tuple[Object, list[Object]]]:
    """Return the StatefulSets that wait for no pod, with their pods."""
    sets = [found for found in history.objects.all("statefulsets") if not is_deleted(found)]
    pairs = [(found, history.objects.controlled("pods", uid(found))) for found in sets]
    now = history.now - history.skew_s
    return [(found, pods) for found, pods in pairs if all(is_available(pod, found, now) for pod in pods)]


@converged("statefulsets", "pods", REVISIONS, CLAIMS, source=ORDER)
def ordinals_are_complete(history: History) -> Finding:
    """A StatefulSet that waits for no pod and no claim has a pod for each ordinal and no other, has updated them down to the
    partition, and its status says so. Otherwise a lost member is never replaced, or an update is stuck without a cause."""

    def check(found: Object, pods: list[Object]) -> Finding:
        ordinals = sorted(map(_ordinal, pods))
        wanted = [*_wanted(found)]
        latest = _latest_revisions(found, history)
        if ordinals != wanted:
            cached = history.objects.all(CLAIMS, namespace(found))
            is_waiting = any(is_deleted(claim) or "Pod" in [owner["kind"] for owner in owners(claim)] for claim in cached)
            return None if is_waiting else Violation(f"the ordinals {wanted}", ordinals, found)
        old = [name(pod) for pod in pods if _rolls(found) and _ordinal(pod) in _updated(found) and _revision(pod) not in latest]
        return Violation("no pod of an old revision", ", ".join(old), found) if old else check_status(found)

    return each_of(check(found, pods) for found, pods in _settled(history))


@converged("statefulsets", "pods", CLAIMS, source=RETENTION)
def claims_follow_the_policy(history: History) -> Finding:
    """When all pods of a StatefulSet are available, their claims go with no pod, and with the StatefulSet only by policy.
    Otherwise data is lost, or volumes leak."""

    def check(found: Object, pod: Object, claim: Object | None) -> Finding:
        own = uid(found), uid(pod)
        # A claim of a former namesake is left to the garbage collector, and one with another controller to that.
        others = [owner for owner in owners(claim) if owner["uid"] not in own]
        if claim is None or any(owner.get("controller") or owner["name"] in (name(found), name(pod)) for owner in others):
            return None
        got = [owner["kind"] for owner in owners(claim) if owner["uid"] in own]
        expected = ["StatefulSet"] if _deletes_claims(found, "whenDeleted") else []
        return expect(got == expected, f"the owners {expected}", got, claim)

    complete = [(found, pods) for found, pods in _settled(history) if {*map(_ordinal, pods)} == {*_wanted(found)}]
    used = [(found, pod, claim) for found, pods in complete for pod in pods for claim in _own_claims(found, pod)]
    return each_of(check(found, pod, history.objects.get(CLAIMS, claim, namespace(pod))) for found, pod, claim in used)


@on(REVISIONS, by=(STATEFUL, DAEMONS), when=DELETES, reads=("pods", "statefulsets", "daemonsets"), source=PAGE)
def used_revisions_stay(write: Write, history: History) -> Finding:
    """A StatefulSet or a DaemonSet deletes no revision that one of its pods has or that is its current one, and keeps as many
    old ones as revisionHistoryLimit says. Otherwise a pod cannot come back with its template, or a rollback is impossible."""
    owner = controller(write.value)
    revision = _revision(write.value) or name(write.value)
    versions = history.versions(WORKLOADS[write.actor], owner)
    if {at(found, "status", "currentRevision") for found in versions} == {revision}:
        return Violation("an unused revision", "the current one")
    deleted = {uid(write.value), *own_deletions(write, history)}
    kept = {uid(it): it["data"] for it in history.controlled_versions(REVISIONS, owner) if uid(it) not in deleted}
    least = min((found["spec"].get("revisionHistoryLimit", 10) for found in versions), default=-1)
    if len(kept) <= least and write.value["data"] not in kept.values():
        return Violation(f"the latest and {least} old revisions to stay", len(kept), versions[-1])
    caches = history.recent_controlled("pods", owner)
    users = ([name(pod) for pod in pods if _revision(pod) == revision and not has_ended(pod)] for pods in caches)
    return any_of(expect(not names, "an unused revision", f"that of {', '.join(names)}") for names in users)


# ---- DaemonSets

TOLERATED = {
    *[(f"node.kubernetes.io/{key}", "NoExecute") for key in ("not-ready", "unreachable")],
    *[
        (f"node.kubernetes.io/{key}", "NoSchedule")
        for key in ("disk-pressure", "memory-pressure", "pid-pressure", "unschedulable")
    ],
}
NO_NETWORK = "node.kubernetes.io/network-unavailable", "NoSchedule"
"""The taints that each pod of a DaemonSet tolerates, and one more with hostNetwork."""


def target(pod: Object) -> str:
    """Return the node that the pod of a DaemonSet is bound to or requires, or ""."""
    if node := node_of(pod):
        return node
    terms = items(pod, "spec", "affinity", "nodeAffinity", REQUIRED, "nodeSelectorTerms")
    return next((str(field["values"][0]) for term in terms for field in items(term, "matchFields")), "")


def _suits(node: Object | None, daemon_set: Object, effects: tuple[str, ...] = ("NoSchedule", "NoExecute")) -> bool:
    """Whether a DaemonSet selects a node, and tolerates its taints with these effects."""
    template = daemon_set["spec"]["template"]
    if node is None or node_of(template) not in ("", name(node)) or not selects_node(template, node):
        return False
    keys = TOLERATED | {NO_NETWORK} if template["spec"].get("hostNetwork") else TOLERATED
    return all((taint["key"], taint["effect"]) in keys or tolerations(template, taint) for taint in taints(node, *effects))


def _may_stay(pod: Object, daemon_set: Object, objects: Objects) -> bool:
    return _suits(objects.get("nodes", target(pod), ""), daemon_set, ("NoExecute",))


def _suited(objects: Objects, daemon_set: Object) -> set[str]:
    return {name(node) for node in objects.all("nodes") if _suits(node, daemon_set)}


def _surges(daemon_set: Object) -> bool:
    return pods_of(_rolling(daemon_set).get("maxSurge", 0), 1, rounds_up=True) > 0


def _twins(pod: Object, pods: list[Object]) -> list[Object]:
    """Return the other pods for the node of a pod that have not ended."""
    node = target(pod)
    return [other for other in pods if target(other) == node and uid(other) != uid(pod) and not has_ended(other)]


@on_daemon(when=CREATES)
def one_daemon_per_node(write: Write, history: History) -> Finding:
    """A DaemonSet creates a pod for a node that suits it and has none, not even one that terminates. With maxSurge, so many
    nodes may have a new pod with an available old one. Otherwise two agents contend for one node."""
    pod = write.value
    owner = controller(write.value)
    pods = history.objects.controlled("pods", owner)
    twins = _twins(pod, pods)
    if twins and not knows_additions(write, history):
        return None

    def check(found: Object, state: Objects) -> Finding:
        if not _suits(state.get("nodes", target(pod), ""), found):
            return Violation("a node that it selects and tolerates", target(pod), found)
        rivals = [other for other in twins if not _surges(found) or (is_active(other) and _revision(other) == _revision(pod))]
        if rivals or not twins:
            return expect(not rivals, f"no other pod on {target(pod)}", ", ".join(map(name, rivals)), found)
        cached = history.controlled_versions("pods", owner)
        now = history.now
        unsteady = {uid(other) for other in cached if not is_available(other, found, now - history.skew_s)}
        new = [other for other in pods if is_active(other) and _revision(other) == _revision(pod)]
        surging = {target(other) for other in pods if _revision(other) != _revision(pod) and uid(other) not in unsteady}
        surging &= {target(other) for other in new if not is_available(other, found, now + history.skew_s)}
        most = pods_of(_rolling(found)["maxSurge"], len(_suited(state, found)), rounds_up=True)
        return expect(
            target(pod) not in surging or len(surging) <= most, f"at most {most} nodes with two pods", len(surging), found
        )

    versions = history.versions("daemonsets", owner)[::-1]
    return any_of(check(found, state) for state in history.recent("nodes") for found in versions)


@on_daemon(when=DELETES)
def daemons_stay_available(write: Write, history: History) -> Finding:
    """A DaemonSet deletes an available pod only if its node no longer suits it or has another, or to update it within
    maxUnavailable. Otherwise too many nodes lack their agent."""
    pod = write.value
    owner = controller(write.value)
    others = staying_pods(write, history)
    cached = [version for version in history.versions("pods", uid(pod)) if version is not write.new]

    def check(found: Object, state: Objects) -> Finding:
        is_steady = all(is_available(it, found, history.now - history.skew_s) for it in cached)
        if not is_steady or not _may_stay(pod, found, state):
            return True
        served = {target(other) for other in others if is_available(other, found, history.now + history.skew_s)}
        latest = _latest_revisions(found, history)
        # With a surge an old pod waits for the new one. Of other twins the older stays, whether it is available or not.
        if target(pod) in served or any(not _surges(found) or _are_alike(pod, twin, latest) for twin in _twins(pod, others)):
            return True
        if not _rolls(found) or _revision(pod) in latest:
            return Violation("a rolling update of an old pod", f"an available pod of {_revision(pod)}", found)
        nodes = _suited(state, found)
        missing = len(nodes - served) if target(pod) in nodes else len(nodes) - len(served)
        most = pods_of(_rolling(found).get("maxUnavailable", 1), len(nodes), rounds_up=True)
        return expect(missing <= most, f"at most {most} nodes without an available pod", missing, found)

    versions = history.versions("daemonsets", owner)[::-1]
    return any_of(check(found, state) for state in history.recent("nodes") for found in versions)


def _are_alike(pod: Object, other: Object, latest: set[str]) -> bool:
    """Whether two pods are both old or both new."""
    return (_revision(pod) in latest) == (_revision(other) in latest)


@on_daemon(when=DELETES)
def new_daemons_stay(write: Write, history: History) -> Finding:
    """A DaemonSet deletes a pod of its present template, ready or not, only if that has ended, is one too many, or its node no
    longer suits it. Otherwise an agent that is slow to start never does."""
    pod = write.value
    owner = controller(write.value)
    if has_ended(pod):
        return None
    twins = _twins(pod, staying_pods(write, history))

    def check(found: Object) -> Finding:
        latest = _latest_revisions(found, history)
        if _revision(pod) not in latest or any(not _surges(found) or _are_alike(pod, twin, latest) for twin in twins):
            return True
        is_misplaced = not all(_may_stay(pod, found, state) for state in history.recent("nodes"))
        return expect(is_misplaced, f"its pod on {target(pod)} to stay", "a deletion", found)

    return any_of(map(check, reversed(history.versions("daemonsets", owner))))


@converged("daemonsets", "nodes", "pods", source=DAEMON_PAGE + "#how-daemon-pods-are-scheduled")
def suited_nodes_have_daemons(history: History) -> Finding:
    """Each node that suits a DaemonSet has one of its pods. Otherwise it lacks its network, storage or monitoring."""

    def check(found: Object) -> Finding:
        missing = _suited(history.objects, found) - {*map(target, history.objects.controlled("pods", uid(found)))}
        return expect(not missing, "a pod on each suited node", f"none on {', '.join(sorted(missing))}", found)

    return each_of(check(found) for found in history.objects.all("daemonsets") if not is_deleted(found))


@converged("daemonsets", "nodes", "pods", source=DAEMON_PAGE + "#updating-a-daemonset")
def daemons_are_where_they_belong(history: History) -> Finding:
    """No node has a pod of a DaemonSet that does not select it or does not tolerate its NoExecute taints, nor two except in a
    surge. Otherwise an agent runs where it was withdrawn."""

    def check(found: Object) -> Finding:
        pods = [*filter(is_active, history.objects.controlled("pods", uid(found)))]
        if misplaced := [name(pod) for pod in pods if not _may_stay(pod, found, history.objects)]:
            return Violation("pods only on nodes that suit it", ", ".join(misplaced), found)
        places = {(target(pod), _surges(found) and _revision(pod)) for pod in pods}
        return expect(len(places) == len(pods), f"{len(places)} pods", len(pods), found)

    return each_of(check(found) for found in history.objects.all("daemonsets") if not is_deleted(found))
