"""Random histories of a model: an object answers clients that overlap, and then something may be changed."""

from collections.abc import Callable
from dataclasses import dataclass
from random import Random
from typing import Any

from kubeproof.conformance.histories import NEVER, UNKNOWN, Model, Operation


@dataclass
class Traffic:
    """What clients ask of an object. `answer` is the right answer to a request in a state."""

    model: Model
    request: Callable[[Random], Any]
    answer: Callable[[Any, Any], Any]


def history(traffic: Traffic, random: Random, length: int, clients: int, unknown: float) -> list[Operation]:
    """A linearizable history. Operations take effect at one moment; some clients never learn the outcome."""
    free = [0.0] * clients
    made = []
    for _ in range(length):
        client = random.randrange(clients)
        call = free[client] + random.random()
        end = call + random.random() * 3
        free[client] = end + 0.01
        made.append((random.uniform(call, end), client, call, end))
    operations, state, names = [], traffic.model.initial, list(range(clients))
    for _, client, call, end in sorted(made):
        request = traffic.request(random)
        answer = traffic.answer(state, request)
        is_lost = random.random() < unknown
        if not is_lost or random.random() < 0.5:
            state = traffic.model.step(state, request, answer)
        operations.append(Operation(names[client], request, UNKNOWN if is_lost else answer, call, NEVER if is_lost else end))
        if is_lost:
            names[client] += clients
    return operations


def changed(operations: list[Operation], random: Random) -> list[Operation]:
    """The history with one change: an operation dropped, two answers exchanged, or a time shifted."""
    operations = operations[:]
    one, other = random.randrange(len(operations)), random.randrange(len(operations))
    first, second = operations[one], operations[other]
    match random.randrange(3):
        case 0:
            del operations[one]
        case 1 if first.request[0] == second.request[0] and UNKNOWN not in (first.answer, second.answer):
            operations[one], operations[other] = first._replace(answer=second.answer), second._replace(answer=first.answer)
        case _:
            late = random.random() * 5
            operations[one] = first._replace(call=first.call + late, end=first.end + late)
    return operations
