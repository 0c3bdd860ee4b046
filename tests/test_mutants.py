"""`make mutants` generates mistakes that compile, and tells those that a check finds from those that none does."""

import gc
import sys
from importlib import import_module
from pathlib import Path

import pytest

from benchmarks.mutants.coverage import IMPORTS, Covered
from benchmarks.mutants.mutations import Mutation, apply, generated, listed
from benchmarks.mutants.statements import ROOT
from benchmarks.mutants.trial import OTHER_OUTCOME, Effort, Fate, Outcome, covering, trial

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
    zones = import_module(MUTATION.module)
    return "" if zones.state_of([False], zones.Options()) == zones.FULL else "no outage"


def forget(mutation: Mutation, monkeypatch: pytest.MonkeyPatch) -> None:
    import_module(mutation.module)
    monkeypatch.delitem(sys.modules, mutation.module)


@pytest.mark.filterwarnings("ignore:.*multi-threaded.*:DeprecationWarning")
def test_fates(monkeypatch: pytest.MonkeyPatch) -> None:
    assert outage() == ""
    forget(MUTATION, monkeypatch)
    checks = {"finds": outage, "misses": lambda: "", "crashes": lambda: str(1 / 0)}
    fates = {name: trial(MUTATION, checks.copy, {name: Covered(1, EXECUTED)}, Effort(10)).fate for name in checks}
    assert fates == {"finds": Fate.FOUND, "misses": Fate.SURVIVED, "crashes": Fate.CRASHED}
    assert trial(MUTATION, checks.copy, {"finds": Covered(1, {})}, Effort(10)).fate is Fate.NOT_EXECUTED
    assert trial(MUTATION, checks.copy, {"finds": Covered(1, EXECUTED)}, Effort(-1)).fate is Fate.UNDECIDED
    assert MUTATION.module not in sys.modules


@pytest.mark.filterwarnings("ignore:.*multi-threaded.*:DeprecationWarning")
def test_a_mutant_that_was_not_applied_has_not_survived() -> None:
    import_module(MUTATION.module)
    covered = {"finds": Covered(1, EXECUTED), IMPORTS: Covered(0, EXECUTED)}
    outcome = trial(MUTATION, lambda: {"finds": outage}, covered, Effort(10))
    assert outcome == Outcome(Fate.UNDECIDED, f"{MUTATION.module} is imported already")


@pytest.mark.filterwarnings("ignore:.*multi-threaded.*:DeprecationWarning")
def test_an_imported_module_is_mutated_if_no_import_has_run_the_statement() -> None:
    import_module(MUTATION.module)
    covered = {"finds": Covered(1, EXECUTED), IMPORTS: Covered(0, {})}
    assert trial(MUTATION, lambda: {"finds": outage}, covered, Effort(10)) == Outcome(Fate.FOUND, "no outage", "finds")
    assert outage() == ""


def test_a_mutation_applies_to_frozen_functions_and_must_change_one() -> None:
    import_module(MUTATION.module)
    gc.freeze()
    replaced = apply(MUTATION)
    try:
        assert outage() == "no outage"
        with pytest.raises(ValueError, match="the mutation changes no function"):
            apply(MUTATION)
    finally:
        for function, code in replaced:
            function.__code__ = code


@pytest.mark.long
def test_a_mutation_applies_to_a_frozen_function_that_its_name_does_not_lead_to(monkeypatch: pytest.MonkeyPatch) -> None:
    zones = import_module(MUTATION.module)
    hidden = zones.state_of
    monkeypatch.setattr(zones, "state_of", lambda *arguments: hidden(*arguments))
    gc.freeze()
    replaced = apply(MUTATION)
    found = outage()
    for function, code in replaced:
        function.__code__ = code
    assert found == "no outage"


@pytest.mark.filterwarnings("ignore:.*multi-threaded.*:DeprecationWarning")
def test_a_declaration_is_mutated_and_tried_against_the_checks_of_its_file(monkeypatch: pytest.MonkeyPatch) -> None:
    mutation = Mutation.of("impl/controllers/ttl_after_finished.py", "(Watched(JOBS),)", "()")
    forget(mutation, monkeypatch)

    def watches() -> str:
        return "" if import_module(mutation.module).TTL_AFTER_FINISHED.watches else "no watch"

    covered = {"other": Covered(0, EXECUTED), "own": Covered(1, {mutation.path: [1]})}
    assert trial(mutation, lambda: {"own": watches}, covered, Effort(10)) == Outcome(Fate.FOUND, "no watch", "own")


def test_a_statement_that_an_import_executes_concerns_the_checks_of_its_file() -> None:
    covered = {"own": Covered(1, {PATH: [1]})}
    assert covering(MUTATION, covered) == []
    assert covering(MUTATION, covered | {IMPORTS: Covered(0, EXECUTED)}) == ["own"]


@pytest.mark.parametrize("table", sorted((ROOT / "benchmarks/mutants").glob("*wakeups.tsv")), ids=lambda path: path.stem)
def test_the_lost_wake_ups_still_fit_the_source(table: Path) -> None:
    mutations = listed(table)
    assert len({*mutations}) == 20
    for mutation in mutations:
        compile(mutation.source, mutation.path, "exec")


def test_families_of_checks_share_the_time() -> None:
    seconds = {"many/1": 1, "many/2": 1.1, "many/3": 1.2, "few/1": 3}
    assert covering(MUTATION, {name: Covered(its, EXECUTED) for name, its in seconds.items()}) == [
        "many/1",
        "many/2",
        "few/1",
        "many/3",
    ]


@pytest.mark.parametrize(
    "table",
    [
        ROOT / f"benchmarks/mutants/{name}.tsv"
        for name in ("unsafe", "drawn", "blind", "upstream", "upstream_drawn", "upstream_controllers", "harmless")
    ],
    ids=lambda path: path.stem,
)
def test_the_listed_mutants_still_fit_the_source(table: Path) -> None:
    mutations = listed(table)
    assert len({*mutations}) == len(table.read_text().splitlines()) - 1
    for mutation in mutations:
        compile(mutation.source, mutation.path, "exec")


@pytest.mark.filterwarnings("ignore:.*multi-threaded.*:DeprecationWarning")
def test_another_outcome_does_not_end_a_trial(monkeypatch: pytest.MonkeyPatch) -> None:
    forget(MUTATION, monkeypatch)
    checks = {"misses": lambda: "", "differs": lambda: OTHER_OUTCOME, "finds": outage}
    covered = {name: Covered(1, EXECUTED) for name in checks}
    assert trial(MUTATION, checks.copy, covered, Effort(100)) == (Fate.FOUND, "no outage", "finds")
    del covered["finds"]
    assert trial(MUTATION, checks.copy, covered, Effort(100)) == (Fate.CHANGED, OTHER_OUTCOME, "differs")
