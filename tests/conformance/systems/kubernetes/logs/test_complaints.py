"""A result opens with the failure that its logs show, however short they are. Errors that healthy processes have stay quiet."""

import pytest

from kubeproof.conformance.run.results.verdict import Verdict
from tests.conformance.check.screens import diagnose
from tests.conformance.systems.kubernetes.logs.test_components import klog, saved
from tests.conformance.systems.kubernetes.logs.test_replicas import check_text, read_screen, stamp
from tests.conformance.systems.kubernetes.logs.test_state import three

EXPIRED = "cannot authenticate: x509: certificate has expired"
SYNCED = "Caches are synced for pods"
ETCD = "Jan 01 00:00:00 cp-1 etcd[4321]: "
LATE = "failed to send out heartbeat on time (exceeded the 100ms timeout for 50ms)"
K3S = 'Jan 01 00:00:00 cp-1 k3s[4321]: time="2026-01-01T00:00:00Z" level='


def log(*lines):
    """Return lines of klog, each given as its second, its level and its message."""
    return "".join(
        f"{level}0101 00:{second // 60:02}:{second % 60:02}.000000  1 a.go:7] {text}\n" for second, level, text in lines
    )


EXCERPTS = {
    "known error": (log((0, "W", EXPIRED)), "certificate has expired"),
    "unknown error": (log((0, "E", 'node "a" not found'), (1, "I", "anything")), 'node "a" not found'),
    "cause among symptoms": (log((0, "E", "odd"), (1, "E", EXPIRED), (2, "E", "dial: connection refused")), "has expired"),
    "below the level of an error": (log((0, "I", "a"), (1, "I", "the runtime is not ready"), (2, "I", "b")), "is not ready"),
    "lasting, but over": (log(*[(at, "E", EXPIRED) for at in (0, 10, 20)], (900, "I", "anything")), "3 times in 20"),
    "without a header": (log((0, "I", "anything")) + "failed to load the key: odd\n", "failed to load the key: odd"),
    "Lease": (log((0, "E", "error retrieving resource lock a/b: Unauthorized")), "Unauthorized"),
    "k3s with fields": (f'{K3S}error msg="No proxy" error="odd"\n', "No proxy: odd"),
    "k3s in a terminal": ("INFO[0000] Starting\nERRO[0002] no token fits\n", "no token fits"),
    "etcd in a journal": (f"{ETCD}publish error: etcdserver: request timed out\n", "timed out"),
    "panic without a time": ("panic: odd\n\ngoroutine 1 [running]:\n", 'panics: "odd"'),
    "damage without a time": ("panic: freepages: failed to get all reachable pages\n", "corrupt database file"),
    "late heartbeat": (f"{ETCD}{LATE}\n", "heartbeat late"),
    "printed error": ("Error: the key is odd\n", "the key is odd"),
}
HEALTHY = {
    "start": log((0, "E", "pods is forbidden: not yet"), (2, "I", SYNCED)),
    "one odd error of a start": log((0, "I", SYNCED), (1, "E", "odd"), (2, "I", "anything")),
    "error that is over": log((0, "E", EXPIRED), (900, "I", "anything")),
    "a word in a name": log((0, "I", "Created pod shop/error-pages-1")),
    "brief delay": f"{ETCD}request took too long (120ms) to execute\n",
    "conflict": log((0, "E", "cannot update: the object has been modified")),
    "shutdown": log((0, "I", "Requested to terminate, exiting"), (1, "E", "dial: connection refused")),
}


@pytest.mark.parametrize(("text", "failure"), EXCERPTS.values(), ids=EXCERPTS)
def test_an_excerpt_opens_with_its_failure(tmp_path, text, failure):
    result = check_text(tmp_path, text)
    first = diagnose(result).problems[0]
    assert result.verdict is Verdict.UNKNOWN
    assert failure in first.sentence
    assert first.places[0].line


@pytest.mark.parametrize("level", ["E", "I"])
def test_the_summary_has_the_failure_of_the_first_line(tmp_path, level):
    (tmp_path / "kubelet.log").write_text(log((0, level, "cannot mount")))
    notes = diagnose(saved(tmp_path, {}, klog)).notes
    assert notes[0].lines[0].endswith('This affects kubelet. The logs state the cause "cannot mount".')


def test_the_rest_of_a_printed_object_is_not_quoted(tmp_path):
    text = log((0, "E", '"Unhandled Error" err=<')) + "Name:DB,Value:hunter2,},} start failed: connection refused\n"
    screen = read_screen(check_text(tmp_path, text))
    assert 'ends with an error: "connection refused"' in screen
    assert "hunter2" not in screen


@pytest.mark.parametrize("text", HEALTHY.values(), ids=HEALTHY)
def test_a_healthy_excerpt_has_no_failure(tmp_path, text):
    assert read_screen(check_text(tmp_path, text)).startswith("UNKNOWN no property was checked")


@pytest.mark.parametrize(("seconds", "start"), [((300, 310, 320), "WARNING at 00:04:30 UTC, kubelet"), ((20,), "HOLDS")])
def test_a_pass_opens_with_a_cause_that_lasts(tmp_path, seconds, start):
    lines = [*[(second, EXPIRED) for second in seconds], (321, "anything")]
    assert read_screen(saved(tmp_path, three() | {"kubelet": lines}, klog)).startswith(start)


def test_a_pass_does_not_open_with_late_heartbeats(tmp_path):
    texts = ["a became candidate at term 3", "a became leader at term 3", LATE, LATE]
    assert read_screen(check_text(tmp_path, "".join(f"{ETCD}{text}\n" for text in texts))).startswith("HOLDS")


def test_an_outage_opens_with_the_error_of_its_crash(tmp_path):
    [problem] = diagnose(check_text(tmp_path, "2026-01-01 00:00:00.000000 C | etcdmain: the key is odd\n")).problems
    assert problem.sentence.endswith('since 00:00:00 UTC, and the logs state the cause "etcdmain: the key is odd"')


@pytest.mark.parametrize("has_time", [True, False])
@pytest.mark.parametrize(
    ("name", "text", "verdict"),
    [
        ("x", "Error: unknown flag: --odd", Verdict.UNKNOWN),
        ("x", "Error: --odd is required", Verdict.UNKNOWN),
        ("0123456789ab", "Error: the key is odd", Verdict.UNKNOWN),
        ("0123456789ab", "failed to load the key: odd", Verdict.UNKNOWN),
        ("0123456789ab", "listening on port 80", Verdict.HOLDS),
        ("cp-2", "Error: the key is odd", Verdict.UNKNOWN),
        ("apiserver", "failed to load the key: odd", Verdict.UNKNOWN),
        ("x", "Error: open /etc/kubernetes/pki/odd.key: no such file or directory", Verdict.UNKNOWN),
        ("x", "Error: odd: listen tcp 0.0.0.0:6443: bind: address already in use", Verdict.UNKNOWN),
        ("shop", "Error: the key is odd", Verdict.UNKNOWN),
        ("shop", "failed to load the key: odd", Verdict.UNKNOWN),
        ("shop", "Error: the key is odd\n  at line 3\nthe key is odd\nexit status 1", Verdict.UNKNOWN),
        ("shop", "Error: the cache is cold\nlistening on port 80", Verdict.HOLDS),
        ("shop", "Error: out of stock" + "\n  at sell (shop.js:1)" * 10, Verdict.HOLDS),
        ("migration", "done: 12 applied, 0 failed", Verdict.HOLDS),
        ("coredns", "[WARNING] plugin/kubernetes: failed to list", Verdict.HOLDS),
        ("pods/web_shop-1_0a1b/shop/0", "Error: out of stock", Verdict.HOLDS),
        (f"shop-1_web_shop-{'a1' * 32}", "Error: out of stock", Verdict.HOLDS),
        ("pods/logs/web/shop-1/shop", "Error: out of stock", Verdict.HOLDS),
    ],
)
def test_a_failed_start_does_not_pass_for_lack_of_a_name(tmp_path, name, text, verdict, has_time):
    (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
    (tmp_path / f"{name}.log").write_text(stamp(60, text) if has_time else f"{text}\n")
    result = saved(tmp_path, three(), klog)
    assert result.verdict is verdict
    if verdict is Verdict.UNKNOWN:
        assert "odd" in diagnose(result).problems[0].sentence
