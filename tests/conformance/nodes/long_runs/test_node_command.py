"""`kubeproof explore --node` with long runs, as users call it."""

import json
import os
from pathlib import Path
from typing import Any

import pytest

import kubeproof
from kubeproof.conformance.nodes.long_runs import campaign, flaws, hazards
from kubeproof.conformance.nodes.programs import ETCD, PROGRAMS
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios import node_check, node_searches
from kubeproof.conformance.scenarios.scenario import load
from tests.blocks import read_block
from tests.commands import run
from tests.conformance.nodes.programs import MENDED, edited, written

KEEPS_LEADER = "--set", "node.pre_candidate_keeps_leader=true"
KEY = "candidate_has_no_leader: a pre-candidate at a timeout"


def explore(*arguments: str, patches: tuple = ()) -> tuple[int, dict[str, Any]]:
    done = run(["explore", "--json", *arguments], patches=patches)
    assert done.stdout, done.stderr
    [line] = done.stdout.splitlines()
    return done.returncode, json.loads(line)


def shorten() -> None:
    node_searches._list_general = lambda: ["raft-one-candidate", "raft-recovery"]
    campaign.STEPS_MAX = 1
    campaign.RUNS_PER_TASK = 2


def shrink_nothing() -> None:
    node_check.HAZARD_STEPS_MAX = node_check.PROBLEM_STEPS_MAX = 0


@pytest.mark.essential
def test_failures_with_one_cause_are_one_problem_that_replays(tmp_path: Path) -> None:
    code, result = explore("--node", "reference", "--walks", "6", *KEEPS_LEADER, "--out", str(tmp_path))
    [problem] = [cause for cause in result["causes"] if cause["fails"]]
    assert (code, result["long_runs"], problem["key"]) == (1, 6, KEY)
    replayed = run(["replay", problem["counterexample"]])
    assert (replayed.returncode, replayed.stdout.split()[0]) == (0, "REPRODUCED")

    saved = Path(problem["counterexample"])
    text = saved.read_text()
    saved.write_text(text.replace(KEY, "candidate_has_no_leader"))  # So an earlier version has saved it.
    assert run(["replay", str(saved)]).stdout.startswith("REPRODUCED")
    saved.write_text(text.replace('"pre_candidate_keeps_leader":true', '"pre_candidate_keeps_leader":false'))
    assert "no longer occurs" in run(["replay", str(saved)]).stdout
    for wrong, instead, complaint in [('"reference"', '"touch x"', "--node"), ('"sweeps":', '"sweeps":-', "sweeps")]:
        saved.write_text(text.replace(wrong, instead))
        rejected = run(["replay", str(saved)])
        assert (rejected.returncode, complaint in rejected.stdout + rejected.stderr) == (3, True)


def test_an_accepted_problem_hides_no_other(tmp_path: Path) -> None:
    file = tmp_path / "known.toml"
    file.write_text(f'"{KEY}" = "known"\n')
    arguments = "--node", "reference", "--walks", "6", *KEEPS_LEADER, "--accepted", str(file), "--out", str(tmp_path)
    code, result = explore(*arguments, patches=(shrink_nothing,))
    assert (code, result["accepted_differences"]["accepted"]) == (0, [KEY])
    code, result = explore(*arguments, "--set", "node.read_served_locally=true", patches=(shrink_nothing,))
    assert (code, "read_quorum: too few members" in result["accepted_differences"]["new"]) == (1, True)


def know_local_reads() -> None:
    hazards.HAZARDS[ETCD.name] = (
        hazards.Hazard("local_reads", "etcd-raft.md", ("too few members",), ("read",), flaws.ETCD_READ),
    )
    shrink_nothing()


def test_a_hazard_is_told_once_and_fails_only_if_it_is_forbidden(tmp_path: Path) -> None:
    arguments = [
        "explore",
        "--node",
        "reference",
        "--walks",
        "6",
        "--set",
        "node.read_served_locally=true",
        "--out",
        str(tmp_path),
    ]
    done = run(arguments, patches=(know_local_reads,))
    assert (done.returncode, done.stdout.count("a known bug of the library: too few members")) == (0, 1)
    assert "kubeproof help findings/etcd-raft.md" in done.stdout
    assert run([*arguments, "--forbid", "local_reads"], patches=(know_local_reads,)).returncode == 1


@pytest.mark.essential
def test_the_default_command_searches_and_then_runs() -> None:
    code, result = explore("--node", "reference", "--jobs", "1", patches=(shorten,))
    assert (code, [*result["searched"]], [*result["omitted"]]) == (0, ["raft-one-candidate"], ["raft-recovery"])
    assert (result["long_runs"], result["properties"]["leader_is_elected"]) == (2, "holds")


@pytest.mark.long
@pytest.mark.skipif(not ETCD.is_built(), reason="run `kubeproof adapters etcd-raft`")
def test_the_command_of_the_manual_passes_the_release() -> None:
    _, _, *arguments = read_block("docs/long-runs.md", "explore --node etcd-raft").split()
    code, result = explore(*arguments, patches=(shorten,))
    assert (code, [*result["searched"]], result["long_runs"]) == (0, ["raft-one-candidate"], 2)


def search_elections() -> None:
    shorten()
    node_searches._list_general = lambda: ["raft-elections"]
    node_searches.load = lambda name, _=(), node=None: load(name, ["members=2", "terms=1"], node)


def exhaust_budget() -> None:
    search_elections()
    node_searches.LOCAL_STEPS_MAX = 0


def search_what_the_tutorial_lacks() -> None:
    node_searches._list_general = lambda: ["raft-live", "raft-pre-vote", "raft-replication"]


def test_a_search_that_is_cut_short_is_no_pass() -> None:
    code, result = explore("--node", "reference", "--jobs", "1", patches=(exhaust_budget,))
    assert (code, result["long_runs"], result["message"].startswith("raft-elections: the budget")) == (2, 2, True)


def test_each_scenario_that_a_node_does_not_pass_has_its_reason(tmp_path: Path) -> None:
    """The tutorial's Raft has no options, and commits only after a heartbeat."""
    code, result = explore("--node", edited(tmp_path, MENDED), "--jobs", "1", patches=(search_what_the_tutorial_lacks,))
    assert (code, result["message"].startswith("raft-replication: no explored state reaches committed")) == (2, True)
    assert "raft.election_ends" in result["omitted"]["raft-live"]
    assert "pre_vote" in result["omitted"]["raft-pre-vote"]


def test_a_failure_of_the_adapter_is_no_reason_to_omit_a_scenario(tmp_path: Path) -> None:
    """The third start is that for the first scenario."""
    starts = tmp_path / "starts"
    script = tmp_path / "node.sh"
    script.write_text(f'echo >> "{starts}"; [ $(wc -l < "{starts}") -ne 3 ] && exec {edited(tmp_path, MENDED)}')
    code, result = explore("--node", f"sh {script}", "--jobs", "1", patches=(shorten,))
    assert (code, "exited" in result["message"]) == (3, True)


def test_a_limit_that_only_a_worker_has_reached_is_no_pass() -> None:
    class OfWorker(Limits):
        def check(self) -> None:
            if os.getpid() != parent:
                raise LimitReached("the worker has no memory left")

    parent = os.getpid()
    result = node_check.NodeCheck(campaign.Plan("reference", {}, 1, 2), OfWorker(), 2).run()
    assert (result.verdict, result.message) == (Verdict.UNKNOWN, "the worker has no memory left")


def test_a_checkout_is_built_once_and_named_in_the_replay(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    builds = ["reference"]
    monkeypatch.setattr(node_check, "find_command", lambda _: builds.pop())
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    plan = campaign.Plan(str(tmp_path), {"pre_candidate_keeps_leader": True}, 1, 6)
    result = node_check.NodeCheck(plan, Limits(), 1).run()
    assert (result.subject, result.details["replay"].split()[-2:]) == (str(tmp_path), ["--node", str(tmp_path)])


def test_one_update_accepts_each_violation_of_a_search(tmp_path: Path) -> None:
    file = tmp_path / "known.toml"
    arguments = "--node", "reference", "--set", "node.vote_granted_twice=true", "--accepted", str(file), "--out", str(tmp_path)
    code, result = explore(*arguments, "--update-accepted", "--jobs", "1", patches=(search_elections,))
    found = result["accepted_differences"]["new"]
    assert (code, found[0], [cause["key"] for cause in result["causes"]].count(found[0])) == (1, "votes_once: at MsgVote", 1)
    assert found[1] == "election_safety: after a violation of votes_once in raft-elections"
    code, result = explore(*arguments, "--jobs", "1", patches=(search_elections,))
    assert (code, result["accepted_differences"]["accepted"]) == (0, found)


@pytest.mark.parametrize("walks", [(), ("--walks", "3")], ids=["search", "long runs"])
def test_a_key_that_a_scenario_leaves_out_is_neither_reported_nor_said_to_hold(walks, tmp_path):
    scenario = {"system": "raft-nodes", "node": "reference", "size": {"members": 3, "terms": 1, "proposals": 0}}
    scenario["node_options"] = {"vote_granted_twice": True}
    file = tmp_path / "twice.yaml"

    def judge(key):
        file.write_text(json.dumps({**scenario, "leaves_out": [key, "election_safety"]}))
        return explore(str(file), *walks, "--jobs", "1", "--out", str(tmp_path), patches=(shrink_nothing,))[1]

    assert judge("votes_once: at restart")["properties"]["votes_once"] == "violated"
    assert "votes_once" in judge("votes_once: at MsgVote")["not_judged"]


def test_a_violation_has_the_fields_of_any_exploration(tmp_path: Path) -> None:
    settings = {"node.pre_candidate_keeps_leader": True, "pre_vote": True}
    outcome = kubeproof.explore("raft-crash", node="reference", walks=3, jobs=1, out=tmp_path, **settings)
    assert (outcome.property, Path(outcome.counterexample).is_file()) == ("candidate_has_no_leader", True)
    assert "becomes pre-candidate" in outcome.evidence[-1].what


def test_an_option_that_a_scenario_turns_off_is_not_drawn() -> None:
    assert explore("raft-crash", "--node", "reference", "--walks", "6", *KEEPS_LEADER, "--set", "pre_vote=false")[0] == 2


def test_the_runs_do_not_depend_on_the_number_of_processes() -> None:
    one, two = (explore("--node", "reference", "--walks", "5", "--jobs", jobs, patches=(shorten,))[1] for jobs in "12")
    assert (one["long_runs"], one["walked"]) == (5, two["walked"])


def test_walks_through_a_scenario_prove_nothing_about_it() -> None:
    code, result = explore("raft-crash", "--node", "reference", "--walks", "2")
    assert (code, result["long_runs"]) == (2, 2)


@pytest.mark.parametrize(
    ("arguments", "complaint"),
    [
        ("--node reference --walks 1 --set members=3", "node.KEY=VALUE"),
        ("--node reference --walks 1 --set node.absent=1", "absent"),
        ("--node reference --walks 1 --forbid snapshot_loop", "snapshot_loop"),
        ("--node reference --exact", "--exact"),
        ("raft-crash --accepted known.toml", "--accepted"),
    ],
)
def test_what_cannot_apply_is_rejected(arguments: str, complaint: str) -> None:
    done = run(["explore", *arguments.split()])
    assert (done.returncode, complaint in done.stdout + done.stderr) == (3, True)


def test_an_adapter_without_long_runs_is_told_what_it_lacks(tmp_path: Path) -> None:
    done = run(["explore", "--node", edited(tmp_path, MENDED), "--walks", "1"])
    assert (done.returncode, "long_run" in done.stdout + done.stderr) == (3, True)
    done = run(["explore", "--node", edited(tmp_path, MENDED), "--set", "node.absent=1"])
    assert (done.returncode, "absent" in done.stdout + done.stderr) == (3, True)


def test_an_adapter_cannot_name_an_unknown_library(tmp_path: Path) -> None:
    program = written(tmp_path, """input()\nprint('{"version":1,"name":"mine","library":"etcd"}', flush=True)\ninput()""")
    code, result = explore("--node", program, "--walks", "1")
    assert (code, result["message"].endswith("as `library` in the response to `hello`, got etcd")) == (3, True)


@pytest.mark.long
@pytest.mark.parametrize("name", PROGRAMS)
def test_a_shipped_library_passes_unless_it_has_a_planted_bug(name: str, tmp_path: Path) -> None:
    if reason := PROGRAMS[name].explain_not_built():
        pytest.skip(reason)
    arguments = "--node", name, "--walks", "8", "--out", str(tmp_path)
    assert explore(*arguments)[0] == 0
    code, result = explore(*arguments, "--set", "node.vote_not_stored=true", patches=(shrink_nothing,))
    assert (code, result["properties"]["votes_once"]) == (1, "violated")
