"""Each cell of docs/during-a-failover.md names a theorem that needs no unmet hypothesis, or says no and has a counterexample."""

import re

import pytest

from kubeproof.conformance.cli.manual import read_page
from kubeproof.conformance.commands.verify import checks
from kubeproof.conformance.commands.verify.parts import PAUSED_LEADERS
from kubeproof.conformance.commands.verify.shipped import read_selection
from kubeproof.conformance.proofs.chain import list_hypotheses
from kubeproof.conformance.scenarios.scenario import load
from kubeproof.models import catalogue
from kubeproof.models.environment.processes import is_on_environment

ROWS = dict(re.findall(r"^\| \[[\w ]+\]\(specifications/(\w+)\.md\) \|(.*)", read_page("during-a-failover.md"), re.MULTILINE))


def test_each_specification_on_the_environment_has_a_row():
    assert ROWS.keys() == {name for name in catalogue.NAMES if is_on_environment(catalogue.load(name))}


@pytest.mark.parametrize("name", ROWS)
def test_the_cells_are_guarantees_or_counterexamples(name):
    spec = catalogue.load(name)
    never, bound, healing = (re.findall(r"`(\w+)`", cell) for cell in ROWS[name].split("|")[:3])
    assert all((never, bound, healing))
    if "**No:**" in ROWS[name]:
        assert spec.mutants[healing.pop(0)].breaks in spec.theorems
    theorems = [spec.theorems[id_] for id_ in healing]
    assert all(theorem.start is not None for theorem in theorems)
    for claim in (*[spec.properties[id_] for id_ in never + bound], *theorems):
        assert [hypothesis.name for hypothesis in list_hypotheses(spec, claim) if hypothesis.unmet] == []
        assert claim.name in {mutant.breaks for mutant in spec.mutants.values()}


def test_the_main_job_explores_a_paused_leader_for_each_row():
    assert checks.list_explorations(PAUSED_LEADERS).keys() <= read_selection()
    assert ROWS.keys() <= {spec for name in PAUSED_LEADERS for spec in load(name).refines}
