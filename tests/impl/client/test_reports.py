"""Events are counted and throttled as by client-go's EventCorrelator."""

import json

import pytest

from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.client import reports
from kubeproof.impl.client.process import answered
from kubeproof.impl.client.reports import Recorder, Report

pytestmark = pytest.mark.fast


def record(recorder, uid="a", now=1000, code=200, **fields):
    """Return the bodies of the requests for a report. Only that of a creation has metadata."""
    bodies = []

    def handle(request):
        bodies.append(json.loads(request.body))
        return Response(code)

    about = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "node", "uid": uid}}
    for _ in answered(recorder.record(Report(about, "Tested", "why", **fields), now, "manager"), handle):
        pass
    return bodies


def test_a_repeated_event_is_counted_and_created_again_if_it_has_expired():
    recorder = Recorder("tester")
    [first], [other] = record(recorder), record(recorder, "b", source="kubelet")
    assert first["metadata"] != other["metadata"]
    assert (first["count"], first["reportingComponent"], other["reportingComponent"]) == (1, "tester", "kubelet")
    assert record(recorder, now=1200) == [{"count": 2, "lastTimestamp": "1970-01-01T00:20:00Z"}]
    _, again = record(recorder, now=1200, code=404)
    assert (again["metadata"], again["count"]) == (first["metadata"], 3)


def test_a_burst_has_25_events_and_one_more_is_allowed_every_five_minutes():
    recorder = Recorder("tester")
    assert [sum(len(record(recorder, now=now)) for _ in range(30)) for now in (1000, 1150, 1300, 100_000)] == [25, 0, 1, 25]


@pytest.mark.parametrize(("burst", "counts"), [(25, [1, 1, 2, 1, 1]), (1, [1, 1, 1, 2])])
def test_the_least_recent_object_is_forgotten(monkeypatch, burst, counts):
    monkeypatch.setattr(reports, "REMEMBERED", 2)
    monkeypatch.setattr(reports, "BURST", burst)
    recorder = Recorder("tester")
    assert [body["count"] for uid in "abacb" for body in record(recorder, uid)] == counts
