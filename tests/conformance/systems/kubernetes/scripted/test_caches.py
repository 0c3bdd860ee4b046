"""The mappings of Deployments show the real cache and work queue, so that the guards about them bind the controllers."""

import pytest

from kubeproof.conformance.catalogue import load_model_factory
from kubeproof.conformance.explore.explorer import Exploration
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios.refine import find_refinement_map, refine
from kubeproof.conformance.systems.kubernetes.scripted.objects import new_image, scale
from kubeproof.conformance.systems.kubernetes.scripted.script import Converge, Decide, Delay, Fail, patch
from kubeproof.conformance.systems.kubernetes.scripted.scripts import SCRIPTS
from kubeproof.impl.client.controller import no_keys
from kubeproof.impl.client.requests import DEPLOYMENTS, PODS, REPLICA_SETS, get
from kubeproof.impl.client.view import View, key_of
from kubeproof.impl.client.work_queue import Retries

UPDATE = new_image(DEPLOYMENTS, "app:2")


@pytest.fixture
def reasons(monkeypatch):
    """Run a shipped script with other actions and changed controllers, and return why a specification rejects its steps."""

    scripts = dict(SCRIPTS)

    def find(*actions, script="rolling-update", specification="surge", deployments=None, replica_sets=None):
        shipped = scripts[script]()
        changes = zip((deployments, replica_sets), shipped.controllers, strict=True)
        controllers = [change(controller) if change else controller for change, controller in changes]
        changed = shipped._replace(rules=(), actions=[*actions, Converge(1)], controllers=controllers)
        monkeypatch.setitem(SCRIPTS, script, lambda: changed)
        model = load_model_factory("scripted")(script=script)
        exploration = Exploration(model, Limits())
        exploration.run()
        refined = refine(find_refinement_map(specification, model), model, exploration.taken_steps())
        return [each.why.reason for each in refined.refused]

    return find


def label_a_pod(history):
    return patch(PODS, history.objects.all("pods")[0]["metadata"]["name"], metadata={"labels": {"wakes": "its-owner"}})


def ignore_replica_sets(controller):
    watches = [each._replace(keys=no_keys) if each.resource == REPLICA_SETS else each for each in controller.watches]
    return controller._replace(watches=watches)


def bypass_cache(controller):
    def reconcile(view, *arguments):
        fresh = View()
        fresh.restore(view.export())
        for stored in (yield get(REPLICA_SETS.everywhere)).body["items"]:
            fresh.put(REPLICA_SETS, key_of(stored), {"apiVersion": "apps/v1", "kind": "ReplicaSet"} | stored)
        return (yield from controller.reconcile(fresh, *arguments))

    return controller._replace(reconcile=reconcile)


def test_a_deployment_controller_that_ignores_the_events_of_replica_sets_loses_a_wake_up(reasons):
    assert reasons(UPDATE) == []
    assert "finish.nothing_to_do" in reasons(UPDATE, deployments=ignore_replica_sets)


def test_a_deployment_controller_that_does_not_retry_loses_a_wake_up(reasons):
    actions = Fail("PUT", "replicasets"), scale(DEPLOYMENTS, 4)
    assert reasons(*actions) == []
    assert "finish.nothing_to_do" in reasons(*actions, deployments=lambda its: its._replace(retries=Retries(attempts=0)))


def test_the_release_gives_a_slot_twice_if_the_template_changes_again_before_its_cache_has_the_first_replica_set(reasons):
    again = new_image(DEPLOYMENTS, "app:3")
    assert reasons(UPDATE, again) == []
    assert "grow.own_write_is_observed" in reasons(Delay(["replicasets"]), UPDATE, again)


@pytest.mark.parametrize(
    ("specification", "reason"), [("surge", "create_pod.too_few_pods"), ("rolling_update", "create.too_few_pods")]
)
def test_a_replica_set_that_acts_on_a_size_that_it_has_not_cached_is_rejected(reasons, specification, reason):
    actions = Delay(["replicasets"]), scale(DEPLOYMENTS, 3), Decide(label_a_pod)
    where = {"script": "recreation", "specification": specification}
    assert reasons(*actions, **where) == []
    assert reason in reasons(*actions, **where, replica_sets=bypass_cache)
