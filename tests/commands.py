"""Runs kubeproof's commands in forks of one process that has imported everything, and loaded the compiled search.

A command has its own process, folder and environment, as in a shell, but starts in milliseconds.
"""

import os
import sys
from collections.abc import Callable, Mapping, Sequence
from contextlib import chdir
from multiprocessing import get_context
from pathlib import Path
from subprocess import CompletedProcess
from tempfile import TemporaryDirectory

from tests.internal_errors import reject_internal_error
from tests.timing import TIMEOUT_S

ROOT = Path(__file__).parents[1]
FORKS = get_context("forkserver")
FORKS.set_forkserver_preload(["tests.loaded_commands"])


def run(
    arguments: Sequence[str],
    folder: Path | None = None,
    variables: Mapping[str, str] | None = None,
    stdin: str = "",
    patches: Sequence[Callable[[], object]] = (),
) -> CompletedProcess[str]:
    """Run `kubeproof ARGUMENTS`, in this folder and with this environment unless others are given.

    The `patches` are called in its process first.
    """
    with TemporaryDirectory() as place:
        Path(place, "0").write_text(stdin)
        given = ([*arguments], str(folder or Path.cwd()), {**(os.environ if variables is None else variables)}, place, patches)
        process = FORKS.Process(target=_run, args=given)
        with chdir(ROOT):  # The first start imports tests.loaded_commands, and ignores it if it is not found.
            process.start()
        process.join(TIMEOUT_S)
        if process.exitcode is None:
            process.terminate()
            process.join()
        assert process.exitcode is not None
        done = CompletedProcess([*arguments], process.exitcode, Path(place, "1").read_text(), Path(place, "2").read_text())
    return reject_internal_error(done)


def _run(
    arguments: list[str], folder: str, variables: dict[str, str], place: str, patches: Sequence[Callable[[], object]]
) -> None:
    """Take the place of a new process."""
    from kubeproof.conformance.cli import main

    os.chdir(folder)
    os.environ.clear()
    os.environ.update(variables)
    for descriptor, mode in enumerate((os.O_RDONLY, os.O_WRONLY | os.O_CREAT, os.O_WRONLY | os.O_CREAT)):
        os.dup2(os.open(Path(place, str(descriptor)), mode), descriptor)
    sys.stdin = os.fdopen(0)  # multiprocessing has closed it
    sys.argv = ["kubeproof", *arguments]
    for patch in patches:
        patch()
    main()
