"""Operators that misbehave get one line, and leave no process behind."""

import os
import signal
import subprocess
import sys
from pathlib import Path

import psutil
import pytest

from kubeproof.conformance.operators.harness.replicas import supervisor
from kubeproof.conformance.operators.harness.sandbox.environment import prepare_launch
from kubeproof.conformance.operators.harness.sandbox.pod import Host
from kubeproof.conformance.operators.harness.timing import idleness
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.serve.credentials import Certificate
from tests.conformance.operators.harness.widgets import COMMAND, Counts, operator, run
from tests.timing import wait_until

FORKS = """
import os, signal, sys, time
signal.signal(signal.SIGTERM, signal.SIG_IGN)
if os.fork() == 0:  # a child
    time.sleep(600)
if os.fork() == 0:  # a daemon
    os.setsid()
    if os.fork():
        os._exit(0)
    open(sys.argv[1], "w").write(os.environ["HOME"])
    time.sleep(600)
time.sleep(600)
"""
HARNESS = """
import sys
from tests.conformance.operators.harness.widgets import operator, run
run(operator(command=tuple(sys.argv[1:])))
"""


def shell(script: str) -> tuple[str, ...]:
    return "sh", "-c", script


def with_argument(text: str) -> list[psutil.Process]:
    return [each for each in psutil.process_iter(["cmdline"]) if text in (each.info["cmdline"] or ())]


def test_a_command_that_does_not_exist() -> None:
    with pytest.raises(InvalidInput, match="cannot run the command: No such file"):
        run(operator(command=("./no-such-operator",)))


@pytest.mark.parametrize(
    ("script", "message"),
    [
        ("echo one; printf 'no flag' >&2; exit 2", "exited with code 2 while it started; its last output: no flag"),
        ("kill -SEGV $$", "was killed by SIGSEGV while it started; it has printed nothing"),
        ("echo 'panic: nil map'; seq 300; exit 2", "its last output: panic: nil map"),
        ("echo waiting; sleep 600", "has read no object of the cluster in $KUBECONFIG within 0.3 s; its last output: waiting"),
    ],
)
def test_an_operator_that_does_not_start(script: str, message: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(supervisor, "CONNECT_S", 0)
    ending = run(operator(command=shell(script))).ending
    assert (ending.reason, ending.message.endswith(message)) == ("no-start", True), ending.message


@pytest.mark.parametrize("script", ["while :; do :; done", "yes"])
def test_an_operator_that_is_never_idle(script: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(idleness, "CONCURRENT_S", 0)
    monkeypatch.setattr(idleness, "BUSY_S", 0.1)
    record = run(operator(command=shell(script)))
    assert record.ending.reason == "no-convergence"
    assert len(record.timeline) < 1000


def test_it_knows_no_other_cluster(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    for name in ("KUBECONFIG", "KUBE_CONFIG", "KUBERNETES_SERVICE_HOST", "KUBERNETES_MASTER", "HOME"):
        monkeypatch.setenv(name, str(tmp_path / "foreign"))
    monkeypatch.setenv("CALLERS", "kept")
    planned = {"KUBERNETES_SERVICE_HOST": "foreign", "KUBECONFIG": "foreign", "FILE": "{kubeconfig}", "PORTS": "{port} {port}"}
    record = run(operator(command=shell("env"), environment=planned))
    seen = dict(each.text.partition("=")[::2] for each in record.timeline if each.kind == "log")
    assert [name for name in seen if name.startswith("KUBE") and "foreign" in seen[name]] == []
    assert seen["FILE"] == seen["KUBECONFIG"] == f"{seen['HOME']}/.kube/config"
    assert (seen["CALLERS"], len({*seen["PORTS"].split()}), os.path.exists(seen["HOME"])) == ("kept", 2, False)


@pytest.mark.parametrize(("callers", "planned", "expected"), [("", "", "400"), ("50", "", "50"), ("50", "off", "off")])
def test_the_settings_of_go_are_only_defaults(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, callers: str, planned: str, expected: str
) -> None:
    monkeypatch.setattr(os, "environ", {"GOGC": callers} if callers else {})
    given = operator(environment={"GOGC": planned} if planned else {})
    found = prepare_launch(given, 1, tmp_path, Host(), "https://127.0.0.1:1", Certificate(b"", b""), "token").environment
    assert (found["GOGC"], found["GOMAXPROCS"]) == (expected, "1")


def test_its_ports_are_recorded() -> None:
    record = run(operator(command=(*COMMAND, "port={port}")), judge=Counts([2]))
    assert ([address for address, _ in record.listeners], record.fixed_ports) == (["127.0.0.1"], ())


def test_children_and_daemons_end_with_the_test(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setattr(supervisor, "CONNECT_S", 0)
    started = tmp_path / "started"
    run(operator(command=(sys.executable, "-S", "-c", FORKS, str(started))))
    assert (started.exists(), with_argument(str(started))) == (True, [])


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGKILL], ids=lambda each: each.name)
def test_nothing_is_left_when_the_harness_is_ended(number: signal.Signals, tmp_path: Path) -> None:
    started = tmp_path / "started"
    command = [sys.executable, "-c", HARNESS, sys.executable, "-S", "-c", FORKS, str(started)]
    with subprocess.Popen(command, stderr=subprocess.DEVNULL, start_new_session=True) as harness:
        try:
            wait_until(lambda: started.exists() and started.read_text())
        finally:
            os.killpg(harness.pid, number)
    wait_until(lambda: not with_argument(str(started)))
    wait_until(lambda: not Path(started.read_text()).parents[1].exists())
