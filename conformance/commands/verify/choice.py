"""Chooses what `verify` checks: a whole configuration, some manifests with its invariants, or what ships with kubeproof."""

import os
from collections.abc import Sequence
from pathlib import Path

import kubeproof
from kubeproof.conformance.commands.check.options import CheckOptions
from kubeproof.conformance.commands.configuration import (
    FILE,
    HERE,
    OWN_FILE,
    TABLE,
    expand_patterns,
    name_configuration,
    read_project,
)
from kubeproof.conformance.commands.configured_folder import enter_folder, find_folder, translate_path
from kubeproof.conformance.commands.execution import Execution
from kubeproof.conformance.commands.manifests.options import ManifestsOptions
from kubeproof.conformance.commands.options import reject_option
from kubeproof.conformance.commands.verify.entries import list_entries
from kubeproof.conformance.commands.verify.options import VerifyOptions
from kubeproof.conformance.commands.verify.project import SHARED_KEYS, Project
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.run import peek_header

UNCONFIGURED = (
    f"neither {OWN_FILE} nor {TABLE} in {FILE} says what to check; run `kubeproof init`, "
    "or `kubeproof verify .` for the manifests in this folder, or `kubeproof verify --shipped` for kubeproof itself"
)


def choose_project(options: VerifyOptions, execution: Execution) -> tuple[Project | None, Execution]:
    """Return the configuration to check, or None for what ships, and the execution in its folder. Raises InvalidInput.

    That folder is the current one until the resources of the execution are closed.
    """
    options.require_valid()
    if options.shipped:
        return None, execution
    folder = find_folder(options.files)
    files = [translate_path(file, folder) for file in options.files]
    if folder != HERE:
        execution.tell(f"using {name_configuration(folder)}; the paths in the result start at its folder")
        execution = execution._replace(out=execution.out and execution.out.absolute())
    execution.resources.enter_context(enter_folder(folder))
    project = read_project(HERE)
    if project and project.out and folder != HERE:  # The user pastes the printed command `replay` in another folder.
        project.out = os.path.abspath(project.out)
    if project is None and _is_own_checkout() and not (files or options.no_shipped or options.base or options.release):
        return None, execution
    if options.quick:
        raise reject_option("--quick", "--quick shortens the checks of kubeproof itself: add --shipped, or omit it")
    if files and not (project and [*map(Path, files)] == [HERE] and _has_entries(project)):
        return _select_files(project or Project(), files), execution
    if project is not None:
        return project, execution
    if options.base and not options.no_shipped:
        return Project(manifests=["."]), execution
    raise InvalidInput("configuration", None, UNCONFIGURED)


def _is_own_checkout() -> bool:
    return Path(kubeproof.__file__).resolve().parent == Path.cwd()


def _has_entries(project: Project) -> bool:
    return bool(project.manifests or any(list_entries(project)))


def _select_files(project: Project, files: Sequence[str]) -> Project:
    """Return a configuration that checks only these manifests and Runs. Its entries for just these manifests apply."""
    runs = [file for file in files if peek_header(file)]
    manifests = [file for file in files if file not in runs]

    def names_them(entry: str | ManifestsOptions) -> bool:
        patterns = [entry] if isinstance(entry, str) else entry.files
        return {*map(Path, expand_patterns(patterns, HERE))} == {*map(Path, manifests)}

    named = [*filter(names_them, project.manifests)]
    if named and named == project.manifests and not runs and not any(list_entries(project)):
        return project  # It has nothing else, so `require` is about these files.
    shared = {key: getattr(project, key) for key in SHARED_KEYS}
    if not manifests:
        shared["invariants"] = {}  # They are about manifests, and none is named.
    entries = named or [ManifestsOptions(files=manifests)] if manifests else []
    return Project(manifests=entries, check=[CheckOptions(files=runs)] if runs else [], **shared)
