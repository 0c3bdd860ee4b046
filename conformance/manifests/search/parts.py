"""Searches one part of a group whose workloads share only budgets, and summarizes what `sharing` needs of it.

Another part can matter in two ways: it uses up a budget, or it keeps a drain from finishing. Both only withhold steps of the
drain. So a part is searched with budgets as generous as if all others were healthy, and each state in which only the drain can
move is noted as *held*: the group may converge there.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import NamedTuple

from kubeproof.conformance.manifests.model.state import DRAINING, UPGRADING, State
from kubeproof.conformance.manifests.model.steps.evicting import DRAIN
from kubeproof.conformance.manifests.model.world.crowding import NeedsNodes
from kubeproof.conformance.manifests.model.world.traits import Reductions
from kubeproof.conformance.manifests.model.world.world import Scope, World
from kubeproof.conformance.manifests.outcomes import Target, Violation, get_target
from kubeproof.conformance.manifests.planning.effort import Effort
from kubeproof.conformance.manifests.search.search import LIVELOCK, Search
from kubeproof.conformance.manifests.search.shapes import list_refs
from kubeproof.conformance.systems.kubernetes.objects.references import Ref, make_ref


class Summary(NamedTuple):
    """The fewest ready pods of each Service and budget, and the violations of workloads, in all states and in held ones."""

    fewest: Mapping[Ref, int]
    fewest_held: Mapping[Ref, int]
    found: Sequence[Target]
    found_held: Sequence[Target]

    def rename(self, old: Scope, new: Scope) -> Summary:
        """Return the summary of a twin."""
        names: dict[Ref | None, Ref] = dict(zip(list_refs(old.group), list_refs(new.group), strict=True))

        def rename_target(target: Target) -> Target:
            return (target[0], names[target[1]], target[2]) if len(target) == 3 else (target[0], names[target[1]])

        return Summary(
            {names[ref]: count for ref, count in self.fewest.items()},
            {names[ref]: count for ref, count in self.fewest_held.items()},
            [*map(rename_target, self.found)],
            [*map(rename_target, self.found_held)],
        )


class PartSearch(Search):
    """A search that also collects a `Summary`."""

    def __init__(self, world: World) -> None:
        super().__init__(world)
        self._fewest: dict[Ref, int] = {}
        self._fewest_held: dict[Ref, int] = {}
        self._found_held: dict[Target, None] = {}
        self._installations: set[tuple[int, ...]] = set()

    def find_violations(self, stage: int, state: State, *, is_at_rest: bool) -> Sequence[Violation]:
        """Observe a state, and return the violations of its workloads. Those of Services and budgets depend on other parts."""
        if stage + 1 < len(self.stages):
            if is_at_rest:
                self._installations.add(tuple([pod for pod, _ in self.world.hosts.list_pods(state)]))
            return ()
        ready = count_ready(self.world, state)
        _lower(self._fewest, ready)
        is_draining = any(self.world.hosts.all[host].phase in (DRAINING, UPGRADING) for host in state.nodes)
        if is_draining and all(move.actor == DRAIN for move in self.moves[stage].list_necessary(state)):
            _lower(self._fewest_held, ready)
            self._found_held |= dict.fromkeys(map(get_target, self.judge.check_converged(state, self.stages[stage])))
        return [*self.judge.check_converged(state, self.stages[stage])] if is_at_rest else ()

    def summarize(self) -> Summary | None:
        """Return the summary, or None if the part may not converge, or if its installation can end with different pods."""
        if LIVELOCK in self.findings.paths or len(self._installations) > 1:
            return None
        return Summary(self._fewest, self._fewest_held, [*self.findings.paths], [*self._found_held])


def search_part(part: Scope, effort: Effort, reductions: Reductions) -> PartSearch:
    """Return the complete search of a part. Raises Exhausted."""
    if reductions.merging and part.traits.can_merge:
        with suppress(NeedsNodes):
            search = PartSearch(World(part, effort, "merged", reductions))
            search.search_breadth_first(None)
            if not search.findings.paths:
                return search
    search = PartSearch(World(part, effort, "alone", reductions, part.traits.peak + 1))
    search.search_breadth_first(None)
    return search


def count_ready(world: World, state: State) -> Counter[Ref]:
    """Return the ready pods of each Service and budget, also if it has none."""
    services = [*map(make_ref, world.group.services)]
    budgets = [*map(make_ref, world.group.budgets)]
    ready = Counter(dict.fromkeys(services + budgets, 0))
    for pod, _ in world.hosts.list_ready_pods(state):
        template = world.templates.get(pod)
        ready.update([services[number] for number in template.services] + [budgets[number] for number in template.budgets])
    return ready


def _lower(fewest: dict[Ref, int], ready: Mapping[Ref, int]) -> None:
    fewest |= {ref: min(count, fewest.get(ref, count)) for ref, count in ready.items()}
