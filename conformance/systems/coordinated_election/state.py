"""The state of a coordinated election. Times are in ticks, and the present is always 0 on the clock of the API server."""

from enum import StrEnum
from typing import Any, NamedTuple

from kubeproof.impl.election.candidacy import LeaseCandidate
from kubeproof.impl.election.record import LeaderElectionRecord
from kubeproof.impl.election.state import ElectorState, Phase

TICK_S = 2.5
"""It divides all default durations but the retry period, which becomes 2.5 to 5 s instead of 2 to 4.4 s."""
SKEW = 8
"""A clock that is behind is so by more than a lease duration."""
WAITING = ElectorState(Phase.ACQUIRE_WAIT)
"""A standby whom the Lease does not name. Its attempts have no effect, so they are omitted, and its next may come at any time."""
EXITED = ElectorState(Phase.STOPPED)


class Condition(StrEnum):
    """The lasting fault of a process, by the name of its event."""

    HEALTHY = ""
    LAGGING = "lag"
    PARTITIONED = "partition"
    BEHIND = "skew"


class Candidate(NamedTuple):
    """A process and its LeaseCandidate, which outlives it. A process that restarts is another candidate."""

    candidacy: LeaseCandidate
    elector: ElectorState = WAITING
    condition: Condition = Condition.HEALTHY

    @property
    def name(self) -> str:
        """Its identity."""
        return self.candidacy.name

    @property
    def is_running(self) -> bool:
        """Whether its process has not exited."""
        return self.elector.phase is not Phase.STOPPED

    @property
    def clock(self) -> int:
        """The present on its clock."""
        return -SKEW if self.condition is Condition.BEHIND else 0


class Controller(NamedTuple):
    """The work queue of the election controller. `timer` has the ticks until its next reconcile, if it has set one."""

    is_running: bool = True
    is_queued: bool = False
    timer: int | None = None


IDLE = Controller()
"""A controller that only a change of the Lease or of a LeaseCandidate wakes up."""


class State(NamedTuple):
    """The whole election. `was_skewed` is history: whether a Lease was ever renewed by a clock that is behind."""

    lease: LeaderElectionRecord
    candidates: tuple[Candidate, ...]
    controller: Controller
    was_skewed: bool = False
    faults: int = 0
    """The number of faults so far."""

    def change(self, number: int, **fields: Any) -> State:
        """Return the state with other fields of one candidate."""
        candidates = [*self.candidates]
        candidates[number] = candidates[number]._replace(**fields)
        return self._replace(candidates=tuple(candidates))

    def list_leaders(self) -> list[str]:
        """Return the names of the processes that act as leader."""
        return [candidate.name for candidate in self.candidates if candidate.elector.guarded]

    def find_holder(self) -> Candidate | None:
        """Return the candidate that the Lease names."""
        return next((candidate for candidate in self.candidates if candidate.name == self.lease.holder_identity), None)
