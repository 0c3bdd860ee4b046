"""Work decides a user's proof. The runner can only make it `unknown`, and then the result says why."""

import os
import signal
import weakref
from itertools import count
from types import SimpleNamespace

import pytest
import z3

import kubeproof
from kubeproof.conformance.proofs import custom, work
from kubeproof.conformance.proofs.work import ProofOptions
from kubeproof.conformance.run import limits as run_limits
from kubeproof.conformance.run.limits import FirstTurn, Limits
from kubeproof.conformance.run.process.collector import throttle_collector
from kubeproof.conformance.run.results.gaps import GapKind, Limit
from kubeproof.conformance.workers.processes import Processes
from kubeproof.models.logic import deadline, z3_terms
from kubeproof.models.logic.prover import Prover
from tests.conformance.proofs import test_design
from tests.conformance.proofs.test_custom import COUNTER, EPOCHS, HEAD, LOCK
from tests.timing import expire_after

FILES = {
    "lock.py": HEAD + LOCK,
    "epochs.py": EPOCHS,
    "counter.py": HEAD + COUNTER,
    "design.py": test_design.HEAD + test_design.ISSUE + test_design.KEPT,
}
PRODUCTS = """from kubeproof.spec import *
s = Specification("s", "A test.", (Real,))
x, y = s.function("x", to=Real), s.function("y", to=Real)
s.init("start", (x() >= 1) & (y() >= x()))
@s.action
def grow(do, d: Real):
    do.require(d > 1, "large")
    do.assign(x, (), x() * d)
    do.assign(y, (), y() * d)
@s.action
def add(do, d: Real):
    do.require(d > 0, "positive")
    do.assign(y, (), y() + d)
@s.invariant
def below():
    return x() <= y()
"""
FILES["products.py"] = PRODUCTS
FILES["growth.py"] = PRODUCTS.replace(">= 1", "== 1").replace("d > 1", "(d > 1) & (d < 2)").replace("<= y()", "< 7")
UNWRITTEN = """from kubeproof.spec import *
s = Specification("s", "A test.", (Real,))
started, failed = s.relation("started"), s.relation("failed")
s.init("idle", ~started() & ~failed())
@s.action
def start(do):
    do.add(started)
@s.invariant
def never_fails():
    return ~failed()
"""
DAY_S = 86_400


@pytest.fixture(autouse=True)
def _write_files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    for budget in ("SHORT_SEARCH_S", "RECHECK_S"):
        monkeypatch.setattr(custom, budget, 0.02)
    for name, text in FILES.items():
        (tmp_path / name).write_text(text)


def prove(*names, limits=None, **options):
    return [*custom.prove_all(names, None, ProofOptions(**options), limits or Limits())]


def summarize(results):
    return [(each.subject, each.verdict, each.message, each.details.picture, each.details.strengthening) for each in results]


def assert_stopped(result, reason, limit, kind=GapKind.LIMIT):
    assert result.verdict == "unknown"
    assert reason in result.message
    assert {(gap.kind, gap.limit) for gap in result.gaps} == {(kind, limit)}


@pytest.mark.parametrize("name", ["epochs.py", "design.py"])
def test_each_query_takes_the_same_work_after_another_file_on_a_slow_machine(monkeypatch, name):
    """Any difference in what Z3 gets shows in its count, long before it changes a result."""
    check = z3.Solver.check
    counts = []
    monkeypatch.setattr(z3.Solver, "check", lambda *arguments: counts.append(z3_terms.count_units()) or check(*arguments))
    first = summarize(prove(name)), [*counts]
    prove("lock.py")
    counts.clear()
    for clock in ("process_time", "perf_counter"):
        monkeypatch.setattr(f"time.{clock}", count(0, 100).__next__)
    assert (summarize(prove(name, limits=Limits(DAY_S))), counts) == first
    assert {verdict for _, verdict, *_ in first[0]} == {"holds"}


def test_the_memory_of_a_proof_is_free_for_the_next_file(monkeypatch):
    contexts = set()
    check = z3.Solver.check
    monkeypatch.setattr(z3.Solver, "check", lambda solver, *rest: contexts.add(weakref.ref(solver.ctx)) or check(solver, *rest))
    with throttle_collector():
        prove("design.py")
        assert [context() for context in contexts] == [None]


def test_workers_change_no_helper_invariant():
    alone = prove("lock.py")
    assert alone[0].details.strengthening
    assert summarize(prove("lock.py", executor=Processes(3))) == summarize(alone)


@pytest.mark.parametrize(("name", "verdict"), [("products.py", "holds"), ("growth.py", "violated")])
def test_a_budget_ends_a_search_with_nonlinear_arithmetic(monkeypatch, name, verdict):
    monkeypatch.setattr(custom, "RECHECK_S", 0.6)
    assert {result.verdict for result in prove(name)} == {verdict}


def test_a_lost_worker_is_no_failed_induction(monkeypatch):
    parent = os.getpid()

    class Dying(Prover):
        def __call__(self, task):
            if os.getpid() != parent:
                os.kill(os.getpid(), signal.SIGKILL)
            return super().__call__(task)

    monkeypatch.setattr(work, "Prover", Dying)
    assert_stopped(prove("lock.py", executor=Processes(2))[0], "killed by SIGKILL", None, GapKind.FAILED_WORK)


@pytest.mark.parametrize("name", ["lock.py", "design.py"])
@pytest.mark.parametrize("checks", [0, 20])
def test_the_memory_limit_is_obeyed(monkeypatch, name, checks):
    monkeypatch.setattr(run_limits, "resident_mb", count(101 - checks).__next__)
    assert_stopped(prove(name, limits=Limits(memory_limit_mb=100))[0], "memory limit of 100 MB", Limit.MEMORY)


@pytest.mark.parametrize("name", ["lock.py", "design.py"])
def test_the_backstop_is_no_failed_proof(monkeypatch, name):
    monkeypatch.setattr(deadline, "time", SimpleNamespace(monotonic=count(0, deadline.BACKSTOP_S).__next__))
    monkeypatch.setattr(z3.Solver, "check", lambda *_: z3.unknown)
    assert_stopped(prove(name)[0], "has not finished a query within 600 s", Limit.TIME)


def test_a_time_limit_during_strengthening_gives_no_advice_on_induction(monkeypatch):
    now = [0]
    strengthen = custom.strengthen
    monkeypatch.setattr(custom, "strengthen", lambda *arguments: now.append(DAY_S) or strengthen(*arguments))
    result = prove("lock.py", limits=Limits(3600, clock=lambda: now[-1]))[0]
    assert_stopped(result, "time limit of 3600 s", Limit.TIME)
    assert not result.details.picture


@pytest.fixture
def rounds(monkeypatch):
    """The files and efforts so far. The default budgets are too small for the bug of counter.py."""
    for budget, seconds in {"GLANCE_S": 0, "SHORT_SEARCH_S": 0, "STRENGTHEN_S": 0, "LONG_SEARCH_S": 0.01}.items():
        monkeypatch.setattr(custom, budget, seconds)
    prove_file = custom.prove_file
    rounds = []

    def record(name, wanted, how, limits):
        rounds.append((name, how.effort))
        return prove_file(name, wanted, how, limits)

    monkeypatch.setattr(custom, "prove_file", record)
    return rounds


def test_a_time_limit_buys_more_after_every_file_has_had_its_default_budget(rounds):
    results = prove("counter.py", "design.py", limits=Limits(DAY_S))
    assert [result.verdict for result in results] == ["violated", "holds", "holds"]
    assert rounds[:3] == [("counter.py", 1), ("design.py", 1), ("counter.py", 4)]


@pytest.mark.parametrize("time_limit_s", [None, DAY_S])
def test_a_file_gets_no_more_while_other_checks_wait(rounds, time_limit_s):
    turn = FirstTurn(Limits(time_limit_s, is_for_all=True))
    assert prove("counter.py", limits=turn)[0].verdict == "unknown"
    assert (rounds, turn.wants_more) == ([("counter.py", 1)], time_limit_s is not None)


def test_the_time_limit_of_verify_buys_more(rounds, tmp_path):
    (tmp_path / "kubeproof.toml").write_text('[[prove]]\nspecs = ["counter.py"]\n[[prove]]\nspecs = ["design.py"]\n')
    assert "violated" in [result.verdict for result in kubeproof.verify(time_limit_s=DAY_S, jobs=1)]
    assert rounds[:2] == [("counter.py", 1), ("design.py", 1)]


def test_the_budgets_grow_while_time_remains(rounds, monkeypatch):
    monkeypatch.setattr(custom, "LONG_SEARCH_S", 0.0002)
    assert prove("counter.py", limits=Limits(DAY_S))[0].verdict == "violated"
    assert ("counter.py", 64) in rounds


def test_a_file_that_no_budget_has_left_open_gets_no_more(rounds, monkeypatch, tmp_path):
    monkeypatch.setattr(custom, "GLANCE_S", 0.3)
    (tmp_path / "empty.py").write_text(UNWRITTEN)
    assert "is never true" in prove("empty.py", limits=Limits(DAY_S))[0].message
    assert rounds == [("empty.py", 1)]


def test_a_further_round_that_the_clock_ends_only_adds_that_reason(rounds, monkeypatch):
    first = prove("counter.py")[0]
    monkeypatch.setattr(Limits, "resume", lambda limits, spent_s: expire_after(20) if spent_s else limits)
    longer = prove("counter.py", limits=Limits(DAY_S))[0]
    assert longer.message.startswith(f"{first.message}; a longer search was stopped: time limit")
    assert (longer.gaps[-1].limit, longer.details.picture) == (Limit.TIME, first.details.picture)
    assert rounds[1:] == [("counter.py", 1), ("counter.py", 4)]
