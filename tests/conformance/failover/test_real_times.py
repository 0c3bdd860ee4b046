"""The printed times against those of a real control plane, which benchmarks/real_failover has recorded."""

import json
from dataclasses import replace
from itertools import groupby
from math import inf
from pathlib import Path
from statistics import mean

import pytest
import yaml

from kubeproof.conformance.failover.inputs.records import ELECTED, KUBELET
from kubeproof.conformance.failover.result import SEEDS, Checker
from kubeproof.conformance.failover.simulation.simulation import compute_read_chance
from kubeproof.conformance.run.limits import Limits
from tests.conformance.failover.clusters import make_workload, read
from tests.sampling import sample

FOLDER = Path(__file__).parents[3] / "benchmarks/real_failover"
STORIES = yaml.safe_load((FOLDER / "stories.yaml").read_text())
RUNS = [json.loads(line) for line in (FOLDER / "times.ndjson").read_text().splitlines()]
VERBS = {"kill": "lose", "terminate": "stop", "silence": "silence"}
DURATIONS = {"restart": 5, "pod-start": 0, "liveness": "never"}
"""Nothing probes those API servers, and a pod counts once it is bound."""
UNTIMED_START_S = 10
"""What is assumed for the start of an API server on that busy machine, if a run has not timed it."""
RESOLUTION_S = 2
"""Times of a few seconds depend on the phase of one retry."""


def translate_steps(story):
    starts = {node: step["at"] for step in story["steps"] if step["do"] == "start" for node in step["nodes"]}
    for step in story["steps"]:
        if step["do"] != "start":
            targets = [f"{program} on {node}" for node in step["nodes"] for program in step.get("programs", ())]
            length = {"for": starts[step["nodes"][0]] - step["at"]} if starts else {}
            yield {"at": step["at"], VERBS[step["do"]]: targets or step["nodes"], **length}


def describe_endpoint(story):
    if "haproxy" in story:
        return {"endpoint": None, "from": [str(FOLDER / story["haproxy"])]}
    keys = {key: story[key] for key in ("used-by", "closes-connections") if key in story}
    return {"endpoint": {"check": {"every": 5, "timeout": 5, "failures": 2}} | keys}


def predict(folder, name, seeds, start_s):
    story = STORIES[name]
    spec = read(
        folder,
        [make_workload(name, own["kind"], 1, **own.get("pod", {})) for name, own in story.get("workloads", {}).items()],
        zones={zone: {"control-plane": 1, "workers": story.get("workers", "aabbcc").count(zone)} for zone in "abc"},
        **describe_endpoint(story),
        durations=DURATIONS | {"apiserver-start": start_s},
        story=[*translate_steps(story)],
    )
    assert not spec.unmodelled
    # Those control-plane nodes have no kubelets.
    processes = tuple(own for own in spec.plane.processes if own.component != KUBELET or own.host in spec.plane.workers)
    spec = replace(spec, plane=replace(spec.plane, processes=processes))
    result = Checker(spec, seeds, Limits()).check(name, spec.scripted[0])
    return {measure.split()[-1]: times for measure, times in result.details.times.items()}


def list_real(runs, measure, times):
    """Return the lengths of the real outages, which were timed from the start of the story."""
    start = times.possible[0].start if times.possible else 0
    ends = [run["times"][measure] for run in runs if measure in run["times"] and measure not in run.get("overloaded", ())]
    return [inf if end is None else end - start for end in ends]


@pytest.mark.parametrize("name", STORIES)
def test_each_real_time_is_within_the_bound(tmp_path, name):
    own = [run for run in RUNS if run["story"] == name]
    for start_s, group in groupby(own, lambda run: run.get("last-ready", UNTIMED_START_S)):
        runs = [*group]
        predicted = predict(tmp_path, name, 0, start_s)
        for measure, times in (predicted | {"new-connections": predicted["api-writes"]}).items():
            if times.worst is not None:
                assert max(list_real(runs, measure, times), default=0) <= times.worst, measure
            elif name == "most-workers-lost":  # The pod was on a node that got its taint before the zone stopped.
                assert all(len(run["tainted"]) < 3 for run in runs)
            elif measure != "new-connections":
                assert set(list_real(runs, measure, times)) == {inf}, measure


@pytest.mark.parametrize("name", sample(STORIES, {*STORIES} - {"everything-restarts", "leader-dies-meanwhile"}))
def test_the_typical_time_is_within_a_fifth_of_the_real_one(tmp_path, name):
    own = [run for run in RUNS if run["story"] == name]
    for start_s, group in groupby(own, lambda run: run.get("first-ready", UNTIMED_START_S)):
        runs = [*group]
        for measure, times in predict(tmp_path, name, SEEDS, start_s).items():
            if times.worst is not None and (real := list_real(runs, measure, times)):
                assert times.typical == pytest.approx(mean(real), rel=0.2, abs=RESOLUTION_S), (measure, start_s)


def test_about_half_of_the_real_takeovers_after_a_dead_connection_take_a_lease_longer():
    between = {"silent-balancer": 53, "silent-balancer-closes": 24}
    are_short = [run["times"][name] < between[run["story"]] for run in RUNS if run["story"] in between for name in ELECTED]
    assert mean(are_short) == pytest.approx(compute_read_chance(2), abs=len(are_short) ** -0.5)  # That is two standard errors.
