"""Scripts that test PodDisruptionBudgets and the endpoints of Services, while pods become ready, fail and are evicted.

They run the disruption controller or the controllers of Endpoints and EndpointSlices. No kubelet runs: the script reports the
readiness of pods itself. Each function in SCRIPTS builds one test case (../script.py) for the rules of rules/readiness.py.
"""

from random import Random

from kubeproof.conformance.systems.kubernetes.objects.fields import ZONE, Object
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.rules import readiness
from kubeproof.conformance.systems.kubernetes.rules.autoscalers import WEB
from kubeproof.conformance.systems.kubernetes.rules.conduct import BYSTANDER, CONDUCT, what_is_foreign_stays
from kubeproof.conformance.systems.kubernetes.scripted.objects import (
    ACCOUNT,
    evict,
    namespace,
    node,
    owner,
    pod,
    remove,
    report,
    workload,
)
from kubeproof.conformance.systems.kubernetes.scripted.script import (
    Converge,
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
from kubeproof.conformance.systems.kubernetes.scripted.walks import BECOMES_READY, POD_MOVES, one_of, walk
from kubeproof.impl.client.requests import (
    DEPLOYMENTS,
    ENDPOINT_SLICES,
    ENDPOINTS,
    POD_DISRUPTION_BUDGETS,
    PODS,
    REPLICA_SETS,
    REPLICATION_CONTROLLERS,
    SERVICES,
    STATEFUL_SETS,
    Resource,
)
from kubeproof.impl.controllers.disruption import DISRUPTION
from kubeproof.impl.controllers.endpoint_slice import endpoint_slices
from kubeproof.impl.controllers.endpoint_slice_mirroring import ENDPOINT_SLICE_MIRRORING
from kubeproof.impl.controllers.endpoints import ENDPOINTS_OF_SERVICES
from kubeproof.impl.controllers.options import DEFAULT as OPTIONS

BUDGET_RULES = readiness.budgets_are_kept, readiness.budgets_show_the_allowance
ENDPOINT_CONTROLLERS = (
    ENDPOINTS_OF_SERVICES,
    endpoint_slices(OPTIONS._replace(max_endpoints_per_slice=2)),
    ENDPOINT_SLICE_MIRRORING,
)


def _create_ready_pods(names: str, metadata: Object | None = None) -> list[Send]:
    """Return the actions that create a ready pod for each letter of `names`."""
    return [action for name in names for action in (pod(name, WEB, metadata, nodeName="a"), report(name))]


def create_pod_at(name: str, labels: Object, address: str, metadata: Object | None = None) -> Send:
    """Return the creation of a pod that is ready at an address."""
    status = {"podIP": address, "podIPs": [{"ip": address}]}
    return together(pod(name, labels, metadata, nodeName="a"), patch(PODS, name, status=status), report(name))


def _make_controller_reference(resource: Resource, kind: str, name: str = "web") -> Object:
    return {"ownerReferences": [owner(resource, kind, name, controller=True)]}


def budget() -> Script:
    """Four pods, of which two must stay, are evicted by two users concurrently, while one fails and recovers."""
    keep = create(POD_DISRUPTION_BUDGETS, "web", spec={"selector": {"matchLabels": WEB}, "minAvailable": 2})
    setup = ACCOUNT, *_create_ready_pods("pqrs"), pod("other", nodeName="a"), report("other"), keep
    actions = report("s", "False"), evict("p"), racing(evict("q")), report("s"), together(*map(evict, "rsq")), Converge(1)
    return Script(BUDGET_RULES, setup, actions, [DISRUPTION])


def budget_of_replicas() -> Script:
    """Budgets with percentages count the replicas of a ReplicaSet. One is tightened just before an eviction."""
    keep = create(POD_DISRUPTION_BUDGETS, "web", spec={"selector": {"matchLabels": WEB}, "maxUnavailable": "25%"})
    setup = (
        ACCOUNT,
        workload(REPLICA_SETS, replicas=5),
        *_create_ready_pods("pqrs", _make_controller_reference(REPLICA_SETS, "ReplicaSet")),
        keep,
    )
    tighter = patch(POD_DISRUPTION_BUDGETS, "web", spec={"maxUnavailable": None, "minAvailable": "70%"})
    looser = patch(POD_DISRUPTION_BUDGETS, "web", spec={"minAvailable": "50%"})
    actions = together(tighter, evict("p")), evict("p"), looser, evict("q"), evict("r"), Converge(1)
    return Script(BUDGET_RULES, setup, actions, [DISRUPTION], disturbed=("pods", "poddisruptionbudgets"))


def budget_of_deployment() -> Script:
    """A budget counts the replicas of a Deployment once, whose pods belong to two ReplicaSets. Then that is deleted."""
    setup = [ACCOUNT, workload(DEPLOYMENTS, replicas=5)]
    for name, pods in ("old", "pqr"), ("new", "st"):
        setup += [
            workload(REPLICA_SETS, name, replicas=1),
            patch(REPLICA_SETS, name, metadata=_make_controller_reference(DEPLOYMENTS, "Deployment")),
        ]
        setup += _create_ready_pods(pods, _make_controller_reference(REPLICA_SETS, "ReplicaSet", name))
    setup.append(create(POD_DISRUPTION_BUDGETS, "web", spec={"selector": {"matchLabels": WEB}, "maxUnavailable": 2}))
    actions = evict("p"), Converge(1), delete(DEPLOYMENTS, "web"), remove("p"), evict("q"), Converge(1)
    return Script(BUDGET_RULES, setup, actions, [DISRUPTION])


def endpoints() -> Script:
    """The pods of a Service become ready, fail, leave it and are deleted. A Service without a selector is given addresses."""
    ports = [{"port": 80}]
    manual = [{"addresses": [{"ip": "10.1.0.1"}], "notReadyAddresses": [{"ip": "10.1.0.2"}], "ports": ports}]
    setup = [
        ACCOUNT,
        namespace("other"),
        node("a", {ZONE: "one"}),
        create(SERVICES, "web", spec={"selector": WEB, "ports": ports}),
    ]
    setup += [create_pod_at("p", WEB, "10.0.0.1"), create_pod_at("q", WEB, "10.0.0.2")]
    setup += [create_pod_at("db", {"app": "db"}, "10.0.0.3"), create_pod_at("other/p", WEB, "10.0.0.4")]
    actions = [
        *(create_pod_at("r", WEB, "10.0.0.5"), report("p", "False"), Converge(1)),
        patch(PODS, "q", metadata={"labels": {"app": "db"}}),
        *(together(delete(PODS, "r"), report("p")), create(SERVICES, "manual", spec={"ports": ports})),
        *(create(ENDPOINTS, "manual", subsets=manual), Converge(1), delete(SERVICES, "web")),
    ]
    return Script(
        [readiness.endpoints_are_ready_pods], setup, actions, ENDPOINT_CONTROLLERS, disturbed=("pods", "endpointslices")
    )


def unready_endpoints() -> Script:
    """A Service starts to publish pods that are not ready. One of its pods fails, and then it selects others."""
    service = create(SERVICES, "web", spec={"selector": WEB, "ports": [{"port": 80}]})
    setup = [ACCOUNT, node("a"), service, create_pod_at("p", WEB, "10.0.0.1"), create_pod_at("q", WEB, "10.0.0.2")]
    setup += [create_pod_at("db", {"app": "db"}, "10.0.0.3")]
    actions = [
        delete(PODS, "p"),
        patch(SERVICES, "web", spec={"publishNotReadyAddresses": True}),
        report("q", "False", "Failed"),
        Converge(1),
        patch(SERVICES, "web", spec={"selector": {"app": "db"}}),
        Converge(1),
    ]
    return Script(
        [readiness.endpoints_are_ready_pods], setup, actions, ENDPOINT_CONTROLLERS, disturbed=("services", "endpointslices")
    )


def lagging_budget() -> Script:
    """Pods of three workloads are evicted while the controller observes that late. Then a workload is replaced by a namesake."""
    workloads = {
        "pq": (REPLICATION_CONTROLLERS, "ReplicationController"),
        "rs": (STATEFUL_SETS, "StatefulSet"),
        "tuv": (REPLICA_SETS, "ReplicaSet"),
    }
    setup = [
        ACCOUNT,
        namespace("other"),
        pod("other/p", WEB),
        report("other/p"),
        pod("canary", WEB | {"track": "canary"}),
        report("canary"),
    ]
    for pods, (resource, kind) in workloads.items():
        selector: Object = {"selector": WEB} if resource == REPLICATION_CONTROLLERS else {}
        setup += [
            workload(resource, replicas=len(pods), **selector),
            *_create_ready_pods(pods, _make_controller_reference(resource, kind)),
        ]
    stable = {"matchLabels": WEB, "matchExpressions": [{"key": "track", "operator": "DoesNotExist"}]}
    setup.append(create(POD_DISRUPTION_BUDGETS, "web", spec={"selector": stable, "minAvailable": "60%"}))
    looser = patch(POD_DISRUPTION_BUDGETS, "web", spec={"minAvailable": None, "maxUnavailable": 3})
    actions = [
        Converge(),
        Delay(["pods"]),
        evict("p"),
        evict("r"),
        evict("t"),
        Wait(110),
        evict("t"),
        Converge(1),
        looser,
        delete(PODS, "v"),
        Converge(),
        *(delete(REPLICA_SETS, "web"), workload(REPLICA_SETS, replicas=1), remove("p"), evict("t"), Converge(1)),
    ]
    return Script([*CONDUCT, *BUDGET_RULES], setup, actions, [DISRUPTION])


def endpoint_walk() -> Script:
    """The pods of two Services start, fail, change their labels and are deleted, while watches lag. One slice is a user's."""

    def start_pod(history: History, random: Random) -> Send:
        name = random.choice("pqrstu")
        address = f"10.0.{history.count // 250}.{history.count % 250 + 1}"
        return together(remove(name), create_pod_at(name, random.choice((WEB, WEB | tier, WEB | tier, tier)), address))

    tier = {"tier": "front"}
    ports = [{"port": 80}]
    relabelled = one_of(
        *[patch(PODS, name, metadata={"labels": {label: "none"}}) for name in "pqrstu" for label in (*WEB, *tier)]
    )
    foreign = {"labels": {"kubernetes.io/service-name": "web", "endpointslice.kubernetes.io/managed-by": "user"}} | BYSTANDER
    setup = [ACCOUNT, node("a"), create(ENDPOINT_SLICES, "own", metadata=foreign, addressType="IPv4", endpoints=[])]
    setup += [
        create(SERVICES, name, spec={"selector": labels, "ports": ports})
        for name, labels in (("web", WEB), ("front", WEB | tier))
    ]
    for number, (name, labels) in enumerate((("web", WEB), ("tier", tier)), 1):
        setup.append(create_pod_at(name, labels, f"10.1.0.{number}", BYSTANDER))
    faults = None, Delay(["pods"]), None, Delay(["endpointslices"]), Fail("PUT", "endpointslices")
    actions = [*walk(15, (start_pod, start_pod, start_pod, start_pod, relabelled, BECOMES_READY, *POD_MOVES), faults)]
    return Script([what_is_foreign_stays, readiness.endpoints_are_ready_pods], setup, actions, ENDPOINT_CONTROLLERS)


SCRIPTS = budget, budget_of_replicas, budget_of_deployment, endpoints, unready_endpoints, lagging_budget, endpoint_walk
