"""Every documented bug is found after its pinned number of states, and nothing is found without it."""

import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios import track_record
from kubeproof.conformance.scenarios.explore import How, explore_scenario
from kubeproof.conformance.scenarios.scenario import load_in_default_release
from tests.sampling import sample

pytestmark = pytest.mark.long

BUGS = track_record.load_bugs()
LARGE = """
    api-last-finalizer backup-bump-too-small backup-events-skipped backup-not-marked backup-of-empty-store backup-restored-twice
    backup-revisions-repeat backup-without-bump controller-blocked-rollback controller-early-recreation
    controller-endpoints-stay-wrong controller-ignored-pods controller-late-events controller-only-pod-deleted
    controller-past-readiness controller-released-pod controller-restored-store controller-two-daemons
    election-expiry-by-renew-time election-no-fencing election-slow-drain election-stale-release
    election-stale-release-two-leaders etcd-read-index-id-reused etcd-served-before-ready etcd-two-snapshots
    lease-checkpoint-not-cleared lease-checkpointed-while-renewed lease-lock-no-fencing lease-renewed-after-revoke
    lease-revocation-forwarded lease-stale-leader-renews lease-stale-leader-revokes node-eviction-rate node-forced-deletion
    node-outage-eviction node-pods-stay-ready node-shared-range node-successor-deleted node-unknown-containers
    node-unseen-renewal pysyncobj-committed-entry-overwritten pysyncobj-match-index-falls pysyncobj-older-term-committed
    raft-append-response-without-term raft-auto-leave-only-by-proposer raft-auto-leave-repeated
    raft-campaign-with-pending-snapshot raft-campaign-with-unapplied-conf-change raft-commit-beyond-matched-prefix
    raft-commit-older-term-by-counting raft-compacted-prev-term-zero raft-conf-change-applied-when-proposed
    raft-election-without-joint-quorum raft-entries-applied-over-snapshot raft-joint-conf-state-lost
    raft-last-entries-lost-at-restart raft-learner-refuses-votes raft-lease-outlives-election raft-lower-term-pre-vote-ignored
    raft-pre-vote-answered-with-own-term raft-read-index-before-own-commit raft-read-index-context-reused
    raft-second-change-admitted raft-snapshot-labelled-with-last-index raft-stale-leader-unanswered
    raft-truncate-without-conflict raft-vote-erased-on-reset raft-vote-for-shorter-log raft-vote-request-before-write
    scheduler-assumed-twice scheduler-nomination-kept scheduler-place-given-away store-checkpoint-lost
    store-compaction-forgotten store-lease-revoked-apart store-lone-tombstone store-ranges-dropped store-second-change-compacted
    watch-starved
"""
"""The controls of these are in the slow tier. A control visits all states, and a search with the bug ends at the violation."""
DEEP = """
    backup-events-skipped etcd-served-before-ready pysyncobj-committed-entry-overwritten pysyncobj-match-index-falls
    pysyncobj-older-term-committed raft-append-response-without-term raft-auto-leave-repeated raft-commit-older-term-by-counting
    raft-compacted-prev-term-zero raft-election-without-joint-quorum raft-joint-conf-state-lost raft-vote-request-before-write
    store-lease-revoked-apart
"""
"""Even the search with the bug is long for these, so only the slow tier runs it."""
FIXED = ["controller-stale-job"]
"""The default release does not have these."""


def load_with_bug(id_):
    """Load a scenario in the default release, or in its own if the default one has fixed the bug."""
    return BUGS[id_] if id_ in FIXED else load_in_default_release(id_)


@pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning")  # PySyncObj's journal leaves a file open.
@pytest.mark.parametrize("id_", sample(BUGS, BUGS.keys() - LARGE.split()))
def test_a_bug_is_found_with_a_silent_control(id_, tmp_path, monkeypatch):
    if reason := track_record.find_skip_reason(BUGS[id_]):
        pytest.skip(reason)
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    scenario = load_with_bug(id_)
    result = track_record.check_bug_scenario(id_, scenario, Limits())
    assert (result.verdict, result.message) == ("holds", "")
    assert scenario.get_pinned_count() in (None, result.details["states"])


@pytest.mark.slow
@pytest.mark.parametrize("id_", [id_ for id_ in BUGS if BUGS[id_].find_release() and id_ not in FIXED])
def test_a_bug_of_kubernetes_is_found_in_the_release_of_its_file(id_, tmp_path, monkeypatch):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    result = track_record.check_bug(id_, Limits())
    assert (result.verdict, result.message) == ("holds", "")
    assert BUGS[id_].get_pinned_count() in (None, result.details["states"])


@pytest.mark.parametrize("id_", FIXED)
def test_a_fixed_bug_is_not_found_in_the_default_release(id_):
    result = explore_scenario(id_, load_in_default_release(id_), Limits())
    assert (result.verdict, result.details["as_expected"]) == ("holds", True)


@pytest.mark.parametrize("id_", [id_ for id_ in LARGE.split() if id_ not in DEEP.split()])
def test_a_bug_with_a_large_control_is_found(id_, tmp_path, monkeypatch):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    scenario = load_with_bug(id_)
    result = explore_scenario(id_, scenario, Limits(), How(refines=tuple(scenario.bug.refused_by)))
    assert scenario.expects(result.verdict, result.property), result.message
    assert scenario.get_pinned_count() in (None, result.details["distinct"])
    for specification, reason in scenario.bug.refused_by.items():
        assert reason in result.details["refines"][specification]["refused_by"]
