"""A proof has exactly its hypotheses: each way to use another one, or an unreachable fact, is planted and must fail."""

from dataclasses import replace

import pytest

from kubeproof.models.logic.hypotheses import Version
from kubeproof.models.logic.lassos import find_lasso
from kubeproof.models.logic.links import Link
from kubeproof.models.logic.obligations import all_names, names_below
from kubeproof.models.logic.prover import Prover, Task
from kubeproof.models.logic.teeth import Breaker, Change
from kubeproof.models.logic.unbounded import Status
from kubeproof.spec import ENABLED, FALSE, TRUE, Hypothesis, LanguageError, Liveness, Script, Specification, exists, forall, those
from tests.models.necessity import list_labels, list_unjustified
from tests.models.writers import FENCING, MEMORY, PROMPT, Client, build


def list_failures(spec, names=None):
    prover = Prover({spec.name: spec})
    return [name for name in names or all_names(spec) if prover(Task(spec.name, name)).status is not Status.PROVED]


def is_exclusive(spec):
    writes, *_ = spec.symbols
    return forall(Client, lambda c, d: (writes(c) & writes(d)) >> (c == d))


@pytest.mark.parametrize(
    ("assumes", "failures"),
    [
        ({}, []),
        ({"one_writer": [MEMORY]}, ["start: one_writer"]),
        ({"one_writer": [FENCING]}, ["resume: one_writer"]),
        ({"all_stop": []}, ["exists: all_stop"]),
    ],
)
def test_a_proof_fails_without_any_of_its_hypotheses(assumes, failures):
    assert list_failures(build(**assumes)) == failures


def test_a_conditional_invariant_or_lemma_serves_only_what_inherits_its_hypotheses():
    spec = build()
    writes, _ = spec.symbols

    @spec.lemma(spec.actions["start"], using=[], assumes=[FENCING])
    def nobody_writes():
        return ~exists(Client, writes)

    @spec.step()
    def unconditional(after):
        return after(is_exclusive(spec))

    @spec.corollary(using=["one_writer"])
    def heir():
        return is_exclusive(spec)

    assert list_failures(spec) == [f"{action}: unconditional" for action in spec.actions]
    assert spec.list_hypotheses(spec.properties["heir"]) == (FENCING, MEMORY)
    assert "resume: writers_are_known" in names_below(spec, spec.properties["heir"])


@pytest.mark.parametrize("unmet", [False, True])
def test_an_axiom_is_either_switched_off_or_listed(unmet):
    spec = build(one_writer=[])
    single = Hypothesis("single", "there is one client", unmet=unmet)
    spec.axiom("single", forall(Client, lambda c, d: c == d), "", under=single)
    assert bool(list_failures(spec)) == unmet
    assert (single in spec.list_hypotheses(spec.properties["one_writer"])) != unmet


def test_finiteness_is_proven_with_every_fault():
    spec = build()
    _, known = spec.symbols

    @spec.action
    def flood(do):
        do.violate(PROMPT)
        do.set(known, lambda _: TRUE)

    assert list_failures(spec) == ["flood uses no other client: (finiteness)"]


def test_variants_are_cached_and_drop_what_they_do_not_support():
    spec = build()
    assert spec.without(FENCING) is spec.without(FENCING)
    assert [*spec.without(FENCING).actions] == [*spec.actions]
    assert [*spec.under([MEMORY]).actions] == ["start", "stop"]
    assert not spec.under([MEMORY]).actions["start"].guards
    assert [*spec.under([MEMORY]).properties] == ["writers_are_known"]


def test_a_theorem_has_only_the_lemmas_of_its_hypotheses_and_of_its_start():
    spec = build()
    live = Liveness(spec)

    def claim(name, *assumes):
        live.settles(name, "", is_exclusive(spec), rank=[], helpful={}, assumes=assumes)

    claim("fenced", FENCING, MEMORY)
    claim("unfenced", PROMPT)
    live.start_anywhere()
    claim("anywhere", FENCING, MEMORY)
    assert list_failures(spec) == ["exists: unfenced", "exists: anywhere"]


def test_the_invariants_of_an_arbitrary_start_are_inductive_by_themselves():
    spec = build()
    writes, known = spec.symbols
    lost = spec.relation("lost")
    spec.init("not_lost", ~lost())

    @spec.action
    def lose(do, c: Client):
        do.require(writes(c) & ~known(c), "unknown")
        do.add(lost)

    @spec.invariant
    def never_lost():
        return ~lost()

    spec.size("writers", Client, writes)
    live = Liveness(spec)
    live.start_anywhere("never_lost")
    live.settles("kept", "", ~lost(), rank=[], helpful={})
    assert {"anywhere lose keeps never_lost: kept", "anywhere writers counts a finite set: kept"} <= {*list_failures(spec)}


def test_a_step_that_a_lemma_relies_on_is_owed_although_a_hypothesis_blocks_it():
    spec = build()
    _, known = spec.symbols
    spec.finite(Client)
    live = Liveness(spec)
    live.fair("start", each="c")
    goal = forall(Client, known)
    live.settles("all_start", "", goal, rank=[those(Client, lambda c: ~known(c))], helpful={"start": lambda c: ~known(c)})
    corollary = live.settles("corollary", "", goal, rank=[], helpful={}, assumes=[FENCING])
    assert list_failures(spec) == []
    assert find_lasso(spec, corollary, Script(["start"], {}), 60) is None


def test_an_excluded_fault_cannot_help():
    live = Liveness(build())
    live.fair("resume")
    with pytest.raises(LanguageError, match="excludes it"):
        live.settles("wrong", "", FALSE, rank=[], helpful={"resume": ENABLED}, assumes=[MEMORY])


@pytest.mark.parametrize("below", [[], ["one_writer"]])
def test_a_link_has_a_guard_of_the_lower_layer_only_if_it_passes_the_hypothesis_on(below):
    lower = build()
    upper = Specification("upper", "", (Client,))
    link = Link(lower, upper, "", universes=({},))

    @link.product.invariant
    def alone(c: Client, d: Client):
        return (link.below.writes(c) & link.below.writes(d)) >> (c == d)

    link.close(below=below)
    assert list_failures(link.product, link.list_obligations()) == (
        [] if below else ["writers_start: alone", "writers_resume: alone"]
    )
    assert link.list_used_hypotheses() == ([FENCING, MEMORY] if below else [])


def test_a_counterexample_meets_the_other_hypotheses():
    spec = build()
    spec.needs(MEMORY, "", breaks="one_writer", script=Script(["start", "start"], {}), name="breaks_a_guard")
    spec.needs(FENCING, "", breaks="one_writer", script=Script(["start", "stop", "start", "resume"], {}), name="has_a_fault")
    breaker = Breaker({spec.name: spec})
    missed = [name for name in spec.mutants if breaker(Change(spec.name, name)).status is not Status.REFUTED]
    assert missed == ["breaks_a_guard", "has_a_fault"]


def test_labels_and_missing_counterexamples_are_listed():
    label = Hypothesis("label", "", unmet=True)
    spec = replace(build(one_writer=[FENCING, label]), mutants={})
    spec.mutant("unfenced", "", breaks="one_writer", without=["start.alone"], script=Script(["start", "start"], {}))
    assert list_labels(spec) == [label]
    assert list_unjustified(spec) == [("one_writer", label), ("all_stop", PROMPT)]


def test_a_backport_fixes_only_its_series():
    hypothesis = Hypothesis("fixed", "", unmet=True, fixed_in=("etcd 3.4.31", "etcd 3.5.13"))
    versions = ["3.3.40", "3.4.30", "3.4.31", "3.5.12", "3.5.13", "3.6", "1.37"]
    assert [each for each in versions if hypothesis.is_fixed_in(Version.parse(each))] == ["3.4.31", "3.5.13", "3.6"]
