"""Each namespace has a service account `default` (kubernetes, pkg/controller/serviceaccount/serviceaccounts_controller.go)."""

from collections.abc import Iterable

from kubeproof.impl.client.controller import Change, Controller, Watched, Work
from kubeproof.impl.client.requests import NAMESPACES, SERVICE_ACCOUNTS
from kubeproof.impl.client.view import Key, View
from kubeproof.impl.controllers.namespaces import created, is_active

NAME = "default"


def _namespace(_view: View, change: Change) -> Iterable[Key]:
    metadata = change.value["metadata"]
    return (Key("", metadata["namespace"]),) if change.new is None and metadata["name"] == NAME else ()


def reconcile(view: View, _memory: None, key: Key, _now: float) -> Work:
    """Create the account of a namespace if it is missing."""
    if is_active(view, key.name) and view.get(SERVICE_ACCOUNTS, (key.name, NAME)) is None:
        yield from created(SERVICE_ACCOUNTS.path(key.name), {"metadata": {"name": NAME}}, may_exist=True)


SERVICE_ACCOUNT = Controller(
    "service-account-controller", (Watched(NAMESPACES), Watched(SERVICE_ACCOUNTS, _namespace)), reconcile
)
