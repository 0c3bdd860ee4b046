"""Finds the file of a repository in which a rendered object is written."""

from __future__ import annotations

import os
import re
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.documents import Location
from kubeproof.conformance.systems.kubernetes.inputs.files import CHART, read_manifests

VALUES = "values.yaml"


def locate_in_chart(folder: Path, kind: str, source: str | None) -> Location:
    """Return the template of an object. That of a packed dependency is no file, so the chart's values stand for it."""
    # Helm starts the path of a template with the name of the chart, which need not be that of its folder.
    template = folder / (source or "").partition("/")[2]
    if not os.path.isfile(template):
        return Location(str(folder / (VALUES if os.path.isfile(folder / VALUES) else CHART)), 1)
    pattern = re.compile(rf"kind: *[\"']?{re.escape(kind)}\b")
    lines = template.read_text("utf-8", errors="replace").split("\n")
    return Location(str(template), next((number for number, line in enumerate(lines, 1) if pattern.match(line)), 1))


class Written:
    """The objects in some files, by which those that kustomize prints are found again."""

    def __init__(self, files: Iterable[Path]) -> None:
        self._places: list[tuple[str, str, Location]] = []
        for file in files:
            with suppress(InvalidInput):
                for each in read_manifests([os.path.relpath(file)], Limits()):
                    self._places.append((each.value["kind"], each.name, Location(each.origin.file, each.origin.line)))

    def locate(self, kind: str, name: str) -> Location | None:
        """Return the place of an object. An overlay may have added a prefix and a suffix to its name."""
        fitting = [(own, place) for own_kind, own, place in self._places if own_kind == kind and own and own in name]
        return max(fitting, key=lambda each: len(each[0]))[1] if fitting else None
