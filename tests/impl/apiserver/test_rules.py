"""Rules of custom resources in CEL. The tests that take `send` also run on a real kube-apiserver, which is their oracle."""

import subprocess
import sys
from random import Random
from typing import Any

import pytest

from kubeproof.impl.apiserver.alone import Alone
from tests.impl.apiserver.client import NOW, Client, Send

DEFINITIONS, WIDGETS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", "/apis/example.com/v1/widgets"
RULES, SPEC = "x-kubernetes-validations", "spec.validation.openAPIV3Schema.properties[spec]"
NUMBER, TEXT = {"type": "integer"}, {"type": "string", "maxLength": 50}
KEYED = {"x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["name"]}


def fields(**properties: Any) -> dict[str, Any]:
    return {"type": "object", "properties": properties}


def listed(items: Any, most: int = 7) -> dict[str, Any]:
    return {"type": "array", "items": items, "maxItems": most}


def ruled(schema: Any, rule: str, **options: Any) -> dict[str, Any]:
    return schema | {RULES: [*schema.get(RULES, ()), {"rule": rule, **options}]}


def definition(spec: Any) -> dict[str, Any]:
    version = {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": fields(spec=spec)}}
    names = {"kind": "Widget", "plural": "widgets"}
    spec = {"group": "example.com", "scope": "Cluster", "names": names, "versions": [version]}
    return {"metadata": {"name": "widgets.example.com"}, "spec": spec}


def causes(response: tuple[int, Any]) -> list[dict[str, str]]:
    code, body = response
    assert code in (200, 201, 422), body
    return body["details"]["causes"] if code == 422 else []


def refusals(send: Send, spec: Any) -> list[dict[str, str]]:
    return causes(send("POST", f"{DEFINITIONS}?dryRun=All", definition(spec)))


# ---- expressions

SCHEMA = fields(
    n=NUMBER,
    text=TEXT,
    mixed={"x-kubernetes-int-or-string": True},
    none=TEXT | {"nullable": True},
    a=fields(x=NUMBER),
    b=fields(x=NUMBER),
    numbers=listed(NUMBER),
    set=listed(TEXT) | {"x-kubernetes-list-type": "set"},
    named=listed(fields(name=TEXT) | {"required": ["name"]}) | KEYED,
    map={"type": "object", "additionalProperties": NUMBER, "maxProperties": 9},
    time={"type": "string", "format": "date-time"},
    span={"type": "string", "format": "duration"},
    data={"type": "string", "format": "byte"},
    namespace=TEXT,
    **{"max-age": NUMBER},
)
VALUE = {
    "n": 3,
    "text": "héllo world",
    "mixed": 3,
    "none": None,
    "a": {"x": 1},
    "numbers": [1, 2, 3],
    "set": ["a", "b"],
    "named": [{"name": "a"}, {"name": "b"}],
    "map": {"a": 1},
    "time": "2024-03-05T06:07:08+02:00",
    "span": "1d 2h",
    "data": "YWI=",
    "namespace": "shop",
    "max-age": 5,
}
TRUE = [
    "-7 / 2 == -3 && -7 % 2 == -1 && self.n > 2.5 && dyn(self.n) == 3.0 && dyn(true) != 1",
    "self.b.x == 1 || true",
    "self.numbers.exists(x, 1 / (x - 1) > 0) && !self.numbers.all(x, 1 / (x - 1) > 5)",
    "self.numbers.map(x, x > 1, x * 2) == [4, 6] && self.numbers.exists_one(i, x, i + x == 3)",
    "self.numbers.transformMapEntry(i, x, {string(x): i})['3'] == 2 && self.map.all(k, v, k.size() == v)",
    "self.set == ['b', 'a'] && ['b', 'a'] != self.set && size(self.set + ['a', 'c']) == 3",
    "self.named == [self.named[1], self.named[0]] && size(self.named + self.named) == 2",
    "!has(self.none) && self.?b.x.orValue(7) == 7 && [?self.?none, 'x'] == ['x'] && self.map[?'a'].optMap(x, x + 1).value() == 2",
    "self.max__dash__age == 5 && self.namespace == self.__namespace__ && type(self.mixed) == int",
    "self.time.getHours() == 4 && self.time.getMinutes('-03:30') == 37 && string(self.time).endsWith('+02:00')",
    "self.span == duration('26h') && string(duration('-1.5s')) == '-1.5s' && self.data == b'ab'",
    "string(1e6) == '1e+06' && string(123456.0) == '123456' && int('-12') + int(2.9) == -10",
    "self.text.charAt(1) == 'é' && self.text.lastIndexOf('o', 5) == 4 && self.text.split('', 3) == ['h', 'é', 'llo world']",
    "self.text.upperAscii().substring(0, 3) == 'HéL' && self.text.replace('l', '', 2) == 'héo world'",
    "self.set.join('-') == 'a-b' && strings.quote(' a '.trim()).size() == 3",
    r"self.text.matches('(?i)^H\\p{L}') && self.text.find('(l)+') == 'll' && 'abb'.findAll('b*') == ['', 'bb']",
    """'%.1f %x %s%%'.format([1234.5, 255, [1, 'a']]) == '1,234.5 ff [1, "a"]%'""",
    "self.numbers.isSorted() && self.numbers.sum() + self.numbers.min() == 7 && sets.equivalent(self.numbers, [3, 2, 1, 1])",
    "url('https://u@[::1]:80/a b?x=1&x=2#f').getHostname() == '::1' && url('/a b').getEscapedPath() == '/a%20b'",
    "url('/?x=1&x=2').getQuery() == {'x': ['1', '2']} && !['a', 'http://a:b', 'http://a/%z', 'http://a b'].exists(x, isURL(x))",
    "cidr('10.0.0.0/8').containsCIDR('10.1.0.0/16') && ip('10.0.0.1').isGlobalUnicast() && !ip.isCanonical('2001:DB8::1')",
    "!['01.2.3.4', '::ffff:1.2.3.4', 'fe80::1%e'].exists(x, isIP(x)) && string(cidr('10.1.2.3/8').masked()) == '10.0.0.0/8'",
    "quantity('1Ki').add(1).sub(quantity('1k')).asInteger() == 25 && quantity('1') == quantity('1000m') && !isQuantity('1K')",
    "quantity('1.5k').isInteger() && !quantity('1000m').isInteger()",
    "semver('1.0.0-2').isLessThan(semver('1.0.0-10')) && semver('v01.2', true).minor() == 2 && !isSemver('1.2')",
    "format.dns1123Label().validate('a-').hasValue() && !format.named('dns1123LabelPrefix').value().validate('a-').hasValue()",
]
FAILING = [
    *("self.b.x == 1 || false", "self.n / 0 == 1", "9223372036854775807 + self.n > 0", "self.numbers[3] == 1", "self.map.z == 1"),
    *("self.mixed.startsWith('a')", "self.text.matches(self.text + '(')", "quantity(self.text).isInteger()"),
]
WRONG = [
    *("self.n >", "self.other == 1", "self.n == 3.0", "self.a == self.b", "self.text == null", "size(self.a) == 1"),
    *("[1, 'a'].size() > 0", "self.text.matches('(')", "duration('1d') > self.span", "'%d'.format([self.text]) == ''"),
    *("dyn(true)", "self.text.all(x, true)", "jsonpatch.escapeKey('a') == ''", "has(Object{}.a)", "string(null) == ''"),
]


def outcome(send: Send, rule: str) -> str:
    """Evaluate a rule on a default, for which a dry run is enough."""
    found = "".join(each["message"] for each in refusals(send, ruled(SCHEMA | {"default": VALUE}, rule)))
    return "true" if not found else "false" if "failed rule" in found else "wrong" if "compile error" in found else "failing"


@pytest.mark.parametrize("rule", TRUE)
def test_values(send: Send, rule: str) -> None:
    assert (outcome(send, rule), outcome(send, f"!({rule})")) == ("true", "false")


@pytest.mark.parametrize("rule", FAILING + WRONG)
def test_mistakes(send: Send, rule: str) -> None:
    assert outcome(send, rule) == ("wrong" if rule in WRONG else "failing")


# ---- definitions


@pytest.mark.parametrize(
    ("rule", "cost"),
    [
        ("self.n > 0", 3),
        ("self.text.matches('^[a-z]+$')", 44),
        ("self.named.all(a, self.named.exists_one(b, a.name == b.name))", 1326),
        ("self.set.join('-').size() > 0", 145),
        ("self.map.all(k, k.matches('^[a-z]+$'))", 57),
    ],
)
def test_estimated_cost(send: Send, rule: str, cost: int) -> None:
    most = 10_000_000 // cost
    assert not refusals(send, listed(ruled(SCHEMA, rule), most))
    assert [each["reason"] for each in refusals(send, listed(ruled(SCHEMA, rule), most + 1))] == ["FieldValueForbidden"]


@pytest.mark.parametrize(
    ("spec", "field"),
    [
        (ruled(NUMBER, " ") | {"default": 1}, f"{RULES}[0].rule"),
        (ruled(NUMBER, "true\n&& true"), f"{RULES}[0].message"),
        (ruled(NUMBER, "true", reason="Other"), f"{RULES}[0].reason"),
        (ruled(NUMBER, "true", messageExpression="self"), f"{RULES}[0].messageExpression"),
        (ruled(NUMBER, "true", optionalOldSelf=False), f"{RULES}[0].optionalOldSelf"),
        (ruled(SCHEMA, "true", fieldPath=".numbers[0]"), f"{RULES}[0].fieldPath"),
        (listed(ruled(NUMBER, "self == oldSelf")), f"items.{RULES}[0].rule"),
        (ruled(NUMBER, "oldSelf.hasValue()", optionalOldSelf=True) | {"default": 1}, "default"),
        (ruled({"x-kubernetes-preserve-unknown-fields": True}, "true"), RULES),
    ],
)
def test_refused_definitions(send: Send, spec: Any, field: str) -> None:
    assert [each["field"] for each in refusals(send, spec)] == [f"{SPEC}.{field}"]


def test_an_expression_beyond_the_parser_is_refused_with_advice() -> None:
    [cause] = refusals(Client().send, ruled(NUMBER, " + ".join(["self"] * 220) + " > 0"))
    assert "(a + b) + (c + d)" in cause["message"]


# ---- objects


class Widgets(Client):
    def __init__(self, spec: Any) -> None:
        super().__init__()
        assert self.send("POST", DEFINITIONS, definition(spec))[0] == 201

    def written(self, spec: Any) -> list[dict[str, str]]:
        """Create or replace the widget, and return the causes."""
        code, old = self.send("GET", f"{WIDGETS}/a")
        new = {"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": "a"}, "spec": spec}
        return causes(self.send("PUT", f"{WIDGETS}/a", old | {"spec": spec}) if code == 200 else self.send("POST", WIDGETS, new))

    def blamed(self, spec: Any) -> list[str]:
        return [each["field"] for each in self.written(spec)]


def test_a_broken_rule_names_its_field_reason_and_message() -> None:
    options = {"fieldPath": ".a.x", "reason": "FieldValueForbidden", "messageExpression": "'n is %d'.format([self.n])"}
    widgets = Widgets(ruled(SCHEMA, "self.a.x > 0", message="too small", **options))
    cause = {"field": "spec.a.x", "reason": "FieldValueForbidden"}
    assert widgets.written({"a": {"x": 0}, "n": 4}) == [cause | {"message": "Forbidden: n is 4"}]
    assert widgets.written({"a": {"x": 0}}) == [cause | {"message": "Forbidden: too small"}]
    assert widgets.blamed({}) == ["spec"]
    assert widgets.blamed({"a": {"x": 0}, "n": "four"}) == ["spec.n", "<nil>"]
    assert widgets.blamed({"a": {"x": 1}}) == []


def test_transitions_pair_elements_by_their_keys() -> None:
    widgets = Widgets(listed(fields(name=TEXT, n=ruled(NUMBER, "self >= oldSelf")) | {"required": ["name"]}) | KEYED)
    assert widgets.blamed([{"name": "a", "n": 5}, {"name": "b", "n": 1}]) == []
    assert widgets.blamed([{"name": "b", "n": 2}, {"name": "a", "n": 4}]) == ["spec[1].n"]
    assert widgets.blamed([{"name": "a"}]) == []
    assert widgets.blamed([{"name": "a", "n": 0}]) == []


def test_values_that_break_a_new_rule_may_stay_while_they_are_unchanged() -> None:
    small = ruled(NUMBER, "self < 3")
    widgets = Widgets(fields(a=NUMBER, b=NUMBER, all=listed(NUMBER)))
    widgets.written({"a": 5, "all": [5]})
    widgets.patch(f"{DEFINITIONS}/widgets.example.com", definition(fields(a=small, b=small, all=listed(small))))
    assert widgets.blamed({"a": 5, "all": [5], "b": 1}) == []
    assert sorted(each.partition(":")[0] for each in widgets.warnings) == ["spec.a", "spec.all[0]"]
    assert sorted(widgets.blamed({"a": 4, "all": [5, 1]})) == ["spec.a", "spec.all[0]"]


def test_a_transition_rule_also_binds_a_value_that_is_unchanged() -> None:
    widgets = Widgets(fields(revision=ruled(NUMBER, "self > oldSelf"), size=NUMBER))
    assert widgets.blamed({"revision": 1, "size": 1}) == []
    assert widgets.blamed({"revision": 1, "size": 2}) == ["spec.revision"]
    assert widgets.blamed({"revision": 2, "size": 2}) == []


def test_a_rule_stops_at_the_cost_at_which_kubernetes_stops_it() -> None:
    widgets = Widgets(ruled(ruled(listed(NUMBER, 3000), "self.all(x, x in self)"), "size(self) < 998"))
    [cause] = widgets.written([*range(998)])
    assert "cost limit exceeded" in cause["message"]
    assert widgets.written([*range(997)]) == []


def test_the_rules_of_an_object_share_a_budget() -> None:
    lists = listed(ruled(listed(TEXT, 700), "self.all(x, x in self)"), 19)
    [cause] = Widgets(fields(a=lists, b=lists)).written({name: [["x"] * 700] * 19 for name in "ab"})
    assert (cause["field"], "running out of cost budget" in cause["message"]) == ("spec.b[1]", True)


def test_a_server_without_libraries_says_what_it_skips() -> None:
    widgets = Widgets(NUMBER)
    widgets.server = Alone(lambda: NOW, Random(1))
    assert widgets.send("POST", DEFINITIONS, definition(ruled(NUMBER, "self > 0")))[0] == 201
    assert ["skipped the rules" in each for each in widgets.warnings] == [True]
    assert widgets.written(0) == []
    assert ["skipped the rules" in each for each in widgets.warnings] == [True]


def test_libraries_are_imported_on_first_use() -> None:
    libraries = "kubeproof.conformance.systems.kubernetes.in_process.libraries"
    code = f"import sys, {libraries}, kubeproof.impl.apiserver.alone; print(*sys.modules)"
    modules = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True).stdout.split()
    assert not {"re2", "kubeproof.impl.apiserver.cel.programs"} & {*modules}
