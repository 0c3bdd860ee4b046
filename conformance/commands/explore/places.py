"""Finds the lines of a user's files that a finding of a search concerns: its property, and its workloads."""

import ast
import re
from collections.abc import Iterable, Iterator
from pathlib import Path

from kubeproof.conformance.report.yaml_lines import QUOTE_LENGTH_MAX, find_line, quote_line
from kubeproof.conformance.run.reading.ndjson import is_regular_file
from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.run.results.details.exploration import ExplorationDetails, WorkloadSearch
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.scenarios.findings import NOT_AS_PINNED

DEFINITIONS = ("Property", "Recoverable", "Eventually")


def locate_finding(result: Result, id_: str, searches: Iterable[WorkloadSearch], run: Place | None) -> tuple[Place, ...]:
    """Return the workloads of some searches and the definition of a property, or else the input, or else the Run."""
    invariants = result.get_details(ExplorationDetails).invariants or {}
    places = [*dict.fromkeys(quote_line(search.place) for search in searches if search.place)]
    file = re.sub(r"\.py:\w+$", ".py", result.subject)  # A model may be FILE.py:NAME.
    if id_ in invariants:
        places.append(quote_line(invariants[id_]))
    elif is_regular_file(file):
        own = _locate_in_model(file, id_) if file.endswith(".py") else _locate_in_scenario(file, id_)
        if own.line or not places:
            places.append(own)
    if run and not places:
        return (run,)
    return tuple(places)


def locate_expectation(result: Result) -> tuple[Place, ...]:
    """Return where a user's scenario says which verdict it expects."""
    return (quote_line(Place("", result.subject, find_line(result.subject, ("expected",)))),)


def _locate_in_scenario(file: str, id_: str) -> Place:
    if id_ == NOT_AS_PINNED:
        return quote_line(Place("", file, find_line(file, ("distinct",))))
    place = quote_line(Place("", file, find_line(file, ("invariants", id_))))
    # For a property that is built in, the closest line is that of the key `invariants`.
    return place if id_ in (place.quote or "") else Place("", file, None)


def _locate_in_model(file: str, id_: str) -> Place:
    """Return the only call that defines a property, or else the function with its name, as for an operator."""
    try:
        source = Path(file).read_text(encoding="utf-8-sig")
        tree = ast.parse(source)
        (line,) = [*_find_definitions(tree, id_)] or _find_functions(tree, id_)
    except OSError, SyntaxError, ValueError:
        return Place("", file, None)
    quote = source.split("\n")[line - 1].strip()
    if len(quote) > QUOTE_LENGTH_MAX:
        quote = f"{quote[:QUOTE_LENGTH_MAX]}..."
    return Place("", file, line, quote=quote)


def _find_functions(tree: ast.AST, name: str) -> list[int]:
    return [node.lineno for node in ast.walk(tree) if isinstance(node, ast.FunctionDef) and node.name == name]


def _find_definitions(tree: ast.AST, id_: str) -> Iterator[int]:
    for node in ast.walk(tree):
        if isinstance(node, ast.Call) and ast.unparse(node.func).endswith(DEFINITIONS):
            names = [*node.args[:1], *[keyword.value for keyword in node.keywords if keyword.arg == "id"]]
            yield from (name.lineno for name in names if isinstance(name, ast.Constant) and name.value == id_)
