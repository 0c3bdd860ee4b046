"""Decides about a write in logs by the caches that its sender may have had.

No log limits the lag of an informer, so only evidence rules out a cache: the controller has seen the object that it writes, and
accounts for its own writes. Those of another process are not its own, since a former leader may act beside its successor.
Only the objects that an oracle has read are taken back, so the work does not grow with the rest of the cluster.
"""

from collections.abc import Callable, Collection, Iterable, Iterator
from functools import partial

from kubeproof.conformance.refinement.judge import StepChecker
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import describe_named_object
from kubeproof.conformance.systems.kubernetes.logs.history.gaps import RecordedStore
from kubeproof.conformance.systems.kubernetes.logs.specifications.oracle import WriteOracle
from kubeproof.conformance.systems.kubernetes.objects.caches import Cached, Caches, StaleState, iter_versions_since
from kubeproof.conformance.systems.kubernetes.objects.fields import at, owners, uid
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import (
    Objects,
    Unrecorded,
    Version,
    iter_version_chain,
    make_object_key,
)
from kubeproof.conformance.systems.kubernetes.objects.writes import BINDS, UPDATES, Write
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.deciding import Decider, Decision, is_accounted_for, relabel
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.excerpt import Oracle

MAX_STATES = 2000
"""So many states are tried for one write."""
ANY_LAG = "a cache may have any earlier version of each object, unless --cache-lag limits its age"
SET_LAG = "--cache-lag limits the age of caches"


def describe_lacking_version(read: Iterable[Cached]) -> str:
    """Say that a writer may have acted on a version that is in no log, or return "" if the logs have all of some objects."""
    for cached in read:
        if cached.latest and not cached.is_complete:
            what = describe_named_object(cached.latest.write.kind, "/".join(cached.latest.key))
            return f"its cache may have had a version of {what} that the logs lack; {SET_LAG}"
    return ""


def adapt_oracle(oracle: Oracle) -> WriteOracle:
    """Return the oracle for logs that accepts a write if any state of the caches justifies it."""
    decide = partial(_decide_alone_first if oracle.select_alone else _decide, oracle)
    choices = ANY_LAG if oracle.cached else ""
    return WriteOracle(
        oracle.name, decide, oracle.needs, oracle.kinds, oracle.controllers, oracle.changes, oracle.monotone, choices
    )


def _decide_alone_first(oracle: Oracle, checker: StepChecker, write: Write, history: History) -> Decision | None:
    """Raises Unrecorded if only other objects of its kind speak against a write, and the logs lack versions of them.

    Common audit policies omit the bodies of the statuses of pods, so that none is ever seen to be ready.
    """
    assert oracle.select_alone
    alone = _decide(oracle._replace(select=oracle.select_alone), checker, write, history)
    if alone is None or alone.rejection:
        return alone
    decision = _decide(oracle, checker, write, history)
    if decision and decision.rejection and _Sender(write, history, [write.kind]).may_have_unrecorded_version():
        raise Unrecorded(write.kind)
    return decision


def _decide(oracle: Oracle, checker: StepChecker, write: Write, history: History) -> Decision | None:
    decision = Decider(oracle, checker).decide(history.before, write)
    if decision is None or not decision.rejection or (decision.caveat and oracle.has_lasting_caveats):
        return decision
    decider = Decider(oracle._replace(select=oracle.select_reported or oracle.select), checker)
    sender = _Sender(write, history, oracle.cached)
    if oracle.select_reported:
        # Only what this selection reads can be stale.
        sender.store.reading.queries.clear()
        decision = decider.reconsider(decision, [(history.before, write)])
    if decision.rejection:
        decision = sender.reconsider(decider, decision, sender.accounts_for)
    if decision.rejection and oracle.counts_creations and write.process:
        mistaken = sender.reconsider(decider, decision, sender.accounts_for_change, sender.iter_miscounted)
        if not mistaken.rejection:
            return mistaken._replace(is_unfenced=True)
    if decision.rejection and oracle.deletes_by_name and write.deletes:
        meant = decider.reconsider(decision, sender.iter_deletions_of_namesakes())
        if not meant.rejection:
            return meant._replace(is_unfenced=True)
    if decision.rejection and oracle.versioned_deletions and write.deletes:
        meant = decider.reconsider(decision, sender.iter_deletions_of_earlier_versions())
        if not meant.rejection:
            return decision._replace(hypothesis=oracle.versioned_deletions)
    for kind, hypothesis in oracle.unobserved.items():
        if decision.rejection and not sender.reconsider(decider, decision, partial(sender.has_received, kind)).rejection:
            return decision._replace(hypothesis=hypothesis)
    return decision


class _Sender:
    """What the logs tell about the caches of some kinds, which the sender of the latest write has."""

    def __init__(self, write: Write, history: History, kinds: Collection[str]) -> None:
        assert isinstance(history.store, RecordedStore)
        self.store = history.store
        self._write = write
        self._history = history
        self._written = self.store.latest[write.kind][make_object_key(write.value)]
        self._earlier = [each for each in iter_version_chain(self._written.previous) if uid(each.write.value) == uid(write.value)]
        self._reached = dict.fromkeys(kinds, history.observed)
        """By kind, the number of the earliest state that its cache may have."""
        if write.kind in kinds and self._earlier and self._is_cached(first := self._earlier[-1]):
            self._reached[write.kind] = max(history.observed, first.number)

    def reconsider(
        self,
        decider: Decider,
        rejected: Decision,
        is_observed: Callable[[Version], bool],
        select: Callable[[Caches], Iterable[StaleState]] = iter,
    ) -> Decision:
        """Return the decision about the write, which the present state does not justify."""
        write = self._write
        relabelled = [*relabel(write, [version.write.value for version in self._earlier])] if write.change == BINDS else []
        decision = decider.reconsider(rejected, [(self._history.before, form) for form in relabelled])
        if not decision.rejection:
            return decision
        stale = (state for caches in self._iter_caches(is_observed) for state in select(caches) if state.lacking)
        for count, state in enumerate(stale):
            if count * (1 + len(relabelled)) >= MAX_STATES:
                return decision._replace(doubt=f"its caches may have had more than {MAX_STATES:,} states; {SET_LAG}")
            objects = state.build_objects()
            decision = decider.reconsider(decision, [(objects, form) for form in (write, *relabelled)])
            if not decision.rejection:
                lacking = [version.write for version in state.lacking]
                lag_s = write.time - min(each.time or write.time for each in lacking)
                return decision._replace(lag_s=lag_s, is_unfenced=any(each.is_of_other_leader(write) for each in lacking))
        return decision._replace(doubt=describe_lacking_version(self._list_read(is_observed)))

    def may_have_unrecorded_version(self) -> bool:
        """Whether its caches may have had a version that the logs lack, of an object that was read."""
        return not all(cached.is_complete for cached in self._list_read(self.accounts_for))

    def _iter_caches(self, is_observed: Callable[[Version], bool]) -> Iterator[Caches]:
        """Yield the caches of the objects that were read, and again whenever a stale state has led to further objects."""
        count = 0
        while len((caches := Caches(self._history.before, self._list_read(is_observed))).missed) > count:
            count = len(caches.missed)
            yield caches

    def _list_read(self, is_observed: Callable[[Version], bool]) -> list[Cached]:
        return [
            Cached(self.store, latest, self._reached[latest.write.kind]).narrow(is_observed)
            for latest in self.store.list_read(self.store.reading)
            if latest.write.kind in self._reached and latest is not self._written
        ]

    # ---- the evidence that rules out a cache

    def accounts_for(self, version: Version) -> bool:
        """Whether the sender has to act as if its cache had a version."""
        return is_accounted_for(version.write, self._write.actor) and not version.write.is_of_other_leader(self._write)

    def accounts_for_change(self, version: Version) -> bool:
        """The same for a sender that only counts the pods that it has created."""
        return self.accounts_for(version) and not version.write.creates

    def iter_miscounted(self, caches: Caches) -> Iterator[StaleState]:
        """Yield the states that lack pods of the sender itself: one for each pod of another leader that they have instead."""
        creations = [each for each in caches.missed if each.write.creates]
        foreign = {each.number for each in creations if each.write.is_of_other_leader(self._write)}
        own = {each.number for each in creations if self.accounts_for(each)}
        for state in caches if own and foreign else ():
            lacking = {each.number for each in state.lacking}
            if 0 < len(own & lacking) <= len(foreign - lacking):
                yield state

    def has_received(self, kind: str, version: Version) -> bool:
        """Like `accounts_for`, but the cache of a kind may lack the last own update of an object while the rules assume a lag."""
        if not self.accounts_for(version):
            return False
        if version.write.kind != kind or version.write.creates or version.number <= self._history.read:
            return True
        later = iter_versions_since(self.store.latest[kind][version.key], version.number)
        return any(self.accounts_for(each) for each in later if each is not version)

    def _is_cached(self, first: Version) -> bool:
        """Whether the sender has seen the creation of the written object. It may update its own from the response."""
        return self.store.is_creation(first) and (first.write.actor != self._write.actor or self._write.change != UPDATES)

    # ---- what a deletion may have meant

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
