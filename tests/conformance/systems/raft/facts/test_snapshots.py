"""Snapshots with a stale membership, and snapshots that contradict the log."""

from tests.conformance.systems.raft.facts.planted import (
    APPLIED,
    CHANGE,
    VOTERS,
    A,
    B,
    append,
    config,
    elect,
    restart,
    say,
)
from tests.conformance.systems.raft.facts.samples import ORDERED, Fact, by_node, outcome

CHANGED = [*APPLIED, *append(2, CHANGE, 1, 2), say(1, "commit", index=2), say(1, "config", voters=[1, 2])]
"""Node 1 counts by the result of entry 2, for which it prints no `apply`."""
CONTRADICTED = [
    *APPLIED,
    *append(2, B, 1),
    *append(3, config(1, 2), 1),
    *append(1, A, 3),
    *elect(2, 2, 3),
    *append(2, {"term": 2}, 2, 3),
    say(2, "commit", index=2),
    say(1, "term", term=2),
    say(1, "snapshot", index=2, term=2, voters=VOTERS),
]
"""Node 1 has installed a snapshot of entry 2, while its log had other entries up to 3."""


def take_snapshot(node: int, voters: list[int]) -> Fact:
    return say(node, "snapshot", index=2, term=1, voters=voters, restored=False)


def test_a_snapshot_has_the_voters_of_a_change_without_an_apply() -> None:
    assert outcome([ORDERED, *CHANGED, take_snapshot(1, [1, 2])]) == ("holds", "")
    stale = [*CHANGED, take_snapshot(1, VOTERS)]
    assert outcome([ORDERED, *stale])[0] == outcome(*by_node(stale))[0] == "config_change"


def test_a_later_command_shows_the_result_of_a_change() -> None:
    later = [ORDERED, *CHANGED, *append(3, B, 1, 2), say(1, "commit", index=3), say(1, "apply", index=3)]
    assert outcome([*later, say(3, "snapshot", index=2, term=1, voters=VOTERS)])[0] == "config_change"
    skipped = [say(2, "commit", index=3), say(2, "apply", index=1), say(2, "apply", index=3)]
    assert outcome([*later, *skipped])[0] == "config_change"
    assert outcome([*later, say(2, "config", voters=[1, 2]), *skipped]) == ("holds", "")


def test_a_node_may_count_by_a_later_change_than_its_snapshot_has() -> None:
    next_change = [*append(3, CHANGE, 1, 2), say(1, "commit", index=3), say(1, "config", voters=[1])]
    assert outcome([ORDERED, *CHANGED, *next_change, take_snapshot(1, [1, 2])]) == ("holds", "")


def test_a_kept_tail_is_blamed_on_the_installation() -> None:
    def check_restart(*entries: Fact) -> tuple[str, str]:
        return outcome([ORDERED, *CONTRADICTED, restart(1, term=2, vote=None, base=2, base_term=2, entries=entries)])

    assert check_restart() == check_restart({"term": 2}) == ("holds", "")
    found, explanation = check_restart(config(1, 2))
    assert found == "log_matching"
    assert explanation.rpartition("; ")[2].startswith(f"line {1 + len(CONTRADICTED)}: node 1 installs a snapshot")


def test_a_node_must_not_count_by_the_voters_of_a_discarded_entry() -> None:
    stale = say(1, "config", voters=[1, 2])
    assert outcome([ORDERED, *CONTRADICTED, stale])[0] == "config_change"
    assert outcome([ORDERED, *CONTRADICTED, say(1, "config", voters=VOTERS)]) == ("holds", "")
    again = [*CONTRADICTED, *append(3, config(1, 2) | {"term": 2}, 2), stale]
    assert outcome([ORDERED, *again]) == outcome(*by_node(again)) == ("holds", "")


def test_an_election_by_discarded_voters_cites_the_snapshot() -> None:
    grown = [
        say(4, "start"),
        *(fact | {"entries": [config(1, 2, 3, 4)]} if fact.get("index") == 3 else fact for fact in CONTRADICTED),
    ]
    removed = [*append(3, config(2, 3) | {"term": 2}, 2, 3, 1), say(2, "commit", index=3)]
    found, explanation = outcome([ORDERED, *grown, *removed, *elect(1, 3, 2, 4)])
    assert found == "election_quorum"
    assert "node 1 is not a voter" in explanation
    assert f"line {1 + len(grown)}: node 1 installs a snapshot" in explanation
