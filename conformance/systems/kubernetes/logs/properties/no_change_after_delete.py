"""S3: a removed object does not change."""

from kubeproof.conformance.systems.kubernetes.logs.facts import Shown
from kubeproof.conformance.systems.kubernetes.logs.properties.property import Property
from kubeproof.conformance.systems.kubernetes.logs.streams import Stream


class NoChangeAfterDelete(Property):
    id = "no_change_after_delete"
    sentence = "An object that was deleted never changes again; a new one of the same name has a new uid."
    about = "deletions in watches"
    guard = ("api", "update", "exists")
    needs_order = False

    def streamed(self, stream: Stream, shown: Shown) -> None:
        removed = stream.removed.get(shown.uid)
        self.is_judged = self.is_judged or bool(stream.removed) or shown.removed
        if removed and not stream.has_shown(shown):
            self.violated(
                f"{stream.name} shows a change of {shown.name} with uid {shown.uid} after its deletion",
                (removed.place, f"{removed.name} is deleted"),
                (shown.place, f"{shown.event} at resourceVersion {shown.at}"),
            )
