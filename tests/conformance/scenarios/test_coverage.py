"""A result says what was checked, and within which bounds. It holds only if something could have failed."""

import json
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner

import kubeproof
from kubeproof.conformance.commands.explore.cli import explore as explore_command
from kubeproof.conformance.commands.table import present
from kubeproof.conformance.commands.verify.cli import verify as verify_command
from kubeproof.conformance.explore import known_steps
from kubeproof.conformance.report.together import format_plain_text
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.explore import How, explore, explore_scenario
from kubeproof.conformance.scenarios.own_model import import_model
from kubeproof.conformance.scenarios.walk import walk

TEXT = """
import itertools, os
from kubeproof.conformance.explore.system import *

CALLS = itertools.count()
SMALL = Property("small", "It is small.", lambda state: state < 9)
FIVE = Property("five", "It is five.", lambda state: state != 5)

class Counter:
    def initial(self):
        return {initial}

    def events(self, component, state):
        return {events}

    def step(self, component, state, event):
        return {step}

    def receive(self, component, state, message):
        return Step(state)

def model():
    return Model(Counter(), tuple("abc"[: len(Counter().initial())]), {fields})
"""
"""The first component counts to three."""
PLAINLY = How()
PARTS = {
    "initial": "(0,)",
    "events": '[Event("count")] if component == 0 and state < 3 else []',
    "step": "Step(state + 1)",
    "fields": "always=(SMALL,)",
}


@pytest.fixture(autouse=True)
def _everything_goes_elsewhere(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))


def written(**parts: str) -> str:
    Path("counter.py").write_text(TEXT.format(**PARTS | parts))
    return "counter.py"


def explored(how: How = PLAINLY, **parts: str) -> Result:
    with import_model(written(**parts)) as own:
        return explore_scenario("counter", own.make_scenario(), Limits(), how)


def walked(**parts: str) -> Result:
    with import_model(written(**parts)) as own:
        return walk("counter", own.make_scenario(), 3, 1, Limits())


def text(result: Result) -> str:
    return format_plain_text([present(result)], is_verbose=True)


# ---- nothing to check

NINE_AT_LAST = "Step(state + 1, tuple(Message(0, n) for n in range(9 * (state == 2))))"
NEVER = "lambda state: True, when=lambda state: state > 3"


@pytest.mark.parametrize("how", [How(), How(threads=2), How(exact=True)])
@pytest.mark.parametrize(
    ("parts", "lacking"),
    [
        ({"events": "[]"}, "no step changes the initial state: expected an event"),
        ({"step": "None"}, "no step changes the initial state"),
        ({"step": "Step(state)"}, "no step changes the initial state"),
        ({"events": '[Event("count", costs="c")]', "fields": 'always=(SMALL,), budgets={"c": 0}'}, "state within c=0"),
        ({"step": NINE_AT_LAST}, "the default messages_max=8 dropped 1 steps"),
        ({"step": NINE_AT_LAST, "fields": "always=(SMALL,), messages_max=8"}, "a step sends 9 messages"),
        ({"step": NINE_AT_LAST, "fields": 'recoverable=(Recoverable("r", "", lambda state: state == 3),)'}, "the default"),
        ({"fields": ""}, "nothing could fail"),
        ({"fields": "observable=(FIVE,)"}, "nothing could fail"),
        ({"fields": 'always=(Property("pair", "", lambda one, other: False, 2),)'}, "nothing could fail"),
        ({"fields": f'recoverable=(Recoverable("r", "", {NEVER}),)'}, "nothing could fail"),
    ],
)
def test_it_is_unknown_with_what_is_lacking(parts: dict[str, str], lacking: str, how: How) -> None:
    result = explored(how, **parts)
    assert (result.verdict, result.details["properties"]) == (Verdict.UNKNOWN, {})
    assert lacking in result.message


def test_each_property_is_checked_or_says_what_it_lacks() -> None:
    result = explored(
        fields=f"""always=(SMALL, Property("pair", "", lambda one, other: False, 2)), may_end=lambda state: True,
        sometimes=(Property("two", "", lambda state: state == 2),), recoverable=(Recoverable("never", "", {NEVER}),),
        eventually=(Eventually("ends", "", lambda state: state == 3), Eventually("typo", "", bool, unfair={{"counts"}}))"""
    )
    assert result.verdict is Verdict.HOLDS
    assert result.details["properties"] == dict.fromkeys(("small", "deadlock", "two", "ends"), "holds")
    assert [*result.as_json()["not_judged"]] == ["pair", "never", "typo"]  # type: ignore[misc]
    assert "unchecked properties:\n  pair: it is about 2 components, and the model has 1" in text(result)


def test_a_violation_or_a_limit_leaves_the_others_unchecked() -> None:
    details: Any = explored(initial="(4,)", events='[Event("count")]', fields="always=(SMALL, FIVE)").details
    assert (details["properties"], [*details["not_judged"]]) == ({"five": "violated"}, ["small"])
    details = explore("two-phase-commit", (), Limits(time_limit_s=0)).details
    assert (details["properties"], "time limit" in details["not_judged"]["consistent"]) == ({}, True)


def test_walks_check_the_initial_state_and_say_what_is_lacking() -> None:
    assert walked(initial="(5,)", fields="always=(FIVE,)").property == "five"
    assert "no walk takes a step" in walked(events="[]").message
    assert "nothing could fail" in walked(fields="may_end=bool").message
    assert walked(step=NINE_AT_LAST).details["bounds"] == {"messages_max": {"value": 8, "dropped": 3, "is_size": False}}


# ---- bounds


def test_only_without_dropped_steps_something_cannot_happen() -> None:
    fields = "always=(SMALL,), observable=(FIVE,), bounds={'top': 3}"
    free = explored(fields=fields)
    assert (free.details["bounds"], "cannot happen: five" in text(free)) == ({}, True)
    by_budget = explored(fields=fields + ", budgets={'c': 2}", events='[Event("count", costs="c")]')
    assert by_budget.details["bounds"] == {"c": {"value": 2, "dropped": 1, "is_size": False}}
    assert "not reachable within c=2: five" in text(by_budget)
    assert "steps left out by the search: 1 beyond the bound c=2; to explore more, raise c" in text(by_budget)
    by_itself = explored(fields=fields, events='[Event("count")]', step='Step(state + 1, beyond="top" if state == 3 else None)')
    assert (by_itself.verdict, by_itself.details["distinct"]) == (Verdict.HOLDS, 4)
    assert "not reachable within top=3: five" in text(by_itself)
    assert "It is five." not in text(by_itself)
    assert by_itself.details["observable"][0]["sentence"] == "In no explored state is it true that it is five."


def test_a_resumed_search_counts_the_same(tmp_path: Path) -> None:
    def stop(exploration: Any) -> None:
        if exploration.statistics.depth == 5:
            raise KeyboardInterrupt

    settings = ["members=2", "messages=2"]
    with pytest.raises(KeyboardInterrupt):
        explore("raft-elections", settings, Limits(), How(checkpoint=tmp_path, checkpoint_every_s=0, progress=stop))
    resumed, whole = (explore("raft-elections", settings, Limits(), how) for how in (How(checkpoint=tmp_path), How()))
    assert resumed.details["resumed"]
    assert resumed.details["bounds"] == whole.details["bounds"]
    assert "to explore more, use --set messages=3 terms=3" in text(whole)


@pytest.mark.parametrize(
    ("scenario", "bound"),
    [
        ("{system: raft, size: {members: 2, terms: 1}}", "terms"),
        ("{system: raft-nodes, node: reference, size: {members: 2, terms: 1, messages: 2}}", "terms"),
        ("{system: etcd, size: {members: 2, terms: 2, messages: 2}}", "terms"),
        ("{system: election, size: {candidates: 1, writes: 2}}", "writes"),
        ("{system: lease, size: {members: 1, ticks: 1, keepalives: 1}}", "keepalives"),
        ("{system: backup, size: {writes: 1}}", "restores"),
    ],
)
def test_models_that_ship_name_their_own_bounds(scenario: str, bound: str) -> None:
    Path("scenario.yaml").write_text(scenario.replace("{", "{expected: holds, ", 1))
    bounds: Any = explore("scenario.yaml", (), Limits()).details["bounds"]
    assert (bounds[bound]["dropped"] > 0, bounds[bound]["is_size"]) == (True, True)


# ---- mistakes in a custom model


@pytest.mark.parametrize("result", ["(each for each in ())", "None", "1", "'no'", "[False]"])
@pytest.mark.parametrize(
    "field",
    [
        'always=(Property("p", "", FUNCTION),)',
        'sometimes=(Property("p", "", FUNCTION),)',
        'observable=(Property("p", "", FUNCTION),)',
        "may_end=FUNCTION",
        'recoverable=(Recoverable("p", "", FUNCTION),)',
        'eventually=(Eventually("p", "", bool, when=FUNCTION),)',
    ],
)
def test_a_property_returns_a_bool(field: str, result: str) -> None:
    with pytest.raises(InvalidInput, match="expected that the property returns True or False"):
        explored(fields=field.replace("FUNCTION", f"lambda state: {result}"))


@pytest.mark.parametrize("run", [explored, walked])
def test_every_way_evaluates_properties_alike(run: Any) -> None:
    with pytest.raises(InvalidInput, match="p: expected that the property returns True or False, got a value of type int"):
        run(fields='always=(Property("p", "", lambda state: state or True),)')
    with pytest.raises(InvalidInput, match=r"counter.py:23: .*p raised StopIteration"):
        run(fields='always=(Property("p", "", lambda state: state < 2 or next(iter(()))),)')
    behind = 'always=(Property("behind", "", lambda one, other: one >= other, 2, ascending=ORDER),)'
    assert run(initial="(0, 0)", fields=behind.replace("ORDER", "False")).property == "behind"
    assert run(initial="(0, 0)", fields=behind.replace("ORDER", "True")).property is None


@pytest.mark.parametrize(
    ("parts", "problem"),
    [
        ({"fields": 'always=(Property("p", "", bool, 0),)'}, "p: components: expected how many"),
        ({"fields": 'always=(Property("p", "", True),)'}, "p: holds: expected a function"),
        ({"fields": "observable=FIVE"}, "observable: expected a tuple"),
        ({"fields": "sometimes=(FIVE, FIVE)"}, "five: expected an id of its own"),
        ({"fields": 'recoverable=(Recoverable("r", "", bool, without=("crash",)),), budgets={"crashes": 1}'}, "r: without"),
        ({"fields": 'eventually=(Eventually("e", "", bool, unfair="count"),)'}, "e: unfair: expected a set"),
        ({"fields": 'budgets={"c": -1}'}, "budgets: c: expected a whole number"),
        ({"fields": 'verbs={"count": str}'}, "verbs: expected a sentence for each name"),
        ({"fields": 'network="fifo"'}, "network: expected"),
        ({"fields": "link_max=1"}, "link_max: expected None"),
        ({"fields": 'joint_events=(JointEvent("tick", ()),)'}, "tick: parts: expected an Event or None for each"),
        ({"fields": "symmetry=Symmetry((0, 1), None)"}, "symmetry: expected components from 0 to 0"),
        ({"initial": "(0, 0)", "fields": "symmetry=Symmetry((0, 1), lambda value, _: value)"}, "symmetry: event count of a"),
        ({"initial": "(next(CALLS),)"}, "expected the same states each time"),
        ({"events": '[Event("count")] * (next(CALLS) % 2)'}, "expected the same events each time"),
        ({"step": "Step(next(CALLS) % 2 or True)"}, "expected the same step each time"),
        ({"step": "Step(state, (Message(0.0, 1),))"}, "expected a message to a component"),
        ({"step": "Step(state, cuts=(1,))"}, "in cuts"),
        ({"step": 'Step(state, beyond="top")'}, "no bound of that name"),
        ({"events": '[Event("count", costs="c")]'}, "no budget of that name"),
    ],
)
def test_mistakes_are_invalid(parts: dict[str, str], problem: str) -> None:
    with pytest.raises(InvalidInput, match=problem):
        explored(**parts)


def by_command(keep_steps: bool) -> str:
    arguments = ["--json", "--jobs", "1", "--model", "counter.py", *["--keep-steps"] * keep_steps]
    return str(json.loads(CliRunner().invoke(explore_command, arguments).stdout)["verdict"])


def by_verify(keep_steps: bool) -> str:
    Path("pyproject.toml").write_text('[tool.kubeproof]\nmodels = ["counter.py"]\n')
    return str(json.loads(CliRunner().invoke(verify_command, ["--json", *["--keep-steps"] * keep_steps]).stdout)["verdict"])


def by_library(keep_steps: bool) -> str:
    return kubeproof.explore("counter.py", keep_steps=keep_steps).verdict.value


@pytest.mark.parametrize("run", [by_command, by_verify, by_library])
def test_steps_are_kept_only_on_request(run: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(known_steps, "WORTH_KEEPING", 1)
    monkeypatch.setattr("kubeproof.IMPORTED_AT", float("inf"))
    written(events='[Event("count")]', step='Step((state + 1) % int(os.environ["TOP"]))')
    monkeypatch.setenv("TOP", "5")
    assert [run(False), run(True)] == ["holds", "holds"]
    monkeypatch.setenv("TOP", "10")
    assert [run(False), run(True)] == ["violated", "holds"]
