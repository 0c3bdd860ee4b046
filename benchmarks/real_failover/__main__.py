"""Plays stories one after the other on one control plane, which is repaired in between."""

import argparse
import json
import os
import random
import shutil
import subprocess
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from functools import partial
from pathlib import Path
from threading import Event, Thread

from benchmarks.exiting import run_and_exit
from benchmarks.provenance import print_provenance
from benchmarks.real_failover.balancer import Balancer
from benchmarks.real_failover.bounds import FOLDER, RESTART_S, STORIES, WORKERS, print_comparison, read_runs
from benchmarks.real_failover.stopwatch import Stopwatch
from benchmarks.real_failover.workers import Workers
from kubeproof.conformance.conform.real_replay.client import API_SERVER
from kubeproof.conformance.conform.real_replay.waiting import wait_for
from kubeproof.conformance.run.limits import Limits
from kubeproof.impl.client.requests import Object
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER
from tools.incidents.endpoints import HAProxy, KeptConnection
from tools.incidents.kubelet import Pod
from tools.incidents.plane import ELECTED, PROGRAMS, SERVERS, Plane, create_plane

ACTIONS: dict[str, Callable[[Pod], None]] = {
    "start": Pod.start,
    "kill": Pod.kill,
    "terminate": partial(Pod.terminate, restarts=True),
    "silence": Pod.pause,  # The kernel still accepts connections, as a balancer does, but nothing responds.
}
CONNECT_S = 6
"""The time in which a new candidate starts and opens its connections."""


def play(plane: Plane, story: Object) -> Object:
    """Play a story, and return what was measured. cp-1 starts with all leaders, and all connections through the balancer."""
    _repair(plane)
    is_over = Event()
    workers = Workers(plane.connect(SERVERS["cp-3"], 10), story.get("workers", WORKERS))
    Thread(target=workers.run, args=(is_over,), daemon=True).start()
    with closing(_start_balancer(plane, story)) as balancer:
        balancer.pin("cp-1")
        for pod in plane.select(*ELECTED):
            plane.write_kubeconfig(pod.machine.folder / "balanced", balancer.address)
            pod.flags["kubeconfig"] = "balanced" if pod.program in story.get("used-by", ()) else "kubeconfig"
        plane.elect("cp-1")
        plane.wait(CONNECT_S)
        with closing(KeptConnection(plane, balancer.address)) as kept:
            balancer.pin(None)
            workers.deploy(story.get("workloads", {}))
            plane.wait(random.uniform(0, 5))  # The failure must not be in phase with renewals and health checks.
            measured = _measure(plane, story, workers, Stopwatch(plane, balancer.address, kept, is_over))
            is_over.set()
    return measured


def _repair(plane: Plane) -> None:
    """Run all of etcd and all API servers, and nothing else."""
    for pod in plane.select(*ELECTED):
        pod.kill()
    for pod in plane.pods.values():
        pod.resume()
    plane.start_servers()


def _start_balancer(plane: Plane, story: Object) -> Balancer | HAProxy:
    if "haproxy" in story:
        return HAProxy(plane, FOLDER / story["haproxy"])
    return Balancer(plane.is_ready, story.get("closes-connections", False))


def _measure(plane: Plane, story: Object, workers: Workers, watch: Stopwatch) -> Object:
    starts: dict[str, float] = {}
    for step in story["steps"]:
        plane.wait(step["at"] - watch.elapsed_s)
        for node in step["nodes"]:
            if node.startswith("worker"):
                workers.lost.add(node)
            else:
                for program in step.get("programs", PROGRAMS):
                    ACTIONS[step["do"]](plane.pods[program, node])
        if step["do"] == "start" and len(step["nodes"]) == len(SERVERS):
            ready = [round(at - step["at"], 1) for at in _wait_for_servers(plane, watch)]
            starts = {"first-ready": min(ready), "last-ready": max(ready)}
    plane.wait(story["seconds"] + starts.get("first-ready", 0) - watch.elapsed_s)
    times = {name: writer.measure() for name, writer in watch.writers.items()}
    times |= {program: watch.measure_leader(program) for program in ELECTED}
    times |= dict.fromkeys(story.get("workloads", {})) | {name: at - watch.started_at for name, at in workers.ready_at.items()}
    return {
        "times": {name: None if value is None else round(value, 1) for name, value in times.items()},
        **starts,
        "tainted": workers.list_tainted() if workers.lost else [],
        "load": round(os.getloadavg()[0], 1),
    }


def _wait_for_servers(plane: Plane, watch: Stopwatch) -> list[float]:
    """Return when each API server is ready. That depends on the machine's load, so it is an input of the prediction."""

    def wait(node: str) -> float:
        wait_for(partial(plane.is_ready, node), "an API server", Limits())
        return watch.elapsed_s

    with ThreadPoolExecutor(len(SERVERS)) as pool:
        return [*pool.map(wait, SERVERS)]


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
    for program in (*PROGRAMS, "etcdctl", "kubectl"):
        if not shutil.which(program):
            parser.error(f"expected {program} on the PATH")
    release = read_release()
    print_provenance(release)
    with create_plane(restart_s=RESTART_S) as plane:
        for manager in plane.select(CONTROLLER_MANAGER):
            manager.flags["controllers"] = "*"
        for name in names:
            measured = play(plane, STORIES[name])
            with options.out.open("a") as file:
                print(json.dumps({"story": name, "release": release, **measured}), file=file)
    print_comparison(read_runs(options.out))


if __name__ == "__main__":
    run_and_exit(main)
