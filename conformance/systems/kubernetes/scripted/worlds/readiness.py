"""Worlds of PodDisruptionBudgets and EndpointSlices: a few pods in every state, and one budget or Service that selects some."""

from collections.abc import Sequence

from kubeproof.conformance.systems.kubernetes.objects.fields import Object
from kubeproof.conformance.systems.kubernetes.rules import readiness
from kubeproof.conformance.systems.kubernetes.rules.api import evictions_are_counted
from kubeproof.conformance.systems.kubernetes.rules.autoscalers import WEB
from kubeproof.conformance.systems.kubernetes.scripted.objects import (
    ACCOUNT,
    evict,
    namespace,
    node,
    owner,
    pod,
    remove,
    report,
    scale,
    workload,
)
from kubeproof.conformance.systems.kubernetes.scripted.script import (
    Action,
    Converge,
    Delay,
    Fail,
    Script,
    Send,
    create,
    delete,
    patch,
    together,
)
from kubeproof.conformance.systems.kubernetes.scripted.scripts.readiness import BUDGET_RULES, ENDPOINT_CONTROLLERS
from kubeproof.conformance.systems.kubernetes.scripted.walks import POD_MOVES, one_of
from kubeproof.conformance.systems.kubernetes.scripted.worlds.drawing import POD_LABELS, Draw, Family
from kubeproof.impl.client.requests import POD_DISRUPTION_BUDGETS as BUDGETS
from kubeproof.impl.client.requests import PODS, REPLICA_SETS, SERVICES
from kubeproof.impl.controllers.disruption import DISRUPTION

FRONT = WEB | {"tier": "a"}


def _draw_fate(draw: Draw, name: str) -> Send:
    """Return what has become of a new pod. Most are ready, and some of those are being deleted."""
    others = together(), report(name, "False"), report(name, "Unknown"), report(name, "False", draw.one("Failed", "Succeeded"))
    return draw.choice([*[report(name)] * 9, *[together(report(name), delete(PODS, name))] * 2, *others])


def _draw_disruption(draw: Draw) -> Sequence[Action]:
    def draw_limit() -> Object:
        is_counted = draw.chance(0.5)
        field = "minAvailable" if is_counted else draw.one("minAvailable", "maxUnavailable", "maxUnavailable")
        shares = ("30%", "50%", "70%") if field == "minAvailable" else (0, 1, 2, "10%", "50%")
        return {"minAvailable": None, "maxUnavailable": None, field: draw.choice((1, 2, 2) if is_counted else shares)}

    def create_pod(name: str) -> Send:
        is_owned = "/" not in name and draw.chance(0.9)
        metadata = {"ownerReferences": [owner(REPLICA_SETS, "ReplicaSet", "web", controller=True)]} if is_owned else {}
        return together(pod(name, draw.one(*[FRONT] * 5, WEB, {"app": "db"}), metadata, nodeName="a"), _draw_fate(draw, name))

    selector = draw.one({"matchLabels": WEB}, {"matchLabels": FRONT}, {}, draw.selector(POD_LABELS))
    spec = {"selector": selector} | draw_limit() | draw.fields(0.3, unhealthyPodEvictionPolicy=("AlwaysAllow", "IfHealthyBudget"))
    names = ["p", "q", "r", draw.one("s", "s", "other/s")]
    pods = together(scale(REPLICA_SETS, draw.randint(3, 5)), *map(create_pod, names))
    evictions = [together(*map(evict, draw.sample("pqrs", draw.one(1, 1, 2, 3)))) for _ in range(6)]
    # The ReplicaSet keeps its size, since the controller does not watch it, and would count again only at its resync.
    changes = draw.hurry(draw.changes(3, 5, *evictions, *POD_MOVES, patch(BUDGETS, "web", spec=draw_limit())))
    faults = Delay(["pods"]), Delay(["pods"]), Delay([BUDGETS.plural]), Fail("PUT", f"{BUDGETS.plural}/status")
    return [pods, create(BUDGETS, "web", spec=spec), *draw.disturb(changes, *faults), Converge(20)]


def _draw_endpoints(draw: Draw) -> Sequence[Action]:
    def create_pod(name: str, number: int) -> Send:
        v4, v6 = f"10.0.0.{number}", f"fd00::{number}"
        addresses = draw.one([v4], [v4], [v4], [v4, v6], [v6, v4], [v6], [])
        status = {"podIP": next(iter(addresses), None), "podIPs": [{"ip": address} for address in addresses]}
        created = pod(name, draw.one(FRONT, FRONT, FRONT, WEB, {"tier": "a"}), nodeName="a")
        return together(created, patch(PODS, name, status=status), _draw_fate(draw, name))

    selectors = WEB, WEB, FRONT, {"tier": "a"}
    selecting: list[Object] = [{}, {}, {"type": "NodePort"}, {"clusterIP": "None"}]
    kinds = [*selecting, {"type": "ExternalName", "externalName": "example.com"}]
    spec = {"selector": draw.choice(selectors), "ports": [{"port": 80}]} | draw.one(*kinds, *selecting)
    spec |= draw.fields(0.2, publishNotReadyAddresses=[True])
    start = [create(SERVICES, "web", spec=spec), together(*map(create_pod, ("p", "q", draw.one("r", "other/r")), (1, 2, 3)))]
    draw.shuffle(start)
    edits = one_of(
        patch(SERVICES, "web", spec={"selector": dict.fromkeys(POD_LABELS) | draw.choice(selectors)}),
        patch(SERVICES, "web", spec={"publishNotReadyAddresses": "publishNotReadyAddresses" not in spec}),
    )
    relabelled = patch(PODS, draw.choice("pq"), metadata={"labels": draw.fields(0.7, **POD_LABELS)})
    changes = draw.changes(2, 4, *POD_MOVES, edits, relabelled, together(remove("p"), create_pod("p", 4)))
    faults = Delay(["pods"]), Delay(["endpointslices"]), Delay(["services"]), Fail("PUT", "endpointslices")
    return [*start, Converge(1), *draw.disturb(changes, *faults), Converge(20)]


_BUDGET_SETUP = ACCOUNT, namespace("other"), workload(REPLICA_SETS)
_SERVICE_SETUP = ACCOUNT, namespace("other"), node("a")
FAMILIES = {
    "disruption": Family(Script([*BUDGET_RULES, evictions_are_counted], _BUDGET_SETUP, (), [DISRUPTION]), _draw_disruption),
    "endpoints": Family(Script([readiness.endpoints_are_ready_pods], _SERVICE_SETUP, (), ENDPOINT_CONTROLLERS), _draw_endpoints),
}
