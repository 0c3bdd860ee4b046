"""Scripts that test the API server under concurrent requests: updates, subresources, quotas, cluster IPs and admission.

Each function in SCRIPTS builds one test case (../script.py) for the rules of rules/api.py. Most pair a request with a `racing`
one, which the explorer also sends at each point between the first request's read and its compare-and-swap.
"""

from typing import Any

from kubeproof.conformance.systems.kubernetes.rules import api
from kubeproof.conformance.systems.kubernetes.scripted.objects import (
    ACCOUNT,
    HOLD,
    LIMIT_RANGES,
    PRIORITY_CLASSES,
    bind,
    container,
    evict,
    metadata_of,
    namespace,
    pod,
    remove,
    report,
    workload,
)
from kubeproof.conformance.systems.kubernetes.scripted.script import (
    Converge,
    Delay,
    Script,
    Send,
    create,
    delete,
    patch,
    racing,
    send,
)
from kubeproof.impl.client.requests import CONFIG_MAPS, NAMESPACES, PODS, REPLICA_SETS, RESOURCE_QUOTAS, SERVICES, Resource
from kubeproof.impl.controllers.options import DEFAULT as OPTIONS
from kubeproof.impl.controllers.resource_quota import resource_quota

ATOMICITY_RULES = api.preconditions_are_kept, api.no_update_is_lost, api.deletions_wait


def add_label(resource: Resource, name: str, key: str) -> Send:
    """Return a patch that adds a label."""
    return patch(resource, name, metadata={"labels": {key: "yes"}})


def make_preconditions(resource: Resource, name: str, *fields: str) -> dict[str, Any]:
    """Return preconditions: these fields of the metadata, as they are when a request is sent."""
    return {field: metadata_of(resource, name, field) for field in fields}


def updates() -> Script:
    """Each way to change or delete an object meets a change of its labels, or its replacement by another of the same name."""
    new = create(CONFIG_MAPS, "map")
    again = delete(CONFIG_MAPS, "map"), new
    applied = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "map"}, "data": {"c": "3"}}
    changes = (
        send(
            "PUT", CONFIG_MAPS, "map", {"metadata": {"name": "map"} | make_preconditions(CONFIG_MAPS, "map", "resourceVersion")}
        ),
        patch(CONFIG_MAPS, "map", data={"a": "1"}),
        send("PATCH", CONFIG_MAPS, "map", [{"op": "add", "path": "/data/b", "value": "2"}], "", "application/json-patch+json"),
        send("PATCH", CONFIG_MAPS, "map", applied, "?fieldManager=user", "application/apply-patch+yaml"),
        patch(CONFIG_MAPS, "map", metadata=make_preconditions(CONFIG_MAPS, "map", "resourceVersion"), data={"a": "4"}),
        delete(CONFIG_MAPS, "map", preconditions=make_preconditions(CONFIG_MAPS, "map", "resourceVersion")),
    )
    actions: list[Send] = []
    for number, change in enumerate(changes):
        actions += [change, racing(add_label(CONFIG_MAPS, "map", f"l{number}"))]
    actions += [
        *(new, racing(new)),
        *(patch(CONFIG_MAPS, "map", metadata=make_preconditions(CONFIG_MAPS, "map", "uid"), data={"a": "5"}), racing(*again)),
        *(delete(CONFIG_MAPS, "map", preconditions=make_preconditions(CONFIG_MAPS, "map", "uid")), racing(*again), new),
        *(delete(CONFIG_MAPS, "map"), racing(patch(CONFIG_MAPS, "map", metadata=HOLD))),
        *(patch(CONFIG_MAPS, "map", metadata={"finalizers": None}), racing(add_label(CONFIG_MAPS, "map", "last"))),
    ]
    return Script(ATOMICITY_RULES, [create(CONFIG_MAPS, "map", data={"first": "0"})], actions)


def subresources() -> Script:
    """Bindings, evictions, scaling, reports and graceful deletions meet each other, and the replacement of their pod."""

    def bind_same(name: str, node: str) -> Send:
        return bind(name, node, **make_preconditions(PODS, name, "uid"))

    setup = [ACCOUNT, *map(pod, ("one", "two", "three")), pod("gated", schedulingGates=[{"name": "wait"}])]
    setup += [pod("held", metadata=HOLD), workload(REPLICA_SETS)]
    actions = [
        *(bind_same("one", "a"), racing(bind_same("one", "b"))),
        *(bind_same("two", "a"), racing(remove("two"), pod("two"))),
        *(bind_same("held", "a"), racing(delete(PODS, "held")), bind_same("gated", "a")),
        *(delete(PODS, "three"), racing(bind_same("three", "a"))),
        *(report("one"), racing(add_label(PODS, "one", "first"))),
        patch(PODS, "one", spec={"nodeName": "c"}),
        patch(PODS, "one", spec={"activeDeadlineSeconds": 5}, status={"message": "only the status changes"}),
        *(evict("one", preconditions=make_preconditions(PODS, "one", "uid")), racing(remove("one"), pod("one", nodeName="a"))),
        delete(PODS, "one"),
        patch(PODS, "one", metadata={"deletionTimestamp": None}),
        patch(PODS, "one", metadata=HOLD),
        send("PATCH", REPLICA_SETS, "web", {"spec": {"replicas": 3}}, "/scale", "application/merge-patch+json"),
        racing(add_label(REPLICA_SETS, "web", "first")),
        *(remove("held"), patch(PODS, "held", metadata={"finalizers": None})),
    ]
    return Script([*ATOMICITY_RULES, api.bound_once, api.deletions_are_final, api.status_and_spec_are_apart], setup, actions)


def _create_sized_pod(name: str, cpu: str) -> Send:
    return pod(name, containers=[container(cpu=cpu)])


def quotas() -> Script:
    """Pods of several sizes compete for a ResourceQuota, while its controller recounts."""
    quota = create(RESOURCE_QUOTAS, "quota", spec={"hard": {"pods": "3", "requests.cpu": "3", "configmaps": "1"}})
    actions = [
        *(_create_sized_pod("two", "2"), racing(_create_sized_pod("rival", "2"))),
        *(_create_sized_pod("small", "100m"), racing(_create_sized_pod("tiny", "100m"), _create_sized_pod("last", "100m"))),
        *(create(CONFIG_MAPS, "one"), racing(create(CONFIG_MAPS, "two"))),
        report("small", "False", "Succeeded"),
        _create_sized_pod("three", "3"),
        remove("two"),
        Converge(OPTIONS.resource_quota_sync_period),
    ]
    rules = api.quotas_are_kept, api.quotas_show_the_usage
    return Script(rules, [ACCOUNT, quota], actions, [resource_quota(OPTIONS)])


def recounted_quota() -> Script:
    """A ResourceQuota is recounted while the controller has not observed the pod that uses it up. Then a second pod comes."""
    quota = create(RESOURCE_QUOTAS, "quota", spec={"hard": {"pods": "1", "configmaps": "1"}})
    setup = ACCOUNT, quota, create(CONFIG_MAPS, "old")
    actions = [
        *(Delay(["pods"]), pod("first"), delete(CONFIG_MAPS, "old"), pod("second")),
        Converge(OPTIONS.resource_quota_sync_period),
    ]
    return Script([api.quotas_show_the_usage], setup, actions, [resource_quota(OPTIONS)], hazards=[api.quotas_are_kept])


def addresses() -> Script:
    """Services compete for a cluster IP and a node port, also when one is changed or deleted."""

    def service(name: str, address: str = "", port: int = 0) -> Send:
        ports = [{"port": 80, "nodePort": port}]
        return create(SERVICES, name, spec={"clusterIP": address, "ports": ports, "type": "NodePort" if port else "ClusterIP"})

    other_port = patch(SERVICES, "c", spec={"ports": [{"port": 80, "nodePort": 30002}]})
    actions = [
        *(service("a", "10.96.0.9"), racing(service("b", "10.96.0.9"))),
        *(service("c", port=30001), racing(service("d", port=30001))),
        *(other_port, racing(service("e", port=30002), service("f", port=30001))),
        *(delete(SERVICES, "a"), racing(service("g", "10.96.0.9"))),
        *(delete(SERVICES, "c", dryRun=["All"]), service("h", port=30002), service("i"), racing(service("j"))),
    ]
    return Script([api.addresses_are_unique], [], actions)


def admission() -> Script:
    """Pods are created within and beyond what their namespace admits, and while it is being deleted."""

    def limited(name: str, cpu: str) -> Send:
        return pod(name, containers=[container() | {"resources": {"limits": {"cpu": cpu}}}])

    privileged = container(name="root") | {"securityContext": {"privileged": True}}
    setup = [
        *(ACCOUNT, namespace("guarded", **{"pod-security.kubernetes.io/enforce": "baseline"}), namespace("old")),
        create(LIMIT_RANGES, "range", spec={"limits": [{"type": "Container", "min": {"cpu": "1"}, "max": {"cpu": "2"}}]}),
        create(PRIORITY_CLASSES, "high", value=10),
    ]
    actions = [
        *(limited("small", "500m"), limited("right", "2"), limited("large", "3"), pod("plain")),
        *(pod("guarded/plain"), pod("guarded/host", hostNetwork=True), pod("guarded/root", containers=[container(), privileged])),
        *(pod("guarded/init", initContainers=[privileged]), pod("stranger", serviceAccountName="absent")),
        *(pod("high", priorityClassName="high"), pod("absent", priorityClassName="absent"), pod("vain", priority=99)),
        *(pod("old/early"), racing(delete(NAMESPACES, "old")), pod("old/late"), create(CONFIG_MAPS, "absent/map")),
    ]
    return Script([api.pods_are_admissible, api.namespaces_are_open], setup, actions)


SCRIPTS = updates, subresources, quotas, recounted_quota, addresses, admission
