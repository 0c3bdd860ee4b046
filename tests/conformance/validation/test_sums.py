"""Totals and Boolean parameters in traces."""

import pytest

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.spec import Boolean, Integer, Specification, forall, ite
from tests.conformance.validation.specs import Node
from tests.conformance.validation.test_checking import check
from tests.conformance.validation.test_choices import event

spec = Specification("stock", "", (Node, Integer))
held = spec.integer("held", Node)
stock = spec.total("stock", Node, held)
spec.init("empty", forall(Node, lambda n: held(n) == 0))


@spec.action
def store(do, n: Node, is_large: Boolean):
    do.assign(held, (n,), held(n) + ite(is_large, 40, 7))


@spec.action
def report(do, half: Integer):
    do.require(2 * half == stock(), "is_half")


@spec.invariant
def fits():
    return stock() <= 100


@pytest.mark.parametrize(
    ("last", "verdict"),
    [
        ([event("report", half=40)], "holds"),
        ([event("report", half=20)], "violated"),
        ([event("report")], "holds"),
        ([event("store", n="a", is_large=False)], "holds"),
        ([event("store", n="a", is_large=True)], "violated"),
        ([event("store", n="a"), event("report", half=40)], "violated"),
    ],
)
def test_a_trace_adds_up_equal_terms(last, verdict):
    stored = [event("store", n=node, is_large=True) for node in "ab"]
    decision, _, _ = check(spec, [{"sorts": {"node": [*"abc"]}}, *stored, *last])
    assert decision.verdict == verdict


def test_a_boolean_is_true_or_false():
    with pytest.raises(InvalidInput, match="expected true or false, got 1"):
        check(spec, [event("store", n="a", is_large=1)])
