"""Single syncs of a StatefulSet (pkg/controller/statefulset)."""

import pytest

from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.client.requests import STATEFUL_SETS
from kubeproof.impl.client.view import Key
from kubeproof.impl.controllers.bugs import AS_RELEASED
from kubeproof.impl.controllers.revisions import REVISION_LABEL, apply_revision, data_of
from kubeproof.impl.controllers.stateful_set import HASH_LABEL, NAME_LABEL, stateful_set
from kubeproof.impl.release import DEFAULT_RELEASE, Release
from tests.impl.syncs import (
    DELETED,
    KEY,
    NOW,
    SELECTOR,
    TEMPLATE,
    edit,
    make,
    make_pod,
    make_view,
    owned_by,
    sync,
)

CONTROLLER = stateful_set(AS_RELEASED)
SPEC = {"replicas": 2, "selector": SELECTOR, "template": TEMPLATE, "revisionHistoryLimit": 0}
STRATEGY = {"type": "RollingUpdate", "rollingUpdate": {"partition": 0}}
WEB = make("StatefulSet", spec=SPEC | {"updateStrategy": STRATEGY}, status={"currentRevision": "old"})
PARALLEL = edit(WEB, spec={"podManagementPolicy": "Parallel"})
ON_DELETE = edit(WEB, spec={"updateStrategy": {"type": "OnDelete"}})
NEW = make("ControllerRevision", "new", metadata=owned_by(WEB) | TEMPLATE["metadata"], revision=2, data=data_of(WEB))
OLD = edit(NEW, metadata={"name": "old"}, revision=1, data={"spec": {"template": {"spec": {"hostNetwork": True}}}})


def make_members(text):
    """Return pods such as `old unready, -, new`, in the order of their ordinals. A dash is a missing pod."""
    pods = []
    for ordinal, part in enumerate(text.split(", ")):
        revision, _, state = part.partition(" ")
        labels = {REVISION_LABEL: revision, NAME_LABEL: f"web-{ordinal}"}
        if revision != "-":
            pods.append(make_pod(f"web-{ordinal}", state, WEB, metadata={"labels": labels}))
    return pods


def sync_members(value, text, *cached, **options):
    return sync(CONTROLLER, value, OLD, NEW, *make_members(text), *cached, **options)


def describe(done):
    """Return the created and the deleted ordinals, such as `+0 -2`."""
    created = [f"+{body['metadata']['name'][4:]}" for body in done.select("POST pods")]
    return " ".join(created + done.list_names("DELETE pods/web"))


@pytest.mark.parametrize(
    ("pods", "ordered", "parallel"),
    [
        ("-, -", "+0", "+0 +1"),
        ("new unready, -", "", "+1"),
        ("new deleted, -", "", "+1"),
        ("new failed, -", "-0", "+1 -0"),
        ("new failed deleted, new", "", ""),
        ("new, new, new, new", "-3", "-3 -2"),
        ("new, new, new, new deleted", "", "-2"),
        ("new, new, new, new unready", "-3", "-3 -2"),
        ("new, new, new unready, new unready", "", "-3 -2"),
        ("new, new, new unready, new", "-3", "-3 -2"),
        ("old, old, old deleted", "", "-1"),
        ("old, old", "-1", "-1"),
        ("old, new", "-0", "-0"),
        ("old, new unready", "", ""),
        ("old, old deleted", "", ""),
        ("old unready, old", "", "-1"),
    ],
)
def test_the_next_pods(pods, ordered, parallel):
    assert [describe(sync_members(value, pods)) for value in (WEB, PARALLEL)] == [ordered, parallel]


TWO_AT_ONCE = edit(PARALLEL, spec={"updateStrategy": {"rollingUpdate": {"maxUnavailable": 2}}})


@pytest.mark.parametrize(
    ("value", "release", "pods", "changes"),
    [
        (edit(WEB, metadata=DELETED), DEFAULT_RELEASE, "-", ""),
        (edit(WEB, spec={"ordinals": {"start": 1}}), DEFAULT_RELEASE, "new, new", "+2"),
        (ON_DELETE, DEFAULT_RELEASE, "old, old", ""),
        (TWO_AT_ONCE, DEFAULT_RELEASE, "old, old", "-1"),
        (TWO_AT_ONCE, Release.V1_37, "old, old", "-1 -0"),
        (PARALLEL, Release.V1_37, "old unready, old", "-0"),
        (edit(PARALLEL, spec={"minReadySeconds": 99}), DEFAULT_RELEASE, "old, new", ""),
        (edit(PARALLEL, spec={"minReadySeconds": 99}), Release.V1_33, "old, new", "-0"),
        (PARALLEL, Release.V1_33, "old, new unready", ""),
        (PARALLEL, Release.V1_33, "old, new deleted", ""),
    ],
)
def test_the_next_pods_with_other_settings(value, release, pods, changes):
    assert describe(sync_members(value, pods, release=release)) == changes


@pytest.mark.parametrize(
    ("value", "pods", "current", "count"),
    [
        (WEB, "new, new", "new", 2),
        (WEB, "new, new unready", "old", 0),
        (WEB, "old, old", "old", 1),
        (ON_DELETE, "new, new", "old", 0),
    ],
)
def test_the_current_revision_changes_at_the_end_of_a_rolling_update(value, pods, current, count):
    status = sync_members(value, pods).status
    assert (status["currentRevision"], status.get("currentReplicas", 0)) == (current, count)
    assert sync_members(edit(value, status=status), pods).status is None
    assert sync_members(edit(value, status=status, metadata={"generation": 2}), pods).status["observedGeneration"] == 2


@pytest.mark.parametrize(("name", "is_released"), [("web-x", True), ("other-0", True), (f"web-{2**31}", False)])
def test_a_pod_without_an_ordinal_is_neither_counted_nor_deleted(name, is_released):
    done = sync_members(WEB, "new, new", make_pod(name, owner=WEB))
    assert (done.status["replicas"], describe(done), bool(done.select("PATCH"))) == (2, "", is_released)


@pytest.mark.parametrize(("fails", "writes"), [({"POST": 400}, 2), ({"PUT": 400}, 3), ({"PUT": 409}, 3)])
def test_a_failure_ends_the_batches_and_is_retried(fails, writes):
    done = sync_members(PARALLEL, "-", fails=fails)
    assert (len(done.writes), done.has_failed) == (writes, True)


@pytest.mark.parametrize(("code", "is_retried"), [(409, True), (500, False)])
def test_a_conflict_of_the_status_is_retried_with_the_object_that_is_cached_by_then(code, is_retried):
    view = make_view(WEB, NEW, *make_members("new, new"))
    step = CONTROLLER.reconcile(view, None, KEY, NOW)
    next(step)
    view.put(STATEFUL_SETS, KEY, edit(WEB, metadata={"resourceVersion": "2"}))
    retries = [*map(step.send, [Response(code)])]  # If the step ends, its StopIteration leaves this list empty.
    assert [b'"resourceVersion": "2"' in retry.body for retry in retries] == ([True] if is_retried else [])


def test_a_collision_changes_the_name_of_a_revision_but_not_its_label():
    done = sync(CONTROLLER, WEB, fails={"POST": [409, 409], "GET": Response(200, OLD)})
    created = [body["metadata"] for body in done.select("POST controllerrevisions")]
    assert (len({each["name"] for each in created}), len({each["labels"][HASH_LABEL] for each in created})) == (3, 1)
    assert done.status["collisionCount"] == 2


@pytest.mark.parametrize(("release", "changes"), [(DEFAULT_RELEASE, ""), (Release.V1_33, "-1")])
def test_a_revision_that_only_lacks_defaults_starts_no_update(release, changes):
    defaulted = apply_revision(edit(WEB, spec={"template": {"spec": {"hostNetwork": True}}}), NEW)
    assert describe(sync_members(defaulted, "new, new", release=release)) == changes


@pytest.mark.parametrize(
    ("data", "labels"),
    [({}, [{"app": "web"}]), ({"spec": {"template": {"metadata": {"labels": {"x": "y"}}}}}, [{"x": "y"}]), ({"spec": 3}, [])],
)
def test_the_data_of_a_revision_are_a_patch(data, labels):
    value = edit(WEB, spec={"updateStrategy": {"rollingUpdate": {"partition": 1}}})
    created = sync_members(value, "-", OLD | {"data": data}).select("POST pods")
    assert all(wanted.items() <= pod["metadata"]["labels"].items() for wanted, pod in zip(labels, created, strict=True))


def test_a_pod_without_a_phase_is_not_counted_and_is_sent_again():
    [pod] = make_members("new")
    pod = edit(pod, status={"phase": None})
    done = sync_members(WEB, "-", pod, fails={"POST": 500})
    assert (done.select("POST pods"), done.status["replicas"], done.has_failed) == ([pod], 0, True)


def test_a_terminating_revision_is_adopted_but_stops_a_terminating_stateful_set():
    orphan = edit(OLD, metadata=DELETED | {"ownerReferences": None})
    assert sync_members(WEB, "new, new", orphan).writes[0] == "PATCH controllerrevisions/old"
    done = sync_members(edit(WEB, metadata=DELETED), "new, new", orphan)
    assert (done.writes, done.has_failed) == ([], True)


def test_the_history_is_truncated_even_if_the_new_revision_is_rejected():
    done = sync(CONTROLLER, WEB, OLD, fails={"POST": 400})
    assert (done.writes, done.has_failed) == (["POST controllerrevisions", "DELETE controllerrevisions/old"], True)


@pytest.mark.parametrize(("release", "min_ready_s", "after_s"), [("1.35", 70, 10), ("1.34", 70, 70), ("1.34", 50, None)])
def test_when_availability_is_checked_again(release, min_ready_s, after_s):
    value = edit(WEB, spec={"minReadySeconds": min_ready_s})
    assert sync_members(value, "new, new", release=Release(release)).after_s == after_s


def test_the_name_of_a_revision_is_shortened():
    created = sync(CONTROLLER, edit(WEB, metadata={"name": "a" * 253}), key=Key("default", "a" * 253)).bodies[0]
    assert created["metadata"]["name"].index("-") == 223


def test_a_revision_that_is_not_selected_is_not_released():
    assert sync_members(WEB, "new, new", edit(OLD, metadata={"labels": None})).writes == ["PUT statefulsets/web/status"]


STORING = edit(WEB, spec={"replicas": 1, "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": {}}]})
DELETING = edit(STORING, spec={"persistentVolumeClaimRetentionPolicy": {"whenDeleted": "Delete", "whenScaled": "Delete"}})
CLAIM = make("PersistentVolumeClaim", "data-web-0")
[BARE] = make_members("new")
POD = edit(BARE, spec={"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data-web-0"}}]})
CREATION, UPDATE = "POST persistentvolumeclaims", "PUT persistentvolumeclaims/data-web-0"


@pytest.mark.parametrize(
    ("cached", "fails", "writes", "has_failed"),
    [
        ([STORING], {}, [CREATION, "POST pods"], False),
        ([STORING], {CREATION: 400}, [CREATION], True),
        ([STORING, edit(CLAIM, metadata=DELETED)], {}, [], True),
        ([STORING, POD], {}, [], False),
        ([STORING, edit(POD, status={"phase": "Pending"})], {}, [CREATION], False),
        ([STORING, BARE], {"PUT pods": 409}, [CREATION, "PUT pods/web-0"], True),
        ([STORING, edit(CLAIM, metadata=owned_by(POD))], {}, ["POST pods"], False),
        ([DELETING, edit(CLAIM, metadata=owned_by(POD))], {}, [], False),
        ([DELETING, CLAIM], {}, ["POST pods", UPDATE], False),
        ([DELETING, CLAIM], {"POST": 403}, ["POST pods", UPDATE], True),
        ([DELETING, CLAIM], {"POST": 409}, ["POST pods"], True),
        ([DELETING, CLAIM, edit(POD, status={"phase": "Pending"})], {}, [UPDATE], False),
        ([DELETING, CLAIM, POD], {"PUT pods": 409}, [UPDATE, "PUT pods/web-0"], False),
        ([DELETING, CLAIM, POD], {"PUT pods": 400}, [UPDATE, "PUT pods/web-0"], True),
        ([DELETING, POD, edit(CLAIM, metadata=owned_by(WEB))], {}, [], False),
        ([DELETING, POD, edit(CLAIM, metadata=owned_by(make("Job")))], {}, [], False),
        ([DELETING, POD, edit(CLAIM, metadata=owned_by(edit(WEB, metadata={"uid": "former"})))], {}, [], False),
    ],
)
def test_the_claims_of_a_pod(cached, fails, writes, has_failed):
    done = sync(CONTROLLER, NEW, *cached, fails=fails)
    assert (done.writes[:-1], done.has_failed) == (writes, has_failed)


def test_the_label_with_the_name_of_a_pod_is_restored():
    [written] = sync(CONTROLLER, WEB, NEW, edit(BARE, metadata={"labels": {NAME_LABEL: None}})).select("PUT pods")
    assert (written["metadata"]["labels"][NAME_LABEL], written["spec"]) == ("web-0", BARE["spec"])
