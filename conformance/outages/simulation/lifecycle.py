"""The simulated life cycle of processes: how an API server exits, and which replicas lead and are ready."""

from collections.abc import Callable, Mapping
from math import inf

from kubeproof.conformance.outages.inputs.periods import Period
from kubeproof.conformance.outages.inputs.records import Pod, Timers
from kubeproof.impl.control_plane.api_server import REQUEST_TIMEOUT_S
from kubeproof.impl.control_plane.program import Elected

SAMPLE_S = 0.1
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


class Stopwatch:
    """Collects the periods in which a condition holds, each from the first sample to the last."""

    def __init__(self) -> None:
        self.periods: list[Period] = []
        self.is_running = False

    def sample(self, now: float, *, holds: bool) -> None:
        """Note the condition at one time."""
        if holds:
            self.periods.append(Period(self.periods.pop().start if self.is_running else now, now))
        self.is_running = holds

    def list_periods(self) -> list[Period]:
        """Return the periods, of which one that has not ended is infinite."""
        if self.is_running:
            return [*self.periods[:-1], self.periods[-1]._replace(end=inf)]
        return self.periods


def count_leaders(replicas: Mapping[str, Elected]) -> int:
    """Count the replicas that do the work of a leader now."""
    return sum(replica.leads and not replica.is_paused for replica in replicas.values())


class OperatorService:
    """The endpoints of an operator. A replica is listed after a probe that it passes, and stays so while it would pass."""

    def __init__(self, pod: Pod, replicas: Mapping[str, Elected], first_probe_s: float, is_cut: Callable[[str], bool]) -> None:
        self._pod = pod
        self._replicas = replicas
        self._next_probe = first_probe_s
        self._is_cut = is_cut
        self._ready = self._find_passing()
        self._listed = {*self._ready}

    def _find_passing(self) -> set[str]:
        return {host for host, own in self._replicas.items() if (own.leads if self._pod.ready == "leader" else own.is_running)}

    def serves(self, now: float, *, has_controller: bool) -> bool:
        """Advance to some time, and return whether a request can reach a ready replica."""
        passing = self._find_passing()
        self._ready &= passing
        if now >= self._next_probe:
            self._next_probe += self._pod.probe_period_s
            self._ready = passing
        if has_controller:
            self._listed = {*self._ready}
        return not all(map(self._is_cut, self._listed & passing))
