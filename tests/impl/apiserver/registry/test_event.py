"""Events: one set of objects that two groups serve."""

import pytest

from tests.impl.apiserver.client import Client, causes, names

CORE, NEW = "/api/v1/namespaces/default/events", "/apis/events.k8s.io/v1/namespaces/default/events"
POD = {"kind": "Pod", "namespace": "default", "name": "web"}
OLD_EVENT = {"involvedObject": POD, "reason": "Started", "message": "ok", "source": {"component": "kubelet"}}
NEW_EVENT = {
    "eventTime": "2025-01-01T00:00:00.000001Z",
    "reportingController": "example.com/scheduler",
    "reportingInstance": "one",
    "action": "Binding",
    "reason": "Scheduled",
    "type": "Normal",
    "regarding": POD,
    "note": "ok",
}


def test_both_groups_show_an_event_with_their_own_names_of_fields():
    client = Client()
    client.create("e", NEW, **NEW_EVENT)
    event = client.get(f"{CORE}/e")
    assert (event["apiVersion"], event["involvedObject"]["name"], event["message"]) == ("v1", "web", "ok")
    assert event["reportingComponent"] == "example.com/scheduler"
    event = client.patch(f"{NEW}/e", {"metadata": {"labels": {"a": "b"}}})
    assert (event["apiVersion"], event["regarding"]["name"], event["note"]) == ("events.k8s.io/v1", "web", "ok")


def test_selectors_use_the_names_of_the_group():
    client = Client()
    client.create("e", CORE, **OLD_EVENT)
    assert names(client.get(f"{CORE}?fieldSelector=involvedObject.name=web,source=kubelet")) == ["e"]
    assert names(client.get(f"{NEW}?fieldSelector=regarding.name=web,reason=Started")) == ["e"]
    assert client.send("GET", f"{NEW}?fieldSelector=involvedObject.name=web")[0] == 400
    assert client.send("GET", f"{CORE}?fieldSelector=regarding.name=web")[0] == 400


@pytest.mark.parametrize(
    ("change", "expected"),
    [
        ({"eventTime": None}, {("eventTime", "FieldValueRequired")}),
        ({"type": "Bad"}, {("type", "FieldValueInvalid")}),
        ({"action": ""}, {("action", "FieldValueRequired")}),
        ({"note": "x" * 1025}, {("message", "FieldValueInvalid")}),
        ({"deprecatedCount": 2}, {("count", "FieldValueInvalid")}),
        ({"series": {"count": 1}}, {("series.count", "FieldValueInvalid"), ("series.lastObservedTime", "FieldValueRequired")}),
        (
            {"reportingController": ""},
            {("reportingController", reason) for reason in ("FieldValueInvalid", "FieldValueRequired")},
        ),
        ({"regarding": {"kind": "Node", "name": "n"}}, None),
    ],
)
def test_new_events_are_complete(change, expected):
    code, answer = Client().send("POST", NEW, {"metadata": {"name": "e"}} | NEW_EVENT | change)
    assert code == (422 if expected else 201)
    assert expected is None or causes(answer) == expected


def test_an_event_is_in_the_namespace_of_its_object():
    client = Client()
    code, answer = client.send("POST", CORE, {"metadata": {"name": "e"}, "involvedObject": {"namespace": "other"}})
    assert (code, causes(answer)) == (422, {("involvedObject.namespace", "FieldValueInvalid")})


def test_only_the_newer_group_fixes_the_fields():
    client = Client()
    client.create("e", NEW, **NEW_EVENT)
    code, answer = client.send("PUT", f"{NEW}/e", {"metadata": {"name": "e"}} | NEW_EVENT | {"reason": "Other"})
    assert (code, causes(answer)) == (422, {("reason", "FieldValueInvalid")})
    assert client.patch(f"{CORE}/e", {"reason": "Other"})["reason"] == "Other"
