"""Reads and validates a counterexample of `kubeproof explore failover`, for `kubeproof replay --real`.

The trace has the initial objects and the API requests of each step. This module also runs its path through the model again, to
find which property it violates, and to fill in the requests that older traces lack. The requests will go to a real API server,
so they may write only to the few kinds that the model has.
"""

from collections.abc import Callable, Mapping, Sequence
from typing import Any, NamedTuple

import msgspec

from kubeproof.conformance.conform.real_replay.requests import RESOURCES, find_target
from kubeproof.conformance.conform.real_replay.shapes import is_complete
from kubeproof.conformance.explore import plain
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.ndjson import explain_validation_error, read_blocks
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.run import Event, RunReader
from kubeproof.conformance.scenarios import recorded
from kubeproof.conformance.scenarios.scenario import Scenario
from kubeproof.conformance.systems.coordinated_election.model import SYSTEM as ELECTION
from kubeproof.conformance.systems.kubernetes.failover_model.checks import conditions
from kubeproof.conformance.systems.kubernetes.failover_model.setup.given import Given
from kubeproof.conformance.systems.kubernetes.failover_model.setup.given_plane import GivenPlane
from kubeproof.conformance.systems.kubernetes.failover_model.states.roster import Action
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults
from kubeproof.conformance.systems.kubernetes.failover_model.wording.transcript import Request, Step
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.impl.client.requests import Object
from kubeproof.impl.control_plane.names import SCHEDULER

SYSTEM = "failover"


class RecordedStep(NamedTuple):
    """An event of the Run."""

    action: str
    actor: str
    sentence: str
    data: Step

    @property
    def writes(self) -> list[Request]:
        """The writes that have an effect or fail. A real component need not send the others."""
        sent = [request for request in self.data.requests if find_target(request.method, request.path)]
        writes = [request for request in sent if request.changed or request.code is None or request.code >= 400]
        # Whether a sync ends with an update of the status also depends on counts that a Run omits.
        ends_in_conflict = len(writes) > 1 and writes[-1].code == 409 and writes[-1].path.endswith("/status")
        return writes[:-1] if ends_in_conflict else writes


class Counterexample(NamedTuple):
    """The steps that violate a property, in a cluster whose etcd has so many `members`.

    If the property is an invariant of the user, `is_true` evaluates it on real objects. If it is a hazard of coordinated
    leader election, `elected` is the component, and a recipe takes the place of the steps.
    """

    violated: str
    steps: list[RecordedStep]
    members: int
    is_true: Callable[[Sequence[Object]], bool] | None = None
    elected: str = ""
    plane: GivenPlane = GivenPlane()


def read_counterexample(path: str, limits: Limits) -> Counterexample:
    """Read a Run. The model supplies the data that Runs of earlier releases lack. Raises InvalidInput."""
    run = RunReader[Event](path, Event, read_blocks(path, limits))
    if run.header.system not in (SYSTEM, ELECTION):
        raise InvalidInput(
            path, 1, f"system: expected {SYSTEM} or {ELECTION}, whose Runs --real can replay, got {run.header.system}"
        )
    try:
        scenario, numbers = recorded.read_header(run.header)
        model, way = recorded.restore(scenario, numbers, limits)
    except InvalidInput as error:
        raise InvalidInput(path, 1, str(error)) from error
    if run.header.system == ELECTION:
        hazard = plain.find_violated_invariant(model, way[-1][1]) if way else None
        if hazard is None:
            raise InvalidInput(
                path, 1, "options: expected a counterexample that ends in a hazard; search with --forbid HAZARD to save one"
            )
        return Counterexample(hazard.id, [], 1, elected=str(scenario.options.get("component", SCHEDULER)))
    narrated = recorded.narrate_path(model, way)
    if not narrated or not narrated[0].args:
        raise InvalidInput(path, 1, "options: expected a Run with requests; explore with a `workload`, and without `every_order`")
    steps = []
    for number, (line, event) in enumerate(run.numbered()):
        args: Mapping[str, Any] = event.args or {}
        if "requests" not in args:
            if number >= len(way) or (event.action, event.actor) != (way[number][0].name, narrated[number].actor):
                raise InvalidInput(path, line, "args.requests: expected the requests of a step that is not the one in `way`")
            args = {**args, **(narrated[number].args or {})}
        steps.append(
            RecordedStep(event.action, event.actor, str(args.get(recorded.SENTENCE, event.action)), _read_step(path, line, args))
        )
    if not steps or not steps[0].data.objects:
        raise InvalidInput(path, 2, "args.objects: expected a first step with the objects at the start")
    broken = plain.find_violated_invariant(model, way[-1][1])
    violated = broken.id if broken else next(iter(scenario.forbid), "")
    if violated == faults.OUTAGE and any(action.name == faults.STOP for action, _ in way):
        raise InvalidInput(path, 1, "expected an outage of etcd or of the last API server: a real replay has no address or zones")
    if violated == faults.OUTAGE and any(action.name == Action.BEGIN for action, _ in way):
        raise InvalidInput(path, 1, "expected an outage without maintenance: a real replay changes no members of etcd")
    plane = msgspec.convert(scenario.plane, GivenPlane)
    return Counterexample(violated, steps, _count_members(scenario, way), _compile_invariant(scenario, violated), plane=plane)


def _count_members(scenario: Scenario, way: recorded.Way) -> int:
    """Return the size of etcd for a replay. Only the loss of machines depends on it. One member is enough for everything else."""
    kinds = faults.read_faults(str(scenario.options.get("fault", faults.CRASH)))
    # A path that was taken by hand may have any kind of fault.
    loses_machines = faults.MACHINE in kinds or any(action.name == faults.MACHINE for action, _ in way)
    if loses_machines and any(action.name == faults.RESTORE for action, _ in way):
        return scenario.size["masters"]
    return 1


def _compile_invariant(scenario: Scenario, name: str) -> Callable[[Sequence[Object]], bool] | None:
    if name not in scenario.invariants:
        return None
    given = msgspec.convert(scenario.given, Given)
    invariants = conditions.Invariants({name: scenario.invariants[name]}, given)
    return lambda objects: invariants.holds_for_real(name, objects)


def _read_step(path: str, line: int, args: Mapping[str, Any]) -> Step:
    try:
        step = msgspec.convert(args, Step)
    except msgspec.ValidationError as error:
        raise InvalidInput(path, line, f"args: {explain_validation_error(str(error), Step)}") from error
    for request in (*step.requests, *step.in_flight):
        if request.method != "GET" and find_target(request.method, request.path) is None:
            problem = f"expected a write to a workload, a pod or a node, got {request.method} {request.path}"
            raise InvalidInput(path, line, f"args.requests: {problem}")
        if request.method == "POST" and not isinstance(fields.at(request.body, "metadata"), dict):
            raise InvalidInput(path, line, f"args.requests: expected a body with metadata for POST {request.path}")
    objects = [*step.objects, *(request.object for request in step.requests if request.object is not None)]
    if not all(map(is_complete, objects)):
        raise InvalidInput(path, line, f"args: expected whole objects with a name, a uid and a kind of {', '.join(RESOURCES)}")
    return step
