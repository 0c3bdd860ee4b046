"""`kubeproof init` and `kubeproof verify` in a repository of one's own."""

import json
import os
import re
import shlex
import shutil
import subprocess
from pathlib import Path

import pytest

from kubeproof.conformance.commands.configuration import read_project
from kubeproof.conformance.commands.explore.options import ExploreOptions
from kubeproof.conformance.commands.replay.options import ReplayOptions
from kubeproof.conformance.commands.verify.entries import list_entries
from kubeproof.conformance.commands.verify.project import Node, Project
from kubeproof.conformance.run.disk.outputs import SCRATCH_PREFIX
from tests import commands

ROOT = Path(__file__).parents[3]
MODEL = """
from kubeproof.conformance.systems.examples.register import model as register

def model(servers: int = 2, clients: int = 2):
    return register(servers=servers, clients=clients)
"""


def kubeproof(folder: Path, *arguments: str) -> subprocess.CompletedProcess[str]:
    return commands.run(arguments, folder)


def test_a_new_repository(tmp_path: Path) -> None:
    assert "found nothing to check yet" in kubeproof(tmp_path, "init").stdout
    assert [*tmp_path.iterdir()] == []
    (tmp_path / "pyproject.toml").touch()
    (tmp_path / "traces").mkdir()
    shutil.copy(ROOT / "traces/good-plain.ndjson", tmp_path / "traces/example.ndjson")
    assert kubeproof(tmp_path, "init").returncode == 0
    done = kubeproof(tmp_path, "verify", "--json")
    [result] = [json.loads(line) for line in done.stdout.splitlines()]
    assert (done.returncode, result["subject"], result["verdict"]) == (0, "traces/example.ndjson", "holds")
    again = kubeproof(tmp_path, "init")
    assert (again.returncode, again.stderr) == (
        3,
        "Error: pyproject.toml has a table [tool.kubeproof] already: run `kubeproof verify`\n",
    )


def test_an_existing_pyproject_is_kept(tmp_path: Path) -> None:
    (tmp_path / "traces").mkdir()
    (tmp_path / "pyproject.toml").write_text('[project]\nname = "mine"')
    trace = shutil.copy(ROOT / "traces/good-plain.ndjson", tmp_path / "traces")
    assert kubeproof(tmp_path, "init").returncode == 0
    Path(trace).unlink()
    assert (tmp_path / "pyproject.toml").read_text().startswith('[project]\nname = "mine"\n\n[tool.kubeproof]\n')
    done = kubeproof(tmp_path, "verify")
    assert (done.returncode, [*(tmp_path / "traces").iterdir()]) == (3, [])
    assert "traces/*.ndjson: no file matches this pattern; add such files" in done.stdout


def lock_folder() -> None:
    """Root may read everything, so this stands in for the folder's permissions."""
    access = os.access
    os.access = lambda path, mode, **options: not Path(path).name.endswith("locked") and access(path, mode, **options)


@pytest.mark.parametrize(("pattern", "code"), [("a/**/*.ndjson", 3), ("a/*/good.ndjson", 3), ("a/**", 3), ("a/o*/*.ndjson", 0)])
def test_a_pattern_skips_no_unreadable_folder(tmp_path: Path, pattern: str, code: int) -> None:
    for name in "open", "locked":
        (tmp_path / "a" / name).mkdir(parents=True)
    shutil.copy(ROOT / "traces/good-plain.ndjson", tmp_path / "a/open/good.ndjson")
    (tmp_path / "kubeproof.toml").write_text(f'check = "{pattern}"\n')
    done = commands.run(["verify", "--jobs", "1"], tmp_path, patches=[lock_folder])
    assert (done.returncode, "locked: cannot be searched" in done.stdout + done.stderr) == (code, code == 3)


def test_an_unreadable_scratch_folder_stops_no_search(tmp_path: Path) -> None:
    (tmp_path / f"{SCRATCH_PREFIX}locked").mkdir()  # A killed run of another user leaves such a folder.
    shutil.copy(ROOT / "traces/good-plain.ndjson", tmp_path)
    (tmp_path / "kubeproof.toml").write_text('check = "**/*.ndjson"\n')
    assert commands.run(["verify", "--jobs", "1"], tmp_path, patches=[lock_folder]).returncode == 0


def test_a_named_manifest_is_checked_although_a_pattern_has_an_unreadable_folder(tmp_path: Path) -> None:
    (tmp_path / "locked").mkdir()
    shutil.copy(ROOT / "docs/examples/api.yaml", tmp_path)
    for_other_files = '[invariants.few]\nalways = """objects("certificates.cert-manager.io").size() < 2"""\n'
    (tmp_path / "kubeproof.toml").write_text(f'manifests = "**/*.yaml"\n{for_other_files}')
    done = commands.run(["manifests", "api.yaml", "--event", "rollout", "--jobs", "1"], tmp_path, patches=[lock_folder])
    assert done.returncode == 0, done.stdout + done.stderr


def test_evidence_is_kept(tmp_path: Path) -> None:
    (tmp_path / "mine.py").write_text(MODEL)
    shutil.copy(ROOT / "traces/bad-vote-not-stored.ndjson", tmp_path / "bad.ndjson")
    (tmp_path / "pyproject.toml").write_text('[tool.kubeproof]\ncheck = ["*.ndjson"]\nmodels = ["mine.py"]\n')
    done = kubeproof(tmp_path, "verify", "--json", "--out", "evidence", "--sarif", "evidence/kubeproof.sarif")
    checked, explored = [json.loads(line) for line in done.stdout.splitlines()]
    assert (done.returncode, checked["property"], explored["property"]) == (1, "durable_state", "reads_a_write")
    assert explored["counterexample"].startswith("evidence/")
    assert (tmp_path / explored["counterexample"]).is_file()
    assert json.loads((tmp_path / "evidence/kubeproof.sarif").read_text())["runs"]
    assert kubeproof(tmp_path, *shlex.split(explored["replay"])[1:]).returncode == 0
    assert kubeproof(tmp_path, *shlex.split(checked["replay"])[1:]).returncode == 1
    assert "replay: kubeproof check bad.ndjson" in kubeproof(tmp_path, "verify").stdout


def test_results_of_several_kinds_share_one_screen(tmp_path: Path) -> None:
    for name in ("bad-vote-not-stored", "good-plain"):
        shutil.copy(ROOT / f"traces/{name}.ndjson", tmp_path)
    (tmp_path / "pause.yaml").write_text("system: failover\nexpected: holds\noptions: {workload: replicaset, fault: pause}\n")
    (tmp_path / "kubeproof.toml").write_text('check = ["*.ndjson"]\nexplore = ["pause.yaml"]\n')
    done = kubeproof(tmp_path, "verify", "--sarif", "out.sarif")
    failure, hazard, ending = done.stdout.split("\n\n")
    assert re.match(r"VIOLATED  .*\n  --> bad-vote-not-stored.ndjson:77", failure)
    assert re.match(r"HAZARD  .*\[more_pods\]\n  --> pause.yaml", hazard)
    assert ending.startswith("ok:     good-plain.ndjson: ")
    assert "good-plain.ndjson: not checked: " in ending
    assert ending.splitlines()[-1].startswith("FAILED: 1 problem, 1 hazard (2 of 3 checks passed, Kubernetes ")
    assert done.returncode == 1
    alerts = json.loads((tmp_path / "out.sarif").read_text())["runs"][0]["results"]
    assert {alert["ruleId"]: alert["level"] for alert in alerts} == {
        "check/durable_state": "error",
        "hazard/more_pods": "warning",
    }
    assert "\nunchecked properties:\n" in kubeproof(tmp_path, "verify", "--verbose").stdout


def test_a_missed_violation_is_a_failure(tmp_path: Path) -> None:
    (tmp_path / "own.yaml").write_text("system: two-phase-commit\nexpected: violated\nsize: {managers: 1}\n")
    (tmp_path / "kubeproof.toml").write_text('explore = ["own.yaml"]\n')
    done = kubeproof(tmp_path, "verify")
    assert (done.returncode, done.stdout.startswith("MISSED  ")) == (1, True)
    assert done.stdout.splitlines()[-1].startswith("FAILED: 1 missed bug (")
    assert "At least one run reaches" not in done.stdout
    assert "expected a violation of a property, found none" in done.stdout


@pytest.mark.parametrize("seconds", ["0", "1e-06"])
def test_the_time_limit_is_for_everything(tmp_path: Path, seconds: str) -> None:
    (tmp_path / "pyproject.toml").write_text('[tool.kubeproof]\nexplore = ["two-phase-commit", "raft-crash"]\n')
    done = kubeproof(tmp_path, "verify", "--json", "--time-limit", seconds)
    assert (done.returncode, [json.loads(line)["verdict"] for line in done.stdout.splitlines()]) == (2, ["unknown"] * 2)
    assert all(f"time limit of {seconds} s reached" in line for line in done.stdout.splitlines())


def test_entries(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name in ("b.yaml", "a.yaml"):
        (tmp_path / name).touch()
    project = Project(explore=["*.yaml", "raft-crash"], replay=["*.gz"], nodes=[Node("./raft", ["raft-elections"])])
    assert [*list_entries(project)] == [
        (("replay", 0), ReplayOptions(["*.gz"])),
        (("explore", 0), ExploreOptions(["a.yaml", "b.yaml"])),
        (("explore", 1), ExploreOptions(["raft-crash"])),
        (("nodes", 0), ExploreOptions(["raft-elections"], node="./raft")),
    ]


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        ("[tool.kubeproof", "not valid TOML: "),
        ("[tool.kubeproof]", "[tool.kubeproof]: names nothing to check"),
    ],
)
def test_a_wrong_table(tmp_path: Path, text: str, problem: str) -> None:
    (tmp_path / "pyproject.toml").write_text(text)
    done = kubeproof(tmp_path, "verify")
    assert (done.returncode, done.stderr.count("\n")) == (3, 1)
    assert done.stderr.startswith(f"Error: pyproject.toml: {problem}")


def test_a_folder_without_the_table(tmp_path: Path) -> None:
    assert read_project(tmp_path) is None
    (tmp_path / "pyproject.toml").write_text("[tool.other]")
    assert read_project(tmp_path) is None
