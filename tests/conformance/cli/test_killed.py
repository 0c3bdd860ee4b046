"""After `kill -9`, `prove` and `verify` go on with what was not finished, and leave no half-written file."""

import json
import os
import re
import shutil
import subprocess
import sys
import time
from pathlib import Path

import pytest

from kubeproof.conformance.run.disk.unfinished import FILES_MAX, Unfinished, UnfinishedResults, hash_input
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from tests.commands import run

ROOT = Path(__file__).parents[3]
MARK_S = 4321.0


def started(folder: Path, *arguments: str) -> subprocess.Popen[str]:
    variables = os.environ | {"XDG_CACHE_HOME": str(folder / "cache")}
    command = [sys.executable, "-m", "kubeproof", *arguments, "--json"]
    return subprocess.Popen(command, cwd=folder, env=variables, stdout=subprocess.PIPE, text=True)


def finish(folder: Path, *arguments: str) -> list[dict]:
    done = run([*arguments, "--json"], folder, os.environ | {"XDG_CACHE_HOME": str(folder / "cache")})
    return [json.loads(line) for line in done.stdout.splitlines()]


def killed(folder: Path, *arguments: str) -> Path:
    """Kill a command when it has finished something. Returns the file with that, in which every part has taken MARK_S."""
    process, kept = started(folder, *arguments), folder / "cache/kubeproof/unfinished"
    try:
        while not (files := [*kept.glob("*")]) or files[0].read_bytes().count(b'"seconds"') < 2:
            assert process.poll() is None
            time.sleep(0.001)
    finally:
        process.kill()
        process.communicate()
    files[0].write_text(re.sub(r'"seconds":[0-9.e-]+', f'"seconds":{MARK_S}', files[0].read_text()))
    return files[0]


def test_a_proof_goes_on(tmp_path: Path) -> None:
    arguments = "prove", "lease", "--jobs", "1"
    kept = killed(tmp_path, *arguments)
    for has_kept in (True, False):
        results = finish(tmp_path, *arguments)
        assert {result["verdict"] for result in results} == {"holds"}
        assert any(result["seconds"] >= MARK_S for result in results) is has_kept
        assert not kept.exists()


def test_verify_goes_on(tmp_path: Path) -> None:
    for name in ("a", "b", "c"):
        shutil.copy(ROOT / "traces/good-plain.ndjson", tmp_path / f"{name}.ndjson")
    (tmp_path / "pyproject.toml").write_text('[tool.kubeproof]\ncheck = ["*.ndjson"]\nexplore = ["raft-crash"]\n')
    files = {*tmp_path.iterdir()}
    kept = killed(tmp_path, "verify", "--sarif", "results.sarif")
    assert {*tmp_path.iterdir()} == files | {tmp_path / "cache"}
    shutil.copy(ROOT / "traces/bad-vote-not-stored.ndjson", tmp_path / "a.ndjson")
    (tmp_path / "pyproject.toml").write_text('[tool.kubeproof]\ncheck = ["*.ndjson"]\n')
    changed, same, _ = finish(tmp_path, "verify")
    assert (changed["verdict"], same["verdict"], same["seconds"]) == ("violated", "holds", MARK_S)
    assert not kept.exists()


def test_what_a_limit_has_left_is_kept(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    calls = []

    def judged(name: str, verdict: Verdict) -> Result:
        calls.append(name)
        return Result(name, "check", verdict)

    for verdict in (Verdict.UNKNOWN, Verdict.HOLDS, Verdict.HOLDS):
        results = UnfinishedResults("test")
        results.recall_or_check("a", lambda: judged("a", Verdict.HOLDS))
        results.recall_or_check("b", lambda verdict=verdict: judged("b", verdict))
        results.end()
    assert calls == ["a", "b", "b", "a", "b"]


def test_half_written_parts_are_ignored(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    parts: Unfinished[int] = Unfinished("a", int)
    parts.add("one", 1)
    [file] = (tmp_path / "kubeproof/unfinished").iterdir()
    file.write_bytes(file.read_bytes() + b'\n["two", \xff')
    parts.add("three", 3)
    found: Unfinished[int] = Unfinished("a", int)
    assert [found.get(name) for name in ("one", "two", "three")] == [1, None, 3]
    assert Unfinished("b", int).get("one") is None
    for number in range(2 * FILES_MAX):
        Unfinished(number, int).add("one", 1)
    assert len([*file.parent.iterdir()]) == FILES_MAX


def test_stamps_change_with_files(tmp_path: Path) -> None:
    file = tmp_path / "file"
    file.write_text("a")
    before = hash_input(file), hash_input(tmp_path)
    times = file.stat().st_atime_ns, file.stat().st_mtime_ns
    time.sleep(0.02)
    file.unlink()
    file.write_text("a")
    assert (hash_input(file), hash_input(tmp_path)) == before
    file.write_text("b")
    os.utime(file, ns=times)
    assert hash_input(file) != before[0]
    assert hash_input(tmp_path) != before[1]
    assert hash_input(tmp_path / "absent") is None
