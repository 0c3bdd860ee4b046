"""The workflows for GitHub are valid, and run what .ci/run does."""

import re
import shutil
import subprocess
from pathlib import Path

import pytest
import yaml

from tests.sampling import parse_shard

ROOT = Path(__file__).parents[2]
WORKFLOWS = {path.stem: yaml.safe_load(path.read_text()) for path in (ROOT / ".github/workflows").iterdir()}
SETUP = ROOT / ".github/actions/setup/action.yml"


def read_variable(name):
    [value] = re.findall(rf"^{name} [:?]= (.*)", (ROOT / "Makefile").read_text(), re.MULTILINE)
    return value.split()


def test_each_target_of_the_script_is_a_job():
    assert re.findall(r"^(?:.ci/timed \w+ )?make (?:--\S+ )*(\w+)", (ROOT / ".ci/run").read_text(), re.MULTILINE) == [
        "prepared",
        "ci",
    ]
    targets = {"test", "pytest-long", *read_variable("SIDE_TARGETS")}
    assert set(WORKFLOWS["ci"]["jobs"]["make"]["strategy"]["matrix"]["target"]) == targets


def test_the_script_and_the_jobs_install_the_same_programs():
    for path in (ROOT / ".ci/run", SETUP):
        assert ".ci/install " in path.read_text()
    [newest] = read_variable("NEWEST_PYTHON")
    assert newest in (ROOT / ".ci/install").read_text().split()


@pytest.mark.parametrize("missing", ["etcd", "helm", None])
def test_the_installation_fails_unless_each_program_is_there(missing, tmp_path):
    script = ROOT / ".ci/install"
    for tool in "bash", "mkdir", "tail":
        (tmp_path / tool).symlink_to(shutil.which(tool))
    # The PATH has no package manager, so nothing can be installed.
    for program in set(re.findall(r"^ *provide \S+ \S+ (\S+)", script.read_text(), re.MULTILINE)) - {missing}:
        (tmp_path / program).touch(mode=0o755)
    done = subprocess.run([script, tmp_path / "programs"], env={"PATH": tmp_path}, capture_output=True, text=True, check=False)
    assert done.returncode == (1 if missing else 0)
    assert re.findall(r"(\S+) could not be installed", done.stderr) == ([missing] if missing else [])


def test_the_shards_have_each_case_once():
    shards = WORKFLOWS["slow"]["jobs"]["slow"]["strategy"]["matrix"]["shard"]
    cases = list(range(100))
    assert sorted(case for shard in shards for case in cases[parse_shard(f"{shard}/{len(shards)}")]) == cases


@pytest.mark.parametrize("text", ["0/2", "3/2", "1", "a/b"])
def test_a_shard_must_exist(text):
    with pytest.raises(pytest.UsageError, match="expected"):
        parse_shard(text)


def test_workflows_can_only_read_except_to_publish():
    writes = set()
    for name, workflow in WORKFLOWS.items():
        assert workflow["permissions"] == {"contents": "read"}
        for job, settings in workflow["jobs"].items():
            writes |= {(name, job, scope) for scope, access in settings.get("permissions", {}).items() if access != "read"}
    assert writes == {("site", "publish", "pages"), ("site", "publish", "id-token"), ("release", "attach", "contents")}


def test_the_site_is_published_only_on_request():
    triggers = WORKFLOWS["site"][True]  # YAML 1.1 reads the key `on` as true.
    assert list(triggers) == ["workflow_dispatch"]


@pytest.mark.long
@pytest.mark.skipif(not shutil.which("actionlint"), reason="no actionlint is installed")
def test_actionlint_accepts_the_workflows(tmp_path):
    """actionlint reads only the metadata of an action, so its steps are also checked as those of a workflow."""
    shutil.copytree(ROOT / ".github", tmp_path / ".github")
    (tmp_path / ".git").mkdir()
    job = {"runs-on": "ubuntu-latest", "steps": yaml.safe_load(SETUP.read_text())["runs"]["steps"]}
    (tmp_path / ".github/workflows/setup.yml").write_text(yaml.safe_dump({"on": "push", "jobs": {"setup": job}}))
    done = subprocess.run(["actionlint"], cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
