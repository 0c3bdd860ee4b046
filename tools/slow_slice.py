"""Runs as many random cases of the slow tests as fit into a given time. `make test-slice` seeds them with the commit.

Some cases take many minutes. So each runs in its own pytest, which can be stopped without harm to the others.
"""

from __future__ import annotations

import os
import shlex
import signal
import sys
import time
from collections import Counter, defaultdict
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from enum import StrEnum, auto
from itertools import takewhile
from pathlib import Path
from random import Random
from subprocess import DEVNULL, STDOUT, Popen, TimeoutExpired
from tempfile import TemporaryDirectory
from typing import TextIO
from xml.etree import ElementTree

import click
import psutil

PYTEST = sys.executable, "-m", "pytest", "-q", "-m", "slow"
MAX_PROCESSES = 8
CLEANUP_S = 5


class Outcome(StrEnum):
    PASSED = auto()
    FAILED = auto()
    SKIPPED = auto()
    UNFINISHED = auto()


def draw(cases: Iterable[str], seed: str) -> list[str]:
    """Return one case of each function, in random order. A function with hundreds of cases has the same chance as any other."""
    functions = defaultdict(list)
    for case in sorted(cases):
        functions[case.partition("[")[0]].append(case)

    # Each function has its own generator, so that one whose cases depend on the machine changes no other.
    drawn = []
    for function, choices in functions.items():
        random = Random(f"{seed} {function}")
        drawn.append((random.random(), random.choice(choices)))
    return [case for _, case in sorted(drawn)]


def stop(process: Popen[bytes]) -> None:
    """Let pytest tear down its fixtures, then kill what remains. Servers have their own process groups."""
    descendants = psutil.Process(process.pid).children(recursive=True)
    process.send_signal(signal.SIGINT)
    try:
        process.wait(CLEANUP_S)
    except TimeoutExpired:
        descendants += psutil.Process(process.pid).children(recursive=True)
        process.kill()
    for descendant in descendants:
        with suppress(psutil.NoSuchProcess):
            descendant.kill()


def run_case(case: str, limit_s: float) -> Outcome:
    """Run a case. If it fails, print pytest's output and the command that repeats it."""
    with TemporaryDirectory(ignore_cleanup_errors=True) as folder:
        log = Path(folder, "log")
        report = Path(folder, "junit.xml")
        command = [*PYTEST, f"--junit-xml={report}", f"--basetemp={folder}/tmp", case]
        with log.open("wb") as output, Popen(command, stdin=DEVNULL, stdout=output, stderr=STDOUT) as process:
            try:
                process.wait(limit_s)
            except TimeoutExpired:
                stop(process)
                return Outcome.UNFINISHED

        if process.returncode != 0:
            click.echo(f"$ {shlex.join([*PYTEST, case])}\n{log.read_text(errors='replace')}")
            return Outcome.FAILED
        if ElementTree.parse(report).find(".//skipped") is not None:
            return Outcome.SKIPPED
        return Outcome.PASSED


@click.command()
@click.argument("listing", type=click.File())
@click.option("--seed", required=True, help="Any text. It decides the cases and their order.")
@click.option("--seconds", type=click.FloatRange(min=0), required=True, help="The time for all cases. One may take a third.")
def main(listing: TextIO, seed: str, seconds: float) -> None:
    """Run some of the cases in LISTING, the output of `pytest --collect-only -q -m slow`."""
    cases = draw(takewhile(bool, listing.read().splitlines()), seed)
    if not cases:
        raise click.ClickException(f"{listing.name} lists no tests")
    click.echo(f"to repeat this slice: make test-slice SEED={seed}")
    deadline = time.monotonic() + seconds

    def run_in_time(case: str) -> Outcome | None:
        start = time.monotonic()
        if start >= deadline:
            return None
        outcome = run_case(case, min(seconds / 3, deadline - start))
        click.echo(f"{outcome:10} {time.monotonic() - start:3.0f} s  {case}")
        return outcome

    with ThreadPoolExecutor(min(os.cpu_count() or 1, MAX_PROCESSES)) as pool:
        counts = Counter(pool.map(run_in_time, cases))
    click.echo(", ".join(f"{counts[outcome]} {outcome}" for outcome in Outcome))
    if counts[Outcome.FAILED]:
        sys.exit(1)


if __name__ == "__main__":
    main()
