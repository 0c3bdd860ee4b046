"""`[tool.kubeproof]` in a pyproject.toml: what `kubeproof verify` checks in a repository of one's own."""

from __future__ import annotations

import tomllib
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import NamedTuple

import msgspec

from kubeproof.conformance.run.files import read_small
from kubeproof.conformance.run.verdict import InvalidInput

FILE = "pyproject.toml"
TABLE = "[tool.kubeproof]"
BYTES_MAX = 1 << 20


class Node(msgspec.Struct, forbid_unknown_fields=True):
    """An implementation of Raft, and the scenarios in which it is explored."""

    command: str
    scenarios: list[str]


class Project(msgspec.Struct, forbid_unknown_fields=True):
    """The table. Recordings and scenarios are files or patterns such as traces/*.ndjson; scenarios may be names that ship.

    Models and nodes are programs, which run as tests do. `require` names properties that must be checked.
    """

    check: list[str] = []
    replay: list[str] = []
    explore: list[str] = []
    models: list[str] = []
    nodes: list[Node] = []
    require: list[str] = []


class Subject(NamedTuple):
    """Something to judge. `node` is the implementation that is explored instead of the reference."""

    kind: str
    """check, replay, exploration or model."""
    name: str
    node: str | None = None


def read_project(folder: Path) -> Project | None:
    """The table of the pyproject.toml in a folder; None if there is none. Raises InvalidInput."""
    path = folder / FILE
    if not path.is_file():
        return None
    try:
        found = tomllib.loads(read_small(path, BYTES_MAX).decode("utf-8-sig"))
    except (tomllib.TOMLDecodeError, UnicodeDecodeError) as error:
        raise InvalidInput(str(path), None, f"not valid TOML: {error}") from None
    except RecursionError:
        raise InvalidInput(str(path), None, "not valid TOML: its values are nested too deeply") from None
    tools = found.get("tool")
    table = tools.get("kubeproof") if isinstance(tools, dict) else None
    try:
        return None if table is None else msgspec.convert(table, Project)
    except msgspec.ValidationError as error:
        raise InvalidInput(str(path), None, f"{TABLE}: {error}") from None


def subjects(project: Project, folder: Path) -> Iterator[Subject]:
    """Everything that the table names. A pattern without any file stays as it is: judging it reports what is missing."""
    for kind, patterns in (("check", project.check), ("replay", project.replay), ("exploration", project.explore)):
        for name in _files(patterns, folder):
            yield Subject(kind, name)
    for name in project.models:
        yield Subject("model", name)
    for node in project.nodes:
        for name in _files(node.scenarios, folder):
            yield Subject("exploration", name, node.command)


def _files(patterns: Iterable[str], folder: Path) -> Iterator[str]:
    for pattern in patterns:
        yield from (_matches(pattern, folder) if any(c in pattern for c in "*?[") else []) or [pattern]


def _matches(pattern: str, folder: Path) -> list[str]:
    root = Path(pattern).anchor
    try:
        if root:
            return sorted(map(str, Path(root).glob(pattern.lstrip(root))))
        return sorted(str(path.relative_to(folder)) for path in folder.glob(pattern))
    except ValueError as error:
        raise InvalidInput(FILE, None, f"{TABLE}: {pattern}: {error}") from None
