"""Scripts that test the scheduler's queueing hints: an unschedulable pod must be retried when the obstacle is removed.

Each group of actions creates a pod that one filter rejects, and then makes the single change that lets it fit. If the scheduler
misses that event, the pod stays pending, which the rules `pods_that_fit_are_bound` and `resync_changes_nothing` detect. The
scheduler has the hints of the release. Each function in SCRIPTS builds one test case (../script.py).
"""

from typing import Any

from kubeproof.conformance.systems.kubernetes.objects.fields import HOSTNAME, REQUIRED, ZONE, Object
from kubeproof.conformance.systems.kubernetes.rules.placement import pods_that_fit_are_bound
from kubeproof.conformance.systems.kubernetes.scripted.objects import (
    ACCOUNT,
    DRIVER,
    HOLD,
    PRIORITY_CLASSES,
    claim,
    container,
    node,
    pod,
    remove,
    select_nodes,
    taint,
    uses,
    volume,
)
from kubeproof.conformance.systems.kubernetes.scripted.script import (
    Converge,
    Fail,
    Script,
    Send,
    Wait,
    create,
    delete,
    patch,
    send,
    together,
)
from kubeproof.conformance.systems.kubernetes.scripted.scripts.kubelets import JSON_PATCH
from kubeproof.conformance.systems.kubernetes.scripted.scripts.scheduler import STORAGE, create_delayed_class
from kubeproof.impl.client.requests import NODES, PODS, Resource
from kubeproof.impl.cloud.volumes import ATTACHMENTS
from kubeproof.impl.controllers.options import DEFAULT as OPTIONS
from kubeproof.impl.controllers.volume_binder import volume_binder
from kubeproof.impl.scheduler.configuration import DEFAULT


def _label(name: str, labels: Object) -> Send:
    return patch(NODES, name, metadata={"labels": labels})


def _make_affinity(kind: str, app: str) -> Object:
    return {kind: {REQUIRED: [{"topologyKey": HOSTNAME, "labelSelector": {"matchLabels": {"app": app}}}]}}


def unblocked_pods() -> Script:
    """Nodes, other pods and the pending pods themselves change, for one filter after the other. Then a binding fails."""
    listening = [container() | {"ports": [{"containerPort": 80, "hostPort": 80}]}]
    large = [container(cpu="3")]
    toleration = {"op": "add", "path": "/spec/tolerations/-", "value": {"operator": "Exists"}}
    spread = {"maxSkew": 1, "topologyKey": ZONE, "whenUnsatisfiable": "DoNotSchedule", "labelSelector": {}}
    actions = [
        *(pod("first"), node("a"), Wait(3)),
        *(pod("selective", nodeSelector={"disk": "fast"}), _label("a", {"disk": "fast"})),
        *(pod("spread", topologySpreadConstraints=[spread]), _label("a", {ZONE: "one"})),
        *(taint("a", "NoSchedule", "x"), pod("tolerant"), pod("intolerant")),
        *(send("PATCH", PODS, "tolerant", [toleration], "", JSON_PATCH), taint("a", "NoSchedule")),
        *(patch(NODES, "a", spec={"unschedulable": True}), pod("cordoned"), patch(NODES, "a", spec={"unschedulable": False})),
        *(pod("gated", schedulingGates=[{"name": "gate"}]), patch(PODS, "gated", spec={"schedulingGates": None})),
        *(pod("server", containers=listening), pod("rival", containers=listening), remove("server")),
        *(pod("follower", affinity=_make_affinity("podAffinity", "db")), pod("db", {"app": "db"})),
        *(pod("loner", affinity=_make_affinity("podAntiAffinity", "db")), remove("db")),
        *(pod("large", containers=large), pod("second", containers=large), remove("large")),
        *(pod("third", containers=large), patch(NODES, "a", status={"allocatable": {"cpu": "6"}})),
        *(pod("urgent", containers=large, priorityClassName="high"), Wait(3), remove("second"), remove("third")),
        *(Fail("POST", "pods/binding"), pod("unlucky"), Wait(3), Converge(15)),
    ]
    return Script([pods_that_fit_are_bound], [ACCOUNT, create(PRIORITY_CLASSES, "high", value=1)], actions, scheduler=DEFAULT)


def unblocked_claims() -> Script:
    """Pods wait for a claim, a volume, a label of their node, another user of their claim, a higher limit, and a detachment."""

    def limit(count: int) -> Object:
        return {"drivers": [{"name": DRIVER, "nodeID": "a", "allocatable": {"count": count}}]}

    csi_nodes = Resource(STORAGE, "csinodes")
    attachment = {"attacher": DRIVER, "nodeName": "a", "source": {"persistentVolumeName": "surplus"}}
    local = {"required": select_nodes("disk", "local")}
    actions = [
        *(volume("early"), pod("claimless", volumes=uses("early")), claim("early")),
        *(claim("late", storageClassName="late"), pod("waiting", volumes=uses("late")), volume("late", storageClassName="late")),
        *(volume("local", nodeAffinity=local), claim("local"), pod("remote", volumes=uses("local"))),
        _label("a", {"disk": "local"}),
        *(volume("zonal", labels={ZONE: "two"}), claim("zonal")),
        *(pod("zonal", volumes=uses("zonal")), _label("a", {ZONE: "two"})),
        *(volume("single", mode="ReadWriteOncePod"), claim("single", mode="ReadWriteOncePod")),
        *(pod("holder", volumes=uses("single")), pod("rival", volumes=uses("single")), remove("holder")),
        *(create(csi_nodes, "a", spec=limit(5)), volume("surplus"), claim("surplus")),
        *(pod("limited", volumes=uses("surplus")), patch(csi_nodes, "a", spec=limit(6))),
        *(create(ATTACHMENTS, "left", spec=attachment), remove("limited"), volume("last"), claim("last")),
        *(pod("last", volumes=uses("last")), delete(ATTACHMENTS, "left"), Converge(15)),
    ]
    setup = ACCOUNT, node("a", {ZONE: "one"}), create_delayed_class("late")
    return Script([pods_that_fit_are_bound], setup, actions, [volume_binder(OPTIONS)], scheduler=DEFAULT)


def unblocked_rivals() -> Script:
    """Pods wait for capacity that others hold without being bound: nominated ones, and one that waits for its volume."""

    def create_sized(name: str, cpu: str, **spec: Any) -> Send:
        return pod(name, containers=[container(cpu=cpu)], **spec)

    setup = [
        ACCOUNT,
        create(PRIORITY_CLASSES, "high", value=1),
        node("a", {"disk": "fast"}),
        create_sized("victim", "3", nodeName="a"),
    ]
    setup += [create_delayed_class("late", DRIVER), claim("data", storageClassName="late")]
    actions = [
        *(create_sized("assumed", "1", metadata=HOLD, volumes=uses("data")), create_sized("first", "1"), delete(PODS, "assumed")),
        *(
            remove("first"),
            create_sized("deleted", "4", priorityClassName="high"),
            create_sized("second", "1"),
            remove("deleted"),
        ),
        *(remove("second"), create_sized("cleared", "4", priorityClassName="high", nodeSelector={"disk": "fast"})),
        create_sized("third", "1"),
        # Both come together: as released, a pod keeps its nomination for a node that no longer suits it until it is retried.
        together(_label("a", {"disk": None}), patch(PODS, "cleared", status={"nominatedNodeName": None})),
        Converge(15),
    ]
    return Script([pods_that_fit_are_bound], setup, actions, scheduler=DEFAULT, disturbed=["pods"])


def unblocked_domains() -> Script:
    """Pods wait for their topology: until a pod is relabelled, added or removed, or a node is relabelled or deleted."""

    def create_spread(name: str, app: str) -> Send:
        selector = {"matchLabels": {"app": app}}
        constraint = {"maxSkew": 1, "topologyKey": ZONE, "whenUnsatisfiable": "DoNotSchedule", "labelSelector": selector}
        return pod(name, {"app": app}, topologySpreadConstraints=[constraint])

    def skew(app: str) -> tuple[Send, Send]:
        """Return a pod in the first zone, and one that must wait, as the other zone counts but has a taint."""
        return pod(app, {"app": app}, nodeName="a"), create_spread(f"{app}-next", app)

    def relabel(name: str, app: str) -> Send:
        return patch(PODS, name, metadata={"labels": {"app": app}})

    actions = [
        *(*skew("removed"), remove("removed"), *skew("relabelled"), relabel("relabelled", "other")),
        *(*skew("balanced"), pod("counterweight", {"app": "balanced"}, nodeName="b")),
        *(*skew("merged"), _label("b", {ZONE: "one"}), Wait(3), _label("b", {ZONE: "two"})),
        *(*skew("shrunk"), delete(NODES, "b"), Converge(3)),
        *(pod("follower", affinity=_make_affinity("podAffinity", "db")), relabel("relabelled", "db")),
        *(pod("loner", affinity=_make_affinity("podAntiAffinity", "db")), relabel("relabelled", "other"), Converge(15)),
    ]
    setup = ACCOUNT, node("a", {ZONE: "one"}), node("b", {ZONE: "two"}), taint("b", "NoSchedule", "x")
    return Script([pods_that_fit_are_bound], setup, actions, scheduler=DEFAULT)


def unlucky_retries() -> Script:
    """Pods that different filters have rejected come to fit, and then their bindings fail. No further event wakes them."""
    obstacles = [
        (pod("selective", nodeSelector={"disk": "fast"}), _label("a", {"disk": "fast"})),
        (together(taint("a", "NoSchedule", "x"), pod("intolerant")), taint("a", "NoSchedule")),
        (pod("large", containers=[container(cpu="5")]), patch(NODES, "a", status={"allocatable": {"cpu": "6"}})),
        (pod("follower", affinity=_make_affinity("podAffinity", "db")), pod("db", {"app": "db"}, nodeName="a")),
    ]
    failure = Fail("POST", "pods/binding")
    actions = [action for rejected, relief in obstacles for action in (rejected, failure, relief, Wait(3), Converge(15))]
    return Script([pods_that_fit_are_bound], [ACCOUNT, node("a")], actions, scheduler=DEFAULT)


SCRIPTS = unblocked_pods, unblocked_claims, unblocked_rivals, unblocked_domains, unlucky_retries
