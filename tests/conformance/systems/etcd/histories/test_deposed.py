"""An early expiry is a hazard only if the Run shows how a paused leader has revoked the lease."""

import json
from pathlib import Path
from typing import Any

import pytest

from tests.conformance.systems.etcd.histories.test_run import START, call, expiry, judged, resp

Events = list[dict[str, Any]]


def at(member: str, events: Events) -> Events:
    invoke, returned = events
    return [invoke | {"args": invoke["args"] | {"member": member}}, returned]


def fault(ms: int, action: str, member: str = "m3") -> Events:
    return [{"action": action, "actor": member, "time_ms": ms}]


def renewal(ms: int, member: str = "m1") -> Events:
    return at(member, call(ms, "LeaseKeepAlive", {"ID": 7}, resp=resp(2, ID=7, TTL=10)))


def missing(ms: int, lease: int = 7, revision: int = 3) -> Events:
    return call(ms, "LeaseKeepAlive", {"ID": lease}, resp=resp(revision, ID=lease))


def grant(ms: int, lease: int, ttl: int) -> Events:
    return call(ms, "LeaseGrant", {"ID": lease, "TTL": ttl}, resp=resp(2, ID=lease, TTL=ttl))


def read(ms: int) -> Events:
    return call(ms, "Range", {"key": "b"}, resp=resp(2))


# START grants the lease 7 for 10 s.
PAUSE = fault(3_000, "pause")
RENEWAL = renewal(9_000)
RESUME = fault(11_000, "resume")
EXPIRY = expiry(11_050)
KNOWN = {
    "a watch shows it": [*PAUSE, *RENEWAL, *RESUME, *EXPIRY],
    "a renewal shows it": [*PAUSE, *RENEWAL, *RESUME, *missing(11_050, revision=2)],
    "it is reported again later": [*PAUSE, *RENEWAL, *RESUME, *EXPIRY, *missing(16_000)],
    "the others serve after an election": [*PAUSE, *read(3_600), *RENEWAL, *RESUME, *EXPIRY],
    "an earlier pause": [*fault(100, "pause", "m2"), *fault(900, "resume", "m2"), *PAUSE, *RENEWAL, *RESUME, *EXPIRY],
}
OTHERS = {
    "no fault": [*RENEWAL, *EXPIRY],
    "a kill": [*fault(3_000, "crash"), *RENEWAL, *fault(11_000, "start"), *EXPIRY],
    "a kill within the pause": [*PAUSE, *fault(4_000, "crash"), *RENEWAL, *RESUME, *EXPIRY],
    "a follower is paused": [*PAUSE, *read(3_050), *RENEWAL, *RESUME, *EXPIRY],
    "another member resumes": [*PAUSE, *RENEWAL, *fault(11_000, "resume", "m2"), *EXPIRY],
    "it expires within the pause": [*PAUSE, *RENEWAL, *expiry(10_900), *RESUME, *missing(11_050)],
    "it expires long after": [*PAUSE, *RENEWAL, *RESUME, *expiry(13_100)],
    "the leader has seen a recent renewal": [*renewal(2_900), *PAUSE, *RENEWAL, *RESUME, *EXPIRY],
    "only the deposed leader has renewed it": [*PAUSE, *RESUME, *renewal(11_010, "m3"), *EXPIRY],
    "it is granted within the pause": [*PAUSE, *grant(4_000, 8, 10), *RESUME, *missing(11_050, 8, 2)],
}


@pytest.mark.parametrize("case", KNOWN)
def test_the_known_bug_is_named_with_its_member_and_its_pause(tmp_path: Path, case: str) -> None:
    events = [*START, *KNOWN[case]]
    result = judged(tmp_path / "run", events).as_json()
    assert result["verdict"] == "holds"
    assert "lease_kept" not in result["properties"]
    assert result["excused"]
    for hazard in result["excused"]:
        assert f"m3 has just resumed from its pause on line {events.index(*PAUSE) + 2}" in hazard["cause"]


@pytest.mark.parametrize("case", OTHERS)
def test_any_other_early_expiry_is_a_violation(tmp_path: Path, case: str) -> None:
    result = judged(tmp_path / "run", [*START, *OTHERS[case]]).as_json()
    assert result["properties"]["lease_kept"] == "violated"
    assert "excused" not in result


@pytest.mark.parametrize("conflict", [[], call(50, "Range", {"key": "a"}, resp=resp(2))], ids=["alone", "after a conflict"])
def test_the_known_bug_hides_no_other_lease(tmp_path: Path, conflict: Events) -> None:
    absences = [*missing(11_050, 7, 2), *missing(11_060, 8, 2)]
    events = [*START, *conflict, *grant(100, 8, 100), *PAUSE, *RENEWAL, *RESUME, *absences]
    result = judged(tmp_path / "run", events).as_json()
    assert len(result["excused"]) == 1
    assert "79039 ms too early" in json.dumps(result["violations"])
