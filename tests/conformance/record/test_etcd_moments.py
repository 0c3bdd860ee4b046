"""The aimed faults of `record etcd`: each moment is tried, and is counted only if a fault has hit it."""

import json
import sys
from collections import Counter
from pathlib import Path
from random import Random
from typing import Any
from unittest.mock import MagicMock, Mock

import pytest

from kubeproof.conformance.record.etcd import moments
from kubeproof.conformance.record.etcd.command import record
from kubeproof.conformance.record.etcd.edges import Edges, Revisions
from kubeproof.conformance.record.etcd.faults import choose_moments, plan_round
from kubeproof.conformance.record.etcd.moments import MOMENTS, Aim, Moment, Need, select_moments
from kubeproof.conformance.record.etcd.record import Plan
from kubeproof.conformance.record.etcd.server import select_flags
from kubeproof.conformance.record.etcd.traffic import TimedTraffic
from kubeproof.conformance.record.etcd.watcher import mark_cancellation
from kubeproof.conformance.record.etcd.workload import SPARE_KEY, WRITES
from tests import commands
from tests.conformance.record.etcd import make_clients_patient, require_fixed_etcd

pytestmark = pytest.mark.xdist_group("processes")

OF_THE_MANUAL = "kill", "pause", "leader"
BY_NAME = {moment.name: moment for moment in MOMENTS}
SNAPSHOT = BY_NAME["long enough for a snapshot"]


@pytest.mark.parametrize("seed", range(3))
def test_each_round_of_the_manuals_command_has_every_fault_and_moment(seed: int) -> None:
    chosen, omitted = choose_moments(OF_THE_MANUAL, 3, "linux")
    steps = plan_round(OF_THE_MANUAL, chosen, 0, Random(seed))
    assert omitted == []
    assert Counter(moment for _, moment in steps if moment) == {moment: moment.tries for moment in MOMENTS}
    assert {fault for fault, moment in steps if moment is None} == set(OF_THE_MANUAL)


def test_later_rounds_give_a_moment_its_other_faults() -> None:
    rounds = [plan_round(OF_THE_MANUAL, [SNAPSHOT], number, Random(0)) for number in range(3)]
    assert [fault for steps in rounds for fault, moment in steps if moment] == ["pause", "kill", "pause"]


@pytest.mark.parametrize(
    ("faults", "members", "platform", "sentence"),
    [
        (OF_THE_MANUAL, 3, "darwin", "not tried: a fault at a write, which needs Linux"),
        (OF_THE_MANUAL, 2, "linux", "not tried: a fault long enough for a snapshot, which needs at least three members"),
        (("pause",), 3, "linux", "not tried: a fault within a compaction, which needs --faults kill"),
    ],
)
def test_a_moment_that_is_omitted_is_named(faults: tuple[str, ...], members: int, platform: str, sentence: str) -> None:
    chosen, omitted = choose_moments(faults, members, platform)
    assert sentence in omitted
    assert len(chosen) + len(omitted) == len(MOMENTS)
    assert not any(moment.name in sentence for moment in chosen)


@pytest.mark.parametrize(
    ("consent", "names"),
    [
        ((), []),
        ((Need.COMPACTION,), ["within a compaction"]),
        ((Need.STRESS,), ["after a defragmentation", "among forced commits"]),
    ],
    ids=["none", "compact", "stress"],
)
def test_a_given_store_gets_only_the_moments_to_which_its_user_consents(consent: tuple[Need, ...], names: list[str]) -> None:
    assert [moment.name for moment in select_moments(consent)[0]] == names


def test_a_binary_gets_only_flags_that_it_has(tmp_path: Path) -> None:
    fake = tmp_path / "etcd"
    fake.write_text('#!/bin/sh\ncase "$2" in --old=1|--experimental-new=2) exit 0;; esac\nexit 2\n')
    fake.chmod(0o755)
    assert select_flags(str(fake), {"old": 1, "new": 2, "unknown": 3}) == ["--old=1", "--experimental-new=2"]


@pytest.mark.parametrize(
    ("server", "absent"),
    [("3.2.32", {"LeaseLeases", '"LEASE"'}), ("3.6.18", set()), ("3.7.0-rc.1", set())],
    ids=["3.2", "3.6", "3.7"],
)
def test_the_requests_suit_the_release(server: str, absent: set[str]) -> None:
    traffic = TimedTraffic(server, 1, 0)
    requests = json.dumps([traffic.generate_request() for _ in range(2000)])
    words = "LeaseLeases", '"LEASE"', "keys_only", "serializable", '"TTL": 1,'
    assert {word for word in words if word not in requests} == absent


def test_a_short_lease_gets_its_key_only_after_its_grant() -> None:
    traffic = TimedTraffic("3.6.18", 1, 0)
    requests = [traffic.generate_request()[1] for _ in range(2000)]
    lease = [req["ID"] for req in requests if req.get("TTL") == 1][-1]
    assert not any(req.get("key") == "A" for req in requests)
    traffic.learn({"ID": lease, "TTL": 1})
    op, req = traffic.generate_request()
    assert (op, req["key"], req["lease"]) == ("Put", "A", lease)


def test_a_compacted_revision_ends_a_watch_as_for_etcds_client() -> None:
    assert mark_cancellation({"compact_revision": 23}) == {"compact_revision": 23, "canceled": True}
    assert mark_cancellation({"header": {"revision": 23}}) == {"header": {"revision": 23}}


def test_each_compaction_is_watched_once_and_no_watch_starts_before_the_recording() -> None:
    revisions = Revisions(first=100, latest=105)
    edges = Edges({"key": "a", "range_end": "z"}, ("b",), revisions, seed=1)
    assert edges.draw_at_compaction() is None
    revisions.compacted = 100
    assert (edges.draw_at_compaction() or {})["start_revision"] == 100
    assert edges.draw_at_compaction() is None
    assert {edges.draw_varied().get("start_revision", 100) for _ in range(300)} == set(range(100, 106))
    assert min(edges.draw_in_future()["start_revision"] for _ in range(30)) > 106


def record_at(chosen: list[Moment], plan: Plan, path: Path, monkeypatch: pytest.MonkeyPatch) -> tuple[str, list[dict[str, Any]]]:
    """Return the summary and the events of a recording that tries each of these moments once."""
    monkeypatch.setattr(moments, "MOMENTS", [moment._replace(tries=1) for moment in chosen])
    summary = record(require_fixed_etcd(), plan, "run", None, str(path))
    assert summary.as_expected, summary.text
    assert summary.is_complete, summary.text
    return summary.text, [json.loads(line) for line in path.read_text().splitlines()[1:]]


def list_moments(events: list[dict[str, Any]], action: str) -> list[str]:
    return [event["args"]["moment"] for event in events if event["action"] == action and "args" in event]


@pytest.mark.long
def test_one_member_is_killed_at_each_moment(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    make_clients_patient(monkeypatch)
    path = tmp_path / "run.ndjson"
    text, events = record_at([*MOMENTS], Plan(clients=4, operations=1, faults=("kill",)), path, monkeypatch)
    hit = list_moments(events, "crash")
    for moment in choose_moments(["kill"], 1, sys.platform)[0]:
        assert f"{hit.count(moment.name)} of 1 {moment.name}" in text
    # These wait for the member. A kill races with the other moments, so only their count is checked.
    assert "after a defragmentation" in hit, text
    assert "at a write" in hit or sys.platform != "linux", text
    checked = commands.run(["check", str(path)], tmp_path)
    assert checked.returncode == 0, checked.stdout


@pytest.mark.long
def test_a_paused_member_gets_a_snapshot(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    text, events = record_at([SNAPSHOT], Plan(members=3, operations=1, faults=("pause",)), tmp_path / "run", monkeypatch)
    assert "1 of 1 long enough for a snapshot" in text
    assert list_moments(events, "pause") == [SNAPSHOT.name]


@pytest.mark.skipif(sys.platform != "linux", reason="Only Linux limits the files of another process.")
def test_the_write_that_fails_is_a_put_of_the_spare_key(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("kubeproof.conformance.record.etcd.faults.CALM_S", 0)
    monkeypatch.setattr("kubeproof.conformance.record.etcd.faults.plan_round", lambda *_: [("kill", BY_NAME["at a write"])])
    text, events = record_at([*MOMENTS], Plan(clients=4, operations=1, faults=("kill",)), tmp_path / "run", monkeypatch)
    assert "1 of 1 at a write" in text
    start = next(
        place for place, event in enumerate(events) if event["action"] == "invoke" and is_put_of_spare_key(event["args"])
    )
    end = next(place for place in range(start + 1, len(events)) if events[place]["actor"] == events[start]["actor"])
    assert "unknown" in events[end]["args"]
    meanwhile = [event["args"]["op"] for event in events[start + 1 : end] if event["action"] == "invoke"]
    assert WRITES.isdisjoint(meanwhile)


def is_put_of_spare_key(call: dict[str, Any]) -> bool:
    return call["op"] == "Put" and call["req"]["key"] == SPARE_KEY


@pytest.mark.long
def test_a_snapshot_that_was_not_sent_is_not_counted(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    too_short = SNAPSHOT._replace(needs=(), during_outage=lambda _: None)
    text, events = record_at([too_short], Plan(operations=1, faults=("pause",)), tmp_path / "run", monkeypatch)
    assert "0 of 1 long enough for a snapshot" in text
    assert list_moments(events, "pause") == []


def test_the_watches_stay_open_until_they_have_caught_up_after_a_snapshot() -> None:
    watcher = Mock(next_revision=6)
    load = MagicMock(latest=5)
    load.watch.return_value.__enter__.return_value = [watcher]
    load.send.return_value = {}
    with SNAPSHOT.reach(Aim(load, [Mock()], Random(0))):
        load.send.return_value = {"succeeded": True, "header": {"revision": 900}}
    has_caught_up, _ = load.wait.call_args.args
    assert not has_caught_up()
    watcher.next_revision = 901
    assert has_caught_up()
