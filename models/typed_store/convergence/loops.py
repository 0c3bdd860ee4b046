"""Continues a run with whole reconciles on concrete objects, to find some that can repeat for ever.

They repeat if they lead back to the same store, up to a renaming of UIDs and opaque values, or if they only add objects that they
then ignore. Such a loop counts only if it is fair, since a task that it postpones for ever might have ended it.
"""

from collections import Counter
from collections.abc import Hashable, Iterable, Iterator, Sequence
from random import Random
from typing import NamedTuple

from kubeproof.models.logic.deadline import check_time
from kubeproof.models.typed_store.concrete import Invented, Stored
from kubeproof.models.typed_store.convergence.calm import Continuation, Fact, Moment, Task, is_reported, list_facts
from kubeproof.models.typed_store.convergence.roles import (
    can_affect,
    list_active,
    list_conditions,
    list_removals,
    needs_event,
    requeues,
)
from kubeproof.models.typed_store.decisions import Decision, Ending, Read
from kubeproof.models.typed_store.outline import Outline
from kubeproof.models.typed_store.replay import History

RECONCILES = 20
"""The length of a walk."""
WIDTH = 60
"""A walk ends at a store that can change in more ways than this, because each further step would cost more."""


class Patience(NamedTuple):
    """When the search for a loop gives up."""

    random_walks: int
    """For each run that it continues."""
    reconciles: int
    """How many it executes in all."""


BRIEF = Patience(random_walks=0, reconciles=150)
PATIENT = Patience(random_walks=6, reconciles=5_000)


class Loop(NamedTuple):
    """A run whose writes from the position `start` on can repeat for ever."""

    run: History
    start: int
    grows: bool
    """Whether each repetition leaves more objects, or more entries in a map."""
    postponed: Sequence[Decision] = ()
    """The decisions that stay possible and are not taken. They cannot affect the loop."""

    @property
    def decisions(self) -> list[Decision]:
        """Those that repeat."""
        return [*dict.fromkeys(move.step.decision for move in self.run.moves[self.start :])]


def find_loop(outline: Outline, runs: Iterable[History], patience: Patience) -> Loop | None:
    """Return a loop that can follow one of these runs. It keeps no more of that run than it needs."""
    finder = _LoopFinder(outline, patience)
    for run in sorted(runs, key=lambda run: len(run.moves)):
        if loop := finder.find(run):
            earlier = (finder.find(Continuation(run, length)) for length in range(len(run.moves)))
            return min([*filter(None, earlier), loop], key=lambda each: len(each.run.moves))
    return None


def finish_postponed(outline: Outline, loop: Loop) -> Loop:
    """Return a loop that follows this one and postpones nothing, if there is one. A reader need not wonder what might end it."""
    if not loop.postponed:
        return loop
    later = _LoopFinder(outline, BRIEF).take_all_in_turn(Continuation(loop.run, loop.start), first=loop.postponed)
    return next((each for each in later if not each.postponed and not each.grows), loop)


class _Turn(NamedTuple):
    """One reconcile of a walk."""

    before: Moment
    possible: frozenset[Task]
    taken: Task
    after: Moment

    @property
    def is_retried(self) -> bool:
        """Whether it has surely ended with a refused request, after which the controller runs again."""
        decision = self.taken.decision
        unsent = [*decision.list_steps()][self.after.length - self.before.length :]
        is_refused = bool(unsent) and not list_conditions(unsent[0].recent)
        return is_refused and needs_event(decision) and decision.no_retry_after <= {Ending.SUCCESS}


class _LoopFinder:
    """Walks through the calm of one design. It takes no decision that needs the event of a removal, which comes only once."""

    def __init__(self, outline: Outline, patience: Patience) -> None:
        self._random_walks = patience.random_walks
        self._reconciles_left = patience.reconciles
        self._outline = outline
        self._active = list_active(outline)
        self._decisions = [each for each in self._active if not list_removals(each)]
        self._options: dict[History, dict[Task, list[History]]] = {}
        reads = [sum(isinstance(each, Read) for each in decision.operations) for decision in self._active]
        self._rounds = 1 + max([1, *reads])
        """A loop that grows is followed until each read of a decision can find an object of another round."""

    def find(self, run: History) -> Loop | None:
        """Return a loop that can follow a run. It tries each decision alone, then all in turn, and then random orders."""
        self._options.clear()
        walks: list[tuple[list[Decision], Random | None]] = [([each], None) for each in self._decisions]
        walks.append((self._decisions, None))
        walks += [(self._decisions, Random(seed)) for seed in range(self._random_walks)]
        return next((loop for decisions, rng in walks for loop in self._walk(run, decisions, rng)), None)

    def take_all_in_turn(self, run: History, first: Sequence[Decision]) -> Iterator[Loop]:
        """Yield the loops of the walk in which the task that has waited longest is next."""
        self._decisions.sort(key=lambda each: each not in first)
        return self._walk(run, self._decisions, None)

    def _list_options(self, moment: Moment) -> dict[Task, list[History]]:
        if moment.run not in self._options:
            options = self._options[moment.run] = {}
            for decision in self._decisions:
                for task, run in moment.list_reconciles(decision):
                    options.setdefault(task, []).append(run)
                    self._reconciles_left -= 1
        return self._options[moment.run]

    def _walk(self, run: History, decisions: Sequence[Decision], rng: Random | None) -> Iterator[Loop]:
        moment = Moment(self._outline, run)
        turns: list[_Turn] = []
        queue: list[Task] = []
        for _ in range(RECONCILES):
            check_time()
            if self._reconciles_left <= 0:
                return
            options = self._list_options(moment)
            queue = [task for task in dict.fromkeys((*queue, *options)) if task in options and task.decision in decisions]
            if not queue or sum(map(len, options.values())) > WIDTH:
                return
            task = rng.choice(queue) if rng else queue[0]
            queue.remove(task)
            queue.append(task)
            after = Moment(self._outline, rng.choice(options[task]) if rng else options[task][0])
            turns.append(_Turn(moment, frozenset(options), task, after))
            moment = after
            yield from self._list_loops(turns)

    def _list_loops(self, turns: Sequence[_Turn]) -> Iterator[Loop]:
        end = turns[-1].after
        if turns[1:] and turns[-1].taken == turns[-2].taken and self._is_unstoppable(turns[-1].taken.decision):
            yield Loop(end.run, turns[-1].before.length, grows=True)
        for period in range(1, len(turns) + 1):
            start = turns[-period].before
            if _is_renaming(start.facts, end.facts) and self._can_repeat(turns[-period:]):
                yield Loop(end.run, start.length, grows=False, postponed=self._list_postponed(turns[-period:]))
            if period * self._rounds <= len(turns):
                firsts = range(len(turns) - period * self._rounds, len(turns), period)
                rounds = [turns[first : first + period] for first in firsts]
                if _grows_evenly(rounds) and self._can_repeat(rounds[-1]):
                    told = rounds[1]
                    yield Loop(told[-1].after.run, told[0].before.length, grows=True, postponed=self._list_postponed(told))

    def _is_unstoppable(self, decision: Decision) -> bool:
        """Whether a decision starts with a creation that no decision can prevent, including itself, whatever it writes then."""
        first = next(decision.list_steps())
        runs_again = requeues(decision) or decision.polls
        path = (*first.earlier, first.write)
        return first.write.old is None and runs_again and not any(can_affect(each, path) for each in self._active)

    def _list_postponed(self, turns: Sequence[_Turn]) -> list[Decision]:
        """Return the decisions that are always possible and never taken, either for the same objects or at all."""
        tasks = frozenset.intersection(*(turn.possible for turn in turns)) - {turn.taken for turn in turns}
        always = set.intersection(*({task.decision for task in turn.possible} for turn in turns))
        postponed = {task.decision for task in tasks} | (always - {turn.taken.decision for turn in turns})
        return [each for each in self._decisions if each in postponed]

    def _can_repeat(self, turns: Sequence[_Turn]) -> bool:
        """Whether these reconciles keep the controller running, and postpone nothing that could disturb them."""
        run = turns[-1].after.run
        positions = range(turns[0].before.length, len(run.moves))
        own = {turn.taken.decision for turn in turns}
        wakes = any(map(requeues, own)) or any(is_reported(self._outline, run, each) for each in positions)
        if any(map(needs_event, own)) and not wakes and not any(turn.is_retried for turn in turns):
            return False
        postponed = set(self._list_postponed(turns))
        removed = {run.versions[each].kind for each in positions if run.versions[each].is_removed}
        postponed.update(each for each in self._active if removed.intersection(list_removals(each)))
        pending = [*postponed]
        while pending and own.isdisjoint(postponed):
            cause = pending.pop()
            affected = [each for each in self._active if each not in postponed and can_affect(cause, each.operations)]
            postponed.update(affected)
            pending += affected
        return own.isdisjoint(postponed)


def _get_shape(fact: Fact) -> Fact:
    return tuple(each.type if isinstance(each, Invented) else each for each in fact)


def _is_renaming(one: Sequence[Fact], other: Sequence[Fact]) -> bool:
    """Whether two stores differ only in what their invented values are called."""
    if len(one) != len(other) or Counter(map(_get_shape, one)) != Counter(map(_get_shape, other)):
        return False
    candidates: dict[Fact, list[Fact]] = {}
    for fact in other:
        candidates.setdefault(_get_shape(fact), []).append(fact)

    def extend(matched: int, renaming: dict[Hashable, Hashable]) -> bool:
        if matched == len(one):
            return True
        for candidate in candidates[_get_shape(one[matched])]:
            wider = dict(renaming)
            fits = all(wider.setdefault(old, new) == new for old, new in zip(one[matched], candidate, strict=True))
            if fits and len(set(wider.values())) == len(wider) and extend(matched + 1, wider):
                return True
        return False

    # If two rivals could swap their names, a story would show only one half of their fight.
    common = {value for fact in one for value in fact} & {value for fact in other for value in fact}
    return extend(0, {value: value for value in common})


def _grows_evenly(rounds: Sequence[Sequence[_Turn]]) -> bool:
    """Whether each round only adds objects, and does the same as the first, so that it uses nothing which another has added."""
    if not all(set(each[0].before.facts) < set(each[-1].after.facts) for each in rounds):
        return False
    first, *others = (_describe_round(each, rounds[0][0].before) for each in rounds)
    return all(each == first for each in others)


def _describe_round(turns: Sequence[_Turn], start: Moment) -> list[Hashable]:
    """Return all that some reconciles have read and written, with a number for each value that was new to the store.

    It omits the entries of maps whose keys earlier rounds have invented since the `start`.
    """
    known = {value for fact in turns[0].before.facts for value in fact}
    added = {value for value in known if isinstance(value, Invented)}.difference(*start.facts)
    run = turns[-1].after.run
    values: list[Hashable] = []
    for position in range(turns[0].before.length, len(run.moves)):
        values.append(run.moves[position].step)
        for bound in run.bindings[position].values():
            if isinstance(bound, Stored):
                values += [
                    part for uid, name, key, value in list_facts(bound) if key not in added for part in (uid, name, key, value)
                ]
            else:
                values.append(bound)
    new = dict.fromkeys(value for value in values if isinstance(value, Invented) and value not in known)
    numbers: dict[Hashable, Hashable] = {value: (value.type, number) for number, value in enumerate(new)}
    return [numbers.get(value, value) for value in values]
