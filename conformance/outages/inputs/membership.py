"""What the steps of a schedule make of the members of etcd and the backends of balancers, if each step succeeds."""

from collections.abc import Iterator
from math import inf
from typing import NamedTuple

from kubeproof.conformance.outages.inputs.faults import PAST_S, Fault, Schedule
from kubeproof.conformance.outages.inputs.manners import Manner
from kubeproof.conformance.outages.inputs.periods import Period
from kubeproof.conformance.outages.inputs.plane import Plane
from kubeproof.conformance.outages.inputs.records import ETCD
from kubeproof.conformance.outages.inputs.steps import Action, Step
from kubeproof.impl.control_plane.cluster import API_SERVER


class Members(NamedTuple):
    """The machines of the members of etcd, from some time until the next change."""

    voters: tuple[str, ...]
    learners: tuple[str, ...] = ()
    start: float = PAST_S
    end: float = inf

    @property
    def fatal(self) -> int:
        """The fewest voters without which there is no majority."""
        return (len(self.voters) + 1) // 2

    def change(self, step: Step, time: float) -> Members:
        """Return the members after a reconfiguration."""
        voters = tuple(host for host in self.voters if host != step.host)
        learners = tuple(host for host in self.learners if host != step.host)
        if step.action is Action.ADD_LEARNER:
            learners += (step.host,)
        elif step.action is not Action.REMOVE_MEMBER:
            voters += (step.host,)
        return Members(voters, learners, time)


class Membership:
    """The look-ups in the steps of one schedule. Its plane has the new machines."""

    def __init__(self, plane: Plane, schedule: Schedule) -> None:
        self._join_s = plane.durations.member_join
        self.steps = sorted(((fault.start, fault.step) for fault in schedule if fault.step), key=lambda pair: pair[0])
        self.created = {step.host for _, step in self.steps if step.action is Action.CREATE}
        self.history = [Members(tuple(host for host in plane.list_hosts(ETCD) if host not in self.created))]
        self._own: dict[str, list[tuple[float, Step]]] = {}
        for time, step in self.steps:
            self._own.setdefault(step.host, []).append((time, step))
            if step.action.changes_members:
                last = self.history.pop()
                self.history += [last._replace(end=time), last.change(step, time)]

    def find_members(self, time: float) -> Members:
        """Return the members after the steps up to some time."""
        return next(members for members in self.history if time < members.end)

    def list_faults(self, host: str, component: str) -> list[Fault]:
        """Return when a process does not run because its machine is new, or because it is a removed member."""
        if component == ETCD:
            return [
                Fault(Manner.RESET, (host,), ETCD if left >= 0 else None, left, started)
                for left, started, _ in self._list_joins(host)
            ]
        if host in self.created:
            return [Fault(Manner.RESET, (host,), None, PAST_S, self._find_start(host, component))]
        return []

    def list_idle(self, host: str) -> list[Period]:
        """Return when a machine has no voter that has caught up. A learner serves neither writes nor linearizable reads."""
        return [Period(left, ready) for left, _, ready in self._list_joins(host)]

    def _list_joins(self, host: str) -> Iterator[tuple[float, float, float]]:
        """Yield each time from which a machine has no member, with those at which the next one starts and serves."""
        left = PAST_S if host in self.created else None
        started = ready = inf
        added = None
        runs = False
        for time, step in self._own.get(host, ()):
            if step.action is Action.REMOVE_MEMBER:
                if left is not None:
                    yield left, min(started, time), min(ready, time)
                left = time
                started = ready = inf
                added = None
                runs = False
            elif step.action.adds_member:
                added = step.action
            elif step.action is Action.PROMOTE:
                ready = time
            elif step.starts(ETCD):
                runs = True
            if added and runs and started == inf:
                started = time
                if added is Action.ADD_VOTER:
                    ready = time + self._join_s
        if left is not None:
            yield left, started, ready

    def _find_start(self, host: str, component: str) -> float:
        return next((time for time, step in self._own[host] if step.starts(component)), inf)

    def list_detached(self, host: str) -> list[Period]:
        """Return when an API server is no backend of the balancers. Without a step for that, a new one is from its start."""
        steps = [(time, step.action) for time, step in self._own.get(host, ()) if step.action.changes_backends]
        cause = "no working API server is a backend of the endpoint"
        periods = []
        if steps and steps[0][1] is Action.ADD_BACKEND:
            periods.append(Period(PAST_S, steps[0][0], cause))
        elif host in self.created:
            periods.append(Period(PAST_S, self._find_start(host, API_SERVER), cause))
        for number, (time, action) in enumerate(steps):
            if action is Action.REMOVE_BACKEND:
                end = next((later for later, own in steps[number:] if own is Action.ADD_BACKEND), inf)
                periods.append(Period(time, end, cause))
        return periods
