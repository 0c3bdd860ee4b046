"""The interface of authorizers (apiserver, pkg/authorization/authorizer)."""

from typing import NamedTuple

from kubeproof.impl.apiserver.authorization.attributes import Attributes
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.apiserver.users import User

EVERYTHING: tuple[Object, ...] = (
    {"verbs": ["*"], "apiGroups": ["*"], "resources": ["*"]},
    {"verbs": ["*"], "nonResourceURLs": ["*"]},
)


class Decision(NamedTuple):
    """`reason` names the binding that allows a request, or the bound roles that are missing."""

    is_allowed: bool
    reason: str = ""


class Grants(NamedTuple):
    """The rules that a user has. `error` names the bound roles that are missing."""

    rules: tuple[Object, ...]
    error: str = ""


class Authorizer:
    """Decides by what the server has cached, without a request to the store. This one allows everything."""

    def decide(self, attributes: Attributes) -> Decision:  # noqa: ARG002
        """Decide whether a user may do something."""
        return Decision(True)

    def grants(self, user: User, namespace: str) -> Grants:  # noqa: ARG002
        """The rules of a user in a namespace; without one, those for the whole cluster."""
        return Grants(EVERYTHING)

    def require(self, attributes: Attributes) -> None:
        """Raise ApiError unless a user may do something."""
        decision = self.decide(attributes)
        if not decision.is_allowed:
            raise attributes.forbidden(decision.reason)


ALWAYS_ALLOW = Authorizer()
