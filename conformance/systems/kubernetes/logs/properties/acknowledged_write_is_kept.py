"""S1: a write that was answered is never lost."""

from functools import partial

from kubeproof.conformance.systems.kubernetes.logs.facts import Read, Write
from kubeproof.conformance.systems.kubernetes.logs.history import History, Revision
from kubeproof.conformance.systems.kubernetes.logs.properties.property import Property


class AcknowledgedWriteIsKept(Property):
    """A write is lost if a later read shows an older version, or if no watch, no event of etcd and no later request shows it."""

    id = "acknowledged_write_is_kept"
    sentence = "A write that a server has accepted is never lost."
    about = "writes with later reads or recorded watches"
    guard = ("api", "list_consistent", "is_consistent")
    needs_order = False

    def __init__(self, history: History) -> None:
        super().__init__(history)
        self._reads: dict[tuple[str, str], Read] = {}
        """Of the reads of an object's earlier versions, the one that began last."""
        self._unseen: dict[tuple[str, str], Revision] = {}
        self._has_writes = False

    def read(self, fact: Read) -> None:
        self.is_judged = self.is_judged or self._has_writes
        key = fact.resource, fact.name
        latest = self._reads.get(key)
        if latest is None or fact.began > latest.began:
            self._reads[key] = fact

    def write(self, fact: Write) -> None:
        self._has_writes = True
        key = fact.resource, fact.name
        if self._unseen and (unseen := self._unseen.get(key)) and fact.expected >= unseen.at:
            del self._unseen[key]
        read = self._reads.get(key)
        if read and read.at < fact.at and read.began > fact.ended:
            self._compare(fact, read)
        if fact.removed:
            self._reads.pop(key, None)

    def _compare(self, write: Write, read: Read) -> None:
        """A read shows an earlier version than the write has got. It must have begun after the answer."""
        is_later = partial(self.history.clocks.is_later, read.began, read.clock, write.ended, write.clock)
        if is_later():
            self.history.lose(write.ended)
        self.violated(
            f"{write.resource} {write.name} has lost the write with resourceVersion {write.at}: a later read shows {read.at}",
            (write.place, f"this {write.verb} is answered with resourceVersion {write.at} at {write.ended}"),
            (read.place, f"a read that began at {read.began} shows {read.at}"),
            is_certain=is_later,
        )

    def revision(self, revision: Revision) -> None:
        self.is_judged = self.is_judged or self._has_writes
        if revision.is_lost or (revision.missing and not revision.kept):
            self._unseen[revision.key] = revision

    def end(self) -> None:
        super().end()
        for revision in self._unseen.values():
            self.violated(
                f"the write of {revision.resource} {revision.name} with resourceVersion {revision.at} is lost: nothing shows it",
                (revision.place, f"it was answered with resourceVersion {revision.at}"),
            )
