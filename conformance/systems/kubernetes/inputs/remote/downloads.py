"""Gives the readers of a repository a local copy of each remote input. Both sides of a pull request get the same copy."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import read_mappings
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import CHART, SUFFIXES
from kubeproof.conformance.systems.kubernetes.inputs.remote.addresses import (
    Address,
    hide_credentials,
    parse_address,
    parse_base,
    split_tag,
)
from kubeproof.conformance.systems.kubernetes.inputs.remote.cache import FIXED, Download, Source, obtain, recall
from kubeproof.conformance.systems.kubernetes.inputs.remote.chart_versions import EXACT
from kubeproof.conformance.systems.kubernetes.inputs.remote.helm_settings import resolve_alias
from kubeproof.conformance.systems.kubernetes.inputs.remote.transfer import DownloadError, Forbidden, Hosts, Transfer

# The sources are imported when they are used, since asyncio and ssl would slow the start of each check.
if TYPE_CHECKING:
    from kubeproof.conformance.systems.kubernetes.inputs.remote.chart_repositories import Indexes

Confirmation = Callable[[Limits], bool]
"""Asks a host whether a cached copy is still current. If it is not, later downloads give the new content."""


class Copy(NamedTuple):
    """A downloaded file or folder, which is in the download `root`."""

    path: Path
    root: Path
    assumptions: tuple[str, ...] = ()

    def enter(self, name: str) -> Copy:
        """Return a file or folder in it. Raises DownloadError."""
        path = self.path / name
        if not os.path.exists(path) or not path.resolve().is_relative_to(self.root):
            raise DownloadError(f"it has no {name}")
        return self._replace(path=path.resolve())


class Downloads:
    """The downloads of one run from some hosts. The methods that fetch raise DownloadError and LimitReached."""

    def __init__(self, hosts: Sequence[str] = (), *, is_of_base: bool = False) -> None:
        self.hosts = Hosts(hosts, is_of_base=is_of_base)
        self._outcomes: dict[tuple[str, str], Download | DownloadError] = {}
        self._recalled: dict[tuple[str, str], Download | None] = {}
        self._indexes: Indexes = {}
        self._republished: list[str] = []
        self._cached: dict[str, list[str]] = {}
        """What comes from the cache since its download has failed, by the reason."""
        self._postponed: list[Confirmation] | None = None

    @contextmanager
    def trust_cache(self, postponed: list[Confirmation]) -> Iterator[None]:
        """Take exact versions and tags from the cache without asking their hosts, and add those questions to a list."""
        self._postponed = postponed
        try:
            yield
        finally:
            self._postponed = None

    def allows(self, url: str) -> bool:
        """Whether the host of a URL is listed."""
        address = parse_address(url)
        return address is not None and self.hosts.has(address)

    def advise(self, *errors: Forbidden) -> str:
        """Return the end of an advice, with the setting that would allow some downloads."""
        hosts = {error.host for error in errors if error.host}
        return f", or {self.hosts.advise(hosts)}" if hosts else ""

    def list_warnings(self) -> list[str]:
        """Return what was published again under its version, and what the cache has stood in for."""
        warnings = [f"{subject} was published again with other content, which is now used" for subject in self._republished]
        for reason, subjects in self._cached.items():
            warnings.append(f"the cached copy of {', '.join(subjects)} is used, since the download has failed: {reason}")
        return warnings

    def fetch_chart(self, repository: str, name: str, version: str, limits: Limits) -> Copy:
        """Return the folder of a chart from a repository or a registry. A name that ends in .tgz is that of a file."""
        url = f"{repository.rstrip('/')}/{name}"
        if repository.startswith("oci://"):
            url, tag = split_tag(url)
            name = url.rpartition("/")[2]
            version = tag or version
        elif not name.endswith(".tgz"):
            url = resolve_alias(repository)
        address = self.hosts.admit(url)

        from kubeproof.conformance.systems.kubernetes.inputs.remote.chart_repositories import IndexedChart
        from kubeproof.conformance.systems.kubernetes.inputs.remote.files import WebFile
        from kubeproof.conformance.systems.kubernetes.inputs.remote.registries import RegistryChart

        make_source: Callable[[Address, Transfer], Source] = partial(IndexedChart, name=name, indexes=self._indexes)
        if address.scheme == "oci":
            make_source = RegistryChart
        elif name.endswith(".tgz"):
            make_source = partial(WebFile, is_archive=True)
        subject = f"the chart {hide_credentials(name)} {version}".strip()
        root = self._obtain(make_source, address, version, subject, limits).folder
        for file in (*root.glob(CHART), *sorted(root.glob(f"*/{CHART}"))):
            chosen = [] if _is_pinned(version) else [metadata.get("version") for metadata in read_mappings(file)]
            return Copy(file.parent, root, tuple(f"{subject} is at {number}" for number in chosen))
        raise DownloadError(f"it has no {CHART}")

    def fetch_artifact(self, url: str, revision: str, limits: Limits) -> Copy:
        """Return the folder of an artifact in a registry."""
        url, tag = split_tag(url)
        address = self.hosts.admit(url)

        from kubeproof.conformance.systems.kubernetes.inputs.remote.registries import Artifact

        return self._fetch(Artifact, address, tag or revision, limits)

    def fetch_commit(self, url: str, revision: str, limits: Limits, *, has_submodules: bool = True) -> Copy:
        """Return the root of a repository of git."""
        address = self.hosts.admit(url)

        from kubeproof.conformance.systems.kubernetes.inputs.remote.git import GitRepository

        return self._fetch(partial(GitRepository, has_submodules=has_submodules), address, revision, limits)

    def fetch_file(self, url: str, limits: Limits) -> Copy:
        """Return the file at a URL."""
        address = self.hosts.admit(url)

        from kubeproof.conformance.systems.kubernetes.inputs.remote.files import WebFile, name_file

        return self._fetch(WebFile, address, "", limits).enter(name_file(url))

    def fetch_resource(self, url: str, limits: Limits) -> Copy:
        """Return a resource of a kustomization. If its URL may be a file's or a repository's, the likelier is tried first."""
        base = parse_base(url)

        def fetch_base() -> Copy:
            return self.fetch_commit(base.repository, base.revision, limits, has_submodules=base.has_submodules).enter(
                base.folder
            )

        if not base.may_be_file:
            return fetch_base()
        if url.partition("?")[0].endswith(SUFFIXES):
            return self.fetch_file(url, limits)
        try:
            return fetch_base()
        except DownloadError:
            with suppress(DownloadError):
                return self.fetch_file(url, limits)
            raise

    def _fetch(self, make_source: Callable[[Address, Transfer], Source], address: Address, wanted: str, limits: Limits) -> Copy:
        subject = f"{address} {wanted}".strip()
        download = self._obtain(make_source, address, wanted, subject, limits)
        assumptions = () if _is_pinned(wanted) else (f"{subject} is at {download.version}",)
        return Copy(download.folder, download.folder, assumptions)

    def _obtain(
        self, make_source: Callable[[Address, Transfer], Source], address: Address, wanted: str, subject: str, limits: Limits
    ) -> Download:
        source = make_source(address, Transfer(self.hosts, limits))
        key = source.identity, wanted
        if key not in self._outcomes:
            if self._postponed is not None and _is_pinned(wanted) and (kept := self._recall(source, wanted)):
                self._postponed.append(partial(_confirm, kept, partial(self._obtain, make_source, address, wanted, subject)))
                return kept
            try:
                self._outcomes[key] = download = obtain(source, wanted)
                self._note(download, wanted, subject)
            except DownloadError as error:
                self._outcomes[key] = error.find_cause(limits)
        outcome = self._outcomes[key]
        if isinstance(outcome, DownloadError):
            raise outcome
        return outcome

    def _recall(self, source: Source, wanted: str) -> Download | None:
        """Many owners may share a download, whose files need to be listed only once."""
        key = source.identity, wanted
        if key not in self._recalled:
            self._recalled[key] = recall(source, wanted)
        return self._recalled[key]

    def _note(self, download: Download, wanted: str, subject: str) -> None:
        if download.failure:
            self._cached.setdefault(str(download.failure), []).append(subject)
        elif download.has_changed and _is_pinned(wanted):
            self._republished.append(subject)


def _confirm(kept: Download, obtain_current: Callable[[Limits], Download], limits: Limits) -> bool:
    with suppress(DownloadError):  # The next download of it raises that again.
        return obtain_current(limits).folder == kept.folder
    return False


def _is_pinned(revision: str) -> bool:
    """Whether a revision is meant to stand for the same content forever."""
    return bool(FIXED.fullmatch(revision) or EXACT.fullmatch(revision.removeprefix("refs/tags/")))
