"""Conversion of custom objects by a webhook (apiextensions-apiserver, pkg/apiserver/conversion/webhook_converter.go).

As in the real server, objects are converted on their way from and to the store: the rest of a request sees one version.
"""

import json
from collections.abc import Iterator, Sequence

from kubeproof.impl.apiserver.context import Context
from kubeproof.impl.apiserver.custom.versions import Converted, Versions
from kubeproof.impl.apiserver.errors import ApiError
from kubeproof.impl.apiserver.metadata import new_uid
from kubeproof.impl.apiserver.names import annotation_problems, label_problems
from kubeproof.impl.apiserver.storage import Operation
from kubeproof.impl.apiserver.strategy import Kind, Object
from kubeproof.impl.apiserver.webhook_calls import REVIEW_VERSIONS, CallFailed, call_of, made, member, review_of

TIMEOUT_S = 30
BATCH_BYTES = 1 << 20
"""A long list is converted in parts, so that each response fits into a line of a Run."""


def in_version(kind: Kind, value: Object, context: Context) -> Operation[Object]:
    """A stored object as `served` of a kind takes it. Raises ApiError."""
    if kind.strategy.converted_versions:
        [value] = yield from converted(kind, [value], kind.api_version, context)
    return value


def for_store(kind: Kind, value: Object, context: Context) -> Operation[Object]:
    """What the store gets of a valid object. Raises ApiError."""
    if versions := kind.strategy.converted_versions:
        [value] = yield from converted(kind, [value], versions.storage, context)
    return kind.strategy.persisted(value)


def converted(kind: Kind, values: Sequence[Object], api_version: str, context: Context) -> Operation[Sequence[Object]]:
    """The objects in a version, if the kind has a webhook for that. The given ones are not changed. Raises ApiError."""
    versions = kind.strategy.converted_versions
    if versions is None:
        return values
    others = [versions.read(each, each["apiVersion"]) for each in values if each["apiVersion"] != api_version]
    done: list[Object] = []
    for batch in _batches(others):
        try:
            done += yield from _reviewed(kind, versions, batch, api_version, context)
        except CallFailed as failure:
            source = f"{batch[0]['apiVersion']}, Kind={kind.name}"
            raise ApiError(500, "", f"conversion webhook for {source} failed: {failure}") from None
    rest = iter(done)
    return [each if each["apiVersion"] == api_version else Converted(next(rest)) for each in values]


def _batches(values: list[Object]) -> Iterator[list[Object]]:
    batch: list[Object] = []
    size = 0
    for value in values:
        length = len(json.dumps(value))
        if batch and size + length > BATCH_BYTES:
            yield batch
            batch, size = [], 0
        batch.append(value)
        size += length
    if batch:
        yield batch


def _reviewed(kind: Kind, versions: Versions, values: list[Object], wanted: str, context: Context) -> Operation[list[Object]]:
    """One call of the webhook. If it is skipped, the objects keep their fields, as with the strategy None."""
    webhook, uid = versions.webhook, new_uid(context.random)
    version = next((each for each in webhook.get("conversionReviewVersions") or () if each in REVIEW_VERSIONS), "v1")
    head = {"kind": "ConversionReview", "apiVersion": f"apiextensions.k8s.io/{version}"}
    request = head | {"request": {"uid": uid, "desiredAPIVersion": wanted, "objects": values}}
    call = yield from call_of(kind.resource, webhook.get("clientConfig") or {}, request, TIMEOUT_S)
    [result] = yield from made([call], context.webhooks)
    review = review_of(call, result, context.warnings)
    if review is None:
        return [versions.converted(each, wanted) for each in values]
    response = member(review, "response", dict)
    if version == "v1" and (review.get("kind"), review.get("apiVersion")) != tuple(head.values()):
        raise CallFailed(f"expected response gvk {head['apiVersion']}, Kind={head['kind']}")
    if not response:
        raise CallFailed("no response provided")
    if version == "v1" and response.get("uid") != uid:
        raise CallFailed(f'expected response.uid="{uid}", got "{response.get("uid", "")}"')
    status = member(response, "result", dict)
    if status.get("status") != "Success":
        raise CallFailed(member(status, "message", str) or f"response.result.status was '{status.get('status', '')}'")
    found = member(response, "convertedObjects", list)
    if len(found) != len(values):
        raise CallFailed(f"returned {len(found)} objects, expected {len(values)}")
    return [versions.pruned(_accepted(new, old, wanted)) for new, old in zip(found, values, strict=True)]


def _accepted(new: object, old: Object, wanted: str) -> Object:
    """A converted object with its old metadata, of which a webhook may change only labels and annotations."""
    if not isinstance(new, dict):
        raise CallFailed("returned invalid object: expected an object")
    given, metadata = member(new, "metadata", dict), dict(old["metadata"])
    expected = [("groupVersion", wanted, new.get("apiVersion")), ("kind", old["kind"], new.get("kind"))]
    expected += [(name, metadata.get(name, ""), given.get(name, "")) for name in ("name", "namespace", "uid")]
    for name, before, found in expected:
        if before != found:
            raise CallFailed(f"returned invalid object: must have the same {name}: {before} != {found}")
    for name, problems in (("labels", label_problems), ("annotations", annotation_problems)):
        texts = member(given, name, dict)
        if texts == metadata.get(name, {}):
            continue
        if not all(isinstance(each, str) for each in texts.values()) or any(problems(texts, name)):
            raise CallFailed(f"returned invalid metadata: invalid metadata.{name} in converted object")
        metadata.pop(name, None)
        metadata |= {name: texts} if texts else {}
    return new | {"metadata": metadata}
