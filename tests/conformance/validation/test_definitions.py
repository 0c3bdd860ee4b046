"""Enumerations, majorities and integers in traces and simulations, compared with counting by hand."""

import json
import re
from itertools import combinations
from pathlib import Path
from random import Random
from runpy import run_path

import pytest

import kubeproof
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.validation.evaluation import majorities
from kubeproof.conformance.validation.evaluation.initial import list_starts
from kubeproof.conformance.validation.evaluation.trace import resolve_trace
from kubeproof.conformance.validation.events import Header
from kubeproof.models import catalogue
from kubeproof.models.logic.definitions import add_definitions
from kubeproof.models.logic.evaluator import solutions
from kubeproof.models.logic.formulas import Variable
from kubeproof.spec import Element, Integer, Real, Specification, Structure, exists, forall
from tests.conformance.validation.specs import Node
from tests.conformance.validation.test_checking import check
from tests.conformance.validation.test_choices import event

QUOTA = Path(__file__).parents[3] / "docs" / "examples" / "quota.py"
quota = run_path(str(QUOTA))["quota"]
FIVE = {"sorts": {"node": [*"abcde"]}, "initial": {"limit": 3}}


class Quorum(Element):
    pass


def elect(voters, **more):
    return [event("campaign", c="a"), *[event("vote", n=voter, c="a") for voter in voters], event("win", c="a", **more)]


def declare_board(declare):
    """A board remembers who has decided, which no shortcut about membership covers."""
    spec = Specification("board", "", (Node, Quorum))
    member = declare(spec, "member", Node, Quorum)
    agrees = spec.relation("agrees", Node)
    deciders = spec.function("deciders", to=Quorum)
    met = spec.relation("met", Quorum)
    spec.init("start", forall(Node, Quorum, lambda n, q: ~agrees(n) & ~met(q)))

    @spec.action
    def agree(do, n: Node):
        do.add(agrees, n)

    @spec.action
    def decide(do, q: Quorum):
        do.require(forall(Node, lambda n: member(n, q) >> agrees(n)), "all_agree")
        do.assign(deciders, (), q)

    @spec.action
    def meet(do, q: Quorum):
        do.add(met, q)

    @spec.action
    def abstain(do, n: Node):
        do.require(~member(n, deciders()), "has_not_decided")

    return spec


board = declare_board(Specification.majorities)
council = declare_board(Specification.quorums)


@pytest.mark.parametrize("total", [1, 2, 4, 5, 101])
def test_more_than_half_of_the_votes_win_and_no_fewer(total):
    nodes = ["a", *[f"n{number}" for number in range(1, total)]]
    header = {"sorts": {"node": nodes}}
    assert check(quota, [header, *elect(nodes[: total // 2 + 1])])[0].verdict == "holds"
    decision, message, _ = check(quota, [header, *elect(nodes[: total // 2])])
    assert decision.verdict == "violated"
    assert f"guard has_votes is false, since it needs a majority ({total // 2 + 1} of the {total} element" in message
    assert "win(c=a): " in message
    assert re.search(r"\), but holds for (only \{.*\}|none of them) \(the specification requires", message)


def test_a_later_rejection_does_not_try_each_majority():
    nodes = ["a", *[f"n{number}" for number in range(1, 61)]]
    _, message, _ = check(quota, [{"sorts": {"node": nodes}}, *elect(nodes), event("campaign", c="a")])
    assert message.startswith("line 65: campaign(c=a): guard follows is false")


NAMED = {"initial": {"member": {"a": ["abc"], "b": ["abc"], "c": ["abc"], "d": [], "e": []}}}
AGREE = [event("agree", n=node) for node in "abcd"]
NODES = {"sorts": FIVE["sorts"]}
CASES = {
    "a logged majority": (quota, [FIVE, *elect("abc", q=["c", "a", "b"])], "holds: nothing had to be assumed"),
    "of which one has not voted": (quota, [FIVE, *elect("abd", q=[*"abc"])], r"violated: q={a, b, c}.*voted\(c, a\) is false"),
    "a logged minority": (
        quota,
        [FIVE, *elect("abc", q=["a"])],
        "violated: line 6: win: expected a majority of the 5 elements of node, got {a}",
    ),
    "no header": (quota, elect("a"), "holds: a majority is one of the 1 element of node that the trace names"),
    "hidden votes": (quota, [FIVE, {"hidden": ["vote"]}, *elect("")], "holds: 3 vote"),
    "too few hidden votes": (quota, [FIVE, {"hidden": ["vote"], "gap": 2}, *elect("")], "violated: guard has_votes"),
    "names for three votes": (quota, [FIVE, {"sorts": {"quorum": ["q", "r"]}}, *elect("abc")], "holds: has chosen member"),
    "names for one vote": (quota, [FIVE, {"sorts": {"quorum": ["q", "r"]}}, *elect("a")], "violated: guard has_votes"),
    "a given relation": (quota, [FIVE, NAMED, *elect("abc", q="abc")], "holds: nothing had to be assumed"),
    "an omitted integer": (quota, [FIVE, *elect("abc"), *[event("grant", n="a")] * 3], "holds: 3 grant"),
    "and no fraction": (quota, [FIVE, *elect("abc"), *[event("grant", n="a")] * 4], "violated: line 10: grant"),
    "a wrong value": (quota, [FIVE, {**event("campaign", c="a"), "state": {"role": {"a": "leader"}}}], "violated: has candidate"),
    "a majority that is stored": (board, [NODES, *AGREE, event("decide"), event("abstain", n="a")], "holds: 1 decide"),
    "and is too small": (board, [NODES, *AGREE, event("decide"), *[event("abstain", n=n) for n in "ab"]], "violated: line 8"),
    "and is logged": (board, [NODES, *AGREE, {"state": {"deciders": [*"abd"]}}, event("abstain", n="d")], "violated: line 7"),
    "as a key and as a tuple": (
        board,
        [NODES, {"state": {"met": [[*"abc"]]}}, {"action": "meet", "changed": {"met": {"{c, d, e}": True}}}],
        "holds: 2 meet",
    ),
    "quorums are majorities": (council, [NODES, AGREE[0], event("decide")], "violated: a majority .3 of the 5 elements of node"),
    "also with names": (council, [NODES, AGREE[0], event("decide", q="q")], "violated: guard all_agree"),
    "unless they are given": (council, [NODES, {"initial": {"member": [["a", "q"]]}}, AGREE[0], event("decide")], "holds: "),
}


@pytest.mark.parametrize("name", CASES)
def test_verdict_and_message(name):
    spec, lines, expected = CASES[name]
    verdict, _, pattern = expected.partition(": ")
    decision, message, _ = check(spec, lines)
    assert decision.verdict == verdict, message
    assert re.search(pattern, message)


def test_too_many_majorities_are_unknown(monkeypatch):
    monkeypatch.setattr(majorities, "TRIED_MAX", 3)
    decision, message, _ = check(board, [NODES, *AGREE, event("decide"), event("abstain", n="a")])
    assert decision.verdict == "unknown"
    assert message.startswith("more than 3 majorities of the 5 elements of node")


@pytest.mark.parametrize(
    ("spec", "line", "problem"),
    [
        (quota, {"state": {"role": {"a": "leeder"}}}, "log0:2: state.role: expected one of .* did you mean leader"),
        (quota, {"sorts": {"role": ["learner"]}}, "log0:2: sorts.role: expected one of "),
        (quota, {"initial": {"leader": "follower"}}, "log0:2: initial.leader: expected leader, as it is a value of an"),
        (quota, {"state": {"leader": "follower"}}, "log0:2: state.leader: expected leader"),
        (quota, event("grant", amount=0.5), "log0:2: args.amount: expected an integer, got 0.5"),
        (quota, event("win", q=[["a"]]), "log0:2: args.q: expected a string or an integer as node"),
        (board, {"initial": {"deciders": ["a"]}}, "log0:2: expected a majority of the 5 elements of node, got {a}"),
        (board, {"initial": {"member": [["a", "q"]]}}, "log0:2: .* the axiom each_quorum_is_a_majority"),
        (council, {"initial": {"member": [["a", "q"], ["b", "r"]]}}, "log0:2: .* the axiom quorums_intersect"),
    ],
)
def test_bad_input(spec, line, problem):
    with pytest.raises(InvalidInput, match=problem):
        check(spec, [NODES, line, {"state": {}}])


def test_an_equation_gives_an_integer_no_fraction():
    spec = Specification("half", "", (Integer, Real))
    level = spec.constant("level", Real)

    @spec.action
    def match(do, k: Integer):
        do.require(k == level, "equal")

    assert check(spec, [{"initial": {"level": 2}}, event("match")])[0].verdict == "holds"
    assert check(spec, [{"initial": {"level": 2.5}}, event("match")])[0].verdict == "violated"


def find_wrong_line(nodes, limit, lines):
    """The oracle counts votes in plain Python."""
    roles = dict.fromkeys(nodes, "follower")
    votes = {}
    for number, line in enumerate(lines, 2):
        match line["action"], line["args"]:
            case "campaign", {"c": c} if roles[c] == "follower":
                roles[c] = "candidate"
            case "vote", {"n": n, "c": c} if roles[c] == "candidate" and n not in votes:
                votes[n] = c
            case "win", {"c": c, **rest} if 2 * len(q := rest.get("q", [n for n in votes if votes[n] == c])) > len(nodes):
                if any(votes.get(n) != c for n in q):
                    return number
                roles[c] = "leader"
            case "grant", {"n": n, "amount": amount} if roles[n] == "leader" and 0 < amount <= limit:
                limit -= amount
            case _:
                return number
    return None


@pytest.mark.parametrize("suffix", ["ndjson", "itf.json"])
def test_simulated_runs_are_right_and_hold(suffix, tmp_path):
    path = tmp_path / f"run.{suffix}"
    assert kubeproof.simulate(spec=str(QUOTA), settings={"node": 5, "limit": 9}, events=30, out=path).verdict == "holds"
    checked = kubeproof.check(path, spec=str(QUOTA))
    assert checked.verdict == "holds"
    assert min(checked.actions.values()) > 0
    if suffix == "ndjson":
        header, *lines = map(json.loads, path.read_text().splitlines())
        assert find_wrong_line(header["sorts"]["node"], 9, lines) is None
    else:
        path.write_text(re.sub(r'("q": {"tag": "Some", "value": {"#set": \["\w+")[^]]*', r"\1", path.read_text()))
        assert "expected a majority of the 5 elements of node" in kubeproof.check(path, spec=str(QUOTA)).message


def test_a_simulation_of_many_nodes_stores_a_majority_without_listing_all(tmp_path, monkeypatch):
    monkeypatch.setattr(majorities, "TRIED_MAX", 1000)
    stores = QUOTA.read_text().replace("used = ", 'backers = quota.function("backers", to=Quorum)\nused = ')
    path = tmp_path / "stores.py"
    path.write_text(stores.replace("(c,), leader)", "(c,), leader)\n    do.assign(backers, (), q)"))
    assert kubeproof.simulate(spec=str(path), settings={"node": 25}, events=10).verdict == "holds"
    path.write_text(stores.replace('"backers", to=Quorum', '"backers", Quorum, to=Role'))
    assert "more than 1,000 majorities" in kubeproof.simulate(spec=str(path), settings={"node": 25}, events=10).message


def test_the_check_agrees_with_counting():
    random = Random(0)
    verdicts = set()
    for _ in range(25):
        nodes = "abcdef"[: random.randint(1, 6)]
        lines = elect(random.sample(nodes, random.randint(len(nodes) // 2, len(nodes))))
        lines += [event("grant", n="a", amount=random.randint(1, 3)) for _ in range(2)]
        decision, message, _ = check(quota, [{"sorts": {"node": [*nodes]}, "initial": {"limit": 4}}, *lines])
        wrong = find_wrong_line(nodes, 4, lines)
        assert decision.verdict == "holds" if wrong is None else message.startswith(f"line {wrong}: ")
        verdicts.add(decision.verdict)
    assert verdicts == {"holds", "violated"}


def test_the_shortcut_finds_the_same_majorities_as_trying_all_subsets():
    spec = Specification("formulas", "", (Node, Quorum))
    member = spec.majorities("member", Node, Quorum)
    knows = spec.relation("knows", Node, Node, rigid=True)
    random = Random(0)

    def draw(depth, nodes, quorums):
        kind = random.choice(["member", "member", "knows", "same"] if depth == 0 else ["and", "implies", "all", "some", "set"])
        match kind:
            case "member" | "knows" | "same":
                n, m, q = random.choice(nodes), random.choice(nodes), random.choice(quorums)
                atom = {"member": member(n, q), "knows": knows(n, m), "same": q == quorums[0]}[kind]
                return atom if random.random() < 0.5 else ~atom
            case "and":
                return draw(depth - 1, nodes, quorums) & draw(depth - 1, nodes, quorums)
            case "implies":
                return draw(depth - 1, nodes, quorums) >> draw(depth - 1, nodes, quorums)
            case "set":
                return random.choice([forall, exists])(Quorum, lambda q: draw(depth - 1, nodes, [*quorums, q]))
        return (forall if kind == "all" else exists)(Node, lambda n: draw(depth - 1, [*nodes, n], quorums))

    nodes = [*"abcd"]
    pairs = {(n, m) for n in nodes for m in nodes if random.random() < 0.7}
    header = Header("", None, {"node": nodes}, {"knows": [*pairs]})
    [start] = list_starts(resolve_trace(spec, [[header]], takes_any_action=True))
    state = add_definitions(spec.definitions.values(), Structure.known({Node: nodes}, {knows: pairs}, {}))
    assert {*state.universes[Quorum]} == {*combinations(nodes, 3), tuple(nodes)}
    n, q = Variable("n", Node), Variable("q", Quorum)
    for _ in range(150):
        formula = draw(3, [n], [q])
        expected = solutions(formula, (n, q), state, {})
        assert {*start.compiler.compile_query(formula, (), (n, q))()} == expected
        some = {*start.compiler.compile_query(formula, (), (n, q), frozenset([q]))()}
        assert some <= expected
        assert {node for node, _ in some} == {node for node, _ in expected}


@pytest.mark.parametrize(("voters", "verdict"), [("ab", "violated"), ("abc", "holds")])
def test_a_leader_of_lease_reads_needs_a_majority(voters, verdict):
    sorts = {"node": [*"abcde"], "term": [0, 1], "heartbeat": ["h"], "passage": ["p"]}
    initial = {"election_timeout": 10, "lease_timeout": 5, "clock_ratio": 1, "since_heard": dict.fromkeys("abcde", 10)}
    events = [*[event("grant_vote", n=voter, t=1) for voter in voters], event("become_leader", n="a", t=1)]
    assert check(catalogue.load("lease_reads"), [{"sorts": sorts, "initial": initial}, *events])[0].verdict == verdict
