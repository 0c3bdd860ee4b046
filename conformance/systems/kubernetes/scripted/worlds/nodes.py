"""Worlds of nodes: taints that evict pods, kubelets that become unreachable, and pods that kubelets start and stop."""

from collections.abc import Sequence

from kubeproof.conformance.systems.kubernetes.objects.fields import ZONE, Object
from kubeproof.conformance.systems.kubernetes.rules import containers, nodes, reports
from kubeproof.conformance.systems.kubernetes.scripted.objects import ACCOUNT, HOLD, bind, container, namespace, node, pod, remove
from kubeproof.conformance.systems.kubernetes.scripted.script import (
    Action,
    Converge,
    Fail,
    Script,
    Send,
    Wait,
    create,
    delete,
    patch,
    together,
)
from kubeproof.conformance.systems.kubernetes.scripted.scripts.nodes import EVICTION_RULES, FAILURE_RULES, set_connection
from kubeproof.conformance.systems.kubernetes.scripted.worlds.drawing import Draw, Family
from kubeproof.conformance.systems.kubernetes.scripted.worlds.scheduler import draw_taints, draw_toleration
from kubeproof.impl.client.requests import LEASES, NODES, PODS
from kubeproof.impl.controllers.bugs import Bugs
from kubeproof.impl.controllers.node_lifecycle import node_lifecycle
from kubeproof.impl.controllers.options import DEFAULT as OPTIONS
from kubeproof.impl.controllers.taint_eviction import taint_eviction

MOSTLY_EVICTING = "NoExecute", "NoExecute", "NoExecute", "NoSchedule"
UNREACHABLE = {"key": "node.kubernetes.io/unreachable", "operator": "Exists", "effect": "NoExecute"}


def _draw_taints(draw: Draw) -> Sequence[Action]:
    def draw_limited() -> Object:
        toleration = draw_toleration(draw, MOSTLY_EVICTING)
        return toleration | ({"effect": "NoExecute", "tolerationSeconds": draw.one(0, 10, 20, 30)} if draw.chance(0.6) else {})

    def create_pod(name: str) -> Send:
        host = draw.one("a", "a", "a", "b")
        tolerations = draw.some(draw_limited, draw.one(0, 1, 1, 1), 3)
        if draw.chance(0.2):
            return together(pod(name, tolerations=tolerations), bind(name, host))
        return pod(name, nodeName=host, tolerations=tolerations)

    def retaint() -> Send:
        return patch(NODES, "a", spec={"taints": draw_taints(draw, MOSTLY_EVICTING)})

    tainted = retaint()
    lifted = patch(NODES, "a", spec={"taints": None})
    # The controller observes each removal. Otherwise a successor inherits the timer of its name, as in Kubernetes.
    changes = (
        [remove("p"), create_pod("p")],
        [create_pod("s")],
        [delete(PODS, "q")],
        [retaint()],
        [lifted],
        [lifted, Wait(8), tainted],
    )
    rounds: list[Action] = []
    for _ in range(draw.randint(2, 3)):
        rounds += [Wait(draw.one(4, 8, 15)), *draw.one(*changes, changes[-1])]
    return [*map(create_pod, "pqr"), *draw.disturb([tainted, *rounds], Fail("DELETE", "pods")), Converge(45)]


def _draw_outages(draw: Draw) -> Sequence[Action]:
    def create_pod(name: str) -> Send:
        return pod(name, nodeName=draw.choice("aab"), tolerations=[UNREACHABLE | draw.fields(0.8, tolerationSeconds=(0, 10, 25))])

    actions: list[Action] = [together(*[patch(NODES, name, metadata={"labels": {ZONE: draw.choice("yyz")}}) for name in "abc"])]
    actions += map(create_pod, "pq")
    if draw.chance(0.3):
        # This Lease only has the name of a node, and is no sign of its life.
        actions.append(create(LEASES, "a", spec={"renewTime": draw.one("2025", "2027") + "-01-01T00:00:00.000000Z"}))
    cut_off: set[str] = set()
    for names in (draw.one("a", "a", "ab", "abc"), *draw.some(lambda: draw.one("a", "a", "b", "c"))):
        is_cut_off = not cut_off.issuperset(names)
        cut_off = cut_off | {*names} if is_cut_off else cut_off - {*names}
        actions += [set_connection(names, is_cut_off=is_cut_off), Wait(draw.one(15, 45, 65, 65))]
    return actions


def _draw_kubelets(draw: Draw) -> Sequence[Action]:
    def create_pod(name: str) -> Send:
        spec = draw.fields(0.4, terminationGracePeriodSeconds=(1, 5), restartPolicy=("Never", "OnFailure"))
        spec |= {"containers": [container(draw.one("app", "stays", "stays", "done", "fails"))], "nodeName": draw.choice("aab")}
        return pod(name, metadata=HOLD if draw.chance(0.15) else {}, **spec)

    names = "p", draw.one("q", "other/p")
    actions: list[Action] = [*map(create_pod, names)]
    for _ in range(draw.randint(2, 3)):
        name = draw.choice(names)
        graceful = delete(PODS, name, **draw.fields(0.5, gracePeriodSeconds=(1, 3)))
        actions += [
            draw.one(graceful, graceful, create_pod(name), together(remove(name), create_pod(name))),
            Wait(draw.one(0, 2, 6)),
        ]
    return actions


_OF_OUTAGES = *FAILURE_RULES, nodes.zones_limit_evictions, nodes.evicted_for_a_taint, nodes.outage_evicts_nobody
_OF_KUBELETS = containers.containers_end_first, containers.restarts_follow_the_policy, reports.ends_are_final
_CONTROLLERS = node_lifecycle(OPTIONS, Bugs()), taint_eviction(Bugs())
FAMILIES = {
    "taints": Family(Script(EVICTION_RULES, [ACCOUNT, *map(node, "ab")], (), [taint_eviction(Bugs())]), _draw_taints),
    "outages": Family(Script(_OF_OUTAGES, [ACCOUNT], (), _CONTROLLERS, kubelets="abc", has_heartbeats=True), _draw_outages),
    "kubelets": Family(Script(_OF_KUBELETS, [ACCOUNT, namespace("other"), *map(node, "ab")], (), kubelets="ab"), _draw_kubelets),
}
