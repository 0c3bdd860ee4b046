"""Tells whether a file that no application reads could be deployed, and which entry of `manifests` would check it."""

import json
import os
import re
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.ndjson import read_text
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.decoding.fields import walk
from kubeproof.conformance.systems.kubernetes.inputs.helm.chart_copies import read_chart_files
from kubeproof.conformance.systems.kubernetes.inputs.kustomize.kustomizations import find_kustomization, read_parts
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import read_documents, read_mappings
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import CHART, SUFFIXES
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import (
    ENVIRONMENT,
    HELMFILE,
    HIDDEN,
    OBJECT,
    is_manifest,
    select_fitting,
)

YAML = (".yaml", ".yml")
TEMPLATES = (".tpl", ".tmpl", ".template", ".j2", ".jinja", ".erb", ".tftpl", ".in", ".gz")
LANGUAGES = (".gotmpl", ".jsonnet", ".libsonnet", ".cue")
OF_HELM = (CHART, "Chart.lock", "values.yaml", "values.schema.json", "requirements.yaml", "templates", "charts", ".helmignore")
OF_WORKLOADS = {"image", "tag", "replicas", "replicaCount", "resources", "affinity", "nodeSelector", "autoscaling", "pdb"}
"""Keys by which values show that they configure pods."""
OF_OTHERS = re.compile(r"compose|openapi|swagger|pipelines|mkdocs|skaffold|taskfile|[-.]lock\.|_test\.", re.IGNORECASE)
"""The names of files for other tools."""
NAMED_VALUES = re.compile(r"(?:^|[-._])values(?:[-._].*)?\.(?:ya?ml|json)(?:\.\w+)?$")
"""The name of a file of values, or of its template."""
USED_KEY = re.compile(rb"\.Values\.(\w+)")
NO_VALUES = (".github/workflows/*", "tests/*_test.yaml", "*.schema.*", "*.md", "*.snap")


class Entry(NamedTuple):
    """An entry of `manifests`. Without files it needs a command, which only the user knows."""

    files: tuple[str, ...] = ()
    values: tuple[str, ...] = ()

    def __str__(self) -> str:
        fields = [f"{name} = {json.dumps(paths, ensure_ascii=False)}" for name, paths in self._asdict().items() if paths]
        return f"{{ {', '.join(fields)} }}" if fields else '{ command = "COMMAND" }'


def propose_entry(file: Path, charts: Iterable[Path]) -> Entry | None:
    """Return the entry that would check a file, or None if nothing suggests that it is deployed, as with one of the `charts`."""
    if not os.path.isfile(file) or "testdata" in file.parts:
        return None
    chart = next((folder for folder in file.parents if os.path.isfile(folder / CHART)), None)
    if chart and file.relative_to(chart).parts[0] in OF_HELM:
        return Entry((str(chart),))
    if HELMFILE.search(file.as_posix()):
        return Entry((str(file),))
    for folder in file.parents:
        if (kustomization := find_kustomization(folder)) and file in read_parts(folder).list_files():
            return Entry((str(kustomization),))
    if file.suffix.lower() in (*SUFFIXES, *TEMPLATES) and (entry := _propose_for_objects(file)):
        return entry
    is_named = NAMED_VALUES.search(file.name) and not any(map(file.match, NO_VALUES))
    if is_named and file.suffix not in SUFFIXES:
        return Entry()
    if not is_named and (OF_OTHERS.search(file.name) or any(part.startswith(".") and part not in HIDDEN for part in file.parts)):
        return None
    if file.suffix in SUFFIXES:
        fitting = select_fitting(file, [chart] if chart else charts)
        if is_named or fitting or (file.suffix in YAML and _has_values(file)) or (chart and _has_used_key(file, chart)):
            return Entry((str(fitting[0] if len(fitting) == 1 else chart or "CHART"),), (str(file),))
    if file.suffix in (*YAML, ".env") and any(any(folder.glob("helmfile.*")) for folder in file.parents):
        return Entry()
    return Entry() if file.suffix in LANGUAGES else None


def is_read_by_chart(file: Path, chart: Path) -> bool:
    """Whether Helm renders a file in the folder of a chart, or a template may read it through `.Files`."""
    first = file.relative_to(chart).parts[0]
    if first in OF_HELM:
        return True
    readers = [text for text in read_chart_files(chart / "templates") if b".Files" in text]
    if not readers:
        return False
    if any(os.fsencode(first) in text for text in readers):
        return True
    return file.relative_to(chart).as_posix() in [value for _, value in walk(read_mappings(chart / "values.yaml"))]


def _propose_for_objects(file: Path) -> Entry | None:
    try:
        if any(is_manifest(document.value) for document in read_documents(str(file), Limits())):
            return Entry((str(file),))
    except InvalidInput:
        with suppress(InvalidInput):
            if OBJECT.search(read_text(str(file), Limits())):
                return Entry((str(file),)) if file.suffix in SUFFIXES else Entry()
    return None


def _has_values(file: Path) -> bool:
    if {"values", "helm", "helm-values"} & {*file.parts} or ENVIRONMENT.search(file.as_posix()):
        return True
    return any(keys[-1] in OF_WORKLOADS for keys, _ in walk(read_mappings(file)))


def _has_used_key(file: Path, chart: Path) -> bool:
    """Whether a template of a chart reads one of the keys of a file, which need not have a default."""
    used = {key.decode() for text in read_chart_files(chart / "templates") for key in USED_KEY.findall(text)}
    return not all(map(used.isdisjoint, read_mappings(file)))
