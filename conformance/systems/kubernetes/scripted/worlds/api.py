"""Worlds of the API server: random requests, some of which others interrupt between their accesses to the store."""

from collections.abc import Callable, Sequence

from kubeproof.conformance.systems.kubernetes.objects.fields import Object
from kubeproof.conformance.systems.kubernetes.rules import api
from kubeproof.conformance.systems.kubernetes.scripted.objects import (
    ACCOUNT,
    HOLD,
    PRIORITY_CLASSES,
    bind,
    container,
    evict,
    namespace,
    pod,
    remove,
    report,
)
from kubeproof.conformance.systems.kubernetes.scripted.script import (
    Action,
    Interrupt,
    Script,
    Send,
    create,
    delete,
    patch,
    together,
)
from kubeproof.conformance.systems.kubernetes.scripted.scripts.api import ATOMICITY_RULES, add_label, make_preconditions
from kubeproof.conformance.systems.kubernetes.scripted.worlds.drawing import Draw, Family
from kubeproof.conformance.systems.kubernetes.scripted.worlds.ownership import draw_deletion
from kubeproof.impl.client.requests import CONFIG_MAPS, NAMESPACES, PODS, RESOURCE_QUOTAS, SERVICES
from kubeproof.impl.controllers.options import DEFAULT as OPTIONS
from kubeproof.impl.controllers.resource_quota import resource_quota


def _race(draw: Draw, count: int, make: Callable[[], Send]) -> list[Action]:
    """Return so many requests. Every other one is interrupted by a further one."""
    return [Interrupt(make(), {draw.one(0, 1, 1, 1, 2): make()}) if draw.chance(0.5) else make() for _ in range(count)]


def _draw_requests(draw: Draw) -> Sequence[Action]:
    name = draw.one("it", "it", "other/it")
    resource = draw.one(PODS, PODS, CONFIG_MAPS)

    def create_it() -> Send:
        metadata = HOLD if draw.chance(0.3) else {}
        if resource == CONFIG_MAPS:
            return create(resource, name, metadata=metadata)
        return pod(name, metadata=metadata, **draw.one({}, {}, {}, {"nodeName": "a"}, {"schedulingGates": [{"name": "wait"}]}))

    def draw_conditions() -> Object:
        # The version 1 is that of an earlier write.
        current = make_preconditions(resource, name, *draw.sample(("uid", "resourceVersion"), draw.one(0, 0, 1, 1, 2)))
        outdated: Object = draw.one(*[{}] * 8, {"uid": "former"}, {"resourceVersion": "1"})
        return current | outdated

    def draw_request() -> Send:
        released = patch(resource, name, metadata={"finalizers": None})
        requests = [
            draw_deletion(draw, resource, name, **draw.fields(0.4, gracePeriodSeconds=(0, 5, 60))),
            delete(resource, name, preconditions=draw_conditions()),
            patch(resource, name, metadata=draw_conditions() | {"labels": {f"key-{draw.randrange(99)}": "yes"}}),
            *(add_label(resource, name, f"label-{draw.randrange(99)}"), released, patch(resource, name, metadata=HOLD)),
            *[together(released, delete(resource, name, gracePeriodSeconds=0), create_it())] * 2,
        ]
        if resource == PODS and "/" not in name:
            bindings = [bind(name, node, **draw_conditions()) for node in "abab"]
            requests += [*bindings, evict(name, preconditions=draw_conditions()), report(name)]
        return draw.choice(requests)

    return [create_it(), *_race(draw, 6, draw_request)]


def _draw_quotas(draw: Draw) -> Sequence[Action]:
    names = iter(range(99))

    def draw_request() -> Send:
        name = f"{draw.one('team', 'team', 'team', 'default')}/p{next(names)}"
        amounts = {"cpu": draw.one("500m", "1", "2"), "memory": draw.one("1Gi", "2Gi")}
        spec = draw.fields(0.3, initContainers=[[container(name="init", cpu="2", memory="1Gi")]])
        spec |= draw.fields(0.4, priorityClassName=["high"], activeDeadlineSeconds=[600])
        earlier = f"team/p{draw.randrange(3)}"
        ends = remove(earlier), report(earlier, "False", "Succeeded")
        return draw.choice(
            [*[pod(name, containers=[container(**amounts)], **spec)] * 6, create(CONFIG_MAPS, name), draw.choice(ends)]
        )

    limits = {"pods": "12", "requests.cpu": "23", "cpu": "23", "requests.memory": ("2Gi", "3Gi")}
    hard = {resource: draw.choice(limits[resource]) for resource in draw.sample([*limits], draw.one(1, 1, 2))}
    by_class = {"matchExpressions": [{"scopeName": "PriorityClass", "operator": draw.one("In", "NotIn"), "values": ["high"]}]}
    scope = draw.one(
        {}, {}, {}, {"scopes": [draw.one("Terminating", "NotTerminating", "NotBestEffort")]}, {"scopeSelector": by_class}
    )
    quota = create(RESOURCE_QUOTAS, "team/quota", spec={"hard": hard | ({} if scope else {"configmaps": "1"})} | scope)
    requests = _race(draw, 5, draw_request)
    if draw.chance(0.3):
        requests.insert(draw.randint(1, 4), delete(NAMESPACES, "team"))
    return [quota, *requests]


def _draw_addresses(draw: Draw) -> Sequence[Action]:
    def draw_spec() -> Object:
        type_ = draw.one("ClusterIP", "NodePort", "NodePort", "LoadBalancer", "LoadBalancer")
        ports = [{"name": f"p{port}", "port": port} for port in draw.one([80], [80], [80, 81])]
        numbers = draw.sample((30001, 30002, 30003), 3)
        spec: Object = {"type": type_, "ports": ports}
        if type_ != "ClusterIP":
            spec["ports"] = [port | draw.fields(0.7, nodePort=[number]) for port, number in zip(ports, numbers, strict=False)]
        if type_ == "LoadBalancer":
            local = {"externalTrafficPolicy": "Local", "healthCheckNodePort": numbers[-1]}
            spec |= draw.one({}, local, {"allocateLoadBalancerNodePorts": False})
        return spec

    def create_service(name: str) -> Send:
        spec = draw_spec()
        addresses = "10.96.0.9", "10.96.0.9", "None" if spec["type"] == "ClusterIP" else "10.96.0.10"
        spec |= draw.fields(0.7, clusterIP=addresses) | draw.fields(0.3, ipFamilyPolicy=["PreferDualStack"])
        return create(SERVICES, name, spec=spec)

    def draw_request() -> Send:
        """Return a change of the first Service, or a rival that may want what that one has or has had."""
        if draw.chance(0.5):
            return create_service(f"{draw.one('default', 'other')}/rival-{draw.randrange(99)}")
        ends = delete(SERVICES, "first", **draw.fields(0.5, dryRun=[["All"]]))
        lingers = together(patch(SERVICES, "first", metadata=HOLD), delete(SERVICES, "first"))
        external = {"type": "ExternalName", "externalName": "example.com"}
        changes = [patch(SERVICES, "first", spec=spec) for spec in (draw_spec(), draw_spec(), external)]
        return draw.choice([ends, ends, lingers, add_label(SERVICES, "first", "changed"), *changes])

    return [create_service("first"), *_race(draw, 5, draw_request)]


_OF_REQUESTS = *ATOMICITY_RULES, api.accepted_writes_take_effect, api.bound_once, api.deletions_are_final
_QUOTA_SETUP = ACCOUNT, namespace("team"), create(PRIORITY_CLASSES, "high", value=1)
FAMILIES = {
    "requests": Family(Script(_OF_REQUESTS, [ACCOUNT, namespace("other")], ()), _draw_requests),
    "quotas": Family(
        Script([api.quotas_are_kept, api.namespaces_are_open], _QUOTA_SETUP, (), [resource_quota(OPTIONS)]), _draw_quotas
    ),
    "addresses": Family(Script([api.addresses_are_unique], [namespace("other")], ()), _draw_addresses),
}
