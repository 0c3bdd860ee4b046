"""Lease: who holds a lock, and since when. Leader election and the heartbeats of nodes use it."""

from collections.abc import Iterator

from kubeproof.impl.apiserver import checks
from kubeproof.impl.apiserver.errors import Cause, invalid_value
from kubeproof.impl.apiserver.strategy import Kind, Object, Strategy

COORDINATED = ("preferredHolder", "strategy")
"""Fields of coordinated leader election, which servers do not have by default."""


class LeaseStrategy(Strategy):
    """An update must show which version it has seen."""

    creates_by_put = True
    updates_without_version = False
    needs_finalizer_domains = False

    def prepare_for_create(self, value: Object) -> None:
        for name in COORDINATED:
            (value.get("spec") or {}).pop(name, None)

    def prepare_for_update(self, value: Object, old: Object, subresource: str) -> None:  # noqa: ARG002
        self.prepare_for_create(value)

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:  # noqa: ARG002
        spec = value.get("spec") or {}
        duration = spec.get("leaseDurationSeconds")
        if duration is not None and duration <= 0:
            yield invalid_value("spec.leaseDurationSeconds", duration, "must be greater than 0")
        yield from checks.at_least("spec.leaseTransitions", spec.get("leaseTransitions"))


LEASE = Kind("coordination.k8s.io", "v1", "Lease", "leases", LeaseStrategy())
