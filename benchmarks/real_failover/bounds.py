"""Compares the times of real runs with the bounds that `kubeproof failover` gives for the same story and release.

    python -m benchmarks.real_failover.bounds [RUNS.ndjson]

The default is times.ndjson, so this needs no real component. A run is within the bounds if none of its times exceeds one. A time
that `failover` does not bound, because it predicts a permanent outage, is not compared, and a run that has only such times
does not count. No overloaded run is excused.
"""

import argparse
import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache
from math import inf
from pathlib import Path
from tempfile import TemporaryDirectory

import yaml

from benchmarks.exiting import run_and_exit
from benchmarks.provenance import print_provenance
from kubeproof.conformance.outages.inputs.reading import read_spec
from kubeproof.conformance.outages.inputs.records import KUBELET
from kubeproof.conformance.outages.result import Checker
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.failover import FailoverDetails, OutageTimes
from kubeproof.impl.client.requests import Object

FOLDER = Path(__file__).parent
TIMES = FOLDER / "times.ndjson"
STORIES = yaml.safe_load((FOLDER / "stories.yaml").read_text())
WORKERS = "aabbcc"
"""The zone of each worker, unless a story has others."""
VERBS = {"kill": "lose", "terminate": "stop", "silence": "silence"}
RESTART_S = 5
DURATIONS = {"restart": RESTART_S, "pod-start": 0, "liveness": "never"}
"""Nothing probes those API servers, and a pod counts once it is bound."""
UNTIMED_START_S = 10
"""What is assumed for the start of an API server on a busy machine, if a run has not timed it."""


def read_runs(file: Path) -> list[Object]:
    """Return the runs of a file."""
    return [json.loads(line) for line in file.read_text().splitlines()]


@cache
def predict(name: str, release: str, start_s: float, seeds: int = 0) -> Mapping[str, OutageTimes]:
    """Return the times of each measure in a story, if an API server needs so long to start. Typical times need seeds."""
    story = STORIES[name]
    cluster = {
        "release": release,
        "zones": {zone: {"control-plane": 1, "workers": story.get("workers", WORKERS).count(zone)} for zone in "abc"},
        **_describe_endpoint(story),
        "durations": DURATIONS | {"apiserver-start": start_s},
        "failures": [],
        "stories": {"story": [*_translate_steps(story)]},
    }
    with TemporaryDirectory() as folder:
        if "workloads" in story:
            workloads = [_make_workload(*workload) for workload in story["workloads"].items()]
            Path(folder, "workloads.json").write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": workloads}))
            cluster["workloads"] = ["workloads.json"]
        file = Path(folder, "cluster.json")
        file.write_text(json.dumps(cluster))
        spec = read_spec([str(file)], Limits())
        assert not spec.unmodelled
        # Those control-plane nodes have no kubelets.
        processes = tuple(own for own in spec.plane.processes if own.component != KUBELET or own.host in spec.plane.workers)
        spec = replace(spec, plane=replace(spec.plane, processes=processes))
        result = Checker(spec, seeds, Limits()).check(name, spec.scripted[0])
    return {measure.split()[-1]: times for measure, times in result.get_details(FailoverDetails).times.items()}


def _describe_endpoint(story: Object) -> Object:
    if "haproxy" in story:
        return {"endpoint": None, "from": [str(FOLDER / story["haproxy"])]}
    keys = {key: story[key] for key in ("used-by", "closes-connections") if key in story}
    return {"endpoint": {"check": {"every": 5, "timeout": 5, "failures": 2}} | keys}


def _translate_steps(story: Object) -> Iterator[Object]:
    starts = {node: step["at"] for step in story["steps"] if step["do"] == "start" for node in step["nodes"]}
    for step in story["steps"]:
        if step["do"] != "start":
            targets = [f"{program} on {node}" for node in step["nodes"] for program in step.get("programs", ())]
            length = {"for": starts[step["nodes"][0]] - step["at"]} if starts else {}
            yield {"at": step["at"], VERBS[step["do"]]: targets or step["nodes"], **length}


def _make_workload(name: str, workload: Object) -> Object:
    pod = {"containers": [{"name": name, "image": name}], **workload.get("pod", {})}
    template = {"metadata": {"labels": {"app": name}}, "spec": pod}
    spec = {"replicas": 1, "selector": {"matchLabels": {"app": name}}, "template": template}
    return {"apiVersion": "apps/v1", "kind": workload["kind"], "metadata": {"name": name}, "spec": spec}


def measure_outage(end_s: float | None, times: OutageTimes) -> float:
    """Return the length of a real outage, whose end was timed from the start of the story. It is infinite without an end."""
    if end_s is None:
        return inf
    start_s = times.possible[0].start if times.possible else 0
    return end_s - start_s


def find_bounded(run: Object) -> dict[str, tuple[float, float]]:
    """Return the outages of a run that have a bound, each with its length and that bound."""
    predicted = predict(run["story"], run["release"], run.get("last-ready", UNTIMED_START_S))
    bounded = {}
    for measure, end_s in run["times"].items():
        times = predicted["api-writes" if measure == "new-connections" else measure]
        if times.worst is not None:
            bounded[measure] = measure_outage(end_s, times), times.worst
    return bounded


def find_excesses(run: Object) -> dict[str, tuple[float, float]]:
    """Return those of them that exceed their bounds."""
    return {measure: (length_s, bound_s) for measure, (length_s, bound_s) in find_bounded(run).items() if length_s > bound_s}


def print_comparison(runs: Sequence[Object]) -> None:
    """Print each time that exceeds its bound, each run that does not count, and a score for each kind of balancer."""
    are_within: dict[str, list[bool]] = {}
    for line, run in enumerate(runs, 1):
        if not find_bounded(run):
            print(f"line {line}, {run['story']}: none of its times has a bound, so this run does not count")
            continue
        excesses = find_excesses(run)
        for measure, (length_s, bound_s) in excesses.items():
            print(f"line {line}, {run['story']}: {measure} took {length_s:.1f} s, and the bound is {bound_s:.1f} s")
        balancer = "HAProxy" if "haproxy" in STORIES[run["story"]] else "the scripted balancer"
        are_within.setdefault(balancer, []).append(not excesses)
    for balancer, flags in are_within.items():
        print(f"{sum(flags)} of {len(flags)} runs behind {balancer} are within the bounds")


def main() -> None:
    """Compare the runs of a file."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.real_failover.bounds", description=__doc__)
    parser.add_argument("runs", type=Path, nargs="?", default=TIMES, help="a file that benchmarks.real_failover has written")
    file = parser.parse_args().runs
    runs = read_runs(file) if file.is_file() else []
    if not runs:
        parser.error(f"{file}: expected a file with at least one run")
    print_provenance(" and ".join(sorted({run["release"] for run in runs})))
    print_comparison(runs)


if __name__ == "__main__":
    run_and_exit(main)
