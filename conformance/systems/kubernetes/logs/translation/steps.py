"""Translates the writes of one Lease into steps of the specification `election` (models/election).

A log has the writes, and bounds on their times. What it leaves open is filled in so that it favors the candidates:

- A candidate reads a version as soon as it is written, and waits as long as the times allow.
- A leader has the longest renew deadline that the axiom `timing` admits, and steps down when that has passed.
- If it still writes other objects after that, it was paused. No log can disprove a pause, so that is no violation.

Times are in milliseconds. One-letter keys are the specification's names of parameters.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.logs.translation.leases import (
    SHORTEST_LEASE_MS,
    Activity,
    LeaseWrite,
    WriteSequence,
)
from kubeproof.conformance.validation.events import NOTHING, Event, Header, Named, Wording

WORDING = Wording(
    values={"lease_version": "the Lease is already at resourceVersion {value}"},
    guards={"free_or_own_or_expired": "the Lease has not expired", "own_record": "it does not hold the Lease"},
    advice={
        "free_or_own_or_expired": "next: correct the leader election of that program",
        "own_record": "next: correct the leader election of that program",
        "resource_version": "next: an API server rejects such a write, so check whether etcd was restored or its members differ",
    },
)


class Pause(NamedTuple):
    """An activity of a leader after its lease has run out."""

    lease: str
    leader: str
    duration_ms: int
    activity: Activity


@dataclass(slots=True)
class _Tenure:
    """A candidate that acts as leader: when it has last renewed the Lease, and what it is still to write before its next try."""

    renewed_at: int
    activity: Activity | None
    is_paused: bool = False


class Election:
    """The log of a sequence of writes. `assumptions` counts its steps that no line shows, apart from reads and responses."""

    def __init__(self, sequence: WriteSequence, locate: Callable[[int], tuple[str, int]]) -> None:
        self.pauses: list[Pause] = []
        self.assumptions = 0
        self.untimed: list[LeaseWrite] = []
        """The takeovers whose time the logs do not show. They count as late enough."""
        self._lease = sequence.lease
        self._locate = locate
        self._durations = _list_durations(sequence.writes)
        self._now = 0
        self._tenures: dict[str, _Tenure] = {}
        self._observed: dict[str, int] = {}
        self._passages: set[int] = set()
        self._returned: set[str] = set()
        """The candidates that have released the Lease, which ends their run."""
        first, *later = sequence.writes
        self._write = first
        self._says = f"{first.holder} holds Lease {self._lease}"
        # Whatever came before the first write counts as no Lease, and so does a released one.
        self._version_0 = 0 if first.holder else first.at
        self.log: list[Header | Event] = [self._make_header()]
        if first.holder:
            self._acquire(first, self._version_0)
        previous = first
        for write in later:
            self._translate(previous, write)
            previous = write
        for candidate in list(self._tenures):
            self._finish_activity(candidate)

    def _make_header(self) -> Header:
        zeros = dict.fromkeys(self._durations, 0)
        constants = {
            "version_0": self._version_0,
            "lease_duration": self._durations,
            "renew_deadline": {candidate: self._get_deadline(candidate) for candidate in self._durations},
            "retry_period": zeros,
            "release_time": zeros,
            "response_delay": 0,
            "clock_ratio": 1,
            "rounding": 0,
        }
        return Header(*self._locate(self._write.place), {"candidate": list(self._durations)}, constants, wording=WORDING)

    def _get_deadline(self, candidate: str) -> int:
        return self._durations[candidate] - 1

    def _emit(self, action: str, args: Named, state: Named = NOTHING) -> None:
        """Add a step on the way to the current write."""
        self.log.append(Event(*self._locate(self._write.place), action, args, state, says=self._says))

    def _translate(self, previous: LeaseWrite, write: LeaseWrite) -> None:
        self._write = write
        candidate = write.sender
        subject = f"Lease {self._lease} at resourceVersion {write.over}"
        if write.holder and candidate in self._returned:
            self._says = f"{candidate} updates {subject}"
            self._start_again(candidate)
        if not write.holder:
            self._says = f"{candidate} releases {subject}"
            self._pass_time(write.interval_ms)
            self._release(write)
        elif write.over == previous.at and previous.holder in ("", candidate):
            self._says = f"{candidate} updates {subject}"
            self._pass_time(write.interval_ms)
            self._finish_activity(candidate)
            self._read(candidate, write.over)
            self._acquire(write, write.over)
        else:
            self._says = f"{candidate} updates {subject}"
            if write.longest_wait_ms is not None:
                self._says += f", at most {write.longest_wait_ms / 1000:.1f} s after {previous.holder} renewed it"
            self._finish_activity(candidate)
            self._read(candidate, write.over)
            self._pass_time(self._choose_wait(write))
            self._acquire(write, write.over)

    def _choose_wait(self, takeover: LeaseWrite) -> int:
        if takeover.longest_wait_ms is not None:
            return takeover.longest_wait_ms
        self.assumptions += 1
        self.untimed.append(takeover)
        return max(self._durations.values())

    # ---- requests

    def _read(self, candidate: str, version: int) -> None:
        if self._observed.get(candidate) != version:
            self._observed[candidate] = version
            self._emit("lease_get", {"n": candidate, "v": version})

    def _request(self, action: str, write: LeaseWrite, over: int) -> str:
        """Let the sender of a write send it, and return the request."""
        request = f"request {len(self.log)}"
        contents = {"sender": {request: write.sender}, "over": {request: over}, "empties": {request: not write.holder}}
        self._emit(action, {"n": write.sender, "r": request}, contents)
        return request

    def _acquire(self, write: LeaseWrite, over: int) -> None:
        candidate = write.sender
        request = self._request("elector_try", write, over)
        self._emit("lease_update", {"r": request, "w": write.at})
        response = {"n": candidate, "r": request, "w": write.at}
        if candidate in self._tenures:
            self._emit("elector_renewed", response)
            self._emit("elector_retry", {"n": candidate})
        else:
            self._emit("elector_acquired", response)
        self._observed[candidate] = write.at
        self._tenures[candidate] = _Tenure(self._now, write.last_activity)

    def _release(self, write: LeaseWrite) -> None:
        candidate = write.sender
        self._finish_activity(candidate)
        if self._tenures.pop(candidate, None):
            self._emit("elector_stop", {"n": candidate})
        self._emit("elector_work_returned", {"n": candidate})
        request = self._request("elector_release", write, write.over)
        self._emit("lease_release", {"r": request, "w": write.at})
        self._returned.add(candidate)

    def _start_again(self, candidate: str) -> None:
        self._emit("elector_start", {"n": candidate})
        self._returned.discard(candidate)
        self._observed.pop(candidate, None)

    # ---- time

    def _pass_time(self, duration_ms: int) -> None:
        """Let time pass. On the way, leaders write other objects, and their deadlines expire."""
        end = self._now + duration_ms
        while self._tenures:
            due, candidate = min((self._find_due_time(candidate), candidate) for candidate in self._tenures)
            if due >= end:
                break
            self._advance_to(due)
            tenure = self._tenures[candidate]
            if tenure.activity is None:
                self._step_down(candidate)
            elif due == tenure.renewed_at + tenure.activity.after_ms:
                self._finish_activity(candidate)
            else:
                self._pause(candidate, tenure.activity)
        self._advance_to(end)

    def _find_due_time(self, candidate: str) -> int:
        """Return when a leader writes or reaches its deadline, whichever is first."""
        tenure = self._tenures[candidate]
        delays = []
        if not tenure.is_paused:
            delays.append(self._get_deadline(candidate))
        if tenure.activity is not None:
            delays.append(tenure.activity.after_ms)
        return tenure.renewed_at + min(delays)

    def _advance_to(self, time: int) -> None:
        duration_ms = time - self._now
        if not duration_ms:
            return
        passage = f"{duration_ms} ms"
        contents = NOTHING
        if duration_ms not in self._passages:
            self._passages.add(duration_ms)
            ticks = {passage: dict.fromkeys(self._durations, duration_ms)}
            contents = {"elapsed": ticks, "ticks": ticks}
        self._emit("time_passes", {"p": passage}, contents)
        self._now = time

    def _step_down(self, candidate: str) -> None:
        self.assumptions += 1
        self._emit("elector_lose", {"n": candidate})
        self._emit("elector_stop", {"n": candidate})
        del self._tenures[candidate]

    def _pause(self, candidate: str, activity: Activity) -> None:
        self.assumptions += 1
        self.pauses.append(Pause(self._lease, candidate, self._durations[candidate], activity))
        self._emit("process_pause", {"n": candidate})
        self._tenures[candidate].is_paused = True

    def _finish_activity(self, candidate: str) -> None:
        """Let a leader write its last object. One that was paused then notices that, and starts again."""
        tenure = self._tenures.get(candidate)
        if tenure is None or tenure.activity is None:
            return
        self._emit("work_write", {"n": candidate})
        tenure.activity = None
        if tenure.is_paused:
            self._emit("elector_stop", {"n": candidate})
            del self._tenures[candidate]
            self._start_again(candidate)


def _list_durations(writes: list[LeaseWrite]) -> dict[str, int]:
    """Return the first duration that each candidate writes. Only the last write may have another, and nobody waits for that."""
    durations = {write.sender: SHORTEST_LEASE_MS for write in writes if write.sender}
    return durations | {write.sender: write.duration_ms for write in reversed(writes) if write.holder}


def split_at_new_durations(sequence: WriteSequence) -> Iterator[WriteSequence]:
    """Yield parts in which each candidate has one duration, as in the specification.

    A write with another duration ends a part, which checks it, and starts the next.
    """
    durations: dict[str, int] = {}
    part: list[LeaseWrite] = []
    for write in sequence.writes:
        if write.holder and durations.setdefault(write.sender, write.duration_ms) != write.duration_ms:
            yield sequence._replace(writes=[*part, replace(write, last_activity=None)])
            durations = {write.sender: write.duration_ms}
            part = []
        part.append(write)
    if len(part) > 1:
        yield sequence._replace(writes=part)
