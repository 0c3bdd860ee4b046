"""Proves that something is impossible in every store that a design can reach, with the vocabulary and the lemmas of ../proof."""

from collections.abc import Callable, Iterator, Sequence
from copy import copy
from functools import cached_property
from typing import Any

import z3

from kubeproof.models.logic.unbounded import Status
from kubeproof.models.logic.z3_terms import Made, equality, negation
from kubeproof.models.typed_store.convergence.formulas import Snapshot, Test, Written, accept
from kubeproof.models.typed_store.convergence.roles import list_active, list_writes
from kubeproof.models.typed_store.decisions import Choose, Decision, Precondition, Property, Read, Step, Write
from kubeproof.models.typed_store.kinds import Kind
from kubeproof.models.typed_store.outline import Outline
from kubeproof.models.typed_store.proof.induction import Prover, State
from kubeproof.models.typed_store.proof.lemmas import add_last_write
from kubeproof.models.typed_store.proof.queries import Effort, Query
from kubeproof.models.typed_store.proof.steps import Execution
from kubeproof.models.typed_store.proof.symbols import AnyVersion
from kubeproof.models.typed_store.terms import Field, Object, ValueType, Version
from kubeproof.models.typed_store.translation import NO, YES, Values, all_of, any_of, differ
from kubeproof.models.typed_store.verification import QUICK

WITHOUT_LEMMAS = Effort(distance=3, instances=200, work=5_000_000)
"""With this effort, a query does not ask where a version came from. Most need not, and one that has a model ends much sooner."""


class AnyStore(Snapshot):
    """Any store that the design can reach: the one before NOW."""

    def __init__(self, query: Query) -> None:
        self._query = query
        self._symbols = query.symbols
        self._distance = 0
        """That of the versions which the formula under construction mentions."""
        self._values: dict[ValueType, list[Made]] = {}

    def encode(self, value_type: ValueType, value: str | None) -> Made:
        return self._symbols.encode(value_type, value)

    def has_object(self, kind: Kind, matches: Test, rest: Test, *, is_positive: bool) -> Made:
        def is_current(version: AnyVersion) -> Made:
            return all_of([version.is_same(version.latest), negation(version.is_removed), matches(version)])

        return self.has_version(kind, is_current, rest, is_positive=is_positive)

    def has_removed(self, kind: Kind, matches: Test, rest: Test, *, is_positive: bool) -> Made:
        return self.has_version(kind, lambda each: all_of([each.latest.is_removed, matches(each)]), rest, is_positive=is_positive)

    def has_version(self, kind: Kind, matches: Test, rest: Test, *, is_positive: bool) -> Made:
        """Return the formula that a version which was ever stored passes both tests."""
        if not is_positive:
            return self._deny_for_all(kind, lambda version: all_of([version.was_stored, matches(version)]), rest)
        version = self._symbols.make_version(kind)
        return all_of([self._query.mention(version, self._distance), matches(version), rest(version)])

    def has_value(self, value_type: ValueType, test: Test, *, is_positive: bool) -> Made:
        if not is_positive:
            return any_of([test(self.invent(value_type)), self._deny_for_all(value_type, accept, test)])
        value = self._make_value(value_type)
        self._query.notice_value(value_type, value, YES, self._distance)
        return test(value)

    def _deny_for_all(self, domain: Kind | ValueType, premise: Test, rest: Test) -> Made:
        def conclude(subject: Any, distance: int) -> Made:
            self._distance = distance + 1
            return negation(rest(subject))

        return negation(self._query.for_all(domain, premise, conclude, max(0, self._distance - 1)))

    def _make_value(self, value_type: ValueType) -> Made:
        value = z3.FreshConst(self._symbols.get_sort(value_type))
        self._values.setdefault(value_type, []).append(value)
        return value

    def invent(self, value_type: ValueType) -> Made:
        """Return a value that no version has, and that differs from all so far. There is one, because a run is finite."""
        others = [*self._symbols.list_literals(value_type).values(), *self._values.get(value_type, ())]
        value = self._make_value(value_type)
        self._query.add(*(differ(value, other) for other in others))
        for kind in self._symbols.outline.kinds:
            if fields := [each for each in kind.fields.values() if (each.key_type or each.type) is value_type]:
                self._exclude(kind, fields, value)
        return value

    def _exclude(self, kind: Kind, fields: Sequence[Field], value: Made) -> None:
        def has_value(version: AnyVersion) -> Made:
            as_key = [self._symbols.is_set(each.type, version.get(each, value)) for each in fields if each.key_type]
            as_field = [equality(version.get(each), value) for each in fields if not each.key_type]
            return all_of([version.was_stored, any_of([*as_key, *as_field])])

        self._query.add(self._query.for_all(kind, has_value, lambda _version, _distance: NO))

    def take_step(self, step: Step) -> tuple[Made, Values, LaterStore]:
        """Return the formula that a step is taken now, however stale its reads are, its values, and the store after it."""
        write = step.write
        result = add_last_write(self._query, write.kind)
        execution = Execution(self._query, step, result, 0)
        new = Written(self, write, execution.bindings, None if write.old is None else execution.bindings[write.old])
        new.initial |= {each: result.get(each) for each in (write.kind.fields["uid"], *write.kind.identity)}
        for each in step.earlier:
            if isinstance(each, Choose):
                self._values.setdefault(each.variable.type, []).append(execution.bindings[each.variable])
        return execution.formula, execution.bindings, LaterStore(self, (new,))

    def reconcile(self, decision: Decision, rest: Callable[[LaterStore, Values], Made]) -> Made:
        """Return the formula that a whole reconcile changes this store, and that its outcome passes `rest`. It is positive."""
        return LaterStore(self, ()).resume(decision, 0, {}, rest)


class LaterStore(Snapshot):
    """The store after some more writes."""

    def __init__(self, base: AnyStore, written: tuple[Written, ...]) -> None:
        self._base = base
        self.written = written

    def encode(self, value_type: ValueType, value: str | None) -> Made:
        return self._base.encode(value_type, value)

    def has_value(self, value_type: ValueType, test: Test, *, is_positive: bool) -> Made:
        return self._base.has_value(value_type, test, is_positive=is_positive)

    def has_object(self, kind: Kind, matches: Test, rest: Test, *, is_positive: bool) -> Made:
        written = [each for each in self.written if each.kind is kind]

        def is_current(version: Any, later: Sequence[Written] = written) -> Made:
            return all_of([*(differ(version.uid, each.uid) for each in later), matches(version)])

        cases = [self._base.has_object(kind, is_current, rest, is_positive=is_positive)]
        for count, version in enumerate(written, 1):
            cases.append(all_of([negation(version.is_removed), is_current(version, written[count:]), rest(version)]))
        return any_of(cases)

    def has_removed(self, kind: Kind, matches: Test, rest: Test, *, is_positive: bool) -> Made:
        written = [each for each in self.written if each.kind is kind]

        def has_just_left(version: Any) -> Made:
            return any_of(all_of([each.is_removed, equality(each.uid, version.uid)]) for each in written)

        def has_left(version: AnyVersion) -> Made:
            return all_of([any_of([version.latest.is_removed, has_just_left(version)]), matches(version)])

        earlier = self._base.has_version(kind, has_left, rest, is_positive=is_positive)
        return any_of([earlier, *(all_of([has_just_left(each), matches(each), rest(each)]) for each in written)])

    def resume(self, decision: Decision, done: int, values: Values, rest: Callable[[LaterStore, Values], Made]) -> Made:
        """Return `AnyStore.reconcile` after `done` operations. A reconcile ends with the first operation that fails."""

        def end() -> Made:
            return all_of([any_of(each.changes() for each in self.written), rest(self, values)])

        if done == len(decision.operations):
            return end()
        operation = decision.operations[done]

        def attempt(then: Test, *, is_positive: bool) -> Made:
            if isinstance(operation, Write):
                is_unchanged = self._compare_version(decision, operation)
                return self.send(operation, values, then, is_positive=is_positive, only=is_unchanged)
            return self.perform(operation, values, then, is_positive=is_positive)

        def go_on(result: Any) -> Made:
            if isinstance(operation, Write):
                return self._add(result).resume(decision, done + 1, {**values, operation.new: result}, rest)
            return self.resume(decision, done + 1, result, rest)

        succeeds = attempt(go_on, is_positive=True)
        if not self.written or isinstance(operation, Choose):
            return succeeds
        return any_of([succeeds, all_of([negation(attempt(accept, is_positive=False)), end()])])

    def _add(self, new: Written) -> LaterStore:
        for part in (new.kind.fields["uid"], new.kind.fields["name"]):
            if new.old is None and part not in new.initial:
                new.initial[part] = self._base.invent(part.type)
        return LaterStore(self._base, (*self.written, new))

    def _compare_version(self, decision: Decision, write: Write) -> Test:
        """Return the test of a resourceVersion. In the calm, only the reconcile's own writes can have made it stale."""
        if write.precondition is not Precondition.RESOURCE_VERSION:
            return accept
        known = next(
            count
            for count, each in enumerate(decision.operations, 1)
            if (isinstance(each, Read) and each.version is write.target) or (isinstance(each, Write) and each.new is write.target)
        )
        since = [each for each in self.written[len(list_writes(decision.operations[:known])) :] if each.kind is write.kind]
        return lambda old: negation(any_of(all_of([equality(each.uid, old.uid), each.changes()]) for each in since))


class StoreProver(Prover):
    """Proves statements about the stores of one design, in which the proven `invariants` hold."""

    def __init__(self, outline: Outline, invariants: Sequence[Property], on_proof: Callable[[Query], None]) -> None:
        # That a decision is impossible is a statement about all values that it could choose.
        chosen = [each.variable.type for own in list_active(outline) for each in own.operations if isinstance(each, Choose)]
        self.outline = copy(outline)
        self.outline.ranged_types = [*dict.fromkeys((*outline.ranged_types, *chosen))]
        super().__init__(self.outline, on_proof)
        self._declared = invariants
        self.proved = 0

    @cached_property
    def _invariants(self) -> list[Property]:
        proofs = self.prove([*_guess_invariants(self.outline)], QUICK, self._declared)
        return [*self._declared, *(claim for claim, proof in proofs.items() if proof.is_complete)]

    def excludes(self, describe: Callable[[AnyStore], Made], effort: Effort) -> bool:
        """Whether it is proven that no store fits a description."""
        query = Query(self._symbols, self._store.describe)
        query.add(describe(AnyStore(query)))
        if effort is not WITHOUT_LEMMAS:
            query.add(*(State(query).assume(each, {}) for each in self._invariants))
            self._store.assume(query)
            for lemma in self._lemmas:
                lemma.assume(query)
        is_proven = self._refute(query, effort) is Status.PROVED and all(self._prove_lemmas())
        self.proved += is_proven
        return is_proven


def _guess_invariants(outline: Outline) -> Iterator[Property]:
    """Yield what is often true of objects that are adopted. The lemmas can follow only a few changes of an owner."""
    for kind in outline.kinds:
        if kind.owner is None or not outline.list_changers(kind.fields["owner"]):
            continue
        version = Version("child", kind)
        child = Object(version)
        conditions = [child.owner.is_set, child.owner.is_set >> kind.owner.past.exists(uid=child.owner)]
        if kind.fields["name"].type is kind.owner.fields["name"].type:
            conditions.append(child.owner.is_set >> kind.owner.past.exists(uid=child.owner, name=child.name))
        for condition in conditions:
            yield Property("guess", "", (version,), frozenset({version}), condition, None, kind.origin)
