"""Puts first the tests that are most likely to fail after an edit, and otherwise the cheapest."""

import ast
import os
import subprocess
from collections import Counter
from collections.abc import Collection, Sequence, Set
from pathlib import Path, PurePosixPath

from tools.selection.outline import name_module
from tools.tiers.table import read_table

COMMANDS = PurePosixPath("conformance/commands")
FRONT_ENDS = (PurePosixPath("tests/conformance/cli"), PurePosixPath("tests/conformance/library"))
"""No folder of tests mirrors that of the commands, which are tested through the command line and the library."""


def sort_test_files(root: Path, files: Collection[str]) -> list[str]:
    """Return those that are named after an edited file, then those that import one, then those in its folder, then the rest."""
    edited = _list_edited_files(root)
    folders = {PurePosixPath(file.relative_to(root).parent) for file in root.glob("tests/**/test_*.py")}
    nearest = {folder for path in edited for folder in _list_folders_of_tests(path, folders)}
    modules = {name_module(str(path)) for path in edited if path.suffix == ".py"}
    names = tuple(f"test_{path.stem.removeprefix('test_')}" for path in edited)
    seconds = Counter[str]()
    for function, row in read_table().items():
        seconds[function.partition("::")[0]] += round(row.seconds)

    def rank(file: str) -> tuple[bool, bool, bool, int, str]:
        path = PurePosixPath(file)
        is_importer = _imports_any((root / file).read_bytes(), modules)
        is_near = is_importer or path.parent in nearest
        return not is_near, not (is_near and path.name.startswith(names)), not is_importer, seconds[file], file

    return sorted(files, key=rank)


def _list_edited_files(root: Path) -> list[PurePosixPath]:
    """Return the files with uncommitted changes. If there are none, return those that the last commit has changed."""
    status = _run_git(root, "status", "-z", "--no-renames", "--untracked-files=all")
    paths = [entry[len("XY ") :] for entry in status] or _run_git(
        root, "diff-tree", "-z", "-r", "--name-only", "--no-commit-id", "HEAD"
    )
    return [PurePosixPath(path) for path in paths]


def _list_folders_of_tests(path: PurePosixPath, folders: Collection[PurePosixPath]) -> Sequence[PurePosixPath]:
    """Return the folder that mirrors that of a file, or else the nearest one above it. Commands have their own folders."""
    if path.is_relative_to(COMMANDS):
        return FRONT_ENDS
    mirrored = path if path.is_relative_to("tests") else "tests" / path
    return [folder for folder in mirrored.parents if folder in folders][:1]


def _imports_any(source: bytes, modules: Set[str]) -> bool:
    """Whether a source imports any of some modules. They are named without the package `kubeproof`, which is the checkout."""
    # Parsing all tests takes seconds, so only those are parsed that have the last part of a name.
    if not any(module.rpartition(".")[2].encode() in source for module in modules):
        return False
    try:
        tree = ast.parse(source)
    except SyntaxError:
        return True  # pytest reports that best, and the sooner the better.
    imported: list[str] = []
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            imported += [alias.name for alias in node.names]
        elif isinstance(node, ast.ImportFrom) and node.module:
            imported += [node.module, *(f"{node.module}.{alias.name}" for alias in node.names)]
    return not modules.isdisjoint(name.removeprefix("kubeproof.") for name in imported)


def _run_git(root: Path, *arguments: str) -> list[str]:
    listing = subprocess.check_output(["git", *arguments], cwd=root)
    return [os.fsdecode(entry) for entry in listing.split(b"\0") if entry]
