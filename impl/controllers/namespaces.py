"""Objects that each namespace has: they are created as long as it is not being deleted."""

from kubeproof.impl.client.controller import Failed, Work
from kubeproof.impl.client.requests import NAMESPACES, Object, create
from kubeproof.impl.client.view import View


def is_active(view: View, name: str) -> bool:
    """Whether a namespace is there to stay."""
    namespace = view.get(NAMESPACES, ("", name))
    return namespace is not None and namespace["status"]["phase"] == "Active"


def created(path: str, value: Object, *, may_exist: bool = False) -> Work:
    """Create an object. A namespace that has gone, or is being deleted, gets none. Raises Failed."""
    response = yield create(path, value)
    if may_exist and response.code == 409:
        return
    if response.code >= 400 and response.code != 404 and not is_terminating(response.body):
        raise Failed(response.body["message"])


def is_terminating(answer: Object) -> bool:
    """Whether an object was rejected because its namespace is being deleted."""
    causes = (answer.get("details") or {}).get("causes") or ()
    return any(each.get("reason") == "NamespaceTerminating" for each in causes)
