"""The oracle of the randomized tests of leader election (electors.py, candidates.py).

`Lease` stands in for the API server: it serves requests, checks that writes are a compare-and-swap, and remembers every
version. `Knowledge` tracks, independently of the code under test, what one candidate has observed and when. With both, each
write can be checked: for example, a candidate may take over a lease only after it has observed it unchanged for its whole
duration.
"""

from kubeproof.conformance.systems.white_box.election import rules
from kubeproof.conformance.systems.white_box.monitor import Monitor
from kubeproof.impl.election import (
    NO_LEASE,
    Answer,
    LeaderElectionRecord,
    LeaseEvent,
    Options,
    Outcome,
    Request,
    Verb,
    lease_step,
)


class Lease:
    """The Lease object. `records` has the record of each version, and `current` is the stored version, or None."""

    def __init__(self, monitor: Monitor) -> None:
        self.records: dict[int, LeaderElectionRecord] = {}
        self.current: int | None = None
        self._monitor = monitor
        self._state = NO_LEASE

    def delete(self) -> None:
        """Delete the Lease, as a user may."""
        self._monitor.step("a user", "deletes the Lease")
        if step := lease_step(self._state, LeaseEvent.DELETE):
            self._state = step[0]
            self.current = None

    def serve(self, request: Request) -> Answer:
        """Serve a request, and check the response."""
        monitor = self._monitor
        step = lease_step(self._state, request)
        monitor.step("the API server", f"serves the {request.verb.value} of {request.identity}")
        assert step is not None
        self._state, [response] = step
        succeeds = {
            Verb.GET: self.current is not None,
            Verb.CREATE: self.current is None,
            Verb.UPDATE: request.resource_version == self.current,
        }
        monitor.expect(rules.REGISTER, "whether it succeeds", response.outcome is Outcome.OK, succeeds[request.verb])
        if response.outcome is Outcome.OK:
            if request.record is not None:
                version = response.resource_version
                monitor.require(rules.REGISTER, version > max(self.records, default=0), f"version {version} is not new")
                monitor.witness(rules.A_DELETION, request.verb is Verb.CREATE and self.records)
                self.current = version
                self.records[version] = request.record
            monitor.expect(rules.REGISTER, "the response", response[3:], (self.records[self.current or 0], self.current))
        return response


class Knowledge:
    """What a candidate has learned from the responses that it awaited. `now` is its own clock, in ticks."""

    def __init__(self, monitor: Monitor, lease: Lease, identity: str, options: Options) -> None:
        self.now = 0
        self.renewed: int | None = None
        """The time at which it learned that its last acquisition or renewal had succeeded."""
        self._monitor = monitor
        self._lease = lease
        self._identity = identity
        self._options = options
        self._first_seen: dict[int, int] = {}

    def learn(self, request: Request, response: Answer) -> bool:
        """Record an awaited response. Returns whether it says that the candidate holds the lease."""
        if response.outcome is not Outcome.OK:
            return False
        self._first_seen.setdefault(response.resource_version, self.now)
        holds = request.record is not None and request.record.holder_identity == self._identity
        if holds:
            self.renewed = self.now
        return holds

    def find_overwritten(self, request: Request) -> LeaderElectionRecord | None:
        """Return the record that a write replaces if it succeeds."""
        return self._lease.records.get(request.resource_version) if request.verb is Verb.UPDATE else None

    def check_write(self, request: Request) -> None:
        """Check a request that the candidate sends."""
        monitor = self._monitor
        new = request.record
        old = self.find_overwritten(request)
        if new is None:
            return
        if request.verb is Verb.UPDATE:
            monitor.require(
                rules.RECORD, request.resource_version in self._first_seen, "it updates a version that it has not seen"
            )
        if not new.holder_identity:
            if self._options.release_only_own or self._options.recovery:
                monitor.expect(rules.RELEASE, "the holder of the released lease", old and old.holder_identity, self._identity)
            return
        expected = self._identity, self._options.lease_duration
        monitor.expect(rules.RECORD, "holder and duration", (new.holder_identity, new.lease_duration), expected)
        if old is not None:
            transitions = old.leader_transitions
            if old.holder_identity != self._identity:
                transitions += 1
            monitor.expect(rules.RECORD, "the transitions", new.leader_transitions, transitions)
        if old is not None and old.holder_identity not in ("", self._identity):
            age = self.now - self._first_seen[request.resource_version]
            monitor.witness(rules.A_TAKEOVER)
            reason = f"it takes the lease of {old.holder_identity} after {age} of {old.lease_duration} ticks"
            monitor.require(rules.TAKEOVER, age >= old.lease_duration, reason)

    def check_deadline(self, extra: int = 0) -> None:
        """Check that a leader which was not paused has renewed recently enough. A release may add `extra` ticks."""
        age = None if self.renewed is None else self.now - self.renewed
        longest = self._options.retry_period + self._options.renew_deadline + extra
        self._monitor.require(rules.DEADLINE, age is not None and age <= longest, f"it leads {age} ticks after its last renewal")
