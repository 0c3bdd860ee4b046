"""Reads the configuration of a user's repository: kubeproof.toml, or `[tool.kubeproof]` in its pyproject.toml.

It lists what `kubeproof verify` checks there, typically in CI: manifests, control planes, operators, components, traces,
scenarios, models and proofs, along with invariants and accepted violations. This module validates it, with the line of each
error, and expands its file patterns into single inputs.
"""

from __future__ import annotations

import re
import tomllib
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

import msgspec

from kubeproof.conformance.commands.toml_lines import find_line
from kubeproof.conformance.operators.options import Configured
from kubeproof.conformance.run.configuration import InvalidKey, convert, reject_key
from kubeproof.conformance.run.files import read_small
from kubeproof.conformance.run.releases import GivenRelease, read_release
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.scenarios.entries import ConformTable, FailoverEntry
from kubeproof.conformance.systems.kubernetes.inputs.descriptions import Description
from kubeproof.conformance.systems.kubernetes.manifests.settings import Accept, Settings
from kubeproof.impl.release import Release

if TYPE_CHECKING:
    from kubeproof.conformance.systems.kubernetes.invariants import Invariant
    from kubeproof.conformance.systems.kubernetes.manifests.accepted import Acceptance

FILE = "pyproject.toml"
OWN_FILE = "kubeproof.toml"
"""For repositories without a pyproject.toml. It has the keys of the table, without its heading."""
TABLE = "[tool.kubeproof]"
BYTES_MAX = 1 << 20


class Node(msgspec.Struct, forbid_unknown_fields=True):
    """An implementation of Raft, and the scenarios in which it is explored."""

    command: str
    scenarios: list[str]


class Refining(msgspec.Struct, forbid_unknown_fields=True):
    """A model, and the files with its mappings to specifications."""

    model: str
    refines: list[str]


class Project(msgspec.Struct, forbid_unknown_fields=True):
    """The table. Recordings and scenarios are files or patterns such as traces/*.ndjson; scenarios may be names that ship.

    Models, mappings, specifications, nodes and operators are programs, which run as tests do. `require` names properties that
    must be checked. Each entry of `manifests` is explored by itself, with all `invariants` and all that the user does `accept`.
    """

    check: list[str] = []
    replay: list[str] = []
    explore: list[str] = []
    models: list[str | Refining] = []
    prove: list[str] = []
    nodes: list[Node] = []
    require: list[str] = []
    manifests: list[str | Settings] = []
    invariants: dict[str, Any] = {}
    accept: list[Accept] = []
    kinds: list[Description] = []
    operators: list[Configured] = []
    release: GivenRelease = None
    """The release of Kubernetes for all manifests, scenarios and operators that name none themselves."""
    custom_controllers: list[str] = []
    """The controllers in the audit logs of `check` that are not compared with the reference."""
    failover: list[str | FailoverEntry] = []
    conform: ConformTable = msgspec.field(default_factory=ConformTable)


class Subject(NamedTuple):
    """One input to check. `node` is the implementation that is explored instead of the reference."""

    kind: str
    """check, replay, exploration or model."""
    name: str
    node: str | None = None
    refines: tuple[str, ...] = ()
    settings: tuple[str, ...] = ()
    custom_controllers: tuple[str, ...] = ()


def read_table(folder: Path) -> Any:
    """Return the configuration in a folder as TOML has it, or None if there is none. Raises InvalidInput."""
    own = _read_toml(folder / OWN_FILE)
    tools = _get_tool_table(_read_toml(folder / FILE))
    if own is not None and tools is not None:
        raise InvalidInput(str(folder / OWN_FILE), None, f"expected either this file or {TABLE} in {FILE}, got both")
    return tools if own is None else _get_tool_table(own) or own


def read_project(folder: Path) -> Project | None:
    """Return the configuration in a folder, or None if there is none. Raises InvalidInput."""
    table = read_table(folder)
    if table is None:
        return None
    try:
        project = convert(table, Project)
        _check_releases(project)
    except InvalidKey as error:
        raise locate_error(folder, error) from None
    return project


def locate_error(folder: Path, error: InvalidKey) -> InvalidInput:
    """Add the file and the line of the configuration to the error about one of its keys."""
    path = find_configuration(folder) or folder / FILE
    heading = ("tool", "kubeproof") if _get_tool_table(_read_toml(path)) else ()
    return InvalidInput(str(path), find_line(_read_text(path), (*heading, *error.keys)), error.describe())


def _check_releases(project: Project) -> None:
    """Raise InvalidKey for an unsupported release, before any entry has run."""
    given: dict[tuple[str | int, ...], GivenRelease] = {(): project.release}
    given |= {("manifests", index): entry.release for index, entry in enumerate(project.manifests) if not isinstance(entry, str)}
    given |= {("operators", index): entry.release for index, entry in enumerate(project.operators)}
    for keys, release in given.items():
        try:
            read_release(release)
        except InvalidInput as error:
            raise reject_key((*keys, "release"), error.args[-1]) from None


def find_configuration(folder: Path) -> Path | None:
    """Return the file with the configuration in a folder, if there is one."""
    if (folder / OWN_FILE).is_file():
        return folder / OWN_FILE
    with suppress(InvalidInput):
        if _get_tool_table(_read_toml(folder / FILE)) is not None:
            return folder / FILE
    return None


def name_configuration(folder: Path) -> str:
    """Return what messages call the configuration in a folder."""
    return str(folder / OWN_FILE) if (folder / OWN_FILE).is_file() else f"{folder / FILE}: {TABLE}"


def _read_toml(path: Path) -> dict[str, Any] | None:
    try:
        return tomllib.loads(_read_text(path)) if path.is_file() else None
    except (tomllib.TOMLDecodeError, UnicodeDecodeError) as error:
        raise InvalidInput(str(path), None, f"not valid TOML: {error}") from None
    except RecursionError:
        raise InvalidInput(str(path), None, "not valid TOML: its values are nested too deeply") from None


def _read_text(path: Path) -> str:
    return read_small(path, BYTES_MAX).decode("utf-8-sig")


def _get_tool_table(value: dict[str, Any] | None) -> Any:
    tools = (value or {}).get("tool")
    return tools.get("kubeproof") if isinstance(tools, dict) else None


def read_expectations(folder: Path) -> tuple[tuple[Invariant, ...], list[Acceptance]]:
    """Return the invariants for manifests and the accepted violations from the configuration in a folder."""
    from kubeproof.conformance.systems.kubernetes.invariants import read_invariants
    from kubeproof.conformance.systems.kubernetes.manifests.accepted import parse_configured

    if (project := read_project(folder)) is None:
        return (), []
    path = folder / (OWN_FILE if (folder / OWN_FILE).is_file() else FILE)
    lines = _read_text(path).split("\n")

    def find_pattern(pattern: str) -> int | None:  # tomllib tells no positions
        return next((number for number, line in enumerate(lines, 1) if re.match(rf"[^#]*{pattern}", line)), None)

    def find_key(*keys: str | int) -> int | None:
        line: int | None = locate_error(folder, reject_key(("invariants", *keys), "")).args[1]
        return line

    accepted = [parse_configured(entry, str(path), find_pattern(re.escape(entry.reason[:40]))) for entry in project.accept]
    invariants = read_invariants(project.invariants, str(path), find_key, has_tables=True)
    return tuple(invariant.resolve() for invariant in invariants), accepted


def read_former_invariants(folder: Path, current: Sequence[Invariant]) -> Sequence[Invariant]:
    """Return the valid invariants of a base. Without a usable configuration, it gets the current ones."""
    from kubeproof.conformance.systems.kubernetes.invariants import read_invariants

    project = None
    with suppress(InvalidInput):
        project = read_project(folder)
    if project is None:
        return current
    valid = []
    for name, given in project.invariants.items():
        with suppress(InvalidInput):
            [invariant] = read_invariants({name: given}, "the base", has_tables=True)
            valid.append(invariant.resolve())
    return valid


def list_manifests(project: Project, folder: Path, release: Release | None = None) -> Iterator[Settings]:
    """Yield the settings of each configured set of manifests. The files of one pattern belong together."""
    for entry in project.manifests:
        settings = Settings(files=[entry]) if isinstance(entry, str) else entry
        yield msgspec.structs.replace(
            settings,
            files=[*expand_patterns(settings.files, folder)],
            deployed=[*expand_patterns(settings.deployed, folder)],
            kinds=[*settings.kinds, *project.kinds],
            release=release or settings.release or project.release,
        )


def list_subjects(project: Project, folder: Path, release: Release | None = None) -> Iterator[Subject]:
    """Yield the configured traces, scenarios and models."""
    for kind, patterns in (("check", project.check), ("replay", project.replay), ("exploration", project.explore)):
        for name in expand_patterns(patterns, folder):
            settings = _choose_release(name, release, project.release) if kind == "exploration" else ()
            yield Subject(kind, name, settings=settings, custom_controllers=tuple(project.custom_controllers))
    for entry in project.models:
        yield Subject("model", entry) if isinstance(entry, str) else Subject("model", entry.model, refines=tuple(entry.refines))
    for node in project.nodes:
        for name in expand_patterns(node.scenarios, folder):
            yield Subject("exploration", name, node.command)


def _choose_release(name: str, selected: Release | None, default: GivenRelease) -> tuple[str, ...]:
    """Return the settings that give a scenario of Kubernetes the release of the command line, or else the repository's."""
    if not (selected or default):
        return ()
    from kubeproof.conformance.scenarios.scenario import load, select_release

    with suppress(InvalidInput):  # Its exploration reports that.
        scenario = load(name)
        if scenario.find_release() and (selected or scenario.release is None):
            return select_release(selected or default)
    return ()


def expand_patterns(patterns: Iterable[str], folder: Path) -> Iterator[str]:
    """Yield the files of each pattern. One that matches nothing is kept, so that its check reports it."""
    for pattern in patterns:
        has_wildcard = any(character in pattern for character in "*?[")
        if has_wildcard and (matches := _glob(pattern, folder)):
            yield from matches
        else:
            yield pattern


def _glob(pattern: str, folder: Path) -> list[str]:
    root = Path(pattern).anchor
    try:
        if root:
            return sorted(map(str, Path(root).glob(pattern.lstrip(root))))
        return sorted(str(path.relative_to(folder)) for path in folder.glob(pattern))
    except ValueError as error:
        raise InvalidInput(name_configuration(folder), None, f"{pattern}: {error}") from None
