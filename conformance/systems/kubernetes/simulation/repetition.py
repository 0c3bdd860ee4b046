"""Makes the Run of a cluster again whose clients were outside its world, with the same clients."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import Any, Protocol, TypeVar

import msgspec
from msgspec import UNSET

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.run import Event, LineSink
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.systems.kubernetes.answers.apiserver.bodies import sent_body
from kubeproof.conformance.systems.kubernetes.simulation.live import CALL, CLOSE, STOP, Call, Close, Live, LiveCluster
from kubeproof.conformance.systems.kubernetes.simulation.plan import Plan
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.control_plane.connection import RemoteWatch

Args = TypeVar("Args", Call, Close)


class Recorded(LineSink, Protocol):
    """Takes the lines of a Run, and has the events of the first one."""

    def ahead(self) -> Iterator[Event]: ...


def has_clients(options: Mapping[str, object]) -> bool:
    """Whether the header is that of such a Run."""
    return "begin_s" in options


def remake(plan: Plan, options: Mapping[str, object]) -> Callable[[Limits, Any], None]:
    """A function that writes the Run again. Raises InvalidInput."""
    try:
        live = msgspec.convert(options, Live)
    except msgspec.ValidationError as error:
        raise InvalidInput("options", None, str(error)) from None
    return lambda limits, file: _repeat(plan, live, limits, file)


def _repeat(plan: Plan, live: Live, limits: Limits, file: Recorded) -> None:
    """Do what clients have done. A Run without an end is that of a server that was killed."""
    cluster = LiveCluster(plan, live, file)
    for event in file.ahead():
        if event.action not in (CALL, CLOSE, STOP):
            continue
        cluster.world.run(event.time_ms or 0)
        limits.check()
        if event.action == CALL:
            call = _read(event, Call, plan.masters)
            cluster.ask(call.master, Request.to(call.method, call.path, call.headers, _body(call)), _ignore)
        elif event.action == CLOSE:
            close = _read(event, Close, plan.masters)
            cluster.close(close.master, close.number)
        else:
            cluster.stop()
            return
    raise InvalidInput("events", None, f"expected {STOP} at the end: the server was killed")


def _read(event: Event, type_: type[Args], masters: int) -> Args:
    try:
        args = msgspec.convert(event.args, type_)
    except msgspec.ValidationError as error:
        raise InvalidInput("events", None, f"{event.action}: {error}") from None
    if not 0 <= args.master < masters:
        raise InvalidInput("events", None, f"{event.action}: master: expected 0 to {masters - 1}, got {args.master}")
    return args


def _body(call: Call) -> bytes:
    try:
        return b"" if call.body is UNSET else sent_body(call.body)
    except ValueError as error:
        raise InvalidInput("events", None, f"{CALL}: body: {error}") from None


def _ignore(response: Response) -> None:
    """Take what nobody waits for, so that it does not stay in memory."""
    if isinstance(watch := response.body, RemoteWatch):
        watch.notify = watch.pending.clear
