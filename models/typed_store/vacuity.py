"""Finds properties that could not have failed, whatever their shape.

A property is vacuous if it follows from what the API server guarantees for any controller, and from which values the writes of
the design can give to each field at all. No guard, precondition or order of writes is then needed for it. These values are found
by following the assignments, so a field that only copies an absent one is absent as well.

The same facts are applied to each comparison, since a misspelt text or a forgotten `users=` disables only a part of a property.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import combinations

from kubeproof.models.logic.formulas import FALSE, TRUE, And, Formula, Not, Or, conjunction, disjunction
from kubeproof.models.typed_store.decisions import Actor, Decision, Guard, Miss, Origin, Property, Read, find_premise
from kubeproof.models.typed_store.kinds import Kind
from kubeproof.models.typed_store.outline import Outline
from kubeproof.models.typed_store.proof.induction import Prover
from kubeproof.models.typed_store.proof.queries import Effort
from kubeproof.models.typed_store.terms import (
    FLAG,
    Attribute,
    Exists,
    Field,
    Literal,
    Same,
    Version,
    describe,
    find_variables,
    walk,
)

ANY = object()
"""Stands for all values of a type."""


def explain_vacuity(outline: Outline, prover: Prover, claim: Property) -> str:
    """Return why no run could violate a property, or "" if that takes more than the facts above."""
    facts = _Facts(outline)
    condition = facts.simplify(claim.condition)
    guarantees = [*_list_guarantees(claim)]
    if not facts.used and not guarantees:
        return ""
    if not prover.is_trivial(replace(claim, condition=conjunction(*guarantees) >> condition)):
        return ""
    return ", and ".join(dict.fromkeys(facts.used)) or "the API server ensures this for any controller"


def explain_idle_part(outline: Outline, claim: Property) -> str:
    """Return which comparison of a property or a goal is the same in every run and why, or "" if each can matter."""
    facts = _Facts(outline)
    for atom, helpful in _list_atoms(claim.condition, helpful=True):
        if reason := facts.explain_constant(atom, helpful):
            return f"`{describe(atom)}` cannot matter, because {reason}"
    return ""


def explain_lasting_kind(outline: Outline, goal: Property) -> str:
    """Return why a goal that is never false could not become so, if it needs an object that nothing deletes."""
    lasting = [kind for kind in list_needed_kinds(goal) if not outline.list_deleters(kind)]
    return f"the goal is never false, and nothing deletes any {lasting[0].label}" if lasting else ""


def list_needed_kinds(goal: Property) -> list[Kind]:
    """Return the kinds of which a goal demands that some object exists."""
    atoms = _list_atoms(goal.condition, helpful=True)
    return [atom.version.kind for atom, helpful in atoms if isinstance(atom, Exists) and helpful]


def explain_idle_alternative(prover: Prover, claim: Property, proven: Sequence[Property], effort: Effort) -> str:
    """Return which alternative in the conclusion of a proven property no run needs, as if `|` stands for `&`, or ""."""
    parts = claim.condition.parts if isinstance(claim.condition, Or) else ()
    alternatives = [part for part in parts if not isinstance(part, Not) and not _is_allowance(part)]
    for alternative in alternatives if len(alternatives) > 1 else ():
        stronger = replace(claim, condition=disjunction(*(part for part in parts if part is not alternative)))
        if prover.prove([stronger], effort, proven)[stronger].is_complete:
            return f"`{describe(alternative)}` cannot matter, because the property is also true without this side of `|`"
    return ""


def _is_allowance(part: Formula) -> bool:
    """Whether an alternative only excludes terminating objects, or allows a further value of an enumeration."""
    if isinstance(part, Attribute):
        return part.field.name == "deleting"
    return isinstance(part, Same) and isinstance(part.right, Literal) and bool(part.right.type.choices)


def list_idle_conditions(outline: Outline) -> Iterator[tuple[Decision, Origin, str]]:
    """Yield the reads and guards of the controller that test what no write can change, each with the reason."""
    facts = _Facts(outline)
    for decision in (each for each in outline.decisions if each.actor is Actor.CONTROLLER):
        for operation in (each for each in decision.operations if isinstance(each, Read | Miss | Guard)):
            reasons = (facts.explain_constant(atom, None) for atom, _ in _list_atoms(operation.condition, helpful=True))
            if reason := next(filter(None, reasons), ""):
                yield decision, operation.origin, reason


def _list_atoms(formula: Formula, *, helpful: bool) -> Iterator[tuple[Formula, bool]]:
    """Yield the comparisons, flags and `exists` of a condition, each with the value that helps to make the condition true."""
    match formula:
        case Not():
            yield from _list_atoms(formula.part, helpful=not helpful)
        case And() | Or():
            for part in formula.parts:
                yield from _list_atoms(part, helpful=helpful)
        case Same(right=And(parts=()) | Or(parts=())):
            yield from _list_atoms(formula.left, helpful=helpful == isinstance(formula.right, And))
        case Exists():
            yield formula, helpful
            yield from _list_atoms(formula.condition, helpful=helpful)
        case _:
            yield formula, helpful


def list_denials(claim: Property) -> Iterator[Property]:
    """Yield invariants that some run must violate, besides the denial of the premise, or a part of a property says nothing."""
    if claim.trigger is None:
        premises = [each for each in _list_premises(claim.condition) if each is not claim.premise]
        yield from (replace(claim, condition=Not(each)) for each in premises)
    elif (old := claim.trigger.old) is not None:
        # A controller may keep a rule by never writing the objects that it protects, but some run must have one.
        if claim.trigger.new not in find_variables(claim.condition):
            yield replace(claim, parameters=(old, *claim.parameters), trigger=None)
            return
        premise = find_premise(claim.condition)
        if parts := [
            part for part in (premise.parts if isinstance(premise, And) else [premise]) if find_variables(part) == {old}
        ]:
            yield replace(claim, parameters=(old,), past=frozenset(), condition=Not(conjunction(*parts)), trigger=None)


def _list_premises(condition: Formula) -> Iterator[Formula]:
    """Yield the premise of each implication in a condition, together with those of the implications around it."""
    match condition:
        case And():
            yield from (each for part in condition.parts for each in _list_premises(part))
        case Or(parts=(Not() as first, second, *others)):
            inner = [*_list_premises(disjunction(second, *others))]
            yield from [conjunction(first.part, each) for each in inner] or [first.part]


def _list_guarantees(claim: Property) -> Iterator[Formula]:
    """Yield what the store says about the names and UIDs of a property's objects."""
    fields = {part.field for part in walk(claim.condition) if isinstance(part, Attribute)}
    trigger = claim.trigger
    if trigger and trigger.old and trigger.new:
        if fixed := [field for field in (*trigger.kind.identity, trigger.kind.fields["uid"]) if field in fields]:
            yield _agree(trigger.old, trigger.new, fixed)
    stored = [each for each in claim.parameters if isinstance(each, Version) and each not in claim.past]
    for first, second in combinations(stored, 2):
        kind = first.kind
        # To make a field part of the name is a choice of the controller.
        if kind is second.kind and all(field in fields and field.name in ("name", "namespace") for field in kind.identity):
            yield _agree(first, second, kind.identity) >> _agree(first, second, [kind.fields["uid"]])


def _agree(first: Version, second: Version, fields: Sequence[Field]) -> Formula:
    return conjunction(*(Same(Attribute(first, field), Attribute(second, field)) for field in fields))


class _Facts:
    """The values that each field can get, besides being absent or false. `used` has the facts that `simplify` has applied."""

    def __init__(self, outline: Outline) -> None:
        self._outline = outline
        self._values: defaultdict[Field, set[object]] = defaultdict(set)
        self.used: list[str] = []
        flows: list[tuple[Field, Formula]] = []
        for write in (step.write for step in outline.steps):
            flows += ((each.field, each.value) for each in write.assignments)
            if write.old is None:
                flows += ((field, write.identity.get(field, TRUE)) for field in (*write.kind.identity, write.kind.fields["uid"]))
        while growing := [(field, value) for field, value in flows if not self._list_values(value) <= self._values[field]]:
            for field, value in growing:
                self._values[field] |= self._list_values(value)

    def _list_values(self, term: Formula) -> set[object]:
        match term:
            case Literal(value=None) | Or(parts=()):
                return set()
            case Literal():
                return {term.value}
            case Attribute():
                return self._values[term.field]
        return {ANY}

    def explain_constant(self, atom: Formula, helpful: bool | None) -> str:
        """Return which missing write makes an atom the same in every run, or "".

        If it is false, and that cannot help its property, two cases are no slip: to exclude terminating objects, and to allow a
        further value of an enumeration.
        """
        if isinstance(atom, Exists):
            return self._explain_exists(atom, helpful)
        for read in (each for each in walk(atom) if isinstance(each, Attribute) and not self._values[each.field]):
            label = read.version.kind.label
            if not self._outline.list_creators(read.version.kind):
                return f"nothing creates any {label}"
            if read.field.name != "deleting":
                return f"nothing sets {self._find_source(read)}"
            if helpful is False:
                return f"nothing deletes any {label}"
        match atom:
            case Same(left=Attribute() as read, right=Literal(value=str(text))):
                if not self._values[read.field] & {ANY, text} and (helpful is False or not read.type.choices):
                    known = ", ".join(sorted(f'"{each}"' for each in self._values[read.field]))
                    return f'nothing sets {read.version.kind.label}.{read.field.name} to "{text}" (only to {known})'
        return ""

    def _explain_exists(self, exists: Exists, helpful: bool | None) -> str:
        kind = exists.version.kind
        if not self._outline.list_creators(kind):
            return f"nothing creates any {kind.label}"
        # Each UID is that of an object which was stored.
        fields = {each.field for each in walk(exists.condition) if isinstance(each, Attribute) and each.version is exists.version}
        if helpful and not exists.is_past and fields == {kind.fields["uid"]} and not self._outline.list_deleters(kind):
            return f"nothing deletes any {kind.label}"
        return ""

    def _find_source(self, read: Attribute) -> str:
        """Return the name of an absent field, or of the one from which it is copied."""
        copied = (each.value for step in self._outline.steps for each in step.write.assignments if each.field is read.field)
        source = next((each for each in copied if isinstance(each, Attribute)), read)
        return f"{source.version.kind.label}.{source.field.name}"

    def simplify(self, formula: Formula) -> Formula:
        """Return a formula that is equivalent in every run, with constants for the parts that no write can change."""
        match formula:
            case Attribute() if not self._values[formula.field]:
                label, name = formula.version.kind.label, formula.field.name
                self.used.append(f"nothing deletes any {label}" if name == "deleting" else f"nothing sets {label}.{name}")
                return FALSE if formula.type is FLAG else Literal(formula.type, None)
            case Same(left=Attribute() as read, right=Literal(value=str(text))) if not self._values[read.field] & {ANY, text}:
                self.used.append(f'nothing sets {read.version.kind.label}.{read.field.name} to "{text}"')
                return FALSE
            case Exists() if not self._outline.list_creators(formula.version.kind):
                self.used.append(f"nothing creates any {formula.version.kind.label}")
                return FALSE
            case Exists():
                return replace(formula, condition=self.simplify(formula.condition))
            case Same():
                return Same(self.simplify(formula.left), self.simplify(formula.right))
            case Not():
                return Not(self.simplify(formula.part))
            case And() | Or():
                return type(formula)(tuple(map(self.simplify, formula.parts)))
        return formula
