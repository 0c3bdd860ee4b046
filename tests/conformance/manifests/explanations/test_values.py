"""Suggestions as the values of a chart. The oracle is what a user does: save the values, and run the command again."""

import re
import shutil
import tarfile

import pytest
import yaml

import kubeproof
from kubeproof.conformance.manifests.explanations.placeholders import Guesses, explain_placeholders
from kubeproof.conformance.systems.kubernetes.inputs.helm.values import read_keys
from tests.conformance.manifests.explanations import shops

needs_helm = pytest.mark.skipif(not shutil.which("helm"), reason="helm is not on the PATH")
VALUES = {"web": {"replicas": 1}, "front": {"replicaCount": 1, "pdb": {"create": False, "minAvailable": 1}}}
"""The key that is named after the Deployment has no effect."""
WEB = yaml.safe_dump_all([shops.service(), shops.workload(replicas=77)]).replace("77", "{{ .Values.front.replicaCount }}")
BUDGET = f"""{{{{ if .Values.front.pdb.create }}}}
{yaml.safe_dump(shops.budget("limit", selector=shops.selector()))}
  minAvailable: {{{{ .Values.front.pdb.minAvailable }}}}
{{{{ end }}}}"""
OPTIONS = {"events": ["upgrade"], "nodes": 3, "single_replicas": True}


def write_chart(folder, *templates):
    (folder / "templates").mkdir(parents=True)
    (folder / "Chart.yaml").write_text("{apiVersion: v2, name: shop, version: 1.0.0}")
    (folder / "values.yaml").write_text(yaml.safe_dump(VALUES))
    for number, text in enumerate(templates):
        (folder / "templates" / f"{number}.yaml").write_text(text)
    return folder


@pytest.mark.long
@needs_helm
def test_the_printed_values_fix_the_violation(tmp_path):
    chart = write_chart(tmp_path / "shop", WEB, BUDGET)
    text = shops.kubeproof("manifests", chart, "--event", "upgrade", "--nodes", 3, "--single-replicas", "--jobs", 1)[1]
    values = re.split(r"# merge into the values at \S*shop/values.yaml:\d+\n", text)[1]
    assert yaml.safe_load(values)["front"]["replicaCount"] == 2
    (tmp_path / "fix.yaml").write_text(values)
    [result] = kubeproof.manifests(chart, values=[str(tmp_path / "fix.yaml")], **OPTIONS)
    assert result.holds


@pytest.mark.long
@needs_helm
@pytest.mark.parametrize(("option", "has_values"), [("", True), ("--set front.pdb.create=false", False)])
def test_a_command_gets_values_only_if_they_take_effect(option, has_values, tmp_path):
    command = f"helm template release {write_chart(tmp_path / 'shop', WEB, BUDGET)} {option}"
    [result] = kubeproof.manifests(command=command, **OPTIONS)
    first = result.suggestions[0]
    assert (bool(first["patch"]), bool(first["values"])) == (True, has_values)


def name_by_release(*objects):
    return yaml.safe_dump_all(objects).replace("app: web", "app: '{{ .Release.Name }}'")


@pytest.mark.long
@needs_helm
def test_suggested_values_hold_under_the_real_name_of_the_release(tmp_path):
    template = name_by_release(shops.service(), shops.workload(topologySpreadConstraints="SPREAD"))
    chart = write_chart(tmp_path / "shop", template.replace("SPREAD", "{{ toJson .Values.topologySpreadConstraints }}"))
    options = {"events": ["node_loss"], "nodes": 3, "scores": "any"}
    [result] = kubeproof.manifests(chart, **options)
    assert "release-name" not in result.suggestions[0]["values"]
    (tmp_path / "fix.yaml").write_text(result.suggestions[0]["values"])
    [result] = kubeproof.manifests(command=f"helm template edge {chart} --values {tmp_path / 'fix.yaml'}", **options)
    assert result.holds


@pytest.mark.long
@needs_helm
@pytest.mark.parametrize(("name", "label"), [(None, "<release>"), ("edge", "edge")])
def test_a_patch_has_a_placeholder_for_a_guessed_release(name, label, tmp_path):
    chart = write_chart(tmp_path / "shop", name_by_release(*shops.UNPROTECTED))
    source = {"command": f"helm template {name} {chart}"} if name else {}
    [result] = kubeproof.manifests(*([] if name else [chart]), **source, events=["upgrade"], nodes=3)
    patch = result.suggestions[0]["patch"]
    budget = next(value for value in yaml.safe_load_all(patch) if value["kind"] == "PodDisruptionBudget")
    assert budget["spec"]["selector"] == shops.selector(label)
    assert ("# replace <release> by the name of your release" in patch) == (name is None)


def test_only_a_guessed_namespace_becomes_a_placeholder():
    def make_webhook(namespace):
        expressions = [{"key": "kubernetes.io/metadata.name", "values": [namespace]}, {"key": "tier", "values": ["default"]}]
        return {"service": {"name": "default", "namespace": namespace}, "namespaceSelector": {"matchExpressions": expressions}}

    assert Guesses(namespace=True).mask(make_webhook("default")) == make_webhook("<namespace>")
    assert Guesses(name=True).mask(make_webhook("default")) == make_webhook("default")
    [comment] = explain_placeholders(make_webhook("<namespace>"))
    assert comment.endswith("of your release, or by `default` where the chart itself names that")


def test_a_patch_of_rendered_objects_warns_of_the_name_that_helm_has_chosen():
    [comment] = explain_placeholders({"matchLabels": {"app.kubernetes.io/instance": "release-name"}})
    assert comment.startswith("`release-name` is Helm's placeholder")
    assert [*explain_placeholders({"matchLabels": {"release-name": "edge"}})] == []


def test_the_key_of_a_label_gets_no_placeholder():
    def make_term(release):
        return {"matchLabelKeys": ["release-name"], "matchExpressions": [{"key": "a.io/release-name", "values": [release]}]}

    assert Guesses(name=True).mask(make_term("release-name")) == make_term("<release>")


def test_a_rendered_file_with_a_real_name_is_not_called_a_guess(tmp_path):
    objects = [shops.workload(affinity=shops.alone_on_node("release-name"))]
    (tmp_path / "edge.yaml").write_text("# Source: shop/templates/web.yaml\n" + yaml.safe_dump_all(objects))
    code, text = shops.kubeproof("manifests", tmp_path / "edge.yaml", "--event", "install", "--jobs", 1)
    assert (code, "is a guess" in text) == (0, False)
    assert "matches no pod, since it has Helm's placeholder" in text


def test_the_keys_of_a_packed_subchart_are_under_its_alias(tmp_path):
    inner = write_chart(tmp_path / "inner", "{{ .Values.only.mentioned }}")
    chart = tmp_path / "outer"
    (chart / "charts").mkdir(parents=True)
    (chart / "Chart.yaml").write_text("{name: outer, dependencies: [{name: shop, alias: store}]}")
    with tarfile.open(chart / "charts" / "shop-1.0.0.tgz", "w:gz") as archive:
        archive.add(inner, "shop")
    keys = read_keys(chart)
    assert (keys["store", "front", "replicaCount"], keys["store", "only", "mentioned"]) == (1, None)
