"""The bounds of maintenance against the simulation, whose Raft and etcd decide by themselves what each step does."""

from math import inf
from random import Random

import pytest

from kubeproof.conformance.outages.bounds import reconfiguration
from kubeproof.conformance.outages.bounds.bounds import Bounds
from kubeproof.conformance.outages.bounds.outcomes import list_outcomes
from kubeproof.conformance.outages.inputs import membership
from kubeproof.conformance.outages.inputs.periods import find_longest, subtract
from kubeproof.conformance.outages.simulation.plane import Goal
from kubeproof.conformance.outages.simulation.simulation import simulate
from kubeproof.conformance.run.limits import Limits
from tests.conformance.outages.bounds.test_bounds import generate_cluster
from tests.conformance.outages.bounds.test_uneven_planes import draw_endpoint
from tests.conformance.outages.clusters import MANAGER, read
from tests.sampling import sample

SHIPPED = ("kubeadm", "kubeadm-upgrade", "cluster-api", "cluster-api-surge-0", "k3s", "rke2", "talos", "one-to-three")
OVERTIME_S = 15


def generate_failure(random, hosts, end):
    host = random.choice(hosts)
    step = {random.choice(["lose", "lose", "silence", "isolate", "stall"]): random.choice([host, host, f"etcd on {host}"])}
    return step | {"at": round(random.uniform(0, end), 1)} | random.choice([{}, {}, {"for": 4}, {"for": 15}])


def generate_story(random, plane):
    """Return a replacement in any order, with steps that are missing, swapped or hasty, and with up to two failures."""
    members = plane.list_hosts("etcd")
    old = random.choice(members)
    new = random.choice([old, "new", "new"])
    leave = [{"move-leader": old}, {"remove-member": old}, {"stop": old}]
    join = random.choice([[{"add-learner": new}, {"start": new}, {"promote": new}], [{"add-voter": new}, {"start": new}]])
    if plane.endpoint.is_balancing and plane.get(old, "kube-apiserver") and random.random() < 0.5:
        leave.insert(random.randint(0, 3), {"remove-backend": old})
        join.insert(random.randint(0, 3), {"add-backend": new})
    steps = leave + join if new == old or random.random() < 0.5 else join + leave
    for _ in range(random.randint(0, 1)):
        steps.insert(random.randrange(len(steps)), steps.pop(random.randrange(len(steps))))
    story = [{"at": 0, "create": "new", "like": old}]
    story += [{"after": random.choice([1.5, 3, 8])} | step for step in steps if random.random() < 0.9]
    end = sum(step.get("after", 0) for step in story) + 3
    return story + [generate_failure(random, [*members, new], end) for _ in range(random.choice([0, 1, 1, 2]))]


def list_periods(bounds):
    """Return the periods of each outage that has a bound."""
    endpoints = {"api-writes": bounds.plane.endpoint, "service-writes": bounds.plane.service}
    periods = {name: bounds.bound_writes(own) for name, own in endpoints.items() if own and not bounds.bound_route(own).doubt}
    return periods if bounds.doubt_leader(MANAGER) else periods | {MANAGER: bounds.without_leader[MANAGER]}


def list_uncovered(bounds, seen):
    """Return each simulated outage that no period of the bounds covers. The wait for the next renewal or write is none."""
    usual_s = 1 + max(process.timers.election.retry_period for process in bounds.plane.list_processes(MANAGER))
    found = []
    for name, possible in list_periods(bounds).items():
        for period in seen.outages[name]:
            if sum(part.length for part in subtract([period], possible)) > usual_s:
                found.append((name, period, possible))
    if bounds.loses_majority and find_longest(seen.outages["api-writes"]).end < inf:
        found.append(("recovered",))
    return found


def list_contradictions(spec, schedule, seed):
    """Return what a simulation does although the bounds rule it out: refusals, longer outages, or a majority that returns."""
    schedule = tuple(entry._replace(is_ordered=False) for entry in schedule)
    plane = spec.add_machines(schedule).plane
    outcomes = {outcome: Bounds(plane, outcome.schedule) for outcome in list_outcomes(plane, schedule)}
    periods = [period for bounds in outcomes.values() for own in list_periods(bounds).values() for period in own]
    last = max(time for period in (*schedule, *periods) for time in (period.start, period.end) if time < inf)
    order = tuple(Random(seed).sample(spec.plane.list_hosts("etcd"), 1))
    names = ("api-writes", MANAGER, "service-writes") if plane.service else ("api-writes", MANAGER)
    goal = Goal(names, (), last + OVERTIME_S, is_unlucky=seed % 2 == 0, order=order)
    seen = simulate(plane, schedule, goal, seed, Limits())
    refused = {entry for entry in seen.refused if entry.step.action.changes_members}
    matching = [
        bounds
        for outcome, bounds in outcomes.items()
        if refused - seen.unanswered <= {refusal.entry for refusal in outcome.refusals} <= refused
    ]
    unexpected = [("refused", sorted(str(entry.step) for entry in refused))]
    return min((list_uncovered(bounds, seen) for bounds in matching), key=len, default=unexpected)


@pytest.mark.parametrize("seed", sample(range(120), range(4)))
def test_no_simulation_of_random_steps_contradicts_the_bounds(tmp_path, seed):
    random = Random(seed)
    keys = generate_cluster(random)
    story = generate_story(random, read(tmp_path, **keys).plane)
    spec = read(tmp_path, story=story, **keys)
    assert list_contradictions(spec, spec.scripted[0].schedule, seed) == [], (keys, story)


@pytest.mark.parametrize("seed", sample(range(100), [46]))
def test_no_simulation_behind_any_endpoint_contradicts_the_bounds(tmp_path, seed):
    random = Random(seed)
    keys = {"endpoint": draw_endpoint(random), "service-clients": random.random() < 0.3, "durations": {"liveness": 20}}
    story = generate_story(random, read(tmp_path, **keys).plane)
    spec = read(tmp_path, story=story, **keys)
    assert list_contradictions(spec, spec.scripted[0].schedule, seed) == [], (keys, story)


@pytest.mark.parametrize("seed", sample(range(32), [2]))
def test_no_simulation_of_a_shipped_procedure_and_a_failure_contradicts_the_bounds(tmp_path, seed):
    random = Random(seed)
    keys = generate_cluster(random) | {"etcd": "stacked"}
    members = read(tmp_path, **keys).plane.list_hosts("etcd")
    story = [{"run": f"{SHIPPED[seed % len(SHIPPED)]} on cp-1"}, generate_failure(random, members, 100)]
    spec = read(tmp_path, story=story, **keys)
    outcome = random.choice([*list_outcomes(spec.plane, spec.scripted[0].schedule)])
    assert list_contradictions(spec, outcome.schedule, seed) == [], (keys, story)


@pytest.mark.parametrize(
    ("mistake", "story"),
    [
        ((membership.Members, "fatal", 2), [{"remove-member": "cp-1"}, {"at": 6, "lose": "cp-2"}]),
        ((reconfiguration, "SILENCE_NOTICED_S", 0.0), [{"silence": "cp-1"}, {"at": 3, "remove-member": "cp-3"}]),
    ],
    ids=["the majority of the old members", "a silent peer is noticed immediately"],
)
def test_a_planted_mistake_in_the_bounds_is_found(tmp_path, monkeypatch, mistake, story):
    spec = read(tmp_path, story=story)
    assert list_contradictions(spec, spec.scripted[0].schedule, 1) == []
    monkeypatch.setattr(*mistake)
    assert list_contradictions(spec, spec.scripted[0].schedule, 1) != []
