"""ITF with the values that Quint writes: records, variants, options, tuples, maps, sets, sequences and big integers."""

import json

import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import decide
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.validation.checking import check_logs
from kubeproof.conformance.validation.formats.itf import is_itf, read_itf
from tests.conformance.validation.specs import voting

BIG = 10**20
UNIT = {"#tup": []}


def variant(tag, value=UNIT):
    return {"tag": tag, "value": value}


def integer(number):
    return {"#bigint": str(number)}


def make_state(role, term, vote, messages, **more):
    node = {"log": [integer(0)], "role": variant(role), "term": integer(term), "votedFor": vote}
    link = {"#map": [[{"#tup": ["a", "a"]}, True]]}
    return {"#meta": {}, "main::link": link, "msgs": {"#set": messages}, "nodes": {"#map": [["a", node]]}, **more}


def encode(*states, source="main.qnt"):
    return json.dumps(
        {"#meta": {"source": source}, "vars": [], "states": [*states, FIRST][: max(2, len(states))]}, indent=1
    ).encode()


FIRST = make_state("Follower", 0, variant("None"), [])
REQUEST = variant("Request", {"term": integer(BIG), "node": "a"})
STEP = {"mbt::actionTaken": "startCampaign", "mbt::nondetPicks": {"n": variant("Some", "a"), "t": variant("None"), "x": 1}}
SECOND = make_state("Candidate", BIG, variant("Some", "a"), [REQUEST], **STEP)


def check(*states):
    return decide(check_logs(voting, [read_itf(voting, "file", encode(*states))], Limits()).account)


def test_nested_values_become_symbols():
    assert is_itf(encode(FIRST))
    header, event, _ = read_itf(voting, "file", encode(FIRST, SECOND))
    assert header.initial["request"] == []
    assert (event.action, event.args) == ("start_campaign", {"n": "a"})
    assert event.state == {
        "link": [["a", "a"]],
        "request": [["a", BIG]],
        "log": [["a", 0, 0]],
        "role": {"a": "candidate"},
        "term": {"a": BIG},
        "voted_for": [["a", "a"]],
    }


def test_sequences_of_tla_start_at_one():
    header, *_ = read_itf(voting, "file", encode(FIRST, SECOND, source="Main.tla"))
    assert header.initial["log"] == [["a", 1, 0]]


def test_a_right_run_holds_with_and_without_its_actions():
    assert check(FIRST, SECOND).verdict == "holds"
    assert check(FIRST, {name: value for name, value in SECOND.items() if name not in STEP}).verdict == "holds"


def test_a_lost_vote_is_reported_at_its_state():
    decision = check(FIRST, make_state("Candidate", BIG, variant("None"), [REQUEST], **STEP))
    assert decision.explain().startswith("state 1: start_campaign(n=a, t=100000000000000000000): voted_for(a, a) is logged as")


def test_a_list_of_one_trace_is_that_trace():
    text = encode(FIRST, SECOND)
    assert is_itf(b"[%s]" % text)
    assert read_itf(voting, "file", b"[%s]" % text) == read_itf(voting, "file", text)


@pytest.mark.parametrize(
    ("before", "after", "lost"),
    [
        (
            {"link": {"#map": [[name, {"#set": ["a"]}] for name in "ab"]}},
            {"link": {"#map": [["a", {"#set": ["a"]}]]}},
            "link(b, a)",
        ),
        ({"link": {"#map": [[{"#tup": ["a", name]}, True] for name in "ab"]}}, {"link": FIRST["main::link"]}, "link(a, b)"),
        ({"log": {"#map": [["a", [variant("Some", 1)] * 2]]}}, {"log": {"#map": [["a", [variant("Some", 1)]]]}}, "log(a, 1, 1)"),
    ],
)
def test_a_relation_loses_what_a_map_or_a_sequence_loses(before, after, lost):
    message = check(before | {"term": {"#map": [["a", 0]]}}, after).explain()
    assert message.startswith(f"state 1: {lost} is logged as false")


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        (b'{"states": [', "file:1: expected ITF, which is JSON"),
        (b'{"states": [{}]}', "file: states: expected at least two"),
        (b'[{"states": []}, {"states": []}]', "file: expected one trace, got a list of 2"),
        (encode(FIRST, FIRST | {"nodes": {"#map": []}}), "file: state 1: role: expected a value for a, as in the state before"),
        (b'{"states": 1}', "file: states: expected a list of objects"),
        (encode(FIRST, {"lnk": {"#set": ["a"]}}), "file: state 1: lnk: .*did you mean link"),
        (encode(FIRST, {"mbt::actionTaken": "campaign"}), "file: state 1: mbt::actionTaken: .*did you mean start_campaign"),
        (encode({"msgs": {"#set": [variant("Reqest")]}}), "file: state 0: msgs: .*did you mean request"),
        (encode({"term": {"#unserializable": "Int"}}), "file: state 0: expected a value of ITF"),
        (encode({"term": 1}), "file: state 0: term: expected a map from node"),
        (encode({"link": {"#set": ["a"]}}), "file: state 0: link: expected tuples of node, node"),
    ],
    ids=range(11),
)
def test_bad_input(text, problem):
    with pytest.raises(InvalidInput, match=problem):
        read_itf(voting, "file", text)
