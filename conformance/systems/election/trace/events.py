"""Defines the Run of an elector's test, and reads and writes it.

It has what candidates print and request, and each change of the lock, on one clock. Every other module takes it as a `Trace`.

Each test of `kubeproof conform elector` is a Run with the `system` `elector`. Its `options` have the name of the `test`, the
kind of its `lock`, and the `timers` (`lease`, `renew` and `retry`) in seconds. If the tested program was observed to send
pings, and that can affect the verdict, `pings` has `first_ms` and `closed_ms`.

Each event has a `time_ms`. The actors `rival`, `admin` and `kubeproof` belong to the test. All other actors are copies of the
tested program, the *driver*.

The events have these actions, with their `args` in brackets:

- `start`, `exit` (`text`): A process starts, or exits in the way that the text describes.
- `leading`, `stopped`: The process reports that its work as leader starts, or has ended.
- `signal` (`signal`): The process gets SIGTERM, SIGKILL, SIGSTOP or SIGCONT.
- `request` (`request`, `verb`, `fault`): A driver's request for the lock arrives. `request` is a new number, which the later
  events of this request repeat.
- `response` (`request`, `code`, `text`): The response is sent, with a text if the request was invalid. Without a `code`, the
  connection is reset instead.
- `abandon` (`request`): The driver closes the connection before it has a response.
- `write` (`request`, `record`, `is_current`): The lock gets a new `record` (`holder`, `duration_ms`, `renew_time_ms`), or is
  deleted if there is none. `is_current` is false if the sender had not received the version that it replaces.
- `outage`, `heal` (`fault`, `only_writes`): A fault that affects all requests of the process starts, or ends.
- `delay` (`ms`): The machine has kept the process from running for this long since its last `delay`.
- `end` (`text`): The test ends. If it could not finish, the text says why.
"""

from collections.abc import Iterator, Sequence
from fractions import Fraction
from typing import Annotated, Literal, NamedTuple

import msgspec
from msgspec import Meta, Struct

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.run import Header, LineSink, RunReader, write_run
from kubeproof.conformance.systems.election.failover_time import Timing, compute_takeover_time
from kubeproof.conformance.systems.election.trace import SYSTEM

RIVAL = "rival"
"""The candidate that the reference runs."""
ADMIN = "admin"
"""Who prepares and deletes the lock, without being a candidate."""
HARNESS = "kubeproof"
WITHOUT_FAULT = "although there is no fault"
"""The last words of an obstacle that has ended a test before its fault."""
FIRST_LINE = 2
"""The line of the first event, after the header."""
SECONDS_MAX = 3600

Milliseconds = Annotated[int, Meta(ge=0, le=2**53)]
Seconds = Annotated[int, Meta(ge=1, le=SECONDS_MAX)]
Fault = Literal["refused", "409", "429", "500", "502", "lost", "late-request", "late-response", "hanging", "stalled"]
Action = Literal[
    "start", "leading", "stopped", "signal", "exit", "request", "response", "abandon", "write", "outage", "heal", "delay", "end"
]
READS = ("get", "list", "watch")


class Timers(Struct, frozen=True, forbid_unknown_fields=True):
    """The seconds that the driver is told to use."""

    lease: Seconds
    renew: Seconds
    retry: Seconds

    def compute_takeover_s(self) -> float:
        """Return the longest time from a crash to the next leader in client-go. Raises ValueError for timers that it rejects."""
        return float(compute_takeover_time(Timing(Fraction(self.lease), Fraction(self.renew), Fraction(self.retry))).last)


class Pings(Struct, frozen=True, forbid_unknown_fields=True, omit_defaults=True):
    """When the driver's client pings a silent connection of HTTP/2, and when it closes that, if it was observed to."""

    first_ms: Milliseconds
    closed_ms: Milliseconds | None = None


class Options(Struct, frozen=True, forbid_unknown_fields=True, omit_defaults=True):
    """The options in the header. `lock` is the kind of the object."""

    test: str
    timers: Timers
    lock: str
    pings: Pings | None = None


class Record(Struct, frozen=True, forbid_unknown_fields=True, omit_defaults=True):
    """The content of the lock. `renew_time_ms` is its renewTime, as a time of the Run."""

    holder: str = ""
    duration_ms: Milliseconds | None = None
    renew_time_ms: int | None = None


class Arguments(Struct, frozen=True, forbid_unknown_fields=True, omit_defaults=True):
    """The arguments of all actions. A `write` without a `record` deletes the lock, and a `response` without a `code` resets."""

    request: int | None = None
    verb: str = ""
    fault: Fault | None = None
    only_writes: bool = False
    is_current: bool = True
    """Whether the sender of a write had received the version that it replaces."""
    record: Record | None = None
    code: int | None = None
    signal: Literal["SIGTERM", "SIGKILL", "SIGSTOP", "SIGCONT"] | None = None
    ms: Milliseconds = 0
    text: str = ""


class Event(Struct, frozen=True, forbid_unknown_fields=True, omit_defaults=True, kw_only=True):
    """A line of the Run."""

    action: Action
    actor: str
    time_ms: Milliseconds
    args: Arguments = Arguments()

    @property
    def is_of_driver(self) -> bool:
        """Whether the actor is a process under test."""
        return self.actor not in (RIVAL, ADMIN, HARNESS)

    @property
    def ends_process(self) -> bool:
        return self.action == "exit" or self.args.signal == "SIGKILL"

    @property
    def ends_work(self) -> bool:
        """Whether the actor does not act as leader afterwards."""
        return self.action == "stopped" or self.ends_process

    @property
    def holder(self) -> str:
        """The holder after a write, or "" if there is none."""
        return self.args.record.holder if self.args.record else ""

    @property
    def duration_ms(self) -> int:
        """How long others wait after a write. client-go does not wait for a record without a duration."""
        record = self.args.record or Record()
        return record.duration_ms or 1


class Exchange(NamedTuple):
    """A request, with the response, the `abandon` or the exit that has ended it, and the change that it has made."""

    request: Event
    ending: Event | None
    write: Event | None

    def is_pending(self, time_ms: float) -> bool:
        return self.request.time_ms <= time_ms and (self.ending is None or time_ms < self.ending.time_ms)

    @property
    def has_failed(self) -> bool:
        """Whether its sender has learned nothing about the lock."""
        code = self.ending and self.ending.args.code
        return not code or code == 429 or code >= 500


class Trace(NamedTuple):
    """A Run in memory. `lines` has the line of each event in its file."""

    options: Options
    events: Sequence[Event]
    path: str | None = None
    lines: Sequence[int] = ()

    def locate(self, index: int) -> int:
        """Return the line of an event."""
        return self.lines[index] if self.lines else index + FIRST_LINE

    def list_exchanges(self, actor: str) -> list[Exchange]:
        """Return the requests of a candidate."""
        exchanges: dict[int | None, Exchange] = {}
        for event in self.events:
            number = event.args.request
            if event.actor == actor and event.ends_process:
                exchanges = {key: own._replace(ending=own.ending or event) for key, own in exchanges.items()}
            if event.actor != actor or number is None:
                continue
            if event.action == "request":
                exchanges[number] = Exchange(event, None, None)
            elif event.action == "write":
                exchanges[number] = exchanges[number]._replace(write=event)
            else:
                exchanges[number] = exchanges[number]._replace(ending=event)
        return [*exchanges.values()]


def write_trace(file: LineSink, trace: Trace) -> None:
    """Write a trace as a Run."""
    header = Header(system=SYSTEM, source="conform elector", options=msgspec.to_builtins(trace.options))
    write_run(file, header, trace.events)


def read_trace(path: str, blocks: Iterator[bytes], limits: Limits) -> Trace:
    """Read a Run. Raises InvalidInput and LimitReached."""
    reader = RunReader[Event](path, Event, blocks)
    try:
        options = msgspec.convert(reader.header.options, Options)
        options.timers.compute_takeover_s()
    except ValueError as error:
        raise InvalidInput(path, 1, f"options: {error}") from None
    events: list[Event] = []
    lines = []
    requests: set[tuple[str, int]] = set()
    for line, event in reader.numbered():
        limits.check()
        if problem := _find_problem(event, events, requests):
            raise InvalidInput(path, line, problem)
        if event.action == "request" and event.args.request is not None:
            requests.add((event.actor, event.args.request))
        events.append(event)
        lines.append(line)
    return Trace(options, events, path, lines)


def _find_problem(event: Event, earlier: Sequence[Event], requests: set[tuple[str, int]]) -> str:
    """Return why an event cannot follow the earlier ones, or ""."""
    number = event.args.request
    if earlier and earlier[-1].action == "end":
        return "expected no event after `end`"
    if earlier and event.time_ms < earlier[-1].time_ms:
        return f"time_ms: expected at least {earlier[-1].time_ms}, got {event.time_ms}"
    if event.action == "request":
        if number is None or (event.actor, number) in requests:
            return f"args.request: expected a new number, got {number}"
    elif (number is not None or event.action in ("response", "abandon")) and (event.actor, number) not in requests:
        return f"args.request: expected an earlier request of {event.actor}, got {number}"
    if event.action == "signal" and event.args.signal is None:
        return "args.signal: expected the name of a signal, got none"
    if event.action == "outage" and event.args.fault is None:
        return "args.fault: expected a fault, got none"
    return ""
