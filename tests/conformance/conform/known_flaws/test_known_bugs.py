"""Each known bug excuses what the real component does, and no near miss. record_known_bugs.py makes the recordings."""

import pickle
import shutil
from contextlib import closing
from pathlib import Path
from types import SimpleNamespace

import pytest
from hypothesis import given, seed, settings
from hypothesis import strategies as st

from kubeproof.conformance.conform.campaign import ComponentCampaign, ComponentUnderTest
from kubeproof.conformance.conform.components import COMPONENTS, GENERATED
from kubeproof.conformance.conform.generated.accounting import account_for_campaign
from kubeproof.conformance.conform.generated.campaign import GeneratedCampaign, Generation
from kubeproof.conformance.conform.generated.excusing import check_record
from kubeproof.conformance.conform.generated.result import _explain
from kubeproof.conformance.conform.generated.runner import Run, Runner
from kubeproof.conformance.conform.generated.trial import Investigator
from kubeproof.conformance.conform.known_flaws.bugs import KNOWN_BUGS
from kubeproof.conformance.conform.known_flaws.scene import identify_release
from kubeproof.conformance.operators.harness.inputs import REFERENCE, Fault, Point
from kubeproof.conformance.operators.ledger import Case
from kubeproof.conformance.operators.options import Options
from kubeproof.conformance.operators.plan import read_plan
from kubeproof.conformance.operators.tester import Outcome
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import decide
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.impl.release import Release
from tests.conformance.conform.known_flaws.near_misses_of_bugs import ADDITIONS, NEAR_MISSES
from tests.conformance.conform.known_flaws.record_known_bugs import EXAMPLES, find_component, make_plan, record
from tests.conformance.conform.known_flaws.recording import Recording
from tests.sampling import sample

BUGS = {bug.id: bug for bug in KNOWN_BUGS}
RACE = "victim_ends_first"
"""Its last two steps come together, and the order of two goroutines decides."""


def collect_excuses(test, excuses):
    """Return the ids of the excuses of a test's findings, with None for a violation."""
    return {finding.excuse and finding.excuse.id for finding in check_record(*test, excuses)}


def make_runner(subject, recording):
    """Return a runner each of whose runs is a recording."""
    test = recording.replay()
    findings = check_record(*test)
    return SimpleNamespace(subject=subject, supports=lambda _: True, run=lambda plan, _: Run(plan, *test, findings, ()))


def run_one_test(plan, recording, forbidden=frozenset(), baseline=None):
    """Return a campaign of one test. Its plan gets a move for each step that was added to the recording."""
    plan = plan._replace(moves=plan.moves + plan.moves[-1:] * (recording.events[-1].step - len(plan.moves)))
    subject = ComponentUnderTest(find_component(plan), (REFERENCE,), forbidden=forbidden)
    investigate = Investigator(make_runner(subject, recording), baseline and make_runner(subject, baseline), 1)
    campaign = GeneratedCampaign(subject, Generation(1), Options(), Limits())
    campaign.add_trial(investigate(plan))
    return campaign


def decide_campaign(*arguments, **keywords):
    return decide(account_for_campaign(run_one_test(*arguments, **keywords)))


def test_each_known_bug_has_an_example_a_near_miss_and_a_page():
    assert BUGS.keys() == EXAMPLES.keys() == NEAR_MISSES.keys()
    for bug in KNOWN_BUGS:
        assert (Path(__file__).parents[4] / bug.see.partition("#")[0]).is_file()


def test_a_worker_can_return_an_excuse():
    assert pickle.loads(pickle.dumps(KNOWN_BUGS)) == KNOWN_BUGS


@pytest.mark.parametrize("name", BUGS)
def test_a_bug_excuses_its_recording_and_no_other_bug_does(name):
    test = Recording.load(name).replay()
    assert collect_excuses(test, [BUGS[name]]) == {name}
    assert collect_excuses(test, [bug for bug in KNOWN_BUGS if bug.id != name]) == {None}


@pytest.mark.parametrize("name", BUGS)
def test_only_its_cause_keeps_a_bug_from_excusing_its_near_miss(name):
    recording = Recording.load(name)
    wrong = NEAR_MISSES[name](recording)
    test = recording.replay()
    pairs = zip(check_record(*test, KNOWN_BUGS), check_record(*test, [BUGS[name]._replace(cause=lambda *_: True)]), strict=True)
    assert wrong in [finding.objects[0].name for finding, widened in pairs if widened.excuse and not finding.excuse]


@pytest.mark.parametrize("name", [bug.id for bug in KNOWN_BUGS if bug.releases.fixed_in])
def test_a_bug_is_known_only_until_its_fix(name):
    recording = Recording.load(name)
    _, recording.minor = BUGS[name].releases.fixed_in
    assert collect_excuses(recording.replay(), KNOWN_BUGS) == {None}


def test_a_known_bug_fails_a_campaign_only_if_it_is_forbidden():
    name = "repelling_pod_leaves"
    [violated] = BUGS[name].properties
    tolerant = decide_campaign(make_plan(name), Recording.load(name))
    assert tolerant.verdict is Verdict.HOLDS
    assert violated not in tolerant.properties
    assert decide_campaign(make_plan(name), Recording.load(name), {violated}).properties[violated] is Verdict.VIOLATED


@pytest.mark.parametrize("is_fixed", [False, True])
def test_a_forbidden_bug_is_a_hazard_only_in_a_release_that_has_it(is_fixed, tmp_path):
    name = "repelling_pod_leaves"
    recording = Recording.load(name)
    if is_fixed:
        _, recording.minor = BUGS[name].releases.fixed_in
    campaign = run_one_test(make_plan(name), recording, frozenset(BUGS[name].properties))
    [group] = campaign.groups.values()
    assert bool(_explain(campaign, group, name, tmp_path / "plan.yaml").is_hazard) != is_fixed


def test_a_shipped_generated_plan_reports_the_known_bug_that_it_tolerates():
    bug = BUGS["repelling_pod_leaves"]
    plan = read_plan(str(GENERATED / "pod-affinities-1.yaml"))
    subject = ComponentUnderTest(COMPONENTS["scheduler"], ("fork",), has_own_flags=True)
    campaign = ComponentCampaign("pod-affinities-1", plan, subject, Options(), Limits())
    test = Recording.load(bug.id).replay()
    [entry] = campaign.ledger.add([Case((), "forward")])
    campaign._decide(entry, Outcome(test[-1], {}, findings=check_record(*test, campaign._tester.hazards)), is_replay=False)
    assert [(hazard.id, hazard.effect) for hazard in campaign.list_hazards()] == [(*bug.properties, bug.effect)]


def test_a_bug_of_the_baseline_hides_no_later_violation():
    name = "repelling_pod_leaves"
    baseline, fork = (Recording.load(name).add_step().write("pods default/web", None).add_step() for _ in range(2))
    baseline.minor = fork.minor = BUGS[name].releases.fixed_in[1]
    assert decide_campaign(make_plan(name), fork, baseline=baseline).verdict is Verdict.HOLDS
    fork.copy("pods default/web", "other")
    assert decide_campaign(make_plan(name), fork, baseline=baseline).verdict is Verdict.VIOLATED


def test_a_campaign_whose_faults_are_all_missed_is_unknown():
    name = "repelling_pod_leaves"
    plan = make_plan(name)._replace(faults=(Fault("down", 9),))
    assert decide_campaign(plan, Recording.load(name)).verdict is Verdict.UNKNOWN


@pytest.mark.parametrize("examples", [pytest.param(40, marks=pytest.mark.long), pytest.param(1000, marks=pytest.mark.slow)])
def test_a_known_bug_hides_no_later_violation(examples):
    @seed(1)
    @settings(max_examples=examples, deadline=None, database=None)
    @given(st.sampled_from(sorted(ADDITIONS)), st.lists(st.booleans(), min_size=1, max_size=4), st.integers(0, 2))
    def check(name, unrelated_objects, steps_after):
        recording = Recording.load(name)
        for number, has_unrelated_object in enumerate(unrelated_objects):
            recording.add_step()
            if has_unrelated_object:
                recording.copy("serviceaccounts default/default", f"unrelated-{number}")
        assert collect_excuses(recording.replay(), KNOWN_BUGS) == {name}
        ADDITIONS[name](recording)
        for _ in range(steps_after):
            recording.add_step()
        assert decide_campaign(make_plan(name), recording).verdict is Verdict.VIOLATED
        assert {finding.property for finding in check_record(*recording.replay()) if not finding.excuse} & {
            *BUGS[name].properties
        }

    check()


def test_a_change_that_overtakes_the_report_of_the_scheduler_is_recognised():
    race = Fault("next-step", 2, Point(2, "patch", "pods/status", "*", 1))
    with closing(Runner(ComponentUnderTest(COMPONENTS["scheduler"], (REFERENCE,)), Options(release=Release.V1_34))) as runner:
        run = runner.run(make_plan("affinity_overlooks_own_labels")._replace(faults=(race,)), 3)
    assert run.record.writes[-1].replica
    assert [finding.excuse for finding in run.findings] == [BUGS["affinity_overlooks_own_labels"]]


@pytest.mark.long
@pytest.mark.xdist_group("processes")
@pytest.mark.parametrize("name", sample(BUGS, ["repelling_pod_leaves"]))
def test_the_release_has_the_bug_until_its_fix(name):
    plan = make_plan(name)
    program = find_component(plan).executable
    if not shutil.which(program):
        pytest.skip(f"no {program}: install kubernetes-server from conda-forge")
    run, recording = record(plan)
    if name == RACE and not run.findings:
        pytest.skip("the race has taken the other side")
    expected = {name} if BUGS[name].releases.include(identify_release(run.operator, run.record)) else set()
    assert collect_excuses((run.operator, run.setup, run.record), KNOWN_BUGS) == expected
    assert collect_excuses(recording.replay(), KNOWN_BUGS) == expected


def test_a_replica_set_that_has_created_a_pod_awaits_no_deletion():
    recording = Recording.load("deletion_of_orphan_is_awaited")
    creation = recording.select("pods *", replica=1, verb="create")[0]
    recording.add(creation.key, creation.new, verb="create", actor=creation.actor, replica=1)
    recording.write("replicasets.apps default/web", {"spec": {"replicas": 3}})
    assert collect_excuses(recording.replay(), KNOWN_BUGS) == {None}


@pytest.mark.parametrize(
    ("resource", "span", "is_excused"), [("", 0, False), ("nodes", 2, True), ("nodes", 1, False), ("pods", 2, False)]
)
def test_a_later_sync_may_keep_the_pod_of_a_deleted_node_only_while_the_watch_of_nodes_stalls(resource, span, is_excused):
    name = "deleted_node_starts_no_sync"
    recording = Recording.load(name).add_step().write("pods default/web-*", {"metadata": {"annotations": {"note": "new"}}})
    if resource:
        [deletion] = recording.select("nodes node-1", step=2)
        recording.faults = [(Fault("hold", 2, resource=resource, span=span), deletion.position)]
    last = check_record(*recording.replay(), KNOWN_BUGS)[-1]
    assert (last.step, last.excuse) == (3, BUGS[name] if is_excused else None)
