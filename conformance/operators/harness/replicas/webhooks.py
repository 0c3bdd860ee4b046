"""Routes the test API server's admission and conversion webhook calls to the operator under test.

In a real cluster they would go through a Service to the operator's pod. Here, every webhook's Service leads to one running
replica. Its port is detected among those on which it listens: `{webhook_port}`, or else the Service's target port or 9443. Calls
fail while all replicas are down or paused, and no port of another process is ever dialled.
"""

import asyncio
from collections.abc import Callable, Mapping, Sequence
from math import inf
from typing import Any

from kubeproof.conformance.operators.harness.control_plane.cluster import Cluster
from kubeproof.conformance.operators.harness.inputs import LOOPBACK
from kubeproof.conformance.operators.harness.record import Key, Webhook
from kubeproof.conformance.operators.harness.replicas.replica import SERVES_WEBHOOKS, Replica
from kubeproof.conformance.operators.harness.sandbox.pod import connect
from kubeproof.conformance.serve.destinations import Destinations
from kubeproof.conformance.serve.webhook_client import Streams, WebhookClient
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.apiserver.webhook_calls import SUCCESS, Call, Result

DEFAULT_PORT = 9443
"""The default port for webhooks in controller-runtime."""
CONFIGURATIONS = ("MutatingWebhookConfiguration", "ValidatingWebhookConfiguration")
NO_LISTENER = "the command listens neither on {webhook_port} nor on 9443"


class OperatorWebhooks(WebhookClient):
    """A webhook client that calls only the operator.

    `list_replicas` returns those that may get a call, in the order of preference.
    `warn` is told of webhooks that are skipped since the operator serves none. If the plan
    `is_deployed` from the operator's own manifests, these must also have the Services.
    """

    def __init__(
        self,
        cluster: Cluster,
        list_replicas: Callable[[], Sequence[Replica]],
        warn: Callable[[str], None],
        named_ports: Mapping[str, int],
        *,
        is_deployed: bool,
    ) -> None:
        self._named_ports = named_ports
        self._is_deployed = is_deployed
        self._urls: dict[str, str] = {}
        super().__init__(Destinations(self._urls), self._resolve_loopback, self._dial_replica)
        self._cluster = cluster
        self._list_replicas = list_replicas
        self._warn = warn
        self._port: int | None = None
        """The last one on which a replica has served webhooks."""
        self._failed: dict[Webhook, str] = {}
        self._skipped_in_steps: set[Webhook] = set()
        self.served: set[Webhook] = set()
        self.calls = self.failed_calls = 0
        self.refused_since = inf
        """The time of the built-in components since which the calls have failed."""

    def list_services(self) -> list[Key]:
        """Return the Services of all webhooks in the cluster."""
        return [service for value in self._cluster.objects.values() for service in _list_webhook_services(value)]

    def is_served_by(self, replica: Replica) -> bool:
        """Whether a replica listens for the calls of webhooks."""
        self.detect_port(replica)
        return replica.is_running and any(port == replica.webhook_port for _, port in replica.process.find_listeners())

    def detect_port(self, replica: Replica) -> None:
        """Find out whether a replica serves webhooks by now, if the cluster has any."""
        services = self.list_services()
        if replica.webhook_port is not None or replica.is_killed or not services:
            return
        targets = [service_port.get("targetPort") for key in services for service_port in self._list_service_ports(key)]
        targets = [self._named_ports.get(str(target), target) for target in targets]
        wanted = [replica.launch.webhook_port] if replica.launch.webhook_port else [*targets, DEFAULT_PORT]
        listening = {port for _, port in replica.process.find_listeners()}
        if port := next((candidate for candidate in wanted if candidate in listening), None):
            replica.webhook_port = self._port = port
            replica.milestones.add(SERVES_WEBHOOKS)

    async def call_all(self, calls: Sequence[Call], end: float) -> list[Result]:
        """Make calls. While an operator with webhooks is down they fail, as they do in a real cluster."""
        replica = self._choose_replica()
        self.detect_port(replica)
        self._port = replica.webhook_port or self._port
        for call in calls:
            if call.service and self._port is None:
                self._warn(f'the webhook "{call.webhook}" was not called: {NO_LISTENER}')
            elif call.service:
                self._urls[call.service] = f"https://{LOOPBACK}:{self._port}"
        # The operator's own Service is usually deployed with it, and no part of the setup.
        results = await super().call_all([call._replace(is_service_missing=False) for call in calls], end)
        self.calls += sum(result.outcome == "responded" for result in results)
        self.failed_calls += sum(result.outcome != "responded" for result in results)
        for call, result in zip(calls, results, strict=True):
            webhook = Webhook(call.webhook, call.url)
            if self._is_deployed and call.is_service_missing and result.outcome == "responded":
                self._failed[webhook] = f"the Service {call.service} does not exist"
            else:
                self._note_result(webhook, result)
        return results

    def list_unserved(self) -> dict[Webhook, str]:
        """Return the webhooks that were needed in vain, each with the reason."""
        failed = {webhook: why for webhook, why in self._failed.items() if webhook not in self.served}
        return failed | dict.fromkeys(self._skipped_in_steps, NO_LISTENER)

    def _choose_replica(self) -> Replica:
        replicas = self._list_replicas()
        return next(filter(self.is_served_by, replicas), replicas[0]) if len(replicas) > 1 else replicas[0]

    def _note_result(self, webhook: Webhook, result: Result) -> None:
        if result.outcome == "skipped":
            self._failed[webhook] = NO_LISTENER
            if self._cluster.step:  # While it starts, an operator may write before it listens.
                self._skipped_in_steps.add(webhook)
        elif result.outcome != "responded":
            self._failed[webhook] = result.text
        elif result.code not in SUCCESS:
            self._failed[webhook] = f"{webhook.url} responds with {result.code}"
        else:
            self.served.add(webhook)

    def _list_service_ports(self, key: Key) -> list[Object]:
        ports: list[Object] = self._cluster.objects.get(key, {}).get("spec", {}).get("ports") or []
        return ports

    async def _resolve_loopback(self, host: str) -> Sequence[str]:
        if host not in ("localhost", LOOPBACK):
            raise OSError(f"{host} is not the operator, whose webhooks are on {LOOPBACK}")
        return [LOOPBACK]

    async def _dial_replica(self, address: str, port: int, **tls: Any) -> Streams:
        replica = self._choose_replica()
        is_own = port == replica.webhook_port or any(port == listening for _, listening in replica.process.find_listeners())
        if not (replica.is_running and is_own):
            self.refused_since = min(self.refused_since, self._cluster.now)
            raise ConnectionRefusedError
        self.refused_since = inf
        return await asyncio.open_connection(sock=await connect(replica.host, (address, port)), **tls)


def _list_webhook_services(value: Object) -> list[Key]:
    """Return the Services of the webhooks that an object configures."""
    if value["kind"] in CONFIGURATIONS:
        hooks = value.get("webhooks") or []
    elif value["kind"] == "CustomResourceDefinition":
        hooks = [(value["spec"].get("conversion") or {}).get("webhook") or {}]
    else:
        return []
    found = [(hook.get("clientConfig") or {}).get("service") for hook in hooks]
    return [Key("services", service["namespace"], service["name"]) for service in found if service]
