"""A line on the terminal that shows a command's progress."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial

from kubeproof.conformance.run.terminal import get_unescaped_stderr, rewrite_line


@contextmanager
def progress() -> Iterator[Callable[[str], None] | None]:
    """A function that replaces the text of the progress line, which is cleared at the end. None if stderr is not a terminal."""
    if not sys.stderr.isatty():
        yield None
        return
    show = partial(rewrite_line, get_unescaped_stderr())
    try:
        yield show
    finally:
        show("")
