"""Makes Ctrl-C stop a proof promptly, wherever it arrives.

Z3 loses the signal in three ways. Its own handler cancels the query, and tells nobody. Python ignores an exception in the
`__del__` of a term. And ctypes turns one into an ArgumentError while it converts a term. So Z3's handler is off, and ours only
notes a signal that arrives in Z3's code, for `check_interruption`. No handler in Python runs during a query, so a thread
cancels that.
"""

import os
import signal
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from threading import Event, Lock, Thread, current_thread, main_thread
from types import FrameType
from typing import Any

import z3

SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
RETRY_S = 0.01
"""Z3 ignores a cancellation that comes just before its query starts."""

z3.set_param("ctrl_c", False)
_is_guarded = False
_is_interrupted = False
_canceller: _Canceller | None = None


@contextmanager
def guard_interruption() -> Iterator[None]:
    """End the block with KeyboardInterrupt after each signal that would raise it. Other handlers stay as they are."""
    global _is_guarded, _is_interrupted
    if _is_guarded or current_thread() is not main_thread():
        yield
        return
    numbers = [number for number in SIGNALS if signal.getsignal(number) is signal.default_int_handler]
    try:
        _is_guarded = True
        for number in numbers:
            signal.signal(number, _note_signal)
        yield
    except KeyboardInterrupt:
        _is_interrupted = False  # It is on its way, and may carry a result.
        raise
    finally:
        _stop_canceller()
        _is_guarded = False
        for number in numbers:
            signal.signal(number, signal.default_int_handler)
        if _is_interrupted:
            _is_interrupted = False
            raise KeyboardInterrupt


def check_interruption() -> None:
    """Raise KeyboardInterrupt if a signal has arrived within `guard_interruption`."""
    if _is_interrupted and current_thread() is main_thread():
        raise KeyboardInterrupt


def solve_interruptibly(solver: Any, assumptions: Sequence[Any]) -> Any:
    """Return the result of a solver, unless a signal ends its query."""
    global _canceller
    if not _is_guarded or current_thread() is not main_thread():
        return solver.check(*assumptions)
    canceller = _canceller = _canceller or _Canceller()
    try:
        canceller.aim_at(solver)
        check_interruption()
        return solver.check(*assumptions)
    finally:
        canceller.aim_at(None)
        check_interruption()


def _note_signal(_number: int, frame: FrameType | None) -> None:
    global _is_interrupted
    _is_interrupted = True
    module = frame.f_globals.get("__name__", "") if frame else ""
    if module != __name__ and not module.startswith("z3."):
        raise KeyboardInterrupt


class _Canceller:
    """The thread. Python's handler in C writes the number of each signal into its pipe, even during a query."""

    def __init__(self) -> None:
        self._solver: Any = None
        self._lock = Lock()
        self._has_stopped = Event()
        self._reader, self._writer = os.pipe()
        os.set_blocking(self._writer, False)
        self._thread = Thread(target=self._watch, name="kubeproof canceller", daemon=True)
        self._former_writer = -1
        self._thread.start()
        self._former_writer = signal.set_wakeup_fd(self._writer)

    def aim_at(self, solver: Any) -> None:
        """Name the solver that is about to work. The lock keeps the thread from using Z3 at any other time."""
        with self._lock:
            self._solver = solver

    def stop(self) -> None:
        """End the thread."""
        signal.set_wakeup_fd(self._former_writer)
        self._has_stopped.set()
        os.close(self._writer)
        self._thread.join()
        os.close(self._reader)

    def _watch(self) -> None:
        while received := os.read(self._reader, 1):
            with suppress(OSError):  # An event loop of the caller, if there is one, learns of its signals in the same way.
                os.write(self._former_writer, received)
            while signal.getsignal(received[0]) is _note_signal and not self._has_stopped.wait(RETRY_S):
                with self._lock:
                    if self._solver is not None:
                        self._solver.interrupt()


def _stop_canceller() -> None:
    """A process with threads cannot fork safely, so this also precedes a fork. The next query starts another thread."""
    global _canceller
    if _canceller is not None and current_thread() is main_thread():
        stopped = _canceller
        _canceller = None
        stopped.stop()


os.register_at_fork(before=_stop_canceller)
