"""A search by several workers finds what a search by one finds, however many there are."""

from functools import partial
from typing import Any

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kubeproof.conformance.explore.distributed import partition
from kubeproof.conformance.explore.distributed.search import DistributedExploration
from kubeproof.conformance.explore.explorer import Broken, Exploration
from kubeproof.conformance.explore.local_steps import LocalSteps
from kubeproof.conformance.explore.system import Model
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.scenarios.scenario import load
from kubeproof.conformance.workers.executor import WorkerLost
from tests.conformance.explore.random_systems import models, naive, orbits, symmetric_models
from tests.conformance.explore.teams import InThisProcess
from tests.sampling import sample


def distributed(name: str, size: int, limits: Limits | None = None) -> DistributedExploration:
    return DistributedExploration(load(name).model(), limits or Limits(), partial(InThisProcess, size), size)


def found(exploration: Exploration) -> tuple[Any, ...]:
    """Everything that a search counts, and the property that it has found broken, with the depth."""
    broken = None
    try:
        exploration.run()
    except Broken as error:
        broken = error.property.id, error.depth
    return exploration.statistics, exploration.coverage(), exploration.witnessed, broken


SCENARIOS = ["two-phase-commit", "register-two-servers", "election-fencing", "raft-elections", "raft-crash", "store-leases"]


@pytest.mark.parametrize("name", sample(SCENARIOS, SCENARIOS[:2]))
def test_any_number_of_workers_finds_the_same(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(partition, "SENT_MAX", 100)  # forget often what was sent
    alone = found(Exploration(load(name).model(), Limits()))
    for size in (1, 2, 5):
        assert found(distributed(name, size)) == alone


@settings(max_examples=30, derandomize=True, deadline=None)
@given(models() | symmetric_models(), st.sampled_from((2, 3)))
def test_random_systems_have_the_states_of_a_plain_search(model: Model, size: int) -> None:
    try:
        wanted = naive(model)
    except ValueError:  # an endless action
        return
    exploration = DistributedExploration(model, Limits(), partial(InThisProcess, size), size)
    exploration.run()
    counts = exploration.statistics
    if model.symmetry is None:
        assert (counts.levels, counts.generated, counts.outside, counts.ends) == wanted[:4]
    else:
        assert counts.distinct == orbits(model, wanted.states)


def test_each_state_has_one_owner() -> None:
    """Without owners that agree, states would be counted twice."""
    teams: list[InThisProcess] = []

    def gather(make: Any) -> InThisProcess:
        teams.append(InThisProcess(3, make))
        teams[0].end = lambda: None  # type: ignore[method-assign]
        return teams[0]

    exploration = DistributedExploration(load("two-phase-commit").model(), Limits(), gather, 3)
    exploration.run()
    owned = [words[words != 0] for words in (member._seen.table.words for member in teams[0]._members)]
    assert sum(map(len, owned)) == len({int(word) for words in owned for word in words}) == 288
    assert all(len(words) > 50 for words in owned)


def test_large_batches_are_kept_as_a_whole() -> None:
    model = load("two-phase-commit").model()
    world = LocalSteps(model).make_parameters(numbered=False, exact=False)
    owner = partition.Partition(0, 1, partition.strip_model(model), world, Limits())
    width = len(model.component_names) + 1 + model.messages_max
    for level in range(3):
        numbers = np.arange(1, 200_001, dtype=np.uint64) + np.uint64(level * 100_000)
        rows = np.repeat(numbers[:, None], width, axis=1).astype(np.int32)
        words = numbers * np.uint64(0x9E3779B97F4A7C15)  # fingerprints are spread over all numbers
        new = 200_000 if level == 0 else 100_000  # the others were there in the level before
        assert owner.receive(partition.Batch(rows, words)) == (new,)
        owner.turn()
        assert sorted(int(row[0]) for task in owner._tasks for row in task.piece.unpack_rows()) == numbers[-new:].tolist()
        owner._tasks.clear()


def test_a_limit_ends_the_search() -> None:
    with pytest.raises(LimitReached):
        distributed("two-phase-commit", 2, Limits(time_limit_s=0)).run()


def test_a_lost_worker_ends_the_search() -> None:
    class Losing(InThisProcess):
        def fetch(self, *_: Any) -> list[Any]:
            raise WorkerLost("worker 1 was lost")

    with pytest.raises(WorkerLost):
        DistributedExploration(load("two-phase-commit").model(), Limits(), partial(Losing, 2), 2).run()


def test_liveness_is_judged_on_one_machine() -> None:
    with pytest.raises(ValueError, match="on one machine"):
        distributed("election-recovery", 2)
