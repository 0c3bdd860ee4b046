"""Searches equal workloads once, in all explorations of a check.

Two tasks are equal if their workloads are twins (`search/shapes.py`), and if all around them is equal: the nodes, the settings,
and the capacity that the other workloads take. The second task then gets the result of the first, with its own names. It takes
the steps of each counterexample itself, so that every violation has really happened to it. An invariant may read any name, so
its tasks are always searched.

The second task also gets the number of states, which are then its own states under other names. So neither a report nor the
budget of the suggestions depends on which searches have happened to run before.
"""

from collections import Counter
from collections.abc import Hashable, Iterable
from dataclasses import replace
from functools import cached_property
from hashlib import sha256
from time import process_time
from typing import NamedTuple

from kubeproof.conformance.manifests.model.events import parse_event
from kubeproof.conformance.manifests.model.state import Memo
from kubeproof.conformance.manifests.model.world.world import Cluster, Scope
from kubeproof.conformance.manifests.planning.effort import Effort, Exhausted
from kubeproof.conformance.manifests.planning.tasks import Task
from kubeproof.conformance.manifests.problem import Change
from kubeproof.conformance.manifests.search.counterexamples import imitate
from kubeproof.conformance.manifests.search.examination import FIRST_EFFORT, Examination
from kubeproof.conformance.manifests.search.shapes import describe_shape, list_refs
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.objects.references import Ref
from kubeproof.conformance.workers.interruptions import INTERRUPTIONS

OF_SHAPES = ("Deployment", "StatefulSet", "Service", "PodDisruptionBudget", "HorizontalPodAutoscaler", "PersistentVolumeClaim")
"""The kinds that a lone workload meets only if they are its own, or through the capacity that their pods take."""


class _Shape(NamedTuple):
    """What is equal for twins, and the names that are not."""

    description: Hashable
    refs: list[Ref]


Originals = dict[Hashable, tuple[list[Ref], Examination]]
"""The results of searches, each with the objects that it is about, by what an equal task has in common with it."""


class Twins:
    """Compares the tasks of one problem with each other, and with the `originals` of other problems."""

    def __init__(self, cluster: Cluster, limits: Limits, originals: Originals) -> None:
        self._cluster = cluster
        self._problem = cluster.inventory.problem
        self._limits = limits
        self._originals = originals
        self._shapes = Memo(self._describe_workload)
        self._demands = Memo(self._describe_demand)

    def split(self, tasks: Iterable[Task], units: int) -> tuple[list[Task], list[Task]]:
        """Return the tasks that need a search, and those that equal one of them or one that has been searched."""
        seen = set()
        leaders = []
        followers = []
        for task in tasks:
            key = self._identify(task, units)
            if key and (key in seen or key in self._originals):
                followers.append(task)
            else:
                leaders.append(task)
            seen.add(key)
        return leaders, followers

    def note(self, task: Task, units: int, examination: Examination) -> None:
        """Keep the result of a search for equal tasks, unless it depends on the machine or has names in its reasons."""
        if not examination.is_stopped and (key := self._identify(task, units)):
            self._originals.setdefault(key, (self._get_refs(task), examination))

    def follow(self, task: Task, units: int) -> Examination | None:
        """Return the result of a task from that of an equal one, or None if it has to be searched."""
        began = process_time()
        original = self._originals.get(self._identify(task, units))
        if original is None:
            return None
        refs, found = original
        names = dict(zip(refs, self._get_refs(task), strict=True))
        examples = []
        for example in found.counterexamples:
            try:
                own = imitate(example, self._cluster, names, self._limits)
            except INTERRUPTIONS:
                return None  # The search reports it.
            if own is None:
                return None
            examples.append(own)
        losses = [
            each._replace(subject=names[each.subject], rolling=tuple(map(names.__getitem__, each.rolling)))
            for each in found.losses
        ]
        return replace(
            found,
            counterexamples=tuple(examples),
            outages=tuple([names[service] for service in found.outages]),
            losses=tuple(losses),
            seconds=process_time() - began,
        )

    def _identify(self, task: Task, units: int) -> Hashable | None:
        """Return what is equal for equal tasks, or None if a task equals no other."""
        inventory = self._cluster.inventory
        is_plain = task.has_built_ins and not (task.services or task.invariants)
        if not is_plain or len(task.workloads) != 1 or len(inventory.workloads) == 1 or inventory.is_dump:
            return None
        [number] = task.workloads
        shape = self._shapes[number]
        if shape is None or shape.refs[0].namespace in self._cluster.relations.limited(parse_event(task.event)):
            return None
        return shape.description, self._environment, self._demands[task.event], task.event, units

    def _get_refs(self, task: Task) -> list[Ref]:
        shape = self._shapes[task.workloads[0]]
        assert shape is not None
        return shape.refs

    def _describe_workload(self, number: int) -> _Shape | None:
        problem = self._problem
        scope = Scope(self._cluster, [self._cluster.inventory.workloads[number]], "install")
        if scope.group.shared:  # Its result tells whether it keeps a Service of other workloads available.
            return None
        effort = Effort(self._limits)
        effort.allow(FIRST_EFFORT)
        try:
            text = describe_shape(scope, effort)
        except (Exhausted, *INTERRUPTIONS):
            return None
        if text is None:
            return None
        refs = list_refs(scope.group)
        # The problem singles out some objects by their names.
        mentions = [
            [(event, refs.index(ref)) for event, ref in problem.guarded if ref in refs],
            [(event, name, refs.index(ref), code) for event, name, ref, code in problem.sought if ref in refs],
            [(event, name, refs.index(ref), code) for event, name, ref, code in problem.settled if ref in refs],
            dict(problem.change.resets).get(refs[0]),
        ]
        return _Shape((text, repr(mentions)), refs)

    def _describe_demand(self, event: str) -> Hashable:
        """Return what all workloads may take of the nodes. If that is equal, each of two twins has the same rivals."""
        demand = self._cluster.demand
        pods = Counter(
            (each.ref.kind, each.is_transient, demand.requests[each], frozenset(demand.priorities[each]), motion)
            for each, motion in demand.motion[parse_event(event)].items()
        )
        return frozenset(pods.items())

    @cached_property
    def _environment(self) -> bytes:
        """The digest of the problem without what the shapes describe."""
        problem = self._problem
        objects = tuple([value for value in self._cluster.inventory.objects if value["kind"] not in OF_SHAPES])
        old = None if problem.old is None else ()
        rest = replace(problem, objects=objects, old=old, change=Change(), guarded=(), sought=(), settled=())
        return sha256(repr(rest).encode()).digest()
