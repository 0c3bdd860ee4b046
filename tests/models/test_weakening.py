"""A property or a link that is changed to say less is noticed, also if it still has a proof."""

from copy import copy
from dataclasses import replace

import pytest

from kubeproof.conformance.commands.table import present
from kubeproof.conformance.proofs.link_mutants import check_link_mutants
from kubeproof.conformance.proofs.mutants import check_mutants, check_shipped_mutants
from kubeproof.conformance.proofs.prove import load_hints, prove
from kubeproof.conformance.proofs.work import ProofOptions
from kubeproof.conformance.report.together import format_plain_text
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.models import catalogue
from kubeproof.models import end_to_end as theorem
from kubeproof.models.harmless import HARMLESS, list_harmless
from kubeproof.models.logic import Action, Element, Script, Specification, exists, forall, ite
from kubeproof.models.logic.teeth import Breaker, Change
from kubeproof.models.logic.unbounded import Status
from kubeproof.models.logic.weakening import list_weakenings

COSTLY = {"raft", "membership", "mvcc", "watch", "lease", "backup", "election", "api", "control_plane", "end_to_end"}
"""The specifications whose weakenings take a second or more."""


class Guest(Element):
    """A guest."""


def build_door(*, tries_vip: bool) -> Specification:
    spec = Specification("door", "", (Guest,))
    vip = spec.relation("vip", Guest, rigid=True)
    paid = spec.relation("paid", Guest)
    inside = spec.relation("inside", Guest)
    spec.init("empty", forall(Guest, lambda g: ~paid(g) & ~inside(g)))

    @spec.action
    def pay(do: Action, g: Guest) -> None:
        do.add(paid, g)

    @spec.action
    def enter(do: Action, g: Guest) -> None:
        do.require(paid(g), "has_paid")
        do.add(inside, g)

    @spec.step(source="the house")
    def only_payers_enter(g: Guest, after):
        return (after(inside(g)) & ~inside(g)) >> paid(g)

    mutant = {"breaks": "only_payers_enter", "without": ["enter.has_paid"]}
    spec.never("guest_slips_in", "", script=Script(["enter"], {}, ~exists(Guest, vip)), **mutant)
    if tries_vip:
        spec.never("vip_slips_in", "", script=Script(["enter"], {}, forall(Guest, vip)), **mutant)
    return spec


@pytest.mark.parametrize(("tries_vip", "fate"), [(False, "survives"), (True, "noticed")])
def test_an_exempted_case_survives_until_a_run_has_it(tries_vip, fate):
    results = [*check_mutants({"door": build_door(tries_vip=tries_vip)}, ProofOptions(), Limits())]
    weakened = {result.details["mutant"]: result for result in results if result.details.get("weakening")}
    assert {name: result.details["weakening"] for name, result in weakened.items()} == {
        "weakened only_payers_enter unless vip(g)": fate,
        "weakened only_payers_enter unless not vip(g)": "noticed",
    }
    text = format_plain_text([present(weakened["weakened only_payers_enter unless vip(g)"])])
    assert text.startswith("FOUND " if tries_vip else "MISSED ")
    assert ("noticed by vip_slips_in" if tries_vip else "survives, as no run of never notices it") in text
    assert f"{int(not tries_vip)} of 2 weakened properties survive" in format_plain_text([*map(present, results)])


def find_failing_runs(spec, claim):
    breaker = Breaker({spec.name: spec}, is_strict=True)
    runs = [name for name, mutant in spec.mutants.items() if mutant.breaks == claim and "remov" in name]
    return [name for name in runs if breaker(Change(spec.name, name)).status is not Status.REFUTED]


def test_durability_that_exempts_removals_fails_a_run():
    spec = theorem.end_to_end
    claim = spec.properties["no_acknowledged_write_is_lost"]
    weaker = replace(claim, body=claim.holds() | theorem.deletes(claim.variables[3]))
    assert find_failing_runs(spec, claim.name) == []
    assert find_failing_runs(replace(spec, properties={**spec.properties, claim.name: weaker}), claim.name) == ["removal_is_lost"]


def test_a_history_without_removals_fails_a_run():
    spec = theorem.end_to_end
    action = copy(spec.actions["request_read"])
    action.updates = {symbol: update for symbol, update in action.updates.items() if symbol is not theorem.preceded}

    def is_put(r):
        return exists(theorem.Index, theorem.Request, lambda i, q: theorem.acknowledged(i, r, q) & ~theorem.deletes(q))

    action.set(theorem.preceded, lambda h, r: ite(h == action.parameters[0], is_put(r), theorem.preceded(h, r)))
    weaker = replace(spec, actions={**spec.actions, action.name: action})
    assert "read_misses_removal" in find_failing_runs(weaker, "read_returns_acknowledged_write")
    assert "weakened request_read.preceded unless deletes(q)" in list_weakenings(spec)


@pytest.mark.parametrize("name", catalogue.LINKS)
def test_each_omission_of_a_link_is_noticed(name):
    results = check_link_mutants(catalogue.load_link(name))
    assert [result.subject for result in results if result.verdict != result.details["expected"]] == []


def test_a_property_above_an_omission_is_unknown(monkeypatch):
    spec = catalogue.load("kubelets")
    link = catalogue.load_link("kubelets_on_api")
    monkeypatch.setattr("kubeproof.conformance.proofs.prove.list_link_tasks", lambda _: ())
    monkeypatch.setattr(link, "stored", link.stored[:-1])
    spec.assumed.remove("create.name_is_free")
    try:
        (result,) = prove([spec.name], "one_running_pod_per_identity", ProofOptions(hints=load_hints([spec.name])), Limits())
    finally:
        spec.assumed.insert(0, "create.name_is_free")
    assert result.verdict is Verdict.UNKNOWN
    assert "does not say whether bound is stored" in result.message
    assert "kubelets.create.name_is_free reads the store" in result.message


def list_survivors(spec):
    breaker = Breaker({spec.name: spec}, is_strict=True)
    outcomes = [breaker(Change(spec.name, name)) for name in list_weakenings(spec)]
    return [each.change.mutant for each in outcomes if not (each.noticed_by or each.is_equivalent)]


def test_a_history_that_makes_a_run_impossible_is_noticed():
    """The script ends with a removed node, which a history without removals never has."""
    breaker = Breaker({"cloud": catalogue.load("cloud")}, is_strict=True)
    assert breaker(Change("cloud", "weakened delete_node.removed without x0 = n")).noticed_by == "deletion_by_name"


@pytest.mark.parametrize("name", HARMLESS)
def test_each_harmless_weakening_exists(name):
    assert list_harmless(name).keys() <= list_weakenings(catalogue.load(name)).keys()


@pytest.mark.parametrize(
    "name", [pytest.param(name, marks=pytest.mark.slow if name in COSTLY else pytest.mark.long) for name in catalogue.NAMES]
)
def test_exactly_the_harmless_weakenings_survive(name):
    """Add a run of `never` for a survivor. If it still says its sentence, give the reason in models/harmless.py."""
    assert set(list_survivors(catalogue.load(name))) == set(list_harmless(name))


def test_a_shipped_survivor_without_a_reason_is_not_as_expected(monkeypatch):
    monkeypatch.setattr("kubeproof.conformance.proofs.mutants.changes", lambda _: [])
    monkeypatch.setattr("kubeproof.conformance.proofs.mutants.list_links", lambda _: [])
    reason, (unlisted, *listed) = next(iter(HARMLESS["admission"].items()))
    monkeypatch.setitem(HARMLESS["admission"], reason, listed)
    results = [*check_shipped_mutants(["admission"], ProofOptions(), Limits())]
    assert [result.subject for result in results if result.verdict != result.details["expected"]] == [
        f"admission weakened {unlisted}"
    ]
    assert sum(result.message == f"survives, and is harmless: {reason}" for result in results) == len(listed)
    assert "add a run of `never`" in format_plain_text([*map(present, results)])
