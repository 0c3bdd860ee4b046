"""Finds the file of the repository at which CI shows a result of `kubeproof manifests`.

Code hosts drop an annotation whose file does not exist, and manifests often come from `helm template` through a pipe. So
candidates are tried from the most exact to the most general: the named file, the object's definition or template, the place of
an error or a gap, the chart, and at last kubeproof's configuration.
"""

import os
from collections.abc import Iterator
from functools import cache
from pathlib import Path

from kubeproof.conformance.commands.configuration import FILE, OWN_FILE
from kubeproof.conformance.report.fields import get_evidence
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.manifests import Place
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Location, read_mappings
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import CHART, KUSTOMIZATIONS, SUFFIXES
from kubeproof.conformance.systems.kubernetes.inputs.rendering.locating import SourceIndex, locate_in_chart
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import Tree, read_tree


def locate_result(result: Result, place: Place | None = None) -> Location:
    """Return the most exact location that exists for a result, or for its finding at `place`; or else the one that it names."""
    if place is None:
        places = (Place(item.what, item.file, item.line) for item in get_evidence(result) if item.file)
        place = next(places, Place("", result.subject, None))
    named = Location(place.file, place.line or 1)
    fallback = Location(place.source, 1) if place.source else named
    return next((each for each in _list_candidates(result, named, place) if os.path.isfile(each.file)), fallback)


def _list_candidates(result: Result, named: Location, place: Place) -> Iterator[Location]:
    yield named
    if place.what or place.source:  # The manifests came through a pipe or from a command.
        kind, _, name = place.what.partition(" ")
        yield from _find_object(kind, name.rpartition("/")[2], place.source)
    if error := result.input_error:
        yield Location(error.where, error.line or 1)
        if error.source:
            yield from _find_object("", "", error.source)
    for file, line in (gap.place for gap in result.gaps if gap.place):
        yield Location(file, line or 1)
    for path in [result.subject.partition(" --values ")[0], *result.subject.split()]:
        yield Location(path, 1)
        yield from (Location(str(Path(path, name)), 1) for name in (CHART, *KUSTOMIZATIONS))
        if os.path.isdir(path):
            yield from (Location(str(each), 1) for suffix in SUFFIXES for each in sorted(Path(path).rglob(f"[!.]*{suffix}")))
    yield from (Location(name, 1) for name in (OWN_FILE, FILE))


def _find_object(kind: str, name: str, source: str | None) -> Iterator[Location]:
    """Yield where an object may be written. `source` is Helm's name of its template, such as CHART/templates/web.yaml."""
    if source is None:
        yield from filter(None, [_index_objects(Path.cwd()).locate(kind, name)])
        return
    wanted, _, inside = source.partition("/")
    for folder in _read_repository(Path.cwd()).charts:
        if any(each.get("name") == wanted for each in read_mappings(folder / CHART)):
            yield locate_in_chart(Path(os.path.relpath(folder)), kind, source)
    yield from (Location(each, 1) for each in (source, inside, f"charts/{source}"))


@cache
def _read_repository(root: Path) -> Tree:
    try:
        return read_tree(root, Limits())
    except InvalidInput:
        return Tree()


@cache
def _index_objects(root: Path) -> SourceIndex:
    return SourceIndex(_read_repository(root).files)
