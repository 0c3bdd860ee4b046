"""Lets the Pythons that tests start note their dependencies, too."""

import os
import sys
import sysconfig
from collections.abc import Callable
from multiprocessing import forkserver, spawn
from pathlib import Path

from tools.selection.watcher import LOG_VARIABLE, ROOT_VARIABLE


def format_start_line() -> str:
    """Return a line of Python that starts to watch its process, if that runs below `make test-changed`."""
    checkout = ascii(str(Path(__file__).parents[2]))
    start = f"sys.path.insert(0, {checkout}), __import__('tools.selection.start'), sys.path.remove({checkout})"
    return f"import os, sys; {ROOT_VARIABLE!r} in os.environ and ({start})\n"


def install_start_line() -> None:
    """Let each Python of this virtual environment run that line, as coverage.py does it."""
    if sys.prefix == sys.base_prefix:
        sys.exit("expected the Python of a virtual environment: run `make test-changed`")
    line = format_start_line()
    file = Path(sysconfig.get_path("purelib"), "_kubeproof_recording.pth")
    if not file.exists() or file.read_text() != line:  # A new time of this file would count as a changed package.
        file.write_text(line)


def share_fork_server() -> None:
    """Start one fork server for all batches, since that of tests/commands.py takes seconds to load."""
    forkserver.ensure_running()
    # A batch is not the parent of the server, so it could not wait for it.
    forkserver._forkserver.ensure_running = lambda: None  # type: ignore[method-assign]
    prepare_plainly = spawn.get_preparation_data
    spawn.get_preparation_data = lambda name: prepare_plainly(name) | {"log": _Log()}


class _Log:
    """The process that unpickles it writes to the log of this one."""

    def __reduce__(self) -> tuple[Callable[[str, str], None], tuple[str, str]]:
        return os.putenv, (LOG_VARIABLE, os.environ[LOG_VARIABLE])
