"""`verify --base` sees what a change does: to a chart with its test values, to a single pod, and to a build."""

import shutil
from pathlib import Path

import pytest
from click.testing import CliRunner

from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.manifests.planning.explorer import Explorer
from tests.conformance.cli.test_invariants import dump
from tests.conformance.cli.test_manifests_command import invoke
from tests.conformance.cli.test_pull_requests import commit, configure, folder, verify  # noqa: F401 (a fixture)
from tests.conformance.cli.test_repositories import needs_helm, write
from tests.conformance.manifests import builders as b
from tests.conformance.manifests.reading.test_reading import BUDGET, WEB
from tests.conformance.manifests.unadvised import skip_suggestions  # noqa: F401 (a fixture)
from tests.conformance.systems.kubernetes.inputs.gitops.test_gitops import make_application
from tests.timing import expire_after

TEST = "web --values web/ci/ha-values.yaml"
OPTIONAL = "{{- if .Values.budget.enabled }}\n" + BUDGET + "{{- end }}\n"
BLOCKING = OPTIONAL.replace("minAvailable: 1", "minAvailable: 2")
DEPLOYMENT = WEB.replace("replicas: 2", "replicas: {{ .Values.replicas }}")
CHART = {
    "web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
    "web/values.yaml": "{replicas: 1, budget: {enabled: false}}",
    "web/templates/web.yaml": DEPLOYMENT,
    "web/templates/budget.yaml": OPTIONAL,
}
VALUES = {"web/ci/ha-values.yaml": "{replicas: 2, budget: {enabled: true}}"}
RECREATE = {"type": "Recreate"}


def compare():
    """Return the exit code, and the result of the comparison."""
    code, results = invoke("verify --base HEAD")
    return code, results[-1]


@needs_helm
@pytest.mark.long
class TestTestValues:
    def test_they_show_what_the_defaults_hide(self):
        commit(CHART | VALUES)
        write({"web/templates/budget.yaml": BLOCKING})
        assert verify() == {TEST: "violated"}
        assert verify("") == {"web": "holds", TEST: "violated"}

    def test_new_ones_are_not_blamed_for_what_the_chart_has_always_done(self):
        commit(CHART | {"web/templates/budget.yaml": BLOCKING})
        write(VALUES)
        assert verify() == {}
        write({"web/templates/web.yaml": DEPLOYMENT.replace("image: web", "image: web:2")})
        assert verify() == {"web": "holds", TEST: "holds"}

    def test_new_ones_show_what_the_same_change_does_to_the_chart(self):
        commit(CHART)
        write(VALUES | {"web/templates/budget.yaml": BLOCKING})
        assert verify() == {TEST: "violated"}

    def test_editing_or_removing_them_changes_nothing(self):
        commit(CHART | VALUES)
        write({"web/ci/ha-values.yaml": "{replicas: 1, budget: {enabled: true}}"})
        assert verify() == {}
        shutil.rmtree("web/ci")
        code, result = compare()
        assert (code, result["warnings"]) == (0, [])

    def test_a_renamed_key_changes_nothing(self):
        files = CHART | VALUES | {"web/templates/budget.yaml": BLOCKING}
        commit(files)
        write({name: text.replace("budget", "pdb") for name, text in files.items()})
        assert verify() == {}

    def test_those_that_the_base_cannot_render_and_those_of_a_new_chart_are_named(self):
        commit(CHART | VALUES | {"web/templates/secret.yaml": "{{ if .Values.budget.enabled }}{{ .Values.a.b }}{{ end }}"})
        write({"web/templates/budget.yaml": BLOCKING})
        write({name.replace("web/", "api/"): text for name, text in (CHART | VALUES).items()})
        code, result = compare()
        assert code == 0
        assert "this chart is new" in result["not_modelled"][0]
        assert result["not_modelled"][1].startswith(f"{TEST}: the base cannot be rendered with these test values")

    def test_a_broken_template_is_one_error(self):
        commit(CHART | VALUES)
        write({"web/templates/web.yaml": "{{ broken }}"})
        assert verify() == {"web": "invalid"}

    def test_init_names_them(self):
        write(CHART | VALUES)
        assert "found 1 file of test values in web/ci" in CliRunner().invoke(cli, ["init"]).output


@needs_helm
@pytest.mark.long
@pytest.mark.parametrize(
    ("files", "changed", "expected"),
    [
        ({}, "web/templates/budget.yaml", "web/templates/budget.yaml: it has changed, but gives no object with any values"),
        (
            {"web/templates/budget.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}\n---\n" + OPTIONAL},
            "web/templates/budget.yaml",
            "web/templates/budget.yaml:8: this line has changed, but no values reach it",
        ),
        (
            {
                "web/templates/_budget.tpl": '{{- define "budget" }}\n' + BUDGET + "{{- end }}\n",
                "web/templates/budget.yaml": '{{ if .Values.budget.enabled }}{{ include "budget" . }}{{ end }}',
            },
            "web/templates/_budget.tpl",
            "web/templates/_budget.tpl:6: this line has changed",
        ),
        (
            {
                "web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0, dependencies: [{name: db, version: 1.0.0}]}",
                "web/charts/db/Chart.yaml": "{apiVersion: v2, name: db, version: 1.0.0}",
                "web/charts/db/values.yaml": "budget: {enabled: false}",
                "web/charts/db/templates/budget.yaml": OPTIONAL,
            },
            "web/charts/db/templates/budget.yaml",
            "`db.budget.enabled: true`",
        ),
    ],
    ids=["template", "line", "helper", "subchart"],
)
def test_a_change_that_no_values_reach_is_named_with_the_value_that_does(files, changed, expected):
    commit(CHART | files)
    write({changed: Path(changed).read_text().replace("minAvailable: 1", "minAvailable: 2")})
    code, result = compare()
    [remark] = result["not_modelled"]
    assert (code, result["changed_files"]) == (0, {changed: "not_checked"})
    assert expected in remark
    assert "budget.enabled: true`" in remark
    write({"web/ci/ha-values.yaml": "{replicas: 2, budget: {enabled: true}, db: {budget: {enabled: true}}}"})
    assert compare()[1]["changed_files"][changed] == "checked"


PORTS = """\
{{- define "ports" }}
{{- range .Values.ports }}
  tcp: "{{ .port }}"
{{- if .http3 }}
  udp: "{{ .port }}"
{{- end }}
{{- end }}
{{- end }}
"""
SETTINGS = """\
apiVersion: v1
kind: ConfigMap
metadata: {name: ports}
data:
  version: {{ .Chart.Version }}
{{- include "ports" . }}
"""


@needs_helm
@pytest.mark.long
@pytest.mark.parametrize(
    ("old", "new", "version", "fate"),
    [
        ("udp:", "quic:", "1.0.0", "not_checked"),
        ("udp:", "quic:", "1.0.1", "not_checked"),
        ('{{- if .http3 }}\n  udp: "{{ .port }}"\n{{- end }}\n', "", "1.0.0", "not_checked"),
        ("if .http3", "if not .http3", "1.0.1", "checked"),
        ('tcp: "{{ .port }}"', "tcp: {{ quote .port }}", "1.0.0", "same"),
    ],
    ids=["line", "beside a new version", "removed block", "with an effect", "reached"],
)
def test_a_change_without_effect_under_an_unknown_condition_is_named(old, new, version, fate):
    helper = "web/templates/_ports.tpl"
    values = {"web/values.yaml": "{replicas: 1, budget: {}, ports: [{port: 80}]}"}
    commit(CHART | values | {helper: PORTS, "web/templates/ports.yaml": SETTINGS})
    write({helper: PORTS.replace(old, new), "web/Chart.yaml": CHART["web/Chart.yaml"].replace("1.0.0", version)})
    code, result = compare()
    assert (code, result["changed_files"][helper]) == (0, fate)
    assert any(remark.startswith(helper) for remark in result["not_modelled"]) == (fate == "not_checked")


@needs_helm
@pytest.mark.long
def test_the_clock_cannot_hide_a_change_that_no_values_reach(monkeypatch):
    helper = "web/templates/_ports.tpl"
    values = {"web/values.yaml": "{replicas: 1, budget: {}, ports: [{port: 80}]}"}
    commit(CHART | values | {helper: PORTS, "web/templates/ports.yaml": SETTINGS})
    write({helper: PORTS.replace("udp:", "quic:"), "web/Chart.yaml": CHART["web/Chart.yaml"].replace("1.0.0", "1.0.1")})
    monkeypatch.setattr(
        "kubeproof.conformance.manifests.pull_requests.unreached.render_chart", lambda *_: expire_after(checks=0).check()
    )
    code, result = compare()
    assert (code, "time limit" in result["message"]) == (2, True)


@pytest.mark.long
def test_init_says_which_application_it_cannot_render():
    write({"argo.yaml": make_application("web", plugin={}) + make_application("api"), "web/web.yaml": WEB, "api/web.yaml": WEB})
    lines = CliRunner().invoke(cli, ["init"]).output.splitlines()
    [line] = [line for line in lines if "cannot check it yet" in line]
    assert "Application web" in line
    assert "a plugin renders it" in line


def serve(replicas=1, **spec):
    service = b.namespaced("Service", "web", selector={"app": "web"}, ports=[{"port": 80}])
    return {"web.yaml": dump(b.workload("web", replicas, **spec), service)}


@pytest.mark.parametrize(
    ("before", "after", "event", "code"),
    [
        (serve(), serve(strategy=RECREATE), "next_rollout", 1),
        (serve(), serve(strategy=b.rolling(0, 1)), "next_rollout", 1),
        (serve(), serve(strategy=b.rolling(1, 0)), "next_rollout", 0),
        (serve(strategy=b.rolling(0, 1)), serve(strategy=RECREATE), "next_rollout", 0),
        (serve(), serve(strategy=RECREATE), "drain", 0),
        (serve(2), serve(), "drain", 1),
        (serve(0), serve(), "drain", 0),
        ({"web.yaml": dump(b.workload("web", 2))}, serve(), "drain", 0),
    ],
    ids=["recreate", "unavailable", "surge", "old outage", "old in a drain", "one replica", "first replica", "new service"],
)
def test_the_outage_of_a_single_pod_counts_if_the_base_has_none(before, after, event, code):
    commit(configure(events=f'"{event}"') | before)
    write(after)
    found, [result, _] = invoke("verify --base HEAD --out runs")
    assert (found, result["properties"].get("available") == "violated") == (code, bool(code))
    assert not code or invoke(f"replay {result['counterexample']}")[0] == 0


def test_an_outage_that_repairs_a_stuck_rollout_does_not_count():
    pod = {"containers": [{"name": "main", "image": "web", "ports": [{"containerPort": 80, "hostPort": 80}]}]}
    commit({"kubeproof.toml": 'manifests = [{ files = ".", nodes = 1, events = ["next_rollout"] }]'} | serve(pod=pod))
    assert verify("") == {".": "violated"}
    write(serve(pod=pod, strategy=RECREATE))
    assert verify() == {".": "holds"}


def test_an_error_of_a_later_entry_is_printed_before_the_first_search(monkeypatch, capsys):
    commit({"kubeproof.toml": 'manifests = [{ files = "a", events = ["install"] }, "b"]', "a/web.yaml": WEB, "b/web.yaml": WEB})
    write({"a/web.yaml": WEB.replace("replicas: 2", "replicas: 3"), "b/web.yaml": "apiVersion: ["})
    printed = []
    explore = Explorer.explore
    monkeypatch.setattr(
        Explorer, "explore", lambda *given, **named: printed.append(capsys.readouterr().err) or explore(*given, **named)
    )
    assert cli.main(["verify", "--base", "HEAD"], standalone_mode=False) == 3
    assert "b/web.yaml" in printed[0]
