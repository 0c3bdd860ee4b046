"""The last command of the manual's job for GitLab finds its base and its cache. test_recipes.py runs the whole job."""

import os
import subprocess
import sys
from pathlib import Path

import pytest
import yaml

from tests.blocks import read_block
from tests.conformance.cli.test_repositories import CHART, needs_helm
from tests.packaging.repositories import BLOCKS_DRAINS, CONFIGURATION, DRAINABLE, commit

pytestmark = [
    pytest.mark.long,
    pytest.mark.skipif(sys.platform != "linux", reason="GitLab's job runs in a Linux image"),
]

JOB = yaml.safe_load(read_block("docs/ci.md", "$CI_PROJECT_DIR"))["kubeproof"]
VERIFY = JOB["script"][-1]


def run_script(script, folder, variables):
    own = {name: value.replace("$CI_PROJECT_DIR", str(folder)) for name, value in JOB["variables"].items()}
    variables = {"CI_PROJECT_DIR": str(folder), "CI_COMMIT_BEFORE_SHA": "0" * 40} | variables | own
    return subprocess.run(["sh", "-ec", script], cwd=folder, env=variables, capture_output=True, text=True, check=False)


@pytest.fixture(scope="module")
def variables(user_variables):
    """The environment after the installation."""
    return user_variables | {"PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}"}


@pytest.mark.parametrize(
    ("variable", "added", "code"),
    [
        pytest.param("CI_MERGE_REQUEST_TARGET_BRANCH_SHA", BLOCKS_DRAINS, 1, id="a wrong merged result"),
        pytest.param("CI_COMMIT_BEFORE_SHA", DRAINABLE, 0, id="a push", marks=pytest.mark.slow),
        pytest.param("CI_COMMIT_SHA", DRAINABLE, 1, id="a schedule", marks=pytest.mark.slow),
    ],
)
def test_a_pipeline_fails_for_what_its_base_lacks(variables, variable, added, code, tmp_path):
    base = commit(tmp_path, {"kubeproof.toml": CONFIGURATION, "old/web.yaml": BLOCKS_DRAINS.replace("web", "old")})
    commit(tmp_path, {"new/web.yaml": added})
    done = run_script(VERIFY, tmp_path, variables | {variable: base})
    assert done.returncode == code, done.stdout + done.stderr
    assert ("<failure" in (tmp_path / JOB["artifacts"]["reports"]["junit"]).read_text()) == bool(code)


def test_a_new_image_passes_beside_an_old_violation_also_in_a_second_pipeline(variables, tmp_path):
    files = {"old/web.yaml": BLOCKS_DRAINS, "new/web.yaml": DRAINABLE}
    base = commit(tmp_path, files | {"kubeproof.toml": CONFIGURATION.replace('"."', '["."]')})
    commit(tmp_path, {"new/web.yaml": DRAINABLE.replace("image: ", "image: mirror/")})
    for _ in range(2):
        done = run_script(VERIFY, tmp_path, variables | {"CI_MERGE_REQUEST_DIFF_BASE_SHA": base})
        assert done.returncode == 0, done.stdout + done.stderr
        assert "1 of 2 applications" in done.stdout


@needs_helm
def test_a_large_file_in_the_cache_is_no_part_of_a_chart_at_the_root(variables, tmp_path):
    files = {name.removeprefix("charts/web/"): text for name, text in CHART.items()}
    base = commit(tmp_path, files | {"kubeproof.toml": CONFIGURATION})
    commit(tmp_path, {"values.yaml": "replicas: 3"})
    for folder in JOB["cache"]["paths"]:
        (tmp_path / folder).mkdir(parents=True)
        (tmp_path / folder / "large").write_bytes(bytes(6 * 2**20))
    done = run_script(VERIFY, tmp_path, variables | {"CI_MERGE_REQUEST_DIFF_BASE_SHA": base})
    assert done.returncode == 0, done.stdout + done.stderr
    assert "1 of 2 applications" in done.stdout


def test_the_job_keeps_the_folder_that_kubeproof_uses(variables, tmp_path):
    assert str(tmp_path / JOB["cache"]["paths"][0]) in run_script("kubeproof doctor", tmp_path, variables).stdout
