"""Tests the known remedies on the writes of a counterexample: a UID precondition, a resourceVersion, and a fixed name.

Several writes often have the same flaw, and a counterexample shows only one. So if a change is not enough, it is kept, and the
remedies are tested on the counterexample that remains, or on the step for which the proof fails.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from kubeproof.models.logic.formulas import And, Formula, Not, Or, conjunction
from kubeproof.models.typed_store.concrete import Bindings
from kubeproof.models.typed_store.decisions import (
    Actor,
    Choose,
    Freshness,
    Miss,
    Origin,
    Precondition,
    Property,
    Read,
    Step,
    Verb,
    Write,
)
from kubeproof.models.typed_store.kinds import Kind
from kubeproof.models.typed_store.outline import Outline
from kubeproof.models.typed_store.replay import History, is_same_object
from kubeproof.models.typed_store.terms import Attribute, Exists, Field, Same, Version, describe, find_variables, walk
from kubeproof.models.typed_store.verification import DEEP, GLANCE, QUICK, Verification

REQUESTS = {Verb.CREATE: "creation", Verb.UPDATE: "patch", Verb.DELETE: "deletion"}
COMBINATIONS = 5
"""How many combinations of changes are tested, after each change alone."""


class Remedy(NamedTuple):
    """A change of some writes, with which the counterexample is gone."""

    advice: str
    origin: Origin
    """The first of these writes."""
    searched: int | None
    """No run of up to so many writes violates the property then. It is None if the property is proven."""


class _Change(NamedTuple):
    step: Step
    write: Write
    """What replaces the write of the step."""
    advice: str
    checks: tuple[Miss, ...] = ()
    """What the API server checks together with that write."""


class _Trial:
    """A design with a further change, besides the `earlier` ones that it has already."""

    def __init__(self, outline: Outline, claim: Property, change: _Change, earlier: Sequence[_Change] = ()) -> None:
        step = change.step
        operations = (*step.earlier, *change.checks, change.write, *step.decision.operations[len(step.earlier) + 1 :])
        decisions = [replace(each, operations=operations) if each is step.decision else each for each in outline.decisions]
        self._claim = claim
        self._changes = [*(each for each in earlier if each.write is not step.write), change]
        self.outline = Outline(outline.kinds, decisions, [claim])
        self._steps = [each for each in self.outline.steps if any(each.write is own.write for own in self._changes)]
        self._work = Verification(self.outline, self._steps)

    def prove(self, length: int) -> Remedy | None:
        """Return the remedy if the property is proven with it. The counterexample has so many writes."""
        self._work.search(GLANCE)
        if self._claim in self._work.runs or (length <= GLANCE.writes and not self._can_write()):
            return None
        self._work.prove(QUICK)
        if not self._work.is_proven(self._claim):
            return None
        if not self._can_write():
            self._work.search(DEEP._replace(writes=length))
        return self._describe(None) if self._can_write() else None

    def search(self, length: int) -> Remedy | None:
        """After `prove` has failed, return the remedy if no run of up to so many writes violates the property with it."""
        if self._claim in self._work.runs or self._work.is_proven(self._claim):
            return None
        if length > GLANCE.writes:
            self._work.search(DEEP._replace(writes=length))
        searched = self._work.searched[self._claim].writes
        is_gone = self._claim not in self._work.runs and searched >= length
        return self._describe(searched) if is_gone and self._can_write() else None

    def list_extensions(self) -> Iterator[_Trial]:
        """After `prove` has failed, yield a trial for each further change that affects the reason."""
        proof = self._work.proofs.get(self._claim)
        changes: Sequence[_Change] = ()
        if run := self._work.runs.get(self._claim):
            changes = _list_candidates(self.outline, self._claim, run)
        elif proof is not None and proof.failure is not None:
            changes = [*_list_changes(self.outline, self._claim, proof.failure.step, proof.failure.bindings)]
        # This outline lacks the other properties, so it cannot tell whether a check may stand for a name.
        return (_Trial(self.outline, self._claim, change, self._changes) for change in changes if not change.checks)

    def _can_write(self) -> bool:
        """A write that always fails is no remedy, so each changed one must succeed in some run."""
        return all(step in self._work.runs for step in self._steps)

    def _describe(self, searched: int | None) -> Remedy:
        changes = sorted(self._changes, key=lambda change: change.write.origin)
        places: dict[str, list[str]] = {}
        for change in changes:
            line = f" (the {REQUESTS[change.write.verb]} in line {change.write.origin.line})" if len(changes) > 1 else ""
            places.setdefault(change.advice, []).append(change.step.decision.name + line)
        advice = "; ".join(f"in {' and '.join(names)}, {advice}" for advice, names in places.items())
        return Remedy(advice, changes[0].write.origin, searched)


def find_remedy(
    outline: Outline, claim: Property, run: History, is_harmless: Callable[[Outline], bool] = lambda _: True
) -> Remedy | None:
    """Return a remedy with which a property is proven, or else a change with which no run as short as this one violates it.

    The design with that change must also pass `is_harmless`.
    """
    length = len(run.moves)
    singles = []
    for change in _list_candidates(outline, claim, run):
        singles.append(_Trial(outline, claim, change))
        if (remedy := singles[-1].prove(length)) and is_harmless(singles[-1].outline):
            return remedy
    pending = [extension for trial in singles for extension in trial.list_extensions()]
    for _ in range(COMBINATIONS):
        if not pending:
            break
        trial = pending.pop(0)
        if (remedy := trial.prove(length)) and is_harmless(trial.outline):
            return remedy
        pending[:0] = trial.list_extensions()
    for trial in singles:
        if (remedy := trial.search(length)) and is_harmless(trial.outline):
            return remedy
    return None


def _list_candidates(outline: Outline, claim: Property, run: History) -> list[_Change]:
    """Return each change that affects a write of the run, the last write first."""
    changes: dict[tuple[Step, str], _Change] = {}
    for move, bindings in reversed([*zip(run.moves, run.bindings, strict=True)]):
        for change in _list_changes(outline, claim, move.step, bindings):
            changes.setdefault((move.step, change.advice), change)
    return [*changes.values()]


def _list_changes(outline: Outline, claim: Property, step: Step, bindings: Bindings) -> Iterator[_Change]:
    write = step.write
    if step.decision.actor is not Actor.CONTROLLER:
        return
    if write.generates_name:
        yield from _list_fixed_names(outline, claim, step)
    if write.old is None or write.target is None:
        return
    if not is_same_object(bindings[write.old], bindings[write.target]):
        is_status = any(each.field.is_status for each in write.assignments)
        how = " (for a status, that takes a JSON patch with a test)" if is_status else ""
        yield _Change(step, replace(write, precondition=Precondition.UID), f'add precondition="uid" to the request{how}')
    # After the reconcile's own write to the object, only the response has a resourceVersion that can still be current.
    latest = write.target
    for earlier in step.earlier:
        if isinstance(earlier, Read) and earlier.version is write.target:
            latest = earlier.version
        elif isinstance(earlier, Write) and is_same_object(bindings[earlier.new], bindings[write.target]):
            latest = earlier.new
    if bindings[write.old] is not bindings[latest]:
        source = "" if latest is write.target else ", with the version that the previous write to that object has returned"
        changed = replace(write, target=latest, precondition=Precondition.RESOURCE_VERSION)
        yield _Change(step, changed, f'add precondition="resourceVersion" to the request{source}')


def _list_fixed_names(outline: Outline, claim: Property, step: Step) -> Iterator[_Change]:
    """Yield the names that depend on all that the property compares. Any other would also prevent objects that it allows."""
    write = step.write
    kind = write.kind
    compared = _find_compared_fields(claim)
    parts = {each.field: each.value for each in write.assignments if each.field in compared and each.key is None}
    for name in _list_names(step):
        if all(_determines(name, part) for part in parts.values()):
            identity = {**write.identity, kind.fields["name"]: name}
            yield _Change(step, replace(write, identity=identity), f"give the {kind.label} the fixed name {describe(name)}")
    # If nothing else sets these fields, a name that is made of them is taken exactly if an object has them.
    is_only_source = outline.list_creators(kind) == [step] and not any(map(outline.list_changers, parts))
    if parts and is_only_source and not _uses_names(outline, kind):
        rival = Version("rival", kind)
        has_name = conjunction(*(Same(Attribute(rival, field), value) for field, value in {**write.identity, **parts}.items()))
        advice = f"give the {kind.label} a fixed name that is made of {' and '.join(map(describe, parts.values()))}"
        yield _Change(step, replace(write), advice, (Miss(rival, has_name, Freshness.ATOMIC, write.origin),))


def _uses_names(outline: Outline, kind: Kind) -> bool:
    """Whether it matters what the objects of a kind are called, or that a later one can have the same name."""
    changes = [step.write for step in outline.list_writers(kind) if step.write.old is not None]
    if not all(write.precondition for write in changes):
        return True
    name = kind.fields["name"]
    formulas = [each for each in outline.list_formulas() if not any(each is write.identity[name] for write in changes)]
    return any(isinstance(part, Attribute) and part.field is name for each in formulas for part in walk(each))


def _find_compared_fields(claim: Property) -> set[Field]:
    """Return the fields in which two objects must agree to violate a property."""

    def visit(formula: Formula, *, is_negated: bool) -> Iterator[Field]:
        match formula:
            case Same(left=Attribute() as left, right=Attribute() as right) if is_negated and left.field is right.field:
                yield left.field
            case Not():
                yield from visit(formula.part, is_negated=not is_negated)
            case Exists():
                yield from visit(formula.condition, is_negated=is_negated)
            case And() | Or():
                for part in formula.parts:
                    yield from visit(part, is_negated=is_negated)

    return set(visit(claim.condition, is_negated=False))


def _determines(name: Formula, value: Formula) -> bool:
    """Whether a value is a constant, or the name itself, or belongs to the only object with that name."""
    sources = find_variables(value)
    if isinstance(name, Attribute) and (name.version.kind.identity == [name.field] or name.field.name == "uid"):
        sources.discard(name.version)
    return not sources or describe(name) == describe(value)


def _list_names(step: Step) -> Iterator[Formula]:
    """Yield the values that a step has in hand, and that could name its object."""
    name_type = step.write.kind.fields["name"].type
    for operation in step.earlier:
        if isinstance(operation, Choose) and operation.variable.type is name_type:
            yield operation.variable
        elif isinstance(operation, Read):
            fields = operation.version.kind.fields.values()
            yield from (Attribute(operation.version, each) for each in fields if each.type is name_type and each.key_type is None)
