"""Whole campaigns in virtual time: each mistake gets exactly its cause, and no correct elector gets any."""

import dataclasses
import json
import re
from functools import partial

import pytest

from kubeproof.conformance.check.check import check_file
from kubeproof.conformance.commands.table import present
from kubeproof.conformance.conform.elector.locks import LockFormat
from kubeproof.conformance.report.together import format_plain_text
from kubeproof.conformance.run.disk.outputs import is_output
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.gaps import GapKind
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.acceptance import accept_keys
from kubeproof.conformance.systems.election.trace.causes import CAUSES
from kubeproof.conformance.systems.election.trace.checking import GUARANTEES
from kubeproof.conformance.systems.election.trace.events import Pings, Timers
from kubeproof.conformance.systems.election.trace.hazards import HAZARDS
from kubeproof.impl.client.candidate import DEFAULT
from kubeproof.impl.election import Bugs
from tests.conformance.conform.elector.simulated import Starved, run_campaign, run_planted, run_reference
from tests.sampling import sample
from tests.timing import expire_after

CLIENT_GO = dataclasses.replace(DEFAULT, release_on_cancel=True, cancel_before_release=False)
MISTAKES = {
    "no-timeout": ("partition-silent", "no_deadline", "gives_up_in_time"),
    "follower-without-timeout": ("create-get-hanging", "no_deadline", None),
    "ignores-successor": ("lock-replaced", "loss_ignored", "gives_up_in_time"),
    "no-duration": ("renew", "duration_too_short", "answered_in_time"),
    "keeps-duration": ("lock-released", "duration_too_short", "gives_up_in_time"),
    "keeps-times": ("renew", "record_unchanged", "gives_up_in_time"),
    "never-reads no-version keeps-lock": ("follow", "valid_lock_taken", "resource_version"),
    "work-dies": ("renew-get-errors", "held_without_work", None),
    "own-duration-and-jitter": ("rival-longer-lease", "own_duration", "free_or_own_or_expired"),
    "lingers": ("pause-sigterm", "renewal_ends", "gives_up_in_time"),
    "trusts-own-name": ("lock-with-own-name", "start_without_write", "accepted"),
    "leads-at-start": ("create", "start_without_write", "accepted"),
    "works-after-release": ("release-patch-late-response", "release_during_work", "work_has_returned"),
    "no-version": ("takeover-patch-late-request", "write_without_version", "resource_version"),
    "no-version config-map": ("renew-patch-late-request", "write_without_version", "resource_version"),
    "stale-release": ("pause-sigterm", "stale_release", "own_record"),
    "stale-release shortens": ("pause-sigterm", "stale_release", "own_record"),
    "follower-releases": ("follower-sigterm", "stale_release", "own_record"),
    "follower-dies": ("follow-get-errors", "campaign_ends", None),
    "impatient": ("follow", "valid_lock_taken", "free_or_own_or_expired"),
    "remote-clock": ("rival-clock-behind", "renew_time_trusted", "free_or_own_or_expired"),
    "own-duration": ("rival-longer-lease", "own_duration", "free_or_own_or_expired"),
    "own-duration config-map": ("rival-longer-lease", "own_duration", "free_or_own_or_expired"),
    "own-duration config-map endpoints": ("rival-longer-lease", "own_duration", "free_or_own_or_expired"),
    "needs-times": ("lock-without-times", "incomplete_record_taken", "free_or_own_or_expired"),
    "never-takes": ("crash", "lock_not_taken", None),
    "needs-fields": ("lock-empty", "fields_required", None),
    "crashes-on-empty": ("lock-empty", "fields_required", None),
    "stays-up": ("partition-refused", "campaign_ends", None),
}
"""For the traits of an elector: a test that fails, the cause, and the guard."""
VARIATIONS = (
    "",
    "patient",
    "deletes",
    "shortens",
    "clears-first",
    "varies-duration",
    "config-map",
    "keeps-lock",
    "releases-first",
)
DOCUMENTED_BUGS = {
    "expiry_by_renew_time": ("rival-clock", "renew_time_trusted"),
    "first_observation_by_renew_time": ("rival-clock", "renew_time_trusted"),
    "renewals_not_observed": ("^follow$|rival-clock", "valid_lock_taken"),
    "own_lease_duration_used": ("rival-longer", "own_duration"),
    "unknown_outcome_taken_as_renewed": ("outage-500", "no_deadline"),
    "deadline_waits_for_answer": ("partition-silent", "no_deadline"),
    "lost_leader_keeps_renewing": ("writes-409", "loss_ignored"),
}


def list_ids(findings):
    return [finding.id for finding in findings]


def test_each_cause_has_a_planted_mistake():
    assert {cause for _, cause, _ in MISTAKES.values()} == CAUSES.keys()


@pytest.mark.parametrize("traits", MISTAKES)
def test_a_mistake_is_found_with_its_cause_and_guard(traits):
    test, cause, guard = MISTAKES[traits]
    result = run_planted(traits, f"^{test}$")
    (finding,) = result.details.violations
    assert result.verdict is Verdict.VIOLATED
    assert finding.id == cause
    assert test in finding.tests
    assert (finding.guard and finding.guard.guard) == guard


@pytest.mark.parametrize("traits", sample(MISTAKES, quick=["no-timeout"]))
def test_all_tests_together_report_one_mistake_once(traits):
    assert list_ids(run_planted(traits).details.violations) == [MISTAKES[traits][1]]


@pytest.mark.parametrize("traits", sample(VARIATIONS, quick=["clears-first"]))
def test_an_elector_that_differs_from_client_go_holds(traits):
    result = run_planted(traits)
    assert result.verdict is Verdict.HOLDS
    assert {test.verdict for test in result.details.results} == {"holds", "hazard"}


@pytest.mark.parametrize("traits", VARIATIONS)
def test_a_variation_holds_when_it_loses_and_releases_the_lock(traits):
    assert run_planted(traits, "^pause|^partition|release-patch-late").verdict is Verdict.HOLDS


def test_client_go_holds_with_each_fault_at_each_request():
    result = run_campaign(partial(run_reference, CLIENT_GO))
    names = {test.name for test in result.details.results}
    assert result.details.properties == dict.fromkeys(GUARANTEES, Verdict.HOLDS)
    for point in ("create-create", "takeover-update", "renew-update", "release-update"):
        assert {f"{point}-{fault}" for fault in ("hanging", "late-request", "late-response")} <= names


def test_one_process_gets_all_errors_of_a_request(tmp_path):
    run_planted("", "renew-patch-errors", out=tmp_path)
    events = [json.loads(line) for line in (tmp_path / "renew-patch-errors.ndjson").read_text().splitlines()[1:]]
    faults = [event["args"]["fault"] for event in events if "fault" in event.get("args", ())]
    assert faults == ["refused", "409", "429", "500", "502", "lost"]
    assert [event["action"] for event in events].count("start") == 1


def test_the_errors_that_a_process_does_not_come_to_get_tests_of_their_own():
    result = run_planted("ignores-conflict", "create-create-errors")
    names = {test.name.removeprefix("create-create-") for test in result.details.results}
    assert {"429", "500", "502", "lost"} <= names
    assert "refused" not in names


@pytest.mark.parametrize("bug", DOCUMENTED_BUGS)
def test_a_documented_bug_of_client_go_is_found(bug):
    only, cause = DOCUMENTED_BUGS[bug]
    options = dataclasses.replace(CLIENT_GO, request_timeout=0, bugs=Bugs(**{bug: True}))
    assert list_ids(run_campaign(partial(run_reference, options), only).details.violations) == [cause]


def test_the_stale_release_of_client_go_before_v0_38_is_found():
    options = dataclasses.replace(CLIENT_GO, release_only_own=False)
    assert list_ids(run_campaign(partial(run_reference, options), "pause").details.violations) == ["stale_release"]


WITHOUT_TIMEOUT = dataclasses.replace(CLIENT_GO, request_timeout=0)
HAZARD_TESTS = {
    "paused_leader": ("^pause$", {}),
    "delayed_response": ("create-create-late-response", {}),
    "unsafe_timers": ("partition-silent", {"timers": Timers(15, 10, 2)}),
    "deleted_lock": ("lock-replaced", {}),
    "release_before_cancel": ("renew-update-hanging", {}),
    "waits_for_ping": ("create-get-hanging", {"pings": Pings(30_000, 45_000)}),
}


@pytest.mark.parametrize("hazard", HAZARDS)
def test_what_client_go_allows_is_a_hazard_unless_it_is_forbidden(hazard):
    only, options = HAZARD_TESTS[hazard]
    allowed = run_campaign(partial(run_reference, WITHOUT_TIMEOUT), only, **options)
    forbidden = run_campaign(partial(run_reference, WITHOUT_TIMEOUT), only, forbidden=[hazard], **options)
    assert allowed.verdict is Verdict.HOLDS
    assert hazard in list_ids(allowed.details.hazards)
    assert forbidden.verdict is Verdict.VIOLATED
    assert list_ids(forbidden.details.violations) == [hazard]
    assert re.match(rf"HAZARD .*\[{hazard}\]", format_plain_text([present(allowed)]), re.DOTALL)
    assert format_plain_text([present(forbidden)]).startswith("HAZARD ")
    assert "omit --forbid" in format_plain_text([present(forbidden)])
    assert re.search(r"\npassed with \d hazard", format_plain_text([present(allowed)]))
    assert "breaks the rule" not in format_plain_text([present(forbidden)])


@pytest.mark.parametrize(
    ("test", "pings", "verdict"),
    [
        ("create-get-hanging", Pings(60_000), Verdict.HOLDS),
        ("partition-silent", Pings(2000, 4000), Verdict.HOLDS),
        ("partition-silent", Pings(30_000, 45_000), Verdict.VIOLATED),
        ("partition-silent", Pings(2000), Verdict.VIOLATED),
        ("writes-stalled", Pings(2000, 4000), Verdict.VIOLATED),
    ],
)
def test_pings_excuse_only_a_dead_connection_that_they_close_in_time(test, pings, verdict):
    result = run_planted("no-timeout", test, pings=pings)
    assert result.verdict is verdict
    assert ("waits_for_ping" in list_ids(result.details.hazards)) == (verdict is Verdict.HOLDS)


def test_a_guarantee_that_a_hazard_breaks_is_not_counted_as_holding():
    result = run_planted("no-timeout", "create-get-hanging", pings=Pings(60_000))
    assert "a_candidate_leads" not in result.details.properties
    assert "waits_for_ping" in result.details.not_judged["a_candidate_leads"]


def test_an_elector_that_does_not_release_is_not_checked_for_that():
    details = run_planted("keeps-lock", "release").details
    assert details.not_judged["release_only_own"] == "the driver does not release the lock"
    assert not [test for test in details.results if test.name.startswith("release-")]


def test_an_elector_that_creates_no_lease_can_be_given_one():
    assert list_ids(run_planted("never-creates").details.violations) == ["lock_not_taken"]
    result = run_planted("never-creates", "^create|^lock|^follow$", existing=LockFormat("Lease", "default", "lock", {}))
    assert result.verdict is Verdict.HOLDS
    assert "create-patch-late-request" in [test.name for test in result.details.results]


def test_a_new_leader_is_watched_after_a_fault_at_its_start():
    assert list_ids(run_planted("stalls-later", "create-get-hanging").details.violations) == ["renewal_ends"]


def test_no_guarantee_holds_if_a_phase_got_no_faults():
    details = run_planted("never-takes", "^takeover|^release$").details
    assert details.properties == {"a_candidate_leads": Verdict.VIOLATED}
    assert "the test takeover fails without a fault" in details.not_judged["guarded_leader_holds"]


def test_a_rejected_release_is_named():
    reason = run_planted("invalid-release", "^release$|^writes-500").details.not_judged["release_only_own"]
    assert reason.startswith("the API server rejects the driver's release with 422: ")
    assert "leaseDurationSeconds" in reason


def test_a_slow_takeover_gets_its_errors_side_by_side():
    names = {test.name for test in run_planted("own-duration", "takeover-patch-[45e]").details.results}
    assert "takeover-patch-500" in names
    assert "takeover-patch-errors" not in names


def test_a_starved_elector_is_unknown_and_never_violated():
    result = run_planted("", "^partition|^follow$|renew-patch-errors", host=Starved)
    assert result.verdict is Verdict.UNKNOWN
    assert any("the machine was too busy" in gap.reason for gap in result.gaps)


def test_a_limit_keeps_the_tests_that_have_run():
    result = run_planted("", limits=expire_after(checks=400))
    assert result.verdict is Verdict.UNKNOWN
    assert result.details.tests > 0
    assert [gap.kind for gap in result.gaps] == [GapKind.LIMIT]


def test_check_gives_each_run_the_verdict_of_its_test(tmp_path):
    result = run_planted("remote-clock", "^rival|^pause$", out=tmp_path)
    verdicts = {test.name: check_file(test.run, None, Limits()).verdict.value for test in result.details.results}
    assert verdicts == {test.name: test.verdict.replace("hazard", "holds") for test in result.details.results}
    assert set(verdicts.values()) == {"holds", "violated"}


def test_a_finding_has_a_timeline_the_seconds_and_a_text_for_upstream(tmp_path):
    result = run_planted("no-timeout", "partition-silent|create-get-hanging", out=tmp_path)
    (finding,) = result.details.violations
    report = (tmp_path / "no_deadline.md").read_text()
    assert finding.properties == ["one_guarded_leader", "guarded_leader_holds", "a_candidate_leads"]
    assert finding.tests == ["partition-silent", "create-get-hanging"]
    assert finding.two_leaders_s == pytest.approx(12, abs=1)
    assert [line.split(" s  ")[1] for line in finding.timeline if "leader" in line or "expires" in line] == [
        "driver-1 becomes leader",
        "the Lease of driver-1 expires",
        "rival becomes leader",
    ]
    assert "kubeproof conform elector --only '^partition-silent$' -- ./driver" in report
    assert "\n".join(finding.timeline) in report
    assert "driver-1  LEADING" in (tmp_path / "partition-silent.log").read_text()
    assert all(map(is_output, tmp_path.iterdir()))
    text = format_plain_text([present(result)], is_verbose=True)
    assert "the election library" in text
    assert re.search(r'\[one_guarded_leader, no_deadline\]\n  --> .*partition-silent.ndjson:\d+ \| \{"action":', text)
    assert re.search(r"violated +one_guarded_leader .* such as a paused leader", text)
    assert "this breaks the rule election.time_passes.gives_up_in_time" in text


def test_a_leader_that_waits_for_its_successor_is_late_by_a_clear_margin():
    (finding,) = run_planted("waits-for-successor", "writes-500").details.violations
    assert float(re.search(r"for ([\d.]+) s after", finding.message)[1]) > 5


def test_a_finding_without_a_leader_has_its_seconds():
    (finding,) = run_planted("needs-fields", "lock-empty").details.violations
    assert finding.no_leader_s == pytest.approx(50, abs=1)
    assert re.fullmatch(r"driver-1 has not become leader in [\d.]+ s without any fault or other leader", finding.message)


def test_a_pattern_that_matches_no_test_is_invalid():
    with pytest.raises(InvalidInput, match="--only: expected a pattern that matches the name of a test, got 'partiton'"):
        run_planted("", "partiton")


def test_an_accepted_mistake_fails_no_test():
    only = f"^{MISTAKES['no-timeout'][0]}$"
    with accept_keys(()) as acceptance:
        assert run_planted("no-timeout", only).verdict is Verdict.VIOLATED
    with accept_keys(acceptance.found):
        result = run_planted("no-timeout", only)
    assert (result.verdict, result.details.violations) == (Verdict.HOLDS, [])


def test_an_accepted_cause_fails_the_tests_that_its_keys_do_not_name():
    with accept_keys(()) as first:
        run_planted("no-timeout", "^partition-silent$")
    wide = "guarded_leader_holds: no_deadline"
    with accept_keys([*first.found, wide]) as second:
        result = run_planted("no-timeout", "^(partition-silent|renew-patch-hanging)$")
    assert [violation.tests for violation in result.details.violations] == [["renew-patch-hanging"]]
    assert f"{wide} in the test renew-patch-hanging" in second.too_wide[wide]
    with accept_keys(second.found) as repaired:
        assert run_planted("", "^partition-silent$").verdict is Verdict.HOLDS
    assert repaired.tested == {*first.found}


@pytest.mark.parametrize(
    ("test", "accepted", "added", "cause"),
    [
        ("partition-silent", "short-duration", "no-timeout", "no_deadline"),
        ("writes-409", "short-duration", "waits-for-successor", "loss_ignored"),
        ("partition-refused", "waits-for-successor", "never-stops", "loss_ignored"),
        ("partition-refused", "waits-for-successor", "stays-up", "campaign_ends"),
        ("lock-with-own-name", "trusts-own-name", "never-stops", "no_deadline"),
        ("rival-clock-behind", "remote-clock", "impatient", "valid_lock_taken"),
        ("lock-without-times", "needs-times", "impatient", "valid_lock_taken"),
        ("rival-clock-ahead", "remote-clock", "never-takes", "lock_not_taken"),
    ],
)
def test_an_accepted_cause_does_not_take_the_blame_for_another_mistake(test, accepted, added, cause):
    with accept_keys(()) as first:
        assert run_planted(accepted, f"^{test}$").verdict is Verdict.VIOLATED
    with accept_keys(first.found):
        assert run_planted(accepted, f"^{test}$").verdict is Verdict.HOLDS
        assert cause in list_ids(run_planted(f"{accepted} {added}", f"^{test}$").details.violations)
