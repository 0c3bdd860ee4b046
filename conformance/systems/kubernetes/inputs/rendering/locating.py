"""Traces an object that Helm or kustomize has rendered back to its file and line in the repository.

A line of the rendered output is of no use in a report, since the user edits the sources. For a chart, Helm's `# Source:`
comment names the template. kustomize gives no such hint, so its objects are matched with those in the resource files by kind
and name. `rendering` uses both.
"""

import os
import re
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Location, Origin
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import CHART, Manifest, read_manifests
from kubeproof.conformance.systems.kubernetes.inputs.remote.cache import is_download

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


class SourceIndex:
    """An index of the objects in a kustomization's resource files."""

    def __init__(self, files: Iterable[Path]) -> None:
        self._manifests: list[Manifest] = []
        for file in files:
            with suppress(InvalidInput):
                self._manifests += read_manifests([os.path.relpath(file)], Limits())

    def locate(self, kind: str, name: str, namespace: str | None = None) -> Location | None:
        """Return where an object is written."""
        origin = self.find_origin(kind, name, namespace)
        return Location(origin.file, origin.line) if origin else None

    def find_origin(self, kind: str, name: str, namespace: str | None) -> Origin | None:
        """Return an object as it is written. An overlay may add a prefix and a suffix to its name, so the longest match wins.

        It may also set the namespace. So that only decides between equal names, and so does a folder that is named after it.
        """

        def rank(manifest: Manifest) -> tuple[int, bool, bool, bool]:
            written = manifest.metadata.get("namespace")
            return len(manifest.name), written == namespace, namespace in Path(manifest.origin.file).parts, not written

        fitting = [own for own in self._manifests if own.value["kind"] == kind and own.name and own.name in name]
        found = max(fitting, key=rank, default=None)
        return found.origin if found and not is_download(found.origin.file) else None
