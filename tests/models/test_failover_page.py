"""docs/during-a-failover.md cites only theorems that need no unmet hypothesis, and a counterexample where nothing heals."""

import re

import pytest

from kubeproof.conformance.cli.pages import read_page
from kubeproof.conformance.commands.verify import checks
from kubeproof.conformance.commands.verify.parts import PAUSED_LEADERS
from kubeproof.conformance.commands.verify.selection import read_selection
from kubeproof.conformance.proofs.chain import list_hypotheses
from kubeproof.conformance.scenarios.scenario import load
from kubeproof.models import catalogue
from kubeproof.models.environment.processes import is_on_environment

SECTION = re.compile(
    r"\*\*Guarantee\.\*\*(.*?)\*\*Bound\.\*\*(.*?)\*\*Healing\.\*\*(.*?)The assumptions are in .*?\(\.\./models/(\w+)",
    re.DOTALL,
)
SECTIONS = {name: parts for *parts, name in SECTION.findall(read_page("during-a-failover.md"))}
CITED = re.compile(r" \(`(\w+)`\)")


def test_each_specification_on_the_environment_has_a_section():
    assert SECTIONS.keys() == {name for name in catalogue.NAMES if is_on_environment(catalogue.load(name))}


@pytest.mark.parametrize("name", SECTIONS)
def test_a_section_cites_guarantees_or_counterexamples(name):
    spec = catalogue.load(name)
    guarantees, bounds, healing = map(CITED.findall, SECTIONS[name])
    assert all((guarantees, bounds, healing))
    if SECTIONS[name][2].startswith((" No.", " Not always.")):
        assert spec.mutants[healing.pop(0)].breaks in spec.theorems
    theorems = [spec.theorems[id_] for id_ in healing]
    assert all(theorem.start is not None for theorem in theorems)
    for claim in (*[spec.properties[id_] for id_ in guarantees + bounds], *theorems):
        assert [hypothesis.name for hypothesis in list_hypotheses(spec, claim) if hypothesis.unmet] == []
        assert claim.name in {mutant.breaks for mutant in spec.mutants.values()}


def test_the_main_job_explores_a_paused_leader_for_each_section():
    assert checks.list_explorations(PAUSED_LEADERS).keys() <= read_selection()
    assert SECTIONS.keys() <= {spec for name in PAUSED_LEADERS for spec in load(name).refines}
