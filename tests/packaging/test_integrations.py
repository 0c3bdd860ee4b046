"""The GitHub Action and the pre-commit hook check a user's repository, and fail when they should."""

from __future__ import annotations

import os
import re
import shlex
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest
import yaml

from tests.conformance.cli.test_pull_requests import commit, git
from tests.conformance.cli.test_repositories import SINGLE

pytestmark = pytest.mark.long


ROOT = Path(__file__).parents[2]
ACTION = yaml.safe_load((ROOT / "action.yml").read_text())
STEPS = {step.get("id"): step for step in ACTION["runs"]["steps"]}
[HOOK] = yaml.safe_load((ROOT / ".pre-commit-hooks.yaml").read_text())
RECIPES = re.findall(r"^```yaml\n(.*?)^```$", (ROOT / "docs" / "ci.md").read_text(), re.MULTILINE | re.DOTALL)


def needs(program: str) -> Any:
    return pytest.mark.skipif(shutil.which(program) is None, reason=f"no {program} is installed")


def kubeproof(arguments: list[str], folder: Path, variables: dict[str, str] | None = None) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-m", "kubeproof", *arguments]
    return subprocess.run(command, cwd=folder, env=variables, capture_output=True, text=True, check=False)


def repository(folder: Path, trace: str) -> Path:
    folder.mkdir(exist_ok=True)
    (folder / "kubeproof.toml").write_text('check = ["trace.ndjson"]\n')
    shutil.copy(ROOT / "traces" / trace, folder / "trace.ndjson")
    return folder


@pytest.mark.parametrize(("trace", "code"), [("good-plain.ndjson", 0), ("bad-vote-not-stored.ndjson", 1)])
def test_the_hook_returns_the_verdict(trace: str, code: int, tmp_path: Path) -> None:
    assert kubeproof(shlex.split(HOOK["entry"])[1:], repository(tmp_path, trace)).returncode == code


def test_the_hook_fails_without_a_configuration(tmp_path: Path) -> None:
    done = kubeproof(shlex.split(HOOK["entry"])[1:], tmp_path)
    assert (done.returncode, done.stdout, "kubeproof init" in done.stderr) == (3, "", True)


def test_contradicting_flags_are_rejected(tmp_path: Path) -> None:
    done = kubeproof(["verify", "--shipped", "--no-shipped"], repository(tmp_path, "good-plain.ndjson"))
    assert (done.returncode, "exclude each other" in done.stderr) == (3, True)


def run_step(name, folder, runner, **variables):
    """Run the script of a step as GitHub does. Returns the process, and the step's outputs."""
    output = runner / "output"
    output.write_text("")
    variables = os.environ | {"RUNNER_TEMP": str(runner), "GITHUB_OUTPUT": str(output), "PYTHON": sys.executable} | variables
    shell = ["bash", "--noprofile", "--norc", "-eo", "pipefail", "-c", STEPS[name]["run"]]
    done = subprocess.run(shell, cwd=folder, env=variables, capture_output=True, text=True, check=False)
    return done, dict(line.split("=", 1) for line in output.read_text().splitlines())


@pytest.fixture
def runner(tmp_path):
    (tmp_path / "the runner").mkdir()
    return tmp_path / "the runner"


def test_the_action_fails_and_leaves_evidence(tmp_path, runner):
    evidence = tmp_path / "the evidence"
    (runner / "kubeproof").symlink_to(sys.prefix)
    folder = repository(tmp_path / "service", "bad-vote-not-stored.ndjson")
    variables = {"GITHUB_ACTIONS": "true", "GITHUB_WORKSPACE": str(tmp_path), "EVIDENCE": str(evidence)}
    done, outputs = run_step("verify", folder, runner, ARGUMENTS="--time-limit 300\n--require election_safety", **variables)
    assert (done.returncode, "durable_state" in done.stdout) == (1, True), done.stderr
    assert {"kubeproof.html", "kubeproof.sarif", "kubeproof.xml"} <= {path.name for path in evidence.iterdir()}
    assert "::error file=service/trace.ndjson," in done.stderr
    assert '"uri": "service/trace.ndjson"' in Path(outputs["sarif"]).read_text()


def test_the_action_fetches_the_base_of_a_shallow_clone_and_writes_a_summary(tmp_path, runner, monkeypatch):
    (runner / "kubeproof").symlink_to(sys.prefix)
    (tmp_path / "origin").mkdir()
    monkeypatch.chdir(tmp_path / "origin")
    commit({"web.yaml": SINGLE})
    base = git("rev-parse", "HEAD").strip()
    commit({"README": "The violation is old."})
    git("clone", "--depth=1", Path.cwd().as_uri(), "../clone")
    _, outputs = run_step("base", "../clone", runner, BASE=base, TOKEN="none", GITHUB_SERVER_URL="https://example.invalid")
    summary = runner / "summary"
    done, _ = run_step(
        "verify", "../clone", runner, BASE=outputs["commit"], EVIDENCE=str(runner), GITHUB_STEP_SUMMARY=str(summary)
    )
    assert (done.returncode, f"0 of 1 application changed since {base}" in summary.read_text()) == (0, True)


def test_the_action_compares_a_push_of_several_commits_with_the_one_before(tmp_path, runner, monkeypatch):
    assert "github.event.before" in ACTION["inputs"]["base"]["default"]
    (tmp_path / "origin").mkdir()
    monkeypatch.chdir(tmp_path / "origin")
    for text in "abc":
        commit({"README": text})
    base = git("rev-parse", "HEAD~2").strip()
    git("clone", "--depth=1", Path.cwd().as_uri(), "../clone")
    run_step("base", "../clone", runner, BASE=base, TOKEN="none", GITHUB_SERVER_URL="https://example.invalid")
    assert git("-C", "../clone", "merge-base", base, "HEAD").strip() == base


def test_the_action_has_no_sarif_to_upload_without_results(tmp_path, runner):
    (runner / "kubeproof").symlink_to(sys.prefix)
    done, outputs = run_step("verify", tmp_path, runner, ARGUMENTS="", EVIDENCE=str(tmp_path))
    assert (done.returncode, outputs) == (3, {})


def test_the_cached_environment_depends_on_the_action_and_the_packages(tmp_path, runner):
    source = tmp_path / "action/impl/raft.py"
    source.parent.mkdir(parents=True)
    source.write_text("one")

    def identify(packages=""):
        return run_step("prepare", tmp_path, runner, GITHUB_ACTION_PATH=str(tmp_path / "action"), PACKAGES=packages)[1]["digest"]

    first = identify()
    source.write_text("one")
    assert identify() == first
    assert identify("raftos") != first
    source.write_text("two")
    assert identify() != first


@pytest.mark.parametrize(("packages", "installed"), [("", []), ("a\n./b", ["a ./b"])])
def test_a_cached_environment_gets_only_the_further_packages(packages, installed, tmp_path, runner):
    python = runner / "kubeproof/bin/python"
    python.parent.mkdir(parents=True)
    python.write_text('#!/bin/sh\necho "$*" >> calls\n')
    python.chmod(0o755)
    done, _ = run_step("install", tmp_path, runner, PYTHON="false", PACKAGES=packages, IS_CACHED="true")
    assert (done.returncode, re.findall("install -q (.*)", (tmp_path / "calls").read_text())) == (0, installed)


def test_the_shell_never_parses_an_input() -> None:
    assert [step["run"] for step in ACTION["runs"]["steps"] if "${{" in step.get("run", "")] == []


@pytest.mark.skipif(sys.platform != "linux", reason="GitLab's job runs in a Linux image")
def test_gitlab_keeps_the_folder_that_kubeproof_uses(tmp_path: Path) -> None:
    [job] = [yaml.safe_load(text)["kubeproof"] for text in RECIPES if text.startswith("kubeproof:")]
    variables = {name: value.replace("$CI_PROJECT_DIR", str(tmp_path)) for name, value in job["variables"].items()}
    assert str(tmp_path / job["cache"]["paths"][0]) in kubeproof(["doctor"], tmp_path, os.environ | variables).stdout


@pytest.mark.parametrize(
    ("variable", "code"),
    [
        ("CI_MERGE_REQUEST_DIFF_BASE_SHA", 0),
        pytest.param("CI_COMMIT_BEFORE_SHA", 0, marks=pytest.mark.slow),
        pytest.param("CI_COMMIT_SHA", 1, marks=pytest.mark.slow),
    ],
)
def test_gitlab_compares_a_merge_request_or_a_push_with_its_base(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, variable: str, code: int
) -> None:
    [job] = [yaml.safe_load(text)["kubeproof"] for text in RECIPES if text.startswith("kubeproof:")]
    monkeypatch.chdir(tmp_path)
    commit({"web.yaml": SINGLE})
    variables = {name: text for name, text in os.environ.items() if not name.startswith("CI_")}
    variables[variable] = git("rev-parse", "HEAD").strip()
    script = f"{shlex.quote(sys.executable)} -m {job['script'][-1]}"
    done = subprocess.run(["sh", "-ec", script], env=variables, capture_output=True, text=True, check=False)
    assert done.returncode == code, done.stdout + done.stderr
    assert Path(job["artifacts"]["reports"]["junit"]).is_file()


@needs("actionlint")
def test_actionlint_accepts_the_action_and_its_recipe(tmp_path: Path) -> None:
    """actionlint reads only the metadata of an action, so its steps are also checked as those of a reusable workflow."""
    workflows = tmp_path / ".github" / "workflows"
    workflows.mkdir(parents=True)
    (tmp_path / ".git").mkdir()
    shutil.copy(ROOT / "action.yml", tmp_path)
    [recipe] = [text for text in RECIPES if "OWNER/kubeproof@REF" in text and text.startswith("on:")]
    (workflows / "recipe.yml").write_text(recipe.replace("OWNER/kubeproof@REF", "./"))
    inputs = {name: {**each, "type": "string"} for name, each in ACTION["inputs"].items()}
    job = {"runs-on": "ubuntu-latest", "steps": ACTION["runs"]["steps"]}
    (workflows / "steps.yml").write_text(yaml.safe_dump({"on": {"workflow_call": {"inputs": inputs}}, "jobs": {"steps": job}}))
    done = subprocess.run(["actionlint"], cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


@needs("pre-commit")
def test_pre_commit_accepts_the_hook_and_its_recipe(tmp_path: Path) -> None:
    [recipe] = [text for text in RECIPES if text.startswith("repos:")]
    (tmp_path / "config.yaml").write_text(recipe)
    variables = os.environ | {"PRE_COMMIT_HOME": str(tmp_path)}
    for arguments in (["validate-manifest", ROOT / ".pre-commit-hooks.yaml"], ["validate-config", tmp_path / "config.yaml"]):
        done = subprocess.run(["pre-commit", *arguments], env=variables, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stdout
