"""Scripts that test the reference kubelet: admission of pods, restart policies, init containers, probes and heartbeats.

One kubelet runs on the simulated machine of the node `a`. A container's image name, such as "done", "fails" or "hangs", selects
its behaviour (impl/node/images.py). Each function in SCRIPTS builds one test case (../script.py) for the rules of
rules/containers.py and rules/reports.py.
"""

from itertools import product
from math import inf
from typing import Any

from kubeproof.conformance.systems.kubernetes.objects.fields import REQUIRED, Object, at
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.rules import containers as rules
from kubeproof.conformance.systems.kubernetes.rules import reports
from kubeproof.conformance.systems.kubernetes.scripted.objects import (
    ACCOUNT,
    HOLD,
    container,
    node,
    pod,
    remove,
    report,
    report_node,
    taint,
)
from kubeproof.conformance.systems.kubernetes.scripted.script import (
    Change,
    Converge,
    Script,
    Send,
    Wait,
    delete,
    patch,
    racing,
    send,
    together,
)
from kubeproof.impl.client.requests import LEASES, PODS
from kubeproof.impl.node.images import Behaviour, by_name
from kubeproof.impl.node.machine import CAPACITY

RULES = rules.containers_end_first, rules.machines_have_capacity, rules.pod_addresses_are_unique
CONTAINER_RULES = (
    *(rules.containers_end_first, rules.containers_start_in_order, rules.restarts_follow_the_policy, rules.ready_pods_serve),
    *(rules.pods_end_for_a_reason, rules.no_container_is_left, reports.pods_are_reported_truly, reports.ends_are_final),
    *(reports.containers_end_for_a_reason, reports.probes_come_first),
)
JSON_PATCH = "application/json-patch+json"
SIDECAR = {"restartPolicy": "Always"}


def _create_bound_pod(name: str, *images: str, **spec: Any) -> Send:
    defaults: Object = {"nodeName": "a", "containers": [container(image, f"c{number}") for number, image in enumerate(images)]}
    return pod(name, **defaults | spec)


def _make_probed_container(image: str, probe: str, **timing: int) -> Object:
    return container(image, "probed") | {probe: {"exec": {"command": ["true"]}} | timing}


def _change_machine(sentence: str, **attributes: Any) -> Change:
    """Return a change of the machine of the node `a`."""

    def apply(history: History) -> None:
        vars(history.machines["a"]).update(attributes)

    return Change(f"the machine {sentence}", apply)


def _pause(history: History) -> None:
    """Let time pass in which containers run, but no process works."""
    history.now += 4


def kubelet() -> Script:
    """A kubelet gets more pods than its node has capacity for, and ends pods that are slow to stop or are replaced."""

    def create_sized(name: str, cpu: str, image: str = "app") -> Send:
        return _create_bound_pod(name, containers=[container(image, cpu=cpu)])

    setup = ACCOUNT, node("a"), create_sized("slow", "2", "stays"), create_sized("quick", "1")
    actions = [
        *(create_sized("large", "2"), delete(PODS, "slow"), create_sized("early", "2")),
        *(delete(PODS, "quick"), racing(remove("quick"), create_sized("quick", "1")), Wait(40)),
    ]
    return Script(RULES, setup, actions, kubelets="a")


def unsuited_pods() -> Script:
    """Pods come to a node whose CPUs or host port are taken, which they do not select or tolerate, and which has enough pods."""
    listening = [container() | {"ports": [{"containerPort": 80, "hostPort": 80}]}]
    tolerant = [{"operator": "Exists"}]
    elsewhere = {"nodeSelectorTerms": [{"matchExpressions": [{"key": "disk", "operator": "Exists"}]}]}
    gpus = container() | {"resources": {"limits": {"example.com/gpu": "2"}}}
    setup = (
        ACCOUNT,
        node("a", allocatable={"pods": "3", "example.com/gpu": "1"}),
        _create_bound_pod("first", containers=listening, tolerations=tolerant),
    )
    crashing = _create_bound_pod("crashing", containers=[container("fails", cpu="3")])
    rival = _create_bound_pod("rival", containers=[container("app", cpu="3")])
    actions = [
        *(crashing, Wait(5), rival, Wait(8), together(remove("crashing"), remove("rival")), Wait(2)),
        together(
            _create_bound_pod("port", containers=listening), _create_bound_pod("selective", "app", nodeSelector={"disk": "fast"})
        ),
        together(_create_bound_pod("memory", containers=[container(memory="5Gi")]), _create_bound_pod("gpus", containers=[gpus])),
        _create_bound_pod("affine", "app", affinity={"nodeAffinity": {REQUIRED: elsewhere}}),
        *(taint("a", "NoExecute", "x"), _create_bound_pod("intolerant", "app")),
        *(_create_bound_pod(name, "app", tolerations=tolerant) for name in ("second", "third", "fourth")),
        *(together(remove("first"), _create_bound_pod("early", containers=listening, tolerations=tolerant)), Converge(15)),
    ]
    return Script([*RULES, rules.no_container_is_left], setup, actions, kubelets="a")


def containers() -> Script:
    """Containers succeed, fail and hang under each restartPolicy, after init containers and sidecars. Then all are deleted."""
    inits = {
        "prepared": [container("done", "one"), container("done", "two")],
        "unprepared": [container("done", "one"), container("fails", "two")],
        "waiting": [container("pending", "one")],
        "helped": [container("app", "one") | SIDECAR, container("done", "two")],
        "abandoned": [container("app", "one") | SIDECAR, container("fails", "two")],
        "interrupted": [container("done", "one") | SIDECAR],
    }
    images = "done", "fails", "done-fails", "done-app", "fails-app", "app-pending"
    policies = "Always", "OnFailure", "Never"
    specs: dict[str, tuple[list[str], str, list[Object]]]
    specs = {f"{name}-{policy.lower()}": (name.split("-"), policy, []) for name, policy in product(images, policies)}
    for (name, init_containers), (image, policy) in product(inits.items(), (("app", "Always"), ("done", "Never"))):
        specs[f"{name}-{image}"] = [image], policy, init_containers
    pods = [
        _create_bound_pod(name, *pod_images, restartPolicy=policy, initContainers=pod_inits)
        for name, (pod_images, policy, pod_inits) in specs.items()
    ]
    actions = together(*pods), Converge(1), Converge(13), together(*(delete(PODS, name) for name in specs)), Converge(2)
    setup = ACCOUNT, node("a", allocatable={"pods": "99"})
    return Script(CONTAINER_RULES, setup, actions, kubelets="a")


def probes() -> Script:
    """Pods wait for probes and gates, hang, pass their deadline, get a new image or other work, and are ended in each way."""

    def read_behaviour(pod: Object, spec: Object) -> Behaviour:
        given = at(pod, "metadata", "annotations") or {}
        behaviour = by_name(pod, spec)
        return behaviour._replace(ends_s=float(given.get("ends", behaviour.ends_s)), ready_s=float(given.get("ready", 0)))

    def set_duration(name: str, ends_s: float) -> Send:
        return patch(PODS, name, metadata={"annotations": {"ends": str(ends_s)}})

    def new_image(name: str, image: str) -> Send:
        return send("PATCH", PODS, name, [{"op": "add", "path": "/spec/containers/0/image", "value": image}], "", JSON_PATCH)

    def create_with_sidecar(name: str, sidecar: Object) -> Send:
        return _create_bound_pod(name, "app", initContainers=[sidecar | SIDECAR])

    patient = {"initialDelaySeconds": 2, "periodSeconds": 2}
    both = _make_probed_container("app", "startupProbe", initialDelaySeconds=5) | _make_probed_container(
        "app", "readinessProbe", periodSeconds=1
    )
    pods = [
        create_with_sidecar("slow-sidecar", _make_probed_container("app", "startupProbe", initialDelaySeconds=5)),
        create_with_sidecar("unready-sidecar", container("unready", "one")),
        create_with_sidecar("hung-sidecar", _make_probed_container("hangs", "startupProbe", **patient)),
        _create_bound_pod("slow", containers=[_make_probed_container("app", "readinessProbe", successThreshold=3, **patient)]),
        *(
            _create_bound_pod("starting", containers=[both]),
            _create_bound_pod("warming", "app", metadata={"annotations": {"ready": "4"}}),
        ),
        *(
            _create_bound_pod(
                f"hung-{policy.lower()}",
                containers=[_make_probed_container("hangs", "livenessProbe", **patient)],
                restartPolicy=policy,
            )
            for policy in ("OnFailure", "Never")
        ),
        _create_bound_pod("alive", containers=[_make_probed_container("app", "livenessProbe", **patient)]),
        _create_bound_pod("unready", "app", "unready"),
        _create_bound_pod("gated", "app", readinessGates=[{"conditionType": "example.com/gate"}]),
        _create_bound_pod("hurried", "app", "done", activeDeadlineSeconds=5, restartPolicy="OnFailure"),
        _create_bound_pod("punctual", "done", activeDeadlineSeconds=5, restartPolicy="Never"),
        *(
            _create_bound_pod(name, "done", "app", restartPolicy="Never", metadata=HOLD)
            for name in ("longer", "held", "forced", "failed")
        ),
        *(_create_bound_pod("updated", "app", "app"), _create_bound_pod("repaired", "pending")),
    ]
    changes = set_duration("longer", 8), new_image("updated", "unready"), new_image("repaired", "app")
    endings = delete(PODS, "held"), remove("forced"), report("failed", "False", "Failed"), set_duration("longer", inf)
    actions = [
        *(together(*pods), Converge(3), together(*changes), Converge(7), together(*endings), Converge(4)),
        _create_bound_pod("unobserved", "done", activeDeadlineSeconds=3, restartPolicy="Never"),
        *(Change("the kubelet is paused for 4 s", _pause), Converge(1)),
    ]
    setup = ACCOUNT, node("a"), _change_machine("reads the work of containers from annotations", behaviours=read_behaviour)
    return Script([*CONTAINER_RULES, rules.pod_addresses_are_unique], setup, actions, kubelets="a")


def heartbeats() -> Script:
    """A machine breaks down, runs short of memory, shrinks and is cut off.

    Others declare it unreachable, and delete its Lease.
    """
    unreachable = report_node("a", "Unknown")
    changes = [
        *(_change_machine("breaks down", is_ready=False), _change_machine("is repaired", is_ready=True)),
        *(_change_machine("runs short of memory", pressures=frozenset(["MemoryPressure"])), unreachable),
        *(_change_machine("shrinks", capacity=CAPACITY | {"cpu": "1"}), delete(LEASES, "kube-node-lease/a")),
    ]
    actions = [
        *(action for change in changes for action in (change, Converge(10))),
        *(_create_bound_pod("brief", "done", restartPolicy="Never"), _change_machine("is cut off", is_cut_off=True), Wait(25)),
        *(_change_machine("is connected again", is_cut_off=False), Converge(10)),
    ]
    checked = reports.heartbeats_are_true, reports.pods_are_reported_truly
    return Script(checked, [ACCOUNT], actions, kubelets="a", has_heartbeats=True)


SCRIPTS = kubelet, unsuited_pods, containers, probes, heartbeats
