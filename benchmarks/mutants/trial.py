"""Runs the checks that execute a mutated statement, in a fork of this process, until one finds the mistake."""

from __future__ import annotations

import multiprocessing
import signal
import tempfile
import time
from collections import Counter
from collections.abc import Callable, Mapping
from enum import StrEnum
from multiprocessing.connection import Connection
from typing import NamedTuple

from benchmarks.mutants.coverage import IMPORTS, Covered
from benchmarks.mutants.mutations import Mutation, import_mutated
from kubeproof.conformance.run.collector import throttle_collector

SLOWER, GRACE_S = 3, 5
"""A check is given up when it takes so many times as long as without the mutation, and so much more to load the search."""


class Fate(StrEnum):
    """What becomes of a mutant. Only the first two make `kubeproof verify` fail for certain."""

    FOUND = "found"
    CRASHED = "crashed"
    SURVIVED = "survived"
    UNDECIDED = "undecided"
    NOT_EXECUTED = "not executed"


class Outcome(NamedTuple):
    """The fate of a mutant, with the check that has decided it and what that has found."""

    fate: Fate
    reason: str = ""


class _TooSlow(BaseException):
    """No code under test may catch it."""


def covering(mutation: Mutation, coverage: Mapping[str, Covered]) -> list[str]:
    """Return the checks that execute the statement: the cheapest first, with an equal share of the time for each family.

    What an import executes, such as the declaration of a controller, may matter to any check that executes its file.
    """
    statement, spent, order = mutation.statement, Counter[str](), {}
    is_imported = not statement or (IMPORTS in coverage and statement in coverage[IMPORTS].lines.get(mutation.path, ()))
    for name in sorted(coverage, key=lambda name: coverage[name].seconds):
        executed = coverage[name].lines.get(mutation.path, ())
        if name != IMPORTS and (statement in executed or (is_imported and executed)):
            family = name.rpartition("/")[0]
            order[name] = spent[family] = spent[family] + round(1000 * coverage[name].seconds)
    return sorted(order, key=order.__getitem__)


Checks = Mapping[str, Callable[[], str]]


def trial(mutation: Mutation, load: Callable[[], Checks], coverage: Mapping[str, Covered], seconds: float) -> Outcome:
    """Return the fate of a mutant, whose module only `load` may import. No check starts after so much processor time."""
    chosen = {name: coverage[name].seconds for name in covering(mutation, coverage)}
    if not chosen:
        return Outcome(Fate.NOT_EXECUTED)
    fork = multiprocessing.get_context("fork")
    ours, theirs = fork.Pipe(duplex=False)
    with tempfile.TemporaryDirectory() as folder:
        child = fork.Process(target=_in_child, args=(theirs, folder, mutation, load, chosen, seconds))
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
    parent: Connection, folder: str, mutation: Mutation, load: Callable[[], Checks], chosen: Chosen, seconds: float
) -> None:
    def give_up(*_: object) -> None:
        raise _TooSlow

    tempfile.tempdir = folder  # for counterexamples
    signal.signal(signal.SIGPROF, give_up)
    try:
        import_mutated(mutation)
    except ValueError as error:
        parent.send(Outcome(Fate.UNDECIDED, str(error)))
    else:
        with throttle_collector():  # as `verify` does
            parent.send(_first_finding(load, chosen, seconds))


def _first_finding(load: Callable[[], Checks], chosen: Chosen, seconds: float) -> Outcome:
    checks = load()
    end = time.process_time() + seconds
    outcome = Outcome(Fate.SURVIVED)
    for name, usual_s in chosen.items():
        if time.process_time() > end:
            return Outcome(Fate.UNDECIDED, f"no time for {name}")
        try:
            signal.setitimer(signal.ITIMER_PROF, SLOWER * usual_s + GRACE_S)
            found = checks[name]()
        except _TooSlow:
            outcome = Outcome(Fate.UNDECIDED, f"{name} takes too long")
            continue
        except Exception as error:
            return Outcome(Fate.CRASHED, f"{name}: {type(error).__name__}")
        finally:
            signal.setitimer(signal.ITIMER_PROF, 0)
        if found:
            return Outcome(Fate.FOUND, f"{name}: {found}")
    return outcome
