"""Runs a default test against the reference with one planted bug."""

import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from subprocess import DEVNULL, PIPE, STDOUT
from tempfile import TemporaryDirectory
from typing import NamedTuple

from benchmarks.foreign_bugs import planting


class DefaultTest(NamedTuple):
    """The options of `serve`, and the commands that test that server. The last one gives the verdict."""

    server: str
    commands: tuple[str, ...]


TESTS = {
    "api_server": DefaultTest(
        "--api-only",
        ("record kubernetes-answers --kubeconfig config --out answers.ndjson", "check answers.ndjson --jobs 1"),
    ),
    "controllers": DefaultTest("--nodes 0", ("conform cluster --kubeconfig config --no-shrink",)),
}
"""The test of each file of bugs."""


class Outcome(NamedTuple):
    """How a test has ended, and which bugs it has reached."""

    code: int
    output: str
    reached: frozenset[str]


def run_test(test: DefaultTest, bug: str) -> Outcome:
    """Run the commands in an empty folder. Their own copy of the reference has no bug."""
    with TemporaryDirectory() as name:
        folder = Path(name)
        with _serve(test.server, bug, folder):
            done = [_run_kubeproof(command, folder) for command in test.commands]
        reached = frozenset((folder / "reached").read_text().split())
    return Outcome(done[-1].returncode, "".join(each.stdout for each in done), reached)


@contextmanager
def _serve(options: str, bug: str, folder: Path) -> Iterator[None]:
    arguments = [bug, str(folder / "reached"), "serve", "--kubeconfig", str(folder / "config"), *options.split()]
    command = [sys.executable, "-m", planting.__name__, *arguments]
    log = folder / "log"
    with (
        log.open("w") as errors,
        subprocess.Popen(command, cwd=planting.ROOT, stdin=DEVNULL, stdout=PIPE, stderr=errors, text=True) as server,
    ):
        try:
            if server.stdout is None or " is ready" not in server.stdout.readline():
                sys.exit(f"{log.read_text()}{bug}: the server did not start")
            yield
            if server.poll() is not None:  # An alarm would then say nothing about the bug.
                sys.exit(f"{bug}: the server exited with the code {server.returncode} during the test")
        finally:
            server.terminate()


def _run_kubeproof(arguments: str, folder: Path) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-m", "kubeproof", *arguments.split()]
    return subprocess.run(command, cwd=folder, stdin=DEVNULL, stdout=PIPE, stderr=STDOUT, text=True, check=False)
