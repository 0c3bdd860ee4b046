"""Gets, lists and watches (apiserver, pkg/endpoints/handlers/get.go)."""

from kubeproof.impl.apiserver import representation, storage
from kubeproof.impl.apiserver.context import Context
from kubeproof.impl.apiserver.custom.conversion import converted, in_version
from kubeproof.impl.apiserver.custom.converted_watch import ConvertedWatch
from kubeproof.impl.apiserver.errors import ApiError, TooEarly, bad_request
from kubeproof.impl.apiserver.list_options import list_options, selectors, watch_options
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.names import PATH_SEGMENT
from kubeproof.impl.apiserver.paths import Target
from kubeproof.impl.apiserver.representation import Representation
from kubeproof.impl.apiserver.selectors import EVERYTHING
from kubeproof.impl.apiserver.storage import ContinueToken, ListOptions, ObjectList, Operation, VersionMatch, WatchCaches
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.apiserver.watch import INITIAL_EVENTS_END, Event, Watch, bookmark
from kubeproof.impl.apiserver.writes import not_found


def get(caches: WatchCaches, request: Request, target: Target, context: Context) -> Operation[Object]:
    """Read an object that may be shared: do not change it. Raises ApiError."""
    stored = yield from _stored(caches, request.query.get("resourceVersion", ""), target)
    return (yield from in_version(target.kind, stored, context))


def _stored(caches: WatchCaches, version: str, target: Target) -> Operation[Object]:
    key = target.key
    try:
        if not target.kind.strategy.is_cached:
            return (yield from storage.get(key, version))
        return (yield from storage.cached_get(caches.of(key), key, version))
    except storage.NotFound:
        raise not_found(target) from None
    except storage.InvalidVersion:
        raise _no_version(version) if target.kind.strategy.is_cached else bad_request("invalid resource version") from None
    except storage.TooLargeResourceVersion:
        raise _too_early(version, target) from None


def listed(caches: WatchCaches, request: Request, target: Target, context: Context) -> Operation[ObjectList]:
    """List a collection. Its objects are shared: do not change them. Raises ApiError."""
    return (yield from _in_version(caches, target, list_options(request.query, target.kind.strategy), context))


def shown(found: ObjectList, target: Target, show: Representation) -> Object:
    """A list as the client wants to see it."""
    metadata: Object = {"resourceVersion": str(found.resource_version)}
    if found.continue_:
        metadata["continue"] = found.continue_
    if found.remaining is not None:
        metadata["remainingItemCount"] = found.remaining
    return representation.shown_list(target.kind, found.items, metadata, show)


def watch(caches: WatchCaches, request: Request, target: Target, show: Representation, context: Context) -> Operation[Watch]:
    """Open a watch. It begins with the objects that there are, unless the client has a version from which it goes on."""
    version, options = request.query.get("resourceVersion", ""), watch_options(request.query)
    labels, fields = selectors(request.query, target.kind.strategy)
    selected = ListOptions(not target.name, labels=labels, fields=fields)
    show_event = representation.ShownEvents(show)
    if target.kind.strategy.converted_versions:
        opened: Watch = ConvertedWatch(
            caches.of(target.key), target, selected, show_event, context, has_bookmarks=options.bookmarks
        )
    else:
        opened = Watch(caches.of(target.key), target, selected, show_event, has_bookmarks=options.bookmarks)
    try:
        since = storage.parsed_version(version)
    except storage.InvalidVersion:
        raise _no_version(version) from None
    initial: list[Event] = []
    if options.initial_events or not since:
        # Without sendInitialEvents, no version means any state that the server has.
        least = "0" if options.initial_events is None else version
        match = VersionMatch.NOT_OLDER_THAN if least else VersionMatch.UNSET
        try:
            found = yield from _in_version(caches, target, selected._replace(resource_version=least, match=match), context)
        except TooEarly as error:
            context.awaited_version = error.version
            opened.fail(error)
            return opened
        since = found.resource_version
        if options.initial_events is not False:
            initial = [Event("ADDED", item) for item in found.items]
        if options.initial_events and options.bookmarks:
            initial.append(bookmark(target.kind, since, INITIAL_EVENTS_END))
    opened.go_on(since, initial)
    return opened


def _in_version(caches: WatchCaches, target: Target, options: ListOptions, context: Context) -> Operation[ObjectList]:
    """List objects. Where a webhook converts them, a field selector is about the converted ones, so pages may be short."""
    kind = target.kind
    if not kind.strategy.converted_versions:
        return (yield from _objects(caches, target, options))
    is_about_version = any(not each.key.startswith("metadata.") for each in options.fields.requirements)
    found = yield from _objects(caches, target, options._replace(fields=EVERYTHING) if is_about_version else options)
    items = yield from converted(kind, found.items, kind.api_version, context)
    selected = tuple(each for each in items if options.selects(each, kind.strategy.fields))
    return found._replace(items=selected, remaining=None if is_about_version else found.remaining)


def _objects(caches: WatchCaches, target: Target, options: ListOptions) -> Operation[ObjectList]:
    """List the objects of a target. Where a selector leaves only one name, there is no need to look at the others."""
    name = options.fields.exact("metadata.name")
    if name and not PATH_SEGMENT.problem(name) and target.is_collection:
        target, options = target._replace(name=name), options._replace(recursive=False)
    try:
        if not target.kind.strategy.is_cached:
            return (yield from storage.list_(target.key, options, target.kind.strategy.fields))
        return (yield from storage.cached_list(caches.of(target.key), target.key, options, target.kind.strategy.fields))
    except storage.BadRequest as error:
        raise bad_request(str(error)) from None
    except storage.TooLargeResourceVersion:
        version = ContinueToken.decode(options.continue_).version if options.continue_ else options.resource_version
        raise _too_early(str(version), target) from None
    except storage.Expired:
        if not options.continue_:
            raise ApiError(410, "Expired", "The resourceVersion for the provided list is too old.") from None
        start = ContinueToken.decode(options.continue_).start
        message = "The provided continue parameter is too old to display a consistent list result."
        raise ApiError(410, "Expired", message, continue_=ContinueToken(start, -1).encode()) from None


def _no_version(text: str) -> ApiError:
    return ApiError(500, "", f'resourceVersion: Invalid value: "{text}": strconv.ParseUint: invalid syntax')


def _too_early(version: str, target: Target) -> TooEarly:
    """Only a cache may reach the version soon."""
    return TooEarly(version, retry_after=1 if target.kind.strategy.is_cached else 0)
