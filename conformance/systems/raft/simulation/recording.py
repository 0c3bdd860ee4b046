"""The sink for the events of a Raft simulation: it checks each one, and writes it to the trace file if there is one.

Checking while the simulation runs means that no trace has to be kept in memory, and that the run stops at the first violation.
`Recording` also enforces the limits of time and memory, and counts elections and commits for the result.
"""

from collections.abc import Callable, Mapping
from typing import Any

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.simulation import SimulationDetails
from kubeproof.conformance.run.run import Header, LineSink, RunWriter
from kubeproof.conformance.systems.raft.trace import RaftChecker, WrongEvent, properties, raft_events

EVENTS_BETWEEN_LIMITS = 256
SOURCE = "kubeproof simulate"
WITHOUT_LEADER = properties.MONOTONE_TERM, properties.MONOTONE_COMMIT, properties.CONFIG_CHANGE, properties.NO_PANIC
"""The properties that members can violate while they start."""


class Recording:
    """Takes events, and calls `stop` after a violation or the requested number of events.

    The Run ends with the violation, or with the events of the step in progress. `take` raises LimitReached.
    """

    def __init__(self, system: str, options: Mapping[str, Any], limits: Limits, file: LineSink | None) -> None:
        header = Header(system=system, source=SOURCE, options=dict(options))
        self.violation: WrongEvent | None = None
        self.events = 0
        self.elections = 0
        self.commit = 0
        self._limits = limits
        self._checker = RaftChecker(header.options)
        self._writer = None if file is None else RunWriter(file, header)
        self._events_max: int | None = None
        self._stop: Callable[[], None] = lambda: None

    def stop_at(self, events: int | None, stop: Callable[[], None]) -> None:
        """Set the function to call after a violation or, if given, after this number of events."""
        self._events_max = events
        self._stop = stop

    def take(self, event: raft_events.Event) -> None:
        """Record the next event."""
        if self.violation is not None:
            return
        self.events += 1
        if isinstance(event, raft_events.BecomeLeader):
            self.elections += 1
        elif isinstance(event, raft_events.Apply):
            self.commit = max(self.commit, event.args.index)
        if self._writer is not None:
            self._writer.write(event)
        try:
            self._checker.take(1 + self.events, event)  # the header is line 1
        except WrongEvent as violation:
            self.violation = violation
        if self.violation is not None or (self._events_max is not None and self.events >= self._events_max):
            self._stop()
        if self.events % EVENTS_BETWEEN_LIMITS == 0:
            self._limits.check()

    def not_judged(self) -> dict[str, str]:
        """Return the properties that nothing in the trace could have violated, each with what is missing."""
        if not self.elections:
            why = f"no leader was elected in {self.events} events (raise --events)"
            return {guarantee.id: why for guarantee in properties.PROPERTIES if guarantee not in WITHOUT_LEADER}
        return self._checker.not_judged()

    def summarize(self) -> SimulationDetails:
        """Return the numbers of events and of elections won, and the highest applied index."""
        return SimulationDetails(events=self.events, elections=self.elections, commit=self.commit)
