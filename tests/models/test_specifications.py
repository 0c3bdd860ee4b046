"""The specifications that ship: their mutants fail, and their declarations are right. `verify --shipped` proves them."""

from collections.abc import Iterator

import pytest

from kubeproof.models import catalogue
from kubeproof.models.logic import hints
from kubeproof.models.logic.alternation import cycle
from kubeproof.models.logic.lassos import find_lasso
from kubeproof.models.logic.obligations import FINITENESS, LEMMA, all_names, names_below, obligation
from kubeproof.models.logic.rewriting import symbols_of
from kubeproof.models.logic.satisfiable import violation
from kubeproof.models.logic.specification import Kind, Specification
from kubeproof.models.logic.teeth import Breaker, Change
from kubeproof.models.logic.unbounded import Status
from tests.models.necessity import list_labels, list_unjustified

SPECS = {name: catalogue.load(name) for name in catalogue.NAMES}
every = pytest.mark.parametrize("spec", SPECS.values(), ids=SPECS)
DEEP = {("raft", "etcd_2089"), ("raft", "etcd_8243")}
"""Z3 takes long to find the runs of these mutants, so only the slow tier asks for them."""


@every
def test_theorems_have_planted_bugs(spec: Specification) -> None:
    assert {name for name, each in spec.theorems.items() if each.source} <= {each.breaks for each in spec.mutants.values()}


@every
def test_each_unmet_hypothesis_is_a_mechanism_that_its_properties_need(spec: Specification) -> None:
    """Declare the counterexamples with `needs`; `test_mutant` checks them."""
    assert [hypothesis.name for hypothesis in list_labels(spec)] == []
    assert [(claim, hypothesis.name) for claim, hypothesis in list_unjustified(spec)] == []


@every
def test_only_what_is_declared_leaves_epr(spec: Specification) -> None:
    targets = {name: name.partition(": ")[2].removeprefix(LEMMA) for name in all_names(spec)}
    of_safety = [name for name, target in targets.items() if target not in {*spec.theorems, FINITENESS}]
    assert {targets[name] for name in of_safety if cycle(obligation(spec, name))} == set(spec.outside_epr)


def test_nothing_is_declared_that_no_proof_of_a_promise_needs() -> None:
    """`kubeproof prove` proves what promises rest on: an invariant beside them would never be proven."""
    assert [name for spec in SPECS.values() for name in set(all_names(spec)) - set(below_promises(spec))] == []


def below_promises(spec: Specification) -> Iterator[str]:
    for each in (*spec.properties.values(), *spec.theorems.values()):
        if each.source:
            yield from names_below(spec, each)


@every
def test_promises_say_what_and_where_from(spec: Specification) -> None:
    promised = [each for each in (*spec.properties.values(), *spec.theorems.values()) if each.source]
    assert promised
    assert [each.name for each in promised if not each.sentence.endswith(".")] == []


def claims_of(spec):
    return spec.properties | spec.theorems


@every
def test_hints_are_up_to_date(spec: Specification, monkeypatch: pytest.MonkeyPatch) -> None:
    # A fingerprint is that of the goal alone, and the facts about sums take long to state.
    monkeypatch.setattr("kubeproof.models.logic.obligations.sum_facts", lambda *_: {})
    known = hints.load(spec.name)
    stale = [name for name, (print_, _) in known.proofs.items() if obligation(spec, name).fingerprint() != print_]
    cure = f"run `kubeproof prove {spec.name} --update-hints`"
    assert known.proofs, cure
    assert stale == [], cure


@pytest.mark.parametrize(
    ("spec", "name"),
    [
        pytest.param(name, each, marks=pytest.mark.slow if (name, each) in DEEP else ())
        for name, spec in SPECS.items()
        for each in spec.mutants
    ],
)
def test_mutant(spec: str, name: str) -> None:
    mutant = SPECS[spec].mutants[name]
    finding = Breaker(SPECS, is_strict=True)(Change(spec, name))
    assert not finding.problem, "\n".join([finding.problem, *finding.picture])
    only_the_proof_fails = mutant.breaks in SPECS[spec].theorems and mutant.script is None
    assert (finding.status, finding.breaks) == (Status.UNKNOWN if only_the_proof_fails else Status.REFUTED, mutant.breaks)
    assert finding.picture


@pytest.mark.parametrize(
    ("spec", "name"),
    [
        (name, each.name)
        for name, spec in SPECS.items()
        for each in spec.mutants.values()
        if each.script and each.without and not (each.actions or each.axioms or each.forbidden)
    ],
)
def test_only_missing_guards_make_the_run_possible(spec: str, name: str) -> None:
    mutant = SPECS[spec].mutants[name]
    assert mutant.script is not None
    if mutant.breaks in SPECS[spec].theorems:
        assert find_lasso(SPECS[spec], SPECS[spec].theorems[mutant.breaks], mutant.script, 60) is None
    else:
        assert violation(SPECS[spec], mutant.script, SPECS[spec].properties[mutant.breaks], 60) is None


@every
def test_every_sentence_has_a_run_that_must_be_impossible(spec: Specification) -> None:
    """Declare one with `never`; `test_mutant` checks it."""
    covered = {mutant.breaks for mutant in spec.mutants.values() if mutant.forbidden}
    assert [name for name, each in spec.properties.items() if each.source and name not in covered] == []


@every
def test_says_whether_it_describes_a_release(spec: Specification) -> None:
    assert spec.release is not None
    sentences = (*spec.release.differs, *spec.release.unmet, *spec.release.caveats)
    assert [each for each in sentences if not each.endswith(".")] == []


@every
def test_mutants_break_promises(spec: Specification) -> None:
    broken = {mutant.breaks for mutant in spec.mutants.values()}
    assert {each for each in broken if not claims_of(spec)[each].source} == set()
    assert {spec.properties[each].kind for each in broken - spec.theorems.keys()} <= set(Kind)


@pytest.mark.parametrize("spec", ["mvcc", "watch", "lease"])
def test_guards_do_not_look_at_history(spec: str) -> None:
    """An implementation has to meet them."""
    guards = [action.guard() for action in SPECS[spec].actions.values()]
    assert [symbol.name for guard in guards for symbol in symbols_of(guard) if symbol.ghost] == []
