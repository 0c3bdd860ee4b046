"""No file gets a false or empty proof: not by its names, its start, its premises, its assumptions, or a bug of the prover."""

import re
from pathlib import Path

import pytest

from kubeproof.conformance.proofs import custom
from kubeproof.conformance.proofs.custom_file import import_specification
from kubeproof.conformance.proofs.prove import prove_loaded
from kubeproof.conformance.proofs.work import CONTROLS, ProofOptions
from kubeproof.conformance.run.limits import Limits
from kubeproof.models.logic import obligations, rankings, vacuity
from kubeproof.models.logic.counterexamples import ReadersDisagree
from kubeproof.models.logic.prover import Prover
from kubeproof.models.logic.unbounded import Answer, Status
from tests.conformance.proofs.test_custom import COUNTER, HEAD, LOCK, QUEUE, verdicts
from tests.sampling import sample
from tests.timing import expire_after

INDUCTIVE = LOCK + "@s.invariant\ndef asks(n: Node, m: Node):\n    return (b(n) >> a(n)) & ((a(n) & a(m)) >> (n == m))\n"
LIVE = QUEUE.replace("b(n) >> a(n)", "iff(a(n), b(n))")


@pytest.fixture
def prove(tmp_path, monkeypatch):
    """The searches get a few turns each."""
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    monkeypatch.setattr(vacuity, "SEARCH_S", 0.3)
    for budget in ("SHORT_SEARCH_S", "LONG_SEARCH_S", "LASSO_S", "RECHECK_S"):
        monkeypatch.setattr(custom, budget, 0.1)

    def prove(text, limits=None):
        path = tmp_path / "mine.py"
        path.write_text(text)
        results = custom.prove_file(str(path), None, ProofOptions(), limits or Limits())
        return {result.subject.removeprefix(str(path)).strip(): result for result in reversed(results)}

    return prove


# ---- names

NAMED = """from kubeproof.spec import *
Node = type("{sort}", (Element,), dict(), ordered=True)
s = Specification("{spec}", "A test.", (Node,))
a, before = s.relation("{relation}", Node), s.relation("{rigid}", Node, Node, rigid=True)
many = s.size("{size}", Node, a)
s.finite(Node)
s.axiom("{axiom}", exists(Node, lambda n: before(n, n)), "")
s.init("{init}", forall(Node, lambda n: ~a(n)))
@s.action
def {action}(do, {parameter}: Node):
    do.require(~a({parameter}), "{guard}")
    do.add(a, {parameter})
@s.invariant(source="false", using=())
def {invariant}(n: Node):
    return a(n) >> {conclusion}
live = Liveness(s)
v = live.every("{variable}", Node)
live.settles("{theorem}", "", a(v), rank=[], helpful=dict(), source="false")
s.sometimes("{witness}", "", Script((), dict()), FALSE)
"""
PLAIN = {role: f"my_{role}" for role in re.findall(r"{(\w+)}", NAMED) if role != "conclusion"} | {"sort": "node"}
KEYS = [obligations.INITIALLY, obligations.FOLLOWS, obligations.AXIOM, obligations.LEMMA, obligations.FINITENESS, custom.NEVER]
SUFFIXES = {word for path in Path(obligations.__file__).parent.glob("*.py") for word in re.findall(r'}!(\w+)"', path.read_text())}
OF_THE_PROVER = sorted(
    {*(key.strip("() ") for key in KEYS), *CONTROLS, *rankings._DEMANDS, *(f"node_{word}" for word in SUFFIXES), "store", "ite"}
    - {"exists"}  # The file calls that function.
)
ONCE_FALSE = [
    ("action", "follows"),
    ("action", "initially"),
    ("relation", "node_is_known"),
    ("rigid", "node_at_most"),
    ("theorem", "finiteness"),
    ("invariant", "finiteness"),
    ("witness", "every_action_can_happen"),
]


def list_verdicts(folder, names):
    """Ask the prover alone, since a search for a run would hide its mistake. A false invariant would hide a false theorem."""
    found = []
    for conclusion in ("before(n, n)", "(many() > 0)"):
        (folder / "named.py").write_text(NAMED.format(conclusion=conclusion, **names))
        with import_specification(str(folder / "named.py")) as file:
            found += [result.verdict for result in prove_loaded({file.spec.name: file.spec}, None, ProofOptions(), Limits())]
    return found


VERDICTS = ["violated", "unknown", "holds", "holds", "violated", "holds", "unknown", "holds", "holds", "violated"]


@pytest.mark.parametrize(("role", "name"), [("sort", "node"), *ONCE_FALSE])
def test_a_name_of_the_prover_changes_no_verdict(tmp_path, role, name):
    assert list_verdicts(tmp_path, PLAIN | {role: name}) == VERDICTS


@pytest.mark.parametrize("name", sample(OF_THE_PROVER, quick=["anywhere"]))
def test_every_declaration_may_have_each_name_of_the_prover(tmp_path, name):
    assert [role for role in PLAIN if list_verdicts(tmp_path, PLAIN | {role: name}) != VERDICTS] == []


def test_a_witness_does_not_replace_the_result_of_its_namesake(prove):
    witness = 's.sometimes("small", "", Script(("tick",), {}), TRUE)\n'
    assert prove(HEAD + COUNTER.replace("20", "1000000") + witness)["small"].verdict == "unknown"


# ---- vacuity


@pytest.mark.parametrize(
    ("condition", "says"),
    [
        ('s.init("slip", forall(Node, lambda n: d(n) & (n == x)))', "init slip: it allows at most 1 node"),
        ('s.init("slip", forall(Node, lambda n: d(n) & ((n == x) | (n == y))))', "init slip: it allows at most 2 node"),
        ('s.init("slip", forall(Node, d) & (s.size("ds", Node, d)() == 1))', "init slip: it allows at most 1 node"),
        ('s.axiom("slip", forall(Node, lambda n: n == x), "")', "axiom slip: it allows at most 1 node"),
    ],
    ids=["one", "two", "counted", "axiom"],
)
def test_a_start_with_few_elements_is_a_mistake(prove, condition, says):
    symbols = 'd, x, y = s.relation("d", Node), s.constant("x", Node), s.constant("y", Node)\n'
    [result] = prove(HEAD + LOCK + symbols + condition).values()
    assert result.verdict == "invalid"
    assert says in result.message


def test_an_axiom_may_list_the_elements(prove):
    pair = 'x, y = s.constant("x", Node), s.constant("y", Node)\ns.axiom("two", forall(Node, lambda n: (n == x) | (n == y)), "")'
    assert verdicts(prove(HEAD + INDUCTIVE + pair)) == {"holds"}


@pytest.mark.parametrize(
    ("formula", "says"),
    [
        ("(b(n) & ~a(n)) >> b(m)", "its premise is never true"),
        ("b(n) >> (~a(n) >> b(m))", "its premise is never true"),
        ("forall(Node, lambda k: (b(k) & ~a(k)) >> b(m))", "its premise is never true"),
        ("(after(b(n)) & ~a(n)) >> b(m)", "its premise is never true"),
        ("~c(n)", "c is never true"),
        ("~(b(n) & b(m) & (n != m))", ""),
        ("(after(b(n)) & ~b(n)) >> a(n)", ""),
    ],
)
def test_a_property_holds_only_if_its_premise_can_be_true(prove, formula, says):
    head = "@s.step()\ndef p(n: Node, m: Node, after)" if "after" in formula else "@s.invariant\ndef p(n: Node, m: Node)"
    results = prove(f"{HEAD}{INDUCTIVE}{head}:\n    return {formula}\n")
    assert (results["p"].verdict, results["alone"].verdict) == ("unknown" if says else "holds", "holds")
    assert says in results["p"].message


@pytest.mark.parametrize(
    ("steps", "without", "expected"),
    [
        ('("ask", "ask", ("enter", {"n": 0}), ("enter", {"n": 1}))', '["ask.free"]', ("holds", "holds")),
        ('("enter",)', "[]", ("holds", "holds")),
        ('("enter",)', '["enter.asked"]', ("unknown", "unknown")),
        ('("ask", "enter")', '["ask.free"]', ("violated", "unknown")),
    ],
    ids=["impossible", "no mutant", "the formula accepts it", "possible"],
)
def test_a_never_is_checked(prove, steps, without, expected):
    results = prove(HEAD + INDUCTIVE + f's.never("bad", "", breaks="alone", script=Script({steps}, {{}}), without={without})')
    assert (results["bad"].verdict, results["alone"].verdict) == expected


def test_assumptions_need_a_run(prove):
    text = HEAD + LIVE.replace("live.fair", 'live.assume("up", ~exists(Node, c), "")\nlive.fair')
    assert prove(text)["done"].verdict == "holds"
    dies = prove(text.replace("do.add(b, n)", "do.add(b, n); do.add(c, n)"))["done"]
    assert dies.verdict == "unknown"
    assert "found no run that meets the assumptions of done" in dies.message


# ---- composition

COMPOSED = """from kubeproof.spec import *
class Slot(Element): "A replica."
def declare(name, guard):
    s = Specification(name, "A test.", (Slot,))
    wanted, runs = s.relation("wanted", Slot, rigid=True), s.relation("runs", Slot)
    s.finite(Slot)
    s.init("none", ~exists(Slot, runs))
    replicas, pods = s.size("replicas", Slot, wanted)(), s.size("pods", Slot, runs)()
    @s.action
    def create(do, x: Slot):
        do.require(wanted(x) & ~runs(x) & guard(replicas, pods), "missing")
        do.add(runs, x)
    @s.invariant
    def only_wanted(x: Slot):
        return runs(x) >> wanted(x)
    return s, Liveness(s), runs, replicas, pods
def compose():
    inner, live, runs, replicas, pods = declare("inner", lambda replicas, pods: TRUE)
    live.fair("create", each="x")
    # INNER
    live.settles("fills", "", pods == replicas, rank=[those(Slot, lambda x: ~runs(x))], helpful={"create": ENABLED})
    s, live, runs, size, active = declare("outer", lambda size, active: active < size)
    full = s.relation("full")
    @s.action
    def finish(do):
        do.require(~full() & (active == size), "full")
        do.add(full)
    # OUTER
    live.fair("finish")
    shared = dict(inputs=[(replicas, lambda _: size)], outputs=[(pods, lambda _: active)])
    live.relies_on("part", inner, "fills", each=Slot, rank=[], **shared)
    live.settles("ends", "", full(), rank=[those(~full())], helpful={"finish": ENABLED})
    return s
outer = compose()
"""


@pytest.mark.parametrize(
    ("old", "new", "says"),
    [
        ("", "", ""),
        ("active < size", "active + 1 < size", "not proven: produces"),
        ("# OUTER", "@s.action\n    def kill(do, x: Slot): do.remove(runs, x)", "not proven: approaches kill"),
        ("# INNER", 'live.assume("odd", FALSE, "")', "it relies on inner assumptions_can_hold"),
    ],
    ids=["sound", "one too few", "undone for ever", "inner vacuity"],
)
def test_a_part_must_hold_and_its_outputs_must_be_produced(prove, old, new, says):
    result = prove(COMPOSED.replace(old, new))["ends"]
    assert result.verdict == ("unknown" if says else "holds")
    assert says in result.message


# ---- real parameters

TIMER = """now = s.function("now", to=Real)
s.init("zero", now() == 0)
@s.action
def tick(do, later: Real):
    do.require(later >= now() + 1, "forward")
    do.assign(now, (), later)
live = Liveness(s)
live.assume("quiet", ~exists(Node, a), "")
live.fair("tick")
rest = ite(now() < 15, 16 - now(), number(0))
live.settles("expires", "", now() >= 15, rank=[rest], helpful={"tick": lambda: now() < 15})
"""


def test_a_timer_expires_unless_time_may_stand_still(prove):
    assert verdicts(prove(HEAD + TIMER)) == {"holds"}
    assert prove(HEAD + TIMER.replace("now() + 1", "now()"))["expires"].verdict == "violated"


# ---- the prover itself


@pytest.mark.parametrize("text", [COUNTER.replace("20", "1"), QUEUE.replace("    do.remove(a, n)\n", "")], ids=["run", "lasso"])
def test_a_false_proof_is_an_internal_error(prove, monkeypatch, text):
    monkeypatch.setattr(custom, "GLANCE_S", 0)
    monkeypatch.setattr(Prover, "_answer", lambda *_: (Answer(Status.PROVED, 0.0), None))
    with pytest.raises(ReadersDisagree, match="was proven, but is false"):
        prove(HEAD + text)


@pytest.mark.parametrize("checks", [4, 10, 100])
def test_a_time_limit_leaves_no_advice(prove, checks):
    result = prove(HEAD + COUNTER.replace("20", "1000000"), expire_after(checks))["small"]
    assert result.verdict == "unknown"
    assert "time limit" in result.message
    assert "invariant" not in result.message


def test_a_time_limit_ends_an_endless_import(prove):
    [result] = prove("while True: pass", Limits(0.01)).values()
    assert (result.verdict, result.message) == ("unknown", "time limit of 0.01 s reached")


def test_a_time_limit_ends_the_expansion_of_a_formula(prove):
    huge = 's.sometimes("huge", "", Script((), {"node": 1000}), forall(Node, lambda k, n, m: (k == n) | (k != n)))'
    assert "time limit" in prove(HEAD + INDUCTIVE + huge, expire_after(400))["huge"].message
