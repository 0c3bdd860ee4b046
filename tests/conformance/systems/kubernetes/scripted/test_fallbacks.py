"""Each periodic fallback of the reference has a script that fails without it, even if no fault is injected."""

import re
from pathlib import Path

import pytest

from benchmarks.mutants.mutations import ROOT, Mutation
from kubeproof.conformance.systems.kubernetes.scripted.execution import Execution
from kubeproof.conformance.systems.kubernetes.scripted.scripts import SCRIPTS
from tests.conformance.systems.kubernetes.scripted.planting import plant

ROWS = [line.split("\t") for line in Path(__file__).with_name("fallbacks.tsv").read_text().splitlines()[1:]]
"""A fallback, a script, and a file of impl/ with a line, a text near that line, and the replacement that removes the fallback."""
PERIODIC_REQUEUE = re.compile(r"return .*Next\(.*\b(period|period_s|\w*PERIOD_S|POLL_S|LOOK_S|\w*SYNC_S)\b")


def find_violated(name: str) -> set[str]:
    script = SCRIPTS[name]()
    return {*Execution(script, Execution(script)).steps[-1].violated} - {rule.id for rule in script.hazards}


@pytest.mark.parametrize("row", ROWS, ids=[row[0] for row in ROWS])
def test_its_script_finds_the_removal_of_a_fallback(row: list[str]) -> None:
    _, script, file, line, old, new = row
    assert not find_violated(script)
    with plant(file, old, new, int(line)):
        assert find_violated(script)


def test_each_periodic_requeue_has_a_row() -> None:
    listed = {Mutation.of(f"impl/{file}", old, new, int(line))[:2] for _, _, file, line, old, new in ROWS}
    periodic = {
        (str(path.relative_to(ROOT)), number)
        for package in ("controllers", "cloud", "node")
        for path in (ROOT / "impl" / package).glob("*.py")
        for number, line in enumerate(path.read_text().splitlines(), 1)
        if PERIODIC_REQUEUE.search(line)
    }
    assert periodic
    assert periodic <= listed
