"""ReplicaSets that are scaled, lose pods and adopt others, and an autoscaler."""

from __future__ import annotations

from kubeproof.conformance.systems.kubernetes.scripted.objects import (
    ACCOUNT,
    WEB,
    container,
    node,
    nth_pod,
    owner,
    pod,
    remove,
    report,
    scale,
    template,
    workload,
)
from kubeproof.conformance.systems.kubernetes.scripted.rules import placement, replicas
from kubeproof.conformance.systems.kubernetes.scripted.script import Converge, Script, Send, Wait, create, delete, patch, racing
from kubeproof.conformance.systems.kubernetes.scripted.scripts.scheduler import CORRECT
from kubeproof.impl.client.requests import AUTOSCALERS, PODS, REPLICA_SETS, REPLICATION_CONTROLLERS, SERVICE_ACCOUNTS
from kubeproof.impl.controllers.autoscaler import autoscaler
from kubeproof.impl.controllers.bugs import Bugs
from kubeproof.impl.controllers.events import with_events
from kubeproof.impl.controllers.options import DEFAULT as OPTIONS
from kubeproof.impl.controllers.replica_set import replica_set as controller
from kubeproof.impl.controllers.replica_set import replication_controller

COUNTS = replicas.replicas_not_exceeded, replicas.only_surplus_is_deleted, replicas.replicas_are_reached


def replica_set() -> Script:
    """A ReplicaSet with two pods grows to four, loses one, and shrinks to two."""
    setup = ACCOUNT, workload(REPLICA_SETS, replicas=2), report(nth_pod(0))
    actions = scale(REPLICA_SETS, 4), report(nth_pod(1), "False", "Failed"), scale(REPLICA_SETS, 2), Converge(1)
    return Script(COUNTS, setup, actions, [with_events(controller(Bugs()))])


def adoption() -> Script:
    """A ReplicaSet meets an orphan, pods of others, and a pod that is taken away. Another is deleted while it adopts."""
    foreign = {"ownerReferences": [owner(SERVICE_ACCOUNTS, "ServiceAccount", "default", controller=True)]}
    db = {"app": "db"}
    second = workload(
        REPLICA_SETS, "db", replicas=0, selector={"matchLabels": db}, template=template() | {"metadata": {"labels": db}}
    )
    setup = [
        ACCOUNT,
        pod("taken", WEB),
        workload(REPLICA_SETS, replicas=1),
        pod("foreign", WEB, foreign),
        pod("other", {"app": "other"}),
    ]
    actions = [
        *(scale(REPLICA_SETS, 0), racing(patch(PODS, "taken", metadata={"labels": {"app": "mine"}, "ownerReferences": None}))),
        *(pod("orphan", WEB), racing(patch(PODS, "orphan", metadata=foreign))),
        *(scale(REPLICA_SETS, 1), patch(PODS, nth_pod(-1), metadata={"labels": {"app": "released"}})),
        *(delete(REPLICA_SETS, "db"), pod("late", db), Converge(1)),
    ]
    return Script([*COUNTS, replicas.only_orphans_are_adopted], [*setup, second], actions, [controller(Bugs())])


def scheduled_replicas() -> Script:
    """A ReplicaSet grows beyond what its nodes have capacity for, loses a pod, and shrinks."""
    pods = workload(REPLICA_SETS, replicas=1, template=template(nodeName="", containers=[container(cpu="2")]))
    setup = ACCOUNT, node("a", allocatable={"cpu": "3"}), node("b", allocatable={"cpu": "2"}), pods
    actions = scale(REPLICA_SETS, 3), remove(nth_pod(0)), scale(REPLICA_SETS, 2), Converge(1)
    rules = *COUNTS, *placement.bindings(placement.capacity_is_kept)
    return Script(rules, setup, actions, [controller(Bugs())], scheduler=CORRECT, disturbed=("pods", "pods/binding"))


def replication() -> Script:
    """A ReplicationController grows and shrinks."""
    setup = ACCOUNT, workload(REPLICATION_CONTROLLERS, replicas=2, selector=WEB)
    actions = scale(REPLICATION_CONTROLLERS, 3), scale(REPLICATION_CONTROLLERS, 1), Converge(1)
    return Script(COUNTS, setup, actions, [replication_controller(Bugs())])


def autoscaling() -> Script:
    """The load of an autoscaled ReplicaSet rises beyond maxReplicas and falls below minReplicas, by several metrics."""

    def load(usage: str) -> Send:
        return patch(AUTOSCALERS, "web", metadata={"annotations": {"kubeproof.io/usage": usage}})

    target = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web"}
    metrics = [
        {"type": "Resource", "resource": {"name": "cpu", "target": {"type": "Utilization", "averageUtilization": 50}}},
        {"type": "Pods", "pods": {"metric": {"name": "requests"}, "target": {"type": "AverageValue", "averageValue": "10"}}},
        {"type": "External", "external": {"metric": {"name": "queue"}, "target": {"type": "Value", "value": "10"}}},
    ]
    rules = {"stabilizationWindowSeconds": 0, "policies": [{"type": "Pods", "value": 4, "periodSeconds": 15}]}
    pods = workload(REPLICA_SETS, replicas=1, template=template(containers=[container(cpu="100m")]))
    actions = [
        create(AUTOSCALERS, "web", spec={"scaleTargetRef": target, "minReplicas": 2, "maxReplicas": 3, "metrics": metrics}),
        *(load("cpu=900m,requests=50"), Wait(15)),
        *(patch(AUTOSCALERS, "web", spec={"behavior": {"scaleDown": rules}}), load("cpu=1m,requests=1,queue=1"), Wait(30)),
        *(load("cpu=900m,requests=50,queue=40"), Wait(15), scale(REPLICA_SETS, 0), Wait(15)),
    ]
    controllers = controller(Bugs()), autoscaler(OPTIONS)
    disturbed = ["replicasets/scale"]
    return Script(
        [replicas.autoscalers_keep_their_range], [ACCOUNT, pods], actions, controllers, kubelets="a", disturbed=disturbed
    )


SCRIPTS = replica_set, adoption, scheduled_replicas, replication, autoscaling
