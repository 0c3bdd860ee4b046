"""Scenarios of leases: what is asked for where, and what makes no sense."""

from collections import Counter
from contextlib import suppress
from typing import Any

import pytest

from kubeproof.conformance.explore.explorer import Broken, Exploration
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.scenarios.scenario import BUGS, list_shipped, load
from kubeproof.conformance.systems.election.model.labels import RESOURCE_LABELS
from kubeproof.conformance.systems.lease import model as lease
from kubeproof.conformance.systems.lease.model import labels
from kubeproof.impl.etcd.bugs import KNOWN_BUGS

WITH_BUGS = [path.stem for path in list_shipped(BUGS) if path.stem.startswith("lease-")]


def test_scenarios_name_bugs_that_there_are() -> None:
    assert {bug for name in WITH_BUGS for bug in load(name).bugs} <= set(KNOWN_BUGS)
    assert len(WITH_BUGS) >= 10


def test_every_label_is_borne_somewhere_and_told() -> None:
    borne: Counter[str] = Counter()
    runs: tuple[dict[str, Any], ...] = (
        {"keepalives": 1, "ttl": 1, "ticks": 1},
        {"members": 1, "terms": 1, "keepalives": 1, "revocations": 1},
        {"members": 1, "terms": 1, "keepalives": 1, "checkpoints": True},
        {"members": 1, "keepalives": 1, "crashes": 1, "ticks": 2},
        {"members": 1, "terms": 1, "clients": 2, "lock": True, "fencing": True},
    )
    for settings in runs:
        exploration = Exploration(lease.model(**settings), Limits())
        with suppress(Broken):
            exploration.run()
            assert {label for label, count in exploration.coverage()[1].items() if count} >= set(exploration.model.labels)
        borne += exploration.coverage()[1]
    assert set(borne) - set(RESOURCE_LABELS) == {
        each for name, each in vars(labels).items() if name.isupper() and isinstance(each, str)
    }


ALWAYS = {"revoked_only_if_expired", "granted_lives_for_ttl", "leases_are_of_log", "keys_go_with_leases"}
ASKED = {"keepalive_is_honest", "no_renew_after_revoke", "not_found_is_honest"}
LOCK = {"one_living_owner", "no_write_of_a_former_owner"}


@pytest.mark.parametrize(
    ("settings", "ids"),
    [
        ({}, ALWAYS),
        ({"keepalives": 1}, ALWAYS | ASKED),
        ({"lock": True, "clients": 2}, ALWAYS | LOCK),
        (
            {"keepalives": 1, "any_revocation": True, "any_not_found": True},
            (ALWAYS | ASKED) - {"revoked_only_if_expired", "not_found_is_honest"},
        ),
    ],
)
def test_what_is_asked_for(settings: dict[str, Any], ids: set[str]) -> None:
    assert {each.id for each in lease.model(**settings).always} == ids


@pytest.mark.parametrize(
    ("settings", "problem"),
    [
        ({"fencing": True}, "fencing: expected together with lock"),
        ({"bugs": ["nope"]}, "expected one of .*, got 'nope'"),
    ],
)
def test_what_makes_no_sense_is_refused(settings: dict[str, Any], problem: str) -> None:
    with pytest.raises(InvalidInput, match=problem):
        lease.model(**settings)
