"""Finds each violation of a plan's invariants in the record of a test, so that one with an excuse hides no later one.

An expression does not say which object is wrong. So a finding has the object whose write has broken the invariant, if any, and
then all objects of the kinds that the expression reads.
"""

from collections.abc import Iterator, Mapping, Sequence
from functools import partial

from kubeproof.conformance.operators.effects import Effect
from kubeproof.conformance.operators.groups import describe_write
from kubeproof.conformance.operators.harness.record import Key, Record, Witness
from kubeproof.conformance.operators.tester import InvariantMonitor, list_objects, name_resource
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.impl.apiserver.strategy import Object


def check_invariants(invariants: Sequence[Invariant], setup: Mapping[Key, Object], record: Record) -> Iterator[Effect]:
    """Yield a finding for each write that breaks an invariant, and for each converged state that does not meet one."""
    for invariant in invariants:
        if invariant.is_eventual:
            yield from _check_states(invariant, setup, record)
        else:
            yield from _check_writes(invariant, setup, record)


def _check_writes(invariant: Invariant, setup: Mapping[Key, Object], record: Record) -> Iterator[Effect]:
    objects = dict(setup)
    has_held = True
    for position, write in enumerate(record.writes):
        objects.pop(write.key, None)
        if write.new:
            objects[write.key] = write.new
        holds = invariant.holds(partial(list_objects, objects))
        if has_held and not holds:
            read = {write.key: write.new or write.old or {}} | _select_read(invariant, objects)
            message = (
                f"the invariant {invariant.name} is violated in step {write.step}, when {describe_write(write, record).text}"
            )
            witness = Witness(position, write, tuple(read.values()))
            yield Finding(invariant.name, message, objects=tuple(read), step=write.step, evidence=(witness,))
        has_held = holds


def _check_states(invariant: Invariant, setup: Mapping[Key, Object], record: Record) -> Iterator[Effect]:
    for step, state in enumerate(record.states):
        if state is not None and InvariantMonitor([invariant], setup).list_unmet(step, state):
            # The first object is part of the key for `--accepted`, so it must not depend on the order of the writes.
            read = _select_read(invariant, dict(sorted({**setup, **state}.items())))
            message = f"the invariant {invariant.name} is not met once step {step} has converged"
            witness = Witness(sum(write.step <= step for write in record.writes), None, tuple(read.values()))
            yield Finding(invariant.name, message, objects=tuple(read), step=step, evidence=(witness,))


def _select_read(invariant: Invariant, objects: Mapping[Key, Object | None]) -> dict[Key, Object]:
    resources = map(name_resource, invariant.kinds)
    return {key: value for resource in resources for key, value in objects.items() if value and key.resource == resource}
