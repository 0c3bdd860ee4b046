"""Checks how recorded watches start, if they first deliver the existing objects (Kubernetes, "API concepts").

A watch does so without a resourceVersion, with 0, or with `sendInitialEvents`. The objects must be all of one state
(`watch_initial_state`), and that state as recent as the options demand (`watch_starts_fresh`). readers/watches.py collects them
in a `Start`.
"""

from functools import partial

from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import format_timestamp
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Listing, Start
from kubeproof.conformance.systems.kubernetes.logs.facts.findings import ObjectName
from kubeproof.conformance.systems.kubernetes.logs.facts.streams import Stream
from kubeproof.conformance.systems.kubernetes.logs.history.history import Absence
from kubeproof.conformance.systems.kubernetes.logs.rules.completeness import is_selected
from kubeproof.conformance.systems.kubernetes.logs.rules.existence import Absences

STATE = "watch_initial_state"
FRESH = "watch_starts_fresh"


class Starts(Absences):
    """Compares the first objects of each watch with the history, when that has reached the event which follows them."""

    def listed(self, listing: Listing) -> None:
        start = listing.start
        if start is None:
            return
        stream = self.history.coverage.opened[listing.stream]
        if start.is_complete and start.is_streaming:
            self.checked(STATE)  # events.py has checked its end, and lists.py checks its objects.
        elif start.is_complete:
            self._check_state(stream, listing, start)
        if start.is_complete and start.oldest:
            self.checked(FRESH)
            if listing.at < start.oldest:
                reason = f"{stream.name} starts at resourceVersion {listing.at}, but has requested at least {start.oldest}"
                self.violated(
                    FRESH,
                    ObjectName(listing.resource),
                    reason,
                    (start.request.place, "the request"),
                    (listing.place, "the end of its objects"),
                )
        if start.wants_latest:
            self.agenda.run_after(start.request, partial(self._check_time, stream, listing, start))

    def _check_state(self, stream: Stream, listing: Listing, start: Start) -> None:
        history = self.history
        end = listing.place, "this event follows its first objects"
        for name, at, place in start.items:
            latest = history.latest[listing.resource].get(name)
            if latest is None or (latest.write is None and latest.streams == (stream.number,)):
                continue  # No other line has this object.
            self.checked(STATE)
            if latest.at > at:
                reason = f"{stream.name} starts with {latest.what} at resourceVersion {at}, and omits its change at {latest.at}"
                lines = (place, "it is ADDED"), (latest.place, "it changes"), end
                self.violated(STATE, latest.life, reason, *lines, is_certain=history.has_lost_nothing)
        names = {name for name, _, _ in start.items}
        for version in history.iter_live(listing.resource, stream.namespace):
            if version.life.name in names:
                continue
            reason = f"{stream.name} starts without {version.what}, which exists at resourceVersion {listing.at}"
            evidence = (version.place, f"it has resourceVersion {version.at}"), end
            if stream.shows_all:
                self.note_absence(version, Absence(STATE, reason, evidence, listing.at, None, history.has_lost_nothing))
            elif is_selected(stream, version) and history.has_lasted(version, listing.at):
                self.violated(STATE, version.life, reason, *evidence, is_certain=history.has_lost_nothing)

    def _check_time(self, stream: Stream, listing: Listing, start: Start) -> None:
        """Check that the state has every write that had ended when the watch was requested."""
        window = self.history.find_window(start.request)._replace(before=None)
        if window.after is None:
            return
        self.checked(FRESH)
        if stale := self._find_stale(listing, start, window.first):
            self.violated(
                FRESH,
                ObjectName(listing.resource),
                f"{stream.name} has no resourceVersion, but starts before the store's {window.first}: {stale[1]}",
                (window.after.place, f"the store has reached {window.first} by {format_timestamp(window.after.ended)}"),
                (start.request.place, f"the watch is requested at {format_timestamp(start.request.began)}"),
                stale,
                is_certain=lambda: self.clocks.confirms(window) and self.history.has_lost_nothing(),
            )

    def _find_stale(self, listing: Listing, start: Start, revision: int) -> tuple[int, str] | None:
        """Return a line which proves that a watch has started before a revision."""
        for name, at, place in start.items:
            versions = self.history.list_versions_since(listing.resource, name, revision)
            if versions and at < versions[0].at <= revision:
                return place, f"{versions[0].what} has resourceVersion {at} instead of {versions[0].at}"
        # An ordinary bookmark proves nothing: a cache may be up to date without knowing the revisions of other resources.
        if start.is_complete and (start.is_streaming or start.first_change) and listing.at < revision:
            return listing.place, f"its first objects are those of resourceVersion {listing.at}"
        return None
