"""Detects lost wake-ups by a dry run of a resync: reconciles every object again, and reports what that would change.

When all processes of a script are idle, another reconcile should change nothing, now or before the key's next timer. If it
would, the controller has missed an event or dropped a requeue. execution.py passes such changes to the rule in
rules/resyncs.py.

Each key is reconciled with its controller's real cache and memory, but writes go to copies of the store and the cloud. The keys
are derived from the objects here, not by the controller's event handlers, since those are what is being checked.
"""

from collections.abc import Callable, Generator, Hashable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from functools import partial
from typing import Any, NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.fields import at, node_of, uid
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.writes import SCHEDULER, Write
from kubeproof.conformance.systems.kubernetes.rules.resyncs import Overdue, resync_changes_nothing
from kubeproof.conformance.systems.kubernetes.rules.rule import RESYNC
from kubeproof.conformance.systems.kubernetes.scripted.cloud_calls import describe_call
from kubeproof.conformance.systems.kubernetes.scripted.processes import KUBELET, REQUESTS_MAX
from kubeproof.conformance.systems.kubernetes.scripted.script import Script
from kubeproof.conformance.systems.kubernetes.scripted.server import Api
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.controller import Controller, Failed, Next
from kubeproof.impl.client.manager import ControllerManager
from kubeproof.impl.client.process import Handle, Running, Unrest, named
from kubeproof.impl.client.requests import PODS
from kubeproof.impl.client.view import View, key_of
from kubeproof.impl.cloud import cloud
from kubeproof.impl.cloud.calls import Change as CloudChange
from kubeproof.impl.cloud.calls import Read
from kubeproof.impl.controllers.garbage_collector import Item as Collected
from kubeproof.impl.controllers.tokens import Token
from kubeproof.impl.controllers.volume_binder import Item as Bound
from kubeproof.impl.node import Kubelet, Machine
from kubeproof.impl.release import Behaviour, Release
from kubeproof.impl.scheduler import SchedulerProcess
from kubeproof.impl.scheduler.queue import QueueState
from kubeproof.impl.scheduler.scheduler import Scheduler

HORIZON_S = 3600
"""A key without a timer must have nothing to do for this long. All deadlines in scripts are shorter."""
SLACK_S = 1.5
"""A timer may come so much after the change that it is for: controllers batch events, and round deadlines up, by a second."""
PASSES = 3
"""A pass that only sets a timer is followed by the next, up to this number."""
POLLING = (
    "generic-garbage-collector",  # it requeues an object whose owner no informer has observed (attemptToDeleteWorker)
    "horizontal-pod-autoscaler",  # --horizontal-pod-autoscaler-sync-period: metrics have no watch
    "persistent-volume-binder",  # --pvclaimbinder-sync-period: a new volume or class does not wake a pending claim
    "pods",  # the kubelet polls its containers (pkg/kubelet/pleg)
    "service-controller",  # it retries with a backoff of its own (k8s.io/cloud-provider, controllers/service)
)
"""The controllers that leave known work to a key's timer, as do all periodic passes. They only must have that timer."""
EVENT_DRIVEN = ("attachdetach-controller",)
"""These start with a key, as a periodic pass does, but do not leave the handling of an event to its timer."""


def add_resync_rule(script: Script) -> Script:
    """Return the script with the rule `resync_changes_nothing`, if it runs any component."""
    if not (script.controllers or script.cloud_controllers or script.scheduler or script.kubelets):
        return script
    rules = script.rules if resync_changes_nothing in script.hazards else [*script.rules, resync_changes_nothing]
    return script._replace(rules=rules, fixed=script.fixed and add_resync_rule(script.fixed))


def _is_polling(controller: Controller, release: Release) -> bool:
    """Whether a controller may leave known work to a key's timer."""
    if controller.name == "statefulset-controller":  # Its only timer is that for `minReadySeconds`.
        return not release.has(Behaviour.STATEFUL_AVAILABILITY_TIMED)
    return controller.name in POLLING or (bool(controller.starts) and controller.name not in EVENT_DRIVEN)


def _list_object_keys(controller: Controller, view: View) -> Iterable[Hashable]:
    return map(key_of, view.all(controller.watches[0].resource))


def _list_object_and_pod_keys(controller: Controller, view: View) -> Iterable[Hashable]:
    return [*_list_object_keys(controller, view), *[("pod", key_of(pod)) for pod in view.all(PODS)]]


def _list_collector_keys(controller: Controller, view: View) -> Iterable[Hashable]:
    resources = [watched.resource for watched in (*controller.watches, *controller.custom(view))]
    return [Collected(resource, key_of(value)) for resource in resources for value in view.all(resource)]


def _list_binder_keys(controller: Controller, view: View) -> Iterable[Hashable]:
    resources = [watched.resource for watched in controller.watches if watched.resource.plural.startswith("persistent")]
    return [Bound(resource, key_of(value)) for resource in resources for value in view.all(resource)]


def _list_token_keys(controller: Controller, view: View) -> Iterable[Hashable]:
    for secret in view.all(controller.watches[0].resource):
        if secret.get("type") == "kubernetes.io/service-account-token":
            yield Token(key_of(secret), at(secret, "metadata", "annotations", "kubernetes.io/service-account.name"))


def _list_evictable_pods(_controller: Controller, view: View) -> Iterable[Hashable]:
    """The release evicts a terminating pod again if an event queues it, but owes it nothing."""
    return [key_of(pod) for pod in view.all(PODS) if not at(pod, "metadata", "deletionTimestamp")]


KEYS: Mapping[str, Callable[[Controller, View], Iterable[Hashable]]] = {
    "disruption-controller": _list_object_and_pod_keys,
    "generic-garbage-collector": _list_collector_keys,
    "job-controller": _list_object_and_pod_keys,
    "node-ipam-controller": lambda *_: ["ranges"],
    "persistent-volume-binder": _list_binder_keys,
    "taint-eviction-controller": _list_evictable_pods,
    "tokens-controller": _list_token_keys,
}
"""How to list the work queue keys of a controller, unless they are its periodic pass or the objects of its first watch."""


def _find_keys(controller: Controller, view: View, machine: Machine | None) -> Iterable[Hashable]:
    if machine and controller.name == "pods":
        return sorted({*machine.pods, *map(uid, view.all(PODS))})
    return controller.starts or KEYS.get(controller.flag_name or controller.name, _list_object_keys)(controller, view)


class _Task(NamedTuple):
    """A key with its memory, and the machine if it is a kubelet's."""

    actor: str
    reconcile: Callable[[Hashable, Hashable, float], Generator[Any, Any, Next | None]]
    memory: Hashable
    key: Hashable
    machine: Machine | None


class Resync:
    """The resync of a cluster in which no process has work."""

    def __init__(self, api: Api, history: History, script: Script) -> None:
        self._api = api
        self._history = history
        self._script = script
        self._changes: list[Write | str] = []
        """The effects of the present key."""
        self._copy: Handle | None = None
        """The API server that serves the present key, from its first write on."""
        self._cloud = history.cloud.state
        """The cloud as the present key has left it."""

    def find_overdue(self, name: str, process: Running) -> Iterator[Overdue]:
        """Yield the changes that a process would make."""
        if isinstance(process, SchedulerProcess):
            yield from self._schedule_again(process.scheduler)
            return
        assert isinstance(process, ControllerManager | Kubelet)
        machine = self._history.machines.get(name.removeprefix(KUBELET))
        if process.workers is None or (machine and machine.is_cut_off):
            return
        view = process.workers.view
        for controller, state in process.workers.states(self._history.now):
            timers = dict(state.queue.waiting)
            memories = dict(state.memory)
            failed = dict(state.queue.failures)
            polls = _is_polling(controller, view.release)
            for key in _find_keys(controller, view, machine):
                timer_s = timers.get(key)
                if timer_s is not None and (timer_s <= SLACK_S or key in failed or polls):
                    continue
                reconcile = partial(controller.reconcile, view)
                actor = name if machine else controller.name
                yield from self._reconcile_again(_Task(actor, reconcile, memories.get(key), key, machine), timer_s)

    def call_cloud(self, call: Read | CloudChange, now: float) -> Any:
        """Return the response of a copy of the cloud."""
        before = cloud.advanced(self._cloud, now)
        self._cloud, response = cloud.answer(before, call, now)
        if (self._cloud.resources, self._cloud.begun) != (before.resources, before.begun):
            self._changes.append(f"calls {describe_call(call)}")
        return response

    def _reconcile_again(self, task: _Task, timer_s: float | None) -> list[Overdue]:
        """Reconcile a key just before its timer. If that changes something, also try it now, and report that change first."""
        if timer_s is None:
            later = self._try(task, HORIZON_S, PASSES)
        else:
            later = self._try(task, timer_s - SLACK_S, 1)
        if not later:
            return []
        return self._try(task, 0, 1) + later

    def _try(self, task: _Task, after_s: float, passes: int) -> list[Overdue]:
        """Return the first change of some passes, if there is one, and undo all. The first pass starts after some seconds."""
        self._changes = []
        self._copy = None
        self._cloud = self._history.cloud.state
        memory = task.memory
        with self._restore_afterwards(task.machine):
            for _ in range(passes):
                now = self._history.now + after_s
                result = self._run(task.reconcile(memory, task.key, now), now)
                if self._changes or result.after_s is None:
                    break
                memory = result.memory
                after_s += result.after_s
        return [Overdue(task.actor, change, after_s) for change in self._changes[:1]]

    @contextmanager
    def _restore_afterwards(self, machine: Machine | None) -> Iterator[None]:
        """Undo what a kubelet does to its machine. Its status shows all of that, except for pods that are deleted."""
        if machine is None:
            yield
            return
        before = dict(vars(machine))
        machine.pods = dict(machine.pods)
        machine.admitted = dict(machine.admitted)
        yield
        self._changes += [f"cleans up Pod {pod.name}" for pod in before["pods"].values() if pod.uid not in machine.pods]
        vars(machine).update(before)

    def _run(self, step: Generator[Any, Any, Next | None], now: float) -> Next:
        response = None
        try:
            for _ in range(REQUESTS_MAX):
                request = step.send(response)
                response = self._send(request, now) if isinstance(request, Request) else None
        except StopIteration as end:
            return end.value or Next()
        except Failed:
            return Next()
        raise Unrest(f"a resync still sends requests after {REQUESTS_MAX:,} of them for one key")

    def _send(self, request: Request, now: float) -> Response:
        if self._copy is None and request.method != "GET":
            self._copy = self._api.copy(now, self._changes.append).handle
        return (self._copy or self._api.handle)(named(request, RESYNC))

    def _schedule_again(self, scheduler: Scheduler) -> Iterator[Overdue]:
        """Let a copy of the scheduler observe all pending pods as new ones, except those that back off after an error."""
        now = self._history.now
        configuration = self._script.scheduler
        if configuration is None or all(map(node_of, self._history.objects.all("pods"))):
            return
        state = scheduler.export(now)
        backing_off = [queued.pod for queued in state.queue.failed if -queued.since <= configuration.max_backoff_s + SLACK_S]
        pending = [pod for pod in state.pods if not (pod.node_name or pod.is_terminating or pod in backing_off)]
        others = tuple([pod for pod in state.pods if pod not in pending])
        copy = Scheduler.restore(
            state._replace(pods=others, queue=QueueState()), now, configuration.with_release(self._script.release)
        )
        for pod in pending:
            copy.observe("pods", pod.object, now)
        reports = [f"{PODS.path(*pod.key)}/status" for pod in pending]
        for _ in pending:
            for _, request in copy.schedule(now, min) or ():
                if request.path not in reports:
                    yield Overdue(SCHEDULER, f"sends {request.method} {request.path}")
