"""Checks that recorded watches miss no change (`watch_reliable`), and do not stall (`watch_makes_progress`).

For each version that any log has, `Completeness` looks up the watches that were open across its revision (facts/coverage.py),
and requires that each has delivered it. `Progress` covers a watch that never got that far, although it stayed open while other
watches of its server progressed (facts/silence.py).
"""

from functools import cached_property

from kubeproof.conformance.systems.kubernetes.logs.facts.facts import ADDED, DELETED, ETCD, PARTIAL
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import MAX_SUSPECTED
from kubeproof.conformance.systems.kubernetes.logs.facts.silence import SILENCE_S
from kubeproof.conformance.systems.kubernetes.logs.facts.streams import Stream
from kubeproof.conformance.systems.kubernetes.logs.history.history import Version
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Rule, Shared


class Completeness(Rule):
    """Finds versions that are missing in watches, and decides whom to blame.

    A write that no watch has counts as lost by the store. But if another line proves that the store has kept it, the watches
    are wrong.
    """

    def __init__(self, shared: Shared) -> None:
        super().__init__(shared)
        self._coverage = self.history.coverage
        self._unseen: dict[tuple[str, str], tuple[Version, str]] = {}

    @property
    def applies(self) -> bool:
        return bool(self._coverage.namespaces)

    def changed(self, version: Version, _known: Version | None) -> None:
        life = version.life
        if version.before is not None and version.before.holders:
            self._check_held(version, version.before)
        if unseen := self._unseen.pop((life.resource, life.name), None):
            self._decide(*unseen, version)
        if life.resource in self._coverage.selective:
            for stream in self._coverage.find_selective_streams(life.resource, version.at):
                self._check_selected(version, stream)
        expected = self._coverage.find_covering_streams(life.resource, life.name, version.at)
        if not expected:
            return
        if version.write is not None:
            self.checked("acknowledged_write_is_kept")
        if version.write is not None or len(expected) > 1 or version.first.stream not in expected:
            self.checked("watch_reliable")
        missing = ", ".join(self._coverage.names[number] for number in expected if number not in version.streams)
        is_not_stored = any(self._coverage.names[number] == ETCD for number in expected) and not version.streams
        if missing and version.witness is not None and not (is_not_stored and version.write):
            self._report(version, missing, version.witness.place)
        elif missing:
            self._unseen[life.resource, life.name] = version, missing
            if len(self._unseen) > MAX_SUSPECTED:
                self._decide(*self._unseen.pop(next(iter(self._unseen))), None)

    def end(self) -> None:
        for version, missing in self._unseen.values():
            self._decide(version, missing, None)

    def _check_selected(self, version: Version, stream: Stream) -> None:
        """Check that a watch with selectors delivers a change by whether the object matches before it and after it."""
        matches = is_selected(stream, version)
        matched = _was_selected(stream, version)
        if stream.number not in version.streams:
            is_reported = version.before is not None and stream.number in self._list_holders(version, version.before)
            if (matches or matched) and not is_reported:
                self._report(version, stream.name, version.place)
            return
        self.checked("watch_reliable")
        is_held = stream.number in dict(version.holders)
        is_modified = stream.number in version.modified_in
        if matches and not is_held:
            type_, problem = "DELETED", "it still matches"
        elif matched is False and (is_modified or not is_held):
            type_, problem = "MODIFIED" if is_modified else "DELETED", "it did not match before"
        elif matched and is_held and not is_modified:
            type_, problem = "ADDED", "it has matched before"
        else:
            return
        reason = f"{stream.name} delivers {version.what} as {type_} at resourceVersion {version.at}, but {problem}"
        self.violated("watch_reliable", version.life, reason, (version.place, "the change"))

    def _check_held(self, version: Version, before: Version) -> None:
        """Check that a watch which has an object delivers its next change, as MODIFIED or DELETED, whatever its selector."""
        for number in self._list_holders(version, before):
            if number not in version.streams:
                self._report(version, self._coverage.opened[number].name, version.place)

    def _list_holders(self, version: Version, before: Version) -> list[int]:
        """Return the streams that have delivered the previous version, and have since passed this one without a restart."""
        opened = self._coverage.opened
        return [number for number, leg in before.holders if number in opened and version.at <= opened[number].leg_ends[leg]]

    def _decide(self, version: Version, missing: str, following: Version | None) -> None:
        """Blame the watches if the object's next write builds on the missing version, and otherwise the store."""
        if following is not None and following.write is not None and following.write.expected == version.at:
            self._report(version, missing, following.write.place)
            return
        reason = f"the write of {version.what} with resourceVersion {version.at} is lost: it is missing in {missing}"
        self.violated(
            "acknowledged_write_is_kept",
            version.life,
            reason,
            (version.place, f"it was accepted with resourceVersion {version.at}"),
        )

    def _report(self, version: Version, missing: str, kept: int) -> None:
        what = f"{version.what} at resourceVersion {version.at}"
        lines = {kept: "the store has kept it", version.first.place: what}
        self.violated("watch_reliable", version.life, f"the change of {what} is missing in {missing}", *lines.items())


class Progress(Rule):
    """Reports a stalled watch that has missed a change. One that catches up, or is replaced by a new list, was only delayed."""

    @property
    def applies(self) -> bool:
        return any(stream.overdue for stream in self.history.coverage.opened.values())

    @cached_property
    def _silent(self) -> list[Stream]:
        return [
            stream for stream in self.history.coverage.opened.values() if stream.overdue and stream.overdue.at > stream.reached
        ]

    def changed(self, version: Version, _known: Version | None) -> None:
        for stream in self._silent:
            if stream.overdue and stream.reached < version.at <= stream.overdue.at and _is_due(stream, version):
                meanwhile = f"other watches of its server go on for more than {SILENCE_S:g} s"
                proof = "another watch has reached"
                if stream.is_awaited:
                    meanwhile = "its client waits and no fault is active"
                    proof = "the client has waited for"
                self.violated(
                    "watch_makes_progress",
                    version.life,
                    f"{stream.name} stays open at resourceVersion {stream.reached} and never delivers {version.what} at "
                    f"{version.at}, while {meanwhile}",
                    (stream.overdue.place, f"{proof} resourceVersion {stream.overdue.at}"),
                    (version.place, f"{version.what} changes"),
                )
                stream.overdue = None

    def end(self) -> None:
        for stream in self.history.coverage.opened.values():
            if stream.overdue:
                self.checked("watch_makes_progress")


def is_selected(stream: Stream, version: Version) -> bool | None:
    """Whether an object exists in a version and matches the selectors of a stream; None if the logs do not tell."""
    sighting = version.fullest
    if version.change == DELETED:
        return False
    if not version.exists or sighting.form == PARTIAL:
        return None
    return stream.selects(sighting.name, sighting.content)


def _was_selected(stream: Stream, version: Version) -> bool | None:
    """Whether that was so just before a version."""
    if version.change == ADDED:
        return False
    return is_selected(stream, version.before) if version.before and version.is_direct else None


def _is_due(stream: Stream, version: Version) -> bool:
    """Whether a stream must deliver the first change after those that it has."""
    life = version.life
    if life.resource != stream.resource:
        return False
    if not stream.is_sorted:  # It has delivered only its first objects, whose revision is unknown.
        # The awaited version must come even so, if it matches: as one of these, or as a change.
        matches = version.exists and (stream.shows_all or is_selected(stream, version))
        is_awaited = stream.is_awaited and stream.overdue is not None and stream.overdue.at == version.at
        if not (is_awaited and stream.is_initial and matches):
            return (life.resource, life.name) in stream.objects
    if stream.shows_all:
        return stream.namespace in ("", life.name.partition("/")[0])
    return (life.resource, life.name) in stream.objects or bool(is_selected(stream, version) or _was_selected(stream, version))
