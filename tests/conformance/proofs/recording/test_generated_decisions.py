"""Generates decisions in ordinary Python. Each is refused, or its recording does what Python does on concrete objects.

The oracle is the interpreter. It runs the same source without kubeproof, many times, and also with a first request that fails.
"""

import random
from collections import Counter
from contextlib import suppress
from itertools import product
from types import SimpleNamespace

import pytest

from kubeproof.conformance.proofs.custom_file import import_declaration
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.models.typed_store.concrete import Stored, evaluate
from kubeproof.models.typed_store.decisions import Guard

HELPERS = """import collections, contextlib, functools, itertools, operator, random
TABLE = {"x": "y", None: "x"}
ticks = itertools.count()
def either(value, other=None):
    return other if value is None else value
def is_late(calls=[]):
    calls.append(1)
    return len(calls) > 3
def attempt(function):
    try:
        return function()
    except Exception:
        return "y"
"""
DESIGN = """from kubeproof.spec import Design
design = Design("generated")
Token = design.value("Token")
Account = design.kind("Account")
Account.field("token", Token)
Account.field("wanted", Token)
design.controller(decide)
"""
# V is a value, C a constant, T a test for Python, F a formula and S a statement. The first two of each end the recursion.
CAREFUL = {
    "C": ["'x'", "'y'", "str($C)", "TABLE.get($C, 'x')", "('%s' % $C)", "either(None, $C)", "attempt(lambda: TABLE[$C])"],
    "V": ["a.token", "a.wanted", "$C", "None", "($V if $T else $V)", "[$V, $V][1]", "dict(k=$V).get('k')", "(lambda v: v)($V)"],
    "T": ["True", "False", "(either($C) is None)", "($C in TABLE)", "($C == $C)", "(not $T)", "isinstance($V, list)"],
    "F": [
        "(a.token == a.wanted)",
        "(a.token != 'x')",
        "(a.wanted == $C)",
        "($F | $F)",
        "functools.reduce(operator.and_, [$F, $F])",
    ],
    "S": ["do.patch(a, token=$V)", "do.require($F)", "if $T:\n $S\nelse:\n $S", "for _ in range(2):\n $S"],
}
CARELESS = {
    "C": ["random.choice('xxxy')", "str(next(ticks) // 3)", "str($V)", "('%s' % $V)", "type($V).__name__", "repr([$V])"],
    "V": ["either($V, $V)", "TABLE.get($V)", "($V or $V)", "attempt(lambda: $V.upper())", "next(map(TABLE.get, [$V]))"],
    "T": [
        *("is_late()", "$F", "(either($V) is None)", "($V in TABLE)", "($V in [$V])", "isinstance($V, str)", "([$V] == [$V])"),
        *("(len({$V, $V}) > 1)", "(len([*{$V: 1, $V: 2}]) > 1)", "operator.is_($V, None)", "collections.Counter([$V])['x']"),
        *("({$V: 1} == {'x': 1})", "(TABLE.keys() & [$V])", "hasattr($V, 'upper')", "[$V].count(None)"),
    ],
    "F": ["($F and $F)"],
    "S": [
        *("try:\n $S\nexcept Exception:\n $S", "try:\n $S\nfinally:\n $S", "with contextlib.suppress(Exception):\n $S"),
        *("match $V:\n case None:\n  $S", "attempt(lambda: do.patch(a, token=$V))"),
    ],
}


def generate(template, rng, carelessness, depth=3):
    text, *parts = template.split("$")
    for part in parts:
        forms = CAREFUL[part[0]][:2] if depth <= 0 else (CARELESS if rng.random() < carelessness else CAREFUL)[part[0]]
        margin = text.rpartition("\n")[2]
        text += generate(rng.choice(forms), rng, carelessness, depth - 1).replace("\n", f"\n{margin}") + part[1:]
    return text


class ConcreteDo:
    def __init__(self, fields, fails):
        self.fields = fields
        self.fails = fails
        self.is_enabled = True
        self.sent = []

    def get(self, _kind):
        return SimpleNamespace(**self.fields)

    def require(self, condition):
        self.is_enabled = self.is_enabled and condition

    def patch(self, _account, token):
        if self.is_enabled:
            self.sent.append(token)
            if self.fails and len(self.sent) == 1:
                raise ConnectionError


def list_recorded_requests(decision, fields):
    read, *operations = decision.operations
    bindings = {read.version: Stored(read.version.kind, fields)}
    for operation in operations:
        if not isinstance(operation, Guard):
            yield evaluate(operation.assignments[0].value, bindings)
        elif not evaluate(operation.condition, bindings):
            return


def agrees(source, decision):
    names = {"Account": None}
    exec(source, names)
    for token, wanted, fails in product((None, "x", "y"), (None, "x", "y"), (False, True)):
        do = ConcreteDo({"token": token, "wanted": wanted}, fails)
        with suppress(ConnectionError):
            names["decide"](do)
        if do.sent != [*list_recorded_requests(decision, do.fields)][: 1 if fails else None]:
            return False
    return True


def write_source(seed, carelessness):
    template = "def decide(do):\n a = do.get(Account)\n $S\n do.patch(a, token=$V)\n"
    return HELPERS + generate(template, random.Random(seed), carelessness)


def compare(folder, seeds, carelessness):
    outcomes = Counter()
    for seed in seeds:
        source = write_source(seed, carelessness)
        (folder / "design.py").write_text(source + DESIGN)
        try:
            with import_declaration(str(folder / "design.py")) as found:
                assert agrees(source, found.design.decisions["decide"]), source.removeprefix(HELPERS)
            outcomes["agreed"] += 1
        except InvalidInput:
            outcomes["refused"] += 1
    return outcomes


@pytest.mark.parametrize("count", [pytest.param(120, marks=pytest.mark.long), pytest.param(3000, marks=pytest.mark.slow)])
def test_a_careless_decision_agrees_or_is_refused(tmp_path, count):
    outcomes = compare(tmp_path, range(count), 0.2)
    assert min(outcomes["agreed"], outcomes["refused"]) > count / 5


@pytest.mark.parametrize("count", [pytest.param(40, marks=pytest.mark.long), pytest.param(100, marks=pytest.mark.slow)])
def test_a_careful_decision_agrees(tmp_path, count):
    assert compare(tmp_path, range(count), 0) == {"agreed": count}


def test_the_oracle_finds_wrong_recordings_without_the_rules():
    wrong = 0
    for seed in range(100):
        source, names = write_source(seed, 0.2), {}
        with suppress(TypeError, AttributeError):
            exec(source + DESIGN, names)
            wrong += not agrees(source, names["design"].decisions["decide"])
    assert wrong > 10
