"""The rare requests of `record etcd`: they are sent, a correct response passes, and the symptom of each bug is reported."""

import json
from pathlib import Path
from typing import Any

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.record.etcd import moments, rare_requests
from kubeproof.conformance.record.etcd.command import record
from kubeproof.conformance.record.etcd.rare_requests import EXTREME_LEASES, INT64_MIN, list_negative_revisions
from kubeproof.conformance.record.etcd.record import Plan
from kubeproof.conformance.run.limits import Limits
from tests.conformance.record.etcd import make_clients_patient, require_fixed_etcd
from tests.conformance.systems.etcd.histories.test_run import ALL, call, judged, resp, watched

pytestmark = pytest.mark.xdist_group("processes")

Events = list[dict[str, Any]]


def put(revision: int) -> Events:
    return call(10 * revision, "Put", {"key": f"k{revision}"}, resp=resp(revision))


def watch(start: int, revision: int) -> Events:
    req = {"create_request": ALL["create_request"] | {"start_revision": start}}
    return [{"action": "watch_request", "actor": "watcher-0", "args": {"req": req}}, watched(0, revision, created=True)]


def deliver(*revisions: int) -> Events:
    pairs = [{"key": f"k{each}", "create_revision": each, "mod_revision": each, "version": 1} for each in revisions]
    return [watched(0, revisions[-1], events=[{"kv": pair} for pair in pairs])]


def cancel(revision: int) -> Events:
    return [watched(0, 3, canceled=True, compact_revision=revision)]


COMPACTION = call(35, "Compact", {"revision": 2}, resp=resp(3))


@pytest.mark.parametrize(
    ("events", "broken"),
    [
        (watch(INT64_MIN, 3) + cancel(-1), None),
        (COMPACTION + watch(-1, 3) + cancel(2), None),
        (watch(-1, 3) + put(4) + deliver(4), None),
        (watch(-1, 3) + put(4) + deliver(2, 3, 4), None),
        (watch(-1, 3) + put(4) + put(5) + deliver(5), "watch_reliable"),
        (watch(-1, 3) + cancel(2), "error_justified"),
        (COMPACTION + watch(0, 3) + cancel(2), "error_justified"),
    ],
)
def test_a_watch_from_a_negative_revision_is_canceled_or_complete(tmp_path: Path, events: Events, broken: str | None) -> None:
    result = judged(tmp_path / "run", put(2) + put(3) + events)
    assert (result.verdict, result.property) == ("violated" if broken else "holds", broken), result.message


@pytest.mark.parametrize("lease", EXTREME_LEASES)
def test_an_extreme_lease_must_be_kept(tmp_path: Path, lease: int) -> None:
    grant = put(2) + call(30, "LeaseGrant", {"ID": lease, "TTL": 100}, resp=resp(2, ID=lease, TTL=100))
    lost = {"code": 5, "msg": "etcdserver: requested lease not found"}
    assert judged(tmp_path / "run", grant + call(40, "LeaseRevoke", {"ID": lease}, resp=resp(2))).verdict == "holds"
    assert judged(tmp_path / "run", grant + call(40, "LeaseRevoke", {"ID": lease}, err=lost)).property == "lease_kept"


def test_only_releases_after_debians_are_watched_from_negative_revisions() -> None:
    assert list_negative_revisions("3.4.23") == ()
    assert -1 in list_negative_revisions("3.5.0")


def record_briefly(plan: Plan, path: Path, monkeypatch: pytest.MonkeyPatch) -> tuple[str, Events]:
    """Return the summary and the events of a recording without aimed faults."""
    monkeypatch.setattr(moments, "MOMENTS", ())
    make_clients_patient(monkeypatch)
    text = record(require_fixed_etcd(), plan, "run", None, str(path)).text
    assert "has exited" not in text
    assert "has ended early" not in text
    return text, [json.loads(line) for line in path.read_text().splitlines()[1:]]


@pytest.mark.long
def test_leases_at_their_edges_are_kept(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    text, events = record_briefly(Plan(members=3, operations=1, faults=("restart",)), tmp_path / "run", monkeypatch)
    stop = next(place for place, event in enumerate(events) if event["action"] == "stop")

    def find_members(op: str, part: Events) -> dict[int, str]:
        calls = (event["args"] for event in part if event["action"] == "invoke")
        return {args["req"]["ID"]: args["member"] for args in calls if args["op"] == op}

    granted = find_members("LeaseGrant", events[:stop])
    renewed = find_members("LeaseKeepAlive", events[:stop])
    assert renewed.keys() >= {*rare_requests.FRESH_LEASES, *rare_requests.LATE_RENEWALS_S}, text
    assert all(granted[lease] != renewed[lease] for lease in rare_requests.FRESH_LEASES)
    assert granted.keys() & find_members("LeaseRevoke", events[stop:]).keys() >= {*EXTREME_LEASES}
    violations = check_file(str(tmp_path / "run"), None, Limits()).as_json().get("violations", ())
    assert not [found for found in violations if found["property"].startswith("lease")]


@pytest.mark.long
def test_one_member_gets_negative_watches_and_no_transfer(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    text, events = record_briefly(Plan(operations=1, faults=("leader",)), tmp_path / "run", monkeypatch)
    assert "no leadership transfer: it needs at least two members" in text
    requests = [event["args"]["req"] for event in events if "req" in event.get("args", ())]
    early = next((requests[:place] for place, req in enumerate(requests) if "physical" in req), requests)
    assert any(req.get("create_request", {}).get("start_revision") == -1 for req in early)
