"""Speed of `kubeproof manifests`, in seconds of one processor.

Wanted: a rollout of 20 replicas without placement rules in 5 s, and of 10 with a spread constraint in 60 s; drain and zone loss
of a dump with 100 nodes and 300 workloads in 5 minutes on two cores. Arguments are rendered charts: each is to take 5 s for
all default events, at 3 to 48 nodes.
"""

from __future__ import annotations

import sys
import time
from collections import Counter
from collections.abc import Iterator, Sequence
from random import Random

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.inputs.nodes import Nodes
from kubeproof.conformance.systems.kubernetes.manifests.events import DEFAULT_EVENTS
from kubeproof.conformance.systems.kubernetes.manifests.exploration import explore
from kubeproof.conformance.systems.kubernetes.manifests.problem import Problem
from kubeproof.conformance.systems.kubernetes.manifests.reading import read_inputs
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from tests.conformance.systems.kubernetes.manifests import builders as b

NODES, WORKLOADS = 100, 300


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
    print(f"{name}: {time.process_time() - began:.1f} s, {states:,} states, {dict(verdicts)}", flush=True)


def main(charts: Sequence[str]) -> None:
    for chart in charts:
        for count in (3, 12, 48):
            measure(f"{chart}, {count} nodes", read_inputs([chart], Limits(), nodes=Nodes(count)).objects, DEFAULT_EVENTS)
    if not charts:
        measure("20 replicas", [*b.nodes(6), b.workload("web", 20, cpu=1), b.service("web")], ["rollout"])
        measure("10 replicas, spread", [*b.nodes(6), b.workload("web", 10, pod=b.spread("web")), b.service("web")], ["rollout"])
        measure(f"a dump of {NODES} nodes and {WORKLOADS} workloads", [*dump()], ["drain", "zone_loss"])


if __name__ == "__main__":
    main(sys.argv[1:])
