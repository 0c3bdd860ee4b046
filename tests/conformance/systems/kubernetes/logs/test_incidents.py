"""What ordinary logs say about damaged data, temporary copies, separate clusters and failed elections."""

import pytest

from kubeproof.conformance.run.results.verdict import Verdict
from tests.conformance.systems.kubernetes.logs.test_components import cluster, follows, hclog, saved, start, violated, wins

FORCED = [(40, "forcing restart of member a in cluster c1"), *start(40, "a", 3)[1:], *wins(41, "a", 4)]
OTHER_LEADER = wins(42, "b", 4)


@pytest.mark.parametrize(
    ("text", "property_"),
    [
        ("found different hash values", "same_hash"),
        ("failed to read WAL: walpb: crc mismatch", "durable_state"),
        ("tocommit(9) is out of range [lastIndex(3)]", "durable_state"),
    ],
)
def test_damage_is_violated_and_its_advice_starts_with_a_backup(tmp_path, text, property_):
    result = saved(tmp_path, cluster(a=[(40, text)]))
    assert violated(result) == [property_]
    advice = result.details["violations"][0]["advice"]
    assert advice.index("backup") < advice.index("Replace")


def test_a_temporary_etcd_is_no_leader_of_the_cluster(tmp_path):
    restart = [(40, "Starting temporary etcd"), *FORCED, *start(50, "a", 3), *follows(51, "a", "b", 4)]
    assert saved(tmp_path, cluster(a=restart, b=OTHER_LEADER)).verdict is Verdict.HOLDS


def test_a_forced_cluster_is_violated(tmp_path):
    assert violated(saved(tmp_path, cluster(a=FORCED, b=OTHER_LEADER))) == ["election_safety"]


def test_damage_in_a_temporary_copy_is_unknown(tmp_path):
    result = saved(tmp_path, cluster(a=[(40, "Starting temporary etcd"), (41, "walpb: crc mismatch")]))
    assert result.verdict is Verdict.UNKNOWN
    assert "temporary copy" in result.message


def elect_server(name, servers):
    configuration = " ".join(f"{{Suffrage:Voter ID:{each} Address:{each}:8300}}" for each in servers)
    return [
        *([(0, f'initial configuration: index=1 servers="[{configuration}]"')] if servers else []),
        (1, f'entering candidate state: node="Node at {name}:8300 [Candidate]" term=2'),
        (2, "election won: term=2 tally=2"),
        (2, f'entering leader state: leader="Node at {name}:8300 [Leader]"'),
    ]


@pytest.mark.parametrize(("own", "servers", "expected"), [("abc", "abc", ["election_safety"]), ("acd", "bxy", [])])
def test_configurations_tell_clusters_apart(tmp_path, own, servers, expected):
    result = saved(tmp_path, {"a": elect_server("a", own), "b": elect_server("b", servers)}, hclog)
    assert violated(result) == expected


def test_two_leaders_that_may_be_in_one_cluster_are_unknown(tmp_path):
    result = saved(tmp_path, {"a": elect_server("a", "acd"), "b": elect_server("b", "")}, hclog)
    assert result.verdict is Verdict.UNKNOWN
    assert "may be in two clusters" in result.message


def test_failed_elections_are_in_the_timeline(tmp_path):
    campaigns = [(40 + 2 * number, f"a became candidate at term {4 + number}") for number in range(4)]
    assert "cp-a finds no leader" in told(saved(tmp_path, cluster(a=campaigns)))


def told(result):
    return [each["what"] for each in result.details["incident"]["sentences"]]


def test_a_member_that_loses_its_leader_and_finds_no_other(tmp_path):
    lines = [(40, "a became candidate at term 4"), (41, "raft.node: a lost leader b at term 4")]
    assert told(saved(tmp_path, cluster(a=[*lines, (42, "a became follower at term 9")])))[-2:] == [
        "cp-a loses its leader, cp-b, in term 4",
        "cp-a jumps from term 4 to term 9, which has no leader in these logs",
    ]


def test_a_member_that_finds_the_next_leader_has_only_the_election(tmp_path_factory):
    lines = [(40, "a became candidate at term 4"), (41, "raft.node: a lost leader b at term 4"), *follows(42, "a", "b", 9)]
    before = told(saved(tmp_path_factory.mktemp("logs"), cluster()))
    *same, last = told(saved(tmp_path_factory.mktemp("logs"), cluster(a=lines, b=wins(42, "b", 9))))
    assert (same, last.partition(",")[0]) == (before, "cp-b becomes leader of term 9")


def test_the_older_wording_of_hashicorp_raft(tmp_path):
    lines = [
        (1, "Node at a:8300 [Candidate] entering Candidate state in term 2"),
        (2, "Election won. Tally: 2"),
        (10, "Failed to contact quorum of nodes, stepping down"),
        (12, 'Heartbeat timeout from "b:8300" reached, starting election'),
        (20, "Initial configuration (index=1): [{Suffrage:Voter ID:a Address:a:8300}]"),
    ]
    result = saved(tmp_path, {"a": lines}, lambda time, text: f"{time:%Y/%m/%d %H:%M:%S} [INFO] raft: {text}")
    assert told(result) == [
        "a becomes leader of term 2",
        "a steps down: it cannot reach a quorum",
        "a misses its leader's heartbeats",
        "a restarts",
    ]


@pytest.mark.parametrize("later", [wins(90, "a", 5), wins(90, "a", 5)[1:2], wins(90, "a", 5)[2:]])
def test_elections_after_a_temporary_etcd_count_without_the_members_start(tmp_path, later):
    restart = [(40, "Starting temporary etcd"), *FORCED, *later]
    result = saved(tmp_path, cluster(a=restart, b=[*OTHER_LEADER, *wins(91, "b", 5)]))
    assert [each["message"] for each in result.details["violations"]] == ["cp-a and cp-b are both leader of term 5"]


def test_the_win_of_a_temporary_etcd_stays_its_own_in_an_excerpt(tmp_path):
    restart = [(40, "Starting temporary etcd"), *FORCED[:-1], *follows(51, "a", "b", 4)]
    assert saved(tmp_path, cluster(a=restart, b=OTHER_LEADER)).verdict is Verdict.HOLDS


def test_a_late_win_may_be_the_members(tmp_path):
    result = saved(tmp_path, cluster(a=[(40, "Starting temporary etcd"), *wins(400, "a", 4)], b=wins(401, "b", 4)))
    assert result.verdict is Verdict.UNKNOWN
    assert "of a temporary etcd or of its member" in result.message
