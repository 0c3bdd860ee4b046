"""Programs that show a finding without kubeproof do what their pages say."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest

from tests.timing import TIMEOUT_S

FINDINGS = Path(__file__).parent.parent / "findings"
JARS = os.environ.get("JGROUPS_RAFT_JARS")


@pytest.mark.long
@pytest.mark.skipif(not JARS or not shutil.which("java"), reason="needs java, and JGROUPS_RAFT_JARS")
def test_jgroups_raft_prints_what_its_page_shows(tmp_path: Path) -> None:
    page = (FINDINGS / "jgroups-raft.md").read_text()
    outputs = dict(re.findall(r"^```text (\S+)\n(.*?)^```$", page, re.MULTILINE | re.DOTALL))
    assert f"jgroups-raft.java {' '.join(outputs)}\n" in page
    command = ["java", "-cp", f"{JARS}/*", str(FINDINGS / "jgroups-raft.java"), *outputs]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)
    assert (done.returncode, done.stdout) == (0, "".join(outputs.values())), done.stderr
