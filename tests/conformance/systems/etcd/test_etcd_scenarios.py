"""Scenarios of etcd's members: what is asked for where, and what makes no sense."""

from typing import Any

import pytest

from kubeproof.conformance.explore.explorer import Exploration
from kubeproof.conformance.explore.plain import generate_successors, make_initial_state
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.scenarios.scenario import BUGS, FULL, QUICK, list_shipped, load
from kubeproof.conformance.systems.etcd import model as etcd
from kubeproof.impl.etcd.bugs import KNOWN_BUGS
from kubeproof.impl.raft.bugs import KNOWN_BUGS as RAFT_BUGS

NAMES = {group: [path.stem for path in list_shipped(group) if path.stem.startswith("etcd-")] for group in (QUICK, FULL, BUGS)}


def test_scenarios_name_bugs_that_there_are() -> None:
    assert {bug for name in NAMES[BUGS] for bug in load(name).bugs} <= {*KNOWN_BUGS, *RAFT_BUGS}
    assert len(NAMES[BUGS]) >= 5


@pytest.mark.parametrize("name", NAMES[FULL])
def test_big_scenarios_can_be_made(name: str) -> None:
    scenario = load(name)
    assert scenario.get_pinned_count()
    model = scenario.model()
    assert list(generate_successors(model, make_initial_state(model)))


@pytest.mark.parametrize("bug", ["read_index_id_reused", "read_index_context_reused"])
def test_either_half_of_the_bug_alone_shows_nothing(bug: str) -> None:
    """etcd and Raft have each mended their own (etcd#20418, raft#397)."""
    settings: dict[str, Any] = {"members": 3, "terms": 3, "reads": 1, "read_retries": 2, "candidates": 1}
    Exploration(etcd.model(**settings, unaware=True, bugs=[bug]), Limits()).run()


SAFE = {
    "no_panic",
    "acknowledged_writes_survive",
    "applied_in_order",
    "reads_are_linearizable",
    "reads_what_was_written",
    "applied_once",
    "has_what_was_written",
    "members_agree",
}


@pytest.mark.parametrize(
    ("settings", "ids", "witnesses"),
    [
        ({}, SAFE | {"acknowledged_writes_are_durable"}, set()),
        ({"stepwise": 1, "crashes": 1}, SAFE | {"acknowledged_writes_are_durable"}, {"an_unsynced_write", "a_replay"}),
        ({"members": 3, "terms": 3}, SAFE, {"a_deposed_leader"}),
        ({"members": 2, "learners": 1, "snapshot_count": 1}, SAFE, {"a_snapshot", "a_cut_log"}),
    ],
)
def test_what_is_asked_for(settings: dict[str, Any], ids: set[str], witnesses: set[str]) -> None:
    model = etcd.model(**settings)
    assert {each.id for each in model.always} == ids
    assert {each.id for each in model.sometimes} == witnesses


@pytest.mark.parametrize(
    ("settings", "problem"),
    [
        ({"learners": 1}, "learners: expected 0 to 0, got 1"),
        ({"unaware": True}, "unaware: expected more than one voter"),
        ({"bugs": ["nope"]}, "expected one of .*, got 'nope'"),
    ],
)
def test_what_makes_no_sense_is_refused(settings: dict[str, Any], problem: str) -> None:
    with pytest.raises(InvalidInput, match=problem):
        etcd.model(**settings)
