"""Tells whether the files of a command line are all the manifests to which a configuration applies.

Only then does a shared invariant that selects nothing show a mistake. Otherwise it may be meant for the other files.
"""

import os
from collections.abc import Sequence
from pathlib import Path

from kubeproof.conformance.commands.configuration import expand_patterns, read_project
from kubeproof.conformance.commands.manifests.options import ManifestsOptions
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import find_applications


def has_all_manifests(options: ManifestsOptions, folder: Path, limits: Limits) -> bool:
    """Return whether some options read the objects of all entries of a configuration, or of its folder if it has none."""
    project = read_project(folder)
    listed = project.manifests if project else []
    entries = [ManifestsOptions(files=[entry]) if isinstance(entry, str) else entry for entry in listed or ["."]]
    if any(map(_alters_objects, (options, *entries))):
        return False
    try:
        paths = [str(folder / path) for entry in entries for path in expand_patterns(entry.files, folder)]
        return _list_sources(paths, limits) <= _list_sources(options.files, limits)
    except InvalidInput, LimitReached:
        return False


def _alters_objects(options: ManifestsOptions) -> bool:
    return bool(options.command or options.values or options.set or options.set_string or options.exclude or options.namespace)


def _list_sources(paths: Sequence[str], limits: Limits) -> set[str]:
    return {os.path.realpath(path) for application in find_applications(paths, limits) for path in application.list_sources()}
