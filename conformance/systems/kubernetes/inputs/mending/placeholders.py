"""Fills in the values that a chart leaves to whoever installs it, so that `verify --base` can check its workloads.

This concerns only charts that nothing in the repository deploys. Their defaults may lack a required value, have an empty image,
or say `<your-domain>`. A value that the change itself has turned into a placeholder is not filled in.
"""

import json
import re
from dataclasses import replace
from pathlib import Path
from typing import Any

from kubeproof.conformance.systems.kubernetes.inputs.decoding.fields import walk
from kubeproof.conformance.systems.kubernetes.inputs.helm.blanks import PLACEHOLDER, REFERENCES, find_blanks
from kubeproof.conformance.systems.kubernetes.inputs.helm.charts import Unavailable
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import read_mappings
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import get_mapping
from kubeproof.conformance.systems.kubernetes.inputs.rendering.locating import VALUES
from kubeproof.conformance.systems.kubernetes.inputs.rendering.rendering import Chart
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import Application
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.impl.apiserver.patches.merge import merged

MARK = re.compile(r"<+[\w .:-]{1,99}>+|\$\{\w{1,99}\}|__[A-Z_]{1,99}__|\b(?:CHANGE|REPLACE|YOUR|PLACEHOLDER|TODO)[A-Z_-]*\b")
IMAGE_KEYS = ("image", "repository", "tag")
ASSUMPTION = "whoever installs the chart fills in its placeholders and required values"


def needs_values(rendered: Application) -> bool:
    """Whether an application is a chart by itself that fails, or whose objects have placeholders."""
    if not rendered.chart or rendered.owner or isinstance(rendered.error, Unavailable):
        return False
    texts = (text for manifest in rendered.manifests or () for _, text in walk(manifest.value))
    return _may_lack_image(rendered) or any(map(_has_mark, texts)) or bool(find_blanks(rendered.manifests or ()))


def read_values(chart: Chart | None) -> Json:
    """Return the defaults of a chart, with its files of values."""
    values: Json = {}
    for file in (f"{chart.folder}/{VALUES}", *chart.values) if chart else ():
        for document in read_mappings(Path(file)):
            values = merged(values, document) if values else document
    return values


def fill_placeholders(application: Application, witness: Application, former: Json) -> Application:
    """Return a chart with values for what its rendered `witness` lacks, and the `former` values do not have either."""
    if not application.chart or application.owner:
        return application
    values = read_values(application.chart)
    filled = _fill(values, former, IMAGE_KEYS if _may_lack_image(witness) else ())
    chart = application.chart._replace(inline=(json.dumps(_subtract(filled, values)),), fills_required=bool(witness.error))
    blanks = frozenset(REFERENCES) if witness.error else find_blanks(witness.manifests or ())
    assumptions = (*application.assumptions, ASSUMPTION)
    return replace(application, chart=chart, blanks=blanks, error=None, manifests=None, assumptions=assumptions)


def _may_lack_image(rendered: Application) -> bool:
    for manifest in rendered.manifests or ():
        for keys, image in walk(manifest.value):
            if keys[-1] == "image" and (not image or re.search("^[:/]|[:/]$", str(image))):
                return True
    return bool(rendered.error)


def _has_mark(value: Any) -> bool:
    return isinstance(value, str) and "\n" not in value and bool(MARK.search(value))


def _fill(value: Any, former: Any, needed: tuple[str, ...], key: str = "") -> Any:
    if isinstance(value, dict):
        return {name: _fill(part, get_mapping(former).get(name), needed, name) for name, part in value.items()}
    if isinstance(value, list):
        before = dict(enumerate(former)) if isinstance(former, list) else {}
        return [_fill(part, before.get(index), needed) for index, part in enumerate(value)]
    if former and not _has_mark(former):
        return value
    if key in needed and value in ("", None):
        return PLACEHOLDER
    return MARK.sub(PLACEHOLDER, value) if _has_mark(value) else value


def _subtract(filled: Any, values: Any) -> Any:
    """Return only the values that differ. In an override, a null of the defaults would delete its key."""
    if not isinstance(filled, dict):
        return filled
    return {name: _subtract(part, values[name]) for name, part in filled.items() if part != values[name]}
