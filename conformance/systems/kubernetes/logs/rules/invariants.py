"""Evaluates a user's CEL invariant (kubernetes/invariants/) on the states that logs show.

The rule keeps the current objects of the kinds that the invariant reads, and evaluates it after each change. An eventual
invariant is evaluated only at the end. If it is false while the logs may lack objects or fields, the verdict is `unknown`
instead of `violated`.
"""

from collections.abc import Sequence
from typing import Any

import msgspec

from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.invariants.listings import reads_order
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import REDUCED, Listing
from kubeproof.conformance.systems.kubernetes.logs.facts.findings import Named, ObjectName
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import qualify_resource
from kubeproof.conformance.systems.kubernetes.logs.facts.reduction import KEPT
from kubeproof.conformance.systems.kubernetes.logs.history.history import Life, Version
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Rule, Shared
from kubeproof.impl.apiserver.registry.kinds import KINDS
from kubeproof.impl.apiserver.strategy import Kind


class UsersInvariant(Rule):
    """A state is known only while recorded watches have all objects of its kinds. Other logs may lack an object or its deletion.

    An invariant that is about each object by itself needs no state, only the versions of that object.
    """

    def __init__(self, invariant: Invariant, shared: Shared) -> None:
        super().__init__(shared)
        self._invariant = invariant.resolve([*KINDS, *_make_custom_kinds(invariant.names)])
        self._objects: dict[str, dict[Life, Any]] = {_name_resource(kind): {} for kind in self._invariant.kinds}
        self._is_about_each = invariant.is_about_each and not invariant.is_eventual
        self._last: tuple[int, int, str] | None = None
        self._is_true = True
        self._needs_all_fields = not self._invariant.reads_only(KEPT)
        self._reduced: set[Life] = set()
        """The objects whose latest version lacks fields that the invariant reads."""

    def changed(self, version: Version, _known: Version | None) -> None:
        life = version.life
        if life.resource not in self._objects:
            return
        if version.exists and version.object is not None and self._needs_all_fields and version.fullest.form == REDUCED:
            name = self._invariant.name
            self.findings.obstacles[name] = f"{name} reads fields that were not recorded; record with --all-fields"
            self._reduced.add(life)
            return
        if version.exists and version.object is not None:
            self._reduced.discard(life)
            content = msgspec.json.decode(version.fullest.content)
            if self._is_about_each:
                self._evaluate(version.life, version.at, version.place, version.what, [content])
                return
            self._objects[life.resource][life] = content
        elif not version.exists:
            self.retired(life)
        if not self._is_about_each:
            self._evaluate(version.life, version.at, version.place, f"the change of {version.what}")

    def retired(self, life: Life) -> None:
        self._objects.get(life.resource, {}).pop(life, None)
        self._reduced.discard(life)

    def listed(self, listing: Listing) -> None:
        if listing.resource in self._objects and not self._is_about_each:
            self._evaluate(ObjectName(listing.resource), listing.at, listing.place, f"the list of {listing.resource}")

    def end(self) -> None:
        if self._invariant.is_eventual and self._last is not None and not self._reduced:
            self.checked(self._invariant.name)
            if not self._holds():
                name = self._invariant.name
                advice = "it may become true later, so check logs that cover a longer time"
                self.findings.obstacles[name] = f"your invariant `{name}` is still false where the logs end; {advice}"

    def _evaluate(self, about: Named, at: int, place: int, what: str, only: Sequence[Any] | None = None) -> None:
        """Evaluate the invariant on the current state, or on `only` these objects, and report when it becomes false."""
        if self._reduced and only is None:
            return
        name = self._invariant.name
        coverage = self.history.coverage
        is_known = only is not None or all(self.history.knows_all(resource, at, at) for resource in self._objects)
        if not is_known and all(coverage.has_all(resource) for resource in self._objects):
            return  # the watches have not started yet, or have ended
        self._last = at, place, what
        if self._invariant.is_eventual:
            return
        self.checked(name)
        was_true = self._is_true
        self._is_true = self._holds(only)
        if self._is_true or not (was_true or only):
            return
        if is_known:
            sentence = f"your invariant `{name}` is false {'for' if only else 'after'} {what} at resourceVersion {at}"
            self.violated(name, about, sentence, (place, what))
        else:
            why = f"{name} is false at resourceVersion {at} for the objects in these logs; only a recorded watch has all of them"
            self.findings.obstacles.setdefault(name, why)

    def _holds(self, only: Sequence[Any] | None = None) -> bool:
        return self._invariant.holds(lambda kind: only or self._list(kind))

    def _list(self, kind: Kind) -> list[Any]:
        """Return the objects of a kind, in the order of an API server wherever the invariant could tell the difference."""
        objects = self._objects[_name_resource(kind)]
        if not reads_order(self._invariant, kind.plural):
            return [*objects.values()]
        return [objects[life] for life in sorted(objects, key=lambda life: life.name)]  # NAMESPACE/NAME ends a key in etcd.


def _name_resource(kind: Kind) -> str:
    return qualify_resource(kind.plural, kind.group)


def _make_custom_kinds(names: Sequence[str]) -> list[Kind]:
    """Return a kind for each name of a custom resource. Logs have no definitions, so the name must be PLURAL.GROUP."""
    parts = [name.lower().partition(".") for name in names]
    return [Kind(group, "v1", plural, plural) for plural, _, group in parts if qualify_resource(plural, group) != plural]
