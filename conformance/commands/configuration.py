"""Reads the configuration of a user's repository: kubeproof.toml, or `[tool.kubeproof]` in its pyproject.toml.

It lists what `kubeproof verify` checks, and has invariants and defaults for other commands. verify/project.py declares its keys.
configured_folder.py finds it. This module validates it, with the line of each error, and expands its patterns of files.
"""

from __future__ import annotations

import os
import tomllib
from collections.abc import Iterable, Iterator
from contextlib import suppress
from itertools import takewhile
from pathlib import Path
from typing import TYPE_CHECKING, Any

from kubeproof.conformance.commands.toml_lines import find_line, reject_syntax
from kubeproof.conformance.run.disk.files import read_small
from kubeproof.conformance.run.disk.outputs import has_only_by_products, is_by_product, list_below
from kubeproof.conformance.run.replay.former_mix import migrate_configuration
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.configuration import InvalidKey, convert, reject_key
from kubeproof.conformance.run.settings.releases import check_release

if TYPE_CHECKING:
    from kubeproof.conformance.commands.verify.project import Project

HERE = Path()
"""The paths and commands of a configuration are relative to its folder, so `verify` makes that the current one."""
FILE = "pyproject.toml"
OWN_FILE = "kubeproof.toml"
"""For repositories without a pyproject.toml. It has the keys of the table, without its heading."""
TABLE = "[tool.kubeproof]"
BYTES_MAX = 1 << 20
DEPTH_MAX = 200
TOO_DEEP = "not valid TOML: its values are nested too deeply"


def read_table(folder: Path) -> Any:
    """Return the configuration in a folder as TOML has it, or None if there is none. Raises InvalidInput."""
    own = _read_toml(folder / OWN_FILE)
    tools = _get_tool_table(_read_toml(folder / FILE))
    if own is not None and tools is not None:
        raise InvalidInput(str(folder / OWN_FILE), None, f"expected either this file or {TABLE} in {FILE}, got both")
    table = tools if own is None else _get_tool_table(own) or own
    if isinstance(table, dict):
        migrate_configuration(table)
    return table


def read_release(folder: Path) -> str | None:
    """Return the release at the top of the configuration in a folder. Raises InvalidInput.

    For a command that needs nothing else of it, a broken configuration is an error only if it may name a release.
    """
    if not any(_may_name_release(folder / name) for name in (OWN_FILE, FILE)):
        return None
    table = read_table(folder)
    try:
        return check_release(table.get("release")) if isinstance(table, dict) else None
    except InvalidInput as error:
        raise locate_error(folder, reject_key(("release",), error.gist)) from None


def _may_name_release(path: Path) -> bool:
    text = read_start(path) if path.is_file() else b""
    return b"release" in text and (path.name == OWN_FILE or b"kubeproof" in text)


def read_start(path: Path) -> bytes:
    """Return the bytes of a configuration in which to look for a word. A file in UTF-16 has it too, and so gets its error."""
    with path.open("rb") as file:
        return file.read(BYTES_MAX).replace(b"\0", b"")


def read_project(folder: Path) -> Project | None:
    """Return the configuration in a folder, or None if there is none. Raises InvalidInput."""
    table = read_table(folder)
    if table is None:
        return None
    from kubeproof.conformance.commands.verify.project import Project, check_releases  # It has all commands' options.
    from kubeproof.conformance.commands.verify.slipped_keys import explain_slip, reject_slipped_invariants

    try:
        project = convert(table, Project)
        check_releases(project)
        reject_slipped_invariants(project)
    except InvalidKey as error:
        raise locate_error(folder, explain_slip(error, table)) from None
    return project


def locate_error(folder: Path, error: InvalidKey) -> InvalidInput:
    """Add the file and the line of the configuration to the error about one of its keys."""
    path = find_configuration(folder) or folder / FILE
    heading = ("tool", "kubeproof") if _get_tool_table(_read_toml(path)) else ()
    return InvalidInput(str(path), find_line(read_source(path), (*heading, *error.keys)), error.describe())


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
        table = tomllib.loads(read_source(path)) if path.is_file() else None
    except tomllib.TOMLDecodeError as error:
        raise reject_syntax(str(path), error) from None
    except ValueError as error:  # It is no UTF-8, or a number has too many digits.
        raise InvalidInput(str(path), None, f"not valid TOML: {error}") from None
    except RecursionError:
        raise InvalidInput(str(path), None, TOO_DEEP) from None
    if _is_deeper(table, DEPTH_MAX):  # tomllib reads a dotted key of any length without recursion.
        raise InvalidInput(str(path), None, TOO_DEEP)
    return table


def _is_deeper(value: Any, levels: int) -> bool:
    if not isinstance(value, dict | list):
        return False
    items = value.values() if isinstance(value, dict) else value
    return levels == 0 or any(_is_deeper(item, levels - 1) for item in items)


def read_source(path: Path) -> str:
    """Return the text of a configuration. Raises InvalidInput."""
    return read_small(path, BYTES_MAX).decode("utf-8-sig")


def _get_tool_table(value: dict[str, Any] | None) -> Any:
    tools = (value or {}).get("tool")
    return tools.get("kubeproof") if isinstance(tools, dict) else None


def expand_patterns(patterns: Iterable[str], folder: Path) -> Iterator[str]:
    """Yield the files of each pattern. One that matches nothing is kept, so that its check reports it."""
    for pattern in patterns:
        if _has_wildcard(pattern) and (matches := _glob(pattern, folder)):
            yield from matches
        else:
            yield pattern


def matches_nothing(name: str, folder: Path) -> bool:
    """Return whether a name is a pattern that no file matches."""
    try:
        return _has_wildcard(name) and not _glob(name, folder)
    except InvalidInput:
        return False


def _has_wildcard(name: str) -> bool:
    return any(character in name for character in "*?[")


def _glob(pattern: str, folder: Path) -> list[str]:
    root = Path(pattern).anchor
    try:
        if root:
            return sorted(map(str, _match_inputs(pattern.lstrip(root), Path(root))))
        return sorted(str(path.relative_to(folder)) for path in _match_inputs(pattern, folder))
    except ValueError as error:
        raise InvalidInput(name_configuration(folder), None, f"{pattern}: {error}") from None


def _match_inputs(pattern: str, folder: Path) -> Iterator[Path]:
    """Yield the matches of a pattern, except where a wildcard has matched what kubeproof writes."""
    named = folder.joinpath(*takewhile(lambda part: not _has_wildcard(part), Path(pattern).parts))
    _require_searchable(pattern, folder, named)
    for path in folder.glob(pattern):
        is_written = any(map(is_by_product, list_below(named, path))) or has_only_by_products(path)
        is_regression = pattern.endswith(".ndjson") and path.parent == named != folder  # The user has named its folder.
        if is_regression or not is_written:
            yield path


def _require_searchable(pattern: str, folder: Path, named: Path) -> None:
    """Raise InvalidInput if a pattern leads through a folder that may not be read. `glob` would skip that in silence."""
    parts = Path(pattern).parts
    for position, part in enumerate(parts):
        if position and parts[position - 1] == "**":  # These folders were just checked, and there may be many.
            continue
        needed = os.R_OK | os.X_OK if _has_wildcard(part) else os.X_OK
        leading = parts[: position + 1] if part == "**" else parts[:position]
        for parent in folder.glob("/".join((*leading, ""))) if leading else [folder]:
            # Another process may have removed the folder, and what kubeproof has written is no input anyway.
            if not os.access(parent, needed) and parent.exists() and not any(map(is_by_product, list_below(named, parent))):
                advice = "give this user access to it, or narrow the pattern"
                raise InvalidInput(str(parent), None, f"cannot be searched for {pattern}", advice=advice)
