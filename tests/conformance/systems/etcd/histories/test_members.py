"""What a Run of etcd says about its members: that they keep running, and which member and fault a finding follows."""

import json
import re
from pathlib import Path
from typing import Any

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.settings.acceptance import accept_keys
from kubeproof.conformance.systems.etcd.histories import stretches

Events = list[dict[str, Any]]
RECORDER = "kubeproof record etcd"


def event(action: str, actor: str, **args: Any) -> Events:
    return [{"action": action, "actor": actor, "args": args}]


def call(op: str, req: dict[str, Any], revision: int, member: str = "m1", **fields: Any) -> Events:
    response = {"header": {"revision": revision}, **fields}
    return event("invoke", "client-0", member=member, op=op, req=req) + event("return", "client-0", resp=response)


def put(key: str, revision: int, member: str = "m1") -> Events:
    return call("Put", {"key": key, "value": "1"}, revision, member)


def watch(start: int, member: str = "m1") -> Events:
    request = {"create_request": {"key": "\0", "range_end": "\0", "start_revision": start}}
    return event("watch_request", "watcher-0", member=member, req=request)


def progress(revision: int) -> Events:
    return event("watch_response", "watcher-0", resp={"header": {"revision": revision}})


def check(folder: Path, events: Events, source: str = RECORDER) -> dict[str, Any]:
    header = {"kubeproof": "run", "version": 1, "system": "etcd", "source": source}
    path = folder / "run.ndjson"
    path.write_text("".join(json.dumps(line) + "\n" for line in (header, *events)))
    return check_file(str(path), None, Limits()).as_json()


STARTED = event("start", "m1") + put("a", 2) + put("b", 3)


def test_a_member_that_exits_by_itself_is_the_main_violation(screen, tmp_path: Path) -> None:
    result = check(tmp_path, STARTED + put("c", 3) + event("panic", "m1", reason="panic: page 7 is already freed"))
    assert [violation["property"] for violation in result["violations"]][:2] == ["members_run", "linearizable"]
    screen(result["violations"][0]["message"], match="^m1 .*: panic: page 7 is already freed")


@pytest.mark.parametrize(
    ("events", "verdict", "of_members"),
    [
        pytest.param(STARTED + event("crash", "m1"), "holds", "holds", id="killed"),
        pytest.param(STARTED + event("stop", "m1"), "holds", "holds", id="stopped"),
        pytest.param(STARTED[1:], "holds", None, id="no process is observed"),
        pytest.param(STARTED[:3], "unknown", None, id="hardly any response"),
        pytest.param(STARTED[:1] + event("panic", "m1"), "violated", "violated", id="exits before any request"),
    ],
)
def test_members_run_holds_only_for_observed_members(
    tmp_path: Path, events: Events, verdict: str, of_members: str | None
) -> None:
    result = check(tmp_path, events)
    assert (result["verdict"], result.get("properties", {}).get("members_run")) == (verdict, of_members)


@pytest.mark.parametrize(
    ("start", "source", "violations"), [(5, RECORDER, 1), (4, RECORDER, 0), (0, RECORDER, 0), (5, "shared streams", 0)]
)
def test_progress_before_the_start_of_a_watch(tmp_path: Path, start: int, source: str, violations: int) -> None:
    result = check(tmp_path, STARTED + watch(start) + progress(3) + progress(3), source)
    assert [violation["property"] for violation in result.get("violations", ())] == ["watch_bookmarkable"] * violations


def get(key: str, revision: int, changed: int = 0, member: str = "m1") -> Events:
    pair = {"key": key, "value": "1", "create_revision": changed, "mod_revision": changed, "version": 1}
    return call("Range", {"key": key}, revision, member, **({"count": 1, "kvs": [pair]} if changed else {}))


def kill(member: str = "m1", **args: str) -> Events:
    return event("crash", member, **args) + event("start", member)


def list_conflicts(folder: Path, events: Events) -> list[str]:
    violations = check(folder, events)["violations"]
    return [violation["message"] for violation in violations if violation["property"] == "linearizable"]


def list_falls(*messages: str) -> list[str]:
    """Return each member that is said to have come back, with its revision and the higher one that it had before."""
    return [" ".join(fall) for message in messages for fall in re.findall(r"(m\d) came back\D*(\d+)\D*(\d+)", message)]


def test_each_kill_that_loses_a_write_is_one_conflict(screen, tmp_path: Path) -> None:
    events = STARTED + kill(moment="at a write") + put("c", 3) + put("d", 4) + get("b", 4) + kill() + put("e", 5)
    events += kill() + put("f", 4) + get("d", 4) + get("e", 4)
    first, second = list_conflicts(tmp_path, events)
    assert list_falls(first, second) == ["m1 2 3", "m1 3 5"]
    assert "at a write" in first
    screen(first, second)


def test_a_compaction_is_not_blamed_for_a_revision_that_falls_later(screen, tmp_path: Path) -> None:
    events = STARTED + call("DeleteRange", {"key": "b"}, 4, deleted=1) + call("Compact", {"revision": 4}, 4)
    [message] = list_conflicts(tmp_path, events + kill() + get("a", 2, 2) + put("c", 3) + get("c", 3, 3))
    assert list_falls(message) == ["m1 2 4"]
    assert "compaction" not in message
    screen(message)


def test_a_wrong_compaction_hides_no_later_conflict_and_is_not_hidden(tmp_path: Path) -> None:
    wrong = call("Compact", {"revision": 3}, 4) + call("Compact", {"revision": 2}, 4)
    lost = put("c", 4) + get("c", 4)
    for events in (wrong + kill() + lost, lost + kill() + wrong):
        assert sorted(message.split()[0] for message in list_conflicts(tmp_path, STARTED + events)) == ["compaction", "read"]


def test_conflicts_about_other_keys_are_independent_without_a_fault(tmp_path: Path) -> None:
    events = STARTED + get("a", 3) + get("a", 3, 2) + get("a", 3) + put("c", 4) + get("c", 4)
    assert [message.split(" by ")[0] for message in list_conflicts(tmp_path, events)] == ["read a", "read c"]


def test_a_member_that_has_diverged_is_one_conflict_and_hides_no_other(screen, tmp_path: Path) -> None:
    events = STARTED + kill("m2")
    for revision in range(4, 64, 2):  # m2 has applied an entry twice.
        events += put(f"k{revision}", revision) + put(f"l{revision}", revision + 2, "m2") + get("z", revision + 1, member="m3")
        if revision % 10 == 0:
            events += kill("m2")
    events += kill("m3") + put("y", 64, "m3") + put("x", 65, "m3") + get("x", 65, member="m3")
    diverged, lost = list_conflicts(tmp_path, events)
    assert len(check(tmp_path, events)["violations"]) < 10
    screen(diverged, match="m2 gave .* kill of m2$")
    screen(lost, match="m3 gave .* kill of m3$")


def test_a_member_that_stays_diverged_hides_no_conflict_among_the_others(screen, tmp_path: Path) -> None:
    events = STARTED + kill("m2")
    for revision in range(4, 44, 2):  # m2 has applied an entry twice.
        events += put(f"k{revision}", revision) + put(f"l{revision}", revision + 2, "m2")
        if revision == 30:
            events += event("pause", "m3") + event("resume", "m3") + get("k30", 29, member="m3")
        events += get("z", revision + 1, member="m3")
    diverged, stale = list_conflicts(tmp_path, events)
    screen(diverged, match="kill of m2$")
    screen(stale, match="m3 gave .* pause of m3$")


def test_a_search_for_further_conflicts_that_ends_early_says_so(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(stretches, "BUDGET", 0)
    monkeypatch.setattr(stretches, "BUDGET_PER_OPERATION", 0)
    result = check(tmp_path, STARTED + get("a", 3) + get("b", 3) + watch(9) + progress(3))
    assert [violation["property"] for violation in result["violations"]] == ["linearizable", "watch_bookmarkable"]
    assert "the search for further conflicts has reached its limit" in json.dumps(result)


def test_no_accepted_key_lets_a_panic_or_a_conflict_pass(tmp_path: Path) -> None:
    for events in (event("panic", "m1", reason="panic: new"), kill() + put("c", 3) + watch(9) + progress(3) * 2):
        with accept_keys(()) as acceptance:
            check(tmp_path, STARTED + events)
        with accept_keys({*acceptance.found, "members_run", "linearizable"}):
            assert check(tmp_path, STARTED + events)["verdict"] == "violated"


def test_a_member_that_comes_back_behind_the_others_is_one_conflict(screen, tmp_path: Path) -> None:
    events = STARTED + get("b", 3, 3, "m2") + kill("m2") + put("c", 3, "m2")
    for revision in range(5, 45, 2):
        events += put(f"k{revision}", revision) + put(f"l{revision}", revision, "m2")
    [message] = list_conflicts(tmp_path, events)
    assert list_falls(message) == ["m2 2 3"]
    screen(message)


@pytest.mark.parametrize(
    ("faults", "origin"),
    [
        ([], "no fault"),
        (event("pause", "m2", moment="long enough for a snapshot"), "pause of m2 long enough for a snapshot$"),
        (kill("m2") + event("move_leader", "m1", to="m3"), "kill of m2, .* from m1 to m3$"),
        (event("fault", "partition"), "partition$"),
    ],
    ids=["none", "pause", "kill and transfer", "custom"],
)
def test_a_finding_of_a_watch_names_its_member_and_only_earlier_faults(
    screen, tmp_path: Path, faults: Events, origin: str
) -> None:
    [violation] = check(tmp_path, STARTED + watch(9, "m2") + faults + progress(3) + kill("m2"))["violations"]
    screen(violation["message"], match=f"m2 gave .*{origin}")


def deliver(key: str, revision: int) -> Events:
    pair = {"key": key, "value": "1", "create_revision": revision, "mod_revision": revision, "version": 1}
    return event("watch_response", "watcher-0", resp={"header": {"revision": revision}, "events": [{"kv": pair}]})


def test_a_compaction_is_not_blamed_for_a_later_fall_after_another_conflict(screen, tmp_path: Path) -> None:
    events = STARTED + kill() + put("c", 3) + kill() + put("d", 4) + call("Compact", {"revision": 4}, 4)
    first, second = list_conflicts(tmp_path, events + kill(moment="within a compaction") + put("e", 4))
    assert list_falls(first, second) == ["m1 2 3", "m1 3 4"]
    assert "within a compaction" in second
    screen(first, second)


def test_a_conflict_hides_no_later_loss_that_only_a_watch_shows(screen, tmp_path: Path) -> None:
    events = STARTED + get("b", 3) + watch(9) + progress(3) + watch(4) + deliver("c", 4)
    events += kill(moment="at a write") + get("a", 3, 2) + watch(9) + progress(3)
    messages = [violation["message"] for violation in check(tmp_path, events)["violations"]]
    assert "m1 3 4" in list_falls(*messages)
    screen(*messages, match="at a write")


def test_a_conflict_is_the_reason_why_expiries_are_not_checked(tmp_path: Path) -> None:
    events = STARTED + call("LeaseGrant", {"ID": 7, "TTL": 1}, 3, ID=7, TTL=1)
    assert check(tmp_path, events)["not_judged"]["lease_kept"] == "no leases that have expired"
    assert check(tmp_path, events + get("b", 3))["not_judged"]["lease_kept"] == "no legal order of the operations"


def test_a_compaction_that_was_rejected_and_cancels_a_watch_is_cited(screen, tmp_path: Path) -> None:
    rejected = event("invoke", "client-0", member="m2", op="Compact", req={"revision": 5})
    rejected += event("return", "client-0", err={"code": 11, "msg": "etcdserver: mvcc: required revision is a future revision"})
    canceled = watch(2) + event("watch_response", "watcher-0", resp={"canceled": True, "compact_revision": 5, "header": {}})
    for events, fate in (([], "no client"), (rejected, "rejected on line 8")):
        [violation] = check(tmp_path, STARTED + events + canceled)["violations"]
        screen(violation["message"], match=f"revision 5, .*{fate}")


@pytest.mark.parametrize(
    ("order", "limit", "keys", "verdict"),
    [
        ("ASCEND", 0, "bca", "holds"),
        ("ASCEND", 0, "cba", "holds"),
        ("DESCEND", 0, "acb", "holds"),
        ("ASCEND", 1, "c", "holds"),
        ("DESCEND", 2, "ac", "holds"),
        ("ASCEND", 0, "cab", "violated"),
        ("ASCEND", 1, "a", "violated"),
        ("ASCEND", 2, "cc", "violated"),
        ("DESCEND", 2, "cb", "violated"),
    ],
)
def test_a_sorted_range_may_have_its_ties_in_any_order(tmp_path: Path, order: str, limit: int, keys: str, verdict: str) -> None:
    fields = {"a": (2, 5, 2), "b": (3, 3, 1), "c": (4, 4, 1)}
    names = "create_revision", "mod_revision", "version"
    pairs = [{"key": key, "value": "1", **dict(zip(names, fields[key], strict=True))} for key in keys]
    request = {"key": "a", "range_end": "z", "sort_target": "VERSION", "sort_order": order, "limit": limit}
    read = call("Range", request, 5, count=3, kvs=pairs, more=bool(limit))
    assert check(tmp_path, STARTED + put("c", 4) + put("a", 5) + read)["verdict"] == verdict
