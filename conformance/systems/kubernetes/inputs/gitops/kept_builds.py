"""Keeps the objects of each owner's chart or overlay in the cache, with the lines at which they are written.

A pull request needs the objects of all owners on both sides, since they may bear on the changed application. With these entries,
an owner that no changed file reaches costs a digest of its files. Nothing is mirrored, rendered, parsed or traced for it.
"""

import json
import os
import shutil
from collections.abc import Callable, Iterable
from functools import cache
from pathlib import Path

import msgspec

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.inputs.digests import digest_files
from kubeproof.conformance.systems.kubernetes.inputs.helm.charts import list_chart_folders, list_missing
from kubeproof.conformance.systems.kubernetes.inputs.kustomize.overlays import Overlay
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import Manifest, Readable, read_manifests
from kubeproof.conformance.systems.kubernetes.inputs.programs.isolation import identify_program
from kubeproof.conformance.systems.kubernetes.inputs.rendering.kept_renderings import render_once
from kubeproof.conformance.systems.kubernetes.inputs.rendering.rendering import Chart


def read_once(describe: Callable[[], object], render: Callable[[], Readable], limits: Limits) -> list[Manifest]:
    """Return the objects of a build. `describe` returns all that they depend on, or None. Raises what `render` does."""
    fresh: list[Manifest] = []

    def encode() -> bytes:
        fresh.extend(read_manifests([render()], limits))
        return json.dumps(msgspec.to_builtins(fresh)).encode()

    text = render_once(describe, encode)
    return fresh or msgspec.convert(json.loads(text), list[Manifest])


def describe_chart(chart: Chart, settings: object) -> object:
    """Return all that the objects of a chart depend on, or None if a dependency has to be found first."""
    folders = list_chart_folders(Path(chart.folder))
    if any(not wanted.repository.startswith("file://") for folder in folders for wanted in list_missing(folder)):
        return None
    return "objects", chart, settings, _describe_inputs([*folders, *map(Path, chart.values)], "helm")


def describe_overlay(overlay: Overlay, settings: object) -> object:
    """Return all that the objects of an overlay depend on, or None if it has parts that are not just local files."""
    parts = overlay.parts
    if not parts.is_complete or parts.remote or parts.has_generators or overlay.remote.copies:
        return None
    return "objects", settings, _describe_inputs(parts.list_files(), "kustomize", "kubectl")


def _describe_inputs(paths: Iterable[Path], *programs: str) -> object:
    """The paths count, too, since the objects name them. They are relative, and so equal in the copy of the base."""
    version = _find_version(programs, os.environ.get("PATH"))
    return [(str(path), digest_files([path])) for path in paths], version, os.environ.get("HELM_NAMESPACE")


@cache
def _find_version(programs: tuple[str, ...], path: str | None) -> bytes:
    """Return the version of the first of some programs that is installed."""
    return next((identify_program(name) for name in programs if shutil.which(name, path=path)), b"")
