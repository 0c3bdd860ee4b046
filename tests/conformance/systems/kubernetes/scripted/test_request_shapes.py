"""The reference sends the requests that the release sends, as released_requests.tsv lists them."""

import json
from collections.abc import Iterable
from dataclasses import replace
from pathlib import Path

import pytest

from kubeproof.conformance.systems.kubernetes.rules.autoscalers import WEB
from kubeproof.conformance.systems.kubernetes.scripted.objects import new_image, node, pod, workload
from kubeproof.conformance.systems.kubernetes.scripted.script import (
    Converge,
    Delay,
    Script,
    Wait,
    create,
    delete,
    patch,
    together,
)
from kubeproof.conformance.systems.kubernetes.scripted.scripts import SCRIPTS
from kubeproof.impl.client.controller import Controller
from kubeproof.impl.client.requests import (
    CONFIG_MAPS,
    DAEMON_SETS,
    DEPLOYMENTS,
    ENDPOINT_SLICES,
    ENDPOINTS,
    JOBS,
    PODS,
    REPLICATION_CONTROLLERS,
    SECRETS,
    SERVICE_ACCOUNTS,
    SERVICES,
    STATEFUL_SETS,
)
from kubeproof.impl.cloud import cloud_controllers
from kubeproof.impl.controllers import all_controllers
from kubeproof.impl.controllers.bugs import AS_RELEASED
from kubeproof.impl.controllers.endpoint_slice import NAME
from kubeproof.impl.controllers.fixes import Fixes
from kubeproof.impl.controllers.slices import MANAGED_BY, SERVICE_NAME
from kubeproof.impl.controllers.taint_eviction import taint_eviction
from kubeproof.impl.release import SUPPORTED
from tests.conformance.systems.kubernetes.scripted.request_shapes import Shape, read_audit_log, read_table, run_scripts
from tests.recorded import TESTDATA

RECORDINGS = TESTDATA / "kubernetes"
ROWS = read_table()
SENDERS = {row.shape.sender for row in ROWS}
OF_REFERENCE = {row.shape for row in ROWS if row.sent_by != "release"}
AUDITED = {row.shape.as_audited() for row in ROWS if row.sent_by != "reference"}
DRIVERS = {"addon-manager", "disk.kubeproof.io", "external-attacher", "external-resizer", "node-driver-registrar"}
"""They stand for a CSI driver and its installation, which are no part of Kubernetes."""


def rare_requests() -> Script:
    """Cause the requests that no shipped script causes."""

    def subsets(*addresses: str) -> list[object]:
        return [{"addresses": [{"ip": address} for address in addresses], "ports": [{"port": 80}]}]

    selecting = {"selector": {"app": "web"}, "ports": [{"port": 80}]}
    token = {"annotations": {"kubernetes.io/service-account.name": "bot"}}
    target = {"type": "DisruptionTarget", "status": "True", "lastTransitionTime": "2026-01-01T00:00:00Z"}
    actions = [
        create(SERVICES, "manual", spec={"ports": [{"port": 80}]}),
        create(ENDPOINTS, "manual", subsets=subsets("10.1.0.1")),
        patch(ENDPOINTS, "manual", subsets=subsets("10.1.0.1", "10.1.0.2")),
        delete(SERVICES, "manual"),
        create(SERVICES, "web", spec=selecting),
        together(delete(SERVICES, "web"), create(SERVICES, "web", spec=selecting)),
        create(ENDPOINT_SLICES, "surplus", metadata={"labels": {SERVICE_NAME: "web", MANAGED_BY: NAME}}, addressType="IPv6"),
        patch(CONFIG_MAPS, "kube-root-ca.crt", data={"ca.crt": "wrong"}),
        create(SERVICE_ACCOUNTS, "bot", secrets=[{"name": "token"}]),
        create(SECRETS, "token", metadata=token, type="kubernetes.io/service-account-token"),
        delete(SECRETS, "token"),
        pod("spared"),
        patch(PODS, "spared", status={"conditions": [target]}),
        Wait(121),
        node("a", {"failure-domain.beta.kubernetes.io/zone": "one"}),
    ]
    return Script((), [], actions, all_controllers(), cloud_controllers)


def adoptions() -> Script:
    """Each workload orphans what it owns, and its successor adopts that. Those with revisions are rolled back."""
    template = {
        "metadata": {"labels": WEB},
        "spec": {"containers": [{"name": "main", "image": "app:1"}], "restartPolicy": "Never"},
    }
    other = {"containers": [{"name": "main", "image": "app:4"}], "nodeName": "a"}
    creations = {resource: workload(resource) for resource in (DEPLOYMENTS, DAEMON_SETS)}
    creations[STATEFUL_SETS] = workload(STATEFUL_SETS, podManagementPolicy="Parallel")
    creations[REPLICATION_CONTROLLERS] = workload(REPLICATION_CONTROLLERS, selector=WEB)
    creations[JOBS] = create(JOBS, "web", spec={"manualSelector": True, "selector": {"matchLabels": WEB}, "template": template})
    actions = []
    for resource, creation in creations.items():
        actions += [creation, Wait(2), delete(resource, "web", propagationPolicy="Orphan"), Wait(2), creation, Wait(2)]
        if resource == DEPLOYMENTS:
            actions.append(patch(resource, "web", metadata={"annotations": {"deprecated.deployment.rollback.to": "0"}}))
        if resource == STATEFUL_SETS:
            actions.append(patch(PODS, "web-0", metadata={"labels": {"statefulset.kubernetes.io/pod-name": None}}))
        if resource in (STATEFUL_SETS, DAEMON_SETS):
            actions += [Delay(["controllerrevisions"]), new_image(resource, "app:2"), Converge(1)]
            actions += [new_image(resource, "app:3"), new_image(resource, "app:2")]
        if resource == DAEMON_SETS:
            # It adopts a duplicate of its revision while its pod is outdated.
            spec = {"updateStrategy": {"type": "OnDelete"}, "template": {"metadata": {"labels": WEB}, "spec": other}}
            actions += [patch(resource, "web", spec=spec), workload(resource, "twin", **spec), Wait(2)]
            actions += [delete(resource, "twin", propagationPolicy="Orphan"), Wait(2)]
        actions += [delete(resource, "web", propagationPolicy="Background"), Wait(2)]
    return Script((), [node("a")], actions, all_controllers())


def describe(shapes: Iterable[Shape]) -> list[str]:
    return sorted(" ".join(shape) for shape in shapes)


@pytest.fixture(scope="module")
def sent() -> set[Shape]:
    """Walks and churns are long, and send nothing else."""
    scripts = [make() for name, make in SCRIPTS.items() if "walk" not in name and "churn" not in name]
    return {shape for shape in run_scripts([*scripts, rare_requests(), adoptions()]) if shape.sender not in DRIVERS}


def test_the_reference_sends_no_other_requests_than_the_release(sent: set[Shape]) -> None:
    assert describe(sent - OF_REFERENCE) == []


def test_the_reference_sends_all_requests_of_the_release(sent: set[Shape]) -> None:
    assert describe(OF_REFERENCE - sent) == []


def test_the_latest_release_adds_the_requests_of_its_rows() -> None:
    latest = SUPPORTED[-1]
    added = {row.shape for row in read_table(latest) if row not in ROWS}
    assert added
    assert run_scripts([SCRIPTS["silent-nodes"]()._replace(release=latest)]) - OF_REFERENCE == added


def test_each_row_has_a_version_and_a_source() -> None:
    assert [row for row in ROWS if row.sent_by not in ("both", "release", "reference") or not row.source.startswith("1.3")] == []


@pytest.mark.parametrize(
    ("controller", "difference"),
    [
        (taint_eviction(AS_RELEASED), []),
        (taint_eviction(AS_RELEASED, Fixes(deletes_with_uid=True)), ["node-controller delete pods - uid"]),
        (taint_eviction(replace(AS_RELEASED, evicted_pods_forgotten=True)), ["node-controller delete pods - grace=0"]),
    ],
)
def test_a_planted_difference_is_found(controller: Controller, difference: list[str]) -> None:
    script = SCRIPTS["taints"]()._replace(controllers=[controller])
    assert describe(run_scripts([script]) - OF_REFERENCE) == difference


def test_the_shapes_of_an_audit_log(tmp_path: Path) -> None:
    agent = "kube-controller-manager/v1.34.3 (linux/amd64) kubernetes/df11db1/system:serviceaccount:kube-system:node-controller"
    deletion = {"userAgent": agent, "verb": "delete", "objectRef": {"resource": "pods", "name": "web-0"}}
    events = [
        deletion,
        deletion | {"requestObject": {}},
        deletion | {"requestObject": {"preconditions": {"uid": "1"}, "gracePeriodSeconds": 0}},
        deletion | {"requestObject": {}, "userAgent": "kubectl/v1.34.3"},
    ]
    (tmp_path / "audit.log").write_text("".join(json.dumps(event) + "\n" for event in events))
    shapes = read_audit_log(tmp_path / "audit.log")
    assert describe(shapes) == ["node-controller delete pods - -", "node-controller delete pods - uid grace=0"]
    assert describe(shapes - AUDITED) == ["node-controller delete pods - uid grace=0"]


@pytest.mark.parametrize("recording", ["baseline", "admission", "kcm_kill", "node_dead"])
def test_the_table_has_the_requests_of_real_audit_logs(recording: str) -> None:
    shapes = {shape for path in (RECORDINGS / recording).glob("audit-*") for shape in read_audit_log(path)}
    compared = {shape for shape in shapes if shape.sender in SENDERS}
    assert len(compared) > 5
    assert describe(compared - AUDITED) == []
