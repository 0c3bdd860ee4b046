"""Where evidence, reports, temporary files and caches go changes no verdict, and hides no input."""

import json
import shutil
from pathlib import Path

import pytest
from click.testing import CliRunner

from kubeproof.conformance.cli.init import EXAMPLES
from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.commands.configuration import expand_patterns
from kubeproof.conformance.outages.inputs.discovery import open_texts
from kubeproof.conformance.run.disk.output_kinds import MARK
from kubeproof.conformance.run.disk.outputs import is_output, make_scratch_folder, redirect_evidence
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.folders import list_files
from kubeproof.conformance.systems.kubernetes.inputs.digests import walk_files
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import read_manifests
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import read_tree
from tests.conformance.cli.test_repositories import needs_helm, write
from tests.packaging.repositories import BLOCKS_DRAINS, CONFIGURATION, DRAINABLE, commit, git

RUN = '{"kubeproof":"run","version":1,"system":"manifests"}\n'
SUMMARY = "### kubeproof: checked\n"
CHART = "{apiVersion: v2, name: web, version: 1.0.0}"
URL = "https://example.com/team/deploy.git"
ARGO = f"""
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {{name: all, namespace: argocd}}
spec:
  source: {{repoURL: "{URL}", path: apps, directory: {{recurse: true}}}}
  destination: {{server: "https://kubernetes.default.svc", namespace: default}}
"""
FLUX = """
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: all, namespace: flux-system}
spec: {path: ./apps, sourceRef: {kind: GitRepository, name: flux-system}}
"""
needs_kustomize = pytest.mark.skipif(not shutil.which("kustomize"), reason="needs kustomize")


@pytest.fixture(autouse=True)
def _enter_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def decide(command):
    done = CliRunner().invoke(cli, [*command.split(), "--json"], catch_exceptions=False)
    return [(result["subject"], result["verdict"]) for result in map(json.loads, done.stdout.splitlines())]


def find_inputs():
    return {*map(str, walk_files(Path()))}


def ask_for_reports(folder):
    return f"--junit {folder}/junit.xml --sarif {folder}/sarif.json --report {folder}/page.html"


@pytest.mark.parametrize(
    ("files", "out"),
    [
        pytest.param({"apps/old/web.yaml": BLOCKS_DRAINS.replace("web", "old")}, ".", id="plain"),
        pytest.param(
            {"kubeproof.toml": CONFIGURATION.replace('"."', '"apps/*"')}, "apps/out", id="pattern", marks=pytest.mark.long
        ),
        pytest.param({"argo.yaml": ARGO}, "apps/out", id="argo", marks=pytest.mark.long),
        pytest.param({"flux.yaml": FLUX}, "apps", id="flux", marks=[pytest.mark.long, needs_kustomize]),
        pytest.param(
            {"apps/Chart.yaml": CHART},
            "apps/out",
            id="chart",
            marks=[pytest.mark.long, needs_helm],
        ),
    ],
)
def test_outputs_in_a_repository_change_no_verdict(files, out, tmp_path, monkeypatch):
    commit(tmp_path, {"kubeproof.toml": CONFIGURATION, "apps/templates/web.yaml": DRAINABLE} | files)
    git(tmp_path, "remote", "add", "origin", URL)
    write({"apps/templates/web.yaml": BLOCKS_DRAINS})
    command = "verify --jobs 1 --base HEAD"
    expected = decide(command)
    assert [verdict for _, verdict in expected].count("violated") == 1
    write({f"{out}/cache/pip/wheel": "0" * (6 << 20), f"{out}/cache/kubeproof/web.yaml": BLOCKS_DRAINS})
    Path(out, "tmp").mkdir()
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / out / "cache"))
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path / out / "tmp"))
    for _ in range(2):
        assert decide(f"{command} --out {out} --summary {out}/summary.txt {ask_for_reports(f'{out}/reports')}") == expected
    assert any(Path(out).glob("*.ndjson"))
    with redirect_evidence(Path(out)):
        assert [*expand_patterns(["**/*.ndjson"], Path())] == ["**/*.ndjson"]
    assert find_inputs() == {*git(tmp_path, "ls-files").split()}


def test_reports_are_no_part_of_a_control_plane():
    write({"cluster/kubeadm.yaml": "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\n"})
    write({"cluster/junit.xml": '<?xml version="1.0"?>\n<testsuite name="kubeproof"/>', "cluster/out/web.ndjson": RUN})
    assert [text.file for text in open_texts("cluster", Limits())] == ["cluster/kubeadm.yaml"]


def test_reports_are_no_logs():
    shutil.copytree(EXAMPLES / "failover", "logs")
    files = list_files(Path("logs"))
    command = f"check logs {ask_for_reports('logs')}"
    assert decide("check logs") == decide(command) == decide(command)
    assert list_files(Path("logs")) == files


def test_reports_and_caches_are_no_objects(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    write({"web.yaml": DRAINABLE, "cache/kubeproof/table.json": "{}"})
    decide("manifests web.yaml --nodes 2 --event drain --jobs 1 --sarif sarif.json")
    assert {manifest.origin.file for manifest in read_manifests(["."], Limits())} == {"web.yaml"}


def test_inputs_that_resemble_outputs_are_found():
    files = {"kubeproof-operator/a.yaml": "", "kubeproof/b.yaml": "", "pip/c.yaml": "", "d.yaml": "### kubeproof: checked\n"}
    write(files)
    assert find_inputs() == files.keys()


@pytest.mark.parametrize(
    ("files", "name"),
    [
        pytest.param({"argo.yaml": ARGO}, "apps/.kubeproof-scratch-x/web.yaml", id="scratch"),
        pytest.param({"apps/Chart.yaml": CHART}, "apps/templates/web.txt", id="summary", marks=needs_helm),
    ],
)
def test_a_committed_manifest_counts_although_it_looks_like_an_output(files, name, tmp_path):
    commit(tmp_path, {"kubeproof.toml": CONFIGURATION, "apps/templates/old.yaml": DRAINABLE.replace("web", "old")} | files)
    git(tmp_path, "remote", "add", "origin", URL)
    commit(tmp_path, {name: SUMMARY + BLOCKS_DRAINS})
    assert "violated" in [verdict for _, verdict in decide("verify --jobs 1 --base HEAD~")]
    assert {verdict for _, verdict in decide("verify --jobs 1 --base HEAD")} == {"holds"}


def test_what_git_tracks_is_no_output(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    commit(tmp_path, {"web.yaml": ""})
    files = {"pip/a/web.yaml": "", ".kubeproof-scratch-x/web.yaml": "", "web.json": SUMMARY, "web-0123ab.yaml": MARK}
    write(files)
    assert find_inputs() == {"web.yaml"}
    git(tmp_path, "add", ".")
    assert find_inputs() == {"web.yaml", *files}


def test_nothing_is_skipped_in_a_checkout_that_git_cannot_read():
    write({".git": "gitdir: absent", "web.json": SUMMARY})
    assert not is_output(Path("web.json"))


def test_a_search_for_manifests_opens_only_files_that_may_be_both_a_manifest_and_an_output(monkeypatch):
    write(dict.fromkeys(["main.go", "web.yaml", "web.json"], ""))
    opened = []
    monkeypatch.setattr("kubeproof.conformance.run.disk.outputs._read_start", lambda path: opened.append(path.name) or b"")
    read_tree(Path(), Limits())
    assert opened == ["web.json"]


def test_a_pattern_takes_only_the_runs_that_the_user_has_chosen(tmp_path):
    commit(tmp_path, {"out/committed-0123abcd.ndjson": RUN})
    write(dict.fromkeys(["out/recorded.ndjson", "out/drain-0123abcd.ndjson", "out/kubeproof-a1b2c3d4/raft.ndjson"], RUN))
    with redirect_evidence(Path("out")):
        assert [*expand_patterns(["**/*.ndjson"], Path())] == ["out/committed-0123abcd.ndjson", "out/recorded.ndjson"]
        assert "out/drain-0123abcd.ndjson" in expand_patterns(["out/*.ndjson"], Path())
        assert "out/drain-0123abcd.ndjson" not in expand_patterns(["out/*"], Path())


def test_a_pattern_takes_a_trace_that_is_named_after_a_date():
    write({"raft-20260131.ndjson": RUN.replace("manifests", "raft")})
    with redirect_evidence(Path()):
        assert [*expand_patterns(["*.ndjson"], Path())] == ["raft-20260131.ndjson"]


def test_a_generated_plan_is_an_input_once_it_has_left_the_evidence():
    write(dict.fromkeys(["out/converges-0123ab.yaml", "out/converges-0123ab.txt", "plans/converges-0123ab.yaml"], MARK))
    assert not find_inputs()
    with redirect_evidence(Path("out")):
        assert [*expand_patterns(["*/*"], Path())] == ["plans/converges-0123ab.yaml"]


def test_a_pattern_matches_an_empty_folder_unless_it_awaits_evidence():
    for name in "out", "submodule":
        Path(name).mkdir()
    with redirect_evidence(Path("out")):
        assert [*expand_patterns(["*"], Path())] == ["submodule"]


def test_copies_of_inputs_are_no_evidence(tmp_path):
    with redirect_evidence(tmp_path), make_scratch_folder() as scratch:
        assert not Path(scratch).is_relative_to(tmp_path)
