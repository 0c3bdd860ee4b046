"""Compares, version by version, what recorded watches show with what they should show."""

from __future__ import annotations

from collections.abc import Iterator

from kubeproof.conformance.systems.kubernetes.logs.facts import Fact, Read, Shown, Stored, Write
from kubeproof.conformance.systems.kubernetes.logs.history import History, Revision


class Revisions:
    """Takes facts in the order of their versions, and returns a Revision for each that is complete."""

    def __init__(self, history: History) -> None:
        self._history = history
        self._at = 0
        self._same: dict[tuple[str, str], list[Write | Shown | Stored | Read]] = {}
        """The facts of one version, by object."""

    def take(self, fact: Fact) -> Iterator[Revision]:
        if isinstance(fact, (Write, Shown, Stored, Read)):
            if fact.at != self._at:
                yield from self.end()
                self._at = fact.at
            self._same.setdefault((fact.resource, fact.name), []).append(fact)

    def end(self) -> Iterator[Revision]:
        """The revisions of the last version."""
        same, self._same = self._same, {}
        is_lost = self._history.is_watched("", self._at - 1, self._at) and not any(
            isinstance(fact, Stored) for facts in same.values() for fact in facts
        )
        for (resource, name), facts in same.items():
            streams = self._history.streams(resource, self._at)
            if not (streams or is_lost) or not any(isinstance(fact, (Write, Shown)) for fact in facts):
                continue
            shown = {fact.stream for fact in facts if isinstance(fact, Shown)}
            missing = tuple([name for number, name in streams.items() if number not in shown])
            kept = next((fact.place for fact in facts if not isinstance(fact, Write)), 0)
            yield Revision(self._at, facts[0].place, resource, name, missing, kept, is_lost, len(facts))
