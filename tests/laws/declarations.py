"""Lists the kinds of excuse, from the declared options and keys, and from the source of the engines."""

import re

from tests.commands import ROOT
from tests.demands.declarations import list_declared

SOURCE = ROOT / "conformance"
EXCUSING = re.compile(r"[ .](--)?(accept|accepted|base|baseline|only-new|expect|expected|forbid|hazards|ignore)$")
"""A command with `--forbid` has hazards, which are excused without it."""
MAKES_EXCUSE = re.compile(
    r"(?<![\w.])(Excuse(\[\w+\])?|apply_excuses|try_accept|omit_accepted)\("
    r"|_replace\(.*\bexcuse=(?!None\b|self\._finding\.excuse)"
    r"|\.excused(\.add\(|\.update\(| \|= )|Account\(.*\bexcused="
)
CALLS_ACCEPT = re.compile(r"(?<![\w.])(?<!def )accept\(")
"""Sockets and searches have functions of that name, too."""


def list_excusing_options():
    """Return names such as `check --accepted` and `kubeproof.toml accept`."""
    return [name for name in list_declared() if EXCUSING.search(name)]


def makes_excuse(source):
    lines = "\n".join(line for line in source.splitlines() if "xcuse" in line or "accept" in line)
    return bool(MAKES_EXCUSE.search(lines) or ("results.findings import" in source and CALLS_ACCEPT.search(lines)))


def list_excusing_modules():
    """Return paths such as `sweep/hazards.py`. The package `run` defines the excuses, and makes none."""
    files = [file for file in sorted(SOURCE.rglob("*.py")) if not file.is_relative_to(SOURCE / "run")]
    return [file.relative_to(SOURCE).as_posix() for file in files if makes_excuse(file.read_text("utf-8"))]
