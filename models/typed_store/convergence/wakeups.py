"""Proves that the controller learns of the work of a decision, by looking at each write that can leave some.

`Wakeups` has the kind defaults that the searches share: any event and any own write make the whole controller run.
`QueuedWakeups` has the work queue of controller-runtime instead, whose key is the name of the object that `Reconcile` gets.
"""

from collections.abc import Callable, Iterator, Sequence
from copy import copy
from functools import partial
from typing import Any

from kubeproof.models.logic.z3_terms import Made, equality, negation
from kubeproof.models.typed_store.convergence.formulas import Match, Test, Written, accept, can_take, list_paths
from kubeproof.models.typed_store.convergence.measures import Measure, list_work
from kubeproof.models.typed_store.convergence.prover import WITHOUT_LEMMAS, AnyStore, LaterStore, StoreProver
from kubeproof.models.typed_store.convergence.ranking import WITH_LEMMAS
from kubeproof.models.typed_store.convergence.roles import (
    can_affect,
    find_contested,
    find_enqueued,
    find_subject,
    is_watched_by_default,
    list_stored_kinds,
    list_writes,
    needs_event,
    requeues,
)
from kubeproof.models.typed_store.decisions import Decision, Ending, Precondition, Read, Step, Verb, Watch
from kubeproof.models.typed_store.outline import Outline
from kubeproof.models.typed_store.terms import Variable, Version, find_variables
from kubeproof.models.typed_store.translation import NO, YES, Values, all_of, any_of


class Wakeups:
    """The proofs for one design with these `watches`."""

    _effort = WITH_LEMMAS

    def __init__(self, outline: Outline, prover: StoreProver, watches: Sequence[Watch]) -> None:
        self._outline = outline
        self._prover = prover
        self._watches = watches

    def list_missed(self, decision: Decision) -> Iterator[Step]:
        """Yield the writes after which a decision may have work, although the controller does not run."""
        yield from (step for step in self._outline.steps if self.may_miss(decision, step))
        if self.may_leave_work(decision):
            yield next(decision.list_steps())

    def may_miss(self, decision: Decision, step: Step) -> bool:
        """Whether a write may give a decision new work, or make it drop some, without making the controller run."""
        matters = can_affect(step.decision, decision.operations) and self._needs_event(step)
        if matters and not self._excludes(partial(self._gives_work, step, decision)):
            return True
        return _may_drop(decision, step) and not self._excludes(partial(self._drops_work, step, decision))

    def may_leave_work(self, decision: Decision) -> bool:
        """Whether a decision may have to be taken again for the same objects, although nothing makes the controller run."""
        return not self._requeues(decision) and not self._excludes(partial(self._leaves_work, decision))

    def _requeues(self, decision: Decision) -> bool:
        return requeues(decision)

    def _needs_event(self, step: Step) -> bool:
        """Whether some work may wait after a write, unless a watch reports it."""
        return not _is_followed(step)

    def _is_reported(self, store: AnyStore, new: Written, decision: Decision, values: Values) -> Made:  # noqa: ARG002
        """Return the formula that a write makes the controller look at the work of a decision that has these values."""
        return new.is_reported(self._watches)

    def _is_requeued(self, step: Step, own: Values, decision: Decision, values: Values) -> Made:  # noqa: ARG002
        """Return the formula that the reconcile of a step, which has its `own` values, comes back for such work."""
        return NO

    def _excludes(self, describe: Callable[[AnyStore], Made]) -> bool:
        return any(self._prover.excludes(describe, each) for each in (WITHOUT_LEMMAS, self._effort))

    def _gives_work(self, step: Step, decision: Decision, before: AnyStore) -> Made:
        """Return the formula that a write without an event gives a decision new work."""
        is_taken, own, after = before.take_step(step)
        (new,) = after.written

        def is_missed(measure: Measure, values: Values) -> Made:
            is_old = can_take(before, decision, is_positive=False, only=measure.identify(values))
            is_noticed = [self._is_reported(before, new, decision, values), self._is_requeued(step, own, decision, values)]
            return negation(any_of([is_old, *is_noticed]))

        work = [Match(after, each.operations, is_positive=True, rest=partial(is_missed, each)) for each in list_work(decision)]
        return all_of([is_taken, new.changes(), any_of(each.encode() for each in work)])

    def _drops_work(self, step: Step, decision: Decision, before: AnyStore) -> Made:
        """Return the formula that a decision has work after a write without an event, with which it may have had a conflict."""
        is_taken, _, after = before.take_step(step)
        (new,) = after.written
        only: dict[Version | Variable, Test] = {}
        if needs_event(step.decision) and len(list_writes(decision.operations)) == 1 and (target := find_contested(decision)):
            only[target] = lambda found: equality(found.uid, new.uid)

        def is_silent(values: Values) -> Made:
            return negation(self._is_reported(before, new, decision, values))

        work = [Match(after, each.operations, is_positive=True, only=only, rest=is_silent) for each in list_work(decision)]
        return all_of([is_taken, new.changes(), any_of(each.encode() for each in work)])

    def _leaves_work(self, decision: Decision, before: AnyStore) -> Made:
        """Return the formula that a decision causes no event, and could be taken again for the same objects."""

        def ends(after: LaterStore, values: Values) -> Made:
            is_reported = any_of(self._is_reported(before, each, decision, values) for each in after.written)
            same = Measure(decision.operations).identify(values)
            return all_of([negation(is_reported), can_take(after, decision, is_positive=True, only=same)])

        return before.reconcile(decision, ends)


class QueuedWakeups(Wakeups):
    """An event enqueues only what its watch says, and a reconcile comes back only if declared, and only for its own object.

    A design without a watch gets every event of the kinds that it reconciles, owns or writes, and of no other kind.
    """

    _effort = WITH_LEMMAS._replace(instances=600)
    """To follow an owner reference takes more instances."""
    _assumed: Decision | None = None

    def assume_requeue(self, decision: Decision) -> QueuedWakeups:
        """Return the proofs for the design in which a further decision is declared to requeue."""
        changed = copy(self)
        changed._assumed = decision
        return changed

    def may_be_forgotten(self, decision: Decision) -> bool:
        """Whether a decision may have work that a restart loses. The new process gets a creation for each stored object."""
        if not self._watches:
            # It gets no event for an absent object, nor for an external one, such as one that a late request has created.
            is_watched = partial(is_watched_by_default, self._outline)
            return _is_sweep(decision) or not all(any(map(is_watched, list_stored_kinds(each))) for each in list_paths(decision))
        subject = find_subject(decision)
        watches = [each for each in self._list_watches(decision) if Verb.CREATE in each.events]
        own = [each for each in watches if subject and each.kind is subject.kind and each.handler is None]
        if any(not find_variables(each.condition) for each in own):
            return False

        def is_listed(store: AnyStore, watch: Watch, values: Values) -> Made:
            def passes(version: Any) -> Made:
                return store.translate(watch.condition, {watch.version: version})

            if subject is None:
                return store.has_object(watch.kind, passes, accept, is_positive=False)
            found = values[subject]
            if watch in own:
                return passes(found)
            return store.has_object(watch.kind, passes, lambda each: _maps(store, watch, each, found), is_positive=False)

        def has_lost_work(store: AnyStore) -> Made:
            def is_lost(values: Values) -> Made:
                return negation(any_of(is_listed(store, watch, values) for watch in watches))

            return any_of(Match(store, each.operations, is_positive=True, rest=is_lost).encode() for each in list_work(decision))

        return not self._excludes(has_lost_work)

    def _requeues(self, decision: Decision) -> bool:
        return decision.requeues or decision is self._assumed or not self._watches

    def _needs_event(self, step: Step) -> bool:
        return bool(self._watches) or not (needs_event(step.decision) or is_watched_by_default(self._outline, step.write.kind))

    def _list_watches(self, decision: Decision) -> list[Watch]:
        subject = find_subject(decision)
        own = [each for each in self._watches if each.reconciler == decision.reconciler]
        return [each for each in own if subject is None or find_enqueued(self._outline, each) is subject.kind]

    def _is_reported(self, store: AnyStore, new: Written, decision: Decision, values: Values) -> Made:
        if not self._watches:
            return YES if is_watched_by_default(self._outline, new.kind) else NO
        watches = [each for each in self._list_watches(decision) if each.kind is new.kind]
        subject = find_subject(decision)
        if subject is None:
            return new.is_reported(watches)

        def enqueues(watch: Watch) -> Made:
            """The handlers of controller-runtime map both versions of an update."""
            versions = [new] if new.old is None else [new, new.old]
            return any_of(_maps(store, watch, each, values[subject]) for each in versions)

        return any_of(all_of([new.is_reported([watch]), enqueues(watch)]) for watch in watches)

    def _is_requeued(self, step: Step, own: Values, decision: Decision, values: Values) -> Made:
        if not self._requeues(step.decision) or not _is_followed(step) or step.decision.reconciler != decision.reconciler:
            return NO
        first, second = find_subject(step.decision), find_subject(decision)
        if first is None or second is None:
            return YES if second is None else NO
        return _has_same_key(own[first], values[second]) if first.kind is second.kind else NO


def _maps(store: AnyStore, watch: Watch, version: Any, subject: Any) -> Made:
    """Return the formula, for a negative position, that the handler of a watch enqueues the subject for a version."""
    if watch.handler is not None:
        return store.translate(watch.handler.condition, {watch.version: version, watch.handler.target: subject})
    if version.kind is subject.kind:
        return _has_same_key(version, subject)
    # Owns takes the name from the owner reference, and the namespace from the dependent.
    owner = version.get(version.kind.fields["owner"])

    def is_namesake(earlier: Any) -> Made:
        return all_of([equality(earlier.uid, owner), _has_same_key(earlier, subject)])

    is_named = any_of([equality(subject.uid, owner), store.has_version(subject.kind, is_namesake, accept, is_positive=False)])
    if not (subject.kind.is_namespaced and version.kind.is_namespaced):
        return is_named
    return all_of([is_named, equality(*(each.get(each.kind.fields["namespace"]) for each in (version, subject)))])


def _has_same_key(one: Any, other: Any) -> Made:
    is_namesake = all_of(equality(one.get(part), other.get(part)) for part in one.kind.identity)
    return any_of([equality(one.uid, other.uid), is_namesake])


def _is_sweep(decision: Decision) -> bool:
    """Whether the first thing that a decision reads is an external resource."""
    return next((each.version.kind.is_external for each in decision.operations if isinstance(each, Read)), False)


def _is_followed(step: Step) -> bool:
    """Whether a reconcile that requeues is sure to do so after this write."""
    may_fail_later = step.write is not step.decision.operations[-1]
    return requeues(step.decision) and not (may_fail_later and step.decision.no_retry_after)


def _may_drop(decision: Decision, step: Step) -> bool:
    """Whether a write can cause a conflict that a decision does not retry. An own write can, if the cache lacks it."""
    if Ending.CONFLICT not in decision.no_retry_after or step.write.old is None:
        return False
    locked = [each.kind for each in list_writes(decision.operations) if each.precondition is Precondition.RESOURCE_VERSION]
    return step.write.kind in locked
