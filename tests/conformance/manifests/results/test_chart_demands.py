"""The user's values reach the charts of deployers, and one that no chart uses does not pass."""

import json
from pathlib import Path

import pytest

from kubeproof.conformance.manifests.applications.discovery import discover
from kubeproof.conformance.manifests.results.chart_demands import report_unused
from kubeproof.conformance.manifests.settings import Settings
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.inputs.helm.charts import ChartStore
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import read_manifests
from tests.conformance.cli.test_chart_values import CHART, write_chart
from tests.conformance.cli.test_repositories import needs_helm
from tests.conformance.systems.kubernetes.inputs.rendering.test_capabilities import DEPLOYERS

pytestmark = [needs_helm, pytest.mark.long]

SETTINGS = """\
apiVersion: v1
kind: ConfigMap
metadata:
  name: settings
  annotations: {{ if .Values.ingress.enabled }}{{ toJson .Values.ingress.annotations }}{{ end }}
data:
  random: {{ randAlpha 20 }}
  image: {{ with .Values.image }}{{ .name }}:{{ .tag | default "latest" }}{{ end }}
  limits: a{{ if .Values.ingress.enabled }}{{ toJson .Values.ingress.resources | b64enc }}{{ end }}
  computed: a{{ index .Values (print "com" "puted") }}
  {{- range $key, $value := .Values.env }}
  {{ upper $key }}: {{ b64enc $value }}
  {{- end }}
"""
FILES = {
    "Chart.yaml": CHART + "dependencies: [{name: db, alias: store, condition: store.enabled}]",
    "values.yaml": "{ingress: {enabled: false, annotations: {}, resources: {limits: {}}}, image: {name: web}, env: {a: b}}",
    "templates/settings.yaml": SETTINGS,
    "charts/db/Chart.yaml": CHART.replace("web", "db"),
    "charts/db/templates/db.yaml": "{{ if .Values.backup }}{{ .Values.global.region }}{{ end }}",
    "charts/db/templates/_all.tpl": '{{ define "db.login" }}{{ .Values.user }}{{ end }}',
    "charts/common/Chart.yaml": CHART.replace("web", "common"),
    "charts/common/templates/_all.tpl": '{{ define "common.labels" }}{{ .Values.team }}{{ end }}',
}
RIGHT = (
    "replicas=2 image.tag=latest ingress.annotations.a=b computed=b env.c=d store.enabled=true store.backup=false global.region=a"
    " ingress.resources.requests.cpu=1 store.user=a team=a"
)
WRONG = "replcas=2 image.tga=1 web.replicas=2 backup=false db.backup=false ingress.enbled=true user=a"


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def list_unused(**options):
    settings = Settings(**options)
    return [result.subject for result in report_unused(settings, discover(settings, Limits(), ChartStore()), [], Limits())]


def count_replicas(**options):
    applications = discover(Settings(files=["."], **options), Limits(), ChartStore())
    manifests = [manifest for each in applications for manifest in read_manifests(each.render(Limits()), Limits())]
    return [manifest.value["spec"]["replicas"] for manifest in manifests if manifest.value["kind"] == "Deployment"]


def test_only_the_keys_that_no_template_reads_are_unused():
    write_chart(FILES)
    unused = list_unused(files=["web"], set=[*RIGHT.split(), *WRONG.split()])
    assert unused == [f"--set {text.partition('=')[0]}" for text in WRONG.split()]


def test_no_chart_is_rendered_for_a_key_that_another_one_names():
    write_chart({"../api/Chart.yaml": CHART, "../api/templates/empty.yaml": ""})
    settings, store = Settings(files=["api", "web"], set=["replicas=2"]), ChartStore()
    applications = discover(settings, Limits(), store)
    store.renderings.clear()
    assert (len(applications), report_unused(settings, applications, [], Limits()), store.renderings) == (2, [], {})


def test_a_file_needs_one_key_that_is_used():
    write_chart(FILES)
    texts = {"some.yaml": "{replicas: 2, other: 1}", "empty.yaml": "# none\n", "nested.yaml": "web: {replicas: 2}"}
    for name, text in texts.items():
        Path(name).write_text(text)
    assert list_unused(files=["web"], values=[*texts]) == ["nested.yaml"]


@pytest.mark.parametrize("deployer", DEPLOYERS)
def test_values_reach_the_chart_of_a_deployer(deployer):
    write_chart({"values.yaml": "replicas: 3", "../.three.yaml": "replicas: 4"})
    for name, text in DEPLOYERS[deployer].items():
        Path(name).write_text(text)
    assert count_replicas(values=[".three.yaml"]) == [4]
    assert count_replicas(values=[".three.yaml"], set=["replicas=5"]) == [5]
    assert list_unused(files=["."], values=[".three.yaml"], set=["replicas=5", "replcas=5"]) == ["--set replcas"]


def test_the_users_values_override_those_of_a_release_and_keep_its_others():
    write_chart({"../.four.yaml": "replicas: 4"})
    releases = [
        {"name": "a", "namespace": "a", "chart": "./web", "values": [{"replicas": 3}]},
        {"name": "b", "namespace": "b", "chart": "./web", "setString": [{"name": "replicas", "value": "6"}]},
    ]
    Path("helmfile.yaml").write_text(json.dumps({"releases": releases}))
    assert count_replicas(set=["other=1"]) == [3, 6]
    assert count_replicas(values=[".four.yaml"]) == [4, 6]
    assert count_replicas(set=["replicas=5"]) == [5, 5]


def test_a_chart_that_renders_the_owners_keeps_the_values_to_itself():
    owner = DEPLOYERS["argocd"]["app.yaml"].replace("{name: web}", "{name: {{ .Values.name }} }")
    write_chart({"../apps/Chart.yaml": CHART, "../apps/templates/app.yaml": owner})
    assert count_replicas(set=["name=shop", "replicas=5"]) == [2]
    assert list_unused(files=["."], set=["name=shop", "replicas=5"]) == ["--set replicas"]
