"""Finds what the checkout of a runner lacks. Both sides of a pull request lack the same, so it would look like an old error."""

import os
import shlex
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path

from kubeproof.conformance.manifests.applications.discovery import name_some
from kubeproof.conformance.manifests.pull_requests.changed_files import WIDEN
from kubeproof.conformance.run.results.machine import MachineFault
from kubeproof.conformance.systems.kubernetes.inputs.digests import walk_files
from kubeproof.conformance.systems.kubernetes.inputs.helm.charts import Unavailable
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import Application
from kubeproof.conformance.systems.kubernetes.inputs.repository.checkouts import (
    CONTENT_SUFFIXES,
    INIT_SUBMODULES,
    list_absent_submodules,
    list_flattened_links,
    list_hidden,
)
from kubeproof.conformance.systems.kubernetes.inputs.repository.git_filters import is_encrypted, locate_lfs_object


def explain_unchecked(applications: Sequence[Application], root: Path, base: Path, ref: str) -> Iterator[MachineFault]:
    """Yield what the checkout lacks of some changed applications that are not checked in full. Raises InvalidInput."""
    if not applications:
        return
    failed = [each for each in applications if each.error and not isinstance(each.error, Unavailable)]
    if failed and list_hidden(root):
        yield MachineFault(f"{name_some([each.name for each in failed])} cannot be rendered in this sparse checkout", WIDEN)
    sources = {path for each in applications for path in each.list_sources()}
    plain_folders = {Path(each.name) for each in applications if not (each.owner or each.chart or each.kustomization)}
    for folder in _select_related(list_absent_submodules(root), sources | plain_folders):
        yield MachineFault(f"the submodule {folder} is not checked out", INIT_SUBMODULES)
    for link in _select_related(list_flattened_links(root), sources):
        yield MachineFault(f"the symbolic link {link} is checked out as text", "clone with `git clone -c core.symlinks=true`")
    yield from find_pointers([file for source in sorted(sources) for file in walk_files(source)], base, ref)
    built = [each for each in failed if each.chart or each.owner]  # Other applications lose only the file itself.
    if locked := [
        str(file) for each in built for source in each.list_sources() for file in walk_files(source) if is_encrypted(file)
    ]:
        yield MachineFault(f"git-crypt has locked {name_some(locked)}", "run `git-crypt unlock` first")


def find_pointers(files: Iterable[Path], base: Path, ref: str) -> Iterator[MachineFault]:
    """Yield a fault for each manifest or packed chart of which one side has only a pointer of Git LFS."""
    for file in files:
        if file.suffix in CONTENT_SUFFIXES and (locate_lfs_object(file) or locate_lfs_object(base / file)):
            fix = f"install Git LFS, and run `git lfs pull && git lfs fetch origin $(git merge-base {shlex.quote(ref)} HEAD)`"
            yield MachineFault(f"this checkout lacks the content of {file}, which is in Git LFS", fix)


def _select_related(paths: Iterable[Path], sources: Iterable[Path]) -> Iterator[str]:
    """Yield the paths that are in a source, or contain one."""
    wholes = [Path(os.path.realpath(source)) for source in sources]
    for path in map(Path.resolve, paths):
        if any(path.is_relative_to(source) or source.is_relative_to(path) for source in wholes):
            yield os.path.relpath(path)
