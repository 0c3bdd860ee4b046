"""Opens a counterexample or a saved path as a position, from which one can go back or on."""

from functools import partial

from kubeproof.conformance.explore.plain import make_initial_state
from kubeproof.conformance.interactive.stepper import Position, Stepper
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.ndjson import read_blocks
from kubeproof.conformance.run.replay.difference import ReplayMismatch
from kubeproof.conformance.run.replay.stand_ins import try_stand_ins
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.run import Event, RunReader
from kubeproof.conformance.scenarios import recorded
from kubeproof.conformance.scenarios.own_model import Own
from kubeproof.conformance.scenarios.replay import Comparison, compare_path, is_of_kubernetes
from kubeproof.impl.release import Release


def open_run(path: str, own: Own | None = None, node: str | None = None, *, first_number: int = 1) -> Position:
    """Return the position at the end of a counterexample or a saved path. Raises InvalidInput."""
    try:
        return try_stand_ins(path, read_blocks(path), partial(_open, path, own, node, first_number), is_of_kubernetes)
    except ReplayMismatch as different:
        raise InvalidInput(path, None, f"the Run does not happen again: {different}") from None


def _open(
    path: str, own: Own | None, node: str | None, first_number: int, run: RunReader[Event], stand_in: Release | None
) -> Position:
    if recorded.WAY not in run.header.options:
        raise InvalidInput(path, 1, "expected a counterexample of `kubeproof explore`, or a path that was saved by hand")
    try:
        scenario, numbers = recorded.read_header(run.header, node, own, stand_in)
        stepper = Stepper(scenario, is_exact=True, first_number=first_number, names=recorded.read_names(run.header))
        unbounded = stepper.unbounded
        model = unbounded.model if isinstance(numbers, str) else unbounded.bounded
        if isinstance(numbers, str):
            way = stepper.open(numbers).list_way()
        else:
            way = recorded.take(model, numbers, Limits(), may_end_early=is_of_kubernetes(run.header))
    except InvalidInput as error:
        raise InvalidInput(path, 1, str(error)) from error
    compare_path(Comparison(run), scenario, model, way)
    if isinstance(numbers, str):
        return stepper.open(numbers)
    position = stepper.start.follow(model, [make_initial_state(model), *[state for _, state in way]])
    assert position is not None, "the scenario's own model lacks a step of its counterexample"
    return position
