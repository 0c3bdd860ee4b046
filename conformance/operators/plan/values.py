"""Finds the `values` and the keys of `set` in a plan's `deploy` that no chart uses. Helm takes them without complaint."""

from collections.abc import Iterator, Sequence
from contextlib import suppress

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.helm.assignments import read_assignments
from kubeproof.conformance.systems.kubernetes.inputs.rendering.rendering import Chart
from kubeproof.conformance.systems.kubernetes.inputs.rendering.value_uses import ValueUses
from kubeproof.impl.apiserver.strategy import Object


def list_unused_values(charts: Sequence[Chart], values: Object, namespace: str) -> Iterator[Demand]:
    """Yield a demand for each. The charts have the same files of values, and have been rendered with these and `values`."""
    # A chart that fails without a value uses it.
    with suppress(InvalidInput):
        # A dot is part of a key here, as in a file of values.
        assignments = read_assignments({key.replace(".", r"\."): value for key, value in values.items()}, [])
        uses = [ValueUses(chart._replace(assignments=assignments), namespace, None, Limits()) for chart in charts]
        for assignment in assignments:
            if not any(chart.uses_assignment(assignment) for chart in uses):
                name = f"deploy.set.{assignment.key}"
                yield Demand(DemandKind.VALUE, name, f"no chart uses the key of {name}{uses[0].suggest_key(assignment.path)}")
        for file in charts[0].values:
            if not any(chart.uses_file(file) for chart in uses):
                yield Demand(DemandKind.FILE, file, f"no chart uses any key of {file} in deploy.values")
