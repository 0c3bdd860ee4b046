"""Finds the workloads that a change cannot affect, so that `verify --base` need not even admit them.

One folder of plain manifests, or one Kustomization of Flux, may have hundreds of workloads. On nodes with capacity for all pods,
workloads meet only through selectors, volumes and host ports. What no chain of those links to a changed object, or to one that
names it, behaves as in the base. Unlike `cluster.groups`, this reads objects that nothing has validated, so
any doubt makes a link.
"""

import json
import re
from collections.abc import Iterable, Iterator, Sequence
from typing import Any, NamedTuple

from kubeproof.conformance.manifests.model.cluster import needs
from kubeproof.conformance.manifests.model.cluster.workloads import ROLLING
from kubeproof.conformance.manifests.review.fields.routes import list_backends
from kubeproof.conformance.manifests.settings import Settings
from kubeproof.conformance.run.text.english import format_count
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import WEBHOOKS
from kubeproof.conformance.systems.kubernetes.inputs.decoding.ownership import has_pods
from kubeproof.conformance.systems.kubernetes.inputs.gitops.builds import refer_to
from kubeproof.conformance.systems.kubernetes.inputs.gitops.neighbours import list_names
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import Manifest, get_mapping
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import Application
from kubeproof.conformance.systems.kubernetes.invariants.invariant import ADDED_LABELS
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref

GATEWAY_ROUTES = ("HTTPRoute", "GRPCRoute", "TCPRoute", "TLSRoute", "UDPRoute")
ROUTES = (
    "Ingress",
    "Route",
    "HTTPProxy",
    "VirtualService",
    "IngressRoute",
    "IngressRouteTCP",
    "IngressRouteUDP",
    *GATEWAY_ROUTES,
)
SEPARABLE = (*ROLLING, *ROUTES, "Service", "PodDisruptionBudget", "HorizontalPodAutoscaler")
SETTINGS = ("ConfigMap", "Secret")
"""The kinds that bear only on the objects which name them, or which they name."""
COUPLING = ("Node", "CSINode", "CSIStorageCapacity", "PersistentVolume", "ResourceQuota", *WEBHOOKS)
"""The kinds through which any workload may affect any other."""
NAME = re.compile(r"[a-z0-9-]+")


class _Links(NamedTuple):
    """What may link one version of an object to others."""

    ref: Ref
    labels: Json | None
    """Those of its pods, if it has a template."""
    selectors: list[Json]
    shared: set[object]
    """Its name, its target or backends, and what its pods compete for."""
    crosses_namespaces: bool

    def reaches(self, other: _Links) -> bool:
        """Whether it may bear on another object."""
        if self.shared & other.shared:
            return True
        if other.labels is None or not (self.crosses_namespaces or self.ref.namespace == other.ref.namespace):
            return False
        return any(all(other.labels.get(key) == text for key, text in selector.items()) for selector in self.selectors)


def find_unaffected(old: Sequence[Manifest], new: Sequence[Manifest], namespace: str | None) -> set[Ref]:
    """Return the unchanged workloads, Services, routes, budgets and autoscalers that are independent of all changes."""
    versions: dict[Ref, tuple[list[Json], list[Json]]] = {}
    backends: dict[Ref, set[Ref]] = {}
    for side, manifests in enumerate((old, new)):
        for manifest in manifests:
            is_of_chart = manifest.origin.source and not namespace  # Its namespace is guessed from the other objects.
            if manifest.value["kind"] in COUPLING or needs.ANNOTATION in manifest.origin.text or is_of_chart:
                return set()
            ref = refer_to(manifest, namespace)
            versions.setdefault(ref, ([], []))[side].append(manifest.value)
            if ref.kind in ROUTES:
                backends.setdefault(ref, set()).update(backend.service for backend in list_backends(ref, manifest))
    changed = {ref for ref, (before, after) in versions.items() if before != after}
    if not changed or any(ref.kind not in (*SEPARABLE, *SETTINGS) for ref in changed):
        return set()
    objects = [(ref, value) for ref, (before, after) in versions.items() for value in (*before, *after)]
    touched = changed | _find_named(objects, changed) | _find_witnesses(objects, changed)
    active = [(ref, value) for ref, value in objects if ref.kind in (*SEPARABLE, "ScaledObject") or has_pods(value)]
    links = [_read_links(ref, value, backends.get(ref, ())) for ref, value in active]
    reached = [each for each in links if each.ref in touched or each.ref.kind not in SEPARABLE]
    rest = [each for each in links if each.ref not in touched and each.ref.kind in SEPARABLE]
    for member in reached:
        linked = {other.ref for other in rest if member.reaches(other) or other.reaches(member)}
        reached += [other for other in rest if other.ref in linked]
        rest = [other for other in rest if other.ref not in linked]
    remaining = [value for each in reached if each.ref.kind in ROLLING for value in versions[each.ref][1]]
    if all(get_mapping(value, "spec").get("replicas") == 0 for value in remaining):
        return set()  # Nothing would be left to explore.
    return {each.ref for each in rest}


def may_omit_workloads(application: Application, settings: Settings) -> bool:
    """Whether the rendered objects of an application are final, and show all that links their workloads."""
    is_rendered_again = settings.command or application.chart or application.next_manifests
    return not (is_rendered_again or settings.node_size or settings.kinds)


def describe_omission(unaffected: Iterable[Ref]) -> str:
    """Return the remark for some omitted objects, or "" if no workload is among them."""
    count = sum(ref.kind in ROLLING for ref in unaffected)
    return f"the search omits {format_count(count, 'unchanged workload')} that the change cannot affect" if count else ""


def _find_named(objects: Sequence[tuple[Ref, Json]], changed: set[Ref]) -> set[Ref]:
    """Return the objects that may name a changed ConfigMap or Secret."""
    names = [{*NAME.findall(ref.name)} for ref in changed if ref.kind in SETTINGS]
    words = [(ref, {*NAME.findall(json.dumps(value))}) for ref, value in objects]
    return {ref for ref, own in words if any(name <= own for name in names)}


def _find_witnesses(objects: Sequence[tuple[Ref, Json]], changed: set[Ref]) -> set[Ref]:
    """Return an unchanged user of each object that a changed workload names. It shows that the cluster has that object."""
    wanted = {name for ref, value in objects if ref in changed for name in list_names(value)}
    namespaces = {ref.namespace for ref in changed}
    witnesses: dict[tuple[str, str], Ref] = {}
    for ref, value in objects:
        if wanted and ref.kind in ROLLING and ref not in changed:
            for name in wanted.intersection(list_names(value)):
                witnesses.setdefault((ref.namespace if ref.namespace in namespaces else "", name), ref)
    return {*witnesses.values()}


def _read_links(ref: Ref, value: Json, backends: Iterable[Ref]) -> _Links:
    fields = [*_list_fields(value.get("spec"))]
    names = {name for name, _ in fields}
    shared: set[object] = {(named.namespace, named.name) for named in (ref, *backends)}
    selectors = []
    for name, part in fields:
        if name in ("selector", "labelSelector"):
            labels = get_mapping(part) if ref.kind == "Service" else get_mapping(part, "matchLabels")
            selectors.append({key: text for key, text in labels.items() if not key.endswith(ADDED_LABELS)})
        elif name == "nodePort":
            shared.add(f"node port {part}")
        elif name in ("scaleTargetRef", "targetRef", "workloadRef"):
            shared.add((ref.namespace, str(get_mapping(part).get("name"))))
    if names & {"hostPort", "hostNetwork"}:
        shared.add("host ports")
    if names & {"claimName", "volumeClaimTemplates"}:
        shared.add((ref.namespace, "its claims"))
    if names & {"gcePersistentDisk", "awsElasticBlockStore", "iscsi", "rbd"}:
        shared.add("inline disks")
    template = get_mapping(value, "spec", "jobTemplate", "spec", "template") or get_mapping(value, "spec", "template")
    if not template and ref.kind not in SEPARABLE:  # Anything in its namespace may select its pods.
        selectors.append({})
    pod_labels = get_mapping(template, "metadata", "labels") if template else None
    return _Links(ref, pod_labels, selectors, shared, bool(names & {"namespaces", "namespaceSelector"}))


def _list_fields(value: Any) -> Iterator[tuple[str, Any]]:
    if isinstance(value, dict):
        yield from value.items()
        value = [*value.values()]
    if isinstance(value, list):
        for child in value:
            yield from _list_fields(child)
