"""Scale: the number of pods that a workload should have, and has (kubernetes, pkg/registry/apps/deployment/storage)."""

from copy import deepcopy
from typing import Any

from kubeproof.impl.apiserver import label_selectors, representation
from kubeproof.impl.apiserver.actions.subresources import body_of
from kubeproof.impl.apiserver.bodies import content_type, named, patched_object
from kubeproof.impl.apiserver.checks import at_least
from kubeproof.impl.apiserver.context import Admission, Context
from kubeproof.impl.apiserver.custom.conversion import in_version
from kubeproof.impl.apiserver.errors import ApiError, bad_request, internal_error, method_not_allowed
from kubeproof.impl.apiserver.list_options import is_true
from kubeproof.impl.apiserver.managed_fields.field_sets import FieldSet
from kubeproof.impl.apiserver.managed_fields.scaling import entries_of_scale, entries_of_workload
from kubeproof.impl.apiserver.managed_fields.tracking import tracker_of
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.patches import patched_by
from kubeproof.impl.apiserver.patches.server_side_apply import applied
from kubeproof.impl.apiserver.paths import Target
from kubeproof.impl.apiserver.schema import load, text_of
from kubeproof.impl.apiserver.storage import Operation
from kubeproof.impl.apiserver.strategy import Kind, Object, ScaledFields, Strategy
from kubeproof.impl.apiserver.tables.custom import AGE
from kubeproof.impl.apiserver.write_options import APPLY_PATCH
from kubeproof.impl.apiserver.writes import read, update


class _OfCustomKind(Strategy):
    """The scale of a custom object has a table of its own."""

    is_custom = True
    printer_columns = (
        {"name": "Desired", "type": "integer", "jsonPath": ".spec.replicas"},
        {"name": "Available", "type": "integer", "jsonPath": ".status.replicas"},
        AGE,
    )


SCALE = Kind("autoscaling", "v1", "Scale", "scales")
OF_CUSTOM = SCALE._replace(strategy=_OfCustomKind())
UNSET = -(2**31)
"""The number of replicas that a patch finds in the scale of a custom object without one."""
SHOWN = ("name", "namespace", "uid", "resourceVersion", "creationTimestamp")
"""The metadata of a workload that its scale has, too."""


def scale(admission: Admission, target: Target, request: Request, context: Context) -> Operation[tuple[int, Object]]:
    """Answer a request to /scale."""
    strategy, fields = target.kind.strategy, target.kind.strategy.scaled_fields
    if request.method == "GET":
        wanted = representation.wanted(request, OF_CUSTOM if strategy.is_custom else SCALE, context.now)
        workload = strategy.served((yield from in_version(target.kind, (yield from read(target)), context)))
        shown = scale_of(workload, fields)
        if strategy.is_custom and _at(workload, fields.wanted) is None:
            raise internal_error(f'the spec replicas field ".{fields.wanted}" does not exist')
        return 200, representation.shown(shown, wanted)
    given = named(body_of(request, target, SCALE, context), target) if request.method == "PUT" else None
    if not given and request.method != "PATCH":
        raise method_not_allowed()

    def scaled(stored: Object) -> Object:
        old = strategy.loaded(stored)
        metadata, owned = old["metadata"], _owned(fields.wanted)
        shown = scale_of(old, fields)
        if strategy.is_custom and _at(old, fields.wanted) is None:
            shown["spec"] = {"replicas": UNSET}
        entries = entries_of_scale(metadata.get("managedFields", ()), owned, SCALE.api_version)
        shown["metadata"] |= {"managedFields": entries} if entries else {}
        new = _with_owners(deepcopy(given), shown, context) if given else named(_patched(request, target, shown, context), target)
        replicas, version = new["spec"].get("replicas", 0), new["metadata"].get("resourceVersion")
        if replicas == UNSET:
            raise bad_request(f'the spec replicas field ".{fields.wanted}" cannot be empty')
        if replicas < 0 and not strategy.is_custom:
            raise _invalid(target, replicas)
        entries = entries_of_workload(
            metadata.get("managedFields", ()), new["metadata"].get("managedFields", ()), owned, old["apiVersion"]
        )
        metadata = metadata | {"resourceVersion": version or metadata["resourceVersion"], "managedFields": entries}
        return _with(old, fields.wanted.split("."), replicas) | {"metadata": metadata}

    return 200, scale_of(strategy.served((yield from update(target, scaled, admission, context, verb="apply"))), fields)


def _patched(request: Request, target: Target, shown: Object, context: Context) -> Object:
    """The scale that a patch makes of another one."""
    if content_type(request) != APPLY_PATCH:
        return _with_owners(patched_by(request, shown, SCALE, context), shown, context)
    force = is_true(request.query, "force")
    value = applied(target._replace(kind=SCALE), load(shown), request.body, context, force=force)
    return patched_object(value, SCALE, context, lambda: text_of(request.body))


def _with_owners(value: Object, shown: Object, context: Context) -> Object:
    tracker_of(SCALE, "scale").note(value, load(shown), context.manager, context.now)
    return value


def _owned(path: str) -> FieldSet:
    """The field at a path, as a set."""
    fields: FieldSet = {}
    for name in reversed(path.split(".")):
        fields = {f"f:{name}": fields}
    return fields


def scale_of(workload: Object, fields: ScaledFields) -> Object:
    """The scale of a workload."""
    wanted, present, selector = [_at(workload, path) for path in fields]
    if workload["kind"] == "ReplicationController":
        selector = {"matchLabels": selector}
    shown: Object = {"replicas": present or 0}
    if text := selector if isinstance(selector, str) else label_selectors.text_of(selector or {}):
        shown["selector"] = text
    return {
        "kind": SCALE.name,
        "apiVersion": SCALE.api_version,
        "metadata": {name: workload["metadata"][name] for name in SHOWN if name in workload["metadata"]},
        "spec": {"replicas": wanted} if wanted else {},
        "status": shown,
    }


def _at(value: Any, path: str) -> Any:
    """The field at a path, or None. Only custom objects may have another value than an object on the way to it."""
    for name in path.split("."):
        if value is not None and not isinstance(value, dict):
            raise ApiError(500, "", f".{path} accessor error: {value} is no object")
        value = None if value is None else value.get(name)
    return value


def _with(value: Object, path: list[str], new: Any) -> Object:
    """The object with another value at a path."""
    name, *rest = path
    return value | {name: _with(value.get(name) or {}, rest, new) if rest else new}


def _invalid(target: Target, replicas: int) -> ApiError:
    causes = [*at_least("spec.replicas", replicas)]
    message = f'Scale.autoscaling "{target.name}" is invalid: spec.replicas: {causes[0].message}'
    return ApiError(422, "Invalid", message, group=SCALE.group, kind=SCALE.name, name=target.name, causes=causes)
