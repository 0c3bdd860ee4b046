"""Nodes that fail, get taints, join and leave, and kubelets that end pods."""

from __future__ import annotations

from kubeproof.conformance.systems.kubernetes.scripted.history import History
from kubeproof.conformance.systems.kubernetes.scripted.objects import ACCOUNT, container, node, pod, remove
from kubeproof.conformance.systems.kubernetes.scripted.rules import nodes
from kubeproof.conformance.systems.kubernetes.scripted.script import (
    Change,
    Converge,
    Script,
    Send,
    Wait,
    create,
    delete,
    patch,
    racing,
    together,
)
from kubeproof.impl.client.requests import NODES, PODS
from kubeproof.impl.controllers.bugs import Bugs
from kubeproof.impl.controllers.node_conditions import NODE_CONDITIONS
from kubeproof.impl.controllers.node_ipam import node_ipam
from kubeproof.impl.controllers.node_lifecycle import node_lifecycle
from kubeproof.impl.controllers.options import DEFAULT as OPTIONS
from kubeproof.impl.controllers.pod_garbage_collector import pod_garbage_collector
from kubeproof.impl.controllers.taint_eviction import taint_eviction


def _connection(names: str, *, is_cut_off: bool) -> Change:
    def apply(history: History) -> None:
        for name in names:
            history.machines[name].is_cut_off = is_cut_off

    return Change(f"the kubelets of {', '.join(names)} {'are cut off' if is_cut_off else 'reconnect'}", apply)


def silent_nodes() -> Script:
    """Two of three nodes fall silent, and then the last one, too. Then they come back."""
    actions = [
        *(_connection("ab", is_cut_off=True), Wait(30), Converge(50)),
        *(_connection("c", is_cut_off=True), Wait(70), _connection("abc", is_cut_off=False), Converge(20)),
    ]
    rules = nodes.only_silent_nodes_are_unknown, nodes.evictions_are_slow, nodes.taints_follow_readiness
    controllers = node_lifecycle(OPTIONS, Bugs()), NODE_CONDITIONS
    setup = ACCOUNT, pod("web", nodeName="a")
    return Script(rules, setup, actions, controllers, kubelets="abc", has_heartbeats=True, disturbed=["leases"])


def late_heartbeats() -> Script:
    """The kubelets of two nodes renew their Leases, while the node controller observes that late. Then both fall silent."""
    actions = (
        Wait(55),
        Wait(5),
        _connection("a", is_cut_off=True),
        Converge(20),
        _connection("b", is_cut_off=True),
        Wait(40),
        Converge(55),
    )
    rules, controllers = [nodes.only_silent_nodes_are_unknown], [node_lifecycle(OPTIONS, Bugs())]
    return Script(rules, [], actions, controllers, kubelets="ab", has_heartbeats=True, disturbed=("leases", "nodes/status"))


def taints() -> Script:
    """Pods tolerate a taint for ever, for a while, or not at all. It is taken back once, and set again."""

    def tolerant(name: str, **toleration: object) -> Send:
        return pod(name, nodeName="a", tolerations=[{"key": "x", "effect": "NoExecute", "value": "1"} | toleration])

    def tainted(node: str, *effects: str) -> Send:
        return patch(NODES, node, spec={"taints": [{"key": "x", "value": "1", "effect": effect} for effect in effects]})

    setup = [ACCOUNT, node("a"), node("b"), pod("elsewhere", nodeName="b"), tolerant("other", value="2"), tolerant("lasting")]
    setup += [tolerant("patient", tolerationSeconds=20), tolerant("any", operator="Exists", value=None)]
    actions = [
        *(together(tainted("a", "NoExecute"), tainted("b", "NoSchedule")), Converge(15), tainted("a"), Wait(10), Converge()),
        *(tainted("a", "NoExecute"), Converge(25)),
    ]
    return Script([nodes.evicted_for_a_taint], setup, actions, [taint_eviction(Bugs())], disturbed=["nodes"])


def stranded_pods() -> Script:
    """Pods are left on a deleted node, on one that is out of service, and on one that the collector has not observed."""
    out = {"taints": [{"key": "node.kubernetes.io/out-of-service", "effect": "NoExecute"}]}
    setup = [
        ACCOUNT,
        node("gone"),
        node("dead"),
        node("alive", taints=out["taints"]),
        *(pod(name, nodeName=name) for name in ("gone", "dead", "alive")),
    ]
    setup += [pod("pending"), pod("staying", nodeName="dead"), delete(PODS, "dead"), delete(PODS, "alive")]
    dies = patch(NODES, "dead", status={"conditions": [{"type": "Ready", "status": "Unknown"}]})
    actions = [
        *(dies, Wait(20), patch(NODES, "dead", spec=out), Converge(20)),
        *(together(node("new"), pod("new", nodeName="new"), delete(NODES, "gone")), Wait(65), Converge(65)),
    ]
    return Script([nodes.only_stranded_pods_are_collected], setup, actions, [pod_garbage_collector(OPTIONS)], disturbed=["nodes"])


def ranges() -> Script:
    """Nodes join and leave a cluster that has four ranges of pod addresses."""
    options = OPTIONS._replace(cluster_cidr="10.0.0.0/22")
    joins = [create(NODES, name) for name in "edcba"]
    actions = together(*joins[1:3]), racing(joins[3]), joins[4], delete(NODES, "d"), create(NODES, "f")
    return Script([nodes.ranges_are_disjoint], joins[:1], actions, [node_ipam(options, Bugs())])


def kubelet() -> Script:
    """A kubelet gets more pods than its node has capacity for, and ends pods that are slow to stop or are replaced."""

    def sized(name: str, cpu: str, image: str = "app") -> Send:
        return pod(name, nodeName="a", containers=[container(image, cpu=cpu)])

    setup = ACCOUNT, node("a"), sized("slow", "2", "stays"), sized("quick", "1")
    actions = [
        *(sized("large", "2"), delete(PODS, "slow"), sized("early", "2")),
        *(delete(PODS, "quick"), racing(remove("quick"), sized("quick", "1")), Wait(40)),
    ]
    return Script([nodes.containers_end_first, nodes.machines_have_capacity], setup, actions, kubelets="a")


SCRIPTS = silent_nodes, late_heartbeats, taints, stranded_pods, ranges, kubelet
