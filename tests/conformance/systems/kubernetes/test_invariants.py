"""Users' invariants in CEL."""

import pickle

import pytest

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.invariants import read_invariants
from kubeproof.conformance.systems.kubernetes.invariants.offences import View, find_offences
from kubeproof.impl.apiserver.registry.kinds import KINDS
from kubeproof.impl.apiserver.strategy import Kind

pytestmark = pytest.mark.fast

WIDGETS = Kind("demo.example", "v1", "Widget", "widgets", short_names=("wd",))
OBJECTS = {
    "pods": [{"metadata": {"name": name, "namespace": "a"}, "spec": {"nodeName": "n"}, "status": {}} for name in "ab"],
    "widgets": [{"spec": {"size": 2, "on": True}}],
}


def invariant(given, name="mine"):
    [found] = read_invariants({name: given}, "plan.yaml", lambda *keys: 6 + len(keys), taken=["available"])
    return found.resolve([*KINDS, WIDGETS])


def holds(given):
    return pickle.loads(pickle.dumps(invariant(given))).holds(lambda kind: OBJECTS.get(kind.plural, []))


@pytest.mark.parametrize(
    ("expression", "expected"),
    [
        ('objects("pods").size() <= 2', True),
        ('objects("pods").size() <= 1', False),
        ('objects("po") == objects("Pod") && objects("deployments.apps") == []', True),
        ('objects("wd").all(w, w.spec.size == objects("pods").size())', True),
        ('objects("widgets.demo.example")[0].spec.on', True),
        ('objects("pods").exists(p, p.metadata.namespace != "a" || has(p.metadata.deletionTimestamp))', False),
        ('objects("pods").all(p, "nodeName" in p.spec && p.status.?phase.orValue("") == "")', True),
    ],
)
def test_expressions_read_the_objects_of_their_kinds(expression, expected):
    assert holds(expression) is expected


def test_an_invariant_holds_always_unless_it_says_eventually():
    given = ["true", {"always": "true"}, {"eventually": "true"}]
    assert [invariant(each).is_eventual for each in given] == [False, False, True]
    assert read_invariants(None, "plan.yaml") == ()


@pytest.mark.parametrize(
    ("given", "message"),
    [
        ('objects("pods").size() <=', "7: invariants.mine: 1:26: Syntax error"),
        ('objects("pods").size()', "expected an expression that is true or false, got one of type int"),
        ('true || objects("pdos") == []', "got 'pdos', did you mean pods"),
        ('["pods"].all(k, objects(k) == [])', "expected one kind in quotes"),
        ("pods.size() == 0", "undeclared reference to 'pods'"),
        ('objects("pods").all(p, !has(p.spec.nodname))', "undefined field 'nodname'"),
        ('objects("pods").all(p, p.status.phase == "Running")', "fails: no such key: phase; a field that is empty"),
        ('objects("widgets")[0].spec.size', "expected true or false, got a value of type int"),
        ("lists.range(2000).all(a, lists.range(2000).all(b, a + b >= 0))", "cost limit"),
        ({"eventualy": "true"}, "8: invariants.mine.eventualy: expected one of always, eventually, did you mean eventually"),
        ({"always": "true", "eventually": "true"}, "expected either always or eventually"),
        (True, "expected an expression in CEL"),
        ({"always": " "}, "expected an expression in CEL"),
    ],
)
def test_what_is_neither_true_nor_false_is_an_error_with_its_place(given, message):
    with pytest.raises(InvalidInput, match=r"^plan\.yaml:[78]: invariants\.mine[^\n]*$") as raised:
        holds(given)
    assert message in str(raised.value)


@pytest.mark.parametrize("name", ["available", "two words", 3])
def test_names_are_identifiers_that_no_property_has(name):
    with pytest.raises(InvalidInput, match=r"expected (a|another) name"):
        invariant("true", name)


def test_a_list_is_no_map_of_invariants():
    with pytest.raises(InvalidInput, match="expected a map from names to expressions"):
        read_invariants(["true"], "plan.yaml")


@pytest.mark.parametrize(
    ("expression", "remark"),
    [
        ('objects("pods").size() * 2 > 5', '`objects("pods").size() * 2` is 4, expected > 5'),
        ('5 <= objects("pods").size() // pods\n  + 1', '`objects("pods").size() + 1` is 3, expected >= 5'),
        ('true && !(objects("pods").size() * 2 == 4)', '`objects("pods").size() * 2` is 4, expected != 4'),
    ],
)
def test_a_failed_comparison_names_the_expression_that_has_the_value(expression, remark):
    [finding] = find_offences(invariant(expression), View(lambda kind: OBJECTS[kind.plural]))
    assert finding.message == f"the invariant mine is false: {remark}"
