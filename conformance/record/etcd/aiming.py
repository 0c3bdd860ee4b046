"""Chooses the moments of moments.py at which a user's own fault commands start.

A command runs only as often as the user has said, so each round gets one moment. The first round never gets a compaction of the
latest revision, since that discards the history by which `conform store` tells what a fault has done to older writes.
"""

from collections import Counter
from collections.abc import Sequence
from typing import NamedTuple

from kubeproof.conformance.record.etcd.moments import MOMENTS, Moment, Need
from kubeproof.conformance.run.results.details.store import StoreMoment


class Consent(NamedTuple):
    """What the user allows to be done to the whole store: `--compact` and `--stress`."""

    compact: bool = False
    stress: bool = False


NO_CONSENT = Consent()


class Target(NamedTuple):
    """The moments for one run of a command."""

    start: Moment | None = None
    """The state of the members when the command starts. Without one, they serve the usual load."""
    outage: Moment | None = None
    """What happens while the command keeps a member away."""

    @property
    def discards_history(self) -> bool:
        """Whether the store is compacted at its latest revision."""
        return self.start is not None and Need.COMPACTION in self.start.needs


class Aiming:
    """The `targets` for a list of faults, which has the name of each once in each round."""

    def __init__(self, faults: Sequence[str], consent: Consent, members: int) -> None:
        is_met = {Need.COMPACTION: consent.compact, Need.STRESS: consent.stress, Need.PEERS: members >= 3}
        self._lacking = {moment: [need for need in moment.needs if not is_met.get(need)] for moment in MOMENTS}
        possible = [moment for moment in MOMENTS if not self._lacking[moment]]
        outage = next((moment for moment in possible if moment.during_outage), None)
        starts = [moment for moment in possible if not moment.during_outage]
        self._cycles = {name: _order_starts(starts, position) for position, name in enumerate(dict.fromkeys(faults))}
        self.targets: list[Target] = []
        rounds: Counter[str] = Counter()
        for name in faults:
            cycle = self._cycles[name]
            self.targets.append(Target(cycle[rounds[name] % len(cycle)], outage))
            rounds[name] += 1

    def count(self, hits: Sequence[Sequence[str]]) -> list[StoreMoment]:
        """Return a row for each moment, given the names of those that each of the injected faults has hit."""
        if not self.targets:
            return []
        rows = []
        for moment, needs in self._lacking.items():
            lacking = ""
            if Need.PROCESS in needs:  # No option would help.
                lacking = Need.PROCESS.value
            elif needs:
                lacking = " and ".join(need.value for need in needs)
            elif not any(moment in target for target in self.targets):
                lacking = f"--rounds {1 + min(cycle.index(moment) for cycle in self._cycles.values())}"
            tried = sum(moment in target for target in self.targets[: len(hits)])
            rows.append(StoreMoment(moment.name, tried, sum(moment.name in names for names in hits), lacking))
        return rows


def _order_starts(starts: Sequence[Moment], position: int) -> list[Moment | None]:
    """Return the moments for the rounds of a fault. The faults of the first round get different ones, by their position."""
    harmless = [moment for moment in starts if Need.COMPACTION not in moment.needs]
    compacting = [moment for moment in starts if moment not in harmless]
    if not harmless:
        return [None, *compacting]
    first = position % len(harmless)
    return [harmless[first], *compacting, *harmless[first + 1 :], *harmless[:first], None]
