"""Shows the progress of a long command in one line on stderr, which is overwritten and finally cleared.

Only a terminal gets it. In the log of a CI job, every update would stay.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial

from kubeproof.conformance.run.terminal import get_unescaped_stderr, rewrite_line


@contextmanager
def open_progress_line() -> Iterator[Callable[[str], None] | None]:
    """Yield a function that replaces the text of the line, or None if stderr is not a terminal."""
    if not sys.stderr.isatty():
        yield None
        return
    show = partial(rewrite_line, get_unescaped_stderr())
    try:
        yield show
    finally:
        show("")
