"""Small clusters in which a documented bug shows that needs a rare situation. Without the bug nothing is wrong."""

from typing import Any

import pytest

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.conditions import has_condition
from kubeproof.impl.client.requests import DAEMON_SETS, NODES, PODS, create, delete, get, merge
from kubeproof.impl.control_plane.api_server import Unobserved
from kubeproof.impl.control_plane.bugs import switched_on
from kubeproof.impl.control_plane.cluster import SHORT, Cluster, Options
from kubeproof.impl.control_plane.connection import Connection
from kubeproof.impl.control_plane.manifests import pod_spec
from kubeproof.impl.control_plane.operations import turn_off
from kubeproof.impl.control_plane.program import Elected
from kubeproof.impl.sim.world import World

NODE = NODES.path("", "node-1")
CLOSED = {"spec": {"taints": [{"key": "closed", "effect": "NoSchedule"}]}}
OPEN: dict[str, Any] = {"spec": {"taints": None}}


class Small:
    """One master and one node."""

    def __init__(self, *bugs: str) -> None:
        self.cluster = Cluster(World(1), Options(1, 1, bugs=switched_on(bugs), times=SHORT), Unobserved())
        self.wait(10)

    def wait(self, seconds: float) -> None:
        self.cluster.world.run(self.cluster.world.now_ms + int(seconds * 1000))

    def ask(self, request: Request) -> Any:
        answers: list[Response] = []
        self.cluster.ports[0].ask(request, answers.append)
        self.wait(0.5)
        assert answers[0].code < 300, answers[0].body
        return answers[0].body

    def leader(self, lease: str) -> tuple[Elected, Connection]:
        (leader,) = [each for each in self.cluster.components if each.lease == lease]
        assert leader.connection
        return leader, leader.connection

    def add_pod(self, name: str, cpu: str = "3") -> None:
        self.ask(create(PODS.path("default"), {"metadata": {"name": name}, "spec": pod_spec(cpu)}))

    def bound(self) -> set[str]:
        return {each["metadata"]["name"] for each in self.ask(get(PODS.path("default")))["items"] if each["spec"].get("nodeName")}


def a_controller_ends_between_two_writes(*bugs: str) -> bool:
    """The node is declared silent, its pods not yet."""
    small = Small(*bugs)
    template = {"metadata": {"labels": {"app": "probe"}}, "spec": pod_spec("0")}
    spec = {"selector": {"matchLabels": {"app": "probe"}}, "template": template}
    small.ask(create(DAEMON_SETS.path("default"), {"metadata": {"name": "probe"}, "spec": spec}))
    small.wait(5)
    turn_off(small.cluster, small.cluster.kubelets[0].machine)
    manager, connection = small.leader("kube-controller-manager")
    connection.last_write = "nodes"
    small.wait(35)
    assert not manager.is_running
    manager.start()
    small.wait(50)
    (pod,) = small.ask(get(PODS.path("default")))["items"]
    return not has_condition(pod, "Ready")


def a_watch_brings_nothing_after_a_binding(*bugs: str) -> bool:
    """Another pod waits for the same room, and is tried again when the node changes."""
    small = Small(*bugs)
    small.ask(merge(NODE, CLOSED))
    small.add_pod("first")
    small.add_pod("second")
    scheduler, connection = small.leader("kube-scheduler")
    connection.late_until["pods"] = scheduler.machine.now + 50
    small.ask(merge(NODE, OPEN))
    small.wait(35)
    small.ask(merge(NODE, CLOSED))
    small.ask(merge(NODE, OPEN))
    small.wait(5)
    return len(small.bound()) == 1


def a_node_is_created_anew(*bugs: str) -> bool:
    """It is open when the scheduler looks at it for a pod that does not fit, and closed when another one comes."""
    small = Small(*bugs)
    node = small.ask(get(NODE))
    file = {"metadata": {"name": "node-1", "labels": node["metadata"]["labels"]}, "status": node["status"]}
    for spec, name, cpu in ((OPEN, "large", "5"), (CLOSED, "small", "1")):
        small.ask(delete(NODE, small.ask(get(NODE))["metadata"]["uid"]))
        small.ask(create(NODES.path(""), file | {"spec": node["spec"] | spec["spec"]}))
        small.wait(1)
        small.add_pod(name, cpu)
        small.wait(2)
    return not small.bound()


SITUATIONS = {
    "pods_marked_once": a_controller_ends_between_two_writes,
    "assumed_pods_expire": a_watch_brings_nothing_after_a_binding,
    "generations_restart": a_node_is_created_anew,
}


@pytest.mark.parametrize("bug", SITUATIONS)
def test_a_situation_shows_a_bug(bug: str) -> None:
    assert SITUATIONS[bug]()
    assert not SITUATIONS[bug](bug)
