"""A user's invariant shares the excuse of the write that has made it false, and no other."""

import json

import pytest

from kubeproof.conformance.conform.campaign import CONSEQUENCE, ComponentCampaign, ComponentUnderTest
from kubeproof.conformance.conform.components import COMPONENTS
from kubeproof.conformance.conform.invariants import check_invariants
from kubeproof.conformance.conform.known_flaws.consequences import excuse_consequences
from kubeproof.conformance.conform.known_flaws.hazards.general import HAZARDS
from kubeproof.conformance.conform.known_flaws.scene import excuse_findings
from kubeproof.conformance.conform.result import demand_hazards
from kubeproof.conformance.conform.tester import list_findings
from kubeproof.conformance.operators.ledger import Case
from kubeproof.conformance.operators.options import Options
from kubeproof.conformance.operators.plan import read_plan
from kubeproof.conformance.operators.tester import Outcome
from kubeproof.conformance.run.limits import Limits
from tests.conformance.conform.known_flaws.cases_of_hazards import observe_all
from tests.conformance.conform.known_flaws.recording import Recording

MANAGER = COMPONENTS["controller-manager"]
ONE_NODE = 'objects("volumeattachments").size() <= 1'
ONE_POD = 'objects("pods").size() <= 1'


@pytest.fixture
def make_plan(tmp_path):
    def make(expression, **keys):
        plan = {"replaces": ["job-controller"], "steps": [{"lose-pod": {"name": "a"}}], "invariants": {"mine": expression}}
        (tmp_path / "plan.yaml").write_text(json.dumps(plan | keys))
        return read_plan(str(tmp_path / "plan.yaml"))

    return make


def check(plan, recording):
    operator, setup, record = recording.replay()
    findings = [*check_invariants(plan.invariants, setup, record), *list_findings(record)]
    excused = excuse_findings(findings, HAZARDS, operator, setup, record)
    return Outcome(record, {}, findings=[*excuse_consequences(excused, plan.invariants, setup, record)])


def list_excuses(plan, recording):
    return {finding.excuse and finding.excuse.id for finding in check(plan, recording).findings if finding.property == "mine"}


@pytest.mark.parametrize(
    ("recording", "expression", "excuse"),
    [
        ("attachment-move.pause", ONE_NODE, "disks_have_one_node"),
        ("job-backoff-limit.freeze", ONE_POD, "no_pod_after_backoff_limit"),
        ("autoscaler-range.next-step", 'objects("replicasets").all(r, r.spec.replicas != 2)', "scaling_is_in_stored_range"),
        # The test has the hazard, but another write makes these false.
        ("attachment-move.pause", 'objects("volumeattachments").size() == 0', None),
        ("job-backoff-limit.freeze", 'objects("pods").all(p, p.status.phase != "Failed")', None),
    ],
)
def test_an_invariant_is_excused_only_with_the_write_that_makes_it_false(make_plan, recording, expression, excuse):
    assert list_excuses(make_plan(expression), Recording.load(recording)) == {excuse}


def test_a_write_without_an_excuse_gives_none_to_an_invariant(make_plan):
    recording = Recording.load("job-backoff-limit.freeze")
    observe_all(recording)
    assert list_excuses(make_plan(ONE_POD), recording) == {None}


def test_an_excused_write_hides_no_other_object_that_keeps_the_invariant_false(make_plan):
    recording = Recording.load("job-backoff-limit.freeze")
    surplus = recording.select("pods *", replica=1, verb="create")[-1]
    other = recording.copy("pods *", "other", {"metadata": {"ownerReferences": None}}).select("pods default/other")[0]
    recording.events.remove(other)
    recording.events.insert(recording.events.index(surplus) + 1, other)
    other.position = surplus.position + 0.5
    assert list_excuses(make_plan(ONE_POD), recording) == {None}


@pytest.mark.parametrize(("replica", "excuse"), [(0, "scaling_is_in_stored_range"), (1, None)])
def test_an_excused_write_hides_no_later_write_of_the_component_to_its_object(make_plan, replica, excuse):
    recording = Recording.load("autoscaler-range.next-step")
    later = recording.select("replicasets* *", replica=0, step=2)[0]
    later.new["metadata"]["annotations"] = {"wrong": "yes"}
    later.replica = replica
    plan = make_plan('objects("replicasets").all(r, r.spec.replicas != 2 && !r.metadata.?annotations.?wrong.hasValue())')
    assert list_excuses(plan, recording) == {excuse}


def decide(plan, forbidden=()):
    subject = ComponentUnderTest(MANAGER, ("fork",), has_own_flags=True, forbidden=frozenset(forbidden))
    campaign = ComponentCampaign(plan.file, plan, subject, Options(), Limits())
    outcome = check(plan, Recording.load("job-backoff-limit.freeze"))
    [entry] = campaign.ledger.add([Case(outcome.record.test.faults, "forward")])
    campaign._decide(entry, outcome, is_replay=False)
    return campaign, entry


def test_an_excused_invariant_is_reported_as_a_hazard_and_does_not_hold(make_plan):
    campaign, entry = decide(make_plan(ONE_POD))
    assert not entry.failure
    [hazard] = [hazard for hazard in campaign.list_hazards() if hazard.id == "mine"]
    assert (hazard.effect, "former-leader" in hazard.when, "--forbid mine" in hazard.replay) == (CONSEQUENCE, True, True)
    assert "mine" in campaign.make_account().outside


def test_an_invariant_that_is_never_false_is_no_hazard(make_plan):
    campaign, _ = decide(make_plan(ONE_NODE))
    assert "mine" not in {*campaign.make_account().outside, *(hazard.id for hazard in campaign.list_hazards())}


def test_a_user_can_forbid_an_invariant_to_be_excused(make_plan):
    plan = make_plan(ONE_POD)
    assert demand_hazards(["mine"], [plan.file], MANAGER)
    _, entry = decide(plan, ["mine"])
    assert {finding.property for finding in entry.failure.findings} == {"mine"}


@pytest.mark.parametrize(("condition", "fails"), [("former-leader", False), ("stale-error", True)])
def test_a_plans_own_entry_decides_under_which_faults_its_invariant_may_be_violated(make_plan, condition, fails):
    _, entry = decide(make_plan(ONE_POD, hazards={"mine": {"when": [condition], "effect": "A second pod runs."}}))
    assert bool(entry.failure) == fails
