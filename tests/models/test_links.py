"""The rule for links on a small example, and the links and hypotheses that ship."""

from __future__ import annotations

import re
from dataclasses import replace
from pathlib import Path

import pytest

from kubeproof.conformance.proofs import chain
from kubeproof.conformance.proofs.prove import prove
from kubeproof.conformance.proofs.work import ProofOptions
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import Verdict
from kubeproof.models import catalogue
from kubeproof.models.logic import FALSE, Action, Element, Formula, Hypothesis, LanguageError, Specification, forall, iff
from kubeproof.models.logic.links import Joint, Link
from kubeproof.models.logic.prover import Prover, Task
from kubeproof.models.logic.teeth import Breaker, Change
from kubeproof.models.logic.unbounded import Status
from tests.commands import run

ROOT = Path(__file__).parents[2]


class Number(Element):
    """A number of a dispenser."""


class Ticket(Element):
    """A ticket."""


class Desk(Element):
    """A desk with a dispenser."""


def build_link(mistake: str = "") -> Link:
    """Each desk sells a ticket only once, because its dispenser issues a number only once."""
    lower = Specification("dispenser", "", (Number,))
    issued = lower.relation("issued", Number)
    even = lower.relation("even", Number, rigid=True)
    lower.init("none", forall(Number, lambda n: iff(issued(n), even(n) if mistake == "start" else FALSE)))

    @lower.action
    def issue(do: Action, n: Number) -> None:
        if mistake != "guard":
            do.require(~issued(n), "new")
        do.add(issued, n)

    @lower.action
    def restart(do: Action, n: Number) -> None:
        if mistake == "lower step":
            do.remove(issued, n)

    upper = Specification("shop", "", (Desk, Ticket))
    sold = upper.relation("sold", Desk, Ticket)
    cheap = upper.relation("cheap", Ticket, rigid=True)
    upper.init("none", forall(Desk, Ticket, lambda d, t: ~sold(d, t)))
    if mistake == "axiom":
        upper.axiom("all_cheap", forall(Ticket, cheap), "")

    @upper.action
    def sell(do: Action, d: Desk, t: Ticket) -> None:
        do.require(forall(Desk, lambda e: ~sold(e, t)) if mistake == "instances" else ~sold(d, t), "once")
        do.add(sold, d, t)

    @upper.action
    def donate(do: Action, d: Desk, t: Ticket) -> None:
        if mistake == "upper step":
            do.add(sold, d, t)

    shared = {issued: sold} if mistake == "shared state" else {even: cheap}
    link = Link(lower, upper, "", universes=({},), sorts={Number: Ticket}, shared=shared, each=Desk)

    @link.step
    def serve(do: Joint, d: Desk, n: Ticket) -> None:
        do.below(issue)
        do.above(sell, t=d if mistake == "sort" else n, proves=("twice" if mistake == "name" else "once",))
        if mistake == "case":
            do.when(cheap(n))
        if mistake == "witness":
            do.when(cheap(n), n)
        if mistake == "update":
            do.remove(sold, d, n)

    def bypass(do: Joint, d: Desk, t: Ticket) -> None:
        do.above(sell, d=d, t=t)

    if mistake == "partly proven":
        link.step(bypass)

    @link.product.invariant
    def same(d: Desk, t: Ticket) -> Formula:
        return iff(sold(d, t), link.below.issued(d, t))

    link.close(below=())
    return link


@pytest.mark.parametrize(
    ("mistake", "refuted"),
    [
        ("", []),
        ("guard", ["serve: (lemma) serve.once"]),
        ("instances", ["serve: (lemma) serve.once"]),
        ("start", ["(initially): same"]),
        ("lower step", ["dispenser_restart: same"]),
        ("upper step", ["donate: same"]),
        ("axiom", ["(follows): all_cheap"]),
        ("case", ["(follows): issue_has_a_case"]),
    ],
)
def test_each_mistake_fails_its_obligation(mistake: str, refuted: list[str]) -> None:
    link = build_link(mistake)
    prover = Prover({link.name: link.product})
    found = {name: prover(Task(link.name, name)).status for name in link.list_obligations()}
    assert found == dict.fromkeys(found, Status.PROVED) | dict.fromkeys(refuted, Status.REFUTED)


@pytest.mark.parametrize(
    ("mistake", "message"),
    [
        ("shared state", "only rigid symbols"),
        ("sort", "expected sort ticket"),
        ("name", "has no guard sell.twice"),
        ("partly proven", "bypass assumes sell.once"),
        ("witness", "is no witness"),
        ("update", "only the history variables"),
    ],
)
def test_unsound_declarations_are_rejected(mistake: str, message: str) -> None:
    with pytest.raises(LanguageError, match=message):
        build_link(mistake)


def test_no_assumption_is_prose() -> None:
    """A hypothesis has one name, and cites other specifications only in `like`, which the graph draws."""
    specs = {name: catalogue.load(name) for name in (*catalogue.NAMES, *catalogue.LINKS)}
    claims = {f"{name}.{key}": claim for name, spec in specs.items() for key, claim in (spec.properties | spec.theorems).items()}
    assumed = {each for claim in claims.values() for each in claim.assumes}
    assumed |= {each for spec in specs.values() for each in spec.hypotheses}
    assert [each for each in assumed if not isinstance(each, Hypothesis)] == []
    assert len({each.name for each in assumed}) == len(assumed)
    assert [each for each in assumed if re.search(rf"\b({'|'.join(specs)})\.\w", each.sentence)] == []
    assert {name for each in assumed for name in each.like} <= claims.keys()
    guards = {
        f"{name}.{each.name}.{guard}" for name, spec in specs.items() for each in spec.actions.values() for guard in each.guards
    }
    assert {guard for each in assumed for guard in each.guards} <= guards


def test_every_link_is_listed_and_has_a_mutant_below() -> None:
    assert {path.stem for path in (ROOT / "models/links").glob("*_on_*.py")} == set(catalogue.LINKS)
    for name in catalogue.LINKS:
        link = catalogue.load_link(name)
        assert link in chain.list_links(link.upper)
        assert link.list_proven_guards()
        assert link.product.mutants
        for mutant in link.product.mutants.values():
            assert mutant.script is not None
            assert link.upper.properties[mutant.breaks].source
            assert [guard.partition(".")[2].startswith(link.lower.name) for guard in mutant.without] == [True]


@pytest.mark.long
@pytest.mark.parametrize("name", catalogue.LINKS)
def test_a_mutant_below_breaks_a_property_above(name: str) -> None:
    product = catalogue.load(name)
    for mutant in product.mutants.values():
        finding = Breaker({name: product})(Change(name, mutant.name))
        assert (finding.status, finding.breaks, finding.problem) == (Status.REFUTED, mutant.breaks, "")


def test_the_theorem_has_the_obligations_and_hypotheses_of_all_layers() -> None:
    theorem = catalogue.load(catalogue.THEOREM)
    tasks = {task for link in chain.list_links(theorem) for task in chain.list_link_tasks(link)}
    assert {Task("raft", "become_leader: leader_completeness"), Task("mvcc", "restart: current_is_applied")} <= tasks
    assert Task("api_on_end_to_end", "update: (lemma) update.resource_version") in tasks
    hypotheses = chain.list_hypotheses(theorem)
    assert not any(each.unmet or each.like for each in hypotheses)
    assert set(hypotheses) < set(chain.list_hypotheses(catalogue.load("election")))
    section = (ROOT / "docs/proofs.md").read_text().partition("## Its hypotheses")[2].partition("##")[0]
    assert re.findall(r"^\| `(\w+)`", section, re.MULTILINE) == [each.name for each in hypotheses]


def test_the_manual_claims_exactly_the_theorem() -> None:
    assert catalogue.load(catalogue.THEOREM).sentence in (ROOT / "docs/proofs.md").read_text()


def test_a_custom_specification_does_not_inherit_links_by_its_name() -> None:
    assert chain.list_links(replace(catalogue.load(catalogue.THEOREM))) == []


@pytest.mark.long
def test_a_property_does_not_hold_above_a_broken_layer(monkeypatch: pytest.MonkeyPatch) -> None:
    actions = catalogue.load("mvcc").actions
    monkeypatch.setitem(actions, "compact_index", actions["compact_index"].without_guard("newest"))
    (result,) = prove(["watch"], "reliable", ProofOptions(), Limits())
    assert result.verdict is Verdict.VIOLATED
    assert result.message == "not proven: compact_index: kept_is_recorded, in mvcc"


@pytest.mark.long
def test_a_result_lists_its_hypotheses_and_the_report_draws_them(tmp_path: Path) -> None:
    done = run(["prove", "kubelets", "--jobs", "1", "--report", str(tmp_path / "proof.html")])
    assert "hypotheses: atomic_writes, no_forced_deletion" in done.stdout
    assert "+-- hypothesis no_forced_deletion (unmet as released)" in (tmp_path / "proof.html").read_text()


@pytest.mark.long
def test_the_theorem_is_not_printed_without_its_proof() -> None:
    done = run(["prove", "end_to_end", "--jobs", "1", "--time-limit", "0.001"])
    assert done.returncode == 2
    assert "Theorem" not in done.stdout
