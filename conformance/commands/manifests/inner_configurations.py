"""Names the configurations inside a checked folder. They are not read, so a pass would hide that their invariants are broken."""

import os
from collections.abc import Iterable, Iterator
from pathlib import Path

from kubeproof.conformance.commands.configured_folder import find_in_folder
from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.run.results.place import Place
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import Application


def list_inner_configurations(paths: Iterable[str], applications: Iterable[Application], applied: Path) -> Iterator[Demand]:
    """Yield a demand for each configuration between some named paths and their applications, except the `applied` one."""
    named = {Path(os.path.abspath(path)) for path in paths}
    sources = {Path(os.path.abspath(path)) for application in applications for path in _list_own_paths(application)}
    folders = {folder for source in sources for folder in (source, *source.parents)} - named - {Path(os.path.abspath(applied))}
    inner = [folder for folder in folders if not named.isdisjoint(folder.parents)]
    for file in sorted(map(os.path.relpath, filter(None, map(find_in_folder, inner)))):
        folder = os.path.dirname(file)
        problem = f"{folder} has its own configuration, {file}, which this check has not read"
        fix = f"run `kubeproof verify {folder}`, and here exclude that folder or name only the others"
        yield Demand(DemandKind.FILE, file, problem, fix, Place("", file, 1))


def _list_own_paths(application: Application) -> list[str | Path]:
    """Return where an application is written, without the bases and charts that it only uses."""
    chart = application.chart and application.chart.folder
    return [*filter(None, [chart, application.kustomization]), *application.files, *application.sources[:1]]
