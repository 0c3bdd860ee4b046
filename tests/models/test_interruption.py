"""Ctrl-C ends a proof wherever it arrives, and never passes for a spent budget."""

import os
import signal
import threading
from contextlib import suppress
from math import inf

import pytest
import z3

from kubeproof.conformance.proofs.second_opinion import check_satisfiability
from kubeproof.models.logic.budgets import solve_within
from kubeproof.models.logic.deadline import check_time, limit_time
from tests.models.test_deadline import place_pigeons

HOUR_S = 3600
ENDLESS = 20
"""No solver refutes so many pigeons within a test."""


@pytest.fixture(autouse=True)
def _handlers():
    former = {number: signal.signal(number, signal.default_int_handler) for number in (signal.SIGINT, signal.SIGTERM)}
    yield
    assert all(signal.signal(number, handler) is signal.default_int_handler for number, handler in former.items())


@pytest.fixture
def send_soon():
    timers = []

    def send_soon(number):
        timers.append(threading.Timer(0.2, os.kill, (os.getpid(), number)))
        timers[-1].start()

    yield send_soon
    for timer in timers:
        timer.cancel()
        timer.join()


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_signal_ends_a_long_query_and_no_later_one(send_soon, number):
    solver = place_pigeons(ENDLESS)
    send_soon(number)
    with pytest.raises(KeyboardInterrupt), limit_time(lambda: inf):
        solve_within(solver, HOUR_S)
    with limit_time(lambda: inf):
        assert solve_within(place_pigeons(3), HOUR_S) == z3.unsat
    assert not [thread for thread in threading.enumerate() if "canceller" in thread.name]


def test_a_worker_that_ignores_the_signal_completes_its_query(send_soon):
    solver = place_pigeons(ENDLESS)
    handler = signal.signal(signal.SIGINT, signal.SIG_IGN)
    solver.set(timeout=500)
    send_soon(signal.SIGINT)
    try:
        assert solver.check() == z3.unknown
    finally:
        signal.signal(signal.SIGINT, handler)
    assert "keyboard" not in solver.reason_unknown()


def test_a_signal_ends_a_long_query_of_cvc5(send_soon):
    pytest.importorskip("cvc5")
    pigeons = [f"p{number}" for number in range(ENDLESS)]
    script = "".join(f"(declare-const {each} Int)(assert (< 0 {each} {ENDLESS}))" for each in pigeons)
    script = f"(set-logic ALL){script}(assert (distinct {' '.join(pigeons)}))(check-sat)"
    send_soon(signal.SIGINT)
    with pytest.raises(KeyboardInterrupt), limit_time(lambda: inf):
        check_satisfiability(script, HOUR_S)


def free_term_during_signal():
    """Python ignores an exception in `__del__`."""
    namespace = {"__name__": "z3.z3", "signal": signal}
    exec("class Term:\n    def __del__(self): signal.raise_signal(signal.SIGINT)\nTerm()", namespace)


def swallow_signal():
    with suppress(KeyboardInterrupt):
        signal.raise_signal(signal.SIGINT)


@pytest.mark.parametrize("lose", [free_term_during_signal, swallow_signal])
def test_a_lost_signal_ends_the_next_loop_or_else_the_block(lose):
    def go_on():
        lose()
        with pytest.raises(KeyboardInterrupt):
            check_time()

    with pytest.raises(KeyboardInterrupt), limit_time(lambda: inf):
        go_on()
    assert check_time() == inf
