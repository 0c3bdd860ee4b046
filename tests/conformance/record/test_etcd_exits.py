"""A member that exits during `record etcd`: whose fault that is, what is quoted, and where its log is."""

import json
import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.record.etcd.member_log import MemberLog, find_last_words
from kubeproof.conformance.record.etcd.server import Member
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from tests.conformance.record.etcd import BINARY, needs_etcd
from tests.timing import TIMEOUT_S, wait_until

pytestmark = pytest.mark.xdist_group("processes")

STACK = "\ngoroutine 1 [running]:\nmain.main()\ngs     0x0\n"


@pytest.mark.parametrize(
    ("log", "words"),
    [
        ('{"level":"panic","msg":"broken"}\npanic: broken\n\tpanic: again\n' + STACK, "panic: broken"),
        ("started\nfatal error: concurrent map writes\n" + STACK, "fatal error: concurrent map writes"),
        ("started\nSIGABRT: abort\n" + STACK, "SIGABRT: abort"),
        ('{"level":"fatal","msg":"cannot read","error":"EOF"}\n{"level":"warn","msg":"slow"}\n', "cannot read: EOF"),
        ("2020-01-01 00:00:00.0 C | etcdmain: cannot read\nslow\n", "2020-01-01 00:00:00.0 C | etcdmain: cannot read"),
        ("first\nlast\n\n", "last"),
        ("", "its log is empty"),
    ],
    ids=["panic", "runtime", "signal", "zap", "capnslog", "no cause", "empty"],
)
def test_the_cause_of_an_exit_is_quoted(log: str, words: str) -> None:
    assert find_last_words(log) == words


def test_only_the_latest_process_explains_an_exit() -> None:
    log = MemberLog()
    for line in ("panic: earlier", "later"):
        with log.open_pipe() as pipe:
            subprocess.run(["echo", line], stdout=pipe, check=True)
    assert log.explain_exit() == "later"
    assert log.read() == b"panic: earlier\nlater\n"


@pytest.mark.skipif(sys.platform != "linux", reason="it needs /proc")
def test_a_blocked_log_stops_a_process_at_its_next_line() -> None:
    log = MemberLog()
    with log.open_pipe() as pipe:
        process = subprocess.Popen(["cat"], stdin=subprocess.PIPE, stdout=pipe)
    with process:
        with log.block(), pytest.raises(subprocess.TimeoutExpired):
            process.communicate(b"last words\n", timeout=0.2)
        assert process.wait(TIMEOUT_S) == 0
    assert log.read() == b"last words\n"


@pytest.mark.parametrize(("last_words", "is_blamed"), [("closed", False), ("panic: closed twice", True)])
def test_a_panic_during_a_shutdown_is_not_our_doing(tmp_path: Path, last_words: str, *, is_blamed: bool) -> None:
    script = f"trap 'echo {last_words}; exit 2' TERM; echo ready; while :; do sleep 0.02; done"
    member = Member("m1", 0, tmp_path, ("sh", "-c", script))
    try:
        member.start()
        wait_until(lambda: b"ready" in member.log.read())
        member.stop()
    finally:
        member.close()
    assert member.has_exited == is_blamed


def record_until(number: signal.Signals, folder: Path) -> tuple[int, str]:
    """Send a signal to the member of a recording, and return the recorder's exit code and output."""
    wrapper = folder / "wrapper"
    wrapper.write_text(f'#!/bin/sh\necho $$ > "{folder}/pid"\nexec "{BINARY}" "$@"\n')
    wrapper.chmod(0o755)
    out = folder / "run.ndjson"
    command = [Path(sys.executable).parent / "kubeproof", "record", "etcd", "--etcd", wrapper, "--out", out]
    with subprocess.Popen([*map(str, command), "--operations", "1000000"], stdout=subprocess.PIPE, text=True) as recorder:
        try:
            wait_until(lambda: recorder.poll() is not None or (out.exists() and '"return"' in out.read_text()))
            os.kill(int((folder / "pid").read_text()), number)
            output, _ = recorder.communicate(timeout=TIMEOUT_S)
        finally:
            recorder.terminate()
    return recorder.returncode, output


@pytest.mark.long
@needs_etcd
def test_a_member_that_exits_by_itself_is_a_violation(tmp_path: Path) -> None:
    code, output = record_until(signal.SIGABRT, tmp_path)
    [log] = tmp_path.glob("etcd-m1-*.log")
    assert code == 1
    assert "VIOLATED  m1 has exited by itself: SIGABRT: abort [members_run]" in output
    assert f"the log of m1 is kept in {log}" in output
    assert "goroutine" in log.read_text()
    result = check_file(str(tmp_path / "run.ndjson"), None, Limits())
    assert result.verdict is Verdict.VIOLATED
    assert "m1 has exited by itself: SIGABRT: abort" in result.message


@pytest.mark.long
@needs_etcd
def test_a_member_that_another_process_kills_is_not_blamed(tmp_path: Path) -> None:
    code, output = record_until(signal.SIGKILL, tmp_path)
    assert code == 2
    assert "the recording has ended early: m1 got SIGKILL from another process or from the kernel" in output
    assert "panic" not in {json.loads(line).get("action") for line in (tmp_path / "run.ndjson").read_text().splitlines()}
