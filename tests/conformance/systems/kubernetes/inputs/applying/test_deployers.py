"""Objects are rendered, and refused, as Flux, Argo CD and Helm do."""

import json
import shutil
import subprocess
from pathlib import Path

import pytest
import yaml

from kubeproof.conformance.manifests.reading.reading import read_inputs
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.applying.hooks import guess_deployer, is_awaited, read_annotations
from kubeproof.conformance.systems.kubernetes.inputs.applying.updates import NotReplaced
from kubeproof.conformance.systems.kubernetes.inputs.helm.charts import Unavailable
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import read_manifests
from tests.conformance.cli.test_repositories import CHART, needs_helm, write
from tests.conformance.manifests.reading.test_reading import BUDGET, WEB
from tests.conformance.systems.kubernetes.inputs.gitops.test_gitops import (
    SCALE,
    URL,
    follow,
    make,
    make_application,
    make_kustomization,
    make_release,
    make_remote_release,
    needs_kustomize,
    read_deployment,
)

pytestmark = [pytest.mark.long, needs_kustomize]
PLAIN = {"web/web.yaml": WEB}
IMAGE = yaml.safe_load(WEB)["spec"]["template"]["spec"]["containers"][0]["image"].partition(":")[0]
REMOTE_CHART = {"name": "cache", "version": "1.0.0", "repo": "https://example.invalid"}


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("HELM_CACHE_HOME", str(tmp_path / ".cache"))


def make_overlay(**fields):
    return PLAIN | {"web/kustomization.yaml": json.dumps({"kind": "Kustomization", "resources": ["web.yaml"]} | fields)}


def make_job(image="a", hook=None):
    pod = {"restartPolicy": "Never", "containers": [{"name": "a", "image": image}]}
    metadata = {"name": "migrate", "annotations": {"helm.sh/hook": hook} if hook else {}}
    return make("Job", "migrate", apiVersion="batch/v1", metadata=metadata, spec={"template": {"spec": pod}})


def make_controller(name, version, *args):
    spec = {"template": {"spec": {"containers": [{"image": f"fluxcd/{name}:{version}", "args": args}]}}}
    return make("Deployment", name, metadata={"name": name, "namespace": "flux-system"}, spec=spec)


def deploy(root, files):
    return follow({"root.yaml": root} | files)[0]


def list_objects(application, kind):
    return [each.value for each in read_manifests(application.render(Limits()), Limits()) if each.value["kind"] == kind]


def read_update(root, before, after):
    old, new = [deploy(root, {"web/web.yaml": text}) for text in (before, after)]
    return read_inputs(new.render(Limits()), Limits(), deployed=old.render(Limits()), deployer=new.deployer)


def test_flux_writes_its_fields_into_the_kustomization():
    images = [{"name": IMAGE, "newName": "mirror", "newTag": 1, "unknown": True}]
    files = make_overlay(
        namePrefix="a-", replicas=[{"name": "web", "count": 3}], images=images, commonLabels={"a": 1}, unknown=True
    )
    value = read_deployment(
        deploy(make_kustomization("web", namePrefix="b-", patches=[SCALE], images=[{"name": IMAGE, "newTag": "2"}]), files)
    )
    assert (value["metadata"]["name"], value["spec"]["replicas"]) == ("b-web", 3)
    assert value["spec"]["template"]["spec"]["containers"][0]["image"] == "mirror:2"
    assert {str(file): file.read_text() for file in Path("web").iterdir()} == files


@pytest.mark.skipif(not shutil.which("kustomize"), reason="kubectl cannot edit a kustomization")
@pytest.mark.parametrize("image", [f"{IMAGE}:2", f"{IMAGE}=*:2", f"{IMAGE}=other"])
def test_argo_cd_edits_as_kustomize_does(image):
    files = make_overlay(
        namePrefix="a-", replicas=[{"name": "web", "count": 3}], images=[{"name": IMAGE, "newName": "b", "newTag": "c"}]
    )
    options = {"namePrefix": "b-", "images": [image], "replicas": [{"name": "web", "count": 4}], "commonLabels": {"a": "b"}}
    ours = read_deployment(deploy(make_application("web", kustomize=options), files))
    for edit in "set nameprefix b-", f"set image {image}", "set replicas web=4", "add label a:b":
        subprocess.run(["kustomize", "edit", *edit.split()], cwd="web", check=True)
    del ours["metadata"]["annotations"]
    assert ours == yaml.safe_load(subprocess.check_output(["kustomize", "build", "web"]))


@pytest.mark.parametrize(
    ("name", "text", "fails"),
    [("notes.yaml", "a: b", True), ("copy.yaml", WEB, True), ("empty.yaml", "# off", False), (".sops.yaml", "a: b", False)],
    ids=["stray", "twice", "empty", "ignored"],
)
def test_flux_builds_all_yaml_of_a_plain_folder(name, text, fails):
    assert bool(deploy(make_kustomization("web"), PLAIN | {f"web/{name}": text}).error) == fails


@pytest.mark.parametrize("files", [{"none/README": ""}, {"none/kustomization.yaml": "kind: Kustomization\nresources:"}])
def test_flux_builds_an_empty_folder(files):
    assert not follow(files | {"root.yaml": make_kustomization("none", targetNamespace="")})


def test_stray_yaml_is_reported_at_its_line():
    assert deploy(make_kustomization("web"), PLAIN | {"web/notes.yaml": "\na: b"}).error.args[:2] == ("web/notes.yaml", 2)


@pytest.mark.parametrize(("text", "fails"), [("${all[@]}", True), ("$${all[@]} ${1}", False)])
def test_flux_cannot_parse_an_array_of_bash(text, fails):
    root = make_kustomization("web", postBuild={"substitute": {"a": "b"}})
    assert bool(deploy(root, {"web/web.yaml": WEB + make("ConfigMap", "a", data={"a": text})}).refusals) == fails


def test_flux_reads_hidden_folders():
    assert list_objects(deploy(make_kustomization("web"), PLAIN | {"web/.made/a.yaml": BUDGET}), "PodDisruptionBudget")


def test_flux_has_no_default_namespace():
    others = make("Namespace", "a") + make("Issuer", "a", apiVersion="example.com/v1")
    found = deploy(make_kustomization("web", targetNamespace=""), {"web/web.yaml": WEB + others})
    assert [(each.cause.kind, each.is_certain) for each in found.refusals] == [("Deployment", True)]
    assert not deploy(make_kustomization("web"), {}).refusals


def test_force_replaces_only_what_cannot_be_updated():
    root = make_kustomization("web", force=True)
    read_update(root, WEB + make_job("a"), WEB.replace("image: ", "image: other-") + make_job("b"))
    with pytest.raises(NotReplaced, match="force deletes it"):
        read_update(root, WEB, WEB.replace("app: web", "app: other"))


def test_a_kustomization_has_no_hooks():
    versions = [WEB + make_job(image, "pre-upgrade") for image in "ab"]
    read_update(make_application("web"), *versions)
    with pytest.raises(NotReplaced):
        read_update(make_kustomization("web"), *versions)


@pytest.mark.parametrize(("defined", "certainties"), [(None, [False]), (["chart"], [True]), (["chart", "replicas"], [])])
def test_a_release_has_only_the_fields_of_its_definition(defined, certainties):
    root = make_remote_release("1").replace('{"chart": {', '{"replicas": 3, "chart": {')
    if defined:
        schema = {"openAPIV3Schema": {"properties": {"spec": {"properties": {name: {} for name in defined}}}}}
        root += make(
            "CustomResourceDefinition",
            "helmreleases.helm.toolkit.fluxcd.io",
            spec={"versions": [{"name": "v2", "schema": schema}]},
        )
    assert [each.is_certain for each in deploy(root, {}).refusals] == certainties


@needs_helm
@pytest.mark.parametrize("is_disabled", [False, True])
def test_a_release_waits_for_jobs(is_disabled):
    action = {"disableWaitForJobs": is_disabled}
    assert is_awaited({"kind": "Job"}, deploy(make_release(install=action, upgrade=action), CHART).deployer) != is_disabled


def test_helm_by_itself_waits_only_for_hooks():
    values = [yaml.safe_load(text) for text in (WEB, make_job(hook="post-install"))]
    assert [is_awaited(value, guess_deployer(values)) for value in values] == [False, True]
    assert is_awaited(values[0], follow(PLAIN, wait=True)[0].deployer)


@needs_helm
@pytest.mark.parametrize(
    ("strategy", "version", "image"), [(None, "", "b"), ("nohooks", "", "a"), (None, "v1.4.0", "a"), ("separate", "", "b")]
)
def test_hooks_reach_post_renderers(strategy, version, image):
    root = make_release(postRenderStrategy=strategy, postRenderers=[{"kustomize": {"images": [{"name": "a", "newName": "b"}]}}])
    files = CHART | {"charts/web/templates/job.yaml": make_job("a", "pre-upgrade")}
    [job] = list_objects(deploy(root + make_controller("helm-controller", version), files), "Job")
    assert job["spec"]["template"]["spec"]["containers"][0]["image"] == image


@needs_helm
def test_an_edit_of_a_local_chart_waits_for_its_next_version():
    assert "only with its next version" in str(deploy(make_release(), CHART).assumptions)
    assert not deploy(make_release().replace('"sourceRef"', '"reconcileStrategy": "Revision", "sourceRef"'), {}).assumptions


@pytest.mark.parametrize(
    ("version", "option", "fails"),
    [
        ("v1.9.0", "", True),
        ("v1.8.0", "", False),
        ("", "", False),
        ("v1.9.0", "--feature-gates=StrictPostBuildSubstitutions=false", False),
    ],
)
def test_an_unset_variable_fails_where_flux_is_strict(version, option, fails):
    root = make_kustomization("web", postBuild={"substitute": {"a": "b"}}) + make_controller(
        "kustomize-controller", version, option
    )
    assert bool(deploy(root, {"web/web.yaml": WEB.replace("image: ", "image: ${c}")}).refusals) == fails


@pytest.mark.parametrize(
    ("options", "fails"),
    [
        ({"directory": {"recurse": True}}, True),
        ({"directory": {"recurse": False}, "helm": {}}, False),
        ({"directory": {"exclude": "kustomization.yaml"}}, False),
        ({"helm": {"releaseName": "a"}}, True),
        ({"directory": {"include": "web.yaml"}, "kustomize": {"namePrefix": "a"}}, True),
    ],
)
def test_the_options_of_a_source_choose_its_tool(options, fails):
    assert bool(deploy(make_application("web", **options), make_overlay()).error) == fails


@pytest.mark.parametrize(
    ("text", "fails"),
    [
        (f"# +argocd:skip-file-rendering\n{BUDGET}a: [", False),
        ("a: [", False),
        ("{metadata: a, spec: b}", False),
        (f"{BUDGET}a: [", True),
    ],
    ids=["marked", "unrelated", "no kind", "broken"],
)
def test_argo_cd_skips_some_files(text, fails):
    assert bool(deploy(make_application("web"), PLAIN | {"web/other.yaml": text}).error) == fails


@needs_helm
@pytest.mark.parametrize(
    ("names", "replicas"), [(["/env/*.yaml"], 4), (["../../env/**/*.yaml", "/env/a.yaml"], 3), (["no*"], None)]
)
def test_value_files_may_be_patterns(names, replicas):
    files = CHART | {"env/a.yaml": "replicas: 3", "env/b.yaml": "replicas: 4"}
    found = deploy(make_application("web", path="charts/web", helm={"valueFiles": names}), files)
    assert (None if found.error else read_deployment(found)["spec"]["replicas"]) == replicas


@pytest.mark.parametrize(
    ("options", "certainties"), [(None, [False]), ("--enable-helm", [True]), ("--load-restrictor LoadRestrictionsNone", [])]
)
def test_argo_cd_reads_outside_of_a_kustomization_only_with_an_option(options, certainties):
    files = make_overlay(resources=["../common/web.yaml"]) | {"common/web.yaml": WEB}
    if options:
        files["argocd/values.yaml"] = f"configs: {{cm: {{kustomize.buildOptions: {options}}}}}"
    assert [each.is_certain for each in deploy(make_application("web"), files).refusals] == certainties


@pytest.mark.parametrize("prunes", [False, True])
def test_argo_cd_prunes_only_on_request(prunes):
    root = make("Application", "web", source={"repoURL": URL, "path": "web"}, syncPolicy={"automated": {"prune": prunes}})
    inputs = read_update(root, f"{WEB}---\n{BUDGET}", WEB)
    assert any(value["kind"] == "PodDisruptionBudget" for value in inputs.objects) != prunes


@needs_helm
@pytest.mark.parametrize(
    ("root", "phases"),
    [
        ("", ["pre-upgrade", "pre-install"]),
        (make_release(), ["pre-upgrade", "pre-install"]),
        (make_application("web", path="charts/web"), ["pre-install,pre-upgrade"]),
    ],
    ids=["helm", "flux", "argo"],
)
def test_each_operation_has_the_hooks_that_it_renders(root, phases):
    files = CHART | {"charts/web/templates/job.yaml": make_job("a{{ .Release.IsUpgrade }}", "pre-install,pre-upgrade")}
    assert [read_annotations(job)["helm.sh/hook"] for job in list_objects(deploy(root, files), "Job")] == phases


@needs_helm
@pytest.mark.parametrize(("condition", "fails"), [("true", True), ('(not (lookup "v1" "Secret" "a" "b"))', False)])
def test_an_upgrade_must_render_unless_it_queries_the_cluster(condition, fails):
    text = "{{ if and .Release.IsUpgrade " + condition + ' }}{{ fail "no" }}{{ end }}'
    assert bool(deploy(make_release(), CHART | {"charts/web/templates/a.yaml": text}).error) == fails


@pytest.mark.parametrize("root", ["", make_application("web")], ids=["alone", "argo"])
def test_ksops_hides_nothing(root):
    files = make_overlay(generators=["ksops.yaml"], namespace="live") | {
        "web/ksops.yaml": make("ksops", "a", apiVersion="viaduct.ai/v1", files=["secret.enc.yaml"]),
        "web/secret.enc.yaml": make("Secret", "login", data={"password": "ENC[a]"}, sops={"version": "3"}),
    }
    [found] = follow(files | {"root.yaml": root})
    [secret] = list_objects(found, "Secret")
    assert (secret["metadata"]["namespace"], [*secret["data"]], bool(read_deployment(found))) == ("live", ["password"], True)
    assert deploy(make_kustomization("web"), {}).refusals
    Path("web/secret.enc.yaml").unlink()
    with pytest.raises(InvalidInput, match="file of ksops"):
        read_deployment(deploy(root, {}))


@pytest.mark.parametrize("root", ["", make_application("live")], ids=["alone", "argo"])
@pytest.mark.parametrize(
    "fields",
    [{"helmCharts": [REMOTE_CHART]}, {"bases": ["https://example.invalid/a.yaml"]}, {"generators": [make("Vault", "a")]}],
    ids=["chart", "base", "plugin"],
)
def test_a_remote_part_hides_only_itself(root, fields):
    patches = [{"patch": make("Deployment", name, apiVersion="apps/v1", spec={"replicas": 5})} for name in ("web", "cache")]
    live = {"live/kustomization.yaml": json.dumps({"resources": ["../web"], "patches": patches})}
    local, remote = follow(make_overlay(**fields) | live | {"root.yaml": root})
    assert (read_deployment(local)["spec"]["replicas"], type(remote.error), remote.part_of) == (5, Unavailable, local.name)


def test_a_remote_component_may_change_all_of_its_kustomization_and_no_other():
    write(make_overlay(components=["https://example.invalid/a"]) | {"api.yaml": WEB.replace("web", "api")}, "apps")
    local, remote = follow({"root.yaml": make_kustomization("apps")})
    assert (read_deployment(local)["metadata"]["name"], type(remote.error)) == ("api", Unavailable)


def test_a_remote_source_hides_only_itself():
    sources = [{"repoURL": "https://example.invalid", "chart": "cache"}, {"repoURL": URL, "path": "web"}]
    local, remote = follow(PLAIN | {"root.yaml": make("Application", "web", sources=sources)})
    assert (bool(read_deployment(local)), type(remote.error)) == (True, Unavailable)


@pytest.mark.parametrize(("name", "is_refused"), [("default", False), ("shop", True)])
def test_an_empty_project_keeps_what_argo_cd_has_created(name, is_refused):
    root = make("Application", "web", project=name, source={"repoURL": URL, "path": "web"}) + make("AppProject", name, spec={})
    found = deploy(root, PLAIN)
    assert (bool(found.refusals), bool(read_deployment(found))) == (is_refused, True)


@pytest.mark.parametrize(("listing", "has_defaults"), [("# nothing", True), ("*.md", False)])
def test_any_pattern_of_a_source_replaces_its_defaults(listing, has_defaults):
    root = make_kustomization("web")
    assert bool(deploy(root, PLAIN | {"docs/.sourceignore": listing, "web/.sops.yaml": "a: b"}).error) != has_defaults
    files = make_overlay(configMapGenerator=[{"name": "logo", "files": ["logo.png"]}]) | {"web/logo.png": "a"}
    assert bool(deploy(root, files).error) == has_defaults


def test_flux_refuses_each_key_that_is_no_variable():
    root = make_kustomization("web", postBuild={"substitute": {"time-zone": "a", "_zone1": "b", "1st": "c"}})
    assert [each.field for each in deploy(root, PLAIN).refusals] == ["time-zone", "1st"]


def test_replicas_may_name_an_object_of_a_remote_base():
    replicas = [{"name": "proxy", "count": 2}, {"name": "web", "count": 7}]
    files = make_overlay(resources=["web.yaml", "https://example.invalid/proxy"], namePrefix="a-", replicas=replicas)
    assert read_deployment(deploy(make_kustomization("web"), files))["spec"]["replicas"] == 7


@needs_helm
@pytest.mark.parametrize(
    ("root", "revisions"),
    [
        ("", "23"),
        (make_release(postRenderers=[{"kustomize": {}}]), "23"),
        (make_application("charts/web", helm={"releaseName": "web"}), "11"),
        (make_remote_release("*"), "23"),
    ],
    ids=["Helm", "Flux", "Argo CD", "archive"],
)
def test_an_upgrade_has_the_next_revision(root, revisions):
    write(CHART | {"charts/web/templates/job.yaml": make_job().replace("migrate", "job-{{ $.Release.Revision }}")})
    subprocess.run(["helm", "package", "charts/web", "-d", ".cache/repository"], check=True)
    found = deploy(root, {})
    jobs = [*list_objects(found, "Job"), *list_objects(found.advance(), "Job")]
    assert [job["metadata"]["name"] for job in jobs] == [f"job-{revision}" for revision in revisions]


def test_a_chart_does_not_get_the_defaults_of_another():
    found = follow(CHART | {"other/values.yaml": "a: b", "other/templates/NOTES.txt": "", "live/values.yaml": "a: b"})
    assert {"live/values.yaml", "other/values.yaml"} & {file for each in found for file in each.chart.values} == {
        "live/values.yaml"
    }
