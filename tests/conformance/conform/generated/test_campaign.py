"""The generator on the reference: its plans hold, and a planted bug is found, shrunk and reported."""

import subprocess
from itertools import chain, cycle, repeat
from random import Random
from types import SimpleNamespace

import pytest

from benchmarks.mutants.mutations import Mutation, apply
from kubeproof.conformance.conform.campaign import ComponentUnderTest
from kubeproof.conformance.conform.components import COMPONENTS
from kubeproof.conformance.conform.flags import explain_by_flags
from kubeproof.conformance.conform.generated import trial
from kubeproof.conformance.conform.generated.accounting import account_for_tests
from kubeproof.conformance.conform.generated.campaign import GeneratedCampaign, Generation
from kubeproof.conformance.conform.generated.faults import Opportunity, choose_tests, list_opportunities
from kubeproof.conformance.conform.generated.grammar import load_families
from kubeproof.conformance.conform.generated.plan import GeneratedPlan
from kubeproof.conformance.conform.generated.result import check_generated
from kubeproof.conformance.conform.generated.runner import STEPS, Run, Runner
from kubeproof.conformance.conform.generated.upstream import format_plan, list_commands
from kubeproof.conformance.operators.harness.inputs import REFERENCE, Fault, OperatorTest
from kubeproof.conformance.operators.harness.record import Ending, Key, Record
from kubeproof.conformance.operators.options import Options
from kubeproof.conformance.run.disk.outputs import is_output
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import decide
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.acceptance import accept_keys
from tests import commands
from tests.conformance.conform import reference_runs
from tests.conformance.conform.generated.examples import build_plan
from tests.conformance.operators.violated_rules import find_violated_rules
from tests.sampling import sample_first
from tests.timing import expire_after

MANAGER = ComponentUnderTest(COMPONENTS["controller-manager"], (REFERENCE,))
QUICK = ("stateful-set", "service", "spread")
FAMILIES = [
    pytest.param(name, marks=() if name in QUICK else pytest.mark.long)
    for name, family in load_families().items()
    if not family.feature
]
FEW_STEPS = 4
ONE_QUOTA = Generation(1, families=("quota",))


@pytest.fixture(scope="module")
def runner():
    runner = Runner(MANAGER, Options())
    yield runner
    runner.close()


@pytest.fixture
def planted():
    """A ReplicaSet that creates no pod while it has one."""
    replaced = apply(Mutation.of("impl/controllers/replica_set.py", "min(-surplus, BURST)", "(0 if replicas else -surplus)"))
    yield Generation(1, families=("replica-set",))
    for function, code in replaced:
        function.__code__ = code


@pytest.fixture
def short_plans(monkeypatch):
    monkeypatch.setattr("kubeproof.conformance.conform.generated.runner.STEPS", FEW_STEPS)


@pytest.fixture
def no_shrinking(monkeypatch):
    monkeypatch.setattr(trial, "shrink_plan", lambda *_: None)


@pytest.mark.parametrize("steps", sample_first([FEW_STEPS, STEPS]))
@pytest.mark.parametrize("family", FAMILIES)
def test_the_reference_takes_each_step_and_has_only_known_bugs(runner, monkeypatch, family, steps):
    monkeypatch.setattr("kubeproof.conformance.conform.generated.runner.STEPS", steps)
    run = runner.run(GeneratedPlan(1, 1, family, load_families()[family].nodes[0]), 20)
    assert [finding.message for finding in run.findings if not finding.excuse] == []
    assert run.record.ending.reason == "completed"
    assert len(run.plan.moves) == steps or run.findings
    assert family not in QUICK or any(write.point for write in run.record.writes)
    subprocess.run(["sh", "-n"], input="\n".join(list_commands(run)), text=True, check=True)


@pytest.mark.usefixtures("short_plans")
def test_a_seed_decides_the_plan_and_its_file_runs(runner):
    first, again, other = (format_plan(runner.run(GeneratedPlan(1, seed, "garbage", 1), 1).plan) for seed in (1, 1, 2))
    assert first == again != other
    assert len(reference_runs.run(first)[1].states) == FEW_STEPS + 1


@pytest.mark.usefixtures("short_plans")
def test_a_campaign_has_plans_and_then_faults():
    result = check_generated(MANAGER, Generation(3, families=("replica-set",)), Options(jobs=1), Limits())
    assert result.verdict is Verdict.HOLDS, result.message
    assert (result.details.tests, sum(result.details.coverage.values()), result.details.plans) == (4, 1, [])


def test_everyday_events_are_among_the_faults(runner):
    run = runner.run(build_plan("replica-set", 1, {"create ReplicaSet web": reference_runs.workload("ReplicaSet", "web")}), 1)
    kinds = {fault.kind for fault, _ in list_opportunities(run.operator, run.record)}
    assert {"edit-child", "delete-child", "unavailable", "forbidden"} <= kinds


@pytest.mark.usefixtures("short_plans")
def test_with_an_older_program_each_plan_has_an_upgrade():
    """The reference also stands in for the older program."""
    result = check_generated(MANAGER, ONE_QUOTA, Options(jobs=1, upgrade_from=("true",)), Limits())
    assert (result.verdict, result.details.coverage) == (Verdict.HOLDS, {"upgrade": 1})


def test_a_planted_bug_becomes_a_short_plan_and_a_report(planted, tmp_path):
    result = check_generated(MANAGER, planted, Options(out=str(tmp_path)), Limits())
    assert (result.verdict, result.property) == (Verdict.VIOLATED, "replicas_are_reached")
    [plan] = result.details.plans
    assert len(plan["steps"]) == 2
    [file] = tmp_path.glob("*.yaml")
    assert "replicas_are_reached" in find_violated_rules(reference_runs.run(file.read_text())[1])
    report = file.with_suffix(".md").read_text()
    assert [report] == result.details.reports
    assert "| kubectl create -f -" in report
    assert "active pods, got" in report
    assert all(map(is_output, [file, file.with_suffix(".md")]))


@pytest.mark.usefixtures("short_plans")
def test_what_the_baseline_does_too_neither_fails_nor_holds(planted):
    result = check_generated(MANAGER, planted._replace(baseline=(REFERENCE,)), Options(), Limits())
    assert result.verdict is Verdict.HOLDS
    assert result.details.not_judged["replicas_are_reached"] == "the baseline violates it too"


@pytest.mark.parametrize(
    ("flag", "verdict"), [("--controller-start-interval=1h", Verdict.UNKNOWN), ("--root-ca-file=a", Verdict.VIOLATED)]
)
@pytest.mark.usefixtures("short_plans", "no_shrinking")
def test_a_failure_that_a_flag_of_its_controller_may_cause_is_unknown(planted, monkeypatch, tmp_path, flag, verdict):
    monkeypatch.setattr(trial, "explain_by_flags", lambda command, *rest: explain_by_flags([*command, flag], *rest))
    assert check_generated(MANAGER, planted, Options(out=str(tmp_path)), Limits()).verdict is verdict


def test_a_limit_rules_out_holds():
    assert check_generated(MANAGER, ONE_QUOTA, Options(), expire_after(checks=1)).verdict is Verdict.UNKNOWN


def test_a_campaign_without_a_plan_that_applies_is_unknown():
    assert check_generated(MANAGER, Generation(1, families=("device-claims",)), Options(), Limits()).verdict is Verdict.UNKNOWN


def test_a_rare_write_gets_its_fault_as_early_as_a_common_one():
    sorts = ["rare", *["common"] * 50]
    plans = [(GeneratedPlan(n, 0, "job", 1), [Opportunity(Fault("down", 1), frozenset([sort]))]) for n, sort in enumerate(sorts)]
    numbers = [plan.number for plan in choose_tests(plans, Random(0))]
    assert 0 in numbers[:2]
    assert sorted(numbers) == [*range(len(sorts))]


@pytest.mark.parametrize(
    ("words", "problem"),
    [
        ("--seed 1", "needs --generate"),
        ("--generate 1 binding", "either plans or --generate"),
        ("--generate 1 --family job", "--family"),
        ("--generate 1 --baseline ./absent", "expected an executable"),
        ("--generate 1 --resume", "only with written plans"),
        ("--generate 1", "exited with code 1"),
    ],
)
def test_bad_input_is_invalid(words, problem):
    done = commands.run(["conform", "scheduler", *words.split(), "--", "false"])
    assert done.returncode == 3
    assert problem in done.stdout + done.stderr


def test_a_stateful_set_may_recreate_its_revision_until_its_pods_are_removed(runner):
    creation = {"create StatefulSet web": reference_runs.workload("StatefulSet", "web", replicas=3)}
    run = runner.run(build_plan("stateful-set", 1, creation, {"delete StatefulSet web": {"propagationPolicy": "Foreground"}}), 1)
    assert sum(write.step == 2 and not write.old for write in run.record.writes) > 1
    assert run.findings == []


@pytest.mark.usefixtures("short_plans", "no_shrinking")
def test_an_accepted_mistake_neither_fails_nor_holds(planted):
    with accept_keys(()) as acceptance:
        assert check_generated(MANAGER, planted, Options(jobs=1), Limits()).verdict is Verdict.VIOLATED
    with accept_keys(acceptance.found):
        result = check_generated(MANAGER, planted, Options(jobs=1), Limits())
    assert result.verdict is Verdict.HOLDS, result.message
    assert "replicas_are_reached" in result.details.not_judged


def make_finding(resource, name="a"):
    return Finding("writes_are_explained", "it differs", "POST", (Key(resource, "default", name),), 1)


def investigate(runs, *baseline):
    """Return the account of one plan. Each of the `runs` has its findings, and whether they have ended it early.

    The runs of the `baseline` have only findings, and take turns.
    """

    def make_runner(outcomes):
        def run(plan, _patience_s):
            findings, is_cut_short = next(outcomes)
            record = Record(OperatorTest(), Ending("completed", 1), ())
            return Run(plan, SimpleNamespace(replaces=()), {}, record, findings, (), is_cut_short)

        return SimpleNamespace(run=run, subject=MANAGER, supports=lambda _: True)

    shared = make_runner((findings, False) for findings in cycle(baseline)) if baseline else None
    tested = trial.Investigator(make_runner(chain(runs, repeat(runs[-1]))), shared, 1)(GeneratedPlan(1, 1, "job", 1))
    return tested, decide(account_for_tests(SimpleNamespace(started=[str(tested.plan)], trials=[tested])))


def test_a_plan_that_an_accepted_failure_ends_is_drawn_anew():
    known = [make_finding("events")]
    with accept_keys(["writes_are_explained: job events POST of a"]):
        assert investigate([(known, True), (known, False)])[1].unmet == ()
        assert investigate([(known, True), ([make_finding("pods")], False)])[0].suspicion.is_confirmed
        assert investigate([(known, True)])[1].unmet != ()


@pytest.mark.parametrize(("missed", "runs", "missing"), [((), 2, 0), ({0, 2}, 4, 0), (range(1, 99), 1 + trial.DRAWS, 1)])
def test_a_test_that_misses_its_fault_is_replaced(missed, runs, missing):
    campaign = SimpleNamespace(trials=[], missing_faults=0, _choose_faults=lambda: (iter(range(99)), 2))
    campaign._run_tests = lambda tests: campaign.trials.extend(trial.Trial(test, test not in missed) for test in tests)
    GeneratedCampaign._run_faults(campaign)
    assert (len(campaign.trials), campaign.missing_faults) == (runs, missing)


@pytest.mark.parametrize(("possible", "reached", "missing"), [(2, 0, 1), (3, 2, 1), (1, 0, 0)])
def test_a_missed_fault_is_missing_if_no_test_is_left_to_replace_it(possible, reached, missing):
    campaign = SimpleNamespace(trials=[], missing_faults=0, _choose_faults=lambda: (iter(range(possible)), 2))
    campaign._run_tests = lambda tests: campaign.trials.extend(trial.Trial(test, test == reached) for test in tests)
    GeneratedCampaign._run_faults(campaign)
    assert campaign.missing_faults == missing


def test_the_baseline_excuses_only_the_same_difference():
    tested, _ = investigate([([make_finding("events"), make_finding("pods")], False)], [make_finding("events")])
    assert (tested.shared, tested.suspicion.finding) == ({"writes_are_explained"}, make_finding("pods"))


def make_findings(names):
    return [make_finding("pods", name) for name in names.split()]


@pytest.mark.parametrize(
    ("own", "baseline", "is_new"),
    [
        ("a b", ["a"], True),
        ("b", ["a"], True),
        ("web-bcdfg web-x7k2p", ["web-hjklm"], True),
        ("web-bcdfg", ["web-hjklm"], False),
        ("b", [*"aaaaaa", "b"], False),
    ],
)
def test_the_baseline_excuses_only_the_objects_that_it_gets_wrong_in_some_run(own, baseline, is_new):
    tested, _ = investigate([(make_findings(own), False)], *map(make_findings, baseline))
    assert bool(tested.suspicion and tested.suspicion.is_confirmed) == is_new


def test_a_key_covers_no_other_object_of_its_step():
    with accept_keys(["writes_are_explained: job pods POST of a"]):
        assert investigate([(make_findings("a"), False)])[0].suspicion is None
        assert investigate([(make_findings("a b"), False)])[0].suspicion.finding == make_finding("pods", "b")


def test_an_excused_object_does_not_confirm_the_failure_of_another():
    runs = [(make_findings("a b"), False), (make_findings("a"), False)]
    assert not investigate(runs, make_findings("a"))[0].suspicion.is_confirmed
    with accept_keys(["writes_are_explained: job pods POST of a"]):
        assert not investigate(runs)[0].suspicion.is_confirmed


def test_a_key_counts_the_numbered_objects_of_its_step():
    with accept_keys(["writes_are_explained: job pods POST of pod-*"]):
        assert investigate([(make_findings("pod-7"), False)])[0].suspicion is None
        tested, _ = investigate([(make_findings("pod-7 pod-2"), False)])
    assert (tested.suspicion.is_confirmed, tested.keyed[-1][0]) == (
        True,
        "writes_are_explained: job pods POST of pod-* and 1 more",
    )
