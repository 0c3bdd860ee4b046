"""Creates and updates objects (apiserver, pkg/registry/generic/registry/store.go)."""

from collections.abc import Callable, Iterable
from contextlib import suppress
from typing import Literal

from kubeproof.impl.apiserver import metadata, storage
from kubeproof.impl.apiserver.context import Admission, Context, Write
from kubeproof.impl.apiserver.custom.conversion import for_store, in_version
from kubeproof.impl.apiserver.errors import ApiError, Cause
from kubeproof.impl.apiserver.managed_fields.tracking import keep_times, tracker_of
from kubeproof.impl.apiserver.paths import Target
from kubeproof.impl.apiserver.releases.dropping import drop_pod_level_resize
from kubeproof.impl.apiserver.releases.kinds import is_served
from kubeproof.impl.apiserver.releases.validation import validate
from kubeproof.impl.apiserver.schema import encode
from kubeproof.impl.apiserver.storage import NotFound, Operation, PreconditionFailed, Preconditions
from kubeproof.impl.apiserver.strategy import Object

Verb = Literal["update", "patch", "apply"]
"""Change of an object by a client. Server-side apply has noted the owners of fields already."""
MODIFIED = "the object has been modified; please apply your changes to the latest version and try again"


def create(target: Target, value: Object, admission: Admission, context: Context, *, verb: Verb = "update") -> Operation[Object]:
    """Store a new object."""
    if not is_served(target.kind, context.settings.release):
        raise ApiError(404, "NotFound", "the server could not find the requested resource")
    write = Write(target, value, None)
    _warn_of_duplicate_owners(value, context)
    if verb != "apply" and context.settings.notes_managers:
        tracker_of(target.kind, target.subresource).note(value, None, context.manager, context.now)
    try:
        yield from admission.admit(write, context)
        stored = yield from _create(write, value, admission, context)
    except ApiError, storage.ObjectTooLarge:
        yield from _undo(write)
        raise
    yield from admission.finish(write, context)
    return (yield from in_version(target.kind, stored, context))


def _undo(write: Write) -> Operation[None]:
    """Take back what the plugins have written."""
    for operation in reversed(write.undo):
        yield from operation


def _create(write: Write, value: Object, admission: Admission, context: Context) -> Operation[Object]:
    target = write.target
    kind, strategy = target.kind, target.kind.strategy
    metadata.begin(value, strategy, context.now, context.random)
    strategy.prepare_for_create(value)
    strategy.note_time(value, None, context.now)
    require_valid(target, value, None, context)
    yield from admission.validate(write, context)
    name = value["metadata"]["name"]
    key, value = target._replace(name=name).key, (yield from for_store(kind, value, context))
    try:
        if not context.dry_run:
            return (yield from storage.create(key, value))
        if not (yield from storage.get(key, ignore_not_found=True)):
            return encode(value)
    except storage.AlreadyExists:
        pass
    except storage.VersionOnCreate:
        raise ApiError(500, "", "resourceVersion should not be set on objects to be created") from None
    existing = yield from storage.get(key, ignore_not_found=True)
    is_deleted = existing.get("metadata", {}).get("deletionTimestamp")
    message = f'{"object is being deleted: " if is_deleted else ""}{kind.resource} "{name}" already exists'
    raise ApiError(409, "AlreadyExists", message, group=kind.group, kind=kind.plural, name=name)


def update(
    target: Target, change: Callable[[Object], Object], admission: Admission, context: Context, *, verb: Verb = "update"
) -> Operation[Object]:
    """Replace an object by what `change` makes of its stored form, or the part of it that the subresource is.

    `change` is called again if somebody else writes meanwhile. It returns a new object, and does not change the stored one.
    """
    while True:
        stored = yield from read(target)
        seen = yield from in_version(target.kind, stored, context)
        old = target.kind.strategy.loaded(seen)
        value = change(seen)
        named = Preconditions()
        if verb == "update":
            _require_uid(target, value, old["metadata"]["uid"])
            named = Preconditions(uid=value["metadata"].get("uid") or "")
        write = Write(target, value, old)
        _warn_of_duplicate_owners(value, context)
        if verb != "apply" and context.settings.notes_managers:
            tracker_of(target.kind, target.subresource).note(value, old, context.manager, context.now)
        try:
            yield from admission.admit(write, context)
            stored, is_gone = yield from _update(write, stored, named, admission, context)
        except PreconditionFailed:
            yield from _undo(write)
            continue
        except ApiError, storage.ObjectTooLarge:
            yield from _undo(write)
            raise
        yield from admission.finish(Write(target, None, old) if is_gone else write, context)
        return (yield from in_version(target.kind, stored, context))


def update_or_create(
    target: Target,
    change: Callable[[Object | None], Object],
    admission: Admission,
    context: Context,
    *,
    verb: Verb = "update",
) -> Operation[tuple[int, Object]]:
    """Update an object, or create what `change` makes of None if it does not exist. Returns also the HTTP status."""
    while True:
        try:
            return 200, (yield from update(target, change, admission, context, verb=verb))
        except ApiError as error:
            if error.reason != "NotFound":
                raise
        new = change(None)
        if verb == "update":
            _require_uid(target, new, "")
        if not context.dry_run:
            new["metadata"].pop("resourceVersion", None)
        try:
            return 201, (yield from create(target, new, admission, context, verb=verb))
        except ApiError as error:
            if error.reason != "AlreadyExists":
                raise


def _require_uid(target: Target, value: Object, found: str) -> None:
    """An update that names a uid is meant for no other object."""
    if (wanted := value["metadata"].get("uid")) and wanted != found:
        raise conflict(target, f"Precondition failed: UID in precondition: {wanted}, UID in object meta: {found}")


def _update(
    write: Write, stored: Object, named: Preconditions, admission: Admission, context: Context
) -> Operation[tuple[Object, bool]]:
    """Replace what was read as `stored`. Returns the object, and whether this was its last finalizer.

    `named` has the uid in an update; a patch passes on none. Raises PreconditionFailed if somebody else has written.
    """
    target, value, old = write.target, write.value, write.old
    assert value is not None
    assert old is not None
    _prepare(target, value, old, context)
    keep_times(value, old)
    yield from admission.validate(write, context)
    is_gone = bool(old["metadata"].get("deletionTimestamp")) and not target.kind.strategy.is_kept(value) and not _grace(old)
    value = yield from for_store(target.kind, value, context)
    if context.dry_run:
        return encode(value), is_gone
    try:
        if not is_gone:
            writes_new = target.kind.strategy.is_completed_when_read(old)
            return (yield from storage.replace(target.key, value, stored, writes_new=writes_new)), False
        if context.bugs.last_finalizer_removes_successor:
            with suppress(NotFound):  # deleteWithoutFinalizers also succeeds if another request was faster.
                yield from storage.delete(target.key, named, cached=old)
        else:
            yield from storage.delete(target.key, Preconditions(resource_version=old["metadata"]["resourceVersion"]), cached=old)
        return encode(value), True
    except NotFound:
        raise not_found(target) from None


def _warn_of_duplicate_owners(value: Object, context: Context) -> None:
    if warning := metadata.without_duplicate_owners(value):
        context.warnings.append(warning)


def _grace(value: Object) -> int:
    return int(value["metadata"].get("deletionGracePeriodSeconds") or 0)


def _prepare(target: Target, value: Object, old: Object, context: Context) -> None:
    """Check the version that the client has seen, keep what it may not change, and validate the result."""
    strategy = target.kind.strategy
    given, before = value["metadata"], old["metadata"]
    try:
        version = storage.parsed_version(str(given.get("resourceVersion") or ""))
    except storage.InvalidVersion:
        raise ApiError(500, "", f'strconv.ParseUint: parsing "{given["resourceVersion"]}": invalid syntax') from None
    if not version and not strategy.updates_without_version and not context.bugs.version_never_required:
        cause = Cause("metadata.resourceVersion", "FieldValueInvalid", "must be specified for an update")
        raise invalid(target, value, [cause], shown=target.kind.plural)
    if version and str(version) != before["resourceVersion"]:
        raise conflict(target, MODIFIED)
    strategy.prepare_for_update(value, old, target.subresource)
    if target.subresource == "resize":
        drop_pod_level_resize(value, old, context.settings.release)
    strategy.note_time(value, old, context.now)
    metadata.carry_over(value, old, is_new_generation=strategy.is_new_generation(value, old, target.subresource))
    given["resourceVersion"] = before["resourceVersion"]
    require_valid(target, value, old, context)


def read(target: Target) -> Operation[Object]:
    """Read the newest state of an object."""
    try:
        return (yield from storage.get(target.key))
    except NotFound:
        raise not_found(target) from None


# ---- errors


def require_valid(target: Target, value: Object, old: Object | None, context: Context) -> None:
    """Raise ApiError with all problems of an object."""
    causes = [
        *metadata.validated(value, old, target.kind.strategy),
        *validate(target, value, old, context),
    ]
    if causes:
        raise invalid(target, value, causes)


def invalid(target: Target, value: Object, causes: Iterable[Cause], shown: str = "") -> ApiError:
    """The object breaks rules of its kind. The details name the kind as it is stored, unless they are to show something else."""
    causes, kind, name = list(causes), value.get("kind", target.kind.name), value["metadata"].get("name", "")
    group = value["apiVersion"].rpartition("/")[0]
    problems = [f"{cause.field}: {cause.message}" for cause in causes]
    message = f'{kind}{group and "."}{group} "{name}" is invalid: ' + (
        problems[0] if len(problems) == 1 else f"[{', '.join(problems)}]"
    )
    return ApiError(422, "Invalid", message, group=group, kind=shown or kind, name=name, causes=causes)


def not_found(target: Target) -> ApiError:
    """There is no object of this name."""
    kind, name = target.kind, target.name
    return ApiError(404, "NotFound", f'{kind.resource} "{name}" not found', group=kind.group, kind=kind.plural, name=name)


def conflict(target: Target, message: str, *, is_precondition: bool = False) -> ApiError:
    """The object is another one than the client has seen."""
    kind, name = target.kind, target.name
    shown = kind.name if is_precondition else kind.plural
    text = f'Operation cannot be fulfilled on {shown if is_precondition else kind.resource} "{name}": {message}'
    return ApiError(409, "Conflict", text, group=kind.group, kind=shown, name=name)
