"""Each rule that only `conform` checks holds on the reference, and finds a planted mistake, and that of a release."""

import os
from contextlib import closing
from pathlib import Path

import pytest
import yaml

from benchmarks.mutants.mutations import Mutation, apply
from kubeproof.conformance.conform.campaign import ComponentUnderTest
from kubeproof.conformance.conform.components import COMPONENTS
from kubeproof.conformance.conform.generated.runner import Runner
from kubeproof.conformance.operators.harness.inputs import REFERENCE
from kubeproof.conformance.operators.options import Options
from kubeproof.conformance.systems.kubernetes.rules import devices
from kubeproof.conformance.systems.kubernetes.rules.checker import load_all_rules
from kubeproof.conformance.systems.kubernetes.rules.rule import CONFORM
from kubeproof.impl.release import Release
from tests.conformance.conform.generated.examples import build_plan
from tests.conformance.conform.releases import find_manager
from tests.conformance.operators.violated_rules import find_violated_rules
from tests.sampling import sample

ROWS = yaml.safe_load(Path(__file__).with_name("planted_mistakes.yaml").read_text())["rules"]
MANAGER = COMPONENTS["controller-manager"]


@pytest.fixture(scope="module")
def runner():
    with closing(Runner(ComponentUnderTest(MANAGER, (REFERENCE,)), Options(release=Release.V1_37))) as runner:
        yield runner


def test_each_rule_has_a_mistake():
    """Those about devices are in rules/test_devices.py."""
    assert {rule.id for rule in load_all_rules().values() if CONFORM in rule.needs} - vars(devices).keys() == ROWS.keys()


@pytest.mark.parametrize("rule", ROWS)
def test_the_rule_holds_and_finds_its_mistake(runner, rule):
    plan = build_plan(*ROWS[rule]["plan"])
    clean = runner.run(plan, 2)
    assert (clean.record.ending.reason, clean.findings) == ("completed", [])
    file, old, new = ROWS[rule]["mistake"]
    replaced = apply(Mutation.of(os.path.normpath(f"impl/controllers/{file}"), old, new))
    try:
        assert rule in find_violated_rules(runner.run(plan, 2).record)
    finally:
        for function, code in replaced:
            function.__code__ = code


@pytest.mark.long
@pytest.mark.xdist_group("processes")
@pytest.mark.parametrize("rule", sample([rule for rule, row in ROWS.items() if "release" in row], ["manual_updates_complete"]))
def test_the_rule_finds_the_bug_of_a_release(rule):
    program = find_manager(ROWS[rule]["release"])
    with closing(Runner(ComponentUnderTest(MANAGER, (program,)), Options())) as runner:
        assert rule in find_violated_rules(runner.run(build_plan(*ROWS[rule]["plan"]), 3).record)
