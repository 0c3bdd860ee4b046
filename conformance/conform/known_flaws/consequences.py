"""Excuses the violation of an invariant if the writes that cause it are themselves excused.

A plan's invariant often restates a rule, so one write of a former leader violates both. The invariant gets the rule's excuse only
if that very write has made it false, and if it would have stayed true without the excused writes. What other actors do to their
objects is part of the harm, such as the start of a surplus pod. A later update by the component needs an excuse of its own.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from functools import partial
from typing import Any

from kubeproof.conformance.conform.known_flaws.declaration import KeyedFinding
from kubeproof.conformance.operators.harness.record import Key, Record, find_witness
from kubeproof.conformance.operators.tester import list_objects
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.impl.apiserver.strategy import Object


def excuse_consequences(
    findings: Sequence[KeyedFinding], invariants: Sequence[Invariant], setup: Mapping[Key, Object], record: Record
) -> Iterator[KeyedFinding]:
    """Yield the findings of a test. Those of the rules and specifications must have their excuses already."""
    # The hazards of an election do not count: they say that a write is late, and not that it is right for its cache.
    rules = {finding.property for finding in record.rule_findings}
    excuses = {
        position: finding.excuse
        for finding in findings
        if finding.excuse and finding.property in rules and (position := _find_write(finding)) is not None
    }
    by_name = {invariant.name: invariant for invariant in invariants}
    for finding in findings:
        invariant = by_name.get(finding.property)
        start = None if finding.excuse else _find_write(finding)
        if invariant and start is not None and start in excuses and _holds_without(invariant, setup, record, start, excuses):
            yield finding._replace(excuse=excuses[start])
        else:
            yield finding


def _find_write(finding: KeyedFinding) -> int | None:
    """Return the position of the write that is wrong, or None for a finding about a converged state."""
    witness = find_witness(finding)
    return witness.position if witness and witness.write else None


def _holds_without(
    invariant: Invariant, setup: Mapping[Key, Object], record: Record, start: int, excused: Collection[int]
) -> bool:
    """Whether an invariant that is false from `start` on needs the objects of excused writes for that, until it holds again."""
    stored: dict[Key, Object | None] = {**setup, **{write.key: write.new for write in record.writes[:start]}}
    unharmed: dict[Key, Object | None] = {}
    for position, write in enumerate(record.writes[start:], start):
        if position in excused:
            unharmed.setdefault(write.key, stored.get(write.key))
        elif write.replica and write.old and write.new and (value := unharmed.get(write.key)):
            unharmed[write.key] = _repeat_change(write.old, write.new, value)
        stored[write.key] = write.new
        if _holds(invariant, stored):
            break
        if not _holds(invariant, stored | unharmed):
            return False
    return True


def _repeat_change(old: Any, new: Any, value: Any) -> Any:
    """Return a value with the fields that a write has changed from `old` to `new`."""
    if old == new:
        return value
    if not all(isinstance(each, dict) for each in (old, new, value)):
        return new
    fields = {name: _repeat_change(old.get(name), new.get(name), value.get(name)) for name in old | new | value}
    return {name: field for name, field in fields.items() if field is not None}


def _holds(invariant: Invariant, objects: Mapping[Key, Object | None]) -> bool:
    return invariant.holds(partial(list_objects, {key: value for key, value in objects.items() if value}))
