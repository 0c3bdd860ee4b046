"""The entry point of `kubeproof prove FILE.py`: proves or refutes the properties of a user's specification.

Such a specification may be wrong, unfinished or vacuous, and a failed induction does not say which. So a property holds only if
the prover says so, and is violated only if a bounded search finds a run from an initial state; for liveness that is a lasso, a
run that ends in a fair loop. Otherwise we try to infer the missing invariants. If that fails, too, the verdict is `unknown`,
with the counterexample to induction.

"Controls" are the checks against vacuity, for example that every action is enabled in some reachable state. A proof is also
tested: if a short search refutes what was proven, the prover has a bug, and the command ends with an internal error.
"""

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import filterfalse, groupby, product
from math import inf

from msgspec import UNSET

from kubeproof.conformance.proofs import narration
from kubeproof.conformance.proofs.attempt import Attempt
from kubeproof.conformance.proofs.custom_file import (
    DesignFile,
    SpecificationFile,
    import_declaration,
    import_specification,
    is_file_name,
)
from kubeproof.conformance.proofs.design import prove_design
from kubeproof.conformance.proofs.design_results import name_hypotheses
from kubeproof.conformance.proofs.effort import prove_in_rounds
from kubeproof.conformance.proofs.limits import apply_limits
from kubeproof.conformance.proofs.mutants import check_mutants, check_shipped_mutants
from kubeproof.conformance.proofs.needs import examine_needs
from kubeproof.conformance.proofs.prove import attempt_proofs, check_controls, make_proof_details, prove
from kubeproof.conformance.proofs.work import (
    ASSUMPTIONS,
    EVERY_ACTION,
    NO_OUTCOME,
    SOLVER,
    WITNESS_S,
    Control,
    ProofOptions,
    list_controls,
)
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import report_gap
from kubeproof.conformance.run.results.details.base import Details
from kubeproof.conformance.run.results.details.evidence import Evidence, EvidenceDetails
from kubeproof.conformance.run.results.details.proof import MutantDetails
from kubeproof.conformance.run.results.gaps import Gap, GapKind, Limit
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.names import explain_unknown_value
from kubeproof.conformance.workers.executor import InProcess
from kubeproof.conformance.workers.interruptions import INTERRUPTIONS, make_gap
from kubeproof.models import catalogue
from kubeproof.models.logic.budgets import Meter
from kubeproof.models.logic.counterexamples import Counterexample, InSmallUniverses, ReadersDisagree
from kubeproof.models.logic.deadline import limit_time
from kubeproof.models.logic.fair_runs import search_lasso
from kubeproof.models.logic.hypotheses import Hypothesis
from kubeproof.models.logic.lassos import Lasso
from kubeproof.models.logic.mistakes import Mistake, find_unwritten, require_elements, require_substance, require_well_formed
from kubeproof.models.logic.obligations import AXIOM, names_below, names_for, obligation
from kubeproof.models.logic.pictures import describe_lasso
from kubeproof.models.logic.premises import deny_premises
from kubeproof.models.logic.reachable import NeverTaken, Searches, ViolatingRun, find_violation
from kubeproof.models.logic.satisfiable import Run
from kubeproof.models.logic.satisfiable import run as run_script
from kubeproof.models.logic.source import SourceWriter
from kubeproof.models.logic.specification import Mutant, Property, Specification
from kubeproof.models.logic.strengthening import strengthen
from kubeproof.models.logic.teeth import Breaker, Change, ChangeOutcome
from kubeproof.models.logic.theorems import Part, Theorem
from kubeproof.models.logic.unbounded import Status
from kubeproof.models.logic.unrolling import list_sizes
from kubeproof.models.logic.variants import bind_guards
from kubeproof.models.logic.z3_terms import use_new_context

# Seconds of work. Most bugs are shallow, so short searches come before the work that a bug would make futile.
GLANCE_S = 0.3
SHORT_SEARCH_S = 1.5
STRENGTHEN_S = 60.0
LONG_SEARCH_S = 45.0
LASSO_S = 30.0
INDUCTION_S = 10.0
RECHECK_S = 0.6
NEVER = "(never) "
"""Precedes the name of an action, in the name of the property that it is never taken."""
NO_MUTANT = (
    "there is no mutant (a deliberately broken variant of the specification) to check, because none is declared and no action has"
    " a guard that could be removed: add a guard with `do.require`, or prove it without mutants"
)


class _BudgetSpent(Exception):
    """Raised when strengthening has spent its budget."""


def prove_all(
    names: Sequence[str], wanted: str | None, how: ProofOptions, limits: Limits, aliases: Sequence[str] = ()
) -> Iterator[Result]:
    """Prove specifications that ship and those of files, in the order given. The time limit is for each input."""
    reported: set[str] = set()

    def prove_batch(batch: list[str], effort: int, limits: Limits) -> list[Result]:
        if is_file_name(batch[0]):
            return prove_file(batch[0], wanted, replace(how, effort=effort), limits)
        # Several specifications may rest on the same link.
        results = [result for result in prove(batch, wanted, how, limits, aliases) if result.subject not in reported]
        reported.update(result.subject for result in results)
        return results

    # A property is looked up in all shipped specifications together, and only the one that has it costs time.
    return prove_in_rounds(prove_batch, _split_inputs(names, together=wanted is not None or not limits.has_time_limit), limits)


def check_all_mutants(names: Sequence[str], how: ProofOptions, limits: Limits, wanted: Sequence[str] = ()) -> Iterator[Result]:
    """Check the mutants of specifications that ship and of those of files, in the order given."""
    for batch in _split_inputs(names, together=not limits.has_time_limit):
        if is_file_name(batch[0]):
            results = iter(_check_mutants_of_file(batch[0], how, limits.restart(), wanted))
        else:
            results = check_shipped_mutants(batch, how, limits.restart(), wanted)
        if not wanted:
            subject = " ".join(batch)
            yield next(results, report_gap(subject, "mutant", Gap(GapKind.UNCHECKED, f"{subject}: {NO_MUTANT}")))
        yield from results


def _split_inputs(names: Sequence[str], *, together: bool) -> Iterator[list[str]]:
    """Yield the names that are worked on at a time. Shipped specifications share obligations, so they are faster `together`.

    The whole catalogue, which is the default, is one input.
    """
    for are_files, group in groupby(names, is_file_name):
        batch = list(group)
        if not are_files and (together or batch == list(catalogue.NAMES)):
            yield batch
        else:
            yield from ([name] for name in batch)


def prove_file(name: str, wanted: str | None, how: ProofOptions, limits: Limits) -> list[Result]:
    """Return a result for each property and control of FILE.py[:NAME], or for the property `wanted`; or one for a mistake."""
    try:
        with apply_limits(limits), import_declaration(name) as file, use_new_context():
            if isinstance(file, DesignFile):
                return prove_design(name, file, wanted, how)
            return _prove_specification(name, file, wanted, _isolate(how), limits)
    except INTERRUPTIONS as reason:
        return [report_gap(name, "proof", make_gap(reason), make_proof_details(name, 0, 0))]
    except InvalidInput as error:
        return [error.make_result(name, "proof", make_proof_details(name, 0, 0) | _locate_error(error))]


def _prove_specification(
    name: str, file: SpecificationFile, wanted: str | None, how: ProofOptions, limits: Limits
) -> list[Result]:
    proof = _Proof(name, file, how, limits)
    results = proof.run(wanted)
    if completed := _complete_hypotheses(file.spec, proof.list_unproven()):
        proof = _Proof(name, file._replace(spec=completed), how, limits)
        results = proof.run(wanted)
    if proof.is_cut_short:
        limits.ask_for_more()  # effort.py answers with a further round.
    return results


def _complete_hypotheses(spec: Specification, unproven: Collection[str]) -> Specification | None:
    """Let the unproven invariants without a source inherit the assumed hypotheses that have `guards`, if they lack any.

    Files that name their guards in that way have `assumes` only on what they promise.
    """
    named = tuple(each for each in spec.list_named_hypotheses() if each.unmet and each.guards and each in spec.mechanisms)
    lacking = {each.name for each in spec.invariants() if each.name in unproven and not each.source and not each.hypotheses}
    if not named or not lacking:
        return None
    completed = replace(spec, properties={}, lemmas={})
    for name, claim in spec.properties.items():
        inherits = (*completed.list_inherited(claim.using or ()), *(named if name in lacking else ()))
        completed.properties[name] = replace(claim, inherits=inherits)
    for name, lemma in spec.lemmas.items():
        completed.lemmas[name] = replace(lemma, inherits=completed.list_inherited(lemma.using))
    return completed


def _check_mutants_of_file(name: str, how: ProofOptions, limits: Limits, wanted: Sequence[str]) -> list[Result]:
    try:
        with apply_limits(limits), import_specification(name) as file:
            spec = _prepare(file.spec)
            how = _isolate(how)
            return [*check_mutants({spec.name: spec}, how, limits, wanted, unproven=_find_unproven(spec, how, limits))]
    except INTERRUPTIONS as reason:
        details = MutantDetails(name, expected=Verdict.HOLDS, obligations=0, proved=0, spec=name, solver=SOLVER)
        return [report_gap(name, "mutant", make_gap(reason), details)]
    except InvalidInput as error:
        details = MutantDetails(name, expected=Verdict.HOLDS, obligations=0, proved=0, spec=name, solver=SOLVER)
        return [error.make_result(name, "mutant", details | _locate_error(error))]


def _find_unproven(spec: Specification, how: ProofOptions, limits: Limits) -> Gap | None:
    """Return a gap if the properties of a file are not inductive as they stand. Raises INTERRUPTIONS."""
    interruptions: list[Exception] = []
    how = replace(how, on_interruption=interruptions.append)
    attempts = attempt_proofs({spec.name: spec}, None, how, limits, with_controls=False)
    names = [attempt.name for _, attempt in attempts if attempt.name in spec.properties and not attempt.holds]
    if not names:
        return None
    if interruptions:
        raise interruptions[0]
    advice = "run `prove` without --mutants, and paste the helper invariants that it finds"
    return Gap(GapKind.UNSETTLED, f"the file's own invariants do not prove {names[0]}, even without a mutation: {advice}")


def _isolate(how: ProofOptions) -> ProofOptions:
    """Use nothing of other work. Hints and earlier runs are kept by a name, which a file may share with what ships."""
    return replace(how, hints={}, update_hints=False, resumes=False, keeps=False, isolates=True)


def _locate_error(error: InvalidInput) -> EvidenceDetails:
    file, line, problem = error.args
    return EvidenceDetails(line=line, evidence=[Evidence(file, line, problem)] if line else [])


def _prepare(spec: Specification) -> Specification:
    """Give every property a source, since the prover reports only those that have one.

    The user's functions for pictures are removed: if one raised in a worker, its line would be lost.
    """
    claims = {name: replace(each, source=each.source or "the specification") for name, each in spec.properties.items()}
    theorems = {name: replace(each, source=each.source or "the specification") for name, each in spec.theorems.items()}
    return replace(spec, properties=claims, theorems=theorems, universes=tuple(list_sizes(spec)), pictures={})


def _omit(spec: Specification, names: Collection[str]) -> Specification:
    """Return the specification without these properties, so that no proof assumes them."""

    def keep(using: Iterable[str]) -> tuple[str, ...]:
        return tuple(name for name in using if name not in names)

    properties = {name: replace(each, using=each.using and keep(each.using)) for name, each in spec.properties.items()}
    lemmas = {name: replace(each, using=keep(each.using)) for name, each in spec.lemmas.items()}
    return replace(spec, properties={name: properties[name] for name in keep(properties)}, lemmas=lemmas)


class _Proof:
    """The work on one file.

    That an action is never enabled, or a premise never true, is treated as one more property, which should be violated.
    """

    def __init__(self, subject: str, file: SpecificationFile, how: ProofOptions, limits: Limits) -> None:
        self._subject = subject
        self._file = file
        self._spec = file.spec
        self._interruptions: list[Exception] = []
        self._how = replace(how, on_interruption=self._interruptions.append)
        self._limits = limits
        actions = file.spec.select_for(None).actions
        self._nevers = {NEVER + name: NeverTaken.of(NEVER + name, action) for name, action in actions.items()}
        self._premises = {name: [*deny_premises(file.spec, each)] for name, each in file.spec.properties.items()}
        self._forbidden = {name: mutant for name, mutant in file.spec.mutants.items() if mutant.forbidden}
        self._search = Searches(file.spec, limits.check)
        self._violations: dict[str, ViolatingRun] = {}
        self._lassos: dict[str, Lasso] = {}
        self._attempts: dict[str, Attempt] = {}
        """The best attempt of the prover at each property and theorem."""
        self._controls: dict[Control, Attempt] = {}
        self._outcomes: dict[str, ChangeOutcome] = {}
        """The outcome of each run that must be impossible."""
        self._doubts: dict[str, str] = {}
        """Why the proof of a property or theorem would say nothing."""
        self._inductions: dict[str, Counterexample | None] = {}
        """The counterexample to induction of each property that all searches have left open."""
        self._stopped_by: Gap | None = None
        self._taken = {*file.spec.properties}
        """The names of its properties, and of the invariants that were found."""
        self.is_cut_short = False
        """Whether a search has ended at a budget that more effort would raise."""

    def list_unproven(self) -> list[str]:
        """Return the properties that `run` has not proven, although it had the time."""
        return [] if self._stopped_by else [*filterfalse(self._is_proven, self._spec.properties)]

    def run(self, wanted: str | None) -> list[Result]:
        """Decide what can be decided within the limits. Raises Mistake."""
        controls = [*list_controls(self._spec)]
        names = [*self._spec.properties, *self._spec.theorems, *(control.name for control in controls), *self._forbidden]
        if wanted is not None and wanted not in names:
            raise InvalidInput(self._subject, None, f"--property: {explain_unknown_value(wanted, names)}")
        try:
            self._decide()
        except INTERRUPTIONS as reason:
            self._interruptions.append(reason)
            self._stopped_by = make_gap(reason)
        except TimeoutError as spent:
            self._stopped_by = Gap(GapKind.LIMIT, str(spent), limit=Limit.SIZE)
        # A witness may have the name of a property, so these are lists.
        claims = [self._assess_property(each, is_alone=wanted is not None) for each in self._spec.properties.values()]
        claims += map(self._assess_theorem, self._spec.theorems.values())
        for claim in claims:
            if claim.holds and self._file.assumptions:
                claim.details.hypotheses = [*(claim.details.hypotheses or ()), *name_hypotheses(self._file.assumptions)]
        claims.sort(key=lambda claim: claim.holds and any(each.unmet for each in claim.details.hypotheses or ()))
        checks = [(name, self._assess_forbidden(mutant).conclude(self._subject)) for name, mutant in self._forbidden.items()]
        if not self._has_violation() or any(control.name == wanted for control in controls):
            checks += [(control.name, self._conclude_control(control)) for control in controls]
        shown = [claim.conclude(self._subject) for claim in claims if wanted in (None, claim.name)]
        # A property that is asked for alone still must not pass vacuously.
        return shown + [result for name, result in checks if wanted in (None, name) or result.verdict is not Verdict.HOLDS]

    def _decide(self) -> None:
        """Do the work. All that casts doubt on a proof comes before it, so that a limit cannot leave it out."""
        require_substance(self._spec)
        require_elements(self._spec)
        self._find_violations(GLANCE_S)
        self._find_doubts()
        self._attempts = self._prove(_omit(self._spec, self._violations), self._how)
        self._raise_interruption()
        self._replay_witnesses()
        self._find_violations(SHORT_SEARCH_S)
        self._search.deepen()
        self._find_violations(SHORT_SEARCH_S)
        with suppress(TimeoutError, _BudgetSpent):
            self._strengthen()
        self._find_lassos(SHORT_SEARCH_S)
        self._controls = check_controls(_prepare(self._omit_refuted()), self._how, self._limits)
        self._raise_interruption()
        self._recheck()
        self._find_violations(LONG_SEARCH_S * self._how.effort)
        meter = Meter()
        self._find_lassos(LASSO_S * self._how.effort)
        self.is_cut_short |= meter.spent_s > LASSO_S * self._how.effort
        for name, target in self._list_open().items():
            self.is_cut_short |= not self._search.select_for(target).is_finished
            if name in self._spec.properties:
                self._inductions[name] = self._find_failed_induction(target)
        with suppress(*INTERRUPTIONS, TimeoutError):
            self._examine_needs()

    def _examine_needs(self) -> None:
        def prove_without(spec: Specification, false: Collection[str]) -> list[str]:
            return [name for name, attempt in self._prove_here(_omit(spec, false)).items() if attempt.holds]

        spec = _omit(self._spec, self._violations)
        claims: list[Property | Theorem] = [
            *spec.properties.values(),
            *(each for each in spec.theorems.values() if each.is_claim),
        ]
        proven = [claim for claim in claims if self._is_proven(claim.name)]
        for name, need in examine_needs(spec, proven, prove_without, self._limits):
            details = self._attempts[name].details
            details.needs = [*(details.needs or ()), need]

    def _list_switched_on(self, claim: Property | Theorem) -> tuple[Hypothesis, ...]:
        """Return the hypotheses that select the variant of a claim."""
        return tuple(each for each in self._spec.mechanisms if each.unmet and each in claim.hypotheses)

    def _group_open(self) -> dict[tuple[Hypothesis, ...], list[Property]]:
        groups: dict[tuple[Hypothesis, ...], list[Property]] = {}
        for target in self._list_open().values():
            groups.setdefault(self._list_switched_on(target), []).append(target)
        return groups

    def _omit_refuted(self) -> Specification:
        theorems = {name: each for name, each in self._spec.theorems.items() if name not in self._lassos}
        witnesses = {name: each for name, each in self._spec.witnesses.items() if each.theorem not in self._lassos}
        return replace(_omit(self._spec, self._violations), theorems=theorems, witnesses=witnesses)

    def _find_doubts(self) -> None:
        for name, claim in self._spec.properties.items():
            if relation := find_unwritten(self._spec, claim):
                self._doubts[name] = f"{relation.name} is never true: it starts empty, and no action adds to it"
        breaker = Breaker({self._spec.name: self._spec})
        for name, mutant in self._forbidden.items():
            self._outcomes[name] = breaker(Change(self._spec.name, name))
            if not self._assess_forbidden(mutant).holds:
                self._doubts[mutant.breaks] = f"its formula may say less than its sentence: see {name}"
        for lemma in self._spec.theorems.values():
            if lemma.part is not None and (doubt := self._check_part(lemma.part)):
                self._doubts |= {name: doubt for name, each in self._spec.theorems.items() if lemma.part in each.parts}

    def _check_part(self, part: Part) -> str | None:
        """Treat a specification that a theorem relies on like a file of its own, and return what does not hold of it."""
        inner = self._file._replace(spec=bind_guards(part.spec))
        try:
            require_well_formed(part.spec)
            proof = _Proof(part.spec.name, inner, self._how, self._limits)
            results = proof.run(part.theorem.name)
        except Mistake as mistake:
            raise inner.explain(mistake) from None
        proof._raise_interruption()
        self.is_cut_short |= proof.is_cut_short
        failed = [result for result in results if result.verdict is not Verdict.HOLDS]
        return f"it relies on {failed[-1].subject}, which is {failed[-1].verdict}: {failed[-1].message}" if failed else None

    def _replay_witnesses(self) -> None:
        """Search the declared runs, which may be longer than any that the search finds."""
        for witness in self._spec.witnesses.values():
            for targets in self._group_open().values():
                variant = self._spec.select_for(targets[0])
                if run := run_script(variant, witness.script, witness.reaches, WITNESS_S):
                    for length, target in product(range(len(run.steps) + 1), targets):
                        if violation := find_violation(variant, Run(run.initial, run.steps[:length]), target):
                            self._violations.setdefault(target.name, violation)

    def _recheck(self) -> None:
        """Raise ReadersDisagree if a run with few elements, which the evaluator has replayed, refutes what was proven."""
        proven = [each for name, each in self._spec.properties.items() if self._is_proven(name)]
        for violation in Searches(self._spec, self._limits.check).find(lambda: proven, RECHECK_S):
            raise ReadersDisagree(f"{violation.target.name} was proven, but is false: {narration.summarize(violation)}")
        for name, theorem in self._spec.theorems.items():
            if theorem.is_claim and self._is_proven(name):
                lasso = search_lasso(self._spec, theorem, RECHECK_S, self._limits.check)
                if lasso is not None:
                    raise ReadersDisagree(f"{name} was proven, but is false: {narration.summarize_lasso(theorem, lasso)}")

    def _has_violation(self) -> bool:
        """Whether a property is violated, which is a true finding even if some action is never enabled."""
        return bool(self._lassos) or not self._violations.keys().isdisjoint(self._spec.properties)

    def _is_proven(self, name: str) -> bool:
        return name in self._attempts and self._attempts[name].holds

    def _list_open(self) -> dict[str, Property]:
        """Return the properties that are neither proven nor violated."""
        targets = dict(self._spec.properties)
        if not self._has_violation():
            targets |= self._nevers
        for name, premises in self._premises.items():
            if name not in self._violations and name not in self._doubts:
                targets |= {premise.name: premise for premise in premises}
        decided = {*self._violations, *filter(self._is_proven, targets)}
        return {name: each for name, each in targets.items() if name not in decided}

    def _find_violations(self, budget_s: float) -> None:
        for violation in self._search.find(lambda: [*self._list_open().values()], budget_s):
            self._violations[violation.target.name] = violation

    def _find_lassos(self, budget_s: float) -> None:
        for name, theorem in self._spec.theorems.items():
            if theorem.is_claim and not self._is_proven(name) and name not in self._lassos:
                lasso = search_lasso(self._spec, theorem, budget_s, self._limits.check)
                if lasso is not None:
                    self._lassos[name] = lasso

    def _prove(self, spec: Specification, how: ProofOptions) -> dict[str, Attempt]:
        self._limits.check()
        attempts = attempt_proofs({spec.name: _prepare(spec)}, None, how, self._limits, with_controls=False)
        return {attempt.name: attempt for _, attempt in attempts}

    def _prove_here(self, spec: Specification) -> dict[str, Attempt]:
        """Prove without workers, whose work would count for no budget."""
        attempts = self._prove(spec, replace(self._how, executor=InProcess(), isolates=False))
        self._raise_interruption()
        return attempts

    def _raise_interruption(self) -> None:
        """End the work if a task has no outcome. Later steps would take it for one that has failed."""
        if self._interruptions:
            raise self._interruptions[0]

    def _strengthen(self) -> None:
        """Guess invariants that make the undecided properties inductive, and prove each guess.

        Raises TimeoutError and _BudgetSpent.
        """
        meter = Meter()

        def check_budget() -> float:
            if meter.spent_s >= STRENGTHEN_S * self._how.effort:
                self.is_cut_short = True
                raise _BudgetSpent
            return inf

        def check_limits() -> None:
            self._limits.check()
            check_budget()

        with limit_time(check_budget):
            for hypotheses, targets in self._group_open().items():
                self._strengthen_under(hypotheses, targets, check_limits)

    def _strengthen_under(
        self, hypotheses: tuple[Hypothesis, ...], targets: Sequence[Property], check_limits: Callable[[], None]
    ) -> None:
        """Guess in the variant of some hypotheses. What is found needs them all, so it counts only for the claims of these."""
        own = {target.name: target for target in targets}
        spec = _omit(self._spec, self._violations).select_for(targets[0])
        assumed = (*self._spec.list_hypotheses(), *hypotheses)
        spec = replace(spec, properties=spec.properties | own, witnesses={}, hypotheses=assumed)

        def is_open(name: str) -> bool:
            return name in own and name in self._list_open()

        for guess in strengthen(spec, is_open, check_limits, self._taken):
            self._confirm(guess, [each for name, each in guess.properties.items() if name not in spec.properties], hypotheses)
            if not any(map(is_open, own)):
                return

    def _confirm(self, guess: Specification, clauses: list[Property], hypotheses: tuple[Hypothesis, ...]) -> None:
        """Prove a guess for any number of elements. Raises Mistake if that proves an action to be never enabled."""
        attempts = self._prove_here(guess)
        source = SourceWriter(self._spec, self._file.namespace).write([replace(each, assumes=hypotheses) for each in clauses])
        self._taken.update(clause.name for clause in clauses)
        claims: dict[str, Property | Theorem] = {**self._list_open(), **self._spec.theorems}
        for name in filterfalse(self._is_proven, claims):
            if name not in attempts or not attempts[name].holds or self._list_switched_on(claims[name]) != hypotheses:
                continue
            if name in self._nevers:
                problem = "its guards hold in no reachable state, so the proof says nothing about it"
                raise Mistake(f"action {name.removeprefix(NEVER)}", problem)
            attempt = self._attempts[name] = attempts[name]
            if clauses:
                names = ", ".join(clause.name for clause in clauses)
                attempt.remark = f"proven with the help of invariants that kubeproof has found: {names}"
                attempt.details.strengthening = source

    def _resume_attempt(self, target: Property | Theorem) -> Attempt:
        """Return a copy of the prover's attempt, which the caller completes. A failed induction refutes nothing."""
        attempt = (self._attempts.get(target.name) or self._make_unfinished(target.name)).doubt_findings()
        attempt.details.sentence = target.sentence
        attempt.details.source = target.source
        attempt.details.counterexample = None
        attempt.details.places = [self._file.cite(f"property {target.name}")]
        return attempt

    def _assess_property(self, target: Property, *, is_alone: bool) -> Attempt:
        attempt = self._resume_attempt(target)
        if violation := self._violations.get(target.name):
            lines = narration.narrate_run(self._spec, violation.run)
            self._refute(attempt, narration.summarize(violation), lines, violation.run)
            narration.add_story(attempt.details, self._spec, violation)
        elif attempt.holds:
            self._add_doubt(attempt, self._doubt_premises(target))
        else:
            self._explain_unproven(target, attempt, is_alone=is_alone)
        return attempt

    def _doubt_premises(self, target: Property) -> str:
        for premise in self._premises[target.name]:
            if self._is_proven(premise.name):
                return f"its premise is never true: {premise.sentence}"
            if premise.name not in self._violations:
                return f"found no run that makes its premise true: {premise.sentence}; {self._explain_search(target)}"
        return ""

    def _explain_search(self, target: Property | None = None) -> str:
        if self._stopped_by:
            return self._stopped_by.reason
        return f"searched {self._search.select_for(target).describe()}; give a longer run with `sometimes`"

    def _add_doubt(self, attempt: Attempt, other_doubt: str) -> None:
        if doubt := self._doubts.get(attempt.name) or other_doubt:
            attempt.add_vacuity(doubt, is_certain=False, stop=None if attempt.name in self._doubts else self._stopped_by)
            self._add_evidence(attempt)

    def _add_evidence(self, attempt: Attempt, lines: Sequence[str] = (), run: Run | None = None) -> None:
        """Add the property's line in the file, and a run as text and as a table."""
        file, line = self._file.locate(f"property {attempt.name}")
        details = attempt.details
        details.line = line
        details.evidence = [Evidence(file, line, attempt.name), *(Evidence(None, None, text) for text in lines)]
        details.picture = [*lines]
        if run is not None:
            details.states = narration.tabulate(self._spec, run)
            actions = dict.fromkeys(step.action for step in run.steps)
            details.places = [*(details.places or ()), *(self._file.cite(f"action {name}") for name in actions)]

    def _assess_theorem(self, theorem: Theorem) -> Attempt:
        attempt = self._resume_attempt(theorem)
        attempt.details.liveness = True
        if lasso := self._lassos.get(theorem.name):
            attempt.details.loop = len(lasso.run.steps) - lasso.stem
            lines = describe_lasso(self._spec, theorem, lasso)
            self._refute(attempt, narration.summarize_lasso(theorem, lasso), lines, lasso.run)
        elif attempt.holds:
            self._add_doubt(attempt, self._assess_control(Control(self._spec.name, ASSUMPTIONS)).explain())
        elif self._stopped_by and self._stopped_by.reason not in attempt.explain():
            attempt.add_stop(self._stopped_by)
        return attempt

    def _refute(self, attempt: Attempt, message: str, lines: list[str], run: Run) -> None:
        attempt.account.gaps.clear()  # The run settles what the prover has left open.
        attempt.details.advice = UNSET  # It was about the proof.
        attempt.add_finding(message)
        attempt.details.counterexample = str(narration.save_run(self._spec, attempt.name, run, self._lassos.get(attempt.name)))
        attempt.details.steps = len(run.steps)
        self._add_evidence(attempt, lines, run)

    def _explain_unproven(self, target: Property, attempt: Attempt, *, is_alone: bool) -> None:
        if self._stopped_by and target.name not in self._inductions:
            attempt.account.gaps.clear()  # Helper invariants might have repaired what the prover has left open.
            attempt.details.picture = []
            attempt.add_stop(self._stopped_by)
            return
        searched = f"no run violates it within {self._search.select_for(target).describe()}"
        found = self._inductions[target.name]
        if found is None and self._attempts.get(target.name, attempt).lacks_facts:
            advice = "declare larger universes, or state what the solver lacks, such as a finite sort or a bound for each element"
            attempt.add_gap(GapKind.UNSETTLED, f"no small state shows why: {advice}; {searched}")
            return
        if found is None:
            attempt.add_gap(GapKind.UNSETTLED, searched)
            return
        failed = found.obligation
        if failed.target == target.name:
            advice = "if the state below is unreachable, add an invariant that excludes it; otherwise the property is false"
            message = f"not inductive ({failed.name}): {advice}; {searched}"
        else:
            message = f"its proof assumes {failed.target}, which is not proven ({failed.name}); {searched}"
        attempt.account.gaps.clear()  # This says the same as the prover, and more.
        attempt.add_gap(GapKind.UNSETTLED, message)
        has_own_result = failed.target != target.name and failed.target in self._spec.properties and not is_alone
        if has_own_result:
            self._add_evidence(attempt)
        else:
            self._add_evidence(attempt, narration.narrate_induction(self._spec, found), narration.convert_to_run(found))

    def _find_failed_induction(self, target: Property) -> Counterexample | None:
        """Return a small counterexample to induction, for the property itself or else for one that its proof assumes."""
        spec = _omit(self._spec, self._violations)
        target = spec.properties[target.name]
        obligations = [obligation(spec, name) for name in dict.fromkeys((*names_for(spec, target), *names_below(spec, target)))]
        universes = InSmallUniverses(spec, list_sizes(spec))
        for each in obligations:
            if not each.is_hypothesis and each.action != AXIOM:
                with suppress(TimeoutError):
                    if found := universes.search([each], INDUCTION_S):
                        return found
        return None

    def _assess_actions(self) -> Attempt:
        """Check that every action is enabled in some reachable state."""
        unseen = [name.removeprefix(NEVER) for name in self._nevers if name not in self._violations]
        details = make_proof_details(self._spec.name, len(self._nevers), len(self._nevers) - len(unseen))
        details.sentence = "Every action is enabled in some reachable state."
        attempt = Attempt(EVERY_ACTION, details)
        if unseen:
            attempt.add_open(f"found no run that enables {', '.join(unseen)}: {self._explain_search()}", self._stopped_by)
        else:
            attempt.add_success()
        return attempt

    def _assess_control(self, control: Control) -> Attempt:
        if control == Control(self._spec.name, EVERY_ACTION):
            return self._assess_actions()
        attempt = self._controls.get(control) or self._make_unfinished(control.name)
        # More elements may satisfy the assumptions.
        return attempt if control.is_witness else attempt.doubt_findings()

    def _conclude_control(self, control: Control) -> Result:
        """Return the result of a control. A witness without a run is a mistake in the file."""
        attempt = self._assess_control(control)
        if not attempt.account.findings:
            return attempt.conclude(self._subject)
        error = self._file.explain(Mistake(f"witness {control.name}", attempt.explain()))
        details = attempt.details | Details(properties={}, not_judged={control.name: str(error)})
        return error.make_result(f"{self._subject} {control.name}", "proof", details, seconds=attempt.seconds)

    def _assess_forbidden(self, mutant: Mutant) -> Attempt:
        """Check a `never`: the specification has no such run, and its mutant has one that breaks the formula."""
        outcome = self._outcomes.get(mutant.name)
        if outcome is None:
            return self._make_unfinished(mutant.name)
        is_mutated = bool(mutant.without or mutant.actions or mutant.axioms)
        is_impossible = outcome.status is (Status.REFUTED if is_mutated else Status.PROVED)
        details = make_proof_details(self._spec.name, 1, int(is_impossible))
        details.sentence = f"Impossible: {mutant.sentence}"
        attempt = Attempt(mutant.name, details, outcome.seconds)
        if is_impossible:
            attempt.add_success()
            return attempt
        file, details.line = self._file.locate(f"mutant {mutant.name}")
        details.evidence = [Evidence(file, details.line, mutant.name)]
        details.places = [self._file.cite(f"mutant {mutant.name}")]
        details.picture = [*outcome.picture]
        if outcome.is_allowed:
            attempt.add_finding(f"{mutant.sentence} {outcome.problem}")
        else:
            attempt.add_gap(GapKind.UNSETTLED, outcome.problem or "the solver has spent its budget")
        return attempt

    def _make_unfinished(self, name: str) -> Attempt:
        attempt = Attempt(name, make_proof_details(self._spec.name, 0, 0))
        attempt.add_stop(self._stopped_by or NO_OUTCOME)
        return attempt
