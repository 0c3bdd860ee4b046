"""Scenarios of watches: what is asked for where, and what makes no sense."""

from collections import Counter
from typing import Any

import pytest

from kubeproof.conformance.explore.explorer import Exploration
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.scenarios.scenario import BUGS, list_shipped, load
from kubeproof.conformance.systems.store.model import labels as store_labels
from kubeproof.conformance.systems.watch import model as watch
from kubeproof.conformance.systems.watch.model import labels
from kubeproof.impl.store import KNOWN_BUGS

WITH_BUGS = [path.stem for path in list_shipped(BUGS) if path.stem.startswith("watch-")]


def test_every_bug_of_watches_has_a_scenario() -> None:
    bugs = list(KNOWN_BUGS)
    of_watches = set(bugs[bugs.index("progress_not_synchronised") :])
    assert {bug for name in WITH_BUGS for bug in load(name).bugs} == of_watches
    assert len(of_watches) == 7


def test_every_label_is_borne_somewhere_and_told() -> None:
    borne: Counter[str] = Counter()
    runs: tuple[dict[str, Any], ...] = (
        {"proposals": 2, "compactions": 1, "crashes": 1, "breaks": 1},
        {"members": 2, "proposals": 2, "snapshots": 1, "progress": 1},
        {"proposals": 2, "progress": 2, "notifications": True},
    )
    for settings in runs:
        exploration = Exploration(watch.model(**settings), Limits())
        exploration.run()
        seen = exploration.coverage()[1]
        assert seen.keys() == set(exploration.model.labels)
        assert all(seen.values())
        borne += seen
    of_the_store = {store_labels.APPLIED, store_labels.SCHEDULED, store_labels.COMMITTED, *store_labels.OF_CRASHES}
    own = {each for name, each in vars(labels).items() if name.isupper() and isinstance(each, str)}
    assert set(borne) == own | of_the_store | {store_labels.CRASHED_WITHIN_COMPACTION}


PROMISES = {
    *("ordered", "unique", "atomic", "reliable", "resumable", "bookmarkable"),
    *("from_start_revision", "only_what_is_wanted", "canceled_only_if_compacted"),
}


@pytest.mark.parametrize(
    ("settings", "possible"), [({}, {"catches_up"}), ({"any_progress": True}, {"catches_up", "progress_is_told"})]
)
def test_what_is_asked_for(settings: dict[str, Any], possible: set[str]) -> None:
    model = watch.model(**settings)
    assert {each.id for each in model.always} == PROMISES
    assert {each.id for each in model.recoverable} == possible


@pytest.mark.parametrize(
    ("settings", "witnesses"),
    [
        ({"proposals": 1}, set()),
        ({"proposals": 2}, {"a_victim"}),
        ({"mixed": True, "room": 2}, set()),
        ({"mixed": True, "room": 2, "watches": 2}, {"a_victim"}),
        ({"compactions": 1, "breaks": 1}, {"a_victim", "a_canceled_watch", "a_broken_stream"}),
        ({"start": 4, "progress": 1}, {"a_future_watch", "progress_told"}),
    ],
)
def test_what_must_be_seen(settings: dict[str, Any], witnesses: set[str]) -> None:
    assert {each.id for each in watch.model(**settings).sometimes} == witnesses


@pytest.mark.parametrize(
    ("settings", "problem"),
    [
        ({"watches": 3}, "watches: expected 1 or 2, got 3"),
        ({"snapshots": 1}, "snapshots: expected 0 with one member"),
        ({"bugs": ["nope"]}, "expected one of .*, got 'nope'"),
    ],
)
def test_what_makes_no_sense_is_refused(settings: dict[str, Any], problem: str) -> None:
    with pytest.raises(InvalidInput, match=problem):
        watch.model(**settings)
