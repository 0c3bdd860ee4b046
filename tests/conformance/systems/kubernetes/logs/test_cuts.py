"""Cutting a log that holds never makes it violated, even between a write and the reactions that have overtaken its event."""

import gzip
import json
from datetime import datetime
from pathlib import Path
from random import Random

import pytest

from benchmarks.real_logs.cuts import POLICIES, draw_cut
from kubeproof.impl.client.times import micro_timestamp
from tests.conformance.systems.kubernetes.logs.mutated_writes import check_log, is_controller_write
from tests.conformance.systems.kubernetes.logs.test_explanations import plant_image, record, select
from tests.recorded import TESTDATA
from tests.sampling import sample_pairs

RELEASED = Path(__file__).parents[1] / "write_validation" / "released"
NAMES = sorted(path.name.removesuffix(".log.gz") for path in RELEASED.iterdir())
SMALL = ["evicted-again", "job-backoff", "overdue-pod", "shared-port-freed", "slice-name-taken", "unready-pod-ends"]
ROUTINE = {
    "a Lease": ("update", "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/apiserver", 200),
    "a read": ("get", "/api/v1/namespaces/kube-system/configmaps/settings", 200),
    "an Event": ("create", "/api/v1/namespaces/kube-system/events/started", 201),
    "a watch": ("watch", "/api/v1/namespaces/kube-system/pods/any", 200),
    "a review": ("create", "/apis/authorization.k8s.io/v1/namespaces/kube-system/localsubjectaccessreviews/any", 201),
    "a rejection": ("create", "/api/v1/namespaces/kube-system/configmaps/settings", 403),
}
"""Requests that every cluster has all the time, and that the stored recordings omit."""


def load(path):
    return [*map(json.loads, gzip.decompress(path.read_bytes()).splitlines())]


def load_released(name):
    return load(RELEASED / f"{name}.log.gz")


def read_end(event):
    return datetime.fromisoformat(event["stageTimestamp"]).timestamp()


def check(events, rest_s=0, routine="a Lease"):
    """Check events as a part of a whole log, whose policy logs at least one kind of routine request."""
    time = micro_timestamp(read_end(events[-1]) + rest_s)
    verb, path, code = ROUTINE[routine]
    namespace, resource, name = path.split("/")[-3:]
    line = {
        "kind": "Event",
        "apiVersion": "audit.k8s.io/v1",
        "level": "Metadata",
        "auditID": "routine",
        "stage": "ResponseComplete",
        "requestURI": path,
        "verb": verb,
        "objectRef": {"resource": resource, "namespace": namespace, "name": name},
        "responseStatus": {"code": code},
        "requestReceivedTimestamp": time,
        "stageTimestamp": time,
    }
    return check_log([*events, line], is_eks=False, snapshot=None)


def keep_accepted_writes(events):
    return [event for event in events if event["verb"] != "get" and event["responseStatus"]["code"] < 300]


def cut_before_delayed(events, delayed, delay_s):
    """Log an event later, and return the parts before it and from it on."""
    delayed["stageTimestamp"] = micro_timestamp(read_end(delayed) + delay_s)
    events.sort(key=read_end)
    position = events.index(delayed)
    return events[:position], events[position:]


def list_cases(small_seeds, all_seeds):
    small = [(SMALL[seed % len(SMALL)], seed) for seed in range(small_seeds)]
    further = [(name, seed) for name in NAMES for seed in range(small_seeds, small_seeds + all_seeds)]
    return [*small, *[pytest.param(*case, marks=pytest.mark.slow) for case in further]]


def draw_policy(random):
    """Return how a policy reduces a log, and a routine request that it logs."""
    policy = random.choice([*POLICIES])
    return POLICIES[policy], random.choice([*ROUTINE][1:]) if "without Leases" in policy else "a Lease"


@pytest.mark.parametrize(("name", "seed"), list_cases(12, 3))
def test_no_cut_at_an_overtaken_write_is_violated(name, seed):
    events = load_released(name)
    random = Random(f"{name} {seed}")
    reduce, routine = draw_policy(random)
    causes = [events[index - 1] for index in range(2, len(events)) if is_controller_write(events[index])]
    for part in cut_before_delayed(events, random.choice(causes), random.uniform(0, 2)):
        result = check(reduce(part), routine=routine)
        assert result.verdict in ("holds", "unknown"), result.message


@pytest.mark.parametrize(("name", "seed"), list_cases(12, 3))
def test_no_random_part_is_violated(name, seed):
    events = load_released(name)
    random = Random(f"{name} {seed}")
    reduce, routine = draw_policy(random)
    start, end = draw_cut(events, random)
    part = reduce(events[start:end])
    for result in check(part, routine=routine), check_log(part, is_eks=False, snapshot=None):
        assert result.verdict in ("holds", "unknown"), result.message


CAUSES = "create replicasets", "update replicasets", "patch deployments"


@pytest.mark.parametrize(("cause", "routine"), sample_pairs(CAUSES, ROUTINE))
def test_a_cut_may_separate_an_owner_from_what_it_has_caused(cause, routine):
    events = keep_accepted_writes(record())
    before, after = cut_before_delayed(events, select(events, *cause.split())[0], 0.1)
    for result in check(before, routine=routine), check_log(after, is_eks=False, snapshot=None):
        assert result.verdict in ("holds", "unknown"), result.message


@pytest.mark.parametrize("routine", ["a Lease", "a read"])
def test_a_wrong_write_at_the_end_is_named_and_later_lines_prove_it(routine):
    events = keep_accepted_writes(record())[:-1]
    line = plant_image(events)
    assert check(events, routine=routine).verdict == "violated"  # The next status confirms the version of the ReplicaSet.
    events = events[:line]
    result = check(events, routine=routine)
    assert (result.verdict, result.details.unexplained_writes[0].line) == ("unknown", line)
    assert check(events, rest_s=6, routine=routine).verdict == "violated"


def test_an_excerpt_may_end_with_its_wrong_write():
    events = keep_accepted_writes(record())
    line = plant_image(events)
    [violation] = check_log(events[:line], is_eks=False, snapshot=None).details.violations
    assert "count as an excerpt" in violation.evidence[0].what
    assert "excerpt" not in check_log(events, is_eks=False, snapshot=None).details.violations[0].evidence[0].what


def test_an_excerpt_may_end_within_a_slow_sync():
    events = keep_accepted_writes(load(TESTDATA / "trials" / "wild-logs" / "legal" / "mirrored-subsets.log.gz"))
    assert check_log(events[:-1], is_eks=False, snapshot=None).verdict == "holds"


def test_no_start_hides_that_a_host_port_was_shared():
    events = load_released("shared-port-freed")
    first = next(index for index, event in enumerate(events) if event["objectRef"]["resource"] == "pods")
    for start in range(first, len(events)):
        result = check(events[start:], rest_s=6)
        assert result.verdict in ("holds", "unknown"), result.message
