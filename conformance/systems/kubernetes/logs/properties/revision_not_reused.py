"""S19: no version is given out twice, not even after a restore."""

from kubeproof.conformance.systems.kubernetes.logs.clocks import CLOCKS_DIFFER_S, seconds_between
from kubeproof.conformance.systems.kubernetes.logs.facts import Shown, Stored, Write
from kubeproof.conformance.systems.kubernetes.logs.properties.property import Property


class RevisionNotReused(Property):
    """Two writes at about the same time violate revision_unique instead."""

    id = "revision_not_reused"
    sentence = "After a restore of etcd, writes get resourceVersions that were never given out before."
    about = "writes in audit logs or logs of clients"
    guard = ("backup", "restore", "bump_exceeds_lost")
    needs_order = False

    def shared(self, first: Write | Shown | Stored, fact: Write | Shown | Stored) -> None:
        if not isinstance(first, Write) or not isinstance(fact, Write):
            return
        earlier, later = sorted((first, fact), key=lambda write: write.began)
        if seconds_between(earlier.ended, later.began) > CLOCKS_DIFFER_S:
            self.history.go_back(later.began)
            self.violated(
                f"resourceVersion {fact.at} is given out a second time, after a restore",
                (earlier.place, f"{earlier.resource} {earlier.name} gets it at {earlier.ended}"),
                (later.place, f"{later.resource} {later.name} gets it at {later.began}"),
            )

    def end(self) -> None:
        super().end()
        self.is_judged = self.is_judged or self.history.clocks.has_times
