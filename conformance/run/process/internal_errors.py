"""Reports bugs of kubeproof itself, with enough detail that a maintainer can find them from a user's report.

An unexpected exception becomes one line with the version and the innermost file and line of kubeproof, and the command exits with
code 4. With KUBEPROOF_DEBUG=1 the traceback is printed, too. Mistakes in the user's input are InvalidInput, and never come here.
"""

import os
import pickle
import sys
import traceback
from pathlib import Path

from kubeproof.conformance.run.limits import LimitReached
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.machine import explain_exception
from kubeproof.conformance.run.results.result import InvalidInput

PREFIX = "internal error, a bug in kubeproof itself; please send this line to kubeproof's maintainers: "
DEBUG = "KUBEPROOF_DEBUG"
TEXT_MAX = 300
ROOT = Path(__file__).parents[3]
SOURCES = tuple(ROOT / folder for folder in ("models", "impl", "conformance"))
"""The root alone would not do: a checkout also contains the virtual environment, with all libraries."""
_LOCATION = "kubeproof_location"
"""The attribute in which an exception from a worker carries its file and line."""


def explain_crash(error: Exception) -> Gap:
    """Return the gap for an unexpected exception, which is a bug unless a limit or the machine is at fault."""
    if isinstance(error, LimitReached):
        return error.make_gap()
    if fault := explain_exception(error):
        return fault.make_gap()
    return Gap(GapKind.INTERNAL_ERROR, report_internal_error(error))


def report_internal_error(error: BaseException) -> str:
    """Return the line that describes an internal error, and print its traceback if the user has requested that."""
    from importlib.metadata import PackageNotFoundError, version  # It would slow down the start of every command.

    try:
        installed = version("kubeproof")
    except PackageNotFoundError:
        installed = "(not installed)"
    origin = f"kubeproof {installed}, {_locate(error)}"
    if os.environ.get(DEBUG, "") in ("", "0"):
        origin += f"; {DEBUG}=1 prints the traceback"
    else:
        print_traceback(error)
    text = " ".join(str(error).split())[:TEXT_MAX]
    return f"{PREFIX}{type(error).__name__}: {text} ({origin})"


def print_traceback(error: BaseException) -> None:
    """Print a traceback on standard error, so that the results on standard output stay valid JSON."""
    if sys.stderr is not None:
        traceback.print_exception(error)


def keep_traceback(error: Exception) -> Exception:
    """Return the exception that a worker sends to its parent. Pickling drops a traceback, so it is attached as a note."""
    if isinstance(error, InvalidInput | LimitReached):
        return error
    location = _locate(error)
    note = "In a worker:\n" + "".join(traceback.format_exception(error)).rstrip()
    try:
        pickle.loads(pickle.dumps(error))
    except Exception:  # Otherwise the parent would report the failure to unpickle it, and hide the bug.
        error = RuntimeError(f"{type(error).__name__}: {error}")
    setattr(error, _LOCATION, location)
    error.add_note(note)
    return error


def _locate(error: BaseException) -> str:
    """Return the innermost file and line of kubeproof that an exception has passed, such as impl/raft/log.py:57."""
    if hasattr(error, _LOCATION):
        return str(getattr(error, _LOCATION))
    if isinstance(error, BaseExceptionGroup):
        return _locate(error.exceptions[0])
    for frame in reversed(traceback.extract_tb(error.__traceback__)):
        file = Path(frame.filename)
        if any(file.is_relative_to(folder) for folder in SOURCES):
            return f"{file.relative_to(ROOT)}:{frame.lineno}"
    return "in a library"
