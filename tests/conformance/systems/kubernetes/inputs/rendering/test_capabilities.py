"""What a chart sees of its cluster. The oracle is the real Helm on a real kube-apiserver."""

import json
import subprocess
import tarfile
from contextlib import ExitStack
from pathlib import Path

import pytest

from kubeproof.conformance.manifests.applications.discovery import discover
from kubeproof.conformance.manifests.settings import Settings
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.inputs.helm.charts import ChartStore
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import read_manifests
from tests.conformance.cli.test_chart_values import BUDGET, check, write_chart
from tests.conformance.cli.test_repositories import needs_helm
from tests.timing import TIMEOUT_S

pytestmark = [needs_helm, pytest.mark.long]

OLD = '"policy/v1beta1"'
QUESTIONS = {
    "plain": f"{{{{ .Capabilities.APIVersions.Has {OLD} }}}}",
    "piped": f"{{{{ {OLD} | $.Capabilities.APIVersions.Has }}}}",
    "listed": f"{{{{ has {OLD} .Capabilities.APIVersions }}}}",
    "variable": f"{{{{ $all := .Capabilities.APIVersions }}}}{{{{ $all.Has {OLD} }}}}",
    "within": f"{{{{ with .Capabilities }}}}{{{{ .APIVersions.Has {OLD} }}}}{{{{ end }}}}",
    "nested": f"{{{{ (index (list .) 0).Capabilities.APIVersions.Has {OLD} }}}}",
    "handed": f'{{{{ with dict "APIVersions" .Capabilities.APIVersions }}}}{{{{ .APIVersions.Has {OLD} }}}}{{{{ end }}}}',
    "value": "{{ tpl .Values.question . }}",
    "packed": '{{ include "packed" . }}',
}
OTHERS = {
    "all": '{{ join " " (sortAlpha .Capabilities.APIVersions) }}',
    "version": "{{ .Capabilities.KubeVersion }} {{ .Capabilities.KubeVersion.GitVersion }}",
    "namesake": "{{ .Values.APIVersions }} {{ .Capabilities.KubeVersion.Minor }}",
}
DEFINITION = {
    "apiVersion": "apiextensions.k8s.io/v1",
    "kind": "CustomResourceDefinition",
    "metadata": {"name": "gates.a.example"},
    "spec": {
        "group": "a.example",
        "scope": "Cluster",
        "names": {"plural": "gates", "kind": "Gate"},
        "versions": [
            {"name": name, "served": name == "v1", "storage": name == "v1", "schema": {"openAPIV3Schema": {"type": "object"}}}
            for name in ("v1", "v2")
        ],
    },
}
DEPLOYERS = {
    "helmfile": {"helmfile.yaml": "releases: [{name: web, chart: ./web}]"},
    "flux": {
        "release.yaml": "{apiVersion: source.toolkit.fluxcd.io/v1, kind: GitRepository, metadata: {name: flux-system}, "
        "spec: {url: 'https://example.com/shop.git'}}\n---\n"
        "{apiVersion: helm.toolkit.fluxcd.io/v2, kind: HelmRelease, metadata: {name: web}, "
        "spec: {chart: {spec: {chart: web, sourceRef: {kind: GitRepository, name: flux-system}}}}}"
    },
    "argocd": {
        "app.yaml": "{apiVersion: argoproj.io/v1alpha1, kind: Application, metadata: {name: web}, "
        "spec: {source: {repoURL: 'https://example.com/shop.git', path: web}}}"
    },
}


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def write_asking_chart():
    data = "".join(f"  {name}: |-\n    {text}\n" for name, text in (QUESTIONS | OTHERS).items())
    write_chart(
        {
            "templates/seen.yaml": f"apiVersion: v1\nkind: ConfigMap\nmetadata: {{name: seen}}\ndata:\n{data}",
            "values.yaml": json.dumps({"question": QUESTIONS["plain"], "APIVersions": ["own"]}),
            "../library/Chart.yaml": "{apiVersion: v2, name: library, version: 1.0.0, type: library}",
            "../library/templates/_all.tpl": f'{{{{ define "packed" }}}}{QUESTIONS["plain"]}{{{{ end }}}}',
        }
    )
    Path("web/charts").mkdir()
    with tarfile.open("web/charts/library.tgz", "w:gz") as archive:
        archive.add("library")


def ask(*files, release=None):
    [application] = discover(Settings(files=[*files], release=release), Limits(), ChartStore())
    return next(each.value["data"] for each in read_manifests(application.render(Limits()), Limits()) if each.name == "seen")


@pytest.mark.parametrize(("release", "version", "is_served"), [(None, "v1.36.3", False), ("1.24", "v1.24.0", True)])
def test_each_way_to_ask_gets_the_response_of_the_release(release, version, is_served):
    write_asking_chart()
    seen = ask("web", release=release)
    assert {name: seen[name] for name in QUESTIONS} == dict.fromkeys(QUESTIONS, json.dumps(is_served))
    assert (seen["version"], seen["namesake"]) == (f"{version} {version}", f"[own] {version[3:5]}")
    assert {"apiregistration.k8s.io/v1", "policy/v1/PodDisruptionBudget"} <= {*seen["all"].split()}


def test_a_chart_sees_the_kinds_of_the_files_that_are_given_with_it():
    write_asking_chart()
    Path("gates.json").write_text(json.dumps(DEFINITION))
    assert {*ask("web", "gates.json")["all"].split()} - {*ask("web")["all"].split()} == {"a.example/v1", "a.example/v1/Gate"}


@pytest.mark.parametrize(("deployer", "code"), [("helmfile", 0), ("flux", 0), ("argocd", 1)])
def test_only_the_charts_of_argo_cd_see_removed_versions(deployer, code):
    version = f"policy/v1{{{{ if .Capabilities.APIVersions.Has {OLD} }}}}beta1{{{{ end }}}}"
    write_chart({"templates/budget.yaml": f"apiVersion: {version}\n{BUDGET}"})
    for name, text in DEPLOYERS[deployer].items():
        Path(name).write_text(text)
    actual, said = check(".")
    assert (actual, "no longer serves it" in said) == (code, bool(code)), said


@pytest.mark.long
def test_the_real_helm_sees_the_same_on_a_real_server(tmp_path):
    from tests.conformance.serve import real_components, server, test_etcd, test_real_components

    real_components.find(real_components.API_SERVER)
    write_asking_chart()
    write_chart({"crds/gates.json": json.dumps(DEFINITION)})
    with ExitStack() as stack:
        url, _ = stack.enter_context(test_etcd.served())
        cluster = server.Cluster(stack.enter_context(real_components.api_server(tmp_path, url)))
        client = stack.enter_context(cluster.client())
        test_real_components.until_ready(cluster, client)
        deploy = ["helm", "upgrade", "--install", "web", "./web", f"--kubeconfig={cluster.kubeconfig}"]
        for _ in range(2):  # Helm 4.2 sees the kinds of crds/ only in an upgrade.
            subprocess.run(deploy, capture_output=True, check=True, timeout=TIMEOUT_S)
        real = cluster.send(client, "GET", "/api/v1/namespaces/default/configmaps/seen")[1]["data"]
    ours = ask("web", release=real["version"].split()[0])
    assert {*ours.pop("all").split()} == {*real.pop("all").split()}
    assert ours == real
