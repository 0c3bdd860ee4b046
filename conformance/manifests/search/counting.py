"""Decides invariants that only count ready pods, or read the counters of a status, without a search.

The value of `readyPods.size() * 4 >= object.spec.replicas * 3` depends on one number. A `census` says which numbers an event may
lead to, for any number of replicas, so it is enough to evaluate the invariant for each of them. Like the census, this can only
prove an invariant. An offence is a *suspect*, which `examination` looks for with real steps.
"""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from itertools import islice, product
from math import prod
from operator import ge

from kubeproof.conformance.manifests.model.events import DEFAULT_EVENTS
from kubeproof.conformance.manifests.model.world.world import Scope, World
from kubeproof.conformance.manifests.outcomes import Target, get_target
from kubeproof.conformance.manifests.planning.effort import Effort
from kubeproof.conformance.manifests.search.bounds import Bounds
from kubeproof.conformance.manifests.search.cases import Case, Cases, only_counts
from kubeproof.conformance.manifests.search.census import Census, take_census
from kubeproof.conformance.manifests.search.counters import can_bound_counters, reads_only_counters
from kubeproof.conformance.manifests.search.observation import can_read_merged_views, merge_views
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.invariants.growth import survives_more_pods
from kubeproof.conformance.systems.kubernetes.invariants.offences import find_offences
from kubeproof.conformance.systems.kubernetes.objects.references import Ref

COMBINATIONS_MAX = 100_000
"""So many combinations of the numbers of several workloads are compared with the census."""
CASES_MAX = 2_000
"""An invariant is evaluated for at most so many of them."""


def start_counting(scope: Scope, effort: Effort) -> Counting | None:
    """Return the counting for the invariants of a scope, or None if it does not apply to them."""
    detail = scope.detail
    if not detail or detail.has_reports or not (detail.is_about_pods or reads_only_counters(scope)) or scope.traits.reads_nodes:
        return None
    has_several = len(scope.group.workloads) > 1
    if not all(map(only_counts, scope.invariants)) or (has_several and not all(map(can_read_merged_views, scope.invariants))):
        return None
    census = take_census(scope, effort, is_stepwise=not any(invariant.is_eventual for invariant in scope.invariants))
    if census is None or (
        reads_only_counters(scope) and not all(can_bound_counters(scope, each.tally) for each in census.members)
    ):
        return None
    counting = Counting(scope, census, effort)
    return counting if counting.has_equal_pods() else None


class Counting:
    """The invariants of a scope, with the census of its workloads."""

    def __init__(self, scope: Scope, census: Census, effort: Effort) -> None:
        self.census = census
        self._scope = scope
        self._effort = effort
        self._reads_counters = reads_only_counters(scope)
        self._parts = []
        for member in census.members:
            observed = Scope(scope.cluster, [member.workload], scope.event, scope.invariants, scope.detail)
            self._parts.append(Cases(World(observed, effort, "merged"), member))

    def has_equal_pods(self) -> bool:
        """Return whether no invariant can tell the pods of a workload apart."""
        return all(part.has_equal_pods(invariant) for part in self._parts for invariant in self._scope.invariants)

    def find_suspects(self) -> list[Target] | None:
        """Return the offences that counting does not rule out, or None if it cannot list them."""
        suspects: dict[Target, None] = {}
        for invariant in self._scope.invariants:
            for parts in [[part] for part in self._parts] if invariant.is_per_workload else [self._parts]:
                if (combinations := self._combine(invariant, parts)) is None:
                    return None
                try:
                    suspects |= dict.fromkeys(self._generate_offences(invariant, parts, combinations))
                except InvalidInput:  # The expression fails, but maybe only for a number that never occurs.
                    return None
        return [*suspects]

    def holds_at(self, sizes: Mapping[Ref, int]) -> bool:
        """Return whether the only invariant is proven if some workloads are installed with fewer replicas."""
        scope = self._scope
        [invariant] = scope.invariants
        is_own = invariant.is_per_workload or len(self._parts) == 1
        if is_own and scope.capacity.is_ample and not scope.group.has_shared_budget and scope.stages[-1].name in DEFAULT_EVENTS:
            wanted = [(part, sizes.get(part.bounds.workload.ref, part.bounds.replicas)) for part in self._parts]
            with suppress(InvalidInput):
                return all(self._holds_at(invariant, part, size) for part, size in wanted)
        return False

    def _holds_at(self, invariant: Invariant, part: Cases, size: int) -> bool:
        bounds = part.bounds
        tally = bounds.shrink(size)
        if tally is None or (self._reads_counters and not can_bound_counters(self._scope, tally)):
            return False
        is_monotonic = not self._reads_counters and survives_more_pods(invariant)

        def holds_from(fewest: int) -> bool:
            periods = []
            for period in bounds.list_periods(tally):
                counts = range(max(fewest, period.ready[0]), period.ready[-1] + 1)
                periods.append(period._replace(ready=[counts[0], counts[-1]] if is_monotonic else counts))
            cases = part.list_cases(invariant, periods, tally, is_restored=False)
            return cases is not None and not any(self._evaluate(invariant, [part], [case]) for case in reversed(cases))

        if not bounds.meets_one_fault:
            return holds_from(0)
        taken = max([bounds.count_most(outage, size) for outage in bounds.outages], default=0)
        return holds_from(size - taken) or holds_from(size - bounds.fullest_by_size[size])

    def _combine(self, invariant: Invariant, parts: Sequence[Cases]) -> list[tuple[Case, ...]] | None:
        """Return the cases that some workloads may be in at the same time, or None if there are too many."""
        cases = [listed for part in parts if (listed := self._list_cases(invariant, part))]
        if len(cases) < len(parts) or (len(parts) > 1 and prod(map(len, cases)) > COMBINATIONS_MAX):
            return None
        # The statuses of several workloads may be from different moments, so a shared budget does not bound their sum.
        is_free = self._reads_counters and len(parts) > 1 and self._scope.group.has_shared_budget
        allowed = (each for each in product(*cases) if is_free or self.census.allows(_count_missing(parts, each)))
        if len(parts) == 1:
            return [*allowed]
        first = [*islice(allowed, CASES_MAX + 1)]
        return first if len(first) <= CASES_MAX else None

    def _list_cases(self, invariant: Invariant, part: Cases) -> list[Case] | None:
        bounds = part.bounds
        others = [member for member in self.census.members if member is not bounds]
        # A workload that blocks an upgrade keeps a node cordoned, which the others may need in order to converge.
        may_be_held = bool(others) and bounds.tally.event == "upgrade"
        is_restored = invariant.is_eventual and bounds.is_restored and (not may_be_held or self.census.is_drained)
        periods = bounds.list_periods(bounds.tally)
        if is_restored:
            # One that stalls may keep the deployer from applying the others.
            is_applied = bounds.tally.is_resized and all(member.is_restored for member in others)
            periods = [period._replace(ready=[period.replicas]) for period in (periods[-1:] if is_applied else periods)]
        return part.list_cases(invariant, periods, bounds.tally, is_restored=is_restored)

    def _generate_offences(
        self, invariant: Invariant, parts: Sequence[Cases], combinations: Sequence[Sequence[Case]]
    ) -> Iterator[Target]:
        """Yield the offences that may occur. Only a comparison with another version needs more than one of each offender."""
        length = 3 if self._scope.inventory.problem.is_compared(self._scope.event) else 2
        known: set[object] = set()
        impossible: list[list[int]] = []
        for cases in combinations:
            missing = _count_missing(parts, cases)
            if any(all(map(ge, missing.values(), fewer)) for fewer in impossible):
                continue
            targets = self._evaluate(invariant, parts, cases)
            if all(target[:length] in known for target in targets):
                continue
            if self.census.may_place(missing):
                known.update(target[:length] for target in targets)
                yield from targets
            else:
                impossible.append([*missing.values()])

    def _evaluate(self, invariant: Invariant, parts: Sequence[Cases], cases: Sequence[Case]) -> list[Target]:
        self._effort.spend(sum(case.ready for case in cases))
        view = merge_views([part.build_view(case) for part, case in zip(parts, cases, strict=True)])
        return [*map(get_target, find_offences(invariant, view))]


def _count_missing(parts: Sequence[Cases], cases: Sequence[Case]) -> dict[Bounds, int]:
    return {part.bounds: part.bounds.replicas - case.ready for part, case in zip(parts, cases, strict=True)}
