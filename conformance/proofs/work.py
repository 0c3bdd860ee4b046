"""Distributes the solver's work for `kubeproof prove` over worker processes, and resumes it after an interruption.

There are two kinds of independent task. An obligation is one query of a proof. A control checks that the proof is not vacuous,
since a specification in which nothing can happen satisfies every invariant: each action must be possible, the assumptions of
liveness must be satisfiable, and each declared example run (a witness) must exist. prove.py turns the outcomes into results.
"""

import time
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import chain, groupby, islice
from math import isqrt
from typing import Any, NamedTuple

import z3

from kubeproof.conformance.proofs.chain import find_link
from kubeproof.conformance.proofs.custom_file import import_specification, is_file_name
from kubeproof.conformance.proofs.limits import apply_limits
from kubeproof.conformance.proofs.releases import DEFAULT_RELEASES, Releases
from kubeproof.conformance.run.disk.unfinished import Unfinished, hash_program
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.collector import throttle_collector
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.workers.executor import Executor, InProcess
from kubeproof.conformance.workers.interruptions import INTERRUPTIONS, make_gap
from kubeproof.models import catalogue
from kubeproof.models.logic.hints import Hints
from kubeproof.models.logic.lassos import find_lasso
from kubeproof.models.logic.prover import Opinion, Outcome, Prover, Task
from kubeproof.models.logic.satisfiable import empty_parts, run
from kubeproof.models.logic.specification import Specification
from kubeproof.models.logic.vacuity import list_impossible, list_without_run
from kubeproof.models.logic.z3_terms import use_new_context

WITNESS_S = 60.0
BATCHES = 200
"""The obligations of a large proof are divided into about so many messages to workers."""
SOLVER = f"z3 {z3.get_version_string()}"
PROVER = ("models/logic", "conformance/proofs", "conformance/run", "conformance/workers")
"""The folders with the code that turns a specification into results."""
NO_OUTCOME = Gap(GapKind.FAILED_WORK, "it was not checked")


Progress = Callable[[int, int], None]
"""Called with the number of tasks done and of all tasks."""


def ignore_progress(done: int, total: int) -> None:
    """Show no progress."""


class Control(NamedTuple):
    """A check that a specification is not vacuous: a witness by its name, or one of CONTROLS."""

    spec: str
    name: str
    is_witness: bool = False


EVERY_ACTION = "every_action_can_happen"
ASSUMPTIONS = "assumptions_can_hold"
UPPER_WITNESSES = "witnesses_run_through_it"
CONTROLS = {
    UPPER_WITNESSES: "Each example run of the upper specification is possible with the steps of the lower one.",
    EVERY_ACTION: "Every action can happen where all invariants hold.",
    ASSUMPTIONS: "Some run meets the assumptions of each theorem and waits for its goal, and each helpful action can happen.",
}


class ControlOutcome(NamedTuple):
    """The outcome of a control."""

    control: Control
    wrong: str | None
    """Why the control has not passed, or None if it has."""
    unknown: bool
    """Whether the reason is a limit."""
    seconds: float


@dataclass(frozen=True, slots=True)
class ProofOptions:
    """The options of a proof."""

    executor: Executor = field(default_factory=InProcess)
    hints: Mapping[str, Hints] = field(default_factory=dict)
    """The hypotheses that earlier proofs have used, by specification. They affect only the speed."""
    update_hints: bool = False
    """Whether to record new hints."""
    opinion: Opinion | None = None
    """A second solver, which checks each obligation again."""
    progress: Progress = ignore_progress
    resumes: bool = False
    """Whether to reuse what the same proof had finished when it was interrupted. The specifications must be those that ship,
    since only their files are in the key of the cache.
    """
    keeps: bool = False
    """Whether to reuse and keep finished proofs (kept.py). This, too, is only for the specifications that ship."""
    has_all_controls: bool = True
    """If false, only the controls run on which the verdict of a property depends."""
    releases: Releases = DEFAULT_RELEASES
    """What these have fixed is reported as met. No obligation depends on them."""
    forbidden: Sequence[str] = ()
    """The hazards of designs that count as violations."""
    advises_on_hazards: bool = True
    """Whether a remedy is also sought for each declared hazard of a design. No verdict depends on a remedy."""
    isolates: bool = False
    """Whether each batch of tasks has a new context of Z3, so that no outcome depends on what its worker has done before."""
    effort: int = 1
    """The factor for the budgets of the long searches in a user's specification."""
    on_interruption: Callable[[Exception], None] = field(default=lambda _: None)
    """Called with the limit or the loss of a worker that has left obligations or controls without an outcome."""


def load_specification(name: str) -> Specification:
    """Return the shipped specification of this name, or that of FILE.py[:NAME]. Raises InvalidInput."""
    if is_file_name(name):
        with import_specification(name) as file:
            return file.spec
    if name not in (*catalogue.NAMES, *catalogue.LINKS):
        raise InvalidInput(name, None, f"no such specification; expected FILE.py or one of {', '.join(catalogue.NAMES)}")
    return catalogue.load(name)


def run_proof_tasks(
    specs: Mapping[str, Specification], tasks: Sequence[Task | Control], how: ProofOptions, limits: Limits
) -> tuple[list[Outcome | ControlOutcome], Gap]:
    """Return the outcomes of the tasks, and the reason why others have none: a limit, or a worker that was killed."""
    specs = LoadedSpecifications(specs)

    def make_work() -> Callable[[Task | Control], Outcome | ControlOutcome]:
        prover = Prover(specs, how.hints, how.update_hints, how.opinion)
        return lambda task: prover(task) if isinstance(task, Task) else _check(specs[task.spec], task)

    done: list[Outcome | ControlOutcome] = []
    try:
        for outcome in run_resumably(make_work, tasks, get_task, Outcome | ControlOutcome, how, limits):
            done.append(outcome)
            how.progress(len(done), len(tasks))
    except INTERRUPTIONS as reason:
        how.on_interruption(reason)
        return done, make_gap(reason)
    return done, NO_OUTCOME


def get_task(outcome: Outcome | ControlOutcome) -> Task | Control:
    """Return the task of which this is the outcome."""
    return outcome.task if isinstance(outcome, Outcome) else outcome.control


def run_resumably[T, R](
    make_work: Callable[[], Callable[[T], R]],
    tasks: Sequence[T],
    task_of: Callable[[R], T],
    type_: Any,
    how: ProofOptions,
    limits: Limits,
) -> Iterator[R]:
    """Yield the results of the tasks, as soon as they are ready. The first ones may be those of a run that was interrupted.

    `make_work` returns the function that does a task, which may keep terms of Z3 for the next one.
    """
    work = make_work()

    def work_in_time(batch: list[T]) -> list[R]:
        with apply_limits(limits), throttle_collector():
            if not how.isolates:
                return [*map(work, batch)]
            with use_new_context():
                return [*map(make_work(), batch)]

    def run_tasks(remaining: Sequence[T]) -> Iterator[R]:
        batches = _split_for_isolation(remaining) if how.isolates else _split_into_batches(remaining)
        return chain.from_iterable(how.executor.map_unordered(work_in_time, batches, limits.check))

    if not how.resumes:
        yield from run_tasks(tasks)
        return
    cache_key = hash_program((*PROVER, "models")), SOLVER, tasks, how.update_hints, how.opinion is not None
    unfinished: Unfinished[R] = Unfinished(cache_key, type_)
    known = {task: unfinished.get(str(task)) for task in tasks}
    yield from (result for result in known.values() if result is not None)
    for result in run_tasks([task for task in tasks if known[task] is None]):
        unfinished.add(str(task_of(result)), result)
        yield result
    unfinished.forget()


def _split_into_batches[T](tasks: Sequence[T]) -> Iterator[list[T]]:
    """Most obligations take less time than a message, and neighbours share their formulas. Other tasks are long, and go alone."""
    for kind, neighbours in groupby(tasks, type):
        size = 1 + len(tasks) // BATCHES if kind is Task else 1
        while batch := [*islice(neighbours, size)]:
            yield batch


def _split_for_isolation[T](tasks: Sequence[T]) -> Iterator[list[T]]:
    """Each batch translates its formulas anew, so there are few. They must not depend on the number of workers."""
    size = 4 * isqrt(len(tasks)) + 1
    return ([*tasks[start : start + size]] for start in range(0, len(tasks), size))


class LoadedSpecifications(dict[str, Specification]):
    """Specifications by name. On another machine they are loaded anew, because a copy of a specification does not equal it."""

    def __reduce__(self) -> tuple[Callable[[Iterable[str]], LoadedSpecifications], tuple[list[str]]]:
        return _load, ([*self],)


def _load(names: Iterable[str]) -> LoadedSpecifications:
    return LoadedSpecifications({name: load_specification(name) for name in names})


def list_controls(spec: Specification) -> Iterator[Control]:
    """Yield the control that every action can happen, that of the theorems, then the witnesses."""
    yield Control(spec.name, EVERY_ACTION)
    if spec.theorems:
        yield Control(spec.name, ASSUMPTIONS)
    upper = _list_upper_witnesses(spec)
    if upper:
        yield Control(spec.name, UPPER_WITNESSES)
    yield from (Control(spec.name, name, is_witness=True) for name in spec.witnesses if name not in upper)


def _list_upper_witnesses(spec: Specification) -> list[str]:
    """Return the witnesses that a link has taken from its upper specification. They have one result."""
    link = find_link(spec)
    return [name for name in spec.witnesses if link and name in link.upper.witnesses]


def _check(spec: Specification, control: Control) -> ControlOutcome:
    begun = time.perf_counter()
    try:
        wrong = _find_vacuity(spec, control)
    except TimeoutError as late:
        return ControlOutcome(control, str(late), True, time.perf_counter() - begun)
    return ControlOutcome(control, wrong, False, time.perf_counter() - begun)


def _find_vacuity(spec: Specification, control: Control) -> str | None:
    """Return why a control fails, or None if it passes. Raises TimeoutError."""
    if control == Control(spec.name, EVERY_ACTION):
        if link := find_link(spec):  # The other actions have this control in their own specifications.
            spec = replace(spec, actions={step.name: spec.actions[step.name] for step in link.steps})
        empty = list(empty_parts(spec, WITNESS_S))
        return f"cannot happen where all invariants hold: {', '.join(empty)}" if empty else None
    if control == Control(spec.name, ASSUMPTIONS):
        impossible = list(list_impossible(spec, WITNESS_S))
        if impossible:
            return f"the declared universes do not have {'; '.join(impossible)}"
        if unmet := ", ".join(list_without_run(spec, WITNESS_S)):
            return f"found no run that meets the assumptions of {unmet} and waits for the goal; `admits` declares one"
        return None
    if control == Control(spec.name, UPPER_WITNESSES):
        missing = [name for name in _list_upper_witnesses(spec) if _find_vacuity(spec, Control(spec.name, name, is_witness=True))]
        return f"no such run exists: {', '.join(missing)}" if missing else None
    witness = spec.witnesses[control.name]
    if witness.theorem:
        lasso = find_lasso(spec, spec.theorems[witness.theorem], witness.script, WITNESS_S, misses=False)
        return None if lasso is not None else f"no such run satisfies the assumptions of {witness.theorem}"
    found = run(spec.without(*witness.without), witness.script, witness.reaches, WITNESS_S)
    return None if found is not None else "no such run exists"
