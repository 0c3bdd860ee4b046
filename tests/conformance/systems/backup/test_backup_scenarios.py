"""Scenarios of backups: it is known exactly how large a bump must be."""

from collections import Counter
from typing import Any

import pytest

from kubeproof.conformance.explore.explorer import Broken, Exploration
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.scenarios.scenario import BUGS, list_shipped
from kubeproof.conformance.systems.backup import model as backup
from kubeproof.conformance.systems.backup.model import labels
from tests.sampling import sample_first

WITH_BUGS = [path.stem for path in list_shipped(BUGS) if path.stem.startswith("backup-")]


def broken_by(**settings: Any) -> str | None:
    """The property that does not hold, if one does not."""
    try:
        Exploration(backup.model(**settings), Limits()).run()
    except Broken as broken:
        return broken.property.id
    return None


@pytest.mark.parametrize("writes", sample_first([2, 3]))
def test_a_bump_is_large_enough_if_it_is_larger_by_two_than_what_can_be_lost(writes: int) -> None:
    """A backup has one write at least."""
    lost = writes - 1
    assert broken_by(writes=writes, bump=lost + 2) is None
    assert broken_by(writes=writes, bump=lost + 1) == "watchers_are_told"
    assert broken_by(writes=writes, bump=lost - 1) == "revision_never_falls"


def test_all_bugs_are_looked_at() -> None:
    assert len(WITH_BUGS) == 7


def test_every_label_is_borne_somewhere_and_told() -> None:
    borne: Counter[str] = Counter()
    for model in (backup.model(writes=2, bump=3, compactions=1), backup.model(writes=2, bump=3, disconnects=1)):
        exploration = Exploration(model, Limits())
        exploration.run()
        assert {label for label, count in exploration.coverage()[1].items() if count} == set(exploration.model.labels)
        borne += exploration.coverage()[1]
    assert set(borne) == {each for name, each in vars(labels).items() if name.isupper() and isinstance(each, str)}


@pytest.mark.parametrize(
    ("settings", "problem"),
    [
        ({"keys": 4}, "keys: expected 1 to 3, got 4"),
        ({"leaves_out": ["nope"]}, "leaves_out: expected some of revision_never_falls, .*, got nope"),
    ],
)
def test_what_makes_no_sense_is_refused(settings: dict[str, Any], problem: str) -> None:
    with pytest.raises(InvalidInput, match=problem):
        backup.model(**settings)
