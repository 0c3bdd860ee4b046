"""Each key once, in order, at its time; failures wait longer each time."""

import pytest

from kubeproof.impl.client.work_queue import DELAY_MAX_S, Retries, WorkQueue

pytestmark = pytest.mark.fast


def test_a_key_is_due_once() -> None:
    queue = WorkQueue()
    for key in "bab":
        queue.add(key)
    assert queue.has_due(0)
    assert [*queue.take(0)] == ["b", "a"]
    assert not queue.has_due(0)


def test_the_earliest_time_counts() -> None:
    queue = WorkQueue()
    for time in (5, 3, 4):
        queue.add_at("a", time)
    queue.add_at("b", 6)
    assert queue.next_time() == 3
    assert not [*queue.take(2.9)]
    assert [*queue.take(3)] == ["a"]
    assert queue.next_time() == 6, "later times of a key that was due are forgotten"


def test_failures_wait_longer_each_time() -> None:
    queue, now, delays = WorkQueue(), 0.0, []
    for _ in range(20):
        queue.add_failed("a", now)
        time = queue.next_time()
        assert time is not None
        delays.append(time - now)
        now = time
        assert [*queue.take(now)] == ["a"]
    assert [round(each, 3) for each in delays[:4]] == [0.005, 0.01, 0.02, 0.04]
    assert max(delays) == DELAY_MAX_S
    queue.forget_failures("a")
    queue.add_failed("a", 0)
    assert queue.next_time() == 0.005


def test_a_key_is_dropped_after_its_last_attempt_and_then_starts_anew():
    queue, times = WorkQueue(), []
    for _ in range(5):
        queue.add_failed("a", 10, Retries(first_s=1, longest_s=3, attempts=3))
        times.append(queue.next_time())
        queue.remove("a")
    assert times == [11, 12, 13, None, 11]


def test_a_key_is_listed_once_and_removed_from_both_parts():
    queue = WorkQueue()
    queue.add("a")
    queue.add_at("a", 5)
    queue.add_at("b", 7)
    copy = WorkQueue.restore(queue.export(now=1), now=11)
    assert [*copy.times()] == [("a", None), ("b", 17)]
    queue.remove("a")
    assert [*queue.times()] == [("b", 7)]
