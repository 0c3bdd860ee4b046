"""Each way to print a write, applied to runs of the reference with crashes and slow disks."""

from collections import defaultdict
from collections.abc import Callable, Iterator

import pytest

from tests.conformance.systems.raft.facts.samples import ORDERED, Fact, by_node, outcome, without
from tests.conformance.systems.raft.facts.slow_disks import SEEDS, record_run

Recipe = Callable[[list[Fact]], Iterator[Fact]]


def omit(fact: Fact, *keys: str) -> Fact:
    return {key: value for key, value in fact.items() if key not in keys}


def as_documented(facts: list[Fact]) -> Iterator[Fact]:
    yield from facts


def with_votes_ahead_of_the_queue(facts: list[Fact]) -> Iterator[Fact]:
    """A vote gets a write of its own, and entries reach their hook only when the disk takes them."""
    queued = defaultdict[tuple[int, int], list[Fact]](list)
    for fact in without(facts, "commit"):
        if fact["fact"] == "append":
            queued[fact["node"], fact["write"]].append(fact)
        elif fact["fact"] == "vote":
            yield fact | {"write": 2 * fact["write"] + 1}
        elif fact["fact"] == "stored":
            [write] = fact["writes"]
            yield fact | {"writes": [2 * write + 1]}
            yield from (each | {"write": 2 * write} for each in queued.pop((fact["node"], write), ()))
            yield fact | {"writes": [2 * write]}
        else:
            yield fact | {"write": 2 * fact["write"]} if "write" in fact else fact


def with_the_last_finished_write(facts: list[Fact]) -> Iterator[Fact]:
    for fact in facts:
        yield omit(fact, "writes") | {"write": fact["writes"][0]} if "writes" in fact else fact


def without_numbers(facts: list[Fact]) -> Iterator[Fact]:
    for fact in facts:
        yield omit(fact, "write", "writes")


def after_the_write(facts: list[Fact]) -> Iterator[Fact]:
    """Only a truncation is printed before its write."""
    waiting = defaultdict[int, list[Fact]](list)
    last: dict[int, int] = {}
    for fact in without(facts, "commit"):
        node = fact["node"]
        if fact["fact"] == "stored":
            yield from waiting.pop(node, ())
        elif "write" in fact:
            waiting[node].append(omit(fact, "write"))
            if fact["fact"] == "append":
                if fact["index"] <= last[node]:
                    yield omit(fact, "write") | {"entries": []}
                last[node] = fact["index"] + len(fact["entries"]) - 1
        else:
            if fact["fact"] == "start":
                waiting.pop(node, ())
                last[node] = fact["base"] + len(fact["entries"])
            yield fact


CASES = [
    *((recipe, True) for recipe in (as_documented, with_the_last_finished_write)),
    *((recipe, False) for recipe in (as_documented, with_the_last_finished_write, without_numbers, after_the_write)),
    (with_votes_ahead_of_the_queue, True),
]


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize(("recipe", "is_asynchronous"), CASES)
def test_a_correct_run_holds(recipe: Recipe, is_asynchronous: bool, seed: int) -> None:
    facts = [*recipe(without(record_run(seed, is_asynchronous=is_asynchronous), "send", "receive"))]
    assert outcome([ORDERED, *facts]) == outcome(*by_node(facts)) == ("holds", "")


@pytest.mark.parametrize(("recipe", "is_asynchronous"), CASES)
def test_a_lost_term_is_found(recipe: Recipe, is_asynchronous: bool) -> None:
    facts = without(record_run(0, is_asynchronous=is_asynchronous), "send", "receive")
    at = max(at for at, fact in enumerate(facts) if fact["fact"] == "start")
    assert outcome([ORDERED, *recipe([*facts[:at], facts[at] | {"term": 0, "vote": 0}])])[0] == "durable_state"


def test_some_crash_interrupts_a_write() -> None:
    pending = defaultdict[int, set[int]](set)
    interrupted = 0
    for fact in (*record_run(0, is_asynchronous=True), *record_run(1, is_asynchronous=True)):
        if fact["fact"] in ("append", "vote"):
            pending[fact["node"]].add(fact["write"])
        pending[fact["node"]].difference_update(fact.get("writes", ()))
        if fact["fact"] == "start":
            interrupted += bool(pending.pop(fact["node"]) and fact["term"])
    assert interrupted
