"""A real scheduler that crashes between the claims of two pods can leave one pending (findings/scheduler-pinned-pod.md)."""

import pytest

from kubeproof.conformance.systems.kubernetes.objects.fields import HOSTNAME, REQUIRED, at, node_of, uid
from kubeproof.impl.client.requests import PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS, STORAGE_CLASSES
from kubeproof.impl.controllers.volumes import SELECTED_NODE
from tests.models.unfenced.user import LABELS
from tests.timing import wait_until

pytestmark = [pytest.mark.long, pytest.mark.xdist_group("processes")]

APART = {"podAntiAffinity": {REQUIRED: [{"topologyKey": HOSTNAME, "labelSelector": {"matchLabels": LABELS}}]}}
ACCESS = {"accessModes": ["ReadWriteOnce"]}
SIZE = {"storage": "1Gi"}
BACKOFF_S = 2


def create_pod(cluster, name):
    """Create a pod and its claim, as a StatefulSet does."""
    spec = ACCESS | {"storageClassName": cluster.namespace, "resources": {"requests": SIZE}}
    cluster.create(PERSISTENT_VOLUME_CLAIMS, name, spec=spec)
    cluster.create_pod(name, affinity=APART, volumes=[{"name": "data", "persistentVolumeClaim": {"claimName": name}}])


def find_selected_node(cluster, claim):
    return at(cluster.get(PERSISTENT_VOLUME_CLAIMS, claim), "metadata", "annotations", SELECTED_NODE)


def provision(cluster, claim):
    """Bind a claim to a new volume on its selected node, as a local provisioner and the volume binder do. Return that node."""
    wait_until(lambda: find_selected_node(cluster, claim), every_s=0.2)
    node = find_selected_node(cluster, claim)
    volume = f"pvc-{uid(cluster.get(PERSISTENT_VOLUME_CLAIMS, claim))}"
    terms = [{"matchExpressions": [{"key": HOSTNAME, "operator": "In", "values": [node]}]}]
    spec = ACCESS | {"capacity": SIZE, "local": {"path": "/data"}, "nodeAffinity": {"required": {"nodeSelectorTerms": terms}}}
    cluster.client.require("POST", PERSISTENT_VOLUMES.everywhere, {"metadata": {"name": volume}, "spec": spec})
    completed = {"annotations": {"pv.kubernetes.io/bind-completed": "yes"}}
    cluster.patch(PERSISTENT_VOLUME_CLAIMS, claim, metadata=completed, spec={"volumeName": volume})
    return node


def create_first_pod(cluster):
    """Return a scheduler that has chosen a node for db-0, and its unapplied write of the claim. The larger node scores best."""
    storage = {"metadata": {"name": cluster.namespace}, "provisioner": "local.example.com"}
    cluster.client.require("POST", STORAGE_CLASSES.everywhere, storage | {"volumeBindingMode": "WaitForFirstConsumer"})
    cluster.create_node("large", 8)
    cluster.create_node("small", 2)
    leader = cluster.elect("scheduler")
    write = leader.hold_request("PUT", "/persistentvolumeclaims/db-0$")
    create_pod(cluster, "db-0")
    write.wait()
    return leader, write


def list_nodes(cluster):
    return [node_of(cluster.get(PODS, name)) for name in ("db-0", "db-1")]


@pytest.mark.parametrize("crashes", [True, pytest.param(False, marks=pytest.mark.slow)])
def test_a_successor_gives_the_node_of_one_pods_volume_to_another_pod(cluster, crashes):
    leader, write = create_first_pod(cluster)
    create_pod(cluster, "db-1")
    wait_until(lambda: find_selected_node(cluster, "db-1") == "small", every_s=0.2)
    # Among equal nodes the successor would draw at random. With this pod, the node of db-1 certainly scores best.
    filler = {"name": "web", "image": "web", "resources": {"requests": {"cpu": "6"}}}
    cluster.create_pod("other", {"labels": {}}, nodeName="large", containers=[filler])
    if not crashes:
        write.apply()
        assert [provision(cluster, claim) for claim in ("db-0", "db-1")] == ["large", "small"]
        wait_until(lambda: list_nodes(cluster) == ["large", "small"], every_s=0.2)
        return
    leader.kill()
    successor = cluster.elect("scheduler")
    assert [provision(cluster, claim) for claim in ("db-0", "db-1")] == ["small", "small"]
    wait_until(lambda: any(list_nodes(cluster)), every_s=0.2)
    successor.kill()
    cluster.elect("scheduler").settle(BACKOFF_S)
    assert list_nodes(cluster) == ["small", ""]
    [condition] = cluster.get(PODS, "db-1")["status"]["conditions"]
    assert "anti-affinity" in condition["message"]
    assert "PersistentVolume's node affinity" in condition["message"]
    cluster.remove(PERSISTENT_VOLUME_CLAIMS, "db-1")
    cluster.remove(PODS, "db-1")
    create_pod(cluster, "db-1")
    assert provision(cluster, "db-1") == "large"
    wait_until(lambda: list_nodes(cluster) == ["small", "large"], every_s=0.2)
