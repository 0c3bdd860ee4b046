"""Accounts for each file that a pull request changes, so that none passes unnoticed because no application has claimed it.

A file shares the fate of the applications that read it. One that none reads is named if it could be deployed, and so is
a template that none of them reaches.

kubeproof assumes that a `command` reads the paths on its command line. If the command's output has changed, it may have read
other changed files, too, so those are only named.
"""

import os
import shlex
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from pathlib import Path

from kubeproof.conformance.manifests.applications.discovery import is_excluded, name_some
from kubeproof.conformance.manifests.pull_requests.unreached import explain_unreached, find_chart_folder
from kubeproof.conformance.manifests.reading.accepted import Acceptance
from kubeproof.conformance.manifests.reading.left_out import report_file
from kubeproof.conformance.manifests.settings import Settings
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.manifests import Fate
from kubeproof.conformance.run.results.gaps import Gap
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.digests import walk_files
from kubeproof.conformance.systems.kubernetes.inputs.helm.charts import list_chart_folders
from kubeproof.conformance.systems.kubernetes.inputs.kustomize.kustomizations import read_parts
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import CHART, SUFFIXES
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import Application
from kubeproof.conformance.systems.kubernetes.inputs.repository.checkouts import enter_checkout
from kubeproof.conformance.systems.kubernetes.inputs.repository.deployable import Entry, is_read_by_chart, propose_entry

PRECEDENCE: tuple[Fate, ...] = ("not_checked", "checked", "removed", "same", "excluded")
WIDEN = "run `git sparse-checkout disable`, or add the folders that are deployed"


class ChangedFiles:
    """The files that differ from those in the folder `base`."""

    def __init__(self, files: Iterable[Path], base: Path) -> None:
        self._base = base
        self._fates: dict[Path, set[Fate]] = {file: set() for file in files}
        self._indirect: dict[Path, set[Fate]] = {file: set() for file in self._fates}
        self._below: dict[Path, list[Path]] = {}
        for file in self._fates:
            for path in (file, *file.parents):
                if path != Path() or os.pardir not in file.parts:
                    self._below.setdefault(path, []).append(file)
        self._unread: dict[Path, Entry | None] = {}
        self._unreached: list[InvalidInput] = []
        self._readers: dict[Path, set[str]] = {file: set() for file in self._fates}
        """The names of the applications that read each file."""
        self._charts: set[Path] = set()
        self._hidden: list[str] = []
        """The files that a sparse checkout omits on both sides. Only their names tell whether they could be deployed."""

    def add_reader(self, application: Application, fate: Fate) -> None:
        """Record what has become of an application. The working directory must be that of its side."""
        sources = [*application.list_sources(), *[Path(each.origin.file) for each in application.definition]]
        if fate != "same":  # Helm follows the links in a chart.
            sources += [file for source in sources for file in walk_files(source) if file.resolve() != file.absolute()]
        for file in self._add_sources(sources, fate):
            self._readers[file].add(application.name)
        if application.chart and not application.chart.location:
            self._charts.add(Path(application.chart.folder))
        for file in self._select_read(application.upstream):
            self._indirect[file].add(fate)

    def add_command(self, command: str, fate: Fate) -> None:
        """Record what has become of the output of a command, which is taken to read the paths that it names."""
        with suppress(ValueError):
            names = [name for word in shlex.split(command) for name in word.rpartition("=")[2].split(",")]
            for path in map(Path, filter(os.path.exists, names)):
                self._add_sources(read_parts(path).list_files() or list_chart_folders(path), fate)

    def find_unread(self, entries: Sequence[Settings]) -> None:
        """Settle the files that have no reader. Those outside of the working directory belong to another configuration."""
        for settings in entries:
            if settings.deployed:  # Such an entry is checked whatever has changed.
                self._add_sources(map(Path, [*settings.files, *settings.values, *settings.deployed]), "checked")
        stores = [os.path.relpath(folder) for settings in entries for folder in settings.charts]
        for file, fates in self._fates.items():
            if self.is_hidden(file) and not any(is_excluded(str(file), settings) for settings in entries):
                fates.add("not_checked")
                self._hidden.append(str(file))
            is_fetched = any(map(file.is_relative_to, stores)) and os.path.exists(file) != os.path.exists(self._base / file)
            if fates or self._indirect[file] or is_fetched or os.pardir in file.parts:
                continue
            entry = propose_entry(file, self._charts)
            with enter_checkout(self._base):
                if not (entry or propose_entry(file, self._charts)):
                    continue
            if any(is_excluded(str(file), settings) for settings in entries):
                fates.add("excluded")
            else:
                fates.add("not_checked")
                self._unread[file] = entry

    def find_unreached(self, current: Sequence[Application], former: Sequence[Application], limits: Limits) -> None:
        """Settle the templates that the rendered applications of both sides read, but whose change none of them reaches."""
        others = [*current, *former]
        for file, names in self._readers.items():
            readers = [each for each in current if each.name in names]
            folder = find_chart_folder(file) if readers else None
            is_same = self._fates[file] <= {"same", "excluded"}
            if folder and (error := explain_unreached(file, folder, self._base / file, readers, others, limits, is_same=is_same)):
                self._fates[file].add("not_checked")
                self._unreached.append(error)

    @property
    def has_unread(self) -> bool:
        """Whether a file looks deployable, but has no reader."""
        return bool(self._unread)

    def list_fates(self) -> dict[str, Fate]:
        """Return the fate of each file. One from which owners are rendered has theirs, unless it changes other objects."""
        found = {}
        for file, own in self._fates.items():
            if fates := own | self._indirect[file] if own <= {"same"} else own:
                found[str(file)] = min(fates, key=PRECEDENCE.index)
        return found

    def describe_unread(self) -> Iterator[str]:
        """Yield a sentence for each group of files that no application reads, and for each template that none reaches."""
        if self._hidden:
            yield f"{name_some(self._hidden)}: outside of the sparse checkout; {WIDEN}"
        yield from map(str, self._unreached)
        groups: dict[Entry | None, list[str]] = {}
        for file, entry in self._unread.items():
            groups.setdefault(entry, []).append(str(file))
        for entry, names in groups.items():
            yield "; ".join([f"{name_some(names)}: read by no application", *_advise(entry)])

    def report_unread(self, accepted: Sequence[Acceptance]) -> Iterator[Gap]:
        """Yield a gap for each file that no application reads or reaches."""
        for error in self._unreached:
            yield from report_file(error, f"{error.args[0]} is not checked", accepted)
        for name in self._hidden:
            error = InvalidInput(name, None, "it has changed outside of the sparse checkout", advice=WIDEN)
            yield from report_file(error, f"{name} is not checked", accepted, (WIDEN,))
        for file, entry in self._unread.items():
            fixes = _advise(entry)
            error = InvalidInput(str(file), None, "it has changed, and no application reads it", advice="".join(fixes))
            yield from report_file(error, f"{file} is not checked", accepted, fixes)

    def is_hidden(self, file: Path) -> bool:
        """Return whether a sparse checkout omits a changed file that could be deployed."""
        if os.path.lexists(file) or os.path.lexists(self._base / file):
            return False
        return bool(self._fates[file]) or (file.suffix in (*SUFFIXES, ".tpl", ".gotmpl") and os.pardir not in file.parts)

    def _add_sources(self, sources: Iterable[Path], fate: Fate) -> list[Path]:
        """Give a fate to the changed files among some files and folders, and return them."""
        names = {os.path.relpath(path) for each in {*sources} for path in (each, os.path.realpath(each))}
        files = [*self._select_read(map(Path, names))]
        for file in files:
            self._fates[file].add(fate)
        return files

    def _select_read(self, sources: Iterable[Path]) -> Iterator[Path]:
        for source in sources:
            for file in self._below.get(source, ()):
                if file == source or not os.path.isfile(source / CHART) or is_read_by_chart(file, source):
                    yield file


def _advise(entry: Entry | None) -> tuple[str, ...]:
    return (f"to check that, add `{entry}` to `manifests`",) if entry else ()
