"""Explored steps are steps of the specifications, whose invariants hold in all states that are reached.

`kubeproof bugs` checks that the steps of documented bugs are rejected.
"""

from contextlib import suppress
from functools import partial

import pytest

from kubeproof.conformance.catalogue import load_mappings, load_model_factory
from kubeproof.conformance.explore.explorer import Broken, Exploration
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios.refine import refine
from kubeproof.conformance.systems.kubernetes.model import objects
from kubeproof.conformance.systems.kubernetes.model.clusters import scheduler
from kubeproof.impl.apiserver import reads
from kubeproof.impl.cloud import balancers, node_lifecycle
from kubeproof.impl.cloud.calls import GetLoadBalancer, InstanceExists
from kubeproof.impl.controllers import deployment
from kubeproof.impl.scheduler.plugins import requests
from tests.conformance.refinement.inductive import hold_in_every_state
from tests.conformance.systems.kubernetes.failover_model.searches import explore_unchecked, find_rejections
from tests.sampling import sample_first

FIXES = {"failed-ordinal": "deletes_with_uid"}
"""The released controller deletes by name, so `stateful_set` checks the UID only with this fix."""
WITH_HISTORY = {"replica_set": 130, "nodes": 515, "ownership": 22, "scheduling": 40}
"""These specifications remember what the model forgets, such as when a renewal has reached the cache, and so have more states."""


@pytest.mark.parametrize(
    ("specification", "cluster", "actions"),
    sample_first(
        [
            ("admission", "failed-creation", {"fail", "release"}),
            ("api", "created-again", {"create", "delete", "delete_by_name"}),
            ("admission", "quota", {"admit", "read_record", "reserve", "write"}),
            ("admission", "deleted-namespace", {"terminate", "observe"}),
            ("availability", "rolling-update", {"become_available", "shrink", "delete"}),
            ("cloud", "load-balancer", {"add_finalizer", "request_balancer", "delete_balancer", "remove_finalizer"}),
            ("cloud", "renewed-instance", {"register", "look_up", "delete_node", "delete_node_by_hand"}),
            ("kubelets", "ended-pod", {"bind", "delete", "confirm", "observe", "run", "stop"}),
            ("nodes", "renewed-lease", {"renew", "observe", "time_passes", "evict"}),
            ("replica_set", "replica-set-crash", {"create", "apply_creation"}),
            ("ownership", "late-collector", {"delete", "get", "look_up", "collect"}),
            ("stateful_set", "failed-ordinal", {"create", "fail", "condemn", "delete", "remove"}),
            ("scheduling", "deleted-pod", {"assume", "bind", "forget"}),
        ]
    ),
)
def test_explored_steps_refine_the_specification(specification, cluster, actions):
    model = load_model_factory("control-plane")(cluster=cluster, fixes=FIXES.get(cluster, ""))
    mapping = next(load_mappings(specification))
    exploration = Exploration(model, Limits())
    exploration.run()
    taken = tuple(exploration.taken_steps())
    found = refine(mapping, model, taken)
    assert [str(each.why) for each in found.refused] == []
    assert actions <= {name for name, times in found.actions.items() if times}
    states = WITH_HISTORY.get(specification, exploration.statistics.distinct)
    assert hold_in_every_state(mapping, model, taken).states == states


@pytest.mark.parametrize(
    ("specification", "cluster", "bug", "guard"),
    [
        ("kubelets", "ended-pod", "pods_deleted_by_name", "confirm.containers_have_stopped"),
        ("stateful_set", "failed-ordinal", "uid_of_deletion_ignored", "delete.uid_precondition"),
    ],
)
def test_steps_of_bugs_without_a_scenario_are_rejected(specification, cluster, bug, guard):
    model = load_model_factory("control-plane")(cluster=cluster, bugs=[bug], fixes=FIXES.get(cluster, ""))
    mapping = next(load_mappings(specification))
    exploration = Exploration(model, Limits())
    with suppress(Broken):
        exploration.run()
    found = refine(mapping, model, exploration.taken_steps())
    assert {each.why.reason for each in found.refused} == {guard}


@pytest.mark.parametrize(("mistake", "reasons"), [({}, set()), ({"resourceVersion": "99"}, {"initial_event.cached"})])
def test_an_initial_event_is_rejected_unless_its_version_was_written(monkeypatch, mistake, reasons):
    event = reads.Event
    monkeypatch.setattr(reads, "Event", lambda type_, item: event(type_, item | {"metadata": item["metadata"] | mistake}))
    model = load_model_factory("control-plane")(cluster="unknown-binding")
    assert find_rejections("api", explore_unchecked(model)) == reasons


def find_reasons(specification, cluster):
    model = load_model_factory("control-plane")(cluster=cluster)
    exploration = Exploration(model, Limits())
    with suppress(Broken):
        exploration.run()
    return {each.why.reason for each in refine(next(load_mappings(specification)), model, exploration.taken_steps()).refused}


def test_the_deletion_of_a_node_is_rejected_if_the_cloud_has_its_instance(monkeypatch):
    assert find_reasons("cloud", "stopped-instance") == set()
    monkeypatch.setattr(node_lifecycle, "InstanceExists", lambda name, _provider_id: InstanceExists(name, "demo://other"))
    assert find_reasons("cloud", "stopped-instance") == {"look_up.not_found"}


def test_the_removal_of_a_finalizer_is_rejected_if_the_cloud_keeps_the_load_balancer(monkeypatch):
    assert find_reasons("cloud", "load-balancer") == set()
    monkeypatch.setattr(balancers, "GetLoadBalancer", lambda _name: GetLoadBalancer("default/other"))
    assert find_reasons("cloud", "load-balancer") == {"remove_finalizer.balancer_is_deleted"}


def test_a_pod_is_rejected_if_its_sidecar_lacks_a_resource_other_than_processors(monkeypatch):
    sidecar = {"name": "s", "image": "app", "restartPolicy": "Always", "resources": {"requests": {"memory": "1Gi"}}}
    status = {"allocatable": {"cpu": "9", "memory": "1Gi", "pods": "9"}, "conditions": objects.READY}
    monkeypatch.setattr(scheduler, "create_pod", partial(objects.create_pod, initContainers=[sidecar]))
    monkeypatch.setattr(scheduler, "create_node", partial(objects.create_node, status=status))
    assert find_reasons("scheduling", "two-profiles") == set()
    monkeypatch.setattr(requests, "_effective", lambda *_: {})
    assert find_reasons("scheduling", "two-profiles") == {"assume.fits"}


def test_a_deployment_that_takes_wanted_pods_for_available_ones_is_rejected(monkeypatch):
    monkeypatch.setattr(deployment, "available", deployment.size)
    model, mapping = load_model_factory("control-plane")(cluster="rolling-update"), next(load_mappings("availability"))
    exploration = Exploration(model, Limits())
    with pytest.raises(Broken, match="enough_are_available"):
        exploration.run()
    found = refine(mapping, model, exploration.taken_steps())
    assert {each.why.reason for each in found.refused} == {"shrink.more_than_needed"}
