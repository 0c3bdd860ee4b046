"""`kubeproof check` on recorded answers of an API server: what is the same, what is not, and where."""

import gzip
import importlib.util
import json
from collections.abc import Iterable
from copy import deepcopy
from pathlib import Path
from random import Random
from typing import Any

import msgspec
import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.api import ApiChecker, Exchange
from tests.recorded import EXTERNAL, skip_without

GIVEN = EXTERNAL / "kubernetes-answers" / "api"

Line = dict[str, Any]
HEAD = {"format": "kubernetes-answers", "version": 1, "of": "api"}
MAPS = "/api/v1/namespaces/default/configmaps"
MERGE = {"Content-Type": "application/merge-patch+json"}


def config_map(name: str, version: str, uid: str, **data: str) -> Line:
    metadata = {"name": name, "namespace": "default", "resourceVersion": version, "uid": uid, "creationTimestamp": "<time>"}
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": data}


def item(value: Line) -> Line:
    return {name: field for name, field in value.items() if name not in ("kind", "apiVersion")}


A1, A2 = config_map("a", "v1", "<uid 1>", x="1"), config_map("a", "v2", "<uid 1>", x="2")
B = config_map("b-<suffix 1>", "v3", "<uid 2>", x="1")
B["metadata"]["generateName"] = "b-"
GONE = {"kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Success"}
LINES: list[Line] = [
    {"method": "POST", "path": MAPS, "body": {"metadata": {"name": "a"}, "data": {"x": "1"}}, "code": 201, "answer": A1},
    {"method": "GET", "path": f"{MAPS}?watch=1&resourceVersion={{{{0:metadata/resourceVersion}}}}", "open": "w", "code": 200},
    {"method": "PATCH", "path": f"{MAPS}/a", "headers": MERGE, "body": {"data": {"x": "2"}}, "code": 200, "answer": A2},
    {"method": "POST", "path": MAPS, "body": {"metadata": {"generateName": "b-"}, "data": {"x": "1"}}, "code": 201, "answer": B},
    {"method": "GET", "path": f"{MAPS}/{{{{3:metadata/name}}}}", "code": 200, "answer": B},
    {
        "method": "GET",
        "path": MAPS,
        "code": 200,
        "answer": {
            "kind": "ConfigMapList",
            "apiVersion": "v1",
            "metadata": {"resourceVersion": "v3+"},
            "items": [item(A2), item(B)],
        },
    },
    {"compact": 1},
    {
        "method": "DELETE",
        "path": f"{MAPS}/a",
        "code": 200,
        "answer": GONE | {"details": {"kind": "configmaps", "name": "a", "uid": "<uid 1>"}},
    },
    {
        "close": "w",
        "code": 200,
        "answer": [
            {"type": "MODIFIED", "object": A2},
            {"type": "ADDED", "object": B},
            {"type": "DELETED", "object": config_map("a", "v4", "<uid 1>", x="2")},
        ],
    },
    {"restart": True},
    {"method": "HEAD", "path": MAPS, "code": 405},
]


def check(path: Path, lines: Iterable[Line]) -> Result:
    numbered = [{"i": number} | line for number, line in enumerate(lines)]
    path.write_text("".join(json.dumps(each) + "\n" for each in [HEAD, *numbered]))
    return check_file(str(path), None, Limits())


def test_equal_answers_hold(tmp_path: Path) -> None:
    result = check(tmp_path / "x", LINES)
    assert (result.verdict, result.message) == (Verdict.HOLDS, "")
    assert result.details["events"] == len(LINES)
    assert result.details["properties"] == {"same_answers": "holds"}


@pytest.mark.parametrize(
    ("number", "field", "value"),
    [
        (0, "code", 200),
        (0, "answer.data.x", "3"),
        (0, "answer.data.x", 1),
        (0, "answer.data.y", "1"),
        (0, "answer.metadata.uid", "x"),
        (0, "answer.metadata.creationTimestamp", "2025-01-01T00:00:00Z"),
        (2, "answer.metadata.resourceVersion", "v1"),
        (2, "answer.metadata.uid", "<uid 2>"),
        (3, "answer.metadata.uid", "<uid 1>"),
        (3, "answer.metadata.resourceVersion", "v2"),
        (4, "answer.metadata.name", "b-<suffix 2>"),
        (5, "answer.metadata.resourceVersion", "v2+"),
        (5, "answer.items", []),
        (7, "answer.status", "Failure"),
        (8, "answer.1.type", "MODIFIED"),
        (8, "answer.2.object.metadata.resourceVersion", "v2"),
    ],
)
def test_a_wrong_answer_is_found_where_it_is(tmp_path: Path, number: int, field: str, value: object) -> None:
    lines = [deepcopy(line) for line in LINES]
    *path, last = [int(name) if name.isdigit() else name for name in field.split(".")]
    inner: Any = lines[number]
    for name in path:
        inner = inner[name]
    inner[last] = value
    result = check(tmp_path / "x", lines)
    assert (result.verdict, result.property) == (Verdict.VIOLATED, "same_answers")
    assert (result.details["line"], result.details["events"]) == (number + 2, len(LINES))
    assert str(result.details["field"]).replace("[", ".").replace("]", "") == (f"{field}.0" if value == [] else field)


def test_a_missing_event_and_other_orders_are_found(tmp_path: Path) -> None:
    for change in (lambda events: events.pop(1), lambda events: events.pop(), lambda events: events.reverse()):
        lines = [deepcopy(line) for line in LINES]
        change(lines[8]["answer"])
        assert check(tmp_path / "x", lines).details["line"] == 10


def test_a_recording_that_is_cut_off_is_invalid(tmp_path: Path) -> None:
    path = tmp_path / "x"
    check(path, LINES)
    lines = path.read_text().splitlines()
    begin = [json.dumps(HEAD | {"requests": len(LINES)}), *lines[1:6]]
    for end, problem in (
        (lines[6][:20], "x:7: expected a whole line, got one that is cut off"),
        ("", "x:7: expected 11 requests, the trace ends after 5"),
    ):
        path.write_text("\n".join([*begin, end]))
        result = check_file(str(path), None, Limits())
        assert (result.verdict, result.details["line"]) == (Verdict.INVALID, 7)
        assert result.message.endswith(problem)


def test_answers_of_other_versions_are_judged_with_a_remark(tmp_path: Path) -> None:
    path, remark = tmp_path / "x", "the responses are those of Kubernetes v1.3.1, the reference gives those of v1.34"
    for number, message in (
        (0, ""),
        (
            5,
            "line 7: request 5: GET /api/v1/namespaces/default/configmaps: "
            "the server responds with the status code 7, but kubeproof's model of Kubernetes with 200; ",
        ),
    ):
        lines = [deepcopy(line) for line in LINES]
        lines[number]["code"] = 7 if number else 201
        check(path, lines)
        _, *rest = path.read_text().splitlines()
        path.write_text("\n".join([json.dumps(HEAD | {"kubernetes": "v1.3.1"}), *rest]))
        assert check_file(str(path), None, Limits()).message == message + remark


@pytest.mark.parametrize(("version", "holds"), [("v0+", False), ("v1+", True), ("v2+", True), ("v3+", True)])
def test_what_is_only_not_older_may_be_of_any_version_since_the_last_change(tmp_path: Path, version: str, holds: bool) -> None:
    """The caches of real servers learn late of the changes of other kinds."""
    secret = A1 | {"kind": "Secret", "type": "Opaque", "metadata": A1["metadata"]}
    del secret["data"]
    lines: list[Line] = [LINES[0]]
    for number in (2, 3):
        metadata = secret["metadata"] | {"name": f"s{number}", "resourceVersion": f"v{number}", "uid": f"<uid {number}>"}
        body = {"metadata": {"name": f"s{number}"}}
        answer = secret | {"metadata": metadata}
        lines.append(
            {"method": "POST", "path": MAPS.replace("configmaps", "secrets"), "body": body, "code": 201, "answer": answer}
        )
    found = {"kind": "ConfigMapList", "apiVersion": "v1", "metadata": {"resourceVersion": version}, "items": [item(A1)]}
    lines.append({"method": "GET", "path": f"{MAPS}?resourceVersion=0", "code": 200, "answer": found})
    end = {"resourceVersion": version, "annotations": {"k8s.io/initial-events-end": "true"}}
    events = [
        {"type": "ADDED", "object": A1},
        {"type": "BOOKMARK", "object": {"kind": "ConfigMap", "apiVersion": "v1", "metadata": end}},
    ]
    watch = f"{MAPS}?watch=1&resourceVersion=0&sendInitialEvents=true&allowWatchBookmarks=true&resourceVersionMatch=NotOlderThan"
    for last in (
        {"method": "GET", "path": f"{MAPS}?resourceVersion=0", "code": 200, "answer": found},
        {"method": "GET", "path": watch, "code": 200, "answer": events},
    ):
        result = check(tmp_path / "x", [*lines, last])
        assert (result.verdict is Verdict.HOLDS) == holds, result.message


@pytest.mark.parametrize("query", ["resourceVersion=0", "resourceVersion=1&resourceVersionMatch=NotOlderThan"])
@pytest.mark.parametrize("is_consistent", [False, True])
def test_a_list_that_is_only_not_older_may_be_old(tmp_path: Path, query: str, is_consistent: bool) -> None:
    """The caches of real servers receive changes a little later than the client that has made them."""
    for version, items, holds in (("v2+", [A2], True), ("v2+", [A2, B], False), ("v3+", [A2], False), ("v3+", [A2, B], True)):
        metadata = {"resourceVersion": version}
        found = {"kind": "ConfigMapList", "apiVersion": "v1", "metadata": metadata, "items": [*map(item, items)]}
        read = {"method": "GET", "path": MAPS if is_consistent else f"{MAPS}?{query}", "code": 200, "answer": found}
        result = check(tmp_path / "x", [*LINES[:4], read])
        assert (result.verdict is Verdict.HOLDS) == (holds and (version == "v3+" or not is_consistent)), result.message


def test_what_people_read_is_not_judged(tmp_path: Path) -> None:
    lines = [deepcopy(line) for line in LINES]
    lines[0] |= {"message": "other", "warnings": ["other"], "note": "other"}
    lines[7]["answer"]["message"] = "other"
    lines[8]["answer"].insert(1, {"type": "BOOKMARK", "object": {"metadata": {"resourceVersion": "v9+"}}})
    assert check(tmp_path / "x", lines).verdict is Verdict.HOLDS


@pytest.mark.parametrize(
    ("line", "problem"),
    [
        ({"i": 7}, "i: expected 1"),
        ({}, "expected method, close, compact or restart"),
        ({"method": "GET", "path": MAPS}, "code: expected"),
        ({"method": "GET", "path": f"{MAPS}/{{{{7:metadata/name}}}}", "code": 200}, "{{7:metadata/name}}"),
        ({"method": "GET", "path": f"{MAPS}/{{{{0:metadata/none}}}}", "code": 200}, "{{0:metadata/none}}"),
        ({"close": "x", "code": 200}, "close: expected an open watch"),
        ({"method": 1, "path": MAPS, "code": 200}, "method: expected `str`"),
        ({"method": "GET", "path": "/apis/example.com/v1/things", "code": 200}, "path: expected a resource"),
    ],
)
def test_what_no_recorder_writes_is_invalid(tmp_path: Path, line: Line, problem: str) -> None:
    result = check(tmp_path / "x", [LINES[0], line])
    assert result.verdict is Verdict.INVALID
    assert f"x:3: {problem}" in result.message


@pytest.mark.parametrize("name", ["bad-requests-1", "list-versions-2", "watch-selectors-2", "expired-1", "owner-references-1"])
@skip_without("kubernetes-answers/api/normal.py")
def test_the_same_lines_are_wrong_as_for_the_normal_form_of_the_recorder(name: str) -> None:
    """The recorder's own program normalises whole files; ours compares answer by answer."""
    specification = importlib.util.spec_from_file_location("normal", GIVEN / "normal.py")
    assert specification is not None
    assert specification.loader is not None
    recorder = importlib.util.module_from_spec(specification)
    specification.loader.exec_module(recorder)
    path = next(GIVEN.glob(f"{name}.ndjson*"))
    text = gzip.decompress(path.read_bytes()) if path.suffix == ".gz" else path.read_bytes()
    recorded = [json.loads(line) for line in text.splitlines()[1:]][:40]
    given, random = played(recorded), Random(name)
    for _ in range(20):
        lines = deepcopy(recorded)
        edit(random.choice([line for line in lines if line.get("answer")])["answer"], random)
        expected = recorder.normal([each for each in given if each is not None])
        answers = iter(expected)
        theirs = [
            number for number, (line, ours) in enumerate(zip(lines, given, strict=True))
            if ours is not None and next(answers) != line["answer"]
        ]  # fmt: skip
        assert first_rejected(lines) == next(iter(theirs), None)


def played(lines: list[Line]) -> list[Any]:
    """The reference's answers; None where there is none."""
    checker = ApiChecker()
    for number, line in enumerate(lines):
        checker.take(number, exchange(line))
    return [checker._answers.get(line.get("i", -1)) for line in lines]


def exchange(line: Line) -> Exchange:
    return msgspec.convert(line, Exchange)


def first_rejected(lines: list[Line]) -> int | None:
    checker = ApiChecker()
    for number, line in enumerate(lines):
        checker.take(number, exchange(line))
        if checker.conclude().rejections:
            return number
    return None


def edit(value: Any, random: Random) -> None:
    """Change something somewhere in an answer."""
    while True:
        keys = [*(value if isinstance(value, dict) else range(len(value)))]
        key = random.choice(keys)
        if isinstance(value[key], (dict, list)) and value[key]:
            value = value[key]
        else:
            value[key] = random.choice(["x", "v1", "v3", "<uid 1>", "<time>", 7])
            return


RUN = {"kubeproof": "run", "version": 1, "system": "apiserver", "options": {"seed": 1, "time": "2026-01-01T00:00:00Z"}}
UNANSWERED = {"number": 0, "time": "2026-01-01T00:00:00Z", "method": "GET", "path": MAPS}


@pytest.mark.parametrize(
    "lines",
    [[HEAD, {"i": 0, "restart": True}, {"i": 1, "compact": 1}], [RUN, {"actor": "a", "action": "request", "args": UNANSWERED}]],
)
def test_a_recording_without_a_response_is_unknown(tmp_path: Path, lines: list[Line]) -> None:
    path = tmp_path / "recording"
    path.write_text("".join(f"{json.dumps(each)}\n" for each in lines))
    result = check_file(str(path), None, Limits())
    assert (result.verdict, result.details["properties"]) == (Verdict.UNKNOWN, {}), result.message
    assert "has no response" in result.message
