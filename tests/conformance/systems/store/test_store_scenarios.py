"""Scenarios of the store: what is asked for where, and what makes no sense."""

from collections import Counter
from contextlib import suppress
from typing import Any

import pytest

from kubeproof.conformance.explore.explorer import Broken, Exploration
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.scenarios.scenario import BUGS, list_shipped, load
from kubeproof.conformance.systems.store import model as store
from kubeproof.conformance.systems.store.model import labels
from kubeproof.impl.store import KNOWN_BUGS

WITH_BUGS = [path.stem for path in list_shipped(BUGS) if path.stem.startswith("store-")]


def test_scenarios_name_bugs_that_there_are() -> None:
    assert {bug for name in WITH_BUGS for bug in load(name).bugs} <= set(KNOWN_BUGS)
    assert len(WITH_BUGS) >= 11


def test_every_label_is_borne_somewhere_and_told() -> None:
    borne: Counter[str] = Counter()
    runs: tuple[dict[str, Any], ...] = (
        {"proposals": 3, "compactions": 1, "crashes": 1},
        {"past_reads": True, "compactions": 1},
        {"leases": True},
        {"unknown_sort": True},
        {"unknown_sort": True, "bugs": ["unknown_sort_target_accepted"]},
    )
    for settings in runs:
        exploration = Exploration(store.model(**settings), Limits())
        with suppress(Broken):
            exploration.run()
            assert exploration.coverage()[1].keys() == set(exploration.model.labels)
        borne += exploration.coverage()[1]
    assert set(borne) == {each for name, each in vars(labels).items() if name.isupper() and isinstance(each, str)}


SAFE = {"no_panic", "one_change_of_a_key", "revision_is_of_log", "reads_what_was_written", "history_is_kept"}


@pytest.mark.parametrize(
    ("settings", "ids"),
    [
        ({}, SAFE),
        ({"members": 2}, SAFE | {"members_agree"}),
        ({"leases": True}, SAFE | {"leases_are_of_log"}),
        ({"any_changes": True, "any_history": True}, SAFE - {"one_change_of_a_key", "history_is_kept"}),
    ],
)
def test_what_is_asked_for(settings: dict[str, Any], ids: set[str]) -> None:
    assert {each.id for each in store.model(**settings).always} == ids


@pytest.mark.parametrize(
    ("settings", "problem"),
    [
        ({"keys": 4}, "keys: expected 1 to 3, got 4"),
        ({"bugs": ["nope"]}, "expected one of .*, got 'nope'"),
    ],
)
def test_what_makes_no_sense_is_refused(settings: dict[str, Any], problem: str) -> None:
    with pytest.raises(InvalidInput, match=problem):
        store.model(**settings)
