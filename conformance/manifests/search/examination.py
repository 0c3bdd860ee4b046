"""Decides the properties of one group of workloads under one event, using the cheapest searches that suffice.

An over-approximation has more behaviours than the cluster, so it can only prove a property. What it finds is merely a
*suspect*. A search whose steps are all real then looks for just the suspects, and yields the counterexamples. In order:

1. Counting arguments (`census`, `counting`, `places`), separate searches (`sharing`, `combining`), or a search in which
   similar nodes are *merged*. All over-approximate.
2. A search on the real nodes. If other groups compete for capacity, it is *widened* by the placements that they could force.
   It omits most empty nodes of a large cluster (`model/world/topology.py`).
3. If that widening made a difference, a search of the group *alone*.

When a search exceeds its effort, walks look for the remaining suspects. `tasks` calls `examine` for each task.
"""

from collections.abc import Collection, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from math import inf
from time import process_time

from kubeproof.conformance.manifests.model.causes import decode_cause
from kubeproof.conformance.manifests.model.cluster.workloads import REPLICAS_MAX, ROLLING
from kubeproof.conformance.manifests.model.losses import list_losses
from kubeproof.conformance.manifests.model.properties import OUTAGES, SINGLE_REPLICA, WITH_CAUSES, list_applicable
from kubeproof.conformance.manifests.model.state import Promise
from kubeproof.conformance.manifests.model.world.crowding import Doubts, Mode, NeedsDepth, NeedsNodes
from kubeproof.conformance.manifests.model.world.topology import NeedsSpares
from kubeproof.conformance.manifests.model.world.traits import Reductions
from kubeproof.conformance.manifests.model.world.world import Scope, World, is_subject
from kubeproof.conformance.manifests.outcomes import Counterexample, Loss, Target
from kubeproof.conformance.manifests.planning.effort import Effort, Exhausted
from kubeproof.conformance.manifests.search.census import Census, find_census, has_many_pods
from kubeproof.conformance.manifests.search.combining import combine, split_scope
from kubeproof.conformance.manifests.search.counterexamples import build_counterexample
from kubeproof.conformance.manifests.search.counting import start_counting
from kubeproof.conformance.manifests.search.places import find_bad_placements
from kubeproof.conformance.manifests.search.search import ANY_OFFENDER, Findings, Search
from kubeproof.conformance.manifests.search.sharing import Sharing, find_outages_with_jobs, find_sharing
from kubeproof.conformance.manifests.search.tally import EVICTING
from kubeproof.conformance.manifests.search.walkers import Witness
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.systems.kubernetes.invariants.offences import is_surpassed
from kubeproof.conformance.systems.kubernetes.invariants.simplifications import Simplification
from kubeproof.conformance.systems.kubernetes.objects.references import Ref, make_ref

FIRST_EFFORT = 100_000
"""The effort of a first search, after which random walks get their turn."""
SHORT_EFFORT = FIRST_EFFORT // 8
"""That of the first search and walks of an invariant. Its steps are finer, so that walks reach most offences sooner."""
STOPPED = "the search stopped before it had found all offenders: repair or accept this one to see the others"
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
    """A limit of size that more effort would not lift."""
    states: int = 0
    seconds: float = 0.0
    kept: frozenset[Ref] = frozenset()
    """The Services, shared with other groups, for which this one always has a ready pod."""
    interruption: Gap | None = None
    """The limit of time or memory, or the loss of a worker, that has stopped it."""
    gaps: tuple[Gap, ...] = ()
    """What keeps invariants undecided, whatever the effort."""
    met: frozenset[Simplification] = frozenset()
    """The simplifications that have omitted a step, or on which an invariant's verdict rests."""

    @property
    def is_stopped(self) -> bool:
        """Whether more effort would not help."""
        return bool(self.limit or self.interruption)


def merge_examinations(parts: Sequence[Examination]) -> Examination:
    """Return what several examinations of a scope say together. That of the built-in properties, if any, comes first."""
    limited = next((part for part in parts if part.limit), parts[0])
    return replace(
        parts[0],
        checked=frozenset().union(*[part.checked for part in parts]),
        counterexamples=tuple([example for part in parts for example in part.counterexamples]),
        unfinished=frozenset().union(*[part.unfinished for part in parts]),
        crowded=frozenset().union(*[part.crowded for part in parts]),
        is_entangled=any(part.is_entangled for part in parts),
        limit=limited.limit,
        interruption=next((part.interruption for part in parts if part.interruption), None),
        states=sum(part.states for part in parts),
        seconds=sum(part.seconds for part in parts),
        gaps=tuple([gap for part in parts for gap in part.gaps]),
        met=frozenset().union(*[part.met for part in parts]),
    )


def examine(scope: Scope, units: int, limits: Limits, reductions: Reductions, services: Collection[Ref] = ()) -> Examination:
    """Examine a group, with `units` of effort for each search. With `services`, check only whether these stay available."""
    for workload in scope.group.workloads:
        if workload.is_too_large(scope.stages):
            checked = frozenset(list_applicable(scope))
            limit = f"{workload.ref} has more than {REPLICAS_MAX:,} pods, which is the limit: check it with fewer"
            return Examination(checked, unfinished=checked, limit=limit)
    # Each completion is another state, so only an argument or an early violation can decide such a Job.
    endless = [workload.ref for workload in scope.group.workloads if workload.count_completions() > REPLICAS_MAX]
    if endless:
        units = min(units, SHORT_EFFORT)
    if scope.detail:
        found = _InvariantExaminer(scope, units, limits, reductions).examine()
    else:
        found = _Examiner(scope, units, limits, reductions, services).examine()
    if endless and found.unfinished:
        limit = f"{endless[0]} has more than {REPLICAS_MAX:,} completions, which is the limit: check it with fewer"
        return replace(found, limit=limit)
    return found


def sample(scope: Scope, limits: Limits, reductions: Reductions) -> Examination:
    """Look for violations with a short search and many walks, in a scope that is too large to be searched completely."""
    if any(workload.is_too_large(scope.stages) for workload in scope.group.workloads):
        return examine(scope, FIRST_EFFORT, limits, reductions)
    plain = reductions._replace(merging=False, symmetry=reductions.symmetry and not scope.traits.reads_nodes)
    return _Sampler(scope, FIRST_EFFORT, limits, plain, ()).examine()


def seek(scope: Scope, wanted: Collection[Target], units: int, limits: Limits, reductions: Reductions) -> Examination:
    """Look only for some violations. The properties of those that are neither found nor ruled out are `unfinished`."""
    return _Seeker(scope, wanted, units, limits, reductions).examine()


class _Examiner:
    """Runs the searches of one examination, and tracks what they have ruled out."""

    def __init__(self, scope: Scope, units: int, limits: Limits, reductions: Reductions, services: Collection[Ref]) -> None:
        self._scope = scope
        self._units = units
        self._merged_units = units if scope.inventory.problem.is_further_size else max(units, MERGED_MIN)
        self._reductions = reductions
        self._effort = Effort(limits)
        self._began = process_time()
        self._depth = scope.first_depth
        self._spares = scope.first_spares if reductions.abridging and scope.traits.can_abridge else None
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
        self._argument: Census | Sharing | None = None
        self._witnesses: Sequence[Witness] = ()
        self._futile_walks: list[object] = []
        """What directed walks have been given that found nothing. They take no chances, so they would find nothing again."""

    def examine(self) -> Examination:
        limit = ""
        interruption = None
        try:
            self._search()
        except LimitReached as reached:
            interruption = reached.make_gap()
        self._effort.lift()
        findings = self._real.findings if self._real else Findings()
        paths = findings.paths
        counterexamples: list[Counterexample] = []
        unreported = set()
        for target in self._select_reported(paths):
            assert self._real is not None
            try:
                counterexamples.append(build_counterexample(self._real, self._scope.event, target, paths[target]))
            except LimitReached as reached:
                interruption = reached.make_gap()
                unreported.add(target[0])
        outages = self._list_outages()
        checked = self._list_checked(outages)
        doubts = self._doubts
        if self._suspects is None:
            undecided = checked
        else:
            undecided = checked & {target[0] for target in self._suspects if not findings.include(target)}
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
            counterexamples=tuple(counterexamples),
            outages=tuple(outages),
            losses=() if self._scope.detail else tuple(list_losses(self._scope, self._promises or self._get_promises())),
            unfinished=(frozenset() if is_finished else undecided) | unreported,
            crowded=crowded,
            is_entangled=doubts.is_entangled,
            limit=limit,
            states=sum(search.findings.states for search in self._searches) + (self._sharing.states if self._sharing else 0),
            seconds=process_time() - self._began,
            kept=frozenset() if doubts.is_entangled or doubts.has_untried_victims else frozenset(self._kept),
            interruption=interruption,
            met=frozenset().union(*[search.world.met for search in self._searches]),
        )

    def _select_reported(self, targets: Collection[Target]) -> list[Target]:
        return [*filter(self._is_reported, targets)]

    def _list_outages(self) -> list[Ref]:
        # A search for the suspects alone stops at the last of them, maybe before it comes to an outage.
        complete = [search for search in self._searches if search.findings.is_complete]
        found = [target for search in (complete or self._searches)[-1:] for target in search.findings.paths]
        if self._argument and not complete:
            found = [*self._argument.find_suspects()]
        return [subject for name, subject, *_ in found if name == SINGLE_REPLICA and subject]

    def _get_promises(self) -> list[Promise]:
        return [promise for search in self._searches for promise in search.findings.promises]

    def _is_reported(self, target: Target) -> bool:
        if (self._scope.event, *target[:2], "") in self._scope.inventory.problem.settled:
            return False
        if self._focus:
            return target in self._focus
        name, subject = target[:2]
        return name != SINGLE_REPLICA and not (name == "available" and subject in self._scope.group.shared)

    def _search(self) -> None:
        scope = self._scope
        if self._reductions.bounds and (census := find_census(scope, self._effort)):
            self._adopt(census)
            self._witnesses = census.witnesses
            self._walks_first = True
            if len(census.members) <= 1 or not self._suspects:
                self._search_states(can_merge=False)
                return
            # The other methods are more exact, so they may clear a suspect of several workloads that no walk finds.
            self._search_briefly()
            if not self._suspects or (self._real and self._real.has_found(self._suspects)):
                return
        self._walks_first = self._suspects is not None
        can_merge = not self._focus and self._reductions.merging and scope.traits.can_merge
        changed = sum(bool(workload.count_changes(scope.stages)) for workload in scope.group.workloads)
        if self._reductions.sharing and not (can_merge and changed <= JOINT_MAX):
            self._sharing = find_sharing(scope, self._effort, self._merged_units, self._reductions)
        if self._sharing:
            self._adopt(self._sharing)
            self._walks_first |= len(self._sharing.parts) > JOINT_MAX
            can_merge = can_merge and bool(self._suspects) and self._units > FIRST_EFFORT
        self._search_states(can_merge=can_merge)

    def _search_briefly(self) -> None:
        units = self._units
        self._units = min(units, SHORT_EFFORT)
        self._search_states(can_merge=False)
        self._units = units

    def _search_states(self, *, can_merge: bool) -> None:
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

    def _adopt(self, argument: Census | Sharing) -> None:
        """Take the suspects of an argument. For those that name no cause, add the causes that another version has."""
        self._argument = argument
        suspects = [*argument.find_suspects()]
        for event, name, subject, code in self._scope.inventory.problem.sought:
            cause = decode_cause(code)
            if event == self._scope.event and (name, subject) in suspects and cause and argument.may_hide(cause, subject):
                suspects.append((name, subject, code))
        self._suspect(suspects, [argument.promise])

    def _narrow(self, search: Search) -> None:
        if search.findings.is_complete:
            self._suspect(search.findings.paths, search.findings.promises)

    def _suspect(self, findings: Collection[Target], promises: Collection[Promise]) -> None:
        """Note that nothing but these findings can occur."""
        self._suspects = self._select_reported(findings)
        self._promises = promises
        group = self._scope.group
        for number, service in enumerate(map(make_ref, group.services)):
            is_promised = all(number in promise.services for promise in promises)
            if service in group.shared and is_promised and ("available", service) not in findings:
                self._kept.add(service)

    def _search_in_mode(self, mode: Mode) -> Search:
        """Search the group in one mode. Start again with twice the depth or the spares whenever these do not suffice."""
        if self._walks_first or self._witnesses:  # Such walks expect a violation, and witnesses name nodes.
            self._spares = None
        while True:
            self._effort.allow(inf)
            search = Search(World(self._scope, self._effort, mode, self._reductions, self._depth, self._spares))
            self._searches.append(search)
            try:
                self._run(search, mode)
            except NeedsDepth:
                self._depth *= 2
            except NeedsSpares:
                self._searches.pop()  # The next search visits the same states.
                assert self._spares
                self._spares *= 2
            else:
                return search
            finally:
                is_real = mode == "alone" or (mode == "widened" and not search.world.crowding.doubts.is_crowded)
                self._real = search if is_real else None

    def _run(self, search: Search, mode: Mode) -> None:
        if mode == "merged":  # It is far cheaper than the others, and mostly makes them needless.
            with suppress(Exhausted):
                self._effort.allow(self._merged_units)
                search.search_breadth_first(None)
            return
        if self._walks_first:
            # The first cause that a walk meets may be an old one.
            is_open = any(len(target) == 2 and target[0] in WITH_CAUSES for target in self._suspects or ())
            self._walk_directed(search, self._suspects, takes_all=is_open and self._scope.inventory.problem.tells_causes)
        for units in sorted({min(FIRST_EFFORT, self._units), self._units}):
            with suppress(Exhausted):
                self._effort.allow(units)
                search.search_breadth_first(self._suspects)
            with suppress(Exhausted):
                self._effort.allow(max(units // 8, min(FIRST_EFFORT, units)))
                search.walk(self._suspects)

    def _walk_directed(self, search: Search, wanted: Collection[Target] | None, *, takes_all: bool = False) -> None:
        scope = self._scope
        units = max(self._units, DIRECTED_MIN)
        has_victims = scope.stages[-1].name in EVICTING and bool(self._sharing or scope.group.has_shared_budget)
        walks = units, has_victims, [*self._witnesses]
        if walks in self._futile_walks:
            return
        with suppress(Exhausted):
            self._effort.allow(units)
            search.walk_directed(None if takes_all else wanted)
            search.walk_placed(self._witnesses, wanted)
            if has_victims:
                search.walk_against_each(wanted)
        if not (search.findings.paths or search.has_found(wanted) or scope.capacity.has_rivals):  # Rivals also raise doubts.
            self._futile_walks.append(walks)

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


class _InvariantExaminer(_Examiner):
    """Examines invariants. Unless versions are compared, it stops once it has one offence of each possible offender."""

    def __init__(self, scope: Scope, units: int, limits: Limits, reductions: Reductions) -> None:
        super().__init__(scope, units, limits, reductions, ())
        self._is_compared = scope.inventory.problem.is_compared(scope.event)
        self._walks_first = SHORT_EFFORT < units < FIRST_EFFORT  # Such a search tests a fix, and nobody reads its steps.
        self._states_of_parts = 0
        self._offenders = _list_offenders(scope) if reductions.stopping and not self._is_compared else None

    def examine(self) -> Examination:
        found = super().examine()
        found = replace(found, states=found.states + self._states_of_parts)
        if found.is_stopped or not self._has_all_offenders():
            return found
        stopped = sorted(found.unfinished & {name for name, subject, *_ in self._offenders or () if subject == ANY_OFFENDER})
        crowded = found.crowded if self._doubts.is_entangled or self._doubts.is_starved else frozenset()
        gaps = (Gap(GapKind.STOPPED, STOPPED, tuple(stopped)),) if stopped else ()
        return replace(found, unfinished=frozenset(), crowded=crowded, gaps=gaps)

    def _select_reported(self, targets: Collection[Target]) -> list[Target]:
        """A comparison needs only the furthest miss of each bound."""
        if not self._is_compared:
            return [*targets]
        codes: dict[Target, list[str]] = {}
        for target in targets:
            codes.setdefault(target[:2], []).extend(target[2:])
        return [target for target in targets if not is_surpassed("".join(target[2:]), codes[target[:2]])]

    def _suspect(self, findings: Collection[Target], promises: Collection[Promise]) -> None:
        super()._suspect(findings if self._is_compared else dict.fromkeys([target[:2] for target in findings]), promises)

    def _search(self) -> None:
        can_merge = self._reductions.merging and self._scope.traits.can_merge
        suspects = self._count() if self._reductions.bounds else None
        if suspects is not None and (not suspects or has_many_pods(self._scope)):
            self._suspect(suspects, [Promise()])
            self._walks_first = True
            can_merge = can_merge and bool(suspects) and self._units > FIRST_EFFORT
        elif self._reductions.combining and (parts := split_scope(self._scope)):
            if self._is_decided_soon():
                return
            self._effort.allow(self._merged_units)
            if combined := combine(parts, self._effort, self._reductions):
                suspects, self._states_of_parts = combined
                self._suspect(suspects, [Promise()])
        self._search_states(can_merge=can_merge and self._suspects != [])

    def _count(self) -> list[Target] | None:
        """Return the offences that counting does not rule out, or None if it rules out nothing."""
        if self._scope.traits.reads_nodes:
            placements = find_bad_placements(self._scope, self._effort)
            self._witnesses = placements or ()
            return [] if placements == [] else None
        if (counting := start_counting(self._scope, self._effort)) is None:
            return None
        suspects = counting.find_suspects()
        self._witnesses = counting.census.witnesses
        return suspects

    def _is_decided_soon(self) -> bool:
        """Search for a short while, which refutes most false invariants and gives the shortest counterexamples."""
        self._search_briefly()
        return self._suspects is not None or self._has_all_offenders()

    def _has_all_offenders(self) -> bool:
        return bool(self._real and self._offenders and all(map(self._real.findings.include, self._offenders)))

    def _search_in_mode(self, mode: Mode) -> Search:
        try:
            search = super()._search_in_mode(mode)
        finally:
            if needs_names := any(map(self._may_blame_wrong_node, self._searches[-1:])):
                self._real = None
        if not needs_names:
            return search
        self._reductions = self._reductions._replace(symmetry=False)
        return super()._search_in_mode(mode)

    def _may_blame_wrong_node(self, search: Search) -> bool:
        """Whether an offence may name a node that only stands for all like it. Only a comparison reads the names in a code."""
        if not (self._scope.traits.reads_nodes and search.world.topology.has_symmetry):
            return False
        return any(self._is_compared or (subject and subject.kind == "Node") for _, subject, *_ in search.findings.paths)

    def _run(self, search: Search, mode: Mode) -> None:
        wanted = self._offenders if self._suspects is None else self._suspects
        if mode == "merged":
            with suppress(Exhausted):
                self._effort.allow(self._merged_units)
                search.search_breadth_first(self._offenders)
            return
        if self._walks_first:
            self._walk_directed(search, wanted)
        for units in sorted({min(SHORT_EFFORT, self._units), min(FIRST_EFFORT, self._units), self._units}):
            with suppress(Exhausted):
                self._effort.allow(units)
                search.search_breadth_first(wanted)
                if units <= SHORT_EFFORT and not self._walks_first and _may_name_more(wanted, search.findings):
                    search.search_breadth_first(None)
            if units == SHORT_EFFORT < self._units and not self._walks_first and has_many_pods(self._scope):
                self._walk_directed(search, wanted)  # The effort of the other walks may end before the installation does.
            with suppress(Exhausted):
                self._effort.allow(max(units // 4, min(SHORT_EFFORT, units)))
                search.walk(wanted)


def _may_name_more(wanted: Collection[Target] | None, findings: Findings) -> bool:
    """Whether an invariant that any object may break has named one, so that a little more search may name others."""
    return any(subject and (name, ANY_OFFENDER) in (wanted or ()) for name, subject, *_ in findings.paths)


def _list_offenders(scope: Scope) -> list[Target] | None:
    """Return the violations that decide all invariants of a scope, or None if only a complete search does."""
    offenders: list[Target] = []
    for invariant in scope.invariants:
        subjects = [workload.ref for workload in scope.group.workloads if is_subject(workload, invariant)]
        if subjects and all(kind.name in ROLLING for kind in invariant.subjects):
            offenders += [(invariant.name, subject) for subject in subjects]
        elif invariant.name in scope.inventory.problem.accepted:
            return None
        else:
            offenders.append((invariant.name, ANY_OFFENDER))
    return offenders


class _Seeker(_Examiner):
    """Looks for given violations, with any cause or offence. It counts only for running Jobs, as counts know no orders."""

    def __init__(self, scope: Scope, wanted: Collection[Target], units: int, limits: Limits, reductions: Reductions) -> None:
        if any(subject and subject.kind == "Node" for _, subject, *_ in wanted):
            reductions = reductions._replace(symmetry=False)
        super().__init__(scope, units, limits, reductions, ())
        self._wanted = wanted
        self._suspects = wanted

    def _is_reported(self, target: Target) -> bool:
        return target[:2] in self._wanted

    def _list_checked(self, outages: Collection[Ref]) -> frozenset[str]:  # noqa: ARG002
        return frozenset(target[0] for target in self._wanted)

    def _search(self) -> None:
        scope = self._scope
        if scope.has_late_jobs and self._reductions.sharing:
            outages = find_outages_with_jobs(scope, self._effort, self._merged_units, self._reductions)
            if outages is not None:
                possible = {target[:2] for target in outages}
                self._suspects = [each for each in self._wanted if each in possible or each[0] not in OUTAGES]
        self._search_states(can_merge=bool(self._suspects) and self._reductions.merging and scope.traits.can_merge)

    def _run(self, search: Search, mode: Mode) -> None:
        for units in sorted({min(SHORT_EFFORT, self._units), self._units}):
            with suppress(Exhausted):
                self._effort.allow(units)
                search.search_breadth_first(self._suspects)
            with suppress(Exhausted):
                self._effort.allow(max(units // 4, SHORT_EFFORT))
                if mode == "merged":
                    search.walk_directed(self._suspects)
                else:
                    search.walk(self._suspects)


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
