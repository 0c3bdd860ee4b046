"""Steps write subresources, and the harness notes those that change nothing."""

from typing import Any

import pytest

from kubeproof.conformance.operators.harness.inputs import Step
from kubeproof.conformance.operators.harness.record import Key
from tests.conformance.operators.harness.widgets import CREATE, WIDGET, Counts, operator, run

SERVICE = {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "a"}}
CREATE_SERVICE = Step("create", SERVICE | {"spec": {"type": "ClusterIP", "ports": [{"port": 80}]}})
CONDITION = {"type": "Up", "status": "True", "reason": "Up", "message": "", "lastTransitionTime": "2030-01-01T00:00:00Z"}
STATUS = {"status": {"conditions": [CONDITION]}}
SET = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "metadata": {"name": "a"}}
TEMPLATE = {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "a"}]}}
CREATE_SET = Step("create", SET | {"spec": {"replicas": 0, "selector": {"matchLabels": {"a": "b"}}, "template": TEMPLATE}})


@pytest.mark.parametrize("verb", ["patch", "apply"])
def test_steps_write_subresources(verb: Any) -> None:
    labelled = {"metadata": {"name": "a", "labels": {"a": "b"}}}
    scale = Step(verb, SET | {"subresource": "scale", "spec": {"replicas": 1}})
    steps = [CREATE_SERVICE, Step(verb, SERVICE | labelled | STATUS), CREATE_SET, scale]
    record = run(operator(steps=steps), judge=Counts([0] * 4))
    assert (record.ending.message, record.steps_without_effect) == ("", ())
    service = record.states[-1][Key("services", "default", "a")]
    assert (service["metadata"]["labels"], service["status"]["conditions"]) == ({"a": "b"}, [CONDITION])
    assert record.states[-1][Key("replicasets.apps", "default", "a")]["spec"]["replicas"] == 1


def test_a_subresource_must_exist() -> None:
    record = run(operator(steps=[CREATE, Step("patch", WIDGET | STATUS | {"subresource": "status"})]), judge=Counts([2, 2]))
    assert record.ending.message.endswith("Widget has no subresource status; it has none")


def test_a_step_without_effect_is_noted() -> None:
    steps = [CREATE, CREATE._replace(verb="patch"), Step("patch", WIDGET | STATUS)]
    assert run(operator(steps=steps), judge=Counts([2] * 3)).steps_without_effect == (2,)
