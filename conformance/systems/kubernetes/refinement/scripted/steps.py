"""Connects a refinement mapping to scripts, the system `scripted`.

An explored state of a script is just a choice of faults, and a position in the execution with these faults. So
`build_script_mapping` runs one mapping (see ../abstraction.py) along each execution, from the empty store to its end, caches
the mapped steps, and looks up each explored transition by its position.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import cache
from itertools import zip_longest

from kubeproof.conformance.explore.system import Event, Model, Transition
from kubeproof.conformance.explore.system import Step as Taken
from kubeproof.conformance.refinement.judge import Abstract
from kubeproof.conformance.refinement.maps import First, OtherSystems, Reading, RefinementMap
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import (
    STUTTER,
    Abstraction,
    freeze,
    intern_state,
    intern_step,
)
from kubeproof.conformance.systems.kubernetes.scripted.execution import CAUGHT_UP, ERROR, PAUSE, RETRIES_S, Fault, Step
from kubeproof.conformance.systems.kubernetes.scripted.model import Executions, Position
from kubeproof.conformance.systems.kubernetes.scripted.script import Script


def build_script_mapping(
    mapping_class: type[Abstraction],
    list_unsupported: Callable[[Script], list[str]] = lambda _: [],
    *,
    follows_pauses: bool = False,
) -> RefinementMap:
    """Return the RefinementMap for a mapping class.

    Its instances know in advance the writes of the execution without faults. `list_unsupported` names what it does not
    cover, and writes do not reveal.
    """

    def leaves_out(model: Model) -> list[str]:
        if not isinstance(model.system, Executions):
            return [OtherSystems.than("scripted")]
        if PAUSE in model.system.kinds and not follows_pauses:
            return ["paused leaders"]
        return list_unsupported(model.system.script) or mapping_class(_list_faultless_writes(model.system)).list_uncovered()

    def read(model: Model, taken: Iterable[Transition]) -> Reading:
        executions = model.system
        assert isinstance(executions, Executions)
        setup = executions.setup.steps
        writes = _list_faultless_writes(executions)

        @cache
        def follow(faults: tuple[Fault, ...]) -> list[Abstract]:
            return [*translate_steps(mapping_class(writes), [*setup, *executions.execute(faults)])]

        def translate(step: Transition) -> Abstract:
            after = step[3].state
            assert isinstance(after, Position)
            return follow(after.faults)[len(setup) + after.steps - 1]

        # The setup is not explored, so its steps get the positions up to 0.
        positions = range(1 - len(setup), 1)
        setup_transitions = [(0, Position(steps=steps - 1), Event("set up"), Taken(Position(steps=steps))) for steps in positions]
        start = mapping_class(writes)
        first = First(intern_state(freeze(start.compute_state())), frozenset())
        return Reading(start.build_world(), [first], [*taken], translate, setup_transitions, progress=mapping_class.progress)

    return RefinementMap(mapping_class.specification, leaves_out, read)


def _list_faultless_writes(executions: Executions) -> list[Write]:
    return [step.what for step in (*executions.setup.steps, *executions.execute(())) if isinstance(step.what, Write)]


def translate_steps(abstraction: Abstraction, steps: Sequence[Step]) -> Iterator[Abstract]:
    """Yield each step of an execution in the terms of the specification."""
    for step, following in zip_longest(steps, steps[1:]):
        writes = [step.what] if isinstance(step.what, Write) else []
        is_foreign = writes and not abstraction.select(writes)
        if is_foreign or _precedes_work(step, following):
            yield intern_step(STUTTER)
        else:
            yield abstraction.localize(abstraction.take(writes, step))


def _precedes_work(step: Step, following: Step | None) -> bool:
    """Whether the informers catch up while a work queue is not yet empty, as happens after a move of a walk."""
    if step.name != CAUGHT_UP or following is None or following.time >= step.time + RETRIES_S:
        return False
    return following.what.actor != "user" if isinstance(following.what, Write) else following.name == ERROR
