"""The result for a folder names what was not checked."""

import json
from collections.abc import Mapping
from pathlib import Path

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from tests.conformance.check.screens import diagnose, format_result
from tests.conformance.systems.jepsen.test_jepsen import TXN

pytestmark = pytest.mark.fast


def pod(type_: str, version: int) -> str:
    metadata = {"name": "web", "namespace": "shop", "uid": "u1", "resourceVersion": str(version)}
    return json.dumps({"type": type_, "object": {"kind": "Pod", "metadata": metadata, "spec": {"nodeName": "node-1"}}}) + "\n"


WATCH = pod("ADDED", 7) + pod("MODIFIED", 9)
ELECTOR = "I0102 03:04:05.000000 1 leaderelection.go:271] successfully acquired lease kube-system/kube-scheduler\n"
HISTORY = TXN.format("[5]")


def checked(folder: Path, files: Mapping[str, str]) -> Result:
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    result = check_file(str(folder), None, Limits())
    assert result.verdict is Verdict.HOLDS
    return result


@pytest.mark.parametrize(
    ("files", "skipped"),
    [
        ({"pods.json": WATCH, "cp-1/scheduler.log": ELECTOR}, []),
        ({"pods.json": WATCH, "notes.txt": "nothing\n", "empty.log": ""}, ["empty.log", "notes.txt"]),
        ({"cp-1/pods.json": WATCH, "cp-1/db": "\0\1", "jepsen/a/b/history.edn": HISTORY}, ["cp-1/db", "jepsen/"]),
        ({"pods.json": WATCH, ".old/pods.json": WATCH}, [".old/"]),
        ({"history.edn": HISTORY, "pods.json": WATCH}, None),
        ({"lock/1/history.edn": HISTORY, "lock/2/notes.txt": "nothing\n"}, ["lock/2/"]),
    ],
)
def test_what_is_not_recognised_is_named(tmp_path: Path, files: dict[str, str], skipped: list[str] | None) -> None:
    result = checked(tmp_path, files)
    if skipped is None:  # one format judges a folder
        skipped = ["pods.json" if result.details["format"] == "jepsen-store" else "history.edn"]
    assert result.details["skipped_files"] == skipped
    said = [line for line in diagnose(result).scope if "skipped," in line]
    assert said == [f"skipped, not recognised: {' and '.join(skipped)}"] * bool(skipped)


def test_links_are_named_unless_they_lead_to_what_was_checked(tmp_path: Path) -> None:
    (folder := tmp_path / "logs").mkdir()
    (tmp_path / "elsewhere").mkdir()
    (tmp_path / "scheduler.log").write_text(ELECTOR)
    (folder / "cp-3").mkdir()
    (folder / "cp-3/scheduler.log").symlink_to("../../scheduler.log")
    for name, target in {"latest": "cp-1", "cp-2": "../elsewhere", "broken": "nowhere", "loop": "loop"}.items():
        (folder / name).symlink_to(target)
    assert checked(folder, {"cp-1/pods.json": WATCH}).details["skipped_files"] == ["broken", "cp-2/", "loop"]


def test_many_files_are_counted(tmp_path: Path) -> None:
    result = checked(tmp_path, {"pods.json": WATCH} | {f"{number:02}.txt": "text\n" for number in range(13)})
    assert "skipped, not recognised: 00.txt, 01.txt, 02.txt, 03.txt and 9 more" in diagnose(result).scope
    assert "10.txt, 11.txt, 12.txt" in format_result(result, is_verbose=True)
