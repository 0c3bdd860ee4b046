"""Each option of a command can be given in Python and in kubeproof.toml, and all front ends and writers agree."""

import inspect
import json
import re
import shlex
import shutil
from pathlib import Path
from pkgutil import resolve_name
from xml.etree import ElementTree

import click
import msgspec
import pytest

import kubeproof
from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.commands.explore.options import ExploreOptions
from kubeproof.conformance.commands.table import BY_DETAILS, BY_KIND
from kubeproof.conformance.commands.verify.job import Verification
from kubeproof.conformance.commands.verify.options import VerifyOptions
from kubeproof.conformance.commands.verify.project import Project
from kubeproof.conformance.library.arguments import open_execution
from kubeproof.conformance.run.results.details.kinds import KINDS
from kubeproof.conformance.workers.executor import InProcess
from tests.commands import run
from tests.recorded import TESTDATA
from tools.manual.entries import list_entry_keys

ROOT = Path(__file__).parents[3]
ONLY_IN_A_TERMINAL = {
    **dict.fromkeys(("--json", "--verbose"), "It chooses what is printed. An outcome has the fields, and the whole text."),
    **dict.fromkeys(
        ("--junit", "--sarif", "--report", "--summary", "--diff"), "It saves what a process prints. `verify` takes it."
    ),
    **dict.fromkeys(("--list", "--describe", "--audit-policy"), "It prints a text instead of checking anything."),
    "--interactive": "It waits for a person.",
    "--accept": "It edits the plan, which has the key `accept`.",
}
NOT_IN_PYTHON = {
    "--require": "Each outcome has the method `require`.",
    "--no-shipped": "It is the default of the function.",
}
NOT_IN_THE_CONFIGURATION = {
    "--user": "A password does not belong in a repository.",
    **dict.fromkeys(("--failover", "--rounds"), "No file names a command that disturbs a cluster."),
    "--base": "It differs for each pull request.",
    **dict.fromkeys(("--shipped", "--no-shipped", "--quick", "--part"), "It is about runs without a configuration."),
}
FOR_ALL_ENTRIES = {"time_limit", "memory_limit", "jobs", "ray", "out", "require"}
PARAMETERS = {
    ("explore", "--model"): "scenario",
    ("explore", "--all"): "scenario",  # That of `explore_all`.
    ("manifests", "--from"): "deployed",
    ("prove", "--property"): "only",
    ("schedule", "--scheduler-config"): "config",
    ("schedule", "--scheduler-plugins"): "plugins",
}
ENTRIES = dict(list_entry_keys(msgspec.inspect.type_info(Project)))
COMMANDS = {**cli.commands, **{f"conform.{name}": command for name, command in cli.commands["conform"].commands.items()}}


OF_OTHER_JOBS = {
    "failover": {"--search", "--set", "--forbid", "--out", "--jobs", "--lease", "--renew", "--retry", "--clock-ratio"}
}
"""These are for a search and for the timers, which have their own functions and keys."""


def list_flags(name):
    flags = {option.opts[0] for option in COMMANDS[name].params if isinstance(option, click.Option) and not option.hidden}
    return flags - OF_OTHER_JOBS.get(name, set())


WITH_VERDICT = [name for name in COMMANDS if "--junit" in list_flags(name)]


def spell(flag):
    """Return the names that a flag may have: also in the plural, or with a unit."""
    word = flag.removeprefix("--").replace("-", "_")
    return {word, word.removesuffix("y") + "ies", *(word + ending for ending in ("s", "_", "_s", "_mb", "tings"))}


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("GITHUB_ACTIONS", raising=False)


@pytest.mark.parametrize("name", WITH_VERDICT)
def test_each_option_is_a_key(name):
    keys = {*Project.__struct_fields__}
    if name != "verify":
        entry = {"operator": "operators"}.get(name, name)
        keys = (keys & FOR_ALL_ENTRIES) | {*ENTRIES[entry]}
    flags = list_flags(name).difference(ONLY_IN_A_TERMINAL, NOT_IN_THE_CONFIGURATION)
    assert not [flag for flag in flags if not spell(flag) & keys]


@pytest.mark.parametrize("name", WITH_VERDICT)
def test_each_option_is_a_parameter(name):
    function = getattr(kubeproof, name.replace(".", "_").replace("-", "_"), kubeproof.conform)
    parameters = {*inspect.signature(function).parameters}
    if name == "explore":
        parameters.update(inspect.signature(kubeproof.explore_all).parameters)
    if name == "manifests":  # It takes the keys of its entry.
        parameters.update(ENTRIES[name])
    flags = list_flags(name).difference(ONLY_IN_A_TERMINAL, NOT_IN_PYTHON)
    assert not [flag for flag in flags if not spell(PARAMETERS.get((name, flag), flag)) & parameters]


def test_each_exception_is_an_option():
    assert {*ONLY_IN_A_TERMINAL, *NOT_IN_PYTHON, *NOT_IN_THE_CONFIGURATION} <= set().union(*map(list_flags, WITH_VERDICT))


def test_each_type_of_details_has_a_presenter():
    assert {*BY_DETAILS} == {type_.__name__ for kind, types in KINDS.items() if kind not in BY_KIND for type_ in types}


@pytest.mark.parametrize(("details", "row"), BY_DETAILS.items())
def test_a_presenter_hides_only_figures_that_its_details_have(details, row):
    [fields] = [type_.__struct_fields__ for types in KINDS.values() for type_ in types if type_.__name__ == details]
    assert {*resolve_name(f"kubeproof.conformance.commands.{row}").hidden_figures} <= {*fields}


NONE = 'objects("pods").size() == 0'
SAME = {
    "check": (
        f"misplaced-pod.ndjson --always 'none={NONE}'",
        f"files = 'misplaced-pod.ndjson', always = {{none = '{NONE}'}}",
        lambda: kubeproof.check("misplaced-pod.ndjson", always={"none": NONE}),
    ),
    "explore": (
        "--model lock.py --set expires=true --walks 50 --seed 3",
        "models = 'lock.py', set = {expires = true}, walks = 50, seed = 3",
        lambda: kubeproof.explore("lock.py", expires=True, walks=50, seed=3),
    ),
    "failover_time": ("--lease 11s", "lease = 11", lambda: kubeproof.failover_time(11)),
    "manifests": (
        f"api.yaml --nodes 3 --event install --no-suggestions --always 'none={NONE}'",
        f"files = 'api.yaml', nodes = 3, events = 'install', no_suggestions = true, always = {{none = '{NONE}'}}",
        lambda: kubeproof.manifests("api.yaml", nodes=3, events="install", suggestions=False, always={"none": NONE})[0],
    ),
    "schedule": (
        "--cluster cluster.yaml --pod database.yaml",
        "cluster = 'cluster.yaml', pod = 'database.yaml'",
        lambda: kubeproof.schedule("cluster.yaml", "database.yaml"),
    ),
    "simulate": (
        "--spec failover.py --events 500",
        "spec = 'failover.py', events = 500",
        lambda: kubeproof.simulate(spec="failover.py", events=500),
    ),
}


@pytest.mark.parametrize("name", SAME)
def test_front_ends_and_writers_agree(name):
    words, keys, call = SAME[name]
    shutil.copytree(ROOT / "docs/examples", ".", dirs_exist_ok=True)
    command = name.removesuffix("_time")  # The timers are flags of `failover`.
    printed = run([command, *shlex.split(words), "-v", "--junit", "junit.xml"]).stdout
    time = re.compile(r"[\d.]+ s\)\n?\Z")  # The terminal has that of the whole command.
    assert time.sub("", ElementTree.parse("junit.xml").find("*/failure").text) == time.sub("", printed)
    expected = json.loads(run([command, *shlex.split(words), "--json"]).stdout)
    called = call()
    Path("kubeproof.toml").write_text(f"{name} = {{{keys}}}")
    [configured] = kubeproof.verify(jobs=1)
    for outcome in (called, configured):
        assert (outcome.verdict, outcome.message) == ("violated", expected["message"])
        assert outcome.properties == expected.get("properties", {})


def test_a_log_and_its_snapshot_are_one_cluster_among_other_traces():
    shutil.copytree(TESTDATA / "trials/house/inputs", ".", dirs_exist_ok=True)
    shutil.copy(ROOT / "traces/good-plain.ndjson", "raft.ndjson")
    Path("kubeproof.toml").write_text('check = ["right.log.gz", "raft.ndjson", "snapshot.yaml"]')
    assert [outcome.subject for outcome in kubeproof.verify(jobs=1).require()] == ["right.log.gz snapshot.yaml", "raft.ndjson"]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("[[check]]\nfiles = 'a'\nclock_skew = 1", "kubeproof.toml:3: `clock_skew` in entry 1 of `check`: expected --merge"),
        ("[[check]]\nfiles = 'a'\nspec = 'raft'\nrules = 'raft'", "kubeproof.toml:4: `rules` in entry 1 of `check`: "),
        ("[[check]]\nfiles = []", "kubeproof.toml:2: `files` in entry 1 of `check`: expected a trace"),
        ("jobs = 1\n[[simulate]]", "kubeproof.toml:2: entry 1 of `simulate`: expected either a system"),
        ("jobs = 1\nexplore = {}", "kubeproof.toml:2: entry 1 of `explore`: expected a SCENARIO"),
        ("[[replay]]\nfiles = []", "kubeproof.toml:1: entry 1 of `replay`: names nothing"),
    ],
)
def test_a_wrong_entry_names_its_line(text, message):
    Path("kubeproof.toml").write_text(text)
    [outcome] = kubeproof.verify()
    assert outcome.verdict == "invalid"
    assert outcome.message.startswith(message)


def test_the_configuration_has_defaults_for_verify():
    Path("kubeproof.toml").write_text("time_limit = 0\nfailover_time = {}")
    assert kubeproof.verify()[0].verdict == "unknown"
    assert kubeproof.verify(time_limit_s=3600)[0].verdict == "violated"


def test_a_parameter_of_a_custom_model_is_no_option():
    Path("own.py").write_text((ROOT / "docs/examples/lock.py").read_text().replace("expires", "exact"))
    assert kubeproof.explore("own.py")
    assert kubeproof.explore("own.py", exact=True).verdict == "violated"


def test_explore_all_has_an_outcome_for_each_cell():
    outcomes = kubeproof.explore_all("failover", workload="job", time_limit_s=0, jobs=1)
    assert len({outcome.subject for outcome in outcomes}) > 1
    assert {outcome.verdict for outcome in outcomes} == {"unknown"}


def test_the_release_of_verify_reaches_a_simulated_cluster():
    Path("kubeproof.toml").write_text("time_limit = 0\nsimulate = [{system = 'cluster'}, {system = 'raft'}]")
    cluster, raft = map(json.loads, run(["verify", "--release", "1.34", "--json"]).stdout.splitlines())
    assert (cluster["release"], raft["verdict"]) == ("1.34", "unknown")
    assert "a higher --time-limit" in run(["verify"]).stdout


def test_one_specification_of_an_entry_must_have_its_property():
    Path("kubeproof.toml").write_text("prove = {specs = ['mvcc', 'raft'], property = 'election_safety'}")
    configured = kubeproof.verify(jobs=1, time_limit_s=0)
    called = kubeproof.prove("mvcc", "raft", only="election_safety", jobs=1, time_limit_s=0)
    assert [outcome.subject for outcome in configured] == [outcome.subject for outcome in called]


def test_the_table_of_an_entry_uses_the_workers():
    class Counting(InProcess):
        tasks = 0

        def map_unordered(self, work, tasks, check):
            tasks = [*tasks]
            self.tasks += len(tasks)
            return super().map_unordered(work, tasks, check)

    workers = Counting()
    project = Project(explore=[ExploreOptions(["failover"], all=True, settings={"workload": "job"})])
    with open_execution(None, None) as execution:
        assert [*Verification(project, VerifyOptions(), execution._replace(cluster=workers)).generate_jobs()]
    assert workers.tasks


@pytest.mark.parametrize(
    ("name", "arguments"), [("check", {"cache_lag_s": -5}), ("check", {"clock_skew_s": -1}), ("explore", {"walks": 0})]
)
def test_python_rejects_the_numbers_that_the_terminal_rejects(name, arguments):
    with pytest.raises(kubeproof.InvalidInput, match="expected at least"):
        getattr(kubeproof, name)("input", **arguments)


UNGUARDED = """
from kubeproof.spec import Element, Specification, forall

class Node(Element):
    "A node."

spec = Specification("up", "All nodes stay up.", (Node,))
up = spec.relation("up", Node, says="the node is up")
spec.init("all", forall(Node, lambda n: up(n)))

@spec.action
def start(do, n: Node):
    "A node starts."
    do.add(up, n)

@spec.invariant
def stays_up(n: Node):
    "Each node is up."
    return up(n)
"""


def test_a_specification_without_mutants_is_unknown():
    Path("up.py").write_text(UNGUARDED)
    Path("kubeproof.toml").write_text("prove = {specs = 'up.py', mutants = true}")
    for words in (["verify"], ["prove", "up.py", "--mutants"]):
        done = run([*words, "--report", "page.html", "--junit", "junit.xml"])
        assert done.returncode == 2
        assert "there is no mutant" in done.stdout
        assert "or prove it without mutants" in done.stdout
    assert [outcome.verdict for outcome in kubeproof.prove("up.py", mutants=True)] == ["unknown"]
