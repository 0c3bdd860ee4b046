"""Events that are written once, and again as a series."""

import json

import pytest

from kubeproof.impl.client.events import SERIES_END_S, EventRecorder, Notice, reference

pytestmark = pytest.mark.fast


def test_repeated_events_are_one_series() -> None:
    recorder = EventRecorder("tester", "tester-1")
    pod = reference("v1", "Pod", {"metadata": {"name": "web", "namespace": "shop"}})
    notice = Notice(pod, "Failed", "Testing", "Warning")
    first = recorder.record(notice, "x" * 2000, 0)
    assert first
    assert first.path == "/apis/events.k8s.io/v1/namespaces/shop/events"
    event = json.loads(first.body)
    assert len(event["note"]) == 1024
    second = recorder.record(notice, "why", 1)
    assert second
    assert second.path == f"{first.path}/{event['metadata']['name']}"
    assert json.loads(second.body)["series"]["count"] == 2
    assert recorder.record(notice, "why", 2) is None
    assert recorder.finish(2 + SERIES_END_S) == []
    (last,) = recorder.finish(3 + SERIES_END_S)
    assert json.loads(last.body)["series"] == {"count": 3, "lastObservedTime": "1970-01-01T00:00:02.000000Z"}
    assert recorder.record(notice, "why", 1000) != first


def test_events_of_the_same_moment_have_different_names_and_need_no_last_write():
    recorder = EventRecorder("tester", "tester-1")
    node = reference("v1", "Node", {"metadata": {"name": "a"}})
    notices = [Notice(node, reason, "Testing", related=node) for reason in ("One", "Other")]
    first, second = (json.loads(recorder.record(notice, "x" * 1024, 0).body) for notice in notices)
    assert first["metadata"]["name"] != second["metadata"]["name"]
    assert (first["metadata"]["namespace"], first["note"], first["related"]) == ("default", "x" * 1024, dict(node))
    recorder.record(notices[0], "again", 1)
    assert recorder.finish(1000) == []
