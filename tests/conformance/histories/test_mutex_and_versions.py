"""Locks and versioned registers: random histories against a trial of all orders, which shares no code with the models."""

from collections import Counter
from collections.abc import Callable, Sequence
from itertools import permutations
from random import Random
from typing import Any

import pytest

from kubeproof.conformance.histories import NEVER, UNKNOWN, History, Operation, judge
from kubeproof.conformance.histories.known import MODELS
from kubeproof.conformance.run.limits import Limits


def alternates(order: Sequence[Operation]) -> bool:
    return all(each.request[0] == ("acquire", "release")[number % 2] for number, each in enumerate(order))


def counts_updates(order: Sequence[Operation]) -> bool:
    values = [None]
    for each in order:
        version, seen = (None, None) if each.answer is UNKNOWN else each.answer
        if each.request[0] == "cas" and each.request[2] != values[-1]:
            return False
        if each.request[0] != "read":
            values.append(each.request[-1])
        if version not in (None, len(values) - 1) or seen not in (None, values[-1]):
            return False
    return True


def lock_operation(random: Random, number: int) -> tuple[Any, Any]:
    return (("acquire", "release")[(number + (random.random() < 0.2)) % 2],), None


def register_operation(random: Random, number: int) -> tuple[Any, Any]:
    old, new = random.randrange(2), random.randrange(2)
    request = random.choice([("read", 0), ("write", 0, new), ("write", 0, new), ("cas", 0, old, new)])
    version = random.choice([None, number, number + 1])
    return request, (version, random.choice([None, old]) if request[0] == "read" else None)


def has_order(history: History, is_legal: Callable[[Sequence[Operation]], bool]) -> bool:
    completed = {each for each in history if each.end != NEVER}
    return any(
        completed <= set(order)
        and is_legal(order)
        and not any(later.end < each.call for at, each in enumerate(order) for later in order[at + 1 :])
        for length in range(len(completed), len(history) + 1)
        for order in permutations(history, length)
    )


@pytest.mark.parametrize(
    ("model", "made", "is_legal"),
    [("mutex", lock_operation, alternates), ("versioned-register", register_operation, counts_updates)],
)
def test_verdicts_are_those_of_brute_force(model: str, made: Any, is_legal: Any) -> None:
    verdicts: Counter[str] = Counter()
    for seed in range(600):
        random = Random(seed)
        history = []
        for number in range(random.randint(2, 5)):
            request, response = made(random, number)
            if random.random() < 0.25:
                history.append(Operation(number, request, UNKNOWN, number))
            else:
                history.append(Operation(number, request, response, number, number + random.uniform(0.1, 2.5)))
        expected = "holds" if has_order(history, is_legal) else "violated"
        assert judge(MODELS[model], history, Limits()).verdict == expected, seed
        verdicts[expected] += 1
    assert min(verdicts["holds"], verdicts["violated"]) > 100
