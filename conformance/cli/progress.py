"""Opens the progress line (run/text/progress.py) for a command.

Only a terminal gets it. In the log of a CI job, every update would stay.
"""

import os
from collections.abc import Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext
from functools import partial

from kubeproof.conformance.report.lines import make_printable
from kubeproof.conformance.report.tables import format_table
from kubeproof.conformance.run.text.progress import open_progress
from kubeproof.conformance.run.text.terminal import PassingRows, get_unescaped_stderr, rewrite_line

ACTIVITIES = {
    "adapters": "installing libraries",
    "bugs": "looking for bugs",
    "check": "checking events",
    "compare": "comparing steps",
    "conform": "running tests",
    "doctor": "looking for programs",
    "explore": "exploring states",
    "failover": "simulating failures",
    "interaction": "running directives",
    "manifests": "exploring workloads",
    "operator": "testing the operator",
    "prove": "proving properties",
    "record": "recording events",
    "replay": "replaying events",
    "schedule": "placing pods",
    "simulate": "simulating a cluster",
    "verify": "running checks",
}
"""What each command spends its time on. All others are reading files."""
SERVERS = "serve", "envtest"
"""These wait for clients, with which they share the terminal."""


def open_command_progress(command: str) -> AbstractContextManager[None]:
    """Return the context in which a command shows its progress."""
    stream = get_unescaped_stderr()
    if command in SERVERS or not stream or not stream.isatty() or os.environ.get("TERM") == "dumb":
        return nullcontext()
    return open_progress(ACTIVITIES.get(command, "reading files"), partial(rewrite_line, stream))


@contextmanager
def show_preview(title: str, table: Sequence[Sequence[str]]) -> Iterator[None]:
    """Show a table above the open progress line during a block."""
    with PassingRows() as rows:
        rows.add([title, *format_table([[*map(make_printable, row)] for row in table], rows.width, heads=1)])
        yield
