"""Searches for a cache, a hidden state and a time with which the reference sends some logged writes.

Most writes are explained by the newest cache, so the search is best-first: a long lag of one collection comes before short lags
of several, and a cache that brings the reference nearer to the logged write is followed at once. explainer.py advances several
searches in turns, and reads from the failed ones how near they came.

That order is slow for a large workload, whose cache may lag by dozens of versions: it first tries each combination of shorter
lags. `Search.follow_counts` is a shortcut for this case. It tries only caches that the search would reach, too, and does not
change the order of the search, so its failure proves nothing.
"""

from collections import Counter
from collections.abc import Collection, Hashable, Iterator, Sequence
from heapq import heappop, heappush
from math import inf, prod
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.write_validation.accounts import Difference
from kubeproof.conformance.systems.kubernetes.write_validation.caches import Cache, Omission
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call
from kubeproof.conformance.systems.kubernetes.write_validation.comparison import compare_write, decode_body, matters
from kubeproof.conformance.systems.kubernetes.write_validation.subject import Attempt, Subject
from kubeproof.conformance.systems.kubernetes.write_validation.syncs import Sync, run_sync
from kubeproof.impl.apiserver.messages import Request

REORDERING_COST = 8
"""How much less likely it is that concurrent writes were stored in another order than they ended."""
DELAY_COST = 6
"""How much less likely it is that a sync has read the clock noticeably before its first write."""
DELIVERY_S = 0.002
"""The usual time from the end of a write to the first request that reacts to it."""
GUESSES_AFTER_STATUS = 60
"""A status shows what its sync has seen, so other caches hardly change what follows it. Only so many are tried."""


class Miss(NamedTuple):
    """What the reference sends in place of a write. `differences` is empty unless method and path are the same."""

    request: Request | None = None
    differences: tuple[Difference, ...] = ()

    @property
    def distance(self) -> tuple[float, int]:
        if not self.differences:
            return inf, 0
        return sum(map(matters, self.differences)), len(self.differences)

    @property
    def miscount(self) -> float:
        """By how much the numbers in the two writes differ in all. The API omits a count that is zero."""
        if not self.differences:
            return inf
        pairs = [(logged or 0, wanted or 0) for _, logged, wanted in self.differences]
        return sum(abs(logged - wanted) for logged, wanted in pairs if type(logged) is type(wanted) is int)


class _Guess(NamedTuple):
    omitted: frozenset[Omission]
    variant: int
    delay_s: float = 0
    horizon: float = inf


class Search:
    """Looks for one sync of a key that sends all `required` calls. The last of them is the one in question."""

    def __init__(
        self,
        subject: Subject,
        cache: Cache,
        key: Hashable,
        calls: Sequence[Call],
        earlier: Sequence[Call],
        required: Sequence[Call],
    ) -> None:
        self.cache = cache
        self.nearest: Miss | None = None
        self._subject = subject
        self._attempt = Attempt(cache, key, cache.until, None, calls, earlier)
        self._required = required
        self._longest_delay_s = int(min(cache.until - cache.since, cache.store.settings.longest_lag_s))
        self._queue: list[tuple[int, int, int, _Guess]] = []
        self._misses: dict[_Guess, Miss | None] = {}
        self._awaited: list[Collection[Call]] = []
        is_reopened = any(call.subresource == "status" and call.is_accepted for call in required[:-1])
        self._guesses_left = GUESSES_AFTER_STATUS if is_reopened else inf
        cache.updated = {(call.resource, call.key) for call in calls if call.method == "PUT"}
        self._base = calls[0].base if calls[0].method == "PUT" else 0
        pinned = self._pin(calls[0])
        for number, variant in enumerate(subject.variants):
            awaited = {call for call in earlier if subject.awaits(variant, call, cache)}
            self._awaited.append(awaited)
            if all(map(self._may_be_cached, awaited)):
                self._push(_Guess(pinned, number), 1 + number, 1 + number)
        self._newest = [*self._misses]
        """The guess with the newest cache, for each possible variant."""
        # A shortcut to the likeliest cache, which lacks the writes that are still in flight.
        horizon = max([cache.until - DELIVERY_S, *[call.ended for call in self._awaited[0]]])
        if horizon < cache.until:
            self._push(_Guess(pinned, 0, horizon=horizon), 0, 1)

    @property
    def has_ended(self) -> bool:
        return not self._queue or not self._guesses_left

    def advance(self) -> Sync | None:
        """Try the next guess. Return its sync if that sends the required calls."""
        self._guesses_left -= 1
        cost, _, weight, guess = heappop(self._queue)
        sync = self._try_guess(guess)
        if {*sync.calls}.issuperset(self._required):
            return sync
        if guess.horizon < inf:
            return None
        miss = self._misses[guess] = self._measure(sync.extra)
        is_nearer = self.nearest is not None and miss.distance < self.nearest.distance
        if self.nearest is None or is_nearer:
            self.nearest = miss
        if not guess.delay_s:
            self._push_older(guess, weight, is_urgent=is_nearer)
            self._push(guess._replace(delay_s=self._longest_delay_s), DELAY_COST * max(cost, 1), weight)
            # A ReplicaSet reads the clock for its status after it has written its pods.
            if int(self._required[-1].began) > int(self.cache.until):
                self._push(guess._replace(delay_s=self.cache.until - self._required[-1].began), 2 * max(cost, 1), weight)
        elif guess.delay_s == self._longest_delay_s and _differ(miss, self._misses[guess._replace(delay_s=0)]):
            # The time matters to this sync. Objects have whole seconds.
            for delay_s in range(1, self._longest_delay_s):
                self._push(guess._replace(delay_s=delay_s), cost * delay_s, weight)
        return None

    def measure_newest(self) -> Miss:
        """Return what the reference sends on the newest cache, in place of a write that it is known not to send."""
        return self._measure(self._try_guess(self._newest[0]).extra) if self._newest else Miss()

    def follow_counts(self) -> Iterator[Sync | None]:
        """Let the busiest collection lag more and more, until the reference's counts move away from those of a logged status.

        For each cache, yield what `advance` would return.
        """
        if self._required[-1].subresource == "status":
            for guess in self._newest:
                yield from self._follow_counts_from(guess)

    def _follow_counts_from(self, guess: _Guess) -> Iterator[Sync | None]:
        least = inf
        reader = None
        while True:
            sync = self._try_guess(guess)
            if {*sync.calls}.issuperset(self._required):
                yield sync
                return
            miscount = self._measure(sync.extra).miscount
            reader = reader or self.cache.find_busiest_reader()
            last = {omission for omission, rarity in self._list_omissions(guess) if omission[0] == reader and rarity == 1}
            yield None
            if not last or not 0 < miscount <= least:
                return
            least = miscount
            guess = guess._replace(omitted=guess.omitted | last)

    def _try_guess(self, guess: _Guess) -> Sync:
        attempt = self._attempt._replace(variant=self._subject.variants[guess.variant], now=self.cache.until - guess.delay_s)
        return self._run(attempt, guess.omitted, guess.horizon)

    def _run(self, attempt: Attempt, omitted: frozenset[Omission], horizon: float) -> Sync:
        return run_sync(self._subject, attempt, omitted, horizon)

    def _pin(self, first: Call) -> frozenset[Omission]:
        """Return the versions that the cache cannot have had, because the first write replaces an earlier one."""
        if self._base <= 0:
            return frozenset()
        recent = self.cache.store.list_recent(first.resource, first.key, self.cache.since, self.cache.until)
        return frozenset((first.resource, version) for version in recent if self._base < version.low)

    def _may_be_cached(self, call: Call) -> bool:
        if call.ended < self.cache.until:
            return True
        made = [version for version in self.cache.store.list_versions(call.resource, call.key) if version.call is call]
        return not made or made[0].began < self.cache.until

    def _list_omissions(self, guess: _Guess) -> Iterator[tuple[Omission, int]]:
        """Yield each further version that the cache of the last sync may have lacked, with how much less likely that is."""
        for omission, is_likeliest in self.cache.list_omissions():
            _, version = omission
            # A deletion is observed with its first version, which marks the pod.
            if version.call in self._awaited[guess.variant] and version.value:
                continue
            rarity = 1 if is_likeliest else REORDERING_COST
            if 0 < self._base == version.low:
                # The sync would have started with a conflict, which only a filtered log lacks.
                if self.cache.store.has_conflicts:
                    continue
                rarity *= REORDERING_COST
            yield omission, rarity

    def _push_older(self, guess: _Guess, weight: int, *, is_urgent: bool) -> None:
        for omission, rarity in self._list_omissions(guess):
            omitted = guess.omitted | {omission}
            new_weight = weight * rarity
            lags = Counter(reader for reader, _ in omitted)
            cost = 0 if is_urgent else new_weight * prod(1 + lag for lag in lags.values())
            self._push(guess._replace(omitted=omitted), cost, new_weight)

    def _push(self, guess: _Guess, cost: int, weight: int) -> None:
        if guess not in self._misses:
            self._misses[guess] = None
            heappush(self._queue, (cost, len(self._misses), weight, guess))

    def _measure(self, extra: Request | None) -> Miss:
        call = self._required[-1]
        if extra and extra.method == call.method and extra.path == call.path:
            return Miss(extra, (*compare_write(call, decode_body(extra), self.cache.store, self._subject.ignored),))
        return Miss(extra)


def _differ(one: Miss, other: Miss | None) -> bool:
    """Whether two syncs have done different things, apart from the times that they wrote."""

    def summarize(miss: Miss) -> object:
        fields = [(path, value if isinstance(value, int) else None) for path, _, value in miss.differences]
        return miss.request and miss.request.path, fields

    return other is None or summarize(one) != summarize(other)
