"""pre-commit installs the hook from the manual's configuration, and git then rejects a commit that does not hold."""

import subprocess
import sys

import pytest

from tests import commands
from tests.blocks import read_block
from tests.packaging.repositories import BLOCKS_DRAINS, CONFIGURATION, DRAINABLE, GIT, commit, git

pytestmark = [pytest.mark.long, pytest.mark.xdist_group("installations")]


def test_the_hook_decides_each_commit(published, dependencies, user_variables, tmp_path):
    recipe = read_block("docs/ci.md", "repos:").replace("REF", git(published, "rev-parse", "HEAD"))
    recipe = recipe.replace("https://github.com/OWNER/kubeproof", published.as_uri())
    folder = tmp_path / "repository"
    commit(folder, {".pre-commit-config.yaml": recipe, "kubeproof.toml": CONFIGURATION})
    # virtualenv would look for new versions of pip in the background.
    variables = user_variables | {"PRE_COMMIT_HOME": str(tmp_path / "hooks"), "VIRTUALENV_NO_PERIODIC_UPDATE": "1"}
    # The dependencies have their bytecode beside them.
    variables |= {"PYTHONPATH": str(dependencies), "PYTHONPYCACHEPREFIX": ""}
    subprocess.run([sys.executable, "-m", "pre_commit", "install"], cwd=folder, env=variables, check=True)

    def expect_commit(code, text):
        git(folder, "add", ".")
        done = subprocess.run(
            [*GIT, "commit", "-m", "Try"], cwd=folder, env=variables, capture_output=True, text=True, check=False
        )
        assert (done.returncode, text in done.stderr) == (code, True), done.stderr
        git(folder, "reset", "--hard")

    (folder / "web.yaml").write_text(DRAINABLE)
    expect_commit(0, "Passed")
    (folder / "web.yaml").write_text(BLOCKS_DRAINS)
    expect_commit(1, "drain_ends")
    (folder / "kubeproof.toml").unlink()
    expect_commit(1, "kubeproof init")


def test_an_argument_cannot_turn_the_hook_to_what_ships(tmp_path):
    done = commands.run(["verify", "--no-shipped", "--shipped"], tmp_path)
    assert (done.returncode, "exclude each other" in done.stderr) == (3, True)
