"""Says how much work each search of `kubeproof manifests` gets.

A search has a short first round, which decides most workloads, and then one with its default budget. Both count work (`effort`),
so they end alike on every machine. With `--time-limit`, longer rounds follow for what is still `unknown` (`turns`).
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from kubeproof.conformance.manifests.outcomes import Outcome
from kubeproof.conformance.manifests.reading.accepted import LEFT_OUT, Acceptance
from kubeproof.conformance.manifests.search.examination import FIRST_EFFORT
from kubeproof.conformance.systems.kubernetes.objects.references import Ref

THOROUGH = 5_000_000
"""The default budget of a search: about a minute."""
FURTHER_EFFORT = THOROUGH // 8
"""The same for each further size of an autoscaled workload, of which there are many. Built-in properties get one round."""
GROWTH = 8
"""The factor by which the effort grows from round to round."""


def raise_effort(units: int) -> int:
    """Return the effort of the longer round that follows one with these units."""
    return max(THOROUGH, units * GROWTH)


class Rounds(NamedTuple):
    """The rounds of one exploration. By default they end with the default budget."""

    is_first_only: bool = False
    longer: Mapping[str, int] = {}
    """For some events, the number of rounds after the default budget."""
    accepted: Sequence[Acceptance] = ()
    """A search gets no longer round if one of these accepts that it does not finish."""

    def schedule(self, budget: int) -> Iterator[tuple[int, int]]:
        """Yield the effort of each round, with its number among the longer ones. That is 0 within the default budget."""
        yield min(budget, FIRST_EFFORT), 0
        if budget > FIRST_EFFORT and not self.is_first_only:
            yield budget, 0
        units = budget
        for number in range(1, max(self.longer.values(), default=0) + 1):
            units = raise_effort(units)
            yield units, number

    def admits(self, number: int, event: str, workloads: Sequence[Ref]) -> bool:
        """Return whether a search takes part in the round with this number."""
        return number == 0 or (number <= self.longer.get(event, 0) and not accepts_unfinished(self.accepted, event, workloads))

    def leaves_open(self, outcome: Outcome) -> bool:
        """Return whether a further round could change an outcome of these rounds."""
        return any(self.is_first_only or not accepts_unfinished(self.accepted, outcome.event, refs) for refs in outcome.exhausted)


DEFAULT_ROUNDS = Rounds()


def accepts_unfinished(accepted: Iterable[Acceptance], event: str, workloads: Sequence[Ref]) -> bool:
    """Return whether the user accepts, by the name of one of its workloads, that a search ends with its default budget."""
    return any(entry.name and entry.covers(LEFT_OUT, event, workloads) for entry in accepted)
