"""`make mutants` generates mistakes that compile, and tells those that a check finds from those that none does."""

from __future__ import annotations

import gc

import pytest

from benchmarks.mutants.coverage import Covered
from benchmarks.mutants.mutations import Mutation, generated
from benchmarks.mutants.statements import ROOT
from benchmarks.mutants.trial import Fate, covering, trial
from kubeproof.impl.controllers import zones

PATH = "impl/controllers/zones.py"
MUTATION = Mutation.of(PATH, "if down and down == len(are_ready):", "if False:")
EXECUTED = {PATH: [MUTATION.statement]}


def test_generated_mutants_are_different_programs() -> None:
    lines, mutations = (ROOT / PATH).read_text().splitlines(), [*generated(PATH)]
    assert MUTATION in mutations
    for _, line, text in mutations:
        assert text != lines[line - 1]
        compile("\n".join([*lines[: line - 1], text, *lines[line:]]), PATH, "exec")


def outage() -> str:
    return "" if zones.state_of([False], zones.Options()) == zones.FULL else "no outage"


@pytest.mark.filterwarnings("ignore:.*multi-threaded.*:DeprecationWarning")
def test_fates() -> None:
    checks = {"finds": outage, "misses": lambda: "", "crashes": lambda: str(1 / 0)}
    fates = {name: trial(MUTATION, checks, {name: Covered(1, EXECUTED)}, 10).fate for name in checks}
    assert fates == {"finds": Fate.FOUND, "misses": Fate.SURVIVED, "crashes": Fate.CRASHED}
    assert trial(MUTATION, checks, {"finds": Covered(1, {})}, 10).fate is Fate.NOT_EXECUTED
    assert trial(MUTATION, checks, {"finds": Covered(1, EXECUTED)}, -1).fate is Fate.UNDECIDED
    assert outage() == ""


@pytest.mark.filterwarnings("ignore:.*multi-threaded.*:DeprecationWarning")
def test_a_mutant_that_was_not_applied_has_not_survived() -> None:
    checks, covered = {"finds": outage}, {"finds": Covered(1, EXECUTED)}
    gc.freeze()
    try:
        assert trial(MUTATION, checks, covered, 10).fate is Fate.FOUND
    finally:
        gc.unfreeze()
    same = Mutation.of(PATH, "down and down ==", "down and down ==")
    assert trial(same, checks, covered, 10) == (Fate.UNDECIDED, f"{PATH}:{same.line}: the mutation changes no function")


def test_families_of_checks_share_the_time() -> None:
    seconds = {"many/1": 1, "many/2": 1.1, "many/3": 1.2, "few/1": 3}
    assert covering(MUTATION, {name: Covered(its, EXECUTED) for name, its in seconds.items()}) == [
        "many/1",
        "many/2",
        "few/1",
        "many/3",
    ]
