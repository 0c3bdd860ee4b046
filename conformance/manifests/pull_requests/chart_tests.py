"""Chooses what a chart with its test values (`ci/*-values.yaml`) is compared with in a pull request.

Nothing deploys these values. They stand for users who have similar ones, and who upgrade to the changed chart. So an edit of the
values is no change by itself, and a pull request that adds a test is not blamed for what the chart has always done with it.

If a pull request changes both the chart and these values, the base is rendered with both versions of the values, and the closer
rendering counts. So a renamed key is no change. Test values with which the base cannot be rendered are named as not checked.
"""

import os
from collections.abc import Sequence
from dataclasses import replace

from kubeproof.conformance.systems.kubernetes.inputs.decoding.fields import walk
from kubeproof.conformance.systems.kubernetes.inputs.gitops.builds import refer_to
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import Application


def move_to_base(test: Application, former: Sequence[Application]) -> Application | None:
    """Return the test with today's values and the chart of the first fitting application of the base, or None for a new chart.

    It must be rendered in the base's folder.
    """
    assert test.chart
    for old in former:
        if old.chart and not old.owner:
            values = tuple(map(os.path.abspath, test.chart.values))
            chart = test.chart._replace(folder=old.chart.folder, values=values, options=old.chart.options)
            return replace(test, chart=chart, choice=old.choice)
    return None


def count_differences(new: Application, old: Application) -> float:
    """Return how many fields differ between two rendered versions.

    If a pull request renames a key, the base is closest with its own values. If it adds a case, it is closest with today's.
    """
    if old.error:
        return float("inf")
    return len(_list_fields(new) ^ _list_fields(old))


def _list_fields(application: Application) -> set[object]:
    return {
        (refer_to(manifest), keys, value)
        for manifest in application.manifests or ()
        for keys, value in walk(manifest.value)
        if not isinstance(value, dict | list)
    }
