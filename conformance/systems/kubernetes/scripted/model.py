"""Presents the executions of a script as a state space, so that the general explorer can search them.

Running components cannot be copied, but executions are deterministic. So a state is just a `Position`: a list of faults, and a
number of steps into the execution with these faults. Its successors are the next step, and each fault that could be injected
there. Each execution (execution.py) is run once, and cached. `model` is the entry point for `kubeproof explore`, and turns the
script's rules into properties.
"""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from functools import cached_property
from typing import Any, NamedTuple, cast

from kubeproof.conformance.explore import system
from kubeproof.conformance.explore.system import Action, Event, Message, Model, Narrated, Property
from kubeproof.conformance.run.process.collector import pause_collector
from kubeproof.conformance.run.settings.names import require_known
from kubeproof.conformance.systems.kubernetes.in_process.driver import QUIESCENT
from kubeproof.conformance.systems.kubernetes.rules.ownership import pods_leave_namespaces_first
from kubeproof.conformance.systems.kubernetes.rules.rule import Rule
from kubeproof.conformance.systems.kubernetes.scripted.execution import (
    CRASH,
    ERROR,
    LAG,
    LATE_CALL,
    PAUSE,
    RACE,
    SETUP,
    SLOW_CALL,
    Execution,
    Fault,
    Step,
)
from kubeproof.conformance.systems.kubernetes.scripted.harms import HARMS
from kubeproof.conformance.systems.kubernetes.scripted.retaking import retake_script
from kubeproof.conformance.systems.kubernetes.scripted.script import Script
from kubeproof.conformance.systems.kubernetes.scripted.scripts import SCRIPTS
from kubeproof.conformance.systems.kubernetes.scripted.watches import DELAY, DISCONNECT, EXPIRE
from kubeproof.impl.controllers import all_controllers
from kubeproof.impl.controllers import bugs as controller_bugs
from kubeproof.impl.release import DEFAULT_RELEASE, Release
from kubeproof.impl.scheduler import bugs as scheduler_bugs

FAULTS = "faults"
ONLY_A_FIX = "no setting of Kubernetes; --set fixed=true explores the components with a fix"
OF_EACH_SCRIPT = {
    QUIESCENT: "The processes run out of work when nothing changes.",
    SETUP: "The API server accepts each request that sets up a script.",
}
"""The properties that no script needs to list."""
BROKEN_BY_ERRORS = (pods_leave_namespaces_first.id,)
"""The rules that Kubernetes keeps only while no request fails."""


class Position(NamedTuple):
    """The state after some steps of the execution with these faults, with the rules that the last step kept and violated."""

    faults: tuple[Fault, ...] = ()
    steps: int = 0
    kept: frozenset[str] = frozenset()
    violated: frozenset[str] = frozenset()


class Move(NamedTuple):
    """A transition (explore/whole.py)."""

    name: str
    after: Any
    costs: None = None
    beyond: str | None = None


class Executions:
    """The system. Its one component is the whole cluster."""

    def __init__(self, script: Script, kinds: frozenset[str], faults_max: int) -> None:
        self.script = script
        self.kinds = kinds
        self.faults_max = faults_max
        self._done: dict[tuple[Fault, ...], tuple[list[Step], dict[int, list[Fault]]]] = {}
        self._narrated: dict[Position, Narrated] = {}

    @cached_property
    def setup(self) -> Execution:
        """The execution of the setup."""
        return Execution(self.script)

    def execute(self, faults: tuple[Fault, ...]) -> list[Step]:
        """Return the steps of the execution with these faults, which is run at the first call."""
        if faults not in self._done:
            with pause_collector():
                execution = Execution(self.script, self.setup, self.kinds, faults)
            self._done[faults] = execution.steps, execution.offers
        return self._done[faults][0]

    def initial(self) -> tuple[Position]:
        """Return the state after the setup."""
        return (Position(),)

    def events(self, _component: int, state: Any) -> Iterator[Event]:
        """Yield the next step of the execution, and the faults that may come in its place."""
        steps = self.execute(state.faults)
        if state.steps < len(steps):
            yield Event(steps[state.steps].name)
        _, offers = self._done[state.faults]
        for fault in offers.get(state.steps, ()):
            yield Event(fault.name, fault)

    def step(self, _component: int, state: Any, event: Event) -> system.Step:
        """Take the next step, or a fault."""
        fault = cast(Fault | None, event.argument)
        faults = (*state.faults, fault) if fault else state.faults
        if fault and len(faults) > self.faults_max:
            return system.Step(state, beyond=FAULTS)
        step = self.execute(faults)[state.steps]
        return system.Step(Position(faults, state.steps + 1, step.kept, step.violated))

    def list_moves(self, state: Position) -> list[Move]:
        """Return the events of a state with their steps."""
        steps = [(event.name, self.step(0, state, event)) for event in self.events(0, state)]
        return [Move(name, step.state, beyond=step.beyond) for name, step in steps]

    def receive(self, _component: int, _state: Any, _message: Message) -> None:
        """There are no messages."""

    def retake(self, path: Sequence[Any], end_step: system.EndStep) -> None:
        """Run the execution of the last step again."""
        last = path[-1][3].state if path else Position()
        retake_script(self.script, len(self.setup.steps) + last.steps, end_step, self.kinds, last.faults)

    def describe(self, state: Position) -> str:
        """Return the step that has led to a state. The states of the setup have negative numbers."""
        if state.steps < 0:
            return next((step.sentence for step in self.setup.steps[: state.steps][-1:]), "the store is empty")
        return self._narrate_step(state).sentence if state.steps else "the setup is done"

    def narrate(self, path: Sequence[tuple[Any, Action]]) -> list[Narrated]:
        """Word each step of a path. The actor of a write is its sender."""
        positions: list[Any] = [action.taken[0].step.state for _, action in path]
        return [self._narrate_step(position) for position in positions]

    def _narrate_step(self, position: Position) -> Narrated:
        """Word the step that has led to a state. Each part of a result asks for it, and comparing objects is costly."""
        if position not in self._narrated:
            step = self.execute(position.faults)[position.steps - 1]
            self._narrated[position] = Narrated("cluster" if isinstance(step.what, str) else step.what.actor, step.sentence)
        return self._narrated[position]


def model(
    script: str = "replica-set",
    faults: int = 1,
    *,
    races: bool = False,
    delays: bool = False,
    lags: bool = False,
    breaks: bool = False,
    crashes: bool = False,
    errors: bool = False,
    slow_calls: bool = False,
    late_calls: bool = False,
    paused_calls: bool = False,
    fixed: bool = False,
    bugs: Sequence[str] = (),
    release: Release = DEFAULT_RELEASE,
    leaves_out: Collection[str] = (),
) -> Model:
    """Build the model of a script. An execution has at most that many `faults`, of the kinds that are enabled.

    A script with hazards can be `fixed`: its processes are then better than the release, and must avoid the hazards. `bugs` are
    injected into its scheduler and its controllers. The properties in `leaves_out` are not checked.
    """
    released = SCRIPTS[script]()
    explored = (released.fixed or released) if fixed else released
    explored = _inject_bugs(explored, bugs)._replace(release=release)
    if lags:
        explored = _declare_hazards(explored, {rule.id for rule in explored.hazards_of_lags})
    chosen = {RACE: races, DELAY: delays, EXPIRE: breaks, DISCONNECT: breaks, CRASH: crashes, ERROR: errors}
    chosen |= {LAG: lags, SLOW_CALL: slow_calls, LATE_CALL: late_calls, PAUSE: paused_calls}
    kinds = frozenset([kind for kind, is_on in chosen.items() if is_on])
    executions = Executions(_declare_hazards(explored, BROKEN_BY_ERRORS) if errors else explored, kinds, faults)
    rules = {rule.id: rule.sentence for rule in executions.script.rules}
    prevention = explored.prevention or (ONLY_A_FIX if explored.fixed else "")
    always = [make_invariant(id_, sentence) for id_, sentence in (rules | OF_EACH_SCRIPT).items()]
    sometimes = [*map(make_coverage_goal, rules)]
    require_known("leaves_out", leaves_out, [each.id for each in (*always, *sometimes)])
    return Model(
        executions,
        ("cluster",),
        messages_max=0,
        always=tuple([each for each in always if each.id not in leaves_out]),
        sometimes=tuple([each for each in sometimes if each.id not in leaves_out]),
        observable=tuple([_make_hazard(rule) for rule in executions.script.hazards]),
        preventions={rule.id: prevention for rule in explored.hazards if prevention},
        describe=executions.describe,
        narrate=executions.narrate,
        bounds={FAULTS: faults},
        faults=tuple(chosen),
        is_whole=not kinds,  # The compiled search would spend a round on each step of the only execution.
        omits_interleavings=True,
    )


def _inject_bugs(script: Script, bugs: Sequence[str]) -> Script:
    """Return the script with these bugs. A bug of a controller replaces all controllers by released ones that have it."""
    require_known("bugs", bugs, (*scheduler_bugs.KNOWN_BUGS, *controller_bugs.KNOWN_BUGS))
    if switches := {name: True for name in bugs if name in controller_bugs.KNOWN_BUGS}:
        faulty = {each.name: each for each in all_controllers(bugs=replace(controller_bugs.AS_RELEASED, **switches))}
        script = script._replace(controllers=[faulty.get(each.name, each) for each in script.controllers])
    switches = {name: True for name in bugs if name in scheduler_bugs.KNOWN_BUGS}
    return script._replace(scheduler_bugs=replace(script.scheduler_bugs, **switches))


def _declare_hazards(script: Script, broken: Collection[str]) -> Script:
    rules = [rule for rule in script.rules if rule.id not in broken]
    hazards = [rule for rule in script.rules if rule.id in broken]
    return script._replace(rules=rules, hazards=[*script.hazards, *hazards])


def make_invariant(id_: str, sentence: str) -> Property:
    """Return the property that no step violates a rule."""
    return Property(id_, sentence, lambda state: id_ not in state.violated)


def _make_hazard(rule: Rule) -> Property:
    return Property(rule.id, HARMS[rule.id], lambda state: rule.id not in state.violated)


def make_coverage_goal(id_: str) -> Property:
    """Return the witness that some step puts a rule to the test."""
    return Property(f"{id_}_is_tested", f"A step could have violated {id_}.", lambda state: id_ in state.kept)


vars(model)["choices"] = {"script": tuple(SCRIPTS)}
