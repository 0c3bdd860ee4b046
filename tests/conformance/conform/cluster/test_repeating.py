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


def test_a_difference_recurs_on_another_object_unless_that_one_is_accepted():
    def play_on(name):
        played = play_with("wrong")
        played.account.findings = [finding._replace(variant=f"of {name}") for finding in played.account.findings]
        return played

    def list_counted(accepted, *names):
        runs = map(play_on, names)
        best, _ = repeat_plan(next(runs), runs.__next__, {*accepted}, DEFAULT_RELEASE)
        return [*best.differences]

    assert list_counted([], "a", "b", "c") == ["wrong: of c"]
    assert list_counted(["wrong: of a"], "b", "c", "a") == ["wrong: of c"]
    assert list_counted(["wrong: of a"], "b", "a", "a") == ["wrong: of a"]
