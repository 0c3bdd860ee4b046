"""Conflicts in stretches of a history are certain: random histories against the oracle."""

from io import BytesIO
from random import Random

import pytest
from msgspec.structs import replace

from kubeproof.conformance.histories import UNKNOWN
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.etcd.histories.operations import Operation
from kubeproof.conformance.systems.etcd.histories.order import InitialStore
from kubeproof.conformance.systems.etcd.histories.run import read_run
from kubeproof.conformance.systems.etcd.histories.stretches import Contradiction, Stretches
from kubeproof.conformance.systems.etcd.simulation.plan import make_plan
from kubeproof.conformance.systems.etcd.simulation.simulate import run_into
from tests.conformance.histories.wing_gong import is_linearizable
from tests.conformance.systems.etcd.histories.etcd_model import EtcdModel, called
from tests.conformance.systems.etcd.histories.random_etcd import changed, history


def divide(operations: list[Operation]) -> list[Contradiction]:
    stretches = Stretches(operations, InitialStore(), Limits())
    found: list[Contradiction] = []
    while contradiction := stretches.find_shortest(found[-1].responses[-1].end if found else 0):
        found.append(contradiction)
    return found


@pytest.mark.parametrize("seeds", [range(20), pytest.param(range(20, 1_000), marks=pytest.mark.slow)])
def test_no_stretch_of_a_legal_history_has_a_conflict(seeds: range) -> None:
    for seed in seeds:
        random = Random(seed)
        operations = history(random, 100, random.randrange(1, 6), random.choice((0, 0.05, 0.3)))
        stretches = Stretches(operations, InitialStore(is_shared=random.random() < 0.3), Limits())
        for operation in operations[::10]:
            assert stretches.find_shortest(operation.call) is None, seed


@pytest.mark.parametrize("seeds", [range(150), pytest.param(range(150, 5_000), marks=pytest.mark.slow)])
def test_the_oracle_confirms_each_conflict_by_the_responses_of_its_stretch_alone(seeds: range) -> None:
    later = 0
    for seed in seeds:
        random = Random(seed)
        operations = history(random, random.randrange(9, 13), random.randrange(1, 3), random.choice((0, 0.1)))
        for _ in range(8):
            operations = changed(operations, random)
        found = divide(operations)
        for contradiction in found:
            kept = set(map(id, contradiction.responses))
            alone = [op if id(operations[op.request]) in kept else op._replace(answer=UNKNOWN) for op in called(operations)]
            assert not is_linearizable(EtcdModel(operations), alone), seed
        later += len(found[1:])
    assert later > len(seeds) / 50


def test_each_of_several_wrong_reads_is_found() -> None:
    for seed in range(20):
        operations = history(Random(seed), 300, 3, 0.02)
        lists = [op for op in operations if op.answer.range and op.answer.range.pairs and not op.request.range.revision]
        wrong = lists[len(lists) // 4 :: len(lists) // 4]
        for operation in wrong:
            pairs = operation.answer.range.pairs
            pairs[0] = replace(pairs[0], mod_revision=operation.answer.revision + 1)
        assert [id(found.conflict.operation) for found in divide(operations)] == [*map(id, wrong)], seed


@pytest.mark.parametrize("seeds", [range(1), pytest.param(range(1, 12), marks=pytest.mark.slow)])
def test_no_stretch_of_a_simulation_has_a_conflict(seeds: range) -> None:
    """Its clients use all of etcd's API, and its leases expire."""
    for seed in seeds:
        file = BytesIO()
        run_into(make_plan(3, seed, ("crash",), ()), Limits(), file)
        recording = read_run("run", iter([file.getvalue()]))
        assert len(recording.operations) > 100
        stretches = Stretches(recording.operations, recording.begin, Limits())
        for operation in recording.operations[::40]:
            assert stretches.find_shortest(operation.call) is None, seed
