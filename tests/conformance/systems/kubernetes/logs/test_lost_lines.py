"""Logs of components that have lost a line or a line end."""

from datetime import timedelta

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.logs.readers.components.joined_lines import split_records
from tests.conformance.systems.kubernetes.logs.test_components import (
    BEGIN,
    BINDS,
    cluster,
    etcd_3_4,
    follows,
    hclog,
    klog,
    klog_json,
    requests,
    saved,
    violated,
    wins,
    zap,
)

LEASE = "kube-system/kube-scheduler"
ATTEMPTS, ACQUIRES = f"attempting to acquire leader lease {LEASE}...", f"successfully acquired lease {LEASE}"
RENEWS, FAILS, EXITS = f"successfully renewed lease {LEASE}", f"failed to renew lease {LEASE}: timeout", "Leaderelection lost"
STOPS = "Requested to terminate, exiting"
SOUND = {"cp-b": [(2, ATTEMPTS), (40, ACQUIRES), (100, FAILS)], "cp-c": [(3, ATTEMPTS), (120, ACQUIRES)]}


@pytest.mark.parametrize("logger", [klog, klog_json])
@pytest.mark.parametrize(
    "lines",
    [
        [(0, ATTEMPTS), (60, FAILS)],
        [(0, ATTEMPTS), (60, RENEWS)],
        [(0, ATTEMPTS), (60, BINDS)],
        [(0, ATTEMPTS), (1, ACQUIRES.replace(LEASE, "kube-system/k3s")), (60, BINDS)],
        [(0, ATTEMPTS), (60, EXITS)],
        [(0, ATTEMPTS), (1, ACQUIRES), (10, FAILS), (60, FAILS)],
        [(0, ATTEMPTS), (1, ACQUIRES), (10, FAILS), (12, ATTEMPTS), (60, FAILS)],
        [(0, ATTEMPTS), (1, ACQUIRES), (60, FAILS.replace("scheduler", "sched"))],
        [(0, ATTEMPTS), (1, ACQUIRES), (60, FAILS.replace("-scheduler", ""))],
        [(1, ACQUIRES), (60, FAILS.replace("scheduler", "sched"))],
    ],
)
def test_a_line_of_a_holder_presupposes_an_acquisition(tmp_path, logger, lines):
    result = saved(tmp_path, {"cp-a": lines, **SOUND}, logger)
    assert result.verdict is Verdict.UNKNOWN
    assert f"cp-a.log has a gap: before line {len(lines)}, " in result.message


@pytest.mark.parametrize(
    "lines",
    [
        [(20, RENEWS), (30, FAILS), (31, EXITS)],  # It starts late.
        [(20, BINDS), (30, FAILS), (32, ATTEMPTS)],
        [(0, ATTEMPTS), (60, STOPS), (61, EXITS)],  # A standby is stopped.
        [(0, ATTEMPTS), (60, "Too few replicas")],  # Another component of the same process has no election.
        [(0, ATTEMPTS.replace(LEASE, "shop/operator")), (60, EXITS)],
        [(0, ATTEMPTS), (1, ACQUIRES), (30, FAILS), (30, FAILS)],
        # It starts late, and its process has several Leases with similar names.
        [(30, FAILS.replace(LEASE, f"kube-system/{name}")) for name in ("k3s", "k3s-etcd")],
        [(30, FAILS.replace(LEASE, f"kube-system/{name}")) for name in ("rke2-etcd", "rke2")],
        [(30, ACQUIRES.replace(LEASE, f"shop/shard-{number}")) for number in (1, 2, 10)],
    ],
)
def test_a_log_that_contradicts_nothing_has_no_gap(tmp_path, lines):
    assert saved(tmp_path, {"cp-a": lines, **SOUND}, klog).verdict is Verdict.HOLDS


@pytest.mark.parametrize(
    ("lines", "doubted"),
    [
        ([*wins(40, "a", 4)[:1], (45, "a stepped down to follower since quorum is not active")], "election_safety"),
        ([(45, "raft.node: a lost leader c at term 5")], "election_safety"),
        (requests(40, "a", 4, (1, 3)), "one_vote_per_term"),
        ([(40, "a became follower at term 4"), *wins(41, "a", 4)[1:]], "one_vote_per_term"),
        ([*wins(40, "a", 4)[::2], (45, "a stepped down to follower since quorum is not active")], None),
        ([(45, "raft.node: a lost leader b at term 4")], None),
    ],
)
def test_a_lost_line_of_etcd_puts_only_its_property_in_doubt(tmp_path, lines, doubted):
    logs = cluster(a=[*lines, *follows(50, "a", "b", 6)], b=wins(50, "b", 6))
    properties = saved(tmp_path, logs).details["properties"]
    assert {name: verdict for name, verdict in properties.items() if verdict != "holds"} == (
        {doubted: "unknown"} if doubted else {}
    )


def elected(address, term):
    node = f"Node at {address}:8300"
    return [
        (101, f'entering follower state: follower="{node} [Follower]"'),
        (102, f'entering candidate state: node="{node} [Candidate]" term={term}'),
        (103, "election won: tally=2"),
        (104, f'entering leader state: leader="{node} [Leader]"'),
    ]


@pytest.mark.parametrize(("at", "time"), [(3, 102.5), (2, 101.5), (2, 10), (2, 200), (1, 103.5), (1, 200), (0, 102.5)])
@pytest.mark.parametrize("term", [2, 4])
def test_a_win_has_the_term_of_the_line_before_it_whatever_their_times(tmp_path, at, time, term):
    lines = elected("a", term)
    lines[at] = time, lines[at][1]
    (tmp_path / "a.log").write_text("".join(f"{hclog(BEGIN + timedelta(seconds=second), text)}\n" for second, text in lines))
    result = saved(tmp_path, {"b": elected("b", 2), "c": elected("c", 3)}, hclog)
    assert result.verdict is (Verdict.HOLDS if term == 4 else Verdict.VIOLATED)


@pytest.mark.parametrize(("at", "kept"), [(1, 0), (2, 0), (1, -2)])
def test_a_lost_line_of_hashicorp_raft_hides_no_second_leader(tmp_path, at, kept):
    lines = elected("a", 2)
    lines[at] = lines[at][0], lines[at][1][:kept]
    result = saved(tmp_path, {"a": lines, "b": elected("b", 2), "c": elected("c", 3)}, hclog)
    assert result.verdict is Verdict.UNKNOWN
    assert "a.log has a gap" in result.message


@pytest.mark.parametrize("wrapper", ["file", "CRI", "journal", "kubectl"])
@pytest.mark.parametrize(
    ("logger", "logs", "broken"),
    [
        (klog, {"cp-a": [(0, ATTEMPTS), (1, ACQUIRES), (20, "waiting"), (60, FAILS)], **SOUND}, "one_active_leader"),
        (zap, cluster(wins(40, "a", 4)[:2], wins(41, "b", 4)[:2]), "election_safety"),
        (etcd_3_4, cluster(wins(40, "a", 4)[:2], wins(41, "b", 4)[:2]), "election_safety"),
    ],
)
def test_no_lost_line_end_hides_a_violation(tmp_path, wrapper, logger, logs, broken):
    assert violated(saved(tmp_path, logs, logger, wrapper)) == [broken]
    path = min(tmp_path.iterdir())
    lines = path.read_text().splitlines(keepends=True)
    for at in range(max(0, len(lines) - 5), len(lines) - 1):
        path.write_text("".join([*lines[:at], lines[at].rstrip(), *lines[at + 1 :]]))
        assert violated(check_file(str(tmp_path), None, Limits())) == [broken], at


@pytest.mark.parametrize("wrapper", ["file", "CRI", "journal", "kubectl"])
def test_no_record_that_is_cut_off_in_its_header_hides_a_violation(tmp_path, wrapper):
    saved(tmp_path, {"cp-a": [(0, ATTEMPTS), (1, ACQUIRES), (59, "waiting"), (60, FAILS)], **SOUND}, klog, wrapper)
    path = min(tmp_path.iterdir())
    before, _, after = path.read_text().partition("waiting\n")
    start = before.rindex("\n") + 1
    for end in range(start + 1, len(before), 7):
        path.write_text(before[:end] + after)
        assert check_file(str(tmp_path), None, Limits()).verdict in (Verdict.VIOLATED, Verdict.UNKNOWN), before[start:end]


def test_the_only_line_of_another_process_with_the_same_pid_is_no_gap(tmp_path):
    logs = {"cp-b": [(2, ATTEMPTS), (40, ACQUIRES), (100, FAILS)], "cp-c": SOUND["cp-c"], "cp-b2": [(30, FAILS)]}
    assert saved(tmp_path, logs, klog, "kubectl").verdict is Verdict.HOLDS


@pytest.mark.parametrize(
    ("between", "header", "count"),
    [
        ("", "I0301 09:00:00.000000 1", 2),
        (" ", "I0301 10:00:09.000000 11", 2),
        (" ", "I0301 09:00:00.000000 11", 1),
        (" > ", "I0301 10:00:09.000000 1", 1),
        ('log="', "I0301 10:00:09.000000 1", 1),
    ],
)
def test_a_quoted_record_stays_in_its_line(between, header, count):
    line = f"I0301 10:00:00.000000 11 logs.go:1] text{between}{header} leaderelection.go:1] {ACQUIRES}"
    assert len(split_records(line, range(0))) == count
