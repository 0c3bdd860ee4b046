"""The conditions under which a real write continues a decision that has several writes.

A proof may rest on the order: if only the reconcile that sets a phase goes on to create an order, there is only one order. So an
object with the values of the earlier write is not enough. The operator must have made that version, and may go on from it once.
"""

from collections.abc import Iterator
from functools import partial

from kubeproof.conformance.designs.checker.past import Past
from kubeproof.conformance.designs.checker.run import RealVersion, Truth, conjoin, disjoin
from kubeproof.conformance.designs.checker.search import Bindings, Condition
from kubeproof.models.typed_store.decisions import Actor, Precondition, Step, Verb, Write


def list_sequel_conditions(step: Step) -> Iterator[Condition]:
    """Yield that the operator has sent the earlier writes of a step, and has not yet continued after the last of them."""
    if step.decision.actor is not Actor.CONTROLLER:
        return
    for write in step.earlier:
        if not isinstance(write, Write) or not _leaves_trace(write):
            continue
        variables = frozenset(filter(None, (write.new, write.target)))
        failure = f"it first has to {write.verb} the {write.kind.label}, and no earlier write of the operator has done that"
        yield Condition(partial(_was_sent, write), variables, failure, write.origin)
        if step.previous and write is step.previous.write:
            failure = f"it has already gone on after its write of the {write.kind.label}, and can do that only once"
            yield Condition(partial(_is_first_sequel, step, write), variables, failure, step.write.origin)


def _leaves_trace(write: Write) -> bool:
    """Any other request may have found its values in place, and then has succeeded without making a version."""
    return write.verb is Verb.CREATE or (write.verb is Verb.UPDATE and write.precondition is Precondition.RESOURCE_VERSION)


def _was_sent(write: Write, past: Past, bindings: Bindings) -> Truth:
    new = bindings[write.new]
    truth: Truth = new.doubt or False
    if new in past.own_writes:
        real, is_own = past.own_writes[new]
        replaces_target = _is_alike(bindings[write.target], real.old) if write.target and real.old else True
        truth = conjoin([real.verb is write.verb, is_own, replaces_target])
    return disjoin([truth, _changes_nothing(write, bindings)])


def _is_first_sequel(step: Step, write: Write, past: Past, bindings: Bindings) -> Truth:
    return (step, bindings[write.new]) not in past.continued or _changes_nothing(write, bindings)


def _changes_nothing(write: Write, bindings: Bindings) -> Truth:
    return write.target is not None and _is_alike(bindings[write.target], bindings[write.new])


def _is_alike(one: RealVersion, other: RealVersion) -> Truth:
    """A field without a path is unknown in both, which alone is no reason for doubt: a guard that reads it has its own."""
    return one.values == other.values or one.has_values_of(other)
