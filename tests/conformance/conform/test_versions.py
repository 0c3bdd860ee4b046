"""Older releases: their flags, their API server, what they lack, and upgrades from them."""

import json
import re

import pytest

from kubeproof.conformance.conform.campaign import ComponentUnderTest, make_operator
from kubeproof.conformance.conform.components import COMPONENTS, VERSION
from kubeproof.conformance.conform.reference import make_reference_command
from kubeproof.conformance.conform.result import check_component
from kubeproof.conformance.operators.harness.faults.faults import list_upgrades
from kubeproof.conformance.operators.harness.inputs import Fault, Operator, Step
from kubeproof.conformance.operators.options import Options
from kubeproof.conformance.operators.plan import read_plan
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.impl.client.requests import JOBS, create, merge
from tests.conformance.conform.reference_runs import patch, run, workload
from tests.conformance.conform.releases import find_manager

cluster = pytest.importorskip("kubeproof.conformance.operators.harness.control_plane.cluster")

MANAGER = COMPONENTS["controller-manager"]


@pytest.fixture
def pretend(tmp_path):
    def make_subject(version):
        program = tmp_path / version
        program.write_text(f"#!/bin/sh\necho Kubernetes v{version}\n")
        program.chmod(0o755)
        return ComponentUnderTest(MANAGER, (str(program),))

    return make_subject


def test_both_versions_of_an_upgrade_get_their_own_names_of_controllers(pretend):
    plan = read_plan(str(MANAGER.find_plans()["node-loss"]))
    operator = make_operator(plan, pretend("1.29.4"), pretend("1.27.1").command)
    assert "--controllers=nodelifecycle" in operator.older
    assert "--controllers=node-lifecycle-controller,taint-eviction-controller" in operator.command
    assert operator.minor == 27


def test_a_release_whose_listeners_may_stay_on_is_invalid(pretend):
    with pytest.raises(InvalidInput, match=r"expected Kubernetes 1\.25 or later, got 1\.24"):
        check_component("replicaset", pretend("1.24.9"), Options(), Limits())


def test_a_plan_with_a_later_feature_is_unknown(pretend):
    result = check_component("device-claims", pretend("1.32.2"), Options(), Limits())
    assert result.verdict is Verdict.UNKNOWN
    assert "resource.k8s.io/v1" in result.message


def test_the_version_is_read_from_an_older_log():
    assert VERSION.search("I0101 00:00:00.0 1 controllermanager.go:178] Version: v1.25.3")[1] == "v1.25.3"


@pytest.mark.parametrize(("minor", "code"), [(31, 200), (32, 422)])
def test_an_older_api_server_lets_a_job_fail_unannounced(minor, code):
    send = cluster.Cluster(Operator((), (), (), nodes=0, minor=minor), cluster.Snapshot(), "").read
    template = {"spec": {"restartPolicy": "Never", "containers": [{"name": "c", "image": "c"}]}}
    send(create(JOBS.path("default"), {"metadata": {"name": "a"}, "spec": {"template": template}}))
    status = {"startTime": "2026-01-01T00:00:00Z", "conditions": [{"type": "Failed", "status": "True"}]}
    assert send(merge(JOBS.path("default", "a") + "/status", {"status": status})).code == code


def test_an_upgrade_follows_a_step_or_a_write_of_the_older_version():
    steps = [{"create": workload("ReplicaSet", "web")}, patch("ReplicaSet", "web", replicas=2)]
    plan = json.dumps({"replaces": "replicaset-controller", "nodes": 1, "steps": steps})
    _, last, _ = run(plan, Fault("upgrade", 2))
    assert [state is None for state in last.states] == [True, True, False]
    faults = list_upgrades(Operator((), (), (Step("create", {}), Step("patch", {}))), [last])
    assert [*map(str, faults[:3])] == ["upgrade 1", "upgrade 2", "upgrade 1 create pods default/web-* #1"]
    _, early, _ = run(plan, faults[2])
    assert [write.replica for write in early.writes if write.key.resource == "pods" and not write.old] == [1, 2]


@pytest.mark.slow
@pytest.mark.parametrize(("version", "verdict"), [("1.34.0", Verdict.VIOLATED), ("1.34.3", Verdict.HOLDS)])
def test_the_upgrade_that_restarts_stateful_sets_is_found(version, verdict):
    older, newer = find_manager("1.32.2"), find_manager(version)
    options = Options(only=re.compile("^upgrade 1$"), upgrade_from=(older,))
    result = check_component("statefulset-lifetime", ComponentUnderTest(MANAGER, (newer,)), options, Limits())
    assert (result.verdict, result.details["version"]) == (verdict, f"v{version}"), result.message


def test_a_plan_whose_webhook_is_skipped_is_unknown(tmp_path):
    webhook = {
        "name": "pods.example.com",
        "clientConfig": {"service": {"namespace": "default", "name": "missing"}},
        "rules": [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]}],
        "sideEffects": "None",
        "admissionReviewVersions": ["v1"],
    }
    head = {"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration", "metadata": {"name": "a"}}
    steps = [{"create": head | {"webhooks": [webhook]}}, {"create": workload("ReplicaSet", "web")}]
    file = tmp_path / "plan.yaml"
    file.write_text(json.dumps({"replaces": "replicaset-controller", "nodes": 1, "steps": steps}))
    subject = ComponentUnderTest(MANAGER, make_reference_command(["replicaset-controller"]), has_own_flags=True)
    result = check_component(str(file), subject, Options(replay="no fault"), Limits())
    assert result.verdict is Verdict.UNKNOWN
    assert 'nothing serves the webhook "pods.example.com"' in result.message


@pytest.mark.parametrize(("flags", "is_overridden"), [((), True), (("--leader-elect-lease-duration=15s",), False)])
def test_the_duration_of_a_lease_is_the_programs_own_only_without_the_flag_of_the_harness(pretend, flags, is_overridden):
    plan = read_plan(str(MANAGER.find_plans()["replicaset"]))
    subject = pretend("1.34.3")
    subject = subject._replace(command=(*subject.command, *flags))
    assert make_operator(plan, subject).overrides_lease is is_overridden
    assert not make_operator(plan, subject._replace(has_own_flags=True)).overrides_lease
