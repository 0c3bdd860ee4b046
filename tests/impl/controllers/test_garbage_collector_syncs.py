"""Single steps of the garbage collector, whose cache may be stale and whose requests may fail."""

import pytest

from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.client.requests import PODS
from kubeproof.impl.controllers.bugs import NO_BUGS
from kubeproof.impl.controllers.garbage_collector import FOREGROUND, Bereft, Item, garbage_collector
from kubeproof.impl.release import Release
from tests.impl.syncs import (
    DELETED,
    KEY,
    edit,
    list_keys,
    make,
    make_pod,
    owned_by,
    sync,
)

CONTROLLER = garbage_collector(NO_BUGS)
ITEM = Item(PODS, KEY)
OWNER = make("Job", "owner")
POD = make_pod(owner=OWNER)
WAITING = DELETED | {"finalizers": [FOREGROUND]}
UNKNOWN = OWNER | {"apiVersion": "example.com/v1", "kind": "Widget"}


@pytest.mark.parametrize(
    ("pod", "options", "methods", "has_failed"),
    [
        (POD, {}, "GET GET DELETE", False),
        (POD, {"stored": [POD, OWNER]}, "GET GET", False),
        (POD, {"stored": [make_pod()]}, "GET", False),
        (POD, {"stored": [edit(POD, metadata={"uid": "successor"})]}, "GET", False),
        (POD, {"fails": {"DELETE": 404}}, "GET GET DELETE", False),
        (POD, {"fails": {"DELETE": 400}}, "GET GET DELETE", True),
        (POD, {"fails": {"DELETE": [409]}}, "GET GET DELETE GET DELETE", False),
        (POD, {"fails": {"DELETE": [409]}, "release": Release.V1_33}, "GET GET DELETE", True),
        (POD, {"fails": {"DELETE": [409], "GET pods": [Response(200, POD), 404]}}, "GET GET DELETE GET", False),
        (make_pod(metadata=WAITING), {"fails": {"PATCH": 409}}, "GET" + " GET PATCH" * 4, True),
        (make_pod(metadata=WAITING), {"fails": {"PATCH": 500}}, "GET GET PATCH", True),
        (make_pod(metadata=WAITING), {"stored": [make_pod(state="deleted")]}, "GET GET", False),
        (make_pod(state="deleted", owner=OWNER), {}, "", False),
        (make_pod(owner=UNKNOWN), {"key": Bereft(ITEM, "owner")}, "GET DELETE", False),
        (make_pod(owner=UNKNOWN), {"key": Bereft(ITEM, "owner"), "stored": [make_pod()]}, "GET", False),
    ],
)
def test_the_requests_for_a_pod_whose_owner_is_not_cached(pod, options, methods, has_failed):
    done = sync(CONTROLLER, pod, **{"key": ITEM} | options)
    assert ([text.split()[0] for text in done.requests], done.has_failed) == (methods.split(), has_failed)


def test_a_cached_owner_needs_no_request():
    assert sync(CONTROLLER, POD, OWNER, key=ITEM).requests == []


def test_an_owner_of_an_unwatched_kind_is_discovered_and_polled():
    names = {"gadgets": "Gadget", "widgets/status": "Widget", "widgets": "Widget"}
    discovery = {"resources": [{"name": name, "kind": kind, "namespaced": True} for name, kind in names.items()]}
    fails = {"GET /apis": Response(200, discovery), "GET widgets/owner": Response(200, UNKNOWN)}
    done = sync(CONTROLLER, make_pod(owner=UNKNOWN), key=ITEM, fails=fails)
    assert (done.writes, done.after_s) == ([], 30)


def test_a_cycle_is_unblocked():
    done = sync(CONTROLLER, POD, edit(OWNER, metadata=WAITING | owned_by(POD)), key=ITEM)
    [patch] = done.select("PATCH")
    assert [owner["blockOwnerDeletion"] for owner in patch["metadata"]["ownerReferences"]] == [False]
    assert [body["propagationPolicy"] for body in done.select("DELETE")] == ["Foreground"]


@pytest.mark.parametrize(
    ("old", "new", "names"),
    [
        (POD, make_pod(state="unready", owner=OWNER), []),
        (POD, edit(POD, metadata=DELETED), ["web"]),
        (POD, make_pod(), ["owner"]),
        (None, OWNER, []),
        (OWNER, None, ["web"]),
        (OWNER, edit(OWNER, metadata=DELETED), ["owner"]),
        (OWNER, edit(OWNER, metadata=WAITING), ["web", "owner"]),
        (OWNER, edit(OWNER, metadata={"uid": "successor"}), ["web"]),
    ],
)
def test_the_objects_that_a_change_concerns(old, new, names):
    assert [item.key.name for item in list_keys(CONTROLLER, old, new, POD)] == names


def test_a_late_dependent_of_a_waiting_owner_is_queued_only_when_another_one_goes():
    waiting, late = edit(OWNER, metadata=WAITING), make_pod("late", owner=OWNER)
    assert list_keys(CONTROLLER, None, late, waiting, POD) == []
    assert [item.key.name for item in list_keys(CONTROLLER, POD, None, waiting, late)] == ["owner", "late"]


@pytest.mark.parametrize(
    ("old_metadata", "owner_uid", "is_queued"), [({}, "owner", False), ({}, "other", True), ({"uid": "former"}, "owner", True)]
)
def test_only_a_new_uid_of_a_missing_owner_queues_its_dependent(old_metadata, owner_uid, is_queued):
    old = edit(make_pod(owner=UNKNOWN), metadata=old_metadata)
    new = make_pod(owner=edit(OWNER, metadata={"uid": owner_uid}))
    assert (ITEM in list_keys(CONTROLLER, old, new)) == is_queued
