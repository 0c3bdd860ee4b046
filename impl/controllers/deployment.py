"""Deployment: rolls its pods from one template to the next (pkg/controller/deployment).

A Deployment has a ReplicaSet for each template, and changes nothing but their sizes; they create and delete the pods. Each step
makes one move, and the next follows when the ReplicaSets report its effect:

1. The ReplicaSet of the present template grows, as long as there are at most `replicas + maxSurge` pods.
2. If it cannot grow, the old ones shrink, as long as at least `replicas - maxUnavailable` pods stay available.

So a new template that never becomes ready stops the rollout, and the old pods go on. Nothing is rolled back by itself: a user who
returns to an old template makes its ReplicaSet the newest again.
"""

from collections.abc import Generator, Iterable
from functools import partial

from kubeproof.impl.apiserver.integers import parse_count
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.controller import Change, Controller, Failed, Next, Step, Watched, sent, sent_unless_gone
from kubeproof.impl.client.requests import DEPLOYMENTS, PODS, REPLICA_SETS, Object, replace
from kubeproof.impl.client.view import Key, View, by_controller, key_of
from kubeproof.impl.client.work_queue import Retries
from kubeproof.impl.controllers.adoption import candidates, claim, claimer_keys
from kubeproof.impl.controllers.bugs import NO_BUGS, Bugs
from kubeproof.impl.controllers.deployment_revisions import (
    annotations_of,
    create_newest,
    max_size,
    sort_by_revision,
    update_newest,
    with_sizes,
)
from kubeproof.impl.controllers.deployment_rollback import find_requested_revision, roll_back
from kubeproof.impl.controllers.deployment_status import is_complete, pause_or_resume, report, written
from kubeproof.impl.controllers.fixes import NO_FIXES, Fixes
from kubeproof.impl.controllers.limits import pods_of_limit
from kubeproof.impl.controllers.pods import has_ended, is_deleted
from kubeproof.impl.controllers.rollout import DESIRED, Rollout, age, available, rollout_of, size
from kubeproof.impl.controllers.template_hash import Hashed, TemplateHash, keep, template_hash

Resizing = Generator[Request, Response, Object]
RETRIES = Retries(attempts=15)
"""After almost three minutes of errors, a Deployment waits for the next change (handleErr)."""


def _reconcile(bugs: Bugs, fixes: Fixes, hasher: TemplateHash, view: View, _memory: None, key: Key, now: float) -> Step:
    deployment = view.get(DEPLOYMENTS, key)
    if deployment is None:
        return None
    found = yield from claim(deployment, DEPLOYMENTS, REPLICA_SETS, candidates(view, REPLICA_SETS, deployment))
    if not is_deleted(deployment):
        deployment = yield from written(deployment, pause_or_resume(deployment, now))
    rollout = yield from update_newest(rollout_of(deployment, found), now)
    is_rolling = False
    if is_deleted(deployment):
        pass
    elif deployment["spec"].get("paused"):
        yield from _scale(rollout)
        yield from _clean_up(fixes, rollout)
    elif (revision := find_requested_revision(deployment)) is not None:
        yield from roll_back(view, rollout, revision, now, hasher)
        return None
    else:
        # After isScalingEvent, the same cached ReplicaSets are revised again: if the newest has just changed, that conflicts.
        rollout = yield from update_newest(rollout_of(rollout.deployment, found), now)
        is_rolling = not _is_scaled(rollout)
        if not is_rolling:
            yield from _scale(rollout)
        elif rollout.recreates:
            rollout = yield from _recreate(bugs, fixes, hasher, view, rollout, now)
        else:
            rollout = yield from _roll(bugs, fixes, hasher, view, rollout, now)
    return Next(after_s=(yield from report(rollout, now, view.release, is_rolling=is_rolling)))


def _roll(
    bugs: Bugs, fixes: Fixes, hasher: TemplateHash, view: View, rollout: Rollout, now: float
) -> Generator[Request, Response, Rollout]:
    """Take one step of a rolling update. The step that creates a ReplicaSet may also shrink the old ones (rolloutRolling)."""
    if rollout.newest is None:
        rollout = yield from create_newest(view, rollout, rollout.newest_size(0), now, hasher)
    assert rollout.newest is not None
    present = size(rollout.newest)
    wanted = min(rollout.replicas, rollout.newest_size(present))
    if wanted != present:
        yield from _resize(rollout, rollout.newest, wanted)
        return rollout
    try:
        has_shrunk = yield from _shrink_old(bugs, rollout, rollout.newest)
    except Failed:
        has_shrunk = False  # reconcileOldReplicaSets drops the error, so nothing requeues the key.
    if not has_shrunk and is_complete(rollout, rollout.deployment["status"]):
        yield from _clean_up(fixes, rollout)
    return rollout


def _shrink_old(bugs: Bugs, rollout: Rollout, newest: Object) -> Generator[Request, Response, bool]:
    """Give up pods of old ReplicaSets: first those that are not available. Returns whether there were any."""
    minimum = rollout.replicas - rollout.max_unavailable
    if bugs.unavailable_rounded_up:
        limit = rollout.deployment["spec"]["strategy"]["rollingUpdate"]["maxUnavailable"]
        minimum = min(minimum, rollout.replicas - pods_of_limit(limit, rollout.replicas, rounds_up=True))
    surplus = sum(map(size, rollout.all)) - minimum - (size(newest) - available(newest))
    if surplus <= 0:
        return False
    old, has_shrunk = [each for each in rollout.old if size(each)], False
    # An empty ReplicaSet may still report available pods, which do not count.
    spare = sum(map(available, [*old, newest])) - minimum
    if bugs.unhealthy_pods_kept:
        surplus = 0
    for number, each in enumerate(old):
        if surplus and available(each) > size(each):
            return has_shrunk  # it has not yet given up what it was to give up before
        if (given_up := min(surplus, size(each) - available(each))) > 0:
            old[number] = yield from _resize(rollout, each, size(each) - given_up)
            surplus, has_shrunk = surplus - given_up, True
    for each in old:
        if (given_up := min(spare, size(each))) > 0:
            yield from _resize(rollout, each, size(each) - given_up)
            spare, has_shrunk = spare - given_up, True
    return has_shrunk


def _recreate(
    bugs: Bugs, fixes: Fixes, hasher: TemplateHash, view: View, rollout: Rollout, now: float
) -> Generator[Request, Response, Rollout]:
    """Take one step of the strategy Recreate: no new pod exists before the last old one is gone, unless that has ended."""
    active = [each for each in rollout.old if size(each)]
    for each in active:
        yield from _resize(rollout, each, 0)
    have_ended = [view.derive(PODS, by_controller, each["metadata"]["uid"], _have_all_ended) for each in rollout.old]
    if bugs.old_pods_not_awaited:
        have_ended = []
    if active or any(each["status"]["replicas"] for each in rollout.old) or not all(have_ended):
        return rollout
    if rollout.newest is None:
        return (yield from create_newest(view, rollout, rollout.replicas, now, hasher))
    if size(rollout.newest) != rollout.replicas:
        yield from _resize(rollout, rollout.newest, rollout.replicas)
    if is_complete(rollout, rollout.deployment["status"]):
        yield from _clean_up(fixes, rollout)
    return rollout


def _have_all_ended(pods: list[Object]) -> bool:
    return all(map(has_ended, pods))


def _is_scaled(rollout: Rollout) -> bool:
    """Whether a user has changed `replicas` since the ReplicaSets were last resized."""
    return any(
        size(each) and parse_count(annotations_of(each).get(DESIRED, "")) not in (None, rollout.replicas) for each in rollout.all
    )


def _scale(rollout: Rollout) -> Generator[Request, Response]:
    """Follow a new `replicas`. In the middle of a rollout, all ReplicaSets with pods change in proportion to their sizes."""
    active = [each for each in rollout.all if size(each)]
    if len(active) < 2:
        latest = [rollout.newest or max(rollout.old, key=age)] if rollout.all else []
        for each in active or latest:
            if size(each) != rollout.replicas:
                yield from _resize(rollout, each, rollout.replicas)
    elif rollout.is_saturated:
        for each in active:
            if each is not rollout.newest:
                yield from _resize(rollout, each, 0)
    elif not rollout.recreates:
        for each, wanted in _in_proportion(rollout, active):
            yield from _resize(rollout, each, wanted)


def _in_proportion(rollout: Rollout, active: Iterable[Object]) -> Iterable[tuple[Object, int]]:
    """New sizes, which add up to `replicas + maxSurge`. The remainder goes to the largest ReplicaSet.

    Of equally large ones the newer grows first, and the older shrinks first.
    """
    total = rollout.replicas + rollout.max_surge if rollout.replicas else 0
    change = total - sum(map(size, active))
    by_size = sorted(sorted(active, key=age, reverse=change > 0), key=size, reverse=True)
    sizes, remaining = [], change
    for each in by_size:
        before = max_size(each) or rollout.deployment["status"].get("replicas", 0)
        # Once nothing remains, no ReplicaSet changes, not even in the other direction (GetReplicaSetProportion).
        if not total:
            share = -size(each)
        elif before and remaining:
            share = _rounded(size(each) * total / before) - size(each)
        else:
            share = 0
        share = min(share, remaining) if change > 0 else max(share, remaining)
        sizes.append(size(each) + share)
        remaining -= share
    sizes[0] = max(0, sizes[0] + remaining)
    return zip(by_size, sizes, strict=True)


def _rounded(number: float) -> int:
    """The nearest integer; Python would round a half to the even one."""
    return int(number + 0.5)


def _resize(rollout: Rollout, replica_set: Object, replicas: int) -> Resizing:
    """Change the size of a ReplicaSet. It also notes for which `replicas` this was done."""
    path = REPLICA_SETS.path(*key_of(replica_set))
    changed = with_sizes(replica_set, rollout) | {"spec": replica_set["spec"] | {"replicas": replicas}}
    return replica_set if changed == replica_set else (yield from sent(replace(path, changed)))


def _clean_up(fixes: Fixes, rollout: Rollout) -> Generator[Request, Response]:
    """Delete empty ReplicaSets beyond revisionHistoryLimit, those with the lowest revisions."""
    present = [each for each in rollout.old if not is_deleted(each)]
    surplus = max(0, len(present) - rollout.deployment["spec"]["revisionHistoryLimit"])
    for each in sort_by_revision(present)[:surplus]:
        is_observed = each["status"].get("observedGeneration", 0) >= each["metadata"]["generation"]
        if is_observed and not size(each) and not each["status"]["replicas"]:
            yield from sent_unless_gone(fixes.delete(REPLICA_SETS, each))


def _pod_keys(view: View, change: Change) -> Iterable[Key]:
    """A Deployment that recreates its pods goes on when an old one is gone. All else is seen by the status of the ReplicaSets."""
    if change.new is not None and not has_ended(change.new):
        return
    namespace = change.value["metadata"]["namespace"]
    for owner in change.value["metadata"].get("ownerReferences") or ():
        replica_set = view.get(REPLICA_SETS, Key(namespace, owner["name"])) if owner["kind"] == "ReplicaSet" else None
        for above in (replica_set or {"metadata": {}})["metadata"].get("ownerReferences") or ():
            deployment = view.get(DEPLOYMENTS, Key(namespace, above["name"])) if above["kind"] == "Deployment" else None
            if deployment is not None and deployment["spec"]["strategy"]["type"] == "Recreate":
                yield key_of(deployment)


def deployment_controller(
    fixes: Fixes = NO_FIXES, hashed: Hashed = keep, hasher: TemplateHash = template_hash, bugs: Bugs = NO_BUGS
) -> Controller:
    """Return the controller for all Deployments."""
    replica_sets = Watched(REPLICA_SETS, claimer_keys("Deployment", DEPLOYMENTS))
    watches = (Watched(DEPLOYMENTS), replica_sets, Watched(PODS, _pod_keys))
    reconcile = partial(_reconcile, bugs, fixes, lambda template, collisions: hasher(hashed(template), collisions))
    return fixes.apply(Controller("deployment-controller", watches, reconcile, expects=(), retries=RETRIES))


DEPLOYMENT = deployment_controller()
