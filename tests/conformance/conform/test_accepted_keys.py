"""A key of `--accepted`, or an id in a plan's `accept`, covers one difference of a component. A script plays its tests."""

from pathlib import Path

import pytest

from kubeproof.conformance.conform import campaign as component_campaign
from kubeproof.conformance.conform.campaign import ComponentUnderTest
from kubeproof.conformance.conform.components import COMPONENTS
from kubeproof.conformance.conform.keys import name_object
from kubeproof.conformance.conform.result import check_component
from kubeproof.conformance.conform.tester import ComponentTester, list_findings
from kubeproof.conformance.operators import campaign
from kubeproof.conformance.operators.effects import identify
from kubeproof.conformance.operators.harness.record import Key, Witness
from kubeproof.conformance.operators.options import Options
from kubeproof.conformance.operators.tester import Outcome
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.settings.acceptance import accept_keys
from kubeproof.conformance.workers.executor import InProcess
from tests.conformance.operators.test_campaign import PLAN, Run, Scripted

RULE = "writes_are_explained"
LABEL = Finding(RULE, "a label is wrong", "POST", (Key("pods", "default", "a"),), 1, variant="metadata.labels")
IMAGE = LABEL._replace(message="the image is wrong", variant="spec.containers.image")
TWIN = LABEL._replace(objects=(Key("pods", "default", "b"),))
OF_LABEL = f"{RULE}: plan pods POST metadata.labels of a in step 1"


class Unopposed:
    def assess(self, *_):
        return None

    def violated(self, *_):
        return ()


@pytest.fixture
def check(monkeypatch, tmp_path):
    """Return a function that tests a component, whose findings are given by the starts of the names of the tests."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.setattr(campaign, "hash_program", str)
    monkeypatch.setattr(campaign, "Processes", lambda _: InProcess())
    monkeypatch.setattr("kubeproof.conformance.operators.harness.faults.events.list_events", lambda *_: ([], []))
    monkeypatch.setattr(ComponentTester, "prepare", lambda _: None)
    monkeypatch.setattr(component_campaign, "require_features", lambda _: None)

    def check(findings, keys=(), *, exits="none", more_of_plan="", **options):
        def script(name, *_):
            found = [finding for start, listed in findings.items() if name.startswith(start) for finding in listed]
            return Run(exits=name.startswith(exits), more={"rule_findings": found, "checked_rules": frozenset({RULE})})

        def run(_tester, task):
            record = Scripted(script).run(task.test, Unopposed())
            return Outcome(record, {}, findings=[] if task.last == 0 else list_findings(record))

        monkeypatch.setattr(ComponentTester, "__call__", run)
        Path("plan.yaml").write_text(PLAN + more_of_plan)
        subject = ComponentUnderTest(COMPONENTS["controller-manager"], ("fork",), has_own_flags=True)
        with accept_keys(keys) as acceptance:
            return check_component("plan.yaml", subject, Options(**options), Limits()), acceptance

    return check


def test_one_update_collects_all_keys_and_they_pass(check):
    findings = {"": [LABEL], "reject": [IMAGE]}
    result, acceptance = check(findings)
    assert result.verdict == "violated"
    assert {*acceptance.found} == {OF_LABEL, f"{RULE}: plan pods POST spec.containers.image of a in step 1 under reject"}
    result, _ = check(findings, acceptance.found)
    assert (result.verdict, result.details.subjects["case"].checked) == ("holds", 0)


@pytest.mark.parametrize(
    "findings",
    [{"": [LABEL, IMAGE]}, {"": [LABEL], "reject": [IMAGE]}, {"": [LABEL, LABEL._replace(step=0)]}, {"": [LABEL, TWIN]}],
    ids=["another field", "under a fault", "another step", "another object"],
)
def test_an_accepted_difference_hides_no_other_of_its_property(check, findings):
    assert check(findings, [OF_LABEL])[0].verdict == "violated"


@pytest.mark.parametrize(
    ("name", "stable"),
    [
        ("web-1", "web-1"),
        ("web-5d8f7c9b4-x7k2p", "web-*-*"),
        ("webx7k2p", "web*"),
        ("nightly-29120310-bcdfg", "nightly-*-*"),
        ("web-bcdfg-scratch", "web-*-scratch"),
        ("pvc-0a1b2c3d-0a1b-4a1b-8a1b-0a1b2c3d4e5f", "pvc-*"),
    ],
)
def test_a_key_names_an_object_in_the_same_way_in_each_run(name, stable):
    assert name_object(LABEL._replace(objects=(Key("pods", "shop", name),))) == f" of shop/{stable}"


def test_a_difference_under_one_fault_is_not_accepted_in_other_tests(check):
    keys = [f"{OF_LABEL} under reject"]
    assert check({"reject": [LABEL]}, keys)[0].verdict == "holds"
    assert check({"reject": [LABEL], "kill-after": [LABEL]}, keys)[0].verdict == "violated"


def test_a_former_key_accepts_nothing_and_is_named(check):
    wide = f"{RULE}: plan pods POST"
    result, acceptance = check({"": [LABEL]}, [wide])
    assert (result.verdict, acceptance.too_wide) == ("violated", {wide: [OF_LABEL]})


def test_an_exit_has_no_key(check):
    result, acceptance = check({}, ["no_exit: plan exit"], exits="reject")
    assert (result.verdict, acceptance.found, acceptance.too_wide) == ("violated", {}, {"no_exit: plan exit": []})


def test_a_test_that_an_expected_violation_ends_is_not_checked(check):
    result, _ = check({}, exits="reject", more_of_plan="hazards: {no_exit: {when: [error], effect: It exits.}}\n")
    assert (result.verdict, result.details.properties[RULE]) == ("unknown", "unknown")


def test_only_the_keys_of_whole_kinds_of_tests_without_races_are_tested(check):
    own = [OF_LABEL, f"{OF_LABEL} under reject"]
    keys = [*own, f"{OF_LABEL} under hold", OF_LABEL.replace("plan", "other"), f"{RULE}: plan pods POST metadata.labels"]
    assert check({}, keys)[1].tested == {*own}
    assert check({}, keys, replay="reject 1 create configmaps default/a #1")[1].tested == {OF_LABEL}


def test_the_id_of_a_rule_names_its_cause(check):
    accepted = f"accept: [{identify(LABEL)}]\n"
    assert check({"": [LABEL]}, more_of_plan=accepted)[0].verdict == "holds"
    assert check({"": [LABEL, IMAGE]}, more_of_plan=accepted)[0].verdict == "violated"
    former = identify(Finding(RULE, ""))
    result, _ = check({"": [LABEL]}, more_of_plan=f"accept: [{former}]\n")
    assert (result.verdict, former in result.details.groups[0].advice) == ("violated", True)


@pytest.mark.parametrize(
    ("metadata", "words"),
    [({"generateName": "web-"}, " of web-*"), ({"ownerReferences": [{"name": "web"}]}, " of web-*"), ({}, " of web-a1e03")],
)
def test_another_implementation_may_generate_names_from_other_characters(metadata, words):
    witness = Witness(0, None, ({"metadata": {"name": "web-a1e03"} | metadata},))
    assert name_object(LABEL._replace(objects=(Key("pods", "default", "web-a1e03"),), evidence=(witness,))) == words
