"""Finds out what a violation takes: an ordinary order of steps, or a component that is slow.

The shortest counterexample omits every step that it can do without, so it often overtakes a controller for no reason. It is then
replaced by one in an ordinary order (`model/steps/overtaking.py`). If there is none, each overtaken component in turn is the only
one that may be slow, so that the result blames no other. None of these searches lets a status write fail
(`model/steps/skipping.py`).
"""

from collections.abc import Collection
from dataclasses import replace

from kubeproof.conformance.manifests.model.steps.overtaking import PROMPT
from kubeproof.conformance.manifests.model.world.traits import Reductions
from kubeproof.conformance.manifests.model.world.world import Scope
from kubeproof.conformance.manifests.outcomes import Counterexample, Target
from kubeproof.conformance.manifests.search.examination import FIRST_EFFORT, Examination, merge_examinations, seek
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.gaps import Gap
from kubeproof.conformance.systems.kubernetes.objects.references import Ref, make_ref


class Orders:
    """The further searches of a scope, which differ from its first one in the orders that they allow."""

    def __init__(self, scope: Scope, units: int, limits: Limits, reductions: Reductions) -> None:
        self._scope = scope
        self._units = units
        self._limits = limits
        self._reductions = reductions
        self._has_races = bool(scope.group.budgets) and scope.traits.has_races
        self._adds_late_jobs = not scope.detail and scope.traits.has_harmful_jobs
        self._interruption: Gap | None = None

    def add_races(self, found: Examination, services: Collection[Ref]) -> Examination:
        """Add the outages that need the stale status of a budget, or a running Job. With `services`, add only theirs."""
        if not (self._has_races or self._adds_late_jobs):
            return found
        group = self._scope.group
        candidates: list[Target] = [("available", service) for service in services]
        if not services:
            unkept = group.shared - found.kept
            candidates += [("available", ref) for ref in map(make_ref, group.services) if ref not in unkept]
            candidates += [("budget_kept", ref) for ref in map(make_ref, group.budgets)]
        known = {*map(_get_target, found.counterexamples)}
        known |= {(name, ref) for event, name, ref, _ in self._scope.inventory.problem.settled if event == self._scope.event}
        decided = found.checked - found.unfinished
        wanted = [target for target in candidates if target[0] in decided and target not in known]
        if not wanted:
            return found
        raced = self._seek(wanted, frozenset(), self._units)
        # The outage of a shared Service counts only in the joint search of its groups, which follows if none keeps it.
        own = [example for example in raced.counterexamples if services or example.subject not in group.shared]
        return replace(
            found,
            counterexamples=(*found.counterexamples, *own),
            kept=found.kept - {example.subject for example in raced.counterexamples},
            unfinished=found.unfinished | raced.unfinished,
            crowded=found.crowded | raced.crowded,
            is_entangled=found.is_entangled or raced.is_entangled,
            limit=found.limit or raced.limit,
            interruption=found.interruption or raced.interruption,
            states=found.states + raced.states,
            seconds=found.seconds + raced.seconds,
        )

    def prefer_ordinary(self, found: Examination) -> Examination:
        """Give each violation an ordinary order, or else mark it as one that needs a delay."""
        if self._units < FIRST_EFFORT:  # Such a search only tests a fix.
            return found
        by_target: dict[Target, list[Counterexample]] = {}
        for example in found.counterexamples:
            by_target.setdefault(_get_target(example), []).append(example)
        examples = [example for alike in by_target.values() for example in self._reorder(alike)]
        # The verdict depends on the order only if the user accepts delays. That is worth another round with more effort.
        doubtful = {example.violation.property for example in examples if example.overtakings and not example.needs_delay}
        unfinished = doubtful.intersection(self._scope.inventory.problem.accepted_if_slow) - found.crowded
        interruption = found.interruption or self._interruption
        if interruption:  # A faster machine might show other steps.
            unfinished = {example.violation.property for example in examples if example.overtakings}
        return replace(
            found, counterexamples=tuple(examples), unfinished=found.unfinished | unfinished, interruption=interruption
        )

    def _reorder(self, alike: list[Counterexample]) -> list[Counterexample]:
        """Return the counterexamples of one property and object, in the most ordinary order that can be found."""
        if plain := [example for example in alike if not example.overtakings]:
            return self._substitute(alike, plain)
        target = _get_target(alike[0])
        is_decisive = target[0] in self._scope.inventory.problem.accepted_if_slow
        ordinary = self._seek([target], PROMPT, self._units if is_decisive else FIRST_EFFORT)
        if ordinary.counterexamples:
            return self._substitute(alike, ordinary.counterexamples)
        if ordinary.unfinished or ordinary.crowded:
            return alike
        return [replace(self._blame_one(example), needs_delay=True) for example in alike]

    def _substitute(self, alike: list[Counterexample], ordinary: Collection[Counterexample]) -> list[Counterexample]:
        """Return the ordinary counterexamples. A comparison of versions needs all former causes and offences instead."""
        if not self._scope.inventory.problem.tells_causes:
            return [*ordinary]
        by_identity = {example.identity: example for example in ordinary}
        return [by_identity.get(example.identity) or replace(example, overtakings=()) for example in alike]

    def _blame_one(self, example: Counterexample) -> Counterexample:
        """Return a counterexample in which a single component is slow and no request fails, or else the given one."""
        if len(example.overtakings) == 1 and not example.overtakings[0].skips_status:
            return example
        for component in [overtaking.component for overtaking in example.overtakings if overtaking.component in PROMPT]:
            for other in self._seek([_get_target(example)], PROMPT - {component}, FIRST_EFFORT).counterexamples:
                if other.identity == example.identity:
                    return other
        return example

    def _seek(self, wanted: Collection[Target], prompt: frozenset[str], units: int) -> Examination:
        """Look for violations. Those that finished Jobs do not allow are also sought with running ones."""
        parts = []
        if prompt or self._has_races:  # Otherwise this would repeat the first search.
            parts.append(seek(self._make_scope(prompt), wanted, units, self._limits, self._reductions))
            found = {*map(_get_target, parts[0].counterexamples)}
            wanted = [target for target in wanted if target not in found]
        if wanted and self._adds_late_jobs:
            parts.append(seek(self._make_scope(prompt, has_late_jobs=True), wanted, units, self._limits, self._reductions))
        merged = merge_examinations(parts)
        self._interruption = self._interruption or merged.interruption
        return merged

    def _make_scope(self, prompt: frozenset[str], *, has_late_jobs: bool = False) -> Scope:
        given = self._scope
        workloads = given.group.workloads
        return Scope(
            given.cluster,
            workloads,
            given.event,
            given.invariants,
            given.detail,
            prompt=prompt,
            has_stale_budgets=self._has_races,
            has_late_jobs=has_late_jobs,
        )


def _get_target(example: Counterexample) -> Target:
    return example.violation.property, example.subject
