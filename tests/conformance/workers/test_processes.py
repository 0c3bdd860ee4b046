"""Tasks that are done by worker processes: results, exceptions, and killed workers."""

import json
import os
import signal
import time
from collections.abc import Callable

import pytest

from kubeproof.conformance.commands.job import Job
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.workers.executor import WorkerLost
from kubeproof.conformance.workers.processes import BACKLOG_PER_PROCESS, Processes, make_local_executor, map_in_order
from tests import commands


@pytest.mark.essential
def test_every_task_has_a_result() -> None:
    calls = []
    found = [*make_local_executor(2).map_unordered(lambda task: (task, os.getpid()), range(10), lambda: calls.append(1))]
    assert sorted(task for task, _ in found) == [*range(10)]
    assert os.getpid() not in {process for _, process in found}
    assert calls
    assert {*make_local_executor(1).map_unordered(lambda _: os.getpid(), range(3), lambda: None)} == {os.getpid()}


def test_what_the_check_raises_ends_the_work() -> None:
    def check() -> None:
        raise TimeoutError("enough")

    for count in (1, 2):
        with pytest.raises(TimeoutError, match="enough"):
            list(make_local_executor(count).map_unordered(len, ["a", "b", "c"], check))


@pytest.mark.parametrize(
    ("ends", "cause"),
    [
        (lambda: os.kill(os.getpid(), signal.SIGKILL), "killed by SIGKILL, which the kernel sends when memory runs out"),
        (lambda: os.kill(os.getpid(), signal.SIGTERM), "killed by SIGTERM"),
        (lambda: os._exit(7), "exited with code 7"),
    ],
)
def test_a_killed_worker_loses_one_task_and_is_reported(ends: Callable[[], None], cause: str) -> None:
    def work(task: int) -> int:
        if task == 3:
            ends()
        return task

    found: list[int] = []
    with pytest.raises(WorkerLost, match=rf"^worker [12] (was )?{cause}$"):
        found.extend(make_local_executor(2).map_unordered(work, range(10), lambda: None))
    assert sorted(found) == [0, 1, 2, 4, 5, 6, 7, 8, 9]


def test_if_all_workers_are_killed_the_work_ends() -> None:
    with pytest.raises(WorkerLost, match=r"^(worker \d+ exited with code 1; ){2}10 workers were lost in all$"):
        list(make_local_executor(2).map_unordered(lambda _: os._exit(1), range(10), lambda: None))


def test_lost_workers_are_replaced() -> None:
    found: list[int] = []
    with pytest.raises(WorkerLost):
        found.extend(Processes(2).map_unordered(lambda task: os._exit(1) if task < 2 else task, range(5), lambda: None))
    assert sorted(found) == [2, 3, 4]


def test_a_loss_that_no_engine_handles_is_no_internal_error() -> None:
    result = Job("check", "log", lambda *_: next(Processes(1).map_unordered(os._exit, [7], lambda: None))).run(Limits())
    assert [(gap.kind, gap.reason) for gap in result.gaps] == [("failed-work", "worker 1 exited with code 7")]


def test_a_lost_task_may_be_repeated() -> None:
    """As on a cluster, where machines come and go."""
    pool = Processes(2)
    pool.attempts = 2
    here = os.getpid()

    def work(task: int) -> int:
        if task == 3:
            os.kill(os.getpid(), signal.SIGKILL)
        return task

    found: list[int] = []
    with pytest.raises(WorkerLost, match=r"^worker \d was killed by SIGKILL"):
        found.extend(pool.map_unordered(work, range(6), lambda: None))
    assert sorted(found) == [0, 1, 2, 4, 5]
    assert os.getpid() == here


def test_simulated_seeds_have_the_results_of_single_ones() -> None:
    options = ("--events", "200", "--bug", "vote_not_stored", "--faults", "crash", "--json")

    def facts(*arguments: str) -> list[tuple[str, bool, int]]:
        """A single seed that misses the bug is `unknown`, but holds beside one that finds it."""
        lines = commands.run(["simulate", "raft", *arguments, *options]).stdout.splitlines()
        return [(each["subject"], each["verdict"] == "violated", each["events"]) for each in map(json.loads, lines)]

    together = facts("--seed", "5", "--seeds", "3")
    assert together == [result for seed in (5, 6, 7) for result in facts("--seed", str(seed))]
    assert {is_violated for _, is_violated, _ in together} == {False, True}


def test_an_exception_in_a_worker_is_raised_here() -> None:
    with pytest.raises(ZeroDivisionError):
        list(make_local_executor(2).map_unordered(lambda task: 1 // task, [1, 0, 2], lambda: None))


def test_results_in_order_do_not_pile_up_behind_a_slow_task():
    taken = []

    def tasks():
        for number in range(20):
            taken.append(number)
            yield number
        raise ValueError("no more")

    def work(number):
        time.sleep(0.2 if number == 0 else 0)
        return -number

    results = map_in_order(work, tasks(), 2, lambda: None)
    assert next(results) == (0, 0)
    assert len(taken) <= 2 * BACKLOG_PER_PROCESS
    assert [next(results) for _ in range(1, 20)] == [(number, -number) for number in range(1, 20)]
    with pytest.raises(ValueError, match="no more"):
        next(results)
