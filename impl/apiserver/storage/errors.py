"""Why the storage rejects a request (k8s.io/apiserver, pkg/storage/errors.go). Nothing has changed then."""


class StorageError(Exception):
    """A rejected request."""


class NotFound(StorageError):
    """There is no object under the key at `resource_version`."""

    def __init__(self, resource_version: int) -> None:
        super().__init__(f"not found at resourceVersion {resource_version}")
        self.resource_version = resource_version


class AlreadyExists(StorageError):
    """There is an object under the key."""


class PreconditionFailed(StorageError):
    """The stored object has another uid or resourceVersion than the request demands."""


class VersionOnCreate(StorageError):
    """An object that is created must not have a resourceVersion."""


class EmptyKey(StorageError):
    """The key is empty."""


class InvalidKey(StorageError):
    """The key has an element `.` or `..`."""


class InvalidVersion(StorageError):
    """The resourceVersion is no number."""


class BadRequest(StorageError):
    """The options of a list contradict each other, or cannot be read."""


class Expired(StorageError):
    """The store has compacted the wanted version."""


class ObjectTooLarge(StorageError):
    """The store does not accept an object of this size. The argument is the error of etcd or of its client."""


class TooLargeResourceVersion(StorageError):
    """The store has not reached the wanted version."""
