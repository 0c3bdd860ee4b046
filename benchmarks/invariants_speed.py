"""The processor time of `verify` with an invariant of the user, including the search for a fix.

A floor of capacity is timed for 12 and 100 replicas. Then follow the ten invariants of the manual with three replicas, and a
rule that relates three StatefulSets.
"""

import json
import os
import re
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path
from subprocess import DEVNULL, Popen
from tempfile import TemporaryDirectory

import yaml

from benchmarks.against_baseline import Usage, wait_for_usage
from kubeproof.conformance.run.disk.kept import SWITCH
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from tests.conformance.manifests import builders as b

EXAMPLES = Path(__file__).parents[1] / "docs/examples/invariants.toml"
VERDICTS = {0: "holds", 1: "violated", 2: "unknown"}
FLOOR = """[invariants.floor]
resources = "deployments"
always = 'readyPods.size() * 4 >= object.spec.replicas * 3'
"""
FLOOR_EVENTS = ("rollout", "drain", "upgrade")
ONE_DEGRADED = """[invariants.one_degraded]
variables.ready = '''objects("pods").filter(p, !has(p.metadata.deletionTimestamp)
  && p.status.conditions.exists(c, c.type == "Ready" && c.status == "True"))'''
always = '''objects("statefulsets").filter(s,
  variables.ready.filter(p, p.metadata.labels.app == s.metadata.name).size() < s.spec.replicas).size() <= 1'''
"""
Case = tuple[str, Sequence[Json], Sequence[str]]
"""The table of an invariant, the objects, and the events."""


def measure(case: Case) -> Usage:
    """Return the cost of one run without the cache. Exits unless it gets a verdict."""
    table, objects, events = case
    with TemporaryDirectory() as folder:
        Path(folder, "all.yaml").write_text(yaml.safe_dump_all(objects))
        Path(folder, "kubeproof.toml").write_text(
            f'manifests = [{{ files = ["all.yaml"], events = {json.dumps(events)} }}]\n{table}'
        )
        command = [sys.executable, "-m", "kubeproof", "verify", "--no-shipped", "--jobs", "1"]
        usage = wait_for_usage(Popen(command, cwd=folder, env=os.environ | {SWITCH: "1"}, stdout=DEVNULL, stderr=DEVNULL))
    if usage.code not in VERDICTS:
        sys.exit(f"expected a verdict, got the exit code {usage.code} for\n{table}")
    return usage


def print_usage(name: str, usage: Usage, unit: Usage, unit_name: str) -> None:
    """Print the cost of a case, also as a multiple of another one."""
    cost = f"{usage.seconds:.1f} s, {usage.megabytes:.0f} MB"
    print(f"{name} ({VERDICTS[usage.code]}): {cost}, {usage.seconds / unit.seconds:.1f} times {unit_name}", flush=True)


def generate_cases() -> Iterator[tuple[str, Case]]:
    """Yield each invariant of the manual in the events that it names, and the rule about three StatefulSets."""
    for table in EXAMPLES.read_text().split("\n\n"):
        [name] = re.findall(r"\[invariants\.(\w+)\]", table)
        workload = b.workload("web", 3, "StatefulSet" if name == "quorum" else "Deployment")
        workload["metadata"]["labels"] = {"singleton": "true"}
        workload["spec"]["template"]["metadata"]["labels"]["database"] = "orders"
        yield name, (table, [workload, b.budget("web", maxUnavailable=1)], [])
    stores = [value for name in "abc" for value in (b.workload(name, 1, "StatefulSet"), b.budget(name, maxUnavailable=1))]
    yield "three StatefulSets", (ONE_DEGRADED, stores, ["upgrade"])


def main() -> None:
    """Print the times, as multiples of those of the built-in properties for the same objects."""
    floors = [
        (f"floor of {replicas}", (FLOOR, [b.workload("web", replicas), b.budget("web", maxUnavailable="25%")], FLOOR_EVENTS))
        for replicas in (12, 100)
    ]
    for name, (table, objects, events) in (*floors, *generate_cases()):
        alone = measure(("", objects, events))
        print_usage(name, measure((table, objects, events)), alone, "the built-in properties")


if __name__ == "__main__":
    main()
