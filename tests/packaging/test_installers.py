"""uv and pipx install kubeproof with the commands of the manual, from Git and from the wheel, and it then works."""

import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple

import pytest

from tests.blocks import ROOT, read_block
from tests.packaging.dependencies import PROJECT
from tests.sampling import sample
from tests.test_documentation import Example, check_output, commands_in, read_sessions
from tools.selection.watcher import ROOT_VARIABLE

pytestmark = [pytest.mark.long, pytest.mark.xdist_group("installations")]

COMMANDS = {
    "uv from Git": read_block("docs/start.md", "uv tool install 'kubeproof"),
    "uv from the wheel": read_block("docs/start.md", "uv tool install './"),
    "pipx from Git": read_block("docs/start.md", "pipx install 'kubeproof"),
    "pipx from the wheel": read_block("docs/start.md", "pipx install './"),
}


class Installation(NamedTuple):
    environment: Path
    variables: dict[str, str]

    def run(self, command, folder, exit_code=0):
        """Run a command in the user's shell, and return its output."""
        done = subprocess.run(
            ["bash", "-c", command], cwd=folder, env=self.variables, capture_output=True, text=True, check=False
        )
        assert done.returncode == exit_code, done.stdout + done.stderr
        return done.stdout


@pytest.fixture(scope="module", params=sample(COMMANDS, ["uv from the wheel"]))
def installed(request, published, dist, user_variables, tmp_path_factory):
    folder = tmp_path_factory.mktemp("tools")
    python = os.path.realpath(sys.executable)
    variables = user_variables | {
        # The tests' own environment stands for the user's, with uv, pipx and kopf.
        "PATH": f"{folder}/bin:{Path(sys.executable).parent}:{user_variables['PATH']}",
        "PIPX_BIN_DIR": f"{folder}/bin",
        "PIPX_DEFAULT_BACKEND": "pip",  # It would find uv, and leave the work to it.
        "PIPX_DEFAULT_PYTHON": python,
        "PIPX_HOME": str(folder),
        "TMPDIR": str(folder),
        "UV_CONSTRAINT": user_variables["PIP_CONSTRAINT"],
        "UV_PYTHON_DOWNLOADS": "never",
        "UV_TOOL_BIN_DIR": f"{folder}/bin",
        "UV_TOOL_DIR": f"{folder}/venvs",
        "XDG_CACHE_HOME": f"{folder}/cache",
        "XDG_DATA_HOME": f"{folder}/data",
    }
    installation = Installation(folder / "venvs/kubeproof", variables)
    source = published.as_uri().replace("file://", "file://localhost")  # pip 23.0 requires a host.
    command = COMMANDS[request.param].replace("https://github.com/OWNER/kubeproof@REF", f"{source}@main")
    installation.run(command.replace("VERSION", PROJECT["version"]), dist)
    assert (folder / "bin/kubeproof").resolve() == (installation.environment / "bin/kubeproof").resolve()
    yield installation
    shutil.rmtree(folder)


def test_it_runs_as_a_module(installed, tmp_path):
    python = installed.environment / "bin/python"
    [package] = installed.environment.glob("lib/*/site-packages/kubeproof")
    assert installed.run(f"{python} -c 'import kubeproof; print(kubeproof.__file__)'", tmp_path) == f"{package}/__init__.py\n"
    assert installed.run(f"{python} -m kubeproof --version", tmp_path).endswith(f"version {PROJECT['version']}\n")
    assert installed.run(f"{python} -m kubeproof help durable_state", tmp_path).startswith("durable_state: property")
    assert "kubeproof help findings/kwok.md" in installed.run(f"{python} -m kubeproof help kwok", tmp_path)
    assert installed.run(f"{python} -m kubeproof check {package}/traces/good-plain.ndjson", tmp_path).startswith("HOLDS")


def test_the_copy_records_only_in_a_recorded_run(installed, tmp_path):
    """Otherwise `make test-changed` would miss these tests, or CI would not install what users get."""
    program = 'import sys, kubeproof; print(sys.monitoring.get_tool(3) == "kubeproof")'
    assert installed.run(f"{installed.environment}/bin/python -c '{program}'", tmp_path) == f"{ROOT_VARIABLE in os.environ}\n"


def test_the_examples_of_the_readme_work_in_an_empty_folder(installed, tmp_path):
    readme = ROOT / "README.md"
    blocks = re.findall(r"^```console wheel(?: exit=(\d+))?\n(.*?)^```$", readme.read_text(), re.MULTILINE | re.DOTALL)
    examples = [example for code, block in blocks for example in commands_in(readme, block, code)]
    assert len(examples) == readme.read_text().count("\n$ ") > 0
    examples.insert(0, Example("README.md", "kubeproof init --examples", "the folder examples ...", 0))
    # The README only links to the example of an operator. It runs with another Python than kubeproof and its helpers do.
    _, operator = read_sessions(ROOT / "docs/operators.md")[0]
    examples.append(operator)
    for example in examples:
        check_output(example, installed.run(example.command, tmp_path, example.exit_code))


def test_the_command_that_doctor_prints_installs_a_missing_extra(installed, tmp_path):
    def read_states():
        rows = map(json.loads, installed.run("kubeproof doctor --json", tmp_path).splitlines())
        return {row["part"]: row["state"] for row in rows}

    states = read_states()
    assert states["[server]"] == states["[report]"] == "installed"
    assert states["[second-opinion]"].startswith(("missing: uv pip install", "missing: pipx inject"))
    installed.run(states["[second-opinion]"].removeprefix("missing: "), tmp_path)
    assert read_states()["[second-opinion]"] == "installed"
