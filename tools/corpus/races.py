"""Runs a case so that each race goes the other way than it usually does on the reference.

The reference does one thing after the other, and always in the same order. Kubernetes has concurrent workers, iterates over maps,
and runs a case beside dozens of others.
"""

from collections.abc import Callable, Hashable, Iterator, Sequence
from functools import cache, partial
from typing import Any, cast

from kubeproof.conformance.systems.kubernetes.corpus.case import COLD_STEPS, Action, Answer, Create, Delete
from kubeproof.conformance.systems.kubernetes.corpus.families import OPTIONS, Family, get_path
from kubeproof.conformance.systems.kubernetes.corpus.reference import ReferenceRun, find_controllers
from kubeproof.conformance.systems.kubernetes.objects.fields import at, is_deleted, owners, uid
from kubeproof.impl.apiserver.label_selectors import selector_of
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.controller import Change, Controller, Keys, Step, Watched
from kubeproof.impl.client.manager import ControllerManager
from kubeproof.impl.client.process import Handle, Requests
from kubeproof.impl.client.requests import (
    ENDPOINT_SLICES,
    NODES,
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    POD_DISRUPTION_BUDGETS,
    PODS,
    SERVICES,
    Object,
    Resource,
    create,
    get,
    merge,
)
from kubeproof.impl.client.view import View, key_of
from kubeproof.impl.client.work_queue import Retries
from kubeproof.impl.client.workers import Workers
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER, get_flag_name
from kubeproof.impl.controllers import endpoint_slice_mirroring as mirroring
from kubeproof.impl.controllers.adoption import labels_of
from kubeproof.impl.controllers.bugs import AS_RELEASED
from kubeproof.impl.controllers.daemon_set import daemon_set
from kubeproof.impl.controllers.disruption import disruption_controller
from kubeproof.impl.controllers.endpoint_slice import endpoint_slices
from kubeproof.impl.controllers.events import with_events
from kubeproof.impl.controllers.garbage_collector import Item, garbage_collector
from kubeproof.impl.controllers.job import job_controller
from kubeproof.impl.controllers.kinds import kind_of
from kubeproof.impl.controllers.node_lifecycle import TAINT_PERIOD_S, Memory
from kubeproof.impl.controllers.slice_tracker import Tracker, ignores
from kubeproof.impl.controllers.zones import EXCLUDED, NEW, NORMAL, Zone, zone_of
from kubeproof.impl.release import Release
from kubeproof.impl.scheduler.configuration import Configuration
from kubeproof.impl.scheduler.framework import PodInfo
from kubeproof.impl.scheduler.plugins import DEFAULT_PROFILE
from kubeproof.impl.scheduler.plugins.priority_sort import PrioritySort
from kubeproof.impl.scheduler.process import SchedulerProcess
from tools.corpus.isolation import DOMAINS

FOREIGN = "-witness"
"""A session does not observe the nodes whose names have this after its namespace."""
BINDER = "persistentvolume-binder-controller"
ROOMY = {"allocatable": {"cpu": "64", "memory": "256Gi", "pods": "110"}}


class OvertakenRun(ReferenceRun):
    """Each action overtakes the syncs that the one before it has caused: they have read the cache, and have sent nothing yet.

    A status that such a sync writes again after a conflict then replaces the user's.
    """

    _manager: ControllerManager | None = None

    def _make_manager(self, handle: Handle, notify: Callable[[], None]) -> ControllerManager:
        self._manager = super()._make_manager(handle, notify)
        return self._manager

    def perform(self, action: Action) -> Answer:
        """Do one action of the step."""
        return self.session.perform(action, partial(self._react, action))

    def _react(self, action: Action) -> None:
        if self._manager is None or self._step in COLD_STEPS:
            return
        # The API server deletes the Endpoints with their Service. If that event comes first, their controller creates them again.
        if isinstance(action, Delete) and action.kind == "Service":
            self._sync_and_observe(self._manager, late=[SERVICES])
        self._sync_and_observe(self._manager, late=[])

    def _sync_and_observe(self, manager: ControllerManager, late: Sequence[Resource]) -> None:
        for _ in manager.sync(self._time):
            pass
        manager.update(self._time, late)


class ContraryRun(ReferenceRun):
    """Controllers, their keys and their ties have the reverse order. The scheduler precedes them, and sees foreign nodes."""

    _manager: ControllerManager | None = None
    _foreign_nodes = 0

    def begin(self) -> None:
        """Start the next step."""
        super().begin()
        if self._step == 0 and self.session.family.has_scheduler:
            # Taints are filtered before the selector of nodes. So this one makes each pod wait for new nodes and tolerations.
            self._add_foreign_node({"key": "foreign", "effect": "NoSchedule"})
        # In a cold step, the recorder starts the scheduler after the controllers. In any other, it may be the faster one.
        if self._step not in COLD_STEPS and (manager := self._manager):
            self._processes.stop(CONTROLLER_MANAGER)
            self._processes.start(CONTROLLER_MANAGER, lambda *_: manager)

    def perform(self, action: Action) -> Answer:
        """Do one action of the step."""
        answer = super().perform(action)
        if isinstance(action, Create) and action.kind == "PersistentVolumeClaim":
            self._fail_waiting_pods(action.object["metadata"]["name"])
        return answer

    def _fail_waiting_pods(self, claim: str) -> None:
        """The attempt that a new claim causes may end in an error. Its reason stays while the next one waits for a volume."""
        for pod in self.handle(get(PODS.path(self.session.namespace))).body["items"]:
            uses_claim = any(at(each, "persistentVolumeClaim", "claimName") == claim for each in pod["spec"].get("volumes", ()))
            conditions = pod["status"].get("conditions", [])
            failed = [
                each | {"reason": "SchedulerError"} if each.get("reason") == "Unschedulable" else each for each in conditions
            ]
            if uses_claim and failed != conditions and self._step not in COLD_STEPS:
                self.handle(merge(f"{PODS.path(*key_of(pod))}/status", {"status": {"conditions": failed}}))

    def serve(self, request: Request) -> Response:
        """A new claim may be cached when its pod has been created. Then the same sync gives it its owner (CreateStatefulPod)."""
        response = super().serve(request)
        is_claim_created = request.method == "POST" and request.path.endswith(PERSISTENT_VOLUME_CLAIMS.plural)
        if self._manager and is_claim_created and "StatefulSet" in self.session.family.kinds:
            self._manager.update(self._time)
        return response

    def _pass_time(self) -> None:
        if self._step not in COLD_STEPS:
            self._disturb_scheduler()
        super()._pass_time()
        self._disturb_scheduler()  # The next step of another case begins before this one is observed.

    def _start_components(self) -> None:
        if BINDER in self.session.family.components:
            self._overtake_claim_worker()
        super()._start_components()
        self._disturb_scheduler()

    def _make_manager(self, handle: Handle, notify: Callable[[], None]) -> ControllerManager:
        self._manager = _ContraryManager(_find_contrary(self.session.family), handle, notify, self._release)
        return self._manager

    def _make_scheduler(self, handle: Handle, notify: Callable[[], None]) -> SchedulerProcess:
        """Odd seeds take the last of equal nodes and even ones the first, so that two runs reveal every tie."""
        profile = DEFAULT_PROFILE._replace(queue_sort=(_ContrarySort(),), release=self._release)
        # Two bindings that write one volume conflict only if the second pod is decided before the first write is observed.
        configuration = Configuration((profile,), is_concurrent=True)
        return SchedulerProcess(max if self._chance.seed % 2 else min, handle, notify, configuration)

    def _overtake_claim_worker(self) -> None:
        """Let the other controllers and the binder's worker for volumes precede its worker for claims.

        A claim then gets a new volume at once. Usually that volume is not available yet, and the claim waits for a resync.
        """
        others = [each for each in _find_contrary(self.session.family) if get_flag_name(each) != BINDER]
        self._processes.start(CONTROLLER_MANAGER, partial(ControllerManager, others, release=self._release))
        self._processes.converge()
        for volume in self.handle(get(PERSISTENT_VOLUMES.path(""))).body["items"]:
            if "claimRef" not in volume["spec"]:
                self.serve(merge(f"{PERSISTENT_VOLUMES.path(*key_of(volume))}/status", {"status": {"phase": "Available"}}))

    def _disturb_scheduler(self) -> None:
        """Let another case add a node and taint it, once the scheduler has decided.

        It then retries the pods that it has rejected. Its message counts the nodes, so it also writes their conditions anew.
        """
        if self.session.family.has_scheduler:
            self._processes.converge(syncs=True)
            # Some plugins, such as NodeAffinity, ignore a new node that does not suit, but no change of taints.
            taint = {"key": "foreign", "effect": "PreferNoSchedule"}
            self.handle(merge(NODES.path("", self._add_foreign_node()), {"spec": {"taints": [taint]}}))
            self._processes.converge(syncs=True)

    def _add_foreign_node(self, *taints: Object) -> str:
        """Return its name. A pod that the limits of volumes have rejected waits for a CSINode, and not for a Node."""
        self._foreign_nodes += 1
        name = f"{self.session.namespace}{FOREIGN}{self._foreign_nodes}"
        metadata = {"name": name, "labels": dict.fromkeys(DOMAINS, "foreign")}
        for kind, parts in (("Node", {"spec": {"taints": taints}, "status": ROOMY}), ("CSINode", {"spec": {"drivers": []}})):
            if kind in self.session.family.kinds:
                self.handle(create(get_path(kind, ""), {"metadata": metadata} | parts))
        return name


class _ContrarySort(PrioritySort):
    """Rejected pods wait in the order of their backoffs, whatever their priorities. The events of other cases decide these."""

    def __init__(self) -> None:
        self._numbers: dict[str, int] = {}

    def queue_sort(self, pod: PodInfo) -> Any:
        """Pods that return to the queue are in the reverse order of their first arrival, and ahead of new ones."""
        number = self._numbers.get(pod.uid, 0)
        self._numbers.setdefault(pod.uid, len(self._numbers) + 1)
        return -number, super().queue_sort(pod)


class _ContraryManager(ControllerManager):
    def __init__(self, controllers: Sequence[Controller], handle: Handle, notify: Callable[[], None], release: Release) -> None:
        super().__init__(controllers, handle, notify, release=release)
        self.workers = _ContraryWorkers(controllers, release=release)
        self.view = self.workers.view


class _ContraryWorkers(Workers):
    def work(self, now: float, user_agent: str) -> Requests:
        for worker in self._workers:
            for key in reversed([*worker.queue.take(now)]):
                worker.queue.add(key)
        return super().work(now, user_agent)


def _find_contrary(family: Family) -> list[Controller]:
    controllers = [_make_contrary().get(usual.name, usual) for usual in reversed(find_controllers(family, is_reversed=True))]
    return [each._replace(reconcile=partial(_monitor_nodes, each)) if "nodes" in each.starts else each for each in controllers]


@cache
def _make_contrary() -> dict[str, Controller]:
    """Return the controllers that go by the order of a map. The ties of a ReplicaSet go by uids, which the seed varies."""
    disruption = disruption_controller(AS_RELEASED)
    collector = garbage_collector(AS_RELEASED)
    slices = endpoint_slices(OPTIONS, _pick_last, pick_slices=_pick_last_names, pick_families=_pick_last, bugs=AS_RELEASED)
    mirror = mirroring.ENDPOINT_SLICE_MIRRORING._replace(reconcile=partial(mirroring.reconcile, pick=_pick_last_names))
    controllers = (
        daemon_set(_pick_last, OPTIONS.hashed),
        job_controller(_pick_last),
        slices._replace(ignores=_ignores_own_slices),
        mirror._replace(ignores=_ignores_own_slices),
        disruption._replace(watches=(*disruption.watches, Watched(PODS, _find_all_budgets))),
        collector._replace(
            watches=tuple(each._replace(keys=partial(_omit_late, each.keys)) for each in collector.watches),
            # A dependent with an owner of an unknown kind fails without end, so each further event doubles its backoff.
            retries=Retries(longest_s=1),
        ),
    )
    return {controller.name: with_events(controller) for controller in controllers}


def _pick_last(candidates: Sequence[Any], count: int) -> Sequence[Any]:
    return candidates[::-1][:count]


def _pick_last_names(slices: Sequence[Any], count: int) -> Sequence[Any]:
    """A sync orders its slices several times, so reversing them each time would restore the usual order."""
    return _pick_last(sorted(slices, key=lambda value: at(value, "metadata", "name") or ""), count)


def _ignores_own_slices(change: Change, tracker: Tracker | None) -> bool:
    """The event of a new slice queues its Service only if it comes before the response to its creation (ShouldSync)."""
    is_known = change.resource == ENDPOINT_SLICES and tracker is not None and key_of(change.value) in tracker.known
    return (is_known and change.old is None) or ignores(change, tracker)


def _monitor_nodes(monitor: Controller, view: View, memory: Memory | None, key: str, now: float) -> Step:
    """Kubernetes may taint a node during the pass that stops the evictions of its zone, since another goroutine does that."""
    after = yield from cast("Step", monitor.reconcile(view, memory, key, now))
    assert after
    assert isinstance(after.memory, Memory)
    old, new, after_s = dict(memory.zones if memory else ()), dict(after.memory.zones), after.after_s
    for name, zone in new.items():
        rate = old[name].rate if name in old else OPTIONS.node_eviction_rate
        if rate and zone.waiting and not zone.rate:  # The next pass stops the zone.
            new[name], after_s = zone._replace(state=NORMAL, rate=rate), TAINT_PERIOD_S
    # The workers for the first list of pods start with the first pass. If they come after it, they take each pod for a new one.
    signs = after.memory.signs if memory else tuple((name, sign._replace(pods=())) for name, sign in after.memory.signs)
    return after._replace(memory=Memory(after.memory.due, signs, _keep_zones(view, old | new)), after_s=after_s)


def _keep_zones(view: View, zones: dict[str, Zone]) -> tuple[tuple[str, Zone], ...]:
    """Kubernetes forgets a zone in which no node counts only if a map has it before all zones that are not fully disrupted."""
    uncounted = {zone_of(node): Zone(NEW, OPTIONS.node_eviction_rate) for node in view.all(NODES) if EXCLUDED in labels_of(node)}
    kept = sorted((uncounted | zones).items())
    return tuple((name, zone._replace(state=NORMAL) if zone.state == NEW else zone) for name, zone in kept)


def _find_all_budgets(view: View, change: Change) -> Iterator[Hashable]:
    """Kubernetes wakes any one of the budgets that match a pod. If waking the others changes a step, that choice matters."""
    for budget in view.all(POD_DISRUPTION_BUDGETS):
        if selector_of(budget["spec"].get("selector")).matches(labels_of(change.value)):
            yield key_of(budget)


def _omit_late(find_keys: Keys, view: View, change: Change) -> Iterator[Hashable]:
    """A starting garbage collector may observe an owner first. It then overlooks the dependents that do not block that owner."""
    for key in find_keys(view, change):
        value = view.get(*key) if change.is_initial and isinstance(key, Item) else None
        if value is None or is_deleted(value) or not all(_is_harmless(view, reference) for reference in owners(value)):
            yield key


def _is_harmless(view: View, reference: Object) -> bool:
    """Whether a reference names a cached owner, and does not block its deletion."""
    kind = kind_of(view, reference)
    return bool(kind and not reference.get("blockOwnerDeletion") and reference["uid"] in map(uid, view.all(kind.resource)))
