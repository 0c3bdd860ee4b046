"""Workers and commands exit with the process that has started them."""

import signal
import subprocess
import sys
from contextlib import ExitStack

import psutil
import pytest

from kubeproof.conformance.run.process.orphans import MARKER
from tests.timing import TIMEOUT_S, wait_until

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
from subprocess import PIPE
from kubeproof.conformance.run.process.children import start_command

with start_command(["sh", "-c", "trap '' TERM HUP; sleep 300 & read watched; echo started; wait"], stdin=PIPE) as process:
    process.communicate(b"the watchdog runs")
"""
WATCHER = """
import os, sys
from kubeproof.conformance.run.process.children import Watchdog

watched, released = map(int, sys.argv[2:])
watchdog = Watchdog(watched, released, folder=sys.argv[1])
watchdog.release(released)
os._exit(0)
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


def test_the_watchdog_kills_watched_and_marked_processes_and_no_other(tmp_path):
    folder = tmp_path / "the folder"
    folder.mkdir()
    with ExitStack() as stack:

        def start(marker):
            return stack.enter_context(subprocess.Popen(["cat"], stdin=subprocess.PIPE, env={MARKER: marker}))

        watched, released, marked, foreign = map(start, ["", "", f"{folder}/1", f"{folder}-2/1"])
        subprocess.run([sys.executable, "-c", WATCHER, folder, str(watched.pid), str(released.pid)], check=True)
        wait_until(lambda: not folder.exists())
    assert [process.returncode for process in (watched, marked, released, foreign)] == [-signal.SIGKILL, -signal.SIGKILL, 0, 0]
