"""`kubeproof bugs`: what ships is found with a silent control, and a row that proves nothing is said to."""

from pathlib import Path
from typing import Any

import msgspec
import pytest

from kubeproof.conformance.catalogue import MAPS, load_known_bugs
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios import scenario as scenarios
from kubeproof.conformance.scenarios import track_record as bugs
from kubeproof.conformance.scenarios.refine import Refinement, refine
from kubeproof.conformance.scenarios.scenario import Bug, Scenario

TWICE = "raft-vote-granted-twice"


@pytest.fixture(autouse=True)
def _evidence_goes_elsewhere(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))


def test_what_ships_says_whose_bug_it_is() -> None:
    for id_, scenario in bugs.load_bugs().items():
        assert bugs.get_bug_reference(scenario), id_
        assert bugs.describe_cause(scenario), id_
        assert scenario.bug.effect, id_


def test_the_reference_is_where_the_bug_is_declared() -> None:
    assert bugs.get_bug_reference(bugs.load_bugs()["store-lone-tombstone"]) == "etcd#19179"


SCHEDULED = "reproduced by a schedule of the simulator; the docstring of raft/model says why no search finds it"
ONE_REQUEST = "one request shows it in any state, and the models do not send it; tests/impl has a test with the bug and without"
WITHOUT_A_ROW = {
    "bootstrapped_with_other_peers": SCHEDULED,
    "commit_not_checked_after_removal": SCHEDULED,
    "inflight_bytes_leak": SCHEDULED,
    "keys_only_without_lease": ONE_REQUEST,
    "nested_puts_cost_nothing": ONE_REQUEST,
    "pre_candidate_keeps_leader": SCHEDULED,
    "pre_candidate_keeps_votes": SCHEDULED,
    "read_index_dropped_before_own_commit": SCHEDULED,
    "read_index_forwarded_with_term": SCHEDULED,
    "removal_not_applied": SCHEDULED,
    "removed_id_used_again": SCHEDULED,
    "restored_from_backup": SCHEDULED,
    "snapshot_ack_below_pending_ignored": SCHEDULED,
    "snapshot_check_ignores_outgoing": SCHEDULED,
    "snapshot_that_demotes_refused": SCHEDULED,
    "uncommitted_size_leak": SCHEDULED,
    "updated_learner_forgotten": ONE_REQUEST,
}
"""Switches that no row turns on, with the reason."""


def test_all_other_switches_have_a_row() -> None:
    in_rows = {name for scenario in bugs.load_bugs().values() for name in scenario.bugs}
    assert load_known_bugs().keys() - in_rows == WITHOUT_A_ROW.keys()


def test_a_bug_is_found_and_its_control_is_silent() -> None:
    result = bugs.check_bug(TWICE, Limits())
    assert (result.verdict, result.kind, result.property, result.message) == (Verdict.HOLDS, "bug", "election_safety", "")
    details = dict(result.details)
    assert Path(str(details.pop("counterexample"))).exists()
    assert details.pop("states") == bugs.load_bugs()[TWICE].get_pinned_count()
    assert len(details.pop("story")) == len(details.pop("sentences")) == details.pop("steps")
    assert details.pop("replay").startswith("kubeproof replay ")
    assert details.pop("violation").startswith("No two members are leader in the same term.")
    assert details == {
        "bug": TWICE,
        "reference": "Raft paper, section 5.2",
        "fault": "vote_granted_twice",
        "engine": "explore",
        "off": "holds",
        "on": "violated",
        "refused_by": {"raft": "grant_vote.voted_for_no_other"},
        "effect": "a second leader is elected in the same term",
        "description": "A vote is granted although another candidate already has it.",
    }


LIVENESS = "nothing wrong is done, only too little"
TOO_SHORT = (
    "its lease is too short for the axiom `timing`, so nothing is promised; judged without it in test_election_refinement.py"
)
BEYOND = "no specification has both compacted logs and changes of membership"
DIES = "who has died does nothing wrong any more"
OTHERS = "an implementation that is not ours is bound to no specification"
WHOLE = "a whole member of etcd is mapped only to its store; the specification of the other part is asked in raft-..."
NOT_REFUSED = {
    "election-accepted-timing": TOO_SHORT,
    "election-clock-rates": TOO_SHORT,
    "election-failed-update-forgets-lease": TOO_SHORT,
    "election-fast-path-without-fallback": LIVENESS,
    "election-no-recovery": LIVENESS,
    "election-one-shot": LIVENESS,
    "election-recovery-without-gate": "the specification has no leader whose work goes on while it recovers",
    "election-release-before-cancel": TOO_SHORT,
    "election-stale-release": TOO_SHORT,
    "etcd-answered-before-sync": WHOLE,
    "etcd-read-index-id-reused": WHOLE,
    "etcd-two-snapshots": DIES,
    "lease-lock-no-fencing": "its leases are as they should be; that clients have stopped is promised nowhere",
    "node-abandoned-eviction": LIVENESS,
    "pysyncobj-commit-index-falls": OTHERS,
    "pysyncobj-committed-entry-overwritten": OTHERS,
    "pysyncobj-match-index-falls": OTHERS,
    "pysyncobj-next-index-behind": OTHERS,
    "pysyncobj-older-term-committed": OTHERS,
    "pysyncobj-two-leaders-after-restart": OTHERS,
    "raft-auto-leave-only-by-proposer": LIVENESS,
    "raft-campaign-with-pending-snapshot": "the campaign is as safe; what it breaks is `no_panic`",
    "raft-entries-applied-over-snapshot": BEYOND,
    "raft-joint-conf-state-lost": BEYOND,
    "raft-learner-refuses-votes": LIVENESS,
    "raft-lost-append-not-repeated": LIVENESS,
    "raft-lower-term-pre-vote-ignored": LIVENESS,
    "raft-pagination-skips-entries": "what the application makes of entries is in no specification",
    "raft-removed-leader-leads-on": LIVENESS,
    "raft-stale-leader-unanswered": LIVENESS,
    "store-checkpoint-lost": "leases live longer than checkpoints say, which no specification forbids",
    "store-put-cannot-be-applied": DIES,
    "store-unknown-sort-target": DIES,
    "tikv-raft-pre-vote-rejected-in-term-zero": OTHERS,
    "watch-event-duplicated": "a response is a set of events, so none is in it twice",
    "watch-future-progress": "the client has got everything up to there, as it wants nothing",
    "watch-progress-silenced": LIVENESS,
}
"""Bugs of which no specification is asked, with the reason."""


def test_all_other_bugs_take_steps_that_a_specification_refuses() -> None:
    """No specification has a map for the control plane."""
    others = {id_: each for id_, each in bugs.load_bugs().items() if each.system != "control-plane"}
    assert {id_ for id_, each in others.items() if not (each.bug and each.bug.refused_by)} == set(NOT_REFUSED)


def test_each_specification_with_a_mapping_rejects_a_documented_bug() -> None:
    assert set(MAPS) - {spec for each in bugs.load_bugs().values() for spec in each.bug.refused_by} == set()


def test_a_limit_while_its_steps_are_judged_is_unknown(monkeypatch: pytest.MonkeyPatch) -> None:
    judged: list[Refinement] = []

    def control_only(*given: Any, **options: Any) -> Refinement:
        if judged:
            raise LimitReached("too late")
        judged.append(refine(*given, **options))
        return judged[0]

    monkeypatch.setattr("kubeproof.conformance.scenarios.explore.refine", control_only)
    result = bugs.check_bug(TWICE, Limits())
    assert (result.verdict, result.message) == (
        Verdict.UNKNOWN,
        "with the bug, the steps were not checked against raft: too late",
    )


def test_a_bug_that_is_refused_for_another_reason_is_no_pass() -> None:
    twice = bugs.load_bugs()[TWICE]
    assert twice.bug is not None
    other = msgspec.structs.replace(twice.bug, refused_by={"raft": "grant_vote.up_to_date"})
    result = bugs.check_bug_scenario(TWICE, msgspec.structs.replace(twice, bug=other), Limits())
    assert result.verdict is Verdict.VIOLATED
    assert result.message.endswith("expected steps rejected by grant_vote.up_to_date of raft, got grant_vote.voted_for_no_other")


def planted(**changes: Any) -> Scenario:
    """The register with two servers, in which a client does not find what it wrote: a bug without a switch."""
    sound = Scenario("register", Verdict.VIOLATED, {"servers": 2, "clients": 2}, property="reads_a_write", bug=Bug("a book", {}))
    return msgspec.structs.replace(sound, **changes)


def test_a_control_that_is_violated_is_no_pass() -> None:
    result = bugs.check_bug_scenario("planted", planted(), Limits())
    assert (result.verdict, result.details["off"], result.details["on"]) == (Verdict.VIOLATED, "violated", "violated")
    assert result.message.startswith("even without the bug, reads_a_write is violated")


def test_a_bug_that_is_not_found_is_no_pass() -> None:
    result = bugs.check_bug_scenario("planted", planted(size={"servers": 1, "clients": 2}), Limits())
    assert (result.verdict, result.details["off"], result.details["on"]) == (Verdict.VIOLATED, "holds", "holds")
    assert result.message.startswith("the bug should violate reads_a_write, but the search has missed the bug")


def test_another_property_than_expected_is_no_pass() -> None:
    twice = bugs.load_bugs()[TWICE]
    result = bugs.check_bug_scenario(TWICE, msgspec.structs.replace(twice, property="log_matching"), Limits())
    assert (result.verdict, result.details["off"], result.details["on"]) == (Verdict.VIOLATED, "holds", "violated")
    assert "the bug should violate log_matching, but election_safety is violated" in result.message


def test_a_control_that_proves_nothing_is_no_pass() -> None:
    """Nobody is elected in a control that must see a leader."""
    twice = bugs.load_bugs()[TWICE]
    result = bugs.check_bug_scenario(TWICE, msgspec.structs.replace(twice, size=twice.size | {"terms": 0}), Limits())
    assert (result.verdict, result.details["off"]) == (Verdict.UNKNOWN, "unknown")
    assert result.message == "without the bug: no step changes the initial state within terms=0"
    result = bugs.check_bug_scenario(
        TWICE, msgspec.structs.replace(twice, size=twice.size | {"members": 4, "messages": 3}), Limits()
    )
    assert (result.verdict, result.details["off"]) == (Verdict.VIOLATED, "violated")
    assert "without the bug, sometimes is violated" in result.message


def test_a_limit_is_unknown() -> None:
    assert bugs.check_bug(TWICE, Limits(time_limit_s=0)).verdict is Verdict.UNKNOWN


def test_an_unknown_bug_is_rejected() -> None:
    with pytest.raises(InvalidInput, match=r"nope: no such bug \(`kubeproof bugs --list` lists all\)"):
        bugs.check_bug("nope", Limits())


def test_an_option_of_the_control_is_what_makes_the_bug() -> None:
    scenario = planted(bug=Bug("a book", {"mended": True, "old": False}))
    assert bugs.describe_cause(scenario) == "mended=false, old=true"
    assert bugs.get_bug_reference(scenario) == "a book"


def test_a_size_of_the_control_is_what_makes_the_bug() -> None:
    scenario = planted(bug=Bug("a book", {"servers": 1}))
    assert bugs.describe_cause(scenario) == "servers=2"
    assert bugs.check_bug_scenario("planted", scenario, Limits()).verdict is Verdict.HOLDS


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        ("system: raft\nexpected: violated\nproperty: no_panic\nfaults: [vote_granted_twice]\n", "expected bug.reference"),
        ("system: raft\nexpected: violated\nproperty: no_panic\nbug: {}\n", "expected bug.reference"),
        ("system: raft\nexpected: violated\nproperty: no_panic\nbug: {reference: a book}\n", "bugs or bug.control"),
        ("system: raft\nexpected: violated\nfaults: [vote_granted_twice]\nbug: {}\n", "a property"),
        ("system: raft\nexpected: holds\nproperty: no_panic\nfaults: [vote_granted_twice]\nbug: {}\n", "expected: violated"),
    ],
)
def test_a_row_that_says_too_little_is_refused(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, text: str, problem: str) -> None:
    monkeypatch.setattr(scenarios, "FOLDER", tmp_path)
    (tmp_path / "bugs").mkdir()
    (tmp_path / "bugs" / "planted.yaml").write_text(text)
    with pytest.raises(InvalidInput, match=r"planted\.yaml") as refused:
        bugs.load_bugs()
    assert problem in str(refused.value)
