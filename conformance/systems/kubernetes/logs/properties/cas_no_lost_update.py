"""S4: an update with a version is accepted only if that is the latest one."""

from kubeproof.conformance.systems.kubernetes.logs.facts import Shown, Stored, Write
from kubeproof.conformance.systems.kubernetes.logs.history import History
from kubeproof.conformance.systems.kubernetes.logs.properties.property import Property


class CasNoLostUpdate(Property):
    id = "cas_no_lost_update"
    sentence = "An update with a resourceVersion is accepted only if the object has not changed since."
    about = "updates with a resourceVersion"
    guard = ("api", "update", "resource_version")

    def __init__(self, history: History) -> None:
        super().__init__(history)
        self._latest: dict[tuple[str, str], tuple[int, int]] = {}
        """The latest version of each object, and its place."""

    def write(self, fact: Write) -> None:
        key = fact.resource, fact.name
        if fact.verb == "update" and fact.expected:
            self.is_judged = True
            latest, place = self._latest.get(key, (0, 0))
            if fact.expected < latest < fact.at and not self.history.has_lost_before(fact.began):
                self.violated(
                    f"an update of {fact.resource} {fact.name} with resourceVersion {fact.expected} is accepted, "
                    f"but the object had {latest}",
                    (place, f"{fact.name} has resourceVersion {latest}"),
                    (fact.place, f"an update with {fact.expected} is accepted and gets {fact.at}"),
                )
        self._take(key, fact, fact.removed)

    def shown(self, fact: Shown) -> None:
        self._take((fact.resource, fact.name), fact, fact.event == "DELETED")

    def stored(self, fact: Stored) -> None:
        self._take((fact.resource, fact.name), fact, fact.removed)

    def _take(self, key: tuple[str, str], fact: Write | Shown | Stored, removed: bool) -> None:
        if removed:
            self._latest.pop(key, None)
        else:
            self._latest[key] = fact.at, fact.place
