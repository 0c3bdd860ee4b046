"""Node: what the cloud knows about the instance of a node is written to the node (k8s.io/cloud-provider, controllers/node).

A new node has a taint until this has been done. Addresses are compared again from time to time.
"""

import re
from functools import partial

from kubeproof.impl.client.controller import Controller, Failed, Next, Watched, no_keys, sent
from kubeproof.impl.client.requests import NODES, Object, replace
from kubeproof.impl.client.view import Key, View
from kubeproof.impl.cloud.addresses import select_addresses, write_addresses
from kubeproof.impl.cloud.calls import InstanceMetadata
from kubeproof.impl.cloud.cloud import Cloud
from kubeproof.impl.cloud.resources import Instance
from kubeproof.impl.cloud.steps import CloudStep, CloudWork, called, in_cloud
from kubeproof.impl.cloud.taints import UNINITIALIZED, has_taint
from kubeproof.impl.controllers.node_taints import patch_labels

NAME = "cloud-node-controller"
PASS = Key("", "")
"""The key of the step that compares all addresses."""
LABELS = {
    "beta.kubernetes.io/instance-type": "node.kubernetes.io/instance-type",
    "failure-domain.beta.kubernetes.io/zone": "topology.kubernetes.io/zone",
    "failure-domain.beta.kubernetes.io/region": "topology.kubernetes.io/region",
}
"""Old and new names. The old one decides when they differ."""
RESERVED = re.compile(r"(^|\.)(kubernetes|k8s)\.io/")
"""Labels that a cloud may not choose."""


def reconcile(view: View, _memory: None, key: Key, _now: float) -> CloudWork:
    """Initialize a new node; keep the labels of others in step."""
    node = view.get(NODES, key)
    if node is None:
        return
    if has_taint(node, UNINITIALIZED):
        instance = yield from called(InstanceMetadata(key.name, node["spec"].get("providerID", "")))
        if instance is None:
            raise Failed(f"the cloud has no instance for the node {key.name}")
        if not (instance.provider_id or node["spec"].get("providerID")):
            raise Failed(f"the cloud has no provider ID for the node {key.name}")
        select_addresses(node, instance.list_addresses())  # The taint stays if the instance lacks a provided address.
        new = yield from sent(replace(NODES.path(*key), initialized(node, instance)))
        yield from write_addresses(new, instance)
        return
    labels = node["metadata"].get("labels") or {}
    changed = {new: labels[old] for old, new in LABELS.items() if old in labels and labels.get(new) != labels[old]}
    if changed:
        yield from patch_labels(key.name, changed)


def initialized(node: Object, instance: Instance) -> Object:
    """The node with what the cloud knows. Only the labels for type and place overwrite others."""
    place = dict(zip(LABELS, (instance.type, instance.zone, instance.region), strict=True))
    known = {name: value for old, value in place.items() if value for name in (old, LABELS[old])}
    additional = {name: value for name, value in instance.labels if not RESERVED.search(name)}
    metadata = node["metadata"] | {"labels": additional | (node["metadata"].get("labels") or {}) | known}
    taints = [each for each in node["spec"]["taints"] if each["key"] != UNINITIALIZED]
    return node | {"metadata": metadata, "spec": {"providerID": instance.provider_id} | node["spec"] | {"taints": taints}}


def compare_addresses(period: float, view: View, _memory: None, _key: Key, _now: float) -> CloudStep:
    """Correct the addresses of all initialized nodes. What fails is tried again in the next pass."""
    for node in view.all(NODES):
        if not has_taint(node, UNINITIALIZED):
            try:
                instance = yield from called(InstanceMetadata(node["metadata"]["name"], node["spec"].get("providerID", "")))
                if instance:
                    yield from write_addresses(node, instance)
            except Failed:
                continue
    return Next(after_s=period)


def controllers(cloud: Cloud, period: float) -> tuple[Controller, ...]:
    """The controller, with the time between comparisons of addresses."""
    addresses = in_cloud(cloud, partial(compare_addresses, period))
    return (
        Controller(NAME, (Watched(NODES),), in_cloud(cloud, reconcile)),
        Controller(NAME, (Watched(NODES, no_keys),), addresses, (PASS,)),
    )
