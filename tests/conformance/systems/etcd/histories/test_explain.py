"""Explanations of wrong answers are minimal: random histories of one client with a wrong read, against a search of all states."""

from collections.abc import Collection, Sequence
from random import Random

import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.etcd.histories.explain import explain
from kubeproof.conformance.systems.etcd.histories.linearizable import check_linearizability
from kubeproof.conformance.systems.etcd.histories.operations import Operation, Pair, Range, Request, Result, Value
from kubeproof.conformance.systems.etcd.histories.order import InitialStore
from tests.conformance.systems.etcd.histories.random_etcd import Clients, Etcd


def history(random: Random) -> list[Operation]:
    """Puts, deletions and reads of single keys, the last one with a pair that was there before, or in another version."""
    etcd, operations, seen = Etcd(), [], [None]
    clients = Clients(random, etcd)
    while len(operations) < 12 or operations[-1].request.range is None:
        request = clients.request()
        if request.range:
            request = Request("range", range=Range(request.range.start))
        if request.range or (request.txn and not request.txn.conditions):
            operations.append(Operation(request, 2 * len(operations), etcd.answer(request), 2 * len(operations) + 1))
            seen += [Pair(key, value, *more) for key, (value, *more, _) in etcd.pairs.items() if key == "a"]
    pair = random.choice(seen)
    if pair is not None and random.random() < 0.3:
        pair = Pair(pair.key, pair.value, pair.mod_revision, pair.version + 1)
    operations[-1].request.range = Range("a")
    operations[-1].answer.range = Result([pair], 1) if pair else Result()
    return operations


def is_possible(operations: Sequence[Operation], kept: Collection[int]) -> bool:
    """Whether key a can have had these answers, if each other request may have put or deleted it at the revision that it made."""
    states: set[Pair | None] = {None}
    for at, operation in enumerate(operations):
        answer, revision = operation.answer, operation.answer.revision
        if operation.request.range is not None:
            if at in kept and operation.request.range.start == "a":
                shown = next(iter(answer.range.pairs or ()), None)
                states &= {shown}
            continue
        [step], [result] = operation.request.txn.operations_on_success, answer.txn.results
        if (step.put or step.delete).key != "a":
            continue
        if at not in kept:
            values = [Value(str(number)) for number in range(40)]
            has_written = step.put is not None or result.deleted
            states |= {None, *(Pair("a", each, revision, n) for each in values for n in range(1, 14))} if has_written else set()
        elif step.put is not None:
            states = {Pair("a", step.put.value, revision, each.version + 1 if each else 1) for each in states}
        else:
            states = {None for each in states if (each is not None) == (result.deleted > 0)}
    return bool(states)


@pytest.mark.parametrize("seeds", [range(200), pytest.param(range(200, 20_000), marks=pytest.mark.slow)])
def test_minimal_cores(seeds: range) -> None:
    sizes = set()
    for seed in seeds:
        operations = history(Random(seed))
        conflict = check_linearizability(operations, {}, InitialStore(), Limits()).conflict
        assert (conflict is None) == is_possible(operations, range(len(operations))), seed
        if conflict is not None:
            core = {operations.index(each) for each in explain(conflict, operations, Limits(), can_expire=False).core}
            sizes.add(len(core))
            assert not is_possible(operations, core), seed
            assert all(is_possible(operations, core - {each}) for each in core), seed
    assert max(sizes) > 2
