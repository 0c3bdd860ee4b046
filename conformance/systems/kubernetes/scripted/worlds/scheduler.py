"""Worlds of the scheduler: one or two nodes, and pods for which one filter decides.

Each world has a theme, since a pod with every kind of constraint would fit nowhere (swarm testing; Groce et al., 2012).
"""

from collections.abc import Callable, Sequence

from kubeproof.conformance.systems.kubernetes.objects.fields import HOSTNAME, REQUIRED, ZONE, Object
from kubeproof.conformance.systems.kubernetes.rules.nodes import gone_nodes_get_no_pods
from kubeproof.conformance.systems.kubernetes.scripted.objects import (
    ACCOUNT,
    PRIORITY_CLASSES,
    container,
    namespace,
    node,
    pod,
    remove,
    report,
)
from kubeproof.conformance.systems.kubernetes.scripted.script import Action, Converge, Script, Send, create, delete, patch
from kubeproof.conformance.systems.kubernetes.scripted.scripts.scheduler import CORRECT, RULES
from kubeproof.conformance.systems.kubernetes.scripted.worlds.drawing import POD_LABELS, Draw, Family, Labels
from kubeproof.impl.client.requests import NODES, PODS, Resource

RUNTIME_CLASSES = Resource("/apis/node.k8s.io/v1", "runtimeclasses")
NODE_LABELS: Labels = {"disk": ("1", "2"), "size": ("1", "2", "3")}
EFFECTS = "NoSchedule", "NoExecute", "PreferNoSchedule"
GPU = "example.com/gpu"
UNITS = {"cpu": "", "memory": "Gi", "ephemeral-storage": "Gi", "hugepages-1Gi": "Gi", GPU: ""}
"""The unit in which the amounts of each resource are small numbers."""
SETUP = (
    *(ACCOUNT, namespace("one", team="a"), namespace("two", team="b"), create(PRIORITY_CLASSES, "high", value=1)),
    create(RUNTIME_CLASSES, "heavy", handler="heavy", overhead={"podFixed": {"cpu": "1", "memory": "1Gi"}}),
    create(RUNTIME_CLASSES, "picky", handler="picky", scheduling={"nodeSelector": {"disk": "1"}}),
)


def _draw_containers(draw: Draw, make: Callable[[], Object]) -> Object:
    """Return containers, init containers and sidecars, each with the fields that `make` draws."""
    first = draw.some(lambda: make() | draw.fields(0.5, restartPolicy=["Always"]), 0, 2)
    return {
        "containers": [container(name=f"app-{number}") | fields for number, fields in enumerate(draw.some(make))],
        "initContainers": [container(name=f"init-{number}") | fields for number, fields in enumerate(first)],
    }


def _draw_pods(
    draw: Draw, nodes: str, count: int, make_spec: Callable[[], Object], change_node: Callable[[str], Send]
) -> list[Action]:
    """Return the creations of pods, between which earlier pods and the nodes change. The first pod may come with its node."""
    actions: list[Action] = []
    names = [f"{draw.one('one', 'one', 'two')}/p{number}" for number in range(count)]
    for number, name in enumerate(names):
        if number and draw.chance(0.4):
            earlier = draw.choice(names[:number])
            ended = report(earlier, "False", draw.one("Failed", "Succeeded"))
            relabelled = patch(PODS, earlier, metadata={"labels": draw.fields(0.7, **POD_LABELS)})
            of_pod = delete(PODS, earlier), remove(earlier), report(earlier, draw.one("True", "False")), ended, relabelled
            actions.append(change_node(draw.choice(nodes)) if draw.chance(0.4) else draw.one(of_pod[0], *of_pod))
        placed = draw.fields(0.15, nodeName=nodes) if number == 0 else {}
        actions.append(pod(name, draw.fields(0.8, **POD_LABELS), **make_spec(), **placed))
    return [*draw.hurry(actions), Converge(11)]


def _touch(name: str) -> Send:
    """Return a change of a node that matters to no filter. The scheduler rebuilds its view of the node."""
    return patch(NODES, name, metadata={"labels": {"touched": "yes"}})


# ---- the themes


def _draw_selection(draw: Draw, nodes: str) -> Sequence[Action]:
    def draw_term() -> Object:
        by_name = {"key": "metadata.name", "operator": draw.one("In", "NotIn"), "values": [draw.choice("ab")]}
        by_labels = draw.some(lambda: draw.requirement(NODE_LABELS, compares=True), draw.one(0, 1, 1, 1))
        return {"matchExpressions": by_labels} | draw.fields(0.3, matchFields=[[by_name]])

    def draw_spec() -> Object:
        affinity = {"nodeAffinity": {REQUIRED: {"nodeSelectorTerms": draw.some(draw_term)}}}
        simple = draw.fields(0.3, nodeSelector=[draw.fields(0.7, **NODE_LABELS)]) or draw.fields(0.1, runtimeClassName=["picky"])
        return simple | draw.fields(0.8, affinity=[affinity])

    def relabel(name: str) -> Send:
        return patch(NODES, name, metadata={"labels": dict.fromkeys(NODE_LABELS) | draw.fields(0.75, **NODE_LABELS)})

    return [*[node(name, draw.fields(0.75, **NODE_LABELS)) for name in nodes], *_draw_pods(draw, nodes, 6, draw_spec, relabel)]


def draw_taints(draw: Draw, effects: Sequence[str] = EFFECTS) -> list[Object]:
    """Return the taints of a node. No two have the same key and effect."""
    kinds = draw.sample([(key, effect) for key in "xy" for effect in dict.fromkeys(effects)], draw.one(0, 1, 1, 1, 2))
    return [{"key": key, "effect": effect} | draw.fields(0.5, value="12") for key, effect in kinds]


def draw_toleration(draw: Draw, effects: Sequence[str] = EFFECTS) -> Object:
    """Return a toleration of some of the taints of `draw_taints`."""
    if draw.chance(0.5):
        return {"key": draw.choice("xy")} | draw.fields(0.5, operator=["Equal"], value="12", effect=effects)
    keys = "x", "x", "y", "y", "node.kubernetes.io/unschedulable"
    return {"operator": "Exists"} | draw.fields(0.8, key=keys) | draw.fields(0.6, effect=effects)


def _draw_tolerance(draw: Draw, nodes: str) -> Sequence[Action]:
    def draw_node_spec() -> Object:
        return {"taints": draw_taints(draw), "unschedulable": draw.chance(0.2)}

    def draw_spec() -> Object:
        return {"tolerations": draw.some(lambda: draw_toleration(draw), draw.one(0, 1, 1))}

    pods = _draw_pods(draw, nodes, 6, draw_spec, lambda name: patch(NODES, name, spec=draw_node_spec()))
    return [*[node(name, **draw_node_spec()) for name in nodes], *pods]


def _draw_ports(draw: Draw, nodes: str) -> Sequence[Action]:
    def draw_spec() -> Object:
        is_on_host = draw.chance(0.15)
        # The API server rejects a pod that has a host port twice.
        free = [("TCP", 80), ("TCP", 81), ("UDP", 80)]
        free.sort(key=lambda port: draw.random() * (3 if port == ("TCP", 80) else 1))

        def draw_port() -> Object:
            protocol, number = free.pop()
            on_host = {} if is_on_host else draw.fields(0.9, hostPort=[number])
            address = draw.fields(0.4, hostIP=("0.0.0.0", "192.0.2.1", "192.0.2.2"))
            named = {} if protocol == "TCP" and draw.chance(0.5) else {"protocol": protocol}
            return {"containerPort": number if is_on_host else draw.one(number, 8080)} | on_host | address | named

        def draw_ports() -> Object:
            return {"ports": [draw_port() for _ in range(draw.one(0, 0, 1, 1, 2)) if free]}

        return _draw_containers(draw, draw_ports) | {"hostNetwork": is_on_host}

    return [*map(node, nodes), *_draw_pods(draw, nodes, 4, draw_spec, _touch)]


def _draw_repulsion(draw: Draw, nodes: str) -> Sequence[Action]:
    def draw_term() -> Object:
        teams = draw.selector({"team": ("a", "b")})
        scope = draw.fields(0.3, namespaces=(["one"], ["two"], ["one", "two"]), namespaceSelector=[teams])
        return {"topologyKey": draw.one(HOSTNAME, ZONE), "labelSelector": draw.selector(POD_LABELS)} | scope

    def draw_spec() -> Object:
        return draw.fields(0.55, affinity=[{"podAntiAffinity": {REQUIRED: draw.some(draw_term)}}])

    zoned = [node(name, draw.fields(0.85, **{ZONE: ("east", "east", "east", "west", "")})) for name in nodes]
    return [*zoned, *_draw_pods(draw, nodes, 4, draw_spec, _touch)]


def _draw_filters(draw: Draw) -> Sequence[Action]:
    theme = draw.one(_draw_selection, _draw_tolerance, _draw_ports, _draw_repulsion, _draw_repulsion)
    actions: Sequence[Action] = theme(draw, draw.one("a", "ab") if theme is _draw_repulsion else draw.one("a", "a", "a", "ab"))
    return actions


def _draw_capacity(draw: Draw) -> Sequence[Action]:
    scarce = draw.sample(["cpu", "memory", *UNITS], draw.one(1, 1, 2))

    def draw_amount(resource: str, *numbers: int) -> str:
        is_fine = resource == "cpu" and draw.chance(0.2)
        return f"{draw.choice(numbers)}{draw.one('001m', '500m') if is_fine else UNITS[resource]}"

    def draw_resources() -> Object:
        amounts = {resource: draw_amount(resource, 1, 1, 2) for resource in scarce if draw.chance(0.65)}
        if amounts.keys() & {GPU, "hugepages-1Gi"}:  # These need a limit, and huge pages also one of CPU or memory.
            return {"resources": {"limits": {"memory": "1Mi"} | amounts}}
        return {"resources": {draw.one("requests", "requests", "limits"): amounts}}

    def draw_spec() -> Object:
        spec = _draw_containers(draw, draw_resources) | draw.fields(0.15, runtimeClassName=["heavy"], priorityClassName=["high"])
        whole = {resource: draw_amount(resource, 3, 4) for resource in scarce if resource in ("cpu", "memory")}
        if whole and draw.chance(0.2):
            return spec | {"resources": {"requests": whole}, "containers": [container()], "initContainers": []}
        return spec

    def draw_allocatable() -> Object:
        plenty = {"cpu": "64", "memory": "64Gi", "pods": draw.one("1", "2", "9", "9", "9", "9")}
        return plenty | {resource: draw_amount(resource, 2, 3, 4, 5, 6) for resource in scarce if draw.chance(0.85)}

    nodes = draw.one("a", "a", "a", "ab")
    created = [node(name, allocatable=draw_allocatable()) for name in nodes]
    return [
        *created,
        *_draw_pods(draw, nodes, 4, draw_spec, lambda name: patch(NODES, name, status={"allocatable": draw_allocatable()})),
    ]


_SCRIPT = Script([*RULES, gone_nodes_get_no_pods], SETUP, (), scheduler=CORRECT)
FAMILIES = {"filters": Family(_SCRIPT, _draw_filters), "capacity": Family(_SCRIPT, _draw_capacity)}
