"""A leader outlasts a brief fault: the bounds say so, and no simulation contradicts them."""

from random import Random

import pytest

from kubeproof.conformance.outages.bounds import renewal
from kubeproof.conformance.outages.bounds.outages import bound_failure
from kubeproof.conformance.outages.leadership import simulate_overlaps
from kubeproof.conformance.run.limits import Limits
from tests.conformance.outages.bounds.test_bounds import generate_cluster, list_excesses
from tests.conformance.outages.clusters import MANAGER, SCHEDULER, check, read
from tests.sampling import sample

ETCD = "etcd on control-plane"
SERVERS = "kube-apiserver on control-plane"
LEADER = f"leader {SCHEDULER}"
RENEW_DEADLINE_S = 10


def bound_scheduler(folder, *steps):
    spec = read(folder, story=[*steps])
    return bound_failure(spec, spec.scripted[0])[SCHEDULER]


@pytest.mark.parametrize(
    ("step", "is_outlasted", "overlap_s"),
    [
        ({"hang": ETCD, "for": 1}, True, 0),
        ({"hang": ETCD, "for": 5}, True, 0),
        ({"hang": ETCD, "for": 8}, False, 0),
        ({"hang": ETCD, "for": 15}, False, 12),
        ({"hang": ETCD, "for": 5, "every": 60, "times": 3}, True, 0),
        ({"hang": ETCD, "for": 5, "every": 7, "times": 3}, False, 12),
        ({"errors": SERVERS, "for": 6}, True, 0),
        ({"errors": SERVERS, "for": 1, "every": 2, "times": 8}, False, 12),
        ({"pause": LEADER, "for": 1}, True, 0),
        ({"isolate": LEADER, "for": 2}, True, 0),
        ({"crash": LEADER, "for": 1}, False, 0),
        ({"stall": ETCD, "for": 1}, False, 0),
    ],
)
def test_the_length_of_a_fault_decides_what_it_does_to_a_leader(tmp_path, step, is_outlasted, overlap_s):
    outage = bound_scheduler(tmp_path, step)
    assert (outage.worst.length < RENEW_DEADLINE_S, outage.overlap.length) == (is_outlasted, overlap_s)


def test_a_leader_with_slow_requests_may_not_outlast_a_fault_that_ends_shortly_before_its_deadline(tmp_path):
    errors = {"errors": SERVERS, "for": 6.5}
    assert bound_scheduler(tmp_path, errors).worst.length < RENEW_DEADLINE_S
    slow = bound_scheduler(tmp_path, {"slow-disk": "control-plane", "latency": "100ms"}, errors)
    assert "until the Lease of 15 s has expired" in slow.worst.cause


@pytest.mark.parametrize("seed", sample(range(60), range(3)))
def test_no_simulation_of_a_brief_fault_exceeds_its_bound(tmp_path, seed):
    random = Random(seed)
    keys = generate_cluster(random) if seed % 3 else {}
    if seed % 5 == 2:
        keys |= {"operators": {"vela": {"replicas": 2}}, "service-clients": True}
    members = [f"etcd on {host}" for host in read(tmp_path, **keys).plane.list_hosts("etcd")]
    faults = [
        {"hang": members},
        {"hang": members},
        {"hang": SERVERS},
        {"errors": SERVERS},
        {"pause": LEADER},
        {"isolate": LEADER},
    ]
    step = random.choice(faults) | {"for": random.choice([0.5, 1, 2, 3.5, 5, 5.9])}
    if seed % 4 == 3:
        step |= {"every": step["for"] + random.choice([1, 4.5]), "times": 3}
    spec = read(tmp_path, story=[step], **keys)
    assert list_excesses(spec, seed) == [], (keys, step)
    outage = bound_failure(spec, spec.scripted[0])[SCHEDULER]
    assert max(simulate_overlaps(spec.plane, outage.schedule, SCHEDULER, [seed], Limits()), default=0) <= outage.overlap.length


def test_a_bound_that_lets_a_leader_outlast_a_long_fault_is_found(tmp_path, monkeypatch):
    spec = read(tmp_path, story=[{"errors": SERVERS, "for": 13}])
    assert list_excesses(spec, 1) == []
    interruption = renewal.Interruption
    monkeypatch.setattr(renewal, "Interruption", lambda period, healed, _: interruption(period, healed, is_outlasted=True))
    assert MANAGER in [name for name, _, _ in list_excesses(spec, 1)]


@pytest.mark.parametrize(("seconds", "exits"), [(5, False), (15, True)])
def test_an_operator_that_loses_its_lease_exits(tmp_path, seconds, exits):
    [result] = check(tmp_path, seeds=1, operators={"vela": {"replicas": 1}}, story=[{"hang": ETCD, "for": seconds}])
    assert any("vela may miss its renew deadline, exit and restart" in note for note in result.details.notes) == exits
