"""The changes to the order of a procedure that are tried as fixes, each with the sentence that tells users how to make it."""

from collections.abc import Iterator, Sequence
from itertools import accumulate, combinations, pairwise
from math import inf
from typing import NamedTuple

from kubeproof.conformance.outages.inputs.faults import Fault, Schedule, list_steps, plan_step
from kubeproof.conformance.outages.inputs.growth import add_machines, list_free_names
from kubeproof.conformance.outages.inputs.membership import Membership
from kubeproof.conformance.outages.inputs.plane import Plane
from kubeproof.conformance.outages.inputs.procedures import PAUSE_S, Procedure
from kubeproof.conformance.outages.inputs.records import ETCD, Health
from kubeproof.conformance.outages.inputs.steps import Action, Step
from kubeproof.impl.control_plane.cluster import API_SERVER

READY_S = 60.0
"""The wait for a new API server before the old one leaves."""
LEAVING = (Action.REMOVE_BACKEND, Action.MOVE_LEADER, Action.STOP)
JOINING = (Action.SET_VERSION, Action.ADD_LEARNER, Action.ADD_VOTER, Action.START, Action.PROMOTE, Action.ADD_BACKEND)


class _Line(NamedTuple):
    """An entry with the time since the one before it."""

    pause_s: float
    entry: Fault

    @property
    def action(self) -> Action | None:
        return self.entry.step.action if self.entry.step else None

    @property
    def host(self) -> str:
        return self.entry.step.host if self.entry.step else ""


_Revised = tuple[str, list[_Line]] | None


def list_revisions(plane: Plane, procedure: Procedure) -> Iterator[tuple[str, Procedure]]:
    """Yield other orders of a procedure, those with the fewest changes first."""
    plane = add_machines(plane, list_steps(procedure.entries))
    changes = [_remove_dead_first, _add_as_learner, _add_first, _stop_server_first, _keep_backend]
    if not all(entry.is_ordered for entry in procedure.entries):  # The order of a story is what it asks about.
        changes = [_add_as_learner]
    for chosen in (chosen for size in range(len(changes)) for chosen in combinations(changes, size + 1)):
        lines = _split(procedure.entries)
        sentences = []
        for change in chosen:
            if revised := change(plane, lines):
                sentences.append(revised[0])
                lines = revised[1]
        if len(sentences) == len(chosen):
            advice = " (maxSurge: 1)" if _add_first in chosen and procedure.name == "cluster-api-surge-0" else ""
            yield "; ".join(sentences) + advice, procedure._replace(entries=_join(lines))


def add_first(plane: Plane, procedure: Procedure) -> Procedure:
    """Return a procedure in which a new machine joins before the old one leaves."""
    revised = _add_first(add_machines(plane, list_steps(procedure.entries)), _split(procedure.entries))
    return procedure._replace(entries=_join(revised[1])) if revised else procedure


def _split(entries: Schedule) -> list[_Line]:
    return [_Line(entry.start - before.start, entry) for before, entry in pairwise((entries[0], *entries))]


def _join(lines: Sequence[_Line]) -> Schedule:
    times = accumulate((line.pause_s for line in lines[1:]), initial=0.0)
    return tuple(line.entry.delay(-line.entry.start).delay(time) for line, time in zip(lines, times, strict=True))


def _plan(step: Step, pause_s: float) -> _Line:
    return _Line(pause_s, plan_step(step, 0.0)._replace(is_ordered=True))


def _insert(lines: Sequence[_Line], position: int, added: Sequence[_Line], pause_s: float) -> list[_Line]:
    """Put some lines in the place of another, which follows them after a pause."""
    first = added[0]._replace(pause_s=lines[position].pause_s)
    return [*lines[:position], first, *added[1:], lines[position]._replace(pause_s=pause_s), *lines[position + 1 :]]


def _remove_dead_first(plane: Plane, lines: list[_Line]) -> _Revised:
    dead = [member.host for member in plane.list_processes(ETCD) if member.health is not Health.UP]
    for position, line in enumerate(lines):
        if line.entry.end == inf and not line.entry.manner.is_slow:
            dead += [host for host in plane.list_hosts(ETCD) if line.entry.hits(host, ETCD)]
        elif line.entry.step and line.action is Action.STOP and line.entry.step.component in (None, ETCD):
            dead.append(line.host)
        elif line.action in (Action.REMOVE_MEMBER, Action.START) and line.host in dead:
            dead = [host for host in dead if host != line.host]
        elif dead and line.action and line.action.changes_members:
            removed = {own.host for own in lines[:position] if own.action is Action.REMOVE_MEMBER}
            if dead := [host for host in dict.fromkeys(dead) if host not in removed]:
                later = [own for own in lines[position:] if own.action is not Action.REMOVE_MEMBER or own.host not in dead]
                removals = [_plan(Step(Action.REMOVE_MEMBER, host), PAUSE_S) for host in dead]
                revised = _insert([*lines[:position], *later], position, removals, PAUSE_S)
                return f"remove the dead member {' and '.join(dead)} first", revised
    return None


def _add_as_learner(plane: Plane, lines: list[_Line]) -> _Revised:
    revised = []
    waiting = set()
    for line in lines:
        step = line.entry.step
        if step and step.action is Action.ADD_VOTER:
            waiting.add(step.host)
            revised.append(_plan(step._replace(action=Action.ADD_LEARNER), line.pause_s))
            continue
        revised.append(line)
        if step and step.starts(ETCD) and step.host in waiting:
            waiting.remove(step.host)
            revised.append(_plan(Step(Action.PROMOTE, step.host), plane.durations.member_join))
    return None if revised == lines else ("add each member as a learner, and promote it once it has caught up", revised)


def _add_first(plane: Plane, lines: list[_Line]) -> _Revised:
    """Move each join that follows a removal before the first step on the machine that leaves."""
    names = list_free_names(plane)
    done: list[_Line] = []
    rest = lines
    while found := _find_late_join(rest):
        start, addition = found
        old = rest[start].host
        new = rest[addition].host
        while start and rest[start - 1].host == old and rest[start - 1].action in LEAVING:
            start -= 1
        end = addition
        while end < len(rest) and rest[end].host == new and rest[end].action in JOINING:
            end += 1
        preparing = [line for line in rest[start:addition] if line.host == new and line.action in (Action.CREATE, *JOINING)]
        leaving = [line for line in rest[start:addition] if line not in preparing]
        joining = [*preparing, *rest[addition:end]]
        if new == old:
            new = next(names)
            renamed = [_plan(line.entry.step._replace(host=new), line.pause_s) for line in joining if line.entry.step]
            joining = [_plan(Step(Action.CREATE, new, value=old), 0.0), *renamed]
        joining = [line._replace(pause_s=0.0) if line.action and line.action.adds_member else line for line in joining]
        done += [*rest[:start], *_insert(leaving, 0, joining, READY_S)]
        rest = rest[end:]
    return ("let a new machine join as a voter before the old member is removed", [*done, *rest]) if done else None


def _find_late_join(lines: Sequence[_Line]) -> tuple[int, int] | None:
    """Return the positions of the first removal of a member that has no successor yet, and of the addition of that."""
    surplus = 0
    removal = 0
    for position, line in enumerate(lines):
        if line.action is Action.REMOVE_MEMBER:
            surplus -= 1
            removal = position
        elif line.action and line.action.adds_member:
            if surplus < 0:
                return removal, position
            surplus += 1
    return None


def _stop_server_first(plane: Plane, lines: list[_Line]) -> _Revised:
    revised = lines
    for position, line in reversed([*enumerate(lines)]):
        server = plane.get(line.host, API_SERVER)
        if line.action is Action.REMOVE_MEMBER and server and server.is_local:
            revised = _insert(revised, position, [_plan(Step(Action.STOP, line.host, API_SERVER), 0.0)], 2 * PAUSE_S)
    return None if revised == lines else ("stop kube-apiserver on a machine before its member is removed", revised)


def _keep_backend(plane: Plane, lines: list[_Line]) -> _Revised:
    """Omit the last removal from a balancer that ends without backends."""
    entries = _join(lines)
    membership = Membership(plane, entries)
    is_empty = all(any(period.end == inf for period in membership.list_detached(host)) for host in plane.endpoint.backends)
    removals = [position for position, line in enumerate(lines) if line.action is Action.REMOVE_BACKEND]
    if not (is_empty and removals) or len(lines) == 1:
        return None
    last = removals[-1]
    return f"keep {lines[last].host} in the balancer", _split(entries[:last] + entries[last + 1 :])
