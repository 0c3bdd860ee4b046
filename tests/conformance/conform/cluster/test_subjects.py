"""Each plan and each component of a whole cluster is checked or has an excuse of its own, and a key names its plan."""

import pytest

from kubeproof.conformance.conform.cluster.campaign import Agenda
from kubeproof.conformance.conform.cluster.comparison.differences import combine_mismatches
from kubeproof.conformance.conform.cluster.keys import keep_key, tie_to_plan
from kubeproof.conformance.conform.cluster.plans import load_cases
from kubeproof.conformance.conform.cluster.player import Played
from kubeproof.conformance.conform.cluster.subjects import account_for_components, account_for_plans
from kubeproof.conformance.operators.harness.record import Key
from kubeproof.conformance.operators.properties import STEPS_ACCEPTED
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.features import Feature, Support
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.settings.acceptance import accept_keys, make_key
from kubeproof.conformance.systems.kubernetes.rules.rule import Mismatch, list_mismatches

RULE = "taints_are_tolerated"
CORDON, TAINTS = load_cases(["cordon", "taints"])
WRONG = tie_to_plan(Finding(RULE, "it differs"), TAINTS.name)


def make_played(case, *findings, is_complete=True):
    return Played(case, Account([RULE, *[STEPS_ACCEPTED] * is_complete], [*findings]), [], [], [], "", None)


def list_unchecked(account):
    return [subject.name for subject in decide(account).unmet]


def make_agenda(*, is_default=True):
    return Agenda([CORDON, TAINTS], 0, 0, (), {}, 1, 1, shrinks=False, is_default=is_default)


@pytest.mark.parametrize(("is_complete", "unchecked"), [(True, []), (False, ["taints"])])
def test_a_plan_that_ends_at_an_accepted_difference_is_not_checked(is_complete, unchecked):
    with accept_keys([make_key(WRONG)]):
        account = account_for_plans(make_agenda(), [make_played(CORDON), make_played(TAINTS, WRONG, is_complete=is_complete)], {})
    assert list_unchecked(account) == unchecked


@pytest.mark.parametrize(("is_default", "unchecked"), [(True, []), (False, ["taints"])])
def test_what_is_absent_excuses_no_named_plan(is_default, unchecked):
    account = account_for_plans(make_agenda(is_default=is_default), [make_played(CORDON)], {"taints": "kube-scheduler"})
    assert list_unchecked(account) == unchecked


def test_what_is_absent_excuses_no_plan_that_has_begun():
    played = [make_played(CORDON), make_played(TAINTS, WRONG, is_complete=False)]
    with accept_keys([make_key(WRONG)]):
        assert list_unchecked(account_for_plans(make_agenda(), played, {"taints": "patch Node"})) == ["taints"]


def test_a_key_is_tested_only_by_its_own_plan():
    keys = [make_key(tie_to_plan(WRONG, name)) for name in ("cordon", "taints")]
    with accept_keys(keys) as acceptance:
        account_for_plans(make_agenda(), [make_played(CORDON)], {"taints": "kube-scheduler"})
    assert acceptance.tested == {keys[0]}


def test_a_silent_component_is_absent_only_if_the_user_declares_it():
    rows = [Feature("works", Support.CONFORMS), Feature("unserved", Support.ABSENT), Feature("dead", Support.ABSENT)]
    assert list_unchecked(account_for_components(rows, ["dead"], [], {})) == ["dead"]
    for declared, unchecked in ((), ["dead"]), (["other"], ["dead"]), (["dead"], []):
        with accept_keys((), declared):
            assert list_unchecked(account_for_components(rows, ["dead"], [], {})) == unchecked


def test_the_comparison_of_an_object_goes_on_if_its_first_difference_may_be_accepted():
    mismatches = [Mismatch("a", "b", code="label"), Mismatch("a", "b", code="image")]
    assert (combine_mismatches([]), list_mismatches(combine_mismatches(mismatches))) == (True, mismatches[:1])
    with accept_keys(()):
        assert list_mismatches(combine_mismatches(mismatches)) == mismatches


def test_a_key_names_the_object_and_the_rest_of_its_plan_and_outlasts_shrinking():
    def tie(name, rest):
        return tie_to_plan(Finding(RULE, "it differs", objects=(Key("nodes", "", name),), step=rest), TAINTS.name)

    original = tie("kubeproof-0a1b2c-3-node-1", 2)
    again = tie("kubeproof-ffffff-12-node-1", 2)
    earlier = tie("kubeproof-0a1b2c-4-node-1", 1)
    other = tie("kubeproof-0a1b2c-3-node-2", 2)
    key = f"{RULE}: nodes of node-1 before rest 2 in the plan taints"
    assert [make_key(finding) == key for finding in (original, again, earlier, other)] == [True, True, False, False]
    assert [make_key(keep_key(finding, original)) == key for finding in (earlier, other)] == [True, False]
