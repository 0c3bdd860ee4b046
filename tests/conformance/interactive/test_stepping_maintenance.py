"""Maintenance by hand in the failover model, against the bounds of `kubeproof failover`, which have checks of their own."""

from functools import reduce
from random import Random

import pytest

import kubeproof
from kubeproof.conformance.conform.real_replay.counterexample import read_counterexample
from kubeproof.conformance.outages.bounds.bounds import Bounds
from kubeproof.conformance.outages.bounds.outcomes import list_outcomes
from kubeproof.conformance.outages.inputs.steps import Action as Verb
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.failover_model.states.roster import Action, Machine, Roster
from tests.conformance.outages.clusters import make_zones, read
from tests.sampling import sample

JOIN = ("creates the machine cp-3", "adds etcd-3 as a learner", "starts cp-3")


@pytest.fixture(scope="module")
def start():
    return kubeproof.step("failover", fault="machine")


def maintain(position, *steps):
    return reduce(lambda before, words: before.take(words), ("starts maintenance", *steps), position)


def list_reached(position):
    return [goal.id for goal in position.reached]


def test_a_loss_is_an_outage_only_if_the_old_member_has_left_first(start):
    assert list_reached(maintain(start, *JOIN, "promotes etcd-3", "cp-1 is lost", "removes the member etcd-0")) == []
    stuck = maintain(start, "removes the member etcd-0", *JOIN, "cp-1 is lost", "promotes etcd-3, which fails")
    assert list_reached(stuck) == ["outage"]
    assert stuck.run_on() is stuck
    restored = stuck.take("is restored").run_on()
    assert (list_reached(restored), restored.view.etcd.members) == ([], ["etcd-0", "etcd-1", "etcd-2"])


def test_components_wait_while_no_backend_has_a_member(start):
    position = maintain(start, "removes cp-1 from the balancer", "removes cp-2 from the balancer", "removes the member etcd-0")
    assert (list_reached(position), position.run_on()) == (["outage"], position)
    assert any(node.pods for node in position.take("adds cp-1 to the balancer").run_on().view.nodes)


def test_machines_keep_their_names_after_earlier_faults(start):
    before = start.take("etcd elects").take("etcd elects").take("node without a leader is lost")
    position = maintain(before, "creates the machine cp-3", "adds etcd-3 as a learner")
    assert (position.view.etcd.leader, position.view.etcd.lost) == (before.view.etcd.leader, before.view.etcd.lost)
    assert "unhealthy cluster" in position.steps[-1].headline
    assert position.take("removes the member etcd-1").take("adds etcd-3 as a learner").view.etcd.learners == ("etcd-3",)


def test_a_real_replay_does_not_refute_what_it_cannot_do(start, tmp_path):
    maintain(start, "stops cp-0", "stops cp-1").save(tmp_path / "path.ndjson")
    with pytest.raises(InvalidInput, match="changes no members"):
        read_counterexample(str(tmp_path / "path.ndjson"), Limits())


def test_a_learner_that_has_died_is_still_promoted(start):
    assert "etcd has 3 of 4 voters" in maintain(start, *JOIN, "cp-3 is lost", "promotes etcd-3").steps[-1].sentence


def test_one_loss_causes_an_outage_only_after_a_removal():
    position = kubeproof.step("failover", fault="machine_loss").take("starts maintenance")
    assert position.find("outage").outcome == "unreachable"
    assert position.take("removes the member etcd-0").find("outage").steps == 1


def test_external_members_stop_without_an_api_server():
    position = maintain(kubeproof.step("failover", etcd="external"), "stops etcd-0", "stops etcd-1")
    assert list_reached(position) == ["outage"]
    assert not any(machine.is_stopped for machine in position.view.machines)
    assert list_reached(position.take("starts etcd-0")) == []


@pytest.mark.parametrize("seed", sample(range(60), range(6)))
def test_the_bounds_agree_on_refusals_and_on_the_quorum(tmp_path, seed):
    random = Random(seed)
    size = random.choice([1, 3, 3, 5])
    roster = Roster((Machine(),) * size, is_stacked=False)
    story = []
    refusals = 0
    while len(story) < 12 and roster.leader is not None:
        # In a story, a process that has started before its member was added joins by itself.
        changes = [
            own for own in roster.list_changes(size) if own.action is not Action.START or roster.machines[own.position].role
        ]
        change = random.choice(changes)
        verb = "lose" if change.action is Action.LOSE else Verb[change.action.name].value
        story.append({"after": 60, verb: f"cp-{change.position + 1}"})
        refusals += bool(change.refusal)
        roster = roster.apply(change)
    spec = read(tmp_path, zones=make_zones(size), story=story)
    outcomes = list_outcomes(spec.plane, spec.scripted[0].schedule)
    expected = [(len(own.refusals), Bounds(spec.plane, own.schedule).loses_majority) for own in outcomes]
    assert (refusals, roster.leader is None) in expected, story
