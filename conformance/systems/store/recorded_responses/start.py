"""Detects that responses were recorded from an etcd that was not empty at the start.

The replay on the reference assumes an empty store. If the real one already had revisions or leases, its first responses differ
for that reason alone. The checker then reports invalid input instead of blaming the server.
"""

from kubeproof.conformance.systems.store.recorded_responses.difference import Difference
from kubeproof.conformance.systems.store.recorded_responses.recorded import Error
from kubeproof.impl.etcd.sole_member import Response
from kubeproof.impl.store import StoreError
from kubeproof.impl.store.errors import ErrCompacted, ErrLeaseExist, ErrLeaseNotFound
from kubeproof.impl.store.requests import (
    LeaseGrantResponse,
    LeaseKeepAliveResponse,
    LeaseLeasesResponse,
    LeaseTimeToLiveResponse,
)

_OF_LEASES = (LeaseGrantResponse, LeaseKeepAliveResponse, LeaseLeasesResponse, LeaseTimeToLiveResponse, ErrLeaseNotFound)


class InitialStateEvidence:
    """What the responses prove about the store before the first request.

    `was_in_use` is set if a response differs from the reference's because the store had revisions or leases. An equal one
    proves that it had none, so later differences have another cause.
    """

    def __init__(self) -> None:
        self.was_in_use = False
        self._had_no_revision = self._had_no_lease = False

    def learn(
        self, is_equal: bool, expected: Response | StoreError, got: Response | None, err: Error | None, revision: int
    ) -> None:
        """Consider a recorded response or error, and that of the reference, whose store is at `revision`."""
        if is_equal:
            self._had_no_revision |= not isinstance(expected, StoreError)  # each response has the revision
            self._had_no_lease |= isinstance(expected, _OF_LEASES)
        else:
            has_extra_revision = _get_revision(got) > revision or _is_error(err, ErrCompacted)
            has_extra_lease = _has_extra_lease(expected, got, err)
            self.was_in_use = (has_extra_revision and not self._had_no_revision) or (has_extra_lease and not self._had_no_lease)

    def learn_from_watch(self, difference: Difference | None) -> None:
        """Consider the first responses of a watch stream: their difference, or None if they are equal."""
        if difference is None:
            self._had_no_revision = True
        elif difference.field.endswith(".header.revision") and not self._had_no_revision:
            self.was_in_use = int(difference.seen) > int(difference.expected)


def _has_extra_lease(expected: Response | StoreError, got: Response | None, err: Error | None) -> bool:
    """Return whether the recorded server has a lease that the reference lacks."""
    if isinstance(expected, LeaseLeasesResponse) and isinstance(got, LeaseLeasesResponse):
        return not set(got.leases) <= set(expected.leases)
    if isinstance(expected, (LeaseKeepAliveResponse, LeaseTimeToLiveResponse)) and isinstance(got, type(expected)):
        return expected.ttl <= 0 < got.ttl
    return _is_error(err, ErrLeaseExist) or (isinstance(expected, ErrLeaseNotFound) and got is not None)


def _get_revision(response: Response | None) -> int:
    header = getattr(response, "header", None)  # The response to a defragmentation has none.
    return 0 if header is None else int(header.revision)


def _is_error(err: Error | None, error: type[StoreError]) -> bool:
    return err is not None and err.msg == error.text
