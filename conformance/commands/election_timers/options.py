"""The options of `kubeproof failover --lease`."""

from kubeproof.conformance.commands.options import Options
from kubeproof.conformance.commands.timers import CLOCK_RATIO, LEASE, RENEW, RETRY


class TimingOptions(Options):
    """The timers of a leader election. Durations are written as for Kubernetes, or in seconds."""

    lease: str | float = LEASE
    renew: str | float = RENEW
    retry: str | float = RETRY
    clock_ratio: str | float = CLOCK_RATIO
    step_down: bool = False
    component: str | None = None
    coordinated: bool = False

    kind = "timing"


DEFAULTS = TimingOptions()
