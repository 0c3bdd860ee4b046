"""Whether the operations of etcd's clients are linearizable: random histories against the oracle."""

from random import Random

import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.etcd.histories.linearizable import check_linearizability
from kubeproof.conformance.systems.etcd.histories.order import InitialStore
from tests.conformance.histories.wing_gong import is_linearizable
from tests.conformance.systems.etcd.histories.etcd_model import EtcdModel, called
from tests.conformance.systems.etcd.histories.random_etcd import changed, history


@pytest.mark.parametrize("seeds", [range(300), pytest.param(range(300, 20_000), marks=pytest.mark.slow)])
def test_random_histories(seeds: range) -> None:
    verdicts = []
    for seed in seeds:
        random = Random(seed)
        operations = history(random, random.randrange(4, 16), random.randrange(2, 5), random.choice((0, 0.1, 0.3)))
        assert check_linearizability(operations, {}, InitialStore(), Limits()).is_ordered, seed
        for _ in range(random.randrange(1, 3)):
            operations = changed(operations, random)
        expected = Verdict.HOLDS if is_linearizable(EtcdModel(operations), called(operations)) else Verdict.VIOLATED
        found = check_linearizability(operations, {}, InitialStore(), Limits())
        assert (found.is_ordered, found.limit) == (expected is Verdict.HOLDS, ""), seed
        verdicts.append(expected)
    assert verdicts.count(Verdict.HOLDS) > len(seeds) / 10
    assert verdicts.count(Verdict.VIOLATED) > len(seeds) / 10
