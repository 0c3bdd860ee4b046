"""Runs of `explore failover`, and edited copies of them."""

import json
from functools import cache
from pathlib import Path

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios.explore import How, explore


@cache
def _explore(hazard, settings):
    result = explore("failover", settings, Limits(), How(forbids=(hazard,)))
    return Path(result.details["counterexample"]).read_text()


def find_lines(hazard, *settings):
    """Return the header and the events of a Run that reaches a hazard."""
    return [json.loads(line) for line in _explore(hazard, settings).splitlines()]


def find_overcommitment():
    """Two pods are created. A scheduler is paused with the binding of one, and its successor gives the node to the other."""
    return find_lines("overcommitted_node", "fault=pause", "replicas=2", "deletions=0")


def bind_one_pod_twice(lines):
    """Let both schedulers of `find_overcommitment` bind the same pod."""
    lines[-2]["args"]["requests"] = [lines[-1]["args"]["requests"][0] | {"sender": "scheduler-1"}]
    return lines


def write_run(path, lines):
    path.write_text("".join(json.dumps(line) + "\n" for line in lines))
    return str(path)
