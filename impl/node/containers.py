"""Containers as immutable values. They go on whether a kubelet looks after them or not: their end is part of their state."""

from math import inf
from typing import NamedTuple

from kubeproof.impl.node.images import Behaviour

STOP_S = 1.0
"""How long a container needs to end when it is told to."""
TERMINATED, KILLED = 143, 137
"""Exit codes after SIGTERM and SIGKILL."""
FIRST_DELAY_S, DELAY_MAX_S = 10.0, 300.0
"""The first restart comes at once, the second after this delay, which doubles with each further one."""
LONG_S = 600.0
"""After a run of this length, delays begin anew."""


class Run(NamedTuple):
    """A run of a container, from its start to its end, which may be yet to come."""

    started: float
    ends: float = inf
    exit_code: int = 0


class Container(NamedTuple):
    """A container and its runs, of which the runtime keeps the last two."""

    name: str
    image: str
    how: Behaviour
    run: Run | None = None
    before: Run | None = None
    restarts: int = 0
    delay_s: float = 0
    """The next restart waits for so long."""

    def is_running(self, now: float) -> bool:
        """Whether it runs."""
        return self.run is not None and self.run.ends > now

    def has_ended(self, now: float) -> bool:
        """Whether it has run, and has ended."""
        return self.run is not None and self.run.ends <= now

    def restarts_at(self, policy: str) -> float:
        """When it is started again, by the restart policy of its pod; inf: never."""
        if self.run is None or policy == "Never" or (policy == "OnFailure" and self.run.exit_code == 0):
            return inf
        return self.run.ends + self.delay_s


def started(container: Container, now: float) -> Container:
    """The container after its first start, or a restart."""
    run, old = Run(now, now + container.how.ends_s, container.how.exit_code), container.run
    if old is None:
        return container._replace(run=run)
    is_first = container.delay_s == 0 or old.ends - old.started > LONG_S
    delay_s = FIRST_DELAY_S if is_first else min(2 * container.delay_s, DELAY_MAX_S)
    return container._replace(run=run, before=old, restarts=container.restarts + 1, delay_s=delay_s)


def changed(container: Container, how: Behaviour, now: float) -> Container:
    """The container after its settings have changed. They also apply to the present run."""
    run = container.run
    if run and container.is_running(now):
        run = Run(run.started, max(now, run.started + how.ends_s), how.exit_code)
    return container._replace(how=how, run=run)


def stopped(container: Container, now: float, grace_s: float) -> Container:
    """The container after it was told to end. When the grace period is over, it is killed."""
    run = container.run
    if run is None or not container.how.stops or run.ends <= now + min(STOP_S, grace_s):
        return container
    end = (now + STOP_S, TERMINATED) if grace_s >= STOP_S else (now + grace_s, KILLED)
    return container._replace(run=Run(run.started, *end))
