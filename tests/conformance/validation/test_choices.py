"""What a trace leaves to the reader or to the check is rejected or named: duplicate keys, open values, absent elements."""

import json
import re

import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.validation.checking import check_logs
from kubeproof.conformance.validation.events import Event
from kubeproof.conformance.validation.explanation import elements
from kubeproof.conformance.validation.formats.itf import read_itf
from kubeproof.conformance.validation.formats.ndjson import read_ndjson
from kubeproof.conformance.validation.translation import Translation, check_translation
from kubeproof.spec import Specification, exists, forall
from tests.conformance.validation.specs import Index, Node, Role, Term, barrier
from tests.conformance.validation.test_checking import check

journal = Specification("journal", "Its steps read rigid symbols, and start at the least elements.", (Node, Role, Term, Index))
trusts = journal.relation("trusts", Node, Node, rigid=True)
deputy = journal.function("deputy", Node, to=Node, rigid=True)
nobody = journal.constant("nobody", Role)
awake = journal.relation("awake", Node)
role = journal.function("role", to=Role)
term = journal.function("term", to=Term)
index = journal.function("index", to=Index)
journal.init("start", (role() == nobody) & forall(Term, Index, lambda t, i: (term() <= t) & (index() <= i)))


@journal.action
def call(do, n: Node, m: Node):
    do.require(trusts(n, m) & (deputy(n) == m), "to_its_deputy")
    do.require(awake(n), "is_awake")


@journal.action
def ask(do, n: Node):
    do.require(exists(Node, lambda m: m != n), "is_not_alone")


@journal.action
def begin(do, r: Role):
    do.require(role() != r, "new_role")
    do.assign(role, (), r)


@journal.action
def append(do, t: Term, i: Index):
    do.require((term() < t) & (index() < i), "later")
    do.assign(term, (), t)
    do.assign(index, (), i)


@journal.action
def skip(do, t: Term):
    do.require(exists(Term, lambda u: (term() < u) & (u < t)), "leaves_a_gap")


def event(action, **args):
    return {"action": action, "args": args}


def test_each_chosen_symbol_is_named():
    decision, message, _ = check(journal, [event("call", n="a", m="b")])
    assert decision.verdict == "holds"
    assert "has chosen trusts, which a header can give under `initial`: trusts(a, b) = true" in message
    assert re.search(r"has chosen deputy, [^;]*: deputy\(a\) = b", message)
    assert re.search(r"has chosen the initial awake, [^;]*: awake\(a\) = true", message)


def test_a_translation_names_each_choice_of_the_check_once():
    log = [Event("log", 1, "call", {"n": "a", "m": "b"})]
    checked = check_translation(Translation(2, [log, log]), lambda own: check_logs(journal, [own], Limits()))
    assert sum("has chosen deputy" in remark for remark in checked.remarks) == 1


def test_a_given_symbol_is_not_named():
    header = {"initial": {"trusts": [["a", "b"]], "deputy": {"a": "b"}, "awake": ["a"]}}
    decision, message, _ = check(journal, [header, event("call", n="a", m="b")])
    assert decision.verdict == "holds"
    assert "chosen" not in message


@pytest.mark.parametrize(
    ("lines", "sorts"),
    [
        ([{"sorts": {"index": [0]}}, event("append", t=1, i=1)], {"term": [0]}),
        ([event("append", t=1, i=5)], {"term": [0], "index": [4]}),
        ([{"initial": {"term": 0}}, event("skip", t=2)], {"term": [1]}),
        ([event("ask", n="a")], {"node": ["other1"]}),
        ([event("begin", r="leader")], {"role": ["other1"]}),
    ],
    ids=["the least", "two sorts", "one in between", "a witness", "a constant"],
)
def test_the_suggested_header_makes_a_right_trace_hold(lines, sorts):
    decision, message, _ = check(journal, lines)
    assert decision.verdict == "violated"
    header = json.loads(message.rpartition("add the header ")[2])
    assert header == {"sorts": sorts}
    assert check(journal, [header, *lines])[0].verdict == "holds"


def test_no_header_is_suggested_for_a_wrong_trace():
    decision, message, _ = check(journal, [{"sorts": {"term": [0], "index": [0]}}, *[event("append", t=1, i=1)] * 2])
    assert decision.verdict == "violated"
    assert "header" not in message


def test_a_late_rejection_names_the_sorts_without_a_header(monkeypatch):
    monkeypatch.setattr(elements, "EVENTS_MAX", 2)
    lines = [event("arrive", n=node) for node in "abca"]
    assert check(barrier, lines)[1].endswith(
        "no node exists but those that the trace names; a header can list others under `sorts`"
    )
    assert "header" not in check(barrier, [{"sorts": {"node": ["a"]}}, *lines])[1]


@pytest.mark.parametrize(
    ("line", "key"),
    [
        (rb'{"action": "leave", "action": "arrive"}', "action"),
        (rb'{"action": "arrive", "args": {"n": "a", "n": "a"}}', "n"),
        (rb'{"state": {"heard": {"a": true, "\u0061": false}}}', "a"),
        (rb'{"args": {"n": "a", "n": "\u003a"}}', "n"),
        (rb'{"sorts": {"node": ["{\":"]}, "sorts": null}', "sorts"),
    ],
)
def test_a_duplicate_key_is_invalid(line, key):
    with pytest.raises(InvalidInput, match=f"log:2: expected each field once, got '{key}' twice"):
        [*read_ndjson("log", [b'{"action": "rest"}\n' + line + b"\n"])]


def test_the_same_key_in_two_objects_is_valid():
    line = rb'{"state": {"heard": {"a": true}, "left": {"a": false}}, "args": null, "meta": ["state", "\"state\u003a"]}'
    [read] = read_ndjson("log", [line])
    assert read.state == {"heard": {"a": True}, "left": {"a": False}}


@pytest.mark.parametrize(
    ("state", "problem"),
    [
        (b'{"is_open": true,\n"is_open": false}', "file:3: expected each field once, got 'is_open' twice"),
        (b'{"heard": {"#map": [["a", true], ["a", false]]}}', "file: state 1: #map: expected each key once, got a twice"),
    ],
)
def test_a_duplicate_key_of_itf_is_invalid(state, problem):
    with pytest.raises(InvalidInput, match=problem):
        read_itf(barrier, "file", b'{"states": [{},\n' + state + b"]}")
