"""Searches for verified fixes of a violation, and formats them as patches.

The `*remedies` modules only guess. `Adviser` applies a guess to the manifests and explores them again, and suggests it only if
the violation disappears and no new one appears. Otherwise the new counterexample yields further remedies, which are tried on
top of the first: two replicas get their budget, and the budget gets its spread constraint.

This is a best-first search over combinations of remedies. It is bounded by a number of states rather than by time, so every
machine gives the same advice.
"""

import json
from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from heapq import heappop, heappush
from itertools import count
from typing import NamedTuple

import yaml
from msgspec import UNSET, structs

from kubeproof.conformance.manifests.explanations.change_remedies import advise_on_change
from kubeproof.conformance.manifests.explanations.dependency_remedies import propose_dependency_remedies
from kubeproof.conformance.manifests.explanations.job_remedies import propose_job_remedies
from kubeproof.conformance.manifests.explanations.narratives import describe_ending, format_ref
from kubeproof.conformance.manifests.explanations.overlaps import mark_overlaps
from kubeproof.conformance.manifests.explanations.patches import (
    Changes,
    derive_container_patch,
    derive_patch,
    describe_unexplored,
    find_overridden,
    restore_containers,
)
from kubeproof.conformance.manifests.explanations.placeholders import Guesses, explain_placeholders
from kubeproof.conformance.manifests.explanations.remedies import BUDGET, SCALED, Remedy, propose_remedies
from kubeproof.conformance.manifests.explanations.traffic_remedies import propose_traffic_remedies
from kubeproof.conformance.manifests.explanations.values import ValuesFinder
from kubeproof.conformance.manifests.model.cluster.inventory import find_autoscaler_limits
from kubeproof.conformance.manifests.model.events import DEFAULT_EVENTS, name_event
from kubeproof.conformance.manifests.outcomes import Counterexample, Outcome
from kubeproof.conformance.manifests.planning.explorer import Explorer
from kubeproof.conformance.manifests.problem import Problem
from kubeproof.conformance.manifests.reading.accepted import ANNOTATION
from kubeproof.conformance.manifests.review.citing import WrittenField, cite
from kubeproof.conformance.manifests.review.traffic import HAZARDS
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.results.details.manifests import Place, Suggestion
from kubeproof.conformance.run.results.gaps import GapKind
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.text.english import format_count
from kubeproof.conformance.systems.kubernetes.inputs.decoding.fields import get_field, walk
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Origin
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import Application
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref, make_ref

SUGGESTIONS_MAX = 2
REMEDIES_MAX = 3
"""A suggestion combines at most this many remedies."""
ATTEMPTS_MAX = 10
"""The number of changes that are explored for one violation."""
SMALL_STATES = 1_000
"""While no event has had more states, the next search needs no workers."""
STATES_MAX = 20_000
"""No further change is explored after this many states. Unlike a time limit, this gives the same advice on every machine."""
ALTERNATIVES_STATES_MAX = 1_000
"""After this many states, one suggestion for each violation has to do."""
STATES_PER_OBJECT = 3
"""Each exploration first admits all objects, which in the dump of a cluster takes longer than the search."""
EFFORT = 200_000
"""The effort for each search of changed manifests, which may have far more states than the original: a few seconds."""
PODS_PER_STATE = 10
"""In the search of an invariant, a state counts once more for each so many pods."""
INVARIANT_ATTEMPTS_MAX = 5
USELESS_RANK = 2
"""What a remedy costs more if an invariant is as false with it as before. All single remedies are then tried first."""
INVARIANT_SHARE = 8
"""The fix of an invariant gets only this part of the states and of the effort, since no remedy is made for its cause."""


class Advice(NamedTuple):
    """The fields of a violation that say what to do about it."""

    suggestions: list[Suggestion]
    """Those that keep the guarantee come first."""
    suggestions_complete: bool | None = None
    """Whether the search for them has ended by itself. None if there was no search."""
    why_no_suggestion: str | None = None


class Adviser:
    """Finds suggestions for the violations of one problem. What it has explored for one serves the others."""

    def __init__(
        self,
        problem: Problem,
        outcomes: Sequence[Outcome],
        limits: Limits,
        explorer: Explorer | None = None,
        finder: ValuesFinder | None = None,
        stand_ins: Collection[Ref] = (),
        application: Application | None = None,
    ) -> None:
        self._application = application
        self._guesses = finder.guesses if finder else Guesses()
        self._finder = finder
        self._stand_ins = stand_ins
        self._problem = problem
        self._limits = limits
        self._explorer = explorer or Explorer()
        self._objects = {make_ref(value): value for value in problem.objects}
        self._asked = {outcome.event: outcome for outcome in outcomes}
        # A user who checks only drains must still learn that a change would block the next rollout.
        self._events = tuple(dict.fromkeys([*self._asked, *DEFAULT_EVENTS]))
        self._outcomes: dict[tuple[str, tuple[Ref, ...], int, str], Outcome] = {}
        self._share = 1
        self._states: Counter[int] = Counter()
        """The states that have been explored, for each share."""

    def suggest(self, counterexample: Counterexample, origins: Mapping[Ref, Origin]) -> Advice:
        """Return what to change, or why nothing was found."""
        if advice := dict.fromkeys(advise_on_change(counterexample, self._problem)):
            return Advice([*map(describe_unexplored, advice)], suggestions_complete=True)
        is_invariant = any(invariant.name == counterexample.violation.property for invariant in self._problem.invariants)
        self._share = INVARIANT_SHARE if is_invariant else 1
        self._explorer.announce(counterexample)
        found: list[Suggestion] = []
        failures: list[str] = []
        try:
            # Even to propose remedies takes long in the dump of a cluster, and only explored ones need no further states.
            if not any(group in (counterexample.group, ()) for _, group, *_ in self._outcomes):
                self._require_states()
            for chosen in self._search_combinations(counterexample, failures):
                found.append(self._build_suggestion(counterexample, chosen, origins))
                found[-1].values = self._find_values(counterexample, _merge_changes(chosen), is_harmless=bool(chosen[-1].objects))
                # The user of a chart needs a change that its values can make, so an alternative is worth more.
                lacks_values = self._finder is not None and not found[-1].values
                enough = STATES_MAX // 2 if lacks_values else ALTERNATIVES_STATES_MAX
                if len(found) == SUGGESTIONS_MAX or self._states[self._share] * self._share > enough:
                    break
        except LimitReached as limit:
            is_complete = False
            reason = f"the search for one was stopped ({limit}); check this workload alone"
        else:
            is_complete = True
            reason = self._explain_none(counterexample, failures)
        found.sort(key=lambda suggestion: (suggestion.causes_overlap, not suggestion.keeps_guarantee, not suggestion.values))
        if found and found[0].causes_overlap:
            found.insert(0, _advise_acceptance(counterexample, self._asked[counterexample.event]))
        return Advice(found, is_complete, None if found else reason)

    def _explain_none(self, counterexample: Counterexample, failures: Sequence[str]) -> str:
        violation = counterexample.violation
        if self._problem.strict:
            for loss in self._asked[counterexample.event].losses:
                if (loss.property, loss.subject) == (violation.property, counterexample.subject):
                    return f"{format_ref(loss.subject)} {loss.reason}"
        if failures:
            return f"{format_count(len(failures), 'change')} tested without success; {failures[0]}"
        cause = next(describe_ending(counterexample), violation.message)
        return f"other replicas, budgets, strategy, spread, priority or capacity would not change this: {cause}"

    def _search_combinations(self, counterexample: Counterexample, failures: list[str]) -> Iterator[tuple[Remedy, ...]]:
        """Yield combinations of remedies that work, the cheapest first. What is wrong with the others is added to `failures`."""
        queue: list[tuple[float, int, tuple[Remedy, ...]]] = []
        order = count()
        tried = {_make_key({})}
        is_invariant = self._share > 1

        def extend(chosen: tuple[Remedy, ...], cause: Counterexample) -> None:
            objects = self._apply(_merge_changes(chosen))
            is_useless = is_invariant and chosen and cause.identity.omit_code() == counterexample.identity.omit_code()
            for remedy in _propose(cause, objects):
                longer = (*chosen, mark_overlaps(remedy, objects))
                if (key := _make_key(_merge_changes(longer))) not in tried:
                    tried.add(key)
                    heappush(queue, (sum(map(_rank, longer)) + (USELESS_RANK if is_useless else 0), next(order), longer))

        extend((), counterexample)
        longest = REMEDIES_MAX
        for attempt in range(INVARIANT_ATTEMPTS_MAX if is_invariant else ATTEMPTS_MAX):
            if not queue:
                return
            chosen = heappop(queue)[2]
            # A last remedy without objects only carries a drawback (`harm` below). Its combination has been explored already.
            verdict = not chosen[-1].objects or self._verify(counterexample, _merge_changes(chosen), is_likely=not attempt)
            if verdict is not True:
                failures.append(f'with "{chosen[-1].what}", {_describe_failure(verdict)}')
            if isinstance(verdict, Counterexample) and verdict.event not in self._asked:
                # It holds in all that the user checks, so it is offered after the others, with what it costs.
                harm = Remedy("", {}, f"in the event {verdict.event}, {verdict.violation.message}")
                heappush(queue, (sum(map(_rank, chosen)) + 1.25, next(order), (*chosen, harm)))
            if verdict is True:
                yield chosen
                # Once something works, only alternatives that are as small are worth their time.
                longest = len(chosen)
                queue[:] = sorted(entry for entry in queue if len(entry[2]) <= longest or not entry[2][-1].objects)
            elif verdict and len(chosen) < longest:
                extend(chosen, verdict)

    def _verify(self, counterexample: Counterexample, changes: Changes, *, is_likely: bool) -> Counterexample | bool:
        """Return True if the changes work, the counterexample that refutes them, or False if that remains unknown."""
        group = _find_affected(counterexample, changes)
        target = counterexample.identity.omit_code()
        others = [event for event in self._events if event != counterexample.event]
        if self._problem.invariants and (again := self._find_again(counterexample, changes)):
            return again
        for event in (counterexample.event, *others):
            try:
                # Events share the work of one exploration, but an unlikely change must first pass its own event.
                after = self._explore_changed(changes, group, event, others if is_likely or event in others else ())
            except InvalidInput:  # the API server rejects the change
                return False
            if event == counterexample.event and _is_excused(counterexample, self._asked[event], after):
                return False
            if not after.counterexamples and Verdict.UNKNOWN not in after.properties.values():
                if event == counterexample.event and not _is_fixed(counterexample, after, changes):
                    return False
                continue
            before = self._asked.get(event) or self._explore_changed({}, group, event)
            tolerated = {found.identity.omit_code() for found in before.counterexamples} - {target}
            if new := next((found for found in after.counterexamples if found.identity.omit_code() not in tolerated), None):
                return new
            if _is_open(after) and (event == counterexample.event or not _is_open(before)):
                return False
        return True

    def _find_again(self, counterexample: Counterexample, changes: Changes) -> Counterexample | None:
        """Return the violation if it remains. It mostly does, so no search that cannot find it is worth its time yet."""
        self._require_states()
        name = counterexample.violation.property
        invariants = tuple([invariant for invariant in self._problem.invariants if invariant.name == name])
        objects = tuple(self._apply(changes).values())
        problem = replace(self._problem, objects=objects, invariants=invariants, has_only_invariants=bool(invariants))
        group = _find_affected(counterexample, changes)
        try:
            found = self._explore(problem, [counterexample.event], group, is_small=True)
        except InvalidInput:
            return None
        [outcome] = found
        weight = 1 + max([len(step.placement.pods) for step in counterexample.steps], default=0) // PODS_PER_STATE
        self._states[self._share] += weight * outcome.states + STATES_PER_OBJECT * len(objects)
        return next(
            (each for each in outcome.counterexamples if each.identity.omit_code() == counterexample.identity.omit_code()), None
        )

    def _explore(self, problem: Problem, events: Sequence[str], group: Collection[Ref], *, is_small: bool) -> Sequence[Outcome]:
        """Return the outcomes of changed manifests. Raises LimitReached, since an interrupted search says nothing of a fix."""
        found = self._explorer.explore(problem, events, self._limits, only=group, effort=EFFORT // self._share, is_small=is_small)
        for outcome in found.outcomes:
            if stop := outcome.interruption:
                self._limits.check()  # This names the limit more briefly.
                raise LimitReached(stop.reason, stop.limit)
        return found.outcomes

    def _require_states(self) -> None:
        """Raise LimitReached if no further change may be explored."""
        self._limits.check()
        if self._states[self._share] >= STATES_MAX // self._share:
            raise LimitReached(f"{STATES_MAX // self._share} states")

    def _explore_changed(self, changes: Changes, group: tuple[Ref, ...], event: str, soon: Sequence[str] = ()) -> Outcome:
        """Return the memoized outcome of an event after some changes. An exploration also covers the events needed `soon`."""
        share = self._share
        key = _make_key(changes), group, share
        if (*key, event) not in self._outcomes:
            self._require_states()
            wanted = [event, *soon] if share == 1 else [event]
            events = [name for name in dict.fromkeys(wanted) if (*key, name) not in self._outcomes]
            problem = replace(self._problem, objects=tuple(self._apply(changes).values()))
            is_small = all(known.states <= SMALL_STATES for known in (*self._asked.values(), *self._outcomes.values()))
            for outcome in self._explore(problem, events, group, is_small=is_small):
                self._outcomes[(*key, outcome.event)] = outcome
                self._states[share] += outcome.states + _count_pods(problem.objects, group)
            self._states[share] += STATES_PER_OBJECT * len(problem.objects)
        return self._outcomes[(*key, event)]

    def _apply(self, changes: Changes) -> dict[Ref, Json]:
        return {ref: value for ref, value in {**self._objects, **changes}.items() if value is not None}

    def _build_suggestion(
        self, counterexample: Counterexample, chosen: Sequence[Remedy], origins: Mapping[Ref, Origin]
    ) -> Suggestion:
        """Return a suggestion as it stands in a result. `patch` is YAML: a document for each changed or new object."""
        drawbacks = [*dict.fromkeys(remedy.drawback for remedy in chosen if remedy.drawback)]
        changes = _merge_changes(chosen)
        documents = [*self._format_patches(changes, origins)]
        events = self._events if chosen[-1].objects else self._asked
        finished = [
            event
            for event in events
            if not _is_open(self._explore_changed(changes, _find_affected(counterexample, changes), event))
        ]
        # Of remedies that differ only in a number, such as the replicas, the last one has replaced the others.
        whats = {remedy.setting or remedy.what: remedy.what for remedy in chosen if remedy.objects}
        return Suggestion(
            what="; and ".join(whats.values()),
            keeps_guarantee=not drawbacks,
            drawback="; ".join(drawbacks) or None,
            patch="---\n".join(documents),
            values=None,
            explored_with=finished,
            causes_overlap=any(remedy.causes_overlap for remedy in chosen),
            place=next(self._cite_changes(changes, origins), UNSET),
        )

    def _cite_changes(self, changes: Changes, origins: Mapping[Ref, Origin]) -> Iterator[Place]:
        """Yield the written fields that get another value."""
        for ref, new in self._leave_replicas_to_autoscalers(changes).items():
            if new is None or ref not in origins:
                continue
            for keys, value in walk(self._objects.get(ref)):
                is_changed = not isinstance(value, dict | list) and get_field(new, keys) != value
                if is_changed and (place := cite(WrittenField(origins[ref], keys), self._application)):
                    yield structs.replace(place, what=format_ref(ref))

    def _find_values(self, counterexample: Counterexample, changes: Changes, *, is_harmless: bool) -> str | None:
        """Return the changes as the chart's values in YAML, if what it renders with them works as well."""
        try:
            found = self._finder.find(changes) if self._finder else None
            if found is None:
                return None
            values, rendered = found
            # A key may reach other workloads, too. Only a new budget may have another name than was planned.
            if len(rendered) > len(changes) or any(ref not in changes and ref.kind != BUDGET for ref in rendered):
                counterexample = replace(counterexample, group=())
            verdict = self._verify(counterexample, rendered, is_likely=True)
            is_elsewhere = isinstance(verdict, Counterexample) and verdict.event not in self._asked
            if verdict is True or (is_elsewhere and not is_harmless):
                return self._format_document(values)
        except LimitReached as limit:
            if limit.make_gap().depends_on_runner:
                raise
        return None

    def _leave_replicas_to_autoscalers(self, changes: Changes) -> Changes:
        """Omit the replicas that follow from an autoscaler's minimum, unless they are written. Each release would reset them."""
        written = {**changes}
        for ref in find_autoscaler_limits(self._objects.values()):
            if (new := changes.get(ref)) and "replicas" in new["spec"] and ref not in self._problem.change.written:
                written[ref] = new | {"spec": new["spec"] | {"replicas": self._objects[ref]["spec"]["replicas"]}}
        return written

    def _format_patches(self, changes: Changes, origins: Mapping[Ref, Origin]) -> Iterator[str]:
        for ref, new in self._leave_replicas_to_autoscalers(changes).items():
            old = self._objects.get(ref)
            if ref.kind == "Node" or new == old:  # no manifest makes a machine
                continue
            metadata = {"name": ref.name} | ({} if ref.namespace in ("", "default") else {"namespace": ref.namespace})
            head = {"apiVersion": (new or old or {})["apiVersion"], "kind": ref.kind, "metadata": metadata}
            origin = origins.get(ref)
            if old and origin and ref not in self._stand_ins:  # The explored object may have been converted.
                head["apiVersion"] = WrittenField(origin, ("apiVersion",)).value or head["apiVersion"]
            where = str(origin or format_ref(ref))
            bodies: list[tuple[list[str], Json]]
            if new is None:
                bodies = [([f"delete {where}"], {"$patch": "delete"})]
            elif old is None:
                bodies = [(["a new object"], {name: value for name, value in new.items() if name not in head})]
            # Custom kinds have no strategic merge.
            elif ref not in self._stand_ins and (containers := derive_container_patch(old, new)):
                bodies = [(_direct_patch(containers, where, origin, ", by the container's name (--type strategic)"), containers)]
                if rest := derive_patch(old, restore_containers(old, new)):
                    bodies.append((_direct_patch(rest, where, origin), rest))
            else:
                patch = derive_patch(old, new)
                bodies = [(_direct_patch(patch, where, origin), patch)]
            for comments, body in bodies:
                yield self._format_document(head | body, comments)

    def _format_document(self, document: Json, comments: Sequence[str] = ()) -> str:
        # Through JSON, shared values become copies, for which YAML needs no anchors.
        masked = self._guesses.mask(json.loads(json.dumps(document)))
        lines = [" ".join(comment.split()) for comment in (*comments, *explain_placeholders(masked))]
        # YAML allows only printable characters even in a comment, and the name of a file may have any bytes.
        heading = "".join(f"# {''.join(each if each.isprintable() else '?' for each in line)}\n" for line in lines)
        # The metadata only names the object, so it gets one line.
        return heading + "".join(
            yaml.safe_dump({key: value}, sort_keys=False, default_flow_style=None if key == "metadata" else False)
            for key, value in masked.items()
        )


def _direct_patch(patch: Json, where: str, origin: Origin | None, manner: str = "") -> list[str]:
    """Return the comments that say where a patch belongs. That is not the object's file if kustomize overrides its fields."""
    if origin and origin.kustomized:
        written, rendered, (file, line) = origin.kustomized
        if overridden := [*find_overridden(patch, json.loads(written), json.loads(rendered))]:
            differences = [_describe_override(path, before, after, where) for path, before, after in overridden]
            return [*differences, f"so change {file}:{line}, or an overlay or patch that it uses, to render this{manner}"]
    return [f"merge into {where}{manner}"]


def _describe_override(path: str, written: object, rendered: object, where: str) -> str:
    """Say how a field is overridden. Only numbers are quoted, since other values may be confidential."""
    if written is None:
        return f"{path} is absent from {where}, but is set when rendered"
    if rendered is None:
        return f"{path} is set in {where}, but is absent when rendered"
    if type(written) is int and type(rendered) is int:
        return f"{path} is {written} in {where}, but {rendered} when rendered"
    return f"{path} has one value in {where}, but another when rendered"


def _propose(counterexample: Counterexample, objects: Mapping[Ref, Json]) -> Iterator[Remedy]:
    if counterexample.violation.property in HAZARDS:
        yield from propose_traffic_remedies(counterexample, objects)
        return
    yield from propose_job_remedies(counterexample, objects)
    yield from propose_dependency_remedies(counterexample, objects)
    yield from propose_remedies(counterexample, objects)


def _advise_acceptance(counterexample: Counterexample, outcome: Outcome) -> Suggestion:
    """Return the advice that precedes fixes which all make pods overlap. A user who has prevented that mostly had a reason."""
    workload = (counterexample.workloads or counterexample.group)[0]
    related = [each for each in (*outcome.counterexamples, counterexample) if each.workloads == counterexample.workloads]
    names = dict.fromkeys(each.violation.property for each in related)
    lines = r"\n".join(f"{name} on {name_event(outcome.event)}: REASON" for name in names)
    return Suggestion(f'if the pods of {format_ref(workload)} must not overlap, annotate it with `{ANNOTATION}: "{lines}"`')


def _describe_failure(verdict: Counterexample | bool) -> str:
    if isinstance(verdict, Counterexample):
        return f"{verdict.violation.message} in the event {verdict.event}"
    return "the property is not shown to hold"


def _find_affected(counterexample: Counterexample, changes: Changes) -> tuple[Ref, ...]:
    """Return the workloads to explore again. An empty tuple stands for all, which an object without a namespace may affect."""
    return counterexample.group if all(ref.namespace for ref in changes) else ()


def _count_pods(objects: Sequence[Json], group: Collection[Ref]) -> int:
    """Return the most replicas of the explored workloads. Counting them needs no states, but takes as long as one for each."""
    limits = find_autoscaler_limits(objects)
    specs = {make_ref(value): value["spec"] for value in objects if value["kind"] in SCALED}
    return sum(limits[ref][1] if ref in limits else spec["replicas"] for ref, spec in specs.items() if not group or ref in group)


def _is_open(outcome: Outcome) -> bool:
    """Whether a property is undecided. One whose search has stopped at its first offender is not."""
    return any(gap.kind is not GapKind.STOPPED for gap in outcome.gaps)


def _is_fixed(counterexample: Counterexample, outcome: Outcome, changes: Changes) -> bool:
    """Whether the property really holds now, rather than no longer being checked, as when no pod gets ready any more.

    It may drop out if a spread constraint has become a preference, or if the pods no longer wait for others.
    """
    violation = counterexample.violation
    if violation.property == "pods_ready" or (violation.property, counterexample.event) == ("rollout_ends", "install"):
        return True
    return violation.property in outcome.checked or (violation.property == "spread_kept" and counterexample.subject in changes)


def _is_excused(counterexample: Counterexample, before: Outcome, after: Outcome) -> bool:
    """Return whether a change has only made the violation unavoidable, as a fourth replica in three zones does."""
    violation = counterexample.violation
    new = [(loss.property, loss.subject) for loss in after.losses if loss not in before.losses]
    return (violation.property, counterexample.subject) in new


def _rank(remedy: Remedy) -> float:
    """Return the cost of a remedy. Editing a manifest is cheaper than adding a node, and both beat weakening a guarantee."""
    if remedy.causes_overlap:
        return 2.75
    if remedy.drawback:
        return 2.5
    adds_node = any(ref.kind == "Node" for ref in remedy.objects)
    return 1.5 if adds_node else 1.0


def _merge_changes(chosen: Sequence[Remedy]) -> dict[Ref, Json | None]:
    return {ref: value for remedy in chosen for ref, value in remedy.objects.items()}


def _make_key(changes: Changes) -> str:
    return json.dumps(sorted(changes.items(), key=lambda change: change[0]), sort_keys=True)
