"""Runs the searches of applications that have all been read, so that no failed build waits for the search of another one."""

from collections.abc import Callable, Iterable, Sequence
from copy import copy
from dataclasses import replace
from math import inf
from typing import NamedTuple

from kubeproof.conformance.manifests.planning.explorer import Explorer
from kubeproof.conformance.manifests.planning.turns import Turns, get_event
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.manifests import ManifestsDetails
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.properties import list_checked, list_unchecked
from kubeproof.conformance.run.text.progress import show_position
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.invariants.static import explain_idle


class Search(NamedTuple):
    """What remains to do for an application that has been read."""

    run: Callable[[Limits], Sequence[Result]]
    """Checks the application, once in each of its `turns`."""
    explorer: Explorer
    conclude: Callable[[list[Result]], list[Result]] = list
    """Gets the final results, and returns those that are reported."""
    omitted: tuple[str, ...] = ()
    """What its results will list as not modelled, besides their own omissions."""


Prepared = Result | Search
"""A result that needs no search, or the search that gives some."""


def announce_errors(prepared: Sequence[Prepared], tell: Callable[[str], object]) -> None:
    """Tell each error immediately, if its result has to wait for searches."""
    if any(isinstance(each, Search) for each in prepared):
        invalid = [each for each in prepared if isinstance(each, Result) and each.verdict is Verdict.INVALID]
        for message in dict.fromkeys(result.message for result in invalid):
            tell(f"this check will fail, but first searches the other applications: {message}")


class Searches:
    """The searches of all applications of some entries. Its methods raise InvalidInput."""

    def __init__(self, entries: Sequence[Sequence[Prepared]], limits: Limits) -> None:
        self._entries = entries
        self._turns = {
            each: Turns(each.run, each.explorer, limits) for own in entries for each in own if isinstance(each, Search)
        }

    def run(self) -> None:
        """Give each search its default budget."""
        self._take_turns(Turns.start)
        self._take_turns(Turns.complete)

    def can_extend(self) -> bool:
        """Return whether there is a time limit, and an `unknown` result that a longer search might decide."""
        return any(turns.list_undecided() for turns in self._turns.values())

    def extend(self, most: float = inf) -> int:
        """Use the remaining time for at most so many longer rounds, and return their number."""
        rounds = 0
        while rounds < most and self.can_extend():
            self._take_turns(Turns.extend)
            rounds += 1
        return rounds

    def list_results(self) -> list[Result]:
        """Return the results so far."""
        prepared = [each for own in self._entries for each in own]
        return [result for each in prepared for result in ([each] if isinstance(each, Result) else self._turns[each].results)]

    def conclude(self) -> list[list[Result]]:
        """Return the final results of each entry."""
        return [[result for each in own for result in self._conclude(each)] for own in self._entries]

    def _conclude(self, prepared: Prepared) -> list[Result]:
        if isinstance(prepared, Result):
            return [prepared]
        results = [*self._turns[prepared].results]
        if any(map(get_event, results)):
            results = prepared.conclude(results)
        return [note_omitted(result, last=prepared.omitted) for result in results]

    def _take_turns(self, take: Callable[[Turns], None]) -> None:
        for number, turns in enumerate(self._turns.values(), 1):
            if len(self._turns) > 1:
                show_position(f"application {number} of {len(self._turns)}")
            take(turns)
        show_position("")


def select_idle(invariants: Iterable[Invariant], results: Sequence[Result]) -> list[Invariant]:
    """Return the invariants that were evaluated on nothing."""
    applied = {name for result in results for name in (*list_checked(result), *list_unchecked(result))}
    return [invariant for invariant in invariants if invariant.name not in applied]


def name_idle(invariants: Iterable[Invariant], results: Sequence[Result], *, knows_deployed: bool) -> list[Result]:
    """Return the results with a remark for each invariant that was evaluated on nothing."""
    texts = [explain_idle(invariant, knows_deployed=knows_deployed) for invariant in select_idle(invariants, results)]
    return [note_omitted(result, first=texts) for result in results]


def note_omitted(result: Result, *, first: Sequence[str] = (), last: Sequence[str] = ()) -> Result:
    """Return the result of an event, with more that is not modelled. The default output has only the first entries."""
    if not (first or last) or not isinstance(result.details, ManifestsDetails):
        return result
    details = copy(result.details)
    details.not_modelled = [*first, *details.not_modelled, *last]
    return replace(result, details=details)
