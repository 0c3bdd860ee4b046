"""Only conformance/run/results/decision.py produces the verdicts `holds`, `violated` and `unknown` (ARCHITECTURE.md, "Rules")."""

import ast
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[1]
DECISION = ROOT / "conformance/run/results/decision.py"
DERIVED = {"HOLDS", "VIOLATED", "UNKNOWN"}


def list_produced_verdicts(source):
    """Return the lines that make a verdict. Comparing with one, looking one up and stating an `expected` one make none."""
    tree = ast.parse(source)
    harmless = set()
    for node in ast.walk(tree):
        match node:
            case ast.Compare():
                for operand in (node.left, *node.comparators):
                    harmless.update(getattr(operand, "elts", [operand]))
            case ast.Dict():
                harmless.update(node.keys)
            case ast.Subscript():
                harmless.add(node.slice)
            case ast.MatchValue():
                harmless.add(node.value)
            case ast.keyword(arg="expected") | ast.Assign([ast.Name("expected")]) | ast.AnnAssign(ast.Name("expected")):
                harmless.update(ast.walk(node))
    return sorted(node.lineno for node in ast.walk(tree) if is_verdict(node) and node not in harmless)


def is_verdict(node):
    match node:
        case ast.Attribute(ast.Name("Verdict") | ast.Attribute(attr="Verdict"), name):
            return name in DERIVED
        case ast.Call(ast.Name("Verdict")) | ast.Subscript(ast.Name("Verdict")):
            return True
        case ast.alias("Verdict", str()):
            return True
    return False


def test_only_the_decision_produces_verdicts():
    sources = {path: path.read_text() for path in sorted(ROOT.glob("conformance/**/*.py")) if path != DECISION}
    produced = [
        f"{path.relative_to(ROOT)}:{line}"
        for path, source in sources.items()
        if "results.verdict import" in source and "Verdict" in source
        for line in list_produced_verdicts(source)
    ]
    assert not produced, "report an Account, and call decide:\n" + "\n".join(produced)


@pytest.mark.parametrize(
    "source",
    [
        "verdict = Verdict.HOLDS",
        "Result(name, kind, Verdict.VIOLATED)",
        "TABLE = {Status.PROVED: Verdict.HOLDS}",
        "dict.fromkeys(names, verdict.Verdict.HOLDS)",
        "Verdict(row.verdict)",
        "Verdict['HOLDS']",
        "make(Verdict.HOLDS) is None",
        "from kubeproof.conformance.run.results.verdict import Verdict as V",
    ],
)
def test_the_rule_finds_a_produced_verdict(source):
    assert list_produced_verdicts(source) == [1]


@pytest.mark.parametrize(
    "source", ["verdict in (Verdict.HOLDS, Verdict.UNKNOWN)", "{Verdict.HOLDS: 'green'}", "Scenario(expected=Verdict.HOLDS)"]
)
def test_the_rule_allows_reading_a_verdict(source):
    assert list_produced_verdicts(source) == []
