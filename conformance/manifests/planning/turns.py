"""Checks one application in turns, so that under `--time-limit` all applications get each of the `rounds` before any gets more.

Each turn checks the whole application again: the change, its base and the fixes. The explorer repeats no search for that. The
clock may stop a turn anywhere, so such a turn takes away nothing that an earlier one has decided.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from copy import copy
from dataclasses import replace

from kubeproof.conformance.manifests.planning.explorer import Explorer
from kubeproof.conformance.manifests.planning.rounds import DEFAULT_ROUNDS, Rounds
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.results.details.manifests import ManifestsDetails
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict


class Turns:
    """The results of one application so far. `check` must use `explorer`, and may raise InvalidInput."""

    def __init__(self, check: Callable[[Limits], Sequence[Result]], explorer: Explorer, limits: Limits) -> None:
        self._check = check
        self._explorer = explorer
        self._limits = limits
        self._longer: Counter[str] = Counter()
        self._open: set[str] = set()
        self.results: Sequence[Result] = ()

    def start(self) -> None:
        """Run the first round, which gives results only for the events that it finishes.

        Without a time limit the order does not matter, so the explorer continues with the default budget.
        """
        turn = self._explorer.start_turn(Rounds(is_first_only=True))
        self.results = self._check(self._limits)
        if all(map(get_event, self.results)):
            self._open = turn.open_events

    def complete(self) -> None:
        """Give the default budget to the searches that the first round has not finished."""
        if not self._open:
            return
        final = _index(self.results)
        turn = self._explorer.start_turn(DEFAULT_ROUNDS)
        self.results = self._check(self._limits)
        if turn.interruptions or self._find_stop(self.results):
            self.results = [*(_index(self.results) | final).values()]
        self._open = turn.open_events - turn.interruptions.keys()

    def list_undecided(self) -> set[str]:
        """Return the events that are `unknown`, and that a longer round might decide."""
        return self._open & {get_event(result) for result in self.results if result.verdict is Verdict.UNKNOWN}

    def extend(self) -> None:
        """Run a longer round. If it decides nothing, the results stay the same, however many rounds a machine has time for."""
        events = self.list_undecided()
        if not events:
            return
        self._longer.update(events)
        turn = self._explorer.start_turn(Rounds(longer=self._longer))
        found = self._check(self._limits)
        later = _index(found)
        results = _index(self.results)
        general_stop = self._find_stop(found)
        self._open = events & turn.open_events
        if not (self._open or turn.interruptions or general_stop):
            self.results = found  # The other events get the same verdicts, but each names the sizes that were checked in all.
            return
        for event in events:
            stop = turn.interruptions.get(event) or general_stop
            is_decided = event in later and later[event].verdict is not Verdict.UNKNOWN
            if is_decided or not (stop or event in self._open):
                results[event] = later.get(event, results[event])
            elif stop:
                results[event] = _add_stop(results[event], general_stop or stop)
                self._open.discard(event)
                self._longer[event] -= 1
        self.results = [*results.values()]

    def _find_stop(self, results: Sequence[Result]) -> Gap | None:
        """Return what has stopped a whole turn, and may have cut its fixes short."""
        try:
            self._limits.check_time()
        except LimitReached as limit:
            return limit.make_gap()
        return next((gap for result in results if not get_event(result) for gap in result.gaps), None)


def get_event(result: Result) -> str:
    """Return the event of a result. It is empty if the application as a whole has failed."""
    return result.details.event if isinstance(result.details, ManifestsDetails) else ""


def _index(results: Iterable[Result]) -> dict[str, Result]:
    return {get_event(result): result for result in results}


def _add_stop(result: Result, stop: Gap) -> Result:
    """Add to an `unknown` result of the default budget why its longer search has ended."""
    reason = f"a longer search was stopped: {stop.reason}"
    gaps = []
    for gap in result.gaps:
        if gap.kind in (GapKind.LIMIT, GapKind.UNSETTLED):
            gap = gap._replace(doubts=tuple([doubt._replace(why=(*doubt.why, reason)) for doubt in gap.doubts]))
        gaps.append(gap)
    details = copy(result.get_details(ManifestsDetails))
    details.reasons = [*details.reasons, reason]
    return replace(result, message=f"{result.message}; {reason}", details=details, gaps=tuple(gaps))
