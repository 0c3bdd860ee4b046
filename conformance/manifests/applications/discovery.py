"""Finds the applications that some settings name, and pairs each with its deployed version from `--from`.

This happens at each run, so a new chart, overlay or Application is checked without a change of the configuration.
"""

import os
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from fnmatch import fnmatchcase
from pathlib import Path

import msgspec

from kubeproof.conformance.manifests.applications.ledger import record_values
from kubeproof.conformance.manifests.reading.reading import NAMED_MAX
from kubeproof.conformance.manifests.settings import Settings
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.releases import choose_release
from kubeproof.conformance.run.text.english import format_count, join_with_and
from kubeproof.conformance.systems.kubernetes.inputs.applying.deployers import Deployer
from kubeproof.conformance.systems.kubernetes.inputs.decoding.reported_versions import list_reported_versions, may_report_versions
from kubeproof.conformance.systems.kubernetes.inputs.gitops.builds import Repository
from kubeproof.conformance.systems.kubernetes.inputs.gitops.following import follow_owners, has_owners, number_namesakes
from kubeproof.conformance.systems.kubernetes.inputs.gitops.helmfile import find_helmfiles, follow_helmfiles
from kubeproof.conformance.systems.kubernetes.inputs.helm.assignments import read_assignments
from kubeproof.conformance.systems.kubernetes.inputs.helm.charts import ChartStore, Incomplete
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import read_manifests
from kubeproof.conformance.systems.kubernetes.inputs.remote.downloads import Downloads
from kubeproof.conformance.systems.kubernetes.inputs.rendering.overrides import Overrides
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import (
    HIDDEN,
    Application,
    find_applications,
    find_deployed_values,
    find_predecessor,
)
from kubeproof.conformance.systems.kubernetes.inputs.repository.checkouts import Checkout, find_checkout

Versions = list[tuple[Application, Application | None]]
"""Applications, each with its deployed version unless it is new."""


def discover(settings: Settings, limits: Limits, store: ChartStore, checkout: Checkout | None = None) -> list[Application]:
    """Return the applications, at least one. Raises InvalidInput and LimitReached."""
    return select_wanted(discover_all(settings, limits, store, checkout), settings)


def is_excluded(name: str, settings: Settings) -> bool:
    """Return whether the user excludes a path or an application."""
    matching = [
        pattern
        for pattern in settings.exclude
        if any(fnmatchcase(os.path.normpath(name), os.path.normpath(pattern) + ending) for ending in ("", "/*", " *"))
    ]
    if matching:
        record_values("exclude", matching)
    return bool(matching)


def is_covered(file: Path, settings: Settings) -> bool:
    """Return whether the search for applications would come to a file, as far as its path tells."""
    for path in settings.files:
        parts = Path(os.path.relpath(file, path)).parts
        if all(part in HIDDEN or not part.startswith(".") for part in parts):  # That also rejects "..".
            return not is_excluded(str(file), settings)
    return False


def select_wanted(applications: Sequence[Application], settings: Settings) -> list[Application]:
    """Return the applications that are not excluded, at least one. Raises InvalidInput."""
    if wanted := [each for each in applications if not is_excluded(each.name, settings)]:
        return wanted
    raise InvalidInput("--exclude", None, f"expected it to leave something of {settings.subject}")


def discover_all(settings: Settings, limits: Limits, store: ChartStore, checkout: Checkout | None) -> list[Application]:
    """Return the applications, also those that are excluded by the name of their owner. Raises InvalidInput and LimitReached."""
    if not (settings.command or settings.files):
        raise InvalidInput("manifests", None, "expected files, or a command that prints manifests")

    def is_wanted(name: str) -> bool:
        return not is_excluded(name, settings)

    deployer = Deployer("helm", waits=True) if settings.wait else None
    found = []
    for application in find_applications(settings.files, limits, settings.values):
        files = tuple(filter(is_wanted, application.files))
        names = [application.name, *application.chart.values] if application.chart else [application.name]
        if all(map(is_wanted, names)) and (files or application.chart or application.kustomization or settings.command):
            found.append(replace(application, files=files, namespace=settings.namespace, deployer=deployer))
    overrides = Overrides(tuple(settings.values), read_assignments(settings.set, settings.set_string))
    found = [replace(each, chart=each.chart and each.chart._replace(assignments=overrides.assignments)) for each in found]
    releases: list[Application] = []
    helmfiles = [file for file in find_helmfiles(settings.files, limits) if is_wanted(str(file))]
    release = choose_release(settings.release, _peek_at_cluster(found, settings, limits, has_helmfiles=bool(helmfiles)))
    if helmfiles and not settings.command:
        folders = [Path(path).resolve() for path in settings.files]
        repository = Repository(checkout or find_checkout(helmfiles[0]), store, limits, folders, release, overrides)
        releases, found = follow_helmfiles(found, helmfiles, repository)
    found = follow_owners(found, settings.files, limits, store, checkout, release, releases, overrides)
    return [replace(each, choice=release) for each in _add_remote_parts([*number_namesakes(releases), *found], limits)]


def _peek_at_cluster(
    found: Sequence[Application], settings: Settings, limits: Limits, *, has_helmfiles: bool
) -> Iterator[object]:
    """Yield the versions in a dump that all applications share, if Helm may need them before the applications are read."""
    files = [file for first in found[:1] for file in first.files if all(file in other.files for other in found[1:])]
    if settings.deployed:
        files += [file for application in find_applications(settings.deployed, limits) for file in application.files]
    dumps = [file for file in files if may_report_versions(file, limits)]
    if dumps and (has_helmfiles or any(each.chart or each.kustomization for each in found) or has_owners(found, limits)):
        for dump in dumps:
            with suppress(InvalidInput):  # The second reading reports that.
                yield from list_reported_versions(read_manifests([dump], limits))


def _add_remote_parts(applications: Sequence[Application], limits: Limits) -> Iterator[Application]:
    """Yield the applications, and after a kustomization without an owner what stands for its remote parts."""
    for application in applications:
        overlay = None
        if application.kustomization and not application.error:
            with suppress(InvalidInput):  # Rendering it reports that.
                overlay = application.open_overlay(limits)
        if overlay is None:
            yield application
            continue
        if overlay.omission and isinstance(overlay.omission.error, Incomplete):
            yield replace(application, error=overlay.omission.error)
            continue
        yield replace(application, assumptions=(*application.assumptions, *overlay.assumptions))
        if overlay.omission:
            yield application.make_part(overlay.omission)


def find_versions(settings: Settings, limits: Limits, downloads: Downloads | None = None) -> Versions:
    """Return each application with its deployed version. Raises InvalidInput and LimitReached."""
    store = ChartStore(settings.charts, downloads)
    new = discover(settings, limits, store)
    if not settings.deployed:
        return [(application, None) for application in new]
    new = [application.advance() for application in new]
    former = msgspec.structs.replace(settings, files=settings.deployed, values=[])
    if (choice := new[0].choice) and choice.is_reported:  # The dump may be among the new files.
        former.release = choice.full_version
    if settings.values:
        # Without any file, each file of values in the chart would make an application of its own.
        former.values = find_deployed_values(settings.values, settings.files, settings.deployed) or [os.devnull]
    old = discover(former, limits, store)
    if len(new) == len(old) == 1:
        return [(new[0], old[0])]
    versions = [
        (application, find_predecessor(application, settings.files, old, settings.deployed, has_values=bool(settings.values)))
        for application in new
    ]
    if not any(deployed for _, deployed in versions):
        names = name_some([application.name for application in old])
        raise InvalidInput("--from", None, f"expected the same folders as in {settings.subject}, got {names}")
    return versions


def name_some(names: Sequence[str]) -> str:
    """Return the first few names, and the number of the others."""
    if len(names) <= NAMED_MAX:
        return join_with_and(names)
    return join_with_and([*names[:NAMED_MAX], format_count(len(names) - NAMED_MAX, "other")])
