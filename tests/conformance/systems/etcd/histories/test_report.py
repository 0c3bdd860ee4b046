"""Reports of etcd's robustness tests: a small one that holds, and for each promise a change that breaks it."""

import copy
import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import Result
from kubeproof.impl.etcd.protobuf import encode
from kubeproof.impl.protobuf import write_field
from kubeproof.impl.store.requests import PutRequest

Objects = list[dict[str, Any]]

A, B = {"Key": "a", "Value": {"Value": "1"}}, {"Key": "b", "Value": {"Value": "2"}}


def txn(call: int, revision: int, *steps: dict[str, Any], deleted: int = 0) -> dict[str, Any]:
    answer = {"Txn": {"Results": [{"Deleted": deleted} for _ in steps]}, "Revision": revision}
    return operation(call, {"Type": "txn", "Txn": {"OperationsOnSuccess": steps}}, answer)


def read(call: int, revision: int, pairs: Objects, **wanted: Any) -> dict[str, Any]:
    request = {"Type": "range", "Range": {"Start": "a", "End": "c", **wanted}}
    return operation(call, request, {"Range": {"KVs": pairs, "Count": len(pairs)}, "Revision": revision})


def operation(call: int, request: dict[str, Any], answer: dict[str, Any]) -> dict[str, Any]:
    return {"ClientId": 1, "Input": request, "Call": call, "Output": answer, "Return": call + 5}


def put(pair: dict[str, Any]) -> dict[str, Any]:
    return {"Type": "put-operation", "Put": pair}


def event(pair: dict[str, Any], revision: int, **more: Any) -> dict[str, Any]:
    return {"Type": "put-operation", **pair, "Revision": revision, **more}


A2, B3 = A | {"ModRevision": 2, "Version": 1}, B | {"ModRevision": 3, "Version": 1}
OPERATIONS = [
    txn(10, 2, put(A)),
    read(20, 2, [A2]),
    txn(30, 3, put(B), put({"Key": "a", "Value": {"Value": "3"}})),
    txn(40, 4, {"Type": "delete-operation", "Delete": {"Key": "a"}}, deleted=1),
    read(50, 4, [B3]),
    read(60, 4, [A2], Revision=2),
    txn(70, 5, put(B)),
]
PREVIOUS = {"Value": {"Value": "1"}, "ModRevision": 2, "Version": 1}
WATCH = {
    "Request": {"Key": "", "Revision": 2, "WithPrefix": True, "WithPrevKV": True},
    "Responses": [
        {"Events": [event(A, 2, IsCreate=True)], "Revision": 2},
        {
            "Events": [event(B, 3, IsCreate=True), event({"Key": "a", "Value": {"Value": "3"}}, 3, PrevValue=PREVIOUS)],
            "Revision": 3,
        },
        {"IsProgressNotify": True, "Revision": 3},
        {"Events": [{"Type": "delete-operation", "Key": "a", "Revision": 4}], "Revision": 4},
        {"Events": [event(B, 5)], "Revision": 5},
    ],
}


def judged(folder: Path, operations: Objects, watch: dict[str, Any], stale: Objects = [], **dumps: Any) -> Result:  # noqa: B006
    files = {"client-1/operations.json": operations, "client-1/serializable.json": stale, "client-2/watch.json": [watch]}
    for name, objects in files.items():
        path = folder / name
        path.parent.mkdir(exist_ok=True)
        path.write_text("\n".join(json.dumps(each, **dumps) for each in objects))
    return check_file(str(folder), None, Limits())


@pytest.mark.parametrize("indent", [None, 2])
def test_a_good_report(tmp_path: Path, indent: int | None) -> None:
    result = judged(tmp_path, OPERATIONS, WATCH, [read(80, 2, [A2])], indent=indent)
    assert (result.verdict, result.message, result.details["format"]) == ("holds", "", "etcd-report")
    assert set(dict(result.details["properties"]).values()) == {"holds"}  # type: ignore[call-overload]
    assert result.details["not_judged"] == {
        "watch_filter": "no events of watches that select some keys",
        "no_revision_reuse": "no revision that two watches or reads return",
        "lease_terms": "no responses with the TTL of a lease",
        "error_justified": "no rejected reads or watches",
        "watch_alive": "no watches that were open for long enough",
        "lease_kept": "no leases that have expired",
        "leases_end": "no responses long after the TTL of a lease",
        "members_run": "no responses of members whose processes were observed",
    }


def test_promises_about_which_nothing_is_shown(tmp_path: Path) -> None:
    silent = {"Request": {"Key": ""}}
    result = judged(tmp_path, OPERATIONS[:5], silent)
    assert result.details["properties"] == dict.fromkeys(["linearizable", "revision_monotone", "header_revision"], "holds")
    assert {"watch_filter", "watch_reliable", "serializable_stale"} < dict(result.details["not_judged"]).keys()  # type: ignore[call-overload]


def remove(at: int) -> Callable[[Objects], object]:
    return lambda responses: responses.pop(at)


def edit(at: int, **fields: Any) -> Callable[[Objects], object]:
    return lambda responses: responses[at]["Events"][-1].update(fields)


WATCHES: dict[str, Callable[[Objects], object]] = {
    "watch_filter": list,  # nothing: the request is changed
    "watch_ordered": lambda responses: responses.insert(1, responses.pop(3)),
    "watch_unique": lambda responses: responses[4]["Events"].append(responses[4]["Events"][0]),
    "watch_atomic": lambda responses: responses.insert(2, {"Events": [responses[1]["Events"].pop()], "Revision": 3}),
    "watch_bookmarkable": lambda responses: responses[2].update(Revision=4),
    "watch_resumable": remove(0),
    "watch_is_create": edit(4, IsCreate=True),
    "watch_reliable": remove(3),
    "watch_prev_kv": edit(1, PrevValue=PREVIOUS | {"Version": 2}),
}


@pytest.mark.parametrize("name", WATCHES)
def test_a_watch_that_breaks_a_promise(tmp_path: Path, name: str) -> None:
    watch = copy.deepcopy(WATCH)
    WATCHES[name](watch["Responses"])  # type: ignore[arg-type]
    if name == "watch_filter":
        watch["Request"] |= {"Key": "a"}
    result = judged(tmp_path, OPERATIONS, watch)
    assert (result.verdict, result.property) == ("violated", name)
    assert result.message.startswith("the watch ")
    assert dict(result.details["properties"])["linearizable"] == "holds"  # type: ignore[call-overload]


@pytest.mark.parametrize(
    ("name", "at", "changed", "stale"),
    [
        ("linearizable", 1, read(20, 2, []), None),
        ("linearizable", 4, read(50, 3, [A | {"ModRevision": 3, "Version": 2}, B3]), None),
        ("linearizable", 3, txn(40, 3, {"Type": "delete-operation", "Delete": {"Key": "a"}}), None),
        ("serializable_revision", 5, read(60, 4, [B3], Revision=2), None),
        ("serializable_stale", 0, OPERATIONS[0], read(80, 2, [B3])),
    ],
)
def test_an_answer_that_breaks_a_promise(
    tmp_path: Path, name: str, at: int, changed: dict[str, Any], stale: dict[str, Any] | None
) -> None:
    operations = [*OPERATIONS[:at], changed, *OPERATIONS[at + 1 :]]
    result = judged(tmp_path, operations, WATCH, [stale] if stale else [])
    assert (result.verdict, result.property) == ("violated", name)
    assert result.details["evidence"]


def test_a_revision_with_two_contents(tmp_path: Path) -> None:
    other = copy.deepcopy(WATCH) | {"Request": {"Key": "", "Revision": 5, "WithPrefix": True}}
    other["Responses"] = [{"Events": [event({"Key": "b", "Value": {"Value": "9"}}, 5)], "Revision": 5}]
    (tmp_path / "client-3").mkdir()
    (tmp_path / "client-3" / "watch.json").write_text(json.dumps(other))
    assert dict(judged(tmp_path, OPERATIONS, WATCH).details["properties"])["no_revision_reuse"] == "violated"  # type: ignore[call-overload]


def test_a_write_without_answer_may_have_happened(tmp_path: Path) -> None:
    """What it did is known from the watch; without such a request nothing explains the revision."""
    lost = copy.deepcopy(OPERATIONS[3]) | {"Output": {"Error": "context deadline exceeded"}}
    assert judged(tmp_path, [*OPERATIONS[:3], lost, *OPERATIONS[4:]], WATCH).verdict == "holds"
    result = judged(tmp_path, [*OPERATIONS[:3], *OPERATIONS[4:]], WATCH)
    assert (result.verdict, result.property) == ("violated", "linearizable")
    assert "no request can have made revision 4" in result.message


def test_other_files_are_named(tmp_path: Path) -> None:
    (tmp_path / "history.html").touch()
    assert judged(tmp_path, [txn(10, 2, put(A))], {"Request": {"Key": ""}}).details["skipped_files"] == ["history.html"]


def test_an_explanation_has_only_what_excludes_the_answer(tmp_path: Path) -> None:
    """A write is lost. What was done to other keys has nothing to do with it, nor what was done to this one before."""
    first, again = txn(1, 2, put(A)), txn(10, 3, put(A))
    others = [txn(call, call // 10 + 2, put(B)) for call in range(20, 90, 10)]
    shown = B | {"ModRevision": 10, "Version": 7}
    result = judged(tmp_path, [first, again, *others, read(90, 10, [shown])], {"Request": {"Key": ""}})
    assert [each["line"] for each in result.details["core"]] == [2, 10]  # type: ignore[attr-defined]
    assert result.details["legal_prefix"][-1] == "put b = '2' by client 1 at revision 10"  # type: ignore[index]
    assert [each["line"] for each in result.details["evidence"]] == [10, 2]  # type: ignore[attr-defined]


def test_two_writes_of_one_revision(tmp_path: Path) -> None:
    """One of them was lost."""
    result = judged(tmp_path, [txn(10, 2, put(A)), txn(20, 3, put(A)), txn(30, 3, put(B))], {"Request": {"Key": ""}})
    assert "it has made revision 3, which another request has made" in result.message
    assert [each["line"] for each in result.details["core"]] == [2, 3]  # type: ignore[attr-defined]
    assert result.details["legal_prefix"] == ["put a = '1' by client 1 at revision 2"]


def test_what_no_recorder_writes(tmp_path: Path) -> None:
    result = judged(tmp_path, [*OPERATIONS, {"ClientId": 1, "Call": "now"}], WATCH, indent=1)
    assert result.verdict == "invalid"
    assert "operations.json:" in result.message
    assert "Call" in result.message or "Input" in result.message


def test_the_operations_of_one_client_are_no_report(tmp_path: Path) -> None:
    judged(tmp_path, OPERATIONS, WATCH, indent=2)
    result = check_file(str(tmp_path / "client-1" / "operations.json"), None, Limits())
    assert (result.verdict, "expected the folder of the report" in result.message) == ("invalid", True)


def test_a_store_that_was_not_new(tmp_path: Path) -> None:
    result = judged(tmp_path, OPERATIONS[4:], WATCH)
    assert result.verdict == "invalid"
    assert "operations.json:1: expected a history of a new store, its first revision is 4" in result.message


def frame(kind: int, data: bytes) -> bytes:
    record = write_field(1, kind) + write_field(2, 1) + write_field(3, data)
    padding = -len(record) % 8
    length = len(record) | (0x80 | padding) << 56 if padding else len(record)
    return length.to_bytes(8, "little") + record + bytes(padding)


def entry(index: int, number: int, request: Any) -> bytes:
    data = write_field(100, write_field(1, 5)) + write_field(number, encode(request))
    return frame(2, write_field(2, 1) + write_field(3, index) + write_field(4, data))


def test_the_order_of_requests_from_the_log(tmp_path: Path) -> None:
    """The log shows that the first watch lacks the change of b; nothing else does."""
    wal = tmp_path / "server-m1" / "member" / "wal"
    wal.mkdir(parents=True)
    puts = [entry(index, 4, PutRequest(key, b"1")) for index, key in enumerate((b"a", b"b", b"a"), 1)]
    (wal / "0.wal").write_bytes(b"".join([*puts, frame(3, write_field(3, 3))]) + bytes(100))
    watch = {"Request": {"Key": "", "Revision": 2, "WithPrefix": True}, "Responses": []}
    watch["Responses"] = [{"Events": [event(A, revision, IsCreate=revision == 2)], "Revision": revision} for revision in (2, 4)]  # type: ignore[assignment]
    lost = txn(20, 0, put(B)) | {"Output": {"Error": "timeout"}}
    result = judged(tmp_path, [txn(10, 2, put(A)), lost, txn(30, 4, put(A))], watch)
    assert (result.property, result.details["properties"]["watch_reliable"]) == ("watch_reliable", "violated")  # type: ignore[index]


def without(name: str, value: Any) -> Any:
    return json.loads(json.dumps(value), object_hook=lambda fields: {key: fields[key] for key in fields if key != name})


@pytest.mark.parametrize("name", ["Version", "Count", "IsCreate"])
def test_a_field_that_a_report_never_has_is_unknown(tmp_path: Path, name: str) -> None:
    result = judged(tmp_path, without(name, OPERATIONS), without(name, WATCH))
    assert result.verdict == "holds"
    assert ("watch_is_create" in result.details["not_judged"]) == (name == "IsCreate")
    stale = judged(tmp_path, without(name, [*OPERATIONS, read(80, 5, [B3])]), without(name, WATCH))
    assert stale.details["properties"]["linearizable"] == "violated"


def test_a_report_without_revisions_is_invalid(tmp_path: Path) -> None:
    assert "KVs.ModRevision: expected" in judged(tmp_path, without("ModRevision", OPERATIONS), WATCH).message


def test_a_change_that_only_may_have_happened_is_not_cited(tmp_path: Path) -> None:
    lost = [txn(20, 0, put(pair)) | {"Output": {"Error": "timeout"}} for pair in (A, B)]
    operations = [txn(10, 2, put(A)), *lost, read(30, 3, [A2 | {"Version": 7}, B3])]
    assert "the last change of a was at revision 2" in judged(tmp_path, operations, {"Request": {"Key": ""}}).message
