"""The simulation changes the members of its Raft, and the reference's etcd accepts or refuses each step."""

from math import inf

import pytest

from kubeproof.conformance.outages.inputs.faults import Fault, list_steps, plan_step
from kubeproof.conformance.outages.inputs.growth import add_machines
from kubeproof.conformance.outages.inputs.manners import Manner
from kubeproof.conformance.outages.inputs.periods import find_longest
from kubeproof.conformance.outages.inputs.steps import Action, Step
from kubeproof.conformance.outages.simulation.plane import Goal
from kubeproof.conformance.outages.simulation.simulation import simulate
from kubeproof.conformance.run.limits import Limits
from tests.conformance.outages.clusters import BALANCER, MANAGER, make_zones, read

MANNERS = {"lose": Manner.RESET, "silence": Manner.SILENT}
JOIN = "0 create new, 0 add-learner new, 1 start new, 3 promote new"


def play(folder, text, name="api-writes", **keys):
    """Return the longest outage of entries such as `3 promote new`, and the steps that etcd has refused."""
    schedule = ()
    for time, verb, host in map(str.split, text.split(", ")):
        if verb in MANNERS:
            schedule += (Fault(MANNERS[verb], (host,), start=float(time)),)
        else:
            schedule += (plan_step(Step(Action(verb), host, value="cp-1"), float(time)),)
    plane = add_machines(read(folder, **keys).plane, list_steps(schedule))
    seen = simulate(plane, schedule, Goal((name,), (), schedule[-1].start + 30), 0, Limits())
    return find_longest(seen.outages[name]).length, [str(planned.step) for planned in seen.refused]


@pytest.mark.parametrize(
    ("text", "refused"),
    [
        ("0 create new, 0 add-learner new, 1 promote new", "promote new"),
        ("0 create new, 0 create next, 0 add-learner new, 1 add-learner next", "add next as a learner"),
        ("0 create new, 0 lose cp-2, 4 add-learner new", "add new as a learner"),
        (f"{JOIN}, 4 create next, 4 add-learner next, 8 add-learner next", "add next as a learner"),
        ("0 lose cp-2, 4 remove-member cp-1, 6 remove-member cp-2", "remove the member cp-1"),
        ("0 silence cp-2, 7 remove-member cp-1", "remove the member cp-1"),
    ],
)
def test_etcd_refuses_a_step_that_endangers_its_quorum(tmp_path, text, refused):
    outage, found = play(tmp_path, text)
    assert (outage < inf, found) == (True, [refused])


def test_a_peer_that_has_just_gone_silent_still_counts_for_a_removal(tmp_path):
    assert play(tmp_path, "0 silence cp-2, 3.5 remove-member cp-1")[0] == inf


def test_a_member_joins_again_on_its_machine_and_counts(tmp_path):
    rejoin = "0 remove-member cp-1, 4 add-learner cp-1, 5 start cp-1"
    assert play(tmp_path, f"{rejoin}, 9 lose cp-2") == (inf, [])
    assert play(tmp_path, f"{rejoin}, 7 promote cp-1, 9 lose cp-2")[0] < 20


@pytest.mark.parametrize("name", ["api-writes", MANAGER])
def test_a_new_machine_takes_over_from_the_only_one(tmp_path, name):
    text = f"{JOIN}, 14 move-leader cp-1, 15 remove-member cp-1, 16 lose cp-1"
    outage, refused = play(tmp_path, text, name, zones=make_zones(1))
    assert (outage < 25, refused) == (True, [])


def test_clients_stay_on_a_server_without_a_member_unless_it_is_no_backend(tmp_path):
    endpoint = BALANCER | {"check": {"path": "tcp"}}
    removal = "1 move-leader cp-1, 2 remove-member cp-1"
    assert play(tmp_path, removal, endpoint=endpoint) == (inf, [])
    assert play(tmp_path, f"0 remove-backend cp-1, {removal}", endpoint=endpoint) == (0, [])


def test_a_backend_gets_connections_once_it_is_added(tmp_path):
    outage, _ = play(tmp_path, f"{JOIN}, 14 remove-backend cp-1, 20 add-backend new", zones=make_zones(1))
    assert outage == pytest.approx(6, abs=1)


def test_a_member_that_has_started_alone_still_serves_as_a_follower(tmp_path):
    outage, _ = play(tmp_path, f"{JOIN}, 14 move-leader cp-1", zones=make_zones(1))
    assert outage < 2
