"""The releases of a helmfile are rendered as helmfile does, without running anything that it names."""

import shutil
import subprocess
from pathlib import Path

import pytest
import yaml

from kubeproof.conformance.systems.kubernetes.inputs.helm.charts import Unavailable
from tests.conformance.cli.test_repositories import needs_helm
from tests.conformance.systems.kubernetes.inputs.applying.test_deployers import folder  # noqa: F401 (a fixture)
from tests.conformance.systems.kubernetes.inputs.gitops.test_gitops import follow

pytestmark = [pytest.mark.long, needs_helm]
CHART = {
    "chart/Chart.yaml": "{apiVersion: v2, name: echo, version: 1.0.0}",
    "chart/values.yaml": "{replicas: 1, unwanted: 1}",
    "chart/templates/echo.yaml": """
apiVersion: example.com/v1
kind: Echo
metadata: {name: {{ .Release.Name }}, namespace: {{ .Release.Namespace }}}
spec: {{ toJson .Values }}
""",
}
LAYERED = CHART | {
    "environments.yaml": "environments: {live: {values: [live.yaml]}}",
    "live.yaml": "{count: 3, cache: {enabled: false}}",
    "web.yaml.gotmpl": 'replicas: {{ add .Values.count 1 }}\ntag: {{ env "UNSET_TAG" | default "new" }}\norder: template',
    "inner/helmfile.yaml.gotmpl": "environments: {live: {}}\n---\nreleases:\n- {name: {{ .Values.name }}, chart: ../chart}",
    "helmfile.yaml.gotmpl": """
bases: [environments.yaml]
---
helmfiles: [{path: inner/helmfile.yaml.gotmpl, values: [{name: inner}]}]
templates:
  usual: {chart: ./chart, namespace: shop-{{ .Environment.Name }}, values: ["{{`{{ .Release.Name }}`}}.yaml.gotmpl"]}
releases:
- name: web
  inherit: [{template: usual}]
  values: [{order: release, unwanted: null}]
  set: [{name: hosts, value: "a,b"}, {name: ports, values: [1, 2]}]
- {name: cache, chart: ./chart, condition: cache.enabled}
- {name: old, chart: ./chart, installed: false}
""",
}


def test_a_release_gets_its_name_namespace_and_values():
    *_, web, inner = follow(LAYERED)
    assert web.name == "Release shop-live/web (helmfile.yaml.gotmpl -e live)"
    assert web.manifests[0].value["spec"] == {"replicas": 4, "tag": "new", "order": "release", "hosts": "a,b", "ports": [1, 2]}
    assert inner.manifests[0].name == "inner"


@pytest.mark.skipif(not shutil.which("helmfile"), reason="helmfile is not on the PATH")
def test_helmfile_renders_the_same_objects(monkeypatch):
    monkeypatch.setenv("HELMFILE_UPGRADE_NOTICE_DISABLED", "true")
    monkeypatch.setenv("KUBECONFIG", "/dev/null")
    ours = [each.manifests[0].value for each in reversed(follow(LAYERED)) if "-e live" in each.name]
    printed = subprocess.check_output(["helmfile", "-e", "live", "template", "--skip-deps"])
    assert ours == [*filter(None, yaml.safe_load_all(printed))]


@pytest.mark.parametrize(
    "field",
    [
        'namespace: {{ exec "touch" (list "ran") }}',
        "namespace: {{ .Values.absent }}",
        "values: [absent.yaml]",
        "jsonPatches: [a]",
    ],
)
def test_what_needs_helmfile_is_named_and_leaves_the_chart_to_be_checked(field):
    release, chart = follow(CHART | {"helmfile.yaml": f"releases:\n- name: web\n  chart: ./chart\n  {field}"})
    assert isinstance(release.error, Unavailable)
    assert chart.name == "chart"
    assert not Path("ran").exists()


def test_a_remote_chart_has_the_command_that_fetches_it():
    text = "repositories: [{name: far, url: https://example.invalid}]\nreleases: [{name: a, chart: far/web, version: 1.0.0}]"
    [release] = follow({"helmfile.yaml": text})
    assert "helm pull web --repo https://example.invalid --version 1.0.0" in str(release.error)


def test_the_default_environment_counts_if_it_renders():
    text = 'environments: {live: {}}\n---\nreleases: [{name: a, chart: ./chart, values: ["{{ .Environment.Name }}.yaml"]}]'
    assert len(follow(CHART | {"helmfile.yaml.gotmpl": text, "live.yaml": "a: 1"})) == 1
    assert len(follow({"default.yaml": "a: 2"})) == 2


def test_an_escaped_template_in_a_path_shows_a_helmfile_before_version_1():
    text = "releases: [{name: web, chart: ./chart, missingFileHandler: Warn, values: ['{{`{{ .Release.Name }}`}}.yaml']}]"
    [release] = follow(CHART | {"helmfile.yaml": text, "web.yaml": "replicas: 5"})
    assert release.manifests[0].value["spec"]["replicas"] == 5
    assert "before version 1" in release.assumptions[0]


def test_a_helmfile_may_install_nothing():
    assert not follow({"helmfile.yaml": "releases: [{name: a, chart: far/web, installed: false}]"})


RELEASE = "releases:\n- {name: db, chart: ./chart, namespace: data, installed: false}\n- name: web\n  chart: ./chart\n"
IS_REFUSED = {
    "  wiat: true": True,
    "helmDefault: {}": True,
    "environments: {default: {}}": True,
    "defaultInherit: absent": True,
    "  needs: [db]": True,
    "  needs: [web]": True,
    "  needs: [data/db]": False,
    "  condition: web.enabled": True,
    "  namespace: {{ .Environment.Name }}": True,
    '  namespace: "{{ .Environment.Name }}"': False,
    "# {{ undefined }}": False,
}


@pytest.mark.parametrize(("line", "is_refused"), IS_REFUSED.items())
def test_what_stops_helmfile_is_refused(monkeypatch, line, is_refused):
    first, *_ = follow(CHART | {"helmfile.yaml": RELEASE + line})
    assert (bool(first.refusals), first.error) == (is_refused, None)
    if shutil.which("helmfile"):
        monkeypatch.setenv("HELMFILE_UPGRADE_NOTICE_DISABLED", "true")
        monkeypatch.setenv("KUBECONFIG", "/dev/null")
        assert subprocess.run(["helmfile", "template", "--skip-deps"], capture_output=True, check=False).returncode == is_refused


def test_a_release_gets_the_default_template_and_the_namespace_of_its_file():
    text = "  condition: true\nnamespace: shop\ndefaultInherit: usual\ntemplates: {usual: {values: [{replicas: 5}]}}"
    [web] = follow(CHART | {"helmfile.yaml": RELEASE + text})
    assert (web.namespace, web.manifests[0].value["spec"]["replicas"]) == ("shop", 5)
