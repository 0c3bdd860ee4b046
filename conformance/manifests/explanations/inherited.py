"""Finds out which violations of a new release the deployed one already has, for `--from` and `--only-new`.

A pull request should not fail for problems that it did not introduce. A violation is *inherited* if the same property fails for
the same object in the same event in the deployed version, and for the same cause (`causes`). Two shortcuts avoid most of the
work: the change is evidently the cause, or nothing that the search has read has changed. For the remaining violations, the
deployed version is explored.

Only a counterexample excuses a violation, and only a finished search shows that it is new. Any other is *undecided*, and is
a gap of its property.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import NamedTuple

from kubeproof.conformance.manifests.model.causes import Reason, decode_cause, is_relaxed
from kubeproof.conformance.manifests.model.cluster.groups import list_claims
from kubeproof.conformance.manifests.model.cluster.obstacles import find_obstacles
from kubeproof.conformance.manifests.model.cluster.workloads import KINDS, Workload, get_pod_template
from kubeproof.conformance.manifests.model.events import applies_change, parse_event
from kubeproof.conformance.manifests.model.world.world import Cluster
from kubeproof.conformance.manifests.outcomes import Counterexample, Identity, Outcome
from kubeproof.conformance.manifests.planning.explorer import Explorer
from kubeproof.conformance.manifests.planning.starts import derive_problem
from kubeproof.conformance.manifests.problem import Change, Problem
from kubeproof.conformance.manifests.review.wiring import WIRING
from kubeproof.conformance.manifests.search.examination import FIRST_EFFORT
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.invariants.offences import CODE_PREFIX, is_no_worse
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref, make_ref

OF_GROUPS = (
    *KINDS,
    "ControllerRevision",
    "Service",
    "PodDisruptionBudget",
    "HorizontalPodAutoscaler",
    "PersistentVolumeClaim",
    "ServiceAccount",
)
"""The kinds whose objects matter only to the groups that have or name them."""


@dataclass(slots=True)
class Inheritance:
    """The violations of a change that are not known to be new."""

    inherited: set[Identity] = field(default_factory=set)
    undecided: set[Identity] = field(default_factory=set)
    stops: dict[Identity, Gap] = field(default_factory=dict)
    """Why the search for an undecided violation has not finished."""

    def add_undecided(self, stops: Mapping[Identity, Gap]) -> None:
        """Record that the searches for some violations have not finished."""
        self.undecided.update(stops)
        self.stops |= stops

    def record(self, identity: Identity, *, is_inherited: bool) -> None:
        """Record whether the deployed version has a violation."""
        self.undecided.discard(identity)
        if is_inherited:
            self.inherited.add(identity)

    def select_doubtful(self, examples: Sequence[Counterexample]) -> list[Counterexample]:
        """Return the undecided violations, except for those that are known to have another, new cause."""
        new = {example.identity for example in examples} - self.inherited - self.undecided
        failing_anyway = {identity.omit_code() for identity in new}
        undecided = [example for example in examples if example.identity in self.undecided]
        return [example for example in undecided if example.identity.omit_code() not in failing_anyway]


def find_inherited(
    problem: Problem, former_change: Change, counterexamples: Sequence[Counterexample], limits: Limits, explorer: Explorer
) -> Inheritance:
    """Compare the violations of a change with those of its deployed version. There a rollout applies that version again."""
    if problem.old is None:
        return Inheritance()
    inheritance = Inheritance(undecided={example.identity for example in counterexamples})
    deployed = problem.select_deployed(former_change)
    comparison = _Comparison(problem, deployed, {*inheritance.undecided})

    def compare(searched: Iterable[tuple[Counterexample, Outcome]]) -> None:
        for example, outcome in searched:
            is_inherited = comparison.is_inherited(example, outcome)
            if not is_inherited and (stop := _explain_undecided(outcome, example)):
                inheritance.add_undecided({example.identity: stop})
            else:
                inheritance.record(example.identity, is_inherited=is_inherited)

    try:
        for example in counterexamples:
            limits.check()
            if comparison.is_caused_by_change(example):
                inheritance.record(example.identity, is_inherited=False)
            elif comparison.is_unchanged(example):
                inheritance.record(example.identity, is_inherited=True)
            elif not comparison.find_predecessors(example):
                inheritance.record(example.identity, is_inherited=False)
        # Most violations are found long before a search could finish.
        for effort in FIRST_EFFORT, None:
            compare(comparison.search_deployed(inheritance.select_doubtful(counterexamples), limits, explorer, effort))
        # A rollout of the deployed version replaces the pods, which may hide what writing its replicas does to those that stay.
        settled = inheritance.inherited | inheritance.undecided
        resets = [each for each in counterexamples if each.identity not in settled and comparison.only_resets(each)]
        inheritance.undecided.update(each.identity for each in resets)
        compare(comparison.search_deployed(resets, limits, explorer, None, keeps_templates=True))
    except LimitReached as limit:
        inheritance.add_undecided(dict.fromkeys(inheritance.undecided, limit.make_gap()))
    return inheritance


def find_stop(gaps: Iterable[Gap]) -> Gap | None:
    """Return the main reason for which a search has not finished. An event that cannot happen needs no search."""
    return max([gap for gap in gaps if gap.kind is not GapKind.UNCHECKED], key=lambda gap: gap.depends_on_runner, default=None)


class _Search(NamedTuple):
    """What the events that one exploration of the deployed version covers have in common."""

    workloads: frozenset[Ref]
    has_current_invariants: bool
    keeps_images: bool


class _Comparison:
    """Compares the cluster before a change, during its rollout, and after it."""

    def __init__(self, problem: Problem, deployed: Problem, found: Collection[Identity]) -> None:
        self._found = found
        self._problem = problem
        self._deployed = deployed

    @cached_property
    def _before(self) -> Cluster:
        return Cluster(self._deployed)

    @cached_property
    def _during(self) -> Cluster:
        return Cluster(self._problem)

    @cached_property
    def _after(self) -> Cluster:
        return Cluster(replace(derive_problem(self._problem, "install", is_at_minimum=False), change=self._problem.change))

    def is_caused_by_change(self, counterexample: Counterexample) -> bool:
        """Return whether the change breaks the objects of a violation in a way that no version has by itself."""
        inventory = self._during.inventory
        is_rerouted = counterexample.subject in (*inventory.reroutings, *inventory.former_selectors)
        if is_rerouted and applies_change(counterexample.event):
            return True
        cause = decode_cause(counterexample.violation.code)
        is_due_to_budgets = cause is not None and cause.reason in (Reason.STRICT_BUDGET, Reason.SEVERAL_BUDGETS)
        if is_due_to_budgets and self._forbids_evictions(counterexample.subject):
            return True
        return any(self._deprives(workload) for workload in inventory.workloads if workload.ref in counterexample.workloads)

    def _deprives(self, workload: Workload) -> bool:
        """Whether the change takes a claim from a workload, or puts a new obstacle in the way of its pods."""
        inventory = self._during.inventory
        missing = [entry for entry in self._problem.change.missing if entry not in self._deployed.change.missing]
        claims = [make_ref(inventory.storage.claims[number].object) for number in list_claims(inventory, workload)]
        if any(removed.reference.target in claims and removed.user in (None, workload.ref) for removed in missing):
            return True
        old_pod = inventory.samples[workload][0]
        new_pod = inventory.samples[workload][-1]
        obstacles = find_obstacles(missing, workload.ref, dict(new_pod.spec))
        return any(obstacles) and obstacles != find_obstacles((), workload.ref, dict(old_pod.spec))

    def _forbids_evictions(self, workload: Ref | None) -> bool:
        """Whether the change blocks every drain of a workload. The deployed version can at most block some, by unready pods."""
        return self._after.relations.allows_eviction(workload) is False and bool(self._before.relations.allows_eviction(workload))

    def is_unchanged(self, counterexample: Counterexample) -> bool:
        """Return whether a search of the deployed version would be the same one. An invariant may read any object."""
        if self._problem.former_choice:
            return False
        if counterexample.violation.code.startswith(CODE_PREFIX) and self._problem.former_invariants is not None:
            return False
        if self._problem.invariants or counterexample.violation.property in WIRING:
            return _list_inputs(self._problem) == _list_inputs(self._deployed)
        return _describe_search(self._before, counterexample) == _describe_search(self._after, counterexample)

    def only_resets(self, counterexample: Counterexample) -> bool:
        """Return whether the change keeps the templates of a violation, and overrides an autoscaler as its base does."""
        if not applies_change(counterexample.event) or self.is_caused_by_change(counterexample):
            return False
        workloads = [each for each in self._during.inventory.workloads if each.ref in counterexample.workloads]
        if not any(each.sets_replicas and each.ref in self._deployed.change.written for each in workloads):
            return False
        return all(get_pod_template(each.versions[0]) == get_pod_template(each.versions[-1]) for each in workloads)

    def find_predecessors(self, counterexample: Counterexample) -> set[Ref]:
        """Return the deployed workloads that may have a violation. One that the change removes may have been renamed."""
        deployed = [workload for workload in self._during.inventory.workloads if workload.installed]
        return {workload.ref for workload in deployed if workload.ref in counterexample.group or not workload.updated}

    def search_deployed(
        self,
        doubtful: Sequence[Counterexample],
        limits: Limits,
        explorer: Explorer,
        effort: int | None,
        *,
        keeps_templates: bool = False,
    ) -> Iterator[tuple[Counterexample, Outcome]]:
        """Explore the events and groups of some violations. Yield each with the outcome of its event.

        A rollout that `keeps_templates` applies the deployed manifests as they are.
        """
        by_event: dict[str, list[Counterexample]] = {}
        for example in doubtful:
            by_event.setdefault(example.event, []).append(example)
        sought = tuple([example.identity for example in doubtful])
        for search, events in self._plan_searches(by_event).items():
            deployed = replace(self._deployed, tells_causes=True, sought=sought, keeps_images=search.keeps_images)
            deployed = replace(deployed, scales_up=any(example.sizes for event in events for example in by_event[event]))
            if keeps_templates:
                deployed = replace(deployed, old=deployed.objects)
            if not search.has_current_invariants:
                deployed = replace(deployed, invariants=self._problem.former_invariants or ())
            deployed = _narrow(deployed, {example.violation.property for event in events for example in by_event[event]})
            for outcome in explorer.explore(deployed, events, limits, only=search.workloads, effort=effort).outcomes:
                for example in by_event[outcome.event]:
                    yield example, outcome

    def _plan_searches(self, by_event: Mapping[str, Sequence[Counterexample]]) -> dict[_Search, list[str]]:
        """Return the explorations that some violations need, each with its events."""
        searches: dict[_Search, list[str]] = {}
        for event, examples in by_event.items():
            workloads = frozenset(ref for example in examples for ref in self.find_predecessors(example))
            # A change may add an invariant and repair its offender. Its rollout still starts with the offence.
            has_current_invariants = self._problem.former_invariants is None or applies_change(event)
            keeps_images = bool(self._problem.invariants) and applies_change(event)
            searches.setdefault(_Search(workloads, has_current_invariants, keeps_images), []).append(event)
        return searches

    def is_inherited(self, example: Counterexample, deployed: Outcome) -> bool:
        """Whether the deployed version has a violation as well, or a stricter form of its cause that the change has removed."""
        identity = example.identity
        # What failed only after an autoscaler had scaled up does not excuse a failure at the usual size.
        comparable = [old for old in deployed.counterexamples if example.sizes or not old.sizes]
        # A violation that was only shown with a slow component does not excuse one in an ordinary order.
        comparable = [old for old in comparable if example.overtakings or not old.overtakings]
        alike = [old.identity for old in comparable if old.identity.omit_code() == identity.omit_code()]
        if is_no_worse(identity.code, [old.code for old in alike]):
            return True
        repaired = [old for old in alike if old not in self._found]
        return any(is_relaxed(example.violation.code, old.code) for old in repaired)


def _list_inputs(problem: Problem) -> object:
    """Return all that a version consists of. The objects do not show the replicas that a rollout writes."""
    return problem.objects, problem.written, problem.change.written, problem.change.resets


def _narrow(problem: Problem, names: Collection[str]) -> Problem:
    """Return a problem without the searches that can find no violation of some properties."""
    invariants = tuple([invariant for invariant in problem.invariants if invariant.name in names])
    has_only_invariants = problem.has_only_invariants or len(invariants) == len(names)
    return replace(problem, invariants=invariants, has_only_invariants=has_only_invariants)


def _explain_undecided(outcome: Outcome, example: Counterexample) -> Gap | None:
    """Return why the deployed version may have a violation that its outcome has not shown. The wiring needs no search."""
    name = example.violation.property
    if name in WIRING or outcome.properties.get(name) is Verdict.HOLDS:
        return None
    # What one invariant cannot read says nothing about the search of another property.
    gaps = [gap for gap in outcome.gaps if gap.kind is not GapKind.UNREAD or gap.properties is None or name in gap.properties]
    if any(old.identity == example.identity and old.overtakings and not old.needs_delay for old in outcome.counterexamples):
        gaps.append(Gap(GapKind.UNSETTLED, "it was only found with a slow component, and the search without one did not finish"))
    return find_stop(gaps)


def _describe_search(cluster: Cluster, counterexample: Counterexample) -> object:
    """Return all that the search for a counterexample has read of a version."""
    inventory = cluster.inventory
    stages = parse_event(counterexample.event)
    groups = [
        group for group in cluster.relations.partition(stages) if any(member.ref in counterexample.group for member in group)
    ]
    workloads = [workload for group in groups for workload in group]
    group = cluster.relations.build_group(workloads, stages)
    claims = [inventory.storage.claims[number].object for workload in workloads for number in list_claims(inventory, workload)]
    refs = {*[workload.ref for workload in workloads], *map(make_ref, (*group.services, *group.budgets, *claims))}
    own = {make_ref(value): value.get("spec") for value in inventory.objects if make_ref(value) in refs}
    scaling = {
        workload.ref: (workload.limits, workload.sets_replicas, workload.reset, len(workload.pods), workload.order)
        for workload in workloads
    }
    annotations = {workload.ref: _get_own_annotations(workload.versions[0]) for workload in workloads}
    environment = _select_environment(inventory.objects, {workload.ref.namespace for workload in workloads})
    return own, scaling, annotations, group.limited, group.shared, environment


def _get_own_annotations(value: Json) -> Json:
    return {name: text for name, text in (value["metadata"].get("annotations") or {}).items() if name.startswith("kubeproof.io/")}


def _select_environment(objects: Iterable[Json], namespaces: Collection[str]) -> dict[Ref, Json]:
    """Return the objects that may matter to any pod of some namespaces, without the labels that charts change in each release."""
    selected = {}
    for value in objects:
        ref = make_ref(value)
        if ref.kind not in OF_GROUPS and ref.namespace in ("", *namespaces):
            selected[ref] = value if not ref.namespace else {name: part for name, part in value.items() if name != "metadata"}
    return selected
