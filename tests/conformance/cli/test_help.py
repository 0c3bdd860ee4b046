"""`kubeproof help` explains every id that a result can have, and help and completion load no engine."""

import ast
import json
import os
import re
import subprocess
import sys
from functools import reduce
from importlib import import_module
from pathlib import Path

import click
import pytest
from click.shell_completion import get_completion_class
from click.testing import CliRunner

from kubeproof.conformance.catalogue import FORMAT_NAMES, MAPS, load_formats, load_known_bugs
from kubeproof.conformance.cli import manual, record
from kubeproof.conformance.cli.completion import register_shells
from kubeproof.conformance.cli.help import find_entries
from kubeproof.conformance.cli.main import GROUPS, cli
from kubeproof.conformance.record.etcd.faults import FAULTS as RECORDED_FAULTS
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.failures import SEARCH, name_failure
from kubeproof.conformance.scenarios.coverage import list_property_ids
from kubeproof.conformance.systems.kubernetes.failover_model import model as failover
from kubeproof.models import catalogue
from tools.manual.commands import summarize
from tools.manual.scenarios import all_scenarios, list_models

ROOT = Path(__file__).parents[3]
TAKE_AN_ID = {"Account", "Agreement", "Broken", "Excuse", "Finding", "Need", "Property", "Recoverable", "Eventually"}
CATALOGUES = """
    conform.apiserver.hazards:HAZARDS conform.generated.excusing:EXCUSES conform.tester:PROPERTIES
    outages.inputs.reading:LIMITS
    nodes.properties:STEP_PROPERTIES operators.properties:PROPERTIES operators.properties:DOUBTS proofs.work:CONTROLS
    systems.etcd.histories.judge:SUBJECTS systems.etcd.members:LACKING systems.etcd.simulation.simulate:LACKING
    systems.etcd.simulation.simulate:ALWAYS_CHECKED systems.raft.interaction.runner:PROPERTIES systems.raft.trace:PROPERTIES
    systems.raft.simulation.registry:BUGS K.logs.facts.properties:PROPERTIES K.logs.ordinary:NEEDS K.logs.rules.hazards:TOLERATED
    manifests.reading.accepted:PSEUDO_PROPERTIES manifests.model.properties:PROPERTIES
    manifests.review.traffic:HAZARDS manifests.review.wiring:WIRING
    manifests.review.risks:FACTS K.simulation.broken:NEEDS K.simulation.safety:RULES K.rules.guarantees:ALIASES
""".replace("K.", "systems.kubernetes.")


def run(line):
    return CliRunner().invoke(cli, line.split(), standalone_mode=False, catch_exceptions=False).stdout


def list_declared_ids():
    yield from (*load_known_bugs(), *MAPS, *catalogue.NAMES, *catalogue.LINKS)
    for name in CATALOGUES.split():
        module, _, attribute = name.partition(":")
        yield from (getattr(item, "id", item) for item in getattr(import_module(f"kubeproof.conformance.{module}"), attribute))
    for spec in map(catalogue.load, catalogue.NAMES):
        yield from (*spec.properties, *spec.mutants, *spec.witnesses)
        yield from (theorem.name for theorem in spec.theorems.values() if theorem.source)
    for path, scenario in all_scenarios():
        yield from filter(None, (path.stem, scenario.property, *scenario.leaves_out))
    for _, model in list_models():
        yield from (*list_property_ids(model), *model.not_guaranteed, *[hazard.id for hazard in model.observable])


def list_reported_ids():
    """Yield the texts and constants with which any module makes a property, a finding, an excuse or an account."""
    for path in (ROOT / "conformance").rglob("*.py"):
        source = path.read_text()
        if not any(f"{name}(" in source for name in TAKE_AN_ID):
            continue
        constants = vars(import_module(".".join(("kubeproof", *path.relative_to(ROOT).with_suffix("").parts))))
        for call in ast.walk(ast.parse(source)):
            if isinstance(call, ast.Call) and getattr(call.func, "id", "") in TAKE_AN_ID:
                arguments = call.args[:1] + [each.value for each in call.keywords if each.arg == "checked"]
                for node in (item for argument in arguments for item in getattr(argument, "elts", [argument])):
                    value = constants.get(node.id) if isinstance(node, ast.Name) else getattr(node, "value", None)
                    if isinstance(value, str):
                        yield value


@pytest.mark.parametrize("list_ids", [list_declared_ids, list_reported_ids])
def test_every_id_is_explained(list_ids):
    entries = [entry for entry in manual.read_entries() if entry.kind not in ("guard", "setting") and entry.cells]
    ids = set(list_ids())
    assert len(ids) > 50
    others = ids.difference(*[entry.ids for entry in entries])
    assert not sorted(id_ for id_ in others if not find_entries(id_, entries)), (
        "run python -m tools.manual, or add it to a help.toml"
    )


@pytest.mark.parametrize(
    ("words", "expected"),
    [
        ("durable_state", "durable_state: property\n  what it says: "),
        ("[DURABLE_STATE]", "durable_state: property"),
        ("more_pods", "prevention: no setting"),
        ("bind_once", "bound_once, bind_once"),
        ("raft-vote-granted-twice", "run: kubeproof bugs raft-vote-granted-twice"),
        ("raft-crash", "A member crashes and restarts"),
        ("end_to_end", "run: kubeproof prove end_to_end"),
        ("same_state-1a2b3c@hold", "same_state: property"),
        ("failover", "run: kubeproof explore failover"),
        ("conform store", "--endpoint URL"),
        ("docs/generated/hazards.md", "# Hazards"),
        ("vote_granted_twice", "source: Raft paper, section 5.2"),
        ("same_state", "example of a violation: after a crash"),
        ("more_pods", "hazard (harm that is possible although"),
        ("writes_are_explained", "other feature gates with --custom-controller"),
        ("failover", "failover is also a word in results"),
        ("generated/bugs.md", "vote_granted_twice: bug"),
        ("generated/properties.md", "election_safety: property"),
        ("generated/scenarios.md", "raft-crash: scenario"),
        ("gives_up_in_time", "steps down at the renew deadline"),
        ("job.create.below_parallelism", "more: kubeproof spec job  (create)"),
    ],
)
def test_topics(words, expected):
    assert expected in run(f"help {words}")


@pytest.mark.parametrize(
    ("id_", "kind"),
    [
        ("transfer_leader", "event"),
        ("BecomeLeader", "event"),
        ("membership_forgotten", "bug"),
        ("default-spread", "plan"),
        ("calm_end", "hypothesis"),
        ("same_settings", "hypothesis"),
        ("one_namespace", "hypothesis"),
        ("lease_is_released", "property"),
        ("if_slow", "label in a result"),
    ],
)
def test_programs_get_an_entry_and_no_search(id_, kind):
    entry = json.loads(run(f"help {id_} --json"))
    assert (entry["ids"][0], entry["kind"]) == (id_, kind)


def test_a_property_of_several_commands_is_one_entry():
    text = run("help guarded_leader_holds")
    assert text.count("guarded_leader_holds: property") == 1
    assert text.count("A candidate that acts as leader is the holder") == 1
    assert "also: kubeproof spec election" in text


def test_an_entry_without_a_sentence_follows_the_one_that_has_it():
    text = run("help end_to_end")
    assert text.count("end_to_end: specification") == 1
    assert text.index("what it says: ") < text.index("rejects: ")


def test_an_unknown_id_leads_to_the_lists():
    with pytest.raises(InvalidInput, match="`kubeproof help --all` lists the commands"):
        run("help zzzzzz")


def test_programs_get_the_strength_of_a_property_and_people_its_meaning():
    text = json.loads(run("help membership election_safety --json"))["text"]
    assert (text["kind"], text["strength"]) == ("invariant", "true-state")
    assert "true-state" not in run("help membership election_safety")


def test_a_specification_selects_among_namesakes():
    assert json.loads(run("help membership election_safety --json"))["page"] == "specifications/membership.md"


@pytest.mark.parametrize("topic", ["durabel-state", "DURABEL_STATE"])
def test_a_typo_gets_a_suggestion(topic):
    with pytest.raises(InvalidInput, match="did you mean durable_state"):
        run(f"help {topic}")


def test_the_help_of_a_failover_explains_each_fault_and_workload():
    text = run("explore failover --help").rpartition("--set fault=NAME:")[2]
    faults = [name_failure(SEARCH, id_) for id_ in failover.choices["fault"]]
    assert all(name in text for name in (*faults, *failover.choices["workload"]))


def test_the_list_of_scenarios_is_searched():
    rows = [json.loads(line) for line in run("explore --list raft RESTARTS --group quick --json").splitlines()]
    assert "raft-crash" in [row["scenario"] for row in rows]
    assert all("restarts" in row["description"] for row in rows)


def test_the_names_in_help_texts_are_those_of_the_engines():
    assert {row.name for row in load_formats()} == set(FORMAT_NAMES)
    assert tuple(RECORDED_FAULTS) == record.FAULTS


def test_the_list_of_commands_has_their_first_paragraphs():
    for summaries in GROUPS.values():
        assert summaries == {name: summarize(cli.commands[name]) for name in summaries}


def test_a_group_cuts_off_no_sentence():
    assert "..." not in run("conform --help").partition("Commands:")[2]


def test_the_help_has_the_three_jobs_first_and_lists_every_command():
    listed = [word for word in re.findall(r"^  ([\w-]+)  ", run("--help"), re.MULTILINE) if word in cli.commands]
    assert listed[:3] == ["verify", "check", "failover"]
    assert {*listed} == {*cli.commands}


def test_the_help_names_the_command_that_make_verify_runs():
    assert "`kubeproof verify --shipped --quick` is the main job" in run("--help")


def test_the_whole_help_lists_every_command():
    assert set(cli.commands) <= set(re.findall(r"^  ([\w-]+)", run("help --all"), re.MULTILINE))


@pytest.mark.parametrize("name", ["check", "conform store", "explore", "failover", "serve"])
def test_the_whole_help_of_a_command_lists_every_option(name):
    command = reduce(lambda group, word: group.commands[word], name.split(), cli)
    flags = [flag for option in command.params if isinstance(option, click.Option) for flag in option.opts]
    assert {*flags} <= set(re.findall(r"-[\w-]+", run(f"help --all {name}")))
    if any(getattr(option, "hidden", False) for option in command.params):
        assert f"kubeproof help --all {name}" in run(f"{name} --help")


def complete(shell, line):
    register_shells()
    *words, incomplete = line.split(" ")
    items = get_completion_class(shell)(cli, {}, "kubeproof", "").get_completions(words, incomplete)
    return [item.value if item.type == "plain" else item.type for item in items]


@pytest.mark.parametrize("shell", ["bash", "zsh", "fish"])
@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("exp", ["explore", "export"]),
        ("manifests ap", ["file"]),
        ("explore two-", ["two-phase-commit", "two-nodes.yaml"]),
        ("explore failover --set fau", ["faults=", "fault="]),
        ("explore failover --set fault=pa", ["fault=pause", "fault=partition"]),
        ("explore failover --set fault=pause etc", ["etcd=stacked", "etcd=external"]),
        ("explore failover --forbid more_", ["more_pods"]),
        ("simulate raft --set pre_v", ["pre_vote=true", "pre_vote=false"]),
        ("simulate raft --faults parti", ["partition"]),
        ("manifests a --event dr", ["drain"]),
        ("conform scheduler pre", ["preemption"]),
        ("conform apiserver --faults ho", ["hold-watches"]),
        ("prove memb", ["membership"]),
        ("help durable_sta", ["durable_state"]),
    ],
)
def test_completion(tmp_path, monkeypatch, shell, line, expected):
    monkeypatch.chdir(tmp_path)
    Path("two-nodes.yaml").touch()
    assert sorted(complete(shell, line)) == sorted(expected)


def test_bash_completes_only_the_word_after_the_equals_sign():
    assert complete("bash", "explore failover --set fault = pau") == ["pause"]
    assert complete("bash", "explore failover --set fault = pause etcd =") == ["stacked", "external"]
    assert complete("bash", "explore --group = q") == ["quick"]


def test_a_new_process_completes_files():
    variables = os.environ | {"_KUBEPROOF_COMPLETE": "bash_complete", "COMP_WORDS": "kubeproof check a", "COMP_CWORD": "2"}
    assert subprocess.check_output([Path(sys.executable).with_name("kubeproof")], env=variables, text=True) == "file,a\n"


def test_help_loads_no_engine():
    program = """
import sys
from kubeproof.conformance.cli.main import cli
for name in cli.commands:
    cli.main([name, "--help"], standalone_mode=False)
print(*sys.modules, file=sys.stderr)
"""
    loaded = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True).stderr.split()
    heavy = {"yaml", "numpy", "z3", "jinja2", "rich", "kubeproof.models", "kubeproof.impl.store", "kubeproof.impl.raft"}
    assert not heavy.intersection(loaded)
