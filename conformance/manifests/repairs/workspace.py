"""Checks a pull request again with some edits, in a copy. The working tree is only read."""

import os
import shutil
from collections.abc import Callable, Iterable
from pathlib import Path

from kubeproof.conformance.manifests.pull_requests.base import Base
from kubeproof.conformance.manifests.repairs.edits import Edits, apply_edits, group_by_file, read_editable, split_lines
from kubeproof.conformance.manifests.repairs.secrecy import list_confidential_lines
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.systems.kubernetes.inputs.repository.checkouts import enter_checkout, find_checkout

Check = Callable[[Base], Iterable[Result]]
"""Compares the working directory with a base."""


class Workspace:
    """A copy of the base with the changed files of the working tree, in the empty folder `scratch`. Raises OSError."""

    def __init__(self, base: Base, check: Check, scratch: Path) -> None:
        root = find_checkout(Path()).root
        self._base = base
        self._check = check
        self._root = root.resolve()
        self._copy = scratch.resolve() / self._root.name
        self._folder = self._copy / Path.cwd().relative_to(self._root)
        shutil.copytree(base.folder / root, self._copy, symlinks=True)
        self._take_over(base.files)

    def allows(self, edits: Edits) -> bool:
        """Return whether edits are of the repository's own files, and write nothing confidential."""
        for name, own in group_by_file(edits).items():
            file = Path(name)
            text = read_editable(file)
            is_ignored = file.exists() and not (self._folder / file).exists()
            if text is None or is_ignored or not self._is_inside(file):
                return False
            written = [line for edit in own for line in split_lines(edit.text)]
            if not list_confidential_lines(name, apply_edits(text, own), is_written=True).isdisjoint(written):
                return False
        return True

    def check_with(self, edits: Edits) -> list[Result]:
        """Return the results of the pull request with edits that it allows. Raises OSError."""
        groups = {Path(name): own for name, own in group_by_file(edits).items()}
        for file, own in groups.items():
            target = self._clear(file)
            if text := apply_edits(read_editable(file) or "", own):
                target.parent.mkdir(parents=True, exist_ok=True)
                target.write_bytes(text.encode())
        with enter_checkout(self._folder):
            results = [*self._check(self._base.restart(groups))]
        self._take_over(groups)
        return results

    def _take_over(self, files: Iterable[Path]) -> None:
        targets = {file: self._clear(file) for file in files if self._is_inside(file)}
        for file, target in targets.items():
            if file.is_file():
                target.parent.mkdir(parents=True, exist_ok=True)
                shutil.copy(file, target)

    def _clear(self, file: Path) -> Path:
        """Remove a file from the copy, with the folders that become empty, as git does. Return its path there."""
        target = Path(os.path.normpath(self._folder / file))
        if target.is_symlink() or target.is_file():
            target.unlink()
            for folder in target.parents:
                if folder == self._folder or folder.is_symlink() or any(folder.iterdir()):
                    break
                folder.rmdir()
        return target

    def _is_inside(self, file: Path) -> bool:
        """Whether a file lies in the copy. A link to a folder may lead back into the working tree."""
        return (self._folder / file).parent.resolve().is_relative_to(self._copy)
