"""Gives the rules the objects that snapshots show at the start of the audit logs."""

from __future__ import annotations

from collections.abc import Iterable

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.explain.calls import Call
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import qualify_resource
from kubeproof.conformance.systems.kubernetes.logs.history.gaps import Start
from kubeproof.conformance.systems.kubernetes.logs.snapshots.baseline import Baseline
from kubeproof.conformance.systems.kubernetes.logs.snapshots.mentions import Mentions
from kubeproof.conformance.systems.kubernetes.logs.snapshots.reading import read_snapshot
from kubeproof.conformance.systems.kubernetes.logs.snapshots.recorded import Recorded
from kubeproof.conformance.systems.kubernetes.objects.fields import Object
from kubeproof.impl.client.requests import Resource


def find_start(calls: Iterable[Call], recorded: Recorded, limits: Limits) -> tuple[Start, list[str]]:
    """Return what the dumps show of the start, and a remark if one was not used. Raises InvalidInput."""
    snapshots = [read_snapshot(dump, limits) for dump in recorded.dumps]
    if not recorded.span.first:
        return Start(), []
    mentions = Mentions(calls)
    baseline = Baseline(snapshots, mentions, recorded)
    objects: dict[tuple[str, tuple[str, str]], Object | None] = {}
    for resource, of_resource in mentions.objects.items():
        for key, mention in of_resource.items():
            if not mention.is_created and key.name and {(resource, key.namespace), (resource, "")} & baseline.listed.keys():
                objects[_name_kind(resource), (key.namespace, key.name)] = None
    for resource, key, value in baseline.list_objects():
        objects[_name_kind(resource), (key.namespace, key.name)] = value
    listed = {(_name_kind(resource), scope): (resource, scope) in baseline.complete for resource, scope in baseline.listed}
    return Start(objects, listed), baseline.describe_foreign()


def _name_kind(resource: Resource) -> str:
    group = resource.group_version.removeprefix("/api/").removeprefix("/apis/").rpartition("/")[0]
    return qualify_resource(resource.plural, group)
