"""`check --spec raft` on traces of etcd-io/raft and on Runs: right ones hold, and the guards reject wrong ones at their line."""

import gzip
import json
from collections import defaultdict
from copy import deepcopy
from functools import cache
from pathlib import Path
from random import Random

import pytest

from kubeproof.conformance.check.specification import check_against
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.raft.simulation.plan import Plan, draw_plan
from tests.commands import run
from tests.conformance.systems.raft.trace.simulated import first_violation, planned_run
from tests.conformance.systems.raft.trace.with_tla import with_tla, write_trace
from tests.recorded import TESTDATA, find_recording, read_expected, skip_without

SHIPPED = Path(__file__).parents[5] / "traces"
RECORDED = TESTDATA / "etcd-raft" / "traces"
CUT_LINES = 1200


def check(*paths):
    return check_against("raft", [str(path) for path in paths], None, Limits())


@cache
def simulate():
    return with_tla(planned_run(Plan(3, 1, 500, ("crash", "loss"))))


def split_by_node(lines, folder):
    nodes = sorted({line["event"]["nid"] for line in lines})
    return [write_trace(folder / f"{node}.ndjson", [line for line in lines if line["event"]["nid"] == node]) for node in nodes]


def plant(name, change, **fields):
    """Return the trace up to the last event of this name whose message has the fields, with that event changed."""
    lines = deepcopy(simulate())
    while lines[-1]["event"]["name"] != name or not fields.items() <= lines[-1]["event"].get("msg", {}).items():
        lines.pop()
    change(lines[-1]["event"])
    return lines


def increase(part, field, amount=1):
    return lambda event: event[part].update({field: event[part][field] + amount})


def test_a_right_trace_holds(tmp_path):
    result = check(write_trace(tmp_path / "trace", simulate()))
    assert (result.verdict, result.details["format"]) == (Verdict.HOLDS, "etcd-raft"), result.message
    assert result.details["events"] == len(simulate())
    assert all(result.details["actions"][name] for name in ("become_leader", "receive_new_append", "advance_commit"))


@pytest.mark.parametrize(
    ("name", "fields", "change", "says"),
    [
        ("Commit", {}, increase("state", "commit", 50), "has no entry"),
        ("SendAppendEntriesRequest", {"type": "MsgApp"}, increase("msg", "commit", 50), "has not committed entry"),
        ("SendAppendEntriesRequest", {"type": "MsgApp"}, increase("msg", "logTerm"), "has no entry"),
        ("SendAppendEntriesRequest", {"type": "MsgApp"}, increase("msg", "entries", 2**62), "has no entry"),
        ("ReceiveAppendEntriesRequest", {"type": "MsgApp"}, increase("msg", "entries", 50), "no leader has sent MsgApp"),
        (
            "ReceiveAppendEntriesResponse",
            {"type": "MsgAppResp", "reject": False},
            increase("msg", "index", 50),
            "has not acknowledged entry",
        ),
        ("Ready", {}, increase("state", "term"), "is not in term"),
        ("Ready", {}, lambda event: event.update(log=2**62), "ends before entry"),
    ],
)
def test_a_planted_mistake_is_rejected_at_its_line(name, fields, change, says, tmp_path):
    lines = plant(name, change, **fields)
    result = check(write_trace(tmp_path / "trace", lines))
    assert (result.verdict, result.details["line"]) == (Verdict.VIOLATED, len(lines)), result.message
    assert says in result.message


def test_a_leader_that_has_received_no_vote_does_not_hold(tmp_path):
    lines = [line for line in simulate() if line["event"]["name"] != "ReceiveRequestVoteResponse"]
    result = check(write_trace(tmp_path / "trace", lines))
    assert result.verdict is Verdict.UNKNOWN
    assert "needs a MsgVoteResp" in result.message


@pytest.mark.parametrize("since", ["InitState", "BecomeCandidate", "BecomeLeader"])
@pytest.mark.parametrize("others", [[], ["8", "9"]])
def test_a_leader_with_voters_of_its_own_does_not_hold(since, others, tmp_path):
    lines = deepcopy(simulate())
    del lines[[line["event"]["name"] for line in lines].index("BecomeLeader") + 1 :]
    leader = lines[-1]["event"]["nid"]
    own = [line["event"] for line in lines if line["event"]["nid"] == leader]
    result = check(write_trace(tmp_path / "trace", lines))
    assert (result.verdict, "the voters are taken to be (1, 2, 3)" in result.message) == (Verdict.HOLDS, True)
    for event in own[[event["name"] for event in own].index(since) :]:
        event["conf"] = [[leader, *others], []]
    assert check(write_trace(tmp_path / "trace", lines)).verdict in (Verdict.UNKNOWN, Verdict.VIOLATED)


def test_a_file_for_each_node(tmp_path):
    assert check(*split_by_node(simulate(), tmp_path)).verdict is Verdict.HOLDS
    lines = plant("Commit", increase("state", "commit", 50))
    node = lines[-1]["event"]["nid"]
    evidence = check(*split_by_node(lines, tmp_path)).details["evidence"][0]
    own = sum(line["event"]["nid"] == node for line in lines)
    assert (evidence["file"], evidence["line"]) == (str(tmp_path / f"{node}.ndjson"), own)


def test_the_file_of_one_node_is_not_enough(tmp_path):
    result = check(split_by_node(simulate(), tmp_path)[0])
    assert result.verdict is Verdict.UNKNOWN
    assert "--merge" in result.message


def test_a_trace_may_start_in_the_middle(tmp_path):
    result = check(write_trace(tmp_path / "trace", simulate()[150:]))
    assert result.verdict is Verdict.HOLDS
    assert "starts in the middle" in result.message
    lines = plant("SendAppendEntriesRequest", increase("msg", "commit", 50), type="MsgApp")[150:]
    assert check(write_trace(tmp_path / "trace", lines)).details["line"] == len(lines)


def test_a_trace_without_a_leader_in_its_middle_is_unknown(tmp_path):
    lines = [line for line in simulate()[150:] if line["event"]["name"] == "Ready" and line["event"]["role"] != "StateLeader"]
    assert check(write_trace(tmp_path / "trace", lines)).verdict is Verdict.UNKNOWN


def test_the_files_of_the_nodes_may_be_concatenated(tmp_path):
    lines = sorted(simulate(), key=lambda line: line["event"]["nid"])
    result = check(write_trace(tmp_path / "trace", lines))
    assert result.verdict is Verdict.HOLDS, result.message


@pytest.mark.parametrize(
    ("name", "says"),
    [
        ("bad-commit-older-term-by-counting", "but that entry is of term 2, and node 1 leads term 4"),
        ("bad-election-without-joint-quorum", "but node 1 has not sent its vote to node 4"),
        ("bad-learner-counted-as-voter", "but node 2 has not acknowledged entry 5"),
        ("bad-sent-before-written", "is not in term"),
        ("bad-snapshot-labelled-with-last-index", "but node 1 has not committed entry 6"),
        ("bad-truncate-without-conflict", "the log of node 3 reaches entry 6"),
        ("bad-vote-erased-on-reset", "voted"),
        ("bad-vote-for-shorter-log", "ends at entry 4 of term 2, and its own at entry 5"),
        ("bad-vote-not-stored", "voted"),
    ],
)
def test_a_documented_bug_is_rejected_where_the_rules_reject_it(name, says):
    lines = {row["file"]: row["line"] for row in json.loads((SHIPPED / "manifest.json").read_text())}
    result = check(SHIPPED / f"{name}.ndjson")
    assert (result.verdict, result.details["line"]) == (Verdict.VIOLATED, lines[f"{name}.ndjson"])
    assert says in result.message


@pytest.mark.parametrize(
    ("name", "says"),
    [("bad-conf-change-applied-when-proposed", "fixed members"), ("bad-vote-request-before-write", "writes before it sends")],
)
def test_what_the_specification_lacks_is_a_gap(name, says):
    result = check(SHIPPED / f"{name}.ndjson")
    assert result.verdict is Verdict.UNKNOWN
    assert says in result.gaps[0].reason


@pytest.mark.parametrize("name", ["async-storage-writes", "crash-partition", "prevote-checkquorum-transfer", "snapshots"])
def test_a_right_run_holds(name):
    assert check(SHIPPED / f"good-{name}.ndjson").verdict is Verdict.HOLDS


def test_the_command_reads_a_pipe_and_names_the_fitting_specification():
    text = "".join(json.dumps(line) + "\n" for line in simulate())
    assert run(["check", "-", "--spec", "raft"], stdin=text).returncode == 0
    wrong = run(["check", "-", "--spec", "election"], stdin=text)
    assert wrong.returncode == 3
    assert "--spec raft" in wrong.stdout + wrong.stderr


@pytest.mark.parametrize(
    "batch", [pytest.param(0, marks=pytest.mark.long), *[pytest.param(n, marks=pytest.mark.slow) for n in range(1, 40)]]
)
def test_no_part_of_a_random_right_run_is_rejected(batch, tmp_path):
    for seed in range(25 + 5 * batch, 30 + 5 * batch):
        events = planned_run(draw_plan(seed, 1500))
        assert first_violation(events) is None
        lines = with_tla(events)
        for start in (0, Random(seed).randrange(len(lines))):
            result = check(write_trace(tmp_path / "trace", lines[start:]))
            assert result.verdict in (Verdict.HOLDS, Verdict.UNKNOWN), (seed, start, result.message)


# ---- recordings

UNCOVERED = ("conf-", "async", "uncommitted-limit", "example", "renamed", "two-bootstraps-other")
"""Parts of the names of recordings with changes of members, or with messages that overtake a lost write."""
UNRECEIVED = ("edit-duplicate-vote-counted", "edit-leader-without-quorum")
"""In these, a node counts a response that was sent, and has not arrived."""
ALLOWED = "edit-ack-altered-on-wire"
"""An acknowledgement arrives with a lower index, which the one that was sent implies."""


def mark_by_length(row):
    tier = pytest.mark.long if int(row[5]) <= 1100 else pytest.mark.slow
    return pytest.param(row, id=row[0], marks=[tier, skip_without(f"etcd-raft/traces/{row[0]}")])


@pytest.mark.parametrize("row", list(map(mark_by_length, read_expected(RECORDED))))
def test_recordings(row):
    name, verdict, _, first_line = row[:4]
    result = check(find_recording(f"etcd-raft/traces/{name}"))
    if name.startswith(UNRECEIVED):
        assert (result.verdict, "has not received one" in result.message) == (Verdict.UNKNOWN, True)
    elif result.verdict is Verdict.UNKNOWN:
        assert any(part in name for part in UNCOVERED), result.message
    elif verdict == "accept" or name.startswith(ALLOWED):
        assert result.verdict is Verdict.HOLDS, result.message
    else:
        assert result.verdict is Verdict.VIOLATED
        assert result.details["line"] >= int(first_line)


def cut_trace(original, random):
    """Return the files of a part of a trace: one that starts late, or one for each node, which may start at different times."""
    kind = random.choice(("late start", "a file for each node", "a file for each node, with different starts"))
    start = 0 if kind == "a file for each node" else random.randrange(max(len(original) - CUT_LINES, 200))
    lines = original[start : start + CUT_LINES]
    if kind == "late start":
        return [lines]
    nodes = defaultdict(list)
    for line in lines:
        nodes[json.loads(line)["event"]["nid"]].append(line)
    return [own[random.randrange(len(own) // 4 + 1) if start else 0 :] for own in nodes.values()]


def test_files_that_start_at_different_times(tmp_path):
    original = gzip.decompress((RECORDED / "c3-one-entry-pages-01.ndjson.gz").read_bytes()).splitlines(keepends=True)
    for seed in range(8):
        files = {tmp_path / f"{number}.ndjson": lines for number, lines in enumerate(cut_trace(original, Random(seed)), 1)}
        for path, lines in files.items():
            path.write_bytes(b"".join(lines))
        result = check(*files)
        assert result.verdict is not Verdict.VIOLATED, result.message
