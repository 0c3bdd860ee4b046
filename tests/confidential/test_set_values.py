"""A value of `--set` that a chart puts into a field which is otherwise shown reaches no output, and the Runs still replay."""

import json
import shutil
from hashlib import sha256
from pathlib import Path
from zlib import adler32

import pytest

from kubeproof.conformance.manifests.model.causes import Reason
from kubeproof.conformance.manifests.results.set_values import SetValues
from kubeproof.conformance.run.results.details.manifests import ManifestsDetails, Suggestion
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.inputs.helm.assignments import read_assignments
from tests.commands import run
from tests.confidential.markers import PIN, PREFIX, encode, find_markers
from tests.confidential.test_outputs import list_formats
from tests.conformance.cli.test_pull_requests import commit, git
from tests.conformance.cli.test_repositories import needs_helm, write

TEMPLATE = """\
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Values.name }}
  annotations: {example.com/a: {{ b64enc .Values.note }}, kubernetes.io/description: "pin {{ .Values.pin }}"}
spec:
  replicas: 2
  strategy: {type: {{ .Values.strategy }} }
  selector: {matchLabels: {app: {{ .Values.label }} }}
  template:
    metadata: {labels: {app: {{ .Values.label }}, copy: {{ .Values.note | upper | trunc 20 }} }}
    spec:
      nodeSelector: {topology.kubernetes.io/zone: {{ .Values.pool }} }
      containers: [{name: web, image: "web:{{ .Values.tag }}", workingDir: "/{{ .Values.note }}"}]
---
apiVersion: v1
kind: Service
metadata: {name: front}
spec: {selector: {app: {{ .Values.label }} }, ports: [{port: 80}]}
---
apiVersion: v1
kind: Service
metadata: {name: other}
spec: {selector: {app: {{ .Values.label }}x }, ports: [{port: 80}]}
"""
VALUES = (
    f"--set name=storefront,strategy=Recreate,label={PREFIX}l,pool={PREFIX}p,tag={PREFIX}7,note={PREFIX}{'n' * 30}"
    f" --set-string pin={PIN}"
)
INVARIANT = "old=objects('deployments').all(each, !each.spec.template.spec.containers[0].image.endsWith('7'))"


@pytest.fixture(autouse=True)
def _chart(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("web/templates").mkdir(parents=True)
    Path("web/Chart.yaml").write_text("apiVersion: v2\nname: web\nversion: 0.1.0\n")
    Path("web/templates/web.yaml").write_text(TEMPLATE)
    Path("out").mkdir()


def replay_all():
    runs = sorted(Path("out").glob("*.ndjson"))
    assert runs
    for file in runs:
        done = run(["replay", str(file)])
        assert (done.returncode, "REPRODUCED" in done.stdout) == (0, True), done.stdout + done.stderr
    return "".join(file.read_text() for file in runs)


@needs_helm
@pytest.mark.long
@pytest.mark.parametrize("options", ["--event zone_loss --event rollout", "--from old --only-new --event rollout"])
def test_no_output_has_a_value_and_the_runs_replay(options):
    pytest.importorskip("jinja2")
    shutil.copytree("web", "old")
    Path("old/templates/web.yaml").write_text(TEMPLATE.replace("{{ .Values.strategy }}", "RollingUpdate").replace("web:", "old:"))
    for arguments in list_formats(f"manifests web {VALUES} {options} --out out --jobs 1"):
        done = run(arguments)
        assert (done.returncode, "storefront" in done.stdout, "Recreate" in done.stdout) == (1, True, True), done.stderr
        outputs = {path.name: path.read_text() for path in Path("out").iterdir()} | {"printed": done.stdout + done.stderr}
        for name, text in outputs.items():
            assert not find_markers(text) + find_markers(text.lower()), name
    assert "hidden-" in replay_all()


@needs_helm
@pytest.mark.long
def test_a_run_keeps_only_the_value_that_its_violation_depends_on():
    done = run([*f"manifests web {VALUES} --event install --no-suggestions --out out --jobs 1 --always".split(), INVARIANT])
    assert (done.returncode, find_markers(done.stdout)) == (1, []), done.stderr
    text = replay_all()
    assert f"web:{PREFIX}7" in text
    assert not find_markers(text.replace(f"web:{PREFIX}7", ""))


@needs_helm
@pytest.mark.long
def test_what_a_chart_computes_from_a_value_is_hidden_and_what_it_only_selects_is_not():
    label = "{{ .Values.url | sha256sum | trunc 16 }}-{{ (urlParse .Values.url).host }}"
    label += '-{{ if eq .Values.mode "twofold" }}writtendown{{ end }}'
    values = {"name": "storefront", "strategy": "Recreate", "pool": "zone-1", "tag": "1", "note": "x", "pin": "1"}
    Path("web/values.yaml").write_text(json.dumps(values))
    Path("web/values.schema.json").write_text('{"properties": {"mode": {"enum": ["twofold"]}}}')
    Path("web/templates/web.yaml").write_text(TEMPLATE.replace("{{ .Values.label }}", label))
    url = "https://vaultedhost/path"
    done = run(f"manifests web --set url={url},mode=twofold --event rollout --no-suggestions --out out --jobs 1 -v".split())
    assert (done.returncode, "writtendown" in done.stdout) == (1, True), done.stdout + done.stderr
    text = done.stdout + done.stderr + replay_all()
    assert "vaultedhost" not in text
    assert sha256(url.encode()).hexdigest()[:16] not in text


def test_equal_values_stay_equal_and_different_ones_different():
    labels = {"a": "hunter", "b": "hunter", "c": "hunter22", "d": "Hunter", "e": "qz", "f": "a,b", "g": encode("hunter")}
    value = {"metadata": {"name": "shop-cqz", "labels": labels}}
    values = SetValues(read_assignments([r"a=hunter,b={hunter22,qz},c=a\,b,d=shop"], []), [value])
    metadata = values.replace(value, ())["metadata"]
    assert metadata["name"] == "shop-cqz"
    assert [*metadata["labels"].values()] == [f"hidden-{number}-0" for number in (1, 1, 2, 3, 4, 5, 6)]


def find_in_label(value, paths=()):
    return SetValues(read_assignments([f"a={value}"], []), [{"metadata": {"labels": {"a": value}}}], paths)


@pytest.mark.parametrize("word", ["node", "ready", "budget", "kubernetes", "deploy", "rolling"])
def test_a_common_word_spoils_no_sentence_id_or_patch(word):
    text = f"Deployment has no ready pod on node-1, cause:{Reason.STRICT_BUDGET}, topology.kubernetes.io/zone, RollingUpdate"
    assert find_in_label(word).hide(text) == text


def test_a_part_of_a_path_is_shown():
    assert find_in_label("eu7").hide("values-eu7.yaml") == "values-<hidden 1>.yaml"
    assert find_in_label("eu7", ["values-eu7.yaml"]).hide("values-eu7.yaml") == "values-eu7.yaml"


@pytest.mark.parametrize(("values", "is_tested"), [(f"pool: {PREFIX}", False), ("replicas: 2", True)])
def test_a_fix_with_a_placeholder_is_not_called_tested(values, is_tested):
    details = ManifestsDetails(suggestions=[Suggestion("", patch=f"app: {PREFIX}", values=values, is_tested=True)])
    result = find_in_label(PREFIX).conceal(Result("web", "manifests", Verdict.VIOLATED, details=details))
    assert result.details.suggestions[0].is_tested == is_tested


@needs_helm
@pytest.mark.long
def test_a_pull_request_is_judged_and_repaired_with_hidden_values():
    template = TEMPLATE.rpartition("---")[0].replace("replicas: 2", "replicas: {{ .Values.replicas }}")
    settings = f"name=storefront,strategy=RollingUpdate,label={PREFIX}l,pool=zone-1,tag={PREFIX}7,note=n,pin=1"
    configuration = f'[[manifests]]\nfiles = ["web"]\nevents = ["drain"]\nset = ["{settings}"]\n'
    git("init")
    commit({"web/templates/web.yaml": template, "web/values.yaml": "replicas: 2\n", "kubeproof.toml": configuration})
    write({"web/values.yaml": "replicas: 1\n"})
    done = run(["verify", "--base", "HEAD", "--diff", "out/fix.diff", "--jobs", "1"])
    assert done.returncode == 1, done.stdout + done.stderr
    assert not find_markers(done.stdout + Path("out/fix.diff").read_text())
    git("apply", "out/fix.diff")
    assert run(["verify", "--base", "HEAD", "--jobs", "1"]).returncode == 0


def test_the_values_of_a_table_are_hidden():
    value = {"metadata": {"annotations": {"a": f"{PREFIX} and {PIN}"}}}
    values = SetValues(read_assignments({"items": [{"a": PREFIX}, PIN]}, []), [value])
    assert not find_markers(json.dumps(values.replace(value, ())))


@needs_helm
@pytest.mark.long
def test_an_invariant_of_two_charts_shows_no_computed_value():
    template = "apiVersion: v1\nkind: Service\nmetadata: {name: {{ .Chart.Name }}, labels: {a: x{{ adler32sum .Values.key }} }}\n"
    for name in "one", "two":
        chart = f"apiVersion: v2\nname: {name}\nversion: 0.1.0\n"
        write({f"all/{name}/Chart.yaml": chart, f"all/{name}/templates/a.yaml": template + "spec: {ports: [{port: 80}]}\n"})
    write({"all/helmfile.yaml": "releases: [{name: one, chart: ./one}, {name: two, chart: ./two}]\n"})
    invariant = "few=objects('services').filter(each, has(each.metadata.labels.a)).size() < 2"
    done = run([*f"manifests all --set key={PREFIX} --out out --jobs 1 --always".split(), invariant])
    assert done.returncode == 1, done.stdout + done.stderr
    assert f"x{adler32(PREFIX.encode())}" not in done.stdout + replay_all()
