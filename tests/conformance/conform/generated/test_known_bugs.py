"""Each known bug is in the real component, and is recognised as itself. Another cause of the same violation is not."""

import shutil
from contextlib import closing
from pathlib import Path

import pytest
import yaml

from kubeproof.conformance.conform.campaign import ComponentUnderTest
from kubeproof.conformance.conform.components import COMPONENTS
from kubeproof.conformance.conform.generated.grammar import load_families
from kubeproof.conformance.conform.generated.known_bugs import KNOWN_BUGS, find_known_bug
from kubeproof.conformance.conform.generated.runner import Runner
from kubeproof.conformance.operators.harness.in_process import REFERENCE
from kubeproof.conformance.operators.harness.inputs import Fault, Point
from kubeproof.conformance.operators.options import Options
from kubeproof.conformance.run.limits import Limits
from kubeproof.impl.release import Release
from tests.conformance.conform.generated.examples import build_plan

EXAMPLES = yaml.safe_load(Path(__file__).with_name("known_bugs.yaml").read_text())["bugs"]
RACE = "victim_ends_first"
"""Its last two steps come together, and the order of two goroutines decides."""
FAULTS = {
    "lost_binding_frees_capacity": (Fault("lose-response", 4, Point(4, "create", "pods/binding", "*", 1)),),
    "binding_of_another_is_unknown": (Fault("pause", 4, Point(4, "create", "pods/binding", "*", 1)),),
    "namesake_is_deleted": (Fault("pause", 2, Point(2, "delete", "pods", "*", 1)),),
    "own_claim_is_unobserved": (Fault("hold", 1, resource="persistentvolumeclaims", span=2),),
    "own_replica_set_is_unobserved": (Fault("hold", 1, resource="replicasets.apps", span=2),),
}
BUGS = {bug.explains.__name__: bug for bug in KNOWN_BUGS}


def make_plan(name):
    return build_plan(*EXAMPLES[name])._replace(faults=FAULTS.get(name, ()))


def test_each_known_bug_has_an_example_and_a_page():
    assert BUGS.keys() == EXAMPLES.keys()
    for bug in KNOWN_BUGS:
        assert (Path(__file__).parents[4] / "docs" / bug.hazard.see.partition("#")[0]).is_file()


@pytest.mark.long
def test_a_bug_is_known_only_until_its_fix():
    with closing(Runner(ComponentUnderTest(COMPONENTS["scheduler"], (REFERENCE,)), Options(release=Release.V1_34))) as runner:
        run = runner.run(make_plan("repelling_pod_leaves"), 3)
    [finding] = run.findings
    assert find_known_bug(run, finding) == BUGS["repelling_pod_leaves"].hazard
    assert find_known_bug(run._replace(operator=run.operator._replace(release=Release.V1_36)), finding) is None


@pytest.mark.long
def test_a_change_that_overtakes_the_report_of_the_scheduler_is_recognised():
    race = Fault("next-step", 2, Point(2, "patch", "pods/status", "*", 1))
    with closing(Runner(ComponentUnderTest(COMPONENTS["scheduler"], (REFERENCE,)), Options(release=Release.V1_34))) as runner:
        run = runner.run(make_plan("affinity_overlooks_own_labels")._replace(faults=(race,)), 3)
    assert run.record.writes[-1].replica
    assert [find_known_bug(run, finding) for finding in run.findings] == [BUGS["affinity_overlooks_own_labels"].hazard]


@pytest.mark.slow
@pytest.mark.xdist_group("processes")
@pytest.mark.parametrize("name", BUGS)
def test_the_release_has_the_bug_until_its_fix(name):
    plan = make_plan(name)
    family = load_families()[plan.family]
    component = next(component for component in COMPONENTS.values() if component.can_replace(family.replaces[0]))
    if not shutil.which(component.executable):
        pytest.skip(f"no {component.executable}: install kubernetes-server from conda-forge")
    with closing(Runner(ComponentUnderTest(component, (component.executable,)), Options())) as runner:
        runner.probe(family, Limits())
        run = runner.run(plan, 3)
    if name == RACE and not run.findings:
        pytest.skip("the race has taken the other side")
    bug = BUGS[name]
    expected = set() if bug.is_fixed(run.operator) else {bug.hazard}
    assert {find_known_bug(run, finding) for finding in run.findings} == expected
