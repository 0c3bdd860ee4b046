"""One plan of each kind on the released components, if they are on the PATH."""

import json
import shlex
import shutil
from xml.etree import ElementTree

import pytest
from click.testing import CliRunner

from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.operators import campaign
from kubeproof.conformance.operators.harness.inputs import EVENTS
from tests.blocks import read_block
from tests.conformance.conform.releases import find_manager

pytestmark = [pytest.mark.long, pytest.mark.xdist_group("processes")]


WITHOUT_RACES = f"^(?!fail-read|next-step|touch|.*batch|lease-|{'|'.join(EVENTS)})"


def conform(component, *arguments):
    if not shutil.which(f"kube-{component}"):
        pytest.skip(f"no kube-{component}: install kubernetes-server from conda-forge")
    done = CliRunner().invoke(cli, ["conform", component, "--json", *arguments], standalone_mode=False, catch_exceptions=False)
    assert done.stdout, done.stderr
    return json.loads(done.stdout)


@pytest.fixture
def one_run_without_faults(monkeypatch):
    """Further ones would only confirm the points of faults."""
    monkeypatch.setattr(campaign, "FAULT_FREE_RUNS", 1)


@pytest.mark.slow
@pytest.mark.parametrize(("component", "plan"), [("controller-manager", "quota"), ("scheduler", "binding")])
def test_a_release_holds_apart_from_its_hazards(component, plan, tmp_path):
    result = conform(
        component,
        plan,
        "--only",
        WITHOUT_RACES,
        "--junit",
        str(tmp_path / "junit.xml"),
        "--report",
        str(tmp_path / "report.html"),
    )
    assert result["verdict"] == "holds", result["message"]
    assert result["version"].startswith("v1.")
    assert sum(row["tests"] for row in result["table"]) == result["tests"] > 20

    hazard = result["hazards"][0]
    assert hazard["id"] not in result["properties"]
    assert hazard["id"] in ElementTree.parse(tmp_path / "junit.xml").findtext("testcase/system-out")
    assert hazard["id"] in (tmp_path / "report.html").read_text()

    replayed = conform(*shlex.split(hazard["replay"])[2:])
    assert replayed["properties"][hazard["id"]] == "violated"


@pytest.mark.slow
@pytest.mark.parametrize(("component", "plan"), [("controller-manager", "replicaset"), ("scheduler", "binding")])
def test_a_release_withstands_everyday_events(component, plan):
    result = conform(component, plan, "--only", f"^({'|'.join(EVENTS)})")
    assert (result["verdict"], "unavailable" in result["coverage"]) == ("holds", True), result["message"]


@pytest.mark.slow
@pytest.mark.parametrize(("component", "plan"), [("controller-manager", "replicaset"), ("scheduler", "binding")])
def test_a_standby_of_a_release_takes_over(component, plan):
    result = conform(component, plan, "--only", "^(standby|handover 1|lease-lost)")
    assert (result["verdict"], result["standby_tests"]) == ("holds", 4), result["message"]
    assert (result["properties"]["one_leader"], result["properties"]["standby_takes_over"]) == ("holds", "holds")


@pytest.mark.usefixtures("one_run_without_faults")
def test_the_example_of_the_manual_finds_the_deleted_claim():
    arguments = read_block("docs/conform-components.md", "--forbid").removeprefix("kubeproof conform ")
    narrowed = [f"{word} 1.*statefulsets" if word == "^freeze" else word for word in shlex.split(arguments)]
    result = conform(*narrowed)
    assert (result["verdict"], result["properties"]["claims_are_kept"]) == ("violated", "violated")
    assert any(group.get("is_hazard") for group in result["groups"])


@pytest.mark.slow
def test_a_crash_in_a_step_is_a_violation(tmp_path):
    """1.34.0 panics at a policy about a schema with `additionalProperties: true` (kubernetes#135155)."""
    program = find_manager("1.34.0")
    schema = {"type": "object", "properties": {"spec": {"type": "object", "additionalProperties": True}}}
    version = {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": schema}}
    definition = {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": "maps.example.com"},
        "spec": {"group": "example.com", "scope": "Cluster", "names": {"kind": "Map", "plural": "maps"}, "versions": [version]},
    }
    rule = {"apiGroups": ["example.com"], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["maps"]}
    policy = {
        "apiVersion": "admissionregistration.k8s.io/v1",
        "kind": "ValidatingAdmissionPolicy",
        "metadata": {"name": "maps"},
        "spec": {"matchConstraints": {"resourceRules": [rule]}, "validations": [{"expression": "has(object.spec)"}]},
    }
    plan = {"replaces": ["validatingadmissionpolicy-status-controller"], "setup": [definition], "steps": [{"create": policy}]}
    (tmp_path / "plan.yaml").write_text(json.dumps(plan))
    result = conform("controller-manager", str(tmp_path / "plan.yaml"), "--only", "^down", "--jobs", "1", "--", program)
    assert (result["verdict"], result["property"]) == ("violated", "no_exit")


def test_a_step_can_race_with_a_request_of_a_component():
    result = conform("controller-manager", "released-dependent", "--only", "^next-step 1 delete")
    assert (result["verdict"], result["coverage"]) == ("holds", {"next-step": 1}), result["message"]


@pytest.mark.parametrize(
    ("component", "plan", "checked"),
    [
        ("controller-manager", "scripted-replica-set", "replicas_are_reached"),
        pytest.param("controller-manager", "autoscaler", "load_is_shared", marks=pytest.mark.slow),
        pytest.param("controller-manager", "device-claims", "unused_devices_are_released", marks=pytest.mark.slow),
        pytest.param("controller-manager", "scripted-revision-collision", "writes_are_explained", marks=pytest.mark.slow),
        pytest.param("scheduler", "scripted-nomination", "pods_that_fit_are_bound", marks=pytest.mark.slow),
        pytest.param("scheduler", "scripted-queued-pods", "filters", marks=pytest.mark.slow),
        ("scheduler", "devices", "pods_with_free_devices_are_bound"),
    ],
)
@pytest.mark.usefixtures("one_run_without_faults")
def test_a_release_keeps_what_a_plan_is_about(component, plan, checked):
    result = conform(component, plan, "--replay", "no fault")
    assert (result["verdict"], result["properties"][checked]) == ("holds", "holds"), result["message"]
