"""Keeps what the servers do not serve at all. The phases skip that, and the guarantees that need it are not checked.

A server lacks a form of request if it responds with 405, 406, 415 or 501. Without merge patches, no races run. Without watches,
each object is read after a write instead.
"""

from dataclasses import dataclass, field

from kubeproof.conformance.run.results.features import Feature, Support

BOOKMARKS = "bookmarks"
FINALIZERS = "finalizers"
FUTURE_VERSIONS = "errors for future versions"
MERGE_PATCH = "merge patch"


def name_feature(resource: str, verb: str = "") -> str:
    """Return the name of a row in the table of features."""
    return f"{resource}: {verb}" if verb else resource


@dataclass
class Absences:
    """What shows each absence, by the resource and the verb."""

    reasons: dict[tuple[str, str], str] = field(default_factory=dict)

    def add(self, resource: str, verb: str, reason: str) -> None:
        """Record that a verb is absent, or without one, a whole resource."""
        self.reasons.setdefault((resource, verb), reason)

    def has(self, resource: str, verb: str) -> bool:
        """Return whether a verb of a resource is absent."""
        return (resource, verb) in self.reasons

    def list_verbs(self, resource: str) -> list[str]:
        """Return all that a resource lacks."""
        return [verb for name, verb in self.reasons if name == resource]

    def list_features(self) -> list[Feature]:
        """Return a row for each absence."""
        return [Feature(name_feature(*key), Support.ABSENT, reason) for key, reason in self.reasons.items()]
