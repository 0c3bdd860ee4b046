"""S3: a watch shows each change once."""

from kubeproof.conformance.systems.kubernetes.logs.facts import Shown
from kubeproof.conformance.systems.kubernetes.logs.properties.property import Property
from kubeproof.conformance.systems.kubernetes.logs.streams import Stream


class WatchUnique(Property):
    id = "watch_unique"
    sentence = "A watch shows each change once."
    about = "events of watches"
    guard = ("watch", "receive_events", "in_order")
    needs_order = False

    def streamed(self, stream: Stream, shown: Shown) -> None:
        self.is_judged = True
        if stream.has_shown(shown):
            what = f"{stream.name} shows {shown.name} at resourceVersion {shown.at}"
            self.violated(f"{what} a second time", (shown.place, f"{what} again"))
