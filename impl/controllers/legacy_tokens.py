"""Invalidates, and later deletes, the generated tokens of service accounts that nobody uses any more.

The release makes a pass once a day, and each stage takes a year by default. So no served cluster runs this. It explains
recorded writes, and runs in the corpus. See kubernetes, pkg/controller/serviceaccount/legacy_serviceaccount_token_cleaner.go.
"""

import re
from collections.abc import Iterator
from contextlib import suppress

from kubeproof.impl.client.controller import Controller, Next, Step, Watched, Work, no_keys, sent_unless_gone
from kubeproof.impl.client.requests import CONFIG_MAPS, PODS, SECRETS, SERVICE_ACCOUNTS, Object, delete_by_name, get, merge
from kubeproof.impl.client.times import seconds, timestamp
from kubeproof.impl.client.view import Key, View, by_namespace, key_of
from kubeproof.impl.controllers.adoption import labels_of
from kubeproof.impl.controllers.pods import is_deleted
from kubeproof.impl.controllers.tokens import NAME, TYPE, UID

CLEANER = "legacy-service-account-token-cleaner"
FLAG_NAME = "legacy-serviceaccount-token-cleaner-controller"
TRACKING = Key("kube-system", "kube-apiserver-legacy-service-account-token-tracking")
"""This ConfigMap says since when the API servers note the use of tokens."""
LAST_USED = "kubernetes.io/legacy-token-last-used"
INVALID_SINCE = "kubernetes.io/legacy-token-invalid-since"
DAY_S = 24 * 3600


def legacy_token_cleaner(period_s: float) -> Controller:
    """Return the controller. No change wakes it, and a write that has failed waits for the next pass."""

    def reconcile(view: View, _memory: None, _key: str, now: float) -> Step:
        for secret in view.all(SECRETS):
            yield from clean_token(view, key_of(secret), period_s, now)
        return Next(after_s=DAY_S)

    watches = tuple(Watched(resource, no_keys) for resource in (SECRETS, SERVICE_ACCOUNTS, PODS))
    return Controller(CLEANER, watches, reconcile, ("tokens",), flag_name=FLAG_NAME)


def clean_token(view: View, key: Key, period_s: float, now: float) -> Work:
    """Invalidate a token that has been unused for a period, and delete one that has been invalid for as long."""
    limit = now - period_s
    tracking = yield from sent_unless_gone(get(CONFIG_MAPS.path(*TRACKING)))
    if not tracking or not _has_ended((tracking.get("data") or {}).get("since", ""), limit):
        return
    secret = view.get(SECRETS, key)
    if secret is None or not _is_unused(secret, limit) or not _is_generated(view, secret):
        return
    if any(key.name in _list_secrets(pod["spec"]) for pod in view.select(PODS, by_namespace, key.namespace)):
        return
    metadata = secret["metadata"]
    invalid_since = labels_of(secret).get(INVALID_SINCE, "")
    if _parse_day(invalid_since) is None:
        marked = key._asdict() | {"uid": metadata["uid"], "labels": {INVALID_SINCE: timestamp(now).partition("T")[0]}}
        yield merge(SECRETS.path(*key), {"apiVersion": "v1", "kind": "Secret", "metadata": marked})
    elif _has_ended(invalid_since, limit):
        yield delete_by_name(SECRETS.path(*key), preconditions={"resourceVersion": metadata["resourceVersion"]})


def _is_unused(secret: Object, limit: float) -> bool:
    """Whether a Secret is a token that was created and last used before a time."""
    if secret.get("type") != TYPE or is_deleted(secret) or seconds(secret["metadata"]["creationTimestamp"]) >= limit:
        return False
    labels = labels_of(secret)
    return LAST_USED not in labels or _has_ended(labels[LAST_USED], limit)


def _is_generated(view: View, secret: Object) -> bool:
    """Whether the account of a token lists it. It does not list those that users have asked for."""
    key = key_of(secret)
    annotations = secret["metadata"].get("annotations") or {}
    account = view.get(SERVICE_ACCOUNTS, Key(key.namespace, annotations.get(NAME, "")))
    if account is None or annotations.get(UID, "") not in ("", account["metadata"]["uid"]):
        return False
    return any(listed.get("name") == key.name for listed in account.get("secrets") or ())


def _list_secrets(part: object) -> Iterator[str]:
    """Yield the Secrets that a part of a pod's spec names: for images, in the environment, or in any kind of volume."""
    if isinstance(part, list):
        for item in part:
            yield from _list_secrets(item)
    elif isinstance(part, dict):
        for field, value in part.items():
            if field == "secretName":
                yield value
            elif field == "imagePullSecrets":
                yield from (reference.get("name") for reference in value or ())
            elif field in ("secret", "secretRef", "secretKeyRef", "nodePublishSecretRef") and isinstance(value, dict):
                yield value.get("name") or value.get("secretName", "")
            elif field not in ("options", "volumeAttributes", "nodeSelector", "matchLabels", "metadata"):  # Any key is a user's.
                yield from _list_secrets(value)


def _has_ended(day: str, time: float) -> bool:
    start = _parse_day(day)
    return start is not None and start + DAY_S <= time


def _parse_day(text: str) -> float | None:
    """Return the start of a day such as 2026-01-31, or None if a text is none."""
    if re.fullmatch(r"\d{4}-\d\d-\d\d", text):
        with suppress(ValueError):
            return seconds(f"{text}T00:00:00Z")
    return None
