"""Shows what a command is doing, in one line that is rewritten in place: `proving: 5 of 2,261 obligations (3 s)`.

Engines call `show_progress` wherever they can count something, which has no effect unless the command line has opened the line.
A thread draws it, so it also appears during imports, compilations and other work that counts nothing.
"""

import os
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress

DELAY_S = 1.0
"""Quicker commands show nothing."""
PERIOD_S = 0.2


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

    def tick(self, activity: str, closed: threading.Event) -> None:
        started = time.monotonic()
        closed.wait(DELAY_S)
        while not closed.is_set():
            with self.lock:
                text = ": ".join(filter(None, (activity, self.position, self.text)))
                self.replace(f"{text} ({time.monotonic() - started:.0f} s)")
            closed.wait(PERIOD_S)


_line = _ProgressLine()


@contextmanager
def open_progress(activity: str, draw: Callable[[str], None]) -> Iterator[None]:
    """Show the line during a block, and clear it at the end."""
    # A fork in the middle of a write would leave the locks of the line and of the stream taken in the child.
    os.register_at_fork(before=_line.lock.acquire, after_in_parent=_line.lock.release, after_in_child=_line.lock.release)
    closed = threading.Event()
    ticker = threading.Thread(target=_line.tick, args=(activity, closed), name="progress", daemon=True)
    show_position("")
    _line.draw = draw
    ticker.start()
    try:
        yield
    finally:
        closed.set()
        ticker.join()
        _line.replace("")
        _line.draw = None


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
