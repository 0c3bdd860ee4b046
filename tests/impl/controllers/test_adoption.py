"""Adoption and release, as by the ControllerRefManager of pkg/controller."""

import pytest

from kubeproof.impl.client.controller import Controller, Next
from kubeproof.impl.client.requests import JOBS, PODS
from kubeproof.impl.controllers.adoption import claim
from kubeproof.impl.controllers.bugs import AS_RELEASED
from kubeproof.impl.controllers.daemon_set import DAEMON_SET
from kubeproof.impl.controllers.job import JOB
from kubeproof.impl.controllers.job_pods import FINALIZER
from kubeproof.impl.controllers.replica_set import replica_set
from kubeproof.impl.controllers.stateful_set import stateful_set
from tests.impl.syncs import (
    DELETED,
    KEY,
    SELECTOR,
    edit,
    list_keys,
    make,
    make_pod,
    sync,
)

OWNER = make("Job", spec={"selector": SELECTOR})
OTHER = {"labels": {"app": "other"}}
ORPHAN, OWN = make_pod("a"), make_pod("a", owner=OWNER)
STRAY = edit(OWN, metadata=OTHER)
ADOPTION = ["GET jobs/web", "PATCH pods/a"]


def claim_pods(view, _memory, key, _now):
    return Next((yield from claim(view.get(JOBS, key), JOBS, PODS, view.all(PODS), finalizer=FINALIZER)))


CLAIMER = Controller("claimer", (), claim_pods)


@pytest.mark.parametrize(
    ("cached", "requests", "claimed"),
    [
        ([OWNER, OWN], [], 1),
        ([OWNER, ORPHAN, make_pod("b")], [*ADOPTION, "PATCH pods/b"], 2),
        ([OWNER, STRAY], ["PATCH pods/a"], 0),
        ([OWNER, edit(STRAY, metadata=DELETED)], ["PATCH pods/a"], 0),
        ([OWNER, edit(ORPHAN, metadata=OTHER)], [], 0),
        ([OWNER, edit(ORPHAN, metadata=DELETED)], [], 0),
        ([edit(OWNER, metadata=DELETED), ORPHAN], [], 0),
    ],
)
def test_an_owner_has_the_pods_that_it_selects(cached, requests, claimed):
    done = sync(CLAIMER, *cached)
    assert (done.requests, len(done.memory)) == (requests, claimed)


@pytest.mark.parametrize("metadata", [DELETED, {"uid": "successor"}])
def test_an_owner_that_only_the_cache_still_has_adopts_nothing(metadata):
    done = sync(CLAIMER, OWNER, ORPHAN, stored=[edit(OWNER, metadata=metadata)])
    assert (done.writes, done.has_failed) == ([], True)


@pytest.mark.parametrize(
    ("pod", "code", "claimed"), [(ORPHAN, 404, []), (ORPHAN, 422, None), (STRAY, 422, []), (STRAY, 400, None)]
)
def test_only_the_deletion_of_a_pod_excuses_a_failed_patch(pod, code, claimed):
    assert sync(CLAIMER, OWNER, pod, fails={"PATCH": code}).memory == claimed


@pytest.mark.parametrize("finalizers", [[], [FINALIZER]])
def test_the_finalizer_comes_and_goes_with_the_owner(finalizers):
    [adopted] = sync(CLAIMER, OWNER, edit(ORPHAN, metadata={"finalizers": finalizers})).memory
    [release] = sync(CLAIMER, OWNER, STRAY).bodies
    assert adopted["metadata"]["finalizers"] == release["metadata"]["$deleteFromPrimitiveList/finalizers"] == [FINALIZER]


@pytest.mark.parametrize(
    ("old", "new", "keys"),
    [
        (None, ORPHAN, [KEY]),
        (ORPHAN, ORPHAN, []),
        (ORPHAN, None, []),
        (edit(ORPHAN, metadata=OTHER), ORPHAN, [KEY]),
        (make_pod("a", owner=make("DaemonSet")), ORPHAN, [KEY]),
        (None, make_pod("a", owner=make("DaemonSet")), []),
        (OWN, None, [KEY]),
    ],
)
def test_an_orphan_queues_the_owners_that_may_adopt_it_now(old, new, keys):
    assert list_keys(JOB, old, new, OWNER) == keys


def test_a_change_of_the_controller_queues_the_former_and_the_present_one():
    other = make("Job", "other", spec={"selector": SELECTOR})
    assert list_keys(JOB, OWN, make_pod("a", owner=other), OWNER, other) == [KEY, KEY._replace(name="other")]


@pytest.mark.parametrize(
    ("controller", "kind", "labels", "keys"),
    [
        (JOB, "Job", OTHER, []),
        (DAEMON_SET, "DaemonSet", OTHER, []),
        (replica_set(AS_RELEASED), "ReplicaSet", {}, []),
        (replica_set(AS_RELEASED), "ReplicaSet", OTHER, [KEY]),
        (stateful_set(AS_RELEASED), "StatefulSet", {}, [KEY]),
    ],
)
def test_which_former_controllers_a_terminating_pod_queues(controller, kind, labels, keys):
    owner = make(kind, spec={"selector": SELECTOR})
    old = make_pod("web-0", owner=owner, metadata=DELETED)
    assert list_keys(controller, old, edit(old, metadata={"ownerReferences": None} | labels), owner) == keys
    assert list_keys(controller, old, edit(old, metadata=OTHER), owner) == [KEY]
