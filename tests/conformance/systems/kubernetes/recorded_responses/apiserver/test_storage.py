"""`kubeproof check` on recorded answers of Kubernetes' storage layer: which answers of a read are right, and which are not."""

import json
from itertools import product
from pathlib import Path
from typing import Any

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict

Answer = dict[str, Any]
HEAD = {"format": "kubernetes-answers", "version": 1, "of": "storage"}


def pod(name: str, version: int, **labels: str) -> Answer:
    return {"name": name, "resourceVersion": str(version)} | ({"labels": labels} if labels else {})


def create(name: str, version: int) -> Answer:
    request = {"op": "Create", "key": f"/pods/{name}", "object": {"name": name}}
    value = {"object": pod(name, version)}
    return {"step": f"create {name}", "request": request, "answer": value, "event": value | {"type": "ADDED"}}


def update(name: str, version: int, **labels: str) -> Answer:
    request = {"op": "Update", "key": f"/pods/{name}", "updateOfStored": {"object": {"name": name, "labels": labels}}}
    value = {"object": pod(name, version, **labels)}
    return {"step": f"update {name}", "request": request, "answer": value, "event": value | {"type": "MODIFIED"}}


WRITES = [
    create("a", 2),
    create("b", 3),
    {"step": "compact", "request": {"op": "Compact", "resourceVersion": "3"}, "answer": {}},  # writes version 4
    update("a", 5, x="1"),
    create("c", 6),
]
OLD, NEW = [pod("a", 2), pod("b", 3)], [pod("a", 5, x="1"), pod("b", 3)]
STATES = {3: OLD, 4: OLD, 5: NEW, 6: [*NEW, pod("c", 6)]}
"""What a list shows at each version that can still be read."""


def check(path: Path, *steps: Answer) -> Result:
    path.write_text("".join(json.dumps(each) + "\n" for each in [HEAD, *WRITES, *steps]))
    return check_file(str(path), None, Limits())


def read(answer: Answer, op: str = "List", key: str = "/pods", *wrong: Answer, **options: object) -> Answer:
    given = options if op == "Get" else {"options": options}
    return {"step": "read", "request": {"op": op, "key": key, **given}, "answer": answer, "wrong": wrong}


def listed(version: int, limit: int = 0, items: list[Answer] | None = None) -> Answer:
    items = STATES[version] if items is None else items
    answer: Answer = {"items": items[: limit or None], "resourceVersion": str(version)}
    if 0 < limit < len(items):
        token = {"key": f"{items[limit - 1]['name']}\0", "resourceVersion": version}
        answer |= {"continue": token, "remainingItemCount": len(items) - limit}
    return {"object": answer}


@pytest.mark.parametrize(
    ("options", "versions"),
    [
        ({}, {6}),
        ({"resourceVersion": "0"}, {3, 4, 5, 6}),
        ({"resourceVersion": "2"}, {3, 4, 5, 6}),
        ({"resourceVersion": "5"}, {5, 6}),
        ({"resourceVersion": "4", "resourceVersionMatch": "NotOlderThan"}, {4, 5, 6}),
        ({"resourceVersion": "4", "resourceVersionMatch": "Exact"}, {4}),
    ],
)
def test_a_read_may_show_any_state_that_is_not_older(tmp_path: Path, options: dict[str, Any], versions: set[int]) -> None:
    for version in STATES:
        verdict = check(tmp_path / "x", read(listed(version), recursive=True, **options)).verdict
        assert (verdict is Verdict.HOLDS) == (version in versions), version


@pytest.mark.parametrize(
    ("options", "right"),
    [
        ({}, {(6, 1)}),
        ({"resourceVersion": "5"}, {(5, 1)}),  # with a limit, a version without a match is exact
        ({"resourceVersion": "5", "resourceVersionMatch": "Exact"}, {(5, 1)}),
        ({"resourceVersion": "5", "resourceVersionMatch": "NotOlderThan"}, {(5, 1), (6, 1)}),
        ({"resourceVersion": "0"}, set(product(STATES, (0, 1)))),  # a cache ignores the limit
    ],
)
def test_pages(tmp_path: Path, options: dict[str, Any], right: set[tuple[int, int]]) -> None:
    for version, limit in product(STATES, (0, 1)):
        verdict = check(tmp_path / "x", read(listed(version, limit), recursive=True, limit=1, **options)).verdict
        assert (verdict is Verdict.HOLDS) == ((version, limit) in right), (version, limit)


@pytest.mark.parametrize("version", ["", "0"])
def test_a_token_means_one_state(tmp_path: Path, version: str) -> None:
    options = {"recursive": True, "resourceVersion": version, "continue": {"key": "a\0", "resourceVersion": 5}}
    assert check(tmp_path / "x", read(listed(5, items=NEW[1:]), **options)).verdict is Verdict.HOLDS
    assert check(tmp_path / "x", read(listed(6, items=STATES[6][1:]), **options)).verdict is Verdict.VIOLATED


def test_an_object_may_be_missing_in_an_older_state(tmp_path: Path) -> None:
    def get(answer: Answer, **options: object) -> Verdict:
        return check(tmp_path / "x", read(answer, "Get", "/pods/c", **options)).verdict

    missing = {"error": "NotFound", "errorResourceVersion": 5}
    assert get({"object": pod("c", 6)}, resourceVersion="5") is Verdict.HOLDS
    assert get(missing, resourceVersion="5") is Verdict.HOLDS
    assert get(missing) is Verdict.VIOLATED
    assert get({"object": {}}, resourceVersion="5", ignoreNotFound=True) is Verdict.HOLDS
    assert get({"object": {}}, resourceVersion="6", ignoreNotFound=True) is Verdict.VIOLATED


def test_a_right_answer_among_the_wrong_ones_is_found(tmp_path: Path) -> None:
    steps = [read(listed(6), "List", "/pods", listed(5), listed(4), recursive=True, resourceVersion="5")]
    result = check(tmp_path / "x", *steps)
    assert (result.verdict, result.details["line"]) == (Verdict.VIOLATED, len(WRITES) + 2)
    assert result.message.startswith("line 7: read: List /pods: the recording lists ")


def test_every_combination_of_options_is_judged(tmp_path: Path) -> None:
    """No recording ends in an error of the reference, whatever it says."""
    token = {"key": "a\0", "resourceVersion": 5}
    versions = ("", "0", "2", "5", "99", "abc", "9" * 5000)
    steps = [
        read({}, op, key, **({"resourceVersion": version} | more))  # type: ignore[arg-type]
        for version in versions
        for op, key, more in [
            *(("Get", key, {"ignoreNotFound": known}) for key in ("/pods/a", "/pods/x", "", "/.") for known in (True, False)),
            *(
                ("List", "/pods", {"recursive": recursive, "resourceVersionMatch": match, "limit": limit, "continue": after})
                for recursive, match, limit, after in product(
                    (True, False), ("", "Exact", "NotOlderThan"), (0, 1), ("", "x", token, token | {"resourceVersion": -1})
                )
            ),
            ("Watch", "/pods", {}),
        ]
    ]
    for step in steps:
        assert check(tmp_path / "x", step).verdict is Verdict.VIOLATED, step


@pytest.mark.parametrize(
    ("wrong", "core"),
    [
        (read(listed(6, items=OLD)), ["update a"]),  # it shows what was before
        (read({"object": pod("a", 5, x="2")}, "Get", "/pods/a"), ["update a"]),
        (read({"error": "NotFound", "errorResourceVersion": 6}, "Get", "/pods/a"), ["update a"]),
        (read({"error": "NotFound", "errorResourceVersion": 6}, "Get", "/pods/a", resourceVersion="3"), ["create a", "update a"]),
        (create("b", 7), ["create b"]),
        (read({"error": "BadRequest"}), []),  # whatever was written
    ],
)
def test_a_wrong_answer_comes_with_the_fewest_that_exclude_it(tmp_path: Path, wrong: Answer, core: list[str]) -> None:
    result = check(tmp_path / "answers", wrong)
    assert result.verdict is Verdict.VIOLATED
    assert [each["operation"].partition(":")[0] for each in result.details["core"]] == [*core, wrong["step"]]  # type: ignore[attr-defined]
    assert [each["line"] for each in result.details["core"]][-1] == result.details["line"]  # type: ignore[attr-defined]


@pytest.mark.parametrize("returned", [{}, {"object": {"name": "a"}, "error": "Rejected"}, {"objct": {"name": "a"}}])
def test_a_function_returns_an_object_or_an_error(tmp_path: Path, returned: Answer) -> None:
    step = update("b", 7)
    step["request"]["updateOfStored"] = returned
    result = check(tmp_path / "recording", step)
    assert result.verdict is Verdict.INVALID
    assert ":7: request.updateOfStored: " in result.message


@pytest.mark.parametrize("answer", [{"error": {"a": 1}}, {"object": {"name": {}}}, {"events": [{"type": "ADDED"}]}])
def test_answers_of_another_shape_are_invalid(tmp_path: Path, answer: Answer) -> None:
    result = check(tmp_path / "recording", read(answer))
    assert result.verdict is Verdict.INVALID
    assert ":7: " in result.message


@pytest.mark.parametrize(
    "options",
    [
        {"resourceVersion": "5", "resourceVersionMatch": "Latest"},
        {"resourceVersion": "99", "resourceVersionMatch": "exact"},
        {"labelSelector": "a in"},
        {"fieldSelector": "a"},
    ],
)
@pytest.mark.parametrize("recursive", [True, False])
def test_an_illegal_option_is_a_case_with_an_error(tmp_path: Path, options: Answer, recursive: bool) -> None:
    def verdict(answer: Answer, *wrong: Answer) -> Verdict:
        return check(tmp_path / "recording", read(answer, "List", "/pods", *wrong, recursive=recursive, **options)).verdict

    assert verdict({"error": "BadRequest"}, listed(6), {}) is verdict({"error": "Other"}, {"error": "Invalid"}) is Verdict.HOLDS
    assert verdict(listed(6)) is verdict({"error": "NotFound"}) is verdict({}) is Verdict.VIOLATED


def test_a_match_is_not_read_without_a_version(tmp_path: Path) -> None:
    assert check(tmp_path / "recording", read(listed(6), recursive=True, resourceVersionMatch="Latest")).verdict is Verdict.HOLDS


@pytest.mark.parametrize("version", ["x", "-1", "99", str(2**64)])
@pytest.mark.parametrize("op", ["Get", "Compact"])
def test_an_illegal_version_is_rejected(tmp_path: Path, op: str, version: str) -> None:
    step = {"step": "illegal", "request": {"op": op, "key": "/pods/a", "resourceVersion": version}, "answer": {}}
    assert check(tmp_path / "recording", step).verdict is Verdict.VIOLATED


def page(version: int, items: list[Answer], token: str = "") -> Answer:
    """A page of a list with a selector, which has no remainingItemCount."""
    response = listed(version, items=items)
    if token:
        response["object"]["continue"] = {"key": f"{token}\0", "resourceVersion": version}
    return response


A_OLD, A_NEW, B = OLD[0], *NEW


@pytest.mark.parametrize(
    ("options", "right", "wrong"),
    [
        (
            {"labelSelector": "x=1"},
            [page(4, []), page(5, [A_NEW]), page(6, [A_NEW])],
            [page(3, []), page(4, [A_NEW]), page(5, []), page(6, NEW), page(6, [A_NEW], "a"), page(7, [A_NEW])],
        ),
        (
            {"labelSelector": "x=1", "limit": 1},  # Only objects that do not match follow the page.
            [page(4, []), page(5, [A_NEW], "a"), page(5, [A_NEW]), page(6, [A_NEW], "a"), page(6, [A_NEW])],
            [page(4, [], "b"), page(5, [A_NEW], "b"), page(5, [], "a"), listed(5, 1)],
        ),
        (
            {"labelSelector": "!x", "limit": 1},  # A second object matches at versions 4 and 6.
            [page(4, [A_OLD], "a"), page(5, [B]), page(6, [B], "b")],
            [page(4, [A_OLD]), page(4, OLD), page(5, [B], "b"), page(6, [B])],
        ),
        (
            {"fieldSelector": "metadata.name=b", "limit": 1},
            [page(4, [B]), page(6, [B]), page(6, [B], "b"), page(6, [B], "/b")],
            [page(3, [B]), page(6, [B], "c"), page(6, [])],
        ),
        ({"limit": 2}, [listed(4), listed(5), listed(6, 2)], [listed(3), listed(6), page(6, NEW), page(6, NEW, "b")]),
    ],
)
def test_every_page_that_is_not_older_is_right(tmp_path, options, right, wrong):
    options = options | {"recursive": True, "resourceVersion": "4", "resourceVersionMatch": "NotOlderThan"}
    assert check(tmp_path / "x", *(read(each, **options) for each in right)).verdict is Verdict.HOLDS
    for each in wrong:
        assert check(tmp_path / "x", read(each, **options)).verdict is Verdict.VIOLATED, each


@pytest.mark.parametrize("version", [{}, {"resourceVersion": "6", "resourceVersionMatch": "Exact"}])
def test_a_page_of_one_state_may_have_the_token_of_the_cache(tmp_path, version):
    def verdict(key, token):
        step = read(page(6, [A_NEW], token), "List", key, recursive=True, limit=1, labelSelector="x=1", **version)
        return check(tmp_path / "x", step).verdict

    assert verdict("/pods", "") is verdict("/pods", "a") is verdict("/pods", "/a") is Verdict.HOLDS
    assert verdict("/pods/", "/a") is Verdict.VIOLATED


def test_the_token_of_the_cache_continues_a_list(tmp_path):
    options = {"recursive": True, "continue": {"key": "/a\0", "resourceVersion": 5}}
    assert check(tmp_path / "x", read(listed(5, items=[B]), **options)).verdict is Verdict.HOLDS


def test_a_missing_element_is_named(tmp_path):
    result = check(tmp_path / "x", read(listed(6, items=NEW), recursive=True))
    assert result.message.endswith(
        "the server sends nothing in object.items[2], but kubeproof's model of Kubernetes sends "
        '{"name": "c", "resourceVersion": "6"}'
    )
