"""StatefulSets and DaemonSets that are scaled and updated."""

from __future__ import annotations

from typing import Any

from kubeproof.conformance.systems.kubernetes.scripted.objects import (
    ACCOUNT,
    claim_spec,
    new_image,
    node,
    remove,
    report,
    scale,
    template,
    workload,
)
from kubeproof.conformance.systems.kubernetes.scripted.rules import identities, placement
from kubeproof.conformance.systems.kubernetes.scripted.script import Action, Script, Send, Wait, patch, together
from kubeproof.conformance.systems.kubernetes.scripted.scripts.scheduler import CORRECT
from kubeproof.impl.client.requests import DAEMON_SETS, NODES, STATEFUL_SETS
from kubeproof.impl.controllers.bugs import Bugs
from kubeproof.impl.controllers.daemon_set import DAEMON_SET
from kubeproof.impl.controllers.events import with_events
from kubeproof.impl.controllers.stateful_set import stateful_set as controller

ORDER = identities.ordinals_start_in_order, identities.ordinals_end_in_order


def _stateful(**spec: Any) -> Send:
    claims = [{"metadata": {"name": "data"}, "spec": claim_spec()}]
    return workload(STATEFUL_SETS, serviceName="web", volumeClaimTemplates=claims, **spec)


def stateful_set() -> Script:
    """A StatefulSet grows while a pod is not ready, and shrinks again. The claims of surplus pods are to be deleted."""
    setup = ACCOUNT, _stateful(replicas=1, persistentVolumeClaimRetentionPolicy={"whenScaled": "Delete"}), report("web-0")
    actions = [
        *(report("web-0", "False"), scale(STATEFUL_SETS, 3), report("web-0"), report("web-1"), report("web-2")),
        *(scale(STATEFUL_SETS, 1), remove("web-2"), report("web-0", "False", "Failed")),
    ]
    rules = *ORDER, identities.claims_are_retained
    return Script(rules, setup, actions, [with_events(controller(Bugs()))], disturbed=("pods", "statefulsets"))


def partition() -> Script:
    """A StatefulSet is updated down to its partition, first to an image that is never ready. A pod below it is deleted."""
    setup = ACCOUNT, _stateful(replicas=3, updateStrategy={"type": "RollingUpdate", "rollingUpdate": {"partition": 1}})
    actions = [new_image(STATEFUL_SETS, "unready"), Wait(2), together(new_image(STATEFUL_SETS, "app:2"), remove("web-2"))]
    actions += [Wait(2), remove("web-0")]
    rules = *ORDER, identities.partitions_keep_their_template
    return Script(rules, setup, actions, [controller(Bugs())], kubelets="a", disturbed=["pods"])


def parallel_update() -> Script:
    """A StatefulSet whose pods start in parallel is updated to an image that is never ready, two pods at a time."""
    strategy = {"type": "RollingUpdate", "rollingUpdate": {"maxUnavailable": 2}}
    setup = ACCOUNT, workload(STATEFUL_SETS, replicas=4, podManagementPolicy="Parallel", updateStrategy=strategy)
    return Script(
        ORDER, setup, [new_image(STATEFUL_SETS, "unready"), Wait(2)], [controller(Bugs())], kubelets="a", disturbed=["pods"]
    )


def _daemons(*actions: Action, **limits: int) -> Script:
    agents = {"agent": "yes"}
    nodes = [
        *(node(name, agents) for name in "abc"),
        node("plain"),
        node("closed", agents, taints=[{"key": "x", "effect": "NoSchedule"}]),
    ]
    pods = template(nodeName="", nodeSelector=agents)
    setup = ACCOUNT, *nodes, workload(DAEMON_SETS, template=pods, updateStrategy={"rollingUpdate": limits})
    rules = identities.one_daemon_per_node, identities.daemons_stay_available, *placement.bindings(placement.nodes_are_selected)
    return Script(rules, setup, actions, [DAEMON_SET], scheduler=CORRECT, kubelets="abc", disturbed=("daemonsets", "pods"))


def daemon_set() -> Script:
    """A DaemonSet runs on three of five nodes. One is closed, an update gets stuck, and one node no longer suits it."""
    closed = patch(NODES, "a", spec={"taints": [{"key": "x", "effect": "NoSchedule"}]})
    actions = closed, new_image(DAEMON_SETS, "unready"), Wait(2), patch(NODES, "b", metadata={"labels": {"agent": None}})
    return _daemons(*actions, maxUnavailable=1)


def daemon_surge() -> Script:
    """A DaemonSet starts each new pod beside the old one, first with an image that is never ready."""
    return _daemons(new_image(DAEMON_SETS, "unready"), new_image(DAEMON_SETS, "app:2"), maxUnavailable=0, maxSurge=1)


SCRIPTS = stateful_set, partition, parallel_update, daemon_set, daemon_surge
