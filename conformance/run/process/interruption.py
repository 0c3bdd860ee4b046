"""Signal handling that lets a command clean up when it is interrupted.

A command starts processes and creates data that must not outlive it. By default, SIGTERM and SIGHUP end Python without
running `finally` blocks, so one context manager turns them into KeyboardInterrupt. The other defers signals during critical
sections, such as the cleanup itself.
"""

from __future__ import annotations

import signal
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from kubeproof.conformance.run.results.result import Result

_TERMINATION_SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)


class Interrupted(KeyboardInterrupt):
    """Ctrl-C, with the result of what was checked until then."""

    def __init__(self, result: Result) -> None:
        super().__init__()
        self.result = result


@contextmanager
def interrupt_on_signals() -> Iterator[None]:
    """Raise KeyboardInterrupt in a block for SIGTERM and SIGHUP, as for Ctrl-C. Ignored signals (nohup) stay ignored."""
    if threading.current_thread() is not threading.main_thread():  # Only that one can handle signals.
        yield
        return
    previous_handlers = {number: signal.getsignal(number) for number in (signal.SIGTERM, signal.SIGHUP)}
    for number, handler in previous_handlers.items():
        if handler is not signal.SIG_IGN:
            signal.signal(number, signal.default_int_handler)
    try:
        yield
    finally:
        for number, handler in previous_handlers.items():
            signal.signal(number, handler)


@contextmanager
def defer_signals() -> Iterator[None]:
    """Defer SIGINT, SIGTERM and SIGHUP until the end of a block, such as one that starts a process or removes data."""
    if threading.current_thread() is not threading.main_thread():  # no other thread is interrupted by signals
        yield
        return
    delayed: list[signal.Signals] = []
    previous_handlers = {number: handler for number in _TERMINATION_SIGNALS if callable(handler := signal.getsignal(number))}
    for number in previous_handlers:
        signal.signal(number, lambda received, _: delayed.append(signal.Signals(received)))
    try:
        yield
    finally:
        for number, handler in previous_handlers.items():
            signal.signal(number, handler)
        for number in delayed:
            signal.raise_signal(number)
