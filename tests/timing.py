"""Replacements for sleeps and stopwatches, whose results depend on the speed of the machine."""

import asyncio
import selectors
import sys
import time
from collections.abc import Callable, Coroutine
from itertools import count

from kubeproof.conformance.run.limits import Limits

TIMEOUT_S = 300
"""The time after which something counts as hanging. Only a test that fails waits this long."""


def wait_until(condition: Callable[[], object], every_s: float = 0.05) -> None:
    """Poll a condition until it is true."""
    deadline = time.monotonic() + TIMEOUT_S
    while not condition():
        assert time.monotonic() < deadline, f"the condition is still false after {TIMEOUT_S} s"
        time.sleep(every_s)


def expire_after(checks: int) -> Limits:
    """Return a time limit that passes this number of checks, and no more: its clock advances a second whenever it is read."""
    return Limits(time_limit_s=checks, clock=count().__next__)


def run_in_virtual_time(coroutine: Coroutine):
    """Run a coroutine that uses no sockets or threads. Whenever all tasks wait, the clock jumps to the next timer."""
    now = 0.0

    class Selector(selectors.SelectSelector):
        def select(self, timeout=None):
            nonlocal now
            assert timeout is not None, "all tasks wait, and no timer is set"
            now += timeout
            return []

    class Loop(asyncio.SelectorEventLoop):
        def time(self):
            return now

    with asyncio.Runner(loop_factory=lambda: Loop(Selector())) as runner:
        return runner.run(coroutine)


def count_lines(work: Callable[[], object]) -> int:
    """Return the number of lines of Python that a function executes, as a measure of its cost."""
    lines = 0

    def trace(_frame, event, _argument):
        nonlocal lines
        if event == "line":
            lines += 1
        return trace

    previous = sys.gettrace()
    sys.settrace(trace)
    try:
        work()
    finally:
        sys.settrace(previous)
    return lines
