"""`verify --diff`. The oracle is `git apply`, followed by a check of the real working tree."""

import json
import shutil
from pathlib import Path

import pytest
import yaml

from tests.conformance.cli.test_changed_files import CHART
from tests.conformance.cli.test_manifests_command import invoke
from tests.conformance.cli.test_pull_requests import commit, folder, git  # noqa: F401 (a fixture)
from tests.conformance.cli.test_repositories import SINGLE, needs_helm, write
from tests.conformance.manifests.reading.test_reading import BOTH, BUDGET, WEB
from tests.conformance.systems.kubernetes.inputs.gitops.test_gitops import OWN, URL, make_remote_release, needs_kustomize

pytestmark = pytest.mark.long
RELEASE = f"""\
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {{name: web, namespace: flux-system}}
spec:
  chart: {{spec: {{chart: ./web, sourceRef: {json.dumps(OWN)}}}}}
  values:
    replicas: COUNT  # at night
"""
APPLICATION = f"""\
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {{name: web}}
spec:
  destination: {{namespace: shop}}
  source:
    repoURL: {URL}
    path: web
    helm:
"""
HELMFILE = "releases:\n- name: web\n  chart: ./web\n  values:\n"
BASE = {"base/kustomization.yaml": "resources: [web.yaml]", "base/web.yaml": BOTH}
OVERLAY = "resources: [../base]\nnamePrefix: east-\n"
PATCH = "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: web}\nspec:\n  replicas: COUNT\n"
OPERATION = (
    "patches:\n- target: {kind: Deployment}\n  patch: |-\n    - op: replace\n      path: /spec/replicas\n      value: COUNT\n"
)
LAYOUTS = {
    "plain": ({}, "my web.yaml", BOTH.replace("replicas: 2", "replicas: COUNT").replace("\n", "\r\n")),
    "chart": (CHART, "web/values.yaml", "# Pods\nreplicas: COUNT"),
    "flux": (CHART, "flux/web.yaml", RELEASE),
    "argo": (CHART, "argo/web.yaml", APPLICATION + "      values: |\n        replicas: COUNT\n"),
    "parameter": (CHART, "argo/web.yaml", APPLICATION + "      parameters:\n      - name: replicas\n        value: 'COUNT'\n"),
    "helmfile": (CHART, "helmfile.yaml", HELMFILE + "  - replicas: COUNT\n"),
    "helmfile values": (CHART | {"helmfile.yaml": HELMFILE + "  - a.gotmpl\n"}, "a.gotmpl", "a: {{ 1 }}\nreplicas: COUNT\n"),
    "overlay": (BASE, "east/kustomization.yaml", OVERLAY + "replicas: [{name: web, count: COUNT}]\n"),
    "patch": (BASE | {"east/kustomization.yaml": OVERLAY + "patches: [{path: size.yaml}]"}, "east/size.yaml", PATCH),
    "operation": (BASE, "east/kustomization.yaml", OVERLAY + OPERATION),
}
COMMON = ("plain", "flux", "patch")


def apply_diff():
    """Apply the diff of a blocked change, and return the results before that."""
    before = git("diff"), git("status", "--short")
    code, results = invoke("verify --base HEAD --diff .git/fix.diff --sarif .git/fix.sarif")
    assert code
    assert (git("diff"), git("status", "--short")) == before
    assert results[-1]["repairs"]["is_enough"]
    git("apply", ".git/fix.diff")
    assert invoke("verify --base HEAD")[0] == 0
    return results


@needs_helm
@needs_kustomize
@pytest.mark.parametrize("layout", [name if name in COMMON else pytest.param(name, marks=pytest.mark.slow) for name in LAYOUTS])
def test_the_line_that_decides_the_value_is_edited(layout):
    others, file, text = LAYOUTS[layout]
    commit(others | {file: text.replace("COUNT", "3")})
    git("remote", "add", "origin", URL)
    write({file: text.replace("COUNT", "1")})
    suggestion = apply_diff()[0]["suggestions"][0]
    fixed = text.replace("COUNT", "2")
    line = text.partition("COUNT")[0].count("\n") + 1
    assert Path(file).read_bytes() == fixed.encode()
    assert suggestion["is_tested"]
    assert [(place["file"], place["line"]) for place in suggestion["targets"]] == [(file, line)]
    [fix] = json.loads(Path(".git/fix.sarif").read_text())["runs"][0]["results"][0]["fixes"]
    [replacement] = fix["artifactChanges"][0]["replacements"]
    assert replacement["deletedRegion"]["startLine"] == line
    assert replacement["insertedContent"]["text"] == fixed.splitlines(keepends=True)[line - 1]


@needs_helm
def test_without_a_diff_a_fix_behind_a_helmfile_has_its_line_but_is_not_tested():
    commit(CHART | {"helmfile.yaml": HELMFILE + "  - replicas: 1\n"})
    fix = invoke("verify")[1][0]["diagnosis"]["problems"][0]["fixes"][0]
    assert (fix["place"]["file"], fix["place"]["line"]) == ("helmfile.yaml", 5)
    assert not fix.get("is_tested")


@needs_helm
def test_an_edit_that_another_layer_overrides_is_not_offered():
    release = HELMFILE + "  - a.gotmpl\n"
    commit(CHART | {"helmfile.yaml": release, "a.gotmpl": "replicas: {{ 3 }}\n"})
    write({"a.gotmpl": "replicas: {{ 1 }}\n"})
    assert not apply_diff()[0]["suggestions"][0]["is_tested"]
    assert not git("diff", "web/values.yaml")


@pytest.mark.parametrize(("old", "new"), [("app: web", "app: shop"), ("- name: main", "- name: [main")])
def test_only_the_cause_of_a_rejection_is_taken_back(old, new):
    commit({"web.yaml": BOTH})
    harmless = BOTH.replace("image: web", "image: web:2")
    write({"web.yaml": harmless.replace(old, new)})
    apply_diff()
    assert Path("web.yaml").read_text() == harmless


@needs_helm
def test_the_default_of_a_remote_chart_is_overridden_from_a_subfolder(monkeypatch):
    write(CHART | {"web/Chart.yaml": "{apiVersion: v2, name: shop, version: 1.0.0}", "web/values.yaml": "replicas: 1"})
    shutil.make_archive("deploy/.charts/shop-1.0.0", "gztar", base_dir="web")
    shutil.move("deploy/.charts/shop-1.0.0.tar.gz", "deploy/.charts/shop-1.0.0.tgz")
    shutil.rmtree("web")
    source, release = filter(None, yaml.safe_load_all(make_remote_release("1.0.0")))
    text = yaml.safe_dump_all([source, release])
    entry = 'manifests = {files = ".", charts = [".charts"], nodes = 2, events = ["drain"]}'
    commit({".gitignore": ".charts", "deploy/kubeproof.toml": entry, "deploy/web.yaml": text + "  values: {replicas: 3}\n"})
    write({"deploy/web.yaml": text})
    monkeypatch.chdir("deploy")
    assert invoke("verify --base HEAD --diff ../fix.diff")[0] == 1
    git("-C", "..", "apply", "fix.diff")
    assert Path("web.yaml").read_text() == text + "  values:\n    replicas: 2\n"


def test_a_new_budget_stands_with_its_workload():
    served = (
        WEB + "---\napiVersion: v1\nkind: Service\nmetadata: {name: web}\nspec: {selector: {app: web}, ports: [{port: 80}]}\n"
    )
    commit(
        {
            "kubeproof.toml": 'manifests = {files = ".", nodes = 3, events = ["upgrade"]}',
            "web.yaml": served,
            "budget.yaml": BUDGET,
        }
    )
    Path("budget.yaml").unlink()
    apply_diff()
    assert Path("web.yaml").read_text().startswith(served + "---\napiVersion: policy/v1\n")


def test_one_diff_has_a_suggestion_and_a_reversal():
    commit({f"{name}/web.yaml": BOTH.replace("replicas: 2", f"replicas: {count}") for name, count in (("a", 3), ("b", 4))})
    write({"a/web.yaml": SINGLE, "b/web.yaml": BOTH.replace("replicas: 2", "replicas: -2")})
    assert len(apply_diff()[-1]["repairs"]["parts"]) == 2


@pytest.mark.parametrize("kind", ["ConfigMap", "Secret"])
def test_a_removed_file_comes_back_unless_it_is_confidential(kind):
    user = BOTH.replace("image: web", f"image: web\n        envFrom: [{{{kind[0].lower()}{kind[1:]}Ref: {{name: web}}}}]")
    commit({"web.yaml": user, "data.yaml": f"apiVersion: v1\nkind: {kind}\nmetadata: {{name: web}}\ndata:\n  a: aHVudGVy\n"})
    Path("data.yaml").unlink()
    code, results = invoke("verify --base HEAD --diff fix.diff")
    assert code == 1
    assert ("aHVudGVy" in str(results) + Path("fix.diff").read_text()) == (kind == "ConfigMap")
    assert results[-1]["repairs"]["is_enough"] == (kind == "ConfigMap")


def test_a_change_that_passes_has_an_empty_diff():
    commit({"web.yaml": SINGLE})
    write({"web.yaml": BOTH})
    code, results = invoke("verify --base HEAD --diff fix.diff")
    assert (code, Path("fix.diff").read_text()) == (0, "")
    assert "repairs" not in results[-1]


def test_a_patch_has_the_api_version_of_its_file():
    spec = {"scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}, "minReplicas": 1, "maxReplicas": 2}
    scaler = {"apiVersion": "autoscaling/v1", "kind": "HorizontalPodAutoscaler", "metadata": {"name": "web"}, "spec": spec}
    web = BOTH.replace("  replicas: 2\n", "").replace("image: web", "image: web\n        resources: {requests: {cpu: 1}}")
    write({"web.yaml": web, "scaler.json": json.dumps(scaler)})
    _, [result] = invoke("manifests . --nodes 2 --event drain")
    patches = [patch for each in result["suggestions"] for patch in yaml.safe_load_all(each["patch"])]
    assert {patch["apiVersion"] for patch in patches if patch["kind"] == scaler["kind"]} == {"autoscaling/v1"}


def test_no_edit_is_enough_while_a_changed_file_is_not_checked_out():
    commit({"web/a.yaml": BOTH, "db/a.yaml": BOTH.replace("web", "db")})
    commit({"web/a.yaml": SINGLE, "db/a.yaml": SINGLE.replace("web", "db")})
    git("sparse-checkout", "set", "web")
    _, results = invoke("verify --base HEAD~ --diff .git/fix.diff")
    assert not results[-1]["repairs"]["is_enough"]
