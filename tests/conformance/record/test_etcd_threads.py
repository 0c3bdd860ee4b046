"""The clients of a recording convert their first requests at the same time."""

import subprocess
import sys

from tests.timing import TIMEOUT_S

CLIENTS = """
import threading, time
from concurrent.futures import ThreadPoolExecutor
from kubeproof.conformance.record.etcd import client

def convert(number):
    time.sleep(number / 500)
    return client.msgspec.convert({"do": "create", "req": {"key": "YQ=="}}, client.recorded.Create)

threading.setprofile(lambda *_: time.sleep(1e-5))  # Each call lets another thread run.
with ThreadPoolExecutor(32) as threads:
    list(threads.map(convert, range(32)))
"""


def test_concurrent_first_requests_do_not_crash_the_process():
    assert subprocess.run([sys.executable, "-c", CLIENTS], timeout=TIMEOUT_S, check=False).returncode == 0
