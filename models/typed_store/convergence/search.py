"""Asks the frames of ../search for runs that end before a goal, and for runs that may lead into a loop."""

from collections.abc import Iterator, Sequence
from functools import partial

import z3

from kubeproof.models.logic import z3_terms
from kubeproof.models.logic.deadline import check_time
from kubeproof.models.logic.z3_terms import Made, equality, negation
from kubeproof.models.typed_store.convergence.formulas import Match, Snapshot, Test, Written, can_take, list_denial
from kubeproof.models.typed_store.convergence.roles import (
    find_contested,
    is_finite,
    list_persistent,
    needs_event,
    requeues,
)
from kubeproof.models.typed_store.decisions import Choose, Decision, Miss, Property, Read, Step
from kubeproof.models.typed_store.kinds import Kind
from kubeproof.models.typed_store.outline import Outline
from kubeproof.models.typed_store.search.bits import Codes, Register, Scope
from kubeproof.models.typed_store.search.deepening import Goal, Search
from kubeproof.models.typed_store.search.frames import Frame
from kubeproof.models.typed_store.terms import ValueType, Variable, Version
from kubeproof.models.typed_store.translation import NO, all_of, any_of, differ


class SmallStore(Snapshot):
    """A register for each UID, with the latest version of that object. A formula about it is built once, for all frames."""

    def __init__(self, outline: Outline, codes: Codes) -> None:
        self._codes = codes
        self._objects = [
            (uid, Register(kind, codes)) for kind in outline.kinds for uid in codes.list_constants(kind.uid_type)[1:]
        ]
        self._contents = [z3.BitVecVal(0, version.term.size()) for _, version in self._objects]

    def add_frame(self, frame: Frame) -> None:
        """Apply a further write."""
        for number, (uid, version) in enumerate(self._objects):
            slot = frame.slots[version.kind]
            is_written = all_of([frame.writes[version.kind], equality(slot.uid, uid)])
            self._contents[number] = z3.If(is_written, slot.term, self._contents[number])

    def evaluate(self, formula: Made) -> Made:
        """Return a formula about the registers as one about the store after the frames so far."""
        return z3.substitute(formula, *zip((version.term for _, version in self._objects), self._contents, strict=True))

    def encode(self, value_type: ValueType, value: str | None) -> Made:
        return self._codes.encode(value_type, value)

    def has_object(self, kind: Kind, matches: Test, rest: Test, *, is_positive: bool) -> Made:  # noqa: ARG002
        return self._has(kind, lambda version: all_of([negation(version.is_removed), matches(version), rest(version)]))

    def has_removed(self, kind: Kind, matches: Test, rest: Test, *, is_positive: bool) -> Made:  # noqa: ARG002
        """Only the garbage collector asks this here, and it reads nothing but the UID."""
        return self._has(kind, lambda version: all_of([version.is_removed, matches(version), rest(version)]))

    def has_value(self, value_type: ValueType, test: Test, *, is_positive: bool) -> Made:  # noqa: ARG002
        return any_of(map(test, self._codes.list_constants(value_type)))

    def _has(self, kind: Kind, test: Test) -> Made:
        check_time()
        return any_of(all_of([equality(each.uid, uid), test(each)]) for uid, each in self._objects if each.kind is kind)


class _StoreSearch(Search):
    """A search whose goals are about the whole store after the last write."""

    def __init__(self, outline: Outline, scope: Scope, *, has_one_process: bool = False, keeps_order: bool) -> None:
        super().__init__(outline, scope, has_one_process=has_one_process, keeps_order=keeps_order)
        self._store = SmallStore(outline, self._codes)

    def _describe_write(self, step: Step) -> Written:
        bindings = self._frames[-1].attempts[step].bindings
        new = Written(self._store, step.write, bindings, None if step.write.old is None else bindings[step.write.old])
        new.initial |= {each: bindings[step.write.new].get(each) for each in (new.kind.fields["uid"], *new.kind.identity)}
        return new


class StallSearch(_StoreSearch):
    """Finds runs after which a goal is false and nothing has to be written. stalls.py confirms them."""

    def __init__(self, outline: Outline, scope: Scope, *, has_one_process: bool = False) -> None:
        super().__init__(outline, scope, has_one_process=has_one_process, keeps_order=bool(outline.watches))
        self._has_work = {each: can_take(self._store, each, is_positive=False) for each in list_persistent(outline)}
        self._waiting = [*filter(needs_event, self._has_work)]
        self._is_false = {goal: Match(self._store, list_denial(goal), is_positive=True).encode() for goal in outline.goals}
        chosen = [each.variable.type for decision in self._has_work for each in decision.operations if isinstance(each, Choose)]
        self._unlimited = {each for each in chosen if not is_finite(each)}
        self._is_asleep = self._is_idle(self._waiting)
        self._silent: dict[Step, Made] = {}
        """For each step, the formula that it was the last write, in a reconcile that does not make the controller run again."""

    def _is_idle(self, decisions: Sequence[Decision]) -> Made:
        return self._store.evaluate(negation(any_of(self._has_work[each] for each in decisions)))

    def _encode_goal(self, goal: Goal) -> Made:
        assert isinstance(goal, Property)
        others = [each for each in self._has_work if each not in self._waiting]
        return all_of([self._store.evaluate(self._is_false[goal]), self._is_asleep, self._is_idle(others)])

    def _add_frame(self) -> None:
        super()._add_frame()
        frame = self._frames[-1]
        # One value stays unused, so that no decision is stuck only because the scope has no more.
        for (value_type, _), value in frame.values.items():
            if value_type in self._unlimited:
                z3_terms.add(self._solver, differ(value, self._codes.list_constants(value_type)[-1]))
        cases = [*self._list_missed_events(frame)] if self._outline.watches else []
        self._store.add_frame(frame)
        for step, is_silent in self._silent.items():
            if step.write is step.decision.operations[-1]:
                cases.append(all_of([is_silent, self._is_idle([each for each in self._waiting if each is step.decision])]))
        self._is_asleep = any_of([self._is_idle(self._waiting), *cases])

    def _list_missed_events(self, frame: Frame) -> Iterator[Made]:
        """Yield the cases in which the controller does not run after another client's write, and note its own silent writes."""
        earlier = self._silent
        self._silent = {}
        for step in (each for each in self._outline.steps if not requeues(each.decision)):
            new = self._describe_write(step)
            is_silent = all_of([frame.taken[step], negation(new.is_reported(self._outline.watches))])
            if not needs_event(step.decision):
                yield all_of([is_silent, any_of([self._is_asleep, self._makes_all_conflict(new)])])
            elif step.previous is None:
                others = [each for each in self._waiting if each is not step.decision]
                self._silent[step] = all_of([is_silent, self._is_idle(others)])
            elif frame.earlier:
                follows = equality(frame.attempts[step].bindings[step.previous.write.new].position, frame.earlier[-1].position)
                self._silent[step] = all_of([is_silent, follows, earlier.get(step.previous, NO)])

    def _makes_all_conflict(self, new: Written) -> Made:
        targets = {each: target for each in self._waiting if (target := find_contested(each)) and target.kind is new.kind}
        if not targets:
            return NO
        has_other_work = any_of(
            can_take(self._store, decision, is_positive=False, only={target: lambda found: differ(found.uid, new.uid)})
            for decision, target in targets.items()
        )
        others = [each for each in self._waiting if each not in targets]
        return all_of([new.changes(), self._is_idle(others), negation(self._store.evaluate(has_other_work))])


class RepetitionSearch(_StoreSearch):
    """Finds runs that end with current reconciles of some `suspects`, of which the first can then be repeated.

    Each loop has such a run, and loops.py decides whether one follows. A goal of this search is the first step of a suspect.
    """

    def __init__(self, outline: Outline, scope: Scope, suspects: Sequence[Decision]) -> None:
        super().__init__(outline, scope, keeps_order=True)
        self._steps = [step for step in outline.steps if step.decision in suspects]
        self.goals = [step for step in self._steps if step.previous is None]
        self._tests = {step: dict(self._list_tests(step)) for step in self.goals}
        self._can_repeat = {
            step: can_take(self._store, step.decision, is_positive=True, only=tests) for step, tests in self._tests.items()
        }
        self._has_started = dict.fromkeys(self.goals, NO)

    def _list_tests(self, step: Step) -> Iterator[tuple[Version | Variable, Test]]:
        """Yield tests that a step has the same choices and names both times. The objects may have been created again."""

        def has_same_name(one: Register, other: Register) -> Made:
            return all_of(equality(one.get(part), other.get(part)) for part in one.kind.identity)

        generated = {each.write.kind for each in self._steps if each.write.generates_name}
        for each in step.earlier:
            if isinstance(each, Read) and not each.is_removed and each.version.kind not in generated:
                yield each.version, partial(has_same_name, Register(each.version.kind, self._codes))
            elif isinstance(each, Choose) and is_finite(each.variable.type):
                yield each.variable, partial(equality, z3.FreshConst(self._codes.get_sort(each.variable.type)))

    def _add_frame(self) -> None:
        super()._add_frame()
        frame = self._frames[-1]
        self._store.add_frame(frame)
        is_calm = {step: all_of([frame.taken[step], *self._list_current_reads(frame, step)]) for step in self._steps}
        for step, tests in self._tests.items():
            starts = all_of([is_calm[step], *(test(frame.attempts[step].bindings[variable]) for variable, test in tests.items())])
            self._has_started[step] = any_of([starts, all_of([self._has_started[step], any_of(is_calm.values())])])

    def _list_current_reads(self, frame: Frame, step: Step) -> Iterator[Made]:
        attempt = frame.attempts[step]
        for each in step.recent:
            if isinstance(each, Miss) or (isinstance(each, Read) and not each.is_removed):
                yield attempt.read_at(each, frame.position)
        if step.previous is not None:
            yield equality(attempt.bindings[step.previous.write.new].position + 1, frame.position)
        elif step.write is step.decision.operations[-1]:
            yield self._describe_write(step).changes()

    def _encode_goal(self, goal: Goal) -> Made:
        assert isinstance(goal, Step)
        return all_of([self._has_started[goal], self._store.evaluate(self._can_repeat[goal])])
