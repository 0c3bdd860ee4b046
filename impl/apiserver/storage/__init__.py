"""Objects under keys of etcd, as Kubernetes stores them (k8s.io/apiserver, pkg/storage/etcd3)."""

from kubeproof.impl.apiserver.storage.cached_reads import get as cached_get
from kubeproof.impl.apiserver.storage.cached_reads import list_ as cached_list
from kubeproof.impl.apiserver.storage.changes import Change
from kubeproof.impl.apiserver.storage.continue_token import ContinueToken
from kubeproof.impl.apiserver.storage.errors import (
    AlreadyExists,
    BadRequest,
    EmptyKey,
    Expired,
    InvalidKey,
    InvalidVersion,
    NotFound,
    ObjectTooLarge,
    PreconditionFailed,
    StorageError,
    TooLargeResourceVersion,
    VersionOnCreate,
)
from kubeproof.impl.apiserver.storage.objects import parsed_version
from kubeproof.impl.apiserver.storage.operation import Operation, run
from kubeproof.impl.apiserver.storage.reads import ListOptions, ObjectList, VersionMatch, get, is_exact, list_
from kubeproof.impl.apiserver.storage.watch_cache import Interest, WatchCache, WatchCaches
from kubeproof.impl.apiserver.storage.writes import Preconditions, compact, create, delete, replace, update

__all__ = [
    "AlreadyExists",
    "BadRequest",
    "Change",
    "ContinueToken",
    "EmptyKey",
    "Expired",
    "Interest",
    "InvalidKey",
    "InvalidVersion",
    "ListOptions",
    "NotFound",
    "ObjectList",
    "ObjectTooLarge",
    "Operation",
    "PreconditionFailed",
    "Preconditions",
    "StorageError",
    "TooLargeResourceVersion",
    "VersionMatch",
    "VersionOnCreate",
    "WatchCache",
    "WatchCaches",
    "cached_get",
    "cached_list",
    "compact",
    "create",
    "delete",
    "get",
    "is_exact",
    "list_",
    "parsed_version",
    "replace",
    "run",
    "update",
]
