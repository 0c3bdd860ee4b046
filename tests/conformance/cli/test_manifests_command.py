"""`kubeproof manifests` on the command line, in Python, and in the configuration of a repository."""

import json
import shlex
import sys
from pathlib import Path

import pytest
from click.testing import CliRunner

import kubeproof
from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.commands.configuration import read_project
from tests import commands
from tests.conformance.manifests.reading.test_reading import APART, BOTH, WEB, annotated

STUCK = APART % "kubernetes.io/hostname"
"""With as many nodes as replicas, the first new pod of a rollout fits nowhere."""
SMALL = {"nodes": 2, "suggestions": False}


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("web.yaml").write_text(WEB)
    Path("stuck.yaml").write_text(WEB + STUCK)


def invoke(line):
    """The exit code and the results of a command."""
    done = CliRunner().invoke(cli, [*shlex.split(line), "--json"], standalone_mode=False, catch_exceptions=False)
    return done.return_value, [json.loads(each) for each in done.stdout.splitlines()]


def test_a_result_for_each_event_of_standard_input(tmp_path):
    arguments = ["manifests", "-", "--nodes", "2", "--event", "install", "--event", "rollout", "--out", "runs", "--json"]
    done = commands.run(arguments, tmp_path, stdin=WEB + STUCK)
    installed, rolled = map(json.loads, done.stdout.splitlines())
    assert (done.returncode, installed["verdict"], rolled["properties"]["rollout_ends"]) == (1, "holds", "violated")
    assert (tmp_path / rolled["counterexample"]).is_file()


def test_the_spare_node_lets_a_rollout_end():
    assert kubeproof.manifests("stuck.yaml", events=["rollout"], zones=1)[0].require("rollout_ends")
    assert not kubeproof.manifests("stuck.yaml", events=["rollout"], **SMALL)[0].holds


def test_the_change_from_the_deployed_version():
    Path("large.yaml").write_text(WEB + "        resources: {requests: {cpu: 5}}\n")
    options = "--nodes 1 --node-size cpu=4 --jobs 1 --no-suggestions"
    code, [result, *_] = invoke(f"manifests large.yaml --from web.yaml {options}")
    assert (code, result["event"], result["properties"]["rollout_ends"]) == (1, "rollout", "violated")
    assert invoke(f"manifests web.yaml --from large.yaml {options}")[1][0]["properties"]["rollout_ends"] == "holds"


def test_a_change_that_the_api_server_rejects_names_its_line():
    Path("other.yaml").write_text(WEB.replace("app: web", "app: other"))
    with pytest.raises(kubeproof.InvalidInput, match=r"^other\.yaml:7: Deployment web: .*immutable"):
        kubeproof.manifests("other.yaml", deployed="web.yaml")


@pytest.mark.parametrize(
    ("when", "most", "verdict"), [("always", 3, "violated"), ("always", 4, "holds"), ("eventually", 2, "holds")]
)
def test_invariants(when, most, verdict):
    """A rollout of two replicas has one pod more, and old ones that are terminating."""
    invariants = {"few": {when: f'objects("pods").size() <= {most}'}}
    [result] = kubeproof.manifests("web.yaml", events=["rollout"], invariants=invariants, nodes=1, suggestions=False)
    assert result.properties["few"] == verdict


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ("--event drian", "--event: "),
        ("--always true", "--always: expected NAME=CEL"),
        ("--always available=true", "a property has this one already"),
        ("""--always 'a=objects("endpointslices") == []'""", "got 'endpointslices'"),
        ("""--eventually 'a=objects("pods")[7].kind == ""'""", "--eventually: a: the expression fails"),
        ("--from absent.yaml", "absent.yaml: cannot be read"),
        ("--out web.yaml/runs", "--out: cannot create"),
    ],
)
def test_bad_options_are_invalid(options, message):
    code, [result] = invoke(f"manifests web.yaml --jobs 1 --nodes 1 --event install {options}")
    assert (code, result["verdict"]) == (3, "invalid")
    assert message in result["message"]


@pytest.mark.parametrize("options", ["--time-limit 0", "--require drain_ends"])
def test_limits_and_missing_properties_never_hold(options):
    assert invoke(f"manifests web.yaml --jobs 1 --nodes 1 --event install {options}")[0] == 2


def test_only_the_accepted_violations_pass():
    for accepted, is_passed in ("rollout_ends: known", False), ("rollout_ends: known\npods_placed on rollout: known", True):
        Path("web.yaml").write_text(annotated(accepted) + STUCK)
        [result] = kubeproof.manifests("web.yaml", events=["rollout"], **SMALL)
        assert (result.holds, result.accepted_violations[0]["reason"]) == (is_passed, "known")
    for accepted in "rollout_end: known", "rollout_ends on rolout: known":
        Path("web.yaml").write_text(annotated(accepted))
        with pytest.raises(kubeproof.InvalidInput, match=r"web\.yaml:5: Deployment web: kubeproof\.io/accept: "):
            kubeproof.manifests("web.yaml")


def test_verify_explores_each_entry():
    Path("both.yaml").write_text(BOTH)
    Path("kubeproof.toml").write_text("""
manifests = [{ files = ["b*.yaml"], events = ["drain"] }, { command = "cat stuck.yaml", nodes = 2, events = ["rollout"] }]
invariants.some = 'objects("pods").size() > 0'
accept = [{ property = "pods_placed", object = "deploy/web", reason = "known" }]
""")
    code, (drained, rolled) = invoke("verify")
    assert (code, drained["subject"], drained["properties"]["some"]) == (1, "both.yaml", "holds")
    assert (rolled["subject"], rolled["property"], len(rolled["accepted_violations"])) == ("cat stuck.yaml", "rollout_ends", 1)


@pytest.mark.parametrize(
    ("command", "message"),
    [
        ("no-such-program", "cannot run the command"),
        (f"{sys.executable} -c 'exit(str(7))'", "exits with 1: 7"),
        ("true", "prints nothing"),
    ],
    ids=["missing", "failing", "silent"],
)
def test_a_command_that_prints_no_manifests(command, message):
    with pytest.raises(kubeproof.InvalidInput, match=message):
        kubeproof.manifests(command=command)


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("\n[invariants]\nfew = 'pods < 3'", "kubeproof.toml:3: invariants.few: undeclared reference"),
        ("[[accept]]\nproperty = 'available'", "kubeproof.toml:1: entry 1 of `accept`: expected the key reason"),
        ("[[accept]]\nproperty = 'availble'\nreason = 'known'", "kubeproof.toml:3: accept: expected one of "),
        ("manifests = [{ files = ['web.yaml'], node = 3 }]", "did you mean nodes"),
    ],
)
def test_a_wrong_configuration(text, message):
    Path("kubeproof.toml").write_text(text)
    code, [result] = invoke("manifests web.yaml")
    assert code == 3
    assert message in result["message"]


@pytest.mark.parametrize("name", ["kubeproof.toml", "pyproject.toml"])
def test_init_finds_charts_and_kustomizations(name):
    files = {
        "charts/a b/Chart.yaml": "name: a",
        "charts/a b/charts/inner/Chart.yaml": "name: inner",
        "charts/common/Chart.yaml": "type: library",
        "base/kustomization.yaml": "resources: [../web.yaml]",
        "production/kustomization.yaml": "resources: [../base]",
        "roles/kustomization.yaml": "resources: [role.yaml]",
        "roles/role.yaml": "kind: Role",
    } | ({name: "[project]"} if name == "pyproject.toml" else {})
    for path, text in files.items():
        Path(path).parent.mkdir(parents=True, exist_ok=True)
        Path(path).write_text(text)
    lines = CliRunner().invoke(cli, ["init"]).output.splitlines()
    assert lines[:2] == ["found the Helm chart charts/a b", "found the kustomization production"]
    assert lines[2].startswith("found manifests in ")
    assert lines[3:] == [f"wrote the configuration to {name}", "next: run `kubeproof verify`"]
    assert [each.files for each in read_project(Path()).manifests] == [["."]]
    assert [each.name for each in Path().glob("*.toml")] == [name]
    assert "already" in CliRunner().invoke(cli, ["init"]).output
