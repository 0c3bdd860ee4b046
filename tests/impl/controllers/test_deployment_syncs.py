"""Single syncs of a Deployment (pkg/controller/deployment)."""

import pytest

from kubeproof.impl.apiserver.registry.deployment import ROLLBACK
from kubeproof.impl.client.view import Key
from kubeproof.impl.controllers.deployment import DEPLOYMENT
from kubeproof.impl.controllers.deployment_revisions import HISTORY, MAXIMUM, REVISION
from kubeproof.impl.controllers.events import with_events
from kubeproof.impl.controllers.rollout import DESIRED, rollout_of
from kubeproof.impl.controllers.template_hash import template_hash
from kubeproof.impl.release import Release
from tests.impl.syncs import (
    DELETED,
    KEY,
    SELECTOR,
    TEMPLATE,
    TERMINATING_NAMESPACE,
    ago,
    edit,
    holds,
    list_keys,
    make,
    make_pod,
    owned_by,
    sync,
)

STRATEGY = {"type": "RollingUpdate", "rollingUpdate": {"maxSurge": 2, "maxUnavailable": 2}}
SPEC = {"replicas": 10, "selector": SELECTOR, "template": TEMPLATE, "revisionHistoryLimit": 10, "progressDeadlineSeconds": 600}
WEB = make("Deployment", spec=SPEC | {"strategy": STRATEGY})
RECREATED = make("Deployment", spec=SPEC | {"strategy": {"type": "Recreate"}})
PAUSED = edit(WEB, spec={"paused": True})
COMPLETE = {"observedGeneration": 1, "replicas": 10, "updatedReplicas": 10, "availableReplicas": 10}


def make_set(name, size, available=None, **fields):
    """Return the ReplicaSet `older`, `old` or `new`, which has the Deployment's template."""
    revision = ("older", "old", "new").index(name) + 1
    annotations = {REVISION: str(revision), DESIRED: "10", MAXIMUM: "12"}
    metadata = owned_by(WEB) | TEMPLATE["metadata"] | {"annotations": annotations, "creationTimestamp": ago(100 - revision)}
    template = TEMPLATE if name == "new" else edit(TEMPLATE, spec={"hostname": name})
    status = {"replicas": size, "availableReplicas": size if available is None else available, "observedGeneration": 1}
    return edit(
        make("ReplicaSet", name, metadata=metadata, spec={"replicas": size, "template": template}, status=status), **fields
    )


def read_sizes(done):
    sizes = {body["metadata"]["name"]: body["spec"]["replicas"] for body in done.select("PUT replicasets")}
    for body in done.select("POST"):
        sizes["created"] = body["spec"]["replicas"]
    return sizes


def scale(deployment, replicas):
    return edit(deployment, spec={"replicas": replicas})


@pytest.mark.parametrize(
    ("deployment", "sets", "sizes"),
    [
        (WEB, [("old", 10)], {"created": 2, "old": 8}),
        (WEB, [("old", 8), ("new", 2)], {"new": 4}),
        (WEB, [("old", 8), ("new", 4, 0)], {}),
        (WEB, [("old", 8, 5), ("new", 4, 0)], {}),
        (WEB, [("old", 8), ("new", 4, 3)], {"old": 5}),
        (WEB, [("older", 2), ("old", 6), ("new", 4, 3)], {"older": 0, "old": 5}),
        (WEB, [("older", 4, 2), ("old", 4, 0), ("new", 4, 3)], {"older": 2, "old": 3}),
        (WEB, [("old", 8, 9), ("new", 4)], {}),
        (WEB, [("new", 11)], {"new": 10}),
        (RECREATED, [("old", 10)], {"old": 0}),
        (RECREATED, [("old", 0)], {"created": 10}),
        (RECREATED, [("old", 0), ("new", 0)], {"new": 10}),
        (scale(RECREATED, 20), [("old", 5), ("new", 5)], {}),
        (scale(WEB, 22), [("old", 8), ("new", 4)], {"old": 16, "new": 8}),
        (scale(WEB, 11), [("old", 6), ("new", 6)], {"old": 6, "new": 7}),
        (scale(WEB, 9), [("old", 6), ("new", 6)], {"old": 5, "new": 6}),
        (scale(WEB, 0), [("old", 8), ("new", 4)], {"old": 0, "new": 0}),
        (scale(WEB, 5), [("old", 10), ("new", 0)], {"old": 5}),
        (PAUSED, [("older", 0), ("old", 0)], {"old": 10}),
        (PAUSED, [("old", 2), ("new", 10)], {"old": 0}),
        (PAUSED, [("old", 2), ("new", 10, 9)], {}),
        (edit(WEB, metadata=DELETED), [("old", 10)], {}),
    ],
)
def test_the_next_sizes(deployment, sets, sizes):
    assert read_sizes(sync(DEPLOYMENT, deployment, *[make_set(*given) for given in sets])) == sizes


@pytest.mark.parametrize(
    ("strategy", "replicas", "limits"),
    [
        ({"type": "Recreate", "rollingUpdate": None}, 10, (0, 0)),
        ({"rollingUpdate": {"maxSurge": "25%", "maxUnavailable": "25%"}}, 10, (3, 2)),
        ({"rollingUpdate": {"maxSurge": 0, "maxUnavailable": "1%"}}, 10, (0, 1)),
        ({}, 1, (2, 1)),
    ],
)
def test_the_limits_of_a_strategy(strategy, replicas, limits):
    rollout = rollout_of(edit(WEB, spec={"strategy": strategy, "replicas": replicas}), [])
    assert (rollout.max_surge, rollout.max_unavailable) == limits


@pytest.mark.parametrize(("reported", "state", "sizes"), [(0, "failed", {"created": 10}), (0, "deleted", {}), (1, "failed", {})])
def test_a_recreation_waits_for_all_old_pods(reported, state, sizes):
    old = make_set("old", 0, status={"replicas": reported})
    pods = [make_pod("a", state, old), make_pod("b", "succeeded", old)]
    assert read_sizes(sync(DEPLOYMENT, RECREATED, make_set("older", 0), old, *pods)) == sizes


@pytest.mark.parametrize(
    ("deployment", "state", "keys"), [(RECREATED, "failed", [KEY]), (RECREATED, "ready", []), (WEB, "failed", [])]
)
def test_only_the_end_of_a_pod_queues_a_recreation(deployment, state, keys):
    old = make_set("old", 0)
    assert list_keys(DEPLOYMENT, None, make_pod("a", state, old), deployment, old) == keys


@pytest.mark.parametrize("deployment", [WEB, RECREATED, PAUSED])
@pytest.mark.parametrize(
    ("older", "deleted"),
    [({}, ["older"]), ({"metadata": {"generation": 2}}, []), ({"metadata": DELETED}, []), ({"status": {"replicas": 1}}, [])],
)
def test_only_an_empty_revision_beyond_the_limit_is_deleted(deployment, older, deleted):
    sets = [make_set("older", 0, **older), make_set("old", 0), make_set("new", 10)]
    done = sync(DEPLOYMENT, edit(deployment, spec={"revisionHistoryLimit": 1}, status=COMPLETE), *sets)
    assert done.list_names("DELETE replicasets/") == deleted


@pytest.mark.parametrize(("history", "longer"), [("", "1"), ("0", "0,1"), ("0," * 999 + "0", "0," * 999 + "1")], ids=len)
def test_a_returning_template_gets_the_next_revision_and_the_present_settings(history, longer):
    new = make_set("new", 0, metadata={"annotations": {REVISION: "1", HISTORY: history}})
    written = sync(DEPLOYMENT, edit(WEB, spec={"minReadySeconds": 5}), make_set("old", 10), new).bodies[0]
    annotations = written["metadata"]["annotations"]
    assert (annotations[REVISION], annotations[HISTORY], written["spec"]["minReadySeconds"]) == ("3", longer, 5)


@pytest.mark.parametrize(("code", "reason"), [(400, "ReplicaSetCreateError"), (409, None), (TERMINATING_NAMESPACE, None)])
def test_a_failed_creation_is_reported_and_retried(code, reason):
    done = sync(with_events(DEPLOYMENT), WEB, fails={"POST": code})
    assert (done.conditions.get("Progressing"), done.reasons, done.has_failed) == (reason, [reason] if reason else [], True)


@pytest.mark.parametrize(("name", "owner"), [("old", WEB), ("new", make("Deployment", "other"))])
def test_a_name_that_is_taken_is_a_collision(name, owner):
    taken = make_set(name, 0, metadata=owned_by(owner) | {"name": f"web-{template_hash(TEMPLATE, None)}"})
    assert sync(DEPLOYMENT, WEB, taken, fails={"POST": 409}).status["collisionCount"] == 1


def test_the_name_of_a_replica_set_is_shortened():
    [created] = sync(DEPLOYMENT, edit(WEB, metadata={"name": "a" * 253}), key=Key("default", "a" * 253)).select("POST")
    assert len(created["metadata"]["name"]) == 253


def test_a_rollback_first_records_the_present_template():
    done = sync(DEPLOYMENT, edit(WEB, metadata={"annotations": {ROLLBACK: "0"}}), make_set("old", 10))
    assert (read_sizes(done), done.bodies[-1]["spec"]["template"]["spec"]["hostname"]) == ({"created": 2}, "old")


def stall(since_s, reason="ReplicaSetUpdated", **counts):
    status = {"replicas": 12, "updatedReplicas": 4, "availableReplicas": 8} | counts
    return edit(WEB, status=status | holds("Progressing", since_s=900, reason=reason, lastUpdateTime=ago(since_s)))


STALLED = (make_set("old", 8), make_set("new", 4, 0))


@pytest.mark.parametrize(
    ("deployment", "reason", "after_s"),
    [
        (stall(100), "ReplicaSetUpdated", 501),
        (stall(600), "ReplicaSetUpdated", 1),
        (stall(601), "ProgressDeadlineExceeded", None),
        (stall(601, replicas=13), "ReplicaSetUpdated", 601),
        (stall(601, availableReplicas=7), "ReplicaSetUpdated", 601),
        (stall(601, "NewReplicaSetAvailable"), "NewReplicaSetAvailable", None),
        (stall(601, "DeploymentPaused"), "DeploymentResumed", 601),
        (edit(stall(601), spec={"paused": True}), "DeploymentPaused", None),
        (edit(stall(601, "ProgressDeadlineExceeded"), spec={"paused": True}), "ProgressDeadlineExceeded", None),
        (edit(stall(601), status={"conditions": None}), "FoundNewReplicaSet", 601),
        (edit(stall(601), spec={"progressDeadlineSeconds": 2**31 - 1}), None, None),
        (edit(PAUSED, spec={"progressDeadlineSeconds": 2**31 - 1}), None, None),
    ],
)
def test_progress_starts_the_deadline_anew(deployment, reason, after_s):
    done = sync(DEPLOYMENT, deployment, *STALLED)
    assert (done.conditions.get("Progressing"), done.after_s) == (reason, after_s)
    assert (done.conditions["Available"], done.status["unavailableReplicas"]) == ("MinimumReplicasAvailable", 4)


def test_progress_is_no_transition():
    assert sync(DEPLOYMENT, stall(100, replicas=13), *STALLED).status["conditions"][-1]["lastTransitionTime"] == ago(900)


def test_a_pod_that_recovers_after_a_rollout_is_no_progress():
    done = sync(DEPLOYMENT, stall(601, "NewReplicaSetAvailable"), make_set("new", 10, 9), release=Release.V1_34)
    assert done.conditions["Progressing"] == "NewReplicaSetAvailable"
    assert "terminatingReplicas" not in done.status


@pytest.mark.parametrize("shown", ["FailedCreate", "FailedDelete"])
def test_the_failure_of_a_replica_set_is_copied_once(shown):
    failing = make_set("new", 10, status=holds("ReplicaFailure", reason="FailedCreate"))
    done = sync(DEPLOYMENT, edit(WEB, status=holds("ReplicaFailure", since_s=90, reason=shown)), failing)
    [failure] = [condition for condition in done.status["conditions"] if condition["type"] == "ReplicaFailure"]
    assert (failure["reason"], failure["lastTransitionTime"]) == ("FailedCreate", ago(90))


def test_conditions_without_a_reason_or_a_time_are_infinitely_old():
    bare = [{"type": type_, "status": "False"} for type_ in ("Available", "Progressing")]
    stuck = make_set("new", 10, available=0, status={"conditions": [{"type": "ReplicaFailure", "status": "True"}]})
    done = sync(DEPLOYMENT, edit(WEB, status={"replicas": 10, "updatedReplicas": 10, "conditions": bare}), stuck)
    reasons = {"Available": "MinimumReplicasUnavailable", "Progressing": "ProgressDeadlineExceeded", "ReplicaFailure": None}
    assert done.conditions == reasons
