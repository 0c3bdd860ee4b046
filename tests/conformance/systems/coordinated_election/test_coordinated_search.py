"""The search of coordinated leader election: its hazards, their fixes, planted bugs, and its place in `explore failover`."""

from fractions import Fraction
from functools import cache

import pytest

from kubeproof.conformance.commands.explore.inputs import UserInputs, explore_input, load_input
from kubeproof.conformance.explore.system import Event
from kubeproof.conformance.interactive.stepper import Stepper
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.explore import How, explore
from kubeproof.conformance.systems.coordinated_election.model import SYSTEM, model
from kubeproof.conformance.systems.coordinated_election.properties import HAZARDS
from kubeproof.conformance.systems.coordinated_election.state import TICK_S
from kubeproof.conformance.systems.election.coordinated_time import analyze_coordinated
from kubeproof.conformance.systems.election.failover_time import Timing
from kubeproof.impl.election import attempt, coordinator
from tests.conformance.outages.clusters import SCHEDULER, write

GATE = "CoordinatedLeaderElection=true"
SPEC = "coordinated_election"


@pytest.fixture(autouse=True)
def _keep_runs(tmp_path, monkeypatch):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))


def search(settings, **how):
    return explore(SYSTEM, ["candidates=2", *settings.split()], Limits(), How(**how))


def list_reached(result):
    assert result.verdict is Verdict.HOLDS, result.message
    return {hazard.id for hazard in result.details.observable if hazard.steps}


@pytest.mark.parametrize(
    ("hazard", "faults", "fix"),
    [
        ("leaderless_after_lost_write", "fault=crash,lose_write", "regrant"),
        pytest.param("leaderless_with_preferred_holder", "fault=crash,rollback faults=3", "regrant", marks=pytest.mark.slow),
        ("election_stalled", "fault=crash,lose_grant", "requeue_after_error"),
    ],
)
def test_a_fix_removes_its_hazard(hazard, faults, fix):
    assert hazard in list_reached(search(faults))
    assert hazard not in list_reached(search(f"{faults} fixes={fix}"))


@pytest.mark.parametrize(
    ("settings", "hazards"),
    [
        ("fault=skew faults=1", {"two_leaders_by_clock", "deposed_leader"}),
        ("fault=crash,start", set()),
        ("fault=crash,start versions=1.33,1.34", {"deposed_leader"}),
    ],
)
def test_hazards_of_clocks_and_versions(settings, hazards):
    assert list_reached(search(settings)) == hazards


def test_a_grant_of_a_valid_lease_is_found(monkeypatch):
    monkeypatch.setattr(coordinator, "has_expired", lambda *_: True)
    assert search("fault=rollback faults=1").property == "one_leader"


def test_a_lease_that_never_expires_is_found(monkeypatch):
    monkeypatch.setattr(coordinator, "has_expired", lambda *_: False)
    assert search("fault=crash faults=1").property == "leader_returns"


def test_the_release_refines_the_specification():
    assert search("fault=stop,lose_write", refines=(SPEC,)).details.properties[SPEC] is Verdict.HOLDS


@pytest.mark.parametrize(
    ("module", "name", "mistake", "guard"),
    [
        (coordinator, "_pick_holder", lambda candidates: candidates[-1].name, "prefer.is_best"),
        (attempt, "may_write", lambda name, _, record, **__: record.holder_identity == name, "renew.no_preferred_holder"),
    ],
)
def test_the_specification_rejects_a_planted_bug(monkeypatch, module, name, mistake, guard):
    monkeypatch.setattr(module, name, mistake)
    result = search("fault=rollback faults=1", refines=(SPEC,))
    assert guard in result.details["refines"][SPEC]["refused_by"]


@pytest.mark.parametrize(("fault", "name"), [("crash", "crash"), ("stop", "SIGTERM")])
def test_the_longest_failover_is_within_its_formula(fault, name):
    election = model().system

    @cache
    def measure(state):
        events = () if state.list_leaders() else election.list_progress(state)
        return max((measure(election.apply(state, event)) + TICK_S * (event.name == "tick") for event in events), default=0)

    timing = Timing(retry_period=Fraction(TICK_S), release_on_cancel=True)
    (span,) = [failure.alone for failure in analyze_coordinated(timing, Fraction(1)) if failure.name == name]
    assert span.first < measure(election.apply(election.initial()[0], Event(fault, 0))) <= span.last


def test_versions_are_validated():
    with pytest.raises(InvalidInput, match="expected up to 2 versions"):
        search("versions=new")


def test_files_with_the_gate_get_a_search_of_their_election(tmp_path):
    flags = {name: {"feature-gates": GATE} for name in ("kube-apiserver", SCHEDULER)}
    inputs = UserInputs([write(tmp_path, flags=flags, versions={f"{SCHEDULER} on cp-2": "1.33"})])
    result = explore_input("failover", ["faults=1"], inputs, Limits(), How(forbids=("two_leaders_by_clock",)))
    assert [(row.workload, row.property) for row in result.details.searches] == [
        (SCHEDULER, "two_leaders_by_clock"),
        ("replicaset", None),
    ]
    assert load_input("failover", [], inputs).options["versions"] == "1.33,1.34"
    assert load_input("failover", ["feature_gates=CoordinatedLeaderElection=false"], inputs).system == "failover"


def test_a_result_that_holds_names_a_permanent_outage(tmp_path):
    flags = {name: {"feature-gates": GATE} for name in ("kube-apiserver", SCHEDULER)}
    result = explore_input("failover", [f"workload={SCHEDULER}"], UserInputs([write(tmp_path, flags=flags)]), Limits(), How())
    assert list_reached(result) == {*HAZARDS}
    assert result.message == f"no checked property is violated, but a hazard leaves no leader of {SCHEDULER} permanently"


def test_one_can_step_to_a_permanent_outage_and_end_it_beyond_the_budget():
    position = Stepper(load_input("failover", [f"feature_gates={GATE}"], UserInputs())).start.take("controller-manager-1 crashes")
    found = position.find("election_stalled")
    assert (found.outcome, found.bounds) == ("found", {"faults": 1})
    assert position.find(condition=position.stepper.condition_example).outcome == "found"
    while not any("is lost" in choice.sentence for choice in position.choices):
        position = position.take(0)
    position = position.take("is lost").run_on()
    assert [goal.id for goal in position.reached] == ["leaderless_after_lost_write"]
    assert all(choice.beyond == ["faults"] for choice in position.choices if choice.is_fault)
    position = position.take("controller-manager-2 crashes").take("starts with version 1.34").run_on()
    assert position.view.components[-1].value == "leader, 1.34"
