"""Runs kubeproof on the damaged input of a seed, and says what is wrong with the outcome.

All seeds of a campaign run in one process, since a fork would cost more than most of them. That process can neither use the
network nor start a program: a damaged file may name any host.
"""

import errno
import io
import os
import re
import signal
import sys
import traceback
from collections.abc import Callable, Iterator, Sequence
from contextlib import chdir, contextmanager, redirect_stderr, redirect_stdout
from enum import StrEnum
from functools import cache
from pathlib import Path
from random import Random
from tempfile import TemporaryDirectory
from types import FrameType
from typing import Any, NamedTuple

from kubeproof.conformance.cli.main import _run
from kubeproof.conformance.run.process import internal_errors
from kubeproof.conformance.run.results.result import InvalidInput
from tests.conformance.outages.files import SECRET
from tests.damage.mutations import RENAMING, Mutation, mutate
from tests.damage.originals import FREE_FORM, Original, list_originals
from tests.timing import TIMEOUT_S

LINES_MAX = 30_000_000
"""The budget of a run, in executed lines of Python. No original needs a twentieth of it."""
UNCOUNTED_S = 1.0
"""Counting slows a run down, so it starts only after this processor time. A slow machine fails no run within the budget."""
CONNECTING = ("socket.connect", "socket.sendto", "socket.sendmsg", "socket.getaddrinfo", "socket.gethostbyname")
STARTING = ("subprocess.Popen", "os.posix_spawn", "os.exec", "os.system")
STORED = {"metadata", "spec", "status"}
NAMES_DAMAGE = re.compile(
    r"ignored|has no effect|could not be (?:used|read)|not (?:an? )?events?|(?:\d+ )?skipped|cut off|twice|lack the outcome"
)
"""The words with which a result that holds tells of a part of its input that it has not used."""


class Fault(StrEnum):
    """What kubeproof must never do, whatever its input."""

    INTERNAL_ERROR = "internal error"
    TOO_MUCH_WORK = "too much work"
    SILENT_PASS = "silent pass"
    LEAKED_SECRET = "leaked secret"


class Outcome(NamedTuple):
    """What a run has printed, and its exit code, which is None if it was stopped."""

    exit_code: int | None
    output: str


class Trial(NamedTuple):
    """A seed, with the name of its original."""

    seed: int
    name: str
    mutation: Mutation
    outcome: Outcome
    fault: Fault | None

    def describe(self) -> str:
        """Return what was changed, and the end of what came of it."""
        place = ".".join(map(str, self.mutation.keys)) or repr("".join(self.mutation.lines[:1])[:120])
        title = f"seed {self.seed}, {self.name}: {self.fault} after `{self.mutation.how}` of {place}"
        return f"{title}\n{self.outcome.output[-1500:]}"


def try_seeds(seeds: range, names: Sequence[str] = ()) -> Iterator[Trial]:
    """Yield the trial of each seed, with any original or with one of these. The process stays isolated afterwards."""
    isolate()
    originals = list_originals()
    names = [*names] or [*originals]
    for seed in seeds:
        draw = Random(seed)
        [name] = draw.choices(names, [originals[name].weight for name in names])
        original = originals[name]
        file, text = next(iter(original.files.items()))
        mutation = mutate(text, original.syntax, draw)
        outcome = run(original._replace(files={**original.files, file: mutation.text}))
        yield Trial(seed, name, mutation, outcome, find_fault(original, mutation, outcome))


def find_fault(original: Original, mutation: Mutation, outcome: Outcome) -> Fault | None:
    """Return what is wrong with the outcome of a mutation, if anything."""
    if outcome.exit_code is None:
        return Fault.TOO_MUCH_WORK
    if outcome.exit_code == 4 or internal_errors.PREFIX in outcome.output:
        return Fault.INTERNAL_ERROR
    if SECRET in outcome.output:
        return Fault.LEAKED_SECRET
    has_passed = original.exit_code in (1, 2) and outcome.exit_code == 0
    if has_passed and _is_damage(original, mutation) and not _names_damage(original, outcome):
        return Fault.SILENT_PASS
    return None


def _names_damage(original: Original, outcome: Outcome) -> bool:
    """Whether a result says more about unused input than that of the original, which may have skipped lines, too."""
    return bool({*NAMES_DAMAGE.findall(outcome.output)} - {*NAMES_DAMAGE.findall(run(original).output)})


def _is_damage(original: Original, mutation: Mutation) -> bool:
    """Whether a mutation has left something that no correct system and no careful user would have written."""
    is_free = not set(FREE_FORM).isdisjoint(mutation.keys[:-1])
    is_free |= original.has_stored_objects and mutation.how in RENAMING and not STORED.isdisjoint(mutation.keys)
    # A line that has only lost its end, or that follows zeros, is still there.
    is_lost = mutation.how not in ("join", "zeros") and any(part in line for part in original.evidence for line in mutation.lines)
    return mutation.is_malformed and not is_free and not is_lost


@cache
def isolate() -> None:
    """Make this process refuse all connections and programs, permanently, and keep it from the user's cache."""

    def refuse(event: str, _arguments: tuple[Any, ...]) -> None:
        if event in CONNECTING:
            raise ConnectionRefusedError(errno.ECONNREFUSED, "a trial of damaged input makes no connection")
        if event in STARTING:
            raise FileNotFoundError(errno.ENOENT, "a trial of damaged input starts no program")

    sys.addaudithook(refuse)
    os.environ.update({"KUBEPROOF_NO_CACHE": "1", internal_errors.DEBUG: "1", "COLUMNS": "1000"})


def run(original: Original, lines_max: int = LINES_MAX) -> Outcome:
    """Write some files into a new folder, and run their command there."""
    output = io.TextIOWrapper(io.BytesIO(), "utf-8", "backslashreplace", write_through=True)
    code: int | None
    with TemporaryDirectory() as folder, chdir(folder), redirect_stdout(output), redirect_stderr(output):
        for name, text in original.files.items():
            Path(name).write_text(text, errors="surrogateescape")
        try:
            with _limit_work(lines_max):
                code = _call(original)
        except _OverBudget:
            traceback.print_exc()
            code = None
        except Exception:
            traceback.print_exc()
            code = 4
    output.seek(0)
    return Outcome(code, output.read())


def _call(original: Original) -> int:
    try:
        if not isinstance(original.command, str):
            return original.command()
        # No argument of a process can contain a NUL.
        words = [
            re.sub(r"@(.+)", lambda file: original.files[file[1]].replace("\0", ""), word) for word in original.command.split()
        ]
        sys.argv = ["kubeproof", *words]
        return _run() or 0
    except InvalidInput as error:
        print(error)
        return 3
    except SystemExit as end:
        return int(end.code or 0)


class _OverBudget(BaseException):
    """No `except Exception` of kubeproof may catch this."""


@contextmanager
def _limit_work(lines_max: int) -> Iterator[None]:
    """Raise _OverBudget in a block that executes too many lines. Code in C has no lines, and gets the timeout of all tests."""
    lines = 0
    ticks = 0

    def count(_frame: FrameType, _event: str, _argument: Any) -> Callable[..., Any]:
        nonlocal lines
        lines += 1
        if lines > lines_max:
            raise _OverBudget
        return count

    def start_counting(_signal: int, frame: FrameType | None) -> None:
        nonlocal ticks
        ticks += 1
        if ticks * UNCOUNTED_S > TIMEOUT_S:
            raise _OverBudget
        sys.settrace(count)
        while frame and frame.f_globals is not globals():
            frame.f_trace = count
            frame = frame.f_back

    tracer = sys.gettrace()
    handler = signal.signal(signal.SIGPROF, start_counting)
    signal.setitimer(signal.ITIMER_PROF, UNCOUNTED_S, UNCOUNTED_S)
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_PROF, 0)
        sys.settrace(tracer)
        signal.signal(signal.SIGPROF, handler)
