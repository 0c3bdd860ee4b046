"""Decides which searches the events of `kubeproof manifests` need.

Searching all workloads at once would multiply their state spaces. So each independent group of workloads gets a `Task` for each
event. A joint task follows where that independence is in doubt: if groups may compete for capacity, or if they back the same
Service. Invariants have tasks of their own, each with the groups that they read together.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace

from kubeproof.conformance.manifests.model.cluster.capacity import Capacity
from kubeproof.conformance.manifests.model.cluster.workloads import Workload
from kubeproof.conformance.manifests.model.events import parse_event
from kubeproof.conformance.manifests.model.world.traits import Reductions
from kubeproof.conformance.manifests.model.world.world import Cluster
from kubeproof.conformance.manifests.planning.tasks import Task
from kubeproof.conformance.manifests.search.census import REPLICAS_MIN
from kubeproof.conformance.manifests.search.examination import Examination
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.systems.kubernetes.objects.references import Ref

REFUTED = "a long search was skipped, since its invariant is already violated: repair or accept that violation to get this result"


class Plan:
    """The tasks of all events, and their results so far.

    For each event, `_apart` has a task for each group and for each set of groups that invariants read. `_together` has the
    fallback task with all workloads.
    """

    def __init__(self, cluster: Cluster, events: Sequence[str], only: Collection[Ref], reductions: Reductions) -> None:
        self.inventory = cluster.inventory
        self._workloads = cluster.inventory.workloads
        self._known: dict[Task, Examination] = {}
        self._numbers = {workload: number for number, workload in enumerate(self._workloads)}
        self._apart: dict[str, list[Task]] = {}
        self._together: dict[str, Task] = {}
        self._shared: dict[str, dict[Ref, list[Task]]] = {}
        """For each event the Services of several groups, with the tasks of those."""
        # Pods of other controllers only take up capacity, unless they can be preempted.
        priorities = cluster.demand.priorities
        highest = max([priority for workload, own in priorities.items() if not workload.is_load for priority in own], default=0)
        involved = [workload for workload in self._workloads if not workload.is_load or min(priorities[workload]) < highest]
        for event in events:
            stages = parse_event(event)
            groups = cluster.relations.partition(stages)
            of_invariants = self._plan_invariants(cluster, event, groups, is_narrowed=reductions.filters)
            everything = {workload for workload in involved if workload.takes_part(stages)}.union(*groups, *of_invariants)
            names = tuple(dict.fromkeys([name for task in of_invariants.values() for name in task.invariants]))
            has_built_ins = not cluster.inventory.problem.has_only_invariants
            self._together[event] = Task(event, self._number(everything), invariants=names, has_built_ins=has_built_ins)
            tasks = {group: Task(event, self._number(group)) for group in groups if has_built_ins}
            planned = [*tasks.items(), *of_invariants.items()]
            if not has_built_ins:
                planned += self._plan_preemptors(cluster, event, groups, of_invariants).items()
            apart = [task for members, task in planned if not only or any(workload.ref in only for workload in members)]
            self._apart[event] = apart if reductions.groups else [self._together[event]]
            self._shared[event] = {}
            if self._apart[event] == apart and len(stages) > 1:
                self._shared[event] = _find_shared_services(cluster, tasks, {*apart})

    def _number(self, workloads: Collection[Workload]) -> tuple[int, ...]:
        return tuple(sorted(map(self._numbers.__getitem__, workloads)))

    def _plan_invariants(
        self, cluster: Cluster, event: str, groups: Sequence[Collection[Workload]], *, is_narrowed: bool
    ) -> dict[frozenset[Workload], Task]:
        """Return a task for each set of workloads that some invariants need: those that they relate, with their whole groups."""
        # A workload is also in the groups of those that depend on it. Its own is the smallest.
        groups_of = {workload: group for group in sorted(groups, key=len, reverse=True) for workload in group}
        names: dict[frozenset[Workload], dict[str, None]] = {}
        for invariant in cluster.inventory.problem.invariants:
            for related in cluster.find_related(invariant, parse_event(event), is_narrowed=is_narrowed):
                members = frozenset(related).union(*[groups_of.get(workload, ()) for workload in related])
                names.setdefault(members, {})[invariant.name] = None
        return {
            members: Task(event, self._number(members), invariants=tuple(own), has_built_ins=False)
            for members, own in names.items()
        }

    def _plan_preemptors(
        self,
        cluster: Cluster,
        event: str,
        groups: Sequence[Collection[Workload]],
        of_invariants: Mapping[frozenset[Workload], Task],
    ) -> dict[frozenset[Workload], Task]:
        """Return a task for each group that may preempt pods which invariants read. Only its own search would notice that."""
        priorities = cluster.demand.priorities
        lowest = {
            members: min([each for workload in members for each in priorities[workload]], default=0) for members in of_invariants
        }
        tasks = {}
        for group in map(frozenset, groups):
            highest = max([each for workload in group for each in priorities[workload]], default=0)
            outranked = [task for members, task in of_invariants.items() if lowest[members] < highest and not group <= members]
            if outranked and not Capacity(cluster.demand, group, parse_event(event)).is_ample:
                names = sorted({name for task in outranked for name in task.invariants})
                tasks[group] = Task(event, self._number(group), has_built_ins=False, endangered=tuple(names))
        return tasks

    def list_groups(self) -> tuple[tuple[Ref, ...], ...]:
        """Return the sets of workloads that were explored together, in any event."""
        return tuple(
            dict.fromkeys([tuple([self._workloads[number].ref for number in task.workloads]) for task in sorted(self._known)])
        )

    def note(self, task: Task, examination: Examination) -> None:
        """Record the result of a task. One that a limit has cut short replaces an earlier one only if it has found more."""
        earlier = self._known.get(task)
        if earlier and examination.is_stopped and not _has_found_more(examination, earlier):
            examination = replace(
                earlier, limit=examination.limit, interruption=examination.interruption, seconds=examination.seconds
            )
        self._known[task] = replace(examination, seconds=examination.seconds + (earlier.seconds if earlier else 0))

    def list_refuted(self) -> set[str]:
        """Return the invariants with a violation that neither the user nor another version can excuse."""
        problem = self.inventory.problem
        if problem.tells_causes:
            return set()
        violated = {
            example.violation.property for each in self._select_independent().values() for example in each.counterexamples
        }
        return violated & {each.name for each in problem.invariants if each.name not in problem.accepted}

    def skip_refuted(self, refuted: set[str]) -> None:
        """End the searches of many pods that have only refuted invariants left. They would delay the report by minutes."""
        for task, known in self._select_independent().items():
            if not (self._is_open(task) and known.unfinished <= refuted) or task.has_built_ins:
                continue
            if sum(self._workloads[number].count_replicas(()) for number in task.workloads) >= REPLICAS_MIN:
                gap = Gap(GapKind.UNSETTLED, REFUTED, tuple(sorted(known.unfinished)))
                self._known[task] = replace(known, unfinished=frozenset(), gaps=(*known.gaps, gap))

    def _select_independent(self) -> dict[Task, Examination]:
        """Return the results of the events that need no joint search. One that has ended supersedes all others of its event."""
        joint = {task.event for task, known in self._known.items() if known.is_entangled or known.crowded}
        return {task: known for task, known in self._known.items() if task.event not in joint}

    def list_open_tasks(self) -> list[Task]:
        """Return the tasks that have not run yet, or for which more effort might decide a property."""
        tasks = []
        for event, apart in self._apart.items():
            together = self._together[event]
            if together in self._known and not self._known[together].unfinished:
                continue
            needed = [*apart, *self._plan_service_tasks(event)]
            tasks += needed
            if any(self._known[task].crowded for task in needed if task in self._known):
                tasks.append(together)
        return [task for task in dict.fromkeys(tasks) if self._is_open(task)]

    def _plan_service_tasks(self, event: str) -> list[Task]:
        """Return the tasks for each shared Service that no single group keeps available: first its groups, then their union."""
        tasks: list[Task] = []
        services: dict[tuple[int, ...], list[Ref]] = {}
        for service, members in self._shared[event].items():
            known = [self._known[task] for task in members if task in self._known]
            if any(service in examination.kept for examination in known):
                continue
            tasks += members
            if len(known) == len(members):
                workloads = sorted([number for task in members for number in task.workloads])
                services.setdefault(tuple(workloads), []).append(service)
        return [*tasks, *[Task(event, workloads, tuple(refs)) for workloads, refs in services.items()]]

    def _is_open(self, task: Task) -> bool:
        known = self._known.get(task)
        if known is None:
            return True
        return not known.is_stopped and bool(known.unfinished)

    def has_run(self, task: Task) -> bool:
        """Return whether a task has had a round."""
        return task in self._known

    def list_refs(self, task: Task) -> tuple[Ref, ...]:
        """Return the user's own workloads in a task."""
        return tuple([self._workloads[number].ref for number in task.workloads if not self._workloads[number].is_load])

    def get_results(self, event: str) -> tuple[dict[Task, Examination], dict[Task, Examination]]:
        """Return the results of an event's separate tasks, and that of the task with all workloads if it was needed."""
        of_services = [task for task in self._plan_service_tasks(event) if task.services and task in self._known]
        apart = {task: self._known[task] for task in (*self._apart[event], *of_services)}
        whole = self._together[event]
        if whole in apart or whole not in self._known:
            return apart, {}
        return apart, {whole: self._known[whole]}


def _find_shared_services(
    cluster: Cluster, tasks: Mapping[tuple[Workload, ...], Task], chosen: Collection[Task]
) -> dict[Ref, list[Task]]:
    """Return the Services that select pods of a chosen group and of others, with the tasks of all their groups."""
    task_of = {workload: task for group, task in tasks.items() for workload in group}
    shared = {}
    for service, workloads in cluster.relations.find_backends().items():
        members = sorted({task_of[workload] for workload in workloads if workload in task_of})
        if len(members) > 1 and any(task in chosen for task in members):
            shared[service] = members
    return shared


def _has_found_more(later: Examination, earlier: Examination) -> bool:
    """Whether an examination has more violations, or has decided more. A limit may stop only the search of one invariant."""
    gain = len(later.counterexamples) - len(earlier.counterexamples)
    return gain > 0 or (gain == 0 and later.unfinished < earlier.unfinished)
