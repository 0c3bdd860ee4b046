"""Traces that omit kinds of fact or start midway: less input never makes a right run violated, and what it shows is found."""

from pathlib import Path
from random import Random

import pytest

import kubeproof
from kubeproof.conformance.systems.raft.facts import streams
from tests.conformance.systems.raft.facts.planted import APPLIED, STARTS, A, B, append, say, write
from tests.conformance.systems.raft.facts.samples import ORDERED, Fact, by_node, outcome, text, without
from tests.conformance.systems.raft.facts.slow_disks import SEEDS, record_run

KINDS = ("start", "vote", "role", "append", "stored", "commit", "apply", "snapshot", "config", "crash", "send", "receive")
KINDS += ("read_request", "read_served")


def require_no_alarm(facts: list[Fact], case: object) -> None:
    for verdict, explanation in (outcome([ORDERED, *facts]), outcome(*by_node(facts))) if facts else ():
        assert verdict in ("holds", "unknown"), (case, explanation)


@pytest.mark.parametrize("seed", SEEDS)
def test_no_subset_of_the_kinds_of_fact_makes_a_right_run_violated_or_invalid(seed: int) -> None:
    facts = record_run(seed, is_asynchronous=seed % 2 == 0)
    random = Random(seed)
    subsets = [random.sample(KINDS, random.randrange(2, len(KINDS))) for _ in range(12)]
    for omitted in (*([kind] for kind in KINDS), *subsets):
        require_no_alarm(without(facts, *omitted), omitted)


@pytest.mark.parametrize("seed", SEEDS)
def test_no_suffix_makes_a_right_run_violated_or_invalid(seed: int) -> None:
    facts = without(record_run(seed, is_asynchronous=seed % 2 == 0), "send", "receive")
    random = Random(seed)
    for first in random.sample(range(len(facts)), 12):
        omitted = random.sample(KINDS, random.randrange(3))
        require_no_alarm(without(facts[first:], *omitted), (first, omitted))


@pytest.mark.parametrize("seed", SEEDS)
def test_more_facts_never_hide_a_wrong_command(seed: int) -> None:
    facts = record_run(seed, is_asynchronous=seed % 2 == 0)
    random = Random(seed)
    firsts = {fact["index"]: at for at, fact in reversed([*enumerate(facts)]) if fact["fact"] == "apply"}
    repeated = [at for at, fact in enumerate(facts) if fact["fact"] == "apply" and firsts[fact["index"]] < at]
    for at in random.sample(repeated, 8):
        wrong = [*facts[:at], facts[at] | {"data": "other"}, *facts[at + 1 :]]
        omitted = {*random.sample(KINDS, random.randrange(len(KINDS)))} - {"apply"}
        assert outcome([ORDERED, *without(wrong, *omitted)])[0] == "state_machine_safety", (at, omitted)


SHOWN = {
    "two leaders": ("election_safety", [say(each, "role", role="leader", term=7) for each in (1, 2)]),
    "two stored votes": ("one_vote_per_term", [*write(1, 8, "vote", term=7, vote=1), *write(1, 9, "vote", term=7, vote=2)]),
    "an older term": ("monotone_term", [say(1, "term", term=7), say(1, "term", term=6)]),
    "a lost vote": ("durable_state", [*write(1, 8, "vote", term=7, vote=2), say(1, "start", term=7)]),
    "two entries of a term": ("log_matching", [*append(9, A, 1), *append(9, B, 2)]),
    "two commands": ("state_machine_safety", [say(1, "apply", index=9, data="a"), say(2, "apply", index=9, data="b")]),
    "two terms": ("state_machine_safety", [say(1, "apply", index=9, term=2), say(2, "snapshot", index=9, term=3)]),
    "two states": ("state_machine_safety", [say(1, "apply", index=9, digest=1), say(2, "apply", index=9, digest=2)]),
    "an entry applied twice": ("state_machine_safety", [*STARTS, say(1, "apply", index=9), say(1, "apply", index=9)]),
    "a lower commit index": ("monotone_commit", [*STARTS, say(1, "commit", index=9), say(1, "commit", index=8)]),
    "a stale read": (
        "reads_are_linearizable",
        [say(1, "apply", index=9), say(2, "read_request", id=1), say(2, "read_served", id=1, index=8)],
    ),
}


@pytest.mark.parametrize(("broken", "facts"), SHOWN.values(), ids=SHOWN)
def test_a_few_facts_show_a_violation(broken: str, facts: list[Fact]) -> None:
    assert outcome([ORDERED, *facts])[0] == broken
    assert outcome([ORDERED, *facts[:-1]])[0] == "holds"


@pytest.mark.parametrize(
    ("facts", "advice"),
    [
        ([say(each, "apply", index=1, **A) for each in (1, 2)], "the fact `vote`, which adds one_vote_per_term, monotone_term"),
        (without(APPLIED, "append"), "the fact `append`"),
        (without(APPLIED, "role"), "the fact `role`"),
        (APPLIED[1:], "the fact `start` from each node's very first start"),
        ([*APPLIED, say(1, "append", index=2, entries=[B], write=1)], "the fact `stored`"),
    ],
)
def test_the_result_names_the_fact_that_would_add_the_most(tmp_path: Path, facts: list[Fact], advice: str) -> None:
    (tmp_path / "trace").write_bytes(text(facts))
    result = kubeproof.check(tmp_path / "trace")
    assert result.verdict == "holds"
    assert advice in result.message


def test_a_restart_that_was_consumed_before_a_hole_is_not_missed(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(streams, "LOOK_AHEAD", len(APPLIED))
    again = [say(1, "start", term=1, vote=1, entries=[A], voters=[1, 2, 3]), *append(5, A, 2), *[say(3, "term", term=1)] * 1000]
    assert outcome([ORDERED, *APPLIED, *again, APPLIED[-1]])[0] == "unknown"
