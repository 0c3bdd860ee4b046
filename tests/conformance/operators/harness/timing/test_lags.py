"""A lasting lag reveals what an operator does on a timer, and a test notes which limit has ended its fault."""

import pytest

from kubeproof.conformance.operators.campaign import choose_lasting_lags
from kubeproof.conformance.operators.harness.inputs import Fault
from kubeproof.conformance.operators.ledger import Case
from tests.conformance.operators.harness.widgets import WIDGETS, Counts, at, maps, operator, run

pytestmark = pytest.mark.long
HOLD = Fault("hold", 1, resource="configmaps")
STALE_RESTART = Fault("stale-restart", 1, resource="configmaps")


@pytest.mark.parametrize(
    ("fault", "delay_s"),
    [(at("lag", "a-*"), 0.6), (HOLD, 1), (HOLD, 2), pytest.param(at("lag", "a-*"), 5, marks=pytest.mark.slow)],
    ids=str,
)
def test_a_requeue_within_the_lag_creates_duplicates(fault, delay_s):
    record = run(operator("counts", f"requeues={delay_s}"), fault, judge=Counts([2], most=2), lag_s=delay_s)
    assert record.ending.invariants == ("few_maps",)
    assert {write.observed for write in record.writes if write.point} == {0}, "a duplicate must precede the end of the lag"


@pytest.mark.parametrize("fault", [at("lag", "a-1"), HOLD, STALE_RESTART], ids=str)
def test_an_operator_with_fixed_names_survives_although_it_requeues_forever(fault):
    record = run(operator("any-version", "requeues=0.6"), fault, judge=Counts([2], most=2), lag_s=0.7)
    assert (record.ending.reason, maps(record.states[-1])) == ("completed", ["a-1", "a-2"])
    assert record.limits == (("patience", fault.kind),)


@pytest.mark.parametrize(("fault", "limit"), [(HOLD, "silence"), (Fault("down", 1), "horizon")], ids=str)
def test_any_other_fault_ends_at_the_first_rest(fault, limit):
    assert run(operator(), fault, judge=Counts([2])).limits == ((limit, fault.kind),)


def test_too_many_stale_writes_end_even_a_lasting_lag():
    record = run(operator("counts", "requeues=0.05"), HOLD, judge=Counts([2], most=1000), lag_s=3600)
    assert record.limits == (("stale_writes", "hold"),)


def test_a_restart_lasts_with_each_stale_version():
    cases = [Case((STALE_RESTART._replace(changes=changes),), "forward") for changes in range(3)]
    assert choose_lasting_lags(cases) == set(cases)


def test_a_backoff_may_last_as_long_as_the_lag_before_it():
    hold = Fault("hold", 1, resource=WIDGETS)
    record = run(operator("dawdles=1"), hold, judge=Counts([2]), lag_s=2, patience_s=0.3)
    assert (record.ending.reason, maps(record.states[-1])) == ("completed", ["a-1", "a-2"])
