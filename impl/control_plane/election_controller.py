"""The part of an API server that coordinates leader elections (pkg/controlplane, run_with_leaderelection.go)."""

from dataclasses import replace
from functools import partial

from kubeproof.impl.client.candidate import DEFAULT, TICKS
from kubeproof.impl.client.coordination import AS_RELEASED, CONTROLLER, make_coordinator
from kubeproof.impl.control_plane.api_server import ApiServerProcess
from kubeproof.impl.control_plane.program import Elected, adapt_election
from kubeproof.impl.election import Options
from kubeproof.impl.election.coordinator import Coordinator


class ElectionController(Elected):
    """Competes for a classic Lease through its own API server, with which it starts, pauses and exits."""

    def __init__(self, server: ApiServerProcess, coordinator: Coordinator = AS_RELEASED, timing: Options = DEFAULT) -> None:
        machine = server.machine
        options = replace(
            adapt_election(timing, server.connections),
            request_timeout=TICKS,  # Its lock is given a renew deadline of 10 nanoseconds, and so has the shortest timeout.
            release_on_cancel=True,
        )
        start = make_coordinator(lambda: machine.wall, coordinator)
        super().__init__(f"{server.name}-elections", CONTROLLER, machine, server.connections, [server.name], start, options)
        self._server = server
        self.exited = partial(server.after, options.retry_period / TICKS, self.start)
        server.hooks.append(self)

    def start(self) -> None:
        """Start it, if its server is serving."""
        if self._server.api:
            super().start()
