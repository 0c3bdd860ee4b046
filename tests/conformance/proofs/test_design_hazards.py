"""`kubeproof prove` for a design with hazards, with goals that are not to be proven, and with the grace period of pods."""

import pytest

from kubeproof.conformance.commands.prove.presenter import ProofPresenter
from kubeproof.conformance.proofs.custom import prove_file
from kubeproof.conformance.proofs.work import ProofOptions
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.properties import require_properties

HAZARD = '@design.hazard(cause="Its cache may lag.", advice="Wait a moment.")\n'
BACKUPS = f'''from kubeproof.spec import Design, Name
design = Design("backups", sender="manager")
Plan = design.kind("Plan", users=["create"], resource="plans.shop.example")
Plan.field("paused", bool, "spec.paused", users=["create", "update"])
Backup = design.kind("Backup", owner=Plan, resource="backups.shop.example")

@design.controller
def start(do):
    do.create(Backup, name=do.any(Name), owner=do.get(Plan, paused=False))

{HAZARD}@design.on_create
def none_while_paused(backup: Backup):
    """A paused plan gets no backup."""
    return ~Plan.exists(uid=backup.owner, paused=True)
'''
COPIES = f"""from kubeproof.spec import Design
design = Design("copies")
Source = design.kind("Source", users=["create"])
Source.field("done", bool)
Source.field("wanted", bool, users=["create", "update"])

@design.controller
def finish(do):
    do.patch(do.get(Source, wanted=True, done=False), done=True, wanted=False)

{HAZARD}@design.goal
def is_finished(source: Source):
    return ~source.wanted
"""
PODS = """from kubeproof.spec import Design
design = Design("pods")
Pod = design.kind("Pod", users=["create"], resource="pods")

@design.controller
def evict(do):
    do.delete(do.get(Pod), force=True)

@design.invariant
def never_terminating(pod: Pod):
    return ~pod.deleting
"""


@pytest.fixture
def prove(tmp_path):
    def prove(source, *forbidden):
        (tmp_path / "design.py").write_text(source)
        return prove_file(str(tmp_path / "design.py"), None, ProofOptions(forbidden=forbidden), Limits())

    return prove


def list_problems(result):
    return ProofPresenter(result).diagnose().problems


def test_a_hazard_that_needs_a_fault_passes_with_its_cause_and_advice(prove):
    hazard, decisions = prove(BACKUPS)
    (problem,) = list_problems(hazard)
    assert (hazard.verdict, decisions.verdict, problem.heading) == (Verdict.HOLDS, Verdict.HOLDS, Heading.HAZARD)
    assert "none_while_paused" in hazard.details.not_judged
    assert problem.why[0].startswith("Its cache may lag")
    assert "Wait a moment" in repr(problem.fixes)
    assert "it had read plan1 as of step" in problem.steps[-1]


@pytest.mark.parametrize(
    ("declared", "verdict", "sought"), [(HAZARD, Verdict.HOLDS, 0), ("", Verdict.VIOLATED, 1)], ids=["hazard", "bug"]
)
def test_without_advice_on_hazards_only_a_bug_gets_a_remedy(tmp_path, monkeypatch, declared, verdict, sought):
    calls = []
    monkeypatch.setattr("kubeproof.conformance.proofs.design.find_remedy", lambda *arguments: calls.append(arguments))
    (tmp_path / "design.py").write_text(BACKUPS.replace(HAZARD, declared))
    result, *_ = prove_file(str(tmp_path / "design.py"), None, ProofOptions(advises_on_hazards=False), Limits())
    assert (result.verdict, len(calls)) == (verdict, sought)


def test_a_forbidden_hazard_fails(prove):
    hazard, _ = prove(BACKUPS, "none_while_paused")
    assert (hazard.verdict, list_problems(hazard)[0].heading) == (Verdict.VIOLATED, Heading.FAILING_HAZARD)


def test_a_required_hazard_says_why_it_does_not_pass(prove):
    hazard = require_properties(prove(BACKUPS)[0], ["none_while_paused"])
    assert [problem.heading for problem in list_problems(hazard)] == [Heading.FAILING_HAZARD, Heading.UNKNOWN]
    assert list_problems(hazard)[1].sentence.startswith("none_while_paused is required")


def test_a_hazard_without_a_fault_fails_with_a_run_that_has_none(prove):
    hazard, _ = prove(BACKUPS.replace("Plan, paused=False", "Plan"))
    assert (hazard.verdict, hazard.details.hazard.outcome) == (Verdict.VIOLATED, "without_fault")
    assert not any(request.remarks for request in hazard.details.requests)


def test_several_decisions_may_share_the_cause_of_a_hazard(prove):
    finish = '@design.controller\ndef finish(do):\n    do.create(Backup, name="last", owner=do.get(Plan, paused=False))\n\n'
    hazard, *_ = prove(BACKUPS.replace(HAZARD, finish + HAZARD))
    assert (bool(hazard), hazard.details.hazard.outcome) == (True, "needs_fault")


def test_a_late_second_write_is_a_fault(prove):
    first = "    plan = do.get(Plan, paused=False)\n    do.create(Note)\n    do.create(Backup, name=do.any(Name), owner=plan)\n"
    source = BACKUPS.replace("\n@design.controller", '\nNote = design.kind("Note")\n@design.controller')
    hazard, _ = prove(source.replace("    do.create(Backup, name=do.any(Name), owner=do.get(Plan, paused=False))\n", first))
    assert (hazard.verdict, hazard.details.hazard.outcome) == (Verdict.HOLDS, "needs_fault")


def test_a_hazard_that_is_proven_is_said(prove):
    hazard, _ = prove(
        BACKUPS.replace("~Plan.exists(uid=backup.owner, paused=True)", "Plan.past.exists(uid=backup.owner, paused=False)")
    )
    (problem,) = list_problems(hazard)
    assert (hazard.verdict, problem.heading) == (Verdict.HOLDS, Heading.WARNING)
    assert "is declared as a hazard, but it is proven" in problem.sentence


def test_a_goal_that_is_missed_without_a_fault_fails(prove):
    goal, *_ = prove(COPIES)
    assert (goal.verdict, goal.details.hazard.outcome) == (Verdict.VIOLATED, "without_fault")


def name_fault(source, fault):
    return source.replace("hazard(cause", f'hazard(when=["{fault}"], cause')


def test_a_hazard_that_needs_another_fault_fails(prove):
    hazard, _ = prove(name_fault(BACKUPS, "restart"))
    assert (hazard.verdict, hazard.details.hazard.outcome) == (Verdict.VIOLATED, "without_fault")


def test_a_goal_that_only_a_failed_request_misses_is_a_hazard_if_it_names_that(prove):
    source = COPIES.replace(", done=False", "").replace("@design.controller", '@design.controller(no_retry_after=["error"])')
    assert prove(source)[0].verdict is Verdict.VIOLATED
    goal, *_ = prove(name_fault(source, "error"))
    assert (goal.verdict, goal.details.hazard.outcome) == (Verdict.HOLDS, "needs_fault")


def test_a_goal_that_is_not_to_be_proven_is_named(prove):
    goal = "@design.goal(proven=False)\ndef has_backup(plan: Plan):\n    return Backup.exists(owner=plan)\n"
    results = prove(BACKUPS + goal)
    assert [result.subject.rpartition(" ")[2] for result in results] == ["none_while_paused", "every_action_can_happen"]
    assert results[0].details.unproven_goals == ["has_backup"]


def test_only_a_forced_deletion_skips_the_grace_period(prove):
    assert prove(PODS)[0].verdict is Verdict.HOLDS
    (graceful,) = prove(PODS.replace(", force=True", ""))
    assert graceful.details.story[-1] == "the controller (evict) deletes pod1, which has a grace period"


def test_a_goal_assumes_that_grace_periods_end(prove):
    goal, *_ = prove(PODS.replace(", force=True", "").replace("design.invariant", "design.goal"))
    assert goal.verdict is Verdict.HOLDS
    assert "ended_grace_periods" in [each.name for each in goal.details.hypotheses]


@pytest.mark.parametrize(
    ("source", "problem"),
    [
        (BACKUPS.replace(', advice="Wait a moment."', ""), "hazard: expected two texts"),
        (BACKUPS.replace(HAZARD, "@design.hazard\n"), "hazard: expected two texts"),
        (BACKUPS.replace("@design.on_create\n", ""), "hazard: expected a property or goal"),
        (BACKUPS.replace(HAZARD, HAZARD * 2), "is already a hazard"),
        (name_fault(BACKUPS, "crash"), "when: expected some of stale-cache, restart, error"),
        (BACKUPS.replace("hazard(cause", "hazard(when=[], cause"), "when: expected at least one"),
        (PODS.replace('"pods")\n\n', '"secrets")\n\n'), "force: Pod has no grace period"),
        (PODS.replace("delete(do.get(Pod), force=True)", "update(do.get(Pod), has_grace_period=False)"), "cannot be written"),
    ],
    ids=["no advice", "no call", "no property", "twice", "unknown fault", "no fault", "force", "written"],
)
def test_a_mistake_gets_one_line(prove, source, problem):
    (result,) = prove(source)
    assert result.verdict is Verdict.INVALID
    assert problem in result.message
