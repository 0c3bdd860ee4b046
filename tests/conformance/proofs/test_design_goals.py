"""`kubeproof prove` for a design with goals: its results, its page, its remedies, and mistakes in the declarations."""

import json
from importlib.util import find_spec

import pytest

from kubeproof.conformance.proofs.custom import prove_file
from kubeproof.conformance.proofs.work import ProofOptions
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.models.typed_store.convergence import verification
from tests import commands
from tests.timing import expire_after

HEAD = """from kubeproof.spec import Design, Name
design = Design("teams")
Team = design.kind("Team", users=["create"])
Team.field("ready", bool)
Team.field("blocked", bool)
"""
START = "@design.controller\ndef start(do): do.update(do.get(Team), ready=True)\n"
STOP = "@design.controller\ndef stop(do): do.update(do.get(Team), ready=False)\n"
READY = "@design.goal\ndef is_ready(team: Team): return team.ready\n"
GRANTS = """Role = design.kind("Role", users=["create"])
Grant = design.kind("Grant")
Grant.field("team", Name)
Grant.field("role", Name)
@design.controller
def grant(do):
    team = do.get(Team)
    role = do.get(Role)
    do.missing(Grant, team=team.name, role=role.name)
    do.create(Grant, team=team.name, role=role.name)
"""
ONE_PER_PAIR = "@design.invariant\ndef once(a: Grant, b: Grant): return ((a.team == b.team) & (a.role == b.role)) >> (a == b)\n"
ONE_PER_TEAM = "@design.invariant\ndef once(a: Grant, b: Grant): return (a.team == b.team) >> (a == b)\n"
GRANTED = "@design.goal\ndef granted(team: Team, role: Role): return Grant.exists(team=team.name, role=role.name)\n"


@pytest.fixture
def prove(tmp_path):
    def prove(source, wanted=None, limits=None):
        (tmp_path / "design.py").write_text(HEAD + source)
        return prove_file(str(tmp_path / "design.py"), wanted, ProofOptions(), limits or Limits())

    return prove


def test_a_proof_states_its_fairness(prove):
    goal, *others = prove(START + READY)
    assert [each.verdict for each in (goal, *others)] == [Verdict.HOLDS] * 3
    assert [each.name for each in goal.details.hypotheses][:3] == ["calm_end", "fair_decisions", "noticed_changes"]


def test_a_stuck_design_says_where_each_decision_ends(prove):
    goal, *_ = prove(START.replace("Team", "Team, name='first'") + READY)
    assert goal.verdict is Verdict.VIOLATED
    assert goal.details.ending[1:] == ["start ends in line 7, because it finds no such Team"]


def test_a_goal_does_not_hold_in_a_design_that_loops(prove):
    goal, writing = prove(START + STOP + READY, "is_ready")
    assert (goal.verdict, writing.verdict, writing.details.loop) == (Verdict.UNKNOWN, Verdict.VIOLATED, 2)


@pytest.mark.long
def test_an_undecided_design_names_the_decisions_that_enable_each_other(prove, monkeypatch):
    monkeypatch.setattr(verification, "find_loop", lambda *_: None)
    monkeypatch.setattr(verification, "STAGES", [(verification.WITHOUT_LEMMAS, 0)] * 3)
    (writing,) = prove(START + STOP, "stops_writing")
    assert writing.verdict is Verdict.UNKNOWN
    assert "start may enable stop, stop may enable start" in writing.message


def test_a_loop_without_a_goal_is_named_but_is_no_violation(prove):
    rule = "@design.on_update\ndef changes(old: Team, new: Team): return old.ready != new.ready\n"
    result, _ = prove(START.replace("Team", "Team, ready=False") + STOP.replace("Team", "Team, ready=True") + rule)
    assert (result.verdict, result.details.endless_decisions) == (Verdict.HOLDS, ["start", "stop"])


def test_a_goal_that_could_not_have_failed_is_no_pass(prove):
    goal, *_ = prove(START + READY.replace("team.ready", "~team.blocked"))
    assert goal.verdict is Verdict.UNKNOWN
    assert "vacuous" in goal.message


@pytest.mark.parametrize("checks", [3, 30])
def test_a_time_limit_is_no_pass(prove, checks):
    assert prove(START + READY, limits=expire_after(checks=checks))[0].verdict is Verdict.UNKNOWN


@pytest.mark.long
@pytest.mark.parametrize("goal", ["", GRANTED], ids=["without a goal", "with a goal"])
def test_a_fixed_name_has_all_that_the_property_compares(prove, goal):
    result, *_ = prove(GRANTS + ONE_PER_PAIR + goal)
    assert "a fixed name that is made of team.name and role.name; then the property is proven" in result.details.remedy.advice
    assert bool(result.details.idle_guards) == (not goal)


@pytest.mark.long
def test_a_remedy_that_breaks_a_goal_is_not_offered(prove):
    assert "the fixed name team.name" in prove(GRANTS + ONE_PER_TEAM)[0].details.remedy.advice
    assert not prove(GRANTS + ONE_PER_TEAM + GRANTED, "once")[0].details.remedy


@pytest.mark.long
def test_a_remedy_that_breaks_another_property_is_not_offered(prove):
    new_names = "@design.on_create\ndef is_new(grant: Grant): return ~Grant.past.exists(name=grant.name)\n"
    once, is_new = prove(GRANTS.replace('"Grant"', '"Grant", users=["delete"]') + ONE_PER_TEAM + new_names)
    assert is_new.verdict is Verdict.HOLDS
    assert not once.details.remedy


MISTAKES = {
    "design.watch('Team')": "expected a kind of this design",
    "design.watch(Team, fields=['spec'])": "fields: expected some of uid, name, deleting, ready, blocked",
    "design.watch(Team, events=['add'])": "events: expected some of create, update, delete",
    "design.watch(Team, where=lambda team: Team.exists())": "only the object of the event",
    "design.watch(design.external('Bucket'))": "polls=True",
    "design.controller(no_retry_after=['crash'])": "expected some of success, conflict, error",
    "design.controller(requeues=True, polls=True)": "remove one of them",
    "design.watch(Team, handler=lambda a, b: a == b)": "enqueues: expected a kind",
    "design.watch(Team, enqueues=Team, handler=lambda a: a.ready)": "handler: expected a function",
    "Team.field('paid', bool, immutable=True)": 'needs users=["create"]',
    "design.kind('Node', namespaced=True, resource='nodes')": "nodes is cluster-scoped",
    "design.controller(no_retry_after=['error'], polls=True)": "always tried again",
    "@design.goal\ndef other(team: Team.past): return team.ready": "cannot use `.past`",
    "@design.goal\ndef other(team: Team): return team.ready | ~team.ready": "it is true for any objects",
    "@design.goal\ndef stops_writing(team: Team): return team.ready": "taken by a built-in check",
}


@pytest.mark.parametrize(("addition", "problem"), MISTAKES.items(), ids=range(len(MISTAKES)))
def test_a_mistake_has_its_line(prove, addition, problem):
    (result,) = prove(START + READY + addition)
    assert result.verdict is Verdict.INVALID
    assert result.details.line in (10, 11)
    assert problem in result.message


@pytest.mark.long
def test_the_command_tells_a_fight_and_draws_its_loop(tmp_path):
    (tmp_path / "design.py").write_text(HEAD + START + STOP + READY)
    done = commands.run(["prove", "design.py", "--report", "page.html"], tmp_path)
    assert done.returncode == 1
    assert "steps 2 and 3 can repeat for ever" in done.stdout
    assert "3. the controller (stop) updates team1 to ready=False" in done.stdout
    assert 'repeats for ever" style="grid-area: 4 /' in (tmp_path / "page.html").read_text()


@pytest.mark.long
@pytest.mark.skipif(find_spec("cvc5") is None, reason="needs the extra second-opinion")
def test_a_second_solver_confirms_each_step(tmp_path):
    (tmp_path / "design.py").write_text(HEAD + START + READY)
    done = commands.run(["prove", "design.py", "--second-opinion", "--json"], tmp_path)
    details = json.loads(done.stdout.splitlines()[0])
    assert details["confirmed"] == details["obligations"] > 1
