"""Tells which workloads are *twins*: they differ in nothing that a search of the built-in properties reads.

Names are never compared as texts. Each is replaced by its effect: a selector by the pods that it matches, an image or a probe by
the phase that its pod reaches, and a claim by where its volume can be. A workload whose names may have another effect has no
twin. `sharing` uses this for the parts of a group, and `twins` for whole groups.
"""

import json
from collections.abc import Iterator, Sequence
from typing import Any

from kubeproof.conformance.manifests.model.cluster.groups import DISKS, GENERATED, Group, list_claims
from kubeproof.conformance.manifests.model.cluster.workloads import Workload
from kubeproof.conformance.manifests.model.events import INSTALLED, Version
from kubeproof.conformance.manifests.model.world.templates import Template
from kubeproof.conformance.manifests.model.world.topology import iter_strings
from kubeproof.conformance.manifests.model.world.world import Scope, World
from kubeproof.conformance.manifests.planning.effort import Effort
from kubeproof.conformance.manifests.search.replicas import create_pods
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref, make_ref
from kubeproof.impl.apiserver.label_selectors import selector_of
from kubeproof.impl.scheduler.framework import PodInfo
from kubeproof.impl.scheduler.plugins.node_ports import host_ports

CONTAINERS = ("containers", "initContainers")
NOT_OF_PLACEMENT = (*CONTAINERS, "volumes", "serviceAccount", "serviceAccountName", "imagePullSecrets", "hostname", "subdomain")
"""The fields of a pod that matter only through its `Template`, its requests, its host ports and its disks."""
NAMED_VOLUMES = ("configMap", "secret", "projected", "persistentVolumeClaim")
"""The sources of volumes that matter only through the objects which they name."""
POLICIES = ("ValidatingAdmissionPolicy", "MutatingAdmissionPolicy")


def describe_shape(scope: Scope, effort: Effort) -> str | None:
    """Return a text that is equal only for twins, or None unless the scope has a lone workload that can have any.

    It is the same for all events, and does not cover the nodes or the capacity that other workloads take. Raises Exhausted.
    """
    workload, *others = scope.group.workloads
    if others or workload.ref.kind not in ("Deployment", "StatefulSet") or workload.pods or workload.is_too_large(()):
        return None
    if _may_read_names(scope, workload):
        return None
    world = World(scope, effort)
    claims = list_claims(scope.inventory, workload)
    given = [each for each in (INSTALLED, Version(1)) if workload.build_version(each) and not workload.is_invented(each)]
    pods = [[_describe_template(world.templates.get(pod), claims) for pod in create_pods(world, each).waiting] for each in given]
    if any(template.rejection or any(template.obstacles) for template in world.templates.all):
        return None
    samples = scope.inventory.samples[workload]
    shape = [
        pods,
        _describe_workload(workload),
        [_describe_pod(pod, samples) for pod in samples],
        [_describe_claim(scope, number) for number in claims],
        [_omit(service["spec"], "selector", "ports") for service in scope.group.services],
        [_omit(budget["spec"], "selector") for budget in scope.group.budgets],
        [_list_matches(selector, samples) for selector in _list_selectors(scope.group)],
    ]
    return json.dumps(shape, sort_keys=True)


def list_refs(group: Group) -> list[Ref]:
    """Return the objects that the findings of a group can be about."""
    return [*[workload.ref for workload in group.workloads], *map(make_ref, (*group.services, *group.budgets))]


def _may_read_names(scope: Scope, workload: Workload) -> bool:
    """Whether a name may have an effect that the first pods of the workload do not show."""
    inventory = scope.inventory
    if scope.group.limited or scope.group.dependents or any(map(inventory.list_kind, POLICIES)):
        return True
    if any(ref in inventory.reroutings or ref in inventory.former_selectors for ref in list_refs(scope.group)):
        return True
    if inventory.problem.change.missing and list_claims(inventory, workload):
        return True
    specs = [dict(pod.spec) for pod in inventory.samples[workload]]
    if not {*iter_strings(specs)}.isdisjoint([*DISKS, "nodeName"]):
        return True
    # The samples lack the labels that controllers add, and an autoscaler may add the very pod that a selector names.
    selectors = [*_list_selectors(scope.group), *_list_label_selectors(specs)]
    return not {*iter_strings(selectors)}.isdisjoint(GENERATED)


def _describe_workload(workload: Workload) -> list[object]:
    return [
        workload.ref[:2],
        [workload.installed is None, workload.updated is None, workload.is_restarted, workload.order],
        [workload.limits, workload.reset, workload.sets_replicas, workload.omits_replicas],
        [(_omit(value["spec"], "template", "selector", "serviceName"), value["status"]) for value in workload.versions],
    ]


def _describe_template(template: Template, claims: Sequence[int]) -> list[object]:
    own_claims = [claims.index(number) for number in template.claims]
    return [template.revision, template.final, template.services, template.former_services, template.budgets, own_claims]


def _describe_pod(pod: PodInfo, samples: Sequence[PodInfo]) -> list[object]:
    spec = dict(pod.spec)
    containers = [
        (field, each.get("resources"), each.get("restartPolicy")) for field in CONTAINERS for each in spec.get(field) or ()
    ]
    volumes = [_omit(volume, "name", *NAMED_VOLUMES) for volume in spec.get("volumes") or ()]
    return [_resolve_selectors(_omit(spec, *NOT_OF_PLACEMENT), samples), containers, volumes, sorted(host_ports(pod))]


def _describe_claim(scope: Scope, number: int) -> list[object]:
    claim = scope.inventory.storage.claims[number]
    value, *properties = claim
    return [value["spec"], value["metadata"].get("annotations"), properties]


def _list_selectors(group: Group) -> list[Json | None]:
    of_services: list[Json | None] = [{"matchLabels": service["spec"]["selector"]} for service in group.services]
    return of_services + [budget["spec"].get("selector") for budget in group.budgets]


def _list_label_selectors(value: Any) -> Iterator[Json]:
    if isinstance(value, dict):
        if "labelSelector" in value:
            yield value["labelSelector"]
        value = [*value.values()]
    if isinstance(value, list):
        for child in value:
            yield from _list_label_selectors(child)


def _resolve_selectors(value: Any, pods: Sequence[PodInfo]) -> Any:
    """Replace each label selector of a rule by which of the pods it matches."""
    if isinstance(value, list):
        return [_resolve_selectors(item, pods) for item in value]
    if not isinstance(value, dict):
        return value
    resolved = {name: _resolve_selectors(field, pods) for name, field in value.items()}
    if "topologyKey" in value and (selector := value.get("labelSelector")):
        resolved["labelSelector"] = _list_matches(selector, pods)
    for field in value.keys() & {"matchLabelKeys", "mismatchLabelKeys"}:
        # Such a key compares the labels of two pods, so it matters whether a new version changes that label.
        resolved[field] = [
            (key, [(key in pod.labels, pod.labels.get(key) == pods[0].labels.get(key)) for pod in pods]) for key in value[field]
        ]
    return resolved


def _list_matches(selector: Json | None, pods: Sequence[PodInfo]) -> list[bool]:
    return [selector_of(selector).matches(pod.labels) for pod in pods]


def _omit(value: Json, *names: str) -> Json:
    return {name: field for name, field in value.items() if name not in names}
