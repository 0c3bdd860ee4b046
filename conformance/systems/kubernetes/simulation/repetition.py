"""Replays a session of `kubeproof serve --masters` from its trace, for `kubeproof replay`.

A seed alone does not determine such a session, because real clients took part (live.py). This module starts the same simulated
cluster and repeats each recorded client action at its recorded time. The caller compares the new trace with the old one, line
by line.

A trace may have placeholders instead of confidential values. A difference that could result from them ends the replay as
inconclusive, and not as a mismatch.
"""

from collections.abc import Callable, Iterator, Mapping
from itertools import tee
from typing import Any, Protocol

import msgspec
from msgspec import UNSET

from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.replay.difference import ReplayMismatch
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.run import Event, LineSink
from kubeproof.conformance.systems.kubernetes.objects.confidential import HIDES_VALUES, NEEDS_VALUES, OMITTED, PLACEHOLDER
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.bodies import decode_trace_body
from kubeproof.conformance.systems.kubernetes.simulation.live import CALL, CLOSE, STOP, Call, Close, LiveCluster, LiveOptions
from kubeproof.conformance.systems.kubernetes.simulation.plan import Plan
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.control_plane.connection import RemoteWatch


class ComparingSink(LineSink, Protocol):
    """Compares the lines of a new trace with the original, and lets the replay read ahead in the original."""

    def ahead(self) -> Iterator[Event]: ...


def has_clients(options: Mapping[str, object]) -> bool:
    """Whether a header is that of a session with external clients."""
    return "begin_s" in options


def remake(plan: Plan, options: Mapping[str, object]) -> Callable[[Limits, Any], None]:
    """Return a function that replays the session and writes its trace again. Raises InvalidInput."""
    try:
        live = msgspec.convert(options, LiveOptions)
    except msgspec.ValidationError as error:
        raise InvalidInput("options", None, str(error)) from None
    if options.get(HIDES_VALUES):
        return lambda limits, file: _repeat(plan, live, limits, _WithPlaceholders(file))
    return lambda limits, file: _repeat(plan, live, limits, file)


class _WithPlaceholders:
    """A sink that substitutes the recorded line for a new one if they differ only in redacted values."""

    def __init__(self, file: ComparingSink) -> None:
        self._file = file
        self._ahead, self._recorded = tee(file.ahead())
        self._has_placeholders = False

    def ahead(self) -> Iterator[Event]:
        """Return the recorded events."""
        return self._ahead

    def write(self, line: bytearray, /) -> None:
        """Compare the next line. Raises LimitReached if a difference may come from a placeholder."""
        new = msgspec.json.decode(line)
        recorded = next(self._recorded, None) if "action" in new else None
        if recorded is not None and _is_equal_when_redacted(msgspec.to_builtins(recorded), new):
            line = bytearray(msgspec.json.encode(recorded))
        self._has_placeholders |= new.get("action") == CALL and bool(PLACEHOLDER.search(line.decode()))
        try:
            self._file.write(line)
        except ReplayMismatch as different:
            if self._has_placeholders:
                raise LimitReached(f"{different}; that {NEEDS_VALUES}") from None
            raise


def _is_equal_when_redacted(recorded: Any, new: Any) -> bool:
    if recorded == new:
        return True
    if isinstance(recorded, dict) and isinstance(new, dict):
        if "auditID" in recorded:
            new = _drop_unrecorded_bodies(new, recorded)
        return recorded.keys() == new.keys() and all(_is_equal_when_redacted(value, new[key]) for key, value in recorded.items())
    if isinstance(recorded, list) and isinstance(new, list):
        return len(recorded) == len(new) and all(map(_is_equal_when_redacted, recorded, new))
    if isinstance(recorded, str) and isinstance(new, str) and PLACEHOLDER.match(recorded):
        # Components write messages and tokens, which are hidden in the Run and not in its repetition.
        return recorded == OMITTED or not PLACEHOLDER.match(new)
    return False


def _drop_unrecorded_bodies(new: dict[str, Any], recorded: dict[str, Any]) -> dict[str, Any]:
    """Drop the bodies of a new audit event that the recorded one lacks.

    The original has no schemas, and no object that was sent in protobuf. The replay sends such an object as JSON.
    """
    kept = {key: value for key, value in new.items() if key in recorded or key not in ("requestObject", "responseObject")}
    if "requestObject" in new.keys() - recorded.keys() and "objectRef" in new:
        kept["objectRef"] = {key: value for key, value in new["objectRef"].items() if key != "resourceVersion"}
    return kept


def _repeat(plan: Plan, live: LiveOptions, limits: Limits, file: ComparingSink) -> None:
    """Repeat the clients' actions. A trace without a final `stop` is that of a server that was killed."""
    cluster = LiveCluster(plan, live, file)
    for event in file.ahead():
        if event.action not in (CALL, CLOSE, STOP):
            continue
        cluster.world.run(event.time_ms or 0)
        limits.check()
        if event.action == CALL:
            call = _read(event, Call, plan.masters)
            cluster.send(call.master, Request.to(call.method, call.path, call.headers, _decode_body(call)), _ignore)
        elif event.action == CLOSE:
            close = _read(event, Close, plan.masters)
            cluster.close(close.master, close.number)
        else:
            cluster.stop()
            return
    raise InvalidInput("events", None, f"expected {STOP} at the end: the server was killed")


def _read[Args: (Call, Close)](event: Event, type_: type[Args], masters: int) -> Args:
    try:
        args = msgspec.convert(event.args, type_)
    except msgspec.ValidationError as error:
        raise InvalidInput("events", None, f"{event.action}: {error}") from None
    if not 0 <= args.master < masters:
        raise InvalidInput("events", None, f"{event.action}: master: expected 0 to {masters - 1}, got {args.master}")
    return args


def _decode_body(call: Call) -> bytes:
    try:
        return b"" if call.body is UNSET else decode_trace_body(call.body)
    except ValueError as error:
        raise InvalidInput("events", None, f"{CALL}: body: {error}") from None


def _ignore(response: Response) -> None:
    """Discard the events of a watch, which no client reads, so that they do not pile up in memory."""
    if isinstance(watch := response.body, RemoteWatch):
        watch.notify = watch.pending.clear
