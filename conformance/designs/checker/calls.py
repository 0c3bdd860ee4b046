"""Collects the requests in audit logs as they were sent. The history of logs keeps only those that tell of a new version."""

from typing import Any

import msgspec
from msgspec import Raw

from kubeproof.conformance.designs.checker.mapping import DesignMapping
from kubeproof.conformance.designs.checker.run import Call, Period, Sender
from kubeproof.conformance.systems.kubernetes.logs.facts.effects import is_mutated
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import qualify_resource
from kubeproof.conformance.systems.kubernetes.logs.facts.processes import COMPONENTS, NO_ELECTORS, identify_product
from kubeproof.conformance.systems.kubernetes.logs.facts.reading import STORED_SUBRESOURCES, parse_query_options
from kubeproof.conformance.systems.kubernetes.logs.readers.audit import VERBS, AuditEvent
from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.conformance.systems.kubernetes.objects.writes import KUBELET

ACCOUNTS = "system:serviceaccount:kube-system:"
MANAGER_USER = "system:kube-controller-manager"
"""The controller of tokens has no service account, and sends its requests as this user, as the manager itself does."""
_NEVER_OPERATORS = frozenset({*COMPONENTS, *NO_ELECTORS, KUBELET})


class LoggedCalls:
    """Keeps the requests that may be the operator's, and all deletions. `sender` is that of the design."""

    def __init__(self, mapping: DesignMapping, sender: str) -> None:
        self._mapping = mapping
        self._sender = sender
        self._distinct: dict[tuple[object, ...], Call] = {}
        self.by_place: dict[int, Call] = {}
        """Files may overlap, and then several lines have the same request."""
        self.has_resource = False
        """Whether any client has sent a request for a resource of the design."""

    def list_calls(self) -> list[Call]:
        """Return each request once."""
        return [*self._distinct.values()]

    def identify(self, user: str, product: str) -> Sender:
        """Return the client with a user name and the first part of a user agent."""
        name = f"{user} ({product})" if user and product else user or product
        if self._sender:
            is_operator = self._sender == user or self._sender.partition("/")[0] == product
            return Sender("the operator" if is_operator else name, is_operator)
        return Sender(name, False if product in _NEVER_OPERATORS else None)

    def take(self, place: int, event: AuditEvent) -> None:
        """Take the event of one line."""
        target = event.object_ref
        status = event.response_status
        began = event.request_received_timestamp
        ended = event.stage_timestamp
        if not (target and status and began and ended) or event.stage != "ResponseComplete" or event.verb not in VERBS:
            return
        group = event.uri.split("/")[2] if event.uri.startswith("/apis/") else ""
        resource = qualify_resource(target.resource, target.api_group or group)
        if resource not in self._mapping.by_resource or target.subresource not in STORED_SUBRESOURCES:
            return
        self.has_resource = True
        user = at(_decode(event.user), "username") or ""
        if user == MANAGER_USER and ACCOUNTS + event.user_agent.rpartition("/")[2] == self._sender:
            user = self._sender  # The user agent ends with the controller's name.
        sender = self.identify(user, identify_product(user, event.user_agent))
        if sender.is_operator is False and not event.verb.startswith("delete"):
            return
        response = None if event.verb in ("get", "list") else _decode(event.response_object)
        name = target.name or at(response, "metadata", "name") or ""
        is_body_replaced = event.verb == "create" and is_mutated(bytes(event.annotations))
        body = None if is_body_replaced else _decode(event.request_object)
        if body is None and event.verb.startswith("delete") and response is not None:
            body = {}  # The policy logs bodies, so this request had none.
        call = Call(
            place,
            Period(began.timestamp(), ended.timestamp()),
            sender,
            event.verb,
            resource,
            f"{'' if resource == 'namespaces' else target.namespace}/{name}",
            target.subresource,
            parse_query_options(event.uri),
            body,
            status.code,
            response,
        )
        identity = call.period, sender, call.verb, call.key, event.uri, call.code, bytes(event.request_object)
        self.by_place[place] = self._distinct.setdefault(identity, call)


def _decode(raw: Raw) -> Any:
    return msgspec.json.decode(raw) if raw else None
