"""Speed of `kubeproof manifests`, in seconds of one processor.

It times each default event for a Deployment and a StatefulSet of 100 replicas, with and without a spread constraint and a
budget, and drain and zone loss for a dump with 100 nodes and 300 workloads. Then it times a rollout of three replicas
without an invariant, and with each of several about a status. Last, it runs the whole command for a drain on dumps of 20, 200
and 2,000 nodes, and prints how the time grows. `--only` chooses one of these parts.

Arguments are rendered charts, each of which gets all default events, on the nodes that are invented for it and on 48.
"""

import argparse
import json
import os
import subprocess
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import product
from pathlib import Path
from random import Random

from kubeproof.conformance.manifests.model.events import DEFAULT_EVENTS
from kubeproof.conformance.manifests.planning.exploration import explore
from kubeproof.conformance.manifests.problem import Problem
from kubeproof.conformance.manifests.reading.reading import read_inputs
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.inputs.applying.nodes import Nodes
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from tests.conformance.manifests import builders as b

NODES, WORKLOADS = 100, 300
STARTUP_NODES = 6
GROWING_NODES = (20, 200, 2000)
REPLICAS = 100
REPETITIONS = 5
ABOUT_STATUSES = (
    "object.status.availableReplicas >= object.spec.replicas",
    "object.status.updatedReplicas <= object.spec.replicas",
    "object.status.availableReplicas <= readyPods.size()",
    "object.status.observedGeneration <= object.metadata.generation",
    'object.status.conditions.exists(c, c.type == "Available" && c.status == "True")',
)


def dump() -> Iterator[Json]:
    """A cluster whose processors are about a third requested, with the pods of each workload on different nodes."""
    random = Random(0)
    yield from b.nodes(NODES, cpu=32)
    agent = b.workload("agent", 1, "DaemonSet", cpu=1)
    yield from [agent, *[b.running(agent, f"agent-{node}", f"n{node}") for node in range(NODES)]]
    for number in range(WORKLOADS - 1):
        name, replicas, first = f"app-{number}", random.choice([1, 2, 3, 3, 5]), random.randrange(NODES - 5)
        rule = random.choice([{}, {}, b.apart(name), b.spread(name, nodeTaintsPolicy="Honor")])
        owner = b.workload(name, replicas, random.choice(["Deployment"] * 4 + ["StatefulSet"]), 1, rule)
        yield from [owner, b.service(name), *[b.budget(name, maxUnavailable=1)] * (number % 2)]
        yield from [b.running(owner, f"{name}-{index}", f"n{first + index}") for index in range(replicas)]


def measure(name: str, objects: Sequence[Json], events: Sequence[str]) -> None:
    began = time.process_time()
    outcomes = explore(Problem(tuple(objects)), events).outcomes
    verdicts = Counter([verdict.value for each in outcomes for verdict in each.properties.values()])
    states = sum(each.states for each in outcomes)
    slowest = max(outcomes, key=lambda each: each.seconds)
    seconds = f"{time.process_time() - began:.1f} s ({slowest.event} {slowest.seconds:.1f} s)"
    print(f"{name}: {seconds}, {states:,} states, {dict(verdicts)}", flush=True)


def build_large(kind: str, *, is_spread: bool, has_budget: bool) -> list[Json]:
    """Return a workload with its Service. The pods of a StatefulSet have a zonal volume each."""
    spec: Json = {"volumeClaimTemplates": [b.claim_template("zonal")]} if kind == "StatefulSet" else {}
    workload = b.workload("web", REPLICAS, kind, pod=b.spread("web") if is_spread else {}, **spec)
    budgets = [b.budget("web", maxUnavailable=1)] if has_budget else []
    return [*b.nodes(6), workload, b.service("web"), *budgets]


def build_preferring(kind: str, keys: Sequence[str], percent: int) -> list[Json]:
    """Return a workload that prefers to spread over some topology keys, with its Service and a budget in percent."""
    constraints = [b.spread("web", key, whenUnsatisfiable="ScheduleAnyway")["topologySpreadConstraints"][0] for key in keys]
    workload = b.workload("web", REPLICAS, kind, pod={"topologySpreadConstraints": constraints})
    return [*b.nodes(6), workload, b.service("web"), b.budget("web", maxUnavailable=f"{percent}%")]


def measure_invariants() -> None:
    """Time a rollout of three replicas with each invariant, relative to the rollout alone. Each time is the least of several."""
    objects = (*b.nodes(6), b.workload("web", 3), b.service("web"))
    alone = 0.0
    for expression in ("", *ABOUT_STATUSES):
        invariants = (Invariant("status", expression, resources=("deployments",)).resolve(),) if expression else ()
        times = []
        for _ in range(REPETITIONS):
            began = time.process_time()
            (outcome,) = explore(Problem(objects, invariants=invariants), ["rollout"]).outcomes
            times.append(time.process_time() - began)
        alone = alone or min(times)
        name = f"{expression} ({outcome.properties['status'].value})" if expression else "no invariant"
        print(f"rollout of 3, {name}: {min(times):.2f} s, {min(times) / alone:.1f} times, {outcome.states:,} states", flush=True)


def measure_large_workloads() -> None:
    """Time the default events for single workloads of many replicas."""
    for kind, is_spread, has_budget in product(("Deployment", "StatefulSet"), (False, True), (False, True)):
        name = f"{kind} of {REPLICAS}" + ", spread" * is_spread + ", budget" * has_budget
        measure(name, build_large(kind, is_spread=is_spread, has_budget=has_budget), DEFAULT_EVENTS)
    for kind, keys, percent in product(("Deployment", "StatefulSet"), ([b.ZONE], [b.HOST], [b.ZONE, b.HOST]), (10, 34)):
        name = f"{kind} of {REPLICAS}, preferred spread over {' and '.join(keys)}, budget of {percent}%"
        measure(name, build_preferring(kind, keys, percent), DEFAULT_EVENTS)


def measure_dump() -> None:
    """Time a drain and the loss of a zone in a large cluster."""
    measure(f"a dump of {NODES} nodes and {WORKLOADS} workloads", [*dump()], ["drain", "zone_loss"])


def time_command(nodes: int, *, is_blocked: bool) -> float:
    """Return the processor time of the command for a drain in a dump. If that `is_blocked`, every fourth budget blocks it."""
    items = b.dump(nodes, 2 * nodes)
    if is_blocked:
        for budget in [value for value in items if value["kind"] == "PodDisruptionBudget"][::4]:
            budget["spec"]["maxUnavailable"] = 0
    for number, value in enumerate(items):
        value["metadata"] |= {"uid": str(number), "resourceVersion": "1"}
    with tempfile.TemporaryDirectory() as folder:
        file = Path(folder, "dump.json")
        file.write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": items}, indent=1))
        command = [sys.executable, "-m", "kubeproof", "manifests", str(file), "--event", "drain", "--jobs", "1"]
        before = sum(os.times()[2:4])
        done = subprocess.run(command, cwd=folder, env=os.environ | {"KUBEPROOF_NO_CACHE": "1"}, capture_output=True, check=False)
    if done.returncode != int(is_blocked):
        sys.exit(f"the command for {nodes:,} nodes has exited with {done.returncode}")
    return sum(os.times()[2:4]) - before


def measure_growth() -> None:
    """Time dumps of growing size. The ratios omit the start-up, as the time and the nodes of a tiny dump."""
    startup = min(time_command(STARTUP_NODES, is_blocked=False) for _ in range(2))
    for is_blocked, drain in (False, "a drain"), (True, "a blocked drain"):
        previous = 0.0
        for nodes in GROWING_NODES:
            seconds = time_command(nodes, is_blocked=is_blocked)
            per_node = (seconds - startup) / (nodes - STARTUP_NODES)
            growth = f", {per_node * nodes / previous:.1f} times the previous one" if previous else ""
            print(f"the command for {drain} of one of {nodes:,} nodes: {seconds:.1f} s{growth}", flush=True)
            previous = per_node * nodes


def measure_chart(chart: str) -> None:
    """Time the default events for a rendered chart."""
    for count in (None, 48):
        objects = read_inputs([chart], Limits(), nodes=Nodes(count)).objects
        measure(f"{chart}, {count or 'invented'} nodes", objects, DEFAULT_EVENTS)


def main() -> None:
    """Measure the charts, or else the chosen parts."""
    parts = {"large": measure_large_workloads, "dump": measure_dump, "invariants": measure_invariants, "growth": measure_growth}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("charts", nargs="*")
    parser.add_argument("--only", choices=parts)
    arguments = parser.parse_args()
    for chart in arguments.charts:
        measure_chart(chart)
    if not arguments.charts:
        for name in [arguments.only] if arguments.only else parts:
            parts[name]()


if __name__ == "__main__":
    main()
