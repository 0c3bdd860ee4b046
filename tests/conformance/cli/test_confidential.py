"""Values that often are passwords stay out of everything that `kubeproof manifests` and `kubeproof schedule` write."""

import json
from pathlib import Path

import pytest
from click.testing import CliRunner

from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.objects.confidential import Concealer, conceal_rejection

LABELS = {"app": "web", "env": "prod", "command": "serve"}
OUTPUT = ["--json", "--report", "out/page.html", "--sarif", "out/a.sarif", "--junit", "out/a.xml"]
MAP = {
    "apiVersion": "v1",
    "kind": "ConfigMap",
    "metadata": {"name": "settings"},
    "data": {"url": "CANARYdata"},
    "binaryData": {"key": "CANARYbinary"},
}


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def build_workload(password="CANARYenv", kind="Deployment"):
    """Return a workload whose rollout never ends on two nodes."""
    container = {
        "name": "web",
        "image": "web",
        "command": ["CANARYcommand"],
        "args": ["--token", "CANARYargs"],
        "env": [{"name": "PASSWORD", "value": password}],
        "livenessProbe": {"httpGet": {"port": 80, "httpHeaders": [{"name": "Authorization", "value": "CANARYheader"}]}},
        "lifecycle": {"preStop": {"exec": {"command": ["CANARYhook"]}}},
    }
    term = {"topologyKey": "kubernetes.io/hostname", "labelSelector": {"matchLabels": LABELS}}
    pod = {
        "containers": [container],
        "initContainers": [{"name": "init", "image": "init", "args": ["CANARYinit"]}],
        "affinity": {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}},
    }
    spec = {"replicas": 2, "selector": {"matchLabels": LABELS}, "template": {"metadata": {"labels": LABELS}, "spec": pod}}
    annotations = {"kubectl.kubernetes.io/last-applied-configuration": json.dumps({"spec": spec})}
    return {"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": "web", "annotations": annotations}, "spec": spec}


def invoke(*arguments):
    """Return the exit code, and all that the command has printed and written."""
    done = CliRunner().invoke(cli, arguments, standalone_mode=False, catch_exceptions=False)
    return done.return_value, done.output + "".join(each.read_text() for each in Path().glob("out/*"))


def explore(objects, *options):
    """Find a violation, and replay its Runs. Returns all output."""
    Path("new.json").write_text(json.dumps(objects))
    code, text = invoke("manifests", "new.json", "--nodes", "2", "--jobs", "1", "--event", "rollout", "--out", "out", *options)
    runs = [str(each) for each in Path().glob("out/*.ndjson")]
    assert (code, invoke("replay", *runs)[0]) == (1, 0), text
    return text


def test_no_output_has_a_value():
    text = explore([build_workload(), MAP], "--always", 'maps=objects("configmaps").size() < 9', *OUTPUT)
    assert "CANARY" not in text
    assert "PASSWORD" in text


def test_a_changed_value_is_still_a_rollout():
    Path("old.json").write_text(json.dumps(build_workload("CANARYold")))
    assert "CANARY" not in explore([build_workload()], "--from", "old.json", *OUTPUT)


@pytest.mark.parametrize(
    ("expression", "kept"),
    [
        ('objects("pods").all(p, p.spec.containers[0].env.all(e, e.value.startsWith("x")))', {"env"}),
        ('objects("pods").all(p, p.spec.containers[0].env.all(e, e.name != "PASSWORD"))', set()),
        ('objects("pods").all(p, p.spec.containers[0].?args.orValue([]).all(a, a != "--token"))', {"args"}),
        ('objects("configmaps").all(m, m.data.url.size() > 10)', {"data"}),
    ],
)
def test_a_run_keeps_what_an_invariant_reads(expression, kept):
    text = explore([build_workload(), MAP], "--always", f"own={expression}", "--no-suggestions")
    assert [*Path().glob("out/*-own-*")]
    assert {name for name in ("env", "args", "command", "header", "data", "binary") if f"CANARY{name}" in text} == kept


def build_job(password):
    job = build_workload(password, "Job") | {"apiVersion": "batch/v1"}
    container = {"name": "a", "image": "a", "env": [{"name": "A", "value": password}]}  # A long message is cut before the value.
    job["spec"] = {"template": {"spec": {"containers": [container], "restartPolicy": "Never"}}}
    return job


def build_pod(password):
    template = build_workload(password)["spec"]["template"]
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "web"}, "spec": template["spec"]}


@pytest.mark.parametrize("build", [build_job, build_pod])
def test_a_rejected_update_quotes_no_value(build):
    Path("old.json").write_text(json.dumps(build("CANARYold")))
    Path("new.json").write_text(json.dumps(build("CANARYnew")))
    code, text = invoke("manifests", "new.json", "--from", "old.json", *OUTPUT)
    assert (code, "CANARY" in text) == (3, False), text


def test_a_rejection_keeps_other_values():
    selector = 'spec.selector: Invalid value: {"matchLabels":{"env":"a"}}: field is immutable'
    message = f'[spec.args[0]: Invalid value: "CANARY": no, {selector}, spec: Invalid value: {{"command":["CANARY"]}}: no]'
    assert conceal_rejection(message) == f"[spec.args[0]: Invalid value: no, {selector}, spec: Invalid value: no]"


@pytest.mark.parametrize("value", [73519, ["CANARY"]])
def test_a_value_of_a_wrong_type_is_not_quoted(value):
    Path("new.json").write_text(json.dumps(build_workload(value)))
    code, text = invoke("manifests", "new.json")
    assert (code, "CANARY" in text or "73519" in text) == (3, False), text


def test_a_value_that_yaml_takes_for_an_alias_is_not_quoted():
    Path("new.yaml").write_text(json.dumps(build_workload("X")).replace('"X"', "*CANARY").replace("{", "---\n{", 1))
    code, text = invoke("manifests", "new.yaml")
    assert (code, "CANARY" in text, "needs quotes" in text) == (3, False, True), text


@pytest.mark.parametrize(
    ("objects", "problem"),
    [
        ([build_workload() | {"spec": {"template": {"spec": {"containers": [{"args": "CANARY"}]}}}}], "expected a list"),
        ([{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "s"}, "data": {"a.b": "CANARY!"}}], "expected base64"),
        ([build_workload(value) | {"apiVersion": "batch/v1", "kind": "Job"} for value in ("CANARY", "CANARY2")], "immutable"),
    ],
)
def test_serve_quotes_no_value_of_a_rejected_manifest(objects, problem):
    pytest.importorskip("uvicorn")
    for job in (each for each in objects if each["kind"] == "Job"):
        job["spec"] = {"template": {"spec": job["spec"]["template"]["spec"] | {"restartPolicy": "Never"}}}
    Path("new.json").write_text("\n".join(map(json.dumps, objects)))
    with pytest.raises(InvalidInput, match=problem) as rejected:
        invoke("serve", "--api-only", "--apply", "new.json", "--", "true")
    assert "CANARY" not in str(rejected.value)


def test_a_rejected_patch_is_not_quoted():
    message = ' "" is invalid: patch: Invalid value: "map[env:[CANARY]]": spec.replicas: expected an integer, found \'x\''
    assert conceal_rejection(message) == message.replace('"map[env:[CANARY]]": ', "")


def test_a_variable_in_the_form_of_compose_is_not_quoted():
    workload = build_workload()
    workload["spec"]["template"]["spec"]["containers"][0]["env"] = ["PASSWORD=CANARY"]
    Path("new.json").write_text(json.dumps(workload))
    code, text = invoke("manifests", "new.json")
    assert (code, "CANARY" in text) == (3, False), text


def test_schedule_writes_no_value():
    node = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "a"}, "status": {"allocatable": {"pods": "1"}}}
    Path("node.json").write_text(json.dumps(node))
    Path("web.json").write_text(json.dumps(build_workload()))
    code, text = invoke("schedule", "--cluster", "node.json", "--pod", "web.json", *OUTPUT)
    assert (code, "CANARY" in text) == (1, False), text


@pytest.mark.parametrize(
    "spec",
    [
        {"command": "run --token CANARY"},
        {"hook": {"args": "--token CANARY"}},
        {"env": {"PASSWORD": "CANARY"}},
        {"envVars": ["PASSWORD=CANARY"]},
        {"extraArgs": {"token": "CANARY"}},
        {"ephemeralContainers": [{"env": [{"name": "PASSWORD", "value": "CANARY"}]}]},
    ],
)
def test_custom_resources_have_other_forms(spec):
    kept = {"podLabels": LABELS, "nodeSelector": LABELS, "stage": {"env": "prod"}}
    concealed = Concealer(lambda _: False).conceal({"kind": "Widget", "spec": spec | kept})["spec"]
    assert "CANARY" not in json.dumps(concealed)
    assert {name: concealed[name] for name in kept} == kept


@pytest.mark.parametrize(("name", "checksum"), [("rollout", "c0ffee12" * 8), ("checksum/secret", "c0ffee12")])
def test_the_checksum_of_a_secret_is_hidden_unless_an_invariant_reads_it(name, checksum):
    annotations = {name: checksum, "team": "payments"}
    shown = Concealer(shows_annotations=True).conceal({"annotations": annotations})
    assert shown == {"annotations": annotations | {name: "<hidden 1>"}}
    assert Concealer(lambda _: True, shows_annotations=True).conceal({"annotations": annotations}) == {"annotations": annotations}
