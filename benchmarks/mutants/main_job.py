"""Plants each mistake of a table, and tells whether the main job reports a violation, and whether that names the changed file.

The table has tabs and the columns file, line, old and new, like upstream.tsv. A violated property counts, and so does a
difference from a real trace or an interaction file. A crash, another number of states and another Run of a seed do not. The
checks that claims.tsv names for the nearest files run first. A trial ends at a violation that names the file, or else after the
checks of the file's folder if these have found any.

With `--covered`, a trial omits the checks that did not execute the line in the last measurement of coverage.py, and ends at the
first violation. That measurement is right only while impl/ and the checks are unchanged, and it gives the lines of a memoized
function only to the first check that calls it.
"""

import argparse
import multiprocessing
import signal
import tempfile
import time
from collections.abc import Callable, Collection, Iterator, Mapping
from functools import partial
from math import inf
from multiprocessing.connection import Connection
from os.path import commonpath
from pathlib import Path
from typing import NamedTuple

from benchmarks.mutants import coverage
from benchmarks.mutants.coverage import Covered, load_checks
from benchmarks.mutants.mutations import Mutation, import_mutated, listed
from benchmarks.mutants.trial import OTHER_OUTCOME, TooSlow, covering
from kubeproof.conformance.run.process.collector import throttle_collector
from kubeproof.conformance.run.text.english import format_count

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
    changed: int = 0
    """The number of checks that say that no property is violated, but that their count or Run has changed."""

    def __str__(self) -> str:
        if self.check:
            return f"violated, {'with' if self.names_file else 'without'} the file ({self.check}: {self.violated})"
        changes = [f"only the count or the Run has changed in {format_count(self.changed, 'check')}"] if self.changed else []
        return f"missed ({'; '.join([*self.remarks, *changes]) or 'all checks pass'})"


class Scope(NamedTuple):
    """Which checks a mistake gets."""

    seconds: float
    """No check starts after so much processor time."""
    measured: Mapping[str, Covered]
    part: str | None
    is_full: bool = False
    """Whether they are those that the full job has beyond the main job."""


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


def list_job(part: str | None = None, *, is_full: bool = False) -> frozenset[str]:
    """Return the checks of the main job besides the proofs, or those that the full job adds."""
    from kubeproof.conformance.commands.verify.parts import select_parts
    from kubeproof.conformance.commands.verify.selection import list_full_checks, read_selection

    parts = select_parts(part)
    quick = read_selection(parts=parts)
    return frozenset[str]().union(*map(list_full_checks, parts)) - quick if is_full else quick


def order_checks(path: str, names: Collection[str]) -> Iterator[tuple[str, bool]]:
    """Yield checks, each with whether it is about a file's folder. Those come first, and then the cheap ones."""
    from kubeproof.conformance.commands.verify.checks import FAULTLESS, load_smallest
    from kubeproof.conformance.commands.verify.claims import get_subject, read_claims

    rows = read_claims()
    folder = str(Path(path).parent)

    def rank(name: str) -> tuple[int, int, str]:
        nearness = max((len(commonpath([row.file, path])) for row in rows if row.check == name), default=0)
        is_search = name.startswith("explore/") and not name.startswith(FAULTLESS)
        states = (load_smallest(get_subject(name)).get_pinned_count() or 0) if is_search else 0
        return -nearness if nearness >= len(folder) else 0, states, name

    for nearness, _, name in sorted(map(rank, names)):
        yield name, bool(nearness)


def _choose_checks(mutation: Mutation, scope: Scope) -> Iterator[tuple[str, bool]]:
    names = list_job(scope.part, is_full=scope.is_full)
    if mutation.statement:  # The measurement does not tell which checks read a value of a module.
        yield from ((name, False) for name in covering(mutation, scope.measured) if name in names)
        names = names.difference(scope.measured)
    yield from order_checks(mutation.path, names)


def try_mistake(mutation: Mutation, scope: Scope) -> Report:
    """Return what the job reports. This process must not have imported the mutated module."""
    import_mutated(mutation)
    checks = load_checks()
    first = Report()
    remarks: list[str] = []
    changed = 0
    for name, is_near in _choose_checks(mutation, scope):
        if first.check and not is_near:
            break
        if time.process_time() > scope.seconds:
            remarks.append(f"no time was left for {name} and those after it")
            break
        report = run_check(name, checks[name])
        if report.remarks == (f"{name}: {OTHER_OUTCOME}",) and _has_only_changed(name):
            changed += 1
        else:
            remarks += report.remarks
        if report.check and mutation.path in _print_result(name):
            return report._replace(names_file=True)
        first = first if first.check else report
    return first._replace(remarks=tuple(remarks), changed=changed)


def _has_only_changed(name: str) -> bool:
    """Run a check again, and return whether the job says that it has violated no property."""
    from kubeproof.conformance.commands.verify.changes import is_only_changed
    from kubeproof.conformance.commands.verify.checks import list_all
    from kubeproof.conformance.run.limits import Limits

    with throttle_collector():
        return is_only_changed(list_all()[name](Limits()))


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
    parser.add_argument("--covered", action="store_true", help="omit the checks that were measured not to execute the line")
    parser.add_argument("--full", action="store_true", help="give each missed mistake the further checks of the full job")
    parser.add_argument("--part", help="only the checks of this part")
    options = parser.parse_args()
    scope = Scope(options.seconds, coverage.read() if options.covered else {}, options.part)
    reports = []
    further = []
    for mutation in listed(options.table):
        reports.append(run_in_fork(partial(try_mistake, mutation, scope)))
        print(f"{reports[-1]}: {mutation}", flush=True)
        if options.full and not reports[-1].check:
            further.append(run_in_fork(partial(try_mistake, mutation, scope._replace(is_full=True))))
            print(f"    the full job: {further[-1]}", flush=True)
    violated = sum(bool(report.check) for report in reports)
    named = sum(report.names_file for report in reports)
    print(f"the main job reports {violated} of {len(reports)} mistakes with a violation, and names the file for {named}")
    missed = [report for report in reports if not report.check]
    passed = sum(not report.remarks for report in missed)
    print(f"for {passed} of the other {len(missed)}, it passes or says that no property is violated")
    if options.full:
        print(f"the full job reports {violated + sum(bool(report.check) for report in further)} of {len(reports)}")


if __name__ == "__main__":
    main()
