"""A finalizer keeps a claim while a pod uses it, and a volume while it is bound."""

import pytest

from kubeproof.impl.client.view import Key, key_of
from kubeproof.impl.controllers.volume_protection import CLAIM, CLAIM_PROTECTION, VOLUME, VOLUME_PROTECTION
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
