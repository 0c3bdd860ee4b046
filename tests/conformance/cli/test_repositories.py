"""`kubeproof manifests` and `kubeproof init` on whole repositories, with charts, kustomizations and other files."""

import json
import shutil
import tomllib
from pathlib import Path

import pytest
from click.testing import CliRunner

import kubeproof
from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.commands.configuration import read_project
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import read_manifests
from kubeproof.conformance.systems.kubernetes.inputs.rendering.rendering import Chart, render_chart, render_kustomization
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import find_applications
from tests import commands
from tests.conformance.cli.test_manifests_command import invoke
from tests.conformance.manifests.reading.test_reading import BOTH, BUDGET, WEB

needs_helm = pytest.mark.skipif(not shutil.which("helm"), reason="helm is not on the PATH")
needs_kustomize = pytest.mark.skipif(not shutil.which("kustomize"), reason="kustomize is not on the PATH")
DRAIN = "--event drain --jobs 1 --no-suggestions"
SINGLE = BOTH.replace("replicas: 2", "replicas: 1")
"""Its budget blocks every drain."""
CHART = {
    "charts/web/Chart.yaml": "{apiVersion: v2, name: shop, version: 1.0.0}",
    "charts/web/values.yaml": "replicas: 2",
    "charts/web/values-small.yaml": "replicas: 1",
    "charts/web/templates/web.yaml": BOTH.replace("replicas: 2", "replicas: {{ .Values.replicas }}"),
}
OVERLAYS = {
    "base/kustomization.yaml": "resources: [web.yaml]",
    "base/web.yaml": BOTH,
    "large/kustomization.yaml": "resources: [../base]",
    "small/kustomization.yaml": "{resources: [../base], namePrefix: small-, patches: [{path: one.yaml}]}",
    "small/one.yaml": "{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {replicas: 1}}",
}
OTHERS = {
    "ci/workflow.yml": "{on: push, jobs: {test: {steps: []}}}",
    "ci/broken.yml": "a: [",
    "package.json": '{"name": "shop"}',
    "skaffold.yaml": "{apiVersion: skaffold/v4beta1, kind: Config}",
    "agent.yaml": "{kind: DaemonSet, replicas: 1}",
    "patches/add.yaml": "[{op: add, path: /spec/replicas, value: 3}]",
    "patches/pod.yaml": "{apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {containers: [{name: a}]}}",
    "patches/service.yaml": "{apiVersion: v1, kind: Service, metadata: {name: a}, spec: {type: NodePort}}",
    "patches/one.yaml": OVERLAYS["small/one.yaml"],
}


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def write(files, root="."):
    for name, text in files.items():
        Path(root, name).parent.mkdir(parents=True, exist_ok=True)
        Path(root, name).write_text(text)


def verdicts(line):
    return {each["subject"]: each["verdict"] for each in invoke(line)[1]}


def annotated_places():
    results = json.loads(Path("out.sarif").read_text())["runs"][0]["results"]
    places = [each["locations"][0]["physicalLocation"] for each in results]
    return [(each["artifactLocation"]["uri"], each["region"]["startLine"]) for each in places]


@pytest.mark.long
@needs_helm
@needs_kustomize
def test_each_application_has_its_result_at_a_file_of_the_repository():
    write(CHART | OVERLAYS | OTHERS | {"plain/web.yaml": BOTH, "lost/kustomization.yaml": "resources: [absent.yaml]"})
    assert verdicts(f"manifests . {DRAIN} --sarif out.sarif") == {
        "charts/web": "holds",
        "charts/web --values charts/web/values-small.yaml": "violated",
        "large": "holds",
        "lost": "invalid",
        "small": "violated",
        ".": "holds",
    }
    assert annotated_places() == [("charts/web/templates/web.yaml", 21), ("lost/kustomization.yaml", 1)]
    assert "base/web.yaml:21: also PodDisruptionBudget small-web in small" in Path("out.sarif").read_text()


def test_files_that_are_no_manifests_are_named_and_broken_manifests_are_invalid():
    write(OTHERS | {"deploy/web.yaml": BOTH})
    [result] = kubeproof.manifests(".", events=["drain"])
    assert (result.holds, "files that are no manifests: agent.yaml" in result.not_modelled[-1]) == (True, True)
    for broken in BUDGET + "  a: [", BUDGET.replace("apiVersion: policy/v1\n", ""), OVERLAYS["small/one.yaml"]:
        write({"deploy/more.yaml": broken.replace("name: web", "name: more")})
        with pytest.raises(InvalidInput, match=r"deploy/more\.yaml"):
            kubeproof.manifests(".", events=["drain"])


def test_environments_are_apart_and_share_what_has_no_pods():
    write({"staging/web.yaml": WEB.replace("replicas: 2", "replicas: 1"), "production/web.yaml": WEB, "all/budget.yaml": BUDGET})
    assert verdicts(f"manifests . {DRAIN}") == {"production": "holds", "staging": "violated"}


def test_without_helm_a_chart_is_unknown_and_hides_nothing(monkeypatch):
    write(CHART | {"plain/web.yaml": SINGLE})
    monkeypatch.setenv("PATH", "")
    chart, _, plain = invoke(f"manifests . {DRAIN}")[1]
    assert (chart["verdict"], "install helm" in chart["message"], plain["verdict"]) == ("unknown", True, "violated")


@pytest.mark.long
@needs_helm
def test_a_budget_outside_of_a_chart_is_not_lost():
    write(CHART | {"budget.yaml": BUDGET.replace("name: web", "name: second")})
    assert verdicts(f"manifests . {DRAIN}")["."] == "unknown"
    assert invoke(f"manifests charts/web/Chart.yaml budget.yaml {DRAIN}")[0] == 1


@pytest.mark.long
@needs_helm
def test_a_chart_is_rendered_with_further_values():
    write(CHART)
    chart = Chart("charts/web", ("charts/web/values-small.yaml",))
    for further, replicas in (None, 1), ({"replicas": 5}, 5):
        found = {each.value["kind"]: each for each in read_manifests([render_chart(chart, Limits(), further)], Limits())}
        assert found["Deployment"].value["spec"]["replicas"] == replicas
    [result] = kubeproof.manifests("charts/web", values=[*chart.values], events=["install"])
    assert result.chart == {"folder": "charts/web", "values": [*chart.values]}


@pytest.mark.long
@needs_helm
def test_a_chart_that_is_invalid_by_default_is_told_to_get_values():
    write(CHART | {"charts/web/values.yaml": "replicas: -1"})
    with pytest.raises(InvalidInput, match=r"templates/web\.yaml.*spec\.replicas.*give the values that it needs with --values"):
        kubeproof.manifests("charts/web/Chart.yaml", events=["install"])


def test_a_repository_of_accepted_releases_is_told_what_to_check():
    release = "{apiVersion: helm.toolkit.fluxcd.io/v2, kind: HelmRelease, metadata: {name: web}, spec: {interval: %s}}"
    write({"staging/web.yaml": release % "1m", "production/web.yaml": release % "1h"})
    with pytest.raises(InvalidInput, match=r"got none in production and staging; .*check those"):
        kubeproof.manifests(".", accept=[{"property": "left_out", "reason": "their charts are checked"}])


@pytest.mark.long
@needs_kustomize
def test_each_application_meets_its_own_deployed_version():
    write(OVERLAYS, "old")
    write(
        OVERLAYS | {"large/kustomization.yaml": "{resources: [../base], labels: [{pairs: {a: b}, includeSelectors: true}]}"},
        "new",
    )
    found = verdicts("manifests new --from old --jobs 1 --no-suggestions")
    assert (found["new/large"] != "holds", found["new/small"]) == (True, "holds")


@pytest.mark.parametrize(
    "text",
    [
        "resources: ['https://example.invalid/web.yaml']",
        "bases: ['git@example.invalid:a/b']",
        "patches: [{path: 'https://example.invalid/patch.yaml'}]",
        "configMapGenerator: [{name: a, files: ['a=https://example.invalid/a']}]",
        "transformers: [plugin.yaml]",
    ],
)
def test_nothing_is_downloaded(text, monkeypatch):
    monkeypatch.setenv("PATH", "")
    plugin = "{apiVersion: builtin, kind: PatchTransformer, path: 'https://example.invalid/patch.yaml'}"
    write(OVERLAYS | {"base/kustomization.yaml": text, "base/plugin.yaml": plugin})
    with pytest.raises(InvalidInput, match=r"example\.invalid.*downloads nothing from there; render it yourself"):
        render_kustomization("large", Limits())


@pytest.mark.long
@needs_kustomize
@pytest.mark.parametrize(
    ("text", "advice"),
    [
        ("helmCharts: [{name: web}]", r"run `kustomize build \./large --enable-helm \| kubeproof manifests -`"),
        ("resources: [../small/one.yaml]", r"run `kustomize build \./large --load-restrictor LoadRestrictionsNone \|"),
        (f"resources: [{'a' * 200}.yaml]", r" \.\.\. .*no such file or directory; correct that"),
    ],
    ids=["chart", "outside", "long"],
)
def test_a_kustomization_that_is_not_built_has_its_cause_and_a_way_forward(text, advice):
    write(OVERLAYS | {"base/kustomization.yaml": text})
    with pytest.raises(InvalidInput, match=advice):
        render_kustomization("large", Limits())


def test_values_outside_of_a_chart_belong_to_the_one_that_they_name():
    write(CHART | {"charts/db/Chart.yaml": "name: db", "production/db/values.yaml": "a: 1", "production/web-values.yaml": "a: 1"})
    assert {each.chart for each in find_applications(["."], Limits()) if "production" in each.name} == {
        Chart("charts/db", ("production/db/values.yaml",)),
        Chart("charts/web", ("production/web-values.yaml",)),
    }


def test_what_is_added_after_init_is_discovered():
    write(OTHERS | {"deploy/web/web.yaml": SINGLE})
    CliRunner().invoke(cli, ["init"])
    [entry] = read_project(Path()).manifests
    write(CHART)
    names = [each.name for each in find_applications(entry.files, Limits())]
    assert (names, Path("traces").exists()) == (["charts/web", "charts/web --values charts/web/values-small.yaml", "."], False)


@pytest.mark.parametrize(
    ("source", "place"),
    [("# Source: shop/templates/web.yaml\n", ("charts/web/templates/web.yaml", 18)), ("", ("base/web.yaml", 17))],
)
def test_piped_manifests_are_found_in_the_repository(source, place):
    write(CHART | {"base/web.yaml": BOTH})
    commands.run(
        f"manifests - {DRAIN} --sarif out.sarif".split(), Path.cwd(), stdin=source + SINGLE.replace("---\n", f"---\n{source}")
    )
    assert annotated_places() == [place]


def test_the_output_of_a_dry_run():
    head = "NAME: shop\nLAST DEPLOYED: today\nNAMESPACE: default\nCOMPUTED VALUES:\nkind: DaemonSet\n\nHOOKS:\n"
    write({"out.txt": f"{head}MANIFEST:\n---\n# Source: shop/templates/web.yaml\n{BOTH}\nNOTES:\n1. Visit: a: [\n---\nThanks"})
    found = [(str(each), each.origin.line) for each in read_manifests(["out.txt"], Limits())]
    assert found == [("Deployment web", 11), ("PodDisruptionBudget web", 27)]


def test_init_finds_manifests_in_the_usual_hidden_folders():
    write({".k8s/web.yaml": BOTH, ".cache/web.yaml": BOTH})
    CliRunner().invoke(cli, ["init"], catch_exceptions=False)
    assert tomllib.loads(Path("kubeproof.toml").read_text()) == {"manifests": [{"files": ["."]}]}
    assert [each.files for each in find_applications(["."], Limits())] == [(".k8s/web.yaml",)]
