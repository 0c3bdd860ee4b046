"""The GitHub Action checks a repository.

These jobs find an environment in GitHub's cache. That of test_recipes.py starts with an empty cache, and installs kubeproof.
"""

import hashlib
import json
import re
import shutil
import subprocess
import sys
import tarfile
from pathlib import Path

import pytest
import yaml

from tests.blocks import ROOT, read_block
from tests.packaging.github import Job, install_python
from tests.packaging.repositories import BLOCKS_DRAINS, CONFIGURATION, DRAINABLE, commit, git
from tests.sampling import sample

pytestmark = pytest.mark.long

ACTION = yaml.safe_load((ROOT / "action.yml").read_text())
WORKFLOW = read_block("docs/ci.md", "uses: OWNER/kubeproof@REF")
INPUTS = {"working-directory": "deploy", "upload-sarif": True}
REPORTS = ["kubeproof.html", "kubeproof.md", "kubeproof.sarif", "kubeproof.xml"]
WARNING = "::warning title=Confidential values::"


@pytest.fixture(scope="module")
def machine(tmp_path_factory):
    return tmp_path_factory.mktemp("github")


@pytest.fixture(scope="module")
def python(machine, dependencies):
    return install_python(machine, dependencies)


@pytest.fixture(scope="module")
def action(machine, python, user_variables, tmp_path_factory):
    """A folder with the action, for which the cache has an environment that runs this checkout."""
    folder = tmp_path_factory.mktemp("action")
    shutil.copy(ROOT / "action.yml", folder)
    job = Job(folder, machine, folder, user_variables, python)
    job.run("schedule", {}, {}, only=("python", "prepare", "environment"))
    programs = machine / job.look_up("steps.environment.outputs.cache-primary-key") / "bin"
    programs.mkdir(parents=True)
    (programs / "kubeproof").symlink_to(Path(sys.executable).with_name("kubeproof"))
    return folder


@pytest.fixture
def origin(tmp_path):
    """A repository with an old violation."""
    commit(
        tmp_path / "origin", {"deploy/kubeproof.toml": CONFIGURATION, "deploy/old/web.yaml": BLOCKS_DRAINS.replace("web", "old")}
    )
    return tmp_path / "origin"


@pytest.fixture
def run_action(action, machine, python, user_variables, origin, tmp_path):
    def run(event_name, event, inputs=None, action=action):
        """Run the action in a shallow clone of the origin's current branch, as actions/checkout makes it."""
        shutil.rmtree(tmp_path / "workspace", ignore_errors=True)
        git(tmp_path, "clone", "--depth=1", origin.as_uri(), "workspace")
        job = Job(action, machine, tmp_path / "workspace", user_variables, python)
        job.run(event_name, event, INPUTS | (inputs or {}))
        print(job.log)
        return job

    return run


def open_pull_request(origin, files, meanwhile=None):
    """Make the merge commit of a pull request, after `main` has changed. Return the event."""
    base = git(origin, "rev-parse", "HEAD")
    git(origin, "switch", "-c", "change")
    head = commit(origin, files)
    git(origin, "switch", "main")
    commit(origin, meanwhile or {})
    git(origin, "switch", "-c", "merged")
    git(origin, "merge", "--no-edit", "change")
    return {"pull_request": {"base": {"sha": base}, "head": {"sha": head}}}


def list_alerts(job):
    [run] = json.loads(job.sarif)["runs"]
    errors = [result for result in run["results"] if result["level"] == "error"]
    return sorted({error["locations"][0]["physicalLocation"]["artifactLocation"]["uri"] for error in errors})


def test_a_pull_request_passes_whatever_others_have_merged(origin, run_action):
    event = open_pull_request(
        origin, {"deploy/new/web.yaml": DRAINABLE}, {"deploy/other/web.yaml": BLOCKS_DRAINS.replace("web", "other")}
    )
    job = run_action("pull_request", event)
    assert (job.exit_code, job.artifact, list_alerts(job)) == (0, None, [])
    assert f"changed since {git(origin, 'rev-parse', 'main')}" in job.summary
    assert git(job.workspace, "rev-parse", "--is-shallow-repository") == "true"
    assert Path(job.look_up("steps.install.outputs.cache")).name == "kubeproof"


def test_a_pull_request_fails_and_warns_before_it_uploads_a_counterexample(origin, run_action):
    job = run_action("pull_request", open_pull_request(origin, {"deploy/new/web.yaml": BLOCKS_DRAINS}))
    assert (job.exit_code, list_alerts(job)) == (1, ["deploy/new/web.yaml"])
    assert "::error file=deploy/new/web.yaml," in job.log
    assert set(job.artifact) > set(REPORTS)
    assert job.log.index(WARNING) < job.log.index("Run actions/upload-artifact")


def test_a_push_passes_and_keeps_the_old_alert_open(origin, run_action):
    before = git(origin, "rev-parse", "HEAD")
    commit(origin, {"deploy/new/web.yaml": DRAINABLE})
    commit(origin, {"README": "A second commit."})
    job = run_action("push", {"before": before, "created": False})
    assert (job.exit_code, list_alerts(job)) == (0, ["deploy/old/web.yaml"])
    assert f"changed since {before}" in job.summary
    assert "::error" not in job.log


@pytest.mark.slow
def test_a_push_fails_and_uploads_old_and_new_findings(origin, run_action):
    before = git(origin, "rev-parse", "HEAD")
    commit(origin, {"deploy/new/web.yaml": BLOCKS_DRAINS})
    job = run_action("push", {"before": before, "created": False})
    assert (job.exit_code, list_alerts(job)) == (1, ["deploy/new/web.yaml"])
    assert "also PodDisruptionBudget old" in job.sarif  # Workloads with one cause share an alert.


@pytest.mark.slow
def test_a_new_branch_has_no_base_and_counterexamples_can_be_omitted(run_action):
    inputs = {"upload-counterexamples": False, "arguments": "--time-limit 300\n--require drain_ends"}
    job = run_action("push", {"before": "0" * 40, "created": True}, inputs)
    assert (job.exit_code, list_alerts(job), job.artifact) == (1, ["deploy/old/web.yaml"], REPORTS)
    assert WARNING not in job.log


@pytest.mark.slow
def test_a_head_that_has_merged_the_target_is_not_compared_with_its_own_parent(origin, run_action):
    event = open_pull_request(origin, {"deploy/new/web.yaml": BLOCKS_DRAINS})
    git(origin, "switch", "change")
    git(origin, "merge", "--no-edit", "main")
    event["pull_request"]["head"]["sha"] = git(origin, "rev-parse", "HEAD")
    assert list_alerts(run_action("pull_request", event)) == ["deploy/new/web.yaml"]


@pytest.mark.parametrize("is_right", sample([True, False], [False]))
def test_a_trace_is_checked_against_its_specification(origin, run_action, is_right):
    *lines, stale_write = (ROOT / "docs/examples/stale-write.ndjson").read_text().splitlines(keepends=True)
    files = {
        "deploy/kubeproof.toml": 'check = [{files = ["store.ndjson"], spec = "fencing.py"}]\n',
        "deploy/fencing.py": (ROOT / "docs/examples/fencing.py").read_text(),
        "deploy/store.ndjson": "".join(lines if is_right else [*lines, stale_write]),
    }
    job = run_action("pull_request", open_pull_request(origin, files), {"arguments": "--require follows_specification"})
    if is_right:
        assert (job.exit_code, list_alerts(job)) == (0, [])
    else:
        assert (job.exit_code, list_alerts(job)) == (1, ["deploy/store.ndjson"])
        assert f"::error file=deploy/store.ndjson,line={len(lines) + 1}," in job.log
        assert "not_stale" in job.summary


def test_a_limit_closes_no_alert(origin, run_action):
    before = git(origin, "rev-parse", "HEAD")
    commit(origin, {"README": "No manifest changes."})
    job = run_action("push", {"before": before}, {"arguments": "--time-limit 0"})
    assert job.sarif is None
    assert "(exit code 2), so code scanning keeps its alerts" in job.log


def test_a_broken_configuration_closes_no_alert(origin, run_action):
    before = git(origin, "rev-parse", "HEAD")
    commit(origin, {"deploy/kubeproof.toml": "manifests = ["})
    job = run_action("push", {"before": before})
    assert (job.exit_code, job.sarif) == (3, None)


@pytest.mark.slow
@pytest.mark.xdist_group("installations")
def test_a_cached_environment_gets_the_current_version_of_a_further_package(published, origin, run_action):
    files = {
        "deploy/kubeproof.toml": 'models = ["lock.py"]\n',
        "deploy/lock.py": "import leases\n" + (ROOT / "docs/examples/lock.py").read_text().replace("=False", "=leases.EXPIRE"),
        "deploy/library/pyproject.toml": '[project]\nname = "leases"\nversion = "1"\n',
    }
    outcomes = []
    for expires in (False, True):
        commit(origin, files | {"deploy/library/leases.py": f"EXPIRE = {expires}\n"})
        job = run_action("schedule", {}, {"packages": "iniconfig\n./library"}, published)
        outcomes.append((job.look_up("steps.environment.outputs.cache-hit"), job.exit_code))
    assert outcomes == [("false", 0), ("true", 1)]


def test_the_cached_environment_depends_on_the_action_and_the_packages(tmp_path, user_variables):
    source = tmp_path / "action/impl/raft.py"
    source.parent.mkdir(parents=True)
    shutil.copy(ROOT / "action.yml", tmp_path / "action")

    def identify(text, packages=""):
        source.write_text(text)
        job = Job(tmp_path / "action", tmp_path, tmp_path, user_variables)
        job.run("schedule", {}, {"packages": packages}, only=("python", "prepare"))
        return job.look_up("steps.prepare.outputs.digest")

    first = identify("one")
    assert identify("one") == first
    assert identify("one", "raftos") != first
    assert identify("two") != first


def test_the_base_of_a_partial_clone_is_fetched_and_a_foreign_checkout_is_named(origin, tmp_path, user_variables):
    event = open_pull_request(origin, {"deploy/old/web.yaml": DRAINABLE})
    git(origin, "config", "uploadpack.allowFilter", "true")
    git(tmp_path, "clone", "--depth=1", "--filter=blob:none", origin.as_uri(), "workspace")
    job = Job(ROOT, tmp_path, tmp_path / "workspace", user_variables)
    job.run("pull_request", event, {}, only=("base",))
    shutil.rmtree(origin)
    assert "name: old" in git(job.workspace, "show", f"{job.look_up('steps.base.outputs.commit')}:deploy/old/web.yaml")
    job.variables = user_variables | {"GIT_TEST_ASSUME_DIFFERENT_OWNER": "1", "GIT_CONFIG_NOSYSTEM": "1", "HOME": str(tmp_path)}
    job.run("pull_request", event, {}, only=("base",))
    assert job.exit_code == 3
    assert job.log.endswith(f"runs: git config --global --add safe.directory {job.workspace}\n")


@pytest.mark.parametrize("download", ["intact", "changed", "missing"])
def test_oras_is_installed_only_with_its_checksum(download, tmp_path):
    (tmp_path / "oras").write_text("#!/bin/sh\necho works")
    archive = tmp_path / "oras.tar.gz"
    with tarfile.open(archive, "w:gz") as packed:
        packed.add(tmp_path / "oras", "oras")
    python, step = [step for step in ACTION["runs"]["steps"] if step.get("id") in ("python", "oras")]
    if download == "intact":
        checksums = re.sub(r"\w{64}", hashlib.sha256(archive.read_bytes()).hexdigest(), step["env"]["ORAS_CHECKSUMS"])
        step = step | {"env": step["env"] | {"ORAS_CHECKSUMS": checksums}}
    if download == "missing":
        archive.unlink()
    (tmp_path / "action.yml").write_text(yaml.safe_dump(ACTION | {"runs": {"steps": [python, step]}}))
    (tmp_path / "bin").mkdir()
    for name in ("bash", "mkdir"):
        (tmp_path / "bin" / name).symlink_to(shutil.which(name))
    job = Job(tmp_path, tmp_path, tmp_path, {"PATH": str(tmp_path / "bin")})
    job.run("schedule", {}, {})
    program = job.disk / "kubeproof/programs/oras"
    assert job.exit_code == 0
    if download == "intact":
        assert subprocess.check_output([program]) == b"works\n"
    else:
        assert "::warning::ORAS" in job.log
        assert not program.exists()


def test_each_step_that_verifies_finds_oras_and_the_library_of_python():
    steps = [step for step in ACTION["runs"]["steps"] if 'kubeproof" verify' in step.get("run", "")]
    assert steps
    assert all("LD_LIBRARY_PATH" in step["env"] and "$PATH:$RUNNER_TEMP/kubeproof/programs" in step["run"] for step in steps)


def test_the_shell_never_parses_an_input():
    assert [step["run"] for step in ACTION["runs"]["steps"] if "${{" in step.get("run", "")] == []


@pytest.mark.skipif(not shutil.which("actionlint"), reason="no actionlint is installed")
def test_actionlint_accepts_the_action_and_its_recipe(tmp_path: Path) -> None:
    """actionlint reads only the metadata of an action, so its steps are also checked as those of a reusable workflow."""
    workflows = tmp_path / ".github" / "workflows"
    workflows.mkdir(parents=True)
    (tmp_path / ".git").mkdir()
    shutil.copy(ROOT / "action.yml", tmp_path)
    (workflows / "recipe.yml").write_text(WORKFLOW.replace("OWNER/kubeproof@REF", "./"))
    inputs = {name: {**each, "type": "string"} for name, each in ACTION["inputs"].items()}
    job = {"runs-on": "ubuntu-latest", "steps": ACTION["runs"]["steps"]}
    (workflows / "steps.yml").write_text(yaml.safe_dump({"on": {"workflow_call": {"inputs": inputs}}, "jobs": {"steps": job}}))
    done = subprocess.run(["actionlint"], cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
