"""Checks the events of each watch by themselves, in the order of their delivery.

Each change must come once, in order of resourceVersions, and not behind a bookmark or the version from which the watch has
resumed. For each object the types must go ADDED, MODIFIED, DELETED. This runs while the file is read, against the state in
facts/streams.py. Whether a watch has missed a change that another log has is checked in completeness.py.
"""

from kubeproof.conformance.systems.kubernetes.logs.facts.facts import PARTIAL, Sighting
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import describe_named_object
from kubeproof.conformance.systems.kubernetes.logs.facts.streams import BOOKMARK, LIST_END, PRINTED, Delivered, Stream
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Rule


class WatchEvents(Rule):
    """Compares each event with what its watch has delivered before."""

    def streamed(self, stream: Stream, type_: str, event: Sighting) -> None:
        if stream.is_initial and type_ != "ADDED":
            self._check_end_of_list(stream, type_, event)
        if type_ in (BOOKMARK, LIST_END):
            self._check_bookmark(stream, event)
            return
        last = stream.find_previous_event(event)
        if stream.latest_place or last:
            self.checked("watch_unique")
            self.checked("watch_ordered")
        if last and last.at == event.at:
            self.violated(
                "watch_unique",
                event,
                f"{_describe_delivery(stream, event)} a second time",
                (last.place, "the first time"),
                _cite_event(type_, event),
            )
            return
        self._check_order(stream, type_, event, last)
        if event.form != PARTIAL and stream.selects(event.name, event.content) is False:
            reason = f"{_describe_delivery(stream, event)}, which its namespace or selectors exclude"
            self.violated("watch_reliable", event, reason, _cite_event(type_, event))
        if type_ not in (PRINTED, "PUT"):
            self._check_type(stream, type_, event, last)

    def _check_end_of_list(self, stream: Stream, type_: str, event: Sighting) -> None:
        """Check that only objects precede the end of a streaming list. Its client takes them for a list."""
        if type_ != LIST_END and stream.start and stream.start.is_streaming:
            early = _cite_event(type_, event)
        elif type_ == LIST_END and stream.is_sorted and not stream.bookmark_place and not stream.resumed:
            early = stream.latest_place, f"a change at resourceVersion {stream.latest}"
        else:
            return
        stream.is_initial = False
        self.violated(
            "watch_initial_state", event, f"{stream.name} delivers {early[1]} before the end of its streaming list", early
        )

    def _check_bookmark(self, stream: Stream, bookmark: Sighting) -> None:
        """Check that a bookmark does not go back. A client resumes from it, and would receive changes again."""
        if stream.reached:
            self.checked("watch_bookmark")
        if bookmark.at < stream.reached:
            reason = f"{stream.name} delivers a bookmark at resourceVersion {bookmark.at} after it has reached {stream.reached}"
            place = stream.bookmark_place if stream.bookmarked > stream.latest else stream.latest_place
            earlier = [(place, "an earlier event")] if place else []
            self.violated("watch_bookmark", bookmark, reason, *earlier, _cite_event(BOOKMARK, bookmark))

    def _check_order(self, stream: Stream, type_: str, event: Sighting, last: Delivered | None) -> None:
        if stream.bookmark_place:
            self.checked("watch_bookmark")
            if event.at <= stream.bookmarked:
                bookmark = stream.bookmark_place, f"bookmark at resourceVersion {stream.bookmarked}"
                reason = f"{_describe_delivery(stream, event)} after a bookmark at {stream.bookmarked}"
                self.violated("watch_bookmark", event, reason, bookmark, _cite_event(type_, event))
        if stream.resumed:
            self.checked("watch_resumable")
            if event.at <= stream.resumed:
                reason = f"{_describe_delivery(stream, event)}, although it continues from {stream.resumed}"
                self.violated("watch_resumable", event, reason, _cite_event(type_, event))
        if stream.latest_place and stream.is_sorted and event.at < stream.latest:
            last = Delivered(stream.latest, stream.latest_place, "")
        if last and event.at < last.at:
            reason = f"{_describe_delivery(stream, event)} after a change at {last.at}"
            self.violated("watch_ordered", event, reason, (last.place, f"resourceVersion {last.at}"), _cite_event(type_, event))

    def _check_type(self, stream: Stream, type_: str, event: Sighting, last: Delivered | None) -> None:
        """Check that an object is ADDED, then MODIFIED, then DELETED. With a selector, it may then be ADDED again."""
        is_present = (event.resource, event.name) in stream.objects
        if stream.removed:
            self.checked("no_change_after_delete")
        if last is None:
            if stream.is_listed and type_ != "ADDED":
                reason = f"{_describe_delivery(stream, event)} as {type_}, but neither its list nor an event has added it"
                self.violated("watch_reliable", event, reason, _cite_event(type_, event))
        elif not is_present and (type_ != "ADDED" or (stream.shows_all and last.uid == event.uid != "")):
            property_ = "no_change_after_delete" if last.uid == event.uid else "watch_reliable"
            reason = f"{_describe_delivery(stream, event)} as {type_} after its deletion"
            self.violated(property_, event, reason, (last.place, "it is DELETED"), _cite_event(type_, event))
        elif is_present and type_ == "ADDED":
            reason = f"{_describe_delivery(stream, event)} as ADDED, but it was not DELETED before"
            self.violated(
                "watch_reliable",
                event,
                reason,
                (last.place, f"it exists at resourceVersion {last.at}"),
                _cite_event(type_, event),
            )


def _describe_delivery(stream: Stream, event: Sighting) -> str:
    return f"{stream.name} delivers {describe_named_object(event.resource, event.name)} at resourceVersion {event.at}"


def _cite_event(type_: str, event: Sighting) -> tuple[int, str]:
    return event.place, f"{type_} at resourceVersion {event.at}"
