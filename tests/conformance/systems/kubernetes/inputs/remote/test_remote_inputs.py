"""Each way to name a remote chart or base leads to what Helm and kustomize get, and `verify --base` checks that."""

import json
import os
import shutil
import subprocess
from contextlib import chdir
from pathlib import Path

import pytest
import yaml
from click.testing import CliRunner

from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.manifests.applications.discovery import discover
from kubeproof.conformance.manifests.settings import Settings
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.helm.charts import ChartStore
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import read_manifests
from kubeproof.conformance.systems.kubernetes.inputs.remote.chart_versions import choose_version
from kubeproof.conformance.systems.kubernetes.inputs.remote.downloads import Downloads
from tests.conformance.cli.test_manifests_command import invoke
from tests.conformance.cli.test_pull_requests import commit, configure, git, verify
from tests.conformance.cli.test_repositories import SINGLE, needs_helm, needs_kustomize, write
from tests.conformance.manifests.reading.test_reading import BOTH, BUDGET
from tests.conformance.manifests.repairs.test_repairs import apply_diff
from tests.conformance.systems.kubernetes.inputs.gitops.test_gitops import make, make_application, make_kustomization
from tests.conformance.systems.kubernetes.inputs.remote.servers import PASSWORD, REPLICAS, make_chart, run_registry
from tests.sampling import sample

pytestmark = [pytest.mark.long, needs_helm, needs_kustomize]
GIT = "URL/their/bases.git"
THEIRS = {"kind": "GitRepository", "name": "theirs"}
BASES = {"base/kustomization.yaml": "resources: [web.yaml]", "base/web.yaml": BOTH, "plain/web.yaml": BOTH}
INFLATED = {"name": "shop", "repo": "URL", "version": "1.9.0", "releaseName": "web"}


def make_source(kind, **spec):
    return make(kind, "theirs", apiVersion="source.toolkit.fluxcd.io/v1", spec=spec)


def make_release(version, url="URL", **fields):
    spec = {"chart": "shop", "version": version, "sourceRef": {"kind": "HelmRepository", "name": "theirs"}, **fields}
    return {"a.yaml": make("HelmRepository", "theirs", url=url) + make("HelmRelease", "web", chart={"spec": spec})}


def make_overlay(**fields):
    return {"web/kustomization.yaml": json.dumps(fields)}


def make_helmfile(**release):
    return {
        "helmfile.yaml": json.dumps({"repositories": [{"name": "a", "url": "URL"}], "releases": [{"name": "web", **release}]})
    }


def make_umbrella(url):
    dependency = {"name": "shop", "version": "~1.9", "repository": url}
    return {"web/Chart.yaml": json.dumps({"apiVersion": "v2", "name": "web", "version": "1.0.0", "dependencies": [dependency]})}


def allow(*servers):
    return {"kubeproof.toml": f"download_from = {[each.host for each in servers]}\n{configure()['kubeproof.toml']}"}


def render(host):
    found = discover(Settings(files=["."]), Limits(), ChartStore((), Downloads([host])))
    return [manifest for application in found for manifest in read_manifests(application.render(Limits()), Limits())]


def count_replicas(host):
    [deployment] = [each for each in render(host) if each.value["kind"] == "Deployment"]
    assert "downloads" not in deployment.origin.file
    return deployment.value["spec"]["replicas"]


def run(*arguments):
    return subprocess.run(arguments, check=True, capture_output=True, text=True).stdout


SOURCE = make_source("GitRepository", url=GIT, ref={"branch": "main"})
WAYS = {
    "flux": (make_release("1.x"), 4),
    "flux-values": (make_release("1.0.0", valuesFiles=["large.yaml"]), 9),
    "flux-git-chart": (
        {"a.yaml": SOURCE + make("HelmRelease", "web", chart={"spec": {"chart": "shop", "sourceRef": THEIRS}})},
        3,
    ),
    "flux-git": ({"a.yaml": SOURCE + make("Kustomization", "web", path="plain", sourceRef=THEIRS, targetNamespace="a")}, 2),
    "flux-base": ({"a.yaml": make_kustomization("web")} | make_overlay(resources=[f"{GIT}//base"]), 2),
    "argo": ({"a.yaml": make_application("web", repoURL="URL", chart="shop", helm={"valueFiles": ["URL/values.yaml"]})}, 7),
    "argo-git": ({"a.yaml": make_application("shop", repoURL=GIT, helm={"valueFiles": ["large.yaml"]})}, 9),
    "argo-folder": ({"a.yaml": make_application("plain", repoURL=GIT)}, 2),
    "helmfile": (make_helmfile(chart="a/shop", version="1.9.0"), 3),
    "helmfile-git": (make_helmfile(chart=f"git::{GIT}@shop?ref=main", values=[f"git::{GIT}@shop/large.yaml?ref=main"]), 9),
    "helmfile-archive": (make_helmfile(chart="URL/shop-1.0.0.tgz", values=["URL/values.yaml"]), 7),
    "dependency": (make_umbrella("URL"), 3),
    "helmCharts": (make_overlay(helmCharts=[INFLATED]), 3),
    "nested-helmCharts": (make_overlay(resources=[f"{GIT}//web"]), 3),
}


@pytest.mark.parametrize("cache", ["outside", pytest.param("inside", marks=pytest.mark.slow)])
@pytest.mark.parametrize(
    "way", sample([*WAYS], ["flux-values", "flux-git", "argo", "helmfile-git", "dependency", "nested-helmCharts"])
)
def test_a_remote_input_is_downloaded_and_then_needs_no_server(server, way, cache, monkeypatch):
    if cache == "inside":
        monkeypatch.setenv("XDG_CACHE_HOME", str(Path(".cache").absolute()))
    files, replicas = WAYS[way]
    server.commit(BASES | make_chart("1.9.0") | make_overlay(helmCharts=[INFLATED | {"repo": server.url}]))
    (server.folder / "values.yaml").write_text("replicas: 7")
    write({name: text.replace('"URL', f'"{server.url}').replace("::URL", f"::{server.url}") for name, text in files.items()})
    assert count_replicas(server.host) == replicas
    server.is_private = True
    assert count_replicas(server.host) == replicas


@pytest.mark.parametrize("wanted", ["", "^1.0", "<1.10", ">=1.0.0-0", "^2.1.0-beta.2", "~> 1.9", "=> 1.9, =< 1.10"])
def test_a_range_among_local_charts_gets_the_version_that_helm_chooses(server, wanted):
    copy = Downloads([server.host]).fetch_chart(server.url, "shop", wanted, Limits())
    assert copy.assumptions[0].endswith(f" is at {choose_version(REPLICAS, wanted)}")


@pytest.mark.skipif(not shutil.which("docker-registry"), reason="no docker-registry")
def test_a_registry_serves_what_helm_has_pushed(server, home):
    with run_registry(home) as host:
        url = f"oci://{host}/charts"
        for version in "1.0.0", "1.9.0":
            run("helm", "push", "--plain-http", server.folder / f"shop-{version}.tgz", url)
        digest = next(home.rglob("tags/1.0.0/current/link")).read_text()
        release = make("HelmRelease", "web", chartRef=THEIRS | {"kind": "OCIRepository"})
        write({"a.yaml": release + make_source("OCIRepository", url=f"{url}/shop", ref={"tag": "1.9.0", "digest": digest})})
        assert count_replicas(host) == 2
        write({"a.yaml": make_application("web", repoURL=f"{host}/charts", chart="shop", targetRevision="1.0.0")})
        assert count_replicas(host) == 2
        if shutil.which("oras"):
            source = THEIRS | {"kind": "OCIRepository"}
            owner = make("Kustomization", "web", path="shop/plain", sourceRef=source, targetNamespace="a")
            write({"a.yaml": owner + make_source("OCIRepository", url=f"{url}/shop", ref={"tag": "1.9.0"})})
            assert count_replicas(host) == 2
        write(make_release("1.x", url))
        assert count_replicas(host) == 3
    assert count_replicas(host) == 3


@pytest.mark.skipif(not shutil.which("kustomize"), reason="no kustomize")
def test_nested_bases_and_files_give_what_kustomize_builds(server):
    server.commit(BASES | {"part/kustomization.yaml": "{kind: Component, commonAnnotations: {a: b}}"})
    server.commit(make_overlay(resources=[f"{server.url}/their/bases.git/base?ref=main"], namePrefix="a-"), "their/outer.git")
    (server.folder / "account.yaml").write_text(make("ServiceAccount", "a"))
    (server.folder / "patch.yaml").write_text(make("Deployment", "web", apiVersion="apps/v1", spec={"replicas": 6}))
    write(
        make_overlay(
            resources=[f"{server.url}/their/outer.git//web", f"{server.url}/account.yaml"],
            components=[f"{server.url}/their/bases.git//part"],
            patches=[{"path": f"{server.url}/patch.yaml"}],
            configMapGenerator=[{"name": "a", "files": [f"{server.url}/patch.yaml", f"b={server.url}/patch.yaml"]}],
        )
    )
    assert [each.value for each in render(server.host)] == [*yaml.safe_load_all(run("kustomize", "build", "web"))]


def test_a_remote_base_reaches_no_unlisted_host_and_no_local_file(server, other, home):
    (home / "web.yaml").write_text(BOTH)
    for resource, problem in (f"{other.url}/a.yaml", f"add {other.host}"), (str(home / "web.yaml"), "its own repository"):
        revision = server.commit(make_overlay(resources=[resource]))
        write(make_overlay(resources=[f"{server.url}/their/bases.git//web?ref={revision}"]))
        with pytest.raises(InvalidInput, match=problem):
            render(server.host)
    assert other.requests == []


def test_a_new_version_of_a_chart_is_compared_with_the_former_one(server):
    commit(allow(server) | make_release("1.0.0", server.url))
    write(make_release("1.9.0", server.url))
    assert [*verify().values()] == ["holds"]
    write(make_release("2.0.0", server.url))
    assert [*verify().values()] == ["violated"]


@pytest.mark.parametrize("has_owner", sample([False, True], [True]))
def test_a_new_commit_of_a_base_fails_only_for_a_new_violation(server, has_owner):
    def refer_to(text):
        revision = server.commit(BASES | {"base/web.yaml": text})
        if has_owner:
            return {"a.yaml": make_application("base", repoURL=f"{server.url}/their/bases.git", targetRevision=revision)}
        return make_overlay(resources=[f"{server.url}/their/bases.git//base?ref={revision}"])

    commit(allow(server) | refer_to(BOTH))
    commit(allow(server) | refer_to(SINGLE))
    assert [*verify("--base HEAD~").values()] == ["violated"]
    write(refer_to(SINGLE.replace("image: ", "image: other-")))
    assert [*verify().values()] == ["holds"]


def test_a_change_cannot_add_a_host(server, other, tmp_path):
    commit(allow(server) | make_release("1.0.0", server.url))
    git("branch", "target")
    commit(allow(server, other) | make_release("1.0.0", other.url))
    code, results = invoke("verify --base target")
    assert (code, other.requests) == (2, [])
    assert f"add {other.host} to download_from of the base" in str(results)
    git("commit", "--allow-empty", "-m", "Hide the base")
    git("clone", "--depth=1", "--no-single-branch", tmp_path.as_uri(), ".clone")
    with chdir(".clone"):
        assert (invoke("verify --base origin/target")[0], other.requests) == (2, [])
    assert (invoke("manifests .")[0], other.requests) == (2, [])
    assert invoke("verify")[0] == 0


def test_a_failed_download_is_a_gap_of_its_application_alone(server):
    commit(allow(server))
    url = f"http://user:{PASSWORD}@{server.host}"
    write(make_release("1.0.0", url) | make_overlay(resources=[f"{url}/absent.yaml?token={PASSWORD}"]))
    _, results = invoke("verify --base HEAD")
    verdicts = {result["subject"].split()[0]: result["verdict"] for result in results}
    assert verdicts == {"HelmRelease": "holds", "web": "unknown", ".": "holds", "--base": "holds"}
    assert "status 404" in str(results)
    assert PASSWORD not in str(results)


def test_a_failed_download_blocks_a_change_of_what_its_pods_may_use(server):
    budget = BUDGET.replace("name: web", "name: second")
    commit(allow(server) | {"root.yaml": make_kustomization("apps"), "apps/a.yaml": make_release("1.0.0", server.url)["a.yaml"]})
    server.is_private = True
    assert invoke("verify --base HEAD")[0] == 0
    write({"apps/budget.yaml": budget})
    code, results = invoke("verify --base HEAD")
    assert (code, "log in first" in str(results[-1]["diagnosis"]["problems"][0]["fixes"][0])) == (2, True)
    server.is_private = False
    assert invoke("verify --base HEAD")[0] == 1


@pytest.mark.parametrize(("name", "is_late", "code"), [("web", False, 0), ("*", False, 2), ("web", True, 2)])
def test_a_failed_download_is_accepted_only_by_name_and_if_its_host_refuses(server, monkeypatch, name, is_late, code):
    entry = f'\naccept = [{{ property = "left_out", object = "helmrelease/{name}", reason = "private" }}]'
    commit({"kubeproof.toml": allow(server)["kubeproof.toml"] + entry} | make_release("1.0.0", server.url))
    write(make_release("2.0.0", server.url))
    server.is_private = not is_late
    if is_late:
        monkeypatch.setattr("kubeproof.conformance.systems.kubernetes.inputs.remote.transfer.SECONDS_MAX", -1)
    assert invoke("verify --base HEAD")[0] == code


def test_a_download_needs_no_home_and_the_result_names_its_protection(server, has_namespace, monkeypatch):
    commit(allow(server) | make_release("1.0.0", server.url))
    write(make_release("2.0.0", server.url))
    for name in "XDG_CACHE_HOME", "HELM_CONFIG_HOME", "DOCKER_CONFIG":
        monkeypatch.setenv(name, os.devnull)
    code, results = invoke("verify --base HEAD")
    assert (code, results[-1]["hosts_enforced_by"]) == (1, ["namespace" if has_namespace else "proxy"])


def test_one_run_names_all_missing_hosts_and_a_redirect_to_one_does_not_pass(server, other):
    other.rename("storage.test")
    server.redirect("/index.yaml", f"{other.url}/index.yaml")
    dependencies = [{"name": name, "version": "1.0.0", "repository": f"https://{name}.test"} for name in "ab"]
    umbrella = json.dumps({"apiVersion": "v2", "name": "top", "version": "1.0.0", "dependencies": dependencies})
    commit(allow(server) | make_release("1.0.0", server.url) | {"top/Chart.yaml": umbrella})
    write(make_release("1.9.0", server.url) | {"top/values.yaml": "a: 1"})
    code, results = invoke("verify --base HEAD")
    assert (code, other.requests) == (2, [])
    for hosts in "a.test, b.test", other.host:
        assert f"add {hosts} to download_from of the base" in str(results)


@pytest.mark.parametrize("options", ["", "--base HEAD"])
def test_the_result_says_that_a_dependency_comes_from_the_cache(server, options):
    commit(allow(server) | make_umbrella(server.url))
    render(server.host)
    server.is_private = True
    write({"web/values.yaml": "shop: {replicas: 4}"})
    code, results = invoke(f"verify --no-shipped {options}")
    assert (code, "the cached copy of the chart shop ~1.9 is used" in str(results[-1]["warnings"])) == (0, True)


def test_a_pull_request_asks_only_about_the_chart_that_it_reaches(server):
    """The chart that is published again reads a value which the cached one ignores."""
    other = make_application("other", repoURL=f"{server.url}/other", chart="shop", targetRevision="1.0.0")
    other = other.replace('"namespace": "shop"', '"namespace": "other"')
    server.redirect("/other/index.yaml", f"{server.url}/index.yaml")
    server.publish_charts(f"{server.url}/")

    def deploy(**values):
        web = make_application("web", repoURL=server.url, chart="shop", targetRevision="1.9.0", helm={"valuesObject": values})
        return {"a.yaml": web + other}

    commit(allow(server) | deploy(count=2))
    render(server.host)
    server.requests.clear()
    assert (verify(), server.requests) == ({}, [])
    write(deploy(count=1))
    assert (verify(), server.requests) == ({}, [("/index.yaml", None)])
    template = make_chart("1.9.0")["shop/templates/web.yaml"].replace(".Values.replicas", "(.Values.count | default 2)")
    server.publish_charts(f"{server.url}/", {"shop/templates/web.yaml": template})
    code, results = invoke("verify --base HEAD")
    assert (code, "shop 1.9.0 was published again" in str(results[-1]["warnings"])) == (1, True)
    assert "/other/index.yaml" not in dict(server.requests)


def test_a_base_that_is_no_longer_served_makes_no_violation_new(server):
    (server.folder / "new.yaml").write_text(SINGLE)
    commit(allow(server) | {"web/a.yaml": make("ConfigMap", "a")} | make_overlay(resources=["a.yaml", f"{server.url}/old.yaml"]))
    write(make_overlay(resources=["a.yaml", f"{server.url}/new.yaml"]))
    assert [*verify().values()] == ["unknown"]


@pytest.mark.parametrize("way", ["flux", "argo-git", "helmfile", "dependency", "nested-helmCharts"])
def test_init_proposes_the_hosts_and_contacts_none(server, way):
    write({name: text.replace('"URL', f'"{server.url}') for name, text in WAYS[way][0].items()})
    CliRunner().invoke(cli, ["init"], catch_exceptions=False)
    assert f'\n# download_from = ["{server.host}"]\n' in Path("kubeproof.toml").read_text()
    assert (invoke("verify")[0], server.requests) == (2, [])


@pytest.mark.parametrize("cache", ["inside", pytest.param("outside", marks=pytest.mark.slow)])
@pytest.mark.parametrize("way", sample(["flux", "helmfile", "dependency", "base"], ["flux"]))
def test_a_diff_fixes_a_download_in_the_files_of_the_repository(server, monkeypatch, way, cache):
    def refer_to(version, text):
        (server.folder / f"{version}.yaml").write_text(text)
        files = {
            "flux": make_release(version),
            "helmfile": make_helmfile(chart="a/shop", version=version),
            "dependency": make_umbrella("URL"),
            "base": make_overlay(resources=[f"URL/{version}.yaml"]),
        }
        return {name: text.replace('"URL', f'"{server.url}').replace("~1.9", version) for name, text in files[way].items()}

    if cache == "inside":
        monkeypatch.setenv("XDG_CACHE_HOME", str(Path(".cache").absolute()))
    commit(allow(server) | refer_to("1.0.0", BOTH) | {".gitignore": ".cache"})
    write(refer_to("2.0.0", SINGLE))
    apply_diff()
    assert "downloads" not in Path(".git/fix.diff").read_text()
