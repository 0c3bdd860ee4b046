"""Node lifecycle: nodes whose instance is gone are deleted (k8s.io/cloud-provider, controllers/nodelifecycle).

The cloud is asked only about nodes that are not ready. When it fails to answer, nothing happens.
"""

from functools import partial

from kubeproof.impl.client.conditions import has_condition
from kubeproof.impl.client.controller import Controller, Failed, Next, Watched, no_keys, sent
from kubeproof.impl.client.requests import NODES, Object, delete, delete_by_name
from kubeproof.impl.client.view import Key, View
from kubeproof.impl.cloud.bugs import NO_BUGS, Bugs
from kubeproof.impl.cloud.calls import InstanceExists, InstanceShutdown
from kubeproof.impl.cloud.cloud import Cloud
from kubeproof.impl.cloud.nodes import NAME
from kubeproof.impl.cloud.steps import CloudStep, CloudWork, called, in_cloud
from kubeproof.impl.cloud.taints import SHUTDOWN_TAINT, UNINITIALIZED, has_taint, is_shutdown, with_shutdown, without_shutdown
from kubeproof.impl.controllers.node_taints import patch_taints

PASS = Key("", "")


def monitor(period: float, bugs: Bugs, view: View, _memory: None, _key: Key, _now: float) -> CloudStep:
    """Look at all nodes. What fails is tried again in the next pass."""
    for node in view.all(NODES):
        try:
            yield from _check(node, bugs)
        except Failed:
            continue
    return Next(after_s=period)


def _check(node: Object, bugs: Bugs) -> CloudWork:
    taints = node["spec"].get("taints") or ()
    if has_condition(node, "Ready"):
        if any(map(is_shutdown, taints)):
            yield from patch_taints(node["metadata"]["name"], without_shutdown)
        return
    name, provider_id = node["metadata"]["name"], node["spec"].get("providerID", "")
    instance = yield from called(InstanceExists(name, provider_id))
    if instance is None or (bugs.stopped_instances_missing and instance.is_shut_down):
        if not has_taint(node, UNINITIALIZED) or bugs.new_instances_missing:
            path = NODES.path("", name)
            yield from sent(delete_by_name(path) if bugs.nodes_deleted_by_name else delete(path, node["metadata"]["uid"]))
    elif SHUTDOWN_TAINT not in taints:
        shown = yield from called(InstanceShutdown(name, provider_id))
        if shown and shown.is_shut_down:
            yield from patch_taints(name, with_shutdown)


def controller(cloud: Cloud, period: float, bugs: Bugs = NO_BUGS) -> Controller:
    """The controller, with the time between its passes."""
    return Controller(NAME, (Watched(NODES, no_keys),), in_cloud(cloud, partial(monitor, period, bugs)), (PASS,))
