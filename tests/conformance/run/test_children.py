"""Workers and commands exit with the process that has started them."""

from __future__ import annotations

import signal
import subprocess
import sys

import psutil
import pytest

from tests.timing import TIMEOUT_S

pytestmark = pytest.mark.fast


WORKERS = """
from kubeproof.conformance.workers.processes import Processes

def work(_):
    print("started", flush=True)
    while True:
        pass

[*Processes(2).map_unordered(work, [1], lambda: None)]
"""
COMMAND = """
from kubeproof.conformance.run.children import start_command

with start_command(["sh", "-c", "trap '' TERM HUP; sleep 300 & sleep 1; echo started; wait"]) as process:
    process.wait()
"""


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGHUP, signal.SIGKILL])
@pytest.mark.parametrize("script", [WORKERS, COMMAND], ids=["workers", "command"])
def test_no_descendant_survives(script, number):
    with subprocess.Popen([sys.executable, "-c", script], stdout=subprocess.PIPE, start_new_session=True) as parent:
        assert parent.stdout.readline() == b"started\n"
        descendants = psutil.Process(parent.pid).children(recursive=True)
        parent.send_signal(number)
        try:
            parent.communicate(timeout=TIMEOUT_S)  # The pipe is closed when the last process that has inherited it exits.
        except subprocess.TimeoutExpired:
            for each in filter(psutil.Process.is_running, descendants):
                each.kill()
            raise
    assert descendants
