"""The goals of load balancers, evictions and watches on the reference: an explicit search finds each planted lost wake-up."""

from importlib import import_module

import pytest

from kubeproof.conformance.catalogue import load_model_factory
from kubeproof.conformance.refinement.goals import Outcome
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios.explore import How, explore
from kubeproof.conformance.systems.kubernetes.scripted import scripts
from kubeproof.impl.client.controller import no_keys
from tests.conformance.scenarios.test_goals import check_goal

CONVERGE = "load_balancers.balancers_converge"
EVICTED = "taint_eviction.lost_pods_are_evicted"
DELIVERED = "watch.events_are_delivered"
EVICTION = import_module("kubeproof.impl.controllers.taint_eviction")


def explore_without_rules(monkeypatch, script, goal):
    """A violated rule would end the execution before the goal is checked."""
    bare = scripts.SCRIPTS[script]()._replace(rules=(), hazards=())
    with monkeypatch.context() as patch:
        patch.setitem(scripts.SCRIPTS, script, lambda: bare)
        return explore(
            f"scripted-{script}", ["crashes=false", "slow_calls=false"], Limits(), How(refines=(goal.partition(".")[0],))
        )


@pytest.mark.parametrize(
    ("script", "goal", "module", "handler"),
    [
        ("slow-balancers", CONVERGE, import_module("kubeproof.impl.cloud.services"), "_find_node_keys"),
        ("lost-nodes", EVICTED, EVICTION, "_pods"),
    ],
    ids=["backends", "eviction"],
)
def test_a_controller_that_ignores_nodes_misses_its_goal(monkeypatch, script, goal, module, handler):
    assert explore_without_rules(monkeypatch, script, goal).details["properties"][goal] == "holds"
    monkeypatch.setattr(module, handler, no_keys)
    assert explore_without_rules(monkeypatch, script, goal).property == goal


def test_an_eviction_during_the_toleration_is_rejected(monkeypatch):
    tolerance_s = EVICTION.tolerance_s
    monkeypatch.setattr(EVICTION, "tolerance_s", lambda pod, node: tolerance_s(pod, node) and 5)
    result = explore_without_rules(monkeypatch, "lost-nodes", EVICTED)
    assert [*result.details["refines"]["taint_eviction"]["refused_by"]] == ["evict.toleration_has_ended"]


@pytest.mark.parametrize(
    ("calls", "guards"),
    [("slow", ["update_backends.no_call_in_flight"]), ("late", ["complete_ensure.is_awaited", "complete_deletion.is_awaited"])],
)
def test_the_release_misses_the_goal_where_it_breaks_a_hypothesis(calls, guards):
    result = explore(f"scripted-{calls}-balancers", (), Limits(), How(refines=("load_balancers",)))
    assert (result.property, [*result.details["refines"]["load_balancers"]["refused_by"]]) == (CONVERGE, guards)


@pytest.mark.parametrize("loop", ["sync_unsynced", "retry_victims"])
def test_a_member_without_a_background_loop_leaves_an_event_undelivered(monkeypatch, loop):
    model = load_model_factory("watch")(proposals=2, delivery=True)
    assert check_goal(model, DELIVERED) == Outcome()
    model = load_model_factory("watch")(proposals=2, delivery=True)
    events = type(model.system).events
    monkeypatch.setattr(type(model.system), "events", lambda *given: [each for each in events(*given) if each.name != loop])
    assert check_goal(model, DELIVERED).lasso


def test_the_delivery_is_checked_only_on_request():
    assert check_goal(load_model_factory("watch")(proposals=2), DELIVERED) == Outcome(unchecked="it needs delivery=true")
