"""A replica is a series of processes, whatever their files are called, and it has recovered only when one of them works."""

import json
from datetime import timedelta

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from tests.conformance.check.screens import diagnose, format_result
from tests.conformance.systems.kubernetes.logs.test_components import BEGIN, iso, klog, saved
from tests.conformance.systems.kubernetes.logs.test_state import NO_LEASE, NO_STORE, SERVES, SLOW, STOPS, misses, repeat, three

ATTEMPTS = "attempting to acquire leader lease kube-system/kube-controller-manager..."
ACQUIRES = "successfully acquired lease kube-system/kube-controller-manager"
TOKENS = '"Caches are synced" controller="tokens"'
WORKS = '"Caches are synced" controller="deployment"'
CRASHES = '"Error starting controllers" err="bad range"'
SCHEDULES = ['"Starting Kubernetes Scheduler"', '"Caches are synced" controller="client-ca"']
FINISHES = '"command failed" err="finished without leader elect"'
DRAINS = "Shutting down kubernetes service endpoint reconciler"


def count_from(second, *texts):
    return [*enumerate(texts, second)]


def list_down(result):
    return [period.name for period in result.details.incident.states if period.is_open and period.sentence]


def read_screen(result):
    return " ".join(format_result(result).split())


def stamp(second, text):
    return "".join(f"{iso(BEGIN + timedelta(seconds=second))} {line}\n" for line in text.split("\n"))


def check_text(folder, text):
    (folder / "logs.txt").write_text(text)
    return check_file(str(folder / "logs.txt"), None, Limits())


IN_TURN = {
    "one": [*count_from(40, ATTEMPTS, ACQUIRES, TOKENS, CRASHES), (50, ATTEMPTS)],
    "two": [(40, ATTEMPTS), *count_from(60, ACQUIRES, TOKENS, CRASHES), (70, ATTEMPTS)],
}


@pytest.mark.parametrize(
    ("later", "is_over"),
    [
        ([], False),
        (count_from(80, ACQUIRES, TOKENS), False),
        (count_from(80, ACQUIRES, TOKENS, CRASHES, ATTEMPTS), False),
        (count_from(80, ACQUIRES, TOKENS, WORKS), True),
        ([(80, ACQUIRES), (120, "anything")], True),
        ([(200, "still waiting")], True),
    ],
    ids=["waiting", "elected", "again", "working", "outlasting", "a leader without a log"],
)
def test_leaders_that_crash_in_turn_are_an_outage_until_one_works(tmp_path, later, is_over):
    result = saved(tmp_path, three() | IN_TURN | {"one": IN_TURN["one"] + later}, klog)
    [outage] = result.details.incident.outages
    assert (outage.is_open, outage.error) == (not is_over, "bad range")
    assert result.verdict is (Verdict.HOLDS if is_over else Verdict.UNKNOWN)


@pytest.mark.parametrize(
    ("name", "failure", "recovery"),
    [
        ("a", [*count_from(40, ATTEMPTS, ACQUIRES, WORKS), *count_from(200, "panic: no", ATTEMPTS)], (217, ACQUIRES)),
        ("a", count_from(40, *SCHEDULES, "panic: no", SCHEDULES[0]), (45, SCHEDULES[1])),
        ("kube-controller-manager", count_from(40, TOKENS, CRASHES, TOKENS), (45, WORKS)),
        ("a", [(40, SERVES), (70, "panic: no"), (80, SERVES), (110, "panic: no"), (135, SERVES)], (170, "anything")),
    ],
    ids=["the only candidate", "a scheduler without an election", "a manager without an election", "an API server"],
)
def test_a_restart_alone_is_no_recovery(tmp_path, name, failure, recovery):
    screen = read_screen(saved(tmp_path, three() | {name: failure}, klog))
    assert screen.startswith("OUTAGE")
    assert ("to hold Lease" in screen) == (ACQUIRES in recovery)
    assert list_down(saved(tmp_path, {name: [recovery]}, klog)) == []


@pytest.mark.parametrize(
    ("starts", "error", "stops"), [(SERVES, NO_STORE, DRAINS), (ATTEMPTS, NO_LEASE, "Requested to terminate")]
)
@pytest.mark.parametrize(("stopped", "is_outage"), [(121, True), (100, True), (61, False)])
def test_a_shutdown_is_no_recovery(tmp_path, starts, error, stops, stopped, is_outage):
    screen = read_screen(saved(tmp_path, {"x": [(40, starts), *repeat(error, 60, 120), (stopped, stops)]}, klog))
    assert screen.startswith("OUTAGE") == is_outage
    assert not is_outage or "orderly" not in screen


CRASHED = count_from(40, SERVES, "panic: no")


@pytest.mark.parametrize(
    ("former", "current"),
    [
        ("api-exited", "api"),
        ("vorher_api", "api"),
        ("api", "api (1)"),
        ("api [0123456789ab]", "api [ba9876543210]"),
        (f"api-{'a' * 64}", f"api-{'b' * 64}"),
    ],
)
def test_the_files_of_a_replica_are_joined(tmp_path, former, current):
    result = saved(tmp_path, three() | {former: CRASHED, current: [(60, SERVES)]}, klog)
    [outage] = result.details.incident.outages
    assert outage.parts == ["api crashed, and was down from 00:00:11 to 00:00:30 (19.0 s)"]


@pytest.mark.parametrize(
    ("logs", "down", "is_left_open"),
    [
        ({"x": CRASHED, "y": [(60, SERVES)]}, [], True),
        ({"api": CRASHED, "api-x": [(60, SERVES)], "api-y": [(60, SERVES)]}, [], True),
        ({"api-exited": CRASHED, "api": [(39, SERVES), (60, "anything")]}, ["api-exited"], False),
        ({"api-cp-a": CRASHED, "api-cp-b": [(60, SERVES)]}, ["api-cp-a"], False),
        ({"api": [(35, SERVES)], "api-m02": CRASHED}, ["api-m02", "api-m02"], False),
        ({"x": CRASHED, "y": [(60, ATTEMPTS)]}, ["x", ""], False),
        (three(a=misses("c", 60, 120), c=[(60, "panic: no")]) | {"y": repeat(SLOW, 70, 120)}, ["cp-c"], False),
    ],
    ids=["unrelated names", "two successors", "concurrent", "two machines", "a new node", "another component", "still missed"],
)
def test_a_replica_is_down_only_if_no_log_may_continue_its_own(tmp_path, logs, down, is_left_open):
    result = saved(tmp_path, three() | logs, klog)
    assert list_down(result) == down
    assert ("leave open whether" in read_screen(result)) == is_left_open


@pytest.mark.parametrize("starts", [SERVES, ATTEMPTS])
def test_the_crash_of_the_last_replica_is_an_outage(tmp_path, starts):
    logs = {"x": [(40, starts), (50, "panic: no")], "y": [(40, starts), (70, "panic: no")]}
    [outage] = saved(tmp_path, three() | logs, klog).details.incident.outages
    assert outage.sentence.endswith("since 00:00:40 UTC")


@pytest.mark.parametrize("text", ["Error: cannot reach https://admin:hunter2@db", "Error: unknown flag: --password=hunter2"])
@pytest.mark.parametrize("has_time", [True, False])
def test_last_words_keep_no_secret(tmp_path, text, has_time):
    (tmp_path / "kube-apiserver.log").write_text(stamp(60, text) if has_time else f"{text}\n")
    screen = read_screen(saved(tmp_path, three(), klog))
    assert "fails to start" in screen
    assert "hunter2" not in screen


def test_a_log_that_quotes_a_start_is_no_replica(tmp_path):
    quoting = [(40, f"container is not ready: {klog(BEGIN, 'external host was not specified')}")]
    assert read_screen(saved(tmp_path, {"api": CRASHED, "operator": quoting}, klog)).startswith("OUTAGE")


def test_a_long_fatal_error_of_k3s_keeps_the_cause_at_its_end(tmp_path):
    line = f'time="2026-01-01T00:00:00Z" level=fatal msg="{"preparing server: " * 20}odd token"\n'
    assert "odd token" in read_screen(check_text(tmp_path, line))


def test_equal_failed_starts_without_times_are_one_problem(tmp_path):
    for number in range(3):
        (tmp_path / f"kube-apiserver.{number}.log").write_text("Error: something odd\n")
    assert read_screen(saved(tmp_path, three(), klog)).count("fails to start") == 1


def test_the_parts_of_one_process_are_joined_by_its_pid(tmp_path):
    logs = {"xaa": CRASHED[:1], "xab": CRASHED[1:]}
    result = saved(tmp_path, logs, lambda time, text: klog(time, text).replace("   1 ", "4711 "))
    assert read_screen(result).startswith("OUTAGE every API server")


def print_minikube(sections):
    return "".join(
        f"==> {name} [{number:012x}] <==\n"
        + "".join(f"{klog(BEGIN + timedelta(seconds=second), text) if second else text}\n" for second, text in lines)
        + "\n"
        for number, (name, lines) in enumerate(sections)
    )


def test_a_restarted_minikube_is_healthy(tmp_path):
    tail = repeat("anything", 60, 84, 1)
    sections = [
        ("etcd", [*tail, (85, SLOW)]),
        ("etcd", [(40, SLOW), (50, STOPS)]),
        ("kube-apiserver", count_from(49, SERVES, DRAINS)),
        ("kube-apiserver", tail),
        ("kube-controller-manager", tail),
        ("kube-controller-manager", [(50, CRASHES)]),
        ("kube-scheduler", count_from(48, *SCHEDULES, FINISHES)),
        ("kube-scheduler", count_from(60, *SCHEDULES)),
    ]
    result = check_text(tmp_path, print_minikube(sections))
    assert (list_down(result), result.details.incident.outages) == ([], [])


@pytest.mark.parametrize(
    "text",
    [
        "Error: unknown flag: --odd",
        "Usage:\n  kube-apiserver [flags]\n\nGeneric flags:\n  --help\n\nError: something odd",
        "something odd\nUsage:\n  kube-apiserver [flags]\nSee the manual.",
        "Flag --old has been deprecated, do not use it\nsomething odd",
        "Error: x509: odd certificate",
        "exec /odd/kube-apiserver: exec format error",
    ],
)
def test_a_process_that_ends_before_its_logger_starts_has_failed(tmp_path, text):
    (tmp_path / "api.1.log").write_text(stamp(60, text))
    result = saved(tmp_path, three() | {"api-old": count_from(40, SERVES, DRAINS)}, klog)
    [outage] = result.details.incident.outages
    assert outage.is_open
    assert "odd" in outage.error
    assert saved(tmp_path, {"api.2": [(90, SERVES)]}, klog).verdict is Verdict.HOLDS


@pytest.mark.parametrize(
    "text",
    [
        "flag provided but not defined: -odd\nUsage:\n\n  etcd [flags]",
        'invalid value "odd" for flag -snapshot-count: parse error',
        json.dumps({"level": "warn", "ts": 1767225630, "caller": "etcdmain/etcd.go:6", "msg": "failed to verify flags"}),
    ],
)
def test_a_member_that_rejects_its_flags_is_down(tmp_path, text):
    (tmp_path / "etcd-d.log").write_text(stamp(60, text))
    assert list_down(saved(tmp_path, three(a=[(90, SLOW)]), klog)) == ["etcd-d"]


@pytest.mark.parametrize("error", ["Error: something odd", "Error: unknown flag: --odd"])
@pytest.mark.parametrize("has_time", [True, False])
def test_a_usage_tells_whose_start_has_failed(tmp_path, error, has_time):
    text = f"{error}\nUsage:\n  kube-scheduler [flags]\n"
    (tmp_path / "x.log").write_text(stamp(60, text) if has_time else text)
    screen = read_screen(saved(tmp_path, three(), klog))
    assert screen.startswith("OUTAGE every kube-scheduler" if has_time else "UNKNOWN kube-scheduler fails to start")
    assert "candidates" not in screen


def test_the_error_of_an_unknown_program_is_named_and_is_no_alarm(tmp_path):
    (tmp_path / "x.log").write_text("[pod/shop-1/shop] " + stamp(60, "Error: cannot reach https://admin:hunter2@db"))
    screen = read_screen(saved(tmp_path, three(), klog))
    assert screen.startswith("HOLDS")
    assert 'x.log:1: an unknown program prints "Error: cannot reach' in screen
    assert "hunter2" not in screen


@pytest.mark.parametrize(("name", "verdict"), [("kube-apiserver", Verdict.UNKNOWN), ("shop", Verdict.INVALID)])
def test_a_failed_start_can_be_checked_alone(tmp_path, name, verdict):
    path = tmp_path / f"{name}.log"
    path.write_text(stamp(60, "something odd"))
    assert check_file(str(path), None, Limits()).verdict is verdict


def test_audit_events_in_the_legacy_format_are_no_failed_start(tmp_path):
    (tmp_path / "kube-apiserver.log").write_text(stamp(60, 'AUDIT: id="1" stage="RequestReceived" method="get"'))
    assert saved(tmp_path, three(), klog).verdict is Verdict.HOLDS


def test_a_lone_error_without_a_time_counts_only_while_no_process_runs(tmp_path):
    (tmp_path / "kube-apiserver.1.log").write_text("cannot open the key: something odd\n")
    assert read_screen(saved(tmp_path, {}, klog)).startswith("UNKNOWN kube-apiserver may have failed to start")
    assert saved(tmp_path, three() | {"kube-apiserver": [(40, SERVES)]}, klog).verdict is Verdict.HOLDS


@pytest.mark.parametrize(
    ("later", "warnings"), [((60, "anything"), 0), ((60, "panic: no"), 1), ((45, "anything"), 1)], ids=["runs", "loops", "older"]
)
def test_one_crash_of_an_add_on_that_runs_again_is_only_on_the_timeline(tmp_path, later, warnings):
    sections = [("etcd", three()["cp-a"]), ("provisioner", [(50, "panic: no")]), ("provisioner", [later])]
    result = check_text(tmp_path, print_minikube(sections))
    assert len(diagnose(result).problems) == warnings
    assert "panics: no" in read_screen(result)


def test_a_crash_stands_above_the_lack_of_a_verdict(tmp_path):
    screen = read_screen(check_text(tmp_path, 'time="2026-01-01T00:00:00Z" level=fatal msg="odd token"\n'))
    assert screen.startswith("UNKNOWN at 00:00:00 UTC")
    assert screen.index("odd token") < screen.index("no property was checked")


def test_a_failed_start_is_no_part_of_the_shutdown_before_it(tmp_path):
    for name in three():
        (tmp_path / f"{name}.1.log").write_text(stamp(61, "something odd"))
    assert read_screen(saved(tmp_path, three(*[[(60, STOPS)]] * 3), klog)).startswith("OUTAGE etcd has had no quorum")


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("shop", "[pod/shop-1/shop] " + stamp(60, "Error: out of stock")),
        ("kube-apiserver-cert-syncer", stamp(60, "Waiting for the certificates")),
        (f"kube-apiserver-cp-1_kube-system_setup-{'a' * 64}", stamp(60, "Fixing the permissions")),
        ("etcd", "Error: context deadline exceeded\n"),
        ("kube-apiserver", stamp(60, "Flag --old has been deprecated, do not use it")),
        ("kube-apiserver", stamp(60, "Trace[1]: [600ms] END")),
        ("kube-apiserver", "Error from server (BadRequest): previous terminated container not found\n"),
        ("kube-apiserver", f"{klog(BEGIN, 'a long message:')}\nError: its second line\n{klog(BEGIN, 'anything')}\n"),
        ("kube-apiserver", f"{klog(BEGIN, 'anything')}\n$ helm list\nError: no release\n"),
    ],
    ids=[
        "application",
        "companion",
        "init container",
        "etcdctl",
        "warning",
        "continuation",
        "kubectl",
        "running on",
        "pasted command",
    ],
)
def test_other_plain_text_is_no_failed_start(tmp_path, name, text):
    (tmp_path / f"{name}.log").write_text(text)
    result = saved(tmp_path, three(), klog)
    assert (result.verdict, diagnose(result).problems) == (Verdict.HOLDS, ())


@pytest.mark.parametrize("before", [[], [(60, "anything")]], ids=["without a time", "after a logged line"])
def test_a_failed_start_in_minikube_is_the_first_problem(tmp_path, before):
    sections = [("etcd", three()["cp-a"]), ("kube-apiserver", [*before, (0, "Error: something odd")])]
    result = check_text(tmp_path, print_minikube(sections))
    assert result.verdict is Verdict.UNKNOWN
    assert "something odd" in str(diagnose(result).problems[0])


@pytest.mark.parametrize(
    ("form", "errors"),
    [
        ('time="2026-01-01T00:00:0{second}Z" level={level} msg="Odd"', ["Odd"]),
        ('Jan 01 02:00:0{second} cp-1 rke2[7]: time="2026-01-01T02:00:0{second}+02:00" level={level} msg="Odd"', ["Odd"]),
        ('Jan 01 00:00:0{second} cp-1 k3s[7]: time="2026-01-01T00:00:0{second}.123456789Z" level={level} msg="Odd"', ["Odd"]),
        ("{short}[2026-01-01T00:00:0{second}.123456789Z] Odd", ["Odd"]),
        ('time="2026-01-01T00:00:0{second}.123456789Z" level={level} msg="Odd"', []),
        ('time="2026-01-01T00:00:0{second}Z" level={level} msg="Odd" app="shop"', []),
        ('Jan 01 00:00:0{second} cp-1 cri-dockerd[7]: time="2026-01-01T00:00:0{second}Z" level={level} msg="Odd"', []),
    ],
    ids=["k3s", "RKE2", "an old k3s", "a terminal", "containerd", "an application", "another unit"],
)
def test_the_own_lines_of_k3s_are_read_by_their_form(tmp_path, form, errors):
    levels = enumerate(["info", "error", "info"])
    lines = [form.format(second=second, level=level, short=level[:4].upper()) for second, level in levels]
    (tmp_path / "server.log").write_text("\n".join([*lines, ""]))
    lanes = saved(tmp_path, three(), klog).details.incident.lanes
    assert [mark.error for lane in lanes for mark in lane.marks if mark.error] == errors
