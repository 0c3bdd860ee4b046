"""Makes the results of `kubeproof prove FILE.py` for a design on the typed store. models/typed_store does the work.

A property holds only if it is proven and could have failed: some run must meet its premise. It is violated only by a run that
was repeated on concrete objects. A further result says whether each decision can be taken.

A part of a property or goal cannot matter, and makes the result unknown, in these cases:

- It reads a field that nothing sets, or compares with a text that nothing writes. A property may still exclude terminating
  objects, or allow a further value of an enumeration.
- It says that an object with some UID still exists, and nothing deletes that kind.
- It is one side of a `|` in the conclusion of a property, and the other side is always enough.
- No run meets the left side of one of its `>>`.
- It is a rule about the object that a request hits, and no run has an object that the rule protects. "Only its own Secrets are
  deleted" needs users who create Secrets.
"""

import time
from collections.abc import Iterator

from msgspec import structs

from kubeproof.conformance.proofs.attempt import Attempt
from kubeproof.conformance.proofs.custom_file import DesignFile
from kubeproof.conformance.proofs.design_goals import GoalResults
from kubeproof.conformance.proofs.design_hazards import HazardResults
from kubeproof.conformance.proofs.design_results import (
    IDLE_ADVICE,
    add_evidence,
    add_favours,
    add_violation,
    name_hypotheses,
    start_attempt,
    start_claim,
)
from kubeproof.conformance.proofs.work import EVERY_ACTION, ProofOptions
from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.run.results.details.proof import STOPS_WRITING, DesignRemedy
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.settings.names import explain_unknown_value
from kubeproof.conformance.workers.interruptions import INTERRUPTIONS, make_gap
from kubeproof.models.logic.counterexamples import ReadersDisagree
from kubeproof.models.logic.specification import Strength
from kubeproof.models.typed_store import story
from kubeproof.models.typed_store.assumptions import list_assumptions, list_further_owners
from kubeproof.models.typed_store.convergence.loops import BRIEF, Loop, find_loop
from kubeproof.models.typed_store.convergence.story import name_decision
from kubeproof.models.typed_store.convergence.verification import Convergence
from kubeproof.models.typed_store.decisions import Actor, Freshness, Guard, Miss, Origin, Property, Step
from kubeproof.models.typed_store.favours import Favour, add_rivals, find_favours, list_rivals, list_unset_fields
from kubeproof.models.typed_store.outline import Outline
from kubeproof.models.typed_store.overtaking import can_be_overtaken, list_survivors
from kubeproof.models.typed_store.proof.induction import share_lemmas
from kubeproof.models.typed_store.proof.queries import Query
from kubeproof.models.typed_store.remedies import Remedy, find_remedy
from kubeproof.models.typed_store.replay import History
from kubeproof.models.typed_store.search.deepening import Goal
from kubeproof.models.typed_store.simplification import simplify
from kubeproof.models.typed_store.terms import describe
from kubeproof.models.typed_store.vacuity import explain_idle_alternative, explain_idle_part, explain_vacuity
from kubeproof.models.typed_store.verification import GLANCE, QUICK, Verification

OPINION_S = 60.0


def prove_design(subject: str, file: DesignFile, wanted: str | None, how: ProofOptions) -> list[Result]:
    """Return a result for each property, or for the one that is `wanted`, and one for the decisions. Raises InvalidInput."""
    design = file.design
    claims = {name: claim for name, claim in (design.properties | design.goals).items() if name not in design.unproven}
    if wanted in design.unproven:
        raise _reject(file, design.goals[wanted].origin, f"--property: {wanted} has proven=False; remove that to prove it")
    if not claims and wanted != STOPS_WRITING:
        advice = "declare a property with `@design.invariant`, or a goal with `@design.goal`"
        if design.unproven:
            advice += " and without proven=False"
        raise _reject(file, design.origin, f"{design.name} has nothing to prove: {advice}")
    if not design.decisions:
        raise _reject(file, design.origin, f"{design.name} has no decision: declare one with `@design.controller`")
    for name in (EVERY_ACTION, STOPS_WRITING) if design.goals else (EVERY_ACTION,):
        if name in claims:
            raise _reject(file, claims[name].origin, f"the name {name} is taken by a built-in check")
    names = [*claims, STOPS_WRITING, EVERY_ACTION]
    if wanted not in (None, *names):
        raise InvalidInput(subject, None, f"--property: {explain_unknown_value(str(wanted), names)}")
    with share_lemmas():
        return [attempt.conclude(subject) for attempt in _DesignProof(file, how).run(wanted)]


def _reject(file: DesignFile, origin: Origin, problem: str) -> InvalidInput:
    place = file.cite(origin)
    return InvalidInput(place.file, place.line, problem)


class _DesignProof:
    """The work on one design, and its results."""

    def __init__(self, file: DesignFile, how: ProofOptions) -> None:
        self._file = file
        self._opinion = how.opinion
        self._advises_on_hazards = how.advises_on_hazards
        self._outline = Outline.of(file.design)
        self._steps = [step for step in self._outline.steps if step.decision in file.design.decisions.values()]
        self._work = Verification(self._outline, self._steps, self._ask_opinion, file.design.hazards)
        self._goals = GoalResults(file, self._outline, self._ask_opinion)
        self._hazards = HazardResults(file, self._outline, how.forbidden, self._ask_opinion)
        self._loop: Loop | None = None
        """One that a design without a goal has. That is no violation, since such a design may omit conditions of its code."""
        self._idle_guards: list[Place] = []
        self._remedies: dict[Property, Remedy | None] = {}
        self._vacuity: dict[Property, str] = {}
        self._idle_alternatives: dict[Property, str] = {}
        self._survivors: list[Property] = []
        self._favours: dict[Property, list[Favour]] = {}
        self._is_unconfirmed = False
        self._stopped_by: Gap | None = None

    def run(self, wanted: str | None) -> list[Attempt]:
        """Decide what can be decided within the limits. Raises InvalidInput."""
        started = time.perf_counter()
        claims = [claim for claim in self._outline.properties if wanted in (None, claim.name)]
        must_converge = bool(self._outline.goals) or (wanted == STOPS_WRITING and not claims)
        try:
            self._require_single_owners()
            self._require_substance()
            self._idle_guards += self._list_idle_guards(must_converge=must_converge or bool(self._file.design.goals))
            # A design that is stuck often has steps that no run takes, and to show that takes much longer than to find the bug.
            self._work.run(insists_on_steps=not must_converge)
            proven = [*filter(self._work.is_proven, self._outline.properties)]
            self._idle_alternatives = {each: explain_idle_alternative(self._work.prover, each, proven, QUICK) for each in proven}
            self._repeat_proofs(proven)
            violated = [claim for claim in claims if claim in self._work.runs]
            runs = [*self._work.runs.values()]
            if must_converge and (violated or wanted not in (EVERY_ACTION, *self._file.design.properties)):
                self._goals.run(runs, proven, self._list_unfavoured(), self._survivors)
            elif wanted is None and not self._file.design.unproven:
                self._loop = find_loop(self._outline, runs, BRIEF)
            self._hazards.run([*violated, *(goal for goal in self._goals.work.stalls if wanted in (None, goal.name))], proven)
            if must_converge and not self._is_stuck() and set(self._steps) - self._work.runs.keys():
                self._work.run()
            for claim in violated:
                self._work.runs[claim] = simplify(self._outline, claim, self._work.runs[claim])
                if self._advises_on_hazards or claim.name not in self._file.design.hazards:
                    self._remedies[claim] = find_remedy(self._outline, claim, self._work.runs[claim], self._is_harmless)
        except INTERRUPTIONS as reason:
            self._stopped_by = make_gap(reason)
        attempts = [*map(self._assess_property, claims)]
        for attempt in self._goals.assess(wanted, self._stopped_by) if must_converge else ():
            if attempt.holds:
                self._add_opinion(attempt)
            attempts.append(attempt)
        needed = {claim.name: favours for claim, favours in self._favours.items()} | self._goals.get_favours()
        unset = [*list_unset_fields(self._outline)]
        add_favours(self._file, attempts, {name: [*favours, *unset] for name, favours in needed.items()})
        for attempt in attempts:
            self._hazards.revise(attempt, self._stopped_by)
        # A violation is a true finding even if some decision is never taken.
        refuted = [claim for claim in self._outline.properties if claim in self._work.runs]
        is_violated = self._is_stuck() or not self._file.design.hazards.keys() >= {claim.name for claim in refuted}
        if wanted == EVERY_ACTION or not is_violated:
            decisions = self._assess_decisions()
            if wanted in (None, EVERY_ACTION) or not decisions.holds:
                attempts.append(decisions)
        attempts[0].seconds = time.perf_counter() - started
        if self._file.design.unproven and wanted is None:
            attempts[0].details.unproven_goals = self._file.design.unproven
        if self._idle_guards:
            attempts[0].details.idle_guards = self._idle_guards
        if self._loop is not None:
            attempts[0].details.endless_decisions = [*map(name_decision, self._loop.decisions)]
        return attempts

    def _is_stuck(self) -> bool:
        """Whether a run does not converge, apart from the declared hazards."""
        work = self._goals.work
        return work.loop is not None or any(goal.name not in self._file.design.hazards for goal in work.stalls)

    def _repeat_proofs(self, proven: list[Property]) -> None:
        """Find the defaults that each proof needs, and whether it survives overtaken removals."""
        favours = find_favours(self._outline, proven, self._ask_opinion)
        rivals = dict(list_rivals(self._outline))
        # Each property is tried with the rivals that it withstands, since it may fall to one of them and overtaking together.
        withstood = {claim: tuple(rivals[each] for each in rivals if each not in favours[claim]) for claim in proven}
        for group in dict.fromkeys(withstood.values()):
            survivors = list_survivors(add_rivals(self._outline, group), proven, self._ask_opinion)
            self._survivors += (claim for claim in survivors if withstood[claim] == group)
        self._favours = favours

    def _list_unfavoured(self) -> list[Property]:
        return [claim for claim, favours in self._favours.items() if not favours]

    def _is_harmless(self, changed: Outline) -> bool:
        """Whether the design with a remedy keeps each proof of a property or goal, and violates no further one."""
        others = [claim for claim in self._outline.properties if claim not in self._work.runs]
        outline = Outline(
            changed.kinds, changed.decisions, [*changed.properties, *others], self._outline.goals, self._outline.watches
        )
        work = Verification(outline, ())
        if others or outline.goals:
            work.prove_properties(QUICK)
        if not all(map(work.is_proven, others)):
            work.search(GLANCE)
        if any(claim in work.runs or (self._work.is_proven(claim) and not work.is_proven(claim)) for claim in others):
            return False
        if not outline.goals:
            return True
        convergence = Convergence(outline)
        convergence.run(proven=[*filter(work.is_proven, outline.properties)])
        return convergence.is_no_worse_than(self._goals.work)

    def _ask_opinion(self, query: Query) -> None:
        if self._opinion is None:
            return
        is_satisfiable = self._opinion(query.write_script(), OPINION_S)
        if is_satisfiable:
            raise ReadersDisagree("the second solver has a model of a query that Z3 has refuted")
        self._is_unconfirmed = self._is_unconfirmed or is_satisfiable is None

    def _require_single_owners(self) -> None:
        for kind, field in list_further_owners(self._outline):
            problem = (
                f"{kind.label}.{field.name} is an owner reference, but the garbage collector of a design follows only `owner=`:"
                f" declare it in that way, or omit its path, and delete the {kind.label} after that owner in a `@design.user`"
            )
            raise _reject(self._file, kind.origins[field], problem)

    def _require_substance(self) -> None:
        for claim in (*self._outline.properties, *self._outline.goals):
            trigger = claim.trigger
            if trigger is not None and not any(map(trigger.matches, self._outline.steps)):
                actors = " or ".join(story.ACTORS[actor] for actor in trigger.actors)
                problem = f"no decision lets {actors} {trigger.verb} a {trigger.kind.label}, so nothing could violate it"
                if Actor.CONTROLLER in trigger.actors:
                    problem += "; add that decision, or remove the property, since `explore` and `check` report any such write"
                raise _reject(self._file, claim.origin, f"{claim.name}: {problem}")
            if self._work.prover.is_trivial(claim):
                raise _reject(self._file, claim.origin, f"{claim.name}: it is true for any objects, so it says nothing")
            self._vacuity[claim] = explain_vacuity(self._outline, self._work.prover, claim)

    def _list_idle_guards(self, *, must_converge: bool) -> Iterator[Place]:
        for step in self._steps:
            for operation in step.recent:
                # Caches are current in the end, so a cached `missing` does affect a goal.
                if isinstance(operation, Miss) and operation.freshness is Freshness.CACHED and not must_converge:
                    reason = f"a cache may lack any {operation.version.kind.label} that exists"
                elif isinstance(operation, Guard) and self._work.prover.is_idle(step, operation):
                    reason = f"`{describe(operation.condition)}` is always true there"
                else:
                    continue
                sentence = f"a guard of {step.decision.name} has no effect, because {reason}"
                yield structs.replace(self._file.cite(operation.origin), what=sentence)

    # ---- results

    def _assess_property(self, claim: Property) -> Attempt:
        attempt = start_claim(self._file, claim)
        if claim in self._work.runs:
            self._refute(attempt, claim, self._work.runs[claim])
        else:
            self._assess_proof(attempt, claim)
        add_evidence(attempt)
        return attempt

    def _refute(self, attempt: Attempt, claim: Property, run: History) -> None:
        details = attempt.details
        add_violation(attempt, self._outline, run, claim)
        if remedy := self._remedies.get(claim):
            outcome = f"no run of up to {remedy.searched} writes violates it" if remedy.searched else "the property is proven"
            details.remedy = DesignRemedy(f"{remedy.advice}; then {outcome}", self._file.cite(remedy.origin))

    def _assess_proof(self, attempt: Attempt, claim: Property) -> None:
        details = attempt.details
        proof = self._work.proofs.get(claim)
        if proof is not None:
            details.obligations = proof.obligations
            details.proved = proof.proved
        if proof is None or not proof.is_complete:
            reason = self._explain_search(claim, "violates it")
            if proof is not None and proof.failure is not None and not self._stopped_by:
                details.picture = [*story.tell_failure(claim, proof.failure)]
                details.places = [*(details.places or ()), self._file.cite(proof.failure.step.write.origin)]
                reason = f"the proof needs a helper invariant, or the property is false; {reason}"
            self._add_gap(attempt, reason)
            return
        if self._stopped_by and claim not in self._favours:
            attempt.add_stop(self._stopped_by)
            return
        attempt.add_success()
        details.strength = Strength.TRUE_STATE.value
        details.rests_on = [helper.name for helper in proof.helpers]
        assumptions = list_assumptions(self._outline, survives_overtaking=self._survives_overtaking(claim))
        details.hypotheses = name_hypotheses([*assumptions, *self._file.assumptions])
        self._add_opinion(attempt)
        premise = min(self._work.list_premises(claim), key=self._work.runs.__contains__)
        if self._vacuity[claim]:
            attempt.add_vacuity(self._vacuity[claim], is_certain=True)
        elif self._work.is_proven(premise):
            reason = f"no run has objects to which the property applies, since `{describe(premise.condition)}` is always true"
            attempt.add_vacuity(reason, is_certain=True)
            details.advice = IDLE_ADVICE
        elif idle := explain_idle_part(self._outline, claim):
            attempt.add_vacuity(idle, is_certain=False)
            details.advice = IDLE_ADVICE
        elif idle := self._idle_alternatives.get(claim, ""):
            attempt.add_vacuity(idle, is_certain=False)
            details.advice = "write `&` if both sides must be true, or else remove this side"
        elif premise not in self._work.runs:
            reason = self._explain_search(premise, "has objects to which it applies")
            attempt.add_vacuity(reason, is_certain=False, stop=self._stopped_by)

    def _add_opinion(self, attempt: Attempt) -> None:
        if self._is_unconfirmed:
            attempt.add_gap(GapKind.UNSETTLED, "the second solver has not decided all steps of the proof")
        elif self._opinion is not None:
            attempt.details.confirmed = attempt.details.proved

    def _survives_overtaking(self, claim: Property) -> bool:
        return claim in self._survivors or not can_be_overtaken(self._outline)

    def _assess_decisions(self) -> Attempt:
        attempt = start_attempt(self._file, EVERY_ACTION, "Every write of every decision succeeds in some run.")
        unseen = [step for step in self._steps if step not in self._work.runs]
        attempt.details.obligations = len(self._steps)
        attempt.details.proved = len(self._steps) - len(unseen)
        if not unseen:
            attempt.add_success()
            return attempt
        attempt.details.places = [self._file.cite(step.write.origin) for step in unseen]
        for step in unseen:
            self._add_gap(attempt, self._explain_unseen(step))
        return attempt

    def _explain_unseen(self, step: Step) -> str:
        request = f"{step.decision.name} {step.write.verb}s a {step.write.kind.label}"
        if self._work.is_proven(step):
            return f"there is no run in which {request}: check its guards, and that something creates what it reads"
        return self._explain_search(step, f"has the write in which {request}")

    def _explain_search(self, goal: Goal, predicate: str) -> str:
        if self._stopped_by:
            return self._stopped_by.reason
        if goal not in self._work.searched:
            return f"no run was found that {predicate}"
        scope = self._work.searched[goal]
        return f"no run of up to {scope.writes} writes, with up to {scope.size} objects of a kind, {predicate}"

    def _add_gap(self, attempt: Attempt, reason: str) -> None:
        attempt.add_open(reason, self._stopped_by)
