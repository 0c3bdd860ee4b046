"""Scripts that test each filter of the scheduler, and preemption: resources, taints, ports, affinity, spread and volumes.

Each sets up a few nodes, and creates pods for which one filter decides. Some of the pods fit nowhere, so that a broken filter
shows as a wrong binding whichever node wins the scoring. Each function in SCRIPTS builds one test case (../script.py) for the
rules of rules/placement.py.
"""

from collections.abc import Sequence
from typing import Any

from kubeproof.conformance.systems.kubernetes.objects.fields import HOSTNAME, REQUIRED, ZONE
from kubeproof.conformance.systems.kubernetes.rules import placement, volumes
from kubeproof.conformance.systems.kubernetes.rules.autoscalers import WEB
from kubeproof.conformance.systems.kubernetes.rules.nodes import gone_nodes_get_no_pods
from kubeproof.conformance.systems.kubernetes.rules.rule import Rule
from kubeproof.conformance.systems.kubernetes.scripted.objects import (
    ACCOUNT,
    DRIVER,
    PRIORITY_CLASSES,
    claim,
    claim_spec,
    container,
    namespace,
    node,
    pod,
    remove,
    select_nodes,
    taint,
    uses,
    volume,
)
from kubeproof.conformance.systems.kubernetes.scripted.script import (
    Action,
    Converge,
    Script,
    Send,
    create,
    delete,
    patch,
    together,
)
from kubeproof.impl.client.requests import (
    NODES,
    PERSISTENT_VOLUME_CLAIMS,
    POD_DISRUPTION_BUDGETS,
    PODS,
    SERVICES,
    STORAGE_CLASSES,
    Resource,
)
from kubeproof.impl.controllers.ephemeral_volume import EPHEMERAL_VOLUME
from kubeproof.impl.controllers.options import DEFAULT as OPTIONS
from kubeproof.impl.controllers.volume_binder import volume_binder
from kubeproof.impl.scheduler import configuration
from kubeproof.impl.scheduler.framework import bugs

PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution"
STORAGE = "/apis/storage.k8s.io/v1"
ZONES = node("a", {ZONE: "one"}), node("b", {ZONE: "one"}), node("c", {ZONE: "two"})
REPELS_WEB = {"podAntiAffinity": {REQUIRED: [{"topologyKey": HOSTNAME, "labelSelector": {"matchLabels": WEB}}]}}


def _apply_to_each_binding(rule: Rule) -> Rule:
    """Return a filter's rule that counts as tested by any binding. It may apply only to a pod that is rightly never bound."""
    return rule._replace(holds=lambda write, history: True if (found := rule.holds(write, history)) is None else found)


FILTERS = [*map(_apply_to_each_binding, placement.FILTERS)]
RULES = *FILTERS, placement.only_own_pods_are_bound, placement.pods_that_fit_are_bound


def _remove_released_bugs(given: configuration.Configuration) -> configuration.Configuration:
    """Return a configuration without the bugs of released plugins, whose scheduler takes events while it waits."""
    return given._replace(profiles=tuple([profile._replace(bugs=bugs.CORRECT) for profile in given.profiles]), is_concurrent=True)


CORRECT = _remove_released_bugs(configuration.DEFAULT)


def make_scheduler_script(
    setup: Sequence[Action], *actions: Action, disturbed: Sequence[str] = ("pods", "nodes", "pods/binding")
) -> Script:
    """Return a script of the scheduler alone, which ends when all pods have had their retries."""
    return Script(
        [*RULES, gone_nodes_get_no_pods], [ACCOUNT, *setup], [*actions, Converge(11)], scheduler=CORRECT, disturbed=disturbed
    )


def create_delayed_class(name: str, provisioner: str = "kubernetes.io/no-provisioner") -> Send:
    """Return the creation of a StorageClass whose claims are bound when their pod has a node."""
    return create(STORAGE_CLASSES, name, provisioner=provisioner, volumeBindingMode="WaitForFirstConsumer")


def _create_sized(name: str, cpu: str, memory: str = "0", **spec: Any) -> Send:
    return pod(name, containers=[container(cpu=cpu, memory=memory)], **spec)


def resources() -> Script:
    """Pods of several sizes fill two nodes. Some is left of each resource, but not enough, until a pod is removed."""
    gpu = container() | {"resources": {"limits": {"example.com/gpu": "2"}}}
    sidecar = container(name="proxy", cpu="2") | {"restartPolicy": "Always"}
    setup = (
        node("a", allocatable={"example.com/gpu": "1"}),
        node("b", allocatable={"pods": "2"}),
        _create_sized("old", "3", nodeName="b"),
    )
    return make_scheduler_script(
        setup,
        together(
            _create_sized("one", "2", "3Gi"),
            _create_sized("two", "3"),
            _create_sized("memory", "0", "5Gi"),
            pod("gpu", containers=[gpu]),
        ),
        together(
            _create_sized("init", "1", initContainers=[container(name="init", cpu="3")]),
            _create_sized("sidecar", "1", initContainers=[sidecar]),
        ),
        together(*(_create_sized(name, "500m", nodeSelector={HOSTNAME: "b"}) for name in ("small", "many"))),
        remove("old"),
    )


def selection() -> Script:
    """Pods select nodes by labels and tolerate taints, or fail to. A node is uncordoned, and a scheduling gate is removed."""

    def create_requiring(name: str, key: str, operator: str, *values: str) -> Send:
        terms = [
            {"matchExpressions": [{"key": key, "operator": operator, "values": values}, {"key": "open", "operator": "Exists"}]}
        ]
        preferred = [{"weight": 1, "preference": terms[0]}]
        return pod(name, affinity={"nodeAffinity": {REQUIRED: {"nodeSelectorTerms": terms}, PREFERRED: preferred}})

    def on(name: str, host: str, **toleration: str) -> Send:
        return pod(name, nodeSelector={HOSTNAME: host}, tolerations=[toleration] if toleration else [])

    taints = [{"key": "x", "value": "1", "effect": "NoSchedule"}, {"key": "y", "effect": "PreferNoSchedule"}]
    setup = [node("a", {"open": "", "size": "2"}), node("e", {"open": "", "size": "2"}), node("b", taints=taints)]
    setup += [node("c", unschedulable=True), node("d", taints=[{"key": "x", "effect": "NoExecute"}])]
    impossible = ("In", "3"), ("NotIn", "2"), ("Gt", "2"), ("Lt", "2"), ("DoesNotExist",)
    return make_scheduler_script(
        setup,
        together(
            create_requiring("fits", "size", "Gt", "1"),
            *(create_requiring(term[0].lower(), "size", *term) for term in impossible),
        ),
        together(on("plain", "b"), on("value", "b", key="x", value="2"), on("key", "b", key="z", operator="Exists")),
        together(on("right", "b", key="x", value="1"), on("effect", "d", key="x", operator="Exists", effect="NoSchedule")),
        together(on("waits", "c"), pod("gated", schedulingGates=[{"name": "wait"}]), pod("foreign", schedulerName="other")),
        together(patch(NODES, "c", spec={"unschedulable": False}), patch(PODS, "gated", spec={"schedulingGates": None})),
        disturbed=["nodes"],
    )


def ports() -> Script:
    """Pods want the same host port, on all addresses or on one, and with either protocol."""

    def create_listening(name: str, **port: str) -> Send:
        return pod(name, containers=[container() | {"ports": [{"containerPort": 80, "hostPort": 80} | port]}])

    first = (
        create_listening("one", hostIP="10.0.0.1"),
        create_listening("two", hostIP="10.0.0.2"),
        create_listening("udp", protocol="UDP"),
    )
    second = (
        create_listening("same", hostIP="10.0.0.1"),
        create_listening("all"),
        create_listening("udp-one", protocol="UDP", hostIP="10.0.0.1"),
    )
    return make_scheduler_script([node("a")], together(*first), together(*second), remove("udp"))


def returning_node() -> Script:
    """A node is deleted and created again while its pods have all processors and a host port. Another pod wants both."""
    containers = [container(cpu="1") | {"ports": [{"containerPort": 80, "hostPort": 80}]}]
    small = node("a", allocatable={"cpu": "2"})
    first = pod("one", containers=containers)
    second = pod("two", containers=containers)
    return make_scheduler_script([small], first, _create_sized("other", "1"), delete(NODES, "a"), small, second, remove("one"))


def affinity() -> Script:
    """Pods must and must not share a node or a zone with others, also with those of other namespaces."""

    def create_with_affinity(name: str, app: str, type_: str, key: str, other: str, **term: Any) -> Send:
        term |= {"topologyKey": key, "labelSelector": {"matchLabels": {"app": other}}}
        return pod(name, {"app": app}, affinity={type_: {REQUIRED: [term], PREFERRED: [{"weight": 1, "podAffinityTerm": term}]}})

    apart = [create_with_affinity(f"db-{number}", "db", "podAntiAffinity", ZONE, "db") for number in range(3)]
    setup = *ZONES, namespace("other", team="x"), pod("other/cache", {"app": "cache"}, nodeName="c")
    return make_scheduler_script(
        setup,
        together(*apart, pod("plain-db", {"app": "db"})),
        together(
            create_with_affinity(
                "beside", "web", "podAffinity", HOSTNAME, "cache", namespaceSelector={"matchLabels": {"team": "x"}}
            ),
            create_with_affinity("lonely", "web", "podAffinity", HOSTNAME, "cache"),
            *(create_with_affinity(f"flock-{number}", "flock", "podAffinity", HOSTNAME, "flock") for number in range(2)),
        ),
        remove("db-0"),
        disturbed=["pods"],
    )


def spread() -> Script:
    """Pods are spread over two zones, of which one is closed for a while. A node has no zone."""

    def create_spread(name: str, action: str = "DoNotSchedule", **more: int) -> Send:
        constraint = {"topologyKey": ZONE, "maxSkew": 1, "whenUnsatisfiable": action, "labelSelector": {"matchLabels": WEB}}
        return pod(name, WEB, topologySpreadConstraints=[constraint | more])

    setup = [*ZONES, node("d"), namespace("other")]
    setup += [
        pod("other/web", WEB, nodeName="c"),
        pod("db", nodeName="c"),
        create(SERVICES, "web", spec={"selector": WEB, "ports": [{"port": 80}]}),
    ]
    return make_scheduler_script(
        [*setup, patch(NODES, "c", spec={"unschedulable": True})],
        together(*map(create_spread, ("one", "two", "three"))),
        patch(NODES, "c", spec={"unschedulable": False}),
        together(create_spread("domains", minDomains=3), create_spread("anyway", "ScheduleAnyway"), pod("default", WEB)),
        disturbed=["nodes"],
    )


def spread_replacement() -> Script:
    """Both pods of one zone are terminating, and the other zone has one. Only the former zone may get the next pod."""
    constraint = {"topologyKey": ZONE, "maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule", "labelSelector": {"matchLabels": WEB}}
    leaving = [action for name in ("one", "two") for action in (pod(name, WEB, nodeName="a"), delete(PODS, name))]
    setup = [*ZONES, *leaving, pod("staying", WEB, nodeName="c")]
    return make_scheduler_script(setup, pod("new", WEB, topologySpreadConstraints=[constraint]))


def storage() -> Script:
    """Pods use volumes that only some nodes reach, that only one pod may use, or that are bound when a pod has a node."""

    def create_using(name: str, *claims: str) -> Send:
        return pod(name, volumes=uses(*claims))

    near = {host: {"required": select_nodes(HOSTNAME, host)} for host in "abc"}
    local: dict[str, Any] = {"storageClassName": "local"}
    limit = {"drivers": [{"name": DRIVER, "nodeID": "c", "allocatable": {"count": 1}}]}
    scratch = [{"name": "scratch", "ephemeral": {"volumeClaimTemplate": {"spec": claim_spec(**local)}}}]
    setup = [
        *(*ZONES, create(Resource(STORAGE, "csinodes"), "c", spec=limit)),
        create_delayed_class("local"),
        volume("zonal", labels={ZONE: "two"}),
        volume("second", nodeAffinity=near["c"]),
        volume("single", mode="ReadWriteOncePod"),
        *(claim("zonal", volumeName="zonal"), claim("second", volumeName="second"), claim("single", mode="ReadWriteOncePod")),
        *(volume("local", "2Gi", nodeAffinity=near["b"], **local), volume("tiny", nodeAffinity=near["a"], **local)),
        *(claim("late", "2Gi", **local), claim("later", "2Gi", **local), claim("unbound", "9Gi")),
    ]
    actions = [
        together(
            create_using("zonal", "zonal"),
            create_using("second", "second"),
            create_using("single", "single"),
            create_using("rival", "single"),
        ),
        together(
            create_using("late", "late"),
            create_using("later", "later"),
            create_using("unbound", "unbound"),
            create_using("absent", "absent"),
        ),
        pod("own", volumes=scratch),
        remove("zonal"),
    ]
    script = make_scheduler_script(setup, *actions, disturbed=["persistentvolumes"])
    rules = *RULES, volumes.volumes_keep_their_claim, volumes.claims_get_their_own_volume
    return script._replace(rules=rules, controllers=[volume_binder(OPTIONS), EPHEMERAL_VOLUME])


def unusable_volumes() -> Script:
    """Pods use a claim that is being deleted, that of another pod, a volume that is reserved, and a node that has attachments."""
    late: dict[str, Any] = {"storageClassName": "local"}
    limit = {"drivers": [{"name": DRIVER, "nodeID": "a", "allocatable": {"count": 1}}]}
    attachment = {"attacher": DRIVER, "nodeName": "a", "source": {"persistentVolumeName": "left"}}
    scratch = [{"name": "scratch", "ephemeral": {"volumeClaimTemplate": {"spec": claim_spec()}}}]
    setup = [
        *(node("a"), node("b"), create(Resource(STORAGE, "csinodes"), "a", spec=limit), volume("left", mode="ReadOnlyMany")),
        create(Resource(STORAGE, "volumeattachments"), "left", spec=attachment),
        create_delayed_class("local"),
        *(action for name in ("doomed", "thief-scratch", "surplus") for action in (volume(name), claim(name, volumeName=name))),
        volume("reserved", claimRef={"namespace": "default", "name": "absent"}, **late),
        volume("raw", volumeMode="Block", **late),
        *(volume("shared", mode="ReadOnlyMany", **late), claim("late", **late), delete(PERSISTENT_VOLUME_CLAIMS, "doomed")),
        volume("one", "2Gi", "ReadWriteMany", **late),
        claim("first", "2Gi", "ReadWriteMany", **late),
        claim("second", "2Gi", "ReadWriteMany", **late),
    ]
    pods = [pod(name, volumes=uses(name)) for name in ("doomed", "late")]
    pods += [pod("thief", volumes=scratch), pod("surplus", nodeSelector={HOSTNAME: "a"}, volumes=uses("surplus"))]
    script = make_scheduler_script(
        setup,
        together(*pods, pod("both", volumes=uses("first", "second"))),
        pod("first", nodeSelector={HOSTNAME: "b"}, volumes=uses("first")),
    )
    return script._replace(rules=[*RULES, volumes.volumes_keep_their_claim], controllers=[volume_binder(OPTIONS)])


def deleted_zone() -> Script:
    """Pods are spread over two zones. When the only node of one is deleted, that zone no longer limits the other."""
    constraint = {"maxSkew": 1, "topologyKey": ZONE, "whenUnsatisfiable": "DoNotSchedule", "labelSelector": {"matchLabels": WEB}}
    pods = [pod(f"web-{number}", WEB, topologySpreadConstraints=[constraint]) for number in range(5)]
    return make_scheduler_script(ZONES, together(*pods[:3]), delete(NODES, "c"), together(*pods[3:]))


def changing_nodes() -> Script:
    """Nodes leave, come back to their pods, shrink, are closed and are relabelled. A pod gets a label that another repels."""

    def on(name: str, host: str, cpu: str = "2", **spec: Any) -> Send:
        return _create_sized(name, cpu, nodeSelector={HOSTNAME: host}, **spec)

    setup = (
        *(node(name, {"disk": "fast"}) for name in "abcdef"),
        _create_sized("old", "3", nodeName="b"),
        pod("plain", nodeName="d"),
    )
    return make_scheduler_script(
        setup,
        together(
            on("first", "c", "1"),
            on("wary", "d", "0", affinity=REPELS_WEB),
            pod("fast", nodeSelector={"disk": "fast", HOSTNAME: "d"}),
        ),
        together(delete(NODES, "a"), delete(NODES, "b"), patch(NODES, "c", status={"allocatable": {"cpu": "2"}}), remove("wary")),
        together(
            node("b"), patch(NODES, "d", metadata={"labels": {"disk": "slow"}}), patch(PODS, "plain", metadata={"labels": WEB})
        ),
        together(*(on(f"on-{host}", host) for host in "abc"), on("repelled", "d", "0", affinity=REPELS_WEB)),
        pod("late", nodeSelector={"disk": "fast", HOSTNAME: "d"}),
        together(patch(NODES, "e", spec={"unschedulable": True}), taint("f", "NoSchedule", "x")),
        together(on("on-e", "e"), on("on-f", "f")),
    )


def nomination() -> Script:
    """While the victims of a pod end, pods of lower and of the same priority want the capacity that is free already."""
    high = {"priorityClassName": "high"}
    setup = (
        create(PRIORITY_CLASSES, "high", value=20),
        node("a"),
        _create_sized("low", "2", nodeName="a"),
        _create_sized("lower", "1", nodeName="a"),
    )
    rivals = _create_sized("thief", "1"), pod("repelled", WEB), _create_sized("peer", "1", **high)
    actions = _create_sized("urgent", "4", affinity=REPELS_WEB, **high), *rivals, remove("low"), remove("lower")
    return make_scheduler_script(setup, *actions)._replace(rules=[*RULES, placement.nominations_are_respected])


def preemption() -> Script:
    """Pods of high priority arrive at full nodes. One may not preempt, one would not fit anyway, and one needs one victim."""
    high, middle = ({"priorityClassName": name} for name in ("high", "middle"))
    keep = create(POD_DISRUPTION_BUDGETS, "keep", spec={"selector": {"matchLabels": WEB}, "minAvailable": 1})
    setup = [
        *(create(PRIORITY_CLASSES, name, value=value) for name, value in (("high", 20), ("middle", 10))),
        *(create(PRIORITY_CLASSES, "polite", value=30, preemptionPolicy="Never"), node("a"), node("b"), keep),
        *(
            _create_sized("low", "2", nodeName="a"),
            _create_sized("lower", "1", nodeName="a"),
            _create_sized("peer", "1", nodeName="a", **high),
        ),
        *(_create_sized("middle", "2", nodeName="b", labels=WEB, **middle), _create_sized("other", "2", nodeName="b", **high)),
    ]
    actions = [
        together(_create_sized("polite", "3", priorityClassName="polite"), _create_sized("huge", "4", **high)),
        *(_create_sized("urgent", "2", **high), _create_sized("thief", "2"), remove("low")),
    ]
    return make_scheduler_script(setup, *actions)._replace(
        rules=[*RULES, placement.victims_make_way, placement.victims_have_lower_priority]
    )


def profiles() -> Script:
    """A custom configuration makes the scheduler pack pods tightly. They must still fit."""
    shape = {"shape": [{"utilization": 0, "score": 0}, {"utilization": 100, "score": 10}]}
    arguments = {
        "NodeResourcesFit": {"scoringStrategy": {"type": "RequestedToCapacityRatio", "requestedToCapacityRatio": shape}},
        "NodeAffinity": {"addedAffinity": {REQUIRED: select_nodes(ZONE, "one")}},
        "NodeResourcesBalancedAllocation": {"resources": [{"name": "cpu", "weight": 1}, {"name": "memory", "weight": 1}]},
        "InterPodAffinity": {"hardPodAffinityWeight": 2},
        "PodTopologySpread": {
            "defaultingType": "List",
            "defaultConstraints": [{"topologyKey": ZONE, "maxSkew": 1, "whenUnsatisfiable": "ScheduleAnyway"}],
        },
        "DefaultPreemption": {"minCandidateNodesAbsolute": 1},
        "VolumeBinding": {"bindTimeoutSeconds": 60},
    }
    profile = {
        "plugins": {"score": {"enabled": [{"name": "ImageLocality", "weight": 3}], "disabled": [{"name": "TaintToleration"}]}},
        "pluginConfig": [{"name": name, "args": given} for name, given in arguments.items()],
    }
    read = configuration.read({"apiVersion": configuration.API_VERSION, "kind": configuration.KIND, "profiles": [profile]})
    cached = patch(NODES, "b", status={"images": [{"names": ["app:latest"], "sizeBytes": 500_000_000}]})
    pods = [_create_sized(name, "3", "1Gi", nodeSelector={ZONE: "one"}) for name in ("one", "two", "three")]
    return make_scheduler_script([*ZONES, cached], together(*pods), disturbed=["pods/binding"])._replace(
        scheduler=_remove_released_bugs(read)
    )


SCRIPTS = (
    resources,
    selection,
    ports,
    returning_node,
    affinity,
    spread,
    spread_replacement,
    storage,
    unusable_volumes,
    deleted_zone,
    changing_nodes,
    nomination,
    preemption,
    profiles,
)
