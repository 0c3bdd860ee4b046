"""A quota excuses a missing pod only if it may have rejected that pod."""

import pytest

from kubeproof.conformance.systems.kubernetes.rules import api, identities, jobs
from tests.conformance.systems.kubernetes.rules.clusters import Cluster, make

TEMPLATE = {"spec": {"containers": [{"resources": {"requests": {"cpu": "500m"}, "limits": {"example.com/gpu": "1"}}}]}}
CLAIM = {"metadata": {"name": "data"}, "spec": {"resources": {"requests": {"storage": "2Gi"}}}}
STATEFUL_SET = make("StatefulSet", "db", spec={"replicas": 1, "template": TEMPLATE, "volumeClaimTemplates": [CLAIM]})


def make_quota(resource, hard, used, namespace="shop"):
    status = {"hard": {resource: hard}, "used": {resource: used} if used else {}}
    return make("ResourceQuota", "limits", {"namespace": namespace}, status=status)


@pytest.mark.parametrize(
    ("quota", "is_excused"),
    [
        (("pods", "2", "1"), False),
        (("pods", "2", "2"), True),
        (("pods", "2", None), True),
        (("pods", "2", "2", "other"), False),
        (("configmaps", "1", "2"), False),
        (("cpu", "1", "500m"), False),
        (("requests.cpu", "1", "501m"), True),
        (("limits.memory", "1Ti", "0"), True),
        (("requests.example.com/gpu", "1", "1"), True),
        (("requests.storage", "3Gi", "1Gi"), False),
        (("fast.storageclass.storage.k8s.io/requests.storage", "3Gi", "2Gi"), True),
        (("count/persistentvolumeclaims", "1", "1"), True),
    ],
)
def test_only_a_resource_that_the_pod_needs_and_lacks_is_an_excuse(quota, is_excused):
    cluster = Cluster(identities)
    cluster.put(make_quota(*quota), STATEFUL_SET)
    assert ("ordinals_are_complete" not in cluster.converge()) == is_excused


@pytest.mark.parametrize(
    ("module", "kind", "rule"), [(identities, "DaemonSet", "suited_nodes_have_daemons"), (jobs, "Job", "jobs_make_progress")]
)
def test_the_backoff_outlasts_the_shortage(module, kind, rule):
    cluster = Cluster(module)
    node = make("Node", "node-1", {"namespace": ""}, spec={})
    cluster.put(node, make_quota("pods", "2", "0"), make(kind, "agent", spec={"template": TEMPLATE}))
    assert rule in cluster.converge()
    cluster.put(make_quota("pods", "2", "2"), make_quota("pods", "2", "0"))
    cluster.settle()
    assert rule not in cluster.converge()


@pytest.mark.parametrize("resource", ["secrets", "count/secrets", "configmaps", "count/configmaps", "cpu", "requests.cpu"])
@pytest.mark.parametrize("used", ["0", "1"])
def test_the_usage_is_checked_under_each_name(resource, used):
    cluster = Cluster(api)
    cluster.put(make_quota(resource, "2", used) | {"spec": {"hard": {resource: "2"}}})
    assert ("quotas_show_the_usage" in cluster.converge()) == (used == "1")
