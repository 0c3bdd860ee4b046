"""Renders an owner of a remote chart once more with the source of that chart, if the repository has it.

A team publishes its chart, and deploys it from the registry. An edit of the chart changes nothing that is deployed yet, and the
later change of the version shows no templates. So the edit is checked now, with the values of each owner. The owner's own
application stays as it is, since only a name links the two charts.
"""

from collections.abc import Callable, Iterator
from dataclasses import replace
from pathlib import Path

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.gitops.builds import Build
from kubeproof.conformance.systems.kubernetes.inputs.helm.charts import has_version, list_chart_folders
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import Application


def render_preview(application: Application, build: Build, builder: Callable[[Build], None]) -> Iterator[Application]:
    """Yield what an application will be once its chart is published from this repository. Raises LimitReached."""
    repository = build.repository
    local = {wanted: folder for wanted in build.remote_charts if (folder := repository.publishable.get(wanted.name))}
    if not local or (build.chart and Path(build.chart.folder).resolve() in map(Path.resolve, local.values())):
        return
    preview = Build(
        build.owner, repository, build.known, {*build.unresolved}, previews=True, takes_overrides=build.takes_overrides
    )
    error = None
    following = None
    try:
        builder(preview)
        following = preview.render_next(builder)
    except InvalidInput as failure:
        error = failure
    stands_in = application.error and all(has_version(folder, wanted) for wanted, folder in local.items())
    yield replace(
        application,
        name=f"{application.name} [local chart]",
        part_of=application.name,
        awaited=() if stands_in else tuple(path for folder in local.values() for path in list_chart_folders(folder)),
        chart=preview.chart,
        deployed_charts=tuple(preview.charts),
        unscaled=preview.unscaled,
        manifests=tuple(preview.manifests),
        next_manifests=following,
        error=error,
        refusals=(),
        sources=(*application.sources, *preview.sources),
        assumptions=tuple(dict.fromkeys([*application.assumptions, *preview.assumptions])),
    )
