"""Plants each mistake of a table, and tells whether the main job reports a violation, and whether that names the changed file.

The table has tabs and the columns file, line, old and new, like unsafe.tsv. A crash, another number of states, another Run of a
seed and a replay that differs do not count. The checks that claims.tsv names for the nearest files run first. A trial ends at
a violation that names the file, or else after the checks of the file's folder if these have found any.
"""

from __future__ import annotations

import argparse
import multiprocessing
import signal
import tempfile
import time
from collections.abc import Callable, Iterator
from functools import partial
from math import inf
from multiprocessing.connection import Connection
from os.path import commonpath
from pathlib import Path
from typing import NamedTuple

from benchmarks.mutants.coverage import load_checks
from benchmarks.mutants.mutations import Mutation, import_mutated, listed
from benchmarks.mutants.trial import OTHER_OUTCOME, TooSlow
from kubeproof.conformance.run.collector import throttle_collector

CHECK_SECONDS_MAX = 90
"""A mistake can make a search endless."""


class Report(NamedTuple):
    """What the main job says about a mistake."""

    check: str = ""
    """The check that reports a violation, if any."""
    violated: str = ""
    names_file: bool = False
    remarks: tuple[str, ...] = ()
    """The other ways in which checks have failed."""

    def __str__(self) -> str:
        if self.check:
            return f"violated, {'with' if self.names_file else 'without'} the file ({self.check}: {self.violated})"
        return f"missed ({'; '.join(self.remarks) or 'all checks pass'})"


def run_in_fork(work: Callable[[], Report]) -> Report:
    """Return the report of some work that plants a mistake, which must not stay in this process."""

    def send(parent: Connection) -> None:
        tempfile.tempdir = folder  # for counterexamples
        parent.send(work())

    fork = multiprocessing.get_context("fork")
    ours, theirs = fork.Pipe(duplex=False)
    with tempfile.TemporaryDirectory() as folder:
        child = fork.Process(target=send, args=(theirs,))
        child.start()
        theirs.close()
        try:
            report: Report = ours.recv()
        except EOFError:
            report = Report(remarks=("the process has crashed",))
        child.join()
    return report


def run_check(name: str, check: Callable[[], str]) -> Report:
    """Run a check of `load_checks` as the main job does."""
    from kubeproof.conformance.explore.compiled.compiling import postpone_machine_code

    def give_up(*_: object) -> None:
        raise TooSlow

    signal.signal(signal.SIGPROF, give_up)
    try:
        signal.setitimer(signal.ITIMER_PROF, CHECK_SECONDS_MAX)
        with throttle_collector(), postpone_machine_code():
            found = check()
    except (TooSlow, Exception) as error:
        return Report(remarks=(f"{name}: {type(error).__name__}",))
    finally:
        signal.setitimer(signal.ITIMER_PROF, 0)
    if found == OTHER_OUTCOME:
        return Report(remarks=(f"{name}: {found}",))
    return Report(name, found) if found else Report()


def order_checks(path: str) -> Iterator[tuple[str, bool]]:
    """Yield the explorations and simulations of the main job, the likeliest first, with whether each is about a file's folder."""
    from kubeproof.conformance.commands.verify.checks import load_smallest
    from kubeproof.conformance.commands.verify.claims import get_subject, read_claims
    from kubeproof.conformance.commands.verify.selection import read_selection

    rows = read_claims()
    folder = str(Path(path).parent)

    def rank(name: str) -> tuple[int, float, str]:
        nearness = max((len(commonpath([row.file, path])) for row in rows if row.check == name), default=0)
        states = (load_smallest(get_subject(name)).get_pinned_count() or 0) if name.startswith("explore/") else inf
        return -nearness, states, name

    for nearness, _, name in sorted(rank(name) for name in read_selection() if name.startswith(("explore/", "simulate/"))):
        yield name, -nearness >= len(folder)


def try_mistake(mutation: Mutation, seconds: float) -> Report:
    """Return what the main job reports. This process must not have imported the mutated module."""
    import_mutated(mutation)
    checks = load_checks()
    first = Report()
    remarks: list[str] = []
    for name, is_near in order_checks(mutation.path):
        if first.check and not is_near:
            break
        if time.process_time() > seconds:
            remarks.append(f"no time was left for {name} and those after it")
            break
        report = run_check(name, checks[name])
        remarks += report.remarks
        if report.check and mutation.path in _print_result(name):
            return report._replace(names_file=True)
        first = first if first.check else report
    return first._replace(remarks=tuple(remarks))


def _print_result(name: str) -> str:
    """Run a check again, and return what the terminal shows of it."""
    from kubeproof.conformance.commands.verify.advice import present_shipped
    from kubeproof.conformance.commands.verify.checks import list_all
    from kubeproof.conformance.report.together import format_plain_text
    from kubeproof.conformance.run.limits import Limits

    with throttle_collector():
        return format_plain_text([present_shipped(list_all()[name](Limits()))])


def main() -> None:
    """Print a report for each mistake, and their counts."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.mutants.main_job", description=__doc__)
    parser.add_argument("table", type=Path)
    parser.add_argument("--seconds", type=float, default=inf, help="processor time after which no check of a mistake starts")
    options = parser.parse_args()
    reports = []
    for mutation in listed(options.table):
        reports.append(run_in_fork(partial(try_mistake, mutation, options.seconds)))
        print(f"{reports[-1]}: {mutation}", flush=True)
    violated = sum(bool(report.check) for report in reports)
    named = sum(report.names_file for report in reports)
    print(f"the main job reports {violated} of {len(reports)} mistakes with a violation, and names the file for {named}")


if __name__ == "__main__":
    main()
