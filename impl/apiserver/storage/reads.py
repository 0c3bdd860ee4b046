"""Reads in every mode of resourceVersion, and paging (pkg/storage/etcd3/store.go and pkg/storage/util.go).

A read without a version is consistent: it shows the newest state. With a version it is "not older than" it, or exactly of it.
"""

from collections.abc import Callable, Iterable, Mapping
from enum import StrEnum
from typing import Any, NamedTuple, cast

from kubeproof.impl.apiserver.selectors import EVERYTHING, Selector, fields_of, labels_of
from kubeproof.impl.apiserver.storage.continue_token import ContinueToken
from kubeproof.impl.apiserver.storage.errors import BadRequest, Expired, InvalidVersion, NotFound, TooLargeResourceVersion
from kubeproof.impl.apiserver.storage.objects import Object, decoded, end_of_prefix, parsed_version, prepared, version_of
from kubeproof.impl.apiserver.storage.operation import Operation
from kubeproof.impl.store.errors import ErrCompacted, ErrFutureRev
from kubeproof.impl.store.requests import RangeRequest, RangeResponse

PAGE_MAX = 10_000
"""The greatest number of keys in one request, where a selector makes several necessary."""


Fields = Callable[[Object], Mapping[str, str]]
"""Returns the fields of an object that selectors support. They are the same for all objects of a kind."""


class VersionMatch(StrEnum):
    """resourceVersionMatch"""

    UNSET = ""
    EXACT = "Exact"
    NOT_OLDER_THAN = "NotOlderThan"


class ListOptions(NamedTuple):
    """`recursive` lists all objects below a key; otherwise the list has the object under the key, if there is one."""

    recursive: bool = False
    resource_version: str = ""
    match: VersionMatch = VersionMatch.UNSET
    limit: int = 0
    continue_: str = ""
    labels: Selector = EVERYTHING
    fields: Selector = EVERYTHING

    def selects(self, value: Object, fields: Fields) -> bool:
        """Whether the list shows this object."""
        return (not self.labels.requirements or self.labels.matches(labels_of(value))) and (
            not self.fields.requirements or self.fields.matches(fields(value))
        )


class ObjectList(NamedTuple):
    """The objects at one version, a token if there may be more, and how many more if that is known."""

    items: tuple[Object, ...]
    resource_version: int
    continue_: str = ""
    remaining: int | None = None


ALL = ListOptions()


def get(
    key: str, resource_version: str = "", *, known: Object | None = None, ignore_not_found: bool = False
) -> Operation[Object]:
    """Read an object at least as new as a version. With `ignore_not_found` an object that does not exist is empty.

    If the store has the object as it is `known`, this one is returned, which spares decoding it.
    """
    least = parsed_version(resource_version)
    response = cast(RangeResponse, (yield RangeRequest(prepared(key).encode())))
    revision = _revision(response, least)
    if response.kvs:
        found = response.kvs[0]
        return known if known and version_of(known) == str(found.mod_revision) else decoded(found.value, found.mod_revision)
    if ignore_not_found:
        return {}
    raise NotFound(revision)


def list_(
    key: str, options: ListOptions = ALL, fields: Fields = fields_of, part: Callable[[Object], Object] | None = None
) -> Operation[ObjectList]:
    """List objects. With `part`, only that much of each is kept while the next ones are decoded."""
    prefix = prepared(key, recursive=options.recursive)
    at, start = _position(prefix, options)
    least = 0 if at else wanted_version(options)
    end = end_of_prefix(prefix) if options.recursive else b""
    limit = options.limit if options.recursive else 0
    found: list[Any] = []
    last, size = start, limit
    while True:
        try:
            response = cast(RangeResponse, (yield RangeRequest(last, end, limit=size, revision=at)))
        except ErrCompacted:
            raise Expired from None
        except ErrFutureRev:
            raise TooLargeResourceVersion from None
        at = at or _revision(response, least)
        more = response.more
        for each in response.kvs:
            if limit and len(found) == limit:
                more = True
                break
            last = each.key + b"\0"
            value = decoded(each.value, each.mod_revision)
            if options.selects(value, fields):
                found.append(part(value) if part else value)
        if not more or (limit and len(found) == limit):
            break
        size = min(2 * size, PAGE_MAX)
    if not more:
        return ObjectList(tuple(found), at)
    return page(found, at, options, last[:-1].decode().removeprefix(prefix), response.count - limit)


def page(found: Iterable[Object], version: int, options: ListOptions, last: str, remaining: int) -> ObjectList:
    """A list that ends behind the key `last`, before so many other objects. With a selector nobody can say how many match."""
    is_selective = bool(options.labels.requirements or options.fields.requirements)
    token = ContinueToken(f"{last}\0", version).encode()
    return ObjectList(tuple(found), version, token, None if is_selective else remaining)


def _position(prefix: str, options: ListOptions) -> tuple[int, bytes]:
    """The revision at which to read (0: the newest), and the first key."""
    if options.recursive and options.continue_:
        token = ContinueToken.decode(options.continue_)
        if options.resource_version not in ("", "0"):
            raise BadRequest("specifying resource version is not allowed when using continue")
        return max(token.version, 0), (prefix + token.start).encode()
    return wanted_version(options) if is_exact(options) else 0, prefix.encode()


def is_exact(options: ListOptions) -> bool:
    """Whether a list shows one certain state; otherwise any that is not older than the version will do."""
    if options.recursive and options.continue_:
        return True
    if options.match is VersionMatch.UNSET:
        return options.recursive and options.limit > 0 and wanted_version(options) > 0
    return options.match is VersionMatch.EXACT


def wanted_version(options: ListOptions) -> int:
    """The version that a list wants; 0 is none in particular. Raises BadRequest."""
    try:
        return parsed_version(options.resource_version)
    except InvalidVersion:
        raise BadRequest("invalid resource version") from None


def _revision(response: RangeResponse, least: int) -> int:
    """The revision of the store. Raises TooLargeResourceVersion if it has not reached the least one."""
    assert response.header is not None
    if response.header.revision < least:
        raise TooLargeResourceVersion
    return response.header.revision
