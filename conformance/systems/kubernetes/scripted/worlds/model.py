"""Presents a range of seeds as a model, so that `kubeproof explore` can run and report their worlds.

The state space is a tree with one branch for each seed. A world that violates no rule is a single transition, so the number of
states is the same in each release. One that violates a rule has a transition for each of its steps, which the counterexample then
lists. Refinement mappings get the steps of all worlds from `Worlds.list_steps`.
"""

from collections.abc import Iterator, Sequence
from functools import cached_property
from typing import Any, NamedTuple

from kubeproof.conformance.explore import system
from kubeproof.conformance.explore.system import Action, Event, Message, Model, Narrated
from kubeproof.conformance.run.process.collector import pause_collector
from kubeproof.conformance.systems.kubernetes.scripted.execution import Execution, Step
from kubeproof.conformance.systems.kubernetes.scripted.model import OF_EACH_SCRIPT, Move, make_coverage_goal, make_invariant
from kubeproof.conformance.systems.kubernetes.scripted.resyncs import add_resync_rule
from kubeproof.conformance.systems.kubernetes.scripted.retaking import retake_script
from kubeproof.conformance.systems.kubernetes.scripted.worlds import (
    api,
    cloud,
    nodes,
    ownership,
    readiness,
    scheduler,
    volumes,
    workloads,
)
from kubeproof.conformance.systems.kubernetes.scripted.worlds.drawing import Draw, Family
from kubeproof.impl.release import DEFAULT_RELEASE, Release

WORLDS = "worlds"
MODULES = scheduler, volumes, workloads, readiness, ownership, nodes, cloud, api
FAMILIES = {name: Family(add_resync_rule(script), draw) for module in MODULES for name, (script, draw) in module.FAMILIES.items()}


class Position(NamedTuple):
    """The state after some steps of the world of a seed, with the rules that they have kept and violated."""

    seed: int = 0
    steps: int = 0
    kept: frozenset[str] = frozenset()
    violated: frozenset[str] = frozenset()


class Worlds:
    """The system. Its one component is the whole cluster."""

    def __init__(self, family: Family, seeds: range) -> None:
        self.family = family
        self._seeds = seeds
        self._done: dict[int, list[Step]] = {}

    @cached_property
    def _setup(self) -> Execution:
        return Execution(self.family.script)

    def list_steps(self, seed: int) -> list[Step]:
        """Return the steps of a world, with those of its setup. It is run at the first call."""
        if seed not in self._done:
            script = self.family.script._replace(actions=self.family.draw(Draw(seed)))
            with pause_collector():
                self._done[seed] = [*self._setup.steps, *Execution(script, self._setup).steps]
        return self._done[seed]

    def initial(self) -> tuple[Position]:
        """Return the state before a seed is chosen."""
        return (Position(),)

    def list_moves(self, state: Position) -> list[Move]:
        """Return the worlds up to the first that violates a rule, or the next step of that one.

        Further seeds are a move beyond the bounds, so that each result says that it is about a sample.
        """
        if state.seed:
            return [Move("step", after) for after in self._follow(state)]
        moves = [Move("world", state, beyond=WORLDS)]
        for seed in self._seeds:
            steps = self.list_steps(seed)
            if steps[-1].violated:
                return [*moves, Move("world", Position(seed, len(self._setup.steps)))]
            moves.append(Move("world", Position(seed, len(steps), frozenset().union(*[step.kept for step in steps]))))
        return moves

    def _follow(self, state: Position) -> list[Position]:
        following = self.list_steps(state.seed)[state.steps : state.steps + 1]
        return [Position(state.seed, state.steps + 1, step.kept, step.violated) for step in following]

    def events(self, _component: int, state: Any) -> Iterator[Event]:
        """Yield the event of each move."""
        return (Event(move.name, move.after) for move in self.list_moves(state) if move.beyond is None)

    def step(self, _component: int, _state: Any, event: Any) -> system.Step:
        """Take a move."""
        return system.Step(event.argument)

    def receive(self, _component: int, _state: Any, _message: Message) -> None:
        """There are no messages."""

    def retake(self, path: Sequence[Any], end_step: system.EndStep) -> None:
        """Run the world of the last step again."""
        last = path[-1][3].state
        retake_script(self.family.script._replace(actions=self.family.draw(Draw(last.seed))), last.steps, end_step)

    def describe(self, state: Position) -> str:
        """Return the step that has led to a state, and its world."""
        if not state.seed:
            return "no seed is chosen yet"
        last = self.list_steps(state.seed)[state.steps - 1].sentence if state.steps else "the store is empty"
        return f"{last} ({name_world(state.seed)})"

    def narrate(self, path: Sequence[tuple[Any, Action]]) -> list[Narrated]:
        """Word each step of a path. The actor of a write is its sender."""
        positions: list[Any] = [action.taken[0].step.state for _, action in path]
        chosen = [Narrated("cluster", f"the objects and changes are drawn from the seed {each.seed}") for each in positions[:1]]
        return [*chosen, *map(self._narrate_step, positions[1:])]

    def _narrate_step(self, position: Position) -> Narrated:
        step = self.list_steps(position.seed)[position.steps - 1]
        actor = "cluster" if isinstance(step.what, str) else step.what.actor
        return Narrated(actor, step.sentence, name_world(position.seed) if step.violated else "")


def name_world(seed: int) -> str:
    """Say which world it is, and how to run it alone."""
    return f"in the world of seed {seed}, which `--set first={seed} --set worlds=1` repeats"


def model(family: str = "filters", first: int = 1, worlds: int = 100, release: Release = DEFAULT_RELEASE) -> Model:
    """Build the model of so many `worlds` of a family, whose seeds start at `first`.

    Together they must put each rule to the test. A single world need not, since it only repeats a failure.
    """
    script, draw = FAMILIES[family]
    system = Worlds(Family(script._replace(release=release), draw), range(first, first + worlds))
    rules = {rule.id: rule.sentence for rule in script.rules}
    return Model(
        system,
        ("cluster",),
        messages_max=0,
        always=tuple([make_invariant(id_, sentence) for id_, sentence in (rules | OF_EACH_SCRIPT).items()]),
        sometimes=tuple(map(make_coverage_goal, rules)) if worlds > 1 else (),
        describe=system.describe,
        narrate=system.narrate,
        bounds={WORLDS: worlds},
        is_whole=True,
        omits_interleavings=True,
    )


vars(model)["sizes_max"] = {"first": 999_999_999, WORLDS: 100_000}
vars(model)["choices"] = {"family": tuple(FAMILIES)}
