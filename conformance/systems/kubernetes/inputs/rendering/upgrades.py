"""Renders a chart as Helm does over the life of a release, where `helm template` alone renders an installation.

An upgrade sets `.Release.IsUpgrade`, and counts `.Release.Revision` up (pkg/action/upgrade.go). The ordinary objects are those of
an upgrade, and each hook runs in the operations that render it. Argo CD always renders an installation.
"""

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.applying.hooks import read_annotations, read_words
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import HOOK
from kubeproof.conformance.systems.kubernetes.inputs.helm.chart_copies import read_chart_files
from kubeproof.conformance.systems.kubernetes.inputs.helm.charts import ChartStore, list_chart_folders, list_missing
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import Loaded, Manifest, Readable, read_manifests
from kubeproof.conformance.systems.kubernetes.inputs.rendering.capabilities import ASKS, list_custom_kinds
from kubeproof.conformance.systems.kubernetes.inputs.rendering.confirming import BrokenMachine
from kubeproof.conformance.systems.kubernetes.inputs.rendering.rendering import TEMPLATE_SUFFIXES, Chart, render_chart

HISTORY = re.compile(rb"\.(?:IsUpgrade|IsInstall|Revision)\b")
REVISION = re.compile(rb"\.Revision\b")
LOOKUP = re.compile(rb"\blookup\s+[\"$(.]")


def render_release(
    chart: Chart, limits: Limits, further: Mapping[str, Any] | None, namespace: str | None, store: ChartStore | None
) -> Readable:
    """Return the objects of a release that is upgraded from the chart's revision. Raises InvalidInput and LimitReached."""
    installed = render_chart(chart._replace(revision=1), limits, further, namespace, store)
    if not (_values_use(chart, REVISION) or may_use(chart, HISTORY)):
        return installed
    chart = chart._replace(revision=chart.revision + 1 if reads_revision(chart) else 1)
    try:
        upgraded = render_chart(chart._replace(options=(*chart.options, "--is-upgrade")), limits, further, namespace, store)
    except InvalidInput as error:
        if isinstance(error, BrokenMachine) or not may_use(chart, LOOKUP):
            raise
        # Many charts refuse an upgrade unless they find their passwords in the cluster.
        upgraded = render_chart(chart, limits, further, namespace, store)
    return Loaded(str(installed), [*_combine([*read_manifests([installed], limits)], [*read_manifests([upgraded], limits)])])


def reads_revision(chart: Chart) -> bool:
    """Whether the objects of a chart may differ from one upgrade to the next. Its values may be templates, too."""
    return _values_use(chart, REVISION) or may_use(chart, REVISION)


def may_ask_cluster(chart: Chart) -> bool:
    """Whether the objects of a chart may depend on the kinds that its cluster serves."""
    return _values_use(chart, ASKS) or may_use(chart, ASKS)


def add_custom_kinds(chart: Chart, manifests: Iterable[Manifest]) -> Chart:
    """Return a chart that sees the kinds which some objects define. One that does not ask stays equal, and so stays cached."""
    if chart.capabilities and (custom := list_custom_kinds(manifests)) and may_ask_cluster(chart):
        return chart._replace(capabilities=chart.capabilities._replace(custom=custom))
    return chart


def _values_use(chart: Chart, pattern: re.Pattern[bytes]) -> bool:
    values = [text.encode(errors="replace") for text in (*chart.inline, *[each.value for each in chart.assignments])]
    values += [file.read_bytes() for file in map(Path, chart.values) if file.is_file()]
    return any(map(pattern.search, values))


def may_use(chart: Chart, pattern: re.Pattern[bytes]) -> bool:
    """Whether a file of a chart or of its dependencies may match a pattern."""
    for folder in list_chart_folders(Path(chart.folder)):
        if any(not wanted.repository.startswith("file://") for wanted in list_missing(folder)):
            return True
        if any(map(pattern.search, read_chart_files(folder, TEMPLATE_SUFFIXES))):
            return True
    return False


def _combine(installed: Sequence[Manifest], upgraded: Sequence[Manifest]) -> Iterator[Manifest]:
    remaining = [*installed]
    for manifest in upgraded:
        twin = next((other for other in remaining if _identify(other) == _identify(manifest)), None)
        phases = {word for word in read_words(manifest.value, HOOK) if not word.endswith("-install")}
        if twin:
            remaining.remove(twin)
            phases |= _read_install_phases(twin)
        if phases == read_words(manifest.value, HOOK):
            yield manifest
        elif phases:
            yield _set_phases(manifest, phases)
    present = {str(manifest) for manifest in upgraded}
    for manifest in remaining:
        if phases := _read_install_phases(manifest):
            yield _set_phases(manifest, phases)
        elif read_annotations(manifest.value).get("helm.sh/resource-policy") == "keep" and str(manifest) not in present:
            yield manifest


def _identify(manifest: Manifest) -> object:
    """Return what two renderings of one object have in common. A hook that runs another pod is another hook."""
    value = manifest.value
    if value["kind"] in ("Job", "Pod"):
        return value
    return str(manifest), manifest.metadata.get("namespace"), HOOK in read_annotations(value)


def _read_install_phases(manifest: Manifest) -> set[str]:
    return {word for word in read_words(manifest.value, HOOK) if word.endswith("-install")}


def _set_phases(manifest: Manifest, phases: set[str]) -> Manifest:
    return manifest.replace_annotations(read_annotations(manifest.value) | {HOOK: ",".join(sorted(phases))})
