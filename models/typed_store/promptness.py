"""A design without some of its faults, which decides whether a violation is only a hazard.

Each fault of the store has the same effect: a write rests on something that is no longer true when it is applied, because a cache
lags, a request is late, or a former leader goes on. So a run without a fault is one whose decisions are *prompt*: all that they
have read, and the responses to their earlier writes, are still current at each write.

An error has a further effect only where a controller does not retry. A restart only cuts a decision short, and always stays.
"""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace

from kubeproof.models.logic.formulas import conjunction
from kubeproof.models.typed_store.convergence.roles import can_remove, list_writes
from kubeproof.models.typed_store.decisions import (
    Decision,
    Ending,
    FaultClass,
    Freshness,
    Miss,
    Operation,
    Origin,
    Read,
    Step,
    Write,
)
from kubeproof.models.typed_store.outline import Outline
from kubeproof.models.typed_store.terms import Attribute, Same, Version


def remove_faults(outline: Outline, classes: Collection[FaultClass] = tuple(FaultClass)) -> Outline:
    """Return a design that has each run of another one without a fault of these classes."""
    decisions = [*outline.decisions]
    if FaultClass.STALE_CACHE in classes:
        decisions = [*map(_make_prompt, decisions)]
    if FaultClass.ERROR in classes:
        decisions = [replace(each, no_retry_after=each.no_retry_after - {Ending.ERROR}) for each in decisions]
    return Outline(outline.kinds, decisions, outline.properties, outline.goals, outline.watches)


def _make_prompt(decision: Decision) -> Decision:
    operations: list[Operation] = []
    for step in decision.list_steps():
        operations += [*list_rereads(step), *map(_make_atomic, step.recent), step.write]
    return replace(decision, operations=tuple(operations), no_retry_after=decision.no_retry_after - {Ending.CONFLICT})


def _make_atomic(operation: Operation) -> Operation:
    if isinstance(operation, Miss) or (isinstance(operation, Read) and not operation.is_removed):
        return replace(operation, freshness=Freshness.ATOMIC)
    return operation


def list_rereads(step: Step) -> Iterator[Read | Miss]:
    """Yield reads which succeed if no other client has changed what a decision has learned up to its previous write."""
    known = step.earlier[: len(step.earlier) - len(step.recent)]
    for position, operation in enumerate(known):
        # The decision itself may have changed any object of a kind that it has written since.
        written = [write.kind for write in list_writes(known[position + 1 :])]
        match operation:
            case Read(is_removed=False) if operation.version.kind not in written:
                yield _read_again(operation.version, known, operation.origin)
            case Miss() if operation.version.kind not in written:
                yield replace(operation, freshness=Freshness.ATOMIC)
            case Write() if operation.kind not in written and not can_remove(operation):
                yield _read_again(operation.new, known, operation.origin)


def _read_again(version: Version, known: Sequence[Operation], origin: Origin) -> Read:
    again = Version(f"{version.name}_after_{len(list_writes(known))}", version.kind)
    fields = [field for field in version.kind.fields.values() if field.key_type is None]
    is_unchanged = conjunction(*(Same(Attribute(again, field), Attribute(version, field)) for field in fields))
    return Read(again, is_unchanged, Freshness.ATOMIC, is_removed=False, origin=origin)
