"""Finds the fields and the texts that can meet in a design. Only their equality can change what it does."""

from collections import defaultdict
from collections.abc import Iterable, Iterator

from kubeproof.models.logic.formulas import Formula
from kubeproof.models.typed_store import Design
from kubeproof.models.typed_store.decisions import Guard, Miss, Read, Write
from kubeproof.models.typed_store.terms import Attribute, Field, Literal, Same, walk

Slot = tuple[Field, bool]
"""The values of a field, or with True the keys of a map."""


def find_comparisons(design: Design) -> dict[Slot, list[Slot | str]]:
    """Return the fields and texts that the design compares each field with, copies into it, or uses as its keys."""
    found: defaultdict[Slot, list[Slot | str]] = defaultdict(list)

    def relate(slot: Slot, other: Formula | None) -> None:
        if isinstance(other, Literal) and other.value is not None:
            found[slot].append(other.value)
        elif isinstance(other, Attribute):
            found[slot].append((other.field, False))
            found[other.field, False].append(slot)

    conditions = [each.condition for each in (*design.properties.values(), *design.goals.values())]
    for decision in design.decisions.values():
        for operation in decision.operations:
            if isinstance(operation, Read | Miss | Guard):
                conditions.append(operation.condition)
            elif isinstance(operation, Write):
                for field, value in operation.identity.items():
                    relate((field, False), value)
                for each in operation.assignments:
                    relate((each.field, False), each.value)
                    relate((each.field, True), each.key)
    for part in _walk_all(conditions):
        if isinstance(part, Attribute):
            relate((part.field, True), part.key)
        elif isinstance(part, Same):
            for one, other in (part.left, part.right), (part.right, part.left):
                if isinstance(one, Attribute):
                    relate((one.field, False), other)
    return found


def _walk_all(conditions: Iterable[Formula]) -> Iterator[Formula]:
    for condition in conditions:
        yield from walk(condition)
