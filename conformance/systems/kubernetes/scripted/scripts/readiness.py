"""Evictions under disruption budgets, and Services, while pods become ready and fail."""

from __future__ import annotations

from kubeproof.conformance.systems.kubernetes.scripted.fields import Object
from kubeproof.conformance.systems.kubernetes.scripted.objects import (
    ACCOUNT,
    WEB,
    ZONE,
    namespace,
    node,
    owner,
    pod,
    remove,
    report,
    workload,
)
from kubeproof.conformance.systems.kubernetes.scripted.rules import readiness
from kubeproof.conformance.systems.kubernetes.scripted.script import (
    Converge,
    Script,
    Send,
    create,
    delete,
    patch,
    racing,
    send,
    together,
)
from kubeproof.impl.client.requests import DEPLOYMENTS, ENDPOINTS, POD_DISRUPTION_BUDGETS, PODS, REPLICA_SETS, SERVICES, Resource
from kubeproof.impl.controllers.disruption import DISRUPTION
from kubeproof.impl.controllers.endpoint_slice import endpoint_slices
from kubeproof.impl.controllers.endpoint_slice_mirroring import ENDPOINT_SLICE_MIRRORING
from kubeproof.impl.controllers.endpoints import ENDPOINTS_OF_SERVICES
from kubeproof.impl.controllers.options import DEFAULT as OPTIONS

BUDGETS = readiness.budgets_are_kept, readiness.budgets_show_the_allowance


def _evict(name: str) -> Send:
    return send("POST", PODS, name, {"metadata": {"name": name}}, "/eviction")


def _running(names: str, metadata: Object | None = None) -> list[Send]:
    return [action for name in names for action in (pod(name, WEB, metadata, nodeName="a"), report(name))]


def budget() -> Script:
    """Four pods, of which two must stay, are evicted by two users at once, while one fails and recovers."""
    keep = create(POD_DISRUPTION_BUDGETS, "web", spec={"selector": {"matchLabels": WEB}, "minAvailable": 2})
    setup = ACCOUNT, *_running("pqrs"), pod("other", nodeName="a"), report("other"), keep
    actions = report("s", "False"), _evict("p"), racing(_evict("q")), report("s"), together(*map(_evict, "rsq")), Converge(1)
    return Script(BUDGETS, setup, actions, [DISRUPTION])


def budget_of_replicas() -> Script:
    """Budgets with percentages count the replicas of a ReplicaSet. One is tightened just before an eviction."""
    keep = create(POD_DISRUPTION_BUDGETS, "web", spec={"selector": {"matchLabels": WEB}, "maxUnavailable": "25%"})
    owned = {"ownerReferences": [owner(REPLICA_SETS, "ReplicaSet", "web", controller=True)]}
    setup = ACCOUNT, workload(REPLICA_SETS, replicas=5), *_running("pqrs", owned), keep
    tighter = patch(POD_DISRUPTION_BUDGETS, "web", spec={"maxUnavailable": None, "minAvailable": "70%"})
    looser = patch(POD_DISRUPTION_BUDGETS, "web", spec={"minAvailable": "50%"})
    actions = together(tighter, _evict("p")), _evict("p"), looser, _evict("q"), _evict("r"), Converge(1)
    return Script(BUDGETS, setup, actions, [DISRUPTION], disturbed=("pods", "poddisruptionbudgets"))


def budget_of_deployment() -> Script:
    """A budget counts the replicas of a Deployment once, whose pods belong to two ReplicaSets. Then the Deployment is gone."""

    def owned(resource: Resource, kind: str, name: str) -> Object:
        return {"ownerReferences": [owner(resource, kind, name, controller=True)]}

    setup = [ACCOUNT, workload(DEPLOYMENTS, replicas=5)]
    for name, pods in ("old", "pqr"), ("new", "st"):
        setup += [
            workload(REPLICA_SETS, name, replicas=1),
            patch(REPLICA_SETS, name, metadata=owned(DEPLOYMENTS, "Deployment", "web")),
        ]
        setup += _running(pods, owned(REPLICA_SETS, "ReplicaSet", name))
    setup.append(create(POD_DISRUPTION_BUDGETS, "web", spec={"selector": {"matchLabels": WEB}, "maxUnavailable": 2}))
    actions = _evict("p"), Converge(1), delete(DEPLOYMENTS, "web"), remove("p"), _evict("q"), Converge(1)
    return Script(BUDGETS, setup, actions, [DISRUPTION])


def endpoints() -> Script:
    """The pods of a Service become ready, fail, leave it and are deleted. A Service without a selector is given addresses."""

    def running(name: str, number: int, labels: Object = WEB) -> Send:
        address = f"10.0.0.{number}"
        status = {"podIP": address, "podIPs": [{"ip": address}]}
        return together(pod(name, labels, nodeName="a"), patch(PODS, name, status=status), report(name))

    ports = [{"port": 80}]
    manual = [{"addresses": [{"ip": "10.1.0.1"}], "notReadyAddresses": [{"ip": "10.1.0.2"}], "ports": ports}]
    setup = [
        ACCOUNT,
        namespace("other"),
        node("a", {ZONE: "one"}),
        create(SERVICES, "web", spec={"selector": WEB, "ports": ports}),
    ]
    setup += [running("p", 1), running("q", 2), running("db", 3, {"app": "db"}), running("other/p", 4)]
    actions = [
        *(running("r", 5), report("p", "False"), Converge(1), patch(PODS, "q", metadata={"labels": {"app": "db"}})),
        *(together(delete(PODS, "r"), report("p")), create(SERVICES, "manual", spec={"ports": ports})),
        *(create(ENDPOINTS, "manual", subsets=manual), Converge(1), delete(SERVICES, "web")),
    ]
    controllers = ENDPOINTS_OF_SERVICES, endpoint_slices(OPTIONS._replace(max_endpoints_per_slice=2)), ENDPOINT_SLICE_MIRRORING
    return Script([readiness.endpoints_are_ready_pods], setup, actions, controllers, disturbed=("pods", "endpointslices"))


SCRIPTS = budget, budget_of_replicas, budget_of_deployment, endpoints
