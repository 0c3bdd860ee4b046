"""Lists the kinds of excuse, from the declared options and keys, and from the source of the engines."""

import ast
import re
from collections import Counter

from tests.commands import ROOT
from tests.demands.declarations import list_declared

SOURCE = ROOT / "conformance"
EXCUSING = re.compile(r"[ .](--)?(accept|accepted|base|baseline|only-new|expect|expected|forbid|hazards|ignore)$")
"""A command with `--forbid` has hazards, which are excused without it."""
MAKES_EXCUSE = re.compile(
    r"(?<![\w.])(Excuse(\[\w+\])?|apply_excuses|try_accept|omit_accepted)\("
    r"|\bexcuse=(?!None\b|[\w.]+\.excuse\b)"
    r"|\.excused(\.add\(|\.update\(| \|= )|account\.excused if |else account\.excused\)|Account\(.*\bexcused="
)
CALLS_ACCEPT = re.compile(r"(?<![\w.])(?<!def )accept\(")
"""Sockets and searches have functions of that name, too."""


def list_excusing_options():
    """Return names such as `check --accepted` and `kubeproof.toml accept`."""
    return [name for name in list_declared() if EXCUSING.search(name)]


def list_sites(source):
    """Return the functions and constants that make excuses. A name ends in `*2` if two of its lines do."""
    patterns = [MAKES_EXCUSE, CALLS_ACCEPT] if "results.findings import" in source else [MAKES_EXCUSE]
    numbers = [
        number
        for number, line in enumerate(source.split("\n"), 1)
        if ("xcuse" in line or "accept" in line) and any(pattern.search(line) for pattern in patterns)
    ]
    if not numbers:
        return []
    tree = ast.parse(source)
    counts = Counter(_name_definition(tree, number) for number in numbers)
    return [name if count == 1 else f"{name}*{count}" for name, count in counts.items()]


def _name_definition(scope, line):
    for node in scope.body:
        if node.lineno <= line <= node.end_lineno:
            match node:
                case ast.ClassDef():
                    return _name_definition(node, line)
                case (
                    ast.FunctionDef(name)
                    | ast.AsyncFunctionDef(name)
                    | ast.Assign([ast.Name(name)])
                    | ast.AnnAssign(ast.Name(name))
                ):
                    return name
    return ""


def list_excusing_sites():
    """Return names such as `sweep/search.py: _strip`. The package `run` defines the excuses, and makes none."""
    files = [file for file in sorted(SOURCE.rglob("*.py")) if not file.is_relative_to(SOURCE / "run")]
    return [f"{file.relative_to(SOURCE).as_posix()}: {site}" for file in files for site in list_sites(file.read_text("utf-8"))]
