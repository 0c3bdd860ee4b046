"""Only its budget leaves a query of Z3 undecided. The clock and a lack of memory raise instead."""

from itertools import combinations, count
from math import inf
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
import z3

from kubeproof.models.logic import deadline, z3_terms
from kubeproof.models.logic.budgets import Meter, solve_within
from kubeproof.models.logic.deadline import limit_time, solve_in_time
from kubeproof.models.logic.z3_terms import is_true
from kubeproof.models.typed_store.translation import NO, YES


def place_pigeons(holes):
    solver = z3.SolverFor("QF_FD")
    pigeons = [z3.BoolVector(f"pigeon {number}", holes) for number in range(holes + 1)]
    solver.add(*map(z3_terms.disjunction, pigeons))
    for one, other in combinations(pigeons, 2):
        solver.add(*(z3_terms.negation(z3_terms.conjunction(pair)) for pair in zip(one, other, strict=True)))
    return solver


@pytest.mark.parametrize(("remaining_s", "timeout_ms"), [(inf, 600_000), (3600, 3_600_000), (3, 3000), (0.002, 500)])
def test_the_timeout_of_a_query(remaining_s, timeout_ms):
    solver = Mock()
    with limit_time(lambda: remaining_s):
        solve_in_time(solver)
    solver.set.assert_called_once_with("timeout", timeout_ms)


@pytest.mark.parametrize(("elapsed_s", "stalls"), [(599, 0), (600, 1)])
def test_a_spent_budget_is_told_from_the_backstop(monkeypatch, elapsed_s, stalls):
    monkeypatch.setattr(deadline, "time", SimpleNamespace(monotonic=count(0, elapsed_s).__next__))
    on_stall = Mock()
    meter = Meter()
    with limit_time(lambda: inf, on_stall):
        assert solve_within(place_pigeons(11), 0.05) == z3.unknown
    assert 0.05 <= meter.spent_s < 0.1
    assert on_stall.call_count == stalls


@pytest.mark.parametrize("outcome", [z3.unknown, z3.Z3Exception("out of memory")], ids=["unknown", "exception"])
def test_a_lack_of_memory_is_no_spent_budget(outcome):
    with pytest.raises(MemoryError):
        solve_in_time(Mock(check=Mock(side_effect=[outcome]), reason_unknown=lambda: "out of memory"))


def test_a_new_context_has_no_history_and_leaves_none():
    def solve():
        solver = z3.Solver()
        solver.add(z3.Or(z3_terms.proposition("p"), NO), YES)
        assert solver.check() == z3.sat
        assert is_true(solver.model(), z3.Bool("p"))
        return z3.FreshBool().sexpr(), z3_terms.count_units()

    with z3_terms.use_new_context():
        first, second = solve(), solve()
    assert first != second
    with z3_terms.use_new_context():
        assert solve() == first
        with z3_terms.use_new_context():
            assert solve() == first
        assert solve() == second
