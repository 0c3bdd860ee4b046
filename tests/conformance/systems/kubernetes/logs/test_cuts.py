"""Cutting a log that holds never makes it violated, even between a write and the reactions that have overtaken its event."""

import gzip
import json
from datetime import datetime
from pathlib import Path
from random import Random

import pytest

from benchmarks.mutated_writes import check_log, is_controller_write
from kubeproof.impl.client.times import micro_timestamp
from tests.conformance.systems.kubernetes.logs.test_explanations import plant_image, record, select

pytestmark = pytest.mark.long


def load_released(name):
    path = Path(__file__).parents[1] / "explain" / "released" / f"{name}.log.gz"
    return [*map(json.loads, gzip.decompress(path.read_bytes()).splitlines())]


def read_end(event):
    return datetime.fromisoformat(event["stageTimestamp"]).timestamp()


def check(events, rest_s=0):
    """Check events as a part of a whole log: with the renewal of a Lease, which the stored recordings omit."""
    time = micro_timestamp(read_end(events[-1]) + rest_s)
    renewal = {
        "stage": "ResponseComplete",
        "verb": "update",
        "objectRef": {"resource": "leases", "namespace": "kube-system", "name": "apiserver", "apiGroup": "coordination.k8s.io"},
        "responseStatus": {"code": 200},
        "requestReceivedTimestamp": time,
        "stageTimestamp": time,
    }
    return check_log([*events, renewal], is_eks=False, snapshot=None)


def cut_before_delayed(events, delayed, delay_s):
    """Log an event later, and return the parts before it and from it on."""
    delayed["stageTimestamp"] = micro_timestamp(read_end(delayed) + delay_s)
    events.sort(key=read_end)
    position = events.index(delayed)
    return events[:position], events[position:]


@pytest.mark.parametrize("name", ["evicted-again", *[pytest.param(name, marks=pytest.mark.slow) for name in ("1.34", "1.36")]])
@pytest.mark.parametrize("seed", [*range(8), *[pytest.param(seed, marks=pytest.mark.slow) for seed in range(8, 30)]])
def test_no_cut_at_an_overtaken_write_is_violated(name, seed):
    events = load_released(name)
    random = Random(f"{name} {seed}")
    causes = [events[index - 1] for index in range(2, len(events)) if is_controller_write(events[index])]
    for part in cut_before_delayed(events, random.choice(causes), random.uniform(0, 2)):
        result = check(part)
        assert result.verdict in ("holds", "unknown"), result.message


@pytest.mark.parametrize(("verb", "resource"), [("create", "replicasets"), ("update", "replicasets"), ("patch", "deployments")])
def test_a_cut_may_separate_an_owner_from_what_it_has_caused(verb, resource):
    events = record()
    for part in cut_before_delayed(events, select(events, verb, resource)[0], 0.1):
        result = check(part)
        assert result.verdict in ("holds", "unknown"), result.message


def test_a_wrong_write_at_the_end_is_named_and_later_lines_prove_it():
    events = record()
    line = plant_image(events)
    result = check(events)
    assert (result.verdict, result.details.unexplained_writes[0].line) == ("unknown", line)
    assert check(events, rest_s=6).verdict == "violated"
