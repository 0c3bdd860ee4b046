"""S12: no two Services have the same cluster IP."""

from kubeproof.conformance.systems.kubernetes.logs.facts import Removal, Service, Shown, Write
from kubeproof.conformance.systems.kubernetes.logs.history import History
from kubeproof.conformance.systems.kubernetes.logs.properties.property import Property


class UniqueClusterIp(Property):
    """Where a deletion may be missing in the logs, the first Service must be seen again after the second was created."""

    id = "unique_cluster_ip"
    sentence = "No two Services have the same cluster IP at the same time."
    about = "Services with cluster IPs"
    resources = ("services",)
    guard = ("admission", "reserve", "is_free")

    def __init__(self, history: History) -> None:
        super().__init__(history)
        self._owners: dict[str, Write | Shown] = {}
        self._services: dict[str, tuple[str, ...]] = {}
        self._listed: dict[str, int] = {}
        """The version up to which a Service is known to have existed from lists."""
        self._doubted: dict[str, tuple[str, Write | Shown, Write | Shown]] = {}
        """Services whose address was given to another one, which may have been removed before."""

    def shown(self, fact: Shown) -> None:
        if fact.resource == "services" and fact.event == "LISTED":
            self._listed[fact.uid] = fact.seen

    def changed(self, fact: Write | Shown) -> None:
        if not isinstance(fact.state, Service):
            return
        self.is_judged = self.is_judged or bool(fact.state.addresses)
        self._seen_again(fact)
        self._release(fact.uid, kept=fact.state.addresses)
        for address in fact.state.addresses:
            owner = self._owners.get(address)
            if owner is not None and owner.uid != fact.uid:
                if self.history.is_watched("services", max(owner.at, self._listed.get(owner.uid, 0)), fact.at):
                    self._report(address, owner, fact)
                else:
                    self._doubted[owner.uid] = address, owner, fact
            self._owners[address] = fact
        self._services[fact.uid] = fact.state.addresses

    def removed(self, fact: Write | Shown | Removal) -> None:
        self._seen_again(fact)
        self._listed.pop(fact.uid, None)
        self._release(fact.uid)

    def _release(self, uid: str, kept: tuple[str, ...] = ()) -> None:
        """The Service has these addresses no longer: it was removed, or is of type ExternalName now."""
        for address in self._services.pop(uid, ()):
            if address not in kept and (owner := self._owners.get(address)) and owner.uid == uid:
                del self._owners[address]

    def _seen_again(self, fact: Write | Shown | Removal) -> None:
        if doubted := self._doubted.pop(fact.uid, None):
            self._report(*doubted, (fact.place, f"{fact.name} still exists"))

    def _report(self, address: str, first: Write | Shown, second: Write | Shown, *proof: tuple[int, str]) -> None:
        self.violated(
            f"Services {first.name} and {second.name} both have the cluster IP {address}",
            (first.place, f"{first.name} has {address}"),
            (second.place, f"{second.name} has {address}"),
            *proof,
        )
