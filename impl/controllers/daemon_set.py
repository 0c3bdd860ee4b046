"""DaemonSet: one pod on each node where it fits (pkg/controller/daemon).

The scheduler binds the pods, but each can go to one node only. A step creates and deletes what is missing or too much; only when
there is nothing of that, it goes on with a rolling update: an old pod is deleted, and a later step creates the new one. With
`maxSurge` the new one comes first, and the old one goes when it is available.
"""

from collections.abc import Generator, Hashable, Iterable, Sequence
from enum import Enum, auto
from functools import partial
from typing import NamedTuple

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.controller import Change, Controller, Failed, Next, Step, Watched, Work, sent
from kubeproof.impl.client.owners import controller_of
from kubeproof.impl.client.requests import (
    CONTROLLER_REVISIONS,
    DAEMON_SETS,
    NODES,
    PODS,
    Object,
    create,
    delete_by_name,
    get,
    replace,
)
from kubeproof.impl.client.view import Key, View, by_node, key_of
from kubeproof.impl.controllers.adoption import candidates, claim, claimer_keys, labels_of, pod_claimer_keys
from kubeproof.impl.controllers.batches import create_slowly
from kubeproof.impl.controllers.bugs import AS_RELEASED, Bugs
from kubeproof.impl.controllers.daemon_pods import Fit, Placement, by_target, is_updated, new_pod, target_of
from kubeproof.impl.controllers.daemon_revisions import repair_history
from kubeproof.impl.controllers.daemon_update import Changes, Daemons, replace_outdated, surge_of
from kubeproof.impl.controllers.pods import available_in_s, is_deleted, is_ready, phase
from kubeproof.impl.controllers.revisions import REVISION_LABEL, forget, latest_revision
from kubeproof.impl.controllers.statuses import force_status
from kubeproof.impl.controllers.template_hash import Hashed, TemplateHash, keep, template_hash
from kubeproof.impl.controllers.ties import Pick, first

BURST = 250
"""The most pods that one step creates or deletes."""
FIRST_DELAY_S, DELAY_MAX_S = 1.0, 900.0
"""How long a failed pod stays before it is replaced, when the one before it has failed too. It doubles each time."""
EXPECTATION_S = 300
"""ExpectationsTimeout."""

NOT_COUNTED = ("collisionCount", "conditions")
"""The fields of the status that a count of the pods leaves as they are."""


class Stage(Enum):
    """Where a step starts. syncDaemonSet reads the cache anew for each stage, so each may act on a later view."""

    MANAGE = auto()
    UPDATE = auto()
    CLEAN_UP = auto()
    STATUS = auto()
    """This is all that runs while the controller expects its own writes of pods. It does not observe the generation."""


class Backoff(NamedTuple):
    """The last time at which a failed pod of a node was replaced, and how long the next one stays."""

    node: str
    since: float
    delay_s: float


class Stall(NamedTuple):
    """The deletion of a pod that is terminating already causes no event, so the controller expects one in vain.

    It only writes the status, until any terminating pod changes or the expectation expires. That alone starts no step.
    """

    until: float
    terminating: frozenset[tuple[str, str]]
    """The names and versions of the terminating pods."""


class Memory(NamedTuple):
    """The backoffs belong to one observed generation of one DaemonSet (failedPodsBackoffKey)."""

    uid: str
    generation: int
    backoffs: tuple[Backoff, ...] = ()
    stall: Stall | None = None


def _reconcile(
    bugs: Bugs,
    pick: Pick,
    hashed: Hashed,
    hasher: TemplateHash,
    stage: Stage,
    view: View,
    memory: Memory | None,
    key: Key,
    now: float,
) -> Step:
    daemon_set = view.get(DAEMON_SETS, key)
    if daemon_set is None or is_deleted(daemon_set):
        return None
    history = yield from repair_history(view, daemon_set, pick)
    new_hash = partial(hasher, hashed(daemon_set["spec"]["template"]), daemon_set["status"].get("collisionCount"))
    latest = yield from latest_revision(daemon_set, history, REVISION_LABEL, new_hash)
    if latest is None:
        yield from _count_collision(daemon_set)
        return Next(memory, has_failed=True)
    hash_ = labels_of(latest).get(REVISION_LABEL, "")
    found = yield from claim(daemon_set, DAEMON_SETS, PODS, candidates(view, PODS, daemon_set))
    placement = Placement(daemon_set, bugs)
    fits = {node["metadata"]["name"]: placement.fit(node) for node in view.all(NODES)}
    daemons = Daemons(daemon_set, hash_, fits, by_target(found), now)
    memory = _without_outdated(memory, daemon_set, found, now)
    if memory.stall:
        stage = Stage.STATUS
    backoffs = {each.node: each for each in memory.backoffs}
    changes, waits = _correct(daemons, backoffs, pick) if stage is Stage.MANAGE else (Changes([], []), [])
    created: list[Object] = []
    try:
        is_rolling = daemon_set["spec"]["updateStrategy"]["type"] == "RollingUpdate"
        if is_rolling and stage in (Stage.MANAGE, Stage.UPDATE) and not any(changes):
            changes = replace_outdated(daemons, pick)
        created, problem = yield from _apply(daemons, changes, pick)
        if not problem and any(map(is_deleted, changes.surplus)):
            memory = memory._replace(stall=Stall(now + EXPECTATION_S, _list_terminating(found)))
        if not problem and stage is not Stage.STATUS:
            yield from _clean_up(daemon_set, [each for each in history if each["data"] != latest["data"]], found)
    except Failed as error:
        problem = str(error)
    # updateDaemonSetStatus reads the cache again, which usually has the new pods by then.
    status = _status(daemons._replace(pods=by_target([*found, *created])))
    try:
        yield from _write_status(daemon_set, status, stage)
    except Failed as error:
        problem = str(error)
    else:
        min_ready_s = daemon_set["spec"].get("minReadySeconds", 0)
        if min_ready_s and status["numberReady"] != status.get("numberAvailable", 0):
            waits.append(min_ready_s)  # It polls, and does not compute when a pod becomes available.
        elif ripe_in_s := available_in_s(found, min_ready_s, now):
            waits.append(ripe_in_s + 1)  # The status omits the new pod of a surge. This stands for the timer of updatePod.
    memory = memory._replace(backoffs=tuple(sorted(backoffs.values())))
    return Next(memory, min(waits, default=None), has_failed=bool(problem))


def _write_status(daemon_set: Object, status: Object, stage: Stage) -> Work:
    """Write the counts if they have changed, or if the generation is not yet observed (storeDaemonSetStatus)."""
    cached = daemon_set["status"]
    observed = cached.get("observedGeneration", 0)
    recounted = status | {"observedGeneration": observed}
    kept: tuple[str, ...] = NOT_COUNTED
    if stage is Stage.STATUS:
        status = recounted
        kept += ("observedGeneration",)
    if recounted != cached or observed < daemon_set["metadata"]["generation"]:
        yield from force_status(DAEMON_SETS, daemon_set, status, kept)


def _count_collision(daemon_set: Object) -> Work:
    """Make the next step use another hash, unless an earlier step has done so (snapshot)."""
    path = DAEMON_SETS.path(*key_of(daemon_set))
    present = yield from sent(get(path))
    count = present["status"].get("collisionCount", 0)
    if count == daemon_set["status"].get("collisionCount", 0):
        yield replace(f"{path}/status", present | {"status": present["status"] | {"collisionCount": count + 1}})


def _clean_up(daemon_set: Object, old: Sequence[Object], pods: Iterable[Object]) -> Work:
    """Delete old revisions. Unlike those of a StatefulSet, the used ones count towards the limit (cleanupHistory)."""
    live = {labels_of(pod).get(REVISION_LABEL) for pod in pods if target_of(pod)} - {""}
    used = [each for each in old if labels_of(each).get(REVISION_LABEL) in live]
    yield from forget(old, used, max(0, daemon_set["spec"]["revisionHistoryLimit"] - len(used)))


def _correct(daemons: Daemons, backoffs: dict[str, Backoff], pick: Pick) -> tuple[Changes, list[float]]:
    """Create pods where one is missing, and delete those that are too much, have ended, or no longer belong there.

    It advances the backoffs, and also returns the delays of those that keep a failed pod.
    """
    missing, waits = [], []
    surplus = [pod for node, pods in daemons.pods.items() if node not in daemons.fits for pod in pods if not _bound(pod)]
    for node, fit in daemons.fits.items():
        pods = daemons.pods.get(node, [])
        present = [pod for pod in pods if not is_deleted(pod)]
        if not fit.stays:
            surplus += present
            continue
        running = [pod for pod in present if phase(pod) not in ("Succeeded", "Failed")]
        surplus += [pod for pod in present if phase(pod) == "Succeeded"]
        failed = [pod for pod in present if phase(pod) == "Failed"]
        if len(failed) > 1:
            failed = [*pick(failed, 1)]  # The first one in the cache starts the backoff, which keeps the others.
        for pod in failed:
            old = backoffs.get(node)
            if old is None or old.since + old.delay_s <= daemons.now:
                backoffs[node] = Backoff(node, daemons.now, min(old.delay_s * 2, DELAY_MAX_S) if old else FIRST_DELAY_S)
                surplus.append(pod)
            else:
                waits.append(old.delay_s)  # The whole delay, and not what is left of it (podsShouldBeOnNode).
        if fit.runs and not (running if surge_of(daemons) else pods):
            missing.append(node)
        surplus += _twins(daemons, running)
    return Changes(missing, surplus), waits


def _twins(daemons: Daemons, running: Sequence[Object]) -> list[Object]:
    """All pods of a node but the oldest. With a surge there may be an old and a new one, until the new one is available."""
    if not surge_of(daemons):
        return [*running[1:]]
    # Unlike the rolling update, this ignores a pod's generation, and takes a missing hash for an empty one (podsShouldBeOnNode).
    new = [pod for pod in running if labels_of(pod).get(REVISION_LABEL, "") == daemons.hash]
    old = [pod for pod in running if pod not in new]
    goes = new and old and (not is_ready(old[0]) or daemons.is_available(new[0]))
    return [*new[1:], *old[0 if goes else 1 :]]


def _apply(daemons: Daemons, changes: Changes, pick: Pick) -> Generator[Request, Response, tuple[list[Object], str]]:
    """Create and delete pods. Returns the new ones, and the message of a failure or ""."""
    path = PODS.path(daemons.daemon_set["metadata"]["namespace"])
    missing: Sequence[str] = changes.missing
    if len(missing) > 1:
        missing = pick(missing, len(missing))  # The order of a map decides who gets a pod before a batch fails.
    requests = [create(path, new_pod(daemons.daemon_set, daemons.hash, node)) for node in missing[:BURST]]
    created, problem = yield from create_slowly(requests)
    for pod in changes.surplus[:BURST]:
        response = yield delete_by_name(PODS.path(*key_of(pod)))
        if response.code >= 400 and response.code != 404:
            problem = problem or str(response.body.get("message"))
    return created, problem


def _status(daemons: Daemons) -> Object:
    """Of each node the oldest pod counts."""
    wanted = [node for node, fit in daemons.fits.items() if fit.runs]
    oldest = [daemons.pods[node][0] for node in wanted if node in daemons.pods]
    available = sum(map(daemons.is_available, oldest))
    counts = {
        "updatedNumberScheduled": sum(is_updated(daemons.daemon_set, daemons.hash, pod) for pod in oldest),
        "numberAvailable": available,
        "numberUnavailable": len(wanted) - available,
        "observedGeneration": daemons.daemon_set["metadata"]["generation"],
    }
    kept = {name: each for name, each in daemons.daemon_set["status"].items() if name in NOT_COUNTED}
    return (
        {name: count for name, count in counts.items() if count}
        | kept
        | {
            "desiredNumberScheduled": len(wanted),
            "currentNumberScheduled": len(oldest),
            "numberMisscheduled": sum(node in daemons.pods and not fit.runs for node, fit in daemons.fits.items()),
            "numberReady": sum(map(is_ready, oldest)),
        }
    )


def _without_outdated(memory: Memory | None, daemon_set: Object, pods: list[Object], now: float) -> Memory:
    uid, generation = daemon_set["metadata"]["uid"], daemon_set["status"].get("observedGeneration", 0)
    if memory is None or memory.uid != uid:
        return Memory(uid, generation)
    backoffs = [each for each in memory.backoffs if memory.generation == generation and now < each.since + 2 * DELAY_MAX_S]
    stall = memory.stall
    if stall and (now > stall.until or stall.terminating != _list_terminating(pods)):
        stall = None
    return Memory(uid, generation, tuple(backoffs), stall)


def _list_terminating(pods: list[Object]) -> frozenset[tuple[str, str]]:
    return frozenset((pod["metadata"]["name"], pod["metadata"].get("resourceVersion", "")) for pod in pods if is_deleted(pod))


def _bound(pod: Object) -> bool:
    return bool(pod["spec"].get("nodeName"))


def _node_keys(bugs: Bugs, view: View, change: Change) -> Iterable[Key]:
    """The DaemonSets that must create or delete a pod on a node whose labels or taints have changed.

    Others are not woken, although their status may be outdated then; nor is any when a node is deleted.
    """
    old, new = change.old, change.new
    if new is None or (old and labels_of(old) == labels_of(new) and old["spec"].get("taints") == new["spec"].get("taints")):
        return
    present = {controller_of(pod) for pod in view.select(PODS, by_node, new["metadata"]["name"])}
    for daemon_set in view.all(DAEMON_SETS):
        fit, is_present = Placement(daemon_set, bugs).fit(new), daemon_set["metadata"]["uid"] in present
        if _is_wrong(fit, is_present=is_present) or (is_present and daemon_set["status"]["numberMisscheduled"]):
            yield key_of(daemon_set)


def _revision_keys(view: View, change: Change) -> Iterable[Hashable]:
    """Return the DaemonSets of a revision, unless its owner has just created it (addHistory, updateHistory, deleteHistory)."""
    if change.old is None and controller_of(change.value):
        return ()
    return claimer_keys("DaemonSet", DAEMON_SETS)(view, change)


def _is_wrong(fit: Fit, *, is_present: bool) -> bool:
    return not fit.stays if is_present else fit.runs


def daemon_set(
    pick: Pick = first,
    hashed: Hashed = keep,
    hasher: TemplateHash = template_hash,
    stage: Stage = Stage.MANAGE,
    bugs: Bugs = AS_RELEASED,
) -> Controller:
    """The controller for all DaemonSets. `pick` decides which nodes a rolling update takes next."""
    watches = (
        Watched(DAEMON_SETS),
        Watched(PODS, pod_claimer_keys("DaemonSet", DAEMON_SETS)),
        Watched(NODES, partial(_node_keys, bugs)),
        Watched(CONTROLLER_REVISIONS, _revision_keys),
    )
    reconcile = partial(_reconcile, bugs, pick, hashed, hasher, stage)
    return Controller("daemon-set-controller", watches, reconcile, expects=(PODS,), consistent_in=(DAEMON_SETS,))


DAEMON_SET = daemon_set()
