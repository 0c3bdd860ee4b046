"""kube-scheduler as a step machine: observed objects, time, choices and responses go in, requests to the API server come out.

Each method of the first group takes a step and returns the requests that are to be sent. A step depends on nothing but its
arguments and the state, which `export` returns as a value. So every order of steps can be explored.
"""

from collections.abc import Callable, Iterable, Mapping
from itertools import count
from typing import Any, NamedTuple

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.events import Notice, Reference, reference
from kubeproof.impl.release import Behaviour
from kubeproof.impl.scheduler.binding import Awaited, Binding, Point, go_on
from kubeproof.impl.scheduler.bugs import NO_BUGS, Bugs
from kubeproof.impl.scheduler.cache import Cache, CacheState
from kubeproof.impl.scheduler.changes import matters, may_help
from kubeproof.impl.scheduler.configuration import DEFAULT, Configuration
from kubeproof.impl.scheduler.framework import (
    Change,
    Decision,
    ObjectInfo,
    PodInfo,
    PostFilterResult,
    Profile,
    Reserved,
    Snapshot,
    Status,
    schedule,
)
from kubeproof.impl.scheduler.framework.infos import Key
from kubeproof.impl.scheduler.framework.plugin import Choose
from kubeproof.impl.scheduler.framework.profile import EXTENSION_POINTS
from kubeproof.impl.scheduler.framework.scheduling import attributed, no_fit
from kubeproof.impl.scheduler.nominator import Nominations, Nominator
from kubeproof.impl.scheduler.queue import Hooks, QueuedPod, QueueState, SchedulingQueue
from kubeproof.impl.scheduler.reservations import Objects, ObjectsState
from kubeproof.impl.scheduler.writes import Eviction, Report, Writing

PREEMPTION = "DefaultPreemption"
UNKNOWN_CODE = 500
"""From this status code on, the outcome of a request is unknown, as if it had no response."""
NO_RESPONSE = Response(504, {"message": "the request has timed out"})
POD_IS_GONE = 'running PreBind plugin "VolumeBinding": binding volumes: pod does not exist any more'
GONE = (404, 409)
"""These status codes mean that the object is deleted, or that another one has its name."""


class Call(NamedTuple):
    """A request to be sent. Pass its response to `receive`, with the number."""

    number: int
    request: Request


Notify = Callable[[Notice, str, float], None]
"""Takes an event with its text and time."""


class Failure(NamedTuple):
    """Says why a pod has got no node."""

    reason: str
    message: str
    rejected_by: frozenset[str] = frozenset()
    """The plugins that have rejected the pod. It is empty after an error."""
    nomination: str | None = ""
    """The node on which preemption frees capacity for the pod, "" to clear its nomination, or None to keep it."""

    @classmethod
    def of(cls, status: Status) -> Failure:
        """Return the failure of a plugin after the pod had got a node."""
        if status.is_rejection:
            return cls("Unschedulable", no_fit(1, (status,)), frozenset([status.plugin]))
        return cls("SchedulerError", ", ".join(status.reasons))


class SchedulerState(NamedTuple):
    """The whole state of a scheduler. Times are relative to the export."""

    pods: tuple[PodInfo, ...]
    cache: CacheState
    objects: ObjectsState
    nominations: Nominations
    queue: QueueState
    tasks: tuple[tuple[int, Binding | Writing], ...]
    start: int


class Scheduler:
    """The state of one kube-scheduler, with a method for each step. Times are in seconds since 1970."""

    def __init__(self, configuration: Configuration = DEFAULT, bugs: Bugs = NO_BUGS, notify: Notify = lambda *_: None) -> None:
        """Create a scheduler that has observed nothing. `notify` receives Events about pods, and affects no step."""
        self._bugs, self._notify = bugs, notify
        self._preempts_with_uid = configuration.preempts_with_uid
        self._profiles = {profile.scheduler_name: profile for profile in configuration.profiles}
        self._plugins = {
            name: {plugin.name: plugin for point in EXTENSION_POINTS for plugin in getattr(profile, point)}
            for name, profile in self._profiles.items()
        }
        (order,) = configuration.profiles[0].queue_sort
        hooks = Hooks(lambda queued: (order.queue_sort(queued.pod), queued.number), self._gate, self._hint)
        self._queue = SchedulingQueue(hooks, configuration.initial_backoff_s, configuration.max_backoff_s)
        self._cache = Cache(bugs)
        self._objects = Objects()
        self._nominator = Nominator()
        self._pods: dict[Key, PodInfo] = {}
        """Each pod as it was last observed. Unlike the cache, this has no assumed nodes."""
        self._tasks: dict[int, Binding | Writing] = {}
        """The bindings and writes that wait for a response, a change or a tick, by the number of their Call."""
        self._start = 0
        """The position of the node at which the next search starts, so that all nodes get their turn."""
        self._calls: list[Call] = []

    # ---- steps

    def observe(self, resource: str, value: Mapping[str, Any], now: float, *, is_deleted: bool = False) -> list[Call]:
        """Take an event of a watch: an object was added, changed or deleted. Pods that have ended count as deleted."""
        info = _info(resource, value)
        if is_deleted:
            self._delete(resource, info, now)
        else:
            self._put(resource, info, now)
        return self._taken_calls()

    def replace(self, resource: str, values: Iterable[Mapping[str, Any]], now: float) -> list[Call]:
        """Take all objects of a resource, after a broken watch. A known object that is missing was deleted meanwhile."""
        infos = {info.key: info for info in [_info(resource, value) for value in values]}
        for missing in [each for each in self._known(resource) if each.key not in infos]:
            if resource == "pods" and self._bugs.missed_pod_deletions:
                del self._pods[missing.key]
            elif resource != "nodes" or not self._bugs.missed_node_deletions:
                self._delete(resource, missing, now)
        for info in infos.values():
            self._put(resource, info, now)
        return self._taken_calls()

    def tick(self, now: float) -> list[Call]:
        """Do what is due. Call it about once a second."""
        self._queue.flush(now)
        self._cache.expire(now)
        self._go_on(Awaited.TICK, now)
        return self._taken_calls()

    def schedule(self, now: float, choose: Choose) -> list[Call] | None:
        """Find a node for the next pod. `choose` takes one of several that are equally good. Returns None if no pod is due."""
        queued = self._queue.pop()
        if queued is None:
            return None
        if queued.pod.is_terminating:
            self._nominator.nominate(queued.pod, "")  # It reserves capacity only while it is queued (nominatedPodToInfo).
        elif not self._cache.is_assumed(queued.pod) or self._bugs.assumed_pods_queued:
            profile = self._profiles[queued.pod.scheduler_name]
            decision = schedule(profile, queued.pod, self.snapshot(profile), choose, self._start)
            self._start = decision.next_start
            if decision.node:
                self._assume(queued, profile, decision, now)
            else:
                self._reject(queued, decision, now)
        return self._taken_calls()

    def receive(self, number: int, response: Response | None, now: float) -> list[Call]:
        """Take the response to a request. None means that there is none: the request may have been applied, or may still be."""
        task = self._tasks[number]
        response = response or NO_RESPONSE
        if isinstance(task, Writing):
            self._written(number, task, response.code, now)
        elif response.code < UNKNOWN_CODE or self._bugs.unknown_binding_forgotten:
            self._tasks[number] = task.answered(response)
            self._advance(number, now)
        else:
            # The pod may be bound, so it stays assumed. Forgetting it would give its capacity to a second pod
            # (kubernetes#100140).
            self._tasks[number] = task.unanswered()
        return self._taken_calls()

    # ---- state

    def snapshot(self, profile: Profile) -> Snapshot:
        """Return the cluster as it is for the next decision."""
        nodes = self._cache.snapshot(profile.scheduler_name)
        return Snapshot(nodes.nodes, self._nominator.by_node(), self._objects.shown.objects, nodes.node_objects, nodes.derived)

    def export(self, now: float) -> SchedulerState:
        """Return the whole state, between two steps."""
        return SchedulerState(
            tuple([self._pods[key] for key in sorted(self._pods)]),
            self._cache.export(now),
            self._objects.export(),
            self._nominator.export(),
            self._queue.export(now),
            tuple(sorted(self._tasks.items())),
            self._start,
        )

    @classmethod
    def restore(
        cls, state: SchedulerState, now: float, configuration: Configuration = DEFAULT, bugs: Bugs = NO_BUGS
    ) -> Scheduler:
        """Return a scheduler with this state."""
        scheduler = cls(configuration, bugs)
        scheduler._pods = {pod.key: pod for pod in state.pods}
        scheduler._cache.restore(state.cache, now)
        scheduler._objects = Objects(state.objects)
        scheduler._nominator = Nominator(state.nominations)
        scheduler._queue.restore(state.queue, now)
        scheduler._tasks = dict(state.tasks)
        scheduler._start = state.start
        return scheduler

    # ---- what is observed

    def export_cache(self, now: float) -> CacheState:
        """Return the nodes and the pods on them, as the next decision would find them."""
        return self._cache.export(now)

    def count_pods(self) -> int:
        """Return how many pods it has observed, with or without a node."""
        return len(self._pods)

    def is_evicting(self, number: int) -> bool:
        """Return whether a call belongs to a preemption."""
        task = self._tasks[number]
        return isinstance(task, Writing) and isinstance(task.work, Eviction)

    def _known(self, resource: str) -> Iterable[ObjectInfo]:
        if resource == "pods":
            return tuple(self._pods.values())
        return self._cache.nodes if resource == "nodes" else self._objects.all(resource)

    def _put(self, resource: str, info: ObjectInfo, now: float) -> None:
        if isinstance(info, PodInfo):
            self._put_pod(info, now)
        else:
            old = self._cache.put_node(info) if resource == "nodes" else self._objects.observe(resource, info)
            self._changed(Change(resource, old, info), now)

    def _delete(self, resource: str, info: ObjectInfo, now: float) -> None:
        if isinstance(info, PodInfo):
            self._delete_pod(self._pods.pop(info.key, info), now)
            return
        if resource == "nodes":
            self._cache.remove_node(info)
        else:
            self._objects.remove(resource, info)
        self._changed(Change(resource, info, None), now)

    def _put_pod(self, pod: PodInfo, now: float) -> None:
        old = self._pods.get(pod.key)
        if old and old.uid != pod.uid:  # it was deleted and created again while its watch was broken
            self._delete_pod(old, now)
            old = None
        self._pods[pod.key] = pod
        if pod.node_name:
            self._queue.delete(pod)
            self._nominator.nominate(pod, "")
            if not self._awaits_volumes(pod):  # Such a binding goes on, and fails, although another actor has bound the pod.
                self._end_binding(pod)
            self._cache.put_pod(pod)
            self._changed(Change("pods", old if old and old.node_name else None, pod), now)
            if old and self._is_binding_taken_for_deletion(old):
                self._changed(Change("pods", old, None), now, priority_max=old.priority)
        elif pod.scheduler_name in self._profiles:
            self._put_waiting(old, pod, now)

    def _is_binding_taken_for_deletion(self, old: PodInfo) -> bool:
        """Return whether the binding of a pod that was in this state retries those that its nomination has kept out."""
        if old.node_name or not old.nominated_node or old.scheduler_name not in self._profiles:
            return False
        return not self._profiles[old.scheduler_name].release.has(Behaviour.BOUND_NOMINEES_REQUEUE_NOTHING)

    def _put_waiting(self, old: PodInfo | None, pod: PodInfo, now: float) -> None:
        """Queue a pod without a node, unless it is about to be bound."""
        if self._cache.is_assumed(pod) and not self._bugs.assumed_pods_queued:
            # The API server does not bind a terminating pod, but its binding goes on until it fails (handleAssumedPodDeletion).
            release = self._profiles[pod.scheduler_name].release
            if pod.is_terminating and release.has(Behaviour.TERMINATING_ASSUMED_PODS_FORGOTTEN):
                self._forget(pod, now)
        elif old is None:
            if pod.nominated_node and not self._gate(pod):  # A gated pod is nominated only by its next update (moveToActiveQ).
                self._nominator.nominate(pod, pod.nominated_node)
            self._queue.add(pod, now)
        elif old != pod:
            self._nominator.update(old, pod)
            self._queue.update(old, pod, now)
            if old.nominated_node not in ("", pod.nominated_node):  # others may take its place
                self._changed(Change("pods", old, None), now, priority_max=old.priority)

    def _delete_pod(self, pod: PodInfo, now: float) -> None:
        """Remove a pod, wherever it is. It may have got a node since its last state was observed."""
        self._queue.delete(pod)
        self._nominator.nominate(pod, "")
        if self._awaits_volumes(pod):  # The next poll of its binding fails (volumebinding, checkBindings).
            self._notify(Notice(_reference(pod), "FailedScheduling", "Scheduling", "Warning"), POD_IS_GONE, now)
        if pod.node_name or pod.is_terminating:  # It is no longer assumed, but its binding may still wait.
            self._end_binding(pod)
        if pod.node_name:
            self._cache.remove_pod(pod)
            self._changed(Change("pods", pod, None), now)
        elif self._cache.is_assumed(pod) and not self._bugs.last_known_state_trusted:
            self._release(pod, now)
        elif pod.nominated_node:
            self._changed(Change("pods", pod, None), now, priority_max=pod.priority)

    def _changed(self, change: Change, now: float, priority_max: int | None = None) -> None:
        """Retry the pods that a change may help, and resume the bindings that wait for one."""
        if matters(change):
            self._queue.retry_after(change, now, priority_max)
            for number, task in self._tasks.items():
                if isinstance(task, Binding) and task.point is Point.PERMIT:
                    self._tasks[number] = task._replace(changes=(*task.changes, change))
            self._go_on(Awaited.CHANGE, now)

    # ---- what plugins say about the queue

    def _gate(self, pod: PodInfo) -> str:
        """Return the plugin that holds a pod back. A pod waits until all its victims are being deleted."""
        for plugin in self._profiles[pod.scheduler_name].pre_enqueue:
            if plugin.pre_enqueue(pod):
                return plugin.name
        writings = [task.work for task in self._tasks.values() if isinstance(task, Writing)]
        victims = [
            victim for work in writings if isinstance(work, Eviction) and work.pod.uid == pod.uid for victim in work.victims
        ]
        return PREEMPTION if any(self._runs(victim) for victim in victims) else ""

    def _runs(self, pod: PodInfo) -> bool:
        known = self._pods.get(pod.key)
        return known is not None and known.uid == pod.uid and not known.is_terminating

    def _hint(self, queued: QueuedPod, change: Change) -> bool:
        """Return whether a change may help a pod.

        After an error any change may. The plugins' hints miss some changes, so they count only with the bug
        `changes_overlooked`.
        """
        plugins = self._plugins[queued.pod.scheduler_name]
        rejecting = [plugins[name] for name in queued.rejected_by if name in plugins]
        profile = self._profiles[queued.pod.scheduler_name]
        trusts_hints = queued.rejected_by and profile.bugs.changes_overlooked
        return not trusts_hints or any(may_help(each, queued.pod, change, profile.release) for each in rejecting)

    # ---- what follows from a decision

    def _assume(self, queued: QueuedPod, profile: Profile, decision: Decision, now: float) -> None:
        """Put the pod on its node in the cache, so that the next decision counts it, and start to bind it."""
        reserved: Reserved = ()
        for plugin in profile.reserve:
            result = plugin.reserve(decision.state, decision.state.snapshot.nodes[decision.node])
            if isinstance(result, Status):
                self._put_back(queued, Failure.of(attributed(result, plugin.name)), (), now)
                return
            reserved += result
        pod = self._cache.assume(queued.pod, decision.node)
        self._objects.reserve(reserved)
        self._nominator.nominate(pod, "")
        number = self._free_number()
        self._tasks[number] = Binding(queued, pod, reserved)
        self._go_on(Awaited.CHANGE, now)
        binding = self._tasks.get(number)
        is_slow = isinstance(binding, Binding) and binding.point is not Point.BIND
        if is_slow and profile.release.has(Behaviour.SLOW_BINDINGS_NOMINATED):
            self._write(Report(queued.pod, nomination=decision.node), now)

    def _reject(self, queued: QueuedPod, decision: Decision, now: float) -> None:
        """Put the pod back into the queue, and preempt others if that helps it."""
        if decision.rejection and not decision.rejection.is_rejection:
            self._put_back(queued, Failure("SchedulerError", decision.message), (), now)
            return
        made = decision.post_filter or PostFilterResult(loses_nomination=True)
        nomination = "" if made.loses_nomination else None
        if made.chosen and not self._bugs.nominated_after_eviction:
            nomination = made.chosen.node
        self._put_back(queued, Failure("Unschedulable", decision.message, decision.rejected_by, nomination), (), now)
        if made.chosen:
            release = self._profiles[queued.pod.scheduler_name].release
            victims = made.chosen.list_evicted(release)
            self._write(Eviction(queued.pod, made.chosen.node, victims, made.cleared, self._preempts_with_uid, release), now)

    def _put_back(self, queued: QueuedPod, failure: Failure, changes: Iterable[Change], now: float) -> None:
        """Put a pod back into the queue, unless it was deleted or bound meanwhile, and report why it has no node.

        Even a pod that is bound by now gets that report (schedule_one.go, handleSchedulingFailure).
        """
        pod = self._pods.get(queued.pod.key)
        if pod and pod.uid == queued.pod.uid and not pod.node_name:
            self._queue.delete(pod)  # An update has queued it again if it was forgotten during its binding.
            self._queue.put_back(queued._replace(pod=pod), failure.rejected_by, changes, now)
            self._nominator.nominate(pod, pod.nominated_node if failure.nomination is None else failure.nomination)
        else:
            pod = queued.pod
        self._notify(Notice(_reference(pod), "FailedScheduling", "Scheduling", "Warning"), failure.message, now)
        release = self._profiles[pod.scheduler_name].release
        self._write(Report(pod, failure.reason, failure.message, failure.nomination, release), now)

    def _release(self, pod: PodInfo, now: float) -> None:
        """Forget that a pod is going to be on a node."""
        self._end_binding(pod)
        self._forget(pod, now)

    def _forget(self, pod: PodInfo, now: float) -> None:
        """Give the capacity of an assumed pod to others."""
        if assumed := self._cache.forget(pod):
            self._changed(Change("pods", assumed, None), now)

    def _awaits_volumes(self, pod: PodInfo) -> bool:
        bindings = [task for task in self._tasks.values() if isinstance(task, Binding)]
        return any(binding.point is Point.PRE_BOUND and binding.pod.uid == pod.uid for binding in bindings)

    def _end_binding(self, pod: PodInfo) -> None:
        """End the binding of a pod now, or with the response that it waits for. It may have a node, this or another."""
        for number, task in [*self._tasks.items()]:
            if isinstance(task, Binding) and task.pod.uid == pod.uid:
                if task.pod.node_name != pod.node_name:
                    self._objects.release(task.reserved)
                if task.awaits is not Awaited.ANSWER:
                    del self._tasks[number]

    # ---- requests

    def _go_on(self, awaited: Awaited, now: float) -> None:
        """Resume all bindings that wait for this."""
        for number in sorted(self._tasks):
            task = self._tasks.get(number)
            if isinstance(task, Binding) and task.awaits is awaited:
                self._advance(number, now)

    def _advance(self, number: int, now: float) -> None:
        """Take a binding to its next request, or to its end."""
        binding = self._tasks[number]
        assert isinstance(binding, Binding)
        profile = self._profiles[binding.pod.scheduler_name]
        progress = go_on(binding, profile, lambda: self.snapshot(profile))
        if progress.binding:
            self._tasks[number] = progress.binding
            if progress.request:
                self._calls.append(Call(number, progress.request))
            return
        del self._tasks[number]
        if progress.failure:
            self._objects.release(binding.reserved)
            self._release(binding.pod, now)
            self._put_back(binding.queued, Failure.of(progress.failure), binding.changes, now)
        else:
            self._cache.finish_binding(binding.pod, now)
            text = f"Successfully assigned {'/'.join(binding.pod.key)} to {binding.pod.node_name}"
            self._notify(Notice(_reference(binding.pod), "Scheduled", "Binding"), text, now)

    def _write(self, work: Report | Eviction, now: float) -> None:
        """Begin to send the requests of a report or an eviction."""
        self._send_next(self._free_number(), Writing(work), now)

    def _written(self, number: int, writing: Writing, code: int, now: float) -> None:
        """Continue after a response. A report has only one request."""
        del self._tasks[number]
        if writing.is_retried(code, now):
            self._send_next(number, writing._replace(failures=writing.failures + 1), now)
        elif isinstance(writing.work, Eviction):
            self._continue_eviction(number, writing.work, writing, code, now)

    def _continue_eviction(self, number: int, eviction: Eviction, writing: Writing, code: int, now: float) -> None:
        """After an error for a victim, nothing more is sent, and the preempting pod is scheduled again without a pause.

        So it is after an error for a nomination, but only when the victims are evicted (prepareCandidateAsync).
        """
        request = writing.request(now)
        answered = writing.answered
        assert request is not None
        victim = eviction.find_victim(request)
        if victim and code >= 300 and code not in GONE:
            self._queue.activate(eviction.pod)
            return
        if victim and request.method == "PATCH" and code in GONE:
            answered += 1  # A victim that was deleted before it could be marked is not deleted again (PreemptPod).
        if victim and request.method == "DELETE" and code < 300:
            notice = Notice(_reference(victim), "Preempted", "Preempting", related=_reference(eviction.pod))
            self._notify(notice, f"Preempted by pod {eviction.pod.uid} on node {eviction.node}", now)
        has_uncleared = writing.has_uncleared or (not victim and code >= 300)
        self._send_next(number, Writing(eviction, answered + 1, has_uncleared=has_uncleared), now)
        if has_uncleared and number not in self._tasks:
            self._queue.activate(eviction.pod)

    def _send_next(self, number: int, writing: Writing, now: float) -> None:
        request = writing.request(now)
        if request:
            self._tasks[number] = writing
            self._calls.append(Call(number, request))
        elif isinstance(writing.work, Eviction) and self._bugs.nominated_after_eviction:
            self._nominator.nominate(writing.work.pod, writing.work.node)
            self._write(Report(writing.work.pod, nomination=writing.work.node), now)

    def _free_number(self) -> int:
        # A growing counter would make states differ that are otherwise equal, so the lowest free number is reused.
        return next(number for number in count() if number not in self._tasks)

    def _taken_calls(self) -> list[Call]:
        calls, self._calls = self._calls, []
        return calls


def _reference(pod: PodInfo) -> Reference:
    return reference("v1", "Pod", pod.object)


def _info(resource: str, value: Mapping[str, Any]) -> ObjectInfo:
    return PodInfo(value) if resource == "pods" else ObjectInfo(value)
