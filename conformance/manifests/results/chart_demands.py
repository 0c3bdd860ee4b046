"""Accounts for the settings that are meant for charts: `--values`, `--set`, `--set-string`, `--charts` and `--helm`.

Helm accepts values that no template reads, so a misspelt key would leave the defaults to be checked in its place.
"""

import os
import re
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path

from kubeproof.conformance.manifests.settings import Settings
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.ndjson import read_text
from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.settings.unmet import report_unmet
from kubeproof.conformance.systems.kubernetes.inputs.helm.assignments import read_assignments
from kubeproof.conformance.systems.kubernetes.inputs.helm.charts import has_remote_dependencies
from kubeproof.conformance.systems.kubernetes.inputs.rendering.rendering import Chart
from kubeproof.conformance.systems.kubernetes.inputs.rendering.value_uses import ValueUses
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import Application

MARK_OF_HELM = re.compile(rb"^# Source: |helm\.sh/|managed-by\W+Helm", re.MULTILINE)
NAME_A_CHART = "name the folder of a chart, a helmfile or a repository that deploys charts, or remove it"


def report_unused(settings: Settings, new: Sequence[Application], old: Sequence[Application], limits: Limits) -> list[Result]:
    """Return a result for each setting that no application uses. It may explain a violation, too. Raises LimitReached."""
    uses = [*_list_values(settings, new, limits), *_list_tools(settings, [*new, *old], limits)]
    return report_unmet([demand for demand, is_used in uses if not is_used], [])


def _list_values(settings: Settings, applications: Sequence[Application], limits: Limits) -> Iterator[tuple[Demand, bool]]:
    if not (settings.values or settings.set or settings.set_string):
        return
    charts = [
        ValueUses(chart, each.namespace or settings.namespace, each.store, limits)
        for each in applications
        for chart in each.list_charts()
    ]
    # The result of an application that cannot be rendered says so, and its chart may use any value.
    has_unseen = any(each.error and (each.owner or each.is_of_helmfile) for each in applications)
    for file in settings.values:
        problem = f"no chart that gets --values {file} uses any of its keys" if charts else f"no chart gets --values {file}"
        fix = "correct its keys or their indentation, or name another file" if charts else NAME_A_CHART
        is_used = has_unseen or _may_hold(charts, partial(ValueUses.uses_file, file=file))
        yield Demand(DemandKind.FILE, file, problem, fix), is_used
    for assignment in read_assignments(settings.set, settings.set_string):
        is_used = has_unseen or _may_hold(charts, partial(ValueUses.uses_assignment, assignment=assignment))
        problem = f"no chart gets {assignment.name}"
        if charts and not is_used:
            problem = f"no chart that gets {assignment.name} uses that key"
            with suppress(InvalidInput):
                problem += next(filter(None, (chart.suggest_key(assignment.path) for chart in charts)), "")
        yield Demand(DemandKind.VALUE, assignment.name, problem, "" if charts else NAME_A_CHART), is_used


def _may_hold(charts: Sequence[ValueUses], question: Callable[..., bool]) -> bool:
    """Whether one of the charts uses a value. Helm runs again only if none of them names it."""
    try:
        return any(question(chart, may_render=may_render) for may_render in (False, True) for chart in charts)
    except InvalidInput:  # The chart fails with the value, which its result says; or only without it, and so uses it.
        return True


def _list_tools(settings: Settings, applications: Sequence[Application], limits: Limits) -> Iterator[tuple[Demand, bool]]:
    has_errors = any(each.error for each in applications)
    for folder in settings.charts:
        is_wanted = any(_is_remote(chart) for each in applications for chart in each.list_charts())
        problem = f"--charts {folder} is no folder" if is_wanted else f"no application needs a remote chart of --charts {folder}"
        # An empty folder asks for nothing, and the advice for a missing chart creates the folder.
        is_used = has_errors or (os.path.isdir(folder) and (is_wanted or not any(Path(folder).glob("*"))))
        yield Demand(DemandKind.FILE, folder, problem), is_used
    if settings.helm:
        is_used = bool(settings.command) or has_errors or any(_may_come_from_helm(each, limits) for each in applications)
        yield Demand(DemandKind.VALUE, "--helm", "--helm is given, but Helm deploys no application", NAME_A_CHART), is_used


def _is_remote(chart: Chart) -> bool:
    return chart.location is not None or has_remote_dependencies(Path(chart.folder))


def _may_come_from_helm(application: Application, limits: Limits) -> bool:
    """Whether Helm deploys an application, or may have rendered its files. A pipe can be read only once."""
    if application.owner:
        return bool(application.deployer and application.deployer.tool == "helm")
    with suppress(InvalidInput):  # The second reading reports that.
        return bool(application.chart) or any(
            not os.path.isfile(file) or MARK_OF_HELM.search(read_text(file, limits)) for file in application.files
        )
    return True
