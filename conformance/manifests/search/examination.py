"""Decides the properties of one group of workloads under one event, using the cheapest searches that suffice.

An over-approximation has more behaviours than the cluster, so it can only prove a property. What it finds is merely a
*suspect*. A search whose steps are all real then looks for just the suspects, and yields the counterexamples. In order:

1. Counting arguments (`bounds`, `sharing`), or else a search in which similar nodes are *merged*. All over-approximate.
2. A search on the real nodes. If other groups compete for capacity, it is *widened* by the placements that they could force.
3. If that widening made a difference, a search of the group *alone*.

When a search exceeds its effort, walks look for the remaining suspects. `exploration` calls `examine` for each task.
"""

from __future__ import annotations

from collections.abc import Collection
from contextlib import suppress
from dataclasses import dataclass
from math import inf
from time import process_time

from kubeproof.conformance.manifests.causes import decode_cause
from kubeproof.conformance.manifests.cluster.workloads import REPLICAS_MAX
from kubeproof.conformance.manifests.counterexamples import build_counterexample
from kubeproof.conformance.manifests.effort import Effort, Exhausted
from kubeproof.conformance.manifests.losses import list_losses
from kubeproof.conformance.manifests.outcomes import Counterexample, Loss, Target
from kubeproof.conformance.manifests.properties import SINGLE_REPLICA, WITH_CAUSES, list_applicable
from kubeproof.conformance.manifests.search.bounds import Bounds, find_bounds
from kubeproof.conformance.manifests.search.search import Findings, Search
from kubeproof.conformance.manifests.search.sharing import Sharing, find_sharing
from kubeproof.conformance.manifests.state import Promise
from kubeproof.conformance.manifests.world.crowding import Doubts, Mode, NeedsDepth, NeedsNodes
from kubeproof.conformance.manifests.world.traits import Reductions
from kubeproof.conformance.manifests.world.world import Scope, World
from kubeproof.conformance.run.gaps import Gap, GapKind
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.systems.kubernetes.invariants.simplifications import Simplification
from kubeproof.conformance.systems.kubernetes.objects.references import Ref, make_ref

FIRST_EFFORT = 100_000
"""The effort of a first search, after which random walks get their turn."""
MERGED_MIN = 4 * FIRST_EFFORT
"""The least effort that a merged search gets."""
DIRECTED_MIN = 20 * FIRST_EFFORT
"""The least effort that directed walks get. It is enough for 100 pods."""
JOINT_MAX = 2
"""So many workloads can usually be searched together, which gives shorter counterexamples than walks."""


@dataclass(frozen=True)
class Examination:
    """What is known of one group under one event."""

    checked: frozenset[str]
    """The properties that could have failed."""
    counterexamples: tuple[Counterexample, ...] = ()
    outages: tuple[Ref, ...] = ()
    """The Services with a single replica that can lose it."""
    losses: tuple[Loss, ...] = ()
    unfinished: frozenset[str] = frozenset()
    """The properties that more effort might decide."""
    crowded: frozenset[str] = frozenset()
    """The properties that depend on what other groups do."""
    is_entangled: bool = False
    """Whether this group might change what happens to others."""
    limit: str = ""
    """A limit that more effort would not lift."""
    states: int = 0
    seconds: float = 0.0
    kept: frozenset[Ref] = frozenset()
    """The Services, shared with other groups, for which this one always has a ready pod."""
    gap_kind: GapKind = GapKind.LIMIT
    """Why it is unfinished, if it is."""
    gaps: tuple[Gap, ...] = ()
    """What keeps invariants undecided, whatever the effort."""
    met: frozenset[Simplification] = frozenset()
    """The simplifications that have omitted a step, or on which an invariant's verdict rests."""


def examine(scope: Scope, units: int, limits: Limits, reductions: Reductions, services: Collection[Ref] = ()) -> Examination:
    """Examine a group, with `units` of effort for each search. With `services`, check only whether these stay available."""
    for workload in scope.group.workloads:
        if workload.is_too_large(scope.stages):
            checked = frozenset(list_applicable(scope))
            limit = f"{workload.ref} has more than {REPLICAS_MAX:,} pods, which is the limit: check it with fewer"
            return Examination(checked, unfinished=checked, limit=limit)
    return _Examiner(scope, units, limits, reductions, services).examine()


def sample(scope: Scope, limits: Limits, reductions: Reductions) -> Examination:
    """Look for violations with a short search and many walks, in a scope that is too large to be searched completely."""
    if any(workload.is_too_large(scope.stages) for workload in scope.group.workloads):
        return examine(scope, FIRST_EFFORT, limits, reductions)
    return _Sampler(scope, FIRST_EFFORT, limits, reductions._replace(merging=False), ()).examine()


class _Examiner:
    """Runs the searches of one examination, and tracks what they have ruled out."""

    def __init__(self, scope: Scope, units: int, limits: Limits, reductions: Reductions, services: Collection[Ref]) -> None:
        self._scope = scope
        self._units = units
        self._reductions = reductions
        self._effort = Effort(limits)
        self._began = process_time()
        self._depth = scope.first_depth
        self._searches: list[Search] = []
        self._focus: list[Target] = [("available", service) for service in services]
        self._suspects: Collection[Target] | None = self._focus or None
        """The findings that are still possible, or None while nothing has been ruled out."""
        self._promises: Collection[Promise] | None = None
        """Every `Promise` with which a stage can start, or None while these are not all known."""
        self._kept: set[Ref] = set()
        self._real: Search | None = None
        """The latest search, if all its steps are real. Only such a search yields counterexamples."""
        self._walks_first = False
        """Whether the suspects are likely to fail, in a world that is too large to search."""
        self._doubts = Doubts()
        self._sharing: Sharing | None = None

    def examine(self) -> Examination:
        limit = ""
        try:
            self._search()
        except LimitReached as reached:
            limit = str(reached)
        self._effort.lift()
        findings = self._real.findings if self._real else Findings()
        paths = findings.paths
        counterexamples: list[Counterexample] = []
        unreported = set()
        for target in filter(self._is_reported, paths):
            assert self._real is not None
            try:
                counterexamples.append(build_counterexample(self._real, self._scope.event, target, paths[target]))
            except LimitReached:
                limit = limit or "a limit was reached while a counterexample was written"
                unreported.add(target[0])
        outages = self._list_outages()
        checked = self._list_checked(outages)
        doubts = self._doubts
        if self._suspects is None:
            undecided = checked
        else:
            undecided = checked & {target[0] for target in self._suspects if not findings.include(self._generalize(target))}
        is_finished = self._real is not None and self._real.findings.is_complete and self._suspects is not None
        if doubts.has_untried_victims:
            limit = "too many possible victims of a preemption to try each order"
            undecided = checked
            is_finished = False
        crowded: frozenset[str] = frozenset()
        if doubts.is_entangled:
            crowded = checked
        elif doubts.is_crowded:
            crowded = undecided
        if doubts.is_starved:
            # If a pod might find no capacity at all, other groups might also prevent what was found without them.
            crowded |= {found.violation.property for found in counterexamples}
        return Examination(
            checked,
            tuple(counterexamples),
            tuple(outages),
            () if self._scope.detail else tuple(list_losses(self._scope, self._promises or self._get_promises())),
            (frozenset() if is_finished else undecided) | unreported,
            crowded,
            doubts.is_entangled,
            limit,
            sum(search.findings.states for search in self._searches) + (self._sharing.states if self._sharing else 0),
            process_time() - self._began,
            frozenset() if doubts.is_entangled or doubts.has_untried_victims else frozenset(self._kept),
            met=frozenset().union(*[search.world.met for search in self._searches]),
        )

    def _generalize(self, target: Target) -> Target:
        """Return what must be found to decide a suspect. How far an offender misses a bound matters only in a comparison."""
        problem = self._scope.inventory.problem
        return target[:2] if self._scope.detail and problem.old is None and not problem.tells_causes else target

    def _list_outages(self) -> list[Ref]:
        # A search for the suspects alone stops at the last of them, maybe before it comes to an outage.
        complete = [search for search in self._searches if search.findings.is_complete]
        found = [target for search in (complete or self._searches)[-1:] for target in search.findings.paths]
        if self._sharing and not complete:
            found = [*self._sharing.find_suspects()]
        return [subject for name, subject, *_ in found if name == SINGLE_REPLICA and subject]

    def _get_promises(self) -> list[Promise]:
        return [promise for search in self._searches for promise in search.findings.promises]

    def _is_reported(self, target: Target) -> bool:
        if self._focus:
            return target in self._focus
        name, subject = target[:2]
        return name != SINGLE_REPLICA and not (name == "available" and subject in self._scope.group.shared)

    def _search(self) -> None:
        if self._reductions.bounds and (bounds := find_bounds(self._scope, self._effort)):
            self._adopt(bounds)
        self._walks_first = self._suspects is not None
        scope = self._scope
        can_merge = self._suspects is None and self._reductions.merging and scope.traits.can_merge
        changed = sum(bool(workload.count_changes(scope.stages)) for workload in scope.group.workloads)
        if self._reductions.sharing and not (can_merge and changed <= JOINT_MAX):
            self._sharing = find_sharing(scope, self._effort, max(self._units, MERGED_MIN), self._reductions)
        if self._sharing:
            self._adopt(self._sharing)
            self._walks_first |= len(self._sharing.parts) > JOINT_MAX
            can_merge = can_merge and bool(self._suspects) and self._units > FIRST_EFFORT
        if can_merge:
            with suppress(NeedsNodes):
                self._narrow(self._search_in_mode("merged"))
        if self._suspects is not None and not self._suspects:
            return
        has_rivals = self._scope.capacity.has_rivals
        search = self._search_in_mode("widened" if has_rivals else "alone")
        self._doubts = search.world.crowding.doubts
        self._narrow(search)
        if self._doubts.is_crowded and (self._suspects is None or self._suspects):
            self._search_in_mode("alone")

    def _adopt(self, argument: Bounds | Sharing) -> None:
        """Take the suspects of an argument. For those that name no cause, add the causes that another version has."""
        suspects = [*argument.find_suspects()]
        for event, name, subject, code in self._scope.inventory.problem.sought:
            cause = decode_cause(code)
            if event == self._scope.event and (name, subject) in suspects and cause and argument.may_hide(cause):
                suspects.append((name, subject, code))
        self._suspect(suspects, [argument.promise])

    def _narrow(self, search: Search) -> None:
        if search.findings.is_complete:
            self._suspect(search.findings.paths, search.findings.promises)

    def _suspect(self, findings: Collection[Target], promises: Collection[Promise]) -> None:
        """Note that nothing but these findings can occur."""
        self._suspects = [*filter(self._is_reported, findings)]
        self._promises = promises
        group = self._scope.group
        for number, service in enumerate(map(make_ref, group.services)):
            is_promised = all(number in promise.services for promise in promises)
            if service in group.shared and is_promised and ("available", service) not in findings:
                self._kept.add(service)

    def _search_in_mode(self, mode: Mode) -> Search:
        """Search the group in one mode. Start again with twice the depth whenever that turns out to be too small."""
        while True:
            self._effort.allow(inf)
            search = Search(World(self._scope, self._effort, mode, self._reductions, self._depth))
            self._searches.append(search)
            try:
                self._run(search, mode)
            except NeedsDepth:
                self._depth *= 2
            else:
                return search
            finally:
                is_real = mode == "alone" or (mode == "widened" and not search.world.crowding.doubts.is_crowded)
                self._real = search if is_real else None

    def _run(self, search: Search, mode: Mode) -> None:
        if mode == "merged":  # It is far cheaper than the others, and mostly makes them needless.
            with suppress(Exhausted):
                self._effort.allow(max(self._units, MERGED_MIN))
                search.search_breadth_first(None)
            return
        if self._walks_first:
            with suppress(Exhausted):
                self._effort.allow(max(self._units, DIRECTED_MIN))
                # The first cause that a walk meets may be an old one.
                is_open = any(len(target) == 2 and target[0] in WITH_CAUSES for target in self._suspects or ())
                search.walk_directed(None if is_open and self._scope.inventory.problem.tells_causes else self._suspects)
                if self._sharing and self._sharing.evicts:
                    search.walk_against_each(self._suspects)
        for units in sorted({min(FIRST_EFFORT, self._units), self._units}):
            with suppress(Exhausted):
                self._effort.allow(units)
                search.search_breadth_first(self._suspects)
            with suppress(Exhausted):
                self._effort.allow(max(units // 8, min(FIRST_EFFORT, units)))
                search.walk(self._suspects)

    def _list_checked(self, outages: Collection[Ref]) -> frozenset[str]:
        """Return the properties that could have failed.

        Those of Services and budgets count only if one was healthy at the start, or if the search did not get far enough to
        tell.
        """
        checked = {*list_applicable(self._scope)}
        if self._focus:
            checked &= {"available"}
        if self._promises is not None:
            group = self._scope.group
            promised = {make_ref(group.services[number]) for promise in self._promises for number in promise.services}
            singles = {make_ref(group.services[number]) for promise in self._promises for number in promise.single_services}
            if promised <= group.shared - self._kept and singles <= {*outages}:
                checked.discard("available")
            if not any(promise.budgets or promise.carried_budgets for promise in self._promises):
                checked.discard("budget_kept")
        return frozenset(checked)


class _Sampler(_Examiner):
    """Spends most of its effort on walks, and reports one offence of each offender."""

    def _run(self, search: Search, mode: Mode) -> None:  # noqa: ARG002
        with suppress(Exhausted):
            self._effort.allow(self._units // 10)
            search.search_breadth_first(None)
        with suppress(Exhausted):
            self._effort.allow(self._units // 2)
            search.walk(None)
        paths = search.findings.paths
        longest_first = sorted(paths, key=lambda target: -sum(map(len, paths[target])))
        search.findings.paths = {target: paths[target] for target in {each[:2]: each for each in longest_first}.values()}
