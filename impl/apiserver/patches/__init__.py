"""Patches: what a PATCH request makes of an object. Each format has a file of its own."""

from collections.abc import Hashable

from kubeproof.impl.apiserver.bodies import content_type, named, parsed, patched_object, unsupported_media_type
from kubeproof.impl.apiserver.context import Admission, Context
from kubeproof.impl.apiserver.custom.correlation import identity
from kubeproof.impl.apiserver.list_options import is_true
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.patches.go_json import go_json, go_text
from kubeproof.impl.apiserver.patches.json_patch import json_patched, operation_problems
from kubeproof.impl.apiserver.patches.merge import merge_patched
from kubeproof.impl.apiserver.patches.server_side_apply import applied
from kubeproof.impl.apiserver.patches.strategic_merge import strategic_merge_patched
from kubeproof.impl.apiserver.paths import Target
from kubeproof.impl.apiserver.schema import load, plain, strict_problems, text_of, type_of
from kubeproof.impl.apiserver.storage import Operation
from kubeproof.impl.apiserver.strategy import Kind, Object
from kubeproof.impl.apiserver.write_options import APPLY_PATCH
from kubeproof.impl.apiserver.writes import conflict, update, update_or_create

JSON_PATCH = "application/json-patch+json"
MERGE_PATCH = "application/merge-patch+json"
STRATEGIC_MERGE_PATCH = "application/strategic-merge-patch+json"
PATCHES = (JSON_PATCH, MERGE_PATCH, STRATEGIC_MERGE_PATCH, APPLY_PATCH)


def patch(request: Request, target: Target, admission: Admission, context: Context) -> Operation[tuple[int, Object]]:
    """Patch an object. Only server-side apply creates one that does not exist. Returns also the HTTP status."""
    strategy = target.kind.strategy
    _require_known(content_type(request), target.kind)

    def patched(old: Object) -> Object:
        return checked(patched_by(request, strategy.served(old), target.kind, context))

    def with_configuration(old: Object | None) -> Object:
        live, force = strategy.served(load(old)) if old else None, is_true(request.query, "force")
        value = applied(target, live, request.body, context, force=force)
        if not old and (uid := value["metadata"].get("uid")):
            raise conflict(target, f"uid mismatch: the provided object specified uid {uid}, and no existing object was found")
        if strategy.is_custom and live and _without_owners(value) == _without_owners(live):
            # An apply that changes nothing does not bring the defaults of its version.
            return load(live | {"metadata": value["metadata"]})
        return checked(patched_object(value, target.kind, context, lambda: go_json(value)))

    def checked(value: Object) -> Object:
        if target.namespace:
            value["metadata"].setdefault("namespace", target.namespace)
        return named(value, target)

    if content_type(request) != APPLY_PATCH:
        return 200, (yield from update(target, patched, admission, context, verb="patch"))
    if target.subresource:
        return 200, (yield from update(target, with_configuration, admission, context, verb="apply"))
    return (yield from update_or_create(target, with_configuration, admission, context, verb="apply"))


def _without_owners(value: Object) -> Hashable:
    return identity(value | {"metadata": value["metadata"] | {"managedFields": None}})


def _require_known(media_type: str, kind: Kind) -> None:
    """Raise ApiError for another media type than those of patches. Strategic merge needs the type of the kind."""
    known = [each for each in PATCHES if each != STRATEGIC_MERGE_PATCH or not kind.strategy.is_custom]
    if media_type not in known:
        raise unsupported_media_type(*known)


def patched_by(request: Request, old: Object, kind: Kind, context: Context) -> Object:
    """The object that a patch makes of another one, which is not changed. Raises ApiError."""
    media_type, type_ = content_type(request), type_of(kind.api_version, kind.name)
    _require_known(media_type, kind)
    patch = parsed(request.body)
    if problems := strict_problems(patch):
        patch = plain(patch)
    if media_type == STRATEGIC_MERGE_PATCH and type_:
        value = strategic_merge_patched(old, patch, type_)
        for name, own in (("apiVersion", kind.api_version), ("kind", kind.name)):
            if isinstance(value.get(name, ""), str):  # the name of another kind does not matter here
                value[name] = own
        return patched_object(value, kind, context, lambda: go_text(patch), problems)
    if media_type == JSON_PATCH:
        if context.field_validation != "Ignore":
            problems = [f"json patch {problem}" for problem in problems] + operation_problems(patch)
        value = json_patched(old, text_of(request.body))
    else:
        value = merge_patched(old, patch)
    return patched_object(value, kind, context, lambda: go_json(value), problems)
