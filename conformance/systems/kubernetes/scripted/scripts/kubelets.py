"""A kubelet that admits pods, runs their containers, and ends them."""

from __future__ import annotations

from typing import Any

from kubeproof.conformance.systems.kubernetes.scripted.fields import Object
from kubeproof.conformance.systems.kubernetes.scripted.objects import ACCOUNT, container, node, pod, remove
from kubeproof.conformance.systems.kubernetes.scripted.rules import containers as rules
from kubeproof.conformance.systems.kubernetes.scripted.script import Converge, Script, Send, Wait, delete, patch, racing, together
from kubeproof.impl.client.requests import NODES, PODS

RULES = rules.containers_end_first, rules.machines_have_capacity, rules.pod_addresses_are_unique


def _running(name: str, *images: str, **spec: Any) -> Send:
    return pod(
        name, **{"nodeName": "a", "containers": [container(image, f"c{number}") for number, image in enumerate(images)]} | spec
    )


def kubelet() -> Script:
    """A kubelet gets more pods than its node has capacity for, and ends pods that are slow to stop or are replaced."""

    def sized(name: str, cpu: str, image: str = "app") -> Send:
        return _running(name, containers=[container(image, cpu=cpu)])

    setup = ACCOUNT, node("a"), sized("slow", "2", "stays"), sized("quick", "1")
    actions = [
        *(sized("large", "2"), delete(PODS, "slow"), sized("early", "2")),
        *(delete(PODS, "quick"), racing(remove("quick"), sized("quick", "1")), Wait(40)),
    ]
    return Script(RULES, setup, actions, kubelets="a")


def unsuited_pods() -> Script:
    """Pods come to a node whose host port is taken, which they do not select or tolerate, and which has enough pods."""
    listening = [container() | {"ports": [{"containerPort": 80, "hostPort": 80}]}]
    tolerant = [{"operator": "Exists"}]
    setup = ACCOUNT, node("a", allocatable={"pods": "3"}), _running("first", containers=listening, tolerations=tolerant)
    actions = [
        together(_running("port", containers=listening), _running("selective", "app", nodeSelector={"disk": "fast"})),
        _running("memory", containers=[container(memory="5Gi")]),
        *(patch(NODES, "a", spec={"taints": [{"key": "x", "effect": "NoExecute"}]}), _running("intolerant", "app")),
        *(_running(name, "app", tolerations=tolerant) for name in ("second", "third", "fourth")),
        *(together(remove("first"), _running("early", containers=listening, tolerations=tolerant)), Converge(15)),
    ]
    return Script([*RULES, rules.no_container_is_left], setup, actions, kubelets="a")


def containers() -> Script:
    """Containers succeed, fail and hang under each restartPolicy, after init containers and sidecars, with probes and gates."""

    def probed(image: str, probe: str, **timing: int) -> Object:
        return container(image, "probed") | {probe: {"exec": {"command": ["true"]}} | timing}

    def after(name: str, policy: str, *inits: Object) -> Send:
        return _running(name, "app", restartPolicy=policy, initContainers=inits)

    sidecar = {"restartPolicy": "Always"}
    pods = [
        *(
            _running(f"{image}-{policy.lower()}", image, restartPolicy=policy)
            for image in ("done", "fails")
            for policy in ("Always", "OnFailure", "Never")
        ),
        *(_running("mixed", "done", "fails", restartPolicy="Never"), _running("half", "done", "app", restartPolicy="Never")),
        *(
            after("prepared", "Always", container("done", "one"), container("done", "two")),
            after("stuck", "Always", container("fails", "one")),
        ),
        *(after("unprepared", "Never", container("fails", "one")), after("waiting", "Never", container("pending", "one"))),
        after("slow-sidecar", "Always", probed("app", "startupProbe", initialDelaySeconds=5) | sidecar),
        after("unready-sidecar", "Always", container("unready", "one") | sidecar),
        _running("slow", containers=[probed("app", "readinessProbe", initialDelaySeconds=5)]),
        _running("hanging", containers=[probed("hangs", "livenessProbe", periodSeconds=1)], restartPolicy="Never"),
        *(
            _running("unready", "app", "unready"),
            _running("gated", "app", readinessGates=[{"conditionType": "example.com/gate"}]),
        ),
        _running("hurried", "app", activeDeadlineSeconds=5),
    ]
    checked = (
        rules.containers_start_in_order,
        rules.restarts_follow_the_policy,
        rules.ready_pods_serve,
        rules.pods_end_for_a_reason,
    )
    return Script(
        [*RULES, *checked, rules.no_container_is_left], [ACCOUNT, node("a")], [together(*pods), Converge(14)], kubelets="a"
    )


SCRIPTS = kubelet, unsuited_pods, containers
