"""Reconstructs from logs the stale states on which a controller may have acted.

An informer delivers the writes of one kind in their order, and nothing limits its lag. So a cache may have any earlier state of
each kind, and only evidence rules one out: the controller has seen the object that it writes, and accounts for its own writes.
Those of another process are not its own, since a former leader may act beside its successor.
Only the objects that an oracle has read are taken back, so the work does not grow with the rest of the cluster.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from functools import partial
from itertools import islice, product

from kubeproof.conformance.refinement.judge import StepChecker
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import describe_named_object
from kubeproof.conformance.systems.kubernetes.logs.history.gaps import RecordedStore
from kubeproof.conformance.systems.kubernetes.logs.specifications.oracle import WriteOracle
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, owners, uid
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import Key, Objects, Version, iter_version_chain, make_object_key
from kubeproof.conformance.systems.kubernetes.objects.writes import BINDS, UPDATES, Write
from kubeproof.conformance.systems.kubernetes.oracles.deciding import Decider, Decision, is_accounted_for, relabel
from kubeproof.conformance.systems.kubernetes.oracles.excerpt import Oracle

MAX_STATES = 2000
"""So many states are tried for one write."""
ANY_LAG = "a cache may have any earlier version of each object, unless --cache-lag limits its age"
SET_LAG = "--cache-lag limits the age of caches"


def describe_lacking_version(kind: str, key: Key) -> str:
    """Say that a writer may have acted on a version of an object that is in no log."""
    return f"its cache may have had a version of {describe_named_object(kind, '/'.join(key))} that the logs lack; {SET_LAG}"


def adapt_oracle(oracle: Oracle) -> WriteOracle:
    """Return the oracle for logs that accepts a write if any state of the caches justifies it."""
    decide = partial(_decide, oracle)
    choices = ANY_LAG if oracle.cached else ""
    return WriteOracle(
        oracle.name, decide, oracle.needs, oracle.kinds, oracle.controllers, oracle.changes, oracle.monotone, choices
    )


def _decide(oracle: Oracle, checker: StepChecker, write: Write, history: History) -> Decision | None:
    decision = Decider(oracle, checker).decide(history.before, write)
    if decision is None or not decision.rejection:
        return decision
    decider = Decider(oracle._replace(select=oracle.select_reported or oracle.select), checker)
    caches = _Caches(write, history, oracle.cached)
    if oracle.select_reported:
        # Only what this selection reads can be stale.
        caches.store.reading.queries.clear()
        decision = decider.reconsider(decision, [(history.before, write)])
    if decision.rejection:
        decision = caches.reconsider(decider, decision)
    if decision.rejection and oracle.counts_creations and write.process:
        mistaken = _MistakenCaches(write, history, oracle.cached).reconsider(decider, decision)
        if not mistaken.rejection:
            return mistaken._replace(is_unfenced=True)
    if decision.rejection and oracle.deletes_by_name and write.deletes:
        meant = decider.reconsider(decision, caches.iter_deletions_of_namesakes())
        if not meant.rejection:
            return meant._replace(is_unfenced=True)
    if decision.rejection and oracle.versioned_deletions and write.deletes:
        meant = decider.reconsider(decision, caches.iter_deletions_of_earlier_versions())
        if not meant.rejection:
            return decision._replace(hypothesis=oracle.versioned_deletions)
    for kind, hypothesis in oracle.unobserved.items():
        if decision.rejection and not _Caches(write, history, oracle.cached, kind).reconsider(decider, decision).rejection:
            return decision._replace(hypothesis=hypothesis)
    return decision


class _Caches:
    """The caches of some kinds that the sender of the latest write may have had.

    That of the kind `unobserved` may also lack the sender's last update of an object, as long as the rules assume a lag.
    """

    def __init__(self, write: Write, history: History, kinds: Collection[str], unobserved: str = "") -> None:
        assert isinstance(history.store, RecordedStore)
        self.store = history.store
        self._write = write
        self._history = history
        self._unobserved = unobserved
        self._doubt = ""
        self._lag_s = 0.0
        """How far the latest alternative is behind."""
        self._is_unfenced = False
        """Whether it lacks a write of another leader."""
        self._written = self.store.latest[write.kind][make_object_key(write.value)]
        self._earlier = [each for each in iter_version_chain(self._written.previous) if uid(each.write.value) == uid(write.value)]
        self._observed = dict.fromkeys(kinds, history.observed)
        """By kind, the number of the earliest state that its cache may have."""
        if write.kind in kinds and self._earlier and self._is_cached(first := self._earlier[-1]):
            self._observed[write.kind] = max(history.observed, first.number)

    def reconsider(self, decider: Decider, rejected: Decision) -> Decision:
        """Return the decision about the write, which the present state does not justify."""
        alternatives = self._iter_alternatives()
        decision = decider.reconsider(rejected, islice(alternatives, MAX_STATES))
        if not decision.rejection:
            return decision._replace(lag_s=self._lag_s, is_unfenced=self._is_unfenced)
        if next(alternatives, None):
            return decision._replace(doubt=f"its caches may have had more than {MAX_STATES:,} states; {SET_LAG}")
        return decision._replace(doubt=self._doubt)

    def iter_deletions_of_namesakes(self) -> Iterator[tuple[Objects, Write]]:
        """Yield the write as the deletion of each earlier object of its name that other leaders have replaced."""
        if at(self._write.body, "preconditions", "uid"):
            return
        for version in iter_version_chain(self._written.previous):
            missed = version.write
            if version.number <= self._history.observed or (missed.creates and not missed.is_of_other_leader(self._write)):
                return
            if missed.deletes:
                yield self._history.before, self._write._replace(old=missed.old, new=None)

    def iter_deletions_of_earlier_versions(self) -> Iterator[tuple[Objects, Write]]:
        """Yield the write as the deletion of each version whose owners were changed, in the last state that had it."""
        if at(self._write.body, "preconditions", "resourceVersion"):
            return
        for version in self._earlier:
            old = version.write.old
            if old and version.number > self._history.observed and owners(old) != owners(version.write.new):
                yield self._history.get_state(version.number - 1), self._write._replace(old=old, new=None)

    def _is_cached(self, first: Version) -> bool:
        """Whether the sender has seen the creation of the written object. It may update its own from the response."""
        return self.store.is_creation(first) and (first.write.actor != self._write.actor or self._write.change != UPDATES)

    def _iter_alternatives(self) -> Iterator[tuple[Objects, Write]]:
        """Yield the states and the forms of the write, the most recent first. One may show that further objects matter."""
        forms = [self._write]
        if self._write.change == BINDS:
            forms += relabel(self._write, [version.write.value for version in self._earlier])
        yield from ((self._history.before, form) for form in forms[1:])
        count = 0
        while len(missed := self._list_missed()) > count:
            count = len(missed)
            for lacking in self._iter_lacking(missed):
                self._lag_s = self._write.time - min(version.write.time or self._write.time for version in lacking)
                self._is_unfenced = any(version.write.is_of_other_leader(self._write) for version in lacking)
                undone: defaultdict[str, dict[Key, Object | None]] = defaultdict(dict)
                for version in lacking:
                    undone[version.write.kind][version.key] = version.write.old
                yield from ((Objects(dict(undone), self.store, self._history.count - 1), form) for form in forms)

    def _iter_lacking(self, missed: Sequence[Version]) -> Iterator[Sequence[Version]]:
        return _choose_lacking(missed)

    def _is_accounted_for(self, write: Write) -> bool:
        return is_accounted_for(write, self._write.actor) and not write.is_of_other_leader(self._write)

    def _list_missed(self) -> list[Version]:
        """Return the writes of the objects that were read which a cache may lack, the latest first."""
        read = [latest for latest in self.store.list_read(self.store.reading) if latest.write.kind in self._observed]
        missed = [version for latest in read if latest is not self._written for version in self._iter_missed(latest)]
        return sorted(missed, key=lambda version: -version.number)

    def _iter_missed(self, latest: Version) -> Iterator[Version]:
        kind = latest.write.kind
        observed = self._observed[kind]
        may_lack_own = kind == self._unobserved
        for version in iter_version_chain(latest):
            is_own = self._is_accounted_for(version.write)
            if is_own and may_lack_own and version.write.old and version.number > self._history.read:
                may_lack_own = is_own = False
            if version.number <= observed or is_own:
                is_known = self.store.is_known_since(kind, latest.key, max(observed, version.number))
                break
            yield version
        else:
            is_known = self.store.is_creation(version) and self.store.is_known_since(kind, latest.key, version.number)
        if not is_known and not self._doubt:
            self._doubt = describe_lacking_version(kind, latest.key)


class _MistakenCaches(_Caches):
    """The caches that lack pods of the sender itself: one for each pod of another leader that has met its expectation."""

    def _is_accounted_for(self, write: Write) -> bool:
        return super()._is_accounted_for(write) and not write.creates

    def _iter_lacking(self, missed: Sequence[Version]) -> Iterator[Sequence[Version]]:
        creations = [each for each in missed if each.write.creates]
        foreign = {each.number for each in creations if each.write.is_of_other_leader(self._write)}
        own = {each.number for each in creations if is_accounted_for(each.write, self._write.actor)} - foreign
        if not (own and foreign):
            return
        for lacking in _choose_lacking(missed):
            numbers = {each.number for each in lacking}
            if 0 < len(own & numbers) <= len(foreign - numbers):
                yield lacking


def _choose_lacking(missed: Sequence[Version]) -> Iterator[Sequence[Version]]:
    """Yield the writes that caches may lack together: with one lag for all kinds, with one kind behind, and with any lags."""
    yield from (missed[:count] for count in range(1, len(missed) + 1))
    kinds = dict.fromkeys(version.write.kind for version in missed)
    if len(kinds) == 1:
        return
    by_kind = [[version for version in missed if version.write.kind == kind] for kind in kinds]
    for own in by_kind:
        yield from (own[:count] for count in range(1, len(own) + 1))
    for counts in product(*[range(len(own) + 1) for own in by_kind]):
        if sum(map(bool, counts)) > 1:
            yield [version for own, count in zip(by_kind, counts, strict=True) for version in own[:count]]
