"""The state of a control plane decides the headline and the verdict. Each outage has a twin that differs in one respect."""

import json
from math import inf

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.logs.incident.state.periods import Period, Subject, subtract
from tests.commands import run
from tests.conformance.check.screens import diagnose, format_result
from tests.conformance.systems.kubernetes.logs.test_causes import REFUSED, RETRIEVING, check_audit_log, make_request
from tests.conformance.systems.kubernetes.logs.test_components import (
    ACQUIRES,
    ATTEMPTS,
    FAILS,
    follows,
    iso,
    klog,
    saved,
    start,
    wins,
)

STOPS = "received signal; shutting down"
SLOW = "apply request took too long took=120ms"
SERVES = "Starting APIServiceRegistrationController"
RAISED = "alarm NOSPACE raised by peer a"
REJECTED = "failed to apply request: etcdserver: no space"
NO_STORE = "retrying of unary invoker failed error=rpc error: code = DeadlineExceeded desc = context deadline exceeded"
NO_LEASE = f"{RETRIEVING}: {REFUSED}"


def three(a=(), b=(), c=()):
    """Member a leads from second 35 on, which is 00:00:05."""
    return {
        "cp-a": [*start(30, "a", 1), *wins(35, "a", 2), *a],
        "cp-b": [*start(30, "b", 1), *follows(35, "b", "a", 2), *b],
        "cp-c": [*start(30, "c", 1), *follows(35, "c", "a", 2), *c],
    }


def repeat(text, first, last, step=2):
    return [(second, text) for second in range(first, last + 1, step)]


def campaigns(member, first, last):
    return repeat(f"{member} became pre-candidate at term 2", first, last)


def misses(peer, first, last):
    return [
        (first, f"peer {peer} became inactive"),
        *repeat(f"health check for peer {peer} could not connect", first + 5, last, 5),
    ]


def rejects(peer, first, last):
    return repeat(f"request sent was ignored (cluster ID mismatch: remote[{peer}]=c2, local=c1)", first, last, 1)


ALONE = [*misses("b", 50, 90), *misses("c", 58, 90), *campaigns("a", 60, 90)]
RESTORED = [(50, STOPS), *start(59, "c", 1, "c2"), *wins(60, "c", 2)]
FORCED = [(50, STOPS), (59, "forcing restart of member c in cluster c1"), *start(59, "c", 2)[1:], *wins(60, "c", 3)]
STALLS = repeat("slow fdatasync took=12s", 60, 96, 12)
HOUR = repeat(SLOW, 4000, 7600, 300)
HOUR_OF_WORK = repeat("Adding GroupVersion", 4000, 7600, 300)
HOLDER = [(40, ATTEMPTS), (41, ACQUIRES)]
STANDBY = [(40, ATTEMPTS), *repeat(NO_LEASE, 60, 90)]
OUTAGES = {
    "two members die": (three(a=ALONE), "etcd has had no quorum since 00:00:30"),
    "the survivor's log alone": ({"cp-a": three(a=ALONE)["cp-a"]}, "no member of etcd in these logs has had a leader since"),
    "the survivor is stopped": (three(a=[*ALONE, (91, STOPS)]), "etcd has had no quorum since 00:00:30"),
    "two members are stopped": (three(ALONE, [(50, STOPS)], [(58, STOPS)]), "etcd has had no quorum since 00:00:30"),
    "one returns after a power loss": (three(a=[*start(60, "a", 2), *campaigns("a", 61, 90)]), "etcd has had no quorum"),
    "all members crash": (three(*[[(60, "panic: the disk is gone")]] * 3), "etcd has had no quorum since 00:00:30"),
    "only campaigns": ({"cp-a": campaigns("a", 60, 62)}, "no member of etcd in these logs has had a leader since"),
    "two disks stall": (three(STALLS, STALLS), "etcd has been too slow to commit writes since 00:00:18"),
    "a scheduler cannot list": (three() | {"one": [*HOLDER, (70, FAILS), *repeat(REFUSED, 75, 99)]}, "Lease kcm since 00:00:40"),
    "the last member stops an hour later": (
        three([*campaigns("a", 60, 99), (3661, STOPS)], [(50, STOPS)], [(58, STOPS)]),
        "no quorum",
    ),
    "a shutdown during an alarm": (three([(60, RAISED), (61, STOPS)], [(59, STOPS)], [(61, STOPS)]), "alarm NOSPACE"),
    "the other server's log is a day old": (
        three() | {"kube-apiserver-1": repeat(NO_STORE, 90000, 90030), "kube-apiserver-2": [(40, SERVES)]},
        "every API server",
    ),
    "the standby is dead": (
        three() | {"one": [*HOLDER, (70, FAILS), (72, ATTEMPTS), *repeat(NO_LEASE, 73, 120)], "two": [(40, ATTEMPTS)]},
        "to hold Lease kcm",
    ),
    "an alarm": (three(a=[(60, RAISED), (900, SLOW)]), "alarm NOSPACE since 00:00:30"),
    "rejections": (three(a=repeat(REJECTED, 60, 90)), "alarm NOSPACE since 00:00:30"),
    "the API": (three() | {"kube-apiserver": repeat(NO_STORE, 60, 90)}, "every API server in these logs has been failing"),
    "etcd alone is stopped": (three(*[[(58, STOPS)]] * 3) | {"kube-apiserver": repeat(NO_STORE, 60, 90)}, "every API server"),
    "all candidates": (three() | {"one": [*HOLDER, (70, FAILS)], "two": STANDBY}, "to hold Lease kcm since 00:00:40"),
    "the scheduler of OpenShift": (
        three() | {"one": [(41, "successfully acquired lease openshift-kube-scheduler/kube-scheduler"), (60, "panic: no")]},
        "to hold Lease",
    ),
    "a node with a companion's name": (
        three() | {"kube-apiserver-disaster-recovery-1": repeat(NO_STORE, 60, 90)},
        "every API server",
    ),
    "a crashed scheduler cannot list": (
        three() | {"one.0": [*HOLDER, (60, "panic: no")], "one.1": repeat(REFUSED, 70, 200, 15)},
        "to hold Lease kcm",
    ),
}
PASSES = {
    "healthy": (three(), ""),
    "a missing log of the leader": (three() | {"cp-a": []}, ""),
    "an ordinary election": (three(b=campaigns("b", 60, 62)), ""),
    "one member dies": (three(a=misses("c", 60, 90)), "cp-c has been unreachable since 00:00:30 UTC"),
    "one member crashes": (three(a=misses("c", 60, 90), c=[(60, "panic: no")]), "cp-c has crashed, and has been down since"),
    "one member is cut off": (three(a=misses("c", 60, 90), c=campaigns("c", 60, 90)), "cp-c has been running without a leader"),
    "one member returns": (three(a=[*misses("c", 60, 90), (91, "peer c became active")]), ""),
    "one member is removed": (three(a=[*misses("c", 60, 90), (91, "removed member c from cluster c1")]), ""),
    "a removed member restarts": (
        three(
            a=[(50, "removed member c from cluster c1"), (90, SLOW)],
            c=[*start(60, "c", 2), *repeat("publish error: etcdserver: request timed out", 67, 90, 7)],
        ),
        "cp-c has been running without a leader since 00:00:30",
    ),
    "one disk stalls": (three(c=STALLS), "the disk of cp-c has been stalling since 00:00:18"),
    "the quorum returns": (
        three([*ALONE, *wins(92, "a", 3)], follows(92, "b", "a", 3), follows(92, "c", "a", 3)),
        "etcd had no quorum from 00:00:30 to 00:01:02 UTC (32.0 s)",
    ),
    "an orderly shutdown": (three([*ALONE, (91, STOPS)], [(50, STOPS)], [(58, STOPS)]), ""),
    "a disarmed alarm": (three(a=[(60, RAISED), (90, "alarm disarmed alarm=NOSPACE")]), "from 00:00:30 to 00:01:00"),
    "rejections cease": (three(a=[*repeat(REJECTED, 60, 90), (900, SLOW)]), "from 00:00:30 to 00:01:00"),
    "one API server": (
        three() | {"kube-apiserver-1": repeat(NO_STORE, 60, 90), "kube-apiserver-2": [(65, "Adding GroupVersion")]},
        "the requests of kube-apiserver-1 have been failing since 00:00:30",
    ),
    "an old crash of a server": (
        three() | {"kube-apiserver.0": [(40, "panic: no")], "kube-apiserver.1": HOUR_OF_WORK},
        "kube-apiserver panics",
    ),
    "an old crash of etcd": ({"etcd.0": [*wins(35, "a", 2), (60, "panic: no")], "etcd.1": HOUR}, "etcd panics"),
    "an operator crashes": (
        three() | {"shop": [(41, "successfully acquired lease shop/op"), (60, "panic: no")]},
        "shop has crashed",
    ),
    "one old rejection": (three(a=HOUR) | {"shop": [(60, REJECTED)]}, ""),
    "oversized requests": (three() | {"kube-apiserver": repeat("etcdserver: request is too large", 60, 90)}, ""),
    "one candidate": (three() | {"one": HOLDER, "two": STANDBY}, "the requests of two for its Lease have been failing"),
    "a missing log of the successor": (three(a=[(900, SLOW)]) | {"one": [*HOLDER, (70, FAILS)]}, "one fails to renew"),
    "a restore after all have stopped": (three([(48, STOPS)], [(49, STOPS)], RESTORED), "cp-a has been shut down"),
    "an old crash of a scheduler": (
        three() | {"one.0": [*HOLDER, (60, "panic: no")], "one.1": [(3990, REFUSED), *HOUR_OF_WORK]},
        "one panics",
    ),
    "an old crash of a busy etcd": (
        {"etcd.0": [*wins(35, "a", 2), (60, "panic: no")], "etcd.1": misses("c", 4000, 4100)},
        "member c has been unreachable",
    ),
    "a rotated log of the successor": (
        three()
        | {
            "one": [*HOLDER, (70, FAILS), (72, ATTEMPTS), *repeat(NO_LEASE, 900, 930)],
            "two": repeat("successfully renewed lease kube-system/kcm", 890, 930),
        },
        "the requests of one",
    ),
    "an operator stops long after a shutdown": (
        three([*ALONE, (91, STOPS)], [(50, STOPS)], [(58, STOPS)])
        | {"shop": [(10, "attempting to acquire leader lease shop/op"), (2000, "Requested to terminate")]},
        "",
    ),
}
UNRELATED = {
    "kube-proxy": [(200, "Syncing")],
    "kube-apiserver-cert-syncer": [(40, "Syncing")],
    "etcd-events": repeat(SLOW, 100, 160, 15),
    "old-operator": [(10, "attempting to acquire leader lease shop/op"), (20, "Requested to terminate")],
}


@pytest.mark.parametrize("others", [{}, UNRELATED], ids=["alone", "with unrelated logs"])
@pytest.mark.parametrize(("logs", "headline"), OUTAGES.values(), ids=OUTAGES)
def test_an_outage_that_continues_is_no_pass(tmp_path, logs, headline, others):
    result = saved(tmp_path, logs | others, klog)
    [problem] = diagnose(result).problems
    assert result.details.properties["control_plane_recovers"] is Verdict.UNKNOWN
    assert problem.heading is Heading.OUTAGE
    assert headline in problem.sentence


@pytest.mark.parametrize(("logs", "headline"), PASSES.values(), ids=PASSES)
def test_other_states_pass_and_are_named(tmp_path, logs, headline):
    result = saved(tmp_path, logs, klog)
    sentences = [problem.sentence for problem in diagnose(result).problems]
    assert result.verdict is Verdict.HOLDS
    if headline:
        assert headline in sentences[0]
    else:
        assert not sentences


def test_an_outage_names_the_lost_members(tmp_path):
    assert diagnose(saved(tmp_path, three(a=ALONE), klog)).problems[0].why[:3] == (
        "cp-b has been unreachable since 00:00:20",
        "cp-c has been unreachable since 00:00:28",
        "cp-a has been running without a leader since 00:00:30",
    )


@pytest.mark.parametrize(
    ("logs", "verdict"),
    [
        (three(a=rejects("c", 60, 90), c=RESTORED), Verdict.VIOLATED),
        (three(a=misses("c", 50, 90), c=RESTORED), Verdict.VIOLATED),
        (three(a=misses("c", 50, 90), c=FORCED), Verdict.VIOLATED),
        (three(a=rejects("c", 60, 90)) | {"cp-c": []}, Verdict.UNKNOWN),
        (three(a=[(200, "a line of the kubelet")], c=FORCED), None),
        (three(c=[*FORCED, *HOUR]) | {"cp-d": HOUR}, None),
        (three(a=[(49, "removed member c from cluster c1"), (90, SLOW)], c=RESTORED), None),
    ],
    ids=["restored", "restored and cut off", "forced", "one side", "the others are dead", "a new peer", "removed before"],
)
def test_a_split_needs_two_leaders_at_one_time(tmp_path, logs, verdict):
    assert saved(tmp_path, logs, klog).details.properties.get("etcd_single_cluster") is verdict


@pytest.mark.parametrize("name", ["starting an etcd server name=cp-c", "embed: name = cp-c", "etcdserver: name = cp-c"])
def test_the_name_of_a_wiped_member_ties_its_new_id_to_its_old_cluster(tmp_path, name):
    wiped = [(29, name), (50, STOPS), (58, name), *start(59, "d", 1, "c2"), *wins(60, "d", 2)]
    result = saved(tmp_path, three(a=misses("c", 50, 90), c=wiped), klog)
    assert result.details.properties["etcd_single_cluster"] is Verdict.VIOLATED


def test_the_longest_outage_comes_first_and_repeats_do_not_hide_its_start(tmp_path):
    lines = [*campaigns("a", 60, 72), *wins(74, "a", 3), *repeat("a is starting a new election at term 3", 100, 160)]
    lines += [*wins(162, "a", 4), *repeat("peer c became inactive", 170, 900, 8), *repeat("peer c became active", 174, 904, 8)]
    diagnosis = diagnose(saved(tmp_path, three(a=lines), klog))
    assert [problem.sentence[-8:] for problem in diagnosis.problems] == ["(62.0 s)", "(14.0 s)"]
    assert ("00:01:10", "etcd loses its quorum") in diagnosis.tables[0].rows
    assert ("00:00:30", "cp-c becomes unreachable (94 times in 14 min)") in diagnosis.tables[0].rows


@pytest.mark.parametrize(("key", "code"), [("quorum", 0), ("alarm", 2)])
def test_a_user_can_accept_one_kind_of_outage(tmp_path, tmp_path_factory, key, code):
    saved(tmp_path, three(a=ALONE), klog)
    file = tmp_path_factory.mktemp("accepted") / "accepted.toml"
    file.write_text(f'"control_plane_recovers: {key}" = "the test ends so"\n')
    done = run(["check", str(tmp_path), "--accepted", str(file)])
    assert done.returncode == code
    assert done.stdout.startswith(f"{'OUTAGE' if code else 'WARNING'}  etcd has had no quorum")


@pytest.mark.parametrize(("last_code", "is_outage"), [(504, True), (201, False)])
def test_an_audit_log_that_ends_with_server_errors(tmp_path, last_code, is_outage):
    codes = {1: 201, 10: 504, 20: 500, 30: 504, 40: last_code}
    result = check_audit_log(tmp_path, [make_request(at, "create", f"web-{at}", "n1", code) for at, code in codes.items()])
    assert format_result(result).startswith("OUTAGE") == is_outage


LOGGERS = {
    "klog": lambda time, level: f'{level[0].upper()}{time:%m%d %T.%f}       1 x.go:1] "Odd" token="hunter2"',
    "capnslog": lambda time, level: f"{time:%F %T.%f} {level[0].upper()} | rafthttp: Odd",
    "zap": lambda time, level: json.dumps({"level": level, "ts": iso(time), "caller": "mvcc/x.go:1", "msg": "Odd"}),
    "console": lambda time, level: f"{iso(time)}\t{level}\tmvcc/x.go:1\tOdd\t" + '{"value": "hunter2"}',
    "JSON": lambda time, level: json.dumps(
        {"ts": time.timestamp() * 1000, "caller": "app/x.go:1", "msg": "Odd"} | ({"v": 0} if level == "info" else {}),
        separators=(",", ":"),
    ),
}


@pytest.mark.parametrize("logger", LOGGERS.values(), ids=LOGGERS)
@pytest.mark.parametrize("level", ["info", "error"])
def test_a_known_program_without_a_known_message(tmp_path, logger, level):
    result = saved(tmp_path, {"a": [(1, "info"), (2, "info"), (3, level), (4, "info")]}, logger)
    assert result.verdict is Verdict.UNKNOWN
    assert [mark.error for mark in result.details.incident.sentences] == (["Odd"] if level == "error" else [])


@pytest.mark.parametrize(("seconds", "is_shown"), [([58], True), ([31], False), ([0, 58], False)])
def test_an_error_is_quoted_if_it_is_new_at_the_start_of_an_outage(tmp_path, seconds, is_shown):
    saved(tmp_path, {"proxy": [(second, "error") for second in seconds]}, LOGGERS["klog"])
    assert ('proxy logs an error: "Odd"' in format_result(saved(tmp_path, three(a=ALONE), klog))) == is_shown


SPANS = st.tuples(st.integers(0, 20), st.integers(0, 20)).map(sorted).map(tuple)


@given(SPANS, st.booleans(), st.lists(SPANS | st.tuples(st.integers(0, 20), st.just(inf)), max_size=4))
def test_subtraction_agrees_with_sets_of_seconds(span, is_open, others):
    def list_seconds(spans):
        return {second for second in range(*span) if any(first <= second < last for first, last in spans)}

    parts = subtract([Period(Subject.QUORUM, "", "lost", *span, is_open, ("", 1))], others)
    assert list_seconds([part.span for part in parts]) == list_seconds([span]) - list_seconds(others)


def loses(member, second=60):
    return [(second, f"{member} became pre-candidate at term 2"), (second, f"raft.node: {member} lost leader a at term 2")]


STEPS_DOWN = [(60, "a stepped down to follower since quorum is not active"), (60, "raft.node: a lost leader a at term 2")]
REMOVES_C = [(59, "removed member c from cluster c1")]
LEARNS_OF_REMOVAL = "the member has been permanently removed from the cluster"
FOLLOWER = three(b=loses("b"))["cp-b"]
UNFINISHED_ELECTIONS = {
    "a log of one campaign": {"cp-b": campaigns("b", 60, 61)[:1]},
    "a follower's log alone": {"cp-b": FOLLOWER},
    "the leader's log alone": {"cp-a": three(STEPS_DOWN)["cp-a"]},
    "all members": three(STEPS_DOWN, loses("b", 61), loses("c", 62)),
    "the leader is killed": three(b=loses("b", 61), c=loses("c")),
    "a restart": {"cp-b": [*FOLLOWER, *start(63, "b", 2)]},
    "an orderly restart": {"cp-b": [*FOLLOWER, (61, STOPS), *start(63, "b", 2)]},
    "a restart whose start is missing": {"cp-b": [*FOLLOWER, (61, STOPS), *campaigns("b", 200, 202)]},
    "a loss long after a shutdown": {"cp-b": [*start(-100, "b", 1), *follows(-95, "b", "a", 2), (0, STOPS), *loses("b")]},
    "only the leader is shut down": {"cp-a": three([(59, STOPS)])["cp-a"], "cp-b": loses("b")},
    "a return after a removal": three(
        [(40, "removed member c from cluster c1")], [], [*start(46, "c", 2), *follows(48, "c", "a", 2), *loses("c")]
    ),
    "a removal that is logged again after the return": three(
        [(second, "removed member c from cluster c1") for second in (40, 55)],
        [],
        [*start(46, "c", 2), *follows(48, "c", "a", 2), *loses("c")],
    ),
    "an unrelated log": {"cp-b": FOLLOWER, "kubelet": [(61, "anything")]},
}
SETTLED_ELECTIONS = {
    "a successor": {"cp-b": [*FOLLOWER, *follows(61, "b", "c", 3)]},
    "another member has a leader": three(b=loses("b"), c=wins(61, "c", 3)),
    "a later write": {"cp-b": FOLLOWER, "kube-scheduler": [(40, ATTEMPTS), (66, ACQUIRES)]},
    "a shutdown": {"cp-b": [*FOLLOWER, (61, STOPS)]},
    "a removal": three(REMOVES_C, REMOVES_C, loses("c")),
    "a slow exit after a removal": {"cp-c": three(c=[(48, LEARNS_OF_REMOVAL), *loses("c")])["cp-c"]},
    "a slow shutdown": {"cp-b": three(b=[(48, STOPS), *loses("b")])["cp-b"]},
    "a slow shutdown after the loss": {"cp-b": [*FOLLOWER, (61, STOPS), *campaigns("b", 73, 73)]},
    "the member goes on without a complaint": {"cp-b": [*FOLLOWER, (200, SLOW)]},
    "another log goes on for an hour": {"cp-b": FOLLOWER, "api": [(40, SERVES), *HOUR_OF_WORK]},
}


@pytest.mark.parametrize("logs", UNFINISHED_ELECTIONS.values(), ids=UNFINISHED_ELECTIONS)
def test_logs_that_end_without_a_leader_are_neither_a_pass_nor_an_outage(tmp_path, logs):
    result = saved(tmp_path, logs, klog)
    first = diagnose(result).problems[0]
    assert (result.verdict, first.heading) == (Verdict.UNKNOWN, Heading.UNKNOWN)
    assert first.sentence.startswith("no member of etcd in these logs has had a leader since 00:00:30")
    assert first.sentence.endswith("add later logs of the members")
    assert [gap.properties for gap in result.gaps] == [("control_plane_recovers",)]


@pytest.mark.parametrize("logs", SETTLED_ELECTIONS.values(), ids=SETTLED_ELECTIONS)
def test_a_lost_leader_is_no_gap_if_the_logs_show_what_follows(tmp_path, logs):
    assert saved(tmp_path, logs, klog).verdict is Verdict.HOLDS


@pytest.mark.parametrize(
    ("logs", "subject", "code"),
    [
        ({"cp-b": FOLLOWER}, "quorum", 0),
        ({"cp-b": FOLLOWER, "api": [(40, SERVES), *repeat(NO_STORE, 62, 200)]}, "api gets no response in time", 0),
        (three([(40, RAISED), *STEPS_DOWN], loses("b"), loses("c")), "alarm", 2),
        (
            {"cp-b": three(b=loses("b", 4000))["cp-b"], "one": [*HOLDER, (45, "panic: no")]},
            "election kube-system/kcm crashes with no",
            2,
        ),
    ],
    ids=["quorum", "api", "alarm", "an older outage"],
)
def test_only_a_related_accepted_outage_covers_an_unfinished_election(tmp_path, tmp_path_factory, logs, subject, code):
    assert saved(tmp_path, logs, klog).verdict is Verdict.UNKNOWN
    file = tmp_path_factory.mktemp("accepted") / "accepted.toml"
    file.write_text(f'"control_plane_recovers: {subject}" = "the test ends so"\n')
    assert run(["check", str(tmp_path), "--accepted", str(file)]).returncode == code
