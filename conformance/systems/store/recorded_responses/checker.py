"""Replays the requests and watches that were recorded from a real etcd on the reference store, and compares every response.

This is the checker of the format `etcd-answers` in `kubeproof check`. With `--all`, it continues after a difference for as long
as the reference can follow the server (replay.py). With `--accepted`, it continues even beyond that.

The reference is configured as the version of the recorded server, with the bugs of its last release (bugs.as_released). So the
responses must be those of such a server, even where etcd's documentation guarantees something else. The exceptions are the bugs
in known_bugs.py, which are violations in every release.
"""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

import msgspec

from kubeproof.conformance.run.reading.format import Rejected, TraceFinding
from kubeproof.conformance.run.results.details.evidence import Evidence, RejectionDetails
from kubeproof.conformance.run.settings.acceptance import is_accepting, make_key, note_tested, reject_wide_key
from kubeproof.conformance.run.text.english import shortened
from kubeproof.conformance.systems.store.recorded_responses import recorded
from kubeproof.conformance.systems.store.recorded_responses.convert import (
    NotBytes,
    convert_watch_request,
    convert_watch_response,
)
from kubeproof.conformance.systems.store.recorded_responses.difference import Difference, format_value
from kubeproof.conformance.systems.store.recorded_responses.known_bugs import KnownBug
from kubeproof.conformance.systems.store.recorded_responses.reading import Event, Overlaid, parse_release_line
from kubeproof.conformance.systems.store.recorded_responses.recorded import AnyExchange, Case, Exchange, Recording
from kubeproof.conformance.systems.store.recorded_responses.replay import CannotBeReplayed, Replay, contrast
from kubeproof.conformance.systems.store.recorded_responses.watching import Mismatch, Step, WatchedStream
from kubeproof.impl.store import StorePanic, Version


class AnswersProperty(NamedTuple):
    """The property that a recording must have."""

    id: str
    sentence: str


SAME_ANSWERS = AnswersProperty("same_answers", "Every response is that of the reference store to the same requests.")


class OtherAnswer(Rejected):
    """A response differs from the reference's. `file` is set if `line` belongs to another file than the checked one.

    Its key names the `further` places that differ, so that accepting the first one hides none of them.
    """

    def __init__(
        self,
        where: str,
        accepted: int,
        difference: Difference,
        file: str | None,
        line: int,
        known_bug: KnownBug | None = None,
        *,
        further: Sequence[str] = (),
        is_last: bool = False,
    ) -> None:
        super().__init__(SAME_ANSWERS.id, where)
        self._where = where
        self._accepted = accepted
        self._field, *values = difference
        self._expected, self._seen = map(shortened, values)
        self._file = file
        self._line = line
        self._known_bug = known_bug
        self._variant = f"and {', '.join(further)}" if further and not known_bug else ""
        self.is_last = is_last
        if self._variant:
            finding = self.make_finding()
            reject_wide_key(make_key(finding._replace(variant="")), None if is_last else make_key(finding))

    @property
    def message(self) -> str:
        """One sentence for people."""
        location = "" if self._file is None else f" at {self._file}:{self._line}"
        before = "; all earlier responses agree" if self._accepted else ""
        return f"{self._where}{location}: {self._what}{before}"

    def make_finding(self) -> TraceFinding:
        """Return the violation, with both values as its cause."""
        return TraceFinding(
            self.property,
            self.message,
            self._known_bug.reference if self._known_bug else f"{self._where} {self._field}",
            advice=self._advice,
            sentence=f"{self._where} differs from etcd",
            cause=self._what,
            variant=self._variant,
        )

    def details(self, path: str) -> RejectionDetails:
        """Return the details of the result. `path` is the checked file."""
        file = path if self._file is None else self._file
        return RejectionDetails(
            line=self._line if self._file is None else None,
            field=self._field,
            expected=self._expected,
            seen=self._seen,
            evidence=[Evidence(file, self._line, f"{self._where}: {self._what}")],
        )

    @property
    def _advice(self) -> str:
        if self._known_bug is None:
            return ""
        key = f"{self.property}: {self._known_bug.reference}"
        return f'take a release of etcd that has the fix, or list "{key}" in a file for --accepted'

    @property
    def _what(self) -> str:
        what = contrast(Difference(self._field, self._expected, self._seen))
        bug = self._known_bug
        return f"{what} (that is the bug {bug.reference}, which is fixed in {bug.fixed_in})" if bug else what


class AnswersChecker:
    """Checks the lines of a trace, or cases, in order. `events` counts the equal responses."""

    assumptions = 0

    def __init__(self, recording: Recording | None) -> None:
        self.events = self._idle_steps = 0
        self._has_differed = False
        self._is_accepting = is_accepting()
        if recording is not None:
            version = parse_release_line(recording.server)
            assert version is not None
            self._replay = Replay(
                version, recording.max_request_bytes, recording.min_lease_ttl, recording.quota_backend_bytes, recording.member_id
            )
            # Times to live count down while a recording is made: some ms a request.
            self._longest_s = max(10, (recording.operations or 0) // 500)
            self._steps = recording.steps
            self._stream = WatchedStream(self._replay.server)

    def judged(self) -> tuple[AnswersProperty, ...]:
        return () if self.not_judged() else (SAME_ANSWERS,)

    def not_judged(self) -> dict[str, str]:
        """Return the reason why nothing was checked, if the recorder has only waited."""
        return {SAME_ANSWERS.id: "no request with a response"} if self.events == self._idle_steps else {}

    def take(self, line: int, event: Event) -> None:
        """Check a line. Raises OtherAnswer or CannotBeReplayed."""
        if isinstance(event, Case):
            self._take_case(line, event)
            return
        if isinstance(event, recorded.Step):
            self._take_step(line, event)
            return
        file = None
        if isinstance(event, Overlaid):
            event, file, line = event
        difference = self._replay.compare(event, self._longest_s)
        if self._is_accepting:
            note_tested(lambda key: key.startswith(f"{SAME_ANSWERS.id}: {_name_request(event)} "))
        if difference is not None:
            where = _name_request(event)
            replay = self._replay
            replay.check_start(where, difference)
            agreeing = self._count_agreeing()
            raise OtherAnswer(
                where,
                agreeing,
                difference,
                file,
                line,
                replay.known_bug,
                further=replay.further_fields,
                is_last=self._must_stop(),
            )
        self.events += 1

    def _must_stop(self) -> bool:
        """Whether the check ends at a difference. The last one cannot be accepted, so a check with `--accepted` goes on."""
        return self._replay.died or (self._replay.is_lost and not self._is_accepting)

    def _count_agreeing(self) -> int:
        """Note a difference. Returns the number of earlier responses if they all agree, or else 0."""
        is_first = not self._has_differed
        self._has_differed = True
        return self.events if is_first else 0

    def _take_step(self, line: int, event: recorded.Step) -> None:
        step = Step(self.events, line, f"step {event.i} ({_name_step(event)})")
        server = self._replay.server
        mismatch = self._compare_step(step, event)
        if mismatch is not None:
            self._replay.check_start(mismatch.step.where, mismatch.difference)
            is_last = self._must_stop() or self._replay.server is not server  # The stream belongs to the old store.
            # What has arrived after the difference is not compared, so accepting that could hide another.
            is_last |= self._is_accepting and len(event.got) > (1 if mismatch.difference.field.startswith("got") else 0)
            raise OtherAnswer(
                mismatch.step.where,
                self._count_agreeing(),
                mismatch.difference,
                None,
                mismatch.step.line,
                further=self._replay.further_fields if isinstance(event, recorded.Request) else (),
                is_last=is_last,
            )
        if not event.got and not isinstance(event, recorded.Request):
            self._idle_steps += 1
        self.events += 1

    def _compare_step(self, step: Step, event: recorded.Step) -> Mismatch | None:
        try:
            request = convert_watch_request(event)
            got = tuple(map(convert_watch_response, event.got))
        except NotBytes as error:
            raise CannotBeReplayed(str(error)) from error
        if isinstance(event, recorded.Request):
            difference = self._replay.compare(_decode_exchange(event), self._longest_s)
            if difference is not None:
                return Mismatch(step, difference)
        self._stream.send(request)
        try:
            mismatch = self._stream.compare(step, got, is_last=step.number + 1 == self._steps)
        except StorePanic as panic:
            raise CannotBeReplayed(f"the server panics when it reads the previous value for an event: {panic}") from panic
        if got:
            self._replay.start.learn_from_watch(mismatch and mismatch.difference)
        return mismatch

    def _take_case(self, line: int, case: Case) -> None:
        version = parse_release_line(case.server)
        if version is None:
            raise CannotBeReplayed(f"server: expected a version of {', '.join(map(str, Version))}, got {case.server[:40]!r}")
        replay = Replay(version)
        for number, step in enumerate(case.steps):
            difference = replay.compare(step, longest_s=10)
            if difference is not None:
                where = f"case {case.case}, step {number} ({type(step).__name__})"
                replay.check_start(where, difference)
                further = [*replay.further_fields, *(_list_later_fields(replay, case, number) if self._is_accepting else ())]
                raise OtherAnswer(where, self._count_agreeing(), difference, None, line, further=further)
            self.events += 1
        if replay.died != case.server_died:
            difference = Difference("server_died", format_value(replay.died), format_value(case.server_died))
            raise OtherAnswer(f"case {case.case}", self._count_agreeing(), difference, None, line)


def _name_request(exchange: AnyExchange) -> str:
    return f"request {exchange.i} ({type(exchange).__name__})"


def _list_later_fields(replay: Replay, case: Case, differing: int) -> Iterator[str]:
    """Replay the rest of a case after the step that differs, and yield the places of its other differences."""
    for number, step in enumerate(case.steps[differing + 1 :], differing + 1):
        if not replay.died and (difference := replay.compare(step, longest_s=10)):
            yield from (f"step {number} {field}" for field in (difference.field, *replay.further_fields))
    if replay.died != case.server_died:
        yield "server_died"


_exchanges: msgspec.json.Decoder[Exchange] = msgspec.json.Decoder(Exchange)


def _decode_exchange(request: recorded.Request) -> Exchange:
    try:
        return _exchanges.decode(request.exchange())
    except (msgspec.DecodeError, RecursionError) as error:
        raise CannotBeReplayed(str(error)) from error


def _name_step(step: recorded.Step) -> str:
    return step.op if isinstance(step, recorded.Request) else type(step).__name__.lower()
