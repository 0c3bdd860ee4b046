"""Each hazard excuses what the component does, and no near miss. A campaign keeps what the user says about hazards."""

import pickle
from dataclasses import replace
from itertools import chain

import pytest

from kubeproof.conformance.commands.table import present
from kubeproof.conformance.conform.campaign import ComponentCampaign, ComponentUnderTest, select_hazards
from kubeproof.conformance.conform.components import COMPONENTS
from kubeproof.conformance.conform.known_flaws.hazards.general import HAZARDS
from kubeproof.conformance.conform.known_flaws.hazards.scripts import HAZARDS_BY_SCRIPT
from kubeproof.conformance.conform.known_flaws.hazards.shipped import HAZARDS_BY_PLAN
from kubeproof.conformance.operators.harness.record import Ending
from kubeproof.conformance.operators.hazards import ExpectedViolation
from kubeproof.conformance.operators.ledger import Case, Status
from kubeproof.conformance.operators.options import Options
from kubeproof.conformance.operators.result import run_campaign
from kubeproof.conformance.operators.tester import Outcome
from kubeproof.conformance.report.together import format_plain_text
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.campaign import ComponentDetails
from tests.conformance.conform.known_flaws.cases_of_hazards import CASES, fail_for_another_object, observe_all, report_an_update
from tests.conformance.conform.known_flaws.hazard_runs import load_plan, replay
from tests.conformance.conform.known_flaws.recording import Recording

ALL = (*HAZARDS, *chain(*HAZARDS_BY_PLAN.values(), *HAZARDS_BY_SCRIPT.values()))
MANAGER = COMPONENTS["controller-manager"]
LONG = "budget", "job", "replicaset", "scripted-churn"
PARAMETERS = [pytest.param(case, id=case.recording, marks=[pytest.mark.long] if case.plan in LONG else []) for case in CASES]


def list_hazards(case):
    _, hazards = load_plan(case.plan)
    return [hazards[name] for name in case.properties.split()]


def load(case):
    recording = Recording.load(case.recording)
    case.prepare(recording)
    return recording


def collect_violated(findings):
    return {finding.property for finding in findings if not finding.excuse}


def decide_test(recording, forbidden=frozenset(), **expected):
    """Return a campaign of the plan `replicaset`, and its entry for a recorded test."""
    plan = load_plan("replicaset")[0]._replace(hazards=expected)
    subject = ComponentUnderTest(MANAGER, ("fork",), has_own_flags=True, forbidden=forbidden)
    campaign = ComponentCampaign("replicaset", plan, subject, Options(), Limits())
    _, _, record = recording.replay()
    findings = replay("replicaset", recording)(campaign._tester.hazards)
    [entry] = campaign.ledger.add([Case(record.test.faults, "forward")])
    campaign._decide(entry, Outcome(record, {}, findings=findings), is_replay=False)
    return campaign, entry


def test_each_hazard_has_a_case():
    assert {hazard for case in CASES for hazard in list_hazards(case)} == {*ALL}


def test_a_worker_can_return_a_hazard():
    assert [hazard.id for hazard in pickle.loads(pickle.dumps(ALL))] == [hazard.id for hazard in ALL]


@pytest.mark.parametrize("case", PARAMETERS)
def test_a_hazard_excuses_its_case(case):
    findings = replay(case.plan, load(case))(list_hazards(case))
    for hazard in list_hazards(case):
        assert {finding.excuse for finding in findings if finding.property == hazard.id} == {hazard}


@pytest.mark.parametrize("case", PARAMETERS)
def test_only_its_cause_keeps_a_hazard_from_excusing_its_near_miss(case):
    recording = load(case)
    case.near_miss(recording)
    check = replay(case.plan, recording)
    hazards = list_hazards(case)
    # The conditions stay, so the near miss has the kind of fault that the hazard needs.
    widened = [hazard._replace(cause=replace(hazard.cause, fits=lambda *_: True)) for hazard in hazards]
    assert collect_violated(check(hazards)) - collect_violated(check(widened)) == {hazard.id for hazard in hazards}


@pytest.mark.parametrize(("minor", "is_violated"), [(36, False), (37, True), (None, True)])
def test_a_hazard_ends_with_its_fix(minor, is_violated):
    recording = Recording.load("statefulset-rescaling.no-fault")
    report_an_update(recording)
    recording.minor = minor
    assert ("manual_updates_complete" in collect_violated(recording.check(HAZARDS))) == is_violated


@pytest.mark.parametrize(("minor", "is_violated"), [(34, True), (36, False)])
def test_only_a_release_that_awaits_its_own_claims_may_back_off(minor, is_violated):
    recording = Recording.load("statefulset-scaling.hold").drop("*", step=2, replica=1).drop("*", step=2, actor="kubelet")
    recording.minor = minor
    assert ("ordinals_are_complete" in collect_violated(recording.check(HAZARDS))) == is_violated


@pytest.mark.parametrize("is_miscounted", [True, False])
def test_only_a_miscounted_job_may_release_its_running_pod(is_miscounted):
    recording = Recording.load("job.count")
    running = recording.select("pods *", replica=2, verb="create")[-1]
    recording.edit(str(running.key), {"metadata": {"deletionTimestamp": None}})
    if not is_miscounted:
        recording.drop("jobs*", replica=1)
    violations = {finding.code for finding in recording.check(HAZARDS) if not finding.excuse}
    assert ("delete_surplus.too_many_pods" not in violations) == is_miscounted


@pytest.mark.parametrize("near_miss", [None, fail_for_another_object, observe_all])
def test_a_conflict_at_one_claim_of_a_bound_pod_removes_its_reservation_of_another(near_miss):
    # It is the test `plan 389 (device-allocation): pause 9` of seed 301282. The former leader goes on with the second claim.
    recording = Recording.load("second_claim_conflicts")
    if near_miss:
        near_miss(recording)
    [finding] = recording.check(HAZARDS)
    assert (finding.property, finding.objects[0].name) == ("used_devices_stay_reserved", "claim-1")
    assert bool(finding.excuse) == (near_miss is None)


def test_the_invariants_of_a_custom_plan_have_no_known_hazards():
    plan, _ = load_plan("replicaset")
    assert [*select_hazards(plan._replace(file="replicaset.yaml"), MANAGER).values()] == [*HAZARDS]


def test_a_hazard_fails_a_test_only_if_it_is_forbidden():
    recording = Recording.load("replicaset.freeze")
    _, entry = decide_test(recording)
    assert entry.passed.hazards == ["at_most_one_pod", "replica_set", "replicas_not_exceeded"]
    _, entry = decide_test(recording, frozenset({"replica_set"}))
    assert {finding.property for finding in entry.failure.findings} == {"replica_set"}


@pytest.mark.parametrize(
    ("has_cause", "is_own", "heading"), [(True, False, "HAZARD"), (False, True, "HAZARD"), (False, False, "VIOLATED")]
)
def test_a_forbidden_hazard_is_headed_as_one_only_if_its_cause_has_occurred(has_cause, is_own, heading):
    recording = Recording.load("replicaset.freeze")
    if not has_cause:
        observe_all(recording)
    names = "at_most_one_pod", "replica_set", "replicas_not_exceeded"
    own = dict.fromkeys(names if is_own else (), ExpectedViolation(frozenset({"former-leader"}), ""))
    campaign, entry = decide_test(recording, frozenset(names), **own)
    campaign.ledger.mark_failed(entry, entry.failure, is_replay=True)
    campaign.run = lambda: None
    result = run_campaign(campaign, "conform")
    presenter = present(replace(result, details=ComponentDetails(component=MANAGER.name) | result.details))
    assert (result.verdict, format_plain_text([presenter]).split()[0]) == ("violated", heading)
    assert [result.details.properties[name] for name in names] == ["violated"] * 3
    assert ("omit --forbid" in format_plain_text([presenter])) == (heading == "HAZARD")


def test_the_hazard_of_a_user_needs_only_its_condition():
    recording = Recording.load("replicaset.freeze")
    observe_all(recording)
    met, unmet = (ExpectedViolation(frozenset({when}), "") for when in ("former-leader", "error"))
    _, entry = decide_test(recording, at_most_one_pod=met, replicas_not_exceeded=met, replica_set=unmet)
    assert collect_violated(entry.failure.findings) == {"replica_set"}


def test_a_wrong_write_in_a_starved_run_is_a_gap():
    recording = Recording.load("replicaset.freeze")
    recording.ending = Ending("exit", 2, "leaderelection lost")
    campaign, entry = decide_test(recording, frozenset({"replica_set"}))
    assert entry.status is Status.WAITING
    assert [gap.properties for gap in campaign.gaps.values()] == [("replica_set",)]
