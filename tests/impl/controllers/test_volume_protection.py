"""A finalizer keeps a claim while a pod uses it, and a volume while it is bound."""

import pytest

from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.apiserver.watch import Event
from kubeproof.impl.client.informer import News
from kubeproof.impl.client.process import answered
from kubeproof.impl.client.requests import PERSISTENT_VOLUME_CLAIMS, PODS
from kubeproof.impl.client.view import Key, key_of
from kubeproof.impl.client.workers import Workers
from kubeproof.impl.controllers.volume_protection import CLAIM, CLAIM_PROTECTION, VOLUME, VOLUME_PROTECTION
from kubeproof.impl.release import Release
from tests.impl.syncs import (
    DELETED,
    make,
    make_pod,
    owned_by,
    sync,
)

NAMING = {"volumes": [{"name": "any", "persistentVolumeClaim": {"claimName": "web-data"}}]}
EPHEMERAL = {"volumes": [{"name": "data", "ephemeral": {}}]}


def list_finalizers(done):
    return [body["metadata"]["finalizers"] for body in done.select("PUT")]


@pytest.mark.parametrize(
    ("pod", "is_used"),
    [
        (make_pod("other", "failed", spec=NAMING), True),
        (make_pod("other", "unbound", spec=NAMING), False),
        (make_pod(state="deleted failed", spec=EPHEMERAL), True),
        (make_pod(state="deleted", spec=EPHEMERAL, metadata={"deletionGracePeriodSeconds": 0}), False),
        (make_pod(spec=EPHEMERAL, metadata={"uid": "successor"}), False),
        (make_pod(spec={"volumes": [{"name": "data", "emptyDir": {}}]}), False),
    ],
)
def test_a_claim_is_held_by_a_pod_that_is_cached_or_stored(pod, is_used):
    claim = make("PersistentVolumeClaim", "web-data", metadata=DELETED | owned_by(make_pod()) | {"finalizers": ["x", CLAIM]})
    for cached, stored in (([pod], []), ([], [pod])):
        done = sync(CLAIM_PROTECTION, claim, *cached, key=Key("default", "web-data"), stored=stored)
        assert list_finalizers(done) == ([] if is_used else [["x"]])


@pytest.mark.parametrize(
    ("controller", "kind", "finalizer"),
    [(CLAIM_PROTECTION, "PersistentVolumeClaim", CLAIM), (VOLUME_PROTECTION, "PersistentVolume", VOLUME)],
)
def test_the_finalizer_is_restored_until_the_deletion(controller, kind, finalizer):
    for metadata, written in (({}, [[finalizer]]), ({"finalizers": [finalizer]}, []), (DELETED, [])):
        value = make(kind, metadata=metadata)
        assert list_finalizers(sync(controller, value, key=key_of(value))) == written


@pytest.mark.parametrize(("phase", "written"), [("Bound", []), ("Released", [[]])])
def test_a_volume_is_held_while_it_is_bound(phase, written):
    volume = make("PersistentVolume", metadata=DELETED | {"finalizers": [VOLUME]}, status={"phase": phase})
    assert list_finalizers(sync(VOLUME_PROTECTION, volume, key=key_of(volume))) == written


# ---- batches


def make_claim(name, *, is_deleted=True):
    return make("PersistentVolumeClaim", name, metadata=(DELETED if is_deleted else {}) | {"finalizers": [CLAIM]})


def observe(workers, resource, *values, type_="MODIFIED"):
    workers.observe(resource, News([Event(type_, value) for value in values]), 0)


def take_turn(workers, stored=()):
    """Return the LISTs of one turn, which get the `stored` pods, and the names of the claims that it releases."""
    sent = []

    def respond(request):
        sent.append(request)
        return Response(200, {"kind": "PodList", "items": [*stored]})

    for _ in answered(workers.work(0, "manager"), respond):
        pass
    return [each for each in sent if each.method == "GET"], [
        each.path.rpartition("/")[2] for each in sent if each.method == "PUT"
    ]


def protect(release, *deleted):
    """Return the workers and their LISTs after the first turn. The removal of a pod has also queued the live claim `web-data`."""
    workers = Workers([CLAIM_PROTECTION], release=release)
    observe(workers, PERSISTENT_VOLUME_CLAIMS, make_claim("web-data", is_deleted=False), *map(make_claim, deleted))
    observe(workers, PODS, make_pod(spec=NAMING), type_="DELETED")
    lists, released = take_turn(workers)
    assert released == [*deleted]
    return workers, lists


@pytest.mark.parametrize(
    ("release", "deleted", "is_cached", "idle_turns", "is_lost"),
    [
        (Release.V1_32, ["cache"], False, 0, True),
        (Release.V1_32, ["cache"], True, 0, False),
        (Release.V1_32, ["cache"], False, 1, False),
        (Release.V1_32, [], False, 0, False),
        (Release.V1_31, ["cache"], False, 0, False),
    ],
)
def test_only_the_list_of_its_own_batch_and_a_lagging_cache_lose_a_claim(release, deleted, is_cached, idle_turns, is_lost):
    earlier, _ = protect(release, *deleted)
    workers = Workers([CLAIM_PROTECTION], release=release)
    workers.restore(earlier.export(0), 0)
    for _ in range(idle_turns):
        assert workers.has_due(0)
        take_turn(workers)
    pod = make_pod(spec=NAMING)
    observe(workers, PODS, *([pod] if is_cached else []))
    observe(workers, PERSISTENT_VOLUME_CLAIMS, make_claim("web-data"))
    assert take_turn(workers, [pod])[1] == (["web-data"] if is_lost else [])


def test_a_claim_that_an_old_list_holds_gets_a_new_one():
    workers = Workers([CLAIM_PROTECTION], release=Release.V1_32)
    pod = make_pod(spec=NAMING)
    observe(workers, PODS, pod)
    observe(workers, PERSISTENT_VOLUME_CLAIMS, make_claim("cache"), make_claim("web-data"))
    assert take_turn(workers, [pod])[1] == ["cache"]
    observe(workers, PODS, pod, type_="DELETED")
    assert take_turn(workers)[1] == ["web-data"]
