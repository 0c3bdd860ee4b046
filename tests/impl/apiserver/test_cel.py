"""What policies need of CEL, the functions that are new in Kubernetes 1.35, and expressions that would never end."""

from typing import Any

import pytest

from kubeproof.conformance.systems.kubernetes.in_process.libraries import LIBRARIES
from kubeproof.impl.apiserver.cel.authorizer import AUTHORIZER, Authorizer, Check, Decision
from kubeproof.impl.apiserver.cel.programs import Budget, compile_
from kubeproof.impl.apiserver.cel.syntax import CompileError
from kubeproof.impl.apiserver.cel.types import DYN
from kubeproof.impl.apiserver.cel.values import EvaluationError, Lazy, to_json


def evaluated(text: str, /, **variables: Any) -> Any:
    declared = {name: AUTHORIZER if name == "authorizer" else DYN for name in variables}
    return to_json(compile_(LIBRARIES, text, declared, has_patches=True).evaluate(variables, Budget()))


@pytest.mark.parametrize(
    ("text", "value"),
    [
        ("Object{spec: Object.spec{n: 1, ?m: optional.none()}}", {"spec": {"n": 1}}),
        ("JSONPatch{op: 'remove', path: '/' + jsonpatch.escapeKey('a/~')}", {"op": "remove", "path": "/a~1~0"}),
        ("[2, 1, 2].distinct().sort() + [[3], [4]].flatten().reverse() + lists.range(9).slice(7, 9)", [1, 2, 4, 3, 7, 8]),
        ("['bb', 'a'].sortBy(x, size(x))", ["a", "bb"]),
    ],
)
def test_values(text: str, value: Any) -> None:
    assert evaluated(text) == value


def test_a_variable_is_computed_once_and_only_if_it_is_read() -> None:
    waiting = [2, 1]
    assert evaluated("v.a + v.a", v=Lazy({"a": waiting.pop, "b": waiting.pop})) == 2
    assert waiting == [2]


def test_the_authorizer_gets_the_whole_question_and_two_fit_into_an_expression() -> None:
    asked: list[Check] = []
    authorizer = Authorizer(lambda check: asked.append(check) or Decision(True))
    text = "authorizer.serviceAccount('a', 'b').group('apps').resource('deployments').name('web').check('get').allowed()"
    with pytest.raises(EvaluationError, match="cost limit"):
        evaluated(" && ".join([text] * 3), authorizer=authorizer)
    assert asked == [Check(("a", "b"), "get", group="apps", resource="deployments", name="web")] * 2


@pytest.mark.parametrize(
    "text",
    [
        "lists.range(1000000000000).size()",
        "text.replace('a', text)",
        "text.split('').join(text)",
        "'%s'.format([lists.range(1000).map(x, text)])",
        "[[1]]" + ".map(x, x + x + x + x + x + x + x + x)" * 12,
        "[dyn(1)]" + ".map(x, [x, x, x, x, x, x, x, x, x, x])" * 12,
    ],
)
def test_no_value_fills_the_memory(text: str) -> None:
    with pytest.raises(EvaluationError, match=r"cost limit|too long|too large"):
        evaluated(text, text="a" * 300_000)


@pytest.mark.parametrize(
    ("text", "value"),
    [
        ("[7u + 2u, 7u - 7u, 7u * 2u, 7u / 2u, 7u % 2u]", [9, 0, 14, 3, 1]),
        ("[1.0 / 4.0, double('1e3'), double(2)]", [0.25, 1000.0, 2.0]),
        ("[1.0 / 0.0, -1.0 / 0.0, 0.0 / 0.0].map(x, string(x))", ["+Inf", "-Inf", "NaN"]),
        ("string(b'ab')", "ab"),
        ("b'ab'", "YWI="),
        ("string([duration('1s'), duration('1m')].sum())", "61s"),
        ("[optional.ofNonZeroValue(0), optional.ofNonZeroValue(2)].map(x, x.orValue(9))", [9, 2]),
        (
            "[optional.of(1) == optional.of(1), optional.of(1) == optional.of(2), optional.of(1) == optional.none()]",
            [True, False, False],
        ),
        ("optional.unwrap([optional.of(1), optional.none()])", [1]),
        ("['abab'.lastIndexOf('a'), 'abab'.lastIndexOf('', 3), 'abab'.lastIndexOf('c')]", [2, 3, -1]),
        ("'a,b'.split(',', 0)", []),
        ("'abc'.substring(1, 1)", ""),
        ("'1 2 3'.findAll('[0-9]', 2)", ["1", "2"]),
        ("'%x %X'.format(['Hello', b'lo'])", "48656c6c6f 6C6F"),
        ("'%s %s %s %s %s'.format([null, true, 1.5, b'ab', duration('1m')])", "null true 1.5 ab 60s"),
        ("'%s'.format([{'b': 2, 'a': 1}])", '{"a":1, "b":2}'),
    ],
)
def test_the_standard_library_of_cel_go(text: str, value: Any) -> None:
    assert evaluated(text) == value


@pytest.mark.parametrize(
    ("text", "error"),
    [
        ("1 % 0", "modulus by zero"),
        ("0u - 1u", "overflow"),
        ("18446744073709551615u + 1u", "overflow"),
        ("int(1e19)", "overflow"),
        ("uint(-1.0)", "overflow"),
        ("int(text)", "type conversion"),
        ("double(text)", "type conversion"),
        ("double('1e999')", "type conversion"),
        (r"string(b'\xff')", "invalid UTF-8"),
        ("0.0 / 0.0 < 1.0", "NaN"),
        ("text < 1", "no such overload"),
        ("text ? 1 : 2", "no such overload"),
        ("text.all(x, true)", "iterable"),
        ("[1][text]", "index type"),
        ("optional.none().value()", "dereference"),
        ("[1].filter(x, false).min()", "empty list"),
        ("[1].slice(0, 2)", "cannot slice"),
        ("[[1]].flatten(-1)", "non-negative"),
        ("'abc'.substring(2, 1)", "invalid substring range"),
        ("[1, 2].transformMapEntry(i, x, {'k': x})", "already exists"),
    ],
)
def test_errors(text: str, error: str) -> None:
    """Conversions of constants already fail when they are compiled."""
    with pytest.raises((CompileError, EvaluationError), match=error):
        evaluated(text, text="a")
