"""The follower, which keeps only what guards read, enables the same steps as the evaluator of whole states."""

from itertools import product
from random import Random

import pytest

from kubeproof.conformance.refinement.judge import NotAllowed
from kubeproof.conformance.validation.following import Follower
from kubeproof.models import end_to_end as spec
from kubeproof.models.logic.evaluator import after, enabled, evaluate
from kubeproof.models.logic.formulas import Function
from kubeproof.models.logic.structures import Structure
from kubeproof.models.mvcc import Revision

THEOREM = spec.end_to_end
RIGID = {
    spec.index_0.symbol: lambda: 0,
    spec.revision_0.symbol: lambda: 0,
    spec.no_node.symbol: lambda: 0,
    spec.no_op.symbol: lambda: 0,
    spec.successor: lambda index, following: index + 1 == following,
    # Request 1 creates a pod, 2 and 3 bind it, and 4 removes the bound pod.
    spec.key: lambda _: 0,
    spec.content: [0, 0, 1, 2, 1].__getitem__,
    spec.base: [0, 0, 1, 1, 2].__getitem__,
    spec.version: lambda _: 0,
    spec.decided_on: lambda _: 1,
    spec.binds: lambda request: request in (2, 3),
    spec.deletes: lambda request: request == 4,
    spec.read_key: lambda _: 0,
    spec.uid: lambda _: 0,
    spec.node: lambda content: content,
    **dict.fromkeys((spec.finalizes, spec.in_background, spec.creates_on_update), lambda _: False),
    **dict.fromkeys((spec.finalized, spec.awaits_collector, spec.terminating), lambda _: False),
}
SIZES = {"Member": 2, "Request": 5, "Read": 2, "Content": 3, "Node": 3, "Index": 6, "Revision": 4}
UNIVERSES = {sort: range(SIZES.get(sort.__name__, 1)) for sort in THEOREM.sorts}


def make_initial_state():
    true = {}
    values = {}
    for symbol in THEOREM.symbols:
        compute = RIGID.get(symbol, lambda *_: 0)
        places = [*product(*(UNIVERSES[sort] for sort in symbol.sorts))]
        if isinstance(symbol, Function):
            values[symbol] = {place: compute(*place) for place in places}
        else:
            true[symbol] = {place for place in places if compute(*place)}
    true[spec.mod_revision] = {(member, 0, 0) for member in range(2)}
    true[spec.mod_at] = {(index, 0, 0) for index in range(6)}
    return Structure.known(UNIVERSES, true, values)


def test_random_steps_have_the_same_first_false_guard():
    state = make_initial_state()
    assert all(evaluate(formula, state) for formula in THEOREM.initially.values())
    follower = Follower(THEOREM, {Revision: UNIVERSES[Revision]}, RIGID)
    for member in range(2):
        follower.put(spec.mod_revision, (member, 0, 0), True)
    random = Random(1)
    taken = set()
    for _ in range(6000):
        action = random.choice([*THEOREM.actions.values()])
        arguments = {parameter: random.choice(UNIVERSES[parameter.sort]) for parameter in action.parameters}
        if action.name == "deliver" and random.random() < 0.9:  # Otherwise the log soon has no room for writes.
            continue
        expected = next((guard for guard, holds in enabled(action, state, arguments).items() if not holds), None)
        if expected:
            with pytest.raises(NotAllowed) as refused:
                follower.take(action.name, *arguments.values())
            assert refused.value.guard == expected
        else:
            follower.take(action.name, *arguments.values())
            state = after(action, state, arguments)
            taken.add(action.name)
    assert {"apply", "reject", "acknowledge", "serve_read", "install_snapshot"} <= taken
