"""Scripts that test the scheduler's bookkeeping (cache, queue and assumed pods) in a cluster that keeps changing.

A scheduler that misses one update binds a pod wrongly, or leaves it pending forever. The two `churn` scripts apply 80 seeded
random changes to pods and nodes. The others aim at particular cases, such as deletions that a broken watch has missed. Each
function in SCRIPTS builds one test case (../script.py) for the rules of rules/placement.py.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from random import Random
from typing import Any

from kubeproof.conformance.systems.kubernetes.objects.fields import HOSTNAME, REQUIRED, ZONE, Object
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.rules import placement, volumes
from kubeproof.conformance.systems.kubernetes.rules.rule import Check, Rule
from kubeproof.conformance.systems.kubernetes.scripted.objects import (
    DRIVER,
    HOLD,
    PRIORITY_CLASSES,
    bind,
    claim,
    container,
    node,
    pod,
    remove,
    report,
    select_nodes,
    uses,
    volume,
)
from kubeproof.conformance.systems.kubernetes.scripted.script import (
    Action,
    Converge,
    Delay,
    Script,
    Send,
    create,
    delete,
    patch,
    racing,
    together,
)
from kubeproof.conformance.systems.kubernetes.scripted.scripts.scheduler import (
    FILTERS,
    REPELS_WEB,
    RULES,
    create_delayed_class,
    make_scheduler_script,
)
from kubeproof.conformance.systems.kubernetes.scripted.watches import EXPIRE
from kubeproof.impl.client.requests import NODES, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS

APPS = ("web", "db")
ZONES = ("one", "two")
HOSTS = "abc"
TAINT = {"key": "x", "effect": "NoSchedule"}
SELECTED_NODE = "volume.kubernetes.io/selected-node"


def _bind(name: str, volume_name: str) -> Send:
    """Return what the volume controller writes when a claim gets its volume."""
    completed = {"annotations": {"pv.kubernetes.io/bind-completed": "yes"}}
    return patch(PERSISTENT_VOLUME_CLAIMS, name, metadata=completed, spec={"volumeName": volume_name})


def _draw_constraints(random: Random) -> list[Object]:
    """Return a part of a pod's spec for each filter."""

    def term(key: str) -> Object:
        return {"topologyKey": key, "labelSelector": {"matchLabels": {"app": random.choice(APPS)}}}

    policies = {"nodeTaintsPolicy": random.choice(("Honor", "Ignore")), "nodeAffinityPolicy": random.choice(("Honor", "Ignore"))}
    spread = term(random.choice((ZONE, HOSTNAME))) | {"maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule"} | policies
    return [
        *(
            {"affinity": {kind: {REQUIRED: [term(key)]}}}
            for kind in ("podAffinity", "podAntiAffinity")
            for key in (ZONE, HOSTNAME)
        ),
        {"affinity": {"nodeAffinity": {REQUIRED: select_nodes(HOSTNAME, *random.sample(HOSTS, 2))}}},
        *[{"topologySpreadConstraints": [spread]}] * 2,
        *({"nodeSelector": {ZONE: random.choice(ZONES)}}, {"tolerations": [TAINT]}, {"volumes": uses("single")}),
        {"containers": [container() | {"ports": [{"containerPort": 80, "hostPort": 80}]}]},
    ]


def _draw_pod_change(random: Random, name: str, present: set[str], classes: Sequence[str]) -> Send:
    app = {"app": random.choice(APPS)}
    if name not in present:
        present.add(name)
        spec: dict[str, Any] = {"containers": [container(cpu=random.choice("1123"))], "priorityClassName": random.choice(classes)}
        for demand in random.sample(_draw_constraints(random), random.choice((0, 1, 1, 2))):
            spec |= demand
        return pod(name, app, **spec)
    if random.random() < 0.7:
        present.remove(name)
        return remove(name)
    return random.choice((patch(PODS, name, metadata={"labels": app}), report(name, "False", "Succeeded")))


def _draw_node_change(random: Random, name: str, present: set[str]) -> Send:
    zone = {ZONE: random.choice(ZONES)}
    if name not in present:
        present.add(name)
        return node(name, zone)
    if random.random() < 0.15:
        present.remove(name)
        return delete(NODES, name)
    changes = (
        patch(NODES, name, metadata={"labels": zone}),
        patch(NODES, name, status={"allocatable": {"cpu": random.choice("246")}}),
        *(patch(NODES, name, spec={"taints": [TAINT]}), patch(NODES, name, spec={"unschedulable": True})),
        *[patch(NODES, name, spec={"taints": None, "unschedulable": None})] * 2,
    )
    return random.choice(changes)


def _draw_changes(count: int, classes: Sequence[str]) -> Iterator[Send]:
    """Yield changes of pods and nodes, some of which come together. Names are used again. The seed is fixed."""
    random = Random(1)
    present = {*HOSTS}

    def change() -> Send:
        if random.random() < 0.25:
            return _draw_node_change(random, random.choice(HOSTS), present)
        name = f"pod-{random.randrange(14)}"
        first = _draw_pod_change(random, name, present, classes)
        return together(first, _draw_pod_change(random, name, present, classes)) if random.random() < 0.25 else first

    return (together(*[change() for _ in range(random.choice((1, 1, 2)))]) for _ in range(count))


def _forbid_lag(rule: Rule) -> Rule:
    """Return a stricter rule for scripts without faults, which assumes that the scheduler has observed all that the user did."""

    def holds(cause: object, history: History) -> Check:
        last = max(number for number, write in enumerate(history.writes, 1) if write.actor == "user")
        return rule.holds(cause, replace(history, observed=last))

    return rule._replace(holds=holds)


CLUSTER = (
    *(node(name, {ZONE: ZONES[number % 2]}) for number, name in enumerate(HOSTS)),
    *(volume("single", mode="ReadWriteOncePod"), claim("single", mode="ReadWriteOncePod"), _bind("single", "single")),
)


def churn() -> Script:
    """Pods with all kinds of demands come, change and go, and so do nodes. After each change, no pod that fits is pending."""
    actions: list[Action] = [action for change in _draw_changes(80, [""]) for action in (change, Converge())]
    return make_scheduler_script(CLUSTER, *actions)._replace(rules=[*map(_forbid_lag, RULES)])


def churn_of_priorities() -> Script:
    """Pods of three priorities come, change and go, and preempt each other, while nodes change."""
    classes = {"low": 1, "middle": 2, "high": 3}
    setup = *CLUSTER, *(create(PRIORITY_CLASSES, name, value=value) for name, value in classes.items())
    rules = *FILTERS, placement.victims_make_way, placement.nominations_are_respected
    return make_scheduler_script(setup, *_draw_changes(80, [*classes]))._replace(rules=[*map(_forbid_lag, rules)])


def _create_pod_for(name: str, host: str, *claims: str, cpu: str = "3") -> Send:
    return pod(name, containers=[container(cpu=cpu)], nodeSelector={HOSTNAME: host} if host else {}, volumes=uses(*claims))


def assumed_pods() -> Script:
    """Pods wait on their nodes for volumes, which the user binds late or never. Meanwhile they change, and rivals come."""

    def local(name: str, host: str, **spec: Any) -> Send:
        made = volume(name, storageClassName="local", nodeAffinity={"required": select_nodes(HOSTNAME, host)}, **spec)
        return together(made, patch(PERSISTENT_VOLUMES, name, status={"phase": "Available"}))

    setup = [
        *map(node, HOSTS),
        create_delayed_class("local"),
        create_delayed_class("made", DRIVER),
        local("disk", "a"),
        local("far", "nowhere", claimRef={"namespace": "default", "name": "far"}),
        *(claim(name, storageClassName="local") for name in ("first", "second", "far")),
        *(claim(name, storageClassName="made") for name in ("refused", "lost", "one", "two")),
    ]
    actions = [
        *(_create_pod_for("far", "", "far", cpu="0"), _bind("far", "far")),
        together(_create_pod_for("first", "", "first"), _create_pod_for("second", "", "second", cpu="1")),
        together(patch(PODS, "first", metadata={"labels": {"app": "web"}}), _create_pod_for("rival", "a")),
        *(_bind("first", "disk"), together(_create_pod_for("refused", "b", "refused"), _create_pod_for("lost", "c", "lost"))),
        together(
            patch(PERSISTENT_VOLUME_CLAIMS, "refused", metadata={"annotations": {SELECTED_NODE: None}}),
            patch(PERSISTENT_VOLUME_CLAIMS, "lost", metadata={"finalizers": None}),
            delete(PERSISTENT_VOLUME_CLAIMS, "lost"),
        ),
        *(
            together(remove("refused"), _create_pod_for("refused", "b", "one", "two"), _create_pod_for("heir", "c")),
            _create_pod_for("late", "b"),
        ),
        together(local("one", "b"), _bind("one", "one")),
        together(local("two", "b"), _bind("two", "two")),
    ]
    script = make_scheduler_script(setup, *actions, disturbed=["persistentvolumes"])
    return script._replace(rules=[*RULES, volumes.volumes_keep_their_claim])


def rival_bindings() -> Script:
    """A pod is assumed on one node, and another scheduler, such as a former leader, binds it to the other.

    It then takes the capacity of its real node and of no other, until it is removed.
    """
    setup = [node("a"), node("b"), create_delayed_class("made", DRIVER), claim("data", storageClassName="made")]
    return make_scheduler_script(
        setup,
        _create_pod_for("contested", "", "data"),
        bind("contested", "b"),
        together(_create_pod_for("surplus", "b"), _create_pod_for("heir", "a")),
        Converge(11),
        remove("contested"),
        disturbed=["pods/binding"],
    )


def missed_deletions() -> Script:
    """A node, pods, a claim and a volume are deleted while the watches are broken. Then pods come that depend on them."""
    beside = {"podAffinity": {REQUIRED: [{"topologyKey": HOSTNAME, "labelSelector": {"matchLabels": {"app": "db"}}}]}}
    setup = [node("a"), node("b"), *(pod(name, {"app": "db"}, nodeName="b") for name in ("db", "cache"))]
    setup += [together(volume(name), claim(name), _bind(name, name)) for name in ("one", "two")]
    deletions = together(
        *(delete(NODES, "a"), remove("db"), pod("db", schedulerName="other"), remove("cache")),
        *(patch(PERSISTENT_VOLUME_CLAIMS, "one", metadata={"finalizers": None}), delete(PERSISTENT_VOLUME_CLAIMS, "one")),
        *(patch(PERSISTENT_VOLUMES, "two", metadata={"finalizers": None}), delete(PERSISTENT_VOLUMES, "two")),
    )
    pods = together(
        _create_pod_for("homeless", "a"),
        pod("lonely", affinity=beside),
        _create_pod_for("one", "", "one"),
        _create_pod_for("two", "", "two"),
        pod("plain"),
    )
    broken = Delay(["nodes", "pods", "persistentvolumes", "persistentvolumeclaims"], EXPIRE)
    return make_scheduler_script(setup, broken, deletions, Converge(), pods)


def _create_full_node() -> list[Send]:
    return [create(PRIORITY_CLASSES, "high", value=10), node("a"), pod("low", containers=[container(cpu="4")], nodeName="a")]


def _create_urgent_pod(name: str, **fields: Any) -> Send:
    return pod(name, containers=[container(cpu="2")], priorityClassName="high", **fields)


def queued_pods() -> Script:
    """Pods are relabelled and deleted before their first attempt, and after a rejection. Then their node suits them."""
    web = {"labels": {"app": "web"}}
    selector = {ZONE: "one"}
    actions = [
        together(pod("new"), patch(PODS, "new", metadata=web), _create_urgent_pod("brief"), remove("brief")),
        together(_create_urgent_pod("held", metadata=HOLD), delete(PODS, "held")),
        together(pod("rejected", nodeSelector=selector), _create_urgent_pod("gone", nodeSelector=selector), pod("plain")),
        together(patch(PODS, "rejected", metadata=web), remove("gone")),
        patch(NODES, "a", metadata={"labels": selector}),
        _create_urgent_pod("urgent"),
    ]
    script = make_scheduler_script([*_create_full_node(), pod("wary", affinity=REPELS_WEB, nodeName="a")], *actions)
    rules = *FILTERS, placement.victims_make_way
    return script._replace(rules=[*map(_forbid_lag, rules)])


def replaced_victim() -> Script:
    """The victim of a preemption is replaced by a pod of the same name and a higher priority."""
    script = make_scheduler_script(
        _create_full_node(), _create_urgent_pod("urgent"), racing(remove("low"), _create_urgent_pod("low", nodeName="a"))
    )
    assert script.scheduler
    fixed = script._replace(rules=[placement.victims_make_way], scheduler=script.scheduler._replace(preempts_with_uid=True))
    return fixed.as_released([placement.victims_make_way], scheduler=script.scheduler)


SCRIPTS = churn, churn_of_priorities, assumed_pods, rival_bindings, missed_deletions, queued_pods, replaced_victim
