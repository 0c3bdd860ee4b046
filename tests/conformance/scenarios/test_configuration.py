"""Errors in a configuration speak of its keys, and a key that takes a list also takes one value."""

import json

import msgspec
import pytest
from click.testing import CliRunner
from msgspec import inspect

from kubeproof.conformance.commands.configuration import read_project
from kubeproof.conformance.commands.verify.cli import verify
from kubeproof.conformance.commands.verify.project import Project
from kubeproof.conformance.operators.accepting import accept
from kubeproof.conformance.operators.plan import read_plan
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.configuration import InvalidKey, convert
from kubeproof.conformance.scenarios.scenario import Scenario

VALUES = ["A.b", "a/b", " ", 1, 0, 1.5, True, None, [], [1], {}, {"odd": 1}]


@pytest.mark.parametrize("newline", ["\n", "\r\n"])
@pytest.mark.parametrize(
    ("text", "problem"),
    [
        (
            "# from\n[[manifests]]\nfrom = 'a'\n[[manifests]]\nfrom = 3",
            "5: `from` in entry 2 of `manifests`: expected text, got 3",
        ),
        ("manifests = [\n'a',\n{ nodes = 0 },\n'b',\n]", "3: `nodes` in entry 2 of `manifests`: expected at least 1, got 0"),
        ("[manifests]\ncommand = '''\na\n'''\nzones = 1.5", "5: `zones` in `manifests`: expected a whole number, got 1.5"),
        (
            "[other]\ncheck = 1\n[tool.kubeproof]\ncheck = [\n'a',\n2]",
            "6: entry 2 of `check`: expected text or keys and values, got 2",
        ),
        ("\n[[operators]]\nplan = 'a'", "2: entry 1 of `operators`: expected the key command, there is none"),
        ("[accept]\nobject = 'web'", "2: `object` in `accept`: expected KIND/NAME, such as deployment/web, got 'web'"),
    ],
)
def test_an_error_names_the_line_and_the_key(tmp_path, text, problem, newline):
    (tmp_path / "kubeproof.toml").write_text(text, newline=newline)
    with pytest.raises(InvalidInput) as raised:
        read_project(tmp_path)
    assert str(raised.value) == f"{tmp_path}/kubeproof.toml:{problem}"


@pytest.mark.parametrize(
    ("text", "start"),
    [
        ("\nmanifests = 'missing.yml'", "2: `manifests`: missing.yml: "),
        ("check = [\n'missing.log']", "2: entry 1 of `check`: missing.log: "),
        ("[[manifests]]\nfiles = 'a.yaml'\nevents = 'node-los'", "3: `events` in entry 1 of `manifests`: expected one of"),
        ("[manifests]\nfiles = 'a.yaml'\nonly_new = true", "3: `only_new` in `manifests`: expected"),
        ("[operators]\nplan = 'a.yaml'\ncommand = 'true'\nstubs = 'x'", "4: `stubs` in `operators`: expected"),
    ],
)
def test_the_error_of_an_engine_names_the_key_instead_of_an_option(tmp_path, monkeypatch, text, start):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "a.yaml").write_text(
        "{apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {containers: [{name: a, image: a}]}}"
    )
    (tmp_path / "kubeproof.toml").write_text(text)
    result = json.loads(CliRunner().invoke(verify, ["--json"]).stdout)
    assert result["message"].startswith(f"kubeproof.toml:{start}")


def test_an_unknown_key_gets_a_suggestion(tmp_path):
    (tmp_path / "pyproject.toml").write_text("[tool.kubeproof]\nchecks = []")
    with pytest.raises(InvalidInput, match=r"pyproject.toml:2: `checks`: expected .* did you mean check\?"):
        read_project(tmp_path)


def test_one_value_stands_for_a_list():
    single = {"check": "a.log", "manifests": {"files": "a", "from": "b"}, "nodes": {"command": "c", "scenarios": "d"}}
    lists = {"check": ["a.log"], "manifests": [{"files": ["a"], "from": ["b"]}], "nodes": [{"command": "c", "scenarios": ["d"]}]}
    assert convert(single, Project) == msgspec.convert(lists, Project)
    assert convert({"system": "raft", "refines": "raft"}, Scenario).refines == ["raft"]


def test_a_plan_takes_single_values_and_accepts_a_second_group(tmp_path):
    plan = tmp_path / "plan.yaml"
    plan.write_text("replaces: kube-scheduler\nsteps: {evict: {name: a}}\naccept: same_state-1a2b3c # known\n")
    accept(str(plan), ["same_state-4d5e6f"])
    assert plan.read_text().endswith("accept: [same_state-1a2b3c, same_state-4d5e6f] # known\n")
    assert read_plan(str(plan)).replaces == ("kube-scheduler",)


def generate_field_types(type_):
    for field in getattr(type_, "fields", ()):
        yield from generate_field_types(field.type)
    for alternative in getattr(type_, "types", ()):
        yield from generate_field_types(alternative)
    if isinstance(type_, inspect.ListType):
        yield from generate_field_types(type_.item_type)
    if isinstance(type_, inspect.StructType):
        yield from (field.type for field in msgspec.structs.fields(type_.cls))


@pytest.mark.parametrize("struct", [Project, Scenario])
@pytest.mark.parametrize("value", VALUES, ids=repr)
def test_every_key_accepts_what_msgspec_does_and_explains_the_rest(struct, value):
    for type_ in generate_field_types(inspect.type_info(struct)):
        for reading in (value, [value]):
            try:
                expected = msgspec.convert(reading, type_)
            except msgspec.ValidationError:
                continue
            assert convert(value, type_) == expected
            break
        else:
            with pytest.raises(InvalidKey, match="expected"):
                convert(value, type_)
