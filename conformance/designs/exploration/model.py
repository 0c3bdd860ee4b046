"""Builds the model that `kubeproof explore DESIGN.py` searches, with a property for each claim of the design."""

from functools import partial

from kubeproof.conformance.designs.checker.checker import DesignChecker
from kubeproof.conformance.designs.exploration.narration import describe, narrate
from kubeproof.conformance.designs.exploration.samples import Samples
from kubeproof.conformance.designs.exploration.system import FAULT, Bounds, DesignedSystem, State
from kubeproof.conformance.explore.system import Model, Property
from kubeproof.conformance.systems.kubernetes.in_process.driver import QUIESCENT
from kubeproof.conformance.validation.explanation.rejection import FOLLOWS
from kubeproof.impl.release import DEFAULT_RELEASE, Release

LEAST_BOUNDS = Bounds(steps=3, waits=1, faults=1)
"""Where the default search starts. deepening.py raises them."""


def build_model(
    checker: DesignChecker,
    samples: Samples,
    *,
    steps: int = LEAST_BOUNDS.steps,
    waits: int = LEAST_BOUNDS.waits,
    faults: int = LEAST_BOUNDS.faults,
    release: Release = DEFAULT_RELEASE,
) -> Model:
    """Return the model with at most so many `steps` of users and faults together, `waits` for a timer, and `faults`.

    Raises InvalidInput.
    """
    return make_model(DesignedSystem(checker, samples, Bounds(steps, waits, faults), release))


def make_model(system: DesignedSystem) -> Model:
    """Return the model of a system. A declared hazard is observable after a fault that it names, and else an invariant."""
    design = system.checker.design
    sentences = {FOLLOWS: f"A decision of the design {design.name} allows each write of {system.actor}."}
    sentences |= {name: claim.sentence or f"{name} holds." for name, claim in (design.properties | design.goals).items()}
    always = [Property(name, sentence, partial(_holds_or_is_excused, system, name)) for name, sentence in sentences.items()]
    # A step that never ends is costly, so the search stops at the first one. All other properties get their own verdict.
    idleness = Property(QUIESCENT, f"{system.actor} runs out of work when nothing changes.", partial(holds, system, QUIESCENT))
    return Model(
        system,
        ("cluster",),
        messages_max=0,
        budgets={FAULT: None},
        always=(*always, idleness),
        observable=tuple([Property(name, hazard.cause, partial(holds, system, name)) for name, hazard in design.hazards.items()]),
        preventions={name: hazard.advice for name, hazard in design.hazards.items()},
        independent=tuple(sentences),
        describe=describe,
        narrate=partial(narrate, system),
        bounds=system.bounds._asdict(),
        faults=(FAULT,),
        is_whole=True,
    )


def holds(system: DesignedSystem, name: str, state: State) -> bool:
    """Return whether the path to a state has not violated a property, or whether that state does not miss a goal."""
    if name == QUIESCENT:
        return not state.unrest
    if name in system.checker.design.goals:
        return not system.misses_goal(state, name)
    return not system.histories.violates(state.history, name, has_fault=state.used.faults > 0)


def _holds_or_is_excused(system: DesignedSystem, name: str, state: State) -> bool:
    return name in state.excused or holds(system, name, state)
