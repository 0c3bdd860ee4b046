"""The time of a command includes that of its orphans."""

import subprocess
import sys

import pytest

from tests.blocks import ROOT

# The child holds the pipe of `cat` open until it has worked, so the command ends after it without waiting for it.
ORPHAN = "import os, time\nif os.fork() == 0:\n    while time.process_time() < 0.5: pass"


@pytest.mark.long
@pytest.mark.skipif(sys.platform != "linux", reason="needs prctl")
def test_the_time_of_an_orphan_counts():
    command = ["sh", "-c", '"$0" -S -c "$1" | cat', sys.executable, ORPHAN]
    output = subprocess.check_output([sys.executable, "-m", "benchmarks.command_time", *command], cwd=ROOT, text=True)
    assert float(output.split()[-2]) >= 0.4
