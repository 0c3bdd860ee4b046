"""Scripts that test the HorizontalPodAutoscaler controller with a ReplicaSet under changing load.

There is no metrics server: a script reports the load by writing an annotation such as `cpu=900m,requests=50` to a pod or to the
autoscaler. Each function in SCRIPTS builds one test case (../script.py) for the rules of rules/autoscalers.py.
"""

from collections.abc import Sequence
from functools import partial
from random import Random
from typing import Any

from kubeproof.conformance.systems.kubernetes.in_process.cluster import BEGIN
from kubeproof.conformance.systems.kubernetes.objects.fields import Object
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.rules import autoscalers
from kubeproof.conformance.systems.kubernetes.rules.autoscalers import WEB
from kubeproof.conformance.systems.kubernetes.scripted.objects import (
    ACCOUNT,
    container,
    nth_pod,
    pod,
    report,
    scale,
    template,
    workload,
)
from kubeproof.conformance.systems.kubernetes.scripted.script import (
    Action,
    Converge,
    Decide,
    Name,
    Script,
    Send,
    Wait,
    create,
    delete,
    patch,
    together,
)
from kubeproof.impl.client.requests import AUTOSCALERS, PODS, REPLICA_SETS, Resource
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.controllers.autoscaler import autoscaler
from kubeproof.impl.controllers.bugs import AS_RELEASED
from kubeproof.impl.controllers.options import DEFAULT as OPTIONS
from kubeproof.impl.controllers.replica_set import replica_set

CONTROLLERS = replica_set(AS_RELEASED), autoscaler(OPTIONS)
RULES = autoscalers.autoscalers_keep_their_range, autoscalers.autoscalers_follow_the_load, autoscalers.autoscalers_keep_their_pace


def _set_load(usage: str, resource: Resource = AUTOSCALERS, name: Name = "web") -> Send:
    return patch(resource, name, metadata={"annotations": {autoscalers.USAGE: usage}})


def _create_autoscaler(**spec: Any) -> Send:
    return create(
        AUTOSCALERS, "web", spec={"scaleTargetRef": {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web"}} | spec
    )


def _make_average_metric(type_: str, name: str) -> Object:
    return {"type": type_, type_.lower(): {"metric": {"name": name}, "target": {"type": "AverageValue", "averageValue": "10"}}}


def _set_behavior(direction: str, window_s: int, select: str, *policies: tuple[str, int, int]) -> Send:
    listed = [{"type": type_, "value": value, "periodSeconds": period_s} for type_, value, period_s in policies]
    rules = {"stabilizationWindowSeconds": window_s, "selectPolicy": select, "policies": listed}
    return patch(AUTOSCALERS, "web", spec={"behavior": {direction: rules}})


def _make_script(replicas: int, metrics: Sequence[Object], *actions: Action) -> Script:
    setup = ACCOUNT, workload(REPLICA_SETS, replicas=replicas)
    return Script(RULES, setup, [_create_autoscaler(minReplicas=1, maxReplicas=12, metrics=metrics), *actions], CONTROLLERS)


def autoscaling() -> Script:
    """The load of an autoscaled ReplicaSet rises beyond maxReplicas and falls below minReplicas, by several metrics."""
    metrics = [
        {"type": "Resource", "resource": {"name": "cpu", "target": {"type": "Utilization", "averageUtilization": 50}}},
        _make_average_metric("Pods", "requests"),
        {"type": "External", "external": {"metric": {"name": "queue"}, "target": {"type": "Value", "value": "10"}}},
    ]
    pods = workload(REPLICA_SETS, replicas=1, template=template(containers=[container(cpu="100m")]))
    actions = [
        *(_create_autoscaler(minReplicas=2, maxReplicas=3, metrics=metrics), _set_load("cpu=900m,requests=50"), Wait(15)),
        *(_set_behavior("scaleDown", 0, "Max", ("Pods", 4, 15)), _set_load("cpu=1m,requests=1,queue=1"), Wait(30)),
        *(_set_load("cpu=900m,requests=50,queue=40"), scale(REPLICA_SETS, 5), Wait(15), scale(REPLICA_SETS, 0), Wait(15)),
    ]
    return Script(RULES[:1], [ACCOUNT, pods], actions, CONTROLLERS, kubelets="a")


def autoscaling_policies() -> Script:
    """A load rises and falls, briefly and for long, under windows and policies. One of two metrics is missing for a while."""
    return _make_script(
        2,
        [_make_average_metric("External", "queue"), _make_average_metric("External", "mail")],
        *(_set_load("queue=21,mail=0"), _set_load("queue=50,mail=0"), _set_load("queue=10,mail=10"), Wait(45)),
        *(_set_behavior("scaleUp", 45, "Min", ("Pods", 2, 60), ("Percent", 100, 60)), _set_load("queue=120,mail=0"), Wait(135)),
        *(_set_behavior("scaleDown", 0, "Disabled", ("Pods", 9, 15)), _set_load("queue=10,mail=0"), _set_load("queue=10")),
        *(_set_behavior("scaleDown", 45, "Max", ("Pods", 1, 60), ("Percent", 25, 60)), Wait(60), _set_load("queue=80,mail=0")),
        *(Wait(30), _set_load("queue=10,mail=25"), Wait(240)),
    )


def autoscaling_by_pods() -> Script:
    """Only some of four pods report their usage. It rises and falls, and one of them is not ready."""

    def loads(*usages: int) -> Send:
        return together(*(_set_load(f"requests={usage}", PODS, nth_pod(number)) for number, usage in enumerate(usages)))

    running = together(*(report(nth_pod(number)) for number in range(3)))
    no_window = _set_behavior("scaleDown", 0, "Max", ("Pods", 9, 15))
    actions = (
        no_window,
        running,
        loads(15, 15),
        Wait(15),
        loads(21, 21),
        Wait(15),
        report(nth_pod(3)),
        loads(1, 1),
        Wait(15),
        loads(25, 25),
        Wait(15),
    )
    return _make_script(4, [_make_average_metric("Pods", "requests")], *actions)


def autoscaling_walk() -> Script:
    """Six pods use more or less than they should. Some report nothing, are not ready, are pending, have failed or terminate.

    Some request CPUs for the pod as a whole. In the end, the metric is that of one container.
    """
    names = "abcdef"
    by_containers: Object = {"containers": [container(cpu="50m"), container(name="helper", cpu="50m")]}
    as_a_whole: Object = {
        "containers": [container(cpu="50m"), container(name="helper")],
        "resources": {"requests": {"cpu": "100m"}},
    }

    def loads(seed: int, _history: History) -> Send:
        random = Random(seed)
        level = random.choice((10, 20, 40, 50, 60, 70, 90))
        usages = [random.choice((f"cpu={level}m", f"cpu={level}m", f"cpu={level + 10}m", "")) for _ in names]
        state = random.choice((("True", "Running"), ("False", "Running"), ("False", "Pending")))
        changes = [_set_load(usage, PODS, name) for name, usage in zip(names, usages, strict=True)]
        return together(scale(REPLICA_SETS, len(names)), *changes, report("a", *state))

    setup = [ACCOUNT, workload(REPLICA_SETS, replicas=len(names))]
    for name in (*names, "failed", "leaving", "other"):
        setup += [
            pod(name, {} if name == "other" else WEB, nodeName="a", **(as_a_whole if name in ("d", "e", "f") else by_containers)),
            report(name),
            patch(PODS, name, status={"startTime": timestamp(BEGIN)}),  # The CPU of a pod that has not started is ignored.
            _set_load("cpu=50m" if name in names else "cpu=900m", PODS, name),
        ]
    source = {"name": "cpu", "target": {"type": "Utilization", "averageUtilization": 50}}
    metric = {"type": "Resource", "resource": source}
    of_container = {"type": "ContainerResource", "containerResource": source | {"container": "app"}}
    setup += [report("failed", "True", "Failed"), delete(PODS, "leaving"), _create_autoscaler(maxReplicas=24, metrics=[metric])]
    setup += [_set_behavior(direction, 0, "Max", ("Pods", 20, 1)) for direction in ("scaleUp", "scaleDown")]

    def walk(seeds: range) -> list[Action]:
        return [action for seed in seeds for action in (Decide(partial(loads, seed)), Converge(autoscalers.PERIOD_S))]

    actions = [*walk(range(24)), patch(AUTOSCALERS, "web", spec={"metrics": [of_container]}), *walk(range(6))]
    return Script([*RULES[:2], autoscalers.autoscalers_respond], setup, actions, [autoscaler(OPTIONS)])


SCRIPTS = autoscaling, autoscaling_policies, autoscaling_by_pods, autoscaling_walk
