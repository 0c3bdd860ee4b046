"""The binding cycle: a pod that has a node waits for permission, then its volumes are written, then it is bound.

Later pods are scheduled meanwhile (kubernetes, pkg/scheduler/schedule_one.go, bindingCycle).
"""

import json
from collections.abc import Callable
from enum import StrEnum
from typing import NamedTuple

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.requests import PODS, get
from kubeproof.impl.scheduler.framework import SKIP, Change, Code, Plugin, PodInfo, Profile, Reserved, Snapshot, Status, Work
from kubeproof.impl.scheduler.queue import QueuedPod


class Point(StrEnum):
    """The steps of a binding, in order."""

    PERMIT = "permit"
    PRE_BIND = "pre_bind"
    PRE_BOUND = "pre_bound"
    BIND = "bind"
    LOOK = "look"
    """Only if the binding has failed after one without an answer: that one may have worked."""


class Awaited(StrEnum):
    """What lets a binding go on."""

    ANSWER = "answer"
    CHANGE = "change"
    TICK = "tick"
    """The last request got no answer. It is repeated."""


WRITERS = {Point.PRE_BIND: "PreBind", Point.BIND: "Bind"}
NEXT = {Point.PERMIT: Point.PRE_BIND, Point.PRE_BIND: Point.PRE_BOUND, Point.PRE_BOUND: Point.BIND}
NO_BINDER = Status(Code.ERROR, ("no plugin binds the pod",))


class Answer(NamedTuple):
    """A response that a plugin has got."""

    code: int
    body: str


class Binding(NamedTuple):
    """A pod on its way to a node. It is a value: the work of a plugin is repeated with its answers to find the next request."""

    queued: QueuedPod
    pod: PodInfo
    """The pod as it is going to be, with its node."""
    reserved: Reserved = ()
    point: Point = Point.PERMIT
    plugin: int = 0
    """The plugin whose turn it is."""
    answers: tuple[Answer, ...] = ()
    awaits: Awaited = Awaited.CHANGE
    changes: tuple[Change, ...] = ()
    """What has changed while it waits for permission."""
    is_doubtful: bool = False
    """A request got no answer."""
    failure: Status | None = None
    """Why the binding has failed, unless it turns out to have worked."""

    def answered(self, response: Response) -> Binding:
        """The binding with the answer to its last request."""
        return self._replace(answers=(*self.answers, Answer(response.code, json.dumps(response.body, sort_keys=True))))

    def unanswered(self) -> Binding:
        """The binding without an answer to its last request, which may have worked all the same."""
        return self._replace(answers=(), awaits=Awaited.TICK, is_doubtful=True)


class Progress(NamedTuple):
    """The binding after a step. It has ended if it is None: then the pod is bound, or there is a failure."""

    binding: Binding | None
    request: Request | None = None
    failure: Status | None = None


def go_on(binding: Binding, profile: Profile, snapshot: Callable[[], Snapshot]) -> Progress:
    """Take a binding to its next request, to something that it has to wait for, or to its end."""
    while binding.point is not Point.LOOK:
        plugins: tuple[Plugin, ...] = profile.pre_bind if binding.point is Point.PRE_BOUND else getattr(profile, binding.point)
        if binding.plugin == len(plugins):
            if binding.point is Point.BIND:
                return Progress(None, failure=NO_BINDER)
            binding = binding._replace(point=NEXT[binding.point], plugin=0)
            continue
        plugin = plugins[binding.plugin]
        result = _called(plugin, binding, snapshot)
        if isinstance(result, Request):
            return Progress(binding._replace(awaits=Awaited.ANSWER), result)
        if result is None and binding.point is Point.BIND:
            return Progress(None)
        if result is None or result is SKIP:
            binding = binding._replace(plugin=binding.plugin + 1, answers=())
        elif result.code is Code.WAIT:
            return Progress(binding._replace(awaits=Awaited.CHANGE))
        elif binding.point is Point.BIND and binding.is_doubtful:
            binding = binding._replace(point=Point.LOOK, answers=(), failure=_attributed(result, plugin, binding.point))
        else:
            return Progress(None, failure=_attributed(result, plugin, binding.point))
    return _look(binding)


def _attributed(result: Status, plugin: Plugin, point: Point) -> Status:
    """A failure with its plugin, as users see it."""
    if not result.is_rejection and point in WRITERS:
        result = result._replace(reasons=(f'running {WRITERS[point]} plugin "{plugin.name}": {", ".join(result.reasons)}',))
    return result._replace(plugin=plugin.name)


def _called(plugin: Plugin, binding: Binding, snapshot: Callable[[], Snapshot]) -> Request | Status | None:
    pod, node = binding.queued.pod, binding.pod.node_name
    if binding.point is Point.PERMIT:
        return plugin.permit(snapshot(), pod, node)
    if binding.point is Point.PRE_BIND:
        return _replayed(plugin.pre_bind(pod, node, binding.reserved), binding.answers)
    if binding.point is Point.PRE_BOUND:
        return plugin.pre_bound(snapshot(), pod, node, binding.reserved)
    return _replayed(plugin.bind(pod, node), binding.answers)


def _replayed(work: Work, answers: tuple[Answer, ...]) -> Request | Status | None:
    """The next request of a plugin, or its result."""
    try:
        request = next(work)
        for answer in answers:
            request = work.send(Response(answer.code, json.loads(answer.body)))
    except StopIteration as end:
        result: Status | None = end.value
        return result
    return request


def _look(binding: Binding) -> Progress:
    """Read the pod: a binding without an answer may have given it the node."""
    if not binding.answers:
        return Progress(binding._replace(awaits=Awaited.ANSWER), get(PODS.path(*binding.pod.key)))
    (answer,) = binding.answers
    if answer.code == 200:
        found = PodInfo(json.loads(answer.body))
        if (found.uid, found.node_name) == (binding.pod.uid, binding.pod.node_name):
            return Progress(None)
    return Progress(None, failure=binding.failure)
