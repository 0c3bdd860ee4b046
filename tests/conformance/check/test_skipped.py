"""The result for a folder names what was not checked, and no file of another format fails unnoticed."""

import gzip
import json
import os
from collections.abc import Mapping
from pathlib import Path

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.check.specification import check_against
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.validation.several import ALL
from tests.conformance.check.screens import diagnose, format_result
from tests.conformance.systems.etcd.test_members import status
from tests.conformance.systems.jepsen.test_jepsen import TXN
from tests.conformance.systems.jepsen.test_workloads import ACQUIRE, entries
from tests.conformance.systems.kubernetes.logs.test_bundles import pack_zip
from tests.conformance.systems.raft.facts import planted

pytestmark = pytest.mark.fast


def pod(type_: str, version: int) -> str:
    metadata = {"name": "web", "namespace": "shop", "uid": "u1", "resourceVersion": str(version)}
    return json.dumps({"type": type_, "object": {"kind": "Pod", "metadata": metadata, "spec": {"nodeName": "node-1"}}}) + "\n"


WATCH = pod("ADDED", 7) + pod("MODIFIED", 9)
ELECTOR = "I0102 03:04:05.000000 1 leaderelection.go:271] successfully acquired lease kube-system/kube-scheduler\n"
HISTORY = TXN.format("[5]")
TWO_HOLDERS = entries(ACQUIRE, ACQUIRE)
TWO_LEADERS = "".join(json.dumps(fact) + "\n" for fact in planted.BUGS["two leaders"][1])
ELECTED = "".join(json.dumps(fact) + "\n" for fact in planted.ELECTED)
DIVERGED = json.dumps([status(1, 9, 5), status(2, 9, 4)])
APART = json.dumps([status(1, 9, 5), status(2, 8, 5)])
CUT_RESPONSES = '{"meta":{"server":"3.6.0","operations":2}}\n{"i":0,"op":"Put","req":{"ke'
CUT_OUTPUT = '{"header":{"cluster_id":1,"member_id":2,"revision":5,"raft_term":2},"kvs":"a"}\n'
DUMPS = {
    "etcd_info/endpoint_status.json": APART,
    "members.json": '{"header":{"cluster_id":1,"member_id":2,"raft_term":2},"members":[{"ID":2,"name":"a"}]}\n',
    "new-members.json": '{"header":{"cluster_id":1,"member_id":2,"revision":5,"raft_term":2},"members":[{"ID":2,"name":"a"}]}\n',
    "etcd_info/endpoint_status_later.json": json.dumps([status(1, 12, 6)]),
    "etcd_info/before_3.4.json": json.dumps([status(3, 0, 5), status(4, 0, 4)]),
    "etcd_info/gateway.json": '{"header":{"cluster_id":"1","revision":"5"},"version":"3.5.0","leader":"2","raftIndex":"9"}\n',
    "table.txt": "| ENDPOINT | ID |\n",
    "cloud.json": '{\n "ClientId": "a",\n "Endpoint": "b"\n}\n',
    "runtime.json": '{\n "Endpoint": "b"\n}\n',
    "proxy.log": '{"meta":{"user":"a"},"text":"started"}\n',
    "web.log": '{"meta":{"server":"web-1"},"req":{"op":"get"},"case":7}\n',
}


def checked(folder: Path, files: Mapping[str, str | bytes], verdict: Verdict = Verdict.HOLDS) -> Result:
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(text.encode() if isinstance(text, str) else text)
    result = check_file(str(folder), None, Limits())
    assert result.verdict is verdict, result.message
    return result


@pytest.mark.parametrize(
    ("files", "skipped"),
    [
        ({"pods.json": WATCH, "cp-1/scheduler.log": ELECTOR}, []),
        ({"pods.json": WATCH, "notes.txt": "nothing\n", "empty.log": ""}, ["empty.log", "notes.txt"]),
        ({"cp-1/pods.json": WATCH, "cp-1/db": "\0\1", "jepsen/a/b/history.edn": HISTORY}, ["cp-1/db"]),
        ({".old/pods.json": WATCH, ".git/lock.edn": TWO_HOLDERS, ".venv/lock.edn": TWO_HOLDERS}, [".git/", ".venv/"]),
        ({"history.edn": HISTORY, "pods.json": WATCH}, []),
        ({"lock/1/history.edn": HISTORY, "lock/2/notes.txt": "nothing\n"}, ["lock/2/"]),
    ],
)
def test_what_is_not_recognised_is_named(tmp_path: Path, files: dict[str, str], skipped: list[str]) -> None:
    result = checked(tmp_path, files)
    assert result.details["skipped_files"] == skipped
    said = [line for line in diagnose(result).scope if "skipped," in line]
    assert said == [f"skipped, not recognised: {' and '.join(skipped)}"] * bool(skipped)


@pytest.mark.parametrize(
    ("files", "named"),
    [
        ({"a/b/lock.edn": TWO_HOLDERS}, "a/b/lock.edn"),
        ({"cut.edn": TWO_HOLDERS[:-9]}, "cut.edn"),
        ({"etcd_info/endpoint_status.json": DIVERGED}, "etcd_info/endpoint_status.json"),
        ({"etcd_info/status.json": DIVERGED + "\n" + APART[:-9]}, "etcd_info/status.json"),
        ({"etcd_info/status.json": APART + "\n" + DIVERGED[9:]}, "etcd_info/status.json"),
        ({"etcd_info/get.json": CUT_OUTPUT}, "etcd_info/get.json"),
        ({".old/lock.edn": TWO_HOLDERS}, ".old/lock.edn"),
        ({"history.edn": HISTORY, "independent/0/history.edn": TWO_HOLDERS}, "independent/0/history.edn"),
        ({"history.edn": HISTORY, "lock.edn.gz": gzip.compress(TWO_HOLDERS.encode())[:20]}, "lock.edn.gz"),
        ({"status.json": APART}, "status.json"),
        ({"a/put.ndjson": CUT_RESPONSES}, "a/put.ndjson"),
        ({"put.ndjson": CUT_RESPONSES.replace("operations", "ops")}, "put.ndjson"),
        ({"get.json": CUT_OUTPUT}, "get.json"),
        ({"facts.log": TWO_LEADERS}, "facts.log"),
        ({"mixed.log": ELECTOR + TWO_LEADERS}, "mixed.log"),
        ({"1.log": ELECTED, "2.log": ELECTED}, "1.log in/2.log"),
        ({"inner.zip": pack_zip({"lock.edn": TWO_HOLDERS, "notes": ""})}, "inner.zip/lock.edn"),
        ({"history.edn": HISTORY, "lock.edn": TWO_HOLDERS}, "lock.edn"),
        ({"history.edn": HISTORY, "pods.json": pod("ADDED", 9) + pod("MODIFIED", 7)}, "pods.json"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_a_file_of_another_format_must_pass(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, files: dict[str, str | bytes], named: str
) -> None:
    monkeypatch.chdir(tmp_path)
    result = checked(Path("in"), {"pods.json": WATCH} | files, Verdict.UNKNOWN)
    assert f"`kubeproof check in/{named}`" in result.message
    assert check_file("in", result.details["format"], Limits()).verdict is Verdict.HOLDS


@pytest.mark.parametrize(
    ("history", "verdict"), [(HISTORY, Verdict.HOLDS), (TWO_HOLDERS, Verdict.UNKNOWN)], ids=["right", "wrong"]
)
def test_so_it_must_beside_logs_that_are_checked_against_a_specification(tmp_path: Path, history: str, verdict: Verdict) -> None:
    checked(tmp_path, {"pods.json": WATCH, "scheduler.log": ELECTOR, "lock.edn": history}, verdict)
    result = check_against(ALL, [str(tmp_path)], None, Limits())
    assert (result.verdict, result.details["skipped_files"]) == (verdict, []), result.message
    assert check_against(ALL, [str(tmp_path)], "kubernetes", Limits()).verdict is Verdict.HOLDS


def test_the_dumps_of_a_bundle_give_no_alarm(tmp_path: Path) -> None:
    checked(tmp_path, {"pods.json": WATCH, "facts.log": ELECTED, **DUMPS})


@pytest.mark.parametrize(("revision", "verdict"), [(5, Verdict.HOLDS), (4, Verdict.UNKNOWN)])
def test_the_dumps_of_several_members_are_compared(tmp_path: Path, revision: int, verdict: Verdict) -> None:
    dumps = {"cp-1/status.json": json.dumps([status(1, 9, 5)]), "cp-2/status.json": json.dumps([status(2, 9, revision)])}
    result = checked(tmp_path, {"pods.json": WATCH, **dumps}, verdict)
    assert ("`kubeproof check --merge " in result.message) == (verdict is Verdict.UNKNOWN)
    assert "--require" not in format_result(result)


@pytest.mark.parametrize(("other", "verdict"), [(HISTORY, Verdict.HOLDS), (TWO_HOLDERS, Verdict.VIOLATED)], ids=["copy", "wrong"])
def test_each_history_of_a_test_is_checked(tmp_path: Path, other: str, verdict: Verdict) -> None:
    checked(tmp_path, {"history.edn": HISTORY, "jepsen.log": "", "history.edn.gz": gzip.compress(other.encode())}, verdict)


def test_what_jepsen_leaves_beside_a_history_gives_no_alarm(tmp_path: Path) -> None:
    copies = dict.fromkeys(("jepsen.log", "history.txt", "results.edn", "timeline.html"), TWO_HOLDERS)
    checked(tmp_path, {"history.edn": HISTORY, "n1/scheduler.log": ELECTOR, "n2/scheduler.log": ELECTOR, **copies})


def test_links_are_named_unless_they_lead_to_what_was_checked(tmp_path: Path) -> None:
    (folder := tmp_path / "logs").mkdir()
    (tmp_path / "elsewhere").mkdir()
    (tmp_path / "scheduler.log").write_text(ELECTOR)
    (folder / "cp-3").mkdir()
    (folder / "cp-3/scheduler.log").symlink_to("../../scheduler.log")
    for name, target in {"latest": "cp-1", "cp-2": "../elsewhere", "broken": "nowhere", "loop": "loop"}.items():
        (folder / name).symlink_to(target)
    assert checked(folder, {"cp-1/pods.json": WATCH}).details["skipped_files"] == ["broken", "cp-2/", "loop"]


@pytest.mark.parametrize(("version", "verdict"), [(11, Verdict.HOLDS), (7, Verdict.VIOLATED)])
def test_a_linked_folder_is_read_once(tmp_path: Path, version: int, verdict: Verdict) -> None:
    (folder := tmp_path / "logs").mkdir()
    (real := tmp_path / "real").mkdir()
    (real / "pods.json").write_text(WATCH + pod("MODIFIED", version))
    (real / "notes.txt").write_text("nothing\n")
    (real / "back").symlink_to("../logs")
    (tmp_path / "beside.edn").write_text(TWO_HOLDERS)
    for name, target in {"cp-1": "../real", "latest": "../real", "up": ".."}.items():
        (folder / name).symlink_to(target)
    result = checked(folder, {"scheduler.log": ELECTOR}, verdict)
    assert "cp-1/notes.txt" in result.details["skipped_files"]


def test_a_subfolder_that_cannot_be_listed_does_not_pass(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    # Permissions do not bind root, who may run the tests.
    monkeypatch.setattr(os, "access", lambda path, _: Path(path).name not in ("cp-2", "lost+found"))
    checked(tmp_path, {"pods.json": WATCH, "lost+found/1": ""})
    assert "cp-2" in checked(tmp_path, {"cp-2/scheduler.log": ELECTOR}, Verdict.UNKNOWN).message


def test_many_files_are_counted(tmp_path: Path) -> None:
    result = checked(tmp_path, {"pods.json": WATCH} | {f"{number:02}.txt": "text\n" for number in range(13)})
    assert "skipped, not recognised: 00.txt, 01.txt, 02.txt, 03.txt and 9 more" in diagnose(result).scope
    assert "10.txt, 11.txt, 12.txt" in format_result(result, is_verbose=True)
