"""A plan loses a node of its sandbox, and gets it back."""

from pathlib import Path

import pytest

from tests.conformance.conform.cluster.served import conform, list_leftovers, serving

PLAN = """
replaces: [kube-scheduler]
nodes: 1
steps:
- create:
    {apiVersion: node.k8s.io/v1, kind: RuntimeClass, metadata: {name: heavy}, handler: heavy, overhead: {podFixed: {cpu: 3}}}
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: a}
    spec: &heavy {runtimeClassName: heavy, containers: [{name: app, image: app}]}
- lose-node: {name: node-1}
- create: {apiVersion: v1, kind: Pod, metadata: {name: b}, spec: *heavy}
- revive-node: {name: node-1}
  assert: objects("pods").exists(p, p.metadata.name == "b" && !has(p.spec.nodeName))
- delete: {apiVersion: v1, kind: Pod, metadata: {name: a}}
  assert: objects("pods").map(p, [p.metadata.name, p.status.phase]) == [["b", "Running"]]
"""


@pytest.mark.slow
def test_the_pods_of_a_node_that_comes_back_still_count():
    Path("plan.yaml").write_text(PLAN)
    with serving() as api:
        tested = conform("plan.yaml")
        assert not list_leftovers(api)
    assert tested
    assert tested.properties["invariants_of_plans_hold"] == "holds"
