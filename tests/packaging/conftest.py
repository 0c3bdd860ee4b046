"""Fixtures for the tests that install kubeproof as its users do, from a package index.

The tests that need `published` or `dist` run in one worker as the group `installations`, so that these are made once.
"""

import os
import re
import shutil
import subprocess
import sys
import sysconfig
from pathlib import Path

import pytest

from tests.blocks import ROOT
from tests.packaging.dependencies import link_dependencies
from tests.packaging.release import BUILD_PRODUCTS, run_step
from tests.packaging.repositories import commit, git
from tools.selection.copies import copy_into_package


@pytest.fixture(scope="session")
def published(tmp_path_factory):
    """A repository whose branch `main` has the working tree of kubeproof, with some products of builds."""
    folder = tmp_path_factory.mktemp("published")
    # Of the pages, only the README has a text that affects the build.
    pages = [path for path in ROOT.glob("*.md") if path.name != "README.md"]
    for path in ROOT.iterdir():
        if path.is_file() and path.name != ".git" and path not in pages:
            shutil.copy(path, folder)
    for name in (".ci", "tools/locks"):
        shutil.copytree(ROOT / name, folder / name)
    shutil.copy(ROOT / "tools/link_checkout.py", folder / "tools")
    copy_into_package(
        [*pages, *(ROOT / name for name in ("conformance", "docs", "findings", "impl", "models", "traces"))], folder
    )
    git(folder, "init", "--initial-branch=main")
    # All files go into one pack as they are. Otherwise the commit and each clone would take several seconds.
    git(folder, "config", "core.compression", "0")
    git(folder, "config", "core.bigFileThreshold", "1")
    (folder / ".gitignore").unlink()  # It must not be what keeps them out of a release.
    commit(folder, dict.fromkeys(BUILD_PRODUCTS, ""))
    return folder


@pytest.fixture(scope="session")
def user_variables(tmp_path_factory):
    """The environment of a user who lacks kubeproof. pip takes the pinned versions, and only imported modules are compiled."""
    folder = tmp_path_factory.mktemp("user")
    pins = re.findall(r"^(\S+==.*) \\$", (ROOT / "requirements.txt").read_text(), re.MULTILINE)
    (folder / "pins.txt").write_text("\n".join(pins))
    downloads = subprocess.run([sys.executable, "-m", "pip", "cache", "dir"], capture_output=True, text=True, check=False)
    inherited = {name: value for name, value in os.environ.items() if not name.startswith(("CI_", "GIT_", "PYTHON"))}
    return inherited | {
        "PATH": os.pathsep.join(path for path in os.get_exec_path() if not Path(path, "kubeproof").exists()),
        "PIP_CACHE_DIR": downloads.stdout.strip(),
        "PIP_COMPILE": "false",
        "PIP_CONSTRAINT": str(folder / "pins.txt"),
    }


@pytest.fixture(scope="session")
def dependencies(tmp_path_factory):
    """A folder with the large packages that each installation needs. Only test_installers.py downloads them again."""
    folder = tmp_path_factory.mktemp("dependencies")
    link_dependencies(folder, Path(sysconfig.get_path("purelib")))
    return folder


@pytest.fixture(scope="session")
def dist(published):
    """The folder with the source archive and the wheel, as the workflow `release` builds them."""
    done = run_step("Build the source archive and the wheel", published, os.environ | {"PYTHON": sys.executable})
    assert done.returncode == 0, done.stdout + done.stderr
    return published / "dist"
