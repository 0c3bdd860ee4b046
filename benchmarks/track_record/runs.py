"""Runs the manual's commands on one release of etcd, and finds the symptoms of its bugs in their results."""

import json
import re
import shlex
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

import kubeproof
from benchmarks import failover_recipe
from benchmarks.track_record.bugs import Bug
from benchmarks.track_record.symptoms import JSON, Recording
from kubeproof.conformance.run.results.verdict import EXIT_CODES, Verdict

MANUAL = Path(kubeproof.__file__).parent / "docs" / "client-histories.md"
PROGRAM = str(Path(sys.executable).with_name("kubeproof"))
RECORDING = "run.ndjson"
FAILED = "failed"


class Outcome(NamedTuple):
    """The verdict of a run, or FAILED, with its first message and the names of the bugs whose symptoms it has."""

    verdict: str
    message: str
    found: Sequence[str] = ()


def list_record_options(manual: str) -> list[list[str]]:
    """Return the options of each command of the manual that records a new cluster, except its `--out`."""
    return [shlex.split(options) for options in re.findall(r"^\$ kubeproof record etcd --out \S+ (.*)", manual, re.MULTILINE)]


def run_recorder(etcd: Path, options: Sequence[str], bugs: Sequence[Bug], folder: Path) -> Outcome:
    """Record a release and check the recording, in an empty folder."""
    recorded = _run(folder, "record", "etcd", "--etcd", str(etcd), "--out", RECORDING, *options)
    (folder / "output").write_text(recorded.stdout + recorded.stderr)
    checked = _run(folder, "check", RECORDING, "--json")
    result = _parse_result(checked.stdout)
    if result is not None and result["verdict"] == Verdict.VIOLATED:
        lines = (folder / RECORDING).read_text().split("\n")[:-1]  # A recorder that was killed may have left half a line.
        recording = Recording([*map(json.loads, lines)], result)
        return Outcome(Verdict.VIOLATED, result["message"], [bug.name for bug in bugs if bug.symptom and bug.symptom(recording)])
    if recorded.returncode:  # A recording that has ended early can be violated, but it is no pass.
        verdict = Verdict.UNKNOWN if recorded.returncode == EXIT_CODES[Verdict.UNKNOWN] else FAILED
        return Outcome(verdict, _describe_exit("record", recorded))
    if result is None or result["verdict"] not in (Verdict.HOLDS, Verdict.UNKNOWN):
        return Outcome(FAILED, _describe_exit("check", checked))
    return Outcome(result["verdict"], result["message"])


def adapt_recipe(manual: str, etcd: Path, client_ports: int, peer_ports: int) -> str:
    """Return the manual's recipe for a release, with its result in JSON."""
    changes = {"\netcd ": f"\n{shlex.quote(str(etcd))} ", "kubeproof conform store": "kubeproof conform store --json"}
    return failover_recipe.extract_recipe(manual, client_ports, peer_ports, changes)


def run_recipe(recipe: str, bugs: Sequence[Bug], folder: Path) -> Outcome:
    """Run a recipe in an empty folder."""
    _, output = failover_recipe.run_in_shell(recipe, folder)
    result = _parse_result(output)
    if result is None or result["verdict"] not in (Verdict.HOLDS, Verdict.VIOLATED, Verdict.UNKNOWN):
        return Outcome(FAILED, result["message"] if result else output.strip().rpartition("\n")[2])
    violated = [f"{need['id']}: {need['message']}" for need in result.get("needs", ()) if need["verdict"] == Verdict.VIOLATED]
    found = [bug.name for bug in bugs if bug.violated_need and any(re.search(bug.violated_need, need) for need in violated)]
    return Outcome(result["verdict"], result["message"], found)


def _run(folder: Path, *arguments: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [PROGRAM, *arguments], cwd=folder, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False
    )


def _describe_exit(command: str, process: subprocess.CompletedProcess[str]) -> str:
    return " ".join(f"{command} has exited with {process.returncode}: {process.stdout} {process.stderr}".split())


def _parse_result(output: str) -> JSON | None:
    return next((json.loads(line) for line in output.splitlines() if line.startswith('{"')), None)
