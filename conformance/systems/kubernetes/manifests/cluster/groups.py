"""Groups: the workloads that have to be explored together, because one reads or uses what another has.

The capacity of nodes joins no workloads here. Whether it may get short is found out during the search (capacity.py).

Neither does a Service, unless a step reads its endpoints (dependencies.py). The default spreading uses its selector, but only
with that of the pod's ReplicaSet or StatefulSet. A Service of several groups is available if one of them always has a ready
pod for it. If none does, they are explored together, for this Service alone (exploration.py).
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from functools import cache
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.manifests.cluster.dependencies import Dependencies
from kubeproof.conformance.systems.kubernetes.manifests.cluster.inventory import Inventory
from kubeproof.conformance.systems.kubernetes.manifests.cluster.webhooks import Operation, Webhook
from kubeproof.conformance.systems.kubernetes.manifests.cluster.workloads import Workload
from kubeproof.conformance.systems.kubernetes.manifests.events import Stage
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref, ref_of
from kubeproof.impl.apiserver.label_selectors import selector_of
from kubeproof.impl.apiserver.selectors import Selector
from kubeproof.impl.controllers.daemon_pods import GENERATION_LABEL
from kubeproof.impl.controllers.job_pods import INDEX
from kubeproof.impl.controllers.revisions import REVISION_LABEL
from kubeproof.impl.controllers.rollout import HASH
from kubeproof.impl.controllers.stateful_set import NAME_LABEL, ORDINAL_LABEL
from kubeproof.impl.controllers.volume_claims import claim_names as claims_of_ordinal
from kubeproof.impl.scheduler.framework import PodInfo
from kubeproof.impl.scheduler.plugins.affinity_terms import affinity_of
from kubeproof.impl.scheduler.plugins.claims import claim_names
from kubeproof.impl.scheduler.plugins.node_ports import host_ports
from kubeproof.impl.scheduler.plugins.spread_constraints import constraints_of

GENERATED = (HASH, REVISION_LABEL, GENERATION_LABEL, NAME_LABEL, ORDINAL_LABEL, INDEX)
"""Labels that controllers add to pods. A selector may match whatever it requires of them."""
DISKS = ("gcePersistentDisk", "awsElasticBlockStore", "iscsi", "rbd")


class Group(NamedTuple):
    """Workloads, with the Services and budgets that may select their pods."""

    workloads: tuple[Workload, ...]
    services: tuple[Json, ...]
    budgets: tuple[Json, ...]
    limited: frozenset[str]
    """The namespaces whose quotas may be used up."""
    shared: frozenset[Ref]
    """The Services that also select pods of other groups."""
    webhooks: Mapping[Webhook, set[Operation]] = {}
    """Those that fail closed, with the requests for these workloads that they intercept."""
    has_needs: bool = False
    """Whether the readiness of some pods depends on others."""
    dependents: frozenset[Workload] = frozenset()
    """The workloads with webhooks or needs. Their steps depend on which other pods run, and not only on where these are."""


class Relations:
    """What the workloads of an inventory have to do with each other."""

    def __init__(self, inventory: Inventory) -> None:
        self._inventory = inventory
        self._by_namespace: dict[str, list[Workload]] = {}
        for workload in inventory.workloads:
            self._by_namespace.setdefault(workload.ref.namespace, []).append(workload)
        self._services = [(each, self._of_service(each)) for each in inventory.services]
        self._budgets = [(each, self._of_budget(each)) for each in inventory.budgets]
        self._links = [*self._by_services(), *[some for _, some in self._budgets], *self._by_selectors(), *self._by_sharing()]
        self.dependencies = Dependencies(inventory, self.backends())
        self.limited = cache(self._limited)

    def groups(self, stages: tuple[Stage, ...]) -> list[tuple[Workload, ...]]:
        """The smallest sets of workloads that depend on no others, in the order of the input."""
        joined = {workload: [workload] for workload in self._inventory.workloads}
        for link in (*self._links, *[self._by_namespace[namespace] for namespace in sorted(self.limited(stages))]):
            for other in link[1:] if not all(each.is_load for each in link) else ():
                one = joined[link[0]]
                two = joined[other]
                if one is not two:
                    one += two
                    joined |= dict.fromkeys(two, one)
        ordered: dict[int, list[Workload]] = {}
        for workload, members in joined.items():
            ordered.setdefault(id(members), []).append(workload)
        groups = [tuple(members) for members in ordered.values() if not all(each.is_load for each in members)]
        return self.dependencies.complete(groups)

    def group(self, workloads: Sequence[Workload], stages: tuple[Stage, ...]) -> Group:
        """Some workloads with what selects them."""
        own = {each for each in workloads if not each.is_load}
        services = tuple([each for each, selected in self._services if not own.isdisjoint(selected)])
        budgets = tuple([each for each, selected in self._budgets if not own.isdisjoint(selected)])
        limited = self.limited(stages) & {each.ref.namespace for each in own}
        members = set(workloads)
        shared = [ref_of(each) for each, selected in self._services if own & {*selected} and not members.issuperset(selected)]
        webhooks = self.dependencies.webhooks_of(workloads)
        has_needs = bool(self.dependencies.needs_of(workloads))
        dependents = frozenset(filter(self.dependencies.is_dependent, workloads))
        return Group(tuple(workloads), services, budgets, limited, frozenset(shared), webhooks, has_needs, dependents)

    def backends(self) -> dict[Ref, list[Workload]]:
        """The workloads whose pods each Service may select."""
        return {ref_of(service): selected for service, selected in self._services}

    def _limited(self, stages: tuple[Stage, ...]) -> frozenset[str]:
        """The namespaces in which the pods of all workloads, terminating ones included, may exceed a quota."""
        api = self._inventory.api
        namespaces = self._inventory.api.quotas.keys() & self._by_namespace.keys()
        return frozenset([each for each in namespaces if api.exceeds_quota(each, self._most(each, stages))])

    def _most(self, namespace: str, stages: Sequence[Stage]) -> Iterator[tuple[Json, int]]:
        # A pod on a node that is drained or lost uses quota while its replacement is created.
        replaced = sum(len(stage.events) for stage in stages)
        for workload in self._by_namespace[namespace]:
            count = workload.peak(stages) + replaced * workload.replicas(stages) * (workload.ref.kind != "Pod")
            count *= len(self._inventory.nodes) if workload.ref.kind == "DaemonSet" else 1
            for sample in self._inventory.samples[workload]:
                yield {**sample.object}, count

    def _of_service(self, service: Json) -> list[Workload]:
        selectors = [service["spec"]["selector"], self._inventory.old_selectors.get(ref_of(service))]
        namespaces = [service["metadata"]["namespace"]]
        return [
            each for labels in selectors if labels for each in self._selected(selector_of({"matchLabels": labels}), namespaces)
        ]

    def _of_budget(self, budget: Json) -> list[Workload]:
        selectors = [budget["spec"].get("selector"), self._inventory.former_selectors.get(ref_of(budget))]
        namespaces = [budget["metadata"]["namespace"]]
        return [
            each for selector in selectors if selector is not None for each in self._selected(selector_of(selector), namespaces)
        ]

    def _selected(self, selector: Selector, namespaces: Iterable[str]) -> list[Workload]:
        loose = Selector(tuple([each for each in selector.requirements if each.key not in GENERATED]))
        names = [
            name for each in selector.requirements if each.key == NAME_LABEL and each.operator == "in" for name in each.values
        ]
        return [
            workload
            for namespace in namespaces
            for workload in self._by_namespace.get(namespace, ())
            if any(loose.matches(pod.labels) for pod in self._inventory.samples[workload])
            and (not names or any(workload.ref.name in (name, name.rpartition("-")[0]) for name in names))
        ]

    def _by_services(self) -> Iterator[list[Workload]]:
        """The default spreading of a pod without a ReplicaSet or StatefulSet counts all pods of its Services."""
        for _, selected in self._services:
            if any(each.ref.kind in ("Job", "CronJob", "Pod") for each in selected):
                yield selected

    def _by_selectors(self) -> Iterator[list[Workload]]:
        """Affinity and spreading count other pods, in filters or in scores."""
        for workload, pods in self._inventory.samples.items():
            for pod in pods:
                for selector, namespaces in self._selectors(workload, pod):
                    yield [workload, *self._selected(selector, namespaces)]

    def _selectors(self, workload: Workload, pod: PodInfo) -> Iterator[tuple[Selector, Iterable[str]]]:
        affinity = affinity_of(pod)
        for term in (*affinity.required, *affinity.required_anti, *[term for term, _ in affinity.preferred]):
            yield term.selector, sorted(term.namespaces) if term.chosen_namespaces is None else self._by_namespace
        if not workload.is_load:
            for constraint in (*constraints_of(pod, "DoNotSchedule"), *constraints_of(pod, "ScheduleAnyway")):
                yield constraint.selector, [pod.namespace]
        if workload.ref.kind in ("StatefulSet", "ReplicaSet") and not pod.spec.get("topologySpreadConstraints"):
            yield selector_of(workload.versions[0]["spec"]["selector"]), [pod.namespace]  # the scheduler's default spreading

    def _by_sharing(self) -> Iterable[list[Workload]]:
        users: dict[Hashable, list[Workload]] = {}
        for workload, pods in self._inventory.samples.items():
            for thing in self._used(workload, pods):
                users.setdefault(thing, []).append(workload)
        return users.values()

    def _used(self, workload: Workload, pods: Iterable[PodInfo]) -> Iterator[Hashable]:
        storage = self._inventory.storage
        for pod in pods:
            yield from [("port", port.protocol, port.number) for port in host_ports(pod)]
            yield from [("disk", kind) for volume in pod.spec.get("volumes") or () for kind in DISKS if kind in volume]
        for number in claims_of(self._inventory, workload):
            yield "claim", number
            yield from [("volume", each["metadata"]["name"]) for each in storage.free_volumes(storage.claims[number])]


def claims_of(inventory: Inventory, workload: Workload) -> list[int]:
    """The numbers of all claims that the pods of a workload may use."""
    names = [name for pod in inventory.samples[workload] for name in claim_names(pod)]
    for value in workload.versions if workload.ref.kind == "StatefulSet" else ():
        start = (value["spec"].get("ordinals") or {}).get("start", 0)
        count = workload.count_ordinals(is_scaled=True)
        names += [name for ordinal in range(start, start + count) for name in claims_of_ordinal(value, ordinal).values()]
    return sorted({inventory.storage.number(workload.ref.namespace, name) for name in names})
