"""The shell that calls the program passes longer time slices on."""

import platform
import re
import subprocess
import sys
from pathlib import Path

import pytest

from tools import time_slices

STATE = Path("/proc/self/sched")


@pytest.mark.skipif((platform.system(), platform.machine()) not in time_slices.SCHED_SETATTR, reason="its call is unknown here")
@pytest.mark.skipif(not STATE.exists() or "se.slice" not in STATE.read_text(), reason="the system has no slices to choose")
def test_a_later_program_of_the_shell_has_the_slice():
    command = ["sh", "-c", f'"$0" "$1" && cat {STATE}', sys.executable, time_slices.__file__]
    assert re.search(rf"se\.slice +: +{time_slices.SLICE_NS}\n", subprocess.check_output(command, text=True))
