"""A simulated HA cluster that accepts requests from real clients, for `kubeproof serve --masters`.

The simulation is deterministic, and the clients are its only outside input. So each of their actions is written to the trace
with its simulated time, and `kubeproof replay` can reproduce the whole session from the seed and these actions.
serve/masters.py advances the simulated clock in real time.

The Run has the `system` `kubernetes`. Its header has the parameters of the simulation, and `LiveOptions` if real clients take
part. Each event has the simulated time. The actions `audit` and `watch` are as in the logs of a real cluster, and these are the
others:

- `fault`, with `name`, `where` and `seconds`: a fault starts.
- `call` (`Call`): a client sends a request. `master` is the number of the control-plane node, counted from 0.
- `close` (`Close`): a client closes a watch. Each control-plane node counts its requests from 0.
- `stop`: the server exits. A Run of real clients without this event cannot be replayed.
"""

from collections.abc import Callable
from typing import Any

import msgspec
from msgspec import UNSET, Struct, UnsetType

from kubeproof.conformance.run.run import LineSink
from kubeproof.conformance.systems.kubernetes.in_process.libraries import LIBRARIES
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.bodies import encode_trace_body
from kubeproof.conformance.systems.kubernetes.simulation.plan import Plan
from kubeproof.conformance.systems.kubernetes.simulation.recording import Recording
from kubeproof.impl.apiserver.access import OPEN, Access, Authorization
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.control_plane.bugs import switched_on
from kubeproof.impl.control_plane.cluster import Cluster, Flags, Options
from kubeproof.impl.control_plane.faults import Faults, Report
from kubeproof.impl.controllers.template_hash import Hashed, keep
from kubeproof.impl.election.coordinator import Coordinator
from kubeproof.impl.sim.world import World

ELECTED_MS = 15_000
"""The time in which a new cluster elects its leaders. Then faults begin."""
FAULT_EVERY_S = 30.0
"""The mean time between two faults."""
CALL = "call"
CLOSE = "close"
STOP = "stop"
"""The actions of clients, and the end of the Run."""


class LiveOptions(Struct, frozen=True):
    """The inputs of a session besides its plan. The header of the trace has them, too."""

    begin_s: float
    """The time of all clocks at the beginning."""
    without: tuple[str, ...] = ()
    """Components that run elsewhere, by the names of their leases."""
    token_key: str = ""
    """The key that signs tokens of service accounts. If it is empty, it comes from the seed."""
    authorization: Authorization | UnsetType = UNSET
    admin_token_sha256: str | UnsetType = UNSET
    """Runs of earlier releases have neither of the two."""
    coordinates_elections: bool | UnsetType = UNSET
    """Whether the feature gate CoordinatedLeaderElection is on."""


def ignore_fault(_name: str, _where: str, _seconds: int) -> None:
    """Do nothing: by default, faults are not reported while they happen."""


class Call(Struct, omit_defaults=True, kw_only=True):
    """A request to a control-plane node. `body` is encoded as in the trace of a single API server (run_events.py)."""

    master: int
    method: str
    path: str
    headers: dict[str, str]
    body: Any | UnsetType = UNSET


class Close(Struct):
    """The end of a watch, identified by the number of its request at the control-plane node."""

    master: int
    number: int


class LiveCluster:
    """The cluster with its trace. The caller advances the time of `world`."""

    def __init__(
        self, plan: Plan, live: LiveOptions, file: LineSink | None, report: Report = ignore_fault, hashed: Hashed = keep
    ) -> None:
        """`report` is called for each fault."""
        self.world = World(plan.seed)
        self._recording = Recording(self.world, plan.to_options() | msgspec.to_builtins(live), file, is_judged=False)
        is_external = plan.topology == "external"
        bugs = switched_on(plan.bugs)
        options = Options(
            plan.masters, plan.nodes, is_external, bugs, live.begin_s, live.without, token_key=live.token_key, libraries=LIBRARIES
        )
        if live.coordinates_elections is True:
            options = options._replace(flags=Flags(coordinator=Coordinator()))
        access = Access(live.authorization or OPEN.authorization, live.admin_token_sha256 or "")
        self._cluster = Cluster(self.world, plan.configure(options._replace(access=access, hashed=hashed)), self._recording)
        self._report = report
        self.world.after(ELECTED_MS, Faults(self._cluster, plan.faults, FAULT_EVERY_S, self._report_fault).start)

    def send(self, master: int, request: Request, then: Callable[[Response], object]) -> int:
        """Send a request to the control-plane node with this index, and return the request's number there."""
        body = encode_trace_body(request.body) if request.body else UNSET
        self._note(CALL, Call(master=master, method=request.method, path=request.url, headers=dict(request.headers), body=body))
        return self._cluster.ports[master].ask(request, then)

    def close(self, master: int, number: int) -> None:
        """End the watch that a request has opened."""
        self._note(CLOSE, Close(master=master, number=number))
        self._cluster.ports[master].close(number)

    def stop(self) -> None:
        """End the Run."""
        self._note(STOP, None)

    def _report_fault(self, name: str, where: str, seconds: int) -> None:
        self._recording.fault(name, where, seconds)
        self._report(name, where, seconds)

    def _note(self, action: str, args: Struct | None) -> None:
        """Write what clients do, after everything that is due by now."""
        self.world.run(self.world.now_ms)
        self._recording.note(action, "client", None if args is None else msgspec.to_builtins(args))
