"""Each operator that the manual calls right passes a default run. The manual's own commands select a few tests, to be short."""

import json
import re
import shutil
import subprocess
import sys
from importlib.util import find_spec
from pathlib import Path

import pytest

from tests import commands
from tests.conformance.operators.harness.widgets import keep_one_order
from tests.test_documentation import ROOT, environment, read_sessions
from tests.timing import TIMEOUT_S

SHORTENING = r" --(only|replay) '[^']*'| --patience \d+"
MIXES_UP = """
from client import insist, watch
from vlans import CONFIG_MAPS

def label(name, source):
    insist("PATCH", f"{CONFIG_MAPS}/{name}", {"metadata": {"labels": {"vlan": str(97 + len(source))}}})

NEW = f"{CONFIG_MAPS}?labelSelector=tenant,!vlan"
names = [tenant["metadata"]["name"] for tenant in insist("GET", NEW)["items"]]
for name, source in zip(names, reversed(names)):
    label(name, source)
for tenant in watch(NEW):
    label(tenant["metadata"]["name"], tenant["metadata"]["name"])
"""
"""It computes the VLANs of fixed.py from the names, and exchanges them if it finds both tenants at its start."""


@pytest.mark.parametrize(("program", "verdict"), [("fixed.py", "holds"), ("mixes_up.py", "violated")])
def test_a_control_run_tells_an_allocator_from_a_mix_up(tmp_path: Path, program: str, verdict: str) -> None:
    shutil.copytree(ROOT / "docs/examples/vlans", tmp_path, dirs_exist_ok=True)
    (tmp_path / "mixes_up.py").write_text(MIXES_UP)
    options = ["--json", "--replay", "down 1-2", "--patience", "0.3"]
    done = commands.run(
        ["operator", str(tmp_path / "plan.yaml"), *options, "--", sys.executable, str(tmp_path / program)],
        patches=[keep_one_order],
    )
    result = json.loads(done.stdout)
    assert result["verdict"] == verdict, result["message"]
    assert any("in another order" in note for note in result["notes"]) == (verdict == "holds")
    assert ("vlan of ConfigMap blue is 100, not 101" in result["message"]) == (verdict == "violated")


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
