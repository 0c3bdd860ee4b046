"""Each operator that the manual calls right passes a default run. The manual's own commands select a few tests, to be short."""

from __future__ import annotations

import re
import shutil
import subprocess
from importlib.util import find_spec
from pathlib import Path

import pytest

from tests.test_documentation import ROOT, environment, read_sessions
from tests.timing import TIMEOUT_S

SHORTENING = r" --(only|replay) '[^']*'| --patience \d+"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("page", "program"),
    [
        ("operators.md", "vlans/fixed.py"),
        pytest.param("operators.md", "accounts/fixed.py", marks=pytest.mark.skipif(not find_spec("kopf"), reason="needs kopf")),
        ("designs.md", "ports/allocator.py"),
        ("designs.md", "python fixed.py"),
    ],
)
def test_a_right_example_passes_all_its_tests(tmp_path: Path, page: str, program: str) -> None:
    shutil.copytree(ROOT / "docs/examples", tmp_path, dirs_exist_ok=True)
    shutil.copytree(ROOT / "conformance/cli/examples", tmp_path / "examples")
    examples = [example for session in read_sessions(ROOT / "docs" / page) for example in session]
    edits = [example.command for example in examples if example.command.startswith("sed ")]
    [command] = [
        re.sub(SHORTENING, "", example.command)
        for example in examples
        if example.command.endswith(program) and example.output.startswith("HOLDS")
    ]
    done = subprocess.run(
        ["bash", "-ec", "\n".join([*edits, command])],
        cwd=tmp_path,
        env=environment(tmp_path),
        capture_output=True,
        text=True,
        timeout=4 * TIMEOUT_S,
        check=False,
    )
    assert (done.returncode, done.stdout[:5]) == (0, "HOLDS"), done.stdout + done.stderr
