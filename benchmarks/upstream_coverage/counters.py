"""Runs a case on instrumented programs, and keeps Go's coverage counters if the reference explains all its writes."""

import hashlib
import os
import signal
import subprocess
import time
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple
from unittest.mock import patch

from kubeproof.conformance.operators.harness.sandbox.process import DEATH_S, ProcessTree
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.impl.release import Release

SAVE = signal.SIGUSR1
"""An instrumented program exits on this signal, and Go then writes its counters to GOCOVERDIR."""
SCORES_AND_HINTS = (
    r"/scheduler/.*([Ss]cor|_alloca|imagelocality|PreferNoSchedule|Preferred|prioritize|SignPod|isSchedulableAfter)"
)
"""Any node that passes the filters explains a binding, and a needless retry leaves no write.

The signature of a pod only says whether the scores for the previous pod can be used again.
"""


class Case(NamedTuple):
    """A comparison with the programs on the PATH. `run` takes their release, and returns a sentence for each difference."""

    name: str
    run: Callable[[Release], Sequence[str]]
    content: str = ""
    """The counters are obsolete once this changes."""
    uncompared: str = SCORES_AND_HINTS
    """A pattern for `PATH FUNCTION`. These functions do not count, since the case would not notice another result."""


class Results:
    """A folder that several processes may fill. It has blocks of statements, as the lines of Go's profiles name them."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder

    def keep_version(self, version: str) -> None:
        """Note the version of the programs. Raises InvalidInput if the folder has counters of another one."""
        _write(self._folder / "version", version)
        if (kept := self.read_version()) != version:
            raise InvalidInput(str(self._folder), None, f"expected a new folder or results of {version}, got results of {kept}")

    def read_version(self) -> str:
        """Return the version of the programs. Raises InvalidInput."""
        if not (self._folder / "version").exists():
            raise InvalidInput(str(self._folder), None, "expected a folder that `run` has filled")
        return (self._folder / "version").read_text()

    def has(self, case: Case) -> bool:
        """Whether a case has been explained."""
        return self._locate(case).exists()

    def measure(self, case: Case, release: Release) -> Sequence[str]:
        """Run a case, and return its differences. It counts only without any."""
        self._locate(case).unlink(missing_ok=True)
        with TemporaryDirectory() as counters:
            with patch.dict(os.environ, GOCOVERDIR=counters), patch.object(ProcessTree, "kill", _save_and_kill):
                if differences := case.run(release):
                    return differences
            if not any(Path(counters).glob("covcounters.*")):
                return ["no program has written counters"]
            profile = Path(counters, "profile")
            subprocess.run(["go", "tool", "covdata", "textfmt", "-i", counters, "-o", profile], check=True)
            self.add(case, profile.read_text())
        return []

    def add(self, case: Case, profile: str) -> None:
        """Keep the profile of an explained case."""
        counts = [line.rsplit(" ", 1) for line in profile.splitlines()[1:]]
        blocks = "\n".join(sorted(block for block, _ in counts))
        _write(self._folder / "programs" / _digest(blocks), blocks)
        _write(self._locate(case), "\n".join(block for block, count in counts if int(count)))

    def read_blocks(self, cases: Iterable[Case]) -> dict[str, bool]:
        """Return all blocks, and whether one of these cases has run them."""
        run = {block for case in cases if self.has(case) for block in self._locate(case).read_text().splitlines()}
        return {block: block in run for path in self._folder.glob("programs/*") for block in path.read_text().splitlines()}

    def _locate(self, case: Case) -> Path:
        return self._folder / "cases" / f"{case.name}.{_digest(case.content)}"


def _save_and_kill(tree: ProcessTree, kill: Callable[[ProcessTree], None] = ProcessTree.kill) -> None:
    """Let a program save its counters. The harness serves no request meanwhile, so to the cluster this is still a crash."""
    tree.signal(SAVE)
    tree.signal(signal.SIGCONT)
    end = time.monotonic() + DEATH_S
    while tree.exit_code is None and time.monotonic() < end:
        time.sleep(0.01)
    kill(tree)


def _digest(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()[:12]


def _write(path: Path, text: str) -> None:
    if not path.exists():
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
