"""The probe of threads sees those that start and end between its looks."""

import subprocess
import sys

import psutil
import pytest

from kubeproof.conformance.operators.harness.sandbox import activity
from tests.timing import wait_until

THREADS = """
import hashlib, sys, threading, time
stop = threading.Event()
sleeper = threading.Thread(target=stop.wait)
sleeper.start()
print(flush=True)
if input() == "replace":
    stop.set()
    sleeper.join()
busy = threading.Thread(target=hashlib.pbkdf2_hmac, args=("sha256", b"", b"", 2**31 - 1))
busy.start()
while time.clock_gettime(time.pthread_getcpuclockid(busy.ident)) < 0.02:
    time.sleep(0.002)
print(flush=True)
input()
"""
"""Says when its new thread is in a computation during which it never sleeps."""


@pytest.mark.skipif(not isinstance(activity.get_probe(), activity.ThreadProbe), reason="needs the states of threads")
@pytest.mark.parametrize("open_max", [activity.OPEN_MAX, 0])
@pytest.mark.parametrize("change", ["add", "replace"])
def test_a_new_thread_that_computes_is_seen(monkeypatch: pytest.MonkeyPatch, change: str, open_max: int) -> None:
    monkeypatch.setattr(activity, "OPEN_MAX", open_max)
    probe = activity.ThreadProbe()
    with subprocess.Popen([sys.executable, "-Sc", THREADS], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as child:
        assert child.stdin
        assert child.stdout
        try:
            child.stdout.readline()
            wait_until(lambda: probe.are_asleep([child.pid]))
            print(change, file=child.stdin, flush=True)
            child.stdout.readline()
            # A main thread that is still awake would hide a missed thread.
            wait_until(lambda: psutil.Process(child.pid).status() == psutil.STATUS_SLEEPING)
            assert not probe.are_asleep([child.pid])
        finally:
            child.kill()
