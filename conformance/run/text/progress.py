"""Shows what a command is doing, in one line that is rewritten in place: `proving: 5 of 2,261 obligations (3 s)`.

Engines call `show_progress` wherever they can count something, which has no effect unless the command line has opened the line.
A thread draws it, so it also appears during imports, compilations and other work that counts nothing. Where there is no terminal,
`log_progress` prints the same text now and then.
"""

import os
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext, suppress

DELAY_S = 1.0
"""Quicker commands show nothing."""
PERIOD_S = 0.2
LOG_PERIOD_S = 20.0


class _ProgressLine:
    """The line of this process. `draw` replaces its text in the terminal, and is None while it is closed."""

    def __init__(self) -> None:
        self.draw: Callable[[str], None] | None = None
        self.lock = threading.RLock()
        self.position = ""
        self.text = ""
        self.drawn = ""
        self.is_row_free = True

    def replace(self, text: str) -> None:
        with self.lock, suppress(OSError):  # The loss of the terminal must not change a verdict.
            if self.draw and self.is_row_free and text != self.drawn:
                self.drawn = text
                self.draw(text)

    def tick(self, activity: str, show: Callable[[str], None], delay_s: float, period_s: float, closed: threading.Event) -> None:
        started = time.monotonic()
        closed.wait(delay_s)
        while not closed.is_set():
            with self.lock:
                text = ": ".join(filter(None, (activity, self.position, self.text)))
                show(f"{text} ({time.monotonic() - started:.0f} s)")
            closed.wait(period_s)


_line = _ProgressLine()


@contextmanager
def open_progress(activity: str, draw: Callable[[str], None]) -> Iterator[None]:
    """Show the line during a block, and clear it at the end."""
    _line.draw = draw
    try:
        with _tick(activity, _line.replace, DELAY_S, PERIOD_S):
            yield
    finally:
        _line.replace("")
        _line.draw = None


def log_progress(activity: str, write: Callable[[str], None]) -> AbstractContextManager[None]:
    """Write what the line would show during a block, unless it is open."""

    def show(text: str) -> None:
        with suppress(OSError):  # The loss of the pipe must not change a verdict.
            write(text)

    return nullcontext() if is_progress_shown() else _tick(activity, show, LOG_PERIOD_S, LOG_PERIOD_S)


@contextmanager
def _tick(activity: str, show: Callable[[str], None], delay_s: float, period_s: float) -> Iterator[None]:
    # A fork in the middle of a write would leave the locks of the line and of the stream taken in the child.
    os.register_at_fork(before=_line.lock.acquire, after_in_parent=_line.lock.release, after_in_child=_line.lock.release)
    closed = threading.Event()
    ticker = threading.Thread(target=_line.tick, args=(activity, show, delay_s, period_s, closed), name="progress", daemon=True)
    show_position("")
    ticker.start()
    try:
        yield
    finally:
        closed.set()
        ticker.join()


def is_progress_shown() -> bool:
    """Return whether the line is open."""
    return _line.draw is not None


def show_position(text: str) -> None:
    """Say which of several inputs is next."""
    _line.position = text
    _line.text = ""


def show_progress(text: str) -> None:
    """Say how far the work on the current input is. Each number needs its noun."""
    _line.text = text


@contextmanager
def restore_progress() -> Iterator[None]:
    """Show the present text again after a block, which may be a step of a larger work with a count of its own."""
    text = _line.text
    try:
        yield
    finally:
        show_progress(text)


@contextmanager
def hide_progress(*, ends_row: bool = True) -> Iterator[None]:
    """Leave the terminal to a block that prints or prompts. After half a row, the line waits until that is complete."""
    if not is_progress_shown():
        yield
        return
    with _line.lock:
        _line.replace("")
        _line.is_row_free = ends_row
        yield
