"""The simulated life cycle of processes: how an API server exits, and which replicas lead and are ready."""

from __future__ import annotations

from kubeproof.conformance.failover.inputs.records import Timers
from kubeproof.impl.control_plane.api_server import REQUEST_TIMEOUT_S

WATCHES = 300
"""About so many are open in a small cluster."""
WATCHES_PER_S = 200
"""An API server with a grace period for its watches ends at least so many in a second."""
GOAWAY_S = 1.0
RETRY_AFTER_TIMEOUT_S = 2.0


def time_shutdown(timers: Timers) -> float:
    """Return the seconds from the last response of an API server to its exit, by the stages of GenericAPIServer.Run."""
    shutdown = timers.shutdown
    clock = timers.shutdown_delay
    if shutdown.watch_grace_s:
        clock += min(shutdown.watch_grace_s, WATCHES / WATCHES_PER_S) + GOAWAY_S
    elif shutdown.sends_retry_after:
        clock += RETRY_AFTER_TIMEOUT_S
    else:
        clock += REQUEST_TIMEOUT_S
    return min(clock, shutdown.kill_s) - min(timers.shutdown_delay, shutdown.kill_s)
