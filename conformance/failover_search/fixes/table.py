"""Compares the table of outages with and without a remedy, since the search has no clock and cannot see a longer outage."""

from dataclasses import replace

from kubeproof.conformance.failover_search.reading import ClusterFiles
from kubeproof.conformance.manifests.problem import Problem
from kubeproof.conformance.outages.advice.worsening import find_longer_outage
from kubeproof.conformance.outages.inputs.failures import read_scripted
from kubeproof.conformance.outages.inputs.reading import read_kinds
from kubeproof.conformance.outages.inputs.spec import ClusterSpec, read_limits
from kubeproof.conformance.outages.inputs.workloads import Workloads
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.objects.references import Ref


def compare_tables(before: ClusterFiles, after: ClusterFiles, workload: Ref | None, limits: Limits) -> str:
    """Return how the table gets worse for the control plane or for a workload, if it does.

    Files without a control plane have no table. Raises LimitReached, and InvalidInput if the table would reject the files.
    """
    if before.plane is None or after.plane is None or (after.plane, after.objects) == (before.plane, before.objects):
        return ""
    if after.plane.hosts != before.plane.hosts:
        workload = None  # The Nodes among the objects are still those of the former machines.
    return find_longer_outage(_build_spec(before, workload, limits), _build_spec(after, workload, limits), limits)


def _build_spec(cluster: ClusterFiles, workload: Ref | None, limits: Limits) -> ClusterSpec:
    plane = cluster.plane
    given = cluster.description
    assert plane is not None
    assert cluster.lines is not None
    spec = ClusterSpec(
        plane,
        read_kinds(given, plane),
        tuple(read_scripted(plane, name, steps) for name, steps in given.stories.items() if not any(step.lag for step in steps)),
        read_limits(given, plane, has_workloads=workload is not None),
        lines=cluster.lines,
    )
    if workload is None:
        return spec
    minor = plane.version.choice.unmodelled_minor
    problem = Problem(tuple(cluster.objects), strict=True, release=plane.release, minor=minor)
    workloads = Workloads(problem, limits)
    return replace(spec, workloads=workloads, profiles=tuple(each for each in workloads.profiles if each.ref == workload))
