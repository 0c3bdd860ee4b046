"""Refutes formulas with universal quantifiers, by adding the instances that the solver's models call for.

A quantifier becomes a flag and a `Rule`. A version or value that a formula is about becomes a flag and a `Subject`. As long as
the formulas have a model, each rule whose flag is true there is applied to each subject whose flag is true. Omitting an instance
can only lose a proof, so nothing here affects soundness, provided that no flag stands under a negation.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

import z3

from kubeproof.models.logic import z3_terms
from kubeproof.models.logic.deadline import check_time, solve_in_time
from kubeproof.models.logic.unbounded import Status
from kubeproof.models.logic.z3_terms import Made, implication, is_true
from kubeproof.models.typed_store.kinds import Kind
from kubeproof.models.typed_store.proof.symbols import AnyVersion, Symbols
from kubeproof.models.typed_store.terms import ValueType
from kubeproof.models.typed_store.translation import YES, all_of


class Effort(NamedTuple):
    """When a query gives up. None of this depends on the speed of the machine."""

    distance: int
    """How many writes it follows back from the last one."""
    instances: int
    work: int
    """Z3's own count, for each call."""


@dataclass(eq=False)
class Subject:
    """A version or a value, to which rules are applied while its flag is true."""

    value: Any
    term: Made
    flag: Made
    distance: int


@dataclass(eq=False)
class Rule:
    """While the flag is true, each subject that meets the premise also meets the conclusion."""

    domain: Kind | ValueType
    premise: Callable[[Any], Made]
    conclusion: Callable[[Any, int], Made]
    """Also takes the distance of the instance."""
    flag: Made
    distance: int
    delay: int
    """By how many halves of a write it is less urgent than its distance says."""
    premises: dict[Subject, Made] = field(default_factory=dict)
    applied: set[Subject] = field(default_factory=set)

    def get_premise(self, subject: Subject) -> Made:
        """Return the premise for a subject."""
        if subject not in self.premises:
            self.premises[subject] = self.premise(subject.value)
        return self.premises[subject]

    def rank(self, subject: Subject) -> int:
        """Return how late the instance for a subject is added."""
        return 2 * max(self.distance, subject.distance) + self.delay


class Query:
    """Formulas to refute. `describe` returns what is known of each version that was stored."""

    def __init__(self, symbols: Symbols, describe: Callable[[AnyVersion], Made]) -> None:
        self.symbols = symbols
        self._describe = describe
        self._solver = z3.SimpleSolver()
        self._rules: list[Rule] = []
        self._subjects: dict[Kind | ValueType, list[Subject]] = {}
        self._mentions: dict[int, Made] = {}
        self.model: Any = None
        """The last model, if the formulas were not refuted."""
        self.add(*symbols.list_axioms())

    def add(self, *formulas: Made) -> None:
        """Assume formulas."""
        z3_terms.add(self._solver, *formulas)

    def for_all(
        self,
        domain: Kind | ValueType,
        premise: Callable[[Any], Made],
        conclusion: Callable[[Any, int], Made],
        distance: int = 0,
        delay: int = 0,
    ) -> Made:
        """Return the formula that the premise implies the conclusion, for all versions of a kind or all values of a type."""
        rule = Rule(domain, premise, conclusion, z3.FreshBool(), distance, delay)
        self._rules.append(rule)
        return rule.flag

    def mention(self, version: AnyVersion, distance: int) -> Made:
        """Return the formula that a version was stored. Where that is needed, rules are applied to it and to its latest."""
        identity = version.term.get_id()
        if identity not in self._mentions:
            flag = self._mentions[identity] = z3.FreshBool()
            for each in (version, version.latest):
                self.add(implication(flag, all_of([each.was_stored, self._describe(each)])))
                self.notice_version(each, flag, distance)
        return self._mentions[identity]

    def notice_version(self, version: AnyVersion, flag: Made, distance: int) -> None:
        """Have the rules applied to a version and to the values of its fields, while a flag is true."""
        self._subjects.setdefault(version.kind, []).append(Subject(version, version.term, flag, distance))
        for each in version.kind.fields.values():
            if each.key_type is None and each.type in self.symbols.outline.ranged_types:
                self.notice_value(each.type, version.get(each), flag, distance)

    def notice_value(self, value_type: ValueType, value: Made, flag: Made, distance: int) -> None:
        """Have the rules applied to a value, while a flag is true."""
        self._subjects.setdefault(value_type, []).append(Subject(value, value, flag, distance))

    def list_used(self, domain: Kind | ValueType) -> Iterator[list[Subject]]:
        """Yield the subjects that the model uses, in groups of equal ones, of which the nearest comes first."""
        groups: dict[int, list[Subject]] = {}
        for subject in sorted(self._subjects.get(domain, ()), key=lambda subject: subject.distance):
            if is_true(self.model, subject.flag):
                groups.setdefault(z3_terms.identify(self.model, subject.term), []).append(subject)
        yield from groups.values()

    def refute(self, effort: Effort) -> Status:
        """Return PROVED if the formulas have no model, and REFUTED if one remains when all instances in reach are added."""
        for value_type in self.symbols.outline.ranged_types:
            for literal in self.symbols.list_literals(value_type).values():
                self.notice_value(value_type, literal, YES, 0)
        self._solver.set(rlimit=effort.work)
        count = 0
        while (outcome := solve_in_time(self._solver)) == z3.sat:
            self.model = self._solver.model()
            instances = self._choose_instances(2 * effort.distance)
            if not instances:
                return Status.REFUTED
            count += len(instances)
            if count > effort.instances:
                return Status.UNKNOWN
            for rule, subject in instances:
                check_time()
                rule.applied.add(subject)
                conclusion = rule.conclusion(subject.value, max(rule.distance, subject.distance))
                self.add(implication(all_of([rule.flag, subject.flag, rule.get_premise(subject)]), conclusion))
        return Status.PROVED if outcome == z3.unsat else Status.UNKNOWN

    def close(self) -> None:
        """Free the solver and the rules, which refer to this query. No cycle is collected during a proof. The model remains."""
        del self._solver
        self._rules.clear()

    def _choose_instances(self, limit: int) -> Sequence[tuple[Rule, Subject]]:
        """Return the most urgent instances that the model calls for, if their rank is below the limit."""
        used = {domain: list(self.list_used(domain)) for domain in self._subjects}
        ranks: dict[int, list[tuple[Rule, Subject]]] = {}
        for rule in self._rules:
            if 2 * rule.distance + rule.delay < limit and is_true(self.model, rule.flag):
                for group in used.get(rule.domain, ()):
                    if rule.applied.isdisjoint(group):
                        ranks.setdefault(rule.rank(group[0]), []).append((rule, group[0]))
        for rank in sorted(rank for rank in ranks if rank < limit):
            if due := [(rule, subject) for rule, subject in ranks[rank] if is_true(self.model, rule.get_premise(subject))]:
                return due
        return ()

    def write_script(self) -> str:
        """Return the formulas with all instances so far as SMT-LIB, for another solver."""
        return f"(set-logic ALL)\n{self._solver.to_smt2()}"
