"""A consumer in a worker takes all items in their order, and ends with its producer."""

import os
import signal

import pytest

from kubeproof.conformance.run.limits import LimitReached
from kubeproof.conformance.workers.executor import WorkerLost
from kubeproof.conformance.workers.pipeline import BATCH, fork_consumer


class Collector:
    def __init__(self, on_seven=lambda: None):
        self.items = []
        self.on_seven = on_seven

    def take(self, item):
        self.items.append(item)
        if item == 7:
            self.on_seven()

    def finish(self):
        return os.getpid(), self.items


def feed(collector, count, check=lambda: None):
    with fork_consumer(collector, int, check) as consumer:
        for item in range(count):
            consumer.take(item)
        return consumer.finish()


@pytest.mark.parametrize("count", [0, 1, BATCH, 5 * BATCH + 1])
def test_a_worker_takes_all_items_and_ends(count):
    pid, items = feed(Collector(), count)
    assert items == [*range(count)]
    with pytest.raises(ProcessLookupError):
        os.kill(pid, 0)


@pytest.mark.parametrize("count", [8, 5 * BATCH])
@pytest.mark.parametrize(
    ("fault", "error"), [(lambda: 1 / 0, ZeroDivisionError), (lambda: os.kill(os.getpid(), signal.SIGKILL), WorkerLost)]
)
def test_a_worker_that_fails_gives_no_result(count, fault, error):
    with pytest.raises(error):
        feed(Collector(fault), count)


def test_a_limit_ends_a_busy_worker():
    parent = os.getpid()

    def check():
        if os.getpid() == parent:
            raise LimitReached("time limit")

    with pytest.raises(LimitReached):
        feed(Collector(signal.pause), 8, check)
