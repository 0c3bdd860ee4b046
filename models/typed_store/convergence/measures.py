"""The finite sets that may shrink as a design does its work. Any such set is sound, so these are only guesses."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

from kubeproof.models.logic.formulas import And, Formula, Not, Or, conjunction
from kubeproof.models.logic.z3_terms import Made, equality, negation
from kubeproof.models.typed_store.convergence.formulas import Match, Snapshot, Test, list_denial, list_paths, read_current
from kubeproof.models.typed_store.convergence.roles import is_finite, list_conditions, list_writes
from kubeproof.models.typed_store.decisions import Choose, Decision, Guard, Miss, Operation, Property, Read
from kubeproof.models.typed_store.terms import Attribute, Same, Variable, Version, describe, find_variables
from kubeproof.models.typed_store.translation import Values


@dataclass(frozen=True, eq=False)
class Measure:
    """The combinations of stored objects and finite choices with which some operations succeed."""

    operations: tuple[Operation, ...]
    keys: tuple[Variable, ...] = ()
    """Further choices that tell its members apart. They must be proven to succeed only with values that the store has."""

    def identify(self, values: Values) -> dict[Version | Variable, Test]:
        """Return the tests for the member with these values. A reconcile that has ended early lacks some."""
        tests: dict[Version | Variable, Test] = {}
        for each in self.operations:
            if isinstance(each, Read) and not each.is_removed and each.version in values:
                tests[each.version] = partial(_is_same_object, values[each.version])
            elif isinstance(each, Choose) and each.variable in values:
                if is_finite(each.variable.type) or any(each.variable is key for key in self.keys):
                    tests[each.variable] = partial(equality, values[each.variable])
        return tests

    def exceeds(self, one: Snapshot, other: Snapshot, *, is_positive: bool) -> Made:
        """Return the formula that the set has a member in one store that it lacks in the other."""

        def is_lacking(values: Values) -> Made:
            return negation(Match(other, self.operations, not is_positive, self.identify(values)).encode())

        return Match(one, self.operations, is_positive, rest=is_lacking).encode()


def _is_same_object(one: Any, other: Any) -> Made:
    return equality(one.uid, other.uid)


def list_work(decision: Decision) -> list[Measure]:
    """Return the sets of what a decision has left to do."""
    return [*map(Measure, list_paths(decision))]


def guess_measures(decisions: Sequence[Decision], goals: Sequence[Property]) -> Iterator[Measure]:
    """Yield further sets for decisions that enable each other.

    A rolling update ends because fewer pods are outdated, whether or not it is their turn.
    Jobs that take a lock in turn end because fewer of them are unfinished. Phases in a circle end because the field that lets an
    object leave one phase keeps it in another, so the work of each decision is split into the cases of such a field.
    """
    yield from (each for decision in decisions for path in list_paths(decision) for each in _list_waiting_work(path))
    yield from (Measure(list_denial(goal)) for goal in goals)
    atoms = {describe(atom): (version, atom) for decision in decisions for version, atom in _list_local_conditions(decision)}
    cases = [(version, case) for version, atom in atoms.values() for case in (atom, Not(atom))]
    yield from (Measure((read_current(version, case),)) for version, case in cases)
    for decision in decisions:
        for path in list_paths(decision):
            reads = [each.version for each in path if isinstance(each, Read) and not each.is_removed]
            for version, case in cases:
                yield from (_restrict(path, read, version, case) for read in reads if read.kind is version.kind)


def _list_waiting_work(path: tuple[Operation, ...]) -> Iterator[Measure]:
    """Yield the work of a path without what it may wait for: first the absence of other objects, and then also their state."""
    operations = [each for each in path if not isinstance(each, Miss)]
    if len(operations) < len(path):
        yield Measure(tuple(operations))
    target = list_writes(path)[-1].target
    relaxed: list[Operation] = []
    for each in operations:
        if not isinstance(each, Read | Guard):
            relaxed.append(each)
            continue
        parts = each.condition.parts if isinstance(each.condition, And) else (each.condition,)
        kept = [part for part in parts if target in find_variables(part) or len(find_variables(part)) > 1]
        relaxed.append(each if len(kept) == len(parts) else replace(each, condition=conjunction(*kept)))
    if relaxed != operations:
        yield Measure(tuple(relaxed))


def _restrict(path: tuple[Operation, ...], read: Version, version: Version, case: Formula) -> Measure:
    """Return the work of a path for which the object that it has `read` meets a condition about `version`."""
    test: Operation = Guard(case, path[-1].origin)
    is_bound = any(isinstance(each, Read) and each.version is version for each in path)
    if not is_bound:
        uid = read.kind.fields["uid"]
        test = read_current(version, conjunction(Same(Attribute(version, uid), Attribute(read, uid)), case))
    return Measure((*path[:-1], test, path[-1]))


def _list_local_conditions(decision: Decision) -> Iterator[tuple[Version, Formula]]:
    """Yield what a decision tests or establishes about a single object."""
    conditions = list_conditions(decision.operations)
    for write in list_writes(decision.operations):
        target = write.target or write.new
        conditions += [Same(Attribute(target, each.field, each.key), each.value) for each in write.assignments]
    for condition in _split(And(tuple(conditions))):
        match [*find_variables(condition)]:
            case [Version() as version]:
                yield version, condition


def _split(condition: Formula) -> Iterator[Formula]:
    """Yield the atoms of a condition, in a form in which one and its negation are the same."""
    match condition:
        case Not():
            yield from _split(condition.part)
        case And() | Or():
            for part in condition.parts:
                yield from _split(part)
        case Same(right=And(parts=()) | Or(parts=())):
            yield condition.left
        case _:
            yield condition
