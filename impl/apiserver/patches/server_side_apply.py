"""Server-side apply: a client sends the fields that it wants to own (apimachinery, pkg/util/managedfields/internal).

Before, kubectl has merged configurations by itself, and noted the last one in an annotation. Its fields belong to kubectl, so
that objects can be applied on the server from now on (lastappliedmanager.go).
"""

import json
from collections.abc import Mapping
from copy import deepcopy
from typing import Any

from kubeproof.impl.apiserver.bodies import parsed, validate_fields
from kubeproof.impl.apiserver.context import Context
from kubeproof.impl.apiserver.custom import embedded
from kubeproof.impl.apiserver.custom.declared import UNDECLARED, mismatches
from kubeproof.impl.apiserver.errors import ApiError, Cause, bad_request
from kubeproof.impl.apiserver.managed_fields.comparison import ambiguous_elements
from kubeproof.impl.apiserver.managed_fields.field_sets import FieldSet, difference, paths
from kubeproof.impl.apiserver.managed_fields.managers import Manager
from kubeproof.impl.apiserver.managed_fields.tracking import Conflicts, Tracker, tracker_of
from kubeproof.impl.apiserver.names import ANNOTATIONS_MAX
from kubeproof.impl.apiserver.patches.go_json import go_json
from kubeproof.impl.apiserver.paths import Target
from kubeproof.impl.apiserver.schema import (
    NotDecodable,
    decode,
    drop_gated_fields,
    plain,
    repeated_keys,
    strict_problems,
    text_of,
    type_of,
    unknown_path,
)
from kubeproof.impl.apiserver.strategy import Object

KUBECTL = "kubectl"
LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"


def applied(target: Target, live: Object | None, body: bytes, context: Context, *, force: bool) -> Object:
    """The live object, or a new one, with the configuration of a request merged into it. Raises ApiError."""
    tracker, config = tracker_of(target.kind, target.subresource), parsed(body)
    drop_gated_fields(config, type_of(target.kind.api_version, target.kind.name), context.settings.release)
    _check(config, tracker)
    repeated = strict_problems(config)
    live, config = live or deepcopy(tracker.empty), plain(config) if repeated else config
    config = config | {"metadata": config.get("metadata") or {}}
    try:
        value = tracker.applied(live, config, context.manager, context.now, force=force)
    except Conflicts as conflicts:
        own = _last_applied(live, tracker) if context.manager == KUBECTL else {}
        others = {manager: rest for manager, fields in conflicts.fields.items() if (rest := difference(fields, own))}
        if others:
            raise _conflict(others) from None
        value = tracker.applied(live, config, context.manager, context.now, force=True)
    if context.manager == KUBECTL and value["metadata"].get("annotations", {}).get(LAST_APPLIED):
        _note_last_applied(value["metadata"], config)
    try:
        validate_fields([*repeated_keys(text_of(body))] or repeated if repeated else (), context)
    except NotDecodable as error:
        raise bad_request(f"error strict decoding YAML: {error}") from None
    return value


def _check(config: Any, tracker: Tracker) -> None:
    """Raise ApiError unless a configuration has only fields of its type, with elements that can be distinguished."""
    if not isinstance(config, dict):
        raise bad_request("error decoding YAML: expected an object")
    kind, version, name = tracker.kind, config.get("apiVersion", ""), config.get("kind", "")
    if (version, name) != (kind.api_version, kind.name):
        raise bad_request(f"invalid object type: {version}, Kind={name}")
    try:
        value, problems = decode(config, version, name)
        unknown = [*filter(None, map(unknown_path, problems))]
        if schema := kind.strategy.schema:
            unknown += embedded.prune_metadata(value, schema)
    except NotDecodable as error:
        raise _untyped(str(error)) from None
    if (config.get("metadata") or {}).get("managedFields") is not None:
        raise bad_request("metadata.managedFields must be nil")
    problems = [*(f".{path}: {UNDECLARED}" for path in unknown), *(mismatches(value, schema) if schema else ())]
    if wrong := problems or [*ambiguous_elements(config, tracker.shape)]:
        raise _untyped(wrong[0])


def _untyped(problem: str) -> ApiError:
    return ApiError(500, "", f"failed to create typed patch object: {problem}")


def _conflict(fields: Mapping[Manager, FieldSet]) -> ApiError:
    causes, lines = [], []
    for manager in sorted(fields):
        lines.append(f"conflicts with {manager}:")
        for path in paths(fields[manager]):
            causes.append(Cause(path, "FieldManagerConflict", f"conflict with {manager}"))
            lines.append(f"- {path}")
    shown = (
        f"1 conflict: {causes[0].message}: {causes[0].field}"
        if len(causes) == 1
        else f"{len(causes)} conflicts: " + "\n".join(lines)
    )
    return ApiError(409, "Conflict", f"Apply failed with {shown}", causes=causes)


def _last_applied(live: Object, tracker: Tracker) -> FieldSet:
    """The fields that kubectl has applied by itself, and that have not changed since."""
    try:
        config = json.loads(live["metadata"].get("annotations", {}).get(LAST_APPLIED, ""))
        decode(config, tracker.kind.api_version, tracker.kind.name)
    except ValueError, NotDecodable:
        return {}
    return tracker.unchanged_fields(config, live) if config.get("apiVersion") == tracker.kind.api_version else {}


def _note_last_applied(metadata: Object, config: Object) -> None:
    """Keep the annotation up to date, for clients that still use it."""
    given = config["metadata"]
    if given.get("annotations") is not None:
        others = {name: value for name, value in given["annotations"].items() if name != LAST_APPLIED}
        config = config | {"metadata": given | {"annotations": others}}
    annotations = metadata["annotations"] | {LAST_APPLIED: f"{go_json(config)}\n"}
    if sum(len(name.encode()) + len(value.encode()) for name, value in annotations.items()) > ANNOTATIONS_MAX:
        del annotations[LAST_APPLIED]
    metadata["annotations"] = annotations
