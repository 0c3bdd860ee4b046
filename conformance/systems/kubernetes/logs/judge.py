"""Gives each property the facts that it is about, in the order of their versions."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any

from kubeproof.conformance.systems.kubernetes.logs.facts import (
    Binding,
    Deletion,
    Fact,
    Listing,
    Read,
    Removal,
    Shown,
    Stored,
    Write,
)
from kubeproof.conformance.systems.kubernetes.logs.history import History, Revision
from kubeproof.conformance.systems.kubernetes.logs.properties import PROPERTIES, Property
from kubeproof.conformance.systems.kubernetes.logs.revisions import Revisions
from kubeproof.conformance.systems.kubernetes.logs.streams import Stream
from kubeproof.conformance.systems.kubernetes.logs.undated import Timeline

Methods = list[Callable[..., None]]
METHODS: dict[type[Any], str] = {
    Write: "write",
    Binding: "binding",
    Removal: "removal",
    Deletion: "deletion",
    Read: "read",
    Listing: "listing",
    Shown: "shown",
    Stored: "stored",
}
"""The methods of properties that get facts as they are."""


class Judge:
    """Judges one history: first the events of its streams, each in its own order, then all facts."""

    def __init__(self) -> None:
        self.history = History()
        self.properties: list[Property] = [property_(self.history) for property_ in PROPERTIES]
        self._methods_of = {type_: self._methods(name) for type_, name in METHODS.items()}
        self._changed, self._removed = self._by_resource("changed"), self._by_resource("removed")
        self._revision, self._streamed = self._methods("revision"), self._methods("streamed")
        self._revisions = Revisions(self.history)
        self._shared = self._methods("shared")
        self._same: list[Write | Shown | Stored] = []
        """The first fact of each object at the last version."""
        self._changed_at = 0
        self._changed_names: list[str] = []
        """The objects whose states at the last version were taken."""

    def streamed(self, stream: Stream, shown: Shown) -> None:
        """Take an event of a stream."""
        for method in self._streamed:
            method(stream, shown)

    def follow(self, fact: Shown) -> None:
        """Take the next event of the only stream."""
        self.history.follow(fact.resource)
        self._take(fact)

    def take(self, facts: Iterable[Fact], undated: Timeline) -> None:
        """Take the next facts, in the order of their versions, and those without versions that came before them."""
        for fact in facts:
            if type(fact) is Write and fact.is_new:
                self.history.clocks.take(fact)
                for earlier in undated.before(fact):
                    self._take(earlier)
            self._take(fact)
            if self.history.has_streams:
                self._compare(self._revisions.take(fact))

    def take_rest(self, undated: Timeline) -> None:
        """Take the facts that came after the last version."""
        for fact in undated.rest():
            self._take(fact)

    def _take(self, fact: Fact) -> None:
        for method in self._methods_of[type(fact)]:
            method(fact)
        if isinstance(fact, (Write, Shown, Stored)):
            if fact.at != self.history.at:
                self.history.at, self._same = fact.at, [fact]
            else:
                self._take_again(fact)
            if isinstance(fact, Stored):
                return
            if fact.removed:
                self._remove(fact)
            elif fact.state is not None and self._is_new(fact):
                for method in self._changed[fact.resource]:
                    method(fact)
        elif isinstance(fact, Removal):
            self._remove(fact)

    def _is_new(self, fact: Write | Shown) -> bool:
        """Several lines may show the same new state: the first one counts, which is the write itself where the log has it."""
        if fact.at != self._changed_at:
            self._changed_at, self._changed_names = fact.at, [fact.name]
            return True
        is_new = fact.name not in self._changed_names
        self._changed_names.append(fact.name)
        return is_new

    def _take_again(self, fact: Write | Shown | Stored) -> None:
        """Several lines may show the same change, but a version belongs to one object."""
        if not any(_is_same(first, fact) for first in self._same):
            for first in self._same:
                for method in self._shared:
                    method(first, fact)
            self._same.append(fact)

    def _remove(self, fact: Write | Shown | Removal) -> None:
        for method in self._removed.get(fact.resource, ()):
            method(fact)

    def end(self) -> None:
        """All facts were taken."""
        self._compare(self._revisions.end())
        for property_ in self.properties:
            property_.end()

    def _compare(self, revisions: Iterable[Revision]) -> None:
        for revision in revisions:
            for method in self._revision:
                method(revision)

    def _methods(self, name: str) -> Methods:
        return [method for property_ in self.properties if (method := getattr(property_, name, None))]

    def _by_resource(self, name: str) -> dict[str, Methods]:
        """The methods with this name of the properties of each resource."""
        resources = {resource for property_ in self.properties for resource in property_.resources}
        return {
            resource: [
                method
                for property_ in self.properties
                if resource in property_.resources and (method := getattr(property_, name, None))
            ]
            for resource in resources
        }


def _is_same(first: Write | Shown | Stored, fact: Write | Shown | Stored) -> bool:
    """Whether facts are about the same object. Keys of etcd do not always show the resource."""
    return first.name == fact.name and (first.resource == fact.resource or isinstance(fact, Stored))
