"""Checks each execution of a shipped script against a design, for `kubeproof explore SCRIPT --refines DESIGN.py`.

The steps of an execution have only its writes. A design is also about live reads and refused requests, so each execution is
repeated here with all the requests of the design's controller.
"""

from bisect import bisect_left
from collections import deque
from collections.abc import Collection, Iterator, Sequence
from typing import Any, NamedTuple

from kubeproof.conformance.designs.checker.causes import is_hazard
from kubeproof.conformance.designs.checker.checker import DesignChecker
from kubeproof.conformance.designs.checker.exchanges import Served, read_run
from kubeproof.conformance.designs.checker.run import CaughtUp, Rest, Sender
from kubeproof.conformance.designs.checker.tally import Tally, Violation
from kubeproof.conformance.designs.exploration.controllers import find_controllers
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.objects.writes import Write, identify_actor
from kubeproof.conformance.systems.kubernetes.rules.rule import CONVERGED
from kubeproof.conformance.systems.kubernetes.scripted.execution import (
    CAUGHT_UP,
    CRASH,
    ERROR,
    LAG,
    LATE_CALL,
    PAUSE,
    RACE,
    SLOW_CALL,
    Execution,
    Fault,
)
from kubeproof.conformance.systems.kubernetes.scripted.model import Executions, Position
from kubeproof.conformance.systems.kubernetes.scripted.script import Script
from kubeproof.conformance.systems.kubernetes.scripted.watches import DELAY, DISCONNECT, EXPIRE
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.cloud import Cloud
from kubeproof.models.typed_store.decisions import FaultClass

_CLASSES = {
    **dict.fromkeys((DELAY, DISCONNECT, EXPIRE, LAG, RACE, SLOW_CALL), (FaultClass.STALE_CACHE,)),
    CRASH: (FaultClass.RESTART,),
    ERROR: (FaultClass.ERROR,),
    LATE_CALL: (FaultClass.ERROR, FaultClass.STALE_CACHE),
    PAUSE: (FaultClass.RESTART, FaultClass.STALE_CACHE),
}
"""By the name of a step. A script may also have a fault by itself, such as a delayed watch."""


class Departure(NamedTuple):
    """A violation, with the state of the script's model in which it has first occurred."""

    violation: Violation
    position: Position
    needs_fault: bool
    is_hazard: bool
    """Whether the design declares it for one of the faults that have preceded it."""


class _Entry(NamedTuple):
    """What the checker is told, and the number of steps of the execution up to it."""

    what: Served | CaughtUp | Rest
    steps: int


class _Observed(Execution):
    """An execution that keeps what a design is about. `entries` start with those of its setup."""

    def __init__(
        self, checker: DesignChecker, script: Script, setup: _Observed | None, kinds: Collection[str], faults: Sequence[Fault]
    ) -> None:
        self.entries: list[_Entry] = [entry._replace(steps=0) for entry in setup.entries] if setup else []
        self._operators = {controller.name for controller in find_controllers(checker.file)}
        self._resources = {name.partition(".")[0]: name for name in checker.mapping.by_resource}
        self._has_faults = bool(faults)
        # A goal may be the work of any controller with that account.
        self._checks_goals = count_running(checker, script) >= len(find_controllers(checker.file))
        super().__init__(script, setup, kinds, faults)

    def _note(self, what: Served | CaughtUp | Rest) -> None:
        self.entries.append(_Entry(what, len(self.steps)))

    def _send(self, process: str, request: Request) -> Response:
        start = len(self.entries)
        response = super()._send(process, request)
        actor = identify_actor(request.headers.get("user-agent", ""))
        has_written = any(isinstance(what, Served) and what.request is request for what, _ in self.entries[start:])
        if actor in self._operators and "watch" not in request.query and not has_written:
            self._note(Served(Sender(actor, is_operator=True), request, response, ()))
        return response

    def _send_as_user(self, request: Request, *, is_forbidden: bool) -> None:
        super()._send_as_user(request, is_forbidden=is_forbidden)
        # The execution's own step for this comes only after the reaction, which a stale cache would then excuse.
        if not (self._has_faults or self._faulty or self._delay.kinds):
            self._note(CaughtUp())

    def _record_step(self, name: str, what: Write | str, *more: Any, **named: Any) -> None:
        try:
            super()._record_step(name, what, *more, **named)
        finally:
            if isinstance(what, Write) and what.kind in self._resources:
                sender = Sender(what.actor, is_operator=what.actor in self._operators)
                self._note(
                    Served(sender, what.request, Response(200, what.value), [(self._resources[what.kind], what.old, what.new)])
                )
            elif name == CAUGHT_UP:
                self._note(CaughtUp())
            elif name == CONVERGED and self._checks_goals:
                self._note(Rest(0))


def count_running(checker: DesignChecker, script: Script) -> int:
    """Return how many of the controllers with the design's service account a script runs."""
    names = {controller.name for controller in find_controllers(checker.file)}
    of_cloud = script.cloud_controllers(Cloud()) if script.cloud_controllers else ()
    return sum(controller.name in names for controller in (*script.controllers, *of_cloud))


def check_executions(checker: DesignChecker, executions: Executions, limits: Limits) -> tuple[Tally, list[Departure]]:
    """Return the sum of all executions, and a departure for each violated property. Raises InvalidInput and LimitReached."""
    total = Tally()
    found: dict[str, Departure] = {}
    for faults, execution in _list_runs(checker, executions):
        limits.check()
        entries = execution.entries
        tally = _check(checker, entries)
        total.add(tally)
        total.first_undecided = tally.first_undecided | total.first_undecided
        for violation in tally.violations:
            needs_fault = _needs_fault(violation, checker, faults)
            known = found.get(violation.property)
            if known and not known.is_hazard and known.needs_fault <= needs_fault:
                continue
            steps = _locate(violation, checker, entries)
            classes = [each for step in execution.steps[:steps] for each in _CLASSES.get(step.name, ())]
            departure = Departure(violation, Position(faults, steps), needs_fault, is_hazard(checker.design, violation, classes))
            if not (known and departure.is_hazard):
                found[violation.property] = departure
    return total, [*found.values()]


def _list_runs(checker: DesignChecker, executions: Executions) -> Iterator[tuple[tuple[Fault, ...], _Observed]]:
    """Yield the executions with fewer faults first."""
    setup = _Observed(checker, executions.script, None, (), ())
    queue: deque[tuple[Fault, ...]] = deque([()])
    while queue:
        faults = queue.popleft()
        execution = _Observed(checker, executions.script, setup, executions.kinds, faults)
        if len(faults) < executions.faults_max:
            queue += [(*faults, fault) for offered in execution.offers.values() for fault in offered]
        yield faults, execution


def _check(checker: DesignChecker, entries: Sequence[_Entry]) -> Tally:
    return checker.check(*read_run((entry.what for entry in entries), checker.mapping))


def _needs_fault(violation: Violation, checker: DesignChecker, faults: Sequence[Fault]) -> bool:
    """A script may also delay a watch by itself. Only a goal can be missed without a write on outdated knowledge."""
    return violation.stale_write is not None or (bool(faults) and violation.property in checker.design.goals)


def _locate(violation: Violation, checker: DesignChecker, entries: Sequence[_Entry]) -> int:
    """Return the least number of steps that have a violation."""

    def has_occurred(position: int) -> bool:
        violations = _check(checker, entries[: position + 1]).violations
        return any((each.property, each.place) == (violation.property, violation.place) for each in violations)

    return entries[bisect_left(range(len(entries) - 1), True, key=has_occurred)].steps
