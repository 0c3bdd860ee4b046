"""Explores autoscaled workloads at the further sizes of their ranges, after the written size and the minimum.

An invariant that counts or relates pods is decided for the whole range. All other properties are decided at the maximum and
where a rounding changes (`sizes`). A search that does not finish is a gap, as it is for written replicas. No autoscaler acts
during these events, which is the event `scale`, except to correct written `replicas` that are outside its limits.

The further pods may take the room of a workload that has no autoscaler, or be preempted by it. Only the search of that workload
notices this, so it is repeated at the further sizes.
"""

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cached_property

from kubeproof.conformance.manifests.model.cluster.capacity import Capacity, Demand
from kubeproof.conformance.manifests.model.cluster.inventory import Inventory
from kubeproof.conformance.manifests.model.cluster.workloads import REPLICAS_MAX
from kubeproof.conformance.manifests.model.events import parse_event
from kubeproof.conformance.manifests.model.properties import PROPERTIES, WITH_CAUSES
from kubeproof.conformance.manifests.outcomes import Exploration, Identity, Loss, Outcome
from kubeproof.conformance.manifests.planning.plan import REFUTED
from kubeproof.conformance.manifests.planning.sizes import list_turning_sizes
from kubeproof.conformance.manifests.planning.starts import Start, find_ranges, has_fixed_size, resize
from kubeproof.conformance.manifests.problem import Problem
from kubeproof.conformance.manifests.search.ranges import RangeProofs
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.invariants.sizes import (
    Sizes,
    align_sizes,
    has_fixed_bounds,
    is_about_single_pods,
    is_about_templates,
    oppose_sizes,
)
from kubeproof.conformance.systems.kubernetes.objects.references import Ref

OF_DUMP = "the nodes of a dump are those for the present load"
SEARCH_LONGER = "give `--time-limit 10m` or more, to search this size for longer"
LOWER_MAXIMUM = "check it with a lower `maxReplicas`"
LARGER_NODES = "check all but capacity on nodes that each fit all pods (raise or omit `--node-size`)"


class FurtherSizes:
    """The further explorations of a start with the written replicas. `known` has the outcomes so far.

    All starts share the `open_sizes`, of which some search has not finished, or was omitted for that reason.
    """

    def __init__(
        self,
        start: Start,
        inventory: Inventory,
        known: Iterable[Outcome],
        open_sizes: defaultdict[Ref, set[int]],
        limits: Limits,
        run: Callable[[Start], Exploration],
    ) -> None:
        self._start = start
        self._inventory = inventory
        self._limits = limits
        self._run = run
        self._known = [each for each in known if each.checked and each.event in start.events and has_fixed_size(each.event)]
        self._events = tuple(dict.fromkeys(outcome.event for outcome in self._known))
        ranges = find_ranges(start.problem) if self._events else {}
        self._workloads = {
            each.ref: each for each in inventory.workloads if each.ref in ranges and (not start.only or each.ref in start.only)
        }
        self._ranges = {ref: ranges[ref] for ref in self._workloads}
        self._first = {ref: {ranges[ref][0], each.versions[0]["spec"]["replicas"]} for ref, each in self._workloads.items()}
        """The sizes that `known` is about."""
        self._maximums = {ref: sizes[-1] for ref, sizes in self._ranges.items()}
        self._turning = {
            ref: list_turning_sizes(inventory, each, ranges[ref], self._first[ref]) for ref, each in self._workloads.items()
        }
        self._found: list[Outcome] = []
        self._open = open_sizes

    def explore(self) -> Exploration:
        """Return the further outcomes, several for each event."""
        if not self._ranges:
            return Exploration(())
        for ref in {ref for outcome in self._known for _, refs in outcome.undecided for ref in refs} & self._first.keys():
            self._open[ref] |= self._first[ref]
        problem = self._start.problem
        counting = [each for each in problem.invariants if not is_about_single_pods(each)]
        simple = [each for each in problem.invariants if each not in counting and not self._ignores_size(each)]
        try:
            if not self._inventory.is_dump and (simple or not problem.has_only_invariants):
                for sizes in (*align_sizes(self._turning), self._maximums):
                    self._survey(sizes, simple)
            for sizes, invariants in self._plan_invariants(counting):
                self._decide(sizes, invariants)
        except LimitReached as limit:
            for ref, whole in self._ranges.items():
                self._open[ref] |= {*self._turning[ref], whole[-1]}
            stopped = [Outcome(event, gaps=(limit.make_gap(),)) for event in self._events]
            return Exploration((*self._found, *stopped))
        return Exploration(tuple(self._found))

    def describe_ranges(self) -> Iterable[str]:
        """Return a sentence about the checked sizes of each workload, once all starts have been explored."""
        return map(self._describe, self._ranges) if self._ranges else self._describe_scaling()

    @cached_property
    def _competitors(self) -> dict[Ref, bool]:
        """The workloads that compete for capacity at the maximums, each with whether it may preempt the pods of others."""
        if self._inventory.is_dump or len(self._inventory.workloads) == 1:
            return {}
        demand = Demand(Inventory(resize(self._start.problem, self._maximums), self._limits))
        competitors = {}
        for workload, priorities in demand.priorities.items():
            if self._start.only and workload.ref not in self._start.only:
                continue
            capacities = (Capacity(demand, [workload], parse_event(event)) for event in self._events)
            if shared := next((capacity for capacity in capacities if capacity.has_rivals), None):
                competitors[workload.ref] = any(map(shared.outranks_others, priorities))
        return competitors

    def _ignores_size(self, invariant: Invariant) -> bool:
        """Whether further pods show an invariant nothing new. Those of a StatefulSet differ in their ordinals."""
        return is_about_templates(invariant) and all(ref.kind == "Deployment" for ref in self._ranges)

    def _plan_invariants(self, invariants: Sequence[Invariant]) -> Iterator[tuple[Sizes, Sequence[Invariant]]]:
        """Yield sizes with the invariants to which they matter. The maximum comes first, since it refutes the most."""
        yield self._maximums, invariants
        for sizes in oppose_sizes(self._ranges):
            yield sizes, [each for each in invariants if not each.is_per_workload]
        for sizes in align_sizes(self._turning):
            yield sizes, [*filter(has_fixed_bounds, invariants)]
        others = [each for each in invariants if not has_fixed_bounds(each)]
        for sizes in align_sizes({ref: each[1:-1][:REPLICAS_MAX] for ref, each in self._ranges.items()}):
            yield sizes, others

    def _survey(self, sizes: Sizes, invariants: Sequence[Invariant]) -> None:
        """Decide the built-in properties, and some invariants about single pods."""
        if all(size in self._first[ref] for ref, size in sizes.items()):
            return
        if not self._start.problem.has_only_invariants:
            problem = replace(self._start.problem, invariants=(), settled=tuple(self._list_settled()))
            events = [event for event in self._events if self._select_searchable(PROPERTIES, event, sizes)]
            self._search(problem, events, sizes, sizes)
        self._decide(sizes, invariants)

    def _search(self, problem: Problem, events: Sequence[str], sizes: Sizes, only: Collection[Ref]) -> None:
        """Add the outcomes of some events that start from these sizes."""
        self._limits.check()
        only = {*only, *self._select_competitors(sizes)}
        resized = replace(resize(problem, sizes), is_further_size=True)
        for outcome in self._run(Start(resized, tuple(events), only, sizes=tuple(sizes.items()))).outcomes:
            concerned: dict[Gap, list[Ref]] = {}
            for gap, refs in outcome.undecided:
                concerned.setdefault(gap, []).extend(refs)
            named = {}
            for gap, workloads in concerned.items():
                # A workload without an autoscaler was searched because of all that have one.
                scaled = sizes.keys() & workloads or sizes.keys()
                self._note_open(sizes, scaled)
                named[gap] = self._explain_gap(gap, sizes, scaled)
            undecided = tuple([(named[gap], refs) for gap, refs in outcome.undecided])
            gaps = tuple([named.get(gap, gap) for gap in outcome.gaps])
            self._found.append(replace(outcome, gaps=gaps, undecided=undecided, losses=self._select_losses(outcome)))

    def _select_competitors(self, sizes: Sizes) -> set[Ref]:
        """Below the maximums, omit those that another size has left `unknown`, as `_select_searchable` does."""
        if sizes == self._maximums:
            return {*self._competitors}
        omitted = {ref for outcome in self._found for _, refs in outcome.undecided for ref in refs if ref in self._competitors}
        if omitted - sizes.keys():
            self._note_open(sizes, sizes)
        return self._competitors.keys() - omitted

    def _note_open(self, sizes: Sizes, workloads: Collection[Ref]) -> None:
        for ref in sizes.keys() & workloads:
            self._open[ref].add(sizes[ref])

    def _explain_gap(self, gap: Gap, sizes: Sizes, workloads: Collection[Ref]) -> Gap:
        """Add to the gap of a search why it had more replicas than are written, and what the user can do about it."""
        remarks = [f"its autoscaler may give {ref} {size} replicas" for ref, size in sizes.items() if ref in workloads]
        fixes = [LOWER_MAXIMUM]
        if gap.kind is GapKind.UNSETTLED:
            fixes.insert(0, LARGER_NODES)
        if all(sizes.get(ref, 0) <= REPLICAS_MAX for ref in workloads):
            fixes.insert(0, SEARCH_LONGER)
        doubts = tuple([doubt._replace(why=(*remarks, *doubt.why)) for doubt in gap.doubts])
        if not gap.depends_on_runner:
            doubts = tuple([doubt._replace(fixes=(", or ".join(fixes),)) for doubt in doubts])
        return gap._replace(reason="; ".join([gap.reason, *remarks]), doubts=doubts)

    def _select_losses(self, outcome: Outcome) -> tuple[Loss, ...]:
        """Return the unavoidable losses that no smaller size has."""
        known = {loss[:2] for each in self._list_outcomes(outcome.event) for loss in each.losses}
        return tuple([loss for loss in outcome.losses if loss[:2] not in known])

    def _list_settled(self) -> Iterator[Identity]:
        """Yield what has failed already. A Service that may lose its single pod is no worse off with more."""
        for outcome in (*self._known, *self._found):
            yield from [Identity(outcome.event, "available", service, "") for service in outcome.outages]
            for example in outcome.counterexamples:
                if example.needs_delay:
                    continue  # Another size may fail in an ordinary order.
                if not (self._start.problem.tells_causes and example.violation.property in WITH_CAUSES):
                    yield example.identity.omit_code()

    def _decide(self, sizes: Sizes, invariants: Sequence[Invariant]) -> None:
        if len(self._ranges) == 1 and all(size in self._first[ref] for ref, size in sizes.items()):
            return
        searches: dict[tuple[tuple[Invariant, ...], frozenset[Ref]], list[str]] = {}
        for event in self._events:
            alike: dict[frozenset[Ref], list[Invariant]] = {}
            for invariant in invariants:
                if workloads := self._select_unproven(invariant, event, sizes):
                    alike.setdefault(workloads, []).append(invariant)
            for workloads, members in alike.items():
                searches.setdefault((tuple(members), workloads), []).append(event)
        for (own, workloads), events in searches.items():
            if any(self._competitors.values()):
                # Only the search of its built-in properties tells whether a workload preempts the pods that an invariant reads.
                problem = replace(self._start.problem, invariants=own)
            else:
                problem = replace(self._start.problem, invariants=own, has_only_invariants=True)
            self._search(problem, events, sizes, workloads)

    @cached_property
    def _proofs(self) -> RangeProofs:
        return RangeProofs(resize(self._start.problem, self._maximums), self._limits)

    def _select_unproven(self, invariant: Invariant, event: str, sizes: Sizes) -> frozenset[Ref]:
        """Return the open workloads for which counting at the maximums does not prove an invariant at these sizes."""
        workloads = self._select_open(invariant.name, event, sizes)
        if sizes == self._maximums or self._competitors:
            return workloads
        written = {ref: each.versions[0]["spec"]["replicas"] for ref, each in self._workloads.items()}
        return frozenset([ref for ref in workloads if not self._proofs.holds(invariant, event, ref, written | sizes)])

    def _select_open(self, name: str, event: str, sizes: Sizes) -> frozenset[Ref]:
        """Return the workloads for which these sizes may change the verdict of an invariant."""
        problem = self._start.problem
        verdicts = {outcome.properties.get(name) for outcome in self._list_outcomes(event)} - {None}
        may_be_excused = problem.is_compared(event) or name in problem.accepted
        if not verdicts or (Verdict.VIOLATED in verdicts and not may_be_excused):
            return frozenset()
        gaps = [gap for outcome in self._list_outcomes(event) for gap in outcome.gaps]
        if any(gap.reason == REFUTED and name in (gap.properties or ()) for gap in gaps):
            self._note_open(sizes, sizes)
            return frozenset()
        return self._select_searchable([name], event, sizes)

    def _select_searchable(self, names: Collection[str], event: str, sizes: Sizes) -> frozenset[Ref]:
        """Omit the workloads for which another size has left one of these properties `unknown`, since most sizes would."""
        if sizes == self._maximums:  # Its walks refute the most.
            return frozenset(sizes)
        gaps = [each for outcome in self._found if outcome.event == event for each in outcome.undecided]
        omitted = {ref for gap, refs in gaps if any(name in names for name in gap.properties or ()) for ref in refs}
        self._note_open(sizes, omitted)
        return frozenset(sizes) - omitted

    def _list_outcomes(self, event: str) -> list[Outcome]:
        return [outcome for outcome in (*self._known, *self._found) if outcome.event == event]

    def _describe_scaling(self) -> Iterator[str]:
        """Yield the ranges that the event `scale` has covered by itself."""
        if any("scale" in event for event in self._start.events):
            for workload in self._inventory.workloads:
                if workload.limits:
                    yield f"{workload.ref} scales from {workload.limits[0]} to {workload.limits[1]} replicas"

    def _list_proven(self, ref: Ref) -> list[str]:
        """Return the invariants that depend on the size of a workload, and hold at each."""
        outcomes = [outcome.properties for outcome in (*self._known, *self._found)]
        observing = [each for each in self._start.problem.invariants if any(map(each.may_observe, self._workloads[ref].versions))]
        names = [each.name for each in observing if not is_about_single_pods(each)]
        return [name for name in names if {each[name] for each in outcomes if name in each} == {Verdict.HOLDS}]

    def _describe(self, ref: Ref) -> str:
        sizes = self._ranges[ref]
        text = f"{ref} scales from {sizes[0]} to {sizes[-1]} replicas"
        if (limits := self._workloads[ref].limits) and (max(1, limits[0]), limits[1]) != (sizes[0], sizes[-1]):
            text += " while the change is applied"
        if self._inventory.is_dump:
            return f"{text}; only invariants that count pods were checked with more than it has, since {OF_DUMP}"
        checked = sorted({*self._first[ref], *self._turning[ref], sizes[-1]})
        if undecided := self._open[ref]:
            decided = join_with_and([str(size) for size in checked if size not in undecided])
            return f"{text}, but was fully checked only with {decided}" if decided else f"{text}, and no size was fully checked"
        text += f", and was checked with {join_with_and(map(str, checked))}"
        if names := self._list_proven(ref):
            text += f"; {join_with_and(names)} {'holds' if len(names) == 1 else 'hold'} for the whole range"
        return text
