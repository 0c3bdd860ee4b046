"""The search for a legal order: hand-written histories, and random ones against an oracle."""

from random import Random
from typing import Any

import pytest

from kubeproof.conformance.histories import NEVER, REJECTED, UNKNOWN, Model, Operation, explain, judge
from kubeproof.conformance.histories.append_log import AppendLog
from kubeproof.conformance.histories.history import partition_history
from kubeproof.conformance.histories.model import CasRegister
from kubeproof.conformance.histories.transactions import Transactions
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from tests.conformance.histories.random_histories import Traffic, changed, history
from tests.conformance.histories.wing_gong import is_linearizable

SEEDS = [range(150), pytest.param(range(150, 20_000), marks=pytest.mark.slow)]
"""Of random histories for each model."""

READ, ONE, TWO = ("read",), ("write", 1), ("write", 2)


def operation(request: Any, answer: Any, call: float, end: float = NEVER) -> Operation:
    return Operation(f"{request}", request, answer, call, end)


@pytest.mark.parametrize(
    ("operations", "verdict"),
    [
        ([(ONE, None, 0, 1), (READ, 1, 2, 3)], "holds"),
        ([(ONE, None, 0, 1), (READ, None, 2, 3)], "violated"),
        ([(ONE, None, 0, 3), (READ, None, 1, 2)], "holds"),
        ([(ONE, None, 0, 2), (READ, None, 2, 3)], "holds"),  # equal times overlap
        ([(ONE, UNKNOWN, 0), (READ, None, 1, 2), (READ, 1, 3, 4)], "holds"),
        ([(ONE, UNKNOWN, 0), (READ, 1, 1, 2), (READ, None, 3, 4)], "violated"),
        ([(ONE, UNKNOWN, 0), (TWO, None, 1, 2), (READ, 1, 3, 4), (READ, 2, 5, 6)], "violated"),
        ([(("cas", None, 1), True, 0, 5), (("cas", None, 2), True, 0, 5)], "violated"),
        ([(("cas", None, 1), True, 0, 5), (("cas", None, 2), False, 0, 5)], "holds"),
        ([], "holds"),
    ],
)
def test_register(operations: list[Any], verdict: str) -> None:
    made = [operation(*each) for each in operations]
    assert judge(CasRegister(), made, Limits()).verdict == verdict
    assert is_linearizable(CasRegister(), made) == (verdict == "holds")


TRAFFIC = {
    "register": Traffic(
        CasRegister(),
        lambda random: random.choice(
            (READ, READ, ("write", random.randrange(3)), ("cas", random.randrange(3), random.randrange(3)))
        ),
        lambda state, request: state if request == READ else state == request[1] if request[0] == "cas" else None,
    ),
    "log": Traffic(
        AppendLog(),
        lambda random: random.choice(
            (("get", 0), ("append", 0, f"{random.randrange(100)} "), ("put", 0, f"p{random.randrange(99)} "))
        ),
        lambda state, request: state if request[0] == "get" else None,
    ),
    "transactions": Traffic(
        Transactions(),
        lambda random: ("txn", *[(random.choice("rrw"), random.randrange(2), random.randrange(3)) for _ in range(2)]),
        lambda state, request: _completed(dict(state), request[1:]),
    ),
}


def _completed(now: dict[Any, Any], operations: Any) -> tuple[Any, ...]:
    done = []
    for function, key, value in operations:
        if function == "w":
            now[key] = value
        done.append((function, key, now.get(key)))
    return tuple(done)


@pytest.mark.parametrize("seeds", SEEDS)
@pytest.mark.parametrize("name", TRAFFIC)
def test_random_histories(name: str, seeds: range) -> None:
    traffic = TRAFFIC[name]
    verdicts = set()
    for seed in seeds:
        random = Random(seed)
        operations = history(traffic, random, random.randrange(3, 13), random.randrange(2, 5), random.choice((0, 0.1, 0.3)))
        assert judge(traffic.model, operations, Limits()).verdict is Verdict.HOLDS, seed
        for _ in range(random.randrange(1, 3)):
            operations = changed(operations, random)
        expected = Verdict.HOLDS if is_linearizable(traffic.model, operations) else Verdict.VIOLATED
        assert judge(traffic.model, operations, Limits()).verdict is expected, seed
        verdicts.add(expected)
    assert len(verdicts) == 2


@pytest.mark.parametrize("seeds", SEEDS)
@pytest.mark.parametrize("name", TRAFFIC)
def test_minimal_cores(name: str, seeds: range, monkeypatch: pytest.MonkeyPatch) -> None:
    """The answers of a core exclude each other, whatever the other operations did, and without any one of them they do not."""
    monkeypatch.setattr(explain, "STEPS", 10**6)  # else an operation may keep its answer because a search takes too long
    traffic = TRAFFIC[name]
    sizes = set()
    for seed in seeds:
        random = Random(seed)
        operations = changed(history(traffic, random, random.randrange(3, 10), 3, random.choice((0, 0.2))), random)
        explanation = judge(traffic.model, operations, Limits()).explanation
        if explanation is None:
            continue
        core = explanation.core
        sizes.add(len(core))
        [part] = [each for each in partition_history(operations, traffic.model.partition) if explanation.stuck in each]
        assert core
        assert not is_linearizable(traffic.model, weakened(part, core)), seed
        for each in core:
            assert is_linearizable(traffic.model, weakened(part, [other for other in core if other != each])), seed
    assert len(sizes) > 1


def test_a_late_conflict_cites_no_early_operation() -> None:
    """Without their responses, the early writes make the search too long to show that they are irrelevant."""
    writes = [Operation(0, ("write", number), None, 2 * number, 2 * number + 1) for number in range(200)]
    stale = Operation(1, ("read",), 198, 400, 401)
    explanation = judge(CasRegister(), [*writes, stale], Limits()).explanation
    assert explanation is not None
    assert explanation.core == [*writes[-2:], stale]


def weakened(operations: list[Operation], kept: list[Operation]) -> list[Operation]:
    """The history in which only some operations have their answers."""
    return [each if each in kept else each._replace(answer=UNKNOWN, end=NEVER) for each in operations]


def test_a_long_log_with_many_clients() -> None:
    """Texts are unique, so that later reads show the order of most appends."""
    requests = [("get", 0), ("append", 0, ""), ("append", 0, ""), ("put", 0, "")]

    def request(random: Random) -> Any:
        chosen = random.choices(requests, (9, 4, 4, 1))[0]
        return (*chosen[:2], f"{random.random()} ") if len(chosen) > 2 else chosen

    traffic = Traffic(AppendLog(), request, TRAFFIC["log"].answer)
    assert judge(AppendLog(), history(traffic, Random(1), 300, 7, 0), Limits()).verdict is Verdict.HOLDS


class Counter(Model):
    """A model as users write one."""

    initial = 0

    def step(self, state: Any, request: Any, answer: Any) -> Any:
        if request == "add":
            return state + 1
        return state if answer in (state, UNKNOWN) else REJECTED


def test_a_model_of_your_own() -> None:
    right = [operation("add", None, 0, 1), operation("add", UNKNOWN, 2), operation("get", 1, 3, 4), operation("get", 2, 5, 6)]
    assert judge(Counter(), right, Limits()).verdict is Verdict.HOLDS
    assert judge(Counter(), [*right, operation("get", 1, 7, 8)], Limits()).verdict is Verdict.VIOLATED


def test_an_explanation_has_only_what_excludes_the_answer() -> None:
    noise = [operation(("write", value), None, value, value + 0.5) for value in range(10, 20)]
    bad = [operation(ONE, None, 30, 31), operation(TWO, None, 32, 33), operation(READ, 1, 34, 35)]
    found = judge(CasRegister(), [*noise, *bad, operation(READ, 2, 36, 37)], Limits()).explanation
    assert found is not None
    assert (found.stuck, found.conflict) == (bad[2], bad[1])
    assert found.core == bad  # without its answer, the first write could have come last
    assert found.prefix == [*noise, *bad[:2]]


def test_a_limit_is_unknown() -> None:
    operations = [operation(("write", value), None, 0, 99) for value in range(30)]
    operations += [operation(READ, value, 100 + value, 100.5 + value) for value in (1, 2)]
    found = judge(CasRegister(), [*operations, *[operation(("write", value), UNKNOWN, 0) for value in range(30, 50)]], Limits(0))
    assert (found.verdict, found.limit) == (Verdict.UNKNOWN, "time limit of 0 s reached")
