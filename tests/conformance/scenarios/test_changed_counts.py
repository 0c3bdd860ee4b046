"""A check of the main job that has only another number of states, or another Run, is not called a violated property."""

from dataclasses import replace

import pytest
from msgspec import structs

from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.commands.verify import checks, simulations
from kubeproof.conformance.commands.verify.advice import advise_on_changes
from kubeproof.conformance.commands.verify.changes import is_only_changed
from kubeproof.conformance.commands.verify.claims import RAFT_SEEDS, Row, assess_properties
from kubeproof.conformance.commands.verify.cli import print_groups
from kubeproof.conformance.commands.verify.parts import select_parts
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.explore import How, explore_scenario
from tests.conformance.scenarios.shipped_checks import run_selected

SCRIPT = "scripted-unready-ordinals"


@pytest.fixture(autouse=True)
def _keep_runs_apart(tmp_path, monkeypatch):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))


def pin_wrongly(name, **changes):
    scenario = checks.load_smallest(name)
    distinct = [structs.replace(count, states=count.states + 1) for count in scenario.distinct]
    return structs.replace(scenario, distinct=distinct, **changes)


def verify(name, **changes):
    scenario = pin_wrongly(name, **changes)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(checks, "load_smallest", lambda _: scenario)
        [check] = checks.list_explorations([name]).values()
        return check(Limits())


def print_screen(capsys, results):
    assert print_groups([("all", results)], Report(as_json=False)) == 1
    return " ".join(capsys.readouterr().out.split())


def test_the_screen_says_that_no_property_is_violated_and_how_to_pin(capsys):
    changed = verify(SCRIPT)
    text = print_screen(capsys, [changed])
    assert text.startswith("DIFFERS no property is violated, but ")
    assert f"{SCRIPT}: the search has changed: expected " in text
    assert "run `python -m tools.seeds --part statefulsets`" in text
    rows = [Row("stateful_set.safe", f"explore/scripted/{SCRIPT}", "file", "old", "new", 2)]
    assert assess_properties(rows, [changed]).checked == ["stateful_set.safe"]


def test_the_screen_does_not_advise_to_pin_beside_a_violation(capsys):
    text = print_screen(capsys, [verify(SCRIPT), verify("register", expected=Verdict.VIOLATED)])
    assert "found none" in text
    assert "tools.seeds" not in text


def test_another_count_cuts_no_check_short():
    right = checks.explore_smallest("failover-binding", Limits())
    scenario = pin_wrongly("failover-binding")
    wrong = explore_scenario("failover-binding", scenario, Limits(), How(refines=tuple(scenario.refines)))
    assert wrong.message.startswith("no property is violated, but the search has changed")
    assert wrong.details.properties == right.details.properties | {"pinned_count": Verdict.VIOLATED}
    assert wrong.details.not_judged == right.details.not_judged


def test_a_missing_witness_is_more_than_a_change():
    size = {"servers": 1, "clients": 1}
    scenario = pin_wrongly("register")
    scenario = structs.replace(scenario, size=size, distinct=[structs.replace(scenario.distinct[0], size=size)])
    result = explore_scenario("register", scenario, Limits())
    assert (result.property, result.details.properties["reads_anothers"]) == ("pinned_count", Verdict.VIOLATED)
    assert "no property is violated" not in result.message
    assert not is_only_changed(verify("register", size=size))


def test_an_expected_violation_must_still_be_found():
    assert verify("register-two-servers").message.startswith("no property is violated except the one that this scenario ")
    assert not is_only_changed(verify("register", expected=Verdict.VIOLATED))
    assert not is_only_changed(verify("register-two-servers", expected=Verdict.HOLDS, property=None))


def test_a_changed_seed_hides_no_violation_of_a_later_one(tmp_path, monkeypatch):
    (tmp_path / "seeds.json").write_text("{}")
    monkeypatch.setattr(simulations, "DIGESTS", tmp_path / "seeds.json")
    seeds = "simulate/raft/1", "simulate/raft/2", "simulate/raft/41"
    [changed] = run_selected(*seeds)
    assert (is_only_changed(changed), changed.subject, changed.details.seeds) == (True, RAFT_SEEDS, 3)
    assert [changed.details.run] == [str(path) for path in tmp_path.glob("*/*")]
    violated = Result("raft", "simulation", Verdict.VIOLATED, "election_safety")
    monkeypatch.setattr(checks, "simulate_varied", lambda *_: violated)
    assert [result.property for result in run_selected(*seeds)] == ["election_safety"]


def test_the_advice_names_the_parts_that_pin_the_checks():
    script = Result(SCRIPT, "exploration", Verdict.VIOLATED)
    cluster = replace(script, subject="cluster-scaled-down")
    assert "--part statefulsets`" in advise_on_changes([script, cluster])
    assert "--part nodes`" in advise_on_changes([cluster], select_parts("nodes"))
    assert "for one of apiserver, scheduler, workloads" in advise_on_changes([cluster])
    assert "for each of raft, statefulsets;" in advise_on_changes([script, replace(script, subject="watch-victims")])
