"""Takes the steps of maintenance on the processes of plane.py."""

from kubeproof.conformance.outages.inputs.faults import Fault, Schedule
from kubeproof.conformance.outages.inputs.plane import Plane
from kubeproof.conformance.outages.inputs.records import ETCD
from kubeproof.conformance.outages.inputs.steps import Action, Step
from kubeproof.conformance.outages.simulation.distributions import DistributionPlane
from kubeproof.conformance.outages.simulation.members import Administrator, ChangingMember
from kubeproof.conformance.outages.simulation.plane import Goal
from kubeproof.impl.control_plane.endpoint import Balancer
from kubeproof.impl.control_plane.machine import Machine

COMMIT_S = 0.1
"""A fault that follows a step at the same time waits so long, in which a healthy etcd applies that step."""


class MaintainedPlane(DistributionPlane):
    """A plane whose machines, members and backends change."""

    def __init__(self, plane: Plane, schedule: Schedule, goal: Goal, seed: int) -> None:
        super().__init__(plane, schedule, goal, seed)
        members = {host: member for host, member in self._members.items() if isinstance(member, ChangingMember)}
        self._administrator = Administrator(Machine(self._world, "administrator"), self._connections, members, self._complete)
        self._administrator.start()
        self._completions: list[float] = []
        """When each step has ended."""
        self._voters: tuple[int, ...] | None = None
        self._launched: set[str] = set()
        """The machines whose etcd has been started. It fails and restarts until it is added."""
        first = {step.host: step.action for step in reversed(self._steps) if step.action.changes_backends}
        self._awaited = self._created.intersection(self._servers)
        """The new machines whose API servers have not worked yet."""
        self._unlisted = {host for host in self._servers if first.get(host) is Action.ADD_BACKEND}
        self._update_backends()

    def _plan(self, fault: Fault) -> None:
        """Let an entry of the schedule happen at its time."""
        earlier = self._schedule[: self._schedule.index(fault)]
        if fault.step:
            self._at(fault.start, self._administrator.take, fault)
        elif any(other.step and other.step.action.changes_members and other.start == fault.start for other in earlier):
            self._at(fault.start + COMMIT_S, self._inject, fault)
        else:
            self._at(fault.start, self._inject, fault)

    def _complete(self, step: Step, is_accepted: bool) -> None:
        """Do what a step does outside etcd. A stop has a fault of its own in the schedule."""
        self._completions.append(self._now)
        if step.action is Action.START:
            for host, component in self._processes:
                if host == step.host and step.component in (None, component):
                    self._launch(host, component)
        elif step.action.adds_member and step.host in self._launched:
            self._launch(step.host, ETCD)
        elif step.action is Action.REMOVE_MEMBER and is_accepted:
            self._launched.discard(step.host)
        elif step.action is Action.ADD_BACKEND:
            self._unlisted.discard(step.host)
        elif step.action is Action.REMOVE_BACKEND and step.host in self._servers:
            self._unlisted.add(step.host)
        self._update_backends()

    def _note_late_changes(self) -> None:
        """Note when etcd applies a step that has had no response. Writes may succeed just before that, and none after."""
        running = [process.member.server for process in self._members.values() if process.member]
        if self._administrator.unanswered and running:
            voters = max(running, key=lambda server: server.applied_index).cluster.conf_state().voters
            if self._voters not in (None, voters):
                self._completions.append(self._now)
            self._voters = voters

    def _launch(self, host: str, component: str) -> None:
        process = self._processes[host, component]
        if isinstance(process, ChangingMember):
            self._launched.add(host)
            process.join()
        if isinstance(process, ChangingMember) or (host, component) in self._unstarted:
            self._unstarted.discard((host, component))
            self._start_after(0.0, host, component)

    def _update_backends(self) -> None:
        self._awaited = {host for host in self._awaited if self._servers[host].api is None}
        absent = {self._servers[host].name for host in self._awaited | self._unlisted}
        for balancer in self._list_configured():
            balancer.removed &= absent
            for server in sorted(absent - balancer.removed):
                balancer.remove(server)

    def _list_configured(self) -> list[Balancer]:
        """Return the endpoints that have a list of backends."""
        return [own for endpoint, own in self._balancers.items() if endpoint.is_balancing]
