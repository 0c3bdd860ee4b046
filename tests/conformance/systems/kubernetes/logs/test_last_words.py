"""A result keeps how a process has ended."""

import json

import pytest

import kubeproof
from tests.conformance.systems.kubernetes.logs.cluster_logs import Logs, time

HEADER = "E0506 07:08:09.000000       1"
STACK = "main.run()\n\t/src/main.go:12 +0x1d\n" * 20
LEASE = "kube-system/kube-scheduler"


@pytest.mark.parametrize(
    ("text", "when"),
    [
        (f'{HEADER} controllermanager.go:9] "Error building controller context" err="bad luck"', "at 07:08:09"),
        (f'{HEADER} run.go:72] "command failed" err="bad luck"', "at 07:08:09"),
        (f"{HEADER} cache.go:9] working\n{STACK}panic: bad luck", "at 07:08:09"),
        (f"panic: bad luck\n{STACK}", "that line has no time"),
    ],
    ids=["manager", "command", "after a stack", "without a time"],
)
def test_last_words_are_quoted(text, when, tmp_path):
    (tmp_path / "component.log").write_text(f"{text}\n")
    screen = kubeproof.check(tmp_path / "component.log").text
    assert "bad luck" in screen
    assert when in screen


@pytest.mark.parametrize(("successor", "is_silent"), [("two", True), ("one", False)], ids=["another server", "a rotated file"])
def test_an_api_server_falls_silent_with_a_leader(successor, is_silent, tmp_path):
    logs = Logs()
    for holder, server in ("a", "one"), ("b", successor):
        logs.lease(f"user-{holder}", LEASE, holder)
        own = {"auditID": holder, "verb": "get", "user": {"username": "system:apiserver", "uid": server}}
        events = [logs.audit[-1], logs.audit[-1] | own | {"stageTimestamp": time(logs.now + 2)}]
        (tmp_path / f"{holder}.log").write_text("".join(f"{json.dumps(event)}\n" for event in events))
        logs.now += 30
    assert ("falls silent, with the leader of kube-scheduler" in kubeproof.check(tmp_path).text) == is_silent
