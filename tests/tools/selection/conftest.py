"""The small project, with its record."""

import shutil

import pytest

from tests.tools.selection.shop import run_selection, write_project


@pytest.fixture(scope="session")
def recorded_shop(tmp_path_factory):
    """Returns the folder of the project, a copy of that with its cache, and the output of the first run."""
    folder = tmp_path_factory.mktemp("recorded") / "shop"
    write_project(folder)
    done = run_selection(folder)
    assert done.returncode == 0, done.stdout + done.stderr
    # Python would still use the bytecode after an edit within the same second.
    saved = shutil.copytree(folder.parent, tmp_path_factory.mktemp("saved") / "all", ignore=shutil.ignore_patterns("__pycache__"))
    return folder, saved, done.stdout


@pytest.fixture
def shop(recorded_shop):
    """The project as it was recorded. A record is valid only in its own folder."""
    folder, saved, _ = recorded_shop
    shutil.rmtree(folder.parent)
    shutil.copytree(saved, folder.parent)
    return folder
