"""Reads the snapshots, and gives the rules what they and the audit logs show of the start of these."""

from collections.abc import Iterable

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import qualify_resource
from kubeproof.conformance.systems.kubernetes.logs.history.gaps import Start
from kubeproof.conformance.systems.kubernetes.logs.readers.sources import Sources
from kubeproof.conformance.systems.kubernetes.logs.rules.mutations import POLICIES
from kubeproof.conformance.systems.kubernetes.logs.snapshots.baseline import Baseline
from kubeproof.conformance.systems.kubernetes.logs.snapshots.mentions import Mentions
from kubeproof.conformance.systems.kubernetes.logs.snapshots.reading import Snapshot, decode_recorded, read_snapshot
from kubeproof.conformance.systems.kubernetes.logs.snapshots.recorded import Recorded
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call, Settings
from kubeproof.impl.client.requests import Resource


def read_baseline(
    calls: Iterable[Call], recorded: Recorded, files: Sources, lag_s: float | None, limits: Limits
) -> Baseline | None:
    """Return the state at the start of the logs, or None if no write dates that. Raises InvalidInput."""
    snapshots = [read_snapshot(dump, limits) for dump in recorded.dumps]
    if not recorded.span.first:
        return None
    recorded.audited.has_listed_policies = _find_policies(snapshots, recorded.span.first.at)
    snapshots += [decode_recorded(files.locate(listed.listing.place)[0], listed) for listed in recorded.collect_lists()]
    return Baseline(snapshots, Mentions(calls), recorded, max(lag_s or 0, Settings().lag_s))


def _find_policies(snapshots: Iterable[Snapshot], first_revision: int) -> bool | None:
    """Return whether there is a MutatingAdmissionPolicy, or None. An empty list from before the logs does not tell."""
    lists = [listed for snapshot in snapshots for listed in snapshot.lists if listed.resource.plural == POLICIES]
    if any(listed.objects for listed in lists):
        return True
    return False if any(listed.revision >= first_revision for listed in lists) else None


def find_start(baseline: Baseline) -> Start:
    """Return a baseline in the terms of the rules."""
    objects = {(_name_kind(resource), (key.namespace, key.name)): known for resource, key, known in baseline.list_objects()}
    listed = {(_name_kind(resource), scope): (resource, scope) in baseline.complete for resource, scope in baseline.listed}
    return Start(objects, listed)


def _name_kind(resource: Resource) -> str:
    group = resource.group_version.removeprefix("/api/").removeprefix("/apis/").rpartition("/")[0]
    return qualify_resource(resource.plural, group)
