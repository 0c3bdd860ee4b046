"""Local steps are complete although the kernel kills the processes that compute them, as it does when memory runs out."""

import os
import signal
from types import SimpleNamespace
from typing import Any, cast

import pytest

from kubeproof.conformance.explore import asking
from kubeproof.conformance.explore.asking import Query, StepPool
from kubeproof.conformance.explore.channel import Channel
from kubeproof.conformance.explore.system import Model, System

HERE = os.getpid()


class KillsChildren:
    """A component's step is its state, and a state of 7 ends every process but this one."""

    def receive(self, _component: int, state: Any, _message: Any) -> Any:
        if state == 7 and os.getpid() != HERE:
            os.kill(os.getpid(), signal.SIGKILL)
        return state


class NamesProcess:
    """A component whose step takes as many seconds as its state, and leads to the number of the process."""

    now = 0.0

    def receive(self, _component: int, state: Any, _message: Any) -> Any:
        self.now += state
        return os.getpid()


def test_steps_of_killed_children_are_computed_here(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(asking, "PARALLEL_FROM_S", 0)
    monkeypatch.setattr(asking, "FORK_AFTER_S", 0)
    queries = [Query(0, number % 10, "message") for number in range(1000)]
    with StepPool(Model(cast(System, KillsChildren()), ("one",)), (), 3) as askers:
        for _ in range(2):
            assert [answer.taken for answer in askers.compute_steps(queries)] == [query.state for query in queries]


@pytest.mark.parametrize(
    ("seconds", "at_once", "processes"), [(0.003, 10, 3), (0.00001, 1000, 3), (0.00001, 100, 1), (0.003, 1, 1)]
)
def test_processes_are_started_where_steps_take_long(
    seconds: float, at_once: int, processes: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Even if there are few at once."""
    system = NamesProcess()
    monkeypatch.setattr(asking, "time", SimpleNamespace(perf_counter=lambda: system.now))
    with StepPool(Model(cast(System, system), ("one",)), (), 3) as askers:
        answers = [answer for _ in range(10) for answer in askers.compute_steps([Query(0, seconds, "message")] * at_once)]
    assert len(answers) == 10 * at_once
    assert len({answer.taken for answer in answers}) == processes


def test_processes_are_ended_where_steps_take_longer_to_send(monkeypatch: pytest.MonkeyPatch) -> None:
    system, send = NamesProcess(), Channel.send

    def slowly(channel: Channel, value: object) -> None:
        system.now += 1
        send(channel, value)

    monkeypatch.setattr(asking, "time", SimpleNamespace(perf_counter=lambda: system.now))
    monkeypatch.setattr(Channel, "send", slowly)
    queries = [Query(0, 0.0001, "message")] * (asking.TRIAL_QUERIES + asking.BATCH_SIZE_MAX)
    with StepPool(Model(cast(System, system), ("one",)), (), 3) as askers:
        first, then = ({answer.taken for answer in askers.compute_steps(queries)} for _ in range(2))
    assert len(first) == 3
    assert then == {os.getpid()}
