"""Translates a trace into steps of the specification `election` (models/election), and finds those that a guard forbids.

An elector need not work like client-go, so whatever it does internally is filled in to its advantage:

- Each candidate reads a version as soon as it is written, and learns at once that its own write was applied.
- It may act as leader from each of its writes until the duration in that record has passed. That is the longest time that the
  axiom `timing` admits.
- Clearing an expired record of another candidate counts as acquiring it, and releasing it again.

The interpreter also takes a forbidden step, so that one finding hides no other. Times are in milliseconds, and one-letter keys
are the specification's names of parameters.
"""

from collections.abc import Generator, Iterable, Iterator
from dataclasses import dataclass, field
from typing import NamedTuple

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.evidence import FailedGuard
from kubeproof.conformance.systems.election.trace.changes import Change, Effect, list_changes
from kubeproof.conformance.systems.election.trace.events import ADMIN, Event, Trace
from kubeproof.conformance.validation.events import Header, Step
from kubeproof.conformance.validation.interpreter import Interpreter
from kubeproof.models.election import election

STALE_WRITE = FailedGuard(election.name, "lease_update", "resource_version")
STALE_CLEARING = FailedGuard(election.name, "lease_release", "resource_version")
EARLY_TAKEOVER = FailedGuard(election.name, "elector_try", "free_or_own_or_expired")
FOREIGN_RELEASE = FailedGuard(election.name, "elector_release", "own_record")
EARLY_RELEASE = FailedGuard(election.name, "elector_release", "work_has_returned")
UNWRITTEN_START = FailedGuard(election.name, "elector_acquired", "accepted")
LATE_START = FailedGuard(election.name, "elector_acquired", "answered_in_time")
REPEATED_START = FailedGuard(election.name, "elector_acquired", "awaited")
LATE_STOP = FailedGuard(election.name, "time_passes", "gives_up_in_time")
OF_WRITES = (STALE_WRITE, STALE_CLEARING, EARLY_TAKEOVER, FOREIGN_RELEASE)
OF_WORK = (EARLY_RELEASE, UNWRITTEN_START, LATE_START, REPEATED_START, LATE_STOP)
GUARDS = (*OF_WRITES, *OF_WORK)
"""If one event makes several guards false, the first of these is the reason for the others."""
NEVER_SENT = "no request"


class Rejection(NamedTuple):
    """Something that a candidate does at `time_ms`, although a guard forbids it.

    `position` is the index of the event that reveals it. `write` has made the record that is replaced, or that has expired.
    """

    guard: FailedGuard
    actor: str
    time_ms: int
    position: int
    write: Event | None


class _Move(NamedTuple):
    """The steps for one thing that a candidate does, and the rejection if one of their guards is false."""

    steps: list[Step]
    rejection: Rejection
    is_taken: bool = True
    """Whether the steps change the state. One that is only tried leaves what the candidate has observed."""


@dataclass(slots=True)
class _Candidate:
    """An actor, as far as the trace has shown it."""

    name: str
    """Its element in the specification, in which each has one lease duration."""
    leads: bool = False
    """Whether its output says so."""
    expiry_ms: int | None = None
    """Until when it may act as leader; None while it may not."""
    write: Event | None = None
    """Its last write as holder, since its process has started."""
    response: dict[str, object] = field(default_factory=dict)
    """The arguments of the response to that write."""
    is_terminating: bool = False


def find_rejections(trace: Trace, limits: Limits) -> list[Rejection]:
    """Return what the specification forbids in a trace, in the order of time. Raises LimitReached."""
    translation = _Translation(trace)
    # The invariants are proven for every run in which all guards hold.
    interpreter = Interpreter(election, translation.make_header(), properties=())
    rejections = []
    for steps, rejection, is_taken in translation.moves:
        limits.check()
        false = []
        for step in steps:
            false += [FailedGuard(election.name, step.action, guard) for guard in interpreter.list_false_guards(step)]
            if is_taken:
                interpreter.apply(step)
        if false and rejection.actor != ADMIN:
            rejections.append(rejection._replace(guard=min(false, key=_rank_guard)))
    assert all(rejection.guard in GUARDS for rejection in rejections), rejections
    return rejections


def _rank_guard(guard: FailedGuard) -> int:
    return GUARDS.index(guard) if guard in GUARDS else len(GUARDS)


class _Translation:
    """The `moves` of a trace, and the elements and constants that they need."""

    def __init__(self, trace: Trace) -> None:
        self.moves: list[_Move] = []
        self._durations: dict[str, int] = {}
        self._requests: dict[str, tuple[str, int, bool]] = {}
        """The sender of each request, the version that it overwrites, and whether it names no holder."""
        self._passages: set[int] = set()
        self._candidates: dict[str, _Candidate] = {}
        self._changes = list_changes(trace)
        self._version = 0
        self._now = 0
        self._index = 0
        for event in trace.events:
            self._declare(event)
        for self._index, event in enumerate(trace.events):
            self._take(event)

    def _declare(self, event: Event) -> None:
        """Give an actor an element for each duration that it writes, since every element has to read from the start."""
        if event.action == "write" and event.holder:
            self._durations[_name_element(event.actor, event.duration_ms)] = event.duration_ms
        if event.action in ("write", "leading") and event.actor not in self._candidates:
            name = _name_element(event.actor, 1)
            self._candidates[event.actor] = _Candidate(name)
            self._durations[name] = 1

    def make_header(self) -> Header:
        """Return the elements and constants: equal clocks, and no time but that of the renew deadline."""
        names = [*self._durations] or [ADMIN]
        durations = self._durations or {ADMIN: 1}
        zeros = dict.fromkeys(names, 0)
        requests = self._requests | {NEVER_SENT: (names[0], 0, False)}
        ticks = {str(passage): dict.fromkeys(names, passage) for passage in self._passages | {0}}
        constants = {
            "version_0": 0,
            "lease_duration": durations,
            "renew_deadline": {name: duration - 1 for name, duration in durations.items()},
            "retry_period": zeros,
            "release_time": zeros,
            "response_delay": 0,
            "clock_ratio": 1,
            "rounding": 0,
            "elapsed": ticks,
            "ticks": ticks,
            "sender": {request: sender for request, (sender, _, _) in requests.items()},
            "over": {request: over for request, (_, over, _) in requests.items()},
            "empties": [request for request, (_, _, empties) in requests.items() if empties],
            "runs": [],
        }
        sorts = {"candidate": names, "request": [*requests], "passage": [*ticks], "version": [*range(self._version + 1)]}
        return Header("", None, sorts, constants)

    def _take(self, event: Event) -> None:
        candidate = self._candidates.get(event.actor)
        if event.action in ("write", "leading", "end") or event.ends_work:
            self._pass_time(event.time_ms)
        if candidate is None:
            return
        if event.action == "write":
            self._take_write(candidate, self._changes[self._index])
        elif event.action == "leading":
            self._take_start(candidate, event)
        elif event.ends_work:
            candidate.leads = False
        elif event.action == "start":
            candidate.write = None
            candidate.is_terminating = False
        elif event.args.signal == "SIGTERM":
            candidate.is_terminating = True

    def _add_move(self, actor: str, steps: Iterable[Step], write: Event | None = None, *, is_taken: bool = True) -> None:
        listed = [*steps]  # Generating them advances the time.
        self.moves.append(_Move(listed, Rejection(LATE_STOP, actor, self._now, self._index, write), is_taken))

    # ---- time

    def _pass_time(self, time_ms: int) -> None:
        """Let time pass. On the way, each candidate steps down in time, unless its output says that it still leads."""
        expiries = [(own.expiry_ms, actor) for actor, own in self._candidates.items() if own.expiry_ms is not None]
        for expiry_ms, actor in sorted(expiries):
            if expiry_ms <= time_ms:
                self._add_move(actor, self._advance(expiry_ms - 1))
                self._expire(self._candidates[actor], actor, expiry_ms)
        self._add_move(ADMIN, self._advance(time_ms))

    def _expire(self, candidate: _Candidate, actor: str, expiry_ms: int) -> None:
        if candidate.leads:
            self._add_move(actor, self._advance(max(expiry_ms, self._now + 1)), candidate.write)
        self._add_move(actor, self._stop(candidate))

    def _advance(self, time_ms: int) -> Iterator[Step]:
        if time_ms > self._now:
            self._passages.add(time_ms - self._now)
            yield Step("time_passes", {"p": str(time_ms - self._now)})
            self._now = time_ms

    # ---- the work of a leader

    def _take_start(self, candidate: _Candidate, event: Event) -> None:
        candidate.leads = True
        if candidate.expiry_ms is None:
            response = candidate.response if candidate.write else {"n": candidate.name, "r": NEVER_SENT, "w": 0}
            self._add_move(event.actor, [Step("elector_acquired", response)], candidate.write, is_taken=False)

    def _stop(self, candidate: _Candidate) -> Iterator[Step]:
        if candidate.expiry_ms is not None:
            candidate.expiry_ms = None
            yield Step("elector_stop", {"n": candidate.name})
            yield Step("elector_work_returned", {"n": candidate.name})

    # ---- writes

    def _take_write(self, candidate: _Candidate, change: Change) -> None:
        if change.is_holding:
            self._add_move(change.write.actor, self._hold(candidate, change), change.replaced)
        elif change.effect is Effect.RELEASES:
            self._add_move(change.write.actor, self._clear(candidate, change), change.replaced)

    def _hold(self, candidate: _Candidate, change: Change) -> Iterator[Step]:
        write = change.write
        name = _name_element(write.actor, write.duration_ms)
        if name != candidate.name:  # It hands the lock over to its element with the new duration.
            yield from self._stop(candidate)
            if change.replaced and not change.is_foreign:
                yield from self._release(candidate.name, is_stale=False)
            candidate.name = name
        request = yield from self._acquire(name, is_stale=change.is_foreign and not write.args.is_current)
        candidate.response = {"n": name, "r": request, "w": self._version}
        if candidate.expiry_ms is None:
            yield Step("elector_acquired", candidate.response)
        else:
            yield Step("elector_renewed", candidate.response)
            yield Step("elector_retry", {"n": name})
        candidate.expiry_ms = self._now + write.duration_ms
        candidate.write = write

    def _clear(self, candidate: _Candidate, change: Change) -> Iterator[Step]:
        assert change.replaced is not None
        is_stale = change.is_foreign and not change.write.args.is_current
        has_expired = self._now >= change.replaced.time_ms + change.replaced.duration_ms
        is_meant_as_release = candidate.write is not None or candidate.is_terminating
        if change.is_foreign and (has_expired or not is_meant_as_release):
            yield from self._acquire(candidate.name, is_stale=is_stale)
            is_stale = False
        if not candidate.leads:
            yield from self._stop(candidate)
        yield from self._release(candidate.name, is_stale=is_stale)
        yield from self._stop(candidate)

    def _acquire(self, name: str, *, is_stale: bool) -> Generator[Step, None, str]:
        request = self._add_request(name, is_stale=is_stale, empties=False)
        yield Step("elector_try", {"n": name, "r": request})
        yield from self._apply("lease_update", request)
        return request

    def _release(self, name: str, *, is_stale: bool) -> Iterator[Step]:
        request = self._add_request(name, is_stale=is_stale, empties=True)
        yield Step("elector_release", {"n": name, "r": request})
        yield from self._apply("lease_release", request)

    def _add_request(self, sender: str, *, is_stale: bool, empties: bool) -> str:
        request = f"request {len(self._requests) + 1}"
        self._requests[request] = sender, self._version - is_stale, empties
        return request

    def _apply(self, action: str, request: str) -> Iterator[Step]:
        self._version += 1
        yield Step(action, {"r": request, "w": self._version})
        for name in self._durations:
            yield Step("lease_get", {"n": name, "v": self._version})


def _name_element(actor: str, duration_ms: int) -> str:
    return f"{actor} for {duration_ms} ms"
