"""Mistakes in the effects of the layers below the theorem break it, also those that the layer's own proofs accept."""

import pytest

from kubeproof.models import catalogue, mvcc, raft
from kubeproof.models.logic.rewriting import substitute
from tests.models.chain_mutants import HARMLESS, LAYERS, Mutant, draw_mutants, find_failure


def replace_parameter(layer, action, symbol, parameter, make_term):
    parameters = {variable.name: variable for variable in action.parameters}
    update = action.updates[symbol]
    body = substitute(update.body, {parameters[parameter]: make_term(parameters)})
    return Mutant(layer, action.name, symbol, update._replace(body=body))


MUTANTS = {
    "a put keeps the old value": (
        replace_parameter("mvcc", mvcc.txn_put, mvcc.value, "v", lambda own: mvcc.value(own["p"], own["k"])),
        "refuted: put: transaction_has_its_change, in end_to_end_on_mvcc",
    ),
    "a deletion leaves no tombstone": (
        Mutant("mvcc", "txn_delete", mvcc.tombstone, None),
        "refuted: txn_delete: one_create_revision, in mvcc",
    ),
    "a follower never commits": (
        Mutant("raft", "receive_heartbeat", raft.committed, None),
        "impossible: two_schedulers_race, in end_to_end_on_raft",
    ),
    "a tombstone is never compacted": (Mutant("mvcc", "compact_remove_tombstone", mvcc.record, None), None),
}


@pytest.mark.parametrize(("mutant", "failure"), MUTANTS.values(), ids=MUTANTS)
def test_a_mutant_breaks_the_theorem_unless_it_is_harmless(mutant, failure):
    updates = catalogue.load(mutant.layer).actions[mutant.action].updates
    assert find_failure(mutant) == failure
    assert (mutant.place in HARMLESS) == (failure is None)
    assert catalogue.load(mutant.layer).actions[mutant.action].updates is updates


def test_a_seed_gives_the_same_mutants_of_all_layers():
    mutants = draw_mutants(20, seed=1)
    assert [mutant.describe() for mutant in mutants] == [mutant.describe() for mutant in draw_mutants(20, seed=1)]
    assert {mutant.layer for mutant in mutants} == set(LAYERS)
    assert [mutant for mutant in mutants if mutant.symbol.ghost] == []


@pytest.mark.slow
def test_each_of_a_hundred_mutants_breaks_the_theorem_or_has_a_reason():
    proven = [mutant for mutant in draw_mutants(100, seed=1) if find_failure(mutant) is None]
    assert [mutant.describe() for mutant in proven if mutant.place not in HARMLESS] == []
