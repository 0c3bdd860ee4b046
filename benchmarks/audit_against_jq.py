"""The processor time of `kubeproof check` on audit logs, as a multiple of that of `jq -c .`.

Both run as commands, so the time includes the start of Python and the report. Without a file, the log is the longer one of
log_growth.py, in which nine of ten events are writes of controllers.
"""

import argparse
import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Collection, Sequence
from pathlib import Path

from benchmarks.envtest_speed import read_seconds_of_children
from benchmarks.log_growth import write_logs

ROUNDS = 3
VERDICTS = (0, 1, 2)
"""The exit codes of a check that has read its log."""


def measure(command: Sequence[str], codes: Collection[int]) -> float:
    """Return the processor time of a command, which must exit with one of some codes."""
    before = read_seconds_of_children()
    code = subprocess.run(command, stdout=subprocess.DEVNULL, check=False).returncode
    if code not in codes:
        sys.exit(f"{' '.join(command)} has exited with {code}")
    return read_seconds_of_children() - before


def compare(log: Path) -> str:
    """Run both commands in turns, since the speed of a machine drifts, and compare their shortest times."""
    jq = ["jq", "-c", ".", str(log)]
    check = [sys.executable, "-m", "kubeproof", "check", "--jobs", "1", str(log)]
    rounds = [(measure(jq, [0]), measure(check, VERDICTS)) for _ in range(ROUNDS)]
    jq_s, check_s = map(min, zip(*rounds, strict=True))
    events = log.read_bytes().count(b"\n")
    return f"{log.name}, {events:,} events: check {check_s:.1f} s, jq {jq_s:.1f} s, {check_s / jq_s:.1f} times as long"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("logs", nargs="*", type=Path, metavar="LOG", help="an audit log that is not compressed")
    logs = parser.parse_args().logs
    if shutil.which("jq") is None:
        sys.exit("expected jq on the PATH")
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)  # An installed package has its bytecode. The first round writes it.
    with tempfile.TemporaryDirectory() as folder:
        for log in logs or [write_logs(folder)[1]]:
            print(compare(log), flush=True)


if __name__ == "__main__":
    main()
