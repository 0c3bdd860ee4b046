"""S3: a watch from a version shows only later changes."""

from kubeproof.conformance.systems.kubernetes.logs.facts import Shown
from kubeproof.conformance.systems.kubernetes.logs.properties.property import Property
from kubeproof.conformance.systems.kubernetes.logs.streams import Stream


class WatchResumable(Property):
    id = "watch_resumable"
    sentence = "A watch that continues from a resourceVersion shows only later changes."
    about = "events of watches that continue from a resourceVersion"
    guard = ("watch", "receive_events", "behind_revision")
    needs_order = False

    def streamed(self, stream: Stream, shown: Shown) -> None:
        if not stream.resumed:
            return
        self.is_judged = True
        if shown.at <= stream.resumed and not stream.has_shown(shown):
            self.violated(
                f"{stream.name} continues from resourceVersion {stream.resumed}, but shows {shown.name} at {shown.at}",
                (shown.place, f"{shown.name} at resourceVersion {shown.at}"),
            )
