"""Counts objects (apiserver, pkg/quota/v1/generic/evaluator.go)."""

from collections.abc import Collection

from kubeproof.impl.apiserver.amounts import ONE, Amounts
from kubeproof.impl.apiserver.context import Write
from kubeproof.impl.apiserver.strategy import Object

SHORT = ("configmaps", "replicationcontrollers", "resourcequotas", "secrets")
"""Resources that quotas also name without `count/`."""


class ObjectUsage:
    """Each object of the resource is one."""

    def __init__(self, resource: str) -> None:
        self._names = frozenset((f"count/{resource}", *(name for name in SHORT if name == resource)))

    def counts(self, name: str) -> bool:
        """Whether objects use something of what a quota limits under this name."""
        return name in self._names

    def may_grow(self, write: Write) -> bool:
        """Whether more may be used after a creation or update than before."""
        return write.old is None and not write.target.subresource

    def of(self, value: Object, now: str) -> Amounts:  # noqa: ARG002
        """Usage of an object."""
        return dict.fromkeys(self._names, ONE)

    def is_in_scope(self, value: Object, scope: Object) -> bool:  # noqa: ARG002
        """Whether a quota with this scope, an element of matchExpressions, is about the object."""
        return False

    def missing(self, value: Object, limited: Collection[str]) -> str:  # noqa: ARG002
        """The fields that an object must have because a quota limits them; "" if it has them."""
        return ""
