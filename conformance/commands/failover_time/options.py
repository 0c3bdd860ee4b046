"""The options of `kubeproof failover-time`."""

from __future__ import annotations

from kubeproof.conformance.commands.options import Options


class TimingOptions(Options):
    """The timers of a leader election. Durations are written as for Kubernetes, or in seconds."""

    lease: str | float = "15s"
    renew: str | float = "10s"
    retry: str | float = "2s"
    clock_ratio: str | float = 1
    step_down: bool = False
    component: str | None = None
    coordinated: bool = False

    kind = "timing"


DEFAULTS = TimingOptions()
