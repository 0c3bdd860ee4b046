"""What an accepted key or a hazard excuses in `kubeproof explore --node`, and what it must not hide."""

from pathlib import Path

import pytest
from msgspec import json

import kubeproof
from kubeproof.conformance.nodes.long_runs import campaign, flaws, reproductions, stalls, trials
from kubeproof.conformance.nodes.long_runs.campaign import Plan, Tally
from kubeproof.conformance.nodes.long_runs.cluster import Cluster
from kubeproof.conformance.nodes.long_runs.hazards import HAZARDS, Hazard, list_hazards, list_unguaranteed
from kubeproof.conformance.nodes.long_runs.libraries import open_library
from kubeproof.conformance.nodes.long_runs.properties import Failed
from kubeproof.conformance.nodes.long_runs.saving import Saved
from kubeproof.conformance.nodes.long_runs.storm import Storm
from kubeproof.conformance.nodes.node import Event
from kubeproof.conformance.nodes.programs import ETCD, PROGRAMS, TIKV
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.details.node import NodeDetails
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.acceptance import accept_keys
from kubeproof.conformance.scenarios import node_check, node_searches
from kubeproof.conformance.scenarios.scenario import load
from tests.commands import run


@pytest.fixture(autouse=True)
def _shorten_runs(monkeypatch, tmp_path):
    """No run has a storm, unless a test plants a failure in its place."""
    monkeypatch.setattr(Storm, "blow", lambda _: None)
    monkeypatch.setattr(campaign, "COVERING_RUNS_MAX", 20)
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))


def check(*accepted, runs=3):
    with accept_keys(accepted) as acceptance:
        return node_check.NodeCheck(Plan("reference", {}, 1, runs), Limits(), 1).run(), acceptance


def fail_before_recovery(monkeypatch, *failure, is_hit=lambda _: True, **symptom):
    def run_trials(calm):
        calm.tick()
        if is_hit(calm.cluster.features):
            raise Failed(*failure, "it fails", **symptom)
        trials.run_trials(calm)

    monkeypatch.setattr("kubeproof.conformance.nodes.long_runs.run.run_trials", run_trials)


def test_runs_that_all_end_at_an_accepted_failure_do_not_show_recovery(monkeypatch):
    fail_before_recovery(monkeypatch, "votes_once", "at restart")
    result, _ = check("votes_once: at restart")
    assert (result.verdict, result.details["subjects"]["phase"]["checked"]) == (Verdict.UNKNOWN, 0)
    assert "leader_is_elected" in result.details["not_judged"]


def test_further_runs_replace_those_that_an_accepted_failure_has_ended(monkeypatch):
    fail_before_recovery(monkeypatch, "votes_once", "at restart", is_hit=lambda features: features.seed < 3)
    result, acceptance = check("votes_once: at restart", "members_catch_up: the leader sends nothing")
    assert (result.verdict, result.details["long_runs"] - result.details["whole_runs"]) == (Verdict.HOLDS, 2)
    assert acceptance.tested == set()


def test_an_option_with_which_each_run_ends_at_an_accepted_failure_is_not_checked(monkeypatch):
    fail_before_recovery(monkeypatch, "no_panic", "here", is_hit=lambda features: features.options["pre_vote"])
    result, _ = check("no_panic: here", runs=4)
    assert (result.verdict, result.details["whole_runs"] > 1) == (Verdict.UNKNOWN, True)
    assert "`pre_vote=true`" in result.message


def test_nor_is_a_step_that_always_ends_its_run(monkeypatch):
    def blow(storm):
        if storm._cluster.features.seed == 1:
            storm._cluster.take(1, Event("restart"), 0)
            raise Failed("no_panic", "here", "it fails")

    monkeypatch.setattr(Storm, "blow", blow)
    monkeypatch.setitem(trials._TRIALS, "restart", lambda _: None)
    result, _ = check("no_panic: here")
    assert (result.verdict, "the step `restart`" in result.message) == (Verdict.UNKNOWN, True)


def test_further_runs_look_for_a_trial_that_a_failure_has_interrupted():
    plan = Plan("reference", {}, 1, 1)
    tally = Tally(runs=1, whole_runs=1, interrupted={"failover"})
    campaign.cover_features(plan, tally, Limits())
    assert ("failover" in tally.judged, tally.runs < 5) == (True, True)


@pytest.mark.parametrize(("property_", "verdict"), [("no_panic", Verdict.UNKNOWN), ("leader_stays", Verdict.HOLDS)])
def test_a_trial_that_always_fails_is_excused_only_by_what_it_looks_for(monkeypatch, property_, verdict):
    def fail(_):
        raise Failed(property_, "here", "it fails")

    for name in trials._TRIALS:
        monkeypatch.setitem(trials._TRIALS, name, fail if name == "idle" else lambda _: None)
    result, acceptance = check(f"{property_}: here", runs=6)
    assert (result.verdict, [*acceptance.found]) == (verdict, [f"{property_}: here"])


@pytest.mark.parametrize(
    ("failure", "symptom", "wide", "narrow"),
    [
        (("election_safety", ""), "", "election_safety", []),
        (("log_matching", ""), "other data", "log_matching: other data", []),
        (("campaign_awaits_changes", "at a timeout"), "", "campaign_awaits_changes", ["campaign_awaits_changes: at a timeout"]),
    ],
)
def test_a_key_without_a_cause_accepts_nothing(monkeypatch, failure, symptom, wide, narrow):
    fail_before_recovery(monkeypatch, *failure, symptom=symptom)
    result, acceptance = check(wide, runs=1)
    assert (result.verdict, acceptance.too_wide, [*acceptance.found]) == (Verdict.VIOLATED, {wide: narrow}, narrow)


@pytest.mark.parametrize(("needs", "verdict"), [("tick", Verdict.HOLDS), ("restart", Verdict.VIOLATED)])
def test_a_hazard_excuses_only_a_run_with_the_step_that_it_needs(monkeypatch, needs, verdict):
    monkeypatch.setitem(HAZARDS, ETCD.name, (Hazard("known", "etcd-raft.md", ("here",), (needs,), flaws.ETCD_READ),))
    fail_before_recovery(monkeypatch, "votes_once", "here", is_hit=lambda features: features.seed == 1)
    assert check(runs=1)[0].verdict is verdict


READ_AT_ONCE = "case pb.MsgReadIndex:\n\t\t// only one voting member\n\t\tif r.trk.IsSingleton() {\n"


@pytest.mark.parametrize(
    ("files", "has_it"),
    [
        ({"raft.go": READ_AT_ONCE}, True),
        ({"raft.go": READ_AT_ONCE.replace("() {", "() && r.committedEntryInCurrentTerm() {")}, False),
        ({"raft.go": READ_AT_ONCE, "raft_test.go": "func TestReadOnlyForNewSingleVoterLeader(t *testing.T) {"}, False),
    ],
    ids=["release", "fixed", "regression"],
)
def test_a_checkout_gets_a_hazard_only_if_it_was_never_fixed_there(tmp_path, files, has_it):
    for name, text in files.items():
        (tmp_path / name).write_text(text)
    assert [hazard.id for hazard in list_hazards(ETCD.name, str(tmp_path))] == (["sole_voter_reads_early"] if has_it else [])


def test_an_unknown_version_gets_only_the_hazards_without_a_fix(tmp_path):
    lacking = {*list_hazards(ETCD.name, ETCD.name)} - {*list_hazards(ETCD.name, "./my-adapter --quiet")}
    assert [hazard.id for hazard in lacking] == ["sole_voter_reads_early"]
    nodes = TIKV.name, str(tmp_path), "./my-adapter --quiet"
    assert [bool(list_unguaranteed(TIKV.name, node)) for node in nodes] == [True, False, False]


REPRODUCTIONS = json.Decoder(Saved).decode_lines(reproductions.FILE.read_bytes())


def test_each_cause_of_a_hazard_has_one_reproduction():
    causes = [(name, cause) for name, hazards in HAZARDS.items() for hazard in hazards for cause in hazard.causes]
    assert sorted((saved.node, saved.key.partition(": ")[2]) for saved in REPRODUCTIONS) == sorted(causes)


@pytest.mark.long
@pytest.mark.parametrize("name", PROGRAMS)
def test_each_reproduction_fails_on_its_release(name):
    if reason := PROGRAMS[name].explain_not_built():
        pytest.skip(reason)
    causes = [saved.key.partition(": ")[2] for saved in REPRODUCTIONS if saved.node == name]
    with open_library(name) as library:
        assert [cause for cause in causes if not reproductions.is_reproduced(library, cause)] == []


@pytest.mark.parametrize(("is_fixed", "verdict"), [(False, Verdict.HOLDS), (True, Verdict.VIOLATED)])
def test_a_hazard_that_is_fixed_in_other_code_excuses_no_new_mistake(monkeypatch, is_fixed, verdict):
    """The reference stands for a command. Its fix is to refuse changes, and its new mistake has the cause of the known bug."""
    cause = stalls.BEST_LOG_WITHOUT_VOTE
    monkeypatch.setattr(node_check, "NAMES", ())
    monkeypatch.setitem(HAZARDS, ETCD.name, (Hazard("known", "etcd-raft.md", (cause,), ("tick",), flaws.ETCD_READ),))
    fail_before_recovery(monkeypatch, "leader_is_elected", cause, is_hit=lambda features: features.seed == 1)
    if is_fixed:
        monkeypatch.setattr(Cluster, "is_allowed", lambda _, event: event.name != "change_membership")
    assert check(runs=1)[0].verdict is verdict


@pytest.mark.long
@pytest.mark.skipif(not (TIKV.is_built() and ETCD.is_built()), reason="run `kubeproof adapters`")
def test_a_property_is_left_out_only_if_the_scenario_of_its_bug_still_violates_it():
    still = [
        node_searches._is_still_violated("next_index_above_match_index", node, TIKV.name, Limits())
        for node in (TIKV.name, ETCD.name)
    ]
    assert still == [True, False]


def search(monkeypatch, *bugs, accepted=()):
    monkeypatch.setattr(node_searches, "_list_general", lambda: ["raft-elections"])
    monkeypatch.setattr(node_searches, "load", lambda name, _=(), node=None: load(name, ["members=2", "terms=1"], node))
    details = NodeDetails(library="", seed=0, long_runs=0, walked=0, searched={}, omitted={}, causes=[])
    with accept_keys(accepted) as acceptance:
        node_searches.search_scenarios("reference", None, dict.fromkeys(bugs, True), (), Account(), details, 1, Limits())
    return [problem.key for problem in details.causes], acceptance


def test_a_wrong_step_is_blamed_for_two_leaders_only_if_they_need_it(monkeypatch):
    wide = "election_safety: in raft-elections"
    narrow = "election_safety: after a violation of votes_once in raft-elections"
    keys, acceptance = search(monkeypatch, "vote_granted_twice", accepted=[wide, "votes_once: at restart"])
    assert (keys, acceptance.too_wide, acceptance.tested) == (["votes_once: at MsgVote", narrow], {wide: [narrow]}, {wide})
    monkeypatch.setattr("kubeproof.conformance.nodes.properties.election_safety", lambda one, other: one.role is other.role)
    assert sorted(search(monkeypatch, "vote_granted_twice")[0]) == ["election_safety", "votes_once: at MsgVote"]


@pytest.mark.parametrize("command", ["explore --walks 1", "explore raft-crash", "compare raft-crash", "replay run.ndjson"])
def test_a_name_that_is_both_an_adapter_and_a_folder_is_refused(tmp_path: Path, command):
    (tmp_path / "reference").mkdir()
    (tmp_path / "run.ndjson").touch()
    done = run([*command.split(), "--node", "reference"], tmp_path)
    assert (done.returncode, "./reference" in done.stdout + done.stderr) == (3, True)


def test_the_library_refuses_such_a_name_too(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert kubeproof.explore(node="reference", walks=1, jobs=1).verdict == Verdict.HOLDS
    (tmp_path / "reference").mkdir()
    with pytest.raises(kubeproof.InvalidInput, match=r"\./reference"):
        kubeproof.explore(node="reference", walks=1, jobs=1)
