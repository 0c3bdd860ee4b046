"""Compares the processor time of Find on the stepping page with that of `kubeproof failover --search`, for each goal.

    python -m benchmarks.find_speed [FILE]

Each goal gets a new server, so that no search profits from the memos of another. Both times include the start of the command.
The exit code is 1 if a goal stays undecided, or takes more than three times as long as the search.
"""

import argparse
import json
import signal
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any
from urllib.request import ProxyHandler, build_opener

from benchmarks.against_baseline import Usage, wait_for_usage
from benchmarks.provenance import print_provenance
from kubeproof.impl.release import DEFAULT_RELEASE

BILLING = Path(__file__).parents[1] / "conformance/cli/examples/billing.yaml"
COMMAND = (sys.executable, "-m", "kubeproof", "failover")
RATIO_MAX = 3


def measure_search(file: Path) -> Usage:
    """Return what the search of the command line uses."""
    with TemporaryDirectory() as folder:
        command = [*COMMAND, str(file), "--search", "--jobs", "1", "--out", folder]
        usage = wait_for_usage(subprocess.Popen(command, stdout=subprocess.DEVNULL))
    if usage.code:
        raise SystemExit(f"the search of {file} has exited with code {usage.code}")
    return usage


def measure_request(file: Path, request: str) -> tuple[Any, Usage]:
    """Serve the page for one request. Return the last line of the response, and what the server has used."""
    server = subprocess.Popen([*COMMAND, str(file), "--interactive"], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
    assert server.stdout is not None
    with server.stdout:
        try:
            address = server.stdout.readline().decode().strip().partition("#")[0]
            with build_opener(ProxyHandler({})).open(address + request) as response:
                *_, last = response
        finally:
            server.send_signal(signal.SIGTERM)
        return json.loads(last), wait_for_usage(server)


def main() -> None:
    """Print the cost of the search, and of each goal."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.find_speed", description=__doc__)
    parser.add_argument("file", nargs="?", type=Path, default=BILLING, metavar="FILE", help="default: the example billing.yaml")
    file = parser.parse_args().file
    print_provenance(DEFAULT_RELEASE)
    search = measure_search(file)
    print(f"failover --search: {search.seconds:.1f} s, {search.megabytes:.0f} MB", flush=True)
    shown, _ = measure_request(file, "screen?path=")
    missed = []
    for goal in [goal["id"] for goal in shown["screen"]["goals"]]:
        end, usage = measure_request(file, f"search?path=&goal={goal}")
        ratio = usage.seconds / search.seconds
        print(f"{goal}: {end['outcome']}, {usage.seconds:.1f} s, {usage.megabytes:.0f} MB, {ratio:.2f} times", flush=True)
        if ratio > RATIO_MAX or end["outcome"] not in ("found", "unreachable"):
            missed.append(goal)
    if missed:
        raise SystemExit(f"undecided, or slower than {RATIO_MAX} times the search: {', '.join(missed)}")


if __name__ == "__main__":
    main()
