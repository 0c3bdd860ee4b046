"""The rule for links on a small example, and the links and hypotheses that ship."""

import re
from dataclasses import replace
from pathlib import Path

import pytest

from kubeproof.conformance.proofs import chain
from kubeproof.conformance.proofs.describe import list_ghost_guards
from kubeproof.conformance.proofs.prove import _list_tasks, prove
from kubeproof.conformance.proofs.work import ProofOptions
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.models import catalogue
from kubeproof.models.hypotheses import ATOMIC_WRITES
from kubeproof.models.links.objects import Objects, ObjectsOnApi
from kubeproof.models.logic import (
    FALSE,
    Action,
    Element,
    Formula,
    Hypothesis,
    LanguageError,
    Script,
    Specification,
    forall,
    iff,
    satisfiable,
)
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


def list_unproven(link: Link) -> dict[str, Status]:
    prover = Prover({link.name: link.product})
    found = {name: prover(Task(link.name, name)).status for name in link.list_obligations()}
    return {name: status for name, status in found.items() if status is not Status.PROVED}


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
        ("case", ["(follows): issue_is_not_blocked"]),
    ],
)
def test_each_mistake_fails_its_obligation(mistake: str, refuted: list[str]) -> None:
    assert list_unproven(build_link(mistake)) == dict.fromkeys(refuted, Status.REFUTED)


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


def build_register_link(*mistakes: str) -> Link:
    """A shop remembers the ticket that it has stored in a register, which also draws a new receipt for each."""
    lower = Specification("register", "", (Ticket, Number))
    content = lower.function("content", to=Ticket)
    drawn = lower.relation("drawn", Number)
    lower.init("none", forall(Number, lambda n: ~drawn(n)))

    @lower.action
    def store(do: Action, t: Ticket, n: Number) -> None:
        if "repeats receipts" not in mistakes:
            do.require(~drawn(n), "new")
        do.add(drawn, n)
        do.set(content, lambda: content() if "loses updates" in mistakes else t)

    @lower.action
    def report(do: Action, t: Ticket) -> None:
        do.require(content() == t, "content")

    upper = Specification("shop", "", (Ticket, Number))
    valid = upper.relation("valid", Ticket, rigid=True)
    receipt_for = upper.function("receipt_for", Number, to=Ticket, rigid=True)
    last = upper.function("last", to=Ticket)
    has_sold = upper.relation("has_sold")
    upper.init("none", ~has_sold())
    if "axiom" in mistakes:
        upper.axiom("valid_receipts", forall(Number, lambda n: valid(receipt_for(n))), "")

    @upper.action
    def sell(do: Action, t: Ticket) -> None:
        do.require(valid(t), "valid")
        do.add(has_sold)
        do.set(last, lambda: t)

    @upper.action
    def audit(do: Action, t: Ticket) -> None:
        do.require(has_sold() >> (t == last()), "is_last")

    upper.assume_guards("audit.is_last")
    upper.sometimes("sale", "", Script(("sell", "audit"), {}), has_sold())
    link = Link(lower, upper, "", universes=({},), inputs={store: ("t",)}, prophecy=Number)
    register = link.below
    copy = link.product.function("copy", to=Ticket)
    if "start" in mistakes:
        link.product.init("valid", valid(register.content()))

    @link.step
    def record(do: Joint, t: Ticket, n: Number) -> None:
        do.below(store)
        do.above(sell)
        do.predict(n, {receipt_for: last() if "circular" in mistakes else t})
        do.set(copy, lambda: register.content())
        conditions = {
            "reads state": t != register.content(),
            "reads a copy": t != copy(),
            "restricts output": receipt_for(n) == t,
            "never calls": FALSE,
        }
        for mistake in conditions.keys() & mistakes:
            do.require(conditions[mistake], "wrong")

    @link.step
    def check(do: Joint, t: Ticket) -> None:
        do.below(report)
        leaves = ("is_last",) if "leaves" in mistakes else ()
        do.above(audit, proves=() if {"assumes", "leaves"} & {*mistakes} else ("is_last",), leaves=leaves)
        if "restricts no input" in mistakes:
            do.require(valid(t), "wrong")

    @link.product.invariant
    def same_receipts(n: Number) -> Formula:
        return link.predicted(n) >> register.drawn(n)

    def same_ticket() -> Formula:
        return has_sold() >> (last() == register.content())

    if "no invariant" not in mistakes:
        link.product.invariant(same_ticket)
    link.close(below=(), omits=(report,) if "omits" in mistakes else ())
    link.run_witnesses(lambda _: ["record", "check"], {})
    return link


@pytest.mark.parametrize(
    ("mistakes", "refuted"),
    [
        ([], []),
        (["loses updates"], ["record: same_ticket"]),
        (["loses updates", "assumes", "no invariant"], ["(follows): report_is_not_blocked"]),
        (["reads state"], ["(follows): store_is_not_blocked"]),
        (["reads a copy"], ["(follows): store_is_not_blocked"]),
        (["restricts output"], ["(follows): store_is_not_blocked"]),
        (["restricts no input"], ["(follows): report_is_not_blocked"]),
        (["repeats receipts"], ["(follows): store_is_not_blocked"]),
    ],
)
def test_a_link_restricts_only_inputs(mistakes, refuted):
    assert list_unproven(build_register_link(*mistakes)) == dict.fromkeys(refuted, Status.REFUTED)


@pytest.mark.parametrize(
    ("mistake", "message"),
    [
        ("axiom", "without axioms"),
        ("circular", "may depend only on register"),
        ("omits", "report, which is no input"),
        ("start", "could exclude initial states"),
    ],
)
def test_other_ways_to_exclude_lower_runs_are_rejected(mistake, message):
    with pytest.raises(LanguageError, match=message):
        build_register_link(mistake)


def test_a_link_lists_what_it_takes_on_trust():
    assert list(build_register_link().input_conditions) == ["record.valid"]
    assert build_register_link().list_unproven_guards() == []
    assert build_register_link("leaves").list_unproven_guards() == []
    assert build_register_link("assumes").list_unproven_guards() == ["audit.is_last"]


@pytest.mark.parametrize(("mistakes", "exists"), [([], True), (["never calls"], False)])
def test_the_upper_witnesses_notice_inputs_that_never_come(mistakes, exists):
    link = build_register_link(*mistakes)
    witness = link.product.witnesses["sale"]
    assert list_unproven(link) == {}
    assert (satisfiable.run(link.product, witness.script, witness.reaches, 60) is not None) == exists


def test_every_shipped_link_names_its_inputs_and_runs_the_upper_witnesses():
    for link in map(catalogue.load_link, catalogue.LINKS):
        assert link.inputs is not None
        omitted = {name for name, action in link.upper.actions.items() if action in link.omitted}
        for name, witness in link.upper.witnesses.items():
            is_possible = not witness.theorem and omitted.isdisjoint(action for action, _ in witness.script.calls())
            assert (name in link.product.witnesses) == is_possible


def test_every_assumed_guard_has_a_link_or_a_hypothesis():
    assert [guard for name in catalogue.NAMES for guard in chain.list_open_guards(catalogue.load(name))] == []
    theorem = catalogue.load(catalogue.THEOREM)
    assert {guard.split()[0] for guard in list_ghost_guards(theorem)} <= set(theorem.assumed)
    assert {guard for link in chain.list_direct_links(theorem) for guard in link.list_proven_guards()} <= set(theorem.assumed)


def test_no_link_leaves_anything_out_without_saying_so():
    assert [omission for name in catalogue.LINKS for omission in chain.list_omissions(catalogue.load_link(name))] == []


def test_a_link_may_not_assume_what_another_proves(monkeypatch):
    (deliver,) = (step for step in catalogue.load_link("end_to_end_on_raft").steps if step.name == "deliver")
    monkeypatch.setattr(deliver, "proves", ("was_sent",))
    assert chain.list_open_guards(catalogue.load(catalogue.THEOREM)) == ["end_to_end.deliver.same_entry"]


def test_a_guard_without_a_link_leaves_a_shipped_property_unknown():
    spec = catalogue.load("conditional_binding")
    spec.assume_guards("bind.not_bound")
    try:
        (result,) = prove([spec.name], "capacity_is_kept", ProofOptions(), Limits())
    finally:
        spec.assumed.clear()
    assert result.verdict is Verdict.UNKNOWN
    assert "assumed without a link or a hypothesis: conditional_binding.bind.not_bound" in result.message


def test_an_extension_of_a_shipped_specification_names_the_links_that_it_lacks():
    extended = replace(catalogue.load("election"))
    assert chain.list_open_guards(extended) == []
    assert [hypothesis.name for hypothesis in chain.list_hypotheses(extended) if hypothesis.is_unproven_link] == extended.assumed


GHOST_IN_GUARD = """
from kubeproof.spec import Element, Hypothesis, Specification, forall

class Node(Element):
    "A replica."

spec = Specification("lock", "One replica writes.", (Node,), hypotheses={hypotheses})
writes = spec.relation("writes", Node, ghost=True)
spec.init("idle", forall(Node, lambda n: ~writes(n)))

@spec.action
def acquire(do, n: Node):
    do.require(forall(Node, lambda m: ~writes(m)), "quiet")
    do.add(writes, n)

spec.assume_guards({assumed})

@spec.invariant
def one_writer(n: Node, m: Node):
    return (writes(n) & writes(m)) >> (n == m)
"""


@pytest.mark.parametrize(
    ("assumed", "hypotheses", "code", "line"),
    [
        ("", "()", 0, "lock.py that read ghost variables: acquire.quiet reads writes\n"),
        ("'acquire.quiet'", "()", 0, "without a proof:\n  acquire.quiet  whenever the action acquire happens, its guard quiet"),
        ("'acquire.quiet'", "[Hypothesis('oracle', 'it knows', guards=('lock.acquire.quiet',))]", 0, "oracle  it knows"),
    ],
    ids=["ghost", "open", "hypothesis"],
)
def test_a_result_names_the_guards_that_no_code_evaluates(tmp_path, assumed, hypotheses, code, line):
    (tmp_path / "lock.py").write_text(GHOST_IN_GUARD.format(assumed=assumed, hypotheses=hypotheses))
    done = run(["prove", str(tmp_path / "lock.py"), "--jobs", "1", "--explain"])
    assert (done.returncode, line in done.stdout) == (code, True), done.stdout + done.stderr
    assert "for all values of its variables: writes(n) and writes(m) implies n = m" in done.stdout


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
        assert link.product.mutants
        for mutant in link.product.mutants.values():
            assert [guard.partition(".")[2].startswith(link.lower.name) for guard in mutant.without] == [True]
            if mutant.name == "update_without_compare":  # A link of objects also proves that the store keeps their fields.
                assert mutant.breaks.endswith("_is_stored")
                continue
            assert link.list_proven_guards()
            assert mutant.script is not None
            assert link.upper.properties[mutant.breaks].source


@pytest.mark.parametrize("name", catalogue.LINKS)
def test_a_mutant_below_breaks_a_property_above(name: str) -> None:
    product = catalogue.load(name)
    for mutant in product.mutants.values():
        finding = Breaker({name: product}, is_strict=True)(Change(name, mutant.name))
        assert (finding.status, finding.breaks, finding.problem) == (Status.REFUTED, mutant.breaks, "")


def test_the_theorem_has_the_obligations_and_hypotheses_of_all_layers() -> None:
    theorem = catalogue.load(catalogue.THEOREM)
    tasks = {task for link in chain.list_links(theorem) for task in chain.list_link_tasks(link)}
    assert {Task("raft", "become_leader: leader_completeness"), Task("mvcc", "restart: current_is_applied")} <= tasks
    assert Task("api_on_end_to_end", "update: (lemma) update.resource_version") in tasks
    hypotheses = chain.list_hypotheses(theorem)
    assert not any(each.unmet or each.like for each in hypotheses)
    assert [each.name for each in hypotheses if each.is_unproven_link] == ["simple_transactions"]
    assert set(hypotheses) < set(chain.list_hypotheses(catalogue.load("election")))
    section = (ROOT / "docs/proofs.md").read_text().partition("## Its hypotheses")[2].partition("##")[0]
    assert re.findall(r"^\| `(\w+)`", section, re.MULTILINE) == [each.name for each in hypotheses]


def test_the_manual_claims_exactly_the_theorem() -> None:
    assert catalogue.load(catalogue.THEOREM).sentence in (ROOT / "docs/proofs.md").read_text()


def test_a_custom_specification_does_not_inherit_links_by_its_name() -> None:
    assert chain.list_links(replace(catalogue.load(catalogue.THEOREM))) == []


def test_a_property_does_not_hold_above_a_broken_layer(monkeypatch: pytest.MonkeyPatch) -> None:
    actions = catalogue.load("mvcc").actions
    monkeypatch.setitem(actions, "compact_index", actions["compact_index"].without_guard("newest"))

    def list_tasks_of_action(spec, target):
        return [task for task in _list_tasks(spec, target) if task.obligation.startswith("compact_index:")]

    monkeypatch.setattr("kubeproof.conformance.proofs.prove._list_tasks", list_tasks_of_action)
    (result,) = prove(["watch"], "reliable", ProofOptions(), Limits())
    assert result.verdict is Verdict.UNKNOWN
    assert result.message == "not proven: compact_index: kept_is_recorded, in mvcc"


def test_a_result_lists_its_hypotheses_and_the_report_draws_them(tmp_path: Path) -> None:
    done = run(["prove", "conditional_binding", "lease", "--jobs", "1", "--report", str(tmp_path / "proof.html")])
    assert re.search(r"atomic_writes .*without a proof", done.stdout)
    assert done.stdout.count("  no_stale_proposals  ") == done.stdout.count("  confirmed_keepalives  ") == 1
    assert done.stdout.count("the assumption confirmed_keepalives, which real clusters can break:\n") == 1
    assert "<h3>all proofs of conditional_binding assume that</h3>" in (tmp_path / "proof.html").read_text()
    assert "+-- unproven link atomic_writes: " in (tmp_path / "proof.html").read_text()


def test_a_specification_of_objects_rests_on_the_whole_chain() -> None:
    kubelets = catalogue.load("kubelets")
    names = ["end_to_end_on_membership", "end_to_end_on_mvcc", "api_on_end_to_end", "kubelets_on_api"]
    assert [link.name for link in chain.list_links(kubelets)] == names
    assumed = chain.list_hypotheses(kubelets, kubelets.properties["one_running_pod_per_identity"])
    assert {"durable_log", "undisturbed_removals"} <= {hypothesis.name for hypothesis in assumed}
    assert "+-- hypothesis no_forced_deletion (real clusters can break it)" in "".join(chain.draw_graph(kubelets))
    assumes_it = [name for name in catalogue.NAMES if ATOMIC_WRITES in catalogue.load(name).hypotheses]
    assert assumes_it == [
        "coordinated_election",
        "conditional_binding",
        "routes",
        "control_plane",
    ]


@pytest.mark.parametrize(
    ("mistake", "refuted"),
    [
        ("", []),
        ("reads another object", ["claim: (lemma) claim.is_free"]),
        ("writes another object", ["claim: taken_is_stored"]),
        ("misses a write", ["claim: latest_is_unchanged"]),
    ],
)
def test_only_one_object_is_written_atomically(mistake, refuted):
    upper = Specification("desks", "", (Desk,))
    taken = upper.relation("taken", Desk)
    unchanged = upper.relation("unchanged", Desk)

    @upper.action
    def claim(do: Action, d: Desk, e: Desk) -> None:
        do.require(~taken(e if mistake == "reads another object" else d), "is_free")
        do.add(taken, d)
        if mistake == "writes another object":
            do.add(taken, e)
        do.remove(unchanged, e if mistake == "misses a write" else d)

    upper.assume_guards("claim.is_free")
    link = ObjectsOnApi(upper, Objects("desk", Desk, [taken], unchanged=unchanged)).close()
    assert list_unproven(link) == dict.fromkeys(refuted, Status.REFUTED)


def test_the_theorem_is_not_printed_without_its_proof() -> None:
    done = run(["prove", "end_to_end", "--jobs", "1", "--time-limit", "0.001"])
    assert done.returncode == 2
    assert "Theorem" not in done.stdout
    assert done.stdout.count("UNKNOWN  ") == 1
    assert all(each.name in done.stdout for each in catalogue.load("end_to_end").properties.values() if each.source)
    assert re.search(r"this also leaves open .* and \d+ supporting checks", done.stdout)
