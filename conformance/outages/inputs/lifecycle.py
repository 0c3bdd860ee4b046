"""The settings of an API server's shutdown, and the bounds on its exit, for which procedures wait too.

After SIGTERM, kube-apiserver refuses new requests, but does not exit until its watches have ended. Its kubelet kills it after
30 s, and does not start a new one before that. Unless it is killed, the server waits for 60 to 80 s. With
`shutdown-watch-termination-grace-period` it exits within 5 s after that period, and with `shutdown-send-retry-after` within 5
s. It first keeps serving for `shutdown-delay-duration`, and the time of a step is the end of this delay. k3s is assumed to have
no grace period.

The new server starts when the old one has exited, or at the end of the step if that is later. The next step of a procedure
waits for this too.
"""

from kubeproof.conformance.outages.inputs.records import Timers

GRACE_PERIOD = "terminationGracePeriodSeconds"
"""The field of an API server's pod, which is merged like a flag."""
WATCH_GRACE = "shutdown-watch-termination-grace-period"
RETRY_AFTER = "shutdown-send-retry-after"
WATCHED_EXIT_S = (60.0, 80.0)
"""An API server waits for open watches until its --request-timeout. Real ones exited after 60 to 74 s, on a busy machine."""
PROMPT_EXIT_S = 5.0
"""The allowance for its exit if it does not wait for them. It gives its connections up to 2 s."""


def bound_exit(timers: Timers) -> tuple[float, float]:
    """Return the least and the most seconds from the last response of an API server to its exit."""
    shutdown = timers.shutdown
    least, most = WATCHED_EXIT_S
    if shutdown.watch_grace_s or shutdown.sends_retry_after:
        least, most = 0.0, shutdown.watch_grace_s + PROMPT_EXIT_S
    left_s = max(0.0, shutdown.kill_s - timers.shutdown_delay)
    return min(least, left_s), min(most, left_s)
