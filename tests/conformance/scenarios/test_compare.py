"""go.etcd.io/raft and the reference: equal in all states that the reference reaches, and a bug in the reference is seen."""

from pathlib import Path
from typing import Any

import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.compare import compare, compare_at_random
from tests.conformance.nodes.go import NODE, needed
from tests.sampling import sample_first
from tests.timing import expire_after

pytestmark = [pytest.mark.long, needed]

EQUAL = {
    "raft-elections": (130_725, 3_153),
    "raft-replication": (34_921, 3_822),
    "raft-crash": (230_804, 10_278),
    "raft-pre-vote": (20_974, 2_544),
    "raft-check-quorum": (237_286, 2_147),
    "raft-membership messages=2": (1_799, 894),
    "raft-snapshot": (337_858, 4_189),
    "raft-read-index": (331_716, 3_231),
    "raft-transfer proposals=0": (4_401, 659),
    "raft-asynchronous-writes-as-in-etcd messages=2": (8_311, 2_551),
}
"""Global states of the reference, and local transitions in which both were asked."""


SHORT = {"raft-membership messages=2", "raft-transfer proposals=0"}
"""An example in the manual also compares raft-elections, with its counts."""


@pytest.mark.parametrize(
    "scenario", [pytest.param(name, marks=pytest.mark.slow) if name not in SHORT else name for name in EQUAL]
)
def test_both_are_equal(scenario: str) -> None:
    name, *settings = scenario.split()
    result = compare(name, settings, NODE, Limits())
    assert (result.verdict, result.details["differences"]) == (Verdict.HOLDS, [])
    assert (result.details["states"], result.details["local_transitions"]) == EQUAL[scenario]


@pytest.mark.parametrize(
    "settings",
    sample_first(
        [
            ["proposals=1", "heartbeats=1", "apply_while_writing=true", "candidates=1"],
            ["proposals=2", "window=1", "page_bytes=1", "candidates=1"],
            ["proposals=2", "apply_bytes=1", "slow_applies=1", "candidates=1"],
            ["proposals=1", "slow_writes=1", "slow_answers=1", "candidates=1"],
            ["changes=2", "spares=1", "replace=true", "explicit=true", "candidates=1", "members=4", "messages=2"],
            ["changes=1", "remove_leader=true", "step_down_on_removal=true", "candidates=1"],
            ["changes=2", "spares=1", "add_learner=true", "promote=true", "as_v2=true", "candidates=1"],
            ["check_quorum=true", "lease_based_reads=true", "reads=1", "terms=1", "candidates=1"],
            ["check_quorum=true", "pre_vote=true", "pre_vote_rollout=true", "crashes=1", "forget_leader=true", "terms=1"],
        ]
    ),
    ids=" ".join,
)
def test_both_are_equal_in_other_settings(settings: list[str]) -> None:
    result = compare("raft-replication", ["elected=true", "messages=2", *settings], NODE, Limits())
    assert (result.verdict, result.details["differences"]) == (Verdict.HOLDS, [])


@pytest.mark.parametrize(
    ("bug", "fields"),
    [
        ("raft-vote-granted-twice", {"sends.body.reject", "voted_for"}),
        pytest.param("raft-compacted-prev-term-zero", {"sends.type", "panic"}, marks=pytest.mark.slow),
        pytest.param("raft-truncate-without-conflict", {"log"}, marks=pytest.mark.slow),
    ],
)
def test_a_bug_in_the_reference_is_a_difference(bug: str, fields: set[str]) -> None:
    result = compare(bug, [], NODE, Limits())
    assert (result.verdict, result.property) == (Verdict.VIOLATED, "agreement")
    differing = differences_of(result)
    assert fields <= {field for cause in differing for field in cause["fields"]}
    first = differing[0]["first"]
    assert first["ours"] != first["theirs"]
    assert all(cause["count"] == 1 + len(cause["others"]) for cause in differing)
    assert first["state"]


def test_what_differs_is_known() -> None:
    """The entry in place of a refused change is two bytes longer in etcd (impl/raft/sizes.py)."""
    settings = ["members=2", "terms=1", "elected=true", "proposals=0", "changes=2", "remove=true", "slow_applies=2"]
    assert compare("raft-replication", settings, NODE, Limits()).verdict is Verdict.HOLDS
    [cause] = differences_of(compare("raft-replication", [*settings, "apply_bytes=1"], NODE, Limits()))
    assert cause["fields"] == ["state.node.raft.log.applying_size"]
    ours, theirs = [cause["first"][who]["state"]["node"]["raft"]["log"]["applying_size"] for who in ("ours", "theirs")]
    assert theirs == ours + 2


def differences_of(result: Result) -> list[Any]:
    differences = result.details["differences"]
    assert isinstance(differences, list)
    return differences


def test_random_ways_find_it_too_and_make_it_short() -> None:
    result = compare_at_random("raft-vote-granted-twice", [], NODE, 20_000, 1, Limits())
    assert result.verdict is Verdict.VIOLATED
    [cause] = differences_of(result)
    assert "voted_for" in cause["fields"]
    assert result.message.endswith("this scenario gives the reference the bug vote_granted_twice on purpose")
    assert len(cause["first"]["history"]) <= 2  # the earlier vote of that term, and perhaps what has led to it
    assert " agree on " not in str(result)


def test_a_random_path_ends_when_no_member_offers_an_event() -> None:
    """A single member leads after its first step, and has no budget for another."""
    result = compare_at_random("raft-elections", ["members=1", "proposals=0", "heartbeats=0", "crashes=0"], NODE, 20, 1, Limits())
    assert (result.verdict, result.details["walked"]) == (Verdict.UNKNOWN, 20)


def test_random_ways_without_a_difference_prove_nothing() -> None:
    result = compare_at_random("raft-membership", [], NODE, 200, 2, Limits())
    assert (result.verdict, result.details["walked"], result.details["differences"]) == (Verdict.UNKNOWN, 200, [])


def test_the_same_seed_takes_the_same_way() -> None:
    one, other = [compare_at_random("raft-vote-granted-twice", [], NODE, 20_000, 5, Limits()).details for _ in range(2)]
    assert one == other


def test_a_limit_is_no_pass() -> None:
    assert compare("raft-crash", [], NODE, expire_after(checks=3)).verdict is Verdict.UNKNOWN


@pytest.mark.parametrize(
    ("scenario", "settings", "node", "problem"),
    [
        ("register", [], NODE, "expected a scenario of the system raft, got one of register"),
        ("raft-elections", [], "reference", "returns its state as the reference does and has its options"),
        ("raft-elections", ["partitions=1"], NODE, "partitions: expected none: only the reference supports it"),
        ("raft-asynchronous-writes", [], NODE, "vote_request_after_write: expected none"),
    ],
)
def test_what_cannot_be_compared_is_rejected(scenario: str, settings: list[str], node: str, problem: str) -> None:
    with pytest.raises(InvalidInput, match=problem):
        compare(scenario, settings, node, Limits())


def test_bugs_are_the_references_alone(tmp_path: Path) -> None:
    path = tmp_path / "lost.yaml"
    path.write_text("system: raft\nsize: {terms: 1, crashes: 1, messages: 2}\nfaults: [vote_not_stored]\nexpected: violated\n")
    result = compare(str(path), [], NODE, Limits())
    assert result.verdict is Verdict.VIOLATED


def test_a_difference_in_the_first_state_is_shown() -> None:
    result = compare("raft-elections", ["members=2", "terms=1", "node.elected=true"], NODE, Limits())
    assert (result.verdict, result.details["local_transitions"]) == (Verdict.VIOLATED, 0)
    assert result.message.startswith("the first states of 2 members differ; ")
    assert all("term" in cause["fields"] for cause in differences_of(result))
