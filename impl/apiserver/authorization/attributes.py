"""A request as an authorizer gets it (apiserver, pkg/authorization/authorizer/interfaces.go)."""

from typing import NamedTuple

from kubeproof.impl.apiserver.errors import ApiError, quoted
from kubeproof.impl.apiserver.users import User


class Attributes(NamedTuple):
    """A user wants to do something to a resource, or to a `path` such as /healthz if that is not None."""

    user: User
    verb: str
    group: str = ""
    resource: str = ""
    subresource: str = ""
    namespace: str = ""
    name: str = ""
    path: str | None = None

    @property
    def full_resource(self) -> str:
        """The resource as rules name it: pods, or pods/log."""
        return f"{self.resource}/{self.subresource}" if self.subresource else self.resource

    def forbidden(self, reason: str = "") -> ApiError:
        """The error for a user who may not do this."""
        cannot, why = f"User {quoted(self.user.name)} cannot {self.verb}", reason and f": {reason}"
        if self.path is not None:
            return ApiError(403, "Forbidden", f"forbidden: {cannot} path {quoted(self.path)}{why}", denied_verb=self.verb)
        scope = f"in the namespace {quoted(self.namespace)}" if self.namespace else "at the cluster scope"
        return self.refusal(f"{cannot} resource {quoted(self.full_resource)} in API group {quoted(self.group)} {scope}{why}")

    def refusal(self, message: str) -> ApiError:
        """A 403 about the object or the collection, which a grant of this verb would prevent."""
        what = ".".join(filter(None, (self.resource, self.group))) + (self.name and f" {quoted(self.name)}")
        text = f"{what} is forbidden: {message}"
        return ApiError(403, "Forbidden", text, group=self.group, kind=self.resource, name=self.name, denied_verb=self.verb)
