"""The jobs of `kubeproof failover`."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial

from kubeproof.conformance.run.details.failover import FailoverDetails
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import InvalidInput, Result
from kubeproof.conformance.scenarios.entries import FailoverEntry


def list_clusters(
    entry: FailoverEntry, preview: Callable[[list[FailoverDetails]], None] | None = None
) -> Iterator[tuple[str, Callable[[Limits], list[Result]]]]:
    """Yield the name of each control plane, and the function that returns a result for each of its failures."""
    from kubeproof.conformance.failover.reading import group_paths
    from kubeproof.conformance.failover.result import check_failover

    if not entry.files:
        raise InvalidInput("files", None, "expected the files of a control plane")
    faults = 2 if entry.pairs else 1
    for paths in group_paths(entry.files):
        check = partial(check_failover, paths, faults=faults, seeds=entry.seeds, release=entry.release, preview=preview)
        yield " ".join(paths), check


def describe_cluster(entry: FailoverEntry, limits: Limits) -> list[str]:
    """Return the lines of a description of one control plane. Raises InvalidInput and LimitReached."""
    from kubeproof.conformance.failover.describing import format_description
    from kubeproof.conformance.failover.reading import read_spec

    return format_description(read_spec(entry.files, limits, entry.release))
