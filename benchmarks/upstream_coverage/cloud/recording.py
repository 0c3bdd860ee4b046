"""Records a request script on the real manager, and replays it on the reference.

    python -m benchmarks.upstream_coverage.cloud.recording [SCRIPT...]

etcd, kube-apiserver, kube-controller-manager and cloud-controller-manager come from the PATH.

After each step, the nodes, the Services, the routes and load balancers, and the set of calls that change those must agree.
Otherwise the exit code is 1.
"""

import argparse
import json
import time
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from tempfile import NamedTemporaryFile

import yaml

import kubeproof
from benchmarks.exiting import run_and_exit
from benchmarks.upstream_coverage.cloud.cluster import PATHS, CloudCluster
from kubeproof.conformance.systems.kubernetes.recorded_responses.controllers.cloud import (
    encode_balancers,
    encode_call,
    encode_route,
)
from kubeproof.conformance.systems.kubernetes.recorded_responses.controllers.names import Names
from kubeproof.impl.client.requests import Object
from kubeproof.impl.cloud import nodes

SCRIPTS = Path(__file__).with_name("scripts.yaml")
HEADER = {"format": "kubernetes-answers", "version": 1, "of": "controllers", "controller": "cloud", "cloud": True}


def main() -> int:
    """Print the result of each script."""
    scripts = yaml.safe_load(SCRIPTS.read_text())["scripts"]
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", choices=scripts, metavar="SCRIPT", help="the default is all of scripts.yaml")
    have_held = [_compare(name, scripts[name]) for name in parser.parse_args().names or scripts]
    return int(not all(have_held))


def _compare(name: str, script: Object) -> bool:
    """Print the result of a script, and return whether it holds. Otherwise its trace is kept."""
    with ExitStack() as stack:
        cluster = CloudCluster(stack, script.get("flags", {}))
        lines = [*_record(cluster, name, script["steps"])]
    with NamedTemporaryFile("w", prefix=f"cloud-{name}-", suffix=".jsonl", delete=False) as trace:
        trace.writelines(f"{json.dumps(line)}\n" for line in lines)
    outcome = kubeproof.check(trace.name, release=lines[0]["kubernetes"].removeprefix("v"))
    print(f"{name}: {outcome}", flush=True)
    if outcome.verdict != "holds":
        return False
    Path(trace.name).unlink()
    return True


def _record(cluster: CloudCluster, name: str, steps: list[list[Object]]) -> Iterator[Object]:
    version = cluster.client.require("GET", "/version")["gitVersion"]
    yield HEADER | {"kubernetes": version, "scenario": name, "kinds": [*PATHS], "steps": len(steps)}
    cloud = cluster.server.cloud
    names = Names()
    state = names.canonicalize(0, cluster.converge())
    for number, actions in enumerate(steps, 1):
        cloud.changes.clear()
        start = time.monotonic()
        for action in actions:
            cluster.perform(action)
        previous, state = state, names.canonicalize(number, cluster.converge())
        facts: list[Object] = [
            {"do": actions, "seconds": round(time.monotonic() - start, 1)},
            {"cloud_calls": [*map(encode_call, dict.fromkeys(cloud.changes))]},
            {"cloud_has": [*map(encode_route, cloud.state.resources.routes)]},
            {"cloud_has": encode_balancers(cloud.state.resources)},
            *_infer_deletions(previous.keys() - state.keys(), actions),
            *({"at_rest": path, "object": value} for path, value in state.items()),
        ]
        yield from ({"step": number} | fact for fact in facts)


def _infer_deletions(removed: set[str], actions: list[Object]) -> Iterator[Object]:
    """Only the user and the manager delete nodes."""
    for path in sorted(removed):
        kind, _, name = path.partition("/")
        if kind == "Node" and {"do": "delete", "kind": kind, "name": name} not in actions:
            yield {"by": nodes.NAME, "order": 1, "write": {"verb": "delete", "kind": kind, "name": name}}


if __name__ == "__main__":
    run_and_exit(main)
