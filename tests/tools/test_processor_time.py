"""The cost of a test includes that of its programs."""

import subprocess
import sys

import pytest

from tools.processor_time import read_processor_seconds


@pytest.mark.skipif(sys.platform != "linux", reason="needs /proc")
def test_the_time_of_a_running_child_counts():
    program = "import time\nwhile time.process_time() < 0.1: pass\nprint(flush=True)\nopen(0).read()"
    before = read_processor_seconds()
    with subprocess.Popen([sys.executable, "-S", "-c", program], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as child:
        child.stdout.readline()
        assert read_processor_seconds() - before > 0.07
