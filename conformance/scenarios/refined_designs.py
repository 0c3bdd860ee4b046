"""`kubeproof explore SCRIPT --refines DESIGN.py`: adds to the result of a script what its executions say about a design.

A script was not written for the design. So a pass counts only if the script takes each decision, and puts each property to the
test. designs/exploration/scripts.py does the checking.
"""

from collections.abc import Collection, Iterator
from dataclasses import replace
from typing import NamedTuple

from msgspec import UNSET

from kubeproof.conformance.designs.checker import wording
from kubeproof.conformance.designs.checker.checker import DesignChecker
from kubeproof.conformance.designs.checker.tally import Tally
from kubeproof.conformance.designs.exploration.scripts import Departure, check_executions, count_running
from kubeproof.conformance.explore.counterexample import shortest
from kubeproof.conformance.explore.system import Model, Property
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.exploration import ExplorationDetails, ExploredHazard, RefinementCounts
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.text.english import format_step_count, join_with_and
from kubeproof.conformance.scenarios import recorded
from kubeproof.conformance.scenarios.explore import Counterexample, save_counterexample
from kubeproof.conformance.scenarios.findings import SearchAccount
from kubeproof.conformance.scenarios.own_design import import_design
from kubeproof.conformance.scenarios.scenario import Scenario
from kubeproof.conformance.systems.kubernetes.scripted.model import Executions
from kubeproof.conformance.validation.explanation.rejection import FOLLOWS
from kubeproof.models.logic.formulas import And, Formula, Not, Or
from kubeproof.models.typed_store.decisions import Property as Claim
from kubeproof.models.typed_store.terms import Attribute, Exists, Literal, Same, describe, walk

NO_REST = "a goal is checked only where a script runs each controller of the sender, and lets the cluster converge"


class RefinedDesign(NamedTuple):
    """A design under the name of its `file`, with those of its hazards that are `forbidden`."""

    file: str
    checker: DesignChecker
    forbidden: Collection[str]

    @classmethod
    def load(cls, file: str, scenario: Scenario, forbids: Collection[str]) -> RefinedDesign:
        """Import a design. Raises InvalidInput."""
        if scenario.system != "scripted":
            problem = f"expected a scenario such as scripted-cron-job with a design; or run `kubeproof explore {file}`"
            raise InvalidInput("--refines", None, problem)
        found = import_design(file).found
        checker = DesignChecker(found)
        executions = scenario.model().system
        assert isinstance(executions, Executions)
        if not count_running(checker, executions.script):
            problem = f"expected a script that runs {found.design.sender}; choose another, or run `kubeproof explore {file}`"
            raise InvalidInput("--refines", None, problem)
        return cls(file, checker, [name for name in forbids if name in found.design.hazards])

    @property
    def claims(self) -> dict[str, str]:
        """The sentence of each property and goal."""
        design = self.checker.design
        return {name: claim.sentence or name for name, claim in (design.properties | design.goals).items()}

    def check(self, account: SearchAccount, name: str, scenario: Scenario, model: Model, limits: Limits) -> None:
        """Add the outcome to the account of a complete search. Raises LimitReached."""
        assert isinstance(model.system, Executions)
        tally, departures = check_executions(self.checker, model.system, limits)
        counts = RefinementCounts(tally.accepted + tally.rejected, tally.rejected, wording.count_steps(self.checker, tally))
        account.details.refines = (account.details.refines or {}) | {self.file: counts}
        departures.sort(key=lambda departure: (departure.is_hazard, departure.needs_fault))
        for departure in departures:
            self._report(account, departure, self._save(departure, name, scenario, model, limits))
        if not tally.rejected and tally.accepted:
            account.checked.append(self.file)
        due = self._list_due(tally)
        violated = {departure.violation.property for departure in departures}
        account.checked += [id_ for id_ in due if id_ in tally.applied - violated]
        account.outside |= {id_: NO_REST for id_ in self.claims if id_ not in due}
        if not account.findings:
            account.gaps += self._list_gaps(tally)
        elif (others := [finding.property for finding in account.findings[1:]]) and account.details.violation:
            account.details.violation.summary.conflict += f"; other steps violate {join_with_and(others)}"

    def _list_due(self, tally: Tally) -> dict[str, Claim]:
        """Return the properties, and the goals if the script has let the cluster converge."""
        design = self.checker.design
        return design.properties | (design.goals if tally.has_rested else {})

    def _save(self, departure: Departure, name: str, scenario: Scenario, model: Model, limits: Limits) -> ExplorationDetails:
        violation, position, *_ = departure
        sentence = self.claims.get(violation.property, f"A decision of {self.file} explains each write of its controller.")
        elsewhere = Property(violation.property, sentence, lambda state: state[:2] != position[:2])
        _, way = shortest(replace(model, always=(elsewhere,), sometimes=(), observable=()), limits)
        path = Counterexample(violation.property, sentence, way, [], is_safety=True, refines=(recorded.CUSTOM_MAPPING,))
        saved = save_counterexample(name, scenario, model, path)
        saved.replay = UNSET  # A replay imports no design, so it would not find this.
        return saved

    def _report(self, account: SearchAccount, departure: Departure, saved: ExplorationDetails) -> None:
        violation = departure.violation
        id_ = violation.property
        explored = saved.violation
        assert explored
        assert saved.counterexample
        hazard = self.checker.design.hazards.get(id_)
        if hazard and departure.is_hazard and id_ not in self.forbidden:
            sentence = f'"{explored.sentence.removesuffix(".")}" is false after a fault: {hazard.cause}'
            prevention = f"following the advice of the design: {hazard.advice}"
            reached = ExploredHazard(
                id_, sentence, explored.steps, saved.counterexample, prevention=prevention, sentences=explored.sentences
            )
            account.details.observable = [*(account.details.observable or ()), reached]
            account.outside[id_] = "a fault can violate it, which the design declares as a hazard"
            return
        place = violation.declaration
        conflict = f"{violation.sentence}: {violation.cause.removesuffix('.')} ({place.file}:{place.line})"
        if hazard and departure.needs_fault and not departure.is_hazard:
            conflict += f"; {hazard.describe_limits()}"
        elif id_ != FOLLOWS:
            conflict += "; this needs a fault" if departure.needs_fault else "; no fault explains this"
        if not account.findings:
            explored.summary.conflict = conflict
            account.details |= saved
        steps = departure.position.steps
        account.findings.append(
            Finding(id_, f"{explored.sentence} Violated after {format_step_count(steps)}: {conflict}.", step=steps)
        )

    def _list_gaps(self, tally: Tally) -> Iterator[Gap]:
        """Yield why a pass would say nothing about some part of the design."""
        advice = f"choose another script, or run `kubeproof explore {self.file}`"
        for cause in tally.undecided:
            yield Gap(GapKind.UNSETTLED, wording.state_undecided(tally, cause), (self.file,))
        if untaken := [label for label, count in wording.count_steps(self.checker, tally).items() if not count]:
            reason = f"the script never takes {join_with_and(untaken)} of {self.file}; {advice}"
            yield Gap(GapKind.UNSETTLED, reason, (self.file, *self._list_due(tally)))
            return
        for id_, claim in self._list_due(tally).items():
            unset = [part for part in walk(claim.condition) if _is_unset(part, tally)]
            if id_ not in tally.applied:
                yield Gap(GapKind.UNCHECKED, f"the script has no write or object that {id_} is about; {advice}", (id_,))
            elif _evaluate_partly(claim.condition, tally):
                fields = join_with_and(dict.fromkeys(map(describe, unset)))
                yield Gap(GapKind.UNSETTLED, f"{id_} could not have failed, as the script never sets {fields}; {advice}", (id_,))


def _is_unset(term: Formula, tally: Tally) -> bool:
    return isinstance(term, Attribute) and f"{term.version.kind.label}.{term.field.name}" not in tally.filled


def _evaluate_partly(condition: Formula, tally: Tally) -> bool | None:
    """Return the truth of a condition if the fields that never had a value decide it alone, and otherwise None."""
    match condition:
        case Not():
            truth = _evaluate_partly(condition.part, tally)
            return None if truth is None else not truth
        case And() | Or():
            decisive = isinstance(condition, Or)
            truths = {_evaluate_partly(part, tally) for part in condition.parts}
            if decisive in truths:
                return decisive
            return None if None in truths else not decisive
        case Exists() if _evaluate_partly(condition.condition, tally) is False:
            return False
        case Same(left=term, right=Literal(value=value)) if _is_unset(term, tally):
            return not value
        case Same(left=term) if _is_unset(term, tally):
            return _evaluate_partly(Not(condition.right), tally)
    return False if _is_unset(condition, tally) else None
