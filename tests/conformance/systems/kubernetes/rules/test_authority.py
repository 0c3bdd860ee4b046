"""The rule about the fields that a component may write."""

import pytest

from kubeproof.conformance.systems.kubernetes.rules import authority
from kubeproof.conformance.systems.kubernetes.rules.checker import Checker
from kubeproof.impl.apiserver.messages import Request
from tests.conformance.systems.kubernetes.rules.clusters import Cluster, changed, make

READY = {"type": "Ready", "status": "True"}
PREEMPTED = {"type": "DisruptionTarget", "status": "True"}
POD = make("Pod", "web", spec={"nodeName": "a"}, status={"phase": "Running", "hostIPs": [{"ip": "a"}], "conditions": [READY]})


def write(actor, method, status, *others):
    cluster = Cluster(authority)
    cluster.checker = Checker([authority.only_own_fields_are_written])
    cluster.put(POD, *others)
    violations = cluster.write(actor, POD, changed(POD, status=status), request=Request(method, ""))
    return "".join(violations.values()).partition("got changes of ")[2]


@pytest.mark.parametrize(
    ("actor", "method", "status", "foreign"),
    [
        ("kube-scheduler", "PATCH", {"conditions": [PREEMPTED, READY]}, ""),
        ("kube-scheduler", "PATCH", {"conditions": [PREEMPTED], "phase": "Pending"}, "status.phase, status.conditions.Ready"),
        ("replicaset-controller", "PATCH", {"conditions": [PREEMPTED, READY]}, "status.conditions.DisruptionTarget"),
        ("node-controller", "PUT", {"hostIPs": None}, ""),
        ("node-controller", "PATCH", {"hostIPs": None}, "status.hostIPs"),
        ("node-controller", "PUT", {"phase": "Failed"}, "status.phase"),
    ],
)
def test_the_foreign_fields_of_a_write_are_named(actor, method, status, foreign):
    assert write(actor, method, status) == foreign


def test_a_webhook_may_have_made_the_change():
    assert not write("kube-scheduler", "PATCH", {"phase": "Pending"}, make("MutatingWebhookConfiguration", "hook"))


@pytest.mark.parametrize("is_requested", [True, False])
def test_only_a_requested_rollback_may_replace_the_template_and_the_annotations(is_requested):
    old, new = (make("Deployment", "web", spec={"template": {"spec": {"hostname": name}}}) for name in "ab")
    old["metadata"]["annotations"] = {"example.com/team": "a"} | ({authority.ROLLBACK: "0"} if is_requested else {})
    cluster = Cluster(authority)
    cluster.checker = Checker([authority.only_own_fields_are_written, authority.foreign_entries_stay])
    cluster.put(old)
    violations = cluster.write("deployment-controller", old, new, request=Request("PUT", ""))
    assert len(violations) == (0 if is_requested else 2)
