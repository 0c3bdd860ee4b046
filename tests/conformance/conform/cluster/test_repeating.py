"""A difference that slowness may cause counts only if a second run has it."""

from kubeproof.conformance.conform.cluster.player import Played
from kubeproof.conformance.conform.cluster.repeating import repeat_plan
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.impl.release import DEFAULT_RELEASE


def play_with(*properties):
    return Played(None, Account(findings=[Finding(name, "it differs") for name in properties]), [], [], [], "", None)


def test_a_single_sighting_does_not_count_beside_a_repeated_one():
    later = [play_with("always", "third"), play_with("always", "second")]
    best, others = repeat_plan(play_with("always", "first"), later.pop, set(), DEFAULT_RELEASE)
    assert [finding.property for finding in best.account.findings] == ["always"]
    assert [sighting.finding.property for sighting in others] == ["first", "second", "third"]
