"""A pod gets a claim for each of its ephemeral volumes."""

import pytest

from kubeproof.impl.controllers.ephemeral_volume import EPHEMERAL_VOLUME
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

VOLUME = {
    "name": "data",
    "ephemeral": {"volumeClaimTemplate": {"metadata": {"labels": {"a": "b"}}, "spec": {"volumeMode": "Block"}}},
}
POD = make_pod(spec={"volumes": [{"name": "other", "emptyDir": {}}, VOLUME]})
CLAIM = make("PersistentVolumeClaim", "web-data")


def test_a_claim_is_made_from_its_template_and_belongs_to_its_pod():
    metadata = {"name": "web-data", "labels": {"a": "b"}} | owned_by(POD)
    assert sync(EPHEMERAL_VOLUME, POD).bodies == [{"metadata": metadata, "spec": {"volumeMode": "Block"}}]


@pytest.mark.parametrize(
    ("cached", "code", "writes", "has_failed"),
    [
        ([POD], 201, 1, False),
        ([POD], 400, 1, True),
        ([edit(POD, metadata=DELETED)], 201, 0, False),
        ([POD, edit(CLAIM, metadata=owned_by(POD))], 201, 0, False),
        ([POD, CLAIM], 201, 0, True),
    ],
)
def test_a_claim_that_is_rejected_or_belongs_to_another_is_reported(cached, code, writes, has_failed):
    done = sync(EPHEMERAL_VOLUME, *cached, fails={"POST": code})
    assert (len(done.writes), done.has_failed, done.reasons == ["FailedBinding"]) == (writes, has_failed, has_failed)


@pytest.mark.parametrize(("old", "new", "keys"), [(None, POD, [KEY]), (POD, None, []), (None, make_pod(), [])])
def test_only_a_pod_with_such_a_volume_is_queued(old, new, keys):
    assert list_keys(EPHEMERAL_VOLUME, old, new) == keys


def test_a_pod_is_queued_when_any_claim_of_the_name_that_it_needs_is_deleted():
    assert list_keys(EPHEMERAL_VOLUME, CLAIM, None, POD) == [KEY]
    assert list_keys(EPHEMERAL_VOLUME, None, CLAIM, POD) == []
