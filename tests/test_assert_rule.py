"""`python -O` removes assertions, so those of the source only read values. Do the work in a statement before the assertion."""

import ast
import re
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[1]
FOLDERS = ("benchmarks", "conformance", "impl", "models", "tools")
PURE = re.compile(
    r"(is|has)_\w+|isinstance|issubclass|callable|len|all|any|min|max|sum|abs|type|get|keys|values|items|startswith|endswith|match"
    r"|free_variables|make_initial_state|_make_comparable"
)
"""The functions that an assertion may call. Add one only if it changes nothing."""
PLAIN = re.compile(r"assert (isinstance\([\w., |]+\)|[\w. <>=!]+)(, \"[^\"]*\")?( +#.*)?")
"""Most assertions only narrow a type. Parsing their files would only take time."""


def list_effects(source):
    """Return the lines of the assertions that may have an effect. It cannot see one in a property or a subscript."""
    if all(PLAIN.fullmatch(line) for line in re.findall(r"\bassert[ (].*", source)):
        return []
    assertions = [node for node in ast.walk(ast.parse(source)) if isinstance(node, ast.Assert)]
    return [assertion.lineno for assertion in assertions if any(map(may_have_effect, ast.walk(assertion.test)))]


def may_have_effect(node):
    match node:
        case ast.Call(ast.Name(name) | ast.Attribute(attr=name)):
            return not PURE.fullmatch(name)
        case ast.Call() | ast.NamedExpr() | ast.Yield() | ast.YieldFrom() | ast.Await():
            return True
    return False


def test_no_assertion_has_an_effect():
    files = [file for folder in FOLDERS for file in sorted((ROOT / folder).rglob("*.py"))]
    assert files
    assert [f"{file.relative_to(ROOT)}:{line}" for file in files for line in list_effects(file.read_text())] == []


@pytest.mark.parametrize(
    ("source", "lines"),
    [
        ("assert not [*workers.work_on(key)]", [1]),
        ("assert names.setdefault(short, name) == name", [1]),
        ("assert isinstance(queue.pop(), Pod)", [1]),
        ("assert (\n    pod := other\n)", [1]),
        ("assert isinstance(pod, Pod)", []),
        ("assert len(pods) < 2, describe(pods)", []),
    ],
)
def test_effects_are_found(source, lines):
    assert list_effects(source) == lines
