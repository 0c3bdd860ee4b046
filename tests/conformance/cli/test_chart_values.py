"""Charts with the real Helm: `--set`, a removed API version in piped output, and a dependency that is missing."""

import json
import subprocess
from base64 import b64encode
from pathlib import Path

import pytest
import yaml

from kubeproof.conformance.manifests.applications.discovery import discover
from kubeproof.conformance.manifests.settings import Settings
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.inputs.helm.charts import ChartStore
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import read_manifests
from tests.commands import run
from tests.conformance.cli.test_repositories import needs_helm
from tests.timing import TIMEOUT_S

pytestmark = [needs_helm, pytest.mark.long]

SECRET = "hunter2hunter2"
CHART = "apiVersion: v2\nname: web\nversion: 0.1.0\n"
DEPLOYMENT = """\
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: {{ .Values.replicas | default 2 }}
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: "web:1"}]}
"""
TABLE = {
    "image": {"tag": "{a,b}\\"},
    "on": True,
    "text": "true",
    "digits": "1",
    "share": 0.5,
    "list": [1, "c,d", {"a": "b"}],
    "gone": [],
    "labels": {"kubernetes.io/os": "linux", "a[0]=b,c": "d"},
}
BUDGET = "kind: PodDisruptionBudget\nmetadata: {name: web}\nspec: {selector: {matchLabels: {app: web}}, minAvailable: 2}\n"


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def write_chart(files):
    for name, text in ({"Chart.yaml": CHART, "templates/web.yaml": DEPLOYMENT} | files).items():
        Path("web", name).parent.mkdir(parents=True, exist_ok=True)
        Path("web", name).write_text(text)


def check(*arguments, event="install", stdin=""):
    done = run(["manifests", *arguments, "--event", event, "--jobs", "1", "--no-suggestions"], stdin=stdin)
    return done.returncode, done.stdout + done.stderr


def test_values_have_the_lists_escapes_types_and_order_of_helm():
    shown = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: all}\ndata: {all: {{ toJson .Values | quote }}}\n"
    write_chart({"templates/all.yaml": shown, "values.yaml": "gone: 1\n", "prod.yaml": "number: 1\nkept: 1\n"})
    typed = [r"number=3,list={a,b},a\.b=c\,d,items[0].on=true", "gone=null,both=1", "--help=x"]
    strings = ["both=007"]
    settings = Settings(files=["web"], values=["web/prod.yaml"], set=typed, set_string=strings)
    [application] = discover(settings, Limits(), ChartStore())
    ours = next(each.value for each in read_manifests(application.render(Limits()), Limits()) if each.name == "all")
    options = ["--set-string", *strings, *[f"--set={text}" for text in typed], "--values", "web/prod.yaml"]
    printed = subprocess.run(["helm", "template", "web", *options], capture_output=True, check=True, timeout=TIMEOUT_S).stdout
    assert ours in yaml.safe_load_all(printed)
    expected = {"number": 3, "kept": 1, "list": ["a", "b"], "a.b": "c,d", "items": [{"on": True}], "both": "007", "--help": "x"}
    assert json.loads(ours["data"]["all"]) == expected


@pytest.mark.parametrize(
    ("option", "table", "expected"),
    [
        ("set", TABLE, TABLE),
        ("set", {"image.tag": "1", "gone": "null"}, {"image": {"tag": "1"}}),
        ("set_string", {"on": True, "list": [1], "gone": "null"}, {"on": "true", "list": ["1"], "gone": "null"}),
    ],
)
def test_a_table_of_the_configuration_keeps_each_key_value_and_type(option, table, expected):
    shown = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: all}\ndata: {all: {{ toJson .Values | quote }}}\n"
    write_chart({"templates/all.yaml": shown, "values.yaml": "gone: [1]\n"})
    [application] = discover(Settings(files=["web"], **{option: table}), Limits(), ChartStore())
    ours = next(each.value for each in read_manifests(application.render(Limits()), Limits()) if each.name == "all")
    assert json.loads(ours["data"]["all"]) == expected


def test_a_value_decides_the_verdict_and_reaches_no_output():
    write_chart({"templates/budget.yaml": f"apiVersion: policy/v1\n{BUDGET}"})
    assert check("web", "--set", "replicas=3", event="drain")[0] == 0
    code, said = check("web", "--set-string", f"password={SECRET}", "--json", "--out", "out", event="drain")
    assert code == 1
    assert SECRET not in said + "".join(file.read_text() for file in Path("out").rglob("*") if file.is_file())


@pytest.mark.parametrize(
    ("value", "problem"),
    [
        (f"a=b,{SECRET}", "expected KEY=VALUE"),
        (f"refused={SECRET}", "too weak: ***"),
        (f"encoded={SECRET}", "too weak"),
        (f"raw=*{SECRET}", "read it with `helm template`"),
        (f"on=true,raw={SECRET}", "needs a host"),
    ],
)
def test_an_error_quotes_no_value_in_any_form(value, problem):
    refusals = [
        '{{ with .Values.refused }}{{ fail (print "too weak: " .) }}{{ end }}',
        '{{ with .Values.encoded }}{{ fail (print "too weak: " (b64enc .) (upper .) (trunc 7 .)) }}{{ end }}',
        '{{ if .Values.on }}{{ required "needs a host" .Values.host }}{{ end }}',
        "{{ with .Values.raw }}{apiVersion: v1, kind: Secret, metadata: {name: a}, stringData: {a: {{ . }} }}{{ end }}",
    ]
    write_chart({"templates/refusal.yaml": "".join(refusals)})
    code, said = check("web", "--set", value)
    assert (code, problem in said) == (3, True)
    assert not any(form in said.lower() for form in (SECRET[:7], b64encode(SECRET.encode()).decode().lower()))


@pytest.mark.parametrize(("key", "code"), [("replicas", 3), ("host", 1)])
def test_a_rejected_field_is_not_quoted_with_a_value(key, code):
    ingress = "apiVersion: networking.k8s.io/v1\nkind: Ingress\nmetadata: {name: web}\nspec: {rules: [{host: {{ upper . }} }]}"
    write_chart({"templates/ingress.yaml": f"{{{{ with .Values.host }}}}{ingress}{{{{ end }}}}"})
    actual, said = check("web", "--set", f"{key}={SECRET * 9}", "--json")
    assert (actual, "***" in said, SECRET in said.lower()) == (code, True, False), said


@pytest.mark.parametrize("field", ["ports: [{port: {{ .Values.pin }} }]", "externalName: {{ .Values.pin }}"])
def test_a_rejected_number_is_not_quoted(field):
    write_chart({"templates/service.yaml": f"apiVersion: v1\nkind: Service\nmetadata: {{name: web}}\nspec:\n  {field}\n"})
    _, said = check("web", "--set", "pin=7654321")
    assert ("***" in said, "7654321" in said) == (True, False), said


def test_the_rest_of_a_password_is_not_named_as_an_unused_key():
    write_chart({})
    code, said = check("web", "--set", f"replicas=2,{SECRET}=a")
    assert (code, "key 2 of --set replicas=" in said, SECRET in said) == (2, True, False)


def test_the_fallback_of_an_ingress_is_no_violation_in_piped_output():
    version = 'networking.k8s.io/v1{{ if not (.Capabilities.APIVersions.Has "networking.k8s.io/v1/Ingress") }}beta1{{ end }}'
    ingress = "kind: Ingress\nmetadata: {name: web}\nspec: {rules: [{host: a.example}]}\n"
    write_chart({"templates/ingress.yaml": f"apiVersion: {version}\n{ingress}"})
    printed = subprocess.run(["helm", "template", "web"], capture_output=True, text=True, check=True, timeout=TIMEOUT_S).stdout
    code, said = check("-", stdin=printed)
    assert (code, "give the folder of the chart" in said) == (2, True)


def test_a_missing_dependency_is_one_problem_that_one_entry_accepts():
    dependency = "dependencies: [{name: common, version: 1.0.0, repository: 'https://charts.example.com'}]\n"
    write_chart({"Chart.yaml": CHART + dependency, "values-prod.yaml": "a: 1\n", "ci/one-values.yaml": "a: 2\n"})
    Path("plain.yaml").write_text(DEPLOYMENT.replace("{{ .Values.replicas | default 2 }}", "2"))
    code, said = check(".")
    assert (code, said.count("is not on this machine")) == (2, 1)
    Path("kubeproof.toml").write_text(next(line.strip() for line in said.splitlines() if "accept = " in line))
    assert check(".")[0] == 0


def test_a_budget_without_a_size_is_named_as_the_reason():
    write_chart({"templates/budget.yaml": f"apiVersion: policy/v1\n{BUDGET.replace(', minAvailable: 2', '')}"})
    code, said = check("web", event="drain")
    assert (code, "has neither minAvailable nor maxUnavailable" in said, "needs 0" in said) == (1, True, False)
