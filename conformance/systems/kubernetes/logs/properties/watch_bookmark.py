"""S3: a bookmark comes after all changes up to its version."""

from kubeproof.conformance.systems.kubernetes.logs.facts import Shown
from kubeproof.conformance.systems.kubernetes.logs.properties.property import Property
from kubeproof.conformance.systems.kubernetes.logs.streams import Stream


class WatchBookmark(Property):
    id = "watch_bookmark"
    sentence = "A bookmark comes after all changes up to its resourceVersion."
    about = "events after bookmarks"
    guard = ("watch", "send_progress", "synced")
    needs_order = False

    def streamed(self, stream: Stream, shown: Shown) -> None:
        if not stream.bookmark_place:
            return
        self.is_judged = True
        if shown.at <= stream.bookmarked and not stream.has_shown(shown):
            self.violated(
                f"{stream.name} shows {shown.name} at resourceVersion {shown.at} after a bookmark at {stream.bookmarked}",
                (stream.bookmark_place, f"bookmark at resourceVersion {stream.bookmarked}"),
                (shown.place, f"{shown.name} at resourceVersion {shown.at}"),
            )
