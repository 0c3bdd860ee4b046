"""Plays stories one after the other on one control plane, which is repaired in between."""

from __future__ import annotations

import argparse
import json
import os
import random
import shutil
import signal
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from functools import partial
from pathlib import Path
from threading import Event, Thread

from benchmarks.provenance import print_provenance
from benchmarks.real_failover.bounds import STORIES, WORKERS, print_comparison, read_runs
from benchmarks.real_failover.plane import ELECTED, PROGRAMS, Plane
from benchmarks.real_failover.stopwatch import Stopwatch
from benchmarks.real_failover.workers import Workers
from kubeproof.conformance.conform.real.client import API_SERVER
from kubeproof.conformance.conform.real.waiting import wait_for
from kubeproof.conformance.operators.harness.process import Guard
from kubeproof.conformance.record.etcd.server import run_etcd_cluster
from kubeproof.conformance.run.limits import Limits
from kubeproof.impl.client.requests import Object

SIGNALS = {"terminate": signal.SIGTERM, "silence": signal.SIGSTOP}


def play(plane: Plane, story: Object) -> Object:
    """Play a story, and return what was measured."""
    is_over = Event()
    workloads = story.get("workloads", {})
    plane.repair()
    workers = Workers(plane.connect(plane.nodes[-1], 10), story.get("workers", WORKERS))
    Thread(target=workers.run, args=(is_over,), daemon=True).start()
    plane.choose_balancer(story.get("haproxy"), story.get("closes-connections", False))
    plane.elect(story.get("used-by", ()))
    workers.deploy(workloads)
    time.sleep(random.uniform(0, 5))  # The failure must not be in phase with renewals and health checks.
    watch = Stopwatch(plane, is_over)
    starts: dict[str, float] = {}
    for step in story["steps"]:
        _wait(plane, watch, step["at"])
        for node in step["nodes"]:
            if node.startswith("worker"):
                workers.lost.add(node)
            else:
                _take_step(plane, plane.nodes[int(node.removeprefix("cp-")) - 1], step)
        if step["do"] == "start" and len(step["nodes"]) == len(plane.nodes):
            ready = [round(at - step["at"], 1) for at in _wait_for_servers(plane, watch)]
            starts = {"first-ready": min(ready), "last-ready": max(ready)}
    _wait(plane, watch, story["seconds"] + starts.get("first-ready", 0))
    is_over.set()
    times = {name: writer.measure() for name, writer in watch.writers.items()}
    times |= {program: watch.measure_leader(program) for program in ELECTED}
    times |= dict.fromkeys(workloads) | {name: at - watch.started_at for name, at in workers.ready_at.items()}
    return {
        "times": {name: None if value is None else round(value, 1) for name, value in times.items()},
        **starts,
        "tainted": workers.list_tainted() if workers.lost else [],
        "load": round(os.getloadavg()[0], 1),
    }


def _take_step(plane: Plane, node: int, step: Object) -> None:
    for program in step.get("programs", PROGRAMS):
        if step["do"] == "kill":
            plane.kill(node, program)
        elif step["do"] == "start":
            plane.start(node, program)
        else:
            plane.send_signal(node, program, SIGNALS[step["do"]])


def _wait(plane: Plane, watch: Stopwatch, until_s: float) -> None:
    while watch.elapsed_s < until_s:
        plane.restart_exited()
        time.sleep(0.1)


def _wait_for_servers(plane: Plane, watch: Stopwatch) -> list[float]:
    """Return when each API server is ready. That depends on the machine's load, so it is an input of the prediction."""

    def wait(node: int) -> float:
        wait_for(partial(plane.is_ready, node), "an API server", Limits())
        return watch.elapsed_s

    with ThreadPoolExecutor(len(plane.nodes)) as pool:
        return [*pool.map(wait, plane.nodes)]


def read_release() -> str:
    """Return the release of the API server on the PATH, such as 1.36.3."""
    printed = subprocess.run([API_SERVER, "--version"], check=True, stdout=subprocess.PIPE, text=True).stdout
    return printed.strip().removeprefix("Kubernetes v")


def main() -> None:
    """Append a line for each story to a file, and compare all its runs with the bounds."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.real_failover", description=__doc__)
    parser.add_argument("out", type=Path, help="the file to which each run is appended")
    parser.add_argument("stories", nargs="*", help="the default is each of stories.yaml once, with HAProxy if that is installed")
    options = parser.parse_args()
    names = options.stories or [name for name, story in STORIES.items() if "haproxy" not in story or shutil.which("haproxy")]
    for name in names:
        if name not in STORIES:
            parser.error(f"expected a story of stories.yaml, got {name}")
    for program in (*PROGRAMS, "kubectl"):
        if not shutil.which(program):
            parser.error(f"expected {program} on the PATH")
    release = read_release()
    print_provenance(release)
    with closing(Guard()) as guard, run_etcd_cluster("etcd", 3) as store, closing(Plane(guard, store)) as plane:
        for name in names:
            measured = play(plane, STORIES[name])
            with options.out.open("a") as file:
                print(json.dumps({"story": name, "release": release, **measured}), file=file)
    print_comparison(read_runs(options.out))


if __name__ == "__main__":
    main()
