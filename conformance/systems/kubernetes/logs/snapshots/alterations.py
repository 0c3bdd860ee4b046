"""Makes in a snapshot the changes that a shipper has made in the logs, so that both have the same values.

A shipper may mask, hash, shorten or remove confidential values, and the snapshot has not passed through it. Two copies of one
version are otherwise equal, and so are the specs of one generation. Their differences show what the shipper does.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from typing import Any

import msgspec

from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Exchange
from kubeproof.conformance.systems.kubernetes.logs.readers.lines import DECODING_ERRORS
from kubeproof.conformance.systems.kubernetes.logs.snapshots.reading import ObjectList, Snapshot
from kubeproof.conformance.systems.kubernetes.objects.confidential import FIELDS
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at
from kubeproof.conformance.systems.kubernetes.objects.masks import MASK, is_masked

Field = tuple[str, str]
"""The last two keys of a path, which a pod shares with its template."""
ALTERED = FIELDS | {"annotations", "envFrom"}
"""Elsewhere, only a placeholder counts as the work of a shipper."""
COMPARED = 30
"""So many objects of each resource are compared."""


def align_snapshots(snapshots: Sequence[Snapshot], exchanges: Iterable[Exchange]) -> Sequence[Snapshot]:
    """Change the lists of snapshots in place. Return them as redacted if they have masks where the logs have values."""
    lists = [each for snapshot in snapshots if not (snapshot.is_reduced or snapshot.is_redacted) for each in snapshot.lists]
    alterations = _Alterations()
    for listed, logged in _pair_copies(lists, exchanges if lists else ()):
        alterations.learn(("", ""), listed, logged)
    if alterations.is_snapshot_masked:
        return [snapshot._replace(is_redacted=True) for snapshot in snapshots]
    if alterations.conclude():
        for each in lists:
            each.objects = {key: alterations.repeat(("", ""), value) for key, value in each.objects.items()}
    return snapshots


class _Alterations:
    """What has become of the values of each field. Only what happens each time counts, unlike a single wrong write."""

    def __init__(self) -> None:
        self.is_snapshot_masked = False
        self._kept: set[Field] = set()
        self._removed: set[Field] = set()
        self._texts: dict[Field, dict[str, str]] = defaultdict(dict)

    def learn(self, field: Field, listed: Any, logged: Any) -> None:
        """Compare the two copies of a value."""
        if logged is None:
            if listed and not ALTERED.isdisjoint(field):
                self._removed.add(field)
            return
        self._kept.add(field)
        if isinstance(listed, dict) and isinstance(logged, dict):
            for key, value in listed.items():
                self.learn((field[1], key), value, logged.get(key))
        elif isinstance(listed, list) and isinstance(logged, list) and len(listed) == len(logged):
            for pair in zip(listed, logged, strict=True):
                self.learn(field, *pair)
        elif isinstance(listed, str) and isinstance(logged, str):
            self._learn_text(field, listed, logged)

    def _learn_text(self, field: Field, listed: str, logged: str) -> None:
        if listed == logged:
            self._texts[field][listed] = logged
        elif is_masked(listed):
            self.is_snapshot_masked = True
        elif is_masked(logged) or not ALTERED.isdisjoint(field):
            self._texts[field].setdefault(listed, logged)

    def conclude(self) -> bool:
        """Keep only the fields that are altered, and return whether there are any."""
        self._removed -= self._kept
        self._texts = {field: texts for field, texts in self._texts.items() if [*texts] != [*texts.values()]}
        return bool(self._removed or self._texts)

    def repeat(self, field: Field, value: Any) -> Any:
        """Return a value as the logs would have it. A text whose fate they do not show is masked."""
        if isinstance(value, dict):
            kept = [key for key in value if (field[1], key) not in self._removed]
            return {key: self.repeat((field[1], key), value[key]) for key in kept}
        if isinstance(value, list):
            return [self.repeat(field, item) for item in value]
        if isinstance(value, str) and (texts := self._texts.get(field)):
            return texts[value] if value in texts else next(filter(is_masked, texts.values()), MASK)
        return value


def _pair_copies(lists: Iterable[ObjectList], exchanges: Iterable[Exchange]) -> Iterator[tuple[Object, Object]]:
    """Yield the parts of listed objects that must be equal in their first or last logged response, each with that part."""
    listed = {(each.resource.plural, *key): value for each in lists for key, value in each.objects.items()}
    responses: dict[str, dict[tuple[str, ...], list[bytes]]] = defaultdict(dict)
    for exchange in exchanges:
        name = exchange.plural, exchange.namespace, exchange.name
        if exchange.content and exchange.code < 300 and name in listed:
            of_resource = responses[exchange.plural]
            if name in of_resource:
                of_resource[name][1:] = [exchange.content]
            elif len(of_resource) < COMPARED:
                of_resource[name] = [exchange.content]
    for identity, value in listed.items():
        for content in responses[identity[0]].get(identity, ()):
            with suppress(*DECODING_ERRORS):
                yield from _pair_parts(value, msgspec.json.decode(content))


def _pair_parts(listed: Object, logged: Any) -> Iterator[tuple[Object, Object]]:
    def is_shared(name: str) -> bool:
        return bool(at(listed, "metadata", name) and at(listed, "metadata", name) == at(logged, "metadata", name))

    if not is_shared("uid") or listed.get("kind") != logged.get("kind"):
        return
    if is_shared("resourceVersion"):
        yield listed, logged
    elif is_shared("generation"):
        yield {"spec": listed.get("spec")}, logged
