"""Non-blocking logging to standard error for `kubeproof serve`, one line for each message.

Test suites often start the server with a pipe that they never read. An ordinary write would block once that is full, and freeze
the cluster. So `note` drops a line that cannot be written immediately, and `LOGGING` sends the errors of libraries the same
way.
"""

import logging
import os
import select
import sys
from contextlib import suppress

from kubeproof.conformance.run.process.internal_errors import report_internal_error
from kubeproof.conformance.run.text.terminal import escape

LENGTH_MAX = select.PIPE_BUF
"""The most bytes that a pipe accepts atomically."""
LOGGING = {
    "version": 1,
    "disable_existing_loggers": False,
    "handlers": {"notes": {"class": f"{__name__}.Notes"}},
    "root": {"handlers": ["notes"], "level": "ERROR"},
}
"""The configuration of `logging` that turns the errors of libraries into notes."""


def note(text: str) -> None:
    """Write one line."""
    line = f"kubeproof serve: {escape(' '.join(text.split()))}".encode("utf-8", "backslashreplace")[: LENGTH_MAX - 1] + b"\n"
    with suppress(OSError, ValueError, AttributeError):  # it may be closed, or no file at all
        ready = select.poll()
        ready.register(sys.stderr, select.POLLOUT)
        if ready.poll(0):
            os.write(sys.stderr.fileno(), line)


def note_warning(text: str) -> None:
    """Note a warning."""
    note(f"warning: {text}")


def note_error(where: str, error: Exception) -> None:
    """Note an error that should not happen, with the place in the code."""
    note(f"{where}: {report_internal_error(error)}")


class Notes(logging.Handler):
    """Writes what is logged as notes."""

    def emit(self, record: logging.LogRecord) -> None:
        """Write one record, without a traceback."""
        error = record.exc_info and record.exc_info[1]
        note(record.getMessage() + (f": {type(error).__name__}: {error}" if error else ""))
