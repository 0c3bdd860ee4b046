"""Runs that break a sentence in plain words: they find weak guards and weak formulas, and are not impossible by a typo."""

import pytest

from kubeproof.conformance.proofs.describe import compare_with_release
from kubeproof.conformance.proofs.mutants import _build_result
from kubeproof.models.logic import LanguageError, Release, exists
from kubeproof.models.logic.specification import Script
from kubeproof.models.logic.teeth import Breaker, Change
from tests.models.lock import Member, build

TWO_TAKE = Script([("take", {"m": 0}), ("take", {"m": 1})], {})


def check(spec, **how):
    spec.never("run", "Two members hold the lock.", **{"breaks": "one_holder", "without": ["take.is_free"], **how})
    change = Change("lock", "run")
    return _build_result(spec, change, Breaker({"lock": spec})(change), "")


def test_the_refused_step_is_named():
    found = check(build(), script=TWO_TAKE)
    assert (found.verdict, found.message) == ("violated", "")
    assert found.details["picture"][-1] == "lock refuses step 2, take, by is_free"


def test_a_step_that_is_possible_with_other_arguments_is_not_blamed():
    spec = build()
    script = Script(["take", ("give_back", {"m": 0}), "take", "take"], {"turn": 3})
    found = check(spec, script=script, without=["give_back.holds", "take.is_free"])
    assert found.details["picture"][-1] == "lock refuses step 4, take, by is_free"


def test_harmless_steps_cannot_have_a_harmful_outcome():
    spec = build()
    holds = next(symbol for symbol in spec.symbols if symbol.name == "holds")
    both = exists(Member, lambda m, n: holds(m) & holds(n) & (m != n))
    found = check(spec, script=Script(["take", "give_back", "take"], {}, ends=both), without=[], forgets=["give_back.holds"])
    assert found.verdict == "violated"
    assert found.details["picture"][-1] == "lock allows all steps, but they do not have this outcome"


def test_a_weak_guard_is_found():
    spec = build()
    spec.actions["take"] = spec.actions["take"].without_update("free")
    found = check(spec, script=TWO_TAKE)
    assert (found.verdict, found.message) == ("unknown", "lock allows this run, which breaks the sentence of one_holder")


def test_a_weak_formula_is_found():
    spec = build()

    @spec.invariant(source="a test")
    def weak(m: Member):
        """At most one member holds the lock."""
        return m == m

    found = check(spec, script=TWO_TAKE, breaks="weak")
    assert (found.verdict, found.message) == ("holds", "the formula of weak accepts this run, which breaks its sentence")


def test_a_script_that_is_impossible_for_another_reason_is_found():
    found = check(build(), script=Script(["give_back", *TWO_TAKE.steps], {}))
    assert (found.verdict, found.message) == ("holds", "the mutant has no such run either: correct the script")


def test_a_step_that_the_specification_lacks_proves_nothing():
    def steal(do, m: Member):
        pass

    with pytest.raises(LanguageError, match="lock has no action steal"):
        check(build(), script=Script(["take", "steal"], {}), actions=[steal])


def test_a_release_is_compared():
    assert list(compare_with_release(Release("etcd", unmet=("Clocks drift.",)))) == [
        (
            "The model follows the released etcd. But the proofs make assumptions that etcd does not always meet:",
            ("Clocks drift.",),
        ),
    ]
    assert list(compare_with_release(Release("etcd", differs=("It fences.",)))) == [
        ("The model differs from the released etcd:", ("It fences.",))
    ]
