"""`conform cluster` on the real Kubernetes, set up as kind does."""

import shutil
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.conformance.conform.cluster.like_kind import NODES, create_object, create_workload, start_like_kind
from tests.conformance.conform.cluster.served import conform, list_features, list_leftovers
from tests.timing import wait_until

PROGRAMS = ("etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler")
TOLERATIONS = {
    "plain": [],
    "no-schedule": [{"operator": "Exists", "effect": "NoSchedule"}],
    "both": [{"operator": "Exists", "effect": "NoSchedule"}, {"operator": "Exists", "effect": "NoExecute"}],
}


@pytest.mark.slow
@pytest.mark.xdist_group("processes")
@pytest.mark.skipif(not all(map(shutil.which, PROGRAMS)), reason="needs Kubernetes and etcd")
@pytest.mark.parametrize("level", ["baseline", "restricted"])
def test_it_raises_no_alarm_and_attracts_no_foreign_pod(tmp_path, level):
    def list_simulated():
        return [node for node in api.list_objects("Node")[1] if node["metadata"]["name"] not in NODES]

    def list_foreign_nodes():
        return [pod["spec"].get("nodeName") for pod in api.list_objects("Pod")[1] if pod["metadata"]["namespace"] == "shop"]

    with start_like_kind(tmp_path, level) as api, ThreadPoolExecutor(1) as thread:
        running = thread.submit(conform, "node-filters", "capacity", "daemon-nodes", "taint-eviction", "job", patience_s=60)
        wait_until(lambda: running.done() or len(list_simulated()) > 4, every_s=0.5)
        assert not any(node["status"].get("addresses") for node in list_simulated())
        create_object(api, "Namespace", "", "shop")
        for name, tolerations in TOLERATIONS.items():
            create_workload(api, "Deployment", "shop", name, {"tolerations": tolerations}, replicas=2)
        wait_until(lambda: sum(map(bool, list_foreign_nodes())) >= 6, every_s=0.5)
        assert {*list_foreign_nodes()} <= {*NODES}
        tested = running.result()
        assert tested, tested.text
        assert {*list_features(tested).values()} == {"conforms"}
        assert not [path for path in list_leftovers(api) if path.startswith("/")]
