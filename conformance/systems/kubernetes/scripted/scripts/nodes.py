"""Scripts that test how controllers react to nodes that fail, get taints, join and leave.

They run the node lifecycle, taint eviction, pod garbage collection and node IPAM controllers. Each function in SCRIPTS builds
one test case (../script.py) for the rules of rules/nodes.py. `as_released` marks a rule that Kubernetes itself does not keep in
that script, for example because it evicts on a stale cache.
"""

from dataclasses import replace

from kubeproof.conformance.systems.kubernetes.objects.fields import ZONE, is_deleted
from kubeproof.conformance.systems.kubernetes.objects.history import Flags, History
from kubeproof.conformance.systems.kubernetes.rules import nodes
from kubeproof.conformance.systems.kubernetes.rules.conduct import CONDUCT, what_is_foreign_stays
from kubeproof.conformance.systems.kubernetes.scripted.objects import ACCOUNT, node, pod, remove, report, report_node, taint
from kubeproof.conformance.systems.kubernetes.scripted.script import (
    Action,
    Change,
    Converge,
    Decide,
    Delay,
    Fail,
    Script,
    Send,
    Wait,
    create,
    delete,
    patch,
    racing,
    together,
)
from kubeproof.conformance.systems.kubernetes.scripted.walks import one_of, walk
from kubeproof.impl.client.requests import NODES, PODS
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.controllers.bugs import AS_RELEASED, Bugs
from kubeproof.impl.controllers.fixes import Fixes
from kubeproof.impl.controllers.node_conditions import NODE_CONDITIONS
from kubeproof.impl.controllers.node_ipam import node_ipam
from kubeproof.impl.controllers.node_lifecycle import node_lifecycle
from kubeproof.impl.controllers.options import DEFAULT as OPTIONS
from kubeproof.impl.controllers.pod_garbage_collector import pod_garbage_collector
from kubeproof.impl.controllers.taint_eviction import taint_eviction

FAILURE_RULES = nodes.only_silent_nodes_are_unknown, nodes.only_failed_nodes_are_tainted
EVICTION_RULES = nodes.evicted_for_a_taint, nodes.intolerant_pods_are_evicted, nodes.pods_end_first
STRANDED_POD_RULES = nodes.only_stranded_pods_are_collected, nodes.deleted_nodes_may_return


def set_connection(names: str, *, is_cut_off: bool) -> Change:
    """Return the change that cuts off or reconnects kubelets. Each letter of `names` is a node."""

    def apply(history: History) -> None:
        for name in names:
            history.machines[name].is_cut_off = is_cut_off

    return Change(f"the kubelets of {', '.join(names)} {'are cut off' if is_cut_off else 'reconnect'}", apply)


def silent_nodes() -> Script:
    """Two of three nodes become unreachable, and then the last one, too. Then they come back."""
    actions = [
        *(set_connection("ab", is_cut_off=True), Wait(30), Converge(50)),
        *(set_connection("c", is_cut_off=True), Wait(70), set_connection("abc", is_cut_off=False), Converge(20)),
    ]
    rules = *FAILURE_RULES, nodes.evictions_are_slow, nodes.taints_follow_readiness
    controllers = node_lifecycle(OPTIONS, AS_RELEASED), NODE_CONDITIONS
    setup = ACCOUNT, pod("web", nodeName="a")
    return Script(rules, setup, actions, controllers, kubelets="abc", has_heartbeats=True, disturbed=["leases"])


def late_heartbeats() -> Script:
    """The kubelets of two nodes renew their Leases, while the node controller's watch lags. Then both become unreachable."""
    actions = (
        Wait(55),
        Wait(5),
        set_connection("a", is_cut_off=True),
        Converge(20),
        set_connection("b", is_cut_off=True),
        Wait(40),
        Converge(55),
    )
    rules = [nodes.only_silent_nodes_are_unknown]
    disturbed = "leases", "nodes/status"
    fixed = Script(rules, [], actions, [node_lifecycle(OPTIONS, Bugs())], kubelets="ab", has_heartbeats=True, disturbed=disturbed)
    return fixed.as_released(rules, controllers=[node_lifecycle(OPTIONS, AS_RELEASED)])


def unseen_renewals() -> Script:
    """One of two kubelets renews its Lease, while the watch of the node controller lags beyond the grace period."""
    actions = set_connection("b", is_cut_off=True), Wait(5), Delay(["leases"]), Wait(60), Converge()
    rules = [nodes.only_silent_nodes_are_unknown]
    controllers = [node_lifecycle(OPTIONS, Bugs())]
    fixed = Script(rules, [], actions, controllers, kubelets="ab", has_heartbeats=True, disturbed=["leases"])
    return fixed.as_released(rules, controllers=[node_lifecycle(OPTIONS, AS_RELEASED)])


def zones() -> Script:
    """Most nodes of a small and a large zone fail, two of a third one, and all of a fourth. One recovers, and one is new."""
    # For each zone, the number of its nodes and of those that fail.
    sizes = {"small": (4, 3), "large": (5, 3), "usual": (3, 2), "lost": (3, 3)}
    setup = [node(f"{zone}-{number}", {ZONE: zone}) for zone, (size, _) in sizes.items() for number in range(size)]
    failures = [report_node(f"{zone}-{number}", "False") for zone, (_, down) in sizes.items() for number in range(down)]
    user_taint = taint("usual-0", "NoSchedule", "x")
    actions = [
        *(together(create(NODES, "new"), *failures), Wait(6), racing(user_taint)),
        *(report_node("usual-1", "True"), report_node("lost-0", "Unknown")),
        *(Wait(105), report_node("usual-0", "True"), Wait(6)),
    ]
    # No kubelet renews a Lease, so the nodes that have reported once get all the time that the script takes.
    options = OPTIONS._replace(node_monitor_grace_period=1000, large_cluster_size_threshold=nodes.LARGE)
    rules = *FAILURE_RULES, nodes.zones_limit_evictions, nodes.foreign_taints_stay
    return Script(rules, setup, actions, [node_lifecycle(options, AS_RELEASED)])


def taints() -> Script:
    """Pods tolerate a taint for ever, for a while, or not at all. It is taken back, and set again. One node has two."""

    def create_tolerant_pod(name: str, **toleration: object) -> Send:
        return pod(name, nodeName="a", tolerations=[{"key": "x", "effect": "NoExecute", "value": "1"} | toleration])

    def set_taints(node: str, *effects: str) -> Send:
        return patch(NODES, node, spec={"taints": [{"key": "x", "value": "1", "effect": effect} for effect in effects]})

    both = {"x": 99, "y": 5}
    twice = taint("c", "NoExecute", *both)
    setup = [
        ACCOUNT,
        node("a"),
        node("b"),
        pod("elsewhere", nodeName="b"),
        create_tolerant_pod("other", value="2"),
        create_tolerant_pod("lasting"),
    ]
    setup += [create_tolerant_pod("patient", tolerationSeconds=20), create_tolerant_pod("any", operator="Exists", value=None)]
    limited = [
        {"key": key, "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": seconds} for key, seconds in both.items()
    ]
    setup += [node("c"), pod("torn", nodeName="c", tolerations=limited)]
    actions = [
        together(set_taints("a", "NoExecute"), set_taints("b", "NoSchedule"), twice),
        Converge(15),
        set_taints("a"),
        Wait(10),
        Converge(),
        *(set_taints("a", "NoExecute"), Converge(25)),
    ]
    fixed = Script(EVICTION_RULES, setup, actions, [taint_eviction(Bugs())], disturbed=["nodes"])
    return fixed.as_released([nodes.evicted_for_a_taint], controllers=[taint_eviction(AS_RELEASED)])


def outage() -> Script:
    """One node becomes unreachable, and loses its pod. Then both others do, for longer than a pod tolerates."""
    setup = ACCOUNT, pod("web", nodeName="a"), pod("db", nodeName="c")
    actions = set_connection("c", is_cut_off=True), Wait(360), set_connection("ab", is_cut_off=True), Wait(360)
    rules = [nodes.outage_evicts_nobody]
    controllers = node_lifecycle(OPTIONS, Bugs()), taint_eviction(Bugs())
    fixed = Script(rules, setup, actions, controllers, kubelets="abc", has_heartbeats=True)
    return fixed.as_released(rules, controllers=[node_lifecycle(OPTIONS, AS_RELEASED), taint_eviction(AS_RELEASED)])


def _create_pod_on_c(name: str, **limit: int) -> Send:
    toleration = {"key": "node.kubernetes.io/unreachable", "operator": "Exists", "effect": "NoExecute"}
    return pod(name, nodeName="c", tolerations=[toleration | limit])


def lost_nodes() -> Script:
    """Three of four nodes become unreachable, which stops evictions. Two return, and the third loses its intolerant pod."""
    setup = ACCOUNT, _create_pod_on_c("web", tolerationSeconds=20), _create_pod_on_c("agent")
    actions = [
        *(set_connection("abc", is_cut_off=True), Wait(100), set_connection("a", is_cut_off=False), Wait(55)),
        *(set_connection("b", is_cut_off=False), Converge(20)),
    ]
    controllers = node_lifecycle(OPTIONS, AS_RELEASED), taint_eviction(AS_RELEASED)
    return Script(FAILURE_RULES, setup, actions, controllers, kubelets="abcd", has_heartbeats=True, disturbed=["pods/status"])


def ended_outage() -> Script:
    """Both nodes become unreachable. One returns, and the other loses its pod. The controller has the fix of k/k#111385."""
    setup = ACCOUNT, _create_pod_on_c("web", tolerationSeconds=20)
    actions = set_connection("ac", is_cut_off=True), Wait(80), set_connection("a", is_cut_off=False), Converge(50)
    controllers = node_lifecycle(OPTIONS, replace(AS_RELEASED, outage_leaves_taint=False)), taint_eviction(AS_RELEASED)
    return Script(FAILURE_RULES, setup, actions, controllers, kubelets="ac", has_heartbeats=True)


def second_taint() -> Script:
    """A pod is bound to an unreachable node that has another taint, too. Its first toleration of the former is the shortest.

    With a lag, the node becomes unreachable only after the pod's timer has started for the other taint. The release keeps that
    timer (processPodOnNode in pkg/controller/tainteviction).
    """
    limits = ("node.kubernetes.io/unreachable", 20), ("node.kubernetes.io/unreachable", 200), ("x", 300)
    tolerations = [{"key": key, "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": limit} for key, limit in limits]
    actions = [
        *(taint("c", "NoExecute", "x"), set_connection("c", is_cut_off=True), Wait(70)),
        *(pod("web", nodeName="c", tolerations=tolerations), Converge(30)),
        Decide(lambda history: together() if is_deleted(history.objects.get("pods", "web")) else Converge(300)),
    ]
    rules = nodes.only_silent_nodes_are_unknown, nodes.evicted_for_a_taint, nodes.intolerant_pods_are_evicted
    controllers = node_lifecycle(OPTIONS, AS_RELEASED), taint_eviction(AS_RELEASED)
    return Script(rules, [ACCOUNT], actions, controllers, kubelets="ac", has_heartbeats=True)._replace(
        hazards_of_lags=[nodes.intolerant_pods_are_evicted],
        prevention="the same tolerationSeconds for all taints, since a further taint never shortens the timer of an eviction",
    )


def changing_taints() -> Script:
    """While two pods wait for their eviction, one's node gets another taint in place of its own, and the other a toleration."""
    tolerations = [{"key": key, "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 20} for key in "xyz"]
    setup = [ACCOUNT, node("a"), node("b"), *(pod(name, nodeName=name, tolerations=tolerations[:2]) for name in "ab")]
    actions = [
        *(together(taint("a", "NoExecute", "x"), taint("b", "NoExecute", "x")), Wait(15)),
        *(together(taint("a", "NoExecute", "y"), patch(PODS, "b", spec={"tolerations": tolerations})), Wait(10), Converge()),
    ]
    return Script(EVICTION_RULES, setup, actions, [taint_eviction(AS_RELEASED)], disturbed=["pods/status"])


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
    actions = [
        *(report_node("dead", "Unknown"), Wait(20), patch(NODES, "dead", spec=out), Converge(20)),
        *(together(node("new"), pod("new", nodeName="new"), delete(NODES, "gone")), Wait(65), Converge(65)),
    ]
    return Script(STRANDED_POD_RULES, setup, actions, [pod_garbage_collector(OPTIONS)], disturbed=["nodes"])


def ended_pods() -> Script:
    """More pods end than the garbage collector keeps, while an older one runs."""
    setup = [ACCOUNT, node("a"), *(action for name in "zcbad" for action in (pod(name, nodeName="a"), Wait(1)))]
    actions: list[Action] = []
    for names in ("ab", "cd"):
        actions += [together(*(report(name, "False", "Succeeded") for name in names)), Wait(21)]
    collector = pod_garbage_collector(OPTIONS._replace(terminated_pod_gc_threshold=nodes.ENDED_MAX))
    return Script([nodes.ended_pods_are_kept], setup, actions, [collector])


def ranges() -> Script:
    """Nodes join and leave a cluster that has four ranges of pod addresses."""
    flags = Flags(cluster_cidr="10.0.0.0/22")
    controller = node_ipam(OPTIONS._replace(cluster_cidr=flags.cluster_cidr), AS_RELEASED)
    joins = [create(NODES, name) for name in "edcba"]
    actions = together(*joins[1:3]), racing(joins[3]), joins[4], delete(NODES, "d"), create(NODES, "f"), Converge(5)
    return Script([nodes.ranges_are_disjoint, nodes.nodes_get_ranges], joins[:1], actions, [controller], flags=flags)


def condition_walk() -> Script:
    """A node gets and loses problems, is cordoned, and gets a user's taint, while the controller observes that late."""
    types = "Ready", "DiskPressure", "MemoryPressure", "PIDPressure", "NetworkUnavailable"
    reports = [[{"type": type_, "status": status}] for type_ in types for status in ("True", "Unknown", "False")]
    cordons = one_of(*[patch(NODES, "a", spec={"unschedulable": value}) for value in (True, False)])
    user_taints = one_of(*[taint("a", "NoSchedule", f"example.com/{key}") for key in "xy"])
    actions: list[Action] = [
        action for conditions in reports for action in (patch(NODES, "a", status={"conditions": conditions}), Converge())
    ]
    actions += walk(
        10,
        (cordons, user_taints, one_of(*[patch(NODES, "a", status={"conditions": conditions}) for conditions in reports])),
        (None, Delay(["nodes"])),
    )
    return Script([*CONDUCT, nodes.taints_follow_conditions], [node("a")], actions, [NODE_CONDITIONS])


def unseen_nodes() -> Script:
    """The controllers observe late that a taint is gone, that nodes exist, and that a pod is replaced. Reads fail meanwhile."""

    def create_tolerant_pod(name: str, **toleration: object) -> Send:
        return pod(name, nodeName="a", tolerations=[{"key": "x", "operator": "Exists", "effect": "NoExecute"} | toleration])

    setup = [
        ACCOUNT,
        node("a"),
        create_tolerant_pod("patient", tolerationSeconds=20),
        create_tolerant_pod("replaced", tolerationSeconds=10),
    ]
    setup += [
        create_tolerant_pod("other-key", key="y"),
        create_tolerant_pod("other-effect", effect="NoSchedule"),
        create_tolerant_pod("all", key=None, effect=None),
    ]
    setup += [node("silent"), pod("leaving", nodeName="silent"), delete(PODS, "leaving")]
    actions = [
        *(report_node("silent", "Unknown"), taint("silent", "NoExecute", "node.kubernetes.io/unreachable")),
        *(taint("a", "NoExecute", "x"), Converge(1)),
        *(Delay(["pods"]), remove("replaced"), create_tolerant_pod("replaced"), Wait(11), Converge(1)),
        *(Delay(["nodes"]), taint("a", "NoExecute")),
        *(node("new"), pod("new", nodeName="new"), pod("lost", nodeName="lost"), Wait(65)),
        *(Fail("GET", "nodes"), Wait(25), Converge(30)),
    ]
    rules = what_is_foreign_stays, *EVICTION_RULES, nodes.only_stranded_pods_are_collected
    collector = pod_garbage_collector(OPTIONS)
    fixed = Script(rules, setup, actions, [taint_eviction(Bugs(), Fixes(deletes_with_uid=True)), collector])
    return fixed.as_released([nodes.evicted_for_a_taint], controllers=[taint_eviction(AS_RELEASED), collector])


def reporting_nodes() -> Script:
    """Nodes report without Leases. Two fail, of which one recovers while it waits for its taint, and one stops reporting."""

    def beat(**ready: str) -> Decide:
        def reports(history: History) -> Send:
            time = {"type": "Ready", "lastHeartbeatTime": timestamp(history.now)}
            return together(
                *[patch(NODES, name, status={"conditions": [time | {"status": status}]}) for name, status in ready.items()]
            )

        return Decide(reports)

    up = dict.fromkeys("abc", "True")
    actions = [
        *(beat(**up, d="True"), Wait(41), beat(**up | {"a": "False", "b": "False"}), Wait(11), beat(**up | {"a": "False"})),
        *(Wait(35), beat(**up), Converge(20)),
    ]
    rules = (
        *CONDUCT,
        *FAILURE_RULES,
        nodes.evictions_are_slow,
        nodes.taints_follow_readiness,
        nodes.only_pods_of_failed_nodes_are_unready,
    )
    setup = ACCOUNT, *[action for name in "abcd" for action in (node(name), pod(name, nodeName=name), report(name))]
    return Script(rules, setup, actions, [node_lifecycle(OPTIONS, AS_RELEASED), NODE_CONDITIONS])


SCRIPTS = (
    *(silent_nodes, late_heartbeats, unseen_renewals, taints, stranded_pods, ended_pods, ranges, zones),
    *(condition_walk, unseen_nodes, reporting_nodes, outage, lost_nodes, ended_outage, second_taint, changing_taints),
)
