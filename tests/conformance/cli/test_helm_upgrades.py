"""`verify --base` blocks a change of a chart exactly if the real Helm fails to upgrade it on the real API server."""

import json
import shutil
import subprocess
from pathlib import Path

import pytest
import yaml

from kubeproof.conformance.conform.real_replay.control_plane import start_control_plane
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.serve.credentials import write_kubeconfig
from kubeproof.conformance.systems.kubernetes.inputs.rendering.capabilities import find_helm_version
from tests.conformance.cli.test_manifests_command import invoke
from tests.conformance.cli.test_pull_requests import commit, configure, folder  # noqa: F401 (a fixture)
from tests.conformance.cli.test_repositories import needs_helm, write
from tests.sampling import sample, sample_first

pytestmark = [needs_helm, pytest.mark.long]

CHART = "apiVersion: v2\nname: web\nversion: 1.0.0\n"
MARKS = {"meta.helm.sh/release-name": "{{ .Release.Name }}", "meta.helm.sh/release-namespace": "{{ .Release.Namespace }}"}
OF_ARGO = {"helm.sh/hook": "pre-install,pre-upgrade", "argocd.argoproj.io/hook-delete-policy": "HookSucceeded"}
DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
NEW_KIND = "admissionregistration.k8s.io/v1/MutatingAdmissionPolicy"
SALT = """{{- $old := (lookup "v1" "Secret" .Release.Namespace (print "%s")).data -}}
apiVersion: v1
kind: Secret
metadata: {name: salt}
immutable: true
data:
  salt: {{ if $old }}{{ $old.salt }}{{ else }}{{ randAlphaNum 16 | b64enc }}{{ end }}
"""


def template(value, name="object"):
    return {f"web/templates/{name}.yaml": value if isinstance(value, str) else yaml.safe_dump(value)}


def settings(mode="a", annotations=None, **fields):
    metadata = {"name": "settings", "labels": {"app.kubernetes.io/managed-by": "Helm"}, "annotations": annotations or {}}
    return template({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {"mode": mode}, **fields})


def hook(policy="before-hook-creation", phases="pre-install,pre-upgrade", marks=(), **fields):
    return settings(annotations={"helm.sh/hook": phases, "helm.sh/hook-delete-policy": policy, **dict(marks)}, **fields)


def deployment(strategy="RollingUpdate", **container):
    pod = {"metadata": {"labels": {"app": "web"}}, "spec": {"containers": [{"name": "web", "image": "web:1", **container}]}}
    spec = {"strategy": {"type": strategy}, "selector": {"matchLabels": {"app": "web"}}, "template": pod}
    return template({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"}, "spec": spec})


def definition(kind, *versions):
    schema = {"openAPIV3Schema": {"type": "object"}}
    served = [{"name": name, "served": True, "storage": name == "v1", "schema": schema} for name in versions]
    plural = f"{kind.lower()}s"
    spec = {"group": "example.com", "scope": "Namespaced", "names": {"kind": kind, "plural": plural}, "versions": served}
    value = {"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "spec": spec}
    return {"web/crds/kind.yaml": json.dumps(value | {"metadata": {"name": f"{plural}.example.com"}})}


def custom(kind, version="v1"):
    return template({"apiVersion": f"example.com/{version}", "kind": kind, "metadata": {"name": "one"}}, "custom")


def demand(condition):
    return settings("b") | template(f'{{{{ if not ({condition}) }}}}{{{{ fail "unfit" }}}}{{{{ end }}}}', "demand")


# Each has the deployed files, the changed ones, the versions of Helm that fail, and a part of what kubeproof then says.
CASES = {
    "variable twice": (deployment(), deployment(env=[{"name": "MODE", "value": "a"}] * 2), [4], "MODE is defined twice"),
    "port twice": (deployment(), deployment(ports=[{"containerPort": 80}] * 2), [4], "80/TCP is defined twice"),
    "two protocols": (deployment(), deployment(ports=[{"containerPort": 53}, {"containerPort": 53, "protocol": "UDP"}]), [], ""),
    "recreate": (deployment(), deployment("Recreate"), [4], "changes to Recreate"),
    "kind is served": (settings(), demand('.Capabilities.APIVersions.Has "policy/v1/PodDisruptionBudget"'), [], ""),
    "kind is too new": (settings(), demand(f'not (.Capabilities.APIVersions.Has "{NEW_KIND}")'), [], ""),
    "version is seen": (settings(), demand('eq .Capabilities.KubeVersion.Minor "34"'), [], ""),
    "version too old": (settings(), {"web/Chart.yaml": CHART + "kubeVersion: '>=1.35.0-0'"}, [3, 4], "kubeVersion"),
    "hook is replaced": (hook(immutable=True), hook(mode="b", immutable=True), [], ""),
    "hook was deleted": (hook("hook-succeeded", immutable=True), hook("hook-succeeded", mode="b", immutable=True), [], ""),
    "policy of argo": (settings("a", OF_ARGO, immutable=True), settings("b", OF_ARGO, immutable=True), [], ""),
    "hook exists": (hook(), hook("hook-succeeded", mode="b"), [3], "cannot create this hook"),
    "immutable hook exists": (hook(immutable=True), hook("hook-succeeded", mode="b", immutable=True), [3, 4], "immutable"),
    "hook does not run": (hook(immutable=True), hook("hook-succeeded", "pre-install", mode="b", immutable=True), [], ""),
    "hook becomes ordinary": (hook(), settings(), [3, 4], "refuses to adopt"),
    "marked hook becomes ordinary": (hook(marks=MARKS), settings(), [], ""),
    "deleted hook becomes ordinary": (hook("hook-succeeded", immutable=True), settings("b"), [], ""),
    "new definition": (settings(), definition("Widget", "v1") | custom("Widget"), [3, 4], "new in the folder crds/"),
    "old definition": (settings() | definition("Gadget", "v1"), custom("Gadget"), [], ""),
    "new version": (
        settings() | definition("Gizmo", "v1"),
        definition("Gizmo", "v1", "v2") | custom("Gizmo", "v2"),
        [3, 4],
        "crds/",
    ),
    "kept by lookup": (template(SALT % "salt", "salt"), settings(), [], ""),
    "lookup of another name": (template(SALT % "pepper", "salt"), settings(), [3, 4], "immutable"),
}
QUICK = ("variable twice", "version is seen", "hook becomes ordinary", "new definition", "kept by lookup")


def verify_change(old, new, setting=""):
    commit({"web/Chart.yaml": CHART} | old | configure(f'files = ".", release = "1.34"{setting}', '"install"'))
    write(new)
    code, results = invoke("verify --base HEAD")
    return code, json.dumps(results)


@pytest.mark.parametrize("case", sample(CASES, QUICK))
@pytest.mark.parametrize("named", [None, pytest.param(3, marks=pytest.mark.slow)])
def test_a_change_is_blocked_if_its_upgrade_fails(case, named):
    old, new, failing, reason = CASES[case]
    code, said = verify_change(old, new, f", helm = {named}" if named else "")
    if (named or find_helm_version()) in failing:
        assert code in (1, 3)
        assert reason in said
    else:
        assert code == 0, said


@pytest.fixture(scope="module")
def kubeconfig(tmp_path_factory):
    if not (shutil.which("kube-apiserver") and shutil.which("etcd")):
        pytest.skip("kube-apiserver or etcd is not on the PATH")
    file = tmp_path_factory.mktemp("cluster") / "config"
    with start_control_plane(1, Limits()) as plane:
        urls = {"real": f"https://127.0.0.1:{plane.client.pool.port}"}
        write_kubeconfig(file, urls, plane.certificate_file.read_bytes(), plane.client.token)
        yield file


@pytest.mark.parametrize("case", sample(CASES, ["variable twice", "kept by lookup"]))
def test_the_real_helm_agrees(case, kubeconfig):
    old, new, failing, _ = CASES[case]
    command = ["helm", "upgrade", "--install", "web", "./web", "--create-namespace", "-n", case.replace(" ", "-")]
    write({"web/Chart.yaml": CHART} | old)
    subprocess.run([*command, "--kubeconfig", kubeconfig], check=True)
    write(new)
    upgrade = subprocess.run([*command, "--kubeconfig", kubeconfig], check=False)
    assert bool(upgrade.returncode) == (find_helm_version() in failing)


@pytest.mark.parametrize(
    ("case", "upgrade", "expected"),
    sample_first(
        [
            ("variable twice", {}, 0),
            ("variable twice", {"serverSideApply": "enabled"}, 1),
            ("hook becomes ordinary", {}, 0),
            ("hook becomes ordinary", {"disableTakeOwnership": True}, 1),
            ("new definition", {}, 1),
            ("new definition", {"crds": "CreateReplace"}, 0),
            ("kept by lookup", {}, 0),
        ]
    ),
)
def test_a_helm_release_has_its_own_options(case, upgrade, expected):
    old, new, _, _ = CASES[case]
    spec = {
        "chart": {"spec": {"chart": "web", "sourceRef": {"kind": "GitRepository", "name": "flux-system"}}},
        "upgrade": upgrade,
    }
    owner = {"apiVersion": "helm.toolkit.fluxcd.io/v2", "kind": "HelmRelease", "spec": spec}
    owner["metadata"] = {"name": "web", "namespace": "flux-system"}
    code, said = verify_change(old | {"release.yaml": json.dumps(owner)}, new)
    assert code == expected, said
    assert "HelmRelease" in said


@pytest.mark.parametrize("takes_ownership", [False, pytest.param(True, marks=pytest.mark.slow)])
def test_a_renamed_release_meets_the_objects_of_the_former_one(takes_ownership):
    def name_release(name):
        return {
            "helmfile.yaml": yaml.safe_dump({"releases": [{"name": name, "chart": "./web", "takeOwnership": takes_ownership}]})
        }

    code, said = verify_change(settings() | name_release("web"), name_release("shop"))
    assert (code, "refuses to adopt" in said) == ((0, False) if takes_ownership else (1, True))


ROLE = template({"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole", "metadata": {"name": "shared"}})
# Each has the files of a chart, the fields of its second release, and whether Helm refuses that.
SECOND_RELEASES = {
    "workload": (deployment(), {}, True),
    "settings": (settings(), {}, True),
    "elsewhere": (settings(), {"namespace": "other"}, False),
    "role": (ROLE, {"namespace": "another"}, True),
    "hook": (hook(), {}, False),
    "definition": (hook() | definition("Shared", "v1"), {}, False),
    "adopted": (settings(), {"takeOwnership": True}, False),
}


def list_releases(*releases, file="helmfile.yaml", chart="./web"):
    return {file: yaml.safe_dump({"releases": [{"chart": chart} | release for release in releases]})}


@pytest.mark.parametrize("case", sample_first(SECOND_RELEASES))
def test_a_second_release_is_blocked_if_it_has_an_object_of_the_first(case):
    files, fields, is_refused = SECOND_RELEASES[case]
    code, said = verify_change(files | list_releases({"name": "a"}), list_releases({"name": "a"}, {"name": "b"} | fields))
    assert (code, "deploys, too" in said) == (int(is_refused), is_refused), said


@pytest.mark.parametrize("case", sample_first(SECOND_RELEASES))
def test_the_real_helm_agrees_on_a_second_release(case, kubeconfig):
    files, fields, is_refused = SECOND_RELEASES[case]
    write({"web/Chart.yaml": CHART} | files)
    install = ["helm", "upgrade", "--install", "--create-namespace", "--kubeconfig", kubeconfig]
    subprocess.run([*install, "a", "./web", "-n", case], check=True)
    options = ["-n", fields.get("namespace", case), f"--take-ownership={'takeOwnership' in fields}"]
    second = subprocess.run([*install, "b", "./web", *options], check=False, capture_output=True, text=True)
    assert (bool(second.returncode), "invalid ownership metadata" in second.stderr) == (is_refused, is_refused)


@pytest.mark.parametrize(("old", "new", "code"), sample_first([("ab", "ba", 0), ("a", "ba", 1), ("ab", "cab", 1)]))
def test_only_a_new_conflict_of_releases_blocks_in_any_order(old, new, code):
    before, after = [list_releases(*[{"name": name} for name in names]) for names in (old, new)]
    assert verify_change(settings() | before, after)[0] == code


@pytest.mark.parametrize(("context", "code"), sample_first([("east", 1), ("west", 0)]))
def test_the_files_of_helmfile_d_conflict_within_one_context(context, code):
    first = list_releases({"name": "a", "kubeContext": "east"}, file="helmfile.d/a.yaml", chart="../web")
    second = list_releases({"name": "b", "kubeContext": context}, file="helmfile.d/b.yaml", chart="../web")
    assert verify_change(settings() | first, second)[0] == code


@pytest.mark.parametrize(("context", "code"), sample_first([("west", 0), ("east", 1)]))
def test_the_context_of_a_helmfile_overrides_those_of_its_releases(context, code):
    first = list_releases({"name": "a", "kubeContext": "east"}, file="helmfile.d/a.yaml", chart="../web")
    second = f"kubeContext: {context}\nreleases: [{{name: b, chart: ../web, kubeContext: east}}]"
    assert verify_change(settings() | first, {"helmfile.d/b.yaml": second})[0] == code


def test_a_packed_dependency_looks_up_its_objects():
    write({"part/Chart.yaml": CHART.replace("web", "part"), "part/templates/salt.yaml": SALT % "salt"})
    subprocess.run(["helm", "package", "part", "-d", "web/charts"], check=True)
    shutil.rmtree(Path("part"))
    assert verify_change(settings(), settings("b"))[0] == 0


def test_an_object_that_moves_between_two_releases_is_a_warning():
    [text] = settings().values()
    old = {"api/Chart.yaml": CHART.replace("web", "api"), "api/templates/settings.yaml": text}
    code, said = verify_change(old, settings() | {"api/templates/settings.yaml": ""})
    assert (code, "refuses to adopt ConfigMap settings, which api has deployed" in said) == (0, True)


@pytest.mark.skipif(not shutil.which("kubectl"), reason="no kubectl")
@pytest.mark.parametrize("policy", ["", pytest.param("keep", marks=pytest.mark.slow)])
def test_a_definition_that_moves_from_the_templates_to_crds_is_deleted(policy, kubeconfig):
    kind = f"Moved{policy}"
    [value] = map(json.loads, definition(kind, "v1").values())
    value["metadata"]["annotations"] = {"helm.sh/resource-policy": policy} if policy else {}
    command = ["helm", "upgrade", "--install", kind.lower(), "./web", "--wait", "--kubeconfig", kubeconfig]
    write({"web/Chart.yaml": CHART} | template(value))
    subprocess.run(command, check=True)
    code, said = verify_change(custom(kind), definition(kind, "v1") | template(""))
    assert (code, "Helm deletes the definition" in said) == ((0, False) if policy else (1, True))
    subprocess.run([word for word in command if word != "--wait"], check=True)
    query = ["kubectl", "--kubeconfig", kubeconfig, "get", "--raw", f"{DEFINITIONS}/{value['metadata']['name']}"]
    stored = subprocess.run(query, capture_output=True, check=False)
    assert (stored.returncode == 0 and b"deletionTimestamp" not in stored.stdout) == bool(policy)
