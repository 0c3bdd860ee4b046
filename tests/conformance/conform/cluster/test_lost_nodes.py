"""A plan loses a node of its sandbox, and gets it back."""

from pathlib import Path

import pytest

from kubeproof.impl.scheduler.cache import Cache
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
- delete: {apiVersion: v1, kind: Pod, metadata: {name: a}}
  assert: objects("pods").map(p, [p.metadata.name, p.status.phase]) == [["b", "Running"]]
"""


@pytest.mark.slow
def test_a_scheduler_must_count_the_pods_of_a_node_that_comes_back(monkeypatch):
    Path("plan.yaml").write_text(PLAN)
    remove_node = Cache.remove_node

    def forget_its_pods(cache, node):
        for pod in [*cache._pods.get(node.name, {}).values()]:
            cache.remove_pod(pod)
        remove_node(cache, node)

    with serving() as api:
        assert conform("plan.yaml")
        assert not list_leftovers(api)
        monkeypatch.setattr(Cache, "remove_node", forget_its_pods)
        assert conform("plan.yaml", no_shrink=True).properties["capacity_is_kept"] == "violated"
