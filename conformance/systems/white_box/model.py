"""Presents the monitored random tests of this package as a model, so that `kubeproof explore` can run and report them.

The state space is a tree with one branch for each seed. An execution that violates no rule is a single transition. One that
violates a rule has a transition for each of its steps, which the counterexample then lists. Each rule becomes an invariant, and
also a witness that requires it to have been checked at least once.
"""

from collections.abc import Callable, Iterator, Sequence
from typing import Any, NamedTuple

from kubeproof.conformance.explore.system import Action, EndStep, Event, Message, Model, Narrated, Property, Step
from kubeproof.conformance.run.process.collector import pause_collector
from kubeproof.conformance.systems.white_box.election import candidates, electors
from kubeproof.conformance.systems.white_box.etcd import cluster, extremes, server, store, transactions
from kubeproof.conformance.systems.white_box.monitor import Monitor, Rule, Violated
from kubeproof.impl.sim.streams import Stream

SEEDS = "seeds"
STEPS = "steps"


class Subject(NamedTuple):
    """A system under test. `start` sets up an execution, and returns the function that takes one random step."""

    start: Callable[[Monitor, Stream], Callable[[], None]]
    rules: Sequence[Rule]
    situations: Sequence[Rule]


SUBJECTS = {
    "etcd-cluster": Subject(lambda *given: cluster.Cluster(*given).step, cluster.RULES, cluster.SITUATIONS),
    "etcd-parallel-syncs": Subject(lambda *given: cluster.Cluster(*given, syncs_in_parallel=True).step, cluster.RULES, ()),
    "etcd-server": Subject(lambda *given: server.Server(*given).step, server.RULES, server.SITUATIONS),
    "etcd-extremes": Subject(lambda *given: extremes.ExtremeServer(*given).step, extremes.RULES, extremes.SITUATIONS),
    "etcd-store": Subject(lambda *given: store.Store(*given).step, store.RULES, store.SITUATIONS),
    "etcd-transactions": Subject(lambda *given: transactions.Transactions(*given).step, transactions.RULES, ()),
    "electors": Subject(lambda *given: electors.Electors(*given).step, electors.RULES, electors.SITUATIONS),
    "candidates": Subject(lambda *given: candidates.Candidates(*given).step, candidates.RULES, candidates.SITUATIONS),
}


class Position(NamedTuple):
    """A point in the execution of a seed, with what the last transition has done, reached and violated."""

    seed: int = 0
    transitions: int = 0
    last: Narrated = Narrated("environment", "no seed is chosen yet")
    reached: frozenset[str] = frozenset()
    violated: str = ""


class Move(NamedTuple):
    """A transition (explore/whole.py)."""

    name: str
    after: Position
    costs: None = None
    beyond: str | None = None


class Executions:
    """The system that the explorer sees. It has a single component, whose state is a `Position`."""

    def __init__(self, subject: Subject, seeds: int, steps: int) -> None:
        self._subject = subject
        self._seeds = seeds
        self._steps = steps
        self._paths: dict[int, list[Position]] = {}

    def initial(self) -> tuple[Position]:
        """Return the state before a seed is chosen."""
        return (Position(),)

    def list_moves(self, state: Position) -> list[Move]:
        """Return the seeds, or the next step of the chosen one. Seeds after the first violation are not executed.

        Further seeds and steps are moves beyond the bounds, so that each result says that it is about a sample.
        """
        if state.seed:
            following = self._get_path(state.seed)[state.transitions : state.transitions + 1]
            return [Move("step", after) for after in following] or [Move("step", state, beyond=STEPS)]
        moves = [Move("seed", state, beyond=SEEDS)]
        for seed in range(1, self._seeds + 1):
            moves.append(Move("seed", self._get_path(seed)[0]))
            if self._get_path(seed)[-1].violated:
                break
        return moves

    def events(self, _component: int, state: Any) -> Iterator[Event]:
        """Yield the event of each move."""
        return (Event(move.name, move.after.seed) for move in self.list_moves(state) if move.beyond is None)

    def step(self, _component: int, state: Any, event: Any) -> Step:
        """Take the next transition."""
        return Step(self._get_path(event.argument)[state.transitions])

    def receive(self, _component: int, _state: Any, _message: Message) -> None:
        """There are no messages."""

    def retake(self, path: Sequence[Any], end_step: EndStep) -> None:
        """Run the execution of the last step again. A counterexample ends where that does."""

        class Observed(Monitor):
            def step(self, *words: Any, **more: Any) -> None:
                end_step(False)  # A step is announced at its start.
                super().step(*words, **more)

        self._execute(path[-1][3].state.seed, Observed())
        end_step(False)

    def _get_path(self, seed: int) -> list[Position]:
        if seed not in self._paths:
            with pause_collector():
                self._paths[seed] = self._execute(seed, Monitor())
        return self._paths[seed]

    def _execute(self, seed: int, monitor: Monitor) -> list[Position]:
        monitor.step("environment", f"chooses seed {seed}")
        try:
            step = self._subject.start(monitor, Stream(seed, "monitored"))
            while len(monitor.steps) <= self._steps:
                step()
        except Violated as violation:
            *before, last = monitor.steps
            path = [Position(seed, number, narrated) for number, narrated in enumerate(before, 1)]
            last = last._replace(sentence=f"{last.sentence}: {violation}")
            return [*path, Position(seed, len(path) + 1, last, violated=violation.rule.id)]
        whole = Narrated("environment", f"seed {seed} keeps all rules for {self._steps} steps")
        return [Position(seed, 1, whole, frozenset(rule.id for rule in monitor.reached))]


def model(subject: str = "etcd-cluster", seeds: int = 1, steps: int = 1000) -> Model:
    """Build the model of a subject's executions for the seeds from 1 to `seeds`, each with this many `steps`."""
    chosen = SUBJECTS[subject]
    tested = [Rule(rule.id, f"A step could have violated {rule.id}.") for rule in chosen.rules]
    return Model(
        Executions(chosen, seeds, steps),
        (subject,),
        messages_max=0,
        always=tuple(map(_make_invariant, chosen.rules)),
        sometimes=(
            *(_make_witness(rule, f"{rule.id}_is_tested") for rule in tested),
            *(_make_witness(situation, situation.id) for situation in chosen.situations),
        ),
        describe=lambda state: str(state.last.sentence),
        narrate=_narrate,
        bounds={SEEDS: seeds, STEPS: steps},
        is_whole=True,
    )


def _make_invariant(rule: Rule) -> Property:
    return Property(rule.id, rule.sentence, lambda state: state.violated != rule.id)


def _make_witness(rule: Rule, name: str) -> Property:
    return Property(name, rule.sentence, lambda state: rule.id in state.reached)


def _narrate(path: Sequence[tuple[Any, Action]]) -> list[Narrated]:
    positions: list[Any] = [action.taken[0].step.state for _, action in path]
    return [position.last for position in positions]


vars(model)["sizes_max"] = dict.fromkeys((SEEDS, STEPS), 100_000)
vars(model)["choices"] = {"subject": tuple(SUBJECTS)}
