"""S2: each version belongs to one change of one object."""

from kubeproof.conformance.systems.kubernetes.logs.facts import Shown, Stored, Write
from kubeproof.conformance.systems.kubernetes.logs.properties.property import Property


class RevisionUnique(Property):
    id = "revision_unique"
    sentence = "No two objects have the same resourceVersion."
    about = "changes with their resourceVersions"
    guard = ("api", "create", "next_version")

    def shared(self, first: Write | Shown | Stored, fact: Write | Shown | Stored) -> None:
        self.violated(
            f"{first.resource} {first.name} and {fact.resource} {fact.name} both have resourceVersion {fact.at}",
            (first.place, f"{first.resource} {first.name}"),
            (fact.place, f"{fact.resource} {fact.name}"),
        )

    def end(self) -> None:
        super().end()
        self.is_judged = self.is_judged or self.history.at > 0
