"""Determines which Services are down in a search state, and which requests fail because of that.

`Endpoints` derives from a state's pods whether a Service has an endpoint that responds. Readiness probes that depend on a
Service use this (`model/steps/probing.py`). So does `WebhookGates`, which models admission webhooks with `failurePolicy: Fail`:
while a webhook's Service is down, it rejects the requests that it intercepts.
"""

from collections.abc import Iterator

from kubeproof.conformance.manifests.model.cluster.groups import Group
from kubeproof.conformance.manifests.model.cluster.inventory import Inventory
from kubeproof.conformance.manifests.model.cluster.webhooks import Operation, Webhook
from kubeproof.conformance.manifests.model.state import (
    AVAILABLE,
    DEAD,
    PHASE,
    READY,
    UNREADY,
    Hosts,
    Memo,
    State,
)
from kubeproof.conformance.manifests.model.world.templates import Template, Templates
from kubeproof.conformance.systems.kubernetes.objects.references import Ref, make_ref


class Endpoints:
    """The endpoints of the Services of a group."""

    def __init__(self, group: Group, templates: Templates, hosts: Hosts) -> None:
        self._services = group.services
        self._templates = templates
        self._hosts = hosts
        self._numbers = {make_ref(service): number for number, service in enumerate(group.services)}
        self._served = Memo(self._find_served)

    def is_down(self, state: State, service: Ref | None) -> bool:
        """Return whether no pod responds for a Service. One whose pods are not explored is taken as available."""
        return service in self._numbers and not any(self._numbers[service] in self._served[host] for host in state.nodes)

    def _find_served(self, host: int) -> set[int]:
        """Return the Services for which the pods of one `Host` respond."""
        phase, pods, _ = self._hosts.all[host]
        served: set[int] = set()
        if phase >= DEAD:
            return served
        for pod in pods:
            template = self._templates.get(pod)
            if pod & PHASE in (READY, AVAILABLE):
                served.update(template.services)
            elif pod & PHASE == UNREADY and template.final == AVAILABLE:  # It works, and only waits for others.
                for number in template.services:
                    if self._services[number]["spec"].get("publishNotReadyAddresses"):
                        served.add(number)
        return served


class WebhookGates:
    """The webhooks of a group.

    An installation that another event follows is not held up by them: installers register webhooks last, and one that
    intercepts its own pods would otherwise leave no cluster to disrupt.
    """

    def __init__(self, inventory: Inventory, group: Group, endpoints: Endpoints, *, is_only_installed: bool) -> None:
        self._inventory = inventory
        self._group = group
        self._endpoints = endpoints
        self._is_registered = is_only_installed or inventory.is_dump
        self._intercepted = Memo(self._find_intercepted)
        kinds = {webhook.configuration.kind for webhook in group.webhooks}
        configurations = [value for kind in kinds for value in inventory.list_kind(kind)]
        self._registrations = {make_ref(value): inventory.find_order(value).install for value in configurations}

    def find_rejection(self, state: State, operation: Operation, subject: Template | int) -> str:
        """Return why a request for a pod of a template, or for the workload with a number, is rejected, or ""."""
        for webhook in self.list_rejecting(state, operation, subject):
            return f"the webhook {webhook.name} of {webhook.configuration} waits for a ready pod of {webhook.service}"
        return ""

    def list_rejecting(self, state: State, operation: Operation, subject: Template | int) -> Iterator[Webhook]:
        """Yield each webhook that rejects such a request."""
        if not (state.is_installed or self._is_registered):
            return
        for webhook, operations in self._group.webhooks.items():
            if operation not in operations or not self._endpoints.is_down(state, webhook.service):
                continue
            if not state.is_installed and self._precedes(subject, webhook):
                continue
            if operation in self._intercepted[webhook, subject]:
                yield webhook

    def _precedes(self, subject: Template | int, webhook: Webhook) -> bool:
        """Whether an installation applies a workload before it registers a webhook."""
        own = self._group.workloads[subject.workload if isinstance(subject, Template) else subject].order.install
        registered = self._registrations[webhook.configuration]
        return bool(own and registered) and own[0] < registered[0]

    def _find_intercepted(self, key: tuple[Webhook, Template | int]) -> set[Operation]:
        webhook, subject = key
        if isinstance(subject, Template):
            workload = self._group.workloads[subject.workload]
            pod = subject.body
        else:
            workload = self._group.workloads[subject]
            pod = dict(self._inventory.samples[workload][-1].object)
        return self._inventory.webhooks.find_intercepted(webhook, workload, pod)
