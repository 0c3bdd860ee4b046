"""Finds the charts that a repository refers to.

A remote chart may be in a folder that the user names, on a listed host, or in Helm's cache. Otherwise `Unavailable` has the
command that fetches it. `assemble` does what `helm dependency build` would, but without writing to the repository.
"""

import json
import os
import shlex
import sys
import tarfile
from collections.abc import Iterable, Iterator, Sequence
from contextlib import AbstractContextManager, nullcontext, suppress
from functools import cached_property
from pathlib import Path
from typing import Any, NamedTuple

from kubeproof.conformance.run.disk.outputs import may_be_committed
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import read_mappings
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import CHART
from kubeproof.conformance.systems.kubernetes.inputs.parsing.yaml_bodies import NotYaml, convert_to_json
from kubeproof.conformance.systems.kubernetes.inputs.remote.addresses import hide_credentials
from kubeproof.conformance.systems.kubernetes.inputs.remote.chart_versions import rank_version, satisfies
from kubeproof.conformance.systems.kubernetes.inputs.remote.downloads import Confirmation, Copy, Downloads
from kubeproof.conformance.systems.kubernetes.inputs.remote.transfer import DownloadError, Forbidden

DEPTH_MAX = 10
"""Charts that are nested more deeply depend on themselves."""


class Unavailable(InvalidInput):
    """The input may be correct, but rendering it takes something that this machine lacks. Its verdict is `unknown`."""


class Incomplete(Unavailable):
    """The checkout or this machine lacks what a check requires, such as a submodule or Helm. That never passes."""


class FailedDownload(Incomplete):
    """A listed host has not delivered an input."""

    is_refused = False
    """Whether the next run would fail alike. A timeout, a lost connection or an unknown error does not show that."""


class Unevaluated(Unavailable):
    """This machine's Helm cannot evaluate a template of helmfile or Argo CD, although another version might."""


class ChartName(NamedTuple):
    """A chart in a repository of charts. `version` may be a range."""

    name: str
    version: str
    repository: str

    @property
    def title(self) -> str:
        """How messages name it."""
        return f"the chart {self.name} {self.version}".strip()

    @property
    def pull_command(self) -> str:
        """The command that downloads it."""
        if self.repository.startswith(("oci://", "@")):
            words = [f"{self.repository.removeprefix('@').rstrip('/')}/{self.name}"]
        else:
            words = [self.name, "--repo", self.repository]
        if self.version:
            words += ["--version", self.version]
        return shlex.join(["helm", "pull", *map(hide_credentials, words)])


class ChartStore:
    """The charts in some folders and in Helm's cache, and what has been rendered in this run."""

    def __init__(self, folders: Sequence[str] = (), downloads: Downloads | None = None, *, may_postpone: bool = False) -> None:
        self._folders = folders
        self._may_postpone = may_postpone
        self.downloads = downloads or Downloads()
        self._working_tree = Path.cwd()
        self.renderings: dict[str, bytes] = {}
        """Helm's output by a digest of all its inputs. So two versions of an unchanged chart have the same random passwords."""

    def postpone_confirmations(self, postponed: list[Confirmation]) -> AbstractContextManager[None]:
        """Return the context of an owner's build. A pull request asks hosts only about the owners that it turns out to reach."""
        return self.downloads.trust_cache(postponed) if self._may_postpone else nullcontext()

    def find(self, wanted: ChartName, limits: Limits, file: str, line: int | None = None) -> Copy:
        """Return the latest fitting version of a chart that a file refers to. Raises Unavailable and LimitReached."""
        # Git ignores what `helm dependency build` has fetched, so another commit borrows that from the working tree.
        given = self._given | _index((self._working_tree / file).parent.glob("charts/*.tgz"))
        # Helm's cache does not tell the repository of a chart, so a download is preferred.
        charts = given if self.downloads.allows(wanted.repository) else self._cached | given
        fitting = {
            version: path
            for (name, version), path in charts.items()
            if name == wanted.name and satisfies(version, wanted.version)
        }
        if fitting:
            path = fitting[max(fitting, key=rank_version)]
            return Copy(path, path, (f"{path} is the chart {wanted.name} of {hide_credentials(wanted.repository)}",))
        try:
            return self.downloads.fetch_chart(wanted.repository, wanted.name, wanted.version, limits)
        except Forbidden as error:
            raise self.report_missing(wanted, file, line, error) from error
        except DownloadError as error:
            raise report_failed_download(file, line, wanted.title, error) from None

    def report_missing(self, wanted: ChartName, file: str, line: int | None, *refusals: Forbidden) -> Unavailable:
        """Return the error for a chart that may not be downloaded. Its advice names the hosts of all `refusals`."""
        advice = f"run `{self._format_command(wanted, file)}` first{self.downloads.advise(*refusals)}"
        return Unavailable(file, line, f"{wanted.title} is not on this machine", advice=advice)

    def _format_command(self, wanted: ChartName, file: str) -> str:
        if Path(file).name == CHART and Path.cwd() == self._working_tree:  # That command knows nothing of another commit.
            return shlex.join(["helm", "dependency", "build", str(Path(file).parent)])
        folder = shlex.quote(self._folders[0] if self._folders else str(_find_cache("repository")))
        return f"mkdir -p {folder} && {wanted.pull_command} -d {folder}"

    @cached_property
    def _cached(self) -> dict[tuple[str, str], Path]:
        return _index([*_find_cache("content").glob("*/*.chart"), *_find_cache("repository").glob("*.tgz")])

    @cached_property
    def _given(self) -> dict[tuple[str, str], Path]:
        return _index(path for folder in self._folders for path in sorted((self._working_tree / folder).glob("*")))


def report_failed_download(file: str, line: int | None, subject: str, error: DownloadError) -> FailedDownload:
    """Return the error of an application that needs a URL or a chart from a listed host."""
    failure = FailedDownload(file, line, f"cannot download {hide_credentials(subject)}: {error.problem}", advice=error.fix)
    failure.is_refused = error.is_refusal
    return failure


def list_missing(folder: Path) -> list[ChartName]:
    """Return the dependencies of a chart that its folder `charts` lacks, in the versions of its lock."""
    declared = _list_declared(folder)
    if not declared:
        return []
    present = {name for name, _ in _index(_list_usable(folder))}
    locked = [*_read_dependencies(folder / "Chart.lock")]
    missing = []
    for wanted in declared:
        if wanted.name not in present and wanted.repository:
            fitting = (lock for lock in locked if lock.name == wanted.name and satisfies(lock.version, wanted.version))
            missing.append(wanted._replace(version=next(fitting, wanted).version))
    return [*dict.fromkeys(missing)]


def has_remote_dependencies(folder: Path) -> bool:
    """Return whether a chart, or a local one on which it depends, declares a dependency from a repository of charts."""
    repositories = [wanted.repository for chart in list_chart_folders(folder) for wanted in _list_declared(chart)]
    return any(repository and not repository.startswith("file://") for repository in repositories)


def index_publishable(folders: Iterable[Path]) -> dict[str, Path]:
    """Return charts by their names, unless two have the same, or one only wraps the remote chart with its name."""
    namesakes: dict[str, list[Path]] = {}
    for folder in folders:
        for name, _ in _index([folder]):
            if all(wanted.name != name for wanted in _list_declared(folder)):
                namesakes.setdefault(name, []).append(folder)
    return {name: found[0] for name, found in namesakes.items() if len(found) == 1}


def has_version(folder: Path, wanted: ChartName) -> bool:
    """Return whether a chart has a version that is wanted."""
    return any(satisfies(version, wanted.version) for _, version in _index([folder]))


def list_chart_folders(folder: Path) -> list[Path]:
    """Return the folder of a chart, and those of the local charts on which it depends."""
    folders = [Path(os.path.relpath(folder.resolve()))]
    for chart in folders:
        for wanted in _list_declared(chart):
            if (local := _find_local(chart, wanted)) and local not in folders:
                folders.append(local)
    return folders


def complete_chart(folder: Path, target: Path, store: ChartStore, limits: Limits) -> Path:
    """Return a chart with all its dependencies, which is a copy at `target` if it lacks some. Raises InvalidInput."""
    if not list_missing(folder):
        return folder
    assemble(folder, target, store, limits)
    return target


def assemble(folder: Path, target: Path, store: ChartStore, limits: Limits, depth: int = 0) -> None:
    """Create a chart with all its dependencies at `target`, out of symbolic links. Raises InvalidInput."""
    if depth > DEPTH_MAX:
        raise InvalidInput(str(folder / CHART), None, "dependencies: expected a chart that does not depend on itself")
    (target / "charts").mkdir(parents=True)
    for path in (*folder.iterdir(), *_list_usable(folder)):
        if path != folder / "charts":
            (target / path.relative_to(folder)).symlink_to(path.absolute())
    for number, found in enumerate(_find_missing(folder, store, limits)):
        if found.is_file():
            (target / f"charts/dependency-{number}.tgz").symlink_to(found.absolute())
        elif found.is_dir():
            assemble(found, target / f"charts/dependency-{number}", store, limits, depth + 1)
        else:
            raise InvalidInput(str(folder / CHART), None, f"dependencies: expected a chart in {found}, there is none")


def _find_missing(folder: Path, store: ChartStore, limits: Limits) -> list[Path]:
    """Return the dependencies that a chart lacks. It asks for all before it fails, so that one run finds all missing hosts."""
    found = []
    errors = []
    refusals: dict[ChartName, Forbidden] = {}
    for wanted in list_missing(folder):
        try:
            found.append(_find_local(folder, wanted) or store.find(wanted, limits, str(folder / CHART)).path)
        except Unavailable as error:
            if isinstance(error.__cause__, Forbidden):
                refusals[wanted] = error.__cause__
            else:
                errors.append(error)
    if refusals:
        errors.append(store.report_missing(next(iter(refusals)), str(folder / CHART), None, *refusals.values()))
    if errors:
        raise next((error for error in errors if isinstance(error, Incomplete)), errors[0])
    return found


def _list_declared(folder: Path) -> list[ChartName]:
    return [*_read_dependencies(folder / CHART), *_read_dependencies(folder / "requirements.yaml")]


def _list_usable(folder: Path) -> list[Path]:
    """Return the contents of a chart's folder `charts`, without what an earlier `helm dependency build` has left behind.

    A deployer gets only the committed archives. It packs a local dependency anew, and fetches the version that is declared now.
    """
    paths = [*folder.glob("charts/*")]
    for archive in folder.glob("charts/*.tgz"):
        if not may_be_committed(archive) and _is_outdated(archive, folder):
            paths.remove(archive)
    return paths


def _is_outdated(archive: Path, folder: Path) -> bool:
    for name, version in _index([archive]):
        declared = [wanted for wanted in _list_declared(folder) if wanted.name == name and wanted.repository]
        if any((local := _find_local(folder, wanted)) and local.is_dir() for wanted in declared):
            return True
        if declared and not any(satisfies(version, wanted.version) for wanted in declared):
            return True
    return False


def _find_local(folder: Path, wanted: ChartName) -> Path | None:
    if not wanted.repository.startswith("file://"):
        return None
    return Path(os.path.relpath((folder / wanted.repository.removeprefix("file://")).resolve()))


def _read_dependencies(file: Path) -> Iterator[ChartName]:
    for document in read_mappings(file):
        if isinstance(entries := document.get("dependencies"), list):
            for entry in entries:
                if isinstance(entry, dict):
                    yield ChartName(*[str(entry.get(key) or "") for key in ChartName._fields])


def _find_cache(kind: str) -> Path:
    """Return the folder of a cache, as `helm env` would. Only Helm 4 has the one for `content`."""
    default = os.path.expanduser("~/Library/Caches" if sys.platform == "darwin" else "~/.cache")
    home = os.environ.get("HELM_CACHE_HOME") or Path(os.environ.get("XDG_CACHE_HOME") or default, "helm")
    return Path(os.environ.get(f"HELM_{kind.upper()}_CACHE") or Path(home, kind)).absolute()


def _index(paths: Iterable[Path]) -> dict[tuple[str, str], Path]:
    """Return the charts among some folders and archives, by their names and versions."""
    found = {path: _read_metadata(path) for path in paths}
    return {(str(chart.get("name")), str(chart.get("version"))): path for path, chart in found.items() if isinstance(chart, dict)}


def _read_metadata(path: Path) -> Any:
    if path.is_dir():
        return next(iter(read_mappings(path / CHART)), None)
    with suppress(OSError, tarfile.TarError, EOFError, NotYaml), tarfile.open(path) as archive:
        for member in archive:
            if member.name.partition("/")[2] == CHART and (file := archive.extractfile(member)):
                return json.loads(convert_to_json(file.read()))
    return None
