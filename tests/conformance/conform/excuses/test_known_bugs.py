"""Each known bug excuses what the real component does, and no near miss. record_known_bugs.py makes the recordings."""

import pickle
import shutil
from contextlib import closing
from pathlib import Path

import pytest
from hypothesis import given, seed, settings
from hypothesis import strategies as st

from kubeproof.conformance.conform.campaign import ComponentUnderTest
from kubeproof.conformance.conform.components import COMPONENTS
from kubeproof.conformance.conform.excuses.bugs import KNOWN_BUGS
from kubeproof.conformance.conform.excuses.scene import identify_release
from kubeproof.conformance.conform.generated.accounting import account_for_campaign
from kubeproof.conformance.conform.generated.campaign import GeneratedCampaign, Generation
from kubeproof.conformance.conform.generated.excusing import check_record
from kubeproof.conformance.conform.generated.runner import Run, Runner
from kubeproof.conformance.conform.generated.trial import Investigator
from kubeproof.conformance.operators.harness.in_process import REFERENCE
from kubeproof.conformance.operators.harness.inputs import Fault, Point
from kubeproof.conformance.operators.options import Options
from kubeproof.conformance.run.decision import decide
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import Verdict
from kubeproof.impl.release import Release
from tests.conformance.conform.excuses.near_misses_of_bugs import ADDITIONS, NEAR_MISSES
from tests.conformance.conform.excuses.record_known_bugs import EXAMPLES, find_component, make_plan, record
from tests.conformance.conform.excuses.recording import Recording

BUGS = {bug.id: bug for bug in KNOWN_BUGS}
RACE = "victim_ends_first"
"""Its last two steps come together, and the order of two goroutines decides."""


def collect_excuses(test, excuses):
    """Return the ids of the excuses of a test's findings, with None for a violation."""
    return {finding.excuse and finding.excuse.id for finding in check_record(*test, excuses)}


def decide_campaign(name, recording, forbidden=frozenset()):
    """Return the decision about a campaign of one plan, each run of which is a recording."""
    plan = make_plan(name)
    test = recording.replay()
    run = Run(plan, *test, check_record(*test), ())
    subject = ComponentUnderTest(find_component(plan), (REFERENCE,), forbidden=forbidden)
    campaign = GeneratedCampaign(subject, Generation(1), Options(), Limits())
    campaign.runner.run = lambda *_: run
    campaign.add_trial(Investigator(campaign.runner, None, 1)(plan))
    return decide(account_for_campaign(campaign))


def test_each_known_bug_has_an_example_a_near_miss_and_a_page():
    assert BUGS.keys() == EXAMPLES.keys() == NEAR_MISSES.keys()
    for bug in KNOWN_BUGS:
        assert (Path(__file__).parents[4] / "docs" / bug.see.partition("#")[0]).is_file()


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
    tolerant = decide_campaign(name, Recording.load(name))
    assert tolerant.verdict is Verdict.HOLDS
    assert violated not in tolerant.properties
    assert decide_campaign(name, Recording.load(name), {violated}).properties[violated] is Verdict.VIOLATED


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
        assert decide_campaign(name, recording).verdict is Verdict.VIOLATED
        assert {finding.property for finding in check_record(*recording.replay()) if not finding.excuse} & {
            *BUGS[name].properties
        }

    check()


@pytest.mark.long
def test_a_change_that_overtakes_the_report_of_the_scheduler_is_recognised():
    race = Fault("next-step", 2, Point(2, "patch", "pods/status", "*", 1))
    with closing(Runner(ComponentUnderTest(COMPONENTS["scheduler"], (REFERENCE,)), Options(release=Release.V1_34))) as runner:
        run = runner.run(make_plan("affinity_overlooks_own_labels")._replace(faults=(race,)), 3)
    assert run.record.writes[-1].replica
    assert [finding.excuse for finding in run.findings] == [BUGS["affinity_overlooks_own_labels"]]


@pytest.mark.slow
@pytest.mark.xdist_group("processes")
@pytest.mark.parametrize("name", BUGS)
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
