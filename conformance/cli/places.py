"""Finds the file of the repository at which CI shows a result of `kubeproof manifests`. Code hosts drop any other place."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Mapping, Sequence
from functools import cache
from pathlib import Path
from typing import Any, cast

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import InvalidInput, Result
from kubeproof.conformance.scenarios.project import FILE, OWN_FILE
from kubeproof.conformance.systems.kubernetes.inputs.applications import Tree, read_tree
from kubeproof.conformance.systems.kubernetes.inputs.documents import Location, read_mappings
from kubeproof.conformance.systems.kubernetes.inputs.files import CHART, KUSTOMIZATIONS, SUFFIXES
from kubeproof.conformance.systems.kubernetes.inputs.locating import Written, locate_in_chart

PLACE = re.compile(r"(.+?)(?::(\d+))?: ")
"""How a message about bad input starts."""


def locate_result(result: Result) -> Location:
    """Return the most exact place that exists. Without any, it is the one that the result names."""
    evidence = cast(Sequence[Mapping[str, Any]], result.details.get("evidence") or ())
    place = next((each for each in evidence if each.get("file")), {})
    named = Location(place.get("file", result.subject), place.get("line") or 1)
    fallback = Location(place["source"], 1) if place.get("source") else named
    return next((each for each in _guess(result, named, place) if os.path.isfile(each.file)), fallback)


def _guess(result: Result, named: Location, place: Mapping[str, Any]) -> Iterator[Location]:
    yield named
    if place.get("what"):  # The manifests came through a pipe or from a command.
        kind, _, name = place["what"].partition(" ")
        yield from _find_object(kind, name.rpartition("/")[2], place.get("source"))
    if found := PLACE.match(result.message):
        yield Location(found[1], int(found[2] or 1))
    if found := re.search(r"\(([^()]+?):(\d+)", result.message):  # an object that was left out
        yield Location(found[1], int(found[2]))
    if found := re.search(r"\(from (\S+)\)$", result.message):
        yield from _find_object("", "", found[1])
    for path in [result.subject.partition(" --values ")[0], *result.subject.split()]:
        yield Location(path, 1)
        yield from (Location(str(Path(path, name)), 1) for name in (CHART, *KUSTOMIZATIONS))
        if os.path.isdir(path):
            yield from (Location(str(each), 1) for suffix in SUFFIXES for each in sorted(Path(path).rglob(f"[!.]*{suffix}")))
    yield from (Location(name, 1) for name in (OWN_FILE, FILE))


def _find_object(kind: str, name: str, source: str | None) -> Iterator[Location]:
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
def _index_objects(root: Path) -> Written:
    return Written(_read_repository(root).files)
