"""A resync that is tried out finds lost wake-ups and dropped requeues, and allows only the gaps of the release."""

from importlib import import_module

import pytest

from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.rules import resyncs
from kubeproof.conformance.systems.kubernetes.rules.readiness import endpoints_are_ready_pods
from kubeproof.conformance.systems.kubernetes.scripted.execution import CRASH, Execution
from kubeproof.conformance.systems.kubernetes.scripted.objects import HOLD, WEB, owner, report
from kubeproof.conformance.systems.kubernetes.scripted.script import Converge, Delay, create, delete, patch
from kubeproof.conformance.systems.kubernetes.scripted.scripts import SCRIPTS
from kubeproof.conformance.systems.kubernetes.scripted.scripts.readiness import create_pod_at
from kubeproof.conformance.systems.kubernetes.scripted.watches import EXPIRE
from kubeproof.impl.client.controller import no_keys
from kubeproof.impl.client.requests import CONFIG_MAPS, ENDPOINTS, NODES, PODS, SECRETS, SERVICES
from kubeproof.impl.controllers.bugs import Bugs
from kubeproof.impl.controllers.endpoint_slice import endpoint_slices
from kubeproof.impl.controllers.options import DEFAULT
from kubeproof.impl.release import Release
from kubeproof.impl.scheduler.queue import SchedulingQueue

RULE = resyncs.resync_changes_nothing
PUBLISH = patch(SERVICES, "web", spec={"publishNotReadyAddresses": True})
END_UNREADY = report("p", "False"), report("p", "False", "Failed")


def run(script):
    return Execution(script, Execution(script)).steps


def find(script):
    """Return what the rule alone says about a script, or ""."""
    return run(script._replace(rules=[RULE], hazards=()))[-1].violation


def without_events(name, resource):
    script = SCRIPTS[name]()
    first, *others = script.controllers
    watches = [watched._replace(keys=no_keys) if watched.resource == resource else watched for watched in first.watches]
    return script._replace(controllers=[first._replace(watches=watches), *others])


def with_timers(name, change):
    script = SCRIPTS[name]()
    *others, last = script.controllers

    def reconcile(*arguments):
        result = yield from last.reconcile(*arguments)
        return result._replace(after_s=change(result.after_s)) if result and result.after_s else result

    return script._replace(controllers=[*others, last._replace(reconcile=reconcile)])


def test_a_lost_wake_up_names_the_controller_and_its_write():
    assert find(without_events("budget", PODS)) == (
        "expected no change, got one: disruption-controller updates the status of PodDisruptionBudget web "
        "(currentHealthy: 4 -> 3, disruptionsAllowed: 2 -> 1)"
    )


@pytest.mark.parametrize("change", [lambda _: None, lambda seconds: seconds + 10], ids=["dropped", "late"])
def test_a_wrong_requeue_is_found_before_its_deadline(change):
    found = find(with_timers("failing-job", change))
    assert "s later: ttl-after-finished-controller deletes Job web" in found


def test_a_lost_wake_up_that_only_sets_a_timer_is_found():
    assert "node-controller" in find(without_events("taints", NODES))


def test_a_pod_that_the_scheduler_does_not_retry_is_found(monkeypatch):
    monkeypatch.setattr(SchedulingQueue, "retry_after", lambda *_: None)
    assert "kube-scheduler sends POST /api/v1/namespaces/default/pods/" in find(SCRIPTS["resources"]())


def test_the_nomination_of_a_terminating_pod_hides_no_lost_retry(monkeypatch):
    retry_after = SchedulingQueue.retry_after

    def unless_a_pod_goes(queue, change, *arguments):
        if change.new:
            retry_after(queue, change, *arguments)

    monkeypatch.setattr(SchedulingQueue, "retry_after", unless_a_pod_goes)
    assert find(SCRIPTS["unblocked-rivals"]()).endswith("/pods/first/binding")


@pytest.mark.parametrize("name", ["failing-job", "balancers", "kubelet", "resources"])
def test_a_resync_that_holds_leaves_the_execution_as_it_is(name):
    script = SCRIPTS[name]()
    checked, unchecked = run(script), run(script._replace(rules=()))
    assert [(step.what, step.time) for step in checked] == [(step.what, step.time) for step in unchecked]
    assert RULE.id in checked[-1].kept


@pytest.mark.parametrize(
    ("name", "actor"),
    [
        ("budget-of-deployment", "disruption-controller"),
        ("daemon-set", "daemon-set-controller"),
        ("stale-claim", "statefulset-controller"),
        ("revision-collision", "statefulset-controller"),
    ],
)
def test_a_gap_of_the_release_occurs_and_is_allowed(name, actor, monkeypatch):
    assert find(SCRIPTS[name]()) == ""
    monkeypatch.delitem(resyncs.RELEASED_GAPS, actor)
    assert actor in find(SCRIPTS[name]())


@pytest.mark.parametrize(
    ("deleted", "before", "after", "is_allowed"),
    [("a", 1, 0, True), ("b", 1, 0, False), ("a", 0, 1, False), ("a", 2, 0, False)],
)
def test_a_deleted_node_excuses_only_the_count_of_its_own_misscheduled_pod(deleted, before, after, is_allowed):
    metadata = {"name": "web", "namespace": "default", "uid": "set"}
    owned = metadata | {"uid": "pod", "ownerReferences": [{"kind": "DaemonSet", "name": "web", "uid": "set", "controller": True}]}
    node = {"metadata": {"name": deleted, "uid": "node"}}
    history = History()
    history.start_from([("nodes", node), ("pods", {"metadata": owned, "spec": {"nodeName": "a"}})])
    history.add(Write("user", "nodes", node, None))
    old, new = ({"metadata": metadata, "status": {"numberMisscheduled": count}} for count in (before, after))
    actor = "daemon-set-controller"
    assert resyncs.RELEASED_GAPS[actor](Write(actor, "daemonsets", old, new), history) == is_allowed


def test_a_dependent_that_precedes_the_foreground_deletion_of_its_owner_is_owed_a_wake_up():
    script = SCRIPTS["propagation"]()
    [collector] = script.controllers

    def forget_dependents(watched):
        def list_keys(view, change):
            return [item for item in watched.keys(view, change) if item.key.name != "quick"]

        return watched._replace(keys=list_keys)

    forgetful = collector._replace(watches=[*map(forget_dependents, collector.watches)])
    assert "generic-garbage-collector deletes ConfigMap quick" in find(script._replace(controllers=[forgetful]))


@pytest.mark.parametrize("is_delayed", [False, True])
def test_a_dependent_that_is_observed_after_that_deletion_is_not(is_delayed, monkeypatch):
    late = create(CONFIG_MAPS, "late", metadata={"ownerReferences": [owner(SECRETS, "Secret", "front")]})
    deletion = delete(SECRETS, "front", propagationPolicy="Foreground")
    actions = [Delay(["configmaps"]), late, deletion, Converge(1)] if is_delayed else [deletion, late]
    script = SCRIPTS["propagation"]()._replace(actions=actions)
    assert find(script) == ""
    monkeypatch.delitem(resyncs.RELEASED_GAPS, "generic-garbage-collector")
    assert "generic-garbage-collector deletes ConfigMap late" in find(script)


@pytest.mark.parametrize("blocks", [False, True])
def test_a_late_dependent_that_blocks_is_owed_a_wake_up_when_another_one_goes(blocks, monkeypatch):
    reference = owner(SECRETS, "Secret", "front", blockOwnerDeletion=blocks)
    actions = [
        create(CONFIG_MAPS, "slower", metadata={"ownerReferences": [reference | {"blockOwnerDeletion": True}], **HOLD}),
        delete(SECRETS, "front", propagationPolicy="Foreground"),
        create(CONFIG_MAPS, "late", metadata={"ownerReferences": [reference]}),
        patch(CONFIG_MAPS, "slow", metadata={"finalizers": None}),
    ]
    script = SCRIPTS["propagation"]()._replace(actions=actions)
    assert find(script) == ""
    monkeypatch.setattr(import_module("kubeproof.impl.controllers.garbage_collector"), "_list_blockers", lambda *_: [])
    assert ("deletes ConfigMap late" in find(script)) == blocks


@pytest.mark.parametrize("actor", ["endpoint-controller", "endpointslice-controller"])
def test_the_end_of_an_unready_pod_wakes_no_service(actor, monkeypatch):
    script = SCRIPTS["endpoints"]()._replace(actions=[report("p", "False"), report("p", "False", "Failed")])
    assert find(script) == ""
    monkeypatch.delitem(resyncs.RELEASED_GAPS, actor)
    assert f"{actor} updates" in find(script)


@pytest.mark.parametrize(("was_ready", "violated"), [("False", set()), ("True", {"endpoints_are_ready_pods"})])
def test_a_service_that_publishes_unready_pods_may_keep_only_one_that_ends_unready(was_ready, violated):
    actions = [report("p", was_ready), PUBLISH, report("p", "False", "Failed"), Converge(1)]
    script = without_events("endpoints", PODS)._replace(rules=[endpoints_are_ready_pods], actions=actions)
    assert run(script)[-1].violated == violated


def test_a_later_change_of_a_service_must_withdraw_an_ended_pod():
    annotate = patch(SERVICES, "web", metadata={"annotations": {"a": "b"}})
    assert "-controller updates Endpoint" in find(
        without_events("endpoints", SERVICES)._replace(actions=[*END_UNREADY, annotate])
    )


def test_a_service_must_not_start_to_publish_a_pod_that_has_ended():
    script = SCRIPTS["endpoints"]()._replace(rules=[endpoints_are_ready_pods], actions=[*END_UNREADY, PUBLISH, Converge(1)])
    assert not run(script)[-1].violated
    faulty = endpoint_slices(DEFAULT, bugs=Bugs(ended_pods_published=True))
    controllers = [faulty if controller.name == faulty.name else controller for controller in script.controllers]
    assert run(script._replace(controllers=controllers))[-1].violated == {"endpoints_are_ready_pods"}


def test_any_later_sync_of_a_service_must_withdraw_an_ended_pod():
    actions = [PUBLISH, *END_UNREADY, report("q", "False"), Converge(1)]
    script = SCRIPTS["endpoints"]()._replace(actions=actions)
    assert not run(script)[-1].violated
    faulty = endpoint_slices(DEFAULT, bugs=Bugs(ended_pods_published=True))
    controllers = [faulty if controller.name == faulty.name else controller for controller in script.controllers]
    assert run(script._replace(controllers=controllers))[-1].violated == {"endpoints_are_ready_pods"}


def test_a_sync_of_endpoints_is_none_of_slices():
    actions = [PUBLISH, *END_UNREADY, delete(ENDPOINTS, "web"), Converge(1)]
    assert not run(SCRIPTS["endpoints"]()._replace(actions=actions))[-1].violated


def find_under_faults(script, kind):
    """Return what the rules say in all executions with one fault of a kind."""
    setup = Execution(script)
    faults = [fault for offers in Execution(script, setup, [kind]).offers.values() for fault in offers]
    return "".join(Execution(script, setup, [kind], [fault]).steps[-1].violation for fault in faults)


@pytest.mark.parametrize(("kind", "actor"), [(CRASH, "endpointslice-controller"), (EXPIRE, "endpointslicemirroring-controller")])
def test_the_deletion_of_an_unwritten_or_uncached_slice_wakes_no_service(kind, actor, monkeypatch):
    script = SCRIPTS["woken-endpoints"]()
    assert find_under_faults(script, kind) == ""
    monkeypatch.delitem(resyncs.RELEASED_GAPS, actor)
    assert f"{actor} creates EndpointSlice" in find_under_faults(script, kind)


@pytest.mark.parametrize("actor", resyncs.SLICE_CONTROLLERS)
def test_the_deletion_of_any_other_slice_must_wake_its_service(actor):
    script = SCRIPTS["woken-endpoints"]()
    deaf = [
        controller._replace(ignores=lambda change, _: change.new is None) if controller.name == actor else controller
        for controller in script.controllers
    ]
    assert f"{actor} creates EndpointSlice" in find(script._replace(controllers=deaf))


@pytest.mark.parametrize(
    "actions",
    [
        [Delay(["pods"]), *END_UNREADY[1:], PUBLISH],
        [PUBLISH, Delay(["pods"], EXPIRE), report("p"), *END_UNREADY[1:]],
    ],
    ids=["delayed", "merged with the readiness"],
)
def test_a_faulty_watch_may_hide_the_end_of_a_pod(actions):
    script = SCRIPTS["endpoints"]()._replace(actions=[report("p", "False"), *actions, Converge(1)])
    last = run(script)[-1]
    assert not last.violated
    assert "10.0.0.1" in str(last.objects.get("endpoints", "web", "default")["subsets"])


def test_a_new_pod_may_have_the_address_of_one_that_lingers():
    actions = [PUBLISH, report("p", "False"), create_pod_at("r", WEB, "10.0.0.1"), report("p", "False", "Failed"), Converge(1)]
    assert not run(SCRIPTS["endpoints"]()._replace(actions=actions))[-1].violated


def test_the_end_of_a_ready_pod_must_wake_its_service():
    script = without_events("endpoints", PODS)._replace(actions=[report("p", "False", "Failed")])
    assert "-controller updates Endpoint" in find(script)


def test_the_fix_of_stale_claims_needs_no_gap(monkeypatch):
    monkeypatch.delitem(resyncs.RELEASED_GAPS, "statefulset-controller")
    assert find(SCRIPTS["stale-claim"]().fixed) == ""


def test_a_release_owes_a_terminating_pod_no_second_eviction():
    script = SCRIPTS["outage"]()._replace(release=Release.V1_34)
    steps = Execution(script, Execution(script)).steps
    assert not any("resync_changes_nothing" in step.violated for step in steps)
    assert any("resync_changes_nothing" in step.kept for step in steps)
