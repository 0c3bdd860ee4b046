"""The reference explains what the real controller manager writes after a user has edited its bookkeeping."""

import json

import pytest

from kubeproof.impl.apiserver.registry.deployment import ROLLBACK
from kubeproof.impl.controllers.deployment_revisions import MAXIMUM, REVISION
from kubeproof.impl.controllers.rollout import DESIRED
from tests.conformance.conform.reference_runs import workload
from tests.conformance.conform.test_real_components import conform

pytestmark = [pytest.mark.slow, pytest.mark.xdist_group("processes")]


def patch(annotations=(), **spec):
    metadata = {"name": "web", "annotations": dict(annotations)}
    return {"patch": {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": metadata, "spec": spec}}


def roll(image, annotations=()):
    return patch(annotations, template={"spec": {"containers": [{"name": "c", "image": image}]}})


def edit(annotations):
    value = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "metadata": {"annotations": annotations}}
    return {"patch": value, "select": {"labels": {}, "index": 0}}


STEPS = {
    "numbers": [
        *[edit({REVISION: text}) for text in ("", "-3", "00", "+07", "9" * 19, "first")],
        patch({"team": "a"}),
        patch(replicas=2),
        *[edit({DESIRED: text, MAXIMUM: text}) for text in ("02", "+3", "many")],
        roll("app:2"),
        roll("app:3"),
        patch(revisionHistoryLimit=1),
    ],
    "rollback": [
        patch({ROLLBACK: "0"}),
        roll("app:2", {"example.com/team": "a"}),
        *[patch({ROLLBACK: text}) for text in ("9", "2", "1", "0")],
        roll("app:3", {ROLLBACK: "0"}),
    ],
}


@pytest.mark.parametrize("name", STEPS)
def test_the_writes_for_an_edited_deployment_are_explained(name, tmp_path):
    steps = [{"create": workload("Deployment", "web")}, *STEPS[name]]
    plan = tmp_path / "plan.yaml"
    plan.write_text(json.dumps({"replaces": ["deployment-controller"], "nodes": 1, "steps": steps}))
    result = conform("controller-manager", str(plan), "--replay", "no fault")
    assert (result["verdict"], result["properties"].get("writes_are_explained")) == ("holds", "holds"), result["message"]
