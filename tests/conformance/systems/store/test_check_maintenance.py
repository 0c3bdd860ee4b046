"""Recorded answers with alarms, hashes and a quota, and what `check --all` reports after a difference."""

import json
from pathlib import Path

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.acceptance import accept_keys
from kubeproof.conformance.systems.store.recorded_responses import journal
from tests.conformance.systems.store.test_check_answers import COMPACTED, head, ok

QUOTA = 100_000
OWN = {"memberID": -5, "alarm": "NOSPACE"}
NO_SPACE = {"code": 8, "msg": "etcdserver: mvcc: database space exceeded"}
EMPTY_KEY = {"code": 3, "msg": "etcdserver: key is not provided"}
PUT = {"key": "a", "value": "1"}
COST = 258
NESTED = {"success": [{"request_txn": {"success": [{"request_put": PUT}]}}]}
PUT_INSIDE = {"header": {}, "succeeded": True, "responses": [{"response_put": ok(2)}]}
SERVED = ok(2, succeeded=True, responses=[{"response_txn": PUT_INSIDE}])
UNTYPED = {"memberID": 1}


def served(op, req, resp, **more):
    return {"op": op, "req": req, "resp": resp, **more}


def refused(op, req, err, **more):
    return {"op": op, "req": req, "err": err, **more}


def count(revision, keys):
    return served("Range", {"key": "a", "count_only": True}, ok(revision, count=keys))


WRONG_READ = served("Range", {"key": "absent"}, ok(1, count=9))


@pytest.fixture
def differences(tmp_path: Path):
    """Return the messages of `check --all` on some lines."""

    def check(*lines):
        path = tmp_path / "answers.ndjson"
        first = head(len(lines), quota_backend_bytes=QUOTA, member_id=OWN["memberID"])
        path.write_text("".join(json.dumps(line) + "\n" for line in [first, *({"i": i} | line for i, line in enumerate(lines))]))
        result = check_file(str(path), None, Limits(), all_violations=True)
        messages = [violation.message for violation in result.details.violations or ()]
        assert result.verdict is (Verdict.VIOLATED if messages else Verdict.HOLDS), result.message
        return messages

    return check


def numbers(messages):
    return [int(message.split()[1]) for message in messages]


@pytest.mark.parametrize(("size", "fits"), [(QUOTA - COST - 1, True), (QUOTA - COST, False)])
def test_the_recorded_size_decides_what_the_quota_refuses(differences, size, fits):
    assert bool(differences(count(1, 0), served("Put", PUT, ok(2), db_size=size))) != fits
    assert bool(differences(refused("Put", PUT, NO_SPACE, db_size=size))) == fits


def test_the_quota_comes_before_the_validation_and_the_alarm_after_it(differences):
    assert not differences(
        refused("Put", {}, NO_SPACE, db_size=QUOTA),
        served("Alarm", {}, ok(1, alarms=[OWN])),
        refused("Put", {}, EMPTY_KEY, db_size=0),
        refused("Put", PUT, NO_SPACE, db_size=0),
        served("Alarm", {"action": "DEACTIVATE", **OWN}, ok(1, alarms=[OWN])),
        served("Put", PUT, ok(2), db_size=0),
    )


@pytest.mark.parametrize(
    ("bug", "lines"),
    [
        ("etcd#22134", [served("Txn", NESTED, SERVED, db_size=QUOTA), count(2, 1), served("Alarm", {}, ok(2))]),
        ("etcd#14254", [refused("Txn", {}, NO_SPACE, db_size=QUOTA), served("Alarm", {}, ok(1, alarms=[OWN]))]),
        (
            "etcd#13084",
            [
                served("Alarm", {"action": "ACTIVATE", **UNTYPED}, ok(1, alarms=[UNTYPED])),
                served("Alarm", {"action": "DEACTIVATE", **UNTYPED}, ok(1, alarms=[UNTYPED])),
            ],
        ),
    ],
)
def test_a_fixed_bug_is_named_once(differences, bug, lines):
    [message] = differences(count(1, 0), *lines)
    assert message.startswith("request 1 ")
    assert bug in message


@pytest.mark.parametrize(
    "line",
    [
        served("Put", PUT, ok(2), db_size=QUOTA),
        refused("Txn", {}, NO_SPACE, db_size=QUOTA - 1),
        refused("Txn", NESTED, COMPACTED, db_size=QUOTA),
        served("Txn", NESTED, ok(2), db_size=QUOTA),
        served("Alarm", {"action": "ACTIVATE", **UNTYPED}, ok(1, alarms=[OWN])),
    ],
)
def test_a_similar_difference_is_not_taken_for_a_known_bug(differences, line):
    [message] = differences(count(1, 0), line)
    assert "etcd#" not in message


def test_a_wrong_error_of_an_invalid_transaction_is_not_taken_for_a_known_bug(differences):
    invalid = {"success": [{"request_txn": {"success": [{"request_put": {"value": "1"}}]}}]}
    alarm = served("Alarm", {"action": "ACTIVATE", **OWN}, ok(1, alarms=[OWN]))
    [message] = differences(count(1, 0), alarm, refused("Txn", invalid, COMPACTED, db_size=0))
    assert "etcd#" not in message


def test_a_missing_crash_is_not_taken_for_the_previous_bug(differences):
    alarm = served("Alarm", {"action": "ACTIVATE", **UNTYPED}, ok(2, alarms=[UNTYPED]))
    delete = {"request_delete_range": {"key": "a", "range_end": "\0"}}
    txn = refused("Txn", {"success": [delete, {"request_put": {"key": "a", "ignore_value": True}}]}, COMPACTED)
    found = differences(count(1, 0), served("Put", PUT, ok(2)), alarm, txn)
    assert ["etcd#13084" in message for message in found] == [True, False]
    assert "panics" in found[1]


def test_the_advice_on_a_known_bug_has_its_key(differences, tmp_path):
    differences(count(1, 0), served("Txn", NESTED, SERVED, db_size=QUOTA))
    [violation] = check_file(str(tmp_path / "answers.ndjson"), None, Limits()).details.violations
    assert '"same_answers: etcd#22134"' in violation.advice


@pytest.mark.parametrize("changes_max", [1, 2, 1000])
def test_a_refused_write_is_taken_back(differences, monkeypatch, changes_max):
    monkeypatch.setattr(journal, "CHANGES_MAX", changes_max)
    found = differences(
        served("LeaseGrant", {"ID": 7, "TTL": 100}, ok(1, ID=7, TTL=100)),
        served("Put", {"key": "b"}, ok(2)),
        served("Put", PUT | {"lease": 7}, ok(3)),
        refused("DeleteRange", {"key": "a"}, EMPTY_KEY),
        count(3, 1),
        served("LeaseRevoke", {"ID": 7}, ok(4)),
        count(4, 0),
        count(4, 1),
    )
    assert numbers(found) == [3, 7]
    assert ["all earlier responses agree" in message for message in found] == [True, False]


def test_the_check_ends_where_the_stores_have_other_content(differences):
    assert numbers(differences(count(1, 0), WRONG_READ, served("Put", PUT, ok(3)), count(3, 1), WRONG_READ)) == [1, 2]


@pytest.mark.parametrize(("later", "expected"), [(count(1, 0), []), (WRONG_READ, [2])])
def test_a_write_with_another_effect_can_be_accepted_and_hides_nothing(differences, later, expected):
    with accept_keys({"same_answers: request 1 (Compact) err"}):
        assert numbers(differences(count(1, 0), served("Compact", {"revision": 5}, ok(1)), later)) == expected


@pytest.mark.parametrize(("elapsed_s", "is_plausible"), [(0, False), (50, False), (60, True)])
def test_a_lease_may_have_lost_the_time_that_the_recording_took(differences, elapsed_s, is_plausible):
    grant = served("LeaseGrant", {"ID": 7, "TTL": 100}, ok(1, ID=7, TTL=100))
    query = served("LeaseTimeToLive", {"ID": 7}, ok(1, ID=7, TTL=40, grantedTTL=100), elapsed_s=elapsed_s)
    assert bool(differences(grant, query)) != is_plausible


def test_an_accepted_field_hides_no_later_one_of_its_response(differences):
    key = "same_answers: request 0 (Range) resp.header.revision"
    with accept_keys({key}) as acceptance:
        assert differences(count(1, 0), count(1, 0)) == []
        assert acceptance.tested == {key}
    with accept_keys({key.replace("0", "1")}) as acceptance:
        assert differences(count(1, 0), count(7, 0)) == []
        assert numbers(differences(count(1, 0), count(7, 9))) == [1]
    assert [*acceptance.too_wide.values()] == [[f"{key.replace('0', '1')} and resp.count"]]
