"""The small project, with its record."""

import shutil

import pytest

from tests.tools.selection.shop import run_selection, write_project


@pytest.fixture(scope="session")
def recorded_shop(tmp_path_factory):
    folder = tmp_path_factory.mktemp("recorded") / "shop"
    write_project(folder)
    done = run_selection(folder, "-n0")
    assert done.returncode == 0, done.stdout + done.stderr
    return folder, done.stdout


@pytest.fixture
def shop(recorded_shop, tmp_path):
    """A copy in another place. It has no bytecode, which Python would still use after an edit within the same second."""
    folder, _ = recorded_shop
    shutil.copy(folder.with_name("record"), tmp_path)
    return shutil.copytree(folder, tmp_path / "shop", ignore=shutil.ignore_patterns("__pycache__"))
