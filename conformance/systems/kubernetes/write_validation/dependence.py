"""Decides for each field of a differing write whether what the recording lacks could change it, for explainer.py.

The sync is run with several values for each unknown that it reads (worlds.py). A field that changes with them is excused. One
that the reference always writes in the same way is not: no unseen node changes the image of a pod. A write is only undecided if,
on some cache, all its differences are excused.

Unseen pods could change any count. But an object that no request mentions does not change either, so it would be in the counts
before and after, too. If the known objects alone give those, no further ones are assumed.

The values are a sample. So a remaining difference keeps the property from holding, but does not prove a violation.
"""

from collections.abc import Hashable, Iterator, Sequence
from itertools import islice, takewhile
from math import inf
from operator import itemgetter
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.fields import READ_ERRORS, at
from kubeproof.conformance.systems.kubernetes.write_validation.accounts import Difference
from kubeproof.conformance.systems.kubernetes.write_validation.budget import Budget
from kubeproof.conformance.systems.kubernetes.write_validation.caches import Omission
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call
from kubeproof.conformance.systems.kubernetes.write_validation.comparison import compare_stored, compare_write, decode_body
from kubeproof.conformance.systems.kubernetes.write_validation.search import Miss, Search
from kubeproof.conformance.systems.kubernetes.write_validation.store import Store
from kubeproof.conformance.systems.kubernetes.write_validation.subject import Attempt, Subject
from kubeproof.conformance.systems.kubernetes.write_validation.syncs import Sync, list_counterparts
from kubeproof.conformance.systems.kubernetes.write_validation.unknown_objects import UnknownTemplate
from kubeproof.conformance.systems.kubernetes.write_validation.worlds import (
    COUNTED,
    START_S,
    Unknown,
    Variation,
    World,
    list_variations,
)
from kubeproof.impl.client.requests import DEPLOYMENTS, ENDPOINT_SLICES, PODS
from kubeproof.impl.client.view import Key, by_label
from kubeproof.impl.controllers.slices import SERVICE_NAME

LIKELY_CACHES = 4
"""If the reference sends nothing like a write on so many caches, there are no fields to compare."""
VARIED_CACHES = 8
"""The unknowns are varied on each of so many caches. Of the further ones, only one with each set of differences is."""
MOST_CACHES = 300
NEIGHBOURS = 20
"""So many writes of a key before and after a write are its context."""
NEAR_STATUSES = 6
WITNESSES = 2
"""Of the NEAR_STATUSES around a write, so many must follow from the known objects to rule out further ones."""
OBSERVED_GENERATION = ("status", "observedGeneration")
PROGRESS = ("status", "conditions", "[Progressing]")


class UnfitValue(Exception):
    """The reference has failed on an assumed object or response, which no API server has validated."""


class _Outcome(NamedTuple):
    """What one sync sends in place of a write, the nearest first, and which unknowns it has read."""

    misses: list[Miss]
    unknowns: frozenset[Unknown]
    has_lack: bool
    is_of_latest: bool = False
    """Whether it has counted the latest versions of the known objects, and no others."""
    has_inferred_pods: bool = False
    has_guesses: bool = True
    """Whether it has assumed anything but nodes that the recording never shows, such as the success of another write."""

    @property
    def is_equal(self) -> bool:
        return any(not miss.differences for miss in self.misses)


class _Probe(Search):
    """A search in a world. `outcome` is that of its last guess, which `repeat` runs again with other values."""

    def __init__(self, subject: Subject, world: World, key: Hashable, calls: Sequence[Call], earlier: Sequence[Call]) -> None:
        super().__init__(subject, world, key, calls, earlier, calls[-1:])
        self._world = world
        self._call = calls[-1]

    def _run(self, attempt: Attempt, omitted: frozenset[Omission], horizon: float) -> Sync:
        self._last = attempt, omitted, horizon
        self.outcome = self.repeat(None)
        return Sync([], next((miss.request for miss in self.outcome.misses), None))

    def repeat(self, variation: Variation | None) -> _Outcome:
        attempt, omitted, horizon = self._last
        world = self._world
        world.variation = variation
        try:
            requests = list_counterparts(self._subject, attempt, self._call, omitted, horizon)
        except UnknownTemplate:
            return _Outcome([], frozenset(), has_lack=True)
        except READ_ERRORS as error:
            if not (world.unknowns or world.writes or world.lack):
                raise
            if world.lack:
                return _Outcome([], frozenset(), has_lack=True)  # The write is undecided, whatever the sync would have done.
            raise UnfitValue(type(error).__name__) from error
        is_stale = any(version.call.resource in COUNTED and version.call.key != self._call.key for _, version in omitted)
        misses = [
            Miss(request, (*compare_write(self._call, decode_body(request), world.store, self._subject.ignored),))
            for request in {request.body: request for request in requests}.values()
        ]
        is_of_latest = not is_stale and not world.has_inferred_pods
        return _Outcome(
            sorted(misses, key=lambda miss: miss.distance),
            frozenset(world.unknowns),
            bool(world.lack),
            is_of_latest,
            world.has_inferred_pods,
            world.has_guesses or world.writes > 1,
        )


class Dependence:
    """Examines the writes of one key, which are in the order of their starts. `explained` has those that need no excuse."""

    def __init__(
        self, subject: Subject, store: Store, budget: Budget, key: Hashable, calls: Sequence[Call], explained: set[Call]
    ) -> None:
        self._subject = subject._replace(start=subject.start_decided or subject.start)
        self._store = store
        self._budget = budget
        self._key = key
        self._calls = calls
        self._explained = explained
        self._likeliest: dict[int, list[_Outcome]] = {}

    def find_unexcused(self, position: int) -> Miss | None:
        """Return the nearest write of the reference with the differences that no unknown can change, or None."""
        call = self._calls[position]
        if (call.method == "PUT" or call.base) and call.began < self._store.calls[0].ended + START_S and call.release:
            return None  # It may end a sync that has read anything, before the recording.
        likeliest = self._list_likeliest(position)
        if likeliest[-1].is_equal or likeliest[-1].has_lack or not any(outcome.misses for outcome in likeliest):
            return None
        ruled_out = set()
        # A sync that has counted inferred pods must also be tried without them.
        counts_only_known = Unknown.COUNTED_MEMBERS in likeliest[0].unknowns and not likeliest[0].has_inferred_pods
        if counts_only_known and self._has_all_counted(position):
            ruled_out.add(Unknown.COUNTED_MEMBERS)
        examined = set()
        misses: list[tuple[float, Miss]] = []
        tried: list[Miss] = []
        for count, probe in enumerate(self._try_caches(position)):
            outcome = probe.outcome
            if outcome.is_equal or outcome.has_lack:
                return None
            tried += outcome.misses[:1]
            situation = outcome.unknowns, *[difference.path for miss in outcome.misses[:1] for difference in miss.differences]
            # The same fields may differ by less on another cache, so that a variation closes the difference only there.
            if count < VARIED_CACHES or situation not in examined:
                examined.add(situation)
                miss = self._vary(call, probe, outcome.unknowns - ruled_out)
                if miss is None:
                    return None
                misses.append((min((len(whole.differences) for whole in outcome.misses), default=inf), miss))
            if count == MOST_CACHES or (count >= LIKELY_CACHES and not self._budget.pay(count, 1, is_decisive=True)):
                misses = [(distance, _keep_common(miss, tried)) for distance, miss in misses]
                break
        return next((miss for _, miss in sorted(misses, key=itemgetter(0)) if miss.differences), None)

    def is_sent_with_others(self, position: int) -> bool:
        """Whether the reference sends a write if the further writes of its sync need not be logged."""
        return self._list_likeliest(position)[-1].is_equal

    def is_sent_with_unseen_nodes(self, position: int) -> bool:
        """Whether the reference sends a write from known objects, and from nodes that the recording never shows."""
        outcome = self._list_likeliest(position)[-1]
        return outcome.is_equal and bool(outcome.unknowns) and not (outcome.has_guesses or outcome.has_lack)

    def _vary(self, call: Call, probe: _Probe, unknowns: frozenset[Unknown]) -> Miss | None:
        """Return the differences on one cache that remain with all values of some unknowns, or None if all are excused."""
        first = next(iter(probe.outcome.misses), Miss())
        remaining = first.differences
        for variation in list_variations(unknowns):
            self._budget.spent += 1
            outcome = probe.repeat(variation)
            if outcome.has_lack or outcome.is_equal:
                return None
            if variation.unknown is Unknown.COUNTED_MEMBERS and self._has_counted_nothing(call, outcome):
                remaining = tuple(difference for difference in remaining if difference.path == OBSERVED_GENERATION)
                if not remaining:
                    return None
            if variation.unknown in (Unknown.COUNTED_MEMBERS, Unknown.FIELDS) and self._keeps_progress(call):
                remaining = tuple(difference for difference in remaining if difference.path[:3] != PROGRESS)
            if outcome.misses and not first.request:
                first = outcome.misses[0]
                remaining = first.differences
            others = [miss.differences for miss in outcome.misses]
            # With some values the reference leaves the object as it is. A slice it may replace instead.
            is_left = call.method == "PUT" and bool(outcome.misses) != bool(probe.outcome.misses)
            if is_left and call.resource != ENDPOINT_SLICES:
                others.append(compare_stored(call, self._store) or ())
            for other in others:
                remaining = tuple(
                    difference for difference in remaining if self._remains(call, difference, first.differences, other)
                )
            if first.request and not remaining:
                return None
        return first._replace(differences=remaining)

    def _keeps_progress(self, call: Call) -> bool:
        """Whether a Deployment's status reports no progress. That needs counts that stay, which no high or low value has."""
        stored = compare_stored(call, self._store) if call.resource == DEPLOYMENTS else None
        return stored is not None and all(difference.path[:3] != PROGRESS for difference in stored)

    def _has_counted_nothing(self, call: Call, outcome: _Outcome) -> bool:
        """Whether a sync has only repeated the stored counts, as a Deployment does when it first records a new revision."""
        if call.resource != DEPLOYMENTS or not outcome.misses:
            return False
        stored = compare_stored(call, self._store)
        return stored is None or _select_counts(outcome.misses[0].differences) == _select_counts(stored)

    def _remains(self, call: Call, difference: Difference, first: Sequence[Difference], other: Sequence[Difference]) -> bool:
        """Whether one of the differences in a first world is unaffected by the change to another world."""
        path = difference.path
        # An unknown that adds or removes one item of a list could do so with any.
        has_other_items = _is_item(difference) and _find_items(first, path[:-1]) != _find_items(other, path[:-1])
        if has_other_items and not self._is_known_endpoint(call, difference):
            return False
        # A world without an item says nothing about its fields.
        return difference in other or any(len(outer) < len(path) and outer == path[: len(outer)] for outer, _, _ in other)

    def _is_known_endpoint(self, call: Call, difference: Difference) -> bool:
        """Whether a write lists a known pod. Unseen pods could only have pushed that into another slice."""
        store = self._store
        namespace = call.key.namespace
        label = namespace, SERVICE_NAME, at(call.body, "metadata", "labels", SERVICE_NAME)
        if len(store.select_keys(ENDPOINT_SLICES, by_label, label, call.began, call.ended)) > 1:
            return False
        if store.has_unknown_owners(namespace, call.began - store.settings.lag_s):
            return False  # The pod may have had other labels.
        pod = Key(namespace, str(at(difference.logged, "targetRef", "name")))
        return any(version.value for version in store.list_recent(PODS, pod, call.began - store.settings.lag_s, call.began))

    def _has_all_counted(self, position: int) -> bool:
        """Whether the statuses around a write follow from the known objects, and none of them differs as the write does."""
        store = self._store
        call = self._calls[position]
        near = range(max(0, position - NEIGHBOURS), min(position + NEIGHBOURS, len(self._calls)))
        statuses = [other for other in near if other != position and _is_status(self._calls[other])]
        statuses = sorted(statuses, key=lambda other: abs(other - position))[:NEAR_STATUSES]
        if call.began < store.calls[0].ended + START_S or store.find_lack(call.began, call.key.namespace):
            return False
        times = [self._calls[other].began for other in (position, *statuses)]
        if store.has_unknown_change(call.key.namespace, min(times) - store.settings.lag_s, max(times)):
            return False
        fields = self._find_differing(position)
        if any(fields & self._find_differing(other) for other in statuses if self._calls[other] not in self._explained):
            return False
        # On an older cache, a deleted pod could stand for an unseen one.
        outcomes = (
            self._list_likeliest(other)[-1] for other in statuses if _select_counts(compare_stored(self._calls[other], store))
        )
        witnesses = (outcome for outcome in outcomes if outcome.is_equal and outcome.is_of_latest)
        return len([*islice(witnesses, WITNESSES)]) == WITNESSES

    def _find_differing(self, position: int) -> set[tuple[str, ...]]:
        misses = [miss for outcome in self._list_likeliest(position) for miss in outcome.misses]
        return {difference.path for difference in min((miss.differences for miss in misses), key=len, default=())}

    def _list_likeliest(self, position: int) -> list[_Outcome]:
        if position not in self._likeliest:
            outcomes = []
            for probe in islice(self._try_caches(position), LIKELY_CACHES):
                outcomes.append(probe.outcome)
                if probe.outcome.is_equal or probe.outcome.has_lack:
                    break
            self._likeliest[position] = outcomes
        return self._likeliest[position]

    def _try_caches(self, position: int) -> Iterator[_Probe]:
        """Run the sync on one cache after another. A status may end a sync that began with any write since the last one."""
        call = self._calls[position]
        before = self._calls[max(0, position - NEIGHBOURS) : position]
        count = 0
        if call.method == "PUT":
            count = len([*takewhile(lambda other: may_share_sync(other, call, self._store), reversed(before))])
        probes = []
        for start in dict.fromkeys((position, position - count, position - min(1, count))):
            earlier = self._calls[max(0, start - NEIGHBOURS) : start]
            calls = self._calls[start : position + 1]
            probes.append(_Probe(self._subject, World(self._store, self._subject, calls, earlier), self._key, calls, earlier))
        while probes := [probe for probe in probes if not probe.has_ended]:
            for probe in probes:
                self._budget.spent += 1
                probe.advance()
                yield probe


def may_share_sync(earlier: Call, call: Call, store: Store) -> bool:
    """Whether a write may continue the sync of an earlier one. A sync ends with its status, or with the same update."""
    if call.began >= earlier.ended + store.settings.lag_s:
        return False
    if earlier.method == "PUT" and earlier.is_accepted and earlier.path == call.path:
        return earlier.base == call.base  # A Deployment's second status in one sync conflicts with its first.
    return not _is_status(earlier)


def _is_status(call: Call) -> bool:
    return call.subresource == "status" and call.is_accepted


def _select_counts(differences: Sequence[Difference] | None) -> dict[tuple[str, ...], object]:
    """Return the reference's side of the differences outside of metadata, conditions and the observed generation."""
    others = {"metadata", "conditions", "observedGeneration"}
    return {path: reference or 0 for path, _, reference in differences or () if others.isdisjoint(path)}


def _find_items(differences: Sequence[Difference], path: tuple[str, ...]) -> set[str]:
    """Return the items that only one side has in a list."""
    return {difference.path[-1] for difference in differences if _is_item(difference) and difference.path[:-1] == path}


def _is_item(difference: Difference) -> bool:
    return difference.path[-1].startswith("[") and None in (difference.logged, difference.reference)


def _keep_common(miss: Miss, tried: Sequence[Miss]) -> Miss:
    """Keep the differences that all tried caches have. After a short search, an untried one may explain any other."""
    common = [difference for difference in miss.differences if all(difference in other.differences for other in tried)]
    return miss._replace(differences=tuple(common))
