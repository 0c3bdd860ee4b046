"""Each command with a verdict has a typed function and a key in kubeproof.toml, which find what the command finds."""

import inspect
import shutil
from annotationlib import Format, get_annotations
from contextlib import ExitStack
from pathlib import Path

import msgspec
import pytest
from click.testing import CliRunner

import kubeproof
from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.commands.configuration import read_table
from kubeproof.conformance.commands.conform.component import job as components
from kubeproof.conformance.commands.verify.project import Project
from kubeproof.conformance.conform.components import COMPONENTS
from kubeproof.conformance.nodes.programs import ETCD
from kubeproof.conformance.record.etcd import endpoint
from kubeproof.conformance.run.results.decision import Account, decide
from tests.attacks.inputs import make_conform_apiserver
from tests.conformance.cli.test_shared_options import COMMANDS, list_flags
from tests.conformance.conform.store_faults import CountOfPage
from tests.conformance.conform.test_store import serving

ROOT = Path(__file__).parents[3]
WITH_VERDICT = [name for name in COMMANDS if "--junit" in list_flags(name)]
FUNCTIONS = {"conform controller-manager": "conform", "conform scheduler": "conform"}
KEYS = {"operator": "operators"}
NO_KEY = {"verify": "It reads the keys."}
TWO_ZONES = "zones: {a: {control-plane: 2, workers: 2}, b: {control-plane: 1, workers: 2}}\nfailures: [zone]\n"


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("GITHUB_ACTIONS", raising=False)


def configure(text):
    Path("kubeproof.toml").write_text(text)


def invoke(words):
    return CliRunner().invoke(cli, words.split(), standalone_mode=False, catch_exceptions=False)


@pytest.mark.parametrize("name", WITH_VERDICT)
def test_a_command_has_a_typed_function(name):
    function = getattr(kubeproof, FUNCTIONS.get(name, name.replace(" ", "_")))
    annotations = get_annotations(function, format=Format.STRING)
    assert annotations.keys() == {*inspect.signature(function).parameters, "return"}
    for returned in annotations["return"].split(" | "):
        assert returned.removeprefix("Outcomes[").removesuffix("]") in kubeproof.__all__


@pytest.mark.parametrize("name", [name for name in WITH_VERDICT if name not in NO_KEY])
def test_a_command_has_a_key(name):
    table = msgspec.to_builtins(Project())
    for key in KEYS.get(name, name).split():
        table = table[key]
    assert table == []


def test_failover():
    Path("cluster.yaml").write_text(TWO_ZONES)
    large, small = kubeproof.failover("cluster.yaml", seeds=0)
    assert (large.verdict, large.times["api-writes"].worst) == ("violated", None)
    assert small
    configure('failover = {files = "*.yaml", seeds = 0}')
    assert [outcome.verdict for outcome in kubeproof.verify()] == ["violated", "holds"]
    done = invoke("verify --summary summary.md")
    assert done.return_value == 1
    assert large.failure in done.stdout
    assert large.failure in Path("summary.md").read_text()


def test_failover_time():
    assert kubeproof.failover_time().property == "one_leader"
    assert kubeproof.failover_time("2m", 10, component="kube-controller-manager").outage_survived > 0


@pytest.mark.parametrize(
    "call",
    [
        kubeproof.failover,
        lambda: kubeproof.failover("cluster.yaml", seeds=-1),
        lambda: kubeproof.failover_time("soon"),
        lambda: kubeproof.failover_time(retry=0),
        lambda: kubeproof.conform("kubelet"),
        lambda: kubeproof.conform("scheduler", only="("),
        lambda: kubeproof.conform_apiserver(contexts=""),
        lambda: kubeproof.conform_apiserver(kubeconfig="unasked"),
        kubeproof.verify,
    ],
)
def test_bad_arguments(call):
    with pytest.raises(kubeproof.InvalidInput):
        call()


def test_an_invalid_entry_names_its_line_and_hides_no_other():
    shutil.copy(ROOT / "traces/bad-vote-not-stored.ndjson", "run.ndjson")
    configure('check = "run.ndjson"\n[conform.scheduler]\nonly = "("')
    invalid, violated = kubeproof.verify()
    assert invalid.message.startswith("kubeproof.toml:3: `only` in `scheduler` in `conform`: expected a regular expression")
    assert violated.property == "durable_state"


def test_verify_applies_requirements():
    shutil.copy(ROOT / "traces/good-plain.ndjson", "run.ndjson")
    configure('check = "run.ndjson"')
    assert kubeproof.verify()
    configure('check = "run.ndjson"\nrequire = "misspelt"')
    assert not kubeproof.verify()


def test_function_key_and_options_ask_for_the_same_campaign(monkeypatch):
    campaigns = []

    def note(plan, subject, options, _limits):
        campaigns.append((plan, subject, options._replace(progress=None)))
        return decide(Account()).make_result(plan, "conform")

    monkeypatch.setattr(components, "check_component", note)
    invoke("conform scheduler binding --pairs --only kill --patience 2s --custom-controller all -- true -x")
    kubeproof.conform("scheduler", "binding", pairs=True, only="kill", patience_s=2, custom_controllers="all", command="true -x")
    keys = 'plans = "binding", pairs = true, only = "kill", patience = 2, custom_controllers = "all", command = "true -x"'
    configure(f"conform.scheduler = {{{keys}}}")
    kubeproof.verify()
    assert campaigns == campaigns[:1] * 3
    assert campaigns[0][1].command == ("true", "-x")


def test_conform_store(monkeypatch):
    with serving() as url:
        configure(f'conform.store = {{endpoint = "{url}", only = "counts"}}')
        assert kubeproof.verify()
        monkeypatch.setattr(endpoint, "connect", lambda *_: CountOfPage(url.removeprefix("http://"), 30))
        assert kubeproof.conform_store(url, only="counts").verdict == "violated"


@pytest.mark.slow
def test_conform_apiserver(tmp_path):
    with ExitStack() as servers:
        make_conform_apiserver(tmp_path, servers)
        assert kubeproof.conform_apiserver(contexts="front", kubeconfig="front", no_races=True, duration_s=0, seed=1).violations


@pytest.mark.long
@pytest.mark.xdist_group("processes")
def test_conform():
    if not shutil.which("kube-scheduler"):
        pytest.skip("no kube-scheduler: install kubernetes-server from conda-forge")
    [tested] = kubeproof.conform("scheduler", "binding", replay="no fault").require()
    assert tested.tests


def test_a_bug_is_found_and_replayed():
    [found] = kubeproof.bugs("raft-vote-granted-twice").require()
    assert (found.on, found.off) == ("violated", "holds")
    assert kubeproof.replay(found.counterexample).require().events


@pytest.mark.long
def test_compare():
    if not ETCD.is_built():
        pytest.skip(str(ETCD.explain_not_built()))
    assert kubeproof.compare("raft-vote-granted-twice", "etcd-raft").differences


@pytest.mark.parametrize(("output", "verdict"), [("VoteLost", "holds"), ("VoteWon", "violated")])
def test_interaction(output, verdict):
    Path("votes.txt").write_text(f"vote cfg=(1) votes=(n)\n----\n{output}\n")
    assert kubeproof.interaction("votes.txt").verdict == verdict


def test_hazards_are_named_and_one_can_be_forbidden():
    settings = {"workload": "statefulset-claims", "fault": "pause", "when_scaled": "Delete"}
    assert "deleted_claim" in kubeproof.explore("failover", **settings).hazards
    assert kubeproof.explore("failover", forbid="deleted_claim", **settings).property == "deleted_claim"


def test_init_finds_every_kind_of_input():
    Path("traces").mkdir()
    Path("traces/README.md").write_text("These are traces.")
    Path("prod[1].yaml").write_text(TWO_ZONES)
    Path("dns.yaml").write_text("zones: [example.com]")
    shutil.copy(ROOT / "traces/good-plain.ndjson", "traces")
    shutil.copy(ROOT / "docs/examples/api.yaml", ".")
    shutil.copy(COMPONENTS["scheduler"].find_plans()["binding"], ".")
    text = invoke("init").stdout
    assert "dns.yaml looks like the description of a control plane, but is not added" in text
    assert "control planes: prod[1].yaml\n" in text
    assert read_table(Path()) == {
        "manifests": [{"files": ["."]}],
        "failover": ["prod[[]1].yaml"],
        "conform": {"scheduler": {"plans": ["binding.yaml"]}},
        "check": ["traces/*.ndjson"],
    }
