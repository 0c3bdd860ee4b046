"""Every version is in each watch that goes on across its revision."""

from __future__ import annotations

from kubeproof.conformance.systems.kubernetes.logs.facts import ETCD
from kubeproof.conformance.systems.kubernetes.logs.history import Version
from kubeproof.conformance.systems.kubernetes.logs.properties import SUSPECTED
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Rule, Shared
from kubeproof.conformance.systems.kubernetes.logs.streams import Stream


class Completeness(Rule):
    """A write that no watch has is lost, unless a later line proves that the store has kept it: then the watches are wrong."""

    def __init__(self, shared: Shared) -> None:
        super().__init__(shared)
        self._coverage = self.history.coverage
        self._unseen: dict[tuple[str, str], tuple[Version, str]] = {}

    @property
    def applies(self) -> bool:
        return bool(self._coverage.namespaces)

    def changed(self, version: Version, _known: Version | None) -> None:
        life, before, follows = version.life, version.before, version.follows
        if follows and before is not None and before.at > follows:
            self._report(before, "the watch", version.place)
        if unseen := self._unseen.pop((life.resource, life.name), None):
            self._decide(*unseen, version)
        for stream in self._coverage.selective.get(life.resource, ()):
            self._check_selected(version, stream)
        expected = self._coverage.streams(life.resource, life.name, version.at)
        if not expected:
            return
        if version.write is not None:
            self.checked("acknowledged_write_is_kept")
        if version.write is not None or len(expected) > 1 or version.first.stream not in expected:
            self.checked("watch_reliable")
        missing = ", ".join(self._coverage.names[each] for each in expected if each not in version.streams)
        is_not_stored = any(self._coverage.names[each] == ETCD for each in expected) and not version.streams
        if missing and version.witness is not None and not (is_not_stored and version.write):
            self._report(version, missing, version.witness.place)
        elif missing:
            self._unseen[life.resource, life.name] = version, missing
            if len(self._unseen) > SUSPECTED:
                self._decide(*self._unseen.pop(next(iter(self._unseen))), None)

    def end(self) -> None:
        for version, missing in self._unseen.values():
            self._decide(version, missing, None)

    def _check_selected(self, version: Version, stream: Stream) -> None:
        if version.object is None or not version.exists or not any(span.begin < version.at <= span.end for span in stream.spans):
            return
        if stream.selects(version.life.name, version.fullest.content):
            self.checked("watch_reliable")
            if stream.number not in version.streams:
                self._report(version, stream.name, version.place)

    def _decide(self, version: Version, missing: str, next_: Version | None) -> None:
        if next_ is not None and next_.write is not None and next_.write.expected == version.at:
            self._report(version, missing, next_.write.place)
            return
        reason = f"the write of {version.what} with resourceVersion {version.at} is lost: it is missing in {missing}"
        self.violated("acknowledged_write_is_kept", reason, (version.place, f"it was accepted with resourceVersion {version.at}"))

    def _report(self, version: Version, missing: str, kept: int) -> None:
        what = f"{version.what} at resourceVersion {version.at}"
        lines = {kept: "the store has kept it", version.first.place: what}
        self.violated("watch_reliable", f"missing in {missing}: {what}", *lines.items())
