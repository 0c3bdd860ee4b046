"""StatefulSet: pods with names and volumes of their own, which change one after the other (pkg/controller/statefulset).

The pods are called NAME-0, NAME-1, ... A step goes through them in this order, and ends at the first that is not ready:

1. From the lowest ordinal up: create what is missing, and replace what has ended.
2. From the highest down: delete what is beyond `replicas`.
3. From the highest down to `partition`: delete a pod with an old template. The next step creates it anew.

So a pod that never becomes ready stops everything, even its own replacement by a corrected template, until somebody deletes it.
With `podManagementPolicy: Parallel` 1 and 2 wait for nothing, but 3 does. With `maxUnavailable`, 3 deletes several pods
at once, in the releases that have that field (impl/release.py).
"""

import re
from collections.abc import Collection, Generator
from functools import partial
from typing import NamedTuple

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.controller import Controller, Failed, Next, Step, Watched, Work, no_keys, sent, sent_unless_gone
from kubeproof.impl.client.reports import WARNING, Report
from kubeproof.impl.client.requests import (
    CONTROLLER_REVISIONS,
    PERSISTENT_VOLUME_CLAIMS,
    PODS,
    STATEFUL_SETS,
    Object,
    create,
    get,
    replace,
)
from kubeproof.impl.client.view import Key, View, by_controller, key_of
from kubeproof.impl.controllers.adoption import candidates, claim, claimer_keys, labels_of, list_orphans, selects
from kubeproof.impl.controllers.batches import run_slowly
from kubeproof.impl.controllers.bugs import Bugs
from kubeproof.impl.controllers.fixes import NO_FIXES, Fixes
from kubeproof.impl.controllers.limits import pods_of_limit
from kubeproof.impl.controllers.pods import available_in_s, has_ended, is_available, is_deleted, is_ready, outline, phase, pod_of
from kubeproof.impl.controllers.revisions import (
    REVISION_LABEL,
    apply_revision,
    data_of,
    forget,
    history_of,
    latest_revision,
)
from kubeproof.impl.controllers.template_hash import Hashed, keep, revision_hash
from kubeproof.impl.controllers.volume_claims import belong_to_former_pod, claim_names, create_claims, own_claims, with_claims
from kubeproof.impl.release import Behaviour, Release

HASH_LABEL = "controller.kubernetes.io/hash"
NAME_LABEL, ORDINAL_LABEL = "statefulset.kubernetes.io/pod-name", "apps.kubernetes.io/pod-index"
NO_ORDINAL = -1
ORDINAL_MAX = 2**31 - 1
COMPARED = (
    "replicas",
    "currentReplicas",
    "readyReplicas",
    "updatedReplicas",
    "availableReplicas",
    "currentRevision",
    "updateRevision",
)


class Situation(NamedTuple):
    """A StatefulSet and its pods at one moment."""

    stateful_set: Object
    current: Object
    """The revision of the last rollout that was completed."""
    latest: Object
    pods: dict[int, Object]
    """By their ordinals."""
    now: float
    release: Release

    @property
    def ordinals(self) -> range:
        """Those that there are to be."""
        spec = self.stateful_set["spec"]
        start = (spec.get("ordinals") or {}).get("start", 0)
        return range(start, start + spec["replicas"])

    @property
    def is_ordered(self) -> bool:
        """Whether each pod waits for the one before it."""
        return bool(self.stateful_set["spec"].get("podManagementPolicy") != "Parallel")

    def is_healthy(self, ordinal: int) -> bool:
        """Whether a pod is there to stay, and has been ready for long enough."""
        pod = self.pods.get(ordinal)
        return pod is not None and not is_deleted(pod) and self.is_available(pod)

    def is_settled(self, ordinal: int) -> bool:
        """Whether an update or a scale-down counts a pod as healthy (isUnavailable, formerly isHealthy)."""
        if self.release.has(Behaviour.STATEFUL_UPDATES_AWAIT_AVAILABILITY):
            return self.is_healthy(ordinal)
        pod = self.pods.get(ordinal)
        return pod is not None and not is_deleted(pod) and phase(pod) == "Running" and is_ready(pod)

    def is_outdated(self, ordinal: int) -> bool:
        """Whether a pod has an old template, and is not being deleted yet."""
        pod = self.pods.get(ordinal)
        return pod is not None and not is_deleted(pod) and labels_of(pod).get(REVISION_LABEL) != self.latest["metadata"]["name"]

    def is_available(self, pod: Object) -> bool:
        """Whether a pod has been ready for long enough."""
        return phase(pod) == "Running" and is_available(pod, self.stateful_set["spec"].get("minReadySeconds", 0), self.now)


class _ClaimsMissing(Failed):
    """A pod is not created, because one of its claims was rejected or is being deleted."""


def stateful_set(bugs: Bugs, fixes: Fixes = NO_FIXES, hashed: Hashed = keep, *, is_semantic: bool = True) -> Controller:
    """The controller for all StatefulSets. `is_semantic` is the feature gate StatefulSetSemanticRevisionComparison."""
    watches = (
        Watched(STATEFUL_SETS),
        Watched(PODS, claimer_keys("StatefulSet", STATEFUL_SETS)),
        Watched(CONTROLLER_REVISIONS, no_keys),
        Watched(PERSISTENT_VOLUME_CLAIMS, no_keys),
    )
    reconcile = partial(_reconcile, bugs, fixes, hashed, is_semantic=is_semantic)
    consistent_in = (STATEFUL_SETS, PODS, PERSISTENT_VOLUME_CLAIMS)
    return fixes.apply(Controller("statefulset-controller", watches, reconcile, expects=(), consistent_in=consistent_in))


def _reconcile(
    bugs: Bugs, fixes: Fixes, hashed: Hashed, view: View, _memory: None, key: Key, now: float, *, is_semantic: bool
) -> Step:
    stateful_set = view.get(STATEFUL_SETS, key)
    if stateful_set is None:
        return None
    history = yield from history_of(view, stateful_set, STATEFUL_SETS)
    found = yield from claim(stateful_set, STATEFUL_SETS, PODS, _list_candidates(view, stateful_set), is_member)
    pods = {ordinal_of(pod): pod for pod in found}
    pods.pop(NO_ORDINAL, None)
    is_semantic &= view.release.has(Behaviour.REVISIONS_COMPARED_DECODED)
    used = {labels_of(pod).get(REVISION_LABEL) for pod in found}
    in_use = [each for each in history if each["metadata"]["name"] in used]
    history_limit = stateful_set["spec"]["revisionHistoryLimit"]
    try:
        latest, collisions = yield from _find_latest(stateful_set, history, hashed, is_semantic=is_semantic)
    except Failed:
        yield from forget(history, in_use, history_limit)  # Not even the current revision is spared then (UpdateStatefulSet).
        raise
    name = stateful_set["status"].get("currentRevision")
    current = next((each for each in history if each["metadata"]["name"] == name), latest)
    situation = Situation(stateful_set, current, latest, pods, now, view.release)
    replaced = 0
    result = Next()
    if not is_deleted(stateful_set):
        try:
            replaced = yield from _advance(bugs, fixes, view, situation)
        except _ClaimsMissing as error:
            result = Next(has_failed=True, report=Report(stateful_set, "FailedCreate", str(error), WARNING))
        except Failed:
            result = Next(has_failed=True)
    # Only a StatefulSet that is being deleted counts the pods without an ordinal (updateStatefulSet).
    counted = found if is_deleted(stateful_set) else pods.values()
    status = _status(situation, counted, replaced) | {"collisionCount": collisions}
    if _is_inconsistent(stateful_set["status"], status):
        response = yield from _write_status(view, stateful_set, status)
        if response.code >= 400:
            result = result._replace(has_failed=True)
    yield from forget(history, [current, latest, *in_use], history_limit)
    min_ready_s = stateful_set["spec"].get("minReadySeconds", 0)
    if view.release.has(Behaviour.STATEFUL_AVAILABILITY_TIMED):
        return result._replace(after_s=available_in_s(found, min_ready_s, now))
    if min_ready_s and not result.has_failed and status["availableReplicas"] != stateful_set["spec"]["replicas"]:
        return Next(after_s=min_ready_s)
    return result


def _list_candidates(view: View, stateful_set: Object) -> list[Object]:
    """Return the pods of a StatefulSet, and the orphans. Only those that `_sustain` may send must be whole."""
    if stateful_set["spec"].get("volumeClaimTemplates"):
        return candidates(view, PODS, stateful_set)
    metadata = stateful_set["metadata"]
    own = view.project(PODS, by_controller, metadata["uid"], _outline_if_intact, metadata["name"])
    return own + list_orphans(view, PODS, stateful_set)


def _outline_if_intact(pod: Object, name: str) -> Object:
    return outline(pod) if phase(pod) and _has_identity(pod, f"{name}-{ordinal_of(pod)}") else pod


def _has_identity(pod: Object, name: str) -> bool:
    return bool(labels_of(pod).get(NAME_LABEL) == pod["metadata"]["name"] == name)


def _write_status(view: View, stateful_set: Object, status: Object) -> Generator[Request, Response, Response]:
    """Write the status. After a conflict, write the same one to a newer cached version (UpdateStatefulSetStatus)."""
    key = key_of(stateful_set)
    while True:
        response = yield replace(f"{STATEFUL_SETS.path(*key)}/status", stateful_set | {"status": status})
        if response.code != 409:
            return response
        cached = view.get(STATEFUL_SETS, key)
        if cached is None or cached == stateful_set:
            return response
        stateful_set = cached


def _find_latest(
    stateful_set: Object, history: list[Object], hashed: Hashed, *, is_semantic: bool
) -> Generator[Request, Response, tuple[Object, int]]:
    """Return the revision of the template, and the collision count that gives it a free name (CreateControllerRevision)."""
    collisions = stateful_set["status"].get("collisionCount", 0)
    data = data_of(stateful_set)
    is_new = all(revision["data"] != data for revision in reversed(history))
    if is_semantic and is_new and history and (last := apply_revision(stateful_set, history[-1])) and data_of(last) == data:
        return history[-1], collisions  # setMatchesLatestExistingRevision
    first_hash = ""
    while True:
        new_hash = partial(revision_hash, hashed(data), collisions)
        if latest := (yield from latest_revision(stateful_set, history, HASH_LABEL, new_hash, first_hash)):
            return latest, collisions
        first_hash = first_hash or new_hash()
        collisions += 1


def _advance(bugs: Bugs, fixes: Fixes, view: View, situation: Situation) -> Generator[Request, Response, int]:
    """Do the three parts of a step, and return how many pods the last one has deleted."""
    if situation.is_ordered:
        for ordinal in situation.ordinals:
            if ordinal not in situation.pods and ordinal - 1 in situation.ordinals and not bugs.past_readiness_trusted:
                yield from _require_ready(situation, ordinal - 1)
            yield from _sustain(fixes, view, situation, ordinal)
            if not situation.is_healthy(ordinal):
                return 0
    else:
        yield from run_slowly(_sustain(fixes, view, situation, ordinal) for ordinal in situation.ordinals)
    yield from _scale_down(fixes, view, situation)
    if situation.is_ordered and situation.pods.keys() - situation.ordinals:
        return 0  # Scaling takes precedence over updates (processCondemned).
    outdated = _next_outdated(situation)
    for ordinal in outdated:
        yield from sent_unless_gone(fixes.delete(PODS, situation.pods[ordinal]))
    return len(outdated)


def _require_ready(situation: Situation, ordinal: int) -> Work:
    """Raise Failed if a pod is not ready any more. The view may be late."""
    if seen := situation.pods.get(ordinal):
        pod = yield from sent(get(PODS.path(*key_of(seen))))
        if is_deleted(pod) or not situation.is_available(pod):
            raise Failed("the pod before is not ready any more")


def _sustain(fixes: Fixes, view: View, situation: Situation, ordinal: int) -> Work:
    """Create a pod, or restore what makes it a member."""
    stateful_set, pod = situation.stateful_set, situation.pods.get(ordinal)
    if pod is None or not phase(pod):
        # A pod whose phase was removed counts as missing, and is sent as it is cached, which always fails (isCreated).
        new = pod or _new_pod(situation, ordinal)
        if belong_to_former_pod(view, stateful_set, ordinal, new["metadata"]["name"]):
            if fixes.retries_stale_claims:
                raise Failed("the claims of the former pod are about to be deleted")
            # processReplica returns no error here, and no change of a claim requeues the StatefulSet.
            return
        yield from _create_pod(view, stateful_set, ordinal, new)
    elif has_ended(pod):
        if not is_deleted(pod):
            yield from sent(fixes.delete(PODS, pod))
    else:
        if phase(pod) == "Pending":
            yield from create_claims(view, stateful_set, ordinal)
            yield from own_claims(view, stateful_set, ordinal, pod, is_surplus=False)
        if not situation.is_ordered or situation.is_healthy(ordinal):
            yield from _restore_identity(view, stateful_set, ordinal, pod)


def _create_pod(view: View, stateful_set: Object, ordinal: int, pod: Object) -> Work:
    """Create the claims of a pod and the pod, and then set the owner of those claims (CreateStatefulPod). Raises Failed."""
    try:
        yield from create_claims(view, stateful_set, ordinal)
    except Failed as error:
        action = f"Create Pod {pod['metadata']['name']} in StatefulSet {stateful_set['metadata']['name']}"
        raise _ClaimsMissing(f"{action} failed error: {error}") from error
    response = yield create(PODS.path(stateful_set["metadata"]["namespace"]), pod)
    if response.code < 400:
        yield from own_claims(view, stateful_set, ordinal, response.body, is_surplus=False)
        return
    if response.code != 409:  # The claims get their owner even if the pod is rejected, as by a quota (CreateStatefulPod).
        rejected = {"apiVersion": "v1", "kind": "Pod", "metadata": {"uid": ""} | pod["metadata"]}
        yield from own_claims(view, stateful_set, ordinal, rejected, is_surplus=False)
    raise Failed(str(response.body.get("message", "")))


def _scale_down(fixes: Fixes, view: View, situation: Situation) -> Work:
    """Delete pods beyond the range, the highest first. In order, one that is not ready blocks all but itself."""
    surplus = sorted(set(situation.pods) - set(situation.ordinals), reverse=True)
    for ordinal in surplus:
        yield from own_claims(view, situation.stateful_set, ordinal, situation.pods[ordinal], is_surplus=True)
    pods = [situation.pods[ordinal] for ordinal in surplus]
    if not situation.is_ordered:
        yield from run_slowly(sent(fixes.delete(PODS, pod)) for pod in pods if not is_deleted(pod))
        return
    if not pods or is_deleted(pods[0]):
        return
    unsettled = [ordinal for ordinal in surplus if not situation.is_settled(ordinal)]
    if situation.is_available(pods[0]) or unsettled == surplus[:1]:
        yield from sent(fixes.delete(PODS, pods[0]))


def _next_outdated(situation: Situation) -> list[int]:
    """Return the highest pod with an old template, when all above it are ready again, or as many as may be unavailable."""
    strategy = situation.stateful_set["spec"]["updateStrategy"]
    if strategy["type"] != "RollingUpdate":
        return []
    limits = strategy.get("rollingUpdate") or {}
    ordinals = situation.ordinals[limits.get("partition", 0) :][::-1]
    is_always_limited = situation.release.has(Behaviour.STATEFUL_SET_LIMITED_BY_DEFAULT)
    if is_always_limited or ("maxUnavailable" in limits and situation.release.has(Behaviour.STATEFUL_SET_MAX_UNAVAILABLE)):
        allowed = max(1, pods_of_limit(limits.get("maxUnavailable", 1), len(situation.ordinals), rounds_up=False))
        spare = allowed - sum(not situation.is_healthy(each) for each in situation.ordinals)
        outdated = [*filter(situation.is_outdated, ordinals)]
        if is_always_limited:
            # Replacing a pod that is unavailable already costs no availability. In order, no step gets here with such a pod.
            broken = [ordinal for ordinal in outdated if not situation.is_healthy(ordinal)]
            return broken + [*filter(situation.is_healthy, outdated)][: max(0, spare)]
        return outdated[: max(0, spare)]
    for ordinal in ordinals:
        if situation.is_outdated(ordinal):
            return [ordinal]
        if not situation.is_settled(ordinal):
            break
    return []


def _new_pod(situation: Situation, ordinal: int) -> Object:
    """A pod below the partition comes back with the template that it had."""
    stateful_set, strategy = situation.stateful_set, situation.stateful_set["spec"]["updateStrategy"]
    # Without rollingUpdate, Kubernetes goes by the status (pkg/controller/statefulset, newVersionedStatefulSetPod).
    partition = (strategy.get("rollingUpdate") or {}).get("partition", stateful_set["status"].get("currentReplicas", 0))
    is_old = strategy["type"] == "RollingUpdate" and ordinal in situation.ordinals[:partition]
    revision = situation.current if is_old else situation.latest
    restored = apply_revision(stateful_set, revision)
    if restored is None:
        raise Failed(f"the revision {revision['metadata']['name']} cannot be applied")
    pod = pod_of(restored["spec"]["template"], stateful_set)
    name = f"{stateful_set['metadata']['name']}-{ordinal}"
    labels = labels_of(pod) | _identity(stateful_set, ordinal) | {REVISION_LABEL: revision["metadata"]["name"]}
    spec = pod["spec"] | {"hostname": name, "subdomain": restored["spec"].get("serviceName", "")}
    metadata = pod["metadata"] | {"name": name, "labels": labels}
    return {"metadata": metadata, "spec": with_claims(spec, stateful_set, ordinal)}


def _restore_identity(view: View, stateful_set: Object, ordinal: int, pod: Object) -> Work:
    """Give a pod the labels of its name, and its claims their owner. The API server rejects a change of its volumes.

    UpdateStatefulPod also writes the pod if only a claim was wrong. It writes a pod `web-01` as `web-1`, which always fails.
    """
    volumes = {each["name"]: each.get("persistentVolumeClaim", {}).get("claimName") for each in pod["spec"].get("volumes") or ()}
    has_claims = claim_names(stateful_set, ordinal).items() <= volumes.items()
    if not has_claims:
        yield from create_claims(view, stateful_set, ordinal)
    has_changed = yield from own_claims(view, stateful_set, ordinal, pod, is_surplus=False)
    identity = _identity(stateful_set, ordinal)
    metadata = pod["metadata"]
    has_identity = _has_identity(pod, identity[NAME_LABEL])
    is_intact = has_identity and has_claims
    if is_intact and not has_changed:
        return
    if not has_identity:
        metadata = metadata | {"name": identity[NAME_LABEL], "labels": labels_of(pod) | identity}
    changed = {
        **pod,
        "metadata": metadata,
        "spec": pod["spec"] if has_claims else with_claims(pod["spec"], stateful_set, ordinal),
    }
    response = yield replace(PODS.path(*key_of(changed)), changed)
    # The update of a pod that was just adopted conflicts. Its retry finds nothing left to do.
    is_harmless = response.code == 409 and is_intact
    if response.code >= 400 and not is_harmless:
        raise Failed(str(response.body.get("message", "")))


def _identity(stateful_set: Object, ordinal: int) -> dict[str, str]:
    return {NAME_LABEL: f"{stateful_set['metadata']['name']}-{ordinal}", ORDINAL_LABEL: str(ordinal)}


def ordinal_of(pod: Object) -> int:
    """The number at the end of a pod's name, or NO_ORDINAL if there is none that fits 32 bits (getParentNameAndOrdinal)."""
    found = re.fullmatch(r".*-([0-9]+)", pod["metadata"]["name"])
    return int(found[1]) if found and int(found[1]) <= ORDINAL_MAX else NO_ORDINAL


def is_member(stateful_set: Object, pod: Object) -> bool:
    """Whether a pod matches the selector and has a name of the StatefulSet."""
    parent, _, number = pod["metadata"]["name"].rpartition("-")
    return selects(stateful_set, pod) and parent == stateful_set["metadata"]["name"] and number.isdecimal()


def _status(situation: Situation, pods: Collection[Object], replaced: int) -> Object:
    """Terminating pods count as replicas, but no longer for a revision.

    The pods that this step has `replaced` are subtracted from the current revision, whichever they had (updateStatefulSet).
    """
    stateful_set = situation.stateful_set
    pods = [pod for pod in pods if phase(pod)]
    current, latest = situation.current["metadata"]["name"], situation.latest["metadata"]["name"]
    revisions = [labels_of(pod).get(REVISION_LABEL) for pod in pods if not is_deleted(pod)]
    ready = sum(phase(pod) == "Running" and is_ready(pod) for pod in pods)
    updated = revisions.count(latest)
    replicas = stateful_set["spec"]["replicas"]
    of_current = revisions.count(current) - replaced
    is_rolling = stateful_set["spec"]["updateStrategy"]["type"] == "RollingUpdate"
    if ready == updated == len(pods) == replicas and (is_rolling or situation.release.has(Behaviour.ON_DELETE_COMPLETES)):
        current = latest
        of_current = updated
    counts = {"readyReplicas": ready, "currentReplicas": of_current, "updatedReplicas": updated}
    return {name: count for name, count in counts.items() if count} | {
        "observedGeneration": stateful_set["metadata"]["generation"],
        "replicas": len(pods),
        "availableReplicas": sum(map(situation.is_available, pods)),
        "currentRevision": current,
        "updateRevision": latest,
    }


def _is_inconsistent(old: Object, new: Object) -> bool:
    """Whether the status must be written. The collision count and conditions alone are no reason (inconsistentStatus)."""
    if new["observedGeneration"] > old.get("observedGeneration", 0):
        return True
    return any(old.get(name, 0) != new.get(name, 0) for name in COMPARED)
