"""The entry point of `kubeproof prove FILE.py`: proves or refutes the properties of a user's specification.

Such a specification may be wrong, unfinished or vacuous, and a failed induction does not say which. So a property holds only if
the prover says so, and is violated only if a bounded search finds a run from an initial state; for liveness that is a lasso, a
run that ends in a fair loop. Otherwise we try to infer the missing invariants. If that fails, too, the verdict is `unknown`,
with the counterexample to induction.

"Controls" are the checks against vacuity, for example that every action is enabled in some reachable state.
"""

from __future__ import annotations

import time
from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import suppress
from copy import copy
from dataclasses import replace
from itertools import filterfalse, groupby

from kubeproof.conformance.proofs import narration
from kubeproof.conformance.proofs.custom_file import SpecificationFile, import_specification, is_file_name
from kubeproof.conformance.proofs.mutants import check_mutants, check_shipped_mutants
from kubeproof.conformance.proofs.prove import make_proof_details, prove, prove_loaded
from kubeproof.conformance.proofs.work import ASSUMPTIONS, EVERY_ACTION, SOLVER, ProofOptions, list_controls
from kubeproof.conformance.run.details.evidence import Evidence, EvidenceDetails
from kubeproof.conformance.run.details.proof import MutantDetails, ProofDetails
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.names import explain_unknown_value
from kubeproof.conformance.run.properties import set_only_property
from kubeproof.conformance.run.verdict import InvalidInput, Result, Verdict
from kubeproof.models.logic.counterexamples import Counterexample, InSmallUniverses
from kubeproof.models.logic.fair_runs import search_lasso
from kubeproof.models.logic.lassos import Lasso
from kubeproof.models.logic.mistakes import Mistake, require_substance
from kubeproof.models.logic.obligations import AXIOM, names_below, names_for, obligation
from kubeproof.models.logic.pictures import describe_lasso
from kubeproof.models.logic.reachable import NeverTaken, Search, Violation
from kubeproof.models.logic.rewriting import free_variables
from kubeproof.models.logic.satisfiable import Run
from kubeproof.models.logic.source import SourceWriter
from kubeproof.models.logic.specification import Property, Specification
from kubeproof.models.logic.strengthening import strengthen
from kubeproof.models.logic.theorems import Theorem
from kubeproof.models.logic.unrolling import list_sizes

# Processor times. Most bugs are shallow, so short searches come before the work that a bug would make futile.
GLANCE_S = 0.3
SHORT_SEARCH_S = 1.5
STRENGTHEN_S = 30.0
LONG_SEARCH_S = 30.0
LASSO_S = 15.0
INDUCTION_S = 10.0
NEVER = "never "
"""Precedes the name of an action, in the name of the property that it is never taken."""


def prove_all(
    names: Sequence[str], wanted: str | None, how: ProofOptions, limits: Limits, aliases: Sequence[str] = ()
) -> Iterator[Result]:
    """Prove specifications that ship and those of files, in the order given."""
    for are_files, group in groupby(names, is_file_name):
        if are_files:
            yield from (result for name in group for result in prove_file(name, wanted, how, limits))
        else:
            yield from prove([*group], wanted, how, limits, aliases)


def check_all_mutants(names: Sequence[str], how: ProofOptions, limits: Limits) -> Iterator[Result]:
    """Check the mutants of specifications that ship and of those of files, in the order given."""
    for are_files, group in groupby(names, is_file_name):
        if are_files:
            yield from (result for name in group for result in _check_mutants_of_file(name, how, limits))
        else:
            yield from check_shipped_mutants([*group], how, limits)


def prove_file(name: str, wanted: str | None, how: ProofOptions, limits: Limits) -> list[Result]:
    """Return a result for each property and control of FILE.py[:NAME], or for the property `wanted`; or one for a mistake."""
    try:
        with import_specification(name) as file:
            return _Proof(name, file, _disable_caches(how), limits).run(wanted)
    except InvalidInput as error:
        return [
            Result(
                name, "proof", Verdict.INVALID, message=str(error), details=make_proof_details(name, 0, 0) | _locate_error(error)
            )
        ]


def _check_mutants_of_file(name: str, how: ProofOptions, limits: Limits) -> list[Result]:
    try:
        with import_specification(name) as file:
            return [*check_mutants({file.spec.name: _prepare(file.spec)}, _disable_caches(how), limits)]
    except InvalidInput as error:
        details = MutantDetails(name, Verdict.HOLDS, obligations=0, proved=0, spec=name, solver=SOLVER)
        return [Result(name, "mutant", Verdict.INVALID, message=str(error), details=details | _locate_error(error))]


def _disable_caches(how: ProofOptions) -> ProofOptions:
    """Hints and interrupted runs are kept by the name of a specification, which a file may share with one that ships."""
    return replace(how, hints={}, update_hints=False, resumes=False)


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
    """The work on one file. That an action is never enabled is treated as one more property, which should be violated."""

    def __init__(self, subject: str, file: SpecificationFile, how: ProofOptions, limits: Limits) -> None:
        self._subject = subject
        self._file = file
        self._spec = file.spec
        self._how = how
        self._limits = limits
        self._nevers = {NEVER + name: NeverTaken.of(NEVER + name, action) for name, action in file.spec.actions.items()}
        self._search = Search(file.spec, limits.check)
        self._violations: dict[str, Violation] = {}
        self._lassos: dict[str, Lasso] = {}
        self._attempts: dict[str, Result] = {}
        """The best result of the prover for each property, theorem and control."""
        self._stopped_by = ""

    def run(self, wanted: str | None) -> list[Result]:
        """Decide what can be decided within the limits. Raises Mistake."""
        names = [*self._spec.properties, *self._spec.theorems, *(control.name for control in list_controls(self._spec))]
        if wanted is not None and wanted not in names:
            raise InvalidInput(self._subject, None, f"--property: {explain_unknown_value(wanted, names)}")
        try:
            require_substance(self._spec)
            self._find_violations(GLANCE_S)
            self._attempts = self._prove(_omit(self._spec, self._violations))
            self._find_violations(SHORT_SEARCH_S)
            with suppress(TimeoutError):
                self._strengthen()
            self._find_violations(LONG_SEARCH_S)
            self._find_lassos()
        except (LimitReached, TimeoutError) as limit:
            self._stopped_by = str(limit)
        results = {name: self._conclude(each) for name, each in self._spec.properties.items()}
        results |= {name: self._conclude_theorem(each) for name, each in self._spec.theorems.items()}
        if not self._has_violation():
            results |= {control.name: self._conclude_control(control.name) for control in list_controls(self._spec)}
        # A property that is asked for alone still must not pass vacuously.
        is_vacuous = EVERY_ACTION in results and results[EVERY_ACTION].verdict is not Verdict.HOLDS
        shown = [name for name in results if wanted in (None, name) or (name == EVERY_ACTION and is_vacuous)]
        return [set_only_property(replace(results[name], subject=f"{self._subject} {name}"), name) for name in shown]

    def _has_violation(self) -> bool:
        """Whether a property is violated, which is a true finding even if some action is never enabled."""
        return bool(self._lassos) or not self._violations.keys().isdisjoint(self._spec.properties)

    def _is_proven(self, name: str) -> bool:
        return name in self._attempts and self._attempts[name].verdict is Verdict.HOLDS

    def _list_open(self) -> dict[str, Property]:
        """Return the properties that are neither proven nor violated."""
        witnessed = {
            NEVER + action
            for name, each in self._spec.witnesses.items()
            if self._is_proven(name)
            for action, _ in each.script.calls()
        }
        targets = dict(self._spec.properties)
        if not self._has_violation():
            targets |= self._nevers
        decided = {*self._violations, *witnessed, *filter(self._is_proven, targets)}
        return {name: each for name, each in targets.items() if name not in decided}

    def _find_violations(self, budget_s: float) -> None:
        for violation in self._search.find(lambda: [*self._list_open().values()], budget_s):
            self._violations[violation.target.name] = violation

    def _find_lassos(self) -> None:
        for name, theorem in self._spec.theorems.items():
            # A goal about an element that the proof chooses is a step of that proof, and no claim about runs.
            is_claim = free_variables(theorem.when & theorem.goal) <= frozenset(theorem.variables)
            if is_claim and not self._is_proven(name):
                lasso = search_lasso(self._spec, theorem, LASSO_S, self._limits.check)
                if lasso is not None:
                    self._lassos[name] = lasso

    def _prove(self, spec: Specification) -> dict[str, Result]:
        self._limits.check()
        results = prove_loaded({spec.name: _prepare(spec)}, None, self._how, self._limits)
        return {result.subject.removeprefix(f"{spec.name} "): result for result in results}

    def _strengthen(self) -> None:
        """Guess invariants that make the undecided properties inductive, and prove each guess. Raises TimeoutError."""
        if not self._list_open():
            return
        end = time.process_time() + STRENGTHEN_S

        def check_limits() -> None:
            self._limits.check()
            if time.process_time() > end:
                raise TimeoutError

        spec = _omit(self._spec, self._violations)
        spec = replace(spec, properties=spec.properties | self._list_open(), witnesses={})
        for guess in strengthen(spec, lambda name: name in self._list_open(), check_limits):
            self._confirm(guess, [each for name, each in guess.properties.items() if name not in spec.properties])
            if not self._list_open():
                return

    def _confirm(self, guess: Specification, clauses: list[Property]) -> None:
        """Prove a guess for any number of elements. Raises Mistake if that proves an action to be never enabled."""
        results = self._prove(guess)
        source = SourceWriter(self._spec, self._file.namespace).write(clauses)
        for name in [*self._list_open(), *filterfalse(self._is_proven, self._spec.theorems)]:
            if name not in results or results[name].verdict is not Verdict.HOLDS:
                continue
            if name in self._nevers:
                problem = "its guards hold in no reachable state, so the proof says nothing about it"
                raise Mistake(f"action {name.removeprefix(NEVER)}", problem)
            self._attempts[name] = results[name]
            if clauses:
                message = f"proven only with invariants that the file lacks: {', '.join(clause.name for clause in clauses)}"
                results[name].get_details(ProofDetails).strengthening = source
                self._attempts[name] = replace(results[name], message=message)

    def _describe_attempt(self, target: Property | Theorem) -> Result:
        """Return a copy of the prover's result, whose details the caller completes."""
        attempt = self._attempts.get(target.name) or self._make_result(Verdict.UNKNOWN, self._stopped_by)
        details = copy(attempt.get_details(ProofDetails))
        details.sentence = target.sentence
        details.source = target.source
        details.counterexample = None
        if attempt.verdict is Verdict.HOLDS:
            return replace(attempt, details=details)
        return replace(attempt, verdict=Verdict.UNKNOWN, property=None, details=details)

    def _conclude(self, target: Property) -> Result:
        attempt = self._describe_attempt(target)
        if violation := self._violations.get(target.name):
            lines = narration.narrate_run(self._spec, violation.run)
            return self._refute(attempt, target.name, narration.summarize(violation), lines, violation.run)
        return attempt if attempt.verdict is Verdict.HOLDS else self._conclude_unknown(target, attempt)

    def _conclude_theorem(self, theorem: Theorem) -> Result:
        attempt = self._describe_attempt(theorem)
        details = attempt.get_details(ProofDetails)
        details.liveness = True
        if lasso := self._lassos.get(theorem.name):
            details.loop = len(lasso.run.steps) - lasso.stem
            lines = describe_lasso(self._spec, theorem, lasso)
            return self._refute(attempt, theorem.name, narration.summarize_lasso(theorem, lasso), lines, lasso.run)
        if attempt.verdict is Verdict.HOLDS and not self._is_proven(ASSUMPTIONS):
            return replace(attempt, verdict=Verdict.UNKNOWN, message=f"the proof may be vacuous: see {ASSUMPTIONS}")
        return attempt

    def _refute(self, attempt: Result, name: str, message: str, lines: list[str], run: Run) -> Result:
        details = copy(attempt.get_details(ProofDetails))
        details.counterexample = str(narration.save_run(self._spec, name, run))
        details.steps = len(run.steps)
        result = replace(attempt, verdict=Verdict.VIOLATED, property=name, message=message, details=details)
        return self._illustrate(result, name, lines, run)

    def _conclude_unknown(self, target: Property, attempt: Result) -> Result:
        searched = self._stopped_by or f"no run violates it within {self._search.describe()}"
        found = None if self._stopped_by else self._find_failed_induction(target)
        if found is None:
            return replace(attempt, message="; ".join(dict.fromkeys(filter(None, (attempt.message, searched)))))
        failed = found.obligation
        if failed.target == target.name:
            message = f"not inductive ({failed.name}): add an invariant that excludes the state below; {searched}"
        else:
            message = f"its proof assumes {failed.target}, which is not proven ({failed.name}); {searched}"
        lines = narration.narrate_induction(self._spec, found)
        return self._illustrate(replace(attempt, message=message), target.name, lines, narration.convert_to_run(found))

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

    def _illustrate(self, result: Result, name: str, lines: list[str], run: Run) -> Result:
        """Return the result with the property's line in the file, and with the run as text and as a table."""
        file, line = self._file.locate(f"property {name}")
        details = copy(result.get_details(ProofDetails))
        details.line = line
        details.evidence = [Evidence(file, line, name), *(Evidence(None, None, text) for text in lines)]
        details.picture = lines
        details.states = narration.tabulate(self._spec, run)
        return replace(result, details=details)

    def _conclude_actions(self) -> Result:
        """Return the result of the check that every action is enabled in some reachable state."""
        unseen = [name.removeprefix(NEVER) for name in self._list_open() if name in self._nevers]
        details = make_proof_details(self._spec.name, len(self._nevers), len(self._nevers) - len(unseen))
        details.sentence = "Every action is enabled in some reachable state."
        if not unseen:
            return Result("", "proof", Verdict.HOLDS, details=details)
        why = self._stopped_by or f"searched {self._search.describe()}; give a longer run with `sometimes`"
        return Result(
            "", "proof", Verdict.UNKNOWN, message=f"found no run that enables {', '.join(unseen)}: {why}", details=details
        )

    def _conclude_control(self, name: str) -> Result:
        if name == EVERY_ACTION:
            return self._conclude_actions()
        result = self._attempts.get(name) or self._make_result(Verdict.UNKNOWN, self._stopped_by)
        if result.verdict is not Verdict.VIOLATED:
            return result
        if name == ASSUMPTIONS:  # more elements may satisfy them
            return replace(result, verdict=Verdict.UNKNOWN, property=None)
        error = self._file.explain(Mistake(f"witness {name}", result.message))
        return replace(result, verdict=Verdict.INVALID, property=None, message=str(error))

    def _make_result(self, verdict: Verdict, message: str) -> Result:
        return Result("", "proof", verdict, message=message, details=make_proof_details(self._spec.name, 0, 0))
