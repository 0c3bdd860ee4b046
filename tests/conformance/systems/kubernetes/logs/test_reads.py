"""Pages, Tables, and reads that are logged without a body."""

from random import Random

import pytest

from tests.conformance.systems.kubernetes.logs.cluster_logs import time
from tests.conformance.systems.kubernetes.logs.test_history import AUDIT, WATCHED, move_on, violated, with_pods

ID = "list_consistent"


def five_pods():
    return with_pods(*(f"n/{each}" for each in "abcde"), metadata={"labels": {"app": "web"}})


def paged(*pages, query="limit=2"):
    """Each page is the names of its items, and possibly its metadata."""
    logs = five_pods()
    for number, page in enumerate(pages):
        names, metadata = (page, {}) if isinstance(page, str) else page
        token = f"&continue=t%3D{number}" if number else ""
        logs.read("admin", "pods", query=f"?{query}{token}", items=[f"n/{each}" for each in names])
        more = {"continue": f"t={number + 1}"} if number + 1 < len(pages) else {}
        logs.audit[-1]["responseObject"]["metadata"] |= more | metadata
    return logs


def remaining(names, count):
    return names, {"remainingItemCount": count}


@pytest.mark.parametrize(
    ("pages", "property_"),
    [
        (["ab", "cd", "e"], None),
        (["a", "", "bc", "de", ""], None),
        ([remaining("ab", 3), remaining("cd", 1), "e"], None),
        (["ab", "bc", "de"], ID),
        (["ab", "", "bc", "de"], ID),
        (["ab", "de"], ID),
        (["ab", "", "de"], ID),
        (["ab", "cd", ""], ID),
        (["abc", "de"], ID),
        (["ab", "cd", ("e", {"resourceVersion": "106"})], ID),
        ([("ab", {"resourceVersion": "106"}), "cd", "e"], ID),
        ([remaining("ab", 2), "cd", "e"], ID),
        ([remaining("ab", 4), "cd", "e"], ID),
        (["ab", "cd", remaining("e", 1)], ID),
    ],
)
def test_pages_are_joined_by_their_token(pages, property_):
    logs = move_on(paged(*pages))
    assert violated(logs) == property_
    Random(1).shuffle(logs.audit)
    assert violated(logs) == property_


@pytest.mark.parametrize("lost", [-3, -2, -1])
def test_a_page_may_be_in_a_missing_log(lost):
    logs = paged("ab", "cd", "e")
    del logs.audit[lost]
    assert violated(logs) is None


def test_pages_contradict_their_count_without_a_watch():
    assert violated(paged("ab", remaining("cd", 2), "e"), AUDIT) == ID


@pytest.mark.parametrize(("second", "property_"), [("105", None), ("106", ID)])
def test_the_pages_of_a_recording_have_one_version(second, property_):
    logs = move_on(five_pods())
    items = [each for (resource, _), each in logs.objects.items() if resource == "pods"]
    line = {"kind": "LIST", "stream": "a3/pods", "t": time(logs.now)}
    logs.watches.append(line | {"resourceVersion": "105", "items": items[:2], "more": True})
    logs.watches.append(line | {"resourceVersion": second, "items": items[2:], "page": 2})
    assert violated(logs) == property_


ROWS = {
    "Metadata": lambda each: {"object": {"kind": "PartialObjectMetadata", "metadata": each["metadata"]}},
    "Object": lambda each: {"object": each},
    "None": lambda _: {"object": None},
}


@pytest.mark.parametrize("include", ROWS)
@pytest.mark.parametrize(("names", "property_"), [("abcde", None), ("abce", ID), ("", ID)])
def test_the_rows_of_a_table_are_items(include, names, property_):
    logs = paged(names, query="limit=500")
    response = logs.audit[-1]["responseObject"]
    response |= {"kind": "Table", "rows": [ROWS[include](each) for each in response.pop("items")]}
    assert violated(logs) == property_


@pytest.mark.parametrize(("app", "property_"), [("web", None), ("db", "revision_unique")])
def test_a_table_of_one_object(app, property_):
    logs = five_pods()
    logs.read("admin", "pods", "n/a")
    row = ROWS["Metadata"](logs.audit[-1]["responseObject"])
    row["object"]["metadata"]["labels"]["app"] = app
    logs.audit[-1]["responseObject"] = {"kind": "Table", "metadata": {"resourceVersion": "101"}, "rows": [row]}
    assert violated(logs) == property_


@pytest.mark.parametrize("files", [WATCHED, ("client.ndjson", "watches.ndjson")])
@pytest.mark.parametrize(
    ("name", "query", "is_legal"), [("b", "", True), ("a", "", False), ("never", "", False), ("a", "?resourceVersion=0", True)]
)
def test_a_get_without_a_body_finds_only_what_exists(files, name, query, is_legal):
    logs = five_pods()
    logs.delete("admin", "pods", "n/a")
    logs.read("admin", "pods", "n/b", query)
    logs.audit[-1]["objectRef"]["name"] = name
    logs.client[-1]["path"] = logs.client[-1]["path"].replace("/b", f"/{name}")
    del logs.audit[-1]["responseObject"], logs.client[-1]["resourceVersion"], logs.client[-1]["uid"]
    assert violated(move_on(logs), files) == (None if is_legal else "acknowledged_write_is_kept")
