"""S3: a watch shows changes in the order of their versions."""

from kubeproof.conformance.systems.kubernetes.logs.facts import Shown
from kubeproof.conformance.systems.kubernetes.logs.properties.property import Property
from kubeproof.conformance.systems.kubernetes.logs.streams import Stream


class WatchOrdered(Property):
    id = "watch_ordered"
    sentence = "A watch shows changes in the order of their resourceVersions."
    about = "events of watches"
    guard = ("watch", "receive_events", "in_order")
    needs_order = False

    def streamed(self, stream: Stream, shown: Shown) -> None:
        self.is_judged = True
        if stream.has_shown(shown):
            return
        if shown.at < stream.objects.get(shown.uid, 0) or (stream.latest_place and stream.is_sorted and shown.at < stream.latest):
            self.violated(
                f"{stream.name} shows {shown.name} at resourceVersion {shown.at} after a change at {stream.latest}",
                (stream.latest_place, f"resourceVersion {stream.latest}"),
                (shown.place, f"{shown.name} at resourceVersion {shown.at}"),
            )
