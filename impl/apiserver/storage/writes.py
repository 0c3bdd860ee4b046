"""Writes: compare-and-swap transactions on the revision at which the object was read (pkg/storage/etcd3/store.go).

A caller may suggest a cached object, which saves a read. It never decides: what is rejected on it is tried again on the stored
object.
"""

from collections.abc import Callable
from contextlib import suppress
from typing import NamedTuple, cast

from kubeproof.impl.apiserver.schema import encode
from kubeproof.impl.apiserver.storage.errors import (
    AlreadyExists,
    Expired,
    InvalidVersion,
    NotFound,
    ObjectTooLarge,
    PreconditionFailed,
    StorageError,
    TooLargeResourceVersion,
    VersionOnCreate,
)
from kubeproof.impl.apiserver.storage.objects import Object, decoded, encoded, parsed_version, prepared, version_of, with_version
from kubeproof.impl.apiserver.storage.operation import Operation
from kubeproof.impl.store.errors import ErrCompacted, ErrFutureRev, ErrRequestTooLarge
from kubeproof.impl.store.requests import (
    CompactionRequest,
    Compare,
    CompareTarget,
    DeleteRangeRequest,
    PutRequest,
    RangeRequest,
    RangeResponse,
    RequestOp,
    TxnRequest,
    TxnResponse,
)
from kubeproof.impl.store.sizes import entry_bytes

COMPACT_KEY = b"compact_rev_key"
"""The key at which the API servers of a cluster agree on who compacts (pkg/storage/etcd3/compact.go)."""
SENT_MAX = 2 * 1024 * 1024
"""The largest request that etcd's client sends at all (etcd, client/v3/options.go)."""


class Preconditions(NamedTuple):
    """Conditions on the stored object; "" accepts any."""

    uid: str = ""
    resource_version: str = ""

    def check(self, found: Object) -> None:
        """Raise PreconditionFailed if the object is another one."""
        uid = found.get("metadata", {}).get("uid", "")
        if self.uid not in ("", uid) or self.resource_version not in ("", version_of(found)):
            raise PreconditionFailed


ANY = Preconditions()


class _Found(NamedTuple):
    """An object under a key: its stored form and revision (0: there is none), and the revision of the store."""

    data: bytes
    revision: int
    at: int
    is_new: bool = False
    """Whether it was never updated."""

    def value(self) -> Object:
        return decoded(self.data, self.revision) if self.revision else {}


def create(key: str, value: Object) -> Operation[Object]:
    """Store a new object. A resourceVersion that is no number does not matter."""
    name = prepared(key).encode()
    with suppress(InvalidVersion):
        if parsed_version(version_of(value)):
            raise VersionOnCreate
    new = encode(value)
    done = yield from _if_unchanged(name, 0, PutRequest(name, encoded(new)))
    if not done.succeeded:
        raise AlreadyExists
    return with_version(new, _revision(done))


def update(
    key: str,
    change: Callable[[Object], Object],
    preconditions: Preconditions = ANY,
    cached: Object | None = None,
    *,
    ignore_not_found: bool = False,
) -> Operation[Object]:
    """Replace an object by what `change` makes of it, which may raise StorageError. An equal object is not written.

    With `ignore_not_found`, `change` is given an empty object where there is none.
    """
    name = prepared(key).encode()
    is_current = cached is None
    found = (yield from _read(name)) if cached is None else _suggested(cached)
    while True:
        if not found.revision and not ignore_not_found:
            raise NotFound(found.at)
        try:
            preconditions.check(found.value())
            new = encode(change(found.value()))
        except StorageError:
            if is_current:
                raise
            found, is_current = (yield from _read(name)), True
            continue
        data = encoded(new)
        if found.revision and data == found.data:
            if is_current:
                return found.value()
            found, is_current = (yield from _read(name)), True
            continue
        done = yield from _if_unchanged(name, found.revision, PutRequest(name, data))
        if done.succeeded:
            return with_version(new, _revision(done))
        found, is_current = _other(done), True


def replace(key: str, value: Object, old: Object, *, writes_new: bool = False) -> Operation[Object]:
    """Replace an object, given as it was read. Raises PreconditionFailed if it was changed, NotFound if it was deleted.

    An equal object is not written, except with `writes_new` as the first update of a new object.
    """
    name, new = prepared(key).encode(), encode(value)
    data = encoded(new)
    if new == old:
        found = yield from _read(name)
        if str(found.revision) != version_of(old):
            raise PreconditionFailed if found.revision else NotFound(found.at)
        if data == found.data and not (writes_new and found.is_new):  # Python takes 1 and true for equal
            return new
    done = yield from _if_unchanged(name, parsed_version(version_of(old)), PutRequest(name, data))
    if done.succeeded:
        return with_version(new, _revision(done))
    other = _other(done)
    raise PreconditionFailed if other.revision else NotFound(other.at)


def delete(
    key: str,
    preconditions: Preconditions = ANY,
    validate: Callable[[Object], None] = lambda _: None,
    cached: Object | None = None,
) -> Operation[Object]:
    """Delete an object, unless `validate` raises StorageError. Returns its last state, with the version of the deletion."""
    name = prepared(key).encode()
    is_current = cached is None
    found = (yield from _read(name)) if cached is None else _suggested(cached)
    while True:
        if not found.revision:
            raise NotFound(found.at)
        try:
            preconditions.check(found.value())
            validate(found.value())
        except StorageError:
            if is_current:
                raise
            found, is_current = (yield from _read(name)), True
            continue
        done = yield from _if_unchanged(name, found.revision, DeleteRangeRequest(name))
        if done.succeeded:
            return decoded(found.data, _revision(done))
        found, is_current = _other(done), True


def compact(version: int) -> Operation[None]:
    """Forget all states before a version. The write that says so takes a version of its own, which no watch shows."""
    yield PutRequest(COMPACT_KEY, str(version).encode())
    try:
        yield CompactionRequest(version)
    except ErrCompacted:
        raise Expired from None
    except ErrFutureRev:
        raise TooLargeResourceVersion from None


# ---- transactions


def _suggested(cached: Object) -> _Found:
    return _Found(encoded(encode(cached)), parsed_version(version_of(cached)), 0)


def _read(name: bytes) -> Operation[_Found]:
    return _found(cast(RangeResponse, (yield RangeRequest(name))))


def _if_unchanged(name: bytes, revision: int, write: RequestOp) -> Operation[TxnResponse]:
    """Write if the key was last changed at this revision (0: does not exist); else read it."""
    unchanged = Compare(target=CompareTarget.MOD, key=name, mod_revision=revision)
    request = TxnRequest((unchanged,), (write,), (RangeRequest(name),))
    try:
        return cast(TxnResponse, (yield request))
    except ErrRequestTooLarge as error:
        size = entry_bytes(request)
        unsent = f"rpc error: code = ResourceExhausted desc = trying to send message larger than max ({size} vs. {SENT_MAX})"
        raise ObjectTooLarge(unsent if size > SENT_MAX else error.text) from None


def _other(done: TxnResponse) -> _Found:
    """The object that was there instead."""
    return _found(cast(RangeResponse, done.responses[0]))


def _found(response: RangeResponse) -> _Found:
    assert response.header is not None
    at = response.header.revision
    if not response.kvs:
        return _Found(b"", 0, at)
    pair = response.kvs[0]
    return _Found(pair.value, pair.mod_revision, at, is_new=pair.version == 1)


def _revision(done: TxnResponse) -> int:
    assert done.header is not None
    return done.header.revision
