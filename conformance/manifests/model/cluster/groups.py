"""Splits the workloads into independent groups, so that `kubeproof manifests` can search each group on its own.

The state spaces of workloads multiply if they are searched together. Two workloads need that only if one can affect the other:
through a common disruption budget, affinity or spreading, a host port, a volume that ties pods to nodes, or a quota that may
run out. The groups are the connected components of these links.

Node capacity links no workloads here. The search finds out whether it may run short (`capacity`).

Neither does a common Service, unless a step reads its endpoints (`dependencies`). The default spreading uses its selector, but
only together with that of the pod's ReplicaSet or StatefulSet. A Service of several groups is available if one of them always
has a ready pod for it. If none does, they are explored together, for this Service alone (`plan`).
"""

from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from functools import cache, cached_property
from typing import NamedTuple

from kubeproof.conformance.manifests.model.cluster.dependencies import Dependencies
from kubeproof.conformance.manifests.model.cluster.inventory import Inventory
from kubeproof.conformance.manifests.model.cluster.webhooks import Operation, Webhook
from kubeproof.conformance.manifests.model.cluster.workloads import Workload
from kubeproof.conformance.manifests.model.events import Stage
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref, make_ref
from kubeproof.impl.apiserver.label_selectors import selector_of
from kubeproof.impl.apiserver.registry.persistent_volume_claim import storage_class
from kubeproof.impl.apiserver.selectors import Selector
from kubeproof.impl.controllers.daemon_pods import GENERATION_LABEL
from kubeproof.impl.controllers.disruption import SCALABLE
from kubeproof.impl.controllers.job_pods import INDEX
from kubeproof.impl.controllers.limits import pods_of_limit
from kubeproof.impl.controllers.revisions import REVISION_LABEL
from kubeproof.impl.controllers.rollout import HASH
from kubeproof.impl.controllers.stateful_set import NAME_LABEL, ORDINAL_LABEL
from kubeproof.impl.controllers.volume_claims import claim_names as claims_of_ordinal
from kubeproof.impl.scheduler.framework import PodInfo
from kubeproof.impl.scheduler.plugins.affinity_terms import AffinityTerm, affinity_of
from kubeproof.impl.scheduler.plugins.claims import claim_names
from kubeproof.impl.scheduler.plugins.node_ports import host_ports
from kubeproof.impl.scheduler.plugins.spread_constraints import constraints_of

GENERATED = (HASH, REVISION_LABEL, GENERATION_LABEL, NAME_LABEL, ORDINAL_LABEL, INDEX)
"""Labels that controllers add to pods. A selector may match whatever it requires of them."""
DISKS = ("gcePersistentDisk", "awsElasticBlockStore", "iscsi", "rbd")
Selections = Iterator[tuple[Selector, Iterable[str | None]]]
"""Selectors of pods, each with its namespaces. None stands for all of them."""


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
    """The webhooks that fail closed, each with the requests for these workloads that it intercepts."""
    has_needs: bool = False
    """Whether the readiness of some pods depends on others."""
    dependents: frozenset[Workload] = frozenset()
    """The workloads with webhooks or needs. Their steps depend on which other pods run, and not only on where these are."""
    has_shared_budget: bool = False
    """Whether a budget may select the pods of several workloads."""


class Links[Subject]:
    """Lists of workloads, each with what relates them, which can be looked up by any member."""

    def __init__(self, links: Iterable[tuple[Subject, list[Workload]]]) -> None:
        self.all = [*links]
        self._numbers: dict[Ref, list[int]] = {}
        for number, (_, members) in enumerate(self.all):
            for member in members:
                self._numbers.setdefault(member.ref, []).append(number)

    def find(self, refs: Iterable[Ref]) -> list[tuple[Subject, list[Workload]]]:
        """Return the links that include any of some workloads, in their order."""
        return [self.all[number] for number in sorted({number for ref in refs for number in self._numbers.get(ref, ())})]


class Relations:
    """The links between the workloads of an inventory. A link is a list of workloads that must be in one group."""

    def __init__(self, inventory: Inventory) -> None:
        self._inventory = inventory
        self._by_namespace: dict[str, list[Workload]] = {}
        for workload in inventory.workloads:
            self._by_namespace.setdefault(workload.ref.namespace, []).append(workload)
        self._services = Links((service, self._select_for_service(service)) for service in inventory.services)
        self._backends = {
            make_ref(service): [workload for workload in selected if not inventory.is_portless(service, workload)]
            for service, selected in self._services.all
        }
        self._budgets = Links((budget, self._select_for_budget(budget)) for budget in inventory.budgets)
        self._links = Links(enumerate(self._find_links()))
        self.dependencies = Dependencies(inventory, self.find_backends())
        self.limited = cache(self._find_limited_namespaces)

    def partition(self, stages: tuple[Stage, ...]) -> list[tuple[Workload, ...]]:
        """Return the smallest sets of workloads that depend on no others, in the order of the input."""
        workloads = [workload for workload in self._inventory.workloads if workload.takes_part(stages)]
        return self.dependencies.complete(self.split(workloads, stages, [covered for _, covered in self._budgets.all]))

    def split(
        self, workloads: Sequence[Workload], stages: tuple[Stage, ...], links: Sequence[list[Workload]] = ()
    ) -> list[tuple[Workload, ...]]:
        """Return the sets of some workloads that placement, quotas or further `links` connect."""
        joined = {workload: [workload] for workload in workloads}
        placement = [linked for _, linked in self._links.find([workload.ref for workload in workloads])]
        limited = self.limited(stages) & {workload.ref.namespace for workload in workloads}
        for linked in (*placement, *links, *[self._by_namespace[namespace] for namespace in sorted(limited)]):
            link = [member for member in linked if member in joined]
            if all(member.is_load for member in link):
                continue
            for other in link[1:]:
                merged = joined[link[0]]
                absorbed = joined[other]
                if merged is not absorbed:
                    merged += absorbed
                    joined |= dict.fromkeys(absorbed, merged)
        ordered: dict[int, list[Workload]] = {}
        for workload, members in joined.items():
            ordered.setdefault(id(members), []).append(workload)
        return [tuple(members) for members in ordered.values() if not all(member.is_load for member in members)]

    def build_group(self, workloads: Sequence[Workload], stages: tuple[Stage, ...]) -> Group:
        """Return the `Group` of some workloads, with the Services, budgets and webhooks that concern them."""
        own = {workload for workload in workloads if not workload.is_load}
        refs = [workload.ref for workload in own]
        services = tuple([service for service, _ in self._services.find(refs)])
        covering = self._budgets.find(refs)
        budgets = tuple([budget for budget, _ in covering])
        limited = self.limited(stages) & {workload.ref.namespace for workload in own}
        members = set(workloads)
        backends = {ref: self._backends[ref] for ref in map(make_ref, services)}
        shared = [ref for ref, selected in backends.items() if not (own.isdisjoint(selected) or members.issuperset(selected))]
        webhooks = self.dependencies.collect_webhooks(workloads)
        has_needs = bool(self.dependencies.collect_needs(workloads))
        dependents = frozenset(filter(self.dependencies.is_dependent, workloads))
        is_shared = any(len({*selected}) > 1 for _, selected in covering)
        return Group(tuple(workloads), services, budgets, limited, frozenset(shared), webhooks, has_needs, dependents, is_shared)

    @cached_property
    def repelled(self) -> dict[Workload, set[Workload]]:
        """For each workload, those that a required anti-affinity of either may keep away from it. It may be among them."""
        repelled: dict[Workload, set[Workload]] = {workload: set() for workload in self._inventory.workloads}
        for workload, *selected in self._link_by_selectors(self._list_repelling_selectors):
            for other in selected:
                repelled[workload].add(other)
                repelled[other].add(workload)
        return repelled

    def has_tight_link(self, workloads: set[Workload]) -> bool:
        """Whether two of some workloads share a port or a volume, or a hard rule other than anti-affinity relates them."""
        links = self._tight_links.find([workload.ref for workload in workloads])
        return any(len(workloads.intersection(link)) > 1 for _, link in links)

    @cached_property
    def _tight_links(self) -> Links[int]:
        return Links(enumerate([*self._link_by_selectors(self._list_tight_selectors), *self._link_by_sharing()]))

    def find_backends(self) -> dict[Ref, list[Workload]]:
        """Return the workloads whose pods may be endpoints of each Service."""
        return self._backends

    def allows_eviction(self, ref: Ref | None) -> bool | None:
        """Whether the budgets allow an eviction from a workload while all pods are ready, and autoscalers at their minimum.

        Return None if that depends on pods whose number is not written. The API server evicts no pod with several budgets.
        """
        budgets = self._budgets.find([ref] if ref else [])
        if not budgets:
            return True
        for budget, covered in budgets:
            if any(term.key in GENERATED for term in selector_of(budget["spec"]["selector"]).requirements):
                return None
            if any(member.ref.kind not in SCALABLE for member in covered):
                return None
        if len(budgets) > 1:
            return False
        [(budget, covered)] = budgets
        total = sum(max(1, member.limits[0]) if member.limits else member.count_replicas(()) for member in covered)
        if "minAvailable" in budget["spec"]:
            return pods_of_limit(budget["spec"]["minAvailable"], total, rounds_up=True) < total
        return pods_of_limit(budget["spec"].get("maxUnavailable", 0), total, rounds_up=True) > 0

    def _find_limited_namespaces(self, stages: tuple[Stage, ...]) -> frozenset[str]:
        """Return the namespaces in which the pods of all workloads, including terminating ones, may exceed a quota."""
        api = self._inventory.api
        namespaces = self._inventory.api.quotas.keys() & self._by_namespace.keys()
        return frozenset(
            [namespace for namespace in namespaces if api.list_exceeded(namespace, self._estimate_peak_pods(namespace, stages))]
        )

    def _estimate_peak_pods(self, namespace: str, stages: Sequence[Stage]) -> Iterator[tuple[Json, int]]:
        """Yield each sample pod of a namespace, with an upper bound on how many such pods can exist at a time."""
        # A pod on a node that is drained or lost uses quota while its replacement is created.
        replaced = sum(len(stage.events) for stage in stages)
        for workload in self._by_namespace[namespace]:
            if not workload.takes_part(stages):
                continue
            count = workload.count_peak_pods(stages)
            if workload.ref.kind != "Pod" and not workload.is_transient:
                count += replaced * workload.count_replicas(stages)
            if workload.ref.kind == "DaemonSet":
                count *= len(self._inventory.nodes)
            for sample in self._inventory.samples[workload]:
                yield {**sample.object}, count

    def _select_for_service(self, service: Json) -> list[Workload]:
        selectors = [service["spec"]["selector"], self._inventory.old_selectors.get(make_ref(service))]
        namespaces = [service["metadata"]["namespace"]]
        selected = []
        for labels in selectors:
            if labels:
                selected += self._select(selector_of({"matchLabels": labels}), namespaces)
        return [workload for workload in selected if not workload.is_transient]

    def _select_for_budget(self, budget: Json) -> list[Workload]:
        selectors = [budget["spec"].get("selector"), self._inventory.former_selectors.get(make_ref(budget))]
        namespaces = [budget["metadata"]["namespace"]]
        selected = []
        for selector in selectors:
            if selector is not None:
                selected += self._select(selector_of(selector), namespaces)
        return selected

    def _select(self, selector: Selector, namespaces: Iterable[str | None]) -> list[Workload]:
        """Return the workloads whose pods a selector may match. Of the generated labels, only a pod's name narrows this."""
        loose = Selector(tuple([term for term in selector.requirements if term.key not in GENERATED]))
        pod_names = [
            name for term in selector.requirements if term.key == NAME_LABEL and term.operator == "in" for name in term.values
        ]
        return [
            workload
            for namespace in namespaces
            for workload in self._inventory.by_labels.select(loose, namespace)
            if not pod_names or any(workload.ref.name in (name, name.rpartition("-")[0]) for name in pod_names)
        ]

    def _find_links(self) -> list[list[Workload]]:
        """Return the links of placement. A transient pod that no hard rule relates to others runs wherever the scores put it."""
        hard = [*self._link_by_selectors(self._list_hard_selectors), *self._link_by_sharing()]
        related = {member for link in hard if len({*link}) > 1 for member in link}
        free = {workload for workload in self._inventory.workloads if workload.is_transient} - related
        soft = [link for link in self._link_by_selectors(self._list_soft_selectors) if link[0] not in free]
        soft = [[member for member in link if member not in free] for link in soft]
        return [*self._link_by_services(), *hard, *soft]

    def _link_by_services(self) -> Iterator[list[Workload]]:
        """Yield the links of default spreading: for a pod without a ReplicaSet or StatefulSet, it counts all Service peers."""
        for _, selected in self._services.all:
            if any(workload.ref.kind in ("Job", "CronJob", "Pod") for workload in selected):
                yield selected

    def _link_by_selectors(self, list_selectors: Callable[[Workload, PodInfo], Selections]) -> Iterator[list[Workload]]:
        """Yield the links of affinity and spreading, which count other pods in the scheduler's filters or scores."""
        for workload, pods in self._inventory.samples.items():
            for pod in pods:
                for selector, namespaces in list_selectors(workload, pod):
                    yield [workload, *self._select(selector, namespaces)]

    def _list_namespaces(self, term: AffinityTerm) -> Iterable[str | None]:
        return sorted(term.namespaces) if term.chosen_namespaces is None else [None]

    def _list_hard_selectors(self, workload: Workload, pod: PodInfo) -> Selections:
        yield from self._list_repelling_selectors(workload, pod)
        yield from self._list_tight_selectors(workload, pod)

    def _list_repelling_selectors(self, _: Workload, pod: PodInfo) -> Selections:
        for term in affinity_of(pod).required_anti:
            yield term.selector, self._list_namespaces(term)

    def _list_tight_selectors(self, workload: Workload, pod: PodInfo) -> Selections:
        for term in affinity_of(pod).required:
            yield term.selector, self._list_namespaces(term)
        if not workload.is_load:
            for constraint in constraints_of(pod, "DoNotSchedule"):
                yield constraint.selector, [pod.namespace]

    def _list_soft_selectors(self, workload: Workload, pod: PodInfo) -> Selections:
        for term, _ in affinity_of(pod).preferred:
            yield term.selector, self._list_namespaces(term)
        if not workload.is_load:
            for constraint in constraints_of(pod, "ScheduleAnyway"):
                yield constraint.selector, [pod.namespace]
        if workload.ref.kind in ("StatefulSet", "ReplicaSet") and not pod.spec.get("topologySpreadConstraints"):
            yield selector_of(workload.versions[0]["spec"]["selector"]), [pod.namespace]  # the scheduler's default spreading

    def _link_by_sharing(self) -> Iterable[list[Workload]]:
        """Return the links between workloads that may use the same host port, disk, claim or volume."""
        users: dict[Hashable, list[Workload]] = {}
        for workload, pods in self._inventory.samples.items():
            for resource in self._list_used_resources(workload, pods):
                users.setdefault(resource, []).append(workload)
        return users.values()

    def _list_used_resources(self, workload: Workload, pods: Iterable[PodInfo]) -> Iterator[Hashable]:
        storage = self._inventory.storage
        for pod in pods:
            yield from [("port", port.protocol, port.number) for port in host_ports(pod)]
            yield from [("disk", kind) for volume in pod.spec.get("volumes") or () for kind in DISKS if kind in volume]
        for number in list_claims(self._inventory, workload):
            claim = storage.claims[number]
            is_exclusive = claim.is_attached or "ReadWriteOncePod" in claim.object["spec"]["accessModes"]
            # The topologies of a class restrict only the first user of a claim.
            is_restricted = storage.classes.get(storage_class(claim.object), {}).get("allowedTopologies")
            if is_exclusive or claim.reach != "anywhere" or (is_restricted and not workload.is_transient):
                yield "claim", number
            yield from [("volume", free["metadata"]["name"]) for free in storage.find_free_volumes(claim)]


def list_claims(inventory: Inventory, workload: Workload) -> list[int]:
    """Return the numbers of all claims that the pods of a workload may use."""
    names = [name for pod in inventory.samples[workload] for name in claim_names(pod)]
    if workload.ref.kind == "StatefulSet":
        for value in workload.versions:
            start = (value["spec"].get("ordinals") or {}).get("start", 0)
            count = workload.count_ordinals(is_scaled=True)
            names += [name for ordinal in range(start, start + count) for name in claims_of_ordinal(value, ordinal).values()]
    return sorted({inventory.storage.number_claim(workload.ref.namespace, name) for name in names})
