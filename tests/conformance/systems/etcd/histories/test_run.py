"""Runs of etcd: answers with all fields, leases that end by themselves, and watches that fall silent."""

import json
from pathlib import Path
from typing import Any

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.systems.etcd.histories.order import Conflict, find_order
from kubeproof.conformance.systems.etcd.histories.run import read_run

HEADER = {"kubeproof": "run", "version": 1, "system": "etcd"}
KV = {"key": "a", "value": "1", "create_revision": 2, "mod_revision": 2, "version": 1, "lease": 7}
ALL = {"create_request": {"key": "\0", "range_end": "\0", "start_revision": 1}}


def call(ms: int, op: str, req: dict[str, Any], **answer: Any) -> list[dict[str, Any]]:
    invoke = {"action": "invoke", "actor": "client-0", "time_ms": ms, "args": {"member": "m1", "op": op, "req": req}}
    return [invoke, {"action": "return", "actor": "client-0", "time_ms": ms + 1, "args": answer}]


def watched(ms: int, revision: int, **resp: Any) -> dict[str, Any]:
    resp["header"] = {"revision": revision}
    return {"action": "watch_response", "actor": "watcher-0", "time_ms": ms, "args": {"resp": resp}}


def resp(revision: int, **fields: Any) -> dict[str, Any]:
    return {"header": {"revision": revision}, **fields}


DELETE_ALL = {"request_delete_range": {"key": "_", "range_end": "\0"}}
COMPACTED = {"code": 11, "msg": "etcdserver: mvcc: required revision has been compacted"}
START = [
    {"action": "watch_request", "actor": "watcher-0", "time_ms": 0, "args": {"member": "m1", "req": ALL}},
    *call(1, "LeaseGrant", {"TTL": 10, "ID": 7}, resp=resp(1, ID=7, TTL=10)),
    *call(5, "Put", {"key": "a", "value": "1", "lease": 7, "prev_kv": True}, resp=resp(2)),
    watched(7, 2, events=[{"kv": KV}]),
]


def judged(path: Path, events: list[dict[str, Any]]) -> Result:
    path.write_text("\n".join(json.dumps(each) for each in (HEADER, *events)))
    return check_file(str(path), None, Limits())


def test_a_run_says_what_it_contains(tmp_path: Path) -> None:
    assert judged(tmp_path / "run", START).as_json()["contents"] == "2 operations of 1 client with puts of 1 key, and 1 watch"


def expiry(ms: int) -> list[dict[str, Any]]:
    return [
        watched(ms, 3, events=[{"type": "DELETE", "kv": {"key": "a", "mod_revision": 3}}]),
        *call(ms, "Range", {"key": "a"}, resp=resp(3)),
    ]


@pytest.mark.parametrize(
    ("events", "broken"),
    [
        (call(9, "Range", {"key": "a"}, resp=resp(2, count=1, kvs=[KV])), None),
        (call(9, "Range", {"key": "a"}, resp=resp(2, count=1, kvs=[KV | {"lease": 8}])), "linearizable"),
        (call(9, "Range", {"key": "a"}, resp=resp(2)), "linearizable"),
        (call(9, "DeleteRange", {"key": "", "range_end": "\0", "prev_kv": True}, resp=resp(3, deleted=1, prev_kvs=[KV])), None),
        (
            call(9, "Compact", {"revision": 2}, err=COMPACTED),
            "linearizable",
        ),
        (call(9, "Range", {"key": "a", "revision": 1}, err=COMPACTED), "error_justified"),
        (call(9, "Put", {"key": "a", "lease": 7}, err={"code": 5, "msg": "etcdserver: requested lease not found"}), "lease_kept"),
        (call(9, "LeaseKeepAlive", {"ID": 7}, resp=resp(2, ID=7, TTL=11)), "lease_terms"),
        ([watched(9, 3, events=[{"kv": KV | {"mod_revision": 3, "version": 2}}])], "revision_causal"),
        (
            [
                *call(8, "Txn", {"success": [{"request_put": {"key": key}} for key in "bc"]}, unknown="timeout"),
                *[
                    watched(
                        9,
                        3,
                        fragment=key == "b",
                        events=[{"kv": {"key": key, "create_revision": 3, "mod_revision": 3, "version": 1}}],
                    )
                    for key in "bc"
                ],
            ],
            None,
        ),
        (expiry(10_100), None),
        (expiry(9_000), "lease_kept"),
        ([*call(8_000, "LeaseKeepAlive", {"ID": 7}, resp=resp(2, ID=7, TTL=10)), *expiry(12_000)], "lease_kept"),
        ([*call(9, "Put", {"key": "b"}, resp=resp(3)), *call(4_000, "Range", {"key": "c"}, resp=resp(3))], None),
        ([*call(9, "Put", {"key": "b"}, resp=resp(3)), *call(6_000, "Range", {"key": "c"}, resp=resp(3))], "watch_alive"),
        (
            [
                {"action": "watch_request", "actor": "watcher-0", "time_ms": 8, "args": {"req": {"cancel_request": {}}}},
                *call(9, "Put", {"key": "b"}, resp=resp(3)),
                *call(6_000, "Range", {"key": "c"}, resp=resp(3)),
            ],
            None,
        ),
        (call(8_000, "LeaseKeepAlive", {"ID": 7}, resp=resp(2, ID=7)), "lease_kept"),
        (call(8_000, "LeaseTimeToLive", {"ID": 7}, resp=resp(2, ID=7, TTL=-1)), "lease_kept"),
        (call(9_500, "LeaseKeepAlive", {"ID": 7}, resp=resp(2, ID=7)), None),
        (
            [
                *call(8, "DeleteRange", {"key": "a"}, unknown="timeout"),
                watched(4_000, 3, events=[{"type": "DELETE", "kv": {"key": "a", "mod_revision": 3}}]),
                *call(4_000, "Range", {"key": "a"}, resp=resp(3)),
            ],
            None,
        ),
        (
            [
                *call(8, "Put", {"key": "b"}, resp=resp(3)),
                watched(8, 3, events=[{"kv": {"key": "b", "create_revision": 3, "mod_revision": 3, "version": 1}}]),
                *call(8, "Put", {"key": "d"}, unknown="timeout"),
                *call(8, "DeleteRange", {"key": "_", "range_end": "c"}, unknown="timeout"),
                watched(9, 4, events=[{"type": "DELETE", "kv": {"key": key, "mod_revision": 4}} for key in "ab"]),
                *call(10, "Range", {"key": "c"}, resp=resp(4)),
            ],
            None,
        ),
        (call(9, "Txn", {"success": [DELETE_ALL, {"request_put": {"key": "a", "ignore_value": True}}]}, unknown="timeout"), None),
    ],
)
def test_runs(tmp_path: Path, events: list[dict[str, Any]], broken: str | None) -> None:
    result = judged(tmp_path / "run.ndjson", [*START, *events])
    assert (result.verdict, result.property) == ("violated" if broken else "holds", broken), result.message


def happens(ms: int, action: str, *members: str, **args: Any) -> list[dict[str, Any]]:
    return [{"action": action, "actor": each, "time_ms": ms, "args": args} for each in members]


def finds(ms: int, **options: Any) -> list[dict[str, Any]]:
    return call(ms, "Range", {"key": "a", **options}, resp=resp(2, count=1, kvs=[KV]))


def renews(ms: int) -> list[dict[str, Any]]:
    return call(ms, "LeaseKeepAlive", {"ID": 7}, resp=resp(2, ID=7, TTL=10))


ONE, THREE = happens(8, "start", "m1"), happens(8, "start", "m1", "m2", "m3")
HOUR = 3_600_000
NOT_FOUND = {"code": 5, "msg": "etcdserver: requested lease not found"}
GRANT_AGAIN = call(10_200, "LeaseGrant", {"TTL": 10, "ID": 7}, resp=resp(3, ID=7, TTL=10))
ENDS = {
    "a read finds its key": ([*THREE, *finds(HOUR)], "leases_end"),
    "the revision has not moved": ([*THREE, *call(HOUR, "Range", {"key": "b"}, resp=resp(2))], "leases_end"),
    "it is renewed": ([*THREE, *renews(HOUR)], "leases_end"),
    "it has time left": (call(HOUR, "LeaseTimeToLive", {"ID": 7}, resp=resp(2, ID=7, TTL=3, grantedTTL=10)), "leases_end"),
    "a sole member lists it": ([*ONE, *call(HOUR, "LeaseLeases", {}, resp=resp(2, leases=[{"ID": 7}]))], "leases_end"),
    "a sole member has its key": ([*ONE, *finds(HOUR, serializable=True)], "leases_end"),
    "a sole member has no election": ([*ONE, *finds(25_000)], "leases_end"),
    "a minority is down": ([*THREE, *happens(9, "crash", "m3"), *finds(HOUR)], "leases_end"),
    "the restart comes too late": (
        [*ONE, *happens(HOUR, "crash", "m1"), *happens(HOUR, "start", "m1"), *finds(HOUR)],
        "leases_end",
    ),
    "it is renewed long after its revocation": (
        [*call(9, "LeaseRevoke", {"ID": 7}, resp=resp(3)), expiry(11)[0], *renews(20_000)],
        "leases_end",
    ),
    "it has expired": ([*expiry(10_100), *call(HOUR, "Range", {"key": "a"}, resp=resp(3))], None),
    "one of three members may be stale": ([*THREE, *finds(HOUR, serializable=True)], None),
    "three members may have an election": ([*THREE, *finds(25_000)], None),
    "it is kept alive": ([*ONE, *(each for ms in range(8_000, 80_000, 8_000) for each in renews(ms)), *finds(80_000)], None),
    "leaders change": ([*THREE, *(happens(ms, "move_leader", "m1")[0] for ms in range(0, 80_000, 8_000)), *finds(80_000)], None),
    "a majority is down": ([*THREE, *happens(9, "crash", "m2", "m3"), *happens(HOUR, "start", "m2"), *finds(HOUR + 9_000)], None),
    "its member is paused": ([*ONE, *happens(9, "pause", "m1"), *happens(HOUR, "resume", "m1"), *finds(HOUR + 1)], None),
    "a fault lasts": ([*happens(9, "fault", "environment", name="partition", seconds=3600), *finds(HOUR)], None),
    "requests time out": ([*call(20_000, "Range", {"key": "a"}, unknown="timeout"), *finds(45_000)], None),
    "its id is granted again": ([*expiry(10_100), *GRANT_AGAIN, *call(10_300, "Range", {"key": "a"}, resp=resp(3))], None),
    "its id is granted again before the watch tells": ([*expiry(10_100)[1:], *GRANT_AGAIN, expiry(10_300)[0]], None),
    "only a watch shows an early end": (expiry(5_000)[:1], "lease_kept"),
    "only a read shows an early end": (expiry(4_000)[1:], "lease_kept"),
    "only a read shows a timely end": (expiry(10_100)[1:], None),
    "a revocation does not find it": (call(9, "LeaseRevoke", {"ID": 7}, err=NOT_FOUND), "lease_kept"),
}


@pytest.mark.parametrize(("events", "broken"), ENDS.values(), ids=ENDS)
def test_a_lease_ends_and_not_early(tmp_path: Path, events: list[dict[str, Any]], broken: str | None) -> None:
    result = judged(tmp_path / "run.ndjson", [*START, *events])
    assert (result.verdict, result.property) == ("violated" if broken else "holds", broken), result.message


@pytest.mark.parametrize(("ms", "broken"), [(10_100, None), (9_000, "lease_kept")])
def test_a_lease_whose_grant_has_no_response_expires_like_any_other(tmp_path: Path, ms: int, broken: str | None) -> None:
    grant = call(1, "LeaseGrant", {"TTL": 10, "ID": 7}, unknown="timeout")
    result = judged(tmp_path / "run.ndjson", [START[0], *grant, *START[3:], *expiry(ms)])
    assert (result.verdict, result.property) == ("violated" if broken else "holds", broken), result.message


@pytest.mark.parametrize(
    ("server", "req", "kv", "verdict"),
    [
        ("3.7.5", {}, {}, "holds"),
        ("3.6.18", {}, {}, "violated"),
        ("3.7.5", {"sort_target": "VALUE"}, {}, "violated"),
        ("3.7.5", {"keys_only": False}, {"value": "1"}, "violated"),
        ("3.7.5", {}, {"lease": 8}, "violated"),
        ("3.7.5", {}, {"create_revision": 1}, "violated"),
    ],
    ids=["known", "other release", "sorted by value", "with values", "other lease", "other creation"],
)
def test_only_the_known_bug_may_omit_a_lease(
    tmp_path: Path, server: str, req: dict[str, Any], kv: dict[str, Any], verdict: str
) -> None:
    found = resp(2, count=1, kvs=[KV | {"value": "", "lease": 0} | kv])
    txn = {"success": [{"request_range": {"key": "a", "keys_only": True} | req}]}
    events = [*START, *call(9, "Txn", txn, resp=resp(2, succeeded=True, responses=[{"response_range": found}]))]
    path = tmp_path / "run.ndjson"
    path.write_text("\n".join(map(json.dumps, (HEADER | {"options": {"server": server}}, *events))))
    result = check_file(str(path), None, Limits())
    assert result.verdict == verdict
    assert verdict == "violated" or "etcd#22209" in json.dumps(result.as_json())


def test_a_grant_without_a_response_does_not_extend_a_lease_that_exists(tmp_path: Path) -> None:
    grant = call(9, "LeaseGrant", {"TTL": 100, "ID": 7}, unknown="timeout")
    assert judged(tmp_path / "run.ndjson", [*START, *grant, *expiry(10_100)]).verdict == "holds"


def test_a_conflict_that_another_choice_resolves_is_not_blamed() -> None:
    """The revision 3 is first taken for the expiry, which the read of `a` refutes. Only the last read is wrong."""
    events = [
        *START[1:5],
        *call(9, "Put", {"key": "b"}, unknown="timeout"),
        *call(20_000, "Range", {"key": "a"}, resp=resp(3, count=1, kvs=[KV])),
        *call(20_002, "Range", {"key": "c"}, resp=resp(3, count=1)),
    ]
    content = "".join(f"{json.dumps(each)}\n" for each in (HEADER, *events))
    recording = read_run("run.ndjson", iter([content.encode()]))
    with pytest.raises(Conflict) as raised:
        find_order(recording.operations[:2] + recording.operations[3:], recording.operations[2:3], {}, recording.begin, Limits())
    assert raised.value.operation is recording.operations[-1]


@pytest.mark.parametrize(("ms", "is_checked"), [(11_000, False), (HOUR, True)])
def test_the_end_of_a_lease_is_checked_only_long_after_its_ttl(tmp_path: Path, ms: int, is_checked: bool) -> None:
    result = judged(tmp_path / "run.ndjson", [*START, *expiry(10_100), *call(ms, "Range", {"key": "a"}, resp=resp(3))])
    assert ("leases_end" in result.details["properties"]) == is_checked


@pytest.mark.parametrize(
    ("events", "message"),
    [
        ([{"action": "return", "actor": "client-9", "args": {}}], ":8: args.actor: expected a request of client-9 before"),
        (call(9, "Put", {"key": 5}, resp=resp(3)), ":9: args: req.key: expected `str`, got `int`"),
        (call(9, "Put", {"key": "a", "ignore_value": True}, resp=resp(3)), ":9: args.req: expected a put with its value"),
        (call(9, "Txn", {"success": [{}]}, resp=resp(3, succeeded=True)), ":9: args.resp: expected 1 responses, got 0"),
    ],
)
def test_what_no_recorder_writes(tmp_path: Path, events: list[dict[str, Any]], message: str) -> None:
    result = judged(tmp_path / "run.ndjson", [*START, *events])
    assert result.verdict == "invalid"
    assert message in result.message


@pytest.mark.parametrize(
    ("events", "verdict"),
    [([], "invalid"), (START[:1], "invalid"), (START[3:4], "unknown"), (call(1, "Put", {"key": "a"}, resp=resp(2)), "unknown")],
)
def test_nothing_to_check(tmp_path: Path, events: list[dict[str, Any]], verdict: str) -> None:
    result = judged(tmp_path / "run.ndjson", events)
    assert (result.verdict, result.details["properties"]) == (verdict, {})


def test_a_store_without_versions(tmp_path: Path) -> None:
    """As kine. All but the versions is judged."""
    kv = {key: value for key, value in KV.items() if key != "version"}
    events = [*START[:5], watched(7, 2, events=[{"kv": kv}]), *call(9, "Range", {"key": "a"}, resp=resp(2, count=1, kvs=[kv]))]
    result = judged(tmp_path / "run.ndjson", events)
    assert (result.verdict, result.message) == ("holds", "the store has no versions of keys, so none are checked")
    assert judged(tmp_path / "run.ndjson", [*events[:6], *finds(9)]).property == "watch_reliable", "only its events lack them"
    events += call(11, "Range", {"key": "a"}, resp=resp(2, count=1, kvs=[kv | {"value": "2"}]))
    assert judged(tmp_path / "run.ndjson", events).property == "linearizable"


@pytest.mark.parametrize("later", [4, 10**15])
def test_a_store_that_others_use(tmp_path: Path, later: int) -> None:
    """Others make any number of revisions; a change of a recorded key needs a request."""
    begin = HEADER | {"options": {"revision": 1}}
    kv = {"key": "a", "value": "1", "create_revision": 3, "mod_revision": 3, "version": 1}
    events = [
        *call(5, "Put", {"key": "a", "value": "1"}, resp=resp(3)),
        *call(9, "Range", {"key": "a"}, resp=resp(later, count=1, kvs=[kv])),
    ]
    path = tmp_path / "run.ndjson"
    path.write_text("\n".join(map(json.dumps, (begin, *events))))
    assert check_file(str(path), None, Limits()).verdict == "holds"
    path.write_text("\n".join(map(json.dumps, (begin, *events[2:]))))
    assert check_file(str(path), None, Limits()).property == "linearizable"


@pytest.mark.parametrize(("order", "shown"), [({}, "b"), ({"sort_order": "ASCEND"}, "d")])
def test_limits_of_sorted_reads(tmp_path: Path, order: dict[str, str], shown: str) -> None:
    """Without an order, etcd sorts only the keys within the limit, and the next one."""
    kvs = {key: {"key": key, "create_revision": at, "mod_revision": at, "version": 1} for at, key in enumerate("dcba", 2)}
    writes = [event for at, key in enumerate("dcba", 2) for event in call(at, "Put", {"key": key}, resp=resp(at))]
    read = {"key": "a", "range_end": "\0", "limit": 1, "sort_target": "CREATE", **order}
    answer = resp(5, count=4, more=True, kvs=[kvs[shown]])
    assert judged(tmp_path / "run.ndjson", [*writes, *call(20, "Range", read, resp=answer)]).verdict == "holds"


@pytest.mark.parametrize("key", ["a", "b"])
def test_what_is_seen_later_tells_which_lease_has_ended(tmp_path: Path, key: str) -> None:
    """No watch shows the revision 4, at which the lease of the other key ended."""
    events = [
        *call(8, "LeaseGrant", {"TTL": 10, "ID": 8}, resp=resp(2, ID=8, TTL=10)),
        *call(8, "Put", {"key": "b", "lease": 8}, resp=resp(3)),
        {"action": "watch_request", "actor": "watcher-0", "time_ms": 8, "args": {"req": {"cancel_request": {}}}},
        {
            "action": "watch_request",
            "actor": "watcher-0",
            "time_ms": 20_000,
            "args": {"req": {"create_request": ALL["create_request"] | {"start_revision": 5}}},
        },
        *call(20_000, "DeleteRange", {"key": "_", "range_end": "\0"}, resp=resp(5, deleted=1)),
        watched(20_000, 5, events=[{"type": "DELETE", "kv": {"key": key, "mod_revision": 5}}]),
    ]
    result = judged(tmp_path / "run.ndjson", [*START, *events])
    assert (result.verdict, result.property) == ("holds", None), result.message
