"""Lists the moves that a run of a design can take next, by trying all of them on concrete objects. It uses no solver."""

from collections.abc import Iterator
from itertools import product

from kubeproof.models.typed_store.concrete import Invented
from kubeproof.models.typed_store.decisions import Choose, Read, Step
from kubeproof.models.typed_store.outline import Outline
from kubeproof.models.typed_store.replay import History, Move
from kubeproof.models.typed_store.terms import FLAG, ValueType

VALUES = 2


def list_values(outline: Outline, value_type: ValueType) -> list[object]:
    """Return the values of a type that are tried."""
    if value_type is FLAG:
        return [False, True]
    invented = [] if value_type.choices else [Invented(value_type, number + 1) for number in range(VALUES)]
    return [None, *outline.list_texts(value_type), *invented]


def list_moves(outline: Outline, step: Step, run: History) -> Iterator[Move]:
    """Yield each way to attempt a step. Most are impossible."""
    reads = [each.version for each in step.recent if isinstance(each, Read)]
    choices = [each.variable for each in step.recent if isinstance(each, Choose)]
    positions = [[number for number, each in enumerate(run.versions) if each.kind is read.kind] for read in reads]
    values = [list_values(outline, choice.type) for choice in choices]
    earlier = [None] if step.previous is None else [number for number, move in enumerate(run.moves) if move.step is step.previous]
    name_type = step.write.kind.fields["name"].type
    names = [Invented(name_type, number + 1) for number in range(VALUES)] if step.write.generates_name else [None]
    for read, chosen, continues, name in product(product(*positions), product(*values), earlier, names):
        yield Move(step, dict(zip(reads, read, strict=True)), dict(zip(choices, chosen, strict=True)), continues, name)
