"""Writes the trace of a simulated cluster: audit events of its API requests, its components' watch events, and faults.

The trace is a Run of the system `kubernetes`, with the same kinds of record as the logs of a real cluster
(docs/kubernetes-logs.md). A simulation also keeps it in memory, and passes it to the checker of those logs at the end.
`Recording` observes the API servers, so it has the hooks for the checks that run during the simulation, too.
"""

import re
from collections.abc import Callable, Mapping
from typing import Any

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading import format as format_
from kubeproof.conformance.run.reading.format import CheckedTrace
from kubeproof.conformance.run.run import Event, Header, LineSink, RunWriter
from kubeproof.conformance.systems.kubernetes.logs.check import check_recordings
from kubeproof.conformance.systems.kubernetes.simulation.audit import make_audit_event
from kubeproof.conformance.systems.kubernetes.simulation.streams import Streams
from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.control_plane.machine import BEGIN_S
from kubeproof.impl.control_plane.messages import Call
from kubeproof.impl.control_plane.program import Component
from kubeproof.impl.sim.world import World
from kubeproof.impl.store.requests import TxnRequest

LEASE_UPDATE = re.compile(rb'"requestURI":"[^"]*/kube-system/leases[^"]*","verb":"(create|update)"')


class Recording:
    """Observes the API servers' responses and their writes to the store (`Observer` in control_plane/api_server.py)."""

    def __init__(self, world: World, options: Mapping[str, Any], file: LineSink | None, *, is_judged: bool = True) -> None:
        """Without `is_judged`, the trace is not kept in memory, since that of `kubeproof serve` can be long."""
        self.requests = 0
        self.proposed: Callable[[Call, TxnRequest], None] = lambda *_: None
        self.judge_answer: Callable[[str, Call, Response], object] = lambda *_: None
        self.line = 0
        """The number of the latest line."""
        self._world = world
        self._begin_s = float(options.get("begin_s", BEGIN_S))
        header = Header(system="kubernetes", source="kubeproof simulate", options=dict(options))
        self._lines = bytearray()
        self._marked = 0
        self._file = file
        self._is_judged = is_judged
        self._writer = RunWriter(self, header)

    def write(self, line: bytearray) -> None:
        """Write a line of the trace, and keep it for the check at the end."""
        self.line += 1
        if self._is_judged:
            self._lines += line
        if self._file:
            self._file.write(line)

    def get_lines(self) -> list[bytes]:
        """Return the lines of the Run so far."""
        return bytes(self._lines).splitlines()

    def check_trace(self, limits: Limits) -> CheckedTrace:
        """Check the trace as `kubeproof check` does, except for the rules that were checked during the run."""
        trace = bytes(self._lines)
        if self._marked:
            header, *events = trace.splitlines()
            # Empty lines keep the numbers. Watches cannot be read from their middle, and watches.py has checked them.
            kept = (line if self._is_needed(number, line) else b"" for number, line in enumerate(events, 2))
            trace = b"\n".join((header, *kept, b""))
        return check_recordings([format_.Recording("run", iter([trace]))], limits, rules=())

    def mark(self) -> None:
        """Let `check_trace` check only the requests from now on. It still reads who has held the Leases."""
        self._marked = self.line

    def _is_needed(self, number: int, line: bytes) -> bool:
        return b'"action":"watch"' not in line and (number > self._marked or LEASE_UPDATE.search(line) is not None)

    def answered(self, server: str, call: Call, response: Response, begun: float, ended: float) -> None:
        """Write the audit event of a request. It has the true times, since faults skew clocks by more than checkers allow."""
        self.requests += 1
        now = self._begin_s + self._world.now_ms / 1000
        if not call.request.query.get("watch"):
            self._write("audit", server, make_audit_event(self.requests, call, response, now - (ended - begun), now))
        self.judge_answer(server, call, response)

    def watch(self, component: Component) -> None:
        """Record the watch events that a component receives from now on."""
        component.shown = Streams(component, lambda line: self._write("watch", component.name, line)).take

    def note(self, action: str, actor: str, args: dict[str, Any] | None = None) -> None:
        """Write something else that has happened, such as a fault."""
        self._write(action, actor, args)

    def fault(self, name: str, where: str, seconds: int) -> None:
        """Write a fault when it begins."""
        self.note("fault", "environment", {"name": name, "where": where, "seconds": seconds})

    def _write(self, action: str, actor: str, args: dict[str, Any] | None) -> None:
        self._writer.write(Event(action=action, actor=actor, time_ms=self._world.now_ms, args=args))
