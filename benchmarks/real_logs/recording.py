"""Records one cluster in a folder.

| file | content |
|---|---|
| audit.log | the whole log |
| running.log | the log without the part in which the nodes and the first workloads were created |
| start.txt, middle.txt, end.txt | snapshots from just before running.log, halfway through it, and at its end |
| recording.json | the version, the seed, the number of steps, and the `line` of audit.log with which running.log starts |
"""

import json
import os
import shutil
import subprocess
from collections.abc import Sequence
from contextlib import ExitStack
from itertools import cycle, islice
from pathlib import Path
from random import Random

from kubeproof.conformance.conform.generated.grammar import Family
from kubeproof.conformance.conform.generated.plan import NODE_LABELS
from kubeproof.conformance.conform.real_replay.client import API_SERVER
from kubeproof.conformance.conform.real_replay.control_plane import require_executables
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.logs.snapshots.detection import COMMAND
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER, SCHEDULER
from tools.real_cluster.cluster import NODE_NAMES, TURN_S, RealCluster
from tools.real_cluster.plans import ObjectCache, RunningPlan

SNAPSHOTS = ("start.txt", "middle.txt", "end.txt")
SUMMARY = "recording.json"
ROUND_S = 10
"""In this time, each plan takes one step."""
REST_S = 15
DELETED_NAMESPACES = 2


def record_once(folder: Path, families: Sequence[Family], seed: int, plan_count: int, steps: int) -> None:
    """Record a cluster, unless the folder has a recording already. Raises InvalidInput."""
    if (folder / SUMMARY).exists():
        return
    if folder.exists():
        raise InvalidInput(str(folder), None, "expected a finished recording: delete it, or choose another --seed")
    require_executables()
    if not shutil.which("kubectl"):
        raise InvalidInput("kubectl", None, "expected it on the PATH, since it takes the snapshots")
    record(folder, families, seed, plan_count, steps)


def find_version(folder: Path) -> str:
    """Return the version of Kubernetes that a recording has or will have, such as 1.36.3. Raises InvalidInput."""
    if (folder / SUMMARY).exists():
        version: str = json.loads((folder / SUMMARY).read_text())["version"]
    else:
        require_executables()
        version = subprocess.check_output([API_SERVER, "--version"], text=True).split()[-1]
    return version.removeprefix("v")


def record(folder: Path, families: Sequence[Family], seed: int, plan_count: int, steps: int) -> None:
    """Run plans in a new cluster, each with so many steps after its first ones. The folder must not exist."""
    folder.mkdir(parents=True)
    log = folder / "audit.log"
    start, middle, end = (folder / name for name in SNAPSHOTS)
    random = Random(seed)
    deck = [family for family in families for _ in range(family.weight)]
    random.shuffle(deck)
    with ExitStack() as stack:
        cluster = RealCluster(stack, log)
        require_releases(log)
        for name, labels in zip(NODE_NAMES, NODE_LABELS, strict=False):
            cluster.add_machine(name, labels)
        objects = ObjectCache(cluster)
        plans = [
            RunningPlan(cluster, objects, family, number, random.getrandbits(48), steps)
            for number, family in enumerate(islice(cycle(deck), plan_count), 1)
        ]
        for plan in plans:
            plan.set_up()
            for _ in plan.family.first:
                plan.advance()
                cluster.run_for(TURN_S)
        cluster.run_for(REST_S)
        _take_snapshot(cluster, start)
        skipped = log.read_bytes().count(b"\n")
        for step in range(steps):
            if step == steps // 2:
                _take_snapshot(cluster, middle)
            for plan in plans:
                plan.advance()
                cluster.run_for(ROUND_S / len(plans))
        for plan in plans[:DELETED_NAMESPACES]:
            plan.namespace.delete()
        cluster.run_for(REST_S)
        _take_snapshot(cluster, end)
    with log.open("rb") as whole, (folder / "running.log").open("wb") as running:
        running.writelines(islice(whole, skipped, None))
    summary = {"version": cluster.version, "seed": seed, "steps": sum(plan.step_count for plan in plans), "line": skipped + 1}
    (folder / SUMMARY).write_text(json.dumps(summary) + "\n")
    print(f"recorded  {folder}: {summary['steps']} steps on Kubernetes {cluster.version}", flush=True)


def require_releases(log: Path) -> None:
    """Raise InvalidInput if a component does not name its release in its user agent. `check` would decide fewer of its writes."""
    for name in CONTROLLER_MANAGER, SCHEDULER:
        if f'"userAgent":"{name}/v0.0.0'.encode() in log.read_bytes():
            flag = "-X k8s.io/client-go/pkg/version.gitVersion=VERSION"
            raise InvalidInput(name, None, f"expected its release in its user agent, got v0.0.0: link it with {flag}")


def _take_snapshot(cluster: RealCluster, path: Path) -> None:
    environment = os.environ | {"KUBECONFIG": str(cluster.kubeconfig)}
    with subprocess.Popen(COMMAND, shell=True, cwd=path.parent, env=environment, stderr=subprocess.DEVNULL) as kubectl:
        while kubectl.poll() is None:
            cluster.run_for(TURN_S)
    if kubectl.returncode:
        raise subprocess.CalledProcessError(kubectl.returncode, COMMAND)
    path.with_name("snapshot.txt").rename(path)
