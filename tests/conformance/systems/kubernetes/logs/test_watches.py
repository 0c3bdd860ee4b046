"""Watches with selectors, streaming lists, bookmarks and silence."""

import copy
import json

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from tests.conformance.systems.kubernetes.logs.cluster_logs import Logs, time
from tests.conformance.systems.kubernetes.logs.edits import checked, encoded
from tests.conformance.systems.kubernetes.logs.test_history import move_on, pod, violated, watch, with_pods

WEB = {"labels": {"app": "web"}}


def leaving(how):
    """The pod n/a is deleted or ceases to match app=web, and n/b comes later. Returns the lines of a watch with that selector."""
    logs = with_pods("n/a", kind="Pod", metadata=WEB)
    if how == "deleted":
        logs.delete("admin", "pods", "n/a")
    else:
        logs.write("admin", "pods", "n/a", kind="Pod", spec={"new": 1}, metadata=WEB if how == "stays" else {"labels": {}})
    logs.write("admin", "pods", "n/b", kind="Pod", spec={}, metadata=WEB)
    lines = [line for line in logs.watches if line["stream"] == "a1/pods"]
    lines[3] |= {"type": "DELETED", "object": copy.deepcopy(lines[2]["object"])}
    lines[3]["object"]["metadata"]["resourceVersion"] = "102"
    return logs, lines


FORMS = {
    "recorded": lambda lines: [line | {"labelSelector": "app=web"} for line in lines],
    "unknown selector": lambda lines: [line | {"fieldSelector": "spec.restartPolicy=Always"} for line in lines],
    "plain": lambda lines: [{"type": line["type"], "object": line["object"]} for line in lines[2:]],
    "printed": lambda lines: [line["object"] | {"apiVersion": "v1"} for line in lines[2:]],
}


def found_in(logs, lines):
    return [each.property for each in checked({"audit": encoded(logs.audit), "watch": encoded(lines)}).violations]


@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize("how", ["deleted", "relabelled"])
def test_an_object_that_leaves_a_watch_is_delivered(form, how):
    logs, lines = leaving(how)
    assert found_in(logs, FORMS[form](lines)) == []
    assert found_in(logs, FORMS[form](lines[:3])) == [], "the watch may be behind"
    assert found_in(logs, FORMS[form](lines[:3] + lines[4:])) == ["watch_reliable"]


def test_an_object_that_still_matches_is_not_deleted_from_a_watch():
    logs, lines = leaving("stays")
    assert found_in(logs, FORMS["recorded"](lines)) == ["watch_reliable"]


@pytest.mark.parametrize(("listed_at", "is_legal"), [("101", False), ("102", True)])
def test_a_new_list_replaces_the_events_before_it(listed_at, is_legal):
    logs, lines = leaving("deleted")
    items = [] if is_legal else [lines[2]["object"]]
    relist = {"kind": "LIST", "stream": "a1/pods", "t": time(0), "resourceVersion": listed_at, "items": items}
    assert found_in(logs, FORMS["recorded"]([*lines[:3], relist, lines[4]])) == ([] if is_legal else ["watch_reliable"])


def bookmark(version, **metadata):
    return "BOOKMARK", {"kind": "Pod", "metadata": {"resourceVersion": str(version), **metadata}}


END_OF_LIST = {"annotations": {"k8s.io/initial-events-end": "true"}}


@pytest.mark.parametrize(
    ("events", "property_"),
    [
        ([("ADDED", pod(5)), bookmark(5), bookmark(5), bookmark(9)], None),
        ([("ADDED", pod(5)), bookmark(4)], "watch_bookmark"),
        ([("ADDED", pod(5)), bookmark(9), bookmark(7)], "watch_bookmark"),
        ([bookmark(4), ("MODIFIED", pod(5))], None),
        ([bookmark(4, **END_OF_LIST), ("MODIFIED", pod(5))], "watch_reliable"),
    ],
)
def test_bookmarks(events, property_):
    assert next((each.property for each in watch(*events).violations), None) == property_


@pytest.mark.parametrize(("delivered", "is_legal"), [((2, 1), True), ((1,), False), ((0, 1), False)])
def test_a_recorded_streaming_list_is_a_list(delivered, is_legal):
    logs = with_pods("n/a", "n/b", "n/a")
    events = [line for line in logs.watches if line["stream"] == "a1/pods"][2:]
    lines = [{"kind": "WATCH", "stream": "a1/pods", "t": time(0)}, *(events[at] | {"type": "ADDED"} for at in delivered)]
    lines.append(events[0] | {"type": "BOOKMARK", "object": bookmark(103, **END_OF_LIST)[1]})
    assert set(found_in(logs, lines)) == (set() if is_legal else {"list_consistent"})


def line_of(logs, kind, **fields):
    return {"kind": kind, "stream": "a2/pods", "t": time(logs.now), **fields}


@pytest.mark.parametrize(
    ("meanwhile", "is_silent"),
    [
        (lambda *_: [], True),
        (lambda logs, _: [line_of(logs, "EVENT", type="BOOKMARK", object=bookmark(100)[1])], True),
        (lambda logs, _: [line_of(logs, "CLOSE"), line_of(logs, "WATCH", resourceVersion="100")], True),
        (lambda logs, _: [line_of(logs, "CLOSE", t=time(1)), line_of(logs, "WATCH", resourceVersion="100")], False),
        (lambda logs, _: [line_of(logs, "CLOSE", t=time(1))], False),
        (lambda logs, _: [line_of(logs, "EVENT", type="ERROR")], False),
        (lambda logs, event: [event | {"t": time(logs.now)}], False),
    ],
)
def test_a_watch_that_delivers_nothing(meanwhile, is_silent):
    logs = with_pods("n/a")
    event = logs.watches.pop()
    for number in range(3):
        logs.write("admin", "services", f"n/s{number}", spec={})
    assert violated(logs) is None, "the recording of the stream may have ended"
    logs.watches += meanwhile(logs, event)
    logs.close()
    assert violated(logs) == ("watch_makes_progress" if is_silent else None)


def test_a_paused_server_delays_all_its_watches():
    logs = Logs()
    for _ in range(4):
        move_on(logs)
    logs.watches = [line for line in logs.watches if line["kind"] != "EVENT" or line["stream"].startswith("a1")]
    logs.close()
    assert violated(logs) is None


def test_a_single_event_gets_one_reason_for_all_properties(tmp_path):
    event = {"type": "ADDED", "object": {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "a", "resourceVersion": "5"}}}
    (tmp_path / "watch.json").write_text(f"{json.dumps(event)}\n")
    message = check_file(str(tmp_path / "watch.json"), None, Limits()).message
    assert message.startswith("no property was checked: the logs show fewer than two versions of objects")
    assert "it needs" not in message
