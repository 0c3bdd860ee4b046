"""What policies need of CEL, the functions that are new in Kubernetes 1.35, and expressions that would never end."""

from __future__ import annotations

from typing import Any

import pytest

from kubeproof.conformance.systems.kubernetes.host.libraries import LIBRARIES
from kubeproof.impl.apiserver.cel.authorizer import AUTHORIZER, Authorizer, Check, Decision
from kubeproof.impl.apiserver.cel.programs import Budget, compile_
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
