"""Runs the checks that execute a mutated statement, in a fork of this process, until one finds the mistake."""

import multiprocessing
import signal
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from enum import StrEnum
from functools import partial
from multiprocessing.connection import Connection
from typing import NamedTuple

from benchmarks.mutants.coverage import IMPORTS, Covered
from benchmarks.mutants.mutations import Mutation, apply, import_mutated
from kubeproof.conformance.run.process.collector import throttle_collector

SLOWER, GRACE_S = 3, 5
"""A check is given up when it takes so many times as long as without the mutation, and so much more to load the search."""
OTHER_OUTCOME = "not the expected outcome"
"""What a check returns that fails although nothing is violated, as with another number of states."""


class Fate(StrEnum):
    """What becomes of a mutant. Of the fates that several checks give it, the first in this order counts."""

    FOUND = "found"
    CRASHED = "crashed"
    CHANGED = "changed"
    UNDECIDED = "undecided"
    SURVIVED = "survived"
    NOT_EXECUTED = "not executed"


FINDINGS = (Fate.FOUND, Fate.CRASHED)


class Outcome(NamedTuple):
    """The fate of a mutant, with the check that has decided it and what that has found."""

    fate: Fate
    reason: str = ""
    check: str = ""

    def __str__(self) -> str:
        return f"{self.fate} ({self.check}: {self.reason})" if self.check else f"{self.fate} {self.reason}".rstrip()


class TooSlow(BaseException):
    """A check is given up. No code under test may catch this."""


def get_family(check: str) -> str:
    """Return the name that similar checks share."""
    return check.rpartition("/")[0]


def is_run_by_imports(mutation: Mutation, coverage: Mapping[str, Covered]) -> bool:
    """Return whether the statement is executed before any check, so that a value of a module may depend on it."""
    if not mutation.statement:
        return True
    return IMPORTS in coverage and mutation.statement in coverage[IMPORTS].lines.get(mutation.path, ())


def covering(mutation: Mutation, coverage: Mapping[str, Covered]) -> list[str]:
    """Return the checks that execute the statement: the cheapest first, with an equal share of the time for each family.

    What an import executes, such as the declaration of a controller, may matter to any check that executes its file.
    """
    statement, spent, order = mutation.statement, Counter[str](), {}
    is_imported = is_run_by_imports(mutation, coverage)
    for name in sorted(coverage, key=lambda name: coverage[name].seconds):
        executed = coverage[name].lines.get(mutation.path, ())
        if name != IMPORTS and (statement in executed or (is_imported and executed)):
            family = get_family(name)
            order[name] = spent[family] = spent[family] + round(1000 * coverage[name].seconds)
    return sorted(order, key=order.__getitem__)


Checks = Mapping[str, Callable[[], str]]


class Effort(NamedTuple):
    """How a mutant is tried."""

    seconds: float
    """No check starts that would usually end after so much processor time."""
    last_fates: tuple[Fate, ...] = FINDINGS
    """No check starts after one that has given the mutant such a fate."""


def try_all(
    mutations: Sequence[Mutation],
    load: Callable[[], Checks],
    preload: Callable[[], Checks],
    coverage: Mapping[str, Covered],
    effort: Effort,
) -> Iterator[tuple[Mutation, Outcome]]:
    """Yield the outcome of each mutant. Those that need imports of their own come first, and the others share one `preload`."""
    early = [mutation for mutation in mutations if is_run_by_imports(mutation, coverage)]
    for mutation in early:
        yield mutation, trial(mutation, load, coverage, effort)
    checks = preload()
    for mutation in mutations:
        if mutation not in early:
            yield mutation, trial(mutation, lambda: checks, coverage, effort)


def trial(mutation: Mutation, load: Callable[[], Checks], coverage: Mapping[str, Covered], effort: Effort) -> Outcome:
    """Return the fate of a mutant. If imports run its statement, only `load` may import its module."""
    chosen = {name: coverage[name].seconds for name in covering(mutation, coverage)}
    if not chosen:
        return Outcome(Fate.NOT_EXECUTED)
    is_patched = mutation.module in sys.modules and not is_run_by_imports(mutation, coverage)
    plant = partial(apply if is_patched else import_mutated, mutation)
    fork = multiprocessing.get_context("fork")
    ours, theirs = fork.Pipe(duplex=False)
    with tempfile.TemporaryDirectory() as folder:
        child = fork.Process(target=_in_child, args=(theirs, folder, plant, load, chosen, effort))
        child.start()
        theirs.close()
        try:
            outcome: Outcome = ours.recv()
        except EOFError:
            outcome = Outcome(Fate.UNDECIDED, "the process was killed")
        child.join()
    return outcome


Chosen = Mapping[str, float]
"""The names of checks in their order, each with its usual seconds."""


def _in_child(
    parent: Connection, folder: str, plant: Callable[[], object], load: Callable[[], Checks], chosen: Chosen, effort: Effort
) -> None:
    def give_up(*_: object) -> None:
        raise TooSlow

    tempfile.tempdir = folder  # for counterexamples
    signal.signal(signal.SIGPROF, give_up)
    try:
        plant()
    except ValueError as error:
        parent.send(Outcome(Fate.UNDECIDED, str(error)))
    else:
        with throttle_collector():  # as `verify` does
            parent.send(_run_until_found(load(), chosen, effort))


def _run_until_found(checks: Checks, chosen: Chosen, effort: Effort) -> Outcome:
    end = time.process_time() + effort.seconds
    outcome = Outcome(Fate.SURVIVED)
    for name, usual_s in chosen.items():
        if time.process_time() + usual_s > end:
            latest = Outcome(Fate.UNDECIDED, "no time is left", name)
        else:
            latest = _run_check(name, checks[name], usual_s)
        outcome = min(outcome, latest, key=lambda each: [*Fate].index(each.fate))
        if outcome.fate in effort.last_fates:
            break
    return outcome


def _run_check(name: str, check: Callable[[], str], usual_s: float) -> Outcome:
    try:
        signal.setitimer(signal.ITIMER_PROF, SLOWER * usual_s + GRACE_S)
        found = check()
    except TooSlow:
        return Outcome(Fate.UNDECIDED, "it takes too long", name)
    except Exception as error:
        return Outcome(Fate.CRASHED, type(error).__name__, name)
    finally:
        signal.setitimer(signal.ITIMER_PROF, 0)
    if not found:
        return Outcome(Fate.SURVIVED)
    return Outcome(Fate.CHANGED if found == OTHER_OUTCOME else Fate.FOUND, found, name)
