"""A command that is given another command's file names that command, and a setting that is given twice is reported."""

import gzip
import shlex
from itertools import count
from pathlib import Path

import pytest
from click.testing import CliRunner

from kubeproof.conformance.cli import wrong_files
from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.operators.harness.surroundings import Surroundings
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput

ROOT = Path(__file__).parents[3]
EXAMPLES = ROOT / "conformance/cli/examples"
FILES = {
    EXAMPLES / "chart.yaml": "manifests",
    EXAMPLES / "cluster.yaml": "failover",
    EXAMPLES / "raft.log": "check",
    EXAMPLES / "failover": "check",
    EXAMPLES / "accounts/plan.yaml": "operator",
    ROOT / "conformance/conform/plans/scheduler/binding.yaml": "conform scheduler",
    ROOT / "conformance/scenarios/quick/register.yaml": "explore",
    ROOT / "docs/examples/failover.py": "prove",
    ROOT / "docs/examples/shop": "manifests",
    ROOT / "docs/examples/lock.py": "explore --model",
    ROOT / "docs/examples/misplaced-pod.ndjson": "check",
    min(ROOT.glob("conformance/systems/raft/interaction/testdata/*.txt")): "interaction",
}
"""A file of each kind, with its command."""
COMMANDS = {
    **{name: f"{name} FILE" for name in ("check", "explore", "explore --model", "failover", "interaction", "replay", "show")},
    "manifests": "manifests FILE --jobs 1",
    "prove": "prove FILE --jobs 1",
    "verify": "verify FILE --jobs 1",
    **{name: f"{name} FILE" for name in ("simulate", "compare", "conform", "conform store", "conform elector", "init")},
    "": "FILE",
    "operator": "operator FILE",
    "export": "export FILE --format itf",
}
ALSO_READ = {("verify", "manifests"), ("failover", "manifests"), ("compare", "explore"), ("explore", "explore --model")}
"""Commands that read the files of another one."""


def run(line):
    """Return all that a command says, with its error."""
    done = CliRunner().invoke(cli, shlex.split(line), standalone_mode=False)
    return done.output + str(done.exception or "")


@pytest.mark.parametrize("command", COMMANDS)
def test_each_command_names_the_reader_of_each_other_file(command):
    for path, reader in FILES.items():
        if reader != command and (command, reader) not in ALSO_READ:
            file = shlex.quote(str(path))
            assert f"`kubeproof {reader} {file}" in run(COMMANDS[command].replace("FILE", file))


@pytest.mark.parametrize("command", ["operator", "conform scheduler"])
def test_a_misspelt_component_is_no_reason_for_another_command(command, tmp_path):
    plan = tmp_path / "plan.yaml"
    plan.write_text("replaces: [kube-sheduler]\nsteps: [{wait: 1}]")
    said = run(f"{command} {shlex.quote(str(plan))} -- true")
    assert "did you mean kube-scheduler" in said
    assert "looks like" not in said


def test_a_file_for_an_option_is_not_said_to_be_unreadable():
    model = shlex.quote(str(ROOT / "docs/examples/lock.py"))
    assert "which `kubeproof replay` reads only after --model" in run(f"replay {model}")


def test_a_file_for_another_command_is_explained_once_and_without_the_parser():
    chart = shlex.quote(str(EXAMPLES / "chart.yaml"))
    problem, fix, _, verdict = run(f"explore {chart}").splitlines()
    assert problem.endswith("chart.yaml: this looks like Kubernetes manifests, which `kubeproof explore` does not read")
    assert fix == f"  fix:  try `kubeproof manifests {chart}`"
    assert verdict.endswith("-v: why reading failed")
    assert "expected one YAML document" in run(f"explore {chart} -v")
    assert "expected one YAML document" in run(f"explore {chart} --json")


def test_another_command_is_the_alternative_to_a_missing_file(tmp_path):
    (tmp_path / "pod.yaml").write_text(
        "apiVersion: v1\nkind: Pod\nmetadata: {name: a}\nspec: {containers: [{name: a, image: a}]}\n"
    )
    text = run(f"failover {tmp_path}/pod.yaml")
    assert "also give the output of `kubectl get nodes -o yaml`" in text
    assert "if you have no other file to add, try `kubeproof schedule --pod" in text


@pytest.mark.parametrize(
    ("text", "kind"),
    [
        ('{"level":"info","msg":"elected"}\n{"level":"info"}\n', wrong_files.CUSTOM_LOG),
        ('{"action":"bind","pod":"a"}\n{"action":"renew"}\n', wrong_files.SCHEDULER_LOG),
        ('{"event":"acquired"}\n{"event":"lost"}\n', wrong_files.ELECTOR_LOG),
        ('{"id":1,"term":2}\n{"id":2,"term":2}\n', wrong_files.RAFT_LOG),
        ('{"msg":"Reconciling"}\n{"msg":"done"}\n', wrong_files.CONTROLLER_LOG),
        ('{"kind":"Pod","apiVersion":"v1"}', wrong_files.PODS),
        ('{"kind":"Job","apiVersion":"batch/v1"}', wrong_files.MANIFESTS),
        ('{"kind":"Node","apiVersion":"v1"}', wrong_files.NODES),
        ("apiVersion: audit.k8s.io/v1\nkind: Policy\n", wrong_files.AUDIT_POLICY),
        ("apiVersion: kind.x-k8s.io/v1alpha4\nkind: Cluster\n", wrong_files.KIND_CLUSTER),
        ('{\n    "apiVersion": "v1",\n    "items": [{"kind": "Pod"}, {"kind": "Node", ', wrong_files.DUMP),
        ("apiVersion: v1\nkind: Config\n", wrong_files.KUBECONFIG),
        ('{"kubeproof":"run","version":1,"system":"register"}\n', wrong_files.RUN),
        ("Dear reader\n", None),
        ("[" * 5000, None),
        ("", None),
    ],
    ids=count(),
)
def test_kinds_are_recognised_by_content(tmp_path, text, kind):
    (tmp_path / "input").write_bytes(gzip.compress(text.encode()))
    assert wrong_files.recognise(str(tmp_path / "input"), Limits()) == kind


@pytest.mark.parametrize(
    ("line", "text", "expected"),
    [
        ("explore a.yaml", "system: register\nsystem: raft\n", "expected this key once"),
        ("failover a.yaml chart.yaml", "zones: {a: {}, a: {}}\n", "only once"),
        ("failover a.yaml", "flags: {etcd: {election-timeout: 900, --election-timeout: 800}}\n", "expected this flag once"),
        ("operator a.yaml -- true", "steps: [{wait: 1}]\nsteps: []\n", "expected this key once"),
        ("check logs --always a=true --eventually a=false", "", "a is given twice"),
        ("manifests chart.yaml --node-size cpu=1,cpu=2 --jobs 1", "", "cpu is given twice"),
    ],
)
def test_a_repetition_is_rejected_without_blaming_the_kind_of_file(tmp_path, monkeypatch, line, text, expected):
    monkeypatch.chdir(tmp_path)
    Path("a.yaml").write_text(text)
    Path("chart.yaml").symlink_to(EXAMPLES / "chart.yaml")
    Path("logs").symlink_to(EXAMPLES / "failover")
    output = run(line)
    assert expected in output
    assert "looks like" not in output


def test_a_port_has_one_stub():
    with pytest.raises(InvalidInput, match="db:80 is given twice"):
        Surroundings.parse("loopback", ["db:80=one", "db:80=other"])


@pytest.mark.parametrize("kind", ["ClusterConfiguration", "Node", "Pod"])
def test_a_bundle_is_not_taken_for_a_document_that_it_quotes(tmp_path, kind):
    path = tmp_path / "logs.txt"
    path.write_text(f"==> Last Start <==\napiVersion: v1\nkind: {kind}\n")
    assert wrong_files.recognise(str(path), Limits()) is wrong_files.TRACE
