"""Every documented bug is found after its pinned number of states, and nothing is found without it."""

import json
import re
from functools import cache
from pathlib import Path

import pytest

from kubeproof.conformance.catalogue import OF_KUBERNETES
from kubeproof.conformance.commands.verify.checks import load_smallest
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios import track_record
from kubeproof.conformance.scenarios.explore import How, explore_scenario
from kubeproof.conformance.scenarios.scenario import BUGS, list_shipped, load, load_in_default_release
from tests.sampling import sample

# PySyncObj's journal leaves a file open.
pytestmark = pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning")

IDS = [path.stem for path in list_shipped(BUGS)]
LARGE = """
    backup-not-marked backup-of-empty-store controller-only-pod-deleted controller-past-readiness election-no-fencing
    election-stale-release election-stale-release-two-leaders etcd-served-before-ready etcd-two-snapshots
    lease-stale-leader-revokes node-unknown-containers raft-append-response-without-term raft-auto-leave-only-by-proposer
    raft-auto-leave-repeated raft-campaign-with-pending-snapshot raft-commit-beyond-matched-prefix
    raft-commit-older-term-by-counting raft-compacted-prev-term-zero raft-conf-change-applied-when-proposed
    raft-election-without-joint-quorum raft-entries-applied-over-snapshot raft-joint-conf-state-lost
    raft-read-index-before-own-commit raft-second-change-admitted raft-truncate-without-conflict raft-vote-erased-on-reset
    raft-vote-for-shorter-log scheduler-nomination-kept scheduler-place-given-away store-checkpoint-lost
    store-lease-revoked-apart store-lone-tombstone store-ranges-dropped store-tombstone-compacted watch-starved
"""
"""The controls of these are in the slow tier. A control visits all states, and a search with the bug ends at the violation."""
SHIPPED_CONTROLS = {
    "backup-bump-too-small": "backup-restore",
    "backup-events-skipped": "backup-restore",
    "backup-restored-twice": "backup-restore",
    "backup-revisions-repeat": "backup-restore",
    "backup-without-bump": "backup-restore",
    "controller-endpoints-stay-wrong": "cluster-endpoints",
    "controller-ignored-pods": "cluster-rejected-pod",
    "etcd-read-index-id-reused": "etcd-deposed-leader",
    "lease-lock-no-fencing": "lease-lock",
    "raft-pre-vote-answered-with-own-term": "raft-live",
    "raft-vote-request-before-write": "raft-asynchronous-writes",
}
"""The controls of these are costly, and `make verify-full` explores them as quick scenarios."""
FIXED = ["controller-stale-job"]
"""The default release does not have these."""
ENDINGS = {
    "backup-without-bump": "save write restore",
    "backup-revisions-repeat": "save write restore write",
    "backup-events-skipped": "write watch_from deliver restore write watch_from",
    "backup-bump-too-small": "write write list_all restore watch_from",
    "backup-not-marked": "save write list_all restore watch_from",
    "backup-of-empty-store": "save write write write list_all restore watch_from",
    "backup-restored-twice": "write save restore write restore",
    "etcd-answered-before-sync": "write step step",
    "etcd-defragment-crash": "defragment crash",
    "etcd-two-snapshots": "receive step",
    "etcd-served-before-ready": "read step step step step",
    "store-compaction-forgotten": "compact_remove_batch compact_remove_batch crash",
    "store-lone-tombstone": "compact_remove_batch crash compact_remove_batch",
    "store-consistent-index-apart": "propose apply crash",
    "store-lease-revoked-apart": "apply apply crash",
    "store-second-change-compacted": "apply compact_remove_batch compact_remove_batch",
}
"""The last actions of a counterexample, as in the report of its bug."""
OUTLINES = {
    "lease-stale-leader-revokes": "campaign tick tick lessor_tick",
    "lease-revocation-forwarded": "campaign apply lease_keep_alive read_index leader_confirmed leader_confirmed",
    "lease-renewed-after-revoke": "campaign lease_revoke lease_keep_alive",
    "lease-expired-renewed": "lessor_tick read_index leader_confirmed leader_confirmed",
    "lease-lock-no-fencing": "lock work_write work_write",
    "watch-progress-not-synchronised": "open_stream apply request_progress send",
    "watch-told-twice": "open_stream apply restore_snapshot sync_unsynced send",
    "watch-snapshot-missed": "open_stream restore_snapshot apply send",
    "watch-event-duplicated": "apply open_stream sync_unsynced send",
    "watch-starved": "open_stream sync_unsynced apply sync_unsynced send apply send",
    "watch-future-revision": "open_stream restore_snapshot sync_unsynced apply send",
    "watch-future-progress": "open_stream notify_progress send",
}
"""Likewise, but other actions may come between these."""


@pytest.fixture(scope="module", autouse=True)
def _keep_counterexamples(tmp_path_factory):
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("tempfile.tempdir", str(tmp_path_factory.mktemp("bugs")))
        yield


@pytest.fixture(scope="module")
def controls():
    """The results of the searches without a bug. Several bugs may have the same control."""
    return {}


def load_with_bug(id_):
    """Load a scenario in the default release, or in its own if the default one has fixed the bug."""
    scenario = load(id_) if id_ in FIXED else load_in_default_release(id_)
    if reason := track_record.find_skip_reason(scenario):
        pytest.skip(reason)
    return scenario


@cache
def search_with_bug(id_):
    scenario = load_with_bug(id_)
    return explore_scenario(id_, scenario, Limits(), How(refines=tuple(scenario.bug.refused_by)))


def list_actions(id_):
    _, *events = Path(search_with_bug(id_).details["counterexample"]).read_text().splitlines()
    return [json.loads(event)["action"] for event in events]


@pytest.mark.long
@pytest.mark.parametrize("id_", IDS)
def test_a_bug_is_found(id_):
    scenario = load_with_bug(id_)
    result = search_with_bug(id_)
    assert result.verdict == "violated"
    assert scenario.expects(result.verdict, result.property), result.message
    assert scenario.get_pinned_count() in (None, result.details["distinct"])
    for specification, reason in scenario.bug.refused_by.items():
        assert reason in result.details["refines"][specification]["refused_by"]


@pytest.mark.long
@pytest.mark.parametrize("id_", sample(sorted(IDS - SHIPPED_CONTROLS.keys()), set(IDS) - set(LARGE.split())))
def test_nothing_is_found_without_the_bug(id_, controls):
    scenario = load_with_bug(id_)
    how = How(refines=tuple(scenario.bug.refused_by))
    key = repr(scenario.control()), how.refines
    if key not in controls:
        controls[key] = explore_scenario(id_, scenario.control(), Limits(), how)
    assert controls[key].verdict == "holds", controls[key].message


@pytest.mark.parametrize(("id_", "name"), SHIPPED_CONTROLS.items())
def test_a_shipped_scenario_is_the_control(id_, name):
    scenario, shipped = load_with_bug(id_), load_smallest(name)
    control = scenario.control()
    assert name in [path.stem for path in list_shipped()]
    assert (shipped.identity(), shipped.forbid) == (control.identity(), control.forbid)
    assert (shipped.expected, shipped.leaves_out) == ("holds", [])
    assert {*shipped.refines} >= {*control.refines, *scenario.bug.refused_by}


@pytest.mark.long
@pytest.mark.parametrize("id_", ENDINGS)
def test_a_counterexample_ends_as_reported(id_):
    ending = ENDINGS[id_].split()
    assert list_actions(id_)[-len(ending) :] == ending


@pytest.mark.long
@pytest.mark.parametrize("id_", OUTLINES)
def test_a_counterexample_has_the_reported_actions(id_):
    actions = iter(list_actions(id_))
    assert all(action in actions for action in OUTLINES[id_].split())
    assert list(actions) == []


def test_a_pinned_violation_needs_no_second_search_for_the_same_counterexample(monkeypatch):
    def list_steps(scenario):
        return [step["what"] for step in explore_scenario("bug", scenario, Limits()).details["evidence"]]

    unpinned = load("raft-vote-granted-twice")
    unpinned.distinct = []
    expected = list_steps(unpinned)
    monkeypatch.delattr("kubeproof.conformance.scenarios.explore.shortest")
    assert list_steps(load("raft-vote-granted-twice")) == expected


def list_bugs_of_kubernetes():
    """Loading all scenarios would slow down each collection of the tests."""
    systems = {path.stem: re.search(r"^system: ([\w-]+)", path.read_text(), re.MULTILINE)[1] for path in list_shipped(BUGS)}
    return [id_ for id_, system in systems.items() if system in OF_KUBERNETES and id_ not in FIXED]


@pytest.mark.parametrize("id_", sample(list_bugs_of_kubernetes(), quick=["api-quota-leak"]))
def test_a_bug_of_kubernetes_is_found_in_the_release_of_its_file(id_):
    result = track_record.check_bug(id_, Limits())
    assert (result.verdict, result.message) == ("holds", "")
    assert load(id_).get_pinned_count() in (None, result.details["states"])


@pytest.mark.parametrize("id_", FIXED)
def test_a_fixed_bug_is_not_found_in_the_default_release(id_):
    result = explore_scenario(id_, load_in_default_release(id_), Limits())
    assert (result.verdict, result.details["as_expected"]) == ("holds", True)
