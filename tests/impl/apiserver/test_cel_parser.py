"""The syntax of CEL. cel-expr-python 0.1.4 gives the same trees and places of errors, except where cel-go is named."""

import re

import pytest

from kubeproof.conformance.systems.kubernetes.in_process.libraries import LIBRARIES
from kubeproof.impl.apiserver.cel.estimates import estimated_cost
from kubeproof.impl.apiserver.cel.parser import HEIGHT_MAX, NESTING_MAX, parse
from kubeproof.impl.apiserver.cel.programs import Budget, compile_
from kubeproof.impl.apiserver.cel.syntax import CompileError
from kubeproof.impl.apiserver.cel.values import Uint

pytestmark = pytest.mark.fast


def show(node):
    if node.kind in ("literal", "variable"):
        return node.name or repr(node.value)
    head = node.name if node.kind == "call" else f"{node.kind} {node.name}".strip()
    words = [head, *node.names, *(f"?{number}" for number in node.optional), *map(show, node.parts)]
    return f"({' '.join(words)})".replace("@result", "@")


TREES = {
    "a || b && c == d + e * -f": "(_||_ a (_&&_ b (_==_ c (_+_ d (_*_ e (-_ f))))))",
    "a - b - c in d < e": "(_<_ (@in (_-_ (_-_ a b) c) d) e)",
    "a && b && c && d && e": "(_&&_ (_&&_ (_&&_ a b) c) (_&&_ d e))",
    "a ? b : c ? d : e": "(_?_:_ a b (_?_:_ c d e))",
    "[!!a, --1, ---1, !-1, a-1, -1.f()]": "(list a 1 (-_ 1) (!_ -1) (_-_ a 1) (method f -1))",
    ".a.if.?b[?0][1].`c-d` // note": "(select c-d (_[_] (_[?_] (_?._ (select if .a) 'b') 0) 1))",
    "[{1: 2, ?3: 4,}, ?.A.b{c: 5, ?d: 6}]": "(list ?1 (map ?1 1 2 3 4) (struct A.b c d ?1 5 6))",
    "has(a.b) || r.all(x)": "(_||_ (has b a) (method all r x))",
    "r.all(x, p)": "(loop @ x r True (@not_strictly_false @) (_&&_ @ p) @)",
    "r.exists(k, v, p)": "(loop @ k v r False (@not_strictly_false (!_ @)) (_||_ @ p) @)",
    "r.exists_one(x, p)": "(loop @ x r 0 True (_?_:_ p (_+_ @ 1) @) (_==_ @ 1))",
    "r.filter(x, p)": "(loop @ x r (list) True (_?_:_ p (_+_ @ (list x)) @) @)",
    "r.transformList(k, v, e)": "(loop @ k v r (list) True (_+_ @ (list e)) @)",
    "r.transformMap(k, v, p, e)": "(loop @ k v r (map) True (_?_:_ p (cel.@mapInsert @ k e) @) @)",
    "r.transformMapEntry(k, v, e)": "(loop @ k v r (map) True (cel.@mapInsert @ e) @)",
    "r.optMap(x, e)": (
        "(_?_:_ (method hasValue r) (optional.of (loop x #unused (list) (method value r) False x e)) (optional.none))"
    ),
    "f().optFlatMap(x, e)": (
        "(loop @target #unused (list) (f) False @target"
        " (_?_:_ (method hasValue @target) (loop x #unused (list) (method value @target) False x e) (optional.none)))"
    ),
    "[,]": "(list)",  # cel-go
}
LITERALS = {
    "-9223372036854775808": -(2**63),
    "0xFFFFFFFFFFFFFFFFu": Uint(2**64 - 1),
    "007": 7,
    "-.5e1": -5.0,
    "null": None,
    r"'\a\?\x41\101\u00e9\U0001F600\xff'": "\a?AAé😀ÿ",
    r"b'\xff\377é'": b"\xff\xff\xc3\xa9",
    '""""a\r\n"""': '"a\n',
    r"bR'\d'": b"\\d",
    r"r'\'": "\\",  # cel-go
}
MISTAKES = {
    "a <=": "1:5: Syntax error: expected an expression, got the end",
    "a &&\n  (b": "2:5: Syntax error: expected ')'",
    "a b": "1:3: Syntax error: expected an operator, got 'b'",
    "a ? b ? c : d : e": "1:7: Syntax error: expected ':'",
    "f(1,)": "1:5: Syntax error",
    "-!a": "1:2: Syntax error",
    "a.in": "1:3: Syntax error: expected the name of a field",
    "a = b": "1:3: Syntax error: unexpected character '='",
    "'a\nb'": "1:1: Syntax error: unterminated string literal",
    "9223372036854775808": "1:1: Syntax error: invalid int literal",
    "1" * 5000: "1:1: Syntax error: invalid int literal",
    "18446744073709551616u": "1:1: Syntax error: invalid uint literal",
    r"'\400'": r"1:1: Syntax error: illegal escape sequence \4",
    r"b'\u0041'": "1:1: Syntax error: illegal escape sequence",
    r"'\ud800'": "1:1: Syntax error: invalid code point",
    "namespace.a": "1:1: reserved identifier: namespace",
    "has(a)": "1:5: has() argument must be a field selection",
    "r.all(1, p)": "1:7: all() variable name must be a simple identifier",
    "r.all(k, k, p)": "1:7: all() second variable must be different",
    "r.sortBy(1, e)": "1:10: sortBy() variable name must be a simple identifier",  # cel-go
    " " * 100_000 + "a": "larger than codepoint limit 100000",
}


@pytest.mark.parametrize("text", TREES)
def test_trees(text):
    assert show(parse(text)) == TREES[text]


@pytest.mark.parametrize("text", LITERALS)
def test_literals(text):
    value = parse(text).value
    assert (type(value), value) == (type(LITERALS[text]), LITERALS[text])


@pytest.mark.parametrize("text", MISTAKES, ids=lambda text: text[:24])
def test_mistakes_are_named_with_their_place(text):
    with pytest.raises(CompileError, match=re.escape(MISTAKES[text])):
        parse(text)


@pytest.mark.parametrize(
    ("before", "after", "most", "value"),
    [
        ("(", ")", NESTING_MAX, 1),
        ("int(", ")", NESTING_MAX, 1),
        ("false ? 0 : ", "", NESTING_MAX, 1),
        ("", " + 1", HEIGHT_MAX, HEIGHT_MAX + 1),
    ],
)
def test_the_deepest_expressions_run_and_deeper_ones_are_refused(before, after, most, value):
    program = compile_(LIBRARIES, f"{before * most}1{after * most}", {})
    assert program.evaluate({}, Budget()) == value
    assert estimated_cost(program.tree, lambda _: None) <= most
    for depth in (most + 1, 5000):
        with pytest.raises(CompileError, match=f"kubeproof reads {most} levels"):
            parse(f"{before * depth}1{after * depth}")


def test_a_chain_of_conditions_has_any_length():
    assert compile_(LIBRARIES, "false || " * 1000 + "true", {}).evaluate({}, Budget()) is True
