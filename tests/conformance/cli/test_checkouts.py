"""`kubeproof verify --base` with submodules, shallow clones, ignored files, and inputs that are rendered only in part."""

import json
from contextlib import chdir
from pathlib import Path

import pytest

from kubeproof.conformance.run.results.result import InvalidInput
from tests.conformance.cli.test_manifests_command import invoke
from tests.conformance.cli.test_pull_requests import commit, configure, folder, git  # noqa: F401 (`folder` is a fixture)
from tests.conformance.cli.test_repositories import CHART, OVERLAYS, SINGLE, needs_helm, needs_kustomize, write
from tests.conformance.manifests.reading.test_reading import BOTH, BUDGET, WEB
from tests.conformance.manifests.unadvised import skip_suggestions  # noqa: F401 (a fixture)
from tests.conformance.systems.kubernetes.inputs.applying.test_deployers import REMOTE_CHART
from tests.conformance.systems.kubernetes.inputs.gitops.test_gitops import make, make_application, make_kustomization

SUBMODULE = ("-c", "protocol.file.allow=always", "submodule")


def verify(ref="HEAD"):
    return invoke(f"verify --base {ref}")[0]


def test_a_changed_submodule_needs_both_of_its_commits(tmp_path):
    write({"inner/web.yaml": BOTH, "outer/api.yaml": WEB.replace("web", "api")})
    with chdir("inner"):
        commit({})
    with chdir("outer"):
        git("init")
        git(*SUBMODULE, "add", (tmp_path / "inner").as_uri(), "web")
        commit({})
        with chdir("../inner"):
            commit({"web.yaml": BOTH.replace("app: web", "app: other")})
        git("-C", "web", "pull")
        commit({})
        assert verify("HEAD~") == 3
    git("clone", "outer", "clone")
    with chdir("clone"):
        assert (verify("HEAD~"), verify()) == (2, 0)
        git(*SUBMODULE, "update", "--init", "--depth=1")
        assert (verify("HEAD~"), verify()) == (2, 0)


def test_a_sparse_and_blobless_clone_needs_only_the_changed_files(tmp_path):
    commit({"web/web.yaml": BOTH, "api/api.yaml": WEB.replace("web", "api"), "db/db.yaml": WEB.replace("web", "db")})
    commit({"web/web.yaml": BOTH.replace("image: ", "image: other-"), "api/api.yaml": SINGLE.replace("web", "api")})
    git("config", "uploadpack.allowFilter", "true")
    git("clone", "--filter=blob:none", "--sparse", tmp_path.as_uri(), "clone")
    with chdir("clone"):
        git("sparse-checkout", "add", "web")
        git("config", "protocol.file.allow", "never")
        with pytest.raises(InvalidInput, match="partial clone") as failure:
            verify("HEAD~")
        git("-c", "protocol.file.allow=always", *str(failure.value).split("`")[1].split()[1:])
        code, results = invoke("verify --base HEAD~")
        assert (code, results[-1]["changed_files"]) == (2, {"web/web.yaml": "checked", "api/api.yaml": "not_checked"})
        assert "outside of the sparse checkout" in str(results[-1])
        write(configure('files = ".", exclude = ["api"]'))
        assert verify("HEAD~") == 0


@pytest.mark.long
@needs_kustomize
def test_a_base_outside_of_a_sparse_checkout_is_no_old_error():
    commit(OVERLAYS)
    git("sparse-checkout", "set", "large")
    write({"large/kustomization.yaml": "{resources: [../base], replicas: [{name: web, count: 1}]}"})
    assert verify() == 2
    git("sparse-checkout", "disable")
    assert verify() == 1


def test_a_checkout_of_another_user_says_what_to_set(tmp_path, monkeypatch):
    commit({"web.yaml": SINGLE})
    monkeypatch.setenv("GIT_TEST_ASSUME_DIFFERENT_OWNER", "1")
    monkeypatch.setenv("GIT_CONFIG_NOSYSTEM", "1")
    monkeypatch.setenv("GIT_CONFIG_GLOBAL", str(tmp_path / ".git/global"))
    with pytest.raises(InvalidInput, match="another user") as failure:
        verify()
    git(*str(failure.value).split("`")[1].split()[1:])
    assert verify() == 0


def test_a_shallow_branch_that_is_behind_is_not_blamed(tmp_path):
    commit({"web.yaml": SINGLE})
    git("branch", "behind")
    commit({"web.yaml": BOTH})
    git("branch", "ahead")
    git("clone", "--depth=1", "--no-single-branch", "--branch=behind", tmp_path.as_uri(), "clone")
    with chdir("clone"):
        assert verify("origin/ahead") == 2
        git("fetch", "--unshallow")
        assert verify("origin/ahead") == 0


@pytest.mark.long
@needs_kustomize
@pytest.mark.parametrize("root", ["", make_kustomization("web"), make_application("web")], ids=["plain", "flux", "argo"])
def test_what_git_ignores_is_checked_only_if_it_is_named(root):
    commit({"root.yaml": root, "web/web.yaml": BOTH, ".gitignore": "out/\n*.local.yaml"})
    write({"out/web.yaml": SINGLE, "web/a.local.yaml": BUDGET.replace("name: web", "name: second")})
    assert verify() == 0
    assert invoke("manifests out --event drain --jobs 1 --no-suggestions")[0] == 1


@pytest.mark.long
@needs_helm
@pytest.mark.parametrize(
    ("image", "value"),
    [
        ('{{ required "Give \\"it\\"." .Values.key }}', 'key: ""'),
        pytest.param('"{{ .Values.image }}:1"', 'image: ""', marks=pytest.mark.slow),
        pytest.param("{{ .Values.key }}", "key: <your image>", marks=pytest.mark.slow),
        ("a\n        envFrom:\n        - secretRef:\n            name: {{ .Values.key }}", "key:"),
    ],
    ids=["required", "empty", "marked", "blank"],
)
def test_a_placeholder_hides_no_workload(image, value):
    template = "charts/web/templates/web.yaml"
    files = {"charts/web/Chart.yaml": CHART["charts/web/Chart.yaml"], "charts/web/values.yaml": f"replicas: 2\n{value}"}
    files[template] = CHART[template].replace("image: ", f"image: {image} # ")
    commit({})
    write(files)
    assert verify() == 0
    commit({})
    write({"charts/web/values.yaml": f"replicas: 1\n{value}"})
    assert verify() == 1
    commit({"charts/web/values.yaml": "{replicas: 2, key: a, image: a}"})
    write(files)
    assert verify() in (1, 3), "a value that becomes a placeholder is not filled in"


@pytest.mark.long
@needs_kustomize
def test_a_remote_chart_fails_only_as_lost_coverage():
    def make_overlay(*versions):
        charts = [REMOTE_CHART | {"version": version} for version in versions]
        return {"web/kustomization.yaml": json.dumps({"resources": ["web.yaml"], "helmCharts": charts})}

    commit({"root.yaml": make_application("web"), "web/web.yaml": BOTH} | make_overlay())
    commit(make_overlay("1.0.0"))
    assert verify("HEAD~") == 2
    write(make_overlay("2.0.0"))
    assert verify() == 0
    write({"web/web.yaml": SINGLE})
    assert verify() == 1


def test_only_an_installation_lacks_what_argo_cd_has_not_pruned():
    user = WEB + "        envFrom: [{configMapRef: {name: a}}]\n"
    commit(
        configure(events='"rollout", "install"')
        | {"root.yaml": make_application("web"), "web/web.yaml": user + make("ConfigMap", "a")}
    )
    write({"web/web.yaml": user.replace("image: ", "image: other-")})
    _, results = invoke("verify --base HEAD")
    assert [result["event"] for result in results if result["verdict"] != "holds"] == ["install"]


def test_a_route_needs_its_service_even_if_that_is_not_pruned():
    spec = {"defaultBackend": {"service": {"name": "web", "port": {"number": 80}}}}
    route = make("Ingress", "web", apiVersion="networking.k8s.io/v1", spec=spec)
    service = make("Service", "web", spec={"selector": {"app": "web"}, "ports": [{"port": 80}]})
    commit(
        configure(events='"install"') | {"root.yaml": make_application("web"), "web/web.yaml": WEB + route, "web/a.yaml": service}
    )
    Path("web/a.yaml").unlink()
    assert verify() == 1
