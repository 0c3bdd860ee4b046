"""Results of tests on real programs say in words what has happened, and what to do next."""

import pytest

from kubeproof.conformance.commands.compare.presenter import describe_event
from kubeproof.conformance.commands.conform.elector.presenter import SENTENCES
from kubeproof.conformance.commands.table import present
from kubeproof.conformance.report.together import format_plain_text
from kubeproof.conformance.run.results.decision import report_gap
from kubeproof.conformance.run.results.details.apiserver import ApiServerDetails
from kubeproof.conformance.run.results.details.replay import ReplayDetails
from kubeproof.conformance.run.results.details.store import StoreDetails
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.election.trace.checking import GUARANTEES, ONE_WORKER

API_SERVER = ApiServerDetails(None, None, 1, 0, 0, 0, 0, ["pods"], [], [], [], [], [], [], [])
STORE = StoreDetails(version=None, prefix="/kubeproof/", differences=[], needs=[])


@pytest.mark.parametrize(
    ("verdict", "attempts", "advice"),
    [
        (Verdict.VIOLATED, 1, "protect your workloads"),
        (Verdict.HOLDS, 1, "does not behave as the file says"),
        (Verdict.UNKNOWN, 3, "depends on timing"),
        (Verdict.UNKNOWN, 0, "without --real"),
    ],
)
def test_a_real_replay_says_what_follows(verdict, attempts, advice):
    details = ReplayDetails(version="v1.34.3", attempts=attempts, steps=1, evidence=[])
    assert advice in format_plain_text([present(Result("run.ndjson", "replay", verdict, details=details))])


@pytest.mark.parametrize(
    ("details", "kind", "advice"),
    [
        (API_SERVER, GapKind.LIMIT, "raise that limit"),
        (API_SERVER, GapKind.FAILED_WORK, "raise --timeout"),
        (STORE, GapKind.FAILED_WORK, "the store's log"),
    ],
)
def test_an_undecided_server_gets_advice(details, kind, advice):
    [problem] = present(report_gap("server", "conform", Gap(kind, "no response"), details)).diagnose().problems
    assert advice in problem.fixes[0].what


def test_a_limit_is_not_blamed_on_the_timing_of_a_real_replay():
    details = ReplayDetails(version="v1.34.3", attempts=1, steps=1, evidence=[])
    result = report_gap("run.ndjson", "replay", Gap(GapKind.LIMIT, "time limit of 1 s reached"), details)
    [problem] = present(result).diagnose().problems
    assert [fix.what for fix in problem.fixes] == ["raise that limit"]


def test_an_unmet_requirement_is_not_blamed_on_the_api_server():
    [problem] = present(report_gap("server", "conform", Gap(GapKind.UNCHECKED, "x is required"), API_SERVER)).diagnose().problems
    assert not problem.fixes


def test_each_guarantee_of_an_elector_has_a_sentence():
    assert SENTENCES.keys() == {*GUARANTEES, ONE_WORKER}


@pytest.mark.parametrize(
    ("event", "words"),
    [
        ({"name": "init"}, "starts"),
        ({"name": "transfer", "argument": 2}, "handles the event `transfer` with the argument 2"),
        ({"type": "MsgVote", "to": 3, "body": {"from": 1, "term": 7, "to": 3}}, "receives MsgVote from member 1 (term 7)"),
        ({"type": "MsgVote", "to": 3, "term": 7}, "receives MsgVote (term 7)"),
    ],
)
def test_the_cause_of_a_difference_is_a_sentence(event, words):
    assert describe_event(event) == words
