"""A broken runner lets no pull request pass, and the first fix repairs it. test_injected_faults.py has the generated faults."""

import os
import shutil
import subprocess
import sys
import tempfile
from contextlib import chdir
from hashlib import sha256
from pathlib import Path

import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.helm.end_marks import add_end_mark, remove_end_mark
from kubeproof.conformance.systems.kubernetes.inputs.programs.running import run_offline
from kubeproof.conformance.systems.kubernetes.inputs.rendering.rendering import FailedBuild, render_kustomization
from tests.conformance.cli.test_checkouts import SUBMODULE, verify
from tests.conformance.cli.test_manifests_command import invoke
from tests.conformance.cli.test_pull_requests import commit, configure, folder, git  # noqa: F401 (`folder` is a fixture)
from tests.conformance.cli.test_repositories import CHART, OVERLAYS, SINGLE, needs_helm, needs_kustomize, write
from tests.conformance.manifests.reading.test_reading import BOTH, BUDGET
from tests.conformance.manifests.unadvised import skip_suggestions  # noqa: F401 (a fixture)
from tests.conformance.systems.kubernetes.inputs.gitops.test_gitops import (
    make,
    make_application,
    make_kustomization,
    make_release,
)
from tests.conformance.systems.kubernetes.inputs.remote.servers import make_chart, pack

pytestmark = [pytest.mark.long, needs_helm, needs_kustomize]
ON_REAL_INPUT = 'case "$*" in version* | *trivial*) exec REAL "$@" ;; esac; '
NO_THREAD = "runtime: failed to create new OS thread (have 9 already; errno=11)\nfatal error: newosproc"
SCALED = "{resources: [../base], replicas: [{name: web, count: 1}]}"


@pytest.fixture
def wrap(tmp_path_factory, monkeypatch):
    def install(name, script):
        file = tmp_path_factory.mktemp("bin") / name
        file.write_text(f"#!/bin/sh\n{script.replace('REAL', shutil.which(name))}\n")
        file.chmod(0o700)
        monkeypatch.setenv("PATH", str(file.parent), prepend=os.pathsep)

    return install


def find_first_fix():
    code, results = invoke("verify --base HEAD")
    assert code == 2
    return next(str(result["diagnosis"]["problems"][0]["fixes"][0]) for result in results if result["verdict"] == "unknown")


@pytest.mark.parametrize(
    ("name", "script", "fix"),
    [
        ("helm", "echo 'no version is selected' >&2; exit 126", "install helm"),
        ("helm", 'REAL "$@" | head -n 9', "install helm"),
        ("helm", ON_REAL_INPUT + "kill -KILL $$", "more memory"),
        ("helm", ON_REAL_INPUT + "echo 'Error: write a: no space left on device' >&2; exit 1", "disk space"),
        ("helm", ON_REAL_INPUT + """echo 'Error: function "toYamlPretty" not defined' >&2; exit 1""", "latest version"),
        ("helm", ON_REAL_INPUT + f"echo '{NO_THREAD}' >&2; exit 2", "limit of processes"),
        ("kustomize", "exit 0", "install kustomize"),
        ("kustomize", 'exec REAL "$1" "/private$2"', "set TMPDIR"),
        ("git", 'case "$*" in *checkout-index*) ;; *) exec REAL "$@" ;; esac', "reinstall git"),
        (
            "git",
            'case "$*" in *checkout-index*) echo "error: unable to write file a" >&2; exit 1 ;; esac; REAL "$@"',
            "disk space",
        ),
        ("helm", "echo 'helm: error while loading shared libraries: a.so' >&2; exit 127", "LD_LIBRARY_PATH"),
    ],
    ids=[
        "shim",
        "cut",
        "killed",
        "full",
        "old",
        "no thread",
        "silent",
        "confined",
        "no base",
        "no space for the base",
        "library",
    ],
)
def test_a_broken_program_blocks_even_if_omissions_are_accepted(name, script, fix, wrap):
    accepted = '\naccept = [{ property = "left_out", object = "application/*", reason = "Some are remote." }]'
    root = make_application("web", path="charts/web") if name == "helm" else make_application("large")
    settings = configure('files = "root.yaml"')["kubeproof.toml"] + accepted
    commit(CHART | OVERLAYS | {"root.yaml": root, "kubeproof.toml": settings})
    write({"charts/web/values.yaml": "replicas: 1", "large/kustomization.yaml": SCALED})
    wrap(name, script)
    assert fix in find_first_fix()


def test_an_unchanged_release_needs_helm_only_if_something_deployed_has_changed(wrap):
    commit(CHART | {"root.yaml": make_kustomization("apps"), "apps/web.yaml": make_release()})
    wrap("helm", "exit 126")
    write({"README.md": "Hello"})
    assert verify() == 0
    write({"apps/budget.yaml": BUDGET.replace("name: web", "name: second")})
    assert "install helm" in find_first_fix()
    commit(configure('files = ".", exclude = ["HelmRelease", "charts"]'))
    write({"apps/settings.yaml": make("ConfigMap", "settings")})
    assert verify() == 0


@pytest.mark.parametrize("command", ["absent-renderer web.yaml", "sh -c 'absent-renderer web.yaml | cat'"])
def test_a_command_that_fails_on_both_sides_is_no_old_error(command):
    commit(configure(f'command = "{command}"') | {"web.yaml": BOTH})
    write({"web.yaml": SINGLE})
    code, results = invoke("verify --base HEAD")
    assert (code, "install the programs" in results[0]["message"]) == (3, True)


def test_a_damaged_clone_needs_no_fetch():
    commit(CHART)
    for objects in Path(".git/objects").glob("??"):
        shutil.rmtree(objects)
    assert "new clone" in find_first_fix()


def test_a_missing_library_is_no_bug():
    commit(CHART)
    program = "import sys; sys.modules['yaml'] = None; from kubeproof.conformance.cli import main; main()"
    done = subprocess.run(
        [sys.executable, "-c", program, "verify", "--base", "HEAD"], capture_output=True, text=True, check=False
    )
    assert done.returncode == 2
    assert "install kubeproof again" in done.stdout + done.stderr


def test_the_lack_of_a_temporary_folder_is_no_bug(monkeypatch):
    commit(CHART)
    with monkeypatch.context() as patch:
        patch.setattr(tempfile, "tempdir", None)
        patch.setattr(tempfile, "_candidate_tempdir_list", list)
        assert "TMPDIR" in find_first_fix()
        assert invoke("manifests charts/web")[0] == 2


def test_a_base_in_an_absent_submodule_is_no_old_error(tmp_path):
    write(OVERLAYS | {"outer/large/kustomization.yaml": OVERLAYS["large/kustomization.yaml"]})
    with chdir("base"):
        commit({})
    with chdir("outer"):
        git("init")
        git(*SUBMODULE, "add", (tmp_path / "base").as_uri(), "base")
        commit({})
    git("clone", "outer", "clone")
    with chdir("clone"):
        write({"large/kustomization.yaml": SCALED})
        assert "git submodule update" in find_first_fix()
        git(*SUBMODULE, "update", "--init")
        assert verify() == 1


def test_a_link_that_is_checked_out_as_text_is_no_old_error():
    Path("base").symlink_to("common")
    Path("common").mkdir()
    commit(OVERLAYS)
    git("clone", "-c", "core.symlinks=false", ".", "clone")
    with chdir("clone"):
        write({"large/kustomization.yaml": SCALED})
        assert "core.symlinks=true" in find_first_fix()


def test_a_chart_in_git_lfs_needs_its_content_on_both_sides():
    archive = pack(make_chart("1.0.0"))
    digest = sha256(archive).hexdigest()
    pointer = f"version https://git-lfs.github.com/spec/v1\noid sha256:{digest}\nsize {len(archive)}\n"
    commit({"top/Chart.yaml": "{apiVersion: v2, name: top, version: 1.0.0}", "top/charts/shop.tgz": pointer})
    write({"top/values.yaml": "shop: {replicas: 1}"})
    assert "git lfs pull" in find_first_fix()
    for file in Path("top/charts/shop.tgz"), Path(".git/lfs/objects", digest[:2], digest[2:4], digest):
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(archive)
    assert verify() == 1


@pytest.mark.parametrize("ref", ["HEAD~", "origin/deployed", "deployed", None])
def test_the_advice_for_a_shallow_clone_gets_the_base(ref, tmp_path):
    commit({"web.yaml": BOTH})
    git("branch", "deployed")
    ref = ref or git("rev-parse", "HEAD").strip()
    commit({"web.yaml": SINGLE})
    git("clone", "--depth=1", tmp_path.as_uri(), "clone")
    with chdir("clone"):
        with pytest.raises(InvalidInput, match="git fetch") as failure:
            verify(ref)
        git(*str(failure.value).split("`")[1].split()[1:])
        assert verify(ref) == 1


@pytest.mark.parametrize("chart", ["shop", "shop.tgz"])
def test_the_end_mark_changes_nothing_that_helm_prints(chart, tmp_path):
    def render(path):
        return run_offline(["helm", "template", str(path)], tmp_path, Limits())

    hook = make("Workflow", "a", metadata={"name": "a", "annotations": {"helm.sh/hook": "test"}})
    files = make_chart("1.0.0") | {"shop/templates/z/hook.yaml": hook, "shop/.helmignore": "plain/"}
    files["shop/templates/files.yaml"] = make("ConfigMap", "a", data={"files": "{{ len .Files }}"})
    write(files)
    Path("shop.tgz").write_bytes(pack(files))
    marked = render(add_end_mark(tmp_path / chart, tmp_path / "marked"))
    assert remove_end_mark(marked).strip() == render(tmp_path / chart).strip()
    assert all(remove_end_mark(marked[:length]) is None for length in range(len(marked.strip())))


def change_inflated_chart(chart):
    files = {f"large/{file}": text for file, text in chart.items()}
    files["large/kustomization.yaml"] = "helmCharts: [{name: web, releaseName: web}]"
    commit(files | configure('files = "root.yaml"') | {"root.yaml": make_application("large")})
    write({"large/charts/web/values.yaml": "replicas: 1"})


@pytest.mark.parametrize(
    ("script", "fix"), [("kill -KILL $$", "more memory"), ("exit 0", "reinstall helm"), ("exit 1", "reinstall helm")]
)
def test_a_fault_of_the_helm_that_kustomize_starts_is_no_old_error(script, fix, wrap):
    change_inflated_chart(CHART)
    wrap("helm", ON_REAL_INPUT + script)
    assert fix in find_first_fix()


@pytest.mark.parametrize(
    ("template", "code"),
    [("", 1), ("{{ .Values.absent.key }}", 0), ("{{ absent }}", 2)],
    ids=["intact", "old error", "later function"],
)
def test_a_working_helm_that_kustomize_starts_is_not_blamed(template, code):
    change_inflated_chart(CHART | {"charts/web/templates/other.yaml": template})
    assert verify() == code


@pytest.mark.parametrize(
    ("file", "text"),
    [
        ("Chart.yaml", "{apiVersion: v2, name: web, version: 1.0.0, kubeVersion: '>=1.99.0'}"),
        ("templates/a.yaml", '{{ if semverCompare "<99-0" .Capabilities.HelmVersion.Version }}{{ fail "upgrade" }}{{ end }}'),
    ],
    ids=["Kubernetes", "Helm"],
)
def test_a_chart_that_refuses_the_helm_of_kustomize_has_no_old_error(file, text):
    change_inflated_chart(CHART | {f"charts/web/{file}": text})
    assert verify() == 2


def test_an_error_in_the_words_of_the_kubectl_of_google_cloud_is_due_to_the_input(wrap):
    write(OVERLAYS)
    complaint = 'E0102 05:58:21.116486 13813 run.go:72] "command failed" err="accumulating resources: missing metadata.name"'
    wrap("kustomize", f"""case "$*" in *large*) echo '{complaint}' >&2; exit 1 ;; esac; exec REAL "$@" """)
    with pytest.raises(FailedBuild, match="missing metadata"):
        render_kustomization("large", Limits())
