"""Chooses the tests to run first where the record cannot tell what an edit reaches."""

import ast
import os
import subprocess
from collections.abc import Collection, Sequence, Set
from pathlib import Path, PurePosixPath

from tools.selection.record import Record

COMMANDS = PurePosixPath("conformance/commands")
FRONT_ENDS = (PurePosixPath("tests/conformance/cli"), PurePosixPath("tests/conformance/library"))
"""No folder of tests mirrors that of the commands, which are tested through the command line and the library."""


def list_edited_files(root: Path) -> list[PurePosixPath]:
    """Return the files with uncommitted changes. If there are none, return those that the last commit has changed."""
    status = _run_git(root, "status", "-z", "--no-renames", "--untracked-files=all")
    paths = [entry[len("XY ") :] for entry in status] or _run_git(
        root, "diff-tree", "-z", "-r", "--name-only", "--no-commit-id", "HEAD"
    )
    return [PurePosixPath(path) for path in paths]


def find_nearby_tests(edited: Collection[PurePosixPath], record: Record) -> list[str]:
    """Return the files of tests that import an edited module or are in its folders, as long as most files have never run.

    Those that are named after an edited file come first, and then those that import one.
    """
    known = {case_id.partition("::")[0] for case_id in record.cases}
    never_run = sorted(PurePosixPath(path) for path, seconds in record.due.items() if not seconds)
    if len(never_run) <= len(known):
        return []
    folders = {PurePosixPath(path).parent for path in record.files}
    nearest = {folder for path in edited for folder in _list_folders_of_tests(path, folders)}
    modules = {_name_module(path) for path in edited if path.suffix == ".py"}
    importers = {path for path in never_run if _imports_any(record.files[str(path)], modules)}
    nearby = [path for path in never_run if path in importers or path.parent in nearest]
    names = tuple(f"test_{path.stem.removeprefix('test_')}" for path in edited)
    return [str(path) for path in sorted(nearby, key=lambda path: (not path.name.startswith(names), path not in importers))]


def _list_folders_of_tests(path: PurePosixPath, folders: Collection[PurePosixPath]) -> Sequence[PurePosixPath]:
    """Return the folder that mirrors that of a file, or else the nearest one above it. Commands have their own folders."""
    if path.is_relative_to(COMMANDS):
        return FRONT_ENDS
    mirrored = path if path.is_relative_to("tests") else "tests" / path
    return [folder for folder in mirrored.parents if folder in folders][:1]


def _name_module(path: PurePosixPath) -> str:
    return ".".join(path.with_suffix("").parts).removesuffix(".__init__")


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
