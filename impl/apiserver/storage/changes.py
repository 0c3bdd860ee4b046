"""Changes of stored objects, as watches see them (k8s.io/apiserver, pkg/storage/etcd3/event.go)."""

from collections.abc import Iterable, Iterator
from functools import cached_property, lru_cache

from kubeproof.impl.apiserver.storage.objects import PREFIX, Object, decoded, with_version
from kubeproof.impl.store.records import Event, EventType, KeyValue


class Change:
    """A write under `key`, such as /pods/default/web. Its objects are shared: do not change them."""

    def __init__(self, event: Event) -> None:
        self._event = event
        self.key = event.kv.key.decode().removeprefix(PREFIX)
        self.version = event.kv.mod_revision
        self.is_deletion = event.type is EventType.DELETE
        self._last: Change | None = None

    def follow(self, last: Change | None) -> None:
        """Take the object before the write from the change that has made it, which spares decoding it again."""
        before = self._event.prev_kv
        if last and before and last.version == before.mod_revision:
            self._last, last._last = last, None  # else the first change would be kept as long as the last one

    @property
    def stored(self) -> KeyValue:
        """The key and its value after the write, as etcd has them."""
        return self._event.kv

    @property
    def lacks_previous(self) -> bool:
        """Whether the object existed, but etcd has compacted its previous value before it has sent the event."""
        is_creation = not self.is_deletion and self._event.kv.create_revision == self.version
        return not is_creation and self._event.prev_kv is None

    @cached_property
    def value(self) -> Object | None:
        """The object after the write; None if it was deleted."""
        return None if self.is_deletion else shared(self._event.kv.value, self.version)

    @cached_property
    def previous(self) -> Object | None:
        """The object before the write, with the version of the write; None if it was created."""
        before = self._event.prev_kv
        if before is None:
            return None
        known = self._last and self._last.value
        self._last = None
        return with_version(known, self.version) if known else decoded(before.value, self.version)


shared = lru_cache(maxsize=256)(decoded)
"""As `decoded`, but the object must not be changed: servers in one process decode each change once."""


def changes(events: Iterable[Event]) -> Iterator[Change]:
    """The changes of objects among the events of etcd. They need `prev_kv`."""
    for event in events:
        if event.kv.key.startswith(f"{PREFIX}/".encode()):
            yield Change(event)
