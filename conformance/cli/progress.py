"""A line on the terminal that shows a command's progress."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from kubeproof.conformance.run.terminal import escape, get_unescaped_stderr


@contextmanager
def progress() -> Iterator[Callable[[str], None] | None]:
    """A function that replaces the text of the progress line, which is cleared at the end. None if stderr is not a terminal."""
    if not sys.stderr.isatty():
        yield None
        return
    from rich.console import Console
    from rich.text import Text

    with Console(file=get_unescaped_stderr()).status("") as status:
        yield lambda text: status.update(Text(escape(text)))
