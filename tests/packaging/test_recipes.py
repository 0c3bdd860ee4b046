"""Each recipe of the guide to CI passes a harmless change and blocks a harmful one.

The steps are the manual's text, with only its placeholders filled in. They run as an unprivileged user, in a shallow clone of a
new repository that `kubeproof init` has set up.
"""

import os
import shutil
import subprocess
import sys
import tempfile
from importlib.metadata import distributions
from pathlib import Path

import pytest
import yaml
from packaging.utils import canonicalize_name

from tests import commands
from tests.blocks import read_block
from tests.packaging.dependencies import PROJECT, copy_packages, link_dependencies
from tests.packaging.github import Job, install_python
from tests.packaging.repositories import BLOCKS_DRAINS, DRAINABLE
from tests.packaging.users import User

pytestmark = [pytest.mark.long, pytest.mark.xdist_group("installations")]

SOURCE = "https://github.com/OWNER/kubeproof"
CHANGES = ((DRAINABLE.replace("image: ", "image: mirror/"), 0), (BLOCKS_DRAINS, 1))
"""Each has the new manifest and the right exit code."""
CONDA = """
conda() {
  [[ "$1 $2 $3" == "create --yes --prefix" ]]
  rm -rf "$4"
  %s
}
"""
"""Stands in for the conda of GitLab's image, with a command that fills the new environment."""
PIP = (
    """pip() { [[ $2 == --constraint ]] && diff --ignore-all-space "$3" "$PIP_CONSTRAINT" && [[ -f ${4%[*}/pyproject.toml ]]; }"""
)
"""Stands in for pip, and fails unless it gets a checkout and the pinned versions."""


def install(checkout, folder):
    """Make an environment with pre-commit and a checkout of kubeproof, and return its folder of packages.

    That of the tests may be readable only for root, and so may the link of a version manager to its Python.
    """
    subprocess.run([os.path.realpath(sys.executable), "-m", "venv", "--without-pip", folder], check=True)
    [packages] = folder.glob("lib/*/site-packages")
    copy_packages([*PROJECT["dependencies"], *PROJECT["optional-dependencies"]["report"], "pre-commit"], packages)
    subprocess.run([folder / "bin/python", "-P", checkout / "tools/link_checkout.py"], check=True)
    return packages


@pytest.fixture(scope="module")
def user(published, user_variables):
    """A user who finds kubeproof and its Python in $INSTALLED, which is not on the PATH."""
    # Only their owner can enter the temporary folders of pytest, and perhaps TMPDIR.
    with tempfile.TemporaryDirectory(dir="/tmp") as scratch:
        folder = Path(scratch).resolve()
        folder.chmod(0o755)
        home = folder / "home"
        shutil.copytree(published, home / "published", ignore=shutil.ignore_patterns("dist"))
        # Hard links stay outside of the home, whose files change their owner.
        packages = install(home / "published", folder / "installed")
        link_dependencies(folder / "dependencies", packages)
        (home / ".gitconfig").write_text("[user]\nname = Test\nemail = test@example.invalid\n")
        private = ("XDG_", "PIP_CACHE_DIR", "PYTHON", "TMPDIR")
        variables = {name: value for name, value in user_variables.items() if not name.startswith(private)}
        variables |= {
            "HOME": str(home),
            "INSTALLED": str(folder / "installed/bin"),
            "PIP_CONSTRAINT": shutil.copy(variables["PIP_CONSTRAINT"], home),
            "PYTHONPATH": str(folder / "dependencies"),
            "VIRTUALENV_NO_PERIODIC_UPDATE": "1",  # It would look for new versions of pip in the background.
        }
        user = User(home, variables)
        if user.execute(["sh", "-c", "$INSTALLED/python --version"], cwd=home, env=variables, check=False).returncode:
            pytest.skip("only root can run this Python")
        assert user.run("id -u", home) != "0"
        yield user


@pytest.fixture(scope="module")
def initialized(user):
    folder = user.home / "initialized"
    (folder / "deploy").mkdir(parents=True)
    (folder / "deploy/web.yaml").write_text(DRAINABLE)
    user.run("git init -b main; $INSTALLED/kubeproof init; git add .; git commit -m Start", folder)
    return folder


@pytest.fixture
def origin(user, initialized):
    return shutil.copytree(initialized, Path(tempfile.mkdtemp(dir=user.home), "origin"))


def propose(user, origin, manifest):
    """Commit a manifest to a new branch from `main`. Return the base and the head."""
    user.run("git switch -C change main", origin)
    (origin / "deploy/web.yaml").write_text(manifest)
    return user.run("git commit -qam Change; git rev-parse main HEAD", origin).split()


def clone(user, origin):
    user.run(f"rm -rf clone; git clone --depth=1 {origin.as_uri()} clone", origin.parent)
    return origin.with_name("clone")


def test_the_workflow_decides_each_pull_request(user, origin):
    [definition] = yaml.safe_load(read_block("docs/ci.md", "runs-on"))["jobs"].values()
    checkout, action = definition["steps"]
    assert checkout["with"] == {"persist-credentials": False}  # `clone` does what it does with no other input.
    python = install_python(origin.parent, user.variables["PYTHONPATH"])
    variables = {**user.variables}
    pins = Path(variables.pop("PIP_CONSTRAINT")).read_text().split()  # The action must pin the versions by itself.
    for manifest, code in CHANGES:
        base, head = propose(user, origin, manifest)
        user.run("git switch -C merged main; git merge --no-ff --no-edit change", origin)
        job = Job(user.home / "published", origin.parent, clone(user, origin), variables, python, user.execute)
        job.run("pull_request", {"pull_request": {"base": {"sha": base}, "head": {"sha": head}}}, action["with"])
        assert job.exit_code == code, job.log
        assert f"changed since {base}" in job.summary
        assert ("::error file=deploy/web.yaml," in job.log) == bool(code)
        assert job.sarif is None  # GitHub refuses the upload for most private repositories.
    folders = origin.parent.glob("*/kubeproof/lib/*/site-packages")
    versions = {canonicalize_name(each.name): each.version for each in distributions(path=[*map(str, folders)])}
    assert "jinja2" in versions
    assert {name for name, version in versions.items() if f"{name}=={version}" not in pins} <= {"kubeproof", "pip"}


@pytest.mark.skipif(sys.platform != "linux", reason="GitLab's job runs in a Linux image")
@pytest.mark.parametrize("installs", [False, pytest.param(True, marks=pytest.mark.slow)])
def test_the_job_of_gitlab_decides_each_merge_request(user, origin, installs):
    """Only the slow tier takes the time to run pip. In the other, the environment has this checkout from the start."""
    recipe = read_block("docs/ci.md", "$CI_PROJECT_DIR").replace("REF", "main").replace(SOURCE, f"{user.home}/published")
    job = yaml.safe_load(recipe)["kubeproof"]
    assert {"kubernetes-helm=4", "kustomize", "oras"} <= {*job["before_script"][0].split()}
    if installs:
        lines = [CONDA % '$INSTALLED/python -m venv "$4"']
    else:
        lines = [CONDA % 'mkdir -p "$4/bin"; ln -s $INSTALLED/kubeproof "$4/bin"', PIP]
    lines += [f'export {name}="{value}"' for name, value in job["variables"].items()]
    lines.append("if [[ $GIT_DEPTH == 0 ]]; then git fetch --unshallow; fi")  # The runner does that.
    script = "\n".join([*lines, *job["before_script"], *job["script"]])
    for manifest, code in CHANGES:
        base, _ = propose(user, origin, manifest)
        folder = clone(user, origin)
        user.run(script, folder, code, CI_PROJECT_DIR=str(folder), CI_MERGE_REQUEST_DIFF_BASE_SHA=base)
        assert ("<failure" in (folder / job["artifacts"]["reports"]["junit"]).read_text()) == bool(code)


def test_the_hook_decides_each_commit(user, origin):
    published = user.home / "published"
    recipe = read_block("docs/ci.md", "repos:").replace("REF", user.run("git rev-parse HEAD", published))
    folder = clone(user, origin)
    (folder / ".pre-commit-config.yaml").write_text(recipe.replace(SOURCE, published.as_uri()))
    user.run("$INSTALLED/python -m pre_commit install", folder)
    for manifest, code in CHANGES:
        (folder / "deploy/web.yaml").write_text(manifest)
        assert ("drain_ends" if code else "Passed") in user.run("git add .; git commit -m Try", folder, code)
    assert "kubeproof init" in user.run("git rm kubeproof.toml; git commit -m Try", folder, 1)


def test_an_argument_cannot_turn_the_hook_to_what_ships(tmp_path):
    done = commands.run(["verify", "--no-shipped", "--shipped"], tmp_path)
    assert (done.returncode, "exclude each other" in done.stderr) == (3, True)
