"""Each changed file that could be deployed is checked, renders the same, or is named. Helm and kustomize are the oracle."""

import json
import random
import re
import shutil
import subprocess
import zlib
from base64 import b64decode
from pathlib import Path
from unittest.mock import Mock

import pytest
import yaml
from click.testing import CliRunner

from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.run.disk import kept
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.inputs.rendering import rendering
from kubeproof.conformance.systems.kubernetes.inputs.rendering.kept_renderings import render_once
from kubeproof.conformance.systems.kubernetes.inputs.repository import applications
from tests.conformance.cli.test_manifests_command import invoke
from tests.conformance.cli.test_pull_requests import commit, configure, folder, verify  # noqa: F401 (a fixture)
from tests.conformance.cli.test_repositories import SINGLE, needs_helm, write
from tests.conformance.manifests import builders as b
from tests.conformance.manifests.reading.test_reading import BOTH
from tests.conformance.systems.kubernetes.inputs.gitops.test_gitops import (
    make,
    make_application,
    make_kustomization,
    make_remote_release,
    needs_kustomize,
)
from tests.recorded import EXTERNAL, skip_without
from tests.sampling import sample_first

pytestmark = [pytest.mark.long, needs_helm, needs_kustomize]
CHART = {
    "web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
    "web/values.yaml": "replicas: 2",
    "web/templates/web.yaml": BOTH.replace("replicas: 2", "replicas: {{ .Values.replicas }}"),
}
OVERLAYS = {
    "base/kustomization.yaml": "resources: [web.yaml]",
    "base/web.yaml": BOTH,
    "east/kustomization.yaml": "{resources: [../base], replicas: [{name: web, count: 2}]}",
    "west/kustomization.yaml": "{resources: [../east], replicas: [{name: web, count: 2}]}",
}
PUBLISHED = CHART | {
    "argo/root.yaml": make_application("argo"),
    "argo/web.yaml": make_application("web", chart="web", targetRevision="1.0.0", helm={"values": "replicas: 2"}),
}
HELMFILE = CHART | {
    "helmfile.yaml": "values: [sizes.yaml]\nreleases: [{name: web, chart: ./web, values: [web.gotmpl, last.yaml]}]",
    "sizes.yaml": "replicas: 2",
    "web.gotmpl": 'replicas: {{ .Values | get "replicas" 2 }}',
    "last.yaml": "other: 2",
}
REPOSITORIES = {
    "chart": (
        CHART | {"web/sites/north.yaml": "replicas: 2"},
        ["helm template web", "helm template web -f web/sites/north.yaml"],
    ),
    "overlays": (OVERLAYS, ["kustomize build east", "kustomize build west"]),
    "flux": (
        OVERLAYS | {"flux/east.yaml": make_kustomization("east"), "manual/web.yaml": BOTH},
        ["kustomize build east", "cat manual/web.yaml"],
    ),
    "published": (PUBLISHED, ["helm template web --set replicas=2"]),
    "helmfile": (HELMFILE, ["helm template web -f sizes.yaml -f last.yaml"]),
}
"""The files of each, and the commands that print what its team deploys."""
needs_oracle = pytest.mark.skipif(not shutil.which("kustomize"), reason="no kustomize")


def print_deployed(commands):
    runs = [subprocess.run(command.split(), capture_output=True, check=False) for command in commands]
    return [[*filter(None, yaml.safe_load_all(run.stdout))] for run in runs]


def edit_randomly(file, generator):
    text = file.read_text()
    numbers = [*re.finditer(r"(?<=: )\d\b", text)]
    if numbers and generator.random() < 0.7:
        position = generator.choice(numbers).start()
        file.write_text(f"{text[:position]}3{text[position + 1 :]}")
    elif generator.random() < 0.5:
        file.write_text(f"{text}\n# a comment\n")
    else:
        file.unlink()


def is_accounted_for(name, commands, edit):
    before = print_deployed(commands)
    edit(Path(name))
    code, results = invoke("verify --base HEAD")
    fate = results[-1].get("changed_files", {}).get(name)
    if fate == "same":
        return print_deployed(commands) == before
    if fate == "not_checked":
        return code != 0
    return fate in ("checked", "removed")


STRICT = configure('files = ".", forbid = ["left_out"], no_suggestions = true', '"install"')


@needs_oracle
@pytest.mark.parametrize(("seed", "count"), sample_first([(0, 1), (0, 2), (1, None), (2, None)]))
@pytest.mark.parametrize("layout", REPOSITORIES)
def test_no_edit_of_any_file_goes_unnoticed(layout, seed, count):
    files, commands = REPOSITORIES[layout]
    generator = random.Random(f"{layout} {seed}")
    commit(files | STRICT)
    for name in generator.sample([*files], count) if count else files:
        assert is_accounted_for(name, commands, lambda file: edit_randomly(file, generator)), name
        write(files)


@needs_oracle
@skip_without("trials/gate-adoption")
@pytest.mark.parametrize(
    ("kind", "most"),
    sample_first([("remote", 1), *[(kind, None) for kind in ("helm", "helmfile", "jobs", "kustomize", "remote", "unread")]]),
)
def test_each_file_of_an_outside_repository_is_accounted_for(kind, most, tmp_path, monkeypatch):
    bases = sorted(EXTERNAL.glob(f"trials/gate-adoption/{kind}/*/base"))
    assert bases
    for base in bases[:most]:
        case = base.parent.name
        files = {str(file.relative_to(base)): file.read_text() for file in base.rglob("*") if file.is_file()}
        (tmp_path / case).mkdir()
        monkeypatch.chdir(tmp_path / case)
        commit(files | STRICT)
        for name in sorted(files.keys() - STRICT.keys()):
            edit_randomly(Path(name), random.Random(f"{case} {name}"))
            code, results = invoke("verify --base HEAD")
            fate = results[-1].get("changed_files", {}).get(name)
            if fate is None:  # The edit has left nothing to compare.
                assert code == 3, (case, name)
            elif fate == "not_checked":
                assert code != 0, (case, name)
            else:
                assert fate in ("checked", "removed", "same"), (case, name)
            write(files | STRICT)


@needs_oracle
@pytest.mark.parametrize("is_planted", [False, True])
def test_the_oracle_finds_an_overlay_that_is_taken_for_a_base(monkeypatch, is_planted):
    def edit(file):
        file.write_text(file.read_text().replace("2", "3"))

    if is_planted:
        monkeypatch.setattr(applications, "_is_overlay", lambda *_: False)
    commit(OVERLAYS | STRICT)
    assert is_accounted_for("east/kustomization.yaml", ["kustomize build east"], edit) != is_planted


def test_the_proposed_entry_checks_an_unread_file():
    commit(CHART | {"web/sites/north.yaml": "replicas: 2"})
    write({"web/sites/north.yaml": "replicas: 1", "README.md": BOTH, ".github/ci.yml": "image: a", "compose.yaml": "image: a"})
    code, [result] = invoke("verify --base HEAD --out evidence")
    assert (code, result["changed_files"]) == (0, {"web/sites/north.yaml": "not_checked"})
    write(configure(re.search(r"\{ (.*) \}", result["not_modelled"][0])[1] + ", no_suggestions = true"))
    assert [*verify().values()] == ["violated"]


@pytest.mark.parametrize(("excluded", "accepted", "code"), [("a", "a", 2), ("manual", "a", 0), ("a", "manual/web.yaml", 0)])
def test_a_forbidden_unread_file_can_be_exempted(excluded, accepted, code):
    text = f'manifests = [{{ files = "web.yaml", forbid = ["left_out"], exclude = ["{excluded}"] }}]\n'
    text += f'accept = [{{ property = "left_out", object = "file/{accepted}", reason = "by hand" }}]'
    commit({"kubeproof.toml": text, "web.yaml": BOTH})
    write({"manual/web.yaml": BOTH})
    assert invoke("verify --base HEAD")[0] == code


QUICK = configure('files = ".", no_suggestions = true')


def test_a_published_chart_is_checked_with_the_values_of_its_owner():
    commit(PUBLISHED | QUICK | {"web/values.yaml": "replicas: 1"})
    write({"web/Chart.yaml": CHART["web/Chart.yaml"].replace("1.0.0", "1.1.0"), "web/templates/web.yaml": SINGLE})
    assert verify() == {"Application web (argo) [local chart]": "violated"}


def test_an_application_that_a_release_installs_is_followed():
    helmfile = "releases: [{name: all, chart: ./web, values: [{name: shop}]}]"
    owner = make_application("{{ .Values.name }}")
    commit(CHART | QUICK | {"helmfile.yaml": helmfile, "web/templates/web.yaml": owner, "shop/web.yaml": BOTH})
    write({"shop/web.yaml": SINGLE})
    assert verify() == {"Application shop (helmfile.yaml)": "violated"}


def test_a_repaired_helmfile_makes_no_violation_new():
    helmfile = "releases: [{name: web, chart: ./web, values: [{replicas: 1}]}]"
    commit(CHART | QUICK | {"helmfile.yaml": f"bases: [absent.yaml]\n{helmfile}"})
    write({"helmfile.yaml": helmfile})
    assert verify() == {"Release web (helmfile.yaml)": "unknown"}


def test_an_ignored_archive_hides_no_edit_of_a_local_dependency():
    parent = "{apiVersion: v2, name: all, version: 1.0.0, dependencies: [{name: web, version: '*', repository: 'file://../web'}]}"
    commit(CHART | configure('files = "all", no_suggestions = true') | {"all/Chart.yaml": parent, ".gitignore": "*.tgz"})
    subprocess.run(["helm", "package", "web", "-d", "all/charts"], check=True, capture_output=True)
    write({"web/values.yaml": "replicas: 1"})
    assert verify() == {"all": "violated"}


def test_a_generator_may_merge_into_a_remote_base():
    text = "resources: [web.yaml, 'https://example.invalid/proxy//deploy?ref=v1']\n"
    commit({"app/kustomization.yaml": text, "app/web.yaml": BOTH})
    write({"app/kustomization.yaml": text + "secretGenerator: [{name: proxy, behavior: merge, literals: [a=b]}]"})
    code, [result] = invoke("verify --base HEAD")
    assert (code, result["changed_files"]) == (0, {"app/kustomization.yaml": "not_checked"})


@pytest.mark.parametrize(
    "patch",
    [
        "kind: HelmRelease\n    metadata: {name: any}\n    spec: {retries: 3}",
        "- op: add\n      path: /spec/retries\n      value: 3",
    ],
)
def test_a_mistake_in_a_patch_is_printed_once_at_the_patch(patch):
    releases = {f"apps/{name}.yaml": make_remote_release("1.0.0").replace("web", name).replace("theirs", name) for name in "ab"}
    text = "resources: [a.yaml, b.yaml]\n"
    commit(releases | {"flux/apps.yaml": make_kustomization("apps"), "apps/kustomization.yaml": text})
    write({"apps/kustomization.yaml": f"{text}patches:\n- target: {{kind: HelmRelease}}\n  patch: |\n    {patch}\n"})
    output = CliRunner().invoke(cli, ["verify", "--base", "HEAD"]).stdout
    assert output.count("Flux does not know this field") == 1
    assert "--> apps/kustomization.yaml:7" in output


@pytest.mark.parametrize(("pod", "verdict"), [(b.apart("web"), "violated"), (b.apart("other"), "holds")])
def test_a_possible_wait_for_a_volume_excuses_no_inevitable_one(pod, verdict):
    claim = b.namespaced("PersistentVolumeClaim", "data", accessModes=["ReadWriteOnce"], resources={"requests": {"storage": "1"}})
    volumes = {"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]}
    files = {"claim.json": json.dumps(claim), "web.json": json.dumps(b.workload("web", 1, pod=volumes))}
    commit(files | configure('files = ".", zones = 1, no_suggestions = true', '"rollout"'))
    write({"web.json": json.dumps(b.workload("web", 1, pod=volumes | pod))})
    assert verify() == {".": verdict}


def test_only_what_a_change_reaches_is_rendered_and_only_once(monkeypatch, tmp_path_factory):
    def list_renderers(text):
        write({"web/templates/web.yaml": make("ConfigMap", "web", data={"text": text})})
        spy.reset_mock()
        assert verify() == {"web": "holds"}
        return [call.args[0][0] for call in spy.call_args_list if call.args[0][1] != "version"]

    monkeypatch.delenv(kept.SWITCH)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path_factory.mktemp("cache")))
    spy = Mock(wraps=rendering.run_offline)
    monkeypatch.setattr(rendering, "run_offline", spy)
    commit(CHART | OVERLAYS | {"web/templates/web.yaml": make("ConfigMap", "web")})
    assert [*map(list_renderers, "aab")] == [["helm", "helm"], [], ["helm"]]


def test_values_are_named_in_any_format_and_folder():
    names = ["values-prod.json", ".gitlab/deploy-values.yaml", "values.yaml.j2", "sites/north.yaml"]
    commit(CHART | {"web/values.yaml": "replicas: 2\nquorum: 1"})
    write(dict.fromkeys([*names, ".github/workflows/check-values.yaml"], '{"quorum": 2}') | {"package.json": '{"name": "a"}'})
    _, [result] = invoke("verify --base HEAD")
    assert result["changed_files"] == dict.fromkeys(names, "not_checked")
    assert '{ files = ["web"], values = ["sites/north.yaml"] }' in " ".join(result["not_modelled"])


@pytest.mark.parametrize(("name", "is_deployed"), [("shared-cache/production", True), ("overlays/common", False)])
def test_the_innermost_name_tells_an_overlay_from_a_base(name, is_deployed):
    write(
        OVERLAYS | {f"{name}/kustomization.yaml": "resources: [../../base]", "west/kustomization.yaml": f"resources: [../{name}]"}
    )
    assert (name in [each.name for each in applications.search_folder(Path(), Limits())]) == is_deployed


def test_a_kept_rendering_shows_neither_its_inputs_nor_its_output(monkeypatch, tmp_path):
    monkeypatch.delenv(kept.SWITCH)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    assert render_once(lambda: "hunter22", lambda: b"first") == render_once(lambda: "hunter22", lambda: b"second")
    [file] = tmp_path.rglob("searches/*")
    text = zlib.decompress(file.read_bytes()[32:])
    assert b"hunter22" not in text
    with pytest.raises(zlib.error):
        zlib.decompress(b64decode(json.loads(text)["value"][1]))


def test_flux_refuses_a_variable_that_is_defined_twice():
    commit(QUICK | {"flux/web.yaml": make_kustomization("web"), "web/web.yaml": BOTH})
    write({"web/web.yaml": BOTH.replace("image: web", "image: web\n        env: [{name: A}, {name: A}]")})
    code, results = invoke("verify --base HEAD")
    assert (code, "A is defined twice" in str(results)) == (1, True)


READER = {"web/templates/web.yaml": make("ConfigMap", "a", data={"a": "{{ .Files.Get .Values.file }}{{ .Values.zones }}"})}


@pytest.mark.parametrize(
    ("files", "name", "fate"),
    [
        (HELMFILE | {"web.gotmpl": '{{ readFile "zones.conf" }}'}, "zones.conf", "not_checked"),
        (CHART | READER | {"web/values.yaml": "file: conf/prod.yaml"}, "web/conf/prod.yaml", "checked"),
        (CHART | READER | {"web/values.yaml": "file: absent"}, "web/north.yaml", "not_checked"),
    ],
)
def test_a_file_that_only_a_template_knows_has_a_fate(files, name, fate):
    commit(files | {name: "zones: 2"})
    write({name: "zones: 1"})
    assert invoke("verify --base HEAD")[1][-1]["changed_files"] == {name: fate}
