"""Finds the Services on which a workload depends, so that their pods are explored together with it.

A workload depends on a Service if that serves an admission webhook which intercepts its requests (`webhooks`), or if its pods
declare that they need it to become ready (`needs`). A drain that takes down the webhook, for example, can block the creation of
the replacement pods.

A dependency has a direction, since the Service's pods are not affected by their clients. So `complete` adds to each group the
groups that it depends on, while two clients of the same webhook are still explored separately.
"""

from collections.abc import Iterable, Mapping, Sequence

from kubeproof.conformance.manifests.model.cluster.inventory import Inventory
from kubeproof.conformance.manifests.model.cluster.needs import NO_NEEDS, Needs, find_needs
from kubeproof.conformance.manifests.model.cluster.webhooks import Operation, Webhook
from kubeproof.conformance.manifests.model.cluster.workloads import Workload, get_pod_template
from kubeproof.conformance.systems.kubernetes.objects.references import Ref


class Dependencies:
    """What the workloads of an inventory depend on. A Service whose pods are not explored is taken as available."""

    def __init__(self, inventory: Inventory, backends: Mapping[Ref, Sequence[Workload]]) -> None:
        self._inventory = inventory
        self.backends = {ref: selected for ref, selected in backends.items() if not all(backend.is_load for backend in selected)}
        """The Services whose pods are explored, with the workloads that they may select."""
        self._intercepted: dict[Workload, dict[Webhook, set[Operation]]] = {}
        self._needs: dict[Workload, set[Needs]] = {}
        for workload in inventory.workloads:
            self._intercepted[workload] = self._find_intercepted(workload)
            needs = {find_needs(workload.versions[-1], get_pod_template(version)) for version in workload.versions}
            self._needs[workload] = needs - {NO_NEEDS}

    def collect_webhooks(self, workloads: Iterable[Workload]) -> dict[Webhook, set[Operation]]:
        """Return the webhooks that intercept requests for some workloads, with these requests."""
        webhooks: dict[Webhook, set[Operation]] = {}
        for workload in workloads:
            for webhook, operations in self._intercepted[workload].items():
                webhooks.setdefault(webhook, set()).update(operations)
        return webhooks

    def collect_needs(self, workloads: Iterable[Workload]) -> set[Needs]:
        """Return the needs that some workloads declare, in any version."""
        return {needs for workload in workloads for needs in self._needs[workload]}

    def is_dependent(self, workload: Workload) -> bool:
        """Return whether a workload has a webhook or declares needs."""
        return bool(self._intercepted[workload] or self._needs[workload])

    def complete(self, groups: Sequence[tuple[Workload, ...]]) -> list[tuple[Workload, ...]]:
        """Return the groups, each with those that it depends on, directly or not."""
        group_of = {workload: group for group in groups for workload in group}
        numbers = {workload: number for number, workload in enumerate(self._inventory.workloads)}
        completed = []
        for group in groups:
            members = {*group}
            while missing := self._find_providers(members) - members:
                members.update(*[group_of.get(provider, (provider,)) for provider in missing])
            is_alone = len(members) == len(group)
            completed.append(group if is_alone else tuple(sorted(members, key=numbers.__getitem__)))
        return [*dict.fromkeys(completed)]

    def _find_providers(self, workloads: set[Workload]) -> set[Workload]:
        services = [webhook.service for webhook in self.collect_webhooks(workloads)]
        services += [service for needs in self.collect_needs(workloads) for service in needs.services]
        return {workload for service in services if service in self.backends for workload in self.backends[service]}

    def _find_intercepted(self, workload: Workload) -> dict[Webhook, set[Operation]]:
        webhooks = self._inventory.webhooks
        intercepted: dict[Webhook, set[Operation]] = {}
        for webhook in webhooks.definitions:
            if webhook.service not in self.backends or workload.is_load:
                continue
            for pod in self._inventory.samples[workload]:
                if operations := webhooks.find_intercepted(webhook, workload, dict(pod.object)):
                    intercepted.setdefault(webhook, set()).update(operations)
        return intercepted
