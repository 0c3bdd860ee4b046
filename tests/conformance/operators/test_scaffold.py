"""`kubeproof init` makes a plan of a repository's installation and samples."""

import json
import re
import shutil
import tomllib

import pytest

from kubeproof.conformance.operators.changes import find_patch, postpone_schedules
from kubeproof.conformance.operators.plan import read_plan
from kubeproof.conformance.operators.scaffold import PLAN, SETUP, NoPlan, generate_first_plan
from kubeproof.conformance.operators.scaffold.executable import find_executable
from kubeproof.conformance.run.results.result import InvalidInput
from tests import commands
from tests.conformance.systems.kubernetes.inputs.gitops.test_gitops import make_remote_release

NUMBER, TEXT = {"type": "integer", "format": "int32"}, {"type": "string"}
FIXED = {"x-kubernetes-validations": [{"rule": "self == oldSelf"}]}
SCHEMA = {"type": "object", "properties": {"spec": {"type": "object", "properties": {"size": NUMBER}}}}
MANAGER = {"name": "manager", "image": "manager"}
ROLE = {
    "apiVersion": "rbac.authorization.k8s.io/v1",
    "kind": "ClusterRole",
    "metadata": {"name": "a"},
    "rules": [{"apiGroups": ["a.example"], "resources": ["*"], "verbs": ["watch"]}],
}


def make(api_version, kind, name, **spec):
    return {"apiVersion": api_version, "kind": kind, "metadata": {"name": name}, **({"spec": spec} if spec else {})}


def make_deployment(name, **pod):
    template = {"metadata": {"labels": {"app": "a"}}, "spec": pod}
    return make("apps/v1", "Deployment", name, selector={"matchLabels": {"app": "a"}}, template=template)


def write_project(folder, *further):
    versions = [{"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": SCHEMA}}]
    spec = {"group": "a.example", "scope": "Namespaced", "names": {"kind": "Shop", "plural": "shops"}, "versions": versions}
    pod = {"serviceAccountName": "manager", "containers": [MANAGER]}
    parts = {
        "crd": make("apiextensions.k8s.io/v1", "CustomResourceDefinition", "shops.a.example", **spec),
        "rbac": make("v1", "ServiceAccount", "manager"),
        "manager": make_deployment("manager", **pod),
        "webhook": make("admissionregistration.k8s.io/v1", "ValidatingWebhookConfiguration", "hooks"),
        "certmanager": make("cert-manager.io/v1", "Certificate", "serving"),
        "samples": make("a.example/v1", "Shop", "a", size=1),
    }
    for name, value in parts.items():
        (folder / "config" / name).mkdir(parents=True)
        (folder / "config" / name / "a.yaml").write_text(json.dumps(value))
        (folder / "config" / name / "kustomization.yaml").write_text("resources: [a.yaml]")
    resources = [f"../{name}" for name in parts if name != "samples"]
    (folder / "config/default").mkdir()
    default = {"namespace": "shops", "namePrefix": "x-", "resources": [*resources, *further]}
    (folder / "config/default/kustomization.yaml").write_text(json.dumps(default))


def write_plan(folder):
    first = generate_first_plan(folder)
    (folder / PLAN).write_text(first.text)
    (folder / SETUP).write_text(first.setup)
    return read_plan(str(folder / PLAN))


@pytest.mark.long
@pytest.mark.skipif(not (shutil.which("kustomize") or shutil.which("kubectl")), reason="needs kustomize or kubectl")
def test_the_plan_has_what_config_default_renders(tmp_path):
    write_project(tmp_path)
    plan = write_plan(tmp_path)
    names = {manifest.name for manifest in plan.setup}
    assert names == {"shops", "certificates.cert-manager.io", "shops.a.example", "x-manager", "x-serving", "x-hooks"}
    assert [each.verb for each in plan.steps] == ["create", "patch", "delete", "create"]
    assert plan.container.service_account == "shops/x-manager"


@pytest.fixture
def project(tmp_path, monkeypatch):
    monkeypatch.setenv("PATH", "")
    write_project(tmp_path, "https://example.invalid/base")
    return tmp_path


def write_installation(path, name="manager", field="size", service="manager"):
    """Write one file that the API server accepts, apart from what the arguments change."""
    schema = json.loads(json.dumps(SCHEMA).replace("size", field))
    versions = [{"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": schema}}]
    spec = {"group": "a.example", "scope": "Namespaced", "names": {"kind": "Shop", "plural": "shops"}, "versions": versions}
    values = [
        make("apiextensions.k8s.io/v1", "CustomResourceDefinition", "shops.a.example", **spec),
        make_deployment(name, containers=[MANAGER]),
        make("v1", "Service", service, ports=[{"port": 80}]),
    ]
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text("\n---\n".join(map(json.dumps, values)))


@pytest.fixture
def sample(tmp_path):
    (tmp_path / "main.py").write_text("import kopf")
    (tmp_path / "sample.yaml").write_text(json.dumps(make("a.example/v1", "Shop", "a", size=1)))


@pytest.mark.usefixtures("sample")
@pytest.mark.parametrize(
    ("flaw", "reason"), [({}, None), ({"service": "s" * 64}, "63"), ({"field": "older"}, "rejects each sample")], ids=str
)
def test_the_next_installation_is_tried_after_a_rejection(tmp_path, flaw, reason):
    write_installation(tmp_path / "a.yaml", "first", **flaw)
    write_installation(tmp_path / "b.yaml", "second")
    assert write_plan(tmp_path).container.workload.name == ("second" if flaw else "first")
    notes = generate_first_plan(tmp_path).notes
    assert [note.startswith("a.yaml is not used") and reason in note for note in notes] == [True] * len(flaw)


@pytest.mark.usefixtures("sample")
def test_the_plan_says_if_the_only_installation_is_rejected(tmp_path):
    write_installation(tmp_path / "a.yaml", service="s" * 64)
    plan = write_plan(tmp_path)
    assert [*map(str, plan.setup)] == ["CustomResourceDefinition shops.a.example"]
    text = (tmp_path / PLAN).read_text()
    assert "a.yaml is not used (the API server rejects its Service" in text
    (tmp_path / PLAN).write_text(text.replace("# deploy", "deploy").replace("#   from", "  from"))
    assert read_plan(str(tmp_path / PLAN)).container.workload.name == "manager"


@pytest.mark.long
@pytest.mark.skipif(not shutil.which("helm"), reason="needs helm")
@pytest.mark.usefixtures("sample")
def test_a_chart_whose_names_get_too_long_is_released_under_its_own_name(tmp_path):
    write_installation(tmp_path / "chart/templates/all.yaml", service="{{ .Release.Name }}-" + "s" * 55)
    (tmp_path / "chart/Chart.yaml").write_text("{apiVersion: v2, name: shop, version: 1.0.0}")
    assert f"Service shop-{'s' * 55}" in map(str, write_plan(tmp_path).setup)
    assert not generate_first_plan(tmp_path).notes


@pytest.mark.parametrize(("release", "problem"), [("--debug", "the name of a Helm release"), ("shop", "it only with a chart")])
def test_a_release_needs_a_chart_and_a_name_that_helm_allows(tmp_path, release, problem):
    write_installation(tmp_path / "a.yaml")
    (tmp_path / PLAN).write_text(json.dumps({"deploy": {"from": "a.yaml", "release": release}}))
    with pytest.raises(InvalidInput, match=f"deploy.release: expected {problem}"):
        read_plan(str(tmp_path / PLAN))


def test_a_remote_base_is_not_fetched(project):
    assert "kubeproof downloads nothing" in generate_first_plan(project).notes[0]
    assert "ValidatingWebhookConfiguration hooks" in map(str, write_plan(project).setup)


def test_a_valid_sample_anywhere_replaces_an_empty_one(project):
    (project / "config/samples/a.yaml").write_text(json.dumps(make("a.example/v1", "Shop", "empty")))
    (project / "examples").mkdir()
    (project / "examples/a.yaml").write_text(json.dumps(make("a.example/v1", "Shop", "stale", old=1)))
    (project / "README.md").write_text(f"Try:\n\n```yaml\n{json.dumps(make('a.example/v1', 'Shop', 'shown', size=1))}\n```\n")
    assert {step.value["metadata"]["name"] for step in write_plan(project).steps} == {"shown"}


def test_what_shares_the_file_of_a_sample_is_in_the_setup(project):
    with (project / "config/samples/a.yaml").open("a") as file:
        file.write("\n---\n{apiVersion: v1, kind: Secret, metadata: {name: password, namespace: other}}")
    assert {"Secret password", "Namespace other"} <= {*map(str, write_plan(project).setup)}


@pytest.mark.parametrize(
    ("sample", "reason"),
    [
        ("", "no YAML file or page has a sample of Shop"),
        (json.dumps(make("a.example/v1", "Shop", "a", old=1)), "a.yaml:1: .*old"),
    ],
)
def test_a_plan_without_a_sample_shows_where_to_add_steps(project, sample, reason):
    (project / "config/samples/a.yaml").write_text(sample)
    text = commands.run(["init"], project).stdout
    assert re.search(f"wrote plan.yaml without steps, since .*{reason}", " ".join(text.split()))
    assert "`operators` is not enabled" in text
    (project / PLAN).write_text((project / PLAN).read_text().replace("# - ", "- "))
    plan = read_plan(str(project / PLAN))
    assert ([step.verb for step in plan.steps], plan.container.name) == (["create", "patch", "delete", "create"], "manager")


def test_a_controller_without_kinds_gets_the_sample_with_its_annotation(tmp_path):
    (tmp_path / "main.py").write_text("import kopf")
    own = make_deployment("restarter", containers=[MANAGER])
    (tmp_path / "install.yaml").write_text(json.dumps([ROLE, own]))
    pod = {"containers": [MANAGER | {"envFrom": [{"configMapRef": {"name": "settings"}}]}]}
    sample = make("apps/v1", "Deployment", "web", template={"metadata": {"labels": {"app": "web"}}, "spec": pod})
    sample["metadata"]["annotations"] = {"restarter.example.com/auto": "true"}
    other = make("v1", "ConfigMap", "settings") | {"data": {"unrelated": "block"}}
    (tmp_path / "README.md").write_text(f"```yaml\n{json.dumps(sample)}\n```\n```yaml\n{json.dumps(other)}\n```")
    assert "unrelated" not in generate_first_plan(tmp_path).setup
    assert [(step.verb, step.value["metadata"]["name"]) for step in write_plan(tmp_path).steps] == [
        ("create", "web"),
        ("patch", "settings"),
    ]


def test_the_source_code_tells_an_annotation_that_lacks_the_name_of_the_operator(tmp_path):
    (tmp_path / "install.yaml").write_text(json.dumps([ROLE, make_deployment("restarter", containers=[MANAGER])]))
    for name, domain in {"a": "app.kubernetes.io", "b": "other.example", "own": "rs.example"}.items():
        metadata = {"name": name, "annotations": {f"{domain}/auto": "true"}}
        (tmp_path / f"{name}.yaml").write_text(json.dumps(make("v1", "Secret", name) | {"metadata": metadata}))
    (tmp_path / "test_main.py").write_text('KEY = "other.example/auto"')
    (tmp_path / "main.py").write_text('import kopf\nKEYS = "app.kubernetes.io/name", "rs.example/"')
    assert {step.value["metadata"]["name"] for step in write_plan(tmp_path).steps} == {"own"}


@pytest.mark.parametrize(
    ("spec", "fields", "patch"),
    [
        ({"port": 80, "size": 1}, {"port": NUMBER, "size": NUMBER}, {"size": 2}),
        ({"size": 3}, {"size": NUMBER | {"maximum": 3}}, {"size": 2}),
        ({"db": {"replicas": 1}}, {"db": {"properties": {"replicas": NUMBER}}}, {"db": {"replicas": 2}}),
        ({"size": 1, "tls": True}, {"size": NUMBER | FIXED, "tls": {"type": "boolean"}}, {"tls": False}),
        ({"ttlSeconds": 1}, {"ttlSeconds": NUMBER, "suspend": {"type": "boolean"}}, {"suspend": True}),
        ({"dbRef": {}}, {"dbRef": {"properties": {"name": TEXT}}, "className": TEXT}, None),
        (None, {"foo": TEXT}, {"foo": "changed"}),
        (None, {"ip": TEXT, "edition": TEXT}, None),
        ({"image": "a"}, {"image": TEXT, "mode": TEXT | {"enum": ["a"]}}, None),
    ],
)
def test_a_change_keeps_to_the_schema(spec, fields, patch):
    assert find_patch(spec, {"properties": fields}, bool) == (patch and {"spec": patch})


def test_only_schedules_are_postponed():
    spec = {"backups": [{"schedule": "*/1 * * * *"}], "scheduler": "default", "text": "1 2 3 4 5"}
    assert postpone_schedules(spec) == spec | {"backups": [{"schedule": "0 0 29 2 *"}]}


@pytest.mark.parametrize(
    ("binding", "argument", "given", "namespace"),
    [
        ("ClusterRoleBinding", "--leader-elect", {}, "samples"),
        ("ClusterRoleBinding", "--watch-namespace=a", {}, None),
        ("ClusterRoleBinding", "--leader-elect", {"namespace": "shop"}, "shop"),
        ("RoleBinding", "--leader-elect", {}, None),
    ],
)
def test_samples_get_a_namespace_if_the_operator_watches_all(project, binding, argument, given, namespace):
    reference = {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "a"}
    parts = {
        "rbac": [ROLE, make(ROLE["apiVersion"], binding, "a") | {"roleRef": reference}],
        "manager": make_deployment("a", containers=[MANAGER | {"args": [argument]}]),
        "samples": make("a.example/v1", "Shop", "a", size=1) | {"metadata": {"name": "a", **given}},
    }
    for name, value in parts.items():
        (project / "config" / name / "a.yaml").write_text(json.dumps(value))
    assert {step.value["metadata"].get("namespace") for step in write_plan(project).steps} == {namespace}


def test_an_old_release_is_not_deployed(project):
    old = make("apiextensions.k8s.io/v1beta1", "CustomResourceDefinition", "a", group="a.example", names={"kind": "Shop"})
    (project / "old.yaml").write_text(f"{json.dumps(old)}\n---\n{(project / 'config/manager/a.yaml').read_text()}")
    shutil.rmtree(project / "config/manager")
    assert write_plan(project).container is None
    assert "old.yaml is not used (Kubernetes no longer serves" in generate_first_plan(project).text


def test_a_project_that_builds_the_operator_of_its_chart_gets_a_reason(tmp_path, monkeypatch):
    monkeypatch.setenv("PATH", "")
    (tmp_path / "shop-operator").mkdir()
    (tmp_path / "shop-operator/Chart.yaml").write_text("{apiVersion: v2, name: shop-operator, version: 1.0.0}")
    assert generate_first_plan(tmp_path) is None
    (tmp_path / "Cargo.toml").write_text('name = "shop-operator"')
    with pytest.raises(NoPlan, match="shop-operator is not used"):
        generate_first_plan(tmp_path)


def test_the_pods_of_a_sample_that_is_suspended_keep_running(project):
    assert not write_plan(project).images
    definition = project / "config/crd/a.yaml"
    definition.write_text(definition.read_text().replace(json.dumps({"size": NUMBER}), '{"suspend": {"type": "boolean"}}'))
    (project / "config/samples/a.yaml").write_text(json.dumps(make("a.example/v1", "Shop", "a", suspend=False)))
    assert len(write_plan(project).images) == 1


def test_what_the_samples_refer_to_exists(project):
    definition = project / "config/crd/a.yaml"
    fields = {"parent": TEXT, "targetNamespace": TEXT}
    definition.write_text(definition.read_text().replace(json.dumps({"size": NUMBER}), json.dumps(fields)))
    samples = [make("a.example/v1", "Shop", "a", parent="main"), make("a.example/v1", "Shop", "main", targetNamespace="app")]
    (project / "config/samples/a.yaml").write_text(json.dumps(samples))
    plan = write_plan(project)
    assert plan.steps[0].value["metadata"]["name"] == "main"
    assert "Namespace app" in map(str, plan.setup)


def set_fields(project, **fields):
    definition = project / "config/crd/a.yaml"
    definition.write_text(definition.read_text().replace(json.dumps({"size": NUMBER}), json.dumps(fields)))


def write_samples(folder, **specs):
    folder.mkdir(exist_ok=True)
    for name, spec in specs.items():
        (folder / f"{name}.yaml").write_text(json.dumps(make("a.example/v1", "Shop", name, **spec)))


def list_created(project):
    return [*dict.fromkeys(step.value["metadata"]["name"] for step in write_plan(project).steps)]


def test_a_sample_is_created_after_those_that_it_names(project):
    set_fields(project, parent=TEXT, size=NUMBER)
    write_samples(project / "config/samples", a={"parent": "b"}, c={"parent": "b"}, b={"parent": "root"}, root={"size": 1})
    assert list_created(project) == ["root", "b"]


def test_each_sample_that_cannot_be_used_is_named(project):
    set_fields(project, parent=TEXT)
    write_samples(project / "config/samples", a={"parent": "stale"}, stale={"old": 1}, other={"old": 2})
    (project / "config/samples/broken.yaml").write_text("kind: Shop\nspec: [")
    needed, *others = [note for note in generate_first_plan(project).notes if "config/samples" in note]
    assert re.match(r"a sample in config/samples/stale.yaml is not used.*\.spec\.old.*Shop a needs it", needed)
    assert [re.search(r"\w+\.yaml", note)[0] for note in others] == ["other.yaml", "broken.yaml"]


@pytest.mark.parametrize(
    "embedded", [{"apiVersion": "s3.cloud.example/v1"}, {"text": "apiVersion: s3.cloud.example/v1"}], ids=["field", "text"]
)
def test_a_sample_with_unknown_kinds_comes_last(project, embedded):
    set_fields(project, extra={"type": "object", "x-kubernetes-preserve-unknown-fields": True})
    write_samples(project / "config/samples", a={"extra": embedded})
    assert "names kinds of s3.cloud.example" in generate_first_plan(project).text
    write_samples(project / "examples", plain={"extra": {"apiVersion": "networking.k8s.io/v1"}})
    assert list_created(project) == ["plain"]


def test_a_change_that_the_api_server_rejects_is_not_written(project):
    set_fields(project, size=NUMBER, weight=NUMBER)
    definition = json.loads((project / "config/crd/a.yaml").read_text())
    definition["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["x-kubernetes-validations"] = [{"rule": "self.spec.size < 2"}]
    (project / "config/crd/a.yaml").write_text(json.dumps(definition))
    assert write_plan(project).steps[1].value["spec"] == {"weight": 2}


@pytest.mark.parametrize("resource", ["shops", "others"])
def test_a_change_that_a_webhook_may_reject_is_optional(project, resource):
    rule = {"apiGroups": ["a.example"], "apiVersions": ["v1"], "operations": ["UPDATE"], "resources": [resource]}
    hook = {"name": "a.b.c", "rules": [rule], "sideEffects": "None", "admissionReviewVersions": ["v1"]}
    hook["clientConfig"] = {"service": {"name": "hooks", "namespace": "default"}}
    path = project / "config/webhook/a.yaml"
    path.write_text(json.dumps(json.loads(path.read_text()) | {"webhooks": [hook]}))
    assert [step.verb for step in write_plan(project).steps if step.is_optional] == (["patch"] if resource == "shops" else [])


@pytest.mark.long
@pytest.mark.skipif(not shutil.which("helm"), reason="needs helm")
@pytest.mark.usefixtures("sample")
def test_a_chart_of_definitions_is_installed_too(tmp_path):
    write_installation(tmp_path / "all.txt")
    definition, workload, _ = (tmp_path / "all.txt").read_text().split("\n---\n")
    for name, text in {"controller": f"{workload}\n---\n{json.dumps(ROLE)}", "crds": definition}.items():
        (tmp_path / name / "templates").mkdir(parents=True)
        (tmp_path / name / "templates/all.yaml").write_text(text)
        (tmp_path / name / "Chart.yaml").write_text(f"{{apiVersion: v2, name: {name}, version: 1.0.0}}")
    assert 'from: ["controller", "crds"]' in generate_first_plan(tmp_path).text


@pytest.mark.parametrize(
    ("built", "recipe", "command", "expected"),
    [
        ("bin/controller-gen-v0.16.1 bin/controller bin/kustomize", "", "", "bin/controller"),
        ("bin/shop-webhook-controller bin/shop-operator", "", "", "bin/shop-operator"),
        ("bin/controller-gen bin/setup-envtest bin/shopctl bin/keeper", "", "", "bin/keeper"),
        ("bin/keeper bin/importer", "", "/usr/bin/keeper", "bin/keeper"),
        ("bin/keeper bin/importer", "", "", "bin/manager"),
        ("bin/controller-gen", "go build -o ./out/controller ./cmd", "", "out/controller"),
        ("manager", "", "", "./manager"),
    ],
)
def test_the_executable_is_told_from_tools_and_other_programs(tmp_path, built, recipe, command, expected):
    (tmp_path / "bin").mkdir()
    (tmp_path / "go.mod").touch()
    (tmp_path / "Makefile").write_text(f"build:\n\t{recipe}\n")
    for path in built.split():
        (tmp_path / path).touch(0o700)
    assert find_executable(tmp_path, command.split()) == expected


def test_an_example_for_flux_does_not_hide_an_operator_that_is_not_built_yet(tmp_path):
    write_project(tmp_path)
    (tmp_path / "config").rename(tmp_path / "deploy")
    (tmp_path / "go.mod").write_text("require sigs.k8s.io/controller-runtime v0.21.0\n")
    (tmp_path / "release.yaml").write_text(make_remote_release("1.0.0"))
    assert "build bin/manager first" in commands.run(["init"], tmp_path).stdout


@pytest.mark.parametrize("is_gitops", [False, True])
def test_a_repository_that_deploys_a_cluster_is_not_taken_for_an_operator(tmp_path, is_gitops):
    write_project(tmp_path)
    (tmp_path / "config").rename(tmp_path / "deploy")
    (tmp_path / "main.py").write_text("import kopf")
    (tmp_path / "release.yaml").write_text(make_remote_release("1.0.0") if is_gitops else "")
    text = commands.run(["init"], tmp_path).stdout
    assert ("no test of an operator is set up: Flux or Argo CD deploys this repository" in text) == is_gitops
    assert ("operators =" in (tmp_path / "kubeproof.toml").read_text()) != is_gitops


@pytest.mark.parametrize("is_built", [False, True])
def test_only_an_operator_that_is_built_is_configured(tmp_path, is_built):
    write_project(tmp_path)
    if is_built:
        (tmp_path / "bin").mkdir(exist_ok=True)
        (tmp_path / "bin/manager").touch(0o700)
    commands.run(["init"], tmp_path)
    assert ("operators" in tomllib.loads((tmp_path / "kubeproof.toml").read_text())) == is_built
