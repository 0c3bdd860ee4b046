"""Reads of a server that has a watch cache, which answers what it can (apiserver, pkg/storage/cacher/delegator.go).

A consistent read is answered from memory if the cache has seen the newest version of the store, else by the store.
"""

from typing import cast

from kubeproof.impl.apiserver.selectors import fields_of
from kubeproof.impl.apiserver.storage import reads
from kubeproof.impl.apiserver.storage.errors import NotFound, TooLargeResourceVersion
from kubeproof.impl.apiserver.storage.objects import PREFIX, Object, parsed_version, prepared
from kubeproof.impl.apiserver.storage.operation import Operation
from kubeproof.impl.apiserver.storage.reads import ALL, Fields, ListOptions, ObjectList
from kubeproof.impl.apiserver.storage.watch_cache import WatchCache
from kubeproof.impl.store.requests import RangeRequest, RangeResponse


def get(cache: WatchCache, key: str, resource_version: str = "") -> Operation[Object]:
    """Read an object, without a version from the store. It may be shared: do not change it."""
    found = cache.get(prepared(key).removeprefix(PREFIX))
    if not resource_version:
        return (yield from reads.get(key, known=found))
    _require(cache, parsed_version(resource_version))
    if found is None:
        raise NotFound(cache.version)
    return found


def list_(cache: WatchCache, key: str, options: ListOptions = ALL, fields: Fields = fields_of) -> Operation[ObjectList]:
    """List objects as `reads.list_` does, at version 0 without a limit. They may be shared: do not change them."""
    if options.resource_version == "0":
        options = options._replace(limit=0)
    least = reads.wanted_version(options)
    if reads.is_exact(options) or (not options.resource_version and not (yield from _is_newest(cache))):
        return (yield from reads.list_(key, options, fields))
    _require(cache, least)
    return _selected(cache, prepared(key, recursive=options.recursive).removeprefix(PREFIX), options, fields)


def _is_newest(cache: WatchCache) -> Operation[bool]:
    """Whether the cache has seen the version of the store."""
    if cache.bugs.any_progress_counts_as_newest:
        return True
    response = cast(RangeResponse, (yield RangeRequest(PREFIX.encode())))
    assert response.header is not None
    return cache.catch_up() >= response.header.revision


def _require(cache: WatchCache, version: int) -> None:
    if cache.version < version and cache.catch_up() < version:
        raise TooLargeResourceVersion


def _selected(cache: WatchCache, key: str, options: ListOptions, fields: Fields) -> ObjectList:
    """The list as the cache has it."""
    limit = options.limit if options.recursive else 0
    keys = cache.keys(key) if options.recursive else [key]
    found: list[Object] = []
    for number, each in enumerate(keys, 1):
        value = cache.get(each)
        if value is not None and options.selects(value, fields):
            found.append(value)
            if len(found) == limit and number < len(keys):
                return reads.page(found, cache.version, options, each.removeprefix(key), len(keys) - number)
    return ObjectList(tuple(found), cache.version)
