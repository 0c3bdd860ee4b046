"""Pods that need a feature of the kubelet go to nodes that declare it."""

from typing import Any

import pytest

from kubeproof.impl.scheduler.framework import PodInfo, Snapshot, schedule
from kubeproof.impl.scheduler.plugins import DEFAULT_PROFILE

RESTARTS = {"restartPolicyRules": [{"action": "RestartAllContainers", "exitCodes": {"operator": "In", "values": [1]}}]}


@pytest.mark.parametrize(
    ("spec", "nodes"),
    [
        ({}, {"old", "new"}),
        ({"hostNetwork": True}, {"old", "new"}),
        ({"hostNetwork": True, "hostUsers": False}, {"new"}),
        ({"initContainers": [{"name": "i", **RESTARTS}]}, set()),
    ],
)
def test_features(spec: dict[str, Any], nodes: set[str]) -> None:
    features = {"old": [], "new": ["UserNamespacesHostNetworkSupport"]}
    snapshot = Snapshot.of_lists(
        {
            "nodes": [
                {"metadata": {"name": name}, "status": {"allocatable": {"pods": "9"}, "declaredFeatures": declared}}
                for name, declared in features.items()
            ]
        }
    )
    pod = PodInfo({"metadata": {"name": "p", "namespace": "n"}, "spec": {"containers": [{"name": "c"}], **spec}})
    assert {node.name for node in schedule(DEFAULT_PROFILE, pod, snapshot).feasible} == nodes
