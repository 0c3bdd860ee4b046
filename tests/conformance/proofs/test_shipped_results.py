"""The result of a shipped specification says what it covers and assumes, and then what a user can observe."""

import re
from dataclasses import replace

import pytest

from kubeproof.conformance.commands.prove.proofs import Proofs
from kubeproof.conformance.commands.prove.shipped import split_claim
from kubeproof.conformance.commands.prove.text import FOR_PROOFS
from kubeproof.conformance.proofs.chain import list_hypotheses, list_unmet, name_hypothesis
from kubeproof.conformance.proofs.prove import select_targets
from kubeproof.conformance.report.screen import format_screen
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.details.proof import ProofDetails
from kubeproof.models import catalogue
from kubeproof.models.coverage import INHERITED, INHERITED_SENTENCE, get_coverage
from kubeproof.models.logic import hints
from kubeproof.models.logic.hints import Hints
from kubeproof.models.logic.obligations import names_for, obligation
from kubeproof.models.logic.restatements import OF_EVERY_CACHE, restates_guard
from kubeproof.models.logic.strategy import Strategy
from kubeproof.models.logic.unbounded import Status

every = pytest.mark.parametrize("name", catalogue.NAMES)


def is_restatement(name, claim):
    spec = catalogue.load(name)
    return claim in spec.properties and restates_guard(spec, spec.properties[claim], hints.load(name))


def draw(name, *, only=None, is_verbose=False):
    """Return the screen of a run in which all properties are proven."""
    spec = catalogue.load(name)
    results = []
    for claim in select_targets(spec, only):
        details = ProofDetails(spec=name, sentence=claim.sentence, source=claim.source, strength="true-state")
        details.hypotheses = [*map(name_hypothesis, list_hypotheses(spec, claim))]
        details.restates_guard = is_restatement(name, claim.name)
        details.start = "from any state that satisfies leader_has_led"
        results.append(decide(Account([claim.name])).make_result(f"{name} {claim.name}", "proof", details))
    diagnosis = Proofs(results, [name, only], explain=False).diagnose()
    return "\n".join(format_screen(diagnosis, has_failed=False, is_verbose=is_verbose))


@every
def test_a_result_starts_with_its_objects_and_hides_no_assumption(name):
    spec = catalogue.load(name)
    screen = draw(name)
    assert screen.splitlines()[0].endswith(f"  the proofs of {name} cover {get_coverage(name)}")
    assumed = {each for claim in select_targets(spec, None) for each in list_hypotheses(spec, claim)}
    inherits = {each.name for each in assumed} >= {*INHERITED}
    assert screen.count(INHERITED_SENTENCE) == inherits
    for hypothesis in assumed:
        assert (hypothesis.sentence in screen) == (not inherits or hypothesis.name not in INHERITED), hypothesis.name


@every
def test_a_result_names_no_helper_invariant(name):
    spec = catalogue.load(name)
    helpers = {each.name for each in spec.properties.values() if not each.source and "_" in each.name}
    assert helpers.isdisjoint(re.findall(r"\w+", draw(name)))


@every
def test_a_guarantee_starts_with_a_short_claim(name):
    spec = catalogue.load(name)
    for claim in select_targets(spec, None):
        if not (list_unmet(spec, claim) or is_restatement(name, claim.name) or claim.source.startswith(FOR_PROOFS)):
            assert len(split_claim(ProofDetails(spec=name, sentence=claim.sentence))[0].split()) <= 35, claim.name


def test_the_inherited_assumptions_are_those_of_the_api():
    assert {each.name for each in list_hypotheses(catalogue.load("api"))} == {*INHERITED}


def test_a_guarantee_names_what_only_it_assumes():
    assumptions, guarantees = draw("volume_binding").split("\nguarantees:\n")
    assert re.search(r"some proofs of volume_binding also assume that:\n  fixed_storage  no claim is expanded", assumptions)
    exclusive, satisfied = guarantees.split("claims_are_satisfied")
    assert "also assumes" not in exclusive
    assert "it also assumes fixed_storage" in satisfied


def test_a_restated_guard_is_counted_and_printed_only_on_request():
    assert "one_controller" not in draw("ownership")
    assert "(5 guarantees, 3 restated guards, 5 conditional proofs)" in draw("ownership")
    assert "An object has at most one controller" in draw("ownership", is_verbose=True)
    assert "An object has at most one controller" in draw("ownership", only="one_controller")


@pytest.mark.parametrize(
    ("name", "claim", "expected"),
    [
        ("api", "removal_hits_what_was_read", True),
        ("scheduling", "unsuited_node_stays_unused", True),
        ("load_balancers", "wanted_balancers_stay", True),
        ("api", "view_has_no_gap", False),
        ("volume_binding", "bindings_are_exclusive", False),
    ],
)
def test_the_solver_proves_a_restated_guard_without_other_invariants(name, claim, expected):
    spec = catalogue.load(name)

    def is_basic(hypothesis):
        return not hypothesis.startswith("invariant ") or hypothesis.endswith((f" {claim}", OF_EVERY_CACHE))

    def is_proven(step):
        basic = {label: formula for label, formula in step.hypotheses.items() if is_basic(label)}
        return Strategy(Hints()).first(replace(step, hypotheses=basic), ask_used=False).status is Status.PROVED

    steps = (obligation(spec, each) for each in names_for(spec, spec.properties[claim]))
    assert is_restatement(name, claim) == all(map(is_proven, steps)) == expected


def test_a_promise_of_kubernetes_is_a_guarantee_although_a_guard_keeps_it():
    assert "bound_once" in draw("scheduling").partition("\nguarantees:\n")[2].partition("\n\n")[0]


@pytest.mark.parametrize(
    ("name", "claim", "limit"),
    [
        ("scheduling", "overcommitment_needs_missed_pods", "2^63"),  # A pod with `cpu: 10P` is bound to any node.
        ("scheduling", "only_missed_pods_block", "whole bytes"),  # Ten pods with `memory: 0.1Gi` do not fit into 1Gi.
        ("taint_eviction", "no_eviction_without_cause", "292 years"),  # 18446744074 s are 0.29 s.
        ("job", "job_recovers", "a clock that is ahead"),
    ],
)
def test_a_guarantee_excludes_the_values_with_which_real_components_break_it(name, claim, limit):
    assert limit in draw(name, only=claim)


def test_without_hints_nothing_is_hidden():
    spec = catalogue.load("ownership")
    assert not restates_guard(spec, spec.properties["one_controller"], Hints())
