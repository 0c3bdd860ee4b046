"""Repeats each decision of the reference with one mistake after another, and notes the mistakes that would change it.

A decision of a controller is what one sync writes. One of the scheduler is whether it binds a pod, preempts for it or lets it
wait, since a test accepts any node that fits. The mistakes are those of independent implementations: a branch is missing, a field
is ignored, or a change is not noticed.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from functools import partial
from random import Random
from typing import Any

from benchmarks.plan_choice.coverage import BRANCH, CHANGE, FIELD, Goal
from benchmarks.plan_choice.fields import list_fields, omit
from kubeproof.conformance.conform.cluster.comparison.pending import decide
from kubeproof.conformance.conform.cluster.comparison.syncs import list_intended
from kubeproof.conformance.operators.harness.inputs import Step
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, name, node_of, uid
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.write_validation.comparison import compare_values, matters
from kubeproof.impl.client.controller import Controller
from kubeproof.impl.client.requests import Resource
from kubeproof.impl.client.view import Index, View
from kubeproof.impl.control_plane.names import SCHEDULER
from kubeproof.impl.release import Release
from kubeproof.impl.scheduler.framework import PodInfo, Snapshot
from tools.corpus.branches import Branches

PLANS_MAX = 5
"""A mistake that so many plans have shown is not tried again. The choice will have one of them, or a plan like them."""
TRIES = 10
"""Most mistakes never matter. After so many tries in vain, one is tried in half of its decisions, and then ever more rarely."""
STATES = frozenset({"metadata", "spec", "status", "deletionTimestamp", "phase", "requests", "overhead"})
"""The fields that count although no step has written them."""
BOUND, PREEMPTS, WAITS = "is bound", "preempts", "waits"

Lists = dict[str, list[Object]]
"""The objects of each kind."""


def describe_change(step: Step) -> str:
    """Return what sort of change a step makes."""
    words = [step.verb, step.value.get("kind", ""), step.value.get("propagationPolicy", "")]
    if step.verb in ("patch", "apply"):
        words += sorted({".".join(path[:3] if "allocatable" in path else path[:2]) for path, _ in list_fields(step.value)})
        words += (step.value["metadata"].get("annotations") or {}).values()
    return " ".join(map(str, filter(None, words)))


class _AlteredView(View):
    """A cache that passes each object that is read through a function."""

    def __init__(self, view: View, alter: Callable[[str, Object], Object]) -> None:
        super().__init__(view.release)
        self._view = view
        self._alter = alter

    def get(self, resource: Resource, key: tuple[str, str]) -> Object | None:
        value = self._view.get(resource, key)
        return value and self._alter(resource.plural, value)

    def all(self, resource: Resource) -> list[Object]:
        return [self._alter(resource.plural, value) for value in self._view.all(resource)]

    def select(self, resource: Resource, index: Index, value: Hashable) -> list[Object]:
        return [self._alter(resource.plural, each) for each in self._view.select(resource, index, value)]


class Examiner:
    """Examines the decisions in one plan after another. `covered` has the goals that the present plan has reached."""

    def __init__(self, branches: Branches, release: Release) -> None:
        self.covered: set[Goal] = set()
        self._branches = branches
        self._release = release
        self._random = Random(0)
        self._failures = Counter[Goal]()
        self._successes = Counter[Goal]()
        self._harmless = defaultdict[frozenset[int], set[Goal]](set)
        """The mistakes that have changed nothing, by the branches of the decision."""
        self._keys: set[str] = set()
        self._change = ""
        self._bound: set[str] = set()
        self._former: dict[str, tuple[str, Object]] = {}
        """By uid, the last step that has changed an object, and the state before it."""
        self._filters: dict[str, list[str]] = {}
        """By uid, the filters that have last rejected a pod."""

    def start_plan(self) -> None:
        """Forget the last plan."""
        self.covered = set()
        self._keys = {*STATES}
        self._former = {}
        self._filters = {}

    def note_step(self, step: Step, former: Object | None, pods: Iterable[Object], *, is_hasty: bool) -> None:
        """Note a step with the former state of its object, and the pods before it. It `is_hasty` if no rest has preceded it."""
        self._keys.update(key for path, _ in list_fields(step.value) for key in path)
        self._change = f"{describe_change(step)}{' in haste' if is_hasty else ''}"
        self._bound = {uid(pod) for pod in pods if node_of(pod)}
        if former:
            self._former[uid(former)] = describe_change(step), former

    # ---- controllers

    def examine_sync(self, controller: Controller, view: View, memory: Hashable, key: Hashable, now: float) -> None:
        """Examine a sync that is about to run."""
        read: dict[int, tuple[str, Object]] = {}

        def note(kind: str, value: Object) -> Object:
            read[id(value)] = kind, value
            return value

        def sync(seen: Any) -> list[Write]:
            return list_intended(controller, seen, key, now, memory)

        with self._branches.record() as taken:
            right = _try_to(partial(sync, _AlteredView(view, note)))
        if right is None:  # It reads a list from the API server, which `list_intended` does not serve.
            return

        def is_changed(seen: View) -> bool:
            wrong = _try_to(partial(sync, seen))
            return wrong is not None and wrong != right and _list_effects(wrong) != _list_effects(right)

        def ignore(kind: str, path: Sequence[str]) -> bool:
            return is_changed(_AlteredView(view, lambda other, value: omit(value, path) if other == kind else value))

        actor = controller.name
        self.covered.update(Goal(CHANGE, actor, f"{self._change}: {write.change} {write.kind}") for write in right)
        trials = self._list_reversals(actor, taken, "", partial(is_changed, view))
        for kind, field in {(kind, field) for kind, value in read.values() for field in list_fields(value, self._keys)}:
            trials[Goal(FIELD, actor, f"{kind} {field}")] = partial(ignore, kind, field.path)
        self._try(trials, taken)

    # ---- the scheduler

    def examine_cycle(self, info: PodInfo, snapshot: Snapshot) -> None:
        """Examine the decision about a pod."""
        pod = {**info.object}
        lists = _list_objects(snapshot)
        with self._branches.record() as taken:
            right = self._decide(pod, lists)
        rejecting = sorted(decide(pod, lists, self._release).rejected_by) if right != BOUND else []
        filters = rejecting[0] if len(rejecting) == 1 else "the filters"

        def is_changed(its_pod: Object = pod, **others: list[Object]) -> bool:
            return _try_to(partial(self._decide, its_pod, lists | others)) not in (None, right)

        def ignore(kind: str, path: Sequence[str]) -> bool:
            return is_changed(omit(pod, path)) if kind == "the pod" else is_changed(pod, **{kind: omit(lists[kind], path)})

        def make_goal(sort: str, text: str) -> Goal:
            return Goal(sort, SCHEDULER, f"{text}: the pod {right}")

        trials = self._list_reversals(SCHEDULER, taken, f": the pod {right}", is_changed)
        for kind, values in {**lists, "the pod": [pod]}.items():
            for field in {*list_fields(values, self._keys)}:
                trials[make_goal(FIELD, f"{kind} {field}")] = partial(ignore, kind, field.path)
        self._try(trials, taken)

        if earlier := self._filters.get(uid(pod)):
            self.covered.update(
                make_goal(CHANGE, f"{self._change} after {each}") for each in earlier if len(earlier) == 1 or right != WAITS
            )
        self._filters[uid(pod)] = rejecting
        if is_changed(pods=[other for other in lists["pods"] if uid(other) in self._bound or not node_of(other)]):
            self.covered.add(make_goal(CHANGE, f"a binding of the same moment, {filters}"))
        for kind, values in lists.items():
            for index, value in enumerate(values):
                change, former = self._former.get(uid(value), ("", value))
                if change and is_changed(pod, **{kind: [*values[:index], former, *values[index + 1 :]]}):
                    self.covered.add(make_goal(CHANGE, f"the earlier {change}, {filters}"))
        # Other code may count too much, or overlook pods by a field that the reference does not read.
        for other in (*lists["pods"], pod):
            if right == BOUND:
                wrong = [*lists["pods"], *_copy_to_nodes(other, lists["nodes"])]
            else:
                wrong = [each for each in lists["pods"] if each is not other]
            if is_changed(pods=wrong):
                role = "the pod" if other is pod else "a pod that counts"
                self.covered.update(make_goal(FIELD, f"{role} has {field}") for field in list_fields(other, self._keys))

    def _decide(self, pod: Object, lists: Mapping[str, Sequence[Object]]) -> str:
        decision = decide(pod, lists, self._release)
        if decision.node:
            return BOUND
        return PREEMPTS if decision.post_filter and decision.post_filter.chosen else WAITS

    # ---- trials

    def _list_reversals(
        self, actor: str, taken: Iterable[int], suffix: str, is_changed: Callable[[], bool]
    ) -> dict[Goal, Callable[[], bool]]:
        def reverse(branch: int) -> bool:
            with self._branches.record(branch):
                return is_changed()

        return {Goal(BRANCH, actor, self._branches.names[branch] + suffix): partial(reverse, branch) for branch in taken}

    def _try(self, trials: Mapping[Goal, Callable[[], bool]], taken: Iterable[int]) -> None:
        harmless = self._harmless[frozenset(taken)]
        for goal in sorted(trials.keys() - self.covered - harmless):
            if self._successes[goal] == PLANS_MAX or self._random.random() > 1 / (1 + (self._failures[goal] / TRIES) ** 2):
                continue
            if trials[goal]():
                self.covered.add(goal)
                self._successes[goal] += 1
                del self._failures[goal]
            else:
                harmless.add(goal)
                self._failures[goal] += 1


def _try_to[T](decide_once: Callable[[], T]) -> T | None:
    """Return a decision, or None after a crash. A mistake that crashes says nothing about a plan: any plan would show it."""
    try:
        return decide_once()
    except Exception:
        return None


def _list_effects(writes: Iterable[Write]) -> list[object]:
    """Return what a test would compare of some writes."""
    effects: list[object] = []
    for write in writes:
        if write.new is None:
            effects.append((write.kind, name(write.value)))
        else:
            effects += [each for each in compare_values(write.old or {}, write.new) if matters(each)]
    return effects


def _list_objects(snapshot: Snapshot) -> Lists:
    pods = [pod for node in snapshot.nodes.values() for pod in node.pods]
    pods += [pod for nominated in snapshot.nominated.values() for pod in nominated]
    infos = {kind: snapshot.list_everywhere(kind) for kind in snapshot.objects if kind not in ("services", "csinodes")}
    lists = {kind: [{**info.object} for info in some] for kind, some in infos.items()}
    return lists | {"pods": [{**pod.object} for pod in pods], "nodes": [{**node.node.object} for node in snapshot.nodes.values()]}


def _copy_to_nodes(pod: Object, nodes: Iterable[Object]) -> list[Object]:
    """Return a second pod like one that is bound, or one on each node for a pending one."""
    metadata = pod["metadata"] | {"name": "copy"}
    hosts = [node_of(pod)] if node_of(pod) else map(name, nodes)
    return [pod | {"metadata": metadata, "spec": pod["spec"] | {"nodeName": host}} for host in hosts]
