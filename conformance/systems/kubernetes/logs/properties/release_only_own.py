"""S6: only the holder of a Lease releases it."""

from kubeproof.conformance.systems.kubernetes.logs.facts import Lease, Shown, Write
from kubeproof.conformance.systems.kubernetes.logs.history import History
from kubeproof.conformance.systems.kubernetes.logs.properties.property import Property


class ReleaseOnlyOwn(Property):
    """Processes differ by their user or address."""

    id = "release_only_own"
    sentence = "Only the process that holds a Lease releases it."
    about = "releases of Leases in audit logs"
    resources = ("leases",)
    guard = ("election", "elector_release", "own_record")

    def __init__(self, history: History) -> None:
        super().__init__(history)
        self._held: dict[str, tuple[str, Write | None]] = {}
        """The holder of each Lease, and its last renewal that an audit log has."""

    def changed(self, fact: Write | Shown) -> None:
        lease = fact.state
        if not isinstance(lease, Lease):
            return
        holder, renewal = self._held.get(fact.name, ("", None))
        if lease.holder:
            if isinstance(fact, Write):
                self._held[fact.name] = lease.holder, fact
            elif lease.holder != holder:
                self._held[fact.name] = lease.holder, None
            return
        self._held.pop(fact.name, None)
        if renewal is None or not isinstance(fact, Write):
            return
        self.is_judged = True
        if renewal.actor != fact.actor:
            self.violated(
                f"{fact.actor} releases Lease {fact.name}, which {holder} holds",
                (renewal.place, f"{renewal.actor} renews it for {holder} at resourceVersion {renewal.at}"),
                (fact.place, f"{fact.actor} removes the holder at resourceVersion {fact.at}"),
            )
