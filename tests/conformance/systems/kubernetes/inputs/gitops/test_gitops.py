"""The objects of Flux and Argo CD lead to the manifests that those tools would apply."""

import json
import shutil
import tarfile
from pathlib import Path

import pytest

from kubeproof.conformance.manifests.applications.discovery import discover
from kubeproof.conformance.manifests.settings import Settings
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.inputs.gitops.substitution import substitute
from kubeproof.conformance.systems.kubernetes.inputs.helm.charts import ChartStore, Unavailable
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import InvalidField, read_manifests
from kubeproof.conformance.systems.kubernetes.inputs.remote.chart_versions import satisfies
from kubeproof.conformance.systems.kubernetes.inputs.repository.checkouts import Checkout
from tests.conformance.cli.test_repositories import CHART, needs_helm, write
from tests.conformance.manifests.reading.test_reading import BUDGET, WEB

needs_kustomize = pytest.mark.skipif(not (shutil.which("kustomize") or shutil.which("kubectl")), reason="no kustomize")
URL = "https://example.invalid/team/deploy.git"
OWN = {"kind": "GitRepository", "name": "flux-system"}
VERSIONS = {
    "Application": "argoproj.io/v1alpha1",
    "ApplicationSet": "argoproj.io/v1alpha1",
    "Kustomization": "kustomize.toolkit.fluxcd.io/v1",
    "HelmRelease": "helm.toolkit.fluxcd.io/v2",
    "HelmRepository": "source.toolkit.fluxcd.io/v1",
}
SCALE = {"target": {"kind": "Deployment"}, "patch": '[{"op": "replace", "path": "/spec/replicas", "value": 7}]'}


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("HELM_CACHE_HOME", str(tmp_path / ".cache"))


def make(kind, name, **fields):
    content = {"spec": fields} if kind in VERSIONS else fields
    return f"---\n{json.dumps({'apiVersion': VERSIONS.get(kind, 'v1'), 'kind': kind, 'metadata': {'name': name}, **content})}\n"


def make_application(name, **source):
    return make("Application", name, source={"repoURL": URL, "path": name} | source, destination={"namespace": "shop"})


def make_kustomization(path, **spec):
    return make("Kustomization", Path(path).name, path=path, sourceRef=OWN, **{"targetNamespace": "default"} | spec)


def make_release(**spec):
    return make("HelmRelease", "web", chart={"spec": {"chart": "./charts/web", "sourceRef": OWN}}, **spec)


def make_remote_release(version):
    chart = {"spec": {"chart": "shop", "version": version, "sourceRef": {"kind": "HelmRepository", "name": "theirs"}}}
    return make("HelmRepository", "theirs", url="https://example.invalid") + make("HelmRelease", "web", chart=chart)


def make_set(generator, name, path, **spec):
    template = {"metadata": {"name": name}, "spec": {"source": {"repoURL": URL, "path": path}}}
    return make("ApplicationSet", "all", generators=[generator], template=template, **spec)


def follow(files, **settings):
    write(files)
    wanted = Settings(files=["."], **settings)
    found = discover(wanted, Limits(), ChartStore(wanted.charts), Checkout(Path(), frozenset(["team/deploy"])))
    return [application for application in found if application.may_have_pods()]


def read_deployment(application):
    [found] = [
        each.value for each in read_manifests(application.render(Limits()), Limits()) if each.value["kind"] == "Deployment"
    ]
    return found


@pytest.mark.parametrize(
    ("listings", "further", "names"),
    [
        ({".sourceignore": "old/"}, "", ["web"]),
        ({".sourceignore": "# Only this:\r\n/*\r\n!/apps/old\r\n!\r\n"}, "", ["old"]),
        ({".sourceignore": "/*\n!/apps/"}, "", ["old", "web"]),
        ({"apps/.sourceignore": "/web.yaml"}, "", ["old"]),
        ({".sourceignore": "*.yaml"}, "!/apps/web.yaml", ["web"]),
    ],
)
def test_flux_does_not_deploy_what_its_source_ignores(listings, further, names):
    root = make_kustomization("apps") + make(
        "GitRepository", "flux-system", spec={"url": URL, "ignore": further}, apiVersion=VERSIONS["HelmRepository"]
    )
    [found] = follow({"root.yaml": root, "apps/web.yaml": WEB, "apps/old/web.yaml": WEB.replace("web", "old")} | listings)
    assert [each.name for each in found.manifests if each.value["kind"] == "Deployment"] == names


def test_an_application_without_a_namespace_that_its_root_deploys_again_counts_once():
    assert len(follow({"argo/all.yaml": make_application("web") + make_application("argo"), "web/web.yaml": WEB})) == 1


def test_policies_roles_and_routes_of_other_applications_reach_only_their_workloads():
    access = ""
    for name, account in ("web", "default"), ("other", "other"):
        access += make("NetworkPolicy", name, spec={"podSelector": {"matchLabels": {"app": name}}})
        access += make("ClusterRoleBinding", name, subjects=[{"name": account, "namespace": "shop"}], roleRef={"name": name})
        access += make("ClusterRole", name) + make("Service", name, spec={"selector": {"app": name}})
        access += make("Ingress", name, spec={"defaultBackend": {"service": {"name": name}}})
    files = {"argo/all.yaml": make_application("web") + make_application("access"), "web/a.yaml": WEB, "access/a.yaml": access}
    [found] = follow(files)
    assert [each.name for each in found.neighbours] == ["web"] * 5


def test_the_vendored_modules_of_go_are_no_application():
    [found] = follow({"go.mod": "", "vendor/theirs/web.yaml": WEB, "deploy/web.yaml": WEB})
    assert found.files == ("deploy/web.yaml",)


def test_each_cluster_has_its_own_variables_and_nothing_else_is_checked():
    files = {"apps/deep/web.yaml": WEB.replace("replicas: 2", "replicas: ${count}"), "unused/web.yaml": WEB}
    variables = {"substituteFrom": [{"kind": "ConfigMap", "name": "sizes"}]}
    for name, count in ("live", "5"), ("test", "1"):
        files[f"clusters/{name}/flux-system/sync.yaml"] = make_kustomization(f"./clusters/{name}")
        files[f"clusters/{name}/apps.yaml"] = make_kustomization("../apps", postBuild=variables) + make_kustomization(
            f"{name}/sizes"
        )
        files[f"{name}/sizes/map.yaml"] = make("ConfigMap", "sizes", data={"count": count})
    found = follow(files)
    replicas = [(each.name, read_deployment(each)["spec"]["replicas"]) for each in found]
    assert replicas == [("Kustomization apps (clusters/live)", 5), ("Kustomization apps (clusters/test)", 1)]
    assert found[0].undeployed == ("unused/web.yaml",)
    assert [each.name for each in follow({}, exclude=["clusters/test"])] == ["Kustomization apps (clusters/live)"]


@pytest.mark.parametrize(
    ("old", "new", "is_known"), [("image: ", "image: ${a}/", True), ("replicas: 2", "replicas: ${a}", False)]
)
def test_an_encrypted_variable_matters_only_in_some_fields(old, new, is_known):
    root = make_kustomization("apps", postBuild={"substituteFrom": [{"kind": "Secret", "name": "all"}]})
    [found] = follow({"root.yaml": root + make("Secret", "all", data={"a": "ENC[x]"}), "apps/web.yaml": WEB.replace(old, new)})
    assert found.error is None if is_known else isinstance(found.error, Unavailable)


@pytest.mark.parametrize(
    ("text", "value"),
    [
        ("${a}", 12),
        ("${b:=x}", "x"),
        ("${b:-${a}}", 12),
        ("$${a} $a", "${a} $a"),
        ("x${b}", "x"),
        ("v${a:1}", "v2"),
        ("k: ${a}", "k: 12"),
    ],
)
def test_substitution(text, value):
    assert substitute(text, {"a": "12"}, set()) == value


@pytest.mark.parametrize(
    ("wanted", "inside", "outside"),
    [
        ("1.2.3", "v1.2.3", "1.2.4"),
        ("1.x", "1.9.0", "2.0.0"),
        ("^0.2.1", "0.2.9", "0.3.0"),
        ("~1.2.3", "1.2.10", "1.3.0"),
        (">= 1.0.0, <2", "1.5.0", "2.0.1"),
        ("1 - 2 || 4", "4.1.0", "3.0.0"),
        ("*", "1.0.0", "1.0.0-rc.1"),
    ],
)
def test_ranges_of_versions(wanted, inside, outside):
    assert (satisfies(inside, wanted), satisfies(outside, wanted)) == (True, False)


LIST = {"list": {"elements": [{"app": "a"}, {"app": "b"}]}}
FOLDERS = {"git": {"repoURL": URL, "directories": [{"path": "apps/*"}, {"path": "apps/b", "exclude": True}]}}
FILES = {"git": {"repoURL": URL, "files": [{"path": "apps/**/config.json"}]}}


@pytest.mark.long
@pytest.mark.parametrize(
    ("root", "names"),
    [
        pytest.param(make_set(LIST, "{{app}}", "apps/{{ app }}"), ["a", "b"], id="list"),
        pytest.param(
            make_set(LIST | {"selector": {"matchLabels": {"app": "b"}}}, "{{app}}", "apps/{{app}}"), ["b"], id="selector"
        ),
        pytest.param(make_set(FOLDERS, "{{path[0]}}-{{path.basename}}", "{{path}}"), ["apps-a"], id="directories"),
        pytest.param(make_set(FOLDERS, "{{index .path.segments 1}}", "{{.path.path}}", goTemplate=True), ["a"], id="go"),
        pytest.param(make_set(FILES, "{{cluster.name}}", "{{path}}"), ["east"], id="files"),
        pytest.param(
            make_set({"matrix": {"generators": [LIST, FILES]}}, "{{app}}-{{cluster.name}}", "{{path}}"),
            ["a-east", "b-east"],
            id="matrix",
        ),
        pytest.param(
            make_set(FILES, "{{.cluster.name | trunc 2}}", "apps/a", goTemplate=True),
            ["ea"],
            id="sprig",
            marks=[needs_helm, pytest.mark.long],
        ),
    ],
)
def test_generators(root, names):
    found = follow(
        {"root.yaml": root, "apps/a/web.yaml": WEB, "apps/b/web.yaml": WEB, "apps/b/config.json": '{"cluster": {"name": "east"}}'}
    )
    assert [(each.owner.name, each.error) for each in found] == [(name, None) for name in names]


@pytest.mark.parametrize(
    ("root", "error", "message"),
    [
        (make_application("web", repoURL="https://example.invalid/other/team"), Unavailable, "another repository"),
        (make_application("web", targetRevision="v1.2.0"), Unavailable, "revision v1.2.0"),
        (make_application("web", plugin={}), Unavailable, "plugin"),
        (make_application("remote"), Unavailable, "downloads nothing"),
        (make_application("inflated"), Unavailable, "--untardir inflated/charts/a-1.0.0"),
        (make_kustomization("remote"), Unavailable, "downloads nothing"),
        (make_set({"clusters": {}}, "a", "web"), Unavailable, "generator clusters"),
        (make_application("absent"), InvalidField, "expected absent in the repository"),
        (make_application("web", path=".."), InvalidField, "inside the repository"),
        (make_application("web", path=3), InvalidField, "source.path"),
    ],
    ids=range(10),
)
def test_what_is_not_rendered_has_its_reason(root, error, message, monkeypatch):
    monkeypatch.setenv("PATH", "")
    files = {
        "web/web.yaml": WEB,
        "remote/kustomization.yaml": "Resources: ['https://example.invalid/web.yaml']",
        "inflated/kustomization.yaml": "helmCharts: [{name: a, version: 1.0.0, repo: 'https://example.invalid'}]",
    }
    failed, sound = follow(files | {"root.yaml": root + make_application("sound", path="web")})
    assert (type(failed.error), message in str(failed.error), sound.error) == (error, True, None)


def test_an_application_gets_only_the_neighbours_of_its_pods():
    others = (
        "---\n".join([BUDGET, BUDGET.replace("web", "other")]) + make("ServiceAccount", "used") + make("ServiceAccount", "idle")
    )
    files = {"web/web.yaml": WEB + "      serviceAccountName: used\n", "common/all.yaml": others}
    [found] = follow(files | {"root.yaml": make_application("web") + make_application("common")})
    assert [*map(str, found.neighbours)] == ["PodDisruptionBudget web", "ServiceAccount used"]


@pytest.mark.long
@needs_kustomize
@pytest.mark.parametrize(
    "root",
    [
        make_kustomization("web", targetNamespace="live", patches=[SCALE]),
        make_application("web", kustomize={"namespace": "live", "replicas": [{"name": "web", "count": "7"}]}),
    ],
    ids=["flux", "argo"],
)
def test_patches_and_namespaces(root):
    [found] = follow({"root.yaml": root, "web/kustomization.yaml": "resources: [web.yaml]", "web/web.yaml": WEB})
    value = read_deployment(found)
    assert (value["metadata"]["namespace"], value["spec"]["replicas"]) == ("live", 7)


@pytest.mark.long
@needs_kustomize
def test_a_file_beside_a_root_is_not_lost():
    write({"web/kustomization.yaml": "resources: [web.yaml]", "web/web.yaml": WEB + make_remote_release("1"), "b.yaml": BUDGET})
    found = discover(Settings(files=["web/kustomization.yaml", "b.yaml"]), Limits(), ChartStore())
    assert [(each.name, each.files) for each in found] == [("HelmRelease web (web)", ("b.yaml",)), ("web", ("b.yaml",))]


SMALL = {"valueFiles": ["values-small.yaml"]}
MAP = make("ConfigMap", "sizes", data={"values.yaml": "replicas: 3", "count": "6"})
FROM_MAP = {"kind": "ConfigMap", "name": "sizes"}
LAYERS = {
    1: make_application("web", path="charts/web", helm=SMALL),
    4: make_application("web", path="charts/web", helm=SMALL | {"valuesObject": {"replicas": 4}}),
    5: make_application(
        "web", path="charts/web", helm={"values": "replicas: 4", "parameters": [{"name": "replicas", "value": "5"}]}
    ),
    3: MAP + make_release(valuesFrom=[FROM_MAP]),
    8: MAP + make_release(valuesFrom=[FROM_MAP], values={"replicas": 8}),
    6: MAP + make_release(valuesFrom=[FROM_MAP | {"valuesKey": "count", "targetPath": "replicas"}]),
    7: make_release(postRenderers=[{"kustomize": {"patches": [SCALE]}}]),
}


@pytest.mark.long
@needs_helm
@needs_kustomize
@pytest.mark.parametrize("replicas", LAYERS)
def test_the_order_of_values(replicas):
    [found] = follow(CHART | {"root.yaml": LAYERS[replicas]})
    assert read_deployment(found)["spec"]["replicas"] == replicas


@pytest.mark.long
@needs_helm
def test_a_remote_chart_comes_from_a_folder_or_the_cache():
    write(CHART, ".theirs")
    [found] = follow({"root.yaml": make_remote_release("1.x")})
    assert "helm pull shop --repo https://example.invalid --version 1.x" in str(found.error)
    assert read_deployment(*follow({}, charts=[".theirs/charts"]))["spec"]["replicas"] == 2
    Path(".cache/repository").mkdir(parents=True)
    with tarfile.open(".cache/repository/shop-1.0.0.tgz", "w:gz") as archive:
        archive.add(".theirs/charts/web", "shop")
    assert read_deployment(*follow({}))["spec"]["replicas"] == 2
    assert isinstance(follow({"root.yaml": make_remote_release("2.x")})[0].error, Unavailable)


@pytest.mark.long
@needs_helm
@needs_kustomize
@pytest.mark.parametrize(
    ("file", "text"),
    [
        (
            "Chart.yaml",
            "{apiVersion: v2, name: a, version: 1.0.0, dependencies: [{name: shop, version: 1.x, repository: 'file://../charts/web'}]}",
        ),
        ("kustomization.yaml", "{helmGlobals: {chartHome: ../charts}, helmCharts: [{name: web, releaseName: a}]}"),
    ],
    ids=["dependency", "helmCharts"],
)
def test_a_local_chart_is_used_without_a_change_of_the_repository(file, text):
    [found] = follow(CHART | {"root.yaml": make_application("web"), f"web/{file}": text})
    assert (read_deployment(found)["spec"]["replicas"], [*Path("web").iterdir()]) == (2, [Path("web", file)])
