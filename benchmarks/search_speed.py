"""Compares `kubeproof failover` with another installation, as processor time: `search_speed.py PYTHON [CASE...]`.

The limits are for an installation in which all kinds of fault share one search. Both run at the same time, on one processor
and with empty caches. No fixes are tried. The exit code is 1 if a ratio exceeds its limit, or a search gets no verdict.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
import tempfile
from functools import cached_property
from pathlib import Path
from typing import NamedTuple

from benchmarks.against_baseline import share_one_processor

EXAMPLE = str(Path(__file__).resolve().parents[1] / "conformance/cli/examples/cluster.yaml")
SEARCH = ("failover", "--search")
NO_FIXES = "--no-suggestions"
TABLE = ("explore", "failover", "--all")
ROLLOUT = (
    *SEARCH,
    "three.json",
    NO_FIXES,
    "--set",
    "workload=rollout",
    "replicas=3",
    "fault=crash,pause,partition,apiserver,etcd-leader",
)
STATUS = 'bounded=objects("deployments").all(d, d.status.availableReplicas <= 9)'
"""It holds, so its search visits all states."""


class Case(NamedTuple):
    """The arguments of this installation and of the other, and the largest ratio of their times."""

    own: tuple[str, ...]
    baseline: tuple[str, ...]
    limit: float
    is_own_baseline: bool = False
    """Whether this installation also runs the baseline."""


CASES = {
    "budget": Case((*SEARCH, "two.json", NO_FIXES), (*SEARCH, "two.json"), 1),
    "evictions": Case((*SEARCH, "three.json", NO_FIXES, "--set", "workload=eviction", "replicas=3"), (*SEARCH, "two.json"), 1.2),
    "example": Case((*SEARCH, EXAMPLE, NO_FIXES), (*SEARCH, EXAMPLE), 2),
    "zones": Case(("failover", "zones.json"), ("failover", "zones.json"), 1.2),
    "table": Case(TABLE, TABLE, 1.2),
    "rollout": Case(ROLLOUT, ROLLOUT, 1.2),
    "status": Case((*ROLLOUT, "--always", STATUS), ROLLOUT, 10, is_own_baseline=True),
}


class Command:
    """A command that has been started."""

    def __init__(self, python: str, arguments: tuple[str, ...], folder: Path) -> None:
        private = tempfile.mkdtemp(dir=folder)
        self._output = Path(private, "results")
        environment = os.environ | {"XDG_CACHE_HOME": private, "TMPDIR": private}
        with self._output.open("wb") as output:
            command = [python, "-m", "kubeproof", *arguments, "--json", "--jobs", "1"]
            self._process = subprocess.Popen(command, stdout=output, cwd=folder, env=environment)

    @cached_property
    def seconds(self) -> float:
        """Its processor time, once it has ended."""
        _, _, used = os.wait4(self._process.pid, 0)
        return used.ru_utime + used.ru_stime

    def read_outcome(self) -> tuple[list[str], list[int]]:
        """Return its distinct verdicts, and the replicas of each search."""
        results = [json.loads(line) for line in self._output.read_text().splitlines()]
        replicas = [search["replicas"] for result in results for search in result.get("searches", ())]
        return sorted({result["verdict"] for result in results}), replicas


def make_application(replicas: int) -> object:
    """Return a Deployment with a budget that allows one eviction."""
    labels = {"app": "web"}
    template = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "web", "image": "web:1"}]}}
    spec = {"replicas": replicas, "selector": {"matchLabels": labels}, "template": template}
    budget = {"minAvailable": replicas - 1, "selector": {"matchLabels": labels}}
    items = [
        {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"}, "spec": spec},
        {"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": {"name": "web"}, "spec": budget},
    ]
    return {"apiVersion": "v1", "kind": "List", "items": items}


def compare(python: str, names: list[str], folder: Path) -> bool:
    """Print the ratio of each case, and return whether all are within their limits."""
    (folder / "two.json").write_text(json.dumps(make_application(2)))
    (folder / "three.json").write_text(json.dumps(make_application(3)))
    (folder / "zones.json").write_text(json.dumps({"zones": {zone: {"control-plane": 1, "workers": 2} for zone in "abc"}}))
    share_one_processor()
    passes = True
    for name in names:
        case = CASES[name]
        own = Command(sys.executable, case.own, folder)
        baseline = Command(sys.executable if case.is_own_baseline else python, case.baseline, folder)
        ratio = own.seconds / baseline.seconds
        verdicts, replicas = own.read_outcome()
        times = f"{own.seconds:5.1f} s against {baseline.seconds:5.1f} s: {ratio:.2f}, at most {case.limit:g}"
        print(f"{name:10} {times}; {', '.join(verdicts)}; replicas {replicas}", flush=True)
        passes &= ratio <= case.limit and verdicts not in ([], ["unknown"], ["invalid"])
    return passes


if __name__ == "__main__":
    if sys.argv[1:]:
        with tempfile.TemporaryDirectory() as scratch:
            sys.exit(not compare(os.path.abspath(sys.argv[1]), sys.argv[2:] or [*CASES], Path(scratch)))
    print("skipped: name the Python of another installation")
