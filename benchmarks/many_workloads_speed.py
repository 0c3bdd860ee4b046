"""The processor time of `verify` for many workloads that need few searches. Arguments select cases by words of their names.

Twenty workloads differ only in their names, and either all pass or all block drains. A pull request changes a NetworkPolicy
beside 14 workloads that prefer to avoid each other, and so could only be searched together. The README's first example is the
yardstick. To compare a case with an earlier commit:

    python -m benchmarks.against_baseline COMMIT "benchmarks.many_workloads_speed twenty pass"
"""

import argparse
import os
import subprocess
import sys
from collections.abc import Callable
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

import yaml

from benchmarks.against_baseline import Usage, wait_for_usage
from benchmarks.autoscaled_speed import FIRST
from benchmarks.invariants_speed import VERDICTS, measure
from kubeproof.conformance.run.disk.kept import SWITCH
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from tests.conformance.manifests import builders as b


def make_service(name: str) -> Json:
    """Return the Service of a workload."""
    return b.namespaced("Service", name, selector={"app": name}, ports=[{"port": 80}])


def measure_twins(replicas: int) -> Usage:
    """Return the cost of twenty equal workloads whose budgets require two pods."""
    objects = []
    for name in (f"web-{number}" for number in range(20)):
        objects += [b.workload(name, replicas), make_service(name), b.budget(name, minAvailable=2)]
    return measure(("", objects, []))


def measure_policy() -> Usage:
    """Return the cost of a pull request that opens a port."""
    names = [f"part-{number}" for number in range(14)]
    objects = [value for name in names for value in (b.workload(name, 2, pod=b.prefer(names)), make_service(name))]
    with TemporaryDirectory() as folder:
        Path(folder, "all.yaml").write_text(yaml.safe_dump_all(objects))
        _write_policy(folder, [80])
        for words in "init -q", "add .", "-c user.name=Test -c user.email=test@example.invalid commit -qm Deploy":
            subprocess.run(["git", *words.split()], cwd=folder, check=True)
        _write_policy(folder, [80, 443])
        command = [sys.executable, "-m", "kubeproof", "verify", "--base", "HEAD", "--jobs", "1"]
        usage = wait_for_usage(subprocess.Popen(command, cwd=folder, env=os.environ | {SWITCH: "1"}, stdout=subprocess.DEVNULL))
    if usage.code not in VERDICTS:
        sys.exit(f"expected a verdict, got the exit code {usage.code}")
    return usage


def _write_policy(folder: str, ports: list[int]) -> None:
    policy = b.namespaced("NetworkPolicy", "doors", podSelector={}, ingress=[{"ports": [{"port": port} for port in ports]}])
    Path(folder, "policy.yaml").write_text(yaml.safe_dump(policy | {"apiVersion": "networking.k8s.io/v1"}))


CASES: dict[str, Callable[[], Usage]] = {
    "the first example": partial(measure, FIRST),
    "twenty equal workloads that pass": partial(measure_twins, 3),
    "twenty equal workloads that block drains": partial(measure_twins, 2),
    "a NetworkPolicy beside 14 workloads": measure_policy,
}


def main() -> None:
    """Print a line for each case."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("words", nargs="*")
    words = parser.parse_args().words
    chosen = [name for name in CASES if all(word in name for word in words)]
    if not chosen:
        parser.error(f"expected words of one of these cases: {'; '.join(CASES)}")
    for name in chosen:
        usage = CASES[name]()
        print(f"{name} ({VERDICTS[usage.code]}): {usage.seconds:.1f} s, {usage.megabytes:.0f} MB", flush=True)


if __name__ == "__main__":
    main()
