"""A rule that a webhook breaks is not blamed on the controller whose request it has changed."""

import json

import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import Recording
from tests.conformance.systems.kubernetes.logs.decided import decide_recordings
from tests.conformance.systems.kubernetes.logs.test_explanations import record, select


def check(events):
    text = "".join(json.dumps(event) + "\n" for event in events)
    return decide_recordings([Recording("audit.log", iter([text.encode()]))], Limits())


def note_webhook(event, name, path):
    annotations = event.setdefault("annotations", {})
    suffix = f"webhook.admission.k8s.io/round_0_index_{len(annotations)}"
    annotations[f"mutation.{suffix}"] = json.dumps({"webhook": name, "mutated": True})
    if path:
        annotations[f"patch.{suffix}"] = json.dumps({"webhook": name, "patch": [{"op": "add", "path": path}]})


def cut_after(events, event):
    """Return an excerpt of accepted writes, whose last line can be proven wrong."""
    return [other for other in events[: events.index(event) + 1] if other["responseStatus"]["code"] < 300]


def surge(requested=1, path="/spec/replicas"):
    """Return a log that ends with a new ReplicaSet of four replicas, where one is allowed."""
    events = record()
    event = select(events, "create", "replicasets")[1]
    event["requestObject"]["spec"]["replicas"] = requested
    event["responseObject"]["spec"]["replicas"] = 4
    note_webhook(event, "notes.example.com", "/metadata/annotations/note")
    note_webhook(event, "size.example.com", path)
    return cut_after(events, event)


def test_only_the_webhook_that_breaks_the_rule_is_named():
    events = surge()
    result = check(events)
    [remark] = result.remarks
    assert result.verdict == "holds"
    assert remark.startswith(f"line {len(events)}: ")
    assert remark.endswith("the webhook size.example.com has changed it")


def test_a_webhook_that_changes_another_field_excuses_nothing():
    assert check(surge(requested=4, path="/metadata/labels/a")).properties["surge_is_kept"] == "violated"


def test_without_its_patch_a_webhook_is_only_suspected():
    result = check(surge(path=""))
    assert result.properties["surge_is_kept"] == "unknown"
    assert "size.example.com" in result.details.unconfirmed[0].evidence[0].what


@pytest.mark.parametrize("is_noted", [True, False])
def test_a_webhook_may_change_an_update(is_noted):
    events = record()
    event = select(events, "update", "replicasets")[0]
    event["responseObject"]["spec"]["replicas"] = 0
    if is_noted:
        note_webhook(event, "size.example.com", "/spec/replicas")
    result = check(cut_after(events, event))
    assert result.verdict == ("holds" if is_noted else "violated")
    assert any("size.example.com" in remark for remark in result.remarks) == is_noted
