"""The records of how a process starts and ends: the shutdown of an API server, and the pods of an operator."""

from __future__ import annotations

from typing import Literal, NamedTuple

GRACE_PERIOD = "terminationGracePeriodSeconds"
"""The field of an API server's pod, which is merged like a flag."""
WATCH_GRACE = "shutdown-watch-termination-grace-period"
RETRY_AFTER = "shutdown-send-retry-after"
WATCHED_EXIT_S = (60.0, 80.0)
"""An API server waits for open watches until its --request-timeout. Real ones exited after 60 to 74 s, on a busy machine."""
PROMPT_EXIT_S = 5.0
"""The allowance for its exit if it does not wait for them. It gives its connections up to 2 s."""


class Shutdown(NamedTuple):
    """What decides when an API server exits after SIGTERM (apiserver, pkg/server/genericapiserver.go)."""

    kill_s: float = 30.0
    """The time from SIGTERM to SIGKILL."""
    watch_grace_s: float = 0.0
    """It ends its watches within this time. With 0 it waits for them."""
    sends_retry_after: bool = False

    def bound_exit(self, delay_s: float) -> tuple[float, float]:
        """Return the least and the most seconds from its last response to its exit, if it serves so long after SIGTERM."""
        least, most = WATCHED_EXIT_S
        if self.watch_grace_s or self.sends_retry_after:
            least, most = 0.0, self.watch_grace_s + PROMPT_EXIT_S
        left_s = max(0.0, self.kill_s - delay_s)
        return min(least, left_s), min(most, left_s)


class Pod(NamedTuple):
    """How the replicas of an operator become ready, and how its Deployment replaces them."""

    ready: Literal["always", "leader"] | None = None
    """Which replicas pass their readiness probes. Without that, they all do, and their Service has no column."""
    probe_period_s: float = 10.0
    max_surge: int = 1
    max_unavailable: int = 0
    """With the strategy Recreate, all replicas."""

    def blocks_rollout(self, replicas: int) -> bool:
        """Whether the Deployment has to keep the old leader, as its only ready pod, so that no new one gets ready."""
        return self.ready == "leader" and self.max_unavailable < replicas
