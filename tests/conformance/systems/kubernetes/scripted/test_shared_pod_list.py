"""The reference loses a PVC under its pod only as the release does: if a user's requests race with a shared LIST of pods."""

import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios.explore import explore


@pytest.mark.parametrize(
    ("settings", "is_lost"),
    [(["release=1.34"], True), (["release=1.37"], True), (["races=false", "delays=true"], False)],
    ids=str,
)
def test_the_hazard_needs_a_shared_list_and_a_race(settings, is_lost, tmp_path, monkeypatch):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    result = explore("scripted-shared-pod-list", settings, Limits())
    [hazard] = result.details.observable
    assert (result.verdict, hazard.id, bool(hazard.steps)) == ("holds", "claims_in_use_stay", is_lost)


@pytest.mark.parametrize(
    ("setting", "untaken"), [("errors=false", {"time_out", "reject_release"}), ("errors=true", {"time_out"})]
)
def test_the_mapping_follows_leaders_and_their_failed_updates(setting, untaken, tmp_path, monkeypatch):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    result = explore("scripted-shared-pod-list", [setting], Limits())
    actions = result.details.refines["claim_protection"].actions
    assert (result.verdict, {action for action, steps in actions.items() if not steps}) == ("holds", untaken)


def test_the_cache_of_a_new_leader_counts_only_once_it_is_filled(tmp_path, monkeypatch):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    assert explore("scripted-shared-pod-list", ["delays=true", "faults=2"], Limits()).verdict == "holds"
