"""Turns an exception of the reference, or work without an end, into a Crash that names its place."""

import re
import signal
import traceback
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from kubeproof.impl.client.process import Unrest

LOOP_S = 10
"""A loop that sends no request is interrupted after so much processor time. A whole case takes a thousandth of that."""


class Crash(Exception):
    """Its text is the same for crashes with one cause, such as `KeyError in job.py, _reconcile`."""


@contextmanager
def catch_crashes() -> Iterator[None]:
    """Raise Crash if the reference raises or spins meanwhile."""
    handler = signal.signal(signal.SIGVTALRM, _interrupt)
    signal.setitimer(signal.ITIMER_VIRTUAL, LOOP_S)
    try:
        yield
    except Unrest as error:
        raise Crash(re.sub(r" /\S+", "", str(error))) from error
    except Exception as error:
        frame = traceback.extract_tb(error.__traceback__)[-1]
        raise Crash(f"{type(error).__name__} in {Path(frame.filename).name}, {frame.name}") from error
    finally:
        signal.setitimer(signal.ITIMER_VIRTUAL, 0)
        signal.signal(signal.SIGVTALRM, handler)


def _interrupt(*_: object) -> None:
    raise Unrest("a loop does not end")
