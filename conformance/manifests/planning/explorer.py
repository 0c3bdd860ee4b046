"""Runs all explorations of one check, and repeats none.

A change of one template often renders the same objects for many clusters or files of values. Each of these applications would
need the same searches: of the change, of its base, and of each suggested fix. Later runs find the results in the cache (kept.py).
"""

from collections.abc import Callable, Collection, Sequence
from copy import copy
from dataclasses import dataclass, field, replace
from functools import partial
from hashlib import sha256

from kubeproof.conformance.manifests.model.events import name_event
from kubeproof.conformance.manifests.outcomes import Counterexample, Exploration
from kubeproof.conformance.manifests.planning.exploration import Examined, Memory, explore
from kubeproof.conformance.manifests.planning.kept import KeptExploration
from kubeproof.conformance.manifests.planning.rounds import DEFAULT_ROUNDS, Rounds
from kubeproof.conformance.manifests.problem import Problem
from kubeproof.conformance.manifests.reading.accepted import Acceptance
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.gaps import Gap
from kubeproof.conformance.systems.kubernetes.invariants.offences import CODE_PREFIX
from kubeproof.conformance.systems.kubernetes.objects.references import Ref
from kubeproof.conformance.workers.executor import Executor


@dataclass(frozen=True, slots=True)
class Turn:
    """What the explorations of an application and of its base have left undone within some rounds."""

    rounds: Rounds = DEFAULT_ROUNDS
    open_events: set[str] = field(default_factory=set)
    """The events that a further round could change."""
    interruptions: dict[str, Gap] = field(default_factory=dict)
    """The events in which the clock, a lack of memory or a lost worker has stopped a search."""


class Explorer:
    """Explores with one executor and one display of progress, and remembers the results."""

    def __init__(
        self,
        executor: Executor | None = None,
        progress: Callable[[int, int], None] | None = None,
        tell: Callable[[str], object] | None = None,
    ) -> None:
        self._tell = tell
        self._executor = executor
        self._progress = progress
        self._known: dict[bytes, Exploration] = {}
        self._announced: set[object] = set()
        self._withheld: list[tuple[Counterexample, str]] = []
        """The violations that are announced only if their results have to wait for a long search, each with its remark."""
        self._examined: Examined = {}
        self._memory = Memory()
        self._turn = Turn()

    def fork(self) -> Explorer:
        """Return the explorer of one application. It shares the remembered results with this one."""
        other = copy(self)
        other._announced = set()
        other._withheld = []
        return other

    def start_turn(self, rounds: Rounds) -> Turn:
        """Give these rounds to the following explorations that name no effort. They fill in the turn that is returned."""
        self._turn = Turn(rounds)
        return self._turn

    def is_postponed(self, event: str) -> bool:
        """Return whether a search of an event still waits for its default budget, so that the event has no result yet."""
        return self._turn.rounds.is_first_only and event in self._turn.open_events

    def announce(self, example: Counterexample, delay: str = "looking for a fix") -> None:
        """Say once that an invariant is violated, and what its result has to wait for."""
        if example.violation.code.startswith(CODE_PREFIX):
            self._tell_once(example, delay)

    def _tell_once(self, example: Counterexample, delay: str) -> None:
        identity = example.identity.omit_code()
        if self._tell and identity not in self._announced:
            self._announced.add(identity)
            self._tell(f"in the event {name_event(example.event)}, {example.violation.message}; {delay}")

    def _announce_early(self, problem: Problem, is_accepted: Callable[[Counterexample], bool], example: Counterexample) -> None:
        """Announce the violation of an invariant that nothing can excuse. Withhold any other, since its result may come soon."""
        if is_accepted(example):
            return
        if problem.is_compared(example.event):
            self._withheld.append((example, "the check continues, and has yet to find out whether the change causes this"))
        elif example.violation.property not in problem.accepted:
            self.announce(example, "the check continues")
            self._withheld.append((example, "the check continues"))

    def _announce_withheld(self) -> None:
        for example, delay in self._withheld:
            self._tell_once(example, delay)

    def explore(
        self,
        problem: Problem,
        events: Sequence[str],
        limits: Limits,
        *,
        only: Collection[Ref] = (),
        effort: int | None = None,
        is_small: bool = False,
        is_announced: bool = False,
        is_accepted: Callable[[Counterexample], bool] = lambda _: False,
        accepted: Sequence[Acceptance] = (),
    ) -> Exploration:
        """Return what `exploration.explore` does. A search that the user has `accepted` as unfinished gets no longer round.

        A problem that `is_small` is explored in this process: workers would take longer to start than to search.
        The violations of one that `is_announced` are the user's own, and not those of another version or of a suggestion.
        None is announced that `is_accepted`.
        """
        has_turns = effort is None and limits.has_time_limit
        rounds = self._turn.rounds._replace(accepted=accepted) if has_turns else DEFAULT_ROUNDS
        search = partial(
            explore,
            problem,
            events,
            limits,
            executor=None if is_small else self._executor,
            progress=self._progress,
            report=partial(self._announce_early, problem, is_accepted) if is_announced else None,
            before_long=self._announce_withheld,
            only=only,
            effort=effort,
            rounds=rounds,
            examined=self._examined if has_turns else None,
            memory=self._memory,
        )
        found = self._recall_or_search(problem, ([*events], sorted(only), effort), rounds, search)
        for outcome in found.outcomes if has_turns else ():
            if outcome.interruption:
                self._turn.interruptions[outcome.event] = outcome.interruption
            if rounds.leaves_open(outcome):
                self._turn.open_events.add(outcome.event)
        return found

    def _recall_or_search(
        self, problem: Problem, settings: object, rounds: Rounds, search: Callable[[], Exploration]
    ) -> Exploration:
        """Return an exploration. Only one that every machine would repeat with these settings is remembered."""
        if rounds.longer:
            settings = settings, sorted(rounds.longer.items()), rounds.accepted
        key = sha256(repr((problem, settings)).encode()).digest()
        if key in self._known:
            return self._known[key]
        kept = KeptExploration(problem, settings)
        found = kept.recall()
        if found is None:
            found = search()
            if any(outcome.interruption or (rounds.is_first_only and outcome.exhausted) for outcome in found.outcomes):
                return found
            kept.keep(found)
        self._known[key] = replace(found, outcomes=tuple([replace(outcome, seconds=0) for outcome in found.outcomes]))
        return found
