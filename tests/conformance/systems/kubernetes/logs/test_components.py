"""Ordinary logs of etcd, hashicorp/raft and client-go: their verdicts, in every form in which people save them."""

import json
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.commands.check.time_axis import build_time_axis
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from tests.conformance.check.screens import diagnose, format_result
from tests.conformance.systems.kubernetes.logs.test_exports import SOUND, lines
from tests.recorded import TESTDATA

GIVEN = TESTDATA / "field" / "logs"
BEGIN = datetime(2025, 12, 31, 23, 59, 30, tzinfo=UTC)


def iso(time):
    return time.strftime("%Y-%m-%dT%H:%M:%S.%fZ")


def zap(time, text):
    return json.dumps({"level": "info", "ts": iso(time), "logger": "raft", "msg": text})


def etcd_3_4(time, text):
    return f"raft{time:%Y/%m/%d %H:%M:%S} INFO: {text}"


def klog(time, text):
    return f"I{time:%m%d %H:%M:%S.%f}       1 leaderelection.go:257] {text}"


def klog_json(time, text):
    message, _, lock = text.partition(" kube-system/")
    fields = {"lock": f"kube-system/{lock}".rstrip(".").removesuffix(": timeout")} if lock else {}
    return json.dumps({"ts": time.timestamp() * 1000, "msg": message.capitalize() if lock else text, **fields})


def hclog(time, text):
    return f"{time:%Y-%m-%dT%H:%M:%S}.000+0000 [INFO]  agent.server.raft: {text}"


WRAPPERS = {
    "file": lambda _, __, line: line,
    "kubectl": lambda time, host, line: f"[pod/c-{host}/c] {iso(time)} {line}",
    "journal": lambda time, host, line: f"{time:%b %d %H:%M:%S} {host} c[17]: {line}",
    "journal as JSON": lambda time, host, line: json.dumps(
        {"__REALTIME_TIMESTAMP": f"{time.timestamp() * 1e6:.0f}", "_HOSTNAME": host, "MESSAGE": line}
    ),
    "compose": lambda _, host, line: f"\x1b[36m{host}  |\x1b[0m {line}\r",
    "CRI": lambda time, _, line: f"{iso(time)} stderr F {line}",
    "Docker": lambda time, _, line: json.dumps({"log": f"{line}\n", "stream": "stderr", "time": iso(time)}),
}
IN_ONE_FILE = ("kubectl", "journal", "journal as JSON", "compose")


def saved(folder, logs, logger=zap, wrapper="file", order=1):
    """`logs` has the second and the text of each line, by host."""
    written = sorted(((second, host, text) for host, own in logs.items() for second, text in own), key=lambda each: each[0])
    for second, host, text in written[::order]:
        time = BEGIN + timedelta(seconds=second)
        with (folder / ("all.log" if wrapper in IN_ONE_FILE else f"{host}.log")).open("a") as file:
            file.write(WRAPPERS[wrapper](time, host, logger(time, text)) + "\n")
    return check_file(str(folder / "all.log" if wrapper in IN_ONE_FILE else folder), None, Limits())


def start(second, member, term, cluster="c1", last=(1, 3), commit=3):
    stored = f"lastindex: {last[1]}, lastterm: {last[0]}"
    return [
        (second, f"restarting member {member} in cluster {cluster} at commit index 3"),
        (second, f"{member} became follower at term {term}"),
        (second, f"newRaft {member} [peers: [], term: {term}, commit: {commit}, applied: 0, {stored}]"),
    ]


def wins(second, member, term):
    texts = [f"{member} became candidate at", f"{member} became leader at", f"raft.node: {member} elected leader {member} at"]
    return [(second, f"{text} term {term}") for text in texts]


def votes(second, member, candidate, term, kind="MsgVote", last=(1, 3), offered=None):
    own, other = (f"logterm: {each[0]}, index: {each[1]}" for each in (last, offered or last))
    return [(second, f"{member} [{own}, vote: 0] cast {kind} for {candidate} [{other}] at term {term}")]


def requests(second, member, term, last):
    return [(second, f"{member} [logterm: {last[0]}, index: {last[1]}] sent MsgVote request to c at term {term}")]


def follows(second, member, leader, term):
    knows = second, f"raft.node: {member} elected leader {leader} at term {term}"
    return [(second, f"{member} became follower at term {term}"), *votes(second, member, leader, term), knows]


def cluster(a=(), b=()):
    return {
        "cp-a": [*start(0, "a", 1), *wins(5, "a", 2), *follows(25, "a", "b", 3), *a],
        "cp-b": [*start(0, "b", 1), *follows(5, "b", "a", 2), *wins(15, "b", 3), *b],
    }


def violated(result):
    return [name for name, verdict in result.details["properties"].items() if verdict == "violated"]


@pytest.mark.parametrize("wrapper", WRAPPERS)
@pytest.mark.parametrize("logger", [zap, etcd_3_4])
@pytest.mark.parametrize("order", [1, -1])
def test_forms_of_etcds_logs(tmp_path_factory, wrapper, logger, order):
    sound = saved(tmp_path_factory.mktemp("logs"), cluster(a=start(40, "a", 3)), logger, wrapper, order)
    assert sound.details["properties"] == dict.fromkeys(("election_safety", "monotone_term", "one_vote_per_term"), "holds")
    old_disk = saved(tmp_path_factory.mktemp("logs"), cluster(a=start(40, "a", 2)), logger, wrapper, order)
    assert violated(old_disk) == ["monotone_term"]


@pytest.mark.parametrize(
    ("a", "b", "broken"),
    [
        (wins(40, "a", 4), wins(41, "b", 4), ["election_safety"]),
        (follows(40, "a", "c", 4), wins(41, "b", 4), ["election_safety"]),
        ([*start(40, "a", 3), *votes(41, "a", "c", 3)], (), ["one_vote_per_term"]),
        (votes(41, "a", "c", 3, "MsgPreVote"), (), []),
        ([(41, "tocommit(21) is out of range [lastIndex(11)]. Was the raft log corrupted?")], (), ["durable_state"]),
        (start(40, "a", 0), wins(50, "b", 4), ["monotone_term"]),  # an empty disk
        ([*start(40, "a", 1), *follows(45, "a", "b", 2)], [*start(42, "b", 1), *wins(45, "b", 2)], []),  # a restore
        ([*start(40, "a", 1, "c2"), *wins(45, "a", 3)], wins(50, "b", 4), []),  # another cluster
        ([*votes(40, "a", "b", 4), *start(50, "a", 4), *votes(51, "a", "c", 4)], (), []),  # a crash has taken the vote
    ],
)
def test_properties_of_etcd(tmp_path, a, b, broken):
    assert violated(saved(tmp_path, cluster(a, b))) == broken


VOTED = votes(40, "a", "b", 4, last=(3, 15))
CONFLICT = 45, "found conflict at index 12 [existing term: 3, conflicting term: 2]"
RESTORED = 45, "a [commit: 14] restored snapshot [index: 14, term: 2]"
FORCED = 45, "discarding uncommitted WAL entries"
RESTARTED = start(40, "a", 3, last=(3, 15), commit=14)


@pytest.mark.parametrize(
    ("a", "b", "broken"),
    [
        ([*VOTED, *start(50, "a", 4, last=(3, 15))], (), []),
        ([*VOTED, *start(50, "a", 4, last=(4, 12))], (), []),
        ([*VOTED, *start(50, "a", 4, last=(3, 14))], (), ["durable_state"]),
        ([*VOTED, *start(50, "a", 5, last=(2, 20))], (), ["durable_state"]),
        ([*requests(40, "a", 4, (3, 15)), *start(50, "a", 4)], (), ["durable_state"]),
        ([*RESTARTED, *start(50, "a", 3)], (), ["durable_state"]),
        ([*VOTED, *start(50, "a", 3)], (), []),  # the crash has taken the whole write
        *(([*VOTED, cause, *start(50, "a", 4, last=(2, 14))], (), []) for cause in (CONFLICT, RESTORED, FORCED)),
        (start(40, "a", 3, commit=4), (), ["durable_state"]),
        (votes(40, "a", "b", 4, last=(3, 15), offered=(3, 14)), (), ["vote_up_to_date"]),
        (votes(40, "a", "b", 4, last=(2, 15), offered=(3, 14)), (), []),
    ],
)
def test_indexes_in_etcds_lines(tmp_path, a, b, broken):
    assert violated(saved(tmp_path, cluster(a, b))) == broken


@pytest.mark.parametrize(
    ("text", "broken"),
    [
        ("found different hash values from remote peer", ["same_hash"]),
        ("a found data inconsistency with peers", ["same_hash"]),
        ("Detected compaction hash mismatch", ["same_hash"]),
        ("alarm CORRUPT raised by peer b", ["same_hash"]),
        ("failed to apply request: etcdserver: corrupt cluster", ["same_hash"]),
        ("alarm NOSPACE raised by peer b", []),
        ("alarm disarmed alarm=CORRUPT", []),
        ("found different compact revision values from remote peer", []),
        ("cannot fetch hash from slow remote peer", []),
        ("initial corruption checking passed; no corruption", []),
    ],
)
def test_etcds_reports_of_corruption(tmp_path, text, broken):
    assert violated(saved(tmp_path, cluster(a=[(40, text)]))) == broken


def test_a_term_that_a_crash_may_have_taken(tmp_path):
    result = saved(tmp_path, cluster(a=[(40, "a became follower at term 4"), *start(50, "a", 3)]))
    assert "may have crashed" in result.details["not_judged"]["monotone_term"]


def test_logs_that_were_saved_twice_or_rotated(tmp_path):
    logs = cluster(a=[*start(40, "a", 3), *wins(50, "a", 4)])
    logs |= {"copy": logs["cp-a"], "cp-b": logs["cp-b"][6:], "cp-b.older": logs["cp-b"][:6]}
    assert saved(tmp_path, logs).verdict is Verdict.HOLDS


@pytest.mark.parametrize("won", ["election won: term={} tally=2", "election won: tally=2"])
@pytest.mark.parametrize(("term", "verdict"), [(3, Verdict.HOLDS), (2, Verdict.VIOLATED)])
def test_hashicorp_raft(tmp_path, won, term, verdict):
    def elected(second, address, term):
        return [
            (second, f'entering candidate state: node="Node at {address} [Candidate]" term={term}'),
            (second, won.format(term)),
        ]

    assert saved(tmp_path, {"a": elected(1, "a:8300", 2), "b": elected(9, "b:8300", term)}, hclog).verdict is verdict


ATTEMPTS, ACQUIRES = "attempting to acquire leader lease kube-system/kcm...", "successfully acquired lease kube-system/kcm"
FAILS = "failed to renew lease kube-system/kcm: timeout"
BINDS = '"Successfully bound pod to node" pod="default/web-1" node="node-1"'


def handover(*end):
    """The second candidate acquires the Lease after 40 s, in the next year."""
    return {"cp-a": [(0, ATTEMPTS), (1, ACQUIRES), *end], "cp-b": [(2, ATTEMPTS), (40, ACQUIRES)]}


@pytest.mark.parametrize("wrapper", WRAPPERS)
@pytest.mark.parametrize("logger", [klog, klog_json])
@pytest.mark.parametrize(("second", "verdict"), [(25, Verdict.HOLDS), (55, Verdict.VIOLATED)])
def test_forms_of_electors_logs(tmp_path, wrapper, logger, second, verdict):
    assert saved(tmp_path, handover((second, FAILS), (second + 20, "leaderelection lost")), logger, wrapper).verdict is verdict


@pytest.mark.parametrize(
    ("end", "verdict"),
    [
        ((), Verdict.UNKNOWN),  # a log that just ends proves nothing
        ([(60, ATTEMPTS)], Verdict.HOLDS),
        ([(42, FAILS)], Verdict.HOLDS),  # clocks may differ by that much
        ([(50, "Requested to terminate, exiting")], Verdict.VIOLATED),
        ([(50, "successfully renewed lease kube-system/kcm")], Verdict.VIOLATED),
        ([(3630, FAILS)], Verdict.UNKNOWN),  # another time zone
        ([(30, BINDS), (50, BINDS)], Verdict.VIOLATED),
        ([(50, '"Too few replicas" replicaSet="default/web" need=2 creating=2')], Verdict.VIOLATED),
        ([(25, FAILS), (50, BINDS)], Verdict.VIOLATED),  # it does not exit
        ([(20, BINDS), (25, FAILS), (26, BINDS)], Verdict.HOLDS),
        ([(30, BINDS), (60, ATTEMPTS)], Verdict.HOLDS),
    ],
)
def test_how_a_leader_ends(tmp_path, end, verdict):
    assert saved(tmp_path, handover(*end), klog).verdict is verdict


def test_an_audit_log_tells_whether_both_have_written(tmp_path):
    (tmp_path / "audit.log").write_text(lines(SOUND))
    acquires, fails = (each.replace("kcm", "kube-scheduler") for each in (ACQUIRES, FAILS))
    result = saved(tmp_path, {"a": [(41, acquires), (80, fails)], "b": [(71, acquires)], **cluster()}, klog)
    assert result.verdict is Verdict.HOLDS
    assert {"election_safety", "one_active_leader", "cas_no_lost_update"} <= result.details["properties"].keys()
    assert any(
        "a does not give up Lease kube-scheduler until 9.0 s" in each["what"] for each in result.details["incident"]["sentences"]
    )


def test_a_leader_is_unreachable_from_the_last_broken_connection_on(tmp_path):
    breaks = [(second, "peer b became inactive (message send to peer failed)") for second in (32, 39)]
    told = saved(tmp_path, cluster(a=[*breaks, (33, "peer b became active"), *wins(41, "a", 4)])).details["incident"]["sentences"]
    assert [(each["time"] - BEGIN.timestamp(), each["what"]) for each in told[-2:]] == [
        (39, "cp-b becomes unreachable"),
        (41, "cp-a becomes leader of term 4 instead of cp-b, after at least 2.0 s without a leader"),
    ]


def test_every_violation_is_on_the_time_axis(tmp_path):
    def event(second, type_, node):
        pod = {"metadata": {"name": "web", "namespace": "shop", "uid": "u", "resourceVersion": str(second)}}
        fields = {"kind": "EVENT", "stream": "a/pods", "t": iso(BEGIN + timedelta(seconds=second)), "type": type_}
        return fields | {"object": pod | {"spec": {"nodeName": node}}}

    (tmp_path / "watch").write_text(lines([event(7, "ADDED", "n1"), event(9, "MODIFIED", "n2")]))
    result = saved(tmp_path, {"a": [(1, ACQUIRES), (40, FAILS)], "b": [(20, ACQUIRES)]}, klog)
    marks = [
        (lane["name"], mark) for lane in build_time_axis(result)["lanes"] for mark in lane["marks"] if mark["kind"] == "wrong"
    ]
    assert [(name, mark["line"]) for name, mark in marks] == [("a", 2), ("Pod shop/web", 2)]
    assert "23:59:39  pod shop/web is on n1, and then on n2" in format_result(result, is_verbose=True)


def test_a_write_counts_although_another_request_has_returned_its_version():
    """Of the 100 accepted writes, one deletes a pod that a user has just deleted."""
    folder = GIVEN.parents[1] / "kubernetes" / "kcm_zombie"
    told = check_file(str(folder), None, Limits(), custom_controllers=["all"]).details["incident"]["sentences"]
    assert any(each["what"].endswith("(100 such writes)") for each in told)


def test_a_date_before_the_year_1_is_not_drawn(tmp_path):
    (tmp_path / "a.log").write_text(f"0001-01-01T00:00:00+01:00 {klog(BEGIN, ACQUIRES)}\n")
    result = saved(tmp_path, {"b": [(20, ACQUIRES)]}, klog)
    time, what = diagnose(result).tables[0].rows[-1]
    assert time == "23:59:50"
    assert what.startswith("b acquires")


def test_lines_without_times(tmp_path):
    result = saved(tmp_path, cluster(), lambda _, text: text)
    assert (result.verdict, "--timestamps" in result.message) == (Verdict.UNKNOWN, True)


def test_a_trace_after_an_ordinary_log_is_a_trace(tmp_path):
    trace = (Path(__file__).parents[5] / "traces" / "bad-vote-not-stored.ndjson").read_text()
    (tmp_path / "log").write_text(f"{etcd_3_4(BEGIN, '1 became follower at term 1')}\n" * 6000 + trace)
    assert check_file(str(tmp_path / "log"), None, Limits()).details["format"] == "run"


@pytest.mark.parametrize("run", ["etcd-3.4-text", "etcd-3.5", "etcd-3.5-old-disk", "nomad", "controller-managers"])
def test_the_sentences_tell_what_was_done_to_the_processes(run):
    """The oracle is the list of signals, which is no input."""
    told = check_file(str(GIVEN / run), None, Limits()).details["incident"]["sentences"]
    done = {tuple(line.split("\t")[1:3]) for line in (GIVEN / run / "done.tsv").read_text().splitlines()}
    lanes = {path.name.partition(".")[0] for path in (GIVEN / run).iterdir()}
    for signal, words in (("SIGSTOP", "it was paused"), ("SIGKILL", "restarts"), ("SIGTERM", "is shut down")):
        named = {
            each["what"].split()[0] for each in told if words in each["what"] and (each["kind"] != "wrong" or signal == "SIGSTOP")
        }
        assert named == {name for what, name in done if what == signal and name in lanes}
