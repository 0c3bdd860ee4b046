"""A function in a fork has its own state, and its process does not outlive the call."""

import os
import signal
import threading
import warnings

import pytest

from kubeproof.conformance.run.limits import LimitReached
from kubeproof.conformance.workers import forking
from kubeproof.conformance.workers.executor import WorkerLost
from kubeproof.conformance.workers.forking import call_in_fork
from kubeproof.conformance.workers.processes import map_in_order


def go_on():
    """Reach no limit."""


def test_a_fork_starts_with_our_state_and_does_not_change_it():
    state = [1, 2]
    assert [call_in_fork(state.pop, go_on) for _ in range(2)] == [2, 2]
    assert state == [1, 2]


def test_a_process_with_threads_forks_without_a_warning():
    ends = threading.Event()
    thread = threading.Thread(target=ends.wait)
    thread.start()
    try:
        with warnings.catch_warnings(record=True, action="always") as caught:
            assert call_in_fork(os.getpid, go_on) != os.getpid()
            assert [*map_in_order(abs, [-1, -2], 2, go_on)] == [(-1, 1), (-2, 2)]
    finally:
        ends.set()
        thread.join()
    assert caught == []


def test_its_exception_is_raised_here():
    with pytest.raises(KeyError, match="missing"):
        call_in_fork(lambda: {}["missing"], go_on)


def test_its_death_is_a_lost_worker():
    with pytest.raises(WorkerLost, match="killed by SIGKILL"):
        call_in_fork(lambda: os.kill(os.getpid(), signal.SIGKILL), go_on)


def test_a_limit_ends_a_function_that_never_returns(monkeypatch):
    def stop():
        raise LimitReached("the time is up")

    monkeypatch.setattr(forking, "CHECK_EVERY_S", 0.01)
    with pytest.raises(LimitReached):
        call_in_fork(threading.Event().wait, stop)
