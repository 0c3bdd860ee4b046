"""The sizes of ReplicaSets and of nodes, in the trace of a whole cluster."""

from copy import deepcopy
from functools import cache

import pytest

from kubeproof.conformance.conform.cluster.trace.completion import UNLIMITED_PODS, Fields, complete
from kubeproof.conformance.run.results.decision import decide
from kubeproof.impl.client.requests import DEPLOYMENTS, create, merge
from kubeproof.impl.controllers.deployment_revisions import MAXIMUM
from kubeproof.impl.controllers.rollout import DESIRED
from tests.conformance.conform.cluster.checker.recording import Recording, check_lines, list_objects, start_cluster


def make_template(image):
    return {"metadata": {"labels": {"app": "web"}}, "spec": {"containers": [{"name": "main", "image": image}]}}


@cache
def record_scaling():
    path = DEPLOYMENTS.path("default", "web")
    spec = {"selector": {"matchLabels": {"app": "web"}}, "template": make_template("app")}
    recording = Recording(start_cluster()).step(create(DEPLOYMENTS.path("default"), {"metadata": {"name": "web"}, "spec": spec}))
    recording.step(merge(path, {"spec": {"template": make_template("unready")}})).step(merge(path, {"spec": {"replicas": 3}}))
    return recording.lines


def cut_after_scaling():
    """Return the lines up to the first write of a ReplicaSet after the scaling, and that ReplicaSet."""
    lines = []
    for line in deepcopy(record_scaling()):
        lines.append(line)
        if scaled := [value for value in list_objects([line]) if value["metadata"].get("annotations", {}).get(DESIRED) == "3"]:
            return lines, scaled[0]
    pytest.fail("no ReplicaSet is scaled")


def test_the_scaling_of_the_reference_holds():
    assert decide(check_lines(record_scaling())).verdict == "holds"


def test_a_replica_set_that_is_denied_its_share_of_a_scaling_is_found():
    lines, scaled = cut_after_scaling()
    scaled["spec"]["replicas"] = 1
    [finding] = decide(check_lines(lines)).violations
    assert (finding.property, finding.code) == ("writes_are_explained", "replicasets spec.replicas")


@pytest.mark.parametrize("key", [DESIRED, MAXIMUM])
def test_a_replica_set_that_misstates_the_size_of_its_deployment_is_found(key):
    lines, scaled = cut_after_scaling()
    scaled["metadata"]["annotations"][key] = "2"
    [finding] = decide(check_lines(lines)).violations
    assert finding.code == f"replicasets metadata.annotations.{key}"
    assert finding.cause.endswith('got "2"')


def test_a_replica_set_need_not_state_the_size_of_its_deployment():
    lines, scaled = cut_after_scaling()
    del scaled["metadata"]["annotations"][MAXIMUM]
    assert not decide(check_lines(lines)).violations


def test_a_partial_clusters_node_without_a_limit_has_room_beside_a_simulated_one():
    bare = {"metadata": {"name": "theirs", "resourceVersion": "1"}}
    simulated = bare | {"status": {"allocatable": {"pods": "110"}}}
    fields = Fields()
    fields.note("pods", {"spec": {}})
    fields.note("nodes", simulated)
    filled = [fields.fill("nodes", complete("nodes", node)) for node in (bare, simulated)]
    assert [node["status"]["allocatable"]["pods"] for node in filled] == [UNLIMITED_PODS, "110"]
