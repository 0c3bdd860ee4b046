"""A generated token that was not used for a period is invalidated, and deleted after another (KEP-2799)."""

import pytest

from kubeproof.impl.client.controller import Controller
from kubeproof.impl.controllers.legacy_tokens import DAY_S, INVALID_SINCE, LAST_USED, TRACKING, clean_token
from kubeproof.impl.controllers.tokens import NAME, TYPE, UID
from tests.impl.syncs import (
    DELETED,
    ago,
    edit,
    make,
    make_pod,
    sync,
)

CLEANER = Controller("cleaner", (), lambda view, _memory, key, now: clean_token(view, key, DAY_S, now))
OLD, RECENT = "2025-12-30", "2025-12-31"
TRACKED = make("ConfigMap", metadata=TRACKING._asdict(), data={"since": OLD})
ACCOUNT = make("ServiceAccount", "bot", secrets=[{"name": "other"}, {"name": "web"}])
SECRET = make("Secret", type=TYPE, metadata={"annotations": {NAME: "bot"}, "creationTimestamp": ago(DAY_S + 1)})


def label(name, day):
    return edit(SECRET, metadata={"labels": {name: day}})


@pytest.mark.parametrize(
    ("value", "method"),
    [
        (SECRET, "PATCH"),
        (label(LAST_USED, OLD), "PATCH"),
        (label(LAST_USED, RECENT), None),
        (label(LAST_USED, "2025-13-01"), None),
        (label(INVALID_SINCE, OLD), "DELETE"),
        (label(INVALID_SINCE, RECENT), None),
        (edit(TRACKED, data={"since": RECENT}), None),
        (edit(SECRET, type="Opaque"), None),
        (edit(SECRET, metadata=DELETED), None),
        (edit(SECRET, metadata={"creationTimestamp": ago(DAY_S)}), None),
        (edit(SECRET, metadata={"annotations": {UID: "former"}}), None),
        (edit(SECRET, metadata={"annotations": {NAME: "missing"}}), None),
        (edit(ACCOUNT, secrets=[{"name": "other"}]), None),
        (make_pod(spec={"volumes": [{"secret": {"secretName": "web"}}]}), None),
        (make_pod(spec={"volumes": [{"azureFile": {"secretName": "web"}}]}), None),
        (make_pod(spec={"imagePullSecrets": [{"name": "web"}]}), None),
        (make_pod(spec={"containers": [{"envFrom": [{"secretRef": {"name": "web"}}]}]}), None),
        (make_pod(spec={"nodeSelector": {"secretName": "web"}}), "PATCH"),
    ],
)
def test_what_becomes_of_an_old_token(value, method):
    assert sync(CLEANER, TRACKED, ACCOUNT, SECRET, value).writes == ([f"{method} secrets/web"] if method else [])
