"""No decision is proven to need no default if an exhaustive search finds work for an object that is not enqueued."""

import random
from itertools import pairwise

import pytest

from kubeproof.models.typed_store.convergence import wakeups
from kubeproof.models.typed_store.convergence.proof import ConvergenceProof
from kubeproof.models.typed_store.translation import YES
from tests.models.typed_store.convergence.exhaustive import REMOVED, USERS, Rule, list_reconciles
from tests.models.typed_store.convergence.test_against_exhaustive_search import PREDICATES, build_both, draw_decision
from tests.sampling import sample

pytestmark = pytest.mark.long

WRITES = 4
BY_NAME = "enqueues=Parent, handler=lambda child, parent: child.name == parent.name"
HANDLERS = ["", "", BY_NAME, BY_NAME.replace("==", "!=")]


def list_keys(rule, store):
    """Return the names of the parents for which a decision has work."""
    return {client.task[0][1] for client in list_reconciles(rule.decide, store)}


def list_enqueued(watches, before, after):
    parents = [each for each in after if each.kind == "Parent"]
    for watch in watches:
        for item in watch.list_versions(before, after):
            if watch.handler:
                yield from (each.name for each in parents if watch.handler(item, each))
            elif item.kind == "Parent":
                yield item.name
            elif item.owner == REMOVED:  # The model has forgotten which one it was.
                yield from (each.name for each in before if each.kind == REMOVED)
            else:
                yield item.owner


def list_restarted(watches, store):
    return {key for item in store for key in list_enqueued(watches, store - {item}, store)}


def is_ever_missed(model, rule):
    """Whether a write gives a decision work for a parent that nothing enqueues, or a restart loses such work."""
    for store in {store for store, _ in model.list_reachable(WRITES)}:
        if list_keys(rule, store) - list_restarted(model.watches, store):
            return True
        for writer in (*model.rules, *map(Rule, USERS)):
            for client in list_reconciles(writer.decide, store):
                requeued = {client.task[0][1]} if writer.requeues else set()
                for before, after in pairwise(client.stores):
                    known = {*list_keys(rule, before), *list_enqueued(model.watches, before, after), *requeued}
                    if list_keys(rule, after) - known:
                        return True
    return False


def compare(decisions, watches):
    """Return for each decision whether the search finds a miss, and whether it is proven that there is none."""
    outline, model = build_both(decisions, watches)
    proof = ConvergenceProof(outline, ())
    own = [each for each in outline.decisions if each.name.isidentifier()]
    answers = [
        (is_ever_missed(model, rule), proof.is_fair_without_defaults(each)) for rule, each in zip(model.rules, own, strict=False)
    ]
    assert (True, True) not in answers, "a false proof"
    return answers


@pytest.mark.parametrize("seed", sample(range(6), range(2)))
def test_no_missed_work_is_proven_absent(seed):
    rng = random.Random(seed)
    decisions = [(draw_decision(rng, number, generates_names=False)[0], {"requeues": rng.random() < 0.5}) for number in range(3)]
    children = ", ".join(filter(None, ["Child", rng.choice(PREDICATES), rng.choice(HANDLERS)]))
    compare(decisions, [f"Parent, {rng.choice(PREDICATES)}", children])


SHARED = [("p = do.get(Parent); do.create(Child, name='shared', owner=p)", {})]


def test_a_shared_child_needs_a_handler_for_all_parents():
    assert compare(SHARED, ["Parent", "Child"]) == [(True, False)]
    assert compare(SHARED, ["Parent", "Child, enqueues=Parent, handler=lambda child, parent: child.name == 'shared'"]) == [
        (False, True)
    ]


def test_the_comparison_notices_an_event_that_enqueues_everything(monkeypatch):
    monkeypatch.setattr(wakeups, "_maps", lambda *_: YES)
    with pytest.raises(AssertionError, match="a false proof"):
        compare(SHARED, ["Parent", "Child"])
